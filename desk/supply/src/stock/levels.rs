//! Writes levels, and keeps totals, counts, parts and daily changes in step with them.
//!
//! Must not know: the cause of a change.

use std::collections::BTreeMap;

use kit::store::{Connection, StoreError, columns, from_row, params};
use stockmesh_desk_core::stock::{Level, Status, Units};
use stockmesh_office_proto::v1::StockItemCounts;
use stockmesh_proto::common::v1 as wire;
use stockmesh_types::{Quantity, StockKey};

use super::tables::UNKNOWN;

pub use desk_base::sites::ALL_SITES;

from_row! { |row| Level { units: row.read()?, incoming, sold, extrapolated, backordered, minimum, is_lost, available, need } }
from_row! { StockItemCounts { items, low, out_of_stock, incoming } }

pub fn get(connection: &Connection, item: &str, node: &str) -> Result<Option<Level>, StoreError> {
    connection.optional("SELECT * FROM stock_level WHERE node = ?1 AND item = ?2", params![node, item])
}

/// Numbers of items at a site, or at [`ALL_SITES`]. Reads one row.
pub fn counts(connection: &Connection, node: &str) -> Result<StockItemCounts, StoreError> {
    let counts: Option<StockItemCounts> =
        connection.optional("SELECT * FROM stock_item_count WHERE node = ?1", params![node])?;
    Ok(counts.unwrap_or_default())
}

/// Changes an item's level at a site, and its total.
pub fn update(
    connection: &Connection,
    item: &str,
    node: &str,
    change: impl FnOnce(&mut Level),
) -> Result<(), StoreError> {
    StoredLevel::read(connection, item, node)?.change(connection, item, node, change)
}

/// An item's level at a site, and its total.
struct StoredLevel {
    level: Option<Level>,
    /// The level, or the one that a new row begins with.
    before: Level,
    total: Option<Level>,
}

impl StoredLevel {
    fn read(connection: &Connection, item: &str, node: &str) -> Result<Self, StoreError> {
        let (level, total) = (get(connection, item, node), get(connection, item, ALL_SITES));
        let (level, is_lost) = (level?, "SELECT 1 FROM stock_site WHERE node = ?1 AND is_lost = 1");
        let before = match level {
            Some(level) => level,
            None => Level { is_lost: connection.exists(is_lost, params![node])?, ..Level::default() },
        };
        Ok(Self { level, before, total: total? })
    }

    fn change(
        self,
        connection: &Connection,
        item: &str,
        node: &str,
        change: impl FnOnce(&mut Level),
    ) -> Result<(), StoreError> {
        let Self { level, before, total } = self;
        let mut after = before;
        change(&mut after);
        let after = after.derived();
        if after == before {
            return Ok(());
        }
        put(connection, item, node, level, after)?;
        put(connection, item, ALL_SITES, total, total.unwrap_or_default().replacing(&before, &after))
    }
}

/// Changes an item's total, because a backorder belongs to no site.
pub fn set_backordered(connection: &Connection, item: &str, backordered: Quantity) -> Result<(), StoreError> {
    let total = get(connection, item, ALL_SITES)?;
    put(connection, item, ALL_SITES, total, Level { backordered, ..total.unwrap_or_default() })
}

/// A level's share of the counts: items, low, out of stock, incoming.
fn counted(level: Level) -> [i64; 4] {
    [true, level.status() == Status::Low, level.status() == Status::Out, level.incoming > 0].map(i64::from)
}

fn put(connection: &Connection, item: &str, node: &str, before: Option<Level>, level: Level) -> Result<(), StoreError> {
    let Level { units, incoming, sold, extrapolated, backordered, minimum, is_lost, available, need } = level;
    let Units { sellable, damaged, quarantined, return_pending, in_receiving, in_disposition, allocated, reserved } =
        units;
    let (on_hand, cover, status) = (units.on_hand(), level.cover_days().unwrap_or(UNKNOWN), level.status().word());
    let row = columns! {
        node, item, sellable, damaged, quarantined, return_pending, in_receiving, in_disposition, allocated, reserved,
        incoming, sold, extrapolated, backordered, minimum, is_lost, on_hand, available, need, cover, status
    };
    connection.upsert("stock_level", &["node", "item"], row)?;
    let (old, new) = (before.map_or([0; 4], counted), counted(level));
    if old == new {
        return Ok(());
    }
    let sql = "INSERT INTO stock_item_count AS known (node, items, low, out_of_stock, incoming) VALUES (?1, ?2, ?3, ?4, ?5) \
               ON CONFLICT (node) DO UPDATE SET items = known.items + ?2, low = known.low + ?3, \
               out_of_stock = known.out_of_stock + ?4, incoming = known.incoming + ?5";
    connection.execute(sql, params![node, new[0] - old[0], new[1] - old[1], new[2] - old[2], new[3] - old[3]])
}

/// Adds a change of units to a site's level, without a trace in its history.
pub fn add(connection: &Connection, node: &str, key: &StockKey, change: Units) -> Result<(), StoreError> {
    update(connection, key.item.as_str(), node, |level| level.units += change)?;
    add_to_part(connection, node, key, change)
}

fn add_to_part(connection: &Connection, node: &str, key: &StockKey, change: Units) -> Result<(), StoreError> {
    if *key == StockKey::of(key.item.clone()) {
        return Ok(());
    }
    let wire::StockKey { item, grade, owner, shelf_life_class } = wire::StockKey::from(key);
    let sql = "SELECT * FROM stock_part \
               WHERE item = ?1 AND node = ?2 AND grade = ?3 AND owner = ?4 AND shelf_life_class = ?5";
    let stored: Option<Units> = connection.optional(sql, params![item, node, grade, owner, shelf_life_class])?;
    let mut units = stored.unwrap_or_default();
    units += change;
    let Units { sellable, damaged, quarantined, return_pending, in_receiving, in_disposition, allocated, reserved } =
        units;
    let row = columns! {
        item, node, grade, owner, shelf_life_class,
        sellable, damaged, quarantined, return_pending, in_receiving, in_disposition, allocated, reserved
    };
    connection.upsert("stock_part", &["item", "node", "grade", "owner", "shelf_life_class"], row)
}

/// Adds a change of units to a site's level, and to its history.
pub fn book(connection: &Connection, node: &str, key: &StockKey, day: i64, change: Units) -> Result<(), StoreError> {
    book_all(connection, node, day, &BTreeMap::from([(key.clone(), change)]))
}

/// Like [`book`], for many stock keys.
pub fn book_all(
    connection: &Connection,
    node: &str,
    day: i64,
    changes: &BTreeMap<StockKey, Units>,
) -> Result<(), StoreError> {
    let mut items: BTreeMap<&str, Units> = BTreeMap::new();
    for (key, change) in changes.iter().filter(|(_, change)| **change != Units::default()) {
        *items.entry(key.item.as_str()).or_default() += *change;
        add_to_part(connection, node, key, *change)?;
    }
    let items = Vec::from_iter(items);
    let stored = connection.read_each(&items, |(item, _)| StoredLevel::read(connection, item, node))?;
    for ((item, change), stored) in items.into_iter().zip(stored) {
        stored.change(connection, item, node, |level| level.units += change)?;
        add_to_day(connection, node, item, day, change)?;
    }
    Ok(())
}

fn add_to_day(connection: &Connection, node: &str, item: &str, day: i64, change: Units) -> Result<(), StoreError> {
    let Units { sellable, damaged, quarantined, return_pending, in_receiving, in_disposition, allocated, reserved } =
        change;
    let sql = "INSERT INTO stock_day AS known (item, node, day, sellable, damaged, quarantined, return_pending, \
               in_receiving, in_disposition, allocated, reserved) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11) \
               ON CONFLICT (item, node, day) DO UPDATE SET sellable = known.sellable + ?4, damaged = known.damaged + ?5, \
               quarantined = known.quarantined + ?6, return_pending = known.return_pending + ?7, \
               in_receiving = known.in_receiving + ?8, in_disposition = known.in_disposition + ?9, \
               allocated = known.allocated + ?10, reserved = known.reserved + ?11";
    let values = params! {
        item, node, day, sellable, damaged, quarantined, return_pending, in_receiving, in_disposition, allocated, reserved
    };
    connection.execute(sql, values)
}
