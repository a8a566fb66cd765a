//! Holds on orders. Customer service, screening and finance place and lift them.

use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::coordinator::v1::OrderStatus;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_proto::raft::v1::{HoldOrder, LiftHold};

use super::super::replica::Ask;
use super::super::world::World;
use super::network::{ask, some_order, state};
use super::one_of;

/// Maximum held orders examined.
const LOOKED_AT: usize = 20;

/// Usually holds an unfinished order, and occasionally lifts a hold.
pub(super) fn change(world: &mut World, at: u64) -> Option<Kind> {
    let held = state(world, at).list_held_orders(0, LOOKED_AT, 0).items;
    if world.chance(400) && !held.is_empty() {
        return lift(world, &held);
    }
    let is_open = |status: &OrderStatus| status.lines.iter().any(|line| line.ordered > line.cancelled + line.shipped);
    let status = (0..4).find_map(|_| some_order(world, at).filter(is_open))?;
    use HoldReason::{Address, Credit, Fraud, Payment, Review};
    let reason = (*one_of(&mut world.random, &[Payment, Fraud, Credit, Address, Review])?).into();
    let only_note = world.chance(100);
    let order_id = status.order?.order_id;
    Some(Kind::HoldOrder(HoldOrder { order_id, reason, note: "looked at".into(), only_note }))
}

fn lift(world: &mut World, held: &[OrderStatus]) -> Option<Kind> {
    let status = one_of(&mut world.random, held)?.clone();
    let reason = one_of(&mut world.random, &status.holds)?.reason;
    // Finance names the lines that it has judged.
    let judged = reason == i32::from(HoldReason::Credit) && world.chance(500);
    let judged_lines = if judged { u32::try_from(status.lines.len()).ok()? } else { 0 };
    Some(Kind::LiftHold(LiftHold { order_id: status.order?.order_id, reason, judged_lines }))
}

/// Lifts the remaining holds at the end of a run.
pub(super) fn let_go(world: &mut World) -> Option<(&'static str, Ask)> {
    let held = world.committed.list_held_orders(0, LOOKED_AT, 0).items;
    if held.is_empty() || !world.chance(300) {
        return None;
    }
    let kind = lift(world, &held)?;
    Some(ask(world, kind))
}
