//! Imported order lines that a shop still counts as committed, and the set-aside as staff see it.

use std::collections::BTreeMap;

use kit::Desk;
use kit::store::{Connection, StoreError, columns, from_row, params};
use stockmesh_proto::coordinator::v1::Reservation;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::holds::{held_units, shop_of};
use crate::shops::ShopConnection;
use crate::shops::port::Goods;

pub const MIGRATION: &str = "
CREATE TABLE shop_open_line (
    shop TEXT NOT NULL,
    line_id TEXT NOT NULL,             -- in the shop
    item TEXT NOT NULL,
    units INTEGER NOT NULL,            -- unfulfilled when the shop was last asked
    imported_ms INTEGER NOT NULL,
    PRIMARY KEY (shop, line_id)
) STRICT, WITHOUT ROWID;
CREATE INDEX shop_open_line_by_item ON shop_open_line (shop, item);
CREATE INDEX shop_variant_by_item ON shop_variant (shop, item);

-- A sample of the coordinator's reservations.
CREATE TABLE shop_set_aside (
    item TEXT NOT NULL,
    shop TEXT NOT NULL,
    units INTEGER NOT NULL,
    PRIMARY KEY (item, shop)
) STRICT, WITHOUT ROWID;
";

pub struct OpenLineRow {
    pub line_id: String,
    pub units: i64,
    pub imported_ms: i64,
}

pub struct SetAsideRow {
    item: String,
    pub shop: String,
    pub units: i64,
}

from_row! { OpenLineRow { line_id, units, imported_ms } }
from_row! { SetAsideRow { item, shop, units } }

pub fn open_lines(connection: &Connection, shop: &str, item: &str) -> Result<Vec<OpenLineRow>, StoreError> {
    let sql = "SELECT * FROM shop_open_line INDEXED BY shop_open_line_by_item WHERE shop = ?1 AND item = ?2";
    connection.all(sql, params![shop, item])
}

/// Records the unfulfilled goods of an order that the network has: those with these `ids`.
pub async fn note_imported(desk: &Desk, link: &ShopConnection, ids: &[String], goods: &[Goods]) -> Result<(), Reject> {
    if link.shop.inventory().is_none() {
        return Ok(());
    }
    let (shop, lines) =
        (link.name.clone(), Vec::from_iter(goods.iter().filter(|goods| ids.contains(&goods.id)).cloned()));
    let write = move |connection: &Connection| {
        for Goods { id, item, quantity, .. } in lines {
            let sql = "INSERT INTO shop_open_line (shop, line_id, item, units, imported_ms) VALUES (?1, ?2, ?3, ?4, ?5) \
                       ON CONFLICT (shop, line_id) DO UPDATE SET units = excluded.units";
            connection.execute(sql, params![shop, id, item, quantity, now_ms()])?;
        }
        Ok(())
    };
    desk.writer.run(write).await?;
    link.touch(goods.iter().map(|goods| goods.item.clone()));
    Ok(())
}

/// Sets the open units of lines, and forgets those without any.
pub async fn reduce_lines(desk: &Desk, link: &ShopConnection, lines: Vec<(String, i64)>) -> Result<(), Reject> {
    if lines.is_empty() {
        return Ok(());
    }
    let shop = link.name.clone();
    let write = move |connection: &Connection| {
        for (line_id, units) in lines {
            if units > 0 {
                connection.update("shop_open_line", &["shop", "line_id"], columns! { shop, line_id, units })?;
            } else {
                connection
                    .execute("DELETE FROM shop_open_line WHERE shop = ?1 AND line_id = ?2", params![shop, line_id])?;
            }
        }
        Ok(())
    };
    desk.writer.run(write).await
}

pub fn set_aside_of(connection: &Connection, item: &str) -> Result<Vec<SetAsideRow>, StoreError> {
    connection.all("SELECT * FROM shop_set_aside WHERE item = ?1 ORDER BY shop", params![item])
}

/// Stores the set-aside among all open reservations.
pub async fn sample_set_aside(desk: &Desk, open: &[Reservation]) -> Result<(), Reject> {
    let mut changes: BTreeMap<(String, String), i64> = BTreeMap::new();
    for hold in open {
        let Some(shop) = shop_of(&hold.reservation_id) else { continue };
        for (item, _, units) in held_units(hold) {
            *changes.entry((item.to_owned(), shop.to_owned())).or_default() += units;
        }
    }
    let stored: Vec<SetAsideRow> =
        desk.readers.read(|connection| Ok(connection.all("SELECT * FROM shop_set_aside", params![])?)).await?;
    for SetAsideRow { item, shop, units } in stored {
        if *changes.entry((item.clone(), shop.clone())).or_default() == units {
            changes.remove(&(item, shop));
        }
    }
    if changes.is_empty() {
        return Ok(());
    }
    let write = move |connection: &Connection| {
        for ((item, shop), units) in changes {
            connection.upsert("shop_set_aside", &["item", "shop"], columns! { item, shop, units })?;
        }
        Ok(connection.execute("DELETE FROM shop_set_aside WHERE units = 0", params![])?)
    };
    desk.writer.run(write).await
}
