//! Purchase orders: their prices, their approval by amount, and their states.
//!
//! ```text
//!   draft ──▶ waiting ──▶ approved ──▶ sent ──▶ confirmed ──▶ partly received ──▶ received
//!     ▲          │           └──────────┴───────────┴─▶ cancelled     └─▶ closed
//!     └───── rejected
//! ```
//!
//! An order within the limit skips `waiting`. An amendment waits beside the order, which keeps its state.
//! Must not know: tables, the clock, or how an order reaches its supplier.

pub mod amendment;
pub mod limits;
pub mod placing;
pub mod pricing;
pub mod receipts;
pub mod states;
#[cfg(test)]
mod tests;

use stockmesh_office_proto::v1::{Purchase, PurchaseLine, PurchaseState};
use stockmesh_types::{BusinessDate, Reason, Reject};

pub use self::pricing::unit_cost;
pub use self::receipts::{Delivery, OpenSupply};

/// Maximum lines of an order, as at the coordinator.
pub const MAX_LINES: usize = 256;
/// Maximum characters of a note or reason.
pub const MAX_NOTE: usize = 1_000;
/// Maximum characters of a supplier's reference.
pub const MAX_REFERENCE: usize = 64;
/// A delivery later than this has a mistyped year.
const MAX_DAYS_AHEAD: i64 = 3 * 366;

/// Cost of the lines and freight, without tax.
#[must_use]
pub fn total_minor(order: &Purchase) -> i64 {
    order.lines.iter().map(|line| line.cost_minor).fold(order.freight_minor, i64::saturating_add)
}

/// The amount that counts towards the limit. It is above the total where a price is lower than usual.
#[must_use]
pub fn value_minor(order: &Purchase) -> i64 {
    order.lines.iter().map(|line| line.value_minor).fold(order.freight_minor, i64::saturating_add)
}

/// Whether the order is approved, and goods are still expected.
#[must_use]
pub fn is_open(order: &Purchase) -> bool {
    use PurchaseState::{Approved, Confirmed, PartlyReceived, Sent};
    matches!(order.state(), Approved | Sent | Confirmed | PartlyReceived)
}

/// Whether the order can be edited as a whole.
#[must_use]
pub fn is_editable(order: &Purchase) -> bool {
    matches!(order.state(), PurchaseState::Draft | PurchaseState::Rejected)
}

/// Whether any goods have arrived.
#[must_use]
pub fn has_receipts(order: &Purchase) -> bool {
    order.lines.iter().any(|line| line.received > 0)
}

/// A line's delivery date: its own, or else the order's.
#[must_use]
pub fn due_date<'a>(order: &'a Purchase, line: &'a PurchaseLine) -> &'a str {
    if line.expected_date.is_empty() { &order.expected_date } else { &line.expected_date }
}

/// The earliest date of the lines still to arrive, or else the order's date.
#[must_use]
pub fn next_due_date(order: &Purchase) -> &str {
    let open = order.lines.iter().filter(|line| line.received < line.quantity);
    open.map(|line| due_date(order, line)).min().unwrap_or(&order.expected_date)
}

/// Sites see only the order's date. Once no open line has it, it becomes the earliest of theirs.
fn follow_line_dates(order: &mut Purchase) {
    let open = || order.lines.iter().filter(|line| line.received < line.quantity);
    if open().all(|line| !line.expected_date.is_empty()) {
        order.expected_date = next_due_date(order).to_owned();
        let same =
            |line: &&mut PurchaseLine| line.received < line.quantity && line.expected_date == order.expected_date;
        order.lines.iter_mut().filter(same).for_each(|line| line.expected_date.clear());
    }
}

/// The line with this number.
#[must_use]
pub fn line_of(order: &Purchase, number: u32) -> Option<&PurchaseLine> {
    order.lines.iter().find(|line| line.line == number)
}

/// A state as pages and messages name it.
#[must_use]
pub fn state_name(state: PurchaseState) -> &'static str {
    match state {
        PurchaseState::Draft | PurchaseState::Unspecified => "Draft",
        PurchaseState::Waiting => "Waiting for approval",
        PurchaseState::Approved => "Approved",
        PurchaseState::Sent => "Sent",
        PurchaseState::Confirmed => "Confirmed",
        PurchaseState::PartlyReceived => "Partly received",
        PurchaseState::Received => "Received",
        PurchaseState::Closed => "Closed",
        PurchaseState::Cancelled => "Cancelled",
        PurchaseState::Rejected => "Rejected",
    }
}

/// Refuses a text of more than `max` characters.
pub fn check_length(text: &str, max: usize, field: &str) -> Result<(), Reject> {
    if text.chars().count() > max {
        return Err(Reject::new(Reason::TextTooLong, format!("enter at most {max} characters")).field(field));
    }
    Ok(())
}

/// Refuses a delivery date that is malformed, past or far ahead. An empty one passes.
fn check_date(date: &str, today: BusinessDate) -> Result<(), Reject> {
    if date.is_empty() {
        return Ok(());
    }
    let day = BusinessDate::parse(date).map_err(|reject| reject.field("expected_date"))?;
    let fault = match day.days() - today.days() {
        ..0 => "is in the past",
        0..=MAX_DAYS_AHEAD => return Ok(()),
        _ => "is more than three years ahead",
    };
    Err(Reject::new(Reason::InvalidDate, format!("the delivery date {date} {fault}")).field("expected_date"))
}

/// Makes a refusal name the line at this position.
fn in_line(at: usize) -> impl Fn(Reject) -> Reject {
    move |reject| reject.within(&format!("lines[{at}]"))
}
