//! Keeps a shop's stock levels in step with the units of each item that can be promised.
//!
//! A shop subtracts the units of its open orders from the level that it is given. The level is therefore the sum of three figures: units that can be
//! promised, units reserved for customers who are paying, and units of the shop's open orders. The figures are read in that sequence, so an order
//! placed meanwhile counts twice rather than not at all. If the level is too high, the Stockmesh module in the shop refuses units that are gone. Once
//! a shop order names a reservation, the reservation counts as that order, even before the desk has imported the order. The coordinator only reports
//! which items changed, so only item numbers are queued. A bundle follows its parts, and has as many units as the scarcest allows.
//!
//! A shop that can't ask at checkout gets its levels from [`set_aside`] instead.

pub(crate) mod checkout;
mod holds;
mod offer;
mod set_aside;
mod tables;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use desk_catalog::items;
use desk_catalog::prices::bundles;
use desk_orders::orders::shop_sync::tables::hear_stock;
use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::store::{Connection, params};
use stockmesh_desk_core::bundles::available;
use stockmesh_proto::common::v1::{Grade, StockKey};
use stockmesh_proto::coordinator::v1::availability_stream_service_client::AvailabilityStreamServiceClient;
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::{
    BatchGetAvailabilityRequest, GetItemRequest, Reservation, WatchAvailabilityRequest,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::status::{explain, known_reason, to_status};
use stockmesh_types::{Backoff, ItemId, Reason, Reject};
use tonic::Status;

use super::ShopConnection;
use super::orders::{ask, reservations};
use super::poll::{OVERLAP_MS, onward};
use super::port::{Level, Shop, ShopError};
pub(super) use holds::{Holds, reservation_for, shop_of};
pub(super) use set_aside::note_order;
pub use set_aside::release;
use set_aside::{Publisher, StockChange};
pub(super) use tables::{MIGRATION, note_imported};
pub use tables::{sample_set_aside, set_aside_of};

/// Changes are gathered for this long, milliseconds.
const GATHERED_MS: u32 = 500;
/// Items that are set at a time.
const AT_ONCE: usize = 200;
/// Items of the catalog that a pass queues at a time. Changed items wait for them.
const PAGE: usize = 50;
/// Maximum changed items remembered. Beyond that, all items are checked.
const MOST: usize = 10_000;
/// Interval for checking all items, in case someone changed them in the shop.
const ALL: Duration = Duration::from_secs(3_600);
/// Pause before rechecking items that customers are paying for, and after a failure.
const REST: Duration = Duration::from_secs(3);
/// Pauses after failures of the shop.
const RETRY: Backoff = Backoff::doubling(6_000, 15_000);
/// A failure after this long counts as no repeat of the last one.
const STABLE: Duration = Duration::from_secs(15);

/// Items whose stock must be checked.
#[derive(Debug, Default)]
struct ItemsToCheck {
    items: BTreeSet<String>,
    /// Check all items from this offset on; `None`: only the changed items.
    from: Option<usize>,
}

impl ItemsToCheck {
    fn all() -> Self {
        Self { items: BTreeSet::new(), from: Some(0) }
    }

    fn add(&mut self, items: impl IntoIterator<Item = String>) {
        self.items.extend(items);
        if self.items.len() > MOST {
            *self = Self::all();
        }
    }

    fn is_none(&self) -> bool {
        self.items.is_empty() && self.from.is_none()
    }
}

/// Open reservations that have become orders of the shop.
#[derive(Debug, Default)]
pub(super) struct Ordered {
    names: BTreeSet<String>,
    /// Latest change of an order that was read, by the shop's clock, milliseconds since 1970-01-01T00:00:00Z.
    cursor_ms: i64,
}

impl Ordered {
    /// Gives the reservations whose customers are still paying. Asks the shop only where there may be some.
    pub(super) async fn paying(
        &mut self,
        shop: &dyn Shop,
        mut open: Vec<Reservation>,
    ) -> Result<Vec<Reservation>, ShopError> {
        let still: BTreeSet<&str> = open.iter().map(|one| one.reservation_id.as_str()).collect();
        self.names.retain(|name| still.contains(name.as_str()));
        let unknown = open.iter().filter(|one| !self.names.contains(&one.reservation_id));
        if let Some(made_ms) = unknown.map(|one| one.created_time_ms).min() {
            let (mut from, mut has_more) = ((made_ms.max(self.cursor_ms) - OVERLAP_MS, 0), true);
            while has_more {
                let changed;
                (changed, has_more) = shop.changed(from.0, from.1).await?;
                from = onward(from, &changed);
                self.cursor_ms = changed.iter().map(|one| one.changed_ms).fold(self.cursor_ms, i64::max);
                self.names.extend(changed.into_iter().map(|one| one.reservation_id));
            }
        }
        open.retain(|one| !self.names.contains(&one.reservation_id));
        Ok(open)
    }
}

/// Failure to set stock.
enum Failure {
    Shop(ShopError),
    Network(Status),
}

impl From<ShopError> for Failure {
    fn from(trouble: ShopError) -> Self {
        Self::Shop(trouble)
    }
}

impl From<Status> for Failure {
    fn from(status: Status) -> Self {
        Self::Network(status)
    }
}

impl From<Reject> for Failure {
    fn from(reject: Reject) -> Self {
        Self::Network(to_status(&reject))
    }
}

impl From<Failure> for Cause {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Shop(ShopError::Refused(why) | ShopError::Silent(why)) => Self(why),
            Failure::Network(status) => status.into(),
        }
    }
}

/// Follows stock for a shop.
pub fn tasks(desk: &Arc<Desk>, link: &Arc<ShopConnection>) -> Vec<Task> {
    let (name, state) = (format!("stock of shop {}", link.name), (Arc::clone(desk), Arc::clone(link)));
    let levels = Task::periodic(name, REST, state, |(desk, link)| Box::pin(follow(desk, link))).backoff(RETRY);
    link.shop.inventory().map(|_| holds::task(desk, link)).into_iter().chain([levels]).collect()
}

async fn follow(desk: &Arc<Desk>, link: &ShopConnection) -> Result<Pace, Cause> {
    let begun = Instant::now();
    let why = match watch(desk, link).await {
        Ok(()) => "the stream ended".to_owned(),
        Err(Failure::Network(status)) => explain(&status),
        Err(Failure::Shop(ShopError::Refused(why) | ShopError::Silent(why))) => {
            hear(desk, link, &why).await;
            if begun.elapsed() <= STABLE {
                return Err(Cause(why));
            }
            why
        }
    };
    tracing::debug!(shop = link.name, why, "stock of a shop is followed anew");
    Ok(Pace::Interval)
}

/// Notes whether the stock of a shop is right.
async fn hear(desk: &Desk, link: &ShopConnection, trouble: &str) {
    let (name, trouble) = (link.name.clone(), trouble.to_owned());
    // The desk is going down where this is refused.
    let _ = desk.writer.run(move |connection| Ok(hear_stock(connection, &name, &trouble, now_ms())?)).await;
}

/// Sets the stock of all items, and then of each item that changes.
async fn watch(desk: &Arc<Desk>, link: &ShopConnection) -> Result<(), Failure> {
    let request =
        WatchAvailabilityRequest { interval_ms: GATHERED_MS, channel: link.channel().to_owned(), ..Default::default() };
    let mut totals = ask!(desk, link, AvailabilityStreamServiceClient, watch_availability, request)?;
    // The first totals are those of all items.
    let mut wanted = ItemsToCheck::all();
    while totals.message().await?.is_some_and(|message| message.cursor.is_none() && !message.totals.is_empty()) {}
    let (mut looked, mut rested, mut again) = (Instant::now(), Instant::now(), BTreeSet::new());
    let (mut reported, mut ordered, mut publisher) = (None, Ordered::default(), Publisher::default());
    let (mut last_change, mut paged) = (0, Instant::now());
    loop {
        let pause = if wanted.is_none() { Duration::from_millis(GATHERED_MS.into()) } else { Duration::ZERO };
        tokio::select! {
            biased;
            message = totals.message() => {
                let Some(message) = message? else { return Ok(()) };
                if message.reset {
                    wanted = ItemsToCheck::all();
                }
                let keys = message.totals.into_iter().filter_map(|total| total.stock_key);
                wanted.add(keys.filter(is_plain).map(|key| key.item));
                // Messages pile up while a shop is slow.
                if !wanted.items.is_empty() {
                    continue;
                }
            }
            () = tokio::time::sleep(pause) => {}
        }
        wanted.add(link.take_touched());
        if rested.elapsed() > REST {
            rested = Instant::now();
            wanted.add(std::mem::take(&mut again));
            wanted.add(publisher.due());
            wanted.add(edited_bundles(desk, &mut last_change).await?);
        }
        if looked.elapsed() > ALL {
            (looked, wanted.from) = (Instant::now(), Some(0));
        }
        let (is_idle, is_quiet) = (wanted.is_none(), wanted.items.is_empty());
        let items: Vec<String> = wanted.items.iter().take(AT_ONCE).cloned().collect();
        if !items.is_empty() {
            match link.shop.inventory() {
                Some(shop) => publisher.set(desk, link, shop, &items).await?,
                None => again.extend(set(desk, link, &items, &mut ordered, &mut publisher).await?),
            }
            items.iter().for_each(|item| _ = wanted.items.remove(item));
            wanted.add(bundles_with(desk, items).await?);
        }
        // Changed items come first, but a shop that always has some must still get through all.
        if let Some(from) = wanted.from.filter(|_| wanted.items.is_empty() && (is_quiet || paged.elapsed() > REST)) {
            let (items, has_more) = all_items(desk, link, from).await?;
            paged = Instant::now();
            wanted.from = has_more.then_some(from + items.len());
            wanted.add(items);
        }
        // A busy shop is never idle, so a trouble does not wait for that.
        if reported != Some(publisher.trouble()) && (is_idle || !publisher.trouble().is_empty()) {
            // A trouble counts from the last time that the stock was right.
            if reported.as_deref() == Some("") {
                hear(desk, link, "").await;
            }
            hear(desk, link, reported.insert(publisher.trouble())).await;
        }
    }
}

/// A page of a pass over all items, and whether there are more.
async fn all_items(desk: &Desk, link: &ShopConnection, skip: usize) -> Result<(Vec<String>, bool), Failure> {
    if link.shop.inventory().is_none() && link.settings.matches.is_none() {
        let (levels, has_more) = link.shop.all_levels(skip).await?;
        return Ok((levels.into_iter().map(|level| level.item).collect(), has_more));
    }
    let sql = "SELECT item FROM catalog_item ORDER BY item LIMIT ?1 OFFSET ?2";
    let items: Vec<String> = desk.readers.read(move |connection| Ok(connection.all(sql, params![PAGE, skip])?)).await?;
    let has_more = items.len() == PAGE;
    Ok((items, has_more))
}

/// The bundles that contain any of these items.
async fn bundles_with(desk: &Desk, parts: Vec<String>) -> Result<Vec<String>, Reject> {
    let read = move |connection: &Connection| {
        let mut found = Vec::new();
        for part in &parts {
            found.extend(items::bundles_with(connection, part)?);
        }
        Ok(found)
    };
    desk.readers.read(read).await
}

/// The bundles whose product changed after `last_change`, which then moves on. They may have other parts now.
async fn edited_bundles(desk: &Desk, last_change: &mut u64) -> Result<Vec<String>, Reject> {
    let after = *last_change;
    let read = move |connection: &Connection| {
        let sql = "SELECT DISTINCT bundle FROM item_product JOIN catalog_item USING (product_id) \
                   JOIN item_part ON bundle = catalog_item.item WHERE changed > ?1";
        let last = items::last_changed(connection)?;
        let edited: Vec<String> = if last == after { Vec::new() } else { connection.all(sql, params![after])? };
        Ok((last, edited))
    };
    let (last, edited) = desk.readers.read(read).await?;
    *last_change = last;
    Ok(edited)
}

/// Whether a stock key is of the plain kind that shop orders use.
fn is_plain(key: &StockKey) -> bool {
    key.grade() != Grade::Refurbished && key.owner.is_empty() && key.shelf_life_class.is_empty()
}

/// Sets the stock of items. Returns the items that customers are paying for.
async fn set(
    desk: &Desk,
    link: &ShopConnection,
    items: &[String],
    ordered: &mut Ordered,
    publisher: &mut Publisher,
) -> Result<BTreeSet<String>, Failure> {
    let (changed, paying) = changes(desk, link, items, ordered).await?;
    let outcomes = if changed.is_empty() { Vec::new() } else { link.shop.put_levels(&changed).await? };
    publisher.forget(items);
    for ((level, _), outcome) in changed.iter().zip(outcomes) {
        publisher.note(link, &level.item, outcome);
    }
    Ok(paying)
}

/// The changes that the shop's levels of these items would get. Writes nothing.
pub async fn preview(desk: &Desk, link: &ShopConnection, items: &[String]) -> Result<Vec<StockChange>, Cause> {
    if let Some(shop) = link.shop.inventory() {
        return set_aside::preview(desk, link, shop, items).await;
    }
    let change = |(Level { item, stocked, .. }, after)| StockChange {
        item,
        location: None,
        is_duplicate: false,
        before: stocked,
        after,
    };
    Ok(changes(desk, link, items, &mut Ordered::default()).await?.0.into_iter().map(change).collect())
}

/// The levels of items that differ, with their right units, and the items that customers are paying for.
async fn changes(
    desk: &Desk,
    link: &ShopConnection,
    items: &[String],
    ordered: &mut Ordered,
) -> Result<(Vec<(Level, i64)>, BTreeSet<String>), Failure> {
    let items: Vec<String> = items.iter().filter(|item| ItemId::check(item).is_ok()).cloned().collect();
    let parts = bundles::find(desk, items.clone()).await?;
    let counted: BTreeSet<String> = items.iter().cloned().chain(bundles::items_in(&parts).map(str::to_owned)).collect();
    let key = |item: &String| StockKey { item: item.clone(), ..StockKey::default() };
    let request = BatchGetAvailabilityRequest {
        stock_keys: counted.iter().map(key).collect(),
        // A replica that is behind asks the leader.
        max_staleness_ms: 1,
        channel: link.channel().to_owned(),
    };
    let mut units: BTreeMap<String, i64> = BTreeMap::new();
    if !items.is_empty() {
        let known = ask!(desk, link, AvailabilityStreamServiceClient, batch_get_availability, request)?;
        units.extend(counted.into_iter().zip(known.available_to_fulfill));
    }
    let mut paying = BTreeSet::new();
    let mut open = reservations(desk, link).await?;
    open.retain(|one| link.shop.made(&one.reservation_id) && !checkout::is_renewed(&one.reservation_id));
    for line in ordered.paying(&*link.shop, open).await?.into_iter().flat_map(|one| one.lines) {
        let item = line.stock_key.unwrap_or_default().item;
        if let Some(units) = units.get_mut(&item) {
            *units += line.held.iter().map(|held| held.units).sum::<i64>();
            paying.insert(item);
        }
    }
    for (bundle, parts) in &parts {
        let whole = available(parts, |item| units.get(item).copied().unwrap_or(0));
        units.insert(bundle.clone(), whole);
    }
    let levels = link.shop.levels(&items).await?;
    let mut changed: Vec<(Level, i64)> = Vec::new();
    for (level, wanted) in levels.into_iter().filter_map(|level| change(level, &units)) {
        // Goods that the catalog does not have are none of ours.
        if units[&level.item] > 0 || parts.contains_key(&level.item) || is_item(desk, link, &level.item).await? {
            changed.push((level, wanted));
        }
    }
    Ok((changed, paying))
}

async fn is_item(desk: &Desk, link: &ShopConnection, item: &str) -> Result<bool, Status> {
    match ask!(desk, link, ItemServiceClient, get_item, GetItemRequest { item: item.to_owned() }) {
        Ok(_) => Ok(true),
        Err(status) if known_reason(&status) == Some(Reason::UnknownItem) => Ok(false),
        Err(status) => Err(status),
    }
}

/// The level that a shop should have, if it differs from the current level.
fn change(level: Level, units: &BTreeMap<String, i64>) -> Option<(Level, i64)> {
    let wanted = units.get(&level.item)? + level.reserved;
    (level.stocked != Some(wanted)).then_some((level, wanted))
}
