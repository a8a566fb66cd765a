//! Queries on orders: their facts, and search.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::{Connection, OptionalExtension, params};
use stockmesh_desk_core::story::{Told, Words, story, track};
use stockmesh_proto::desk::v1::OrderStory;
use stockmesh_types::{OrderId, Reason, Reject};

use super::tracking;
use crate::keys::Keys;
use crate::store::{Stop, StoreError, body_of, signed, unsigned};
use crate::{customers, shipping};

/// Maximum matching customers whose orders one search looks at.
const MOST_CUSTOMERS: usize = 100;

/// An order in a list, with its position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    pub order_id: String,
    pub placed_ms: i64,
    pub channel: String,
    pub customer: String,
}

/// Facts of an order, in the order of arrival.
pub fn facts(connection: &Connection, order_id: &str) -> Result<Vec<Told>, StoreError> {
    let mut statement = connection.prepare_cached(
        "SELECT participant, epoch, fact.seq, body FROM order_fact JOIN fact ON fact.id = order_fact.fact \
         JOIN feed ON feed.id = fact.feed WHERE order_id = ?1 ORDER BY fact.id",
    )?;
    let mut rows = statement.query([order_id])?;
    let mut told = Vec::new();
    while let Some(row) = rows.next()? {
        told.push(Told {
            participant: row.get(0)?,
            epoch: unsigned(row.get(1)?),
            seq: unsigned(row.get(2)?),
            body: body_of(&row.get::<_, Vec<u8>>(3)?)?,
        });
    }
    Ok(told)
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

fn rows(
    connection: &Connection,
    condition: &str,
    value: &str,
    before: Option<&(i64, String)>,
    size: usize,
) -> Result<Vec<Row>, StoreError> {
    let sql = format!(
        "SELECT order_id, placed_ms, channel, customer FROM placed_order WHERE {condition} \
         AND (placed_ms, order_id) < (?2, ?3) ORDER BY placed_ms DESC, order_id DESC LIMIT ?4"
    );
    let (time, id) = before.map_or((i64::MAX, ""), |(time, id)| (*time, id.as_str()));
    let mut statement = connection.prepare_cached(&sql)?;
    let rows = statement.query_map(params![value, time, id, signed(size as u64)], |row| {
        Ok(Row { order_id: row.get(0)?, placed_ms: row.get(1)?, channel: row.get(2)?, customer: row.get(3)? })
    })?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Orders that match a query and were placed before a list position, the latest first. An empty query matches all.
pub fn find(
    connection: &Connection,
    keys: &Keys,
    query: &str,
    before: Option<&(i64, String)>,
    size: usize,
) -> Result<Vec<Row>, StoreError> {
    let query = query.trim();
    if query.is_empty() {
        return rows(connection, "?1 = ''", "", before, size);
    }
    let mut found = rows(connection, "order_id = ?1", query, before, size)?;
    let number = tracking(query);
    if !number.is_empty() {
        let of = "order_id IN (SELECT order_id FROM order_tracking WHERE tracking = ?1)";
        found.extend(rows(connection, of, &number, before, size)?);
        // The node did not know the number yet when the parcel left.
        for order_id in shipping::orders_with(connection, &number)? {
            found.extend(rows(connection, "order_id = ?1", &order_id, before, size)?);
        }
    }
    for customer in customers::references(connection, keys, query)?.iter().take(MOST_CUSTOMERS) {
        found.extend(rows(connection, "customer = ?1", customer, before, size)?);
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
    let sql = "SELECT customer FROM placed_order WHERE order_id = ?1";
    Ok(connection.prepare_cached(sql)?.query_row([order_id], |row| row.get(0)).optional()?)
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
    Ok(connection.prepare_cached(sql)?.query_row([order_id], |row| Ok((row.get(0)?, row.get(1)?))).optional()?)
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
    let mut statement = connection.prepare_cached(sql)?;
    let mut rows = statement.query([customer])?;
    while let Some(row) = rows.next()? {
        if is_wanted(&row.get::<_, String>(0)?)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Orders that name a customer by this reference.
///
/// # Errors
/// See [`StoreError`].
pub fn of_customer(connection: &Connection, customer: &str) -> Result<Vec<String>, StoreError> {
    let mut statement = connection.prepare_cached("SELECT order_id FROM placed_order WHERE customer = ?1")?;
    let rows = statement.query_map([customer], |row| row.get(0))?;
    Ok(rows.collect::<Result<_, _>>()?)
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
    let mut statement = connection.prepare_cached(
        "SELECT order_id, customer FROM placed_order WHERE placed_ms BETWEEN ?1 AND ?2 AND customer != '' \
         ORDER BY placed_ms, order_id",
    )?;
    let rows = statement.query_map([from_ms, to_ms], |row| Ok((row.get(0)?, row.get(1)?)))?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Numbers of stored orders and facts.
///
/// # Errors
/// See [`StoreError`].
pub fn counts(connection: &Connection) -> Result<(u64, u64), StoreError> {
    let count = |sql: &str| connection.query_row(sql, [], |row| row.get(0));
    // The last row: counting a million takes a while.
    Ok((unsigned(count("SELECT orders FROM placed_count")?), unsigned(count("SELECT coalesce(max(id), 0) FROM fact")?)))
}

#[cfg(test)]
mod tests {
    use super::super::{Orders, TABLES};
    use super::*;
    use crate::capability::Capability;
    use crate::store::history::{History, ROWS};

    #[test]
    fn orders_are_counted_once_and_without_reading_them() {
        let history = History::of(&format!(
            "DROP TRIGGER placed_once; DROP TABLE placed_count;
             INSERT INTO placed_order SELECT 'o-' || n, n, 'web', '' FROM series;
             {}
             INSERT OR REPLACE INTO placed_order VALUES ('o-1', 2, 'web', ''), ('new', 2, 'web', '');",
            TABLES[1]
        ));
        assert_eq!(history.little(counts).0, ROWS + 1);
        Orders.forget(&history.open()).unwrap();
        assert_eq!(history.little(counts).0, 0);
    }
}
