//! Loads the records of the next orders into the processor's cache.
//!
//! An order follows a chain of records: item, stock key, cell, latest allocation. In a large state, each step waits for main memory. This module
//! takes each step for many orders at once, so that the waits overlap. It changes nothing, and reads nothing from disk.
//! Must not know: the effect of an order.

use stockmesh_proto::common::v1::Order;

use crate::State;
use crate::cow::touch;
use crate::logged::Logged;
use crate::records::KeyRecord;

/// Orders that are prefetched together. Their records fit the processor's cache.
pub const PREFETCHED: usize = 32;
/// Lines of one order that are prefetched.
const LINES: usize = 16;

/// The texts that a usual order has. Each is an allocation of its own.
fn texts(order: &Order) -> impl Iterator<Item = &String> {
    let items = order.lines.iter().take(LINES).filter_map(|line| Some(&line.stock_key.as_ref()?.item));
    let customer = order.customer.as_ref().map(|customer| &customer.id);
    let country = order.ship_to.as_ref().map(|place| &place.country_code);
    [&order.order_id, &order.channel, &order.currency_code].into_iter().chain(customer).chain(country).chain(items)
}

impl State {
    /// Prepares the decisions on up to [`PREFETCHED`] orders.
    pub fn prefetch<'a>(&self, orders: impl Iterator<Item = &'a Order> + Clone) {
        // Another thread decoded the orders.
        touch(orders.clone().flat_map(texts).filter_map(|text| text.as_bytes().first()), |byte| *byte);
        self.orders.ids().prefetch(orders.clone().map(|order| order.order_id.as_str()));
        let keys = orders.flat_map(|order| order.lines.iter().take(LINES)).filter_map(|line| line.stock_key.as_ref());
        let keys = self.prefetch_keys(&keys.map(|key| key.item.as_str()).collect::<Vec<_>>());
        touch(keys.iter().flatten().filter_map(|key| self.items.get(key.item)), |item| item.weight_grams);
    }

    /// Prepares to apply the orders among these commands.
    pub(crate) fn prefetch_logged(&self, commands: &[Logged<'_>]) {
        let orders = commands.iter().filter_map(|command| match command {
            Logged::Order { commit, .. } => Some((commit.order.as_ref()?, &commit.promises)),
            Logged::Decoded(_) | Logged::Owned(_) => None,
        });
        self.orders.ids().prefetch(orders.clone().map(|(order, _)| order.order_id));
        // Usually each line has one promise. Otherwise a wrong cell is loaded, which does no harm.
        let promised = orders.flat_map(|(order, promises)| order.lines.iter().zip(promises.iter()).take(LINES));
        let (items, nodes): (Vec<_>, Vec<_>) =
            promised.filter_map(|(line, promise)| Some((line.stock_key?.item, promise.node_index))).unzip();
        let keys = self.prefetch_keys(&items);
        let cells = keys.into_iter().zip(nodes).filter_map(|(key, node)| key?.cells.likely(node));
        let cells = touch(cells, |(node, cell)| (*node, cell.open, cell.last_open));
        self.orders.prefetch_links(cells.iter().map(|(_, cell)| cell.last_open));
    }

    /// Loads and returns the usual stock key of each item.
    fn prefetch_keys(&self, items: &[&str]) -> Vec<Option<&KeyRecord>> {
        self.items.ids().prefetch(items.iter().copied());
        let key = |item: &&str| self.keys.get(self.items.plain_key(self.items.find(item)?)?);
        let keys: Vec<_> = items.iter().map(key).collect();
        let fields =
            |key: &KeyRecord| (key.item, key.free_total, key.key.owner.len(), key.cells.len(), key.waiting.len());
        touch(keys.iter().flatten().copied(), fields);
        touch(keys.iter().flatten().copied(), |key| {
            (key.key.item.as_str().bytes().next(), key.cells.first().is_some())
        });
        keys
    }
}
