//! The stock of one cell (a stock key at a node): all changes to its layers, and to its held, returned and set-aside units.
//!
//! `share` spreads a layer's value over its units, so a layer without units has no value. `layers` describes how units are valued. `averages` has the
//! pool for items at the weighted average.
//!
//! Must not know: entries, other records.

use stockmesh_types::{BusinessDate, Currency, share};

use crate::limits::MAX_ESTIMATE_MINOR;
use crate::records::{Cell, Expense, Issue, IssueId, IssuePart, Layer, Moved, Origin, Taker, UnitCost, Unreceived};

/// Units and value that an issue took.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Taken {
    pub cost_minor: i64,
    pub provisional_minor: i64,
}

/// Units that left before their receipt and are now covered by arriving goods.
pub(crate) struct Covered {
    pub issue: IssueId,
    pub from: i64,
    pub to: i64,
    /// Origin, now that it is known.
    pub origin: Origin,
    pub cost_minor: i64,
    pub provisional_minor: i64,
}

impl UnitCost {
    /// Cost of `quantity` units, minor units; at most [`MAX_ESTIMATE_MINOR`].
    pub(crate) fn of(self, quantity: i64) -> i64 {
        if self.quantity <= 0 {
            return 0;
        }
        // Whole multiples first: share() takes parts of a whole.
        let (whole, rest) = (quantity / self.quantity, quantity % self.quantity);
        let exact = i128::from(self.value_minor) * i128::from(whole)
            + i128::from(share(self.value_minor, 0, rest, self.quantity));
        i64::try_from(exact).unwrap_or(i64::MAX).min(MAX_ESTIMATE_MINOR)
    }
}

impl Layer {
    pub(crate) fn part(&self, from: i64, to: i64) -> i64 {
        share(self.value_minor, from, to, self.quantity)
    }

    pub(crate) fn left(&self) -> i64 {
        self.quantity - self.taken
    }

    /// Value of the units left.
    pub(crate) fn left_minor(&self) -> i64 {
        self.part(self.taken, self.quantity)
    }

    /// Whether units are left whose value is final.
    pub(crate) fn is_open(&self) -> bool {
        self.settled && self.left() > 0
    }

    /// Origin of the layer's next unit, for the issue that takes it.
    pub(crate) fn origin(&self) -> Origin {
        Origin::Layer { number: self.number, at: self.base + self.taken, late_minor: self.late_minor }
    }

    /// Restarts the layer with its remaining units at a new value. Departed units keep their cost.
    pub(crate) fn rebase(&mut self, value_minor: i64) {
        self.base += self.taken;
        self.quantity -= self.taken;
        self.taken = 0;
        self.value_minor = value_minor;
    }
}

impl Cell {
    /// Whether the cell holds nothing that is valued in its currency.
    pub(crate) fn is_empty(&self) -> bool {
        self.layers.is_empty()
            && self.unreceived.is_empty()
            && (self.pending_quantity, self.held_quantity, self.set_aside_quantity) == (0, 0, 0)
    }

    /// Cost of `quantity` units at the last receipt's unit cost, 0 without one.
    pub(crate) fn at_last_cost(&self, quantity: i64) -> i64 {
        self.last_cost.map_or(0, |last| last.of(quantity))
    }

    /// Switches the stock to another currency. `convert` converts the last costs, at which found units are valued.
    pub(crate) fn keep_in(&mut self, currency: Currency, convert: impl Fn(i64) -> Option<i64>) {
        self.currency = Some(currency);
        if let Some(last) = self.last_transfer.as_mut() {
            last.value_minor = last.value_minor.map(|minor| convert(minor).unwrap_or(0));
        }
        let converted = |last: UnitCost| Some(UnitCost { value_minor: convert(last.value_minor)?, ..last });
        self.last_cost = self.last_cost.take().and_then(converted);
    }

    /// Records a receipt's cost as the last cost.
    pub(crate) fn note_cost(&mut self, quantity: i64, value_minor: i64) {
        self.last_cost = Some(UnitCost { quantity, value_minor });
        self.last_transfer = None;
    }

    /// Adds a layer, and returns its number.
    pub(crate) fn push(&mut self, quantity: i64, value_minor: i64, settled: bool, day: BusinessDate) -> u64 {
        self.last_layer += 1;
        let (number, takers, since) = (self.last_layer, Vec::new(), Some(day));
        let (taken, base, late_minor) = (0, 0, 0);
        self.layers.push(Layer { number, quantity, value_minor, taken, settled, takers, since, base, late_minor });
        self.quantity += quantity;
        self.value_minor += value_minor;
        number
    }

    /// Drops empty layers. Only changed layers are checked, so call this after each change that may empty a layer.
    fn drop_spent(&mut self) {
        self.layers.retain_changed(|layer| layer.taken < layer.quantity || !layer.settled);
    }

    /// Takes units out for an issue, oldest layers first. Units beyond the stock leave at provisional cost. Returns the cost, and the units of
    /// settled layers that left for another node. `traced`: late costs find the units by their origin.
    pub(crate) fn take(
        &mut self,
        id: &IssueId,
        quantity: i64,
        issue: &mut Issue,
        traced: bool,
    ) -> (Taken, Vec<(u64, Moved)>) {
        // As it is when the units leave.
        let pool = self.averaged().copied();
        let (mut pooled, mut pooled_minor) = (0, 0);
        let mut taken = Taken::default();
        let (mut at, mut last, mut moved) = (0, 0, Vec::new());
        while at < quantity
            && let Some(layer) = self.layers.next_mut(last, |layer| layer.left() > 0)
        {
            let units = (quantity - at).min(layer.left());
            last = layer.number;
            let of_pool = pool.filter(|_| layer.settled);
            let value_minor = match &of_pool {
                Some(pool) => pool.value_of(pooled, layer.left(), units),
                None => layer.part(layer.taken, layer.taken + units),
            };
            if !layer.settled {
                let (issue, from, to, posted_minor) = (id.clone(), at, at + units, None);
                layer.takers.push(Taker { issue, from, to, at: layer.taken, posted_minor });
            }
            let origin = of_pool.map_or_else(|| layer.origin(), |pool| pool.origin());
            let origin = traced.then_some(origin);
            issue.parts.push(IssuePart { quantity: units, value_minor, settled: layer.settled, origin });
            if issue.expense == Expense::InTransit && layer.settled && !traced {
                moved.push((layer.number, Moved { issue: id.clone(), from: at, to: at + units }));
            }
            if of_pool.is_some() {
                (pooled, pooled_minor) = (pooled + units, pooled_minor + value_minor);
            }
            layer.taken += units;
            taken.cost_minor += value_minor;
            at += units;
        }
        self.quantity -= at;
        self.value_minor -= taken.cost_minor;
        if let Some(pool) = self.averaged_mut() {
            pool.take(pooled, pooled_minor);
        }
        if at < quantity {
            let value_minor = self.at_last_cost(quantity - at);
            issue.parts.push(IssuePart { quantity: quantity - at, value_minor, settled: false, origin: None });
            self.unreceived.push_back(Unreceived { issue: id.clone(), from: at, to: quantity, value_minor });
            taken.provisional_minor = value_minor;
        }
        self.drop_spent();
        issue.currency = self.currency;
        issue.supplier.clone_from(&self.supplier);
        (taken, moved)
    }

    /// Adds goods at a final cost. They first cover units that left ahead of their receipt. Returns the new layer's number.
    pub(crate) fn receive(&mut self, quantity: i64, value_minor: i64, day: BusinessDate) -> (u64, Vec<Covered>) {
        let number = self.push(quantity, value_minor, true, day);
        (number, self.cover(number))
    }

    /// Adds goods whose value is not known yet. They cover units that left ahead of their receipt, whose issues become the layer's takers.
    pub(crate) fn arrive(&mut self, quantity: i64, day: BusinessDate) -> (u64, Vec<Covered>) {
        let number = self.push(quantity, 0, false, day);
        (number, self.cover(number))
    }

    /// Assigns a layer's units to issues that left ahead of their receipt.
    pub(crate) fn cover(&mut self, number: u64) -> Vec<Covered> {
        let mut covered = Vec::new();
        while let (Some(waiting), Some(layer)) = (self.unreceived.front_mut(), self.layers.get_mut(number)) {
            let units = (waiting.to - waiting.from).min(layer.left());
            if units == 0 {
                break;
            }
            let (span, at) = (waiting.to - waiting.from, layer.taken);
            let (issue, from, to) = (waiting.issue.clone(), waiting.from, waiting.from + units);
            let cost_minor = layer.part(at, at + units);
            let provisional_minor = share(waiting.value_minor, 0, units, span);
            let origin = layer.origin();
            if !layer.settled {
                layer.takers.push(Taker { issue: issue.clone(), from, to, at, posted_minor: Some(cost_minor) });
            }
            layer.taken += units;
            self.quantity -= units;
            self.value_minor -= cost_minor;
            covered.push(Covered { issue, from, to, origin, cost_minor, provisional_minor });
            waiting.from += units;
            waiting.value_minor -= provisional_minor;
            if units == span {
                self.unreceived.pop_front();
            }
        }
        if !covered.is_empty() {
            self.drop_spent();
        }
        covered
    }

    /// Sets a layer's newly known value. Returns the layer's takers, each with its share.
    pub(crate) fn value_layer(&mut self, number: u64, value_minor: i64, settled: bool) -> Vec<(Taker, i64)> {
        let Some(layer) = self.layers.get_mut(number) else { return Vec::new() };
        let left_before = layer.left_minor();
        layer.value_minor = value_minor;
        layer.settled = settled;
        let change = layer.left_minor() - left_before;
        let takers = if settled { std::mem::take(&mut layer.takers) } else { layer.takers.clone() };
        let share_of = |taker: Taker| {
            let share_minor = layer.part(taker.at, taker.at + taker.to - taker.from);
            (taker, share_minor)
        };
        let shares = takers.into_iter().map(share_of).collect();
        for taker in layer.takers.iter_mut().filter(|taker| taker.posted_minor.is_some()) {
            taker.posted_minor = Some(share(value_minor, taker.at, taker.at + taker.to - taker.from, layer.quantity));
        }
        self.value_minor += change;
        self.drop_spent();
        shares
    }

    /// Freezes an issue's cost for the units that it took from a layer, as if they had left before the layer arrived.
    pub(crate) fn end_taking(&mut self, number: u64, id: &IssueId, issue: &mut Issue) {
        let takers = self.layers.get_mut(number).into_iter().flat_map(|layer| &mut layer.takers);
        for taker in takers.filter(|taker| taker.issue == *id && taker.posted_minor.is_none()) {
            let value_minor = issue.value(taker.from, taker.to);
            taker.posted_minor = Some(value_minor);
            issue.revalue(taker.from, taker.to, value_minor, true);
            issue.trace(taker.from, taker.to, None);
        }
    }

    /// Records a late cost. `late_minor` is the layer's new total of late costs; `is_pooled` says whether the pool bears the cost.
    pub(crate) fn note_late(&mut self, number: u64, late_minor: i64, is_pooled: bool) {
        if let Some(layer) = self.layers.get_mut(number) {
            layer.late_minor = late_minor;
        }
        if let Some(pool) = self.averaged_mut().filter(|_| is_pooled) {
            pool.lates += 1;
        }
    }

    /// Counts a pool issue that late costs must follow.
    pub(crate) fn note_issue(&mut self) {
        self.pool.iter_mut().for_each(|pool| pool.notes += 1);
    }

    /// Adds to the value of a layer's remaining units, by the rule of earlier releases. The value never falls below 0. Returns the amount added.
    pub(crate) fn add_value_as_before(&mut self, number: u64, amount_minor: i64) -> i64 {
        let Some(left_minor) = self.layers.get(number).filter(|layer| layer.is_open()).map(Layer::left_minor) else {
            return 0;
        };
        let given = amount_minor.max(-left_minor);
        if given != 0
            && let Some(layer) = self.layers.get_mut(number)
        {
            layer.quantity -= layer.taken;
            layer.taken = 0;
            layer.value_minor = left_minor + given;
            self.value_minor += given;
        }
        given
    }

    /// Takes units off the end of a layer. At the weighted average they leave at their own cost, and may come from other layers too. Returns their
    /// number and value.
    pub(crate) fn take_back(&mut self, number: u64, units: i64, own_minor: i64) -> (i64, i64) {
        let averaged = self.averaged().is_some();
        let (mut taken, mut out_minor) = (0, 0);
        let mut next = self.layers.get(number).filter(|layer| layer.is_open()).map(|layer| layer.number);
        loop {
            if next.is_none() && averaged && taken < units {
                next = self.layers.iter().rev().find(|layer| layer.is_open()).map(|layer| layer.number);
            }
            let Some(layer) = next.take().and_then(|number| self.layers.get_mut(number)) else { break };
            let here = layer.left().min(units - taken);
            let left_minor = layer.left_minor();
            let part_minor = share(left_minor, 0, here, layer.left());
            layer.rebase(left_minor - part_minor);
            layer.quantity -= here;
            (taken, out_minor) = (taken + here, out_minor + part_minor);
        }
        if taken > 0
            && let Some(pool) = self.averaged_mut()
        {
            out_minor = pool.take_back(taken, share(own_minor, 0, taken, units));
        }
        self.quantity -= taken;
        self.value_minor -= out_minor;
        self.drop_spent();
        (taken, out_minor)
    }

    /// Sets the value of a layer's units left, and returns the increase.
    pub(crate) fn correct_layer(&mut self, number: u64, quantity: i64, value_minor: i64) -> i64 {
        let same = self.layers.get_mut(number).filter(|one| one.settled && one.left() == quantity);
        let Some(layer) = same else { return 0 };
        let more_minor = value_minor - layer.left_minor();
        layer.rebase(value_minor);
        if let Some(pool) = self.averaged_mut() {
            pool.value_minor += more_minor;
        }
        self.value_minor += more_minor;
        more_minor
    }

    /// Adds units held in receiving; a negative quantity removes them. Supplier-owned units have no value here.
    pub(crate) fn add_held(&mut self, quantity: i64, value_minor: i64) {
        self.held_quantity += quantity;
        self.held_value_minor += if self.supplier.is_empty() { value_minor } else { 0 };
    }

    /// Adds returned units that await inspection; a negative quantity removes them.
    pub(crate) fn add_pending(&mut self, quantity: i64, value_minor: i64) {
        self.pending_quantity += quantity;
        self.pending_value_minor += value_minor;
    }

    /// Adds returned units that wait to be refurbished, sold off, or sent back; a negative quantity removes them.
    pub(crate) fn add_set_aside(&mut self, quantity: i64, value_minor: i64) {
        self.set_aside_quantity += quantity;
        self.set_aside_value_minor += value_minor;
    }
}
