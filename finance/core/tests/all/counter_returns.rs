//! Tests returns and refunds at tills. The cases: a return to another legal entity's store, a restocking fee, a return without a receipt, and a
//! refund for goods that the customer keeps.

use crate::common;

use common::*;
use stockmesh_finance_core::memory::MemoryRecords;
use stockmesh_finance_core::records::OfficeRecord;
use stockmesh_finance_core::settings::practice;
use stockmesh_finance_core::{Books, Settings};
use stockmesh_proto::common::v1::{TaxRegime, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, CounterRefundPaid, Disposition, ReturnReceived, SaleUnits};

/// A refund at a till for one unit of `A`.
fn refund(id: &str, (node, sale): (&str, &str), return_id: &str, (amount_minor, fee_minor): (i64, i64)) -> Fact {
    Fact::CounterRefundPaid(CounterRefundPaid {
        refund_id: id.into(),
        sale_id: sale.into(),
        sale_node: node.into(),
        return_ids: [return_id].into_iter().filter(|id| !id.is_empty()).map(Into::into).collect(),
        amount_minor,
        fee_minor,
        currency_code: "GBP".into(),
        tender: Tender::Cash.into(),
        units: vec![SaleUnits { stock_key: key("A"), quantity: 1, sale_line: 0 }],
        ..Default::default()
    })
}

fn without_receipt(id: &str, item: &str) -> Fact {
    Fact::ReturnReceived(ReturnReceived {
        return_id: id.into(),
        stock_key: key(item),
        quantity: 1,
        without_receipt: true,
        currency_code: "GBP".into(),
        ..Default::default()
    })
}

/// A unit cost 0.70 and was sold for 1.00 and VAT of 0.20. A tenth is kept: 0.10 and VAT of 0.02.
#[test]
fn goods_come_back_to_a_store_of_another_entity_and_a_fee_is_kept() {
    let mut ledger = Ledger::new();
    ledger.send("node/dc-2", received("R1", "A", 2, 140));
    ledger.send("node/dc-2", sold("C1", Tender::Card, &[("A", 2, vat_price(200, 0, 0))]));
    expect(
        ledger.send("node/st-1", returned_sale("T1", "dc-2", "C1", "A", 1)),
        "return.revenue/1 ie 2026-01-07/2026-01-07
         Income:SalesReturns:Store 100
         Liabilities:TaxPayable:GB 20
         Liabilities:RefundsPayable -120
         return.cost-seller/1 ie 2026-01-07/2026-01-07
         Assets:Intercompany:Uk 70
         Expenses:CostOfGoodsSold -70
         return.cost-taker/1 uk 2026-01-07/2026-01-07
         Assets:ReturnsPending:St-1 70
         Assets:Intercompany:Ie -70",
    );
    expect(
        ledger.send("node/st-1", refund("F1", ("dc-2", "C1"), "T1", (108, 12))),
        "refund.fee/1 ie 2026-01-07/2026-01-07
         Liabilities:RefundsPayable 12
         Income:RestockingFees:Store -10
         Liabilities:TaxPayable:GB -2
         refund.paid-for/1 uk 2026-01-07/2026-01-07
         Assets:Intercompany:Ie 108
         Assets:CashClearing:St-1 -108
         refund.owed-to-payer/1 ie 2026-01-07/2026-01-07
         Liabilities:RefundsPayable 108
         Assets:Intercompany:Uk -108",
    );
    assert_eq!(ledger.balances().get("ie Liabilities:RefundsPayable GBP"), None);
    assert!(ledger.reasons().is_empty(), "{:?}", ledger.reasons());
}

/// Both tills paid with their links cut: only one unit was sold.
#[test]
fn a_unit_that_comes_back_twice_waits_for_people() {
    let mut ledger = Ledger::new();
    ledger.send("node/st-1", received("R1", "A", 1, 70));
    ledger.send("node/st-1", sold("C1", Tender::Cash, &[("A", 1, vat_price(100, 0, 0))]));
    for node in ["node/st-1", "node/dc-1"] {
        ledger.send(node, returned_sale("T1", "st-1", "C1", "A", 1));
        ledger.send(node, refund("F1", ("st-1", "C1"), "T1", (120, 0)));
    }
    assert_eq!(ledger.reasons(), ["EXCEEDS_LINE return-origin"]);
    assert_eq!(ledger.balances()["uk Liabilities:RefundsPayable GBP"], 120, "paid once too often");
}

/// One unit was sold for 1.20, the other for 2.40. One comes back: the till pays 2.40, because the units can't be told apart.
#[test]
fn the_dearest_of_the_same_goods_comes_back_first() {
    let mut ledger = Ledger::new();
    ledger.send("node/st-1", received("R1", "A", 2, 140));
    let lines = [("A", 1, vat_price(100, 0, 0)), ("A", 1, vat_price(200, 0, 0))];
    ledger.send("node/st-1", sold("C1", Tender::Cash, &lines));
    ledger.send("node/st-1", returned_sale("T1", "st-1", "C1", "A", 1));
    assert_eq!(ledger.balances()["uk Liabilities:RefundsPayable GBP"], -240);
    ledger.send("node/st-1", refund("F1", ("st-1", "C1"), "T1", (240, 0)));
    assert_eq!(ledger.balances().get("uk Liabilities:RefundsPayable GBP"), None);
}

/// 0.30 of 1.20 go back: VAT is a sixth of it.
#[test]
fn the_customer_keeps_goods_of_a_till() {
    let mut ledger = Ledger::new();
    ledger.send("node/st-1", received("R1", "A", 2, 140));
    ledger.send("node/st-1", sold("C1", Tender::Card, &[("A", 2, vat_price(200, 0, 0))]));
    expect(
        ledger.send("node/st-1", refund("F1", ("st-1", "C1"), "", (30, 0))),
        "refund.allowance/1 uk 2026-01-07/2026-01-07
         Income:SalesAllowances:Store 25
         Liabilities:TaxPayable:GB 5
         Liabilities:RefundsPayable -30
         refund.paid/1 uk 2026-01-07/2026-01-07
         Liabilities:RefundsPayable 30
         Assets:CashClearing:St-1 -30",
    );
    // Both units come back after all: 2.40 less 0.30, and VAT of 0.40 less 0.05.
    let back = ledger.send("node/st-1", returned_sale("T1", "st-1", "C1", "A", 2));
    expect(
        back[..4].to_vec(),
        "return.revenue/1 uk 2026-01-07/2026-01-07
         Income:SalesReturns:Store 175
         Liabilities:TaxPayable:GB 35
         Liabilities:RefundsPayable -210",
    );
    assert!(ledger.reasons().is_empty(), "{:?}", ledger.reasons());
}

/// The goods are valued at the last receipt's cost, 0.70 a unit. The refund is 0.80 without a known tax, or 0.96 with it. Nothing is in suspense.
#[test]
fn goods_come_back_without_a_receipt() {
    let mut ledger = Ledger::new();
    ledger.send("node/st-1", received("R1", "A", 2, 140));
    expect(
        ledger.send("node/st-1", without_receipt("T1", "A")),
        "return.cost/1 uk 2026-01-07/2026-01-07
         Assets:ReturnsPending:St-1 70
         Expenses:CostOfGoodsSold -70",
    );
    expect(
        ledger.send("node/st-1", refund("F1", ("", ""), "T1", (80, 0))),
        "return.unproven/1 uk 2026-01-07/2026-01-07
         Income:SalesReturns:Store 80
         Liabilities:RefundsPayable -80
         refund.paid/1 uk 2026-01-07/2026-01-07
         Liabilities:RefundsPayable 80
         Assets:CashClearing:St-1 -80",
    );
    // Nobody knows what an item cost that never came here: its unit is worth nothing until people say otherwise.
    expect(ledger.send("node/st-1", without_receipt("T2", "B")), "");
    assert!(ledger.reasons().is_empty(), "{:?}", ledger.reasons());
    let office = ledger.books.records().office.values();
    let judged =
        office.filter(|record| matches!(record, OfficeRecord::JudgedRefund(refund) if refund.order_id.is_empty()));
    assert_eq!(judged.count(), 1, "it is in the report of overrides");

    let Fact::CounterRefundPaid(paid) = refund("F2", ("", ""), "T2", (96, 0)) else { unreachable!("a refund") };
    let prices = price(80, 0, 0, &[("GB", TaxRegime::Vat, 200_000)]).into_iter().collect();
    expect(
        ledger.send("node/st-1", Fact::CounterRefundPaid(CounterRefundPaid { prices, ..paid })),
        "return.unproven/2 uk 2026-01-07/2026-01-07
         Income:SalesReturns:Store 80
         Liabilities:TaxPayable:GB 16
         Liabilities:RefundsPayable -96
         refund.paid/1 uk 2026-01-07/2026-01-07
         Liabilities:RefundsPayable 96
         Assets:CashClearing:St-1 -96",
    );
}

/// Recomputing the books of an earlier release leaves them unchanged.
#[test]
fn earlier_books_leave_goods_without_a_receipt_to_people() {
    let settings = Settings { practice: practice::RETURNS_BY_TERMS - 1, ..Settings::default() };
    let books = Books::open(MemoryRecords::default(), settings).unwrap();
    let mut ledger = Ledger { books, ..Ledger::empty() };
    ledger.send("coordinator/1", registered("st-1", "uk"));
    ledger.send("node/st-1", received("R1", "A", 2, 140));
    expect(ledger.send("node/st-1", without_receipt("T1", "A")), "");
    expect(ledger.send("node/st-1", refund("F1", ("", ""), "T1", (80, 0))), "");
    assert_eq!(ledger.reasons().len(), 2);
}

/// The store has only had a transfer of 3 units that cost 1.00 in all. It finds 2, takes 1 back without a receipt, and sells all 6.
#[test]
fn units_without_a_cost_take_that_of_the_last_transfer_whichever_feed_comes_first() {
    let depot = [received("R1", "A", 6, 200), transfer_shipped("S1", "X1", "st-1", &[(1, "A", 3)])];
    let store = [
        transfer_received("B1", "X1", "dc-1", (1, "A"), [3, 0, 0], [0; 3]),
        adjusted("F1", "A", 2, AdjustReason::Found),
        without_receipt("T1", "A"),
        inspected("T1", "A", 1, Disposition::Resale),
        sold("C1", Tender::Cash, &[("A", 6, vat_price(600, 0, 0))]),
    ];
    for store_first in 0..=store.len() {
        let mut ledger = Ledger::new();
        let (early, late) = store.split_at(store_first);
        for (participant, facts) in [("node/st-1", early), ("node/dc-1", &depot[..]), ("node/st-1", late)] {
            for fact in facts {
                ledger.send(participant, fact.clone());
            }
        }
        assert_eq!(ledger.reasons(), Vec::<String>::new());
        let balances = ledger.balances();
        let accounts = [
            "Expenses:Shrinkage:St-1",
            "Expenses:CostOfGoodsSold",
            "Assets:Inventory:St-1",
            "Assets:ReturnsPending:St-1",
        ];
        let booked = accounts.map(|name| balances.get(&format!("uk {name} GBP")).copied().unwrap_or(0));
        assert_eq!(booked, [-67, 167, 0, 0], "{store_first} facts of the store came first: {balances:?}");
    }
}

/// The facts arrive on 7 January.
#[test]
fn a_sale_and_its_refund_are_posted_on_the_days_on_which_they_happened() {
    let dates = |practice| {
        let books = Books::open(MemoryRecords::default(), Settings { practice, ..Settings::default() }).unwrap();
        let mut ledger = Ledger { books, feeds: Feeds::default() };
        ledger.send("coordinator/1", registered("st-1", "uk"));
        let sale = sold("S1", Tender::Cash, &[("A", 1, price(100, 0, 0, &[("GB", TaxRegime::Vat, 200_000)]))]);
        for (fact, day) in [(sale, "2025-12-31"), (refund("F1", ("st-1", "S1"), "", (60, 0)), "2026-01-02")] {
            let mut sent = ledger.feeds.send("node/st-1", fact);
            sent.body.happened_date = day.into();
            ledger.post(&sent);
        }
        ledger.write();
        let records = ledger.books.records();
        let mut days: Vec<_> = records.entries.iter().map(|entry| entry.posting_date.to_string()).collect();
        days.dedup();
        let taxes = records.taxes.iter().map(|(key, sums)| format!("{} {}", key.period, sums.tax_minor));
        days.into_iter().chain(taxes).collect::<Vec<_>>()
    };
    assert_eq!(dates(practice::PRESENT), ["2025-12-31", "2026-01-02", "2025-12 20", "2026-01 -10"]);
    assert_eq!(dates(practice::TILLS_BY_THEIR_DAY - 1), ["2026-01-07", "2026-01 20", "2026-01 -10"]);
}
