//! Deduplication of steps, which are people's actions on a handheld. Each handheld numbers its steps, and the last accepted number is written
//! together with the step's effect.
//!
//! A handheld may therefore resend a step days later, and the step takes effect once. Request ids can't guarantee that, because they are forgotten
//! after 24 hours. A refused step changes no stock. It is kept with its number until a person has resolved it.
//!
//! A handheld sends one step at a time, so it can repeat only its last step. A step may still arrive with a lower number, or with the last number but
//! different content. Such a step must come from a second handheld that has a copy of the first one's data ([`Taken::is_copied`]).
//!
//! Must not know: the effect of a step.

use prost::Message;
use stockmesh_node_core::command::Command;
use stockmesh_node_core::{Answer, Archive, Context, Key};
use stockmesh_types::{AllocationId, LogTime, Quantity, Reason, Reject};

use super::Engine;

/// Records of equipment and batches to write, by name; `None` deletes one.
pub type Writes = Vec<(String, Option<Vec<u8>>)>;

/// Most handhelds whose step numbers are kept.
const MOST_HANDHELDS: usize = 1_000;
/// Refused steps that wait for a person.
const MOST_REFUSED: usize = 1_000;
/// A handheld that was inactive this long is forgotten when its slot is needed.
const QUIET_MS: i64 = 90 * 86_400_000;

/// A step of a handheld.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// Random name that the handheld chose: 1 to 32 of a-z and 0-9.
    pub handheld: String,
    /// Step number, strictly increasing.
    pub number: u64,
    /// When it was made, by the handheld's clock, milliseconds since 1970-01-01T00:00:00Z.
    pub made_ms: i64,
    /// The same moment by the node's clock; `None`: now.
    pub happened: Option<LogTime>,
}

/// The last accepted step of a handheld.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Taken {
    /// Step number; 0: no step was accepted.
    #[prost(uint64, tag = "1")]
    pub number: u64,
    /// When the step was accepted, by the node's clock, milliseconds since 1970-01-01T00:00:00Z.
    #[prost(int64, tag = "2")]
    pub taken_time_ms: i64,
    /// When it was made, by the handheld's clock, milliseconds since 1970-01-01T00:00:00Z; 0: not noted.
    #[prost(int64, tag = "3")]
    pub made_time_ms: i64,
}

impl Taken {
    /// Whether a step with an already used number differs from the step that used the number.
    #[must_use]
    pub fn is_copied(&self, step: &Step) -> bool {
        step.number < self.number
            || (step.number == self.number && self.made_time_ms != 0 && self.made_time_ms != step.made_ms)
    }
}

/// A step that was refused.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct RefusedStep {
    /// Handheld; empty: the step is a pick that took effect, and was cancelled afterwards.
    #[prost(string, tag = "1")]
    pub handheld: String,
    /// Number of the step.
    #[prost(uint64, tag = "2")]
    pub number: u64,
    /// Name of the person who made it.
    #[prost(string, tag = "3")]
    pub person: String,
    /// When they made it, by the handheld's clock, milliseconds since 1970-01-01T00:00:00Z.
    #[prost(int64, tag = "4")]
    pub made_time_ms: i64,
    /// The step as it was sent: a form.
    #[prost(string, tag = "5")]
    pub form: String,
    /// Number of the reason.
    #[prost(uint32, tag = "6")]
    pub reason: u32,
    /// The refusal, for people.
    #[prost(string, tag = "7")]
    pub message: String,
    /// Units that the step concerns; 0: the form states them, or the step concerns no units.
    #[prost(int64, tag = "8")]
    pub units: i64,
    /// When the step was made, by the node's clock, milliseconds since 1970-01-01T00:00:00Z; 0: stored by an older release.
    #[prost(int64, tag = "9")]
    pub done_time_ms: i64,
}

impl RefusedStep {
    /// Merges two refusals of the same work into one task, so that people put three units back at once.
    fn joined(&self, earlier: &Self) -> Option<Self> {
        let is_one_picker = self.handheld.is_empty()
            || earlier.handheld.is_empty()
            || (self.handheld == earlier.handheld && self.person == earlier.person);
        let is_same_work = self.form == earlier.form && self.reason == earlier.reason;
        let joins = self.units > 0 && earlier.units > 0 && is_same_work && is_one_picker;
        joins.then(|| Self { units: self.units + earlier.units, ..self.clone() })
    }
}

/// The last accepted step of a handheld.
#[must_use]
pub fn taken(archive: &dyn Archive, handheld: &str) -> Taken {
    let value = archive.get(&Key::Handheld(handheld.to_owned()).encode());
    value.and_then(|value| Taken::decode(value.as_slice()).ok()).unwrap_or_default()
}

/// Number of a handheld's last accepted step; 0: none.
#[must_use]
pub fn last_step(archive: &dyn Archive, handheld: &str) -> u64 {
    taken(archive, handheld).number
}

/// Every handheld that is kept, with the time of its last step.
fn handhelds(archive: &dyn Archive) -> Vec<(i64, String)> {
    let mut found = Vec::new();
    archive.scan(&Key::Handheld(String::new()).encode(), &Key::RefusedStep(0).encode(), &mut |key, value| {
        if let (Some(Key::Handheld(name)), Ok(value)) = (Key::decode(key), Taken::decode(value)) {
            found.push((value.taken_time_ms, name));
        }
        true
    });
    found
}

/// Refused steps that wait for a person, the earliest first, each with its number.
#[must_use]
pub fn refused_steps(archive: &dyn Archive) -> Vec<(u64, RefusedStep)> {
    let mut found = Vec::new();
    archive.scan(&Key::RefusedStep(0).encode(), &Key::RefusedStep(u64::MAX).encode(), &mut |key, value| {
        if let (Some(Key::RefusedStep(number)), Ok(step)) = (Key::decode(key), RefusedStep::decode(value)) {
            found.push((number, step));
        }
        true
    });
    found
}

impl Engine {
    /// Executes a command that is a handheld's step. The effect and the step number go into the same group.
    ///
    /// # Errors
    /// [`Reason::StepTaken`], [`Reason::TooManyHandhelds`], or the command's business refusal. The number then stays unused.
    pub fn handle_step(&mut self, context: &Context, command: Command, step: Option<&Step>) -> Result<Answer, Reject> {
        let Some(step) = step else { return self.handle(context, command) };
        let forgotten = self.room_for(context.now, step)?;
        let answer = self.handle_late(context, step.happened, command)?;
        self.take_step(context.now, step, forgotten);
        Ok(answer)
    }

    /// Keeps a refused step until a person has resolved it.
    ///
    /// # Errors
    /// [`Reason::StepTaken`], [`Reason::TooManyRefusedSteps`], [`Reason::TooManyHandhelds`].
    pub fn keep_refused(&mut self, now: LogTime, refused: &RefusedStep) -> Result<(), Reject> {
        let step = Step {
            handheld: refused.handheld.clone(),
            number: refused.number,
            made_ms: refused.made_time_ms,
            happened: None,
        };
        let forgotten = self.room_for(now, &step)?;
        let waiting = self.look(refused_steps);
        if waiting.len() >= MOST_REFUSED {
            let message =
                format!("{MOST_REFUSED} refused steps wait for a person: put some right, then send this again");
            return Err(Reject::new(Reason::TooManyRefusedSteps, message));
        }
        self.add_task(now, &waiting, refused);
        self.take_step(now, &step, forgotten);
        Ok(())
    }

    /// Writes the outcome of a change of equipment or batches, together with the number of its step.
    ///
    /// # Errors
    /// [`Reason::StepTaken`], [`Reason::TooManyHandhelds`], or the change's own refusal.
    pub fn rearrange(
        &mut self,
        now: LogTime,
        step: Option<&Step>,
        changed: Result<(Writes, String), Reject>,
    ) -> Result<String, Reject> {
        let forgotten = step.map(|step| self.room_for(now, step)).transpose()?.flatten();
        let (writes, answer) = changed?;
        for (name, value) in writes {
            self.put(Key::Warehouse(name).encode(), value);
        }
        if let Some(step) = step {
            self.take_step(now, step, forgotten);
        }
        Ok(answer)
    }

    /// Picked units of an allocation that are still to be shipped.
    pub(super) fn off_shelf(&self, id: AllocationId) -> Quantity {
        self.state.open_allocation(id).map_or(0, |work| (work.picked - work.shipped).min(work.left()))
    }

    /// The work that is set aside for pickups, with its units.
    pub(super) fn in_bags(&self) -> Vec<(AllocationId, Quantity)> {
        let staged = self.state.open_work().filter(|(_, work)| !work.handling.pickup_id.is_empty());
        staged.map(|(id, _)| (id, self.off_shelf(id))).collect()
    }

    /// Keeps a task for picked units that were cancelled. Picks that arrive late add to it. A site without handhelds gets none, and half of the
    /// list stays free for refused steps.
    pub(super) fn ask_to_put_back(&mut self, now: LogTime, id: AllocationId, units: Quantity) {
        if units <= 0 || self.look(handhelds).is_empty() {
            return;
        }
        let waiting = self.look(refused_steps);
        if waiting.len() < MOST_REFUSED / 2 {
            let (form, reason) = (format!("do=pick&allocation={id}"), Reason::ExceedsAllocation.number());
            self.add_task(
                now,
                &waiting,
                &RefusedStep { form, reason, units, done_time_ms: now.0, ..Default::default() },
            );
        }
    }

    fn add_task(&mut self, now: LogTime, waiting: &[(u64, RefusedStep)], refused: &RefusedStep) {
        let after = waiting.last().map_or(0, |(number, _)| number + 1);
        // Never the number of one that was put right, or had fewer units: a page may still show that.
        let number = after.max(now.0.unsigned_abs());
        let joined = waiting.iter().rev().find_map(|(last, earlier)| Some((*last, refused.joined(earlier)?)));
        if let Some((last, _)) = &joined {
            self.put(Key::RefusedStep(*last).encode(), None);
        }
        let kept = joined.map_or_else(|| refused.clone(), |(_, joined)| joined);
        self.put(Key::RefusedStep(number).encode(), Some(kept.encode_to_vec()));
    }

    /// Removes a refused step that a person has resolved.
    ///
    /// # Errors
    /// [`Reason::UnknownRefusedStep`].
    pub fn settle_refused(&mut self, number: u64) -> Result<(), Reject> {
        let key = Key::RefusedStep(number).encode();
        if self.look(|archive| archive.get(&key)).is_none() {
            let message = format!("no refused step {number} waits: somebody has put it right");
            return Err(Reject::new(Reason::UnknownRefusedStep, message));
        }
        self.put(key, None);
        Ok(())
    }

    /// Checks that a step is new, and that its handheld can be tracked. Returns the handheld to evict, if any.
    fn room_for(&mut self, now: LogTime, step: &Step) -> Result<Option<String>, Reject> {
        let last = self.look(|archive| last_step(archive, &step.handheld));
        if step.number <= last {
            let message = format!("step {} of handheld {} was taken before", step.number, step.handheld);
            return Err(Reject::new(Reason::StepTaken, message));
        }
        let known = if last == 0 { self.look(handhelds) } else { Vec::new() };
        if known.len() < MOST_HANDHELDS {
            return Ok(None);
        }
        match known.into_iter().min() {
            Some((taken_time_ms, name)) if taken_time_ms <= now.0 - QUIET_MS => Ok(Some(name)),
            _ => {
                let message = format!("{MOST_HANDHELDS} handhelds were used here in the last 90 days: use one of them");
                Err(Reject::new(Reason::TooManyHandhelds, message))
            }
        }
    }

    fn take_step(&mut self, now: LogTime, step: &Step, forgotten: Option<String>) {
        if let Some(name) = forgotten {
            self.put(Key::Handheld(name).encode(), None);
        }
        let value = Taken { number: step.number, taken_time_ms: now.0, made_time_ms: step.made_ms };
        self.put(Key::Handheld(step.handheld.clone()).encode(), Some(value.encode_to_vec()));
    }
}
