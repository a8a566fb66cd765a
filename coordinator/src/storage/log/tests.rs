//! Tests the log on real files: reopened, cut, compacted, purged, torn.

use raft::eraftpb::{Message, MessageType};

use super::*;

fn entry(index: u64, term: u64) -> Entry {
    Entry { index, term, data: format!("entry {index} of {term}").into_bytes().into(), ..Entry::default() }
}

fn hard_state(term: u64, commit: u64) -> HardState {
    HardState { term, vote: 1, commit, ..HardState::default() }
}

fn read(log: &DiskLog, low: u64, high: u64) -> Vec<(u64, u64)> {
    let entries = log.entries(low, high, None, GetEntriesContext::empty(false)).unwrap();
    entries.iter().map(|entry| (entry.index, entry.term)).collect()
}

fn append(log: &DiskLog, range: std::ops::RangeInclusive<u64>, term: u64, commit: u64) {
    let entries = range.map(|index| entry(index, term)).collect();
    log.write(Write { entries, hard_state: Some(hard_state(term, commit)), ..Write::default() }, true).unwrap();
}

#[test]
fn what_was_written_is_there_after_reopening() {
    let folder = tempfile::tempdir().unwrap();
    let log = DiskLog::open(folder.path(), &[1, 2, 3]).unwrap();
    append(&log, 1..=5, 1, 3);
    append(&log, 4..=6, 2, 4);
    let expected = vec![(1, 1), (2, 1), (3, 1), (4, 2), (5, 2), (6, 2)];
    assert_eq!(read(&log, 1, 7), expected);
    drop(log);
    let log = DiskLog::open(folder.path(), &[9]).unwrap();
    assert_eq!(read(&log, 1, 7), expected);
    assert_eq!(log.members().voters, vec![1, 2, 3], "a log that has members keeps them");
    assert_eq!((log.hard_state().term, log.hard_state().commit), (2, 4));
    assert_eq!(log.term(0).unwrap(), 0);
}

#[test]
fn compaction_keeps_the_tail_and_the_term_before_it() {
    let folder = tempfile::tempdir().unwrap();
    let log = DiskLog::open(folder.path(), &[1]).unwrap();
    append(&log, 1..=10, 1, 10);
    log.compact(7).unwrap();
    append(&log, 11..=11, 2, 11);
    let check = |log: &DiskLog| {
        assert_eq!((log.first_index().unwrap(), log.last_index().unwrap()), (8, 11));
        assert_eq!((log.term(7).unwrap(), log.term(8).unwrap()), (1, 1));
        assert!(matches!(log.term(6), Err(raft::Error::Store(StorageError::Compacted))));
        assert_eq!(read(log, 8, 12), vec![(8, 1), (9, 1), (10, 1), (11, 2)]);
    };
    check(&log);
    drop(log);
    check(&DiskLog::open(folder.path(), &[1]).unwrap());
}

#[test]
fn an_installed_snapshot_replaces_a_longer_log() {
    let folder = tempfile::tempdir().unwrap();
    let log = DiskLog::open(folder.path(), &[1, 2]).unwrap();
    append(&log, 1..=20, 1, 3);
    let mut metadata = SnapshotMetadata { index: 10, term: 4, ..SnapshotMetadata::default() };
    metadata.mut_conf_state().voters = vec![1, 2, 3];
    log.write(Write { snapshot: Some(metadata), hard_state: Some(hard_state(4, 10)), ..Write::default() }, true)
        .unwrap();
    assert_eq!((log.first_index().unwrap(), log.last_index().unwrap()), (11, 10));
    append(&log, 11..=12, 4, 11);
    drop(log);
    let log = DiskLog::open(folder.path(), &[1, 2]).unwrap();
    assert_eq!((log.first_index().unwrap(), log.last_index().unwrap()), (11, 12));
    assert_eq!(read(&log, 11, 13), vec![(11, 4), (12, 4)]);
    assert_eq!((log.term(10).unwrap(), log.members().voters), (4, vec![1, 2, 3]));
}

#[test]
fn entries_beyond_the_recent_ones_are_read_from_disk() {
    let folder = tempfile::tempdir().unwrap();
    let log = DiskLog::open(folder.path(), &[1]).unwrap();
    let count = RECENT_ENTRIES as u64 + 50;
    append(&log, 1..=count, 1, count);
    assert_eq!(read(&log, 1, count + 1).len() as u64, count);
    assert_eq!(log.entries(1, count + 1, Some(0), GetEntriesContext::empty(false)).unwrap().len(), 1);
}

#[test]
fn uncached_entries_are_read_from_files_and_unwritten_ones_stay_cached() {
    let folder = tempfile::tempdir().unwrap();
    let log = DiskLog::open(folder.path(), &[1]).unwrap();
    let cached = || log.kept().recent.iter().map(|entry| entry.index).collect::<Vec<_>>();
    append(&log, 1..=3, 1, 3);
    append(&log, 4..=5, 2, 3);
    log.uncache_before(4);
    assert_eq!(cached(), [4, 5]);
    assert_eq!((read(&log, 2, 6), log.term(3).unwrap()), (vec![(2, 1), (3, 1), (4, 2), (5, 2)], 1));
    // As if its write were still queued.
    log.kept_mut().remember(vec![entry(6, 2)]);
    log.uncache_before(u64::MAX);
    assert_eq!((cached(), log.kept().recent_bytes), (vec![6], entry(6, 2).data.len()));
}

#[test]
fn a_follower_far_behind_gets_a_few_megabytes_in_each_round_and_catches_up() {
    const LAST: u64 = 80;
    let folder = tempfile::tempdir().unwrap();
    let log = DiskLog::open(folder.path(), &[1, 2]).unwrap();
    for index in 1..=LAST {
        let entries = vec![Entry { data: vec![7; 512 << 10].into(), ..entry(index, 1) }];
        log.write(Write { entries, hard_state: Some(hard_state(1, 0)), ..Write::default() }, false).unwrap();
    }
    let config = raft::Config { id: 1, max_size_per_msg: 1 << 20, ..raft::Config::default() };
    let mut leader = raft::Raft::new(&config, log.clone(), &slog::Logger::root(slog::Discard, slog::o!())).unwrap();
    leader.become_candidate();
    leader.become_leader();
    leader.mut_prs().get_mut(2).unwrap().next_idx = 2;
    let mut received = vec![1];
    while let Some(&index) = received.last().filter(|index| **index <= LAST) {
        log.begin_round();
        let mut answer = Message { from: 2, to: 1, term: leader.term, index, ..Message::default() };
        answer.set_msg_type(MessageType::MsgAppendResponse);
        leader.step(answer).unwrap();
        received.push(leader.msgs.drain(..).flat_map(|message| message.entries).last().unwrap().index);
    }
    assert_eq!(received, [1, 9, 17, 25, 33, 41, LAST + 1], "the last 16 MiB are in memory");
    assert_eq!(read(&log, 1, 20).len(), 19, "entries to apply never wait");
}

#[test]
fn a_torn_tail_is_cut() {
    let folder = tempfile::tempdir().unwrap();
    let log = DiskLog::open(folder.path(), &[1]).unwrap();
    append(&log, 1..=3, 1, 2);
    log.write(Write { entries: vec![entry(4, 1)], ..Write::default() }, true).unwrap();
    drop(log);
    let file = newest_log_file(folder.path());
    let length = std::fs::metadata(&file).unwrap().len();
    std::fs::OpenOptions::new().write(true).open(&file).unwrap().set_len(length - 3).unwrap();
    let log = DiskLog::open(folder.path(), &[1]).unwrap();
    assert_eq!(read(&log, 1, 4), vec![(1, 1), (2, 1), (3, 1)]);
    assert_eq!(log.last_index().unwrap(), 3, "the write that was cut is gone as a whole");
}

/// One region's entries stay while another region fills files. Each purge moves the entries out of the oldest file, and removes that file.
#[test]
fn a_read_survives_a_purge_that_moves_its_entry() {
    const KEPT: u64 = 90;
    const FILLER: u64 = 91;
    let folder = tempfile::tempdir().unwrap();
    let engine = Engine::open(Config {
        dir: folder.path().to_string_lossy().into_owned(),
        target_file_size: ReadableSize::kb(4),
        purge_threshold: ReadableSize::kb(16),
        ..Config::default()
    })
    .unwrap();
    // As in the log: nothing is written while somebody reads, and a purge goes on beside both.
    let turns = RwLock::new(());
    let write = |region, entries: Vec<Entry>, compact_to: u64| {
        let _writing = turns.write().unwrap();
        let mut batch = LogBatch::default();
        batch.add_entries::<Entries>(region, &entries).unwrap();
        if compact_to > 0 {
            batch.add_command(region, Command::Compact { index: compact_to });
        }
        engine.write(&mut batch, false).unwrap();
    };
    let over = std::sync::atomic::AtomicBool::new(false);
    let is_over = || over.load(std::sync::atomic::Ordering::Relaxed);
    write(KEPT, (1..=10).map(|index| entry(index, 1)).collect(), 0);
    let (single, again) = std::thread::scope(|scope| {
        let readers: Vec<_> = (0..3)
            .map(|_| {
                scope.spawn(|| {
                    let (mut single, mut again) = (0_u64, 0_u64);
                    while !is_over() {
                        for index in 1..=10 {
                            let _reading = turns.read().unwrap();
                            let read = || engine.get_entry::<Entries>(KEPT, index);
                            single += u64::from(read().is_err());
                            again += u64::from(read_again(read).is_err());
                        }
                    }
                    (single, again)
                })
            })
            .collect();
        for round in 1..=400_u64 {
            let filler = (round * 10..round * 10 + 10).map(|index| Entry {
                index,
                term: 1,
                data: vec![7; 900].into(),
                ..Entry::default()
            });
            write(FILLER, filler.collect(), round * 10 + 9);
            // Written anew, they stand in the newest file again.
            write(KEPT, (1..=10).map(|index| entry(index, round)).collect(), 0);
            engine.purge_expired_files().unwrap();
        }
        over.store(true, std::sync::atomic::Ordering::Relaxed);
        let counts = readers.into_iter().map(|reader| reader.join().unwrap());
        counts.fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1))
    });
    println!("{single} single reads failed, {again} that were read again");
    assert_eq!(again, 0);
}

fn newest_log_file(folder: &Path) -> std::path::PathBuf {
    let mut files: Vec<_> = std::fs::read_dir(folder)
        .unwrap()
        .map(|file| file.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "raftlog"))
        .collect();
    files.sort();
    files.pop().unwrap()
}

#[test]
fn a_spare_file_from_before_a_crash_is_removed_and_the_log_stays() {
    let folder = tempfile::tempdir().unwrap();
    append(&DiskLog::open(folder.path(), &[1]).unwrap(), 1..=3, 1, 3);
    let file = |number: u64| folder.path().join(format!("{number:016}.raftlog"));
    let spare = std::fs::read(file(1)).unwrap();
    let engine = Engine::open(Config {
        dir: folder.path().to_string_lossy().into_owned(),
        target_file_size: ReadableSize(1),
        purge_threshold: ReadableSize(1),
        enable_log_recycle: false,
        ..Config::default()
    })
    .unwrap();
    for index in 4..=12 {
        let mut batch = LogBatch::default();
        batch.add_entries::<Entries>(FIRST_LOG_REGION, &[entry(index, 1)]).unwrap();
        engine.write(&mut batch, true).unwrap();
    }
    engine.purge_expired_files().unwrap();
    drop(engine);
    let numbers = || (1..20).filter(|number| file(*number).exists()).collect::<Vec<_>>();
    let needed = numbers();
    assert!(needed[0] > 2 && needed.len() > 1, "{needed:?}");
    std::fs::write(file(1), spare).unwrap();
    for _ in 0..2 {
        let log = DiskLog::open(folder.path(), &[1]).unwrap();
        assert_eq!((read(&log, 1, 13).len(), &numbers()), (12, &needed));
    }
}

#[test]
fn scrubs_beside_writes_lose_no_entry_and_leave_no_compacted_one() {
    let folder = tempfile::tempdir().unwrap();
    let log = DiskLog::open(folder.path(), &[1]).unwrap();
    append(&log, 1..=3, 1, 3);
    let mut last = 3;
    for _ in 0..20 {
        let compacted = last - 1;
        log.compact(compacted).unwrap();
        std::thread::scope(|scope| {
            let scrub = scope.spawn(|| log.scrub().unwrap());
            while !scrub.is_finished() {
                last += 1;
                log.write_behind(last, vec![entry(last, 1)], Some(hard_state(1, last))).unwrap();
                log.0.behind.finish().unwrap();
            }
        });
        let crashed = crate::storage::steps::copy(folder.path());
        for file in std::fs::read_dir(crashed.path()).unwrap() {
            let bytes = std::fs::read(file.unwrap().path()).unwrap();
            assert!(!String::from_utf8_lossy(&bytes).contains(&format!("entry {compacted} of")));
        }
        let reopened = DiskLog::open(crashed.path(), &[1]).unwrap();
        assert!(
            read(&reopened, compacted + 1, last + 1).into_iter().eq((compacted + 1..=last).map(|index| (index, 1)))
        );
    }
}
