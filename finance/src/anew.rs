//! Recomputes the books by posting the archived feed entries into empty books. Posting them in their original order gives the same books.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use prost::Message as _;
use stockmesh_finance_core::{Books, Fault, PostError, Settings, Source};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_types::chain::unsealed;
use stockmesh_types::{FeedId, chain_hash};

use crate::seals::countersigner;
use crate::store::{ArchivedChunk, ArchivedFeed, Batch, Reader, Store, StoreError, document_in, erased_journal};

/// Why the books can't be recomputed.
#[derive(Debug, thiserror::Error)]
pub enum FoldError {
    /// The stored or the recomputed books can't be read or written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// Posting failed, though it succeeded originally.
    #[error(transparent)]
    Books(#[from] Fault<StoreError>),
    /// I/O on the folder for the recomputed books.
    #[error("no folder can be made for the recomputation: {0}")]
    Scratch(#[from] std::io::Error),
}

/// Facts posted between two writes.
const BATCH: usize = 4_000;
/// Feeds that are read at a time.
const PAGE: usize = 1_000;

/// Recomputed books.
pub(crate) struct Anew {
    pub(crate) books: Books<Store>,
    /// The keys that countersigned sealed entries.
    pub(crate) seal_keys: BTreeSet<Vec<u8>>,
    heads: BTreeMap<FeedId, Head>,
    /// Facts since the last write.
    waiting: usize,
}

impl Anew {
    /// Posts a row of the archive. The inner error describes a fault in the row.
    fn post(&mut self, chunk: &ArchivedChunk) -> Result<Result<(), String>, FoldError> {
        if self.waiting == 0 {
            self.books.records().begin_reads()?;
        }
        if let Err(detail) = post_row(&mut self.books, &mut self.heads, chunk)? {
            return Ok(Err(detail));
        }
        self.waiting += chunk.bodies.len().max(1);
        if self.waiting >= BATCH {
            self.write()?;
        }
        Ok(Ok(()))
    }

    fn write(&mut self) -> Result<(), FoldError> {
        let changes = self.books.take_changes();
        let batch = Batch { cursors: self.heads.clone(), ..Batch::default() };
        self.books.records().write(changes, &batch)?;
        self.waiting = 0;
        Ok(())
    }
}

/// Counts the archive's facts. The inner error names missing facts, without which the books can't be recomputed.
pub(crate) fn archived_facts(reader: &Reader) -> Result<Result<u64, String>, StoreError> {
    let mut facts = 0;
    let mut last: Option<FeedId> = None;
    loop {
        let page = reader.archived_feeds(last.as_ref(), PAGE, "")?;
        for ArchivedFeed { feed, head, base, .. } in &page.rows {
            facts += head.seq;
            if base.seq > 0 {
                return Ok(Err(format!(
                    "an earlier release posted {feed} up to entry {} without archiving it",
                    base.seq
                )));
            }
        }
        last = page.rows.last().map(|one| one.feed.clone());
        if !page.more {
            return Ok(Ok(facts));
        }
    }
}

/// Posts every archived fact into separate books in `folder`. Each fact uses the settings of its time, as modified by `by`. `told` receives the
/// number of facts done. The inner error describes a fault in the archive.
pub(crate) fn post_all(
    reader: &Reader,
    folder: &Path,
    by: impl Fn(Settings) -> Settings,
    mut told: impl FnMut(u64),
) -> Result<Result<Anew, String>, FoldError> {
    let finance_id = reader.finance_id()?;
    let store = Store::open(folder, &finance_id)?.without_syncs()?;
    let books = Books::open(store, by(Settings::default()))?;
    let mut made = Anew { books, seal_keys: BTreeSet::new(), heads: BTreeMap::new(), waiting: 0 };
    let mut settings = reader.posting_settings()?.into_iter().peekable();
    let (mut after, mut facts, mut sealed) = (0, 0, BTreeSet::new());
    while let Some(chunk) = reader.arrival_after(after)? {
        while let Some((_, settings)) = settings.next_if(|(from, _)| *from <= chunk.id) {
            made.books.keep_by(by(settings));
        }
        if chunk.id != after + 1 {
            return Ok(Err(format!("rows {} to {} of the archive are missing", after + 1, chunk.id - 1)));
        }
        after = chunk.id;
        if let Err(detail) = made.post(&chunk)? {
            return Ok(Err(detail));
        }
        follow_seals(&mut sealed, &mut made.seal_keys, &finance_id, &chunk);
        facts += chunk.bodies.len() as u64;
        told(facts);
    }
    if let Some((feed, seq)) = sealed.first() {
        return Ok(Err(format!("entry {seq} of {feed} was changed under its hash, and no erasure names it")));
    }
    made.write()?;
    Ok(Ok(made))
}

/// Adds a row's sealed entries, and removes those that its erasures name. Of a countersigned entry it adds only the key.
fn follow_seals(
    sealed: &mut BTreeSet<(FeedId, u64)>,
    keys: &mut BTreeSet<Vec<u8>>,
    finance_id: &str,
    row: &ArchivedChunk,
) {
    let is_office = row.feed.participant.starts_with("office/");
    for (seq, body) in (row.first_seq..).zip(&row.bodies) {
        if let Some(key) = countersigner(finance_id, body) {
            keys.insert(key);
        } else if unsealed(body).is_some() {
            sealed.insert((row.feed.clone(), seq));
        }
        if is_office
            && !sealed.is_empty()
            && let Some(Document::CustomerDetailsErased(erased)) = document_in(body)
        {
            for entry in erased.entries {
                sealed.remove(&(FeedId::from(&entry.feed.unwrap_or_default()), entry.seq));
            }
        }
    }
}

/// Posts a row that follows `heads`, and advances them. The inner error describes a fault in the row.
pub(crate) fn post_row(
    books: &mut Books<Store>,
    heads: &mut BTreeMap<FeedId, Head>,
    row: &ArchivedChunk,
) -> Result<Result<(), String>, Fault<StoreError>> {
    let ArchivedChunk { id, arrived_time_ms, feed, first_seq, hash, bodies } = row;
    let mut head = heads.get(feed).copied().unwrap_or(Head::START);
    if *first_seq != head.seq + 1 {
        return Ok(Err(format!("row {id} of the archive begins {feed} at {first_seq}, behind {}", head.seq)));
    }
    for (seq, body) in (*first_seq..).zip(bodies) {
        head = Head { seq, hash: chain_hash(&head.hash, feed, seq, body) };
        let decoded = match EntryBody::decode(body.clone()) {
            Ok(decoded) => decoded,
            Err(error) => return Ok(Err(format!("entry {seq} of {feed} can't be decoded: {error}"))),
        };
        books.expect_erased(erased_journal(body));
        match books.post(&Source { feed: feed.clone(), seq }, body, &decoded, *arrived_time_ms) {
            Ok(()) => {}
            Err(PostError::Fault(fault)) => return Err(fault),
            Err(unknown @ PostError::UnknownFact(_)) => return Ok(Err(unknown.to_string())),
        }
    }
    if head.hash != *hash {
        return Ok(Err(format!("row {id} of the archive does not have the chain hash of {feed}")));
    }
    heads.insert(feed.clone(), head);
    Ok(Ok(()))
}
