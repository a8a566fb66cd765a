//! Takes over the items that reach the coordinator by other ways. A new one becomes a product of its own; the coordinator's values win.

use kit::store::{Connection, StoreError, params};
use stockmesh_desk_core::items::{Product, differences};

use super::{category_sync, history, products};
use crate::items::catalog;

/// An empty product whose id is the SKU, or the SKU with a number if that is taken.
fn new_product(connection: &Connection, item: &str) -> Result<Product, StoreError> {
    let (mut product, mut number) = (products::load(connection, item)?, 1);
    while product.version > 0 {
        number += 1;
        product = products::load(connection, &format!("{item}-{number}"))?;
    }
    Ok(product)
}

/// Merges up to `limit` items. Returns whether there were any.
pub(super) fn merge(connection: &Connection, limit: usize, now_ms: i64) -> Result<bool, StoreError> {
    let sql =
        "SELECT item FROM catalog_item INDEXED BY catalog_item_unmerged WHERE unmerged = 1 ORDER BY list_page LIMIT ?1";
    let items: Vec<String> = connection.all(sql, params![limit])?;
    for item in &items {
        connection.execute("UPDATE catalog_item SET unmerged = 0 WHERE item = ?1", params![item])?;
        let before = match products::product_id_of(connection, item)? {
            Some(product_id) => products::load(connection, &product_id)?,
            None => new_product(connection, item)?,
        };
        if before.values.has("category") {
            category_sync::queue(connection, item)?;
        }
        let mut after = before.clone();
        match catalog::record(connection, item)? {
            Some(record) => after.merge(&record),
            None => after.lose(item),
        }
        if after != before {
            products::save(connection, &before, &after)?;
            history::record(connection, &after.id, &differences(&before, &[], &after), None, now_ms)?;
        }
    }
    Ok(!items.is_empty())
}
