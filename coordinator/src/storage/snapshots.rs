//! Snapshots on disk: the state at a log index, in checksummed files.
//!
//! ```text
//!   snapshots/<index, 20 digits>-<term, 20 digits>/manifest     JSON, then its SHA-256 in hexadecimal, each on a line
//!                                                 /<file>       as named in the manifest, with bytes, CRC-32, SHA-256
//!                                                 /root         one of them: names the pieces of the state
//!                                                 /outbox-*     in a received snapshot: feed entries that the replica may lack
//!   snapshots/pieces/                                           the pieces: [`super::pieces`]
//!   snapshots/<anything>.partial/                               being written, received or removed; a start keeps only partly received ones
//! ```
//!
//! A folder without `.partial` is complete and synced. The folder is written under a temporary name. Once its pieces are synced, the folder is synced
//! and renamed. Before removal it gets a temporary name again, and its pieces stay until that rename is durable.
//!
//! A snapshot without a `root` file holds the whole state in one file. Groups below feature level 4 write this format, because a replica may be
//! rolled back to a release that reads no other.
//! Must not know: the content of the other files.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use stockmesh_coordinator_core::{ColdStore, Needed};

pub use super::manifest::{Manifest, ManifestFile, ManifestMember};
pub use super::partial::Partial;
use super::partial::{Arrived, PIECES};
use super::pieces::Pieces;
use super::sums::Summed;
pub(crate) use super::sums::hex;
use super::{StorageFault, make_folder, steps, sync_folder};

/// Name of the manifest's file.
pub const MANIFEST: &str = "manifest";
/// Name of the file that names the pieces of the state.
pub const ROOT: &str = "root";
/// Names of folders into which snapshots are received.
const RECEIVED: &str = "received-";
/// Largest manifest that is read.
const MAX_MANIFEST_BYTES: u64 = 64 << 20;

/// A snapshot's position in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// Index of the last entry that it contains.
    pub index: u64,
    /// Term of that entry.
    pub term: u64,
}

impl Place {
    pub(crate) fn folder(self) -> String {
        format!("{:020}-{:020}", self.index, self.term)
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        let (index, term) = name.split_once('-')?;
        let place = Self { index: index.parse().ok()?, term: term.parse().ok()? };
        (place.folder() == name).then_some(place)
    }
}

fn received(place: Place) -> String {
    format!("{RECEIVED}{}.partial", place.folder())
}

/// The snapshot that a folder of received parts belongs to; `None` for any other folder.
fn received_of(name: &str) -> Option<Place> {
    Place::parse(name.strip_prefix(RECEIVED)?.strip_suffix(".partial")?)
}

/// The snapshots of one replica.
#[derive(Clone, Debug)]
pub struct Snapshots {
    folder: PathBuf,
    /// Snapshots being sent, with their number of holds. They are not removed meanwhile.
    held: Arc<Mutex<BTreeMap<Place, usize>>>,
    pieces: Arc<Pieces>,
    /// Pieces of snapshots that are here.
    needed: Arc<Mutex<BTreeMap<Place, Needed>>>,
    /// Pieces of the snapshot being received.
    pub(super) arrived: Arc<Mutex<Arrived>>,
}

/// Protects a snapshot from removal until dropped.
#[derive(Debug)]
pub struct Hold {
    snapshots: Snapshots,
    place: Place,
}

impl Hold {
    /// The snapshot that is held.
    #[must_use]
    pub fn place(&self) -> Place {
        self.place
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        let mut held = self.snapshots.held();
        if let Some(times) = held.get_mut(&self.place) {
            *times -= 1;
            if *times == 0 {
                held.remove(&self.place);
            }
        }
    }
}

/// Temporary snapshots, removed when this is dropped.
#[derive(Debug)]
pub struct Beside {
    snapshots: Snapshots,
    folder: PathBuf,
}

impl Beside {
    /// Where they are.
    #[must_use]
    pub fn snapshots(&self) -> &Snapshots {
        &self.snapshots
    }
}

impl Drop for Beside {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_dir_all(&self.folder) {
            tracing::warn!(folder = %self.folder.display(), %error, "a copy of a snapshot stays until the next start");
        }
    }
}

/// Progress of a snapshot that is being received.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// All of it.
    pub complete: bool,
    /// Files and their bytes.
    pub files: Vec<(String, u64)>,
}

impl Snapshots {
    /// Opens or makes the folder; folders that a crash left half-written are removed.
    ///
    /// # Errors
    /// I/O.
    pub fn open(folder: &Path) -> Result<Self, StorageFault> {
        make_folder(folder)?;
        for name in names(folder)? {
            // Receiving goes on from the parts that are there: the snapshot is checked as a whole at its end.
            if name.ends_with(".partial") && !name.starts_with(RECEIVED) {
                let path = folder.join(name);
                fs::remove_dir_all(&path).map_err(StorageFault::io("could not remove", &path))?;
            }
        }
        let pieces = Arc::new(Pieces::open(&folder.join(PIECES))?);
        Ok(Self {
            folder: folder.to_owned(),
            held: Arc::default(),
            arrived: Arc::new(Mutex::new(Arrived::new(pieces.clone()))),
            pieces,
            needed: Arc::default(),
        })
    }

    /// Where pieces of the state are kept.
    #[must_use]
    pub fn pieces(&self) -> &Arc<Pieces> {
        &self.pieces
    }

    /// The piece store, as the trait object that the state takes.
    #[must_use]
    pub fn store(&self) -> Arc<dyn ColdStore> {
        self.pieces.clone()
    }

    /// Keeps the pieces of a snapshot until it is removed.
    pub fn keep(&self, place: Place, needed: Needed) {
        lock(&self.needed).insert(place, needed);
    }

    /// The pieces of a snapshot; `None` if the snapshot holds the whole state in one file.
    ///
    /// # Errors
    /// I/O, damage, and pieces that are not there.
    pub fn needed(&self, place: Place) -> Result<Option<Needed>, StorageFault> {
        if let Some(needed) = lock(&self.needed).get(&place) {
            return Ok(Some(needed.clone()));
        }
        if !self.manifest(place)?.has(ROOT) {
            return Ok(None);
        }
        let needed = self.find(&self.read(place, ROOT)?)?;
        self.keep(place, needed.clone());
        Ok(Some(needed))
    }

    pub(super) fn find(&self, root: &[u8]) -> Result<Needed, StorageFault> {
        let found = Needed::find(&self.store(), root).map_err(|error| StorageFault::Corrupt(error.to_string()))?;
        found.ok_or_else(|| StorageFault::Corrupt("pieces that the snapshot consists of are missing".to_owned()))
    }

    /// Removes pieces that neither a local snapshot nor the in-memory state needs. Call it at startup, once the state is loaded.
    ///
    /// # Errors
    /// I/O.
    pub fn sweep(&self) -> Result<(), StorageFault> {
        for place in self.list()? {
            if let Err(fault) = self.needed(place) {
                tracing::warn!(index = place.index, %fault, "an older snapshot is damaged, and of no use");
            }
        }
        self.pieces.sweep()
    }

    /// Keeps a snapshot from being removed.
    #[must_use]
    pub fn hold(&self, place: Place) -> Hold {
        *self.held().entry(place).or_default() += 1;
        Hold { snapshots: self.clone(), place }
    }

    /// Whether a snapshot before this log index is held.
    #[must_use]
    pub fn is_held_before(&self, index: u64) -> bool {
        self.held().keys().any(|place| place.index < index)
    }

    // A panic elsewhere ends the process: counts that it left behind are of no use to anybody.
    fn held(&self) -> MutexGuard<'_, BTreeMap<Place, usize>> {
        lock(&self.held)
    }

    /// Snapshots on disk, newest first. Not yet verified.
    ///
    /// # Errors
    /// I/O.
    pub fn list(&self) -> Result<Vec<Place>, StorageFault> {
        let mut places: Vec<Place> = names(&self.folder)?.iter().filter_map(|name| Place::parse(name)).collect();
        places.sort_unstable_by(|a, b| b.cmp(a));
        Ok(places)
    }

    /// Reads the manifest and checks every file against it.
    ///
    /// # Errors
    /// I/O and damage.
    pub fn verify(&self, place: Place) -> Result<Manifest, StorageFault> {
        verify(&self.path(place), Some(place))
    }

    /// Reads the manifest, and trusts the files.
    ///
    /// # Errors
    /// I/O and a damaged manifest.
    pub fn manifest(&self, place: Place) -> Result<Manifest, StorageFault> {
        Manifest::decode(&self.read(place, MANIFEST)?)
    }

    /// Opens one file of a snapshot.
    ///
    /// # Errors
    /// I/O, or a name that could leave the folder.
    pub fn file(&self, place: Place, name: &str) -> Result<File, StorageFault> {
        check_name(name)?;
        let path = self.path(place).join(name);
        File::open(&path).map_err(StorageFault::io("could not open", &path))
    }

    /// Opens a file that the manifest does not list; `None` if it does not exist.
    ///
    /// # Errors
    /// I/O, or a name that could leave the folder.
    pub fn file_if_there(&self, place: Place, name: &str) -> Result<Option<File>, StorageFault> {
        check_name(name)?;
        if self.path(place).join(name).exists() { self.file(place, name).map(Some) } else { Ok(None) }
    }

    /// Reads one file of a snapshot.
    ///
    /// # Errors
    /// I/O, or a name that could leave the folder.
    pub fn read(&self, place: Place, name: &str) -> Result<Vec<u8>, StorageFault> {
        let mut bytes = Vec::new();
        let path = self.path(place).join(name);
        self.file(place, name)?.read_to_end(&mut bytes).map_err(StorageFault::io("could not read", &path))?;
        Ok(bytes)
    }

    /// Begins to write a snapshot. `tag` separates a local snapshot from a snapshot being received at the same time.
    ///
    /// # Errors
    /// I/O.
    pub fn begin(&self, tag: &str) -> Result<Partial, StorageFault> {
        check_name(tag)?;
        let folder = self.folder.join(format!("{tag}.partial"));
        if folder.exists() {
            fs::remove_dir_all(&folder).map_err(StorageFault::io("could not remove", &folder))?;
        }
        make_folder(&folder)?;
        Ok(Partial::new(self, folder, false))
    }

    /// Creates a temporary folder for rewriting a snapshot. Leftovers are removed at startup.
    ///
    /// # Errors
    /// I/O.
    pub fn beside(&self) -> Result<Beside, StorageFault> {
        let folder = (0u32..).map(|number| self.folder.join(format!("beside-{number}.partial")));
        for folder in folder {
            match fs::create_dir(&folder) {
                Ok(()) => return Ok(Beside { snapshots: Self::open(&folder)?, folder }),
                Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
                Err(error) => return Err(StorageFault::io("could not make folder", &folder)(error)),
            }
        }
        Err(StorageFault::Corrupt("too many snapshots are written beside others".to_owned()))
    }

    /// Begins to receive a snapshot, or continues with its received parts if `resume` is set. Only one snapshot is received at a time, so parts of
    /// others are removed.
    ///
    /// # Errors
    /// I/O.
    pub fn receive(&self, place: Place, resume: bool) -> Result<Partial, StorageFault> {
        let folder = self.folder.join(received(place));
        let mut arrived = lock(&self.arrived);
        for name in names(&self.folder)? {
            let path = self.folder.join(&name);
            if name.starts_with(RECEIVED) && !(resume && path == folder) {
                fs::remove_dir_all(&path).map_err(StorageFault::io("could not remove", &path))?;
                steps::done("what came of another snapshot is removed");
            }
        }
        if !(resume && folder.exists()) {
            arrived.forget();
        }
        drop(arrived);
        make_folder(&folder)?;
        Ok(Partial::new(self, folder, true))
    }

    /// How much of a snapshot has been received.
    ///
    /// # Errors
    /// I/O.
    pub fn progress(&self, place: Place) -> Result<Progress, StorageFault> {
        if self.path(place).exists() {
            return Ok(Progress { complete: true, files: Vec::new() });
        }
        let folder = self.folder.join(received(place));
        if !folder.exists() {
            return Ok(Progress::default());
        }
        let mut files = Vec::new();
        for name in names(&folder)? {
            let path = folder.join(&name);
            let bytes = fs::metadata(&path).map_err(StorageFault::io("could not read", &path))?.len();
            files.push((name, bytes));
        }
        files.sort();
        Ok(Progress { complete: false, files })
    }

    /// Removes all snapshots before `oldest_kept`, and received parts of such a snapshot.
    ///
    /// # Errors
    /// I/O.
    pub fn remove_before(&self, oldest_kept: Place) -> Result<(), StorageFault> {
        // Another may begin to arrive meanwhile: its pieces stay.
        let mut arrived = lock(&self.arrived);
        for name in names(&self.folder)? {
            if received_of(&name).is_some_and(|place| place < oldest_kept) {
                let path = self.folder.join(name);
                fs::remove_dir_all(&path).map_err(StorageFault::io("could not remove", &path))?;
                // One is received at a time: all pieces that came are of this one.
                arrived.forget();
            }
        }
        drop(arrived);
        for place in self.list()?.into_iter().filter(|place| *place < oldest_kept) {
            if self.held().contains_key(&place) {
                // It is being sent. The next snapshot removes it.
                continue;
            }
            self.remove(place)?;
        }
        Ok(())
    }

    /// Removes a snapshot. A crash midway leaves a folder that the next start removes. Pieces are removed last, once the folder's name is durably
    /// gone.
    fn remove(&self, place: Place) -> Result<(), StorageFault> {
        let (path, removed) = (self.path(place), self.folder.join(format!("removed-{}.partial", place.folder())));
        fs::rename(&path, &removed).map_err(StorageFault::io("could not remove", &path))?;
        sync_folder(&self.folder)?;
        steps::done("a snapshot has lost its name");
        fs::remove_dir_all(&removed).map_err(StorageFault::io("could not remove", &removed))?;
        steps::done("a snapshot is removed");
        lock(&self.needed).remove(&place);
        Ok(())
    }

    fn path(&self, place: Place) -> PathBuf {
        self.folder.join(place.folder())
    }

    pub(super) fn publish(&self, partial: &Path, place: Place) -> Result<(), StorageFault> {
        sync_folder(partial)?;
        let path = self.path(place);
        if path.exists() {
            if verify(&path, Some(place)).is_ok() {
                // The same place holds the same state: the one that is there is as good.
                return fs::remove_dir_all(partial).map_err(StorageFault::io("could not remove", partial));
            }
            tracing::error!(path = %path.display(), "a snapshot on disk is damaged; it is replaced");
            self.remove(place)?;
        }
        fs::rename(partial, &path).map_err(StorageFault::io("could not rename to", &path))?;
        sync_folder(&self.folder)?;
        steps::done("the snapshot has its name");
        Ok(())
    }
}

// A panic elsewhere ends the process: guarded data is of no use to anybody then.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn verify(folder: &Path, place: Option<Place>) -> Result<Manifest, StorageFault> {
    let path = folder.join(MANIFEST);
    let mut text = Vec::new();
    File::open(&path)
        .and_then(|file| file.take(MAX_MANIFEST_BYTES).read_to_end(&mut text))
        .map_err(StorageFault::io("could not read", &path))?;
    let manifest = Manifest::decode(&text)?;
    if manifest.format != super::identity::FORMAT {
        return Err(StorageFault::Corrupt(format!("{} has format {}", path.display(), manifest.format)));
    }
    if place.is_some_and(|place| place != manifest.place()) {
        return Err(StorageFault::Corrupt(format!("{} is of another place than its folder", path.display())));
    }
    for file in &manifest.files {
        check_name(&file.name)?;
        let path = folder.join(&file.name);
        let mut content = File::open(&path).map_err(StorageFault::io("could not open", &path))?;
        let mut summed = Summed::new(std::io::sink());
        std::io::copy(&mut content, &mut summed).map_err(StorageFault::io("could not read", &path))?;
        let (_, bytes, crc32, sha256) = summed.finish();
        if (bytes, crc32, &sha256) != (file.bytes, file.crc32, &file.sha256) {
            return Err(StorageFault::Corrupt(format!("{} is damaged", path.display())));
        }
    }
    Ok(manifest)
}

/// Rejects a name that could escape its folder. Names come from the network.
pub(super) fn check_name(name: &str) -> Result<(), StorageFault> {
    let good = !name.is_empty()
        && name.len() <= 128
        && !name.starts_with('.')
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_'));
    if good { Ok(()) } else { Err(StorageFault::Corrupt(format!("{name:?} is no file name of a snapshot"))) }
}

pub(super) fn names(folder: &Path) -> Result<Vec<String>, StorageFault> {
    let wrap = || StorageFault::io("could not list", folder);
    fs::read_dir(folder)
        .map_err(wrap())?
        .map(|entry| Ok(entry.map_err(wrap())?.file_name().to_string_lossy().into_owned()))
        .collect()
}
