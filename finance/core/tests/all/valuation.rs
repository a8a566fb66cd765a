//! Tests FIFO and moving weighted average valuation (IAS 2.25 to 2.27), with amounts computed by hand.

use std::collections::VecDeque;

use proptest::prelude::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::settings::{ItemClass, Valuation, practice};
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, ReturnReceived};
use stockmesh_types::share;

use crate::common::*;

/// Books in which items that begin with `AVG` are valued at the weighted average.
fn books() -> Ledger {
    let mut ledger = Ledger::new();
    let bulk = ItemClass { valuation: Valuation::WeightedAverage, items: vec!["AVG*".into()] };
    ledger.books.keep_by(Settings { item_classes: [("bulk".to_owned(), bulk)].into(), ..Settings::default() });
    ledger
}

fn sell(ledger: &mut Ledger, id: &str, item: &str, quantity: i64) -> i64 {
    let before = ledger.balances().get("uk Expenses:CostOfGoodsSold GBP").copied().unwrap_or(0);
    ledger.send("node/st-1", sold(id, Tender::Cash, &[(item, quantity, vat_price(9_000, 0, 0))]));
    ledger.balances()["uk Expenses:CostOfGoodsSold GBP"] - before
}

/// | | units | cost | first in, first out | weighted average |
/// |---|---|---|---|---|
/// | received | 10 | 10.00 | | 1.00 |
/// | received | 10 | 12.00 | | 22.00 / 20 = 1.10 |
/// | sold | 5 | | 5 x 1.00 = 5.00 | 5 x 1.10 = 5.50 |
/// | received | 5 | 7.50 | | (16.50 + 7.50) / 20 = 1.20 |
/// | sold | 8 | | 5 x 1.00 + 3 x 1.20 = 8.60 | 8 x 1.20 = 9.60 |
/// | left | 12 | | 7 x 1.20 + 5 x 1.50 = 15.90 | 12 x 1.20 = 14.40 |
#[test]
fn the_same_goods_by_both_methods() {
    for (item, first, second, left) in [("FIFO-1", 500, 860, 1_590), ("AVG-1", 550, 960, 1_440)] {
        let mut ledger = books();
        ledger.send("node/st-1", received("R1", item, 10, 1_000));
        ledger.send("node/st-1", received("R2", item, 10, 1_200));
        assert_eq!(sell(&mut ledger, "C1", item, 5), first, "{item}");
        ledger.send("node/st-1", received("R3", item, 5, 750));
        assert_eq!(sell(&mut ledger, "C2", item, 8), second, "{item}");
        assert_eq!(ledger.balances()["uk Assets:Inventory:St-1 GBP"], left, "{item}");
    }
}

/// Returned goods come back at the cost at which they left, and move the mean again: 10 at 1.10; 5 leave at 5.50; 5
/// come in for 10.50, so that 10 are worth 16.00; two come back at 2.20: 12 are worth 18.20, and three of them 4.55.
#[test]
fn returned_goods_move_the_average() {
    let mut ledger = books();
    ledger.send("node/st-1", received("R1", "AVG-1", 10, 1_100));
    assert_eq!(sell(&mut ledger, "C1", "AVG-1", 5), 550);
    ledger.send("node/st-1", received("R2", "AVG-1", 5, 1_050));
    ledger.send("node/st-1", returned_sale("T1", "st-1", "C1", "AVG-1", 2));
    ledger.send("node/st-1", inspected("T1", "AVG-1", 2, stockmesh_proto::feed::v1::Disposition::Resale));
    assert_eq!(ledger.balances()["uk Assets:Inventory:St-1 GBP"], 1_820);
    assert_eq!(sell(&mut ledger, "C2", "AVG-1", 3), 455);
}

/// Ten at 1.00 and ten at 1.20 have a mean of 1.10. Then the item switches to first in, first out, and each layer continues at 1.10. Ten more come at
/// 1.50, and ten leave at 1.10. Back at the average, ten at 1.10, ten at 1.50 and ten at 0.90 have a mean of 35.00 / 30.
#[test]
fn a_change_of_the_method_counts_from_the_next_movement_on() {
    let mut ledger = books();
    let averaged = ledger.books.settings().clone();
    ledger.send("node/st-1", received("R1", "AVG-1", 10, 1_000));
    ledger.send("node/st-1", received("R2", "AVG-1", 10, 1_200));
    ledger.books.keep_by(Settings::default());
    ledger.send("node/st-1", received("R3", "AVG-1", 10, 1_500));
    assert_eq!(sell(&mut ledger, "C1", "AVG-1", 10), 1_100);
    ledger.books.keep_by(averaged);
    ledger.send("node/st-1", received("R4", "AVG-1", 10, 900));
    assert_eq!(sell(&mut ledger, "C2", "AVG-1", 15), 1_750);
    assert_eq!(ledger.balances()["uk Assets:Inventory:St-1 GBP"], 1_750);
}

/// Reference rule in which each sale revalues all open receipts. Holds the units and value of each receipt.
#[derive(Default)]
struct Anew(VecDeque<(i64, i64)>);

impl Anew {
    fn sell(&mut self, quantity: i64) -> i64 {
        let (units, value) = self.0.iter().fold((0, 0), |(units, value), open| (units + open.0, value + open.1));
        let mut at = 0;
        for (left, minor) in &mut self.0 {
            *minor = share(value, at, at + *left, units);
            at += *left;
        }
        let (mut wanted, mut cost) = (quantity, 0);
        while let Some((left, minor)) = self.0.front_mut().filter(|_| wanted > 0) {
            let taken = wanted.min(*left);
            let part = share(*minor, 0, taken, *left);
            (wanted, cost, *left, *minor) = (wanted - taken, cost + part, *left - taken, *minor - part);
            if *left == 0 {
                self.0.pop_front();
            }
        }
        cost
    }
}

proptest! {
    /// A sale costs the same whether open receipts are valued anew or not, to the minor unit.
    #[test]
    fn the_mean_is_that_of_all_open_receipts(moves in proptest::collection::vec((0_u8..3, 1_i64..9, 0_i64..500), 1..60)) {
        let (mut ledger, mut anew, mut units) = (books(), Anew::default(), 0);
        for (n, (what, quantity, minor)) in moves.into_iter().enumerate() {
            if what > 0 {
                ledger.send("node/st-1", received(&format!("R{n}"), "AVG-1", quantity, minor));
                anew.0.push_back((quantity, minor));
                units += quantity;
            } else if units > 0 {
                let before = ledger.balances().get("uk Expenses:CostOfGoodsSold GBP").copied().unwrap_or(0);
                let quantity = (3 * quantity).min(units);
                ledger.send("node/st-1", sold(&format!("C{n}"), Tender::Cash, &[("AVG-1", quantity, vat_price(9, 0, 0))]));
                let after = ledger.balances().get("uk Expenses:CostOfGoodsSold GBP").copied().unwrap_or(0);
                prop_assert_eq!(after - before, anew.sell(quantity));
                units -= quantity;
            }
        }
    }

    /// Cost in = cost out + on hand, and every unit leaves within a minor unit of the mean of all that are there.
    #[test]
    fn units_leave_at_the_mean(moves in proptest::collection::vec((any::<bool>(), 1_i64..30, 0_i64..5_000), 1..40)) {
        let mut ledger = books();
        let (mut units, mut value, mut cost_in, mut cost_out) = (0_i64, 0_i64, 0_i64, 0_i64);
        for (n, (arrives, quantity, minor)) in moves.iter().enumerate() {
            if *arrives {
                ledger.send("node/st-1", received(&format!("R{n}"), "AVG-1", *quantity, *minor));
                (units, value, cost_in) = (units + quantity, value + minor, cost_in + minor);
            } else if units > 0 {
                let quantity = (*quantity).min(units);
                let before = ledger.balances().get("uk Expenses:CostOfGoodsSold GBP").copied().unwrap_or(0);
                ledger.send("node/st-1", sold(&format!("C{n}"), Tender::Cash, &[("AVG-1", quantity, vat_price(9, 0, 0))]));
                let cost = ledger.balances().get("uk Expenses:CostOfGoodsSold GBP").copied().unwrap_or(0) - before;
                // value * quantity / units, to the minor unit.
                prop_assert!((cost * units - value * quantity).abs() <= units, "{cost} for {quantity} of {units} at {value}");
                (units, value, cost_out) = (units - quantity, value - cost, cost_out + cost);
            }
            let on_hand = ledger.balances().get("uk Assets:Inventory:St-1 GBP").copied().unwrap_or(0);
            prop_assert_eq!((on_hand, cost_in), (value, cost_out + value));
        }
    }
}

/// The warehouse bought 4 units for 2.80. The store never had any.
#[test]
fn a_site_without_a_cost_values_units_at_that_of_its_company() {
    for (practice, expected) in [(practice::PRESENT, [140, 70]), (practice::FOUND_AT_COMPANY_COST - 1, [0, 0])] {
        let mut ledger = Ledger::empty();
        ledger.books.keep_by(Settings { practice, ..Settings::default() });
        for (node, entity) in [("dc-1", "uk"), ("st-1", "uk"), ("st-2", "ie")] {
            ledger.send("coordinator/1", registered(node, entity));
        }
        ledger.send("node/dc-1", received("R1", "A", 4, 280));
        ledger.send("node/st-2", received("R2", "A", 1, 999));
        let back = ReturnReceived {
            return_id: "T1".into(),
            stock_key: key("A"),
            quantity: 1,
            without_receipt: true,
            ..Default::default()
        };
        ledger.send("node/st-1", Fact::ReturnReceived(back));
        ledger.send("node/st-1", adjusted("F1", "A", 2, AdjustReason::Found));
        let balances = ledger.balances();
        let booked = |name: &str| balances.get(&format!("uk Assets:{name}:St-1 GBP")).copied().unwrap_or(0);
        assert_eq!(["Inventory", "ReturnsPending"].map(booked), expected, "practice {practice}");
    }
}
