//! Tests handheld steps on a disk that loses unsynced writes: a step and its number are kept or lost together.

use stockmesh_node::engine::Engine;
use stockmesh_node::engine::handhelds::{RefusedStep, Step, last_step, refused_steps, taken};
use stockmesh_node::store::{Mark, Store};
use stockmesh_node_core::command::{Command, ExpirePickups, PickItems, StagePickup};
use stockmesh_types::{DAY_MS, LogTime, OrderId, Reason};

use crate::common::{LossyStore, NOON, allocation, context, group, key, ready, receipt, stamp};

fn step(handheld: &str, number: u64) -> Step {
    Step { handheld: handheld.into(), number, made_ms: NOON + i64::try_from(number).unwrap(), happened: None }
}

fn refused(handheld: &str, number: u64) -> RefusedStep {
    RefusedStep {
        handheld: handheld.into(),
        number,
        person: "ann".into(),
        form: "do=pick".into(),
        ..Default::default()
    }
}

/// Writes the open group.
fn written(engine: &mut Engine, disk: &LossyStore) -> Option<Mark> {
    let group = group(engine)?;
    disk.write(&group.batch).unwrap();
    Some(group.mark)
}

fn on_hand(engine: &Engine) -> i64 {
    engine.state().cell(&key("A")).map_or(0, |cell| cell.on_hand)
}

/// A node with item A and nothing on hand.
fn node(disk: &LossyStore) -> (Engine, Option<Mark>) {
    let mut engine = ready(disk, None);
    let mut coordinator = crate::common::Coordinator::default();
    coordinator.range("A");
    engine.follow(LogTime(NOON), LogTime(NOON).date(), &coordinator.feed, &coordinator.entries).unwrap();
    let mark = written(&mut engine, disk);
    disk.sync().unwrap();
    (engine, mark)
}

#[test]
fn a_step_and_its_number_are_lost_or_kept_together() {
    let disk = LossyStore::default();
    let (mut engine, mark) = node(&disk);
    let take = |engine: &mut Engine, number: u64| {
        let id = format!("r-{number}");
        engine.handle_step(&context(Some(stamp(number))), receipt(&id, "A", 1), Some(&step("h1", number)))
    };
    take(&mut engine, 4).unwrap();
    written(&mut engine, &disk);
    disk.crash();
    let mut engine = ready(&disk, mark);
    assert_eq!((on_hand(&engine), last_step(&engine.archive(), "h1")), (0, 0));

    take(&mut engine, 4).unwrap();
    // Seen at once, before it is written.
    assert_eq!(take(&mut engine, 4).unwrap_err().reason, Reason::StepTaken);
    let mark = written(&mut engine, &disk);
    disk.sync().unwrap();
    disk.crash();
    let mut engine = ready(&disk, mark);
    assert_eq!((on_hand(&engine), last_step(&engine.archive(), "h1")), (1, 4));
    for (number, taken) in [(3, false), (4, false), (7, true), (6, false)] {
        assert_eq!(take(&mut engine, number).is_ok(), taken, "step {number}");
    }
    assert_eq!(on_hand(&engine), 2);
    let other = engine.handle_step(&context(Some(stamp(90))), receipt("r-90", "A", 1), Some(&step("h2", 1)));
    other.expect("each handheld has numbers of its own");
}

#[test]
fn a_repeat_is_told_from_the_step_of_a_copied_handheld() {
    let disk = LossyStore::default();
    let (mut engine, _) = node(&disk);
    engine.handle_step(&context(Some(stamp(7))), receipt("r-7", "A", 1), Some(&step("h1", 7))).unwrap();
    let last = taken(&engine.archive(), "h1");
    for (other, copied) in [
        (step("h1", 7), false),
        (Step { made_ms: NOON, ..step("h1", 7) }, true),
        (step("h1", 6), true),
        (step("h1", 8), false),
    ] {
        assert_eq!(last.is_copied(&other), copied, "{other:?}");
    }
}

#[test]
fn a_refused_step_waits_until_a_person_has_put_it_right() {
    let disk = LossyStore::default();
    let (mut engine, _) = node(&disk);
    let unknown = receipt("r-1", "B", 1);
    let refusal = engine.handle_step(&context(Some(stamp(1))), unknown, Some(&step("h1", 1))).unwrap_err();
    assert_eq!((refusal.reason, last_step(&engine.archive(), "h1")), (Reason::UnknownItem, 0), "it may be sent again");
    for (number, kept, waiting) in [(1, Ok(()), 1), (1, Err(Reason::StepTaken), 1), (2, Ok(()), 2)] {
        let answer = engine.keep_refused(LogTime(NOON), &refused("h1", number));
        assert_eq!((answer.map_err(|reject| reject.reason), refused_steps(&engine.archive()).len()), (kept, waiting));
    }
    assert_eq!(last_step(&engine.archive(), "h1"), 2);
    let waiting = refused_steps(&engine.archive());
    assert_eq!(waiting[0].1, refused("h1", 1));
    engine.settle_refused(waiting[1].0).unwrap();
    assert_eq!(engine.settle_refused(waiting[1].0).unwrap_err().reason, Reason::UnknownRefusedStep);
    engine.keep_refused(LogTime(NOON + 1), &refused("h1", 3)).unwrap();
    let numbers: Vec<u64> = refused_steps(&engine.archive()).iter().map(|(number, _)| *number).collect();
    assert_eq!((numbers.len(), numbers[0]), (2, waiting[0].0));
}

#[test]
fn units_that_were_picked_for_nothing_are_one_task() {
    let disk = LossyStore::default();
    let (mut engine, _) = node(&disk);
    let mut keep = |number, form: &str, units| {
        let step = RefusedStep { form: form.into(), units, ..refused("h1", number) };
        engine.keep_refused(LogTime(NOON), &step).unwrap();
        refused_steps(&engine.archive())
    };
    let first = keep(1, "do=pick&allocation=a", 1);
    let both = keep(2, "do=pick&allocation=a", 2);
    assert_eq!((both.len(), both[0].1.units), (1, 3));
    assert_ne!(both[0].0, first[0].0, "a page that shows one unit settles no other");
    assert_eq!(keep(3, "do=pick&allocation=b", 1).len(), 2);
    assert_eq!(keep(4, "do=ship", 0).len(), 3);
    assert_eq!(keep(5, "do=ship", 0).len(), 4);
}

#[test]
fn the_goods_of_an_expired_pickup_are_to_be_put_back() {
    let disk = LossyStore::default();
    let (mut engine, _) = node(&disk);
    engine.handle_step(&context(None), receipt("r-1", "A", 5), Some(&step("h1", 1))).unwrap();
    let mut coordinator = crate::common::Coordinator::default();
    coordinator.range("A");
    coordinator.open(1, "A", 2);
    engine.follow(LogTime(NOON), LogTime(NOON).date(), &coordinator.feed, &coordinator.entries).unwrap();
    let stage = StagePickup {
        pickup_id: OrderId::new("p-1").unwrap(),
        order_id: OrderId::new("o-1").unwrap(),
        ready_time_ms: None,
        expires_time_ms: Some(NOON + DAY_MS),
        code: "123456".into(),
        salt: b"salt".to_vec(),
        desk_code: None,
    };
    for command in
        [Command::PickItems(PickItems { allocation: allocation(1), quantity: 2 }), Command::StagePickup(stage)]
    {
        engine.handle(&context(None), command).unwrap();
    }
    for (now, tasks) in [(NOON, vec![]), (NOON + DAY_MS, vec![2]), (NOON + 2 * DAY_MS, vec![2])] {
        let mut context = context(None);
        context.now = LogTime(now);
        engine.handle(&context, Command::ExpirePickups(ExpirePickups)).unwrap();
        assert_eq!(refused_steps(&engine.archive()).iter().map(|(_, task)| task.units).collect::<Vec<_>>(), tasks);
    }
}

#[test]
fn neither_handhelds_nor_refused_steps_grow_without_end() {
    let disk = LossyStore::default();
    let (mut engine, _) = node(&disk);
    for n in 0..1_000 {
        engine.keep_refused(LogTime(NOON + n), &refused(&format!("h{n}"), 1)).unwrap();
    }
    let full = engine.keep_refused(LogTime(NOON), &refused("h0", 2)).unwrap_err();
    assert_eq!((full.reason, last_step(&engine.archive(), "h0")), (Reason::TooManyRefusedSteps, 1), "it is sent again");
    let take = |engine: &mut Engine, days: i64, handheld: &str, n: u64| {
        let mut context = context(None);
        context.now = LogTime(NOON + days * DAY_MS);
        let taken = engine.handle_step(&context, receipt(&format!("r-{n}"), "A", 1), Some(&step(handheld, 5)));
        taken.map(|_| ()).map_err(|reject| reject.reason)
    };
    assert_eq!(take(&mut engine, 1, "new", 1), Err(Reason::TooManyHandhelds));
    assert_eq!(take(&mut engine, 1, "h7", 2), Ok(()), "a known one goes on");
    assert_eq!(take(&mut engine, 90, "new", 3), Ok(()));
    assert_eq!(
        (last_step(&engine.archive(), "h0"), last_step(&engine.archive(), "h1")),
        (0, 1),
        "the quietest made room"
    );
}
