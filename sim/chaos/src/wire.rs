//! The simulated network: messages in flight, which may be lost, duplicated, reordered or cut off.
//!
//! It knows nothing of the meaning of messages.

use std::collections::{BTreeMap, BTreeSet};

use raft::eraftpb::Message;
use rand::RngExt;
use rand::rngs::StdRng;
use stockmesh_coordinator::replica::members::StoreId;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_types::FeedId;

use super::trace::Fault;

/// A process of the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Place {
    /// A coordinator's replica, by id.
    Replica(u64),
    /// A node, by its place in the list.
    Site(usize),
    /// Finance.
    Finance,
}

/// A message.
#[derive(Clone)]
pub(super) enum Packet {
    /// A message between replicas, with the id of the sender's disk.
    Raft(StoreId, Box<Message>),
    /// Entries of a feed.
    Feed(FeedId, Vec<FeedEntry>),
}

/// Maximum packets in flight. Beyond it the oldest are lost, as on a link with a full queue.
const ROOM: usize = 4_000;

/// The network.
#[derive(Default)]
pub(super) struct Wire {
    /// Packets in flight, by arrival step, in the order in which they were sent. No step's list is empty.
    under_way: BTreeMap<i64, Vec<(Place, Place, Packet)>>,
    packets: usize,
    /// Directed links that are cut.
    pub(super) cut: BTreeSet<(Place, Place)>,
}

impl Wire {
    /// Sends a packet, and returns the faults that it met.
    pub(super) fn send(
        &mut self,
        step: i64,
        (from, to): (Place, Place),
        packet: Packet,
        faults: Option<&mut StdRng>,
    ) -> Option<Fault> {
        let Some(random) = faults else {
            self.put(step + 1, from, to, packet);
            return None;
        };
        if random.random_range(0..1_000) < 60 {
            return Some(Fault::Lost);
        }
        let due = step + random.random_range(1..8);
        let doubled = random.random_range(0..1_000) < 40;
        if doubled {
            let later = due + random.random_range(1..40);
            self.put(later, from, to, packet.clone());
        }
        self.put(due, from, to, packet);
        doubled.then_some(Fault::Doubled)
    }

    fn put(&mut self, due: i64, from: Place, to: Place, packet: Packet) {
        self.under_way.entry(due).or_default().push((from, to, packet));
        self.packets += 1;
        if self.packets > ROOM
            && let Some(mut first) = self.under_way.first_entry()
        {
            first.get_mut().remove(0);
            self.packets -= 1;
            if first.get().is_empty() {
                first.remove();
            }
        }
    }

    /// Messages that arrive now. Messages on a link that is cut are lost.
    pub(super) fn arrived(&mut self, step: i64) -> Vec<(Place, Place, Packet)> {
        let mut due = Vec::new();
        while let Some(first) = self.under_way.first_entry().filter(|first| *first.key() <= step) {
            due.append(&mut first.remove());
        }
        self.packets -= due.len();
        due.retain(|(from, to, _)| self.is_open(*from, *to));
        due
    }

    /// Drops the messages in flight from a process.
    pub(super) fn forget_from(&mut self, place: Place) {
        self.under_way.retain(|_, packets| {
            packets.retain(|(from, ..)| *from != place);
            !packets.is_empty()
        });
        self.packets = self.under_way.values().map(Vec::len).sum();
    }

    /// Whether messages get through from `from` to `to`.
    pub(super) fn is_open(&self, from: Place, to: Place) -> bool {
        !self.cut.contains(&(from, to))
    }

    /// Both ways.
    pub(super) fn is_open_both_ways(&self, one: Place, other: Place) -> bool {
        self.is_open(one, other) && self.is_open(other, one)
    }
}
