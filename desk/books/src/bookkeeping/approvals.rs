//! Documents that wait for a second person in finance, for Today and for the navigation.

use kit::approvals::{Kind, Source};
use kit::web::Waiting;
use kit::web::request::{Visitor, address};
use kit::web::service_client::ServiceClient;
use stockmesh_office_proto::v1::Approval;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::receivable_service_client::ReceivableServiceClient;
use stockmesh_proto::finance::v1::{GetReceivablesAgeingRequest, InvoiceState, ListInvoicesRequest};
use stockmesh_types::Reject;

use super::bills::{self, Bill};
use super::decisions::{self, MAX_PENDING};
use super::finance::{gather, read};
use super::names::{CustomerNames, SupplierNames};
use super::{ageing, customer, journals, payments, payouts, runs, suspense, texts as say};

const BILLS: Kind = Kind { name: "supplier_bill", read: bills::LIST_METHOD, decide: decisions::BILL.method };
const PAYMENTS: Kind =
    Kind { name: "supplier_payment", read: payments::LIST_METHOD, decide: decisions::PAYMENT.method };
const RUNS: Kind = Kind { name: "payment_run", read: runs::READ, decide: runs::APPROVE };
const JOURNALS: Kind = Kind { name: "journal", read: journals::LIST_METHOD, decide: decisions::JOURNAL.method };
const VOUCHERS: Kind = Kind {
    name: "voucher",
    read: "stockmesh.finance.v1.VoucherService/ListVouchers",
    decide: decisions::VOUCHER.method,
};
const SETTLEMENTS: Kind =
    Kind { name: "suspense_resolution", read: suspense::LIST_METHOD, decide: decisions::RESOLUTION.method };
const PAYOUTS: Kind = Kind { name: "payout_difference", read: payouts::LIST_METHOD, decide: payouts::METHOD };
const TERMS: Kind = Kind { name: "customer_terms", read: ageing::OWING, decide: customer::APPROVE_TERMS };

type ApprovalsResult = Result<Vec<Approval>, Reject>;

pub(super) fn sources(client: &ServiceClient) -> Vec<Source<'_>> {
    if client.desk.config.finance.is_empty() {
        return Vec::new();
    }
    vec![
        Source::fetched(&BILLS, of_bills(client)),
        Source::fetched(&PAYMENTS, of_payments(client)),
        Source::fetched(&RUNS, of_runs(client)),
        Source::fetched(&JOURNALS, of_journals(client)),
        Source::fetched(&VOUCHERS, of_vouchers(client)),
        Source::fetched(&SETTLEMENTS, of_settlements(client)),
        Source::fetched(&PAYOUTS, of_payouts(client)),
        Source::fetched(&TERMS, of_terms(client)),
    ]
}

/// Bills and payments that the visitor can approve.
pub(super) async fn count(visitor: &Visitor) -> Result<Waiting, Reject> {
    let client = visitor.client();
    let (bills, payments, runs) = tokio::try_join!(of_bills(&client), of_payments(&client), of_runs(&client))?;
    let count = bills.iter().chain(&payments).chain(&runs).filter(|approval| !approval.is_own).count() as i64;
    Ok(Waiting { count, late: 0, label: say::TO_APPROVE })
}

/// An approval with its requester, and with its amount unless the currency is empty.
fn requested(client: &ServiceClient, by: &str, requested_time_ms: i64, minor: i64, currency: &str) -> Approval {
    Approval {
        is_own: !client.is_second_to_named(by),
        requester: by.to_owned(),
        requested_time_ms,
        amount: (!currency.is_empty()).then(|| Money { currency_code: currency.to_owned(), minor }),
        ..Approval::default()
    }
}

async fn of_bills(client: &ServiceClient) -> ApprovalsResult {
    let message = ListInvoicesRequest { state: InvoiceState::Blocked.into(), ..Default::default() };
    let found = gather!(client, PayableServiceClient::list_invoices, message, invoices, 1).await?;
    let releasable: Vec<Bill> = found
        .rows
        .into_iter()
        .map(Bill::from)
        .filter(|bill| bill.record.is_releasable)
        .take(MAX_PENDING as usize)
        .collect();
    let names = bills::supplier_names(client, &releasable).await?;
    let approvals = releasable.into_iter().map(|bill| Approval {
        link: bill.link(),
        subject: bill.document.invoice_id.clone(),
        summary: bill.title(&names),
        ..requested(
            client,
            &bill.record.received_by,
            bill.record.received_time_ms,
            bill.total_minor(),
            &bill.document.currency_code,
        )
    });
    Ok(approvals.collect())
}

async fn of_payments(client: &ServiceClient) -> ApprovalsResult {
    let pending = payments::pending(client).await?;
    let names =
        SupplierNames::load(&client.desk, pending.iter().map(|payment| payment.record.supplier.clone()).collect())
            .await?;
    let approvals = pending.into_iter().map(|payments::Payment { document, record }| Approval {
        link: payments::link(&document.payment_id),
        subject: document.payment_id,
        summary: say::payment_to(names.of(&record.supplier)),
        ..requested(client, &record.prepared_by, record.prepared_time_ms, record.total_minor, &record.currency_code)
    });
    Ok(approvals.collect())
}

async fn of_runs(client: &ServiceClient) -> ApprovalsResult {
    let approvals = runs::pending(client).await?.into_iter().map(|run| Approval {
        link: runs::link(&run.run_id),
        summary: runs::title(&super::full_day(&client.desk.locale(), &run.date)),
        subject: run.run_id,
        ..requested(client, &run.prepared_by, run.prepared_time_ms, run.total_minor, &run.currency_code)
    });
    Ok(approvals.collect())
}

async fn of_journals(client: &ServiceClient) -> ApprovalsResult {
    let approvals = journals::pending(client).await?.into_iter().map(|journal| Approval {
        link: journals::link(&journal.document.journal_id),
        subject: journal.document.journal_id.clone(),
        summary: format!("{}: {}", say::JOURNAL, journal.document.reason),
        ..requested(
            client,
            &journal.record.prepared_by,
            journal.record.prepared_time_ms,
            journal.debits_minor(),
            &journal.document.currency_code,
        )
    });
    Ok(approvals.collect())
}

async fn of_vouchers(client: &ServiceClient) -> ApprovalsResult {
    let approvals = journals::pending_vouchers(client).await?.into_iter().map(|(document, record)| Approval {
        link: journals::link(&document.voucher_id),
        subject: document.voucher_id.clone(),
        summary: format!("{}: {}", say::VOUCHER, document.reason),
        ..requested(
            client,
            &record.recorded_by,
            record.recorded_time_ms,
            journals::voucher_minor(&document),
            &document.currency_code,
        )
    });
    Ok(approvals.collect())
}

async fn of_settlements(client: &ServiceClient) -> ApprovalsResult {
    let approvals = suspense::pending(client).await?.into_iter().map(|(document, record)| Approval {
        link: address(suspense::ADDRESS, &[("id", &document.resolution_id)]),
        subject: document.resolution_id,
        summary: format!("{}: {}", say::SUSPENSE, document.reason),
        ..requested(client, &record.prepared_by, record.prepared_time_ms, record.amount_minor, &record.currency_code)
    });
    Ok(approvals.collect())
}

/// One approval for each payout, with the sum of its differences.
async fn of_payouts(client: &ServiceClient) -> ApprovalsResult {
    let found = payouts::open(client).await?.rows;
    let approvals = found.chunk_by(|one, next| one.payout == next.payout).take(MAX_PENDING as usize).map(|lines| {
        let first = &lines[0];
        Approval {
            link: address(payouts::ADDRESS, &[("q", &first.payout)]),
            subject: first.payout.clone(),
            summary: say::payout_differs(&first.payout, &first.provider),
            ..requested(client, &first.by, first.time_ms, lines.iter().map(|line| line.minor).sum(), &first.currency)
        }
    });
    Ok(approvals.collect())
}

async fn of_terms(client: &ServiceClient) -> ApprovalsResult {
    let message = GetReceivablesAgeingRequest { without_unshipped: true, ..Default::default() };
    let customers = read!(client, ReceivableServiceClient::get_receivables_ageing, message).await?.customers;
    let unnamed = CustomerNames::default();
    let proposed = customers.iter().filter(|one| !one.terms_proposed_by.is_empty()).take(MAX_PENDING as usize);
    // Finance does not tell when they were proposed.
    let approvals = proposed.map(|one| Approval {
        link: customer::link(&one.customer, &one.entity, &one.currency_code),
        subject: address("", &[("id", &one.customer), ("entity", &one.entity), ("currency", &one.currency_code)]),
        summary: say::terms_of(if one.customer_name.is_empty() {
            unnamed.of(&one.customer)
        } else {
            one.customer_name.as_str()
        }),
        ..requested(client, &one.terms_proposed_by, 0, 0, "")
    });
    Ok(approvals.collect())
}
