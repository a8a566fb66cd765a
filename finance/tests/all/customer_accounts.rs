//! Tests the ways back on a customer's account, the VAT of bad debts, and the checks of the close on both. Amounts are computed by hand.

use std::collections::BTreeMap;

use stockmesh_finance::store::FILE_NAME;
use stockmesh_finance::tax_report::{Total, tax_report};
use stockmesh_finance::vat_return::find;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::vat::boxes::uk_boxes;
use stockmesh_proto::common::v1::{PaymentTerms, TaxRegime, Tender};
use stockmesh_proto::feed::v1::VoucherLineKind::*;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    BankLineUnmatched, BankPartKind, BankStatementReceived, BankStatementWithdrawn, VoucherLine, VoucherRecorded,
};
use stockmesh_types::{LegalEntity, Reason};

use crate::billing::issuer;
use crate::common::keeper::{Keeper, day};
use crate::common::process::offline;
use crate::common::*;

const DEBTS: &str = "Assets:AccountsReceivable";
const CREDIT: &str = "Liabilities:UnappliedCash";
const LOSS: &str = "Expenses:CreditLoss";

/// Acme owes 420.00 for order O1, of which 70.00 are VAT. It is due on 6 February.
struct Trade {
    keeper: Keeper,
    dir: tempfile::TempDir,
    vouchers: u32,
}

impl Trade {
    fn new() -> Self {
        let (dir, invoicing) = (tempfile::tempdir().unwrap(), [(LegalEntity::new("uk").unwrap(), issuer())].into());
        let mut keeper = Keeper::new(&dir.path().join("books"), Settings { invoicing, ..Settings::default() });
        let order = for_customer(ordered("O1", PaymentTerms::OnAccount, &[("A", 10, vat_price(35_000, 0, 0))]), "acme");
        keeper.send("coordinator/1", registered("dc-1", "uk"), "2026-01-02");
        keeper.send("node/dc-1", received("R1", "A", 20, 2_000), "2026-01-02");
        keeper.send("coordinator/1", order, "2026-01-07");
        keeper.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 10)]), "2026-01-07");
        Self { keeper, dir, vouchers: 0 }
    }

    /// Records a voucher, and has a write-off approved.
    fn post(&mut self, date: &str, lines: Vec<VoucherLine>) -> Result<(), Reason> {
        self.vouchers += 1;
        let has = |kinds: &[_]| lines.iter().any(|line| kinds.contains(&line.kind()));
        let bank =
            if has(&[CustomerPaid, CustomerPaidOnAccount, CustomerRefunded, PaymentReturned]) { "Main" } else { "" };
        let (id, waits) = (format!("V{}", self.vouchers), has(&[ReceivableWrittenOff, CreditLossExpected]));
        let recorded = VoucherRecorded { date: date.into(), ..voucher(&id, bank, lines) };
        self.keeper.offer("ann", Document::VoucherRecorded(recorded)).map_err(|reject| reject.reason)?;
        if waits {
            self.keeper.hand("bob", approved_voucher(&id));
        }
        Ok(())
    }

    fn journal(&mut self, id: &str, debit: &str, credit: &str, minor: i64) {
        self.keeper
            .hand("ann", Document::JournalPrepared(prepared(id, "2026-01-20", &[(debit, minor), (credit, -minor)])));
        self.keeper.hand("bob", approved(id));
    }

    fn on<const N: usize>(&self, accounts: [&str; N]) -> [i64; N] {
        accounts.map(|name| self.keeper.reader().balance_of("uk", name).unwrap().get("GBP").copied().unwrap_or(0))
    }

    /// Boxes 1, 4, 6 and 7 of a return.
    fn boxes(&self, id: &str) -> [i64; 4] {
        let (reader, today) = (self.keeper.reader(), day("2027-01-05"));
        let (found, last) =
            (find(&reader, "uk", id, today).unwrap().unwrap(), reader.place().unwrap().meta.head.number);
        let boxes = uk_boxes(&found.figures(&reader, (&BTreeMap::new(), today), last).unwrap().unwrap().rows);
        [1, 4, 6, 7].map(|number| boxes[number - 1].amount_minor)
    }

    /// The faults of January's checks of accounts.
    fn faults(&self) -> Vec<String> {
        self.faults_of("2026-01")
    }

    fn faults_of(&self, month: &str) -> Vec<String> {
        let failing = self.keeper.failing("uk", month).into_iter();
        let own = failing
            .filter(|(item, _)| ["RECEIVABLES", "PAYABLES", "CLEARING", "TAX", "VAT_RETURNS"].contains(&item.as_str()));
        own.map(|(item, details)| format!("{item}: {}", details[0])).collect()
    }

    /// Posts all facts anew, and compares.
    fn verify(self) {
        for month in ["2026-01", "2026-08", "2026-10"] {
            assert_eq!(self.faults_of(month), [""; 0], "{month}");
        }
        self.keeper.end();
        let (_, said) = offline(&["verify", "--data-dir", self.dir.path().join("books").to_str().unwrap()]);
        assert!(said.contains("facts posted anew"), "{said}");
    }
}

fn of_acme(line: VoucherLine) -> Vec<VoucherLine> {
    vec![VoucherLine { customer: "acme".into(), ..line }]
}

fn relief(minor: i64) -> Vec<VoucherLine> {
    vec![VoucherLine { jurisdiction: "GB".into(), ..order_line(BadDebtRelieved, "O1", minor) }]
}

#[test]
fn an_overpayment_is_the_customers_credit_until_it_goes_back() {
    let mut trade = Trade::new();
    let statement = bank_statement("B", &[(50_000, "", "ACME"), (-9_000, "", "REFUND"), (-3_000, "", "REFUND")]);
    trade.keeper.hand("ann", Document::BankStatementReceived(statement));
    let paid = |kind, id| vec![bank_part(BankPartKind::Invoice, "O1", 42_000), bank_part(kind, id, 8_000)];
    let nameless = trade.keeper.offer("bob", matched_line("B", 1, paid(BankPartKind::Account, CREDIT)));
    assert_eq!(nameless.unwrap_err().reason, Reason::ControlAccount);
    trade.keeper.hand("bob", matched_line("B", 1, paid(BankPartKind::Customer, "acme")));
    assert_eq!(trade.on([DEBTS, CREDIT]), [0, -8_000]);

    let refund = |line, minor| matched_line("B", line, vec![bank_part(BankPartKind::Customer, "acme", minor)]);
    assert_eq!(trade.keeper.offer("bob", refund(2, -9_000)).unwrap_err().reason, Reason::MoreThanOpen);
    trade.keeper.hand("bob", refund(3, -3_000));
    assert_eq!(trade.post("2026-01-21", of_acme(voucher_line(CustomerRefunded, 5_001))), Err(Reason::MoreThanOpen));
    trade.post("2026-01-21", of_acme(voucher_line(CustomerRefunded, 5_000))).unwrap();
    assert_eq!(trade.on([DEBTS, CREDIT, "Assets:Bank"]), [0, 0, 42_000]);

    let undone = BankLineUnmatched { statement_id: "B".into(), line: 1 };
    trade.keeper.hand("bob", Document::BankLineUnmatched(undone));
    assert!(trade.faults()[0].starts_with("RECEIVABLES: a customer's unapplied money is below zero"));
    trade.keeper.hand("bob", matched_line("B", 1, paid(BankPartKind::Customer, "acme")));
    trade.verify();
}

#[test]
fn a_bounced_payment_reopens_its_invoice_less_the_refund_that_was_due() {
    let mut trade = Trade::new();
    trade.post("2026-01-12", vec![order_line(CustomerPaid, "O1", 42_000)]).unwrap();
    trade.keeper.send("node/dc-1", returned_order("T1", "O1", 1, "A", 1), "2026-01-13");
    let bounce = |minor| order_line(PaymentReturned, "O1", minor);
    assert_eq!(trade.post("2026-01-14", vec![bounce(42_000), bounce(1)]), Err(Reason::MoreThanOpen));
    trade.post("2026-01-14", vec![bounce(42_000)]).unwrap();
    assert_eq!(trade.on([DEBTS, "Liabilities:RefundsPayable", "Assets:Bank"]), [37_800, 0, 0]);
    assert_eq!(trade.post("2026-01-15", vec![bounce(1)]), Err(Reason::MoreThanOpen));
    trade.verify();
}

#[test]
fn a_payment_bounces_whole_after_its_excess_was_refunded() {
    let mut trade = Trade::new();
    let paid = [vec![order_line(CustomerPaid, "O1", 42_000)], of_acme(voucher_line(CustomerPaidOnAccount, 8_000))];
    trade.post("2026-01-12", paid.concat()).unwrap();
    trade.post("2026-01-13", of_acme(voucher_line(CustomerRefunded, 8_000))).unwrap();
    let bounce = |minor| of_acme(order_line(PaymentReturned, "O1", minor));
    assert_eq!(trade.post("2026-01-14", bounce(50_001)), Err(Reason::MoreThanOpen));
    trade.post("2026-01-14", bounce(50_000)).unwrap();
    assert_eq!(trade.on([DEBTS, CREDIT, "Assets:Bank"]), [50_000, 0, -8_000]);
    assert_eq!(trade.post("2026-01-15", bounce(1)), Err(Reason::MoreThanOpen));
    trade.verify();
}

#[test]
fn a_bad_debt_is_a_loss_whose_vat_comes_back_after_six_months_until_it_is_paid() {
    let mut trade = Trade::new();
    trade
        .post("2026-01-12", vec![order_line(CustomerPaid, "O1", 12_000), voucher_line(CreditLossExpected, 10_000)])
        .unwrap();
    trade.post("2026-04-01", vec![order_line(ReceivableWrittenOff, "O1", 30_000)]).unwrap();
    assert_eq!(trade.on([DEBTS, LOSS, "Assets:CreditLossAllowance", "Assets:InputTax"]), [0, 30_000, 0, 0]);
    for (date, minor) in [("2026-08-05", 5_000), ("2026-08-06", 5_001), ("2030-08-07", 5_000)] {
        assert_eq!(trade.post(date, relief(minor)), Err(Reason::MoreThanOpen), "{date}");
    }
    trade.post("2026-08-06", relief(5_000)).unwrap();
    assert_eq!(trade.post("2026-08-07", relief(1)), Err(Reason::MoreThanOpen));
    assert_eq!((trade.on([LOSS]), trade.boxes("VAT-2026-09")), ([25_000], [0, 5_000, 0, 0]));
    let august = Period::parse("2026-08").unwrap();
    let report = tax_report(&trade.keeper.reader(), "uk", august, august).unwrap();
    assert_eq!(Vec::from_iter(report.totals.values().map(Total::owed_minor)), [-5_000]);

    // The liquidator pays a fifth. While that lies unapplied, the relief is too high.
    trade.post("2026-10-05", of_acme(voucher_line(CustomerPaidOnAccount, 6_000))).unwrap();
    assert_eq!(
        trade.faults(),
        ["RECEIVABLES: order O1 is written off, and its customer has unapplied money: 60.00 GBP"]
    );
    let applied = of_acme(order_line(UnappliedCashApplied, "O1", 6_000));
    trade.post("2026-10-05", [vec![order_line(WriteOffReversed, "O1", 6_000)], applied].concat()).unwrap();
    assert_eq!((trade.on([DEBTS, LOSS]), trade.boxes("VAT-2026-12")), ([0, 20_000], [1_000, 0, 0, 0]));
    assert_eq!(trade.post("2026-10-06", vec![order_line(WriteOffReversed, "O1", 24_001)]), Err(Reason::MoreThanOpen));
    trade.verify();
}

#[test]
fn a_late_write_off_claims_at_once_and_returned_goods_are_neither_refunded_nor_relieved_twice() {
    let mut trade = Trade::new();
    trade.post("2026-08-06", vec![order_line(ReceivableWrittenOff, "O1", 42_000)]).unwrap();
    assert_eq!((trade.on([LOSS]), trade.boxes("VAT-2026-09")), ([35_000], [0, 7_000, 0, 0]));
    trade.keeper.send("node/dc-1", returned_order("T1", "O1", 1, "A", 2), "2026-10-05");
    assert_eq!(trade.on([DEBTS, "Liabilities:RefundsPayable", LOSS]), [0, 0, 28_000]);
    assert_eq!(trade.boxes("VAT-2026-12"), [0, 0, -7_000, 0]);
    trade.verify();
}

#[test]
fn a_return_takes_its_own_vat_out_of_the_relief() {
    let mut trade = Trade::new();
    let lines = [("A", 5, vat_price(10_000, 0, 0)), ("A", 3, price(3_000, 0, 0, &[("GB", TaxRegime::Vat, 0)]))];
    let order = for_customer(ordered("O2", PaymentTerms::OnAccount, &lines), "acme");
    trade.keeper.send("coordinator/1", order, "2026-01-07");
    trade.keeper.send("node/dc-1", shipped("S2", "O2", &[(1, "A", 5), (2, "A", 3)]), "2026-01-07");
    trade.post("2026-08-06", vec![order_line(ReceivableWrittenOff, "O2", 15_000)]).unwrap();
    assert_eq!(trade.boxes("VAT-2026-09"), [0, 2_000, 0, 0]);
    // The credit notes lower box 1 by 4.00 and by nothing, and as much relief is repaid.
    for (id, line, loss_minor) in [("T1", 1, 11_000), ("T2", 2, 10_000)] {
        trade.keeper.send("node/dc-1", returned_order(id, "O2", line, "A", 1), "2026-10-05");
        assert_eq!((trade.boxes("VAT-2026-12")[0], trade.on([LOSS])), (0, [loss_minor]), "{id}");
    }
    trade.verify();
}

#[test]
fn relief_on_a_debt_in_euros_has_the_exchange_rate_of_its_supply() {
    let mut trade = Trade::new();
    let mut order = for_customer(ordered("O2", PaymentTerms::OnAccount, &[("A", 1, vat_price(50_000, 0, 0))]), "acme");
    let Fact::OrderPlaced(placed) = &mut order else { unreachable!("an order") };
    placed.order.as_mut().unwrap().currency_code = "EUR".into();
    for (date, rate) in [("2026-01-07", "0.80"), ("2026-08-06", "0.90")] {
        trade.keeper.hand("ann", euro_rates(date, &[("GBP", rate)]));
    }
    trade.keeper.send("coordinator/1", order, "2026-01-07");
    trade.keeper.send("node/dc-1", shipped("S2", "O2", &[(1, "A", 1)]), "2026-01-07");
    let lost = voucher("V", "", vec![order_line(ReceivableWrittenOff, "O2", 60_000)]);
    let lost = VoucherRecorded { date: "2026-08-06".into(), currency_code: "EUR".into(), ..lost };
    trade.keeper.hand("ann", Document::VoucherRecorded(lost));
    trade.keeper.hand("bob", approved_voucher("V"));
    assert_eq!((trade.boxes("VAT-2026-03")[0], trade.boxes("VAT-2026-09")[1]), (7_000 + 8_000, 8_000));
}

#[test]
fn the_close_finds_balances_that_no_customer_supplier_or_refund_explains() {
    let mut trade = Trade::new();
    // A day of refunds by card leaves a credit, rightly.
    trade.keeper.send("node/dc-1", sold("C1", Tender::Card, &[("A", 1, vat_price(1_000, 0, 0))]), "2026-01-08");
    trade.journal("J", "Assets:Bank:Main", "Assets:CardClearing:Dc-1", 1_200);
    trade.keeper.send("node/dc-1", voided("X1", "C1", Tender::Card, &[("A", 1, vat_price(1_000, 0, 0))]), "2026-01-09");
    assert_eq!((trade.on(["Assets:CardClearing"]), trade.faults()), ([-1_200], vec![]));
    for (n, (account, minor, fault)) in [
        (DEBTS, 500, "RECEIVABLES: Assets:AccountsReceivable differs from the customers' accounts: 5.00 GBP"),
        (CREDIT, -500, "RECEIVABLES: Liabilities:UnappliedCash differs from the customers' accounts: -5.00 GBP"),
        ("Assets:CardClearing:Dc-1", -1, "CLEARING: Assets:CardClearing:Dc-1 holds a credit of 12.01 GBP"),
        ("Assets:PspClearing", -500, "CLEARING: Assets:PspClearing holds a credit of 5.00 GBP"),
        ("Assets:CreditLossAllowance", 500, "CLEARING: Assets:CreditLossAllowance holds a debit of 5.00 GBP"),
    ]
    .into_iter()
    .enumerate()
    {
        trade.journal(&format!("J{n}"), account, "Expenses:Other", minor);
        assert_eq!(trade.faults(), [fault]);
        trade.journal(&format!("U{n}"), account, "Expenses:Other", -minor);
    }
    trade.keeper.hand("ann", received_invoice(invoiced("I-1", vec![goods("A", 20, 2_000)])));
    assert_eq!(trade.faults(), [""; 0]);
    let file = rusqlite::Connection::open(trade.dir.path().join("books").join(FILE_NAME)).unwrap();
    file.execute("UPDATE account SET credit_minor = credit_minor + 1 WHERE name = 'Liabilities:AccountsPayable'", [])
        .unwrap();
    assert_eq!(trade.faults(), ["PAYABLES: the account has 20.01 GBP, 0.01 more than posted invoices to pay"]);
}

#[test]
fn lines_that_a_bank_adds_keep_their_day_and_are_withdrawn_first() {
    let mut trade = Trade::new();
    trade.keeper.hand("ann", Document::BankStatementReceived(bank_statement("B", &[(100, "", "FIRST")])));
    let added = BankStatementReceived {
        opening_minor: 100,
        closing_minor: 42_100,
        adds_to_booked_days: true,
        ..bank_statement("A", &[(42_000, "", "ACME")])
    };
    trade.keeper.hand("ann", Document::BankStatementReceived(added));
    trade.keeper.hand("bob", matched_line("A", 1, vec![bank_part(BankPartKind::Invoice, "O1", 42_000)]));
    let january = trade.keeper.reader().closing_balances("uk", "2026-01".to_owned().try_into().unwrap()).unwrap();
    assert!(january.contains(&("Assets:Bank:Main".to_owned(), "GBP".to_owned(), 42_000)), "{january:?}");
    let withdrawn = |id: &str| {
        Document::BankStatementWithdrawn(BankStatementWithdrawn { statement_id: id.into(), reason: "wrong".into() })
    };
    assert_eq!(trade.keeper.offer("ann", withdrawn("B")).unwrap_err().reason, Reason::StatementGap);
    for id in ["A", "B"] {
        trade.keeper.hand("ann", withdrawn(id));
    }
    trade.verify();
}
