//! Finds the items whose price in force may have changed, for the channels that keep a copy.

use kit::store::{Connection, StoreError, params};

/// The items of the prices that changed after a version of the list, each with its version, in that order.
pub fn changed_after(connection: &Connection, version: u64, limit: usize) -> Result<Vec<(u64, String)>, StoreError> {
    let sql = "SELECT history, item FROM price WHERE history > ?1 ORDER BY history LIMIT ?2";
    connection.all_with(sql, params![version, limit], |row| Ok((row.get("history")?, row.get("item")?)))
}

/// The items after `after` with a price that begins or ends between two days, which count from 1970-01-01.
pub fn turning_between(
    connection: &Connection,
    days: [i64; 2],
    after: &str,
    limit: usize,
) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT DISTINCT item FROM price WHERE item > ?3 AND withdrawn = 0 \
               AND ((first_day > ?1 AND first_day <= ?2) OR (last_day >= ?1 AND last_day < ?2)) ORDER BY item LIMIT ?4";
    connection.all(sql, params![days[0].min(days[1]), days[0].max(days[1]), after, limit])
}
