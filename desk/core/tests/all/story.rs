//! Tests the sentences of stories, which must not depend on the order in which facts arrive.

use std::collections::BTreeMap;

use stockmesh_desk_core::about::{Of, about};
use stockmesh_desk_core::payments::claims;
use stockmesh_desk_core::shipping::{Delivery, Scan};
use stockmesh_desk_core::story::{Told, Track, Words, day, items_of, story, track};
use stockmesh_proto::common::v1::{
    AllocationId, CancelReason, HoldReason, LinePrice, Money, Order, OrderHold, OrderLine, PartyRef, StockKey,
    UnitGroup,
};
use stockmesh_proto::desk::v1::OrderStory;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    AllocationAccepted, AllocationDeclined, BoughtHere, DeclineReason, EntryBody, OrderHeld, OrderHoldLifted,
    OrderLineCancelled, OrderPlaced, OrderPromised, OrderTaxChanged, PickupHandover, PromisedPart, PromisedUnits,
    RefundCommitted, ReturnReceived, ShipmentDispatched, ShipmentLine, WaitingUnits,
};

pub const COORDINATOR: &str = "coordinator/1";
/// 2026-12-07T19:42:00Z, a Monday.
pub const MONDAY: i64 = 1_796_672_520_000;
pub const HOUR: i64 = 3_600_000;

pub fn key(item: &str) -> Option<StockKey> {
    Some(StockKey { item: item.to_owned(), ..StockKey::default() })
}

pub fn placed(lines: &[(&str, i64)]) -> Fact {
    let line = |(n, (item, quantity)): (usize, &(&str, i64))| OrderLine {
        line: u32::try_from(n).unwrap() + 1,
        stock_key: key(item),
        quantity: *quantity,
        price: Some(LinePrice { sales_minor: 100 * quantity, ..LinePrice::default() }),
        ..OrderLine::default()
    };
    let order = Order {
        order_id: "10398".to_owned(),
        channel: "web".to_owned(),
        placed_time_ms: MONDAY,
        customer: Some(PartyRef { id: "c-1".to_owned() }),
        currency_code: "GBP".to_owned(),
        lines: lines.iter().enumerate().map(line).collect(),
        ..Order::default()
    };
    Fact::OrderPlaced(OrderPlaced { order: Some(order), adds: false })
}

pub fn part(node: &str, units: &[(u32, i64, &str)], days: (&str, &str)) -> PromisedPart {
    let units = units.iter().map(|(line, quantity, short_at)| PromisedUnits {
        line: *line,
        quantity: *quantity,
        short_at: (*short_at).to_owned(),
    });
    PromisedPart {
        node: node.to_owned(),
        units: units.collect(),
        ship_date: days.0.to_owned(),
        delivery_date: days.1.to_owned(),
        ..PromisedPart::default()
    }
}

pub fn promised(parts: Vec<PromisedPart>, waits: &[(u32, i64)]) -> Fact {
    let waits = waits.iter().map(|(line, quantity)| WaitingUnits { line: *line, quantity: *quantity }).collect();
    Fact::OrderPromised(OrderPromised { order_id: "10398".to_owned(), parts, waits })
}

pub fn shipped(shipment_id: &str, lines: &[(u32, &str, i64)], fetched: bool) -> Fact {
    let line = |(line, item, quantity): &(u32, &str, i64)| ShipmentLine {
        line: *line,
        stock_key: key(item),
        quantity: *quantity,
        ..ShipmentLine::default()
    };
    Fact::ShipmentDispatched(ShipmentDispatched {
        shipment_id: shipment_id.to_owned(),
        order_id: "10398".to_owned(),
        lines: lines.iter().map(line).collect(),
        carrier: if fetched { String::new() } else { "Example Post".to_owned() },
        tracking: if fetched { String::new() } else { format!("EX {shipment_id}") },
        pickup: fetched.then(PickupHandover::default),
    })
}

/// Facts with their writers and hours after the order.
pub fn told(facts: Vec<(&str, i64, Fact)>) -> Vec<Told> {
    let mut seqs: BTreeMap<String, u64> = BTreeMap::new();
    let one = |(participant, hours, fact): (&str, i64, Fact)| {
        let seq = seqs.entry(participant.to_owned()).or_default();
        *seq += 1;
        let body = EntryBody { time_ms: MONDAY + hours * HOUR, fact: Some(fact), ..EntryBody::default() };
        Told { participant: participant.to_owned(), epoch: 1, seq: *seq, body }
    };
    facts.into_iter().map(one).collect()
}

fn tell(facts: Vec<Told>) -> OrderStory {
    let named = |(item, name): (&str, &str)| (item.to_owned(), name.to_owned());
    let items = [("MUG", "Mug, blue"), ("TEA", "Tea, 500 g"), ("KETTLE", "Kettle, steel")].map(named).into();
    let day_of = |time_ms: i64| stockmesh_types::LogTime(time_ms).date().to_string();
    story(facts, &Words { items: &items, day_of: &day_of }).expect("the order was placed")
}

fn split_order() -> Vec<Told> {
    let leeds = |units: &[(u32, i64, &str)]| part("leeds", units, ("2026-12-08", "2026-12-09"));
    let kettle = |days| part("daventry", &[(3, 1, "leeds")], days);
    told(vec![
        (COORDINATOR, 0, placed(&[("MUG", 1), ("TEA", 1), ("KETTLE", 1)])),
        (COORDINATOR, 0, promised(vec![leeds(&[(1, 1, ""), (2, 1, "")]), kettle(("2026-12-10", "2026-12-11"))], &[])),
        ("node/leeds", 16, shipped("s-1", &[(1, "MUG", 1), (2, "TEA", 1)], false)),
        (COORDINATOR, 70, promised(vec![leeds(&[(1, 1, ""), (2, 1, "")]), kettle(("2026-12-11", "2026-12-12"))], &[])),
    ])
}

#[test]
fn a_split_order_is_told_as_to_the_customer() {
    let story = tell(split_order());
    assert_eq!(
        story.summary,
        "Mug, blue and Tea, 500 g left on Tue 8 Dec and should arrive on Wed 9 Dec. \
         Kettle, steel leaves on Fri 11 Dec and arrives on Sat 12 Dec, because leeds did not have enough."
    );
    assert_eq!((story.state.as_str(), story.total_minor), ("partly_left", 300));
    let [left, to_come] = story.parcels.as_slice() else { panic!("{:#?}", story.parcels) };
    assert_eq!((left.tracking.as_str(), left.promised_date.as_str()), ("EX s-1", ""));
    assert_eq!((to_come.state.as_str(), to_come.promised_date.as_str()), ("promised", "2026-12-11"));
    let texts: Vec<_> = story.events.iter().map(|event| (event.r#type.as_str(), event.text.as_str())).collect();
    assert_eq!(
        texts,
        [
            ("order.promise_changed", "The parcel from daventry arrives on Sat 12 Dec instead of Fri 11 Dec"),
            ("shipment.dispatched", "Mug, blue and Tea, 500 g left leeds with Example Post EX s-1"),
            ("order.promised", "Promised from leeds by Wed 9 Dec, daventry by Fri 11 Dec"),
            ("order.placed", "Ordered (web)"),
        ]
    );
}

#[test]
fn the_same_facts_give_the_same_story_however_they_come() {
    let facts = split_order();
    let expected = tell(facts.clone());
    for turn in 0..facts.len() {
        let mut other = facts.clone();
        other.rotate_left(turn);
        assert_eq!(tell(other.clone()), expected);
        other.reverse();
        assert_eq!(tell(other), expected);
    }
    let items: Vec<_> = items_of(&facts).into_iter().collect();
    assert_eq!(items, ["KETTLE", "MUG", "TEA"]);
}

#[test]
fn nothing_is_told_before_the_order_is_known() {
    let words = Words { items: &BTreeMap::new(), day_of: &|_| String::new() };
    assert_eq!(story(told(vec![("node/leeds", 1, shipped("s-1", &[(1, "MUG", 1)], false))]), &words), None);
}

#[test]
fn units_are_in_one_place_each() {
    let cancelled = |line, total, reason: CancelReason| {
        Fact::OrderLineCancelled(OrderLineCancelled {
            order_id: "10398".to_owned(),
            line,
            cancelled_total: total,
            reason: reason.into(),
        })
    };
    let back = Fact::ReturnReceived(ReturnReceived {
        return_id: "r-1".to_owned(),
        order_id: "10398".to_owned(),
        line: 1,
        stock_key: key("MUG"),
        quantity: 1,
        ..ReturnReceived::default()
    });
    let story = tell(told(vec![
        (COORDINATOR, 0, placed(&[("MUG", 10)])),
        (COORDINATOR, 0, promised(vec![part("leeds", &[(1, 6, "")], ("", ""))], &[(1, 4)])),
        (COORDINATOR, 1, cancelled(1, 1, CancelReason::Customer)),
        (COORDINATOR, 1, promised(vec![part("leeds", &[(1, 6, "")], ("", ""))], &[(1, 3)])),
        ("node/leeds", 2, shipped("s-1", &[(1, "MUG", 4)], false)),
        ("node/leeds", 90, back),
    ]));
    let line = &story.lines[0];
    assert_eq!((line.ordered, line.cancelled, line.waiting, line.promised, line.left), (10, 1, 3, 2, 4));
    assert_eq!((line.returned, story.returns.len()), (1, 1));
    assert_eq!(story.parcels.iter().flat_map(|parcel| &parcel.units).map(|of| of.quantity).sum::<i64>(), 6);
    assert!(story.summary.contains("on backorder"), "{}", story.summary);
}

#[test]
fn holds_and_moves_are_told() {
    let hold = OrderHold { reason: HoldReason::Payment.into(), ..OrderHold::default() };
    let held = OrderHeld { order_id: "10398".to_owned(), hold: Some(hold) };
    let lifted = OrderHoldLifted { order_id: "10398".to_owned(), reason: HoldReason::Payment.into(), judged: false };
    let declined = AllocationDeclined {
        stock_key: key("MUG"),
        reason: DeclineReason::NotFound.into(),
        ..AllocationDeclined::default()
    };
    let of = |node: &str| promised(vec![part(node, &[(1, 1, "")], ("", ""))], &[]);
    let mut facts = vec![
        (COORDINATOR, 0, placed(&[("MUG", 1)])),
        (COORDINATOR, 0, of("leeds")),
        (COORDINATOR, 0, Fact::OrderHeld(held)),
    ];
    assert_eq!(tell(told(facts.clone())).state, "held");
    facts.extend([
        (COORDINATOR, 1, Fact::OrderHoldLifted(lifted)),
        ("node/leeds", 2, Fact::AllocationDeclined(declined)),
        (COORDINATOR, 3, of("york")),
        ("node/york", 4, shipped("s-1", &[(1, "MUG", 1)], true)),
    ]);
    let story = tell(told(facts));
    let texts: Vec<_> = story.events.iter().take(3).map(|event| event.text.as_str()).collect();
    assert_eq!(
        texts,
        ["Mug, blue handed over at york", "Mug, blue comes from york now", "leeds did not find Mug, blue"]
    );
    assert_eq!((story.state.as_str(), story.summary.as_str()), ("left", "Mug, blue was fetched at york."));
}

#[test]
fn prices_that_the_desk_approves_leave_no_hold_in_the_history() {
    for (judged, holds) in [(true, 0), (false, 2)] {
        let (order_id, reason) = ("10398".to_owned(), HoldReason::Price.into());
        let held = OrderHeld { order_id: order_id.clone(), hold: Some(OrderHold { reason, ..OrderHold::default() }) };
        let story = tell(told(vec![
            (COORDINATOR, 0, placed(&[("MUG", 1)])),
            (COORDINATOR, 0, Fact::OrderHeld(held)),
            (COORDINATOR, 1, Fact::OrderHoldLifted(OrderHoldLifted { order_id, reason, judged })),
        ]));
        assert_eq!(story.events.iter().filter(|event| event.text.contains("price approval")).count(), holds);
    }
}

#[test]
fn facts_find_their_order() {
    let allocation = Some(AllocationId { incarnation: 1, log_index: 59, n: 0 });
    let accepted = |order_id: &str| {
        let order_id = order_id.to_owned();
        Fact::AllocationAccepted(AllocationAccepted { allocation, order_id, ..AllocationAccepted::default() })
    };
    let begun = about("node/leeds", &accepted("10398")).unwrap();
    assert_eq!((begun.of, begun.tells), (Of::Order("10398".to_owned()), false));
    let declined = Fact::AllocationDeclined(AllocationDeclined { allocation, ..AllocationDeclined::default() });
    assert_eq!(about("node/leeds", &declined).unwrap().of, Of::Document(begun.begins.unwrap()));
    assert_eq!(about("node/leeds", &accepted("transfer/t-1")), None);
    assert_eq!(about("node/leeds", &Fact::ReturnReceived(ReturnReceived::default())), None, "a return of a till sale");
}

#[test]
fn days_are_said_as_people_do() {
    for (date, said) in [("2026-12-11", "Fri 11 Dec"), ("2024-02-29", "Thu 29 Feb"), ("soon", "soon"), ("", "")] {
        assert_eq!(day(date), said);
    }
}

/// Tracking data for the first parcel of the split order.
fn tracked(delivery: Delivery, scans: &[(i64, Delivery, &str)]) -> Track {
    let scan = |(hours, delivery, text): &(i64, Delivery, &str)| Scan {
        time_ms: MONDAY + hours * HOUR,
        delivery: *delivery,
        text: (*text).to_owned(),
    };
    Track {
        node: "leeds".to_owned(),
        shipment_id: "s-1".to_owned(),
        carrier: "Example Post".to_owned(),
        tracking: "EX s-1".to_owned(),
        delivery,
        delivery_ms: scans.last().map_or(0, |scan| MONDAY + scan.0 * HOUR),
        scans: scans.iter().map(scan).collect(),
        ..Track::default()
    }
}

/// The story of some facts with tracking data, as of a day.
fn tell_tracked(facts: Vec<Told>, tracks: &[Track], today: &str) -> OrderStory {
    let (mut story, items) = (tell(facts), [("MUG".to_owned(), "Mug, blue".to_owned())].into());
    let day_of = |time_ms: i64| stockmesh_types::LogTime(time_ms).date().to_string();
    track(&mut story, tracks, &Words { items: &items, day_of: &day_of }, today);
    story
}

#[test]
fn a_carrier_ends_the_story_of_its_parcel() {
    let scans = [
        (17, Delivery::Announced, "label created"),
        (20, Delivery::OnTheWay, "departed"),
        (36, Delivery::OutForDelivery, ""),
        (40, Delivery::Attempted, "nobody was in"),
        (62, Delivery::Delivered, ""),
    ];
    let late = tell_tracked(split_order(), &[tracked(Delivery::OnTheWay, &scans[..2])], "2026-12-10");
    assert!(
        late.parcels[0].late
            && late.summary.starts_with("Mug, blue and TEA left on Tue 8 Dec, but the carrier is late")
    );
    let tried = tell_tracked(split_order(), &[tracked(Delivery::Attempted, &scans[..4])], "2026-12-09");
    assert!(!tried.parcels[0].late && tried.summary.contains("tried to deliver on Wed 9 Dec"), "{}", tried.summary);

    let done = tell_tracked(split_order(), &[tracked(Delivery::Delivered, &scans)], "2026-12-12");
    assert_eq!((done.parcels[0].state.as_str(), done.parcels[0].late), ("delivered", false));
    assert!(done.summary.starts_with("Mug, blue and TEA were delivered on Thu 10 Dec."), "{}", done.summary);
    assert_eq!(done.state, "partly_left", "the kettle is still to leave");
    let of = |event: &&stockmesh_proto::desk::v1::StoryEvent| event.r#type.starts_with("shipment.");
    let told: Vec<_> = done.events.iter().filter(of).map(|event| event.text.as_str()).collect();
    assert_eq!(
        told,
        [
            "Mug, blue and TEA delivered",
            "Example Post could not deliver Mug, blue and TEA: nobody was in",
            "Mug, blue and TEA out for delivery",
            "Example Post has Mug, blue and TEA",
            "Mug, blue and Tea, 500 g left leeds with Example Post EX s-1",
        ]
    );
    // Without a word of a carrier a story stays as it is.
    assert_eq!(tell_tracked(split_order(), &[], "2026-12-12"), tell(split_order()));
}

#[test]
fn a_refund_that_pays_another_order_is_not_money_back() {
    let refund = |pays: &str| {
        let amount = Some(Money { currency_code: "GBP".to_owned(), minor: 900 });
        Fact::RefundCommitted(RefundCommitted { amount, pays_order_id: pays.to_owned(), ..RefundCommitted::default() })
    };
    let facts =
        vec![(COORDINATOR, 0, placed(&[("MUG", 2)])), (COORDINATOR, 1, refund("")), (COORDINATOR, 2, refund("o-2"))];
    let story = tell(told(facts));
    let of = |event: &&stockmesh_proto::desk::v1::StoryEvent| event.r#type == "refund.committed";
    let texts: Vec<_> = story.events.iter().filter(of).map(|event| event.text.as_str()).collect();
    assert_eq!(texts, ["Refund of 9.00 GBP granted, to pay for order o-2 first", "Refund of 9.00 GBP granted"]);
}

#[test]
fn an_order_is_delivered_when_all_of_it_is() {
    let facts = || {
        let part = part("leeds", &[(1, 1, "")], ("2026-12-08", "2026-12-09"));
        told(vec![
            (COORDINATOR, 0, placed(&[("MUG", 1)])),
            (COORDINATOR, 0, promised(vec![part], &[])),
            ("node/leeds", 16, shipped("s-1", &[(1, "MUG", 1)], false)),
        ])
    };
    let state = |delivery, at| tell_tracked(facts(), &[tracked(delivery, &[(at, delivery, "")])], "").state;
    assert_eq!([state(Delivery::Delivered, 40), state(Delivery::Returning, 40)], ["delivered", "left"]);
    // The node printed its own label: the number came later.
    let unnumbered = |fact: &mut Told| {
        if let Some(Fact::ShipmentDispatched(shipment)) = &mut fact.body.fact {
            (shipment.carrier, shipment.tracking) = (String::new(), String::new());
        }
    };
    let mut without = facts();
    without.iter_mut().for_each(unnumbered);
    let problem =
        Track { problem: "Lost in transit".to_owned(), ..tracked(Delivery::Lost, &[(40, Delivery::Lost, "")]) };
    let story = tell_tracked(without, &[problem], "");
    assert_eq!(
        (story.parcels[0].tracking.as_str(), story.exceptions.as_slice()),
        ("EX s-1", &["Lost in transit".to_owned()][..])
    );
}

#[test]
fn changed_taxes_change_the_total_and_what_is_due() {
    let price = Some(LinePrice { sales_minor: 230, ..LinePrice::default() });
    let lines = vec![OrderLine { line: 1, quantity: 2, price, ..OrderLine::default() }];
    let changed = Fact::OrderTaxChanged(OrderTaxChanged { order_id: "10398".to_owned(), lines, ..Default::default() });
    assert_eq!(about(COORDINATOR, &changed).map(|about| about.of), Some(Of::Order("10398".to_owned())));
    let facts = told(vec![(COORDINATOR, 0, placed(&[("MUG", 2), ("TEA", 1)])), (COORDINATOR, 1, changed)]);
    assert_eq!(claims(&facts).unwrap().due_minor(), 330);
    let story = tell(facts);
    assert_eq!(story.total_minor, 330);
    assert!(story.events[0].text.starts_with("Tax changed: 0.30"), "{:?}", story.events);
}

#[test]
fn a_unit_that_never_left_is_no_return() {
    let units =
        |serial: &str| vec![UnitGroup { quantity: 1, serials: vec![serial.to_owned()], ..UnitGroup::default() }];
    let Fact::ShipmentDispatched(mut parcel) = shipped("s-1", &[(1, "KETTLE", 1)], false) else {
        unreachable!("a parcel")
    };
    parcel.lines[0].units = units("D1");
    for (serial, bought_here, returned) in
        [("Z9", BoughtHere::OtherUnits, 0), ("Z9", BoughtHere::Unknown, 0), ("D1", BoughtHere::Unknown, 1)]
    {
        let (order_id, units, bought_here) = ("10398".to_owned(), units(serial), bought_here.into());
        let back = ReturnReceived { order_id, line: 1, quantity: 1, units, bought_here, ..ReturnReceived::default() };
        let facts = told(vec![
            (COORDINATOR, 0, placed(&[("KETTLE", 1)])),
            ("node/dc-1", 1, Fact::ShipmentDispatched(parcel.clone())),
            ("node/store-1", 2, Fact::ReturnReceived(back)),
        ]);
        assert_eq!(claims(&facts).unwrap().account.returned_minor, 100 * returned, "{serial}");
        assert_eq!(tell(facts).lines[0].returned, returned, "{serial}");
    }
}
