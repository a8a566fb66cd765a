//! Refunds that a marketplace paid to its buyers. Its orders don't show them, so they are known only from a settlement.
//!
//! A refund of an order that the network shipped is stored, and added to the order at each reading. It is then booked like any shop's own.

use std::collections::BTreeMap;
use std::sync::Arc;

use desk_orders::orders::shop_sync::tables;
use kit::Desk;
use kit::keys::hex;
use kit::store::{Connection, columns, from_row, params};
use stockmesh_desk_core::shops::{InShop, RefundedLine, ShopRefund};
use stockmesh_formats::payouts::SettledOrder;
use stockmesh_types::Reject;

use super::orders::Failure;
use super::port::ShopError;
use super::{ShopConnection, warehouse};

pub const MIGRATION: &str = "
CREATE TABLE shop_settled_refund (
    shop TEXT NOT NULL,
    id TEXT NOT NULL,                  -- of the order in its shop
    settlement TEXT NOT NULL,
    goods TEXT NOT NULL,               -- the shop's id of the line
    minor INTEGER NOT NULL,
    PRIMARY KEY (shop, id, settlement, goods)
) STRICT, WITHOUT ROWID;
";

/// Bytes of a refund's id.
const ID_BYTES: usize = 8;

struct RefundRow {
    settlement: String,
    goods: String,
    minor: i64,
}

from_row! { RefundRow { settlement, goods, minor } }

/// Has a settlement's refunds booked, and any sale of the marketplace's warehouses that was missed. Refused ones stay as its differences.
pub async fn book(
    desk: &Arc<Desk>,
    link: &ShopConnection,
    settlement: &str,
    orders: BTreeMap<String, SettledOrder>,
) -> Result<(), ShopError> {
    let follows_warehouses = !warehouse::site_id(link).is_empty();
    for (id, SettledOrder { is_from_its_warehouse, refunds }) in orders {
        let booked = match is_from_its_warehouse {
            true if follows_warehouses => warehouse::sales::settle(desk, link, settlement, &id, refunds).await,
            false if !refunds.is_empty() => store(desk, link, settlement, &id, refunds).await.map_err(Failure::from),
            _ => Ok(()),
        };
        match booked {
            Ok(()) => {}
            Err(Failure::Order(why)) => {
                tracing::info!(shop = link.name, order = id, why, "a settled order is not booked")
            }
            Err(Failure::Shop(why) | Failure::Network(why)) => return Err(ShopError::Silent(why)),
        }
    }
    Ok(())
}

async fn store(
    desk: &Desk,
    link: &ShopConnection,
    settlement: &str,
    id: &str,
    refunds: BTreeMap<String, i64>,
) -> Result<(), Reject> {
    let (shop, settlement, id) = (link.name.clone(), settlement.to_owned(), id.to_owned());
    let write = move |connection: &Connection| {
        for (goods, minor) in refunds {
            connection.upsert(
                "shop_settled_refund",
                &["shop", "id", "settlement", "goods"],
                columns! { shop, id, settlement, goods, minor },
            )?;
        }
        Ok(tables::recheck(connection, &shop, &id)?)
    };
    desk.writer.run(write).await
}

/// Adds an order's stored refunds, one for each settlement.
pub async fn add_to(desk: &Desk, link: &ShopConnection, id: &str, shop: &mut InShop) -> Result<(), Reject> {
    let Some(details) = shop.details.as_mut().filter(|_| link.shop.marketplace().is_some()) else { return Ok(()) };
    let sql = "SELECT settlement, goods, minor FROM shop_settled_refund WHERE shop = ?1 AND id = ?2 ORDER BY settlement, goods";
    let (name, order) = (link.name.clone(), id.to_owned());
    let rows: Vec<RefundRow> =
        desk.readers.read(move |connection| Ok(connection.all(sql, params![name, order])?)).await?;
    for rows in rows.chunk_by(|one, other| one.settlement == other.settlement) {
        let known = rows.iter().filter(|row| shop.lines.contains_key(&row.goods));
        details.refunds.push(ShopRefund {
            // The network's refunds have one range of ids for all orders.
            id: hex(&desk.keys.word(&format!("refund {} {id}", rows[0].settlement))[..ID_BYTES]),
            minor: rows.iter().map(|row| row.minor).sum(),
            lines: known
                .map(|row| RefundedLine { id: row.goods.clone(), minor: row.minor, ..RefundedLine::default() })
                .collect(),
            has_delivery: rows.iter().any(|row| !shop.lines.contains_key(&row.goods)),
            ..ShopRefund::default()
        });
    }
    Ok(())
}
