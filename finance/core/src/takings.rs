//! A site's takings by day: the postings on its clearing accounts, without those that take the money to the bank.

use stockmesh_types::{BusinessDate, Currency, LegalEntity};

use crate::journal::Entry;
use crate::post::{BANK_MATCHED, BANK_UNMATCHED};

/// Rules that settle or correct takings.
pub const SETTLING_RULES: [&str; 7] = [
    BANK_MATCHED,
    BANK_UNMATCHED,
    "bank.resolved/1",
    "payout.resolved/1",
    "till.card-paid/1",
    "till.banked/1",
    "journal.manual/1",
];

/// One clearing account, from a day on.
#[derive(Clone, Copy, Debug)]
pub struct Takings<'a> {
    /// Legal entity.
    pub entity: &'a LegalEntity,
    /// Name of the account.
    pub account: &'a str,
    /// Its currency.
    pub currency: Currency,
    /// First day.
    pub since: BusinessDate,
}

impl Takings<'_> {
    /// Day and amount of each such posting. A refund is negative.
    pub(crate) fn among(self, entries: &[Entry]) -> Vec<(BusinessDate, i64)> {
        let is_own = |entry: &&Entry| entry.entity == self.entity.as_str() && entry.currency == self.currency;
        let mut found = Vec::new();
        for entry in entries.iter().filter(is_own).filter(|entry| !SETTLING_RULES.contains(&entry.rule.as_str())) {
            let day = entry.effective_date.min(entry.posting_date);
            let postings = entry.postings.iter().filter(|posting| posting.account == self.account && day >= self.since);
            found.extend(postings.map(|posting| (day, posting.amount_minor)));
        }
        found
    }
}
