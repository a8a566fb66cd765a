//! Chooses the next work to release to nodes. Before work goes out, its order is sourced once more. The order moves to another node if that node has
//! become cheaper and no unit arrives later than promised.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::common::v1::{Order, OrderLine};
use stockmesh_proto::raft::v1::{AddedPromise, MoveOrder, Promise, ReleaseWork};
use stockmesh_types::{BusinessDate, Quantity};

use super::Overlay;
use super::order::{Plan, plan};
use super::reservations::summary;
use super::rules::Rules;
use crate::State;
use crate::validate::MAX_CELLS;

/// Shipments of one step, and lines of orders that it sources anew: no more work than one order of ordinary size.
const SHIPMENTS: usize = 64;
const LINES: usize = 12;

/// Work due by `now_ms`, with the orders to move first. `None`: nothing is due.
pub(super) fn release(state: &State, overlay: &Overlay, now_ms: i64) -> Option<ReleaseWork> {
    let (mut shipments, mut lines, mut cells) = (0, 0, 0);
    let (mut looked_at, mut moves) = (BTreeSet::new(), Vec::new());
    // A copy on write, one for all orders of the step.
    let mut copy = None;
    for (order, _) in state.due_releases(now_ms).take(SHIPMENTS) {
        if looked_at.insert(order) {
            let of_order = state.orders[order].lines as usize;
            if lines > 0 && lines + of_order > LINES {
                break;
            }
            lines += of_order;
            // Larger orders stay where they are: a search for each would delay new orders.
            let moved = if of_order > LINES || state.holds.reroutes.was_moved(order) {
                None
            } else {
                let before = copy.get_or_insert_with(|| state.clone());
                let awaiting = state.orders.awaiting_release(order);
                before.set_free(order, &awaiting, true);
                let moved = better(state, before, overlay, order, &awaiting, now_ms);
                before.set_free(order, &awaiting, false);
                moved
            };
            if let Some(moved) = moved.filter(|moved| cells + moved.promises.len() <= MAX_CELLS) {
                cells += moved.promises.len();
                moves.push(moved);
            }
        }
        shipments += 1;
    }
    (shipments > 0).then_some(ReleaseWork { limit: shipments, moves })
}

/// Cheaper nodes for an unreleased order. `before` is the state with the order's units freed.
fn better(
    state: &State,
    before: &State,
    overlay: &Overlay,
    index: u32,
    awaiting: &[u32],
    now_ms: i64,
) -> Option<MoveOrder> {
    let mut units: BTreeMap<u32, Quantity> = BTreeMap::new();
    let mut present = Vec::new();
    for allocation in awaiting.iter().map(|index| state.orders.allocation(*index)) {
        let (line, quantity) = (state.orders.line(allocation.line).line, allocation.open());
        *units.entry(line).or_default() += quantity;
        present.push(Promise { line, node_index: allocation.node, quantity });
    }
    // Other parts are at work elsewhere, or wait. All were priced together, so these stay.
    if units.values().sum::<Quantity>() != state.orders.open_units(index) {
        return None;
    }
    let body = State::order_body(&state.orders[index]);
    let line = |line: &OrderLine| Some(OrderLine { quantity: *units.get(&line.line)?, ..line.clone() });
    let order = Order { lines: body.lines.iter().filter_map(line).collect(), ..body.clone() };
    let Plan { promises, sourcing, short, needed } = plan(before, overlay, &order, &[], MAX_CELLS, now_ms).ok()?;
    if short > 0 || needed > MAX_CELLS {
        return None;
    }
    let now = summary(before, overlay, &order, &present, 0, now_ms).ok()?;
    let rules = Rules::of(before, &order, now_ms).ok()??;
    let kept_out = |promise: &Promise| {
        let node = promise.node_index;
        let distance_km =
            now.chosen.iter().find(|part| part.node == state.nodes.name(node)).map_or(0, |of| of.distance_km);
        state.recovery.is_fenced(node) || rules.route(before, overlay, node, distance_km).is_err()
    };
    if sourcing.total_minor >= now.total_minor && !present.iter().any(kept_out) {
        return None;
    }
    // The last day on which anything of a line arrives. A node that ships for the order already keeps its day.
    let promised = |node: u32| state.network.planned(index, node).map(|planned| planned.delivery_day);
    let arrives = |node: u32| {
        if let Some(day) = promised(node) {
            return Some(day);
        }
        let name = state.nodes.name(node);
        let date = &sourcing.chosen.iter().find(|part| part.node == name)?.delivery_date;
        BusinessDate::parse(date).ok().map(BusinessDate::days)
    };
    for line in units.keys() {
        let was = present.iter().filter(|of| of.line == *line).filter_map(|of| promised(of.node_index)).max()?;
        let mut of_line = promises.iter().filter(|of| of.line == *line);
        if !of_line.all(|of| arrives(of.node_index).is_some_and(|day| day <= was)) {
            return None;
        }
    }
    let promise = |Promise { line, node_index, quantity }| AddedPromise { line, node_index, quantity };
    let promises: Vec<AddedPromise> = promises.into_iter().map(promise).collect();
    state.moves(index, &promises)?;
    Some(MoveOrder { order_id: body.order_id, promises, shipments: sourcing.chosen })
}
