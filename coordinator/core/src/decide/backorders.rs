//! Chooses which backordered units to promise next. Visits the stock keys that have free rights, and serves each key's backorder queue in order. It
//! never scans all orders.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use stockmesh_proto::common::v1::{self as wire, Place};
use stockmesh_proto::coordinator::v1::{SourcingCost, SourcingSummary, SplitFallback};
use stockmesh_proto::raft::v1::{AddedPromise, AllocateBackorders, BackorderPromise, Promise};
use stockmesh_types::{Reason, Reject};

use super::Overlay;
use super::candidates::{Candidates, Offer, Wanted};
use super::rules::{Goods, Rules};
use super::sourcing::Answer;
use super::waited::Looked;
use crate::State;
use crate::records::{AllocationRecord, LineRecord, OrderRecord};
use crate::recovery::Standing;
use crate::tables::Orders;
use crate::validate::MAX_CELLS;

/// Stock keys that one step examines; the next step continues after them.
const KEYS_AT_ONCE: usize = 1_024;

/// Waiting lines that one step may fail to source; the next step continues after them.
const IN_VAIN: usize = 256;

/// Parts of an order that are needed to source its lines.
struct Order {
    body: wire::Order,
    ship_to: Place,
    /// Nodes with open work for the order. Another line costs them no extra shipment.
    ships: Vec<u32>,
    goods: OnceCell<Goods>,
}

/// Promises for waiting units, in queue order, for stock keys that have both free rights and waiting units. Makes at most `budget` promises, and
/// never more than 256. Skips nodes that declined a line for today. `None`: nothing to do now.
///
/// A line that could use no units is sourced again after a change that concerns it: see [`super::waited`].
#[must_use]
pub fn backorders(state: &State, overlay: &Overlay, budget: usize, now_ms: i64) -> Option<AllocateBackorders> {
    let budget = budget.min(MAX_CELLS);
    let mut promises: Vec<BackorderPromise> = Vec::new();
    let mut orders: BTreeMap<u32, Order> = BTreeMap::new();
    let mut waited = overlay.waited.borrow_mut();
    let mut in_vain = 0;
    for key in waited.keys(state, KEYS_AT_ONCE) {
        let record = &state.keys[key];
        let Some(mut look) = waited.look(state, overlay, key, now_ms) else { continue };
        // Units that this step takes of the key, on top of proposals in flight.
        let mut taken: BTreeMap<u32, i64> = BTreeMap::new();
        let mut free = state.recovery.free_of(record) - overlay.total(key);
        while let Some(line_index) = look.next() {
            if promises.len() >= budget || in_vain >= IN_VAIN || free <= 0 {
                look.leave_at(line_index);
                if free > 0 {
                    waited.go_on_at(key);
                    return (!promises.is_empty()).then_some(AllocateBackorders { promises });
                }
                break;
            }
            if overlay.has_line(line_index) {
                look.note(line_index, Looked::Promised);
                continue;
            }
            let line = state.orders.line(line_index);
            if awaits_its_node(state, line) {
                look.note(line_index, Looked::Patient);
                continue;
            }
            let order = orders.entry(line.order).or_insert_with(|| order_of(state, line.order));
            // Its delivery terms were checked when it was placed; should the network data have lost them since, rates
            // count.
            let rules = Rules::of_line(state, &order.body, &order.goods, now_ms).unwrap_or_default();
            let mut wanted = [Wanted {
                key: Some(key),
                weight_grams: state.items[record.item].weight_grams,
                quantity: line.waiting,
                at_most: free,
            }];
            if let Some(rules) = &rules {
                rules.adjust(state, overlay, &mut wanted);
            }
            // Units kept for pickups at its pickup node are for this line, too.
            let fetched = if line.fetched { state.fetched_at(line.order) } else { None };
            let its_own = |node: u32| if fetched == Some(node) { overlay.fetched(state, key, node) } else { 0 };
            let less = |node: u32| taken.get(&node).copied().unwrap_or(0) - its_own(node);
            let settled = rules.as_ref().is_some_and(|rules| has_all_its_shipments(rules, &order.ships));
            let may =
                |node: u32| !(line.excludes && state.excludes(line, node)) && (!settled || order.ships.contains(&node));
            let rules = rules.as_ref();
            let offer =
                Offer { overlay, wanted: &wanted, ship_to: &order.ship_to, may, ships: &order.ships, less, rules };
            let (candidates, answer) = state.source(&offer);
            let shipments = shipments(state, rules, &candidates, &answer);
            let mut left = line.waiting;
            let mut looked = Looked::InVain { passing: settled || rules.is_some_and(Rules::is_passing) };
            in_vain += usize::from(answer.takes.is_empty());
            for take in answer.takes {
                looked = Looked::Promised;
                if promises.len() >= budget || take.units == 0 {
                    break;
                }
                let node_index = candidates.nodes[take.node].0;
                let name = state.nodes.name(node_index);
                // Parts that leave with a planned parcel have their day already.
                let new = !order.ships.contains(&node_index);
                let shipment = shipments.iter().find(|part| new && part.node == name).cloned();
                *taken.entry(node_index).or_default() += take.units;
                look.take(node_index, take.units);
                free -= take.units;
                left -= take.units;
                order.ships.extend(new.then_some(node_index));
                let promise = Promise { line: line.line, node_index, quantity: take.units };
                let order_id = state.orders[line.order].id.to_string();
                promises.push(BackorderPromise { order_id, promise: Some(promise), shipment });
            }
            // A node that will be asked again keeps its units for this line: it came before other lines that could take
            // them now.
            if line.excludes {
                for node in state.declined_for_now(line) {
                    let taken = taken.entry(node).or_default();
                    let there = state.keys.cell(key, node).map_or(0, |cell| cell.free());
                    let kept = left.min(there - overlay.taken(key, node) - *taken).max(0);
                    (*taken, free, left) = (*taken + kept, free - kept, left - kept);
                    look.take(node, kept);
                }
                looked = if looked == Looked::Promised { looked } else { Looked::Patient };
            }
            look.note(line_index, looked);
        }
    }
    (!promises.is_empty()).then_some(AllocateBackorders { promises })
}

/// Promises for an order's waiting units at nodes that people chose, whatever its routing rule says. Shelves and other channels keep their units.
pub(super) fn chosen_for_waiting(
    state: &State,
    overlay: &Overlay,
    index: u32,
    targets: &[u32],
    now_ms: i64,
) -> Result<(Vec<AddedPromise>, SourcingSummary), Reject> {
    let Order { body, ship_to, ships, goods: _ } = order_of(state, index);
    let lines = state.orders.lines_of(&state.orders[index]).filter(|(_, line)| line.waiting > 0);
    let mut lines: Vec<LineRecord> = lines.map(|(_, line)| *line).collect();
    let mut by_key: BTreeMap<u32, i64> = BTreeMap::new();
    lines.iter().for_each(|line| *by_key.entry(line.key).or_default() += line.waiting);
    let need = |(key, quantity): (u32, i64)| {
        let weight_grams = state.items[state.keys[key].item].weight_grams;
        Wanted { key: Some(key), weight_grams, quantity, at_most: quantity }
    };
    let mut wanted: Vec<Wanted> = by_key.into_iter().map(need).collect();
    if wanted.is_empty() {
        let message = format!("nothing of order {} waits for stock", body.order_id);
        return Err(Reject::new(Reason::NothingToCancel, message).field("backordered"));
    }
    let rules = Rules::of(state, &body, now_ms).unwrap_or_default().map(Rules::by_choice);
    rules.iter().for_each(|rules| rules.adjust(state, overlay, &mut wanted));
    let (may, rules) = (|node: u32| targets.contains(&node), rules.as_ref());
    let offer = Offer { overlay, wanted: &wanted, ship_to: &ship_to, may, ships: &ships, less: |_: u32| 0, rules };
    let (candidates, answer) = state.source(&offer);
    let mut promises = Vec::new();
    for take in &answer.takes {
        let (node_index, mut left) = (candidates.nodes[take.node].0, take.units);
        for line in lines.iter_mut().filter(|line| Some(line.key) == wanted[take.need].key) {
            let quantity = left.min(line.waiting);
            (left, line.waiting) = (left - quantity, line.waiting - quantity);
            promises.extend((quantity > 0).then_some(AddedPromise { line: line.line, node_index, quantity }));
        }
    }
    if promises.is_empty() {
        let message = "none of the waiting units is free for orders there";
        return Err(Reject::new(Reason::InsufficientRights, message).field("to_nodes"));
    }
    Ok((promises, state.summary(rules, &candidates, &answer.takes, &answer, 0)))
}

/// A recovering node cancels the work of held orders. They are in no hurry, so they wait for it, and don't move to whichever node opens first.
pub(super) fn awaits_its_node(state: &State, line: &LineRecord) -> bool {
    let recovers = |allocation: &AllocationRecord| state.recovery.standing(allocation.node) == Standing::Recovering;
    state.holds.is_on_hold(line.order) && state.orders.allocations_of(line).any(recovers)
}

/// Whether an order may not be split further, and so must ship from its current nodes.
fn has_all_its_shipments(rules: &Rules<'_>, ships: &[u32]) -> bool {
    rules.most_shipments().is_some_and(|(most, fallback)| {
        ships.len() >= most && matches!(fallback, SplitFallback::Short | SplitFallback::Refuse)
    })
}

/// How the parts of an answer leave, where network data says so.
fn shipments(state: &State, rules: Option<&Rules<'_>>, candidates: &Candidates, answer: &Answer) -> Vec<SourcingCost> {
    if rules.is_none() {
        return Vec::new();
    }
    let mut chosen = state.summary(rules, candidates, &answer.takes, answer, 0).chosen;
    chosen.retain(|part| !part.ship_date.is_empty());
    chosen
}

fn order_of(state: &State, order: u32) -> Order {
    let record = &state.orders[order];
    let body = State::order_body(record);
    let ship_to = body.ship_to.clone().unwrap_or_default();
    Order { body, ship_to, ships: state.nodes_with_work(record), goods: OnceCell::new() }
}

impl State {
    /// Nodes that have open, released allocations of an order.
    pub(crate) fn nodes_at_work(&self, order: &OrderRecord) -> Vec<u32> {
        nodes_where(&self.orders, order, |allocation| allocation.released && allocation.open() > 0)
    }

    /// Nodes that have open allocations of an order.
    pub(super) fn nodes_with_work(&self, order: &OrderRecord) -> Vec<u32> {
        nodes_where(&self.orders, order, |allocation| allocation.open() > 0)
    }
}

fn nodes_where(orders: &Orders, order: &OrderRecord, holds: impl Fn(&AllocationRecord) -> bool) -> Vec<u32> {
    let mut nodes = Vec::new();
    for (_, line) in orders.lines_of(order) {
        for allocation in orders.allocations_of(line) {
            if holds(allocation) && !nodes.contains(&allocation.node) {
                nodes.push(allocation.node);
            }
        }
    }
    nodes
}
