//! The page of a return. Goods come back with a receipt of this or another store, an order, an announced return, or no proof of purchase.
//!
//! Must not know: refund limits; the node's methods check them.

pub(super) mod known_sale;
pub mod orders;
pub mod refunds;
pub(super) mod steps;
pub(super) mod swaps;

use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, Uri};
use axum::response::Response;
use maud::{Html, html};
use serde::Serialize;
use serde_json::{Value, json};
use stockmesh_node_core::documents::SoldLine;
use stockmesh_proto::convert;
use stockmesh_proto::desk::v1::Purchase;
use stockmesh_proto::node::v1::RefundState;
use stockmesh_proto::till::parse_receipt_number;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{Currency, NodeId, OrderId, Reason, Reject, StockKey};

use super::frame::bundle::{CodeEntry, complete, known};
use super::frame::page::{Head, page, redirect, refused, step};
use super::jobs::key_text;
use super::lists::links;
use super::people::Person;
use super::receipts::{number_of, resolve};
use super::steps::Form;
use super::texts::{Texts, filled};
use super::till::{Terms, reply, setup, tenders};
use super::{Floor, desk, query};
use crate::writer::View;
use known_sale::{KnownSale, REFUNDS};

/// The method whose permission allows taking goods back.
pub(in crate::floor) const RECEIVES: &str = "NodeService/ReceiveReturn";
/// Most lines of an order in one exchange: each is a payment of the new sale.
pub(in crate::floor) const MOST_EXCHANGED: usize = 10;

/// Goods that may come back.
#[derive(Default, Serialize)]
pub(super) struct Returnable {
    /// Proof of purchase: `receipt`, `order`, `none`, or `other_store` for a receipt whose lines are not known here.
    proof: &'static str,
    title: String,
    /// The step that books the return, without its lines.
    step: Vec<(&'static str, String)>,
    lines: Vec<Line>,
    reasons: Vec<Value>,
    /// Tenders that a void gives back; `None`: the sale can't be voided.
    void: Option<Value>,
    /// The warning that the order is not paid in full.
    unpaid: Option<String>,
}

#[derive(Serialize)]
struct Line {
    id: String,
    #[serde(skip)]
    key: StockKey,
    goods: CodeEntry,
    quantity: i64,
    /// Refund for all these units, if it is known.
    paid_minor: Option<i64>,
    /// Refund for one of them; `None`: its share.
    unit_minor: Option<i64>,
    /// Units that an exchange has refunded already, and that these amounts leave out.
    exchanged: i64,
    /// Name of the bundle that they were sold in; may be empty.
    bundle: String,
    /// Names of their promotions; empty for a discount by hand.
    offers: Vec<String>,
}

/// Whether goods that come back for a reason wait for an inspection, whatever they look like.
pub(in crate::floor) fn is_unsellable(reason: &str) -> bool {
    matches!(reason, "defective" | "damaged")
}

/// The part of an amount that is withheld for a reason.
pub(in crate::floor) fn fee_minor(floor: &Floor, reason: &str, minor: i64) -> i64 {
    let ppm = floor.api.return_reasons().iter().find(|one| one.code == reason).map_or(0, |one| one.fee_ppm);
    i64::try_from(i128::from(minor) * i128::from(ppm) / 1_000_000).unwrap_or(0)
}

/// The warning that an order is not paid in full, or that the desk can't say. Its refund settles that debt first, so it can't pay for other goods.
pub(super) async fn unpaid(floor: &Floor, person: &Person, order_id: &str) -> Option<String> {
    if !floor.is_linked(&person.node) || floor.desk.is_none() || floor.judged(person, super::till::SELLS).is_err() {
        return None;
    }
    let t = person.texts;
    let Some(due) = desk::amount_due(floor, person, order_id).await else { return Some(t.payment_unknown.to_owned()) };
    (due.minor > 0).then(|| t.n(t.till.order_is_unpaid, t.money(due.minor, &due.currency_code)))
}

/// The lines of a sale that have units left.
fn lines_of(sale: &KnownSale) -> Result<Vec<Line>, Reject> {
    let left = sale.document.lines.iter().enumerate().filter(|(_, sold)| sold.returned < sold.quantity);
    let line = |(at, sold): (usize, &SoldLine)| {
        Ok(Line {
            id: at.to_string(),
            key: convert::stock_key(&sold.stock_key, "stock_key")?,
            goods: CodeEntry::default(),
            quantity: sold.quantity - sold.returned,
            paid_minor: Some(sold.payable_minor(sold.quantity)),
            unit_minor: None,
            exchanged: 0,
            bundle: sold.bundle.clone(),
            offers: sold.promotions.iter().map(|one| one.name.clone()).collect(),
        })
    };
    left.map(line).collect()
}

/// The goods behind a number, and their currency if it is known; `None`: the number is unknown.
async fn returnable(
    floor: &Floor,
    person: &Person,
    id: &str,
    store: &str,
) -> Result<Option<(Returnable, Option<Currency>)>, Reject> {
    let (t, own) = (person.texts, floor.prices(&person.node).currency());
    let mut found = Returnable {
        title: filled(t.receipt_of, &[("id", &number_of(id))]),
        step: vec![("do", "return".to_owned()), ("of", id.to_owned())],
        ..Returnable::default()
    };
    if id.is_empty() {
        found.step.push(("none", "yes".to_owned()));
        return Ok(Some((Returnable { proof: "none", title: t.without_receipt.to_owned(), ..found }, Some(own?))));
    }
    let is_elsewhere = NodeId::new(store).is_ok_and(|store| store != person.node);
    if is_elsewhere {
        found.step.push(("at", store.to_owned()));
        found.title = format!("{}, {}", found.title, floor.api.sites().name(store));
    }
    match KnownSale::find(floor, person, id, if is_elsewhere { store } else { "" }).await {
        Ok(sale) => {
            let (lines, void) = (lines_of(&sale)?, sale.voidable.as_deref().map(tenders::to_json));
            found.step.push(("by_line", "yes".to_owned()));
            return Ok(Some((
                Returnable { proof: "receipt", lines, void, ..found },
                Currency::new(&sale.document.currency_code).ok(),
            )));
        }
        Err(_) if is_elsewhere => return Ok(Some((Returnable { proof: "other_store", ..found }, Some(own?)))),
        Err(reject)
            if matches!(reject.reason, Reason::UnknownSale | Reason::NotAllowed) || OrderId::check(id).is_err() => {}
        Err(reject) => return Err(reject),
    }
    let Some(order) = orders::find(floor, person, id).await? else { return Ok(None) };
    let title = match order.authorisation_id.as_str() {
        "" => t.order(order.order_id.as_str()),
        id => filled(t.return_of, &[("id", &id)]),
    };
    let line = |back: orders::BackLine| Line {
        id: format!("{}@{}", back.line, key_text(&back.stock_key)),
        key: back.stock_key,
        goods: CodeEntry::default(),
        quantity: back.quantity,
        paid_minor: back.due_minor,
        unit_minor: back.unit_minor,
        exchanged: back.exchanged,
        bundle: String::new(),
        offers: Vec::new(),
    };
    let step = vec![
        ("do", "return-order".to_owned()),
        ("order", order.order_id.to_string()),
        ("authorisation", order.authorisation_id),
    ];
    let lines = order.lines.into_iter().map(line).collect();
    let unpaid = unpaid(floor, person, order.order_id.as_str()).await;
    let currency = Currency::new(&order.currency_code).ok();
    Ok(Some((Returnable { proof: "order", title, step, lines, unpaid, ..found }, currency)))
}

fn plain(t: &Texts, found: &Returnable) -> Html {
    html! {
        h1 { (found.title) }
        form method="post" action="/do" {
            @for (name, value) in &found.step {
                @if *name == "do" { (step(value, "/")) } @else { input type="hidden" name=(name) value=(value); }
            }
            @for line in &found.lines { label { (line.goods.name) " " input.few name=(format!("line.{}", line.id)) inputmode="numeric"; } }
            button.main { (t.send) }
        }
    }
}

/// Asks for a receipt or an order. `unknown`: a number that this site does not know, and that may be another store's.
fn ask(floor: &Floor, person: &Person, unknown: &str) -> Response {
    let (t, has_counter) = (person.texts, floor.settings.counter.is_some());
    let main = html! {
        @if !unknown.is_empty() { p.said.stop role="alert" { (filled(t.not_known_here, &[("id", &unknown)])) } }
        section.plate { h1 { (if has_counter { t.scan_receipt } else { t.till.scan_order }) }
            form #receipt action="/return" data-scan="sale" {
                label for="sale" { (if has_counter { t.till.receipt_or_customer } else { t.receipt_number }) }
                input id="sale" name="sale" value=(unknown) autocomplete="off" required autofocus;
                @if has_counter && OrderId::check(unknown).is_ok() {
                    label for="at" { (t.store_on_receipt) }
                    input id="at" name="at" list="stores" autocomplete="off" autocapitalize="none" data-takes="codes";
                    datalist #stores { @for site in floor.api.sites().all() { option value=(floor.api.sites().name(&site)) {} } }
                }
            }
        }
        @if !unknown.is_empty() && !floor.is_linked(&person.node) { p { (t.store_is_alone) } }
    };
    let foot = html! {
        @if has_counter { a.button href="/return?none=yes" { (t.no_receipt) } a.button href="/sales" { (t.till.till_recent) } }
        button.main form="receipt" { (t.find) }
    };
    page(floor, person, Head { title: t.take_back, ..Head::default() }, &main, &foot)
}

/// Leads to the one purchase that was found by its code, or lists several.
fn choose(floor: &Floor, person: &Person, found: &[Purchase]) -> Response {
    let (t, clock) = (person.texts, floor.clock(&person.node));
    let address = |one: &Purchase| format!("/return?sale={}&at={}", encoded(&one.id), encoded(&one.node));
    if let [only] = found
        && only.sale.is_some()
    {
        return redirect(&address(only));
    }
    let row = |one: &Purchase| {
        let (title, place) = match one.node.as_str() {
            "" => (t.order(&one.id), String::new()),
            node => (filled(t.receipt_of, &[("id", &number_of(&one.id))]), floor.api.sites().name(node)),
        };
        let about: Vec<_> = [t.day(&clock.day(one.time_ms)), place, one.customer_name.clone()]
            .into_iter()
            .filter(|text| !text.is_empty())
            .collect();
        let total = one.total.clone().unwrap_or_default();
        (address(one), title, about.join(" · "), t.money(total.minor, &total.currency_code))
    };
    let main = html! { h1 { (t.till.which_purchase) } (links(&found.iter().map(row).collect::<Vec<_>>())) };
    page(
        floor,
        person,
        Head { title: t.take_back, ..Head::default() },
        &main,
        &html! { a.button href="/return" { (t.go_back) } },
    )
}

pub(super) async fn take_back(
    State(floor): State<Arc<Floor>>,
    person: Person,
    headers: HeaderMap,
    uri: Uri,
) -> Response {
    let (t, typed, store) = (person.texts, query(&uri, "sale"), query(&uri, "at"));
    if let Some(choice) = setup::unassigned(&floor, &person, &headers, &uri) {
        return choice;
    }
    if typed.is_empty() && query(&uri, "none") != "yes" {
        return ask(&floor, &person, "");
    }
    // Receipts show a store's name.
    let sites = floor.api.sites();
    let named = sites.all().into_iter().find(|site| sites.name(site).to_lowercase() == store.to_lowercase());
    let store = named.unwrap_or(store);
    let drawn = async {
        let id =
            if store.is_empty() && !typed.is_empty() { resolve(&floor, &person, &typed).await } else { typed.clone() };
        let is_linked = floor.settings.counter.is_some() && floor.is_linked(&person.node);
        // Short numbers repeat between stores.
        if is_linked && parse_receipt_number(&typed).is_some() {
            let mut all = desk::purchases(&floor, &person, &typed).await;
            all.retain(|one| store.is_empty() || one.node == store);
            if all.iter().any(|one| one.node != person.node.as_str())
                && (id == typed || all.iter().any(|one| one.id == id))
            {
                return Ok(choose(&floor, &person, &all));
            }
        }
        let Some((mut found, currency)) = returnable(&floor, &person, &id, &store).await? else {
            let all =
                if is_linked && store.is_empty() { desk::purchases(&floor, &person, &id).await } else { Vec::new() };
            return Ok(if all.is_empty() { ask(&floor, &person, &id) } else { choose(&floor, &person, &all) });
        };
        let prices = floor.prices(&person.node).list(floor.today(&person.node).await?).await;
        let method = if found.proof == "order" { RECEIVES } else { REFUNDS };
        let described = floor.look(&person, method, move |view| {
            found.lines.iter_mut().for_each(|line| line.goods = known(view, &line.key, &prices));
            Ok(found)
        });
        let mut found = described.await?;
        complete(&floor, &person, found.lines.iter_mut().map(|line| &mut line.goods).collect()).await;
        for one in floor.api.return_reasons().iter().filter(|reason| reason.returned) {
            let text = t.reason_of(&one.code, &one.text);
            found.reasons.push(json!({ "code": one.code, "text": text, "fee_ppm": one.fee_ppm, "unsellable": is_unsellable(&one.code) }));
        }
        let (terms, form) = (Terms::new(&floor, &person, &headers, currency).await?, plain(t, &found));
        Ok::<_, Reject>(terms.of_return(found).page(&floor, &person, &form))
    };
    drawn.await.unwrap_or_else(|reject| refused(&floor, &person, &reject))
}

/// The refund for goods of a sale, and the tenders that it goes back to.
pub(super) async fn due(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let found = async {
        let sale = KnownSale::find(&floor, &person, form.get("of"), form.get("at")).await?;
        let drawer_open = tenders::takes_cash(&floor, &person, form.get("drawer")).await?;
        let minor = sale.due_minor(&form)?;
        let fee = fee_minor(&floor, form.get("reason"), minor);
        let original = sale.document.details.is_some().then(|| tenders::to_json(&sale.original(minor - fee)));
        Ok(json!({ "minor": minor - fee, "fee": fee, "original": original, "drawer_open": drawer_open }))
    };
    reply(&person, found.await)
}

/// The tenders of an exchange's return, each with its refund. There are none if it was refused. An order has a refund for each line.
pub(super) async fn outcome(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let look = move |view: &View<'_>| {
        let (id, mut waiting, mut paid) = (query(&uri, "id"), Vec::new(), Vec::new());
        for id in std::iter::once(id.clone()).chain((1..=MOST_EXCHANGED).map(|n| format!("{id}{n}"))) {
            let Ok(refund) = refunds::with_tenders(view, &OrderId::new(&id)?) else { continue };
            match refund.state() {
                RefundState::WaitingForApproval => waiting.push(id),
                RefundState::Paid | RefundState::PaidOffline => {
                    let Value::Array(mut parts) = tenders::to_json(&refund.details.unwrap_or_default().tenders) else {
                        continue;
                    };
                    parts.iter_mut().for_each(|part| part["reference"] = id.clone().into());
                    paid.extend(parts);
                }
                _ => {}
            }
        }
        Ok(json!({ "waits": waiting.join(","), "tenders": paid }))
    };
    reply(&person, floor.look(&person, REFUNDS, look).await)
}
