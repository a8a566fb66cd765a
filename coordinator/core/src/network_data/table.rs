//! The network data in force, the shipments planned with it, and the daily node capacity that they use.

use std::sync::Arc;

use stockmesh_proto::common::v1::Principal;
use stockmesh_proto::coordinator::v1::SourcingCost;

use super::schedule::Schedule;
use super::{Departure, Terms};
use crate::cow::CowMap;

/// Maximum old loads that one shipment removes. It adds only one load, so their number shrinks.
const FORGOTTEN_AT_ONCE: usize = 8;

#[derive(Clone, Debug, Default)]
pub(crate) struct NetworkState {
    terms: Arc<Terms>,
    /// The caller who set the terms, and when.
    pub(super) author: Option<(Principal, i64)>,
    pub schedule: Schedule,
    /// Parts of orders that have not fully left, by dense index of order and node.
    planned: CowMap<(u32, u32), Planned, 64>,
    /// Shipments that a carrier collects, keyed by collection time, order and node.
    cut_offs: CowMap<(i64, u32, u32), (), 64>,
    /// Shipments awaiting release, keyed by release time, order and node.
    releases: CowMap<(i64, u32, u32), (), 64>,
    /// Shipments by local day and node.
    loads: CowMap<(i64, u32), u32, 64>,
    /// When a node finishes the shipments of a collection, working on one at a time: by local day, node and cut-off. Only for nodes whose network
    /// data states shipments per hour.
    busy: CowMap<(i64, u32, i64), i64, 64>,
    /// Worth of a unit to later orders, by stock key and node, minor units.
    bids: CowMap<(u32, u32), i64, 64>,
}

/// A node's part of an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Planned {
    /// Local days.
    pub ship_day: i64,
    pub delivery_day: i64,
    /// 0: the shipment missed its collection, and no later collection is known.
    pub cut_off_ms: i64,
    /// When the node gets the work; 0: already released.
    pub release_ms: i64,
    /// Empty for a pickup.
    pub carrier: Arc<str>,
    pub service: Arc<str>,
    /// Allocations that are not closed.
    pub open: u32,
    /// Some units have shipped.
    pub left: bool,
    /// As decided; all 0 before feature level 7.
    pub cost: ParcelCost,
}

/// Real costs of a shipment, minor units, and its distance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ParcelCost {
    pub postage_minor: i64,
    pub handling_minor: i64,
    pub distance_km: u32,
}

impl From<&SourcingCost> for ParcelCost {
    fn from(part: &SourcingCost) -> Self {
        let distance_km = u32::try_from(part.distance_km).unwrap_or(0);
        Self { postage_minor: part.shipment_minor, handling_minor: part.handling_minor, distance_km }
    }
}

impl Planned {
    pub fn leaves(&self) -> Departure {
        Departure { day: self.ship_day, cut_off_ms: self.cut_off_ms }
    }

    /// Whether a carrier collects the shipment; pickups wait for their customers.
    pub fn is_collected(&self) -> bool {
        !self.carrier.is_empty() && self.cut_off_ms > 0
    }
}

/// To be read.
impl NetworkState {
    pub fn terms(&self) -> &Arc<Terms> {
        &self.terms
    }

    /// A node's part of an order, if it is planned.
    pub fn planned(&self, order: u32, node: u32) -> Option<&Planned> {
        if self.planned.is_empty() { None } else { self.planned.get(&(order, node)) }
    }

    /// Parts of an order, with their nodes.
    pub fn planned_of(&self, order: u32) -> impl Iterator<Item = (u32, &Planned)> {
        let of_order = self.planned.iter_from(&(order, 0)).take_while(move |((of, _), _)| *of == order);
        of_order.map(|((_, node), planned)| (*node, planned))
    }

    /// All parts of orders.
    pub fn all_planned(&self) -> &CowMap<(u32, u32), Planned, 64> {
        &self.planned
    }

    pub fn cut_offs(&self) -> &CowMap<(i64, u32, u32), (), 64> {
        &self.cut_offs
    }

    pub fn releases(&self) -> &CowMap<(i64, u32, u32), (), 64> {
        &self.releases
    }

    pub fn loads(&self) -> &CowMap<(i64, u32), u32, 64> {
        &self.loads
    }

    pub fn busy(&self) -> &CowMap<(i64, u32, i64), i64, 64> {
        &self.busy
    }

    pub fn bids(&self) -> &CowMap<(u32, u32), i64, 64> {
        &self.bids
    }

    /// End of a node's work on shipments of the same day.
    pub fn busy_until(&self, node: u32, leaves: &Departure) -> i64 {
        let last = (leaves.day, node, leaves.cut_off_ms);
        let earlier = self.busy.iter_from(&(leaves.day, node, i64::MIN)).take_while(|(at, _)| *at <= last);
        earlier.map(|(_, busy_ms)| *busy_ms).max().unwrap_or(0)
    }
}

/// Data.
impl NetworkState {
    pub fn set_terms(&mut self, terms: Arc<Terms>) {
        self.terms = terms;
    }

    /// Sets the bid price of a cell `(key, node)`; 0 removes it.
    pub fn set_bid(&mut self, cell: (u32, u32), minor: i64) {
        if minor == 0 {
            self.bids.remove(&cell);
        } else {
            self.bids.insert(cell, minor);
        }
    }

    pub fn clear_bids(&mut self) {
        self.bids = CowMap::default();
    }
}

/// Shipments.
impl NetworkState {
    /// Shipments that a node has on a local day.
    pub fn load(&self, node: u32, day: i64) -> u32 {
        self.loads.get(&(day, node)).copied().unwrap_or(0)
    }

    /// Stores a shipment, replacing its earlier record. `on_hold`: its release time does not count.
    pub fn put(&mut self, order: u32, node: u32, planned: Planned, on_hold: bool) {
        self.take(order, node);
        if planned.is_collected() {
            self.cut_offs.insert((planned.cut_off_ms, order, node), ());
        }
        if planned.release_ms > 0 && !on_hold {
            self.releases.insert((planned.release_ms, order, node), ());
        }
        self.planned.insert((order, node), planned);
    }

    pub fn take(&mut self, order: u32, node: u32) -> Option<Planned> {
        let planned = self.planned.remove(&(order, node))?;
        self.cut_offs.remove(&(planned.cut_off_ms, order, node));
        if planned.release_ms > 0 {
            self.releases.remove(&(planned.release_ms, order, node));
        }
        Some(planned)
    }

    /// An order's shipments that await release, with their release times.
    fn later(&self, order: u32) -> Vec<(i64, u32, u32)> {
        let later = self.planned_of(order).filter(|(_, planned)| planned.release_ms > 0);
        later.map(|(node, planned)| (planned.release_ms, order, node)).collect()
    }

    /// Suspends the timed releases of an order that is put on hold.
    pub fn stop_releases(&mut self, order: u32) {
        for at in self.later(order) {
            self.releases.remove(&at);
        }
    }

    /// Resumes an order's timed releases after its last hold has ended.
    pub fn resume_releases(&mut self, order: u32) {
        for at in self.later(order) {
            self.releases.insert(at, ());
        }
    }

    /// An allocation of a shipment was opened.
    pub fn grow(&mut self, order: u32, node: u32) {
        if !self.planned.is_empty()
            && let Some(planned) = self.planned.get_mut(&(order, node))
        {
            planned.open += 1;
        }
    }

    /// Notes that an allocation of a shipment closed; `left`: some of its units shipped. Returns whether it was the last open allocation.
    pub fn shrink(&mut self, order: u32, node: u32, left: bool) -> bool {
        if self.planned.is_empty() {
            return false;
        }
        let Some(planned) = self.planned.get_mut(&(order, node)) else { return false };
        planned.open = planned.open.saturating_sub(1);
        planned.left |= left;
        planned.open == 0
    }
}

/// Days.
impl NetworkState {
    /// Adds one shipment to a node's day; `busy_ms`: when the node finishes that shipment.
    pub fn add_load(&mut self, node: u32, leaves: &Departure, busy_ms: Option<i64>) {
        let load = self.loads.get(&(leaves.day, node)).copied().unwrap_or(0);
        self.restore_load((leaves.day, node), load + 1);
        if let Some(busy_ms) = busy_ms {
            self.restore_busy((leaves.day, node, leaves.cut_off_ms), busy_ms);
        }
    }

    /// Removes one shipment from a node's day; `takes_ms`: the working time that is freed.
    pub fn take_load(&mut self, node: u32, leaves: &Departure, takes_ms: Option<i64>) {
        if let Some(takes_ms) = takes_ms
            && let Some(busy_ms) = self.busy.get_mut(&(leaves.day, node, leaves.cut_off_ms))
        {
            *busy_ms -= takes_ms;
        }
        let load = self.loads.get(&(leaves.day, node)).copied().unwrap_or(0);
        if load > 1 {
            self.loads.insert((leaves.day, node), load - 1);
        } else {
            self.loads.remove(&(leaves.day, node));
        }
    }

    /// Forgets some days before this one.
    pub fn forget_days(&mut self, before: i64) {
        for _ in 0..FORGOTTEN_AT_ONCE {
            let oldest = self.loads.first().map(|(at, _)| *at);
            let Some(at) = oldest.filter(|(day, _)| *day < before) else { break };
            self.loads.remove(&at);
        }
        for _ in 0..FORGOTTEN_AT_ONCE {
            let oldest = self.busy.first().map(|(at, _)| *at);
            let Some(at) = oldest.filter(|(day, ..)| *day < before) else { break };
            self.busy.remove(&at);
        }
    }

    pub fn restore_load(&mut self, at: (i64, u32), load: u32) {
        self.loads.insert(at, load);
    }

    pub fn restore_busy(&mut self, at: (i64, u32, i64), busy_ms: i64) {
        self.busy.insert(at, busy_ms);
    }
}
