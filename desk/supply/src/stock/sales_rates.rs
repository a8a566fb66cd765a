//! Copies the sales of the last 28 days from the table `sales_rate` of the capability `sales`.
//!
//! A copy lets lists sort by cover with an index, and keeps `apply` to its own tables. Must not know: the definition of a sale.

use desk_catalog::items::catalog;
use kit::Desk;
use kit::jobs::{Cause, Pace};
use kit::store::{Connection, StoreError, from_row, params, to_json};
use stockmesh_types::{NodeId, Quantity};

use super::levels;
use super::tables::{cursor, set_cursor};

const CURSOR: &str = "rates";
/// Rates in one transaction.
const BATCH: usize = 200;

pub struct SalesRate {
    item: String,
    node: String,
    units: Quantity,
    changed: i64,
}

from_row! { SalesRate { item, node, units, changed } }

pub async fn copy(desk: &Desk) -> Result<Pace, Cause> {
    let rates = desk.readers.read(|connection| Ok(changed(connection)?)).await?;
    let pace = Pace::now_or_idle(rates.len() == BATCH);
    if !rates.is_empty() {
        desk.writer.run(move |connection| Ok(put(connection, &rates)?)).await?;
    }
    Ok(pace)
}

/// The next rates that changed since they were copied.
pub fn changed(connection: &Connection) -> Result<Vec<SalesRate>, StoreError> {
    let (changed, item, node): (i64, String, String) =
        serde_json::from_str(&cursor(connection, CURSOR)?).unwrap_or_default();
    let sql = "SELECT item, node, units, changed FROM sales_rate WHERE (changed, item, node) > (?1, ?2, ?3) \
               ORDER BY changed, item, node LIMIT ?4";
    connection.all(sql, params![changed, item, node, BATCH])
}

pub fn put(connection: &Connection, rates: &[SalesRate]) -> Result<(), StoreError> {
    // A total is the sum of its sites, so sales without a site count nowhere.
    for rate in rates.iter().filter(|rate| NodeId::check(&rate.node).is_ok()) {
        // Imported history may name SKUs that are no items. A level proves an item that the catalogue's copy still lacks.
        let has_level = levels::get(connection, &rate.item, levels::ALL_SITES)?.is_some();
        if has_level || !catalog::names(connection, [&rate.item])?.is_empty() {
            levels::update(connection, &rate.item, &rate.node, |level| level.sold = rate.units.max(0))?;
        }
    }
    let Some(last) = rates.last() else { return Ok(()) };
    set_cursor(connection, CURSOR, &to_json(&(last.changed, &last.item, &last.node))?)
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::store::Store;

    use super::*;

    #[test]
    fn sales_of_a_sku_that_is_no_item_make_nothing_out_of_stock() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        connection.execute_batch("INSERT INTO catalog_item (item, name) VALUES ('MUG', 'Mug')").unwrap();
        let rate = |item: &str| SalesRate { item: item.to_owned(), node: "dc".to_owned(), units: 28, changed: 1 };
        put(connection, &[rate("MUG"), rate("OLD")]).unwrap();
        assert_eq!(levels::counts(connection, "dc").unwrap().out_of_stock, 1);
        assert!(levels::get(connection, "OLD", "dc").unwrap().is_none());
    }
}
