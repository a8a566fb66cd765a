//! Orders that are on hold because of their prices. The desk compares each order with the price list. It then either lifts the hold, or adds a note
//! that says why the hold stays.
//!
//! Orders that are left to a person are compared again when the list changes.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use kit::Desk;
use kit::store::{Connection, StoreError, params};
use stockmesh_desk_core::prices::orders::{HeldOrder, Verdict};
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::coordinator::v1::order_hold_service_client::OrderHoldServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{ApprovePricesRequest, GetOrderRequest, HoldOrderRequest};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::Cluster;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{explain, known_reason, retry_delay};
use stockmesh_types::Reject;
use tokio::sync::watch;

use super::{Settings, day_of, tables};
use crate::orders;

/// Interval for polling orders.
const INTERVAL: Duration = Duration::from_millis(500);
/// An order whose verdict did not reach the coordinator is looked at again after this long, milliseconds.
const AGAIN_MS: i64 = 15_000;
/// Maximum orders per poll.
const AT_ONCE: usize = 200;
/// Calls at a time.
const TOGETHER: usize = 16;
/// Due time that means "not until the list changes".
const NOT_YET: i64 = i64::MAX;

pub fn uses(fact: &Fact) -> bool {
    match fact {
        Fact::OrderHeld(held) => held.hold.as_ref().is_some_and(|hold| hold.reason() == HoldReason::Price),
        Fact::OrderHoldLifted(lifted) => lifted.reason() == HoldReason::Price,
        _ => false,
    }
}

pub fn apply(connection: &Connection, fact: &Fact) -> Result<(), StoreError> {
    match fact {
        Fact::OrderHeld(held) => {
            let hold = held.hold.clone().unwrap_or_default();
            if !hold.placed_by.is_empty() {
                // Somebody wants to decide by themselves.
                return forget_one(connection, &held.order_id);
            }
            // A hold without a note is new, or the order has new lines. One with a note has the desk's own word.
            let look_ms = if hold.note.is_empty() { 0 } else { NOT_YET };
            let sql = "INSERT INTO price_hold (order_id, look_ms, note) VALUES (?1, ?2, ?3) \
                       ON CONFLICT (order_id) DO UPDATE SET note = ?3, \
                       look_ms = CASE WHEN ?2 < price_hold.look_ms THEN ?2 ELSE price_hold.look_ms END";
            connection.execute(sql, params![held.order_id, look_ms, hold.note])
        }
        Fact::OrderHoldLifted(lifted) => forget_one(connection, &lifted.order_id),
        _ => Ok(()),
    }
}

fn forget_one(connection: &Connection, order_id: &str) -> Result<(), StoreError> {
    connection.execute("DELETE FROM price_hold WHERE order_id = ?1", params![order_id])
}

pub fn reset(connection: &Connection) -> Result<(), StoreError> {
    connection.execute_batch("DELETE FROM price_hold")
}

/// Rechecks the orders that wait for a person, since the changed list may now release them.
pub fn look_again(connection: &Connection) -> Result<(), StoreError> {
    connection.execute("UPDATE price_hold SET look_ms = 0", params![])
}

/// An order to be compared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Due {
    pub order_id: String,
    /// The last note sent to the coordinator.
    pub note: String,
    /// End of the lease on this order. A different stored value means that the order changed meanwhile.
    pub until_ms: i64,
}

fn is_due(connection: &Connection, now_ms: i64) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM price_hold WHERE look_ms <= ?1", params![now_ms])
}

/// Takes the orders that are due.
pub fn begin(connection: &Connection, now_ms: i64) -> Result<Vec<Due>, StoreError> {
    let until_ms = now_ms + AGAIN_MS;
    let sql = "SELECT order_id, note FROM price_hold WHERE look_ms <= ?1 ORDER BY look_ms, order_id LIMIT ?2";
    let due = connection.all_with(sql, params![now_ms, AT_ONCE], |row| {
        Ok(Due { order_id: row.get("order_id")?, note: row.get("note")?, until_ms })
    })?;
    for one in &due {
        connection
            .execute("UPDATE price_hold SET look_ms = ?2 WHERE order_id = ?1", params![one.order_id, until_ms])?;
    }
    Ok(due)
}

/// Compares an order with the list.
pub fn judge(desk: &Desk, connection: &Connection, order_id: &str) -> Result<Verdict, StoreError> {
    let Some(held) = HeldOrder::of(&orders::facts(connection, order_id)?) else {
        return Ok(Verdict::Leave("the desk does not know what was ordered".to_owned()));
    };
    let items = held.lines.values().flatten().filter_map(|line| line.stock_key.as_ref()).map(|key| key.item.as_str());
    let list = tables::list_of(connection, items)?;
    Ok(held.judge(&list, &|time_ms| day_of(desk, time_ms), desk.config.get::<Settings>().discount_ppm()))
}

/// Outcome of a verdict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Told {
    /// The order was released, or is no longer on hold.
    Gone,
    /// A person must decide. The note is attached to the hold.
    Left(String),
    /// The coordinator did not answer.
    Later,
}

/// Records an order's outcome, unless the order changed meanwhile.
pub fn finish(connection: &Connection, due: &Due, told: &Told) -> Result<(), StoreError> {
    let Due { order_id, until_ms, .. } = due;
    match told {
        Told::Gone => {
            let sql = "DELETE FROM price_hold WHERE order_id = ?1 AND look_ms = ?2";
            connection.execute(sql, params![order_id, until_ms])?;
        }
        Told::Left(note) => {
            let sql = "UPDATE price_hold SET look_ms = ?3, note = ?4 WHERE order_id = ?1 AND look_ms = ?2";
            connection.execute(sql, params![order_id, until_ms, NOT_YET, note])?;
        }
        Told::Later => {}
    }
    Ok(())
}

/// Whether an order is still on hold for its prices, as far as the coordinator says so.
async fn is_held(coordinator: &Cluster, order_id: &str) -> bool {
    let request = &GetOrderRequest { order_id: order_id.to_owned() };
    let get = |channel| async move { OrderServiceClient::new(channel).get_order(request.clone()).await };
    let Ok(answer) = coordinator.call(get).await else { return true };
    answer.status.is_some_and(|status| status.holds.iter().any(|hold| hold.reason() == HoldReason::Price))
}

/// Sends a verdict to the coordinator. Both calls are idempotent.
async fn tell(coordinator: &Cluster, due: &Due, verdict: Verdict) -> Told {
    let (request_id, order_id) = (new_request_id(), due.order_id.clone());
    let (answer, told) = match verdict {
        Verdict::Leave(note) if note == due.note => return Told::Left(note),
        Verdict::Leave(note) => {
            let reason = HoldReason::Price.into();
            let request = &HoldOrderRequest { request_id, order_id, reason, note: note.clone(), only_note: true };
            let hold = |channel| async move { OrderHoldServiceClient::new(channel).hold_order(request.clone()).await };
            (coordinator.call(hold).await.map(drop), Told::Left(note))
        }
        Verdict::Approve(judged_lines) => {
            let request = &ApprovePricesRequest { request_id, order_id, judged_lines };
            let approve =
                |channel| async move { OrderHoldServiceClient::new(channel).approve_prices(request.clone()).await };
            (coordinator.call(approve).await.map(drop), Told::Gone)
        }
    };
    match answer {
        Ok(()) => told,
        // It was lifted or cancelled, or it has lines that the desk has not heard of yet.
        Err(status) if known_reason(&status).is_some_and(|reason| retry_delay(reason).is_none()) => {
            if is_held(coordinator, &due.order_id).await { Told::Later } else { Told::Gone }
        }
        Err(status) => {
            tracing::debug!(
                order = due.order_id,
                error = explain(&status),
                "the prices of an order wait for the coordinator"
            );
            Told::Later
        }
    }
}

/// Compares orders until the desk shuts down.
pub async fn work(desk: Arc<Desk>, mut stopping: watch::Receiver<bool>) {
    let working = async {
        loop {
            if let Err(reject) = turn(&desk).await {
                tracing::debug!(%reject, "prices of orders wait");
            }
            tokio::time::sleep(INTERVAL).await;
        }
    };
    tokio::select! {
        () = working => {}
        _ = stopping.wait_for(|down| *down) => {}
    }
}

async fn turn(desk: &Arc<Desk>) -> Result<(), Reject> {
    if !desk.readers.read(|connection| Ok(is_due(connection, now_ms())?)).await? {
        return Ok(());
    }
    let due = desk.writer.run(|connection| Ok(begin(connection, now_ms())?)).await?;
    let (with, asked) = (Arc::clone(desk), due.clone());
    let judge_all = move |connection: &Connection| {
        let judged = asked.iter().map(|due| judge(&with, connection, &due.order_id));
        Ok(judged.collect::<Result<Vec<_>, _>>()?)
    };
    let verdicts = desk.readers.read(judge_all).await?;
    let coordinator = &desk.coordinator;
    let telling: Vec<_> = due.iter().zip(verdicts).map(|(due, verdict)| tell(coordinator, due, verdict)).collect();
    let told: Vec<Told> = futures::stream::iter(telling).buffered(TOGETHER).collect().await;
    let finish_all = move |connection: &Connection| {
        due.iter().zip(&told).try_for_each(|(due, told)| finish(connection, due, told))?;
        Ok(())
    };
    desk.writer.run(finish_all).await
}
