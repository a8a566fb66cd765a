//! Imports files into the services. [`pipeline`] has the steps for the rows of a table.
//!
//! The rest compares documents from banks, payment providers and suppliers with finance's books. Each document is new, is already known, or cannot be
//! booked for a stated reason.
//!
//! ```text
//!   Content (stockmesh-formats) -- look --> Found: document, fate, notes -- take --> the books
//! ```
//!
//! People submit files with `stockmesh-finance import`; partners use folders that the desk watches. The `look` step compares, and has finance run
//! the booking of each new document without keeping it. The `take` step submits a document to finance, so the next run finds it in the books.
//!
//! Must not know: where a file comes from, the rules of formats, posting rules.

#![warn(missing_docs)]

mod duplicate_statements;
mod invoices;
pub mod parts;
mod payouts;
pub mod pipeline;
mod statements;

use stockmesh_formats::Content;
use stockmesh_formats::kept::{Kept, Paid};
use stockmesh_proto::feed::v1::{BankStatementReceived, PayoutReceived, SupplierInvoiceReceived};
use stockmesh_service::Cluster;
use stockmesh_service::access::{ask_for, carry_token};
use stockmesh_service::principal::Credentials;
use stockmesh_service::program::Failure;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{field_of, known_reason, retry_delay, to_status};
use stockmesh_types::{Currency, Money, Reason, Reject};
use tonic::{Request, Status};

pub use payouts::{booked_parts, hold_back};

/// Finance, and the caller of its methods.
#[derive(Clone)]
pub struct Books {
    cluster: Cluster,
    /// Credentials of the caller for whom a desk acts, with the person's signed token.
    by: Option<(Credentials, String)>,
    /// Name of the caller, for when finance runs without authentication.
    person: String,
}

impl Books {
    /// Calls finance as the holder of the cluster's client certificate.
    #[must_use]
    pub fn new(cluster: Cluster, person: String) -> Self {
        Self { cluster, by: None, person }
    }

    /// Calls finance on behalf of a desk's user. `token` is the user's signed token, or empty.
    #[must_use]
    pub fn asked_by(self, credentials: Credentials, token: String) -> Self {
        Self { by: Some((credentials, token)), ..self }
    }

    fn request<T>(&self, message: T) -> Result<Request<T>, Status> {
        let mut request = Request::new(message);
        let refused = |reject: Reject| to_status(&reject);
        if let Some((credentials, token)) = &self.by {
            ask_for(&mut request, credentials).map_err(refused)?;
            if !token.is_empty() {
                carry_token(&mut request, token).map_err(refused)?;
            }
        }
        Ok(request)
    }
}

/// Calls a method of finance: `ask!(books, PayableServiceClient, get_invoice, request)`.
macro_rules! ask {
    ($books:expr, $client:ident, $method:ident, $message:expr) => {{
        let (books, message) = ($books, &$message);
        let answer = books.cluster.call(|channel| {
            let request = books.request(message.clone());
            async move {
                $client::new(channel)
                    .max_decoding_message_size(stockmesh_service::client::MAX_ANSWER_BYTES)
                    .max_encoding_message_size(stockmesh_service::MAX_MESSAGE_BYTES)
                    .$method(request?)
                    .await
            }
        });
        match stockmesh_service::sendable(message) {
            Ok(()) => answer.await,
            Err(status) => Err(status),
        }
    }};
}

pub(crate) use ask;

/// The user's choices for values that files do not state.
#[derive(Clone, Debug, Default)]
pub struct Choices {
    /// Legal entity; empty: that of the account, provider or supplier in [`Kept`].
    pub entity: String,
    /// Last part of the bank's account, likewise.
    pub bank: String,
    /// Balance before the first statement of an account.
    pub opening: Option<String>,
    /// Supplier of an invoice, likewise.
    pub supplier: String,
    /// Account of an invoice's lines that are on no purchase order, likewise.
    pub account: String,
    /// A credit note is for goods that were sent back.
    pub claim: bool,
    /// Day on which invoices and payouts are posted; empty: today, and the day of the payout.
    pub posting_date: String,
}

/// Import status of a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The document can be imported.
    New,
    /// The books already have the document.
    There,
    /// The document was imported by this run.
    Taken,
    /// The document can't be imported, for this reason.
    Wrong(String),
}

/// A document for the books.
#[derive(Clone, Debug, PartialEq)]
enum Document {
    Statement(BankStatementReceived),
    Payout(PayoutReceived),
    Invoice(SupplierInvoiceReceived),
}

/// A document of a file.
#[derive(Clone, Debug)]
pub struct Found {
    /// Id in the books; may be empty if the document can't be imported.
    pub id: String,
    /// Provider, supplier or account.
    pub of: String,
    /// The document's date, or range of dates.
    pub date: String,
    /// Amount, minor units.
    pub amount_minor: i64,
    /// Currency.
    pub currency: Currency,
    /// Lines.
    pub lines: usize,
    /// Fate.
    pub fate: Fate,
    /// For people.
    pub notes: Vec<String>,
    /// Whether a person should review the document before import, because it differs from the books or needs an additional entry.
    pub differs: bool,
    document: Option<Document>,
    /// Number of notes, at the end of `notes`, that come from the dry run.
    previewed: usize,
    /// Why the document needs a person's confirmation ([`hold_back`]).
    held: Option<String>,
}

impl Found {
    fn wrong(mut self, why: impl Into<String>) -> Self {
        self.fate = Fate::Wrong(why.into());
        self
    }
}

/// Formats an amount as `12.34`, given its currency code. With an invalid code, the minor units are printed unchanged.
fn decimal_of(minor: i64, currency_code: &str) -> String {
    let amount = |currency| Money { currency, minor }.major().to_string();
    Currency::new(currency_code).map_or_else(|_| minor.to_string(), amount)
}

/// Returns the message of a failure that concerns only one document: a final refusal by the service, or a fault in the document. Any other failure
/// ends the import.
fn refusal(failure: Failure) -> Result<String, Failure> {
    match failure {
        Failure::Usage(why) => Ok(why),
        Failure::Status(status) if known_reason(&status).is_some_and(|reason| retry_delay(reason).is_none()) => {
            Ok(status.message().to_owned())
        }
        other => Err(other),
    }
}

/// Legal entity and bank, from the user's choices or else from the saved choices.
fn paid(choices: &Choices, kept: Option<&Paid>, whose: &str) -> Result<Paid, String> {
    let kept = kept.cloned().unwrap_or_default();
    let or = |given: &str, kept: String, other: &str| match (given, kept.as_str()) {
        ("", "") => other.to_owned(),
        ("", _) => kept,
        (given, _) => given.to_owned(),
    };
    let paid = Paid { entity: or(&choices.entity, kept.entity, ""), bank: or(&choices.bank, kept.bank, "Main") };
    if paid.entity.is_empty() {
        return Err(format!("say whose {whose} is: --entity, or in the file of --kept"));
    }
    Ok(paid)
}

/// Gathers all pages of a list.
async fn gather<T, F>(mut ask: impl FnMut(i32, String) -> F) -> Result<Vec<T>, Status>
where
    F: Future<Output = Result<(Vec<T>, String), Status>>,
{
    let size = i32::try_from(stockmesh_service::page::MAX_PAGE_SIZE).unwrap_or(i32::MAX);
    let (mut rows, mut token) = (Vec::new(), String::new());
    loop {
        let (page, next) = ask(size, token).await?;
        rows.extend(page);
        if next.is_empty() {
            return Ok(rows);
        }
        token = next;
    }
}

/// Compares the documents of a file with the books. Finance does not import orders.
///
/// # Errors
/// Finance does not answer, or a choice is invalid.
pub async fn look(books: &Books, choices: &Choices, kept: &Kept, content: Content) -> Result<Vec<Found>, Failure> {
    let mut all = match content {
        Content::Statements(all) => statements::found(books, choices, kept, all).await?,
        Content::Payouts(all) => payouts::found(books, choices, kept, all).await?,
        Content::Invoice(invoice) => vec![invoices::found(books, choices, kept, *invoice).await?],
        Content::Orders(_) => Vec::new(),
    };
    for found in all.iter_mut().filter(|found| found.fate == Fate::New) {
        let Some(document) = found.document.clone() else { continue };
        let is_payout = matches!(document, Document::Payout(_));
        match submit(books, document, true).await {
            Ok(notes) => {
                found.differs |= is_payout && !notes.is_empty();
                found.previewed = notes.len();
                found.notes.extend(notes);
            }
            Err(Failure::Status(status)) if is_about_caller(&status) => {
                found.previewed = 1;
                found.notes.push(format!("the booking's checks were not run: {}", status.message()));
            }
            Err(failure) => found.fate = Fate::Wrong(refusal(failure)?),
        }
    }
    Ok(all)
}

/// Whether a refusal concerns the caller instead of the document. People who can't book may still preview.
fn is_about_caller(status: &Status) -> bool {
    known_reason(status) == Some(Reason::NotAllowed) || field_of(status).as_deref() == Some("person")
}

/// Id of a request. A dry run has none, so that a finance service that does not know dry runs refuses it instead of booking it.
fn request_id(dry_run: bool) -> String {
    if dry_run { String::new() } else { new_request_id() }
}

/// Submits a document, and returns notes on its outcome. The preview and the booking differ only in `dry_run`.
async fn submit(books: &Books, document: Document, dry_run: bool) -> Result<Vec<String>, Failure> {
    match document {
        Document::Statement(fact) => statements::submit(books, fact, dry_run).await,
        Document::Payout(fact) => payouts::submit(books, fact, dry_run).await,
        Document::Invoice(fact) => invoices::submit(books, fact, dry_run).await,
    }
}

/// Imports a new document into the books. A refusal is recorded as the document's [`Fate`].
///
/// # Errors
/// Finance does not answer. The document may have been imported; the next [`look`] shows whether it was.
pub async fn take(books: &Books, found: &mut Found) -> Result<(), Failure> {
    let Some(document) = found.document.clone().filter(|_| found.fate == Fate::New) else { return Ok(()) };
    match submit(books, document, false).await {
        Ok(notes) => {
            // Notes on the file stay; the outcome replaces its preview.
            found.notes.truncate(found.notes.len().saturating_sub(found.previewed));
            found.notes.extend(notes);
            found.fate = Fate::Taken;
        }
        Err(failure) => found.fate = Fate::Wrong(refusal(failure)?),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_document_that_can_never_be_taken_is_wrong_and_not_late() {
        let status = |reason| Failure::from(to_status(&Reject::new(reason, "no")));
        for refused in [Failure::usage("no"), status(Reason::UnknownEntity)] {
            assert_eq!(refusal(refused).ok().as_deref(), Some("no"));
        }
        for late in [status(Reason::Overloaded), Status::unavailable("nobody answers").into()] {
            assert!(refusal(late).is_err());
        }
    }
}
