//! One journal entry with its postings. Each leads to its order, item and site; for a visitor who may not open those, to their entries.

use std::collections::BTreeSet;

use axum::http::StatusCode;
use axum::response::IntoResponse;
use kit::Desk;
use kit::store::params;
use kit::web::request::{Visitor, address, encoded};
use kit::web::{Cell, Column, Head, Reply, Table, Tone, card, facts, notice};
use maud::html;
use stockmesh_proto::finance::v1::{JournalEntry, ListJournalEntriesRequest, Posting};
use stockmesh_types::Reject;

use super::accounts::account_name;
use super::journal::{self, ADDRESS};
use super::{GET_ORDER, item_address, item_name, item_names, texts as say};
use crate::bookkeeping::full_day;

const GET_SITE: &str = "stockmesh.office.v1.SiteDirectoryService/GetSite";

/// The cell of a debit or a credit: empty unless the amount is positive.
pub fn amount(minor: i64, currency_code: &str) -> Cell {
    if minor > 0 { Cell::money(minor, currency_code) } else { Cell::default() }
}

/// The entry's orders that have a page. A posting may name a customer in place of an order.
async fn known_orders(desk: &Desk, entry: &JournalEntry) -> Result<BTreeSet<String>, Reject> {
    let named: BTreeSet<String> = entry.postings.iter().map(|posting| posting.order_id.clone()).collect();
    desk.readers
        .read(move |connection| {
            let mut known = BTreeSet::new();
            for order_id in named {
                if connection.exists("SELECT 1 FROM order_row WHERE order_id = ?1", params![order_id])? {
                    known.insert(order_id);
                }
            }
            Ok(known)
        })
        .await
}

/// Links to the page of a posting's subject, or else to its entries.
fn subject(cell: Cell, (filter, id): (&str, &str), page: Option<String>) -> Cell {
    if id.is_empty() { Cell::default() } else { cell.link(page.unwrap_or_else(|| address(ADDRESS, &[(filter, id)]))) }
}

pub async fn show(visitor: &Visitor) -> Reply {
    let (client, locale) = (visitor.client(), &visitor.locale);
    let all = html! { a.button href=(ADDRESS) { (say::ALL_ENTRIES) } };
    let number = visitor.query.number::<u64>("number").unwrap_or(0);
    let request = ListJournalEntriesRequest { number, ..ListJournalEntriesRequest::default() };
    let found = if number == 0 { None } else { journal::entries(&client, request).await?.rows.pop() };
    let Some(entry) = found else {
        return Ok(
            (StatusCode::NOT_FOUND, visitor.page(Head::new(say::NO_SUCH_ENTRY), html! { p { (all) } })).into_response()
        );
    };
    let items = entry.postings.iter().map(|posting| posting.item.clone()).collect();
    let names = item_names(&visitor.desk, items).await?;
    let orders = if client.may(GET_ORDER) { known_orders(&visitor.desk, &entry).await? } else { BTreeSet::new() };
    let currency = entry.currency_code.as_str();
    let postings = Table::<Posting>::new()
        .column(say::ACCOUNT, |posting| {
            let cell = Cell::text(account_name(visitor, &posting.account));
            let tax = format!("{}, {}", say::jurisdiction(&posting.jurisdiction), say::rate(posting.tax_rate_ppm));
            subject(
                if posting.jurisdiction.is_empty() { cell } else { cell.note(tax) },
                ("account", &posting.account),
                None,
            )
        })
        .column(say::ORDER, |Posting { order_id, .. }| {
            let page = orders.contains(order_id).then(|| format!("/orders/{}", encoded(order_id)));
            subject(Cell::text(order_id), ("order", order_id), page)
        })
        .column(Column::from(say::ITEM).class("full"), |Posting { item, .. }| {
            let page = names.get(item).and_then(|_| item_address(visitor, item));
            subject(Cell::text(item_name(names.get(item), item)).sku_note(item), ("item", item), page)
        })
        .column(say::SITE, |Posting { node, .. }| {
            let has_page = client.may(GET_SITE) && visitor.desk.sites.get(node).is_ok();
            subject(Cell::site(node), ("site", node), has_page.then(|| format!("/settings/sites/{}", encoded(node))))
        })
        .column(say::CHANNEL, |Posting { channel, .. }| {
            subject(Cell::text(locale.channel(channel)), ("channel", channel), None)
        })
        .column(say::DEBIT, |posting| amount(posting.amount_minor, currency))
        .column(say::CREDIT, |posting| amount(-posting.amount_minor, currency))
        .render(locale, &entry.postings);
    let details = facts(&[
        (say::POSTED, &full_day(locale, &entry.posting_date)),
        (say::HAPPENED, &full_day(locale, &entry.effective_date)),
        (say::ENTITY, &crate::bookkeeping::other_entity(&entry.entity)),
        (say::CURRENCY, &entry.currency_code),
    ]);
    let main = html! {
        @if !entry.late_for.is_empty() { (notice(Tone::Info, say::posted_late(&full_day(locale, &entry.late_for)))) }
        (card(say::POSTINGS, html! { div.list { (postings) } }))
        div.narrow { (card(say::DETAILS, details)) }
    };
    Ok(visitor.page(Head::new(say::entry(number)).line(journal::description(visitor, &entry)).actions(all), main))
}
