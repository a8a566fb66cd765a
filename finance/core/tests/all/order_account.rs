//! Tests an order's amounts beyond the plain price of its goods: charges, tax-inclusive prices, goods that customers keep at a lower price,
//! exchanges. Amounts are worked out by hand.

use crate::common;

use common::*;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::records::{Bill, Issuer, OfficeRecord, Party, order_key, payout_key};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::common::v1::PaymentTerms::{OnAccount, OnShipment, Prepaid};
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    OrderChargesCancelled, PayoutLineKind, RefundCommitted, RefundPaidOffline, VoucherLine, VoucherLineKind,
};
use stockmesh_proto::prices::set_taxes;
use stockmesh_types::{LegalEntity, OrderAccount, Reason};

/// A price as a customer sees it, with VAT of 20 % in it.
fn seen(minor: i64) -> Option<wire::LinePrice> {
    let mut price = wire::LinePrice { sales_minor: minor, taxes_inside: true, ..Default::default() };
    let regime = wire::TaxRegime::Vat.into();
    let rate = wire::TaxLine { jurisdiction: "GB".into(), regime, rate_ppm: 200_000, ..Default::default() };
    set_taxes(&mut price, &[rate]).unwrap();
    Some(price)
}

/// An order with delivery for 3.99: 3.33 and 0.66 of VAT.
fn delivered(mut fact: Fact) -> Fact {
    let Fact::OrderPlaced(placed) = &mut fact else { unreachable!("an order is placed") };
    let charge = wire::OrderCharge { charge: 1, kind: wire::ChargeKind::Delivery.into(), price: seen(399) };
    placed.order.as_mut().unwrap().charges.push(charge);
    fact
}

fn stocked() -> Ledger {
    let mut ledger = Ledger::new();
    ledger.send("node/dc-1", received("R1", "A", 100, 10_000));
    ledger
}

/// A refund of line 1 at the coordinator, or of a charge.
fn refund(
    id: &str,
    order: &str,
    quantity: i64,
    total: i64,
    (net, vat): (i64, i64),
    with_return: bool,
) -> RefundCommitted {
    let Fact::RefundCommitted(fact) = committed(id, order, quantity, total, (net, vat), with_return) else {
        unreachable!("a refund")
    };
    RefundCommitted { node: String::new(), ..fact }
}

fn of_charge(fact: RefundCommitted) -> Fact {
    Fact::RefundCommitted(RefundCommitted { charge: 1, line: 0, stock_key: None, ..fact })
}

fn account(ledger: &mut Ledger, order: &str) -> OrderAccount {
    let records = ledger.books.records();
    let sale = records.sales[&order_key(order)].clone();
    let lines: Vec<_> = sale.lines.iter().map(|line| records.sale_lines[&(order_key(order), *line)].clone()).collect();
    sale.account(&lines)
}

fn balance(ledger: &mut Ledger, account: &str) -> i64 {
    ledger.balances().get(&format!("uk {account} GBP")).copied().unwrap_or(0)
}

#[test]
fn delivery_is_earned_with_the_first_shipment_and_refunded_alone() {
    let mut ledger = stocked();
    let order = ordered("O1", OnShipment, &[("A", 2, vat_price(2_000, 0, 0))]);
    expect(ledger.send("coordinator/1", delivered(order)), "");
    expect(
        ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)])),
        "shipment.cost/1 uk 2026-01-07/2026-01-07
         Expenses:CostOfGoodsSold 100
         Assets:Inventory:Dc-1 -100
         shipment.charges/1 uk 2026-01-07/2026-01-07
         Assets:PspClearing 399
         Income:OrderCharges:Web -333
         Liabilities:TaxPayable:GB -66
         shipment.revenue/1 uk 2026-01-07/2026-01-07
         Assets:PspClearing 1200
         Income:Sales:Web -1000
         Liabilities:TaxPayable:GB -200",
    );
    let second = ledger.send("node/dc-1", shipped("S2", "O1", &[(1, "A", 1)]));
    assert!(!second.iter().any(|line| line.starts_with("shipment.charges")), "it is earned once: {second:?}");
    // The provider pays goods and delivery: 24.00 + 3.99, and nothing is more than open.
    let mut desk = Desk::default();
    let payout = paid_out("P-1", vec![paid_line(PayoutLineKind::Sale, "O1", 2_799, 0)]);
    desk.take(&mut ledger, "ann", Document::PayoutReceived(payout));
    let Some(OfficeRecord::Payout(payout)) = ledger.books.records().office.get(&payout_key("P-1")).cloned() else {
        panic!("no payout")
    };
    assert_eq!(payout.exceptions, []);
    // The parcel was late: delivery goes back, and its VAT with it.
    expect(
        ledger.send("coordinator/1", of_charge(refund("F1", "O1", 0, 0, (333, 66), false))),
        "refund.charge/1 uk 2026-01-07/2026-01-07
         Income:OrderCharges:Web 333
         Liabilities:TaxPayable:GB 66
         Liabilities:RefundsPayable -399",
    );
    assert_eq!(ledger.reasons(), Vec::<String>::new());
    let taxes: Vec<_> = ledger.books.records().taxes.iter().map(|(key, sums)| (key.kind.word(), *sums)).collect();
    let of =
        |kind: &str| taxes.iter().find(|(word, _)| *word == kind).map(|(_, sums)| (sums.base_minor, sums.tax_minor));
    assert_eq!((of("supplies"), of("returns")), (Some((2_333, 466)), Some((-333, -66))));
    let account = account(&mut ledger, "O1");
    assert_eq!((account.charged_minor, account.allowed_minor, account.open_minor()), (2_799, 399, 0));
}

/// Delivery for 3.99 was slow: 1.20 of it go back, of which 0.20 are VAT.
#[test]
fn a_voucher_lowers_a_charge_that_was_earned() {
    let (mut ledger, mut desk) = (stocked(), Desk::default());
    ledger.send("coordinator/1", delivered(ordered("O1", Prepaid, &[("A", 1, vat_price(1_000, 0, 0))])));
    let line = |charge, minor| {
        let line = order_line(VoucherLineKind::PriceAdjusted, "O1", minor);
        VoucherLine { charge, channel: "web".into(), ..line }
    };
    let lowered = |charge, minor| recorded_voucher("V1", "", vec![line(charge, minor)]);
    let mut refused = |ledger: &mut Ledger, charge, minor| {
        let reject = desk.offer(ledger, "ann", lowered(charge, minor)).unwrap_err();
        (reject.reason, reject.field)
    };
    let field = || "voucher.lines[0].charge".to_owned();
    assert_eq!(refused(&mut ledger, 1, 120), (Reason::RefundExceedsUnits, field()), "nothing left yet");
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    assert_eq!(refused(&mut ledger, 2, 120), (Reason::UnknownOrderLine, field()));
    assert_eq!(refused(&mut ledger, 1, 400), (Reason::MoreThanOpen, field()));
    let both = recorded_voucher("V1", "", vec![line(1, 200), line(1, 200)]);
    let reject = desk.offer(&mut ledger, "ann", both).unwrap_err();
    assert_eq!((reject.reason, reject.field.as_str()), (Reason::MoreThanOpen, "voucher.lines[1].charge"), "together");
    expect(desk.take(&mut ledger, "ann", lowered(1, 120)), "");
    expect(
        desk.take(&mut ledger, "bob", approved_voucher("V1")),
        "refund.charge/1 uk 2026-01-12/2026-01-12
         Income:OrderCharges:Web 100
         Liabilities:TaxPayable:GB 20
         Liabilities:RefundsPayable -120",
    );
    let second = |minor| recorded_voucher("V2", "", vec![line(1, minor)]);
    let reject = desk.offer(&mut ledger, "ann", second(280)).unwrap_err();
    assert_eq!(reject.reason, Reason::MoreThanOpen, "the first counts before the coordinator has it");
    let counted = RefundCommitted { voucher_id: "V1".into(), ..refund("F1", "O1", 0, 0, (100, 20), false) };
    ledger.send("coordinator/1", of_charge(counted));
    expect(desk.take(&mut ledger, "ann", second(279)), "");
}

/// Two units at 12.00. The first is refunded as broken, and comes back all the same. Then the second ships.
#[test]
fn a_refund_of_nothing_closes_a_unit_whose_price_went_back() {
    let mut ledger = stocked();
    ledger.send("coordinator/1", ordered("O1", Prepaid, &[("A", 2, vat_price(2_000, 0, 0))]));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    ledger.send("coordinator/1", Fact::RefundCommitted(refund("F1", "O1", 1, 1, (1_000, 200), false)));
    ledger.send("node/dc-1", returned_order("T1", "O1", 1, "A", 1));
    ledger.send("node/dc-1", shipped("S2", "O1", &[(1, "A", 1)]));
    let nothing = RefundCommitted {
        taxes: Vec::new(),
        fee: Some(wire::RestockingFee::default()),
        ..refund("F2", "O1", 1, 1, (0, 0), true)
    };
    ledger.send("coordinator/1", Fact::RefundCommitted(nothing));
    assert_eq!(ledger.reasons(), Vec::<String>::new());
    assert_eq!(account(&mut ledger, "O1").open_minor(), 0);
    assert_eq!(ledger.balances()["uk Liabilities:RefundsPayable GBP"], -1_200);
}

/// Facts of the coordinator and of nodes come in any order.
#[test]
fn a_refund_of_a_charge_waits_for_the_first_shipment() {
    let mut ledger = stocked();
    ledger.send("coordinator/1", delivered(ordered("O1", OnShipment, &[("A", 1, vat_price(1_000, 0, 0))])));
    expect(ledger.send("coordinator/1", of_charge(refund("F1", "O1", 0, 0, (333, 66), false))), "");
    assert_eq!(ledger.reasons(), ["SHIPMENT_NOT_KNOWN whole"]);
    let entries = ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    assert!(entries.iter().any(|line| line.starts_with("refund.charge/1")), "{entries:?}");
    assert_eq!(ledger.reasons(), Vec::<String>::new());
}

#[test]
fn delivery_is_cancelled_with_its_order() {
    let mut ledger = stocked();
    expect(
        ledger.send("coordinator/1", delivered(ordered("O1", Prepaid, &[("A", 1, vat_price(1_000, 0, 0))]))),
        "order.deposit/1 uk 2026-01-05/2026-01-07
         Assets:PspClearing 1200
         Liabilities:CustomerDeposits -1200
         Assets:PspClearing 399
         Liabilities:CustomerDeposits -399
         order.deposit-vat/1 uk 2026-01-05/2026-01-07
         Assets:VatOnDeposits:GB 200
         Liabilities:OutputVat:GB -200
         Assets:VatOnDeposits:GB 66
         Liabilities:OutputVat:GB -66",
    );
    ledger.send("coordinator/1", cancelled("O1", 1, 1));
    let charges = Fact::OrderChargesCancelled(OrderChargesCancelled { order_id: "O1".into() });
    expect(
        ledger.send("coordinator/1", charges.clone()),
        "cancel.deposit/1 uk 2026-01-07/2026-01-07
         Liabilities:CustomerDeposits 399
         Liabilities:RefundsPayable -399
         Liabilities:OutputVat:GB 66
         Assets:VatOnDeposits:GB -66",
    );
    expect(ledger.send("coordinator/1", charges), "");
    for account in ["Liabilities:CustomerDeposits", "Liabilities:OutputVat:GB", "Assets:VatOnDeposits:GB"] {
        assert_eq!(balance(&mut ledger, account), 0, "{account}");
    }
    assert_eq!(balance(&mut ledger, "Liabilities:RefundsPayable"), -1_200 - 399);
    assert_eq!(account(&mut ledger, "O1").open_minor(), -1_200 - 399);
    // It was payable from the cancellation on: the refund posts nothing, and the provider pays it out.
    let refund = RefundCommitted { cancelled: true, ..refund("F1", "O1", 0, 0, (1_599, 0), false) };
    let refund = RefundCommitted { line: 0, stock_key: None, taxes: Vec::new(), ..refund };
    expect(ledger.send("coordinator/1", Fact::RefundCommitted(refund)), "");
    assert_eq!(account(&mut ledger, "O1").open_minor(), 0);
    let lines =
        vec![paid_line(PayoutLineKind::Sale, "O1", 1_599, 0), paid_line(PayoutLineKind::Refund, "O1", -1_599, 0)];
    Desk::default().take(&mut ledger, "ann", Document::PayoutReceived(paid_out("P-1", lines)));
    assert_eq!(balance(&mut ledger, "Liabilities:RefundsPayable"), 0);
    assert_eq!(ledger.reasons(), Vec::<String>::new());
}

#[test]
fn an_invoice_names_the_charges_of_its_order_once() {
    let mut ledger = stocked();
    let party = Party { name: "Retail Ltd".into(), country_code: "GB".into(), ..Party::default() };
    let issuer = Issuer { prefix: "UK-".into(), iban: String::new(), party, ..Default::default() };
    let invoicing = [(LegalEntity::new("uk").unwrap(), issuer)].into();
    ledger.books.keep_by(Settings { invoicing, ..Settings::default() });
    let order = for_customer(ordered("O1", OnAccount, &[("A", 2, vat_price(2_000, 0, 0))]), "acme");
    ledger.send("coordinator/1", delivered(order));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    ledger.send("node/dc-1", shipped("S2", "O1", &[(1, "A", 1)]));
    let records = ledger.books.records().office.values();
    let bills: Vec<Bill> =
        records.filter_map(|one| if let OfficeRecord::Bill(bill) = one { Some(bill.clone()) } else { None }).collect();
    let items = |bill: &Bill| bill.lines.iter().map(|line| line.item.clone()).collect::<Vec<_>>().join(" ");
    let shown: Vec<_> = bills.iter().map(|bill| (items(bill), bill.owed_minor())).collect();
    assert_eq!(shown, [("A delivery".to_owned(), 1_599), ("A".to_owned(), 1_200)]);
}

/// Of the 100 prices that end in .99, up to 99.99, 34 could not be entered before.
#[test]
fn a_till_sale_and_its_return_are_what_the_customer_saw() {
    let mut ledger = stocked();
    expect(
        ledger.send("node/st-1", sold("C1", Tender::Cash, &[("A", 2, seen(1_998))])),
        "counter.revenue/1 uk 2026-01-05/2026-01-07
         Assets:CashClearing:St-1 1998
         Income:Sales:Store -1665
         Liabilities:TaxPayable:GB -333",
    );
    // Halves of 16.65 and 3.33 rounded by themselves would be 9.98.
    expect(
        ledger.send("node/st-1", returned_sale("T1", "st-1", "C1", "A", 1)),
        "return.revenue/1 uk 2026-01-07/2026-01-07
         Income:SalesReturns:Store 833
         Liabilities:TaxPayable:GB 166
         Liabilities:RefundsPayable -999",
    );
}

/// A set of glasses for 72.00, including VAT of 12.00. A broken glass gets a refund of 10.00, and later the whole set is returned. Finance used to
/// owe 82.00, and to reverse 13.67 of VAT.
#[test]
fn what_was_given_back_for_goods_is_not_owed_again_when_they_return() {
    let set = || {
        let mut ledger = stocked();
        ledger.send("coordinator/1", ordered("O1", Prepaid, &[("A", 1, vat_price(6_000, 0, 0))]));
        ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
        ledger
    };
    let broken = || Fact::RefundCommitted(refund("F1", "O1", 1, 1, (833, 167), false));
    let mut ledger = set();
    expect(
        ledger.send("coordinator/1", broken()),
        "refund.allowance/1 uk 2026-01-07/2026-01-07
         Income:SalesAllowances:Web 833
         Liabilities:TaxPayable:GB 167
         Liabilities:RefundsPayable -1000",
    );
    let back = ledger.send("node/st-1", returned_order("T1", "O1", 1, "A", 1));
    expect(
        back.into_iter().take(4).collect(),
        "return.revenue/1 uk 2026-01-07/2026-01-07
         Income:SalesReturns:Web 5167
         Liabilities:TaxPayable:GB 1033
         Liabilities:RefundsPayable -6200",
    );
    // The coordinator commits what is owed: there is no fee.
    expect(ledger.send("coordinator/1", Fact::RefundCommitted(refund("F2", "O1", 1, 1, (5_167, 1_033), true))), "");
    assert_eq!(
        (balance(&mut ledger, "Liabilities:RefundsPayable"), balance(&mut ledger, "Liabilities:TaxPayable:GB")),
        (-7_200, 0)
    );
    assert_eq!(account(&mut ledger, "O1").open_minor(), 0);

    // The return was on its way when the refund was committed, and is known first: the books are the same.
    let mut other = set();
    other.send("node/st-1", returned_order("T1", "O1", 1, "A", 1));
    expect(
        other.send("coordinator/1", broken()),
        "refund.allowance/1 uk 2026-01-07/2026-01-07
         Income:SalesAllowances:Web 833
         Liabilities:TaxPayable:GB 167
         Liabilities:RefundsPayable -1000
         return.lowered/1 uk 2026-01-07/2026-01-07
         Liabilities:RefundsPayable 1000
         Income:SalesReturns:Web -833
         Liabilities:TaxPayable:GB -167",
    );
    other.send("coordinator/1", Fact::RefundCommitted(refund("F2", "O1", 1, 1, (5_167, 1_033), true)));
    assert_eq!(other.balances(), ledger.balances());
}

/// An undeliverable parcel comes back, and the goods are sent again: the refund pays for the second order.
#[test]
fn a_refund_that_pays_for_another_order_is_not_paid_out() {
    for (price, left) in [(1_000, 0), (800, -240)] {
        let mut ledger = stocked();
        ledger.send("coordinator/1", ordered("O1", Prepaid, &[("A", 1, vat_price(1_000, 0, 0))]));
        ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
        ledger.send("node/dc-1", returned_order("T1", "O1", 1, "A", 1));
        ledger.send("coordinator/1", ordered("O2", Prepaid, &[("A", 1, vat_price(price, 0, 0))]));
        let pays = RefundCommitted { pays_order_id: "O2".into(), ..refund("F1", "O1", 1, 1, (1_000, 200), true) };
        ledger.send("coordinator/1", Fact::RefundCommitted(pays));
        // The first order's 12.00 are still to come from the provider; nobody pays for the second one. The rest goes back.
        assert_eq!(balance(&mut ledger, "Assets:PspClearing"), 1_200, "{price}");
        assert_eq!(balance(&mut ledger, "Liabilities:RefundsPayable"), left, "{price}");
        assert_eq!(balance(&mut ledger, "Assets:ExchangeClearing"), 0, "{price}");
        assert_eq!(ledger.reasons(), Vec::<String>::new());
    }
}

/// A till refunded 10.00 while offline. The coordinator learns of it after committing the price of the whole set.
#[test]
fn a_refund_beyond_what_was_owed_is_booked_as_it_was_committed() {
    let mut ledger = stocked();
    ledger.send("coordinator/1", ordered("O1", Prepaid, &[("A", 1, vat_price(6_000, 0, 0))]));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    ledger.send("node/st-1", paid_offline("F1", "O1", 1_000, Tender::Cash));
    ledger.send("node/st-1", returned_order("T1", "O1", 1, "A", 1));
    assert_eq!(balance(&mut ledger, "Liabilities:RefundsPayable"), -6_200);
    expect(
        ledger.send("coordinator/1", Fact::RefundCommitted(refund("F2", "O1", 1, 1, (6_000, 1_200), true))),
        "return.revenue/1 uk 2026-01-07/2026-01-07
         Income:SalesReturns:Web 1000
         Liabilities:RefundsPayable -1000",
    );
    // 82.00 were given for a set of 72.00, and no more VAT is taken back than the 12.00 that were due.
    assert_eq!(
        (balance(&mut ledger, "Liabilities:RefundsPayable"), balance(&mut ledger, "Liabilities:TaxPayable:GB")),
        (-7_200, 0)
    );
    assert_eq!(account(&mut ledger, "O1").open_minor(), 0);
}

/// Order O1 gets a line 2.
fn second_line() -> Fact {
    let Fact::OrderPlaced(mut added) = ordered("O1", Prepaid, &[("A", 1, vat_price(500, 0, 0))]) else {
        unreachable!("an order")
    };
    (added.adds, added.order.as_mut().unwrap().lines[0].line) = (true, 2);
    Fact::OrderPlaced(added)
}

/// A line came to an order later. Its goods left, came back and were paid back before finance heard of the line.
#[test]
fn returns_and_refunds_wait_for_a_line_that_was_added() {
    let mut ledger = stocked();
    ledger.send("coordinator/1", ordered("O1", Prepaid, &[("A", 1, vat_price(1_000, 0, 0))]));
    let Fact::ShipmentDispatched(mut shipment) = shipped("S1", "O1", &[(1, "A", 1)]) else { unreachable!("a parcel") };
    shipment.lines[0].line = 2;
    ledger.send("node/dc-1", Fact::ShipmentDispatched(shipment));
    ledger.send("node/st-1", returned_order("T1", "O1", 2, "A", 1));
    let Fact::RefundPaidOffline(paid) = paid_offline("F1", "O1", 600, Tender::Cash) else { unreachable!("a payment") };
    let paid = RefundPaidOffline { line: 2, return_id: "T1".into(), ..paid };
    ledger.send("node/st-1", Fact::RefundPaidOffline(paid));
    assert_eq!(ledger.reasons().len(), 3);
    ledger.send("coordinator/1", second_line());
    assert_eq!(ledger.reasons(), Vec::<String>::new());
    let account = account(&mut ledger, "O1");
    assert_eq!((account.charged_minor, account.returned_minor, account.refunded_minor), (1_800, 600, 600));
}

/// Recomputing the books of an earlier release leaves them unchanged.
#[test]
fn earlier_books_leave_unknown_lines_to_people() {
    let mut ledger = stocked();
    ledger.books.keep_by(Settings { practice: 10, ..Settings::default() });
    ledger.send("coordinator/1", ordered("O1", Prepaid, &[("A", 1, vat_price(1_000, 0, 0))]));
    ledger.send("node/st-1", returned_order("T1", "O1", 2, "A", 1));
    let Fact::RefundPaidOffline(paid) = paid_offline("F1", "O1", 600, Tender::Cash) else { unreachable!("a payment") };
    let paid = RefundPaidOffline { line: 2, return_id: "T1".into(), ..paid };
    ledger.send("node/st-1", Fact::RefundPaidOffline(paid));
    let waiting = ledger.reasons();
    assert!(waiting.len() == 2 && waiting.iter().all(|one| one.starts_with("UNKNOWN_ORDER_LINE ")), "{waiting:?}");
    ledger.send("coordinator/1", second_line());
    assert_eq!(ledger.reasons(), waiting);
}
