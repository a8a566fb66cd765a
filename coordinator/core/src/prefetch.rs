//! Loads the records of the next orders into the processor's cache.
//!
//! An order follows a chain of records: item, stock key, cell, latest allocation. In a large state, each step waits for main memory. This module
//! takes each step for many orders at once, so that the waits overlap. It changes no state, and reads nothing from disk.
//! Must not know: the effect of an order.

use stockmesh_proto::common::v1::Order;

use crate::State;
use crate::cow::{Few, touch};
use crate::logged::{CommitParts, KeyParts, Logged};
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
    pub fn prefetch<'a>(&self, orders: impl Iterator<Item = &'a Order>) {
        // Another thread decoded the orders.
        let orders = touch(orders, |order| (order.lines.len(), order.order_id.len(), order.placed_time_ms));
        let orders = orders.iter().copied();
        touch(orders.clone().flat_map(|order| order.lines.iter().take(LINES)), |line| {
            (line.stock_key.is_some(), line.quantity)
        });
        let mut first_bytes = 0;
        orders.clone().for_each(|order| texts(order).for_each(|text| first_bytes |= text.bytes().next().unwrap_or(0)));
        std::hint::black_box(first_bytes);
        self.orders.ids().prefetch(orders.clone().map(|order| order.order_id.as_str()));
        let keys = orders.flat_map(|order| order.lines.iter().take(LINES)).filter_map(|line| line.stock_key.as_ref());
        let items: Few<&str> = keys.map(|key| key.item.as_str()).collect();
        let keys = self.prefetch_keys(self.plain_keys(&items).into_iter().flatten());
        touch(keys.iter().filter_map(|key| self.items.get(key.item)), |item| item.weight_grams);
    }

    /// Prepares to apply the orders among these commands. Notes the stock keys that it finds in their lines.
    pub(crate) fn prefetch_logged(&self, commands: &mut [Logged<'_>]) {
        let (mut ids, mut items, mut lines) = (Few::new(), Few::new(), Few::new());
        for command in commands {
            let Logged::Order { commit: CommitParts { order: Some(order), promises, .. }, .. } = command else {
                continue;
            };
            ids.push(order.order_id);
            // Usually each line has one promise. Otherwise a wrong cell is loaded, which does no harm.
            for (line, promise) in order.lines.iter_mut().zip(promises.iter()).take(LINES) {
                if let Some(key) = line.stock_key.filter(KeyParts::is_plain) {
                    items.push(key.item);
                    lines.push((&mut line.found_key, promise.node_index));
                }
            }
        }
        self.orders.ids().prefetch(ids.iter().copied());
        let keys = self.plain_keys(&items);
        self.prefetch_keys(keys.iter().copied().flatten());
        let cells = lines.iter_mut().zip(&keys).filter_map(|((found, node), key)| {
            **found = *key;
            self.keys.get((*key)?)?.cells.likely(*node)
        });
        let cells = touch(cells, |(node, cell)| (*node, cell.open, cell.last_open));
        self.orders.prefetch_links(cells.iter().map(|(_, cell)| cell.last_open));
    }

    /// The usual stock key of each item.
    fn plain_keys(&self, items: &[&str]) -> Few<Option<u32>> {
        self.items.ids().prefetch(items.iter().copied());
        items.iter().map(|item| self.items.plain_key(self.items.find(item)?)).collect()
    }

    /// Loads and returns the records of stock keys.
    fn prefetch_keys(&self, keys: impl Iterator<Item = u32>) -> Few<&KeyRecord> {
        let fields =
            |key: &KeyRecord| (key.item, key.free_total, key.key.owner.len(), key.cells.len(), key.waiting.len());
        let keys = touch(keys.filter_map(|key| self.keys.get(key)), fields);
        touch(keys.iter().copied(), |key| (key.key.item.as_str().bytes().next(), key.cells.first().is_some()))
    }
}
