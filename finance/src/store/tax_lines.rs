//! The tax ledger by entry, and the lookups that sort its lines into a VAT return.

use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow;

use rusqlite::{Connection, OptionalExtension, params};
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::records::counter_key;
use stockmesh_finance_core::records::order_key;
use stockmesh_finance_core::taxes::{TaxKey, TaxKind, TaxLineKey, TaxSums};
use stockmesh_finance_core::vat::sorting::Line;
use stockmesh_types::{BusinessDate, Currency};

use super::read::{Reader, currency};
use super::tax_sums::DESTINATION;
use super::values::{StoreError, signed, unsigned};

/// The rows of `tax_period`, less those of `tax_line`.
const UNEXPLAINED: &str = "\
SELECT entity, period, currency, kind, jurisdiction, rate_ppm, channel, sum(base_minor) AS base_minor, sum(tax_minor) AS tax_minor
FROM (SELECT entity, period, currency, kind, jurisdiction, rate_ppm, channel, base_minor, tax_minor FROM tax_period
      UNION ALL SELECT entity, period, currency, kind, jurisdiction, rate_ppm, channel, -base_minor, -tax_minor FROM tax_line)
GROUP BY 1, 2, 3, 4, 5, 6, 7 HAVING sum(base_minor) <> 0 OR sum(tax_minor) <> 0";

/// Position of a line among an entity's: month, entry, line.
pub type TaxLinePlace = (Period, u64, i64);

/// A stored line of the tax ledger.
#[derive(Clone, Debug)]
pub struct TaxLine {
    /// Its dimensions.
    pub line: Line,
    /// Its position.
    pub place: TaxLinePlace,
    /// Posting date.
    pub date: BusinessDate,
    /// Currency.
    pub currency: Currency,
    /// Value without tax, minor units.
    pub base_minor: i64,
    /// Tax, minor units.
    pub tax_minor: i64,
}

/// The lines of a month that an index keeps together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TaxGroup {
    pub kind: TaxKind,
    pub jurisdiction: String,
    pub rate_ppm: u32,
    pub currency: Currency,
}

/// Lines that are read at a time.
const CHUNK: usize = 256;

/// Creates the table, and sums up what a release without it has posted.
pub(super) fn create(connection: &Connection) -> Result<(), StoreError> {
    let transaction = connection.unchecked_transaction()?;
    transaction.execute_batch(include_str!("schema_tax_lines.sql"))?;
    let is_behind = "SELECT head_number > (SELECT entry FROM tax_line_end) FROM meta";
    if transaction.query_row(is_behind, [], |row| row.get(0))? {
        transaction.execute_batch(&format!(
            "INSERT INTO tax_line SELECT entity, period, (SELECT head_number FROM meta), -row_number() OVER (), currency, kind, \
             jurisdiction, rate_ppm, channel, '', '', base_minor, tax_minor FROM ({UNEXPLAINED}); \
             UPDATE tax_line_end SET entry = (SELECT head_number FROM meta);"
        ))?;
    }
    Ok(transaction.commit()?)
}

/// Writes the lines of a batch whose last entry is `head`.
pub(super) fn write(
    connection: &Connection,
    lines: &BTreeMap<TaxLineKey, TaxSums>,
    head: u64,
) -> Result<(), StoreError> {
    let mut insert = connection
        .prepare_cached("INSERT INTO tax_line VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13)")?;
    let mut last = (0, 0_i64);
    for (TaxLineKey { entry, key, order_id, node }, sums) in lines {
        let TaxKey { entity, currency, period, kind, jurisdiction, rate_ppm, channel } = key;
        last = (*entry, if last.0 == *entry { last.1 + 1 } else { 0 });
        let (period, entry, currency, kind) = (period.to_string(), signed(*entry), currency.code(), kind.word());
        let (line, TaxSums { base_minor, tax_minor, lines: _ }) = (last.1, sums);
        insert.execute(params![
            entity,
            period,
            entry,
            line,
            currency,
            kind,
            jurisdiction,
            rate_ppm,
            channel,
            order_id,
            node,
            base_minor,
            tax_minor
        ])?;
    }
    connection.prepare_cached("UPDATE tax_line_end SET entry = ?1 WHERE entry <> ?1")?.execute([signed(head)])?;
    Ok(())
}

fn period(text: &str) -> Result<Period, StoreError> {
    Period::parse(text).map_err(|reject| StoreError::Damaged(reject.message))
}

impl Reader {
    /// Rows of the tax ledger that differ from the sum of their lines, for people. A file that this release has not opened yet has no lines.
    pub(super) fn unexplained_taxes(&self) -> Result<Vec<String>, StoreError> {
        let connection = self.connection();
        let is_kept = "SELECT head_number = (SELECT entry FROM tax_line_end) FROM meta";
        if !connection.table_exists(None::<&str>, "tax_line_end")?
            || !connection.query_row(is_kept, [], |row| row.get(0))?
        {
            return Ok(Vec::new());
        }
        let mut select = connection.prepare(&format!(
            "SELECT format('%s of %s in %s differ from their lines by %d and %d minor units', kind, entity, period, base_minor, \
             tax_minor) FROM ({UNEXPLAINED})"
        ))?;
        Ok(select.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?)
    }

    /// Visits an entity's lines of one month in their order: those after a position, up to an entry, of some groups or else of all.
    pub(crate) fn visit_tax_lines(
        &self,
        entity: &str,
        (after, until): (TaxLinePlace, u64),
        groups: Option<&[TaxGroup]>,
        visit: &mut impl FnMut(TaxLine) -> Result<ControlFlow<()>, StoreError>,
    ) -> Result<ControlFlow<()>, StoreError> {
        let mut queues = Vec::new();
        for group in groups.map_or(vec![None], |groups| groups.iter().map(Some).collect()) {
            queues.push((group, self.tax_lines(entity, (after, until), group)?));
        }
        loop {
            let waiting = queues.iter_mut().filter(|(_, queue)| !queue.is_empty());
            let first = waiting.min_by_key(|(_, queue)| queue[0].place);
            let Some((line, group, queue)) = first.and_then(|(group, queue)| Some((queue.pop_front()?, *group, queue)))
            else {
                return Ok(ControlFlow::Continue(()));
            };
            if queue.is_empty() {
                *queue = self.tax_lines(entity, (line.place, until), group)?;
            }
            if visit(line)?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
    }

    /// The next lines of one month.
    fn tax_lines(
        &self,
        entity: &str,
        ((month, entry, line), until): (TaxLinePlace, u64),
        group: Option<&TaxGroup>,
    ) -> Result<VecDeque<TaxLine>, StoreError> {
        let (index, of_group) = match group {
            None => ("", "coalesce(?6, ?7, ?8, ?9) IS NULL"),
            Some(_) => (
                "INDEXED BY tax_line_by_group",
                "line < 1 << 32 AND kind = ?6 AND jurisdiction = ?7 AND rate_ppm = ?8 AND t.currency = ?9",
            ),
        };
        let mut select = self.connection().prepare_cached(&format!(
            "SELECT t.entry, line, rule, posting_date, kind, jurisdiction, rate_ppm, channel, order_id, node, t.currency, \
             base_minor, tax_minor FROM tax_line AS t {index} CROSS JOIN entry ON entry.number = t.entry \
             WHERE t.entity = ?1 AND period = ?2 AND {of_group} AND (t.entry, line) > (?3, ?4) AND t.entry <= ?5 \
             ORDER BY t.entry, line LIMIT {CHUNK}"
        ))?;
        let mut rows = select.query(params![
            entity,
            month.to_string(),
            signed(entry),
            line,
            signed(until),
            group.map(|group| group.kind.word()),
            group.map(|group| &group.jurisdiction),
            group.map(|group| group.rate_ppm),
            group.map(|group| group.currency.code()),
        ])?;
        let mut lines = VecDeque::new();
        while let Some(row) = rows.next()? {
            let (entry, number, kind, date): (u64, i64, String, String) =
                (unsigned(row.get(0)?), row.get(1)?, row.get(4)?, row.get(3)?);
            let damaged = || StoreError::Damaged(format!("entry {entry} has a tax line of kind {kind:?} on {date:?}"));
            let is_sum = number < 0;
            let line = Line {
                entry: if is_sum { 0 } else { entry },
                rule: if is_sum { String::new() } else { row.get(2)? },
                period: month,
                kind: TaxKind::from_word(&kind).ok_or_else(damaged)?,
                jurisdiction: row.get(5)?,
                rate_ppm: row.get(6)?,
                channel: row.get(7)?,
                order_id: row.get(8)?,
                node: row.get(9)?,
            };
            let date = if is_sum { month.last_day() } else { BusinessDate::parse(&date).map_err(|_| damaged())? };
            let (currency, place) = (currency(&row.get::<_, String>(10)?)?, (month, entry, number));
            lines.push_back(TaxLine { line, place, date, currency, base_minor: row.get(11)?, tax_minor: row.get(12)? });
        }
        Ok(lines)
    }

    /// The destination that a line's order had then, and its customer; `None`: the books have no such order.
    pub(crate) fn order_recipient(&self, line: &Line) -> Result<Option<(String, String)>, StoreError> {
        let mut select = self.connection().prepare_cached(&format!(
            "SELECT {DESTINATION}, coalesce(state ->> 'customer', '') FROM sale, (SELECT ?2 AS entry) AS t WHERE id = ?1"
        ))?;
        let key = params![order_key(&line.order_id), signed(line.entry)];
        Ok(select.query_row(key, |row| Ok((row.get(0)?, row.get(1)?))).optional()?)
    }

    /// An order's tax of one jurisdiction by month, up to an entry, with a node that supplied in that month; empty: none did.
    pub(crate) fn order_taxes(&self, entity: &str, line: &Line) -> Result<Vec<(Period, i64, String)>, StoreError> {
        let mut select = self.connection().prepare_cached(
            "SELECT period, sum(tax_minor), max(iif(kind = 'supplies', node, '')) FROM order_entry AS o \
             CROSS JOIN entry ON entry.number = o.entry \
             CROSS JOIN tax_line AS t ON t.entity = ?1 AND period = substr(posting_date, 1, 7) AND t.entry = o.entry \
             WHERE o.order_id = ?2 AND o.entry < ?4 AND t.order_id = ?2 AND jurisdiction = ?3 GROUP BY 1 ORDER BY 1",
        )?;
        let mut rows = select.query(params![entity, line.order_id, line.jurisdiction, signed(line.entry)])?;
        let mut months = Vec::new();
        while let Some(row) = rows.next()? {
            months.push((period(&row.get::<_, String>(0)?)?, row.get(1)?, row.get(2)?));
        }
        Ok(months)
    }

    /// The day on which an order's last supply was posted; for a debt from before these books, that of its first entry.
    pub(crate) fn supply_day(&self, order_id: &str) -> Result<Option<BusinessDate>, StoreError> {
        let mut select = self.connection().prepare_cached(
            "SELECT coalesce(max(iif(rule GLOB 'shipment.revenue/*', posting_date, NULL)), min(posting_date)) \
             FROM order_entry CROSS JOIN entry ON entry.number = order_entry.entry WHERE order_id = ?1",
        )?;
        let day: Option<String> = select.query_row([order_id], |row| row.get(0))?;
        day.as_deref().map(super::read::date).transpose()
    }

    /// The accounts of an entry.
    pub(crate) fn accounts_of_entry(&self, entry: u64) -> Result<Vec<String>, StoreError> {
        let sql = "SELECT name FROM posting CROSS JOIN account ON account.id = posting.account WHERE entry = ?1";
        let mut select = self.connection().prepare_cached(sql)?;
        Ok(select.query_map([signed(entry)], |row| row.get(0))?.collect::<Result<_, _>>()?)
    }

    pub(crate) fn description_of_entry(&self, entry: u64) -> Result<String, StoreError> {
        let mut select = self.connection().prepare_cached("SELECT description FROM entry WHERE number = ?1")?;
        Ok(select.query_row([signed(entry)], |row| row.get(0)).optional()?.unwrap_or_default())
    }

    /// The id of a site's till sale, by that id or by the number on its receipt: `3-0042` for `till-1.3-0042.k7fq`. `None`: none or several fit.
    pub(crate) fn till_sale_id(&self, node: &str, text: &str) -> Result<Option<String>, StoreError> {
        let site = counter_key(node, "");
        let mut select =
            self.connection().prepare_cached("SELECT id FROM sale WHERE id >= ?1 AND id < ?2 ORDER BY id LIMIT 2")?;
        let mut between = |from: &str, to: &str| -> Result<Vec<String>, StoreError> {
            Ok(select.query_map([from, to], |row| row.get(0))?.collect::<Result<_, _>>()?)
        };
        if !between(&format!("{site}{text}"), &format!("{site}{text}!"))?.is_empty() {
            return Ok(Some(text.to_owned()));
        }
        // From one drawer to the next, without reading their sales: a slash follows the dot.
        let (mut found, mut from) = (Vec::new(), site.clone());
        while let Some(id) = between(&from, &format!("{site}~"))?.into_iter().next() {
            let drawer = &id[..id[site.len()..].find('.').map_or(id.len(), |at| site.len() + at)];
            found.extend(between(&format!("{drawer}.{text}."), &format!("{drawer}.{text}/"))?);
            from = format!("{drawer}{}", if drawer == id { "!" } else { "/" });
        }
        Ok(found.pop().filter(|_| found.is_empty()).map(|id| id[site.len()..].to_owned()))
    }

    /// The last entry of a sale's revenue, and its day of supply. `node` is the site of a till sale, and else empty.
    pub(crate) fn last_supply(&self, sale_id: &str, node: &str) -> Result<Option<(u64, String)>, StoreError> {
        let mut select = self.connection().prepare_cached(
            "SELECT number, effective_date FROM order_entry CROSS JOIN entry ON entry.number = order_entry.entry \
             WHERE order_id = ?1 AND rule GLOB iif(?2 = '', 'shipment.revenue/*', 'counter.revenue/*') \
             AND (?2 = '' OR EXISTS (SELECT 1 FROM posting WHERE posting.entry = number AND node = ?2)) ORDER BY number DESC LIMIT 1",
        )?;
        Ok(select.query_row([sale_id, node], |row| Ok((unsigned(row.get(0)?), row.get(1)?))).optional()?)
    }
}
