//! Tests lists on real files: folded, unfolded, moved, and opened with any summary.

use std::ops::Range;
use std::os::unix::fs::FileExt;

use proptest::prelude::*;

use super::*;

const PACK: u64 = 2_000;

/// A list of numbered pieces, with one use.
#[derive(Clone, Debug)]
struct List {
    stored: Stored,
    numbers: Range<u32>,
}

fn list(pieces: &Pieces, numbers: Range<u32>) -> List {
    let members = put(pieces, numbers.clone());
    let stored = pieces.put(&numbers.clone().flat_map(name).collect::<Vec<u8>>()).unwrap();
    assert_eq!(pieces.keep_members(stored.place), Some(numbers.len()));
    members.into_iter().for_each(|place| pieces.free(place));
    List { stored, numbers }
}

/// Starts as a replica does, with these lists in its snapshots.
fn start(folder: &Path, lists: &[List]) -> (Pieces, Vec<List>) {
    let pieces = Pieces::with_packs_of(folder, PACK).unwrap();
    let find = |List { stored: Stored { name, .. }, numbers }: List| {
        let place = pieces.find(&name).unwrap();
        assert_eq!(pieces.keep_members(place), Some(numbers.len()));
        List { stored: Stored { place, name }, numbers }
    };
    let lists = lists.iter().cloned().map(find).collect();
    pieces.sweep().unwrap();
    (pieces, lists)
}

fn check(pieces: &Pieces, list: &List) {
    let members = pieces.members_of(list.stored.place as usize).unwrap();
    let read: Vec<_> = members.iter().map(|member| (member.name, pieces.read(member.place).unwrap())).collect();
    assert!(read.into_iter().eq(list.numbers.clone().map(|n| (name(n), piece(n)))));
    members.into_iter().for_each(|member| pieces.free(member.place));
}

fn slots(pieces: &Pieces) -> usize {
    lock(&pieces.table).len()
}

/// All files but the summary.
fn files(pieces: &Pieces) -> Vec<String> {
    names(&pieces.folder).into_iter().filter(|name| name != summary::FILE).collect()
}

/// Packs that are written to, or have a needed piece.
fn needed(pieces: &Pieces) -> Vec<String> {
    let table = lock(&pieces.table);
    let needed = table.packs.iter().filter(|(_, kept)| kept.open || kept.pieces > 0);
    needed.map(|(number, _)| pack::file_name(*number)).collect()
}

/// Ten folded lists of 30 pieces.
fn folded(folder: &Path) -> (Pieces, Vec<List>) {
    let pieces = Pieces::with_packs_of(folder, PACK).unwrap();
    let lists = (0..10).map(|n| list(&pieces, n * 30..n * 30 + 30)).collect();
    (0..2).for_each(|_| pieces.seal().unwrap());
    (pieces, lists)
}

#[test]
fn members_of_idle_lists_have_no_slots_and_are_found_all_the_same() {
    let folder = tempfile::tempdir().unwrap();
    let (pieces, lists) = folded(folder.path());
    assert_eq!(slots(&pieces), 2 * 10, "each list, and its locator");
    check(&pieces, &lists[3]);
    assert_eq!(slots(&pieces), 20 + 30);
    let held = pieces.find(&name(250)).unwrap();
    assert_eq!(slots(&pieces), 20 + 3 * 30, "a search begins with the latest lists");
    assert!(pieces.has(&name(0)) && !pieces.has(&name(300)));
    let written = pieces.written();
    (0..2).for_each(|_| pieces.seal().unwrap());
    assert_eq!((slots(&pieces), pieces.written()), (20 + 30, written), "one list has a member in use");
    lists.iter().for_each(|list| pieces.free(list.stored.place));
    assert_eq!((slots(&pieces), pieces.standing().live_bytes, pieces.get(held)), (1, 100, piece(250)));
}

#[test]
fn a_list_keeps_all_its_members_or_none() {
    let folder = tempfile::tempdir().unwrap();
    let pieces = Pieces::open(folder.path()).unwrap();
    let places = put(&pieces, 0..10);
    let keep = |numbers: &[u32]| {
        let list = pieces.put(&numbers.iter().copied().flat_map(name).collect::<Vec<u8>>()).unwrap().place;
        (list, pieces.keep_members(list))
    };
    let ((_, lacking), (whole, len)) = (keep(&[4, 5, 10]), keep(&[2, 9, 0, 0]));
    assert_eq!((lacking, len), (None, Some(4)));
    places.iter().for_each(|place| pieces.free(*place));
    assert!((0..10).filter(|n| pieces.has(&name(*n))).eq([0, 2, 9]));
    pieces.free(whole);
    assert_eq!(pieces.standing().pieces, 1);
}

#[test]
fn a_start_reads_neither_lists_nor_the_indexes_of_full_packs() {
    let folder = tempfile::tempdir().unwrap();
    let (_, lists) = folded(folder.path());
    let first = folder.path().join(pack::file_name(0));
    let mut bytes = std::fs::read(&first).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    std::fs::write(&first, bytes).unwrap();
    let (again, lists) = start(folder.path(), &lists);
    assert_eq!(slots(&again), 2 * 10);
    lists.iter().for_each(|list| check(&again, list));
}

fn damage(pieces: &Pieces, place: usize) {
    let (pack, span) = lock(&pieces.table).locate(place).unwrap();
    pack.file.write_all_at(b"damage", span.offset).unwrap();
}

#[test]
fn a_start_mends_a_damaged_locator_whether_a_reader_or_a_move_found_it() {
    for is_moved in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let (pieces, lists) = folded(folder.path());
        let list = lists[4].stored.place as usize;
        let locator = lock(&pieces.table).lists.folded_locator(list).unwrap();
        damage(&pieces, locator);
        let pack = lock(&pieces.table)[locator].pack;
        let fault = if is_moved { pieces.move_piece(locator, pack).err() } else { pieces.members_of(list).err() };
        assert!(fault.unwrap().to_string().contains("a checksum differs"));
        let (again, lists) = start(folder.path(), &lists);
        (0..2).for_each(|_| again.seal().unwrap());
        lists.iter().for_each(|list| check(&again, list));
    }
}

#[test]
fn a_search_passes_over_a_damaged_list() {
    let folder = tempfile::tempdir().unwrap();
    let (pieces, lists) = folded(folder.path());
    damage(&pieces, lists[4].stored.place as usize);
    assert_eq!([0, 120, 299].map(|n| pieces.has(&name(n))), [true, false, true]);
    assert!(pieces.members_of(lists[4].stored.place as usize).is_err());
}

#[test]
fn the_members_of_a_folded_list_are_written_again_only_once() {
    let folder = tempfile::tempdir().unwrap();
    let (pieces, _) = folded(folder.path());
    let written = [(); 3].map(|()| {
        let before = pieces.written();
        list(&pieces, 0..30);
        pieces.seal().unwrap();
        pieces.written() - before
    });
    assert!(written[0] >= 3_000 && written[1..] == [0, 0], "{written:?}");
}

#[test]
fn a_pack_of_second_copies_stays_until_a_seal_has_replaced_the_locators_that_name_it() {
    let folder = tempfile::tempdir().unwrap();
    let (pieces, mut lists) = folded(folder.path());
    // Members of the first list, written again. They fill a pack of their own.
    let filler = pieces.put(&[0; PACK as usize]).unwrap().place;
    let copies = put(&pieces, 0..20);
    let of_copies = pack::file_name(lock(&pieces.table)[copies[19] as usize].pack);
    lists.push(list(&pieces, 0..20));
    copies.into_iter().chain([filler]).for_each(|place| pieces.free(place));
    (0..2).for_each(|_| pieces.seal().unwrap());

    // The first list is read first, so its copies count.
    lists.iter().for_each(|list| check(&pieces, list));
    assert!(files(&pieces).contains(&of_copies) && !needed(&pieces).contains(&of_copies));
    let (done, crashes) = steps::crashes(folder.path(), || pieces.seal());
    done.unwrap();
    assert!(!files(&pieces).contains(&of_copies));
    let named = crashes.iter().position(|crash| crash.step == "the summary has its name").unwrap();
    assert!(crashes[..=named].iter().all(|crash| names(crash.folder.path()).contains(&of_copies)));
    for crash in crashes {
        let (again, lists) = start(crash.folder.path(), &lists);
        lists.iter().rev().for_each(|list| check(&again, list));
    }
}

#[test]
fn a_seal_does_without_its_summary() {
    let folder = tempfile::tempdir().unwrap();
    let (pieces, mut lists) = folded(folder.path());
    let obstacle = folder.path().join(summary::UNFINISHED);
    std::fs::create_dir(&obstacle).unwrap();
    lists.push(list(&pieces, 290..330));
    (0..2).for_each(|_| pieces.seal().unwrap());
    std::fs::remove_dir(&obstacle).unwrap();
    let (again, lists) = start(folder.path(), &lists);
    lists.iter().for_each(|list| check(&again, list));
}

#[test]
fn the_number_of_a_pack_in_the_summary_is_not_used_again() {
    let folder = tempfile::tempdir().unwrap();
    folded(folder.path());
    let last = *numbers(folder.path()).unwrap().last().unwrap();
    start(folder.path(), &[]);
    numbers(folder.path()).unwrap().into_iter().for_each(|number| {
        std::fs::remove_file(folder.path().join(pack::file_name(number))).unwrap();
    });
    put(&start(folder.path(), &[]).0, 0..1);
    assert_eq!(numbers(folder.path()).unwrap(), [last + 1]);
}

#[test]
fn readers_see_every_member_while_lists_are_folded_and_moved() {
    let folder = tempfile::tempdir().unwrap();
    let (pieces, lists) = folded(folder.path());
    std::thread::scope(|scope| {
        let snapshots = scope.spawn(|| {
            for n in 0..60 {
                pieces.free(list(&pieces, 1_000 + n * 20..1_020 + n * 20).stored.place);
                pieces.tidy(&mut || ()).unwrap();
                pieces.seal().unwrap();
            }
        });
        for list in lists.iter().cycle().take_while(|_| !snapshots.is_finished()) {
            check(&pieces, list);
            assert!(pieces.has(&name((list.numbers.start + 150) % 300)));
            std::thread::sleep(std::time::Duration::from_millis(2));
        }
    });
    lists.iter().for_each(|list| pieces.free(list.stored.place));
    assert_eq!((slots(&pieces), pieces.standing().live_bytes), (0, 0));
}

/// The highest pack that the bytes of a summary name.
fn highest_pack(bytes: &[u8]) -> Option<u32> {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join(summary::FILE), bytes).unwrap();
    Summary::read(folder.path()).ends.into_keys().max()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 60, ..ProptestConfig::default() })]

    #[test]
    fn sealed_lists_survive_any_crash_with_any_summary_and_nothing_else_stays(
        acts in prop::collection::vec((0..12_u8, 0..60_u32, 1..12_u32), 1..50),
    ) {
        let folder = tempfile::tempdir().unwrap();
        let (mut pieces, mut lists) = start(folder.path(), &[]);
        // The first `sealed` lists must survive a crash.
        let (mut sealed, mut held, mut summaries) = (0, Vec::new(), vec![b"damaged".to_vec()]);
        let summary = folder.path().join(summary::FILE);
        for (act, first, len) in acts {
            let chosen = (first as usize).checked_rem(lists.len());
            match (act, chosen) {
                (0..3, _) => lists.push(list(&pieces, first..first + len)),
                (3..5, Some(at)) => {
                    sealed -= usize::from(at < sealed);
                    pieces.free(lists.remove(at).stored.place);
                }
                (5, Some(at)) => check(&pieces, &lists[at]),
                (6, _) => {
                    let is_held = held.iter().any(|(n, _)| *n == first);
                    let found = pieces.find(&name(first));
                    prop_assert_eq!(found.is_some(), is_held || lists.iter().any(|list| list.numbers.contains(&first)));
                    held.extend(found.map(|place| (first, place)));
                }
                (7, _) => {
                    if len % 2 == 0 {
                        std::fs::write(&summary, &summaries[first as usize % summaries.len()]).unwrap();
                    }
                    held.clear();
                    (pieces, lists) = start(folder.path(), &lists[..sealed]);
                    // Only the summary on disk reserves the numbers of removed packs. No crash brings back another that names a reused number.
                    summaries.retain(|bytes| highest_pack(bytes) < Some(lock(&pieces.writing).next));
                }
                _ => {
                    pieces.tidy(&mut || ()).unwrap();
                    let (done, crashes) = steps::crashes(folder.path(), || pieces.seal());
                    done.unwrap();
                    for crash in crashes.iter().skip(len as usize % 3).step_by(3) {
                        let (again, lists) = start(crash.folder.path(), &lists[..sealed]);
                        prop_assert_eq!(files(&again), needed(&again), "after the start: {}", crash.step);
                        lists.iter().for_each(|list| check(&again, list));
                        // Unfolding can empty a pack of second copies. Seals remove it.
                        while !lock(&again.table).emptied.is_empty() {
                            again.seal().unwrap();
                        }
                        prop_assert_eq!(files(&again), needed(&again), "after the reads: {}", crash.step);
                    }
                    sealed = lists.len();
                    summaries.extend(std::fs::read(&summary));
                }
            }
        }
        lists.iter().for_each(|list| check(&pieces, list));
        prop_assert!(held.iter().all(|(n, place)| pieces.get(*place) == piece(*n)));
        lists.iter().map(|list| list.stored.place).chain(held.iter().map(|(_, place)| *place)).for_each(|place| pieces.free(place));
        (0..2).for_each(|_| pieces.seal().unwrap());
        prop_assert_eq!((slots(&pieces), pieces.standing().live_bytes), (0, 0));
        prop_assert!(numbers(folder.path()).unwrap().len() <= 1);
    }
}
