//! How many units a site needs, as a sum that a buyer can check.
//!
//! The quantity comes from the forecast's ordering rule. Safety stock is what that rule adds to the expected shortage.

use stockmesh_forecast::{Arrival, Position, Target, order};

use crate::outlook::{Outlook, units_before, whole};
use crate::{Arithmetic, Term};

/// The days that today's order serves: from its arrival to that of the next order.
#[derive(Clone, Copy)]
pub(crate) struct Window {
    pub arrival: u32,
    pub end: u32,
    pub spread_days: f64,
}

fn arithmetic(outlook: &Outlook<'_>, end: u32, wanted: &[(Term, i64)], deducted: &[(Term, i64)]) -> Arithmetic {
    let stock = [
        (Term::Committed, outlook.committed),
        (Term::Expiring, units_before(&outlook.expiring, end)),
        (Term::OnHand, -outlook.on_hand),
        (Term::InStores, -outlook.in_stores),
        (Term::Incoming, -units_before(&outlook.incoming, end)),
    ];
    let terms = wanted.iter().chain(&stock).chain(deducted).copied().filter(|(_, units)| *units != 0);
    Arithmetic { days: end, terms: terms.collect() }
}

pub(crate) fn by_min_max(outlook: &Outlook<'_>, window: Window, min: i64, max: i64) -> Option<Arithmetic> {
    (outlook.position(window.end) < min).then(|| arithmetic(outlook, window.end, &[(Term::Maximum, max.max(min))], &[]))
}

pub(crate) fn by_forecast(outlook: &Outlook<'_>, window: Window, target: Target, minimum: i64) -> Option<Arithmetic> {
    let Window { arrival, end, .. } = window;
    let position = outlook.position(end);

    let (demand, returns, missed) = (whole(outlook.demand.mean(0..end)), whole(outlook.returns), outlook.lost(arrival));
    let expected = demand + outlook.store_shelves - position - missed;
    // A low target must not undercut the minimum, or leave orders unfilled that were already taken.
    let floor = if minimum > 0 { expected + minimum } else { -position };
    let units = Some(order_units(outlook, window, target).max(floor)).filter(|units| *units > 0)?;
    let later = units_before(&outlook.incoming, end) - units_before(&outlook.incoming, arrival + 1);
    let too_late = ((outlook.lost(end) - missed).min(units) - expected).clamp(0, later);
    let buffer = units - expected - too_late;
    let wanted = [
        (Term::Forecast, demand + returns),
        (if buffer == minimum { Term::Minimum } else { Term::Safety }, buffer),
        (Term::StoreShelves, outlook.store_shelves),
    ];
    Some(arithmetic(
        outlook,
        end,
        &wanted,
        &[(Term::TooLate, too_late), (Term::Returns, -returns), (Term::Missed, -missed)],
    ))
}

/// Calls the ordering rule, which would buy again for a backorder that waits for a later arrival. So units owed and
/// the stores' shelves are first taken from the arrivals, and the rest is added to the rule's answer.
fn order_units(outlook: &Outlook<'_>, window: Window, target: Target) -> i64 {
    let mut arrivals: Vec<Arrival> =
        outlook.incoming.iter().copied().filter(|arrival| arrival.day < window.end).collect();
    arrivals.sort_by_key(|arrival| arrival.day);
    let stock = outlook.free() - units_before(&outlook.expiring, window.end);
    let first_later = arrivals.partition_point(|arrival| arrival.day < window.arrival);
    let owed = take(arrivals[..first_later].iter_mut(), (-stock).max(0));
    let rest = take(arrivals[first_later..].iter_mut().rev(), owed + outlook.store_shelves);
    let position = Position {
        on_hand: stock.max(0),
        incoming: &arrivals,
        lead_days: window.arrival,
        review_days: window.end - window.arrival,
        lead_deviation_days: window.spread_days,
    };
    let order = order(&outlook.demand, &position, target);
    order.demand + order.buffer - order.stock_at_arrival - order.incoming + rest
}

/// Takes `units` from the arrivals, and returns what they lack.
fn take<'a>(arrivals: impl Iterator<Item = &'a mut Arrival>, mut units: i64) -> i64 {
    for arrival in arrivals {
        let taken = arrival.units.min(units);
        arrival.units -= taken;
        units -= taken;
    }
    units
}
