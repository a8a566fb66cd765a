//! A reservation becomes an order: its units are promised where they are kept, in the entry that accepts the order.

use stockmesh_proto::coordinator::v1::{Reservation, ReservationState};
use stockmesh_types::{Reason, Reject};

use crate::State;
use crate::apply::{Stop, Tx};

impl State {
    /// The reservation that an order of a channel takes over; `None`: it has none.
    pub(crate) fn reservation_of(
        &self,
        channel: &str,
        reservation_id: &str,
        now_ms: i64,
    ) -> Result<Option<(u64, &Reservation)>, Reject> {
        if reservation_id.is_empty() {
            return Ok(None);
        }
        let (number, reservation) = self.reservations.live(reservation_id, now_ms)?;
        if reservation.channel != channel {
            let message = format!(
                "reservation {reservation_id} is of channel {}, and the order of {channel}",
                reservation.channel
            );
            return Err(Reject::new(Reason::ReservationDiffers, message).field("order.channel"));
        }
        Ok(Some((number, reservation)))
    }
}

impl Tx<'_> {
    /// Ends the reservation of an accepted order, and frees the units that the order did not take.
    pub(crate) fn end_ordered_reservation(&mut self, number: u64, order_id: &str) -> Result<(), Stop> {
        self.end_reservation(number, ReservationState::Ordered, order_id)?;
        self.emit_returned();
        Ok(())
    }
}
