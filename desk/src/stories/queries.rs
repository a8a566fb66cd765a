//! Queries that join orders with their parcels and customers.

use std::collections::BTreeSet;

use kit::keys::Keys;
use kit::store::{Connection, StoreError, from_row, params};
use stockmesh_desk_core::story::{Words, story, track};
use stockmesh_proto::desk::v1::OrderStory;

use crate::orders::{facts, tracking};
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

/// An order's story, from its facts and tracking data; `None`: no fact says that it was placed.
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
