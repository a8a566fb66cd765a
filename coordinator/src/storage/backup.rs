//! Backup files: one snapshot in one file, with a checksum over all of it.
//!
//! ```text
//!   "stockmesh-coordinator-backup\n"
//!   version (u32), length of the manifest (u32), the manifest as in a snapshot's folder
//!   its files, one after the other, in the manifest's order and lengths
//!   SHA-256 of everything before
//! ```
//!
//! An incremental backup has a snapshot's root in place of the state: see [`super::backup_pieces`].
//!
//! Numbers are big-endian. Must not know: the content of the files.

use std::io::{Read, Write};
use std::path::Path;

use sha2::{Digest, Sha256};

use super::StorageFault;
use super::manifest::{Manifest, ManifestFile};
use super::snapshots::{Place, Snapshots};
use super::sums::{Summed, hex};
use crate::fault::Fault;

const MAGIC: &[u8; 29] = b"stockmesh-coordinator-backup\n";
/// The version that this build writes and reads.
pub const VERSION: u32 = 1;
/// Largest manifest accepted.
const MAX_MANIFEST_BYTES: u32 = 64 << 20;

/// Writes a snapshot as a backup file. The snapshot is protected from removal meanwhile.
///
/// # Errors
/// I/O, or a snapshot that is damaged on disk. The output is then not a valid backup, which its end shows.
pub fn write(snapshots: &Snapshots, place: Place, out: &mut dyn Write) -> Result<Manifest, StorageFault> {
    let _hold = snapshots.hold(place);
    let wrap = || StorageFault::io("could not write", Path::new("the backup"));
    let manifest = snapshots.manifest(place)?;
    let text = manifest.encode()?;
    let length = u32::try_from(text.len()).map_err(|_| StorageFault::Corrupt("the manifest is too long".into()))?;
    let mut all = Summed::new(out);
    all.write_all(MAGIC)
        .and_then(|()| all.write_all(&VERSION.to_be_bytes()))
        .and_then(|()| all.write_all(&length.to_be_bytes()))
        .and_then(|()| all.write_all(&text))
        .map_err(wrap())?;
    for file in &manifest.files {
        let mut content = snapshots.file(place, &file.name)?;
        let mut one = Summed::new(&mut all);
        std::io::copy(&mut content, &mut one).map_err(wrap())?;
        let (_, bytes, crc32, sha256) = one.finish();
        if (bytes, crc32, &sha256) != (file.bytes, file.crc32, &file.sha256) {
            return Err(StorageFault::Corrupt(format!(
                "file {} of the snapshot at {} is damaged",
                file.name, place.index
            )));
        }
    }
    let sum = all.sha256();
    let (out, ..) = all.finish();
    out.write_all(&sum).and_then(|()| out.flush()).map_err(wrap())?;
    Ok(manifest)
}

/// Reads a backup, passes each of its files to `each`, and verifies every checksum. The results of `each` are valid only if this succeeds.
///
/// # Errors
/// I/O, a file that is not a backup, an unsupported version, damage, or an error from `each`.
pub fn read(
    from: &mut dyn Read,
    mut each: impl FnMut(&ManifestFile, &mut dyn Read) -> Result<(), Fault>,
) -> Result<Manifest, Fault> {
    let mut all = Hashing { from, sum: Sha256::new() };
    let mut magic = [0; MAGIC.len()];
    all.read_exact(&mut magic).map_err(unreadable)?;
    if magic != *MAGIC {
        return Err(corrupt("this is no backup of a coordinator group".to_owned()));
    }
    let version = number(&mut all)?;
    if version != VERSION {
        return Err(corrupt(format!("the backup has version {version}, and this build reads {VERSION}")));
    }
    let length = number(&mut all)?;
    if length > MAX_MANIFEST_BYTES {
        return Err(corrupt("the backup is damaged: its manifest is too long".to_owned()));
    }
    let mut text = vec![0; length as usize];
    all.read_exact(&mut text).map_err(unreadable)?;
    let manifest =
        Manifest::decode(&text).map_err(|_| corrupt("the backup is damaged: its manifest can't be read".to_owned()))?;
    for file in &manifest.files {
        let mut part = (&mut all).take(file.bytes);
        let mut content = Hashing { from: &mut part, sum: Sha256::new() };
        // Damage can make `each` fail in any way, so the sum is checked first.
        let taken = each(file, &mut content);
        std::io::copy(&mut content, &mut std::io::sink()).map_err(unreadable)?;
        let sum = hex(&content.sum.finalize());
        if part.limit() > 0 {
            return Err(unreadable(std::io::ErrorKind::UnexpectedEof.into()).into());
        }
        if sum != file.sha256 {
            return Err(corrupt(format!("the backup is damaged: {} does not have its sum", file.name)));
        }
        taken?;
    }
    let sum: [u8; 32] = all.sum.clone().finalize().into();
    let mut written = [0; 32];
    all.from.read_exact(&mut written).map_err(unreadable)?;
    let mut beyond = [0; 1];
    if sum != written || all.from.read(&mut beyond).map_err(unreadable)? > 0 {
        return Err(corrupt(
            "the backup is damaged: it does not have its sum, or something stands behind it".to_owned(),
        ));
    }
    Ok(manifest)
}

fn corrupt(what: String) -> Fault {
    StorageFault::Corrupt(what).into()
}

fn unreadable(error: std::io::Error) -> StorageFault {
    if error.kind() == std::io::ErrorKind::UnexpectedEof {
        return StorageFault::Corrupt("the backup is cut short: copy it again, or use another backup".to_owned());
    }
    StorageFault::io("could not read", Path::new("the backup"))(error)
}

fn number(from: &mut dyn Read) -> Result<u32, StorageFault> {
    let mut bytes = [0; 4];
    from.read_exact(&mut bytes).map_err(unreadable)?;
    Ok(u32::from_be_bytes(bytes))
}

/// Hashes the bytes that are read.
struct Hashing<'a> {
    from: &'a mut dyn Read,
    sum: Sha256,
}

impl Read for Hashing<'_> {
    fn read(&mut self, bytes: &mut [u8]) -> std::io::Result<usize> {
        let read = self.from.read(bytes)?;
        self.sum.update(&bytes[..read]);
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use super::super::identity::FORMAT;
    use super::*;

    fn snapshot(folder: &Path) -> (Snapshots, Place) {
        let snapshots = Snapshots::open(folder).unwrap();
        let mut partial = snapshots.begin("taken").unwrap();
        for (name, content) in [("state", vec![7; 100_000]), ("outbox-node.a", vec![8; 10]), ("empty", Vec::new())] {
            let written = partial.add(name, |out| out.write_all(&content).map_err(StorageFault::io("", folder)));
            written.unwrap();
        }
        let manifest = Manifest {
            format: FORMAT,
            group: 1,
            incarnation: 1,
            index: 42,
            term: 3,
            voters: vec![1],
            learners: vec![],
            voters_outgoing: vec![],
            learners_next: vec![],
            directory: vec![],
            files: vec![],
        };
        let place = partial.finish(manifest).unwrap().place();
        (snapshots, place)
    }

    fn files(mut bytes: &[u8]) -> Result<Vec<(String, usize)>, String> {
        let mut found = Vec::new();
        let read = read(&mut bytes, |file, content| {
            // Only a part of it: the rest is read over.
            let mut some = Vec::new();
            content.take(50).read_to_end(&mut some).map_err(StorageFault::io("", Path::new("")))?;
            found.push((file.name.clone(), some.len()));
            Ok(())
        });
        read.map(|_| found).map_err(|fault| fault.to_string())
    }

    #[test]
    fn a_backup_is_read_as_it_was_written_and_refused_when_any_byte_differs() {
        let folder = tempfile::tempdir().unwrap();
        let (snapshots, place) = snapshot(folder.path());
        let mut bytes = Vec::new();
        let manifest = write(&snapshots, place, &mut bytes).unwrap();
        assert_eq!(manifest.place(), place);
        let whole: Vec<(String, usize)> =
            [("state", 50), ("outbox-node.a", 10), ("empty", 0)].map(|(name, bytes)| (name.to_owned(), bytes)).into();
        assert_eq!(files(&bytes).unwrap(), whole);
        for at in (0..bytes.len()).step_by(97).chain([bytes.len() - 1]) {
            let mut damaged = bytes.clone();
            damaged[at] ^= 1;
            assert!(files(&damaged).is_err(), "a flipped bit at {at} of {}", bytes.len());
            assert!(files(&bytes[..at]).is_err(), "cut at {at}");
        }
        assert!(files(&[&bytes[..], b"x"].concat()).is_err(), "something behind it");
        let mut later = bytes.clone();
        later[MAGIC.len() + 3] = 9;
        assert!(files(&later).unwrap_err().contains("version 9"), "a later version says so");
    }

    #[test]
    fn damage_is_named_even_if_it_confuses_the_reader_of_a_file() {
        let folder = tempfile::tempdir().unwrap();
        let (snapshots, place) = snapshot(folder.path());
        let mut bytes = Vec::new();
        write(&snapshots, place, &mut bytes).unwrap();
        let refusal =
            |mut bytes: &[u8]| read(&mut bytes, |_, _| Err(corrupt("confused".to_owned()))).unwrap_err().to_string();
        assert!(refusal(&bytes).contains("confused"), "an intact file keeps its reader's reason");
        // In the manifest, and in the first file.
        for at in [MAGIC.len() + 20, 50_000] {
            let mut damaged = bytes.clone();
            damaged[at] ^= 1;
            assert!(refusal(&damaged).contains("the backup is damaged"), "{}", refusal(&damaged));
            assert!(refusal(&bytes[..at]).contains("is cut short"), "{}", refusal(&bytes[..at]));
        }
    }

    #[test]
    fn a_snapshot_that_is_damaged_on_disk_is_no_backup() {
        let folder = tempfile::tempdir().unwrap();
        let (snapshots, place) = snapshot(folder.path());
        let name = std::fs::read_dir(folder.path()).unwrap().next().unwrap().unwrap().path().join("state");
        let mut content = std::fs::read(&name).unwrap();
        content[500] ^= 1;
        std::fs::write(&name, content).unwrap();
        let mut bytes = Vec::new();
        assert!(write(&snapshots, place, &mut bytes).is_err());
        assert!(files(&bytes).is_err(), "what was written of it is refused");
    }
}
