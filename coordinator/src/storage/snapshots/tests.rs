//! Tests snapshots in real folders: complete or absent, damaged, received in parts, held, removed.

use super::*;

fn manifest(index: u64, term: u64) -> Manifest {
    Manifest {
        format: super::super::identity::FORMAT,
        group: 1,
        incarnation: 1,
        index,
        term,
        voters: vec![1, 2, 3],
        learners: vec![],
        voters_outgoing: vec![],
        learners_next: vec![],
        directory: vec![],
        files: vec![],
    }
}

fn take(snapshots: &Snapshots, index: u64, term: u64) -> Manifest {
    let mut partial = snapshots.begin("taken").unwrap();
    partial
        .add("orders-0", |out| out.write_all(b"some orders").map_err(StorageFault::io("x", Path::new("x"))))
        .unwrap();
    partial.add("empty", |_| Ok(())).unwrap();
    partial.finish(manifest(index, term)).unwrap()
}

#[test]
fn a_snapshot_is_there_whole_or_not_at_all() {
    let folder = tempfile::tempdir().unwrap();
    let snapshots = Snapshots::open(folder.path()).unwrap();
    let mut half = snapshots.begin("taken").unwrap();
    half.add("orders-0", |out| out.write_all(b"half").map_err(StorageFault::io("x", Path::new("x")))).unwrap();
    assert_eq!(snapshots.list().unwrap(), vec![]);
    std::mem::forget(half); // a crash
    let snapshots = Snapshots::open(folder.path()).unwrap();
    take(&snapshots, 10, 2);
    take(&snapshots, 9, 3);
    assert_eq!(snapshots.list().unwrap(), vec![Place { index: 10, term: 2 }, Place { index: 9, term: 3 }]);
    assert_eq!(snapshots.read(Place { index: 10, term: 2 }, "orders-0").unwrap(), b"some orders");
    snapshots.remove_before(Place { index: 10, term: 2 }).unwrap();
    assert_eq!(snapshots.list().unwrap().len(), 1);
}

#[test]
fn every_flipped_byte_is_noticed() {
    let folder = tempfile::tempdir().unwrap();
    let snapshots = Snapshots::open(folder.path()).unwrap();
    let place = take(&snapshots, 10, 2).place();
    for name in ["orders-0", MANIFEST] {
        let path = snapshots.path(place).join(name);
        let good = fs::read(&path).unwrap();
        for at in 0..good.len() - 1 {
            let mut bad = good.clone();
            bad[at] ^= 1;
            fs::write(&path, &bad).unwrap();
            assert!(snapshots.verify(place).is_err(), "{name} at {at}");
        }
        fs::write(&path, &good).unwrap();
    }
    snapshots.verify(place).unwrap();
}

#[test]
fn pieces_make_the_same_snapshot() {
    let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (from, to) = (Snapshots::open(from.path()).unwrap(), Snapshots::open(to.path()).unwrap());
    let sent = take(&from, 10, 2);
    let mut partial = to.receive(sent.place(), false).unwrap();
    for name in [MANIFEST, "orders-0", "empty"] {
        let content = from.read(sent.place(), name).unwrap();
        partial.piece(name, 0, b"", 0).unwrap();
        for (n, piece) in content.chunks(4).enumerate() {
            partial.piece(name, n as u64 * 4, piece, crc32fast::hash(piece)).unwrap();
        }
    }
    assert!(partial.piece("orders-0", 3, b"x", crc32fast::hash(b"x")).is_err(), "a piece twice");
    assert!(partial.piece("orders-0", 11, b"x", 1).is_err(), "a damaged piece");
    for name in ["../x", "", ".hidden", "a/b"] {
        assert!(partial.piece(name, 0, b"", 0).is_err(), "{name:?}");
    }
    assert_eq!(partial.finish_received(sent.place(), 1).unwrap(), sent);
    assert_eq!(to.verify(sent.place()).unwrap(), sent);
}

#[test]
fn a_broken_transfer_goes_on_where_it_stopped() {
    let (from, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let from = Snapshots::open(from.path()).unwrap();
    let sent = take(&from, 10, 2);
    let to = Snapshots::open(folder.path()).unwrap();
    let (manifest, orders) = (from.read(sent.place(), MANIFEST).unwrap(), from.read(sent.place(), "orders-0").unwrap());
    let piece = |partial: &mut Partial, name: &str, offset: usize, data: &[u8]| {
        partial.piece(name, offset as u64, data, crc32fast::hash(data))
    };
    let mut partial = to.receive(sent.place(), true).unwrap();
    piece(&mut partial, MANIFEST, 0, &manifest).unwrap();
    piece(&mut partial, "orders-0", 0, &orders[..4]).unwrap();
    drop(partial);
    // Over a restart of the process as well.
    let to = Snapshots::open(folder.path()).unwrap();
    let there = to.progress(sent.place()).unwrap();
    let expected = vec![(MANIFEST.to_owned(), manifest.len() as u64), ("orders-0".to_owned(), 4)];
    assert_eq!(there, Progress { complete: false, files: expected });
    let mut partial = to.receive(sent.place(), true).unwrap();
    piece(&mut partial, "orders-0", 4, &orders[4..]).unwrap();
    piece(&mut partial, "empty", 0, b"").unwrap();
    assert_eq!(partial.finish_received(sent.place(), 1).unwrap(), sent);
    assert!(to.progress(sent.place()).unwrap().complete);

    // Damage on the way is found at the end, and nothing of it is kept.
    let other = take(&from, 11, 2);
    let mut partial = to.receive(other.place(), true).unwrap();
    piece(&mut partial, MANIFEST, 0, &from.read(other.place(), MANIFEST).unwrap()).unwrap();
    piece(&mut partial, "orders-0", 0, b"some others").unwrap();
    piece(&mut partial, "empty", 0, b"").unwrap();
    assert!(partial.finish_received(other.place(), 1).is_err());
    assert_eq!(to.progress(other.place()).unwrap(), Progress::default());
}

#[test]
fn what_came_of_a_snapshot_that_nobody_needs_any_more_goes_with_the_older_ones() {
    let (from, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (from, to) = (Snapshots::open(from.path()).unwrap(), Snapshots::open(folder.path()).unwrap());
    let receive = |index: u64| {
        let sent = take(&from, index, 2).place();
        let manifest = from.read(sent, MANIFEST).unwrap();
        let mut partial = to.receive(sent, true).unwrap();
        partial.piece(MANIFEST, 0, &manifest, crc32fast::hash(&manifest)).unwrap();
        sent
    };
    let first = receive(10);
    let own = take(&to, 15, 2).place();
    to.remove_before(own).unwrap();
    assert_eq!(to.progress(first).unwrap(), Progress::default());
    let next = receive(20);
    to.remove_before(own).unwrap();
    assert_eq!(to.progress(next).unwrap().files.len(), 1, "it may still come");
    assert_eq!(to.list().unwrap(), [own]);
}

#[test]
fn a_snapshot_that_is_being_sent_is_not_removed() {
    let folder = tempfile::tempdir().unwrap();
    let snapshots = Snapshots::open(folder.path()).unwrap();
    let (old, new) = (take(&snapshots, 10, 2).place(), take(&snapshots, 20, 2).place());
    let hold = snapshots.hold(old);
    snapshots.remove_before(new).unwrap();
    assert_eq!(snapshots.list().unwrap(), vec![new, old]);
    drop(hold);
    snapshots.remove_before(new).unwrap();
    assert_eq!(snapshots.list().unwrap(), vec![new]);
}
