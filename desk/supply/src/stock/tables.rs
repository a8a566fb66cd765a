//! The tables of stock, and the helpers that their writers share.

use kit::Desk;
use kit::store::{Connection, Row, StoreError, columns, damaged, from_row, params};
use stockmesh_desk_core::stock::Units;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::convert;
use stockmesh_types::{Reject, StockKey};

pub const MIGRATION: &str = "
-- An item at a site, or its total. The site leads the key, so a list that no index serves reads one run of rows.
CREATE TABLE stock_level (
    node TEXT NOT NULL,                -- empty: the total over all sites
    item TEXT NOT NULL,
    sellable INTEGER NOT NULL,
    damaged INTEGER NOT NULL,
    quarantined INTEGER NOT NULL,
    return_pending INTEGER NOT NULL,
    in_receiving INTEGER NOT NULL,
    in_disposition INTEGER NOT NULL,
    allocated INTEGER NOT NULL,
    reserved INTEGER NOT NULL,
    incoming INTEGER NOT NULL,
    sold INTEGER NOT NULL,             -- in the last 28 days
    minimum INTEGER,
    is_lost INTEGER NOT NULL,
    on_hand INTEGER NOT NULL,
    available INTEGER NOT NULL,
    need INTEGER NOT NULL,             -- 28ths of a unit
    cover INTEGER NOT NULL,            -- days; the largest integer: not known
    status TEXT NOT NULL,              -- out, low, fine, inactive
    backordered INTEGER NOT NULL DEFAULT 0, -- only in a total
    PRIMARY KEY (node, item)
) STRICT, WITHOUT ROWID;
CREATE INDEX stock_level_item ON stock_level (item, node);
CREATE INDEX stock_level_available ON stock_level (node, available, item);
CREATE INDEX stock_level_on_hand ON stock_level (node, on_hand, item);
CREATE INDEX stock_level_cover ON stock_level (node, cover, item);
CREATE INDEX stock_level_short ON stock_level (node, status, cover, item) WHERE status = 'out' OR status = 'low';
CREATE INDEX stock_level_incoming ON stock_level (node, item) WHERE incoming > 0;
CREATE INDEX stock_level_backordered ON stock_level (item, backordered) WHERE backordered > 0;

-- Numbers of rows of stock_level.
CREATE TABLE stock_item_count (
    node TEXT PRIMARY KEY,
    items INTEGER NOT NULL,
    low INTEGER NOT NULL,
    out_of_stock INTEGER NOT NULL,
    incoming INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- The part of a level that is refurbished, has another owner, or has a shelf-life class.
CREATE TABLE stock_part (
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    grade INTEGER NOT NULL,            -- stockmesh.common.v1.Grade
    owner TEXT NOT NULL,
    shelf_life_class TEXT NOT NULL,
    sellable INTEGER NOT NULL,
    damaged INTEGER NOT NULL,
    quarantined INTEGER NOT NULL,
    return_pending INTEGER NOT NULL,
    in_receiving INTEGER NOT NULL,
    in_disposition INTEGER NOT NULL,
    allocated INTEGER NOT NULL,
    reserved INTEGER NOT NULL,
    PRIMARY KEY (item, node, grade, owner, shelf_life_class)
) STRICT, WITHOUT ROWID;

-- Net change of a level on a day. Closing figures are running sums, so a late fact corrects all later days.
CREATE TABLE stock_day (
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    day INTEGER NOT NULL,              -- the site's business date, days since 1970-01-01
    sellable INTEGER NOT NULL,
    damaged INTEGER NOT NULL,
    quarantined INTEGER NOT NULL,
    return_pending INTEGER NOT NULL,
    in_receiving INTEGER NOT NULL,
    in_disposition INTEGER NOT NULL,
    allocated INTEGER NOT NULL,
    reserved INTEGER NOT NULL,         -- in no fact: a rebuild keeps it
    PRIMARY KEY (item, node, day)
) STRICT, WITHOUT ROWID;

-- Columns as in stockmesh.office.v1.StockMovement.
CREATE TABLE stock_movement (
    id INTEGER PRIMARY KEY,
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    grade INTEGER NOT NULL,
    owner TEXT NOT NULL,
    shelf_life_class TEXT NOT NULL,
    time_ms INTEGER NOT NULL,
    kind TEXT NOT NULL,
    quantity INTEGER NOT NULL,
    from_state TEXT NOT NULL,
    to_state TEXT NOT NULL,
    document TEXT NOT NULL,
    reference_kind TEXT NOT NULL,
    reference TEXT NOT NULL,
    person TEXT NOT NULL
) STRICT;
CREATE INDEX stock_movement_item ON stock_movement (item, time_ms, id, node);

-- Allocations with units still to ship.
CREATE TABLE stock_allocation (
    node TEXT NOT NULL,
    id TEXT NOT NULL,
    order_id TEXT NOT NULL,            -- of a transfer: transfer/ and its id
    line INTEGER NOT NULL,
    item TEXT NOT NULL,
    grade INTEGER NOT NULL,
    owner TEXT NOT NULL,
    shelf_life_class TEXT NOT NULL,
    quantity INTEGER NOT NULL,
    shipped INTEGER NOT NULL,
    cancelled INTEGER NOT NULL,
    recovery_day INTEGER,              -- day of a recovery that may have closed it; NULL: none, or the coordinator was asked
    PRIMARY KEY (node, id)
) STRICT, WITHOUT ROWID;
CREATE INDEX stock_allocation_in_doubt ON stock_allocation (recovery_day) WHERE recovery_day IS NOT NULL;

-- End of each site's latest recovery.
CREATE TABLE stock_recovery (
    node TEXT PRIMARY KEY,
    time_ms INTEGER NOT NULL,
    day INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- Minimums, as people set them.
CREATE TABLE stock_minimum (
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    quantity INTEGER NOT NULL,
    PRIMARY KEY (item, node)
) STRICT, WITHOUT ROWID;

-- Units in open carts and unreleased orders at the last sample.
CREATE TABLE stock_reserved (
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    grade INTEGER NOT NULL,
    owner TEXT NOT NULL,
    shelf_life_class TEXT NOT NULL,
    units INTEGER NOT NULL,
    PRIMARY KEY (item, node, grade, owner, shelf_life_class)
) STRICT, WITHOUT ROWID;

-- Lines with units still to arrive, at the last sample. Columns as in stockmesh.office.v1.IncomingStock.
CREATE TABLE stock_incoming (
    kind TEXT NOT NULL,
    document TEXT NOT NULL,
    line INTEGER NOT NULL,
    item TEXT NOT NULL,
    node TEXT NOT NULL,
    origin TEXT NOT NULL,
    due_day INTEGER NOT NULL,          -- the largest integer: not known
    quantity INTEGER NOT NULL,
    ordered INTEGER NOT NULL,
    cost_minor INTEGER NOT NULL,
    currency_code TEXT NOT NULL,       -- empty for a transfer
    PRIMARY KEY (kind, document, line)
) STRICT, WITHOUT ROWID;
CREATE INDEX stock_incoming_due ON stock_incoming (due_day, kind, document, line);
CREATE INDEX stock_incoming_node ON stock_incoming (node, due_day, kind, document, line);
CREATE INDEX stock_incoming_item ON stock_incoming (item, due_day, kind, document, line, node);

-- Transfers, closed ones too. The coordinator lists them only oldest first, and forgets old ones.
CREATE TABLE stock_transfer (
    transfer_id TEXT PRIMARY KEY,
    state INTEGER NOT NULL,            -- stockmesh.coordinator.v1.TransferState: 1 to 4 are open
    source_node TEXT NOT NULL,
    destination_node TEXT NOT NULL,
    due_day INTEGER NOT NULL,          -- the largest integer: not known
    created_ms INTEGER NOT NULL,
    fetched_ms INTEGER NOT NULL,       -- start of the call that brought this version
    body BLOB NOT NULL                 -- stockmesh.coordinator.v1.Transfer, with its lines
) STRICT;
CREATE INDEX stock_transfer_created ON stock_transfer (created_ms, transfer_id);
CREATE INDEX stock_transfer_due ON stock_transfer (due_day, transfer_id);
CREATE INDEX stock_transfer_state ON stock_transfer (state, created_ms, transfer_id);
CREATE INDEX stock_transfer_source ON stock_transfer (source_node, created_ms, transfer_id);
CREATE INDEX stock_transfer_destination ON stock_transfer (destination_node, created_ms, transfer_id);

-- Registered sites.
CREATE TABLE stock_site (
    node TEXT PRIMARY KEY,
    is_lost INTEGER NOT NULL,
    marked_item TEXT                   -- its levels have is_lost up to this item; NULL: all have
) STRICT, WITHOUT ROWID;

-- Positions of background tasks in the lists that they copy.
CREATE TABLE stock_cursor (
    name TEXT PRIMARY KEY,             -- rates, transfers
    token TEXT NOT NULL
) STRICT, WITHOUT ROWID;
";

/// Stands for an unknown cover or date, because the key of a page can't be NULL. Sorts last.
pub const UNKNOWN: i64 = i64::MAX;

from_row! { Units { sellable, damaged, quarantined, return_pending, in_receiving, in_disposition, allocated, reserved } }

/// Deletes the levels, and all that follows from facts.
pub fn clear(connection: &Connection) -> Result<(), StoreError> {
    connection.execute_batch(
        "DELETE FROM stock_level; DELETE FROM stock_item_count; DELETE FROM stock_part; DELETE FROM stock_movement; \
         DELETE FROM stock_allocation; DELETE FROM stock_recovery; DELETE FROM stock_cursor; \
         DELETE FROM stock_day WHERE reserved = 0; \
         UPDATE stock_day SET sellable = 0, damaged = 0, quarantined = 0, return_pending = 0, in_receiving = 0, \
         in_disposition = 0, allocated = 0",
    )
}

pub fn wire_key(row: &Row<'_>) -> Result<wire::StockKey, StoreError> {
    Ok(wire::StockKey {
        item: row.get("item")?,
        grade: row.get("grade")?,
        owner: row.get("owner")?,
        shelf_life_class: row.get("shelf_life_class")?,
    })
}

pub fn stock_key(row: &Row<'_>) -> Result<StockKey, StoreError> {
    convert::stock_key(&Some(wire_key(row)?), "stock_key").map_err(|_| damaged("a stock key is invalid"))
}

/// Empty before the first [`set_cursor`].
pub fn cursor(connection: &Connection, name: &str) -> Result<String, StoreError> {
    let token: Option<String> = connection.optional("SELECT token FROM stock_cursor WHERE name = ?1", params![name])?;
    Ok(token.unwrap_or_default())
}

pub fn set_cursor(connection: &Connection, name: &str, token: &str) -> Result<(), StoreError> {
    connection.upsert("stock_cursor", &["name"], columns! { name, token })
}

/// Writes rows in transactions of `size`, so that other changes never wait long.
pub async fn write_in_batches<T: Send + 'static>(
    desk: &Desk,
    mut rows: Vec<T>,
    size: usize,
    write: fn(&Connection, &T) -> Result<(), StoreError>,
) -> Result<(), Reject> {
    while !rows.is_empty() {
        let batch = rows.split_off(rows.len().saturating_sub(size));
        desk.writer.run(move |connection| Ok(batch.iter().try_for_each(|row| write(connection, row))?)).await?;
    }
    Ok(())
}
