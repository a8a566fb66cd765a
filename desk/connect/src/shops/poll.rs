//! Asks a shop which orders changed, and enqueues their checks.
//!
//! While the shop is down, its reservations are kept alive, because some belong to orders that the desk has not seen yet.
//! Must not know: the content of orders.

use std::sync::Arc;
use std::time::{Duration, Instant};

use desk_orders::orders::shop_sync::tables::{self, Changed};
use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::store::{Connection, StoreError};
use stockmesh_service::clock::now_ms;
use stockmesh_service::status::explain;
use stockmesh_types::{Backoff, HOUR_MS};
use tonic::Status;

use super::ShopConnection;
use super::orders::{Failure, extend, reservations};
use super::port::Kind;

/// Delays while the shop is unreachable.
const RETRY: Backoff = Backoff::doubling(2_000, 15_000);
/// Re-read period. A change may become visible after a later change.
pub(super) const OVERLAP_MS: i64 = 60_000;
/// Re-read period at each [`REFRESH`]. Shopify lists orders from a search index, which can lag.
const SWEEP_MS: i64 = HOUR_MS;
/// Interval for storing an unchanged status, and for extending the reservations of an unreachable shop.
const REFRESH: Duration = Duration::from_secs(5 * 60);
/// Age at which polls must have listed an order.
const LISTED_MS: i64 = 15 * 60_000;
/// How long a missed order keeps its exception open.
const MISSED_FOR: Duration = Duration::from_secs(24 * 3_600);
/// Begins the trouble of a shop that answers, but gives no orders.
pub(super) const NO_ORDERS: &str = "it sells your stock, but its orders don't arrive";

pub fn task(desk: &Arc<Desk>, link: &Arc<ShopConnection>) -> Task {
    let poller = Poller { desk: Arc::clone(desk), link: Arc::clone(link), stored: None, extended: None, missed: None };
    let name = format!("orders of shop {}", link.name);
    Task::periodic(name, link.settings.poll_interval(), poller, |poller| Box::pin(poller.turn())).backoff(RETRY)
}

struct Poller {
    desk: Arc<Desk>,
    link: Arc<ShopConnection>,
    /// The shop's trouble and warning as they were last stored, and when.
    stored: Option<([String; 2], Instant)>,
    /// Last extension of reservations in this outage.
    extended: Option<Instant>,
    /// When an order was last found that no poll had listed.
    missed: Option<Instant>,
}

impl Poller {
    async fn turn(&mut self) -> Result<Pace, Cause> {
        let Self { desk, link, stored, extended, missed } = self;
        let is_due = stored.as_ref().is_none_or(|(_, since)| since.elapsed() > REFRESH);
        if stored.is_none() {
            // New settings start a new poller, and may have mended the cause of a problem.
            let name = link.name.clone();
            desk.writer.run(move |connection| Ok(recheck_problems(connection, &name)?)).await?;
        }
        let trouble = match read_changes(desk, link, is_due && link.settings.kind != Kind::Medusa).await {
            Ok(()) => String::new(),
            Err(Failure::Order(why)) => format!("{NO_ORDERS}: {why}"),
            Err(Failure::Shop(why)) => why,
            Err(Failure::Network(why)) => return Err(Cause(why)),
        };
        link.online.send_replace(trouble.is_empty());
        if is_due && trouble.is_empty() && find_missed(desk, link).await.unwrap_or(false) {
            *missed = Some(Instant::now());
        }
        let unlisted = missed.filter(|since| since.elapsed() < MISSED_FOR).map(|_| {
            format!("{NO_ORDERS}: its list of changes misses new ones. Check its clock, and that no cache keeps the answers of its API")
        });
        let status = [trouble.clone(), unlisted.or_else(|| link.shop.warning(now_ms())).unwrap_or_default()];
        if is_due || stored.as_ref().is_some_and(|(last, _)| *last != status) {
            let (name, [why, warning]) = (link.name.clone(), status.clone());
            let store = move |connection: &Connection| {
                tables::warn(connection, &name, &warning)?;
                Ok(tables::hear(connection, &name, &why, now_ms())?)
            };
            desk.writer.run(store).await?;
            *stored = Some((status, Instant::now()));
        }
        if trouble.is_empty() {
            *extended = None;
            return Ok(Pace::Interval);
        }
        if link.shop.inventory().is_none() && extended.is_none_or(|since| since.elapsed() > REFRESH) {
            *extended = Some(Instant::now());
            extend_all(desk, link).await;
        }
        Err(Cause(trouble))
    }
}

fn recheck_problems(connection: &Connection, shop: &str) -> Result<(), StoreError> {
    tables::list(connection, shop, "", true, super::MOST)?
        .iter()
        .try_for_each(|order| tables::recheck(connection, shop, &order.id))
}

async fn read_changes(desk: &Arc<Desk>, link: &ShopConnection, sweeps: bool) -> Result<(), Failure> {
    let name = link.name.clone();
    let standing = desk.readers.read(move |connection| Ok(tables::standing(connection, &name)?)).await?;
    let (mut cursor_ms, since_ms) = standing.map_or((0, 0), |standing| (standing.cursor_ms, standing.since_ms));
    let from_ms = if sweeps { since_ms.max(cursor_ms - SWEEP_MS) } else { cursor_ms };
    let (mut from, mut has_more) = ((from_ms - OVERLAP_MS, 0), true);
    while has_more {
        let changed;
        (changed, has_more) = link.shop.changed(from.0, from.1).await?;
        from = onward(from, &changed);
        cursor_ms = changed.iter().map(|one| one.changed_ms).fold(cursor_ms, i64::max);
        let name = link.name.clone();
        let unknown = desk.readers.read(move |connection| Ok(tables::unknown(connection, &name, changed)?)).await?;
        if !unknown.is_empty() {
            let name = link.name.clone();
            let note = move |connection: &Connection| Ok(tables::note_changes(connection, &name, &unknown, cursor_ms)?);
            desk.writer.run(note).await?;
        }
    }
    Ok(())
}

/// Whether the shop has new orders that no poll has listed. They are then checked.
async fn find_missed(desk: &Desk, link: &ShopConnection) -> Result<bool, Failure> {
    let (name, newest) = (link.name.clone(), link.shop.newest().await?);
    Ok(desk.writer.run(move |connection| Ok(note_missed(connection, &name, &newest, now_ms())?)).await?)
}

pub(super) fn note_missed(
    connection: &Connection,
    shop: &str,
    newest: &[Changed],
    now_ms: i64,
) -> Result<bool, StoreError> {
    let since_ms = tables::standing(connection, shop)?.map_or(0, |standing| standing.since_ms);
    let mut has_missed = false;
    for order in
        newest.iter().filter(|order| since_ms > 0 && (since_ms..now_ms - LISTED_MS).contains(&order.changed_ms))
    {
        if tables::get(connection, shop, &order.id)?.is_none() {
            tables::recheck(connection, shop, &order.id)?;
            has_missed = true;
        }
    }
    Ok(has_missed)
}

/// Start of the next page of changes: a time, and the number of known changes with that time. Paging is by time, because an order that changes
/// meanwhile moves to the end and shifts the later orders up.
pub(super) fn onward((since_ms, skip): (i64, usize), changed: &[Changed]) -> (i64, usize) {
    match changed.last() {
        Some(last) if last.changed_ms > since_ms => (last.changed_ms, 0),
        _ => (since_ms, skip + changed.len()),
    }
}

/// Extends the reservations of an unreachable shop.
async fn extend_all(desk: &Desk, link: &ShopConnection) {
    let kept = async {
        for one in reservations(desk, link).await? {
            // One that ended meanwhile needs nothing.
            let _ = extend(desk, link, &one.reservation_id).await;
        }
        Ok::<_, Status>(())
    };
    if let Err(status) = kept.await {
        tracing::debug!(shop = link.name, error = explain(&status), "reservations of a shop can't be kept now");
    }
}
