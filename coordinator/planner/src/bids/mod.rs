//! Bid prices: the value of one unit of an item at a node to the orders that are still expected.
//!
//! Sourcing that adds the bid price to the cost of a unit keeps scarce stock for the orders that need it most. Prices are the duals of the stock
//! constraints in the fluid model of Jasin and Sinha (Operations Research 63/6, 2015). In that model, every kind of order arrives exactly as often as
//! expected, and may be split fractionally between ways to ship it.
//!
//! - [`choice`] finds the cheapest way to ship one order at given prices, exactly;
//! - `simplex` is the linear program that chooses among those ways; it grows column by column, and resumes from its last basis when stock and horizon
//!   shrink;
//! - [`Fluid`] joins the two.
//!
//! The linear program uses floating point, but the bound does not. Prices are rounded to whole micro, and the reported bound is computed from them in
//! integers. So the bound holds despite rounding errors in the linear program.

mod choice;
mod fluid;
mod simplex;

use serde::{Deserialize, Serialize};
use stockmesh_types::reject::{Reason, Reject};

pub use choice::{Choice, NOBODY, choose};
pub use fluid::{Bids, Fluid};

/// Maximum items in one kind of order.
pub const MAX_LINES: usize = 8;
/// Maximum kinds of order in one model, and maximum of nodes times items.
pub const MAX_ROWS: usize = 2_000;

/// Shipping costs by node and region. An order takes one parcel from each node that it uses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Costs {
    /// Cost of a parcel, by node and region, in micro.
    pub parcel_micro: Vec<Vec<i64>>,
    /// Cost of a unit, by node and region, in micro.
    pub unit_micro: Vec<Vec<i64>>,
    /// Penalty for an order with any unshipped unit, by region, in micro.
    pub short_order_micro: Vec<i64>,
    /// Penalty for each unshipped unit, by region, in micro.
    pub short_unit_micro: Vec<i64>,
}

/// Orders for the same items from the same region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kind {
    /// Different items, one unit of each.
    pub items: Vec<usize>,
    /// Where they go.
    pub region: usize,
}

/// A network and the orders that it expects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Model {
    /// Nodes.
    pub nodes: usize,
    /// Items.
    pub items: usize,
    /// Shipping costs.
    pub costs: Costs,
    /// Kinds of order.
    pub kinds: Vec<Kind>,
}

impl Model {
    /// Index of a node's item in the lists of stock and prices.
    #[must_use]
    pub fn cell(&self, node: usize, item: usize) -> usize {
        node * self.items + item
    }

    /// # Errors
    /// [`Reason::InvalidPlanInput`] or [`Reason::PlanTooLarge`], with the field.
    pub fn check(&self) -> Result<(), Reject> {
        let invalid = |field: &str, message: String| Err(Reject::new(Reason::InvalidPlanInput, message).field(field));
        if self.nodes.saturating_mul(self.items) > MAX_ROWS || self.kinds.len() > MAX_ROWS {
            let message = format!("a model has at most {MAX_ROWS} kinds of order, and as many items times nodes");
            return Err(Reject::new(Reason::PlanTooLarge, message).field("kinds"));
        }
        let Costs { parcel_micro, unit_micro, short_order_micro, short_unit_micro } = &self.costs;
        let regions = short_order_micro.len();
        let square = |table: &Vec<Vec<i64>>| table.len() == self.nodes && table.iter().all(|row| row.len() == regions);
        if !square(parcel_micro) || !square(unit_micro) || short_unit_micro.len() != regions {
            return invalid("costs", format!("every table has {} nodes and {regions} regions", self.nodes));
        }
        let all = parcel_micro.iter().chain(unit_micro).chain([short_order_micro, short_unit_micro]).flatten();
        if let Some(bad) = all.copied().find(|cost| !(0..=crate::curve::MAX_MICRO).contains(cost)) {
            return invalid("costs", format!("{bad} is not from 0 to {}", crate::curve::MAX_MICRO));
        }
        for (index, kind) in self.kinds.iter().enumerate() {
            let twice = kind.items.iter().enumerate().any(|(at, item)| kind.items[..at].contains(item));
            if kind.items.is_empty() || kind.items.len() > MAX_LINES || twice {
                return invalid(&format!("kinds[{index}].items"), format!("from 1 to {MAX_LINES} different items"));
            }
            if kind.region >= regions || kind.items.iter().any(|item| *item >= self.items) {
                return invalid(&format!("kinds[{index}]"), "an item or the region is not in the model".to_owned());
            }
        }
        Ok(())
    }
}
