//! Uploaded files between their upload and their import. They may hold personal data, so they stay in a stash, for their uploader alone, and briefly.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kit::Desk;
use kit::fleet::Stash;
use kit::jobs::{Pace, Task};
use kit::web::Field;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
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
/// Interval at which a run shows that it is alive.
pub const HEARTBEAT: Duration = Duration::from_secs(15);
/// Silence after which a run has ended with its desk.
pub const SILENT_MS: i64 = 60_000;
/// Files are removed with their drafts. This limit is for those that a failure left behind.
const STASHED_MS: i64 = 24 * 3_600_000;

/// One value with all drafts, without their files.
const DRAFTS: Stash<Drafts> = Stash::new("import drafts", STASHED_MS, 1);
/// By the id of their draft.
pub const FILES: Stash<Bytes> = Stash::of_bytes("import file", STASHED_MS, 4 * MAX_DRAFTS);
pub const SKIPPED_FILES: Stash<Bytes> = Stash::of_bytes("skipped rows", STASHED_MS, 4 * MAX_DRAFTS);

/// The person's choices for a file.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// `None`: not recognised.
    #[serde(serialize_with = "encode_kind", deserialize_with = "decode_kind")]
    pub kind: Option<&'static Kind>,
    /// Options, by the name of their field.
    pub values: BTreeMap<String, String>,
    /// `None`: the reader matches the headings.
    pub mapping: Option<Mapping>,
}

fn encode_kind<S: Serializer>(kind: &Option<&'static Kind>, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_str(kind.map_or("", |kind| kind.code))
}

fn decode_kind<'a, D: Deserializer<'a>>(from: D) -> Result<Option<&'static Kind>, D::Error> {
    Ok(Kind::of(&String::deserialize(from)?))
}

impl Plan {
    pub fn get(&self, field: &Field<'_>) -> &str {
        self.values.get(field.name).map_or("", String::as_str)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    Checking,
    Previewed,
    Booking,
    Booked,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Draft {
    pub id: String,
    /// `kind/id`.
    pub owner: String,
    pub name: String,
    /// Empty except during a run.
    #[serde(skip)]
    pub file: Bytes,
    pub plan: Plan,
    pub stage: Stage,
    /// Number of the latest run.
    pub run: u32,
    pub outcome: Outcome,
    pub has_skipped_file: bool,
    pub changed_ms: i64,
}

impl Draft {
    pub fn is_busy(&self) -> bool {
        matches!(self.stage, Stage::Checking | Stage::Booking)
    }
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Drafts(Vec<Draft>);

impl Drafts {
    /// The drafts that have not expired.
    fn live(&mut self, time_ms: i64) -> &mut Vec<Draft> {
        for draft in self.0.iter_mut().filter(|draft| draft.is_busy() && time_ms - draft.changed_ms >= SILENT_MS) {
            let partly = if draft.stage == Stage::Booking { say::PARTLY } else { "" };
            (draft.stage, draft.outcome) =
                (Stage::Previewed, Outcome::failed(format!("{}\n{partly}", say::BROKE_OFF).trim()));
        }
        self.0.retain(|draft| time_ms - draft.changed_ms < LIFE_MS);
        &mut self.0
    }

    fn find(&mut self, id: &str) -> Option<&mut Draft> {
        self.0.iter_mut().find(|draft| draft.id == id)
    }

    /// Notes that a draft's run goes on.
    pub fn touch(&mut self, id: &str, time_ms: i64) {
        if let Some(draft) = self.find(id) {
            draft.changed_ms = time_ms;
        }
    }

    pub fn has(&mut self, id: &str, time_ms: i64) -> bool {
        self.live(time_ms).iter().any(|draft| draft.id == id)
    }

    /// Keeps a new draft. If there is no room, a booked one gives way, or else the uploader's oldest, or else the oldest.
    pub fn add(&mut self, draft: Draft) -> Result<(), Reject> {
        let drafts = self.live(draft.changed_ms);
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

    pub fn of(&mut self, owner: &Principal, time_ms: i64) -> Vec<Draft> {
        self.live(time_ms).iter().filter(|draft| draft.owner == owner.to_string()).cloned().collect()
    }

    /// Begins a run with a plan, and returns its draft. Only the previewed plan is booked: another one is previewed instead.
    /// `None`: the draft is gone, busy or booked, as after a second click.
    pub fn begin(&mut self, id: &str, plan: Plan, wants_booking: bool, time_ms: i64) -> Option<Draft> {
        let drafts = self.live(time_ms);
        let draft = drafts.iter_mut().find(|draft| draft.id == id && draft.stage == Stage::Previewed)?;
        let is_accepted = wants_booking && draft.plan == plan && draft.outcome.problem.is_empty();
        (draft.stage, draft.plan) = (if is_accepted { Stage::Booking } else { Stage::Checking }, plan);
        (draft.run, draft.changed_ms) = (draft.run + 1, time_ms);
        Some(draft.clone())
    }

    /// Ends a run, and returns whether its file is booked. A booking that broke off can be tried again.
    pub fn end(
        &mut self,
        id: &str,
        run: u32,
        plan: Plan,
        outcome: Outcome,
        has_skipped_file: bool,
        time_ms: i64,
    ) -> bool {
        // A run that was given up for its silence must not end a later one.
        let Some(draft) = self.find(id).filter(|draft| draft.run == run && draft.is_busy()) else { return false };
        let is_booked = draft.stage == Stage::Booking && outcome.problem.is_empty();
        draft.stage = if is_booked { Stage::Booked } else { Stage::Previewed };
        (draft.plan, draft.outcome, draft.has_skipped_file, draft.changed_ms) =
            (plan, outcome, has_skipped_file, time_ms);
        is_booked
    }

    /// Forgets a draft, unless it is busy.
    pub fn discard(&mut self, id: &str, time_ms: i64) {
        self.live(time_ms).retain(|draft| draft.id != id || draft.is_busy());
    }
}

pub async fn load(desk: &Desk) -> Result<Drafts, Reject> {
    Ok(DRAFTS.get(desk, "").await?.unwrap_or_default())
}

/// Changes the drafts atomically, and removes the files of those that are gone.
pub async fn change<R: Send + 'static>(
    desk: &Desk,
    edit: impl FnOnce(&mut Drafts) -> R + Send + 'static,
) -> Result<R, Reject> {
    let edit = |stored: &mut Option<Drafts>| {
        let drafts = stored.get_or_insert_default();
        let mut gone: Vec<String> = drafts.0.iter().map(|draft| draft.id.clone()).collect();
        let outcome = edit(drafts);
        gone.retain(|id| drafts.find(id).is_none());
        (outcome, gone)
    };
    let (outcome, gone) = DRAFTS.update(desk, "", edit).await?;
    for id in gone {
        FILES.take(desk, &id).await?;
        SKIPPED_FILES.take(desk, &id).await?;
    }
    Ok(outcome)
}

/// Stores the outcome of a run.
pub async fn end(desk: &Desk, id: &str, run: u32, plan: Plan, mut outcome: Outcome) -> Result<(), Reject> {
    let (skipped, ended) = (std::mem::take(&mut outcome.skipped_file), id.to_owned());
    let has_skipped_file = !skipped.is_empty();
    SKIPPED_FILES.put(desk, id, skipped.into()).await?;
    if change(desk, move |drafts| drafts.end(&ended, run, plan, outcome, has_skipped_file, now_ms())).await? {
        FILES.take(desk, id).await?;
    }
    Ok(())
}

/// Drops expired files even if nobody opens the page.
pub fn task(desk: &Arc<Desk>) -> Task {
    Task::periodic("uploads", SWEEP, Arc::clone(desk), |desk| {
        Box::pin(async {
            if !load(desk).await?.0.is_empty() {
                change(desk, |drafts| _ = drafts.live(now_ms())).await?;
            }
            Ok(Pace::Interval)
        })
    })
}
