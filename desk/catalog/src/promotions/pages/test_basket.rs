//! The test basket: why each offer applies to it, or doesn't.

use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Column, Editor, Entries, Field, Reply, Table, Tone, amounts, badge, card};
use maud::{Html, html};
use stockmesh_office_proto::v1::{GetPromotionTrialRequest, GetPromotionTrialResponse, PromotionRecord};
use stockmesh_proto::desk::v1::{OfferOutcome, QuoteLine};
use stockmesh_types::time::clock;
use stockmesh_types::{MAX_QUANTITY, Reject};

use super::description::Names;
use super::detail;
use super::form_fields::{Choices, list_of, minute_of, money_of};
use crate::items::catalog::{self, Among};
use crate::prices;
use crate::promotions::service::test_basket;
use crate::promotions::{READ, records};

pub const ADDRESS: &str = "/promotions/test";

const ITEM: Field = Field::hidden("item");
const QUANTITY: Field = Field::number("quantity", "Quantity", 1, MAX_QUANTITY);
const CHANNEL: Field = Field::text("channel", "Channel");
const CURRENCY: Field = Field::text("currency_code", "Currency").max_length(3);
const DATE: Field = Field::date("date", "Day");
const TIME: Field = Field::text("minute", "Time");
const SITE: Field = Field::site("site", "Till at").optional();
const COUNTRY: Field = Field::country("country_code", "Country").optional();
const GROUP: Field = Field::text("customer_group", "Customer group").optional();
const DELIVERY: Field = Field::money("delivery_minor", "Delivery charge").optional();
const CODES: Field = Field::text("codes", "Other codes").optional().hint("Separated by commas.");
const FIRST: Field = Field::checkbox("first_order", "First order");

/// Begins with a customer, place and time that the promotion is for.
pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let record = detail::load(&visitor).await?;
    let (rule, first) = (records::latest_rule(&record), |names: &[String]| names.first().cloned().unwrap_or_default());
    let currency =
        if rule.currency_code.is_empty() { prices::usual_currency(&visitor).await? } else { rule.currency_code };
    let editor = Editor::new(&visitor.locale)
        .with(&CHANNEL, rule.channels.first().map_or("web", String::as_str))
        .with(&CURRENCY, currency)
        .with(&DATE, rule.from_date.max(prices::today(&visitor.desk).to_string()))
        .with(&TIME, clock(if rule.from_minute + rule.until_minute > 0 { rule.from_minute } else { 12 * 60 }))
        .with(&SITE, first(&rule.sites))
        .with(&COUNTRY, first(&rule.countries))
        .with(&GROUP, first(&rule.customer_groups))
        .with(&FIRST, if rule.first_order_only { "yes" } else { "" });
    page(&visitor, &record, &editor.with_lines("lines", &ITEM)).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(READ)?;
    let mut editor = Editor::submitted(&visitor.locale, &form);
    // A new line begins with one unit, so that the test runs at once.
    if !form.get("add").is_empty() {
        let at = form.fields().filter(|(name, _)| name.ends_with("].item")).count();
        for (name, value) in [(format!("lines[{at}].item"), form.get("add")), (format!("lines[{at}].quantity"), "1")] {
            editor = editor.with(&Field::hidden(&name), value);
        }
        editor = editor.with_first_line("").with(&Field::hidden("find"), "");
    }
    page(&visitor, &detail::load(&visitor).await?, &editor.with_lines("lines", &ITEM)).await
}

async fn run(visitor: &Visitor, record: &PromotionRecord, editor: &Editor) -> Result<Html, Reject> {
    let currency = editor.text(&CURRENCY)?.to_uppercase();
    let line = |line: &Entries| Ok(QuoteLine { item: line.text(&ITEM)?, quantity: line.number(&QUANTITY)? });
    let request = GetPromotionTrialRequest {
        promotion_id: record.promotion_id.clone(),
        lines: editor.lines().iter().map(line).collect::<Result<_, Reject>>()?,
        channel: editor.text(&CHANNEL)?,
        currency_code: currency.clone(),
        date: editor.text(&DATE)?,
        minute: minute_of(editor, &TIME)?,
        site: editor.text(&SITE)?,
        country_code: editor.text(&COUNTRY)?,
        customer_group: editor.text(&GROUP)?.to_lowercase(),
        first_order: editor.is_ticked(&FIRST),
        codes: list_of(editor, &CODES)?,
        delivery_minor: money_of(editor, &DELIVERY, &currency)?,
    };
    Ok(verdicts(&visitor.locale, &test_basket::run(&visitor.client(), request).await?, &currency))
}

fn verdicts(locale: &Locale, tried: &GetPromotionTrialResponse, currency: &str) -> Html {
    let (&GetPromotionTrialResponse { goods_minor, discount_minor, total_minor, .. }, money) =
        (tried, |minor| locale.money(minor, currency));
    let applied = tried.verdicts.iter().filter(|verdict| verdict.outcome() == OfferOutcome::Applied).count();
    let sums = [
        ("Items", goods_minor),
        ("Delivery", total_minor + discount_minor - goods_minor),
        ("Discounts", -discount_minor),
        ("Total", total_minor),
    ];
    card(
        &format!("Offers: {applied} of {} applied", tried.verdicts.len()),
        html! {
            ul.rows.verdicts { @for verdict in &tried.verdicts { li {
                @let name = |why: &str| html! { " " span.what { (verdict.name) (verdict.code) " " small { (why) } } " " };
                @match verdict.outcome() {
                    OfferOutcome::Applied => { (badge(Tone::Fine, "Applied")) (name("")) b.number { (money(-verdict.discount_minor)) } }
                    OfferOutcome::Lost => { (badge(Tone::Neutral, "Not applied")) (name(&verdict.why)) del.number { (money(verdict.discount_minor)) } }
                    OfferOutcome::SpendTooLow => { (badge(Tone::Neutral, "Not eligible")) (name(&format!("The basket is {} short", money(verdict.shortfall)))) }
                    _ => { (badge(Tone::Neutral, "Not eligible")) (name(&verdict.why)) }
                }
            } } }
            (amounts(&sums.map(|(label, minor)| (label, money(minor)))))
        },
    )
}

async fn page(visitor: &Visitor, record: &PromotionRecord, editor: &Editor) -> Reply {
    let tried = if editor.lines().is_empty() {
        None
    } else {
        run(visitor, record, editor).await.map_err(|reject| editor.refuse(reject)).ok()
    };
    let skus = editor.lines().iter().map(|line| line.get(&ITEM).to_owned()).collect();
    let (names, choices) =
        (Names::load(visitor, skus).await?, Choices::load(visitor, &records::latest_rule(record)).await?);
    let hits = catalog::pick_among(&visitor.desk, editor.search_text(), Among::Priced).await?;
    let channels = Vec::from_iter(choices.channels.options.into_iter().map(|(code, _)| code));
    let fields = [
        Field::channel(CHANNEL.name, CHANNEL.label, &channels),
        SITE,
        DATE,
        TIME,
        GROUP,
        COUNTRY,
        CURRENCY,
        DELIVERY,
        CODES,
        FIRST,
    ];
    let table = Table::<Entries>::new()
        .column("Item", |line| Cell::text(names.item(line.get(&ITEM))).sku_note(line.get(&ITEM)))
        .column(Column::page_only("Quantity").class("number short"), |line| line.cell(&QUANTITY));
    let content = html! {
        div.split.even {
            div.stack {
                (card("Basket", html! { (editor.lines_table(table)) (editor.picker("Item name, SKU or barcode", &hits)) }))
                (card("Customer, place and time", html! { div.body { div.fields { @for field in &fields { (editor.field(field)) } } } }))
            }
            (tried.unwrap_or_else(|| card("Offers", html! { p.body { "Add items to see which offers apply, and why the others don’t." } })))
        }
        (editor.savebar("Tests create no orders, and ignore budgets and limits of use.", "Run test"))
    };
    Ok(detail::frame(visitor, record, editor.form(&visitor.query.address_with(ADDRESS, &[]), content)))
}
