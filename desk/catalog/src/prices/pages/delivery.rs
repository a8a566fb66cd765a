//! The price of delivery in each currency of the list. A lower one takes two people.

use std::collections::BTreeSet;

use kit::approvals::{Kind, Request, Rules, loosening};
use kit::store::{Connection, Stop, audit, columns};
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, card};
use maud::html;
use stockmesh_office_proto::v1::FieldChange;
use stockmesh_proto::convert::{check_amount, money_text};
use stockmesh_types::{Currency, Principal, Reason, Reject, invalid};

use super::CHANGE;
use crate::prices::delivery::{self, DeliveryPrice};
use crate::prices::{holds, tables};

pub const ADDRESS: &str = "/prices/delivery";
pub const TITLE: &str = "Delivery price";
pub const LOWER_PRICE: Rules = Rules {
    kind: Kind { name: "delivery_price", read: CHANGE, decide: CHANGE },
    field: "price",
    not_pending: Reason::StepTaken,
    rejects_alone: true,
    requested: "delivery_price.requested",
    approved: "delivery_price.approved",
    rejected: "delivery_price.rejected",
};

const CURRENCY: Field = Field::hidden("currency");
const PRICE: Field = Field::money("price", "Delivery to an address")
    .optional()
    .hint("With tax if the order's prices include it. Empty: staff name any charge.");
const FREE_FROM: Field =
    Field::money("free_from", "Free from").optional().hint("Value of the goods after discounts. Empty: never free.");
const FREE_FROM_ZERO: &str = "enter a value above 0, or leave it empty if delivery is never free";
const NO_PRICE: &str = "enter a price above 0, or leave Free from empty too";

fn in_words(price: DeliveryPrice, currency: &str) -> String {
    match (price.price_minor, price.free_from_minor) {
        (0, _) => String::new(),
        (minor, 0) => money_text(minor, currency),
        (minor, from) => format!("{}, free from {}", money_text(minor, currency), money_text(from, currency)),
    }
}

fn set(connection: &Connection, by: &Principal, currency: &str, price: DeliveryPrice) -> Result<Flash, Stop> {
    let (old, DeliveryPrice { price_minor, free_from_minor }) = (delivery::get(connection, currency)?, price);
    check_amount(price_minor, PRICE.name)?;
    check_amount(free_from_minor, FREE_FROM.name)?;
    let (before, after) = (in_words(old, currency), in_words(price, currency));
    if price.is_below(old) {
        let link = format!("{ADDRESS}?currency={currency}&price={price_minor}&free_from={free_from_minor}");
        let changes = vec![FieldChange { field: TITLE.to_owned(), before: before.clone(), after: after.clone() }];
        let request = Request { summary: "Lower delivery price".to_owned(), link, changes, ..Request::default() };
        if !loosening::seek(connection, &LOWER_PRICE, request, by)? {
            return Ok(loosening::waits());
        }
    }
    connection.upsert("delivery_price", &["currency"], columns! { currency, price_minor, free_from_minor })?;
    audit::record_changes(connection, by, "delivery_price.set", currency, &[("price", &before, &after)])?;
    holds::look_again(connection)?;
    Ok(Flash::done("Delivery price saved"))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    page(&visitor, None).await
}

async fn page(visitor: &Visitor, refused: Option<(&Form, &Reject)>) -> Reply {
    let markets = visitor.desk.readers.read(|connection| Ok(tables::markets(connection)?)).await?;
    let mut currencies: BTreeSet<String> = markets.into_iter().map(|(_, code)| code).collect();
    if currencies.is_empty() {
        currencies.insert(visitor.locale.currency().to_owned());
    }
    currencies.extend(refused.map(|(form, _)| form.get(CURRENCY.name).to_owned()));
    let mut cards = Vec::new();
    for code in &currencies {
        let price = delivery::stated(&visitor.desk, code).await?;
        let plain = |minor: i64| if minor == 0 { String::new() } else { Locale::plain(minor, code) };
        let editor = if refused.is_some_and(|(form, _)| form.get(CURRENCY.name) == code.as_str()) {
            Editor::retry(&visitor.locale, refused)
        } else {
            Editor::new(&visitor.locale)
                .with(&CURRENCY, code.as_str())
                .with(&PRICE, plain(price.price_minor))
                .with(&FREE_FROM, plain(price.free_from_minor))
        };
        let content = html! {
            div.body {
                (editor.field(&CURRENCY))
                div.fields { (editor.field(&PRICE)) (editor.field(&FREE_FROM)) }
                button.main name="do" value="save" { "Save" }
            }
        };
        cards.push(editor.form(ADDRESS, card(code, content)));
    }
    let waiting = loosening::card(visitor, &LOWER_PRICE).await?;
    let head = Head::new(TITLE).line("For orders that staff take. A lower charge needs approval. Pickup is free.");
    Ok(visitor.page(head, html! { (waiting) div.narrow.stack { @for one in cards { (one) } } }))
}

async fn save(visitor: &Visitor, form: &Form) -> Result<Flash, Reject> {
    // An approval's link has its values, in minor units.
    let is_approval = form.get("do") == "approve";
    let editor = Editor::submitted(&visitor.locale, if is_approval { &visitor.query } else { form });
    let currency = Currency::new(editor.get(&CURRENCY))?.code().to_owned();
    let minor = |field: &Field<'_>| match editor.get(field) {
        "" => Ok(0),
        text if is_approval => text.parse::<i64>().map_err(|_| invalid(field.name, "this is no amount")),
        _ => editor.money(field, &currency),
    };
    let price = DeliveryPrice { price_minor: minor(&PRICE)?, free_from_minor: minor(&FREE_FROM)? };
    if !is_approval && price.free_from_minor == 0 && !editor.get(&FREE_FROM).is_empty() {
        return Err(Reject::new(Reason::InvalidValue, FREE_FROM_ZERO).field(FREE_FROM.name));
    }
    if price.price_minor == 0 && price.free_from_minor > 0 {
        return Err(Reject::new(Reason::MissingField, NO_PRICE).field(PRICE.name));
    }
    let by = visitor.credentials.caller.principal().clone();
    visitor.desk.writer.run(move |connection| set(connection, &by, &currency, price)).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    if form.get("do") == "reject" {
        return Ok(visitor.finish(ADDRESS, loosening::reject(&visitor, &LOWER_PRICE).await));
    }
    let has_card = form.get("do") == "save" && Currency::new(form.get(CURRENCY.name)).is_ok();
    match save(&visitor, &form).await {
        Err(reject) if has_card => page(&visitor, Some((&form, &reject))).await,
        outcome => Ok(visitor.finish(ADDRESS, outcome)),
    }
}
