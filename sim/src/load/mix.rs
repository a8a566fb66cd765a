//! The request mix of a scenario: how many requests of each other kind accompany an order, and what share of carts is renewed or ordered. Pure.
//!
//! Must not know: when requests are sent, and to whom.

use serde::{Deserialize, Serialize};

/// Other requests per order, on average.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Mix {
    /// Availability reads.
    pub reads: f64,
    /// Items per availability read.
    pub read_items: u32,
    /// Orders sent again with their ids: must have no effect.
    pub repeats: f64,
    /// Cancellations of earlier orders.
    pub cancels: f64,
    /// Earlier orders looked up.
    pub lookups: f64,
    /// Carts: units reserved for a time, with or without a later order. See [`Carts`].
    pub carts: f64,
    /// Sales over the counters of stores.
    pub counter_sales: f64,
    /// Deliveries booked in at nodes.
    pub receipts: f64,
    /// Corrections of recorded stock at nodes, up and down, as a bulk sync sends them.
    pub corrections: f64,
    /// Returns of earlier orders, at most one per order.
    pub returns: f64,
}

impl Default for Mix {
    fn default() -> Self {
        Self {
            reads: 0.0,
            read_items: 5,
            repeats: 0.0,
            cancels: 0.0,
            lookups: 0.0,
            carts: 0.0,
            counter_sales: 0.0,
            receipts: 0.0,
            corrections: 0.0,
            returns: 0.0,
        }
    }
}

/// Carts that are extended or ordered. The others are left to expire.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Carts {
    /// How long units are reserved, seconds.
    pub hold_seconds: u32,
    /// Percentage of carts that are renewed halfway through their time.
    pub extended_percent: f64,
    /// Percentage of carts that become orders after four fifths of their time. These orders are on top of the phases' rates.
    pub ordered_percent: f64,
}

impl Default for Carts {
    fn default() -> Self {
        Self { hold_seconds: 30, extended_percent: 10.0, ordered_percent: 40.0 }
    }
}

impl Mix {
    fn weights(&self) -> [f64; 9] {
        let Self {
            reads,
            read_items: _,
            repeats,
            cancels,
            lookups,
            carts,
            counter_sales,
            receipts,
            corrections,
            returns,
        } = *self;
        [reads, repeats, cancels, lookups, carts, counter_sales, receipts, corrections, returns]
    }

    /// Requests that are drawn for one order, itself included, on average.
    #[must_use]
    pub fn drawn(&self) -> f64 {
        1.0 + self.weights().iter().sum::<f64>()
    }

    /// Average requests per order, including the requests that follow from carts.
    #[must_use]
    pub fn requests_of_order(&self, carts: &Carts) -> f64 {
        self.drawn() + self.carts * (carts.extended_percent + carts.ordered_percent) / 100.0
    }

    /// Average requests per order that change stock or books.
    #[must_use]
    pub fn effects_of_order(&self, carts: &Carts) -> f64 {
        let from_carts = self.carts * carts.ordered_percent / 100.0;
        1.0 + from_carts + self.counter_sales + self.receipts + self.corrections + self.returns
    }

    /// Whether any request of the mix goes to nodes.
    #[must_use]
    pub fn needs_nodes(&self) -> bool {
        [self.counter_sales, self.receipts, self.corrections, self.returns].iter().any(|rate| *rate > 0.0)
    }

    /// Reports every value that is out of range.
    pub fn problems(&self, check: &mut impl FnMut(bool, &str)) {
        let rates = self.weights();
        check(rates.iter().all(|rate| (0.0..=10_000.0).contains(rate)), "a rate of mix is not from 0 to 10,000");
        check((1..=100).contains(&self.read_items), "mix.read_items is not from 1 to 100");
    }
}

impl Carts {
    /// Reports every value that is out of range.
    pub fn problems(&self, check: &mut impl FnMut(bool, &str)) {
        let Self { hold_seconds, extended_percent, ordered_percent } = self;
        check((1..=3_600).contains(hold_seconds), "carts.hold_seconds is not from 1 to 3,600");
        let is_percent = |percent: &f64| (0.0..=100.0).contains(percent);
        check(is_percent(extended_percent), "carts.extended_percent is not from 0 to 100");
        check(is_percent(ordered_percent), "carts.ordered_percent is not from 0 to 100");
    }
}
