//! Bank accounts: checks of what people enter, and the files that tell a bank to pay.
//!
//! Must not know: approvals, or where accounts are stored.

mod details;
mod file;

pub use details::{checked, display, iban, is_same, number};
pub use file::{Batch, PainVersion, check_addresses};
