//! The state of a node, rebuilt from its stored key-value pairs and changed by commands.
//!
//! Memory holds a cell (about 250 bytes) for each stock key, and each allocation with units left to ship (about 350 bytes). Documents, requests and
//! closed allocations are read from the [`Archive`] when a command names them. So memory is O(stock keys + open work), however old the store is.
//!
//! Must not know: sled, gRPC, actors.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use stockmesh_types::{
    AllocationId, BusinessDate, Epoch, Group, Incarnation, ItemId, LogTime, NodeId, RequestId, StockKey,
};

use crate::allocation::{Allocation, Record};
use crate::archive::Archive;
use crate::cell::Cell;
use crate::change::Change;
use crate::item::Item;
use crate::local_days::LocalDays;
use crate::meta::Meta;
use crate::outbound::{Outbound, Rules};
use crate::policy::{GrantPolicy, Policies};
use crate::requests::{CAPACITY, RequestMemory};
use crate::site::scan::lookup_code;
use crate::site::{Condition, Site, SiteChange, SitePolicy};

/// Identity of a node and its store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// Coordinator group.
    pub group: Group,
    /// Name.
    pub node: NodeId,
    /// Epoch of its store.
    pub epoch: Epoch,
}

/// A node's state.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeState {
    identity: Identity,
    policies: Policies,
    meta: Meta,
    items: BTreeMap<ItemId, Item>,
    /// Items and their packs by scan code, GTINs with 14 digits; sorted. An old catalog may have given a barcode to several.
    codes: BTreeMap<String, Vec<(ItemId, String)>>,
    /// The same for barcodes that were attached at this site.
    local_codes: BTreeMap<String, Vec<(ItemId, String)>>,
    cells: BTreeMap<StockKey, Cell>,
    /// Stock keys with sellable units in no bin.
    loose: BTreeSet<StockKey>,
    /// Stock keys with quarantined, damaged or returned units.
    blocked: BTreeSet<StockKey>,
    /// Allocations with units left to ship.
    allocations: BTreeMap<AllocationId, Allocation>,
    /// The same allocations, by number.
    open: BTreeMap<u64, AllocationId>,
    /// Holds, waves, pickups, labour: see [`crate::outbound`].
    outbound: Outbound,
    rules: Rules,
    days: LocalDays,
    requests: RequestMemory,
    site: Site,
    site_policy: SitePolicy,
    /// Last entry of this node's feed in this epoch. Not stored, because the feed's head is.
    position: u64,
}

impl NodeState {
    /// A node with an empty store.
    #[must_use]
    pub fn new(identity: Identity, policy: GrantPolicy) -> Self {
        Self::with_request_capacity(identity, policy, CAPACITY)
    }

    /// An empty node that remembers fewer requests.
    #[must_use]
    pub fn with_request_capacity(identity: Identity, policy: GrantPolicy, capacity: usize) -> Self {
        let requests = RequestMemory::new(capacity);
        let meta = Meta {
            time: LogTime(0),
            incarnation: Incarnation(0),
            accepted: 0,
            forgotten_upto_ms: i64::MIN,
            requests: 0,
            issued: 0,
            audit: None,
            marked_day: None,
        };
        Self {
            identity,
            policies: Policies { configured: policy, ..Policies::default() },
            meta,
            items: BTreeMap::new(),
            codes: BTreeMap::new(),
            local_codes: BTreeMap::new(),
            cells: BTreeMap::new(),
            loose: BTreeSet::new(),
            blocked: BTreeSet::new(),
            allocations: BTreeMap::new(),
            open: BTreeMap::new(),
            outbound: Outbound::new(),
            rules: Rules::default(),
            days: LocalDays::default(),
            requests,
            site: Site::default(),
            site_policy: SitePolicy::default(),
            position: 0,
        }
    }

    /// Requests to forget when one more is remembered.
    pub(crate) fn evictions(&mut self, now: LogTime, id: RequestId, archive: &dyn Archive) -> Vec<RequestId> {
        self.requests.evictions(now, id, self.meta.requests, archive)
    }

    /// Applies a key-value pair that a command wrote or a store holds.
    pub fn absorb(&mut self, change: Change) {
        match change {
            Change::Meta(meta) => self.meta = meta,
            Change::Item(id, item) => {
                self.note_codes(&id, &item);
                self.items.insert(id, item);
            }
            Change::Cell(key, cell) => {
                self.note_loose(&key, cell.on_hand);
                if cell.quarantined > 0 || cell.damaged > 0 || cell.return_pending > 0 {
                    self.blocked.insert(key.clone());
                } else {
                    self.blocked.remove(&key);
                }
                self.cells.insert(key, cell);
            }
            Change::Allocation(id, allocation) => {
                if allocation.left() > 0 {
                    self.open.insert(allocation.number, id);
                    self.allocations.insert(id, allocation);
                } else {
                    self.open.remove(&allocation.number);
                    self.allocations.remove(&id);
                }
            }
            Change::Outbound(key, Some(value)) => {
                self.outbound.insert(key, value);
            }
            Change::Outbound(key, None) => {
                self.outbound.remove(&key);
            }
            // Read from the archive when a command names them.
            Change::Document(..)
            | Change::Request(..)
            | Change::ForgetRequest(_)
            | Change::TaskNumber(..)
            | Change::TaskOfOrder(..)
            | Change::OpenTask(..)
            | Change::OpenCancellation(..) => {}
            Change::Policy(scope, policy) => {
                self.policies.set.insert(scope, policy);
            }
            Change::Site(SiteChange::Holding(holding, units)) => {
                let key = holding.stock_key.clone();
                self.site.absorb(SiteChange::Holding(holding, units));
                self.note_loose(&key, self.cell(&key).map_or(0, |cell| cell.on_hand));
            }
            Change::Site(change) => self.site.absorb(change),
        }
    }

    fn note_loose(&mut self, key: &StockKey, on_hand: i64) {
        if on_hand <= self.site.sellable_in_bins(key) {
            self.loose.remove(key);
        } else if !self.loose.contains(key) {
            self.loose.insert(key.clone());
        }
    }

    /// Describes the first flaw of a rebuilt state; `None`: intact. Takes linear time, and does no I/O.
    #[must_use]
    pub fn flaw(&self) -> Option<String> {
        let mut open: BTreeMap<&StockKey, i64> = BTreeMap::new();
        for (id, allocation) in &self.allocations {
            let Record { quantity, picked, packed, shipped, cancelled, lost, .. } = &**allocation;
            let ordered = 0 <= *shipped && shipped <= packed && packed <= picked && picked <= quantity;
            if !ordered || allocation.left() < 0 || *lost < 0 || lost > cancelled {
                return Some(format!("allocation {id} has impossible progress: {allocation:?}"));
            }
            *open.entry(&allocation.stock_key).or_default() += allocation.left();
        }
        if self.open.len() != self.allocations.len() {
            return Some("two open allocations have the same number".to_owned());
        }
        let flaw = self.cells.iter().find_map(|(key, cell)| {
            let open = open.get(key).copied().unwrap_or(0);
            let apart = (open != cell.open).then(|| format!("{} units open, allocations say {open}", cell.open));
            let flaw = if self.meta.audit.is_some() { cell.flaw_in_recovery() } else { cell.flaw() };
            flaw.or(apart).map(|flaw| format!("cell {key}: {flaw}"))
        });
        flaw.or_else(|| self.site.flaw(&self.cells))
    }

    /// Describes stock keys whose serial numbers disagree with their sellable units, unless an open exception already asks for the numbers.
    #[must_use]
    pub fn unidentified(&self) -> Vec<String> {
        let tracked = |key: &StockKey| {
            let attributes = self.item(&key.item).and_then(|item| item.attributes.as_ref());
            attributes.is_some_and(|attributes| attributes.track_serials)
        };
        let told = self.cells.iter().filter(|(key, _)| tracked(key)).filter_map(|(key, cell)| {
            let numbered = self.site.numbered(key, Condition::Sellable);
            (numbered != cell.on_hand && !self.site.asks_for_serials(key)).then(|| {
                format!(
                    "{key}: {numbered} serial numbers of sellable units are on record, {} are on hand",
                    cell.on_hand
                )
            })
        });
        told.collect()
    }

    /// Identity of the node and its store.
    #[must_use]
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Rules of the node's configuration.
    #[must_use]
    pub fn rules(&self) -> &Rules {
        &self.rules
    }

    /// Sets the rules, as the node is configured now.
    pub fn set_rules(&mut self, rules: Rules) {
        self.rules = rules;
    }

    /// The business date of the site at a time.
    #[must_use]
    pub fn date_of(&self, time: LogTime) -> BusinessDate {
        self.days.date(time)
    }

    /// The site's local days.
    #[must_use]
    pub fn days(&self) -> &LocalDays {
        &self.days
    }

    /// Sets the site's local days from the current configuration.
    pub fn set_days(&mut self, days: LocalDays) {
        self.days = days;
    }

    /// Makes a store keep a share of each item for its counter. Used when no floors are configured.
    pub fn keep_share(&mut self) {
        self.policies.keeps_share = true;
    }

    /// Open outbound work.
    #[must_use]
    pub fn outbound(&self) -> &Outbound {
        &self.outbound
    }

    pub(crate) fn set_epoch(&mut self, epoch: Epoch) {
        self.identity.epoch = epoch;
    }

    /// Grant policies.
    #[must_use]
    pub fn policies(&self) -> &Policies {
        &self.policies
    }

    /// Bins, lots, serial numbers, expected receipts, counts, exceptions.
    #[must_use]
    pub fn site(&self) -> &Site {
        &self.site
    }

    /// Settings of the site.
    #[must_use]
    pub fn site_policy(&self) -> SitePolicy {
        self.site_policy
    }

    /// Sets the site's settings.
    pub fn set_site_policy(&mut self, policy: SitePolicy) {
        self.site_policy = policy;
    }

    /// Last entry of this node's feed in this epoch.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.position
    }

    /// Sets the end of this node's feed. Called when a store is opened, and after each fact.
    pub fn set_position(&mut self, seq: u64) {
        self.position = seq;
    }

    /// Time, counters and marks of the state itself.
    #[must_use]
    pub fn meta(&self) -> Meta {
        self.meta
    }

    /// Indexes the scan codes of an item in place of its earlier ones.
    fn note_codes(&mut self, id: &ItemId, item: &Item) {
        let codes = |item: &Item| -> Vec<(String, String)> {
            let codes = item.attributes.iter().flat_map(|attributes| &attributes.scan_codes);
            codes.map(|code| (lookup_code(&code.code), code.pack.clone())).collect()
        };
        for (code, _) in self.items.get(id).map(codes).unwrap_or_default() {
            let Some(holders) = self.codes.get_mut(&code) else { continue };
            holders.retain(|(of, _)| of != id);
            if holders.is_empty() {
                self.codes.remove(&code);
            }
        }
        for code in self.items.get(id).into_iter().flat_map(|known| &known.local_codes) {
            self.local_codes.remove(code);
        }
        self.local_codes.extend(item.local_codes.iter().map(|code| (code.clone(), vec![(id.clone(), String::new())])));
        for (code, pack) in codes(item) {
            let holders = self.codes.entry(code).or_insert_with(|| Vec::with_capacity(1));
            holders.push((id.clone(), pack));
            holders.sort();
            holders.dedup();
        }
    }

    /// The ranged items that have a code, each with its pack. The code is in its lookup form.
    #[must_use]
    pub fn holders_of(&self, code: &str) -> &[(ItemId, String)] {
        self.codes.get(code).or_else(|| self.local_codes.get(code)).map(Vec::as_slice).unwrap_or_default()
    }

    pub(crate) fn ranged_item(&self, name: &str) -> Option<(&ItemId, &Item)> {
        self.items.get_key_value(name)
    }

    /// Every ranged item.
    pub fn items(&self) -> impl Iterator<Item = (&ItemId, &Item)> {
        self.items.iter()
    }

    /// A ranged item.
    #[must_use]
    pub fn item(&self, id: &ItemId) -> Option<&Item> {
        self.items.get(id)
    }

    /// A cell.
    #[must_use]
    pub fn cell(&self, key: &StockKey) -> Option<&Cell> {
        self.cells.get(key)
    }

    /// An allocation with units left to ship. [`Archive::allocation`](dyn Archive::allocation) has closed ones too.
    #[must_use]
    pub fn open_allocation(&self, id: AllocationId) -> Option<&Allocation> {
        self.allocations.get(&id)
    }

    /// Tasks with units left to ship.
    #[must_use]
    pub fn open_tasks(&self) -> usize {
        self.open.len()
    }

    /// Stock keys.
    #[must_use]
    pub fn stock_keys(&self) -> usize {
        self.cells.len()
    }

    /// Every cell.
    pub fn cells(&self) -> impl Iterator<Item = (&StockKey, &Cell)> {
        self.cells.iter()
    }

    /// Cells with quarantined, damaged or returned units, by stock key. Visits no other cell.
    pub fn blocked_cells(&self) -> impl Iterator<Item = (&StockKey, &Cell)> {
        self.blocked.iter().filter_map(|key| self.cells.get_key_value(key))
    }

    /// Every allocation with units left to ship.
    pub fn open_work(&self) -> impl Iterator<Item = (AllocationId, &Allocation)> {
        self.allocations.iter().map(|(id, allocation)| (*id, allocation))
    }

    /// Index changes for an allocation: by number and by order when it is new, and in the open index when it opens or closes.
    pub(crate) fn index_changes(&self, id: AllocationId, allocation: &Allocation) -> Vec<Change> {
        let number = allocation.number;
        let mut changes = Vec::new();
        if number > self.meta.accepted {
            changes.push(Change::TaskNumber(number, id));
            changes.push(Change::TaskOfOrder(allocation.order_id.clone(), number, id));
        }
        let (was_open, is_open) = (self.open_allocation(id).is_some(), allocation.left() > 0);
        if was_open != is_open {
            changes.push(Change::OpenTask(number, is_open.then_some(id)));
        }
        changes
    }

    pub(crate) fn loose_cells(&self) -> impl Iterator<Item = (&StockKey, &Cell)> {
        self.loose.iter().filter_map(|key| self.cells.get_key_value(key))
    }

    pub(crate) fn cells_from(&self, start: Bound<StockKey>) -> impl Iterator<Item = (&StockKey, &Cell)> {
        self.cells.range((start, Bound::Unbounded))
    }

    pub(crate) fn open_tasks_after(&self, after: u64) -> impl Iterator<Item = (u64, &Allocation, AllocationId)> + '_ {
        let open = self.open.range((Bound::Excluded(after), Bound::Unbounded));
        open.filter_map(|(number, id)| Some((*number, self.allocations.get(id)?, *id)))
    }
}
