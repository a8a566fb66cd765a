//! Limits on amounts and on the lines of office documents. Each document is one feed entry and one step of the writer, and both must be bounded.

pub use stockmesh_types::limits::{INVOICE_LINES, JOURNAL_LINES, PAYOUT_LINES, STATEMENT_LINES, VOUCHER_LINES};

/// The largest estimate of a cost, minor units: a wrong quantity in one fact must not overflow a balance.
pub const MAX_ESTIMATE_MINOR: i64 = 1_000_000_000_000_000;
