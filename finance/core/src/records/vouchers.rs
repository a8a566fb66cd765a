//! Records of vouchers.

use serde::{Deserialize, Serialize};
use stockmesh_types::{BusinessDate, Currency, LegalEntity, NodeId};

use super::{Approval, Decision, Tax};
use crate::accounts::Role;
use crate::vouchers::VoucherKind;

/// Tender that paid for a gift card, or that a gift card settles.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum VoucherTender {
    /// The payment provider, for an order.
    Psp,
    /// A till.
    Cash,
    /// A card terminal.
    Card,
    /// An invoice to a customer.
    Receivable,
    /// The refund due for an order.
    Refund,
    /// An opening balance from before these books.
    Opening,
}

impl VoucherTender {
    /// Its account.
    #[must_use]
    pub fn role(self) -> Role {
        match self {
            Self::Psp => Role::PspClearing,
            Self::Cash => Role::CashClearing,
            Self::Card => Role::CardClearing,
            Self::Receivable => Role::AccountsReceivable,
            Self::Refund => Role::RefundsPayable,
            Self::Opening => Role::OpeningEquity,
        }
    }
}

/// A line of a voucher.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VoucherItem {
    /// Kind.
    pub kind: VoucherKind,
    /// Minor units, tax included.
    pub amount_minor: i64,
    /// The second amount, for kinds that have one, minor units.
    pub second_minor: i64,
    /// Order or till document; empty: none.
    pub order_id: String,
    /// Node.
    pub node: Option<NodeId>,
    /// Channel; empty: none.
    pub channel: String,
    /// Customer; empty: none.
    pub customer: String,
    /// Program; empty: none.
    pub program: String,
    /// Loyalty points.
    pub points: i64,
    /// Tender that paid, or is settled.
    pub tender: Option<VoucherTender>,
    /// Tax in the amount.
    pub tax: Option<Tax>,
    /// Due date of an opening receivable; none: the customer's terms apply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due: Option<BusinessDate>,
    /// Charge of the order whose price was lowered; 0: its goods.
    #[serde(default, skip_serializing_if = "is_none")]
    pub charge: u32,
}

#[allow(clippy::trivially_copy_pass_by_ref)] // As serde asks.
fn is_none(charge: &u32) -> bool {
    *charge == 0
}

/// A voucher.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Voucher {
    /// Sequence number in the office's feed; lists are sorted by it.
    pub seq: u64,
    /// Id assigned by the office.
    pub voucher_id: String,
    /// Legal entity.
    pub entity: LegalEntity,
    /// Currency.
    pub currency: Currency,
    /// Day on which it is posted.
    pub date: BusinessDate,
    /// Last part of the bank account's name; empty: none.
    pub bank: String,
    /// Reason.
    pub reason: String,
    /// Lines.
    pub lines: Vec<VoucherItem>,
    /// Amount that reaches the bank, minor units; negative: it leaves the bank.
    pub bank_minor: i64,
    /// State.
    pub state: Approval,
    /// Person who submitted it.
    pub recorded_by: String,
    /// Time of that action, milliseconds since 1970-01-01T00:00:00Z.
    pub recorded_time_ms: i64,
    /// Decision of the second person, if any.
    pub decision: Option<Decision>,
    /// Number of the last resulting journal entry; 0: none.
    pub entry_number: u64,
    /// Bank statement that shows it; empty: none yet.
    pub statement_id: String,
}

/// Record key of a voucher.
#[must_use]
pub fn voucher_key(voucher_id: &str) -> String {
    format!("voucher:{voucher_id}")
}

/// Record key of a channel's expected returns.
#[must_use]
pub fn returns_pool_key(entity: &LegalEntity, channel: &str, currency: Currency) -> String {
    format!("returns-pool:{entity}:{currency}:{channel}")
}

/// Record key of the goods on their way to a channel's customers.
#[must_use]
pub fn undelivered_key(entity: &LegalEntity, channel: &str, currency: Currency) -> String {
    format!("undelivered:{entity}:{currency}:{channel}")
}

/// Record key of a program of gift cards.
#[must_use]
pub fn gift_cards_key(entity: &LegalEntity, program: &str, currency: Currency) -> String {
    format!("gift-cards:{entity}:{currency}:{program}")
}

/// Record key of a program of loyalty points.
#[must_use]
pub fn loyalty_key(entity: &LegalEntity, program: &str, currency: Currency) -> String {
    format!("loyalty:{entity}:{currency}:{program}")
}
