//! Views that need both the site's records and the stock counters of cells: where units are, which units to take, and which goods are due for
//! counting.
//!
//! Must not know: commands; nothing here changes anything.

use std::ops::Bound;

use stockmesh_proto::node::v1 as api;
use stockmesh_types::{BusinessDate, LogTime, Quantity, StockKey};

use crate::archive::Archive;
use crate::cell::Cell;
use crate::draft::Draft;
use crate::site::views::{HoldingFilter, Page, page};
use crate::site::{Condition, HoldingKey, Label, UnitGroup};
use crate::state::NodeState;

impl NodeState {
    /// Up to `limit` holdings after `after`, by stock key, condition, lot and bin. Units outside holdings come first, as an extra entry without lot
    /// or bin.
    #[must_use]
    pub fn holdings(
        &self,
        after: Option<&HoldingKey>,
        limit: usize,
        filter: &HoldingFilter,
    ) -> Page<api::Holding, HoldingKey> {
        if let Some(bin) = &filter.bin {
            let of_item = |key: &&HoldingKey| filter.item.as_ref().is_none_or(|item| key.stock_key.item == *item);
            let found = self.site().in_bin(bin).filter(|key| after.is_none_or(|after| *key > after)).filter(of_item);
            return page(found.map(|key| (key.clone(), self.holding(key))), limit);
        }
        let start = match (after, &filter.item) {
            (Some(after), _) => Bound::Included(after.stock_key.clone()),
            (None, Some(item)) => Bound::Included(StockKey::of(item.clone())),
            (None, None) => Bound::Unbounded,
        };
        let cells = self
            .cells_from(start)
            .take_while(|(key, _)| filter.item.as_ref().is_none_or(|item| key.item <= *item))
            .filter(|(key, _)| filter.item.as_ref().is_none_or(|item| key.item == *item));
        let rows = cells.flat_map(|(key, cell)| {
            Condition::ALL.into_iter().flat_map(move |condition| self.places_of(key, cell, condition))
        });
        let rows = rows.filter(|(key, _)| after.is_none_or(|after| key > after));
        page(rows.map(|(key, units)| (key.clone(), api::Holding { quantity: units, ..self.holding(&key) })), limit)
    }

    /// Up to `limit` holdings of sellable units that are in no bin, by stock key and lot.
    #[must_use]
    pub fn loose(&self, limit: usize) -> Vec<api::Holding> {
        let rows = self.loose_cells().flat_map(|(key, cell)| self.places_of(key, cell, Condition::Sellable));
        let loose = rows.filter(|(key, _)| key.bin.is_none()).take(limit);
        loose.map(|(key, units)| api::Holding { quantity: units, ..self.holding(&key) }).collect()
    }

    /// A cell's units in a condition: first the rest without lot and bin, then the holdings.
    fn places_of(
        &self,
        key: &StockKey,
        cell: &Cell,
        condition: Condition,
    ) -> impl Iterator<Item = (HoldingKey, Quantity)> {
        let held: Vec<(HoldingKey, Quantity)> = self.site().held_in(key, condition);
        let loose = cell.units(condition) - held.iter().map(|(_, units)| units).sum::<Quantity>();
        let (stock_key, lot, bin) = (key.clone(), Label::none(), Label::none());
        let rest = (loose > 0).then_some((HoldingKey { stock_key, condition, lot, bin }, loose));
        rest.into_iter().chain(held)
    }

    fn holding(&self, key: &HoldingKey) -> api::Holding {
        let HoldingKey { stock_key, condition, lot, bin } = key;
        let expiry = self.site().lot(stock_key, lot).and_then(|lot| lot.expiry);
        api::Holding {
            stock_key: Some(stock_key.into()),
            condition: condition.wire().into(),
            lot: lot.to_string(),
            expiry_date: expiry.map(|date| date.to_string()).unwrap_or_default(),
            bin: bin.to_string(),
            quantity: self.site().units_of(key),
            serials: Vec::new(),
        }
    }

    /// Sellable units to take for a quantity, first expired first out, and the number that can't be proposed.
    #[must_use]
    pub fn propose(
        &self,
        archive: &dyn Archive,
        key: &StockKey,
        quantity: Quantity,
        today: BusinessDate,
    ) -> api::ProposeUnitsResponse {
        let mut draft = Draft::new(self, archive, self.meta().time);
        let (units, missing) = draft.propose(key, quantity, today);
        // Plain units are proposed as well: a group without lot and bin.
        let mut wire = UnitGroup::to_wire(&units);
        if wire.is_empty() {
            let plain = |group: &UnitGroup| stockmesh_proto::common::v1::UnitGroup {
                quantity: group.quantity,
                ..Default::default()
            };
            wire = units.iter().map(plain).collect();
        }
        api::ProposeUnitsResponse { units: wire, missing }
    }

    /// Stock keys with sellable units that are due to be counted at `now`, after `after`, at most `limit`.
    #[must_use]
    pub fn due_counts(&self, after: Option<&StockKey>, limit: usize, now: LogTime) -> Page<api::DueCount, StockKey> {
        let start = after.map_or(Bound::Unbounded, |after| Bound::Excluded(after.clone()));
        let due = self.cells_from(start).filter(|(_, cell)| cell.on_hand > 0).filter_map(|(key, cell)| {
            let attributes = self.item(&key.item).and_then(|item| item.attributes.as_ref());
            let class = attributes.map(|attributes| attributes.abc_class.clone()).unwrap_or_default();
            let last = cell.last_counted_ms;
            let due = if last == 0 { 0 } else { last + self.site_policy().count_interval_ms(&class) };
            (due <= now.0).then(|| {
                let wire = api::DueCount {
                    stock_key: Some(key.into()),
                    abc_class: class,
                    last_counted_time_ms: last,
                    due_time_ms: due,
                    in_count: self.site().lines_counting(key).next().is_some(),
                };
                (key.clone(), wire)
            })
        });
        page(due, limit)
    }
}
