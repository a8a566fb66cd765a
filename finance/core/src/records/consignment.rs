//! Consigned goods that were sold: the debt to their supplier, until the supplier bills them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stockmesh_types::{BusinessDate, Currency, ItemId, LegalEntity, share};

/// Goods of one kind that a supplier owned until they left.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsignedGoods {
    /// Legal entity that owes.
    pub entity: LegalEntity,
    /// Former owner: a consignor, or the node of a drop-ship supplier.
    pub supplier: String,
    /// Item.
    pub item: ItemId,
    /// Units that left for good, less returned and billed units. Negative: billed units came back.
    pub units: i64,
    /// Unbilled units by the day on which they left; they sum to `units`. Bills and returns take the oldest units first.
    pub left: BTreeMap<BusinessDate, i64>,
    /// Debt for them by currency, minor units.
    pub owed: BTreeMap<Currency, i64>,
    /// Invoices that wait until more of them leave, at most [`super::MAX_WAITING`].
    pub waiting: Vec<String>,
}

impl ConsignedGoods {
    /// Nothing has left yet.
    #[must_use]
    pub fn new(entity: &LegalEntity, supplier: &str, item: &ItemId) -> Self {
        Self {
            entity: entity.clone(),
            supplier: supplier.to_owned(),
            item: item.clone(),
            units: 0,
            left: BTreeMap::new(),
            owed: BTreeMap::new(),
            waiting: Vec::new(),
        }
    }

    /// Counts units that left on a day; negative: they came back, or were billed.
    pub fn count(&mut self, day: BusinessDate, units: i64) {
        self.units += units;
        if units > 0 {
            *self.left.entry(day).or_default() += units;
        }
        let mut beyond = self.left.values().sum::<i64>() - self.units.max(0);
        while let Some(mut first) = self.left.first_entry().filter(|_| beyond > 0) {
            let gone = beyond.min(*first.get());
            beyond -= gone;
            *first.get_mut() -= gone;
            if *first.get() == 0 {
                first.remove();
            }
        }
    }

    /// Adds to the debt; the amount may be negative.
    pub fn owe(&mut self, currency: Currency, minor: i64) {
        *self.owed.entry(currency).or_default() += minor;
        self.owed.retain(|_, minor| *minor != 0);
    }

    /// Debt for some of the units, minor units: their share of the whole debt.
    #[must_use]
    pub fn owed_for(&self, units: i64, currency: Currency) -> i64 {
        share(self.owed.get(&currency).copied().unwrap_or(0), 0, units, self.units.max(1))
    }
}

/// Key prefix of consigned goods.
const PREFIX: &str = "consigned:";

/// Record key of a supplier's goods that left.
#[must_use]
pub fn consigned_key(entity: &LegalEntity, supplier: &str, item: &ItemId) -> String {
    format!("{PREFIX}{entity}:{supplier}:{item}")
}

/// Whether an id is that of a supplier's goods, not of a purchase order line.
#[must_use]
pub fn is_consigned(key: &str) -> bool {
    key.starts_with(PREFIX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_billed_or_comes_back_left_first() {
        let day = |text| BusinessDate::parse(text).unwrap();
        let (first, second) = (day("2026-01-05"), day("2026-01-09"));
        let mut goods = ConsignedGoods::new(&LegalEntity::new("uk").unwrap(), "ACME", &ItemId::new("A").unwrap());
        for (on, units, left) in [
            (first, 3, vec![(first, 3)]),
            (second, 4, vec![(first, 3), (second, 4)]),
            (second, -5, vec![(second, 2)]),
            // One more came back than is not billed: the next one that leaves takes its place.
            (second, -3, vec![]),
            (second, 2, vec![(second, 1)]),
        ] {
            goods.count(on, units);
            assert_eq!(goods.left.clone().into_iter().collect::<Vec<_>>(), left, "{units} on {on}");
        }
        assert_eq!(goods.units, 1);
    }
}
