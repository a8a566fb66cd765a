//! Tests feeds in real folders: reading, replay, acknowledgements and exports.

use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_types::FeedId;

use super::segment::READ_CHUNK;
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
fn records_are_read_wherever_a_chunk_of_their_file_ends() {
    let folder = tempfile::tempdir().unwrap();
    let mut head = Head::START;
    // A chunk begins with a long record. It ends in that record, or at each byte of the short one after it.
    let lengths = (READ_CHUNK - 120..READ_CHUNK).flat_map(|long| [long, 1]).chain([3 * READ_CHUNK, 1]);
    let body = |length| EntryBody { request_id: "x".repeat(length), ..EntryBody::default() };
    let entries: Vec<FeedEntry> = lengths.map(|length| head.append(&feed(), &body(length))).collect();
    let outbox = Outbox::open(folder.path()).unwrap();
    append(&outbox, &entries);
    for outbox in [outbox.clone(), Outbox::open(folder.path()).unwrap()] {
        assert!(outbox.read(NODE, 0, usize::MAX).unwrap() == entries);
        for (after, pair) in (0..).step_by(2).zip(entries.chunks(2)) {
            let bytes = pair.iter().map(|entry| entry.body.len() + 48).sum();
            assert!(outbox.read(NODE, after, bytes).unwrap() == pair, "after {after}");
        }
    }
}

#[test]
fn a_read_that_must_not_wait_finds_only_entries_in_memory() {
    let folder = tempfile::tempdir().unwrap();
    let (outbox, (entries, heads)) = (Outbox::open(folder.path()).unwrap(), entries(10, "x"));
    assert_eq!(outbox.try_read(NODE, 0, 4_000), None, "opening a feed reads its folder");
    append(&outbox, &entries[..6]);
    outbox.take(&to_node(&entries[6..])).unwrap();
    for after in 0..=10 {
        let (read, head) = (outbox.read(NODE, after, 4_000).unwrap(), heads[usize::try_from(after).unwrap()]);
        assert_eq!(outbox.try_read(NODE, after, 4_000), (after >= 6).then_some(read));
        assert_eq!(outbox.try_position(NODE, after), (after == 0 || after >= 6).then_some(head));
    }
    assert_eq!((outbox.try_read(NODE, 6, 0).unwrap(), outbox.try_position(NODE, 11)), (entries[6..7].to_vec(), None));
    let feed = outbox.feed(NODE).unwrap();
    let _writing = lock(&feed);
    assert_eq!((outbox.try_read(NODE, 6, 4_000), outbox.try_position(NODE, 7)), (None, None));
}

#[test]
fn many_busy_feeds_do_not_wait_for_large_writes() {
    let folder = tempfile::tempdir().unwrap();
    let outbox = Outbox::open(folder.path()).unwrap();
    let (entries, _) = entries(1, &"x".repeat(2 * WRITE_BYTES));
    for n in 0..40 {
        outbox.take(&[Emitted { destination: format!("node/store-{n}").into(), entry: entries[0].clone() }]).unwrap();
    }
    let pending = outbox.pending.load(Ordering::Relaxed);
    assert!((FEW_PENDING..FEW_PENDING + LARGE_WRITE_BYTES).contains(&pending), "{pending}");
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
        assert!(outbox.pending.load(Ordering::Relaxed) < LARGE_WRITE_BYTES);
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
fn a_begun_read_outlives_appends_and_the_removal_of_its_file() {
    let folder = tempfile::tempdir().unwrap();
    let outbox = Outbox::open(folder.path()).unwrap();
    let (entries, heads) = entries(30, &"x".repeat(200_000));
    append(&outbox, &entries[..3]);
    let position = lock(&*outbox.feed(NODE).unwrap()).position(2).unwrap();
    let read = lock(&*outbox.feed(NODE).unwrap()).begin_read(1, usize::MAX).unwrap();
    entries[3..].chunks(1).for_each(|entry| append(&outbox, entry));
    outbox.acknowledge(NODE, 30, LogTime(0)).unwrap();
    assert!(matches!(outbox.read(NODE, 1, 1), Err(OutboxFault::Gone { .. })));
    assert_eq!(read.finish().unwrap(), entries[1..3]);
    assert_eq!(position.finish().unwrap(), Some(heads[2]));
}

#[test]
fn files_that_a_start_did_not_scan_are_read_from_any_entry() {
    let folder = tempfile::tempdir().unwrap();
    let (entries, heads) = entries(30, &"x".repeat(200_000));
    let before = Outbox::open(folder.path()).unwrap();
    entries.chunks(1).for_each(|entry| append(&before, entry));
    let outbox = Outbox::open(folder.path()).unwrap();
    let standing = FeedStanding { feed: feed(), head: heads[30], acknowledged: Head::START };
    outbox.install(std::iter::once(standing), LogTime(0), |_| Ok(None)).unwrap();
    for seq in [9, 3, 20, 25] {
        assert_eq!(outbox.read(NODE, seq as u64, 0).unwrap(), entries[seq..=seq]);
        assert_eq!(outbox.position(NODE, seq as u64).unwrap(), Some(heads[seq]));
    }
}

#[test]
fn each_full_file_leaves_the_page_cache_once_and_the_last_file_never() {
    let folder = tempfile::tempdir().unwrap();
    let outbox = Outbox::open(folder.path()).unwrap();
    let (entries, mut released) = (entries(90, &"x".repeat(200_000)).0, Vec::new());
    for between_snapshots in entries.chunks(45) {
        between_snapshots.chunks(1).for_each(|entry| append(&outbox, entry));
        released.extend(lock(&*outbox.feed(NODE).unwrap()).take_filled());
    }
    released.sort();
    assert_eq!((released.len(), &released[..]), (4, segments(folder.path()).split_last().unwrap().1));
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

#[test]
fn a_snapshot_installs_after_later_entries_were_acknowledged_and_deleted() {
    let (entries, heads) = entries(60, &"x".repeat(200_000));
    let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let sender = Outbox::open(from.path()).unwrap();
    entries.chunks(1).for_each(|entry| append(&sender, entry));
    sender.acknowledge(NODE, 60, LogTime(0)).unwrap();
    let standing = FeedStanding { feed: feed(), head: heads[8], acknowledged: heads[5] };
    let exported = from.path().join("exported");
    sender.export(&standing, &mut File::create(&exported).unwrap()).unwrap();

    let follower = Outbox::open(to.path()).unwrap();
    let open = |_: &str| File::open(&exported).map(Some).map_err(StorageFault::io("x", &exported));
    follower.install(std::iter::once(standing), LogTime(0), open).unwrap();
    append(&follower, &entries[8..]);
    assert_eq!(follower.head(NODE).unwrap(), heads[60]);
}
