//! Tests that a running replica removes erased words from all its files, and loses nothing else.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use stockmesh_proto::coordinator::v1::{Node, NodeCosts};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::raft::v1 as raft_log;

use super::*;
use crate::driver::{Control, Driver, DriverOptions, SnapshotPolicy};
use crate::outbox::Retention;
use crate::scrub::ScrubJob;
use crate::transport::GrpcPeers;

/// Files below `path` with the word. The log compresses only writes of a megabyte.
fn files_with(path: &Path, word: &str) -> Vec<PathBuf> {
    if let Ok(folder) = std::fs::read_dir(path) {
        return folder.flatten().flat_map(|entry| files_with(&entry.path(), word)).collect();
    }
    let has_word = std::fs::read(path).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(word));
    has_word.then(|| path.to_owned()).into_iter().collect()
}

/// A replica with "Erin" in a resolution, and in the note of a lifted hold.
fn noted(folder: &Path, level: u32) -> Replica {
    let mut replica = Replica::begin(folder, level);
    replica.commit(Kind::AddDesk(raft_log::AddDesk { destination: "desk/main".into() }));
    let (kind, place, costs) = (wire::NodeKind::Store.into(), order(0).ship_to, Some(NodeCosts::default()));
    let node = Some(Node { node: "n".into(), kind, place, legal_entity: "UK".into(), costs, ..Node::default() });
    replica.commit(Kind::RegisterNode(raft_log::RegisterNode { node }));
    replica.place(1..300);
    replica
        .place_all([wire::Order { shortage_policy: wire::ShortagePolicy::Backorder.into(), ..order(0) }].into_iter());
    let (order_id, reason) = ("O0".to_owned(), wire::HoldReason::Review.into());
    let hold = raft_log::HoldOrder { order_id: order_id.clone(), reason, note: "ask Erin".into(), only_note: false };
    replica.commit(Kind::HoldOrder(hold));
    let silent = vec![raft_log::SilentNode { node: "n".into(), units: 5 }];
    replica.commit(Kind::NoteSilence(raft_log::NoteSilence { silent, back: Vec::new(), minutes: 10 }));
    let resolve = raft_log::ResolveException { exception_number: 1, resolution: "rang Erin".into() };
    replica.commit(Kind::ResolveException(resolve));
    replica.job().write(&replica.opened.snapshots).unwrap();
    replica.commit(Kind::LiftHold(raft_log::LiftHold { order_id, reason, judged_lines: 0 }));
    for destination in ["desk/main", "finance/main"].map(str::to_owned) {
        let cursor = replica.opened.machine.state().read().feed_head(&destination).map(|feed| feed.head.to_wire());
        replica.commit(Kind::AcknowledgeFeed(raft_log::AcknowledgeFeed { destination, cursor }));
    }
    replica
}

/// A replica with "Erin" in its log, a snapshot and two feeds, but no longer in its state.
fn erased(folder: &Path) -> Replica {
    let mut replica = noted(folder, stockmesh_proto::FEATURE_LEVEL);
    replica.commit(Kind::EraseNotes(raft_log::EraseNotes { exception_numbers: vec![1], ..Default::default() }));
    replica
}

#[tokio::test]
async fn erased_words_leave_every_file_after_an_erasure_and_after_an_upgrade() {
    static SKIPPED_MS: AtomicI64 = AtomicI64::new(0);
    for is_upgrade in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let (replica, due) = (erased(folder.path()), folder.path().join("scrub-due"));
        if is_upgrade {
            // The driver does not see the erasure.
            replica.job().write(&replica.opened.snapshots).unwrap();
        } else {
            std::fs::write(&due, format!("{}\n", i64::MAX)).unwrap();
        }
        drop(replica);
        let places = ["log", "snapshots", "outbox/desk.main", "outbox/finance.main"];
        assert_eq!(places.map(|name| files_with(&folder.path().join(name), "Erin").len()), [1; 4]);

        let opened = driver::open(folder.path(), IDENTITY, &Beginning::default(), 2).unwrap();
        opened.machine.outbox().retain(Retention { keep_ms: 0, ..Retention::ALL });
        let snapshots = SnapshotPolicy { every_entries: 10_000, every_bytes: 64 << 20, keep_entries: 2_000 };
        let (tick, clock) = (Duration::from_millis(2), || now_ms() + SKIPPED_MS.load(Ordering::Relaxed));
        let options = DriverOptions { tick, snapshots, finance: Vec::new(), desks: Vec::new(), clock };
        let (driver, inbox, handle) = Driver::new(opened, GrpcPeers::new(1).0, options).unwrap();
        let thread = std::thread::spawn(move || driver.run(inbox));
        for minutes in 0.. {
            let left = files_with(folder.path(), "Erin");
            if left.is_empty() {
                break;
            }
            assert!(minutes < 1_000, "{left:?}");
            SKIPPED_MS.fetch_add(60_000, Ordering::Relaxed);
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        handle.tell(Control::Stop).await;
        thread.join().unwrap().unwrap();
        let digest = handle.state().read().digest();
        drop(handle);
        let again = Replica::open(folder.path(), stockmesh_proto::FEATURE_LEVEL);
        assert_eq!((again.digest(), files_with(folder.path(), "Erin")), (digest, Vec::new()));
    }
}

/// Takes the snapshot that a scrub begins with.
fn begin_scrub(replica: &Replica) -> ScrubJob {
    let Opened { log, snapshots, machine, .. } = &replica.opened;
    let index = replica.job().write(snapshots).unwrap().index;
    log.compact(index).unwrap();
    ScrubJob::new(machine, log, snapshots, index)
}

fn finish(mut job: ScrubJob) {
    while !job.step().unwrap() {}
}

/// The descriptions and resolutions of exceptions, as a restored desk reads them. Checks the chain.
fn told_to_desk(replica: &Replica) -> Vec<String> {
    let standing = replica.opened.machine.state().read().feed_head("desk/main").unwrap();
    let (mut head, mut texts) = (Head::START, Vec::new());
    while head.seq < standing.head.seq {
        let entries = replica.opened.machine.outbox().read("desk/main", head.seq, 1 << 20).unwrap();
        assert!(!entries.is_empty());
        for entry in entries {
            match head.accept(&standing.feed, &entry).unwrap().unwrap().fact {
                Some(Fact::ExceptionRaised(raised)) => texts.push(raised.description),
                Some(Fact::ExceptionResolved(resolved)) => texts.push(resolved.resolution),
                _ => {}
            }
        }
    }
    assert_eq!(head, standing.head);
    texts
}

#[test]
fn a_scrub_takes_only_erased_words_out_of_a_desks_feed() {
    let folder = tempfile::tempdir().unwrap();
    let mut replica = erased(folder.path());
    for (number, reason, resolution) in [(1, "Erin rang", "desk-note:0a"), (2, "no call", "rang Ann")] {
        let reopen = raft_log::ReopenException { exception_number: number, reason: reason.into() };
        replica.commit(Kind::ReopenException(reopen));
        let resolve = raft_log::ResolveException { exception_number: number + 1, resolution: resolution.into() };
        replica.commit(Kind::ResolveException(resolve));
    }
    replica.commit(Kind::EraseNotes(raft_log::EraseNotes { exception_numbers: vec![2], ..Default::default() }));
    let mut expected = told_to_desk(&replica);
    assert!(expected[1] == "rang Erin" && expected[2].ends_with("Erin rang") && expected.len() == 6, "{expected:?}");
    (expected[1], expected[2]) = (String::new(), expected[0].clone());
    finish(begin_scrub(&replica));
    assert_eq!(told_to_desk(&replica), expected);
}

/// How many files of the feeds to the desk and to finance have the words.
fn in_feeds(folder: &Path, words: &str) -> [usize; 2] {
    ["outbox/desk.main", "outbox/finance.main"].map(|name| files_with(&folder.join(name), words).len())
}

#[test]
fn a_holds_note_leaves_the_feeds_once_it_is_erased_or_its_hold_has_ended() {
    let folder = tempfile::tempdir().unwrap();
    let mut replica = erased(folder.path());
    let [fraud, address] = [wire::HoldReason::Fraud, wire::HoldReason::Address].map(i32::from);
    for (reason, note) in [(fraud, "card of Erin"), (address, "ask Annabel")] {
        let hold = raft_log::HoldOrder { order_id: "O0".into(), reason, note: note.into(), only_note: false };
        replica.commit(Kind::HoldOrder(hold));
    }
    let holds = ["O0", "unknown"].map(|id| wire::OrderHoldKey { order_id: id.into(), reason: fraud }).into();
    replica.commit(Kind::EraseNotes(raft_log::EraseNotes { holds, ..Default::default() }));
    finish(begin_scrub(&replica));
    assert_eq!(replica.opened.machine.state().read().hold_note("O0", fraud), Some(""), "the hold stays");
    assert_eq!((files_with(folder.path(), "Erin"), in_feeds(folder.path(), "Annabel")), (Vec::new(), [1; 2]));
    let told = told_to_desk(&replica);
    replica.commit(Kind::CancelOrder(raft_log::CancelOrder { order_id: "O0".into(), lines: Vec::new() }));
    finish(begin_scrub(&replica));
    assert_eq!((files_with(folder.path(), "Annabel"), told_to_desk(&replica)), (Vec::new(), told));
}

#[test]
fn below_level_7_a_scrub_seals_no_entry() {
    let folder = tempfile::tempdir().unwrap();
    let replica = noted(folder.path(), 6);
    finish(begin_scrub(&replica));
    assert_eq!(in_feeds(folder.path(), "ask Erin"), [1; 2]);
}

#[test]
fn a_crash_at_any_step_of_a_scrub_loses_nothing_and_the_next_scrub_erases_the_rest() {
    let folder = tempfile::tempdir().unwrap();
    let mut replica = erased(folder.path());
    for round in 1..=2 {
        let job = begin_scrub(&replica);
        replica.place(round * 300..round * 300 + 5);
        let ((), crashes) = steps::crashes(folder.path(), || finish(job));
        let has_step = |step: &str| crashes.iter().any(|crash| crash.step == step);
        assert_eq!([has_step("a pack is removed"), has_step("a feed's file is copied")], [true, round == 1]);
        for Crash { step, folder } in crashes {
            look(folder.path(), replica.digest(), &step);
            let mut again = Replica::open(folder.path(), stockmesh_proto::FEATURE_LEVEL);
            again.place(900..901);
            finish(begin_scrub(&again));
            assert_eq!(told_to_desk(&again)[1], "", "{step}");
            assert_eq!(files_with(folder.path(), "rang Erin"), Vec::<PathBuf>::new(), "{step}");
        }
    }
}
