//! The planner: proposes transfers of stock, and gives the value of a unit of stock at each place.
//!
//! ```text
//!   on hand, in transit, value of units (curve, demand)            lanes, packs, lots, trucks
//!                     \                                             /
//!                      transfers: each item by flow, packs and lots by branching, trucks by prices
//!                                            |
//!                               proposals with their reasons
//!
//!   demand by order type and region, stock, shipping costs -> bids: fluid LP -> bid price per item and node
//! ```
//!
//! The planner never commits anything. An approved proposal becomes a transfer, which the coordinator checks against its current state. Amounts are
//! integers in *micro*: millionths of the currency's major unit, so that they can be multiplied by probabilities in parts per million. Only `bids`
//! uses floating point, and its results are whole micro.
//!
//! Must not know: clocks, files, randomness, the coordinator's state. The same input gives the same plan everywhere.

#![warn(missing_docs)]

pub mod bids;
pub mod curve;
pub mod demand;
mod flow;
pub mod transfers;
