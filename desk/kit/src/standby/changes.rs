//! In-memory buffer of the changed database pages that the standby copy lacks. It is kept while a copy follows the desk.
//!
//! The writer adds the pages of each commit before any caller is answered. The buffer holds only the latest version of a page, and drops it once the
//! copy has it on disk. If the copy stops polling, the buffer grows to at most [`MOST_BYTES`]. Beyond that, the copy must start over.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stockmesh_service::clock::now_ms;
use stockmesh_types::{DAY_MS, Reason, Reject};
use tokio::sync::watch;

use super::mirror::{note_time, noted_time};

/// Maximum bytes of buffered pages.
const MOST_BYTES: usize = 256 << 20;
/// A copy that has not polled for this long counts as away, and nothing waits for it.
const SILENT_MS: i64 = 60_000;
/// A copy that has not followed for this long no longer counts as a copy.
const GIVEN_UP_MS: i64 = 7 * DAY_MS;
/// File in the desk's folder that records the copy's progress for the next start.
const NOTE: &str = "copy-followed";
/// Interval between writes of that file.
const NOTED_MS: i64 = 10_000;

/// Pages of transactions.
pub(super) struct Committed {
    /// Pages by number, from 1, in write order; the last version of a page wins.
    pub pages: Vec<(u32, Vec<u8>)>,
    /// Pages of the file after the last transaction; 0: there was none.
    pub page_count: u32,
}

/// A page, and the commit that wrote it.
struct ChangedPage {
    version: u64,
    page: Arc<[u8]>,
}

#[derive(Default)]
struct State {
    /// The copy's current run (one unbroken period of following); 0: no copy follows.
    run: u64,
    /// Nothing of the run was read from the log yet.
    fresh: bool,
    /// Commits and runs so far.
    version: u64,
    pages: BTreeMap<u32, ChangedPage>,
    bytes: usize,
    page_count: u32,
    /// The version last sent, and when it was taken.
    sent: (u64, i64),
    /// The copy has everything up to this time; 0: there is none.
    copied_ms: i64,
    /// The copy's last poll, or the start of a desk that had a copy before; 0: there is none.
    heard_ms: i64,
    noted_ms: i64,
}

impl State {
    fn forget(&mut self) {
        (self.run, self.bytes) = (0, 0);
        self.pages.clear();
    }
}

/// Pages that the copy lacks.
pub struct Lacking {
    /// Pages by number, from 1.
    pub pages: Vec<(u32, Arc<[u8]>)>,
    /// The copy's version once it has these pages.
    pub version: u64,
    /// Page count of the file; 0: unchanged since the run began.
    pub page_count: u32,
}

/// Changes that the copy lacks.
pub struct Changes {
    state: Mutex<State>,
    confirmed: watch::Sender<u64>,
    note: PathBuf,
}

impl Changes {
    /// Creates the buffer for the desk in a folder.
    #[must_use]
    pub fn new(dir: &Path) -> Self {
        let note = dir.join(NOTE);
        // Without a note there was no copy; one that can't be read is as good as none.
        let copied_ms = noted_time(&note).ok().filter(|copied_ms| now_ms() - copied_ms < GIVEN_UP_MS).unwrap_or(0);
        // The copy could not poll while the desk was down, so its silence counts from now.
        let heard_ms = if copied_ms == 0 { 0 } else { now_ms() };
        let state = State { copied_ms, heard_ms, noted_ms: copied_ms, ..State::default() };
        Self { state: Mutex::new(state), confirmed: watch::Sender::new(0), note }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Begins a run, which starts at the next commit with everything that the log then holds. Call it within a transaction.
    pub fn begin(&self) -> u64 {
        let mut state = self.state();
        state.forget();
        // The clock tells runs of this process from those of others.
        state.run = u64::try_from(now_ms()).unwrap_or(1);
        // So that the copy has something to confirm when nobody changes anything.
        state.version += 1;
        (state.fresh, state.page_count) = (true, 0);
        state.run
    }

    /// Whether the copy needs the whole write-ahead log after this commit, or only its new part; `None`: no copy follows.
    pub(super) fn wanted(&self) -> Option<bool> {
        let mut state = self.state();
        (state.run != 0).then(|| std::mem::take(&mut state.fresh))
    }

    /// Makes the copy begin anew, because the pages of a commit are unknown.
    pub(super) fn break_off(&self) {
        self.state().forget();
    }

    pub(super) fn add(&self, Committed { pages, page_count }: Committed) {
        let mut state = self.state();
        if page_count == 0 {
            return;
        }
        (state.version, state.page_count) = (state.version + 1, page_count);
        let version = state.version;
        for (number, page) in pages {
            state.bytes += page.len();
            if let Some(before) = state.pages.insert(number, ChangedPage { version, page: page.into() }) {
                state.bytes -= before.page.len();
            }
        }
        if state.bytes > MOST_BYTES {
            tracing::warn!("the copy is too far behind: it begins anew");
            state.forget();
        }
    }

    /// Records that the copy has a version on disk, and returns the pages that it lacks.
    ///
    /// # Errors
    /// `COPY_BEHIND`: the copy begins a new run.
    pub fn after(&self, run: u64, version: u64) -> Result<Lacking, Reject> {
        let mut state = self.state();
        if run == 0 || run != state.run || version > state.version {
            let message = "changes since then are not remembered: begin anew";
            return Err(Reject::new(Reason::CopyBehind, message).field("run"));
        }
        let now = now_ms();
        // The copy can take over as soon as it has this answer, and confirms it only with its next poll.
        if std::mem::replace(&mut state.heard_ms, now) == 0 {
            self.note(now);
        }
        if version > 0 {
            let State { pages, bytes, sent, copied_ms, noted_ms, .. } = &mut *state;
            pages.retain(|_, changed| changed.version > version);
            *bytes = pages.values().map(|changed| changed.page.len()).sum();
            if sent.0 == version {
                *copied_ms = sent.1;
            }
            if *copied_ms - *noted_ms > NOTED_MS {
                *noted_ms = *copied_ms;
                self.note(*copied_ms);
            }
            self.confirmed.send_replace(version);
        }
        state.sent = (state.version, now);
        let pages = state.pages.iter().map(|(number, changed)| (*number, Arc::clone(&changed.page))).collect();
        Ok(Lacking { pages, version: state.version, page_count: state.page_count })
    }

    fn note(&self, time_ms: i64) {
        if let Err(error) = note_time(&self.note, time_ms) {
            tracing::warn!(%error, "the copy's progress can't be saved");
        }
    }

    /// Time up to which the copy has everything; 0: there is none.
    pub fn copied_ms(&self) -> i64 {
        self.state().copied_ms
    }

    /// Waits until the copy has every commit; `false`: the copy is away or too slow. Returns at once if there is no copy.
    pub async fn reached(&self, patience: Duration) -> bool {
        let heard_ms = self.state().heard_ms;
        match heard_ms {
            0 => true,
            _ if now_ms() - heard_ms > SILENT_MS => false,
            _ => self.confirmed(patience).await,
        }
    }

    /// Waits until a copy confirms that it has every commit; `false`: no copy confirms in time.
    pub async fn confirmed(&self, patience: Duration) -> bool {
        let version = {
            let state = self.state();
            // A copy that begins anew has what is there then.
            state.version + u64::from(state.run == 0)
        };
        let mut confirmed = self.confirmed.subscribe();
        // The sender lives as long as this.
        tokio::time::timeout(patience, confirmed.wait_for(|reached| *reached >= version)).await.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    fn committed(pages: &[(u32, u8)]) -> Committed {
        let pages = pages.iter().map(|(number, byte)| (*number, vec![*byte; 512])).collect();
        Committed { pages, page_count: 9 }
    }

    fn numbers(lacking: &Lacking) -> Vec<(u32, u8)> {
        lacking.pages.iter().map(|(number, page)| (*number, page[0])).collect()
    }

    #[tokio::test]
    async fn a_copy_gets_the_latest_of_each_page_until_it_has_them() {
        let dir = tempfile::tempdir().unwrap();
        let changes = Changes::new(dir.path());
        assert!(changes.reached(Duration::ZERO).await, "there is no copy");
        assert_eq!(changes.after(0, 0).err().unwrap().reason, Reason::CopyBehind);
        let run = changes.begin();
        changes.add(committed(&[(1, 1), (2, 1)]));
        changes.add(committed(&[(2, 2)]));
        let lacking = changes.after(run, 0).unwrap();
        assert_eq!((numbers(&lacking), lacking.version, lacking.page_count), (vec![(1, 1), (2, 2)], 3, 9));
        assert_eq!(changes.copied_ms(), 0, "it is sent, and not there yet");
        // It did not come through: the same again, and more.
        changes.add(committed(&[(1, 3)]));
        assert_eq!(numbers(&changes.after(run, 0).unwrap()), [(1, 3), (2, 2)]);
        changes.add(committed(&[(2, 5)]));
        assert_eq!(numbers(&changes.after(run, 4).unwrap()), [(2, 5)]);
        assert!(changes.copied_ms() > 0 && !changes.reached(Duration::from_millis(1)).await);
        assert!(changes.after(run, 5).unwrap().pages.is_empty());
        assert!(changes.reached(Duration::ZERO).await);
        for (run, version) in [(run + 1, 0), (run, 6)] {
            assert_eq!(changes.after(run, version).err().unwrap().reason, Reason::CopyBehind);
        }

        // After a start the desk knows that there is a copy, and waits for it to begin anew.
        let again = Changes::new(dir.path());
        assert!(again.copied_ms() > 0 && !again.reached(Duration::from_millis(1)).await);
        let run = again.begin();
        let version = again.after(run, 0).unwrap().version;
        assert!(!again.reached(Duration::from_millis(1)).await);
        again.after(run, version).unwrap();
        assert!(again.reached(Duration::ZERO).await);
    }

    /// Whether `reached` waits for the copy.
    fn waits(changes: &Changes) -> bool {
        changes.reached(Duration::from_secs(3_600)).now_or_never().is_none()
    }

    #[tokio::test]
    async fn a_new_copy_is_waited_for_before_it_confirms_its_first_round() {
        let dir = tempfile::tempdir().unwrap();
        let changes = Changes::new(dir.path());
        changes.after(changes.begin(), 0).unwrap();
        changes.add(committed(&[(1, 1)]));
        assert!(waits(&changes));
        assert!(waits(&Changes::new(dir.path())), "also after a start");
    }

    #[tokio::test]
    async fn a_copy_that_was_away_is_waited_for_from_its_first_poll() {
        let dir = tempfile::tempdir().unwrap();
        let long_ago = now_ms() - 2 * SILENT_MS;
        note_time(&dir.path().join(NOTE), long_ago).unwrap();
        let changes = Changes::new(dir.path());
        assert!(waits(&changes), "the desk was down, not the copy");
        changes.state().heard_ms = long_ago;
        assert!(!waits(&changes));
        changes.after(changes.begin(), 0).unwrap();
        assert!(waits(&changes));
    }
}
