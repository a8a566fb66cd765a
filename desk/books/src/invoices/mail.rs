//! Mails invoices, credit notes and reminders, each once, with PDF and XML.
//!
//! The desk follows finance's documents by number. A customer without billing details first gets those that were typed for the order. A guest's
//! under another name stay with that order. A mail whose outcome is unknown is sent again under the same Message-ID, but not after a
//! restore. Its row in `invoice_mail` has the time 0.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use desk_base::mail::{Attachment, Draft, Mail, Outcome};
use desk_orders::customers;
use desk_orders::orders::shop_sync::marketplace;
use kit::Desk;
use kit::jobs::{Cause, Next, Pace, Queue, Task};
use kit::restore_log::{Origin, checks};
use kit::store::{Connection, StoreError, columns, from_row, params};
use kit::web::service_client::refusal;
use maud::html;
use serde::{Deserialize, Serialize};
use stockmesh_proto::bills::CREDIT_NOTES_AFTER;
use stockmesh_proto::feed::v1::CustomerDetails;
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_proto::finance::v1::{
    Bill, BillKind, GetBillRequest, GetBillResponse, GetCustomerDetailsRequest, ListBillsRequest,
    SetCustomerDetailsRequest,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Backoff, LogTime, OrderId, Reason, Reject};

use super::pdf::day;
use super::{pages, texts as say};

pub const MIGRATIONS: &[&str] = &["
-- The last document of each legal entity that was looked at. The entity '' has the day since which documents are mailed, in days since 1970-01-01.
CREATE TABLE invoice_cursor (entity TEXT PRIMARY KEY, number INTEGER NOT NULL) STRICT, WITHOUT ROWID;
-- Mails of documents and reminders that were sent.
CREATE TABLE invoice_mail (id TEXT PRIMARY KEY, sent_ms INTEGER NOT NULL) STRICT, WITHOUT ROWID;
", super::erasure::MIGRATION];

const INTERVAL: Duration = Duration::from_secs(5);
const RETRY: Backoff = Backoff::constant(30_000);
/// Time in which a queued job is taken as committed.
const COMMITTED_MS: i64 = 1_000;
const PAGE_SIZE: i32 = 200;
/// Follows an entity's name in the cursor of its credit notes.
const OF_CREDIT_NOTES: &str = " credit notes";
/// Most invoices that are attached to a reminder.
const MAX_ATTACHED: usize = 10;

/// An invoice in a reminder.
#[derive(Clone, Serialize, Deserialize)]
pub struct Overdue {
    pub id: String,
    /// 0: the books have no such document.
    pub number: u64,
    pub due_date: String,
    pub open_minor: i64,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Reminder {
    pub entity: String,
    pub customer: String,
    pub currency: String,
    pub level: u32,
    pub invoices: Vec<Overdue>,
}

/// A mail to be sent. The key of its job is its id in `invoice_mail`.
#[derive(Serialize, Deserialize)]
enum Letter {
    Document {
        entity: String,
        number: u64,
        #[serde(default)]
        queued_ms: i64,
    },
    Reminder(Reminder),
}

fn queue() -> Queue<Letter> {
    Queue::new("invoice mail")
}

fn document_key(entity: &str, number: u64) -> String {
    format!("invoice {entity} {number}")
}

/// Calls finance in the desk's own name.
macro_rules! billing {
    ($desk:expr, $method:ident, $message:expr) => {{
        let message = &$message;
        let call = |channel| async move { BillingServiceClient::new(channel).$method(message.clone()).await };
        $desk.finance.call(call).await.map_err(|status| refusal(&status))
    }};
}

fn was_sent(connection: &Connection, key: &str) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM invoice_mail WHERE id = ?1 AND sent_ms > 0", params![key])
}

/// Notes that a mail may leave. Returns whether no earlier try may have sent it.
fn begin_try(connection: &Connection, key: &str) -> Result<bool, StoreError> {
    let sql = "INSERT INTO invoice_mail (id, sent_ms) VALUES (?1, 0) ON CONFLICT (id) DO NOTHING";
    Ok(connection.execute_count(sql, params![key])? > 0)
}

/// Forgets the try of a mail that has surely not left, so that a restore still sends it.
fn end_try(connection: &Connection, key: &str, is_first: bool, outcome: &Outcome) -> Result<(), StoreError> {
    if *outcome == Outcome::Taken {
        connection.upsert("invoice_mail", &["id"], columns! { id: key, sent_ms: now_ms() })
    } else if is_first && !matches!(outcome, Outcome::Unclear(_)) {
        connection.execute("DELETE FROM invoice_mail WHERE id = ?1", params![key])
    } else {
        Ok(())
    }
}

/// Holds back the mails that may have gone out before a restore. The whole log tells which ones had begun.
pub fn hold_unsure(connection: &Connection, origin: Origin) -> Result<(), StoreError> {
    let mut held = Vec::new();
    for (key, letter) in queue().all(connection)? {
        let sent_ms: Option<i64> =
            connection.optional("SELECT sent_ms FROM invoice_mail WHERE id = ?1", params![key])?;
        if sent_ms.map_or(origin != Origin::WholeLog, |sent_ms| sent_ms == 0) {
            queue().cancel(connection, &key)?;
            held.push(match letter {
                Letter::Document { entity, number, .. } if number > CREDIT_NOTES_AFTER => {
                    format!("credit note {} of {entity}", number - CREDIT_NOTES_AFTER)
                }
                Letter::Document { entity, number, .. } => format!("invoice {number} of {entity}"),
                Letter::Reminder(of) => format!("reminder of {}", of.invoices.first().map_or("", |one| &one.id)),
            });
        }
    }
    checks::add_unsure(connection, "These mails", &held)
}

/// The ids of those documents that were mailed.
pub async fn mailed(desk: &Desk, bills: &[Bill]) -> Result<BTreeSet<String>, Reject> {
    let keys: Vec<_> =
        bills.iter().map(|bill| (document_key(&bill.entity, bill.number), bill.bill_id.clone())).collect();
    let read = move |connection: &Connection| {
        let mut ids = BTreeSet::new();
        for (key, id) in keys {
            ids.extend(was_sent(connection, &key)?.then_some(id));
        }
        Ok(ids)
    };
    desk.readers.read(read).await
}

/// Queues a reminder. One level is sent once for the same oldest invoice.
pub async fn remind(desk: &Desk, reminder: Reminder) -> Result<(), Reject> {
    let Reminder { entity, customer, currency, level, invoices } = &reminder;
    let oldest = invoices.iter().map(|one| (&one.due_date, &one.id)).min().map(|(due, id)| format!("{due} {id}"));
    let key = format!("reminder {entity} {customer} {currency} {level} {}", oldest.unwrap_or_default());
    desk.writer
        .run(move |connection: &Connection| Ok(queue().enqueue(connection, &key, &Letter::Reminder(reminder))?))
        .await
}

/// Refuses billing details for a marketplace's buyer. They must be erased within weeks, and an invoice keeps its recipient for years.
pub async fn check_billable(desk: &Desk, customer: &str) -> Result<(), Reject> {
    if is_buyer(desk, customer).await? {
        Err(Reject::new(Reason::InvalidValue, say::MARKETPLACE_BUYER))
    } else {
        Ok(())
    }
}

pub(super) async fn is_buyer(desk: &Desk, customer: &str) -> Result<bool, Reject> {
    let customer = customer.to_owned();
    desk.readers.read(move |connection| Ok(marketplace::is_buyer(connection, &customer)?)).await
}

/// The id under which finance keeps billing details for this order alone.
fn order_buyer(order_id: &str) -> String {
    format!("order:{order_id}")
}

/// The id that an order's billing details are stored under. A guest with another name must not become the customer's.
pub async fn billed_as(desk: &Arc<Desk>, customer: &str, order_id: &str) -> Result<String, Reject> {
    let (shared, customer, order_id) = (Arc::clone(desk), customer.to_owned(), order_id.to_owned());
    let read = move |connection: &Connection| {
        let is_other = customers::is_under_other_name(connection, &shared.keys, &order_id, &customer)?;
        Ok(if is_other { order_buyer(&order_id) } else { customer })
    };
    desk.readers.read(read).await
}

/// Billing details from what was typed for an order, or without one for its customer; `None`: their name is not known, or they are a marketplace's buyer.
pub async fn typed_details(
    desk: &Arc<Desk>,
    customer: &str,
    order_id: &str,
) -> Result<Option<CustomerDetails>, Reject> {
    if is_buyer(desk, customer).await? {
        return Ok(None);
    }
    let (shared, customer, order_id) = (Arc::clone(desk), customer.to_owned(), order_id.to_owned());
    let typed = desk
        .readers
        .read(move |connection| Ok(customers::orderer(connection, &shared.keys, &order_id, &customer)?))
        .await?;
    Ok(typed.filter(|typed| !typed.name.is_empty()).map(|typed| {
        let address = typed.address.unwrap_or_default();
        let (street, city, postal_code, country_code) =
            (address.lines.join(", "), address.city, address.postal_code, address.country_code);
        CustomerDetails {
            name: typed.name,
            street,
            city,
            postal_code,
            country_code,
            email: typed.email,
            ..Default::default()
        }
    }))
}

struct Cursor {
    entity: String,
    number: i64,
}
from_row! { Cursor { entity, number } }

/// Queues the documents that finance has written since the last look.
async fn follow(desk: &Arc<Desk>) -> Result<Pace, Cause> {
    let read = |connection: &Connection| {
        Ok(connection.all::<Cursor, _>("SELECT entity, number FROM invoice_cursor", params![])?)
    };
    let mut cursors: BTreeMap<_, _> =
        desk.readers.read(read).await?.into_iter().map(|one| (one.entity, one.number)).collect();
    let advance = |series: String, number: i64, due: Vec<u64>| {
        desk.writer.run(move |connection: &Connection| {
            let entity = series.trim_end_matches(OF_CREDIT_NOTES).to_owned();
            for number in due {
                let letter = Letter::Document { entity: entity.clone(), number, queued_ms: now_ms() };
                queue().enqueue(connection, &document_key(&entity, number), &letter)?;
            }
            let sql = "INSERT INTO invoice_cursor VALUES (?1, ?2) ON CONFLICT (entity) DO UPDATE SET number = excluded.number";
            Ok(connection.execute(sql, params![series, number])?)
        })
    };
    let Some(since) = cursors.remove("") else {
        advance(String::new(), LogTime(now_ms()).date().days(), Vec::new()).await?;
        return Ok(Pace::Now);
    };
    // While finance is down, its documents wait.
    let latest = ListBillsRequest { page_size: 20, newest_first: true, ..Default::default() };
    let Ok(latest) = billing!(desk, list_bills, latest) else { return Ok(Pace::Interval) };
    for bill in latest.bills {
        cursors.entry(bill.entity).or_default();
    }
    for entity in Vec::from_iter(cursors.keys().filter(|series| !series.ends_with(OF_CREDIT_NOTES)).cloned()) {
        cursors.entry(entity + OF_CREDIT_NOTES).or_insert(CREDIT_NOTES_AFTER.cast_signed());
    }
    let (since, mut pace) = (stockmesh_types::BusinessDate::from_days(since).to_string(), Pace::Interval);
    for (series, number) in cursors {
        let (entity, after_number) = (series.trim_end_matches(OF_CREDIT_NOTES).to_owned(), u64::try_from(number).ok());
        let request = ListBillsRequest { page_size: PAGE_SIZE, entity, after_number, ..Default::default() };
        let bills = billing!(desk, list_bills, request).map(|answer| answer.bills).unwrap_or_default();
        let Some(last) = bills.last().and_then(|bill| i64::try_from(bill.number).ok()) else { continue };
        advance(series, last, bills.iter().filter(|bill| bill.date >= since).map(|bill| bill.number).collect()).await?;
        pace = Pace::Now;
    }
    Ok(pace)
}

/// A document with its files. One that EN 16931 can't express has only the PDF.
async fn files(desk: &Desk, entity: &str, number: u64) -> Result<(GetBillResponse, Vec<Attachment>), Reject> {
    let request = |electronic| GetBillRequest { entity: entity.to_owned(), number, electronic, ..Default::default() };
    let answer = match billing!(desk, get_bill, request(true)) {
        Err(reject) if reject.reason == Reason::BillNotElectronic => billing!(desk, get_bill, request(false))?,
        answer => answer?,
    };
    let bill = answer.bill.clone().unwrap_or_default();
    let file = |extension, media_type, content| Attachment {
        name: format!("{}.{extension}", bill.bill_id.replace('/', "-")),
        media_type,
        content,
    };
    let mut files = vec![file("pdf", "application/pdf", pages::render(desk, &desk.locale(), &bill, &answer).await?)];
    let xml = Some(answer.electronic_invoice.clone().into_bytes()).filter(|xml| !xml.is_empty());
    files.extend(xml.map(|xml| file("xml", "application/xml", xml)));
    Ok((answer, files))
}

async fn stored(desk: &Desk, customer: String) -> Result<Option<CustomerDetails>, Reject> {
    Ok(billing!(desk, get_customer_details, GetCustomerDetailsRequest { customer })?.details)
}

/// An order's own billing details, else its customer's. Without any, finance gets those that were typed. `order_id` may be empty.
async fn recipient(desk: &Arc<Desk>, customer: &str, order_id: &str) -> Result<Option<CustomerDetails>, Reject> {
    let own = if OrderId::new(order_id).is_ok() { stored(desk, order_buyer(order_id)).await? } else { None };
    let known = if own.is_some() { own } else { stored(desk, customer.to_owned()).await? };
    let typed = if known.is_none() { typed_details(desk, customer, order_id).await? } else { None };
    let Some(typed) = typed.filter(|typed| !typed.country_code.is_empty()) else { return Ok(known) };
    let (request_id, customer) = (new_request_id(), billed_as(desk, customer, order_id).await?);
    match billing!(
        desk,
        set_customer_details,
        SetCustomerDetailsRequest { request_id, customer, details: Some(typed), person: String::new() }
    ) {
        Err(reject) if matches!(reject.reason, Reason::InvalidValue | Reason::TextTooLong) => Ok(None),
        answer => Ok(answer?.details),
    }
}

/// The subject, the paragraphs after the greeting, and the files of a mail.
async fn compose(desk: &Desk, letter: &Letter, shop: String) -> Result<(String, Vec<String>, Vec<Attachment>), Reject> {
    let locale = desk.locale();
    match letter {
        Letter::Document { entity, number, .. } => {
            let (answer, files) = files(desk, entity, *number).await?;
            let (bill, issuer) = (answer.bill.unwrap_or_default(), answer.issuer.unwrap_or_default());
            let mut lines =
                vec![say::attached(&say::title(&bill), &locale.money(bill.owed_minor, &bill.currency_code))];
            if bill.kind() == BillKind::Invoice && !bill.is_paid_with_sale {
                let is_partly_paid = (1..bill.owed_minor).contains(&bill.unpaid_minor);
                lines.extend(
                    is_partly_paid.then(|| say::still_due(&locale.money(bill.unpaid_minor, &bill.currency_code))),
                );
                lines.push(say::pay(&day(&bill.due_date, &locale), say::payment_reference(&bill)));
                lines.extend(say::bank_details(&issuer));
            }
            let subject = say::mail_subject(&say::title(&bill), &issuer.name);
            Ok((subject, [lines, vec![issuer.name]].concat(), files))
        }
        Letter::Reminder(Reminder { entity, currency, level, invoices, .. }) => {
            let (mut attached, mut issuer) = (Vec::new(), None);
            for invoice in invoices.iter().filter(|invoice| invoice.number > 0).take(MAX_ATTACHED) {
                let (answer, files) = files(desk, entity, invoice.number).await?;
                attached.extend(files);
                issuer = answer.issuer;
            }
            let line = |one: &Overdue| {
                say::overdue(&one.id, &locale.money(one.open_minor, currency), &day(&one.due_date, &locale))
            };
            let mut lines = vec![say::REMINDER_START.to_owned()];
            lines.extend(
                invoices
                    .iter()
                    .map(line)
                    .chain([say::REMINDER_END.to_owned()])
                    .chain(issuer.iter().flat_map(say::bank_details)),
            );
            let seller = issuer.map_or(shop, |issuer| issuer.name);
            Ok((say::reminder_subject(*level, &seller), [lines, vec![seller]].concat(), attached))
        }
    }
}

async fn send(desk: Arc<Desk>, key: String, letter: Letter) -> Result<Next, Cause> {
    let (customer, order_id) = match &letter {
        Letter::Reminder(reminder) => (reminder.customer.clone(), String::new()),
        Letter::Document { entity, number, .. } => {
            let bill = match billing!(
                desk,
                get_bill,
                GetBillRequest { entity: entity.clone(), number: *number, ..Default::default() }
            ) {
                // A restore has lost it.
                Err(reject) if reject.reason == Reason::UnknownBill => Bill::default(),
                answer => answer?.bill.filter(|bill| !bill.is_erased).unwrap_or_default(),
            };
            (bill.customer, if bill.node.is_empty() { bill.order_id } else { String::new() })
        }
    };
    let to = if customer.is_empty() || is_buyer(&desk, &customer).await? {
        None
    } else {
        recipient(&desk, &customer, &order_id).await?
    };
    let (Some(mail), Some(to)) = (Mail::of(&desk), to.filter(|to| !to.email.is_empty())) else { return Ok(Next::Done) };
    let id = key.clone();
    if desk.readers.read(move |connection| Ok(was_sent(connection, &id)?)).await? {
        return Ok(Next::Done);
    }
    let (subject, mut lines, files) = compose(&desk, &letter, mail.shop()).await?;
    lines.insert(0, say::greeting(&to.name));
    let id = kit::keys::hex(&desk.keys.word(&key));
    let (plain, html) = (lines.join("\n\n"), html! { @for line in &lines { p { (line) } } }.into_string());
    let draft = Draft { name: &to.name, address: &to.email, subject: &subject, plain, html, id, written_ms: now_ms() };
    // No retry mends an address. The order's page shows that the document was not mailed.
    let Ok(message) = mail.form_with(&draft, "", files) else { return Ok(Next::Done) };
    // A restored desk that lacked the job would queue it again.
    if let Letter::Document { queued_ms, .. } = letter {
        desk.writer.copied(queued_ms + COMMITTED_MS).await;
    }
    let id = key.clone();
    let is_first = desk.writer.run(move |connection| Ok(begin_try(connection, &id)?)).await?;
    let outcome = mail.try_now(&message).await;
    let result = outcome.clone().into_result();
    desk.writer.run(move |connection| Ok(end_try(connection, &key, is_first, &outcome)?)).await?;
    result?;
    Ok(Next::Done)
}

pub fn tasks(desk: &Arc<Desk>) -> Vec<Task> {
    let shared = Arc::clone(desk);
    vec![
        Task::periodic("new invoices", INTERVAL, Arc::clone(desk), |desk| Box::pin(follow(desk))),
        queue().worker(&desk.readers, &desk.writer, 1, RETRY, move |job, letter| {
            send(Arc::clone(&shared), job.key, letter)
        }),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restore_holds_back_the_invoices_that_may_have_gone_out() {
        for (origin, named) in [(Origin::WholeLog, ": invoice 1 of A"), (Origin::Until(5), ", invoice 2 of A")] {
            let file = kit::testing::History::of(&[&super::super::Invoices], "");
            let connection = &file.open();
            for number in [1, 2] {
                let letter = Letter::Document { entity: "A".to_owned(), number, queued_ms: 0 };
                queue().enqueue(connection, &document_key("A", number), &letter).unwrap();
            }
            let (unclear, failed) = (Outcome::Unclear(String::new()), Outcome::Silent(String::new()));
            for (number, outcome) in [(1, &unclear), (1, &failed), (2, &failed)] {
                let key = document_key("A", number);
                end_try(connection, &key, begin_try(connection, &key).unwrap(), outcome).unwrap();
            }
            hold_unsure(connection, origin).unwrap();
            assert_eq!(queue().all(connection).unwrap().len(), usize::from(origin == Origin::WholeLog));
            assert!(checks::open(connection, 9).unwrap()[0].text.ends_with(named));
        }
    }
}
