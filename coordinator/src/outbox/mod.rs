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
mod kept;
mod refill;
mod segment;
mod syncing;

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use stockmesh_coordinator_core::{Emitted, FeedStanding};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_types::LogTime;
use tokio::sync::watch;

use crate::storage::{StorageFault, make_folder};
use destination::{Destination, folder_of, sync_files};
use kept::Kept;
pub use kept::{KeptStanding, Missing, Retention};
pub use refill::{Piece, Span};
use segment::Segment;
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

/// Groups entries by feed, keeping their order. Feeds are ordered by their first entry. Sorting by name would compare strings thousands of times per
/// log entry.
fn by_destination(emitted: &[Emitted]) -> Vec<(&str, Vec<&FeedEntry>)> {
    let (mut places, mut feeds) = (HashMap::new(), Vec::<(&str, Vec<&FeedEntry>)>::new());
    for Emitted { destination, entry } in emitted {
        let place = *places.entry(&**destination).or_insert_with_key(|destination| {
            feeds.push((*destination, Vec::new()));
            feeds.len() - 1
        });
        feeds[place].1.push(entry);
    }
    feeds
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
            } else if destination.position(head.seq)?.is_some_and(|position| position != head) {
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

    /// Takes the entries that `apply` emitted, and makes them readable. Each feed is looked up once for all of them.
    ///
    /// # Errors
    /// I/O, a gap, or an entry that differs from the stored entry.
    pub fn take(&self, emitted: &[Emitted]) -> Result<(), OutboxFault> {
        for (destination, entries) in by_destination(emitted) {
            let shared = self.feed(destination)?;
            let mut feed = lock(&shared);
            let before = feed.pending_bytes();
            entries.into_iter().try_for_each(|entry| feed.append(entry))?;
            feed.flush(self.pending.load(Ordering::Relaxed) > MAX_PENDING)?;
            feed.take_behind().into_iter().for_each(|(path, bytes)| self.syncing.ask(path, bytes));
            self.count_pending(before, feed.pending_bytes());
        }
        Ok(())
    }

    /// Updates the total after a feed's pending bytes changed from `before` to `now`.
    fn count_pending(&self, before: usize, now: usize) {
        // Wraps around where it is less: so does the sum.
        self.pending.fetch_add(now.wrapping_sub(before), Ordering::Relaxed);
    }

    /// Makes everything durable.
    ///
    /// # Errors
    /// I/O.
    pub fn sync(&self) -> Result<(), OutboxFault> {
        let feeds: Vec<Shared> = lock(&self.feeds).values().cloned().collect();
        for feed in feeds {
            let paths = {
                let mut feed = lock(&feed);
                let before = feed.pending_bytes();
                let paths = feed.take_unsynced()?;
                self.count_pending(before, feed.pending_bytes());
                paths
            };
            sync_files(&paths)?;
        }
        Ok(self.syncing.check()?)
    }

    /// Records the logged acknowledgement, at log time `now`, that the consumer has everything up to `seq`.
    ///
    /// # Errors
    /// I/O.
    pub fn acknowledge(&self, destination: &str, seq: u64, now: LogTime) -> Result<(), OutboxFault> {
        if self.pins.load(Ordering::SeqCst) > 0 {
            // A snapshot is being written. The next acknowledgement deletes the same entries.
            return Ok(());
        }
        let shared = self.feed(destination)?;
        let mut feed = lock(&shared);
        let acknowledged = feed.take_acknowledged(seq);
        // Under the feed's lock: a reader finds an entry in one of the two places.
        Ok(self.put_away(destination, acknowledged, now)?)
    }

    /// Keeps everything until the pin is dropped. Take it on the thread that acknowledges.
    #[must_use]
    pub fn pin(self: &Arc<Self>) -> Pin {
        self.pins.fetch_add(1, Ordering::SeqCst);
        Pin(self.clone())
    }

    /// Writes the part of a feed that a snapshot with this `standing` needs: the position before the first entry (u64, 32 bytes), then records. The
    /// feed is locked for one piece at a time. The driver appends to the same feed, and must not be blocked by a consumer that is a week behind.
    ///
    /// # Errors
    /// I/O; [`OutboxFault::Gone`] when an installed snapshot replaced the feed meanwhile.
    pub fn export(&self, standing: &FeedStanding, out: &mut dyn Write) -> Result<(), OutboxFault> {
        let shared = self.feed(&standing.feed.destination)?;
        let path = std::path::Path::new(&standing.feed.destination);
        let mut write = |bytes: &[u8]| out.write_all(bytes).map_err(StorageFault::io("could not write", path));
        let base = lock(&shared).export_base(standing.acknowledged);
        write(&[&base.seq.to_be_bytes()[..], &base.hash.0].concat())?;
        let mut at = base.seq;
        loop {
            // The feed is free again before the piece is written.
            let next = lock(&shared).export_piece(at, standing.head.seq)?;
            let Some((piece, last)) = next else { return Ok(()) };
            write(&piece)?;
            at = last;
        }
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

    /// Reads entries after `after`, up to `max_bytes`. Returns at least one entry if any exists.
    ///
    /// # Errors
    /// I/O, and [`OutboxFault::Gone`].
    pub fn read(&self, destination: &str, after: u64, max_bytes: usize) -> Result<Vec<FeedEntry>, OutboxFault> {
        let read = lock(&*self.feed(destination)?).read(after, max_bytes);
        match read {
            Err(gone @ OutboxFault::Gone { .. }) => {
                let kept = self.kept(destination)?.map(|kept| kept.read(after, max_bytes)).transpose()?.flatten();
                kept.ok_or(gone)
            }
            read => read,
        }
    }

    /// The position of entry `seq`; `None` when it is not kept.
    ///
    /// # Errors
    /// I/O.
    pub fn position(&self, destination: &str, seq: u64) -> Result<Option<Head>, OutboxFault> {
        if let Some(position) = lock(&*self.feed(destination)?).position(seq)? {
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

#[cfg(test)]
mod tests {
    use stockmesh_proto::feed::v1::EntryBody;
    use stockmesh_types::FeedId;

    use super::*;

    const NODE: &str = "node/dc-1";

    fn feed() -> FeedId {
        FeedId { participant: "coordinator/1".into(), destination: NODE.into(), epoch: 1 }
    }

    fn entries(count: u64, request_id: &str) -> (Vec<FeedEntry>, Vec<Head>) {
        let mut head = Head::START;
        let (mut entries, mut heads) = (Vec::new(), vec![Head::START]);
        for n in 0..count {
            let body =
                EntryBody { time_ms: i64::try_from(n).unwrap(), request_id: request_id.into(), ..EntryBody::default() };
            entries.push(head.append(&feed(), &body));
            heads.push(head);
        }
        (entries, heads)
    }

    fn to_node(entries: &[FeedEntry]) -> Vec<Emitted> {
        entries.iter().map(|entry| Emitted { destination: NODE.into(), entry: entry.clone() }).collect()
    }

    fn append(outbox: &Outbox, entries: &[FeedEntry]) {
        outbox.take(&to_node(entries)).unwrap();
        lock(&*outbox.feed(NODE).unwrap()).write().unwrap();
    }

    fn segments(folder: &Path) -> Vec<PathBuf> {
        let mut paths: Vec<_> =
            std::fs::read_dir(folder.join("node.dc-1")).unwrap().map(|file| file.unwrap().path()).collect();
        paths.sort();
        paths
    }

    #[test]
    fn entries_are_read_back_in_bounded_pieces_and_over_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let (entries, heads) = entries(500, &"x".repeat(100));
        let outbox = Outbox::open(folder.path()).unwrap();
        append(&outbox, &entries);
        for outbox in [outbox.clone(), Outbox::open(folder.path()).unwrap()] {
            assert_eq!(outbox.head(NODE).unwrap(), heads[500]);
            assert_eq!(*outbox.watch(NODE).unwrap().borrow(), 500);
            let (mut read, mut pieces) = (Vec::new(), 0);
            while read.len() < 500 {
                read.extend(outbox.read(NODE, read.len() as u64, 4_000).unwrap());
                pieces += 1;
            }
            assert_eq!(read, entries);
            assert!(pieces > 10);
            assert_eq!(outbox.read(NODE, 499, 0).unwrap(), entries[499..], "one at least");
            assert!(outbox.read(NODE, 500, 4_000).unwrap().is_empty());
            assert_eq!(outbox.position(NODE, 123).unwrap(), Some(heads[123]));
        }
    }

    #[test]
    fn what_is_not_in_a_file_yet_is_read_like_the_rest_and_bounded() {
        let folder = tempfile::tempdir().unwrap();
        let (entries, heads) = entries(2_000, &"x".repeat(100));
        let outbox = Outbox::open(folder.path()).unwrap();
        for (n, batch) in entries.chunks(7).enumerate() {
            outbox.take(&to_node(batch)).unwrap();
            let have = (7 * (n + 1)).min(entries.len());
            assert_eq!(outbox.head(NODE).unwrap(), heads[have]);
            assert_eq!(outbox.read(NODE, have as u64 - 1, 0).unwrap(), entries[have - 1..have]);
            assert_eq!(outbox.position(NODE, have as u64 - 3).unwrap(), Some(heads[have - 3]));
            assert!(outbox.pending.load(Ordering::Relaxed) < 70_000);
        }
        assert!(std::fs::metadata(&segments(folder.path())[0]).unwrap().len() > 200_000, "most of it is written");
        let mut read = Vec::new();
        while read.len() < entries.len() {
            let piece = outbox.read(NODE, read.len() as u64, 4_000).unwrap();
            assert!(!piece.is_empty() && piece.len() < 40);
            read.extend(piece);
        }
        assert_eq!(read, entries);
        outbox.sync().unwrap();
        assert_eq!(outbox.pending.load(Ordering::Relaxed), 0);
        assert_eq!(Outbox::open(folder.path()).unwrap().head(NODE).unwrap(), heads[2_000]);
    }

    #[test]
    fn a_torn_tail_is_cut_wherever_it_tears_and_made_again() {
        let (entries, _) = entries(3, "");
        let whole = {
            let folder = tempfile::tempdir().unwrap();
            append(&Outbox::open(folder.path()).unwrap(), &entries);
            std::fs::read(&segments(folder.path())[0]).unwrap()
        };
        for length in 0..=whole.len() {
            let folder = tempfile::tempdir().unwrap();
            std::fs::create_dir(folder.path().join("node.dc-1")).unwrap();
            std::fs::write(folder.path().join("node.dc-1/00000000000000000001.feed"), &whole[..length]).unwrap();
            let outbox = Outbox::open(folder.path()).unwrap();
            append(&outbox, &entries);
            assert_eq!(outbox.read(NODE, 0, 1 << 20).unwrap(), entries, "torn at {length}");
        }
    }

    #[test]
    fn entries_of_several_feeds_come_mixed_and_stay_in_order() {
        let folder = tempfile::tempdir().unwrap();
        let (entries, outbox) = (entries(9, "a").0, Outbox::open(folder.path()).unwrap());
        let feeds = [NODE, "finance/main"];
        let to = |to: &str, entry: &FeedEntry| Emitted { destination: to.into(), entry: entry.clone() };
        let mixed: Vec<Emitted> = entries.iter().flat_map(|entry| feeds.map(|feed| to(feed, entry))).collect();
        outbox.take(&mixed).unwrap();
        assert!(feeds.iter().all(|feed| outbox.read(feed, 0, 1 << 20).unwrap() == entries));
    }

    #[test]
    fn replaying_the_log_must_make_the_same_entries() {
        let folder = tempfile::tempdir().unwrap();
        let (first, _) = entries(10, "a");
        let (other, _) = entries(10, "b");
        append(&Outbox::open(folder.path()).unwrap(), &first);
        let outbox = Outbox::open(folder.path()).unwrap();
        append(&outbox, &first[4..]);
        let diverged = outbox.take(&to_node(&other[6..7]));
        assert!(matches!(diverged, Err(OutboxFault::Diverged { seq: 7, .. })), "{diverged:?}");
        let (more, _) = entries(12, "a");
        let gap = outbox.take(&to_node(&more[11..12]));
        assert!(matches!(gap, Err(OutboxFault::Gap { head: 10, got: 12, .. })), "{gap:?}");
    }

    #[test]
    fn acknowledged_segments_are_deleted_unless_a_snapshot_is_written() {
        let folder = tempfile::tempdir().unwrap();
        let outbox = Outbox::open(folder.path()).unwrap();
        let (entries, heads) = entries(60, &"x".repeat(200_000));
        for entry in &entries {
            append(&outbox, std::slice::from_ref(entry));
        }
        let before = segments(folder.path()).len();
        assert!(before > 2);
        let pin = outbox.pin();
        outbox.acknowledge(NODE, 60, LogTime(0)).unwrap();
        assert_eq!(segments(folder.path()).len(), before);
        drop(pin);
        outbox.acknowledge(NODE, 30, LogTime(0)).unwrap();
        let after = segments(folder.path()).len();
        assert!(after < before && after > 1);
        assert!(matches!(outbox.read(NODE, 0, 1), Err(OutboxFault::Gone { .. })));
        assert_eq!(outbox.read(NODE, 30, 1).unwrap(), entries[30..31]);
        append(&outbox, &entries[..5]);
        let outbox = Outbox::open(folder.path()).unwrap();
        assert_eq!(outbox.head(NODE).unwrap(), heads[60]);
    }

    #[test]
    fn a_rotten_segment_takes_all_later_ones_with_it() {
        let (entries, heads) = entries(60, &"x".repeat(200_000));
        // In the header, so that nothing of the file can be read; and in its first record.
        for offset in [20, 100] {
            for rotten in 0..2 {
                let folder = tempfile::tempdir().unwrap();
                let outbox = Outbox::open(folder.path()).unwrap();
                for entry in &entries {
                    append(&outbox, std::slice::from_ref(entry));
                }
                let paths = segments(folder.path());
                assert!(paths.len() > 2);
                let first: usize = paths[rotten].file_stem().unwrap().to_str().unwrap().parse().unwrap();
                let mut bytes = std::fs::read(&paths[rotten]).unwrap();
                bytes[offset] ^= 1;
                std::fs::write(&paths[rotten], bytes).unwrap();

                let outbox = Outbox::open(folder.path()).unwrap();
                assert_eq!(outbox.head(NODE).unwrap(), heads[first - 1], "the head falls back to before the damage");
                assert!(segments(folder.path()).len() <= rotten + 1);
                // The snapshot stands further on than the remaining entries: its own entries fill the gap.
                let standing = FeedStanding { feed: feed(), head: heads[50], acknowledged: heads[10] };
                let exported = folder.path().join("exported");
                let whole = tempfile::tempdir().unwrap();
                let other = Outbox::open(whole.path()).unwrap();
                append(&other, &entries);
                other.export(&standing, &mut File::create(&exported).unwrap()).unwrap();
                let open = |_: &str| File::open(&exported).map(Some).map_err(StorageFault::io("x", &exported));
                outbox.install(std::iter::once(standing), LogTime(0), open).unwrap();
                append(&outbox, &entries[50..]);
                let mut read = Vec::new();
                while read.len() < 50 {
                    read.extend(outbox.read(NODE, 10 + read.len() as u64, 1 << 20).unwrap());
                }
                assert_eq!(read, entries[10..], "segment {rotten}, byte {offset}");
            }
        }
    }

    #[test]
    fn a_snapshot_brings_a_replica_that_lacks_entries_to_its_place() {
        let (entries, heads) = entries(10, "");
        let from = tempfile::tempdir().unwrap();
        let outbox = Outbox::open(from.path()).unwrap();
        append(&outbox, &entries);
        let standing = FeedStanding { feed: feed(), head: heads[8], acknowledged: heads[5] };
        let exported = from.path().join("exported");
        outbox.export(&standing, &mut File::create(&exported).unwrap()).unwrap();
        for have in [0, 3, 7, 8, 10] {
            let to = tempfile::tempdir().unwrap();
            append(&Outbox::open(to.path()).unwrap(), &entries[..have]);
            let outbox = Outbox::open(to.path()).unwrap();
            let open = |_: &str| File::open(&exported).map(Some).map_err(StorageFault::io("x", &exported));
            outbox.install(std::iter::once(standing.clone()), LogTime(0), open).unwrap();
            append(&outbox, &entries[8..]);
            let outbox = Outbox::open(to.path()).unwrap();
            assert_eq!(outbox.head(NODE).unwrap(), heads[10], "had {have}");
            assert_eq!(outbox.read(NODE, 5, 1 << 20).unwrap(), entries[5..]);
        }
    }
}
