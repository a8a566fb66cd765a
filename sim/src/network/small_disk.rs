//! A small disk for one process, to be filled: a tmpfs, which needs root.

use std::path::{Path, PathBuf};
use std::process::Command;

/// Room for a node's store, its ballast, and the space that must stay free.
const SIZE: &str = "size=320m";
/// Bytes per write of the filler file.
const PIECE: usize = 1 << 20;

/// A mounted disk; unmounted when it is dropped.
#[derive(Debug)]
pub struct SmallDisk(PathBuf);

impl SmallDisk {
    /// Mounts a disk at an empty folder.
    ///
    /// # Errors
    /// The reason, for people. Mounting needs root.
    pub fn mount(at: &Path) -> Result<Self, String> {
        let mount = Command::new("mount").args(["-t", "tmpfs", "-o", SIZE, "stockmesh-small-disk"]).arg(at).output();
        let output = mount.map_err(|error| format!("mount can't be run: {error}"))?;
        if output.status.success() {
            return Ok(Self(at.to_owned()));
        }
        Err(format!("a small disk can't be mounted: {}", String::from_utf8_lossy(&output.stderr).trim()))
    }

    fn filler(&self) -> PathBuf {
        self.0.join("filler")
    }

    /// Writes until nothing more fits.
    ///
    /// # Errors
    /// The file can't be made.
    pub fn fill(&self) -> std::io::Result<()> {
        use std::io::Write;
        let mut file = std::fs::File::create(self.filler())?;
        let zeros = vec![0; PIECE];
        while file.write_all(&zeros).is_ok() {}
        Ok(())
    }

    /// Frees the space again.
    ///
    /// # Errors
    /// The file can't be removed.
    pub fn free(&self) -> std::io::Result<()> {
        std::fs::remove_file(self.filler())
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Lazily: a process that was killed may take a moment to let go.
        let _ = Command::new("umount").arg("-l").arg(&self.0).output();
    }
}
