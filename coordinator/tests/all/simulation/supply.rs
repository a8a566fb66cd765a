//! A node that occasionally grants more units. It pushes its feed, and resends unacknowledged entries until they are applied.

use rand::RngExt;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_proto::raft::v1::command::Kind;

use super::clients::Clients;
use super::history::{Ask, Call, Told};
use super::requests::{STOCKED, grant_entry, pushed};
use super::world::World;

/// Approximate number of grants per thousand steps.
const OFTEN: u32 = 30;

/// The node's feed.
pub struct Supply {
    head: Head,
    entries: Vec<FeedEntry>,
    /// The call of each entry.
    calls: Vec<usize>,
    /// Cumulative rights of each item.
    granted: [i64; STOCKED],
    acknowledged: usize,
    /// When to resend unacknowledged entries.
    again: i64,
}

impl Default for Supply {
    fn default() -> Self {
        Self { head: Head::START, entries: vec![], calls: vec![], granted: [0; STOCKED], acknowledged: 0, again: 0 }
    }
}

impl World {
    /// Sometimes grants units, and pushes the entries that are not known to be applied.
    pub fn supply_more(&mut self, clients: &mut Clients) {
        let item = self.random.random_range(0..STOCKED);
        if self.chance(OFTEN) && clients.may_ask(item) {
            let units = self.random.random_range(1..6);
            let call = self.calls.len();
            let asked_at = self.event(call as u64);
            self.calls.push(Call { item, ask: Ask::Grant { units }, asked_at, answer: None, excused: 0 });
            let supply = &mut self.supply;
            supply.granted[item] += units;
            supply.entries.push(grant_entry(&mut supply.head, item, supply.granted[item]));
            supply.calls.push(call);
            supply.again = self.step;
        }
        let leader = self.leader().and_then(|id| self.nodes.get_mut(&id)).filter(|node| node.takes_writes());
        let Supply { entries, acknowledged, again, .. } = &mut self.supply;
        if let Some(node) = leader
            && *again <= self.step
            && *acknowledged < entries.len()
        {
            node.supply(Kind::ApplyFacts(pushed(entries[*acknowledged..].to_vec())));
            *again = self.step + 40;
        }
    }

    /// Entries up to this one took effect.
    pub fn supplied(&mut self, seq: u64) {
        let seq = usize::try_from(seq).unwrap();
        let news = self.supply.acknowledged..seq.max(self.supply.acknowledged);
        self.supply.acknowledged = news.end;
        for entry in news {
            let call = self.supply.calls[entry];
            self.told(call, Told::Granted);
        }
    }
}
