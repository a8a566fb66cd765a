//! Queries on stored books, for their comparison with recomputed ones.

use std::collections::BTreeMap;

use rusqlite::params;

use super::read::{Reader, limit};
use super::values::StoreError;

/// Records that have an id.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    Issues,
    Returns,
    Passages,
}

/// Entity, currency code, sales channel, item.
pub(crate) type FeeKey = (String, String, String, String);

impl Reader {
    /// Ids of records after `after`, in order.
    pub(crate) fn ids_after(&self, kind: Kind, after: &str, size: usize) -> Result<Vec<String>, StoreError> {
        let table = match kind {
            Kind::Issues => "issue",
            Kind::Returns => "customer_return",
            Kind::Passages => "passage",
        };
        let sql = format!("SELECT id FROM {table} WHERE id > ?1 ORDER BY id LIMIT ?2");
        let mut statement = self.connection().prepare_cached(&sql)?;
        let rows = statement.query_map(params![after, limit(size) - 1], |row| row.get(0))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Whether a document was posted.
    pub(crate) fn has_document(&self, key: &str) -> Result<bool, StoreError> {
        let known = "SELECT EXISTS (SELECT 1 FROM document WHERE key = ?1)";
        Ok(self.connection().query_row(known, [key], |row| row.get(0))?)
    }

    /// Whether a supplier's bill or credit changed the cost of goods, or a refund booked a fee. These are the only cases that earlier releases valued
    /// differently.
    pub(crate) fn has_late_amounts(&self) -> Result<bool, StoreError> {
        let late = "SELECT EXISTS (SELECT 1 FROM entry JOIN posting ON posting.entry = entry.number \
                    JOIN account ON account.id = posting.account \
                    WHERE rule IN ('invoice.matched/1', 'invoice.converted/1', 'supplier.credited/1', 'refund.fee/1') \
                    AND (account.name LIKE 'Assets:Inventory:%' OR account.name LIKE 'Assets:InTransit:%' \
                    OR account.name = 'Expenses:CostOfGoodsSold' OR account.name LIKE 'Income:RestockingFees:%'))";
        Ok(self.connection().query_row(late, [], |row| row.get(0))?)
    }

    /// Restocking fees in minor units. With `corrected`, later corrections are included.
    pub(crate) fn restocking_fees(&self, corrected: bool) -> Result<BTreeMap<FeeKey, i64>, StoreError> {
        let mut statement = self.connection().prepare(
            "SELECT entry.entity, entry.currency, channel, item, -sum(amount_minor) FROM entry \
             JOIN posting ON posting.entry = entry.number JOIN account ON account.id = posting.account \
             WHERE (rule = 'refund.fee/1' OR (?1 AND rule = 'books.fee-corrected/1')) \
             AND account.name LIKE 'Income:RestockingFees:%' GROUP BY 1, 2, 3, 4",
        )?;
        let rows = statement
            .query_map([corrected], |row| Ok(((row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?), row.get(4)?)))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }
}
