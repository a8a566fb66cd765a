//! Records of bank reconciliation: the parts of a matched line, and the rules that propose accounts.

use serde::{Deserialize, Serialize};
use stockmesh_proto::feed::v1::{BankLinePart, BankPartKind, BankRule as WireRule};
use stockmesh_types::{BusinessDate, LegalEntity, Reason, Reject};

use super::{BankItem, Decision, Statement};
use crate::accounts::PAYMENT_FEES;

/// The largest fee on card takings that is proposed, and that one person may post, in percent.
pub const MAX_CARD_FEE_PERCENT: i64 = 5;
/// Prefix of the id under which a transfer waits for the other account's statement.
pub const TRANSFER_PREFIX: &str = "transfer-";

macro_rules! kinds {
    ($($kind:ident)*) => {
        /// Kind of a part of a bank line; see [`BankPartKind`].
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        #[allow(missing_docs)]
        pub enum PartKind { $($kind),* }

        impl From<PartKind> for BankPartKind {
            fn from(kind: PartKind) -> Self {
                match kind { $(PartKind::$kind => Self::$kind),* }
            }
        }

        fn kind_of(wire: BankPartKind) -> Option<PartKind> {
            match wire { BankPartKind::Unspecified => None, $(BankPartKind::$kind => Some(PartKind::$kind)),* }
        }
    };
}

kinds!(Document Bill Invoice CardTakings Cash Transfer VatReturn Account Prepayment Journal Order Customer);

/// A part of a bank line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BankPart {
    /// Kind.
    pub kind: PartKind,
    /// Its subject, by its kind.
    pub id: String,
    /// Minor units, VAT included; positive: it came in.
    pub amount_minor: i64,
    /// Rate of the VAT in the amount, parts per million.
    pub tax_rate_ppm: u32,
    /// Day of the takings.
    pub date: Option<BusinessDate>,
}

impl BankPart {
    /// A part without VAT and day.
    #[must_use]
    pub fn new(kind: PartKind, id: &str, amount_minor: i64) -> Self {
        Self { kind, id: id.to_owned(), amount_minor, tax_rate_ppm: 0, date: None }
    }
}

impl TryFrom<&BankLinePart> for BankPart {
    type Error = Reject;

    fn try_from(wire: &BankLinePart) -> Result<Self, Reject> {
        let unset = || Reject::new(Reason::UnspecifiedEnum, "the kind is not set").field("kind");
        let date = (!wire.date.is_empty()).then(|| BusinessDate::parse(&wire.date)).transpose();
        Ok(Self {
            kind: kind_of(wire.kind()).ok_or_else(unset)?,
            id: wire.id.clone(),
            amount_minor: wire.amount_minor,
            tax_rate_ppm: wire.tax_rate_ppm,
            date: date.map_err(|reject| reject.field("date"))?,
        })
    }
}

impl From<BankPart> for BankLinePart {
    fn from(BankPart { kind, id, amount_minor, tax_rate_ppm, date }: BankPart) -> Self {
        let date = date.map(|date| date.to_string()).unwrap_or_default();
        Self { kind: BankPartKind::from(kind).into(), id, amount_minor, tax_rate_ppm, date }
    }
}

/// The amount of a match that one person could not post by other documents either, minor units: bills that are paid, prepayments that release
/// goods, and accounts, except a usual fee on card takings. A line that bills alone make up counts for nothing: the bank has paid exactly those.
#[must_use]
pub fn judged_minor(parts: &[BankPart]) -> i64 {
    if parts.iter().all(|part| part.kind == PartKind::Bill) {
        return 0;
    }
    let sum = |of: &dyn Fn(&BankPart) -> bool| {
        parts.iter().filter(|part| of(part)).map(|part| part.amount_minor.saturating_abs()).fold(0, i64::saturating_add)
    };
    let judged = sum(&|part| match part.kind {
        PartKind::Account | PartKind::Prepayment | PartKind::Journal => true,
        PartKind::Bill => part.amount_minor < 0,
        PartKind::Document
        | PartKind::Invoice
        | PartKind::Order
        | PartKind::Customer
        | PartKind::CardTakings
        | PartKind::Cash
        | PartKind::Transfer
        | PartKind::VatReturn => false,
    });
    let fee = sum(&|part| part.kind == PartKind::Account && part.id == PAYMENT_FEES && part.amount_minor < 0);
    let takings = sum(&|part| part.kind == PartKind::CardTakings && part.amount_minor > 0);
    if fee.saturating_mul(100) <= takings.saturating_mul(MAX_CARD_FEE_PERCENT) { judged - fee } else { judged }
}

/// A person's match of a bank line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BankMatch {
    /// Sequence number in the office's feed.
    pub seq: u64,
    /// Parts, which add up to the line.
    pub parts: Vec<BankPart>,
    /// Person, time and note.
    pub decision: Decision,
}

impl Statement {
    /// Its lines with their numbers, and whether each waits for a person.
    pub fn numbered(&self) -> impl DoubleEndedIterator<Item = (u32, &BankItem, bool)> {
        let open = self.exceptions.iter().filter(|one| one.resolution.is_none());
        let open: std::collections::BTreeSet<u32> = open.map(|one| one.line).collect();
        self.lines.iter().enumerate().map(move |(at, item)| {
            let line = u32::try_from(at + 1).unwrap_or(u32::MAX);
            (line, item, open.contains(&line))
        })
    }
}

/// Kind and id of a document that a bank books, from its record key.
#[must_use]
pub fn banked_document(key: &str) -> (&str, &str) {
    let mut parts = key.split(':');
    (parts.next().unwrap_or_default(), parts.next().unwrap_or_default())
}

/// A rule that proposes an account for lines that recur.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BankRule {
    /// Text that the line contains.
    pub text: String,
    /// It is for money that comes in.
    pub incoming: bool,
    /// Account.
    pub account: String,
    /// Rate of the VAT in the amount, parts per million.
    pub tax_rate_ppm: u32,
}

impl From<BankRule> for WireRule {
    fn from(BankRule { text, incoming, account, tax_rate_ppm }: BankRule) -> Self {
        Self { text, incoming, account, tax_rate_ppm }
    }
}

/// The rules of a legal entity.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BankRules {
    /// Oldest first.
    pub rules: Vec<BankRule>,
}

/// Record key of an entity's rules.
#[must_use]
pub fn bank_rules_key(entity: &LegalEntity) -> String {
    format!("bank-rules:{entity}")
}
