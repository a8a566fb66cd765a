//! The office feed: finance's own feed of documents that people and systems submit. Each document becomes an entry once the core accepts it.
//!
//! Must not know: gRPC, the content of documents.

use prost::Message as _;
use stockmesh_finance_core::records::{OfficeRecord, Records as _};
use stockmesh_finance_core::{Books, Fault, Offered, Source};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::ApprovalAuthority;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{EntryBody, OfficeFact};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{FeedId, LogTime, Principal, Reject};

use crate::entered::check_names;
use crate::store::{Batch, Store, StoreError};

/// A document of the office, on its way into the books.
#[derive(Clone, Debug)]
pub struct Handed {
    /// UUIDv7.
    pub request_id: String,
    /// Caller who submits the document.
    pub principal: Principal,
    /// Their say over approvals.
    pub authority: ApprovalAuthority,
    /// Document.
    pub document: Document,
}

/// The caller who submits a document.
#[derive(Clone, Debug)]
pub struct Author {
    /// Their identity.
    pub principal: Principal,
    /// Their say over approvals.
    pub authority: ApprovalAuthority,
}

impl From<Principal> for Author {
    fn from(principal: Principal) -> Self {
        Self { principal, authority: ApprovalAuthority::Unspecified }
    }
}

impl Author {
    /// Their document.
    #[must_use]
    pub fn hands(self, request_id: String, document: Document) -> Handed {
        Handed { request_id, principal: self.principal, authority: self.authority, document }
    }
}

/// The feed of a finance service's documents.
pub(crate) fn office_feed(finance_id: &str) -> FeedId {
    FeedId { participant: format!("office/{finance_id}"), destination: String::new(), epoch: 1 }
}

/// The feed of one finance service's documents, at its end.
pub(crate) struct OfficeFeed {
    feed: FeedId,
    /// Time of its last entry, milliseconds since 1970-01-01T00:00:00Z.
    time_ms: i64,
}

impl OfficeFeed {
    /// Opens the feed at its end in the books.
    pub(crate) fn open(store: &Store, finance_id: &str) -> Result<Self, StoreError> {
        let feed = office_feed(finance_id);
        let time_ms = match store.last_body(&feed)? {
            None => 0,
            Some(body) => {
                let body = EntryBody::decode(body)
                    .map_err(|error| StoreError::Damaged(format!("the last entry of {feed}: {error}")))?;
                body.time_ms
            }
        };
        Ok(Self { feed, time_ms })
    }

    pub(crate) fn feed(&self) -> &FeedId {
        &self.feed
    }

    /// Time of the last entry, milliseconds since 1970-01-01T00:00:00Z; 0: there is none.
    pub(crate) fn time_ms(&self) -> i64 {
        self.time_ms
    }

    /// Takes a document as [`Self::take`] does, and then forgets it. Returns the record that it would leave under `key`. Called between two batches.
    pub(crate) fn dry_run(
        &self,
        books: &mut Books<Store>,
        head: Head,
        handed: Handed,
        key: &str,
    ) -> Result<Result<Option<OfficeRecord>, Reject>, Fault<StoreError>> {
        let mut scratch = Self { feed: self.feed.clone(), time_ms: self.time_ms };
        let mut batch = Batch { arrived_time_ms: now_ms(), ..Batch::default() };
        books.dry_run(|books| {
            if let Err(reject) = scratch.take(books, head, handed, &mut batch)? {
                return Ok(Err(reject));
            }
            match books.take_changes().office.into_iter().find(|(changed, _)| changed == key) {
                Some((_, record)) => Ok(Ok(Some(record))),
                // A repeat of a document that is in the books.
                None => books.records().office(key).map(Ok).map_err(Fault::Records),
            }
        })?
    }

    /// Passes a document to the core, and makes it the entry after `head`.
    pub(crate) fn take(
        &mut self,
        books: &mut Books<Store>,
        mut head: Head,
        handed: Handed,
        batch: &mut Batch,
    ) -> Result<Result<(), Reject>, Fault<StoreError>> {
        let Handed { request_id, principal, authority, document } = handed;
        if let Err(reject) = check_names(books, &document).map_err(Fault::Records)? {
            return Ok(Err(reject));
        }
        let time_ms = batch.arrived_time_ms.max(self.time_ms);
        let body = EntryBody {
            time_ms,
            business_date: LogTime(time_ms).date().to_string(),
            principal: Some((&principal).into()),
            request_id,
            fact: Some(Fact::OfficeFact(OfficeFact { document: Some(document), authority: authority.into() })),
            ..EntryBody::default()
        };
        let source = Source { feed: self.feed.clone(), seq: head.seq + 1 };
        match books.offer(&source, &body)? {
            Err(reject) => return Ok(Err(reject)),
            Ok(Offered::Repeated) => return Ok(Ok(())),
            Ok(Offered::Taken) => {}
        }
        let entry = head.append(&self.feed, &body);
        batch.arrivals.push(&self.feed, head, &entry.body);
        batch.cursors.insert(self.feed.clone(), head);
        self.time_ms = time_ms;
        Ok(Ok(()))
    }
}
