//! The grant policy: how much of a cell's stock the node lets the coordinator promise.
//!
//! The first policy that exists applies. The coordinator's policies come first: for the stock key, for the item's segment, then for all items. The
//! node's own configuration comes last.
//!
//! Must not know: how a policy's floor (the units that stay on display) was chosen. Floors are data.

use std::collections::BTreeMap;

use stockmesh_types::{Quantity, StockKey};

use crate::item::Item;

/// Units of each cell that stay with the node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GrantPolicy {
    /// Units that stay on display. 0 for a warehouse or 3PL.
    pub floor: Quantity,
    /// Walk-in sales that are expected until the next delivery.
    pub walk_in_reserve: Quantity,
}

impl GrantPolicy {
    /// Target of `outstanding` with `on_hand` units: `max(0, on_hand - floor - walk_in_reserve)`.
    #[must_use]
    pub fn target(&self, on_hand: Quantity) -> Quantity {
        (on_hand - self.floor - self.walk_in_reserve).max(0)
    }
}

/// Items that a policy of the coordinator covers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PolicyScope {
    /// ABC class of the item (A, B, C); empty: every item without a policy of its own.
    Segment(String),
    /// One stock key.
    Key(StockKey),
}

/// A policy that the coordinator set.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct SetPolicy {
    /// Units that stay on display.
    #[prost(int64, tag = "1")]
    pub floor: Quantity,
    /// Units for walk-in sales.
    #[prost(int64, tag = "2")]
    pub walk_in_reserve: Quantity,
    /// Version of the coordinator group's policies.
    #[prost(uint64, tag = "3")]
    pub version: u64,
}

impl SetPolicy {
    fn policy(self) -> GrantPolicy {
        GrantPolicy { floor: self.floor, walk_in_reserve: self.walk_in_reserve }
    }
}

/// All policies: the coordinator's, and the configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Policies {
    /// Policies that the coordinator set.
    pub set: BTreeMap<PolicyScope, SetPolicy>,
    /// Policy of all other items.
    pub configured: GrantPolicy,
    /// No policy is configured, so a store keeps a share of each item for its counter.
    pub keeps_share: bool,
}

/// A store without a policy keeps one unit in this many for its counter. A single unit is offered to all channels; the counter recalls it when a
/// customer asks.
const SHARE: Quantity = 4;

impl Policies {
    /// The policy of a stock key whose item has this ABC class.
    #[must_use]
    pub fn of(&self, key: &StockKey, abc_class: &str) -> GrantPolicy {
        if self.set.is_empty() {
            return self.configured;
        }
        self.set_for(key, abc_class).map_or(self.configured, |set| set.policy())
    }

    fn set_for(&self, key: &StockKey, abc_class: &str) -> Option<SetPolicy> {
        let by_key = self.set.get(&PolicyScope::Key(key.clone()));
        let by_class = by_key.or_else(|| self.set.get(&PolicyScope::Segment(abc_class.to_owned())));
        by_class.or_else(|| self.set.get(&PolicyScope::Segment(String::new()))).copied()
    }

    /// Units of `on_hand` that should stay with the node.
    #[must_use]
    pub fn kept(&self, key: &StockKey, item: Option<&Item>, on_hand: Quantity) -> Quantity {
        if item.is_some_and(|item| item.never_promised) {
            return on_hand;
        }
        let class = item.and_then(|item| item.attributes.as_ref()).map_or("", |of| of.abc_class.as_str());
        let is_store = item.is_some_and(|item| item.sold_at_counter);
        if self.keeps_share && is_store && (self.set.is_empty() || self.set_for(key, class).is_none()) {
            return on_hand.max(0) / SHARE;
        }
        on_hand - self.of(key, class).target(on_hand)
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_types::ItemId;

    use super::*;

    #[test]
    fn the_most_particular_word_holds() {
        let key = |item: &str| StockKey::of(ItemId::new(item).unwrap());
        let set = |floor| SetPolicy { floor, walk_in_reserve: 1, version: 1 };
        let configured = GrantPolicy { floor: 9, walk_in_reserve: 0 };
        let mut policies = Policies { configured, ..Policies::default() };
        let floor = |policies: &Policies, item: &str, class: &str| policies.of(&key(item), class).floor;
        assert_eq!(floor(&policies, "X", "A"), 9);
        policies.set.insert(PolicyScope::Segment(String::new()), set(1));
        assert_eq!((floor(&policies, "X", "A"), floor(&policies, "X", "")), (1, 1));
        policies.set.insert(PolicyScope::Segment("A".to_owned()), set(2));
        assert_eq!((floor(&policies, "X", "A"), floor(&policies, "X", "B")), (2, 1));
        policies.set.insert(PolicyScope::Key(key("X")), set(3));
        assert_eq!((floor(&policies, "X", "A"), floor(&policies, "Y", "A")), (3, 2));
    }

    #[test]
    fn a_store_for_which_nobody_said_anything_keeps_a_share() {
        let key = StockKey::of(ItemId::new("X").unwrap());
        let item = |sold_at_counter| Item { sold_at_counter, ..Item::default() };
        let mut policies = Policies { keeps_share: true, ..Policies::default() };
        let kept = |policies: &Policies, store, on_hand| policies.kept(&key, Some(&item(store)), on_hand);
        assert_eq!([1, 4, 12, 25].map(|on_hand| kept(&policies, true, on_hand)), [0, 1, 3, 6]);
        assert_eq!((kept(&policies, false, 12), policies.kept(&key, None, 12)), (0, 0), "a warehouse has no counter");
        policies
            .set
            .insert(PolicyScope::Segment(String::new()), SetPolicy { floor: 1, walk_in_reserve: 0, version: 1 });
        assert_eq!(kept(&policies, true, 12), 1);
        let configured = Policies { configured: GrantPolicy { floor: 0, walk_in_reserve: 2 }, ..Policies::default() };
        assert_eq!(kept(&configured, true, 12), 2);
    }
}
