//! Test data: the facts of orders, as the coordinator and the nodes send them, in feeds with hash chains.

use std::collections::BTreeMap;

use desk_orders::orders::history::story_of;
use kit::store::Connection;
use stockmesh_desk_core::story::Words;
use stockmesh_proto::common::v1::{AllocationId, ExceptionCode, LinePrice, Order, OrderLine, PartyRef, StockKey};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    AllocationAccepted, AllocationDeclined, DeclineReason, EntryBody, ExceptionRaised, ExceptionResolved, OrderPlaced,
    OrderPromised, PromisedPart, PromisedUnits, ReturnReceived, ShipmentDispatched, ShipmentLine,
};
use stockmesh_types::{FeedId, LogTime};

/// 2026-12-07T00:00:00Z.
const BEGIN_MS: i64 = 1_796_601_600_000;
const MINUTE: i64 = 60_000;

pub fn feed(participant: &str, destination: &str) -> FeedId {
    FeedId { participant: participant.to_owned(), destination: destination.to_owned(), epoch: 1 }
}

/// The coordinator's feed to this desk.
pub fn to_desk() -> FeedId {
    feed("coordinator/1", "desk/main")
}

pub fn order_id(n: u64) -> String {
    format!("O-{n}")
}

pub fn customer(n: u64) -> String {
    format!("c-{n}")
}

fn key(n: u64) -> Option<StockKey> {
    Some(StockKey { item: format!("ITEM-{}", n % 50), ..StockKey::default() })
}

fn promised(n: u64, node: &str, short_at: &str) -> Fact {
    let units = vec![PromisedUnits { line: 1, quantity: 2, short_at: short_at.to_owned() }];
    let part = PromisedPart {
        node: node.to_owned(),
        units,
        ship_date: "2026-12-08".to_owned(),
        delivery_date: "2026-12-10".to_owned(),
        ..PromisedPart::default()
    };
    Fact::OrderPromised(OrderPromised { order_id: order_id(n), parts: vec![part], waits: Vec::new() })
}

/// The order as its first fact has it.
pub fn placed(n: u64) -> Fact {
    let line = OrderLine {
        line: 1,
        stock_key: key(n),
        quantity: 2,
        price: Some(LinePrice { sales_minor: 1_250, ..LinePrice::default() }),
        ..OrderLine::default()
    };
    let order = Order {
        order_id: order_id(n),
        channel: "web".to_owned(),
        placed_time_ms: BEGIN_MS + i64::try_from(n).unwrap() * MINUTE,
        customer: Some(PartyRef { id: customer(n) }),
        currency_code: "GBP".to_owned(),
        lines: vec![line],
        ..Order::default()
    };
    Fact::OrderPlaced(OrderPlaced { order: Some(order), adds: false })
}

/// All facts of order `n`, with their feeds, in chronological order.
pub fn life(n: u64) -> Vec<(FeedId, EntryBody)> {
    let node = |n: u64| format!("node/dc-{}", n % 3);
    let (first, second) = (node(n), node(n + 1));
    let name = |participant: &str| participant.trim_start_matches("node/").to_owned();
    let allocation = |part| Some(AllocationId { incarnation: 1, log_index: n + 1, n: part });
    let accepted = |part| {
        let (order_id, stock_key) = (order_id(n), key(n));
        Fact::AllocationAccepted(AllocationAccepted {
            allocation: allocation(part),
            order_id,
            line: 1,
            stock_key,
            quantity: 2,
        })
    };
    let mut facts = vec![(String::new(), placed(n)), (String::new(), promised(n, &name(&first), ""))];
    facts.push((first.clone(), accepted(0)));
    let mut from = first.clone();
    if n % 7 == 3 {
        let declined = AllocationDeclined {
            allocation: allocation(0),
            stock_key: key(n),
            cancelled_total: 2,
            reason: DeclineReason::NotFound.into(),
            ..AllocationDeclined::default()
        };
        facts.push((first.clone(), Fact::AllocationDeclined(declined)));
        facts.push((String::new(), promised(n, &name(&second), &name(&first))));
        facts.push((second.clone(), accepted(1)));
        from = second;
    }
    if n % 11 == 5 {
        let raised = ExceptionRaised {
            exception_id: format!("x-{n}"),
            code: ExceptionCode::ShortPick.into(),
            document_kind: "order".to_owned(),
            document_id: order_id(n),
            description: "a pick came short".to_owned(),
            ..ExceptionRaised::default()
        };
        facts.push((from.clone(), Fact::ExceptionRaised(raised)));
        let resolved = ExceptionResolved { exception_id: format!("x-{n}"), ..ExceptionResolved::default() };
        facts.push((from.clone(), Fact::ExceptionResolved(resolved)));
    }
    if n % 10 != 9 {
        let line = ShipmentLine { line: 1, stock_key: key(n), quantity: 2, ..ShipmentLine::default() };
        let shipment = ShipmentDispatched {
            shipment_id: format!("s-{n}"),
            order_id: order_id(n),
            lines: vec![line],
            carrier: "Example Post".to_owned(),
            tracking: format!("EX {n:09} GB"),
            pickup: None,
        };
        facts.push((from.clone(), Fact::ShipmentDispatched(shipment)));
    }
    if n % 13 == 4 {
        let back = ReturnReceived {
            return_id: format!("r-{n}"),
            order_id: order_id(n),
            line: 1,
            stock_key: key(n),
            quantity: 1,
            ..ReturnReceived::default()
        };
        facts.push((from, Fact::ReturnReceived(back)));
    }
    let told = |(step, (participant, fact)): (i64, (String, Fact))| {
        let of = if participant.is_empty() { to_desk() } else { feed(&participant, "") };
        let time_ms = BEGIN_MS + (i64::try_from(n).unwrap() + step) * MINUTE;
        (of, EntryBody { time_ms, fact: Some(fact), ..EntryBody::default() })
    };
    (0..).zip(facts).map(told).collect()
}

/// Every order's story in a desk's file, as bytes.
pub fn stories(connection: &Connection) -> BTreeMap<String, Vec<u8>> {
    let orders: Vec<String> = connection.all("SELECT order_id FROM placed_order", &[]).unwrap();
    let (items, day_of) = (BTreeMap::new(), |time_ms| LogTime(time_ms).date().to_string());
    let words = Words { items: &items, day_of: &day_of };
    let told = |order_id: String| {
        let story = story_of(connection, &order_id, &words).unwrap().expect("it was placed");
        (order_id, prost::Message::encode_to_vec(&story))
    };
    orders.into_iter().map(told).collect()
}
