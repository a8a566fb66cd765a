//! Tests reported losses: the units are not sold, the loss is booked after another person decides, and found units come back.

use stockmesh_node_core::command::*;
use stockmesh_node_core::site::{Asked, Condition};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, MoveReason};
use stockmesh_proto::node::v1::ShortPickReason;
use stockmesh_types::{Quantity, Reason};

use super::people::*;
use crate::common::*;
use crate::scenes::*;

fn stocked() -> TestNode {
    let mut node = TestNode::warehouse();
    node.receive("r-1", "A", 30);
    node
}

fn move_a(quantity: Quantity, from: Condition, to: Option<Condition>, reason: MoveReason) -> Command {
    Command::MoveStock(MoveStock {
        movement_id: doc("move"),
        stock_key: key("A"),
        quantity: Asked::base(quantity),
        from,
        to,
        reason,
        reference: "bin 7".into(),
        units: Vec::new(),
    })
}

/// Postings of finance for the facts since `n`.
fn booked(node: &TestNode, n: usize) -> Vec<(Quantity, &'static str)> {
    let booked = node.entries[n..].iter().filter_map(|entry| match entry.fact.as_ref()? {
        Fact::StockAdjusted(f) => Some((f.delta, f.reason().as_str_name())),
        Fact::StockWrittenOff(f) => Some((-f.quantity, f.reason().as_str_name())),
        Fact::AllocationDeclined(f) if f.lost_quantity > 0 => Some((-f.lost_quantity, "lost while picking")),
        _ => None,
    });
    booked.collect()
}

#[test]
fn missing_units_leave_at_once_and_are_booked_when_somebody_else_has_decided() {
    for (found, expected) in [(0, vec![(-8, "ADJUST_REASON_LOSS")]), (3, vec![(-5, "ADJUST_REASON_LOSS")]), (8, vec![])]
    {
        let mut node = stocked();
        node.open(1, "A", 9).unwrap();
        let before = node.entries.len();
        let short = short(1, 1, ShortPickReason::SomeMissing);
        let exception = exception_of(node.by(&ann(), short).unwrap());
        let cell = node.cell("A");
        assert_eq!((cell.on_hand, cell.quarantined, cell.open), (22, 8, 1), "nobody sells what is not there");
        assert_eq!(node.known(1).unwrap().lost, 8, "the coordinator finds others for the customer");
        assert_eq!(booked(&node, before), [], "the loss waits");

        let refused =
            |done: Result<_, stockmesh_types::Reject>| done.err().map(|reject: stockmesh_types::Reject| reject.reason);
        // Ann is a manager elsewhere in the day, and writes her name in capitals.
        let herself = Person { principal: user("ANN"), ..dana() };
        assert_eq!(refused(node.by(&herself, resolve(exception, Some(0)))), Some(Reason::ReviewerCounted));
        assert_eq!(refused(node.by(&dana(), resolve(exception, None))), Some(Reason::ExceptionHolds));
        assert_eq!(refused(node.by(&dana(), resolve(exception, Some(9)))), Some(Reason::NothingHeld));
        let round = move_a(1, Condition::Quarantined, Some(Condition::Sellable), MoveReason::Release);
        assert_eq!(refused(node.by(&dana(), round)), Some(Reason::ExceptionHolds));

        node.by(&dana(), resolve(exception, Some(found))).unwrap();
        let cell = node.cell("A");
        assert_eq!((cell.on_hand, cell.quarantined, cell.adjusted_total), (22 + found, 0, found - 8));
        assert_eq!(booked(&node, before), expected);
        assert_eq!(reported_units(&node), 0);
        sound(&node, "decided");
    }
}

#[test]
fn a_write_off_is_booked_as_one() {
    let mut node = stocked();
    let before = node.entries.len();
    let off = move_a(10, Condition::Sellable, None, MoveReason::WriteOff);
    let exception = exception_of(node.by(&ann(), off.clone()).unwrap());
    assert_eq!((node.cell("A").on_hand, node.cell("A").quarantined, booked(&node, before)), (20, 10, vec![]));
    node.by(&dana(), resolve(exception, Some(4))).unwrap();
    assert_eq!(booked(&node, before), [(-6, "MOVE_REASON_WRITE_OFF")]);
    assert_eq!((node.cell("A").on_hand, node.cell("A").disposed_total), (24, 6));
    // A manager needs nobody for it: the same fact as ever.
    let before = node.entries.len();
    node.by(&dana(), off).unwrap();
    assert_eq!(booked(&node, before), [(-10, "MOVE_REASON_WRITE_OFF")]);
    sound(&node, "written off");
}

#[test]
fn units_that_a_till_had_sold_before_were_not_lost() {
    let mut node = stocked();
    let loss = adjust("A", -10, AdjustReason::Loss);
    let exception = exception_of(node.by(&ann(), loss).unwrap());
    // The till sells the twenty that are left, and four more: they were in a customer's bag, not lost.
    node.ask(record("c-1", &[("A", 24)])).unwrap();
    assert_eq!((node.cell("A").on_hand, node.cell("A").sold_ahead), (0, 4));
    let before = node.entries.len();
    node.by(&dana(), resolve(exception, Some(0))).unwrap();
    let cell = node.cell("A");
    assert_eq!((cell.on_hand, cell.sold_ahead, cell.quarantined, cell.adjusted_total), (0, 0, 0, -6));
    assert_eq!(booked(&node, before), [(-6, "ADJUST_REASON_LOSS")]);
    sound(&node, "sold ahead");
}

#[test]
fn a_counter_neither_approves_nor_drops_nor_adjusts_a_difference() {
    let mut node = stocked();
    let count = counted_by(&mut node, &dana(), "A", 12);
    let approve = ReviewCount {
        count,
        decision: stockmesh_proto::node::v1::CountDecision::Approve,
        lines: Vec::new(),
        note: String::new(),
    };
    // Dana with another certificate is Dana.
    for who in [dana(), Person { principal: user("Dana"), ..dana() }] {
        for round in [
            Command::ReviewCount(approve.clone()),
            Command::CancelCount(CancelCount { count, note: String::new() }),
            adjust("A", -18, AdjustReason::Count),
            move_a(18, Condition::Sellable, None, MoveReason::WriteOff),
        ] {
            let refused = node.by(&who, round.clone()).unwrap_err();
            assert_eq!(refused.reason, Reason::ReviewerCounted, "{round:?}: {refused}");
        }
    }
    node.by(&cora(), Command::ReviewCount(approve)).unwrap();
    assert_eq!(node.cell("A").on_hand, 12);
    node.by(&dana(), adjust("A", -1, AdjustReason::Loss)).unwrap();
    sound(&node, "reviewed");
}
