//! Reads incoming goods and transfers into the messages of the API, and finds purchase orders and transfers by their words.
//!
//! Must not know: callers.

use desk_catalog::items::catalog;
use kit::store::search::Index;
use kit::store::{Connection, Row, Stop, StoreError, from_row, params, to_json};
use kit::web::Selection;
use stockmesh_desk_core::stock::{IncomingLine, PURCHASE_ORDER, TRANSFER};
use stockmesh_office_proto::v1::{
    IncomingStock, ListIncomingStockRequest, ListIncomingStockResponse, ListStockTransfersRequest,
    ListStockTransfersResponse, StockTransferCounts, StockTransferView,
};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::coordinator::v1::Transfer;
use stockmesh_service::page::page_size;
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::lists::{item_name, known};

/// Purchase orders that the desk has seen open, by id and supplier. They stay after they close.
pub const PURCHASE_ORDERS: Index = Index::new("purchase");
/// Transfers by id.
pub const TRANSFERS: Index = Index::new("transfer");
/// Records of one kind that a list's search considers.
const MAX_FOUND: usize = 1_000;

/// Keys of the matching records, as a JSON array.
fn found(connection: &Connection, indexes: &[Index], text: &str) -> Result<String, StoreError> {
    let mut keys = Vec::new();
    for index in indexes {
        keys.extend(index.find(connection, text, MAX_FOUND)?.into_iter().map(|(key, _)| key));
    }
    to_json(&keys)
}

/// Adds each condition whose value is set.
fn filtered(selection: Selection, filters: &[(&'static str, &String)]) -> Selection {
    let set = filters.iter().filter(|(_, value)| !value.is_empty());
    set.fold(selection, |selection, &(condition, value)| selection.and(condition, value))
}

pub fn incoming(
    connection: &Connection,
    request: &ListIncomingStockRequest,
    shows_costs: bool,
) -> Result<ListIncomingStockResponse, Stop> {
    let ListIncomingStockRequest { item, node, kind, due_before_date, query, .. } = request;
    if !["", PURCHASE_ORDER, TRANSFER].contains(&kind.as_str()) {
        let message = format!("the kind must be {PURCHASE_ORDER} or {TRANSFER}");
        return Err(Reject::new(Reason::InvalidValue, message).field("kind").into());
    }
    let page = Selection::sorted_page(
        ("due_day", request.descending),
        page_size(request.page_size)?,
        request.page_token.clone(),
    );
    let mut selection = filtered(page, &[("item = ?", item), ("node = ?", node), ("kind = ?", kind)]);
    if !due_before_date.is_empty() {
        let day = BusinessDate::parse(due_before_date).map_err(|reject| reject.field("due_before_date"))?;
        selection = selection.and("due_day < ?", &day.days());
    }
    if !query.trim().is_empty() {
        selection = selection
            .and(
                "item IN (SELECT value FROM json_each({items})) OR document IN (SELECT value FROM json_each(?))",
                &found(connection, &[PURCHASE_ORDERS, TRANSFERS], query)?,
            )
            .bind("items", &found(connection, &[catalog::INDEX], query)?);
    }
    let read = |row: &Row<'_>| -> Result<[IncomingStock; 1], StoreError> {
        let stored: IncomingLine = row.read()?;
        let IncomingLine { line, item, node, origin, due, quantity, ordered, cost_minor, currency_code } = stored;
        let (kind, document, name) = (row.get("kind")?, row.get("document")?, item_name(connection, &item)?);
        let due_date = due.map(String::from).unwrap_or_default();
        let cost = (shows_costs && !currency_code.is_empty()).then_some(Money { currency_code, minor: cost_minor });
        Ok([IncomingStock { kind, document, line, item, name, node, origin, due_date, quantity, ordered, cost }])
    };
    let batch = selection.select(connection, "stock_incoming", &["kind", "document", "line"], read)?;
    let sums = "count(*) AS lines, sum(quantity) AS units";
    let totals: Vec<(i64, i64)> =
        selection.totals(connection, "stock_incoming", sums, "", |row| Ok((row.get("lines")?, row.get("units")?)))?;
    let (total_lines, total_quantity) = totals.first().copied().unwrap_or_default();
    let (lines, next_page_token) = (batch.rows, batch.next_page_token);
    Ok(ListIncomingStockResponse { lines, next_page_token, as_of_time_ms: 0, total_lines, total_quantity })
}

/// The desk's copy of a transfer.
pub fn stored_transfer(connection: &Connection, transfer_id: &str) -> Result<Option<Transfer>, StoreError> {
    let sql = "SELECT body FROM stock_transfer WHERE transfer_id = ?1";
    connection.optional_with(sql, params![transfer_id], |row| row.message("body"))
}

from_row! { StockTransferCounts { requested, ready_to_ship, in_transit, late } }

/// Reads the open transfers only.
pub fn transfer_counts(connection: &Connection, today: BusinessDate) -> Result<StockTransferCounts, StoreError> {
    let sql = "SELECT count(*) FILTER (WHERE state = 1) AS requested, count(*) FILTER (WHERE state = 2) AS ready_to_ship, \
               count(*) FILTER (WHERE state > 2) AS in_transit, count(*) FILTER (WHERE state > 1 AND due_day < ?1) AS late \
               FROM stock_transfer WHERE state BETWEEN 1 AND 4";
    connection.one(sql, params![today.days()])
}

pub fn transfers(
    connection: &Connection,
    request: &ListStockTransfersRequest,
    today: BusinessDate,
) -> Result<ListStockTransfersResponse, Stop> {
    let ListStockTransfersRequest { query, source_node, destination_node, .. } = request;
    let in_view = match known::<StockTransferView>(request.view, "view")? {
        StockTransferView::Unspecified => "",
        StockTransferView::Requested => "state = 1",
        StockTransferView::ReadyToShip => "state = 2",
        StockTransferView::InTransit => "state IN (3, 4)",
        StockTransferView::Late => "state IN (2, 3, 4) AND due_day < ?",
        StockTransferView::Received => "state = 5",
        StockTransferView::Cancelled => "state = 6",
    };
    let sort = (if request.by_expected_date { "due_day" } else { "created_ms" }, !request.ascending);
    let page = Selection::sorted_page(sort, page_size(request.page_size)?, request.page_token.clone());
    let keys = if query.trim().is_empty() { String::new() } else { found(connection, &[TRANSFERS], query)? };
    let filters = [
        ("source_node = ?", source_node),
        ("destination_node = ?", destination_node),
        ("transfer_id IN (SELECT value FROM json_each(?))", &keys),
    ];
    let selection = filtered(page.and(in_view, &today.days()), &filters);
    let batch = selection
        .select(connection, "stock_transfer", &["transfer_id"], |row| Ok([row.message::<Transfer>("body")?]))?;
    let counts = Some(transfer_counts(connection, today)?);
    Ok(ListStockTransfersResponse { transfers: batch.rows, next_page_token: batch.next_page_token, counts })
}
