//! The pure core of a node: its stock, its work, its promise rights.
//!
//! ```text
//!   Command + Context ──> NodeState::handle ──> Effects { changes, entries, answer }
//!                              │                    │
//!                       a Draft over the      one durable batch,
//!                       current state         then the answer
//! ```
//!
//! A command runs on a [`Draft`](draft) over the current state, so a reject leaves nothing behind. Its changes come back as data ([`Effects`]): typed
//! key-value pairs and feed entries. They must become durable together before the answer is sent. [`NodeState::absorb`] takes the same pairs when a
//! store is opened, so a restart only replays the written values.
//!
//! Must never be here: a clock, randomness, I/O, hash maps, floats. Time and principals are passed in.
//!
//! Each layer depends only on the layers above it in this list:
//!
//! 1. Records with their rules: [`item`], [`cell`], [`allocation`], [`policy`], [`site`], [`outbound`], [`documents`], [`meta`].
//! 2. Their form in the store: [`keys`], [`change`], [`archive`], [`requests`]; and the [`effects`] of a command.
//! 3. Tables of records: [`state`]; and records derived from a feed: [`fold`], [`movements`].
//! 4. A [`draft`], and the [`command`]s that work on it; [`corrections`] judge them.
//! 5. Commands [take effect](handle); [`recovery`]; [`views`] for people.

pub mod allocation;
pub mod archive;
pub mod cell;
pub mod change;
pub mod command;
mod condition;
pub mod corrections;
pub mod documents;
mod draft;
pub mod effects;
pub mod fold;
mod handle;
pub mod item;
mod key_parts;
pub mod keys;
pub mod local_days;
pub mod meta;
pub mod movements;
pub mod outbound;
pub mod policy;
pub mod recovery;
mod request_stamp;
pub mod requests;
pub mod site;
mod standing;
pub mod state;
pub mod views;

pub use allocation::Allocation;
pub use archive::Archive;
pub use cell::Cell;
pub use change::{Change, CorruptValue};
pub use command::Command;
pub use documents::{Document, DocumentKind};
pub use effects::{Answer, Checks, Context, Effects};
pub use fold::{Fold, FoldError};
pub use item::Item;
pub use keys::Key;
pub use local_days::LocalDays;
pub use meta::Meta;
pub use outbound::Rules;
pub use policy::{GrantPolicy, PolicyScope, SetPolicy};
pub use request_stamp::{BodyHash, RequestStamp};
pub use standing::Standing;
pub use state::{Identity, NodeState};
