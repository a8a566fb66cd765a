//! A naive node that does only what the specification says. Tests run the core against it.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::{ReportedAllocation, ReportedCell, WelcomeAllocation, WelcomeCell};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{self as feed, EntryBody, FeedEntry};
use stockmesh_types::{AllocationId, FeedId, Incarnation};

use super::world::{key, node_feed};
use crate::WelcomePage;

#[derive(Clone, Debug, Default)]
pub struct Work {
    pub item: String,
    pub quantity: i64,
    pub shipped: i64,
    pub cancelled: i64,
    pub lost: i64,
}

/// A cell at the node.
#[derive(Clone, Debug, Default)]
pub struct Stock {
    pub on_hand: i64,
    pub granted: i64,
    pub returned: i64,
    pub consumed: i64,
    pub level: i64,
    /// The last shortfall level is the coordinator's record of it, so the node reports the level again even if unchanged.
    pub welcome: bool,
}

impl Stock {
    pub fn outstanding(&self) -> i64 {
        self.granted - self.returned - self.consumed
    }
    fn retained(&self) -> i64 {
        self.on_hand - self.outstanding()
    }
}

/// Content of a store: it can be rolled back.
#[derive(Clone, Debug, Default)]
pub struct Store {
    pub stock: BTreeMap<String, Stock>,
    pub work: BTreeMap<(u32, u64, u32), Work>,
}

/// The node.
pub struct Node {
    pub name: String,
    pub stock: BTreeMap<String, Stock>,
    pub work: BTreeMap<(u32, u64, u32), Work>,
    pub head: Head,
    pub entries: Vec<FeedEntry>,
    /// Cursor in the coordinator's feed to the node.
    pub cursor: Head,
    pub epoch: u64,
    /// Life of the group whose feed it follows.
    pub incarnation: u64,
    /// The store at the start of this epoch, and after each entry.
    pub past: Vec<Store>,
    /// Units on the shelf, and units shipped by the manifests: no restore changes them.
    pub shelf: BTreeMap<String, i64>,
    pub manifests: BTreeMap<(u32, u64, u32), i64>,
    /// Entries of this epoch that finance has.
    pub archived: usize,
    /// The store was rolled back, and the node does nothing until it is recovered. The next field is the recovery id, once drawn.
    pub recovering: bool,
    pub recovery_id: String,
    /// Order and line of each allocation that was ever heard of.
    orders: BTreeMap<(u32, u64, u32), (String, u32)>,
    /// Allocations that a Welcome or an earlier life brought: they may come again by the feed.
    welcomed: std::collections::BTreeSet<(u32, u64, u32)>,
}

impl Node {
    pub fn new(name: String) -> Self {
        Self {
            name,
            stock: BTreeMap::new(),
            work: BTreeMap::new(),
            head: Head::START,
            entries: Vec::new(),
            cursor: Head::START,
            epoch: 1,
            incarnation: 1,
            past: vec![Store::default()],
            shelf: BTreeMap::new(),
            manifests: BTreeMap::new(),
            archived: 0,
            recovering: false,
            recovery_id: String::new(),
            orders: BTreeMap::new(),
            welcomed: std::collections::BTreeSet::new(),
        }
    }

    fn say(&mut self, fact: Fact) {
        let body = EntryBody { fact: Some(fact), ..EntryBody::default() };
        self.entries.push(self.head.append(&FeedId::from(&node_feed(&self.name, self.epoch)), &body));
        self.past.push(Store { stock: self.stock.clone(), work: self.work.clone() });
    }

    /// Loses the store; the backup has only `kept` entries. Finance's archive may have more, and the longer chain is replayed.
    pub fn lose_store(&mut self, kept: usize, recovery_id: String) {
        let known = kept.min(self.entries.len()).max(self.archived);
        self.entries.truncate(known);
        self.past.truncate(known + 1);
        let Store { stock, work } = self.past.last().unwrap().clone();
        (self.stock, self.work) = (stock, work);
        self.head = Head::START;
        let feed = FeedId::from(&node_feed(&self.name, self.epoch));
        for entry in &self.entries {
            self.head.accept(&feed, entry).unwrap().unwrap();
        }
        self.recovering = true;
        self.recovery_id = recovery_id;
    }

    /// Begins the new epoch with the coordinator's remaining rights and its view of every allocation. Then counts shelves, audits manifests and
    /// answers requests.
    pub fn begin_epoch(&mut self, pages: Vec<WelcomePage>) {
        self.epoch = pages[0].epoch;
        self.cursor = pages[0].work_cursor;
        (self.stock, self.work) = (BTreeMap::new(), BTreeMap::new());
        (self.head, self.entries, self.archived) = (Head::START, Vec::new(), 0);
        let mut requested = Vec::new();
        for page in pages {
            for cell in page.cells {
                let WelcomeCell { stock_key, granted, returned, shortfall_level } = cell;
                let stock = Stock { on_hand: 0, granted, returned, consumed: 0, level: shortfall_level, welcome: true };
                assert!(self.stock.insert(stock_key.unwrap().item, stock).is_none(), "a cell came twice");
            }
            for allocation in page.allocations {
                let WelcomeAllocation { opened, shipped, cancelled, lost, requested: asked, reason: _ } = allocation;
                let opened = opened.unwrap();
                assert_eq!(opened.epoch, self.epoch);
                let id = model_id(opened.allocation.unwrap());
                self.orders.insert(id, (opened.order_id.clone(), opened.line));
                let item = opened.stock_key.unwrap().item;
                let work = Work { item, quantity: opened.quantity, shipped, cancelled, lost };
                assert!(self.work.insert(id, work).is_none(), "an allocation came twice");
                self.welcomed.insert(id);
                if asked > cancelled {
                    requested.push((id, asked));
                }
            }
        }
        self.past = vec![Store { stock: self.stock.clone(), work: self.work.clone() }];
        // The count: units on the shelf are on hand.
        for (item, units) in self.shelf.clone() {
            self.stock.entry(item).or_default().on_hand = units;
        }
        self.audit();
        for (id, asked) in requested {
            self.cancel(id, asked);
        }
        let items: Vec<String> = self.stock.keys().cloned().collect();
        for item in items {
            self.report(&item);
        }
        self.recovering = false;
        self.say(Fact::RecoveryEnded(feed::RecoveryEnded::default()));
    }

    /// Counts as consumed the units that manifests show as shipped beyond the recorded progress, except units cancelled by signature meanwhile.
    fn audit(&mut self) {
        for (id, gone) in self.manifests.clone() {
            let work = self.work.get_mut(&id).expect("the coordinator knows every allocation that it made");
            if gone > work.shipped {
                let most = work.quantity - work.cancelled;
                let stock = self.stock.get_mut(&work.item).unwrap();
                stock.consumed += (gone.min(most) - work.shipped).max(0);
                work.shipped = gone.min(most).max(work.shipped);
                self.say_shipped(id, gone);
            }
        }
    }

    fn say_shipped(&mut self, id: (u32, u64, u32), shipped_total: i64) {
        let line = feed::ShipmentLine { allocation: Some(wire_id(id)), shipped_total, ..Default::default() };
        self.say(Fact::ShipmentDispatched(feed::ShipmentDispatched { lines: vec![line], ..Default::default() }));
    }

    /// Cancels up to a total that was asked, and answers.
    fn cancel(&mut self, id: (u32, u64, u32), requested_total: i64) {
        let work = self.work.get_mut(&id).unwrap();
        let open = work.quantity - work.shipped - work.cancelled;
        work.cancelled += (requested_total - work.cancelled).clamp(0, open);
        let (cancelled_total, lost_total) = (work.cancelled, work.lost);
        self.say(Fact::CancellationAnswered(feed::CancellationAnswered {
            allocation: Some(wire_id(id)),
            requested_total,
            cancelled_total,
            lost_total,
        }));
    }

    /// Tells of a shortfall at every change of its level.
    fn report(&mut self, item: &str) {
        let Some(stock) = self.stock.get_mut(item) else { return };
        let level = (stock.outstanding() - stock.on_hand).max(0);
        if level == stock.level && !std::mem::take(&mut stock.welcome) {
            return;
        }
        stock.level = level;
        let returned_total = stock.returned;
        self.say(Fact::ShortfallReported(feed::ShortfallReported {
            stock_key: Some(key(item)),
            level,
            returned_total,
        }));
    }

    pub fn adjust(&mut self, item: &str, delta: i64) {
        let stock = self.stock.entry(item.to_owned()).or_default();
        let delta = delta.max(-stock.on_hand);
        stock.on_hand += delta;
        *self.shelf.entry(item.to_owned()).or_default() += delta;
        let adjusted = feed::StockAdjusted { stock_key: Some(key(item)), delta, ..Default::default() };
        self.say(Fact::StockAdjusted(adjusted));
        self.report(item);
    }

    pub fn grant(&mut self, item: &str, units: i64) {
        let stock = self.stock.entry(item.to_owned()).or_default();
        let units = units.min(stock.retained());
        if units > 0 {
            stock.granted += units;
            let granted_total = stock.granted;
            self.say(Fact::RightsGranted(feed::RightsGranted { stock_key: Some(key(item)), granted_total }));
        }
    }

    pub fn sell(&mut self, item: &str, units: i64) {
        let stock = self.stock.entry(item.to_owned()).or_default();
        let units = units.min(stock.retained()).max(0);
        stock.on_hand -= units;
        *self.shelf.entry(item.to_owned()).or_default() -= units;
        if units > 0 {
            // So that every change of the store is an entry of its feed.
            self.say(Fact::SoldAtCounter(feed::SoldAtCounter::default()));
        }
    }

    pub fn nth_work(&self, n: usize) -> Option<(u32, u64, u32)> {
        let open: Vec<_> = self
            .work
            .iter()
            .filter(|(_, work)| work.quantity > work.shipped + work.cancelled)
            .map(|(id, _)| *id)
            .collect();
        if open.is_empty() { None } else { Some(open[n % open.len()]) }
    }

    pub fn ship(&mut self, id: (u32, u64, u32), units: i64) {
        let work = self.work.get_mut(&id).unwrap();
        let stock = self.stock.get_mut(&work.item).unwrap();
        let units = units.min(work.quantity - work.shipped - work.cancelled).min(stock.on_hand);
        if units == 0 {
            return;
        }
        work.shipped += units;
        stock.on_hand -= units;
        stock.consumed += units;
        *self.shelf.entry(work.item.clone()).or_default() -= units;
        let shipped = work.shipped;
        *self.manifests.entry(id).or_default() += units;
        self.say_shipped(id, shipped);
    }

    pub fn decline(&mut self, id: (u32, u64, u32), units: i64, lost: bool) {
        let work = self.work.get_mut(&id).unwrap();
        let stock = self.stock.get_mut(&work.item).unwrap();
        let units = units.min(work.quantity - work.shipped - work.cancelled);
        work.cancelled += units;
        if lost {
            work.lost += units;
            let gone = units.min(stock.on_hand);
            stock.on_hand -= gone;
            *self.shelf.entry(work.item.clone()).or_default() -= gone;
        }
        let (item, cancelled_total, lost_total) = (work.item.clone(), work.cancelled, work.lost);
        let allocation = Some(wire_id(id));
        self.say(Fact::AllocationDeclined(feed::AllocationDeclined {
            allocation,
            cancelled_total,
            lost_total,
            ..Default::default()
        }));
        self.report(&item);
    }

    /// Switches to a new incarnation of the group: ignores the previous incarnation, and follows the new feed from its start.
    pub fn meet(&mut self, incarnation: u64) {
        (self.incarnation, self.cursor) = (incarnation, Head::START);
        self.welcomed = self.work.keys().copied().collect();
    }

    /// The node's report of one item to a restored group.
    pub fn reported(&self, item: &str) -> ReportedCell {
        let stock = self.stock.get(item).cloned().unwrap_or_default();
        let of_item = self.work.iter().filter(|(_, work)| work.item == item);
        let allocations = of_item.map(|(id, work)| {
            let Work { item, quantity, shipped, cancelled, lost } = work.clone();
            let (order_id, line) = self.orders[id].clone();
            let opened = feed::AllocationOpened {
                allocation: Some(wire_id(*id)),
                epoch: self.epoch,
                order_id,
                line,
                stock_key: Some(key(&item)),
                quantity,
                ..Default::default()
            };
            ReportedAllocation { opened: Some(opened), shipped, cancelled, lost, shipped_before_epoch: 0 }
        });
        ReportedCell {
            stock_key: Some(key(item)),
            granted: stock.granted,
            returned: stock.returned,
            consumed: stock.consumed,
            shortfall_level: stock.level,
            allocations: allocations.collect(),
            more: false,
        }
    }

    /// An entry of the coordinator's feed arrives: the next one, one that came before, or one too far ahead.
    pub fn receive(&mut self, entry: &FeedEntry) {
        let destination = format!("node/{}", self.name);
        let feed = FeedId { participant: "coordinator/1".into(), destination, epoch: self.incarnation };
        let Ok(Some(body)) = self.cursor.accept(&feed, entry) else { return };
        match body.fact.unwrap() {
            Fact::AllocationOpened(opened) => {
                let id = model_id(opened.allocation.unwrap());
                self.orders.insert(id, (opened.order_id.clone(), opened.line));
                let item = opened.stock_key.unwrap().item;
                let work = Work { item, quantity: opened.quantity, ..Work::default() };
                if self.welcomed.contains(&id) {
                    return;
                }
                assert_eq!(opened.epoch, self.epoch);
                assert!(self.work.insert(id, work).is_none(), "an id came twice");
            }
            Fact::CancellationRequested(request) => {
                self.cancel(model_id(request.allocation.unwrap()), request.requested_total);
            }
            Fact::RightsReturned(returned) => {
                if returned.epoch != self.epoch {
                    return;
                }
                let item = returned.stock_key.unwrap().item;
                let stock = self.stock.get_mut(&item).unwrap();
                stock.returned = stock.returned.max(returned.returned_total);
                self.report(&item);
            }
            Fact::ItemRanged(_) => {}
            other => panic!("not for a node: {other:?}"),
        }
    }
}

fn model_id(id: wire::AllocationId) -> (u32, u64, u32) {
    (id.incarnation, id.log_index, id.n)
}

fn wire_id((incarnation, log_index, n): (u32, u64, u32)) -> wire::AllocationId {
    wire::AllocationId { incarnation, log_index, n }
}

/// The id of a piece of work, as the core has it.
pub fn allocation_id((incarnation, log_index, n): (u32, u64, u32)) -> AllocationId {
    AllocationId { incarnation: Incarnation(incarnation), log_index, n }
}
