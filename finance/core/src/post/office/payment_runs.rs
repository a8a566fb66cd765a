//! Payment runs: prepared, approved by a second person, then exported for the bank.
//!
//! A run makes its own payments, so no payment is in two files. They are posted at the export, the last moment at which the books can stop them.
//! Until then a payment can be taken out, but nothing can be added or changed.

use std::collections::BTreeMap;

use prost::Message as _;
use stockmesh_proto::feed::v1::{
    BankDetails, PaymentRunApproved, PaymentRunExported, PaymentRunPrepared, PaymentRunRejected,
};
use stockmesh_types::{BusinessDate, OrderId, Reason, Reject};

use super::handed::{Handed, Offered, check_may_approve, note, open_day, reason};
use super::payments::{
    Due, cancel_payment, check_bank, check_payable, draft, earlier_minor, known_payment, pays_alone, read_lines,
    reserve, settle_payment,
};
use crate::post::incoming::fingerprint;
use crate::records::{Decision, Payment, PaymentRun, RunExport, RunState, payment_key, payment_run_key};
use crate::settings::practice::SUPPLIER_ACCOUNTS;
use crate::tables::{Banking, Closes, Documents, Ledger, Posted, Suppliers};

const MAX_LINES: usize = 1_000;
/// Banks take references of 35 characters, and a payment's id adds up to five to its run's.
const MAX_ID: usize = 30;
const MAX_PAYER_BYTES: usize = 1_000;

pub(super) fn run_prepared<B: Banking + Closes + Documents + Ledger + Suppliers>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &PaymentRunPrepared,
) -> Posted<Offered, B> {
    let payer = check_header(fact).map_err(|reject| reject.within("run"))?;
    let (key, content) = (payment_run_key(&fact.run_id), fingerprint(fact));
    match books.document(&key)? {
        None => {}
        Some(known) if known == content => return Ok(Offered::Repeated),
        Some(_) => return Err(id_reused(&fact.run_id).into()),
    }
    let dues = read_lines(books, &fact.lines, MAX_LINES, "run")?;
    let (entity, currency) = (dues[0].invoice.entity.clone(), dues[0].invoice.currency);
    let date = open_day(books, &fact.date, &entity, &handed.author, "run.date")?;
    let total_minor = dues.iter().try_fold(0_i64, |sum, due| sum.checked_add(due.amount_minor));
    let total_minor =
        total_minor.ok_or_else(|| Reject::new(Reason::InvalidValue, "the total is too large").field("run.lines"))?;
    let judged_minor = total_minor.saturating_add(earlier_minor(books.settings(), &dues));
    let mut by_supplier: BTreeMap<String, Vec<Due>> = BTreeMap::new();
    for due in dues {
        by_supplier.entry(books.payee(&due.invoice.supplier)?.supplier).or_default().push(due);
    }
    let payments = draft_all(books, handed, fact, date, &by_supplier)?;
    let state =
        if pays_alone(books, handed, total_minor, judged_minor)? { RunState::Approved } else { RunState::Pending };
    books.put_payment_run(PaymentRun {
        seq: handed.seq(),
        run_id: fact.run_id.clone(),
        entity,
        currency,
        date,
        bank: fact.bank.clone(),
        payer,
        payment_ids: payments.iter().map(|payment| payment.payment_id.clone()).collect(),
        total_minor,
        state,
        prepared_by: handed.author.name.clone(),
        prepared_time_ms: handed.time_ms(),
        decision: None,
        export: RunExport::default(),
    });
    books.put_document(key, content);
    for (payment, dues) in payments.into_iter().zip(by_supplier.into_values()) {
        reserve(books, dues);
        books.put_document(payment_key(&payment.payment_id), content);
        books.put_payment(payment);
    }
    Ok(Offered::Taken)
}

/// Checks a run without its lines, and returns the account that pays.
fn check_header(fact: &PaymentRunPrepared) -> Result<BankDetails, Reject> {
    OrderId::new(&fact.run_id).map_err(|reject| reject.field("run_id"))?;
    if fact.run_id.len() > MAX_ID || !fact.run_id.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-')
    {
        let message = format!("a run's id has at most {MAX_ID} letters, digits and dashes");
        return Err(Reject::new(Reason::InvalidValue, message).field("run_id"));
    }
    check_bank(&fact.bank)?;
    let payer = fact.payer.clone().unwrap_or_default();
    if payer.holder.is_empty() || (payer.iban.is_empty() && payer.account_number.is_empty()) {
        return Err(Reject::new(Reason::MissingField, "name the account that pays, and its holder").field("payer"));
    }
    if payer.encoded_len() > MAX_PAYER_BYTES {
        return Err(
            Reject::new(Reason::TextTooLong, "the details of the account that pays are too long").field("payer")
        );
    }
    Ok(payer)
}

fn id_reused(id: &str) -> Reject {
    let message = format!("{id} is in the books with another content: give this run an id of its own");
    Reject::new(Reason::DocumentIdReused, message).field("run.run_id")
}

/// One payment for each supplier.
fn draft_all<B: Banking + Suppliers>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &PaymentRunPrepared,
    date: BusinessDate,
    by_supplier: &BTreeMap<String, Vec<Due>>,
) -> Posted<Vec<Payment>, B> {
    let mut payments: Vec<Payment> = Vec::with_capacity(by_supplier.len());
    for (supplier, dues) in by_supplier {
        let payment_id = format!("{}-{}", fact.run_id, payments.len() + 1);
        if books.payment(&payment_id)?.is_some() {
            return Err(id_reused(&payment_id).into());
        }
        let (payee, field) = (books.payee(supplier)?, format!("run.lines[{}].invoice_id", dues[0].position));
        let payment =
            draft(handed, payment_id, date, &fact.bank, &payee, dues).map_err(|reject| reject.field(&field))?;
        if payment.total_minor == 0 {
            let message = format!("nothing is to be paid to {}: set its documents off instead", payee.name);
            return Err(Reject::new(Reason::InvoiceNotPayable, message).field(field).into());
        }
        if payment.account.is_none() {
            let message = format!("{} has no approved bank account in the books", payee.name);
            return Err(Reject::new(Reason::InvalidBankAccount, message).field(field).into());
        }
        payments.push(Payment { run_id: fact.run_id.clone(), ..payment });
    }
    Ok(payments)
}

pub(super) fn run_approved<B: Banking + Documents + Suppliers>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &PaymentRunApproved,
) -> Posted<Offered, B> {
    let run = known_run(books, &fact.run_id)?;
    let note = note(&fact.note, "note")?;
    // A later rejection replaces the run's decision.
    let approval = format!("run-approval:{}:{}", run.run_id, handed.incoming.body.request_id);
    if books.document(&approval)? == Some(fingerprint(fact)) {
        return Ok(Offered::Repeated);
    }
    if run.state != RunState::Pending {
        return Ok(decided_again(&run, handed, RunState::Approved)?);
    }
    handed.author.check_second(&run.prepared_by, &format!("payment run {}", run.run_id))?;
    checked_payments(books, &run)?;
    let decision = Some(Decision { by: handed.author.name.clone(), time_ms: handed.time_ms(), note });
    if books.settings().practice >= SUPPLIER_ACCOUNTS {
        books.put_document(approval, fingerprint(fact));
    }
    books.put_payment_run(PaymentRun { state: RunState::Approved, decision, ..run });
    Ok(Offered::Taken)
}

pub(super) fn run_rejected<B: Banking + Suppliers>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &PaymentRunRejected,
) -> Posted<Offered, B> {
    let run = known_run(books, &fact.run_id)?;
    let note = reason(&fact.reason, "reason")?;
    if !run.is_open() {
        return Ok(decided_again(&run, handed, RunState::Rejected)?);
    }
    let decision = Decision { by: handed.author.name.clone(), time_ms: handed.time_ms(), note };
    for payment_id in &run.payment_ids {
        let payment = known_payment(books, payment_id)?;
        cancel_payment(books, payment, decision.clone())?;
    }
    books.put_payment_run(PaymentRun { state: RunState::Rejected, decision: Some(decision), ..run });
    Ok(Offered::Taken)
}

pub(super) fn run_exported<B: Banking + Closes + Ledger + Suppliers>(
    books: &mut B,
    handed: &Handed<'_>,
    fact: &PaymentRunExported,
) -> Posted<Offered, B> {
    let mut run = known_run(books, &fact.run_id)?;
    match run.state {
        RunState::Pending | RunState::Rejected => return Err(wrong_state(&run).into()),
        RunState::Exported => run.export.count = run.export.count.saturating_add(1),
        RunState::Approved => {
            let body = handed.incoming.body;
            // Banks refuse a day in the past.
            run.date = run.date.max(BusinessDate::parse(&body.business_date)?);
            check_may_approve(books, run.date, &run.entity, (&handed.author, run.prepared_by.as_str()), "run_id")?;
            for payment in checked_payments(books, &run)? {
                settle_payment(books, Payment { date: run.date, decision: run.decision.clone(), ..payment }, handed)?;
            }
            let (by, request_id) = (handed.author.name.clone(), body.request_id.clone());
            run.export = RunExport { by, time_ms: body.time_ms, request_id, count: 1 };
            run.state = RunState::Exported;
        }
    }
    books.put_payment_run(run);
    Ok(Offered::Taken)
}

/// The payments of a run, if all may still be made.
fn checked_payments<B: Banking + Suppliers>(books: &mut B, run: &PaymentRun) -> Posted<Vec<Payment>, B> {
    let mut payments = Vec::with_capacity(run.payment_ids.len());
    for payment_id in &run.payment_ids {
        let payment = known_payment(books, payment_id)?;
        check_payable(books, &payment, "run_id")?;
        payments.push(payment);
    }
    Ok(payments)
}

fn known_run<B: Banking>(books: &mut B, run_id: &str) -> Posted<PaymentRun, B> {
    OrderId::new(run_id).map_err(|reject| reject.field("run_id"))?;
    let unknown =
        || Reject::new(Reason::UnknownPaymentRun, format!("there is no payment run {run_id}")).field("run_id");
    Ok(books.payment_run(run_id)?.ok_or_else(unknown)?)
}

/// The same person's same decision changes nothing, also after the export. Any other second decision is refused.
fn decided_again(run: &PaymentRun, handed: &Handed<'_>, state: RunState) -> Result<Offered, Reject> {
    let stands = run.state == state || (run.state, state) == (RunState::Exported, RunState::Approved);
    let is_same = stands && run.decision.as_ref().is_some_and(|decision| decision.by == handed.author.name);
    if is_same { Ok(Offered::Repeated) } else { Err(wrong_state(run)) }
}

fn wrong_state(run: &PaymentRun) -> Reject {
    let (reason, state) = match run.state {
        RunState::Pending => (Reason::InvoiceNotPayable, "waits for a second person's approval"),
        RunState::Approved => (Reason::PaymentDecided, "is approved already"),
        RunState::Exported => (Reason::PaymentDecided, "was exported: only the bank can stop it now"),
        RunState::Rejected => (Reason::PaymentDecided, "was rejected"),
    };
    Reject::new(reason, format!("payment run {} {state}", run.run_id)).field("run_id")
}
