//! Tests expected returns (IFRS 15.B20 to B27), with amounts computed by hand.

use crate::common;

use common::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::settings::ReturnTerms;
use stockmesh_proto::common::v1::PaymentTerms::OnShipment;
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::{VoucherLine, VoucherLineKind};

/// 3 % of web and store sales are expected back.
fn expecting() -> Ledger {
    let mut ledger = Ledger::new();
    let terms = ReturnTerms { rate_ppm: 30_000, recovery_cost_ppm: 0 };
    let expected_returns = [("web".to_owned(), terms), ("store".to_owned(), terms)].into();
    ledger.books.keep_by(Settings { expected_returns, ..Settings::default() });
    ledger.send("node/dc-1", received("R1", "A", 100, 6_000));
    ledger
}

/// IFRS 15, Illustrative Example 22 (IE110 to IE115): 100 products at 100 that cost 60, of which 3 are expected back. Revenue
/// 9,700, refund liability 300, cost of sales 5,820, right to recover products 180.
#[test]
fn example_22_right_of_return() {
    let mut ledger = expecting();
    ledger.send("coordinator/1", ordered("O1", OnShipment, &[("A", 100, price(10_000, 0, 0, &[]))]));
    expect(
        ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 100)])),
        "shipment.cost/1 uk 2026-01-07/2026-01-07
         Expenses:CostOfGoodsSold 6000
         Assets:Inventory:Dc-1 -6000
         shipment.revenue/1 uk 2026-01-07/2026-01-07
         Assets:PspClearing 10000
         Income:Sales:Web -10000
         returns.expected/1 uk 2026-01-07/2026-01-07
         Income:SalesReturns:Web 300
         Liabilities:RefundLiability:Web -300
         Assets:RightToReturn:Web 180
         Expenses:CostOfGoodsSold -180",
    );
    let balances = ledger.balances();
    assert_eq!(balances["uk Income:Sales:Web GBP"] + balances["uk Income:SalesReturns:Web GBP"], -9_700);
    assert_eq!(balances["uk Expenses:CostOfGoodsSold GBP"], 5_820);

    // One comes back: it was expected, so that neither revenue nor cost of sales change.
    expect(
        ledger.send("node/dc-1", returned_order("T1", "O1", 1, "A", 1)),
        "return.revenue/1 uk 2026-01-07/2026-01-07
         Income:SalesReturns:Web 100
         Liabilities:RefundsPayable -100
         returns.arrived/1 uk 2026-01-07/2026-01-07
         Liabilities:RefundLiability:Web 100
         Income:SalesReturns:Web -100
         Expenses:CostOfGoodsSold 60
         Assets:RightToReturn:Web -60
         return.cost/1 uk 2026-01-07/2026-01-07
         Assets:ReturnsPending:Dc-1 60
         Expenses:CostOfGoodsSold -60",
    );
    // At the end of the period one more is expected instead of two (B24, B25). It takes two people.
    let mut desk = Desk::default();
    let line =
        VoucherLine { channel: "web".into(), second_minor: 60, ..voucher_line(VoucherLineKind::ReturnsExpected, 100) };
    expect(desk.take(&mut ledger, "ann", recorded_voucher("V1", "", vec![line])), "");
    expect(
        desk.take(&mut ledger, "bob", approved_voucher("V1")),
        "returns.trued-up/1 uk 2026-01-12/2026-01-12
         Liabilities:RefundLiability:Web 100
         Income:SalesReturns:Web -100
         Expenses:CostOfGoodsSold 60
         Assets:RightToReturn:Web -60",
    );
    // Three come back after all: one as expected, two beyond it lower sales.
    ledger.send("node/dc-1", returned_order("T2", "O1", 1, "A", 3));
    let balances = ledger.balances();
    assert_eq!(balances["uk Income:Sales:Web GBP"] + balances["uk Income:SalesReturns:Web GBP"], -9_600);
    assert_eq!(balances["uk Expenses:CostOfGoodsSold GBP"], 5_760);
    assert_eq!(balances.get("uk Liabilities:RefundLiability:Web GBP"), None);
    assert_eq!(balances.get("uk Assets:RightToReturn:Web GBP"), None);
}

/// The same products in 100 contracts: the estimate is that of the portfolio (IFRS 15.4), not of each.
#[test]
fn a_hundred_small_sales_are_expected_back_as_one_large_sale_is() {
    let mut ledger = expecting();
    for n in 0..100 {
        ledger.send("node/dc-1", sold(&format!("C{n}"), Tender::Card, &[("A", 1, price(10, 0, 0, &[]))]));
    }
    // 3 % of 1,000, and of 6,000.
    let balances = ledger.balances();
    assert_eq!(balances["uk Liabilities:RefundLiability:Store GBP"], -30);
    assert_eq!(balances["uk Assets:RightToReturn:Store GBP"], 180);
}
