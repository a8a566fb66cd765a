//! Tests stores of earlier formats. This build opens a format 1 fixture with exactly its contents, even when the migration is interrupted at any
//! point. A store of a later format is refused.
//!
//! The fixture (`fixtures/format-1`) is a node's data folder as the last build of format 1 left it. It has two items, receipts of 40 A and 10 B, and
//! twelve allocations of 3 A: six shipped, one shipped in part, one cancelled, one declined by a unit. Two rights were taken back, one unit was sold
//! at the counter, and two units of B were lost. A program using that build's engine, store and marker wrote the fixture, and synced each group. The
//! files are compressed.

use crate::common;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use common::*;
use stockmesh_node::engine::{FORMAT, OpenError, Opened, open, verify_stopped};
use stockmesh_node::store::{Batch, MarkerFile, SledStore, Store, StoreError};
use stockmesh_node_core::cell::Counters;
use stockmesh_node_core::{Answer, GrantPolicy, Key};
use stockmesh_types::{LogTime, Reason};

/// Entries of the node's feed, and of the coordinator's feed to it.
const ENTRIES: (u64, u64) = (28, 16);

/// The fixture in memory, as it was on the disk.
fn in_memory() -> LossyStore {
    let dir = tempfile::tempdir().unwrap();
    fixture("format-1", dir.path());
    let store = SledStore::open(&dir.path().join("dc-1")).unwrap();
    let memory = LossyStore::default();
    let mut all = Batch::new();
    store
        .scan(&[], &[u8::MAX], &mut |key, value| {
            all.insert(key.to_vec(), Some(value.to_vec()));
            true
        })
        .unwrap();
    memory.write(&all).unwrap();
    memory.sync().unwrap();
    memory
}

fn format_of(store: &impl Store) -> Option<u32> {
    store.get(&Key::Format.encode()).unwrap().map(|bytes| u32::from_be_bytes(bytes.try_into().unwrap()))
}

#[test]
fn a_store_of_format_1_opens_with_exactly_what_was_in_it() {
    let dir = tempfile::tempdir().unwrap();
    fixture("format-1", dir.path());
    let (_, mark) = MarkerFile::open(&dir.path().join("dc-1.marker")).unwrap();
    let store = SledStore::open(&dir.path().join("dc-1")).unwrap();
    assert_eq!(format_of(&store), Some(1));
    let mut engine = ready(&store, mark);
    assert_eq!(format_of(&store), Some(FORMAT));

    let coordinator = Coordinator::default();
    assert_eq!((engine.head().seq, engine.cursor(&coordinator.feed).unwrap().seq), ENTRIES);
    assert_eq!(mark.unwrap().head, engine.head(), "nothing is ahead of its marker");
    let cell = |item| **engine.state().cell(&key(item)).unwrap();
    let a = Counters {
        on_hand: 40 - 19 - 1 - 1,
        damaged: 1,
        granted: 40,
        returned: 2,
        consumed: 19,
        received_total: 40,
        shipped_total: 19,
        sold_total: 1,
        open: 3 * 3 + 2 + 2,
        ..Counters::default()
    };
    assert_eq!(cell("A"), a);
    let b = Counters {
        on_hand: 8,
        granted: 10,
        received_total: 10,
        adjusted_total: -2,
        reported_shortfall: 2,
        ..Counters::default()
    };
    assert_eq!(cell("B"), b);

    // Open work is known by its number and its order, closed work when it is named.
    let open: Vec<_> = engine.state().open_work().map(|(id, work)| (id.log_index, work.left())).collect();
    assert_eq!(open, [(7, 2), (9, 2), (10, 3), (11, 3), (12, 3)]);
    for n in 1..=12 {
        let work = stored_allocation(&store, n).unwrap();
        let (shipped, cancelled) = match n {
            1..=6 => (3, 0),
            7 => (1, 0),
            8 => (0, 3),
            9 => (0, 1),
            _ => (0, 0),
        };
        assert_eq!((work.quantity, work.shipped, work.cancelled, work.number), (3, shipped, cancelled, n), "{n}");
        let by_order = Key::TaskOfOrder(work.order_id.clone(), n).encode();
        assert!(store.get(&by_order).unwrap().is_some(), "{n} is found by its order");
    }

    // Documents and requests are remembered.
    let repeated = engine.handle(&context(Some(stamp(1))), receipt("r-A", "A", 40)).unwrap();
    assert!(matches!(repeated, Answer::StockReceived(_)), "{repeated:?}");
    let reused = engine.handle(&context(Some(stamp(99))), sale("till-1", "A", 1)).unwrap_err();
    assert_eq!(reused.reason, Reason::DocumentIdReused);
    assert!(engine.take_group().unwrap().is_none(), "nothing came of either");
    assert_eq!(verify_stopped(&engine).unwrap().findings, [""; 0]);

    // Work goes on, and the store opens again with it.
    engine.handle(&context(Some(stamp(100))), ship("s-10", 10, 3)).unwrap();
    let group = group(&mut engine).unwrap();
    store.write(&group.batch).unwrap();
    store.sync().unwrap();
    let state = engine.state().clone();
    drop(engine);
    let again = ready(&store, Some(group.mark));
    assert_eq!(again.state(), &state);
    assert_eq!(again.state().cell(&key("A")).unwrap().shipped_total, 22);
    let verified = verify_stopped(&again).unwrap();
    assert_eq!((verified.entries, &verified.findings[..]), (group.mark.head.seq - ENTRIES.0, &[][..]));
    assert_eq!(stored_allocation(&store, 10).unwrap().left(), 0);
    assert!(again.state().meta().time >= LogTime(NOON));
}

/// A store whose machine stops after some writes.
struct Stopping {
    inner: LossyStore,
    writes_left: AtomicUsize,
}

impl Store for Stopping {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.inner.get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: &mut dyn FnMut(&[u8], &[u8]) -> bool) -> Result<(), StoreError> {
        self.inner.scan(from, to, visit)
    }

    fn write(&self, batch: &Batch) -> Result<(), StoreError> {
        let stopped = || StoreError::Damaged("the machine stopped".to_owned());
        let left = self.writes_left.load(Ordering::Relaxed).checked_sub(1).ok_or_else(stopped)?;
        self.writes_left.store(left, Ordering::Relaxed);
        self.inner.write(batch)
    }

    fn sync(&self) -> Result<(), StoreError> {
        self.inner.sync()
    }
}

#[test]
fn a_migration_that_was_interrupted_is_done_again() {
    let whole = in_memory();
    let expected = ready(&whole, marked(&whole));
    let mut interrupted = 0;
    for writes in 0.. {
        let store = in_memory();
        let mark = marked(&store);
        let stopping = Stopping { inner: store.clone(), writes_left: AtomicUsize::new(writes) };
        match open(Arc::new(stopping), identity(), GrantPolicy::default(), mark) {
            Ok(_) => break,
            Err(error) => assert!(error.to_string().contains("the machine stopped"), "{error}"),
        }
        store.crash();
        assert_eq!(format_of(&store), Some(1), "the number comes last");
        assert_eq!(ready(&store, mark).state(), expected.state(), "stopped after {writes} writes");
        assert_eq!(store.0.lock().unwrap().visible, whole.0.lock().unwrap().visible, "stopped after {writes} writes");
        interrupted += 1;
    }
    assert!(interrupted >= 2);
}

fn marked(store: &LossyStore) -> Option<stockmesh_node::store::Mark> {
    let before = LossyStore::default();
    before
        .write(&store.0.lock().unwrap().visible.iter().map(|(key, value)| (key.clone(), Some(value.clone()))).collect())
        .unwrap();
    let (Opened::Ready(engine) | Opened::Recovering(engine, _)) = opened(&before, None);
    Some(stockmesh_node::store::Mark { epoch: 1, head: engine.head() })
}

#[test]
fn a_store_of_a_later_format_is_refused_with_what_to_do() {
    let store = LossyStore::default();
    drop(ready(&store, None));
    let later = FORMAT + 1;
    store.write(&Batch::from([(Key::Format.encode(), Some(later.to_be_bytes().to_vec()))])).unwrap();
    let before = store.0.lock().unwrap().visible.clone();
    let error = open(Arc::new(store.clone()), identity(), GrantPolicy::default(), None).unwrap_err();
    assert!(matches!(error, OpenError::Format { found } if found == later), "{error}");
    let words = format!("format {later}");
    assert!(error.to_string().contains(&words) && error.to_string().contains("use the build that wrote it"), "{error}");
    assert_eq!(store.0.lock().unwrap().visible, before, "it is left as it is");
}
