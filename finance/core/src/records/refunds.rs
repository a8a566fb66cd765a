//! Records of refunds that may be questioned later: refunds for goods that the customer keeps, and refunds above the caller's limit.

use serde::{Deserialize, Serialize};
use stockmesh_types::{Currency, LegalEntity};

/// A refund granted by a person's decision. Names come from certificates; a system's name is prefixed with its kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JudgedRefund {
    /// Time, milliseconds since 1970-01-01T00:00:00Z; lists are sorted by it.
    pub time_ms: i64,
    /// Feed that records the refund.
    pub feed: String,
    /// Its entry.
    pub feed_seq: u64,
    /// Refund.
    pub refund_id: String,
    /// Node that asked for it or paid it; empty: the coordinator's own.
    pub node: String,
    /// Order.
    pub order_id: String,
    /// The refund is for goods that were returned or cancelled.
    pub with_return: bool,
    /// Caller.
    pub asked_by: String,
    /// Cashier, as the till named them; empty: not named.
    pub cashier: String,
    /// Second person; empty: it was within the limit of the caller, or that is not known.
    pub approved_by: String,
    /// Legal entity that owes it.
    pub entity: LegalEntity,
    /// Currency.
    pub currency: Currency,
    /// Amount, minor units.
    pub amount_minor: i64,
}

/// Record key of such a refund.
#[must_use]
pub fn judged_refund_key(node: &str, refund_id: &str) -> String {
    format!("judged-refund:{node}:{refund_id}")
}

/// A refund that mirrors part of a voucher. The coordinator commits it, so that it counts in the account of its order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VoucherRefund {
    /// Refund.
    pub refund_id: String,
    /// Voucher.
    pub voucher_id: String,
    /// Place of the voucher in the office's feed; lists are sorted by it.
    pub seq: u64,
    /// Order.
    pub order_id: String,
    /// Line; 0 with a charge.
    pub line: u32,
    /// Charge of the order; 0: goods of a line.
    #[serde(default)]
    pub charge: u32,
    /// Units; 0 with a charge.
    pub units: i64,
    /// Amount, minor units; 0: the whole refund of the units.
    pub amount_minor: i64,
    /// The voucher paid the refund of goods that came back. False: it lowered the price of goods that the customer keeps.
    pub settled: bool,
    /// The coordinator has committed the refund.
    pub counted: bool,
}

/// Record key of such a refund.
#[must_use]
pub fn voucher_refund_key(refund_id: &str) -> String {
    format!("voucher-refund:{refund_id}")
}
