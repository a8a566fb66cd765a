//! Customers who buy on account: their terms, and the last reminder. Their debts are in the accounts.

use serde::{Deserialize, Serialize};
use stockmesh_types::{BusinessDate, Currency, LegalEntity};

use crate::period::months_after;

/// Days to pay, and credit limit of a customer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// Days from the posting of a sale until it is due.
    pub payment_days: u32,
    /// Maximum open balance, minor units.
    pub credit_limit_minor: i64,
}

/// Terms that wait for a second person.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProposedTerms {
    /// Terms.
    pub terms: Terms,
    /// Person who proposed them.
    pub by: String,
    /// Reason.
    pub reason: String,
}

/// The last reminder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// Dunning level, from 1.
    pub level: u32,
    /// Day.
    pub date: BusinessDate,
}

/// A customer of one legal entity, in one currency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Customer {
    /// Sequence number of the first entry in the office's feed that named the customer; lists are sorted by it.
    pub seq: u64,
    /// Legal entity that sells.
    pub entity: LegalEntity,
    /// Customer, as orders name them.
    pub customer: String,
    /// Currency.
    pub currency: Currency,
    /// Terms; none: the default terms of the settings.
    pub terms: Option<Terms>,
    /// Person who approved them; empty: nobody.
    pub approved_by: String,
    /// Other terms that wait for a second person.
    pub proposed: Option<ProposedTerms>,
    /// Last reminder.
    pub notice: Option<Notice>,
}

/// Record key of a customer's record.
#[must_use]
pub fn customer_key(entity: &LegalEntity, customer: &str, currency: Currency) -> String {
    format!("customer:{entity}:{currency}:{customer}")
}

/// The part of an order's debt that is written off.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BadDebt {
    /// Minor units, tax included.
    pub amount_minor: i64,
    /// The VAT in it that relief covers, minor units.
    pub vat_minor: i64,
    /// The part of that VAT that was reclaimed.
    pub relieved_minor: i64,
    /// First day of a claim; none: there is no relief.
    pub relief_from: Option<BusinessDate>,
}

impl BadDebt {
    /// VAT that is not reclaimed yet on a day, minor units. The right lapses after four years (VAT Regulations 1995, regulation 165A).
    #[must_use]
    pub fn unclaimed_minor(&self, day: BusinessDate) -> i64 {
        let is_in_time = self.relief_from.is_some_and(|from| day <= months_after(from, 48));
        if is_in_time { self.vat_minor - self.relieved_minor } else { 0 }
    }

    /// VAT that a claim on a day gets, minor units.
    #[must_use]
    pub fn claimable_minor(&self, day: BusinessDate) -> i64 {
        if self.relief_from.is_some_and(|from| from <= day) { self.unclaimed_minor(day) } else { 0 }
    }
}

/// A person released an order on account although finance's credit check had not passed, or had failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreditApproval {
    /// Time of that action, milliseconds since 1970-01-01T00:00:00Z; lists are sorted by it.
    pub time_ms: i64,
    /// The coordinator's feed.
    pub feed: String,
    /// Entry of that feed that records the approval.
    pub feed_seq: u64,
    /// Order.
    pub order_id: String,
    /// Person who approved it.
    pub by: String,
    /// The order; none: a restored group found only the order's work.
    pub order: Option<ApprovedOrder>,
}

/// An order that a person released on account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApprovedOrder {
    /// Legal entity that sells.
    pub entity: LegalEntity,
    /// Customer.
    pub customer: String,
    /// Currency.
    pub currency: Currency,
    /// Price of all that was ordered, minor units.
    pub amount_minor: i64,
}

/// Record key of an approval.
#[must_use]
pub fn credit_approval_key(order_id: &str, time_ms: i64) -> String {
    format!("credit-approval:{order_id}:{time_ms}")
}
