//! Sales by the periods and weeks of the retail calendar, and the form of its rules.

use std::collections::BTreeMap;

use desk_base::sales::report::LIST;
use desk_base::sales::today;
use kit::store::{Connection, StoreError, audit, from_row, params};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Column, Editor, ExportFormat, Field, Head, Period, Reply, Table, card, export_menu};
use maud::html;
use stockmesh_desk_core::sales::retail_calendar::RetailCalendar;
use stockmesh_office_proto::v1::SalesBy;
use stockmesh_types::{Reason, Reject};

use super::sales_scope::SalesScope;
use super::{sales_list, texts as say};
use desk_base::sales::Combined;

pub const ADDRESS: &str = "/sales/calendar";
/// Controllers set the business's rules.
const SET: &str = "stockmesh.coordinator.v1.BusinessSettingsService/SetBusinessSettings";

pub const MIGRATIONS: &[&str] = &["
-- The rules of the retail calendar that were set, by the names of their fields.
CREATE TABLE retail_calendar (rule TEXT PRIMARY KEY, value INTEGER NOT NULL) STRICT, WITHOUT ROWID;
"];

const RULES: [Field; 5] = [
    Field::choice("long_period", say::PATTERN, say::PATTERNS),
    Field::choice("last_weekday", say::LAST_WEEKDAY, say::WEEKDAYS),
    Field::choice("last_month", say::YEAR_END_MONTH, say::MONTHS),
    Field::choice("ends_nearest", say::YEAR_END_RULE, say::YEAR_END_RULES),
    Field::number("leap_period", say::LEAP_PERIOD, 1, 12),
];

fn values(calendar: RetailCalendar) -> [i64; 5] {
    let RetailCalendar { long_period, last_weekday, last_month, ends_nearest, leap_period } = calendar;
    [long_period, last_weekday, last_month, ends_nearest.into(), leap_period]
}

struct Rule {
    rule: String,
    value: i64,
}
from_row! { Rule { rule, value } }

fn stored(connection: &Connection) -> Result<RetailCalendar, StoreError> {
    let set: Vec<Rule> = connection.all("SELECT rule, value FROM retail_calendar", params![])?;
    let (set, usual) =
        (BTreeMap::from_iter(set.into_iter().map(|one| (one.rule, one.value))), values(RetailCalendar::default()));
    let [long_period, last_weekday, last_month, nearest, leap_period] =
        std::array::from_fn(|at| set.get(RULES[at].name).copied().unwrap_or(usual[at]));
    Ok(RetailCalendar { long_period, last_weekday, last_month, ends_nearest: nearest == 1, leap_period })
}

/// A period, or one of its weeks.
struct Row {
    name: String,
    days: Period,
    is_period: bool,
}

fn rows(calendar: RetailCalendar, year: i64) -> Vec<Row> {
    let (mut rows, mut week) = (Vec::new(), 0);
    for (at, (first, last)) in calendar.periods(year).into_iter().enumerate() {
        let days = Period { first, last };
        rows.push(Row { name: say::retail_period(at + 1), days, is_period: true });
        for first in (0..days.days()).step_by(7).map(|offset| first.plus_days(offset)) {
            week += 1;
            rows.push(Row {
                name: say::retail_week(week),
                days: Period { first, last: first.plus_days(6) },
                is_period: false,
            });
        }
    }
    rows
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST)?;
    let (locale, query) = (&visitor.locale, &visitor.query);
    let calendar = visitor.desk.readers.read(|connection| Ok(stored(connection)?)).await?;
    let year =
        if query.get("year").is_empty() { Some(calendar.year_of(today(&visitor.desk))) } else { query.number("year") };
    let year = year.filter(|year| (1990..=2200).contains(year));
    let year = year.ok_or_else(|| Reject::new(Reason::InvalidDate, say::NO_SUCH_YEAR).field("year"))?;
    let rows = rows(calendar, year);
    let whole = Period { first: rows[0].days.first, last: rows[rows.len() - 1].days.last };
    let scope =
        SalesScope::new(&visitor, query.get("site").trim())?.during(Period { first: whole.last_year().first, ..whole });
    let sales = scope.list(&visitor, SalesBy::Day, scope.period.days() as usize).await?;
    let by_day: BTreeMap<String, i64> =
        sales.rows.iter().map(|row| (row.key.clone(), Combined::of(row).net_minor)).collect();
    let net = |days: Period| {
        by_day.range(days.first.to_string()..=days.last.to_string()).map(|(_, minor)| minor).sum::<i64>()
    };
    let currency = Some(scope.books.currency.as_str()).filter(|code| !code.is_empty()).unwrap_or(locale.currency());
    let href = |days: Period| {
        query.address_with(
            sales_list::ADDRESS,
            &[("year", ""), ("from", &days.first.to_string()), ("to", &days.last.to_string())],
        )
    };
    let has_begun = |row: &Row| row.days.first <= today(&visitor.desk);
    let table = Table::<Row>::new()
        .column(Column::new(say::RETAIL_PERIOD, "period"), |row| {
            let shown = html! { @if row.is_period { b { (row.name) } } @else { span.indent { (row.name) } } };
            Cell::text(&row.name).shown(shown).link(href(row.days))
        })
        .column(Column::new(say::RETAIL_DAYS, "days"), |row| Cell::text(locale.period(row.days)))
        .column(Column::new(say::NET_SALES, "net_sales"), |row| {
            if has_begun(row) { Cell::money(net(row.days), currency) } else { Cell::default() }
        })
        .column(Column::new(say::LAST_YEAR, "last_year_net"), |row| Cell::money(net(row.days.last_year()), currency));
    if let Some(format) = ExportFormat::of(query)? {
        return table.export(locale, format, &format!("retail-calendar-{year}"), &rows).await;
    }
    let filled = RULES.iter().zip(values(calendar));
    let editor = filled.fold(Editor::new(locale), |editor, (field, value)| editor.with(field, value.to_string()));
    let rules = html! {
        div.body { @for field in &RULES { (editor.field(field)) } }
        footer { button name="do" value="save" { (say::SAVE_CALENDAR) } }
    };
    let main = html! { div.split {
        div.card { div.list { (table.render(locale, &rows)) } footer { small { (say::CALENDAR_NOTE) } } }
        div.stack { @if visitor.client().may(SET) { (editor.form(ADDRESS, card(say::CALENDAR_RULES, rules))) } }
    } };
    let other = |years: i64, label: &str| html! { a.button href=(query.address_with(ADDRESS, &[("year", &(year + years).to_string())])) { (label) } };
    let actions = html! { (other(-1, say::EARLIER_YEAR)) (other(1, say::LATER_YEAR)) (export_menu(&visitor)) };
    Ok(visitor.page(
        Head::new(say::RETAIL_CALENDAR)
            .line(say::retail_year(&locale.period(whole), whole.days() / 7))
            .actions(actions),
        main,
    ))
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let (editor, by) = (Editor::submitted(&visitor.locale, &form), visitor.credentials.caller.principal().clone());
    let mut chosen = Vec::new();
    for field in &RULES {
        chosen.push((field.name, editor.number(field)?));
    }
    let write = move |connection: &Connection| {
        for ((rule, value), before) in chosen.into_iter().zip(values(stored(connection)?)) {
            let sql =
                "INSERT INTO retail_calendar VALUES (?1, ?2) ON CONFLICT (rule) DO UPDATE SET value = excluded.value";
            connection.execute(sql, params![rule, value])?;
            if value != before {
                audit::record_changes(
                    connection,
                    &by,
                    "retail_calendar.changed",
                    "calendar",
                    &[(rule, &before, &value)],
                )?;
            }
        }
        Ok(Flash::done(say::CALENDAR_SAVED))
    };
    Ok(visitor.finish(ADDRESS, visitor.desk.writer.run(write).await))
}
