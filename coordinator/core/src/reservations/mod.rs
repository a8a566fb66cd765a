//! Reservations: units kept for a cart, counted in `held` of their cells. A reservation ends when an order takes it over in one entry
//! (transition 3), when the caller releases it, or when it expires in log time (transition 10).
//!
//! ```text
//!   CreateReservation   the leader chooses the nodes, `apply` checks `free` and holds   (`commands`)
//!   CommitOrder         turns held units into promises, and frees the rest              (`ordered`)
//!   ExpireReservations  the earliest first, by log time, at most 256 cells a step       (`commands`)
//!   a shortfall, a node given up, a restored group whose nodes have less: they lapse, the latest first, before any
//!   promise is broken                                                                   (`lapse`)
//! ```
//!
//! Reservations survive a node's new epoch, because its cells are restamped with the held units. While a node is fenced, its units stay held. An
//! order placed meanwhile is sourced elsewhere, and frees the held units.
//! Must not know: decisions, gRPC, carts.

mod commands;
mod lapse;
mod ordered;
mod saved;
mod table;

use std::collections::BTreeMap;

use stockmesh_proto::coordinator::v1::Reservation;
use stockmesh_types::{DAY_MS, Quantity, Reject};

pub(crate) use commands::too_few;
pub(crate) use saved::ReservationRecord;
pub(crate) use table::ReservationState;

use crate::State;
use crate::page::{Page, page};

/// Maximum cells that all open reservations together hold units in, about 40 bytes each. The reservations themselves have the same limits as other
/// documents.
pub(crate) const MAX_HOLDS: usize = 500_000;
/// Maximum lifetime of a reservation, including extensions, milliseconds.
pub(crate) const MAX_LIFE_MS: i64 = DAY_MS;

impl State {
    /// Units held by a reservation, by stock key and node. Empty once the reservation has ended.
    pub(crate) fn holds_of(&self, reservation: &Reservation) -> BTreeMap<(u32, u32), Quantity> {
        let mut holds = BTreeMap::new();
        for line in reservation.lines.iter().filter(|line| !line.held.is_empty()) {
            let Some(key) = line.stock_key.as_ref().and_then(|key| self.wire_key_index(key)) else { continue };
            for held in &line.held {
                let Some(node) = self.nodes.find(&held.node) else { continue };
                *holds.entry((key, node)).or_default() += held.units;
            }
        }
        holds
    }

    /// Whether an open reservation has expired by `now_ms`.
    #[must_use]
    pub fn has_expired_reservation(&self, now_ms: i64) -> bool {
        self.reservations.next_to_end().is_some_and(|(expires_ms, _)| expires_ms <= now_ms)
    }

    /// A reservation in its current state.
    ///
    /// # Errors
    /// [`stockmesh_types::Reason::UnknownReservation`].
    pub fn reservation(&self, id: &str) -> Result<Reservation, Reject> {
        self.reservations.documents().known(id).map(|(_, reservation)| reservation.clone())
    }

    /// Reservations in the order of their creation, after number `after`; `state` 0 and an empty channel match any.
    #[must_use]
    pub fn list_reservations(&self, after: u64, limit: usize, state: i32, channel: &str) -> Page<Reservation> {
        let all = self.reservations.documents().in_state(after.saturating_add(1), state);
        page(
            limit,
            all.map(|(number, reservation)| {
                let wanted = channel.is_empty() || reservation.channel == channel;
                (number, wanted.then(|| reservation.clone()))
            }),
        )
    }
}
