//! Long-running searches of the state: quotes, explanations, trials of other sourcing rules, and lists of the orders in a state.
//!
//! Searches use a copy of the state, without order ids. Only a few run at a time, off the request threads, so they delay neither the log nor a leader's
//! heartbeats. Excess searches are refused with a retry delay.
//!
//! Limits: a replica reads one page of a list at a time. Up to 64 further calls wait, for 10 s at most.
//!
//! Must not know: the aim of a search.

use std::sync::{Arc, Mutex, PoisonError};
use std::thread::available_parallelism;
use std::time::Duration;

use stockmesh_coordinator_core::State;
use stockmesh_service::status::{internal, to_status};
use stockmesh_types::{Reason, Reject};
use tokio::sync::Semaphore;
use tonic::{Response, Status};

use crate::machine::SharedState;

/// Most concurrent quotes, regardless of the number of processors.
const MAX_QUOTES: usize = 4;
/// Most searches that may wait for their turn. Further searches are refused at once.
const MAX_WAITING: usize = 64;
/// How long a search waits for its turn.
const PATIENCE: Duration = Duration::from_secs(1);
/// How long quotes share a copy of the state. Each new copy makes `apply` copy every part that it changes once more, which would be too costly per
/// quote.
const SHARED_FOR: Duration = Duration::from_millis(50);

/// Limits the concurrent searches of one kind.
pub(super) struct Searches {
    state: SharedState,
    /// Permits for running and waiting searches.
    places: Arc<Semaphore>,
    turns: Arc<Semaphore>,
    patience: Duration,
    /// Zero: each search gets its own fresh copy.
    shared_for: Duration,
    shared: Arc<Mutex<Option<Arc<State>>>>,
}

impl Searches {
    /// For quotes: half of the processors, and a copy that is up to [`SHARED_FOR`] old. A quote may be outdated at once
    /// anyway.
    pub(super) fn quotes(state: SharedState) -> Self {
        let processors = available_parallelism().map_or(1, std::num::NonZero::get);
        Self::new(state, (processors / 2).clamp(1, MAX_QUOTES), PATIENCE, SHARED_FOR)
    }

    /// For lists: one at a time, each on a fresh copy. Scripts page through them, so they rather wait than fail.
    pub(super) fn lists(state: SharedState) -> Self {
        Self::new(state, 1, 10 * PATIENCE, Duration::ZERO)
    }

    /// For explanations and trials: one at a time, and quotes don't wait for it.
    pub(super) fn studies(state: SharedState) -> Self {
        Self::new(state, 1, PATIENCE, Duration::ZERO)
    }

    fn new(state: SharedState, at_once: usize, patience: Duration, shared_for: Duration) -> Self {
        Self {
            state,
            places: Arc::new(Semaphore::new(at_once + MAX_WAITING)),
            turns: Arc::new(Semaphore::new(at_once)),
            patience,
            shared_for,
            shared: Arc::default(),
        }
    }

    /// Runs a search. If the caller goes away, the search keeps its permit until it ends.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        search: impl FnOnce(&State) -> Result<T, Reject> + Send + 'static,
    ) -> Result<Response<T>, Status> {
        let full = || {
            let message = "more is asked for than this replica can work out beside its orders: ask again in a moment";
            to_status(&Reject::new(Reason::Overloaded, message))
        };
        let place = self.places.clone().try_acquire_owned().map_err(|_| full())?;
        let turn = tokio::time::timeout(self.patience, self.turns.clone().acquire_owned()).await;
        let Ok(Ok(turn)) = turn else { return Err(full()) };
        let (state, shared, shared_for) = (self.state.clone(), self.shared.clone(), self.shared_for);
        let searched = tokio::task::spawn_blocking(move || {
            let _until_it_ends = (place, turn);
            if shared_for.is_zero() {
                return search(&state.copy());
            }
            search(&recent(&state, &shared, shared_for))
        });
        let found = searched.await.map_err(|error| internal(&error))?;
        found.map(Response::new).map_err(|reject| to_status(&reject))
    }
}

/// The current shared copy, or a new copy. The copy is dropped on time even without further requests, because it keeps changed parts in memory twice.
fn recent(state: &SharedState, shared: &Arc<Mutex<Option<Arc<State>>>>, shared_for: Duration) -> Arc<State> {
    let mut kept = shared.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(copy) = &*kept {
        return copy.clone();
    }
    let copy = Arc::new(state.copy());
    *kept = Some(copy.clone());
    let shared = shared.clone();
    tokio::spawn(async move {
        tokio::time::sleep(shared_for).await;
        let old = shared.lock().unwrap_or_else(PoisonError::into_inner).take();
        // Many parts are let go of: not on a thread that answers others.
        tokio::task::spawn_blocking(move || drop(old));
    });
    copy
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use stockmesh_service::status::known_reason;
    use tonic_types::StatusExt;

    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn a_long_search_holds_up_nobody_and_who_finds_no_room_is_told_when_to_come_again() {
        for shared_for in [Duration::ZERO, SHARED_FOR] {
            let state = SharedState::default();
            let searches = Arc::new(Searches::new(state.clone(), 1, Duration::from_millis(20), shared_for));
            let ((begun, begins), (end, ends)) = (mpsc::channel(), mpsc::channel::<()>());
            let long = tokio::spawn({
                let searches = searches.clone();
                async move {
                    let search = searches.run(move |state| {
                        begun.send(()).unwrap();
                        ends.recv().unwrap();
                        Ok(state.applied_index())
                    });
                    search.await
                }
            });
            begins.recv().unwrap();
            // The log goes on meanwhile, and the only thread that answers others is free.
            state.0.try_write().expect("nobody reads").pass(7).unwrap();
            let refused = searches.run(|state| Ok(state.applied_index())).await.unwrap_err();
            assert_eq!(known_reason(&refused), Some(Reason::Overloaded));
            assert!(refused.get_details_retry_info().unwrap().retry_delay.is_some());
            end.send(()).unwrap();
            assert_eq!(long.await.unwrap().unwrap().into_inner(), 0, "the state as it was");
            // There is room again, and the copy that was shared is given up.
            while searches.run(|state| Ok(state.applied_index())).await.unwrap().into_inner() != 7 {
                assert!(!shared_for.is_zero(), "a copy of its own is new");
                tokio::task::yield_now().await;
            }
        }
    }

    #[tokio::test]
    async fn those_that_wait_are_bounded_too() {
        let searches = Arc::new(Searches::new(SharedState::default(), 1, Duration::from_secs(60), Duration::ZERO));
        let (end, ends) = mpsc::channel::<()>();
        let ends = Arc::new(Mutex::new(ends));
        let search = |searches: Arc<Searches>, ends: Arc<Mutex<mpsc::Receiver<()>>>| async move {
            searches.run(move |_| Ok(ends.lock().unwrap().recv().is_ok())).await
        };
        let waiting: Vec<_> = (0..=MAX_WAITING).map(|_| tokio::spawn(search(searches.clone(), ends.clone()))).collect();
        while searches.places.available_permits() > 0 {
            tokio::task::yield_now().await;
        }
        let refused = search(searches, ends).await.unwrap_err();
        assert_eq!(known_reason(&refused), Some(Reason::Overloaded));
        waiting.iter().for_each(|_| end.send(()).unwrap());
        for waited in waiting {
            assert!(waited.await.unwrap().unwrap().into_inner());
        }
    }
}
