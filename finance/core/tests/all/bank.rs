//! Tests the matching of bank lines: splits, takings, undoing, and who may match. Amounts are computed by hand.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::{PaymentTerms, Tender};
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    BankLineUnmatched, BankOpeningBooked, BankPartKind as Kind, BankStatementWithdrawn, SupplierInvoiceHeld,
    SupplierInvoiceReceived,
};
use stockmesh_types::Reason;

use crate::common::*;

/// A store has taken 120.00 by card and 60.00 in cash, and two bills of 10.00 and 5.00 are open.
fn shop(lines: &[(i64, &str, &str)]) -> (Ledger, Desk) {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    ledger.send("node/st-1", received("R1", "A", 15, 1_500));
    ledger.send("node/st-1", sold("S1", Tender::Card, &[("A", 1, vat_price(10_000, 0, 0))]));
    ledger.send("node/st-1", sold("S2", Tender::Cash, &[("A", 1, vat_price(5_000, 0, 0))]));
    for (id, units) in [("I-1", 10), ("I-2", 5)] {
        desk.take(&mut ledger, "ann", received_invoice(invoiced(id, vec![goods("A", units, units * 100)])));
    }
    desk.take(&mut ledger, "ann", Document::BankStatementReceived(bank_statement("B", lines)));
    (ledger, desk)
}

fn changes(before: &BTreeMap<String, i64>, ledger: &mut Ledger) -> Vec<String> {
    let mut now = ledger.balances();
    before.iter().for_each(|(account, minor)| *now.entry(account.clone()).or_default() -= minor);
    now.into_iter().filter(|(_, minor)| *minor != 0).map(|(account, minor)| format!("{account} {minor}")).collect()
}

fn undone(line: u32) -> Document {
    Document::BankLineUnmatched(BankLineUnmatched { statement_id: "B".into(), line })
}

#[test]
fn matches_post_their_parts_and_a_withdrawal_takes_everything_back() {
    let (mut ledger, mut desk) =
        shop(&[(11_797, "", "CARDS"), (5_000, "", "CASH"), (-1_300, "", "ACME"), (-2_000, "", "SAVINGS")]);
    let before = ledger.balances();
    let cards =
        vec![bank_part(Kind::CardTakings, "st-1", 12_000), bank_part(Kind::Account, "Expenses:PaymentFees", -203)];
    let bills = vec![bank_part(Kind::Bill, "I-1", -1_000), bank_part(Kind::Bill, "I-2", -300)];
    let all =
        [cards, vec![bank_part(Kind::Cash, "st-1", 5_000)], bills, vec![bank_part(Kind::Transfer, "Savings", -2_000)]];
    for (line, parts) in (1..).zip(all) {
        desk.take(&mut ledger, "bob", matched_line("B", line, parts));
    }
    desk.take(
        &mut ledger,
        "bob",
        Document::BankOpeningBooked(BankOpeningBooked { statement_id: "B".into(), amount_minor: 700 }),
    );
    expect(
        changes(&before, &mut ledger),
        "uk Assets:Bank:Main GBP 14197
         uk Assets:Bank:Savings GBP 2000
         uk Assets:CardClearing:St-1 GBP -12000
         uk Assets:CashClearing:St-1 GBP -5000
         uk Equity:OpeningBalances GBP -700
         uk Expenses:PaymentFees GBP 203
         uk Liabilities:AccountsPayable GBP 1300",
    );
    let withdrawal = BankStatementWithdrawn { statement_id: "B".into(), reason: "another account's".into() };
    desk.take(&mut ledger, "ann", Document::BankStatementWithdrawn(withdrawal));
    assert_eq!(ledger.balances(), before);
    // The bills are open again, and the statement's id is free.
    desk.take(&mut ledger, "ann", payment("P", &[("I-1", 1_000), ("I-2", 500)]));
    desk.take(&mut ledger, "ann", Document::BankStatementReceived(bank_statement("B", &[(1, "", "OTHER")])));
}

#[test]
fn a_match_takes_no_more_than_is_open_and_expenses_take_a_second_person() {
    let (mut ledger, mut desk) = shop(&[(7_000, "", "CASH"), (-1_200, "", "ACME"), (11_000, "", "CARDS")]);
    let greedy =
        vec![bank_part(Kind::CardTakings, "st-1", 12_000), bank_part(Kind::Account, "Expenses:PaymentFees", -1_000)];
    for (person, line, parts, reason) in [
        ("bob", 1, vec![bank_part(Kind::Cash, "st-1", 7_000)], Reason::MoreThanOpen),
        ("bob", 1, vec![bank_part(Kind::Cash, "st-1", 6_000)], Reason::Unbalanced),
        ("bob", 2, vec![bank_part(Kind::Bill, "I-1", -1_200)], Reason::MoreThanOpen),
        ("bob", 2, vec![bank_part(Kind::Bill, "I-1", -600), bank_part(Kind::Bill, "I-1", -600)], Reason::DuplicateLine),
        ("ann", 2, vec![bank_part(Kind::Account, "Expenses:Rent", -1_200)], Reason::SamePerson),
        ("ann", 3, greedy, Reason::SamePerson),
    ] {
        assert_eq!(
            desk.offer(&mut ledger, person, matched_line("B", line, parts)).unwrap_err().reason,
            reason,
            "{person} {line}"
        );
    }
    let (before, rent) =
        (ledger.balances(), || matched_line("B", 2, vec![bank_part(Kind::Account, "Expenses:Rent", -1_200)]));
    desk.take(&mut ledger, "bob", rent());
    assert_eq!(desk.offer(&mut ledger, "bob", rent()).unwrap_err().reason, Reason::NothingToResolve);
    desk.take(&mut ledger, "ann", undone(2));
    assert_eq!(desk.offer(&mut ledger, "ann", undone(2)).unwrap_err().reason, Reason::NothingToResolve);
    assert_eq!(ledger.balances(), before);
}

#[test]
fn a_later_day_of_refunds_leaves_earlier_takings_to_their_lines() {
    for (tender, kind, minor) in [(Tender::Card, Kind::CardTakings, 12_000), (Tender::Cash, Kind::Cash, 6_000)] {
        let (mut ledger, mut desk) = shop(&[(minor, "", "FIRST"), (minor, "", "AGAIN")]);
        let sale = if tender == Tender::Card { "S1" } else { "S2" };
        let mut void =
            ledger.feeds.send("node/st-1", voided("V", sale, tender, &[("A", 1, vat_price(minor / 6 * 5, 0, 0))]));
        void.body.business_date = "2026-01-21".into();
        ledger.post(&void);
        desk.take(&mut ledger, "bob", matched_line("B", 1, vec![bank_part(kind, "st-1", minor)]));
        let again = desk.offer(&mut ledger, "bob", matched_line("B", 2, vec![bank_part(kind, "st-1", minor)]));
        assert_eq!(again.unwrap_err().reason, Reason::MoreThanOpen);
        assert!(ledger.balances().iter().any(|(account, open)| account.contains("Clearing:St-1") && *open == -minor));
    }
}

#[test]
fn a_lower_price_is_not_taken_for_units_that_went_back() {
    let (mut ledger, mut desk) = shop(&[(1, "", "OTHER")]);
    let credit = |units| {
        let paper = invoiced("C", vec![goods("A", units, 50)]);
        received_invoice(SupplierInvoiceReceived { credit_note: true, corrects_invoice_id: "I-1".into(), ..paper })
    };
    assert_eq!(desk.offer(&mut ledger, "ann", credit(10)).unwrap_err().reason, Reason::InvalidValue);
    desk.take(&mut ledger, "ann", credit(0));
}

#[test]
fn no_payment_pays_a_bill_on_hold() {
    let (mut ledger, mut desk) = shop(&[(1, "", "OTHER")]);
    let hold = |reason: &str| {
        Document::SupplierInvoiceHeld(SupplierInvoiceHeld { invoice_id: "I-1".into(), reason: reason.into() })
    };
    desk.take(&mut ledger, "ann", hold("cracked"));
    assert_eq!(
        desk.offer(&mut ledger, "ann", payment("P", &[("I-1", 0)])).unwrap_err().reason,
        Reason::InvoiceNotPayable
    );
    desk.take(&mut ledger, "ann", hold(""));
    desk.take(&mut ledger, "ann", payment("P", &[("I-1", 0)]));
}

#[test]
fn a_line_settles_an_order_that_no_payout_will() {
    let (mut ledger, mut desk) = shop(&[(1_200, "", "1001"), (1_200, "", "1001 AGAIN"), (-1_200, "", "REFUND")]);
    ledger.send("coordinator/1", ordered("WEB-1001", PaymentTerms::Prepaid, &[("A", 1, vat_price(1_000, 0, 0))]));
    ledger.send("coordinator/1", cancelled("WEB-1001", 1, 1));
    let (before, part) = (ledger.balances(), |minor| vec![bank_part(Kind::Order, "WEB-1001", minor)]);
    desk.take(&mut ledger, "ann", matched_line("B", 1, part(1_200)));
    let again = desk.offer(&mut ledger, "ann", matched_line("B", 2, part(1_200)));
    assert_eq!(again.unwrap_err().reason, Reason::MoreThanOpen);
    desk.take(&mut ledger, "ann", matched_line("B", 3, part(-1_200)));
    expect(
        changes(&before, &mut ledger),
        "uk Assets:PspClearing GBP -1200
         uk Liabilities:RefundsPayable GBP 1200",
    );
    for line in [1, 3] {
        desk.take(&mut ledger, "ann", undone(line));
    }
    assert_eq!(ledger.balances(), before);
    // A refused parcel cancels out on any line.
    let parts = [part(1_200), part(-1_200), vec![bank_part(Kind::Cash, "st-1", 1_200)]].concat();
    desk.take(&mut ledger, "ann", matched_line("B", 1, parts));
}
