//! The units that an order was promised at a site, and that have not left it.

use std::collections::BTreeMap;

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::Quantity;

use crate::story::Told;

/// By line, from an order's facts in the order of their arrival.
#[must_use]
pub fn unshipped(facts: &[Told], node: &str) -> BTreeMap<u32, Quantity> {
    let latest = facts.iter().rev().find_map(|told| match &told.body.fact {
        Some(Fact::OrderPromised(promised)) => Some(promised),
        _ => None,
    });
    let parts = latest.iter().flat_map(|promised| &promised.parts).filter(|part| part.node == node);
    let mut units: BTreeMap<u32, Quantity> =
        parts.flat_map(|part| &part.units).map(|of| (of.line, of.quantity)).collect();
    for told in facts.iter().filter(|told| told.participant.strip_prefix("node/") == Some(node)) {
        if let Some(Fact::ShipmentDispatched(shipment)) = &told.body.fact {
            shipment.lines.iter().for_each(|line| *units.entry(line.line).or_default() -= line.quantity);
        }
    }
    units.retain(|_, units| *units > 0);
    units
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::feed::v1::{
        EntryBody, OrderPromised, PromisedPart, PromisedUnits, ShipmentDispatched, ShipmentLine,
    };

    use super::*;

    #[test]
    fn promised_units_count_until_their_site_ships_them() {
        let told = |participant: &str, fact| Told {
            participant: participant.into(),
            epoch: 1,
            seq: 1,
            body: EntryBody { fact: Some(fact), ..Default::default() },
        };
        let promised = |quantity| {
            let part = PromisedPart {
                node: "dc".into(),
                units: vec![PromisedUnits { line: 1, quantity, ..Default::default() }],
                ..Default::default()
            };
            told("coordinator/1", Fact::OrderPromised(OrderPromised { parts: vec![part], ..Default::default() }))
        };
        let lines = vec![ShipmentLine { line: 1, quantity: 2, ..Default::default() }];
        let shipped = told("node/dc", Fact::ShipmentDispatched(ShipmentDispatched { lines, ..Default::default() }));
        let facts = [promised(2), shipped, promised(5)];
        assert_eq!([1, 2, 3].map(|count| unshipped(&facts[..count], "dc").get(&1).copied()), [Some(2), None, Some(3)]);
        assert!(unshipped(&facts, "shop").is_empty());
    }
}
