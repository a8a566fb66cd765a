//! The list of transfers, where planners also release or cancel several at once.

use std::sync::atomic::{AtomicUsize, Ordering};

use desk_base::sales::today;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, export_menu};
use maud::html;
use stockmesh_desk_core::cases::nth_request;
use stockmesh_office_proto::v1::{ListStockTransfersRequest, ListStockTransfersResponse, StockTransferView};
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::coordinator::v1::{Transfer, TransferState};
use stockmesh_types::{Reason, Reject};

use super::components::{due_cell, page_size, status_cell};
use super::transfer::{self, Act, RELEASE, is_late, total};
use super::{LIST_TRANSFERS, new_transfer, texts as say};
use crate::stock::list_transfers;

pub const ADDRESS: &str = "/transfers";

const QUERY: Field = Field::search("q", say::FILTER_TRANSFERS);
const SOURCE: Field = Field::site("source", say::FROM);
const DESTINATION: Field = Field::site("destination", say::TO);
const LIST: List = List {
    views: &[
        ("all", say::ALL, ""),
        ("requested", say::REQUESTED, ""),
        ("ready", say::READY_TO_SHIP, ""),
        ("in-transit", say::IN_TRANSIT, ""),
        ("late", say::LATE, ""),
        ("received", say::RECEIVED, ""),
        ("cancelled", say::CANCELLED, ""),
    ],
    filters: &[(QUERY, ""), (SOURCE, ""), (DESTINATION, "")],
    empty: say::NO_TRANSFERS,
};

#[rustfmt::skip]
fn table(visitor: &Visitor) -> Table<'_, Transfer> {
    let (locale, today) = (&visitor.locale, today(&visitor.desk).to_string());
    Table::<Transfer>::new()
        .column(Column::new(say::TRANSFER, "transfer"), |row| Cell::text(&row.transfer_id).link(transfer::link(&row.transfer_id)).note(say::lines(row.lines.len())))
        .column(Column::new(say::STATUS, "status"), |row| status_cell(transfer::state(row)))
        .column(Column::new(say::FROM, "from"), |row| Cell::site(transfer::origin(row)))
        .column(Column::new(say::TO, "to"), |row| Cell::site(&row.destination_node))
        .column(Column::new(say::CREATED, "created").sort("created").class("wide-only"), |row| Cell::time(row.created_time_ms).note(principal_text(row.created_by.as_ref())))
        .column(Column::new(say::EXPECTED, "expected").sort("expected"), move |row| due_cell(locale, &row.expected_date, is_late(row, &today)))
        .column(Column::new(say::UNITS, "requested"), |row| {
            let total = total(row);
            let is_cut = total.cancelled > 0 && total.cancelled < total.quantity;
            Cell::number(total.quantity).note(if is_cut { say::units_cancelled(total.cancelled) } else { String::new() })
        })
        .column(Column::export_only("cancelled"), |row| Cell::number(total(row).cancelled))
        .column(Column::new(say::SHIPPED, "shipped"), |row| Cell::number(total(row).shipped))
        .column(Column::new(say::RECEIVED, "received"), |row| Cell::number(total(row).received))
        .column(Column::export_only("damaged"), |row| Cell::number(total(row).damaged))
        .column(Column::export_only("short"), |row| Cell::number(total(row).short))
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<ListStockTransfersResponse, Reject> {
    let view = match selection.view {
        "requested" => StockTransferView::Requested,
        "ready" => StockTransferView::ReadyToShip,
        "in-transit" => StockTransferView::InTransit,
        "late" => StockTransferView::Late,
        "received" => StockTransferView::Received,
        "cancelled" => StockTransferView::Cancelled,
        _ => StockTransferView::Unspecified,
    };
    let (column, is_descending) = selection.sort().unwrap_or_default();
    let request = ListStockTransfersRequest {
        view: view.into(),
        query: selection.get(&QUERY).to_owned(),
        source_node: selection.get(&SOURCE).to_owned(),
        destination_node: selection.get(&DESTINATION).to_owned(),
        by_expected_date: column == "expected",
        ascending: !is_descending,
        page_size: page_size(&selection),
        page_token: selection.page_token,
    };
    list_transfers(&visitor.desk, request).await
}

async fn load_batch(visitor: &Visitor, selection: Selection) -> Result<Batch<Transfer>, Reject> {
    let answer = load(visitor, selection).await?;
    Ok(Batch { rows: answer.transfers, next_page_token: answer.next_page_token })
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST_TRANSFERS)?;
    let list = LIST.open(&visitor, table(&visitor))?.sorted_by("-created")?;
    if list.is_export() {
        return list.export("transfers", |selection| load_batch(&visitor, selection)).await;
    }
    let answer = load(&visitor, list.selection()).await?;
    let (client, counts) = (visitor.client(), answer.counts.unwrap_or_default());
    let mut list = list.counts(&[
        ("requested", counts.requested),
        ("ready", counts.ready_to_ship),
        ("in-transit", counts.in_transit),
        ("late", counts.late),
    ]);
    let is_draft = |row: &Transfer| row.state() == TransferState::Draft;
    if client.may(RELEASE) && answer.transfers.iter().any(is_draft) {
        let buttons = html! { button.main name="do" value="release" { (say::RELEASE) } button name="do" value="cancel" { (say::CANCEL_TRANSFERS) } };
        list =
            list.bulk(ADDRESS, move |row| if is_draft(row) { row.transfer_id.clone() } else { String::new() }, buttons);
    }
    let new = html! { @if client.may(new_transfer::CREATE) { a.button href=(new_transfer::ADDRESS) { (say::NEW_TRANSFER) } } };
    let view = |name: &str| address(ADDRESS, &[("view", name)]);
    let head = Head::new(say::TRANSFERS)
        .line(html! {
            a href=(view("requested")) { (say::waiting_for_release(counts.requested)) } (say::AND)
            a href=(view("in-transit")) { (say::in_transit(counts.in_transit)) } "."
        })
        .actions(html! { (export_menu(&visitor)) (new) });
    let batch = Batch { rows: answer.transfers, next_page_token: answer.next_page_token };
    Ok(visitor.page(head, list.card(&batch, new)))
}

/// `partly` counts the transfers that were released since the list was shown, and so are not cancelled outright.
async fn act_on(
    visitor: &Visitor,
    act: Act,
    request_id: String,
    id: String,
    partly: &AtomicUsize,
) -> Result<(), Reject> {
    let flash = transfer::carry_out(&visitor.client(), act, request_id, id).await?;
    if [say::CANCELLATION_SENT, say::UNSHIPPED_CANCELLED].contains(&flash.text.as_str()) {
        partly.fetch_add(1, Ordering::Relaxed);
    }
    Ok(())
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(RELEASE)?;
    let (act, done): (Act, fn(usize) -> String) = match form.get("do") {
        "release" => (Act::Release { allow_partial: false }, say::released),
        "cancel" => (Act::Cancel, say::cancelled),
        _ => return Err(Reject::new(Reason::MissingField, say::NO_ACTION).field("do").into()),
    };
    let (request, partly) = (form.request()?, AtomicUsize::new(0));
    let report = |all: usize| match partly.load(Ordering::Relaxed) {
        0 => done(all),
        some => say::cancelled_partly(all - some, some),
    };
    Ok(visitor
        .finish_bulk(
            &form,
            ADDRESS,
            |n, id| act_on(&visitor, act.clone(), nth_request(&request, n), id, &partly),
            report,
        )
        .await)
}
