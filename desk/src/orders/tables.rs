//! Queries on orders: their facts, and search.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_desk_core::story::{Told, Words, story, track};
use stockmesh_proto::desk::v1::OrderStory;
use stockmesh_types::{OrderId, Reason, Reject};

use super::tracking;
use crate::keys::Keys;
use crate::store::{Connection, Stop, StoreError, from_row, params};
use crate::{customers, shipping};

/// Maximum matching customers whose orders one search looks at.
const MOST_CUSTOMERS: usize = 100;

/// An order in a list, with its position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrderRow {
    pub order_id: String,
    pub placed_ms: i64,
    pub channel: String,
    pub customer: String,
}

from_row! { OrderRow { order_id, placed_ms, channel, customer } }
from_row! { |row| Told { participant, epoch, seq, body: row.message("body")? } }

/// Facts of an order, in the order of arrival.
pub fn facts(connection: &Connection, order_id: &str) -> Result<Vec<Told>, StoreError> {
    let sql = "SELECT participant, epoch, fact.seq AS seq, body FROM order_fact JOIN fact ON fact.id = order_fact.fact \
               JOIN feed ON feed.id = fact.feed WHERE order_id = ?1 ORDER BY fact.id";
    connection.all(sql, params![order_id])
}

/// An order's story, from its facts and tracking data; `None`: no fact says that it was placed.
///
/// # Errors
/// See [`StoreError`].
pub fn story_of(connection: &Connection, order_id: &str, words: &Words<'_>) -> Result<Option<OrderStory>, StoreError> {
    let mut told = story(facts(connection, order_id)?, words);
    if let Some(told) = &mut told {
        track(told, &shipping::tracks(connection, order_id)?, words, "");
    }
    Ok(told)
}

/// Orders that match a query and were placed before a list position, the latest first. An empty query matches all.
pub fn find(
    connection: &Connection,
    keys: &Keys,
    query: &str,
    before: Option<&(i64, String)>,
    size: usize,
) -> Result<Vec<OrderRow>, StoreError> {
    let (time, id) = before.map_or((i64::MAX, ""), |(time, id)| (*time, id.as_str()));
    let rows = |condition: &str, value: &str| -> Result<Vec<OrderRow>, StoreError> {
        let sql = format!(
            "SELECT * FROM placed_order WHERE {condition} AND (placed_ms, order_id) < (?2, ?3) \
             ORDER BY placed_ms DESC, order_id DESC LIMIT ?4"
        );
        connection.all(&sql, params![value, time, id, size])
    };
    let query = query.trim();
    if query.is_empty() {
        return rows("?1 = ''", "");
    }
    let mut found = rows("order_id = ?1", query)?;
    let number = tracking(query);
    if !number.is_empty() {
        let of = "order_id IN (SELECT order_id FROM order_tracking WHERE tracking = ?1)";
        found.extend(rows(of, &number)?);
        // The node did not know the number yet when the parcel left.
        for order_id in shipping::orders_with(connection, &number)? {
            found.extend(rows("order_id = ?1", &order_id)?);
        }
    }
    for customer in customers::references(connection, keys, query)?.iter().take(MOST_CUSTOMERS) {
        found.extend(rows("customer = ?1", customer)?);
    }
    found.sort_by(|one, other| (other.placed_ms, &other.order_id).cmp(&(one.placed_ms, &one.order_id)));
    let mut seen = BTreeSet::new();
    found.retain(|row| seen.insert(row.order_id.clone()));
    found.truncate(size);
    Ok(found)
}

/// Reference of the customer of an order, empty where it names none; `None`: no such order is known.
///
/// # Errors
/// See [`StoreError`].
pub fn customer_of(connection: &Connection, order_id: &str) -> Result<Option<String>, StoreError> {
    connection.optional("SELECT customer FROM placed_order WHERE order_id = ?1", params![order_id])
}

/// The refusal for an order unknown to the desk.
#[must_use]
pub fn unknown(order_id: &OrderId) -> Reject {
    Reject::new(Reason::UnknownOrder, format!("no order {order_id} is known here")).field("order_id")
}

/// Refuses an order unknown to the desk. Used when a list has no rows for an order. An empty id means all orders.
///
/// # Errors
/// [`Reason::UnknownOrder`], [`Reason::InvalidId`].
pub fn check_known(connection: &Connection, order_id: &str) -> Result<(), Stop> {
    if order_id.is_empty() {
        return Ok(());
    }
    let order_id = OrderId::new(order_id).map_err(|reject| reject.field("order_id"))?;
    let known = customer_of(connection, order_id.as_str())?;
    Ok(known.map(drop).ok_or_else(|| unknown(&order_id))?)
}

/// An order's customer reference and sales channel.
///
/// # Errors
/// See [`StoreError`].
pub fn customer_and_channel(connection: &Connection, order_id: &str) -> Result<Option<(String, String)>, StoreError> {
    let sql = "SELECT customer, channel FROM placed_order WHERE order_id = ?1";
    connection.optional_with(sql, params![order_id], |row| Ok((row.get("customer")?, row.get("channel")?)))
}

/// Whether any order of this customer satisfies a predicate. The latest order is checked first.
///
/// # Errors
/// See [`StoreError`].
pub fn any_of_customer(
    connection: &Connection,
    customer: &str,
    is_wanted: impl Fn(&str) -> Result<bool, StoreError>,
) -> Result<bool, StoreError> {
    let sql = "SELECT order_id FROM placed_order WHERE customer = ?1 ORDER BY placed_ms DESC";
    let mut is_found = false;
    connection.each_while(sql, params![customer], &mut |row| {
        is_found = is_wanted(&row.get::<String>("order_id")?)?;
        Ok(!is_found)
    })?;
    Ok(is_found)
}

/// Orders that name a customer by this reference.
///
/// # Errors
/// See [`StoreError`].
pub fn of_customer(connection: &Connection, customer: &str) -> Result<Vec<String>, StoreError> {
    connection.all("SELECT order_id FROM placed_order WHERE customer = ?1", params![customer])
}

/// Whether some units of an order are neither shipped nor cancelled; `None`: no fact says that it was placed.
///
/// # Errors
/// See [`StoreError`].
pub fn is_open(connection: &Connection, order_id: &str) -> Result<Option<bool>, StoreError> {
    let words = Words { items: &BTreeMap::new(), day_of: &|_| String::new() };
    let story = story(facts(connection, order_id)?, &words);
    Ok(story.map(|story| story.lines.iter().any(|line| line.left + line.cancelled < line.ordered)))
}

/// Orders placed in a time range that name a customer, each with its customer.
///
/// # Errors
/// See [`StoreError`].
pub fn placed_between(connection: &Connection, from_ms: i64, to_ms: i64) -> Result<Vec<(String, String)>, StoreError> {
    let sql = "SELECT order_id, customer FROM placed_order WHERE placed_ms BETWEEN ?1 AND ?2 AND customer != '' \
               ORDER BY placed_ms, order_id";
    connection.all_with(sql, params![from_ms, to_ms], |row| Ok((row.get("order_id")?, row.get("customer")?)))
}

/// Numbers of stored orders and facts.
///
/// # Errors
/// See [`StoreError`].
pub fn counts(connection: &Connection) -> Result<(u64, u64), StoreError> {
    let orders = connection.one("SELECT orders FROM placed_count", params![])?;
    // The last row: counting a million takes a while.
    Ok((orders, connection.one("SELECT coalesce(max(id), 0) FROM fact", params![])?))
}

#[cfg(test)]
mod tests {
    use super::super::{MIGRATIONS, Orders};
    use super::*;
    use crate::capability::Capability;
    use crate::store::columns;
    use crate::store::history::{History, ROWS};

    #[test]
    fn orders_are_counted_once_and_without_reading_them() {
        let history = History::of(&format!(
            "DROP TRIGGER placed_once; DROP TABLE placed_count;
             INSERT INTO placed_order SELECT 'o-' || n, n, 'web', '' FROM series;
             {}
             INSERT OR REPLACE INTO placed_order VALUES ('o-1', 2, 'web', ''), ('new', 2, 'web', '');",
            MIGRATIONS[1]
        ));
        let again = columns! { order_id: "o-2", placed_ms: 2, channel: "web", customer: "" };
        history.open().upsert("placed_order", &["order_id"], again).unwrap();
        assert_eq!(history.little(counts).0, ROWS + 1);
        Orders.reset(&history.open()).unwrap();
        assert_eq!(history.little(counts).0, 0);
    }
}
