//! Pick bins, and the moves that refill them from the reserve before waiting orders empty them.

use std::collections::BTreeMap;

use prost::Message;
use stockmesh_node_core::site::views::HoldingFilter;
use stockmesh_node_core::site::{Bin, Label};
use stockmesh_proto::common::v1::Condition;
use stockmesh_proto::node::v1::Holding;
use stockmesh_types::{Quantity, StockKey};

use super::record;
use crate::writer::View;

const MOST_PLACES: usize = 200;

/// Sellable units of a stock key, by bin and lot.
#[must_use]
pub fn places(view: &View<'_>, key: &StockKey) -> Vec<Holding> {
    let filter = HoldingFilter { item: Some(key.item.clone()), bin: None };
    let (mut held, wire) = (view.state.holdings(None, MOST_PLACES, &filter).entries, Some(key.into()));
    held.retain(|holding| holding.condition() == Condition::Sellable && holding.stock_key == wire);
    held
}

/// Units that are picked and have not left, by stock key.
#[must_use]
pub fn picked<'a>(view: &View<'a>) -> BTreeMap<&'a StockKey, Quantity> {
    let mut picked = BTreeMap::new();
    for (_, work) in view.state.open_work().filter(|(_, work)| work.left() > work.to_pick()) {
        *picked.entry(&work.stock_key).or_default() += work.left() - work.to_pick();
    }
    picked
}

/// Sellable units of a stock key that are in no bin, picked ones among them.
#[must_use]
pub fn unbinned(view: &View<'_>, key: &StockKey) -> Quantity {
    places(view, key).iter().filter(|holding| holding.bin.is_empty()).map(|holding| holding.quantity).sum()
}

fn bin<'a>(view: &View<'a>, name: &str) -> Option<&'a Bin> {
    view.state.site().bin(&Label::new(name, "bin").ok()?)
}

fn name_of(key: &StockKey) -> String {
    format!("bin/{}", key.item)
}

/// The bin that pickers take a stock key from: the first pick bin with units, or else the last one that a batch was sent to. Empty: none is known.
#[must_use]
pub fn pick_bin(view: &View<'_>, key: &StockKey) -> String {
    let walk = |name: &str| bin(view, name).filter(|bin| !bin.is_reserve()).map(|bin| bin.walk_order);
    let first = places(view, key).into_iter().filter_map(|holding| Some((walk(&holding.bin)?, holding.bin))).min();
    let noted = || record::<String>(view.archive, &name_of(key)).filter(|name| walk(name).is_some());
    first.map(|(_, name)| name).or_else(noted).unwrap_or_default()
}

/// The write that remembers a pick bin for the time when it is empty; `None`: it is known.
pub(super) fn noted(view: &View<'_>, key: &StockKey, bin: &String) -> Option<(String, Option<Vec<u8>>)> {
    let is_new = !bin.is_empty() && record::<String>(view.archive, &name_of(key)).as_ref() != Some(bin);
    is_new.then(|| (name_of(key), Some(bin.encode_to_vec())))
}

/// A move from the reserve.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refill {
    /// Goods.
    pub key: StockKey,
    /// Reserve bin.
    pub from: String,
    /// Pick bin; empty: any.
    pub to: String,
    /// Units: what waiting orders lack, and as many again as they want.
    pub units: Quantity,
}

/// The refills that waiting orders need, the earliest cut-off first.
#[must_use]
pub fn due(view: &View<'_>) -> Vec<Refill> {
    let zone = Label::new(Bin::RESERVE, "zone").ok();
    if view.state.site().list_bins(None, 1, zone.as_ref()).entries.is_empty() {
        return Vec::new();
    }
    let mut demand: BTreeMap<&StockKey, (i64, Quantity, Quantity)> = BTreeMap::new();
    for (_, work) in view.state.open_work() {
        let (cut_off_ms, to_pick, left) = demand.entry(&work.stock_key).or_insert((i64::MAX, 0, 0));
        *cut_off_ms = work.handling.cut_off_ms().min(*cut_off_ms);
        (*to_pick, *left) = (*to_pick + work.to_pick(), *left + work.left());
    }
    let refill = |(key, (cut_off_ms, to_pick, left)): (&StockKey, (i64, Quantity, Quantity))| {
        let is_reserve = |holding: &Holding| bin(view, &holding.bin).is_some_and(Bin::is_reserve);
        let (reserve, at_hand): (Vec<_>, Vec<_>) = places(view, key).into_iter().partition(is_reserve);
        // Picked units are on hand until they ship.
        let lacking = (left - at_hand.iter().map(|holding| holding.quantity).sum::<Quantity>()).min(to_pick);
        let from =
            reserve.into_iter().min_by_key(|holding| (holding.expiry_date.is_empty(), holding.expiry_date.clone()));
        let from = from.filter(|_| lacking > 0)?;
        let units = from.quantity.min(lacking + to_pick);
        Some((cut_off_ms, Refill { key: key.clone(), from: from.bin, to: pick_bin(view, key), units }))
    };
    let mut all: Vec<_> = demand.into_iter().filter(|(_, (_, to_pick, _))| *to_pick > 0).filter_map(refill).collect();
    all.sort_by(|one, other| (one.0, &one.1.from).cmp(&(other.0, &other.1.from)));
    all.into_iter().map(|(_, refill)| refill).collect()
}
