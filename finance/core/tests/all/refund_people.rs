//! Tests that the books record who decided on a refund. They do so when the customer keeps the goods, and when a second person approved the refund.

use crate::common;

use common::*;
use stockmesh_finance_core::memory::MemoryRecords;
use stockmesh_finance_core::records::{JudgedRefund, OfficeRecord};
use stockmesh_finance_core::settings::practice;
use stockmesh_finance_core::{Books, Settings};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::feed::v1::entry_body::Fact;

fn people(approved: bool) -> wire::RefundPeople {
    let principal = |kind: wire::PrincipalKind, id: &str| Some(wire::Principal { kind: kind.into(), id: id.into() });
    wire::RefundPeople {
        asked_by: principal(wire::PrincipalKind::System, "till"),
        cashier: "maya".into(),
        approved_by: if approved { principal(wire::PrincipalKind::User, "dana") } else { None },
    }
}

fn judged(practice: u32) -> Vec<JudgedRefund> {
    let settings = Settings { practice, ..Settings::default() };
    let books = Books::open(MemoryRecords::default(), settings).unwrap();
    let mut ledger = Ledger { books, ..Ledger::empty() };
    ledger.send("coordinator/1", registered("dc-1", "uk"));
    ledger.send("coordinator/1", registered("st-1", "uk"));
    ledger.send("node/dc-1", received("R1", "A", 10, 1_000));
    let order = ordered("O1", wire::PaymentTerms::OnShipment, &[("A", 4, vat_price(40_000, 0, 0))]);
    ledger.send("coordinator/1", order);
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 4)]));
    let refunds =
        [("kept", false, false), ("kept-approved", false, true), ("back", true, false), ("back-approved", true, true)];
    for (total, (id, with_return, approved)) in (1..).zip(refunds) {
        let Fact::RefundCommitted(mut fact) = committed(id, "O1", 1, total, (10_000, 2_000), with_return) else {
            unreachable!("a refund")
        };
        fact.people = Some(people(approved));
        ledger.send("coordinator/1", Fact::RefundCommitted(fact));
    }
    assert!(ledger.reasons().is_empty(), "{:?}", ledger.reasons());
    let office = ledger.books.records().office.values();
    let found = office.filter_map(|record| match record {
        OfficeRecord::JudgedRefund(refund) => Some(refund.clone()),
        _ => None,
    });
    found.collect()
}

#[test]
fn those_that_somebody_may_ask_about_are_remembered() {
    let found = judged(practice::PRESENT);
    let shown: Vec<_> = found
        .iter()
        .map(|refund| (refund.refund_id.as_str(), refund.with_return, refund.approved_by.as_str(), refund.amount_minor))
        .collect();
    assert_eq!(
        shown,
        [
            ("back-approved", true, "dana", 12_000),
            ("kept", false, "", 12_000),
            ("kept-approved", false, "dana", 12_000)
        ]
    );
    assert!(found.iter().all(|refund| refund.asked_by == "system/till" && refund.cashier == "maya"));
}

/// Recomputing the books of an earlier release leaves them unchanged.
#[test]
fn earlier_books_do_not_keep_them() {
    assert!(judged(practice::CREDIT_APPROVALS).is_empty());
}
