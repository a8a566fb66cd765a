//! The disk work of a scrub, in short steps. The driver says when they run.

use std::sync::Arc;

use prost::Message;
use stockmesh_coordinator_core::required_feature_level;
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::raft::v1::{EraseNotes, command};
use stockmesh_service::notes::PREFIX;
use stockmesh_types::exception::REOPENED;

use crate::fault::Fault;
use crate::machine::{Machine, SharedState};
use crate::outbox::{Erasure, Outbox, reads_again};
use crate::storage::log::DiskLog;
use crate::storage::snapshots::{Place, Snapshots};
use crate::taking::{Pace, Spread};

pub(crate) struct ScrubJob {
    state: SharedState,
    outbox: Arc<Outbox>,
    log: DiskLog,
    snapshots: Snapshots,
    /// Until the first step: the index up to which the log is compacted.
    compacted: Option<u64>,
    feeds: Option<Erasure>,
}

impl ScrubJob {
    pub(crate) fn new(machine: &Machine, log: &DiskLog, snapshots: &Snapshots, compacted: u64) -> Self {
        let (state, outbox) = (machine.state(), machine.outbox().clone());
        Self { state, outbox, log: log.clone(), snapshots: snapshots.clone(), compacted: Some(compacted), feeds: None }
    }

    /// Returns whether it was the last step. No snapshot or purge may run meanwhile.
    pub(crate) fn step(&mut self) -> Result<bool, Fault> {
        let pieces = self.snapshots.pieces();
        if let Some(index) = self.compacted.take() {
            self.outbox.close_segments()?;
            // First the log: until its compaction is durable, a start may need an older snapshot.
            self.log.scrub()?;
            self.snapshots.remove_before(Place { index, term: 0 })?;
            pieces.retire_packs();
            let retained = {
                let state = self.state.read();
                // Below this level a reader or a replica may be of a release that knows no seals.
                let may_seal =
                    state.feature_level() >= required_feature_level(&command::Kind::EraseNotes(EraseNotes::default()));
                state.feed_heads().filter(|one| may_seal && reads_again(&one.feed.destination)).collect()
            };
            self.feeds = Some(self.outbox.begin_erasure(retained)?);
        }
        if let Some(feeds) = &mut self.feeds
            && !feeds.step(&|body| without_erased_words(body, &self.state))?
        {
            return Ok(false);
        }
        self.feeds = None;
        let mut pace = Pace::new(pieces, Some(Spread::default()));
        Ok(pieces.empty_retired(&mut || pace.pause())?)
    }
}

/// An entry without the words that its exception or hold no longer has; `None`: it has none. An evicted exception has none left, and no
/// erasure would find it.
fn without_erased_words(body: &[u8], state: &SharedState) -> Option<Vec<u8>> {
    let known = |id: &str| id.parse().ok().and_then(|number| state.read().exception(number)).unwrap_or_default();
    let mut body = EntryBody::decode(body).ok()?;
    let erased = match body.fact.as_mut()? {
        Fact::ExceptionResolved(fact) if known(&fact.exception_id).resolution.is_empty() => {
            std::mem::take(&mut fact.resolution)
        }
        Fact::ExceptionRaised(fact) if !known(&fact.exception_id).description.contains(REOPENED) => {
            let first = fact.description.find(REOPENED)?;
            fact.description.split_off(first)
        }
        // Only the note goes, because a restored group takes its holds from finance's copy.
        Fact::OrderHeld(fact) => {
            let hold = fact.hold.as_mut()?;
            if state.read().hold_note(&fact.order_id, hold.reason) == Some(hold.note.as_str()) {
                return None;
            }
            std::mem::take(&mut hold.note)
        }
        _ => return None,
    };
    let is_typed = |text: &str| !text.is_empty() && !text.starts_with(PREFIX);
    erased.split(REOPENED).any(is_typed).then(|| body.encode_to_vec())
}
