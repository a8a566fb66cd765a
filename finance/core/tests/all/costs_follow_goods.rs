//! Tests costs that come after goods were sold, moved or returned, with amounts computed by hand: ten cups for 100.00, and freight of 50.00. IAS
//! 2.10: the freight is part of their cost, wherever they are.

use crate::common;

use common::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::settings::{ItemClass, Valuation};
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::{
    Disposition, LandedCost, LandedCostBasis, LandedReceipt, SupplierInvoiceLine, SupplierInvoiceReceived,
};

fn freight(id: &str, receipt: &str, net_minor: i64) -> SupplierInvoiceReceived {
    let landed_cost = Some(LandedCost {
        basis: LandedCostBasis::Quantity.into(),
        receipts: vec![LandedReceipt { node: "dc-1".into(), receipt_id: receipt.into() }],
        ..LandedCost::default()
    });
    invoiced(id, vec![SupplierInvoiceLine { net_minor, landed_cost, ..SupplierInvoiceLine::default() }])
}

/// Bills a landed cost, and shows what it moved.
fn bill(ledger: &mut Ledger, desk: &mut Desk, id: &str, receipt: &str, net_minor: i64) -> Vec<String> {
    desk.take(ledger, "ann", received_invoice(freight(id, receipt, net_minor)));
    desk.take(ledger, "bob", released_invoice(id))
}

/// Ten cups for 100.00 at dc-1.
fn cups() -> (Ledger, Desk) {
    let mut ledger = Ledger::new();
    ledger.send("node/dc-1", received("R1", "CUP", 10, 10_000));
    (ledger, Desk::default())
}

fn sell(ledger: &mut Ledger, node: &str, id: &str, quantity: i64) {
    ledger.send(&format!("node/{node}"), sold(id, Tender::Cash, &[("CUP", quantity, vat_price(30_000, 0, 0))]));
}

/// Cups come back from a sale at dc-1, and are sellable again.
fn take_back(ledger: &mut Ledger, id: &str, sale: &str, quantity: i64) {
    ledger.send("node/dc-1", returned_sale(id, "dc-1", sale, "CUP", quantity));
    ledger.send("node/dc-1", inspected(id, "CUP", quantity, Disposition::Resale));
}

/// Balances: stock at dc-1, stock at st-1, cost of sales. Nothing is on its way or pending.
fn standing(ledger: &mut Ledger) -> (i64, i64, i64) {
    let balances = ledger.balances();
    let of = |name: &str| balances.get(&format!("uk {name} GBP")).copied().unwrap_or(0);
    let passing = |name: &&String| ["InTransit", "ReturnsPending", "Conversion"].iter().any(|part| name.contains(part));
    assert_eq!(balances.keys().find(passing), None, "{balances:?}");
    (of("Assets:Inventory:Dc-1"), of("Assets:Inventory:St-1"), of("Expenses:CostOfGoodsSold"))
}

#[test]
fn goods_that_come_back_after_the_bill_bring_their_share_of_it() {
    let (mut ledger, mut desk) = cups();
    sell(&mut ledger, "dc-1", "C1", 10);
    expect(
        bill(&mut ledger, &mut desk, "F-1", "R1", 5_000),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Expenses:CostOfGoodsSold 5000
         Liabilities:AccountsPayable -5000",
    );
    let lines = ledger.send("node/dc-1", returned_sale("T1", "dc-1", "C1", "CUP", 10));
    assert!(lines.contains(&"  Assets:ReturnsPending:Dc-1 15000".to_owned()), "{lines:?}");
    ledger.send("node/dc-1", inspected("T1", "CUP", 10, Disposition::Resale));
    assert_eq!(standing(&mut ledger), (15_000, 0, 0));
}

#[test]
fn goods_that_came_back_before_the_bill_get_it_where_they_are() {
    let (mut ledger, mut desk) = cups();
    sell(&mut ledger, "dc-1", "C1", 10);
    take_back(&mut ledger, "T1", "C1", 4);
    // Four of ten are here again.
    expect(
        bill(&mut ledger, &mut desk, "F-1", "R1", 5_000),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Expenses:CostOfGoodsSold 5000
         Liabilities:AccountsPayable -5000
         return.cost/1 uk 2026-01-10/2026-01-12
         Assets:ReturnsPending:Dc-1 2000
         Expenses:CostOfGoodsSold -2000
         inspection.resale/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 2000
         Assets:ReturnsPending:Dc-1 -2000",
    );
    assert_eq!(standing(&mut ledger), (6_000, 0, 9_000));
    // One of the four is sold again: it has its share of what is billed next, and so have the others.
    sell(&mut ledger, "dc-1", "C2", 1);
    expect(
        bill(&mut ledger, &mut desk, "F-2", "R1", 1_000),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Expenses:CostOfGoodsSold 1000
         Liabilities:AccountsPayable -1000
         return.cost/1 uk 2026-01-10/2026-01-12
         Assets:ReturnsPending:Dc-1 400
         Expenses:CostOfGoodsSold -400
         inspection.resale/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 400
         Assets:ReturnsPending:Dc-1 -400
         cost.late/1 uk 2026-01-10/2026-01-12
         Expenses:CostOfGoodsSold 100
         Assets:Inventory:Dc-1 -100",
    );
    // Three cups at 16.00 are here.
    assert_eq!(standing(&mut ledger), (4_800, 0, 11_200));
    take_back(&mut ledger, "T2", "C2", 1);
    take_back(&mut ledger, "T3", "C1", 6);
    assert_eq!(standing(&mut ledger), (16_000, 0, 0));
}

#[test]
fn a_credit_takes_off_what_a_bill_put_on() {
    let (mut ledger, mut desk) = cups();
    sell(&mut ledger, "dc-1", "C1", 10);
    take_back(&mut ledger, "T1", "C1", 5);
    bill(&mut ledger, &mut desk, "F-1", "R1", 5_000);
    assert_eq!(standing(&mut ledger), (7_500, 0, 7_500));
    let note = SupplierInvoiceReceived { credit_note: true, ..freight("N-1", "R1", 2_000) };
    desk.take(&mut ledger, "ann", received_invoice(note));
    assert_eq!(standing(&mut ledger), (6_500, 0, 6_500));
    take_back(&mut ledger, "T2", "C1", 5);
    assert_eq!(standing(&mut ledger), (13_000, 0, 0));
}

#[test]
fn goods_that_were_moved_get_it_at_the_other_node() {
    let (mut ledger, mut desk) = cups();
    ledger.send("node/dc-1", transfer_shipped("S1", "X1", "st-1", &[(1, "CUP", 10)]));
    ledger.send("node/st-1", transfer_received("B1", "X1", "dc-1", (1, "CUP"), [10, 0, 0], [0; 3]));
    sell(&mut ledger, "st-1", "C1", 4);
    expect(
        bill(&mut ledger, &mut desk, "F-1", "R1", 5_000),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Assets:InTransit:Dc-1-to-st-1 5000
         Liabilities:AccountsPayable -5000
         transfer.received/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:St-1 5000
         Assets:InTransit:Dc-1-to-st-1 -5000
         cost.late/1 uk 2026-01-10/2026-01-12
         Expenses:CostOfGoodsSold 2000
         Assets:Inventory:St-1 -2000",
    );
    assert_eq!(standing(&mut ledger), (0, 9_000, 6_000));
    ledger.send("node/st-1", returned_sale("T1", "st-1", "C1", "CUP", 4));
    ledger.send("node/st-1", inspected("T1", "CUP", 4, Disposition::Resale));
    assert_eq!(standing(&mut ledger), (0, 15_000, 0));
}

#[test]
fn goods_in_kits_and_of_voided_sales_get_it_too() {
    let (mut ledger, mut desk) = cups();
    let price = [("CUP", 5, vat_price(30_000, 0, 0))];
    ledger.send("node/dc-1", sold("C1", Tender::Cash, &price));
    ledger.send("node/dc-1", voided("V1", "C1", Tender::Cash, &price));
    // Two sets of five cups: those that never left, and those that came back.
    ledger.send("node/dc-1", converted("K1", "SET", 2, &[("CUP", 10)]));
    ledger.send("node/dc-1", sold("C2", Tender::Cash, &[("SET", 1, vat_price(30_000, 0, 0))]));
    bill(&mut ledger, &mut desk, "F-1", "R1", 5_000);
    assert_eq!(standing(&mut ledger), (7_500, 0, 7_500));
}

/// Five at 10.00 and five at 12.00; one is sold at the mean of 11.00. Freight of 10.00 for the first five makes the mean 12.00. The sold unit bears
/// 1.00 of the freight, and the stock 9.00.
#[test]
fn the_weighted_average_shares_a_late_cost_by_the_average() {
    let mut ledger = Ledger::new();
    let class = ItemClass { valuation: Valuation::WeightedAverage, items: vec!["CUP".into()] };
    ledger.books.keep_by(Settings { item_classes: [("cups".to_owned(), class)].into(), ..Settings::default() });
    let mut desk = Desk::default();
    ledger.send("node/dc-1", received("R1", "CUP", 5, 5_000));
    ledger.send("node/dc-1", received("R2", "CUP", 5, 6_000));
    sell(&mut ledger, "dc-1", "C1", 1);
    expect(
        bill(&mut ledger, &mut desk, "F-1", "R1", 1_000),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 900
         Liabilities:AccountsPayable -900
         Expenses:CostOfGoodsSold 100
         Liabilities:AccountsPayable -100",
    );
    take_back(&mut ledger, "T1", "C1", 1);
    assert_eq!(standing(&mut ledger), (12_000, 0, 0));
}

/// Ten cups on hand at the mean of 12.00, after the freight above. Four go to st-1, where two are sold. Then 10.00 more is billed for the first
/// receipt, and 5.00 credited. Each cup gets its share of 0.50, wherever it is.
#[test]
fn the_weighted_average_follows_goods_to_other_nodes() {
    let mut ledger = Ledger::new();
    let class = ItemClass { valuation: Valuation::WeightedAverage, items: vec!["CUP".into()] };
    ledger.books.keep_by(Settings { item_classes: [("cups".to_owned(), class)].into(), ..Settings::default() });
    let mut desk = Desk::default();
    ledger.send("node/dc-1", received("R1", "CUP", 5, 5_000));
    ledger.send("node/dc-1", received("R2", "CUP", 5, 6_000));
    sell(&mut ledger, "dc-1", "C1", 1);
    bill(&mut ledger, &mut desk, "F-1", "R1", 1_000);
    take_back(&mut ledger, "T1", "C1", 1);
    ledger.send("node/dc-1", transfer_shipped("S1", "X1", "st-1", &[(1, "CUP", 4)]));
    ledger.send("node/st-1", transfer_received("B1", "X1", "dc-1", (1, "CUP"), [4, 0, 0], [0; 3]));
    sell(&mut ledger, "st-1", "C2", 2);
    assert_eq!(standing(&mut ledger), (7_200, 2_400, 2_400));
    bill(&mut ledger, &mut desk, "F-2", "R1", 1_000);
    assert_eq!(standing(&mut ledger), (7_800, 2_600, 2_600));
    let note = SupplierInvoiceReceived { credit_note: true, ..freight("N-1", "R1", 500) };
    desk.take(&mut ledger, "ann", received_invoice(note));
    assert_eq!(standing(&mut ledger), (7_500, 2_500, 2_500));
    ledger.send("node/st-1", returned_sale("T2", "st-1", "C2", "CUP", 2));
    ledger.send("node/st-1", inspected("T2", "CUP", 2, Disposition::Resale));
    assert_eq!(standing(&mut ledger), (7_500, 5_000, 0));
}

/// A hundred bills of 0.10 for ten cups, five of which were sold before the first bill. Each cup bears 0.01 of each bill.
#[test]
fn the_weighted_average_forgets_no_late_cost() {
    let mut ledger = Ledger::new();
    let class = ItemClass { valuation: Valuation::WeightedAverage, items: vec!["CUP".into()] };
    ledger.books.keep_by(Settings { item_classes: [("cups".to_owned(), class)].into(), ..Settings::default() });
    let mut desk = Desk::default();
    ledger.send("node/dc-1", received("R1", "CUP", 10, 1_000));
    sell(&mut ledger, "dc-1", "C1", 5);
    for n in 0..100 {
        bill(&mut ledger, &mut desk, &format!("F-{n}"), "R1", 10);
    }
    assert_eq!(standing(&mut ledger), (1_000, 0, 1_000));
    take_back(&mut ledger, "T1", "C1", 5);
    assert_eq!(standing(&mut ledger), (2_000, 0, 0));
}
