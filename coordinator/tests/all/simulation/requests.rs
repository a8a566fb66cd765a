//! Requests of the simulation's clients, and the answers that the state gives.

use prost::Message as _;
use sha2::{Digest, Sha256};
use stockmesh_coordinator_core::State;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::{Item, Node, NodeCosts};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry, FeedRef, RightsGranted, entry_body};
use stockmesh_proto::raft::v1::{ApplyFacts, Command, CreateItems, RangeItems, RegisterNode, command::Kind};
use stockmesh_types::{FeedId, OrderId};

/// Items that have stock from the beginning.
pub const STOCKED: usize = 6;
/// Items that clients create.
pub const LATE: usize = 6;
/// Units of each stocked item at the beginning, at two nodes.
pub const UNITS: [i64; 2] = [9, 6];

pub fn item_name(item: usize) -> String {
    format!("ITEM-{item}")
}

fn key(item: usize) -> wire::StockKey {
    wire::StockKey { item: item_name(item), ..wire::StockKey::default() }
}

/// An order and its hash.
pub fn order(item: usize, id: u32, units: i64) -> (wire::Order, [u8; 32]) {
    let order = wire::Order {
        order_id: format!("O-{id}"),
        channel: "web".to_owned(),
        placed_time_ms: 1,
        customer: Some(wire::PartyRef { id: "guest".to_owned() }),
        ship_to: Some(wire::Place { country_code: "GB".to_owned(), ..wire::Place::default() }),
        currency_code: "GBP".to_owned(),
        lines: vec![wire::OrderLine {
            line: 1,
            stock_key: Some(key(item)),
            quantity: units,
            price: Some(wire::LinePrice { sales_minor: 100, ..wire::LinePrice::default() }),
            ..wire::OrderLine::default()
        }],
        shortage_policy: wire::ShortagePolicy::Backorder.into(),
        payment_terms: wire::PaymentTerms::Prepaid.into(),
        ..Default::default()
    };
    let hash = Sha256::digest(order.encode_to_vec()).into();
    (order, hash)
}

/// A UUIDv7 of this time.
pub fn request_id(time_ms: i64, number: usize) -> String {
    let hex = format!("{time_ms:012x}");
    format!("{}-{}-7000-8000-{number:012x}", &hex[..8], &hex[8..])
}

fn item(number: usize) -> Item {
    Item { item: item_name(number), description: "an item".to_owned(), weight_grams: 100, ..Item::default() }
}

pub fn create_command(number: usize, time_ms: i64, call: usize) -> Command {
    Command {
        request_id: request_id(time_ms, call + 1_000),
        request_hash: vec![1; 32],
        kind: Some(Kind::CreateItems(CreateItems { items: vec![item(number)] })),
        ..Command::default()
    }
}

fn feed_of(node: &str) -> FeedId {
    FeedId { participant: format!("node/{node}"), destination: String::new(), epoch: 1 }
}

fn entry(feed: &FeedId, head: &mut Head, item: usize, granted_total: i64) -> FeedEntry {
    let fact = Some(entry_body::Fact::RightsGranted(RightsGranted { stock_key: Some(key(item)), granted_total }));
    head.append(feed, &EntryBody { time_ms: 1, group: 1, fact, ..EntryBody::default() })
}

/// The node that starts with no stock, and grants more units over time.
fn supplier() -> FeedId {
    feed_of(&format!("dc-{}", UNITS.len()))
}

pub fn grant_entry(head: &mut Head, item: usize, granted_total: i64) -> FeedEntry {
    entry(&supplier(), head, item, granted_total)
}

pub fn pushed(entries: Vec<FeedEntry>) -> ApplyFacts {
    ApplyFacts { feed: Some(FeedRef::from(&supplier())), entries }
}

/// The group's first commands, with their request ids: a network with stock.
pub fn beginning(time_ms: i64) -> Vec<(Kind, String)> {
    let mut kinds = vec![Kind::CreateItems(CreateItems { items: (0..STOCKED).map(item).collect() })];
    for (n, units) in UNITS.iter().map(Some).chain([None]).enumerate() {
        let name = format!("dc-{n}");
        let node = Node {
            node: name.clone(),
            kind: wire::NodeKind::DistributionCenter.into(),
            place: Some(wire::Place { country_code: "GB".to_owned(), ..wire::Place::default() }),
            legal_entity: "UK".to_owned(),
            costs: Some(NodeCosts::default()),
            ..Node::default()
        };
        kinds.push(Kind::RegisterNode(RegisterNode { node: Some(node) }));
        kinds.push(Kind::RangeItems(RangeItems { node: name.clone(), items: (0..STOCKED).map(item_name).collect() }));
        if let Some(units) = units {
            let (feed, mut head) = (feed_of(&name), Head::START);
            let entries = (0..STOCKED).map(|item| entry(&feed, &mut head, item, *units)).collect();
            kinds.push(Kind::ApplyFacts(ApplyFacts { feed: Some(FeedRef::from(&feed)), entries }));
        }
    }
    kinds.into_iter().enumerate().map(|(n, kind)| (kind, request_id(time_ms, n))).collect()
}

/// Whether an order is in the state.
pub fn is_placed(state: &State, order: &str) -> bool {
    state.order(&OrderId::new(order).unwrap()).is_some()
}

/// Units of an order that were promised.
pub fn promised(state: &State, order: &str) -> i64 {
    let status = state.order(&OrderId::new(order).unwrap()).expect("placed");
    status.lines[0].allocations.iter().map(|allocation| allocation.quantity).sum()
}

/// Rights that nodes granted.
pub fn granted(state: &State, item: usize) -> i64 {
    state.list_cells(0, 100, None, Some(&item_name(item))).items.iter().map(|cell| cell.granted).sum()
}

/// Units that can be promised.
pub fn free(state: &State, item: usize) -> i64 {
    let key = stockmesh_proto::convert::stock_key(&Some(key(item)), "stock_key").unwrap();
    state.availability(&[key])[0].available_to_fulfill
}
