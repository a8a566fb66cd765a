//! Tests landed costs and credit notes of suppliers, with amounts computed by hand. IAS 2.10 and 2.11: the cost of inventories includes the cost of
//! bringing them to their location, less rebates; the share of sold goods is cost of sales.

use crate::common;

use common::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::records::{Invoice, InvoiceState, OfficeRecord, invoice_key};
use stockmesh_finance_core::settings::LandedTerms;
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    CurrenciesRevalued, ExchangeRate, ExchangeRatesReceived, LandedCost, LandedCostBasis, LandedReceipt, LandedWeight,
    ReceiptDecision, SupplierInvoiceLine, SupplierInvoiceReceived,
};
use stockmesh_types::{Currency, LegalEntity, Reason};

fn landed(basis: LandedCostBasis, receipts: &[&str], weights: &[(&str, i64)], net_minor: i64) -> SupplierInvoiceLine {
    let receipt = |id: &&str| LandedReceipt { node: "dc-1".into(), receipt_id: (*id).into() };
    let weight = |(item, unit_grams): &(&str, i64)| LandedWeight { item: (*item).into(), unit_grams: *unit_grams };
    let landed_cost = Some(LandedCost {
        basis: basis.into(),
        receipts: receipts.iter().map(receipt).collect(),
        weights: weights.iter().map(weight).collect(),
        replaces: Vec::new(),
    });
    SupplierInvoiceLine { net_minor, landed_cost, ..SupplierInvoiceLine::default() }
}

fn credit(id: &str, lines: Vec<SupplierInvoiceLine>) -> SupplierInvoiceReceived {
    SupplierInvoiceReceived { credit_note: true, ..invoiced(id, lines) }
}

fn invoice(ledger: &mut Ledger, id: &str) -> Invoice {
    ledger.write();
    match ledger.books.records().office.get(&invoice_key(id)) {
        Some(OfficeRecord::Invoice(invoice)) => invoice.clone(),
        other => panic!("{other:?}"),
    }
}

/// 10 of A for 10.00 and 5 of B for 5.00 at dc-1, invoiced at the order's price; 4 of A were sold, 3 are on their way to st-1.
fn goods_everywhere() -> (Ledger, Desk) {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    ledger.send("node/dc-1", received("R2", "B", 5, 500));
    desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![goods("A", 10, 1_000), goods("B", 5, 500)])));
    ledger.send("node/dc-1", sold("C1", Tender::Cash, &[("A", 4, vat_price(900, 0, 0))]));
    ledger.send("node/dc-1", transfer_shipped("S1", "X1", "st-1", &[(1, "A", 3)]));
    (ledger, desk)
}

#[test]
fn freight_goes_where_the_goods_are() {
    let (mut ledger, mut desk) = goods_everywhere();
    // By value 3.00 is 2.00 for A and 1.00 for B. Of A's 2.00 each unit has 0.20: 3 on hand, 3 on their way, 4 sold.
    let bill = || received_invoice(invoiced("F-777", vec![landed(LandedCostBasis::Value, &["R1", "R2"], &[], 300)]));
    expect(desk.take(&mut ledger, "ann", bill()), "");
    assert_eq!(invoice(&mut ledger, "F-777").blocks[0].reason.code(), "NO_PURCHASE_ORDER");
    expect(
        desk.take(&mut ledger, "bob", released_invoice("F-777")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 60
         Liabilities:AccountsPayable -60
         Assets:InTransit:Dc-1-to-st-1 60
         Liabilities:AccountsPayable -60
         Expenses:CostOfGoodsSold 80
         Liabilities:AccountsPayable -80
         Assets:Inventory:Dc-1 100
         Liabilities:AccountsPayable -100",
    );
    // Goods on their way arrive with their share: 3 x (1.00 + 0.20).
    expect(
        ledger.send("node/st-1", transfer_received("B1", "X1", "dc-1", (1, "A"), [3, 0, 0], [0, 0, 0])),
        "transfer.received/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:St-1 360
         Assets:InTransit:Dc-1-to-st-1 -360",
    );
    // A second bill finds it there: 0.10 for each of the ten units of A.
    let duty = invoiced("D-888", vec![landed(LandedCostBasis::Quantity, &["R1"], &[], 100)]);
    desk.take(&mut ledger, "ann", received_invoice(duty));
    expect(
        desk.take(&mut ledger, "bob", released_invoice("D-888")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 30
         Liabilities:AccountsPayable -30
         Assets:InTransit:Dc-1-to-st-1 30
         Liabilities:AccountsPayable -30
         Expenses:CostOfGoodsSold 40
         Liabilities:AccountsPayable -40
         transfer.received/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:St-1 30
         Assets:InTransit:Dc-1-to-st-1 -30",
    );
}

#[test]
fn freight_by_weight_and_by_units() {
    let (mut ledger, mut desk) = goods_everywhere();
    // A weighs 10 x 100 g, B 5 x 600 g: 0.25 and 0.75 of 4.00. Of A's 1.00: 0.30 on hand, 0.30 on their way, 0.40 sold.
    let line = landed(LandedCostBasis::Weight, &["R1", "R2"], &[("A", 100), ("B", 600)], 400);
    desk.take(&mut ledger, "ann", received_invoice(invoiced("F-1", vec![line])));
    expect(
        desk.take(&mut ledger, "bob", released_invoice("F-1")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 30
         Liabilities:AccountsPayable -30
         Assets:InTransit:Dc-1-to-st-1 30
         Liabilities:AccountsPayable -30
         Expenses:CostOfGoodsSold 40
         Liabilities:AccountsPayable -40
         Assets:Inventory:Dc-1 300
         Liabilities:AccountsPayable -300",
    );
}

#[test]
fn a_bill_for_goods_that_are_not_here_waits_for_their_receipt() {
    let (mut ledger, mut desk) = goods_everywhere();
    let line = landed(LandedCostBasis::Quantity, &["R3"], &[], 50);
    desk.take(&mut ledger, "ann", received_invoice(invoiced("F-1", vec![line])));
    expect(desk.take(&mut ledger, "bob", released_invoice("F-1")), "");
    let blocked = invoice(&mut ledger, "F-1");
    let block = &blocked.blocks[0];
    assert_eq!((blocked.blocks.len(), block.reason.code(), block.amount_minor), (1, "NOT_RECEIVED", 50));
    expect(
        ledger.send("node/dc-1", received("R3", "C", 5, 500)),
        "receipt.purchase/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 500
         Liabilities:Grni -500
         invoice.matched/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 50
         Liabilities:AccountsPayable -50",
    );
    assert_eq!(invoice(&mut ledger, "F-1").state, InvoiceState::Payable);
}

#[test]
fn a_credit_note_lowers_what_is_owed_and_is_taken_off_a_payment() {
    let (mut ledger, mut desk) = goods_everywhere();
    // 1.00 off the price of A's ten units, 0.50 for a claim, 0.30 of rebate, and the tax of 20 % on all.
    let claim = SupplierInvoiceLine { net_minor: 50, supplier_claim: true, ..SupplierInvoiceLine::default() };
    let lines =
        vec![landed(LandedCostBasis::Quantity, &["R1"], &[], 100), claim, expense("Income:SupplierRebates", 30)];
    let note = with_tax(credit("N-555", lines), ("GB", 200_000, 36), false);
    expect(
        desk.take(&mut ledger, "ann", received_invoice(note)),
        "supplier.credited/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 -30
         Liabilities:AccountsPayable 30
         Assets:InTransit:Dc-1-to-st-1 -30
         Liabilities:AccountsPayable 30
         Expenses:CostOfGoodsSold -40
         Liabilities:AccountsPayable 40
         Assets:SupplierClaims -50
         Liabilities:AccountsPayable 50
         Income:SupplierRebates -30
         Liabilities:AccountsPayable 30
         Assets:InputTax:GB -36
         Liabilities:AccountsPayable 36",
    );
    let reject = desk.offer(&mut ledger, "ann", payment("P-1", &[("N-555", 0)])).unwrap_err();
    assert_eq!(reject.reason, Reason::InvoiceNotPayable);
    let reject = desk.offer(&mut ledger, "ann", payment("P-1", &[("I-1", 0), ("N-555", -217)])).unwrap_err();
    assert_eq!(reject.reason, Reason::InvoiceNotPayable);
    // 15.00 of the invoice, less 2.16.
    desk.take(&mut ledger, "ann", payment("P-1", &[("I-1", 0), ("N-555", 0)]));
    expect(
        desk.take(&mut ledger, "bob", approved_payment("P-1")),
        "supplier.paid/1 uk 2026-01-31/2026-01-31
         Liabilities:AccountsPayable 1284
         Assets:Bank:Main -1284",
    );
    assert_eq!(invoice(&mut ledger, "N-555").state, InvoiceState::Paid);
    assert_eq!(ledger.balances().get("uk Liabilities:AccountsPayable GBP"), None);
}

#[test]
fn lines_that_are_two_things_are_refused() {
    let (mut ledger, mut desk) = goods_everywhere();
    let line = || landed(LandedCostBasis::Value, &["R1"], &[], 100);
    let claim = SupplierInvoiceLine { net_minor: 1, supplier_claim: true, ..SupplierInvoiceLine::default() };
    let twice = landed(LandedCostBasis::Value, &["R1", "R1"], &[], 100);
    let unset = landed(LandedCostBasis::Unspecified, &["R1"], &[], 100);
    let weighed = landed(LandedCostBasis::Value, &["R1"], &[("A", 1)], 100);
    for (fact, refused) in [
        (
            invoiced("X", vec![SupplierInvoiceLine { account: "Expenses:Freight".into(), ..line() }]),
            Reason::InvalidValue,
        ),
        (invoiced("X", vec![claim]), Reason::InvalidValue),
        (credit("X", vec![goods("A", 1, 100)]), Reason::InvalidValue),
        (invoiced("X", vec![twice]), Reason::DuplicateLine),
        (invoiced("X", vec![unset]), Reason::UnspecifiedEnum),
        (invoiced("X", vec![weighed]), Reason::InvalidValue),
        (invoiced("X", vec![landed(LandedCostBasis::Value, &[], &[], 100)]), Reason::TooManyLines),
    ] {
        let reject = desk.offer(&mut ledger, "ann", Document::SupplierInvoiceReceived(fact.clone())).unwrap_err();
        assert_eq!(reject.reason, refused, "{fact:?}");
    }
}

/// Freight of a tenth of the order's cost on everything, and duty of 0.05 on each unit of A.
fn expecting() -> (Ledger, Desk) {
    let (mut ledger, desk) = (Ledger::new(), Desk::default());
    let freight = LandedTerms { cost_ppm: 100_000, ..LandedTerms::default() };
    let duty = LandedTerms { unit_minor: 5, items: vec!["A".into()], ..LandedTerms::default() };
    let landed_costs = [("freight".to_owned(), freight), ("duty".to_owned(), duty)].into();
    ledger.books.keep_by(Settings { landed_costs, ..Settings::default() });
    (ledger, desk)
}

/// A bill that takes the place of expected costs.
fn billed(id: &str, net_minor: i64, replaces: &[&str]) -> SupplierInvoiceReceived {
    let mut line = landed(LandedCostBasis::Value, &["R1"], &[], net_minor);
    line.landed_cost.as_mut().unwrap().replaces = replaces.iter().map(|name| (*name).to_owned()).collect();
    invoiced(id, vec![line])
}

/// IAS 2.10 and 2.11: the cost of goods includes landed costs from the day of arrival, not from the day of the bill. Ten units for 10.00 expect 1.00
/// of freight and 0.50 of duty: 1.15 each.
#[test]
fn what_goods_will_cost_is_expected_when_they_arrive_and_the_bill_takes_its_place() {
    let (mut ledger, mut desk) = expecting();
    expect(
        ledger.send("node/dc-1", received("R1", "A", 10, 1_000)),
        "receipt.purchase/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 1000
         Liabilities:Grni -1000
         landed.expected/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 150
         Liabilities:LandedCostAccrual -150",
    );
    let lines = ledger.send("node/dc-1", sold("C1", Tender::Cash, &[("A", 4, vat_price(900, 0, 0))]));
    assert!(lines.contains(&"  Expenses:CostOfGoodsSold 460".to_owned()), "{lines:?}");
    // The goods' own invoice is matched with the order's price.
    desk.take(&mut ledger, "ann", received_invoice(invoiced("I-1", vec![goods("A", 10, 1_000)])));
    assert_eq!(invoice(&mut ledger, "I-1").state, InvoiceState::Payable);

    // Freight is 1.30: 0.30 more, of which six units on hand have 0.18, and four that were sold 0.12.
    desk.take(&mut ledger, "ann", received_invoice(billed("F-777", 130, &["freight"])));
    expect(
        desk.take(&mut ledger, "bob", released_invoice("F-777")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:LandedCostAccrual 100
         Liabilities:AccountsPayable -100
         Assets:Inventory:Dc-1 18
         Liabilities:AccountsPayable -18
         Expenses:CostOfGoodsSold 12
         Liabilities:AccountsPayable -12",
    );
    assert_eq!(invoice(&mut ledger, "F-777").difference_minor, 30);
    // Duty is 0.30, 0.20 less than expected. Units on hand cost 1.16 now, as those do that were sold.
    desk.take(&mut ledger, "ann", received_invoice(billed("D-888", 30, &[])));
    expect(
        desk.take(&mut ledger, "bob", released_invoice("D-888")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:LandedCostAccrual 50
         Liabilities:AccountsPayable -50
         Assets:Inventory:Dc-1 -12
         Liabilities:AccountsPayable 12
         Expenses:CostOfGoodsSold -8
         Liabilities:AccountsPayable 8",
    );
    let balances = ledger.balances();
    assert_eq!((balances["uk Assets:Inventory:Dc-1 GBP"], balances["uk Expenses:CostOfGoodsSold GBP"]), (696, 464));
    assert_eq!(balances.get("uk Liabilities:LandedCostAccrual GBP"), None);
    // A later bill was not expected: 0.10 more, 0.06 of it on hand.
    desk.take(&mut ledger, "ann", received_invoice(billed("F-999", 10, &["freight"])));
    expect(
        desk.take(&mut ledger, "bob", released_invoice("F-999")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 6
         Liabilities:AccountsPayable -6
         Expenses:CostOfGoodsSold 4
         Liabilities:AccountsPayable -4",
    );
}

/// An expected cost will never be billed. It is removed from the goods, wherever they are, and nothing is owed.
#[test]
fn a_cost_that_never_comes_is_billed_as_nothing() {
    let (mut ledger, mut desk) = expecting();
    // Goods that are held are expected to cost something when they are accepted: 0.10 of freight and 0.05 of duty on one of 1.00.
    ledger.send("node/dc-1", received_held("R1", "A", 2, 200, "E1"));
    expect(
        ledger.send("node/dc-1", decided("E1", 1, "A", 1, ReceiptDecision::Accept)),
        "held.accepted/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 100
         Assets:GoodsHeld:Dc-1 -100
         landed.expected/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 15
         Liabilities:LandedCostAccrual -15",
    );
    let reject = desk.offer(&mut ledger, "ann", received_invoice(billed("F-1", 0, &["customs"]))).unwrap_err();
    assert_eq!((reject.reason, reject.field.as_str()), (Reason::InvalidValue, "invoice.lines[0].landed_cost.replaces"));
    let taxed = with_tax(billed("F-1", 0, &[]), ("GB", 200_000, 0), true);
    assert_eq!(desk.offer(&mut ledger, "ann", received_invoice(taxed)).unwrap_err().reason, Reason::TaxMismatch);
    desk.take(&mut ledger, "ann", received_invoice(billed("F-1", 0, &[])));
    expect(
        desk.take(&mut ledger, "bob", released_invoice("F-1")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:LandedCostAccrual 15
         Liabilities:AccountsPayable -15
         Assets:Inventory:Dc-1 -15
         Liabilities:AccountsPayable 15",
    );
    assert_eq!(invoice(&mut ledger, "F-1").state, InvoiceState::Paid);
    assert_eq!(ledger.balances()["uk Assets:Inventory:Dc-1 GBP"], 100);
}

/// IAS 21.21: a bill in a foreign currency is valued at the rate of its day. 21.23 (b): goods keep that cost, however the rate moves. The carrier
/// bills 5.00 euros for ten units at 0.80 pounds: 4.00, of which the six on hand bear 2.40. At the end of the month the rate is 0.90, so the debt is
/// 4.50: a loss of 0.50 (21.28).
#[test]
fn freight_is_billed_in_another_currency_than_the_goods() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let own = (LegalEntity::new("uk").unwrap(), Currency::new("GBP").unwrap());
    ledger.books.keep_by(Settings { functional_currencies: [own].into(), ..Settings::default() });
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    ledger.send("node/dc-1", sold("C1", Tender::Cash, &[("A", 4, vat_price(900, 0, 0))]));
    let rates = |date: &str, rate: &str| {
        let rates = vec![ExchangeRate { currency_code: "GBP".into(), rate: rate.into() }];
        let (source, base_currency_code) = ("ECB".into(), "EUR".into());
        Document::ExchangeRatesReceived(ExchangeRatesReceived { source, date: date.into(), base_currency_code, rates })
    };
    let mut bill = billed("F-1", 500, &[]);
    bill.currency_code = "EUR".into();
    desk.take(&mut ledger, "ann", received_invoice(bill));
    expect(desk.take(&mut ledger, "bob", released_invoice("F-1")), "");
    let blocks: Vec<_> = invoice(&mut ledger, "F-1").blocks.iter().map(|block| block.reason.code()).collect();
    assert_eq!(blocks, ["UNKNOWN_EXCHANGE_RATE"]);
    desk.take(&mut ledger, "ann", rates("2026-01-09", "0.80"));
    expect(
        desk.take(&mut ledger, "bob", released_invoice("F-1")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Equity:CurrencyExchange 500
         Liabilities:AccountsPayable -500
         invoice.converted/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 240
         Equity:CurrencyExchange -240
         Expenses:CostOfGoodsSold 160
         Equity:CurrencyExchange -160",
    );
    desk.take(&mut ledger, "ann", rates("2026-01-30", "0.90"));
    let revalued = CurrenciesRevalued { entity: "uk".into(), period: "2026-01".into() };
    expect(
        desk.take(&mut ledger, "ann", Document::CurrenciesRevalued(revalued)),
        "currency.revalued/1 uk 2026-01-31/2026-01-31
         Equity:CurrencyExchange -50
         Income:ExchangeDifferences:Unrealised 50",
    );
}
