//! The list of suppliers, their search results, and their count in the navigation.

use kit::Desk;
use kit::store::{Connection, params};
use kit::web::request::Visitor;
use kit::web::{Batch, Cell, Column, Field, Head, Hit, List, MAX_HITS, Reply, Selection, Table, Waiting, export_menu};
use maud::html;
use stockmesh_desk_core::suppliers::address_line;
use stockmesh_office_proto::v1::Supplier;
use stockmesh_types::Reject;

use super::{EDIT, TITLE, form, performance, status, status_badge};
use crate::suppliers::{self, INDEX, READ, bank_accounts};

const QUERY: Field = Field::search("q", "Name or VAT number");
/// The numbers are those of `SupplierState`.
const LIST: List = List {
    views: &[
        ("all", "All", "state <> 5"),
        ("active", "Active", "state = 3"),
        ("waiting", "To approve", "id IN (SELECT supplier_id FROM supplier_request WHERE is_pending = 1)"),
        ("unapproved", "Not approved", "state = 1"),
        ("blocked", "Blocked", "state = 4"),
    ],
    filters: &[(QUERY, "")],
    empty: "No suppliers yet",
};

/// A name from old data has no terms yet.
fn term(supplier: &Supplier, cell: Cell) -> Cell {
    if supplier.currency_code.is_empty() { Cell::text("") } else { cell }
}

#[rustfmt::skip]
fn table() -> Table<'static, Supplier> {
    Table::<Supplier>::new()
        .column(Column::export_only("id"), |one| Cell::text(&one.supplier_id))
        .column(Column::new("Supplier", "name").sort("name_key"), |one| {
            let city = one.address.as_ref().map_or("", |address| &address.city);
            Cell::text(&one.name).link(suppliers::address(&one.supplier_id)).note(city)
        })
        .column(Column::new("Status", "status"), |one| Cell::text(status(one).1).shown(status_badge(one)))
        .column(Column::new("VAT number", "vat_number"), |one| Cell::text(&one.vat_number))
        .column(Column::export_only("address"), |one| Cell::text(address_line(one)))
        .column(Column::export_only("order_email"), |one| Cell::text(&one.order_email))
        .column(Column::new("Currency", "currency"), |one| Cell::text(&one.currency_code))
        .column(Column::new("Days to pay", "payment_days"), |one| term(one, Cell::number(one.payment_days)))
        .column(Column::new("Lead time (days)", "lead_time").sort("lead_time_days"), |one| term(one, Cell::number(one.lead_time_days)))
        .column(Column::new("Minimum order", "minimum_order"), |one| match one.minimum_order_minor {
            0 => Cell::text(""),
            minor => Cell::money(minor, &one.currency_code),
        })
}

async fn load(desk: &Desk, selection: Selection) -> Result<Batch<Supplier>, Reject> {
    let read = move |connection: &Connection| {
        let selection = selection.matching(connection, &QUERY, INDEX, "supplier.id")?;
        selection.select(connection, "supplier", &["name_key", "id"], |row| Ok([row.message("record")?]))
    };
    desk.readers.read(read).await
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let pending = waiting(&visitor).await?.count;
    let list = LIST.open(&visitor, table())?.counts(&[("waiting", pending)]);
    if list.is_export() {
        return list.export("suppliers", |selection| load(&visitor.desk, selection)).await;
    }
    let batch = load(&visitor.desk, list.selection()).await?;
    let new = html! { @if visitor.client().may(EDIT) { a.button.main href=(form::NEW) { "New supplier" } } };
    let actions = html! {
        (export_menu(&visitor))
        @if visitor.client().may(bank_accounts::READ) { a.button href=(bank_accounts::LIST) { "Bank accounts" } }
        a.button href=(performance::ADDRESS) { "Performance" } (new)
    };
    Ok(visitor.page(Head::new(TITLE).actions(actions), list.card(&batch, new)))
}

pub async fn waiting(visitor: &Visitor) -> Result<Waiting, Reject> {
    let sql = "SELECT count(*) FROM supplier_request WHERE is_pending = 1";
    let count = visitor.desk.readers.read(|connection| Ok(connection.one(sql, params![])?)).await?;
    Ok(Waiting { count, late: 0, label: "to approve" })
}

pub async fn hits(desk: &Desk, text: String) -> Result<Vec<Hit>, Reject> {
    let read = move |connection: &Connection| {
        let hit = |(key, _): (String, _)| {
            let supplier = suppliers::existing(connection, &key)?;
            Ok(Hit { note: status(&supplier).1.to_owned(), title: supplier.name, href: suppliers::address(&key), key })
        };
        INDEX.find(connection, &text, MAX_HITS + 1)?.into_iter().map(hit).collect()
    };
    desk.readers.read(read).await
}
