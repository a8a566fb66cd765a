//! Uploaded files between their upload and their import. They may hold personal data, so they stay in memory, for their uploader alone, and briefly.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use kit::Desk;
use kit::jobs::{Pace, Task};
use kit::web::Field;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Principal, Reason, Reject};

use super::columns::Mapping;
use super::kinds::Kind;
use super::outcome::Outcome;
use super::texts as say;

/// Life of a draft after its last preview or booking.
pub const LIFE_MS: i64 = 30 * 60 * 1_000;
pub const MAX_DRAFTS: usize = 8;
const SWEEP: Duration = Duration::from_secs(60);

/// The person's choices for a file.
#[derive(Clone, Default, PartialEq)]
pub struct Plan {
    /// `None`: not recognised.
    pub kind: Option<&'static Kind>,
    /// Options, by the name of their field.
    pub values: BTreeMap<&'static str, String>,
    /// `None`: the reader matches the headings.
    pub mapping: Option<Mapping>,
}

impl Plan {
    pub fn get(&self, field: &Field<'_>) -> &str {
        self.values.get(field.name).map_or("", String::as_str)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    Checking,
    Previewed,
    Booking,
    Booked,
}

#[derive(Clone)]
pub struct Draft {
    pub id: String,
    pub owner: Principal,
    pub name: String,
    /// Empty once it is booked.
    pub file: Bytes,
    pub plan: Plan,
    pub stage: Stage,
    pub outcome: Arc<Outcome>,
    pub changed_ms: i64,
}

impl Draft {
    pub fn is_busy(&self) -> bool {
        matches!(self.stage, Stage::Checking | Stage::Booking)
    }
}

#[derive(Default)]
pub struct Drafts(Mutex<Vec<Draft>>);

impl Drafts {
    /// The drafts that have not expired.
    fn live(&self, time_ms: i64) -> MutexGuard<'_, Vec<Draft>> {
        let mut drafts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        drafts.retain(|draft| draft.is_busy() || time_ms - draft.changed_ms < LIFE_MS);
        drafts
    }

    /// Keeps a new draft. If there is no room, a booked one gives way, or else the uploader's oldest, or else the oldest.
    pub fn add(&self, draft: Draft) -> Result<(), Reject> {
        let mut drafts = self.live(draft.changed_ms);
        if drafts.len() >= MAX_DRAFTS {
            let idle = drafts.iter().enumerate().filter(|(_, old)| !old.is_busy());
            let dropped =
                idle.min_by_key(|(_, old)| (old.stage != Stage::Booked, old.owner != draft.owner, old.changed_ms));
            let at = dropped.map(|(at, _)| at).ok_or_else(|| Reject::new(Reason::Overloaded, say::BUSY))?;
            drafts.remove(at);
        }
        drafts.push(draft);
        Ok(())
    }

    pub fn of(&self, owner: &Principal, time_ms: i64) -> Vec<Draft> {
        self.live(time_ms).iter().filter(|draft| draft.owner == *owner).cloned().collect()
    }

    /// Begins a run with a plan, and returns its draft. Only the previewed plan is booked: another one is previewed instead.
    /// `None`: the draft is gone, busy or booked, as after a second click.
    pub fn begin(&self, id: &str, plan: Plan, wants_booking: bool, time_ms: i64) -> Option<Draft> {
        let mut drafts = self.live(time_ms);
        let draft = drafts.iter_mut().find(|draft| draft.id == id && draft.stage == Stage::Previewed)?;
        let is_accepted = wants_booking && draft.plan == plan && draft.outcome.problem.is_empty();
        (draft.stage, draft.plan) = (if is_accepted { Stage::Booking } else { Stage::Checking }, plan);
        Some(draft.clone())
    }

    /// Ends a run. A booking that broke off keeps its file, for another attempt.
    pub fn end(&self, id: &str, plan: Plan, outcome: Outcome, time_ms: i64) {
        if let Some(draft) = self.live(time_ms).iter_mut().find(|draft| draft.id == id) {
            if draft.stage == Stage::Booking && outcome.problem.is_empty() {
                (draft.stage, draft.file) = (Stage::Booked, Bytes::new());
            } else {
                draft.stage = Stage::Previewed;
            }
            (draft.plan, draft.outcome, draft.changed_ms) = (plan, Arc::new(outcome), time_ms);
        }
    }

    /// Forgets a draft, unless it is busy.
    pub fn discard(&self, id: &str, time_ms: i64) {
        self.live(time_ms).retain(|draft| draft.id != id || draft.is_busy());
    }
}

/// Drops expired files even if nobody opens the page.
pub fn task(desk: &Arc<Desk>) -> Task {
    Task::periodic("uploads", SWEEP, Arc::clone(desk), |desk| {
        drop(desk.get::<Drafts>().live(now_ms()));
        Box::pin(async { Ok(Pace::Interval) })
    })
}
