//! The bookkeepers' daily work: suppliers' bills and their payment, customers' invoices and payments, manual journals, suspense and payouts.
//!
//! Finance has the books and the rules. These pages call it on behalf of the viewer, and store nothing. They use the trade's words: a supplier's
//! *bill* is finance's `SupplierInvoice`, and a customer's *invoice* is finance's `Bill`.
//! Must not know: posting rules.

mod ageing;
mod approvals;
mod bad_debts;
mod bill;
mod bill_entries;
mod bill_match;
mod bills;
mod chart;
mod customer;
mod customer_forms;
mod customer_payment;
mod decisions;
mod finance;
mod invoices;
mod issue_invoice;
mod journals;
mod lists;
mod names;
mod new_bill;
mod new_journal;
mod pay;
mod payments;
mod payouts;
mod reminders;
mod runs;
mod statement;
mod suspense;
mod texts;
mod wording;

use kit::restore_log::Replay;
use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use desk_orders::customers::pages::credit::DETAILS;
use kit::web::page::Destination;
use kit::web::request::Visitor;
use kit::web::service_client::ServiceClient;
use kit::web::{Counting, Icon, Search};
use kit::{Capability, Desk};
use stockmesh_office_proto::v1::payment_file_service_server::PaymentFileServiceServer;
use tonic::service::RoutesBuilder;

pub(crate) use bill::{DOCUMENT_ADDRESS, DOCUMENT_PREFIX};
pub use bill_entries::due_by_terms;
pub(crate) use bill_entries::{read_rate, typed_rate};
pub(crate) use bill_match::OrderMatch;
pub(crate) use bills::Bill;
pub use chart::account_part;
pub(crate) use chart::{CURRENCY, Chart, ENTITY, read_currency};
pub(crate) use decisions::{approve, reject};
pub(crate) use finance::{admit, document_id, may, plain, read_date, today};
pub use names::{CustomerNames, SupplierNames, entity_name, other_entity};
pub(crate) use new_bill::{ADDRESS as NEW_BILL, BillForm, METHOD as ENTER_BILL};
pub(crate) use new_journal::{CREDIT, DEBIT, debit_minor};
pub(crate) use pay::{typed, with_line};
pub use wording::{finding, full_day, with_money};

const PAYABLES: &str = "/payables";
const RECEIVABLES: &str = "/receivables";

pub struct Bookkeeping;

impl Capability for Bookkeeping {
    fn name(&self) -> &'static str {
        "bookkeeping"
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(PaymentFileServiceServer::new(runs::Files(desk.into())));
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(PAYABLES, get(ageing::payables))
            .route(bills::ADDRESS, get(bills::list))
            .route(bill::ADDRESS, get(bill::show).post(bill::hold))
            .route(new_bill::ADDRESS, get(new_bill::show).post(new_bill::submit))
            .route(pay::ADDRESS, get(pay::show).post(pay::submit))
            .route(payments::ADDRESS, get(payments::list))
            .merge(runs::routes())
            .route(RECEIVABLES, get(ageing::receivables))
            .route(invoices::ADDRESS, get(invoices::list))
            .route(crate::invoices::ISSUE_ADDRESS, get(issue_invoice::show).post(issue_invoice::submit))
            .route(reminders::ADDRESS, axum::routing::post(reminders::send))
            .route(customer::ADDRESS, get(customer::show).post(customer::decide_terms))
            .route(DETAILS, get(customer_forms::show_details).post(customer_forms::submit_details))
            .route(customer_forms::TERMS, get(customer_forms::show_terms).post(customer_forms::submit_terms))
            .route(customer_payment::ADDRESS, get(customer_payment::show).post(customer_payment::submit))
            .route(statement::ADDRESS, get(statement::show))
            .route(bad_debts::ADDRESS, post(bad_debts::claim))
            .route(journals::ADDRESS, get(journals::list))
            .route(new_journal::ADDRESS, get(new_journal::show).post(new_journal::submit))
            .route(suspense::ADDRESS, get(suspense::list))
            .route(suspense::ITEM, get(suspense::show).post(suspense::submit))
            .route(payouts::ADDRESS, get(payouts::list))
            .route(payouts::LINE, get(payouts::show).post(payouts::submit))
            .route(decisions::ADDRESS, post(decisions::submit))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[
            Destination {
                path: PAYABLES,
                title: texts::PAYABLES,
                icon: Icon::PAYABLES,
                group: "Finance",
                method: ageing::OWED,
                rank: 61,
            },
            Destination {
                path: RECEIVABLES,
                title: texts::RECEIVABLES,
                icon: Icon::RECEIVABLES,
                group: "Finance",
                method: ageing::OWING,
                rank: 62,
            },
        ]
    }

    fn waiting<'a>(&self, visitor: &'a Visitor, path: &str) -> Option<Counting<'a>> {
        if path == RECEIVABLES && finance::may(visitor, customer_payment::METHOD) {
            return Some(Box::pin(bad_debts::count(visitor)));
        }
        let has_count = path == PAYABLES && finance::may(visitor, decisions::PAYMENT.method);
        has_count.then(|| Box::pin(approvals::count(visitor)) as Counting<'a>)
    }

    fn search<'a>(&self, visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
        finance::may(visitor, bills::LIST_METHOD).then(|| bills::search(visitor, text))
    }

    fn approvals<'a>(&self, client: &'a ServiceClient) -> Vec<kit::approvals::Source<'a>> {
        approvals::sources(client)
    }

    fn assume_worst(&self, with: &Replay<'_>, since: &str) -> Result<(), kit::store::StoreError> {
        let text = format!(
            "Payment files wait for this check. Import your bank statements since {since}, and match the payments to suppliers. Stop every bank account that was stopped or replaced since"
        );
        kit::restore_log::checks::add(with.connection, runs::file::PAYMENTS, &text)
    }

    fn screen<'a>(&self, client: &'a ServiceClient, method: &str, request: &[u8]) -> Option<kit::Screening<'a>> {
        runs::file::screen(client, method, request)
    }
}
