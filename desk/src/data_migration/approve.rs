//! Approves those documents of a migration that wait for a second person. Each approval goes through the ordinary public method for its kind of
//! document.

use stockmesh_office_proto::v1::{DecideProductChangeRequest, DecideProductChangeResponse};
use stockmesh_proto::desk::v1::move_document::Content;
use stockmesh_proto::desk::v1::{DecidePriceChangeRequest, DecidePriceChangeResponse};
use stockmesh_proto::finance::v1::{
    ApproveJournalRequest, ApproveJournalResponse, ApproveVoucherRequest, ApproveVoucherResponse,
    ReleaseInvoiceRequest, ReleaseInvoiceResponse,
};
use stockmesh_service::request::new_request_id;
use stockmesh_types::Reject;

use super::calls::Calls;

/// Approves a pending document. `request_id`: the id of the call that created it.
///
/// # Errors
/// `SAME_PERSON`, and any other refusal by the document's service.
pub async fn approve(calls: Calls<'_>, request_id: &str, content: Content) -> Result<(), Reject> {
    let (person, note) = (calls.person(), String::new());
    let request = new_request_id();
    match content {
        Content::Items(_) => {
            let message = DecideProductChangeRequest { change_id: request_id.to_owned(), approve: true };
            calls.ask::<DecideProductChangeResponse>(desk_catalog::items::DECIDE, &message).await.map(drop)
        }
        Content::Prices(_) => {
            let message = DecidePriceChangeRequest { change_id: request_id.to_owned(), approve: true };
            let method = "stockmesh.desk.v1.PriceService/DecidePriceChange";
            calls.ask::<DecidePriceChangeResponse>(method, &message).await.map(drop)
        }
        Content::Journal(of) => {
            let message = ApproveJournalRequest { request_id: request, journal_id: of.journal_id, note, person };
            let method = "stockmesh.finance.v1.JournalService/ApproveJournal";
            calls.ask::<ApproveJournalResponse>(method, &message).await.map(drop)
        }
        Content::Invoice(of) => {
            let reason = "open when these books began".to_owned();
            let message = ReleaseInvoiceRequest { request_id: request, invoice_id: of.invoice_id, reason, person };
            let method = "stockmesh.finance.v1.PayableService/ReleaseInvoice";
            calls.ask::<ReleaseInvoiceResponse>(method, &message).await.map(drop)
        }
        Content::Voucher(of) => {
            let message = ApproveVoucherRequest { request_id: request, voucher_id: of.voucher_id, note, person };
            let method = "stockmesh.finance.v1.VoucherService/ApproveVoucher";
            calls.ask::<ApproveVoucherResponse>(method, &message).await.map(drop)
        }
        Content::Range(_)
        | Content::Customer(_)
        | Content::Stock(_)
        | Content::PurchaseOrder(_)
        | Content::Order(_)
        | Content::GiftCards(_) => Ok(()),
    }
}
