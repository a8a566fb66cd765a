//! Reads and writes the quantities of offers, by the rules of [`super::level`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::json;
use stockmesh_service::clock::now_ms;

use super::super::{Inventory, LevelOutcome, LocatedLevel, ShopError};
use super::level::{Level, Times};
use super::offers::SELLER_CHANNEL;
use super::{Amazon, lock};

/// Items that are read again just before they are written. A sale between the two is overwritten, so they are few.
const AT_ONCE: usize = 5;
const IGNORED: &str = "Amazon accepts its quantity, but keeps the old one: look at the offer in Seller Central";

/// The known sales of one seller SKU.
#[derive(Default)]
struct Sales {
    unshipped: i64,
    /// Time and units of each.
    all: Vec<(i64, i64)>,
}

impl Amazon {
    fn times(&self) -> Times {
        let now_ms = now_ms();
        Times { now_ms, reported_ms: self.book().read_ms - self.delay_ms, overdue_ms: now_ms - self.delay_ms }
    }

    fn with_level<T>(&self, sku: &str, act: impl FnOnce(&mut Level) -> T) -> Option<T> {
        lock(&self.session.levels).get_mut(sku).map(act)
    }

    /// Reads offers, given by marketplace and seller SKU. Returns those that the seller ships, each with the units by which it has just fallen.
    async fn observe(&self, offers: &[(&str, &str)]) -> Result<BTreeMap<String, i64>, ShopError> {
        let mut falls = BTreeMap::new();
        for marketplace in &self.marketplaces {
            let skus = Vec::from_iter(offers.iter().filter(|(at, _)| at == marketplace).map(|(_, sku)| *sku));
            let (found, times) = (self.read_offers(marketplace, &skus).await?, self.times());
            let mut levels = lock(&self.session.levels);
            for offer in found {
                let Some(units) = offer.quantity() else { continue };
                let level = levels.entry(offer.sku.clone()).or_insert_with(|| Level::new(units, times.now_ms));
                falls.insert(offer.sku, level.observe(units, times));
            }
        }
        Ok(falls)
    }

    fn sales(&self) -> BTreeMap<String, Sales> {
        let mut sales = BTreeMap::<String, Sales>::new();
        for order in self.book().orders().filter(|order| !order.is_fba()) {
            for line in &order.order_items {
                sales
                    .entry(line.product.seller_sku.clone())
                    .or_default()
                    .all
                    .push((order.created_time.0, order.units(line)));
            }
            for (line, units) in order.unshipped() {
                sales.entry(line.product.seller_sku.clone()).or_default().unshipped += units;
            }
        }
        sales
    }

    fn pending(&self) -> LevelOutcome {
        LevelOutcome::Pending(Duration::from_millis((self.delay_ms / 30).clamp(1_000, 10_000).unsigned_abs()))
    }

    /// `fallen`: units that have sold since `to` was planned.
    async fn write_level(&self, at: &LocatedLevel, to: i64, fallen: i64) -> Result<LevelOutcome, ShopError> {
        let (sku, to, times) = (&at.variant_id, (to - fallen).max(0), self.times());
        let begin = |level: &mut Level| {
            let before = level.takes(to, times).then(|| level.clone())?;
            level.send(to, times.now_ms);
            Some(before)
        };
        if let Some(before) = self.with_level(sku, begin).flatten() {
            // Merging keeps the offer's handling time.
            let value = [json!({ "fulfillment_channel_code": SELLER_CHANNEL, "quantity": to })];
            let patch = json!({ "op": "merge", "path": "/attributes/fulfillment_availability", "value": value });
            match self.patch(&at.location, sku, &at.inventory_item_id, patch).await {
                Ok(()) => _ = self.with_level(sku, Level::accept),
                Err(ShopError::Refused(why)) => {
                    self.with_level(sku, |level| *level = before);
                    return Ok(LevelOutcome::Refused(why));
                }
                Err(silent) => return Err(silent),
            }
        }
        Ok(match self.with_level(sku, |level| level.is_ignored()) {
            Some(true) => LevelOutcome::Refused(IGNORED.to_owned()),
            _ if fallen > 0 => LevelOutcome::Stale,
            _ => self.pending(),
        })
    }
}

#[tonic::async_trait]
impl Inventory for Amazon {
    async fn read_levels(&self, items: &[String]) -> Result<BTreeMap<String, Vec<LocatedLevel>>, ShopError> {
        let (variants, mut found) = (self.matches.of_items(items).await?, BTreeMap::<String, Vec<LocatedLevel>>::new());
        if variants.is_empty() {
            return Ok(found);
        }
        self.sweep_since(0).await?;
        // Orders first: a later one could explain away the fall of another sale.
        let sales = self.sales();
        let offers = Vec::from_iter(variants.iter().map(|one| (one.product_id.as_str(), one.variant_id.as_str())));
        let (read, none) = (self.observe(&offers).await?, Sales::default());
        for variant in variants.into_iter().filter(|variant| read.contains_key(&variant.variant_id)) {
            let sold = sales.get(&variant.variant_id).unwrap_or(&none);
            let figures = self.with_level(&variant.variant_id, |level| (level.shown(), level.unreported(&sold.all)));
            let (shown, unreported) = figures.ok_or_else(|| ShopError::silent("its levels are being read anew"))?;
            let levels = found.entry(variant.item).or_default();
            levels.push(LocatedLevel {
                variant_id: variant.variant_id,
                inventory_item_id: variant.inventory_item_id,
                location: variant.product_id,
                site: None,
                available: Some(shown),
                committed: sold.unshipped + unreported,
                held: 0,
                is_duplicate: !levels.is_empty(),
                oversells: false,
            });
        }
        Ok(found)
    }

    async fn open_lines(&self, ids: &[String]) -> Result<BTreeMap<String, (String, i64)>, ShopError> {
        let (ids, mut open) = (BTreeSet::from_iter(ids), BTreeMap::new());
        for order in self.book().orders() {
            for (line, units) in order.unshipped() {
                let id = order.line_id(&line.order_item_id);
                open.extend(ids.contains(&id).then(|| (id, (line.product.seller_sku.clone(), units))));
            }
        }
        Ok(open)
    }

    async fn write_levels(&self, groups: &[Vec<(LocatedLevel, i64)>]) -> Result<Vec<LevelOutcome>, ShopError> {
        let (mut outcomes, times) = (vec![LevelOutcome::Set; groups.len()], self.times());
        let mut writes = Vec::new();
        for (at, group) in groups.iter().enumerate() {
            for (level, to) in group {
                outcomes[at] = self.pending();
                let is_due = self.with_level(&level.variant_id, |known| known.takes(*to, times) || known.is_ignored());
                writes.extend((is_due == Some(true)).then_some((at, level, *to)));
            }
        }
        // Falls come first: they prevent overselling.
        writes.sort_by_key(|(_, level, to)| Some(*to) > level.available);
        for writes in writes.chunks(AT_ONCE) {
            let offers =
                Vec::from_iter(writes.iter().map(|(_, level, _)| (level.location.as_str(), level.variant_id.as_str())));
            let falls = self.observe(&offers).await?;
            for (at, level, to) in writes {
                // Amazon may fulfil the offer by now.
                let Some(fallen) = falls.get(&level.variant_id) else { continue };
                let outcome = self.write_level(level, *to, *fallen).await?;
                if !matches!(outcomes[*at], LevelOutcome::Refused(_)) {
                    outcomes[*at] = outcome;
                }
            }
        }
        Ok(outcomes)
    }

    fn standing(&self, levels: &[LocatedLevel], releases: bool) -> LevelOutcome {
        let times = self.times();
        let any = |is: &dyn Fn(&Level) -> bool| {
            levels.iter().any(|at| self.with_level(&at.variant_id, |level| is(level)) != Some(false))
        };
        if !any(&|level| !level.is_written() || (releases && !level.is_settled(times))) {
            LevelOutcome::Set
        } else if levels.iter().any(|at| self.with_level(&at.variant_id, |level| level.is_ignored()) == Some(true)) {
            LevelOutcome::Refused(IGNORED.to_owned())
        } else {
            self.pending()
        }
    }
}
