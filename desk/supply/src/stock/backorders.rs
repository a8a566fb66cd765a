//! Copies the units for which orders wait from the table `order_backorder` of the capability `orders::list`.
//!
//! Must not know: the orders.

use kit::Desk;
use kit::jobs::{Cause, Pace};
use kit::store::{Connection, StoreError, from_row, params};
use stockmesh_types::Quantity;

use super::tables::write_in_batches;
use super::{levels, supply};

/// Items in one transaction.
const BATCH: usize = 200;

pub struct BackorderedItem {
    item: String,
    units: Quantity,
}

from_row! { BackorderedItem { item, units } }

pub async fn copy(desk: &Desk) -> Result<Pace, Cause> {
    let items = desk.readers.read(|connection| Ok(changed(connection)?)).await?;
    write_in_batches(desk, items, BATCH, put).await?;
    Ok(Pace::Idle)
}

/// The items whose waiting units differ from their copy.
pub fn changed(connection: &Connection) -> Result<Vec<BackorderedItem>, StoreError> {
    let sql = "SELECT item, sum(waiting) AS units FROM (SELECT item, units AS waiting, 0 AS copied FROM order_backorder \
               UNION ALL SELECT item, 0, backordered FROM stock_level INDEXED BY stock_level_backordered \
               WHERE backordered > 0) AS figures GROUP BY item HAVING sum(waiting) <> sum(copied)";
    connection.all(sql, params![])
}

pub fn put(connection: &Connection, row: &BackorderedItem) -> Result<(), StoreError> {
    supply::mark_changed(connection, &row.item)?;
    levels::set_backordered(connection, &row.item, row.units)
}
