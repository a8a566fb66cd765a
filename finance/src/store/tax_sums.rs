//! Reads the sums of a month's tax lines.

use std::collections::BTreeMap;

use rusqlite::params;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::taxes::TaxKind;
use stockmesh_finance_core::vat::sorting::Line;

use super::read::{Reader, currency};
use super::tax_lines::{TaxGroup, TaxLine};
use super::values::{StoreError, signed};

/// Tax lines with their entries.
pub(super) const TAX_LINES: &str = "tax_line AS t CROSS JOIN entry ON entry.number = t.entry";

/// The destination that a row of `sale` had at the entry `t.entry`. No later change of address alters it.
macro_rules! destination {
    () => {
        "coalesce((SELECT value ->> 1 FROM json_each(sale.state, '$.earlier_destinations') WHERE value ->> 0 >= t.entry \
         ORDER BY key LIMIT 1), sale.state ->> 'destination', '')"
    };
}
pub(super) const DESTINATION: &str = destination!();

/// The columns of `tax_sum` from `kind` to `destination`, for a row of [`TAX_LINES`].
pub(super) const TAX_DIMENSIONS: &str = concat!(
    "kind, jurisdiction, rate_ppm, t.currency, channel, node, iif(line < 0, '', rule), \
     iif(rate_ppm <> 0 OR rule GLOB 'counter.*', '', coalesce((SELECT ",
    destination!(),
    " FROM sale WHERE id = 'order:' || order_id), ''))"
);

/// Lines that differ only in their entries and orders.
pub(crate) struct TaxSum {
    /// Their total, without an entry or an order, dated on the month's last day.
    pub total: TaxLine,
    /// The country of their orders; empty: none is known, or their rate is not 0.
    pub destination: String,
}

impl Reader {
    /// The sums of an entity's lines of one month, up to an entry.
    pub(crate) fn tax_sums(
        &self,
        entity: &str,
        month: Period,
        until: u64,
    ) -> Result<BTreeMap<TaxGroup, Vec<TaxSum>>, StoreError> {
        const COLUMNS: &str = "kind, jurisdiction, rate_ppm, currency, channel, node, rule, destination";
        let mut select = self.connection().prepare_cached(&format!(
            "SELECT {COLUMNS}, sum(base_minor), sum(tax_minor) FROM ( \
             SELECT {COLUMNS}, base_minor, tax_minor, lines FROM tax_sum WHERE entity = ?1 AND period = ?2 UNION ALL \
             SELECT {TAX_DIMENSIONS}, -base_minor, -tax_minor, -1 FROM {TAX_LINES} WHERE t.entity = ?1 AND period = ?2 AND t.entry > ?3) \
             GROUP BY {COLUMNS} HAVING sum(lines) > 0"
        ))?;
        let mut rows = select.query(params![entity, month.to_string(), signed(until)])?;
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        while let Some(row) = rows.next()? {
            let word: String = row.get(0)?;
            let kind = TaxKind::from_word(&word)
                .ok_or_else(|| StoreError::Damaged(format!("{month} has a tax sum of kind {word:?}")))?;
            let currency = currency(&row.get::<_, String>(3)?)?;
            let group = TaxGroup { kind, jurisdiction: row.get(1)?, rate_ppm: row.get(2)?, currency };
            let line = Line {
                entry: 0,
                rule: row.get(6)?,
                period: month,
                kind,
                jurisdiction: group.jurisdiction.clone(),
                rate_ppm: group.rate_ppm,
                channel: row.get(4)?,
                order_id: String::new(),
                node: row.get(5)?,
            };
            let (place, date) = ((month, 0, 0), month.last_day());
            let total = TaxLine { line, place, date, currency, base_minor: row.get(8)?, tax_minor: row.get(9)? };
            groups.entry(group).or_default().push(TaxSum { total, destination: row.get(7)? });
        }
        Ok(groups)
    }
}
