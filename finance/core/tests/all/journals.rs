//! Tests manual journals: approval by a second person, gapless numbers, and reversals. Each document counts once, and the feed alone rebuilds the
//! books.

use crate::common;

use common::*;
use stockmesh_finance_core::records::{Approval, Journal, OfficeRecord, journal_key};
use stockmesh_finance_core::{Offered, Source};
use stockmesh_proto::common::v1::{Principal, PrincipalKind};
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{JournalPrepared, JournalRejected};
use stockmesh_types::{FeedId, Reason};

const RENT: [(&str, i64); 2] = [("Expenses:Rent:Store-1", 120_000), ("Liabilities:Accruals", -120_000)];

fn rent(id: &str) -> Document {
    Document::JournalPrepared(prepared(id, "2026-01-31", &RENT))
}

fn rejected(id: &str) -> Document {
    Document::JournalRejected(JournalRejected { journal_id: id.into(), reason: "twice".into() })
}

fn reversal(id: &str, of: &str) -> JournalPrepared {
    JournalPrepared {
        reverses_journal_id: of.into(),
        entity: String::new(),
        currency_code: String::new(),
        ..prepared(id, "2026-02-01", &[])
    }
}

fn journal(ledger: &mut Ledger, id: &str) -> Journal {
    ledger.write();
    match ledger.books.records().office.get(&journal_key(id)) {
        Some(OfficeRecord::Journal(journal)) => journal.clone(),
        other => panic!("{id}: {other:?}"),
    }
}

#[test]
fn a_journal_is_posted_when_another_person_approves_it() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    expect(desk.take(&mut ledger, "ann", rent("J-1")), "");
    expect(
        desk.take(&mut ledger, "bob", approved("J-1")),
        "journal.manual/1 uk 2026-01-31/2026-01-31
         Expenses:Rent:Store-1 120000
         Liabilities:Accruals -120000",
    );
    let done = journal(&mut ledger, "J-1");
    assert_eq!((done.number, done.state, done.prepared_by.as_str()), (1, Approval::Posted, "ann"));
    assert_eq!(done.decision.unwrap().by, "bob");
    let entry = ledger.books.records().entries.last().unwrap();
    assert_eq!((entry.number, entry.description.as_str()), (done.entry_number, "Journal 1 (J-1) rent of January"));
    // The balance of its month is that of its own day, not of the day on which it was approved.
    let months: Vec<_> = ledger.books.records().periods.keys().map(|(_, period)| period.to_string()).collect();
    assert_eq!(months, ["2026-01", "2026-01"]);

    desk.take(&mut ledger, "ann", Document::JournalPrepared(reversal("J-2", "J-1")));
    expect(
        desk.take(&mut ledger, "bob", approved("J-2")),
        "journal.manual/1 uk 2026-02-01/2026-02-01
         Expenses:Rent:Store-1 -120000
         Liabilities:Accruals 120000",
    );
    assert_eq!(journal(&mut ledger, "J-1").reversed_by, "J-2");
    assert_eq!(ledger.balances().len(), 0);
}

#[test]
fn duties_are_segregated_and_a_decision_stands() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    desk.take(&mut ledger, "ann", rent("J-1"));
    desk.take(&mut ledger, "ann", rent("J-2"));
    let refused = |ledger: &mut Ledger, desk: &mut Desk, person: &str, document| {
        desk.offer(ledger, person, document).unwrap_err().reason
    };
    for spelling in ["ann", "Ann", "ANN", " ann "] {
        assert_eq!(refused(&mut ledger, &mut desk, spelling, approved("J-1")), Reason::SamePerson, "{spelling:?}");
    }
    assert_eq!(refused(&mut ledger, &mut desk, "bob", approved("J-9")), Reason::UnknownJournal);
    let system = Principal { kind: PrincipalKind::System.into(), id: "erp".into() };
    let by_system = document_body(system, request_id(900), approved("J-1"));
    assert_eq!(desk.offer_body(&mut ledger, by_system).unwrap_err().reason, Reason::NotAllowed);
    for (kind, id) in [(PrincipalKind::Node, "dc-1"), (PrincipalKind::User, ""), (PrincipalKind::Unspecified, "x")] {
        let nobody = document_body(Principal { kind: kind.into(), id: id.into() }, request_id(901), rent("J-3"));
        assert!(desk.offer_body(&mut ledger, nobody).is_err(), "{kind:?} {id:?}");
    }
    // Nothing is posted, and who prepared a journal may withdraw it: its number stays.
    assert_eq!(ledger.balances().len(), 0);
    desk.take(&mut ledger, "ann", rejected("J-2"));
    assert_eq!((journal(&mut ledger, "J-2").number, journal(&mut ledger, "J-2").state), (2, Approval::Rejected));
    desk.take(&mut ledger, "bob", approved("J-1"));
    for (person, document, answer) in [
        ("bob", approved("J-1"), Ok(Offered::Repeated)),
        ("eve", approved("J-1"), Err(Reason::JournalDecided)),
        ("bob", rejected("J-1"), Err(Reason::JournalDecided)),
        ("ann", rejected("J-2"), Ok(Offered::Repeated)),
        ("bob", approved("J-2"), Err(Reason::JournalDecided)),
        ("ann", Document::JournalPrepared(reversal("J-3", "J-2")), Err(Reason::JournalReversed)),
        ("ann", Document::JournalPrepared(reversal("J-3", "J-1")), Ok(Offered::Taken)),
        ("ann", Document::JournalPrepared(reversal("J-4", "J-1")), Err(Reason::JournalReversed)),
        // The reversal is off: the journal can be taken back by another.
        ("ann", rejected("J-3"), Ok(Offered::Taken)),
        ("ann", Document::JournalPrepared(reversal("J-4", "J-1")), Ok(Offered::Taken)),
    ] {
        let got = desk.offer(&mut ledger, person, document.clone()).map_err(|reject| reject.reason);
        assert_eq!(got, answer, "{person} {document:?}");
    }
    // Numbers are gapless: refused journals took none.
    let numbers: Vec<_> = ["J-1", "J-2", "J-3", "J-4"].iter().map(|id| journal(&mut ledger, id).number).collect();
    assert_eq!(numbers, [1, 2, 3, 4]);
}

/// Earlier releases took `ann` and `Ann` for two people. Journals posted by such a pair stay posted when the books are
/// recomputed.
#[test]
fn an_approval_under_another_spelling_that_is_in_the_feed_posts() {
    let (mut ledger, feed) =
        (Ledger::new(), FeedId { participant: "office/main".into(), destination: String::new(), epoch: 1 });
    for (n, person, document) in [(1, "ann", rent("J-1")), (2, "Ann", approved("J-1"))] {
        let source = Source { feed: feed.clone(), seq: n };
        ledger.post(&Sent { source, body: document_body(user(person), request_id(n), document) });
    }
    assert_eq!(ledger.reasons(), Vec::<String>::new());
    let done = journal(&mut ledger, "J-1");
    assert_eq!((done.state, done.decision.unwrap().by.as_str()), (Approval::Posted, "Ann"));
}

#[test]
fn a_journal_that_is_wrong_is_refused_and_leaves_nothing() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    desk.take(&mut ledger, "ann", rent("J-1"));
    type Change = fn(&mut JournalPrepared);
    let cases: [(Change, Reason, &str); 15] = [
        (|j| j.journal_id.clear(), Reason::MissingField, "journal.journal_id"),
        (|j| j.journal_id = "no id!".into(), Reason::InvalidId, "journal.journal_id"),
        (|j| j.journal_id = "J-1".into(), Reason::DocumentIdReused, "journal.journal_id"),
        (|j| j.entity = "No Entity".into(), Reason::InvalidId, "journal.entity"),
        (|j| j.currency_code = "pounds".into(), Reason::InvalidCurrency, "journal.currency_code"),
        (|j| j.date = "31.1.2026".into(), Reason::InvalidDate, "journal.date"),
        (|j| j.date = "0026-01-31".into(), Reason::InvalidDate, "journal.date"),
        (|j| j.reason = " ".into(), Reason::MissingField, "journal.reason"),
        (|j| j.reason = "x".repeat(501), Reason::TextTooLong, "journal.reason"),
        (|j| j.lines.truncate(1), Reason::MissingField, "journal.lines"),
        (|j| j.lines[0].amount_minor += 1, Reason::Unbalanced, "journal.lines"),
        (|j| j.lines[1].amount_minor = 0, Reason::InvalidValue, "journal.lines[1].amount_minor"),
        (|j| j.lines[0].account = "Assets:Inventory:Dc-1".into(), Reason::ControlAccount, "journal.lines[0].account"),
        (|j| j.lines[0].node = "NO NODE".into(), Reason::InvalidId, "journal.lines[0].node"),
        (|j| j.lines = vec![journal_line("Income:Other", 1); 1_001], Reason::TooManyLines, "journal.lines"),
    ];
    for (change, reason, field) in cases {
        let mut wrong = prepared("J-2", "2026-01-31", &RENT);
        wrong.date = "2026-01-30".into();
        change(&mut wrong);
        let reject = desk.offer(&mut ledger, "ann", Document::JournalPrepared(wrong)).unwrap_err();
        assert_eq!((reject.reason, reject.field.as_str()), (reason, field), "{reject}");
    }
    let mut with_lines = reversal("J-2", "J-1");
    with_lines.lines = vec![journal_line("Income:Other", 1)];
    for wrong in [with_lines, reversal("J-2", "J-9"), reversal("J-2", "J-1")] {
        assert!(desk.offer(&mut ledger, "ann", Document::JournalPrepared(wrong)).is_err());
    }
    desk.take(&mut ledger, "ann", rent("J-2"));
    assert_eq!(journal(&mut ledger, "J-2").number, 2);
}

#[test]
fn a_document_counts_once_and_the_feed_alone_gives_the_books() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let body = |n, person: &str, document| document_body(user(person), request_id(n), document);
    for (body, answer) in [
        (body(500, "ann", rent("J-1")), Ok(Offered::Taken)),
        (body(500, "ann", rent("J-1")), Ok(Offered::Repeated)),
        (body(501, "ann", rent("J-1")), Ok(Offered::Repeated)),
        (body(500, "ann", rent("J-2")), Err(Reason::RequestIdReused)),
        (body(500, "bob", rent("J-1")), Err(Reason::RequestIdReused)),
        (body(502, "bob", approved("J-1")), Ok(Offered::Taken)),
        (body(502, "bob", approved("J-1")), Ok(Offered::Repeated)),
        (body(503, "ann", rent("J-2")), Ok(Offered::Taken)),
    ] {
        let shown = format!("{body:?}");
        let got = desk.offer_body(&mut ledger, body).map_err(|reject| reject.reason);
        assert_eq!(got, answer, "{shown}");
    }
    let mut unnamed = body(504, "ann", rent("J-5"));
    unnamed.request_id = "J-5".into();
    assert_eq!(desk.offer_body(&mut ledger, unnamed).unwrap_err().reason, Reason::InvalidRequestId);
    ledger.write();

    let mut again = Ledger::new();
    desk.taken.iter().for_each(|sent| again.post(sent));
    again.write();
    assert_eq!(again.reasons(), Vec::<String>::new());
    assert_eq!(again.books.records().meta, ledger.books.records().meta);
    assert_eq!(again.books.records().office, ledger.books.records().office);
    assert_eq!(again.books.records().documents, ledger.books.records().documents);
}
