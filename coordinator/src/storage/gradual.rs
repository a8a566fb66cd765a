//! Writes a large file in small synced parts. With one sync at the end, the log's sync would wait behind the whole file.

use std::fs::File;
use std::io::{self, Write};

use super::steps;

/// Approximate bytes between two syncs of anything but the log. The log's own sync waits for at most this much.
pub(crate) const SYNCED_AT_ONCE: u64 = 1 << 20;

/// A file with at most [`SYNCED_AT_ONCE`] unsynced bytes.
pub(super) struct Gradual {
    file: File,
    unsynced: u64,
}

impl Gradual {
    pub(super) fn new(file: File) -> Self {
        Self { file, unsynced: 0 }
    }

    /// Makes the whole file durable.
    pub(super) fn finish(self) -> io::Result<()> {
        self.file.sync_all()
    }
}

impl Write for Gradual {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.unsynced == SYNCED_AT_ONCE {
            self.file.sync_data()?;
            self.unsynced = 0;
            steps::done("a part of a file is synced");
        }
        let room = (SYNCED_AT_ONCE - self.unsynced) as usize;
        let written = self.file.write(&bytes[..bytes.len().min(room)])?;
        self.unsynced += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::snapshots::{Place, Snapshots};

    #[test]
    fn taken_and_received_files_are_synced_in_parts_and_a_crash_leaves_no_snapshot() {
        let content = vec![7; 3 * SYNCED_AT_ONCE as usize + 1];
        for is_received in [false, true] {
            let folder = tempfile::tempdir().unwrap();
            let snapshots = Snapshots::open(folder.path()).unwrap();
            let (written, crashes) = steps::crashes(folder.path(), || {
                if is_received {
                    let mut partial = snapshots.receive(Place { index: 1, term: 1 }, true)?;
                    return partial.piece("state", 0, &content, crc32fast::hash(&content));
                }
                snapshots.begin("taken")?.add("state", |out| {
                    out.write_all(&content).unwrap();
                    Ok(())
                })
            });
            written.unwrap();
            assert_eq!(crashes.iter().filter(|crash| crash.step == "a part of a file is synced").count(), 3);
            for crash in crashes {
                assert_eq!(Snapshots::open(crash.folder.path()).unwrap().list().unwrap(), []);
            }
        }
    }
}
