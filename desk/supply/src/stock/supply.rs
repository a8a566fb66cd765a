//! For planning: an item's transfers, in step with its levels, and the items whose supply has changed.
//!
//! Transfers are sampled from the coordinator, and levels follow the sites' facts, so either may be ahead. Units that the sample calls received
//! stay incoming here until the level has them. Must not know: plans.

use kit::store::{Connection, StoreError, columns, from_row, params};
use stockmesh_proto::coordinator::v1::Transfer;
use stockmesh_types::{DAY_MS, Quantity};

use super::tables::UNKNOWN;

/// Time for which an ended transfer's facts are still awaited. Facts that a lost site never sent must not count for ever.
const AWAITED_MS: i64 = 3 * DAY_MS;

pub const MIGRATION: &str = "
-- The lines of a transfer, summed by item.
CREATE TABLE stock_transfer_item (
    transfer_id TEXT NOT NULL,
    item TEXT NOT NULL,
    source_node TEXT NOT NULL,
    destination_node TEXT NOT NULL,
    due_day INTEGER NOT NULL,          -- here and in closed_ms, the largest integer: none
    closed_ms INTEGER NOT NULL,
    sent INTEGER NOT NULL,             -- has left the source, or will
    expected INTEGER NOT NULL,         -- has reached the destination, or will
    PRIMARY KEY (transfer_id, item)
) STRICT, WITHOUT ROWID;
CREATE INDEX stock_transfer_item_open ON stock_transfer_item (item, closed_ms);
CREATE INDEX stock_movement_transfer ON stock_movement (reference, item) WHERE reference_kind = 'transfer';
CREATE INDEX stock_allocation_transfer ON stock_allocation (order_id, item) WHERE substr(order_id, 1, 9) = 'transfer/';
CREATE INDEX stock_movement_inward ON stock_movement (item, time_ms) WHERE to_state = 'sellable';

-- Changes that leave no movement: transfers, minimums, backorders, and planners' decisions.
CREATE TABLE stock_item_change (
    item TEXT PRIMARY KEY,
    changed INTEGER NOT NULL           -- grows with each change of any item
) STRICT, WITHOUT ROWID;
CREATE INDEX stock_item_change_order ON stock_item_change (changed);
";

/// An item's part of a transfer, which may be a draft.
pub struct OpenTransfer {
    pub transfer_id: String,
    pub source_node: String,
    pub destination_node: String,
    pub due_day: Option<i64>,
    /// Units that the source's level still shows as available.
    pub outgoing: Quantity,
    /// Units that the destination's level still lacks.
    pub incoming: Quantity,
}

from_row! { OpenTransfer { transfer_id, source_node, destination_node, due_day, outgoing, incoming } }

pub fn open_transfers(connection: &Connection, item: &str, now_ms: i64) -> Result<Vec<OpenTransfer>, StoreError> {
    let sql = "SELECT transfer_id, source_node, destination_node, nullif(due_day, ?3) AS due_day, \
               sent - (SELECT coalesce(sum(quantity), 0) FROM stock_movement INDEXED BY stock_movement_transfer \
                   WHERE reference_kind = 'transfer' AND reference = transfer_id AND item = ?1 AND kind = 'transfer_sent') \
               - (SELECT coalesce(sum(quantity - shipped - cancelled), 0) FROM stock_allocation \
                   INDEXED BY stock_allocation_transfer WHERE substr(order_id, 1, 9) = 'transfer/' \
                   AND order_id = 'transfer/' || transfer_id AND item = ?1) AS outgoing, \
               expected - (SELECT coalesce(sum(quantity), 0) FROM stock_movement INDEXED BY stock_movement_transfer \
                   WHERE reference_kind = 'transfer' AND reference = transfer_id AND item = ?1 \
                   AND node = destination_node AND from_state = '') AS incoming \
               FROM stock_transfer_item INDEXED BY stock_transfer_item_open WHERE item = ?1 AND closed_ms > ?2";
    connection.all(sql, params![item, now_ms - AWAITED_MS, UNKNOWN])
}

/// Notes that an item must be planned again.
pub fn mark_changed(connection: &Connection, item: &str) -> Result<(), StoreError> {
    let changed: i64 = connection.one("SELECT coalesce(max(changed), 0) + 1 FROM stock_item_change", params![])?;
    connection.upsert("stock_item_change", &["item"], columns! { item, changed })
}

pub fn remove_transfer(connection: &Connection, transfer_id: &str) -> Result<(), StoreError> {
    let sql = "DELETE FROM stock_transfer_item WHERE transfer_id = ?1 RETURNING item";
    let items: Vec<String> = connection.all(sql, params![transfer_id])?;
    items.iter().try_for_each(|item| mark_changed(connection, item))
}

pub fn put_transfer(connection: &Connection, transfer: &Transfer, due_day: i64) -> Result<(), StoreError> {
    let Transfer { transfer_id, source_node, destination_node, .. } = transfer;
    connection.execute("DELETE FROM stock_transfer_item WHERE transfer_id = ?1", params![transfer_id])?;
    let closed_ms = if transfer.closed_time_ms > 0 { transfer.closed_time_ms } else { UNKNOWN };
    let sql = "INSERT INTO stock_transfer_item AS known VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8) \
               ON CONFLICT (transfer_id, item) DO UPDATE SET sent = known.sent + ?7, expected = known.expected + ?8";
    for line in &transfer.lines {
        let item = line.stock_key.as_ref().map_or("", |key| key.item.as_str());
        let sent = if transfer.called_back_from.is_empty() { line.quantity - line.cancelled } else { line.shipped };
        let expected = sent - line.short - line.elsewhere;
        let row = params![transfer_id, item, source_node, destination_node, due_day, closed_ms, sent, expected];
        connection.execute(sql, row)?;
        mark_changed(connection, item)?;
    }
    Ok(())
}
