//! The recovery key, which encrypts backups and copies of the restore log: its making, its places on the machine, and whether an owner has it.
//!
//! | file | content |
//! |---|---|
//! | `recovery/key` in the business's folder | the key; then, until an owner has typed it back, the time since which it is in use |
//! | `recovery/ID` | an earlier key of the folder |
//! | `~/.local/state/stockmesh/recovery/ID` | a spare of each, which outlasts the folder |
//!
//! No backup holds these folders, not even one of an earlier release, and every release takes such a file as `--passphrase-file`.
//! Must not know: what the key encrypts.

use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use kit::keys::hex;
use ring::digest::{SHA256, digest};
use ring::hmac;
use serde::{Deserialize, Serialize};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use super::policy::Outcome;
use super::{names, nightly};
use crate::folder::{self, Folder, RECOVERY};
use crate::launcher::fault;

/// Crockford's base 32, which has no letters that handwriting confuses.
const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
/// Characters of a key: 150 bits.
const LENGTH: usize = 30;

/// It is a secret, so it has no `Debug`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RecoveryKey {
    /// As people see it, and as the cipher takes it.
    pub text: String,
    /// Time from which backups need this key; `None`: an owner has typed it back.
    pub unconfirmed_since_ms: Option<i64>,
}

fn grouped(characters: &[u8]) -> String {
    characters.chunks(5).map(String::from_utf8_lossy).collect::<Vec<_>>().join("-")
}

fn spelled(random: &[u8]) -> String {
    grouped(&Vec::from_iter(random[..LENGTH].iter().map(|byte| ALPHABET[usize::from(byte % 32)])))
}

fn spares() -> Option<PathBuf> {
    let named = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from).filter(|dir| dir.is_absolute());
    Some(named.or_else(|| Some(std::env::home_dir()?.join(".local/state")))?.join("stockmesh").join(RECOVERY))
}

/// The keys in a folder of keys, the newest first.
fn all_in(dir: &Path) -> Vec<RecoveryKey> {
    let mut files: Vec<PathBuf> = names(dir).unwrap_or_default().iter().map(|name| dir.join(name)).collect();
    files.sort_by_cached_key(|file| file.metadata().and_then(|about| about.modified()).ok());
    files.iter().rev().filter_map(|file| RecoveryKey::parse(&std::fs::read_to_string(file).ok()?)).collect()
}

/// Keeps two processes from each making a key.
fn lock(folder: &Folder) -> anyhow::Result<File> {
    let dir = folder.root().join(RECOVERY);
    folder::make_private(&dir)?;
    let file = File::create(dir.join("lock"))?;
    file.lock()?;
    Ok(file)
}

impl RecoveryKey {
    /// A key as a person gives it, in any case and grouping.
    pub(super) fn typed(text: &str) -> Option<Self> {
        let text = text.to_uppercase().replace('O', "0").replace(['I', 'L'], "1");
        let characters: Vec<u8> = text.bytes().filter(|byte| *byte != b'-' && !byte.is_ascii_whitespace()).collect();
        let is_key = characters.len() == LENGTH && characters.iter().all(|byte| ALPHABET.contains(byte));
        is_key.then(|| Self { text: grouped(&characters), unconfirmed_since_ms: None })
    }

    fn parse(content: &str) -> Option<Self> {
        let (text, since) = content.split_once('\n').unwrap_or((content, ""));
        Some(Self { unconfirmed_since_ms: since.trim().parse().ok(), ..Self::typed(text)? })
    }

    fn write_into(&self, dir: &Path, name: &str) -> anyhow::Result<()> {
        let since = self.unconfirmed_since_ms.map(|since_ms| format!("{since_ms}\n")).unwrap_or_default();
        folder::write(&dir.join(name), &format!("{}\n{since}", self.text))
    }

    fn id(&self) -> String {
        hex(&digest(&SHA256, self.text.as_bytes()).as_ref()[..8])
    }

    /// A user without a home still has the folder's key, and the owner's.
    fn keep_spare(&self) {
        let _ = spares().map(|dir| self.write_into(&dir, &self.id()));
    }

    pub(super) fn file(folder: &Folder) -> PathBuf {
        folder.root().join(RECOVERY).join("key")
    }

    pub(crate) fn read(folder: &Folder) -> anyhow::Result<Option<Self>> {
        let file = Self::file(folder);
        let damaged =
            || format!("{} is damaged: write the recovery key into it, or delete it for a new one", file.display());
        folder::read(&file)?.map(|content| Self::parse(&content).with_context(damaged)).transpose()
    }

    pub(super) fn save(&self, folder: &Folder) -> anyhow::Result<()> {
        self.keep_spare();
        self.write_into(&folder.root().join(RECOVERY), "key")
    }

    /// The folder's key, which is made if there is none.
    pub(crate) fn of(folder: &Folder) -> anyhow::Result<Self> {
        let _alone = lock(folder)?;
        if let Some(key) = Self::read(folder)? {
            return Ok(key);
        }
        let key = Self { text: spelled(&rand::random::<[u8; 32]>()), unconfirmed_since_ms: Some(now_ms()) };
        key.save(folder).map(|()| key)
    }

    /// The key of a site on another machine. Whoever takes that machine can't open the main one's backups with it.
    pub(crate) fn for_site(&self, site: &str) -> Self {
        let derived = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, self.text.as_bytes()), site.as_bytes());
        Self { text: spelled(derived.as_ref()), unconfirmed_since_ms: self.unconfirmed_since_ms }
    }

    /// Makes this the key of a joined machine. One that the machine made while it was alone stays for its backups.
    pub(crate) fn install(mut self, folder: &Folder) -> anyhow::Result<()> {
        let _alone = lock(folder)?;
        let old = Self::read(folder).ok().flatten();
        let since_ms = old.as_ref().and_then(|old| old.unconfirmed_since_ms).unwrap_or_else(now_ms);
        self.unconfirmed_since_ms = self.unconfirmed_since_ms.and(Some(since_ms));
        match old {
            Some(old) if old == self => return Ok(()),
            Some(old) if old.text != self.text => {
                old.write_into(&folder.root().join(RECOVERY), &old.id())?;
                self.save(folder)?;
                if Outcome::read(folder).good_ms > 0 {
                    nightly::request(folder)?;
                }
            }
            _ => self.save(folder)?,
        }
        Ok(())
    }

    /// The keys of these business folders, and then this user's spares.
    pub(super) fn on_this_machine(roots: &[PathBuf]) -> Vec<Self> {
        roots.iter().map(|root| root.join(RECOVERY)).chain(spares()).flat_map(|dir| all_in(&dir)).collect()
    }
}

/// Runs at each start of the main machine, whose folder may have come from another machine or user.
pub(crate) fn prepare(folder: &Folder) -> anyhow::Result<()> {
    RecoveryKey::of(folder).map(|key| key.keep_spare())
}

/// Notes that an owner has the key, if they typed it right.
pub(crate) fn confirm(folder: &Folder, typed: &str) -> Result<(), Reject> {
    let own = RecoveryKey::of(folder).map_err(|error| fault(&error))?;
    let wrong =
        || Reject::new(Reason::InvalidValue, "this is not the recovery key: show it again, and check your copy");
    let typed = RecoveryKey::typed(typed).filter(|typed| typed.text == own.text).ok_or_else(|| wrong().field("key"))?;
    typed.save(folder).map_err(|error| fault(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "01234-56789-ABCDE-FGHJK-MNPQR-STVWX";

    #[test]
    fn a_key_is_taken_as_people_copy_it() {
        let read = |text: &str| RecoveryKey::typed(text).map(|key| key.text);
        assert_eq!(spelled(&Vec::from_iter(0..32)), KEY);
        assert_eq!(read(" ol234 56789abcde-fghjk-mnpqr-stvwx ").as_deref(), Some(KEY));
        assert_eq!([read(&KEY[1..]), read(&KEY.replace('X', "?")), read("")], [None, None, None]);
    }

    #[test]
    fn each_site_has_a_key_of_its_own_that_follows_from_the_businesss() {
        let key = RecoveryKey::parse(&format!("{KEY}\n7\n")).unwrap();
        let [york, again, bath] = ["york", "york", "bath"].map(|site| key.for_site(site));
        assert!(york == again && york.text != bath.text && york.text != key.text);
        assert_eq!(york.unconfirmed_since_ms, Some(7));
    }
}
