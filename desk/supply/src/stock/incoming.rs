//! Incoming goods: the lines of open purchase orders and released transfers, sampled from the coordinator. Only changed documents are written.
//!
//! Must not know: closed purchase orders.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use kit::Desk;
use kit::jobs::{Cause, Pace};
use kit::store::search::Words;
use kit::store::{Connection, Row, StoreError, columns, from_row, params};
use stockmesh_desk_core::stock::{IncomingLine, PURCHASE_ORDER, purchase_order_lines};
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::{ListPurchaseOrdersRequest, PurchaseOrder, PurchaseOrderState};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, Quantity};
use tokio::sync::watch;

use super::coordinator::{DOCUMENTS, fetch_all, pause_after};
use super::documents::PURCHASE_ORDERS;
use super::tables::{UNKNOWN, write_in_batches};
use super::{levels, transfers};

/// Documents in one transaction.
pub const BATCH: usize = 5;

/// Start of the last complete sample; 0: there was none.
#[derive(Default)]
pub struct SampleTime(AtomicI64);

pub fn sampled_ms(desk: &Desk) -> i64 {
    desk.fleet.of_holder("stock").unwrap_or_else(|| desk.get::<SampleTime>().0.load(Ordering::Relaxed))
}

/// The latest sample of the open purchase orders.
pub struct OrderSample(watch::Sender<Arc<Vec<PurchaseOrder>>>, OrderSamples);

impl Default for OrderSample {
    fn default() -> Self {
        let (sender, receiver) = watch::channel(Arc::default());
        Self(sender, receiver)
    }
}

/// Receives each sample, so that no other capability needs to take its own.
pub type OrderSamples = watch::Receiver<Arc<Vec<PurchaseOrder>>>;

pub fn order_samples(desk: &Desk) -> OrderSamples {
    desk.get::<OrderSample>().1.clone()
}

/// A purchase order's id, and its open lines.
type OrderLines = (String, Vec<IncomingLine>);

from_row! { |row| IncomingLine { line, item, node, origin, due: due(row)?, quantity, ordered, cost_minor, currency_code } }

fn due(row: &Row<'_>) -> Result<Option<BusinessDate>, StoreError> {
    let day: i64 = row.get("due_day")?;
    Ok((day != UNKNOWN).then(|| BusinessDate::from_days(day)))
}

pub async fn sample(desk: &Desk) -> Result<Pace, Cause> {
    let started_ms = now_ms();
    let mut orders: Vec<PurchaseOrder> = Vec::new();
    // In the order of an order's life, so that one that moves on meanwhile is still found.
    for state in [PurchaseOrderState::Open, PurchaseOrderState::PartiallyReceived] {
        let request = ListPurchaseOrdersRequest { page_size: DOCUMENTS, state: state.into(), ..Default::default() };
        let mut found = fetch_all!(desk, SupplyServiceClient::list_purchase_orders, request, purchase_orders);
        orders.append(&mut found);
    }
    let order_lines: usize = orders.iter().map(|order| order.lines.len()).sum();
    let orders = Arc::new(orders);
    desk.get::<OrderSample>().0.send_replace(Arc::clone(&orders));
    let changed = desk.readers.read(move |connection| Ok(changed_orders(connection, &orders)?)).await?;
    write_in_batches(desk, changed, BATCH, put_order).await?;
    let transfer_lines = transfers::sample_open(desk).await?;
    desk.get::<SampleTime>().0.store(started_ms, Ordering::Relaxed);
    pause_after(order_lines + transfer_lines).await;
    Ok(Pace::Idle)
}

/// Purchase orders that differ from the last sample. One that is no longer open has no lines.
pub fn changed_orders(connection: &Connection, open: &[PurchaseOrder]) -> Result<Vec<OrderLines>, StoreError> {
    let mut now: BTreeMap<String, Vec<IncomingLine>> =
        open.iter().map(|order| (order.purchase_order_id.clone(), purchase_order_lines(order))).collect();
    let mut stored: BTreeMap<String, Vec<IncomingLine>> = BTreeMap::new();
    let sql = "SELECT * FROM stock_incoming WHERE kind = ?1 ORDER BY document, line";
    connection.each(sql, params![PURCHASE_ORDER], |row| {
        let (document, line): (String, IncomingLine) = (row.get("document")?, row.read()?);
        stored.entry(document).or_default().push(line);
        Ok(())
    })?;
    for (document, lines) in stored {
        if *now.entry(document.clone()).or_default() == lines {
            now.remove(&document);
        }
    }
    Ok(now.into_iter().collect())
}

pub fn put_order(connection: &Connection, (document, lines): &OrderLines) -> Result<(), StoreError> {
    if let Some(line) = lines.first() {
        PURCHASE_ORDERS.put(connection, document, &Words::default().with(document).with(&line.origin))?;
    }
    replace(connection, PURCHASE_ORDER, document, lines)
}

/// Replaces the open lines of a document.
pub fn replace(connection: &Connection, kind: &str, document: &str, lines: &[IncomingLine]) -> Result<(), StoreError> {
    let sql = "DELETE FROM stock_incoming WHERE kind = ?1 AND document = ?2 RETURNING *";
    let before: Vec<IncomingLine> = connection.all(sql, params![kind, document])?;
    let mut changes: BTreeMap<(&str, &str), Quantity> = BTreeMap::new();
    for old in &before {
        *changes.entry((old.item.as_str(), old.node.as_str())).or_default() -= old.quantity;
    }
    for IncomingLine { line, item, node, origin, due, quantity, ordered, cost_minor, currency_code } in lines {
        let due_day = due.map_or(UNKNOWN, BusinessDate::days);
        let row = columns! { kind, document, line, item, node, origin, due_day, quantity, ordered, cost_minor, currency_code };
        connection.insert("stock_incoming", row)?;
        *changes.entry((item.as_str(), node.as_str())).or_default() += *quantity;
    }
    for ((item, node), change) in changes {
        levels::update(connection, item, node, |level| level.incoming += change)?;
    }
    Ok(())
}

/// The documents that owe a site units of an item, with those units: transfers, and purchase orders that are due by a day.
pub fn owed(
    connection: &Connection,
    item: &str,
    node: &str,
    day: BusinessDate,
) -> Result<Vec<(String, Quantity)>, StoreError> {
    let sql = "SELECT document, quantity FROM stock_incoming INDEXED BY stock_incoming_item \
               WHERE item = ?1 AND node = ?2 AND (kind <> ?3 OR due_day <= ?4) ORDER BY due_day, kind, document, line";
    let mut owed = Vec::new();
    connection.each(sql, params![item, node, PURCHASE_ORDER, day.days()], |row| {
        owed.push((row.get("document")?, row.get("quantity")?));
        Ok(())
    })?;
    Ok(owed)
}

/// Adds the last sample to emptied levels.
pub fn restore(connection: &Connection) -> Result<(), StoreError> {
    connection.each("SELECT * FROM stock_incoming", params![], |row| {
        let line: IncomingLine = row.read()?;
        levels::update(connection, &line.item, &line.node, |level| level.incoming += line.quantity)
    })
}
