//! Tests costs that become known late. The cases include goods that moved back and forth, and returns that reach finance before the record that the
//! goods left stock.

use crate::common;

use common::*;
use stockmesh_proto::common::v1::{PaymentTerms, Tender};
use stockmesh_proto::feed::v1::Disposition;

const ROUNDS: usize = 40;

/// Books with nodes of one entity.
fn nodes() -> Ledger {
    let mut ledger = Ledger::empty();
    for node in ["dc-0", "dc-1", "st-1", "st-2"] {
        ledger.send("coordinator/1", registered(node, "uk"));
    }
    ledger
}

/// Sends units of A from one node to another, where all arrive.
fn carry(ledger: &mut Ledger, id: &str, (from, to): (&str, &str), units: i64) {
    let shipment = transfer_shipped(&format!("S{id}"), &format!("X{id}"), to, &[(1, "A", units)]);
    ledger.send(&format!("node/{from}"), shipment);
    let receipt = transfer_received(&format!("B{id}"), &format!("X{id}"), from, (1, "A"), [units, 0, 0], [0; 3]);
    ledger.send(&format!("node/{to}"), receipt);
}

/// Four units leave `dc-0` ahead of their receipt. They go out from `dc-1` and back again, regrouped each time: one to `st-2`, three to `st-1`. A
/// layer of three splits into one and two. So the number of paths from the first layer to the last grows like the Fibonacci numbers, to 10^8 here.
fn to_and_fro(ledger: &mut Ledger) {
    carry(ledger, "", ("dc-0", "dc-1"), 4);
    for round in 0..ROUNDS {
        carry(ledger, &format!("{round}a"), ("dc-1", "st-2"), 1);
        carry(ledger, &format!("{round}b"), ("dc-1", "st-1"), 3);
        carry(ledger, &format!("{round}c"), ("st-1", "dc-1"), 3);
        carry(ledger, &format!("{round}d"), ("st-2", "dc-1"), 1);
    }
}

#[test]
fn a_late_cost_reaches_each_layer_once_however_many_ways_lead_there() {
    let mut ledger = nodes();
    // One unit at 7 gives the provisional cost of the four that leave ahead of their receipt.
    ledger.send("node/dc-0", received("R0", "A", 1, 7));
    ledger.send("node/dc-0", sold("C0", Tender::Cash, &[("A", 1, vat_price(10, 0, 0))]));
    to_and_fro(&mut ledger);
    assert_eq!(ledger.balances()["uk Assets:Inventory:Dc-1 GBP"], 28);
    let before = ledger.books.records().entries.len();
    ledger.send("node/dc-0", received("R1", "A", 4, 101));
    // A round has four transfers, and five takings from a layer: each is trued up once at most, behind the receipt's three.
    let entries = ledger.books.records().entries.len() - before;
    assert!(entries <= 9 * ROUNDS + 3, "{entries} entries");
    let balances = ledger.balances();
    assert_eq!(balances["uk Assets:Inventory:Dc-1 GBP"], 101);
    assert_eq!(balances["uk Liabilities:Grni GBP"], -108);
    assert_eq!(balances["uk Expenses:CostOfGoodsSold GBP"], 7);
    let moved = |name: &String| name.contains("InTransit") || name.contains(":St-") || name.contains("Unreceived");
    assert_eq!(balances.keys().filter(|name| moved(name)).count(), 0, "{balances:?}");
    // Everything is final: nothing waits for a cost any more.
    let records = ledger.books.records();
    assert!(records.issues.values().all(|issue| issue.parts.iter().all(|part| part.settled)));
    assert!(records.passages.values().all(|passage| passage.settled));
}

#[test]
fn a_first_cost_that_comes_last_is_spread_at_once() {
    let mut ledger = nodes();
    to_and_fro(&mut ledger);
    assert_eq!(ledger.balances().len(), 0);
    ledger.send("node/dc-0", received("R1", "A", 4, 101));
    let balances = ledger.balances();
    assert_eq!(balances["uk Assets:Inventory:Dc-1 GBP"], 101);
    assert_eq!(balances["uk Liabilities:Grni GBP"], -101);
    assert_eq!(balances.len(), 2, "{balances:?}");
    assert_eq!(ledger.reasons(), [""; 0]);
}

/// Two units of an order left, and four are booked as returned. Two of those leave for the same order, so the cost of the return would depend on
/// itself.
#[test]
fn units_are_never_worth_themselves() {
    let mut ledger = nodes();
    ledger.send("node/dc-1", received("R1", "A", 2, 20));
    ledger.send("coordinator/1", ordered("O", PaymentTerms::OnAccount, &[("A", 4, vat_price(100, 0, 0))]));
    ledger.send("node/dc-1", shipped("S1", "O", &[(1, "A", 2)]));
    ledger.send("node/dc-1", returned_order("T1", "O", 1, "A", 4));
    ledger.send("node/dc-1", inspected("T1", "A", 4, Disposition::Resale));
    assert_eq!(ledger.reasons(), ["SHIPMENT_NOT_KNOWN return-origin"]);
    ledger.send("node/dc-1", shipped("S2", "O", &[(1, "A", 2)]));
    assert_eq!(ledger.reasons(), [""; 0]);
    // The two that left first came back at 10 each, which is what four units are worth now: two of them are sold, two are here.
    let balances = ledger.balances();
    assert_eq!(balances["uk Assets:Inventory:Dc-1 GBP"], 10);
    assert_eq!(balances["uk Expenses:CostOfGoodsSold GBP"], 10);
    assert_eq!(balances["uk Liabilities:Grni GBP"], -20);
    assert!(!balances.contains_key("uk Assets:ReturnsPending:Dc-1 GBP"));
}
