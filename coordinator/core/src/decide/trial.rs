//! Compares trial rules with the current rules by sourcing past orders under both. Changes nothing.

use std::sync::Arc;

use stockmesh_proto::common::v1::{DeliveryTerms, Order};
use stockmesh_proto::coordinator::v1::{NetworkData, SourcingSummary, SourcingTotals, TrySourcingResponse};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::Overlay;
use super::order::{Plan, no_group, plan};
use crate::State;
use crate::network_data::{Terms, problems};
use crate::validate::MAX_CELLS;

/// Maximum orders in one trial, and maximum orders scanned to find a channel's.
pub const MAX_TRIED: usize = 1_000;
const LOOKED_AT: usize = 100_000;

/// Sources the latest `orders` of a channel (empty: any) twice. The first run uses the network data in force. The second uses `data` (`None`: the
/// data in force) and `profile` (empty: each channel's own). Each order is sourced whole, as if it came now: its unshipped units are freed, and its
/// latest date is as far ahead as it was.
///
/// # Errors
/// The first problem of `data`; [`Reason::InvalidValue`] for a profile missing from the data; [`Reason::GroupNotInitialized`].
pub fn try_sourcing(
    state: &State,
    data: Option<&NetworkData>,
    profile: &str,
    orders: usize,
    channel: &str,
) -> Result<TrySourcingResponse, Reject> {
    if state.group().is_none() {
        return Err(no_group());
    }
    if let Some(problem) = data.and_then(|data| problems(data, state.feature_level()).into_iter().next()) {
        return Err(problem.within("data"));
    }
    let present = state.network.terms();
    let mut terms = Terms::of(present.version, data.unwrap_or(&present.data).clone());
    if !profile.is_empty() && terms.profile(profile).is_none() {
        let message = format!("there is no sourcing profile {profile:?} in the network data");
        return Err(Reject::new(Reason::InvalidValue, message).field("profile"));
    }
    profile.clone_into(&mut terms.only_profile);
    let terms = Arc::new(terms);
    let (mut today, mut tried, mut changed) = (SourcingTotals::default(), SourcingTotals::default(), 0);
    let count = u32::try_from(state.orders.len()).unwrap_or(u32::MAX);
    let mut left = orders.min(MAX_TRIED);
    for index in (0..count).rev().take(LOOKED_AT) {
        if left == 0 {
            break;
        }
        let record = &state.orders[index];
        if record.is_transfer() {
            continue;
        }
        let order = State::order_body(record);
        if !channel.is_empty() && order.channel != channel {
            continue;
        }
        left -= 1;
        let order = as_if_now(state, order, record.committed_ms);
        // A copy on write.
        let mut before = state.clone();
        before.take_back(index);
        let was = add(&mut today, &before, &order);
        before.network.set_terms(terms.clone());
        let is = add(&mut tried, &before, &order);
        changed += u32::from(was != is);
    }
    Ok(TrySourcingResponse { today: Some(today), tried: Some(tried), changed_orders: changed })
}

/// The order with its latest dates as many days ahead as they were when it was committed.
fn as_if_now(state: &State, order: Order, committed_ms: i64) -> Order {
    let Some(delivery) = &order.delivery else { return order };
    let since = state.log_time().date().days() - stockmesh_types::LogTime(committed_ms).date().days();
    let [deliver_by, ship_by] = [&delivery.deliver_by, &delivery.ship_by]
        .map(|day| BusinessDate::parse(day).map(|day| day.plus_days(since).to_string()).unwrap_or_default());
    Order { delivery: Some(DeliveryTerms { deliver_by, ship_by, ..delivery.clone() }), ..order }
}

/// Sources an order and adds the outcome to the totals; returns nodes with their units.
fn add(totals: &mut SourcingTotals, state: &State, order: &Order) -> Vec<(String, i64)> {
    let now_ms = state.log_time().0;
    let Ok(Plan { sourcing, short, .. }) = plan(state, &Overlay::new(), order, &[], MAX_CELLS, now_ms) else {
        totals.refused += 1;
        return Vec::new();
    };
    let SourcingSummary { chosen, .. } = sourcing;
    let today = state.log_time().date().days();
    totals.orders += 1;
    totals.shipments += u32::try_from(chosen.len()).unwrap_or(u32::MAX);
    totals.split_orders += u32::from(chosen.len() > 1);
    totals.short_units += short;
    totals.late_orders += u32::from(chosen.iter().any(|part| part.late_days > 0));
    for part in &chosen {
        totals.cost_minor = totals.cost_minor.saturating_add(part.shipment_minor).saturating_add(part.handling_minor);
        totals.late_days += part.late_days;
        if let Ok(delivery) = BusinessDate::parse(&part.delivery_date) {
            totals.dated_shipments += 1;
            totals.transit_days += u32::try_from(delivery.days() - today).unwrap_or(0);
        }
    }
    chosen.into_iter().map(|part| (part.node, part.units)).collect()
}
