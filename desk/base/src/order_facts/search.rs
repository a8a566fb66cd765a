//! Orders in the search index, by the words of their numbers.

use kit::keys::Keys;
use kit::store::search::{Index, Words};
use kit::store::{Connection, StoreError, params};

/// Keys are order numbers.
pub const INDEX: Index = Index::new("order");

/// Orders of one transaction of the backfill.
const BATCH: usize = 500;

fn words(order_id: &str) -> Words {
    Words::default().with(order_id)
}

pub fn add(connection: &Connection, order_id: &str) -> Result<(), StoreError> {
    INDEX.add(connection, order_id, &words(order_id))
}

/// Indexes stored orders, the oldest first: for a common word the index returns the orders that it got last.
pub fn index_batch(connection: &Connection, _: &Keys, after: &str) -> Result<Option<String>, StoreError> {
    let (time, id) = after.split_once(' ').unwrap_or_default();
    let sql = "SELECT placed_ms, order_id FROM placed_order WHERE (placed_ms, order_id) > (?1, ?2) \
               ORDER BY placed_ms, order_id LIMIT ?3";
    let mut last = None;
    connection.each(sql, params![time.parse::<i64>().unwrap_or(i64::MIN), id, BATCH], |row| {
        let order_id: String = row.get("order_id")?;
        last = Some(format!("{} {order_id}", row.get::<i64>("placed_ms")?));
        INDEX.put(connection, &order_id, &words(&order_id))
    })?;
    Ok(last)
}
