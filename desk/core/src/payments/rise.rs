//! Rises of an order's price after it was placed: added goods, or a higher tax. The payment that the order had does not cover them.
//!
//! A hold for payment follows a rise, unless whoever caused it collects the money. Lifting that hold says that the rise is collected.
//! Must not know: payments.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::{HoldReason, LinePrice};
use stockmesh_proto::feed::v1::OrderPlaced;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::Charge;

use crate::story::Told;

/// The rises of one order, minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rise {
    /// Sum of all rises.
    pub total_minor: i64,
    /// Rises that no release has followed, less what was cancelled under their hold.
    pub open_minor: i64,
    /// Cancelled under a rise's hold, and so never paid.
    pub forgone_minor: i64,
    /// The order is on hold because of a rise, and not for its whole price.
    pub is_held: bool,
    /// Time of the latest rise, milliseconds since 1970-01-01T00:00:00Z.
    pub time_ms: i64,
}

fn charge_of(price: Option<&LinePrice>) -> Charge {
    price.map(Charge::from).unwrap_or_default()
}

impl Rise {
    /// Reads the rises from an order's facts, which are in chronological order.
    pub(crate) fn of(facts: &[&Told]) -> Self {
        let (mut rise, mut has_hold) = (Self::default(), false);
        let is_change = |told: &&Told| {
            matches!(told.body.fact, Some(Fact::OrderPlaced(OrderPlaced { adds: true, .. }) | Fact::OrderTaxChanged(_)))
        };
        if !facts.iter().any(is_change) {
            return rise;
        }
        // Price, ordered and cancelled units of each line and charge.
        let mut sold: BTreeMap<(u32, u32), (Charge, i64, i64)> = BTreeMap::new();
        let left = |(charge, ordered, cancelled): &(Charge, i64, i64)| {
            charge.part(0, (ordered - cancelled).max(0), *ordered).owed_minor()
        };
        for told in facts {
            let before_minor: i64 = match &told.body.fact {
                Some(Fact::OrderPlaced(_) | Fact::OrderTaxChanged(_) | Fact::OrderLineCancelled(_)) => {
                    sold.values().map(left).sum()
                }
                Some(Fact::OrderHeld(held))
                    if held.hold.as_ref().is_some_and(|of| of.reason() == HoldReason::Payment) =>
                {
                    rise.is_held |= !has_hold && rise.open_minor > 0;
                    has_hold = true;
                    continue;
                }
                Some(Fact::OrderHoldLifted(lifted)) if lifted.reason() == HoldReason::Payment => {
                    (has_hold, rise.is_held, rise.open_minor) = (false, false, 0);
                    continue;
                }
                _ => continue,
            };
            let was_placed = !sold.is_empty();
            match &told.body.fact {
                Some(Fact::OrderPlaced(placed)) => {
                    let Some(order) = &placed.order else { continue };
                    for line in &order.lines {
                        sold.insert((line.line, 0), (charge_of(line.price.as_ref()), line.quantity.max(1), 0));
                    }
                    sold.extend(order.charges.iter().map(|of| ((0, of.charge), (charge_of(of.price.as_ref()), 1, 0))));
                }
                Some(Fact::OrderTaxChanged(changed)) => {
                    let lines = changed.lines.iter().map(|line| ((line.line, 0), &line.price));
                    for (key, price) in lines.chain(changed.charges.iter().map(|of| ((0, of.charge), &of.price))) {
                        sold.entry(key).and_modify(|line| line.0 = charge_of(price.as_ref()));
                    }
                }
                Some(Fact::OrderLineCancelled(of)) => {
                    sold.entry((of.line, 0)).and_modify(|line| line.2 = line.2.max(of.cancelled_total));
                }
                _ => {}
            }
            let more_minor = sold.values().map(left).sum::<i64>() - before_minor;
            if matches!(told.body.fact, Some(Fact::OrderLineCancelled(_))) {
                rise.cancel(-more_minor);
            } else if was_placed && more_minor != 0 {
                rise.change(more_minor, told.body.time_ms);
            }
        }
        rise
    }

    fn change(&mut self, more_minor: i64, time_ms: i64) {
        // An earlier rise that brought no hold was collected by whoever caused it.
        let earlier_minor = if self.is_held || time_ms == self.time_ms { self.open_minor } else { 0 };
        (self.open_minor, self.time_ms) = ((earlier_minor + more_minor).max(0), time_ms);
        self.total_minor += more_minor.max(0);
    }

    fn cancel(&mut self, minor: i64) {
        let minor = minor.clamp(0, self.uncollected_minor());
        (self.open_minor, self.forgone_minor) = (self.open_minor - minor, self.forgone_minor + minor);
    }

    /// The amount that the order is on hold for.
    #[must_use]
    pub fn uncollected_minor(&self) -> i64 {
        if self.is_held { self.open_minor } else { 0 }
    }
}
