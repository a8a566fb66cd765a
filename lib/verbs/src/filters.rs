//! Filters of expressions, beside Jinja's own: some format fields, and some read what people type.
//!
//! Must not know: rows, but for the view that `table` names.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::LazyLock;

use jiff::civil::Date;
use minijinja::syntax::SyntaxConfig;
use minijinja::{Environment, Error, ErrorKind, State, Value};
use rust_decimal::{Decimal, RoundingStrategy};
use serde_json::json;
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert::{money_text, principal_text};
use stockmesh_service::line_amount::unit_price;
use stockmesh_service::{moment, text};
use stockmesh_tables::typed;
use stockmesh_types::{AllocationId, Currency, LogTime, Money};

use crate::record::{Record, Scope, elements, text_of, value_of};

pub(crate) static ENVIRONMENT: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut environment = Environment::new();
    environment.set_syntax(SyntaxConfig::builder().trim_blocks(true).build().expect("the default delimiters"));
    // Users' texts must neither begin a line nor reach the terminal as commands.
    environment.set_formatter(|out, _, value| {
        let plain = text_of(value).map_err(wrong)?;
        let shown = if value.is_safe() { plain } else { text::line(&plain).into_owned() };
        out.write_str(&shown).map_err(Error::from)
    });
    add_formats(&mut environment);
    add_readers(&mut environment);
    environment
});

fn add_formats(environment: &mut Environment<'static>) {
    environment.add_filter("dashed", |word: &str| word.replace('_', "-"));
    environment.add_filter("spaced", |word: &str| word.replace('_', " "));
    environment.add_filter("time", |ms: i64| if ms == 0 { String::new() } else { moment::text(ms) });
    environment.add_filter("minute", |ms: i64| LogTime(ms).to_string());
    environment.add_filter("clock", stockmesh_types::time::clock);
    environment.add_filter("weekday", |day: &str| {
        day.parse::<Date>().map_or_else(|_| day.to_owned(), |date| date.strftime("%a %-d %b").to_string())
    });
    // `12.50`, in the scope's currency unless one is given.
    environment.add_filter("amount", |state: &State, minor: i64, code: Option<&str>| {
        let money = Currency::new(&currency_code(state, code)?).map(|currency| Money { currency, minor });
        Ok::<_, Error>(money.map_or_else(|_| minor.to_string(), |money| money.major().to_string()))
    });
    // `12.50 GBP`.
    environment.add_filter("money", |state: &State, minor: i64, code: Option<&str>| {
        currency_code(state, code).map(|code| money_text(minor, &code))
    });
    environment.add_filter("unit_price", |state: &State, minor: i64, quantity: i64| {
        let currency = Currency::new(&currency_code(state, None)?);
        Ok::<_, Error>(currency.map(|currency| unit_price(Money { currency, minor }, quantity)).unwrap_or_default())
    });
    environment.add_filter("percent", |ppm: i64, decimals: Option<u32>| {
        let exact = Decimal::new(ppm, 4);
        decimals.map_or_else(
            || exact.normalize().to_string(),
            |places| {
                format!(
                    "{:.*}",
                    places as usize,
                    exact.round_dp_with_strategy(places, RoundingStrategy::MidpointAwayFromZero)
                )
            },
        )
    });
    environment.add_filter("person", |principal: &Value| {
        let field = |name| principal.get_attr(name).map(|value| value.to_string());
        let kind = common::PrincipalKind::from_str_name(&format!("PRINCIPAL_KIND_{}", field("kind")?.to_uppercase()));
        let principal = common::Principal { kind: kind.unwrap_or_default().into(), id: field("id")? };
        Ok::<_, Error>(principal_text(Some(&principal)))
    });
    // An absent message as one with default fields, where JSON promises an object.
    environment.add_filter("filled", |message: Value| match message.downcast_object_ref::<Record>() {
        Some(record) => Value::from_object(Record { is_present: true, ..record.clone() }),
        None => message,
    });
    environment.add_filter("each", each);
    environment.add_filter("total", |list: Value, expression: &str| {
        each(list, expression, None)?.into_iter().map(i128::try_from).sum::<Result<i128, Error>>()
    });
    environment.add_filter("totals", totals);
    environment.add_filter("flat", |lists: Vec<Value>| {
        lists.iter().map(elements).collect::<Result<Vec<_>, _>>().map(|lists| lists.concat()).map_err(wrong)
    });
    // A list of messages as a further table; nothing for an empty list.
    environment.add_filter("table", |list: Value, view: &str| {
        let first = elements(&list).map_err(wrong)?.first().and_then(Value::downcast_object::<Record>);
        let Some(Record { verbs, .. }) = first.as_deref() else { return Ok(Value::from("")) };
        let table = verbs.table(verbs.rows.view(view), &Scope::default().named("this", list)).map_err(wrong)?;
        Ok::<_, Error>(Value::from_safe_string(format!("{table}\n")))
    });
}

fn add_readers(environment: &mut Environment<'static>) {
    environment.add_filter("to_ms", |text: &str| moment::parse_ms(text).map_err(wrong));
    environment.add_filter("to_ppm", |text: &str| typed::percent(text).map_err(wrong));
    environment.add_filter("to_country", |text: &str| typed::country(text).map_err(wrong));
    environment.add_filter("to_currency", |text: &str| currency(text).map(|currency| currency.code().to_owned()));
    environment.add_filter("to_day", |text: &str| match text {
        "" => Ok(String::new()),
        text => typed::day(text).map(|day| day.to_string()).map_err(wrong),
    });
    environment.add_filter("to_month", to_month);
    environment.add_filter("to_minor", |text: &str, code: &str| typed::amount(text, currency(code)?).map_err(wrong));
    environment.add_filter("to_number", |text: Value, least: i64, most: Option<i64>| {
        let number =
            text.to_string().parse::<i64>().ok().filter(|number| (least..=most.unwrap_or(i64::MAX)).contains(number));
        let range = most.map_or_else(|| format!("of at least {least}"), |most| format!("from {least} to {most}"));
        number.ok_or_else(|| wrong(format!("{text} is no whole number {range}")))
    });
    environment.add_filter("to_allocation", |text: &str| {
        let common::AllocationId { incarnation, log_index, n } = text.parse::<AllocationId>().map_err(wrong)?.into();
        Ok::<_, Error>(value_of(&json!({ "incarnation": incarnation, "log_index": log_index, "n": n })))
    });
    // The two sides of `A=B` as fields.
    environment.add_filter("to_pair", |text: &str, form: &str, first: &str, second: &str| {
        let sides = text.rsplit_once('=').filter(|(left, right)| !left.is_empty() && !right.is_empty());
        let (left, right) = sides.ok_or_else(|| wrong(format!("{text:?} is not of the form {form}")))?;
        Ok::<_, Error>(Value::from_pairs([(first, left), (second, right)]))
    });
}

/// An expression for each element of a list. It also sees the fields of `outer`.
fn each(list: Value, expression: &str, outer: Option<Value>) -> Result<Vec<Value>, Error> {
    let scope = Scope::default().with(outer.unwrap_or_default());
    let value = |element: Value| scope.with(element.clone()).named("row", element).eval(expression);
    elements(&list).and_then(|list| list.into_iter().map(value).collect()).map_err(wrong)
}

/// Sums of some fields, for each combination of others.
fn totals(list: Value, keys: &str, summed: &str) -> Result<Vec<Value>, Error> {
    let mut groups: BTreeMap<Vec<String>, BTreeMap<&str, i128>> = BTreeMap::new();
    for row in list.try_iter()? {
        let key = keys.split(' ').map(|name| text_of(&row.get_attr(name)?).map_err(wrong));
        let sums = groups.entry(key.collect::<Result<_, _>>()?).or_default();
        for name in summed.split(' ') {
            *sums.entry(name).or_default() += i128::try_from(row.get_attr(name)?)?;
        }
    }
    let row = |(key, sums): (Vec<String>, BTreeMap<&str, i128>)| {
        let sums = sums.into_iter().map(|(name, sum)| (name, Value::from(sum)));
        Value::from_pairs(keys.split(' ').zip(key.into_iter().map(Value::from)).chain(sums))
    };
    Ok(groups.into_iter().map(row).collect())
}

/// Reads a month, given as such or by its `first` or `last` day. Other text is passed on, for the service to refuse.
pub(crate) fn to_month(text: &str, bound: &str) -> Result<String, Error> {
    let Some((month, _)) = text.rsplit_once('-').filter(|_| text.len() == "2026-01-31".len()) else {
        return Ok(text.to_owned());
    };
    let first: Date = format!("{month}-01").parse().map_err(|_| wrong(format!("{month} is no month")))?;
    let day = if bound == "first" { first } else { first.last_of_month() };
    if day.to_string() == text {
        Ok(month.to_owned())
    } else {
        Err(wrong(format!("statements are of whole months: give {month}, or {day}")))
    }
}

fn currency(code: &str) -> Result<Currency, Error> {
    Currency::entered(code).map_err(|reject| wrong(reject.message))
}

fn currency_code(state: &State, given: Option<&str>) -> Result<String, Error> {
    match given {
        Some(code) => Ok(code.to_owned()),
        None => text_of(&state.lookup("currency_code").unwrap_or_default()).map_err(wrong),
    }
}

fn wrong(why: impl Display) -> Error {
    Error::new(ErrorKind::InvalidOperation, why.to_string())
}
