//! Lists orders, for the page and for the method.

use kit::store::{Connection, Row, Stop, StoreError, from_row, params, to_json};
use kit::web::{Batch, Selection};
use stockmesh_office_proto::v1::{ListPurchasesRequest, ListPurchasesResponse, PurchaseSummary};
use stockmesh_proto::common::v1::Money;
use stockmesh_service::page::page_size;
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::INDEX;
use crate::suppliers;

/// Each view's name, label and condition. States are the numbers of `PurchaseState`.
pub const VIEWS: &[(&str, &str, &str)] = &[
    ("all", "All", ""),
    ("drafts", "Drafts", "state IN (1, 10)"),
    ("waiting", "To approve", "is_waiting = 1"),
    ("to-send", "To send", "state = 3 AND is_external = 0"),
    ("open", "Open", "state IN (3, 4, 5, 6)"),
    ("late", "Late", "state IN (3, 4, 5, 6) AND due_date < {today}"),
    ("ended", "Ended", "closed_ms > 0"),
];
/// The condition for a supplier, with the names merged into it.
pub const OF_SUPPLIER: &str = "supplier_id IN (SELECT reference FROM supplier_reference WHERE supplier_id = ?)";
/// Matches that the method's search considers.
const MAX_FOUND: usize = 20_000;

fn summary(connection: &Connection, row: &Row<'_>) -> Result<[PurchaseSummary; 1], StoreError> {
    let supplier_id: String = row.get("supplier_id")?;
    Ok([PurchaseSummary {
        purchase_order_id: row.get("id")?,
        state: row.get("state")?,
        supplier_name: suppliers::name(connection, &supplier_id)?,
        supplier_id,
        node: row.get("node")?,
        due_date: row.get("due_date")?,
        total: Some(Money { currency_code: row.get("currency_code")?, minor: row.get("total_minor")? }),
        quantity: row.get("quantity")?,
        received: row.get("received")?,
        is_waiting: row.get("is_waiting")?,
        is_external: row.get("is_external")?,
        created_time_ms: row.get("created_ms")?,
    }])
}

/// One page of a selection.
pub fn select(
    connection: &Connection,
    selection: Selection,
    today: BusinessDate,
) -> Result<Batch<PurchaseSummary>, Stop> {
    selection.bind("today", &today.to_string()).select(connection, "purchase", &["id"], |row| summary(connection, row))
}

pub(super) fn page(
    connection: &Connection,
    request: ListPurchasesRequest,
    today: BusinessDate,
) -> Result<ListPurchasesResponse, Stop> {
    let ListPurchasesRequest { view, supplier_id, node, query, page_size: size, page_token } = request;
    let unknown = || Reject::new(Reason::InvalidValue, format!("there is no view {view:?}")).field("view");
    let (_, _, in_view) = VIEWS.iter().find(|(name, ..)| view.is_empty() || *name == view).ok_or_else(unknown)?;
    let mut selection = Selection::sorted_page(("created_ms", true), page_size(size)?, page_token).and(in_view, &"");
    for (condition, value) in [(OF_SUPPLIER, supplier_id), ("node = ?", node)] {
        if !value.is_empty() {
            selection = selection.and(condition, &value);
        }
    }
    if !query.trim().is_empty() {
        let ids: Vec<String> = INDEX.find(connection, &query, MAX_FOUND)?.into_iter().map(|(id, _)| id).collect();
        selection = selection.and("purchase.id IN (SELECT value FROM json_each(?))", &to_json(&ids)?);
    }
    let Batch { rows: purchases, next_page_token } = select(connection, selection, today)?;
    Ok(ListPurchasesResponse { purchases, next_page_token })
}

/// Numbers of orders in the views that mean work.
pub struct Counts {
    /// Drafts and rejected orders.
    pub drafts: i64,
    /// Orders and amendments to approve.
    pub waiting: i64,
    /// Approved, and not sent.
    pub to_send: i64,
    /// Open, and past their date.
    pub late: i64,
}

from_row! { Counts { drafts, waiting, to_send, late } }

/// Reads only orders that have not ended.
pub fn counts(connection: &Connection, today: BusinessDate) -> Result<Counts, StoreError> {
    let sql = "SELECT count(*) FILTER (WHERE state IN (1, 10)) AS drafts, count(*) FILTER (WHERE is_waiting = 1) AS waiting, \
               count(*) FILTER (WHERE state = 3 AND is_external = 0) AS to_send, \
               count(*) FILTER (WHERE state BETWEEN 3 AND 6 AND due_date < ?1) AS late \
               FROM purchase WHERE state IN (1, 2, 3, 4, 5, 6, 10)";
    connection.one(sql, params![today.to_string()])
}
