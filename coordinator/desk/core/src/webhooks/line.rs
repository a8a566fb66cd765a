//! The delivery queue of one endpoint. Events of one subject (an order, an item) go in order; a failed event holds up its own subject only.
//!
//! Each event that is under way or failed has a lane. Later events of its subject wait in the log: the lane only notes that there are some.
//! So a receiver that is down for days needs no more lanes than a working receiver.

use std::collections::BTreeMap;

/// Lanes at most. While all are taken, no further event leaves the log.
const LANES: usize = 64;
/// Events under way at a time.
const AT_ONCE: usize = 8;
/// Delays after the first failed try and those that follow. The last try is over three days after the first.
pub const DELAYS_MS: [i64; 9] =
    [5_000, 5 * MINUTE, 30 * MINUTE, 2 * HOUR, 5 * HOUR, 10 * HOUR, 14 * HOUR, 20 * HOUR, 24 * HOUR];
const MINUTE: i64 = 60_000;
const HOUR: i64 = 60 * MINUTE;
/// Interval at which a receiver that takes nothing at all is tried once, whatever the delays.
const PROBE_MS: i64 = 5 * MINUTE;
/// Longest delay that a receiver may ask for.
const LONGEST_MS: i64 = 24 * HOUR;

/// An event that is under way, or failed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lane {
    /// Number of the event in the log.
    pub event: u64,
    /// Failed tries.
    pub tries: u32,
    /// Next try.
    pub due_ms: i64,
    /// First failure; 0: none.
    pub failed_ms: i64,
    /// Later events of the subject wait for it.
    pub more: bool,
}

/// Progress of an endpoint.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Line {
    cursor: u64,
    lanes: BTreeMap<String, Lane>,
    /// Subjects whose event is under way, and whether it is tried before its time.
    sending: BTreeMap<String, bool>,
    /// Last event that was taken.
    delivered_ms: i64,
    /// Last try while every lane was taken.
    probed_ms: i64,
    /// The receiver asked for no requests until then.
    quiet_ms: i64,
}

impl Line {
    /// As it was kept: events up to `cursor` were taken, but for those in lanes.
    #[must_use]
    pub fn new(cursor: u64, lanes: BTreeMap<String, Lane>, delivered_ms: i64) -> Self {
        Self { cursor, lanes, delivered_ms, ..Self::default() }
    }

    /// Number of the last event that left the log.
    #[must_use]
    pub fn cursor(&self) -> u64 {
        self.cursor
    }

    /// Events that are not taken yet, by subject.
    #[must_use]
    pub fn lanes(&self) -> &BTreeMap<String, Lane> {
        &self.lanes
    }

    /// When an event was taken last; 0: never.
    #[must_use]
    pub fn delivered_ms(&self) -> i64 {
        self.delivered_ms
    }

    /// Whether another event may leave the log.
    #[must_use]
    pub fn has_room(&self) -> bool {
        self.sending.len() < AT_ONCE && self.lanes.len() < LANES
    }

    /// Takes the next event out of the log.
    pub fn take_up(&mut self, event: u64, subject: &str, now_ms: i64) {
        self.cursor = event;
        match self.lanes.get_mut(subject) {
            Some(lane) => lane.more = true,
            None => _ = self.lanes.insert(subject.to_owned(), Lane { event, due_ms: now_ms, ..Lane::default() }),
        }
    }

    /// Passes over events that the endpoint does not want.
    pub fn pass_to(&mut self, event: u64) {
        self.cursor = self.cursor.max(event);
    }

    /// The event to send now. It counts as under way until its outcome is told.
    pub fn next(&mut self, now_ms: i64) -> Option<(String, u64)> {
        if self.sending.len() >= AT_ONCE || now_ms < self.quiet_ms {
            return None;
        }
        let idle = self.lanes.iter().filter(|(subject, _)| !self.sending.contains_key(*subject));
        let due =
            idle.clone().filter(|(_, lane)| lane.due_ms <= now_ms).min_by_key(|(_, lane)| (lane.due_ms, lane.event));
        let is_probe = due.is_none() && self.lanes.len() >= LANES && now_ms - self.probed_ms >= PROBE_MS;
        let next = due.or_else(|| idle.min_by_key(|(_, lane)| lane.event).filter(|_| is_probe));
        let (subject, event) = next.map(|(subject, lane)| (subject.clone(), lane.event))?;
        if is_probe {
            self.probed_ms = now_ms;
        }
        self.sending.insert(subject.clone(), is_probe);
        Some((subject, event))
    }

    /// The endpoint took the event of a subject. `Some`: the log may have more of the subject after this event and up to the cursor. Look there
    /// before anything else leaves the log, and tell [`Self::follow`].
    pub fn delivered(&mut self, subject: &str, now_ms: i64) -> Option<u64> {
        self.sending.remove(subject);
        let lane = self.lanes.remove(subject)?;
        // The receiver was down for everybody since these failed, and is back.
        let last = std::mem::replace(&mut self.delivered_ms, now_ms);
        for late in self.lanes.values_mut().filter(|late| late.failed_ms > last) {
            late.due_ms = late.due_ms.min(now_ms);
        }
        lane.more.then_some(lane.event)
    }

    /// Further event of a subject, as the log has it.
    pub fn follow(&mut self, subject: &str, event: u64, now_ms: i64) {
        // There may be more behind it.
        self.lanes.insert(subject.to_owned(), Lane { event, due_ms: now_ms, more: true, ..Lane::default() });
    }

    /// The endpoint did not take the event of a subject. `wait_ms`: time without requests that it asks for; `jitter`: 0 to 1,000, drawn by the
    /// caller. Gives whether this was the last try.
    pub fn failed(&mut self, subject: &str, wait_ms: i64, now_ms: i64, jitter: i64) -> bool {
        let was_probe = self.sending.remove(subject).unwrap_or_default();
        self.quiet_ms = self.quiet_ms.max(now_ms + wait_ms.min(LONGEST_MS));
        let Some(lane) = self.lanes.get_mut(subject) else { return false };
        if lane.failed_ms == 0 {
            lane.failed_ms = now_ms;
        }
        if was_probe {
            return false;
        }
        let Some(delay) = usize::try_from(lane.tries).ok().and_then(|tries| DELAYS_MS.get(tries)) else { return true };
        lane.tries += 1;
        lane.due_ms = now_ms + delay + delay / 10 * jitter / 1_000;
        false
    }

    /// Time of the next try; `None`: nothing waits for one.
    #[must_use]
    pub fn wakes_ms(&self) -> Option<i64> {
        let idle = self.lanes.iter().filter(|(subject, _)| !self.sending.contains_key(*subject));
        let due = idle.map(|(_, lane)| lane.due_ms).min()?;
        let due = if self.lanes.len() >= LANES { due.min(self.probed_ms + PROBE_MS) } else { due };
        Some(due.max(self.quiet_ms))
    }

    /// Begins all tries anew, as somebody wants who mended the receiver.
    pub fn begin_anew(&mut self, now_ms: i64) {
        self.quiet_ms = 0;
        for lane in self.lanes.values_mut() {
            *lane = Lane { event: lane.event, due_ms: now_ms, more: lane.more, ..Lane::default() };
        }
    }
}
