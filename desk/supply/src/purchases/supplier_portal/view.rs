//! Opens a link, and shows the order with its files, earlier responses and invoices.

use std::sync::Arc;
use std::time::Duration;

use axum::body::to_bytes;
use axum::extract::{FromRequest, FromRequestParts, Path, Request};
use axum::http::request::Parts;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use kit::Desk;
use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::page::{self, redirect};
use kit::web::request::Form;
use kit::web::service_client::is_down;
use kit::web::upload::Upload;
use kit::web::{Editor, Field, Tone, badge, card, facts, history, notice, post_form, row};
use maud::{Html, html};
use stockmesh_desk_core::purchase_documents::{DocumentLine, Purpose};
use stockmesh_desk_core::purchases::is_open;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{DAY_MS, Principal, PrincipalKind, Reason, Reject};
use tokio::sync::Semaphore;

use super::inbox::{self, InvoiceInbox, NewDocument};
use super::responses::{self, SupplierResponse};
use super::texts as say;
use crate::purchases::Actor;
use crate::purchases::documents::{Document, FORMATS, links, texts as paper};

const INVOICE: Field = Field::upload("file", say::INVOICE, ".pdf").hint(say::INVOICE_HINT);
/// Room for the rest of an upload's form.
const FORM_BYTES: usize = 16 << 10;
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(120);
/// A later date is taken for a typing error.
const HORIZON_MS: i64 = 730 * DAY_MS;

/// The order that a valid link opens. It is extracted before a request's body is read.
pub struct Portal {
    pub desk: Arc<Desk>,
    pub locale: Locale,
    pub address: String,
    pub document: Document,
    pub responses: Vec<SupplierResponse>,
    invoices: Vec<inbox::Upload>,
}

fn refusal_page(status: StatusCode, title: &str, text: &str) -> Response {
    (status, page::public(paper::kind(Purpose::Order), title, html! { h1 { (title) } p { (text) } })).into_response()
}

/// The cause may name machines or settings, so only the log has it.
pub fn unavailable(reject: Reject) -> Response {
    tracing::info!(cause = reject.message, "a supplier's page is not available");
    refusal_page(StatusCode::SERVICE_UNAVAILABLE, say::UNAVAILABLE, say::TRY_LATER)
}

impl FromRequestParts<Arc<Desk>> for Portal {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, desk: &Arc<Desk>) -> Result<Self, Response> {
        let token = Path::<String>::from_request_parts(parts, desk).await.map(|path| path.0).unwrap_or_default();
        let (with, address) = (Arc::clone(desk), format!("/supplier/{token}"));
        let read = move |connection: &Connection| {
            let Some(id) = links::order_of(connection, &with, &token)?.map(|order| order.purchase_order_id) else {
                return Ok(None);
            };
            let uploads = (with.get::<InvoiceInbox>().uploads)(connection, &id)?;
            Ok(Some((responses::of_order(connection, &id)?, uploads, id)))
        };
        let found = desk.readers.read(read).await.map_err(unavailable)?;
        let (responses, invoices, id) =
            found.ok_or_else(|| refusal_page(StatusCode::NOT_FOUND, say::GONE, say::ASK_FOR_LINK))?;
        let document = Document::load(desk, &id).await.map_err(unavailable)?;
        Ok(Self { desk: Arc::clone(desk), locale: desk.locale(), address, document, responses, invoices })
    }
}

impl Portal {
    /// History names the link, not the supplier: nobody knows who used it.
    pub fn actor(&self) -> Actor {
        Actor::new(
            &self.desk,
            &Principal { kind: PrincipalKind::System, id: crate::purchases::SUPPLIER_LINK.to_owned() },
        )
    }

    pub fn waiting(&self) -> Option<&SupplierResponse> {
        self.responses.iter().find(|response| response.is_waiting && is_open(&self.document.order))
    }

    pub fn open_lines(&self) -> impl Iterator<Item = &DocumentLine> {
        self.document.content.lines.iter().filter(|line| line.received < line.quantity)
    }

    /// The value of a date field, which must lie ahead; empty if an optional one is.
    pub fn coming_date(&self, editor: &Editor, field: &Field<'_>) -> Result<String, Reject> {
        let date = editor.text(field)?;
        if date.is_empty() || (self.locale.date(now_ms())..=self.locale.date(now_ms() + HORIZON_MS)).contains(&date) {
            return Ok(date);
        }
        Err(editor.blame(field, Reject::new(Reason::InvalidValue, say::DATE_OUT_OF_RANGE)))
    }

    /// A page with a form, which is sent to `path` below the link. An order that has ended has no forms.
    pub fn form_page(&self, title: &str, path: &str, editor: &Editor, fields: Html) -> Response {
        if !is_open(&self.document.order) {
            return redirect(&self.address);
        }
        let back = html! { p { a href=(self.address) { (say::back(&self.document.content.number)) } } };
        self.page(title, html! { (editor.form(&format!("{}/{path}", self.address), fields)) (back) })
    }

    fn page(&self, title: &str, content: Html) -> Response {
        page::public(&self.document.content.buyer.name, title, html! { h1 { (title) } (content) })
    }

    fn lines(&self) -> Html {
        let (order, locale) = (&self.document.content, &self.locale);
        let money = |minor| locale.money(minor, &order.currency_code);
        html! { ul.rows {
            @for line in &order.lines {
                @let price = locale.amount(&line.unit_price.to_string(), &order.currency_code);
                @let name = html! { b { bdi { (line.name) } } br; (say::line_terms(line, &price, locale)) };
                (row(name, html! { (paper::item_numbers(line)) br; (paper::quantity_note(line, locale)) }, html! { span { (money(line.cost_minor)) } }))
            }
            @if order.freight_minor > 0 { (row(paper::FREIGHT, "", html! { span { (money(order.freight_minor)) } })) }
            (row(html! { b { (paper::TOTAL) } }, &order.currency_code, html! { b { (money(order.total_minor())) } }))
        } }
    }

    fn actions(&self) -> Html {
        let (order, answer) = (&self.document.order, format!("{}/answer", self.address));
        let confirm = html! { button.main name="do" value="confirm" { (say::CONFIRM) } };
        let is_confirmed = order.confirmed_time_ms > 0
            && order.revision <= self.responses.iter().map(|one| one.revision).fold(1, u32::max);
        html! {
            @if self.waiting().is_some() { (notice(Tone::Care, say::WAITS)) } @else if is_confirmed { (notice(Tone::Fine, say::IS_CONFIRMED)) }
            div.row {
                @if self.waiting().is_none() && !is_confirmed { (post_form(&answer, &[("version", &order.version.to_string())], confirm)) }
                a.button href=(answer) { (say::CHANGE) }
                a.button href={ (self.address) "/shipment" } { (say::ANNOUNCE) }
            }
        }
    }

    fn order_page(&self, editor: &Editor) -> Response {
        let (order, locale) = (&self.document.content, &self.locale);
        let details = facts(&[
            (say::SUPPLIER, &order.supplier.name),
            (paper::ORDER_DATE, &paper::day(&order.order_date)),
            (paper::YOUR_REFERENCE, &order.supplier_reference),
            (
                paper::DELIVER_TO,
                &html! { (order.site.name) @for line in paper::address_lines(&order.site, locale) { br; (line) } },
            ),
            (paper::NOTE, &order.note),
            (say::QUESTIONS, &format!("{} {}", order.buyer.email, order.buyer.phone).trim()),
            (
                paper::DOWNLOAD,
                &html! { @for (format, label) in FORMATS { " " a.button href={ (self.address) "/file?format=" (format) } { (label) } } },
            ),
        ]);
        let event = |of: &SupplierResponse| {
            (html! { (of.summary) @if !of.outcome.is_empty() { br; b { (of.outcome) } } }, locale.time(of.time_ms))
        };
        let invoices = html! {
            @if !self.invoices.is_empty() {
                ul.rows { @for invoice in &self.invoices { (row(&invoice.file_name, locale.time(invoice.received_ms), badge(Tone::Fine, say::RECEIVED))) } }
            }
            div.body #invoices { (editor.form(&format!("{}/invoice#invoices", self.address), html! { (editor.field(&INVOICE)) div { button { (say::UPLOAD) } } })) }
        };
        let is_cancelled = order.purpose == Purpose::Cancellation;
        let content = html! {
            @if !order.warning().is_empty() { (notice(if order.purpose == Purpose::Revision { Tone::Info } else { Tone::Stop }, order.warning())) }
            @if is_open(&self.document.order) { (self.actions()) }
            (card(say::ITEMS, self.lines()))
            @if !self.responses.is_empty() { (card(say::RESPONSES, history(self.responses.iter().map(event)))) }
            (card(say::DETAILS, details))
            @if !is_cancelled { (card(say::INVOICES, invoices)) }
        };
        self.page(&paper::title(order), content)
    }

    async fn receive_invoice(&self, request: Request) -> Result<(), Reject> {
        // Bounds the memory that the holders of links can take.
        static UPLOADS: Semaphore = Semaphore::const_new(8);
        if self.document.content.purpose == Purpose::Cancellation {
            return Err(Reject::new(Reason::PurchaseOrderState, say::ENDED));
        }
        let _turn = UPLOADS.try_acquire().map_err(|_| Reject::new(Reason::NoAnswer, say::TRY_LATER))?;
        let (parts, body) = request.into_parts();
        kit::intake::note_known_caller(&parts);
        let inbox = self.desk.get::<InvoiceInbox>();
        let body = tokio::time::timeout(UPLOAD_TIMEOUT, to_bytes(body, inbox.max_bytes + FORM_BYTES)).await;
        let body = body.ok().and_then(Result::ok).ok_or_else(|| Reject::new(Reason::BodyTooLarge, say::TOO_LARGE))?;
        let upload = Upload::from_request(Request::from_parts(parts, body.into()), &()).await;
        let Upload { file: content, name: file_name, .. } =
            upload.map_err(|_| Reject::new(Reason::MissingField, say::NO_FILE))?;
        let (supplier, purchase_order) =
            (self.document.order.supplier_id.clone(), self.document.content.number.clone());
        let document = NewDocument { file_name, content, supplier, purchase_order, uploaded_by: String::new() };
        (inbox.receive)(&self.desk, document).await.map(drop)
    }
}

/// A refusal as a supplier may read it: that of an outage names machines.
pub fn outward(reject: Reject) -> Reject {
    if is_down(&reject) { Reject::new(reject.reason, say::TRY_LATER) } else { reject }
}

pub async fn show(portal: Portal) -> Response {
    portal.order_page(&Editor::new(&portal.locale))
}

pub async fn download(portal: Portal, uri: Uri) -> Response {
    match portal.document.download(&portal.desk, Form::of(&uri).get("format")).await {
        Err(reject) if reject.field == "format" => redirect(&portal.address),
        file => file.unwrap_or_else(unavailable),
    }
}

pub async fn upload(portal: Portal, request: Request) -> Response {
    let Err(reject) = portal.receive_invoice(request).await else { return redirect(&portal.address) };
    portal.order_page(&Editor::retry(&portal.locale, Some((&Form::default(), &outward(reject).field("file")))))
}
