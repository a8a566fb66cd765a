//! Chooses the nodes that reserve a cart's units, and the promises that an order takes over from a reservation.

use stockmesh_proto::common::v1::{Order, OrderLine};
use stockmesh_proto::convert::required;
use stockmesh_proto::raft::v1::{CreateReservation, Promise, ReservationHold};
use stockmesh_types::{Quantity, Reason, Reject};

use super::Overlay;
use super::candidates::{Offer, Wanted};
use super::order::{Plan, no_group, plan};
use super::rules::{Rules, rule_of};
use super::sourcing::{Answer, Take};
use crate::State;
use crate::reservations::too_few;
use crate::validate::MAX_CELLS;

/// Decides where to reserve units, as an order would be sourced; the request names no nodes. A request that was already answered, or whose name is
/// taken, is left unchanged for `apply` to answer.
///
/// # Errors
/// [`Reason::InsufficientRights`], [`Reason::UnknownItem`], [`Reason::TooManyCells`], [`Reason::GroupNotInitialized`].
/// The shape was checked before: [`crate::validate::create_reservation`].
pub fn reservation(
    state: &State,
    overlay: &Overlay,
    request_id: &str,
    asked: &CreateReservation,
) -> Result<CreateReservation, Reject> {
    if state.group().is_none() {
        return Err(no_group());
    }
    let given = required(&asked.reservation, "reservation")?;
    if state.remembers(request_id) || state.reservations.documents().number(&given.reservation_id).is_some() {
        return Ok(CreateReservation { holds: Vec::new(), ..asked.clone() });
    }
    let line = |line: &stockmesh_proto::coordinator::v1::ReservationLine| OrderLine {
        line: line.line,
        stock_key: line.stock_key.clone(),
        quantity: line.quantity,
        ..OrderLine::default()
    };
    let as_order = Order {
        channel: given.channel.clone(),
        ship_to: given.ship_to.clone(),
        lines: given.lines.iter().map(line).collect(),
        ..Order::default()
    };
    let Plan { promises, sourcing, short, needed } =
        plan(state, overlay, &as_order, &[], MAX_CELLS, state.log_time().0)
            .map_err(|reject| Reject { field: reject.field.replacen("order.", "reservation.", 1), ..reject })?;
    if needed > MAX_CELLS {
        let message = format!("it needs {needed} cells at once, and a command touches at most {MAX_CELLS}: split it");
        return Err(Reject::new(Reason::TooManyCells, message).field("reservation.lines"));
    }
    let wanted: Quantity = given.lines.iter().map(|line| line.quantity).sum();
    if short == wanted || (short > 0 && !asked.allow_partial) {
        return Err(too_few(short, wanted));
    }
    let hold = |Promise { line, node_index, quantity }| ReservationHold { line, node_index, quantity };
    let reservation = stockmesh_proto::coordinator::v1::Reservation { sourcing: Some(sourcing), ..given.clone() };
    Ok(CreateReservation {
        reservation: Some(reservation),
        hold_seconds: asked.hold_seconds,
        allow_partial: asked.allow_partial,
        holds: promises.into_iter().map(hold).collect(),
    })
}

/// Plans an order that takes over a reservation: takes the reserved units in line order, and sources the rest.
pub(super) fn plan_reserved(
    state: &State,
    overlay: &Overlay,
    order: &Order,
    reservation_id: &str,
    now_ms: i64,
) -> Result<Plan, Reject> {
    let Some((_, reservation)) = state.reservation_of(&order.channel, reservation_id, now_ms)? else {
        return plan(state, overlay, order, &[], MAX_CELLS, now_ms);
    };
    let mut holds = state.holds_of(reservation);
    // Nothing is promised from a node that is fenced: the order is sourced elsewhere.
    holds.retain(|(_, node), _| !state.recovery.is_fenced(*node));
    // A cart knows too little for a routing rule, and its site may have closed since. It keeps its units only if the order would get fewer otherwise.
    let is_closed = |(_, node): &(u32, u32)| state.closure(*node, now_ms).is_some();
    let mut afresh = None;
    if rule_of(state, order, now_ms).is_some() || holds.keys().any(is_closed) {
        let mut freed = state.clone();
        holds.iter().for_each(|((key, node), units)| freed.keys.pretend_free(*key, *node, *units));
        afresh = plan(&freed, overlay, order, &[], MAX_CELLS, now_ms).ok();
    }
    if let Some(whole) = afresh.take_if(|plan| plan.short == 0) {
        return Ok(whole);
    }
    let mut promises = Vec::new();
    let mut rest = Order { lines: Vec::new(), ..order.clone() };
    for line in &order.lines {
        let key = line.stock_key.as_ref().and_then(|key| state.wire_key_index(key));
        let mut wants = line.quantity;
        let of_key = key.map(|key| holds.range_mut((key, 0)..=(key, u32::MAX)));
        for (&(_, node), left) in of_key.into_iter().flatten() {
            let units = wants.min(*left);
            if units > 0 {
                *left -= units;
                wants -= units;
                promises.push(Promise { line: line.line, node_index: node, quantity: units });
            }
        }
        if wants > 0 {
            rest.lines.push(OrderLine { quantity: wants, ..line.clone() });
        }
    }
    let mut nodes: Vec<u32> = promises.iter().map(|promise| promise.node_index).collect();
    nodes.sort_unstable();
    nodes.dedup();
    let taken = promises.len();
    let room = MAX_CELLS.saturating_sub(taken);
    let (mut short, mut needed) = (0, taken);
    if !rest.lines.is_empty() {
        let more = plan(state, overlay, &rest, &nodes, room, now_ms)?;
        promises.extend(more.promises);
        short = more.short;
        needed += more.needed;
    }
    if let Some(afresh) = afresh.filter(|plan| plan.short <= short) {
        return Ok(afresh);
    }
    let as_reserved = rest.lines.is_empty() && reservation.lines.iter().all(|line| line.lapsed == 0);
    let mut sourcing = summary(state, overlay, order, &promises, short, now_ms)?;
    let decided = reservation.sourcing.as_ref();
    if let Some(decided) = decided.filter(|decided| as_reserved && decided.total_minor == sourcing.total_minor) {
        // The very units that were chosen then.
        (sourcing.proven_optimal, sourcing.gap_ppm) = (decided.proven_optimal, decided.gap_ppm);
        sourcing.candidates = decided.candidates;
    }
    Ok(Plan { promises, sourcing, short, needed })
}

/// Cost of promises that were not all chosen at once. Their gap to the optimum is unknown.
pub(super) fn summary(
    state: &State,
    overlay: &Overlay,
    order: &Order,
    promises: &[Promise],
    short: Quantity,
    now_ms: i64,
) -> Result<stockmesh_proto::coordinator::v1::SourcingSummary, Reject> {
    let ship_to = required(&order.ship_to, "order.ship_to")?;
    let mut wanted = Vec::with_capacity(order.lines.len());
    for line in &order.lines {
        let item = line.stock_key.as_ref().and_then(|key| state.items.find(&key.item));
        let weight_grams = item.map_or(0, |item| state.items[item].weight_grams);
        wanted.push(Wanted { key: None, weight_grams, quantity: line.quantity, at_most: line.quantity });
    }
    let mut nodes: Vec<u32> = promises.iter().map(|promise| promise.node_index).collect();
    nodes.sort_unstable();
    nodes.dedup();
    let mut takes: Vec<Take> = Vec::with_capacity(promises.len());
    for promise in promises {
        let need = order.lines.iter().position(|line| line.line == promise.line);
        let node = nodes.binary_search(&promise.node_index).ok();
        // Promises are of lines of this order, and their nodes were gathered above.
        takes.extend(need.zip(node).map(|(need, node)| Take { need, node, units: promise.quantity }));
    }
    let rules = Rules::of(state, order, now_ms)?;
    let rules = rules.as_ref();
    let offer = Offer { overlay, wanted: &wanted, ship_to, may: |_| true, ships: &[], less: |_| 0, rules };
    let considered = nodes.len();
    let candidates = state.chosen(&offer, nodes, considered);
    let cost = candidates.problem.cost(&takes);
    let answer = Answer { takes: Vec::new(), cost, lower_bound: 0 };
    let mut summary = state.summary(rules, &candidates, &takes, &answer, short);
    summary.gap_ppm = if summary.proven_optimal { 0 } else { i64::MAX };
    Ok(summary)
}
