//! Narrow rows for invoices, credit notes, suppliers' invoices, payments, manual journals and bank records, so that lists and sums need not read the
//! documents.
//!
//! An index can't do that: `office` has no row ids, so SQLite reads the whole document for each row of an index on its JSON. A trigger keeps each
//! table, also while an earlier build writes the file. So the file's format stays the same.
//!
//! Must not know: gRPC, posting rules.

use rusqlite::{Connection, params};
use stockmesh_types::BusinessDate;

use super::office::{OfficeRow, office_row};
use super::read::{Page, Reader, date, limit};
use super::values::{StoreError, signed};

const TABLE: &str = "
CREATE TABLE document_summary (
    kind TEXT NOT NULL,                -- as in office: bill (to a customer), invoice (of a supplier), payment, journal
    seq INTEGER NOT NULL,
    id TEXT NOT NULL,
    number TEXT,                       -- of a bill or an invoice, in lower case
    party TEXT,                        -- customer or supplier
    entity TEXT,
    currency TEXT,
    state TEXT,                        -- null for a bill
    order_id TEXT,                     -- of a bill
    date TEXT,                         -- the due date of an invoice, else the document's date
    unpaid_minor INTEGER,              -- of an invoice
    PRIMARY KEY (kind, seq, id)
) STRICT, WITHOUT ROWID;
CREATE INDEX document_by_state ON document_summary (kind, state, seq, id) WHERE state IS NOT NULL;";

const KINDS: &str = "('bill', 'invoice', 'payment', 'journal')";

/// Summarises the documents that a condition selects.
const SUMMARISE: &str = "INSERT OR REPLACE INTO document_summary SELECT kind, seq, id, \
     lower(coalesce(state ->> 'invoice_number', (state ->> '$.issuer.prefix') || (state ->> 'number'))), \
     coalesce(state ->> 'customer', state ->> 'supplier'), state ->> 'entity', state ->> 'currency', \
     state ->> 'state', state ->> 'order_id', coalesce(state ->> 'due_date', state ->> 'date'), \
     (state ->> 'total_minor') - (state ->> 'paid_minor') FROM office WHERE";

const BANK_TABLE: &str = "
CREATE TABLE bank_summary (
    id TEXT PRIMARY KEY,               -- as in office, like the next three
    kind TEXT NOT NULL,                -- statement, payment, payout, voucher, exchange
    seq INTEGER NOT NULL,
    open INTEGER NOT NULL,
    name TEXT,                         -- the id that people gave it
    party TEXT,                        -- provider or supplier
    entity TEXT,
    bank TEXT,
    currency TEXT,
    date TEXT,                         -- the first day of a statement
    amount_minor INTEGER,              -- money in; null for a statement
    is_banked INTEGER,                 -- it is on a statement
    is_in_effect INTEGER               -- posted, and not withdrawn
) STRICT, WITHOUT ROWID;
CREATE INDEX bank_summary_by_date ON bank_summary (kind, is_banked, date);";

const BANK_KINDS: &str = "('statement', 'payment', 'payout', 'voucher', 'exchange')";

const SUMMARISE_BANK: &str = "INSERT OR REPLACE INTO bank_summary SELECT id, kind, seq, open, state ->> (kind || '_id'), \
     coalesce(state ->> 'provider', state ->> 'supplier', ''), state ->> 'entity', state ->> 'bank', state ->> 'currency', \
     coalesce(state ->> 'date', state ->> 'from_date'), \
     iif(kind = 'payment', -1, 1) * coalesce(state ->> 'total_minor', state ->> 'bank_minor'), \
     coalesce(state ->> 'statement_id', '') <> '', \
     coalesce(state ->> 'state', 'posted') = 'posted' AND state ->> 'withdrawal' IS NULL FROM office WHERE";

/// Adds the tables to a new file, or to an earlier build's file, and fills them atomically.
pub(super) fn create(connection: &Connection) -> Result<(), StoreError> {
    let transaction = connection.unchecked_transaction()?;
    for (name, trigger, table, kinds, summarise) in [
        ("document_summary", "office_summarised", TABLE, KINDS, SUMMARISE),
        ("bank_summary", "bank_summarised", BANK_TABLE, BANK_KINDS, SUMMARISE_BANK),
    ] {
        if !transaction.table_exists(None::<&str>, name)? {
            // Documents are written by `INSERT OR REPLACE`, keep their `seq`, and are never deleted.
            transaction.execute_batch(&format!(
                "{table} {summarise} kind IN {kinds}; \
                 CREATE TRIGGER {trigger} AFTER INSERT ON office WHEN new.kind IN {kinds} BEGIN {summarise} id = new.id; END;"
            ))?;
        }
    }
    Ok(transaction.commit()?)
}

/// Filter for documents; the default matches all. An empty text matches any value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DocumentFilter {
    /// Part of the document's number.
    pub number_contains: String,
    /// Customer or supplier.
    pub party: String,
    /// Legal entity.
    pub entity: String,
    /// Currency code.
    pub currency: String,
    /// State, as records store it: `payable`.
    pub state: &'static str,
    /// Order of a customer's invoice.
    pub order_id: String,
    /// First date: the due date of a supplier's invoice, else the document's date. A supplier's credit note is later than every date.
    pub from: Option<BusinessDate>,
    /// Last date.
    pub to: Option<BusinessDate>,
    /// List the latest first.
    pub newest_first: bool,
}

/// A supplier's invoice that is payable or blocked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnpaidInvoice {
    /// Legal entity.
    pub entity: String,
    /// Currency code.
    pub currency: String,
    /// Supplier.
    pub supplier: String,
    /// Day on which it is due.
    pub due: BusinessDate,
    /// It is not posted.
    pub is_blocked: bool,
    /// Total less posted payments, minor units; negative for a credit note.
    pub amount_minor: i64,
}

impl Reader {
    /// Matching documents of a kind that follow a position in the list. An empty id is the list's start.
    pub(super) fn documents(
        &self,
        kind: &str,
        after: &(u64, String),
        size: usize,
        wanted: &DocumentFilter,
    ) -> Result<Page<OfficeRow>, StoreError> {
        let DocumentFilter { number_contains, party, entity, currency, state, order_id, from, to, newest_first } =
            wanted;
        let (follows, direction) = if *newest_first { ("<", "DESC") } else { (">", "ASC") };
        let (index, in_state) =
            if state.is_empty() { ("", "?5 = ''") } else { ("INDEXED BY document_by_state", "summary.state = ?5") };
        let mut statement = self.connection().prepare_cached(&format!(
            "SELECT summary.seq, summary.id, office.state FROM document_summary AS summary {index} \
             CROSS JOIN office ON office.id = summary.id \
             WHERE summary.kind = ?1 AND (summary.seq, summary.id) {follows} (?2, ?3) AND {in_state} \
             AND (?6 = '' OR instr(number, ?6)) AND (?7 = '' OR party = ?7) AND (?8 = '' OR entity = ?8) \
             AND (?9 = '' OR currency = ?9) AND (?10 = '' OR order_id = ?10) \
             AND (?11 IS NULL OR date >= ?11 OR unpaid_minor < 0) \
             AND (?12 IS NULL OR (date <= ?12 AND coalesce(unpaid_minor, 0) >= 0)) \
             ORDER BY summary.seq {direction}, summary.id {direction} LIMIT ?4"
        ))?;
        let seq = if *newest_first && after.1.is_empty() { i64::MAX } else { signed(after.0) };
        let (number, most) = (number_contains.to_ascii_lowercase(), limit(size));
        let (from, to) = (from.map(|day| day.to_string()), to.map(|day| day.to_string()));
        let asked = params![kind, seq, after.1, most, state, number, party, entity, currency, order_id, from, to];
        let (mut rows, mut found) = (statement.query(asked)?, Vec::new());
        while let Some(row) = rows.next()? {
            found.push(office_row(row)?);
        }
        Ok(Page::of(found, size))
    }

    /// Suppliers' invoices that are payable or blocked: of one entity, or of all when it is empty.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn unpaid_invoices(&self, entity: &str) -> Result<Vec<UnpaidInvoice>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT entity, currency, party, date, state = 'blocked', unpaid_minor FROM document_summary \
             INDEXED BY document_by_state WHERE kind = 'invoice' AND state IS NOT NULL \
             AND state IN ('payable', 'blocked') AND ?1 IN ('', entity)",
        )?;
        let (mut rows, mut found) = (statement.query([entity])?, Vec::new());
        while let Some(row) = rows.next()? {
            found.push(UnpaidInvoice {
                entity: row.get(0)?,
                currency: row.get(1)?,
                supplier: row.get(2)?,
                due: date(&row.get::<_, String>(3)?)?,
                is_blocked: row.get(4)?,
                amount_minor: row.get(5)?,
            });
        }
        Ok(found)
    }
}
