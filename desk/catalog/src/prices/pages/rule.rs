//! The form that changes many prices by a rule, after a preview of their margins.

use kit::store::Connection;
use kit::web::locale::percent;
use kit::web::request::{Form, Visitor};
use kit::web::{
    Cell, Column, Editor, Field, Head, KeyFigure, Reply, Table, Tone, badge, card, figures, hidden, notice,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::{ChangePricesByRuleRequest, ChangePricesByRuleResponse, PriceRule, PriceRuleLine};
use stockmesh_pricing::Scope;
use stockmesh_tables::typed;
use stockmesh_types::{Reason, Reject};

use super::form::{CHANNEL, COUNTRY, CURRENCY, FROM, GROUP, REASON, UNTIL, read_currency};
use super::{CHANGE, flash, item_address};
use crate::items::{self, catalog};
use crate::prices::{markets, rule, texts as say, usual_currency};

pub const ADDRESS: &str = "/prices/rule";

const CATEGORY: Field = Field::text("category_id", say::CATEGORY).optional();
const QUERY: Field = Field::text("query", say::SEARCH).optional().hint(say::SEARCH_HINT);
const DIRECTION: Field = Field::choice("direction", say::DIRECTION, &[("up", say::UP), ("down", say::DOWN)]);
const PERCENT: Field = Field::text("percent", say::BY_PERCENT).optional().path("percent_ppm");
const AMOUNT: Field = Field::money("amount", say::BY_AMOUNT).optional().path("amount_minor");
const ENDING: Field = Field::money("ending", say::ENDING).optional().hint(say::ENDING_HINT).path("ending_minor");
const SHOWN: Field = Field::hidden("shown");

fn read(editor: &Editor) -> Result<PriceRule, Reject> {
    let currency_code = read_currency(editor)?.code().to_owned();
    let money =
        |field: &Field<'_>| (!editor.get(field).is_empty()).then(|| editor.money(field, &currency_code)).transpose();
    let ending = editor.get(&ENDING);
    if let Ok(whole @ 1..) = ending.parse::<i64>()
        && money(&ENDING)? != Some(whole)
    {
        let message = format!("write 0.{ending} or {ending}.00");
        return Err(editor.blame(&ENDING, Reject::new(Reason::InvalidValue, message)));
    }
    let sign: i32 = if editor.text(&DIRECTION)? == "down" { -1 } else { 1 };
    let ppm = match editor.text(&PERCENT)?.as_str() {
        "" => 0,
        text => typed::percent(text).map_err(|why| editor.blame(&PERCENT, Reject::new(Reason::InvalidValue, why)))?,
    };
    Ok(PriceRule {
        category_id: editor.text(&CATEGORY)?,
        query: editor.text(&QUERY)?,
        channel: editor.text(&CHANNEL)?.to_lowercase(),
        customer_group: editor.text(&GROUP)?.to_lowercase(),
        country_code: editor.text(&COUNTRY)?,
        percent_ppm: sign * i32::try_from(ppm).unwrap_or(i32::MAX),
        amount_minor: i64::from(sign) * money(&AMOUNT)?.unwrap_or(0),
        ending_minor: money(&ENDING)?.map(|minor| u32::try_from(minor).unwrap_or(u32::MAX)),
        from_date: editor.text(&FROM)?,
        until_date: editor.text(&UNTIL)?,
        currency_code,
    })
}

async fn send(
    visitor: &Visitor,
    editor: &Editor,
    form: &Form,
    check_only: bool,
) -> Result<ChangePricesByRuleResponse, Reject> {
    let (request_id, reason, rule) = (form.request()?, editor.text(&REASON)?, Some(read(editor)?));
    let request = ChangePricesByRuleRequest {
        request_id,
        reason,
        rule,
        check_only,
        expected_digest: editor.get(&SHOWN).to_owned(),
    };
    let for_form =
        |reject: Reject| Reject::new(reject.reason, reject.message).field(reject.field.trim_start_matches("rule."));
    rule::run(&visitor.client(), request).await.map_err(for_form)
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    let currency = usual_currency(&visitor).await?;
    render(&visitor, &Editor::new(&visitor.locale).with(&CURRENCY, currency).with(&DIRECTION, "up"), html! {}).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let ending = form.get(ENDING.name).trim();
    let zero = if ending.starts_with(['.', ',']) { "0" } else { "" };
    let editor = Editor::submitted(&visitor.locale, &form).with(&ENDING, format!("{zero}{ending}"));
    if editor.is_saved() {
        match send(&visitor, &editor, &form, false).await {
            Ok(answer) => return Ok(visitor.finish("/prices", Ok(flash(&answer.change.unwrap_or_default())))),
            Err(reject) => editor.refuse(reject),
        }
    }
    let mut below = html! {};
    match send(&visitor, &editor, &form, true).await {
        Ok(answer) => below = preview(&visitor, &editor, &answer).await?,
        Err(reject) => editor.refuse(reject),
    }
    render(&visitor, &editor, below).await
}

async fn preview(visitor: &Visitor, editor: &Editor, answer: &ChangePricesByRuleResponse) -> Result<Html, Reject> {
    if answer.differing == 0 {
        return Ok(card(say::PREVIEW_TITLE, html! { p.empty { (say::NO_MATCH) } }));
    }
    let items: Vec<String> = answer.lines.iter().map(|line| line.item.clone()).collect();
    let names = visitor.desk.readers.read(move |connection| Ok(catalog::variant_names(connection, items)?)).await?;
    let markets = visitor.desk.readers.read(|connection| Ok(markets(connection)?)).await?;
    let channel = editor.get(&CHANNEL).to_lowercase();
    let is_known = ["", "web", "store", "phone"].contains(&channel.as_str())
        || markets.iter().any(|(scope, _)| Scope::of(scope).channel == channel);
    let (locale, currency) = (&visitor.locale, read_currency(editor)?);
    let money = |minor: i64| Cell::money(minor, currency.code());
    let table = Table::<PriceRuleLine>::new()
        .column(say::ITEM, |line| {
            Cell::sku(&line.item).link(item_address(&line.item)).note(names.get(&line.item).map_or("", String::as_str))
        })
        .column(say::BEFORE, |line| money(line.before_minor))
        .column(say::AFTER, |line| money(line.after_minor))
        .column(say::COST, |line| line.cost_minor.map(money).unwrap_or_default())
        .column(Column::page_only(say::MARGIN).class("number"), |line| {
            let Some((new, old)) = line.margin_ppm.zip(line.margin_before_ppm) else {
                return Cell::text(say::NOT_KNOWN);
            };
            let margin = html! { @if new < 0 { (badge(Tone::Stop, say::BELOW_COST)) " " } (percent(new, 1_000_000)) };
            Cell::markup(margin).note(say::was(&percent(old, 1_000_000)))
        });
    let count = |label: &str, number: u32| KeyFigure::new(label, locale.number(number.into()));
    let left = (answer.differing as usize).saturating_sub(answer.lines.len());
    let content = html! {
        (figures([
            count(say::CHANGING, answer.differing),
            count(say::BELOW_COST, answer.below_cost),
            count(say::NO_MARGIN, answer.without_margin).note(say::NO_MARGIN_NOTE),
        ]))
        (table.render(locale, &answer.lines))
        footer { small { @if left > 0 { (say::more(left)) ". " } (say::LOWEST_FIRST) } }
    };
    Ok(html! {
        div.stack id="preview" {
            @if !is_known { (notice(Tone::Care, format!("No price has the channel “{channel}” yet. The usual channels are web, store and phone."))) }
            (card(say::PREVIEW_TITLE, content))
        }
        (hidden(&[(SHOWN.name, &answer.digest)]))
        (editor.savebar(&say::limit(&visitor.client()), &say::change(answer.differing)))
    })
}

async fn render(visitor: &Visitor, editor: &Editor, preview: Html) -> Reply {
    let known = visitor.desk.readers.read(|connection: &Connection| Ok(items::categories(connection)?)).await?;
    let known = known.iter().map(|category| (category.category_id.as_str(), category.path.as_str()));
    let choices: Vec<_> = known.collect();
    let category = Field::choice(CATEGORY.name, CATEGORY.label, &choices).optional();
    let fields = |fields: &[Field<'_>]| html! { div.body { div.fields.three { @for field in fields { (editor.field(field)) } } } };
    let content = html! {
        (card(say::TITLE, fields(&[category, QUERY, CURRENCY, CHANNEL, GROUP, COUNTRY])))
        (card(say::RULE, html! {
            (fields(&[DIRECTION, PERCENT, AMOUNT, ENDING, FROM, UNTIL, REASON]))
            footer { small { (say::NOTHING_YET) } button.main[kit::web::is_blank(&preview)] name="do" value="preview" formaction={ (ADDRESS) "#preview" } { (say::PREVIEW) } }
        }))
        (preview)
    };
    Ok(visitor.page(Head::new(say::BY_RULE), editor.form(ADDRESS, content)))
}
