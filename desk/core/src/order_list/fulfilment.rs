//! How an order travels to its customer: its parcels with their costs and distances, and whether it left on time.
//!
//! A parcel is all that one site sends. Must not know: tables, today.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stockmesh_proto::common::v1::Place;
use stockmesh_proto::feed::v1::entry_body::Fact;

use super::by_time;
use super::first_promises::FirstPromises;
use crate::story::Told;

/// Units of a place's coordinates in a tenth of a degree.
const E7_PER_TENTH: i32 = 1_000_000;

/// The part of an order that one site sends.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parcel {
    /// Site.
    pub node: String,
    /// Postage and handling as they were decided; 0: not known.
    pub cost_minor: i64,
    /// Distance to the customer; 0: not known.
    pub distance_km: i64,
    /// When its last units left; 0: some are still there.
    pub shipped_ms: i64,
}

/// The journey of an order that is delivered.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fulfilment {
    /// Parcels, by site; at least one.
    pub parcels: Vec<Parcel>,
    /// When its last parcel left; 0: some units have not left.
    pub shipped_ms: i64,
    /// Whether all shipped units left by the day that was first promised for them; `None`: none had a day.
    pub is_on_time: Option<bool>,
    /// Latitude and longitude of the destination in tenths of a degree, which is too coarse for an address.
    pub destination: Option<(i32, i32)>,
}

impl Fulfilment {
    /// Cost of all parcels; 0: the cost of one is not known.
    #[must_use]
    pub fn cost_minor(&self) -> i64 {
        let is_known = self.parcels.iter().all(|parcel| parcel.cost_minor > 0);
        if is_known { self.parcels.iter().fold(0, |sum, parcel| sum.saturating_add(parcel.cost_minor)) } else { 0 }
    }
}

fn coarse(place: &Place) -> Option<(i32, i32)> {
    let tenths = |e7: i32| e7.saturating_add(E7_PER_TENTH / 2).div_euclid(E7_PER_TENTH);
    crate::places::coordinates_e7(place).map(|(north, east)| (tenths(north), tenths(east)))
}

/// Builds an order's journey; `None`: the customer picks it up, or no site has a part of it.
#[must_use]
pub fn fulfilment(facts: &[Told]) -> Option<Fulfilment> {
    let (mut order, mut promises) = (Fulfilment::default(), FirstPromises::of(facts));
    let mut parcels = BTreeMap::<&str, Parcel>::new();
    let (mut latest, mut shipped) = (None, BTreeMap::<&str, i64>::new());
    for told in by_time(facts) {
        match &told.body.fact {
            Some(Fact::OrderPlaced(placed)) if !placed.adds => {
                let placed = placed.order.as_ref()?;
                if placed.delivery.as_ref().is_some_and(|terms| !terms.pickup_node.is_empty()) {
                    return None;
                }
                order.destination = placed.ship_to.as_ref().and_then(coarse);
            }
            Some(Fact::OrderDeliveryChanged(changed)) if !changed.too_late => {
                order.destination = changed.ship_to.as_ref().map_or(order.destination, coarse);
            }
            Some(Fact::OrderPromised(promised)) => {
                latest = Some(promised);
                // A part that has left is promised without its figures.
                for part in &promised.parts {
                    let parcel = parcels.entry(&part.node).or_default();
                    let cost_minor = part.postage_minor.saturating_add(part.handling_minor);
                    parcel.cost_minor = if cost_minor > 0 { cost_minor } else { parcel.cost_minor };
                    parcel.distance_km =
                        if part.distance_km > 0 { part.distance_km.into() } else { parcel.distance_km };
                }
            }
            Some(Fact::ShipmentDispatched(shipment)) if shipment.pickup.is_none() => {
                let node = told.participant.strip_prefix("node/").unwrap_or(&told.participant);
                parcels.entry(node).or_default().shipped_ms = told.body.time_ms;
                for line in &shipment.lines {
                    *shipped.entry(node).or_default() += line.quantity;
                    if let Some(day) = promises.ship(node, line.line, line.quantity) {
                        order.is_on_time =
                            Some(order.is_on_time != Some(false) && told.body.business_date.as_str() <= day);
                    }
                }
            }
            _ => {}
        }
    }
    let parts = latest.iter().flat_map(|promised| &promised.parts).filter(|part| part.service != "pickup");
    let promised: BTreeMap<&str, i64> =
        parts.map(|part| (part.node.as_str(), part.units.iter().map(|units| units.quantity).sum())).collect();
    for (node, parcel) in parcels {
        let (promised, shipped) = (promised.get(node).unwrap_or(&0), shipped.get(node).unwrap_or(&0));
        if *promised > 0 || *shipped > 0 {
            let shipped_ms = if shipped < promised { 0 } else { parcel.shipped_ms };
            order.parcels.push(Parcel { node: node.to_owned(), shipped_ms, ..parcel });
        }
    }
    let times = || order.parcels.iter().map(|parcel| parcel.shipped_ms);
    let has_left = times().all(|time_ms| time_ms > 0) && latest.is_none_or(|promised| promised.waits.is_empty());
    let last_ms = times().max()?;
    Some(Fulfilment { shipped_ms: if has_left { last_ms } else { 0 }, ..order })
}
