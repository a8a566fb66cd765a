//! Office documents, submitted the way the service submits them.

use prost::Message;
use stockmesh_finance_core::{Offered, Settings, Source};
use stockmesh_proto::common::v1::{Principal, PrincipalKind};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    EntryBody, ExchangeRate, ExchangeRatesReceived, JournalApproved, JournalLine, JournalPrepared, OfficeFact,
};
use stockmesh_types::{Currency, FeedId, LegalEntity, Reject};

use super::{DATE, Ledger, Sent, TIME_MS, show};

/// A UUIDv7.
pub fn request_id(n: u64) -> String {
    format!("0190c000-0000-7000-8000-{n:012x}")
}

pub fn user(name: &str) -> Principal {
    Principal { kind: PrincipalKind::User.into(), id: name.into() }
}

pub fn document_body(principal: Principal, request_id: String, document: Document) -> EntryBody {
    EntryBody {
        time_ms: TIME_MS,
        business_date: DATE.into(),
        principal: Some(principal),
        request_id,
        fact: Some(Fact::OfficeFact(OfficeFact { document: Some(document), ..OfficeFact::default() })),
        ..EntryBody::default()
    }
}

/// The office's desk for in-memory books: the accepted documents, in order.
#[derive(Default)]
pub struct Desk {
    pub taken: Vec<Sent>,
    requests: u64,
}

impl Desk {
    /// Hands a document in under a fresh request id.
    pub fn offer(&mut self, ledger: &mut Ledger, person: &str, document: Document) -> Result<Offered, Reject> {
        self.requests += 1;
        self.offer_body(ledger, document_body(user(person), request_id(self.requests), document))
    }

    pub fn offer_body(&mut self, ledger: &mut Ledger, body: EntryBody) -> Result<Offered, Reject> {
        let feed = FeedId { participant: "office/main".into(), destination: String::new(), epoch: 1 };
        let source = Source { feed, seq: self.taken.len() as u64 + 1 };
        // As the service: what is in the feed is what was encoded.
        let body = EntryBody::decode(body.encode_to_vec().as_slice()).unwrap();
        let offered = ledger.books.offer(&source, &body).unwrap()?;
        if offered == Offered::Taken {
            self.taken.push(Sent { source, body });
        }
        Ok(offered)
    }

    /// Submits a document that must be accepted, and shows the entries that it made.
    pub fn take(&mut self, ledger: &mut Ledger, person: &str, document: Document) -> Vec<String> {
        let before = ledger.books.records().entries.len();
        assert_eq!(self.offer(ledger, person, document), Ok(Offered::Taken));
        ledger.write();
        ledger.books.records().entries[before..].iter().flat_map(show).collect()
    }
}

/// Rates of the ECB for one euro on a day.
pub fn euro_rates(date: &str, rates: &[(&str, &str)]) -> Document {
    let rate = |(code, rate): &(&str, &str)| ExchangeRate { currency_code: (*code).into(), rate: (*rate).into() };
    Document::ExchangeRatesReceived(ExchangeRatesReceived {
        source: "ECB".into(),
        date: date.into(),
        base_currency_code: "EUR".into(),
        rates: rates.iter().map(rate).collect(),
    })
}

/// Settings by which entities keep their books in currencies of their own.
pub fn keeping(own: &[(&str, &str)]) -> Settings {
    let own = own.iter().map(|(entity, code)| (LegalEntity::new(entity).unwrap(), Currency::new(code).unwrap()));
    Settings { functional_currencies: own.collect(), ..Settings::default() }
}

pub fn journal_line(account: &str, amount_minor: i64) -> JournalLine {
    JournalLine { account: account.into(), amount_minor, ..JournalLine::default() }
}

pub fn prepared(id: &str, date: &str, lines: &[(&str, i64)]) -> JournalPrepared {
    JournalPrepared {
        journal_id: id.into(),
        entity: "uk".into(),
        currency_code: "GBP".into(),
        date: date.into(),
        reason: "rent of January".into(),
        lines: lines.iter().map(|(account, minor)| journal_line(account, *minor)).collect(),
        reverses_journal_id: String::new(),
    }
}

pub fn approved(id: &str) -> Document {
    Document::JournalApproved(JournalApproved { journal_id: id.into(), note: String::new() })
}
