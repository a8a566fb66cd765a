//! The replica's part of the [restore log](stockmesh_service::restore_log): each applied entry, with the state before and after it.
//!
//! Each entry is encrypted with a key from the digest of the state before it, and no digest reveals an earlier one. So a backup opens exactly the
//! entries after it, and a scrub, which deletes the earlier states, makes erased words unreadable. Overwriting them would change later digests.
//!
//! Replicas of one machine share the setting's folder, and a restore reads them all: the one that answered may be ahead of the others.
//! Must not know: the content of entries.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use sha2::{Digest, Sha256};
use stockmesh_coordinator_core::State;
use stockmesh_service::restore_log::{self, Record, RestoreLog};

use crate::fault::Fault;
use crate::outbox::Outbox;
use crate::storage::StorageFault;

const PREFIX: &str = "coordinator-";

/// Identifies a state.
#[derive(Clone, Copy)]
pub(crate) struct Position {
    index: u64,
    digest: [u8; 32],
    has_group: bool,
}

impl Position {
    pub(crate) fn of(state: &State) -> Self {
        Self { index: state.applied_index(), digest: state.digest(), has_group: state.group().is_some() }
    }

    fn derive(&self, purpose: &str) -> [u8; 32] {
        Sha256::new().chain_update(purpose).chain_update(self.digest).finalize().into()
    }

    /// As a record names it: the index, big-endian, and a hash of the digest.
    fn name(&self) -> Vec<u8> {
        match self.index {
            0 => Vec::new(),
            index => [index.to_be_bytes().as_slice(), &self.derive("name")].concat(),
        }
    }

    /// The key of the next entry. Its nonce comes from the name of the state after it, because two histories may part here.
    fn cipher(&self, after: &[u8]) -> (LessSafeKey, Nonce) {
        let key = UnboundKey::new(&AES_256_GCM, &self.derive("key")).expect("the key has 32 bytes");
        (LessSafeKey::new(key), Nonce::assume_unique_for_key(after.last_chunk().copied().unwrap_or([0; NONCE_LEN])))
    }

    /// `None`: the body does not follow this state.
    fn decrypt(&self, after: &[u8], body: &[u8]) -> Option<Vec<u8>> {
        let ((key, nonce), mut entry) = (self.cipher(after), body.to_vec());
        let length = key.open_in_place(nonce, Aad::empty(), &mut entry).ok()?.len();
        entry.truncate(length);
        Some(entry)
    }
}

/// An applied entry.
pub(crate) struct Change {
    pub time_ms: i64,
    pub before: Position,
    pub after: Position,
    pub entry: Bytes,
}

impl Change {
    fn encrypt(&self) -> Record {
        let (after, mut body) = (self.after.name(), Vec::with_capacity(self.entry.len() + AES_256_GCM.tag_len()));
        // No backup is older than its group, and the group's first entry has the seed of all later keys.
        if self.before.has_group {
            let (key, nonce) = self.before.cipher(&after);
            body.extend_from_slice(&self.entry);
            key.seal_in_place_append_tag(nonce, Aad::empty(), &mut body).expect("an entry is far below 64 GiB");
        }
        Record { time_ms: self.time_ms, before: self.before.name(), after, body: body.into() }
    }
}

fn index_of(position: &[u8]) -> u64 {
    position.first_chunk().map_or(0, |index| u64::from_be_bytes(*index))
}

/// Writes applied entries.
pub struct EntryLog {
    log: RestoreLog,
    /// A start applies the entries after the snapshot again. The log has those up to this index.
    known_index: u64,
}

impl EntryLog {
    /// Opens a replica's folder below `root`. Its Raft log ends at `last_index`.
    ///
    /// # Errors
    /// I/O.
    pub fn open(root: &Path, replica_id: u64, last_index: u64) -> Result<Self, StorageFault> {
        let dir = root.join(format!("{PREFIX}{replica_id}"));
        let (log, end) = RestoreLog::open(&dir).map_err(StorageFault::io("could not read", &dir))?;
        // A log that ends later is of another history.
        Ok(Self { log, known_index: index_of(&end).min(last_index) })
    }

    pub(crate) fn append(&self, changes: &[Change]) {
        let new = changes.iter().filter(|change| change.after.index > self.known_index);
        self.log.append(&new.map(Change::encrypt).collect::<Vec<_>>());
    }
}

/// Applies the entries that follow a backup's state, and passes their facts to `outbox`. Returns whether later entries were left, behind a gap.
pub(crate) fn replay(root: &Path, state: &mut State, outbox: &Outbox) -> Result<bool, Fault> {
    let unread = || StorageFault::io("could not read", root);
    let mut dirs: Vec<PathBuf> = Vec::new();
    for entry in root.exists().then(|| root.read_dir()).transpose().map_err(unread())?.into_iter().flatten() {
        let entry = entry.map_err(unread())?;
        dirs.extend(entry.file_name().to_string_lossy().starts_with(PREFIX).then(|| entry.path()));
    }
    // One replica's log may bridge another's gap.
    loop {
        let (begun, mut last) = (state.applied_index(), (0, 0));
        for dir in &dirs {
            for records in restore_log::read(dir).map_err(unread())? {
                for Record { time_ms, before, after, body } in records.map_err(unread())? {
                    last = last.max((time_ms, index_of(&after)));
                    let position = Position::of(state);
                    if before == position.name()
                        && let Some(entry) = position.decrypt(&after, &body)
                    {
                        outbox.take_applied(&state.apply_logged(index_of(&after), &entry)?.emitted)?;
                        if after != Position::of(state).name() {
                            return Err(Fault::NotRestorable(format!(
                                "entry {} in {} has another outcome than it had: use the release that wrote it, or move that folder away",
                                index_of(&after),
                                dir.display()
                            )));
                        }
                    }
                }
            }
        }
        let is_behind = (state.log_time().0, state.applied_index()) < last;
        if !is_behind || state.applied_index() == begun {
            return Ok(is_behind);
        }
    }
}
