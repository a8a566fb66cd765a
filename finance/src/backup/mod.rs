//! Online backups of the books, and their restore.
//!
//! `file` defines the format. `marks` records the existing backups. `restore` installs a backup and adds later arrivals.
//!
//! Must not know: gRPC, posting rules.

pub mod file;
mod marks;
pub mod restore;

pub use marks::{Mark, Marks};
