//! Test fixture: one node with every state that could make a command fail.

use stockmesh_node_core::Answer;
use stockmesh_node_core::allocation::Handling;
use stockmesh_node_core::command::*;
use stockmesh_node_core::site::{Asked, Bin, CountId, ExceptionId, Issued, Label, UnitGroup};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::ReceiptKind;
use stockmesh_types::{BusinessDate, Currency, Money};

use crate::common::*;
use crate::scenes::*;

pub fn label(text: &str) -> Label {
    Label::new(text, "label").unwrap()
}

pub fn group(quantity: i64, lot: &str, expiry: &str, bin: &str, serials: &[&str]) -> UnitGroup {
    UnitGroup {
        quantity,
        lot: label(lot),
        expiry: (!expiry.is_empty()).then(|| BusinessDate::parse(expiry).unwrap()),
        bin: label(bin),
        serials: serials.iter().map(|serial| label(serial)).collect(),
    }
}

pub fn euros(minor: i64) -> Money {
    Money { currency: Currency::new("EUR").unwrap(), minor }
}

pub fn line(item: &str, quantity: i64, units: Vec<UnitGroup>) -> ReceiptLine {
    ReceiptLine { units, ..ReceiptLine::plain(key(item), quantity, ReceivedCondition::Sellable, euros(100)) }
}

pub fn receive(id: &str, inbound: Option<&str>, lines: Vec<ReceiptLine>) -> Command {
    Command::ReceiveStock(ReceiveStock {
        receipt_id: doc(id),
        kind: ReceiptKind::PurchaseOrder,
        reference: String::new(),
        lines,
        inbound: inbound.map(doc),
    })
}

pub fn issued(n: u64) -> Issued {
    Issued { epoch: 1, n }
}

pub fn exception(n: u64) -> ExceptionId {
    ExceptionId(issued(n))
}

/// A node from which independent copies are made.
pub struct Scene(TestNode);

/// Counts of the scene: one requested, one being counted, one in review.
pub const ASKED: CountId = CountId(Issued { epoch: 1, n: 1 });
pub const COUNTING: CountId = CountId(Issued { epoch: 1, n: 2 });
pub const IN_REVIEW: CountId = CountId(Issued { epoch: 1, n: 3 });
/// Exceptions: of the count in review, and one that holds two units of A.
pub const OF_COUNT: u64 = 4;
pub const HOLDING: u64 = 5;

pub fn request_count(item: &str, bin: &str) -> Command {
    Command::RequestCount(RequestCount {
        stock_keys: if item.is_empty() { Vec::new() } else { vec![key(item)] },
        bins: if bin.is_empty() { Vec::new() } else { vec![label(bin)] },
        zone: Label::none(),
        blind: false,
        reference: String::new(),
    })
}

pub fn figure(line: u32, counted: i64) -> CountFigure {
    CountFigure {
        line: Ok(line),
        counted: Some(Asked::base(counted)),
        position_seq: None,
        time_ms: None,
        serials: Vec::new(),
    }
}

pub fn record_count(count: CountId, figures: Vec<CountFigure>) -> Command {
    Command::RecordCount(RecordCount { count, figures })
}

pub fn stage_as(id: &str, order: &str, ready: Option<i64>, expires: Option<i64>) -> Command {
    Command::StagePickup(StagePickup {
        pickup_id: doc(id),
        order_id: doc(order),
        ready_time_ms: ready,
        expires_time_ms: expires,
        code: "123456".into(),
        salt: b"salt".to_vec(),
        desk_code: None,
    })
}

/// The store of `scenes`, with additions. Bins. Lots of L: one on its last day, then L-1 and L-2. Serial numbers of S: s1 and
/// s2. Expected receipts: po/1 (3 of A with a price, 2 of L without), po/2 (closed), transfer/tr-5. Orders: o-6 on hold, o-7 with a pickup that is
/// not ready, o-8 with a locked pickup, o-9 of L, o-10 of S. Sales: c-2 voided, c-3 with returned goods.
pub fn everything() -> Scene {
    let mut node = store();
    let tracked =
        |lots, serials| wire::ItemAttributes { track_lots: lots, track_serials: serials, ..Default::default() };
    range_with(&mut node, "L", tracked(true, false));
    range_with(&mut node, "S", tracked(false, true));
    node.principal = stockmesh_types::Principal { kind: stockmesh_types::PrincipalKind::User, id: "ann".into() };
    let bin = |walk_order| Bin { zone: label("Z"), accessible: false, walk_order };
    let set = vec![(label("A-1"), bin(1)), (label("A-2"), bin(2))];
    node.ask(Command::SetBins(SetBins { set, removed: Vec::new() })).unwrap();
    let lots = vec![
        group(9, "L-1", "2027-01-31", "A-1", &[]),
        group(9, "L-2", "2027-03-31", "", &[]),
        group(2, "OVER", "2026-11-21", "", &[]),
    ];
    node.ask(receive("r-l", None, vec![line("L", 20, lots)])).unwrap();
    node.ask(receive(
        "r-s",
        None,
        vec![line("S", 9, vec![group(9, "", "", "", &["s1", "s2", "s3", "s4", "s5", "s6", "s7", "s8", "s9"])])],
    ))
    .unwrap();
    // Counts: numbers 1 to 3; the third differs by three of B.
    node.ask(request_count("KIT", "")).unwrap();
    node.ask(request_count("ADULT", "")).unwrap();
    node.ask(request_count("B", "")).unwrap();
    node.ask(Command::StartCount(StartCount { count: COUNTING })).unwrap();
    node.ask(Command::StartCount(StartCount { count: IN_REVIEW })).unwrap();
    node.ask(record_count(IN_REVIEW, vec![figure(1, 1)])).unwrap();
    let finished = node.ask(Command::FinishCount(FinishCount { count: IN_REVIEW })).unwrap();
    assert!(matches!(finished, Answer::CountFinished(_)));
    announce(&mut node);
    node.ask(receive(
        "r-over",
        Some("po/1"),
        vec![ReceiptLine { inbound_line: 1, cost: None, ..line("A", 5, Vec::new()) }],
    ))
    .unwrap();
    node.ask(Command::CloseInbound(CloseInbound { inbound: doc("po/2") })).unwrap();
    assert!(node.state.site().exception(exception(HOLDING)).unwrap().held.is_some());
    for (n, item) in [(6, "A"), (7, "A"), (8, "A"), (9, "L"), (10, "S")] {
        node.open(n, item, 1).unwrap();
    }
    node.ask(ship("s-left", &[(2, 1)])).unwrap();
    node.ask(hold("o-6")).unwrap();
    node.ask(pick(7, 1)).unwrap();
    node.ask(pick(8, 1)).unwrap();
    node.ask(stage_as("p-7", "o-7", Some(NOON + HOUR), None)).unwrap();
    node.ask(stage("p-8", "o-8")).unwrap();
    (0..5).for_each(|n| drop(node.ask(hand_over("p-8", &format!("00000{n}"), true)).unwrap()));
    node.ask(sale("c-2", &[("A", 1)])).unwrap();
    node.ask(Command::VoidSale(VoidSale {
        void_id: doc("v-2"),
        sale: till("c-2", "A", 1),
        reason: String::new(),
        terms: Default::default(),
    }))
    .unwrap();
    node.ask(sale("c-3", &[("A", 1)])).unwrap();
    node.ask(counter_return("cr-3", "c-3", 1, None)).unwrap();
    node.ask(transfer("tr-9", "dc-2", 1, 0, 0)).unwrap();
    let fetched = Handling { plan: Some(feed::ShipmentPlan::default()), ..Handling::default() };
    open_with(&mut node, 11, "W", 1, fetched);
    // Serial number s9 left for o-12, and a brick came back.
    node.open(12, "S", 1).unwrap();
    node.ask(ship_units("s-12", 12, 1, vec![group(1, "", "", "", &["s9"])])).unwrap();
    node.ask(back_of("ret-12", "o-12", "S", &["brick"])).unwrap();
    assert_eq!(node.state.flaw(), None);
    Scene(node)
}

pub fn till(id: &str, item: &str, quantity: i64) -> CounterSale {
    let Command::Sell(Sell { sale, .. }) = sale(id, &[(item, quantity)]) else { unreachable!("a sale is a sale") };
    CounterSale { sold_time_ms: Some(NOON), ..sale }
}

fn announce(node: &mut TestNode) {
    let line = |line, item: &str, quantity, cost: Option<i64>| feed::InboundLine {
        line,
        stock_key: Some((&key(item)).into()),
        quantity,
        cost: cost.map(|minor| wire::Money { currency_code: "USD".into(), minor }),
        ..Default::default()
    };
    for (id, kind, lines) in [
        ("po/1", feed::InboundKind::PurchaseOrder, vec![line(1, "A", 3, Some(300)), line(2, "L", 2, None)]),
        ("po/2", feed::InboundKind::PurchaseOrder, vec![line(1, "A", 0, None)]),
        ("transfer/tr-5", feed::InboundKind::Transfer, vec![line(1, "A", 3, None)]),
    ] {
        node.follow(Work::Announce(Box::new(feed::InboundAnnounced {
            inbound_id: id.into(),
            revision: 1,
            kind: kind.into(),
            lines,
            ..Default::default()
        })))
        .unwrap();
    }
}

impl Scene {
    pub fn copy(&self) -> TestNode {
        let Self(node) = self;
        TestNode {
            state: node.state.clone(),
            policy: node.policy,
            stored: node.stored.clone(),
            entries: node.entries.clone(),
            now: node.now,
            principal: node.principal.clone(),
            standing: node.standing,
            requests: node.requests,
        }
    }
}
