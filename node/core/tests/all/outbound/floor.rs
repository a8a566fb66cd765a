//! Tests a store manager's day: wrong goods come back, customers fetch their orders, labour is limited, transfers lack units, kits lack parts.

use stockmesh_node_core::allocation::Handling;
use stockmesh_node_core::command::*;
use stockmesh_node_core::site::{Asked, Label, UnitGroup, scan};
use stockmesh_node_core::views::TaskFilter;
use stockmesh_node_core::{Answer, GrantPolicy};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{BoughtHere, DeclineReason, Disposition, ShipmentPlan};
use stockmesh_types::{LogTime, Quantity, Reason};

use crate::common::*;
use crate::scenes::*;

fn serials(names: &[&str]) -> UnitGroup {
    let serials = names.iter().map(|name| Label::new(name, "serial").unwrap()).collect();
    UnitGroup { serials, ..UnitGroup::plain(names.len() as Quantity) }
}

/// Order o-1 shipped one phone (s1), and o-2 shipped two (s2, s3).
fn phones() -> TestNode {
    let mut node = TestNode::new(GrantPolicy::default());
    range_with(&mut node, "S", wire::ItemAttributes { track_serials: true, ..Default::default() });
    let Command::ReceiveStock(receipt) = receipt("r-1", &[("S", 5, ReceivedCondition::Sellable)]) else { panic!() };
    let units = vec![serials(&["s1", "s2", "s3", "s4", "s5"])];
    let lines = receipt.lines.into_iter().map(|line| ReceiptLine { units: units.clone(), ..line }).collect();
    node.ask(Command::ReceiveStock(ReceiveStock { lines, ..receipt })).unwrap();
    for (n, names) in [(1, &["s1"][..]), (2, &["s2", "s3"])] {
        let quantity = names.len() as Quantity;
        node.open(n, "S", quantity).unwrap();
        node.ask(ship_units(&format!("s-{n}"), n, quantity, vec![serials(names)])).unwrap();
    }
    node
}

fn inspect_named(id: &str, name: &str, disposition: Disposition) -> Command {
    Command::InspectReturn(InspectReturn {
        inspection_id: doc(&format!("i-{id}-{name}")),
        return_id: doc(id),
        quantity: 1,
        disposition,
        units: UnitGroup::to_wire(&[serials(&[name])]),
    })
}

#[test]
fn a_serial_number_that_did_not_leave_on_a_till_s_sale_is_refused_or_reported() {
    let mut node = phones();
    let Command::RecordSale(mut sold) = record("c-1", &[("S", 2)]) else { panic!("no sale") };
    sold.sale.lines[0].units = vec![serials(&["s4", "s5"])];
    node.ask(Command::RecordSale(sold)).unwrap();
    let back = |name: &str, has_happened| {
        let units = UnitGroup::to_wire(&[serials(&[name])]);
        Command::ReturnAtCounter(ReturnAtCounter {
            return_id: doc(name),
            sale_id: doc("c-1"),
            sale_node: stockmesh_types::NodeId::new("dc-1").unwrap(),
            lines: vec![CounterReturnLine { stock_key: key("S"), quantity: 1, disposition: None, units, sale_line: 0 }],
            refund: None,
            terms: CounterTerms { has_happened, ..CounterTerms::default() },
        })
    };
    let suspicions = |node: &TestNode| {
        let is_one = |fact: &&Fact| matches!(fact, Fact::ExceptionRaised(raised) if raised.code() == wire::ExceptionCode::ReturnFraudSuspected);
        node.facts().into_iter().filter(is_one).count()
    };
    assert_eq!(node.reason(back("brick", false)), Some(Reason::OtherUnits));
    assert_eq!((node.reason(back("s5", false)), suspicions(&node)), (None, 0));
    assert_eq!((node.reason(back("brick", true)), suspicions(&node)), (None, 1));
}

#[test]
fn other_units_than_had_left_are_taken_and_not_sold_until_somebody_decides() {
    let mut node = phones();
    let Answer::ReturnReceived(answer) = node.ask(back_of("ret-1", "o-1", "S", &["fake-brick"])).unwrap() else {
        panic!("no return")
    };
    let said = node.facts().into_iter().rev().find_map(|fact| match fact {
        Fact::ReturnReceived(fact) => Some(fact.bought_here()),
        _ => None,
    });
    assert_eq!((said, node.cell("S").return_pending), (Some(BoughtHere::OtherUnits), 1));
    for disposition in [Disposition::Resale, Disposition::Refurbish] {
        assert_eq!(node.reason(inspect("ret-1", 1, disposition)), Some(Reason::OtherUnits));
    }
    // Once somebody has looked, a serial number that did not leave is still none to sell.
    let (exception, resolution) = (answer.exception_id.parse().unwrap(), "the customer was called".to_owned());
    let resolve = ResolveException { exception, resolution, serials: Vec::new(), found: None };
    node.ask(Command::ResolveException(resolve)).unwrap();
    assert_eq!(node.reason(inspect_named("ret-1", "fake-brick", Disposition::Resale)), Some(Reason::OtherUnits));
    node.ask(inspect_named("ret-1", "fake-brick", Disposition::WriteOff)).unwrap();
    // The others of an order come back as they left, also when only the inspector names them.
    let Answer::ReturnReceived(answer) = node.ask(back_of("ret-2", "o-2", "S", &["s3"])).unwrap() else { panic!() };
    assert_eq!(answer.exception_id, "");
    node.ask(inspect_named("ret-2", "s3", Disposition::Resale)).unwrap();
    let bought_on = BoughtOn::Order { order_id: doc("o-2"), line: 1 };
    let (return_id, stock_key, origin) = (doc("ret-3"), key("S"), Origin::default());
    let unnamed = ReceiveReturn { return_id, bought_on, stock_key, quantity: 1, origin };
    node.ask(Command::ReceiveReturn(unnamed)).unwrap();
    assert_eq!(node.reason(inspect_named("ret-3", "fake-brick", Disposition::Resale)), Some(Reason::OtherUnits));
    node.ask(inspect_named("ret-3", "s2", Disposition::Resale)).unwrap();
    sound(&node, "returned");
}

#[test]
fn another_unit_that_came_back_by_mistake_keeps_the_right_one_from_nothing() {
    let mut node = phones();
    node.ask(back_of("ret-1", "o-1", "S", &["s9"])).unwrap();
    let Answer::ReturnReceived(answer) = node.ask(back_of("ret-2", "o-1", "S", &["s1"])).unwrap() else { panic!() };
    assert_eq!(answer.exception_id, "");
    assert_eq!(node.reason(back_of("ret-3", "o-1", "S", &["s9-again"])), Some(Reason::ExceedsReturnable));
    sound(&node, "both are here");
}

/// This node can't tell whether the serial number is right. It reports the number, and the coordinator compares.
#[test]
fn a_phone_that_another_site_sold_is_taken_with_its_number() {
    let mut node = phones();
    let Answer::ReturnReceived(answer) = node.ask(back_of("ret-1", "o-9", "S", &["x-1"])).unwrap() else { panic!() };
    let said = node.facts().into_iter().rev().find_map(|fact| match fact {
        Fact::ReturnReceived(fact) => Some((fact.bought_here(), fact.units[0].serials.clone())),
        _ => None,
    });
    assert_eq!((answer.exception_id.as_str(), said), ("", Some((BoughtHere::Unknown, vec!["x-1".to_owned()]))));
    sound(&node, "one of another site's came back");
}

#[test]
fn what_another_node_shipped_of_a_line_takes_nothing_from_what_this_one_did() {
    let mut node = TestNode::warehouse();
    node.receive("r-1", "A", 5);
    node.open(1, "A", 2).unwrap();
    // This one is still to ship its part: these are the other's.
    node.ask(return_goods("of-the-other", "A", 2)).unwrap();
    node.ask(ship("s-1", &[(1, 2)])).unwrap();
    node.ask(return_goods("own", "A", 2)).unwrap();
    assert_eq!(node.reason(return_goods("too-many", "A", 1)), Some(Reason::ExceedsReturnable));
    sound(&node, "two were shipped, and two of four are its own");
}

#[test]
fn a_barcode_of_two_items_stands_for_neither() {
    let mut node = TestNode::warehouse();
    let coded = |codes: &[&str]| {
        let scan_codes = codes.iter().map(|code| wire::ScanCode { code: (*code).into(), pack: String::new() });
        wire::ItemAttributes { scan_codes: scan_codes.collect(), ..Default::default() }
    };
    let (upc, ean) = ("036000291452", "0036000291452");
    let scanned = |node: &TestNode, text| {
        let found = node.state.resolve(&scan::read(text, LogTime(node.now).date()).unwrap());
        found.map(|found| found.item).map_err(|reject| reject.reason)
    };
    range_with(&mut node, "SOAP", coded(&[upc, ean]));
    assert_eq!(scanned(&node, ean), Ok("SOAP".to_owned()));
    range_with(&mut node, "VASE", coded(&[ean]));
    for text in [upc, ean, "(01)00036000291452"] {
        assert_eq!(scanned(&node, text), Err(Reason::AmbiguousScan), "{text}");
    }
    assert_eq!(scanned(&node, "SOAP"), Ok("SOAP".to_owned()));
    range_with(&mut node, "VASE", coded(&[]));
    assert_eq!(scanned(&node, upc), Ok("SOAP".to_owned()));
}

/// A typed text that is the name of one item and a code of another means the item of that name.
#[test]
fn an_items_name_is_no_other_items_code() {
    let mut node = TestNode::warehouse();
    let code = wire::ScanCode { code: "A".into(), pack: String::new() };
    let scan_codes = vec![code, wire::ScanCode { code: "OTHER".into(), pack: String::new() }];
    range_with(&mut node, "Z", wire::ItemAttributes { scan_codes, ..Default::default() });
    for (text, item) in [("A", "A"), ("Z", "Z"), ("OTHER", "Z")] {
        let scanned = scan::read(text, LogTime(node.now).date()).unwrap();
        assert_eq!(node.state.resolve(&scanned).unwrap().item, item, "{text}");
    }
}

#[test]
fn no_carrier_takes_what_a_customer_fetches() {
    let mut node = TestNode::warehouse();
    node.receive("r-1", "A", 9);
    let planned = |carrier: &str| Some(ShipmentPlan { carrier: carrier.into(), ..ShipmentPlan::default() });
    let transfer_id = "tr-7".to_owned();
    for (n, handling) in [
        (1, Handling { plan: planned(""), ..Handling::default() }),
        (2, Handling { plan: planned("DHL"), ..Handling::default() }),
        (3, Handling::default()),
        (4, Handling { plan: planned(""), transfer_id, ..Handling::default() }),
    ] {
        open_with(&mut node, n, "A", 1, handling);
    }
    let filter = TaskFilter { pickup_only: true, ..TaskFilter::default() };
    for limit in [1, 9] {
        let page = node.state.tasks(0, limit, &filter, &Kept(&node.stored));
        assert_eq!((page.tasks.len(), page.tasks[0].order_id.as_str(), page.next_after), (1, "o-1", None));
    }
    assert_eq!(node.reason(ship("s-1", &[(1, 1)])), Some(Reason::FetchedHere));
    for n in 2..5 {
        node.ask(ship(&format!("s-{n}"), &[(n, 1)])).unwrap();
    }
    node.ask(pick(1, 1)).unwrap();
    node.ask(stage("p-1", "o-1")).unwrap();
    node.ask(hand_over("p-1", "123456", true)).unwrap();
    sound(&node, "fetched");
}

/// Units planned today, and in the hour of noon.
fn planned(node: &TestNode) -> (Quantity, Quantity) {
    let day = &node.state.capacity()[0];
    (day.day_planned_units, day.hours[0].planned_units)
}

#[test]
fn labour_is_what_people_do() {
    let mut node = TestNode::warehouse();
    node.receive("r-1", "A", 50);
    node.ask(capacity(0, 8, &[(12, 8)])).unwrap();
    for (n, quantity) in [(1, 10), (2, 3), (3, 4)] {
        node.open(n, "A", quantity).unwrap();
    }
    // Picked, or shipped without a word of picking: either takes time.
    node.ask(pick(1, 2)).unwrap();
    assert_eq!(planned(&node), (2, 2));
    node.ask(wave(NOON + 1)).unwrap();
    assert_eq!(planned(&node), (5, 5), "ten and four don't fit");
    node.ask(ship("s-1", &[(1, 10)])).unwrap();
    assert_eq!(planned(&node), (13, 13));
    // Of a wave, what is picked is planned already; what is cancelled or declined gives its time back.
    node.ask(pick(2, 1)).unwrap();
    node.follow(cancel(2, 1)).unwrap();
    assert_eq!(planned(&node), (12, 12));
    node.ask(decline(2, 1, DeclineReason::Damaged)).unwrap();
    node.ask(decline(2, 1, DeclineReason::NoCapacity)).unwrap();
    assert_eq!(planned(&node), (11, 11), "the one that was picked took its time");
    sound(&node, "worked");
}

#[test]
fn what_is_more_than_a_day_of_labour_takes_a_day() {
    let mut node = TestNode::warehouse();
    node.receive("r-1", "A", 50);
    node.ask(capacity(0, 8, &[(13, 5)])).unwrap();
    node.ask(capacity(1, 8, &[])).unwrap();
    for (n, quantity) in [(1, 3), (2, 20), (3, 1)] {
        node.open(n, "A", quantity).unwrap();
    }
    let waved = |node: &TestNode| [1, 2, 3].map(|n| node.state.open_allocation(allocation(n)).unwrap().handling.wave);
    node.ask(wave(NOON + HOUR)).unwrap();
    assert_eq!(waved(&node), [1, 0, 1]);
    node.ask(wave(NOON + 24 * HOUR)).unwrap();
    assert_eq!(waved(&node), [1, 2, 1]);
    assert_eq!(node.state.capacity()[1].day_planned_units, 20);
    sound(&node, "a day of its own");
}

#[test]
fn kits_take_what_no_order_holds() {
    let mut node = store();
    let recalling = |id: &str, kits: Quantity| {
        let kit = key("KIT");
        let scans = ["(01)04006381333931", "B-PAIR"].repeat(kits as usize).iter().map(ToString::to_string).collect();
        Command::AssembleKits(AssembleKits { conversion_id: doc(id), kit, kits, scans, recall: true })
    };
    // All B stay here; of A, a coordinator may promise some.
    node.receive("r-9", "B", 20);
    let (before, n) = (node.cell("A"), node.entries.len());
    let lacks = 5 - before.kept();
    let Answer::KitsAssembled(answer) = node.ask(recalling("k-1", 5)).unwrap() else { panic!("no kits") };
    assert!(answer.recall_requested && lacks > 0);
    let asked: Vec<Quantity> = node.facts()[n..]
        .iter()
        .filter_map(|fact| match fact {
            Fact::RecallRequested(fact) if fact.stock_key == Some((&key("A")).into()) => Some(fact.quantity),
            _ => None,
        })
        .collect();
    assert_eq!((asked, node.cell("A"), node.cell("KIT").on_hand), (vec![lacks], before, 0));
    let b = node.cell("B");
    node.follow(take_back("A", lacks)).unwrap();
    node.follow(take_back("B", (10 - b.kept()).max(0))).unwrap();
    let Answer::KitsAssembled(answer) = node.ask(recalling("k-1", 5)).unwrap() else { panic!("no kits") };
    assert!(!answer.recall_requested);
    assert_eq!(node.cell("KIT").on_hand, 5);
    // Units that orders hold do not come back.
    assert_eq!(node.reason(recalling("k-2", 5)), Some(Reason::InsufficientRetained));
    sound(&node, "assembled");
}

#[test]
fn what_is_missing_of_a_transfer_was_shipped_and_is_told_once() {
    let mut node = store();
    let exceptions = |node: &TestNode| {
        let raised = node.state.site().list_exceptions(None, 99, None).entries;
        raised.into_iter().filter_map(|open| open.raised).map(|raised| raised.code()).collect::<Vec<_>>()
    };
    // A draft, of which nothing was shipped.
    assert_eq!(node.reason(transfer("tr-1", "dc-2", 0, 0, 2)), Some(Reason::ExceedsShipped));
    sent(&mut node, "tr-1", 10);
    assert_eq!(node.reason(transfer("tr-1", "dc-2", 7, 1, 3)), Some(Reason::ExceedsShipped));
    node.ask(transfer("tr-1", "dc-2", 7, 0, 2)).unwrap();
    assert_eq!(exceptions(&node), [wire::ExceptionCode::TransferShort]);
    // One unit is neither here nor declared missing.
    node.ask(Command::CloseInbound(CloseInbound { inbound: doc("transfer/tr-1") })).unwrap();
    assert_eq!(exceptions(&node), [wire::ExceptionCode::TransferShort, wire::ExceptionCode::UnderReceipt]);
    let facts = node.facts();
    let missing = facts.iter().rev().find_map(|fact| match fact {
        Fact::ExceptionRaised(raised) => Some(raised.quantity),
        _ => None,
    });
    assert_eq!(missing, Some(1));
    node.ask(transfer("tr-1", "dc-2", 0, 0, 1)).unwrap();
    assert_eq!(exceptions(&node).len(), 2, "the close told of it");
    sound(&node, "all accounted for");
}

#[test]
fn a_transfer_that_loses_units_at_its_source_is_told_to_the_planner() {
    let mut node = TestNode::warehouse();
    node.receive("r-1", "A", 10);
    open_with(&mut node, 1, "A", 9, Handling { transfer_id: "T1".into(), ..Handling::default() });
    let told = |node: &TestNode| -> Vec<(String, Quantity)> {
        let raised =
            node.state.site().list_exceptions(None, 99, None).entries.into_iter().filter_map(|open| open.raised);
        raised
            .filter(|of| of.code() == wire::ExceptionCode::TransferShort)
            .map(|of| (of.document_id, of.quantity))
            .collect()
    };
    node.follow(cancel(1, 1)).unwrap();
    assert_eq!(told(&node), [], "the planner cancelled this one");
    node.ask(adjust("A", -5, stockmesh_proto::feed::v1::AdjustReason::Loss)).unwrap();
    node.follow(cancel(1, 4)).unwrap();
    node.ask(decline(1, 1, DeclineReason::Damaged)).unwrap();
    assert_eq!(told(&node), [("T1".to_owned(), 3), ("T1".to_owned(), 1)]);
    sound(&node, "told");
}

#[test]
fn cases_stay_cases() {
    let mut node = TestNode::warehouse();
    let packs = vec![wire::Pack { name: "case".into(), base_units: 6 }];
    range_with(&mut node, "A", wire::ItemAttributes { packs, ..Default::default() });
    let cases = |quantity| Some(wire::EnteredQuantity { quantity, pack: "case".into() });
    sent(&mut node, "tr-1", 12);
    let Command::ReceiveTransfer(receive) = transfer("tr-1", "dc-2", 0, 0, 0) else { panic!() };
    let lines = receive.lines.into_iter().map(|line| TransferReceiptLine { entered: cases(3), ..line }).collect();
    node.ask(Command::ReceiveTransfer(ReceiveTransfer { lines, ..receive })).unwrap();
    let facts = node.facts();
    let came = facts.iter().rev().find_map(|fact| match fact {
        Fact::TransferReceived(fact) => Some(fact.lines[0].clone()),
        _ => None,
    });
    let came = came.unwrap();
    assert_eq!((came.quantity, came.held, came.entered), (12, 6, cases(3)));
    // Of a purchase order's line a part is taken and a part is held: the cases stand once, for both.
    let line = feed::InboundLine { line: 1, stock_key: Some((&key("A")).into()), quantity: 7, ..Default::default() };
    let kind = feed::InboundKind::PurchaseOrder.into();
    let announced = feed::InboundAnnounced {
        inbound_id: "po/1".into(),
        revision: 1,
        kind,
        lines: vec![line],
        ..Default::default()
    };
    node.follow(Work::Announce(Box::new(announced))).unwrap();
    let Command::ReceiveStock(receipt) = receipt("r-1", &[("A", 1, ReceivedCondition::Sellable)]) else { panic!() };
    let quantity = Asked { base: None, entered: cases(2) };
    let lines =
        receipt.lines.into_iter().map(|line| ReceiptLine { quantity: quantity.clone(), inbound_line: 1, ..line });
    let receipt = ReceiveStock { lines: lines.collect(), inbound: Some(doc("po/1")), ..receipt };
    node.ask(Command::ReceiveStock(receipt)).unwrap();
    let facts = node.facts();
    let booked = facts.iter().rev().find_map(|fact| match fact {
        Fact::StockReceived(fact) => Some(fact.lines.clone()),
        _ => None,
    });
    let booked = booked.unwrap().into_iter().map(|line| (line.quantity, line.entered, line.entered_for_both));
    assert_eq!(booked.collect::<Vec<_>>(), [(7, None, cases(2)), (5, None, None)]);
    sound(&node, "counted in cases");
}
