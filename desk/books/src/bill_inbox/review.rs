//! The page of a document: the PDF beside its proposed bill, or beside its outcome.

use axum::http::HeaderValue;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY};
use axum::response::Response;
use desk_supply::suppliers;
use kit::store::{Connection, audit};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, Tone, action, attachment, card, link_row, notice, post_form};
use maud::{Html, html};
use stockmesh_office_proto::v1::{BillDocument, BillDocumentState as State, Supplier};
use stockmesh_proto::finance::v1::InvoiceState;
use stockmesh_types::{Reason, Reject};

use super::flags::{Check, Flag, flag};
use super::list::{bill_status, status};
use super::reader::Extraction;
use super::{ADDRESS, READ, UPLOAD, intake, link, proposal, tables, texts as say};
use crate::bookkeeping::{Bill, BillForm, DOCUMENT_ADDRESS, ENTER_BILL};

pub const FILE: &str = "/bill-inbox/file.pdf";
pub const DISCARD: &str = "/bill-inbox/discard";
pub const REOPEN: &str = "/bill-inbox/reopen";

/// The usual policies, except that this page may frame the file.
const PAGE_POLICY: &str = "default-src 'none'; style-src 'self'; img-src 'self'; frame-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'";
const FILE_POLICY: &str = "default-src 'none'; form-action 'none'; frame-ancestors 'self'; base-uri 'none'";

const ID: Field = Field::hidden("id");
const ORDER: Field = Field::text("order", say::PURCHASE_ORDER).optional();
const REASON: Field = Field::text("reason", say::REASON);
const CHECKED: Field = Field::checkbox("checked", say::CHECKED);
/// A form from before a rejection must not enter the next bill.
const BILL_ID: Field = Field::hidden("bill");

struct Review<'a> {
    visitor: &'a Visitor,
    document: BillDocument,
    extraction: Extraction,
    bill: Option<Bill>,
}

impl<'a> Review<'a> {
    /// Asks finance for the bill, whose entry a crash or a lost answer may have hidden from the desk.
    async fn load(visitor: &'a Visitor) -> Result<Self, Reject> {
        let (id, ourselves) = (visitor.query.get(ID.name).to_owned(), intake::ourselves(&visitor.desk).await?);
        let read = move |connection: &Connection| {
            let (mut document, extraction) = (tables::get(connection, &id)?, tables::extraction(connection, &id)?);
            // Its supplier may have been added since the upload.
            if document.state() == State::Waiting {
                document = intake::describe(connection, document, &extraction.reading, &ourselves)?;
            }
            Ok((document, extraction))
        };
        let (document, extraction) = visitor.desk.readers.read(read).await?;
        let mut review = Self { visitor, document, extraction, bill: None };
        match Bill::load(&visitor.client(), &review.document.invoice_id).await {
            Ok(bill) => review.follow(bill).await?,
            Err(reject) if reject.reason == Reason::UnknownInvoice => {}
            Err(reject) => return Err(reject),
        }
        Ok(review)
    }

    async fn follow(&mut self, bill: Bill) -> Result<(), Reject> {
        if self.document.state() != State::Entered {
            let (id, entered) = (self.document.document_id.clone(), bill.document.clone());
            self.document =
                self.visitor.desk.writer.run(move |connection| tables::mark_entered(connection, &id, entered)).await?;
        }
        self.bill = Some(bill);
        Ok(())
    }

    fn address(&self, path: &str) -> String {
        address(path, &[(ID.name, &self.document.document_id)])
    }

    fn is_in_books(&self) -> bool {
        self.bill.as_ref().is_some_and(|bill| bill.record.state() != InvoiceState::Rejected)
    }

    async fn flags(&self, supplier: Option<Supplier>) -> Result<Vec<Flag>, Reject> {
        let (locale, document, extraction) =
            (self.visitor.locale.clone(), self.document.clone(), self.extraction.clone());
        let check =
            Check { locale, document, extraction, supplier, ourselves: intake::ourselves(&self.visitor.desk).await? };
        self.visitor.desk.readers.read(move |connection| Ok(check.flags(connection)?)).await
    }

    fn page(&self, flags: &[Flag], beside: Html) -> Response {
        let (document, file) = (&self.document, self.address(FILE));
        let by = if document.uploaded_by.is_empty() { say::THE_SUPPLIER } else { &document.uploaded_by };
        let line = html! {
            (say::uploaded_by(by)) (self.visitor.locale.time(document.received_time_ms)) @if self.extraction.is_electronic { (say::ELECTRONIC) }
        };
        let download = html! { a.button href={ (file) "&download=yes" } download { (say::DOWNLOAD) } };
        let content = html! { div.review {
            div.stack { @for flag in flags { (flag) } (beside) }
            iframe title=(say::DOCUMENT) src={ (file) "#navpanes=0&view=FitH" } {}
        } };
        let mut page = self
            .visitor
            .page(Head::new(&document.file_name).badges(status(document)).line(line).actions(download), content);
        page.headers_mut().insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(PAGE_POLICY));
        page
    }

    async fn form_page(&self, form: &BillForm<'_>, flags: &[Flag]) -> Reply {
        let (document, editor) = (&self.document, &form.editor);
        let preview = form.preview(&form.send(document.invoice_id.clone(), None).await).await;
        let cards = form.cards().await?;
        let other = Editor::new(&self.visitor.locale)
            .with(&ID, &document.document_id)
            .with(&ORDER, form.order())
            .with(&BILL_ID, &document.invoice_id);
        let fields = html! {
            (preview) (cards) (other.field(&BILL_ID))
            @if needs_tick(flags) { (editor.field(&CHECKED)) }
            (form.savebar())
        };
        let discard = other.form(&self.address(DISCARD), html! { (other.field(&REASON)) button { (say::DISCARD) } });
        let actions = html! { (action(say::CHANGE_ORDER, false, other.chooser(DOCUMENT_ADDRESS, &[ID, ORDER]))) (action(say::DISCARD, false, discard)) };
        Ok(self.page(
            flags,
            html! { (editor.form(&self.address(DOCUMENT_ADDRESS), fields)) (card(say::ACTIONS, actions)) },
        ))
    }

    async fn outcome_page(&self) -> Reply {
        let (visitor, id) = (self.visitor, self.document.supplier_id.clone());
        let supplier = visitor.desk.readers.read(move |connection| Ok(suppliers::resolve(connection, &id)?)).await?;
        let name = supplier.as_ref().map_or(&self.document.supplier_id, |supplier| &supplier.name);
        let outcome = html! {
            @if let Some(bill) = &self.bill {
                @let total = visitor.locale.money(bill.total_minor(), &bill.document.currency_code);
                (card(say::ENTERED, html! { ul.rows { (link_row(&bill.link(), bill.title_from(name), total, bill_status(bill))) } }))
            }
            @if self.document.state() == State::Discarded { (notice(Tone::Info, say::discarded(&self.document.discard_reason))) }
            @if !self.is_in_books() && visitor.client().may(UPLOAD) { (post_form(&self.address(REOPEN), &[], html! { button { (say::REOPEN) } })) }
        };
        Ok(self.page(&self.flags(supplier).await?, outcome))
    }

    /// Enters the bill, and returns its address.
    async fn enter(&mut self, form: &BillForm<'_>, flags: &[Flag], request_id: String) -> Result<String, Reject> {
        if needs_tick(flags) && !form.editor.is_ticked(&CHECKED) {
            return Err(form.editor.blame(&CHECKED, Reject::new(Reason::MissingField, say::NOT_CHECKED)));
        }
        let bill = form.send(self.document.invoice_id.clone(), Some(request_id)).await?;
        let (address, id, by) =
            (bill.link(), self.document.document_id.clone(), self.visitor.credentials.caller.principal().clone());
        self.follow(bill).await?;
        let action = if needs_tick(flags) { "bill_document.enter_despite_warning" } else { "bill_document.enter" };
        self.visitor.desk.writer.run(move |connection| Ok(audit::record(connection, &by, action, &id)?)).await?;
        Ok(address)
    }
}

fn needs_tick(flags: &[Flag]) -> bool {
    flags.iter().any(|flag| flag.tone == Tone::Stop)
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let mut review = Review::load(&visitor).await?;
    if review.document.state() != State::Waiting || !visitor.client().may(ENTER_BILL) {
        return review.outcome_page().await;
    }
    if let Some(order) = visitor.query.all(ORDER.name).next() {
        review.document.purchase_order_id = order.trim().to_owned();
    }
    let proposed = proposal::propose(&visitor, &review.document, &review.extraction).await?;
    let (order, is_credit_note) = (&review.document.purchase_order_id, proposed.credit_note);
    let differs = proposal::differs(&proposed, &review.extraction.reading);
    let form = BillForm::new(&visitor, proposed).await?;
    let mut flags = review.flags(form.supplier.clone()).await?;
    flags.extend(differs.then(|| flag(Tone::Care, say::LINES_DIFFER)));
    flags.extend((form.order() != order && !is_credit_note).then(|| flag(Tone::Care, say::nothing_to_bill(order))));
    review.form_page(&form, &flags).await
}

pub async fn submit(visitor: Visitor, sent: Form) -> Reply {
    visitor.may(ENTER_BILL)?;
    let mut review = Review::load(&visitor).await?;
    let here = review.address(DOCUMENT_ADDRESS);
    let overtaken = |message| Ok(visitor.finish(&here, Ok(Flash { tone: Tone::Care, ..Flash::done(message) })));
    if review.document.state() != State::Waiting || sent.get(BILL_ID.name) != review.document.invoice_id {
        return overtaken(if review.is_in_books() { say::ALREADY_ENTERED } else { say::CHANGED });
    }
    let form = BillForm::submitted(&visitor, &sent).await?;
    review.document.purchase_order_id = form.order().to_owned();
    let flags = review.flags(form.supplier.clone()).await?;
    if form.editor.is_saved() {
        match review.enter(&form, &flags, sent.request()?).await {
            Ok(bill) => return Ok(visitor.finish(&bill, Ok(Flash::done(say::BILL_ENTERED)))),
            Err(reject) if reject.reason == Reason::DocumentIdReused => return overtaken(say::ALREADY_ENTERED),
            Err(reject) => form.editor.refuse(reject),
        }
    }
    review.form_page(&form, &flags).await
}

pub async fn discard(visitor: Visitor, form: Form) -> Reply {
    visitor.may(UPLOAD)?;
    let reason = Editor::submitted(&visitor.locale, &form).text(&REASON)?;
    let id = Review::load(&visitor).await?.document.document_id;
    let by = visitor.credentials.caller.principal().clone();
    let outcome = visitor.desk.writer.run(move |connection| tables::discard(connection, &by, &id, reason)).await;
    Ok(visitor.finish(ADDRESS, outcome.map(|()| Flash::done(say::DISCARDED))))
}

pub async fn reopen(visitor: Visitor, _: Form) -> Reply {
    visitor.may(UPLOAD)?;
    let review = Review::load(&visitor).await?;
    let (back, by) = (link(&review.document.document_id), visitor.credentials.caller.principal().clone());
    if review.is_in_books() {
        return Ok(visitor.finish(&back, Err(Reject::new(Reason::InvoiceDecided, say::ALREADY_ENTERED))));
    }
    let document = review.document;
    let outcome = visitor.desk.writer.run(move |connection| tables::reopen(connection, &by, document)).await;
    Ok(visitor.finish(&back, outcome.map(|()| Flash::done(say::REOPENED))))
}

pub async fn file(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let id = visitor.query.get(ID.name).to_owned();
    let read =
        move |connection: &Connection| Ok((tables::get(connection, &id)?.file_name, tables::content(connection, &id)?));
    let (name, content) = visitor.desk.readers.read(read).await?;
    let mut response = attachment(name.trim_end_matches(".pdf"), "pdf", "application/pdf", content);
    if visitor.query.get("download").is_empty() {
        response.headers_mut().remove(CONTENT_DISPOSITION);
        response.headers_mut().insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(FILE_POLICY));
    }
    Ok(response)
}
