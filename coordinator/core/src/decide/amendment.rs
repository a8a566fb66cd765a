//! Sourcing for an amendment of a placed order: its new lines, or the new way of its promised units.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::{Order, ShortagePolicy};
use stockmesh_proto::coordinator::v1::MoveOrderResponse;
use stockmesh_proto::raft::v1::{AddedPromise, AmendOrder, Promise, Substitute};
use stockmesh_types::{Quantity, Reason, Reject};

use super::Overlay;
use super::candidates::{Offer, Wanted};
use super::moves::Moving;
use super::order::{Plan, no_group, plan};
use super::rules::Rules;
use crate::State;
use crate::network_data::ROUTING_LEVEL;
use crate::validate::{MAX_CELLS, deliver_by};

/// Decides where the new lines of an amendment ship from; the request names no promises. Nodes that already have work for the order ship the new
/// lines with that work where they can. A request that was already answered, or that names no order, is left unchanged for `apply` to answer.
///
/// # Errors
/// The errors of [`super::order`] for the new lines. The shape was checked before: [`crate::validate::amend_order`].
pub fn amendment(
    state: &State,
    overlay: &Overlay,
    request_id: &str,
    asked: &AmendOrder,
    now_ms: i64,
) -> Result<AmendOrder, Reject> {
    if state.group().is_none() {
        return Err(no_group());
    }
    let undecided = AmendOrder {
        promises: Vec::new(),
        shipments: Vec::new(),
        holds: Vec::new(),
        substitutes: Vec::new(),
        reroute: None,
        ..asked.clone()
    };
    let known = state.orders.by_id(&asked.order_id).filter(|_| !state.remembers(request_id));
    let Some(index) = known else { return Ok(undecided) };
    let order = checked(state, index, asked, now_ms)?;
    if reroutes(state, index, asked) {
        let moving = Moving::of(state, overlay, index, asked, now_ms)?;
        // Units that no node has heard of may wait for a node that can follow the change.
        let may_wait = !asked.moves && state.nodes_at_work(&state.orders[index]).is_empty();
        return match moving.reroute() {
            Ok(_) if moving.is_empty() && may_wait => Ok(undecided),
            Ok(reroute) => Ok(AmendOrder { reroute: Some(reroute), ..undecided }),
            Err(_) if may_wait => Ok(undecided),
            Err(reject) => Err(reject),
        };
    }
    if asked.moves {
        let may_wait = asked.delivery.is_some();
        let substitutes = elsewhere(state, overlay, index, &order, &asked.from_node, may_wait, now_ms)?;
        return Ok(AmendOrder { substitutes, ..undecided });
    }
    if asked.add.is_empty() {
        return Ok(undecided);
    }
    let record = &state.orders[index];
    // Work that no node has heard of is sourced again when the order goes another way.
    let elsewhere = asked.ship_to.is_some() || asked.delivery.is_some();
    let ships = if elsewhere { state.nodes_at_work(record) } else { state.nodes_with_work(record) };
    let at_add = |reject: Reject| Reject { field: reject.field.replacen("order.lines", "add", 1), ..reject };
    let Plan { promises, mut sourcing, short, needed } =
        plan(state, overlay, &order, &ships, MAX_CELLS, now_ms).map_err(at_add)?;
    let waits = !matches!(order.shortage_policy(), ShortagePolicy::AllOrNothing | ShortagePolicy::Cancel);
    if needed > MAX_CELLS && !waits {
        let message = format!("it needs {needed} cells at once, and a command touches at most {MAX_CELLS}: split it");
        return Err(Reject::new(Reason::TooManyCells, message).field("add"));
    }
    if short > 0 && order.shortage_policy() == ShortagePolicy::AllOrNothing {
        let message = format!("{short} units can't be promised now, and the order is all or nothing");
        return Err(Reject::new(Reason::InsufficientRights, message).field("add"));
    }
    // Parts that leave with a planned parcel have their day already.
    let ships: Vec<String> = ships.into_iter().map(|node| state.nodes.name(node)).collect();
    sourcing.chosen.retain(|part| !part.ship_date.is_empty() && !ships.contains(&part.node));
    let promise = |Promise { line, node_index, quantity }| AddedPromise { line, node_index, quantity };
    let promises = promises.into_iter().map(promise).collect();
    // Its own payments are due as well, and its caller may know of another hold.
    let mut holds = state.first_holds(&order);
    holds.extend(&asked.holds);
    Ok(AmendOrder { promises, shipments: sourcing.chosen, holds, ..undecided })
}

/// Costs and dates of a move of the order at `index`, which is not made. `state` may be a copy without order ids.
///
/// # Errors
/// The refusals of the move.
pub fn preview_move(state: &State, index: u32, asked: &AmendOrder, now_ms: i64) -> Result<MoveOrderResponse, Reject> {
    let unknown =
        || Reject::new(Reason::UnknownOrder, format!("there is no order {}", asked.order_id)).field("order_id");
    let status = Some(state.order_at(index).ok_or_else(unknown)?);
    let (overlay, order) = (Overlay::new(), checked(state, index, asked, now_ms)?);
    if reroutes(state, index, asked) {
        return Ok(MoveOrderResponse { status, ..Moving::of(state, &overlay, index, asked, now_ms)?.preview()? });
    }
    elsewhere(state, &overlay, index, &order, &asked.from_node, asked.delivery.is_some(), now_ms)?;
    let movable = state.movable(index, &asked.from_node)?;
    let requested = movable.into_iter().map(|allocation| state.orders.allocation(allocation).unasked()).sum();
    Ok(MoveOrderResponse { status, requested, ..MoveOrderResponse::default() })
}

/// Checks an amendment against its order. Returns its new lines as an order with the new destination and terms.
fn checked(state: &State, index: u32, asked: &AmendOrder, now_ms: i64) -> Result<Order, Reject> {
    state.check_open(index)?;
    let order = Order { lines: asked.add.clone(), ..state.body_after(index, Some(asked)) };
    if let Some(delivery) = &asked.delivery {
        if !asked.moves {
            state.check_pickup(index, delivery)?;
        }
        deliver_by(asked.delivery.as_ref(), now_ms)?;
        // An unknown service or pickup node.
        let at = |reject: Reject| Reject { field: reject.field.replacen("order.", "", 1), ..reject };
        Rules::of(state, &order, now_ms).map_err(at)?;
    }
    if state.feature_level() >= ROUTING_LEVEL {
        state.check_change(index, asked)?;
    }
    if asked.to_nodes.is_empty() || reroutes(state, index, asked) {
        return Ok(order);
    }
    let refusal = if state.feature_level() < ROUTING_LEVEL {
        let message = format!("choosing the nodes of a move needs feature level {ROUTING_LEVEL}: raise the level");
        Reject::new(Reason::FeatureLevelTooLow, message)
    } else {
        Reject::new(Reason::InvalidValue, "a pickup node is named in the delivery terms: leave to_nodes out")
    };
    Err(refusal.field("to_nodes"))
}

/// Whether the order's promised units are sourced again together.
fn reroutes(state: &State, index: u32, asked: &AmendOrder) -> bool {
    state.feature_level() >= ROUTING_LEVEL
        && (asked.moves || state.is_change(index, asked))
        && (asked.add.is_empty() && asked.lower.is_empty())
        && !state.concerns_pickup(index, asked)
}

/// Chooses where to reserve a moving order's units until its current nodes have answered. Excludes the nodes that the order leaves. Serves changes
/// of the pickup node, and groups below feature level 7.
fn elsewhere(
    state: &State,
    overlay: &Overlay,
    index: u32,
    order: &Order,
    from_node: &str,
    may_wait: bool,
    now_ms: i64,
) -> Result<Vec<Substitute>, Reject> {
    let movable = state.movable(index, from_node)?;
    let ship_to = order.ship_to.clone().unwrap_or_default();
    let left: Vec<u32> = movable.iter().map(|allocation| state.orders.allocation(*allocation).node).collect();
    let mut taken: BTreeMap<(u32, u32), Quantity> = BTreeMap::new();
    let mut substitutes = Vec::new();
    for allocation in movable {
        let record = state.orders.allocation(allocation);
        let (line, units) = (state.orders.line(record.line), record.unasked());
        let rules = Rules::of(state, order, now_ms).unwrap_or_default();
        let weight_grams = state.items[state.keys[line.key].item].weight_grams;
        let wanted = [Wanted { key: Some(line.key), weight_grams, quantity: units, at_most: units }];
        let may = |node: u32| !(left.contains(&node) || line.excludes && state.excludes(line, node));
        let less = |node: u32| taken.get(&(line.key, node)).copied().unwrap_or(0);
        let rules = rules.as_ref();
        let offer = Offer { overlay, wanted: &wanted, ship_to: &ship_to, may, ships: &[], less, rules };
        let (candidates, answer) = state.source(&offer);
        let found: Quantity = answer.takes.iter().map(|take| take.units).sum();
        if found < units && !may_wait {
            let message = format!(
                "{} has {units} units of line {} to ship, and other nodes have {found} for it now: it stays there",
                state.nodes.name(record.node),
                line.line
            );
            return Err(Reject::new(Reason::InsufficientRights, message).field("from_node"));
        }
        for take in answer.takes {
            let node_index = candidates.nodes[take.node].0;
            *taken.entry((line.key, node_index)).or_default() += take.units;
            let allocation = Some(record.id.into());
            substitutes.push(Substitute { allocation, node_index, quantity: take.units });
        }
    }
    Ok(substitutes)
}
