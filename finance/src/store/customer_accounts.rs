//! Reads a customer's account: its postings, unapplied money and bad debts.

use std::collections::BTreeMap;

use rusqlite::{Connection, params};
use stockmesh_finance_core::accounts::{Role, UNAPPLIED_CASH, chart_line};
use stockmesh_finance_core::open_items::{Movement, line_kind};
use stockmesh_finance_core::records::{BadDebt, OfficeRecord};
use stockmesh_proto::finance::v1::{AccountLine, AccountLineKind};

use super::read::{Reader, date};
use super::values::{StoreError, unsigned};
use crate::receivables::CustomerId;

/// Postings of an order on an account of a legal entity and currency, each with the number of its entry.
pub(super) fn order_postings(
    connection: &Connection,
    (entity, currency): (&str, &str),
    account: &str,
    order_id: &str,
) -> Result<Vec<(i64, Movement)>, StoreError> {
    let mut select = connection.prepare_cached(
        "SELECT entry.number, rule, posting_date, amount_minor FROM order_entry CROSS JOIN entry ON entry.number = order_entry.entry \
         CROSS JOIN posting ON posting.entry = entry.number CROSS JOIN account ON account.id = posting.account \
         WHERE order_entry.order_id = ?1 AND posting.order_id = ?1 AND account.entity = ?2 AND account.name = ?3 \
         AND account.currency = ?4 ORDER BY entry.number",
    )?;
    let (mut rows, mut found) = (select.query(params![order_id, entity, account, currency])?, Vec::new());
    while let Some(row) = rows.next()? {
        let date = date(&row.get::<_, String>(2)?)?;
        found.push((row.get(0)?, Movement { rule: row.get(1)?, date, amount_minor: row.get(3)? }));
    }
    Ok(found)
}

impl Reader {
    /// Legal entities that have a site.
    pub(crate) fn site_entities(&self) -> Result<Vec<String>, StoreError> {
        let mut select = self.connection().prepare_cached("SELECT DISTINCT state ->> 'entity' FROM node ORDER BY 1")?;
        Ok(select.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?)
    }

    /// Every change of a customer's balance, by day: their debts, the refunds that are due to them, and their unapplied money.
    pub(crate) fn account_lines(
        &self,
        (entity, currency, customer): &CustomerId,
    ) -> Result<Vec<AccountLine>, StoreError> {
        let connection = self.connection();
        let mut select = connection.prepare_cached(
            "SELECT substr(id, 7) FROM sale WHERE state ->> 'settlement' = 'receivable' AND state ->> 'customer' = ?1 \
             UNION SELECT substr(id, length(?2) + 1) FROM office WHERE id > ?2 AND id < ?2 || '~' AND state ->> 'customer' = ?1",
        )?;
        let orders = select.query_map([customer, &format!("order-bills:{entity}:{currency}:")], |row| row.get(0))?;
        let orders: Vec<String> = orders.collect::<Result<_, _>>()?;
        let mut select = connection.prepare_cached(
            "SELECT state ->> 'entry_number', \
             coalesce(state ->> 'invoice_number', (state ->> '$.issuer.prefix') || (state ->> 'number')) FROM office \
             INDEXED BY bill_of_customer WHERE kind = 'bill' AND state ->> 'customer' = ?1",
        )?;
        let bills = select.query_map([customer], |row| Ok((row.get(0)?, row.get(1)?)))?;
        let bills: BTreeMap<i64, String> = bills.collect::<Result<_, _>>()?;
        let accounts = [Role::AccountsReceivable, Role::RefundsPayable].map(|role| chart_line(role).name);
        let of_orders =
            orders.iter().flat_map(|order| accounts.map(|account| (account, order.as_str(), order.as_str())));
        // Both sides of a set-off are one line, which comes to nothing.
        let mut lines = BTreeMap::new();
        // A voucher has an entry for each of its lines.
        let mut first_of_fact = connection.prepare_cached(
            "SELECT min(other.number) FROM entry CROSS JOIN entry AS other \
             ON other.feed = entry.feed AND other.source_seq = entry.source_seq WHERE entry.number = ?1",
        )?;
        for (account, named, order_id) in of_orders.chain([(UNAPPLIED_CASH, customer.as_str(), "")]) {
            for (entry, one) in order_postings(connection, (entity, currency), account, named)? {
                let kind = line_kind(&one.rule);
                let is_payment = kind == AccountLineKind::Payment;
                let payment =
                    if is_payment { unsigned(first_of_fact.query_row([entry], |row| row.get(0))?) } else { 0 };
                let line = lines.entry((one.date, entry, order_id)).or_insert_with(|| AccountLine {
                    date: one.date.to_string(),
                    kind: kind.into(),
                    order_id: order_id.to_owned(),
                    bill_id: bills.get(&entry).cloned().unwrap_or_default(),
                    amount_minor: 0,
                    payment,
                    is_reversal: one.is_reversal(),
                });
                line.amount_minor += one.amount_minor;
            }
        }
        Ok(lines.into_values().filter(|line| line.amount_minor != 0).collect())
    }

    /// An entity's unapplied money by currency and customer, credits positive. The customer is empty where postings name none.
    pub(crate) fn unapplied(&self, entity: &str) -> Result<BTreeMap<(String, String), i64>, StoreError> {
        let mut select = self.connection().prepare_cached(
            "SELECT currency, order_id, -sum(amount_minor) FROM account CROSS JOIN posting INDEXED BY posting_by_account \
             ON posting.account = account.id WHERE entity = ?1 AND name = ?2 AND line >= 0 GROUP BY 1, 2 HAVING sum(amount_minor) <> 0",
        )?;
        let rows = select.query_map([entity, UNAPPLIED_CASH], |row| Ok(((row.get(0)?, row.get(1)?), row.get(2)?)))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// The parts of an entity's receivables and unapplied money that belong to no customer, by account and currency; debits less credits.
    pub(crate) fn without_customer(&self, entity: &str) -> Result<BTreeMap<(&'static str, String), i64>, StoreError> {
        let name = chart_line(Role::AccountsReceivable).name;
        let (by_order, mut found) = (self.open_by_order(entity, name)?, BTreeMap::new());
        for (currency, minor) in self.balance_of(entity, name)? {
            let of_orders = by_order.get(&currency).map_or(0, |(_, minor)| *minor);
            found.insert((name, currency), minor - of_orders);
        }
        let nameless = self.unapplied(entity)?.into_iter().filter(|((_, customer), _)| customer.is_empty());
        found.extend(nameless.map(|((currency, _), minor)| ((UNAPPLIED_CASH, currency), -minor)));
        found.retain(|_, minor| *minor != 0);
        Ok(found)
    }

    /// Sum of the orders that are in credit on an account, by currency; negative.
    pub(crate) fn orders_in_credit(&self, entity: &str, account: &str) -> Result<BTreeMap<String, i64>, StoreError> {
        let mut select = self.connection().prepare_cached(
            "SELECT currency, sum(amount_minor) FROM open_order WHERE entity = ?1 AND account = ?2 AND amount_minor < 0 GROUP BY 1",
        )?;
        Ok(select.query_map([entity, account], |row| Ok((row.get(0)?, row.get(1)?)))?.collect::<Result<_, _>>()?)
    }

    /// Debts that are written off, with their customers and orders. An empty `entity` means all.
    pub(crate) fn bad_debts(&self, entity: &str) -> Result<Vec<(CustomerId, String, BadDebt)>, StoreError> {
        let mut select =
            self.connection().prepare_cached("SELECT id, state FROM office WHERE kind = 'order-bills' AND open = 1")?;
        let (mut rows, mut found) = (select.query([])?, Vec::new());
        while let Some(row) = rows.next()? {
            let (key, state): (String, String) = (row.get(0)?, row.get(1)?);
            if let [_, of, currency, order_id] = key.splitn(4, ':').collect::<Vec<_>>()[..]
                && (entity.is_empty() || entity == of)
                && let OfficeRecord::OrderBills(bills) = serde_json::from_str(&state)?
                && let Some(debt) = bills.bad_debt
            {
                let customer = self.customer_of(of, currency, order_id)?.unwrap_or_default();
                found.push(((of.to_owned(), currency.to_owned(), customer), order_id.to_owned(), debt));
            }
        }
        Ok(found)
    }
}
