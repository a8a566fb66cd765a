//! `CreateReservation`, `ExtendReservation`, `ReleaseReservation`, `ExpireReservations`.

use std::collections::BTreeMap;

use stockmesh_proto::convert::required;
use stockmesh_proto::coordinator::v1::{Reservation, ReservationLine, ReservationState, ReservedUnits};
use stockmesh_proto::raft::v1::{
    CreateReservation, ExpireReservations, ExtendReservation, ReleaseReservation, ReservationHold,
};
use stockmesh_types::{Quantity, Reason, Reject};

use super::{MAX_HOLDS, MAX_LIFE_MS};
use crate::answer::{Answer, Shown};
use crate::apply::commit_order::rights_changed;
use crate::apply::{Stop, Tx};
use crate::validate::{MAX_CELLS, check_reservation, hold_seconds};

/// The reject for a reservation that can't get all of its units.
pub(crate) fn too_few(short: Quantity, asked: Quantity) -> Reject {
    let message = format!("{short} of {asked} units can't be kept now");
    Reject::new(Reason::InsufficientRights, message).field("reservation.lines")
}

/// Reserved units by cell: stock key and node, dense indices.
type Cells = BTreeMap<(u32, u32), Quantity>;

impl Tx<'_> {
    pub(crate) fn create_reservation(&mut self, command: &CreateReservation) -> Result<Answer, Stop> {
        let CreateReservation { reservation, hold_seconds: seconds, allow_partial, holds } = command;
        let given = required(reservation, "reservation")?;
        check_reservation(given)?;
        let hold_ms = i64::from(hold_seconds(*seconds)?) * 1_000;
        let known = &self.state.reservations;
        known.documents().check_new(&given.reservation_id).map_err(|reject| reject.within("reservation"))?;
        if known.places() + holds.len() > MAX_HOLDS {
            let message = format!("reservations keep units in {} places, and {MAX_HOLDS} at most", known.places());
            return Err(Reject::new(Reason::TooManyReservations, message).into());
        }
        let (lines, cells) = self.check_holds(given, holds)?;
        let asked: Quantity = lines.iter().map(|line| line.quantity).sum();
        let kept: Quantity = cells.values().sum();
        if kept == 0 || (kept < asked && !allow_partial) {
            return Err(too_few(asked - kept, asked).into());
        }
        let now_ms = self.state.log_time().0;
        let number = self.state.reservations.next_number();
        let made = Reservation {
            reservation_id: given.reservation_id.clone(),
            channel: given.channel.clone(),
            ship_to: given.ship_to.clone(),
            lines,
            state: ReservationState::Open.into(),
            created_time_ms: now_ms,
            expires_time_ms: now_ms + hold_ms,
            ended_time_ms: 0,
            order_id: String::new(),
            sourcing: given.sourcing.clone(),
        };
        self.effects.until_level_4(&number.to_be_bytes());
        self.state.reservations.put(number, made);
        for ((key, node), units) in cells {
            self.state.reservations.keep(key, node, number, units);
            self.change_cell(key, node, |cell| cell.held += units)?;
        }
        Ok(Answer::Reservation { reservation: Shown::at(number) })
    }

    /// Checks the units to reserve against the lines and the current rights.
    fn check_holds(
        &self,
        given: &Reservation,
        holds: &[ReservationHold],
    ) -> Result<(Vec<ReservationLine>, Cells), Reject> {
        let mut lines = Vec::with_capacity(given.lines.len());
        for (n, ReservationLine { line, stock_key, quantity, lapsed: _, held: _ }) in given.lines.iter().enumerate() {
            let path = || format!("reservation.lines[{n}].stock_key");
            let key = required(stock_key, "stock_key").map_err(|reject| reject.field(path()))?;
            self.state.items.known(&key.item, "item").map_err(|reject| reject.within(&path()))?;
            let (stock_key, held) = (stock_key.clone(), Vec::new());
            lines.push(ReservationLine { line: *line, stock_key, quantity: *quantity, lapsed: 0, held });
        }
        let mut cells = Cells::new();
        for ReservationHold { line, node_index: node, quantity } in holds.iter().copied() {
            let record = lines.iter_mut().find(|of| of.line == line).filter(|_| quantity > 0);
            let Some((record, name)) = record.zip(self.state.nodes.get(node).map(|node| node.id.to_string())) else {
                let message =
                    format!("{quantity} units are to be kept for line {line}, which there is not, or nowhere");
                return Err(Reject::new(Reason::InvalidValue, message).field("holds"));
            };
            // A key or cell that nobody granted has no rights.
            let key = record.stock_key.as_ref().and_then(|key| self.state.wire_key_index(key));
            let key = key.ok_or_else(rights_changed)?;
            record.held.push(ReservedUnits { node: name, units: quantity });
            if record.held.iter().map(|held| held.units).sum::<Quantity>() > record.quantity {
                let message = format!("more is to be kept for line {line} than it asks for");
                return Err(Reject::new(Reason::InvalidValue, message).field("holds"));
            }
            *cells.entry((key, node)).or_default() += quantity;
        }
        if cells.len() > MAX_CELLS {
            let message = format!("the reservation touches {} cells, and a command at most {MAX_CELLS}", cells.len());
            return Err(Reject::new(Reason::TooManyCells, message).field("holds"));
        }
        for ((key, node), units) in &cells {
            let free = self.state.keys.cell(*key, *node).map_or(0, |cell| cell.free());
            if self.state.recovery.is_fenced(*node) || free < *units {
                return Err(rights_changed());
            }
        }
        Ok((lines, cells))
    }

    pub(crate) fn extend_reservation(&mut self, command: &ExtendReservation) -> Result<Answer, Stop> {
        let seconds = hold_seconds(command.hold_seconds)?;
        let now_ms = self.state.log_time().0;
        let (number, reservation) = self.state.reservations.live(&command.reservation_id, now_ms)?;
        let mut reservation = reservation.clone();
        let until_ms = now_ms + i64::from(seconds) * 1_000;
        if until_ms > reservation.created_time_ms + MAX_LIFE_MS {
            let message = format!(
                "reservation {} would last more than {} hours in all: make a new one",
                reservation.reservation_id,
                MAX_LIFE_MS / 3_600_000
            );
            return Err(Reject::new(Reason::ReservationTooLong, message).field("hold_seconds").into());
        }
        reservation.expires_time_ms = reservation.expires_time_ms.max(until_ms);
        self.effects.note(&reservation.expires_time_ms.to_be_bytes());
        self.state.reservations.put(number, reservation);
        Ok(Answer::Reservation { reservation: Shown::at(number) })
    }

    pub(crate) fn release_reservation(&mut self, command: &ReleaseReservation) -> Result<Answer, Stop> {
        let (number, _) = self.state.reservations.live(&command.reservation_id, self.state.log_time().0)?;
        self.end_reservation(number, ReservationState::Released, "")?;
        self.emit_returned();
        Ok(Answer::Reservation { reservation: Shown::at(number) })
    }

    pub(crate) fn expire_reservations(&mut self, command: &ExpireReservations) -> Result<Answer, Stop> {
        let limit = usize::try_from(command.limit).unwrap_or(MAX_CELLS).clamp(1, MAX_CELLS);
        let (mut expired, mut cells) = (0, 0);
        while self.state.has_expired_reservation(self.state.log_time().0) {
            let Some((_, number)) = self.state.reservations.next_to_end() else { break };
            // A reservation without units counts as work, too.
            let touched = self.state.reservations.documents().get(number).map_or(0, |of| self.state.holds_of(of).len());
            cells += touched.max(1);
            if expired > 0 && cells > limit {
                break;
            }
            self.end_reservation(number, ReservationState::Expired, "")?;
            expired += 1;
        }
        self.emit_returned();
        Ok(Answer::ReservationsExpired { expired })
    }

    /// Ends a reservation, and frees the units that it still holds.
    pub(super) fn end_reservation(&mut self, number: u64, state: ReservationState, order_id: &str) -> Result<(), Stop> {
        let Some(mut reservation) = self.state.reservations.documents().get(number).cloned() else { return Ok(()) };
        for (key, node) in self.state.holds_of(&reservation).into_keys() {
            // Units that an order took are promised, and no longer held.
            let units = self.state.reservations.kept(key, node, number);
            self.state.reservations.keep(key, node, number, 0);
            self.let_go(key, node, units)?;
        }
        reservation.lines.iter_mut().for_each(|line| line.held.clear());
        reservation.state = state.into();
        reservation.ended_time_ms = self.state.log_time().0;
        reservation.order_id = order_id.to_owned();
        self.effects.note(&number.to_be_bytes());
        self.state.reservations.put(number, reservation);
        Ok(())
    }

    /// Releases held units of a cell.
    pub(super) fn let_go(&mut self, key: u32, node: u32, units: Quantity) -> Result<(), Stop> {
        if units == 0 {
            return Ok(());
        }
        // After a restore of the group nothing is free in a cell that its node has not reported.
        let pinned = self.state.recovery.restore.is_unreported(node, key);
        self.change_cell(key, node, |cell| {
            cell.held -= units;
            if pinned {
                cell.granted -= units;
            }
        })?;
        Ok(())
    }
}
