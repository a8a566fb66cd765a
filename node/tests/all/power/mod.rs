//! Tests power cuts on real stores. Any part of the unsynced writes may have reached the disk. Acknowledged work is always there; other work is there
//! in whole groups, or not at all.

mod machine;
mod replaced;

use std::path::{Path, PathBuf};

use machine::{cut, forget, watch};
use stockmesh_node::engine::{Engine, verify_stopped};
use stockmesh_node::store::{Batch, MAX_VALUE_BYTES, Mark, MarkerFile, SledStore, Store};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{InboundAnnounced, InboundKind, InboundLine};
use stockmesh_types::LogTime;

use crate::common::*;

/// Purchase orders that the node knows.
const ORDERS: u64 = 60;
const LINES: u32 = 250;

fn apply(contents: &mut Contents, batch: &Batch) {
    for (key, value) in batch {
        match value {
            Some(value) => drop(contents.insert(key.clone(), value.clone())),
            None => drop(contents.remove(key)),
        }
    }
}

fn announced(order: u64, revision: u64) -> Fact {
    let line = |line: u32| InboundLine {
        line,
        stock_key: Some(
            (&key(&format!("SHIRT-LONG-SLEEVE-BLUE-{:05}", (order * 97 + u64::from(line)) % 10_000))).into(),
        ),
        quantity: i64::from(line) + i64::try_from(revision).unwrap(),
        cost: Some(stockmesh_proto::common::v1::Money { currency_code: "EUR".into(), minor: 1_299 * i64::from(line) }),
        ..InboundLine::default()
    };
    Fact::InboundAnnounced(InboundAnnounced {
        inbound_id: format!("po/PO-{order}"),
        revision,
        kind: InboundKind::PurchaseOrder.into(),
        reference: format!("PO-{order}"),
        supplier: "ACME".into(),
        lines: (1..=LINES).map(line).collect(),
        ..InboundAnnounced::default()
    })
}

/// A node that is driven as its writer would drive it: groups are written, synced, marked, acknowledged.
struct Node {
    dir: PathBuf,
    store: SledStore,
    marker: MarkerFile,
    engine: Engine,
    /// The store as it was when the last group was acknowledged, and the groups that were written since.
    acknowledged: Contents,
    waiting: Vec<(Batch, Mark)>,
}

impl Node {
    /// Starts in a folder that must hold all acknowledged work, and may hold some of the waiting groups.
    fn start(dir: &Path, acknowledged: Contents, waiting: &[(Batch, Mark)]) -> Self {
        let (marker, mark) = MarkerFile::open(&dir.join("dc-1.marker")).unwrap();
        let store = SledStore::open(&dir.join("dc-1")).unwrap();
        let found = contents(&store).unwrap();
        let mut expected = acknowledged;
        let mut groups = waiting.iter();
        while found != expected {
            let Some((batch, _)) = groups.next() else {
                panic!("{} keys, of which {} are as they were acknowledged", found.len(), same(&found, &expected));
            };
            apply(&mut expected, batch);
        }
        let engine = ready(&store, mark);
        let acknowledged = contents(&store).unwrap();
        Self { dir: dir.to_owned(), store, marker, engine, acknowledged, waiting: Vec::new() }
    }

    fn write(&mut self) {
        let Some(group) = group(&mut self.engine) else { return };
        self.store.write(&group.batch).unwrap();
        self.waiting.push((group.batch, group.mark));
    }

    fn sync(&mut self) {
        self.store.sync().unwrap();
    }

    fn acknowledge(&mut self) {
        let Some((_, mark)) = self.waiting.last() else { return };
        self.marker.write(*mark).unwrap();
        for (batch, _) in self.waiting.drain(..) {
            apply(&mut self.acknowledged, &batch);
        }
    }

    /// The power is cut, and the machine starts again in `to`.
    fn cut(self, to: &Path, numbers: &mut Numbers) -> Self {
        let Self { dir, store, marker, engine, acknowledged, waiting } = self;
        cut(&dir, to, numbers);
        drop((engine, marker));
        store.close().unwrap();
        forget(&dir);
        std::fs::remove_dir_all(dir).unwrap();
        watch(to);
        Self::start(to, acknowledged, &waiting)
    }
}

fn same(found: &Contents, expected: &Contents) -> usize {
    expected.iter().filter(|(key, value)| found.get(*key) == Some(value)).count()
}

fn number(variable: &str, otherwise: u64) -> u64 {
    std::env::var(variable).map_or(otherwise, |text| text.parse().expect("a number"))
}

#[test]
fn nothing_acknowledged_is_lost_when_the_power_is_cut() {
    let dir = tempfile::tempdir().unwrap();
    let (cuts, seed) = (number("STOCKMESH_POWER_CUTS", 12), number("STOCKMESH_SEED", 7));
    let mut numbers = Numbers(seed);
    let place = |n: u64| dir.path().join(format!("life-{n}"));
    std::fs::create_dir(place(0)).unwrap();
    watch(&place(0));
    let mut node = Node::start(&place(0), Contents::new(), &[]);
    let mut coordinator = Coordinator::default();
    coordinator.range("A");
    let (mut revision, mut documents, mut groups) = (0, 0, 0);
    for life in 1..=cuts {
        for _ in 0..=numbers.below(12) {
            for _ in 0..=numbers.below(6) {
                revision += 1;
                coordinator.say(announced(numbers.below(ORDERS), revision));
            }
            let now = LogTime(NOON);
            node.engine.follow(now, now.date(), &coordinator.feed.clone(), &coordinator.entries).unwrap();
            documents += 1;
            let received = receipt(&format!("r-{documents}"), "A", 5);
            node.engine.handle(&context(Some(stamp(documents))), received).unwrap();
            node.write();
            groups += 1;
            if numbers.below(3) > 0 {
                node.sync();
                if numbers.below(4) > 0 {
                    node.acknowledge();
                }
            }
        }
        node = node.cut(&place(life), &mut numbers);
        // The link resumes behind what the node has.
        let cursor = node.engine.cursor(&coordinator.feed).unwrap();
        coordinator.entries.retain(|entry| entry.seq > cursor.seq);
        let blobs = std::fs::read_dir(node.dir.join("dc-1/blobs")).unwrap().count();
        assert_eq!(blobs, 0, "seed {seed}, cut {life}: the engine has files that are never synced");
    }
    assert_eq!(verify_stopped(&node.engine).unwrap().findings, [""; 0]);
    println!("seed {seed}: {cuts} power cuts in {groups} groups, nothing acknowledged was lost");
}

/// The engine overwrites replaced data. This test writes enough between two syncs to trigger that.
#[test]
fn what_was_synced_stays_until_its_replacement_is_synced() {
    let dir = tempfile::tempdir().unwrap();
    let (data, after) = (dir.path().join("data"), dir.path().join("after"));
    std::fs::create_dir(&data).unwrap();
    watch(&data);
    let store = SledStore::open(&data).unwrap();
    let mut numbers = Numbers(number("STOCKMESH_SEED", 7));
    let (mut synced, mut written) = (Contents::new(), Vec::new());
    for round in 0..6_u64 {
        for n in 0..700 {
            let value = [round, n].map(u64::to_be_bytes).concat().repeat(1_280);
            let batch = Batch::from([(numbers.below(200).to_be_bytes().to_vec(), Some(value))]);
            store.write(&batch).unwrap();
            written.push(batch);
        }
        cut(&data, &after, &mut numbers);
        let cut_store = SledStore::open(&after).unwrap();
        let found = contents(&cut_store).unwrap();
        cut_store.close().unwrap();
        let mut expected = synced.clone();
        let whole = found == expected
            || written.iter().any(|batch| {
                apply(&mut expected, batch);
                found == expected
            });
        assert!(whole, "round {round}: {} keys of {} are as they were synced", same(&found, &synced), synced.len());
        store.sync().unwrap();
        written.drain(..).for_each(|batch| apply(&mut synced, &batch));
    }
}

/// Uses the longest values, and removes most of them so that neighbouring pages merge.
#[test]
fn no_page_becomes_a_file_that_is_never_synced() {
    let dir = tempfile::tempdir().unwrap();
    let store = SledStore::open(dir.path()).unwrap();
    let mut numbers = Numbers(number("STOCKMESH_SEED", 7));
    for _ in 0..60 {
        let (from, remove) = (numbers.below(300), numbers.below(2) == 0);
        let keys = (from..from + 20).filter(|_| !remove || numbers.below(5) > 0).collect::<Vec<_>>();
        let value = (!remove).then(|| vec![from as u8; MAX_VALUE_BYTES]);
        store.write(&keys.iter().map(|key| (key.to_be_bytes().to_vec(), value.clone())).collect()).unwrap();
        assert_eq!(std::fs::read_dir(dir.path().join("blobs")).unwrap().count(), 0);
    }
}
