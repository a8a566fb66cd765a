//! Position of the state in the log. No part of it ever decreases.

use sha2::{Digest, Sha256};
use stockmesh_types::{Incarnation, LogTime};

use crate::codec::{Reader, Saved, Writer, Wrong};
use crate::fault::Fault;

/// The state's position in the log.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Position {
    feature_level: u32,
    applied_index: u64,
    log_time: LogTime,
    digest: [u8; 32],
}

impl Position {
    /// Highest feature level that a logged entry named.
    pub fn feature_level(&self) -> u32 {
        self.feature_level
    }

    pub fn applied_index(&self) -> u64 {
        self.applied_index
    }

    pub fn log_time(&self) -> LogTime {
        self.log_time
    }

    pub fn digest(&self) -> [u8; 32] {
        self.digest
    }

    /// Advances to a log index.
    ///
    /// # Errors
    /// [`Fault::OutOfOrder`] when the index was applied before.
    pub fn pass(&mut self, index: u64) -> Result<(), Fault> {
        if index <= self.applied_index {
            return Err(Fault::OutOfOrder { expected: self.applied_index + 1, got: index });
        }
        self.applied_index = index;
        Ok(())
    }

    pub fn raise_feature_level(&mut self, level: u32) {
        self.feature_level = self.feature_level.max(level);
    }

    /// Takes the stamp of an entry, or of a new incarnation of the group.
    pub fn stamp(&mut self, stamp: LogTime) {
        self.log_time = self.log_time.max(stamp);
    }

    /// Stores the digest once an entry is fully applied.
    pub fn seal(&mut self, digest: [u8; 32]) {
        self.digest = digest;
    }

    /// Begins the group's next incarnation, one index further.
    pub fn begin_life(&mut self, incarnation: Incarnation, stamp: LogTime) {
        self.stamp(stamp);
        self.applied_index += 1;
        let mut hasher = Sha256::new();
        hasher.update(self.digest);
        hasher.update(b"reborn");
        hasher.update(incarnation.0.to_be_bytes());
        hasher.update(self.log_time.0.to_be_bytes());
        self.digest = hasher.finalize().into();
    }
}

impl Saved for Position {
    fn write(&self, to: &mut Writer) {
        let Self { feature_level, applied_index, log_time, digest } = self;
        to.u32(*feature_level);
        to.u64(*applied_index);
        to.i64(log_time.0);
        to.array(digest);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        Ok(Self {
            feature_level: from.u32()?,
            applied_index: from.u64()?,
            log_time: LogTime(from.i64()?),
            digest: from.array()?,
        })
    }
}
