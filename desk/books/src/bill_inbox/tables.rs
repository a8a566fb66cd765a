//! The documents and their files.

use desk_supply::purchases::supplier_portal::Upload;
use kit::store::{Connection, Stop, StoreError, audit, columns, from_row, params, to_json};
use stockmesh_office_proto::v1::{BillDocument, BillDocumentState as State};
use stockmesh_proto::feed::v1::SupplierInvoiceReceived;
use stockmesh_types::{Principal, Reason, Reject};

use super::reader::Extraction;
use super::texts as say;

pub const MIGRATIONS: &[&str] = &["
-- The fields of stockmesh.office.v1.BillDocument.
CREATE TABLE bill_document (
    document_id TEXT PRIMARY KEY,
    state INTEGER NOT NULL,            -- 1 waiting, 2 entered, 3 discarded
    file_name TEXT NOT NULL,
    received_time_ms INTEGER NOT NULL,
    uploaded_by TEXT NOT NULL,
    supplier_id TEXT NOT NULL,
    invoice_number TEXT NOT NULL,
    invoice_date TEXT NOT NULL,
    purchase_order_id TEXT NOT NULL,
    currency_code TEXT NOT NULL,
    total_minor INTEGER NOT NULL,
    invoice_id TEXT NOT NULL,
    read_error TEXT NOT NULL,
    discard_reason TEXT NOT NULL
) STRICT;
CREATE INDEX bill_document_by_time ON bill_document (received_time_ms, document_id);
CREATE INDEX bill_document_by_state ON bill_document (state, received_time_ms, document_id);
CREATE INDEX bill_document_by_supplier ON bill_document (supplier_id, received_time_ms);
CREATE INDEX bill_document_by_order ON bill_document (purchase_order_id, received_time_ms);
CREATE TABLE bill_file (
    document_id TEXT PRIMARY KEY,
    extraction TEXT NOT NULL,          -- JSON
    content BLOB NOT NULL
) STRICT;
"];

from_row! { BillDocument {
    document_id, state, file_name, received_time_ms, uploaded_by, supplier_id, invoice_number, invoice_date, purchase_order_id, currency_code,
    total_minor, invoice_id, read_error, discard_reason,
} }

fn unknown() -> Reject {
    Reject::new(Reason::UnknownDocument, say::NO_DOCUMENT)
}

pub fn find(connection: &Connection, id: &str) -> Result<Option<BillDocument>, StoreError> {
    connection.optional("SELECT * FROM bill_document WHERE document_id = ?1", params![id])
}

pub fn get(connection: &Connection, id: &str) -> Result<BillDocument, Stop> {
    Ok(find(connection, id)?.ok_or_else(unknown)?)
}

pub fn extraction(connection: &Connection, id: &str) -> Result<Extraction, Stop> {
    let sql = "SELECT extraction FROM bill_file WHERE document_id = ?1";
    Ok(connection.optional_with(sql, params![id], |row| row.json("extraction"))?.ok_or_else(unknown)?)
}

pub fn content(connection: &Connection, id: &str) -> Result<Vec<u8>, Stop> {
    let sql = "SELECT content FROM bill_file WHERE document_id = ?1";
    Ok(connection.optional_with(sql, params![id], |row| row.get("content"))?.ok_or_else(unknown)?)
}

pub fn count_waiting(connection: &Connection) -> Result<i64, StoreError> {
    connection.one("SELECT count(*) FROM bill_document WHERE state = 1", params![])
}

pub fn of_order(connection: &Connection, order_id: &str) -> Result<Vec<BillDocument>, StoreError> {
    connection
        .all("SELECT * FROM bill_document WHERE purchase_order_id = ?1 ORDER BY received_time_ms", params![order_id])
}

/// A supplier's latest documents.
pub fn of_supplier(connection: &Connection, supplier_id: &str) -> Result<Vec<BillDocument>, StoreError> {
    connection.all(
        "SELECT * FROM bill_document WHERE supplier_id = ?1 ORDER BY received_time_ms DESC LIMIT 500",
        params![supplier_id],
    )
}

pub fn supplier_uploads(connection: &Connection, order_id: &str) -> Result<Vec<Upload>, StoreError> {
    let own = of_order(connection, order_id)?.into_iter().filter(|document| document.uploaded_by.is_empty());
    Ok(own.map(|document| Upload { file_name: document.file_name, received_ms: document.received_time_ms }).collect())
}

fn put(connection: &Connection, document: &BillDocument) -> Result<(), StoreError> {
    let row = columns! {
        document_id: document.document_id, state: document.state, file_name: document.file_name, received_time_ms: document.received_time_ms,
        uploaded_by: document.uploaded_by, supplier_id: document.supplier_id, invoice_number: document.invoice_number,
        invoice_date: document.invoice_date, purchase_order_id: document.purchase_order_id, currency_code: document.currency_code,
        total_minor: document.total_minor, invoice_id: document.invoice_id, read_error: document.read_error, discard_reason: document.discard_reason,
    };
    connection.upsert("bill_document", &["document_id"], row)
}

pub fn insert(
    connection: &Connection,
    document: &BillDocument,
    extraction: &Extraction,
    content: &[u8],
) -> Result<(), StoreError> {
    put(connection, document)?;
    connection
        .insert("bill_file", columns! { document_id: document.document_id, extraction: to_json(extraction)?, content })
}

/// Follows finance, even if somebody discarded the document meanwhile.
pub fn mark_entered(connection: &Connection, id: &str, bill: SupplierInvoiceReceived) -> Result<BillDocument, Stop> {
    let old = get(connection, id)?;
    if old.invoice_id != bill.invoice_id {
        return Ok(old);
    }
    // A supplier's upload stays with its order, whose page lists it.
    let mut orders = bill.lines.into_iter().map(|line| line.purchase_order);
    let order = orders.find(|id| !id.is_empty() && !old.uploaded_by.is_empty());
    let document = BillDocument {
        state: State::Entered.into(),
        supplier_id: bill.supplier,
        invoice_number: bill.invoice_number,
        invoice_date: bill.invoice_date,
        purchase_order_id: order.unwrap_or(old.purchase_order_id),
        currency_code: bill.currency_code,
        total_minor: if bill.credit_note { -bill.total_minor } else { bill.total_minor },
        discard_reason: String::new(),
        ..old
    };
    put(connection, &document)?;
    Ok(document)
}

pub fn discard(connection: &Connection, by: &Principal, id: &str, discard_reason: String) -> Result<(), Stop> {
    let old = get(connection, id)?;
    match old.state() {
        State::Entered => Err(Reject::new(Reason::InvoiceDecided, say::ALREADY_ENTERED).into()),
        State::Discarded => Ok(()),
        State::Waiting | State::Unspecified => {
            put(connection, &BillDocument { state: State::Discarded.into(), discard_reason, ..old })?;
            Ok(audit::record(connection, by, "bill_document.discard", id)?)
        }
    }
}

/// Returns a document to the inbox, unless it has changed since it was `seen`. Finance keeps a rejected bill, so its successor needs a new id.
pub fn reopen(connection: &Connection, by: &Principal, mut seen: BillDocument) -> Result<(), Stop> {
    if seen.state() == State::Waiting || get(connection, &seen.document_id)? != seen {
        return Ok(());
    }
    if let Some((stem, attempt)) = seen.invoice_id.rsplit_once('-').filter(|_| seen.state() == State::Entered) {
        seen.invoice_id = format!("{stem}-{}", attempt.parse().unwrap_or(0_u64) + 1);
    }
    audit::record(connection, by, "bill_document.reopen", &seen.document_id)?;
    Ok(put(connection, &BillDocument { state: State::Waiting.into(), discard_reason: String::new(), ..seen })?)
}
