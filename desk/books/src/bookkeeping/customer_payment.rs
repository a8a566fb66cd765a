//! The form that records a customer's payment and spreads it over their orders. With `apply=yes` it spreads their unapplied money instead.

use std::sync::Arc;

use axum::response::Response;
use desk_orders::customers;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ask;
use kit::web::{Cell, Column, Editor, Entries, Field, Head, Reply, Table, card};
use maud::html;
use stockmesh_proto::feed::v1::{VoucherLine, VoucherLineKind, VoucherRecorded};
use stockmesh_proto::finance::v1::voucher_service_client::VoucherServiceClient;
use stockmesh_proto::finance::v1::{OpenReceivable, RecordCustomerPaymentRequest};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject, RequestId};

use super::chart::{BANK, Chart};
use super::customer::{self, Account};
use super::finance::{admit, document_id, plain, read_date, today};
use super::pay::{MAX_LINES, typed, with_line};
use super::texts as say;

pub(super) const ADDRESS: &str = "/receivables/payment";
pub(super) const METHOD: &str = "stockmesh.finance.v1.VoucherService/RecordCustomerPayment";

/// Names the voucher through all submissions. The request id changes after a refusal, even if an unanswered attempt before it was booked.
const FORM_ID: Field = Field::hidden("form");
const RECEIVED: Field = Field::money("received", say::AMOUNT_RECEIVED);
const DATE: Field = Field::date("date", say::DATE);
const REFERENCE: Field = Field::text("reason", say::REFERENCE).optional().hint(say::NO_NAMES);
const ORDER: Field = Field::hidden("order");
const PART: Field = Field::money("part", say::PART).optional().path("amount_minor");

fn is_applying(visitor: &Visitor) -> bool {
    visitor.query.get("apply") == "yes"
}

/// Spreads an amount over debts in their order.
fn spread(mut minor: i64, debts: impl Iterator<Item = i64>) -> Vec<i64> {
    let take = |debt: i64| {
        let part = debt.min(minor).max(0);
        minor -= part;
        part
    };
    debts.map(take).collect()
}

/// Gives the form a line for each order, and spreads an amount over them.
fn with_orders(visitor: &Visitor, mut editor: Editor, orders: &[OpenReceivable], minor: i64) -> Editor {
    let parts = spread(minor, orders.iter().map(|order| order.amount_minor));
    for (at, (order, part)) in orders.iter().zip(parts).enumerate() {
        let part = if part == 0 { String::new() } else { typed(&visitor.locale, part, &order.currency_code) };
        editor = with_line(with_line(editor, at, &ORDER, &order.order_id), at, &PART, part);
    }
    editor.with_lines("lines", &ORDER)
}

async fn debts(visitor: &Visitor, account: &Account) -> Result<Vec<OpenReceivable>, Reject> {
    Ok(account
        .open_orders(visitor)
        .await?
        .rows
        .into_iter()
        .filter(|order| order.amount_minor > 0)
        .take(MAX_LINES)
        .collect())
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, METHOD)?;
    let account = Account::of(&visitor).await?;
    let (orders, chart) = (debts(&visitor, &account).await?, Chart::load(&visitor).await);
    let minor = if is_applying(&visitor) { account.unapplied_minor(&visitor.client()).await? } else { 0 };
    let editor = Editor::new(&visitor.locale).with(&DATE, today(&visitor)).with(&BANK, chart.only_bank());
    let editor = editor.with(&FORM_ID, new_request_id());
    Ok(render(&visitor, &account, &with_orders(&visitor, editor, &orders, minor), &orders, &chart))
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, METHOD)?;
    let account = Account::of(&visitor).await?;
    let mut editor = Editor::submitted(&visitor.locale, &form).with_lines("lines", &ORDER);
    if editor.is_saved() {
        match save(&visitor, &account, &editor, form.request()?).await {
            Ok(flash) => return Ok(visitor.finish(&account.page(customer::ADDRESS), Ok(flash))),
            Err(reject) => editor.refuse(reject),
        }
    }
    let (orders, chart) = (debts(&visitor, &account).await.unwrap_or_default(), Chart::load(&visitor).await);
    if form.get("do") == "spread" {
        match editor.money(&RECEIVED, &account.currency) {
            Ok(minor) => {
                let kept = [RECEIVED, DATE, BANK, REFERENCE, FORM_ID, Field::hidden("request")];
                let fresh =
                    kept.iter().fold(Editor::new(&visitor.locale), |fresh, field| fresh.with(field, editor.get(field)));
                editor = with_orders(&visitor, fresh, &orders, minor);
            }
            Err(reject) => editor.refuse(reject),
        }
    }
    Ok(render(&visitor, &account, &editor, &orders, &chart))
}

/// Whether the desk or the books know a customer. Finance takes money for any number, and no list would show that of a mistyped one.
async fn is_known(visitor: &Visitor, account: &Account) -> Result<bool, Reject> {
    let (client, desk, id) = (visitor.client(), Arc::clone(&visitor.desk), account.customer.clone());
    let record = visitor
        .desk
        .readers
        .read(move |connection: &Connection| Ok(customers::details(connection, &desk.keys, &id)?))
        .await?;
    Ok(record.is_some()
        || !account.open_orders(visitor).await?.rows.is_empty()
        || account.details(&client).await?.is_some()
        || account.unapplied_minor(&client).await? != 0)
}

async fn save(visitor: &Visitor, account: &Account, editor: &Editor, request_id: String) -> Result<Flash, Reject> {
    let (client, is_applying) = (visitor.client(), is_applying(visitor));
    let money = |minor| visitor.locale.money(minor, &account.currency);
    let line = |kind: VoucherLineKind, amount_minor, order: &str| {
        let customer = if kind == VoucherLineKind::CustomerPaid { String::new() } else { account.customer.clone() };
        VoucherLine { kind: kind.into(), amount_minor, order_id: order.to_owned(), customer, ..Default::default() }
    };
    let kind = if is_applying { VoucherLineKind::UnappliedCashApplied } else { VoucherLineKind::CustomerPaid };
    let (mut lines, mut sources) = (Vec::new(), Vec::new());
    for entries in editor.lines() {
        let minor = if entries.get(&PART).is_empty() { 0 } else { entries.money(&PART, &account.currency)? };
        if minor > 0 {
            lines.push(line(kind, minor, entries.get(&ORDER)));
            sources.push(entries);
        }
    }
    let applied = lines.iter().map(|line| line.amount_minor).fold(0, i64::saturating_add);
    let rest = if is_applying { 0 } else { editor.money(&RECEIVED, &account.currency)? - applied };
    if rest < 0 {
        return Err(editor.blame(&RECEIVED, Reject::new(Reason::InvalidValue, say::spread_too_much(&money(applied)))));
    }
    lines.extend((rest > 0).then(|| line(VoucherLineKind::CustomerPaidOnAccount, rest, "")));
    if lines.is_empty() {
        return Err(editor.blame(&RECEIVED, Reject::new(Reason::MissingField, say::NO_AMOUNT)));
    }
    if applied == 0 && !is_known(visitor, account).await? {
        return Err(Reject::new(Reason::InvalidValue, say::NO_SUCH_CUSTOMER));
    }
    let done = if is_applying { say::UNAPPLIED_MONEY_APPLIED } else { say::PAYMENT_RECORDED };
    let form_id = RequestId::new(editor.get(&FORM_ID))?.to_string();
    let voucher = VoucherRecorded {
        voucher_id: document_id("RCPT", &form_id),
        entity: account.entity.clone(),
        currency_code: account.currency.clone(),
        date: read_date(visitor, editor, &DATE)?,
        bank: if is_applying { String::new() } else { editor.text(&BANK)? },
        reason: Some(editor.text(&REFERENCE)?).filter(|text| !text.is_empty()).unwrap_or_else(|| done.to_owned()),
        lines,
    };
    let message = RecordCustomerPaymentRequest { request_id, voucher: Some(voucher), person: client.person() };
    if let Err(reject) =
        ask!(client, finance, VoucherServiceClient::record_customer_payment, message).await.map_err(plain)
    {
        if matches!(reject.reason, Reason::RequestIdReused | Reason::DocumentIdReused) {
            return Err(Reject::new(reject.reason, say::RECORDED_BEFORE));
        }
        // Finance counts only the lines that have an amount.
        let source = sources.iter().enumerate().find(|(n, _)| reject.field.starts_with(&format!("lines[{n}]")));
        return Err(match source {
            Some((_, entries)) => entries.blame(&PART, reject),
            None if reject.field.starts_with("lines") => editor.blame(&RECEIVED, reject),
            None => reject,
        });
    }
    Ok(Flash { rest: if rest > 0 { say::stays_unapplied(&money(rest)) } else { String::new() }, ..Flash::done(done) })
}

fn render(visitor: &Visitor, account: &Account, editor: &Editor, orders: &[OpenReceivable], chart: &Chart) -> Response {
    let is_applying = is_applying(visitor);
    let (title, note, fields) = if is_applying {
        (say::APPLY, say::APPLY_NOTE, vec![DATE])
    } else {
        (say::RECORD_PAYMENT, say::RECEIPT_NOTE, vec![RECEIVED, DATE, BANK, REFERENCE])
    };
    let cell = |line: &Entries, show: fn(&OpenReceivable) -> Cell| {
        orders.iter().find(|order| order.order_id == line.get(&ORDER)).map_or_else(Cell::default, show)
    };
    let table = Table::<Entries>::new()
        .column(say::ORDER, |line| Cell::text(line.get(&ORDER)))
        .column(say::INVOICES, |line| {
            cell(line, |order| {
                Cell::text(
                    order
                        .bills
                        .iter()
                        .map(|bill| bill.bill_id.as_str())
                        .filter(|id| !id.is_empty())
                        .collect::<Vec<_>>()
                        .join(", "),
                )
            })
        })
        .column(say::DUE, |line| cell(line, |order| Cell::day(&order.due_date)))
        .column(say::OPEN, |line| cell(line, |order| Cell::money(order.amount_minor, &order.currency_code)))
        .column(Column::page_only(PART.label).class("number short"), |line| line.cell(&PART));
    let content = html! {
        (card(say::PAYMENT, html! { div.body { div.fields { @for field in &fields { (editor.field(field)) } } (chart.datalists()) } }))
        @if !editor.lines().is_empty() {
            (card(say::OPEN_ORDERS, html! {
                (editor.lines_table(table))
                @if !is_applying { footer { button name="do" value="spread" { (say::SPREAD) } } }
            }))
        }
        (editor.field(&FORM_ID))
        (editor.savebar(note, title))
    };
    let action = visitor.query.address_with(ADDRESS, &[("entity", &account.entity), ("currency", &account.currency)]);
    visitor.page(Head::new(title).line(account.line()), editor.form(&action, content))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn money_pays_the_oldest_debts_and_never_more_than_they_are() {
        assert_eq!(spread(250, [100, 200, 300].into_iter()), [100, 150, 0]);
        assert_eq!(spread(900, [100, 200].into_iter()), [100, 200]);
    }
}
