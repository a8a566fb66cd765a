//! Availability, overall or for one sales channel.
//!
//! Nobody sees the stock of closed nodes, or units kept for a shelf. A channel sees the nodes that it may use, less its safety stock at each. It never sees units that are protected for other
//! channels (`network_data`). A particular order may get fewer units, depending on its destination, service and date. A quote tells how many.
//!
//! Must not know: consistency levels of reads, pagination.

use stockmesh_proto::coordinator::v1 as api;
use stockmesh_types::{Quantity, StockKey};

use crate::State;
use crate::network_data::Limits;
use crate::records::Cell;

/// Availability as one channel sees it.
pub struct Offered<'a> {
    state: &'a State,
    channel: &'a str,
    /// `None`: stock is the only limit.
    limits: Option<Limits<'a>>,
}

impl State {
    /// Availability for orders of a channel. An empty channel gives the overall availability over all nodes.
    #[must_use]
    pub fn offered_to<'a>(&'a self, channel: &'a str) -> Offered<'a> {
        let limits = (!channel.is_empty()).then(|| self.network.terms().limits(channel)).flatten();
        Offered { state: self, channel, limits }
    }

    /// Availability over all nodes, one for each key asked. A key that nobody granted or ordered has nothing.
    #[must_use]
    pub fn availability(&self, keys: &[StockKey]) -> Vec<api::Availability> {
        let offered = self.offered_to("");
        keys.iter().map(|key| offered.by_node(key)).collect()
    }
}

impl Offered<'_> {
    /// Units of a cell that can be promised.
    fn free(&self, node: u32, cell: &Cell) -> Quantity {
        let Self { state, limits, .. } = self;
        if cell.free() <= 0 || state.recovery.is_fenced(node) || state.closure(node, state.log_time().0).is_some() {
            return 0;
        }
        let record = &state.nodes[node];
        if limits.as_ref().is_some_and(|limits| !limits.allow(record.id.as_str(), record.fixed.kind)) {
            return 0;
        }
        (cell.free() - limits.as_ref().map_or(0, Limits::safety_stock).max(state.shelf_units(node))).max(0)
    }

    fn total(&self, key: u32) -> Quantity {
        let now_ms = self.state.log_time().0;
        let all = self.state.orderable(key, now_ms);
        if self.limits.is_none() {
            return all;
        }
        let mine: Quantity = self.state.keys[key].cells.iter().map(|(node, cell)| self.free(*node, cell)).sum();
        mine.min(all - self.state.left_for_others(key, self.channel, now_ms)).max(0)
    }

    /// A stock key's availability by node. A key that was never granted or ordered has none.
    #[must_use]
    pub fn by_node(&self, key: &StockKey) -> api::Availability {
        let mut answer = api::Availability { stock_key: Some(key.into()), ..Default::default() };
        if let Some(index) = self.state.key_index(key) {
            let record = &self.state.keys[index];
            answer.available_to_fulfill = self.total(index);
            answer.backordered = record.waiting_total;
            answer.held = record.cells.iter().map(|(_, cell)| cell.held).sum();
            let free = record.cells.iter().map(|(node, cell)| (*node, self.free(*node, cell)));
            answer.nodes = free
                .filter(|(_, available)| *available > 0)
                .map(|(node, available)| api::NodeAvailability { node: self.state.nodes.name(node), available })
                .collect();
        }
        answer
    }

    /// Promisable and waiting units of a stock key, by dense index.
    #[must_use]
    pub fn totals(&self, key: u32) -> (Quantity, Quantity) {
        self.state.keys.get(key).map_or((0, 0), |record| (self.total(key), record.waiting_total))
    }

    /// The totals with their stock key, as a message; `None` for an unknown index.
    #[must_use]
    pub fn message(&self, key: u32) -> Option<api::AvailabilityTotal> {
        self.state.keys.get(key).map(|record| api::AvailabilityTotal {
            stock_key: Some((&record.key).into()),
            available_to_fulfill: self.total(key),
            backordered: record.waiting_total,
        })
    }
}
