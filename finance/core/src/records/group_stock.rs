//! Goods that a legal entity bought from others of its group, with the markup that it paid for them.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use stockmesh_types::{Currency, ItemId, LegalEntity, share};

use super::PassageId;

/// Units that were bought together within the group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupLot {
    /// The passage that brought them.
    pub passage: PassageId,
    /// Units.
    pub quantity: i64,
    /// Number of these units that left, counted from the first.
    pub gone: i64,
    /// Markup of all of them, minor units.
    pub markup_minor: i64,
    /// Whether that amount is final.
    pub settled: bool,
}

impl GroupLot {
    /// Markup of the units that are still there.
    fn held_minor(&self) -> i64 {
        share(self.markup_minor, self.gone, self.quantity, self.quantity)
    }
}

/// An item that an entity bought from others of its group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupStock {
    /// The buyer.
    pub entity: LegalEntity,
    /// The item that it bought.
    pub item: ItemId,
    /// Currency.
    pub currency: Currency,
    /// Markup of the units that are still there, minor units.
    pub held_minor: i64,
    /// Lots, oldest first. A lot whose units are gone stays until its markup is final.
    pub lots: VecDeque<GroupLot>,
}

impl GroupStock {
    /// Sets the markup of units that came by a passage. `gone`: how many had left when the markup first became known. Returns the increase in markup,
    /// and the part of the increase that belongs to departed units.
    pub(crate) fn mark_up(
        &mut self,
        passage: &PassageId,
        (quantity, gone): (i64, i64),
        markup_minor: i64,
        settled: bool,
    ) -> (i64, i64) {
        let at = self.lots.iter().position(|lot| lot.passage == *passage).unwrap_or_else(|| {
            let passage = passage.clone();
            self.lots.push_back(GroupLot { passage, quantity, gone, markup_minor: 0, settled: false });
            self.lots.len() - 1
        });
        let Some(lot) = self.lots.get_mut(at) else { return (0, 0) };
        let (held, all) = (lot.held_minor(), lot.markup_minor);
        (lot.markup_minor, lot.settled) = (markup_minor, settled);
        let (more, more_held) = (markup_minor - all, lot.held_minor() - held);
        self.held_minor += more_held;
        self.drop_spent();
        (more, more - more_held)
    }

    /// Takes units out, oldest first, and returns their markup. Only units bought within the group have a markup.
    pub(crate) fn take(&mut self, mut quantity: i64) -> i64 {
        let mut taken_minor = 0;
        for lot in &mut self.lots {
            let units = quantity.min(lot.quantity - lot.gone);
            taken_minor += share(lot.markup_minor, lot.gone, lot.gone + units, lot.quantity);
            lot.gone += units;
            quantity -= units;
        }
        self.held_minor -= taken_minor;
        self.drop_spent();
        taken_minor
    }

    fn drop_spent(&mut self) {
        self.lots.retain(|lot| lot.gone < lot.quantity || !lot.settled);
    }
}

/// Id of the stock of an item that an entity bought within the group.
#[must_use]
pub fn group_stock_key(entity: &LegalEntity, item: &ItemId) -> String {
    format!("group-stock:{entity}:{item}")
}
