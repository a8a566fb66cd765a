//! Debts that are written off, and the claim of their VAT once they are six months overdue.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ServiceClient, ask};
use kit::web::{Cell, Column, Reply, Table, Waiting, post_form};
use maud::{Html, html};
use stockmesh_proto::feed::v1::{VoucherLine, VoucherLineKind, VoucherRecorded};
use stockmesh_proto::finance::v1::receivable_service_client::ReceivableServiceClient;
use stockmesh_proto::finance::v1::voucher_service_client::VoucherServiceClient;
use stockmesh_proto::finance::v1::{BadDebt, ListBadDebtsRequest, RecordCustomerPaymentRequest};
use stockmesh_types::Reject;

use super::customer::{self, Account};
use super::customer_payment::METHOD;
use super::finance::{admit, document_id, plain, read, today};
use super::names::CustomerNames;
use super::{full_day, texts as say};

pub(super) const ADDRESS: &str = "/receivables/relief";
/// The one country whose relief finance knows.
pub(super) const RELIEF_COUNTRY: &str = "GB";

/// Without a customer: the debts whose VAT is still to be reclaimed.
pub(super) async fn load(client: &ServiceClient, entity: &str, customer: &str) -> Result<Vec<BadDebt>, Reject> {
    let message = ListBadDebtsRequest { entity: entity.to_owned(), customer: customer.to_owned() };
    Ok(read!(client, ReceivableServiceClient::list_bad_debts, message).await?.bad_debts)
}

fn is_claimable(visitor: &Visitor, debt: &BadDebt) -> bool {
    debt.unclaimed_minor > 0 && debt.relief_date <= today(visitor)
}

pub(super) async fn count(visitor: &Visitor) -> Result<Waiting, Reject> {
    let debts = load(&visitor.client(), "", "").await?;
    let count = debts.iter().filter(|debt| is_claimable(visitor, debt)).count() as i64;
    Ok(Waiting { count, late: 0, label: say::TO_CLAIM })
}

fn relief(visitor: &Visitor, debt: &BadDebt) -> Html {
    let money = |minor| visitor.locale.money(minor, &debt.currency_code);
    let (unclaimed, minor) = (money(debt.unclaimed_minor), debt.unclaimed_minor.to_string());
    let action =
        customer::link(&debt.customer, &debt.entity, &debt.currency_code).replacen(customer::ADDRESS, ADDRESS, 1);
    let button = html! { button { (say::CLAIM_VAT) } };
    html! {
        @if debt.relieved_minor > 0 { (say::reclaimed(&money(debt.relieved_minor))) " " }
        @if debt.unclaimed_minor > 0 { (say::claim_from(&unclaimed, &full_day(&visitor.locale, &debt.relief_date))) }
        @if is_claimable(visitor, debt) && visitor.client().may(METHOD) {
            (post_form(&action, &[("order", &debt.order_id), ("amount", &minor)], button))
        }
    }
}

/// Empty without debts. With `names`, each row has its customer.
pub(super) fn card(visitor: &Visitor, debts: &[BadDebt], names: Option<&CustomerNames>) -> Html {
    let mut table = Table::<BadDebt>::new();
    if let Some(names) = names {
        table = table.column(say::CUSTOMER, move |debt| {
            Cell::text(names.of(&debt.customer)).link(customer::link(&debt.customer, &debt.entity, &debt.currency_code))
        });
    }
    let table = table
        .column(say::ORDER, |debt| Cell::text(&debt.order_id))
        .column(say::WRITTEN_OFF, |debt| Cell::money(debt.amount_minor, &debt.currency_code))
        .column(Column::page_only(say::VAT_RELIEF), |debt| Cell::markup(relief(visitor, debt)));
    html! { @if !debts.is_empty() { (kit::web::card(say::BAD_DEBTS, table.render(&visitor.locale, debts))) } }
}

pub(super) async fn claim(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, METHOD)?;
    let (client, account, request_id) = (visitor.client(), Account::of(&visitor).await?, form.request()?);
    let line = VoucherLine {
        kind: VoucherLineKind::BadDebtRelieved.into(),
        amount_minor: form.number("amount").unwrap_or(0),
        order_id: form.get("order").to_owned(),
        jurisdiction: RELIEF_COUNTRY.to_owned(),
        ..Default::default()
    };
    let voucher = VoucherRecorded {
        voucher_id: document_id("RELIEF", &request_id),
        entity: account.entity.clone(),
        currency_code: account.currency.clone(),
        date: today(&visitor),
        reason: say::VAT_RELIEF.to_owned(),
        lines: vec![line],
        ..Default::default()
    };
    let message = RecordCustomerPaymentRequest { request_id, voucher: Some(voucher), person: client.person() };
    let outcome = ask!(client, finance, VoucherServiceClient::record_customer_payment, message).await;
    Ok(visitor.finish(&account.page(customer::ADDRESS), outcome.map(|_| Flash::done(say::VAT_CLAIMED)).map_err(plain)))
}
