//! Pages of the price list: prices in force on a day, one item with its history, changes by form, and their approval.

mod delivery;
mod form;
mod item;
mod list;
mod rule;
mod tax;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use kit::Desk;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::soon;
use kit::web::{Cell, Change, Editor, Reply, Table, Tone, post_form};
use maud::{Html, html};
use stockmesh_proto::desk::v1::{
    ChangePricesRequest, Price, PriceChange, PriceChangeState, PriceDifference, PriceStep,
};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Principal, Reason, Reject};

use super::{approval, change, grpc, tables, texts as say};

pub(super) use delivery::LOWER_PRICE;

/// Method that the forms call.
const CHANGE: &str = "stockmesh.desk.v1.PriceService/ChangePrices";
/// Maximum pending changes shown.
const WAITING: usize = 20;
/// Differences of a change that the page shows.
const DIFFERENCES: usize = 8;

const IMPORT: &str = "/imports?kind=prices";

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route("/prices", get(list::show))
        .route("/prices/item", get(item::show))
        .route(form::ADDRESS, get(form::show).post(form::submit))
        .route(rule::ADDRESS, get(rule::show).post(rule::submit))
        .route(tax::ADDRESS, get(tax::show).post(tax::submit))
        .route(delivery::ADDRESS, get(delivery::show).post(delivery::submit))
        .route("/prices/act", post(act))
        .with_state(Arc::clone(desk))
}

fn item_address(item: &str) -> String {
    address("/prices/item", &[("item", item)])
}

/// A principal as people know it.
fn person(text: &str) -> String {
    let known = Principal::parse(text);
    known.map_or_else(String::new, |known| known.id)
}

/// Amounts of a price, by quantity.
fn amounts(locale: &Locale, price: &Price) -> String {
    let amount = |step: &PriceStep| match step.from_quantity {
        1 => locale.money(step.each_minor, &price.currency_code),
        quantity => say::from(quantity, &locale.money(step.each_minor, &price.currency_code)),
    };
    price.steps.iter().map(amount).collect::<Vec<_>>().join(", ")
}

fn days(locale: &Locale, price: &Price) -> String {
    say::days(&locale.day(&price.from_date), &locale.day(&price.until_date))
}

/// A price in words: its amounts, tax, channel and days.
pub fn describe(locale: &Locale, price: &Price) -> String {
    let taxed = say::with_tax(&amounts(locale, price), price.taxes_inside, price.tax_ppm);
    let channel = if price.channel.is_empty() { String::new() } else { locale.channel(&price.channel) };
    let parts: Vec<String> = [taxed, channel, say::customers(price), days(locale, price)]
        .into_iter()
        .filter(|part| !part.is_empty())
        .collect();
    parts.join(", ")
}

/// The first prices of a change, before and after.
fn differences(locale: &Locale, change: &PriceChange) -> Html {
    let taxed = |price: &Price| say::with_tax(&amounts(locale, price), price.taxes_inside, price.tax_ppm);
    let shown = |price: &Option<Price>| price.as_ref().map_or_else(|| say::NO_PRICE.to_owned(), taxed);
    let terms = |one: &PriceDifference| one.after.clone().or_else(|| one.before.clone()).unwrap_or_default();
    let table = Table::<PriceDifference>::new()
        .column(say::ITEM, |one| {
            Cell::sku(&terms(one).item).link(item_address(&terms(one).item)).note(say::scope(&terms(one)))
        })
        .column(say::BEFORE, |one| {
            let approved = one.approved.as_ref().map(|price| say::last_approved(&taxed(price)));
            let before = html! { @if one.before.is_some() { del { (shown(&one.before)) } } @else { (say::NO_PRICE) } };
            Cell::markup(before).note(approved.unwrap_or_default())
        })
        .column(say::AFTER, |one| Cell::markup(html! { ins { (shown(&one.after)) } }))
        .column(say::DAYS, |one| Cell::text(days(locale, &terms(one))));
    let first = &change.differences[..change.differences.len().min(DIFFERENCES)];
    let left = (change.differing as usize).saturating_sub(first.len());
    html! { (table.render(locale, first)) @if left > 0 { p { (say::more(left)) } } }
}

/// Changes that wait for a second person: those of one item, or all if `item` is empty.
async fn waiting(visitor: &Visitor, item: &str) -> Result<Html, Reject> {
    let mut changes = grpc::waiting(&visitor.desk, WAITING).await?;
    let has_item = |one: &PriceDifference| one.before.iter().chain(&one.after).any(|price| price.item == item);
    changes.retain(|change| item.is_empty() || change.differences.iter().any(has_item));
    let read = move |connection: &Connection| {
        let outdated: Result<Vec<_>, _> = changes.iter().map(|one| change::outdated_item(connection, one)).collect();
        let doubts: Result<Vec<_>, _> =
            changes.iter().map(|one| approval::doubt_of(connection, &one.change_id)).collect();
        Ok((changes, outdated?, doubts?))
    };
    let (changes, outdated, doubts) = visitor.desk.readers.read(read).await?;
    let client = visitor.client();
    let is_own = |change: &PriceChange| Principal::parse(&change.by).is_some_and(|first| !client.is_second_to(&first));
    let main = changes.iter().position(|change| !is_own(change));
    Ok(html! {
        @for (at, change) in changes.iter().enumerate() {
            (Change {
                title: &say::awaits_approval(change.differing),
                by: html! { (person(&change.by)) ", " (visitor.locale.since(change.time_ms, now_ms())) },
                differences: html! {
                    @if let Some(changed) = &outdated[at] { p.body { b { (say::outdated(changed)) } } }
                    @if client.may(CHANGE) { @if let Some(doubt) = &doubts[at] { p.body { b { (say::waits_because(doubt)) } } } }
                    (differences(&visitor.locale, change))
                },
                reason: &change.reason,
                actions: html! {
                    @if is_own(change) { span.quiet { (client.waits_for(say::YOURS)) } }
                    @if client.may(CHANGE) {
                        (post_form("/prices/act", &[("change", &change.change_id), ("item", item)], html! {
                            button name="do" value="reject" { @if client.is(&change.by) { (say::WITHDRAW_CHANGE) } @else { (say::REJECT) } }
                            @if !is_own(change) && outdated[at].is_none() {
                                button.main[main == Some(at)] name="do" value="approve" { (say::APPROVE) }
                            }
                        }))
                    }
                },
            })
        }
    })
}

/// Default currency of forms: the list's currency, or the country's while the list is empty.
pub async fn currency(visitor: &Visitor) -> Result<String, Reject> {
    let last = visitor.desk.readers.read(|connection| Ok(tables::last_currency(connection)?)).await?;
    Ok(last.unwrap_or_else(|| visitor.locale.currency().to_owned()))
}

fn flash(change: &PriceChange) -> Flash {
    match change.state() {
        PriceChangeState::Waiting => Flash { tone: Tone::Care, ..Flash::done(say::waits(change.differing)) },
        PriceChangeState::Rejected => Flash::done(say::REJECTED),
        _ => Flash::done(say::changed(change.differing)),
    }
}

async fn apply(visitor: &Visitor, request: ChangePricesRequest) -> Result<Flash, Reject> {
    // Only advice, so a change goes on without an answer from finance.
    let loss = soon(Box::pin(change::below_cost(&visitor.desk, &request))).await.ok().flatten();
    let flash = flash(&change::change(&visitor.desk, &visitor.credentials, request).await?.change.unwrap_or_default());
    Ok(match loss {
        Some(sku) => Flash { tone: Tone::Care, ..flash.with(say::is_below_cost(&sku)) },
        None => flash,
    })
}

async fn act(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let field = |name: &str| form.get(name).to_owned();
    let request = ChangePricesRequest { request_id: form.request()?, reason: field("reason"), ..Default::default() };
    let outcome = async {
        let request = match form.get("do") {
            verb @ ("approve" | "reject") => {
                let change =
                    grpc::decide(&visitor.desk, &visitor.credentials, field("change"), verb == "approve").await?;
                return Ok(flash(&change));
            }
            "set" => {
                let entries = Editor::submitted(&visitor.locale, &form);
                ChangePricesRequest { prices: vec![form::price(&visitor.locale, &entries, &entries)?], ..request }
            }
            "withdraw" => {
                let (item, channel, currency_code) = (field("item"), field("channel"), field("currency"));
                let (from_date, until_date) = (field("from"), field("until"));
                let (customer_group, country_code) = (field("group"), field("country"));
                let price = Price {
                    item,
                    channel,
                    customer_group,
                    country_code,
                    currency_code,
                    from_date,
                    until_date,
                    ..Price::default()
                };
                ChangePricesRequest { withdrawn: vec![price], ..request }
            }
            _ => return Err(Reject::new(Reason::MissingField, "choose what to do").field("do")),
        };
        apply(&visitor, request).await
    };
    let back = match form.get("item").trim() {
        "" => "/prices".to_owned(),
        item => item_address(item),
    };
    Ok(visitor.finish(&back, outcome.await))
}
