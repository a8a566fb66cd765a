//! Queries of bank reconciliation: accounts, their statements, and the things that a line may settle.

use rusqlite::{Connection, OptionalExtension as _, params};
use stockmesh_finance_core::accounts::BANK;
use stockmesh_finance_core::records::{OfficeRecord, Statement};
use stockmesh_finance_core::takings::SETTLING_RULES;
use stockmesh_finance_core::{BANK_MATCHED, BANK_OPENED};
use stockmesh_types::BusinessDate;

use super::Reader;
use super::customer_accounts::order_postings;
use super::read::date;
use super::values::StoreError;

/// Most open items of one kind.
const MAX_ITEMS: i64 = 2_000;

/// The rows of `bank_summary` that a statement can have a line for.
pub(super) const DOCUMENTS: &str =
    "kind IN ('payment', 'payout', 'voucher', 'exchange') AND is_in_effect AND amount_minor <> 0";

/// See [`Reader::takings_by_day`]. The account is named by legal entity, name and currency code.
pub(super) fn takings_by_day(
    connection: &Connection,
    (entity, account, currency): (&str, &str, &str),
    since: BusinessDate,
) -> Result<Vec<(BusinessDate, i64)>, StoreError> {
    // Imported receipts are posted after their day, and the day of a sale is UTC's, which may be ahead of the store's.
    let mut select = connection.prepare_cached(
        "SELECT min(effective_date, posting_date), sum(amount_minor) FROM account CROSS JOIN posting_day ON posting_day.account = account.id \
         WHERE account.entity = ?1 AND name = ?2 AND account.currency = ?3 AND posting_date >= ?4 \
         AND min(effective_date, posting_date) >= ?4 AND rule NOT IN (SELECT value FROM json_each(?5)) GROUP BY 1 ORDER BY 1",
    )?;
    let settling = serde_json::to_string(&SETTLING_RULES)?;
    let (mut rows, mut found) =
        (select.query(params![entity, account, currency, since.to_string(), settling])?, Vec::new());
    while let Some(row) = rows.next()? {
        found.push((date(&row.get::<_, String>(0)?)?, row.get(1)?));
    }
    Ok(found)
}

/// A bank account: legal entity, last segment, and currency code.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BankKey {
    pub entity: String,
    pub bank: String,
    pub currency: String,
}

/// A posted payment, payout, voucher or exchange of a bank account.
pub(crate) struct BankDocument {
    pub kind: String,
    pub id: String,
    pub party: String,
    pub date: BusinessDate,
    pub amount_minor: i64,
}

impl Reader {
    /// Bank accounts with postings or statements, each with its balance in the books.
    pub(crate) fn bank_accounts(&self) -> Result<Vec<(BankKey, i64)>, StoreError> {
        let mut select = self.connection().prepare_cached(
            "SELECT entity, bank, currency, sum(minor) FROM ( \
             SELECT entity, substr(name, length(?1) + 2) AS bank, currency, debit_minor - credit_minor AS minor FROM account \
             WHERE name LIKE ?1 || ':%' UNION ALL SELECT entity, bank, currency, 0 FROM bank_summary \
             WHERE kind = 'statement' AND is_in_effect) GROUP BY 1, 2, 3 ORDER BY 1, 2, 3",
        )?;
        let rows = select.query_map([BANK], |row| {
            Ok((BankKey { entity: row.get(0)?, bank: row.get(1)?, currency: row.get(2)? }, row.get(3)?))
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Visits an account's statements, latest first, while `visit` returns true. `only_needed` leaves out all but the open ones, the first and
    /// the latest.
    pub(crate) fn visit_statements(
        &self,
        key: &BankKey,
        only_needed: bool,
        mut visit: impl FnMut(Statement) -> bool,
    ) -> Result<(), StoreError> {
        let mut select = self.connection().prepare_cached(
            "WITH own AS (SELECT id, seq, open FROM bank_summary WHERE kind = 'statement' AND entity = ?1 AND bank = ?2 \
             AND currency = ?3 AND is_in_effect) \
             SELECT (SELECT state FROM office WHERE id = own.id) FROM own \
             WHERE NOT ?4 OR open = 1 OR seq IN ((SELECT min(seq) FROM own), (SELECT max(seq) FROM own)) ORDER BY seq DESC",
        )?;
        let mut rows = select.query(params![key.entity, key.bank, key.currency, only_needed])?;
        while let Some(row) = rows.next()? {
            let OfficeRecord::Statement(statement) = serde_json::from_str(&row.get::<_, String>(0)?)? else { continue };
            if !visit(statement) {
                break;
            }
        }
        Ok(())
    }

    /// An account's documents: those on no statement, or else those before `banked_before` that are on one.
    pub(crate) fn bank_documents(
        &self,
        key: &BankKey,
        banked_before: Option<BusinessDate>,
    ) -> Result<Vec<BankDocument>, StoreError> {
        let mut select = self.connection().prepare_cached(&format!(
            "SELECT kind, name, party, date, amount_minor FROM bank_summary WHERE {DOCUMENTS} AND entity = ?1 AND bank = ?2 \
             AND currency = ?3 AND is_banked = (?4 IS NOT NULL) AND date < coalesce(?4, '~') ORDER BY date DESC, id"
        ))?;
        let mut rows =
            select.query(params![key.entity, key.bank, key.currency, banked_before.map(|day| day.to_string())])?;
        let mut found = Vec::new();
        while let Some(row) = rows.next()? {
            let date = date(&row.get::<_, String>(3)?)?;
            found.push(BankDocument {
                kind: row.get(0)?,
                id: row.get(1)?,
                party: row.get(2)?,
                date,
                amount_minor: row.get(4)?,
            });
        }
        Ok(found)
    }

    /// The provider or supplier of a payment, payout, voucher or exchange; `None`: no record has this key.
    pub(crate) fn bank_party(&self, key: &str) -> Result<Option<String>, StoreError> {
        let mut select = self.connection().prepare_cached("SELECT party FROM bank_summary WHERE id = ?1")?;
        Ok(select.query_row([key], |row| row.get(0)).optional()?)
    }

    /// An account's balance before a day, with its opening entries whatever their date; and its manual journals after another day.
    pub(crate) fn bank_postings(
        &self,
        key: &BankKey,
        (before, after): (BusinessDate, BusinessDate),
    ) -> Result<(i64, i64), StoreError> {
        let mut select = self.connection().prepare_cached(
            "SELECT coalesce(sum(amount_minor) FILTER (WHERE posting_date < ?4 OR rule = ?6), 0), \
             coalesce(sum(amount_minor) FILTER (WHERE posting_date > ?5 AND rule LIKE 'journal.%'), 0) \
             FROM account CROSS JOIN posting_day ON posting_day.account = account.id \
             WHERE account.entity = ?1 AND name = ?2 AND account.currency = ?3",
        )?;
        let name = format!("{BANK}:{}", key.bank);
        let values = params![key.entity, name, key.currency, before.to_string(), after.to_string(), BANK_OPENED];
        Ok(select.query_row(values, |row| Ok((row.get(0)?, row.get(1)?)))?)
    }

    /// The takings on a site's clearing account for each day since one, less refunds and before any payout.
    pub(crate) fn takings_by_day(
        &self,
        key: &BankKey,
        account: &str,
        since: BusinessDate,
    ) -> Result<Vec<(BusinessDate, i64)>, StoreError> {
        takings_by_day(self.connection(), (&key.entity, account, &key.currency), since)
    }

    /// Orders with an open amount on an account, and the day since which it is open; oldest first.
    pub(crate) fn orders_open_on(
        &self,
        key: &BankKey,
        account: &str,
    ) -> Result<Vec<(String, i64, BusinessDate)>, StoreError> {
        let mut select = self.connection().prepare_cached(
            "SELECT order_id, amount_minor, since FROM open_order WHERE entity = ?1 AND account = ?2 AND currency = ?3 \
             ORDER BY since, order_id LIMIT ?4",
        )?;
        let (mut rows, mut found) = (select.query(params![key.entity, account, key.currency, MAX_ITEMS])?, Vec::new());
        while let Some(row) = rows.next()? {
            found.push((row.get(0)?, row.get(1)?, date(&row.get::<_, String>(2)?)?));
        }
        Ok(found)
    }

    /// An order's payments on an account that no line has settled, then its refunds, which are negative. `None`: it has no posting there.
    pub(crate) fn unsettled_of_order(
        &self,
        key: &BankKey,
        account: &str,
        order_id: &str,
    ) -> Result<Option<([i64; 2], BusinessDate)>, StoreError> {
        let mut found = None;
        for (_, one) in order_postings(self.connection(), (&key.entity, &key.currency), account, order_id)? {
            // A match has the opposite sign of what it settles.
            let is_refund = (one.amount_minor < 0) != (one.rule == BANK_MATCHED);
            found.get_or_insert(([0; 2], one.date)).0[usize::from(is_refund)] += one.amount_minor;
        }
        Ok(found)
    }

    /// Like [`Self::orders_open_on`], without orders whose payments a desk keeps. Most wait for a payout, so named ones don't count towards the limit.
    pub(crate) fn orders_awaiting_money(
        &self,
        key: &BankKey,
        account: &str,
        is_named: impl Fn(&str) -> bool,
    ) -> Result<Vec<(String, i64, BusinessDate)>, StoreError> {
        let mut select = self.connection().prepare_cached(
            "SELECT order_id, amount_minor, since FROM open_order WHERE entity = ?1 AND account = ?2 AND currency = ?3 \
             AND NOT EXISTS (SELECT 1 FROM office WHERE id = 'order-payments:' || order_id) ORDER BY since, order_id",
        )?;
        let (mut rows, mut found) = (select.query(params![key.entity, account, key.currency])?, Vec::new());
        while let Some(row) = rows.next()? {
            let id: String = row.get(0)?;
            if found.len() < MAX_ITEMS as usize || is_named(&id) {
                found.push((id, row.get(1)?, date(&row.get::<_, String>(2)?)?));
            }
        }
        Ok(found)
    }

    /// Ids of the suppliers' invoices that are to be paid, oldest first.
    pub(crate) fn payable_ids(&self, key: &BankKey) -> Result<Vec<String>, StoreError> {
        let mut select = self.connection().prepare_cached(
            "SELECT state ->> 'invoice_id' FROM office WHERE kind = 'invoice' AND open = 1 AND state ->> 'state' = 'payable' \
             AND state ->> 'entity' = ?1 AND state ->> 'currency' = ?2 ORDER BY seq LIMIT ?3",
        )?;
        let rows = select.query_map(params![key.entity, key.currency, MAX_ITEMS], |row| row.get(0))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }
}
