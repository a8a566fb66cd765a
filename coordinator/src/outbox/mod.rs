//! The coordinator's own feeds on disk: one for each node, finance service and desk.
//!
//! Every replica has the same entries, because `apply` emits them, and every replica can serve them. New entries are not synced: replaying the log
//! reproduces them byte for byte, and the replay checks this. They are synced before a snapshot lets the log be compacted. A snapshot for another
//! replica includes the unacknowledged entries. An absent consumer costs disk, not memory: at most [`MAX_PENDING`] bytes and one batch wait to be
//! written.
//!
//! Entries that finance acknowledged are kept for a while ([`Retention`]), in case the books are restored from a backup. A restored node begins a
//! new epoch and is sent its work again.
//!
//! Feeds use our own segment files, not a second database, because entries are written once, read in order, and deleted by whole segments.
//! Must not know: the content of entries.

mod batch;
mod destination;
mod erasure;
mod kept;
mod refill;
mod segment;
mod syncing;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use stockmesh_coordinator_core::{Emissions, Emitted, FeedStanding};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_types::LogTime;
use tokio::sync::watch;

use crate::storage::{StorageFault, make_folder};
use destination::{Destination, LARGE_WRITE_BYTES, READ_BYTES, WRITE_BYTES, folder_of, sync_files};
pub(crate) use erasure::Erasure;
use kept::Kept;
pub use kept::{KeptStanding, Missing, Retention};
pub use refill::{Piece, Span};
use segment::{Segment, put_record};
use syncing::Syncing;

/// A fault in one of the coordinator's own feeds. All faults but `Gone` end the process.
#[derive(Debug, thiserror::Error)]
pub enum OutboxFault {
    /// I/O or damage.
    #[error(transparent)]
    Storage(#[from] StorageFault),
    /// There is a gap before an emitted entry.
    #[error("entry {got} to {destination} was emitted, and the outbox ends at {head}")]
    Gap {
        /// Destination.
        destination: String,
        /// Where the outbox ends.
        head: u64,
        /// Sequence number of the emitted entry.
        got: u64,
    },
    /// Replaying the log produced a different entry, so this replica differs from the others.
    #[error("replaying the log made another entry {seq} to {destination} than was sent before")]
    Diverged {
        /// Destination.
        destination: String,
        /// Sequence number.
        seq: u64,
    },
    /// A reader asks for entries that were acknowledged, and are not kept any more.
    #[error(
        "entries to {destination} after {after} are no longer kept here: it had acknowledged them, and the oldest that are kept follow \
         {tail}"
    )]
    Gone {
        /// Destination.
        destination: String,
        /// Position that was asked for.
        after: u64,
        /// Position before the oldest kept entry.
        tail: u64,
    },
}

/// Approximate limit on unwritten bytes across all feeds. Above it, each batch is written immediately.
const MAX_PENDING: usize = 16 << 20;
/// Below this many unwritten bytes, feeds wait for large writes.
const FEW_PENDING: usize = 2 << 20;
/// Folder of acknowledged entries. It can't clash with a destination's folder, whose name has a dot.
const KEPT: &str = "kept";

type Shared = Arc<Mutex<Destination>>;

/// All feeds of this replica.
pub struct Outbox {
    folder: PathBuf,
    feeds: Mutex<BTreeMap<String, Shared>>,
    /// Acknowledged entries, by destination. Locked after the feed.
    kept: Mutex<BTreeMap<String, Arc<Kept>>>,
    retention: Mutex<Retention>,
    /// Number of snapshots being written. Nothing is deleted meanwhile.
    pins: AtomicUsize,
    /// Bytes of entries that are not in a file yet.
    pending: AtomicUsize,
    syncing: Syncing,
}

/// Prevents deletion of entries until dropped.
pub struct Pin(Arc<Outbox>);

impl Drop for Pin {
    fn drop(&mut self) {
        self.0.pins.fetch_sub(1, Ordering::SeqCst);
    }
}

/// Whether a destination may be restored from a backup and then read acknowledged entries again. True for finance and desks.
#[must_use]
pub fn reads_again(destination: &str) -> bool {
    destination.starts_with("finance/") || destination.starts_with("desk/")
}

// A panic elsewhere ends the process; guarded data is checked again when it is read from disk.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Outbox {
    /// Opens the folder.
    ///
    /// # Errors
    /// I/O.
    pub fn open(folder: &Path) -> Result<Arc<Self>, OutboxFault> {
        make_folder(folder)?;
        Ok(Arc::new(Self {
            folder: folder.to_owned(),
            feeds: Mutex::new(BTreeMap::new()),
            kept: Mutex::new(BTreeMap::new()),
            retention: Mutex::new(Retention::ALL),
            pins: AtomicUsize::new(0),
            pending: AtomicUsize::new(0),
            syncing: Syncing::default(),
        }))
    }

    /// Sets how long entries are kept after finance acknowledged them. Until this is called, all are kept.
    pub fn retain(&self, retention: Retention) {
        *lock(&self.retention) = retention;
    }

    fn retention(&self) -> Retention {
        *lock(&self.retention)
    }

    /// Ensures that every feed reaches its position in a snapshot's state. Missing entries come from the snapshot's own files, which `exported`
    /// opens. A local snapshot has no such files, because its feeds were synced first. `now` is the snapshot's time.
    ///
    /// # Errors
    /// I/O, damage, or a feed that contradicts the snapshot.
    pub fn install(
        &self,
        standings: impl Iterator<Item = FeedStanding>,
        now: LogTime,
        mut exported: impl FnMut(&str) -> Result<Option<File>, StorageFault>,
    ) -> Result<(), OutboxFault> {
        for FeedStanding { feed, head, acknowledged } in standings {
            let name = feed.destination;
            let shared = self.feed_from(&name, head.seq)?;
            let mut destination = lock(&shared);
            if destination.head().seq < head.seq {
                let (before, exported) = (destination.pending_bytes(), exported(&name)?);
                if exported.is_none() && acknowledged.seq < head.seq {
                    return Err(StorageFault::Corrupt(format!(
                        "entries to {name} up to {} were on this disk when the snapshot was taken, and end at {} now: remove this replica \
                         from the group, and add one on an empty folder under a new id",
                        head.seq,
                        destination.head().seq
                    ))
                    .into());
                }
                destination.replace(exported.as_ref(), head, |old| self.put_away(&name, old, now))?;
                self.count_pending(before, destination.pending_bytes());
            } else if destination.position(head.seq)?.finish()?.is_some_and(|position| position != head) {
                return Err(OutboxFault::Diverged { destination: name, seq: head.seq });
            }
        }
        Ok(())
    }

    fn feed(&self, destination: &str) -> Result<Shared, OutboxFault> {
        self.feed_from(destination, 0)
    }

    /// Returns a feed, opening it if needed. Everything up to entry `durable` is known to be synced.
    fn feed_from(&self, destination: &str, durable: u64) -> Result<Shared, OutboxFault> {
        let mut feeds = lock(&self.feeds);
        if let Some(shared) = feeds.get(destination) {
            return Ok(shared.clone());
        }
        let opened = Destination::open(destination, folder_of(&self.folder, destination), durable)?;
        let shared = Arc::new(Mutex::new(opened));
        feeds.insert(destination.to_owned(), shared.clone());
        Ok(shared)
    }

    /// Acknowledged entries to a destination; `None` if the destination never reads them again.
    fn kept(&self, destination: &str) -> Result<Option<Arc<Kept>>, StorageFault> {
        if !reads_again(destination) {
            return Ok(None);
        }
        let mut kept = lock(&self.kept);
        if let Some(known) = kept.get(destination) {
            return Ok(Some(known.clone()));
        }
        let opened = Arc::new(Kept::open(destination, folder_of(&self.folder.join(KEPT), destination))?);
        kept.insert(destination.to_owned(), opened.clone());
        Ok(Some(opened))
    }

    fn put_away(&self, destination: &str, segments: Vec<Segment>, now: LogTime) -> Result<(), StorageFault> {
        match self.kept(destination)? {
            Some(kept) => kept.take(segments, now, self.retention()),
            None => segments.iter().try_for_each(Segment::remove),
        }
    }

    /// Takes the entries that `apply` emitted, and makes them readable.
    ///
    /// # Errors
    /// I/O, a gap, or an entry that differs from the stored entry.
    pub fn take_applied(&self, emitted: &Emissions) -> Result<(), OutboxFault> {
        for (destination, mut entries) in emitted.by_feed() {
            self.extend(destination, |feed| entries.try_for_each(|(position, body)| feed.append_body(position, body)))?;
        }
        Ok(())
    }

    /// Takes entries in the form of messages, as a restore carries them over.
    ///
    /// # Errors
    /// As [`Outbox::take_applied`].
    pub fn take(&self, emitted: &[Emitted]) -> Result<(), OutboxFault> {
        for run in emitted.chunk_by(|one, next| one.destination == next.destination) {
            self.extend(&run[0].destination, |feed| run.iter().try_for_each(|one| feed.append(&one.entry)))?;
        }
        Ok(())
    }

    fn extend(
        &self,
        destination: &str,
        append: impl FnOnce(&mut Destination) -> Result<(), OutboxFault>,
    ) -> Result<(), OutboxFault> {
        let shared = self.feed(destination)?;
        let mut feed = lock(&shared);
        let before = feed.pending_bytes();
        append(&mut feed)?;
        feed.flush(match self.pending.load(Ordering::Relaxed) {
            ..FEW_PENDING => LARGE_WRITE_BYTES,
            FEW_PENDING..MAX_PENDING => WRITE_BYTES,
            _ => 0,
        })?;
        feed.take_behind().into_iter().for_each(|(path, bytes)| self.syncing.ask(path, bytes));
        self.count_pending(before, feed.pending_bytes());
        Ok(())
    }

    /// Updates the total after a feed's pending bytes changed from `before` to `now`.
    fn count_pending(&self, before: usize, now: usize) {
        // Wraps around where it is less: so does the sum.
        self.pending.fetch_add(now.wrapping_sub(before), Ordering::Relaxed);
    }

    /// Makes everything durable. Full files then leave the page cache, because a replay now seldom reads them.
    ///
    /// # Errors
    /// I/O.
    pub fn sync(&self) -> Result<(), OutboxFault> {
        let feeds: Vec<Shared> = lock(&self.feeds).values().cloned().collect();
        for feed in feeds {
            let (paths, filled) = {
                let mut feed = lock(&feed);
                let before = feed.pending_bytes();
                let paths = feed.take_unsynced()?;
                self.count_pending(before, feed.pending_bytes());
                (paths, feed.take_filled())
            };
            sync_files(&paths)?;
            filled.into_iter().for_each(|path| self.syncing.release(path));
        }
        let kept: Vec<Arc<Kept>> = lock(&self.kept).values().cloned().collect();
        kept.iter().flat_map(|kept| kept.take_added()).for_each(|path| self.syncing.release(path));
        Ok(self.syncing.check()?)
    }

    /// Records the logged acknowledgement, at log time `now`, that the consumer has everything up to `seq`.
    ///
    /// # Errors
    /// I/O.
    pub fn acknowledge(&self, destination: &str, seq: u64, now: LogTime) -> Result<(), OutboxFault> {
        let shared = self.feed(destination)?;
        let mut feed = lock(&shared);
        // Under the feed's lock, because a scrub pins on another thread.
        if self.pins.load(Ordering::SeqCst) > 0 {
            // A snapshot is being written. The next acknowledgement deletes the same entries.
            return Ok(());
        }
        let acknowledged = feed.take_acknowledged(seq);
        // Under the feed's lock: a reader finds an entry in one of the two places.
        Ok(self.put_away(destination, acknowledged, now)?)
    }

    /// Begins new segments in the feeds to finance and desks, so that the entries of a small feed expire too. No other sync may run meanwhile.
    ///
    /// # Errors
    /// I/O.
    pub fn close_segments(self: &Arc<Self>) -> Result<(), OutboxFault> {
        // Until a new segment is durable, only the old one tells a start the feed's position.
        let _pin = self.pin();
        let names: Vec<String> = lock(&self.feeds).keys().filter(|name| reads_again(name)).cloned().collect();
        names.iter().try_for_each(|name| self.extend(name, |feed| feed.write().and_then(|()| feed.close_segment())))?;
        self.sync()
    }

    /// Keeps everything until the pin is dropped. Take it before the state whose entries must stay.
    #[must_use]
    pub fn pin(self: &Arc<Self>) -> Pin {
        self.pins.fetch_add(1, Ordering::SeqCst);
        Pin(self.clone())
    }

    /// Writes the part of a feed that a snapshot with this `standing` needs: the position before the first entry (u64, 32 bytes), then records.
    ///
    /// # Errors
    /// I/O; [`OutboxFault::Gone`] when an installed snapshot replaced the feed meanwhile.
    pub fn export(&self, standing: &FeedStanding, out: &mut dyn Write) -> Result<(), OutboxFault> {
        let shared = self.feed(&standing.feed.destination)?;
        let path = std::path::Path::new(&standing.feed.destination);
        let mut write = |bytes: &[u8]| out.write_all(bytes).map_err(StorageFault::io("could not write", path));
        let base = lock(&shared).export_base(standing.acknowledged);
        // Later acknowledgements may have deleted more than the snapshot has.
        let base = if base.seq > standing.head.seq { standing.head } else { base };
        write(&[&base.seq.to_be_bytes()[..], &base.hash.0].concat())?;
        let mut at = base.seq;
        while at < standing.head.seq {
            let read = lock(&shared).begin_read(at, READ_BYTES)?;
            let (entries, mut records) = (read.finish()?, Vec::new());
            let Some(last) = entries.last() else { break };
            for entry in entries.iter().filter(|entry| entry.seq <= standing.head.seq) {
                put_record(entry.seq, &entry.body, &entry.hash, &mut records);
            }
            write(&records)?;
            at = last.seq;
        }
        Ok(())
    }

    /// Checks that the feed still has every entry that was unacknowledged at `standing`. A restore needs all of them.
    ///
    /// # Errors
    /// I/O, and [`OutboxFault::Gone`].
    pub fn check_unacknowledged(&self, standing: &FeedStanding) -> Result<(), OutboxFault> {
        let (destination, after) = (&standing.feed.destination, standing.acknowledged.seq);
        let tail = lock(&*self.feed(destination)?).tail().seq;
        if after < standing.head.seq.min(tail) {
            return Err(OutboxFault::Gone { destination: destination.clone(), after, tail });
        }
        Ok(())
    }

    /// The last readable entry.
    ///
    /// # Errors
    /// I/O.
    pub fn head(&self, destination: &str) -> Result<Head, OutboxFault> {
        Ok(lock(&*self.feed(destination)?).head())
    }

    /// Follows the number of the last readable entry.
    ///
    /// # Errors
    /// I/O.
    pub fn watch(&self, destination: &str) -> Result<watch::Receiver<u64>, OutboxFault> {
        Ok(lock(&*self.feed(destination)?).watch())
    }

    /// As [`Outbox::read`], for a thread that must not wait for the disk. `None`: the entries are not in memory, or the feed is busy.
    #[must_use]
    pub fn try_read(&self, destination: &str, after: u64, max_bytes: usize) -> Option<Vec<FeedEntry>> {
        self.try_feed(destination, |feed| feed.read_in_memory(after, max_bytes))
    }

    /// The position of entry `seq`, as [`Outbox::try_read`] would find it.
    #[must_use]
    pub fn try_position(&self, destination: &str, seq: u64) -> Option<Head> {
        self.try_feed(destination, |feed| feed.position_in_memory(seq))
    }

    /// Looks at an open feed, unless a lock is taken. Its holder may wait for the disk.
    fn try_feed<T>(&self, destination: &str, look: impl FnOnce(&Destination) -> Option<T>) -> Option<T> {
        let shared = self.feeds.try_lock().ok()?.get(destination)?.clone();
        look(&*shared.try_lock().ok()?)
    }

    /// Reads entries after `after`, up to `max_bytes`. Returns at least one entry if any exists.
    ///
    /// # Errors
    /// I/O, and [`OutboxFault::Gone`].
    pub fn read(&self, destination: &str, after: u64, max_bytes: usize) -> Result<Vec<FeedEntry>, OutboxFault> {
        let read = lock(&*self.feed(destination)?).begin_read(after, max_bytes);
        match read {
            Err(gone @ OutboxFault::Gone { .. }) => {
                let kept = self.kept(destination)?.map(|kept| kept.read(after, max_bytes)).transpose()?.flatten();
                kept.ok_or(gone)
            }
            read => read?.finish(),
        }
    }

    /// The position of entry `seq`; `None` when it is not kept.
    ///
    /// # Errors
    /// I/O.
    pub fn position(&self, destination: &str, seq: u64) -> Result<Option<Head>, OutboxFault> {
        let position = lock(&*self.feed(destination)?).position(seq)?;
        if let Some(position) = position.finish()? {
            return Ok(Some(position));
        }
        Ok(self.kept(destination)?.map(|kept| kept.position(seq)).transpose()?.flatten())
    }

    /// Acknowledged entries to a destination that are still kept.
    ///
    /// # Errors
    /// I/O.
    pub fn kept_standing(&self, destination: &str) -> Result<KeptStanding, OutboxFault> {
        Ok(self.kept(destination)?.map(|kept| kept.standing()).unwrap_or_default())
    }
}
