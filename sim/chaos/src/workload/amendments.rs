//! Customers amend placed orders: fewer units, new lines, both at once, another destination, other delivery terms. Staff move them.
//!
//! They read the order from one replica, which may lag. A line number that another caller has taken meanwhile is refused.

use rand::RngExt;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::{CancelLine, OrderLineStatus, OrderStatus};
use stockmesh_proto::raft::v1::AmendOrder;
use stockmesh_proto::raft::v1::command::Kind;

use super::super::world::World;
use super::network::{day, some_order, some_site, wire_key};
use super::setup::place;
use super::{ITEMS, doubles, one_of, price, terms, units_of};

fn left(line: &OrderLineStatus) -> i64 {
    line.ordered - line.cancelled - line.shipped
}

/// Amends an unfinished order.
pub(super) fn amend(world: &mut World, at: u64) -> Option<Kind> {
    let is_open = |status: &OrderStatus| status.lines.iter().any(|line| left(line) > 0);
    let status = (0..4).find_map(|_| some_order(world, at).filter(is_open))?;
    let order_id = status.order.as_ref()?.order_id.clone();
    let dice = world.random.random_range(0..24);
    if (11..14).contains(&dice) && world.chance(300) {
        // The node is known not to answer.
        let (kind, accepted) = doubles::accepted(world, &order_id);
        let time_ms = world.true_ms();
        world.callers.open(kind, accepted, time_ms);
    }
    let unchanged = AmendOrder { order_id, ..AmendOrder::default() };
    Some(Kind::AmendOrder(match dice {
        0..4 => AmendOrder { add: vec![new_line(world, &status)?], ..unchanged },
        4..7 => AmendOrder { lower: vec![fewer(world, &status)?], ..unchanged },
        7..10 => AmendOrder { lower: vec![fewer(world, &status)?], add: vec![new_line(world, &status)?], ..unchanged },
        10 | 15..19 => {
            let ship_to = Some(place(510_000_000 + 10_000_000 * world.random.random_range(0..3)));
            AmendOrder { ship_to, ..unchanged }
        }
        // Also work that nodes have.
        11..13 => AmendOrder { moves: true, ..unchanged },
        13 => AmendOrder { moves: true, delivery: Some(wire::DeliveryTerms::default()), ..unchanged },
        19..22 => {
            let to_nodes = (0..world.random.random_range(1..3)).map(|_| some_site(world)).collect();
            let from_node = if world.chance(300) { some_site(world) } else { String::new() };
            let backordered = from_node.is_empty() && status.lines.iter().any(|line| line.backordered > 0);
            AmendOrder { moves: true, from_node, to_nodes, backordered, ..unchanged }
        }
        22 => {
            let service = (*one_of(&mut world.random, &terms::SERVICES)?).to_owned();
            AmendOrder {
                delivery: Some(wire::DeliveryTerms { service, ..wire::DeliveryTerms::default() }),
                ..unchanged
            }
        }
        _ => {
            let days = world.random.random_range(1..9);
            let delivery = Some(wire::DeliveryTerms { deliver_by: day(world, days), ..wire::DeliveryTerms::default() });
            AmendOrder { delivery, ..unchanged }
        }
    }))
}

fn fewer(world: &mut World, status: &OrderStatus) -> Option<CancelLine> {
    let open: Vec<&OrderLineStatus> = status.lines.iter().filter(|line| left(line) > 0).collect();
    let line = one_of(&mut world.random, &open)?;
    Some(CancelLine { line: line.line, quantity: world.random.random_range(1..=left(line)) })
}

fn new_line(world: &mut World, status: &OrderStatus) -> Option<wire::OrderLine> {
    let last = status.lines.iter().map(|line| line.line).max()?;
    let item = *one_of(&mut world.random, &ITEMS)?;
    let (units, step) = (world.random.random_range(1..4), world.random.random_range(0..50));
    Some(wire::OrderLine {
        line: last + 1,
        stock_key: wire_key(item),
        quantity: units_of(item, units),
        price: price(units, step),
        ..wire::OrderLine::default()
    })
}
