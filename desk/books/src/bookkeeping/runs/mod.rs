//! Payment runs: their list, the choice of due bills (`new`), a run's page (`show`) and its bank file (`file`).
//!
//! Finance keeps the runs, so a desk that is restored from a backup still knows which files were handed out.

pub(super) mod file;
mod new;
mod paid;
mod payees;
mod show;
mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use desk_supply::suppliers::bank_accounts;
use kit::Desk;
use kit::web::request::{Visitor, address};
use kit::web::service_client::ServiceClient;
use kit::web::{Cell, Column, Head, List, Reply, Table, Tone, export_menu};
use maud::html;
use stockmesh_desk_core::bank_accounts::display;
use stockmesh_proto::finance::v1::payment_run_service_client::PaymentRunServiceClient;
use stockmesh_proto::finance::v1::{ListPaymentRunsRequest, PaymentRun, PaymentRunState, SupplierPayment};
use stockmesh_types::Reject;

use super::bills::status_cell;
use super::decisions::MAX_PENDING;
use super::finance::{admit, gather};
use super::lists::{self, SEARCH, sorted};
use super::texts as say;
pub(super) use file::Files;
pub(super) use texts::run as title;

pub(super) const TITLE: &str = "Payment runs";
pub(super) const ADDRESS: &str = "/payables/runs";
const NEW: &str = "/payables/runs/new";
const SHOW: &str = "/payables/run";
pub(super) const READ: &str = "stockmesh.finance.v1.PaymentRunService/GetPaymentRun";
const PREPARE: &str = "stockmesh.finance.v1.PaymentRunService/PreparePaymentRun";
/// Its callers may also reject and export.
pub(super) const APPROVE: &str = "stockmesh.finance.v1.PaymentRunService/ApprovePaymentRun";

const LIST: List =
    List { views: &[("all", say::ALL, ""), ("open", say::OPEN, "")], filters: &[(SEARCH, "")], empty: texts::NO_RUNS };

pub(super) fn routes() -> Router<Arc<Desk>> {
    Router::new()
        .route(ADDRESS, get(list))
        .route(NEW, get(new::show).post(new::submit))
        .route(SHOW, get(show::show).post(show::submit))
}

pub(super) fn link(run_id: &str) -> String {
    address(SHOW, &[("id", run_id)])
}

/// The account that finance pinned to a payment.
pub(super) fn account_cell(payment: &SupplierPayment) -> Cell {
    let account = payment.account.as_ref().and_then(|account| account.details.as_ref());
    account.map_or_else(|| Cell::text(texts::NO_ACCOUNT), |account| Cell::text(display(account)).note(&account.holder))
}

pub(super) async fn pending(client: &ServiceClient) -> Result<Vec<PaymentRun>, Reject> {
    let message = ListPaymentRunsRequest { only_open: true, ..Default::default() };
    let open = gather!(client, PaymentRunServiceClient::list_payment_runs, message, runs, 1).await?.rows;
    Ok(open.into_iter().filter(|run| run.state() == PaymentRunState::Pending).take(MAX_PENDING as usize).collect())
}

fn status(run: &PaymentRun) -> (Tone, &'static str) {
    match run.state() {
        PaymentRunState::Pending | PaymentRunState::Unspecified => (Tone::Care, say::AWAITING_APPROVAL),
        PaymentRunState::Approved => (Tone::Info, texts::READY),
        PaymentRunState::Exported => (Tone::Fine, texts::EXPORTED),
        PaymentRunState::Rejected => (Tone::Neutral, say::REJECTED),
    }
}

fn table() -> Table<'static, PaymentRun> {
    Table::<PaymentRun>::new()
        .column(Column::new(texts::RUN, "run"), |run| {
            Cell::text(&run.run_id).shown(html! { (texts::RUN) }).link(link(&run.run_id))
        })
        .column(sorted(say::PAYMENT_DATE, "date"), |run| Cell::day(&run.date))
        .column(sorted(say::BANK_ACCOUNT, "bank"), |run| Cell::text(&run.bank).note(super::other_entity(&run.entity)))
        .column(sorted(say::STATUS, "status"), |run| status_cell(status(run)))
        .column(Column::new(say::PREPARED_BY, "prepared_by"), |run| Cell::text(&run.prepared_by))
        .column(Column::new(say::DECIDED_BY, "decided_by"), |run| Cell::text(&run.decided_by))
        .column(Column::new(say::PAYMENTS, "payments"), |run| Cell::number(run.payment_count))
        .column(Column::export_only("currency"), |run| Cell::text(&run.currency_code))
        .column(sorted(say::TOTAL, "total"), |run| Cell::money(run.total_minor, &run.currency_code))
}

async fn list(visitor: Visitor) -> Reply {
    admit(&visitor, READ)?;
    let (client, list) = (visitor.client(), LIST.open(&visitor, table())?);
    let message = ListPaymentRunsRequest { only_open: list.selection().view == "open", ..Default::default() };
    let pages = lists::page_limit(&visitor, true);
    let found = gather!(client, PaymentRunServiceClient::list_payment_runs, message, runs, pages).await?;
    let rows = list.matching(found.rows);
    if list.is_export() {
        lists::check_whole(found.is_cut)?;
        return list.export_rows("payment-runs", &rows).await;
    }
    let actions = html! {
        @if client.may(bank_accounts::READ) { a.button href=(bank_accounts::LIST) { (texts::ACCOUNTS) } }
        (export_menu(&visitor))
        @if client.may(PREPARE) { a.button.main href=(NEW) { (texts::NEW) } }
    };
    let content =
        html! { (lists::top(&visitor, lists::PAYABLE_TABS, found.is_cut)) (list.card_of_rows(&rows, html! {})?) };
    Ok(visitor.page(Head::new(TITLE).actions(actions), content))
}
