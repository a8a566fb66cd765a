//! Figures for consolidated statements in another currency: movements of accounts by date, and exchange rates. Reads
//! only.

use std::collections::BTreeSet;

use rusqlite::params;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::rates::RateTable;
use stockmesh_finance_core::records::OfficeRecord;
use stockmesh_finance_core::translation::{DatedMove, takes_rate_of_day};
use stockmesh_types::{BusinessDate, Currency, LegalEntity};

use super::read::Reader;
use super::values::StoreError;

impl Reader {
    /// Movements of every account up to the end of a month. Equity is grouped by posting date. Other accounts are grouped by month, dated on its
    /// first day.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn dated_moves(&self, to: Period) -> Result<Vec<DatedMove>, StoreError> {
        let mut equity = BTreeSet::new();
        let mut statement = self.connection().prepare_cached("SELECT id, name FROM account")?;
        let mut rows = statement.query([])?;
        while let Some(row) = rows.next()? {
            if takes_rate_of_day(&row.get::<_, String>(1)?) {
                equity.insert(row.get::<_, i64>(0)?);
            }
        }
        let equity = serde_json::to_string(&equity)?;
        let mut moves = Vec::new();
        for sql in [
            "SELECT entity, currency, name, period || '-01', sum(moved.debit_minor - moved.credit_minor) \
             FROM account_period AS moved JOIN account ON account.id = moved.account \
             WHERE period <= ?1 AND account.id NOT IN (SELECT value FROM json_each(?2)) GROUP BY account.id, period \
             ORDER BY entity, currency, name, period",
            "SELECT account.entity, account.currency, name, posting_date, sum(amount_minor) \
             FROM posting_day CROSS JOIN account ON account.id = posting_day.account \
             WHERE posting_day.account IN (SELECT value FROM json_each(?2)) AND posting_date <= ?1 || '-31' \
             GROUP BY account.id, posting_date ORDER BY account.entity, account.currency, name, posting_date",
        ] {
            let mut statement = self.connection().prepare_cached(sql)?;
            let mut rows = statement.query(params![to.to_string(), equity])?;
            while let Some(row) = rows.next()? {
                moves.push(DatedMove {
                    entity: LegalEntity::new(&row.get::<_, String>(0)?).map_err(damaged)?,
                    currency: Currency::new(&row.get::<_, String>(1)?).map_err(damaged)?,
                    account: row.get(2)?,
                    date: BusinessDate::parse(&row.get::<_, String>(3)?).map_err(damaged)?,
                    amount_minor: row.get(4)?,
                });
            }
        }
        Ok(moves)
    }

    /// All rates of some currencies.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn rates(&self, currencies: &BTreeSet<Currency>) -> Result<RateTable, StoreError> {
        let mut table = RateTable::default();
        let mut statement =
            self.connection().prepare_cached("SELECT state FROM office WHERE id BETWEEN ?1 || ':' AND ?1 || ';'")?;
        for currency in currencies {
            let mut rows = statement.query([format!("rate:{currency}")])?;
            while let Some(row) = rows.next()? {
                match serde_json::from_str(row.get_ref(0)?.as_str().map_err(rusqlite::Error::from)?)? {
                    OfficeRecord::ExchangeRate(rate) => table.insert(&rate),
                    _ => return Err(StoreError::Damaged(format!("a rate of {currency} is another record"))),
                }
            }
        }
        Ok(table)
    }
}

fn damaged(reject: stockmesh_types::Reject) -> StoreError {
    StoreError::Damaged(reject.message)
}
