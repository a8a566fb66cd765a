//! Tallies the units of stock that each person corrected without approval on the latest business date.
//!
//! Must not know: which goods were corrected.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;
use stockmesh_types::{Principal, Quantity, is_person, same_person};

use super::Units;
use crate::draft::Draft;
use crate::effects::Context;
use crate::outbound::{CorrectedBy, Corrections, OutboundKey, OutboundValue};

/// Maximum people tracked per day. Corrections by any further people need a review.
const MAX_PEOPLE: usize = 1_000;

/// Units that the caller corrected on the latest day.
pub(super) fn booked(context: &Context, draft: &Draft<'_>) -> Quantity {
    let day = today(context, draft);
    day.by.iter().find(|known| is(known, &context.principal)).map_or(0, |known| known.units)
}

/// Deducts units from the caller's daily allowance. Returns `false`, and deducts nothing, if they exceed it.
pub(super) fn book(context: &Context, draft: &mut Draft<'_>, units: Units) -> bool {
    let mut day = today(context, draft);
    let before = booked(context, draft);
    let after = before.saturating_add(units.count);
    if units.serials || after > draft.state().rules().correction_units {
        return false;
    }
    if let Some(known) = day.by.iter_mut().find(|known| is(known, &context.principal)) {
        known.units = after;
    } else if day.by.len() < MAX_PEOPLE {
        let who: common::Principal = (&context.principal).into();
        day.by.push(CorrectedBy { who: Some(who), units: after });
    } else {
        return false;
    }
    draft.outbound.put(OutboundKey::Corrections, OutboundValue::Corrections(day));
    true
}

/// The corrections of the current day. An earlier date counts as the latest date, so that setting a clock back gives no second allowance.
fn today(context: &Context, draft: &Draft<'_>) -> Corrections {
    let date = context.business_date.to_string();
    let known = draft.outbound.corrections().cloned().filter(|known| known.date >= date);
    known.unwrap_or(Corrections { date, by: Vec::new() })
}

fn is(known: &CorrectedBy, caller: &Principal) -> bool {
    known.who.as_ref().and_then(convert::principal).is_some_and(|known| {
        known == *caller || (is_person(&known) && is_person(caller) && same_person(&known.id, &caller.id))
    })
}
