//! Compares a partner warehouse's stock report with the stock of the node that represents the warehouse, as of the time of the report.
//!
//! The node may already have booked movements that happened after the report, by the warehouse's own clock. These movements are subtracted from the
//! node's figure. So they cause no difference, in whatever order the files arrive.

use std::collections::BTreeMap;

use stockmesh_proto::node::v1::StockLevel;

/// Stock of an item at the node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Ours {
    /// Units in any condition.
    pub all: i64,
    /// Units that are sellable or already sold.
    pub sellable: i64,
    /// Sellable units that the warehouse has yet to ship.
    pub open: i64,
}

/// Figures of a report.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Theirs {
    /// Units that are there; `None`: the report does not say.
    pub on_hand: Option<i64>,
    /// Units that can be sold.
    pub available: Option<i64>,
}

/// A difference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// Item.
    pub item: String,
    /// Units by the node's record.
    pub ours: i64,
    /// Units by the report.
    pub theirs: i64,
}

/// Adds up the levels of each item.
#[must_use]
pub fn ours(levels: &[StockLevel], open: &BTreeMap<String, i64>) -> BTreeMap<String, Ours> {
    let mut items: BTreeMap<String, Ours> = BTreeMap::new();
    for level in levels {
        let Some(key) = &level.stock_key else { continue };
        let of = items.entry(key.item.clone()).or_default();
        of.sellable += level.on_hand;
        of.all += level.on_hand
            + level.quarantined
            + level.damaged
            + level.return_pending
            + level.in_receiving
            + level.in_disposition
            - level.sold_ahead;
    }
    for (item, units) in open {
        items.entry(item.clone()).or_default().open = *units;
    }
    items
}

/// Compares a report with our stock. `moved`: units by item from files written after the report. `is_whole`: an item that the report omits has no
/// stock.
#[must_use]
pub fn differences(
    report: &BTreeMap<String, Theirs>,
    ours: &BTreeMap<String, Ours>,
    moved: &BTreeMap<String, i64>,
    is_whole: bool,
) -> Vec<Difference> {
    let since = |item: &str| moved.get(item).copied().unwrap_or(0);
    let told = report.iter().filter_map(|(item, theirs)| {
        let of = ours.get(item).copied().unwrap_or_default();
        let (ours, theirs) = match (theirs.on_hand, theirs.available) {
            (Some(theirs), _) => (of.all - since(item), theirs),
            (None, Some(theirs)) => {
                // Warehouses count units of open orders in, or leave them out.
                let with = of.sellable - since(item);
                let without = with - of.open;
                let nearer = if (with - theirs).abs() <= (without - theirs).abs() { with } else { without };
                (nearer, theirs)
            }
            (None, None) => return None,
        };
        (ours != theirs).then(|| Difference { item: item.clone(), ours, theirs })
    });
    let left_out = ours.iter().filter(|(item, _)| is_whole && !report.contains_key(*item)).filter_map(|(item, of)| {
        let ours = of.all - since(item);
        (ours != 0).then(|| Difference { item: item.clone(), ours, theirs: 0 })
    });
    let mut all: Vec<Difference> = told.chain(left_out).collect();
    all.sort_by(|one, other| one.item.cmp(&other.item));
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_held_against_the_stock_of_its_moment() {
        let on_hand = |units| Theirs { on_hand: Some(units), available: None };
        let available = |units| Theirs { on_hand: None, available: Some(units) };
        let ours = |all, sellable, open| Ours { all, sellable, open };
        for (case, theirs, ours, moved, expected) in [
            ("alike", on_hand(10), ours(10, 8, 0), 0, None),
            ("fewer there", on_hand(7), ours(10, 10, 0), 0, Some((10, 7))),
            ("three left since", on_hand(10), ours(7, 7, 0), -3, None),
            ("five came since", on_hand(10), ours(15, 15, 0), 5, None),
            ("open orders are counted in", available(10), ours(12, 10, 4), 0, None),
            ("open orders are left out", available(6), ours(12, 10, 4), 0, None),
            ("neither", available(7), ours(12, 10, 4), 0, Some((6, 7))),
        ] {
            let report = BTreeMap::from([("MUG-1".to_owned(), theirs)]);
            let ours = BTreeMap::from([("MUG-1".to_owned(), ours)]);
            let moved = BTreeMap::from([("MUG-1".to_owned(), moved)]);
            let found = differences(&report, &ours, &moved, true);
            let found = found.first().map(|one| (one.ours, one.theirs));
            assert_eq!(found, expected, "{case}");
        }
    }

    #[test]
    fn an_item_that_a_whole_report_leaves_out_is_not_there() {
        let level = |item: &str, on_hand, damaged| StockLevel {
            stock_key: Some(stockmesh_proto::common::v1::StockKey { item: item.into(), ..Default::default() }),
            on_hand,
            damaged,
            ..StockLevel::default()
        };
        let ours = ours(&[level("MUG-1", 3, 1), level("MUG-1", 2, 0), level("TEA-1", 0, 0)], &BTreeMap::new());
        assert_eq!(ours["MUG-1"], Ours { all: 6, sellable: 5, open: 0 });
        let none = BTreeMap::new();
        let found = differences(&none, &ours, &BTreeMap::new(), true);
        assert_eq!(found, [Difference { item: "MUG-1".into(), ours: 6, theirs: 0 }]);
        assert!(differences(&none, &ours, &BTreeMap::new(), false).is_empty());
        let unknown = BTreeMap::from([("POT-9".to_owned(), Theirs { on_hand: Some(2), available: None })]);
        assert_eq!(differences(&unknown, &BTreeMap::new(), &BTreeMap::new(), true)[0].theirs, 2);
    }
}
