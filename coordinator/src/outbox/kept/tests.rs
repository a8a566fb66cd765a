//! Tests retention of entries that finance acknowledged: across restarts, within age and size limits, and on every replica.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use prost::Message;
use stockmesh_coordinator_core::{Emitted, FeedStanding};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_types::{FeedId, LogTime};

use crate::outbox::{Missing, Outbox, OutboxFault, Retention, Span};
use crate::storage::StorageFault;

const BOOKS: &str = "finance/main";
const MONTH: Retention = Retention { keep_ms: 30 * DAY, max_bytes: 1 << 30 };
const DAY: i64 = 86_400_000;
/// Entries per test. About twenty fill a segment.
const COUNT: u64 = 200;

fn feed() -> FeedId {
    FeedId { participant: "coordinator/1".into(), destination: BOOKS.into(), epoch: 1 }
}

fn entries() -> (Vec<FeedEntry>, Vec<Head>) {
    let (mut head, mut entries, mut heads) = (Head::START, Vec::new(), vec![Head::START]);
    for _ in 0..COUNT {
        entries.push(head.append(&feed(), &EntryBody { request_id: "x".repeat(200_000), ..EntryBody::default() }));
        heads.push(head);
    }
    (entries, heads)
}

/// An outbox that took and confirmed entries one by one, the n-th on day n.
fn confirmed(folder: &Path, entries: &[FeedEntry], retention: Retention) -> Arc<Outbox> {
    let outbox = Outbox::open(folder).unwrap();
    outbox.retain(retention);
    for entry in entries {
        outbox.take(&[Emitted { destination: BOOKS.into(), entry: entry.clone() }]).unwrap();
        let day = i64::try_from(entry.seq).unwrap();
        outbox.acknowledge(BOOKS, entry.seq, LogTime(day * DAY)).unwrap();
    }
    outbox
}

fn read_after(outbox: &Outbox, mut after: u64) -> Result<Vec<FeedEntry>, OutboxFault> {
    let mut read = Vec::new();
    while after < COUNT {
        read.extend(outbox.read(BOOKS, after, 1 << 20)?);
        after = read.last().map_or(after, |entry: &FeedEntry| entry.seq);
    }
    Ok(read)
}

fn kept_files(folder: &Path) -> Vec<PathBuf> {
    let mut files: Vec<PathBuf> =
        std::fs::read_dir(folder.join("kept/finance.main")).unwrap().map(|file| file.unwrap().path()).collect();
    files.sort();
    files
}

/// The oldest entry from which the feed can be read without gaps.
fn oldest(outbox: &Outbox) -> u64 {
    (0..COUNT).find(|after| read_after(outbox, *after).is_ok()).unwrap() + 1
}

#[test]
fn books_that_come_back_from_a_backup_read_on_where_they_stand() {
    let (entries, heads) = entries();
    let folder = tempfile::tempdir().unwrap();
    let forever = Retention { keep_ms: 1_000 * DAY, ..MONTH };
    let outbox = confirmed(folder.path(), &entries, forever);
    assert!(kept_files(folder.path()).len() > 5);
    for outbox in [outbox, Outbox::open(folder.path()).unwrap()] {
        for after in [0, 1, 57, COUNT - 1] {
            let at = usize::try_from(after).unwrap();
            assert_eq!(read_after(&outbox, after).unwrap(), entries[at..], "after {after}");
            assert_eq!(outbox.position(BOOKS, after).unwrap(), Some(heads[at]), "a fork is noticed at {after}");
        }
    }
}

#[test]
fn confirmed_entries_go_by_age_or_for_room_whichever_comes_first() {
    let (entries, _) = entries();
    let folder = tempfile::tempdir().unwrap();
    let outbox = confirmed(folder.path(), &entries, MONTH);
    let first = oldest(&outbox);
    assert!((COUNT - 60..=COUNT - 30).contains(&first), "{first}: whole segments, the last of them of 30 days ago");
    assert!(!outbox.kept_standing(BOOKS).unwrap().short_of_room);

    let folder = tempfile::tempdir().unwrap();
    let outbox = confirmed(folder.path(), &entries, Retention { keep_ms: 1_000 * DAY, max_bytes: 9 << 20 });
    let standing = outbox.kept_standing(BOOKS).unwrap();
    assert!(standing.short_of_room && standing.bytes <= 9 << 20, "{standing:?}");
    let gone = outbox.read(BOOKS, 0, 1);
    assert!(matches!(gone, Err(OutboxFault::Gone { .. })), "{gone:?}");

    let folder = tempfile::tempdir().unwrap();
    confirmed(folder.path(), &entries, Retention { keep_ms: 0, ..MONTH });
    assert_eq!(kept_files(folder.path()), Vec::<PathBuf>::new());
}

/// Fetches everything that `to` lacks from `from`. Returns the number of pieces fetched.
fn refill(to: &Outbox, from: &Outbox) -> usize {
    let mut pieces = 0;
    while let Some(missing @ Missing { after, upto }) = to.missing(BOOKS).unwrap() {
        let span = Span { after, upto: upto.seq };
        let Some(piece) = from.piece(BOOKS, span, LogTime(0)).unwrap() else { break };
        assert!(piece.entries.iter().map(|entry| entry.body.len()).sum::<usize>() < 7 << 20);
        assert!(to.fill(&feed(), missing, piece, LogTime(0)).unwrap());
        pieces += 1;
    }
    pieces
}

/// Installs a snapshot at the feed's end. The snapshot holds no acknowledged entries.
fn install(outbox: &Outbox, heads: &[Head]) {
    let standing = FeedStanding { feed: feed(), head: heads[heads.len() - 1], acknowledged: heads[heads.len() - 1] };
    let nothing = |_: &str| Ok::<Option<File>, StorageFault>(None);
    outbox.install(std::iter::once(standing), LogTime(0), nothing).unwrap();
}

#[test]
fn a_replica_that_a_snapshot_brought_back_gets_what_it_lacks_from_another() {
    let (entries, heads) = entries();
    let (whole, lacking) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let forever = Retention { keep_ms: 1_000 * DAY, ..MONTH };
    let whole = confirmed(whole.path(), &entries, forever);
    // Replaced by a fresh one; or away from entry 77 on, so that it has what was before.
    for (have, pieces) in [(0, 8..=14), (77, 4..=9)] {
        let folder = lacking.path().join(have.to_string());
        let outbox = confirmed(&folder, &entries[..have], forever);
        install(&outbox, &heads);
        assert!(matches!(read_after(&outbox, 100), Err(OutboxFault::Gone { .. })));
        let took = refill(&outbox, &whole);
        assert!(pieces.contains(&took), "{took} pieces for who had {have}");
        assert_eq!(read_after(&outbox, 0).unwrap(), entries);
        assert_eq!(outbox.missing(BOOKS).unwrap(), None);
    }
}

#[test]
fn a_damaged_file_of_confirmed_entries_is_fetched_again() {
    let (entries, _) = entries();
    let (whole, damaged) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let forever = Retention { keep_ms: 1_000 * DAY, ..MONTH };
    let whole = confirmed(whole.path(), &entries, forever);
    drop(confirmed(damaged.path(), &entries, forever));
    let rotten = &kept_files(damaged.path())[2];
    let mut bytes = std::fs::read(rotten).unwrap();
    bytes[2_000_000] ^= 1;
    std::fs::write(rotten, bytes).unwrap();
    let outbox = Outbox::open(damaged.path()).unwrap();
    assert!(matches!(read_after(&outbox, 0), Err(OutboxFault::Gone { .. })), "nothing wrong is served");
    assert!(!rotten.exists());
    assert!(refill(&outbox, &whole) > 0);
    assert_eq!(read_after(&outbox, 0).unwrap(), entries);
}

#[test]
fn a_piece_of_another_history_is_not_taken() {
    let (entries, heads) = entries();
    let (whole, lacking) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let whole = confirmed(whole.path(), &entries, MONTH);
    let outbox = confirmed(lacking.path(), &[], MONTH);
    install(&outbox, &heads);
    let missing = outbox.missing(BOOKS).unwrap().unwrap();
    let span = Span { after: missing.after, upto: missing.upto.seq };
    let piece = whole.piece(BOOKS, span, LogTime(0)).unwrap().unwrap();
    assert!(piece.entries.len() > 1);
    let changed = (0..piece.entries.len()).map(|at| {
        let mut changed = piece.clone();
        changed.entries[at].body = EntryBody::default().encode_to_vec().into();
        changed
    });
    let mut short = piece.clone();
    short.entries.pop();
    for wrong in changed.chain([short]) {
        assert!(!outbox.fill(&feed(), missing, wrong, LogTime(0)).unwrap());
    }
    assert!(outbox.fill(&feed(), missing, piece, LogTime(0)).unwrap());
}

/// Empties the entries' long request ids, so that every record of a file moves.
fn emptied(body: &[u8]) -> Option<Vec<u8>> {
    (body.len() > 1_000).then(|| EntryBody::default().encode_to_vec())
}

/// Erases the entries up to `head`.
fn erase(outbox: &Arc<Outbox>, head: Head) {
    let standing = FeedStanding { feed: feed(), head, acknowledged: Head::START };
    let mut erasure = outbox.begin_erasure(vec![standing]).unwrap();
    while !erasure.step(&emptied).unwrap() {}
}

/// Reads the whole feed as a restored consumer does, and returns the number of erased entries.
fn erased_in(outbox: &Outbox, heads: &[Head]) -> usize {
    let (mut head, mut erased) = (Head::START, 0);
    for entry in read_after(outbox, 0).unwrap().into_iter().take(heads.len() - 1) {
        erased += usize::from(head.accept(&feed(), &entry).unwrap().unwrap().request_id.is_empty());
    }
    assert_eq!(Some(&head), heads.last());
    erased
}

#[test]
fn an_erasure_beside_reads_writes_and_syncs_keeps_the_chain_for_consumers_peers_and_a_replay() {
    let (entries, heads) = entries();
    let (folder, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let forever = Retention { keep_ms: 1_000 * DAY, ..MONTH };
    let emitted: Vec<_> =
        entries.iter().map(|entry| Emitted { destination: BOOKS.into(), entry: entry.clone() }).collect();
    let outbox = confirmed(folder.path(), &entries[..120], forever);
    outbox.take(&emitted[120..]).unwrap();
    outbox.close_segments().unwrap();
    std::thread::scope(|scope| {
        let erasing = scope.spawn(|| erase(&outbox, heads[190]));
        let mut head = heads[200];
        while !erasing.is_finished() {
            let entry = head.append(&feed(), &EntryBody { time_ms: 1, ..EntryBody::default() });
            outbox.take(&[Emitted { destination: BOOKS.into(), entry }]).unwrap();
            outbox.acknowledge(BOOKS, 150, LogTime(200 * DAY)).unwrap();
            outbox.sync().unwrap();
            erased_in(&outbox, &heads);
        }
    });
    assert_eq!(erased_in(&outbox, &heads), 190, "kept and unacknowledged ones, but none beyond the state");
    let on_disk = kept_files(folder.path()).into_iter().map(|file| file.metadata().unwrap().len());
    assert_eq!(outbox.kept_standing(BOOKS).unwrap().bytes, on_disk.sum::<u64>());

    drop(outbox);
    let outbox = Outbox::open(folder.path()).unwrap();
    outbox.take(&emitted).unwrap();
    assert_eq!(erased_in(&outbox, &heads), 190, "a replay brings nothing back");
    let peer = confirmed(other.path(), &[], forever);
    install(&peer, &heads);
    refill(&peer, &outbox);
    assert_eq!(erased_in(&peer, &heads), 190);
}

#[test]
fn an_erasure_removes_a_damaged_file_of_confirmed_entries() {
    let (entries, heads) = entries();
    let folder = tempfile::tempdir().unwrap();
    let outbox = confirmed(folder.path(), &entries[..50], Retention::ALL);
    let files = kept_files(folder.path());
    File::options().write(true).open(&files[0]).unwrap().set_len(1_000).unwrap();
    erase(&outbox, heads[50]);
    assert_eq!(kept_files(folder.path()), files[1..]);
    assert!(files[1].metadata().unwrap().len() < 10_000);
}
