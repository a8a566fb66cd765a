//! Documents that wait for a person, each with its available actions. A document's preparer never sees its approve button.

use kit::web::locale::Locale;
use kit::web::service_client::ServiceClient;
use maud::{Markup, html};
use stockmesh_proto::finance::v1::{ManualJournal, SupplierInvoice, SupplierPayment};

use super::acts::{INVOICE, JOURNAL, PAYMENT};
use super::pages::{Place, hidden};
use super::texts as say;

/// A document in the list.
struct Waiting<'a> {
    id: &'a str,
    title: String,
    amount: String,
    /// The person who made it, and a sentence that says so.
    by: (&'a str, String),
    details: Markup,
    /// The approving method, the action name in its forms, and the button's label.
    approves: (&'static str, &'static str, String),
    rejects: (&'static str, &'static str),
}

fn waiting(place: &Place, client: &ServiceClient, one: Waiting<'_>, is_first: bool) -> Markup {
    let Waiting { id, title, amount, by: (by, made), details, approves: (method, approve, button), rejects } = one;
    let is_own = !client.is_second_to_named(by);
    html! {
        li {
            b { (title) } b { (amount) }
            small { (made) " " @if is_own { (say::YOURS) } }
            div { (details) }
            @if client.may(method) {
                form.go method="post" action="/books/act" {
                    (hidden(place, ""))
                    input type="hidden" name="id" value=(id);
                    @if !is_own { button.main[is_first] name="do" value=(approve) autofocus[is_first] { (button) } }
                    button name="do" value=(rejects.0) { @if is_own { (say::WITHDRAW) } @else { (rejects.1) } }
                }
            }
        }
    }
}

/// Journals.
pub fn journals(locale: &Locale, place: &Place, journals: &[ManualJournal], client: &ServiceClient) -> Markup {
    list(journals.iter().filter_map(|waits| {
        let journal = waits.journal.as_ref()?;
        let money = |minor| locale.money(minor, &journal.currency_code);
        let amount = money(journal.lines.iter().map(|line| line.amount_minor.max(0)).sum());
        Some(Waiting {
            id: &journal.journal_id,
            title: journal.reason.clone(),
            approves: (JOURNAL, "approve-journal", say::approve(&amount)),
            amount,
            by: (&waits.prepared_by, say::prepared(&waits.prepared_by)),
            details: html! {
                table {
                    thead { tr { th { (locale.day(&journal.date)) } th.number { (say::DEBIT) } th.number { (say::CREDIT) } } }
                    @for line in &journal.lines {
                        tr {
                            td { (line.account) @if !line.node.is_empty() { " " small { (line.node) } } }
                            td.number data-name=(say::DEBIT) { @if line.amount_minor > 0 { (money(line.amount_minor)) } }
                            td.number data-name=(say::CREDIT) { @if line.amount_minor < 0 { (money(-line.amount_minor)) } }
                        }
                    }
                }
            },
            rejects: ("reject-journal", say::REJECT),
        })
    }), place, client)
}

/// Payments to suppliers.
pub fn payments(locale: &Locale, place: &Place, payments: &[SupplierPayment], client: &ServiceClient) -> Markup {
    list(payments.iter().filter_map(|waits| {
        let payment = waits.payment.as_ref()?;
        let amount = locale.money(waits.total_minor, &waits.currency_code);
        Some(Waiting {
            id: &payment.payment_id,
            title: say::payment(&waits.supplier),
            approves: (PAYMENT, "approve-payment", say::approve(&amount)),
            amount,
            by: (&waits.prepared_by, say::prepared(&waits.prepared_by)),
            details: html! {
                ul {
                    @for line in &payment.lines { li { (line.invoice_id) ": " (locale.money(line.amount_minor, &waits.currency_code)) } }
                }
            },
            rejects: ("reject-payment", say::REJECT),
        })
    }), place, client)
}

/// Blocked supplier invoices.
pub fn invoices(locale: &Locale, place: &Place, invoices: &[SupplierInvoice], client: &ServiceClient) -> Markup {
    list(invoices.iter().filter_map(|waits| {
        let invoice = waits.invoice.as_ref()?;
        Some(Waiting {
            id: &invoice.invoice_id,
            title: say::invoice(&invoice.invoice_number, &invoice.supplier),
            amount: locale.money(invoice.total_minor, &invoice.currency_code),
            by: (&waits.received_by, say::handed(&waits.received_by)),
            details: html! {
                ul {
                    @for block in &waits.blocks {
                        li { span.care { (locale.money(block.amount_minor, &invoice.currency_code)) } " " (block.detail) }
                    }
                }
            },
            approves: (INVOICE, "release-invoice", say::RELEASE.to_owned()),
            rejects: ("reject-invoice", say::REJECT),
        })
    }), place, client)
}

fn list<'a>(documents: impl Iterator<Item = Waiting<'a>>, place: &Place, client: &ServiceClient) -> Markup {
    let documents: Vec<_> = documents.collect();
    // The first that this person may approve is what comes next.
    let first = documents.iter().position(|one| client.may(one.approves.0) && client.is_second_to_named(one.by.0));
    html! {
        @if documents.is_empty() { p { (say::NOTHING) } } @else {
            ul.lines.documents {
                @for (n, one) in documents.into_iter().enumerate() { (waiting(place, client, one, Some(n) == first)) }
            }
        }
    }
}
