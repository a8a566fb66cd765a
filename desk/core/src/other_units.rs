//! Recognises returns of units that never left on the order: another serial number, or another lot. As at the coordinator and in finance, such a
//! return is owed nothing, and the ordered units are still with the customer.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{BoughtHere, ReturnReceived};

use crate::story::Told;

/// Units of an order line.
#[derive(Default)]
struct Line<'a> {
    ordered: i64,
    cancelled: i64,
    shipped: i64,
    serials: BTreeSet<&'a str>,
}

/// The units that left for an order, by line.
pub(crate) struct ShippedUnits<'a>(BTreeMap<u32, Line<'a>>);

impl<'a> ShippedUnits<'a> {
    pub(crate) fn of(facts: &'a [Told]) -> Self {
        let mut lines: BTreeMap<u32, Line<'a>> = BTreeMap::new();
        for fact in facts.iter().filter_map(|told| told.body.fact.as_ref()) {
            match fact {
                Fact::OrderPlaced(placed) => {
                    for line in placed.order.iter().flat_map(|order| &order.lines) {
                        lines.entry(line.line).or_default().ordered = line.quantity;
                    }
                }
                Fact::OrderLineCancelled(cancelled) => {
                    let line = lines.entry(cancelled.line).or_default();
                    line.cancelled = line.cancelled.max(cancelled.cancelled_total);
                }
                Fact::ShipmentDispatched(shipment) => {
                    for part in &shipment.lines {
                        let line = lines.entry(part.line).or_default();
                        line.shipped += part.quantity;
                        line.serials.extend(part.units.iter().flat_map(|group| &group.serials).map(String::as_str));
                    }
                }
                _ => {}
            }
        }
        Self(lines)
    }

    /// Whether a fact is a return of other units. The site that shipped the line says so; another site can't know.
    pub(crate) fn excludes(&self, told: &Told) -> bool {
        matches!(&told.body.fact, Some(Fact::ReturnReceived(back)) if self.are_other(back))
    }

    fn are_other(&self, back: &ReturnReceived) -> bool {
        if back.bought_here() != BoughtHere::Unknown {
            return back.bought_here() == BoughtHere::OtherUnits;
        }
        let Some(line) = self.0.get(&back.line) else { return false };
        let all_left = line.shipped > 0 && line.shipped + line.cancelled >= line.ordered;
        let all_named = i64::try_from(line.serials.len()).is_ok_and(|named| named >= line.shipped);
        let mut serials = back.units.iter().flat_map(|group| &group.serials);
        all_left && all_named && serials.any(|serial| !line.serials.contains(serial.as_str()))
    }
}
