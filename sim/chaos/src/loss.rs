//! Simulates the loss or rollback of a node's store (its database). Keeps track of what remains true in the real world: goods on shelves and shipped
//! parcels.
//!
//! Must not know: how a node detects the loss.

use std::collections::BTreeMap;

use prost::Message as _;
use stockmesh_node::engine::{Opened, RecoveryValue};
use stockmesh_node::store::{Mark, Store};
use stockmesh_node_core::Key;
use stockmesh_proto::convert;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::{AllocationId, ChainHash, StockKey};

use super::node_disk::LossyStore;
use super::site::{Shown, Site};
use super::{Broken, Mutant};

/// Stock, parcels and entries that a store lacks after a rollback or loss.
#[derive(Default)]
pub(super) struct Lost {
    /// Sellable units on the shelves.
    pub(super) shelf: BTreeMap<StockKey, i64>,
    /// Shipped units by allocation, as of its last parcel.
    pub(super) left: BTreeMap<AllocationId, i64>,
    /// Published entries, with their epoch.
    pub(super) entries: Vec<(u64, Shown)>,
    /// The coordinator's position in each epoch that it was asked to seal.
    pub(super) heard: BTreeMap<u64, u64>,
}

impl Lost {
    /// Whether the store lacks a published entry.
    pub(super) fn lacks(&self) -> bool {
        !self.entries.is_empty()
    }
}

/// A copy of a store, and where its feed ends.
pub(super) struct Copied {
    disk: LossyStore,
    epoch: u64,
    seq: u64,
}

/// Ways in which a store falls behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    /// The disk is gone, with its marker.
    Disk,
    /// The folder was put back from a copy.
    FolderPutBack,
    /// `store restore` rebuilt the store from a backup.
    Restored,
}

fn copy(from: &LossyStore) -> Option<LossyStore> {
    let (to, mut batch) = (LossyStore::default(), BTreeMap::new());
    let mut take = |key: &[u8], value: &[u8]| {
        batch.insert(key.to_vec(), Some(value.to_vec()));
        true
    };
    from.scan(&[], &[u8::MAX; 8], &mut take).ok()?;
    to.write(&batch).ok()?;
    to.sync().ok()?;
    Some(to)
}

/// The part of a shipment that the coordinator never received as a fact, but learned of from a report when the group was restored.
fn reported(fact: &Fact, told: &BTreeMap<AllocationId, i64>) -> Option<Fact> {
    let mut fact = fact.clone();
    let is_told = |allocation: &_, total: i64| {
        let id = convert::allocation_id(allocation, "allocation");
        id.is_ok_and(|id| told.get(&id).is_some_and(|told| *told >= total))
    };
    let left = match &mut fact {
        Fact::ShipmentDispatched(fact) => {
            fact.lines.retain(|line| is_told(&line.allocation, line.shipped_total));
            fact.lines.len()
        }
        Fact::TransferShipped(fact) => {
            fact.lines.retain(|line| is_told(&line.allocation, line.shipped_total));
            fact.lines.len()
        }
        _ => 0,
    };
    (left > 0).then_some(fact)
}

/// Shipped quantities that a fact states, by allocation.
fn shipped(fact: &Fact) -> Vec<(AllocationId, i64)> {
    let line = |allocation: &_, total: i64| Some((convert::allocation_id(allocation, "allocation").ok()?, total));
    match fact {
        Fact::ShipmentDispatched(fact) => {
            fact.lines.iter().filter_map(|one| line(&one.allocation, one.shipped_total)).collect()
        }
        Fact::TransferShipped(fact) => {
            fact.lines.iter().filter_map(|one| line(&one.allocation, one.shipped_total)).collect()
        }
        _ => Vec::new(),
    }
}

impl Site {
    /// Copies the store between two write groups.
    pub(super) fn back_up(&mut self) -> bool {
        let rests = self.engine.is_some() && self.recovery.is_none() && self.is_quiet() && self.disk.unsynced() == 0;
        let disk = if rests { copy(&self.disk) } else { None };
        let taken = disk.map(|disk| Copied { disk, epoch: self.epoch(), seq: self.shown_head() });
        let took = taken.is_some();
        self.backup = taken.or(self.backup.take());
        took
    }

    /// Replaces the store of a stopped node. Returns how many entries it lacks; `None` if there is no copy to restore.
    pub(super) fn lose_store(&mut self, how: Loss) -> Result<Option<usize>, Broken> {
        // Writes that were synced and not marked when the machine stopped were let out to nobody: a copy may lack them,
        // and nothing shows that.
        let let_out = |mark: Mark| (mark.epoch, mark.head.seq) == (self.epoch(), self.shown_head());
        if how == Loss::FolderPutBack && !self.mark.is_none_or(let_out) {
            return Ok(None);
        }
        let nothing = Copied { disk: LossyStore::default(), epoch: 1, seq: 0 };
        let copied = match how {
            Loss::Disk => {
                self.backup = None;
                nothing
            }
            Loss::FolderPutBack | Loss::Restored => match self.backup.take() {
                Some(copied) => copied,
                None => return Ok(None),
            },
        };
        // A store that is lost again before anything was recovered is an empty one: the shelves are as they were.
        if self.lost.is_none()
            && let Opened::Ready(engine) = self.open_store()?
        {
            let shelf = engine.state().cells().map(|(key, cell)| (key.clone(), cell.on_hand));
            self.lost = Some(Lost { shelf: shelf.collect(), ..Lost::default() });
        }
        let mut lost = self.lost.take().unwrap_or_default();
        let Copied { disk, epoch, seq } = copied;
        let at = self.epochs.iter().position(|(known, _)| *known == epoch).unwrap_or(0);
        let from = self.epochs[at].1 + usize::try_from(seq).unwrap_or(0);
        let epoch_of = |place: usize| {
            let of = self.epochs.iter().rev().find(|(_, first)| *first <= place);
            of.map_or(1, |(epoch, _)| *epoch)
        };
        let epochs: Vec<u64> = (from..self.shown.len()).map(epoch_of).collect();
        let gone = self.shown.split_off(from);
        self.of_transfers.retain(|at| *at < from);
        self.epochs.truncate(at + 1);
        for (id, total) in gone.iter().flat_map(|shown| shipped(&shown.fact)) {
            let left = lost.left.entry(id).or_default();
            *left = total.max(*left);
        }
        let count = gone.len();
        lost.entries.extend(epochs.into_iter().zip(gone));
        self.lost = Some(lost);
        self.disk = disk;
        match how {
            Loss::Disk => self.mark = None,
            Loss::FolderPutBack => {}
            Loss::Restored => {
                let value = RecoveryValue::default().encode_to_vec();
                let batch = BTreeMap::from([(Key::Recovery.encode(), Some(value))]);
                let written = self.disk.write(&batch).and_then(|()| self.disk.sync());
                written.map_err(|error| self.broken("opens", error.to_string()))?;
            }
        }
        if self.mutant != Mutant::NodeForgetsLoss {
            self.asked.iter_mut().for_each(|asked| asked.forgotten = true);
        }
        Ok(Some(count))
    }

    /// Seals an epoch and all earlier epochs, perhaps unknown to the node. Entries that nobody brought back are gone for good. `told` is the shipped
    /// units by allocation, according to the coordinator.
    pub(super) fn seal(&mut self, sealed_epoch: u64, told: &BTreeMap<AllocationId, i64>) {
        let lengths: BTreeMap<u64, u64> = self.lengths().collect();
        let Some(lost) = &mut self.lost else { return };
        let stands = |epoch: &u64, shown: &Shown| lengths.get(epoch).is_some_and(|length| shown.entry.seq <= *length);
        for (epoch, shown) in std::mem::take(&mut lost.entries) {
            let heard = lost.heard.get(&epoch).copied().unwrap_or(0);
            if stands(&epoch, &shown) || epoch > sealed_epoch {
                continue;
            }
            if shown.entry.seq <= heard {
                self.only_heard.push(shown);
                continue;
            }
            if let Some(hash) = ChainHash::from_bytes(&shown.entry.hash) {
                self.old_disk.insert(epoch, Head { seq: shown.entry.seq, hash });
            }
            self.only_heard.extend(reported(&shown.fact, told).map(|fact| Shown { fact, ..shown }));
        }
    }
}
