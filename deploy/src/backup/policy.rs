//! The operator's file `settings/backup.toml`, the rules of schedule and retention, and the outcome of the last backup.
//!
//! Must not know: how a backup is taken.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use kit::keys::hex;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use stockmesh_service::time_zones;
use stockmesh_types::{DAY_MS, HOUR_MS};

use super::commands::first_line;
use super::key::RecoveryKey;
use super::services::Services;
use super::{names, remove, stamp};
use crate::folder::{self, Folder};

pub(super) const OUTCOME: &str = "backups.json";
pub(super) const ENDING: &str = ".backup";
/// Backups that are kept even if they share a day.
const NEWEST: usize = 3;

#[derive(Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Policy {
    pub nightly: bool,
    /// Hour of the day, in the business's time zone.
    pub hour: u8,
    pub keep_days: u16,
    /// Relative paths begin in the business's folder.
    folder: Option<PathBuf>,
    /// Takes the place of the recovery key.
    pub passphrase_file: Option<PathBuf>,
}

impl Default for Policy {
    fn default() -> Self {
        Self { nightly: true, hour: 3, keep_days: 14, folder: None, passphrase_file: None }
    }
}

impl Policy {
    pub(super) fn read(folder: &Folder) -> anyhow::Result<Self> {
        let file = folder.overrides().join("backup.toml");
        let text = folder::read(&file)?.unwrap_or_default();
        let mut policy: Self = toml::from_str(&text).with_context(|| file.display().to_string())?;
        ensure!(policy.hour < 24, "{}: hour must be from 0 to 23", file.display());
        ensure!(policy.keep_days > 0, "{}: keep_days must be at least 1", file.display());
        policy.passphrase_file = policy.passphrase_file.map(|path| folder.root().join(path));
        Ok(policy)
    }

    pub(super) fn dir(&self, folder: &Folder) -> PathBuf {
        folder.root().join(self.folder.as_deref().unwrap_or("backups".as_ref()))
    }

    /// The passphrase of what goes into the backup folder.
    pub(super) fn secret(&self, folder: &Folder) -> anyhow::Result<String> {
        self.passphrase_file.as_deref().map_or_else(|| Ok(RecoveryKey::of(folder)?.text), first_line)
    }

    pub(super) fn has_own_folder(&self) -> bool {
        self.folder.is_some()
    }

    /// The folder for a new backup. The operator's is never created: its disk may not be mounted.
    pub(super) fn ready_dir(&self, folder: &Folder) -> anyhow::Result<PathBuf> {
        let dir = self.dir(folder);
        if self.folder.is_none() {
            folder::make_private(&dir)?;
        }
        ensure!(dir.is_dir(), "the folder {} is missing: mount its disk, or create it", dir.display());
        Ok(dir)
    }

    pub(super) fn is_on_same_disk(&self, folder: &Folder) -> bool {
        match (self.dir(folder).metadata(), folder.root().metadata()) {
            (Ok(backups), Ok(business)) => backups.dev() == business.dev(),
            _ => self.folder.is_none(),
        }
    }

    /// The latest time at which a backup fell due. An unknown zone is UTC.
    pub(super) fn last_due_ms(&self, time_zone: &str, now_ms: i64) -> i64 {
        let offsets = time_zones::offsets(time_zone, now_ms).unwrap_or_default();
        let today = now_ms.div_euclid(DAY_MS) * DAY_MS + i64::from(self.hour) * HOUR_MS;
        let moments = (-2..=1).map(|days| time_zones::moment_of(today + days * DAY_MS, &offsets));
        moments.filter(|moment| *moment <= now_ms).max().unwrap_or_default()
    }

    /// Deletes this machine's expired backups, and the remains of interrupted ones.
    pub(super) fn prune(&self, folder: &Folder, prefix: &str, key: &RecoveryKey) -> anyhow::Result<()> {
        let dir = self.dir(folder);
        expired(&names(&dir)?, prefix, self.keep_days, key).into_iter().try_for_each(|name| remove(&dir.join(name)))
    }
}

/// Start of the names of a machine's backups. Machines and businesses that share a folder don't prune each other's.
pub(super) fn prefix(services: &Services) -> anyhow::Result<String> {
    let authority = std::fs::read(services.folder.certificates().join("ca.pem"))?;
    let machine = services.processes.first().filter(|_| !services.is_main()).map_or("main", |first| &first.name);
    Ok(prefix_of(&authority, machine))
}

pub(super) fn main_prefix(folder: &Folder) -> anyhow::Result<String> {
    Ok(prefix_of(&std::fs::read(folder.certificates().join("ca.pem"))?, "main"))
}

pub(super) fn prefix_of(authority: &[u8], machine: &str) -> String {
    format!("stockmesh-{}-{machine}-", hex(&digest(&SHA256, authority).as_ref()[..4]))
}

/// Keeps the newest backups, and the last of each of the latest days that have one. So a long outage expires nothing.
/// While no owner has the key, the last backup from before it stays too.
pub(super) fn expired<'a>(sorted: &'a [String], prefix: &str, keep_days: u16, key: &RecoveryKey) -> Vec<&'a str> {
    let mut key_made = key.unconfirmed_since_ms.map(stamp);
    let (mut days, mut count, mut expired) = (BTreeSet::new(), 0, Vec::new());
    for name in sorted.iter().rev() {
        let Some((stamp, ending)) = name.strip_prefix(prefix).and_then(|rest| rest.split_at_checked(15)) else {
            continue;
        };
        if !stamp.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-') {
            continue;
        }
        if ending == ENDING {
            count += 1;
            let is_kept_day = days.insert(&stamp[..8]) && days.len() <= usize::from(keep_days);
            let is_last_without_key = key_made.take_if(|made| stamp < made.as_str()).is_some();
            if !is_kept_day && !is_last_without_key && count > NEWEST {
                expired.push(name.as_str());
            }
        } else if ending.starts_with(ENDING) && ending.ends_with(".partial") {
            expired.push(name.as_str());
        }
    }
    expired
}

/// Outcome of the backups into the backup folder.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Outcome {
    /// First start of the business.
    pub since_ms: i64,
    pub good_ms: i64,
    pub file: String,
    pub bytes: u64,
    /// Start of the newest backup in the storage.
    pub stored_ms: i64,
    /// Empty: the last attempt succeeded.
    pub failure: String,
    pub failure_ms: i64,
}

impl Outcome {
    /// A damaged file counts as no backup ever, so the next one is due.
    pub(super) fn read(folder: &Folder) -> Self {
        let text = std::fs::read(folder.root().join(OUTCOME)).unwrap_or_default();
        serde_json::from_slice(&text).unwrap_or_default()
    }

    pub(super) fn save(&self, folder: &Folder) -> anyhow::Result<()> {
        folder::write(&folder.root().join(OUTCOME), &serde_json::to_string_pretty(self)?)
    }

    /// Time from which work is in no backup.
    pub(super) fn covered_ms(&self) -> i64 {
        self.good_ms.max(self.since_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retention_keeps_one_backup_a_day_and_spares_other_files() {
        let names = [
            "a-20260101-030000.backup",
            "a-20260301-030000.backup",
            "a-20260302-030000.backup",
            "a-20260302-090000.backup",
            "a-20260302-100000.backup",
            "a-20260302-110000.backup",
            "a-20260302-120000.backupXy12Zq.partial",
            "a-before-0.4.0-from-0.3.0.backup",
            "b-20250101-030000.backup",
        ]
        .map(str::to_owned);
        let key = |unconfirmed_since_ms| RecoveryKey { text: String::new(), unconfirmed_since_ms };
        assert_eq!(expired(&names, "a-", 2, &key(None)), [&names[6], &names[2], &names[0]]);

        let made_ms = "2026-03-02T04:00:00Z".parse::<jiff::Timestamp>().unwrap().as_millisecond();
        let until_typed_back = expired(&names, "a-", 1, &key(Some(made_ms)));
        assert_eq!(until_typed_back, [&names[6], &names[1], &names[0]], "the last backup before the key stays");
    }

    #[test]
    fn a_backup_falls_due_by_the_local_clock() {
        let ms = |text: &str| text.parse::<jiff::Timestamp>().unwrap().as_millisecond();
        for (zone, now, due) in [
            ("Europe/London", "2026-07-01T01:59:00Z", "2026-06-30T02:00:00Z"),
            ("Europe/London", "2026-07-01T02:00:00Z", "2026-07-01T02:00:00Z"),
            ("Pacific/Auckland", "2026-07-01T16:00:00Z", "2026-07-01T15:00:00Z"),
            ("America/Los_Angeles", "2026-07-01T01:00:00Z", "2026-06-30T10:00:00Z"),
            ("", "2026-07-01T12:00:00Z", "2026-07-01T03:00:00Z"),
        ] {
            assert_eq!(Policy::default().last_due_ms(zone, ms(now)), ms(due), "{zone} at {now}");
        }
    }
}
