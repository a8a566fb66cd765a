//! Builds the rows of queued orders, and keeps views and totals in step with them.
//!
//! Rows are built on a reader, so the writer's work for an order does not grow with its facts. An order stays queued if a fact arrives meanwhile.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use desk_base::order_facts::facts;
use kit::Desk;
use kit::fleet::Lane;
use kit::jobs::{Cause, Pace, Task};
use kit::store::{Connection, Row, StoreError, columns, params, to_json};
use prost::Message;
use stockmesh_desk_core::order_list::fulfilment::{Fulfilment, fulfilment};
use stockmesh_desk_core::order_list::{backorders, has_returns, listed_order};
use stockmesh_office_proto::v1::{ListedOrder, OrderListView};
use stockmesh_service::clock::now_ms;
use stockmesh_types::BusinessDate;

use super::fulfilments;

const INTERVAL: Duration = Duration::from_millis(250);
/// Orders of one transaction.
const BATCH: usize = 200;
/// Pause after building a row, for each fact of the order. While an order keeps changing, its builds thus take a fixed share of the time, however
/// large it grows: n facts don't cost n².
const REST_MS_PER_FACT: usize = 10;
/// Due day of an order without one. Lists are paged by key, which can't be null.
const NO_DUE_DAY: i64 = 2_147_483_647;

/// A queued order, as one snapshot had it.
pub(super) struct BuiltRow {
    order_id: String,
    fact: i64,
    /// `None`: it is not placed yet.
    order: Option<ListedOrder>,
    /// Units that wait for stock, by item.
    waiting: BTreeMap<String, i64>,
    fulfilment: Option<Fulfilment>,
    has_returns: bool,
    rest_ms: usize,
}

pub(super) fn task(desk: &Arc<Desk>) -> Task {
    Task::periodic("order list", INTERVAL, Arc::clone(desk), |desk| Box::pin(turn(desk))).in_lane(Lane::Jobs)
}

async fn turn(desk: &Arc<Desk>) -> Result<Pace, Cause> {
    let read = |connection: &Connection| {
        Ok((build(connection, now_ms())?, connection.exists("SELECT 1 FROM order_queue", params![])?))
    };
    // An order may be queued and resting.
    let (rows, has_queued) = desk.readers.read(read).await?;
    let pace = if has_queued { Pace::now_if(rows.len() == BATCH) } else { Pace::Idle };
    if !rows.is_empty() {
        desk.writer.run(move |connection| Ok(store(connection, &rows, now_ms())?)).await?;
    }
    Ok(pace)
}

/// Builds the rows of the next queued orders that are not resting.
pub(super) fn build(connection: &Connection, now_ms: i64) -> Result<Vec<BuiltRow>, StoreError> {
    let sql = "SELECT order_id, fact FROM order_queue INDEXED BY order_queue_by_fact WHERE NOT EXISTS ( \
               SELECT 1 FROM order_row WHERE order_row.order_id = order_queue.order_id \
               AND ?1 BETWEEN built_ms AND built_ms + rest_ms) ORDER BY fact DESC LIMIT ?2";
    let queued: Vec<(String, i64)> =
        connection.all_with(sql, params![now_ms, BATCH], |row| Ok((row.get("order_id")?, row.get("fact")?)))?;
    connection.read_each(&queued, |(order_id, fact)| {
        let facts = facts(connection, order_id)?;
        let (order, has_returns, rest_ms) = (listed_order(&facts), has_returns(&facts), facts.len() * REST_MS_PER_FACT);
        let is_waiting = order.as_ref().is_some_and(|order| order.views.contains(&i32::from(OrderListView::Waiting)));
        let waiting = if is_waiting { backorders(&facts) } else { BTreeMap::new() };
        let fulfilment = fulfilment(&facts);
        Ok(BuiltRow { order_id: order_id.clone(), fact: *fact, order, waiting, fulfilment, has_returns, rest_ms })
    })
}

pub(super) fn store(connection: &Connection, rows: &[BuiltRow], now_ms: i64) -> Result<(), StoreError> {
    // Inserts wait for the deletes of all orders, so that equal statements stand together.
    let (mut changes, mut added) = (TotalChanges::default(), Vec::new());
    let ids = to_json(&rows.iter().map(|row| &row.order_id).collect::<Vec<_>>())?;
    let sql = "SELECT order_id, body FROM order_row WHERE order_id IN (SELECT value FROM json_each(?1))";
    let stored = connection.all_with(sql, params![ids], |row| Ok((row.get("order_id")?, row.message("body")?)))?;
    let mut stored = BTreeMap::<String, ListedOrder>::from_iter(stored);
    let mut journeys = Vec::new();
    for BuiltRow { order_id, fact, order, waiting, fulfilment, has_returns, rest_ms } in rows {
        connection.execute("DELETE FROM order_queue WHERE order_id = ?1 AND fact = ?2", params![order_id, fact])?;
        if *has_returns {
            let sql = "INSERT INTO order_return_queue (order_id) VALUES (?1) ON CONFLICT DO NOTHING";
            connection.execute(sql, params![order_id])?;
        }
        let Some(order) = order else { continue };
        journeys.push((order.placed_time_ms, order_id.as_str(), fulfilment.as_ref()));
        connection.execute("DELETE FROM order_backorder WHERE order_id = ?1", params![order_id])?;
        let old = stored.remove(order_id);
        let due_day = order.due.as_ref().and_then(|due| day_of(&due.date)).unwrap_or(NO_DUE_DAY);
        let row = columns! {
            order_id, placed_ms: order.placed_time_ms, customer: order.customer_id, channel: order.channel,
            state: order.state, total_minor: order.total_minor, due_day, built_ms: now_ms, rest_ms,
            body: order.encode_to_vec()
        };
        connection.upsert("order_row", &["order_id"], row)?;
        let (before, after) = (old.as_ref().map(entries).unwrap_or_default(), entries(order));
        for ViewEntry { list_view, node, placed_ms, after_day: _ } in before.difference(&after) {
            let sql = "DELETE FROM order_view WHERE list_view = ?1 AND node = ?2 AND placed_ms = ?3 AND order_id = ?4";
            connection.execute(sql, params![list_view, node, placed_ms, order_id])?;
        }
        if let Some(old) = &old {
            changes.count(old, &before, -1);
        }
        changes.count(order, &after, 1);
        added.push((order_id, waiting, before, after));
    }
    for (order_id, waiting, before, after) in added {
        for (item, units) in waiting {
            connection.insert("order_backorder", columns! { order_id, item, units })?;
        }
        for ViewEntry { list_view, node, placed_ms, after_day } in after.difference(&before) {
            connection.insert("order_view", columns! { list_view, node, placed_ms, order_id, after_day })?;
        }
    }
    changes.store(connection)?;
    fulfilments::store(connection, &journeys)
}

fn day_of(date: &str) -> Option<i64> {
    BusinessDate::parse(date).ok().map(BusinessDate::days)
}

/// An order's row in the table `order_view`.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ViewEntry {
    list_view: i32,
    node: String,
    placed_ms: i64,
    after_day: i64,
}

fn entries(order: &ListedOrder) -> BTreeSet<ViewEntry> {
    let mut entries = BTreeSet::new();
    let everywhere = ("", &order.views, order.due.as_ref().map_or("", |due| due.date.as_str()));
    let sites = order.sites.iter().map(|site| (site.node.as_str(), &site.views, site.due_date.as_str()));
    for (node, views, due_date) in sites.chain([everywhere]) {
        let all = (!node.is_empty()).then_some((0, 0));
        let late = day_of(due_date).map(|day| (i32::from(OrderListView::Late), day));
        for (list_view, after_day) in views.iter().map(|view| (*view, 0)).chain(all).chain(late) {
            entries.insert(ViewEntry { list_view, node: node.to_owned(), placed_ms: order.placed_time_ms, after_day });
        }
    }
    entries
}

/// Changes of the number and amount of orders, by the key of the table `order_total`.
///
/// Amounts wrap: absurd orders must not stop the desk, and their sum is right again once they are cancelled.
#[derive(Default)]
struct TotalChanges(BTreeMap<(i32, String, i64, String), (i64, i64)>);

impl TotalChanges {
    fn count(&mut self, order: &ListedOrder, entries: &BTreeSet<ViewEntry>, sign: i64) {
        let mut add = |list_view: i32, subject: &str, after_day: i64, minor: i64| {
            let change =
                self.0.entry((list_view, subject.to_owned(), after_day, order.currency_code.clone())).or_default();
            *change = (change.0 + sign, change.1.wrapping_add(sign * minor));
        };
        for entry in entries.iter().filter(|entry| entry.list_view != 0) {
            add(entry.list_view, &entry.node, entry.after_day, order.total_minor);
        }
        if !order.customer_id.is_empty() {
            add(0, &order.customer_id, 0, order.total_minor - order.refunded_minor);
        }
    }

    fn store(self, connection: &Connection) -> Result<(), StoreError> {
        let changes: Vec<_> = self.0.into_iter().filter(|(_, change)| *change != (0, 0)).collect();
        let totals =
            connection.read_each(&changes, |((list_view, subject, after_day, currency_code), (orders, minor))| {
                let sql = "SELECT orders, minor FROM order_total \
                       WHERE list_view = ?1 AND subject = ?2 AND after_day = ?3 AND currency_code = ?4";
                let read = |row: &Row<'_>| Ok((row.get::<i64>("orders")?, row.get::<i64>("minor")?));
                let before =
                    connection.optional_with(sql, params![list_view, subject, after_day, currency_code], read)?;
                let before = before.unwrap_or_default();
                Ok((before.0 + orders, before.1.wrapping_add(*minor)))
            })?;
        let (gone, kept): (Vec<_>, Vec<_>) = changes.into_iter().zip(totals).partition(|(_, (orders, _))| *orders == 0);
        for (((list_view, subject, after_day, currency_code), _), _) in gone {
            let sql = "DELETE FROM order_total WHERE list_view = ?1 AND subject = ?2 AND after_day = ?3 AND currency_code = ?4";
            connection.execute(sql, params![list_view, subject, after_day, currency_code])?;
        }
        for (((list_view, subject, after_day, currency_code), _), (orders, minor)) in kept {
            let row = columns! { list_view, subject, after_day, currency_code, orders, minor };
            connection.upsert("order_total", &["list_view", "subject", "after_day", "currency_code"], row)?;
        }
        Ok(())
    }
}

/// Orders whose returns may have changed. They stay queued until [`dequeue_returns`].
pub fn queued_returns(connection: &Connection, limit: usize) -> Result<Vec<String>, StoreError> {
    connection.all("SELECT order_id FROM order_return_queue LIMIT ?1", params![limit])
}

/// Call it in the transaction that reads the order's facts.
pub fn dequeue_returns(connection: &Connection, order_id: &str) -> Result<(), StoreError> {
    connection.execute("DELETE FROM order_return_queue WHERE order_id = ?1", params![order_id])
}
