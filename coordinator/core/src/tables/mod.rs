//! Tables of the replicated state. All changes to one kind of row are in one place.
//!
//! ```text
//!   position   feature level, log index and log time     feeds      the group, and its feeds to other services
//!   items      the catalog                               nodes      the network, and how far each node's feed is applied
//!   keys       stock keys with their cells and queues    orders     orders with their lines and allocations
//!   requests   stored outcomes, returned again on a retry
//! ```
//!
//! A table's fields are private. Its main rows can be read by dense index ([`std::ops::Deref`]). Only its methods change them, and these also
//! update the derived counts and lists. A table that serves a single capability is in that capability's folder.
//! Must not know: other tables, commands, feature levels.

mod feeds;
mod items;
mod keys;
mod nodes;
mod orders;
mod position;
mod requests;

pub(crate) use feeds::{DESK, Feeds};
pub(crate) use items::Items;
pub(crate) use keys::{CellTerms, StockKeys};
pub(crate) use nodes::{Areas, Nodes};
pub(crate) use orders::{OldLinks, Orders, Settled};
pub(crate) use position::Position;
pub(crate) use requests::{Remembered, Requests};
