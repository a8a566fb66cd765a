//! Tests receipt reversals: how many units may be reversed, which units, and how the node reports them.

use crate::common;

use common::*;
use stockmesh_node_core::command::*;
use stockmesh_node_core::site::{Asked, Condition, ExceptionId, Issued, Label, UnitGroup};
use stockmesh_node_core::{Answer, GrantPolicy, Item, fold};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{ReceiptDecision, ReceiptKind, ReversalReason};
use stockmesh_types::{Currency, Money, Quantity, Reason, Reject};

const KEEP_ALL: GrantPolicy = GrantPolicy { floor: 1_000, walk_in_reserve: 0 };

fn label(text: &str) -> Label {
    Label::new(text, "label").unwrap()
}

fn serials(numbers: &[&str]) -> Vec<UnitGroup> {
    let quantity = Quantity::try_from(numbers.len()).unwrap();
    vec![UnitGroup { serials: numbers.iter().map(|n| label(n)).collect(), ..UnitGroup::plain(quantity) }]
}

/// A: plain; S: with serial numbers.
fn node(policy: GrantPolicy) -> TestNode {
    let mut node = TestNode::new(policy);
    node.range("A");
    let attributes = Some(wire::ItemAttributes { track_serials: true, ..Default::default() });
    node.follow(Work::RangeItem { item: key("S").item, details: Item { attributes, ..Item::default() } }).unwrap();
    node
}

fn came(id: &str, item: &str, quantity: Quantity, minor: i64, units: Vec<UnitGroup>) -> ReceiveStock {
    let cost = Money { currency: Currency::new("GBP").unwrap(), minor };
    let line = ReceiptLine::plain(key(item), quantity, ReceivedCondition::Sellable, cost);
    ReceiveStock {
        receipt_id: doc(id),
        kind: ReceiptKind::PurchaseOrder,
        reference: "7".into(),
        lines: vec![ReceiptLine { units, ..line }],
        inbound: None,
    }
}

fn back(receipt: &str, item: &str, quantity: Option<Quantity>, units: Vec<UnitGroup>) -> ReverseReceipt {
    let quantity = quantity.map(Asked::base);
    ReverseReceipt {
        reversal_id: doc("rev"),
        receipt_id: doc(receipt),
        reason: ReversalReason::Mistake,
        lines: vec![ReversedLine { stock_key: key(item), quantity, condition: None, units }],
        reference: "typing error".into(),
        replaced: false,
        elsewhere: None,
    }
}

fn refused(node: &mut TestNode, command: ReverseReceipt) -> Reject {
    node.ask(Command::ReverseReceipt(command)).unwrap_err()
}

fn reversals(node: &TestNode) -> Vec<feed::StockWrittenOff> {
    let facts = node.facts().into_iter();
    facts.filter_map(|fact| if let Fact::StockWrittenOff(fact) = fact { Some(fact.clone()) } else { None }).collect()
}

/// po/7 with 24 of A on line 1.
fn announce(node: &mut TestNode, revision: u64, reopened: bool, received: Quantity) {
    let line = feed::InboundLine {
        line: 1,
        stock_key: Some((&key("A")).into()),
        quantity: 24,
        received_quantity: received,
        ..Default::default()
    };
    let announced = feed::InboundAnnounced {
        inbound_id: "po/7".into(),
        revision,
        kind: feed::InboundKind::PurchaseOrder.into(),
        reference: "7".into(),
        lines: vec![line],
        reopened,
        ..Default::default()
    };
    node.follow(Work::Announce(Box::new(announced))).unwrap();
}

fn received(node: &TestNode) -> Vec<(Quantity, bool)> {
    let today = stockmesh_types::LogTime(NOON).date();
    let inbounds = node.state.site().list_inbounds(None, 10, Some(&doc("po/7")), today).entries;
    inbounds.iter().map(|inbound| (inbound.lines[0].received, inbound.closed)).collect()
}

#[test]
fn a_mistyped_quantity_is_taken_back_and_its_purchase_order_waits_again() {
    let mut node = node(KEEP_ALL);
    announce(&mut node, 1, false, 0);
    node.ask(Command::ReceiveStock(came("r-1", "A", 240, 48_000, Vec::new()))).unwrap();
    assert_eq!(received(&node), [(240, false)]);
    let Ok(Answer::ReceiptReversed(answer)) =
        node.ask(Command::ReverseReceipt(back("r-1", "A", Some(216), Vec::new())))
    else {
        panic!("not reversed")
    };
    assert_eq!((answer.left, node.cell("A").on_hand, received(&node)), (24, 24, vec![(24, false)]));
    let [fact] = reversals(&node).try_into().unwrap();
    let of = fact.reversed.unwrap();
    assert_eq!((fact.movement_id.as_str(), fact.quantity), ("rev/1", 216));
    assert_eq!((of.receipt_id.as_str(), of.receipt_reference.as_str(), of.expected_again), ("r-1", "7", true));
    assert_eq!(of.cost.unwrap().minor, 43_200);
    assert_eq!((node.state.flaw(), node.reloaded() == node.state), (None, true));
    // Units that wait for a decision are not stock yet.
    for condition in [Condition::InReceiving, Condition::ReturnPending] {
        let mut command = back("r-1", "A", Some(1), Vec::new());
        command.lines[0].condition = Some(condition);
        assert_eq!(refused(&mut node, command).reason, Reason::MoveNotAllowed, "{condition:?}");
    }
    // Never more than the receipt has left.
    let reject = refused(&mut node, back("r-1", "A", Some(25), Vec::new()));
    assert_eq!(reject.reason, Reason::ExceedsReceipt);
    assert!(reject.message.contains("24 are left, 25 asked"), "{}", reject.message);
    // The receipt itself, sent again, is still the same one.
    node.ask(Command::ReceiveStock(came("r-1", "A", 240, 48_000, Vec::new()))).unwrap();
    assert_eq!(node.cell("A").on_hand, 24);
}

#[test]
fn units_that_orders_hold_or_that_were_sold_are_not_taken_back() {
    let mut node = node(GrantPolicy::default());
    node.ask(Command::ReceiveStock(came("r-1", "A", 10, 1_000, Vec::new()))).unwrap();
    node.open(1, "A", 4).unwrap();
    node.follow(take_back("A", 6)).unwrap();
    let reject = refused(&mut node, back("r-1", "A", Some(7), Vec::new()));
    assert_eq!(reject.reason, Reason::InsufficientRetained);
    assert!(reject.message.contains("10 units of A are on hand, 6 of them free of promises"), "{}", reject.message);
    node.ask(Command::ReverseReceipt(back("r-1", "A", Some(5), Vec::new()))).unwrap();
    node.ask(sale("c-1", &[("A", 1)])).unwrap();
    let reject = refused(&mut node, back("r-1", "A", None, Vec::new()));
    assert_eq!((reject.reason, node.cell("A").on_hand), (Reason::InsufficientOnHand, 4));
    assert_eq!(node.cell("A").shortfall(), 0);
}

#[test]
fn serial_numbers_that_were_scanned_by_mistake_go_and_no_others() {
    let mut node = node(KEEP_ALL);
    node.ask(Command::ReceiveStock(came("r-1", "S", 3, 300, serials(&["s1", "s2", "s9"])))).unwrap();
    node.ask(Command::ReceiveStock(came("r-2", "S", 1, 100, serials(&["s3"])))).unwrap();
    assert_eq!(refused(&mut node, back("r-1", "S", Some(1), Vec::new())).reason, Reason::SerialsRequired);
    assert_eq!(refused(&mut node, back("r-1", "S", Some(1), serials(&["s3"]))).reason, Reason::UnknownSerial);
    node.ask(Command::ReverseReceipt(back("r-1", "S", None, serials(&["s9"])))).unwrap();
    assert_eq!(node.state.site().numbered(&key("S"), Condition::Sellable), 3);
    // The rest needs no names: the receipt knows them.
    node.ask(Command::ReverseReceipt(ReverseReceipt { lines: Vec::new(), ..back("r-1", "S", None, Vec::new()) }))
        .unwrap();
    let left = node.state.site().list_serials(&key("S").item, None, 10, None).entries;
    assert_eq!(left.iter().map(|unit| unit.serial.as_str()).collect::<Vec<_>>(), ["s3"]);
    // The right number can be booked now.
    node.ask(Command::ReceiveStock(came("r-3", "S", 1, 100, serials(&["s9"])))).unwrap();
}

#[test]
fn goods_go_back_against_the_receipt_of_another_node() {
    let mut node = node(KEEP_ALL);
    node.ask(Command::ReceiveStock(came("r-1", "A", 5, 500, Vec::new()))).unwrap();
    let elsewhere = ReceivedElsewhere { node: stockmesh_types::NodeId::new("dc-9").unwrap(), purchase_order: doc("9") };
    let from_here = |quantity| ReverseReceipt {
        reason: ReversalReason::ToSupplier,
        elsewhere: Some(elsewhere.clone()),
        ..back("r-1", "A", quantity, Vec::new())
    };
    assert_eq!(refused(&mut node, from_here(None)).reason, Reason::MissingField);
    assert_eq!(refused(&mut node, from_here(Some(6))).reason, Reason::InsufficientOnHand);
    assert_eq!(
        refused(&mut node, ReverseReceipt { replaced: true, ..from_here(Some(1)) }).reason,
        Reason::InvalidValue
    );
    node.ask(Command::ReverseReceipt(from_here(Some(2)))).unwrap();
    let reversed = reversals(&node)[0].reversed.clone().unwrap();
    assert_eq!((&*reversed.receipt_node, &*reversed.receipt_reference, node.cell("A").on_hand), ("dc-9", "9", 3));
    // This node's own receipt of that number still has all five.
    assert_eq!(refused(&mut node, back("r-1", "A", Some(5), Vec::new())).reason, Reason::InsufficientOnHand);
}

#[test]
fn accepted_goods_go_back_to_their_supplier() {
    let mut node = node(KEEP_ALL);
    announce(&mut node, 1, false, 0);
    let against = |receipt: ReceiveStock| {
        let lines = receipt.lines.into_iter().map(|line| ReceiptLine { inbound_line: 1, ..line }).collect();
        Command::ReceiveStock(ReceiveStock { lines, inbound: Some(doc("po/7")), ..receipt })
    };
    node.ask(against(came("r-1", "A", 26, 2_600, Vec::new()))).unwrap();
    let to_supplier = |quantity| ReverseReceipt {
        reason: ReversalReason::ToSupplier,
        ..back("r-1", "A", Some(quantity), Vec::new())
    };
    // Two are held: a decision is what they wait for.
    assert_eq!(refused(&mut node, to_supplier(25)).reason, Reason::ExceedsReceipt);
    node.ask(Command::ResolveReceiptDifference(ResolveReceiptDifference {
        exception: ExceptionId(Issued { epoch: 1, n: 1 }),
        quantity: None,
        decision: ReceiptDecision::Accept,
        reference: String::new(),
    }))
    .unwrap();
    node.ask(Command::ReverseReceipt(to_supplier(26))).unwrap();
    let facts = reversals(&node);
    assert_eq!(facts.iter().map(|fact| fact.quantity).collect::<Vec<_>>(), [24, 2]);
    assert!(facts.iter().all(|fact| !fact.reversed.as_ref().unwrap().expected_again));
    // Goods that are not replaced are not expected again.
    assert_eq!((node.cell("A").on_hand, received(&node)), (0, vec![(26, false)]));
}

#[test]
fn an_expected_receipt_that_was_closed_is_open_again_when_the_coordinator_says_so() {
    let mut node = node(KEEP_ALL);
    announce(&mut node, 1, false, 0);
    let closed = feed::InboundClosed { inbound_id: "po/7".into(), revision: 2, reason: 1 };
    node.follow(Work::CloseInbound(closed)).unwrap();
    announce(&mut node, 3, false, 0);
    assert_eq!(received(&node), [(0, true)]);
    announce(&mut node, 4, true, 0);
    assert_eq!(received(&node), [(0, false)]);
    // A node that has forgotten it hears how much had come.
    let mut other = self::node(KEEP_ALL);
    announce(&mut other, 4, true, 20);
    assert_eq!(received(&other), [(20, false)]);
}

/// A store recovers its lost facts from other services, and knows the receipt as before.
#[test]
fn the_feed_alone_says_what_a_receipt_has_left() {
    let mut node = node(KEEP_ALL);
    node.ask(Command::ReceiveStock(came("r-1", "S", 3, 300, serials(&["s1", "s2", "s9"])))).unwrap();
    node.ask(Command::ReverseReceipt(back("r-1", "S", None, serials(&["s9"])))).unwrap();
    let mut fold = fold::Fold::new(fold::Nothing, 0);
    node.entries.iter().for_each(|entry| fold.hear(entry).unwrap());
    let folded = fold.into_changes().into_iter().find_map(|change| match change {
        stockmesh_node_core::Change::Document(_, _, stockmesh_node_core::Document::Receipt(receipt)) => Some(receipt),
        _ => None,
    });
    let folded = folded.unwrap();
    assert_eq!((folded.left(), folded.lines[0].units[0].serials.clone()), (2, vec!["s1".to_owned(), "s2".to_owned()]));
}

/// The truck turned round, so its source expects the shipped goods. In no other case may goods come from the node itself.
#[test]
fn goods_of_a_transfer_that_was_called_back_come_home() {
    let mut node = node(KEEP_ALL);
    assert_eq!(node.reason(transfer_receipt("r-1", "t-1", "dc-1", [4, 0, 0])), Some(Reason::InvalidValue));
    let line = feed::InboundLine { line: 1, stock_key: Some((&key("A")).into()), quantity: 4, ..Default::default() };
    let announced = feed::InboundAnnounced {
        inbound_id: "transfer/t-1".into(),
        revision: 5,
        kind: feed::InboundKind::Transfer.into(),
        reference: "t-1".into(),
        source_node: "dc-1".into(),
        lines: vec![line],
        ..Default::default()
    };
    node.follow(Work::Announce(Box::new(announced))).unwrap();
    node.ask(transfer_receipt("r-1", "t-1", "dc-1", [3, 1, 0])).unwrap();
    assert_eq!((node.cell("A").on_hand, node.cell("A").damaged, node.state.flaw()), (3, 1, None));
}
