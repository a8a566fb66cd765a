//! Accounts that are cleared order by order. Each account has a list of open orders, with each order's amount and the day it became open.
//!
//! Must not know: how the list is stored, which events clear an order.

use std::collections::BTreeMap;

use stockmesh_types::{Currency, LegalEntity};

use crate::accounts::{Role, chart_line};
use crate::journal::Entry;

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

/// Movements of an entry on such accounts, by account and order; debits less credits, minor units. Orders whose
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
