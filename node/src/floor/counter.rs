//! The counter: sales and returns.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, Uri};
use axum::response::Response;
use maud::html;
use serde_json::json;
use stockmesh_service::web::forms::cookie;
use stockmesh_types::{NodeId, OrderId, Reason, Reject, same_person};

use super::jobs::returns::{self, Terms};
use super::jobs::{Choice, JobMoney, counter};
use super::lists::{job, job_page};
use super::page::{Head, page, refused};
use super::people::{Agreement, Person, second};
use super::steps::Form;
use super::texts::{Texts, filled};
use super::{Floor, json_answer, orders, query};
use crate::writer::View;

/// Cookie with the drawer that a handheld uses.
pub const DRAWER: &str = "floor_drawer";
/// The method whose permission allows approving refunds and prices below the list price.
pub const APPROVES: &str = "ReturnService/ApproveRefund";

/// A handheld's drawer: the drawer that its users chose, or else the first drawer.
#[must_use]
pub fn drawer(floor: &Floor, headers: &HeaderMap) -> String {
    let drawers = floor.settings.counter.as_ref().map(|counter| counter.drawers.as_slice()).unwrap_or_default();
    let chosen = cookie(headers, DRAWER).filter(|chosen| drawers.contains(chosen));
    chosen.or_else(|| drawers.first().cloned()).unwrap_or_default()
}

/// The counter's currency and till, for a person at a handheld.
///
/// # Errors
/// [`Reason::NoPrice`] at a site that sells nothing.
pub fn money(floor: &Floor, person: &Person, headers: &HeaderMap) -> Result<JobMoney, Reject> {
    let currency = floor.prices(&person.node).currency()?;
    Ok(JobMoney {
        currency: currency.to_string(),
        digits: currency.exponent(),
        terminal: floor.terminal.is_some(),
        prints: floor.office_printer.is_some(),
        seller: super::receipts::seller(floor),
        drawer: drawer(floor, headers),
        alone_minor: floor.may_give(person, currency.code()),
    })
}

/// Reasons for overriding a list price.
#[must_use]
pub fn price_reasons(t: &Texts) -> Vec<Choice> {
    let reasons = [t.price_damaged, t.price_shelf, t.price_match, t.price_last, t.price_goodwill, t.other_reason];
    reasons.map(|text| Choice { code: text.to_owned(), text: text.to_owned(), fee_ppm: 0 }).into()
}

/// A sale at the counter.
pub async fn sell(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap) -> Response {
    let t = person.texts;
    let found = match money(&floor, &person, &headers) {
        Ok(money) => {
            let sale = counter::sell(t.sell, money, price_reasons(t));
            job(&floor, &person, &headers, "CounterService/Sell", move |_| Ok(sale)).await
        }
        Err(reject) => Err(reject),
    };
    job_page(&floor, &person, found)
}

/// Has a second person approve prices below the list price, by badge and PIN. The proof of approval is sent with the sale.
pub async fn agree(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let t = person.texts;
    let agreed = async {
        let (sale, cut_minor) = (form.get("sale").to_owned(), form.number("cut")?);
        let second = second(&floor, &person, &form).await?;
        let refuse = |reason, message: &str| Err(Reject::new(reason, message));
        if same_person(second.name(), person.name()) {
            return refuse(Reason::SamePerson, "it takes another person to agree");
        }
        let limit = floor.may_give(&second, floor.prices(&person.node).currency()?.code());
        if !floor.may(&second, APPROVES) || limit.is_some_and(|limit| cut_minor > limit) {
            return refuse(Reason::NotAllowed, "that is above their own limit: ask somebody with a higher one");
        }
        Ok(Agreement { second: second.name().to_owned(), sale, cut_minor })
    };
    json_answer(&match agreed.await {
        Ok(agreement) => json!({ "ok": true, "said": agreement.second, "proof": floor.tickets.agree(&agreement) }),
        Err(reject) => json!({ "ok": false, "said": t.refusal(&reject) }),
    })
}

fn terms(floor: &Floor, person: &Person, headers: &HeaderMap) -> Result<Terms, Reject> {
    let t = person.texts;
    let reasons = floor.api.return_reasons().iter().filter(|reason| reason.returned);
    let choice = |reason: &stockmesh_proto::common::v1::ReturnReason| Choice {
        code: reason.code.clone(),
        text: t.reason_of(&reason.code, &reason.text).to_owned(),
        fee_ppm: reason.fee_ppm,
    };
    Ok(Terms { money: money(floor, person, headers)?, reasons: reasons.map(choice).collect() })
}

/// The returns page. Goods come back with a receipt of this or another store, an order, an announced return, or no proof of purchase.
pub async fn take_back(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, uri: Uri) -> Response {
    let t = person.texts;
    let (code, store) = (query(&uri, "sale"), query(&uri, "at"));
    let is_without = query(&uri, "none") == "yes";
    if code.is_empty() && !is_without {
        let main = html! {
            section.plate { h1 { (t.scan_receipt) }
                form #receipt action="/return" data-scan="sale" {
                    label for="sale" { (t.receipt_number) }
                    input id="sale" name="sale" autocomplete="off" data-takes="codes" required autofocus;
                }
            }
        };
        let foot =
            html! { a.button href="/return?none=yes" { (t.no_receipt) } button.main form="receipt" { (t.find) } };
        return page(&floor, &person, Head { title: t.take_back, ..Head::default() }, &main, &foot);
    }
    let terms = match terms(&floor, &person, &headers) {
        Ok(terms) => terms,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    const METHOD: &str = "CounterService/ReturnAtCounter";
    if is_without {
        let found = returns::without_receipt(t, terms);
        return job_page(&floor, &person, job(&floor, &person, &headers, METHOD, move |_| Ok(found)).await);
    }
    let sale = match OrderId::new(&code) {
        Ok(sale) => sale,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    if let Some(store) = NodeId::new(&store).ok().filter(|store| *store != person.node) {
        let found = returns::of_other_store(t, &sale, &store, terms);
        return job_page(&floor, &person, job(&floor, &person, &headers, METHOD, move |_| Ok(found)).await);
    }
    let (of, own) = (sale.clone(), terms.clone());
    let here = move |view: &View<'_>| returns::of_sale(view, t, &of, own);
    match job(&floor, &person, &headers, METHOD, here).await {
        Err(reject) if reject.reason == Reason::UnknownSale => {}
        found => return job_page(&floor, &person, found),
    }
    match orders::find(&floor, &person, sale.as_str()).await {
        Ok(Some(order)) => {
            let of = move |view: &View<'_>| Ok(returns::of_order(view, t, &order, terms));
            job_page(&floor, &person, job(&floor, &person, &headers, "NodeService/ReceiveReturn", of).await)
        }
        Ok(None) => unknown(&floor, &person, &sale),
        Err(reject) => refused(&floor, &person, &reject),
    }
}

/// The page for a receipt number that this node does not know. The receipt may be from another store.
fn unknown(floor: &Floor, person: &Person, sale: &OrderId) -> Response {
    let t = person.texts;
    let main = html! {
        section.plate { h1 { (t.which_store) }
            form #store action="/return" data-scan="at" {
                input type="hidden" name="sale" value=(sale.as_str());
                label for="at" { (t.store_on_receipt) }
                input id="at" name="at" autocomplete="off" autocapitalize="none" data-takes="codes" required autofocus;
            }
        }
        p { (filled(t.not_known_here, &[("id", sale)])) }
        @if !floor.is_linked(&person.node) { p { (t.store_is_alone) } }
    };
    let foot = html! { a.button href="/return?none=yes" { (t.no_receipt) } button.main form="store" { (t.find) } };
    page(floor, person, Head { title: t.take_back, ..Head::default() }, &main, &foot)
}
