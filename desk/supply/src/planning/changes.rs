//! Finds out what must be planned again, from counters that other capabilities keep anyway.
//!
//! Positions are kept in memory, because each start of the desk begins with a full plan.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use desk_base::sales;
use kit::store::{Connection, StoreError, backfills, from_row, params};

use crate::{purchases, suppliers};

/// Inputs of all items. A change starts a full plan.
#[derive(Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Scope {
    today: i64,
    requests: i64,
    /// The states of imports only grow, and so does their sum.
    imports: i64,
    sites: i64,
    promotions: i64,
}

/// The latest change in each table that concerns single items.
#[derive(Clone, Copy, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Heads {
    item: i64,
    movement: i64,
    purchase: i64,
    product: i64,
    price: i64,
    pub supplier: u64,
}

from_row! { Scope { today, requests, imports, sites, promotions } }
from_row! { Heads { item, movement, purchase, product, price, supplier } }

pub fn scope(connection: &Connection, today: i64) -> Result<Scope, StoreError> {
    let sql = "SELECT ?1 AS today, requests, (SELECT coalesce(sum(state), 0) FROM sales_import) AS imports, \
               (SELECT count(*) FROM site_profile) + (SELECT count(*) FROM stock_site WHERE is_lost = 1) AS sites, \
               (SELECT version FROM promotion_state) AS promotions FROM planning_state";
    connection.one(sql, params![today])
}

pub fn request_full_plan(connection: &Connection) -> Result<(), StoreError> {
    connection.execute("UPDATE planning_state SET requests = requests + 1", params![])
}

pub fn heads(connection: &Connection) -> Result<Heads, StoreError> {
    let sql = "SELECT (SELECT coalesce(max(changed), 0) FROM stock_item_change) AS item, \
               (SELECT coalesce(max(id), 0) FROM stock_movement) AS movement, \
               (SELECT coalesce(max(changed), 0) FROM purchase) AS purchase, \
               (SELECT coalesce(max(changed), 0) FROM item_product) AS product, \
               (SELECT coalesce(max(history), 0) FROM price) AS price, ?1 AS supplier";
    connection.one(sql, params![suppliers::revision(connection)?])
}

/// Why a plan would be wrong now.
pub fn obstacle(connection: &Connection) -> Result<Option<&'static str>, StoreError> {
    Ok(if backfills(connection)?.iter().any(|backfill| backfill.capability == "stock") {
        Some("Stock is still being loaded.")
    } else if !purchases::is_complete(connection)? {
        Some("Purchase orders are still being loaded.")
    } else if !sales::is_complete(connection)? {
        Some("Sales are still being loaded.")
    } else {
        None
    })
}

/// Items whose supply, rules or prices have changed.
pub fn changed_items(connection: &Connection, after: Heads) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT item FROM stock_item_change INDEXED BY stock_item_change_order WHERE changed > ?1 \
               UNION ALL SELECT item FROM stock_movement WHERE id > ?2 AND kind NOT IN ('sold', 'shipped', 'picked_up') \
               UNION ALL SELECT item FROM purchase CROSS JOIN purchase_line ON order_id = purchase.id WHERE changed > ?3 \
               UNION ALL SELECT item FROM item_product AS product CROSS JOIN catalog_item AS variant \
               ON variant.product_id = product.product_id WHERE changed > ?4 \
               AND EXISTS (SELECT 1 FROM planning_item WHERE item = variant.item) \
               UNION ALL SELECT item FROM price INDEXED BY price_by_history WHERE history > ?5 \
               AND EXISTS (SELECT 1 FROM planning_item WHERE item = price.item)";
    connection.all(sql, params![after.item, after.movement, after.purchase, after.product, after.price])
}

pub fn sold_items(connection: &Connection, after: Heads) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT item FROM stock_movement WHERE id > ?1 AND kind IN ('sold', 'shipped', 'picked_up')";
    connection.all(sql, params![after.movement])
}

/// Each offer's item, with a hash of its terms and its supplier's. Offers have no counter, so two such sets are compared.
pub type OfferHashes = BTreeSet<(String, u64)>;

pub fn offer_hashes(connection: &Connection) -> Result<OfferHashes, StoreError> {
    let sql = "SELECT item, offer, supplier.changed FROM supplier_item JOIN supplier ON supplier.id = supplier_id";
    let hashes = connection.all_with(sql, params![], |row| {
        let mut hasher = DefaultHasher::new();
        (row.get::<Vec<u8>>("offer")?, row.get::<i64>("changed")?).hash(&mut hasher);
        Ok((row.get("item")?, hasher.finish()))
    })?;
    Ok(hashes.into_iter().collect())
}

/// All items in equal batches of at most about `max_series` items at sites. Sorting by category keeps together the items that share a season.
pub fn batches(connection: &Connection, max_series: usize) -> Result<Vec<Vec<String>>, StoreError> {
    let sql = "SELECT item, coalesce(category_id, '') AS category, (SELECT count(*) FROM stock_level \
               INDEXED BY stock_level_item WHERE item = planned.item) + 1 AS series FROM (\
               SELECT item FROM stock_level WHERE node = '' UNION SELECT item FROM planning_rule WHERE item <> '' \
               UNION SELECT item FROM planning_item) AS planned \
               LEFT JOIN catalog_item USING (item) LEFT JOIN item_product USING (product_id)";
    let rows = connection
        .all_with(sql, params![], |row| Ok(((row.get("category")?, row.get("item")?), row.get("series")?)))?;
    let items: BTreeMap<(String, String), usize> = rows.into_iter().collect();
    let total: usize = items.values().sum();
    let (count, mut taken) = (total.div_ceil(max_series), 0);
    let mut batches = vec![Vec::new(); count];
    for ((_, item), series) in items {
        batches[taken * count / total].push(item);
        taken += series;
    }
    Ok(batches)
}
