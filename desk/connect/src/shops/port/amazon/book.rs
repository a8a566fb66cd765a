//! The open and the latest orders of an account, and the searches that keep them current.
//!
//! A search returns whole orders, and reading them again one by one would exceed the rate limit. Must not know: the clock, the network.

use std::collections::BTreeMap;

use desk_orders::orders::shop_sync::tables::Changed;
use stockmesh_desk_core::shops::ShopParcel;
use stockmesh_types::{DAY_MS, HOUR_MS};

use super::objects::Order;

/// Age up to which a sweep finds open orders.
pub const OPEN_MS: i64 = 30 * DAY_MS;
/// Time for which an order that has ended stays. It may explain a fall of a level since that was last read.
const ENDED_MS: i64 = 2 * HOUR_MS;
/// After this long without an answer, the book is no longer current.
const GAP_MS: i64 = 15 * 60_000;
/// Pauses between searches that make one between sweeps.
const SEARCHES_PER_SWEEP: i64 = 90;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Search {
    /// It lists the open orders, and so finds those that the list of changes had hours late.
    pub is_sweep: bool,
    pub from_ms: i64,
    pub begun_ms: i64,
    /// The end of the time that its first page covers.
    pub until_ms: i64,
    /// Empty: the first page.
    pub token: String,
}

impl Search {
    pub fn sweep(now_ms: i64) -> Self {
        Self { is_sweep: true, from_ms: now_ms - OPEN_MS, begun_ms: now_ms, until_ms: now_ms, token: String::new() }
    }
}

struct Entry {
    order: Order,
    read_ms: i64,
    /// Amazon may have a later version, which no search will bring in time.
    is_stale: bool,
}

#[derive(Default)]
pub struct Book {
    entries: BTreeMap<String, Entry>,
    /// Marks and times of the changes that the desk has not been told, by order.
    untold: BTreeMap<String, (String, i64)>,
    /// Changes are read up to this time, as far as Amazon had listed them.
    pub read_ms: i64,
    /// Start of the last complete search for changes.
    searched_ms: i64,
    /// Its last answer.
    heard_ms: i64,
    /// Start of the last complete sweep; 0: none.
    pub swept_ms: i64,
    needs_sweep: bool,
}

impl Book {
    /// Whether searches for changes are running.
    pub fn is_followed(&self, now_ms: i64) -> bool {
        now_ms - self.heard_ms < GAP_MS
    }

    pub fn is_current(&self, now_ms: i64) -> bool {
        self.is_followed(now_ms) || now_ms - self.swept_ms < GAP_MS
    }

    /// The search to begin now. `since_ms`: the desk's stored place, for the first one.
    pub fn due(&self, since_ms: i64, now_ms: i64, pause_ms: i64, delay_ms: i64) -> Option<Search> {
        if self.read_ms > 0 && (self.needs_sweep || now_ms - self.swept_ms >= SEARCHES_PER_SWEEP * pause_ms) {
            return Some(Search::sweep(now_ms));
        }
        let from_ms = match (self.read_ms, self.swept_ms) {
            (0, 0) => since_ms,
            (0, swept_ms) => since_ms.min(swept_ms),
            (read_ms, _) => read_ms,
        };
        let search = Search { is_sweep: false, from_ms: from_ms - delay_ms, ..Search::sweep(now_ms) };
        (now_ms - self.searched_ms >= pause_ms).then_some(search)
    }

    /// Notes an answer to a search. Returns whether it ends a gap, in which other desks or people may have set levels.
    pub fn hear(&mut self, search: &Search, now_ms: i64) -> bool {
        if search.is_sweep {
            self.heard_ms = if self.is_followed(now_ms) { now_ms } else { self.heard_ms };
            return false;
        }
        let ends_gap = !self.is_followed(now_ms);
        self.needs_sweep |= !self.is_current(now_ms);
        self.heard_ms = now_ms;
        ends_gap
    }

    pub fn finish(&mut self, search: &Search, now_ms: i64) {
        self.entries.retain(|_, Entry { order, read_ms, .. }| {
            if order.is_open() { now_ms - order.last_updated_time.0 < OPEN_MS } else { now_ms - *read_ms < ENDED_MS }
        });
        if !search.is_sweep {
            (self.read_ms, self.searched_ms) = (search.until_ms, search.begun_ms);
            return;
        }
        (self.swept_ms, self.needs_sweep) = (search.begun_ms, false);
        // An open order that the sweep lacks has ended unnoticed.
        for (id, entry) in
            self.entries.iter_mut().filter(|(_, one)| one.order.is_open() && one.read_ms < search.begun_ms)
        {
            entry.is_stale = true;
            self.untold.insert(id.clone(), (format!("swept {}", search.begun_ms), 0));
        }
    }

    /// Keeps an order, unless a later version is known, and returns the one that is kept. `is_direct`: it was read by its id, without a search's lag.
    pub fn put(&mut self, order: Order, is_direct: bool, now_ms: i64) -> &Order {
        let id = order.order_id.clone();
        let known = self.entries.remove(&id);
        let known_mark = known.as_ref().map(|known| known.order.mark());
        let is_stale = !is_direct && known.as_ref().is_some_and(|known| known.is_stale);
        let order = match known.map(|known| known.order) {
            Some(known) if known.last_updated_time.0 > order.last_updated_time.0 => known,
            Some(known) => Order { confirmed: known.confirmed, ..order },
            None => order,
        };
        if known_mark != Some(order.mark()) {
            self.untold.insert(id.clone(), (order.mark(), order.last_updated_time.0));
        }
        &self.entries.entry(id).or_insert(Entry { order, read_ms: now_ms, is_stale }).order
    }

    /// Has an order checked that a search could not read, so that it gets an exception of its own.
    pub fn note_unreadable(&mut self, id: &str, mark: String) {
        self.doubt(id);
        self.untold.insert(id.to_owned(), (mark, 0));
    }

    /// Has the next reading of an order ask Amazon.
    pub fn doubt(&mut self, id: &str) {
        self.entries.entry(id.to_owned()).and_modify(|entry| entry.is_stale = true);
    }

    pub fn note_confirmed(&mut self, id: &str, parcel: &ShopParcel) {
        if let Some(entry) = self.entries.get_mut(id) {
            entry.order.confirmed.push(parcel.clone());
            entry.is_stale = false;
        }
    }

    pub fn get(&self, id: &str) -> Option<&Order> {
        self.entries.get(id).filter(|entry| !entry.is_stale).map(|entry| &entry.order)
    }

    pub fn has(&self, id: &str) -> bool {
        self.entries.contains_key(id)
    }

    pub fn orders(&self) -> impl Iterator<Item = &Order> {
        self.entries.values().map(|entry| &entry.order)
    }

    /// Takes the changes that the desk has not been told. Their times become its stored place, so none lies beyond a search that is incomplete.
    pub fn take_changes(&mut self) -> Vec<Changed> {
        let change = |(id, (mark, changed_ms)): (String, (String, i64))| Changed {
            id,
            mark,
            changed_ms: changed_ms.min(self.read_ms),
            reservation_id: String::new(),
        };
        let mut changes = Vec::from_iter(std::mem::take(&mut self.untold).into_iter().map(change));
        changes.sort_by_key(|one| one.changed_ms);
        changes
    }
}
