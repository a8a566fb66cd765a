//! The list of purchase orders.

use desk_base::sales::today;
use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::request::{Visitor, address};
use kit::web::{Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, Tone, badge, export_menu};
use maud::html;
use stockmesh_desk_core::purchases::{is_open, state_name};
use stockmesh_office_proto::v1::{Purchase, PurchaseState, PurchaseSummary};
use stockmesh_types::Reject;

use super::components::state_badge;
use super::{draft, texts as say};
use crate::purchases::list::{Counts, OF_SUPPLIER, VIEWS};
use crate::purchases::{self, INDEX, SAVE, limits};
use crate::stock::pages::due_cell;
use crate::suppliers;

const QUERY: Field = Field::search("q", say::FILTER);
const LIST: List = List {
    views: VIEWS,
    filters: &[(QUERY, ""), (Field::site("site", say::DELIVER_TO), "node = ?")],
    empty: say::NONE,
};

fn table(locale: &Locale, today: String) -> Table<'_, PurchaseSummary> {
    Table::<PurchaseSummary>::new()
        .column(Column::new(say::NUMBER, "number").sort("id"), |row| {
            Cell::text(&row.purchase_order_id).link(purchases::link(&row.purchase_order_id))
        })
        .column(Column::new(say::SUPPLIER, "supplier"), |row| Cell::text(&row.supplier_name))
        .column(Column::new(say::STATUS, "status"), |row| {
            Cell::text(state_name(row.state())).shown(html! {
                (state_badge(row.state(), row.is_external))
                @if row.is_waiting && row.state() != PurchaseState::Waiting { " " (badge(Tone::Care, say::AMENDMENT_WAITS)) }
            })
        })
        .column(Column::new(say::DELIVER_TO, "site").class("wide-only"), |row| Cell::site(&row.node))
        .column(Column::new(say::CREATED, "created").sort("created_ms").class("wide-only"), |row| {
            Cell::day(&locale.date(row.created_time_ms))
        })
        .column(Column::new(say::EXPECTED, "expected").sort("due_date"), move |row| {
            let is_late = row.due_date < today && is_open(&Purchase { state: row.state, ..Default::default() });
            due_cell(locale, &row.due_date, is_late)
        })
        .column(Column::export_only("ordered"), |row| Cell::number(row.quantity))
        .column(Column::new(say::RECEIVED, "received"), |row| {
            Cell::number(row.received).shown(html! { (say::part_of(&locale.number(row.received), &locale.number(row.quantity))) })
        })
        .column(Column::new(say::TOTAL, "total"), |row| {
            row.total.as_ref().map(|total| Cell::money(total.minor, &total.currency_code)).unwrap_or_default()
        })
        .column(Column::export_only("currency"), |row| Cell::text(row.total.clone().unwrap_or_default().currency_code))
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<PurchaseSummary>, Reject> {
    let today = today(&visitor.desk);
    let read = move |connection: &Connection| {
        purchases::list::select(connection, selection.matching(connection, &QUERY, INDEX, "purchase.id")?, today)
    };
    visitor.desk.readers.read(read).await
}

pub async fn counts(visitor: &Visitor) -> Result<Counts, Reject> {
    let today = today(&visitor.desk);
    visitor.desk.readers.read(move |connection| Ok(purchases::list::counts(connection, today)?)).await
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(purchases::LIST)?;
    let known = visitor.desk.readers.read(|connection| Ok(suppliers::all(connection)?)).await?;
    let options: Vec<(&str, &str)> = known.iter().map(|one| (one.supplier_id.as_str(), one.name.as_str())).collect();
    let filters = [(Field::choice("supplier", say::SUPPLIER, &options), OF_SUPPLIER)];
    let table = table(&visitor.locale, today(&visitor.desk).to_string());
    let mut list = LIST.open_with(&visitor, table, &filters)?.sorted_by("-created")?;
    if list.is_export() {
        return list.export("purchase-orders", |selection| load(&visitor, selection)).await;
    }
    // The counts are of all orders, so they would mislead beside a filter.
    if ["q", "site", "supplier"].iter().all(|filter| visitor.query.get(filter).is_empty()) {
        let Counts { drafts, waiting, to_send, late } = counts(&visitor).await?;
        list = list.counts(&[("drafts", drafts), ("waiting", waiting), ("to-send", to_send), ("late", late)]);
    }
    let (batch, client) = (load(&visitor, list.selection()).await?, visitor.client());
    let form = address(draft::ADDRESS, &[("supplier", visitor.query.get("supplier"))]);
    let actions = html! {
        @if client.may(limits::GET) { a.button href=(limits::ADDRESS) { (say::LIMIT) } }
        (export_menu(&visitor))
        @if client.may(SAVE) { a.button.main href=(form) { (say::NEW) } }
    };
    let first_step = html! { @if client.may(SAVE) { a.button href=(form) { (say::NEW) } } };
    Ok(visitor.page(Head::new(say::TITLE).actions(actions), list.card(&batch, first_step)))
}
