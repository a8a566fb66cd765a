//! A small, correct coordinator for one node: it promises, recalls and returns only as promise rights allow.

use std::collections::{BTreeMap, VecDeque};

use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::grant_policy_set::Items;
use stockmesh_types::StockKey;

use super::common::allocation;
use super::{ITEMS, item_key, ranged};

/// Rights of one stock key, as the coordinator counts them.
#[derive(Clone, Default, Debug)]
pub struct Rights {
    pub granted: i64,
    pub returned: i64,
    pub shipped: i64,
    pub aim: i64,
}

#[derive(Clone, Debug)]
pub struct Promised {
    pub key: StockKey,
    pub quantity: i64,
    pub shipped: i64,
    pub cancelled: i64,
    pub lost: i64,
    pub requested: i64,
}

/// Facts that a coordinator sends of its own accord.
#[derive(Clone, Copy, Debug)]
pub enum Say {
    Promise,
    RequestCancel,
    GiveBack,
    Announce,
    Claim,
    CloseInbound,
    SetPolicy,
    RangeAgain,
}

/// A correct coordinator for one node.
#[derive(Default)]
pub struct Coordinator {
    pub rights: BTreeMap<StockKey, Rights>,
    pub allocations: BTreeMap<u64, Promised>,
    pub heard: usize,
    pub outbox: VecDeque<Fact>,
    /// Lines of announced receipts, and their revision.
    inbounds: BTreeMap<String, (u64, Vec<feed::InboundLine>)>,
    version: u64,
}

impl Coordinator {
    /// Ranges every item at the node.
    pub fn range(&mut self) {
        self.outbox.extend(ITEMS.map(|item| Fact::ItemRanged(ranged(item, 1))));
    }

    pub fn free(&self, key: &StockKey) -> i64 {
        let Rights { granted, returned, shipped, aim: _ } = self.rights.get(key).cloned().unwrap_or_default();
        let open: i64 = self
            .allocations
            .values()
            .filter(|promised| promised.key == *key)
            .map(|promised| promised.quantity - promised.shipped - promised.cancelled)
            .sum();
        granted - returned - shipped - open
    }

    pub fn say(&mut self, say: Say, [a, b, c]: [u16; 3]) {
        let free: Vec<StockKey> = self.rights.keys().filter(|key| self.free(key) > 0).cloned().collect();
        let some = free.get(usize::from(a) % free.len().max(1)).cloned();
        match say {
            Say::Promise => {
                if let Some(key) = some {
                    let most = if key.item.as_str() == "W" { 1_000 } else { 4 };
                    let units = self.free(&key).min(1 + i64::from(b) % most);
                    self.promise(key, units, c);
                }
            }
            Say::RequestCancel => {
                let n = self.allocations.len() as u64;
                if n > 0 {
                    self.request_cancel(n - u64::from(a) % n, 1 + i64::from(b) % 4);
                }
            }
            Say::GiveBack => {
                if let Some(key) = some {
                    self.give_back(&key, self.free(&key).min(1 + i64::from(b) % 4));
                }
            }
            Say::Announce => self.announce(a, b, c),
            Say::Claim => {
                if let Some((id, (_, lines))) = self.inbounds.iter().nth_back(usize::from(a) % 4) {
                    let line = &lines[usize::from(b) % lines.len()];
                    let claimed_quantity = i64::from(c) % (line.quantity + 1);
                    let claimed = feed::InboundClaimed { inbound_id: id.clone(), line: line.line, claimed_quantity };
                    self.outbox.push_back(Fact::InboundClaimed(claimed));
                }
            }
            Say::CloseInbound => {
                if let Some((id, (revision, _))) = self.inbounds.iter().nth_back(usize::from(a) % 4) {
                    let (inbound_id, revision) = (id.clone(), revision + 1);
                    let reason = 1 + i32::from(b % 2);
                    self.outbox.push_back(Fact::InboundClosed(feed::InboundClosed { inbound_id, revision, reason }));
                }
            }
            Say::SetPolicy => {
                self.version += 1;
                let key = item_key(ITEMS[usize::from(b) % ITEMS.len()]);
                let items = match a % 5 {
                    0 => Items::Segment(String::new()),
                    1 => Items::Segment("A".into()),
                    2 => Items::Segment("B".into()),
                    _ => Items::StockKey((&key).into()),
                };
                self.outbox.push_back(Fact::GrantPolicySet(feed::GrantPolicySet {
                    items: Some(items),
                    floor: i64::from(c % 4),
                    walk_in_reserve: i64::from(c / 4 % 3),
                    version: self.version,
                }));
            }
            Say::RangeAgain => {
                self.version += 1;
                let item = ITEMS[usize::from(a) % ITEMS.len()];
                self.outbox.push_back(Fact::ItemRanged(ranged(item, 1 + self.version)));
            }
        }
    }

    fn promise(&mut self, key: StockKey, quantity: i64, how: u16) {
        let n = self.allocations.len() as u64 + 1;
        let transfer = (how.is_multiple_of(8))
            .then(|| feed::TransferRef { transfer_id: format!("tr-{n}"), destination_node: "store-9".into() });
        // Orders have two lines, one after the other; a transfer is an order of its own.
        let order_id = if transfer.is_some() { format!("t-{n}") } else { format!("o-{}", n / 2) };
        self.outbox.push_back(Fact::AllocationOpened(feed::AllocationOpened {
            allocation: Some(allocation(n).into()),
            epoch: 1,
            order_id,
            line: 1 + (n % 2) as u32,
            stock_key: Some(wire::StockKey::from(&key)),
            quantity,
            transfer,
            allow_substitution: how % 2 == 1,
            // Without a carrier: the customer comes for it.
            plan: (how % 5 == 2).then(feed::ShipmentPlan::default),
            ..Default::default()
        }));
        self.allocations.insert(n, Promised { key, quantity, shipped: 0, cancelled: 0, lost: 0, requested: 0 });
    }

    fn announce(&mut self, a: u16, b: u16, c: u16) {
        let again = a.is_multiple_of(4) && !self.inbounds.is_empty();
        let id = match self.inbounds.keys().nth_back(usize::from(a / 4) % self.inbounds.len().max(1)) {
            Some(id) if again => id.clone(),
            _ if a.is_multiple_of(3) => format!("transfer/in-{}", self.inbounds.len() % 3),
            _ => format!("po/{}", self.inbounds.len()),
        };
        let (revision, before) = self.inbounds.get(&id).cloned().unwrap_or_default();
        let transfer = id.starts_with("transfer/");
        let count = if transfer { 1 } else { 1 + usize::from(b) % 2 };
        let mut lines: Vec<feed::InboundLine> = Vec::new();
        for n in 0..count {
            let item = ITEMS[(usize::from(b) / 2 + n) % 4];
            let key = if transfer { item_key("A") } else { item_key(item) };
            // The goods of a line stay the same.
            let key = before.get(n).map_or(Some(wire::StockKey::from(&key)), |line| line.stock_key.clone());
            let quantity = 1 + i64::from(c) % 6 + n as i64;
            lines.push(feed::InboundLine {
                line: n as u32 + 1,
                stock_key: key,
                quantity,
                claimed_quantity: i64::from(c / 8) % (quantity + 1),
                ..Default::default()
            });
        }
        self.inbounds.insert(id.clone(), (revision + 1, lines.clone()));
        let kind = if transfer { feed::InboundKind::Transfer } else { feed::InboundKind::PurchaseOrder };
        self.outbox.push_back(Fact::InboundAnnounced(feed::InboundAnnounced {
            inbound_id: id,
            revision: revision + 1,
            kind: kind.into(),
            source_node: if transfer { "dc-2" } else { "" }.into(),
            lines,
            ..Default::default()
        }));
    }

    fn request_cancel(&mut self, n: u64, units: i64) {
        let Some(promised) = self.allocations.get_mut(&n) else { return };
        let requested = (promised.requested.max(promised.cancelled) + units).min(promised.quantity);
        if requested > promised.requested {
            promised.requested = requested;
            self.outbox.push_back(Fact::CancellationRequested(feed::CancellationRequested {
                allocation: Some(allocation(n).into()),
                requested_total: requested,
                ..Default::default()
            }));
        }
    }

    fn give_back(&mut self, key: &StockKey, units: i64) {
        if units > 0 && self.free(key) >= units {
            let rights = self.rights.entry(key.clone()).or_default();
            rights.returned += units;
            let returned_total = rights.returned;
            let stock_key = Some(wire::StockKey::from(key));
            self.outbox.push_back(Fact::RightsReturned(feed::RightsReturned { epoch: 1, stock_key, returned_total }));
        }
    }

    /// Returns free units until they cover the lost or short units, and breaks promises for the rest.
    fn work_off(&mut self, key: &StockKey) {
        let missing = |this: &Self| this.rights.get(key).map_or(0, |rights| rights.aim - rights.returned);
        self.give_back(key, missing(self).min(self.free(key)));
        let mut missing = missing(self);
        for n in self.allocations.keys().rev().copied().collect::<Vec<_>>() {
            let promised = &self.allocations[&n];
            if missing <= 0 {
                break;
            }
            if promised.key == *key {
                // Units asked back that have shipped meanwhile came too late: another promise is asked.
                let left = promised.quantity - promised.shipped - promised.cancelled;
                let asked_already = (promised.requested - promised.cancelled).clamp(0, left);
                let more = (left - asked_already).min(missing - asked_already).max(0);
                missing -= asked_already + more;
                self.request_cancel(n, more);
            }
        }
    }

    pub fn hear(&mut self, fact: &Fact) {
        let number = |id: &Option<wire::AllocationId>| convert::allocation_id(id, "allocation").unwrap().log_index;
        let key = |key: &Option<wire::StockKey>| convert::stock_key(key, "stock_key").unwrap();
        match fact {
            Fact::RightsGranted(f) => {
                let rights = self.rights.entry(key(&f.stock_key)).or_default();
                rights.granted = rights.granted.max(f.granted_total);
            }
            Fact::ShipmentDispatched(f) => {
                f.lines.iter().for_each(|line| self.shipped(number(&line.allocation), line.shipped_total));
            }
            Fact::TransferShipped(f) => {
                f.lines.iter().for_each(|line| self.shipped(number(&line.allocation), line.shipped_total));
            }
            Fact::AllocationDeclined(f) => self.cancelled(number(&f.allocation), f.cancelled_total, f.lost_total),
            Fact::CancellationAnswered(f) => self.cancelled(number(&f.allocation), f.cancelled_total, f.lost_total),
            Fact::ShortfallReported(f) => {
                self.rights.entry(key(&f.stock_key)).or_default().aim = f.level + f.returned_total;
            }
            Fact::RecallRequested(f) => {
                let key = key(&f.stock_key);
                self.give_back(&key, f.quantity.min(self.free(&key)));
            }
            Fact::RefundRequested(f) => self.outbox.push_back(Fact::RefundDecided(feed::RefundDecided {
                refund_id: f.refund_id.clone(),
                approved: f.quantity % 2 == 1,
                ..Default::default()
            })),
            _ => {}
        }
        for key in self.rights.keys().cloned().collect::<Vec<_>>() {
            self.work_off(&key);
        }
    }

    fn shipped(&mut self, n: u64, total: i64) {
        let promised = self.allocations.get_mut(&n).unwrap();
        let key = promised.key.clone();
        self.rights.entry(key).or_default().shipped += total - promised.shipped;
        promised.shipped = total;
    }

    fn cancelled(&mut self, n: u64, cancelled: i64, lost: i64) {
        let promised = self.allocations.get_mut(&n).unwrap();
        promised.cancelled = promised.cancelled.max(cancelled);
        let newly_lost = lost - promised.lost;
        promised.lost = lost;
        let key = promised.key.clone();
        // Lost units go to `returned` in the same entry, never through free.
        self.give_back(&key, newly_lost);
    }
}
