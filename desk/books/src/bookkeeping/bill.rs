//! The page of a supplier's bill: its blocks, lines, payments and entries.

use desk_catalog::items::catalog::names;
use desk_supply::suppliers;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::ask;
use kit::web::{Cell, Editor, Head, Reply, Table, Tone, action, amounts, badge, card, facts, notice, post_form};
use maud::{Html, html};
use stockmesh_proto::feed::v1::SupplierInvoiceLine;
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::{HoldInvoiceRequest, InvoiceBlock, InvoiceState, ListPaymentsRequest};

use super::bill_entries::INPUT_TAX;
use super::bills::{self, Bill, status_cell};
use super::decisions::{self, Pending, REASON};
use super::finance::{admit, gather, plain};
use super::lists::{OPEN_PAGES, entry_address, entry_cell};
use super::payments::{self, Payment};
use super::{finding, full_day, new_bill, pay, texts as say};

pub(super) const ADDRESS: &str = "/payables/bill";
const METHOD: &str = "stockmesh.finance.v1.PayableService/GetInvoice";
const HOLD: &str = "stockmesh.finance.v1.PayableService/HoldInvoice";

/// A bill from the inbox has the id `PDF-<document>-<attempt>`, which leads back to the document's page.
pub(crate) const DOCUMENT_PREFIX: &str = "PDF-";
pub(crate) const DOCUMENT_ADDRESS: &str = "/bill-inbox/document";

fn document_link(bill_id: &str) -> Option<String> {
    let (document, _) = bill_id.strip_prefix(DOCUMENT_PREFIX)?.split_once('-')?;
    Some(address(DOCUMENT_ADDRESS, &[("id", document)]))
}

pub(super) fn link(id: &str) -> String {
    address(ADDRESS, &[("id", id)])
}

/// The differences between a bill and the goods received.
pub(super) fn blocks(visitor: &Visitor, bill: &Bill) -> Html {
    Table::<InvoiceBlock>::new()
        .column(say::DIFFERENCE, |block| {
            Cell::text(finding(&visitor.locale, &block.detail, &bill.document.currency_code))
        })
        .column(say::AMOUNT, |block| Cell::money(block.amount_minor, &bill.document.currency_code))
        .render(&visitor.locale, &bill.record.blocks)
}

fn decision(visitor: &Visitor, bill: &Bill) -> Html {
    let pending = Pending {
        id: &bill.document.invoice_id,
        title: bill.status().1.to_owned(),
        amount: visitor.locale.money(bill.total_minor(), &bill.document.currency_code),
        by: &bill.record.received_by,
        reason: "",
        details: blocks(visitor, bill),
    };
    decisions::card(
        visitor,
        if bill.record.is_releasable && bill.record.is_within_threshold {
            &decisions::SMALL_BILL
        } else if bill.record.is_releasable {
            &decisions::BILL
        } else if bill.document.credit_note {
            &decisions::EARLY_CREDIT_NOTE
        } else {
            &decisions::EARLY_BILL
        },
        pending,
        false,
    )
}

async fn payments(visitor: &Visitor, bill: &Bill) -> Html {
    let (client, id) = (visitor.client(), &bill.document.invoice_id);
    let message =
        ListPaymentsRequest { supplier: bill.document.supplier.clone(), newest_first: true, ..Default::default() };
    let Ok(found) = gather!(client, PayableServiceClient::list_payments, message, payments, OPEN_PAGES).await else {
        return notice(Tone::Care, say::PAYMENTS_MISSING);
    };
    let part = |payment: Payment| {
        let minor = payment.document.lines.iter().find(|line| line.invoice_id == *id)?.amount_minor;
        Some((payment, minor))
    };
    let rows: Vec<(Payment, i64)> = found.rows.into_iter().map(Payment::from).filter_map(part).collect();
    let table = Table::<(Payment, i64)>::new()
        .column(say::PAYMENT, |(payment, _)| {
            Cell::text(payment.kind()).link(payments::link(&payment.document.payment_id))
        })
        .column(say::DATE, |(payment, _)| Cell::day(&payment.document.date))
        .column(say::STATUS, |(payment, _)| status_cell(payment.status()))
        .column(say::ENTRY, |(payment, _)| entry_cell(payment.record.entry_number))
        .column(say::AMOUNT, |(_, minor)| Cell::money(*minor, &bill.document.currency_code));
    html! { @if !rows.is_empty() { (card(say::PAYMENTS, table.render(&visitor.locale, &rows))) } }
}

/// A bill's credit notes, or the bill that a credit note corrects.
async fn related(visitor: &Visitor, bill: &Bill) -> Result<Html, stockmesh_types::Reject> {
    let (client, mut rows) = (visitor.client(), Vec::new());
    for id in bill.record.credit_note_ids.iter().chain([&bill.document.corrects_invoice_id]).filter(|id| !id.is_empty())
    {
        rows.push(Bill::load(&client, id).await?);
    }
    let table = Table::<Bill>::new()
        .column(say::NUMBER, |other| Cell::text(&other.document.invoice_number).link(other.link()))
        .column(say::DATE, |other| Cell::day(&other.document.invoice_date))
        .column(say::STATUS, |other| status_cell(other.status()))
        .column(say::AMOUNT, |other| Cell::money(other.total_minor(), &other.document.currency_code));
    let title = if bill.document.credit_note { say::CORRECTS } else { say::CREDIT_NOTES };
    Ok(html! { @if !rows.is_empty() { (card(title, table.render(&visitor.locale, &rows))) } })
}

fn hold_card(visitor: &Visitor, Bill { document, record }: &Bill) -> Html {
    let (may, form) = (visitor.client().may(HOLD), |content| post_form(&link(&document.invoice_id), &[], content));
    html! {
        @if !record.hold_reason.is_empty() && record.state() == InvoiceState::Payable {
            (card(say::ON_HOLD, html! {
                div.body { p { (say::held_by(&record.held_by, &record.hold_reason)) } @if may { (form(html! { button { (say::END_HOLD) } })) } }
            }))
        } @else if may && record.open_minor > 0 {
            @let fields = html! { p { (say::HOLD_NOTE) } (Editor::new(&visitor.locale).field(&REASON)) button { (say::HOLD) } };
            (card(say::DISPUTE, action(say::HOLD, false, form(fields))))
        }
    }
}

/// Puts the bill on hold; without a reason, ends its hold.
pub(super) async fn hold(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, HOLD)?;
    let (client, id, reason) = (visitor.client(), visitor.query.get("id"), form.get(REASON.name).trim().to_owned());
    let done = if reason.is_empty() { say::HOLD_ENDED } else { say::ON_HOLD };
    let message =
        HoldInvoiceRequest { request_id: form.request()?, invoice_id: id.to_owned(), reason, person: client.person() };
    let answer = ask!(client, finance, PayableServiceClient::hold_invoice, message).await;
    Ok(visitor.finish(&link(id), answer.map(|_| Flash::done(done)).map_err(plain)))
}

fn summary(visitor: &Visitor, bill: &Bill, supplier: &str) -> Html {
    let (locale, Bill { document, record }) = (&visitor.locale, bill);
    let money = |minor| locale.money(minor, &document.currency_code);
    let (ours, theirs): (Vec<_>, Vec<_>) = document.taxes.iter().partition(|tax| tax.payer != 0);
    let sums = [
        (say::NET, money(document.lines.iter().map(|line| line.net_minor).sum())),
        (say::TAX, money(theirs.iter().map(|tax| tax.tax_minor).sum())),
        (say::TOTAL, money(document.total_minor)),
    ];
    let unless_zero = |minor| if minor == 0 { String::new() } else { money(minor) };
    let of_supplier = address(bills::ADDRESS, &[("view", "all"), ("name", &document.supplier)]);
    let has_goods = document.lines.iter().any(|line| line.stock_key.is_some());
    let is_matched =
        has_goods && record.entry_number != 0 && record.decided_by.is_empty() && record.difference_minor == 0;
    let matched = if is_matched { say::MATCHED } else { "" };
    let deducted_minor = if document.lines.iter().any(|line| line.deposit) { 0 } else { record.deposit_minor };
    let details = facts(&[
        (say::SUPPLIER, &html! { a href=(of_supplier) { (supplier) } }),
        (say::ENTITY, &super::other_entity(&document.entity)),
        (say::MATCH, &matched),
        (
            say::TAX_PAYER,
            &html! { @for tax in &ours { div {
                @for (_, name) in say::TAX_PAYERS.iter().filter(|(number, _)| *number == tax.payer.to_string()) { (name) ". " }
                (say::tax_on(&format!("{}%", f64::from(tax.rate_ppm) / 10_000.0), &money(tax.taxable_minor), &money(tax.tax_minor)))
            } } },
        ),
        (say::ABOVE_ORDER, &unless_zero(record.difference_minor)),
        (if document.credit_note { say::SET_OFF } else { say::CREDITED }, &unless_zero(record.credited_minor.abs())),
        (say::PREPAID, &unless_zero(document.prepaid_minor)),
        (say::DEPOSIT_DEDUCTED, &unless_zero(record.deposit_minor)),
        (say::PAID, &unless_zero((record.paid_minor - record.credited_minor - deducted_minor).abs())),
        (say::PAYMENT_AWAITS_APPROVAL, &unless_zero(record.reserved_minor)),
        (say::ENTERED_BY, &html! { (record.received_by) ", " (locale.time(record.received_time_ms)) }),
        (
            say::DECIDED_BY,
            &html! { @if !record.decided_by.is_empty() { (record.decided_by) ": " (record.decision_note) } },
        ),
        (
            say::ENTRY,
            &html! { @if record.entry_number != 0 { a href=(entry_address(record.entry_number)) { (record.entry_number) } } },
        ),
    ]);
    html! { (card(say::AMOUNTS, amounts(&sums))) (card(say::DETAILS, details)) }
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, METHOD)?;
    let (client, locale) = (visitor.client(), &visitor.locale);
    let bill = Bill::load(&client, visitor.query.get("id")).await?;
    let (document, payments) = (&bill.document, payments(&visitor, &bill).await);
    let items: Vec<String> =
        document.lines.iter().filter_map(|line| Some(line.stock_key.as_ref()?.item.clone())).collect();
    let supplier = document.supplier.clone();
    let read = move |connection: &Connection| Ok((names(connection, &items)?, suppliers::name(connection, &supplier)?));
    let (names, supplier) = visitor.desk.readers.read(read).await?;
    let lines = Table::<SupplierInvoiceLine>::new()
        .column(say::ITEM_OR_ACCOUNT, |line| match &line.stock_key {
            Some(key) => Cell::sku(&key.item).note(names.get(&key.item).map_or("", String::as_str)),
            None if line.landed_cost.is_some() => Cell::text(say::LANDED_COST),
            None if line.carriage => Cell::text(say::CARRIAGE),
            None if line.deposit => Cell::text(say::DEPOSIT),
            None if line.supplier_claim => Cell::text(say::GOODS_SENT_BACK),
            None if line.account.starts_with(INPUT_TAX) => Cell::text(say::IMPORT_VAT),
            None => Cell::text(locale.account(&line.account)),
        })
        .column(say::PURCHASE_ORDER, |line| Cell::text(&line.purchase_order))
        .column(say::QUANTITY, |line| if line.quantity == 0 { Cell::default() } else { Cell::number(line.quantity) })
        .column(say::NET, |line| Cell::money(line.net_minor, &document.currency_code))
        .render(locale, &document.lines);
    let related = related(&visitor, &bill).await?;
    let is_deposit = !document.credit_note
        && document.lines.iter().any(|line| line.deposit)
        && bill.record.credit_note_ids.is_empty();
    let unused_minor =
        if is_deposit && bill.record.entry_number != 0 { document.total_minor - bill.record.deposit_minor } else { 0 };
    let (tone, status) = bill.status();
    let open = locale.money(bill.owed_minor(), &document.currency_code);
    let head = Head::new(bill.title_from(&supplier))
        .badges(badge(tone, status))
        .line(html! {
            (say::dated(&full_day(locale, &document.invoice_date), &full_day(locale, &document.due_date)))
            @if bill.record.state() == InvoiceState::Payable { " " (say::open_amount(&open)) }
        })
        .actions(html! {
            @if let Some(link) = document_link(&document.invoice_id) { a.button href=(link) { (say::ORIGINAL) } }
            @if !document.credit_note && bill.record.state() != InvoiceState::Rejected && client.may(new_bill::METHOD) {
                a.button href=(address(new_bill::ADDRESS, &[("corrects", &document.invoice_id)])) { (say::ENTER_CREDIT_NOTE) }
            }
            @if bill.record.open_minor > 0 && bill.is_payable() && client.may(pay::METHOD) {
                a.button.main href=(address(pay::ADDRESS, &[("key", &document.invoice_id)])) { (say::PAY_BILL) }
            }
        });
    let content = html! {
        @if unused_minor > 0 { (notice(Tone::Info, say::deposit_unused(&locale.money(unused_minor, &document.currency_code)))) }
        @if bill.record.unmatched_prepaid_minor > 0 {
            (notice(Tone::Info, say::prepaid_unmatched(&locale.money(bill.record.unmatched_prepaid_minor, &document.currency_code))))
        }
        @if bill.record.state() == InvoiceState::Blocked { (decision(&visitor, &bill)) }
        div.split { div.stack { (card(say::LINES, lines)) (related) (payments) } div.stack { (hold_card(&visitor, &bill)) (summary(&visitor, &bill, &supplier)) } }
    };
    Ok(visitor.page(head, content))
}
