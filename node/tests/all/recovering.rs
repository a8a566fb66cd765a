//! Tests the triggers of a recovery: the state of the store, the marker, and the coordinator's knowledge of the node.

use crate::common;

use common::*;
use prost::Message;
use stockmesh_node::engine::{Beginning, Engine, Opened, RecoveryReason, RecoveryValue};
use stockmesh_node::feed_pages::{Back, back};
use stockmesh_node::store::{Batch, Mark, Store};
use stockmesh_node::writer::View;
use stockmesh_node_core::command::{
    Command, CoordinatorFact, CounterSale, EndRecovery, HoldFulfillmentOrder, RecordSale, Sell, ShipItems, ShipLine,
    Work,
};
use stockmesh_node_core::recovery::{AuditShipment, AuditStock, Welcome, WelcomeCell, WelcomeWork};
use stockmesh_node_core::{Context, Key, RequestStamp};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AllocationOpened, EntryBody};
use stockmesh_types::{ChainHash, Epoch, Incarnation, LogTime, OrderId, Reason, RequestId};

/// Writes the open group durably.
fn commit(engine: &mut Engine, store: &LossyStore) -> Mark {
    let group = group(engine).unwrap();
    store.write(&group.batch).unwrap();
    store.sync().unwrap();
    group.mark
}

/// A store with some history.
fn worked() -> (LossyStore, Engine, Mark) {
    let store = LossyStore::default();
    let mut engine = ready(&store, None);
    let mut coordinator = Coordinator::default();
    coordinator.range("A");
    let now = LogTime(NOON);
    engine.follow(now, now.date(), &coordinator.feed, &coordinator.entries).unwrap();
    for n in 1..=3 {
        engine.handle(&context(Some(stamp(n))), receipt(&format!("r-{n}"), "A", 5)).unwrap();
    }
    let mark = commit(&mut engine, &store);
    (store, engine, mark)
}

fn begin(engine: &mut Engine) {
    begin_with(engine, Vec::new(), Vec::new());
}

fn begin_with(engine: &mut Engine, cells: Vec<WelcomeCell>, work: Vec<WelcomeWork>) {
    let coordinator = Coordinator::default();
    let welcome = Welcome {
        recovery_id: "018f0000-0000-7000-8000-000000000001".to_owned(),
        epoch: Epoch(2),
        sealed_epoch: Epoch(1),
        sealed: engine.head().to_wire(),
        lost_from_seq: 0,
        standing: Vec::new(),
        cells,
        work,
    };
    let beginning = Beginning { welcome, work_feed: coordinator.feed, work_cursor: Head::START };
    engine.begin_epoch(LogTime(NOON), beginning).unwrap();
}

fn reason(store: &LossyStore, mark: Option<Mark>) -> Option<RecoveryReason> {
    match opened(store, mark) {
        Opened::Ready(_) => None,
        Opened::Recovering(_, reason) => Some(reason),
    }
}

#[test]
fn a_store_says_by_itself_how_far_its_recovery_is() {
    let (store, mut engine, mark) = worked();
    assert_eq!(reason(&store, Some(mark)), None);

    // Entries were taken over, and no new epoch has begun.
    engine.replay(1, &[]).unwrap();
    let interrupted = commit(&mut engine, &store);
    assert_eq!(reason(&store, Some(interrupted)), Some(RecoveryReason::Interrupted));
    begin(&mut engine);
    let begun = commit(&mut engine, &store);
    assert_eq!((begun.epoch, begun.head.seq), (2, 1));
    let auditing = RecoveryReason::Auditing { epoch: 2 };
    assert_eq!(reason(&store, Some(begun)), Some(auditing.clone()));
    // The machine stopped before the marker was moved.
    assert_eq!(reason(&store, Some(mark)), Some(auditing));
    let refused = engine.handle(&context(Some(stamp(9))), sale("s-1", "A", 1)).unwrap_err();
    assert_eq!(refused.reason, Reason::Recovering);

    // A copy from the middle of an audit is a copy all the same.
    let later = Mark { head: Head { seq: 4, ..begun.head }, ..begun };
    let behind = RecoveryReason::Behind { stored: 1, epoch: 2, marked: 4, marked_epoch: 2 };
    assert_eq!(reason(&store, Some(later)), Some(behind));
    let restored = RecoveryValue::default().encode_to_vec();
    store.write(&Batch::from([(Key::Recovery.encode(), Some(restored))])).unwrap();
    assert_eq!(reason(&store, Some(begun)), Some(RecoveryReason::Restored));
    // Begun anew, it goes back to where nothing of the new epoch counts.
    engine.replay(2, &[]).unwrap();
    commit(&mut engine, &store);
    assert_eq!(engine.state().meta().audit.map(|audit| audit.begun), Some(false));
}

#[test]
fn a_search_of_the_feed_goes_on_in_the_epoch_before_a_recovery() {
    let (store, mut engine, _) = worked();
    engine.replay(1, &[]).unwrap();
    begin(&mut engine);
    commit(&mut engine, &store);
    let (archive, now) = (engine.archive(), LogTime(NOON));
    let view =
        View { state: engine.state(), now, archive: &archive, engine: &engine, head: engine.head(), recovering: None };
    let search = |before| back(&view, before, LogTime(0), |fact| (!matches!(fact, Fact::EpochOpened(_))).then_some(()));
    let Back::Earlier(before) = search(u64::MAX) else { panic!("the search ends with its epoch") };
    assert!(matches!(search(before), Back::Found(())));
}

#[test]
fn what_the_coordinator_knows_decides_about_a_fenced_node() {
    let (_, engine, Mark { head, .. }) = worked();
    let at = |seq| Head { seq, ..head };
    let lost = |known, known_epoch| Some(RecoveryReason::Lost { stored: head.seq, epoch: 1, known, known_epoch });
    let cases = [
        ("it never heard of the node", 0, Head::START, None),
        ("it has nothing of this epoch", 1, Head::START, None),
        ("it has everything", 1, head, None),
        ("it has more", 1, at(head.seq + 1), lost(head.seq + 1, 1)),
        ("it knows of a later epoch", 2, Head::START, lost(0, 2)),
        (
            "it has another entry",
            1,
            Head { seq: 2, hash: ChainHash([9; 32]) },
            Some(RecoveryReason::OtherHistory { seq: 2 }),
        ),
    ];
    for (case, epoch, cursor, expected) in cases {
        assert_eq!(engine.compare_with_coordinator(epoch, cursor).unwrap(), expected, "{case}");
    }
    // An empty store of a node that had a life before.
    let empty = ready(&LossyStore::default(), None);
    let found = empty.compare_with_coordinator(1, at(3)).unwrap();
    assert_eq!(found, Some(RecoveryReason::Lost { stored: 0, epoch: 1, known: 3, known_epoch: 1 }));
}

/// A request at `now_ms` with an id of `drawn_ms`.
fn at(now_ms: i64, drawn_ms: i64, n: u64) -> Context {
    let id = RequestId::new(&format!("{drawn_ms:012x}70008000{n:012x}")).unwrap();
    Context { now: LogTime(now_ms), ..context(Some(RequestStamp { id, ..stamp(n) })) }
}

fn end() -> Command {
    Command::EndRecovery(EndRecovery { recovery_id: "018f0000-0000-7000-8000-000000000001".to_owned() })
}

#[test]
fn a_request_of_before_the_loss_never_passes_for_a_new_one() {
    const AHEAD_MS: i64 = 5 * 60_000;
    let mut engine = ready(&LossyStore::default(), None);
    engine.replay(1, &[]).unwrap();
    begin(&mut engine);
    // A device 5 minutes ahead may have drawn this moment's ids, and those up to 5 minutes from now, before the disk was lost.
    for now_ms in [NOON, NOON + 1, NOON - 1 + AHEAD_MS] {
        let early = engine.handle(&at(now_ms, now_ms, 1), end()).unwrap_err();
        assert_eq!(early.reason, Reason::Recovering, "{now_ms}");
        assert!(early.message.contains("more seconds"), "{early}");
    }
    let opened_ms = NOON + AHEAD_MS;
    assert_eq!(stockmesh_node::engine::opened_ms(&engine.archive()), 0);
    engine.handle(&at(opened_ms, opened_ms, 1), end()).unwrap();
    assert_eq!(stockmesh_node::engine::opened_ms(&engine.archive()), opened_ms, "steps of handhelds are told by it");
    let old = engine.handle(&at(opened_ms, opened_ms - 1, 2), adjust("A", 1)).unwrap_err();
    assert_eq!(old.reason, Reason::RequestExpired);
    let new = engine.handle(&at(opened_ms, opened_ms, 2), adjust("A", 1)).unwrap_err();
    assert_eq!(new.reason, Reason::UnknownItem, "the request is looked at");
}

#[test]
fn work_that_was_held_is_held_after_a_recovery() {
    let mut coordinator = Coordinator::default();
    coordinator.range("A");
    (1..=3).for_each(|n| coordinator.open(n, "A", 1));
    let mut engine = ready(&LossyStore::default(), None);
    let now = LogTime(NOON);
    engine.follow(now, now.date(), &coordinator.feed, &coordinator.entries[..1]).unwrap();
    engine.handle(&context(Some(stamp(1))), receipt("r-1", "A", 5)).unwrap();
    engine.follow(now, now.date(), &coordinator.feed, &coordinator.entries).unwrap();
    let order = |n: u64| OrderId::new(&format!("o-{n}")).unwrap();
    for n in 1..=2 {
        let hold = HoldFulfillmentOrder { order_id: order(n), reason: "address".into() };
        engine.handle(&context(Some(stamp(10 + n))), Command::HoldFulfillmentOrder(hold)).unwrap();
    }
    let kept = group(&mut engine).unwrap().entries;

    let mut reborn = ready(&LossyStore::default(), None);
    reborn.replay(1, &kept).unwrap();
    // The coordinator heard that the last unit of order 2 left, and nobody kept the fact.
    let work = |n: u64| WelcomeWork {
        opened: CoordinatorFact {
            incarnation: Incarnation(1),
            work: Work::from_fact(Some(&opening(2, n, "A", 1))).unwrap(),
        },
        id: allocation(n),
        shipped: i64::from(n == 2),
        cancelled: 0,
        lost: 0,
        requested: 0,
    };
    begin_with(&mut reborn, Vec::new(), (1..=3).map(work).collect());
    let later = NOON + 5 * 60_000;
    reborn.handle(&at(later, later, 1), end()).unwrap();
    let mut refusal = |n: u64| {
        let shipped = reborn.handle(&at(later, later, 20 + n), ship(&format!("s-{n}"), n, 1));
        shipped.err().map(|reject| reject.reason)
    };
    assert_eq!((refusal(1), refusal(3)), (Some(Reason::OnHold), None));
    let holds = |n| reborn.state().fulfillment_order(&order(n), &reborn.archive()).unwrap().hold_reason;
    assert_eq!((holds(1).as_str(), holds(2).as_str()), ("address", ""), "order 2 has nothing left to wait");
}

/// An allocation of one unit in a Welcome, with a handling that no fact tells.
fn welcomed((n, shipped, cancelled): (u64, i64, i64)) -> WelcomeWork {
    let Fact::AllocationOpened(opened) = opening(2, n, "A", 1) else { unreachable!("work") };
    let opened = Fact::AllocationOpened(AllocationOpened { allow_substitution: true, ..opened });
    let opened = CoordinatorFact { incarnation: Incarnation(1), work: Work::from_fact(Some(&opened)).unwrap() };
    WelcomeWork { opened, id: allocation(n), shipped, cancelled, lost: 0, requested: 0 }
}

/// Each write moves the marker. A stale store whose marker matches would open for business after a restart.
#[test]
fn settled_work_is_not_written_to_a_store_that_does_not_know_of_its_recovery() {
    let (store, mut engine, _) = worked();
    let (mut coordinator, now) = (Coordinator::default(), LogTime(NOON));
    coordinator.range("A");
    coordinator.open(1, "A", 1);
    engine.follow(now, now.date(), &coordinator.feed, &coordinator.entries).unwrap();
    engine.handle(&context(Some(stamp(9))), ship("s-1", 1, 1)).unwrap();
    commit(&mut engine, &store);
    let work = welcomed((1, 1, 0));
    assert!(engine.state().is_settled(&work, &engine.archive()));
    engine.describe_settled(vec![work]).unwrap();
    assert!(group(&mut engine).is_none());
}

/// The store after a recovery of six replayed allocations, and the allocations that stayed in memory for it.
fn recovered(sifts: bool) -> (Vec<[Vec<u8>; 2]>, Vec<u64>) {
    let mut coordinator = Coordinator::default();
    coordinator.range("A");
    (1..=5).for_each(|n| coordinator.open(n, "A", 1));
    let (mut engine, now) = (ready(&LossyStore::default(), None), LogTime(NOON));
    engine.follow(now, now.date(), &coordinator.feed, &coordinator.entries[..1]).unwrap();
    engine.handle(&context(Some(stamp(1))), receipt("r-1", "A", 9)).unwrap();
    engine.follow(now, now.date(), &coordinator.feed, &coordinator.entries).unwrap();
    for n in 1..=2 {
        engine.handle(&context(Some(stamp(10 + n))), ship(&format!("s-{n}"), n, 1)).unwrap();
    }
    let hold = HoldFulfillmentOrder { order_id: OrderId::new("o-5").unwrap(), reason: "address".into() };
    engine.handle(&context(Some(stamp(20))), Command::HoldFulfillmentOrder(hold)).unwrap();
    for n in 4..=5 {
        let work = Work::Cancel { id: allocation(n), requested_total: 1 };
        let cancel = CoordinatorFact { incarnation: Incarnation(1), work };
        engine.handle(&context(None), Command::FollowCoordinator(cancel)).unwrap();
    }
    // The last fact, which ends the hold, is lost.
    let mut kept = group(&mut engine).unwrap().entries;
    kept.pop();

    let store = LossyStore::default();
    let mut reborn = ready(&store, None);
    reborn.replay(1, &kept).unwrap();
    // The coordinator did not hear that 2 was shipped and 4 cancelled. 3 is open, and only the coordinator knows of 6.
    let work = [(1, 1, 0), (2, 0, 0), (3, 0, 0), (4, 0, 0), (5, 0, 1), (6, 1, 0)].map(welcomed);
    let (settled, rest): (_, Vec<_>) =
        work.into_iter().partition(|one| sifts && reborn.state().is_settled(one, &reborn.archive()));
    reborn.describe_settled(settled).unwrap();
    let in_memory = rest.iter().map(|one| one.id.log_index).collect();
    begin_with(&mut reborn, Vec::new(), rest);
    commit(&mut reborn, &store);
    let mut stored = Vec::new();
    let mut note = |key: &[u8], value: &[u8]| {
        stored.push([key.to_vec(), value.to_vec()]);
        true
    };
    store.scan(&[], &[u8::MAX], &mut note).unwrap();
    (stored, in_memory)
}

#[test]
fn settled_work_does_not_stay_in_memory_and_gives_the_same_store() {
    let ((sifted, in_memory), (whole, _)) = (recovered(true), recovered(false));
    assert_eq!(in_memory, [3, 4, 5, 6]);
    assert_eq!(sifted, whole);
}

#[test]
fn a_node_that_shipped_while_it_counted_as_lost_answers_for_that_work() {
    let (store, mut engine, _) = worked();
    let (mut coordinator, now) = (Coordinator::default(), LogTime(NOON));
    coordinator.range("A");
    coordinator.open(1, "A", 1);
    engine.follow(now, now.date(), &coordinator.feed, &coordinator.entries).unwrap();
    engine.handle(&context(Some(stamp(9))), ship("s-1", 1, 1)).unwrap();
    let work = WelcomeWork { requested: 1, ..welcomed((1, 0, 0)) };
    assert!(!engine.state().is_settled(&work, &engine.archive()));
    commit(&mut engine, &store);
    let cell = WelcomeCell { stock_key: key("A"), granted: 1, returned: 0, shortfall: 0 };
    begin_with(&mut engine, vec![cell], vec![work]);
    assert_eq!(engine.state().cell(&key("A")).map(|cell| (cell.outstanding(), cell.open)), Some((0, 0)));
    let later_ms = NOON + 10 * 60_000;
    engine.handle(&at(later_ms, later_ms, 10), end()).unwrap();
    let bodies = group(&mut engine).unwrap().entries.into_iter().map(|entry| EntryBody::decode(entry.body).unwrap());
    let answers = bodies.filter_map(|body| match body.fact {
        Some(Fact::CancellationAnswered(answer)) => Some((answer.requested_total, answer.cancelled_total)),
        _ => None,
    });
    assert_eq!(answers.collect::<Vec<_>>(), [(1, 0)]);
}

/// The store knows no receipts for the shipped or the sold units. A manifest and a count are accepted as correct all the same.
#[test]
fn what_left_was_there_whatever_the_records_say() {
    let (_, mut engine, _) = worked();
    // 15 were received, and 18 sold.
    let Command::Sell(Sell { sale, .. }) = sale("s-1", "A", 18) else { unreachable!("a sale") };
    let sale = CounterSale { sold_time_ms: Some(NOON), ..sale };
    engine.handle(&context(Some(stamp(5))), Command::RecordSale(RecordSale { sale, require_cover: false })).unwrap();
    engine.replay(1, &[]).unwrap();
    let work = |(n, quantity): (u64, i64)| {
        let Fact::AllocationOpened(opened) = opening(2, n, "A", quantity) else { unreachable!("work") };
        let opened = Fact::AllocationOpened(AllocationOpened { order_id: "o-1".into(), ..opened });
        let opened = CoordinatorFact { incarnation: Incarnation(1), work: Work::from_fact(Some(&opened)).unwrap() };
        WelcomeWork { opened, id: allocation(n), shipped: 0, cancelled: 0, lost: 0, requested: 0 }
    };
    begin_with(&mut engine, Vec::new(), [(1, 4), (2, 2)].map(work).into());
    let lines = [(1, 4), (2, 2)].map(|(n, quantity)| ShipLine::plain(allocation(n), quantity)).into();
    let parcel = ShipItems::plain(OrderId::new("p-1").unwrap(), lines, String::new(), String::new());
    engine.handle(&context(Some(stamp(6))), Command::AuditShipment(AuditShipment(parcel))).unwrap();
    let cell = |engine: &Engine| engine.state().cell(&key("A")).copied().unwrap();
    let after = cell(&engine);
    assert_eq!((after.on_hand, after.sold_ahead, after.shipped_total), (0, 0, 6));
    let count = AuditStock { count_id: OrderId::new("c-1").unwrap(), stock_key: key("A"), sellable: 7 };
    engine.handle(&context(Some(stamp(7))), Command::AuditStock(count)).unwrap();
    assert_eq!(cell(&engine).on_hand, 7);
}
