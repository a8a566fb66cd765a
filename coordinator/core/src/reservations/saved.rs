//! Reservations in a snapshot: one section of tagged records, omitted if there never was a reservation.

use prost::Message;
use stockmesh_proto::coordinator::v1::Reservation;

use crate::State;
use crate::codec::{Reader, Saved, Writer, Wrong};

/// One record, by its tag.
pub(crate) enum ReservationRecord {
    /// Reservations that were made so far.
    Made(u64),
    Reservation(u64, Box<Reservation>),
}

impl Saved for ReservationRecord {
    fn write(&self, to: &mut Writer) {
        match self {
            Self::Made(made) => {
                to.u8(0);
                to.u64(*made);
            }
            Self::Reservation(number, reservation) => {
                to.u8(1);
                to.u64(*number);
                to.slice(&reservation.encode_to_vec());
            }
        }
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        Ok(match from.u8()? {
            0 => Self::Made(from.u64()?),
            1 => {
                let number = from.u64()?;
                let reservation = Reservation::decode(from.slice()?).map_err(|error| error.to_string())?;
                Self::Reservation(number, Box::new(reservation))
            }
            other => return Err(format!("{other} is no tag of a reservation")),
        })
    }
}

impl State {
    /// All records of reservations, in a fixed order.
    pub(crate) fn reservation_records(&self) -> impl Iterator<Item = ReservationRecord> + '_ {
        // The indices by cell and by time are not saved: a restore works them out again.
        let (made, documents) = (self.reservations.made(), self.reservations.documents());
        let counter = (made > 0).then_some(ReservationRecord::Made(made));
        let all =
            documents.iter_from(0).map(|(number, of)| ReservationRecord::Reservation(number, Box::new(of.clone())));
        counter.into_iter().chain(all)
    }

    /// Restores one record. `None` if a referenced record is missing.
    pub(crate) fn restore_reservation(&mut self, record: ReservationRecord) -> Option<()> {
        match record {
            ReservationRecord::Made(made) => self.reservations.restore_made(made),
            ReservationRecord::Reservation(number, reservation) => {
                let lines = reservation.lines.iter().filter(|line| !line.held.is_empty());
                for line in lines {
                    self.wire_key_index(line.stock_key.as_ref()?)?;
                    line.held.iter().try_for_each(|held| self.nodes.find(&held.node).map(|_| ()))?;
                }
                for ((key, node), units) in self.holds_of(&reservation) {
                    self.reservations.keep(key, node, number, units);
                }
                self.reservations.put(number, *reservation);
            }
        }
        Some(())
    }
}
