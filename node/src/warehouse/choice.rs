//! Chooses the orders of a batch. The most urgent order leads; the others share its cut-off, carrier and kind, and add the fewest zones to the walk.
//!
//! Must not know: the node's state.

use std::collections::BTreeSet;

use stockmesh_proto::node::v1::Trolley;

use super::batches::Slot;
use super::equipment::Bulk;

/// Most single-item orders on a trolley. They share its totes.
const MOST_SINGLES: usize = 60;
/// Orders that are compared for one batch, the most urgent first.
pub(super) const WINDOW: usize = 200;

/// Orders of different kinds never share a trolley.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// One unit.
    Single,
    /// Several units, in a tote of their own.
    Multi,
    /// It has the trolley to itself.
    Transfer,
}

/// An order that waits for a picker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Candidate {
    pub order_id: String,
    pub kind: Kind,
    pub cut_off_ms: i64,
    pub carrier: String,
    pub bulk: Bulk,
    pub zones: BTreeSet<String>,
    /// Number of its latest work.
    pub last_work: u64,
}

impl Candidate {
    pub fn goes_with(&self, lead: &Self) -> bool {
        (self.kind, self.cut_off_ms, &self.carrier) == (lead.kind, lead.cut_off_ms, &lead.carrier)
    }
}

fn totes_for(trolley: &Trolley, goods: Bulk) -> u32 {
    let needed = |amount: i64, thousands: u32| match u64::from(thousands) * 1_000 {
        0 => 1,
        room => u32::try_from(amount.unsigned_abs().div_ceil(room)).unwrap_or(u32::MAX),
    };
    needed(goods.grams, trolley.tote_kg).max(needed(goods.cm3, trolley.tote_litres)).max(1)
}

/// `waiting`: orders that go with the first of them, the most urgent first. The first is always taken, even if it is larger than the trolley.
pub(super) fn choose(trolley: &Trolley, most: usize, mut waiting: Vec<Candidate>) -> Vec<Slot> {
    let Some(kind) = waiting.first().map(|lead| lead.kind) else { return Vec::new() };
    let most = match kind {
        Kind::Single => most.min(MOST_SINGLES),
        Kind::Multi => most,
        Kind::Transfer => 1,
    };
    let (mut slots, mut zones, mut load, mut used) = (Vec::new(), BTreeSet::new(), Bulk::default(), 0_u32);
    let mut next = Some(0);
    while let Some(order) = next.map(|at| waiting.remove(at)) {
        let totes = if kind == Kind::Multi { totes_for(trolley, order.bulk).min(trolley.totes) } else { 0 };
        let tote = if totes > 0 { used + 1 } else { 0 };
        slots.push(Slot { order_id: order.order_id, tote, totes, last_work: order.last_work });
        zones.extend(order.zones);
        (load, used) = (load.and(order.bulk), used + totes);
        let fits = |other: &Candidate| match kind {
            Kind::Multi => used.saturating_add(totes_for(trolley, other.bulk)) <= trolley.totes,
            Kind::Single | Kind::Transfer => totes_for(trolley, load.and(other.bulk)) <= trolley.totes,
        };
        let fitting = waiting.iter().enumerate().filter(|(_, other)| slots.len() < most && fits(other));
        next = fitting.min_by_key(|(_, other)| other.zones.difference(&zones).count()).map(|(at, _)| at);
    }
    slots
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Orders as name, kilograms and zones, on a trolley with three totes of 10 kg.
    fn chosen(kind: Kind, most: usize, orders: &[(&str, i64, &str)]) -> Vec<String> {
        let candidate = |&(name, kg, zones): &(&str, i64, &str)| Candidate {
            order_id: name.into(),
            kind,
            cut_off_ms: 0,
            carrier: String::new(),
            bulk: Bulk { grams: kg * 1_000, cm3: 0 },
            zones: zones.chars().map(String::from).collect(),
            last_work: 0,
        };
        let trolley = Trolley { name: "T01".into(), totes: 3, tote_litres: 0, tote_kg: 10 };
        let slots = choose(&trolley, most, orders.iter().map(candidate).collect());
        slots.iter().map(|slot| format!("{} {}+{}", slot.order_id, slot.tote, slot.totes)).collect()
    }

    #[test]
    fn a_batch_fits_its_trolley_and_keeps_to_few_zones() {
        let orders = [("lead", 1, "A"), ("far", 1, "BC"), ("near", 1, "A"), ("next", 1, "AB")];
        assert_eq!(chosen(Kind::Multi, 99, &orders), ["lead 1+1", "near 2+1", "next 3+1"]);
        assert_eq!(chosen(Kind::Multi, 2, &orders), ["lead 1+1", "near 2+1"]);
        assert_eq!(chosen(Kind::Transfer, 99, &orders), ["lead 0+0"]);
        assert_eq!(chosen(Kind::Single, 99, &orders).len(), 4, "single items share totes");
    }

    #[test]
    fn heavy_orders_take_several_totes() {
        assert_eq!(chosen(Kind::Multi, 99, &[("a", 15, "A"), ("b", 15, "A"), ("c", 10, "B")]), ["a 1+2", "c 3+1"]);
        assert_eq!(chosen(Kind::Multi, 99, &[("huge", 500, "A"), ("b", 1, "A")]), ["huge 1+3"]);
        assert_eq!(chosen(Kind::Single, 99, &[("a", 20, "A"), ("b", 20, "A"), ("c", 10, "A")]), ["a 0+0", "c 0+0"]);
    }
}
