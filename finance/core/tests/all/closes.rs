//! Tests period closes: a repeated request gets its original answer, whatever has happened to the period since.

use crate::common;

use common::*;
use stockmesh_finance_core::Offered;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    CloseItem, CloseItemWaived, CloseOutcome, PeriodHardClosed, PeriodReopenProposed, PeriodReopened, PeriodSoftClosed,
};

const MONTH: &str = "2025-12";

fn entity() -> String {
    "uk".to_owned()
}

/// The close of books in which nothing was posted.
fn hard_closed() -> Document {
    let item = CloseItem { item: "GRNI".into(), outcome: CloseOutcome::Pass.into(), ..CloseItem::default() };
    Document::PeriodHardClosed(PeriodHardClosed {
        entity: entity(),
        period: MONTH.into(),
        items: vec![item],
        balances: Vec::new(),
        ledger_number: 0,
        ledger_hash: vec![0; 32],
    })
}

#[test]
fn what_was_said_twice_is_known_after_the_period_was_opened_again() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let soft =
        Document::PeriodSoftClosed(PeriodSoftClosed { entity: entity(), period: MONTH.into(), still_posting: vec![] });
    let waived = Document::CloseItemWaived(CloseItemWaived {
        entity: entity(),
        period: MONTH.into(),
        item: "BANK".into(),
        reason: "the statement is late".into(),
    });
    let reopen = Document::PeriodReopenProposed(PeriodReopenProposed {
        entity: entity(),
        period: MONTH.into(),
        reason: "an invoice".into(),
    });
    // Each is said under two requests, as two windows of one person do.
    let mut bodies = Vec::new();
    let mut say = |ledger: &mut Ledger, document: &Document| {
        for _ in 0..2 {
            let body = document_body(user("ann"), request_id(1_000 + bodies.len() as u64), document.clone());
            assert_eq!(
                desk.offer_body(ledger, body.clone()),
                Ok(Offered::Taken),
                "each request is answered for itself"
            );
            bodies.push(body);
        }
    };
    say(&mut ledger, &soft);
    say(&mut ledger, &waived);
    let second = |ledger: &mut Ledger, request: u64, document: Document| {
        let body = document_body(user("bob"), request_id(request), document);
        let feed = stockmesh_types::FeedId { participant: "office/main".into(), destination: String::new(), epoch: 1 };
        let source = stockmesh_finance_core::Source { feed, seq: request };
        assert_eq!(ledger.books.offer(&source, &body).unwrap(), Ok(Offered::Taken));
    };
    second(&mut ledger, 1, hard_closed());
    say(&mut ledger, &reopen);
    second(&mut ledger, 2, Document::PeriodReopened(PeriodReopened { entity: entity(), period: MONTH.into() }));
    for body in bodies {
        assert_eq!(desk.offer_body(&mut ledger, body.clone()), Ok(Offered::Repeated), "{body:?}");
    }
}
