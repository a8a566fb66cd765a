//! Tests receipt reversals, with amounts computed by hand: the postings of exactly the reversed units are undone, at their own cost.

use crate::common;

use common::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::records::{Invoice, OfficeRecord, invoice_key};
use stockmesh_finance_core::settings::{ItemClass, LandedTerms, Valuation};
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::ReversalReason::{Mistake, ToSupplier};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    CloseItem, CloseOutcome, ExchangeRate, ExchangeRatesReceived, LandedCost, LandedCostBasis, LandedReceipt,
    PeriodHardClosed, PeriodSoftClosed, ReceiptKind, SupplierInvoiceLine, SupplierInvoiceReceived,
};
use stockmesh_types::{Currency, LegalEntity};

fn of(ledger: &mut Ledger, account: &str) -> i64 {
    ledger.balances().get(&format!("uk {account} GBP")).copied().unwrap_or(0)
}

/// Rate of the euro on a day.
fn rates(date: &str, pounds: &str) -> Document {
    Document::ExchangeRatesReceived(ExchangeRatesReceived {
        source: "ECB".into(),
        date: date.into(),
        base_currency_code: "EUR".into(),
        rates: vec![ExchangeRate { currency_code: "GBP".into(), rate: pounds.into() }],
    })
}

fn invoice(ledger: &mut Ledger, id: &str) -> Invoice {
    match ledger.books.records().office.get(&invoice_key(id)) {
        Some(OfficeRecord::Invoice(invoice)) => invoice.clone(),
        other => panic!("{id}: {other:?}"),
    }
}

/// 24 units came at 2.00, and 240 were typed: 216 at 2.00 are 432.00.
#[test]
fn a_typing_error_is_no_shrinkage_and_the_bill_matches_what_came() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 240, 48_000));
    expect(
        ledger.send("node/dc-1", taken_back("V1", "R1", "A", 216, 43_200, Mistake)),
        "receipt.reversed/1 uk 2026-01-07/2026-01-07
         Liabilities:Grni 43200
         Assets:Inventory:Dc-1 -43200",
    );
    assert_eq!((of(&mut ledger, "Liabilities:Grni"), of(&mut ledger, "Assets:Inventory:Dc-1")), (-4_800, 4_800));
    // More than came can't be billed.
    desk.take(&mut ledger, "ann", received_invoice(invoiced("I-25", vec![goods("A", 25, 5_000)])));
    assert_eq!(invoice(&mut ledger, "I-25").blocks[0].reason.code(), "NOT_RECEIVED");
    expect(
        desk.take(&mut ledger, "ann", received_invoice(invoiced("I-24", vec![goods("A", 24, 4_800)]))),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:Grni 4800
         Liabilities:AccountsPayable -4800",
    );
}

/// 230 were sold while the books had 240 at 2.00: 460.00. In truth 24 of them had cost 2.00 and 206 had cost 3.00: 666.00.
#[test]
fn units_that_count_as_sold_are_replaced_by_those_that_were() {
    let mut ledger = Ledger::new();
    ledger.send("node/dc-1", received("R1", "A", 240, 48_000));
    ledger.send("node/dc-1", received("R2", "A", 300, 90_000));
    ledger.send("node/dc-1", sold("C1", Tender::Cash, &[("A", 230, vat_price(99_000, 0, 0))]));
    assert_eq!(of(&mut ledger, "Expenses:CostOfGoodsSold"), 46_000);
    // 10 are left of the receipt's own, at 20.00; 206 others leave at 618.00.
    expect(
        ledger.send("node/dc-1", taken_back("V1", "R1", "A", 216, 43_200, Mistake)),
        "receipt.reversed/1 uk 2026-01-07/2026-01-07
         Liabilities:Grni 43200
         Assets:Inventory:Dc-1 -63800
         Expenses:CostOfGoodsSold 20600",
    );
    assert_eq!(of(&mut ledger, "Expenses:CostOfGoodsSold"), 66_600);
    // 94 of the second receipt are here.
    assert_eq!(of(&mut ledger, "Assets:Inventory:Dc-1"), 28_200);
}

/// Ten at 10.00 went to the store, which had five at 4.00. Ten at 20.00 are in the warehouse. Three of the first go back, and nothing is sold.
#[test]
fn goods_go_back_from_any_site_without_a_cost_of_sales() {
    for (site, receipt_node) in [("node/st-1", "dc-1"), ("node/dc-1", "")] {
        let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
        ledger.send("node/st-1", opened("O1", "A", 5, 2_000));
        ledger.send("node/dc-1", received("R1", "A", 10, 10_000));
        desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![goods("A", 10, 10_000)])));
        ledger.send("node/dc-1", transfer_shipped("S1", "T1", "st-1", &[(1, "A", 10)]));
        ledger.send("node/st-1", transfer_received("TR1", "T1", "dc-1", (1, "A"), [10, 0, 0], [0; 3]));
        let Fact::StockReceived(mut dearer) = received("R2", "A", 10, 20_000) else { unreachable!() };
        dearer.reference = "PO-2".into();
        ledger.send("node/dc-1", Fact::StockReceived(dearer));
        let back = |id, units| {
            let mut fact = taken_back(id, "R1", "A", units, units * 1_000, ToSupplier);
            let Fact::StockWrittenOff(off) = &mut fact else { unreachable!() };
            off.reversed.as_mut().unwrap().receipt_node = receipt_node.into();
            fact
        };
        let posted = ledger.send(site, back("V1", 3));
        if receipt_node.is_empty() {
            expect(
                posted,
                "receipt.reversed/1 uk 2026-01-07/2026-01-07
                 Assets:SupplierClaims 3000
                 Assets:Inventory:Dc-1 -6000
                 Expenses:CostOfGoodsSold 3000
                 receipt.cost-kept/1 uk 2026-01-07/2026-01-07
                 Assets:Inventory:Dc-1 3000
                 Expenses:CostOfGoodsSold -3000",
            );
        }
        let stock = of(&mut ledger, "Assets:Inventory:Dc-1") + of(&mut ledger, "Assets:Inventory:St-1");
        let others = ["Assets:SupplierClaims", "Expenses:CostOfGoodsSold"].map(|account| of(&mut ledger, account));
        assert_eq!((stock, others), (29_000, [3_000, 0]), "{site}");

        let credit = invoiced("N-1", vec![goods("A", 3, 3_000)]);
        let credit = SupplierInvoiceReceived { credit_note: true, corrects_invoice_id: "I-1".into(), ..credit };
        desk.take(&mut ledger, "ann", received_invoice(credit));
        if !receipt_node.is_empty() {
            // More than the receipt has left waits in suspense.
            ledger.send(site, back("V2", 8));
        }
        assert_eq!(of(&mut ledger, "Assets:SupplierClaims"), 0, "{site}");
    }
}

/// The store has 24 units at 10.00, and a later one. Ten go back as those of a receipt at 12.00: more than that one unit is worth.
#[test]
fn all_remaining_stock_bears_the_difference_of_a_return() {
    let mut ledger = Ledger::new();
    ledger.send("node/st-1", opened("O1", "A", 24, 24_000));
    ledger.send("node/st-1", opened("O2", "A", 1, 1_000));
    ledger.send("node/dc-1", received("R1", "A", 50, 60_000));
    let mut fact = taken_back("V1", "R1", "A", 10, 12_000, ToSupplier);
    let Fact::StockWrittenOff(off) = &mut fact else { unreachable!() };
    off.reversed.as_mut().unwrap().receipt_node = "dc-1".into();
    ledger.send("node/st-1", fact);
    let booked = ["Assets:Inventory:St-1", "Expenses:CostOfGoodsSold"].map(|account| of(&mut ledger, account));
    assert_eq!(booked, [13_000, 0]);
}

/// 10 units were billed at 10.10 in all: 4 that go back are worth 4.04, and the supplier owes as much.
#[test]
fn a_supplier_owes_for_goods_that_go_back_after_their_bill() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![goods("A", 10, 1_010)])));
    expect(
        ledger.send("node/dc-1", taken_back("V1", "R1", "A", 4, 400, ToSupplier)),
        "receipt.reversed/1 uk 2026-01-07/2026-01-07
         Assets:SupplierClaims 404
         Assets:Inventory:Dc-1 -404",
    );
    let claim = SupplierInvoiceLine { net_minor: 404, supplier_claim: true, ..SupplierInvoiceLine::default() };
    let credit = SupplierInvoiceReceived { credit_note: true, ..invoiced("N-1", vec![claim]) };
    desk.take(&mut ledger, "ann", received_invoice(credit));
    assert_eq!(of(&mut ledger, "Assets:SupplierClaims"), 0);
    assert_eq!((of(&mut ledger, "Assets:Inventory:Dc-1"), of(&mut ledger, "Liabilities:AccountsPayable")), (606, -606));
}

/// The supplier bills all ten, and credits the four later.
#[test]
fn a_bill_of_goods_that_went_back_before_it_is_a_claim() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    expect(
        ledger.send("node/dc-1", taken_back("V1", "R1", "A", 4, 400, ToSupplier)),
        "receipt.reversed/1 uk 2026-01-07/2026-01-07
         Liabilities:Grni 400
         Assets:Inventory:Dc-1 -400",
    );
    expect(
        desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![goods("A", 10, 1_000)]))),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:Grni 600
         Liabilities:AccountsPayable -600
         Assets:SupplierClaims 400
         Liabilities:AccountsPayable -400",
    );
    assert_eq!(of(&mut ledger, "Liabilities:Grni"), 0);
}

/// One delivery of ten was booked twice, and the bill cleared the first booking. Reversing either booking leaves nothing owed.
#[test]
fn a_receipt_that_was_booked_twice_leaves_nothing_owed() {
    for wrong in ["R1", "R2"] {
        let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
        ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
        ledger.send("node/dc-1", received("R2", "A", 10, 1_000));
        desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![goods("A", 10, 1_000)])));
        expect(
            ledger.send("node/dc-1", taken_back("V1", wrong, "A", 10, 1_000, Mistake)),
            "receipt.reversed/1 uk 2026-01-07/2026-01-07
             Liabilities:Grni 1000
             Assets:Inventory:Dc-1 -1000",
        );
        assert_eq!((of(&mut ledger, "Liabilities:Grni"), of(&mut ledger, "Assets:Inventory:Dc-1")), (0, 1_000));
    }
}

/// Freight of 0.10 a unit was expected for 240 units, but 24 came, so 21.60 of the 24.00 is reversed. The bill of 3.00 is 0.60 more than the rest.
#[test]
fn expected_costs_go_with_the_units_and_late_ones_are_of_those_that_came() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let freight = LandedTerms { unit_minor: 10, ..LandedTerms::default() };
    let landed_costs = [("freight".to_owned(), freight)].into();
    ledger.books.keep_by(Settings { landed_costs, ..Settings::default() });
    ledger.send("node/dc-1", received("R1", "A", 240, 48_000));
    expect(
        ledger.send("node/dc-1", taken_back("V1", "R1", "A", 216, 43_200, Mistake)),
        "receipt.reversed/1 uk 2026-01-07/2026-01-07
         Liabilities:Grni 43200
         Assets:Inventory:Dc-1 -43200
         Liabilities:LandedCostAccrual 2160
         Assets:Inventory:Dc-1 -2160",
    );
    let receipts = vec![LandedReceipt { node: "dc-1".into(), receipt_id: "R1".into() }];
    let landed = LandedCost { basis: LandedCostBasis::Quantity.into(), receipts, ..LandedCost::default() };
    let line = SupplierInvoiceLine { net_minor: 300, landed_cost: Some(landed), ..SupplierInvoiceLine::default() };
    desk.take(&mut ledger, "ann", received_invoice(invoiced("F-1", vec![line])));
    expect(
        desk.take(&mut ledger, "bob", released_invoice("F-1")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:LandedCostAccrual 240
         Liabilities:AccountsPayable -240
         Assets:Inventory:Dc-1 60
         Liabilities:AccountsPayable -60",
    );
    // 24 at 2.00, and 3.00 of freight.
    assert_eq!(of(&mut ledger, "Assets:Inventory:Dc-1"), 5_100);
}

/// Ten units at 1.00 were on hand. After the mistake is reversed, the mean covers those ten and 24 at 2.00.
#[test]
fn the_weighted_average_is_as_if_the_units_had_never_come() {
    let mut ledger = Ledger::new();
    let class = ItemClass { valuation: Valuation::WeightedAverage, items: vec!["A".into()] };
    ledger.books.keep_by(Settings { item_classes: [("bulk".to_owned(), class)].into(), ..Settings::default() });
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    ledger.send("node/dc-1", received("R2", "A", 240, 48_000));
    expect(
        ledger.send("node/dc-1", taken_back("V1", "R2", "A", 216, 43_200, Mistake)),
        "receipt.reversed/1 uk 2026-01-07/2026-01-07
         Liabilities:Grni 43200
         Assets:Inventory:Dc-1 -43200",
    );
    ledger.send("node/dc-1", sold("C1", Tender::Cash, &[("A", 17, vat_price(9_900, 0, 0))]));
    assert_eq!((of(&mut ledger, "Expenses:CostOfGoodsSold"), of(&mut ledger, "Assets:Inventory:Dc-1")), (2_900, 2_900));
}

#[test]
fn opening_stock_is_taken_back_from_equity() {
    let mut ledger = Ledger::new();
    let Fact::StockReceived(mut fact) = received("R1", "A", 240, 48_000) else { unreachable!("a receipt") };
    fact.kind = ReceiptKind::OpeningStock.into();
    ledger.send("node/dc-1", Fact::StockReceived(fact));
    let Fact::StockWrittenOff(mut fact) = taken_back("V1", "R1", "A", 216, 43_200, Mistake) else {
        unreachable!("a reversal")
    };
    fact.reversed.as_mut().unwrap().opening_stock = true;
    expect(
        ledger.send("node/dc-1", Fact::StockWrittenOff(fact)),
        "receipt.reversed/1 uk 2026-01-07/2026-01-07
         Equity:OpeningBalances 43200
         Assets:Inventory:Dc-1 -43200",
    );
}

/// Ten units for 1,000.00 euros at 0.80: four of them are 400.00 euros owed, and 320.00 pounds of stock.
#[test]
fn a_receipt_from_abroad_is_reversed_at_its_own_rate() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let own = (LegalEntity::new("uk").unwrap(), Currency::new("GBP").unwrap());
    ledger.books.keep_by(Settings { functional_currencies: [own].into(), ..Settings::default() });
    ledger.send("node/dc-1", received("R1", "A", 1, 5_000));
    desk.take(&mut ledger, "ann", rates("2026-01-06", "0.80"));
    let Fact::StockReceived(mut fact) = received("R2", "A", 10, 100_000) else { unreachable!("a receipt") };
    fact.lines[0].cost.as_mut().unwrap().currency_code = "EUR".into();
    ledger.send("node/dc-1", Fact::StockReceived(fact));
    expect(
        ledger.send("node/dc-1", taken_back("V1", "R2", "A", 4, 40_000, Mistake)),
        "receipt.owed-reversed/1 uk 2026-01-07/2026-01-07
         Liabilities:Grni 40000
         Equity:CurrencyExchange -40000
         receipt.converted-reversed/1 uk 2026-01-07/2026-01-07
         Equity:CurrencyExchange 32000
         Assets:Inventory:Dc-1 -32000",
    );
}

/// December is hard-closed: a reversal dated in December is posted on the first open day.
#[test]
fn a_closed_period_stays_as_it_was() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let (entity, period) = ("uk".to_owned(), "2025-12".to_owned());
    let soft = PeriodSoftClosed { entity: entity.clone(), period: period.clone(), still_posting: vec![] };
    desk.take(&mut ledger, "ann", Document::PeriodSoftClosed(soft));
    let item = CloseItem { item: "GRNI".into(), outcome: CloseOutcome::Pass.into(), ..CloseItem::default() };
    let hard = PeriodHardClosed { entity, period, items: vec![item], ledger_hash: vec![0; 32], ..Default::default() };
    desk.take(&mut ledger, "bob", Document::PeriodHardClosed(hard));
    ledger.send("node/dc-1", received("R1", "A", 240, 48_000));
    let mut sent = ledger.feeds.send("node/dc-1", taken_back("V1", "R1", "A", 216, 43_200, Mistake));
    sent.body.business_date = "2025-12-31".into();
    ledger.post(&sent);
    ledger.write();
    let entry = ledger.books.records().entries.last().map(show).unwrap_or_default();
    expect(
        entry,
        "receipt.reversed/1 uk 2025-12-31/2026-01-01
         Liabilities:Grni 43200
         Assets:Inventory:Dc-1 -43200",
    );
}

#[test]
fn a_reversal_waits_for_its_receipt_and_takes_effect_once() {
    let mut ledger = Ledger::new();
    let back = || taken_back("V1", "R1", "A", 4, 400, Mistake);
    assert_eq!(ledger.send("node/dc-1", back()), Vec::<String>::new());
    assert_eq!(ledger.reasons(), ["RECEIPT_NOT_KNOWN whole"]);
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    assert_eq!((ledger.reasons(), of(&mut ledger, "Assets:Inventory:Dc-1")), (Vec::new(), 600));
    assert_eq!(ledger.send("node/dc-1", back()), Vec::<String>::new());
    assert_eq!(of(&mut ledger, "Assets:Inventory:Dc-1"), 600);
}

/// Books under the earlier rules post a write-off.
#[test]
fn an_earlier_practice_writes_off() {
    let mut ledger = Ledger::new();
    ledger.books.keep_by(Settings { practice: 10, ..Settings::default() });
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    let entries = ledger.send("node/dc-1", taken_back("V1", "R1", "A", 4, 400, Mistake));
    assert!(entries[0].starts_with("stock.written-off/1"), "{entries:?}");
}

/// Ten left for st-1 at 1.00 each; three arrived, and the others were called back: one of them came back damaged, one not at all.
#[test]
fn a_transfer_that_is_called_back_comes_home_at_its_cost() {
    let mut ledger = Ledger::new();
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    ledger.send("node/dc-1", transfer_shipped("S1", "X1", "st-1", &[(1, "A", 10)]));
    expect(
        ledger.send("node/dc-1", transfer_received("B1", "X1", "dc-1", (1, "A"), [5, 1, 1], [0, 0, 0])),
        "transfer.received/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 600
         Assets:InTransit:Dc-1-to-st-1 -600
         transfer.short/1 uk 2026-01-07/2026-01-07
         Expenses:TransitLoss:Dc-1 100
         Assets:InTransit:Dc-1-to-st-1 -100",
    );
    // Either feed may arrive first.
    ledger.send("node/st-1", transfer_received("B2", "X1", "dc-1", (1, "A"), [3, 0, 0], [0, 0, 0]));
    assert_eq!((of(&mut ledger, "Assets:InTransit:Dc-1-to-st-1"), of(&mut ledger, "Assets:Inventory:St-1")), (0, 300));
    // A fourth that arrives there was counted twice: somebody has to look.
    ledger.send("node/st-1", transfer_received("B3", "X1", "dc-1", (1, "A"), [1, 0, 0], [3, 0, 0]));
    assert_eq!(ledger.reasons(), ["SHIPMENT_NOT_KNOWN passage"]);
}
