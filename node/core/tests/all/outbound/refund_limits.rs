//! Tests that refunds above the limit of their caller wait for a second person, even with the link cut.

use proptest::prelude::*;
use stockmesh_node_core::Answer;
use stockmesh_node_core::command::*;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::RefundReason::Goodwill;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::node::v1::{Refund, RefundState};
use stockmesh_types::{Principal, PrincipalKind, Reason};

use crate::common::*;
use crate::scenes::*;

fn limit(minor: i64) -> Option<wire::RefundLimit> {
    Some(wire::RefundLimit { minor, ..Default::default() })
}

fn ask(id: &str, paid: Option<i64>, minor: i64) -> Command {
    let Command::RequestRefund(asked) = refund(id, Goodwill, None, paid.map(|minor| (minor, Tender::Cash))) else {
        unreachable!("a refund")
    };
    Command::RequestRefund(RequestRefund { limit: limit(minor), cashier: "maya".into(), ..asked })
}

fn approve(id: &str, kept_limit: Option<wire::RefundLimit>) -> Command {
    Command::ApproveRefund(ApproveRefund { refund_id: doc(id), kept_limit, returned_limit: limit(0) })
}

fn shown(node: &TestNode, id: &str) -> Refund {
    node.state.refund(&doc(id), &Kept(&node.stored)).unwrap()
}

fn is(node: &mut TestNode, kind: PrincipalKind, id: &str) {
    node.principal = Principal { kind, id: id.into() };
}

#[test]
fn a_refund_that_a_till_may_not_pay_alone_is_paid_when_another_person_approved_it() {
    let mut node = store();
    is(&mut node, PrincipalKind::System, "till");
    let Answer::RefundRequested(answer) = node.ask(ask("rf-1", Some(600), 500)).unwrap() else { panic!("no refund") };
    assert_eq!(answer.refund.unwrap().state(), RefundState::WaitingForApproval);
    assert!(!node.facts().iter().any(|fact| matches!(fact, Fact::RefundPaidOffline(_))), "nothing is paid");
    let waiting = node.state.pending_refunds(None, 9, &Kept(&node.stored)).found;
    assert_eq!((waiting.len(), waiting[0].amount_minor, waiting[0].pay_offline), (1, 600, true));
    // Not by the till itself, by the cashier, or by somebody whose own limit is no higher.
    assert_eq!(node.reason(approve("rf-1", None)), Some(Reason::SamePerson));
    is(&mut node, PrincipalKind::User, "Maya");
    assert_eq!(node.reason(approve("rf-1", None)), Some(Reason::SamePerson));
    is(&mut node, PrincipalKind::User, "dana");
    assert_eq!(node.reason(approve("rf-1", limit(599))), Some(Reason::RefundNeedsApproval));
    node.ask(approve("rf-1", limit(600))).unwrap();
    let paid = shown(&node, "rf-1");
    assert_eq!(paid.state(), RefundState::PaidOffline);
    let Some(Fact::RefundPaidOffline(fact)) = node.facts().pop().cloned() else { panic!("it is paid") };
    assert_eq!((fact.amount_minor, fact.people.as_ref()), (600, paid.people.as_ref()));
    let people = fact.people.unwrap();
    let names = [people.asked_by.unwrap().id, people.cashier, people.approved_by.unwrap().id];
    assert_eq!(names, ["till", "maya", "dana"]);
    assert_eq!(node.reason(approve("rf-1", None)), Some(Reason::RefundNotPending), "it is paid once");
    assert!(node.state.pending_refunds(None, 9, &Kept(&node.stored)).found.is_empty());
    sound(&node, "refunds");
}

#[test]
fn a_rejected_refund_is_never_paid() {
    let mut node = store();
    node.ask(ask("rf-1", Some(600), 500)).unwrap();
    is(&mut node, PrincipalKind::User, "dana");
    node.ask(Command::RejectRefund(RejectRefund { refund_id: doc("rf-1"), note: "no receipt".into() })).unwrap();
    let refund = shown(&node, "rf-1");
    assert_eq!(
        (refund.state(), refund.refused_because.as_str()),
        (RefundState::Refused, "rejected by dana: no receipt")
    );
    assert_eq!(node.reason(approve("rf-1", None)), Some(Reason::RefundNotPending));
    assert_eq!(node.reason(approve("rf-9", None)), Some(Reason::UnknownRefund));
}

#[test]
fn an_owner_who_decides_alone_approves_their_own_refund() {
    let mut node = store();
    is(&mut node, PrincipalKind::User, "maya");
    node.ask(ask("rf-1", Some(600), 500)).unwrap();
    assert_eq!(node.reason(approve("rf-1", None)), Some(Reason::SamePerson));
    node.standing = stockmesh_node_core::Standing::Owner;
    node.ask(approve("rf-1", None)).unwrap();
    assert_eq!(shown(&node, "rf-1").state(), RefundState::PaidOffline);
}

#[test]
fn where_the_coordinator_knows_the_amount_it_says_that_a_refund_waits() {
    let mut node = store();
    is(&mut node, PrincipalKind::User, "ann");
    node.ask(ask("rf-1", None, 500)).unwrap();
    let asked = |node: &TestNode| match node.facts().pop().cloned() {
        Some(Fact::RefundRequested(fact)) => fact,
        other => panic!("nothing is asked: {other:?}"),
    };
    let first = asked(&node);
    assert_eq!((first.quantity, first.limited_quantity, first.limit), (0, 1, limit(500)), "an old group refuses it");
    let decided = |approved: bool, reason: Reason| {
        let reason = if approved { String::new() } else { reason.code().to_owned() };
        let amount = Some(wire::Money { currency_code: "EUR".into(), minor: 700 });
        let decided = feed::RefundDecided { refund_id: "rf-1".into(), approved, amount, reason, ..Default::default() };
        Work::DecideRefund(decided)
    };
    node.follow(decided(false, Reason::RefundNeedsApproval)).unwrap();
    assert_eq!(
        (shown(&node, "rf-1").state(), shown(&node, "rf-1").amount_minor),
        (RefundState::WaitingForApproval, 700)
    );
    assert_eq!(node.reason(approve("rf-1", None)), Some(Reason::SamePerson));
    is(&mut node, PrincipalKind::User, "dana");
    node.ask(approve("rf-1", None)).unwrap();
    let second = asked(&node);
    assert_eq!((second.quantity, second.limit, second.amount_minor), (1, None, 0));
    assert_eq!(second.people.unwrap().approved_by.unwrap().id, "dana");
    node.follow(decided(true, Reason::NotAllowed)).unwrap();
    assert_eq!(shown(&node, "rf-1").state(), RefundState::Committed);
    // It counts against the next one.
    let Answer::RefundRequested(answer) = node.ask(ask("rf-2", Some(1), 700)).unwrap() else { panic!("no refund") };
    assert_eq!(answer.refund.unwrap().refunded_before_minor, 700);
    sound(&node, "refunds");
}

#[test]
fn a_group_that_cannot_count_limits_says_what_helps() {
    let mut node = store();
    node.ask(ask("rf-1", None, 500)).unwrap();
    let reason = Reason::QuantityNotPositive.code().to_owned();
    let decided = feed::RefundDecided { refund_id: "rf-1".into(), reason, ..Default::default() };
    node.follow(Work::DecideRefund(decided)).unwrap();
    let refund = shown(&node, "rf-1");
    assert_eq!(refund.state(), RefundState::Refused);
    assert!(refund.refused_because.contains("feature level 4"), "{}", refund.refused_because);
}

proptest! {
    /// With the link cut, a caller refunds no more of an order than their limit, however the refund is split.
    #[test]
    fn a_refund_in_parts_is_no_way_around_a_limit(most in 0i64..900, parts in prop::collection::vec(1i64..300, 1..12)) {
        let mut node = store();
        for (n, part) in parts.into_iter().enumerate() {
            // Beyond the node's limit of a day it is refused.
            let _ = node.ask(ask(&format!("rf-{n}"), Some(part), most));
        }
        let paid = node.facts().into_iter().map(|fact| match fact {
            Fact::RefundPaidOffline(fact) => fact.amount_minor,
            _ => 0,
        });
        prop_assert!(paid.sum::<i64>() <= most);
    }
}
