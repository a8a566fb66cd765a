//! An order is to be moved away from a node that does not answer, so its goods might ship twice. One person accepts the risk of that double delivery,
//! and usually a second person does too.

use stockmesh_proto::common::v1::{Principal, PrincipalKind};
use stockmesh_proto::coordinator::v1::OrderStatus;
use stockmesh_proto::raft::v1::AcceptDoubleDelivery;
use stockmesh_proto::raft::v1::command::Kind;

use super::super::replica::Ask;
use super::super::world::World;
use super::network::{ask, state};
use super::one_of;

const PEOPLE: [&str; 2] = ["ann", "bob"];
/// Maximum orders examined.
const LOOKED_AT: u64 = 40;

fn accept(world: &mut World, order_id: &str, person: &str) -> (&'static str, Ask) {
    let (kind, mut asked) = ask(world, Kind::AcceptDoubleDelivery(AcceptDoubleDelivery { order_id: order_id.into() }));
    if let Ask::Command(command) = &mut asked {
        command.principal = Some(Principal { kind: PrincipalKind::User.into(), id: person.into() });
    }
    (kind, asked)
}

/// One person accepts, and usually a second.
pub(super) fn accepted(world: &mut World, order_id: &str) -> (&'static str, Ask) {
    if world.chance(700) {
        let (kind, second) = accept(world, order_id, PEOPLE[1]);
        let time_ms = world.true_ms();
        world.callers.open(kind, second, time_ms);
    }
    accept(world, order_id, PEOPLE[0])
}

/// Draws a request for a moved order that waits for its node.
pub(super) fn draw(world: &mut World, at: u64) -> Option<(&'static str, Ask)> {
    let orders = state(world, at).counters().orders;
    let page = state(world, at).list_orders(orders.saturating_sub(LOOKED_AT), 40, None);
    let moved = |order_id: &str| {
        world.callers.calls.iter().any(|call| match &call.ask {
            Ask::Command(command) => {
                matches!(&command.kind, Some(Kind::AmendOrder(asked)) if asked.moves && asked.order_id == order_id)
            }
            Ask::Order(..) => false,
        })
    };
    let waits = |status: &OrderStatus| {
        let mut work = status.lines.iter().flat_map(|line| &line.allocations);
        work.any(|one| one.cancel_requested > one.cancelled && one.quantity > one.shipped + one.cancelled)
    };
    let waiting = page.items.iter().filter(|status| waits(status));
    let orders = waiting.filter_map(|status| status.order.as_ref()).map(|order| order.order_id.clone());
    let orders: Vec<String> = orders.filter(|order_id| moved(order_id)).collect();
    let order_id = one_of(&mut world.random, &orders)?.clone();
    Some(accepted(world, &order_id))
}
