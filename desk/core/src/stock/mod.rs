//! Rules of the stock read model.
//!
//! ```text
//!   a node's fact ── changes ──▶ Units ──┐
//!   purchase orders, transfers ── IncomingLine ──▶ Level of an item at a site, and over all sites ──▶ available, cover, Status
//!   carts, sales, minimums ──────────────┘
//! ```
//!
//! Must not know: tables, promise rights, the value of stock.

mod changes;
mod incoming;
mod level;
#[cfg(test)]
mod tests;
mod unshipped;

pub use changes::{Change, Movement, MovementKind, Progress, Reference, changes};
pub use incoming::{IncomingLine, PURCHASE_ORDER, TRANSFER, purchase_order_lines, transfer_lines};
pub use level::{Level, SALES_DAYS, State, Status, Units};
pub use unshipped::unshipped;
