//! The parcels in an order's story: those that have shipped, and those that are promised but have not shipped yet.

use std::collections::BTreeMap;

use stockmesh_proto::desk::v1::{StoryLine, StoryParcel, StoryUnits};
use stockmesh_proto::feed::v1::{OrderPromised, PromisedPart, ShipmentDispatched};

use super::Words;

/// Service name of a part that the customer picks up.
const PICKUP: &str = "pickup";

/// Days of a node's part.
#[derive(Clone, Debug, Default)]
struct Days {
    /// The delivery day first promised.
    first: String,
    ship_date: String,
    delivery_date: String,
}

/// Parcels of an order, as far as they are known.
#[derive(Debug, Default)]
pub(super) struct Parcels {
    left: Vec<StoryParcel>,
    /// Shipped units, by node and line.
    units: BTreeMap<(String, u32), i64>,
    days: BTreeMap<String, Days>,
    /// The node first reported short of units, keyed by the node and line that took the units over.
    short_at: BTreeMap<(String, u32), String>,
    /// Pickups that wait for the customer, by node.
    pub ready: BTreeMap<String, u32>,
}

impl Parcels {
    /// Applies a new promise of how the order ships.
    pub fn promised(&mut self, promised: &OrderPromised) {
        for PromisedPart { node, units, ship_date, delivery_date, .. } in &promised.parts {
            if !delivery_date.is_empty() {
                let days = self.days.entry(node.clone()).or_default();
                if days.first.is_empty() {
                    days.first.clone_from(delivery_date);
                }
                (days.ship_date, days.delivery_date) = (ship_date.clone(), delivery_date.clone());
            }
            for of in units {
                self.short_at.entry((node.clone(), of.line)).or_insert_with(|| of.short_at.clone());
            }
        }
    }

    /// Records that a parcel shipped or was handed over.
    pub fn leave(
        &mut self,
        words: &Words<'_>,
        node: &str,
        time_ms: i64,
        shipment: &ShipmentDispatched,
    ) -> &StoryParcel {
        let mut units = Vec::new();
        for line in &shipment.lines {
            *self.units.entry((node.to_owned(), line.line)).or_default() += line.quantity;
            let item = line.stock_key.as_ref().map(|key| key.item.as_str()).unwrap_or_default();
            units.push(words.units(line.line, item, line.quantity));
        }
        let fetched = shipment.pickup.is_some();
        let days = self.days.get(node).cloned().unwrap_or_default();
        self.left.push(StoryParcel {
            state: if fetched { "fetched" } else { "left" }.to_owned(),
            node: node.to_owned(),
            carrier: shipment.carrier.clone(),
            tracking: shipment.tracking.clone(),
            shipment_id: shipment.shipment_id.clone(),
            left_time_ms: time_ms,
            ship_date: days.ship_date.clone(),
            delivery_date: if fetched { String::new() } else { days.delivery_date.clone() },
            promised_date: other_day(&days),
            fetched_by_customer: fetched,
            short_at: self.reason(node, &units),
            units,
            ..StoryParcel::default()
        });
        &self.left[self.left.len() - 1]
    }

    fn reason(&self, node: &str, units: &[StoryUnits]) -> String {
        let of = |units: &StoryUnits| self.short_at.get(&(node.to_owned(), units.line));
        units.iter().filter_map(of).find(|short| !short.is_empty()).cloned().unwrap_or_default()
    }

    /// Fills in each line's shipped, waiting and still promised units.
    pub fn count(&self, lines: &mut BTreeMap<u32, StoryLine>, promised: Option<&OrderPromised>) {
        for ((_, line), units) in &self.units {
            if let Some(line) = lines.get_mut(line) {
                line.left += units;
            }
        }
        for waits in promised.map(|promised| promised.waits.as_slice()).unwrap_or_default() {
            if let Some(line) = lines.get_mut(&waits.line) {
                line.waiting = waits.quantity;
            }
        }
        for line in lines.values_mut() {
            line.promised = (line.ordered - line.cancelled - line.waiting - line.left).max(0);
        }
    }

    /// Lists the shipped parcels, then the future parcels.
    pub fn end(
        self,
        words: &Words<'_>,
        promised: Option<&OrderPromised>,
        lines: &BTreeMap<u32, StoryLine>,
    ) -> Vec<StoryParcel> {
        let mut parcels = Vec::new();
        for part in promised.map(|promised| promised.parts.as_slice()).unwrap_or_default() {
            let open = part.units.iter().filter_map(|of| {
                let left = self.units.get(&(part.node.clone(), of.line)).copied().unwrap_or(0);
                let item = lines.get(&of.line).map(|line| line.item.as_str()).unwrap_or_default();
                (of.quantity > left).then(|| words.units(of.line, item, of.quantity - left))
            });
            let units: Vec<_> = open.collect();
            if units.is_empty() {
                continue;
            }
            let fetched = part.service == PICKUP;
            let ready = self.ready.get(&part.node).is_some_and(|pickups| *pickups > 0);
            let days = self.days.get(&part.node).cloned().unwrap_or_default();
            parcels.push(StoryParcel {
                state: if ready { "ready" } else { "promised" }.to_owned(),
                node: part.node.clone(),
                carrier: part.carrier.clone(),
                ship_date: part.ship_date.clone(),
                delivery_date: part.delivery_date.clone(),
                promised_date: if part.delivery_date.is_empty() { String::new() } else { other_day(&days) },
                fetched_by_customer: fetched,
                short_at: self.reason(&part.node, &units),
                units,
                ..StoryParcel::default()
            });
        }
        parcels.sort_by(|one, other| one.ship_date.cmp(&other.ship_date));
        self.left.into_iter().chain(parcels).collect()
    }
}

/// The day first promised, if the promise has changed since.
fn other_day(days: &Days) -> String {
    if days.first == days.delivery_date { String::new() } else { days.first.clone() }
}
