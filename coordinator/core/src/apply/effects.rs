//! Bytes that a command adds to the state's digest. Replicas that applied the same log add the same bytes.
//!
//! Tables record their own writes for the digest, and each command's answer is added. From feature level 4 on, handlers add nothing. At levels up to
//! 3, handlers still add their own bytes, because the group's digests must match those of its older replicas.

use sha2::{Digest, Sha256};
use stockmesh_types::Reject;

use super::Answer;
use crate::codec::{Integers, Writer};
use crate::emissions::Emissions;

/// First feature level at which answers go into the digest. Below it, handlers choose the bytes.
const NOTES_ANSWERS: u32 = 4;

/// Collects digest bytes, one command at a time.
pub(crate) struct Effects {
    bytes: Writer,
    notes_answers: bool,
}

impl Effects {
    /// For the commands of an entry in a group of this feature level.
    pub(super) fn new(feature_level: u32) -> Self {
        let notes_answers = feature_level >= NOTES_ANSWERS;
        let integers = if notes_answers { Integers::Short } else { Integers::Fixed };
        Self { bytes: Writer::new(integers, Vec::with_capacity(1_024)), notes_answers }
    }

    /// Records a write to a table.
    pub(crate) fn note(&mut self, bytes: &[u8]) {
        self.bytes.array(bytes);
    }

    /// Records a number that was written to a table.
    pub(crate) fn note_number(&mut self, number: i64) {
        self.bytes.i64(number);
    }

    /// Adds bytes that handlers of feature level 3 chose themselves. New handlers don't call it.
    pub(crate) fn until_level_4(&mut self, bytes: &[u8]) {
        if !self.notes_answers {
            self.bytes.array(bytes);
        }
    }

    pub(super) fn answer(&mut self, answer: &Answer) {
        if self.notes_answers {
            answer.write(&mut self.bytes);
        }
    }

    /// Ends a command: its bytes go into the digest.
    pub(super) fn end(&mut self, outcome: &Result<Answer, Reject>, digest: &mut Sha256) {
        let number = outcome.as_ref().err().map_or(0, |reject| reject.reason.number());
        self.bytes.u32(number);
        digest.update(&self.bytes.bytes);
        self.bytes.bytes.clear();
    }

    /// Ends a log entry. The head of a feed covers all of the feed's entries, because their hashes are chained.
    pub(super) fn end_entry(&self, emitted: &Emissions, digest: &mut Sha256) {
        if self.notes_answers {
            emitted.heads().for_each(|head| digest.update(head.hash.0));
        }
    }
}
