//! Tests payouts and bank statements, with amounts computed by hand.

use crate::common;

use common::*;
use stockmesh_finance_core::records::{Exception, OfficeRecord, payout_key, statement_key};
use stockmesh_finance_core::settings::FeeTerms;
use stockmesh_finance_core::{Offered, Settings};
use stockmesh_proto::common::v1::PaymentTerms::Prepaid;
use stockmesh_proto::feed::v1::PayoutLineKind::{
    Chargeback, ChargebackReversed, Fee, Refund, ReserveHeld, ReserveReleased, Sale,
};
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{BankStatementReceived, PayoutReceived};
use stockmesh_types::Reason;

/// Prepaid orders of 12.00 and 6.00, including VAT of 20 %. The second order is cancelled in full.
fn ordered_two() -> Ledger {
    let mut ledger = Ledger::new();
    let mut settings = Settings::default();
    // 1.4 % and 0.20 of each sale.
    settings.settlement.providers.insert("Stripe".into(), FeeTerms { fee_ppm: 14_000, fee_fixed_minor: 20 });
    ledger.books.keep_by(settings);
    ledger.send("coordinator/1", ordered("O1", Prepaid, &[("A", 1, vat_price(1_000, 0, 0))]));
    ledger.send("coordinator/1", ordered("O2", Prepaid, &[("A", 1, vat_price(500, 0, 0))]));
    ledger.send("coordinator/1", cancelled("O2", 1, 1));
    ledger
}

fn exceptions(ledger: &mut Ledger, key: &str) -> Vec<(u32, String, i64, bool)> {
    let found = match ledger.books.records().office.get(key) {
        Some(OfficeRecord::Payout(payout)) => payout.exceptions.clone(),
        Some(OfficeRecord::Statement(statement)) => statement.exceptions.clone(),
        other => panic!("{other:?}"),
    };
    let shown = |one: Exception| (one.line, one.reason.code().to_owned(), one.amount_minor, one.resolution.is_some());
    found.into_iter().map(shown).collect()
}

/// IFRS 15.105: payment for undelivered goods is a contract liability. The provider's debt is a receivable until it pays (IFRS 9.3.1.1). Fees are an
/// expense of the sale (IFRS 15.94 where they are incurred only if the sale is made).
#[test]
fn a_payout_clears_the_orders_that_it_is_for() {
    let mut ledger = ordered_two();
    let mut desk = Desk::default();
    // Fees: 1200 x 1.4 % = 16.8 -> 17, and 20; 600 x 1.4 % = 8.4 -> 8, and 20. The reserve is 100, a monthly fee 250.
    let payout = paid_out(
        "P-1",
        vec![
            paid_line(Sale, "O1", 1_200, 37),
            paid_line(Sale, "O2", 600, 28),
            paid_line(Refund, "O2", -600, 0),
            paid_line(ReserveHeld, "", -100, 0),
            paid_line(Fee, "", -250, 0),
        ],
    );
    expect(
        desk.take(&mut ledger, "ann", Document::PayoutReceived(payout.clone())),
        "payout.received/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main 785
         Assets:PspClearing -1200
         Expenses:PaymentFees:Stripe 37
         Assets:PspClearing -600
         Expenses:PaymentFees:Stripe 28
         Liabilities:RefundsPayable 600
         Assets:PayoutReserve:Stripe 100
         Expenses:PaymentFees:Stripe 250",
    );
    assert_eq!(exceptions(&mut ledger, &payout_key("P-1")), []);
    let balances = ledger.balances();
    for account in ["Assets:PspClearing", "Liabilities:RefundsPayable", "Assets:SettlementDifferences"] {
        assert_eq!(balances.get(&format!("uk {account} GBP")), None, "{account}");
    }
    // It counts once, whoever sends it again.
    assert_eq!(desk.offer(&mut ledger, "bob", Document::PayoutReceived(payout.clone())), Ok(Offered::Repeated));
    let other = PayoutReceived { bank: "Other".into(), ..payout };
    let reused = desk.offer(&mut ledger, "ann", Document::PayoutReceived(other)).unwrap_err();
    assert_eq!(reused.reason, Reason::DocumentIdReused);
    // A dispute is a claim until it is decided; the reserve comes back.
    let lines = vec![
        paid_line(Chargeback, "O1", -1_200, 1_500),
        paid_line(ChargebackReversed, "O1", 1_200, 0),
        paid_line(ReserveReleased, "", 100, 0),
    ];
    expect(
        desk.take(&mut ledger, "ann", Document::PayoutReceived(paid_out("P-2", lines))),
        "payout.received/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main -1400
         Assets:Disputes 1200
         Expenses:PaymentFees:Stripe 1500
         Assets:Disputes -1200
         Assets:PayoutReserve:Stripe -100",
    );
}

#[test]
fn what_does_not_match_is_set_apart_until_a_second_person_says_what_it_is() {
    let mut ledger = ordered_two();
    let mut desk = Desk::default();
    // A fee of 40 instead of 37; an order twice; an order that is not ours.
    let lines =
        vec![paid_line(Sale, "O1", 1_200, 40), paid_line(Sale, "O1", 1_200, 37), paid_line(Sale, "O9", 100, 21)];
    expect(
        desk.take(&mut ledger, "ann", Document::PayoutReceived(paid_out("P-1", lines))),
        "payout.received/1 uk 2026-01-12/2026-01-12
         Assets:Bank:Main 2402
         Assets:PspClearing -1200
         Expenses:PaymentFees:Stripe 37
         Assets:SettlementDifferences 3
         Assets:SettlementDifferences -1200
         Expenses:PaymentFees:Stripe 37
         Assets:SettlementDifferences -100
         Expenses:PaymentFees:Stripe 21",
    );
    let open = |line, reason: &str, amount_minor, resolved| (line, reason.to_owned(), amount_minor, resolved);
    let expected =
        [open(1, "FEE_DIFFERS", 3, false), open(2, "NOTHING_OPEN", 1_200, false), open(3, "NOTHING_OPEN", 100, false)];
    assert_eq!(exceptions(&mut ledger, &payout_key("P-1")), expected);
    for (person, id, line, account, refused) in [
        ("ann", "P-1", 2, "Liabilities:OtherPayables", Reason::SamePerson),
        ("bob", "P-9", 2, "Liabilities:OtherPayables", Reason::UnknownPayout),
        ("bob", "P-1", 4, "Liabilities:OtherPayables", Reason::NothingToResolve),
        ("bob", "P-1", 0, "Liabilities:OtherPayables", Reason::NothingToResolve),
        ("bob", "P-1", 2, "Liabilities:Cellar", Reason::UnknownAccount),
        ("bob", "P-1", 2, "Assets:SettlementDifferences", Reason::ControlAccount),
    ] {
        let reject = desk.offer(&mut ledger, person, resolved_payout(id, line, account)).unwrap_err();
        assert_eq!(reject.reason, refused, "{person} {id} {line} {account}");
    }
    expect(
        desk.take(&mut ledger, "bob", resolved_payout("P-1", 2, "Liabilities:OtherPayables")),
        "payout.resolved/1 uk 2026-01-12/2026-01-12
         Assets:SettlementDifferences 1200
         Liabilities:OtherPayables -1200",
    );
    expect(
        desk.take(&mut ledger, "bob", resolved_payout("P-1", 1, "Expenses:PaymentFees:Stripe")),
        "payout.resolved/1 uk 2026-01-12/2026-01-12
         Assets:SettlementDifferences -3
         Expenses:PaymentFees:Stripe 3",
    );
    let again = desk.offer(&mut ledger, "bob", resolved_payout("P-1", 2, "Liabilities:OtherPayables")).unwrap_err();
    assert_eq!(again.reason, Reason::NothingToResolve);
    assert_eq!(ledger.balances().get("uk Assets:SettlementDifferences GBP"), Some(&-100));
}

#[test]
fn a_payout_that_is_wrong_by_itself_is_refused_and_leaves_nothing() {
    let mut ledger = ordered_two();
    let mut desk = Desk::default();
    let payout = |lines| paid_out("P-1", lines);
    let sale = || paid_line(Sale, "O1", 1_200, 37);
    for (fact, refused) in [
        (payout(vec![]), Reason::MissingField),
        (payout(vec![sale(); 2_001]), Reason::TooManyLines),
        (payout(vec![paid_line(Sale, "O1", -1, 0)]), Reason::InvalidValue),
        (payout(vec![paid_line(Refund, "O1", 1, 0)]), Reason::InvalidValue),
        (payout(vec![paid_line(Fee, "O1", -1, 0)]), Reason::InvalidValue),
        (PayoutReceived { total_minor: 1_162, ..payout(vec![sale()]) }, Reason::Unbalanced),
        (PayoutReceived { provider: "stripe".into(), ..payout(vec![sale()]) }, Reason::InvalidValue),
        (PayoutReceived { date: "2026-02-30".into(), ..payout(vec![sale()]) }, Reason::InvalidDate),
    ] {
        let reject = desk.offer(&mut ledger, "ann", Document::PayoutReceived(fact.clone())).unwrap_err();
        assert_eq!(reject.reason, refused, "{fact:?}");
    }
    assert_eq!(desk.taken.len(), 0);
}

#[test]
fn a_bank_statement_has_what_the_books_have_or_says_what_differs() {
    let mut ledger = ordered_two();
    let mut desk = Desk::default();
    let lines = vec![paid_line(Sale, "O1", 1_200, 37)];
    desk.take(&mut ledger, "ann", Document::PayoutReceived(paid_out("P-1", lines)));
    let lines = vec![paid_line(Sale, "O2", 600, 28)];
    desk.take(&mut ledger, "ann", Document::PayoutReceived(paid_out("P-2", lines)));
    let statement = bank_statement(
        "B-1",
        &[(1_163, "P-1", "STRIPE"), (500, "P-2", "STRIPE"), (1_163, "P-1", "STRIPE"), (-990, "", "ACCOUNT FEE")],
    );
    expect(desk.take(&mut ledger, "ann", Document::BankStatementReceived(statement)), "");
    let open = |line, reason: &str, amount_minor, resolved| (line, reason.to_owned(), amount_minor, resolved);
    let expected = [
        // 572 were paid out.
        open(2, "AMOUNT_DIFFERS", -72, false),
        open(3, "BOOKED_TWICE", 1_163, false),
        open(4, "NOT_MATCHED", -990, false),
    ];
    assert_eq!(exceptions(&mut ledger, &statement_key("B-1")), expected);
    for (person, line, document, account, refused) in [
        ("ann", 4, "", "Expenses:BankCharges", Reason::SamePerson),
        ("bob", 1, "", "Expenses:BankCharges", Reason::NothingToResolve),
        ("bob", 4, "P-1", "", Reason::NotThisDocument),
        ("bob", 4, "", "", Reason::MissingField),
        ("bob", 4, "", "Assets:Inventory:Dc-1", Reason::ControlAccount),
    ] {
        let reject = desk.offer(&mut ledger, person, resolved_bank("B-1", line, document, account)).unwrap_err();
        assert_eq!(reject.reason, refused, "{person} {line} {document} {account}");
    }
    expect(
        desk.take(&mut ledger, "bob", resolved_bank("B-1", 4, "", "Expenses:BankCharges")),
        "bank.resolved/1 uk 2026-01-20/2026-01-20
         Assets:Bank:Main -990
         Expenses:BankCharges 990",
    );
    expect(
        desk.take(&mut ledger, "bob", resolved_bank("B-1", 2, "", "Assets:OtherReceivables")),
        "bank.resolved/1 uk 2026-01-20/2026-01-20
         Assets:Bank:Main -72
         Assets:OtherReceivables 72",
    );
    expect(
        desk.take(&mut ledger, "bob", resolved_bank("B-1", 3, "", "Liabilities:OtherPayables")),
        "bank.resolved/1 uk 2026-01-20/2026-01-20
         Assets:Bank:Main 1163
         Liabilities:OtherPayables -1163",
    );
    // The books agree with the bank: 1163 + 500 + 1163 - 990.
    assert_eq!(ledger.balances().get("uk Assets:Bank:Main GBP"), Some(&1_836));
}

#[test]
fn a_line_may_be_matched_by_hand_and_statements_follow_each_other() {
    let mut ledger = ordered_two();
    let mut desk = Desk::default();
    desk.take(&mut ledger, "ann", Document::PayoutReceived(paid_out("P-1", vec![paid_line(Sale, "O1", 1_200, 37)])));
    let statement = bank_statement("B-1", &[(1_163, "", "STRIPE WITHOUT AN ID")]);
    desk.take(&mut ledger, "ann", Document::BankStatementReceived(statement.clone()));
    expect(desk.take(&mut ledger, "bob", resolved_bank("B-1", 1, "P-1", "")), "");
    let Some(OfficeRecord::Payout(payout)) = ledger.books.records().office.get(&payout_key("P-1")) else { panic!() };
    assert_eq!(payout.statement_id, "B-1");
    let february = BankStatementReceived {
        statement_id: "B-2".into(),
        from_date: "2026-02-01".into(),
        to_date: "2026-02-28".into(),
        opening_minor: 1_163,
        closing_minor: 1_163,
        lines: Vec::new(),
        ..statement.clone()
    };
    for (fact, refused) in [
        (BankStatementReceived { from_date: "2026-01-31".into(), ..february.clone() }, Reason::StatementGap),
        (BankStatementReceived { opening_minor: 1, closing_minor: 1, ..february.clone() }, Reason::StatementGap),
        (BankStatementReceived { closing_minor: 1, ..february.clone() }, Reason::Unbalanced),
        (BankStatementReceived { to_date: "2026-01-31".into(), ..february.clone() }, Reason::InvalidDate),
        (
            BankStatementReceived { lines: statement.lines, closing_minor: 2_326, ..february.clone() },
            Reason::InvalidDate,
        ),
    ] {
        let reject = desk.offer(&mut ledger, "ann", Document::BankStatementReceived(fact.clone())).unwrap_err();
        assert_eq!(reject.reason, refused, "{fact:?}");
    }
    desk.take(&mut ledger, "ann", Document::BankStatementReceived(february));
}

/// A bank's reference is often a different number, and the document's id is in the line's text.
#[test]
fn a_line_is_matched_with_the_document_of_its_amount_that_its_text_names() {
    let mut ledger = ordered_two();
    let mut desk = Desk::default();
    for (id, order) in [("ST-77", "O1"), ("ST-78", "O2")] {
        let lines = vec![paid_line(Sale, order, 600, 28)];
        desk.take(&mut ledger, "ann", Document::PayoutReceived(paid_out(id, lines)));
    }
    let lines = [
        (572, "0099-11", "STRIPE PAYOUT ST-77"),
        // Another amount, and a charge that names two: people decide.
        (570, "", "STRIPE PAYOUT ST-78"),
        (-30, "", "STRIPE ST-77 ST-78"),
    ];
    desk.take(&mut ledger, "ann", Document::BankStatementReceived(bank_statement("B-1", &lines)));
    let open = |line, amount_minor| (line, "NOT_MATCHED".to_owned(), amount_minor, false);
    assert_eq!(exceptions(&mut ledger, &statement_key("B-1")), [open(2, 570), open(3, -30)]);
    let reject = desk.offer(&mut ledger, "bob", resolved_bank("B-1", 2, "ST-78", "")).unwrap_err();
    assert_eq!(reject.reason, Reason::NotThisDocument);
    let reject = desk.offer(&mut ledger, "bob", resolved_bank("B-1", 2, "ST-78", "Assets:Inventory:Dc-1")).unwrap_err();
    assert_eq!(reject.reason, Reason::ControlAccount);
    // The bank kept 0.02 of it.
    expect(
        desk.take(&mut ledger, "bob", resolved_bank("B-1", 2, "ST-78", "Expenses:BankCharges")),
        "bank.resolved/1 uk 2026-01-20/2026-01-20
         Assets:Bank:Main -2
         Expenses:BankCharges 2",
    );
    for id in ["ST-77", "ST-78"] {
        let Some(OfficeRecord::Payout(payout)) = ledger.books.records().office.get(&payout_key(id)) else { panic!() };
        assert_eq!(payout.statement_id, "B-1", "{id}");
    }
    // Postings of an earlier release are made again as they were.
    let mut before = ordered_two();
    before.books.keep_by(Settings { practice: 10, ..before.books.settings().clone() });
    let mut desk = Desk::default();
    desk.take(&mut before, "ann", Document::PayoutReceived(paid_out("ST-77", vec![paid_line(Sale, "O1", 600, 28)])));
    desk.take(&mut before, "ann", Document::BankStatementReceived(bank_statement("B-1", &lines[..1])));
    assert_eq!(exceptions(&mut before, &statement_key("B-1")), [open(1, 572)]);
}
