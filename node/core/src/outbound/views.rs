//! User-facing views of open outbound work: pickups, refunds, waves, fulfillment orders.
//!
//! Must not know: the node's state; each view shows one record.

use stockmesh_proto::node::v1 as api;
use stockmesh_types::{AllocationId, OrderId, Quantity};

use super::records::{Pickup, Wave};
use crate::allocation::Allocation;
use crate::documents::RefundDocument;

/// A page of a list, and the key after which the next one begins.
#[derive(Clone, Debug, PartialEq)]
pub struct Page<T, K> {
    /// Entries.
    pub found: Vec<T>,
    /// Key of the last element, if more follow.
    pub next_after: Option<K>,
}

/// The API view of a pickup. It never includes the code.
#[must_use]
pub fn pickup_view(id: &OrderId, pickup: &Pickup) -> api::Pickup {
    api::Pickup {
        pickup_id: id.to_string(),
        order_id: pickup.order_id.clone(),
        lines: pickup.lines.clone(),
        ready_time_ms: pickup.ready_time_ms,
        expires_time_ms: pickup.expires_time_ms,
        minimum_age_years: pickup.minimum_age_years,
        wrong_codes: pickup.wrong_codes,
        recipient_name: String::new(),
    }
}

/// The API view of a refund.
#[must_use]
pub fn refund_view(id: &OrderId, refund: &RefundDocument) -> api::Refund {
    let RefundDocument { state, amount_minor, currency_code, refused_because, people, asked, before_minor, counter } =
        refund.clone();
    let (asked, without_receipt) =
        (asked.unwrap_or_default(), counter.as_ref().is_some_and(|of| of.sale_id.is_empty()));
    let counter = counter.unwrap_or_default();
    let units: Quantity = counter.lines.iter().map(|line| line.quantity).sum();
    let came_back = !counter.lines.is_empty() && !counter.kept;
    api::Refund {
        refund_id: id.to_string(),
        state,
        amount_minor,
        currency_code,
        refused_because,
        people,
        order_id: asked.order_id,
        line: asked.line,
        quantity: asked.quantity + units,
        return_id: if came_back { id.to_string() } else { asked.return_id },
        pay_offline: asked.pay_offline.is_some() || !counter.lines.is_empty(),
        refunded_before_minor: before_minor,
        sale_id: counter.sale_id,
        sale_node: counter.sale_node,
        without_receipt,
        fee_minor: counter.fee_minor,
        reason_code: if counter.reason.is_empty() { asked.reason_code } else { counter.reason },
        details: counter.details,
    }
}

/// The API view of a wave. `to_pick` is its units still to be picked.
#[must_use]
pub(crate) fn wave_view(number: u64, wave: &Wave, to_pick: Quantity) -> api::Wave {
    api::Wave {
        wave: number,
        cut_off_time_ms: wave.cut_off_time_ms,
        quantity: wave.lines.iter().map(|line| line.quantity).sum(),
        to_pick,
        // A wave has at most 1,000.
        allocations: u32::try_from(wave.lines.len()).unwrap_or(u32::MAX),
    }
}

/// Subject of a pick list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PickListOf {
    /// A wave.
    Wave(u64),
    /// An order.
    Order(OrderId),
    /// Any work.
    Allocations(Vec<AllocationId>),
}

/// The API view of the node's work for one order.
pub(crate) fn fulfillment_order(
    order: &OrderId,
    work: &[(AllocationId, Allocation)],
    hold_reason: &str,
    reject_within_ms: Option<i64>,
) -> api::FulfillmentOrder {
    let task = |(id, allocation): &(AllocationId, Allocation)| api::Task {
        hold_reason: hold_reason.to_owned(),
        ..allocation.task(*id)
    };
    // The latest allocation decides: later work may be rejected later.
    let accepted = work.iter().map(|(_, allocation)| allocation.accepted_time.0).max();
    api::FulfillmentOrder {
        order_id: order.to_string(),
        tasks: work.iter().map(task).collect(),
        hold_reason: hold_reason.to_owned(),
        reject_until_ms: reject_within_ms.zip(accepted).map_or(0, |(within, accepted)| accepted.saturating_add(within)),
    }
}

/// Takes a page of at most `limit`.
pub(crate) fn page<T, K>(found: impl Iterator<Item = (K, T)>, limit: usize) -> Page<T, K> {
    let mut found = found;
    let mut page = Page { found: Vec::new(), next_after: None };
    let mut last = None;
    for (key, value) in found.by_ref().take(limit) {
        last = Some(key);
        page.found.push(value);
    }
    page.next_after = found.next().and(last);
    page
}
