//! Decides where an order ships from.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::{Order, OrderLine, ShortagePolicy};
use stockmesh_proto::convert::required;
use stockmesh_proto::coordinator::v1::{QuoteOrderResponse, QuotedShortage, QuotedUnits, SourcingSummary};
use stockmesh_proto::prices::order_total_minor;
use stockmesh_proto::raft::v1::{CommitOrder, Promise};
use stockmesh_types::{OrderId, Quantity, Reason, Reject};

use super::Overlay;
use super::candidates::{Candidates, Offer, PerLine, Wanted};
use super::repeat::is_repeat;
use super::reservations::plan_reserved;
use super::rules::Rules;
use super::sourcing::Take;
use super::why;
use crate::State;
use crate::apply::commit_order::order_id_reused;
use crate::validate::{MAX_CELLS, deliver_by, placed_time};

/// Decision on an order.
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "nearly every decision is a commit, and it is moved on at once")]
pub enum OrderDecision {
    /// Log this.
    Commit(CommitOrder),
    /// The order was already placed with the same body: answer with [`State::order`], log nothing.
    AlreadyPlaced,
}

/// Decides where an order ships from: fewest short units first, then least cost.
///
/// `order_hash` is the SHA-256 of the order as the client sent it. `incarnation` is the incarnation that the client named (0: none). `now_ms` is the
/// leader's clock, the default for the order's placed time. A repeat is not checked against the clock.
///
/// Units that wait in a queue go first: a new order gets the rest. An order that touches more than 256 cells is
/// promised as far as one command may; the rest waits in the queue, and is promised by the steps that follow.
///
/// # Errors
/// [`Reason::OrderIdReused`], [`Reason::UnknownItem`], [`Reason::InsufficientRights`] (an all-or-nothing order), [`Reason::TooManyCells`] (an order
/// that does not wait), [`Reason::StaleIncarnation`], [`Reason::GroupNotInitialized`], [`Reason::InvalidDate`] (placed in the future). With network
/// data also [`Reason::TooManyShipments`], and for the delivery [`Reason::UnknownService`], [`Reason::UnknownNode`] and [`Reason::NoPickup`]. The
/// shape was checked before: [`crate::validate::order`].
pub fn order(
    state: &State,
    overlay: &Overlay,
    order: &Order,
    order_hash: [u8; 32],
    incarnation: u32,
    now_ms: i64,
) -> Result<OrderDecision, Reject> {
    order_of(state, overlay, order, order_hash, incarnation, "", now_ms)
}

/// Decides an order that takes over a reservation; an empty id means no reservation.
///
/// # Errors
/// The errors of [`order`], [`Reason::UnknownReservation`], [`Reason::ReservationEnded`],
/// [`Reason::ReservationDiffers`].
pub fn order_of(
    state: &State,
    overlay: &Overlay,
    order: &Order,
    order_hash: [u8; 32],
    incarnation: u32,
    reservation_id: &str,
    now_ms: i64,
) -> Result<OrderDecision, Reject> {
    let decided = order_beside(state, overlay, order, order_hash, incarnation, reservation_id, now_ms)?;
    Ok(match decided {
        Some(Beside { placed_time_ms, commit }) => {
            let order = Some(Order { placed_time_ms, ..order.clone() });
            OrderDecision::Commit(CommitOrder { order, ..commit })
        }
        None => OrderDecision::AlreadyPlaced,
    })
}

/// A decision to log, without its order.
#[derive(Clone, Debug, PartialEq)]
pub struct Beside {
    /// The placed time that the order is logged with.
    pub placed_time_ms: i64,
    /// The command; the caller adds the order.
    pub commit: CommitOrder,
}

/// Decides like [`order_of`], without copying the order. `None`: the order was already placed with the same body.
///
/// # Errors
/// As [`order_of`].
pub fn order_beside(
    state: &State,
    overlay: &Overlay,
    order: &Order,
    order_hash: [u8; 32],
    incarnation: u32,
    reservation_id: &str,
    now_ms: i64,
) -> Result<Option<Beside>, Reject> {
    if state.group().is_none() {
        return Err(no_group());
    }
    if is_placed(state, order, order_hash)? {
        return Ok(None);
    }
    state.check_incarnation(incarnation)?;
    let (placed_time_ms, Plan { promises, mut sourcing, .. }) =
        plan_new(state, overlay, order, reservation_id, now_ms)?;
    why::record(state, overlay, order, &mut sourcing, now_ms)?;
    let commit = CommitOrder {
        holds: state.first_holds(order),
        order: None,
        order_hash: order_hash.to_vec(),
        promises,
        sourcing: Some(sourcing),
        incarnation,
        reservation_id: reservation_id.to_owned(),
        tax_difference: String::new(),
    };
    Ok(Some(Beside { placed_time_ms, commit }))
}

/// Whether the order was already placed with the same body.
///
/// # Errors
/// [`Reason::OrderIdReused`].
pub fn is_placed(state: &State, order: &Order, order_hash: [u8; 32]) -> Result<bool, Reject> {
    match state.orders.by_id(&order.order_id) {
        None => Ok(false),
        Some(known) if is_repeat(&state.orders[known], order, order_hash) => Ok(true),
        Some(_) => Err(order_id_reused(&OrderId::new(&order.order_id)?)),
    }
}

/// Checks and plans an order whose id is new. Returns its placed time too.
fn plan_new(
    state: &State,
    overlay: &Overlay,
    order: &Order,
    reservation_id: &str,
    now_ms: i64,
) -> Result<(i64, Plan), Reject> {
    let placed_time_ms = placed_time(order, now_ms)?;
    deliver_by(order.delivery.as_ref(), placed_time_ms).map_err(|reject| reject.within("order"))?;
    let planned = if reservation_id.is_empty() {
        plan(state, overlay, order, &[], MAX_CELLS, now_ms)?
    } else {
        plan_reserved(state, overlay, order, reservation_id, now_ms)?
    };
    let Plan { short, needed, .. } = planned;
    let ordered: Quantity = order.lines.iter().map(|line| line.quantity).sum();
    match ShortagePolicy::try_from(order.shortage_policy) {
        Ok(ShortagePolicy::AllOrNothing | ShortagePolicy::Cancel) if needed > MAX_CELLS => {
            let message = format!(
                "the order needs {needed} cells at once, and a command touches at most {MAX_CELLS}: let it wait, or \
                 split it"
            );
            return Err(Reject::new(Reason::TooManyCells, message).field("order.shortage_policy"));
        }
        Ok(ShortagePolicy::AllOrNothing) if short > 0 => {
            let message = format!("{short} of {ordered} units can't be promised now, and the order is all or nothing");
            return Err(Reject::new(Reason::InsufficientRights, message).field("order.shortage_policy"));
        }
        Ok(_) | Err(_) => {}
    }
    Ok((placed_time_ms, planned))
}

/// Refuses an order as [`order`] would, if its id is new ([`is_placed`]).
///
/// # Errors
/// The errors of [`order`] that do not concern its id or incarnation.
pub fn check_placement(state: &State, overlay: &Overlay, order: &Order, now_ms: i64) -> Result<(), Reject> {
    if state.group().is_none() {
        return Err(no_group());
    }
    plan_new(state, overlay, order, "", now_ms).map(drop)
}

/// Quotes the nodes and cost of an order as it would be sourced now. Promises nothing, ignores the order's id, and refuses nothing for its shortage
/// policy.
///
/// # Errors
/// [`Reason::UnknownItem`], [`Reason::GroupNotInitialized`]. The shape was checked before: [`crate::validate::order`].
pub fn quote(state: &State, overlay: &Overlay, order: &Order) -> Result<QuoteOrderResponse, Reject> {
    quote_at(state, overlay, order, state.log_time().0)
}

/// Quotes an order as of `now_ms`, so that an idle group uses the right days too.
///
/// # Errors
/// The errors of [`quote`], and of the order's delivery: see [`order_of`].
pub fn quote_at(state: &State, overlay: &Overlay, order: &Order, now_ms: i64) -> Result<QuoteOrderResponse, Reject> {
    if state.group().is_none() {
        return Err(no_group());
    }
    // Units beyond one command are promised by the next steps, so they are no shortage.
    let Plan { promises, sourcing, short: _, needed: _ } = plan(state, overlay, order, &[], usize::MAX, now_ms)?;
    let mut by_line: BTreeMap<u32, Quantity> = BTreeMap::new();
    promises.iter().for_each(|promise| *by_line.entry(promise.line).or_default() += promise.quantity);
    let promised = |line: u32| by_line.get(&line).copied().unwrap_or(0);
    let shortages = order.lines.iter().map(|line| (line.line, line.quantity - promised(line.line)));
    let shortages = shortages.filter(|(_, units)| *units > 0).map(|(line, units)| QuotedShortage { line, units });
    let units = promises.iter().map(|Promise { line, node_index, quantity }| QuotedUnits {
        line: *line,
        node: state.nodes.name(*node_index),
        units: *quantity,
    });
    Ok(QuoteOrderResponse {
        units: units.collect(),
        shortages: shortages.collect(),
        sourcing: Some(SourcingSummary {
            place_assumed: order.ship_to.as_ref().map(|place| state.assumed(place)).unwrap_or_default(),
            ..sourcing
        }),
        as_of_time_ms: state.log_time().0,
        as_of_index: state.applied_index(),
        owed_minor: order_total_minor(order),
        added_lines: Vec::new(),
        tax_change_minor: 0,
        ..Default::default()
    })
}

pub(super) fn no_group() -> Reject {
    Reject::new(Reason::GroupNotInitialized, "the group has no life yet: its first command has not been committed")
}

/// The best that can be done for an order now.
pub(super) struct Plan {
    pub promises: Vec<Promise>,
    pub sourcing: SourcingSummary,
    /// Units that no node can promise, or that one command can't.
    pub short: Quantity,
    /// Cells that the whole order takes; beyond the limit of one command, the rest is left out.
    pub needed: usize,
}

/// Plans lines of an order from at most `room` cells. The nodes in `ships` already ship for the order.
pub(super) fn plan(
    state: &State,
    overlay: &Overlay,
    order: &Order,
    ships: &[u32],
    room: usize,
    now_ms: i64,
) -> Result<Plan, Reject> {
    let (mut wanted, need_of_line) = wanted(state, overlay, order)?;
    let ship_to = required(&order.ship_to, "order.ship_to")?;
    let rules = Rules::of(state, order, now_ms)?;
    if let Some(rules) = &rules {
        rules.adjust(state, overlay, &mut wanted);
    }
    let rules = rules.as_ref();
    let offer = Offer { overlay, wanted: &wanted, ship_to, may: |_| true, ships, less: |_| 0, rules };
    let (candidates, answer) = state.source(&offer);
    if candidates.refused {
        let most = rules.and_then(Rules::most_shipments).map_or(0, |(most, _)| most);
        let message =
            format!("it takes more shipments than the {most} that its routing rule or sourcing profile allows");
        return Err(Reject::new(Reason::TooManyShipments, message).field("order.lines"));
    }
    let needed = answer.takes.len();
    let takes = &answer.takes[..needed.min(room)];
    let ordered: Quantity = order.lines.iter().map(|line| line.quantity).sum();
    let [short, lacking] =
        [takes, &answer.takes[..]].map(|takes| ordered - takes.iter().map(|take| take.units).sum::<Quantity>());
    let mut sourcing = state.summary(rules, &candidates, takes, &answer, lacking);
    // The choice of later steps is not known yet.
    sourcing.proven_optimal &= takes.len() == needed;
    Ok(Plan { promises: promises(order, &need_of_line, &candidates, takes), sourcing, short, needed })
}

/// Wanted units by stock key, and each line's entry in that list. Lines of one key share the available units.
pub(super) fn wanted(
    state: &State,
    overlay: &Overlay,
    order: &Order,
) -> Result<(PerLine<Wanted>, PerLine<usize>), Reject> {
    let mut wanted: PerLine<Wanted> = PerLine::with_capacity(order.lines.len());
    let mut need_of_line = PerLine::with_capacity(order.lines.len());
    let mut by_key: PerLine<(u32, usize)> = PerLine::with_capacity(order.lines.len());
    for (n, OrderLine { line: _, stock_key, quantity, price: _, allow_substitution: _, ship_group: _ }) in
        order.lines.iter().enumerate()
    {
        let path = || format!("order.lines[{n}].stock_key");
        let stock_key = required(stock_key, "stock_key").map_err(|reject| reject.field(path()))?;
        let item = state.items.known(&stock_key.item, "item").map_err(|reject| reject.within(&path()))?;
        let key = state.key_of_item(item, stock_key.into());
        let place = key.map(|key| by_key.binary_search_by_key(&key, |(key, _)| *key));
        if let Some(Ok(at)) = place {
            let need = by_key[at].1;
            wanted[need].quantity += quantity;
            need_of_line.push(need);
            continue;
        }
        if let (Some(Err(at)), Some(key)) = (place, key) {
            by_key.insert(at, (key, wanted.len()));
        }
        need_of_line.push(wanted.len());
        let at_most = key.map_or(0, |key| left_by_queue(state, overlay, key));
        wanted.push(Wanted { key, weight_grams: state.items[item].weight_grams, quantity: *quantity, at_most });
    }
    Ok((wanted, need_of_line))
}

/// Free units of a key that its queue does not need. Proposals in flight for waiting lines count as taken. Units that orders in flight lack count as
/// waiting.
fn left_by_queue(state: &State, overlay: &Overlay, key: u32) -> Quantity {
    let record = &state.keys[key];
    let in_vain = if record.waiting_total > 0 { overlay.waited.borrow().in_vain(state, key) } else { 0 };
    match overlay.will_wait(key, record.waiting_total - state.supply.fetched.of_key(key).units - in_vain) {
        0 => Quantity::MAX,
        waits => (state.orderable(key, state.log_time().0) - overlay.total(key) - waits).max(0),
    }
}

/// Deals the units of each stock key out to the lines that want it, in the order of the lines.
pub(super) fn promises(order: &Order, need_of_line: &[usize], candidates: &Candidates, takes: &[Take]) -> Vec<Promise> {
    let mut left = PerLine::from(takes);
    let mut promises = Vec::with_capacity(takes.len());
    // Takes come by need, so that those of one need stand together.
    for (line, need) in order.lines.iter().zip(need_of_line) {
        let mut wants = line.quantity;
        let first = left.partition_point(|take| take.need < *need);
        for take in left[first..].iter_mut().take_while(|take| take.need == *need) {
            let units = wants.min(take.units);
            if units == 0 {
                continue;
            }
            take.units -= units;
            wants -= units;
            let node_index = candidates.nodes[take.node].0;
            promises.push(Promise { line: line.line, node_index, quantity: units });
        }
    }
    promises
}
