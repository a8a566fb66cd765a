//! The steps that people take with an order. After a refusal the caller discards the order.
//!
//! Must not know: prices, limits, or the coordinator.

use stockmesh_office_proto::v1::{ConfirmPurchaseRequest, Purchase, PurchaseState};
use stockmesh_types::{BusinessDate, LogTime, Principal, Reason, Reject, is_person, is_second_person};

use super::amendment::{amended, unknown_line};
use super::{
    MAX_REFERENCE, check_date, check_length, due_date, follow_line_dates, has_receipts, in_line, is_editable, is_open,
    state_name, value_minor,
};

fn require(order: &Purchase, is_allowed: bool, step: &str) -> Result<(), Reject> {
    if is_allowed {
        return Ok(());
    }
    let (id, state) = (&order.purchase_order_id, state_name(order.state()));
    let message = format!("purchase order {id} can't be {step}: its status is {state}");
    Err(Reject::new(Reason::PurchaseOrderState, message).field("purchase_order_id"))
}

/// Until the coordinator has an order, it may still refuse it.
pub(super) fn require_placed(order: &Purchase, step: &str) -> Result<(), Reject> {
    require(order, is_open(order), step)?;
    if order.is_placed {
        return Ok(());
    }
    let message = format!("purchase order {} is still being placed: try again shortly", order.purchase_order_id);
    Err(Reject::new(Reason::PurchaseOrderState, message).field("purchase_order_id"))
}

/// Refuses a step that was taken on another version of the order.
pub fn check_version(order: &Purchase, version: u64) -> Result<(), Reject> {
    match version {
        _ if version == order.version => Ok(()),
        0 => Err(Reject::new(Reason::MissingField, "name the version of the order that you saw").field("version")),
        _ => {
            let message = format!("purchase order {} has changed meanwhile: open it again", order.purchase_order_id);
            Err(Reject::new(Reason::RevisionChanged, message).field("version"))
        }
    }
}

/// Whether `by` is a person who had no hand in what waits.
#[must_use]
pub fn is_independent(order: &Purchase, by: &Principal) -> bool {
    let parse = |author: &String| Principal::parse(author).unwrap_or_else(Principal::insecure);
    order.authors.iter().all(|author| is_second_person(&parse(author), by))
}

/// Notes that `by` had a hand in the order, and so can't approve it.
pub fn add_author(order: &mut Purchase, by: &Principal) {
    let author = by.to_string();
    order.authors.retain(|other| *other != author);
    order.authors.push(author);
}

/// Whether a system submitted what waits. Anybody may hold its key, so the first person to approve only takes the submitter's place.
#[must_use]
pub fn needs_two_approvals(order: &Purchase) -> bool {
    !order.authors.last().and_then(|author| Principal::parse(author)).is_some_and(|author| is_person(&author))
}

/// Begins an edit. A rejected order becomes a draft again, and keeps its authors.
pub fn edit(order: &mut Purchase, by: &Principal) -> Result<(), Reject> {
    require(order, is_editable(order), "edited")?;
    order.set_state(PurchaseState::Draft);
    order.assessment = None;
    add_author(order, by);
    Ok(())
}

/// Submits a draft. [`approve`] follows at once if it is within the limit.
pub fn submit(order: &mut Purchase, by: &Principal) -> Result<(), Reject> {
    require(order, order.state() == PurchaseState::Draft, "submitted")?;
    order.set_state(PurchaseState::Waiting);
    add_author(order, by);
    Ok(())
}

/// Refuses a decision if neither the order nor an amendment waits.
pub fn require_waiting(order: &Purchase) -> Result<(), Reject> {
    require(order, order.state() == PurchaseState::Waiting || order.amendment.is_some(), "approved or rejected")
}

/// Puts the waiting order or amendment into force.
pub fn approve(order: &mut Purchase, now_ms: i64) -> Result<(), Reject> {
    require_waiting(order)?;
    if let Some(amendment) = order.amendment.take() {
        let repriced = super::amendment::repriced_lines(order, &amendment);
        *order = amended(order, &amendment)?;
        order.repriced_lines.extend(repriced);
    } else {
        order.set_state(PurchaseState::Approved);
        order.approved_time_ms = now_ms;
    }
    revise(order);
    record_approved(order);
    // The coordinator ends an order only at a receipt, and none will follow.
    if order.lines.iter().all(|line| line.received >= line.quantity) {
        end(order, now_ms);
    }
    Ok(())
}

/// Notes a change that the coordinator and the supplier must hear of.
pub(super) fn revise(order: &mut Purchase) {
    order.revision += 1;
    order.is_syncing = true;
    order.refusal.clear();
}

/// Raises the approved amounts to the present ones, and keeps the first terms of new lines.
pub(super) fn record_approved(order: &mut Purchase) {
    order.approved_minor = order.approved_minor.max(value_minor(order));
    let dates = due_dates(order);
    for (line, date) in order.lines.iter_mut().zip(dates) {
        line.approved_minor = line.approved_minor.max(line.value_minor);
        if line.first_quantity == 0 {
            (line.first_quantity, line.first_cost_minor) = (line.quantity, line.cost_minor);
            line.first_promised_date = date;
        }
    }
}

fn due_dates(order: &Purchase) -> Vec<String> {
    order.lines.iter().map(|line| due_date(order, line).to_owned()).collect()
}

/// Drops what waits. An order that its author withdraws is a draft again.
pub fn reject(order: &mut Purchase, by: &Principal) -> Result<(), Reject> {
    require_waiting(order)?;
    if order.amendment.take().is_none() {
        order.set_state(if is_independent(order, by) { PurchaseState::Rejected } else { PurchaseState::Draft });
    }
    Ok(())
}

/// The state of an open order.
pub(super) fn progress(order: &Purchase) -> PurchaseState {
    match order {
        _ if has_receipts(order) => PurchaseState::PartlyReceived,
        Purchase { confirmed_time_ms: 1.., .. } => PurchaseState::Confirmed,
        Purchase { sent_time_ms: 1.., .. } => PurchaseState::Sent,
        _ => PurchaseState::Approved,
    }
}

/// Notes that the supplier has the present revision. That may be the cancellation of an order that was sent.
pub fn send(order: &mut Purchase, now_ms: i64) -> Result<(), Reject> {
    if order.sent_time_ms == 0 {
        require_placed(order, "sent")?;
        order.sent_time_ms = now_ms;
        order.set_state(progress(order));
    }
    order.sent_revision = order.revision;
    Ok(())
}

/// Records the supplier's dates. They are measured against the dates that the order had at its first confirmation, unless that comes after the fact.
pub fn confirm(
    order: &mut Purchase,
    request: &ConfirmPurchaseRequest,
    today: BusinessDate,
    now_ms: i64,
) -> Result<(), Reject> {
    require_placed(order, "confirmed")?;
    check_length(&request.supplier_reference, MAX_REFERENCE, "supplier_reference")?;
    let before = order.clone();
    if !request.expected_date.is_empty() && request.expected_date != order.expected_date {
        check_date(&request.expected_date, today)?;
        order.expected_date.clone_from(&request.expected_date);
    }
    for (at, given) in request.lines.iter().enumerate() {
        let line = order.lines.iter_mut().find(|line| line.line == given.line);
        let line = line.ok_or_else(|| unknown_line(given.line)).map_err(in_line(at))?;
        // The coordinator refuses any change of a line that has more than it ordered.
        if line.received >= line.quantity {
            continue;
        }
        if given.expected_date != due_date(&before, line) {
            check_date(&given.expected_date, today).map_err(in_line(at))?;
        }
        line.expected_date =
            if given.expected_date == order.expected_date { String::new() } else { given.expected_date.clone() };
    }
    follow_line_dates(order);
    order.is_syncing |= order.expected_date != before.expected_date || order.lines != before.lines;
    if !request.supplier_reference.is_empty() {
        order.supplier_reference.clone_from(&request.supplier_reference);
    }
    if order.confirmed_time_ms == 0 {
        order.confirmed_time_ms = now_ms;
        let ordered = LogTime(order.approved_time_ms.max(order.sent_time_ms)).date();
        let (missed, dates) = (ordered.to_string()..today.to_string(), due_dates(&before));
        for (line, date) in order.lines.iter_mut().zip(dates) {
            if line.received == 0 && !missed.contains(&line.first_promised_date) {
                line.first_promised_date = date;
            }
        }
    }
    order.set_state(progress(order));
    Ok(())
}

/// Cancels an order, or closes it short if goods have arrived.
pub fn close(order: &mut Purchase, now_ms: i64) -> Result<(), Reject> {
    require(order, order.closed_time_ms == 0, "closed")?;
    if is_open(order) {
        revise(order);
    }
    order.refusal.clear();
    end(order, now_ms);
    Ok(())
}

pub(super) fn end(order: &mut Purchase, now_ms: i64) {
    order.set_state(if has_receipts(order) { PurchaseState::Closed } else { PurchaseState::Cancelled });
    (order.closed_time_ms, order.amendment) = (now_ms, None);
}
