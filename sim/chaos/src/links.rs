//! Links push and pull feed entries. They may duplicate and reorder entries; receivers must cope.
//!
//! Nodes push their facts to the coordinator and to finance, and pull their work. Finance pulls the coordinator's facts. Each restore from a backup
//! begins a new *incarnation* of the coordinator group. Its consumers first ask which incarnation is current: see `rebirth`.

use rand::RngExt;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_proto::raft::v1::{AcknowledgeFeed, NoteLateFacts, command};
use stockmesh_types::NodeId;

use super::recovery::read_coordinator;
use super::replica::{For, own};
use super::site::coordinators_feed;
use super::wire::{Packet, Place};
use super::world::{FINANCE, World};
use super::{Broken, Checked};

impl World {
    /// One step of all links.
    pub(super) fn links(&mut self) -> Checked {
        for n in 0..self.sites.len() {
            let here = Place::Site(n);
            if !self.is_up(here) || !self.chance(120) {
                continue;
            }
            let (to_coordinator, to_finance) = match &self.sites[n].recovery {
                Some(recovery) => recovery.pushes(),
                None => {
                    let name = self.sites[n].participant();
                    self.pull(here, &name)?;
                    (true, true)
                }
            };
            self.push(n, to_coordinator, to_finance);
            self.old_disk_speaks(n);
        }
        if self.is_up(Place::Finance) && self.chance(150) {
            self.pull(Place::Finance, FINANCE)?;
        }
        Ok(())
    }

    /// An abandoned disk reappears and reports its position. The coordinator alerts people, and applies nothing from the disk.
    fn old_disk_speaks(&mut self, n: usize) {
        let Some((&epoch, &head)) = self.sites[n].old_disk.iter().next() else { return };
        let Some((leader, state)) = read_coordinator(self, Place::Site(n)) else { return };
        let Ok(node) = NodeId::new(&self.sites[n].name) else { return };
        if !state.surfaced_late(&node, epoch, head) {
            self.sites[n].old_disk.remove(&epoch);
            return;
        }
        let late = NoteLateFacts { node: node.to_string(), epoch, head: Some(head.to_wire()) };
        if let Some(replica) = self.replicas.get_mut(&leader) {
            replica.submit(own(command::Kind::NoteLateFacts(late)), For::Nobody);
        }
    }

    fn push(&mut self, n: usize, to_coordinator: bool, to_finance: bool) {
        let (here, epoch) = (Place::Site(n), self.sites[n].epoch());
        let feed = self.sites[n].feed(epoch);
        let count = self.random.random_range(1..24);
        if to_coordinator && let Some(leader) = self.some_leader() {
            let node = NodeId::new(&self.sites[n].name).ok();
            let known = node.and_then(|node| self.replicas[&leader].state.node_cursor(&node));
            if let Some((_, cursor)) = known.filter(|(known, _)| known.0.max(1) == epoch) {
                let entries = self.sites[n].entries_after(cursor.seq, count);
                if !entries.is_empty() && self.wire.is_open(Place::Replica(leader), here) {
                    self.put(here, Place::Replica(leader), Packet::Feed(feed.clone(), entries));
                }
            }
        }
        if to_finance && self.is_up(Place::Finance) && self.wire.is_open(Place::Finance, here) {
            let entries = self.sites[n].entries_after(self.ledger.cursor(&feed).seq, count);
            if !entries.is_empty() {
                self.put(here, Place::Finance, Packet::Feed(feed, entries));
            }
        }
    }

    /// A consumer pulls the coordinator's feed from any replica, and reports its durable position.
    fn pull(&mut self, here: Place, destination: &str) -> Checked {
        let ids: Vec<u64> = self.replicas.keys().copied().filter(|id| self.is_up(Place::Replica(*id))).collect();
        if ids.is_empty() {
            return Ok(());
        }
        let from = ids[self.random.random_range(0..ids.len())];
        if !self.wire.is_open_both_ways(here, Place::Replica(from)) {
            return Ok(());
        }
        let Some(present) = self.replicas[&from].state.incarnation() else { return Ok(()) };
        let follows = match here {
            Place::Site(n) => &mut self.sites[n].follows,
            _ => &mut self.ledger.follows,
        };
        if *follows != Some(present.0) {
            // The replica says that the life is over which is followed: it is asked again.
            *follows = None;
            return Ok(());
        }
        let feed = coordinators_feed(destination, present.0);
        let durable = match here {
            Place::Site(n) => self.sites[n].followed,
            _ => self.ledger.cursor(&feed),
        };
        let after = match here {
            Place::Site(n) => self.sites[n].engine.as_ref().and_then(|engine| engine.cursor(&feed).ok()),
            _ => None,
        };
        let after = after.unwrap_or(durable).seq;
        let Some(standing) = self.replicas[&from].state.feed_head(destination) else { return Ok(()) };
        if durable.seq < standing.acknowledged.seq {
            let what = format!(
                "{destination} had acknowledged {} of the coordinator's feed, and has {}",
                standing.acknowledged.seq, durable.seq
            );
            return Err(Broken { invariant: "acknowledged_kept", what });
        }
        let count = self.random.random_range(1..24);
        let known = self.emitted.get(destination).map(Vec::as_slice).unwrap_or_default();
        let there = &known[..known.len().min(usize::try_from(standing.head.seq).unwrap_or(0))];
        let entries: Vec<FeedEntry> =
            there.iter().skip(usize::try_from(after).unwrap_or(0)).take(count).cloned().collect();
        if !entries.is_empty() {
            self.put(Place::Replica(from), here, Packet::Feed(feed, entries));
        }
        let news = durable.seq > standing.acknowledged.seq;
        if news && (!self.faults || self.chance(300)) {
            let kind = command::Kind::AcknowledgeFeed(AcknowledgeFeed {
                destination: destination.to_owned(),
                cursor: Some(durable.to_wire()),
            });
            if let Some(replica) = self.replicas.get_mut(&from).filter(|replica| replica.takes_writes()) {
                replica.submit(own(kind), For::Nobody);
            }
        }
        Ok(())
    }
}
