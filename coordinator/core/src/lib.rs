//! The pure core of the coordinator: the replicated state, the commands that change it, and the leader's decisions.
//!
//! ```text
//!   request --validate--> decide (leader: state + overlay) --> command --> Raft log
//!                                                                            |
//!   answer, emitted feed entries <-- apply (every replica: checks rights, bounded cells, integers only)
//!                                                                            |
//!                                        read, snapshot <-- state (copy on write)
//! ```
//!
//! The central rule: a unit is promised again only after the node that may ship it has said durably that it will not. `rights/promise-rights.md` is
//! the specification; comments cite its transitions and invariants by number.
//!
//! No clock, no randomness, no I/O, and only [`decide`] computes with floats: the same log gives the same bytes.
//!
//! Reading order: [`State`], `records`, `tables`, `rights`, `recovery`, `apply` (one command, one file), [`decide`], [`snapshot`].

mod account;
mod answer;
mod apply;
mod business_settings;
mod codec;
mod cold;
mod cold_map;
mod cow;
pub mod decide;
mod emissions;
mod fault;
mod index;
mod logged;
mod network_data;
mod page;
mod piece;
mod prefetch;
mod read;
mod read_channel;
mod read_supply;
mod records;
mod recovery;
mod reservations;
mod rights;
pub mod snapshot;
mod state;
mod supply;
mod tables;
#[cfg(test)]
mod tests;
mod unsaved;
pub mod validate;

pub use answer::{Answer, Applied, Notice, Shown};
pub use apply::tax_changes::{TAX_CHANGE_LEVEL, TaxCase, tax_basis};
pub use apply::{COMMANDS, command_name, required_feature_level};
pub use emissions::{Emissions, Emitted};
pub use fault::Fault;
pub use page::Page;
pub use piece::{ColdStore, PieceName, Reads, Stored};
pub use prefetch::PREFETCHED;
pub use read::{LineTotals, OrderTotals};
pub use read_channel::Offered;
pub use read_supply::{ExceptionFilter, PurchaseOrderFilter, TransferFilter};
pub use recovery::{RestoreStanding, WelcomePage};
pub use snapshot::{Needed, SavedSnapshot, Snapshot, SnapshotChunk, SnapshotError};
pub use state::{Counters, FeedStanding, State};
pub use unsaved::{Bookmark, Unsaved};
