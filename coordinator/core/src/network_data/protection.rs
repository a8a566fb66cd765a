//! Units that orders leave alone: those kept for a site's shelf, and those protected for another channel.
//!
//! A percentage refers to the most units that were free at once. Were it to refer to the units free now, other channels could take it bit by bit.
//! Must not know: orders, the search.

use stockmesh_proto::coordinator::v1::ProtectedUnits;
use stockmesh_types::Quantity;

use super::calendar::Days;
use crate::State;

/// Units of an item that are protected for a channel.
#[derive(Debug)]
pub(super) struct Protection {
    channel: String,
    units: Quantity,
    percent: u32,
    pub days: Days,
}

impl Protection {
    pub fn of(channel: &str, data: &ProtectedUnits) -> Self {
        let ProtectedUnits { item: _, units, percent, dates } = data;
        Self { channel: channel.to_owned(), units: *units, percent: *percent, days: Days::of(dates.as_ref()) }
    }

    fn is_share_on(&self, day: i64) -> bool {
        self.percent > 0 && self.days.contains(day)
    }
}

impl State {
    /// Units of each stock key that orders leave at a node.
    pub(crate) fn shelf_units(&self, node: u32) -> Quantity {
        let (record, terms) = (&self.nodes[node], self.network.terms());
        if !terms.has_shelves {
            return 0;
        }
        terms.site(record.id.as_str(), record.fixed.kind).map_or(0, |site| site.shelf_units)
    }

    /// Free units of a stock key at open sites, beyond their shelves.
    pub(crate) fn orderable(&self, key: u32, now_ms: i64) -> Quantity {
        let record = &self.keys[key];
        if !self.network.terms().has_shelves && !self.network.schedule.has_closures() {
            return self.recovery.free_of(record);
        }
        let is_open = |node: u32| !self.recovery.is_fenced(node) && self.closure(node, now_ms).is_none();
        let open = record.cells.iter().filter(|(node, cell)| cell.free() > 0 && is_open(*node));
        open.map(|(node, cell)| (cell.free() - self.shelf_units(*node)).max(0)).sum()
    }

    /// Units of a stock key that a channel leaves for others.
    pub(crate) fn left_for_others(&self, key: u32, channel: &str, now_ms: i64) -> Quantity {
        let terms = self.network.terms();
        let Some(protections) = terms.protected.get(self.keys[key].key.item.as_str()) else { return 0 };
        let day = terms.day(now_ms);
        let units = |of: &Protection| match of.percent {
            0 => of.units,
            percent => {
                let peak = self.network.schedule.peak(key).max(self.orderable(key, now_ms));
                peak.saturating_mul(percent.into()).saturating_add(99) / 100
            }
        };
        protections.iter().filter(|of| of.channel != channel && of.days.contains(day)).map(units).sum()
    }

    /// Notes the free units of a stock key, if a percentage of them is protected.
    pub(crate) fn note_peak(&mut self, key: u32) {
        let (terms, now_ms) = (self.network.terms(), self.log_time().0);
        let Some(protections) = terms.protected.get(self.keys[key].key.item.as_str()) else { return };
        if protections.iter().any(|of| of.is_share_on(terms.day(now_ms))) {
            let free = self.orderable(key, now_ms);
            self.network.schedule.raise_peak(key, free);
        }
    }

    /// Starts the peaks of protections that have begun, and forgets those of protections that have ended.
    pub(super) fn renew_peaks(&mut self) {
        let terms = self.network.terms().clone();
        let day = terms.day(self.log_time().0);
        let shared = terms.protected.iter().filter(|(_, all)| all.iter().any(|of| of.is_share_on(day)));
        let items = shared.filter_map(|(item, _)| self.items.find(item));
        let keys: Vec<u32> = items.flat_map(|item| self.items[item].keys.iter().copied()).collect();
        self.network.schedule.keep_peaks(&keys);
        keys.into_iter().for_each(|key| self.note_peak(key));
    }
}
