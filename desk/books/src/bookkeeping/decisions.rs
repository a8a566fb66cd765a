//! The second person's decision on a document: its card, and the call that approves or rejects it. Its preparer never sees the approve button.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ServiceClient, ask};
use kit::web::{Change, Editor, Field, Reply, post_form};
use maud::{Html, html};
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::suspense_service_client::SuspenseServiceClient;
use stockmesh_proto::finance::v1::voucher_service_client::VoucherServiceClient;
use stockmesh_proto::finance::v1::{
    ApproveJournalRequest, ApprovePaymentRequest, ApproveSuspenseResolutionRequest, ApproveVoucherRequest,
    InvoiceState, RejectInvoiceRequest, RejectJournalRequest, RejectPaymentRequest, RejectSuspenseResolutionRequest,
    RejectVoucherRequest, ReleaseInvoiceRequest,
};
use stockmesh_types::{Reason, Reject};

use super::finance::{admit, plain};
use super::{bill, journals, payments, suspense, texts as say};

pub(super) const ADDRESS: &str = "/journal/decide";
pub(super) const REASON: Field = Field::text("reason", say::REASON).max_length(500);
/// Most pending documents of a kind that a page or Today shows, oldest first.
pub(super) const MAX_PENDING: i32 = 50;

/// A kind of document that takes a second person.
pub(super) struct Decision {
    /// Value of the form's field `kind`.
    name: &'static str,
    /// The method that approves. Its callers may also reject.
    pub method: &'static str,
    approval: Approval,
}

#[derive(PartialEq, Eq)]
enum Approval {
    Plain,
    WithReason,
    WithinThreshold,
    /// It is posted by itself, as this text tells.
    Impossible(&'static str),
}

const fn plainly(name: &'static str, method: &'static str) -> Decision {
    Decision { name, method, approval: Approval::Plain }
}

pub(super) const BILL: Decision = Decision {
    name: "bill",
    method: "stockmesh.finance.v1.PayableService/ReleaseInvoice",
    approval: Approval::WithReason,
};
/// A bill that anybody with the role releases, its author too.
pub(super) const SMALL_BILL: Decision = Decision { approval: Approval::WithinThreshold, ..BILL };
/// A bill that came before its goods.
pub(super) const EARLY_BILL: Decision = Decision { approval: Approval::Impossible(say::AFTER_GOODS), ..BILL };
pub(super) const EARLY_CREDIT_NOTE: Decision = Decision { approval: Approval::Impossible(say::AFTER_BILL), ..BILL };
pub(super) const PAYMENT: Decision = plainly("payment", "stockmesh.finance.v1.PayableService/ApprovePayment");
pub(super) const JOURNAL: Decision = plainly("journal", "stockmesh.finance.v1.JournalService/ApproveJournal");
pub(super) const VOUCHER: Decision = plainly("voucher", "stockmesh.finance.v1.VoucherService/ApproveVoucher");
pub(super) const RESOLUTION: Decision =
    plainly("resolution", "stockmesh.finance.v1.SuspenseService/ApproveSuspenseResolution");

/// A document that waits.
pub(super) struct Pending<'a> {
    pub id: &'a str,
    pub title: String,
    /// Empty: not known.
    pub amount: String,
    pub by: &'a str,
    pub reason: &'a str,
    pub details: Html,
}

/// Whether the visitor counts as the second person for a document that `by` has prepared.
pub(super) fn is_second(visitor: &Visitor, kind: &Decision, by: &str) -> bool {
    visitor.client().is_second_to_named(by)
        || ([BILL.name, JOURNAL.name, VOUCHER.name].contains(&kind.name)
            && visitor.desk.config.get::<kit::approvals::Settings>().one_person)
}

pub(super) fn card(visitor: &Visitor, kind: &Decision, pending: Pending<'_>, has_focus: bool) -> Html {
    let (client, Pending { id, title, amount, by, reason, details }) = (visitor.client(), pending);
    let form = |does: &str, needs_reason: bool, button: Html| {
        let content = html! { div.row { @if needs_reason { (Editor::new(&visitor.locale).field(&REASON)) } (button) } };
        post_form(ADDRESS, &[("kind", kind.name), ("id", id), ("do", does)], content)
    };
    let needs_reason = matches!(kind.approval, Approval::WithReason | Approval::WithinThreshold);
    let verb = if needs_reason { say::RELEASE } else { say::APPROVE };
    let note = match kind.approval {
        Approval::Impossible(note) => note,
        Approval::WithinThreshold => "",
        _ if !is_second(visitor, kind, by) => client.waits_for(say::YOURS),
        _ => "",
    };
    let actions = html! {
        @if client.may(kind.method) {
            (form("reject", true, html! { button { @if client.is(by) { (say::WITHDRAW) } @else { (say::REJECT) } } }))
            @if note.is_empty() { (form("approve", needs_reason, html! { button.main autofocus[has_focus] { (verb) " " (amount) } })) }
        }
    };
    let title = if amount.is_empty() { title } else { format!("{title}: {amount}") };
    html! { (Change { title: &title, by: html! { (say::submitted_by(by)) " " (note) }, differences: details, reason, actions }) }
}

/// The cards of a list page. The document that the address names by `id` comes first, and has the focus.
pub(super) fn cards(visitor: &Visitor, kind: &Decision, mut documents: Vec<Pending<'_>>) -> Html {
    let named = visitor.query.get("id");
    documents.sort_by_key(|pending| pending.id != named);
    html! { @for pending in documents { @let has_focus = pending.id == named; (card(visitor, kind, pending, has_focus)) } }
}

pub(crate) async fn approve(
    client: &ServiceClient,
    kind: &str,
    request_id: String,
    id: String,
    note: String,
) -> Result<&'static str, Reject> {
    let person = client.person();
    match kind {
        "bill" => {
            let message = ReleaseInvoiceRequest { request_id, invoice_id: id, reason: note, person };
            let bill = ask!(client, finance, PayableServiceClient::release_invoice, message).await?.invoice;
            if bill.is_some_and(|bill| bill.state() == InvoiceState::Blocked) {
                return Ok(say::STILL_BLOCKED);
            }
        }
        "payment" => {
            let message = ApprovePaymentRequest { request_id, payment_id: id, note, person };
            ask!(client, finance, PayableServiceClient::approve_payment, message).await?;
        }
        "journal" => {
            let message = ApproveJournalRequest { request_id, journal_id: id, note, person };
            ask!(client, finance, JournalServiceClient::approve_journal, message).await?;
        }
        "voucher" => {
            let message = ApproveVoucherRequest { request_id, voucher_id: id, note, person };
            ask!(client, finance, VoucherServiceClient::approve_voucher, message).await?;
        }
        _ => {
            let message = ApproveSuspenseResolutionRequest { request_id, resolution_id: id, note, person };
            ask!(client, finance, SuspenseServiceClient::approve_suspense_resolution, message).await?;
        }
    }
    Ok(say::APPROVED_AND_POSTED)
}

pub async fn reject(
    client: &ServiceClient,
    kind: &str,
    request_id: String,
    id: String,
    reason: String,
) -> Result<&'static str, Reject> {
    let person = client.person();
    match kind {
        "bill" => {
            let message = RejectInvoiceRequest { request_id, invoice_id: id, reason, person };
            ask!(client, finance, PayableServiceClient::reject_invoice, message).await?;
        }
        "payment" => {
            let message = RejectPaymentRequest { request_id, payment_id: id, reason, person };
            ask!(client, finance, PayableServiceClient::reject_payment, message).await?;
        }
        "journal" => {
            let message = RejectJournalRequest { request_id, journal_id: id, reason, person };
            ask!(client, finance, JournalServiceClient::reject_journal, message).await?;
        }
        "voucher" => {
            let message = RejectVoucherRequest { request_id, voucher_id: id, reason, person };
            ask!(client, finance, VoucherServiceClient::reject_voucher, message).await?;
        }
        _ => {
            let message = RejectSuspenseResolutionRequest { request_id, resolution_id: id, reason, person };
            ask!(client, finance, SuspenseServiceClient::reject_suspense_resolution, message).await?;
        }
    }
    Ok(say::REJECTED)
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    let unknown = || Reject::new(Reason::InvalidValue, say::NO_DECISION);
    let (id, reason) = (form.get("id").to_owned(), form.get("reason").trim().to_owned());
    let (kind, back) = match form.get("kind") {
        "bill" => (BILL, bill::link(&id)),
        "payment" => (PAYMENT, payments::ADDRESS.to_owned()),
        "journal" => (JOURNAL, journals::ADDRESS.to_owned()),
        "voucher" => (VOUCHER, journals::ADDRESS.to_owned()),
        "resolution" => (RESOLUTION, suspense::ADDRESS.to_owned()),
        _ => return Err(unknown().into()),
    };
    admit(&visitor, kind.method)?;
    let (client, request_id) = (visitor.client(), form.request()?);
    let done = match form.get("do") {
        "approve" => approve(&client, kind.name, request_id, id, reason).await,
        "reject" => reject(&client, kind.name, request_id, id, reason).await,
        _ => Err(unknown()),
    };
    Ok(visitor.finish(&back, done.map(Flash::done).map_err(plain)))
}
