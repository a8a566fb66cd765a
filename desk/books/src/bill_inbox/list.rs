//! The inbox and its upload, as a page and as methods, and the bills of one purchase order.

use std::sync::Arc;

use desk_supply::purchases::supplier_portal::NewDocument;
use desk_supply::suppliers;
use kit::Desk;
use kit::grpc::{self, Context, refused, reply};
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::request::{Visitor, address};
use kit::web::upload::Upload;
use kit::web::{
    Batch, Cell, Column, Editor, Field, Head, List, Reply, Selection, Table, Tone, badge, card_with, export_menu,
    link_row, more,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::bill_inbox_service_server::BillInboxService;
use stockmesh_office_proto::v1::{
    BillDocument, BillDocumentState as State, ListBillDocumentsRequest, ListBillDocumentsResponse, Purchase,
    UploadBillDocumentRequest, UploadBillDocumentResponse,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::page::page_size;
use stockmesh_types::{PartyId, Reject};
use tonic::Request;

use super::intake::receive;
use super::{ADDRESS, READ, UPLOAD, link, tables, texts as say};
use crate::bookkeeping::{Bill, ENTER_BILL, NEW_BILL};

/// Finance can't list bills by order, so this many of the supplier's are searched.
const LATEST_BILLS: i32 = 500;
const FILE: Field = Field::upload("file", say::FILE, ".pdf").hint(say::FILE_HINT);
const LIST: List = List {
    views: &[
        ("waiting", say::TO_REVIEW, "state = 1"),
        ("entered", say::ENTERED, "state = 2"),
        ("discarded", say::DISCARDED, "state = 3"),
    ],
    filters: &[(
        Field::search("q", say::SEARCH),
        "lower(file_name || ' ' || replace(supplier_id, '-', ' ') || ' ' || invoice_number || ' ' || purchase_order_id) LIKE ? ESCAPE '!'",
    )],
    empty: say::EMPTY,
};

struct Row {
    document: BillDocument,
    supplier: String,
}

pub fn status(document: &BillDocument) -> Html {
    match document.state() {
        State::Waiting | State::Unspecified => badge(Tone::Care, say::TO_REVIEW),
        State::Entered => badge(Tone::Fine, say::ENTERED),
        State::Discarded => badge(Tone::Neutral, say::DISCARDED),
    }
}

pub fn bill_status(bill: &Bill) -> Html {
    let (tone, text) = bill.status();
    badge(tone, text)
}

async fn load(desk: &Desk, selection: Selection) -> Result<Batch<Row>, Reject> {
    let read = move |connection: &Connection| {
        selection.select(connection, "bill_document", &["document_id"], |row| {
            let document: BillDocument = row.read()?;
            Ok([Row { supplier: suppliers::name(connection, &document.supplier_id)?, document }])
        })
    };
    desk.readers.read(read).await
}

fn table() -> Table<'static, Row> {
    Table::<Row>::new()
        .column(Column::new(say::DOCUMENT, "file"), |Row { document, .. }| {
            let note = if document.read_error.is_empty() { document.discard_reason.as_str() } else { say::NOT_READ };
            Cell::text(&document.file_name).link(link(&document.document_id)).note(note)
        })
        .column(Column::new(say::SUPPLIER, "supplier"), |row| Cell::text(&row.supplier))
        .column(Column::new(say::NUMBER, "number"), |row| Cell::text(&row.document.invoice_number))
        .column(Column::new(say::DATE, "date"), |row| Cell::day(&row.document.invoice_date))
        .column(Column::new(say::PURCHASE_ORDER, "purchase_order"), |row| Cell::text(&row.document.purchase_order_id))
        .column(Column::new(say::UPLOADED, "uploaded").sort("received_time_ms"), |row| {
            Cell::time(row.document.received_time_ms)
        })
        .column(Column::export_only("currency"), |row| Cell::text(&row.document.currency_code))
        .column(Column::new(say::TOTAL, "total"), |row| match row.document.total_minor {
            0 => Cell::default(),
            minor => Cell::money(minor, &row.document.currency_code),
        })
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let list = LIST.open(&visitor, table())?.sorted_by("-uploaded")?;
    if list.is_export() {
        return list.export("bill-inbox", |selection| load(&visitor.desk, selection)).await;
    }
    let (batch, editor) = (load(&visitor.desk, list.selection()).await?, Editor::new(&visitor.locale));
    let form = editor.form(ADDRESS, html! { (editor.field(&FILE)) div { button.main { (say::UPLOAD) } } });
    let content = html! {
        @if visitor.client().may(UPLOAD) { div.card { div.body { (form) } } }
        (list.card(&batch, html! {}))
    };
    Ok(visitor.page(Head::new(say::INBOX).line(say::INBOX_LINE).actions(export_menu(&visitor)), content))
}

async fn store(
    desk: &Arc<Desk>,
    file_name: String,
    content: Vec<u8>,
    uploaded_by: String,
) -> Result<BillDocument, Reject> {
    let id = receive(desk, NewDocument { file_name, content, uploaded_by, ..NewDocument::default() }).await?;
    desk.readers.read(move |connection| tables::get(connection, &id)).await
}

pub async fn upload(visitor: Visitor, upload: Upload) -> Reply {
    visitor.may(UPLOAD)?;
    let (start_ms, by) = (now_ms(), visitor.credentials.caller.principal().id.clone());
    Ok(match store(&visitor.desk, upload.name, upload.file, by).await {
        Ok(document) => {
            let text = if document.received_time_ms < start_ms { say::UPLOADED_BEFORE } else { say::UPLOADED };
            visitor.finish(&link(&document.document_id), Ok(Flash::done(text)))
        }
        Err(reject) => visitor.finish(ADDRESS, Err(reject)),
    })
}

/// The bills of a purchase order, and its documents that wait. Empty for visitors who may not read the books.
pub async fn card(visitor: &Visitor, order: &Purchase) -> Result<Html, Reject> {
    let (client, id) = (visitor.client(), &order.purchase_order_id);
    if !order.is_placed || !client.may(READ) || visitor.desk.config.finance.is_empty() {
        return Ok(html! {});
    }
    let (order_id, supplier) = (id.clone(), order.supplier_id.clone());
    let read = move |connection: &Connection| {
        let references = match suppliers::resolve(connection, &supplier)? {
            Some(record) => suppliers::references(connection, &record.supplier_id)?,
            None => vec![supplier],
        };
        Ok((tables::of_order(connection, &order_id)?, references))
    };
    let (mut documents, references) = visitor.desk.readers.read(read).await?;
    documents.retain(|document| document.state() == State::Waiting);
    let (mut bills, mut is_complete) = (Vec::new(), true);
    for supplier in references.iter().filter(|reference| PartyId::new(reference).is_ok()) {
        match Bill::latest(&client, supplier, LATEST_BILLS).await {
            Ok(latest) => bills.extend(latest),
            Err(_) => is_complete = false,
        }
    }
    bills.retain(|bill| bill.document.lines.iter().any(|line| line.purchase_order == *id));
    let content = html! {
        ul.rows {
            @for document in &documents {
                (link_row(&link(&document.document_id), &document.file_name, visitor.locale.time(document.received_time_ms), status(document)))
            }
            @for bill in &bills {
                @let total = visitor.locale.money(bill.total_minor(), &bill.document.currency_code);
                (link_row(&bill.link(), &bill.document.invoice_number, total, bill_status(bill)))
            }
        }
        @if !is_complete { p.body.quiet { (say::BILLS_MISSING) } }
        @else if documents.is_empty() && bills.is_empty() { p.body.quiet { (say::NO_BILLS) } }
    };
    let enter =
        html! { @if client.may(ENTER_BILL) { (more(&address(NEW_BILL, &[("purchase_order", id)]), say::ENTER_BILL)) } };
    Ok(card_with(say::BILLS, enter, content))
}

pub struct Handlers(pub Context);

impl BillInboxService for Handlers {
    async fn upload_bill_document(
        &self,
        request: Request<UploadBillDocumentRequest>,
    ) -> grpc::Reply<UploadBillDocumentResponse> {
        let (by, UploadBillDocumentRequest { file_name, content }) = (self.0.by(&request)?, request.into_inner());
        reply(UploadBillDocumentResponse {
            document: Some(store(&self.0, file_name, content, by.id).await.map_err(refused)?),
        })
    }

    async fn list_bill_documents(
        &self,
        request: Request<ListBillDocumentsRequest>,
    ) -> grpc::Reply<ListBillDocumentsResponse> {
        let ListBillDocumentsRequest { page_size: size, page_token, state } = request.into_inner();
        let all = Selection::sorted_page(("received_time_ms", true), page_size(size).map_err(refused)?, page_token);
        let selection = if state == 0 { all } else { all.and("state = ?", &state) };
        let Batch { rows, next_page_token } = load(&self.0, selection).await.map_err(refused)?;
        reply(ListBillDocumentsResponse {
            documents: rows.into_iter().map(|row| row.document).collect(),
            next_page_token,
        })
    }
}
