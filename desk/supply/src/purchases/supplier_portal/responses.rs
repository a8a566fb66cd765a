//! Suppliers' responses from their pages. At most one response of an order waits for the buyer: a new answer replaces it.

use kit::problems::Problem;
use kit::store::{Connection, Stop, StoreError, columns, from_row, params, to_json};
use stockmesh_desk_core::supplier_changes::LineChange;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{ExceptionCode, Reason, Reject};

use super::texts as say;
use crate::purchases::{self, Actor};

pub const MIGRATION: &str = "
CREATE TABLE supplier_response (
    order_id TEXT NOT NULL,
    request_id TEXT NOT NULL,
    time_ms INTEGER NOT NULL,
    revision INTEGER NOT NULL,         -- that the supplier has agreed to; 0: none
    summary TEXT NOT NULL,             -- in words, which the supplier sees too
    changes TEXT NOT NULL,             -- JSON: the lines that are to change
    reference TEXT NOT NULL,           -- the supplier's confirmation number
    comment TEXT NOT NULL,
    is_waiting INTEGER NOT NULL,
    outcome TEXT NOT NULL,             -- the buyer's answer, in words for the supplier
    PRIMARY KEY (order_id, request_id)
) STRICT;
CREATE UNIQUE INDEX supplier_response_waiting ON supplier_response (order_id) WHERE is_waiting = 1;
";

/// Responses to one order. It bounds what the holder of a link can store.
const MAX_RESPONSES: usize = 100;

#[derive(Clone, Default)]
pub struct SupplierResponse {
    pub request_id: String,
    pub time_ms: i64,
    pub revision: u32,
    pub summary: String,
    pub changes: Vec<LineChange>,
    pub reference: String,
    pub comment: String,
    pub is_waiting: bool,
    pub outcome: String,
}

from_row! { |row| SupplierResponse { request_id, time_ms, revision, summary, changes: row.json("changes")?, reference, comment, is_waiting, outcome } }

/// Newest first.
pub fn of_order(connection: &Connection, order_id: &str) -> Result<Vec<SupplierResponse>, StoreError> {
    connection.all("SELECT * FROM supplier_response WHERE order_id = ?1 ORDER BY time_ms DESC", params![order_id])
}

pub fn waiting(connection: &Connection, order_id: &str) -> Result<Option<SupplierResponse>, StoreError> {
    connection.optional("SELECT * FROM supplier_response WHERE order_id = ?1 AND is_waiting = 1", params![order_id])
}

/// Whether a form was sent before. A new one is refused once the order has too many responses.
pub fn is_repeat(earlier: &[SupplierResponse], request_id: &str) -> Result<bool, Reject> {
    let is_known = earlier.iter().any(|response| response.request_id == request_id);
    if !is_known && earlier.len() >= MAX_RESPONSES {
        return Err(Reject::new(Reason::TooManyLines, say::too_many(MAX_RESPONSES)));
    }
    Ok(is_known)
}

/// Ends the wait of an order's response, if one waits. `agreed` is the revision that grants its request.
pub fn settle(connection: &Connection, order_id: &str, outcome: &str, agreed: Option<u32>) -> Result<(), StoreError> {
    let sql = "UPDATE supplier_response SET is_waiting = 0, outcome = ?2, revision = ?3 WHERE order_id = ?1 AND is_waiting = 1";
    connection.execute(sql, params![order_id, outcome, agreed.unwrap_or(0)])
}

/// Stores a response, and notes it in the order's history.
pub fn record(connection: &Connection, actor: &Actor, order_id: &str, response: &SupplierResponse) -> Result<(), Stop> {
    let SupplierResponse {
        request_id,
        time_ms: _,
        revision,
        summary,
        changes,
        reference,
        comment,
        is_waiting,
        outcome,
    } = response;
    let (changes, time_ms) = (to_json(changes)?, now_ms());
    connection.insert(
        "supplier_response",
        columns! { order_id, request_id, time_ms, revision, summary, changes, reference, comment, is_waiting, outcome },
    )?;
    Ok(purchases::note(connection, actor, order_id, summary, comment)?)
}

pub fn problems(connection: &Connection, limit: usize) -> Result<Vec<Problem>, StoreError> {
    let sql = "SELECT order_id, summary, time_ms, node FROM supplier_response INDEXED BY supplier_response_waiting \
               CROSS JOIN purchase ON purchase.id = order_id WHERE supplier_response.is_waiting = 1 AND closed_ms = 0 ORDER BY time_ms LIMIT ?1";
    connection.all_with(sql, params![limit], |row| {
        let (id, node, text, since_ms) =
            (row.get("order_id")?, row.get("node")?, row.get("summary")?, row.get("time_ms")?);
        Ok(Problem {
            id,
            code: ExceptionCode::SupplierChangedOrder.number(),
            node,
            order_id: String::new(),
            text,
            since_ms,
        })
    })
}
