//! The backup file: a ZIP archive, inside [`cipher`](super::cipher). Earlier releases also wrote it plain.
//!
//! It holds [`MANIFEST`], the folder's own files below `files/`, and each service's snapshot below `snapshots/`.
//! Must not know: services.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufReader, BufWriter, Read, Seek, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Component, Path};

use anyhow::{Context as _, ensure};
use serde::{Deserialize, Serialize};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipArchive, ZipWriter};

use super::cipher::{DAMAGED, Decryptor, Encryptor, MAGIC};
use super::{RELEASE, names, upgrade};
use crate::folder::make_private;

const MANIFEST: &str = "manifest.json";
const FORMAT: u32 = 1;
/// Size from which an entry may need ZIP64.
const LARGE: u64 = 3 << 30;

/// Description of a backup.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Manifest {
    format: u32,
    release: String,
    /// Start of the backup. Everything that was acknowledged before is in it.
    pub time_ms: i64,
    /// Folder that it was taken of.
    pub root: String,
    /// All other entries. ZIP's checksums cover contents, but not names.
    pub entries: Vec<String>,
}

/// Adds the files below `dir.join(prefix)`.
pub(super) fn list(dir: &Path, prefix: &str, entries: &mut Vec<String>) -> anyhow::Result<()> {
    for name in names(&dir.join(prefix))? {
        let entry = format!("{prefix}{name}");
        if dir.join(&entry).is_dir() {
            list(dir, &format!("{entry}/"), entries)?;
        } else {
            entries.push(entry);
        }
    }
    Ok(())
}

/// Packs all files of `dir`.
pub(super) fn pack(dir: &Path, root: &Path, time_ms: i64, to: &File, passphrase: &str) -> anyhow::Result<()> {
    let (release, root) = (RELEASE.to_owned(), root.display().to_string());
    let mut manifest = Manifest { format: FORMAT, release, time_ms, root, entries: Vec::new() };
    list(dir, "", &mut manifest.entries)?;
    let mut output = BufWriter::new(to);
    let mut encryptor = Encryptor::new(&mut output, passphrase)?;
    write_zip(dir, &manifest, &mut encryptor)?;
    encryptor.finish()?;
    output.flush()?;
    Ok(to.sync_all()?)
}

fn write_zip(dir: &Path, manifest: &Manifest, output: &mut dyn Write) -> anyhow::Result<()> {
    let options =
        SimpleFileOptions::default().compression_method(CompressionMethod::Deflated).compression_level(Some(1));
    let mut zip = ZipWriter::new_stream(output);
    zip.start_file(MANIFEST, options)?;
    zip.write_all(&serde_json::to_vec_pretty(manifest)?)?;
    for entry in &manifest.entries {
        let mut file = File::open(dir.join(entry))?;
        zip.start_file(entry, options.large_file(file.metadata()?.len() >= LARGE))?;
        io::copy(&mut file, &mut zip)?;
    }
    zip.finish()?;
    Ok(())
}

/// Whether a file is an unencrypted backup of an earlier release.
pub(super) fn is_plain(path: &Path) -> bool {
    let mut start = [0; 2];
    File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == *b"PK"
}

trait Input: Read + Seek {}
impl<T: Read + Seek> Input for T {}

/// A backup of which every byte has been checked.
pub(super) struct Archive {
    pub manifest: Manifest,
    zip: ZipArchive<Box<dyn Input>>,
}

impl Archive {
    /// Reads a whole backup. `passphrase` is called only if it is encrypted.
    pub(super) fn open(path: &Path, passphrase: impl FnOnce() -> anyhow::Result<String>) -> anyhow::Result<Self> {
        let (mut file, mut start) = (File::open(path)?, Vec::new());
        (&mut file).take(MAGIC.len() as u64).read_to_end(&mut start)?;
        file.rewind()?;
        let input: Box<dyn Input> = if start == MAGIC {
            Box::new(Decryptor::new(file, &passphrase()?)?)
        } else {
            ensure!(is_plain(path), "it is no backup of `stockmesh backup`");
            Box::new(BufReader::new(file))
        };
        let mut archive = Self { manifest: Manifest::default(), zip: ZipArchive::new(input).context(DAMAGED)? };
        let text = archive.text(MANIFEST).context("it is no backup of `stockmesh backup`, or it is damaged")?;
        let manifest: Manifest =
            serde_json::from_str(&text).context("its manifest is damaged, or of a later release")?;
        ensure!(
            manifest.format <= FORMAT && !upgrade::is_later(&manifest.release, RELEASE),
            "it was written by Stockmesh {}, and this is {RELEASE}: restore it with that release or a later one",
            manifest.release
        );
        for entry in &manifest.entries {
            ensure!(Path::new(entry).components().all(|part| matches!(part, Component::Normal(_))), DAMAGED);
            io::copy(&mut archive.zip.by_name(entry).context(DAMAGED)?, &mut io::sink()).context(DAMAGED)?;
        }
        archive.manifest = manifest;
        Ok(archive)
    }

    pub(super) fn text(&mut self, entry: &str) -> anyhow::Result<String> {
        Ok(io::read_to_string(self.zip.by_name(entry)?)?)
    }

    /// Writes all entries into a new folder, durably and for their owner only.
    pub(super) fn unpack(&mut self, dir: &Path) -> anyhow::Result<()> {
        for entry in &self.manifest.entries {
            let path = dir.join(entry);
            make_private(path.parent().unwrap_or(dir))?;
            let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
            io::copy(&mut self.zip.by_name(entry)?, &mut file)?;
            file.sync_all()?;
        }
        Ok(())
    }
}

/// Copies a file or a folder, following links. Files that are being replaced are left out.
pub(super) fn copy(from: &Path, to: &Path) -> anyhow::Result<()> {
    if from.is_dir() {
        return names(from)?.iter().try_for_each(|name| copy(&from.join(name), &to.join(name)));
    }
    if from.is_file() && !from.extension().is_some_and(|ending| ending == "partial" || ending == "new") {
        make_private(to.parent().unwrap_or(to))?;
        fs::copy(from, to).with_context(|| format!("{} can't be copied", from.display()))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::folder;

    #[test]
    fn files_come_back_unless_the_archive_is_cut_short() {
        for is_of_earlier_release in [false, true] {
            let dir = tempfile::tempdir().unwrap();
            let [parts, file, back] = ["parts", "file", "back"].map(|name| dir.path().join(name));
            folder::write(&parts.join("files/data/desk/customers.key"), "key").unwrap();
            let output = File::create(&file).unwrap();
            pack(&parts, Path::new("/shop"), 7, &output, "a passphrase").unwrap();
            if is_of_earlier_release {
                let mut zip = Vec::new();
                Decryptor::new(File::open(&file).unwrap(), "a passphrase").unwrap().read_to_end(&mut zip).unwrap();
                fs::write(&file, zip).unwrap();
            }
            let open = || Archive::open(&file, || Ok("a passphrase".to_owned()));

            let mut archive = open().unwrap();
            archive.unpack(&back).unwrap();
            assert_eq!((archive.manifest.time_ms, archive.manifest.root.as_str()), (7, "/shop"));
            assert_eq!(fs::read_to_string(back.join("files/data/desk/customers.key")).unwrap(), "key");

            output.set_len(output.metadata().unwrap().len() - 30).unwrap();
            assert_eq!(open().err().unwrap().to_string(), DAMAGED);
        }
    }
}
