//! The list of payments to suppliers, below those that wait for approval.

use std::collections::BTreeMap;

use kit::web::request::{Visitor, address};
use kit::web::service_client::ServiceClient;
use kit::web::{Cell, Column, Head, List, Reply, Table, Tone, export_menu};
use maud::{Html, html};
use stockmesh_proto::feed::v1::{SupplierPaymentLine, SupplierPaymentPrepared};
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::{
    InvoiceState, ListInvoicesRequest, ListPaymentsRequest, PaymentState, SupplierPayment,
};
use stockmesh_types::Reject;

use super::bills::{self, SUPPLIER, status_cell};
use super::decisions::{self, MAX_PENDING, Pending};
use super::finance::{admit, gather};
use super::lists::{self, ENTITY, OPEN_PAGES, SEARCH, admits, chosen, entry_cell, sorted};
use super::names::{SupplierNames, other_entity};
use super::{bill, runs, texts as say};

pub(super) const ADDRESS: &str = "/payables/payments";
pub(super) const LIST_METHOD: &str = "stockmesh.finance.v1.PayableService/ListPayments";

const LIST: List = List {
    views: &[
        ("all", say::ALL, ""),
        ("pending", say::AWAITING_APPROVAL, ""),
        ("paid", say::PAID, ""),
        ("rejected", say::REJECTED, ""),
    ],
    filters: &[(SEARCH, ""), (SUPPLIER, ""), (ENTITY, "")],
    empty: say::NO_PAYMENTS,
};

pub(super) struct Payment {
    pub document: SupplierPaymentPrepared,
    pub record: SupplierPayment,
}

impl From<SupplierPayment> for Payment {
    fn from(mut record: SupplierPayment) -> Self {
        Self { document: record.payment.take().unwrap_or_default(), record }
    }
}

impl Payment {
    pub fn kind(&self) -> &'static str {
        if self.record.run_id.is_empty() { say::SINGLE_PAYMENT } else { say::OF_RUN }
    }

    pub fn status(&self) -> (Tone, &'static str) {
        match self.record.state() {
            PaymentState::Pending if !self.record.run_id.is_empty() => (Tone::Info, say::IN_RUN),
            PaymentState::Pending | PaymentState::Unspecified => (Tone::Care, say::AWAITING_APPROVAL),
            PaymentState::Posted => (Tone::Fine, say::PAID),
            PaymentState::Rejected => (Tone::Neutral, say::REJECTED),
        }
    }
}

pub(super) fn link(id: &str) -> String {
    address(ADDRESS, &[("id", id)])
}

/// Single payments that wait for approval. Those of a run are approved with their run.
pub(super) async fn pending(client: &ServiceClient) -> Result<Vec<Payment>, Reject> {
    let message = ListPaymentsRequest { state: PaymentState::Pending.into(), ..Default::default() };
    let found = gather!(client, PayableServiceClient::list_payments, message, payments, OPEN_PAGES).await?;
    let single = found.rows.into_iter().filter(|payment| payment.run_id.is_empty());
    Ok(single.take(MAX_PENDING as usize).map(Payment::from).collect())
}

async fn cards(visitor: &Visitor, payments: &[Payment]) -> Result<Html, Reject> {
    let (client, locale) = (visitor.client(), &visitor.locale);
    let pages = if payments.is_empty() { 0 } else { OPEN_PAGES };
    let message = ListInvoicesRequest { state: InvoiceState::Payable.into(), ..Default::default() };
    let open = gather!(client, PayableServiceClient::list_invoices, message, invoices, pages).await?.rows;
    let numbers: BTreeMap<String, String> =
        open.into_iter().filter_map(|bill| bill.invoice).map(|bill| (bill.invoice_id, bill.invoice_number)).collect();
    let names =
        SupplierNames::load(&visitor.desk, payments.iter().map(|payment| payment.record.supplier.clone()).collect())
            .await?;
    let documents = payments.iter().map(|Payment { document, record }| Pending {
        id: &document.payment_id,
        title: say::payment_from(names.of(&record.supplier), &document.bank, &super::full_day(locale, &document.date)),
        amount: locale.money(record.total_minor, &record.currency_code),
        by: &record.prepared_by,
        reason: "",
        details: Table::<SupplierPaymentLine>::new()
            .column(say::BILL, |line| {
                Cell::text(numbers.get(&line.invoice_id).unwrap_or(&line.invoice_id)).link(bill::link(&line.invoice_id))
            })
            .column(say::PAY_TO, |_| runs::account_cell(record))
            .column(say::AMOUNT, |line| Cell::money(line.amount_minor, &record.currency_code))
            .render(locale, &document.lines),
    });
    Ok(decisions::cards(visitor, &decisions::PAYMENT, documents.collect()))
}

fn table(names: SupplierNames) -> Table<'static, Payment> {
    Table::<Payment>::new()
        .column(sorted(say::SUPPLIER, "supplier"), move |payment| {
            Cell::text(names.of(&payment.record.supplier)).note(other_entity(&payment.record.entity))
        })
        .column(Column::new(say::PAYMENT, "payment"), |payment| {
            let cell = Cell::text(&payment.document.payment_id).shown(html! { (payment.kind()) });
            if payment.record.run_id.is_empty() { cell } else { cell.link(runs::link(&payment.record.run_id)) }
        })
        .column(Column::export_only("pay_to"), |payment| runs::account_cell(&payment.record))
        .column(Column::export_only("entity"), |payment| Cell::text(&payment.record.entity))
        .column(sorted(say::DATE, "date"), |payment| Cell::day(&payment.document.date))
        .column(sorted(say::BANK_ACCOUNT, "bank"), |payment| Cell::text(&payment.document.bank))
        .column(sorted(say::STATUS, "status"), |payment| {
            status_cell(payment.status()).note(&payment.record.decision_note)
        })
        .column(Column::new(say::PREPARED_BY, "prepared_by"), |payment| Cell::text(&payment.record.prepared_by))
        .column(Column::new(say::DECIDED_BY, "decided_by"), |payment| Cell::text(&payment.record.decided_by))
        .column(Column::new(say::ENTRY, "entry"), |payment| entry_cell(payment.record.entry_number))
        .column(Column::export_only("currency"), |payment| Cell::text(&payment.record.currency_code))
        .column(sorted(say::AMOUNT, "amount"), |payment| {
            Cell::money(payment.record.total_minor, &payment.record.currency_code)
        })
}

pub(super) async fn list(visitor: Visitor) -> Reply {
    admit(&visitor, LIST_METHOD)?;
    let client = visitor.client();
    let state = match visitor.query.get("view") {
        "pending" => PaymentState::Pending,
        "paid" => PaymentState::Posted,
        "rejected" => PaymentState::Rejected,
        _ => PaymentState::Unspecified,
    };
    let message = ListPaymentsRequest {
        state: state.into(),
        supplier: chosen(&visitor, &SUPPLIER),
        newest_first: true,
        ..Default::default()
    };
    let id = visitor.query.get("id");
    let pages = lists::page_limit(&visitor, id.is_empty() && chosen(&visitor, &SEARCH).is_empty());
    let mut found = gather!(client, PayableServiceClient::list_payments, message, payments, pages).await?;
    found.rows.retain(|payment| admits(&visitor, &ENTITY, &payment.entity));
    found.rows.retain(|one| id.is_empty() || one.payment.as_ref().is_some_and(|document| document.payment_id == id));
    let names =
        SupplierNames::load(&visitor.desk, found.rows.iter().map(|payment| payment.supplier.clone()).collect()).await?;
    let list = LIST.open(&visitor, table(names))?;
    let rows = list.matching(found.rows.into_iter().map(Payment::from).collect());
    if list.is_export() {
        lists::check_whole(found.is_cut)?;
        return list.export_rows("payments", &rows).await;
    }
    let waiting = pending(&client).await?;
    let cards = cards(&visitor, &waiting).await?;
    let card = list.card_of_rows(&rows, html! { a.button href=(bills::ADDRESS) { (say::OPEN_BILLS) } })?;
    let actions =
        html! { @if !id.is_empty() { a.button href=(ADDRESS) { (say::ALL_PAYMENTS) } } (export_menu(&visitor)) };
    let head = Head::new(say::PAYMENTS).line(say::awaiting(waiting.len())).actions(actions);
    Ok(visitor.page(head, html! { (lists::top(&visitor, lists::PAYABLE_TABS, found.is_cut)) (cards) (card) }))
}
