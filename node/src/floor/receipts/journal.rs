//! The till's journal: a file that indexes the node's own facts by receipt, number and day. It follows the feed, and stores its cursor with each
//! batch. The file also holds the devices' number series, the tills with their printers, attempts at card readers, and receipts that wait
//! to be mailed.
//!
//! Must not know: layouts, pages.

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use prost::Message;
use rusqlite::{Connection, Params, params};
use stockmesh_proto::feed::v1::{CounterSaleLine, EntryBody};
use stockmesh_service::restore_log::RestoreLog;
use stockmesh_types::{NodeId, Reason, Reject};

use super::entry::{Entry, Kind, charge, parse_number};
use crate::copies::items::{SiteItems, full_name};
use crate::copies::personal_key::PersonalKey;
use crate::copies::side_file::{self, SideFile};
use crate::engine::read_feed;
use crate::feed_pages;
use crate::floor::Floor;
use crate::floor::returns::refunds;
use crate::floor::till::attempts;
use crate::floor::till::setup::{self, Setup};
use crate::writer::View;

const KIND: side_file::Kind = side_file::Kind {
    tables: "
CREATE TABLE state (
    epoch INTEGER NOT NULL,
    seq INTEGER NOT NULL,              -- last entry of the feed that was read
    gap_until TEXT NOT NULL,           -- days up to this one may lack entries
    series INTEGER NOT NULL            -- highest series of receipt numbers
) STRICT;
INSERT INTO state VALUES (1, 0, '', 0);
CREATE TABLE entry (
    position INTEGER PRIMARY KEY,
    kind INTEGER NOT NULL,
    id TEXT NOT NULL,
    receipt TEXT NOT NULL,
    number TEXT NOT NULL,
    origin TEXT NOT NULL,
    day TEXT NOT NULL,
    body BLOB NOT NULL,
    UNIQUE (receipt, kind, id)
) STRICT;
CREATE INDEX entry_by_number ON entry (number);
CREATE INDEX entry_by_origin ON entry (origin);
CREATE INDEX entry_by_day ON entry (day);
-- Things that happen once for an entry: its original print, its drawer's kick.
CREATE TABLE once (what TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
CREATE TABLE printer (drawer TEXT PRIMARY KEY, address TEXT NOT NULL) STRICT;
CREATE TABLE mail (id TEXT PRIMARY KEY, queued_ms INTEGER NOT NULL, due_ms INTEGER NOT NULL, request BLOB NOT NULL) STRICT;
",
    format: 1,
    contents: "receipts",
    durable: true,
};

/// Tables that go to the restore log. Mails have addresses, which no erasure would reach there.
const LOGGED: [&str; 7] = ["state", "entry", "once", "printer", "till", "policy", "attempt"];
/// Bytes of an ended epoch's entries that are read at once.
const PAGE_BYTES: usize = 256 << 10;

/// The journal of one node. Cheap to clone.
#[derive(Clone)]
pub(in crate::floor) struct Journal {
    side: SideFile,
    /// Encrypts the waiting mails.
    pub(super) key: Arc<PersonalKey>,
    following: Arc<tokio::sync::Mutex<()>>,
    /// As the file has it.
    setup: Arc<Mutex<Arc<Setup>>>,
}

/// Entries that match the end of a query: `WHERE …`.
pub(super) fn select(connection: &Connection, clause: &str, values: impl Params) -> rusqlite::Result<Vec<Entry>> {
    let mut statement = connection.prepare_cached(&format!("SELECT body FROM entry {clause}"))?;
    let rows = statement.query_map(values, |row| decoded(&row.get::<_, Vec<u8>>(0)?))?;
    rows.collect()
}

pub(in crate::floor) fn decoded<M: Message + Default>(bytes: &[u8]) -> rusqlite::Result<M> {
    M::decode(bytes)
        .map_err(|error| rusqlite::Error::FromSqlConversionFailure(0, rusqlite::types::Type::Blob, error.into()))
}

/// Adds an entry, unless the journal has it. A count replaces its earlier revision.
pub(in crate::floor) fn insert(connection: &Connection, mut entry: Entry, day: &str) -> rusqlite::Result<()> {
    if entry.kind() == Kind::Return && !entry.sold_elsewhere {
        let sale = select(connection, "WHERE receipt = ?1 AND kind = ?2", params![entry.origin, Kind::Sale as i32])?;
        if let Some(sale) = sale.first() {
            let earlier = select(connection, "WHERE origin = ?1 AND kind = ?2", params![entry.origin, entry.kind])?;
            entry.price_return(sale, &earlier);
        }
    }
    // A rebuilt journal must not hand out a series that is in use.
    if let Some((series, _)) = parse_number(super::number_of(&entry.id)).filter(|_| entry.number() != entry.id) {
        connection.execute("UPDATE state SET series = ?1 WHERE series < ?1", [series])?;
    }
    let sql = "INSERT INTO entry (kind, id, receipt, number, origin, day, body) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7) \
               ON CONFLICT DO UPDATE SET body = ?7 WHERE ?8";
    let (body, restates) = (entry.encode_to_vec(), entry.kind() == Kind::Count);
    let row = params![entry.kind, entry.id, entry.receipt(), entry.number(), entry.origin, day, body, restates];
    connection.prepare_cached(sql)?.execute(row).map(drop)
}

/// One page of the feed.
struct Batch {
    entries: Vec<Entry>,
    cursor: (u64, u64),
    /// Time of the first fact after facts that the journal may have missed.
    gap_ms: Option<i64>,
    is_last: bool,
}

fn read_batch(view: &View<'_>, (epoch, seq): (u64, u64)) -> Result<Batch, Reject> {
    let identity = view.state.identity();
    // A recovery may end an epoch before the journal has read it all.
    let ended = (epoch < identity.epoch.0).then(|| read_feed(&**view.engine.store(), epoch, seq, u64::MAX, PAGE_BYTES));
    let ended = ended.transpose().map_err(|error| Reject::new(Reason::ShuttingDown, error.to_string()))?;
    let ended = ended.filter(|entries| !entries.is_empty());
    // After a restore, or once the feed was trimmed past the cursor, all that the feed still has is read.
    let goes_on = epoch == identity.epoch.0 && seq <= view.head.seq && seq + 1 >= view.engine.first_seq();
    let page = match ended {
        Some(entries) => feed_pages::FeedPage { entries, epoch, head_seq: u64::MAX },
        None => feed_pages::entries(view, if goes_on { seq } else { 0 }, u64::MAX)?,
    };
    let last = page.entries.last().map_or(page.head_seq, |entry| entry.seq);
    let (mut entries, mut first_ms) = (Vec::new(), None);
    for entry in page.entries {
        let body =
            EntryBody::decode(entry.body).map_err(|error| Reject::new(Reason::UnknownFact, error.to_string()))?;
        first_ms.get_or_insert(body.time_ms);
        entries.extend(Entry::of(&body, &identity.node).map(|entry| with_names(view, entry)));
    }
    let gap_ms = (!goes_on).then_some(first_ms.unwrap_or(view.now.0));
    Ok(Batch { entries, cursor: (page.epoch, last), gap_ms, is_last: last >= page.head_seq })
}

pub(super) fn with_names(view: &View<'_>, entry: Entry) -> Entry {
    Entry { names: entry.lines.iter().map(|line| refunds::named(view, &line.stock_key)).collect(), ..entry }
}

/// Adds the item master's names, and the bundles that the lines were sold as.
pub(super) async fn describe(items: &SiteItems, entry: &mut Entry) {
    let sku = |line: &CounterSaleLine| line.stock_key.as_ref().map(|key| key.item.clone()).unwrap_or_default();
    let known = items.find(entry.lines.iter().map(sku).collect()).await;
    for (line, name) in entry.lines.iter().zip(&mut entry.names) {
        if let Some(item) = known.get(&sku(line)).filter(|item| !item.name.is_empty()) {
            *name = full_name(item);
        }
    }
    let paid = |line: &CounterSaleLine| (sku(line), line.quantity, charge(line).owed_minor());
    let mut tried = items.expansions(entry.id.clone()).await.into_iter();
    let booked = tried.find(|one| one.lines.iter().map(paid).eq(entry.lines.iter().map(paid)));
    entry.bundles = booked.map(|one| one.bundles).unwrap_or_default();
}

/// Copies a journal, which may be in use, to a new file. Waiting mails are left out: no erasure would reach their addresses, and a restore would
/// send them again.
///
/// # Errors
/// SQLite's. The copy must then be removed.
pub fn copy_journal(from: &Path, to: &Path) -> rusqlite::Result<()> {
    side_file::copy(from, to, "DELETE FROM mail")
}

/// Moves a restored journal's series of receipt numbers past those that devices may have drawn since its backup.
///
/// # Errors
/// SQLite's.
pub fn skip_series(journal: &Path, skipped: i64) -> rusqlite::Result<()> {
    Connection::open(journal)?.execute("UPDATE state SET series = series + ?1", [skipped]).map(drop)
}

impl Journal {
    pub fn open(path: &Path) -> anyhow::Result<Self> {
        let (side, (setup, key)) = SideFile::open(path, &KIND, |file| {
            // Another format would make an earlier release replace the file.
            file.execute_batch(&[setup::TABLES, attempts::TABLES].concat())?;
            let (setup, key) = (Setup::load(file)?, PersonalKey::beside(path)?);
            key.adopt(file, "mail", "id", "request")?;
            Ok((setup, key))
        })?;
        Ok(Self { side, key: Arc::new(key), following: Arc::default(), setup: Arc::new(Mutex::new(Arc::new(setup))) })
    }

    pub fn log_to(&self, log: &RestoreLog) -> rusqlite::Result<()> {
        self.side.log_to(log, &LOGGED)
    }

    pub fn setup(&self) -> Arc<Setup> {
        Arc::clone(&self.setup.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub async fn change_setup(
        &self,
        change: impl FnOnce(&Connection) -> rusqlite::Result<usize> + Send + 'static,
    ) -> Result<(), Reject> {
        let setup = Arc::clone(&self.setup);
        self.with(move |file| {
            change(file)?;
            *setup.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(Setup::load(file)?);
            Ok(())
        })
        .await
    }

    pub async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Connection) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, Reject> {
        Ok(self.side.with(work).await?)
    }
}

impl Floor {
    /// Sends the changes of a site's journal to its restore log.
    pub(crate) fn log_receipts(&self, node: &NodeId, log: &RestoreLog) -> rusqlite::Result<()> {
        self.journals.get(node).map_or(Ok(()), |journal| journal.log_to(log))
    }

    /// A site's journal, with all that the node has booked so far.
    pub(in crate::floor) async fn journal(&self, node: &NodeId) -> Result<&Journal, Reject> {
        let journal = self.journals.get(node).ok_or_else(|| Reject::new(Reason::NoPrice, "this site has no till"))?;
        let (hosted, clock) = (self.hosted(node)?, self.clock(node));
        let _turn = journal.following.lock().await;
        loop {
            let stored = journal
                .with(|file| file.query_row("SELECT epoch, seq FROM state", [], |row| Ok((row.get(0)?, row.get(1)?))));
            let (epoch, seq): (i64, i64) = stored.await?;
            let from = (epoch.cast_unsigned(), seq.cast_unsigned());
            let Batch { entries, cursor, gap_ms, is_last } =
                hosted.node.read(move |view| read_batch(view, from)).await?;
            let mut dated = Vec::with_capacity(entries.len());
            for mut entry in entries {
                describe(&hosted.items, &mut entry).await;
                dated.push((clock.business_day(entry.time_ms), entry));
            }
            let gap_until = gap_ms.map(|ms| clock.business_day(ms));
            let store = move |file: &mut Connection| {
                let batch = file.transaction()?;
                dated.into_iter().try_for_each(|(day, entry)| insert(&batch, entry, &day))?;
                let sql = "UPDATE state SET epoch = ?1, seq = ?2, gap_until = coalesce(?3, gap_until)";
                batch.execute(sql, params![cursor.0.cast_signed(), cursor.1.cast_signed(), gap_until])?;
                batch.commit()
            };
            if cursor != from {
                journal.with(store).await?;
            }
            if is_last {
                return Ok(journal);
            }
        }
    }
}
