//! Figures of orders, shipments and returns, from the archived facts.
//!
//! The coordinator's feeds are read first, so that each order is known before its shipments. All orders and returns of the period are kept in memory,
//! about 100 bytes per order.

use std::collections::BTreeMap;

use prost::Message as _;
use stockmesh_proto::common::v1::CancelReason;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{DeclineReason, Disposition, EntryBody};

use super::{Definition, Figure, Question};
use crate::store::{Reader, Steps, StoreError};

/// Metrics computed here.
pub(super) const IDS: [&str; 5] =
    ["fill-rate", "order-cycle-time", "return-processing-time", "return-dispositions", "items-not-found"];
/// Metrics that need the orders. The others don't read the coordinator's feeds.
const OF_ORDERS: [&str; 2] = ["fill-rate", "order-cycle-time"];
/// Milliseconds of a day.
const DAY_MS: i64 = 86_400_000;
/// Most orders and returns kept in memory: about 300 MB.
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

struct Return {
    received_ms: i64,
    left: i64,
    inspected_ms: i64,
}

/// Units that a node shipped in a step, and units that it did not find.
#[derive(Default)]
struct Picks {
    shipped: i64,
    not_found: i64,
}

/// Figures from the facts of a date range.
pub(super) struct Operations {
    steps: Steps,
    orders: BTreeMap<String, Order>,
    /// Cumulative units cancelled, by order and line. Each fact gives the current total.
    cancelled: BTreeMap<(String, u32), i64>,
    returns: BTreeMap<(String, String), Return>,
    /// Units by step and disposition.
    dispositions: BTreeMap<(usize, &'static str), i64>,
    picks: BTreeMap<(usize, String), Picks>,
    too_many: bool,
}

fn disposition(disposition: Disposition) -> &'static str {
    match disposition {
        Disposition::Unspecified => "unknown",
        Disposition::Resale => "resale",
        Disposition::Refurbish => "refurbish",
        Disposition::Liquidate => "liquidate",
        Disposition::ReturnToVendor => "return to vendor",
        Disposition::WriteOff => "write off",
    }
}

/// Reads the facts needed for the `wanted` figures of a date range.
pub(super) fn read(reader: &Reader, wanted: &[&Definition], question: &Question) -> Result<Operations, StoreError> {
    let mut operations = Operations {
        steps: question.steps(),
        orders: BTreeMap::new(),
        cancelled: BTreeMap::new(),
        returns: BTreeMap::new(),
        dispositions: BTreeMap::new(),
        picks: BTreeMap::new(),
        too_many: false,
    };
    let (from_ms, to_ms) = (question.from.days() * DAY_MS, (question.to.days() + 1) * DAY_MS);
    let nodes = if question.entity.is_empty() { Vec::new() } else { reader.nodes_of(&question.entity)? };
    // Nothing arrives before it happened, clocks aside.
    let since_ms = from_ms - DAY_MS;
    let needs_orders = question.entity.is_empty() && wanted.iter().any(|one| OF_ORDERS.contains(&one.id.as_str()));
    for writers in needs_orders.then_some("coordinator/").into_iter().chain(["node/"]) {
        reader.archived_since(writers, since_ms, |participant, body| {
            let body = EntryBody::decode(body)
                .map_err(|error| StoreError::Damaged(format!("an archived fact of {participant}: {error}")))?;
            let node = participant.strip_prefix("node/").unwrap_or_default();
            if question.entity.is_empty() || node.is_empty() || nodes.iter().any(|known| known == node) {
                operations.take(node, &body, from_ms..to_ms);
            }
            Ok(())
        })?;
    }
    Ok(operations)
}

impl Operations {
    fn take(&mut self, node: &str, body: &EntryBody, time: std::ops::Range<i64>) {
        let within = time.contains(&body.time_ms);
        let step = if within { self.step(body.time_ms) } else { 0 };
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
                let units = fact.lines.iter().map(|line| line.quantity).sum::<i64>();
                if let Some(order) = self.orders.get_mut(&fact.order_id) {
                    order.shipped += units;
                    order.last_shipment_ms = order.last_shipment_ms.max(body.time_ms);
                }
                if within {
                    self.picks.entry((step, node.to_owned())).or_default().shipped += units;
                }
            }
            Some(Fact::AllocationDeclined(fact)) if within && fact.reason() == DeclineReason::NotFound => {
                self.picks.entry((step, node.to_owned())).or_default().not_found += fact.lost_quantity;
            }
            Some(Fact::ReturnReceived(fact)) if within && !self.is_full() => {
                let new = Return { received_ms: body.time_ms, left: fact.quantity, inspected_ms: 0 };
                self.returns.entry((node.to_owned(), fact.return_id.clone())).or_insert(new);
            }
            Some(Fact::ReturnInspected(fact)) => {
                if within {
                    *self.dispositions.entry((step, disposition(fact.disposition()))).or_default() += fact.quantity;
                }
                if let Some(known) = self.returns.get_mut(&(node.to_owned(), fact.return_id.clone())) {
                    known.left -= fact.quantity;
                    known.inspected_ms = known.inspected_ms.max(body.time_ms);
                }
            }
            _ => {}
        }
    }

    /// The step that contains a moment of the range.
    fn step(&self, time_ms: i64) -> usize {
        self.steps.of(time_ms.div_euclid(DAY_MS))
    }

    fn is_full(&mut self) -> bool {
        self.too_many |= self.orders.len() + self.returns.len() >= MOST;
        self.too_many
    }

    /// Figures of a metric of [`IDS`], by step.
    pub(super) fn figures(&self, id: &str, question: &Question) -> Vec<Figure> {
        let of_orders = OF_ORDERS.contains(&id);
        if self.too_many && (of_orders || id == "return-processing-time") {
            return vec![Figure::missing(format!("more than {MOST} orders and returns: ask for a shorter time"))];
        }
        if of_orders && !question.entity.is_empty() {
            return vec![Figure::missing("orders belong to no entity before they ship: ask for all entities")];
        }
        match id {
            "fill-rate" => {
                let mut rates: BTreeMap<usize, (i64, i64)> = BTreeMap::new();
                for order in self.orders.values() {
                    let (shipped, wanted) = rates.entry(self.step(order.placed_ms)).or_default();
                    *shipped += order.shipped;
                    *wanted += order.ordered - order.cancelled;
                }
                let ordered = rates.into_iter().filter(|(_, (_, wanted))| *wanted != 0);
                ordered
                    .map(|(step, (above, below))| Figure { step, ..Figure::new("total", "", above, below) })
                    .collect()
            }
            "order-cycle-time" => {
                let complete = |order: &&Order| order.shipped > 0 && order.shipped + order.ended >= order.ordered;
                let times = self.orders.values().filter(complete);
                averages(
                    times.map(|order| {
                        ((self.step(order.placed_ms), "total", ""), order.last_shipment_ms - order.placed_ms)
                    }),
                )
            }
            "return-processing-time" => {
                let done = self.returns.iter().filter(|(_, known)| known.left <= 0);
                averages(done.flat_map(|((node, _), known)| {
                    let (step, time_ms) = (self.step(known.received_ms), known.inspected_ms - known.received_ms);
                    [((step, "total", ""), time_ms), ((step, "node", node.as_str()), time_ms)]
                }))
            }
            "items-not-found" => {
                let mut sums: BTreeMap<(usize, &'static str, &str), (i64, i64)> = BTreeMap::new();
                for ((step, node), Picks { shipped, not_found }) in &self.picks {
                    for key in [(*step, "total", ""), (*step, "node", node.as_str())] {
                        let (missed, wanted) = sums.entry(key).or_default();
                        *missed += not_found;
                        *wanted += shipped + not_found;
                    }
                }
                in_order(sums)
            }
            _ => {
                let all =
                    |step| self.dispositions.iter().filter(move |((of, _), _)| *of == step).map(|(_, units)| units);
                let each = self.dispositions.iter();
                each.map(|((step, disposition), units)| Figure {
                    step: *step,
                    ..Figure::new("disposition", *disposition, *units, all(*step).sum())
                })
                .collect()
            }
        }
    }
}

/// Averages by step and key.
fn averages<'a>(times_ms: impl Iterator<Item = ((usize, &'static str, &'a str), i64)>) -> Vec<Figure> {
    let mut sums: BTreeMap<(usize, &'static str, &str), (i64, i64)> = BTreeMap::new();
    for (key, time_ms) in times_ms {
        let (sum, count) = sums.entry(key).or_default();
        *sum += time_ms;
        *count += 1;
    }
    in_order(sums)
}

/// Figures of each step: the total first.
fn in_order(sums: BTreeMap<(usize, &'static str, &str), (i64, i64)>) -> Vec<Figure> {
    let mut figures: Vec<_> = sums
        .into_iter()
        .map(|((step, by, key), (above, below))| Figure { step, ..Figure::new(by, key, above, below) })
        .collect();
    figures.sort_by_key(|figure| (figure.step, figure.by != "total"));
    figures
}
