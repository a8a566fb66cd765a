//! Reads and writes WooCommerce's stock.
//!
//! It has no compare-and-set, and does not count committed units. So the desk follows the shop's open orders, and reads them after each level: a
//! sale in between then counts twice, never not at all. Without the plugin it writes differences, which undo no sale.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{DAY_MS, HOUR_MS};
use tokio::sync::Mutex;

use super::super::{Inventory, Level, LevelOutcome, LocatedLevel, ShopError};
use super::client::PAGE;
use super::objects::{Order, Product};
use super::order::RESERVATION;
use super::{WooCommerce, since};
use crate::shops::matches::Variant;
use crate::shops::poll::OVERLAP_MS;

/// The id of the shop's only location.
pub const LOCATION: &str = "1";
const OPEN: [&str; 3] = ["pending", "processing", "on-hold"];
const ORDER_FIELDS: &str =
    "_fields=id,status,created_via,date_created_gmt,date_modified_gmt,meta_data,line_items,refunds";
/// Older orders are not counted: many shops never complete theirs.
const OPEN_MS: i64 = 30 * DAY_MS;
/// WooCommerce's usual time for holding the stock of an unpaid checkout.
const HOLD_MS: i64 = HOUR_MS;
/// Age at which all open orders are read again: a deleted one is in no list.
const RELOAD_MS: i64 = HOUR_MS;
/// The most that the shop's clock may be behind ours.
const CLOCK_MS: i64 = 10 * 60_000;
/// Writes of a level that does not stay, before a person is told.
const ATTEMPTS: u32 = 3;
/// Pause between further writes of it. Each causes a webhook, which would cause the next.
const PAUSE_MS: i64 = 30_000;
/// Time after which the same write is no repeat.
const REPEAT_MS: i64 = 5 * 60_000;
const REVERTED: &str = "the shop confirms its new stock, but the old figure comes back: look for a cache, or for another plugin that sets stock";

/// Open orders and recent writes, kept between passes.
#[derive(Default)]
pub struct Memory {
    orders: Mutex<OpenOrders>,
    /// The latest writes, by variant.
    written: Mutex<BTreeMap<String, Written>>,
}

struct Written {
    /// The level, and the units that were committed then.
    state: (i64, Option<i64>),
    /// Writes of that state in a row.
    count: u32,
    time_ms: i64,
    /// It was read back. Until then a cache may show an old level, so a difference could be added twice.
    is_confirmed: bool,
}

#[derive(Default)]
struct OpenOrders {
    by_id: BTreeMap<u64, OpenOrder>,
    /// The latest change that was read, by the shop's clock.
    cursor_ms: i64,
    loaded_ms: i64,
    /// Orders whose metadata the desk has changed. The older store of orders does not count that as a change.
    marked: BTreeSet<u64>,
}

struct OpenOrder {
    version: String,
    /// It has lowered the shop's levels, and is the network's to ship.
    is_ours: bool,
    /// The end of WooCommerce's own hold on its units, which it has not taken from the level yet.
    held_until_ms: i64,
    /// Id, variant and unshipped units.
    lines: Vec<(String, String, i64)>,
}

#[derive(Clone, Copy, Default)]
struct Sold {
    committed: i64,
    /// The part that is still in the level.
    held: i64,
}

/// Differs after each change that matters here.
fn version(order: &Order) -> String {
    let Order { date_modified_gmt, status, refund_ids, meta_data, .. } = order;
    format!("{} {status} {} {}", date_modified_gmt.0, refund_ids.len(), meta_data.text(RESERVATION))
}

impl OpenOrders {
    /// By variant.
    fn sold(&self, now_ms: i64) -> BTreeMap<String, Sold> {
        let mut sold = BTreeMap::<String, Sold>::new();
        for order in self.by_id.values() {
            for (_, variant_id, units) in &order.lines {
                let sum = sold.entry(variant_id.clone()).or_default();
                sum.committed += units;
                sum.held += if now_ms < order.held_until_ms { *units } else { 0 };
            }
        }
        sold
    }
}

/// The collection that has a variant.
pub(super) fn collection(product_id: &str, variant_id: &str) -> String {
    if product_id == variant_id { "products".to_owned() } else { format!("products/{product_id}/variations") }
}

struct Write {
    variant: Variant,
    /// `None`: the level is overwritten.
    from: Option<i64>,
    to: i64,
}

impl WooCommerce {
    pub(super) async fn note_marked(&self, order: &Order) {
        self.stock.orders.lock().await.marked.insert(order.id);
    }

    /// Brings the open orders up to date, and sums their units by variant.
    async fn sold(&self) -> Result<BTreeMap<String, Sold>, ShopError> {
        let (mut open, now) = (self.stock.orders.lock().await, now_ms());
        let reloads = now - open.loaded_ms > RELOAD_MS;
        let mut filters = if reloads {
            vec![format!("status={}&{}", OPEN.join(","), since("after", now - OPEN_MS))]
        } else {
            ["any", "trash"]
                .map(|status| format!("status={status}&{}", since("modified_after", open.cursor_ms - OVERLAP_MS)))
                .into()
        };
        let marked: Vec<String> = open.marked.iter().map(u64::to_string).collect();
        filters.extend(marked.chunks(PAGE).map(|ids| format!("include={}", ids.join(","))));
        let mut orders = Vec::new();
        for filter in filters {
            for order in
                self.client.all::<Order>(&format!("orders?{filter}&orderby=id&order=asc&{ORDER_FIELDS}")).await?
            {
                let is_known = open.by_id.get(&order.id).is_some_and(|known| known.version == version(&order));
                if !OPEN.contains(&order.status.as_str()) {
                    orders.push(order);
                } else if reloads || !is_known || open.marked.contains(&order.id) {
                    orders.push(self.with_refunds(order).await?);
                }
            }
        }
        if reloads {
            *open = OpenOrders { loaded_ms: now, ..OpenOrders::default() };
        }
        open.marked.clear();
        open.cursor_ms = open.cursor_ms.max(now - CLOCK_MS);
        for order in orders {
            open.cursor_ms = open.cursor_ms.max(order.date_modified_gmt.0);
            open.by_id.remove(&order.id);
            if OPEN.contains(&order.status.as_str()) {
                let is_checkout =
                    order.status == "pending" && matches!(order.created_via.as_str(), "checkout" | "store-api");
                // The plugin ends the hold of a checkout that it refuses.
                let is_refused = self.settings.reserves_at_checkout && order.meta_data.text(RESERVATION).is_empty();
                let held_until_ms = if is_checkout && !is_refused { order.date_modified_gmt.0 + HOLD_MS } else { 0 };
                let lines = order
                    .goods()
                    .map(|line| (line.id.to_string(), line.variant_id(), order.units(line) - order.shipped(line)));
                let is_ours =
                    order.status != "pending" && (1..=order.date_created_gmt.0).contains(&self.settings.started_ms);
                let known = OpenOrder { version: version(&order), is_ours, held_until_ms, lines: lines.collect() };
                open.by_id.insert(order.id, known);
            }
        }
        Ok(open.sold(now))
    }

    /// Units that are still on the shelf though the shop has sold them, by variant. The network takes them once it has their item.
    pub(super) async fn waiting_units(&self) -> Result<BTreeMap<String, i64>, ShopError> {
        let mut waiting = BTreeMap::new();
        if self.settings.started_ms > 0 {
            self.sold().await?;
            let open = self.stock.orders.lock().await;
            for (_, id, units) in open.by_id.values().filter(|order| order.is_ours).flat_map(|order| &order.lines) {
                *waiting.entry(id.clone()).or_default() += units;
            }
        }
        Ok(waiting)
    }

    /// The levels of those variants that have their own, by their ids.
    async fn stocked(&self, variants: impl Iterator<Item = &Variant>) -> Result<BTreeMap<String, Product>, ShopError> {
        let (mut groups, mut found) = (BTreeMap::<String, Vec<&str>>::new(), BTreeMap::new());
        for Variant { product_id, variant_id, .. } in variants {
            groups.entry(collection(product_id, variant_id)).or_default().push(variant_id);
        }
        for (collection, ids) in groups {
            for ids in ids.chunks(PAGE) {
                let fields = "_fields=id,manage_stock,stock_quantity,backorders_allowed";
                let path = format!("{collection}?include={}&per_page={PAGE}&{fields}", ids.join(","));
                let products: Vec<Product> = self.client.find(&path).await?.unwrap_or_default();
                found.extend(products.into_iter().filter(|one| one.manage_stock).map(|one| (one.id.to_string(), one)));
            }
        }
        Ok(found)
    }

    /// Writes levels, and reads them back. `before`: the committed units that they were planned with.
    async fn write(&self, writes: &[Write], before: &BTreeMap<String, i64>) -> Result<Vec<LevelOutcome>, ShopError> {
        let (mut written, now) = (self.stock.written.lock().await, now_ms());
        written.retain(|_, last| !last.is_confirmed || now - last.time_ms < REPEAT_MS);
        let (mut groups, mut refusals) = (BTreeMap::<String, (Vec<usize>, Vec<Value>)>::new(), BTreeMap::new());
        for (at, Write { variant: Variant { product_id, variant_id, .. }, from, to }) in writes.iter().enumerate() {
            let (state, last) = ((*to, before.get(variant_id).copied()), written.get(variant_id));
            let repeated = last.filter(|last| last.state == state);
            if let Some(last) = repeated.filter(|last| last.count >= ATTEMPTS) {
                refusals.insert(at, REVERTED.to_owned());
                if now - last.time_ms < PAUSE_MS {
                    continue;
                }
            }
            let id = variant_id.parse::<u64>().unwrap_or(0);
            let entry = match from.filter(|_| last.is_none_or(|last| last.is_confirmed)) {
                Some(from) => json!({ "id": id, "inventory_delta": to - from }),
                None => json!({ "id": id, "stock_quantity": to }),
            };
            let count = repeated.map_or(0, |last| last.count) + 1;
            written.insert(variant_id.clone(), Written { state, count, time_ms: now, is_confirmed: false });
            let (places, entries) = groups.entry(collection(product_id, variant_id)).or_default();
            places.push(at);
            entries.push(entry);
        }
        for (collection, (places, entries)) in groups {
            let answers = self.client.batch(&collection, "update", &entries).await?;
            refusals.extend(places.into_iter().zip(answers).filter_map(|(at, answer)| Some((at, answer.err()?))));
        }
        let (stocked, sold) = (self.stocked(writes.iter().map(|one| &one.variant)).await?, self.sold().await?);
        let outcomes =
            writes.iter().enumerate().map(|(at, Write { variant: Variant { variant_id: id, .. }, to, .. })| {
                let has_sold =
                    before.get(id).is_some_and(|units| *units != sold.get(id).map_or(0, |sold| sold.committed));
                let has_stayed = stocked.get(id).is_none_or(|one| one.stock_quantity.0 as i64 == *to);
                written.entry(id.clone()).and_modify(|last| last.is_confirmed = has_sold || has_stayed);
                match refusals.remove(&at) {
                    Some(why) => LevelOutcome::Refused(why),
                    None if has_stayed && !has_sold => LevelOutcome::Set,
                    None => LevelOutcome::Stale,
                }
            });
        Ok(outcomes.collect())
    }

    /// With the plugin. WooCommerce takes the units of a paid order from its level, and those of an unpaid checkout only from what it shows.
    pub(super) async fn plain_levels(&self, items: &[String]) -> Result<Vec<Level>, ShopError> {
        let levels = self.located(items).await?.into_iter().map(|(variant, level)| Level {
            item: variant.item,
            id: level.inventory_item_id,
            stocked: level.available.map(|units| units + level.held),
            reserved: level.held,
        });
        Ok(levels.collect())
    }

    pub(super) async fn put_plain_levels(&self, levels: &[(Level, i64)]) -> Result<Vec<LevelOutcome>, ShopError> {
        let writes = levels.iter().map(|(level, to)| Write { variant: variant_of(&level.id), from: None, to: *to });
        let (writes, sold) = (Vec::from_iter(writes), self.stock.orders.lock().await.sold(now_ms()));
        let committed = |id: &String| (id.clone(), sold.get(id).map_or(0, |sold| sold.committed));
        self.write(&writes, &writes.iter().map(|one| committed(&one.variant.variant_id)).collect()).await
    }

    /// Each counted variant of items with its level.
    async fn located(&self, items: &[String]) -> Result<Vec<(Variant, LocatedLevel)>, ShopError> {
        let variants = self.matches.of_items(items).await?;
        if variants.is_empty() {
            return Ok(Vec::new());
        }
        let (stocked, sold) = (self.stocked(variants.iter()).await?, self.sold().await?);
        let (mut levels, mut last_item) = (Vec::new(), String::new());
        for variant in variants {
            let is_duplicate = std::mem::replace(&mut last_item, variant.item.clone()) == variant.item;
            let Some(product) = stocked.get(&variant.variant_id) else { continue };
            let Sold { committed, held } = sold.get(&variant.variant_id).copied().unwrap_or_default();
            let level = LocatedLevel {
                variant_id: variant.variant_id.clone(),
                inventory_item_id: format!("{}/{}", variant.product_id, variant.variant_id),
                location: LOCATION.to_owned(),
                site: None,
                available: Some(product.stock_quantity.0 as i64 - held),
                committed,
                held,
                is_duplicate,
                oversells: product.backorders_allowed,
            };
            levels.push((variant, level));
        }
        Ok(levels)
    }
}

/// The variant of a level, whose id is `PRODUCT/VARIANT`.
fn variant_of(id: &str) -> Variant {
    let mut ids = id.split('/').map(str::to_owned);
    Variant {
        product_id: ids.next().unwrap_or_default(),
        variant_id: ids.next().unwrap_or_default(),
        ..Variant::default()
    }
}

#[tonic::async_trait]
impl Inventory for WooCommerce {
    async fn read_levels(&self, items: &[String]) -> Result<BTreeMap<String, Vec<LocatedLevel>>, ShopError> {
        let mut levels = BTreeMap::<String, Vec<LocatedLevel>>::new();
        for (variant, level) in self.located(items).await? {
            levels.entry(variant.item).or_default().push(level);
        }
        Ok(levels)
    }

    /// As they were when the levels were read, so that both agree.
    async fn open_lines(&self, ids: &[String]) -> Result<BTreeMap<String, (String, i64)>, ShopError> {
        let (open, ids) = (self.stock.orders.lock().await, BTreeSet::from_iter(ids));
        let lines = open.by_id.values().flat_map(|order| &order.lines).filter(|(id, ..)| ids.contains(id));
        Ok(lines.map(|(id, variant_id, units)| (id.clone(), (variant_id.clone(), *units))).collect())
    }

    async fn write_levels(&self, groups: &[Vec<(LocatedLevel, i64)>]) -> Result<Vec<LevelOutcome>, ShopError> {
        let write = |(level, units): &(LocatedLevel, i64)| {
            let from = level.available.map(|available| available + level.held);
            Write { variant: variant_of(&level.inventory_item_id), from, to: units + level.held }
        };
        let writes: Vec<Write> = groups.iter().flatten().map(write).collect();
        let before = groups.iter().flatten().map(|(level, _)| (level.variant_id.clone(), level.committed)).collect();
        let mut outcomes = if writes.is_empty() { Vec::new() } else { self.write(&writes, &before).await? }.into_iter();
        let worst = |group: &Vec<_>| {
            let failed = outcomes.by_ref().take(group.len()).filter(|outcome| *outcome != LevelOutcome::Set);
            failed.last().unwrap_or(LevelOutcome::Set)
        };
        Ok(groups.iter().map(worst).collect())
    }
}
