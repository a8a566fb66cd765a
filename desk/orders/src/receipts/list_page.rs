//! The list of receipts, their hits in the search, and their card on a customer's page.

use kit::Capability;
use kit::store::backfills;
use kit::web::request::{Visitor, address, encoded};
use kit::web::{
    Cell, Column, Field, Head, Hit, List, MAX_HITS, Period, Reply, Selection, Table, Tone, badge, card_with,
    export_menu, more, notice, period_picker, tabs,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::TillReceipt;
use stockmesh_types::Reject;

use super::tables::{self, NamedReceipt, ReceiptFilter, latest};
use super::{ADDRESS, DRAWERS, LIST, LIST_COUNTS, Receipts, link, texts as say};

const QUERY: Field = Field::search("q", say::FILTER);
pub const SITE: Field = Field::site("site", "Site");
const CUSTOMER: Field = Field::hidden("customer");
const PAGE: List = List {
    views: &[("all", "All", ""), ("refunds", say::REFUNDS, "is_refund = 1"), ("voided", say::VOIDED, "voided = 1")],
    filters: &[(QUERY, ""), (SITE, ""), (CUSTOMER, "")],
    empty: say::NO_RECEIPTS,
};
/// Receipts on a customer's page.
const OF_CUSTOMER: usize = 10;

pub fn status(receipt: &TillReceipt) -> Html {
    html! { @if receipt.voided { (badge(Tone::Neutral, say::VOIDED)) } @else if receipt.refund.is_some() { (badge(Tone::Info, say::REFUND)) } }
}

fn tenders(receipt: &TillReceipt) -> String {
    let sales = receipt.sale.iter().map(|sale| (sale.tenders(), &sale.sale_id));
    let all = sales.chain(receipt.refund.iter().map(|refund| (refund.tenders(), &refund.sale_id)));
    Vec::from_iter(all.flat_map(|(parts, sale_id)| parts.into_iter().map(|part| say::tender(&part, sale_id))))
        .join(", ")
}

/// An amount of a receipt as it counts in a sum.
fn counted(receipt: &TillReceipt, minor: i64) -> i64 {
    if receipt.voided { 0 } else { minor }
}

pub fn table(is_whole: bool) -> Table<'static, NamedReceipt> {
    let mut table = Table::<NamedReceipt>::new()
        .column(Column::new("Receipt", "receipt"), |NamedReceipt { receipt, .. }| {
            Cell::text(&receipt.number)
                .shown(html! { a href=(link(&receipt.node, &receipt.id)) { (receipt.number) } " " (status(receipt)) })
        })
        .column(Column::new("Time", "time").sort("time_ms"), |row| Cell::time(row.receipt.time_ms))
        .column(Column::new("Site", "site"), |row| Cell::site(&row.receipt.node));
    if is_whole {
        table = table
            .column(Column::new("Cashier", "cashier").class("wide-only"), |row| Cell::text(&row.receipt.cashier))
            .column(Column::new("Customer", "customer"), |row| match row.customer.as_str() {
                "" => Cell::default(),
                name => Cell::text(name).link(format!("/customers/{}", encoded(&row.receipt.customer_id))),
            });
    }
    table
        .column(Column::new("Payment", "payment"), |row| Cell::text(tenders(&row.receipt)))
        .column(Column::new("Total", "total"), |row| Cell::money(row.receipt.total_minor, &row.receipt.currency_code))
        .column(Column::export_only("takings"), |row| {
            Cell::money(counted(&row.receipt, row.receipt.total_minor), &row.receipt.currency_code)
        })
        .column(Column::export_only("tax"), |NamedReceipt { receipt, .. }| {
            let lines = receipt.sale.iter().flat_map(|sale| &sale.lines);
            let tax_minor =
                lines.flat_map(|line| &line.price).flat_map(|price| &price.taxes).map(|tax| tax.tax_minor).sum();
            // A refund's tax is known only in the books.
            if receipt.sale.is_some() {
                Cell::money(counted(receipt, tax_minor), &receipt.currency_code)
            } else {
                Cell::default()
            }
        })
        .column(Column::export_only("currency"), |row| Cell::text(&row.receipt.currency_code))
        .column(Column::export_only("voided"), |row| Cell::text(if row.receipt.voided { "yes" } else { "" }))
}

/// The list's table. Of its views, only that of voids has room for who voided and when.
fn list_table(is_of_voids: bool) -> Table<'static, NamedReceipt> {
    let column = |label: &'static str, name: &'static str| {
        if is_of_voids { Column::new(label, name) } else { Column::export_only(name) }
    };
    table(true).column(column(say::VOIDED_BY, "voided_by"), |row| Cell::text(&row.voided_by)).column(
        column(say::VOIDED_AT, "voided_at"),
        |row| {
            if row.voided_ms > 0 { Cell::time(row.voided_ms) } else { Cell::default() }
        },
    )
}

/// The tabs between receipts and drawer counts.
pub fn siblings(visitor: &Visitor, current: usize) -> Html {
    let links = [(ADDRESS.to_owned(), say::RECEIPTS), (DRAWERS.to_owned(), say::DRAWER_COUNTS)];
    html! { @if visitor.client().may(LIST_COUNTS) { (tabs(say::RECEIPTS, &links, current)) } }
}

/// Narrows a selection to the period of the visitor's address.
pub fn in_period(visitor: &Visitor, selection: Selection) -> Result<Selection, Reject> {
    let Some(Period { first, last }) = Period::chosen(visitor)? else { return Ok(selection) };
    let (from_ms, until_ms) = (visitor.locale.first_moment(first), visitor.locale.first_moment(last.plus_days(1)));
    Ok(selection.and("time_ms >= ?", &from_ms).and("time_ms < ?", &until_ms))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST)?;
    let list = PAGE.open(&visitor, list_table(visitor.query.get("view") == "voided"))?.sorted_by("-time")?;
    let (chosen, client) = (list.selection(), visitor.client());
    let filter = ReceiptFilter {
        node: chosen.get(&SITE),
        number: chosen.get(&QUERY),
        customer: chosen.get(&CUSTOMER),
        sale: "",
    };
    let (visitor, client) = (&visitor, &client);
    let load = |selection| async move { tables::receipts(client, filter, in_period(visitor, selection)?).await };
    if list.is_export() {
        return list.export("receipts", load).await;
    }
    let batch = load(list.selection()).await?;
    let filling = visitor.desk.readers.read(|connection| Ok(backfills(connection)?)).await?;
    let content = html! {
        (siblings(visitor, 0))
        @if filling.iter().any(|progress| progress.capability == Receipts.name()) { (notice(Tone::Care, say::INCOMPLETE)) }
        (list.card(&batch, html! {}))
    };
    Ok(visitor
        .page(Head::new(say::RECEIPTS).actions(html! { (period_picker(visitor, "")) (export_menu(visitor)) }), content))
}

pub async fn hits(visitor: &Visitor, text: &str) -> Result<Vec<Hit>, Reject> {
    let (locale, filter) = (&visitor.locale, ReceiptFilter { number: text, ..ReceiptFilter::default() });
    let found = tables::receipts(&visitor.client(), filter, latest(MAX_HITS + 1, String::new())).await?;
    // Each store counts its own numbers. One that fits a single receipt opens it.
    let is_unique = found.rows.iter().all(|row| row.receipt.node == found.rows[0].receipt.node);
    let hit = |NamedReceipt { receipt, .. }| Hit {
        title: say::receipt(&receipt.number),
        note: [
            locale.site(&receipt.node),
            locale.day(&locale.date(receipt.time_ms)),
            locale.money(receipt.total_minor, &receipt.currency_code),
        ]
        .join(" · "),
        href: link(&receipt.node, &receipt.id),
        key: if is_unique { receipt.number } else { receipt.id },
    };
    Ok(found.rows.into_iter().map(hit).collect())
}

/// A customer's latest purchases at tills; empty if there are none.
pub async fn customer_card(visitor: &Visitor, customer: &str) -> Result<Html, Reject> {
    if !visitor.client().may(LIST) {
        return Ok(html! {});
    }
    let filter = ReceiptFilter { customer, ..ReceiptFilter::default() };
    let rows = tables::receipts(&visitor.client(), filter, latest(OF_CUSTOMER, String::new())).await?.rows;
    let all = more(&address(ADDRESS, &[(CUSTOMER.name, customer)]), say::SHOW_ALL);
    Ok(html! { @if !rows.is_empty() { (card_with(say::RECEIPTS, all, table(false).render(&visitor.locale, &rows))) } })
}
