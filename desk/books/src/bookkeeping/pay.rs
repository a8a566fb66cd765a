//! The form that pays the ticked bills: one payment for each supplier, legal entity and currency.

use std::collections::BTreeMap;

use futures::future::try_join_all;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ask, is_down};
use kit::web::{Cell, Column, Editor, Entries, Field, Head, Reply, Table, card};
use maud::html;
use stockmesh_desk_core::cases::nth_request;
use stockmesh_proto::feed::v1::{SupplierPaymentLine, SupplierPaymentPrepared};
use stockmesh_proto::finance::v1::PreparePaymentRequest;
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_types::{Reason, Reject};

use super::bills::{self, Bill};
use super::chart::{BANK, Chart};
use super::finance::{admit, document_id, plain, read_date, today};
use super::lists::Sums;
use super::names::SupplierNames;
use super::{payments, texts as say};

pub(super) const ADDRESS: &str = "/payables/pay";
pub(super) const METHOD: &str = "stockmesh.finance.v1.PayableService/PreparePayment";

const DATE: Field = Field::date("date", say::PAYMENT_DATE);
const BILL: Field = Field::hidden("bill");
const AMOUNT: Field = Field::money("amount", say::TO_PAY).path("amount_minor");
/// Most lines of a form.
pub(super) const MAX_LINES: usize = 200;

/// An amount as people type it.
pub(crate) fn typed(locale: &Locale, minor: i64, currency: &str) -> String {
    locale.decimal(&Locale::plain(minor, currency))
}

/// Sets a field of one of the form's `lines`.
pub(crate) fn with_line(editor: Editor, at: usize, field: &Field<'_>, value: impl Into<String>) -> Editor {
    editor.with(&Field::hidden(&format!("lines[{at}].{}", field.name)), value)
}

async fn load(visitor: &Visitor, ids: Vec<String>) -> Result<Vec<Bill>, Reject> {
    let (client, mut loads) = (visitor.client(), Vec::new());
    for id in &ids {
        loads.push(Bill::load(&client, id));
    }
    try_join_all(loads).await
}

/// The amount of a line, negative for a credit note.
fn amount(line: &Entries, bill: &Bill) -> Result<i64, Reject> {
    // Finance would read 0 as the whole open amount.
    match line.money(&AMOUNT, &bill.document.currency_code)? {
        0 => Err(line.blame(&AMOUNT, Reject::new(Reason::InvalidValue, say::NOT_ZERO))),
        minor => Ok(if bill.document.credit_note { -minor } else { minor }),
    }
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, METHOD)?;
    let ids: Vec<String> = visitor.query.all("key").take(MAX_LINES).map(str::to_owned).collect();
    let (bills, chart) = tokio::join!(load(&visitor, ids), Chart::load(&visitor));
    let mut bills = bills?;
    bills.retain(Bill::is_payable);
    let mut editor = Editor::new(&visitor.locale).with(&DATE, today(&visitor)).with(&BANK, chart.only_bank());
    for (at, Bill { document, record }) in bills.iter().enumerate() {
        editor = with_line(editor, at, &BILL, &document.invoice_id);
        editor =
            with_line(editor, at, &AMOUNT, typed(&visitor.locale, record.open_minor.abs(), &document.currency_code));
    }
    let names = bills::supplier_names(&visitor.client(), &bills).await?;
    Ok(render(&visitor, &editor.with_lines("lines", &BILL), &bills, &names, &chart))
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, METHOD)?;
    let editor = Editor::submitted(&visitor.locale, &form).with_lines("lines", &BILL);
    let ids: Vec<String> = editor.lines().iter().map(|line| line.get(&BILL).to_owned()).collect();
    let bills = load(&visitor, ids).await.unwrap_or_else(|reject| {
        editor.refuse(reject);
        Vec::new()
    });
    let names = bills::supplier_names(&visitor.client(), &bills).await?;
    if editor.is_saved() {
        match save(&visitor, &editor, &bills, &names, &form.request()?).await {
            Ok(flash) => return Ok(visitor.finish(payments::ADDRESS, Ok(flash))),
            Err(reject) => editor.refuse(reject),
        }
    }
    let chart = Chart::load(&visitor).await;
    Ok(render(&visitor, &editor, &bills, &names, &chart))
}

/// The lines of one payment, with their positions in the form.
#[derive(Default)]
struct Group {
    positions: Vec<usize>,
    lines: Vec<SupplierPaymentLine>,
}

async fn save(
    visitor: &Visitor,
    editor: &Editor,
    bills: &[Bill],
    names: &SupplierNames,
    request: &str,
) -> Result<Flash, Reject> {
    let (client, date, bank) = (visitor.client(), read_date(visitor, editor, &DATE)?, editor.text(&BANK)?);
    let mut groups: BTreeMap<[String; 3], Group> = BTreeMap::new();
    for (at, (line, bill)) in editor.lines().iter().zip(bills).enumerate() {
        let document = &bill.document;
        let group = groups
            .entry([&document.supplier, &document.entity, &document.currency_code].map(String::clone))
            .or_default();
        group.positions.push(at);
        group
            .lines
            .push(SupplierPaymentLine { invoice_id: document.invoice_id.clone(), amount_minor: amount(line, bill)? });
    }
    let mut answers = Vec::new();
    for (n, ([supplier, ..], Group { positions, lines })) in groups.into_iter().enumerate() {
        let request_id = nth_request(request, n);
        let payment = SupplierPaymentPrepared {
            payment_id: document_id("PAY", &request_id),
            date: date.clone(),
            bank: bank.clone(),
            lines,
        };
        let message = PreparePaymentRequest { request_id, payment: Some(payment), person: client.person() };
        let answer = ask!(client, finance, PayableServiceClient::prepare_payment, message).await;
        match answer.map_err(plain) {
            Ok(_) => answers.push(Ok(())),
            // The form keeps its request id then, so sending it again completes the same payments.
            Err(reject) if is_down(&reject) => return Err(reject),
            Err(reject) => answers.push(Err(on_form(reject, names.of(&supplier), &positions))),
        }
    }
    if answers.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NONE_TICKED));
    }
    Flash::tally(&answers, say::payments_prepared)
}

/// Turns the refusal of a payment's line into one of the form's line.
fn on_form(reject: Reject, supplier: &str, positions: &[usize]) -> Reject {
    let line = (0..positions.len()).find(|n| reject.field.starts_with(&format!("lines[{n}]")));
    let Some(at) = line.map(|n| positions[n]) else { return reject };
    let cause = if reject.reason == Reason::InvoiceNotPayable { say::NOT_OPEN } else { reject.message.as_str() };
    Reject::new(reject.reason, format!("{supplier}: {cause}")).field(format!("lines[{at}].amount"))
}

fn render(
    visitor: &Visitor,
    editor: &Editor,
    bills: &[Bill],
    names: &SupplierNames,
    chart: &Chart,
) -> axum::response::Response {
    let head = Head::new(say::PAY_BILLS);
    if editor.lines().is_empty() {
        return visitor.page(head, html! { div.card { div.empty { p { (say::NONE_TICKED) } a.button href=(bills::ADDRESS) { (say::OPEN_BILLS) } } } });
    }
    let bill_of = |line: &Entries| bills.iter().find(|bill| bill.document.invoice_id == line.get(&BILL));
    let cell = |line: &Entries, show: &dyn Fn(&Bill) -> Cell| bill_of(line).map_or_else(Cell::default, show);
    editor.name_lines(|line| bill_of(line).map(|bill| bill.title(names)));
    let table = Table::<Entries>::new()
        .column(say::BILL, |line| cell(line, &|bill: &Bill| Cell::text(bill.title(names))))
        .column(say::DUE, |line| cell(line, &|bill: &Bill| Cell::day(&bill.document.due_date)))
        .column(say::LEFT_TO_PAY, |line| {
            cell(line, &|bill: &Bill| Cell::money(bill.record.open_minor, &bill.document.currency_code))
        })
        .column(Column::page_only(AMOUNT.label).class("number short"), |line| line.cell(&AMOUNT));
    let lines = editor.lines().iter().zip(bills);
    let total =
        Sums::of(lines.map(|(line, bill)| {
            (&bill.document.entity, &bill.document.currency_code, amount(line, bill).unwrap_or(0))
        }));
    let content = html! {
        (card(say::PAYMENT, html! { div.body { div.fields { (editor.field(&DATE)) (editor.field(&BANK)) } (chart.datalists()) } }))
        (card(say::BILLS, editor.lines_table(table)))
        (editor.savebar(say::PAY_NOTE, say::PREPARE_PAYMENTS))
    };
    visitor.page(head.line(say::in_all(&total.shown(&visitor.locale))), editor.form(ADDRESS, content))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_line_of_a_payment_marks_its_line_of_the_form() {
        let reject = Reject::new(Reason::InvoiceNotPayable, "too much").field("lines[1].amount_minor");
        assert_eq!(on_form(reject, "acme", &[0, 4]).field, "lines[4].amount");
    }
}
