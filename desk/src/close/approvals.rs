//! Journals and supplier payments that wait for a second person in finance.

use kit::approvals::{Kind, Source};
use kit::web::request::encoded;
use kit::web::service_client::{ServiceClient, ask};
use stockmesh_office_proto::v1::Approval;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::{JournalState, ListJournalsRequest, ListPaymentsRequest, PaymentState};
use stockmesh_types::Reject;

const JOURNALS: Kind = Kind {
    name: "journal",
    read: "stockmesh.finance.v1.JournalService/ListJournals",
    decide: "stockmesh.finance.v1.JournalService/ApproveJournal",
};
const PAYMENTS: Kind = Kind {
    name: "supplier_payment",
    read: "stockmesh.finance.v1.PayableService/ListPayments",
    decide: "stockmesh.finance.v1.PayableService/ApprovePayment",
};
/// Maximum approvals of each kind.
const MOST: i32 = 50;

pub fn sources(client: &ServiceClient) -> Vec<Source<'_>> {
    if client.desk.config.finance.is_empty() {
        return Vec::new();
    }
    vec![Source::fetched(&JOURNALS, journals(client)), Source::fetched(&PAYMENTS, payments(client))]
}

/// Path of a check in the month of a date.
fn link(entity: &str, date: &str, check: &str) -> Option<String> {
    Some(format!("/books?entity={}&period={}&check={check}", encoded(entity), date.get(..7)?))
}

async fn journals(client: &ServiceClient) -> Result<Vec<Approval>, Reject> {
    let message =
        ListJournalsRequest { page_size: MOST, state: JournalState::Pending.into(), ..ListJournalsRequest::default() };
    let found = ask!(client, finance, JournalServiceClient::list_journals, message).await?;
    let approvals = found.journals.into_iter().filter_map(|pending| {
        let journal = pending.journal?;
        let minor = journal.lines.iter().map(|line| line.amount_minor.max(0)).sum();
        Some(Approval {
            link: link(&journal.entity, &journal.date, "JOURNALS")?,
            subject: journal.journal_id,
            summary: format!("Journal: {}", journal.reason),
            amount: Some(Money { currency_code: journal.currency_code, minor }),
            is_own: !client.is_second_to_named(&pending.prepared_by),
            requester: pending.prepared_by,
            requested_time_ms: pending.prepared_time_ms,
            ..Approval::default()
        })
    });
    Ok(approvals.collect())
}

async fn payments(client: &ServiceClient) -> Result<Vec<Approval>, Reject> {
    let message =
        ListPaymentsRequest { page_size: MOST, state: PaymentState::Pending.into(), ..ListPaymentsRequest::default() };
    let found = ask!(client, finance, PayableServiceClient::list_payments, message).await?;
    let approvals = found.payments.into_iter().filter_map(|pending| {
        let payment = pending.payment?;
        Some(Approval {
            link: link(&pending.entity, &payment.date, "PAYMENTS")?,
            subject: payment.payment_id,
            summary: format!("Payment to {}", pending.supplier),
            amount: Some(Money { currency_code: pending.currency_code, minor: pending.total_minor }),
            is_own: !client.is_second_to_named(&pending.prepared_by),
            requester: pending.prepared_by,
            requested_time_ms: pending.prepared_time_ms,
            ..Approval::default()
        })
    });
    Ok(approvals.collect())
}
