//! Sets the stock of a shop that can't ask at checkout: reserves, writes and releases as `stockmesh_desk_core::set_aside` plans.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use futures::future::try_join_all;
use kit::Desk;
use kit::jobs::Cause;
use stockmesh_desk_core::set_aside::Plan;
use stockmesh_desk_core::shops::InShop;
use stockmesh_proto::common::v1::Place;
use stockmesh_proto::coordinator::v1::ListNodesRequest;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_types::Reject;
use tonic::Status;

use super::offer::{self, Offer};
use super::{AT_ONCE, Failure, bundles_with, holds, tables};
use crate::shops::ShopConnection;
use crate::shops::orders::ask;
use crate::shops::port::{Inventory, LevelOutcome, Placed};

/// Pause before an item is checked again after a refusal, or while it has sales that are not imported.
const RECHECK: Duration = Duration::from_secs(60);
const OVER_LIMIT: &str = "its scarce units are not set aside: raise max_units, or lower the threshold";

/// A level that a start would change.
pub struct StockChange {
    pub item: String,
    /// `None`: the shop's only one.
    pub location: Option<String>,
    /// The level is that of a second variant with the item's SKU or barcode.
    pub is_duplicate: bool,
    /// `None`: not stocked there.
    pub before: Option<i64>,
    pub after: i64,
}

#[derive(Default)]
pub(super) struct Publisher {
    places: BTreeMap<String, Place>,
    /// By item.
    troubles: BTreeMap<String, String>,
    /// The time of each item's next check.
    rechecks: BTreeMap<String, Instant>,
}

/// Units of the shop's `total` that are set aside for other items.
fn elsewhere(total: i64, offer: &Offer) -> i64 {
    total - (offer.holds.len() + offer.retiring.len()) as i64
}

impl Publisher {
    /// Empty if all levels are right.
    pub fn trouble(&self) -> String {
        match (self.troubles.first_key_value(), self.troubles.len()) {
            (None, _) => String::new(),
            (Some((item, why)), 1) => format!("{item}: {why}"),
            (Some((item, why)), count) => format!("{count} items, such as {item}: {why}"),
        }
    }

    pub fn due(&self) -> Vec<String> {
        self.rechecks.iter().filter(|(_, due)| **due < Instant::now()).map(|(item, _)| item.clone()).collect()
    }

    pub fn forget(&mut self, items: &[String]) {
        for item in items {
            self.troubles.remove(item);
            self.rechecks.remove(item);
        }
    }

    pub fn note(&mut self, link: &ShopConnection, item: &str, outcome: LevelOutcome) {
        match outcome {
            LevelOutcome::Set => {}
            LevelOutcome::Stale => link.touch([item.to_owned()]),
            LevelOutcome::Pending(pause) => _ = self.rechecks.insert(item.to_owned(), Instant::now() + pause),
            LevelOutcome::Refused(why) => {
                self.rechecks.insert(item.to_owned(), Instant::now() + RECHECK);
                self.troubles.insert(item.to_owned(), why);
            }
        }
    }

    async fn read_places(&mut self, desk: &Desk, link: &ShopConnection) -> Result<(), Status> {
        let mut request = ListNodesRequest::default();
        loop {
            let page = ask!(desk, link, NetworkServiceClient, list_nodes, request)?;
            self.places.extend(page.nodes.into_iter().map(|node| (node.node, node.place.unwrap_or_default())));
            request.page_token = page.next_page_token;
            if request.page_token.is_empty() {
                return Ok(());
            }
        }
    }

    /// Reserves an offer's share as far as possible, and plans the rest.
    async fn reserve(
        &self,
        desk: &Desk,
        link: &ShopConnection,
        offer: &mut Offer,
        elsewhere: i64,
    ) -> Result<Plan, Status> {
        let rule = link.settings.set_aside;
        for _ in 0..rule.plan(&offer.position(elsewhere)).reserve {
            let place =
                offer.best_site().and_then(|site| self.places.get(site)).or(self.places.values().next()).cloned();
            let Some(hold) = holds::create(desk, link, &offer.item, &offer.parts, place).await? else { break };
            offer.add_hold(hold);
        }
        Ok(rule.plan(&offer.position(elsewhere)))
    }

    pub async fn set(
        &mut self,
        desk: &Desk,
        link: &ShopConnection,
        shop: &dyn Inventory,
        items: &[String],
    ) -> Result<(), Failure> {
        let mut offers = offer::read(desk, link, shop, items).await?;
        if offers.iter().filter_map(Offer::best_site).any(|site| !self.places.contains_key(site)) {
            self.read_places(desk, link).await?;
        }
        let (mut total, mut plans) = (holds::load(desk, link).await?, Vec::new());
        for offers in offers.chunks_mut(holds::CALLS) {
            let mut calls = Vec::new();
            for offer in offers {
                let elsewhere = elsewhere(total, offer);
                total += link.settings.set_aside.plan(&offer.position(elsewhere)).reserve;
                calls.push(self.reserve(desk, link, offer, elsewhere));
            }
            plans.extend(try_join_all(calls).await?);
        }
        let outcomes = write_and_release(desk, link, shop, &offers, &plans).await?;
        self.forget(items);
        for ((offer, plan), mut outcome) in offers.iter().zip(plans).zip(outcomes) {
            if outcome == LevelOutcome::Set && plan.reserve > 0 {
                outcome = LevelOutcome::Refused("its units can't be set aside at present".to_owned());
            }
            if plan.release > 0 || offer.position(0).sold() > 0 {
                self.rechecks.insert(offer.item.clone(), Instant::now() + RECHECK);
            }
            self.troubles.extend(plan.is_over_limit.then(|| (offer.item.clone(), OVER_LIMIT.to_owned())));
            self.note(link, &offer.item, outcome);
        }
        Ok(tables::reduce_lines(desk, link, offers.into_iter().flat_map(|offer| offer.reduced).collect()).await?)
    }
}

async fn write_and_release(
    desk: &Desk,
    link: &ShopConnection,
    shop: &dyn Inventory,
    offers: &[Offer],
    plans: &[Plan],
) -> Result<Vec<LevelOutcome>, Failure> {
    let groups: Vec<_> = offers.iter().zip(plans).map(|(offer, plan)| offer.changes(plan.levels.clone())).collect();
    let mut outcomes = shop.write_levels(&groups).await?;
    let mut surplus = Vec::new();
    for ((offer, plan), outcome) in offers.iter().zip(plans).zip(&mut outcomes) {
        if *outcome == LevelOutcome::Set {
            *outcome = shop.standing(&offer.levels, plan.release > 0);
        }
        if *outcome == LevelOutcome::Set {
            // Orders take holds from the front.
            let whole = offer.retiring.iter().chain(offer.holds.iter().rev());
            surplus.extend(whole.take(plan.release as usize).chain(&offer.broken));
        }
    }
    for surplus in surplus.chunks(holds::CALLS) {
        try_join_all(surplus.iter().map(|hold| holds::release(desk, link, &hold.reservation_id))).await?;
    }
    Ok(outcomes)
}

/// Has the items of an order checked: the shop may have sold or restocked them. `lines`: those that were imported.
pub async fn note_order(
    desk: &Desk,
    link: &ShopConnection,
    lines: &[String],
    placed: &Placed,
    shop: &InShop,
) -> Result<(), Reject> {
    if link.shop.inventory().is_some() {
        let cancelled = lines.iter().filter(|_| shop.cancelled).map(|id| (id.clone(), 0)).collect();
        tables::reduce_lines(desk, link, cancelled).await?;
    }
    if shop.details.is_some() {
        link.touch(placed.goods.iter().map(|goods| goods.item.clone()));
    }
    Ok(())
}

pub(super) async fn preview(
    desk: &Desk,
    link: &ShopConnection,
    shop: &dyn Inventory,
    items: &[String],
) -> Result<Vec<StockChange>, Cause> {
    let (rule, mut changes) = (link.settings.set_aside, Vec::new());
    for offer in offer::read(desk, link, shop, items).await? {
        let position = offer.position(0);
        for (level, after) in offer.changes(rule.plan(&position.with_reserved(rule.plan(&position).reserve)).levels) {
            changes.push(StockChange {
                item: offer.item.clone(),
                location: Some(level.location),
                is_duplicate: level.is_duplicate,
                before: level.available,
                after,
            });
        }
    }
    Ok(changes)
}

/// Takes the set-aside units off sale, and then releases them. Units of sales that are not imported, or may yet be reported, stay until they expire.
/// Call it after the shop's tasks have stopped, and again after a failure.
pub async fn release(desk: &Desk, link: &ShopConnection) -> Result<(), Cause> {
    let Some(shop) = link.shop.inventory() else { return Ok(()) };
    let mut items: BTreeSet<String> = holds::items(&holds::list(desk, link).await?);
    items.extend(bundles_with(desk, Vec::from_iter(items.clone())).await?);
    let mut outcomes = Vec::new();
    for items in Vec::from_iter(items).chunks(AT_ONCE) {
        let mut offers = offer::read(desk, link, shop, items).await?;
        offers.retain(|offer| offer.holds.len() + offer.retiring.len() + offer.broken.len() > 0);
        offers.iter_mut().for_each(|offer| offer.is_withdrawn = true);
        let plans: Vec<Plan> = offers.iter().map(|offer| link.settings.set_aside.plan(&offer.position(0))).collect();
        outcomes.extend(write_and_release(desk, link, shop, &offers, &plans).await?);
    }
    outcomes.into_iter().try_for_each(|outcome| match outcome {
        LevelOutcome::Set | LevelOutcome::Pending(_) => Ok(()),
        LevelOutcome::Stale => Err(Cause("the shop sold units while they were taken off sale".to_owned())),
        LevelOutcome::Refused(why) => Err(Cause(why)),
    })
}
