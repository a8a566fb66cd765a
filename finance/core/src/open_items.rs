//! Accounts that are cleared order by order. Each account has a list of open orders, with each order's amount and the day it became open.
//!
//! Must not know: how the list is stored, which events clear an order.

use std::collections::BTreeMap;

use stockmesh_proto::finance::v1::AccountLineKind;
use stockmesh_types::{BusinessDate, Currency, LegalEntity, Reason, Reject};

use crate::accounts::{Role, UNAPPLIED_CASH, chart_line};
use crate::journal::Entry;
use crate::post::BANK_UNMATCHED;
use crate::voucher_rules::CUSTOMER_PAYMENT_RETURNED;

/// Accounts that are cleared order by order.
pub const OPEN_ITEM_ACCOUNTS: [Role; 7] = [
    Role::PspClearing,
    Role::AccountsReceivable,
    Role::CouponReceivable,
    Role::CustomerDeposits,
    Role::RefundsPayable,
    Role::PaymentsInTransit,
    Role::TransferClearing,
];

/// Whether an account is cleared order by order.
#[must_use]
pub fn is_open_item(account: &str) -> bool {
    OPEN_ITEM_ACCOUNTS.iter().any(|role| chart_line(*role).name == account)
}

/// Whether every posting on an account must name a customer, or an order of theirs.
#[must_use]
pub fn is_customers(account: &str) -> bool {
    account == UNAPPLIED_CASH || account == chart_line(Role::AccountsReceivable).name
}

/// The refusal of a posting on such an account that names nobody.
#[must_use]
pub fn needs_customer(account: &str) -> Reject {
    let message = format!("{account} is kept by customer: record this on the customer's page under Receivables");
    Reject::new(Reason::ControlAccount, message)
}

/// Movements of an entry on the accounts that are cleared order by order, by account and order; debits less credits, minor units. Orders whose
/// movements come to zero are left out.
#[must_use]
pub fn moved(entry: &Entry) -> BTreeMap<(&str, &str), i64> {
    let mut moved: BTreeMap<(&str, &str), i64> = BTreeMap::new();
    for posting in entry.postings.iter().filter(|one| !one.order_id.is_empty() && is_open_item(&one.account)) {
        *moved.entry((&posting.account, &posting.order_id)).or_default() += posting.amount_minor;
    }
    moved.retain(|_, amount_minor| *amount_minor != 0);
    moved
}

/// A posting of one order on one account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Movement {
    /// Rule of its entry.
    pub rule: String,
    /// Posting date.
    pub date: BusinessDate,
    /// Minor units; positive: a debit.
    pub amount_minor: i64,
}

impl Movement {
    /// Whether it takes back a payment or a refund, which bounced or was matched wrongly.
    #[must_use]
    pub fn is_reversal(&self) -> bool {
        self.rule == BANK_UNMATCHED || self.rule == CUSTOMER_PAYMENT_RETURNED.name
    }

    /// Whether it pays money back to a customer, or reverses that.
    pub(crate) fn is_refund(&self) -> bool {
        line_kind(&self.rule) == AccountLineKind::Payment && (self.amount_minor > 0) != self.is_reversal()
    }
}

/// An order in the books of one legal entity and currency.
#[derive(Clone, Copy, Debug)]
pub struct OfOrder<'a> {
    /// Legal entity.
    pub entity: &'a LegalEntity,
    /// Currency.
    pub currency: Currency,
    /// Order.
    pub order_id: &'a str,
}

impl OfOrder<'_> {
    pub(crate) fn among(self, account: &str, entries: &[Entry]) -> Vec<Movement> {
        let mut found = Vec::new();
        for entry in entries.iter().filter(|one| one.entity == self.entity.as_str() && one.currency == self.currency) {
            let own = entry.postings.iter().filter(|one| one.account == account && one.order_id == self.order_id);
            let (rule, date) = (&entry.rule, entry.posting_date);
            found.extend(own.map(|one| Movement { rule: rule.clone(), date, amount_minor: one.amount_minor }));
        }
        found
    }
}

/// The meaning of a posting on a customer's account, by its rule.
#[must_use]
pub fn line_kind(rule: &str) -> AccountLineKind {
    let is = |names: &[&str]| names.iter().any(|name| rule.starts_with(name));
    match rule {
        "receivable.applied/1" => AccountLineKind::Applied,
        _ if is(&["receivable.written-off", "bad-debt."]) => AccountLineKind::WriteOff,
        _ if is(&["receivable.opening"]) => AccountLineKind::Opening,
        _ if is(&["receivable.deducted"]) => AccountLineKind::Sale,
        _ if is(&["receivable.", "bank.", "payment.", "payout.", "refund.paid", "refund.owed-to-payer"]) => {
            AccountLineKind::Payment
        }
        _ if is(&["gift-card.", "points.", "exchange."]) => AccountLineKind::Payment,
        _ => AccountLineKind::Sale,
    }
}

/// Movements by order in entries that are not written yet. Entries are counted on demand, once each.
#[derive(Debug, Default)]
pub(crate) struct Unwritten {
    counted: usize,
    orders: BTreeMap<String, Vec<Moved>>,
}

#[derive(Debug)]
struct Moved {
    entity: String,
    currency: Currency,
    account: String,
    amount_minor: i64,
}

impl Unwritten {
    pub(crate) fn count(&mut self, entries: &[Entry]) {
        for entry in entries.iter().skip(self.counted) {
            for posting in entry.postings.iter().filter(|one| !one.order_id.is_empty()) {
                let moved = self.orders.entry(posting.order_id.clone()).or_default();
                let same = |one: &&mut Moved| {
                    one.account == posting.account && one.currency == entry.currency && one.entity == entry.entity
                };
                match moved.iter_mut().find(same) {
                    Some(known) => known.amount_minor += posting.amount_minor,
                    None => moved.push(Moved {
                        entity: entry.entity.clone(),
                        currency: entry.currency,
                        account: posting.account.clone(),
                        amount_minor: posting.amount_minor,
                    }),
                }
            }
        }
        self.counted = entries.len();
    }

    pub(crate) fn of(&self, entity: &LegalEntity, account: &str, currency: Currency, order_id: &str) -> i64 {
        let moved = self.orders.get(order_id).into_iter().flatten();
        let same = moved.filter(|one| one.account == account && one.currency == currency);
        same.filter(|one| one.entity == entity.as_str()).map(|one| one.amount_minor).sum()
    }
}
