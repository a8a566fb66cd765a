//! Limits on amounts, and on the number of lines in office documents (those that people submit). Each document becomes one feed entry, and is posted
//! in one step of the writer. So its size must be bounded.

pub use stockmesh_types::limits::{INVOICE_LINES, JOURNAL_LINES, PAYOUT_LINES, STATEMENT_LINES, VOUCHER_LINES};

/// The largest estimate of a cost, minor units: a wrong quantity in one fact must not overflow a balance.
pub const MAX_ESTIMATE_MINOR: i64 = 1_000_000_000_000_000;
