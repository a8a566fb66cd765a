//! Documents that are on no bank statement yet, and unmatched statement lines.

use rusqlite::params;
use stockmesh_finance_core::records::{OfficeRecord, Statement};
use stockmesh_finance_core::unbanked::{MOST_DAYS, Unbanked};
use stockmesh_types::BusinessDate;

use super::values::StoreError;
use super::{Among, Reader};

/// Most documents of one account that are compared with its lines, latest first.
const COMPARED: i64 = 20_000;

/// Position of a statement in the list: its number and its id.
type Place = (u64, String);

impl Reader {
    /// Payments, payouts, vouchers and exchanges that are on no statement of the account, and are dated near this statement; and unpaid VAT returns.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn unbanked_near(&self, statement: &Statement) -> Result<Vec<Unbanked>, StoreError> {
        let mut select = self.connection().prepare_cached(
            "SELECT kind, coalesce(state ->> 'payment_id', state ->> 'payout_id', state ->> 'voucher_id', state ->> 'exchange_id'), \
             coalesce(state ->> 'provider', state ->> 'supplier', ''), state ->> 'date', \
             iif(kind = 'payment', -1, 1) * coalesce(state ->> 'total_minor', state ->> 'bank_minor') FROM office \
             WHERE kind IN ('payment', 'payout', 'voucher', 'exchange') AND state ->> 'entity' = ?1 AND state ->> 'bank' = ?2 \
             AND state ->> 'currency' = ?3 AND coalesce(state ->> 'statement_id', '') = '' \
             AND coalesce(state ->> 'state', 'posted') = 'posted' AND state ->> 'date' BETWEEN ?4 AND ?5 \
             AND coalesce(state ->> 'total_minor', state ->> 'bank_minor') <> 0 AND state ->> 'withdrawal' IS NULL \
             ORDER BY state ->> 'date' DESC, id LIMIT ?6",
        )?;
        let Statement { entity, bank, currency, from_date, to_date, .. } = statement;
        let from = BusinessDate::from_days(from_date.days() - MOST_DAYS).to_string();
        let to = BusinessDate::from_days(to_date.days() + MOST_DAYS).to_string();
        let mut rows = select.query(params![entity.as_str(), bank, currency.code(), from, to, COMPARED])?;
        let mut found = Vec::new();
        while let Some(row) = rows.next()? {
            let date: String = row.get(3)?;
            let date = BusinessDate::parse(&date).map_err(|reject| StoreError::Damaged(reject.message))?;
            found.push(Unbanked {
                kind: row.get(0)?,
                id: row.get(1)?,
                party: row.get(2)?,
                date,
                amount_minor: row.get(4)?,
            });
        }
        for (filed, open_minor) in self.vat_returns(entity.as_str())? {
            if open_minor != 0 && filed.currency == *currency {
                let due = filed.scheme.due_date(&filed.country, filed.to).unwrap_or(filed.filed_on);
                // A debt may be paid late: its day is no reason to leave it out.
                let (party, date) = (if filed.country == "GB" { "HMRC" } else { "" }, due.clamp(*from_date, *to_date));
                found.push(Unbanked {
                    kind: "VAT return".to_owned(),
                    id: filed.id(),
                    party: party.to_owned(),
                    date,
                    amount_minor: -open_minor,
                });
            }
        }
        Ok(found)
    }

    /// The first statement after a position that has unresolved lines, with its position.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn open_statement(&self, after: &Place) -> Result<Option<(Place, Statement)>, StoreError> {
        let page = self.office_list("statement", after, 1, &Among::Open)?;
        let next = page.rows.into_iter().next();
        Ok(next.and_then(|row| match row.record {
            OfficeRecord::Statement(statement) => Some(((row.seq, row.id), statement)),
            _ => None,
        }))
    }
}
