//! Events for other systems: the events that each fact yields, and their order of delivery to an endpoint.
//!
//! ```text
//!   facts ── events ──▶ the log ── line ──▶ the event to send next ──▶ an endpoint
//!                                   ▲                                     │
//!                                   └──── taken, or refused: try later ◀──┘
//! ```
//!
//! Must not know: where events are kept, addresses, signatures.

mod events;
mod line;
#[cfg(test)]
mod tests;

pub use events::{TYPES, TellsPromise, data_of, may_tell, name_items, type_of};
pub use line::{Lane, Line, RETRY};
