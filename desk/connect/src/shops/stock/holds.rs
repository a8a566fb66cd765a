//! The reservations (*holds*) that set units aside for a shop: one for each unit or bundle, because a reservation can't shrink.
//!
//! An order takes over one hold. For its other units it takes free ones, or waits in the backorder queue, which gets released units before any new
//! order or cart does. The coordinator has the only record: a hold's name tells its shop and item.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures::future::try_join_all;
use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::keys::hex;
use ring::digest::{SHA256, digest};
use stockmesh_proto::common::v1::{Place, StockKey};
use stockmesh_proto::coordinator::v1::reservation_service_client::ReservationServiceClient;
use stockmesh_proto::coordinator::v1::{
    CreateReservationRequest, GetReservationRequest, Reservation, ReservationLine, ReservationState,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{known_reason, retry_delay};
use stockmesh_types::{HOUR_MS, Reason};
use tonic::Status;

use crate::shops::ShopConnection;
use crate::shops::orders::{self, KEPT_SECONDS, ask};
use crate::shops::port::Placed;

/// A hold is extended when it has less time left. The desk may be down for this long.
const MARGIN_MS: i64 = 45 * 60_000;
/// Age at which a hold is replaced. The coordinator refuses to extend it after 23 hours.
const RETIREMENT_MS: i64 = 22 * HOUR_MS;
/// No stream tells of a hold that lapses, so all are listed at this interval, plus a pause for each.
const INTERVAL: Duration = Duration::from_secs(2);
const PAUSE_PER_HOLD_MS: u64 = 1;
/// Time after which a hold is no longer kept for the order or the release that chose it.
const CLAIM: Duration = Duration::from_secs(30);
/// Concurrent calls to the coordinator.
pub const CALLS: usize = 8;

/// A cache of a shop's holds. A hold is read again before a level counts on it.
#[derive(Default)]
pub struct Holds {
    /// By name, with the time of reading.
    open: BTreeMap<String, (Reservation, Instant)>,
    claims: BTreeMap<String, Instant>,
    is_loaded: bool,
}

impl Holds {
    fn named(&self, prefix: &str) -> Vec<Reservation> {
        let named = self.open.range(prefix.to_owned()..).take_while(|(id, _)| id.starts_with(prefix));
        named.map(|(_, (hold, _))| hold.clone()).collect()
    }

    fn claim(&mut self, id: &str) -> bool {
        self.claims.retain(|_, since| since.elapsed() < CLAIM);
        !self.claims.contains_key(id) && self.claims.insert(id.to_owned(), Instant::now()).is_none()
    }
}

fn cache(link: &ShopConnection) -> MutexGuard<'_, Holds> {
    link.holds.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Twelve digits, so that a hold's name fits 64 characters.
fn tag(text: &str) -> String {
    hex(&digest(&SHA256, text.as_bytes()).as_ref()[..6])
}

fn prefix(link: &ShopConnection, item: &str) -> String {
    format!("aside/{}/{}/", link.name, tag(item))
}

/// The shop that a reservation is a hold of.
pub fn shop_of(reservation_id: &str) -> Option<&str> {
    Some(reservation_id.strip_prefix("aside/")?.split_once('/')?.0)
}

fn item_of(line: &ReservationLine) -> &str {
    line.stock_key.as_ref().map_or("", |key| &key.item)
}

/// Item, site and units.
pub fn held_units(hold: &Reservation) -> impl Iterator<Item = (&str, &str, i64)> {
    hold.lines.iter().flat_map(|line| line.held.iter().map(move |held| (item_of(line), held.node.as_str(), held.units)))
}

/// Whether a hold has exactly these parts, and has lost none.
pub fn is_whole(hold: &Reservation, parts: &[(String, i64)]) -> bool {
    let lines = hold.lines.iter().map(|line| (item_of(line), line.quantity - line.lapsed));
    lines.eq(parts.iter().map(|(item, units)| (item.as_str(), *units)))
}

pub fn is_old(hold: &Reservation) -> bool {
    now_ms() - hold.created_time_ms > RETIREMENT_MS
}

/// `None` for a refusal, such as that of a hold that has ended.
fn unless_refused<T>(answer: Result<T, Status>) -> Result<Option<T>, Status> {
    let is_lasting = |reason| {
        retry_delay(reason).is_none() || matches!(reason, Reason::TooManyReservations | Reason::TooManyDocuments)
    };
    match answer {
        Err(status) if known_reason(&status).is_some_and(is_lasting) => Ok(None),
        answer => answer.map(Some),
    }
}

/// Lists the holds, and has the items of those checked that have changed.
pub async fn list(desk: &Desk, link: &ShopConnection) -> Result<Vec<Reservation>, Status> {
    let begun = Instant::now();
    let listed = orders::reservations(desk, link).await?;
    let mut cache = cache(link);
    let mut before = std::mem::take(&mut cache.open);
    for hold in &listed {
        if before.remove(&hold.reservation_id).is_none_or(|(known, _)| known.lines != hold.lines) {
            link.touch(items(std::slice::from_ref(hold)));
        }
        cache.open.insert(hold.reservation_id.clone(), (hold.clone(), begun));
    }
    cache.open.extend(before.into_iter().filter(|(_, (_, read))| *read > begun));
    cache.is_loaded = true;
    Ok(listed)
}

pub fn items(holds: &[Reservation]) -> BTreeSet<String> {
    holds.iter().flat_map(|hold| &hold.lines).map(|line| item_of(line).to_owned()).collect()
}

/// Fills the cache if need be, and counts the holds.
pub async fn load(desk: &Desk, link: &ShopConnection) -> Result<i64, Status> {
    if !cache(link).is_loaded {
        list(desk, link).await?;
    }
    Ok(cache(link).open.len() as i64)
}

/// The open holds of an item, as the coordinator has them now.
pub async fn of_item(desk: &Desk, link: &ShopConnection, item: &str) -> Result<Vec<Reservation>, Status> {
    let (cached, mut open) = (cache(link).named(&prefix(link, item)), Vec::new());
    for Reservation { reservation_id, .. } in cached {
        let request = GetReservationRequest { reservation_id };
        let answer = unless_refused(ask!(desk, link, ReservationServiceClient, get_reservation, request))?;
        match answer.and_then(|answer| answer.reservation).filter(|hold| hold.state() == ReservationState::Open) {
            Some(hold) => open.push(hold),
            None => _ = cache(link).open.remove(&request.reservation_id),
        }
    }
    Ok(open)
}

/// Sets one unit aside, at the cheapest site for a place. `None`: refused.
pub async fn create(
    desk: &Desk,
    link: &ShopConnection,
    item: &str,
    parts: &[(String, i64)],
    ship_to: Option<Place>,
) -> Result<Option<Reservation>, Status> {
    let line = |((item, units), line): (&(String, i64), u32)| {
        let stock_key = Some(StockKey { item: item.clone(), ..StockKey::default() });
        ReservationLine { line, stock_key, quantity: *units, ..ReservationLine::default() }
    };
    let (request_id, lines) = (new_request_id(), parts.iter().zip(1..).map(line).collect());
    let (reservation_id, channel) = (prefix(link, item) + &tag(&request_id), link.channel().to_owned());
    let reservation = Some(Reservation { reservation_id, channel, ship_to, lines, ..Reservation::default() });
    let request =
        CreateReservationRequest { request_id, reservation, hold_seconds: KEPT_SECONDS, allow_partial: false };
    let answer = unless_refused(ask!(desk, link, ReservationServiceClient, create_reservation, request))?;
    let hold = answer.and_then(|answer| answer.reservation);
    cache(link).open.extend(hold.clone().map(|hold| (hold.reservation_id.clone(), (hold, Instant::now()))));
    Ok(hold)
}

/// Releases a hold, unless an order is taking it over.
pub async fn release(desk: &Desk, link: &ShopConnection, id: &str) -> Result<(), Status> {
    if cache(link).claim(id) {
        unless_refused(orders::release(desk, link, id).await)?;
        cache(link).open.remove(id);
    }
    Ok(())
}

/// The reservation that an order takes over; empty: none.
pub async fn reservation_for(desk: &Desk, link: &ShopConnection, placed: &Placed) -> Result<String, Status> {
    if link.shop.inventory().is_none() {
        // A checkout reserves at any site, and an order is promised where its reservation is.
        return Ok(if placed.pickup_site.is_empty() { placed.reservation_id.clone() } else { String::new() });
    }
    load(desk, link).await?;
    let mut cache = cache(link);
    let mut by_item: Vec<_> = placed.goods.iter().map(|goods| cache.named(&prefix(link, &goods.item))).collect();
    by_item.sort_by_key(Vec::len);
    // An order is promised where its reservation is, even if it is picked up elsewhere.
    let fits = |hold: &Reservation| {
        hold.lines.iter().all(|line| line.lapsed == 0)
            && (placed.pickup_site.is_empty() || held_units(hold).all(|(_, site, _)| site == placed.pickup_site))
    };
    Ok(by_item
        .into_iter()
        .flatten()
        .filter(fits)
        .map(|hold| hold.reservation_id)
        .find(|id| cache.claim(id))
        .unwrap_or_default())
}

/// Keeps the holds alive, whether or not the shop answers.
pub fn task(desk: &Arc<Desk>, link: &Arc<ShopConnection>) -> Task {
    let (name, state) =
        (format!("set-aside of shop {}", link.name), (Arc::clone(desk), Arc::clone(link), BTreeSet::new()));
    Task::periodic(name, INTERVAL, state, |(desk, link, old)| Box::pin(extend(desk, link, old)))
}

/// `old`: the holds whose replacement was asked for.
async fn extend(desk: &Desk, link: &ShopConnection, old: &mut BTreeSet<String>) -> Result<Pace, Cause> {
    let holds = list(desk, link).await?;
    let asked = std::mem::take(old);
    for hold in holds.iter().filter(|hold| is_old(hold)) {
        old.insert(hold.reservation_id.clone());
        if !asked.contains(&hold.reservation_id) {
            link.touch(items(std::slice::from_ref(hold)));
        }
    }
    let now = now_ms();
    let is_due = |hold: &&Reservation| {
        hold.expires_time_ms - now < MARGIN_MS && now - hold.created_time_ms < RETIREMENT_MS + MARGIN_MS
    };
    let due: Vec<&Reservation> = holds.iter().filter(is_due).collect();
    for holds in due.chunks(CALLS) {
        try_join_all(
            holds.iter().map(|hold| async { unless_refused(orders::extend(desk, link, &hold.reservation_id).await) }),
        )
        .await?;
    }
    tokio::time::sleep(Duration::from_millis(PAUSE_PER_HOLD_MS * holds.len() as u64)).await;
    Ok(Pace::Interval)
}
