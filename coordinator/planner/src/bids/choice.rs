//! The cheapest way to ship one order: which node ships which of its items.
//!
//! Dynamic programming over the nodes: after each node, the cheapest way to ship every subset of the items is known. Exact, in O(nodes x
//! 3^items).
//!
//! Must not know: the origin of unit prices, the remaining stock.

use super::{Kind, MAX_LINES, Model};

/// Placeholder node for items that are not shipped.
pub const NOBODY: usize = usize::MAX;

/// A way to ship an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choice {
    /// For each item of the kind, its node, or [`NOBODY`].
    pub nodes: Vec<usize>,
    /// Cost without bid prices, in micro.
    pub cost_micro: i64,
    /// Cost with bid prices, in micro.
    pub priced_micro: i64,
}

/// Finds the cheapest way to ship at these prices (by [`Model::cell`], in micro), using only nodes that have the item. Ties go to the way that uses
/// the first nodes.
#[must_use]
pub fn choose(model: &Model, kind: &Kind, prices: &[i64], has: impl Fn(usize) -> bool) -> Choice {
    let lines = kind.items.len();
    debug_assert!(lines <= MAX_LINES, "the model is checked");
    let sets = 1usize << lines;
    let costs = &model.costs;
    let mut best = [i64::MAX; 1 << MAX_LINES];
    // For each node and set, the items of the set that the node ships in the cheapest way.
    let mut taken = vec![0usize; (model.nodes + 1) * sets];
    let mut single = [0i64; MAX_LINES];
    best[0] = 0;
    // Nobody comes first, then the nodes.
    for turn in 0..=model.nodes {
        let (fixed, node) = match turn.checked_sub(1) {
            None => (costs.short_order_micro[kind.region], NOBODY),
            Some(node) => (costs.parcel_micro[node][kind.region], node),
        };
        let mut able = 0;
        for (line, item) in kind.items.iter().enumerate() {
            if node == NOBODY {
                single[line] = costs.short_unit_micro[kind.region];
                able |= 1 << line;
            } else if has(model.cell(node, *item)) {
                single[line] = costs.unit_micro[node][kind.region] + prices[model.cell(node, *item)];
                able |= 1 << line;
            }
        }
        let mut sums = [0i64; 1 << MAX_LINES];
        for set in 1..sets {
            let line = set.trailing_zeros() as usize;
            sums[set] = sums[set & (set - 1)] + single[line];
        }
        // Larger sets first: what a smaller one had before this node is still there.
        for set in (1..sets).rev() {
            let mut part = set & able;
            while part > 0 {
                let before = best[set & !part];
                if before < i64::MAX && before + fixed + sums[part] < best[set] {
                    best[set] = before + fixed + sums[part];
                    taken[turn * sets + set] = part;
                }
                part = (part - 1) & (set & able);
            }
        }
    }
    let mut nodes = vec![NOBODY; lines];
    let mut set = sets - 1;
    for turn in (1..=model.nodes).rev() {
        let part = taken[turn * sets + set];
        for (line, node) in nodes.iter_mut().enumerate().filter(|(line, _)| part & (1 << line) != 0) {
            *node = turn - 1;
            set &= !(1 << line);
        }
    }
    let priced_micro = best[sets - 1];
    Choice { cost_micro: cost_micro(model, kind, &nodes), nodes, priced_micro }
}

/// Cost of a way to ship an order, in micro.
pub(super) fn cost_micro(model: &Model, kind: &Kind, nodes: &[usize]) -> i64 {
    let costs = &model.costs;
    let mut cost = 0;
    for (line, node) in nodes.iter().enumerate() {
        let first = !nodes[..line].contains(node);
        cost += match *node {
            NOBODY if first => costs.short_order_micro[kind.region] + costs.short_unit_micro[kind.region],
            NOBODY => costs.short_unit_micro[kind.region],
            node if first => costs.parcel_micro[node][kind.region] + costs.unit_micro[node][kind.region],
            node => costs.unit_micro[node][kind.region],
        };
    }
    cost
}
