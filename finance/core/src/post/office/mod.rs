//! Documents that people and their systems submit, as facts of finance's own feed.
//!
//! [`Books::offer`] checks a document against the books and posts it in one step, or refuses it and changes nothing. Only accepted documents become
//! feed entries. So a document in the feed always posts, and the archive alone is enough to rebuild the books. A document counts only once, because
//! its id and its request id are stored with their content.

mod accruals;
mod bank;
mod bank_matches;
mod bank_parts;
mod claims;
mod closing;
mod corrected;
mod credit_notes;
mod currencies;
mod customer_lines;
mod deposits;
mod duplicates;
mod handed;
mod invoice_lines;
mod invoice_taxes;
mod invoices;
mod journals;
mod landed;
mod matching;
mod numbers;
mod ordered_from;
mod payment_runs;
mod payments;
mod payout_withdrawals;
pub(super) mod payouts;
mod receivables;
mod suspense;
mod vat_returns;
mod voucher_lines;
mod voucher_refunds;
mod vouchers;

use prost::Message as _;
use sha2::{Digest, Sha256};
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{CustomerDetailsSet, InvoiceRequested, OfficeFact, PeriodHardClosed};
use stockmesh_types::{Reason, Reject};

use super::incoming::Incoming;
use super::requested_invoices::invoice_requested;
use crate::books::Books;
use crate::records::Records;
use crate::tables::{Documents, Posted};
pub use bank_matches::{BANK_MATCHED, BANK_OPENED, BANK_UNMATCHED};
pub use corrected::CORRECTION_RULES;
pub use handed::Offered;
pub(super) use handed::Standing;
use handed::{Author, Handed};
pub(super) use matching::{match_waiting, match_waiting_receipt, settle_consigned};
pub(super) use ordered_from::{purchase_order_closed, purchase_order_placed};

pub(super) fn office_fact<R: Records>(
    books: &mut Books<R>,
    incoming: &Incoming<'_>,
    fact: &OfficeFact,
    standing: Standing,
) -> Posted<Offered, Books<R>> {
    let participant = &incoming.source.feed.participant;
    if !participant.starts_with("office/") {
        return Err(Reject::new(Reason::NotAllowed, format!("a document came from {participant}")).into());
    }
    let author = Author::of(incoming.body, fact, standing)?;
    let handed = Handed { incoming, author };
    let request = format!("request:{}", incoming.body.request_id);
    let content = content_of(fact, &handed.author);
    match books.document(&request)? {
        None => {}
        Some(known) if known == content => return Ok(Offered::Repeated),
        Some(_) => {
            let message = format!("request {} came before with another content", incoming.body.request_id);
            return Err(Reject::new(Reason::RequestIdReused, message).field("request_id").into());
        }
    }
    let Some(document) = &fact.document else {
        return Err(Reject::new(Reason::MissingField, "no document is handed in").field("document").into());
    };
    let offered = match document {
        Document::JournalPrepared(document) => journals::journal_prepared(books, &handed, document)?,
        Document::JournalApproved(document) => journals::journal_approved(books, &handed, document)?,
        Document::JournalRejected(document) => journals::journal_rejected(books, &handed, document)?,
        Document::SupplierInvoiceReceived(document) => invoices::invoice_received(books, &handed, document)?,
        Document::SupplierInvoiceReleased(document) => invoices::invoice_released(books, &handed, document)?,
        Document::SupplierInvoiceRejected(document) => invoices::invoice_rejected(books, &handed, document)?,
        Document::SupplierPaymentPrepared(document) => payments::payment_prepared(books, &handed, document)?,
        Document::SupplierPaymentApproved(document) => payments::payment_approved(books, &handed, document)?,
        Document::SupplierPaymentRejected(document) => payments::payment_rejected(books, &handed, document)?,
        Document::PaymentRunPrepared(document) => payment_runs::run_prepared(books, &handed, document)?,
        Document::PaymentRunApproved(document) => payment_runs::run_approved(books, &handed, document)?,
        Document::PaymentRunRejected(document) => payment_runs::run_rejected(books, &handed, document)?,
        Document::PaymentRunExported(document) => payment_runs::run_exported(books, &handed, document)?,
        Document::PeriodSoftClosed(document) => closing::period_soft_closed(books, &handed, document)?,
        Document::CloseItemWaived(document) => closing::close_item_waived(books, &handed, document)?,
        Document::PeriodHardClosed(document) => closing::period_hard_closed(books, &handed, document)?,
        Document::PeriodReopenProposed(document) => closing::reopen_proposed(books, &handed, document)?,
        Document::PeriodReopened(document) => closing::period_reopened(books, &handed, document)?,
        Document::PayoutReceived(document) => payouts::payout_received(books, &handed, document)?,
        Document::PayoutLineResolved(document) => payouts::payout_resolved(books, &handed, document)?,
        Document::PayoutWithdrawn(document) => payout_withdrawals::payout_withdrawn(books, &handed, document)?,
        Document::BankStatementReceived(document) => bank::statement_received(books, &handed, document)?,
        Document::BankLineResolved(document) => bank::bank_line_resolved(books, &handed, document)?,
        Document::BankLineMatched(document) => bank_matches::line_matched(books, &handed, document)?,
        Document::BankLineUnmatched(document) => bank_matches::line_unmatched(books, &handed, document)?,
        Document::BankStatementWithdrawn(document) => bank_matches::statement_withdrawn(books, &handed, document)?,
        Document::BankOpeningBooked(document) => bank_matches::opening_booked(books, &handed, document)?,
        Document::BankRuleSet(document) => bank_matches::rule_set(books, document)?,
        Document::SupplierInvoiceHeld(document) => invoices::invoice_held(books, &handed, document)?,
        Document::PurchasePricesAgreed(document) => ordered_from::prices_agreed(books, document)?,
        Document::VoucherRecorded(document) => vouchers::voucher_recorded(books, &handed, document)?,
        Document::VoucherApproved(document) => vouchers::voucher_approved(books, &handed, document)?,
        Document::VoucherRejected(document) => vouchers::voucher_rejected(books, &handed, document)?,
        Document::ExchangeRatesReceived(document) => currencies::rates_received(books, &handed, document)?,
        Document::CurrencyExchanged(document) => currencies::currency_exchanged(books, &handed, document)?,
        Document::CurrenciesRevalued(document) => currencies::currencies_revalued(books, &handed, document)?,
        Document::CutOffAccrued(document) => accruals::cut_off_accrued(books, &handed, document)?,
        Document::CustomerTermsProposed(document) => receivables::terms_proposed(books, &handed, document)?,
        Document::CustomerTermsApproved(document) => receivables::terms_approved(books, &handed, document)?,
        Document::CustomerTermsRejected(document) => receivables::terms_rejected(books, &handed, document)?,
        Document::DunningNoticeSent(document) => receivables::dunning_notice(books, &handed, document)?,
        Document::CustomerDetailsSet(document) => receivables::customer_details(books, document)?,
        Document::CustomerDetailsErased(document) => receivables::details_erased(books, document)?,
        Document::InvoiceRequested(document) => invoice_requested(books, document, incoming.stamp()?)?,
        Document::VatReturnFiled(document) => vat_returns::return_filed(books, &handed, document)?,
        Document::VatReturnWithdrawn(document) => vat_returns::return_withdrawn(books, &handed, document)?,
        Document::FiscalCalendarSet(document) => vat_returns::calendar_set(books, document)?,
        Document::NumbersContinued(document) => numbers::numbers_continued(books, document)?,
        Document::SuspenseResolutionProposed(document) => suspense::resolution_proposed(books, &handed, document)?,
        Document::SuspenseResolutionApproved(document) => suspense::resolution_approved(books, &handed, document)?,
        Document::SuspenseResolutionRejected(document) => suspense::resolution_rejected(books, &handed, document)?,
        Document::StoredValuesCorrected(document) => corrected::values_corrected(books, &handed, document)?,
    };
    if offered == Offered::Taken {
        books.put_document(request, content);
    }
    Ok(offered)
}

/// Hash of a request's document and author. It tells a repeat from another request.
fn content_of(fact: &OfficeFact, author: &Author) -> [u8; 32] {
    let mut hasher = Sha256::new();
    hasher.update(author.name.as_bytes());
    hasher.update([0]);
    match &fact.document {
        // A repeated close may come with newly computed figures: only its entity and period tell a repeat.
        Some(Document::PeriodHardClosed(PeriodHardClosed { entity, period, .. })) => {
            hasher.update(format!("hard close of {period} of {entity}"));
        }
        // The service adds the date, and a repeat may come after midnight.
        Some(Document::CustomerDetailsSet(set)) => {
            let undated = Document::CustomerDetailsSet(CustomerDetailsSet { date: String::new(), ..set.clone() });
            hasher.update(OfficeFact { document: Some(undated), ..OfficeFact::default() }.encode_to_vec());
        }
        Some(Document::SupplierInvoiceReceived(invoice)) => {
            let entered = Document::SupplierInvoiceReceived(invoices::as_entered(invoice));
            hasher.update(OfficeFact { document: Some(entered), ..OfficeFact::default() }.encode_to_vec());
        }
        Some(Document::InvoiceRequested(InvoiceRequested { sale_id, node, .. })) => {
            hasher.update(format!("invoice of {sale_id} at {node}"));
        }
        _ => hasher.update(fact.encode_to_vec()),
    }
    hasher.finalize().into()
}
