//! Voucher queries that a period close needs.

use rusqlite::params;
use stockmesh_types::BusinessDate;

use super::values::StoreError;
use super::{Amounts, OpenItem, Reader};

/// Most vouchers that a checklist lists.
const MAX_NAMED: i64 = 100;

impl Reader {
    /// Vouchers of an entity that wait for a second person, dated up to a day.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn pending_vouchers(&self, entity: &str, until: BusinessDate) -> Result<Vec<OpenItem>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT 'voucher ' || (state ->> 'voucher_id') || ', recorded by ' || (state ->> 'recorded_by') || ': ' || \
             (state ->> 'reason'), (SELECT sum(line.value ->> 'amount_minor') FROM json_each(office.state, '$.lines') AS line), \
             state ->> 'currency' FROM office WHERE kind = 'voucher' AND open = 1 AND state ->> 'entity' = ?1 \
             AND state ->> 'date' <= ?2 ORDER BY seq LIMIT ?3",
        )?;
        let rows = statement.query_map(params![entity, until.to_string(), MAX_NAMED], |row| {
            Ok(OpenItem { what: row.get(0)?, amount_minor: row.get(1)?, currency: row.get(2)? })
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// An entity's liability for gift cards, loyalty points or expected returns, according to the records of that kind.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn estimate_records(&self, entity: &str, kind: &str) -> Result<Amounts, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT state ->> 'currency', sum(coalesce(state ->> 'refund_minor', (state ->> 'paid_minor') - \
             (state ->> 'earned_minor'))) FROM office WHERE kind = ?2 AND state ->> 'entity' = ?1 GROUP BY 1",
        )?;
        let rows = statement.query_map([entity, kind], |row| Ok((row.get(0)?, row.get(1)?)))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }
}
