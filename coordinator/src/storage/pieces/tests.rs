//! Tests pieces on real files: kept once, found again, moved, removed, torn.

mod lists;

use std::collections::BTreeSet;

use super::*;

fn names(folder: &Path) -> BTreeSet<String> {
    std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

fn piece(n: u32) -> Vec<u8> {
    n.to_be_bytes().repeat(25)
}

fn name(n: u32) -> PieceName {
    Sha256::digest(piece(n)).into()
}

fn put(pieces: &Pieces, range: std::ops::Range<u32>) -> Vec<u64> {
    range.map(|n| pieces.put(&piece(n)).unwrap().place).collect()
}

#[test]
fn a_piece_is_kept_once_for_as_long_as_somebody_needs_it() {
    let folder = tempfile::tempdir().unwrap();
    let pieces = Pieces::with_packs_of(folder.path(), 1_000).unwrap();
    let first = pieces.put(&piece(7)).unwrap();
    assert_eq!(first.name, name(7));
    assert_eq!(pieces.put(&piece(7)).unwrap(), first, "the same bytes have the same place");
    assert_eq!(pieces.written(), 100);
    assert_eq!(pieces.find(&name(7)), Some(first.place));
    assert_eq!(pieces.find(&name(8)), None);
    let others = put(&pieces, 10..40);
    assert_eq!(pieces.standing().pieces, 31);
    for _ in 0..2 {
        pieces.free(first.place);
        assert_eq!(pieces.get(first.place), piece(7));
    }
    pieces.free(first.place);
    assert!(!pieces.has(&name(7)));
    // Packs are removed once they are sealed and empty, after the next seal.
    let before = names(folder.path()).len();
    others.iter().for_each(|place| pieces.free(*place));
    assert_eq!(names(folder.path()).len(), before);
    pieces.seal().unwrap();
    pieces.seal().unwrap();
    assert!(names(folder.path()).len() <= 1, "but for the one that is written to");
    let PiecesStanding { pieces: count, live_bytes, .. } = pieces.standing();
    assert_eq!((count, live_bytes), (0, 0));
}

/// The kernel reports a failed write to only one sync, which may be another thread's.
#[test]
fn no_seal_follows_a_failed_sync() {
    for fails_in_a_seal in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let pieces = Pieces::open(folder.path()).unwrap();
        put(&pieces, 0..3);
        pieces.check().unwrap();
        let swap = |file| std::mem::replace(&mut lock(&pieces.writing).open[0].1.file, file);
        // A pipe can't be synced.
        let pipe = std::os::fd::OwnedFd::from(std::io::pipe().unwrap().1);
        let pack = swap(std::fs::File::from(pipe).into());
        let failure = if fails_in_a_seal { pieces.seal() } else { pieces.sync_beyond(0).map(drop) }.unwrap_err();
        swap(pack);
        for refusal in [pieces.seal(), pieces.check()].map(|result| result.unwrap_err().to_string()) {
            assert!(refusal.contains("pieces may be lost") && refusal.contains(&failure.to_string()), "{refusal}");
        }
    }
}

#[test]
fn pieces_of_one_write_are_stored_once_each_or_not_at_all() {
    let folder = tempfile::tempdir().unwrap();
    let pieces = Pieces::with_packs_of(folder.path(), 300).unwrap();
    let mut places = put(&pieces, 1..2);
    let numbers = [2, 1, 3, 2];
    for (stored, n) in pieces.put_all(&numbers.map(piece), Reads::Seldom).unwrap().into_iter().zip(numbers) {
        assert_eq!((stored.name, pieces.get(stored.place)), (name(n), piece(n)));
        places.push(stored.place);
    }
    assert_eq!(pieces.written(), 300);
    pieces.seal().unwrap();
    let again = Pieces::open(folder.path()).unwrap();
    assert_eq!(numbers.map(|n| again.get(again.find(&name(n)).unwrap())), numbers.map(piece));

    // The next pack can't be made.
    std::fs::create_dir(folder.path().join(pack::file_name(1))).unwrap();
    assert_eq!(pieces.put_all(&[1, 4].map(piece), Reads::Often), None);
    let left = places.into_iter().map(|place| {
        pieces.free(place);
        pieces.standing().pieces
    });
    assert_eq!(left.collect::<Vec<_>>(), [3, 3, 2, 1, 0], "each piece goes with its last use");
}

#[test]
fn whenever_the_process_ends_sealed_pieces_are_there_and_nothing_else_stays() {
    let folder = tempfile::tempdir().unwrap();
    let pieces = Pieces::with_packs_of(folder.path(), 1_500).unwrap();
    // Snapshots of 30 pieces each; each drops the first 10 of the one before.
    let (mut sealed, mut held): (Vec<u32>, Vec<(u32, u64)>) = (Vec::new(), Vec::new());
    let look = |crashed: tempfile::TempDir, sealed: &[u32], at: &str| {
        let again = Pieces::with_packs_of(crashed.path(), 1_500).unwrap();
        let places: Vec<u64> = sealed.iter().map(|n| again.find(&name(*n)).expect(at)).collect();
        again.sweep().unwrap();
        assert!(places.iter().zip(sealed).all(|(place, n)| again.read(*place).unwrap() == piece(*n)), "{at}");
        assert_eq!(again.standing().pieces, sealed.len(), "{at}");
        assert_eq!(names(crashed.path()).len(), again.standing().packs, "{at}");
        Pieces::with_packs_of(crashed.path(), 1_500).unwrap().sweep().unwrap();
        assert!(names(crashed.path()).len() <= 1, "{at}: nobody needs anything");
    };
    let check = |sealed: &[u32], at: &str| look(steps::copy(folder.path()), sealed, at);
    let (mut moved, mut removed) = (0, 0);
    for round in 0..8 {
        for n in round * 20..round * 20 + 30 {
            held.push((n, pieces.put(&piece(n)).unwrap().place));
            if n % 5 == 0 {
                check(&sealed, "while it is written");
            }
        }
        moved += pieces.tidy(&mut || check(&sealed, "while pieces are moved")).unwrap();
        check(&sealed, "before it is sealed");
        let (done, crashes) = steps::crashes(folder.path(), || pieces.seal());
        done.unwrap();
        removed += crashes.iter().filter(|crash| crash.step.contains("removed")).count();
        crashes.into_iter().for_each(|steps::Crash { step, folder }| look(folder, &sealed, &step));
        let now: Vec<u32> = (round * 20..round * 20 + 30).collect();
        check(&now, "once it is sealed");
        // The one before is removed.
        held.retain(|(n, place)| {
            let needed = now.contains(n);
            if !needed {
                pieces.free(*place);
            }
            needed
        });
        // Pieces that both had were held twice.
        let mut once = BTreeSet::new();
        held.retain(|(n, place)| {
            let first = once.insert(*n);
            if !first {
                pieces.free(*place);
            }
            first
        });
        sealed = now;
        check(&sealed, "the one before is removed");
    }
    assert!(moved > 0 && removed > 0, "no pack was worth emptying");
    assert_eq!(pieces.standing().pieces, 30);
    let PiecesStanding { live_bytes, bytes, .. } = pieces.standing();
    assert!(live_bytes == 3_000 && bytes < 3 * live_bytes, "{live_bytes} of {bytes} are needed");
}

#[test]
fn a_start_keeps_one_copy_of_a_piece_and_gives_each_unused_place_to_one_new_piece() {
    let folder = tempfile::tempdir().unwrap();
    let pieces = Pieces::with_packs_of(folder.path(), 1_000).unwrap();
    put(&pieces, 0..10);
    pieces.seal().unwrap();
    // As after a crash that follows the move of a whole pack.
    std::fs::copy(folder.path().join(pack::file_name(0)), folder.path().join(pack::file_name(1))).unwrap();
    let again = Pieces::with_packs_of(folder.path(), 1_000).unwrap();
    let mut places = Vec::from([0, 1, 2, 9, 0].map(|n| again.find(&name(n)).unwrap()));
    assert_eq!(places.pop(), Some(places[0]));
    again.sweep().unwrap();
    assert_eq!((again.standing().pieces, names(folder.path()).len()), (4, 1));
    assert!((0..10).filter(|n| again.has(&name(*n))).eq([0, 1, 2, 9]));
    places.extend(put(&again, 20..40));
    assert!(places.iter().map(|place| again.get(*place)).eq([0, 1, 2, 9].into_iter().chain(20..40).map(piece)));
    assert_eq!(places.iter().max(), Some(&23));
}

/// The newest snapshot may turn out to be damaged after some of its pieces were found.
#[test]
fn a_piece_that_is_freed_during_a_start_stays_for_an_older_snapshot() {
    let folder = tempfile::tempdir().unwrap();
    let pieces = Pieces::with_packs_of(folder.path(), 100).unwrap();
    put(&pieces, 0..2);
    pieces.seal().unwrap();
    let again = Pieces::with_packs_of(folder.path(), 100).unwrap();
    again.free(again.find(&name(0)).unwrap());
    let places = [0, 1].map(|n| again.find(&name(n)).unwrap());
    again.sweep().unwrap();
    assert_eq!(places.map(|place| again.get(place)), [0, 1].map(piece));
}

#[test]
fn snapshots_share_packs_until_they_are_full_over_restarts_too() {
    let folder = tempfile::tempdir().unwrap();
    let mut held = Vec::new();
    for round in 0..20 {
        let pieces = Pieces::with_packs_of(folder.path(), 10_000).unwrap();
        held = (0..round * 2).map(|n| pieces.find(&name(n)).unwrap()).collect();
        pieces.sweep().unwrap();
        for n in round * 2..round * 2 + 2 {
            held.extend(put(&pieces, n..n + 1));
            pieces.seal().unwrap();
        }
    }
    assert_eq!((held.len(), names(folder.path()).len()), (40, 1));
}

#[test]
fn every_flipped_byte_of_a_piece_is_found_and_a_cut_pack_is_none() {
    let folder = tempfile::tempdir().unwrap();
    let pieces = Pieces::open(folder.path()).unwrap();
    let places = put(&pieces, 0..3);
    pieces.seal().unwrap();
    let path = folder.path().join(pack::file_name(0));
    let good = std::fs::read(&path).unwrap();
    for at in 8..308 {
        let mut bad = good.clone();
        bad[at] ^= 1;
        std::fs::write(&path, &bad).unwrap();
        assert_eq!(places.iter().filter(|place| pieces.read(**place).is_err()).count(), 1, "byte {at}");
    }
    let open = || Pieces::open(folder.path()).unwrap();
    for at in 308..good.len() {
        let mut bad = good.clone();
        bad[at] ^= 1;
        std::fs::write(&path, &bad).unwrap();
        assert!(!open().has(&name(0)), "byte {at} of the index");
        std::fs::write(&path, &good[..at]).unwrap();
        assert!(!open().has(&name(0)), "cut at {at}");
    }
    // Another seal behind it, cut anywhere: the one before counts.
    std::fs::write(&path, &good).unwrap();
    let again = open();
    put(&again, 3..5);
    again.seal().unwrap();
    let more = std::fs::read(&path).unwrap();
    for at in good.len()..more.len() {
        std::fs::write(&path, &more[..at]).unwrap();
        let cut = open();
        assert!(cut.has(&name(0)) && !cut.has(&name(3)), "cut at {at}");
        assert_eq!(std::fs::metadata(&path).unwrap().len(), good.len() as u64);
    }
    std::fs::write(&path, &more).unwrap();
    assert!((0..5).all(|n| open().has(&name(n))));
}

#[test]
fn a_folder_that_takes_nothing_leaves_records_in_memory() {
    let folder = tempfile::tempdir().unwrap();
    let pieces = Pieces::with_packs_of(&folder.path().join("gone"), 1).unwrap();
    let kept = pieces.offer(b"kept").unwrap();
    std::fs::remove_dir_all(folder.path().join("gone")).unwrap();
    assert_eq!(pieces.offer(b"not kept"), None, "a new file can't be made");
    assert_eq!(pieces.get(kept.place), b"kept", "an open file is still there");
}
