//! Reads: the state as messages of the API.
//!
//! Must not know: page tokens, consistency levels.

use prost::Message;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1 as api;
use stockmesh_types::{OrderId, Quantity, StockKey};

use crate::State;
use crate::page::{Page, page};
use crate::records::{AllocationRecord, Cell, KeyRecord, LineRecord, NONE, NodeRecord, OrderRecord};
use crate::recovery::Standing;

/// An order in units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OrderTotals {
    /// Promised by nodes and not shipped.
    pub promised: Quantity,
    /// Waiting for stock.
    pub backordered: Quantity,
    /// Cancelled for good.
    pub cancelled: Quantity,
    /// When it was committed, log time, milliseconds since 1970-01-01T00:00:00Z.
    pub committed_ms: i64,
}

/// An order line in units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LineTotals {
    /// Number of the line in its order.
    pub line: u32,
    /// Ordered.
    pub ordered: Quantity,
    /// Promised by nodes and not shipped.
    pub promised: Quantity,
    /// Shipped.
    pub shipped: Quantity,
    /// Cancelled for good.
    pub cancelled: Quantity,
}

impl State {
    /// Every line of every customer order, with the order's id. Decodes no order, but loads all evicted records.
    pub fn line_totals(&self) -> impl Iterator<Item = (&OrderId, LineTotals)> {
        self.orders.iter_from(0).filter(|record| !record.is_transfer()).flat_map(move |record| {
            self.orders.lines_of(record).map(move |(_, line)| {
                let &LineRecord { line: number, ordered, shipped, cancelled, first_allocation, .. } = line;
                let promised = self.allocation_records(first_allocation).map(AllocationRecord::open).sum();
                (&record.id, LineTotals { line: number, ordered, promised, shipped, cancelled })
            })
        })
    }

    /// An order in its current state.
    #[must_use]
    pub fn order(&self, id: &OrderId) -> Option<api::OrderStatus> {
        self.order_at(self.orders.by_id(id.as_str())?)
    }

    /// The note of an order's hold for a reason; `None`: it has no such hold.
    #[must_use]
    pub fn hold_note(&self, order_id: &str, reason: i32) -> Option<&str> {
        self.holds.get(self.orders.by_id(order_id)?, reason).map(|hold| &*hold.note)
    }

    /// An order in its current state, by the dense index that answers use.
    #[must_use]
    pub fn order_at(&self, index: u32) -> Option<api::OrderStatus> {
        Some(self.order_status(index, self.orders.get(index)?))
    }

    /// Dense indices of the customers' orders, from `first` on. Decodes no order.
    pub fn order_indices(&self, first: u32) -> impl Iterator<Item = u32> {
        (first..)
            .zip(self.orders.stream_from(first as usize))
            .filter(|(_, record)| !record.is_transfer())
            .map(|(index, _)| index)
    }

    /// Orders in the order in which they were committed, from position `after` on (0: the first).
    #[must_use]
    pub fn list_orders(&self, after: u64, limit: usize, state: Option<api::OrderState>) -> Page<api::OrderStatus> {
        let from = usize::try_from(after).unwrap_or(usize::MAX);
        let records = (after + 1..).zip(self.orders.stream_from(from));
        page(
            limit,
            records.map(|(next, record)| {
                let wanted = !record.is_transfer() && state.is_none_or(|state| self.order_state(&record) == state);
                // Orders are numbered by u32.
                (next, wanted.then(|| self.order_status((next - 1) as u32, &record)))
            }),
        )
    }

    /// Items in the order of their creation, from position `after` on. `brief`: only name and version of each.
    #[must_use]
    pub fn list_items(&self, after: u64, limit: usize, brief: bool) -> Page<api::Item> {
        let from = usize::try_from(after).unwrap_or(usize::MAX);
        let items = (0u32..).skip(from).zip(self.items.iter_from(from)).map(|(index, record)| {
            let item = if brief {
                let version = self.supply.items.version(index);
                api::Item { item: record.id.to_string(), version, ..api::Item::default() }
            } else {
                self.item_message(index)
            };
            (u64::from(index) + 1, Some(item))
        });
        page(limit, items)
    }

    /// Number of item creations and changes so far.
    #[must_use]
    pub fn item_changes(&self) -> u64 {
        self.items.len() as u64 + self.supply.items.changes()
    }

    /// The place of a node; `None`: it is not registered.
    #[must_use]
    pub fn node_place(&self, node: &str) -> Option<stockmesh_proto::common::v1::Place> {
        let at = self.nodes.known(node, "node").ok()?;
        self.nodes.iter_from(usize::try_from(at).ok()?).next().and_then(|node| self.node_message(node).place)
    }

    /// Nodes in the order of their registration, from position `after` on.
    #[must_use]
    pub fn list_nodes(&self, after: u64, limit: usize) -> Page<api::Node> {
        let from = usize::try_from(after).unwrap_or(usize::MAX);
        let records = (after + 1..).zip(self.nodes.iter_from(from));
        page(limit, records.map(|(next, node)| (next, Some(self.node_message(node)))))
    }

    /// Cells by stock key, then node, each in the order of first appearance, from position `after` on. `node` and `item` are filters; an unknown item
    /// or node gives an empty page.
    #[must_use]
    pub fn list_cells(&self, after: u64, limit: usize, node: Option<&str>, item: Option<&str>) -> Page<api::Cell> {
        let empty = Page { items: Vec::new(), next: None };
        let only_node = match node.map(|id| self.nodes.find(id)) {
            Some(None) => return empty,
            Some(index) => index,
            None => None,
        };
        let only_item = match item.map(|id| self.items.find(id)) {
            Some(None) => return empty,
            Some(index) => index,
            None => None,
        };
        // A position is the key in the high half and the node after the last one in the low half.
        let (first_key, first_node) = ((after >> 32) as usize, (after & u64::from(u32::MAX)) as u32);
        let keys: Box<dyn Iterator<Item = (u64, &KeyRecord)>> = match only_item {
            // An item knows its own keys: a search of all of them for each item of a catalog would never end.
            Some(item) => {
                let keys = self.items[item].keys.iter().filter(|key| **key as usize >= first_key);
                Box::new(keys.map(|key| (u64::from(*key), &self.keys[*key])))
            }
            None => Box::new((first_key as u64..).zip(self.keys.iter_from(first_key))),
        };
        let cells = keys.flat_map(|(key, record)| {
            let from = if key == first_key as u64 { first_node } else { 0 };
            record.cells.iter_from(&from).map(move |(node, cell)| (key, record, *node, cell))
        });
        page(
            limit,
            cells.map(|(key, record, node, cell)| {
                let wanted = only_node.is_none_or(|only| only == node);
                let position = (key << 32) | u64::from(node + 1);
                (position, wanted.then(|| self.cell_message(&record.key, node, cell)))
            }),
        )
    }

    /// Dense index of a stock key; `None` if the key is malformed, or was never granted or ordered.
    #[must_use]
    pub fn stock_key_index(&self, key: &wire::StockKey) -> Option<u32> {
        self.wire_key_index(key)
    }

    /// Units of an order by their state; `None` for an unknown order.
    #[must_use]
    pub fn order_totals(&self, id: &str) -> Option<OrderTotals> {
        self.totals_at(self.orders.by_id(id)?)
    }

    /// As [`State::order_totals`], for orders that were just placed: quicker in the sequence of their placing. `next` begins at 0, and keeps the place.
    #[must_use]
    pub fn order_totals_in_turn(&self, id: &str, next: &mut u32) -> Option<OrderTotals> {
        let is_next = self.orders.in_memory(*next).is_some_and(|next| next.id.as_str() == id && !next.is_transfer());
        let index = if is_next { *next } else { self.orders.by_id(id)? };
        *next = index + 1;
        self.totals_at(index)
    }

    fn totals_at(&self, index: u32) -> Option<OrderTotals> {
        let record = self.orders.get(index)?;
        let lines = self.orders.lines_of(record).map(|(_, line)| line);
        let mut totals = OrderTotals { committed_ms: record.committed_ms, ..OrderTotals::default() };
        for line in lines {
            totals.promised += line.ordered - line.cancelled - line.waiting - line.shipped;
            totals.backordered += line.waiting.max(0);
            totals.cancelled += line.cancelled;
        }
        Some(totals)
    }

    pub(crate) fn node_message(&self, node: &NodeRecord) -> api::Node {
        let (work, index) = (self.feeds.get(node.destination), self.nodes.find(node.id.as_str()));
        api::Node {
            node: node.id.to_string(),
            kind: node.fixed.kind.into(),
            place: Some(node.fixed.place.clone()),
            legal_entity: node.fixed.legal_entity.to_string(),
            costs: Some(node.fixed.costs),
            epoch: node.epoch,
            feed_seq: node.cursor.seq,
            work_acknowledged_seq: work.map(|work| work.acknowledged.seq).unwrap_or_default(),
            work_seq: work.map(|work| work.head.seq).unwrap_or_default(),
            standing: self.standing_message(node).into(),
            closures: index.map(|node| self.network.schedule.closures_of(node).to_vec()).unwrap_or_default(),
        }
    }

    pub(crate) fn standing_message(&self, node: &NodeRecord) -> api::NodeStanding {
        let standing = self.nodes.find(node.id.as_str()).map(|node| self.recovery.standing(node));
        match standing.unwrap_or_default() {
            Standing::Open => api::NodeStanding::Unspecified,
            Standing::Recovering => api::NodeStanding::Recovering,
            Standing::Lost | Standing::Found => api::NodeStanding::Lost,
        }
    }

    pub(crate) fn cell_message(&self, key: &StockKey, node: u32, cell: &Cell) -> api::Cell {
        let cell = cell.restamped(self.nodes.get(node).map_or(0, |node| node.marks.life));
        api::Cell {
            id: Some(wire::CellId {
                group: self.group().map(|group| group.0).unwrap_or_default(),
                node: self.nodes.name(node),
                stock_key: Some(key.into()),
            }),
            epoch: self.nodes.get(node).map(|node| node.epoch).unwrap_or_default(),
            granted: cell.granted,
            returned: cell.returned,
            shipped: cell.shipped,
            open: cell.open,
            held: cell.held,
            free: cell.free(),
            shortfall_level: cell.level,
            fenced: self.recovery.is_fenced(node),
        }
    }

    /// The order of a record, decoded from the bytes that `apply` encoded.
    pub(crate) fn order_body(record: &OrderRecord) -> wire::Order {
        // The bytes were encoded from an Order by this very code, and a snapshot's checksum covers them.
        wire::Order::decode(record.order()).unwrap_or_default()
    }

    pub(crate) fn order_status(&self, index: u32, record: &OrderRecord) -> api::OrderStatus {
        let lines = self.orders.lines_of(record).map(|(index, line)| api::OrderLineStatus {
            line: line.line,
            stock_key: self.keys.get(line.key).map(|key| (&key.key).into()),
            ordered: line.ordered,
            cancelled: line.cancelled,
            backordered: line.waiting.max(0),
            shipped: line.shipped,
            returned: line.returned,
            allocations: self.allocations_of(line),
            expectations: self.expectations(index, line),
        });
        let order = Self::order_body(record);
        let place_assumed = order.ship_to.as_ref().map(|place| self.assumed(place)).unwrap_or_default();
        let sourcing = api::SourcingSummary::decode(record.sourcing()).ok();
        api::OrderStatus {
            order: Some(order),
            state: self.order_state(record).into(),
            lines: lines.collect(),
            committed_time_ms: record.committed_ms,
            sourcing: sourcing.map(|sourcing| api::SourcingSummary { place_assumed, ..sourcing }),
            shipments: self.shipments_of_order(index),
            holds: self.order_holds(index),
            pending_change: self.pending_change(index),
        }
    }

    fn allocations_of(&self, line: &crate::records::LineRecord) -> Vec<api::Allocation> {
        let allocations = self.orders.indexed_allocations_of(line).map(|(index, allocation)| api::Allocation {
            id: Some(allocation.id.into()),
            node: self.nodes.name(allocation.node),
            quantity: allocation.quantity,
            shipped: allocation.shipped,
            cancelled: allocation.cancelled,
            lost: allocation.lost,
            cancel_requested: allocation.requested,
            awaits_release: !allocation.released && allocation.open() > 0,
            packed: self.is_packed(index),
            rerouted: allocation.breakable(),
        });
        allocations.collect()
    }

    /// The allocations of a line, from its first one on.
    fn allocation_records(&self, first: u32) -> impl Iterator<Item = &AllocationRecord> {
        let at = |index: u32| self.orders.allocations().get(index).filter(|_| index != NONE);
        std::iter::successors(at(first), move |allocation| at(allocation.next_of_line))
    }

    fn order_state(&self, record: &OrderRecord) -> api::OrderState {
        let lines = self.orders.lines_of(record).map(|(_, line)| line);
        let (mut ordered, mut cancelled, mut waiting, mut shipped) = (0, 0, 0, 0);
        for line in lines {
            ordered += line.ordered;
            cancelled += line.cancelled;
            waiting += line.waiting.max(0);
            shipped += line.shipped;
        }
        if cancelled == ordered {
            api::OrderState::Cancelled
        } else if shipped > 0 && shipped + cancelled >= ordered {
            api::OrderState::Shipped
        } else if shipped > 0 {
            api::OrderState::PartiallyShipped
        } else if waiting == 0 {
            api::OrderState::Promised
        } else if waiting + cancelled == ordered {
            api::OrderState::Backordered
        } else {
            api::OrderState::PartiallyPromised
        }
    }
}
