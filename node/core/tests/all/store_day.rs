//! Tests a store's day with phones and yoghurt: goods keep their serial number, lot and price when they are sold, returned and requested again.

use crate::common;

use common::*;
use stockmesh_node_core::command::*;
use stockmesh_node_core::outbound::Rules;
use stockmesh_node_core::site::{Asked, Condition, ExceptionId, Issued, Label, SiteChange, UnitGroup};
use stockmesh_node_core::{Answer, Change, GrantPolicy, Item};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{BoughtHere, Disposition};
use stockmesh_types::{BusinessDate, Currency, Epoch, Money, NodeId, Quantity, Reason};

fn label(text: &str) -> Label {
    Label::new(text, "label").unwrap()
}

fn phones(serials: &[&str]) -> Vec<UnitGroup> {
    let quantity = serials.len() as Quantity;
    vec![UnitGroup { serials: serials.iter().map(|serial| label(serial)).collect(), ..UnitGroup::plain(quantity) }]
}

fn lot(quantity: Quantity, name: &str, expiry: &str) -> Vec<UnitGroup> {
    let expiry = (!expiry.is_empty()).then(|| BusinessDate::parse(expiry).unwrap());
    vec![UnitGroup { lot: label(name), expiry, ..UnitGroup::plain(quantity) }]
}

fn euros(minor: i64) -> Money {
    Money { currency: Currency::new("EUR").unwrap(), minor }
}

/// A store that keeps everything for its counter, with phones p1 to p3 and 5 cups of yoghurt, lot L1.
fn store() -> TestNode {
    let mut node = TestNode::new(GrantPolicy { floor: 99, walk_in_reserve: 0 });
    for (name, lots, serials) in [("PHONE", false, true), ("CUP", true, false), ("A", false, false)] {
        let shelf_life_days = if lots { 20 } else { 0 };
        let attributes =
            wire::ItemAttributes { track_lots: lots, track_serials: serials, shelf_life_days, ..Default::default() };
        let details = Item { attributes: Some(attributes), ..Item::default() };
        node.follow(Work::RangeItem { item: key(name).item, details }).unwrap();
    }
    node.ask(goods("r-1", "PHONE", 3, phones(&["p1", "p2", "p3"]))).unwrap();
    node.ask(goods("r-2", "CUP", 5, lot(5, "L1", "2026-12-01"))).unwrap();
    node
}

fn goods(id: &str, item: &str, quantity: Quantity, units: Vec<UnitGroup>) -> Command {
    let Command::ReceiveStock(receipt) = receipt(id, &[(item, quantity, ReceivedCondition::Sellable)]) else {
        panic!("no receipt")
    };
    let lines = receipt.lines.into_iter().map(|line| ReceiptLine { units: units.clone(), ..line }).collect();
    Command::ReceiveStock(ReceiveStock { lines, ..receipt })
}

/// A sale of one line for 400.00.
fn sold(id: &str, item: &str, quantity: Quantity, units: Vec<UnitGroup>) -> CounterSale {
    let Command::Sell(Sell { sale, .. }) = sale(id, &[(item, quantity)]) else { panic!("no sale") };
    let price = wire::LinePrice { sales_minor: 40_000, ..Default::default() };
    let lines = sale.lines.into_iter().map(|line| SaleLine { units: units.clone(), price: price.clone(), ..line });
    CounterSale { lines: lines.collect(), sold_time_ms: Some(NOON), ..sale }
}

fn back(id: &str, of: (&str, &str), item: &str, units: Vec<UnitGroup>, refund: i64) -> Command {
    let (sale, node) = of;
    Command::ReturnAtCounter(ReturnAtCounter {
        return_id: doc(id),
        sale_id: doc(sale),
        sale_node: NodeId::new(node).unwrap(),
        lines: vec![CounterReturnLine {
            stock_key: key(item),
            quantity: UnitGroup::total(&units),
            disposition: Some(Disposition::Resale),
            units: UnitGroup::to_wire(&units),
            sale_line: 0,
        }],
        refund: (refund > 0).then(|| (euros(refund), wire::Tender::Cash)),
        terms: CounterTerms::default(),
    })
}

fn serials(node: &TestNode) -> Vec<(String, i32)> {
    let found = node.state.site().list_serials(&key("PHONE").item, None, 99, None).entries;
    found.into_iter().map(|unit| (unit.serial, unit.condition)).collect()
}

fn on_shelf(serials: &[&str]) -> Vec<(String, i32)> {
    serials.iter().map(|serial| ((*serial).to_owned(), Condition::Sellable.wire().into())).collect()
}

/// Checks that serial numbers and units agree, and that a restart finds the same state.
fn sound(node: &TestNode) {
    assert_eq!((node.state.flaw(), node.state.unidentified()), (None, Vec::new()));
    let mut reloaded = node.reloaded();
    reloaded.set_rules(*node.state.rules());
    assert!(reloaded == node.state, "a restart finds another state");
}

#[test]
fn a_counter_sells_phones_by_their_serial_numbers() {
    let mut node = store();
    for ask in [
        Command::Sell(Sell::plain(sold("t-1", "PHONE", 1, Vec::new()))),
        Command::Sell(Sell { sale: sold("t-1", "PHONE", 1, Vec::new()), recall: true }),
    ] {
        assert_eq!(node.reason(ask), Some(Reason::SerialsRequired));
    }
    assert_eq!(
        node.reason(Command::Sell(Sell::plain(sold("t-1", "PHONE", 1, phones(&["p9"]))))),
        Some(Reason::UnknownSerial)
    );
    node.ask(Command::Sell(Sell::plain(sold("t-1", "PHONE", 1, phones(&["p1"]))))).unwrap();
    node.ask(Command::RecordSale(RecordSale { sale: sold("t-2", "PHONE", 1, phones(&["p3"])), require_cover: false }))
        .unwrap();
    assert_eq!((serials(&node), node.cell("PHONE").on_hand), (on_shelf(&["p2"]), 1));
    // Sold units are gone: a till may report the sale again without effect, and the phone may be bought in again.
    let again = node
        .ask(Command::RecordSale(RecordSale { sale: sold("t-1", "PHONE", 1, phones(&["p1"])), require_cover: false }))
        .unwrap();
    assert!(matches!(again, Answer::SaleRecorded(answer) if answer.exception_id.is_empty()));
    node.ask(goods("r-3", "PHONE", 1, phones(&["p1"]))).unwrap();
    // A void brings the very unit back.
    let sale = sold("t-2", "PHONE", 1, phones(&["p3"]));
    node.ask(Command::VoidSale(VoidSale {
        void_id: doc("v-1"),
        sale,
        reason: "wrong".into(),
        terms: Default::default(),
    }))
    .unwrap();
    assert_eq!(serials(&node), on_shelf(&["p1", "p2", "p3"]));
    sound(&node);
}

#[test]
fn a_till_that_names_no_serial_number_leaves_a_question_that_a_person_answers() {
    let mut node = store();
    let record = Command::RecordSale(RecordSale { sale: sold("t-1", "PHONE", 2, Vec::new()), require_cover: false });
    let Answer::SaleRecorded(answer) = node.ask(record).unwrap() else { panic!("no sale") };
    let exception: ExceptionId = answer.exception_id.parse().unwrap();
    let raised = node.state.site().exception(exception).unwrap().raised.clone().unwrap();
    assert_eq!((raised.code(), raised.quantity), (wire::ExceptionCode::UnitsUnidentified, 2));
    assert_eq!((raised.document_kind.as_str(), raised.document_id.as_str()), ("sale", "t-1"));
    assert_eq!((serials(&node).len(), node.cell("PHONE").on_hand), (3, 1));
    let resolve = |names: &[&str]| {
        let serials = names.iter().map(|name| label(name)).collect();
        Command::ResolveException(ResolveException { exception, resolution: "looked".into(), serials, found: None })
    };
    assert_eq!(node.reason(resolve(&[])), Some(Reason::SerialsRequired));
    assert_eq!(node.reason(resolve(&["p1"])), Some(Reason::SerialsRequired));
    assert_eq!(node.reason(resolve(&["p1", "p9"])), Some(Reason::UnknownSerial));
    node.ask(resolve(&["p1", "p3"])).unwrap();
    assert_eq!(serials(&node), on_shelf(&["p2"]));
    sound(&node);
}

#[test]
fn a_count_that_finds_the_serial_number_answers_it_too() {
    let mut node = store();
    node.ask(Command::RecordSale(RecordSale { sale: sold("t-1", "PHONE", 1, Vec::new()), require_cover: false }))
        .unwrap();
    let request = RequestCount {
        stock_keys: vec![key("PHONE")],
        bins: Vec::new(),
        zone: Label::none(),
        blind: false,
        reference: String::new(),
    };
    node.ask(Command::RequestCount(request)).unwrap();
    let count = stockmesh_node_core::site::CountId(Issued { epoch: 1, n: 2 });
    node.ask(Command::StartCount(StartCount { count })).unwrap();
    let seen = ["p1", "p2"].map(label).to_vec();
    let counted = Some(stockmesh_node_core::site::Asked::base(2));
    let figures = vec![CountFigure { line: Ok(1), counted, position_seq: None, time_ms: None, serials: seen }];
    node.ask(Command::RecordCount(RecordCount { count, figures })).unwrap();
    node.ask(Command::FinishCount(FinishCount { count })).unwrap();
    assert_eq!((serials(&node), node.cell("PHONE").on_hand), (on_shelf(&["p1", "p2"]), 2));
    assert!(node.state.site().list_exceptions(None, 9, None).entries.is_empty());
    sound(&node);
}

#[test]
fn no_more_comes_back_of_a_sale_than_was_sold_and_no_more_is_paid_than_was_paid() {
    let mut node = store();
    node.receive("r-9", "A", 5);
    node.ask(Command::Sell(Sell::plain(sold("till-1-100", "A", 2, Vec::new())))).unwrap();
    let one = || vec![UnitGroup::plain(1)];
    let here = ("till-1-100", "dc-1");
    assert_eq!(node.reason(back("b-1", here, "A", one(), 20_001)), Some(Reason::RefundExceedsCharge));
    assert_eq!(node.reason(back("b-1", here, "A", vec![UnitGroup::plain(3)], 0)), Some(Reason::ExceedsReturnable));
    assert_eq!(node.reason(back("b-1", here, "PHONE", phones(&["p9"]), 0)), Some(Reason::ExceedsReturnable));
    node.ask(back("b-1", here, "A", one(), 15_000)).unwrap();
    // The rest of the first refund may go with the second unit, and then nothing more.
    assert_eq!(node.reason(back("b-2", here, "A", one(), 25_001)), Some(Reason::RefundExceedsCharge));
    node.ask(back("b-2", here, "A", one(), 25_000)).unwrap();
    assert_eq!(node.reason(back("b-3", here, "A", one(), 0)), Some(Reason::ExceedsReturnable));
    sound(&node);
}

#[test]
fn goods_of_a_sale_that_nobody_knows_are_taken_and_money_is_paid_within_the_limit() {
    let mut node = store();
    let one = || vec![UnitGroup::plain(1)];
    assert_eq!(node.reason(back("b-1", ("t-77", "store-9"), "A", one(), 100)), Some(Reason::NoOfflineRefunds));
    node.state.set_rules(Rules { refund_offline: Some((Currency::new("EUR").unwrap(), 1_000)), ..Rules::default() });
    assert_eq!(node.reason(back("b-1", ("t-77", "store-9"), "A", one(), 1_001)), Some(Reason::RefundLimitExceeded));
    let n = node.entries.len();
    let Answer::ReturnedAtCounter(answer) = node.ask(back("b-1", ("t-77", "store-9"), "A", one(), 600)).unwrap() else {
        panic!("no return")
    };
    let raised = node.state.site().exception(answer.exception_id.parse().unwrap()).unwrap().raised.clone().unwrap();
    assert_eq!(raised.code(), wire::ExceptionCode::ReturnFraudSuspected);
    let facts = &node.facts()[n..];
    assert!(facts.iter().any(|fact| matches!(fact, Fact::ReturnReceived(f) if f.bought_here() == BoughtHere::Unknown)));
    assert!(
        facts.iter().any(|fact| matches!(fact, Fact::CounterRefundPaid(f) if f.bought_here() == BoughtHere::Unknown))
    );
    // All of a day's refunds are below the limit together. Goods without money are taken all the same.
    assert_eq!(node.reason(back("b-2", ("t-78", "store-9"), "A", one(), 401)), Some(Reason::RefundLimitExceeded));
    node.ask(back("b-2", ("t-78", "dc-1"), "A", one(), 0)).unwrap();
    assert_eq!(node.state.site().list_exceptions(None, 9, None).entries.len(), 2, "a till of this very node");
    sound(&node);
}

#[test]
fn what_goes_back_on_sale_has_its_serial_number_and_its_lot() {
    let mut node = store();
    let of_order = |id: &str, item: &str, quantity: Quantity, units: &[UnitGroup]| {
        let Command::ReceiveReturn(receive) = return_goods(id, item, quantity) else { panic!("no return") };
        let origin = Origin { units: UnitGroup::to_wire(units), ..Origin::default() };
        Command::ReceiveReturn(ReceiveReturn { origin, ..receive })
    };
    let look = |id: &str, n: u32, quantity, units: &[UnitGroup]| {
        Command::InspectReturn(InspectReturn {
            inspection_id: doc(&format!("{id}-{n}")),
            return_id: doc(id),
            quantity,
            disposition: Disposition::Resale,
            units: UnitGroup::to_wire(units),
        })
    };
    // Received without a number, named when it is looked at.
    node.ask(of_order("b-1", "PHONE", 1, &[])).unwrap();
    assert_eq!(node.reason(look("b-1", 1, 1, &[])), Some(Reason::SerialsRequired));
    assert_eq!(node.reason(look("b-1", 1, 1, &phones(&["p1"]))), Some(Reason::SerialExists));
    node.ask(look("b-1", 1, 1, &phones(&["p7"]))).unwrap();
    // Named when it came: the number is needed again, to know which of those that wait it is.
    node.ask(of_order("b-2", "PHONE", 1, &phones(&["p8"]))).unwrap();
    assert_eq!(node.reason(look("b-2", 1, 1, &[])), Some(Reason::SerialsRequired));
    node.ask(look("b-2", 1, 1, &phones(&["p8"]))).unwrap();
    assert_eq!(serials(&node), on_shelf(&["p1", "p2", "p3", "p7", "p8"]));
    assert_eq!(node.reason(of_order("b-3", "A", 1, &phones(&["p8"]))), Some(Reason::NotTracked));
    // A lot keeps its last day; one that is not known here any more needs it said.
    node.ask(of_order("b-4", "CUP", 3, &[])).unwrap();
    assert_eq!(node.reason(look("b-4", 1, 1, &[])), Some(Reason::LotRequired));
    assert_eq!(node.reason(look("b-4", 1, 1, &lot(1, "L0", ""))), Some(Reason::MissingField));
    node.ask(look("b-4", 1, 1, &lot(1, "L0", "2026-11-25"))).unwrap();
    node.ask(look("b-4", 2, 2, &lot(2, "L1", ""))).unwrap();
    let lots = |name: &str| node.state.site().lot(&key("CUP"), &label(name)).and_then(|lot| lot.expiry);
    assert_eq!(lots("L0"), Some(BusinessDate::parse("2026-11-25").unwrap()));
    assert_eq!((lots("L1"), node.cell("CUP").on_hand), (Some(BusinessDate::parse("2026-12-01").unwrap()), 8));
    // A refurbished phone is sold by its number as well.
    node.ask(of_order("b-5", "PHONE", 1, &phones(&["p9"]))).unwrap();
    let units = UnitGroup::to_wire(&phones(&["p9"]));
    let inspect = InspectReturn {
        inspection_id: doc("b-5-1"),
        return_id: doc("b-5"),
        quantity: 1,
        disposition: Disposition::Refurbish,
        units: units.clone(),
    };
    node.ask(Command::InspectReturn(inspect)).unwrap();
    let finish = |units| {
        Command::FinishDisposition(FinishDisposition {
            finish_id: doc("f-5"),
            return_id: doc("b-5"),
            disposition: Disposition::Refurbish,
            quantity: 1,
            outcome: stockmesh_proto::feed::v1::DispositionOutcome::Refurbished,
            units,
        })
    };
    assert_eq!(node.reason(finish(Vec::new())), Some(Reason::SerialsRequired));
    node.ask(finish(units)).unwrap();
    sound(&node);
}

#[test]
fn a_receipt_takes_effect_once_and_its_number_names_no_other_goods() {
    let mut node = store();
    let again = node.ask(goods("r-2", "CUP", 5, lot(5, "L1", "2026-12-01"))).unwrap();
    assert!(matches!(again, Answer::StockReceived(answer) if answer.repeated && answer.levels[0].on_hand == 5));
    assert_eq!(node.reason(goods("r-2", "CUP", 6, lot(6, "L1", "2026-12-01"))), Some(Reason::DocumentIdReused));
    assert_eq!(node.reason(goods("r-2", "CUP", 5, lot(5, "L2", "2026-12-01"))), Some(Reason::DocumentIdReused));
    assert_eq!(node.cell("CUP").on_hand, 5);
    sound(&node);
}

#[test]
fn more_than_was_shipped_of_a_transfer_waits_in_receiving() {
    let mut node = TestNode::warehouse();
    let receive =
        |id: &str, transfer: &str, good, damaged, short| transfer_receipt(id, transfer, "dc-2", [good, damaged, short]);
    let sent = |node: &mut TestNode, transfer: &str, revision, quantity| {
        let line = feed::InboundLine { line: 1, stock_key: Some((&key("A")).into()), quantity, ..Default::default() };
        let announced = feed::InboundAnnounced {
            inbound_id: format!("transfer/{transfer}"),
            revision,
            kind: feed::InboundKind::Transfer.into(),
            lines: vec![line],
            ..Default::default()
        };
        node.follow(Work::Announce(Box::new(announced))).unwrap();
    };
    let held = |node: &TestNode| node.cell("A").in_receiving;
    let received = |node: &TestNode| {
        let facts = node.facts();
        let last = facts.iter().rev().find_map(|fact| match fact {
            Fact::TransferReceived(fact) => Some(fact.lines[0].clone()),
            _ => None,
        });
        last.map(|line| (line.quantity, line.received_total, line.from_held)).unwrap()
    };
    sent(&mut node, "tr-1", 1, 20);
    node.ask(receive("r-1", "tr-1", 15, 2, 3)).unwrap();
    assert_eq!((node.cell("A").granted, held(&node)), (15, 0));
    // All 20 are accounted for: 50 more are promised to nobody.
    let Answer::TransferReceived(answer) = node.ask(receive("r-2", "tr-1", 50, 0, 0)).unwrap() else { panic!() };
    assert_eq!((node.cell("A").on_hand, node.cell("A").granted, held(&node)), (15, 15, 50));
    let exception: ExceptionId = answer.exception_ids[0].parse().unwrap();
    let raised = node.state.site().exception(exception).unwrap().raised.clone().unwrap();
    assert_eq!(raised.code(), wire::ExceptionCode::OverReceipt);
    let decide = |quantity, decision| {
        let reference = String::new();
        Command::ResolveReceiptDifference(ResolveReceiptDifference { exception, quantity, decision, reference })
    };
    node.ask(decide(Some(10), feed::ReceiptDecision::Accept)).unwrap();
    assert_eq!(received(&node), (10, 25, 10));
    // Another parcel of the line is announced: what it covers is taken in by itself, once.
    sent(&mut node, "tr-1", 2, 40);
    assert_eq!((received(&node), held(&node), node.cell("A").granted), ((10, 35, 10), 30, 35));
    node.ask(decide(None, feed::ReceiptDecision::Refuse)).unwrap();
    assert_eq!((held(&node), node.cell("A").on_hand), (0, 35));
    // The link is cut, and the goods are here: they are booked, and agree once the announcement comes.
    node.ask(receive("r-3", "tr-2", 7, 0, 0)).unwrap();
    assert_eq!((held(&node), received(&node)), (7, (0, 0, 0)));
    sent(&mut node, "tr-2", 1, 7);
    assert_eq!((held(&node), received(&node), node.cell("A").on_hand), (0, (7, 7, 7), 42));
    sound(&node);
}

#[test]
fn of_a_line_that_was_shipped_here_no_other_goods_come_back_and_no_more_of_them() {
    let mut node = TestNode::warehouse();
    node.receive("r-1", "A", 9);
    node.receive("r-2", "B", 9);
    node.open(1, "A", 5).unwrap();
    node.ask(ship("s-1", &[(1, 5)])).unwrap();
    let compared = |node: &TestNode| match node.facts().last() {
        Some(Fact::ReturnReceived(fact)) => fact.bought_here() == BoughtHere::Compared,
        other => panic!("{other:?}"),
    };
    node.ask(return_goods("b-1", "A", 2)).unwrap();
    assert!(compared(&node));
    assert_eq!(node.reason(return_goods("b-2", "A", 4)), Some(Reason::ExceedsReturnable));
    assert_eq!(node.reason(return_goods("b-2", "B", 1)), Some(Reason::ExceedsReturnable));
    node.ask(return_goods("b-2", "A", 3)).unwrap();
    assert_eq!(node.reason(return_goods("b-3", "A", 1)), Some(Reason::ExceedsReturnable));
    // Another node shipped the rest of the line: this one can't compare, and says so.
    let Command::ReceiveReturn(receive) = return_goods("b-3", "A", 1) else { panic!("no return") };
    let origin = Origin { shipment_id: "s-9".into(), shipment_node: "dc-9".into(), ..Origin::default() };
    node.ask(Command::ReceiveReturn(ReceiveReturn { origin, ..receive })).unwrap();
    assert!(!compared(&node));
    sound(&node);
}

#[test]
fn a_phone_that_left_unnamed_may_come_back() {
    let mut node = store();
    let back = |id: &str| {
        let Command::ReceiveReturn(receive) = return_goods(id, "PHONE", 1) else { panic!("no return") };
        let origin = Origin { units: UnitGroup::to_wire(&phones(&["p1"])), ..Origin::default() };
        Command::ReceiveReturn(ReceiveReturn { origin, ..receive })
    };
    assert_eq!(node.reason(back("b-1")), Some(Reason::SerialExists), "all are on the shelf");
    node.ask(Command::RecordSale(RecordSale { sale: sold("t-1", "PHONE", 1, Vec::new()), require_cover: false }))
        .unwrap();
    // It was this one: nobody needs to say which.
    node.ask(back("b-1")).unwrap();
    assert!(serials(&node).contains(&("p1".to_owned(), Condition::ReturnPending.wire().into())));
    assert!(node.state.site().list_exceptions(None, 9, None).entries.is_empty());
    sound(&node);
}

#[test]
fn a_record_that_disagrees_with_the_shelf_shows() {
    let mut node = store();
    // As a version left it that sold phones without their numbers.
    let p3 = (key("PHONE").item, label("p3"));
    node.state.absorb(Change::Site(SiteChange::Serial(p3.0, p3.1, None)));
    let found = node.state.unidentified();
    assert_eq!(found, ["PHONE: 2 serial numbers of sellable units are on record, 3 are on hand"]);
}

#[test]
fn goods_that_came_by_the_name_of_their_purchase_order_are_not_missing() {
    let mut node = TestNode::warehouse();
    let line = |quantity, claimed_quantity| feed::InboundLine {
        line: 1,
        stock_key: Some((&key("A")).into()),
        quantity,
        claimed_quantity,
        ..Default::default()
    };
    let announced = feed::InboundAnnounced {
        inbound_id: "po/po-1".into(),
        revision: 1,
        kind: feed::InboundKind::PurchaseOrder.into(),
        lines: vec![line(100, 0)],
        ..Default::default()
    };
    node.follow(Work::Announce(Box::new(announced))).unwrap();
    let Command::ReceiveStock(receipt) = receipt("r-1", &[("A", 60, ReceivedCondition::Sellable)]) else { panic!() };
    let by_reference = |id: &str| ReceiveStock { receipt_id: doc(id), reference: "po-1".into(), ..receipt.clone() };
    node.ask(Command::ReceiveStock(by_reference("r-1"))).unwrap();
    node.ask(Command::ReceiveStock(by_reference("r-2"))).unwrap();
    assert_eq!((node.cell("A").on_hand, node.cell("A").in_receiving), (120, 0), "nothing of them is held");
    let closed = feed::InboundClosed { inbound_id: "po/po-1".into(), ..Default::default() };
    node.follow(Work::CloseInbound(closed)).unwrap();
    assert!(node.state.site().list_exceptions(None, 9, None).entries.is_empty());
    sound(&node);
}

#[test]
fn a_counter_that_runs_low_asks_for_what_no_order_holds() {
    let recalls = |node: &TestNode| -> Vec<i64> {
        let facts = node.facts();
        let recalls = facts.iter().filter_map(|fact| match fact {
            Fact::RecallRequested(fact) => Some(fact.quantity),
            _ => None,
        });
        recalls.collect()
    };
    let mut node = TestNode::new(GrantPolicy { floor: 2, walk_in_reserve: 4 });
    node.range("A");
    node.receive("r-1", "A", 20);
    node.open(1, "A", 5).unwrap();
    assert_eq!((node.cell("A").kept(), node.cell("A").recallable()), (6, 9));
    let sell = |node: &mut TestNode, n: u32, units| {
        node.ask(Command::Sell(Sell::plain(sold(&format!("t-{n}"), "A", units, Vec::new())))).unwrap();
    };
    sell(&mut node, 1, 2);
    assert_eq!(recalls(&node), [0; 0], "four of six are left");
    sell(&mut node, 2, 2);
    assert_eq!(recalls(&node), [4]);
    // Nothing came yet: it does not ask with every sale.
    sell(&mut node, 3, 1);
    assert_eq!(recalls(&node), [4]);
    let returned = Work::TakeBackRights { epoch: Epoch(1), stock_key: key("A"), returned_total: 4 };
    node.follow(returned).unwrap();
    assert_eq!(node.cell("A").kept(), 5);
    sell(&mut node, 4, 4);
    assert_eq!(recalls(&node), [4, 5], "as many as it should keep, or as there are");
    sound(&node);
}

#[test]
fn what_is_sold_while_people_count_is_no_difference() {
    // Of 24 units five leave after somebody saw the shelf. A figure that was right at some moment is; another one is as of now.
    for (counted, variance) in [(24, 0), (19, 0), (23, 4)] {
        let mut node = store();
        node.receive("r-3", "A", 24);
        let request = RequestCount {
            stock_keys: vec![key("A")],
            bins: Vec::new(),
            zone: Label::none(),
            blind: true,
            reference: "cycle".into(),
        };
        let Answer::CountRequested(asked) = node.ask(Command::RequestCount(request)).unwrap() else { panic!() };
        let count = asked.count.unwrap().count_id.parse().unwrap();
        node.ask(Command::StartCount(StartCount { count })).unwrap();
        node.ask(Command::Sell(Sell::plain(sold("t-1", "A", 5, Vec::new())))).unwrap();
        let seen = CountFigure {
            line: Ok(1),
            counted: Some(Asked::base(counted)),
            position_seq: None,
            time_ms: None,
            serials: Vec::new(),
        };
        node.ask(Command::RecordCount(RecordCount { count, figures: vec![seen] })).unwrap();
        let Answer::CountFinished(done) = node.ask(Command::FinishCount(FinishCount { count })).unwrap() else {
            panic!()
        };
        assert_eq!(done.count.unwrap().lines[0].variance, variance, "{counted}");
    }
}
