//! Simulated clients. They place orders, repeat them, read availability and create items at any replica, and record the answers.

use rand::RngExt;

use super::history::{Ask, Call, Item, Told, linearizable};
use super::node::{Taken, Worked};
use super::requests::{LATE, STOCKED, UNITS};
use super::world::World;

/// Most calls about one item. A history of thousands would take the checker too long, and many short histories find more bugs.
const CALLS_OF_ITEM: usize = 48;
/// Most calls in flight.
const WAITING: usize = 10;

#[derive(Default)]
pub struct Clients {
    /// Calls that wait for an answer, and the step at which each gives up.
    waiting: Vec<(usize, i64)>,
    /// Requested orders: item, id, units.
    orders: Vec<(usize, u32, i64)>,
    of_item: [usize; STOCKED + LATE],
}

impl Clients {
    /// Sometimes makes a call.
    pub fn ask(&mut self, world: &mut World) {
        world.supply_more(self);
        let step = world.step;
        self.waiting
            .retain(|(call, until)| *until > step && world.calls[*call].answer.is_none() && !world.void.contains(call));
        if self.waiting.len() >= WAITING || !world.chance(500) {
            return;
        }
        let ids: Vec<u64> = world.nodes.keys().copied().filter(|id| world.is_up(*id)).collect();
        if ids.is_empty() {
            return;
        }
        let leaders: Vec<u64> = ids
            .iter()
            .copied()
            .filter(|id| world.nodes[id].replica.as_ref().is_some_and(|replica| replica.leads()))
            .collect();
        let (item, ask) = self.draw(world);
        if !self.may_ask(item) {
            return;
        }
        // Writes go to who believes to lead, and there may be several; reads go anywhere.
        let at = if ask == Ask::Read || leaders.is_empty() { &ids } else { &leaders };
        let at = at[world.random.random_range(0..at.len())];
        let call = world.calls.len();
        let asked_at = world.event(call as u64);
        world.calls.push(Call { item, ask, asked_at, answer: None, excused: 0 });
        let now = world.reading(at);
        let taken = world.nodes.get_mut(&at).map_or(Taken::Void, |node| node.ask(call, item, ask, now));
        match taken {
            Taken::Waits => {
                let patience = world.random.random_range(20..120);
                self.waiting.push((call, step + patience));
            }
            Taken::AtOnce(told) => world.told(call, told),
            Taken::Void => world.void(call, self),
        }
    }

    /// Counts a call about an item, if the item's history has room for it.
    pub fn may_ask(&mut self, item: usize) -> bool {
        let room = self.of_item[item] < CALLS_OF_ITEM;
        self.of_item[item] += usize::from(room);
        room
    }

    /// Uncounts a call that was not executed.
    pub fn forget(&mut self, item: usize) {
        self.of_item[item] -= 1;
    }

    fn draw(&mut self, world: &mut World) -> (usize, Ask) {
        let random = &mut world.random;
        let stocked = random.random_range(0..STOCKED);
        let late = STOCKED + random.random_range(0..LATE);
        match random.random_range(0..100) {
            0..35 => {
                let (id, units) = (u32::try_from(self.orders.len()).unwrap() + 1, random.random_range(1..5));
                self.orders.push((stocked, id, units));
                (stocked, Ask::Place { order: id, units })
            }
            35..55 if !self.orders.is_empty() => {
                let (item, order, units) = self.orders[random.random_range(0..self.orders.len())];
                let other = random.random_range(0..3) == 0;
                (item, Ask::Place { order, units: if other { units + 1 } else { units } })
            }
            55..60 => (late, Ask::Create),
            60..72 => {
                let id = u32::try_from(self.orders.len()).unwrap() + 1;
                self.orders.push((late, id, 1));
                (late, Ask::Place { order: id, units: 1 })
            }
            _ => (stocked, Ask::Read),
        }
    }
}

impl World {
    pub fn told(&mut self, call: usize, told: Told) {
        let at = self.event(call as u64 ^ 0xa5a5);
        match told {
            Told::Free(_) => self.counts.reads += 1,
            Told::UnknownItem | Told::IdReused => self.counts.refusals += 1,
            Told::Granted => self.counts.grants += 1,
            Told::Placed { .. } => self.counts.placed += 1,
            Told::Created => {}
        }
        self.counts.answered += 1;
        self.calls[call].answer = Some((at, told));
    }

    pub fn void(&mut self, call: usize, clients: &mut Clients) {
        clients.forget(self.calls[call].item);
        self.void.insert(call);
    }

    /// Lets a replica work, and processes the results.
    pub fn work(&mut self, id: u64, clients: &mut Clients) {
        let (now, heard) = (self.reading(id), self.hears(id));
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let worked = node.work(now, &mut self.random, self.faults, heard);
        let Worked { messages, told, excused, supplied, void, unknown, applied, crashed, fault, installed, .. } =
            worked;
        self.counts.unknown += unknown;
        self.counts.snapshots_installed += installed;
        for (index, digest) in applied {
            self.event(index ^ u64::from(digest[0]) << 40);
            // Agreement: the first to apply an index decides it for all.
            let decided = *self.decided.entry(index).or_insert(digest);
            assert_eq!(decided, digest, "seed {}: replica {id} is in another state at {index}", self.seed);
            self.counts.log_entries = self.counts.log_entries.max(index);
        }
        for (call, told) in told {
            self.told(call, told);
        }
        for (call, units) in excused {
            self.counts.excused += usize::from(self.calls[call].excused == 0);
            self.calls[call].excused += units;
        }
        if let Some(seq) = supplied {
            self.supplied(seq);
        }
        for call in void {
            self.void(call, clients);
        }
        for message in messages {
            self.send(id, message);
        }
        if let Some(fault) = fault {
            self.stop_for_good(id, &fault);
        } else if crashed {
            self.crash(id);
        }
    }

    /// Checks that each item's history is linearizable.
    pub fn check_history(&self) {
        for item in 0..STOCKED + LATE {
            let calls: Vec<Call> = self
                .calls
                .iter()
                .enumerate()
                .filter(|(n, call)| call.item == item && !self.void.contains(n))
                .map(|(_, call)| call.clone())
                .collect();
            let stocked = item < STOCKED;
            let free = if stocked { UNITS.iter().sum() } else { 0 };
            let began = Item { exists: stocked, free, waiting: 0, orders: Default::default() };
            assert!(
                linearizable(&calls, &began),
                "seed {}: no order explains what clients were told of item {item}: {calls:#?}",
                self.seed
            );
        }
    }
}
