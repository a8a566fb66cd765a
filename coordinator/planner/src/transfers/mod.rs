//! Plans transfers: finds the units that should move to another node before stock is next reviewed.
//!
//! 1. Each item is first planned alone, as a convex min-cost flow over the *lanes*, the routes between nodes (`crate::flow`). If all its lanes carry
//!    the same pack size, the flow counts packs and is exact. Mixed pack sizes and minimum lots are settled by branching over lanes (`item`). If that
//!    search gives up, it reports its optimality gap.
//! 2. A lane whose truck is too small gets a price per gram, raised until loads fit. The least valuable packs are dropped, and free room is filled
//!    with the most valuable (`trucks`). The prices prove a bound, so the gap is known.
//! 3. Each proposal states the lost sales that it prevents, its cost, and the stock that it leaves behind (`explain`); the parts add up to the plan's gain.
//!
//! Among answers of equal cost, scarce stock goes to the nodes that have the smallest fraction of the units they want. These fractions are equalised
//! to within a sixteenth. A lane that would reverse a recent move of the item is closed. No plan uses a lane in both directions.

mod explain;
mod item;
mod trucks;
mod validate;

use serde::{Deserialize, Serialize};
use stockmesh_types::reject::Reject;

use crate::curve::Curve;

pub use explain::{Gain, Proposal};

/// Maximum nodes in one plan.
pub const MAX_NODES: usize = 1_000;
/// Maximum lanes in one plan.
pub const MAX_LANES: usize = 50_000;
/// Maximum items in one plan.
pub const MAX_ITEMS: usize = 1_000_000;
/// The heaviest unit and the largest truck, in grams.
pub const MAX_GRAMS: i64 = 1_000_000_000_000;

/// A route from one node to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Lane {
    /// Source, as an index in [`Request::nodes`].
    pub from: usize,
    /// Destination, likewise.
    pub to: usize,
    /// Cost of moving one unit whatever it weighs, in micro.
    #[serde(default)]
    pub each_micro: i64,
    /// Cost of moving a kilogram, in micro.
    #[serde(default)]
    pub per_kg_micro: i64,
    /// Minimum units of an item that are worth a transfer; 0 or 1: no minimum.
    #[serde(default)]
    pub minimum_units: i64,
    /// Units move in whole packs of the item, not in single units.
    #[serde(default)]
    pub whole_packs: bool,
    /// Capacity of its truck over all items, in grams; none: no limit.
    #[serde(default)]
    pub capacity_grams: Option<i64>,
}

/// An item's stock at one node, and the worth of units there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeStock {
    /// Index in [`Request::nodes`].
    pub node: usize,
    /// Sellable units there now.
    pub on_hand: i64,
    /// Units on hand that may leave: neither promised nor needed for display.
    pub movable: i64,
    /// Units on their way there.
    #[serde(default)]
    pub in_transit: i64,
    /// Cost of units on hand and in transit there, over lead time and review.
    pub curve: Curve,
}

/// A recent move of the item.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecentMove {
    /// Source node.
    pub from: usize,
    /// Destination node.
    pub to: usize,
    /// How many days ago.
    pub days_ago: i64,
}

/// An item with its stock at all nodes that handle it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ItemStock {
    /// Its id.
    pub item: String,
    /// Weight of a unit, in grams.
    #[serde(default)]
    pub grams_each: i64,
    /// Units in a pack; 0 or 1: no packs.
    #[serde(default)]
    pub pack_units: i64,
    /// Its nodes.
    pub nodes: Vec<NodeStock>,
    /// Moves of the last days.
    #[serde(default)]
    pub recent: Vec<RecentMove>,
}

/// Input of a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Request {
    /// Names of nodes, used to explain proposals.
    pub nodes: Vec<String>,
    /// Lanes between them; at most one for each direction.
    pub lanes: Vec<Lane>,
    /// Items with their stock.
    pub items: Vec<ItemStock>,
    /// Days within which units that moved from A to B do not move back.
    #[serde(default)]
    pub no_return_days: i64,
}

/// Load of the trucks of one lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LaneLoad {
    /// Index in [`Request::lanes`].
    pub lane: usize,
    /// Load of the proposals, in grams.
    pub grams: i64,
    /// Capacity of the truck, in grams.
    pub capacity_grams: i64,
    /// Value of one more gram of capacity, in micro; 0: the truck has room.
    pub price_micro_per_gram: i64,
}

/// A plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Plan {
    /// Proposed transfers, by item in the order of the request, then by lane.
    pub proposals: Vec<Proposal>,
    /// Expected cost of lost sales and holding without any transfer, in micro.
    pub before_micro: i128,
    /// Expected cost of lost sales, holding and moving with all proposals, in micro.
    pub cost_micro: i128,
    /// Lower bound on the cost of any valid plan, in micro. `cost_micro - bound_micro` is the gap.
    pub bound_micro: i128,
    /// Items whose search over packs and minimum lots stopped before proving the optimum.
    pub unproven_items: usize,
    /// Lanes with a limited truck.
    pub loads: Vec<LaneLoad>,
}

/// Plans transfers.
///
/// # Errors
/// A reject with the field at fault; see `Reason` for each.
pub fn plan(request: &Request) -> Result<Plan, Reject> {
    validate::request(request)?;
    let answers = trucks::solve(request)?;
    Ok(explain::plan(request, answers))
}
