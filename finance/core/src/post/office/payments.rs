//! Payments to suppliers. One person prepares a payment; above a threshold, another must approve it. Amounts in payments that await approval are
//! reserved, so that no invoice is paid twice.

use std::collections::BTreeSet;

use stockmesh_proto::feed::v1::{
    SupplierPaymentApproved, SupplierPaymentLine, SupplierPaymentPrepared, SupplierPaymentRejected,
};
use stockmesh_types::{BusinessDate, LogTime, Money, OrderId, Reason, Reject};

use super::handed::{Handed, Offered, check_may_approve, note, open_day, reason};
use super::invoices::known_invoice;
use crate::accounts::is_part;
use crate::journal::Posting;
use crate::post::incoming::fingerprint;
use crate::records::{Approval, Decision, Invoice, InvoiceState, Payee, Payment, PaymentLine, payment_key};
use crate::rules::SUPPLIER_PAID;
use crate::settings::Settings;
use crate::settings::practice::PAYMENTS_ADD_UP;
use crate::tables::{Banking, Closes, Documents, Ledger, Posted, Suppliers};

const MAX_LINES: usize = 256;

pub(super) fn payment_prepared<B: Banking + Closes + Documents + Ledger + Suppliers>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &SupplierPaymentPrepared,
) -> Posted<Offered, B> {
    let payment_id = OrderId::new(&fact.payment_id).map_err(|reject| reject.field("payment.payment_id"))?;
    let key = payment_key(payment_id.as_str());
    match books.document(&key)? {
        None => {}
        Some(known) if known == fingerprint(fact) => return Ok(Offered::Repeated),
        Some(_) => {
            let message =
                format!("a payment {payment_id} with another content is in the books: give this one an id of its own");
            return Err(Reject::new(Reason::DocumentIdReused, message).field("payment.payment_id").into());
        }
    }
    check_bank(&fact.bank).map_err(|reject| reject.within("payment"))?;
    let dues = read_lines(books, &fact.lines, MAX_LINES, "payment")?;
    let payee = books.payee(&dues[0].invoice.supplier)?;
    if let Some(other) = dues.iter().find(|due| !payee.names().any(|name| *name == due.invoice.supplier)) {
        let message = "a payment pays invoices of one supplier, legal entity and currency";
        let field = format!("payment.lines[{}].invoice_id", other.position);
        return Err(Reject::new(Reason::CurrencyMismatch, message).field(field).into());
    }
    let date = open_day(books, &fact.date, &dues[0].invoice.entity, &handed.author, "payment.date")?;
    let payment = draft(handed, payment_id.to_string(), date, &fact.bank, &payee, &dues)
        .map_err(|reject| reject.field("payment.lines"))?;
    let judged_minor = payment.total_minor.saturating_add(earlier_minor(books.settings(), &dues));
    reserve(books, dues);
    books.put_document(key, fingerprint(fact));
    if pays_alone(books, handed, payment.total_minor, judged_minor)? {
        settle_payment(books, payment, handed)?;
    } else {
        books.put_payment(payment);
    }
    Ok(Offered::Taken)
}

/// An invoice, and the amount to pay on it.
pub(super) struct Due {
    /// Index of its line in the document.
    pub position: usize,
    pub invoice: Invoice,
    pub amount_minor: i64,
}

pub(super) fn check_bank(bank: &str) -> Result<(), Reject> {
    if is_part(bank) {
        return Ok(());
    }
    let message = "the bank is named by the last part of its account: letters, digits and dashes, a capital first";
    Err(Reject::new(Reason::InvalidValue, message).field("bank"))
}

/// The earlier payments of these invoices, if they count towards the limit of one person.
pub(super) fn earlier_minor(settings: &Settings, dues: &[Due]) -> i64 {
    let counted = dues.iter().filter(|due| settings.payables.parts_add_up && due.amount_minor > 0);
    counted
        .map(|due| due.invoice.paid_minor.saturating_add(due.invoice.reserved_minor).max(0))
        .fold(0, i64::saturating_add)
}

pub(super) fn may_pay_alone(settings: &Settings, handed: &Handed<'_>, total_minor: i64) -> bool {
    let is_owner = handed.author.authority == stockmesh_proto::feed::v1::ApprovalAuthority::Owner;
    (is_owner || total_minor <= settings.payables.payment_alone_minor) && handed.author.is_person
}

/// Whether a payment or run needs no second person. If so, its total is added to its author's day (UTC), whichever date it names.
pub(super) fn pays_alone<B: Documents>(
    books: &mut B,
    handed: &Handed<'_>,
    total_minor: i64,
    judged_minor: i64,
) -> Posted<bool, B> {
    if !may_pay_alone(books.settings(), handed, judged_minor) {
        return Ok(false);
    }
    let has_no_limit = may_pay_alone(books.settings(), handed, i64::MAX);
    if has_no_limit || total_minor <= 0 || books.settings().practice < PAYMENTS_ADD_UP {
        return Ok(true);
    }
    // Folded as by `same_person`.
    let person = handed.author.name.trim().to_uppercase().to_lowercase();
    let key = format!("series:paid-alone:{}:{person}", LogTime(handed.time_ms()).date());
    let day_minor = total_minor.saturating_add_unsigned(books.last_number(&key)?);
    let is_within = may_pay_alone(books.settings(), handed, day_minor);
    if is_within {
        books.continue_behind(key, day_minor.unsigned_abs());
    }
    Ok(is_within)
}

/// Reads 1 to `max` lines of one legal entity and currency. `document` is "payment" or "run".
pub(super) fn read_lines<B: Suppliers>(
    books: &mut B,
    lines: &[SupplierPaymentLine],
    max: usize,
    document: &str,
) -> Posted<Vec<Due>, B> {
    let all = format!("{document}.lines");
    if lines.is_empty() {
        return Err(Reject::new(Reason::MissingField, format!("the {document} pays nothing")).field(all).into());
    }
    if lines.len() > max {
        let message = format!("{} invoices: a {document} pays {max} at most", lines.len());
        return Err(Reject::new(Reason::TooManyLines, message).field(all).into());
    }
    let mut dues: Vec<Due> = Vec::with_capacity(lines.len());
    let mut known = BTreeSet::new();
    for (position, line) in lines.iter().enumerate() {
        let field = |part: &str| format!("{all}[{position}].{part}");
        let invoice = known_invoice(books, &line.invoice_id, &field("invoice_id"))?;
        if !known.insert(&line.invoice_id) {
            let message = format!("invoice {} stands twice", line.invoice_id);
            return Err(Reject::new(Reason::DuplicateLine, message).field(field("invoice_id")).into());
        }
        if let Some(Due { invoice: first, .. }) = dues.first()
            && (&first.entity, first.currency) != (&invoice.entity, invoice.currency)
        {
            let message = format!("a {document} pays invoices of one legal entity and currency");
            return Err(Reject::new(Reason::CurrencyMismatch, message).field(field("invoice_id")).into());
        }
        let amount_minor = to_pay(&invoice, line.amount_minor).map_err(|reject| reject.field(field("amount_minor")))?;
        dues.push(Due { position, invoice, amount_minor });
    }
    Ok(dues)
}

/// A pending payment, with the supplier's approved account pinned to it.
pub(super) fn draft(
    handed: &Handed<'_>,
    payment_id: String,
    date: BusinessDate,
    bank: &str,
    payee: &Payee,
    dues: &[Due],
) -> Result<Payment, Reject> {
    let total_minor: i64 = dues.iter().map(|due| due.amount_minor).sum();
    let Some(first) = dues.first().filter(|_| total_minor >= 0) else {
        let message = "credit notes are taken off what is paid: name invoices of the supplier beside them";
        return Err(Reject::new(Reason::InvoiceNotPayable, message));
    };
    let line = |due: &Due| PaymentLine { invoice_id: due.invoice.invoice_id.clone(), amount_minor: due.amount_minor };
    let payment = Payment {
        seq: handed.seq(),
        payment_id,
        supplier: first.invoice.supplier.clone(),
        entity: first.invoice.entity.clone(),
        currency: first.invoice.currency,
        date,
        bank: bank.to_owned(),
        lines: dues.iter().map(line).collect(),
        total_minor,
        state: Approval::Pending,
        prepared_by: handed.author.name.clone(),
        prepared_time_ms: handed.time_ms(),
        decision: None,
        entry_number: 0,
        statement_id: String::new(),
        account: payee.account.clone(),
        run_id: String::new(),
    };
    payee.check(&payment)?;
    Ok(payment)
}

pub(super) fn reserve<B: Suppliers>(books: &mut B, dues: Vec<Due>) {
    for Due { mut invoice, amount_minor, .. } in dues {
        invoice.reserved_minor += amount_minor;
        books.put_invoice(invoice);
    }
}

pub(super) fn payment_approved<B: Banking + Closes + Ledger + Suppliers>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &SupplierPaymentApproved,
) -> Posted<Offered, B> {
    let mut payment = known_payment(books, &fact.payment_id)?;
    let note = note(&fact.note, "note")?;
    if let Some(repeated) = decided_alike(&payment, handed, Approval::Posted)? {
        return Ok(repeated);
    }
    if !payment.run_id.is_empty() {
        let message = format!("payment {} is part of the run {}: approve the run", payment.payment_id, payment.run_id);
        return Err(Reject::new(Reason::InvalidValue, message).field("payment_id").into());
    }
    handed.author.check_second(&payment.prepared_by, &format!("payment {}", payment.payment_id))?;
    check_payable(books, &payment, "payment_id")?;
    let people = (&handed.author, payment.prepared_by.as_str());
    check_may_approve(books, payment.date, &payment.entity, people, "payment_id")?;
    payment.decision = Some(Decision { by: handed.author.name.clone(), time_ms: handed.time_ms(), note });
    settle_payment(books, payment, handed)?;
    Ok(Offered::Taken)
}

pub(super) fn payment_rejected<B: Banking + Suppliers>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &SupplierPaymentRejected,
) -> Posted<Offered, B> {
    let payment = known_payment(books, &fact.payment_id)?;
    let why = reason(&fact.reason, "reason")?;
    if let Some(repeated) = decided_alike(&payment, handed, Approval::Rejected)? {
        return Ok(repeated);
    }
    let decision = Decision { by: handed.author.name.clone(), time_ms: handed.time_ms(), note: why };
    if let Some(mut run) = books.payment_run(&payment.run_id)? {
        run.take_out(&payment, &decision);
        books.put_payment_run(run);
    }
    cancel_payment(books, payment, decision)?;
    Ok(Offered::Taken)
}

/// Rejects a pending payment: reserved amounts are open again.
pub(super) fn cancel_payment<B: Banking + Suppliers>(
    books: &mut B,
    mut payment: Payment,
    decision: Decision,
) -> Posted<(), B> {
    for line in &payment.lines {
        let mut invoice = known_invoice(books, &line.invoice_id, "payment_id")?;
        invoice.reserved_minor -= line.amount_minor;
        books.put_invoice(invoice);
    }
    payment.state = Approval::Rejected;
    payment.decision = Some(decision);
    books.put_payment(payment);
    Ok(())
}

/// Posts a payment: reserved amounts are paid.
pub(super) fn settle_payment<B: Banking + Ledger + Suppliers>(
    books: &mut B,
    mut payment: Payment,
    handed: &Handed<'_>,
) -> Posted<(), B> {
    for line in &payment.lines {
        let mut invoice = known_invoice(books, &line.invoice_id, "payment_id")?;
        invoice.reserved_minor -= line.amount_minor;
        invoice.settle(line.amount_minor);
        books.put_invoice(invoice);
    }
    let bank = format!("{}:{}", crate::accounts::BANK, payment.bank);
    let payable = crate::accounts::chart_line(crate::accounts::Role::AccountsPayable).name.to_owned();
    let postings = [(payable, payment.total_minor), (bank, -payment.total_minor)]
        .map(|(account, amount_minor)| Posting { account, amount_minor, ..Posting::default() });
    let title = SUPPLIER_PAID.title;
    let about = format!("{title} {} to supplier {}", payment.payment_id, payment.supplier);
    let stamp = handed.stamp_on(payment.date);
    let (entity, currency) = (payment.entity.clone(), payment.currency);
    // A set-off moves no money.
    if payment.total_minor != 0 {
        books.enter_postings(SUPPLIER_PAID.name, &entity, currency, &stamp, about, postings.into())?;
        payment.entry_number = books.head().number;
    }
    payment.state = Approval::Posted;
    books.put_payment(payment);
    Ok(())
}

pub(super) fn known_payment<B: Banking>(books: &mut B, payment_id: &str) -> Posted<Payment, B> {
    let unknown = || {
        Reject::new(
            Reason::UnknownPayment,
            format!("there is no payment {payment_id}: `stockmesh-finance payments list` has them all"),
        )
        .field("payment_id")
    };
    OrderId::new(payment_id).map_err(|reject| reject.field("payment_id"))?;
    Ok(books.payment(payment_id)?.ok_or_else(unknown)?)
}

/// Handles a second decision on a payment: the same decision changes nothing, and a different decision is refused.
fn decided_alike(payment: &Payment, handed: &Handed<'_>, state: Approval) -> Result<Option<Offered>, Reject> {
    if payment.state == Approval::Pending {
        return Ok(None);
    }
    let by = payment.decision.as_ref().map_or(payment.prepared_by.as_str(), |decision| &decision.by);
    if payment.state == state && by == handed.author.name {
        return Ok(Some(Offered::Repeated));
    }
    let word = if payment.state == Approval::Posted { "posted" } else { "rejected" };
    let message = format!("payment {} was {word} by {by}", payment.payment_id);
    Err(Reject::new(Reason::PaymentDecided, message).field("payment_id"))
}

/// Amount to pay on an invoice, minor units. `asked_minor` of 0 stands for the whole open amount.
fn to_pay(invoice: &Invoice, asked_minor: i64) -> Result<i64, Reject> {
    let open_minor = invoice.to_pay_minor();
    check_not_held(invoice)?;
    if invoice.unmatched_prepaid_minor() > 0 && (open_minor == 0 || asked_minor > open_minor) {
        let money = |minor| Money { currency: invoice.currency, minor };
        let (number, paid, rest) = (&invoice.invoice_number, money(invoice.prepaid_minor), money(open_minor));
        let message = format!("{paid} of bill {number} is already paid, so {rest} is left to pay");
        return Err(Reject::new(Reason::InvoiceNotPayable, message));
    }
    if invoice.state == InvoiceState::Blocked || invoice.state == InvoiceState::Rejected {
        let message = format!("invoice {} is not posted: there is nothing to pay", invoice.invoice_id);
        return Err(Reject::new(Reason::InvoiceNotPayable, message));
    }
    let amount_minor = if asked_minor == 0 { open_minor } else { asked_minor };
    // A credit note is taken off, as far as it is open.
    let (amount, open) =
        if open_minor < 0 { (amount_minor.saturating_neg(), -open_minor) } else { (amount_minor, open_minor) };
    if amount <= 0 || amount > open {
        let message = format!(
            "{amount_minor} minor units of invoice {}, of which {open_minor} are neither paid nor in a payment that waits",
            invoice.invoice_id
        );
        return Err(Reject::new(Reason::InvoiceNotPayable, message));
    }
    Ok(amount_minor)
}

fn check_not_held(invoice: &Invoice) -> Result<(), Reject> {
    let held = |hold: &Decision| format!("bill {} is on hold: {}", invoice.invoice_number, hold.note);
    invoice.hold.as_ref().map_or(Ok(()), |hold| Err(Reject::new(Reason::InvoiceNotPayable, held(hold))))
}

/// Checks that a pending payment may still be made: to its supplier and account, and for its bills.
pub(super) fn check_payable<B: Suppliers>(books: &mut B, payment: &Payment, field: &str) -> Posted<(), B> {
    books.payee(&payment.supplier)?.check(payment).map_err(|reject| reject.field(field))?;
    for line in &payment.lines {
        check_not_held(&known_invoice(books, &line.invoice_id, field)?).map_err(|reject| reject.field(field))?;
    }
    Ok(())
}
