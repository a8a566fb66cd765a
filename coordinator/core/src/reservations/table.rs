//! The table of reservations: all open ones and the most recently ended.

use stockmesh_proto::coordinator::v1::{Reservation, ReservationState as Standing};
use stockmesh_types::{Quantity, Reason, Reject};

use crate::cow::CowMap;
use crate::supply::{Document, Documents};

#[derive(Clone, Debug, Default)]
pub(crate) struct ReservationState {
    /// Reservations that were made so far.
    made: u64,
    documents: Documents<Reservation>,
    /// Units held, by stock key, node and number. Derived from the documents.
    by_cell: CowMap<(u32, u32, u64), Quantity, 64>,
    /// Open reservations by expiry, in log time, milliseconds since 1970.
    by_expiry: CowMap<(i64, u64), (), 64>,
}

impl Document for Reservation {
    const KIND: &'static str = "reservation";
    const UNKNOWN: Reason = Reason::UnknownReservation;
    const FIELD: &'static str = "reservation_id";
    fn name(&self) -> &str {
        &self.reservation_id
    }
    fn lines(&self) -> usize {
        self.lines.len()
    }
    fn state_number(&self) -> i32 {
        self.state
    }
    fn ended_ms(&self) -> i64 {
        self.ended_time_ms
    }
}

impl ReservationState {
    pub fn made(&self) -> u64 {
        self.made
    }

    pub fn documents(&self) -> &Documents<Reservation> {
        &self.documents
    }

    /// A reservation that keeps its units at `now_ms`, with its number.
    pub fn live(&self, id: &str, now_ms: i64) -> Result<(u64, &Reservation), Reject> {
        let (number, reservation) = self.documents.known(id)?;
        let why = match reservation.state() {
            Standing::Ordered => format!("became order {}", reservation.order_id),
            Standing::Released => "was released".to_owned(),
            _ if reservation.expires_time_ms > now_ms => return Ok((number, reservation)),
            _ => "is over: its time has passed".to_owned(),
        };
        let message = format!("reservation {id} {why}: make a new one, or go on without");
        Err(Reject::new(Reason::ReservationEnded, message).field(Reservation::FIELD))
    }

    /// The reservation that an answer shows.
    pub fn numbered(&self, number: u64) -> Result<&Reservation, Reject> {
        self.documents.get(number).ok_or_else(|| {
            Reject::new(Reason::UnknownReservation, "the reservation ended so long ago that it is no longer kept")
        })
    }

    /// Number of cells in which reservations hold units, counted once per reservation.
    pub fn places(&self) -> usize {
        self.by_cell.len()
    }

    /// Units of a cell that a reservation keeps.
    pub fn kept(&self, key: u32, node: u32, number: u64) -> Quantity {
        self.by_cell.get(&(key, node, number)).copied().unwrap_or(0)
    }

    /// Whether some reservation keeps units of a cell.
    pub fn keeps_any_of(&self, key: u32, node: u32) -> bool {
        self.of_cell(key, node).next().is_some()
    }

    /// Reservations that keep units of a cell, with those units, in the order in which they were made.
    pub fn of_cell(&self, key: u32, node: u32) -> impl Iterator<Item = (u64, Quantity)> {
        let of_cell = self.by_cell.iter_from(&(key, node, 0));
        let of_cell = of_cell.take_while(move |((of, at, _), _)| (*of, *at) == (key, node));
        of_cell.map(|((_, _, number), units)| (*number, *units))
    }

    /// The open reservation that expires first, with its expiry.
    pub fn next_to_end(&self) -> Option<(i64, u64)> {
        self.by_expiry.first().map(|(at, ())| *at)
    }

    /// Everything that reservations keep: `(key, node, number)` and units.
    #[cfg(test)]
    pub fn by_cell(&self) -> &CowMap<(u32, u32, u64), Quantity, 64> {
        &self.by_cell
    }

    /// Whether a reservation ends at this time.
    #[cfg(test)]
    pub fn ends_at(&self, expires_ms: i64, number: u64) -> bool {
        self.by_expiry.get(&(expires_ms, number)).is_some()
    }

    /// The number of the next reservation.
    pub fn next_number(&mut self) -> u64 {
        self.made += 1;
        self.made
    }

    /// Restores the count of reservations made.
    pub fn restore_made(&mut self, made: u64) {
        self.made = made;
    }

    /// Adds a reservation, or replaces the one with this number.
    pub fn put(&mut self, number: u64, reservation: Reservation) {
        if let Some(before) = self.documents.get(number) {
            self.by_expiry.remove(&(before.expires_time_ms, number));
        }
        if reservation.state() == Standing::Open {
            self.by_expiry.insert((reservation.expires_time_ms, number), ());
        }
        self.documents.put(number, reservation);
    }

    /// Takes up to `units` from a reservation's hold on a cell; returns the number taken.
    pub fn take(&mut self, key: u32, node: u32, number: u64, units: Quantity) -> Quantity {
        let kept = self.kept(key, node, number);
        let taken = kept.min(units);
        self.keep(key, node, number, kept - taken);
        taken
    }

    /// Sets how many units of a cell a reservation keeps.
    pub fn keep(&mut self, key: u32, node: u32, number: u64, units: Quantity) {
        if units > 0 {
            self.by_cell.insert((key, node, number), units);
        } else {
            self.by_cell.remove(&(key, node, number));
        }
    }
}
