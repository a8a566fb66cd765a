//! Enters finance's documents in the audit log, from the feed in which finance keeps them. Bank hears of them too: a program may
//! have undone a match at finance.
//!
//! The log gets who did what, with numbers and amounts, and never a customer's details.
//! Must not know: what a document posts.

use std::sync::Arc;
use std::time::Duration;

use kit::jobs::{Cause, Pace, Task};
use kit::store::{Connection, StoreError, audit, columns, params};
use kit::{Capability, Desk};
use prost::Message as _;
use stockmesh_office_proto::v1::FieldChange;
use stockmesh_proto::convert::{money_text, principal};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{ApprovalAuthority, EntryBody, OfficeFact};
use stockmesh_proto::finance::v1::feed_archive_service_client::FeedArchiveServiceClient;
use stockmesh_proto::finance::v1::{ListFeedsRequest, ReadFeedRequest};
use stockmesh_service::{MAX_MESSAGE_BYTES, ask};

const MIGRATION: &str = "
-- One row: the last entry of finance's feed of documents that the audit log has.
CREATE TABLE audit_cursor (seq INTEGER NOT NULL, time_ms INTEGER NOT NULL) STRICT;
INSERT INTO audit_cursor (seq, time_ms) VALUES (0, 0);

-- Later steps name a bill only by its id.
CREATE TABLE audit_bill (
    invoice_id TEXT PRIMARY KEY,
    supplier TEXT NOT NULL,
    number TEXT NOT NULL,
    currency TEXT NOT NULL,
    author TEXT NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX audit_bill_by_number ON audit_bill (number);
";
const INTERVAL: Duration = Duration::from_secs(5);
const PAGE: i32 = 100;

pub struct AuditTrail;

impl Capability for AuditTrail {
    fn name(&self) -> &'static str {
        "audit_trail"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[MIGRATION]
    }

    fn audit_subjects(&self, connection: &Connection, text: &str) -> Result<Vec<String>, StoreError> {
        connection.all("SELECT DISTINCT supplier FROM audit_bill WHERE number = ?1 LIMIT 10", params![text])
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        let task = || Task::periodic("finance's documents", INTERVAL, Arc::clone(desk), |desk| Box::pin(follow(desk)));
        (!desk.config.finance.is_empty()).then(task).into_iter().collect()
    }
}

fn cursor(connection: &Connection) -> Result<(u64, i64), StoreError> {
    let found = connection
        .optional_with("SELECT * FROM audit_cursor", params![], |row| Ok((row.get("seq")?, row.get("time_ms")?)));
    Ok(found?.unwrap_or_default())
}

async fn follow(desk: &Desk) -> Result<Pace, Cause> {
    let (finance, (mut office, mut page_token)) = (&desk.finance, (None, String::new()));
    while office.is_none() {
        let request = ListFeedsRequest { page_size: 1_000, page_token, participant: String::new() };
        // Others report that finance is away.
        let Ok(page) = ask!(finance, FeedArchiveServiceClient, list_feeds, request) else { return Ok(Pace::Interval) };
        office = page
            .feeds
            .into_iter()
            .find(|one| one.feed.as_ref().is_some_and(|feed| feed.participant.starts_with("office/")));
        page_token = page.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    let (seq, known_ms) = desk.readers.read(|connection| Ok(cursor(connection)?)).await?;
    let Some((feed, head)) =
        office.map(|one| (one.feed, one.head.unwrap_or_default().seq)).filter(|(_, head)| *head != seq)
    else {
        return Ok(Pace::Interval);
    };
    // Restored books have a shorter feed. It is read again, and its times tell what is new.
    let after_seq = if head < seq { 0 } else { seq };
    let request = &ReadFeedRequest { feed, after_seq, page_size: PAGE };
    let read = |channel| async move {
        FeedArchiveServiceClient::new(channel)
            .max_decoding_message_size(MAX_MESSAGE_BYTES)
            .read_feed(request.clone())
            .await
    };
    let entries = finance.call(read).await?.entries;
    let pace = if entries.is_empty() { Pace::Interval } else { Pace::Now };
    let write = move |connection: &Connection| {
        let (mut seq, mut last_ms) = (after_seq, known_ms);
        for entry in entries {
            seq = entry.seq;
            let body = EntryBody::decode(&entry.body[..]).unwrap_or_default();
            if let (Some(Fact::OfficeFact(fact)), true) = (body.fact.as_ref(), body.time_ms >= last_ms) {
                log(connection, &body, fact)?;
                last_ms = body.time_ms;
            }
        }
        Ok(connection.execute("UPDATE audit_cursor SET seq = ?1, time_ms = ?2", params![seq, last_ms])?)
    };
    desk.writer.run(write).await?;
    Ok(pace)
}

type Values = Vec<(&'static str, String)>;

/// A bill's supplier, and its number and currency.
fn bill(connection: &Connection, id: &str) -> Result<[String; 3], StoreError> {
    let sql = "SELECT * FROM audit_bill WHERE invoice_id = ?1";
    let found = connection
        .optional_with(sql, params![id], |row| Ok([row.get("supplier")?, row.get("number")?, row.get("currency")?]));
    Ok(found?.unwrap_or_else(|| [String::new(), id.to_owned(), String::new()]))
}

/// The entries of a document: action, subject and values.
fn describe(
    connection: &Connection,
    document: &Document,
    by: &str,
) -> Result<Vec<(&'static str, String, Values)>, StoreError> {
    let one = |action, subject: &str, values: Values| vec![(action, subject.to_owned(), values)];
    let why = |action, subject: &str, reason: &str| one(action, subject, vec![("reason", reason.to_owned())]);
    let of_bill = |action, id: &str, reason: &str| {
        bill(connection, id)
            .map(|[supplier, number, _]| one(action, &supplier, vec![("bill", number), ("reason", reason.to_owned())]))
    };
    let paid = |field, id: &str, lines: &[stockmesh_proto::feed::v1::SupplierPaymentLine]| {
        let entry = |line: &stockmesh_proto::feed::v1::SupplierPaymentLine| {
            let [supplier, number, currency] = bill(connection, &line.invoice_id)?;
            let amount = if line.amount_minor == 0 {
                "all that is open".to_owned()
            } else {
                money_text(line.amount_minor, &currency)
            };
            Ok((
                "supplier_payment.prepared",
                supplier,
                vec![(field, id.to_owned()), ("bill", number), ("amount", amount)],
            ))
        };
        lines.iter().map(entry).collect::<Result<Vec<_>, StoreError>>()
    };
    Ok(match document {
        Document::SupplierInvoiceReceived(of) => {
            let row = columns! { invoice_id: of.invoice_id, supplier: of.supplier, number: of.invoice_number, currency: of.currency_code, author: by };
            connection.upsert("audit_bill", &["invoice_id"], row)?;
            let values =
                vec![("bill", of.invoice_number.clone()), ("amount", money_text(of.total_minor, &of.currency_code))];
            one(if of.credit_note { "bill.credit_note_entered" } else { "bill.entered" }, &of.supplier, values)
        }
        Document::SupplierInvoiceReleased(of) => of_bill("bill.released", &of.invoice_id, &of.reason)?,
        Document::SupplierInvoiceRejected(of) => of_bill("bill.rejected", &of.invoice_id, &of.reason)?,
        Document::SupplierInvoiceHeld(of) => of_bill("bill.hold_changed", &of.invoice_id, &of.reason)?,
        Document::SupplierPaymentPrepared(of) => paid("payment", &of.payment_id, &of.lines)?,
        Document::SupplierPaymentApproved(of) => why("payment.approved", &of.payment_id, &of.note),
        Document::SupplierPaymentRejected(of) => why("payment.rejected", &of.payment_id, &of.reason),
        Document::PaymentRunPrepared(of) => [
            one("payment_run.prepared", &of.run_id, vec![("bills", of.lines.len().to_string())]),
            paid("run", &of.run_id, &of.lines)?,
        ]
        .concat(),
        Document::PaymentRunApproved(of) => why("payment_run.approved", &of.run_id, &of.note),
        Document::PaymentRunRejected(of) => why("payment_run.rejected", &of.run_id, &of.reason),
        Document::PaymentRunExported(of) => why("payment_run.exported", &of.run_id, ""),
        Document::JournalPrepared(of) => {
            let debits = of.lines.iter().map(|line| line.amount_minor.max(0)).fold(0, i64::saturating_add);
            one(
                "journal.prepared",
                &of.journal_id,
                vec![("amount", money_text(debits, &of.currency_code)), ("reason", of.reason.clone())],
            )
        }
        Document::JournalApproved(of) => why("journal.approved", &of.journal_id, &of.note),
        Document::JournalRejected(of) => why("journal.rejected", &of.journal_id, &of.reason),
        // A voucher's reason may name a customer.
        Document::VoucherRecorded(of) => why("voucher.recorded", &of.voucher_id, ""),
        Document::VoucherApproved(of) => why("voucher.approved", &of.voucher_id, ""),
        Document::VoucherRejected(of) => why("voucher.rejected", &of.voucher_id, ""),
        Document::PeriodSoftClosed(of) => why("month.soft_closed", &of.period, ""),
        Document::CloseItemWaived(of) => why("month.check_waived", &of.period, &of.reason),
        Document::PeriodHardClosed(of) => why("month.closed", &of.period, ""),
        Document::PeriodReopenProposed(of) => why("month.reopening_requested", &of.period, &of.reason),
        Document::PeriodReopened(of) => why("month.reopened", &of.period, ""),
        Document::BankStatementReceived(of) => {
            let values = vec![
                (audit::SUMMARY, format!("{}, {} to {}", of.bank, of.from_date, of.to_date)),
                ("balance", money_text(of.closing_minor, &of.currency_code)),
            ];
            one("statement.imported", &of.statement_id, values)
        }
        Document::BankStatementWithdrawn(of) => why("statement.withdrawn", &of.statement_id, &of.reason),
        Document::BankOpeningBooked(of) => why("statement.opening_booked", &of.statement_id, ""),
        Document::BankLineMatched(of) => {
            one("statement.line_matched", &of.statement_id, vec![("line", of.line.to_string())])
        }
        Document::BankLineResolved(of) => {
            one("statement.line_matched", &of.statement_id, vec![("line", of.line.to_string())])
        }
        Document::BankLineUnmatched(of) => {
            one("statement.match_undone", &of.statement_id, vec![("line", of.line.to_string())])
        }
        Document::BankRuleSet(_) => why("bank_rule.set", "", ""),
        Document::PayoutReceived(of) => {
            one("payout.imported", &of.payout_id, vec![("amount", money_text(of.total_minor, &of.currency_code))])
        }
        Document::PayoutLineResolved(of) => why("payout.line_resolved", &of.payout_id, ""),
        Document::PayoutWithdrawn(of) => why("payout.withdrawn", &of.payout_id, ""),
        Document::VatReturnFiled(of) => why("vat_return.filed", &format!("{} to {}", of.from_period, of.to_period), ""),
        Document::VatReturnWithdrawn(_) => why("vat_return.withdrawn", "", ""),
        Document::FiscalCalendarSet(_) => why("financial_year.set", "", ""),
        Document::CustomerTermsProposed(of) => {
            let values = vec![
                ("days", of.payment_days.to_string()),
                ("credit limit", money_text(of.credit_limit_minor, &of.currency_code)),
            ];
            one("customer.terms_proposed", &of.customer, values)
        }
        Document::CustomerTermsApproved(of) => why("customer.terms_approved", &of.customer, ""),
        Document::CustomerTermsRejected(of) => why("customer.terms_rejected", &of.customer, ""),
        Document::DunningNoticeSent(of) => why("customer.reminded", &of.customer, ""),
        Document::SuspenseResolutionProposed(of) => why("suspense.proposed", &of.resolution_id, ""),
        Document::SuspenseResolutionApproved(of) => why("suspense.approved", &of.resolution_id, ""),
        Document::SuspenseResolutionRejected(of) => why("suspense.rejected", &of.resolution_id, ""),
        Document::ExchangeRatesReceived(_) => why("exchange_rates.entered", "", ""),
        Document::CurrencyExchanged(_) => why("currency.exchanged", "", ""),
        Document::CurrenciesRevalued(_) => why("currencies.revalued", "", ""),
        Document::CutOffAccrued(_) => why("month.accrued", "", ""),
        Document::InvoiceRequested(of) => one("invoice.requested", "", vec![("sale", of.sale_id.clone())]),
        Document::NumbersContinued(of) => {
            one("invoice.numbers_skipped", "", vec![("last number", of.last_invoice.to_string())])
        }
        // Programs send these, after a step that the log has already.
        Document::CustomerDetailsSet(_)
        | Document::CustomerDetailsErased(_)
        | Document::PurchasePricesAgreed(_)
        | Document::StoredValuesCorrected(_) => Vec::new(),
    })
}

/// Whether an owner's step is a payment that takes effect at once, or decides on a document of their own.
fn is_alone(
    connection: &Connection,
    document: &Document,
    (action, subject): (&str, &str),
    by: &str,
) -> Result<bool, StoreError> {
    match document {
        Document::SupplierPaymentPrepared(_) | Document::PaymentRunPrepared(_) => Ok(true),
        Document::SupplierInvoiceReleased(of) => connection
            .exists("SELECT 1 FROM audit_bill WHERE invoice_id = ?1 AND author = ?2", params![of.invoice_id, by]),
        _ if ["approved", ".closed", "reopened"].iter().any(|step| action.ends_with(step)) => {
            connection.exists("SELECT 1 FROM action WHERE subject = ?1 AND by = ?2", params![subject, by])
        }
        _ => Ok(false),
    }
}

fn log(connection: &Connection, body: &EntryBody, fact: &OfficeFact) -> Result<(), StoreError> {
    let (Some(document), Some(by)) = (&fact.document, body.principal.as_ref().and_then(principal)) else {
        return Ok(());
    };
    crate::bank::take_back_payments(connection, document, body.time_ms, &by)?;
    for (action, subject, mut values) in describe(connection, document, &by.to_string())? {
        if fact.authority() == ApprovalAuthority::Owner
            && is_alone(connection, document, (action, &subject), &by.to_string())?
        {
            values.push(("second person", "none, decided alone".to_owned()));
        }
        values.retain(|(_, value)| !value.is_empty());
        let change =
            |(field, after): (&str, String)| FieldChange { field: field.to_owned(), before: String::new(), after };
        let values: Vec<_> = values.into_iter().map(change).collect();
        audit::record_values(connection, body.time_ms, &by.to_string(), action, &subject, &values)?;
    }
    Ok(())
}
