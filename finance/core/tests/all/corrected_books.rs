//! Tests the correction of errors left in the books by the previous release. They are corrected once, when the present rules begin, by entries that
//! state the reason. Amounts are computed by hand: ten cups for 100.00, and freight of 50.00.

use crate::common;

use common::*;
use stockmesh_finance_core::settings::{ItemClass, Valuation};
use stockmesh_finance_core::{Offered, Settings};
use stockmesh_proto::common::v1::{TaxRegime, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    AccountCorrection, Disposition, LandedCost, LandedCostBasis, LandedReceipt, StoredValuesCorrected,
    SupplierInvoiceLine,
};
use stockmesh_types::Reason;

/// The same history in two books: under the previous rules, and under the present rules.
struct Both([(Ledger, Desk); 2]);

impl Both {
    fn new(settings: &Settings) -> Self {
        let books = |settings: Settings| {
            let mut ledger = Ledger::new();
            ledger.books.keep_by(settings);
            (ledger, Desk::default())
        };
        Self([books(as_before(settings.clone())), books(settings.clone())])
    }

    fn send(&mut self, participant: &str, fact: &Fact) {
        self.0.iter_mut().for_each(|(ledger, _)| drop(ledger.send(participant, fact.clone())));
    }

    fn sell(&mut self, id: &str, quantity: i64) {
        self.send("node/dc-1", &sold(id, Tender::Cash, &[("CUP", quantity, vat_price(30_000, 0, 0))]));
    }

    fn take_back(&mut self, id: &str, sale: &str, quantity: i64) {
        self.send("node/dc-1", &returned_sale(id, "dc-1", sale, "CUP", quantity));
        self.send("node/dc-1", &inspected(id, "CUP", quantity, Disposition::Resale));
    }

    fn bill_freight(&mut self, net_minor: i64) {
        let landed_cost = Some(LandedCost {
            basis: LandedCostBasis::Quantity.into(),
            receipts: vec![LandedReceipt { node: "dc-1".into(), receipt_id: "R1".into() }],
            ..LandedCost::default()
        });
        let line = SupplierInvoiceLine { net_minor, landed_cost, ..SupplierInvoiceLine::default() };
        for (ledger, desk) in &mut self.0 {
            desk.take(ledger, "ann", received_invoice(invoiced("F-1", vec![line.clone()])));
            desk.take(ledger, "bob", released_invoice("F-1"));
        }
    }

    /// Switches the old books to the present rules, without correcting them yet.
    fn go_on_uncorrected(&mut self) {
        let present = self.0[1].0.books.settings().clone();
        self.0[0].0.books.keep_by(present);
    }

    /// Switches the old books to the present rules.
    fn begin(self) -> (Ledger, Desk, StoredValuesCorrected) {
        let [(mut kept, desk), (mut right, _)] = self.0;
        let fact = found(&mut kept, &mut right);
        kept.books.keep_by(Settings { practice: Settings::default().practice, ..kept.books.settings().clone() });
        (kept, desk, fact)
    }
}

/// All ten came back after the bill: they are worth 150.00, and nothing is sold. The books had 50.00 of cost of sales.
#[test]
fn goods_that_came_back_are_worth_their_freight() {
    let mut both = Both::new(&Settings::default());
    both.send("node/dc-1", &received("R1", "CUP", 10, 10_000));
    both.sell("C1", 10);
    both.bill_freight(5_000);
    both.take_back("T1", "C1", 10);
    let (mut ledger, mut desk, fact) = both.begin();
    assert_eq!(ledger.balances()["uk Expenses:CostOfGoodsSold GBP"], 5_000);
    let (_, lines) = correct(&mut ledger, &mut desk, fact.clone());
    expect(
        lines,
        "books.value-corrected/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 5000
         Expenses:CostOfGoodsSold -5000",
    );
    let entry = ledger.books.records().entries.last().unwrap();
    assert!(entry.description.contains("costs that came late had not followed the goods"), "{}", entry.description);
    let balances = ledger.balances();
    assert_eq!(balances["uk Assets:Inventory:Dc-1 GBP"], 15_000);
    assert!(!balances.contains_key("uk Expenses:CostOfGoodsSold GBP"));
    assert_eq!(correct(&mut ledger, &mut desk, fact), (Offered::Repeated, Vec::new()));
}

/// Six were sold and billed before the present rules began. Three had come back and await inspection; three come back later. Each comes back at
/// 15.00, so no cost of sales remains.
#[test]
fn goods_that_come_back_later_bring_their_freight() {
    let mut both = Both::new(&Settings::default());
    both.send("node/dc-1", &received("R1", "CUP", 10, 10_000));
    both.sell("C1", 6);
    both.bill_freight(5_000);
    both.send("node/dc-1", &returned_sale("T1", "dc-1", "C1", "CUP", 3));
    let (mut ledger, mut desk, fact) = both.begin();
    let (_, lines) = correct(&mut ledger, &mut desk, fact);
    expect(
        lines,
        "books.value-corrected/1 uk 2026-01-07/2026-01-07
         Assets:ReturnsPending:Dc-1 1500
         Expenses:CostOfGoodsSold -1500",
    );
    ledger.send("node/dc-1", inspected("T1", "CUP", 3, Disposition::Resale));
    ledger.send("node/dc-1", returned_sale("T2", "dc-1", "C1", "CUP", 3));
    ledger.send("node/dc-1", inspected("T2", "CUP", 3, Disposition::Resale));
    let balances = ledger.balances();
    assert_eq!(balances["uk Assets:Inventory:Dc-1 GBP"], 15_000);
    assert_eq!(balances.keys().find(|name| name.contains("CostOfGoods") || name.contains("Pending")), None);
}

/// The first start under the present rules had too little disk space, so six were sold and billed before the correction. They come back at 15.00
/// each.
#[test]
fn a_late_correction_counts_no_cost_twice() {
    let mut both = Both::new(&Settings::default());
    both.send("node/dc-1", &received("R1", "CUP", 10, 10_000));
    both.go_on_uncorrected();
    both.sell("C1", 6);
    both.bill_freight(5_000);
    let (mut ledger, mut desk, fact) = both.begin();
    assert_eq!(fact.issues[0].value_minor, [9_000]);
    assert_eq!(correct(&mut ledger, &mut desk, fact), (Offered::Taken, Vec::new()));
    ledger.send("node/dc-1", returned_sale("T1", "dc-1", "C1", "CUP", 6));
    ledger.send("node/dc-1", inspected("T1", "CUP", 6, Disposition::Resale));
    let balances = ledger.balances();
    assert_eq!(balances["uk Assets:Inventory:Dc-1 GBP"], 15_000);
    assert!(!balances.contains_key("uk Expenses:CostOfGoodsSold GBP"));
}

/// Sold by `uk`, and back in stock of `ie`: the freight was a cost of sales of the seller, and is owed to it.
#[test]
fn freight_of_goods_that_came_back_elsewhere_is_the_sellers() {
    let mut both = Both::new(&Settings::default());
    both.send("node/dc-1", &received("R1", "CUP", 10, 10_000));
    both.sell("C1", 10);
    both.bill_freight(5_000);
    both.send("node/dc-2", &returned_sale("T1", "dc-1", "C1", "CUP", 10));
    both.send("node/dc-2", &inspected("T1", "CUP", 10, Disposition::Resale));
    let (mut ledger, mut desk, fact) = both.begin();
    let (_, lines) = correct(&mut ledger, &mut desk, fact);
    expect(
        lines,
        "transfer.taken-over/1 ie 2026-01-07/2026-01-07
         Assets:Inventory:Dc-2 5000
         Assets:Intercompany:Uk -5000
         books.value-corrected/1 uk 2026-01-07/2026-01-07
         Assets:Intercompany:Ie 5000
         Expenses:CostOfGoodsSold -5000",
    );
}

/// Opening stock in euros was in suspense until now, and is the second layer under the present rules. Its cost goes neither to later goods nor to the
/// units sold from them.
#[test]
fn neighbours_of_a_receipt_that_waited_keep_their_cost() {
    let mut both = Both::new(&Settings::default());
    for (ledger, desk) in &mut both.0 {
        desk.take(ledger, "ann", euro_rates("2026-01-06", &[("GBP", "0.80")]));
    }
    both.send("node/dc-1", &received("R1", "CUP", 10, 10_000));
    both.send("node/dc-1", &received_in("EUR", opened("R2", "CUP", 10, 20_000)));
    both.send("node/dc-1", &received("R3", "CUP", 10, 30_000));
    both.sell("C1", 15);
    let (mut ledger, mut desk, fact) = both.begin();
    assert_eq!(ledger.reasons(), ["CURRENCY_MISMATCH whole"]);
    assert_eq!((fact.issues.len(), fact.layers.len()), (0, 0));
    correct(&mut ledger, &mut desk, fact);
    assert_eq!(ledger.reasons(), [""; 0]);
    // Five at 30.00 are left, and ten come at 16.00.
    assert_eq!(ledger.balances()["uk Assets:Inventory:Dc-1 GBP"], 15_000 + 16_000);
}

/// Five at 10.00 and five at 12.00, one sold at the mean, and freight of 10.00 for the first five. The stock carried 8.00 of the freight, and should
/// carry 9.00.
#[test]
fn the_average_gets_its_share_of_a_late_cost() {
    let class = ItemClass { valuation: Valuation::WeightedAverage, items: vec!["CUP".into()] };
    let mut both = Both::new(&Settings { item_classes: [("cups".to_owned(), class)].into(), ..Settings::default() });
    both.send("node/dc-1", &received("R1", "CUP", 5, 5_000));
    both.send("node/dc-1", &received("R2", "CUP", 5, 6_000));
    both.sell("C1", 1);
    both.bill_freight(1_000);
    let (mut ledger, mut desk, fact) = both.begin();
    let (_, lines) = correct(&mut ledger, &mut desk, fact);
    expect(
        lines,
        "books.value-corrected/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 100
         Expenses:CostOfGoodsSold -100",
    );
}

/// A refund of 3.84 was suspended, because the books expected 3.82 for that unit. A refund of 3.83 was booked with a fee of 0.01.
#[test]
fn refunds_that_waited_are_posted_and_a_penny_is_no_fee() {
    let mut both = Both::new(&Settings::default());
    both.send("node/dc-1", &received("R1", "A", 3, 140));
    let price = price(950, 0, 0, &[("GB", TaxRegime::Vat, 210_000)]);
    let terms = stockmesh_proto::common::v1::PaymentTerms::OnShipment;
    both.send("coordinator/1", &ordered("O1", terms, &[("A", 3, price)]));
    both.send("node/dc-1", &shipped("S1", "O1", &[(1, "A", 3)]));
    both.send("node/st-1", &returned_order("T1", "O1", 1, "A", 3));
    for (n, net, vat) in [(1, 316, 67), (2, 318, 66)] {
        let Fact::RefundCommitted(mut fact) = committed(&format!("F{n}"), "O1", 1, n, (net, vat), true) else {
            unreachable!("a refund")
        };
        fact.taxes[0].rate_ppm = 210_000;
        both.send("coordinator/1", &Fact::RefundCommitted(fact));
    }
    let (mut ledger, mut desk, mut fact) = both.begin();
    assert_eq!(ledger.reasons(), ["AMOUNT_TOO_LARGE whole"]);
    assert_eq!(ledger.balances()["uk Income:RestockingFees:Web GBP"], -1);
    fact.accounts.push(AccountCorrection {
        entity: "uk".into(),
        channel: "web".into(),
        item: "A".into(),
        currency_code: "GBP".into(),
        amount_minor: 1,
    });
    let (_, lines) = correct(&mut ledger, &mut desk, fact);
    expect(
        lines[..3].to_vec(),
        "books.fee-corrected/1 uk 2026-01-07/2026-01-07
         Income:RestockingFees:Web 1
         Income:SalesReturns:Web -1",
    );
    assert_eq!(lines[3], "return.lowered/1 uk 2026-01-07/2026-01-07");
    assert_eq!(ledger.reasons(), [""; 0]);
    assert!(!ledger.balances().contains_key("uk Income:RestockingFees:Web GBP"));
}

#[test]
fn nobody_else_corrects_values() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let fact = StoredValuesCorrected { practice: 11, part: 1, last: true, ..StoredValuesCorrected::default() };
    let reject = desk.offer(&mut ledger, "ann", Document::StoredValuesCorrected(fact)).unwrap_err();
    assert_eq!((reject.reason, reject.field.as_str()), (Reason::NotAllowed, "person"));
}
