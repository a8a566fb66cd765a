//! A service's log with a bounded size: the current file, and the one before it as `NAME.log.1`.
//!
//! Must not know: the format of the lines.

use std::fs::{self, OpenOptions};
use std::io::{self, Read, Write as _};
use std::path::Path;

/// Size at which a log is set aside.
pub(crate) const MAX_BYTES: u64 = 10 << 20;

/// Copies a process's output to its log, until the process ends.
pub(crate) fn copy(mut output: impl Read, log: &Path, max_bytes: u64) {
    let mut buffer = vec![0; 64 * 1024];
    loop {
        match output.read(&mut buffer) {
            Ok(0) => return,
            // On a full disk lines are lost: a service must never block on its log.
            Ok(count) => _ = append(log, &buffer[..count], max_bytes),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(_) => return,
        }
    }
}

fn append(log: &Path, bytes: &[u8], max_bytes: u64) -> io::Result<()> {
    if fs::metadata(log).is_ok_and(|file| file.len() >= max_bytes) {
        fs::rename(log, log.with_extension("log.1"))?;
    }
    OpenOptions::new().create(true).append(true).open(log)?.write_all(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_keeps_only_its_newest_two_files() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("desk.log");
        for line in ["one\n", "two\n", "three\n", "four\n", "five\n"] {
            copy(line.as_bytes(), &log, 8);
        }
        assert_eq!(fs::read_to_string(&log).unwrap(), "five\n");
        assert_eq!(fs::read_to_string(dir.path().join("desk.log.1")).unwrap(), "three\nfour\n");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 2);
    }
}
