//! Tests vouchers for tills, customers, disputes, prices, exchanges, claims and tax, with amounts computed by hand.

use crate::common;

use common::*;
use stockmesh_finance_core::Offered;
use stockmesh_finance_core::vouchers::{VOUCHER_KINDS, VoucherKind};
use stockmesh_proto::common::v1::PaymentTerms::{OnAccount, Prepaid};
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::VoucherLineKind::{self as Kind, *};
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{Disposition, VoucherLine, VoucherRecorded, VoucherTender};
use stockmesh_types::Reason;

/// Submits a voucher, has it approved if it needs a second person, and shows the postings, on 2026-01-12 in `uk`.
fn posted(ledger: &mut Ledger, desk: &mut Desk, id: &str, bank: &str, lines: Vec<VoucherLine>) -> Vec<String> {
    let at_once = desk.take(ledger, "ann", recorded_voucher(id, bank, lines));
    if at_once.is_empty() { desk.take(ledger, "bob", approved_voucher(id)) } else { at_once }
}

fn refused(ledger: &mut Ledger, desk: &mut Desk, lines: Vec<VoucherLine>) -> Reason {
    desk.offer(ledger, "ann", recorded_voucher("X", "", lines)).unwrap_err().reason
}

/// One of A, sold for 10.00 and VAT of 2.00, had cost 1.00. It comes back broken, is written off, and nothing is owed for it: the sale and its
/// cost stand as they were.
#[test]
fn a_return_that_is_rejected_leaves_the_sale_as_it_was() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    ledger.send("coordinator/1", ordered("O1", OnAccount, &[("A", 1, vat_price(1_000, 0, 0))]));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    let sold = ledger.balances();
    ledger.send("node/st-1", returned_order("T1", "O1", 1, "A", 1));
    ledger.send("node/st-1", inspected("T1", "A", 1, Disposition::WriteOff));
    let line = VoucherLine {
        second_minor: 100,
        channel: "web".into(),
        node: "st-1".into(),
        jurisdiction: "GB".into(),
        tax_rate_ppm: 200_000,
        tax_minor: 200,
        ..order_line(ReturnRejected, "O1", 1_200)
    };
    expect(
        posted(&mut ledger, &mut desk, "V-1", "", vec![line]),
        "return.rejected/1 uk 2026-01-12/2026-01-12
         Liabilities:RefundsPayable 1200
         Income:SalesReturns:Web -1000
         Liabilities:TaxPayable:GB -200
         Expenses:CostOfGoodsSold 100
         Expenses:WriteOff:St-1 -100
         refund.set-off/1 uk 2026-01-12/2026-01-12
         Liabilities:RefundsPayable -1200
         Assets:AccountsReceivable 1200",
    );
    assert_eq!(ledger.balances(), sold);
}

/// IAS 1.32: a till shortage is an expense, not a reduction of sales. IAS 7.9: moving cash between places is neither.
#[test]
fn tills_are_counted_and_banked() {
    let mut ledger = Ledger::new();
    ledger.send("node/st-1", received("R1", "A", 10, 1_000));
    ledger.send("node/st-1", sold("C1", Tender::Cash, &[("A", 1, vat_price(1_000, 0, 0))]));
    ledger.send("node/st-1", sold("C2", Tender::Card, &[("A", 1, vat_price(500, 0, 0))]));
    let mut desk = Desk::default();
    // Sales of 12.00 in cash; 11.90 were there, and went to the bank.
    let lines = vec![node_line(TillShort, "st-1", 10), node_line(CashBanked, "st-1", 1_190)];
    expect(
        posted(&mut ledger, &mut desk, "Z-1", "Main", lines),
        "till.short/1 uk 2026-01-12/2026-01-12
         Expenses:TillDifferences:St-1 10
         Assets:CashClearing:St-1 -10
         till.banked/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main 1190
         Assets:CashClearing:St-1 -1190",
    );
    expect(
        posted(&mut ledger, &mut desk, "Z-2", "", vec![node_line(TillOver, "st-1", 5)]),
        "till.over/1 uk 2026-01-12/2026-01-12
         Assets:CashClearing:St-1 5
         Expenses:TillDifferences:St-1 -5",
    );
    // Sales of 6.00 by card, of which the acquirer keeps 0.08.
    let paid = VoucherLine { second_minor: 8, ..node_line(CardTakingsPaid, "st-1", 600) };
    expect(
        posted(&mut ledger, &mut desk, "Z-3", "Main", vec![paid]),
        "till.card-paid/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main 592
         Assets:CardClearing:St-1 -592
         Expenses:PaymentFees 8
         Assets:CardClearing:St-1 -8",
    );
    assert_eq!(ledger.balances().get("uk Assets:CardClearing:St-1 GBP"), None);
}

/// An order on account of 12.00, tax of 2.00 included.
fn invoiced_order() -> Ledger {
    let mut ledger = Ledger::new();
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    ledger.send("coordinator/1", ordered("O1", OnAccount, &[("A", 1, vat_price(1_000, 0, 0))]));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    ledger
}

/// IFRS 9.3.2.3: a receivable ends when it is paid. 5.5.15: losses are expected over its whole life. 5.4.4: it is written off when nobody expects to
/// collect it. IFRS 15.70: a customer's deduction lowers revenue.
#[test]
fn receivables_are_paid_deducted_and_lost() {
    let (mut ledger, mut desk) = (invoiced_order(), Desk::default());
    let customer = |line: VoucherLine| VoucherLine { customer: "K-7".into(), ..line };
    expect(
        posted(&mut ledger, &mut desk, "P1", "Main", vec![order_line(CustomerPaid, "O1", 600)]),
        "receivable.paid/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main 600
         Assets:AccountsReceivable -600",
    );
    // 0.60 are taken off, 0.10 of it tax at 20 %.
    let deducted = VoucherLine {
        jurisdiction: "GB".into(),
        tax_rate_ppm: 200_000,
        tax_minor: 10,
        ..order_line(CustomerDeducted, "O1", 60)
    };
    expect(
        posted(&mut ledger, &mut desk, "P2", "", vec![deducted]),
        "receivable.deducted/1 uk 2026-01-12/2026-01-12
         Income:CustomerDeductions 50
         Liabilities:TaxPayable:GB 10
         Assets:AccountsReceivable -60",
    );
    expect(
        posted(&mut ledger, &mut desk, "P3", "Main", vec![customer(voucher_line(CustomerPaidOnAccount, 300))]),
        "receivable.on-account/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main 300
         Liabilities:UnappliedCash -300",
    );
    expect(
        posted(&mut ledger, &mut desk, "P4", "", vec![customer(order_line(UnappliedCashApplied, "O1", 200))]),
        "receivable.applied/1 uk 2026-01-12/2026-01-12
         Liabilities:UnappliedCash 200
         Assets:AccountsReceivable -200",
    );
    // 1.00 is left of the customer's money, and 3.40 of the invoice.
    let beyond = vec![customer(order_line(UnappliedCashApplied, "O1", 101))];
    assert_eq!(refused(&mut ledger, &mut desk, beyond), Reason::MoreThanOpen);
    let beyond = vec![order_line(ReceivableWrittenOff, "O1", 200), order_line(ReceivableWrittenOff, "O1", 141)];
    assert_eq!(refused(&mut ledger, &mut desk, beyond), Reason::MoreThanOpen);
    expect(
        posted(&mut ledger, &mut desk, "P5", "", vec![voucher_line(CreditLossExpected, 400)]),
        "credit-loss.expected/1 uk 2026-01-12/2026-01-12
         Expenses:CreditLoss 400
         Assets:CreditLossAllowance -400",
    );
    let lines = vec![order_line(ReceivableWrittenOff, "O1", 340), voucher_line(CreditLossReleased, 60)];
    expect(
        posted(&mut ledger, &mut desk, "P6", "", lines),
        "receivable.written-off/2 uk 2026-01-12/2026-01-12
         Assets:CreditLossAllowance 340
         Assets:AccountsReceivable -340
         credit-loss.released/1 uk 2026-01-12/2026-01-12
         Assets:CreditLossAllowance 60
         Expenses:CreditLoss -60",
    );
    let balances = ledger.balances();
    assert_eq!(balances["uk Expenses:CreditLoss GBP"], 340);
    for account in ["Assets:AccountsReceivable", "Assets:CreditLossAllowance"] {
        assert_eq!(balances.get(&format!("uk {account} GBP")), None, "{account}");
    }
    expect(
        posted(&mut ledger, &mut desk, "P7", "", vec![order_line(ReceivableOpening, "OLD-1", 70)]),
        "receivable.opening/1 uk 2026-01-12/2026-01-12
         Assets:AccountsReceivable 70
         Equity:MigrationClearing -70
         Equity:MigrationClearing 70
         Equity:OpeningBalances -70",
    );
}

/// An old invoice of 12.00 with VAT of 2.00 is seven months overdue.
#[test]
fn payments_credits_and_write_offs_can_be_taken_back() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let mut issuer = stockmesh_finance_core::records::Issuer::default();
    issuer.party.country_code = "GB".into();
    let invoicing = [(stockmesh_types::LegalEntity::new("uk").unwrap(), issuer)].into();
    ledger.books.keep_by(stockmesh_finance_core::Settings { invoicing, ..Default::default() });
    let mut post = |id, bank, line: VoucherLine| {
        posted(&mut ledger, &mut desk, id, bank, vec![VoucherLine { customer: "K-7".into(), ..line }])
    };
    post("P1", "", VoucherLine { due_date: "2025-06-01".into(), ..order_line(ReceivableOpening, "OLD-1", 1_200) });
    post("P2", "Main", order_line(CustomerPaid, "OLD-1", 1_200));
    expect(
        post("P3", "Main", order_line(PaymentReturned, "OLD-1", 1_200)),
        "receivable.returned/1 uk 2026-01-12/2026-01-12
         Assets:AccountsReceivable 1200
         Assets:Bank:Main -1200",
    );
    let lost = order_line(ReceivableWrittenOff, "OLD-1", 1_200);
    expect(
        post("P4", "", VoucherLine { jurisdiction: "GB".into(), tax_rate_ppm: 200_000, tax_minor: 200, ..lost }),
        "receivable.written-off/2 uk 2026-01-12/2026-01-12
         Expenses:CreditLoss 1200
         Assets:AccountsReceivable -1200
         bad-debt.relieved/1 uk 2026-01-12/2026-01-12
         Assets:InputTax:GB 200
         Expenses:CreditLoss -200",
    );
    expect(
        post("P5", "", order_line(WriteOffReversed, "OLD-1", 300)),
        "bad-debt.reversed/1 uk 2026-01-12/2026-01-12
         Assets:AccountsReceivable 300
         Expenses:CreditLoss -300
         bad-debt.relief-repaid/1 uk 2026-01-12/2026-01-12
         Expenses:CreditLoss 50
         Liabilities:TaxPayable:GB -50",
    );
    expect(
        post("P6", "", voucher_line(CreditOpening, 80)),
        "receivable.opening-credit/1 uk 2026-01-12/2026-01-12
         Equity:OpeningBalances 80
         Liabilities:UnappliedCash -80",
    );
    expect(
        post("P7", "Main", voucher_line(CustomerRefunded, 80)),
        "receivable.refunded/1 uk 2026-01-12/2026-01-12
         Liabilities:UnappliedCash 80
         Assets:Bank:Main -80",
    );
}

#[test]
fn an_earlier_practice_writes_off_against_the_allowance_alone() {
    let (mut ledger, mut desk) = (invoiced_order(), Desk::default());
    ledger.books.keep_by(stockmesh_finance_core::Settings { practice: 13, ..Default::default() });
    expect(
        posted(&mut ledger, &mut desk, "P1", "", vec![order_line(ReceivableWrittenOff, "O1", 1_200)]),
        "receivable.written-off/1 uk 2026-01-12/2026-01-12
         Assets:CreditLossAllowance 1200
         Assets:AccountsReceivable -1200",
    );
}

/// The old system received 12.00 for an open order, and declared the VAT of 2.00. The provider owes nothing, and the tax is not due again.
#[test]
fn an_order_that_was_paid_before_these_books_leaves_its_deposit_alone() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let line = VoucherLine {
        jurisdiction: "GB".into(),
        tax_rate_ppm: 200_000,
        tax_minor: 200,
        ..order_line(OrderPaidBefore, "O1", 1_200)
    };
    assert_eq!(refused(&mut ledger, &mut desk, vec![line.clone()]), Reason::MoreThanOpen, "the order is not known yet");
    ledger.send("coordinator/1", ordered("O1", Prepaid, &[("A", 1, vat_price(1_000, 0, 0))]));
    expect(
        posted(&mut ledger, &mut desk, "P1", "", vec![line]),
        "order.paid-before/1 uk 2026-01-12/2026-01-12
         Equity:MigrationClearing 1200
         Assets:PspClearing -1200
         Equity:OpeningBalances 1200
         Equity:MigrationClearing -1200
         Liabilities:OutputVat:GB 200
         Equity:OpeningBalances -200",
    );
    let balances = ledger.balances();
    assert_eq!(balances["uk Liabilities:CustomerDeposits GBP"], -1_200);
    for account in ["Assets:PspClearing", "Liabilities:OutputVat:GB"] {
        assert_eq!(balances.get(&format!("uk {account} GBP")), None, "{account}");
    }
}

/// IFRS 15.87 and 88: a price that changes after the sale changes revenue. A lost dispute is a loss on the claim.
#[test]
fn prices_are_lowered_and_disputes_lost() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("coordinator/1", ordered("O1", Prepaid, &[("A", 1, vat_price(1_000, 0, 0))]));
    let lines = vec![paid_line(stockmesh_proto::feed::v1::PayoutLineKind::Chargeback, "O1", -1_200, 1_500)];
    desk.take(&mut ledger, "ann", Document::PayoutReceived(paid_out("P-1", lines)));
    assert_eq!(refused(&mut ledger, &mut desk, vec![order_line(DisputeLost, "O1", 1_201)]), Reason::MoreThanOpen);
    expect(
        posted(&mut ledger, &mut desk, "D1", "", vec![order_line(DisputeLost, "O1", 1_200)]),
        "dispute.lost/1 uk 2026-01-12/2026-01-12
         Expenses:ChargebackLoss 1200
         Assets:Disputes -1200",
    );
    // 2.40 less, of which 0.40 are tax at 20 %.
    let line = VoucherLine {
        channel: "web".into(),
        jurisdiction: "GB".into(),
        tax_rate_ppm: 200_000,
        tax_minor: 40,
        ..order_line(PriceAdjusted, "O1", 240)
    };
    expect(
        posted(&mut ledger, &mut desk, "D2", "", vec![line]),
        "price.adjusted/1 uk 2026-01-12/2026-01-12
         Income:SalesAllowances:Web 200
         Liabilities:TaxPayable:GB 40
         Liabilities:RefundsPayable -240",
    );
}

/// IFRS 15.B26: an exchange for the same kind, quality, condition and price is not a return. Revenue is unchanged, and cost changes only by the new
/// unit's extra cost. B27: a defective unit is replaced under warranty, with a provision under IAS 37.
#[test]
fn goods_are_exchanged() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 1, 60));
    ledger.send("node/dc-1", received("R2", "A", 1, 65));
    for (order, shipment) in [("O1", "S1"), ("O2", "S2")] {
        if order == "O2" {
            ledger.send("node/dc-1", returned_order("T1", "O1", 1, "A", 1));
        }
        ledger.send("coordinator/1", ordered(order, Prepaid, &[("A", 1, vat_price(100, 0, 0))]));
        ledger.send("node/dc-1", shipped(shipment, order, &[(1, "A", 1)]));
    }
    let web = |line: VoucherLine| VoucherLine { channel: "web".into(), ..line };
    let paid = |minor| VoucherLine { tender: VoucherTender::Psp.into(), ..order_line(OrderExchanged, "O2", minor) };
    let uneven = vec![order_line(RefundExchanged, "O1", 120), paid(119)];
    assert_eq!(refused(&mut ledger, &mut desk, uneven), Reason::Unbalanced);
    let lines = vec![order_line(RefundExchanged, "O1", 120), paid(120), web(order_line(LikeForLike, "O1", 100))];
    expect(
        posted(&mut ledger, &mut desk, "E1", "", lines),
        "exchange.refund/1 uk 2026-01-12/2026-01-12
         Liabilities:RefundsPayable 120
         Assets:ExchangeClearing -120
         exchange.order/1 uk 2026-01-12/2026-01-12
         Assets:ExchangeClearing 120
         Assets:PspClearing -120
         exchange.like-for-like/1 uk 2026-01-12/2026-01-12
         Income:Sales:Web 100
         Income:SalesReturns:Web -100",
    );
    let balances = ledger.balances();
    assert_eq!(balances["uk Income:Sales:Web GBP"], -100);
    assert_eq!(balances["uk Expenses:CostOfGoodsSold GBP"], 65);
    assert_eq!(balances["uk Assets:ReturnsPending:Dc-1 GBP"], 60);
    assert_eq!(balances["uk Assets:PspClearing GBP"], 120);
    for account in ["Income:SalesReturns:Web", "Liabilities:RefundsPayable", "Assets:ExchangeClearing"] {
        assert_eq!(balances.get(&format!("uk {account} GBP")), None, "{account}");
    }
    expect(
        posted(&mut ledger, &mut desk, "E2", "", vec![voucher_line(WarrantyExpected, 500)]),
        "warranty.expected/1 uk 2026-01-12/2026-01-12
         Expenses:Warranty 500
         Liabilities:Provisions:Warranty -500",
    );
    expect(
        posted(&mut ledger, &mut desk, "E3", "", vec![order_line(WarrantyUsed, "O2", 65)]),
        "warranty.used/1 uk 2026-01-12/2026-01-12
         Liabilities:Provisions:Warranty 65
         Expenses:CostOfGoodsSold -65",
    );
}

/// IAS 2.38: freight to customers is a selling cost, of the day on which the parcel left. 2.34: a write-down is an expense of its
/// period; 2.33: it is taken back when the goods are worth more again. IAS 37.53: a claim counts when it is virtually certain.
#[test]
fn freight_claims_and_goods_below_their_cost() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    let freight = VoucherLine { order_id: "O1".into(), ..node_line(FreightExpected, "dc-1", 320) };
    expect(
        posted(&mut ledger, &mut desk, "F1", "", vec![freight]),
        "freight.expected/1 uk 2026-01-12/2026-01-12
         Expenses:Fulfilment:Dc-1 320
         Liabilities:FreightAccrual -320",
    );
    expect(
        posted(&mut ledger, &mut desk, "F2", "", vec![node_line(StockWrittenDown, "dc-1", 250)]),
        "stock.written-down/1 uk 2026-01-12/2026-01-12
         Expenses:WriteDown:Dc-1 250
         Assets:InventoryAllowance:Dc-1 -250",
    );
    expect(
        posted(&mut ledger, &mut desk, "F3", "", vec![node_line(WriteDownReversed, "dc-1", 90)]),
        "stock.write-down-reversed/1 uk 2026-01-12/2026-01-12
         Assets:InventoryAllowance:Dc-1 90
         Expenses:WriteDown:Dc-1 -90",
    );
    expect(
        posted(&mut ledger, &mut desk, "F4", "", vec![node_line(ClaimAccepted, "dc-1", 100)]),
        "claim.accepted/1 uk 2026-01-12/2026-01-12
         Assets:InsuranceClaims 100
         Expenses:WriteOff:Dc-1 -100",
    );
    // 36.00 of a jobber, of which 6.00 are tax at 20 %.
    let sold_off = VoucherLine {
        jurisdiction: "GB".into(),
        tax_rate_ppm: 200_000,
        tax_minor: 600,
        ..voucher_line(LiquidationSold, 3_600)
    };
    expect(
        posted(&mut ledger, &mut desk, "F5", "Main", vec![voucher_line(ClaimPaid, 100), sold_off]),
        "claim.paid/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main 100
         Assets:InsuranceClaims -100
         liquidation.sold/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main 3600
         Income:LiquidationSales -3000
         Liabilities:TaxPayable:GB -600",
    );
}

/// IFRS 15.47: amounts collected for others are not revenue; they are owed until remitted.
#[test]
fn tax_is_remitted() {
    let (mut ledger, mut desk) = (invoiced_order(), Desk::default());
    let tax = |kind: Kind, minor| VoucherLine { jurisdiction: "GB".into(), ..voucher_line(kind, minor) };
    expect(
        posted(&mut ledger, &mut desk, "T1", "", vec![tax(TaxFoundShort, 30)]),
        "tax.found-short/1 uk 2026-01-12/2026-01-12
         Expenses:TaxAssessed 30
         Liabilities:TaxPayable:GB -30",
    );
    expect(
        posted(&mut ledger, &mut desk, "T2", "Main", vec![tax(InputTaxDeducted, 80), tax(TaxRemitted, 150)]),
        "tax.input-deducted/1 uk 2026-01-12/2026-01-12
         Liabilities:TaxPayable:GB 80
         Assets:InputTax:GB -80
         tax.remitted/1 uk 2026-01-12/2026-01-12
         Liabilities:TaxPayable:GB 150
         Assets:Bank:Main -150",
    );
    assert_eq!(ledger.balances().get("uk Liabilities:TaxPayable:GB GBP"), None);
}

#[test]
fn what_somebody_judges_takes_two_people_and_counts_once() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let line = || vec![node_line(StockWrittenDown, "dc-1", 250)];
    expect(desk.take(&mut ledger, "ann", recorded_voucher("V1", "", line())), "");
    assert_eq!(desk.offer(&mut ledger, "bob", recorded_voucher("V1", "", line())), Ok(Offered::Repeated));
    let other = recorded_voucher("V1", "", vec![node_line(StockWrittenDown, "dc-1", 251)]);
    assert_eq!(desk.offer(&mut ledger, "ann", other).unwrap_err().reason, Reason::DocumentIdReused);
    assert_eq!(desk.offer(&mut ledger, "ann", approved_voucher("V1")).unwrap_err().reason, Reason::SamePerson);
    assert_eq!(desk.take(&mut ledger, "bob", approved_voucher("V1")).len(), 3);
    assert_eq!(desk.offer(&mut ledger, "bob", approved_voucher("V1")), Ok(Offered::Repeated));
    assert_eq!(desk.offer(&mut ledger, "eve", approved_voucher("V1")).unwrap_err().reason, Reason::VoucherDecided);
    assert_eq!(desk.offer(&mut ledger, "eve", approved_voucher("V9")).unwrap_err().reason, Reason::UnknownVoucher);
    // A withdrawn voucher is never posted.
    desk.take(&mut ledger, "ann", recorded_voucher("V2", "", line()));
    expect(desk.take(&mut ledger, "ann", rejected_voucher("V2")), "");
    assert_eq!(desk.offer(&mut ledger, "bob", approved_voucher("V2")).unwrap_err().reason, Reason::VoucherDecided);
    assert_eq!(ledger.balances()["uk Expenses:WriteDown:Dc-1 GBP"], 250);
}

#[test]
fn a_wrong_voucher_names_its_field_and_changes_nothing() {
    let mut ledger = invoiced_order();
    let before = ledger.books.records().entries.len();
    let paid = || order_line(CustomerPaid, "O1", 100);
    let cases: [(VoucherRecorded, Reason, &str); 12] = [
        (voucher("V", "Main", vec![]), Reason::MissingField, "voucher.lines"),
        (voucher("V", "", vec![paid()]), Reason::MissingField, "voucher.bank"),
        (voucher("V", "Main", vec![node_line(TillOver, "st-1", 5)]), Reason::InvalidValue, "voucher.bank"),
        (
            voucher("V", "Main", vec![order_line(CustomerPaid, "", 5)]),
            Reason::MissingField,
            "voucher.lines[0].order_id",
        ),
        (
            voucher("V", "Main", vec![order_line(CustomerPaid, "O1", 0)]),
            Reason::InvalidValue,
            "voucher.lines[0].amount_minor",
        ),
        (
            voucher("V", "Main", vec![order_line(CustomerPaid, "O1", -5)]),
            Reason::InvalidValue,
            "voucher.lines[0].amount_minor",
        ),
        (voucher("V", "", vec![order_line(TillOver, "O1", 5)]), Reason::InvalidValue, "voucher.lines[0].order_id"),
        (voucher("V", "", vec![voucher_line(Unspecified, 5)]), Reason::UnspecifiedEnum, "voucher.lines[0].kind"),
        (voucher("V", "", vec![voucher_line(TaxFoundShort, 5)]), Reason::MissingField, "voucher.lines[0].jurisdiction"),
        (
            voucher(
                "V",
                "",
                vec![VoucherLine { jurisdiction: "GB".into(), tax_minor: 9, ..order_line(CustomerDeducted, "O1", 60) }],
            ),
            Reason::TaxMismatch,
            "voucher.lines[0].tax_minor",
        ),
        (
            VoucherRecorded { date: "2026-13-01".into(), ..voucher("V", "Main", vec![paid()]) },
            Reason::InvalidDate,
            "voucher.date",
        ),
        (
            VoucherRecorded { reason: " ".into(), ..voucher("V", "Main", vec![paid()]) },
            Reason::MissingField,
            "voucher.reason",
        ),
    ];
    let mut desk = Desk::default();
    for (wrong, reason, field) in cases {
        let reject = desk.offer(&mut ledger, "ann", Document::VoucherRecorded(wrong)).unwrap_err();
        assert_eq!((reject.reason, reject.field.as_str()), (reason, field), "{reject}");
    }
    ledger.write();
    assert_eq!(ledger.books.records().entries.len(), before);
}

#[test]
fn every_kind_has_a_code_of_its_own_and_reads_back() {
    for line in VOUCHER_KINDS {
        assert_eq!(VoucherKind::from_code(line.code), Some(line.kind));
        assert_eq!(VoucherKind::of_wire(line.kind.to_wire()), Some(line.kind));
        assert!(line.needs.iter().all(|field| !line.may.contains(field)), "{}", line.code);
    }
}
