//! Explains an order's sourcing: the chosen answer, the runners-up, and the rule that excludes each other node.
//!
//! Computed on request from the current state; nothing is stored or logged.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::Order;
use stockmesh_proto::convert::required;
use stockmesh_proto::coordinator::v1::{
    ExplainOrderResponse, Fence, FencedNodes, Finalist, QuotedUnits, SourcingSummary,
};
use stockmesh_proto::raft::v1::Promise;
use stockmesh_types::{OrderId, Quantity, Reason, Reject};

use super::Overlay;
use super::candidates::Offer;
use super::distance::kilometres;
use super::order::{no_group, promises, wanted};
use super::rules::Rules;
use crate::State;
use crate::records::NONE;

/// Nodes of the answer that are left out, one at a time, to find the next best ways.
const DONE_WITHOUT: usize = 8;

/// Explains an order that is not placed, as a quote would be worked out now.
///
/// # Errors
/// [`Reason::UnknownItem`], [`Reason::GroupNotInitialized`]. The shape was checked before: [`crate::validate::order`].
pub fn explain(state: &State, order: &Order) -> Result<ExplainOrderResponse, Reject> {
    explain_without(state, order, &[])
}

/// `declined`: nodes that are not asked for the order.
fn explain_without(state: &State, order: &Order, declined: &[u32]) -> Result<ExplainOrderResponse, Reject> {
    if state.group().is_none() {
        return Err(no_group());
    }
    let overlay = Overlay::new();
    let (answer, nodes) = way(state, &overlay, order, declined, None)?;
    let mut others = Vec::new();
    for node in nodes.iter().take(DONE_WITHOUT) {
        let (other, ships) = way(state, &overlay, order, declined, Some(*node))?;
        // Without the only node that has anything there is no other way.
        if !ships.is_empty() {
            others.push(other);
        }
    }
    let key = |of: &Finalist| of.sourcing.as_ref().map_or((0, 0), |of| (of.short_units, of.total_minor));
    others.sort_by_key(key);
    let mut finalists = vec![answer];
    for other in others {
        // Two nodes of the answer may be replaced by the same others.
        if finalists.iter().all(|known| known.units != other.units) {
            finalists.push(other);
        }
    }
    Ok(ExplainOrderResponse {
        decided: None,
        decided_time_ms: 0,
        finalists,
        excluded: excluded(state, order, declined, &nodes)?,
        as_of_time_ms: state.log_time().0,
        as_of_index: state.applied_index(),
    })
}

/// The index of a placed order, for [`explain_placed`].
///
/// # Errors
/// [`Reason::UnknownOrder`].
pub fn find_placed(state: &State, id: &OrderId) -> Result<u32, Reject> {
    state.orders.by_id(id.as_str()).ok_or_else(|| unknown(id))
}

fn unknown(id: &OrderId) -> Reject {
    Reject::new(Reason::UnknownOrder, format!("there is no order {id}")).field("order_id")
}

/// Explains a placed order: its first decision, and the decision if the whole order came now with its unshipped units freed. `state` may be a copy
/// without order ids.
///
/// # Errors
/// [`Reason::UnknownOrder`]: the order is newer than the copy.
pub fn explain_placed(state: &State, id: &OrderId, index: u32) -> Result<ExplainOrderResponse, Reject> {
    let placed = state.order_at(index).ok_or_else(|| unknown(id))?;
    // Shares everything with the state but the changes made here.
    let mut before = state.clone();
    before.take_back(index);
    let order = placed.order.unwrap_or_default();
    let explained = explain_without(&before, &order, &state.declined_by(index))?;
    let decided: Option<SourcingSummary> = placed.sourcing;
    Ok(ExplainOrderResponse { decided, decided_time_ms: placed.committed_time_ms, ..explained })
}

/// The best way to ship an order without a given node, and the nodes that this way ships from.
fn way(
    state: &State,
    overlay: &Overlay,
    order: &Order,
    declined: &[u32],
    without: Option<u32>,
) -> Result<(Finalist, Vec<u32>), Reject> {
    let (mut wanted, need_of_line) = wanted(state, overlay, order)?;
    let ship_to = required(&order.ship_to, "order.ship_to")?;
    let rules = Rules::of(state, order, state.log_time().0)?;
    if let Some(rules) = &rules {
        rules.adjust(state, overlay, &mut wanted);
    }
    let rules = rules.as_ref();
    let may = |node: u32| Some(node) != without && !declined.contains(&node);
    let offer = Offer { overlay, wanted: &wanted, ship_to, may, ships: &[], less: |_| 0, rules };
    let (candidates, answer) = state.source(&offer);
    let ordered: Quantity = order.lines.iter().map(|line| line.quantity).sum();
    let short = ordered - answer.takes.iter().map(|take| take.units).sum::<Quantity>();
    let sourcing = state.summary(rules, &candidates, &answer.takes, &answer, short);
    let mut nodes: Vec<u32> = answer.takes.iter().map(|take| candidates.nodes[take.node].0).collect();
    nodes.sort_unstable();
    nodes.dedup();
    let units = promises(order, &need_of_line, &candidates, &answer.takes);
    let units = units.iter().map(|Promise { line, node_index, quantity }| QuotedUnits {
        line: *line,
        node: state.nodes.name(*node_index),
        units: *quantity,
    });
    let without_node = without.map(|node| state.nodes.name(node)).unwrap_or_default();
    Ok((Finalist { sourcing: Some(sourcing), units: units.collect(), without_node }, nodes))
}

/// Nodes outside the answer, counted by the rule that excludes them.
fn excluded(state: &State, order: &Order, declined: &[u32], answer: &[u32]) -> Result<Vec<FencedNodes>, Reject> {
    let overlay = Overlay::new();
    let (wanted, _) = wanted(state, &overlay, order)?;
    let rules = Rules::of(state, order, state.log_time().0)?;
    let to = state.direction_to(required(&order.ship_to, "order.ship_to")?);
    let mut counts: BTreeMap<Fence, u32> = BTreeMap::new();
    for node in (0..).take(state.nodes.len()).filter(|node| !answer.contains(node)) {
        let distance_km = kilometres(state.direction_of(node), to);
        let fence = match state.fence(&overlay, rules.as_ref(), &wanted, node, distance_km) {
            Some(Fence::Unusable) => Fence::Unusable,
            _ if declined.contains(&node) => Fence::Declined,
            fence => fence.unwrap_or(Fence::Dearer),
        };
        *counts.entry(fence).or_default() += 1;
    }
    Ok(counts.into_iter().map(|(fence, nodes)| FencedNodes { fence: fence.into(), nodes }).collect())
}

impl State {
    /// Nodes that declined all waiting lines of an order. The order can't use their units now.
    fn declined_by(&self, order: u32) -> Vec<u32> {
        let lines = self.orders.lines_of(&self.orders[order]).map(|(_, line)| line);
        let waiting: Vec<_> = lines.filter(|line| line.waiting > 0).collect();
        let nodes = 0..u32::try_from(self.nodes.len()).unwrap_or(u32::MAX);
        if !waiting.iter().any(|line| line.excludes) {
            return Vec::new();
        }
        nodes.filter(|node| waiting.iter().all(|line| self.excludes(line, *node))).collect()
    }

    /// Frees an order's unshipped units and removes the order from its queues. Only for a scratch copy of the state.
    pub(super) fn take_back(&mut self, order: u32) {
        let lines: Vec<u32> = self.orders.lines_of(&self.orders[order]).map(|(index, _)| index).collect();
        for index in lines {
            let line = *self.orders.line(index);
            let mut next = line.first_allocation;
            while next != NONE {
                let allocation = *self.orders.allocation(next);
                next = allocation.next_of_line;
                // Units that were asked back are owed, or cancelled: they do not become free.
                let units = allocation.unasked();
                let gone = self.nodes[allocation.node].marks.gone;
                if units > 0 && !gone {
                    self.keys.pretend_free(line.key, allocation.node, units);
                }
            }
            self.keys.queue(index, &line, 0);
        }
    }
}
