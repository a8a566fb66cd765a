//! Tests counts whose figures say when the shelf was seen, reviews line by line, and other bookings of what a count has found.

use stockmesh_node_core::command::*;
use stockmesh_node_core::site::timeline::MAX_MOVEMENTS;
use stockmesh_node_core::site::{Asked, CountId, Label};
use stockmesh_node_core::{Answer, Standing};
use stockmesh_proto::feed::v1::{AdjustReason, DeclineReason, InboundAnnounced, InboundKind, InboundLine};
use stockmesh_proto::node::v1::CountDecision;
use stockmesh_types::{LogTime, Quantity, Reason};

use crate::common::*;

const ON_RECORD: Quantity = 21;
const BEFORE: i64 = NOON + 1_000;
const COUNTED: i64 = NOON + 2_000;
const AFTER: i64 = NOON + 3_000;

/// A requested count, a minute later.
fn requested(items: &[&str]) -> (TestNode, CountId) {
    let mut node = TestNode::warehouse();
    items.iter().for_each(|item| node.receive(item, item, ON_RECORD));
    let stock_keys = items.iter().map(|item| key(item)).collect();
    let request = RequestCount { stock_keys, bins: vec![], zone: Label::none(), blind: true, reference: String::new() };
    let Ok(Answer::CountRequested(answer)) = node.ask(Command::RequestCount(request)) else { panic!("no count") };
    node.now += 60_000;
    (node, answer.count.unwrap().count_id.parse().unwrap())
}

fn seen(count: CountId, line: u32, units: Quantity, time_ms: i64) -> Command {
    let (line, counted, time_ms) = (Ok(line), Some(Asked::base(units)), Some(time_ms));
    let figures = vec![CountFigure { line, counted, position_seq: None, time_ms, serials: Vec::new() }];
    Command::RecordCount(RecordCount { count, figures })
}

fn sold(id: &str, units: Quantity, time_ms: i64) -> Command {
    let Command::Sell(sell) = sale(id, &[("A", units)]) else { panic!("no sale") };
    Command::RecordSale(RecordSale {
        sale: CounterSale { sold_time_ms: Some(time_ms), ..sell.sale },
        require_cover: false,
    })
}

fn approve_but(count: CountId, lines: &[u32]) -> Command {
    let decision = CountDecision::ApproveOthers;
    Command::ReviewCount(ReviewCount { count, decision, lines: lines.to_vec(), note: String::new() })
}

fn start(count: CountId) -> Command {
    Command::StartCount(StartCount { count })
}

fn finish(count: CountId) -> Command {
    Command::FinishCount(FinishCount { count })
}

fn run(node: &mut TestNode, commands: impl IntoIterator<Item = Command>) {
    for command in commands {
        node.ask(command).unwrap();
    }
    assert_eq!((node.state.flaw(), node.reloaded() == node.state), (None, true));
}

/// A handheld's step from before the count.
fn sent_late(node: &mut TestNode, command: Command) {
    let context = node.context(None);
    let effects = node.state.handle_late(&context, Some(LogTime(BEFORE)), command, &Kept(&node.stored)).unwrap();
    node.keep(effects);
}

#[test]
fn stock_ends_as_on_the_shelf_whenever_sales_and_figures_arrive() {
    // Of 21, 3 are sold and 2 stolen. Then 16 are counted, and 2 more are sold.
    let (on_shelf, stolen) = (14, 2);
    for early in 0..=4 {
        for late in 0..=5 {
            let (mut node, count) = requested(&["A"]);
            let mut commands = vec![start(count), seen(count, 1, 16, COUNTED), finish(count), approve_but(count, &[])];
            commands.insert(early, sold("early", 3, BEFORE));
            commands.insert(late, sold("late", 2, AFTER));
            // The till sends it once more.
            commands.push(sold("early", 3, BEFORE));
            run(&mut node, commands);
            assert_eq!((node.cell("A").on_hand, node.cell("A").adjusted_total), (on_shelf, -stolen), "{early} {late}");
        }
    }
}

#[test]
fn a_backdated_sale_reverses_no_more_than_the_loss() {
    let (mut node, count) = requested(&["A"]);
    run(&mut node, [start(count), seen(count, 1, 19, COUNTED), finish(count), approve_but(count, &[])]);
    run(&mut node, [sold("first", 5, BEFORE), sold("second", 5, BEFORE)]);
    assert_eq!((node.cell("A").on_hand, node.cell("A").adjusted_total), (ON_RECORD - 10, 0));
}

#[test]
fn an_offline_step_from_before_the_count_is_no_difference() {
    let (mut node, count) = requested(&["A"]);
    sent_late(&mut node, adjust("A", -1, AdjustReason::Damage));
    for command in [start(count), seen(count, 1, ON_RECORD - 1, COUNTED), finish(count)] {
        node.ask(command).unwrap();
    }
    assert_eq!((node.state.site().count(count), node.cell("A").on_hand), (None, ON_RECORD - 1));
}

#[test]
fn the_figure_that_was_seen_last_counts() {
    let (mut node, count) = requested(&["A"]);
    run(&mut node, [start(count), seen(count, 1, 19, COUNTED), seen(count, 1, 5, BEFORE)]);
    assert_eq!(node.state.site().show_count(count).unwrap().lines[0].counted, 19);
}

#[test]
fn a_figure_from_before_the_remembered_movements_is_refused() {
    let (mut node, count) = requested(&["A"]);
    run(&mut node, (0..=MAX_MOVEMENTS).map(|_| adjust("A", 1, AdjustReason::Found)).chain([start(count)]));
    assert_eq!(node.reason(seen(count, 1, 19, COUNTED)), Some(Reason::PositionTooOld));
}

#[test]
fn an_accepted_line_is_booked_once_while_another_is_counted_again() {
    let (mut node, count) = requested(&["A", "B"]);
    let stock = |node: &TestNode| [node.cell("A").on_hand, node.cell("B").on_hand];
    run(&mut node, [start(count), seen(count, 1, 19, COUNTED), seen(count, 2, 1, COUNTED)]);
    run(&mut node, [finish(count), approve_but(count, &[2])]);
    assert_eq!(stock(&node), [19, ON_RECORD]);
    assert_eq!(node.reason(seen(count, 1, 18, AFTER)), Some(Reason::CountState));
    run(&mut node, [seen(count, 2, 20, AFTER), finish(count)]);
    assert_eq!(node.reason(approve_but(count, &[1])), Some(Reason::InvalidValue));
    run(&mut node, [approve_but(count, &[])]);
    assert_eq!(stock(&node), [19, 20]);
}

#[test]
fn units_that_were_sold_beyond_the_record_are_not_deducted_from_the_count() {
    let (mut node, count) = requested(&["A"]);
    run(&mut node, [sold("beyond", ON_RECORD + 1, BEFORE), start(count), seen(count, 1, 3, COUNTED)]);
    run(&mut node, [finish(count), approve_but(count, &[])]);
    assert_eq!((node.cell("A").on_hand, node.cell("A").sold_ahead), (3, 0));
}

#[test]
fn a_difference_that_somebody_else_books_too_takes_effect_once() {
    use AdjustReason::{Count, Damage, Found, Loss};
    let arrival = |units| receipt("delivery", &[("A", units, ReceivedCondition::Sellable)]);
    for (case, counted, other, stock) in [
        ("adjusted to the figure", 17, adjust("A", -4, Count), 17),
        ("a part of the loss", 17, adjust("A", -1, Loss), 17),
        ("more than the loss", 17, adjust("A", -5, Loss), 16),
        ("found elsewhere", 17, adjust("A", 2, Found), 19),
        ("contradicted, and approved all the same", 17, adjust("A", 2, Count), 17),
        ("the same gain", 24, adjust("A", 3, Found), 24),
        ("missed by a picker", 17, decline(1, 2, DeclineReason::NotFound), 17),
        ("left out as broken", 17, adjust("A", -4, Damage), 17),
        ("another breaks", 17, adjust("A", -1, Damage), 16),
        ("counted before it was received", 26, arrival(5), 26),
        ("another delivery", 22, arrival(5), 27),
    ] {
        // Before the figure reaches the node, before the count is finished, and in review.
        for at in 1..=3 {
            let (mut node, count) = requested(&["A", "B"]);
            node.open(1, "A", 2).unwrap();
            run(&mut node, [start(count)]);
            // B sends the count to its review.
            let mut commands = vec![seen(count, 2, 0, COUNTED), seen(count, 1, counted, COUNTED), finish(count)];
            commands.insert(at, other.clone());
            run(&mut node, commands.into_iter().chain([approve_but(count, &[])]));
            assert_eq!(node.cell("A").on_hand, stock, "{case}, at {at}");
        }
    }
}

#[test]
fn a_delivery_that_a_count_may_have_seen_is_counted_again() {
    const WEEK_MS: i64 = 7 * 86_400_000;
    let arrival = |id| receipt(id, &[("A", 5, ReceivedCondition::Sellable)]);
    let is_counted = |node: &TestNode| node.state.site().lines_counting(&key("A")).count() > 0;
    for (counted, stock, is_in_doubt) in [(26, 26, true), (25, 30, true), (21, 26, false), (19, 24, false)] {
        // Before the figure reaches the node, before the count is finished, in review, and after the approval.
        for at in 1..=4 {
            let (mut node, count) = requested(&["A", "B"]);
            let mut commands = vec![seen(count, 2, 0, COUNTED), seen(count, 1, counted, COUNTED), finish(count)];
            commands.push(approve_but(count, &[]));
            commands.insert(at, arrival("delivery"));
            run(&mut node, [start(count)].into_iter().chain(commands));
            assert_eq!((node.cell("A").on_hand, is_counted(&node)), (stock, is_in_doubt), "{counted} at {at}");
        }
    }
    let (mut node, count) = requested(&["A"]);
    run(&mut node, [start(count), seen(count, 1, 26, COUNTED), finish(count), approve_but(count, &[])]);
    node.now += WEEK_MS;
    run(&mut node, [arrival("next-week")]);
    assert_eq!((node.cell("A").on_hand, is_counted(&node)), (31, false));
}

#[test]
fn a_step_from_before_a_booked_count_reverses_the_difference_that_it_explains() {
    for (case, counted, step) in [
        ("a parcel", 19, ship("parcel", &[(1, 2)])),
        ("a breakage", 20, adjust("A", -1, AdjustReason::Damage)),
        ("a delivery", 26, receipt("delivery", &[("A", 5, ReceivedCondition::Sellable)])),
    ] {
        let (mut node, count) = requested(&["A"]);
        node.open(1, "A", 2).unwrap();
        run(&mut node, [pick(1, 2), pack(1, 2), start(count), seen(count, 1, counted, COUNTED), finish(count)]);
        run(&mut node, [approve_but(count, &[])]);
        sent_late(&mut node, step);
        run(&mut node, []);
        assert_eq!((node.cell("A").on_hand, node.cell("A").adjusted_total), (counted, 0), "{case}");
    }
}

#[test]
fn units_that_were_reported_missing_are_found_once() {
    for is_decided_first in [true, false] {
        let (mut node, count) = requested(&["A"]);
        (node.now, node.standing) = (node.now + 1, Standing::Associate);
        let Ok(Answer::Adjusted(report)) = node.ask(adjust("A", -6, AdjustReason::Loss)) else { panic!("no report") };
        (node.now, node.standing) = (node.now + 1, Standing::Manager);
        let (exception, resolution) = (report.exception_id.parse().unwrap(), String::new());
        let found = ResolveException { exception, resolution, serials: Vec::new(), found: Some(6) };
        let mut commands =
            vec![start(count), seen(count, 1, ON_RECORD, node.now), finish(count), approve_but(count, &[])];
        commands.insert(if is_decided_first { 3 } else { 4 }, Command::ResolveException(found));
        node.now += 1;
        run(&mut node, commands);
        assert_eq!((node.cell("A").on_hand, node.cell("A").adjusted_total), (ON_RECORD, 0), "{is_decided_first}");
    }
}

#[test]
fn a_surplus_that_a_transfer_owes_is_received_against_it() {
    let (mut node, count) = requested(&["A"]);
    let announced = InboundAnnounced {
        inbound_id: "transfer/T1".into(),
        revision: 1,
        kind: InboundKind::Transfer.into(),
        source_node: "store-1".into(),
        lines: vec![InboundLine { line: 1, stock_key: Some((&key("A")).into()), quantity: 5, ..Default::default() }],
        ..Default::default()
    };
    node.follow(Work::Announce(Box::new(announced))).unwrap();
    run(&mut node, [transfer_receipt("first", "T1", "store-1", [4, 0, 0])]);
    node.now += 1;
    let counted = seen(count, 1, ON_RECORD + 7, node.now);
    run(&mut node, [start(count), counted, finish(count), approve_but(count, &[])]);
    let line = node.state.site().inbound(&doc("transfer/T1")).unwrap().lines[0].clone();
    assert_eq!((node.cell("A").on_hand, line.received, node.cell("A").adjusted_total), (ON_RECORD + 7, 5, 2));
    // Somebody receives the same unit.
    run(&mut node, [transfer_receipt("again", "T1", "store-1", [1, 0, 0])]);
    assert_eq!((node.cell("A").on_hand, node.cell("A").in_receiving), (ON_RECORD + 7, 1));
}
