//! Reservations.

use std::collections::BTreeSet;

use stockmesh_proto::convert::{self, required};
use stockmesh_proto::coordinator::v1::{
    CreateReservationRequest, ExtendReservationRequest, ReleaseReservationRequest, Reservation, ReservationLine,
};
use stockmesh_types::{OrderId, Quantity, Reason, Reject, RequestId, quantity};

use super::orders::check_channel;

/// Maximum lines per reservation.
pub const MAX_RESERVATION_LINES: usize = 100;
/// Base units that one reservation may ask for.
pub const MAX_RESERVED_UNITS: Quantity = 10_000;
/// Default duration of a reservation, seconds.
pub const DEFAULT_HOLD_SECONDS: u32 = 15 * 60;
/// Maximum duration of a reservation per request, seconds.
pub const MAX_HOLD_SECONDS: u32 = 60 * 60;

/// The effective duration, seconds.
pub(crate) fn hold_seconds(given: u32) -> Result<u32, Reject> {
    match given {
        0 => Ok(DEFAULT_HOLD_SECONDS),
        1..=MAX_HOLD_SECONDS => Ok(given),
        _ => {
            let message = format!("hold_seconds is {given}, and must be 1 to {MAX_HOLD_SECONDS}: extend it later");
            Err(Reject::new(Reason::ReservationTooLong, message).field("hold_seconds"))
        }
    }
}

/// The name of a reservation.
pub(crate) fn reservation_id(given: &str) -> Result<OrderId, Reject> {
    OrderId::new(given).map_err(|reject| reject.field("reservation_id"))
}

fn request(id: &str) -> Result<RequestId, Reject> {
    RequestId::new(id).map_err(|reject| reject.field("request_id"))
}

/// Checks the shape of a new reservation.
///
/// # Errors
/// The field that is missing or wrong, with its path.
pub fn create_reservation(message: &CreateReservationRequest) -> Result<RequestId, Reject> {
    let id = request(&message.request_id)?;
    hold_seconds(message.hold_seconds)?;
    check_reservation(required(&message.reservation, "reservation")?)?;
    Ok(id)
}

/// Checks the caller's part of a reservation.
pub(crate) fn check_reservation(reservation: &Reservation) -> Result<(), Reject> {
    let at = |reject: Reject| reject.within("reservation");
    reservation_id(&reservation.reservation_id).map_err(at)?;
    check_channel(&reservation.channel, "channel").map_err(at)?;
    convert::check_place(&reservation.ship_to, "reservation.ship_to")?;
    check_lines(&reservation.lines).map_err(at)
}

fn check_lines(lines: &[ReservationLine]) -> Result<(), Reject> {
    if lines.is_empty() {
        return Err(Reject::new(Reason::MissingField, "a reservation needs at least one line").field("lines"));
    }
    if lines.len() > MAX_RESERVATION_LINES {
        let message = format!("{} lines, and a reservation holds at most {MAX_RESERVATION_LINES}", lines.len());
        return Err(Reject::new(Reason::TooManyLines, message).field("lines"));
    }
    let mut numbers = BTreeSet::new();
    let mut units: Quantity = 0;
    for (n, line) in lines.iter().enumerate() {
        let path = format!("lines[{n}]");
        if line.line == 0 {
            return Err(Reject::new(Reason::MissingField, "line numbers start at 1").field(format!("{path}.line")));
        }
        if !numbers.insert(line.line) {
            let message = format!("line number {} stands twice", line.line);
            return Err(Reject::new(Reason::DuplicateLine, message).field(format!("{path}.line")));
        }
        convert::stock_key(&line.stock_key, &format!("{path}.stock_key"))?;
        // At most a billion each, and a hundred of them.
        units += quantity::positive(line.quantity, &format!("{path}.quantity"))?;
    }
    if units > MAX_RESERVED_UNITS {
        let message = format!("{units} units, and one reservation keeps at most {MAX_RESERVED_UNITS}: place an order");
        return Err(Reject::new(Reason::ReservationTooLarge, message).field("lines"));
    }
    Ok(())
}

/// Checks the shape of a request to keep units longer.
///
/// # Errors
/// The field that is missing or wrong, with its path.
pub fn extend_reservation(message: &ExtendReservationRequest) -> Result<RequestId, Reject> {
    let id = request(&message.request_id)?;
    hold_seconds(message.hold_seconds)?;
    reservation_id(&message.reservation_id)?;
    Ok(id)
}

/// Checks the shape of a request to give units up.
///
/// # Errors
/// The field that is missing or wrong, with its path.
pub fn release_reservation(message: &ReleaseReservationRequest) -> Result<RequestId, Reject> {
    let id = request(&message.request_id)?;
    reservation_id(&message.reservation_id)?;
    Ok(id)
}

/// Checks the name of the reservation that an order takes over; empty: none.
///
/// # Errors
/// The name is invalid.
pub fn order_reservation(given: &str) -> Result<(), Reject> {
    if given.is_empty() { Ok(()) } else { reservation_id(given).map(|_| ()) }
}
