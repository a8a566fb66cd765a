//! A draft: copies of the records that a command touches, overlaid on the current state. A reject drops the draft, so nothing changes.
//!
//! After every command, [`Draft::settle`] does the node's part of the promise rights protocol. It reports each change of a shortfall. If the units on
//! hand rose, it grants rights by policy.
//!
//! Must not know: commands.

mod cash;
mod counts;
mod exceptions;
mod expiry;
mod identity;
mod item_notes;
mod labour;
mod prices;
mod tidy;
mod units;
mod work;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use stockmesh_proto::common::v1::{self as common, ItemAttributes};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{RecallRequested, RightsGranted, ShortfallReported};
use stockmesh_proto::node::v1::{StockLevel, Task};
use stockmesh_types::{
    AllocationId, BusinessDate, Epoch, ItemId, LogTime, MAX_QUANTITY, OrderId, Quantity, Reason, Reject, StockKey,
};

use crate::allocation::Allocation;
use crate::archive::Archive;
use crate::cell::Cell;
use crate::change::Change;
use crate::documents::{Document, DocumentKind};
use crate::item::Item;
use crate::meta::Meta;
use crate::outbound::OutboundDraft;
use crate::policy::{Policies, PolicyScope, SetPolicy};
use crate::site::correction::Correction;
use crate::site::count_hold::is_held;
use crate::site::{Issued, SiteDraft};
use crate::state::NodeState;

/// Reference of a counter's automatic recalls.
pub(crate) const COUNTER: &str = "counter";

pub(crate) struct Draft<'a> {
    state: &'a NodeState,
    archive: &'a dyn Archive,
    pub(crate) meta: Meta,
    cells: BTreeMap<StockKey, Cell>,
    allocations: BTreeMap<AllocationId, Allocation>,
    documents: BTreeMap<(DocumentKind, OrderId), Document>,
    items: BTreeMap<ItemId, Item>,
    facts: Vec<Fact>,
    /// Facts whose cash is counted.
    facts_with_cash: usize,
    /// Changes of records that a draft keeps no copies of.
    others: Vec<Change>,
    pub(crate) site: SiteDraft<'a>,
    /// Rights that are granted ahead of the policy: orders wait for these units.
    ahead: BTreeMap<StockKey, Quantity>,
    pub(crate) outbound: OutboundDraft<'a>,
    /// Cells that the policy reviews although their units did not rise.
    under_review: BTreeSet<StockKey>,
    /// Counts that are booked may have seen this command's movements.
    pub(crate) is_late: bool,
    /// Set if the command may book what an open count has found.
    pub(crate) correction: Option<Correction>,
    /// The policies, if this command sets one; otherwise the state's policies apply.
    policies: Option<Policies>,
    set_policies: Vec<(PolicyScope, SetPolicy)>,
    /// Serial numbers on record beyond the sellable units, as reported so far.
    pub(crate) unidentified: BTreeMap<StockKey, Quantity>,
    /// Set if the caller may report losses but not book them. The lost units are set aside for a manager's decision.
    pub(crate) reporter: Option<common::Principal>,
    /// Time at which the goods moved. It is before the command's time if a device was offline.
    pub(crate) happened_ms: i64,
    /// Time that the facts of a till's command state.
    pub(crate) till_ms: Option<i64>,
}

impl<'a> Draft<'a> {
    pub(crate) fn new(state: &'a NodeState, archive: &'a dyn Archive, time: LogTime) -> Self {
        Self {
            state,
            archive,
            meta: Meta { time, ..state.meta() },
            cells: BTreeMap::new(),
            allocations: BTreeMap::new(),
            documents: BTreeMap::new(),
            items: BTreeMap::new(),
            facts: Vec::new(),
            facts_with_cash: 0,
            others: Vec::new(),
            site: SiteDraft::new(state.site()),
            ahead: BTreeMap::new(),
            outbound: OutboundDraft::new(state.outbound()),
            under_review: BTreeSet::new(),
            is_late: false,
            correction: None,
            policies: None,
            set_policies: Vec::new(),
            unidentified: BTreeMap::new(),
            reporter: None,
            happened_ms: time.0,
            till_ms: None,
        }
    }

    pub(crate) fn state(&self) -> &'a NodeState {
        self.state
    }

    /// The business date of the site.
    pub(crate) fn today(&self) -> BusinessDate {
        self.state.date_of(self.meta.time)
    }

    /// Records a fact. Facts become feed entries in this order.
    pub(crate) fn say(&mut self, fact: Fact) {
        self.facts.push(fact);
    }

    /// The id of a part of a document, or of a step for an allocation. The id contains the epoch, except in the first epoch. A restored store brings
    /// back old documents, whose outcome other services may already have heard.
    pub(crate) fn part_id(&self, document: impl Display, part: impl Display) -> String {
        match self.state().identity().epoch {
            Epoch(1) => format!("{document}/{part}"),
            Epoch(epoch) => format!("{document}/{part}.e{epoch}"),
        }
    }

    /// The item, as it is ranged here.
    pub(crate) fn ranged(&self, item: &ItemId) -> Result<&Item, Reject> {
        if let Some(known) = self.items.get(item).or_else(|| self.state.item(item)) {
            return Ok(known);
        }
        let message = format!("item {item} is not ranged at node {}: register it, and wait for the link", self.node());
        Err(Reject::new(Reason::UnknownItem, message))
    }

    /// Packs, codes, tracking and other attributes of an item, if any.
    pub(crate) fn item_attributes(&self, item: &ItemId) -> Option<&ItemAttributes> {
        self.items.get(item).or_else(|| self.state.item(item))?.attributes.as_ref()
    }

    /// A number that no other exception or count of this node has.
    pub(crate) fn issue(&mut self) -> Issued {
        self.meta.issued += 1;
        Issued { epoch: self.state.identity().epoch.0, n: self.meta.issued }
    }

    /// Grants rights for units that orders wait for, in the same entry and ahead of floors and walk-in sales.
    pub(crate) fn grant_ahead(&mut self, key: &StockKey, quantity: Quantity) {
        *self.ahead.entry(key.clone()).or_default() += quantity;
    }

    pub(crate) fn put_item(&mut self, id: ItemId, item: Item) {
        self.items.insert(id, item);
    }

    pub(crate) fn cell(&mut self, key: &StockKey) -> &mut Cell {
        self.cells.entry(key.clone()).or_insert_with(|| self.state.cell(key).copied().unwrap_or_default())
    }

    /// Refuses units beyond a cell's limit, summed over all conditions.
    pub(crate) fn fits(&mut self, key: &StockKey, more: Quantity) -> Result<(), Reject> {
        let present = self.cell(key).present();
        if present + more > MAX_QUANTITY {
            let message = format!("{present} units of {key} are here, and {more} more would be beyond {MAX_QUANTITY}");
            return Err(Reject::new(Reason::QuantityTooLarge, message).field("quantity"));
        }
        Ok(())
    }

    pub(crate) fn allocation(&mut self, id: AllocationId) -> Result<&mut Allocation, Reject> {
        let unknown = || {
            Reject::new(
                Reason::UnknownAllocation,
                format!("node {} has no allocation {id}", self.state.identity().node),
            )
            .field("allocation")
        };
        match self.allocations.entry(id) {
            Entry::Occupied(entry) => Ok(entry.into_mut()),
            Entry::Vacant(entry) => {
                let open = self.state.open_allocation(id).cloned();
                let known = open.or_else(|| self.archive.allocation(id)).ok_or_else(unknown)?;
                Ok(entry.insert(known))
            }
        }
    }

    /// Whether the allocation was ever accepted. It may be closed by now.
    pub(crate) fn knows_allocation(&self, id: AllocationId) -> bool {
        self.allocations.contains_key(&id)
            || self.state.open_allocation(id).is_some()
            || self.archive.allocation(id).is_some()
    }

    pub(crate) fn put_allocation(&mut self, id: AllocationId, allocation: Allocation) {
        self.allocations.insert(id, allocation);
    }

    /// A document of this node.
    pub(crate) fn document(&self, kind: DocumentKind, id: &OrderId) -> Option<Document> {
        match self.documents.get(&(kind, id.clone())) {
            Some(document) => Some(document.clone()),
            None => self.archive.document(kind, id),
        }
    }

    /// Reserves a document's number; `field` names it in the request.
    pub(crate) fn new_document(
        &mut self,
        kind: DocumentKind,
        id: &OrderId,
        document: Document,
        field: &str,
    ) -> Result<(), Reject> {
        if self.document(kind, id).is_some() {
            let message = format!("{} {id} exists at node {}: use another number", kind.word(), self.node());
            return Err(Reject::new(Reason::DocumentIdReused, message).field(field));
        }
        self.documents.insert((kind, id.clone()), document);
        Ok(())
    }

    pub(crate) fn put_document(&mut self, kind: DocumentKind, id: &OrderId, document: Document) {
        self.documents.insert((kind, id.clone()), document);
    }

    /// Applies a policy of the coordinator. Rights are granted at once for a stock key, and by later reviews for a segment.
    pub(crate) fn set_policy(&mut self, scope: PolicyScope, policy: SetPolicy) {
        let policies = self.policies.get_or_insert_with(|| self.state.policies().clone());
        // A lower version is an older word that came late.
        if policies.set.get(&scope).is_some_and(|known| known.version >= policy.version) {
            return;
        }
        policies.set.insert(scope.clone(), policy);
        if let PolicyScope::Key(key) = &scope {
            self.review(key);
        }
        self.set_policies.push((scope, policy));
    }

    /// Marks a cell for review because the policy changed, although its units did not rise.
    pub(crate) fn review(&mut self, key: &StockKey) {
        self.cell(key);
        self.under_review.insert(key.clone());
    }

    /// Reports shortfalls and grants rights for every cell touched so far. Idempotent.
    pub(crate) fn settle(&mut self) {
        let touched: Vec<StockKey> = self.cells.keys().cloned().collect();
        if self.is_late {
            self.offset_late_movements(&touched);
        }
        for cell in self.cells.values_mut() {
            // Units that were sold before they were booked in go with the first that come.
            cell.cover_sold_ahead();
        }
        self.settle_holdings(&touched);
        // While a recovery's audit lasts, counts are still going on.
        if self.meta.audit.is_some() {
            return;
        }
        self.expire_arrivals();
        let policies = self.policies.as_ref().unwrap_or(self.state.policies());
        for (key, cell) in &mut self.cells {
            let level = cell.shortfall();
            if level != cell.reported_shortfall {
                cell.report_shortfall(level);
                let fact = ShortfallReported { stock_key: Some(key.into()), level, returned_total: cell.returned };
                self.facts.push(Fact::ShortfallReported(fact));
            }
            let on_hand_before = self.state.cell(key).map_or(0, |before| before.on_hand);
            // The policy grants only when its target rises: a right that the coordinator gave back stays here.
            let raised = cell.on_hand > on_hand_before || self.under_review.contains(key);
            let allowed = if raised && !is_held(&self.site, key) {
                let item = self.items.get(&key.item).or_else(|| self.state.item(&key.item));
                cell.on_hand - policies.kept(key, item, cell.on_hand) - cell.outstanding()
            } else {
                0
            };
            // Units that orders wait for go first, as far as the units are there and not owed in a shortfall.
            let awaited = self.ahead.remove(key).unwrap_or(0).min(cell.retained());
            let due = allowed.max(awaited);
            if due > 0 {
                cell.grant(cell.granted + due);
                let fact = RightsGranted { stock_key: Some(key.into()), granted_total: cell.granted };
                self.facts.push(Fact::RightsGranted(fact));
            }
        }
        for key in &touched {
            self.tell_unidentified(key, ("", ""));
        }
    }

    /// Recalls units that no order holds when a sale leaves the counter low, before it has to refuse a customer. The recall is repeated after an
    /// hour, because the link may be cut and no answer comes if no units are free.
    pub(crate) fn top_up(&mut self, key: &StockKey, sold: Quantity) {
        const PATIENCE_MS: i64 = 60 * 60 * 1_000;
        if self.meta.audit.is_some() {
            return;
        }
        let now_ms = self.meta.time.0;
        let on_hand = self.cell(key).on_hand;
        let policies = self.policies.as_ref().unwrap_or(self.state.policies());
        let item = self.items.get(&key.item).or_else(|| self.state.item(&key.item));
        let usual = policies.kept(key, item, on_hand).max(sold);
        let cell = self.cell(key);
        let quantity = (usual - cell.kept()).min(cell.recallable());
        let waits = cell.recall_asked_ms > 0 && now_ms - cell.recall_asked_ms < PATIENCE_MS;
        if quantity <= 0 || waits || 2 * cell.kept() >= usual {
            return;
        }
        cell.ask_recall(now_ms);
        self.say(Fact::RecallRequested(RecallRequested {
            stock_key: Some(key.into()),
            quantity,
            reference: COUNTER.to_owned(),
        }));
    }

    pub(crate) fn archive(&self) -> &'a dyn Archive {
        self.archive
    }

    /// Stock keys of the cells that were looked at.
    pub(crate) fn touched(&self) -> Vec<StockKey> {
        self.cells.keys().cloned().collect()
    }

    /// Units of open work by stock key, drafted changes included.
    pub(crate) fn open_units(&self) -> BTreeMap<StockKey, Quantity> {
        let mut open: BTreeMap<StockKey, Quantity> = BTreeMap::new();
        let untouched = self.state.open_work().filter(|(id, _)| !self.allocations.contains_key(id));
        for (_, allocation) in untouched.chain(self.allocations.iter().map(|(id, allocation)| (*id, allocation))) {
            *open.entry(allocation.stock_key.clone()).or_default() += allocation.left();
        }
        open
    }

    /// Forgets the bins and lots of a stock key's units, because people count them anew.
    pub(crate) fn forget_units(&mut self, key: &StockKey) {
        self.others.extend(self.state.site().forget_units(key).into_iter().map(Change::Site));
    }

    /// Defers a cancellation request until the recovery ends.
    pub(crate) fn ask_cancellation(&mut self, id: AllocationId, requested_total: Quantity) {
        self.others.push(Change::OpenCancellation(id, Some(requested_total)));
    }

    /// It is answered.
    pub(crate) fn answer_cancellation(&mut self, id: AllocationId) {
        self.others.push(Change::OpenCancellation(id, None));
    }

    pub(crate) fn level(&mut self, key: &StockKey) -> StockLevel {
        self.cell(key).level(key)
    }

    /// Levels of stock keys, each once, in the order of their first mention.
    pub(crate) fn levels<'k>(&mut self, keys: impl Iterator<Item = &'k StockKey>) -> Vec<StockLevel> {
        let mut seen = BTreeSet::new();
        keys.filter(|key| seen.insert(*key)).map(|key| self.level(key)).collect()
    }

    pub(crate) fn task(&mut self, id: AllocationId) -> Result<Task, Reject> {
        Ok(self.allocation(id)?.task(id))
    }

    /// Changes against the present state, and facts.
    pub(crate) fn finish(mut self) -> (Vec<Change>, Vec<Fact>) {
        self.index_returns();
        if self.state.site().is_counting() {
            let held = self.site.holdings.touched().map(|held| &held.stock_key);
            let moved: BTreeSet<StockKey> = self.cells.keys().chain(held).cloned().collect();
            self.trace_counts(&moved);
        }
        let Self {
            state,
            archive: _,
            meta,
            cells,
            allocations,
            documents,
            items,
            facts,
            facts_with_cash: _,
            others,
            site,
            outbound,
            ahead: _,
            under_review: _,
            is_late: _,
            correction: _,
            policies: _,
            set_policies,
            unidentified: _,
            reporter: _,
            happened_ms: _,
            till_ms: _,
        } = self;
        // Changes are large, so growing the list is costly. Most commands make fewer than this.
        let mut changes = Vec::with_capacity(12);
        changes.push(Change::Meta(meta));
        changes.extend(set_policies.into_iter().map(|(scope, policy)| Change::Policy(scope, policy)));
        changes.extend(items.into_iter().map(|(id, item)| Change::Item(id, item)));
        // A cell that was looked at and never had anything is no cell; one that comes back to nothing is.
        let touched = cells.into_iter().filter(|(key, cell)| match state.cell(key) {
            Some(before) => before != cell,
            None => *cell != Cell::default(),
        });
        changes.extend(touched.map(|(key, cell)| Change::Cell(key, cell)));
        for (id, allocation) in allocations {
            changes.extend(state.index_changes(id, &allocation));
            changes.push(Change::Allocation(id, allocation));
        }
        changes.extend(documents.into_iter().map(|((kind, id), document)| Change::Document(kind, id, document)));
        changes.extend(site.finish().into_iter().map(Change::Site));
        changes.extend(outbound.finish().map(|(key, value)| Change::Outbound(key, value)));
        changes.extend(others);
        (changes, facts)
    }

    /// Allocations touched so far, if there are holds, waves or pickups that may have ended.
    pub(crate) fn touched_allocations(&self) -> Vec<Allocation> {
        let quiet = self.state.outbound().is_empty() && self.outbound.is_untouched();
        if quiet { Vec::new() } else { self.allocations.values().cloned().collect() }
    }

    /// Open work that this command touched, before and after.
    pub(crate) fn touched_work(&self) -> Vec<(Allocation, Allocation)> {
        let touched = self.allocations.iter();
        touched.filter_map(|(id, is)| Some((self.state.open_allocation(*id)?.clone(), is.clone()))).collect()
    }

    /// A copy of an allocation, open or closed.
    pub(crate) fn peek_allocation(&self, id: AllocationId) -> Option<Allocation> {
        let here = self.allocations.get(&id).or_else(|| self.state.open_allocation(id));
        here.cloned().or_else(|| self.archive.allocation(id))
    }

    /// An order's allocations with units left to ship, in acceptance order.
    pub(crate) fn open_of_order(&self, order: &OrderId) -> Vec<AllocationId> {
        let mut found = Vec::new();
        self.archive.tasks(0, Some(order), &mut |_, id| {
            if self.peek_allocation(id).is_some_and(|allocation| allocation.left() > 0) {
                found.push(id);
            }
            true
        });
        found
    }

    /// The node.
    pub(crate) fn node(&self) -> &stockmesh_types::NodeId {
        &self.state.identity().node
    }
}
