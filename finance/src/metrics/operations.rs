//! Figures of orders and their shipments, from the archived facts.
//!
//! The coordinator's feeds are read first, so that each order is known before its shipments. All orders of the period are kept in memory, about 100
//! bytes each.

use std::collections::BTreeMap;

use prost::Message as _;
use stockmesh_proto::common::v1::CancelReason;
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::DAY_MS;

use super::{Figure, Question};
use crate::store::{Reader, Steps, StoreError};

/// Metrics computed here.
pub(super) const IDS: [&str; 2] = ["fill-rate", "order-cycle-time"];
/// Most orders kept in memory: about 300 MB.
const MOST: usize = 3_000_000;

struct Order {
    placed_ms: i64,
    ordered: i64,
    shipped: i64,
    /// Units that the customer cancelled, which nobody could have shipped.
    cancelled: i64,
    /// For any reason.
    ended: i64,
    last_shipment_ms: i64,
}

/// Figures from the facts of a date range.
pub(super) struct Operations {
    steps: Steps,
    orders: BTreeMap<String, Order>,
    /// Cumulative units cancelled, by order and line. Each fact gives the current total.
    cancelled: BTreeMap<(String, u32), i64>,
    too_many: bool,
}

/// Reads the facts of a date range.
pub(super) fn read(reader: &Reader, question: &Question) -> Result<Operations, StoreError> {
    let mut operations =
        Operations { steps: question.steps(), orders: BTreeMap::new(), cancelled: BTreeMap::new(), too_many: false };
    let (from_ms, to_ms) = (question.from.days() * DAY_MS, (question.to.days() + 1) * DAY_MS);
    // Nothing arrives before it happened, clocks aside.
    let since_ms = from_ms - DAY_MS;
    for writers in ["coordinator/", "node/"].into_iter().filter(|_| question.entity.is_empty()) {
        reader.archived_since(writers, since_ms, |participant, body| {
            let body = EntryBody::decode(body)
                .map_err(|error| StoreError::Damaged(format!("an archived fact of {participant}: {error}")))?;
            operations.take(&body, from_ms..to_ms);
            Ok(())
        })?;
    }
    Ok(operations)
}

impl Operations {
    fn take(&mut self, body: &EntryBody, time: std::ops::Range<i64>) {
        match &body.fact {
            Some(Fact::OrderPlaced(fact)) => {
                let Some(order) = &fact.order else { return };
                if !time.contains(&order.placed_time_ms) || self.is_full() {
                    return;
                }
                let ordered = order.lines.iter().map(|line| line.quantity).sum();
                let placed_ms = order.placed_time_ms;
                let new = Order { placed_ms, ordered, shipped: 0, cancelled: 0, ended: 0, last_shipment_ms: 0 };
                // A coordinator that goes on from a backup says it again.
                self.orders.entry(order.order_id.clone()).or_insert(new);
            }
            Some(Fact::OrderLineCancelled(fact)) => {
                let Some(order) = self.orders.get_mut(&fact.order_id) else { return };
                let known = self.cancelled.entry((fact.order_id.clone(), fact.line)).or_default();
                let more = (fact.cancelled_total - *known).max(0);
                *known += more;
                order.ended += more;
                if fact.reason() == CancelReason::Customer {
                    order.cancelled += more;
                }
            }
            Some(Fact::ShipmentDispatched(fact)) => {
                let Some(order) = self.orders.get_mut(&fact.order_id) else { return };
                order.shipped += fact.lines.iter().map(|line| line.quantity).sum::<i64>();
                order.last_shipment_ms = order.last_shipment_ms.max(body.time_ms);
            }
            _ => {}
        }
    }

    /// The step that contains a moment of the range.
    fn step(&self, time_ms: i64) -> usize {
        self.steps.of(time_ms.div_euclid(DAY_MS))
    }

    fn is_full(&mut self) -> bool {
        self.too_many |= self.orders.len() >= MOST;
        self.too_many
    }

    /// Figures of a metric of [`IDS`], by step.
    pub(super) fn figures(&self, id: &str, question: &Question) -> Vec<Figure> {
        if self.too_many {
            return vec![Figure::missing(format!("more than {MOST} orders: ask for a shorter time"))];
        }
        if !question.entity.is_empty() {
            return vec![Figure::missing("orders belong to no entity before they ship: ask for all entities")];
        }
        let mut sums: BTreeMap<usize, (i64, i64)> = BTreeMap::new();
        for order in self.orders.values() {
            let is_complete = order.shipped > 0 && order.shipped + order.ended >= order.ordered;
            let (above, below) = match id {
                "fill-rate" => (order.shipped, order.ordered - order.cancelled),
                _ if is_complete => (order.last_shipment_ms - order.placed_ms, 1),
                _ => continue,
            };
            let sum = sums.entry(self.step(order.placed_ms)).or_default();
            *sum = (sum.0 + above, sum.1 + below);
        }
        let known = sums.into_iter().filter(|(_, (_, below))| *below != 0);
        known.map(|(step, (above, below))| Figure { step, ..Figure::new("total", "", above, below) }).collect()
    }
}
