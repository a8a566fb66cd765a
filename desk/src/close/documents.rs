//! Documents that await approval, each with its buttons. A document's preparer never sees its approve button.

use kit::web::{Cell, Change, Column, Table};
use maud::{Markup, html};
use stockmesh_proto::finance::v1::{ManualJournal, SupplierInvoice, SupplierPayment};

use super::acts::{INVOICE, JOURNAL, PAYMENT};
use super::entries::side;
use super::pages::MonthView;
use super::texts as say;

struct Document<'a> {
    id: &'a str,
    title: String,
    amount: String,
    by: &'a str,
    details: Markup,
}

pub fn journals(view: &MonthView<'_>, journals: &[ManualJournal]) -> Markup {
    let documents = journals.iter().filter_map(|pending| {
        let journal = pending.journal.as_ref()?;
        let (currency, day) = (&journal.currency_code, view.locale.day(&journal.date));
        let lines: Vec<_> = journal.lines.iter().map(|line| (&*line.account, &*line.node, line.amount_minor)).collect();
        let table = Table::<(&str, &str, i64)>::new()
            .column(say::ACCOUNT, |(account, node, _)| Cell::text(*account).note(*node))
            .column(say::DEBIT, |(.., minor)| side(*minor, currency))
            .column(say::CREDIT, |(.., minor)| side(-minor, currency));
        Some(Document {
            id: &journal.journal_id,
            title: format!("{}, {day}", journal.reason),
            amount: view.locale.money(lines.iter().map(|line| line.2.max(0)).sum(), currency),
            by: &pending.prepared_by,
            details: table.render(view.locale, &lines),
        })
    });
    cards(view, documents.collect(), JOURNAL, ["approve-journal", "reject-journal"])
}

pub fn payments(view: &MonthView<'_>, payments: &[SupplierPayment]) -> Markup {
    let documents = payments.iter().filter_map(|pending| {
        let payment = pending.payment.as_ref()?;
        let lines = payment.lines.iter().map(|line| (&*line.invoice_id, line.amount_minor));
        Some(Document {
            id: &payment.payment_id,
            title: say::payment(&pending.supplier),
            amount: view.locale.money(pending.total_minor, &pending.currency_code),
            by: &pending.prepared_by,
            details: amounts(view, say::INVOICE, &lines.collect::<Vec<_>>(), &pending.currency_code),
        })
    });
    cards(view, documents.collect(), PAYMENT, ["approve-payment", "reject-payment"])
}

/// Blocked supplier invoices.
pub fn invoices(view: &MonthView<'_>, invoices: &[SupplierInvoice]) -> Markup {
    let documents = invoices.iter().filter_map(|blocked| {
        let invoice = blocked.invoice.as_ref()?;
        let blocks = blocked.blocks.iter().map(|block| (&*block.detail, block.amount_minor));
        Some(Document {
            id: &invoice.invoice_id,
            title: say::invoice(&invoice.invoice_number, &invoice.supplier),
            amount: view.locale.money(invoice.total_minor, &invoice.currency_code),
            by: &blocked.received_by,
            details: amounts(view, say::DIFFERENCE, &blocks.collect::<Vec<_>>(), &invoice.currency_code),
        })
    });
    cards(view, documents.collect(), INVOICE, ["release-invoice", "reject-invoice"])
}

fn amounts(view: &MonthView<'_>, label: &str, lines: &[(&str, i64)], currency: &str) -> Markup {
    Table::<(&str, i64)>::new()
        .column(label, |line| Cell::text(line.0))
        .column(Column::page_only(say::AMOUNT), |line| Cell::money(line.1, currency))
        .render(view.locale, lines)
}

/// A card for each document. Only callers of `method` get buttons, which send `approve` or `reject` as `do`.
fn cards(view: &MonthView<'_>, documents: Vec<Document<'_>>, method: &str, [approve, reject]: [&str; 2]) -> Markup {
    let first = documents.iter().position(|document| view.client.is_second_to_named(document.by));
    html! {
        @if documents.is_empty() { div.card { p.body.quiet { (say::NOTHING) } } }
        @for (n, Document { id, title, amount, by, details }) in documents.into_iter().enumerate() {
            @let (is_own, is_first) = (!view.client.is_second_to_named(by), Some(n) == first);
            @let buttons = html! {
                button name="do" value=(reject) { @if is_own { (say::WITHDRAW) } @else { (say::REJECT) } }
                @if !is_own { button.main[is_first] name="do" value=(approve) autofocus[is_first] { (say::approve(&amount)) } }
            };
            (Change {
                title: &format!("{title}: {amount}"),
                by: html! { (say::submitted_by(by)) @if is_own { " " (say::YOURS) } },
                differences: details,
                reason: "",
                actions: html! { @if view.client.may(method) { (view.form(&[("id", id)], buttons)) } },
            })
        }
    }
}
