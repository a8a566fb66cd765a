//! A record of the latest durable, verified backups. The second place (the copy of arrivals on another disk) may drop arrivals older than those
//! backups.

use std::fs::File;
use std::io::{ErrorKind, Write};
use std::path::Path;

use serde::{Deserialize, Serialize};

/// Name of the file in the data folder.
const FILE_NAME: &str = "backups.json";

/// A confirmed backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// Last archive row in the backup.
    pub row: u64,
    /// When it was confirmed, milliseconds since 1970-01-01T00:00:00Z.
    pub time_ms: i64,
}

/// The last two backups. If the newest is unreadable, the previous backup is still usable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marks {
    /// The newest.
    pub last: Option<Mark>,
    /// The one before.
    pub before: Option<Mark>,
}

impl Marks {
    /// Reads a folder's marks. A missing or unreadable file gives no marks, so more arrivals are kept.
    #[must_use]
    pub fn read(dir: &Path) -> Self {
        let path = dir.join(FILE_NAME);
        let read = match std::fs::read(&path) {
            Ok(bytes) => serde_json::from_slice(&bytes).map_err(std::io::Error::from),
            Err(error) if error.kind() == ErrorKind::NotFound => return Self::default(),
            Err(error) => Err(error),
        };
        read.unwrap_or_else(|error| {
            tracing::warn!(path = %path.display(), %error, "the list of backups can't be read: arrivals are kept longer");
            Self::default()
        })
    }

    /// Notes a backup, durably.
    ///
    /// # Errors
    /// Error of the system.
    pub fn note(dir: &Path, mark: Mark) -> std::io::Result<Self> {
        let known = Self::read(dir);
        // A repeat, or a backup that was taken before the last one: it moves nothing on.
        let marks = match known.last {
            Some(last) if last.row >= mark.row => Self { last: Some(Mark { row: last.row, ..mark }), ..known },
            last => Self { last: Some(mark), before: last },
        };
        let (path, partial) = (dir.join(FILE_NAME), dir.join("backups.partial"));
        let mut file = File::create(&partial)?;
        file.write_all(&serde_json::to_vec(&marks)?)?;
        file.sync_all()?;
        std::fs::rename(&partial, &path)?;
        File::open(dir)?.sync_all()?;
        Ok(marks)
    }

    /// Arrivals up to this row may be removed.
    #[must_use]
    pub fn covered(&self) -> u64 {
        self.before.map_or(0, |mark| mark.row)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_backup_before_the_last_holds_may_go() {
        let dir = tempfile::tempdir().unwrap();
        let mut covered = Vec::new();
        for row in [10, 10, 25, 20, 40] {
            Marks::note(dir.path(), Mark { row, time_ms: 1 }).unwrap();
            covered.push(Marks::read(dir.path()).covered());
        }
        assert_eq!(covered, [0, 0, 10, 10, 25]);
        std::fs::write(dir.path().join(FILE_NAME), b"{").unwrap();
        assert_eq!(Marks::read(dir.path()).covered(), 0);
    }
}
