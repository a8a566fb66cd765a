//! Availability, overall or for one sales channel.
//!
//! A channel sees the free stock of the nodes that it may use, less its safety stock at each node. It never sees units that are protected for other
//! channels (`network_data`). A particular order may get fewer units, depending on its destination, service and date. A quote tells how many.
//!
//! Must not know: consistency levels of reads, pagination.

use stockmesh_proto::coordinator::v1 as api;
use stockmesh_types::{Quantity, StockKey};

use crate::State;
use crate::network_data::Limits;
use crate::records::{Cell, KeyRecord};

/// Availability as one channel sees it.
pub struct Offered<'a> {
    state: &'a State,
    /// `None`: stock is the only limit.
    limits: Option<Limits<'a>>,
}

impl State {
    /// Availability for orders of a channel. An empty channel gives the overall availability over all nodes.
    #[must_use]
    pub fn offered_to<'a>(&'a self, channel: &'a str) -> Offered<'a> {
        let limits = (!channel.is_empty()).then(|| self.network.terms().limits(channel)).flatten();
        Offered { state: self, limits }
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
        if cell.free() <= 0 || self.state.recovery.is_fenced(node) {
            return 0;
        }
        let Some(limits) = &self.limits else { return cell.free() };
        let record = &self.state.nodes[node];
        if limits.allow(record.id.as_str(), record.fixed.kind) {
            (cell.free() - limits.safety_stock()).max(0)
        } else {
            0
        }
    }

    fn total(&self, record: &KeyRecord) -> Quantity {
        let all = self.state.recovery.free_of(record);
        let Some(limits) = &self.limits else { return all };
        let mine: Quantity = record.cells.iter().map(|(node, cell)| self.free(*node, cell)).sum();
        mine.min(all - limits.left_for_others(record.key.item.as_str())).max(0)
    }

    /// A stock key's availability by node. A key that was never granted or ordered has none.
    #[must_use]
    pub fn by_node(&self, key: &StockKey) -> api::Availability {
        let mut answer = api::Availability { stock_key: Some(key.into()), ..Default::default() };
        if let Some(record) = self.state.key_index(key).and_then(|index| self.state.keys.get(index)) {
            answer.available_to_fulfill = self.total(record);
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
        self.state.keys.get(key).map_or((0, 0), |record| (self.total(record), record.waiting_total))
    }

    /// The totals with their stock key, as a message; `None` for an unknown index.
    #[must_use]
    pub fn message(&self, key: u32) -> Option<api::AvailabilityTotal> {
        self.state.keys.get(key).map(|record| api::AvailabilityTotal {
            stock_key: Some((&record.key).into()),
            available_to_fulfill: self.total(record),
            backordered: record.waiting_total,
        })
    }
}
