//! Tests records evicted to disk: answers stay the same, and the store keeps no piece that nothing needs.

use std::collections::BTreeSet;
use std::sync::Arc;

use proptest::prelude::*;
use stockmesh_proto::common::v1::ShortagePolicy;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_proto::raft::v1::{CancelOrder, RequestRefund};
use stockmesh_types::{AllocationId, Incarnation, OrderId, Reason};

use super::audit::audit;
use super::network::{Network, step};
use super::refunds::{authorise, ship, sold};
use super::shelf::Shelf;
use super::transfers::opened;
use super::world::{World, order};
use crate::codec::{Reader, Saved, Writer};
use crate::cold::{Cold, ColdVec, MOST_WARM, OLD_FOR_A_WARM};
use crate::cow::{CowVec, RELEASED};
use crate::index::ids_of_one_shard;
use crate::piece::{LIST, Saver};
use crate::snapshot::Needed;
use crate::{ColdStore, SavedSnapshot, SnapshotChunk, SnapshotError, State};

#[derive(Clone, Debug, PartialEq)]
struct Value {
    number: u32,
    text: String,
}

impl Saved for Value {
    fn write(&self, to: &mut Writer) {
        to.u32(self.number);
        to.slice(self.text.as_bytes());
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, String> {
        Ok(Self { number: from.u32()?, text: from.text()?.to_owned() })
    }
}

impl Cold for Value {
    type Key = u32;
    fn key(&self) -> u32 {
        self.number
    }
}

#[derive(Clone, Debug)]
enum Act {
    Push,
    Change(prop::sample::Index),
    Look(prop::sample::Index),
    Walk(prop::sample::Index, bool),
    Search(prop::sample::Index, prop::sample::Index, u32),
    Minute,
    Cool { idle: u32, looks: usize, full: bool },
    Keep,
    Forget,
}

fn act() -> impl Strategy<Value = Act> {
    let index = any::<prop::sample::Index>;
    prop_oneof![
        6 => Just(Act::Push),
        4 => index().prop_map(Act::Change),
        3 => index().prop_map(Act::Look),
        1 => (index(), any::<bool>()).prop_map(|(from, stream)| Act::Walk(from, stream)),
        2 => (index(), index(), 0..200u32).prop_map(|(low, high, key)| Act::Search(low, high, key)),
        2 => Just(Act::Minute),
        4 => (0..3u32, 0..8usize, prop::bool::weighted(0.1))
            .prop_map(|(idle, looks, full)| Act::Cool { idle, looks, full }),
        1 => Just(Act::Keep),
        1 => Just(Act::Forget),
    ]
}

proptest! {
    #[test]
    fn a_vector_with_cold_chunks_is_a_vector_and_its_clones_stand_still(acts in prop::collection::vec(act(), 0..200)) {
        let shelf = Arc::new(Shelf::default());
        let store: Arc<dyn ColdStore> = shelf.clone();
        let (mut vector, mut model) = (ColdVec::<Value, 4>::default(), Vec::<Value>::new());
        let (mut minute, mut kept) = (0, Vec::new());
        for (n, act) in acts.into_iter().enumerate() {
            match act {
                Act::Push => {
                    // Keys ascend, with gaps.
                    let value = Value { number: 2 * model.len() as u32, text: format!("value {n}") };
                    prop_assert_eq!(vector.push(value.clone()), Some(model.len() as u32));
                    model.push(value);
                }
                Act::Change(at) if !model.is_empty() => {
                    let at = at.index(model.len());
                    vector[at as u32].text = format!("changed {n}");
                    model[at].text = format!("changed {n}");
                }
                Act::Look(at) if !model.is_empty() => {
                    let at = at.index(model.len());
                    prop_assert_eq!(&vector[at as u32], &model[at]);
                }
                Act::Walk(from, stream) => {
                    let from = from.index(model.len() + 1);
                    let seen: Vec<Value> = if stream {
                        vector.stream_from(from).map(|held| (*held).clone()).collect()
                    } else {
                        vector.iter_from(from).cloned().collect()
                    };
                    prop_assert_eq!(&seen[..], &model[from..]);
                }
                Act::Search(low, high, key) => {
                    let (low, high) = (low.index(model.len() + 1), high.index(model.len() + 1));
                    let (low, high) = (low.min(high), low.max(high));
                    let reads = *shelf.reads.lock().unwrap();
                    let found = vector.search(low as u32, high as u32, &key);
                    prop_assert!(*shelf.reads.lock().unwrap() <= reads + 1, "a search looks into one chunk");
                    let expected = model[low..high].iter().position(|value| value.number == key);
                    prop_assert_eq!(found, expected.map(|at| (low + at) as u32));
                }
                Act::Minute => {
                    minute += 1;
                    vector.at_minute(minute);
                }
                Act::Cool { idle, looks, full } => {
                    *shelf.full.lock().unwrap() = full;
                    vector.cool(&store, minute.saturating_sub(idle), looks);
                }
                Act::Keep => kept.push((vector.clone(), model.clone())),
                Act::Forget => {
                    kept.pop();
                }
                Act::Change(_) | Act::Look(_) => {}
            }
            prop_assert_eq!(vector.len(), model.len());
            prop_assert_eq!(vector.get(model.len() as u32), None);
        }
        for (vector, model) in &kept {
            prop_assert!(vector.stream_from(0).map(|held| (*held).clone()).eq(model.iter().cloned()));
        }
        *shelf.full.lock().unwrap() = false;
        vector.cool(&store, minute, usize::MAX);
        let chunks = model.len().div_ceil(4);
        prop_assert_eq!(vector.cold_chunks(), chunks.saturating_sub(1), "all but the one that grows");
        prop_assert!(vector.iter().eq(model.iter()));
        drop((kept, vector));
        prop_assert_eq!(shelf.pieces(), 0, "what nobody can ask for is freed");
    }
}

#[test]
fn a_clone_that_goes_on_alone_does_not_mislead_the_one_it_came_from() {
    let store: Arc<dyn ColdStore> = Arc::new(Shelf::default());
    let mut vector = ColdVec::<Value, 4>::default();
    let mut clone = vector.clone();
    for number in 0..20 {
        clone.push(Value { number, text: String::new() });
    }
    clone.cool(&store, u32::MAX, usize::MAX);
    assert_eq!(clone[0].number, 0);
    vector.push(Value { number: 7, text: String::new() });
    vector.cool(&store, u32::MAX, usize::MAX);
    assert_eq!((vector.len(), vector[0].number), (1, 7));
}

#[test]
fn young_records_beyond_the_limit_leave_memory_once_they_are_saved() {
    let shelf = Arc::new(Shelf::default());
    let store: Arc<dyn ColdStore> = shelf.clone();
    let mut vector = ColdVec::<Value, 1_024>::default();
    vector.at_minute(10);
    for number in 0..2 * MOST_WARM as u32 {
        vector.push(Value { number, text: String::new() });
    }
    vector.cool(&store, 9, usize::MAX);
    assert_eq!((vector.cold_chunks(), shelf.work()), (0, (0, 0)), "writing them is left to a snapshot");
    vector.save(&mut Saver { store: &store, pause: &mut || () }).unwrap();
    shelf.work();
    vector.cool(&store, 9, usize::MAX);
    let evicted = MOST_WARM + vector.len() / OLD_FOR_A_WARM;
    assert_eq!((vector.cold_chunks(), shelf.work()), (evicted / 1_024, (0, 0)));
    assert_eq!((vector[evicted as u32].number, shelf.work()), (evicted as u32, (0, 0)), "the younger ones stay");
    assert_eq!((vector[0].number, shelf.work()), (0, (0, 1)));
}

#[test]
fn a_saved_group_of_evicted_chunks_keeps_only_its_list_and_is_read_and_changed_as_before() {
    let shelf = Arc::new(Shelf::default());
    let store: Arc<dyn ColdStore> = shelf.clone();
    let save = |vector: &ColdVec<Value, 1>| vector.save(&mut Saver { store: &store, pause: &mut || () }).unwrap();
    let cool = |vector: &mut ColdVec<Value, 1>| (0..3).for_each(|_| vector.cool(&store, u32::MAX, usize::MAX));
    let value = |number| Value { number, text: String::new() };
    let mut vector = ColdVec::default();
    (0..2 * LIST as u32 + 1).for_each(|number| _ = vector.push(value(number)));
    cool(&mut vector);
    save(&vector);
    let (chunks, lists) = (2 * LIST + 1, 3);
    assert_eq!(shelf.pieces(), 2 * chunks + lists, "a chunk and its list each keep the piece");
    cool(&mut vector);
    assert_eq!((shelf.pieces(), vector.cold_chunks()), (chunks + 1 + lists, chunks - 1), "only the last group grows");

    let before = vector.clone();
    shelf.work();
    assert_eq!((vector.in_memory(3), shelf.work()), (None, (0, 0)));
    assert_eq!((&vector[3], shelf.work()), (&value(3), (0, 2)), "the list and the chunk");
    vector[300].text.push('x');
    cool(&mut vector);
    let saved = save(&vector);
    cool(&mut vector);
    let mut opened = ColdVec::<Value, 1>::saved(&saved, vector.keys().to_vec(), chunks).unwrap();
    opened.push(value(chunks as u32));
    assert_eq!((&*before[300].text, &*vector[300].text, &*opened[300].text), ("", "x", "x"));
    assert!(opened.iter().map(|value| value.number).eq(0..=chunks as u32));
    drop((before, vector, opened, saved));
    assert_eq!(shelf.pieces(), 0);
}

#[test]
fn a_snapshot_lets_go_of_each_group_before_it_saves_the_next() {
    let store: Arc<dyn ColdStore> = Arc::new(Shelf::default());
    let mut vector = ColdVec::<Counted, 1>::default();
    let copies = Arc::new(());
    (0..3 * LIST).for_each(|_| _ = vector.push(Counted(copies.clone())));
    let mut held = Vec::new();
    vector.into_saved(&mut Saver { store: &store, pause: &mut || held.push(Arc::strong_count(&copies) - 1) }).unwrap();
    held.dedup();
    assert_eq!(held, [3 * LIST, 2 * LIST, LIST]);
}

#[test]
fn a_snapshot_lets_go_of_saved_chunks_and_the_next_one_reuses_their_pieces() {
    let shelf = Arc::new(Shelf::default());
    let store: Arc<dyn ColdStore> = shelf.clone();
    let mut vector = CowVec::<Counted, 1>::default();
    let copies = Arc::new(());
    (0..2 * RELEASED + 5).for_each(|_| _ = vector.push(Counted(copies.clone())));
    vector.clone().into_saved(&mut Saver { store: &store, pause: &mut || () }).unwrap();
    shelf.work();
    let pieces = vector.clone().into_saved(&mut Saver { store: &store, pause: &mut || () }).unwrap();
    assert_eq!((pieces.len(), shelf.work().0), (vector.len(), 0));
    (0..vector.len() as u32).for_each(|index| vector[index] = Counted(copies.clone()));
    let mut held = Vec::new();
    vector.into_saved(&mut Saver { store: &store, pause: &mut || held.push(Arc::strong_count(&copies) - 1) }).unwrap();
    assert_eq!(held, [2 * RELEASED + 5, RELEASED + 5, 5]);
}

/// A record that counts the records in memory.
#[derive(Clone)]
struct Counted(#[expect(dead_code, reason = "only its count is read")] Arc<()>);

impl Saved for Counted {
    fn write(&self, to: &mut Writer) {
        to.u8(0);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, String> {
        from.u8().map(|_| Self(Arc::default()))
    }
}

impl Cold for Counted {
    type Key = ();
    fn key(&self) {}
}

#[test]
fn a_repeat_is_recognised_when_its_id_has_left_memory() {
    let shelf = Arc::new(Shelf::default());
    let store: Arc<dyn ColdStore> = shelf.clone();
    let mut world = World::with(1, 1);
    world.state.keep_in(store.clone());
    world.grant("n0", "A", 1_000);
    let orders = ids_of_one_shard().take(450).map(|id| order(&id, ShortagePolicy::Backorder, &[("A", 1)]));
    let orders: Vec<_> = orders.collect();
    let placed: Vec<_> = orders.iter().map(|order| world.place(order).unwrap()).collect();
    let saved = save(&world.state, &store);
    let whole = State::restore_in(Some(store.clone()), bytes(&world.state)).unwrap();
    assert_eq!(save(&whole, &store).root, saved.root, "a replica from a whole snapshot has the same index");
    world.state = State::open_saved(&store, &saved.root).unwrap().0;
    for (order, placed) in orders.iter().zip(&placed).step_by(7) {
        assert_eq!(&world.place(order).unwrap(), placed);
    }
    let other = order(&orders[0].order_id, ShortagePolicy::Backorder, &[("A", 2)]);
    assert_eq!(world.place(&other).unwrap_err().reason, Reason::OrderIdReused);
    assert_eq!(world.state.counters().orders, 450);
    shelf.work();
    let listed = world.state.list_orders(0, 100, None).items;
    assert_eq!(world.state.order(&OrderId::new(&orders[99].order_id).unwrap()).as_ref(), listed.last());
    assert_eq!(shelf.work(), (0, 1), "one look-up reads one page of ids, and a list reads none");
}

#[test]
fn old_refunds_cost_a_snapshot_and_a_start_nothing_and_still_count() {
    let refund = |name: &str, n: i64| {
        let (refund_id, order_id) = (format!("{name}-{n}"), format!("o{n}"));
        Kind::RequestRefund(RequestRefund { refund_id, order_id, line: 1, quantity: 1, ..Default::default() })
    };
    let shelf = Arc::new(Shelf::default());
    let store: Arc<dyn ColdStore> = shelf.clone();
    let mut world = World::with(1, 1);
    world.state.keep_in(store.clone());
    world.grant("n0", "A", 601);
    for n in 0..=600 {
        world.place(&order(&format!("o{n}"), ShortagePolicy::Backorder, &[("A", 1)])).unwrap();
    }
    opened(&world, "n0").into_iter().for_each(|work| ship(&mut world, work, 1));
    (0..600).for_each(|n| drop(world.write(refund("r", n * 7 % 600)).unwrap()));
    let expected = bytes(&world.state);
    let has_refunds = |piece: &&Vec<u8>| piece.windows(5).any(|text| text == b"r-317");
    let copies = || shelf.kept.lock().unwrap().values().filter(has_refunds).count();
    let first = save(&world.state, &store);
    let before = copies();
    let second = save(&world.state, &store);
    assert!(before > 0 && copies() == before, "unchanged refunds are not encoded again");

    let whole = State::restore_in(Some(store.clone()), expected.clone()).unwrap();
    let saved = State::open_saved(&store, &second.root).unwrap().0;
    drop((first, second));
    for state in [whole, saved] {
        assert_eq!(bytes(&state), expected);
        shelf.work();
        let line = state.supply.refunds.named("r-17").unwrap();
        assert_eq!(state.supply.refunds.of_line(line).unwrap().refunds[0].refund_id, "r-17");
        assert_eq!(shelf.work(), (0, 2), "the name and the refund were on disk");
        world.state = state;
        for n in (0..600).step_by(37) {
            world.state.cool(0);
            assert_eq!(world.write(refund("r", n)).unwrap_err().reason, Reason::DocumentIdReused);
            assert_eq!(world.write(refund("again", n)).unwrap_err().reason, Reason::RefundExceedsCharge);
        }
        world.write(refund("r", 600)).unwrap();
    }
}

#[test]
fn a_start_reads_no_order_for_its_return_authorisation() {
    let store: Arc<dyn ColdStore> = Arc::new(Shelf::default());
    let mut world = sold(5);
    world.write(authorise("a1", 3, "")).unwrap();
    let saved = save(&world.state, &store);
    world.state = State::open_saved(&store, &saved.root).unwrap().0;
    assert_eq!(world.state.cold_chunks(), 3, "the order, its line and its allocation");
    assert_eq!(world.write(authorise("a2", 3, "")).unwrap_err().reason, Reason::ExceedsReturnable);
    world.write(authorise("a2", 2, "")).unwrap();
    audit(&world.state);
}

#[test]
fn eviction_keeps_up_with_a_long_search() {
    let store: Arc<dyn ColdStore> = Arc::new(Shelf::default());
    let mut vector = ColdVec::<Value, 1>::default();
    (0..1_000).for_each(|number| _ = vector.push(Value { number, text: String::new() }));
    vector.cool(&store, u32::MAX, usize::MAX);
    for page in 0..10 {
        assert_eq!(vector.iter_from(page * 100).take(100).count(), 100);
        vector.cool(&store, u32::MAX, 16);
        assert_eq!(vector.cold_chunks(), 999, "page {page}");
    }
}

fn bytes(state: &State) -> Vec<SnapshotChunk> {
    state.snapshot().to_be_written().chunks().collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: crate::tests::cases(60), ..ProptestConfig::default() })]

    /// The naive model is the same core without eviction.
    #[test]
    fn a_group_that_puts_everything_away_answers_as_one_that_keeps_all_in_memory(
        steps in prop::collection::vec(step(), 1..100),
        cut in any::<prop::sample::Index>(),
        saved in any::<prop::sample::Index>(),
    ) {
        // The rest of the network goes: its backup shares chunks with the start.
        let (log, start) = {
            let mut network = Network::new();
            steps.iter().for_each(|step| network.act(step));
            network.heal();
            (network.world.log, network.world.start)
        };
        let shelf = Arc::new(Shelf::default());
        let (mut warm, mut cold) = (start.clone(), start);
        cold.keep_in(shelf.clone());
        let (cut, saved) = (cut.index(log.len()), saved.index(log.len()));
        for (n, (index, entry)) in log.iter().enumerate() {
            let (expected, got) = (warm.apply(*index, entry).unwrap(), cold.apply(*index, entry).unwrap());
            prop_assert_eq!(got.outcomes, expected.outcomes);
            prop_assert_eq!(got.emitted, expected.emitted);
            prop_assert_eq!(cold.digest(), warm.digest());
            cold.cool(0);
            if n == cut {
                let chunks = bytes(&cold);
                prop_assert_eq!(&chunks, &bytes(&warm));
                cold = State::restore_in(Some(shelf.clone()), chunks).unwrap();
            }
            if n == saved {
                let store: Arc<dyn ColdStore> = shelf.clone();
                let SavedSnapshot { root, needed } = save(&cold, &store);
                drop(cold);
                cold = State::open_saved(&store, &root).unwrap().0;
                drop(needed);
                audit(&cold);
                prop_assert_eq!(&bytes(&cold), &bytes(&warm));
                prop_assert_eq!(cold.counters(), warm.counters());
            }
        }
        audit(&cold);
        prop_assert_eq!(bytes(&cold), bytes(&warm));
        prop_assert_eq!(cold.list_orders(0, 1_000, None), warm.list_orders(0, 1_000, None));
        // They began with the same chunks, and what is shared remembers its piece.
        drop((cold, warm));
        prop_assert_eq!(shelf.pieces(), 0);
    }
}

#[test]
fn orders_leave_memory_and_are_read_repeated_and_changed_as_before() {
    let shelf = Arc::new(Shelf::default());
    let mut world = World::with(1, 1);
    world.state.keep_in(shelf.clone());
    world.grant("n0", "A", 1_000);
    let orders: Vec<_> = (0..600).map(|n| order(&format!("o{n}"), ShortagePolicy::Backorder, &[("A", 1)])).collect();
    let placed: Vec<_> = orders.iter().map(|order| world.place(order).unwrap()).collect();
    world.state.cool(60);
    assert_eq!(world.state.cold_chunks(), 0, "the hour is not over");
    for _ in 0..3 {
        world.state.cool(0);
    }
    // 600 orders in chunks of 128, lines and allocations in chunks of 512; the last chunk of each grows.
    assert_eq!((world.state.cold_chunks(), shelf.pieces()), (4 + 1 + 1, 6));
    let kept = world.state.clone();
    for (order, placed) in orders.iter().zip(&placed).step_by(37) {
        assert_eq!(&world.order(&order.order_id), placed);
        assert_eq!(&world.place(order).unwrap(), placed, "a repeat gets the order that there is");
    }
    assert_eq!(world.state.cold_chunks(), 0, "what is looked at comes back");
    world.state.cool(0);
    assert_eq!(shelf.pieces(), 6, "and leaves again without being written anew");
    assert_eq!(world.state.list_orders(0, 700, None).items, placed);
    let all = world.state.list_orders(0, 700, Some(stockmesh_proto::coordinator::v1::OrderState::Promised));
    assert_eq!(all.items.len(), 600);

    world.write(Kind::CancelOrder(CancelOrder { order_id: "o3".into(), lines: Vec::new() })).unwrap();
    world.state.cool(0);
    assert_eq!(shelf.pieces(), 6 + 1, "a clone still has the allocation as it was");
    assert_eq!(kept.order(&OrderId::new("o3").unwrap()).as_ref(), Some(&placed[3]));
    drop(kept);
    assert_eq!(shelf.pieces(), 6);
    assert_eq!(world.order("o3").lines[0].allocations[0].cancel_requested, 1);
    drop(world);
    assert_eq!(shelf.pieces(), 0);
}

#[test]
fn an_allocation_is_found_by_its_id_with_one_look() {
    let shelf = Arc::new(Shelf::default());
    let mut world = World::with(1, 1);
    world.state.keep_in(shelf.clone());
    world.grant("n0", "A", 10_000);
    for n in 0..2_000 {
        world.place(&order(&format!("o{n}"), ShortagePolicy::Backorder, &[("A", 1)])).unwrap();
        world.state.cool(0);
    }
    let ids: Vec<AllocationId> = world.state.orders.allocations().stream_from(0).map(|held| held.id).collect();
    world.state.orders.cool(u32::MAX, usize::MAX);
    for (index, id) in (0..).zip(&ids).step_by(97) {
        let reads = *shelf.reads.lock().unwrap();
        assert_eq!(world.state.orders.allocation_index(*id), Some(index));
        assert!(*shelf.reads.lock().unwrap() <= reads + 1);
        world.state.orders.cool(u32::MAX, usize::MAX);
    }
    let unknown = AllocationId { incarnation: Incarnation(1), log_index: ids[77].log_index, n: 9 };
    assert_eq!(world.state.orders.allocation_index(unknown), None);
}

#[test]
fn an_order_neither_loads_nor_rewrites_the_old_open_allocation_of_its_cell() {
    let shelf = Arc::new(Shelf::default());
    let store: Arc<dyn ColdStore> = shelf.clone();
    let mut world = World::with(2, 1);
    world.state.keep_in(store.clone());
    world.grant("n0", "A", 1_000);
    world.grant("n0", "B", 1_000);
    world.place(&order("old", ShortagePolicy::Backorder, &[("B", 1)])).unwrap();
    for n in 0..600 {
        world.place(&order(&format!("o{n}"), ShortagePolicy::Backorder, &[("A", 1)])).unwrap();
    }
    let first_chunk = |state: &State| {
        let lists = state.orders.allocations().save(&mut Saver { store: &store, pause: &mut || () }).unwrap();
        lists[0].names()[0]
    };
    let before = first_chunk(&world.state);
    world.state.orders.cool(u32::MAX, usize::MAX);
    shelf.work();

    let new = world.place(&order("new", ShortagePolicy::Backorder, &[("B", 1)])).unwrap();
    assert_eq!((new.lines[0].allocations.len(), shelf.work()), (1, (0, 0)));
    assert_eq!((first_chunk(&world.state), world.state.orders.later_in_cell(0)), (before, 601));

    let saved = save(&world.state, &store);
    let (opened, _needed) = State::open_saved(&store, &saved.root).unwrap();
    let whole = State::restore_in(None, bytes(&world.state)).unwrap();
    assert_eq!((opened.orders.later_in_cell(0), whole.orders.allocation(0).later_in_cell), (601, 601));
}

#[test]
#[should_panic(expected = "piece 0: it ends within a record")]
fn a_piece_that_is_no_records_ends_the_process() {
    let shelf = Arc::new(Shelf::default());
    let mut world = World::with(1, 1);
    world.state.keep_in(shelf.clone());
    world.grant("n0", "A", 1_000);
    for n in 0..200 {
        world.place(&order(&format!("o{n}"), ShortagePolicy::Backorder, &[("A", 1)])).unwrap();
    }
    world.state.cool(0);
    shelf.kept.lock().unwrap().get_mut(&0).unwrap().pop();
    world.order("o0");
}

fn save(state: &State, store: &Arc<dyn ColdStore>) -> SavedSnapshot {
    state.snapshot().to_be_written().save(store, &mut || ()).unwrap()
}

#[test]
fn a_snapshot_puts_what_changed_and_is_opened_without_reading_orders() {
    let shelf = Arc::new(Shelf::default());
    let store: Arc<dyn ColdStore> = shelf.clone();
    let mut world = World::with(2, 2);
    world.state.keep_in(store.clone());
    world.grant("n0", "A", 100_000);
    for n in 0..3_000 {
        world.place(&order(&format!("o{n}"), ShortagePolicy::Backorder, &[("A", 1)])).unwrap();
    }
    let first = save(&world.state, &store);
    let (all, _) = shelf.work();
    assert!(all > 3_000 / 128 + 2 * (3_000 / 512), "{all}");
    let again = save(&world.state, &store);
    assert_eq!(again.root, first.root, "the same state has the same root");
    let (unchanged, _) = shelf.work();
    assert!(unchanged <= 12, "lists of other kinds, and what is worked out: {unchanged} pieces");

    // One order of the first chunk: that chunk, its allocations, and their lists.
    world.write(Kind::CancelOrder(CancelOrder { order_id: "o3".into(), lines: Vec::new() })).unwrap();
    let changed = save(&world.state, &store);
    let (after, _) = shelf.work();
    assert!((unchanged + 1..=unchanged + 10).contains(&after), "{after} pieces for one change, {unchanged} for none");
    let (before, now): (BTreeSet<_>, BTreeSet<_>) = (first.needed.names().collect(), changed.needed.names().collect());
    assert!(now.difference(&before).count() <= 16, "{}", now.difference(&before).count());

    // Chunks that leave memory after a snapshot are in the store already.
    world.state.orders.cool(u32::MAX, usize::MAX);
    assert_eq!(shelf.work().0, 0);

    let (opened, needed) = State::open_saved(&store, &changed.root).unwrap();
    let (puts, reads) = shelf.work();
    assert!(needed.names().eq(changed.needed.names()));
    assert!(puts == 0 && reads <= 40, "{reads} pieces read, of {}", now.len());
    assert_eq!((opened.digest(), opened.counters()), (world.state.digest(), world.state.counters()));
    assert_eq!(opened.order(&OrderId::new("o3").unwrap()), world.state.order(&OrderId::new("o3").unwrap()));
    audit(&opened);
    assert_eq!(bytes(&opened), bytes(&world.state));

    // Kept by its snapshot alone, and gone with it.
    let expected = bytes(&world.state);
    drop((world, opened, first, again, needed));
    assert_eq!(bytes(&State::open_saved(&store, &changed.root).unwrap().0), expected);
    let root = changed.root.clone();
    drop(changed);
    assert_eq!(shelf.pieces(), 0);
    assert!(Needed::find(&store, &root).unwrap().is_none());
    let refused = |root: &[u8]| State::open_saved(&store, root).unwrap_err();
    assert!(matches!(refused(&root), SnapshotError::Incomplete { .. }), "a piece is missing");
    assert!(matches!(refused(&root[..root.len() - 1]), SnapshotError::Malformed { .. }), "the root is cut");
    let older = refused(&[&[0, 0, 0, 1], &root[4..]].concat());
    assert_eq!(older.to_string(), "chunk root has version 1, and this build reads 7");
}
