//! Reads what the [recorder](super::recorder) wrote: rebuilds the desk's file, and tells whether the log is ahead of a file.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::Origin;
use super::files::{self, WHOLE};
use crate::config::Config;
use crate::keys::Keys;
use crate::standby::{End, Rounds};
use crate::store::{Connection, StoreError, open_reader, params};

/// Name of the folder.
pub const PAGES: &str = "desk-pages";
/// Ending of a base.
pub const BASE: &str = "base";
/// Ending of the mark of a generation that no earlier base fits.
pub const FIRST: &str = "first";
pub(super) const ROUNDS: &str = "rounds";

/// Orders the states of a desk: by the last restore, then by take-overs, actions and facts.
pub type Position = [i64; 4];

pub(super) fn position(connection: &Connection) -> Result<Position, StoreError> {
    let sql = "SELECT coalesce((SELECT restored_ms FROM restore_state), 0) AS restored_ms, \
               (SELECT count(*) FROM take_over) AS take_overs, coalesce((SELECT max(number) FROM action), 0) AS actions, \
               coalesce((SELECT max(id) FROM fact), 0) AS facts";
    let position = connection.optional_with(sql, params![], |row| {
        Ok([row.get("restored_ms")?, row.get("take_overs")?, row.get("actions")?, row.get("facts")?])
    });
    position.map(Option::unwrap_or_default)
}

/// The position of a backup. One from before the restore log has the lowest.
#[must_use]
pub fn position_of(file: &Path) -> Position {
    open_reader(file).and_then(|file| position(&file)).unwrap_or_default()
}

/// Whether a file has an earlier state of the desk than another.
#[must_use]
pub fn is_earlier(one: &Path, other: &Path) -> bool {
    let acted_ms = |file: &Path| {
        let sql = "SELECT coalesce(max(time_ms), 0) FROM action";
        open_reader(file).and_then(|file| file.one::<i64, _>(sql, params![])).unwrap_or(0)
    };
    let (first, second) = (position_of(one), position_of(other));
    // After a restore, such as a rehearsal, both may have gone on.
    if first[0] == second[0] { first < second } else { acted_ms(one) < acted_ms(other) }
}

/// The desk's last commit. Copies of the log leave it out, so they never count as whole.
#[derive(Serialize, Deserialize)]
pub(super) struct Note {
    /// The machine's boot, which unsynced rounds don't outlast; empty: all are synced.
    pub boot: String,
    pub run: u64,
    pub number: u64,
    pub position: Position,
    /// The [`stamp`] of the desk's file at a clean stop, when it had just what the log has; empty: there was none.
    #[serde(default)]
    pub stopped: String,
}

/// Changes with every write to a file.
pub(super) fn stamp(about: &fs::Metadata) -> String {
    format!("{} {} {}.{}", about.ino(), about.len(), about.ctime(), about.ctime_nsec())
}

pub(super) fn note(dir: &Path) -> Option<Note> {
    serde_json::from_slice(&fs::read(dir.join(WHOLE)).ok()?).ok()
}

pub(super) fn boot() -> String {
    fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_else(|_| std::process::id().to_string())
}

pub(super) fn path_of(dir: &Path, generation: u64, ending: &str) -> PathBuf {
    dir.join(format!("{generation:014}.{ending}"))
}

/// The generations that have any file, oldest first.
pub(super) fn generations(dir: &Path) -> io::Result<BTreeSet<u64>> {
    let mut all = BTreeSet::new();
    for file in fs::read_dir(dir)? {
        all.extend(file?.file_name().to_string_lossy().split_once('.').and_then(|(name, _)| name.parse::<u64>().ok()));
    }
    Ok(all)
}

/// The newest base that its rounds make consistent, these rounds, and the end of the last.
fn newest(dir: &Path, keys: &Keys) -> io::Result<Option<(Vec<Rounds>, End)>> {
    let open = |generation: u64, ending: &str| {
        let path = path_of(dir, generation, ending);
        path.exists().then(|| Rounds::open(&path, keys)).transpose()
    };
    let (all, mut is_damaged) = (generations(dir)?, false);
    for generation in all.iter().rev() {
        let Some(base) = open(*generation, BASE)? else { continue };
        is_damaged |= base.is_damaged;
        let Some((_, needed)) = base.ends else { continue };
        let (mut files, mut last) = (vec![base], None::<End>);
        for later in all.range(*generation..) {
            // A roll that failed leaves a file without rounds.
            let Some(rounds) = open(*later, ROUNDS)? else { continue };
            let Some((first, end)) = rounds.ends else { continue };
            if first.run != needed.run || last.map_or(later != generation, |last| first.number != last.number + 1) {
                break;
            }
            files.push(rounds);
            last = Some(end);
        }
        if let Some(last) = last.filter(|last| last.number >= needed.number) {
            return Ok(Some((files, last)));
        }
    }
    if is_damaged { Err(io::Error::other("it is damaged, or of a desk with another customer_key")) } else { Ok(None) }
}

/// Writes the newest state that the log has to `target`; `None`: it has none.
pub(crate) fn rebuild(config: &Config, target: &Path) -> io::Result<Option<Origin>> {
    let (dir, key) = (config.restore_pages(), config.key_file());
    if !dir.exists() {
        return Ok(None);
    }
    // Opening a missing key would make a new one.
    if !key.exists() {
        return Err(io::Error::other(format!("its key {} is missing", key.display())));
    }
    let Some((files, last)) = newest(&dir, &Keys::open(&key).map_err(io::Error::other)?)? else { return Ok(None) };
    let target = File::create(target)?;
    files.iter().try_for_each(|rounds| rounds.apply(&target))?;
    let is_whole = note(&dir).is_some_and(|note| {
        note.run == last.run && note.number <= last.number && (note.boot.is_empty() || note.boot == boot())
    });
    Ok(Some(if is_whole { Origin::WholeLog } else { Origin::Until(last.time_ms) }))
}

/// Deletes the pages of a desk that now lives elsewhere: they would only grow stale, and no erasure would reach them.
pub(crate) fn discard(dir: &Path) -> io::Result<()> {
    if dir.exists() { fs::remove_dir_all(dir) } else { Ok(()) }
}

/// Refuses a file that is behind the log, unless a restore has chosen it. Its first base would replace the later work.
pub(crate) fn require_newest(connection: &Connection, config: &Config) -> Result<(), StoreError> {
    let (dir, own) = (config.restore_pages(), position(connection)?);
    if files::origin(&config.data_dir).is_some() || note(&dir).is_none_or(|note| note.position <= own) {
        return Ok(());
    }
    Err(StoreError::Unusable(format!(
        "the restore log has later work than the desk's file in {}. Move that file away, and restore any backup with \
         `--config`. To give that work up instead, move {} away",
        config.data_dir.display(),
        dir.display()
    )))
}
