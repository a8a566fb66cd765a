//! The tables of purchase orders. An order is one message, with columns for whatever lists and planning select by.

use kit::restore_log;
use kit::store::search::{Index, Words};
use kit::store::{Connection, Stop, StoreError, columns, params};
use prost::Message;
use stockmesh_desk_core::purchases::receipts::{SupplyLine, supply_lines};
use stockmesh_desk_core::purchases::{next_due_date, total_minor};
use stockmesh_office_proto::v1::Purchase;
use stockmesh_types::{Reason, Reject};

use crate::suppliers;

/// Orders by number, supplier and the supplier's reference.
pub const INDEX: Index = Index::new("purchase_order");

pub const MIGRATION: &str = "
CREATE TABLE purchase (
    id TEXT PRIMARY KEY,
    state INTEGER NOT NULL,            -- stockmesh.office.v1.PurchaseState
    supplier_id TEXT NOT NULL,         -- a reference of supplier_reference
    node TEXT NOT NULL,
    currency_code TEXT NOT NULL,
    total_minor INTEGER NOT NULL,
    quantity INTEGER NOT NULL,
    received INTEGER NOT NULL,
    due_date TEXT NOT NULL,
    is_waiting INTEGER NOT NULL,
    is_external INTEGER NOT NULL,
    is_placed INTEGER NOT NULL,
    refusal TEXT NOT NULL,
    created_ms INTEGER NOT NULL,
    approved_ms INTEGER NOT NULL,
    closed_ms INTEGER NOT NULL,
    changed INTEGER NOT NULL,          -- grows with each change of any order
    placed_digest BLOB,                -- of the coordinator's order as last seen; NULL: it is not open there
    body BLOB NOT NULL                 -- stockmesh.office.v1.Purchase
) STRICT;
CREATE INDEX purchase_created ON purchase (created_ms, id);
CREATE INDEX purchase_due ON purchase (due_date, id);
CREATE INDEX purchase_state ON purchase (state, due_date);
CREATE INDEX purchase_supplier ON purchase (supplier_id, created_ms);
CREATE INDEX purchase_changed ON purchase (changed);
CREATE INDEX purchase_waiting ON purchase (created_ms, id) WHERE is_waiting = 1;
CREATE INDEX purchase_refused ON purchase (id) WHERE refusal <> '';
CREATE INDEX purchase_placed ON purchase (id, placed_digest) WHERE placed_digest IS NOT NULL;

-- Columns as in SupplyLine. A removed line stays with no units, so that followers of `changed` see its item.
CREATE TABLE purchase_line (
    order_id TEXT NOT NULL,
    line INTEGER NOT NULL,
    item TEXT NOT NULL,
    quantity INTEGER NOT NULL,
    cost_minor INTEGER NOT NULL,
    expected INTEGER NOT NULL,
    requested INTEGER NOT NULL,
    due_date TEXT NOT NULL,
    until_ms INTEGER NOT NULL,         -- end of the order; the largest integer: it has not ended
    PRIMARY KEY (order_id, line, item)
) STRICT, WITHOUT ROWID;
CREATE INDEX purchase_line_item ON purchase_line (item, until_ms);

CREATE TABLE purchase_event (
    id INTEGER PRIMARY KEY,
    order_id TEXT NOT NULL,
    time_ms INTEGER NOT NULL,
    body BLOB NOT NULL                 -- stockmesh.office.v1.PurchaseEvent
) STRICT;
CREATE INDEX purchase_event_order ON purchase_event (order_id, id);

-- Approved orders and increases, in the company's currency.
CREATE TABLE purchase_commitment (
    id INTEGER PRIMARY KEY,
    order_id TEXT NOT NULL,
    supplier_id TEXT NOT NULL,
    day INTEGER NOT NULL,
    currency_code TEXT NOT NULL,
    minor INTEGER NOT NULL
) STRICT;
CREATE INDEX purchase_commitment_day ON purchase_commitment (supplier_id, day);

CREATE TABLE purchase_request (
    request_id TEXT PRIMARY KEY,
    digest BLOB NOT NULL,
    order_id TEXT NOT NULL
) STRICT, WITHOUT ROWID;

-- Changes of the limits. The latest approved one is in force.
CREATE TABLE purchase_limit (
    id INTEGER PRIMARY KEY,
    change_id TEXT NOT NULL UNIQUE,
    state TEXT NOT NULL,               -- pending, approved, rejected
    requester TEXT NOT NULL,
    body BLOB NOT NULL                 -- stockmesh.office.v1.PurchaseLimits
) STRICT;

CREATE TABLE purchase_progress (
    last_number INTEGER NOT NULL,
    page_token TEXT NOT NULL,          -- of the last page of the coordinator's list
    has_read_all INTEGER NOT NULL
) STRICT;
INSERT INTO purchase_progress (last_number, page_token, has_read_all) VALUES (1000, '', 0);

-- Lines of the sites' receipts and reversals.
CREATE TABLE purchase_receipt (
    id INTEGER PRIMARY KEY,
    order_id TEXT NOT NULL,
    node TEXT NOT NULL,
    receipt_id TEXT NOT NULL,
    line INTEGER NOT NULL,             -- 0: the site named none
    item TEXT NOT NULL,
    time_ms INTEGER NOT NULL,
    business_date TEXT NOT NULL,
    quantity INTEGER NOT NULL,         -- negative for a reversal
    received INTEGER NOT NULL,         -- the same, but 0 for returned goods that are not replaced
    is_damaged INTEGER NOT NULL,
    exception_id TEXT NOT NULL         -- that holds the units in receiving
) STRICT;
CREATE INDEX purchase_receipt_order ON purchase_receipt (order_id, item);

-- Exceptions about goods that arrived damaged. Their receipt says only that they are held.
CREATE TABLE purchase_damage (
    node TEXT NOT NULL,
    exception_id TEXT NOT NULL,
    PRIMARY KEY (node, exception_id)
) STRICT, WITHOUT ROWID;
";

pub const PEAK_PRICES: &str = "
-- The line's highest approved price, as a quantity and its cost. One buyer can lower a price, so the limit goes by this one.
ALTER TABLE purchase_line ADD COLUMN peak_quantity INTEGER NOT NULL DEFAULT 1;
ALTER TABLE purchase_line ADD COLUMN peak_cost_minor INTEGER NOT NULL DEFAULT 0;
UPDATE purchase_line SET peak_quantity = quantity, peak_cost_minor = cost_minor
    WHERE quantity > 0 AND order_id IN (SELECT id FROM purchase WHERE approved_ms > 0);
";

/// An order by its number.
pub fn find(connection: &Connection, id: &str) -> Result<Option<Purchase>, StoreError> {
    connection.optional_with("SELECT body FROM purchase WHERE id = ?1", params![id], |row| row.message("body"))
}

/// Like [`find`], and refuses an unknown number.
pub fn get(connection: &Connection, id: &str) -> Result<Purchase, Stop> {
    let unknown = || Reject::new(Reason::UnknownPurchaseOrder, format!("there is no purchase order {id:?}"));
    Ok(find(connection, id)?.ok_or_else(|| unknown().field("purchase_order_id"))?)
}

/// Placed orders of a supplier and of the names merged into it, newest first.
pub fn of_supplier(
    connection: &Connection,
    supplier_id: &str,
    since_ms: i64,
    limit: usize,
) -> Result<Vec<Purchase>, StoreError> {
    let sql = "SELECT body FROM purchase INDEXED BY purchase_supplier \
               WHERE supplier_id IN (SELECT reference FROM supplier_reference WHERE supplier_id = ?1) \
               AND created_ms >= ?2 AND is_placed = 1 ORDER BY created_ms DESC LIMIT ?3";
    connection.all_with(sql, params![supplier_id, since_ms, limit], |row| row.message("body"))
}

/// The next number that no order has.
pub fn next_id(connection: &Connection) -> Result<String, StoreError> {
    loop {
        let last = connection.one("SELECT last_number FROM purchase_progress", params![])?;
        let number = restore_log::draw(connection, "purchase order", last)?;
        connection.execute("UPDATE purchase_progress SET last_number = ?1", params![number])?;
        let id = format!("PO-{number}");
        let sql = "SELECT 1 FROM purchase WHERE id = ?1 UNION ALL SELECT 1 FROM purchase_receipt WHERE order_id = ?1";
        if !connection.exists(sql, params![id])? {
            return Ok(id);
        }
    }
}

pub fn put(connection: &Connection, order: &Purchase) -> Result<(), StoreError> {
    let Purchase {
        purchase_order_id: id,
        state,
        supplier_id,
        node,
        currency_code,
        is_external,
        is_placed,
        refusal,
        ..
    } = order;
    let changed: i64 = connection.one("SELECT coalesce(max(changed), 0) + 1 FROM purchase", params![])?;
    let quantity: i64 = order.lines.iter().map(|line| line.quantity).sum();
    let received: i64 = order.lines.iter().map(|line| line.received.min(line.quantity)).sum();
    let row = columns! {
        id, state, supplier_id, node, currency_code, quantity, received, is_external, is_placed, refusal, changed,
        total_minor: total_minor(order), due_date: next_due_date(order), is_waiting: !order.approval_subject.is_empty(),
        created_ms: order.created_time_ms, approved_ms: order.approved_time_ms, closed_ms: order.closed_time_ms,
        body: order.encode_to_vec(),
    };
    connection.upsert("purchase", &["id"], row)?;
    let name = suppliers::name(connection, supplier_id)?;
    INDEX.put(
        connection,
        id,
        &Words::default().with(id).with(supplier_id).with(&name).with(&order.supplier_reference),
    )?;
    put_lines(connection, order)
}

fn put_lines(connection: &Connection, order: &Purchase) -> Result<(), StoreError> {
    let order_id = &order.purchase_order_id;
    let sql = "UPDATE purchase_line SET quantity = 0, cost_minor = 0, expected = 0, requested = 0, until_ms = 0 WHERE order_id = ?1";
    connection.execute(sql, params![order_id])?;
    let until_ms = if order.closed_time_ms == 0 { i64::MAX } else { order.closed_time_ms };
    for SupplyLine { line, item, quantity, cost_minor, expected, requested, due_date } in supply_lines(order) {
        let row = columns! { order_id, line, item, quantity, cost_minor, expected, requested, due_date, until_ms };
        connection.upsert("purchase_line", &["order_id", "line", "item"], row)?;
    }
    if order.approved_time_ms > 0 {
        let sql = "UPDATE purchase_line SET peak_quantity = quantity, peak_cost_minor = cost_minor WHERE order_id = ?1 \
                   AND cost_minor * 1000000 / nullif(quantity, 0) > peak_cost_minor * 1000000 / peak_quantity";
        connection.execute(sql, params![order_id])?;
    }
    Ok(())
}

pub fn digest(bytes: &[u8]) -> Vec<u8> {
    ring::digest::digest(&ring::digest::SHA256, bytes).as_ref().to_vec()
}
