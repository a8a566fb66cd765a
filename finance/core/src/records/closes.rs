//! Records of period closes: the state of each, and every version of its trial balance.

use serde::{Deserialize, Serialize};
use stockmesh_types::{Currency, LegalEntity};

use crate::period::Period;

/// How closed a period is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CloseState {
    /// Everybody may post into it.
    #[default]
    Open,
    /// Only named people may post.
    Soft,
    /// Nobody may.
    Hard,
}

/// An item that was accepted as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waiver {
    /// Item of the checklist.
    pub item: String,
    /// Person who accepted it.
    pub by: String,
    /// Reason.
    pub reason: String,
}

/// A feed that a close does not wait for, because a signed accrual covers it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Accrual {
    /// Participant of the feed: `node/st-1`.
    pub participant: String,
    /// The journal that accrues its missing facts.
    pub journal_id: String,
    /// Person who signed.
    pub by: String,
    /// Reason.
    pub reason: String,
}

/// The close of one period of one entity.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Close {
    /// Sequence number in the office's feed; lists are sorted by it.
    pub seq: u64,
    /// Legal entity.
    pub entity: LegalEntity,
    /// Period.
    pub period: Period,
    /// How closed it is.
    pub state: CloseState,
    /// Person who soft-closed the period; empty: nobody since it was last reopened.
    pub soft_by: String,
    /// People who may still post into it after a soft close.
    pub still_posting: Vec<String>,
    /// Checklist items waived since the period was last reopened.
    pub waivers: Vec<Waiver>,
    /// Feeds replaced by accruals since the period was last reopened.
    #[serde(default)]
    pub accruals: Vec<Accrual>,
    /// Versions of its trial balance; 0: it was never closed.
    pub versions: u64,
    /// Person who asked for it to be opened again; empty: nobody.
    pub reopen_by: String,
    /// Reason.
    pub reopen_reason: String,
}

/// Outcome of a checklist item.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ItemOutcome {
    /// It holds.
    Pass,
    /// It does not.
    Fail,
    /// The item fails, and a person waived it.
    Waived,
}

/// An item of the checklist, as it was computed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClosedItem {
    /// Name.
    pub item: String,
    /// Outcome.
    pub outcome: ItemOutcome,
    /// Details, for people.
    pub details: Vec<String>,
    /// Person who waived it; empty: nobody.
    pub waived_by: String,
    /// Reason of the waiver.
    pub waiver_reason: String,
}

/// An account's balance at the end of a period.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FrozenBalance {
    /// Account.
    pub account: String,
    /// Currency.
    pub currency: Currency,
    /// Debits less credits, minor units.
    pub balance_minor: i64,
}

/// A version of the trial balance, with its checklist and the end of the ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CloseVersion {
    /// Entry of the office's feed that made it.
    pub seq: u64,
    /// Legal entity.
    pub entity: LegalEntity,
    /// Period.
    pub period: Period,
    /// Number of the version, from 1.
    pub version: u64,
    /// Person who closed the period.
    pub closed_by: String,
    /// Time of that action, milliseconds since 1970-01-01T00:00:00Z.
    pub closed_time_ms: i64,
    /// Last entry of the ledger at that moment.
    pub ledger_number: u64,
    /// Its chain hash, hexadecimal.
    pub ledger_hash: String,
    /// Checklist.
    pub items: Vec<ClosedItem>,
    /// Trial balance.
    pub balances: Vec<FrozenBalance>,
}

/// Record key of a period's close.
#[must_use]
pub fn close_key(entity: &LegalEntity, period: Period) -> String {
    format!("close:{entity}:{period}")
}

/// Record key of a version of a close.
#[must_use]
pub fn close_version_key(entity: &LegalEntity, period: Period, version: u64) -> String {
    format!("close-version:{entity}:{period}:{version}")
}
