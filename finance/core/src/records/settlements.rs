//! Records of payment providers' payouts and of bank statements, with their differences from the books.

use serde::{Deserialize, Serialize};
use stockmesh_types::{BusinessDate, Currency, LegalEntity};

use super::{BankMatch, Decision, is_zero};

/// Reason why a line does not match.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Mismatch {
    /// Nothing is open for the order that a payout's line names.
    NothingOpen,
    /// More is paid than is open for the order.
    MoreThanOpen,
    /// The fee differs from the agreed fee.
    FeeDiffers,
    /// A payout's line is of no known kind.
    NotClassified,
    /// A bank's line names no payment or payout that is in the books.
    NotMatched,
    /// A bank line's amount differs from the payment or payout that it names.
    AmountDiffers,
    /// The payment or payout that a bank's line names was on a statement already.
    BookedTwice,
}

impl Mismatch {
    /// Code shown to people and programs.
    #[must_use]
    pub fn code(self) -> &'static str {
        match self {
            Self::NothingOpen => "NOTHING_OPEN",
            Self::MoreThanOpen => "MORE_THAN_OPEN",
            Self::FeeDiffers => "FEE_DIFFERS",
            Self::NotClassified => "NOT_CLASSIFIED",
            Self::NotMatched => "NOT_MATCHED",
            Self::AmountDiffers => "AMOUNT_DIFFERS",
            Self::BookedTwice => "BOOKED_TWICE",
        }
    }
}

/// A person's decision about a mismatch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resolution {
    /// Person who decided.
    pub by: String,
    /// Time of that action, milliseconds since 1970-01-01T00:00:00Z.
    pub time_ms: i64,
    /// Reason.
    pub note: String,
    /// Account that the amount went to; empty: it was matched with a document.
    pub account: String,
}

/// Something that does not match.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exception {
    /// Line, from 1.
    pub line: u32,
    /// Reason.
    pub reason: Mismatch,
    /// Amount in question, minor units, with the line's sign. For a fee, the excess.
    pub amount_minor: i64,
    /// Details, for people.
    pub detail: String,
    /// Decision about it; none: it is open.
    pub resolution: Option<Resolution>,
}

/// Kind of a payout line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PayoutKind {
    /// Captured for an order.
    Sale,
    /// Paid back for an order.
    Refund,
    /// A fee that belongs to no order.
    Fee,
    /// Taken back because a customer disputes it.
    Chargeback,
    /// Given again: the dispute was won.
    ChargebackReversed,
    /// Held back.
    ReserveHeld,
    /// Paid out of the reserve.
    ReserveReleased,
    /// Anything else. The line's reference names it.
    Other,
}

/// A line of a payout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayoutItem {
    /// Kind.
    pub kind: PayoutKind,
    /// Order; empty: none.
    pub order_id: String,
    /// Before fees, minor units: positive where the provider pays.
    pub amount_minor: i64,
    /// Fee taken, minor units.
    pub fee_minor: i64,
    /// The provider's reference of the payment; empty: the file has none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reference: String,
    /// A desk tracks the order's payments, so the line clears money in transit from the provider.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub at_desk: bool,
}

/// A payout of a provider.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payout {
    /// Sequence number in the office's feed; lists are sorted by it.
    pub seq: u64,
    /// The provider's id of it.
    pub payout_id: String,
    /// Last part of the provider's account names.
    pub provider: String,
    /// Legal entity that is paid.
    pub entity: LegalEntity,
    /// Currency.
    pub currency: Currency,
    /// Day on which it is posted.
    pub date: BusinessDate,
    /// Last part of the bank account's name.
    pub bank: String,
    /// Lines.
    pub lines: Vec<PayoutItem>,
    /// Amount that reaches the bank, minor units.
    pub total_minor: i64,
    /// Person who submitted it.
    pub received_by: String,
    /// Time of that action, milliseconds since 1970-01-01T00:00:00Z.
    pub received_time_ms: i64,
    /// Mismatches.
    pub exceptions: Vec<Exception>,
    /// Number of the resulting journal entry.
    pub entry_number: u64,
    /// Bank statement that shows it; empty: none yet.
    pub statement_id: String,
    /// Its withdrawal; none: it stands.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub withdrawal: Option<Decision>,
    /// Sequence number of the withdrawn payout that had this id before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<u64>,
}

/// A line of a bank statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BankItem {
    /// Day of booking.
    pub date: BusinessDate,
    /// Minor units: positive came in.
    pub amount_minor: i64,
    /// Reference that the bank names.
    pub reference: String,
    /// Text of the bank.
    pub text: String,
    /// Record key of the matched payment or payout; empty: none.
    pub document: String,
    /// A person's match by parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub matched: Option<BankMatch>,
}

/// A bank statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Statement {
    /// Sequence number in the office's feed; lists are sorted by it.
    pub seq: u64,
    /// Id assigned by the office.
    pub statement_id: String,
    /// Last part of the bank account's name.
    pub bank: String,
    /// Legal entity that owns the account.
    pub entity: LegalEntity,
    /// Currency.
    pub currency: Currency,
    /// First day.
    pub from_date: BusinessDate,
    /// Last day.
    pub to_date: BusinessDate,
    /// Opening balance, minor units.
    pub opening_minor: i64,
    /// Closing balance, minor units.
    pub closing_minor: i64,
    /// Lines.
    pub lines: Vec<BankItem>,
    /// Person who submitted it.
    pub received_by: String,
    /// Time of that action, milliseconds since 1970-01-01T00:00:00Z.
    pub received_time_ms: i64,
    /// Mismatches.
    pub exceptions: Vec<Exception>,
    /// Opening balance that the books took over from it, minor units.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub opening_booked_minor: i64,
    /// Its withdrawal; none: it stands.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub withdrawal: Option<Decision>,
    /// The account's number as the bank writes it; empty: not stated.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub account_number: String,
}

/// Position of a bank account's last statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BankAccount {
    /// Last day of the last statement.
    pub to_date: BusinessDate,
    /// Balance then, minor units.
    pub closing_minor: i64,
    /// All its statements were withdrawn.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_empty: bool,
}

/// One side of an exchange of currencies: money that left a bank's account, or came into one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExchangeSide {
    /// Sequence number in the office's feed; lists are sorted by it.
    pub seq: u64,
    /// Id of the exchange.
    pub exchange_id: String,
    /// Legal entity.
    pub entity: LegalEntity,
    /// Currency of this side.
    pub currency: Currency,
    /// Day.
    pub date: BusinessDate,
    /// Last part of the bank account's name.
    pub bank: String,
    /// Minor units: positive came in.
    pub total_minor: i64,
    /// Bank statement that shows it; empty: none yet.
    pub statement_id: String,
}

/// Whether anything waits for a person.
#[must_use]
pub fn has_open(exceptions: &[Exception]) -> bool {
    exceptions.iter().any(|exception| exception.resolution.is_none())
}

/// Record key of a payout.
#[must_use]
pub fn payout_key(payout_id: &str) -> String {
    format!("payout:{payout_id}")
}

/// Record key of a withdrawn payout whose id was used again. `seq` is its sequence number.
#[must_use]
pub fn replaced_payout_key(payout_id: &str, seq: u64) -> String {
    format!("replaced-payout:{payout_id}:{seq}")
}

/// Record keys of the two sides of an exchange: the sold currency, and the bought one.
#[must_use]
pub fn exchange_keys(exchange_id: &str) -> [String; 2] {
    ["sold", "bought"].map(|side| format!("exchange:{exchange_id}:{side}"))
}

/// Record key of a bank statement.
#[must_use]
pub fn statement_key(statement_id: &str) -> String {
    format!("statement:{statement_id}")
}

/// Record key of a bank's account.
#[must_use]
pub fn bank_account_key(entity: &LegalEntity, bank: &str, currency: Currency) -> String {
    format!("bank:{entity}:{currency}:{bank}")
}
