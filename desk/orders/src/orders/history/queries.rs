//! Queries that join orders with their parcels and customers.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use desk_base::order_facts::{self, facts, tracking};
use kit::keys::Keys;
use kit::store::search::Match;
use kit::store::{Connection, StoreError, from_row, params, to_json};
use stockmesh_desk_core::story::{Words, story, track};
use stockmesh_proto::desk::v1::OrderStory;

use crate::{customers, shipping};

/// Maximum orders that one search finds by parts of their numbers.
const MOST_BY_NUMBER: usize = 1_000;
/// A search with this many exactly matching customers looks for no others.
const MOST_CUSTOMERS: usize = 100;

// Ranks of a match, the best first. Page tokens hold them.
const NUMBER: u8 = 0;
/// The number in another case, a tracking number, or a customer's reference, e-mail address, phone number or whole words of the name.
const EXACT: u8 = 1;
const WORDS_OF_NUMBER: u8 = 2;
const PART_OF_NUMBER: u8 = 3;
const PART_OF_CUSTOMER: u8 = 4;

/// The place of an order in a search's results.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Position {
    pub rank: u8,
    pub placed_ms: i64,
    pub order_id: String,
}

impl Position {
    fn sort_key(&self) -> (u8, Reverse<(i64, &str)>) {
        (self.rank, Reverse((self.placed_ms, self.order_id.as_str())))
    }
}

/// An order in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrderRow {
    pub position: Position,
    pub channel: String,
    pub customer: String,
}

from_row! { |row| Position { rank: NUMBER, placed_ms, order_id } }
from_row! { |row| OrderRow { position: row.read()?, channel, customer } }

/// An order's story, from its facts and tracking data; `None`: no fact says that it was placed.
pub fn story_of(connection: &Connection, order_id: &str, words: &Words<'_>) -> Result<Option<OrderStory>, StoreError> {
    let mut told = story(facts(connection, order_id)?, words);
    if let Some(told) = &mut told {
        track(told, &shipping::tracks(connection, order_id)?, words, "");
    }
    Ok(told)
}

/// Orders that match a query and come after a position: the best matches first, and equal ones the latest first. An empty query matches all.
pub fn find(
    connection: &Connection,
    keys: &Keys,
    query: &str,
    after: Option<&Position>,
    size: usize,
) -> Result<Vec<OrderRow>, StoreError> {
    let latest = |condition: &str, value: &str, rank: u8, limit: usize| -> Result<Vec<OrderRow>, StoreError> {
        let last = after.filter(|last| last.rank == rank);
        let (time, id) = last.map_or((i64::MAX, ""), |last| (last.placed_ms, last.order_id.as_str()));
        let sql = format!(
            "SELECT * FROM placed_order WHERE {condition} AND (placed_ms, order_id) < (?2, ?3) \
             ORDER BY placed_ms DESC, order_id DESC LIMIT ?4"
        );
        connection.all(&sql, params![value, time, id, limit])
    };
    let query = query.trim();
    if query.is_empty() {
        return latest("?1 = ''", "", NUMBER, size);
    }
    let (by_number, by_customer) = (ranked_orders(connection, query)?, ranked_customers(connection, keys, query)?);
    let sql = "SELECT * FROM placed_order WHERE order_id IN (SELECT value FROM json_each(?1))";
    let mut found: Vec<OrderRow> = connection.all(sql, params![to_json(&by_number.keys().collect::<Vec<_>>())?])?;
    let numbered = found.len();
    for (customer, rank) in by_customer.iter().filter(|(_, rank)| after.is_none_or(|last| last.rank <= **rank)) {
        // These may move to a better rank, and so to an earlier page.
        let twice = found[..numbered].iter().filter(|row| row.customer == *customer).count();
        found.extend(latest("customer = ?1", customer, *rank, size + twice)?);
    }
    for OrderRow { position, customer, .. } in &mut found {
        let ranks = by_number.get(position.order_id.as_str()).into_iter().chain(by_customer.get(customer.as_str()));
        position.rank = ranks.copied().fold(PART_OF_CUSTOMER, u8::min);
    }
    found.retain(|row| after.is_none_or(|last| row.position.sort_key() > last.sort_key()));
    found.sort_by(|one, other| one.position.sort_key().cmp(&other.position.sort_key()));
    found.dedup();
    found.truncate(size);
    Ok(found)
}

/// Ranks of the orders that a query may mean by their number or a tracking number.
fn ranked_orders(connection: &Connection, query: &str) -> Result<BTreeMap<String, u8>, StoreError> {
    let mut ranks = BTreeMap::new();
    for (order_id, quality) in order_facts::INDEX.find(connection, query, MOST_BY_NUMBER)? {
        let rank = match quality {
            _ if order_id.eq_ignore_ascii_case(query) => EXACT,
            Match::Whole => WORDS_OF_NUMBER,
            Match::Part => PART_OF_NUMBER,
        };
        ranks.insert(order_id, rank);
    }
    let number = tracking(query);
    if !number.is_empty() {
        let sql = "SELECT order_id FROM order_tracking WHERE tracking = ?1";
        let mut tracked: Vec<String> = connection.all(sql, params![number])?;
        // The node did not know the number yet when the parcel left.
        tracked.extend(shipping::orders_with(connection, &number)?);
        ranks.extend(tracked.into_iter().map(|order_id| (order_id, EXACT)));
    }
    // The index may not have an old order yet.
    ranks.insert(query.to_owned(), NUMBER);
    Ok(ranks)
}

/// Ranks of the customer references that a query may mean.
fn ranked_customers(connection: &Connection, keys: &Keys, query: &str) -> Result<BTreeMap<String, u8>, StoreError> {
    let exact = customers::references(connection, keys, query)?;
    let mut ranks = BTreeMap::new();
    if exact.len() < MOST_CUSTOMERS {
        let by_parts = customers::references_by_parts(connection, keys, query)?;
        ranks.extend(by_parts.into_iter().map(|reference| (reference, PART_OF_CUSTOMER)));
    }
    ranks.extend(exact.into_iter().map(|reference| (reference, EXACT)));
    Ok(ranks)
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::Capability;
    use kit::store::Store;
    use stockmesh_proto::desk::v1::CustomerDetails;

    use super::*;

    #[test]
    fn orders_from_before_the_index_come_by_rank_and_once_on_pages_of_any_size() {
        let dir = tempfile::tempdir().unwrap();
        let keys = Keys::open(&dir.path().join("key")).unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        let sql = "INSERT INTO placed_order (order_id, placed_ms, channel, customer) VALUES \
                   ('1002', 1, 'web', ''), ('SHOP-1002', 2, 'web', ''), ('SHOP-10021', 9, 'web', 'c-1'), \
                   ('SHOP-10022', 8, 'web', 'c-1'), ('SHOP-7', 7, 'web', 'c-1'), ('SHOP-8', 6, 'web', 'c-1'), \
                   ('SHOP-21002', 5, 'web', ''), ('SENT', 4, 'web', ''); \
                   INSERT INTO order_tracking (tracking, order_id) VALUES ('1002', 'SENT');";
        connection.execute_batch(sql).unwrap();
        let phone = "01632 961002".to_owned();
        let details = CustomerDetails { name: "Anna Müller".to_owned(), phone, ..CustomerDetails::default() };
        customers::put(connection, &keys, "c-1", &details, 1).unwrap();
        let found = |query: &str, size: usize| {
            let mut rows: Vec<OrderRow> = Vec::new();
            loop {
                let page = find(connection, &keys, query, rows.last().map(|row| &row.position), size).unwrap();
                if page.is_empty() {
                    return rows.into_iter().map(|row| row.position.order_id).collect::<Vec<_>>();
                }
                rows.extend(page);
            }
        };
        assert_eq!(found("SHOP-1002", 10), ["SHOP-1002"], "a whole number needs no index");

        let last = order_facts::index_batch(connection, &keys, "").unwrap().unwrap();
        assert_eq!(order_facts::index_batch(connection, &keys, &last).unwrap(), None);
        for size in [1, 2, 10] {
            let by_rank = ["1002", "SENT", "SHOP-1002", "SHOP-10021", "SHOP-10022", "SHOP-7", "SHOP-8"];
            assert_eq!(found("1002", size), by_rank, "pages of {size}");
            assert_eq!(found("shop-1002", size), ["SHOP-1002", "SHOP-10021", "SHOP-10022"]);
            assert_eq!(found("muell", size), ["SHOP-10021", "SHOP-10022", "SHOP-7", "SHOP-8"]);
            assert_eq!(found("", size).len(), 8);
        }
        order_facts::OrderFacts.reset(connection).unwrap();
        assert!(order_facts::INDEX.find(connection, "shop", 1).unwrap().is_empty());
    }
}
