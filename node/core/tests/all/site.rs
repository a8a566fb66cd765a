//! Tests conditions, packs, lots, serial numbers, bins, expected receipts: each command's answer and resulting state.

mod counts;

use crate::common;

use common::*;
use stockmesh_node_core::command::*;
use stockmesh_node_core::site::units::Bin;
use stockmesh_node_core::site::{Asked, Condition, CountId, ExceptionId, Issued, Label, UnitGroup};
use stockmesh_node_core::{Answer, GrantPolicy, Item};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, MoveReason, ReceiptDecision, ReceiptKind};
use stockmesh_proto::node::v1::CountDecision;
use stockmesh_types::{BusinessDate, Currency, LogTime, Money, Quantity, Reason};

const SELLABLE: ReceivedCondition = ReceivedCondition::Sellable;

fn label(text: &str) -> Label {
    Label::new(text, "label").unwrap()
}

fn group(quantity: Quantity, lot: &str, expiry: &str, bin: &str) -> UnitGroup {
    let expiry = (!expiry.is_empty()).then(|| BusinessDate::parse(expiry).unwrap());
    UnitGroup { quantity, lot: label(lot), expiry, bin: label(bin), serials: Vec::new() }
}

fn serials(lot: &str, bin: &str, numbers: &[&str]) -> UnitGroup {
    let quantity = Quantity::try_from(numbers.len()).unwrap();
    UnitGroup { serials: numbers.iter().map(|n| label(n)).collect(), ..group(quantity, lot, "", bin) }
}

fn item(lots: bool, serials: bool) -> Item {
    let case = wire::Pack { name: "case".into(), base_units: 12 };
    let attributes = wire::ItemAttributes {
        packs: vec![case],
        track_lots: lots,
        track_serials: serials,
        shelf_life_days: if lots { 30 } else { 0 },
        ..Default::default()
    };
    Item { description: "it".into(), weight_grams: 100, attributes: Some(attributes), version: 1, ..Item::default() }
}

/// A: plain with cases of 12; L: by lot; S: with serial numbers; bins A-1 (walk 2) and A-2 (walk 1).
fn site(policy: GrantPolicy) -> TestNode {
    let mut node = TestNode::new(policy);
    for (name, details) in [("A", item(false, false)), ("L", item(true, false)), ("S", item(false, true))] {
        node.follow(Work::RangeItem { item: key(name).item, details }).unwrap();
    }
    let bin = |walk_order| Bin { zone: label("Z"), accessible: false, walk_order };
    node.ask(set_bins(vec![(label("A-1"), bin(2)), (label("A-2"), bin(1))], &[])).unwrap();
    node
}

fn set_bins(set: Vec<(Label, Bin)>, removed: &[&str]) -> Command {
    Command::SetBins(SetBins { set, removed: removed.iter().map(|bin| label(bin)).collect() })
}

fn goods(id: &str, item: &str, quantity: Quantity, condition: ReceivedCondition, units: Vec<UnitGroup>) -> Command {
    against(id, None, 0, item, quantity, condition, units)
}

fn against(
    id: &str,
    inbound: Option<&str>,
    inbound_line: u32,
    item: &str,
    quantity: Quantity,
    condition: ReceivedCondition,
    units: Vec<UnitGroup>,
) -> Command {
    let cost = inbound.is_none().then(|| Money { currency: Currency::new("EUR").unwrap(), minor: 1_000 });
    let quantity = Asked::base(quantity);
    Command::ReceiveStock(ReceiveStock {
        receipt_id: doc(id),
        kind: ReceiptKind::PurchaseOrder,
        reference: "po-1".into(),
        lines: vec![ReceiptLine { stock_key: key(item), quantity, condition, cost, inbound_line, units }],
        inbound: inbound.map(doc),
    })
}

fn moving(item: &str, quantity: Asked, from: Condition, to: Option<Condition>, reason: MoveReason) -> MoveStock {
    let reference = "note".to_owned();
    MoveStock { movement_id: doc("m"), stock_key: key(item), quantity, from, to, reason, reference, units: Vec::new() }
}

fn put_away(item: &str, quantity: Quantity, units: Vec<UnitGroup>, to: &str) -> Command {
    Command::PutAwayStock(PutAwayStock {
        movement_id: doc("p"),
        stock_key: key(item),
        quantity: Asked::base(quantity),
        condition: Condition::Sellable,
        units,
        to_bin: label(to),
    })
}

/// Lots L-1 (5, expires first), L-2 (7, later) of L; serial numbers s1 to s3 of S; 24 of A, 6 of them in A-1, 4 in A-2.
fn stocked() -> TestNode {
    let mut node = site(GrantPolicy::default());
    let lots = vec![group(7, "L-2", "2027-03-31", ""), group(5, "L-1", "2027-01-31", "A-1")];
    node.ask(goods("r-l", "L", 12, SELLABLE, lots)).unwrap();
    node.ask(goods("r-s", "S", 3, SELLABLE, vec![serials("", "", &["s1", "s2", "s3"])])).unwrap();
    node.ask(goods("r-a", "A", 24, SELLABLE, Vec::new())).unwrap();
    node.ask(put_away("A", 6, Vec::new(), "A-1")).unwrap();
    node.ask(put_away("A", 4, Vec::new(), "A-2")).unwrap();
    assert_eq!((node.state.flaw(), node.reloaded() == node.state), (None, true));
    node
}

/// Holdings as `condition lot bin units`.
fn holdings(node: &TestNode, item: &str) -> Vec<String> {
    let filter = stockmesh_node_core::site::views::HoldingFilter { item: Some(key(item).item), bin: None };
    let page = node.state.holdings(None, 100, &filter);
    let word = |number| Condition::of_wire(wire::Condition::try_from(number).unwrap()).unwrap().word();
    let show = |row: &stockmesh_proto::node::v1::Holding| {
        format!("{} {} {} {}", word(row.condition), row.lot, row.bin, row.quantity)
    };
    page.entries.iter().map(show).collect()
}

#[test]
fn which_reject_wins() {
    let case = |quantity| Asked::of_wire(0, &Some(wire::EnteredQuantity { quantity, pack: "case".into() })).unwrap();
    let base = Asked::base;
    use Condition::{Damaged, InReceiving, Quarantined, ReturnPending, Sellable};
    use MoveReason::{Damage, Quarantine, Release, WriteOff};
    let moved = |it: &str, quantity, from, to, why| Command::MoveStock(moving(it, quantity, from, to, why));
    let of_units = |it: &str, quantity, units: Vec<UnitGroup>| {
        Command::MoveStock(MoveStock { units, ..moving(it, base(quantity), Sellable, Some(Damaged), Damage) })
    };
    let (some, none) = (Some(Damaged), None);
    let cases: Vec<(&str, Command, Option<Reason>)> = vec![
        ("damage", moved("A", base(24), Sellable, some, Damage), None),
        ("two cases", moved("A", case(2), Sellable, some, Damage), None),
        ("three cases of two", moved("A", case(3), Sellable, some, Damage), Some(Reason::InsufficientOnHand)),
        ("no case of S", moved("S", case(1), Sellable, some, Damage), Some(Reason::InsufficientOnHand)),
        ("the way before the item", moved("Z", base(1), Sellable, some, Release), Some(Reason::MoveNotAllowed)),
        ("unknown item", moved("Z", base(1), Sellable, some, Damage), Some(Reason::UnknownItem)),
        ("nothing damaged", moved("A", base(1), Damaged, none, WriteOff), Some(Reason::InsufficientInCondition)),
        ("returned goods", moved("A", base(1), ReturnPending, none, WriteOff), Some(Reason::MoveNotAllowed)),
        ("held goods", moved("A", base(1), InReceiving, Some(Sellable), Release), Some(Reason::MoveNotAllowed)),
        ("write off", moved("A", base(24), Sellable, none, WriteOff), None),
        ("quarantine", moved("A", base(1), Sellable, Some(Quarantined), Quarantine), None),
        (
            "to where it is",
            moved("A", base(1), Sellable, Some(Sellable), MoveReason::Correction),
            Some(Reason::MoveNotAllowed),
        ),
        ("named fewer", of_units("A", 2, vec![group(1, "", "", "A-1")]), Some(Reason::UnitsMismatch)),
        ("named bin", of_units("A", 6, vec![group(6, "", "", "A-1")]), None),
        ("bin has fewer", of_units("A", 7, vec![group(7, "", "", "A-1")]), Some(Reason::InsufficientInPlace)),
        ("lot has fewer", of_units("L", 6, vec![group(6, "L-1", "", "")]), Some(Reason::InsufficientInPlace)),
        ("serials missing", of_units("S", 1, Vec::new()), Some(Reason::SerialsRequired)),
        ("serial unknown", of_units("S", 1, vec![serials("", "", &["s9"])]), Some(Reason::UnknownSerial)),
        ("serial", of_units("S", 1, vec![serials("", "", &["s2"])]), None),
        ("lot missing", goods("r", "L", 1, SELLABLE, Vec::new()), Some(Reason::LotRequired)),
        (
            "lot with another date",
            goods("r", "L", 1, SELLABLE, vec![group(1, "L-1", "2027-02-01", "")]),
            Some(Reason::LotConflict),
        ),
        ("lot without its date", goods("r", "L", 1, SELLABLE, vec![group(1, "L-1", "", "")]), None),
        ("lot of what has none", goods("r", "A", 1, SELLABLE, vec![group(1, "L-1", "", "")]), Some(Reason::NotTracked)),
        (
            "serials of what has none",
            goods("r", "A", 1, SELLABLE, vec![serials("", "", &["x"])]),
            Some(Reason::NotTracked),
        ),
        (
            "serial here already",
            goods("r", "S", 1, SELLABLE, vec![serials("", "", &["s1"])]),
            Some(Reason::SerialExists),
        ),
        (
            "fewer named than came",
            goods("r", "S", 2, SELLABLE, vec![serials("", "", &["s4"])]),
            Some(Reason::UnitsMismatch),
        ),
        ("unknown bin", goods("r", "A", 1, SELLABLE, vec![group(1, "", "", "B-9")]), Some(Reason::UnknownBin)),
        ("number before lot", goods("r-a", "L", 1, SELLABLE, Vec::new()), Some(Reason::DocumentIdReused)),
        ("put away to nowhere", put_away("A", 1, Vec::new(), "B-9"), Some(Reason::UnknownBin)),
        ("put away what lies in bins", put_away("A", 15, Vec::new(), "A-1"), Some(Reason::InsufficientInPlace)),
        ("put away too much", put_away("A", 25, Vec::new(), "A-1"), Some(Reason::InsufficientInPlace)),
        ("bin to bin", put_away("A", 4, vec![group(4, "", "", "A-2")], "A-1"), None),
        ("out of bins", put_away("A", 4, vec![group(4, "", "", "A-2")], ""), None),
        ("bin with goods", set_bins(Vec::new(), &["A-1"]), Some(Reason::BinNotEmpty)),
        ("no such bin", set_bins(Vec::new(), &["B-9"]), Some(Reason::UnknownBin)),
        ("loss", Command::AdjustStock(AdjustStock::plain(doc("a"), key("A"), -24, AdjustReason::Loss)), None),
        (
            "found without lot",
            Command::AdjustStock(AdjustStock::plain(doc("a"), key("L"), 1, AdjustReason::Found)),
            Some(Reason::LotRequired),
        ),
        (
            "loss without serial",
            Command::AdjustStock(AdjustStock::plain(doc("a"), key("S"), -1, AdjustReason::Loss)),
            Some(Reason::SerialsRequired),
        ),
        (
            "no such exception",
            Command::ResolveException(ResolveException {
                exception: exception(9),
                resolution: "x".into(),
                serials: Vec::new(),
                found: None,
            }),
            Some(Reason::UnknownException),
        ),
        (
            "no such receipt expected",
            Command::CloseInbound(CloseInbound { inbound: doc("po/9") }),
            Some(Reason::UnknownInbound),
        ),
        ("against nothing", against("r", Some("po/9"), 1, "A", 1, SELLABLE, Vec::new()), Some(Reason::UnknownInbound)),
    ];
    for (name, command, expected) in cases {
        let mut node = stocked();
        assert_eq!(node.reason(command), expected, "{name}");
        assert_eq!(node.state.flaw(), None, "{name}");
        assert!(node.reloaded() == node.state, "{name}: a restart gives another state");
    }
}

fn exception(n: u64) -> ExceptionId {
    ExceptionId(Issued { epoch: 1, n })
}

#[test]
fn packs_stay_known_as_they_were_entered() {
    let mut node = stocked();
    let entered = Some(wire::EnteredQuantity { quantity: 2, pack: "case".into() });
    let quantity = Asked::of_wire(0, &entered).unwrap();
    let command = moving("A", quantity, Condition::Sellable, Some(Condition::Quarantined), MoveReason::Quarantine);
    node.ask(Command::MoveStock(command)).unwrap();
    let Some(Fact::StockMoved(moved)) = node.facts().into_iter().rev().find(|fact| matches!(fact, Fact::StockMoved(_)))
    else {
        panic!("no movement")
    };
    assert_eq!((moved.quantity, moved.entered.clone(), moved.reference.as_str()), (24, entered, "note"));
    // Loose units first, then bins in walk order; their places go with them.
    let places: Vec<_> = moved.units.iter().map(|group| (group.bin.as_str(), group.quantity)).collect();
    assert_eq!(places, [("", 14), ("A-2", 4), ("A-1", 6)]);
    assert_eq!(holdings(&node, "A"), ["quarantined   14", "quarantined  A-1 6", "quarantined  A-2 4"]);
    let cell = node.cell("A");
    assert_eq!((cell.on_hand, cell.quarantined, cell.reported_shortfall), (0, 24, 24));
}

#[test]
fn lots_go_first_expired_first_and_leave_when_their_day_is_past() {
    let mut node = stocked();
    let today = LogTime(node.now).date();
    let proposed = node.propose("L", 8, today);
    let lots: Vec<_> =
        proposed.units.iter().map(|unit| (unit.lot.as_str(), unit.bin.as_str(), unit.quantity)).collect();
    assert_eq!((lots, proposed.missing), (vec![("L-1", "A-1", 5), ("L-2", "", 3)], 0));
    // The last day itself is a day of use.
    let expire = || Command::ExpireLots(ExpireLots { movement_id: doc("e") });
    for (date, left) in [("2027-01-31", 12), ("2027-02-01", 7), ("2027-02-02", 7), ("2027-04-01", 0)] {
        node.now = BusinessDate::parse(date).unwrap().days() * 86_400_000;
        node.ask(expire()).unwrap();
        assert_eq!((node.cell("L").on_hand, node.state.flaw()), (left, None), "{date}");
    }
    assert_eq!(holdings(&node, "L"), ["quarantined L-1 A-1 5", "quarantined L-2  7"]);
    let said = node.state.site().list_exceptions(None, 9, None);
    assert_eq!((said.entries.len(), said.entries[0].severity.as_str()), (2, "info"));
    let shortfall = node.cell("L").reported_shortfall;
    assert_eq!(shortfall, 12, "they were promised away");
    // Written off, nothing of the lots is left to remember.
    let off = moving("L", Asked::base(12), Condition::Quarantined, None, MoveReason::WriteOff);
    node.ask(Command::MoveStock(off)).unwrap();
    assert!(node.state.site().lot(&key("L"), &label("L-1")).is_none());
    assert_eq!((holdings(&node, "L").len(), node.cell("L").disposed_total, node.state.flaw()), (0, 12, None));
    assert!(node.reloaded() == node.state);
}

#[test]
fn a_lot_that_arrives_expired_is_never_for_sale() {
    let mut node = site(GrantPolicy::default());
    let lots = vec![group(3, "OLD", "2026-11-20", ""), group(2, "LAST-DAY", "2026-11-21", "")];
    let Ok(Answer::StockReceived(answer)) = node.ask(goods("r", "L", 5, SELLABLE, lots)) else { panic!("no receipt") };
    assert_eq!((answer.exception_ids.len(), answer.levels[0].on_hand, node.cell("L").granted), (1, 2, 2));
    let release = moving("L", Asked::base(3), Condition::Quarantined, Some(Condition::Sellable), MoveReason::Release);
    node.ask(Command::MoveStock(release)).unwrap();
    assert_eq!(holdings(&node, "L"), ["sellable LAST-DAY  2", "quarantined OLD  3"]);
    assert_eq!((node.state.flaw(), node.cell("L").granted), (None, 2));
}

#[test]
fn a_lot_without_a_date_gets_the_shelf_life_of_its_item() {
    let mut node = stocked();
    node.ask(goods("r", "L", 1, SELLABLE, vec![group(1, "L-9", "", "")])).unwrap();
    let lot = node.state.site().lot(&key("L"), &label("L-9")).unwrap();
    assert_eq!(lot.expiry, Some(LogTime(node.now).date().plus_days(30)));
}

#[test]
fn counters_lowered_without_naming_units_take_them_first_expired_first() {
    let mut node = stocked();
    node.open(1, "L", 6).unwrap();
    node.ask(ship("s-1", &[(1, 6)])).unwrap();
    assert_eq!((holdings(&node, "L"), node.state.flaw()), (vec!["sellable L-2  6".to_owned()], None));
}

/// po/7: line 1 of A at 100 minor, line 2 of 4 S without a price; `claimed` of line 1.
fn announce(node: &mut TestNode, revision: u64, quantity: Quantity, claimed: Quantity) {
    announce_of(node, revision, "A", quantity, claimed);
}

/// Like `announce`, with line 1 of `item`.
fn announce_of(node: &mut TestNode, revision: u64, item: &str, quantity: Quantity, claimed: Quantity) {
    let line = |line, item: &str, quantity, claimed_quantity, cost: Option<i64>| feed::InboundLine {
        line,
        stock_key: Some((&key(item)).into()),
        quantity,
        cost: cost.map(|minor| wire::Money { currency_code: "EUR".into(), minor }),
        claimed_quantity,
        ..Default::default()
    };
    let announced = feed::InboundAnnounced {
        inbound_id: "po/7".into(),
        revision,
        kind: feed::InboundKind::PurchaseOrder.into(),
        reference: "7".into(),
        supplier: "acme".into(),
        expected_date: "2026-11-20".into(),
        lines: vec![line(1, item, quantity, claimed, Some(100)), line(2, "S", 4, 0, None)],
        ..Default::default()
    };
    node.follow(Work::Announce(Box::new(announced))).unwrap();
}

#[test]
fn what_orders_wait_for_is_granted_with_its_receipt_before_the_counter_sees_it() {
    // A store that keeps everything for its counter.
    let mut node = site(GrantPolicy { floor: 1_000, walk_in_reserve: 0 });
    announce(&mut node, 1, 10, 6);
    let before = node.entries.len();
    node.ask(against("r-1", Some("po/7"), 1, "A", 4, SELLABLE, Vec::new())).unwrap();
    assert_eq!(node.said_since(before), ["received", "granted 4"]);
    assert_eq!(node.reason(sale("c-1", &[("A", 1)])), Some(Reason::InsufficientRetained));
    // Two of the claim are left, then the counter gets the rest.
    node.ask(against("r-2", Some("po/7"), 1, "A", 5, SELLABLE, Vec::new())).unwrap();
    assert_eq!((node.cell("A").granted, node.cell("A").retained()), (6, 3));
    node.ask(sale("c-1", &[("A", 3)])).unwrap();
    assert!(node.reloaded() == node.state);
}

#[test]
fn what_goes_beyond_or_arrives_damaged_is_held_until_it_is_decided() {
    let mut node = site(GrantPolicy { floor: 1_000, walk_in_reserve: 0 });
    announce(&mut node, 1, 10, 12);
    let damaged = ReceivedCondition::Damaged;
    node.ask(against("r-1", Some("po/7"), 1, "A", 2, damaged, Vec::new())).unwrap();
    let Ok(Answer::StockReceived(answer)) = node.ask(against("r-2", Some("po/7"), 1, "A", 11, SELLABLE, Vec::new()))
    else {
        panic!("not received")
    };
    assert_eq!(answer.exception_ids, ["x1-2"]);
    let cell = node.cell("A");
    assert_eq!((cell.on_hand, cell.damaged, cell.in_receiving, cell.granted), (8, 0, 5, 8));
    let Some(Fact::StockReceived(fact)) =
        node.facts().into_iter().rev().find(|fact| matches!(fact, Fact::StockReceived(_)))
    else {
        panic!("no receipt")
    };
    // 8 of the expected 10 after the 2 damaged ones, and 3 beyond, at the same price.
    let lines: Vec<_> =
        fact.lines.iter().map(|line| (line.quantity, line.condition, line.cost.as_ref().unwrap().minor)).collect();
    assert_eq!(lines, [(8, 1, 80), (3, 5, 30)]);
    let resolve = |n, quantity, decision| {
        let reference = String::new();
        Command::ResolveReceiptDifference(ResolveReceiptDifference {
            exception: exception(n),
            quantity,
            decision,
            reference,
        })
    };
    let by_hand = Command::ResolveException(ResolveException {
        exception: exception(1),
        resolution: String::new(),
        serials: Vec::new(),
        found: None,
    });
    assert_eq!(node.reason(by_hand), Some(Reason::ExceptionHolds));
    assert_eq!(node.reason(resolve(2, Some(4), ReceiptDecision::Accept)), Some(Reason::NothingHeld));
    node.ask(resolve(1, None, ReceiptDecision::Accept)).unwrap();
    node.ask(resolve(2, Some(1), ReceiptDecision::Accept)).unwrap();
    node.ask(resolve(2, None, ReceiptDecision::Refuse)).unwrap();
    let cell = node.cell("A");
    assert_eq!((cell.on_hand, cell.damaged, cell.in_receiving, cell.disposed_total), (9, 2, 0, 2));
    // The claim of 12 was filled by 8; the accepted one fills it further.
    assert_eq!(cell.granted, 9);
    assert_eq!(node.reason(resolve(2, None, ReceiptDecision::Refuse)), Some(Reason::UnknownException));
    assert_eq!((node.state.flaw(), node.reloaded() == node.state), (None, true));
}

#[test]
fn held_units_fill_no_claim_on_what_their_line_has_become() {
    let mut node = site(GrantPolicy { floor: 1_000, walk_in_reserve: 0 });
    node.follow(Work::RangeItem { item: key("B").item, details: item(false, false) }).unwrap();
    announce(&mut node, 1, 2, 0);
    node.ask(against("r-1", Some("po/7"), 1, "A", 5, SELLABLE, Vec::new())).unwrap();
    node.ask(Command::AdjustStock(AdjustStock::plain(doc("a-1"), key("B"), 4, AdjustReason::Found))).unwrap();
    announce_of(&mut node, 2, "B", 9, 3);
    let accept = Command::ResolveReceiptDifference(ResolveReceiptDifference {
        exception: exception(1),
        quantity: None,
        decision: ReceiptDecision::Accept,
        reference: String::new(),
    });
    node.ask(accept).unwrap();
    // Three more of A are no reason to promise any of the B that lies there for the counter.
    assert_eq!((node.cell("A").on_hand, node.cell("A").granted, node.cell("B").granted), (5, 0, 0));
    node.ask(against("r-2", Some("po/7"), 1, "B", 4, SELLABLE, Vec::new())).unwrap();
    assert_eq!(node.cell("B").granted, 3, "the claim still stands");
}

#[test]
fn what_is_missing_at_the_close_is_an_exception_and_what_comes_later_is_held() {
    let mut node = site(GrantPolicy::default());
    announce(&mut node, 1, 10, 0);
    let price = node.reason(against("r-0", Some("po/7"), 2, "S", 1, SELLABLE, vec![serials("", "", &["a"])]));
    assert_eq!(price, Some(Reason::MissingField), "line 2 has no price, and none was given");
    node.ask(against("r-1", Some("po/7"), 1, "A", 3, SELLABLE, Vec::new())).unwrap();
    let wrong = |line, item| against("r-2", Some("po/7"), line, item, 1, SELLABLE, Vec::new());
    assert_eq!(node.reason(wrong(3, "A")), Some(Reason::UnknownInboundLine));
    assert_eq!(node.reason(wrong(2, "A")), Some(Reason::UnknownInboundLine));
    let close = || Command::CloseInbound(CloseInbound { inbound: doc("po/7") });
    let Ok(Answer::InboundClosed(closed)) = node.ask(close()) else { panic!("not closed") };
    assert_eq!(closed.exception_ids.len(), 2);
    assert_eq!(node.reason(close()), Some(Reason::InboundClosed));
    node.ask(against("r-2", Some("po/7"), 1, "A", 1, SELLABLE, Vec::new())).unwrap();
    assert_eq!((node.cell("A").on_hand, node.cell("A").in_receiving), (3, 1));
    // An older revision says nothing, a newer one keeps what came.
    announce(&mut node, 1, 99, 0);
    announce(&mut node, 2, 20, 0);
    let page = node.state.site().list_inbounds(None, 9, Some(&doc("po/7")), LogTime(node.now).date());
    let line = &page.entries[0].lines[0];
    assert_eq!((line.expected, line.received, line.held, page.entries[0].closed), (20, 4, 1, true));
    assert!(node.reloaded() == node.state);
}
