//! Tests limits on changes to the value of stock. Every kind of caller tries every such command, with more units than one person may correct.
//!
//! The random histories check that no command is missing here. They fail when a command lets an outsider change the value of stock.

mod losses;
mod people;

use people::*;
use stockmesh_node_core::command::*;
use stockmesh_node_core::site::{Asked, Condition};
use stockmesh_proto::feed::v1::{
    AdjustReason, DeclineReason, Disposition, DispositionOutcome, MoveReason, ReceiptDecision, ReceiptKind,
    ReversalReason,
};
use stockmesh_proto::node::v1::{CountDecision, ShortPickReason};
use stockmesh_types::{Quantity, Reason};

/// More units than one person may correct in a day.
const MANY: Quantity = 10;

/// Outcome of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    /// It takes effect.
    Done,
    /// Its units leave sellable stock, and a manager decides about the loss.
    Reported,
    /// It is refused.
    No(Reason),
}

use Outcome::{Done, No, Reported};

use crate::common::*;
use crate::scenes::*;

const OUTSIDER: Outcome = No(Reason::NotAllowed);
const MANAGER: Outcome = No(Reason::NeedsManager);
const COUNTED: Outcome = No(Reason::ReviewerCounted);

/// The store of `scenes` with many more A. Ten each are damaged, quarantined, to pick for o-20, sold as c-10, and returned as ret-10. cora counted A,
/// and somebody else must review the count. Ten B were reported lost, and a transfer has one excess unit.
fn site() -> (TestNode, CountId, ExceptionId, ExceptionId) {
    let mut node = store();
    node.receive("r-10", "A", 200);
    node.receive("r-11", "B", 200);
    node.open(20, "A", MANY).unwrap();
    node.ask(moved(Condition::Sellable, Some(Condition::Damaged), MoveReason::Damage)).unwrap();
    node.ask(moved(Condition::Sellable, Some(Condition::Quarantined), MoveReason::Quarantine)).unwrap();
    node.follow(take_back("B", 2 * MANY)).unwrap();
    node.ask(sale("c-10", &[("B", MANY)])).unwrap();
    node.ask(return_goods("ret-10", "A", MANY)).unwrap();
    node.ask(return_goods("ret-20", "A", MANY)).unwrap();
    node.ask(inspect("ret-20", MANY, Disposition::Refurbish)).unwrap();
    let held = exception_of(node.ask(transfer("tr-9", "dc-2", 1, 0, 0)).unwrap());
    let count = counted_by(&mut node, &cora(), "A", 7);
    let reported = exception_of(node.by(&ann(), adjust("B", -MANY, AdjustReason::Loss)).unwrap());
    (node, count, held, reported)
}

fn moved(from: Condition, to: Option<Condition>, reason: MoveReason) -> Command {
    Command::MoveStock(MoveStock {
        movement_id: doc("move"),
        stock_key: key("A"),
        quantity: Asked::base(MANY),
        from,
        to,
        reason,
        reference: String::new(),
        units: Vec::new(),
    })
}

fn opening() -> Command {
    let Command::ReceiveStock(receipt) = receipt("new", &[("A", MANY, ReceivedCondition::Sellable)]) else {
        unreachable!("a receipt receives")
    };
    Command::ReceiveStock(ReceiveStock { kind: ReceiptKind::OpeningStock, ..receipt })
}

fn reversed() -> Command {
    let lines = vec![ReversedLine {
        stock_key: key("A"),
        quantity: Some(Asked::base(MANY)),
        condition: None,
        units: Vec::new(),
    }];
    Command::ReverseReceipt(ReverseReceipt {
        reversal_id: doc("rev"),
        receipt_id: doc("r-10"),
        reason: ReversalReason::Mistake,
        lines,
        reference: String::new(),
        replaced: false,
        elsewhere: None,
    })
}

fn finished(outcome: DispositionOutcome) -> Command {
    let Command::FinishDisposition(finish) = finish("fin", Disposition::Refurbish, MANY, outcome) else {
        unreachable!("finish finishes")
    };
    Command::FinishDisposition(FinishDisposition { return_id: doc("ret-20"), ..finish })
}

#[test]
fn nobody_goes_round_the_guards_of_stock() {
    use Condition::{Damaged, Quarantined, Sellable};
    let (_, count, held, reported) = site();
    let review = |decision| Command::ReviewCount(ReviewCount { count, decision, lines: vec![], note: String::new() });
    let difference = Command::ResolveReceiptDifference(ResolveReceiptDifference {
        exception: held,
        quantity: None,
        decision: ReceiptDecision::Accept,
        reference: String::new(),
    });
    // An associate, an operator, a system with every role, and a manager who counted A.
    let table: Vec<(&str, Command, [Outcome; 4])> = vec![
        ("a loss", adjust("A", -MANY, AdjustReason::Loss), [Reported, OUTSIDER, Reported, COUNTED]),
        ("a loss as a count", adjust("A", -MANY, AdjustReason::Count), [Reported, OUTSIDER, Reported, COUNTED]),
        ("damage", adjust("A", -MANY, AdjustReason::Damage), [Done, OUTSIDER, Done, Done]),
        ("a find", adjust("A", MANY, AdjustReason::Found), [MANAGER, OUTSIDER, MANAGER, COUNTED]),
        ("a write-off", moved(Sellable, None, MoveReason::WriteOff), [Reported, OUTSIDER, Reported, COUNTED]),
        ("internal use", moved(Sellable, None, MoveReason::InternalUse), [Reported, OUTSIDER, Reported, COUNTED]),
        ("a write-off of damage", moved(Damaged, None, MoveReason::WriteOff), [MANAGER, OUTSIDER, MANAGER, COUNTED]),
        ("to damaged", moved(Sellable, Some(Damaged), MoveReason::Damage), [Done, OUTSIDER, Done, Done]),
        ("a release", moved(Quarantined, Some(Sellable), MoveReason::Release), [MANAGER, OUTSIDER, MANAGER, COUNTED]),
        ("a rework", moved(Damaged, Some(Sellable), MoveReason::Rework), [MANAGER, OUTSIDER, MANAGER, COUNTED]),
        ("a decline", decline(20, MANY, DeclineReason::NotFound), [Reported, OUTSIDER, Reported, Done]),
        ("a decline of damage", decline(20, MANY, DeclineReason::Damaged), [Done, OUTSIDER, Done, Done]),
        ("a short pick", short(20, 0, ShortPickReason::NothingThere), [Reported, OUTSIDER, Reported, Done]),
        ("a rejected order", reject("o-20", DeclineReason::NotFound), [Reported, OUTSIDER, Reported, Done]),
        ("a worthless return", inspect("ret-10", MANY, Disposition::WriteOff), [MANAGER, OUTSIDER, MANAGER, Done]),
        ("what was refurbished in vain", finished(DispositionOutcome::WrittenOff), [MANAGER, OUTSIDER, MANAGER, Done]),
        ("what was refurbished", finished(DispositionOutcome::Refurbished), [Done, OUTSIDER, Done, Done]),
        ("opening stock", opening(), [MANAGER, OUTSIDER, MANAGER, Done]),
        (
            "a mistyped receipt",
            receipt("new", &[("A", 1_000_000, ReceivedCondition::Sellable)]),
            [MANAGER, MANAGER, MANAGER, Done],
        ),
        ("a receipt taken back", reversed(), [MANAGER, OUTSIDER, MANAGER, COUNTED]),
        ("a void", void("c-10", &[("B", MANY)]), [MANAGER, OUTSIDER, Done, Done]),
        ("units of a transfer that are too many", difference, [MANAGER, OUTSIDER, MANAGER, Done]),
        ("a count's approval", review(CountDecision::Approve), [MANAGER, OUTSIDER, MANAGER, COUNTED]),
        ("another count", review(CountDecision::Recount), [MANAGER, OUTSIDER, MANAGER, COUNTED]),
        (
            "a count's end",
            Command::CancelCount(CancelCount { count, note: String::new() }),
            [MANAGER, OUTSIDER, MANAGER, COUNTED],
        ),
        ("a reported loss", resolve(reported, Some(0)), [MANAGER, OUTSIDER, MANAGER, Done]),
    ];
    let mut wrong = Vec::new();
    for (what, command, expected) in table {
        for (who, expected) in [ann(), ops(), robot(), cora()].iter().zip(expected) {
            let (mut node, ..) = site();
            let (before, open) = (worth(&node), open_exceptions(&node));
            let outcome = match node.by(who, command.clone()) {
                Err(reject) => No(reject.reason),
                Ok(_) if worth(&node) == before && reported_units(&node) == reported_units(&site().0) + MANY => {
                    Reported
                }
                Ok(_) => Done,
            };
            if outcome != expected {
                wrong.push(format!("{what} by {}: {outcome:?} instead of {expected:?}", who.principal));
            }
            if outcome == Reported {
                assert_eq!(open_exceptions(&node), open + 1, "{what}");
            }
            sound(&node, what);
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn after_a_recovery_people_of_the_site_say_what_is_there() {
    for (who, refused) in [
        (ann(), Some(Reason::NeedsManager)),
        (ops(), Some(Reason::NotAllowed)),
        (robot(), Some(Reason::NeedsManager)),
        (dana(), None),
    ] {
        let mut node = store();
        let audit = Some(stockmesh_node_core::recovery::Audit { begun: true, ..Default::default() });
        node.state.absorb(stockmesh_node_core::Change::Meta(stockmesh_node_core::Meta { audit, ..node.state.meta() }));
        let counted = AuditStock { count_id: doc("audit"), stock_key: key("A"), sellable: 1 };
        let done = node.by(&who, Command::AuditStock(counted));
        assert_eq!(done.err().map(|reject| reject.reason), refused, "{}", who.principal);
    }
}

#[test]
fn a_person_corrects_a_little_each_day_and_a_kilogram_counts_as_a_unit() {
    let mut node = store();
    node.receive("r-10", "A", 50);
    let reason =
        |done: Result<_, stockmesh_types::Reject>| done.err().map(|reject: stockmesh_types::Reject| reject.reason);
    node.by(&ann(), adjust("A", -3, AdjustReason::Loss)).unwrap();
    assert_eq!(reported_units(&node), 0, "three are hers to book");
    node.by(&ann(), adjust("W", -1_400, AdjustReason::Loss)).unwrap();
    assert_eq!(reported_units(&node), 0, "1.4 kg are two units");
    // Her name is hers however it is written, and so is her day.
    node.by(&Person { principal: user("Ann"), ..ann() }, adjust("A", -1, AdjustReason::Loss)).unwrap();
    assert_eq!(reported_units(&node), 1);
    assert_eq!(reason(node.by(&ann(), adjust("A", 1, AdjustReason::Found))), Some(Reason::NeedsManager));
    node.by(&robot(), adjust("A", -5, AdjustReason::Loss)).unwrap();
    assert_eq!(reported_units(&node), 1, "another one has a day of their own");
    let restarted = node.reloaded();
    assert_eq!(restarted.outbound(), node.state.outbound(), "a restart forgets nothing");
    node.now += 24 * HOUR;
    node.by(&ann(), adjust("A", 5, AdjustReason::Found)).unwrap();
    sound(&node, "the next day");
}
