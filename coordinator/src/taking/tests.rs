//! Tests snapshots of pieces in real folders. Their cost follows the changes, a crash at any step loses nothing, and another replica gets the pieces
//! that it lacks.

mod scrubbing;

use std::collections::BTreeSet;
use std::path::PathBuf;

use prost::Message;
use raft::eraftpb::{Entry, HardState};
use sha2::Digest;
use stockmesh_coordinator_core::decide::{self, OrderDecision, Overlay};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::Item;
use stockmesh_proto::raft::v1::{Command, CreateItems, InitializeGroup, LogEntry, command::Kind};
use stockmesh_service::request::new_request_id;
use stockmesh_types::OrderId;
use tempfile::TempDir;

use super::*;
use crate::driver::{self, Beginning, Opened};
use crate::replica::Committed;
use crate::replica::members::Members;
use crate::storage::identity::{FORMAT, Identity};
use crate::storage::log;
use crate::storage::partial::{PIECES, framed};
use crate::storage::snapshots::MANIFEST;
use crate::storage::steps::Crash;

const IDENTITY: Identity = Identity { format: FORMAT, group: 1, incarnation: 1, replica_id: 1 };

fn now_ms() -> i64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
    i64::try_from(since.as_millis()).unwrap()
}

/// A replica without Raft: every entry counts as committed.
struct Replica {
    opened: Opened,
    index: u64,
    level: u32,
}

impl Replica {
    fn open(folder: &Path, level: u32) -> Self {
        let beginning = Beginning { voters: vec![1], ..Beginning::default() };
        let opened = driver::open(folder, IDENTITY, &beginning, 1).unwrap();
        let mut replica = Self { index: opened.snapshot.index, opened, level };
        let commit = replica.opened.log.hard_state().commit;
        let all = raft::GetEntriesContext::empty(false);
        if commit > replica.index {
            let entries =
                raft::Storage::entries(&replica.opened.log, replica.index + 1, commit + 1, None, all).unwrap();
            for entry in entries {
                // A driver also logs changes of members, which are not for the state.
                let is_command = entry.get_entry_type() == raft::eraftpb::EntryType::EntryNormal;
                replica.apply(entry.index, if is_command { entry.data.to_vec() } else { Vec::new() });
            }
        }
        replica
    }

    /// With items, on a fresh folder.
    fn begin(folder: &Path, level: u32) -> Self {
        let mut replica = Self::open(folder, level);
        let finance = vec!["finance/main".to_owned()];
        replica.commit(Kind::InitializeGroup(InitializeGroup { group: 1, incarnation: 1, finance }));
        let item = |n: u32| Item { item: format!("I{n}"), weight_grams: 250, ..Item::default() };
        replica.commit(Kind::CreateItems(CreateItems { items: (0..50).map(item).collect() }));
        replica
    }

    fn apply(&mut self, index: u64, data: Vec<u8>) {
        let landed = self.opened.machine.apply(&[Committed { index, term: 1, data: data.into(), proposal: None }]);
        let outcomes = landed.unwrap().done.into_iter().flat_map(|done| done.outcomes);
        outcomes.for_each(|outcome| assert!(outcome.is_ok(), "{outcome:?}"));
        self.index = index;
    }

    fn commit(&mut self, kind: Kind) {
        let principal = Some(wire::Principal { kind: wire::PrincipalKind::User.into(), id: "tester".into() });
        let request_hash = sha2::Sha256::digest(b"request").to_vec();
        let request_id = if matches!(kind, Kind::CommitOrder(_)) { String::new() } else { new_request_id() };
        let command = Command { principal, request_id, request_hash, kind: Some(kind) };
        let index = self.index + 1;
        // Requests are younger than the group.
        let stamp_ms = if index == 1 { now_ms() - 60_000 } else { now_ms() };
        let commands = vec![command];
        let entry = LogEntry { feature_level: self.level, stamp_ms, proposer: 1, proposal: index, commands };
        let data = entry.encode_to_vec();
        let entries = vec![Entry { index, term: 1, data: data.clone().into(), ..Entry::default() }];
        let hard_state = Some(HardState { term: 1, vote: 1, commit: index, ..HardState::default() });
        self.opened.log.write(log::Write { snapshot: None, entries, hard_state }, false).unwrap();
        self.apply(index, data);
    }

    fn place(&mut self, orders: std::ops::Range<u32>) {
        self.place_all(orders.map(order));
    }

    fn place_all(&mut self, orders: impl Iterator<Item = wire::Order>) {
        for order in orders {
            let (state, hash) = (self.opened.machine.state(), sha2::Sha256::digest(order.encode_to_vec()).into());
            let decided = decide::order(&state.read(), &Overlay::new(), &order, hash, 1, now_ms()).unwrap();
            let OrderDecision::Commit(commit) = decided else { panic!("{} was placed before", order.order_id) };
            self.commit(Kind::CommitOrder(commit));
        }
    }

    fn job(&self) -> SnapshotJob {
        let place = Place { index: self.index, term: 1 };
        let members = Members { conf: self.opened.log.members(), directory: self.opened.settings.directory.clone() };
        self.opened.machine.begin_snapshot(IDENTITY, place, &members).spread(Spread::default())
    }

    fn written(&self) -> u64 {
        self.opened.snapshots.pieces().written()
    }

    fn digest(&self) -> [u8; 32] {
        self.opened.machine.state().read().digest()
    }
}

fn order(n: u32) -> wire::Order {
    let line = |line: u32| wire::OrderLine {
        line,
        stock_key: Some(wire::StockKey {
            item: format!("I{}", n % 50),
            grade: wire::Grade::New.into(),
            ..Default::default()
        }),
        quantity: 1,
        price: Some(wire::LinePrice { sales_minor: 100, ..Default::default() }),
        ..Default::default()
    };
    wire::Order {
        order_id: format!("O{n}"),
        channel: "web".into(),
        placed_time_ms: 1,
        customer: Some(wire::PartyRef { id: "c-1".into() }),
        ship_to: Some(wire::Place { country_code: "GB".into(), postal_code: "N1".into(), ..Default::default() }),
        currency_code: "GBP".into(),
        lines: vec![line(1), line(2)],
        shortage_policy: wire::ShortagePolicy::Cancel.into(),
        payment_terms: wire::PaymentTerms::OnShipment.into(),
        ..Default::default()
    }
}

/// Snapshot folders, including leftovers.
fn snapshots(folder: &Path) -> BTreeSet<PathBuf> {
    let all = std::fs::read_dir(folder.join("snapshots")).unwrap().map(|entry| entry.unwrap().file_name().into());
    all.filter(|name: &PathBuf| name != Path::new(PIECES)).collect()
}

#[test]
fn a_snapshot_costs_what_changed_and_a_start_leaves_orders_where_they_are() {
    let folder = tempfile::tempdir().unwrap();
    let mut replica = Replica::begin(folder.path(), PIECES_LEVEL);
    replica.place(0..3_000);
    replica.job().write(&replica.opened.snapshots).unwrap();
    let all = replica.written();
    replica.place(3_000..3_010);
    replica.job().write(&replica.opened.snapshots).unwrap();
    let more = replica.written() - all;
    assert!(more * 8 < all, "{more} bytes for ten orders, {all} for 3,000");
    let digest = replica.digest();
    drop(replica);

    let replica = Replica::open(folder.path(), PIECES_LEVEL);
    assert_eq!(replica.digest(), digest);
    let state = replica.opened.machine.state();
    let cold = state.read().cold_chunks();
    assert!(cold >= 3_000 / 128 + 2 * (3_000 / 512), "{cold} chunks are out of memory");
    for n in [0, 1_500, 3_009] {
        let found = state.read().order(&OrderId::new(&format!("O{n}")).unwrap()).unwrap();
        assert_eq!(found.lines.len(), 2);
    }
    assert!(state.read().cold_chunks() < cold, "what is asked for comes back");
    let loaded = state.read().cold_chunks();
    replica.opened.machine.cool();
    assert!(state.read().cold_chunks() > loaded, "and leaves again without a new entry");
    assert_eq!(replica.written(), 0);
}

/// Opens a folder after a crash, and returns its snapshots. Checks that the state matches `digest`, that no snapshot is partial, and that only the
/// pieces of the snapshots and the state remain.
fn look(crashed: &Path, digest: [u8; 32], step: &str) -> BTreeSet<PathBuf> {
    let again = Replica::open(crashed, PIECES_LEVEL);
    assert_eq!(again.digest(), digest, "{step}");
    let pieces = again.opened.snapshots.pieces().standing().pieces;
    drop(again);
    let now = snapshots(crashed);
    assert!(now.iter().all(|name| name.extension().is_none()), "{step}: {now:?}");
    let names = now.iter().filter_map(|name| Place::parse(&name.to_string_lossy()));
    let fresh = Snapshots::open(&crashed.join("snapshots")).unwrap();
    let named: BTreeSet<_> =
        names.flat_map(|place| fresh.needed(place).unwrap().unwrap().names().collect::<Vec<_>>()).collect();
    assert_eq!(pieces, named.len(), "{step}");
    now
}

#[test]
fn a_crash_at_any_step_of_writing_or_removing_loses_nothing_and_leaves_nothing_behind() {
    let folder = tempfile::tempdir().unwrap();
    let mut replica = Replica::begin(folder.path(), PIECES_LEVEL);
    let (mut written, mut removed) = (0, 0);
    for round in 0..4 {
        replica.place(round * 200..round * 200 + 200);
        let (digest, before) = (replica.digest(), snapshots(folder.path()));
        let (manifest, crashes) =
            steps::crashes(folder.path(), || replica.job().write(&replica.opened.snapshots).unwrap());
        written += crashes.len();
        for Crash { step, folder } in crashes {
            let now = look(folder.path(), digest, &step);
            assert!(now.is_superset(&before) && now.len() <= before.len() + 1, "{step}: {now:?}");
        }
        // As the driver does: one older snapshot stays.
        let places = replica.opened.snapshots.list().unwrap();
        let oldest = places.get(1).copied().unwrap_or(manifest.place());
        let (done, crashes) = steps::crashes(folder.path(), || replica.opened.snapshots.remove_before(oldest));
        done.unwrap();
        removed += crashes.len();
        let after = snapshots(folder.path());
        assert!(after.len() <= 2);
        for Crash { step, folder } in crashes {
            assert!(look(folder.path(), digest, &step).is_superset(&after), "{step}");
        }
    }
    assert!(written >= 4 * 8 && removed >= 4, "{written} and {removed} steps");
}

/// Orders with more lines than count as fresh.
fn many_lines() -> impl Iterator<Item = wire::Order> {
    (1_000..1_320).map(order).map(|order| {
        let lines = (1..=250).map(|line| wire::OrderLine { line, ..order.lines[0].clone() }).collect();
        wire::Order { lines, shortage_policy: wire::ShortagePolicy::Backorder.into(), ..order }
    })
}

/// Saves ahead as the driver's tick does, and returns the written bytes.
fn save_ahead(replica: &Replica) -> u64 {
    let before = replica.written();
    let mut ahead = Ahead::begin(replica.opened.snapshots.pieces().clone()).unwrap();
    ahead.tick(&replica.opened.machine.state().read()).unwrap();
    ahead.finish();
    replica.written() - before
}

#[test]
fn records_are_not_saved_ahead_of_whole_snapshots() {
    let folder = tempfile::tempdir().unwrap();
    let mut replica = Replica::begin(folder.path(), PIECES_LEVEL - 1);
    replica.place_all(many_lines());
    assert_eq!(save_ahead(&replica), 0);
    replica.level = PIECES_LEVEL;
    replica.place(0..1);
    assert!(save_ahead(&replica) > 0);
}

#[test]
fn records_saved_ahead_serve_the_next_snapshot_and_a_crash_before_it_leaves_none_behind() {
    let pack_bytes = |folder: &Path| std::fs::metadata(folder.join("snapshots/pieces/0000000000.pack")).unwrap().len();
    let folder = tempfile::tempdir().unwrap();
    let mut replica = Replica::begin(folder.path(), PIECES_LEVEL);
    replica.job().write(&replica.opened.snapshots).unwrap();
    let (sealed, before) = (pack_bytes(folder.path()), replica.written());
    replica.place_all(many_lines());
    let (ahead, digest) = (save_ahead(&replica), replica.digest());
    assert!(ahead > 100_000 && save_ahead(&replica) == 0, "{ahead} bytes");

    let (_, crashes) = steps::crashes(folder.path(), || replica.job().write(&replica.opened.snapshots).unwrap());
    let (first, last) = (&crashes[0], &crashes[crashes.len() - 1]);
    assert!(pack_bytes(first.folder.path()) > sealed + ahead);
    assert_eq!([first, last].map(|Crash { step, folder }| look(folder.path(), digest, step).len()), [1, 2]);
    assert_eq!(pack_bytes(first.folder.path()), sealed);
    let [replayed, opened] = [first, last].map(|crash| Replica::open(crash.folder.path(), PIECES_LEVEL));
    let status = |of: &Replica| of.opened.machine.state().read().order(&OrderId::new("O1000").unwrap()).unwrap();
    assert_eq!(status(&opened), status(&replayed));
    replayed.job().write(&replayed.opened.snapshots).unwrap();
    let (with, without) = (replica.written() - before, replayed.written());
    assert!(with.abs_diff(without) < ahead / 10, "{with} bytes with saving ahead, {without} without");
}

#[test]
fn the_older_snapshot_serves_when_the_newest_lacks_pieces() {
    let folder = tempfile::tempdir().unwrap();
    let mut replica = Replica::begin(folder.path(), PIECES_LEVEL);
    replica.place(0..200);
    let older = replica.job().write(&replica.opened.snapshots).unwrap().place();
    let pack =
        std::fs::File::options().write(true).open(folder.path().join("snapshots/pieces/0000000000.pack")).unwrap();
    let length = pack.metadata().unwrap().len();
    replica.place(200..400);
    replica.job().write(&replica.opened.snapshots).unwrap();
    let digest = replica.digest();
    drop(replica);
    pack.set_len(length).unwrap();
    let again = Replica::open(folder.path(), PIECES_LEVEL);
    assert_eq!((again.opened.snapshot, again.digest()), (older, digest));
}

/// Sends a snapshot as `transport` does. Gives the bytes of pieces that were sent.
fn send(
    from: &Snapshots,
    to: &Snapshots,
    place: Place,
    outbox: &Outbox,
    breaks_after: usize,
) -> Result<usize, StorageFault> {
    let needed = from.needed(place).unwrap().unwrap();
    let lacking: Vec<_> = needed.names().filter(|name| !to.pieces().has(name)).collect();
    let mut partial = to.receive(place, true)?;
    let mut file = |name: &str, bytes: &[u8]| partial.piece(name, 0, bytes, crc32fast::hash(bytes));
    file(MANIFEST, &from.read(place, MANIFEST).unwrap())?;
    file(ROOT, &from.read(place, ROOT).unwrap())?;
    let (mut sent, mut stream) = (0, Vec::new());
    for name in lacking.iter().take(breaks_after) {
        let at = stockmesh_coordinator_core::ColdStore::find(&**from.pieces(), name).unwrap();
        stream.extend(framed(&from.pieces().read(at).unwrap()));
        stockmesh_coordinator_core::ColdStore::free(&**from.pieces(), at);
    }
    for (n, part) in stream.chunks(1_000).enumerate() {
        partial.piece(PIECES, n as u64 * 1_000, part, crc32fast::hash(part))?;
        sent += part.len();
    }
    if breaks_after < lacking.len() {
        return Ok(sent);
    }
    for standing in needed.feeds(&from.read(place, ROOT).unwrap()).unwrap() {
        let mut feed = Vec::new();
        outbox.export(&standing, &mut feed).unwrap();
        partial.piece(&feed_file(&standing.feed.destination), 0, &feed, crc32fast::hash(&feed))?;
    }
    partial.finish_received(place, 1).map(|_| sent)
}

/// Installs a received snapshot, as the driver does.
fn take_over(replica: &Replica, place: Place) {
    let manifest = replica.opened.machine.install(&replica.opened.snapshots, place).unwrap();
    let hard_state = Some(HardState { term: 1, vote: 1, commit: place.index, ..HardState::default() });
    let write = log::Write { snapshot: Some(manifest.metadata()), entries: Vec::new(), hard_state };
    replica.opened.log.write(write, true).unwrap();
}

#[test]
fn a_crash_at_any_step_of_receiving_loses_nothing_and_leaves_nothing_behind() {
    let (folder, other): (TempDir, TempDir) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut replica = Replica::begin(folder.path(), PIECES_LEVEL);
    let late = Replica::open(other.path(), PIECES_LEVEL);
    let mut before = late.digest();
    for round in 0..2 {
        replica.place(round * 150..round * 150 + 150);
        let place = replica.job().write(&replica.opened.snapshots).unwrap().place();
        let (from, outbox, digest) = (&replica.opened.snapshots, replica.opened.machine.outbox(), replica.digest());
        let (sent, crashes) =
            steps::crashes(other.path(), || send(from, &late.opened.snapshots, place, outbox, usize::MAX));
        sent.unwrap();
        assert!(crashes.len() > 10, "{} steps", crashes.len());
        for Crash { step, folder } in crashes {
            // It stands where it stood: the log knows nothing of the snapshot yet.
            let again = Replica::open(folder.path(), PIECES_LEVEL);
            assert_eq!(again.digest(), before, "{step}");
            let to = &again.opened.snapshots;
            if !to.progress(place).unwrap().complete {
                send(from, to, place, outbox, usize::MAX).unwrap();
            }
            take_over(&again, place);
            assert_eq!(again.digest(), digest, "{step}");
            to.remove_before(place).unwrap();
            drop(again);
            assert_eq!(look(folder.path(), digest, &step), BTreeSet::from([place.folder().into()]), "{step}");
        }
        take_over(&late, place);
        before = digest;
    }
}

#[test]
fn another_replica_gets_the_pieces_that_it_lacks_and_its_feeds() {
    let (folder, other): (TempDir, TempDir) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut replica = Replica::begin(folder.path(), PIECES_LEVEL);
    let late = Replica::open(other.path(), PIECES_LEVEL);
    let mut sizes = Vec::new();
    for round in 0..2 {
        replica.place(round * 1_000..round * 1_000 + 1_000 - 900 * round);
        let place = replica.job().write(&replica.opened.snapshots).unwrap().place();
        let (from, to) = (&replica.opened.snapshots, &late.opened.snapshots);
        let outbox = replica.opened.machine.outbox();
        // It breaks off, and goes on with what it has.
        let first = send(from, to, place, outbox, 5).unwrap();
        assert!(!to.progress(place).unwrap().complete);
        let rest = send(from, to, place, outbox, usize::MAX).unwrap();
        sizes.push(first + rest);
        late.opened.machine.install(to, place).unwrap();
        assert_eq!(late.digest(), replica.digest());
        let head = |of: &Replica| of.opened.machine.outbox().head("finance/main").unwrap();
        assert_eq!(head(&late), head(&replica));
        assert!(head(&late).seq >= u64::from(round) * 100);
    }
    assert!(sizes[1] * 3 < sizes[0], "{sizes:?}");
}

#[test]
fn groups_of_an_earlier_level_have_whole_snapshots_and_any_snapshot_gives_a_whole_backup() {
    let folder = tempfile::tempdir().unwrap();
    let mut replica = Replica::begin(folder.path(), PIECES_LEVEL - 1);
    replica.place(0..300);
    let whole = replica.job().write(&replica.opened.snapshots).unwrap();
    assert!(whole.has(STATE_FILE) && !whole.has(ROOT));
    replica.level = PIECES_LEVEL;
    replica.place(300..400);
    let pieces = replica.job().write(&replica.opened.snapshots).unwrap();
    assert!(pieces.has(ROOT) && !pieces.has(STATE_FILE));

    let mut file = Vec::new();
    let outbox = replica.opened.machine.outbox();
    let written = back_up(&replica.opened.snapshots, pieces.place(), outbox, BackupKind::Whole, &mut file).unwrap();
    assert!(written.has(STATE_FILE) && written.place() == pieces.place());
    let mut digest = None;
    let read = backup::read(&mut &file[..], |one, content| {
        if one.name == STATE_FILE {
            digest = Some(crate::chunks::read_state(None, content)?.digest());
        }
        Ok(())
    });
    assert_eq!((read.unwrap(), digest), (written, Some(replica.digest())));
    assert!(snapshots(folder.path()).iter().all(|name| name.extension().is_none()), "nothing of the backup stays");

    let (digest, place) = (replica.digest(), replica.opened.snapshots.list().unwrap());
    assert_eq!(place.len(), 2);
    drop(replica);
    // Without the newer one, the log behind the whole one makes the same state.
    for keep in [2, 1] {
        assert_eq!(Replica::open(folder.path(), PIECES_LEVEL).digest(), digest);
        if keep == 2 {
            let snapshots = Snapshots::open(&folder.path().join("snapshots")).unwrap();
            std::fs::remove_dir_all(folder.path().join("snapshots").join(place[0].folder())).unwrap();
            drop(snapshots);
        }
    }
}

/// Without the entries, the backup would pass its checksums and fail at the restore.
#[test]
fn a_backup_needs_the_entries_that_were_acknowledged_after_its_snapshot() {
    let folder = tempfile::tempdir().unwrap();
    let mut replica = Replica::begin(folder.path(), PIECES_LEVEL);
    // More than one segment of finance's feed.
    replica.place_all((0..100).map(order).map(|mut order| {
        order.lines[0].stock_key.as_mut().unwrap().owner = "o".repeat(32);
        let lines = (1..=1_000).map(|line| wire::OrderLine { line, ..order.lines[0].clone() }).collect();
        wire::Order { lines, ..order }
    }));
    let (snapshots, outbox) = (&replica.opened.snapshots, replica.opened.machine.outbox());
    let pin = outbox.pin();
    let place = replica.job().write(snapshots).unwrap().place();
    let acknowledge_and_back_up = |kind| {
        let last = outbox.head("finance/main").unwrap().seq;
        outbox.acknowledge("finance/main", last, stockmesh_types::LogTime(now_ms())).unwrap();
        back_up(snapshots, place, outbox, kind, &mut std::io::sink())
    };
    let kept = acknowledge_and_back_up(BackupKind::Incremental).unwrap();
    assert!(kept.files.iter().any(|file| file.name == feed_file("finance/main") && file.bytes > 4 << 20), "{kept:?}");
    drop(pin);
    for kind in [BackupKind::Whole, BackupKind::Incremental] {
        let refused = acknowledge_and_back_up(kind).unwrap_err().to_string();
        assert!(refused.contains("entries to finance/main after 0 are no longer kept"), "{refused}");
    }
}
