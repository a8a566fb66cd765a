//! The history of clients' requests and answers, and its linearizability checker.
//!
//! Linearizability is local: a history is linearizable when each item's part is. For each item, the checker searches for an order of operations that
//! respects real time, and in which a simple model gives every recorded answer. It uses Wing and Gong's algorithm, with Lowe's cache of tried
//! configurations. An operation with an unknown outcome may have happened at any time after its request, or never.

use std::collections::{BTreeMap, HashSet};

/// A client's request about one item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ask {
    /// Adds the item to the catalog.
    Create,
    /// Order units under an id.
    Place { order: u32, units: i64 },
    /// A node grants this many more units.
    Grant { units: i64 },
    /// How many units can be promised?
    Read,
}

/// Its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Told {
    Created,
    Granted,
    Placed { promised: i64 },
    UnknownItem,
    IdReused,
    Free(i64),
}

/// One call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    pub item: usize,
    pub ask: Ask,
    pub asked_at: u64,
    /// Time and content of the answer; `None`: the outcome is unknown.
    pub answer: Option<(u64, Told)>,
    /// Units by which an order may fall short of the free units ([`super::in_flight`]).
    pub excused: i64,
}

/// The sequential model of one item. An order's missing units wait in a queue. The leader promises them eventually, and only a read reveals when.
/// Waiting orders go first. A new order gets all the remaining units that it needs, and not a unit more.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Item {
    pub exists: bool,
    /// Units that can be promised. The queue may already have taken some of them.
    pub free: i64,
    /// Units in the queue, unless they were promised meanwhile.
    pub waiting: i64,
    /// Units ordered and promised at first, by order.
    pub orders: BTreeMap<u32, (i64, i64)>,
}

impl Item {
    /// Whether the model allows this answer now. If so, applies the operation.
    fn act(&mut self, ask: Ask, told: Option<Told>, excused: i64) -> bool {
        match (ask, told) {
            (Ask::Create, Some(Told::Created) | None) => {
                self.exists = true;
                true
            }
            (Ask::Grant { units }, Some(Told::Granted) | None) => {
                self.free += units;
                true
            }
            (Ask::Read, Some(Told::Free(free))) => {
                let queued = self.free - free;
                self.free -= queued.max(0);
                self.waiting -= queued.max(0);
                queued >= 0 && self.waiting >= 0
            }
            (Ask::Place { order, units }, told) => match (self.orders.get(&order), told) {
                (Some((known, promised)), Some(Told::Placed { promised: told })) => {
                    *known == units && (*promised..=units).contains(&told)
                }
                (Some((known, _)), Some(Told::IdReused)) => *known != units,
                (None, Some(Told::UnknownItem)) => !self.exists,
                (None, Some(Told::Placed { promised })) => self.placed(order, units, promised, excused),
                // Its promised units are unknown. As many as there were take the most from others; the queue gets the
                // rest.
                (None, None) => self.placed(order, units, 0, units),
                _ => false,
            },
            _ => false,
        }
    }

    /// Units that an order gets now. Units that the queue took meanwhile reduce `free` and `waiting` alike, so they make no difference.
    fn gets(&self, units: i64) -> i64 {
        units.min(self.free - self.waiting).max(0)
    }

    fn placed(&mut self, order: u32, units: i64, promised: i64, excused: i64) -> bool {
        let gets = self.gets(units);
        self.orders.insert(order, (units, promised));
        self.free -= promised;
        self.waiting += units - promised;
        self.exists && (gets - excused..=gets).contains(&promised)
    }
}

/// Searches for an order that explains all answers. The calls concern one item, whose initial state is `item`.
pub fn linearizable(calls: &[Call], item: &Item) -> bool {
    let mut calls: Vec<&Call> = calls.iter().collect();
    // Reads without an answer are left out: they may never have happened, and nobody would see them.
    calls.retain(|call| call.answer.is_some() || call.ask != Ask::Read);
    calls.sort_by_key(|call| call.asked_at);
    let mut tried: HashSet<(Vec<u64>, Item)> = HashSet::new();
    let mut done = vec![0u64; calls.len().div_ceil(64)];
    search(&calls, &mut done, item, &mut tried)
}

fn is_done(done: &[u64], at: usize) -> bool {
    done[at / 64] >> (at % 64) & 1 == 1
}

fn search(calls: &[&Call], done: &mut Vec<u64>, item: &Item, tried: &mut HashSet<(Vec<u64>, Item)>) -> bool {
    let open = |done: &[u64]| (0..calls.len()).filter(|at| !is_done(done, *at)).collect::<Vec<_>>();
    let left = open(done);
    // The earliest answer among those left: nothing that was asked after it may come before it.
    let Some(deadline) = left.iter().filter_map(|at| calls[*at].answer.map(|(at, _)| at)).min() else { return true };
    if !tried.insert((done.clone(), item.clone())) {
        return false;
    }
    let possible = |at: &usize| calls[*at].asked_at <= deadline;
    let outcome = |at: usize| {
        let (call, mut next) = (calls[at], item.clone());
        next.act(call.ask, call.answer.map(|(_, told)| told), call.excused).then_some(next)
    };
    // An answered call that is possible now and changes nothing comes first: no call after it needs it later.
    let idle = left.iter().copied().filter(possible).filter(|at| calls[*at].answer.is_some());
    let idle = idle.into_iter().find(|at| outcome(*at).is_some_and(|next| next == *item));
    for at in left.into_iter().filter(possible).filter(|at| idle.is_none_or(|idle| idle == *at)) {
        let Some(next) = outcome(at) else { continue };
        // A call without an effect and without an answer need not have happened.
        if calls[at].answer.is_none() && next == *item {
            continue;
        }
        done[at / 64] |= 1 << (at % 64);
        if search(calls, done, &next, tried) {
            return true;
        }
        done[at / 64] &= !(1 << (at % 64));
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    fn call(ask: Ask, asked_at: u64, answer: Option<(u64, Told)>) -> Call {
        Call { item: 0, ask, asked_at, answer, excused: 0 }
    }

    fn stocked(free: i64) -> Item {
        Item { exists: true, free, waiting: 0, orders: BTreeMap::new() }
    }

    #[test]
    fn the_checker_tells_good_histories_from_bad_ones() {
        let place = |order, units| Ask::Place { order, units };
        let placed = |promised| Told::Placed { promised };
        let cases: Vec<(&str, Vec<Call>, bool)> = vec![
            (
                "one after the other",
                vec![call(place(1, 3), 1, Some((2, placed(3)))), call(Ask::Read, 3, Some((4, Told::Free(2))))],
                true,
            ),
            (
                "a stale read",
                vec![call(place(1, 3), 1, Some((2, placed(3)))), call(Ask::Read, 3, Some((4, Told::Free(5))))],
                false,
            ),
            (
                "a read beside it may see either",
                vec![
                    call(place(1, 3), 1, Some((5, placed(3)))),
                    call(Ask::Read, 2, Some((3, Told::Free(5)))),
                    call(Ask::Read, 4, Some((6, Told::Free(2)))),
                ],
                true,
            ),
            (
                "back in time",
                vec![
                    call(place(1, 3), 1, Some((9, placed(3)))),
                    call(Ask::Read, 2, Some((3, Told::Free(2)))),
                    call(Ask::Read, 4, Some((5, Told::Free(5)))),
                ],
                false,
            ),
            (
                "a unit twice",
                vec![call(place(1, 5), 1, Some((3, placed(5)))), call(place(2, 5), 2, Some((4, placed(5))))],
                false,
            ),
            (
                "an unknown one may have happened",
                vec![call(place(1, 5), 1, None), call(place(2, 5), 2, Some((4, placed(0))))],
                true,
            ),
            ("or not", vec![call(place(1, 5), 1, None), call(place(2, 5), 2, Some((4, placed(5))))], true),
            ("nothing is taken by nobody", vec![call(Ask::Read, 2, Some((4, Told::Free(3))))], false),
            (
                "nor by what was asked later",
                vec![call(Ask::Read, 2, Some((4, Told::Free(3)))), call(place(1, 2), 5, Some((6, placed(2))))],
                false,
            ),
            ("less than was free", vec![call(place(1, 4), 1, Some((2, placed(3))))], false),
            (
                "less than was free, after an order that had less",
                vec![call(place(1, 3), 1, Some((2, placed(3)))), call(place(2, 4), 3, Some((4, placed(1))))],
                false,
            ),
            (
                "less than was free beside another that may have had it",
                vec![call(place(1, 3), 1, None), call(place(2, 4), 2, Some((3, placed(2))))],
                true,
            ),
            ("but not so little", vec![call(place(1, 3), 1, None), call(place(2, 4), 2, Some((3, placed(1))))], false),
            (
                "the queue takes what comes",
                vec![
                    call(place(1, 8), 1, Some((2, placed(5)))),
                    call(Ask::Grant { units: 4 }, 3, Some((6, Told::Granted))),
                    call(Ask::Read, 4, Some((5, Told::Free(0)))),
                    call(Ask::Read, 7, Some((8, Told::Free(4)))),
                    call(Ask::Read, 9, Some((10, Told::Free(1)))),
                    call(place(1, 8), 11, Some((12, placed(8)))),
                ],
                true,
            ),
            (
                "and goes before a new order",
                vec![
                    call(place(1, 8), 1, Some((2, placed(5)))),
                    call(Ask::Grant { units: 4 }, 3, Some((4, Told::Granted))),
                    call(place(2, 3), 5, Some((6, placed(1)))),
                    call(Ask::Read, 7, Some((8, Told::Free(0)))),
                ],
                true,
            ),
            (
                "a new order goes before the queue",
                vec![
                    call(place(1, 8), 1, Some((2, placed(5)))),
                    call(Ask::Grant { units: 4 }, 3, Some((4, Told::Granted))),
                    call(place(2, 3), 5, Some((6, placed(3)))),
                ],
                false,
            ),
            (
                "the queue keeps more from a new order than it takes",
                vec![
                    call(place(1, 8), 1, Some((2, placed(5)))),
                    call(Ask::Grant { units: 6 }, 3, Some((4, Told::Granted))),
                    call(place(2, 3), 5, Some((6, placed(0)))),
                ],
                false,
            ),
            (
                "and not more than it lacks",
                vec![call(place(1, 4), 1, Some((2, placed(4)))), call(Ask::Read, 5, Some((6, Told::Free(0))))],
                false,
            ),
            (
                "a repeat has the first answer",
                vec![
                    call(place(1, 4), 1, Some((2, placed(4)))),
                    call(place(1, 4), 3, Some((4, placed(4)))),
                    call(place(1, 2), 5, Some((6, Told::IdReused))),
                    call(Ask::Read, 7, Some((8, Told::Free(1)))),
                ],
                true,
            ),
            (
                "a definite refusal of what exists",
                vec![
                    call(Ask::Create, 1, Some((2, Told::Created))),
                    call(place(1, 1), 3, Some((4, Told::UnknownItem))),
                ],
                false,
            ),
        ];
        for (name, calls, expected) in cases {
            assert_eq!(linearizable(&calls, &stocked(5)), expected, "{name}");
        }
        // A failed decision excuses as many units as it held, and none more.
        for (promised, excused, expected) in [(4, 1, true), (3, 1, true), (2, 1, false), (5, 1, false), (0, 4, true)] {
            let calls = [Call { excused, ..call(place(1, 4), 1, Some((2, placed(promised)))) }];
            assert_eq!(linearizable(&calls, &stocked(5)), expected, "{promised} promised, {excused} excused");
        }
        let fresh = Item { exists: false, ..stocked(0) };
        let refused = vec![call(Ask::Place { order: 1, units: 1 }, 1, Some((2, Told::UnknownItem)))];
        assert!(linearizable(&refused, &fresh));
    }
}
