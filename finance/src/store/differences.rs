//! Office documents with discrepancies that wait for a person.

use rusqlite::params;
use stockmesh_finance_core::records::OfficeRecord;

use super::Reader;
use super::values::{StoreError, signed};

impl Reader {
    /// Documents of a kind with an open difference, earliest first. Posted invoices that are merely unpaid don't count.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn differing(&self, kind: &str, size: usize) -> Result<Vec<OfficeRecord>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT state FROM office WHERE kind = ?1 AND open = 1 AND coalesce(state ->> 'state', 'blocked') = 'blocked' \
             ORDER BY seq, id LIMIT ?2",
        )?;
        let mut rows = statement.query(params![kind, signed(size as u64)])?;
        let mut found = Vec::new();
        while let Some(row) = rows.next()? {
            found.push(serde_json::from_str(&row.get::<_, String>(0)?)?);
        }
        Ok(found)
    }
}
