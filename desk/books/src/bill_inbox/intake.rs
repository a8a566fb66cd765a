//! Takes a file in: reads it, finds its supplier and purchase order, and stores it once.

use std::sync::Arc;

use desk_base::launcher;
use desk_supply::purchases;
use desk_supply::purchases::supplier_portal::NewDocument;
use desk_supply::suppliers::{self, bank_accounts};
use kit::Desk;
use kit::keys::hex;
use kit::store::{Connection, Stop, StoreError};
use ring::digest::{SHA256, digest};
use stockmesh_bills::{Date, Kind, Party, ReadError, Reading, identify};
use stockmesh_office_proto::v1::{BillDocument, BillDocumentState as State, Purchase, Supplier};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use super::proposal::Terms;
use super::{reader, tables, texts as say};
use crate::bookkeeping::DOCUMENT_PREFIX;

pub const MAX_DOCUMENT_BYTES: usize = stockmesh_bills::MAX_BYTES;
/// Files from a supplier's page that may wait for one order.
const MAX_WAITING_UPLOADS: usize = 20;
/// A supplier's latest orders, whose numbers are looked for in the text.
const MAX_ORDERS: usize = 200;
const MAX_NAME_CHARS: usize = 200;

/// Our own companies, by the letterheads and the business settings.
pub(super) async fn ourselves(desk: &Desk) -> Result<Vec<Party>, Reject> {
    let letterheads = desk.readers.read(|connection| Ok(purchases::documents::letterheads(connection)?)).await?;
    let business = launcher::business(desk).await.ok().flatten().unwrap_or_default();
    let further = business.entities.into_iter().filter_map(|entity| entity.company);
    let companies = business.company.into_iter().chain(further).map(|one| Party {
        name: one.name,
        vat_number: one.vat_number,
        bank_account: one.iban,
        ..Party::default()
    });
    Ok(letterheads
        .into_iter()
        .map(|one| Party { name: one.name, vat_number: one.vat_number, ..Party::default() })
        .chain(companies)
        .collect())
}

/// The supplier that the text names.
pub(super) fn sender(
    connection: &Connection,
    reading: &Reading,
    ourselves: &[Party],
) -> Result<Option<Party>, StoreError> {
    let party = |id, name, vat_number| Party { id, name, vat_number, bank_account: String::new() };
    let mut known: Vec<Party> =
        suppliers::all(connection)?.into_iter().map(|one| party(one.supplier_id, one.name, one.vat_number)).collect();
    for account in &reading.bank_accounts {
        let holder = bank_accounts::supplier_with_iban(connection, account)?;
        if let Some(party) = known.iter_mut().find(|party| Some(&party.id) == holder.as_ref()) {
            party.bank_account.clone_from(account);
        }
    }
    Ok(identify(reading, &known, ourselves).cloned())
}

/// The labelled order, or else the only order of the supplier that the text mentions. A carrier's bill may quote another supplier's order.
fn order(
    connection: &Connection,
    reading: &Reading,
    supplier: Option<&Supplier>,
) -> Result<Option<Purchase>, StoreError> {
    let Some(Supplier { supplier_id, .. }) = supplier else { return Ok(None) };
    let labelled = purchases::find(connection, reading.purchase_order.as_deref().unwrap_or_default())?;
    let references = suppliers::references(connection, supplier_id)?;
    if let Some(order) = labelled.filter(|order| references.contains(&order.supplier_id)) {
        return Ok(Some(order));
    }
    let (text, mut orders) =
        (Terms::of(&reading.text), purchases::of_supplier(connection, supplier_id, 0, MAX_ORDERS)?);
    orders.retain(|order| {
        let id = &order.purchase_order_id;
        // Suppliers often quote the number without its prefix.
        id.strip_prefix("PO-").is_some_and(|number| reading.purchase_order.as_deref() == Some(number))
            || (id.contains(char::is_alphabetic) && text.contains(&Terms::of(id)))
    });
    Ok(orders.pop().filter(|_| orders.is_empty()))
}

/// Fills a document's fields from its reading. A supplier or order that it has stays.
pub(super) fn describe(
    connection: &Connection,
    mut document: BillDocument,
    reading: &Reading,
    ourselves: &[Party],
) -> Result<BillDocument, StoreError> {
    if document.supplier_id.is_empty() {
        document.supplier_id = sender(connection, reading, ourselves)?.unwrap_or_default().id;
    }
    let supplier = suppliers::resolve(connection, &document.supplier_id)?;
    let order = match document.purchase_order_id.as_str() {
        "" => order(connection, reading, supplier.as_ref())?,
        id => purchases::find(connection, id)?,
    };
    let (supplier, order) = (supplier.unwrap_or_default(), order.unwrap_or_default());
    let currencies = [reading.currency.clone().unwrap_or_default(), order.currency_code, supplier.currency_code];
    let currency_code = currencies.into_iter().find(|code| !code.is_empty()).unwrap_or(document.currency_code);
    let total_minor = reading.total.and_then(|total| total.minor(&currency_code)).unwrap_or(0);
    Ok(BillDocument {
        supplier_id: supplier.supplier_id,
        purchase_order_id: order.purchase_order_id,
        invoice_number: reading.number.clone().unwrap_or_default(),
        invoice_date: reading.date.as_ref().and_then(Date::certain).unwrap_or_default().to_owned(),
        total_minor: if reading.kind == Kind::CreditNote { -total_minor } else { total_minor },
        currency_code,
        ..document
    })
}

/// Whether the file is still to be stored. Refuses it if its supplier has sent too many.
fn is_new(connection: &Connection, document: &BillDocument) -> Result<bool, Stop> {
    if tables::find(connection, &document.document_id)?.is_some() {
        return Ok(false);
    }
    if document.uploaded_by.is_empty() {
        let others = tables::of_order(connection, &document.purchase_order_id)?;
        if others.iter().filter(|other| other.state() == State::Waiting).count() >= MAX_WAITING_UPLOADS {
            return Err(Reject::new(Reason::TooManyLines, say::too_many_uploads(MAX_WAITING_UPLOADS)).into());
        }
    }
    Ok(true)
}

/// Stores a PDF, and returns the document's id. The same file again gets the same id. Checks no role.
pub async fn receive(desk: &Arc<Desk>, new: NewDocument) -> Result<String, Reject> {
    let NewDocument { file_name, content, supplier, purchase_order, uploaded_by } = new;
    if content.len() > MAX_DOCUMENT_BYTES {
        return Err(Reject::new(Reason::BodyTooLarge, ReadError::TooLarge.to_string()).field("content"));
    }
    let id = hex(&digest(&SHA256, &content).as_ref()[..8]);
    let file_name: String =
        file_name.trim().chars().filter(|letter| !letter.is_control()).take(MAX_NAME_CHARS).collect();
    let mut document = BillDocument {
        document_id: id.clone(),
        state: State::Waiting.into(),
        file_name: if file_name.is_empty() { format!("{id}.pdf") } else { file_name },
        received_time_ms: now_ms(),
        uploaded_by,
        supplier_id: supplier,
        purchase_order_id: purchase_order,
        currency_code: desk.locale().currency().to_owned(),
        invoice_id: format!("{DOCUMENT_PREFIX}{id}-1"),
        ..BillDocument::default()
    };
    let unread = document.clone();
    if !desk.readers.read(move |connection| is_new(connection, &unread)).await? {
        return Ok(id);
    }
    let extraction = reader::read(&content).await?;
    document.read_error = extraction.error.map(|error| error.to_string()).unwrap_or_default();
    let (reading, ourselves) = (extraction.reading.clone(), ourselves(desk).await?);
    let document =
        desk.readers.read(move |connection| Ok(describe(connection, document, &reading, &ourselves)?)).await?;
    let store = move |connection: &Connection| {
        if is_new(connection, &document)? {
            tables::insert(connection, &document, &extraction, &content)?;
        }
        Ok(id)
    };
    desk.writer.run(store).await
}
