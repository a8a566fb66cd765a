//! Decisions that the leader makes before it logs a command: which nodes ship an order, and which backordered units are promised next.
//!
//! Runs at the leader only, on applied state plus an [`Overlay`] of its own decisions in flight. A decision is a proposal: `apply` checks
//! every promise again. Only decisions compute with floats (distances).
//! Must not know: the log, callers, the number of replicas.

mod amendment;
mod atlas;
mod backorders;
mod candidates;
mod distance;
mod explain;
mod moves;
#[cfg(test)]
mod nearness_tests;
mod order;
mod overlay;
mod pickups;
mod releases;
mod repeat;
mod reservations;
mod ruled;
mod rules;
pub mod sourcing;
mod substitutes;
mod taken;
mod tiers;
mod trial;
mod waited;
pub(crate) mod whereabouts;
mod why;

pub use amendment::{amendment, preview_move};
pub use backorders::backorders;
pub use distance::distance_km;
pub use explain::{explain, explain_placed, find_placed};
pub use order::{Beside, OrderDecision, check_placement, is_placed, order, order_beside, order_of, quote, quote_at};
pub use overlay::Overlay;
pub use reservations::reservation;
use stockmesh_proto::raft::v1::{
    AnnounceItems, ApplySchedule, ContinueWork, ExpireReservations, FindLateSupply, FindMissedCutOffs, OfferAgain,
    WorkOffShortfalls, command,
};
pub use substitutes::substitutes;
pub use trial::{MAX_TRIED, try_sourcing};

use crate::State;
use crate::apply::MAX_ASKED;
use crate::apply::update_items::MAX_TOLD;
use crate::validate::MAX_CELLS;

/// The next step of background work: a shortfall that one entry could not resolve, or waiting units that can be promised (at most `budget` promises).
///
/// Whenever [`State::backlog_nonempty`], the leader calls this function, proposes the result and adds it to the overlay. The leader calls again once
/// the result is applied. `None`: nothing to do until something else is applied.
#[must_use]
pub fn next_step(state: &State, overlay: &Overlay, budget: usize) -> Option<command::Kind> {
    next_step_at(state, overlay, budget, state.log_time().0)
}

/// The next step for an entry that will be stamped `now_ms`, the leader's clock. This lets an idle group expire reservations too.
#[must_use]
pub fn next_step_at(state: &State, overlay: &Overlay, budget: usize, now_ms: i64) -> Option<command::Kind> {
    if !state.keys.shortfalls().is_empty() {
        return Some(command::Kind::WorkOffShortfalls(WorkOffShortfalls { limit: MAX_ASKED }));
    }
    // Each step ends some, and their number is bounded: later work does not wait for long.
    if state.has_expired_reservation(now_ms) {
        let limit = u32::try_from(MAX_CELLS).unwrap_or(u32::MAX);
        return Some(command::Kind::ExpireReservations(ExpireReservations { limit }));
    }
    if state.has_schedule_due(now_ms) {
        return Some(command::Kind::ApplySchedule(ApplySchedule {}));
    }
    if state.has_offer_due(now_ms) {
        let limit = u32::try_from(MAX_CELLS).unwrap_or(u32::MAX);
        return Some(command::Kind::OfferAgain(OfferAgain { limit }));
    }
    if state.recovery.next_work().is_some() {
        return Some(command::Kind::ContinueWork(ContinueWork { limit: MAX_ASKED }));
    }
    if state.recovery.restore.waits() {
        // A node that has not reported may have the work of waiting lines.
        return None;
    }
    // Releases go first, because carriers come soon. Waiting lines get every other step: thousands of orders may have
    // one cut-off.
    let release = || releases::release(state, overlay, now_ms).map(command::Kind::ReleaseWork);
    if state.applied_index().is_multiple_of(2)
        && let Some(step) = release()
    {
        return Some(step);
    }
    // Broken promises go before the queue: they were promised before it.
    if let Some(step) = substitutes(state, overlay, budget, now_ms) {
        return Some(command::Kind::ReserveSubstitutes(step));
    }
    if let Some(step) = backorders(state, overlay, budget, now_ms) {
        return Some(command::Kind::AllocateBackorders(step));
    }
    if let Some(step) = pickups::bring(state, overlay, now_ms) {
        return Some(command::Kind::BringToPickups(step));
    }
    if let Some(step) = release() {
        return Some(step);
    }
    if state.has_late_supply() {
        return Some(command::Kind::FindLateSupply(FindLateSupply { limit: MAX_ASKED }));
    }
    if state.has_missed_cut_off(now_ms) {
        return Some(command::Kind::FindMissedCutOffs(FindMissedCutOffs { limit: MAX_ASKED }));
    }
    let tell = !state.supply.items.to_tell().is_empty();
    tell.then_some(command::Kind::AnnounceItems(AnnounceItems { limit: MAX_TOLD }))
}
