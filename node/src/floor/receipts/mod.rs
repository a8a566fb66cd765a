//! Receipts, and the day's report.
//!
//! ```text
//!   the node's facts ──▶ journal ──▶ layout ──▶ pages, print, mail
//!                           └──────▶ report
//! ```
//!
//! Each device numbers its receipts in a series of its own (`receipt.js`), so it needs no Wi-Fi for the next number.
//!
//! Must not know: how sales are priced or booked.

pub(super) mod entry;
pub(super) mod journal;
mod layout;
mod mail;
mod pages;
mod print;
mod report;
#[cfg(test)]
mod tests;
pub(super) mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_proto::common::v1::LinePrice;
use stockmesh_proto::feed::v1::{CounterSaleLine, TenderKind, TenderPart};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{OrderId, Reason, Reject};
use tokio::sync::watch;

use super::Floor;
use super::people::Person;
use crate::copies::polling::poll;
use crate::paper::roll::Row;
use crate::writer::View;
use entry::{Entry, Kind, parse_number};
use journal::select;
use layout::Letterhead;

pub use entry::number_of;
pub use journal::{copy_journal, skip_series};
pub(super) use layout::{percent, till_name};
pub use pages::actions;
pub(super) use pages::answer;
pub(super) use print::new_credit;

/// The method whose permission allows work at the till.
pub(super) const SELLS: &str = "CounterService/Sell";
/// The method whose permission marks a store manager.
pub(super) const MANAGES: &str = "DrawerService/SignDrawerCount";

pub(super) fn routes() -> Router<Arc<Floor>> {
    Router::new()
        .route("/sales", get(pages::sales))
        .route("/receipt", get(pages::receipt))
        .route("/receipt/series", post(pages::series))
        .route("/receipt/mail", post(mail::mail))
        .route("/print", post(print::print))
        .route("/printer", get(print::printers).post(print::set_printer))
        .route("/report", get(report::report))
}

/// Keeps the journals ahead of the feed's retention, and sends their mails, until shutdown.
pub(super) async fn follow(floor: &Floor, stopping: watch::Receiver<bool>) {
    let mut sites = Vec::new();
    for node in floor.journals.keys() {
        sites.push(poll(node, "receipts", move || mail::send_due(floor, node), stopping.clone()));
    }
    futures::future::join_all(sites).await;
}

/// Site, day and time, below a receipt.
#[must_use]
pub fn place(floor: &Floor, person: &Person) -> String {
    format!("{}, {}", floor.api.sites().name(person.node.as_str()), letterhead(floor, person).moment(now_ms()))
}

/// Lines that name the seller.
#[must_use]
pub fn seller(floor: &Floor) -> Vec<String> {
    floor.settings.counter.as_ref().map(|counter| counter.seller.clone()).unwrap_or_default()
}

fn letterhead<'a>(floor: &'a Floor, person: &Person) -> Letterhead<'a> {
    let seller = Some(seller(floor)).filter(|lines| !lines.is_empty());
    let seller = seller.unwrap_or_else(|| floor.api.sites().address(person.node.as_str()));
    Letterhead {
        t: person.texts,
        clock: floor.clock(&person.node),
        seller,
        policy: floor.setup(&person.node).policy.clone(),
    }
}

/// Entries with a number or id that somebody typed or scanned, the latest first.
async fn search(floor: &Floor, person: &Person, typed: &str) -> Result<Vec<Entry>, Reject> {
    floor.judged(person, SELLS)?;
    let typed = typed.trim().to_owned();
    let number =
        parse_number(&typed).map_or_else(|| typed.to_uppercase(), |(series, count)| format!("{series}-{count:04}"));
    let clause = "WHERE receipt = ?1 OR number IN (?1, ?2) ORDER BY position DESC LIMIT 50";
    floor.journal(&person.node).await?.with(move |file| select(file, clause, [typed, number])).await
}

/// The id of the one sale with a typed number. Any other text comes back unchanged.
pub async fn resolve(floor: &Floor, person: &Person, typed: &str) -> String {
    let mut sales = search(floor, person, typed).await.unwrap_or_default();
    sales.retain(|entry| entry.kind() == Kind::Sale);
    if let [only] = sales.as_slice() { only.id.clone() } else { typed.to_owned() }
}

/// A sale from before the journal, with as much as the node's store knows of it.
fn from_store(view: &View<'_>, id: &OrderId) -> Result<Entry, Reject> {
    let Some(Document::Sale(sale)) = view.archive.document(DocumentKind::Sale, id) else {
        return Err(Reject::new(Reason::UnknownSale, format!("no receipt {} is known here", number_of(id.as_str()))));
    };
    let kind = if sale.voided { Kind::Void } else { Kind::Sale }.into();
    let mut entry = Entry { kind, id: id.to_string(), currency: sale.currency_code.clone(), ..Entry::default() };
    if let Some(fact) = sale.fact(id.as_str()) {
        entry = Entry { time_ms: fact.sold_time_ms, ..entry }.sold(&fact);
    } else {
        for line in &sale.lines {
            let price = Some(LinePrice { sales_minor: line.paid_minor, ..LinePrice::default() });
            let (stock_key, quantity) = (line.stock_key.clone(), line.quantity);
            entry.lines.push(CounterSaleLine { stock_key, quantity, price, ..CounterSaleLine::default() });
            entry.tenders.push(TenderPart::new(TenderKind::Unspecified, line.paid_minor));
        }
    }
    Ok(journal::with_names(view, entry))
}

/// The entries of a receipt, at least one. A void replaces its sale's receipt.
async fn entries(floor: &Floor, person: &Person, id: &str) -> Result<Vec<Entry>, Reject> {
    floor.judged(person, SELLS)?;
    let (id, wanted) = (OrderId::new(id)?, id.strip_suffix(".r").unwrap_or(id).to_owned());
    let mut found = Vec::new();
    if floor.journals.contains_key(&person.node) {
        let journal = floor.journal(&person.node).await?;
        found = journal.with(move |file| select(file, "WHERE receipt = ?1 ORDER BY position", [wanted])).await?;
    }
    if found.iter().any(|entry| entry.kind() == Kind::Void) {
        found.retain(|entry| entry.kind() == Kind::Void);
    }
    if found.is_empty() {
        let mut entry = floor.look(person, SELLS, move |view| from_store(view, &id)).await?;
        journal::describe(&floor.items(person), &mut entry).await;
        found.push(entry);
    }
    Ok(found)
}

/// The receipt of a sale, return, exchange or void.
///
/// # Errors
/// [`Reason::UnknownSale`], [`Reason::NotAllowed`].
pub async fn of_sale(floor: &Floor, person: &Person, sale: &str) -> Result<Vec<Row>, Reject> {
    let entries = entries(floor, person, sale).await?;
    Ok(letterhead(floor, person).receipt(&entries, false))
}
