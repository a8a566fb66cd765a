//! Tests damage to a store's files on a real disk: a full disk, truncated files, flipped bits, an unfinished snapshot.
//!
//! For any damage, a store opens with exactly the acknowledged work, or is refused or RECOVERING with a stated reason. It never opens with
//! different stock, or with less than was acknowledged.

use crate::common;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use common::*;
use stockmesh_node::actor::start;
use stockmesh_node::backup::folder::{Folder, bytes_of};
use stockmesh_node::backup::rewrite::enlarge_segments;
use stockmesh_node::engine::{Engine, Opened, open, verify_stopped};
use stockmesh_node::store::segments::{SMALL_SEGMENT_BYTES, segment_bytes};
use stockmesh_node::store::{Mark, MarkerFile, SledStore, Store, space};
use stockmesh_node::writer::{self, Parts};
use stockmesh_node_core::{GrantPolicy, NodeState};
use stockmesh_types::{LogTime, Principal, Reason};

/// Groups of work in the store that is damaged.
const ROUNDS: u64 = 24;
/// Number of truncations, and of flips, tried on each file.
const CASES: usize = 100;

fn copy_dir(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap().map(Result::unwrap) {
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy_dir(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).unwrap();
        }
    }
}

fn files_below(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(dir).unwrap().map(Result::unwrap) {
        if entry.file_type().unwrap().is_dir() {
            found.extend(files_below(&entry.path()));
        } else {
            found.push(entry.path());
        }
    }
    found.sort();
    found
}

/// Runs groups of work in sequence. Each group is written, synced and acknowledged.
fn history(store: &SledStore, marker: &mut MarkerFile, coordinator: &mut Coordinator) -> Engine {
    let mut engine = ready(store, None);
    for round in 0..ROUNDS {
        if round == 0 {
            coordinator.range("A");
        } else {
            coordinator.open(round, "A", 3);
        }
        let now = LogTime(NOON);
        engine.follow(now, now.date(), &coordinator.feed.clone(), &coordinator.entries).unwrap();
        for n in 0..4 {
            let n = 100 * round + n;
            engine.handle(&context(Some(stamp(n))), receipt(&format!("r-{n}"), "A", 5)).unwrap();
        }
        if round > 0 {
            engine.handle(&context(Some(stamp(100 * round + 50))), ship(&format!("s-{round}"), round, 2)).unwrap();
        }
        let group = group(&mut engine).unwrap();
        store.write(&group.batch).unwrap();
        store.sync().unwrap();
        marker.write(group.mark).unwrap();
    }
    engine
}

/// Result of opening a store.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    /// The store has all acknowledged work.
    Whole,
    /// The store knows that it is behind.
    Recovering,
    /// In words.
    Refused,
    /// The store opened with content that differs from the acknowledged work.
    Wrong(String),
}

fn outcome(dir: &Path, mark: Option<Mark>, wanted: &Contents, state: &NodeState) -> Outcome {
    // The engine panics at some of what it finds: that ends the process, in words.
    let tried = catch_unwind(AssertUnwindSafe(|| {
        let store = match SledStore::open(dir) {
            Ok(store) => store,
            Err(error) => return refused(&error.to_string()),
        };
        let opened = open(Arc::new(store.clone()), identity(), GrantPolicy::default(), mark);
        match opened {
            Err(error) => refused(&error.to_string()),
            Ok(Opened::Recovering(..)) => Outcome::Recovering,
            Ok(Opened::Ready(engine)) => match contents(&store) {
                // Not read at the start; whoever reads it gets the fault.
                Err(error) => refused(&error.to_string()),
                Ok(found) if engine.state() != state => {
                    Outcome::Wrong(format!("other stock; {} of {} keys", found.len(), wanted.len()))
                }
                Ok(found) if found != *wanted => Outcome::Wrong(format!("{} of {} keys", found.len(), wanted.len())),
                Ok(_) => Outcome::Whole,
            },
        }
    }));
    tried.unwrap_or(Outcome::Refused)
}

fn refused(message: &str) -> Outcome {
    if message.len() < 20 { Outcome::Wrong(format!("refused without words: {message:?}")) } else { Outcome::Refused }
}

#[test]
fn a_damaged_file_is_noticed_or_does_no_harm() {
    let dir = tempfile::tempdir().unwrap();
    let original = dir.path().join("original");
    let (expected, wanted) = {
        let store = SledStore::open(&original.join("dc-1")).unwrap();
        let (mut marker, _) = MarkerFile::open(&original.join("dc-1.marker")).unwrap();
        let engine = history(&store, &mut marker, &mut Coordinator::default());
        (engine.state().clone(), contents(&store).unwrap())
    };
    let files = files_below(&original);
    let names: Vec<_> = files.iter().map(|path| path.strip_prefix(&original).unwrap().to_str().unwrap()).collect();
    assert!(["dc-1/db", "dc-1/conf", "dc-1.marker"].iter().all(|name| names.contains(name)), "{names:?}");
    let seed = std::env::var("STOCKMESH_SEED").ok().and_then(|text| text.parse().ok()).unwrap_or(7);
    let mut numbers = Numbers(seed);
    let mut outcomes: BTreeMap<Outcome, usize> = BTreeMap::new();
    let mut wrong = Vec::new();
    for file in &files {
        let name = file.strip_prefix(&original).unwrap();
        let length = std::fs::metadata(file).unwrap().len();
        // Most of the engine's file is room for more: damage goes to where something is.
        let bytes = std::fs::read(file).unwrap();
        let used = bytes.iter().rposition(|byte| *byte != 0).map_or(length, |last| last as u64 + 1).max(1);
        for case in 0..2 * CASES {
            let at = numbers.below(used);
            let damaged = dir.path().join("damaged");
            copy_dir(&original, &damaged);
            let what = if case % 2 == 0 {
                std::fs::File::options().write(true).open(damaged.join(name)).unwrap().set_len(at).unwrap();
                format!("{} cut at {at} of {used}", name.display())
            } else {
                let mut flipped = bytes.clone();
                flipped[usize::try_from(at).unwrap()] ^= 1 << numbers.below(8);
                std::fs::write(damaged.join(name), flipped).unwrap();
                format!("{} flipped at {at} of {used}", name.display())
            };
            let (_, mark) = MarkerFile::open(&damaged.join("dc-1.marker")).unwrap();
            let outcome = outcome(&damaged.join("dc-1"), mark, &wanted, &expected);
            if let Outcome::Wrong(how) = &outcome {
                wrong.push(format!("{what}: {how}"));
            }
            *outcomes.entry(outcome).or_default() += 1;
            std::fs::remove_dir_all(&damaged).unwrap();
        }
    }
    println!("seed {seed}: {outcomes:?}");
    assert_eq!(wrong, [""; 0], "seed {seed}");
    assert!(outcomes.keys().len() >= 2, "damage did something: {outcomes:?}");
}

/// A small disk; `None`, with the reason printed, if it can't be created.
struct SmallDisk(PathBuf, #[allow(dead_code, reason = "removed when it is dropped")] tempfile::TempDir);

impl SmallDisk {
    fn mount(mebibytes: u64) -> Option<Self> {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("disk");
        std::fs::create_dir(&path).unwrap();
        let size = format!("size={mebibytes}m");
        let mounted = Command::new("mount").args(["-t", "tmpfs", "-o", &size, "tmpfs"]).arg(&path).output();
        match mounted {
            Ok(output) if output.status.success() => Some(Self(path, dir)),
            Ok(output) => {
                println!("skipped: no small disk can be mounted: {}", String::from_utf8_lossy(&output.stderr).trim());
                None
            }
            Err(error) => {
                println!("skipped: no small disk can be mounted: {error}");
                None
            }
        }
    }

    /// Fills the disk until `leave` bytes are free.
    fn fill(&self, leave: u64) -> PathBuf {
        let filler = self.0.join("filler");
        let room = space::disk(self.0.clone())().unwrap();
        let bytes = usize::try_from(room.saturating_sub(leave)).unwrap();
        // The last of it may not fit: the disk counts in pages.
        let mut length = bytes;
        while std::fs::write(&filler, vec![1; length]).is_err() {
            length = length.saturating_sub(4096);
        }
        filler
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let unmounted = Command::new("umount").arg("-l").arg(&self.0).status();
        assert!(unmounted.is_ok_and(|status| status.success()), "{} stays mounted", self.0.display());
    }
}

#[test]
fn a_full_disk_is_said_and_what_was_acknowledged_is_there_when_it_has_room_again() {
    let Some(disk) = SmallDisk::mount(96) else { return };
    let (store_dir, marker_path) = (disk.0.join("dc-1"), disk.0.join("dc-1.marker"));
    let faults: Arc<Mutex<Vec<String>>> = Arc::default();
    // The second half of the test: somebody else fills the disk between a look at it and a write.
    let blind = Arc::new(AtomicBool::new(false));
    let (acknowledged, writing) = actix_rt::System::new().block_on(async {
        let store = SledStore::open(&store_dir).unwrap();
        let (marker, mark) = MarkerFile::open(&marker_path).unwrap();
        let engine = ready(&store, mark);
        let (heard, blinded) = (Arc::clone(&faults), Arc::clone(&blind));
        let look = space::disk(disk.0.clone());
        let parts = Parts {
            name: "dc-1".into(),
            opened: Opened::Ready(Box::new(engine)),
            store: Arc::new(store),
            marker,
            gauge: Box::new(move || if blinded.load(Ordering::Relaxed) { Ok(u64::MAX) } else { look() }),
            clock: Box::new(|| LogTime(NOON)),
            peers: Vec::new(),
            keep_ms: 0,
            on_fault: Arc::new(move |error| heard.lock().unwrap().push(error.to_string())),
        };
        let (writer, tail, writing) = writer::spawn(parts);
        let node = start(&actix::Arbiter::current(), writer, tail);
        let mut coordinator = Coordinator::default();
        coordinator.range("A");
        node.follow(coordinator.feed.clone(), coordinator.entries.clone()).await.unwrap();
        let receive = |n| node.command(Principal::insecure(), Some(stamp(n)), receipt(&format!("r-{n}"), "A", 1));
        let mut acknowledged = 0;
        for n in 0..100 {
            receive(n).await.unwrap();
            acknowledged += 1;
        }
        // Nearly full: it only reads, and says so; with room again it writes again.
        let filler = disk.fill(40 * 1024 * 1024);
        let mut n = 100;
        let refused = loop {
            // The first ones may come before the next look at the disk.
            match receive(n).await {
                Ok(_) => acknowledged += 1,
                Err(reject) => break reject,
            }
            n += 1;
            assert!(n < 120, "a nearly full disk is not noticed");
        };
        assert_eq!(refused.reason, Reason::ReadOnly, "{refused}");
        let shown = node.read(|view| Ok(view.state.cell(&key("A")).unwrap().on_hand)).await;
        assert_eq!(shown.unwrap(), acknowledged);
        std::fs::remove_file(filler).unwrap();
        receive(n).await.unwrap();
        acknowledged += 1;
        // Full between two looks: the write fails, nobody is told yes, and the node stops for good.
        blind.store(true, Ordering::Relaxed);
        disk.fill(0);
        let refused = loop {
            n += 1;
            match receive(n).await {
                Ok(_) => acknowledged += 1,
                Err(reject) => break reject,
            }
        };
        assert_eq!(refused.reason, Reason::ShuttingDown, "{refused}");
        (acknowledged, writing)
    });
    // Callers may hear of the end before the fault is reported; it is once the writer has ended.
    writing.join().unwrap();
    let told = faults.lock().unwrap().join("; ");
    assert!(told.contains("No space left") || told.contains("os error 28"), "{told}");
    // On the full disk it opens or says why not; afterwards it is all there.
    match SledStore::open(&store_dir) {
        Ok(_) => {}
        Err(error) => assert!(error.to_string().len() > 20, "{error}"),
    }
    std::fs::remove_file(disk.0.join("filler")).unwrap();
    let store = SledStore::open(&store_dir).unwrap();
    let (_, mark) = MarkerFile::open(&marker_path).unwrap();
    let engine = ready(&store, mark);
    let on_hand = engine.state().cell(&key("A")).unwrap().on_hand;
    // The last one was written and not acknowledged: it may be there, as a whole.
    assert!(on_hand == acknowledged || on_hand == acknowledged + 1, "{on_hand} units, {acknowledged} acknowledged");
    assert_eq!(verify_stopped(&engine).unwrap().findings, [""; 0]);
    assert!(bytes_of(&store_dir) > 0);
}

#[test]
fn a_store_whose_copy_has_no_room_is_served_as_it_is() {
    let Some(disk) = SmallDisk::mount(96) else { return };
    fixture("format-2", &disk.0);
    let folder = Folder::new(&disk.0, &identity().node);
    enlarge_segments(&folder).unwrap();
    assert_eq!(segment_bytes(&folder.store).unwrap(), SMALL_SEGMENT_BYTES);
    let (_, mark) = MarkerFile::open(&folder.marker).unwrap();
    let engine = ready(&SledStore::open(&folder.store).unwrap(), mark);
    assert_eq!(verify_stopped(&engine).unwrap().findings, [""; 0]);
}
