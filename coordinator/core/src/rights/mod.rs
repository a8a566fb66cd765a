//! Promise rights at the coordinator: changes of a cell, its allocations and its queue, for all commands.
//!
//! - `cell` keeps the counters, and returns free units while a shortfall is owed.
//! - `allocations` opens, ships and settles allocations; `shortfall` asks nodes to cancel promises.
//! - `queue` holds backordered units; `offers` offers work again to nodes that had no capacity.
//! - `release` sends nodes their work when it is due. `holds` holds back the work of single orders, and `together` the work of lines that ship
//!   together. `order_holds` is the table for both.
//! - `changes` gives an order another destination or other delivery terms once its nodes have answered; `reroutes` is its table.
//! - `ends` tells when an order is over.
//!
//! Transitions and invariants have the numbers of the specification: `promise-rights.md` beside this file.
//! Must not know: the calling command.

mod allocations;
mod cell;
mod changes;
mod ends;
mod holds;
mod offers;
mod order_holds;
mod queue;
mod release;
mod reroutes;
mod shortfall;
mod together;

pub(crate) use allocations::{Cancelled, NewAllocation, Ordered};
pub(crate) use cell::{MAX_KEYS, MAX_KEYS_BY_ORDERS};
pub(crate) use holds::hold_reason;
pub(crate) use order_holds::{Hold, HoldRecord, OrderHolds};
