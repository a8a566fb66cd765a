//! Simulates power cuts: tracks the syncs below a folder, and produces the folder as the disk might hold it after a cut.
//!
//! File contents and folder entries are durable as of the node's last sync. sled's snapshots are durable too, because sled syncs them before naming
//! them. Any part of the later writes may have reached the disk. Each block of a file survives independently; a folder's entries survive all together
//! or not at all.
//!
//! Must not know: the content of files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

use stockmesh_node::store::durable;

use crate::common::Numbers;

/// Size of an atomic disk write.
const BLOCK: usize = 4096;

static MACHINES: Mutex<Vec<Machine>> = Mutex::new(Vec::new());

/// Identity of a file or folder, whatever its name. Inode numbers are reused, so the id includes the creation time.
type Id = (u64, SystemTime);

struct Machine {
    root: PathBuf,
    files: BTreeMap<Id, Vec<u8>>,
    folders: BTreeMap<Id, BTreeMap<String, Id>>,
    /// After this many more syncs, the disk's image is written to this folder.
    trap: Option<(usize, PathBuf, Numbers)>,
}

fn machines() -> MutexGuard<'static, Vec<Machine>> {
    MACHINES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Tracks syncs below `root`. Existing files count as synced.
pub(crate) fn watch(root: &Path) {
    durable::listen(heard);
    let mut machine = Machine { root: root.to_owned(), files: BTreeMap::new(), folders: BTreeMap::new(), trap: None };
    machine.sync_all(root);
    let mut machines = machines();
    machines.retain(|known| known.root != root);
    machines.push(machine);
}

/// Forgets a folder.
pub(crate) fn forget(root: &Path) {
    machines().retain(|known| known.root != root);
}

/// Cuts the power now, and writes the surviving state of the folder to `to`.
pub(crate) fn cut(root: &Path, to: &Path, numbers: &mut Numbers) {
    let machines = machines();
    machines.iter().find(|machine| machine.root == root).unwrap().take(to, numbers);
}

/// Cuts the power after `syncs` more syncs below the folder. If fewer syncs happen, nothing is written to `to`.
pub(crate) fn cut_later(root: &Path, to: &Path, syncs: usize, numbers: &Numbers) {
    let mut machines = machines();
    let machine = machines.iter_mut().find(|machine| machine.root == root).unwrap();
    machine.trap = Some((syncs, to.to_owned(), numbers.clone()));
}

fn heard(path: &Path) {
    let mut machines = machines();
    let Some(machine) = machines.iter_mut().find(|machine| path.starts_with(&machine.root)) else { return };
    machine.sync(path);
    if let Some((syncs, _, _)) = &mut machine.trap {
        if *syncs > 0 {
            *syncs -= 1;
        } else if let Some((_, to, mut numbers)) = machine.trap.take() {
            machine.take(&to, &mut numbers);
        }
    }
}

fn id(path: &Path) -> Option<Id> {
    use std::os::unix::fs::MetadataExt;
    let found = std::fs::metadata(path).ok()?;
    Some((found.ino(), found.created().unwrap_or(SystemTime::UNIX_EPOCH)))
}

/// Names in a folder. A name that disappears during the listing is left out.
fn names(dir: &Path) -> BTreeMap<String, Id> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    entries.filter_map(|entry| Some((entry.file_name().into_string().unwrap(), id(&entry.path())?))).collect()
}

impl Machine {
    fn sync(&mut self, path: &Path) {
        let Some(id) = id(path) else { return };
        if !path.is_dir() {
            self.files.insert(id, std::fs::read(path).unwrap());
            return;
        }
        let names = names(path);
        for (name, id) in names.iter().filter(|(name, _)| name.starts_with("snap.")) {
            self.files.extend(std::fs::read(path.join(name)).ok().map(|bytes| (*id, bytes)));
        }
        self.folders.insert(id, names);
    }

    fn sync_all(&mut self, path: &Path) {
        if path.is_dir() {
            for name in names(path).keys() {
                self.sync_all(&path.join(name));
            }
        }
        self.sync(path);
    }

    fn take(&self, to: &Path, numbers: &mut Numbers) {
        let _ = std::fs::remove_dir_all(to);
        let lasts = Lasts::drawn(numbers);
        self.folder(id(&self.root).unwrap(), Some(&self.root), to, &lasts, numbers);
    }

    fn folder(&self, folder: Id, now: Option<&Path>, to: &Path, lasts: &Lasts, numbers: &mut Numbers) {
        std::fs::create_dir_all(to).unwrap();
        let present = now.map(names);
        let synced = self.folders.get(&folder);
        let chosen = match (&present, synced) {
            (Some(present), Some(_)) if lasts.this(numbers) => present,
            (_, Some(synced)) => synced,
            (Some(present), None) => present,
            (None, None) => return,
        };
        for (name, id) in chosen {
            let there = now.map(|now| now.join(name)).filter(|_| present.as_ref().unwrap().get(name) == Some(id));
            let is_folder = self.folders.contains_key(id) || there.as_ref().is_some_and(|path| path.is_dir());
            if is_folder {
                self.folder(*id, there.as_deref(), &to.join(name), lasts, numbers);
                continue;
            }
            let present = there.and_then(|path| std::fs::read(path).ok());
            let bytes = match (self.files.get(id), present) {
                (Some(synced), Some(present)) => lasts.mixed(synced, present, numbers),
                (Some(synced), None) => synced.clone(),
                (None, Some(present)) if name.starts_with("snap.") && !name.ends_with(".generating") => present,
                (None, Some(present)) => lasts.mixed(&[], present, numbers),
                (None, None) => Vec::new(),
            };
            std::fs::write(to.join(name), bytes).unwrap();
        }
    }
}

/// How much unsynced data reached the disk.
enum Lasts {
    Nothing,
    Everything,
    /// This percentage of the blocks.
    Some(u64),
    /// The earlier part of each file.
    First,
}

impl Lasts {
    fn drawn(numbers: &mut Numbers) -> Self {
        match numbers.below(5) {
            0 => Self::Nothing,
            1 => Self::Everything,
            2 => Self::First,
            _ => Self::Some(1 + numbers.below(99)),
        }
    }

    fn this(&self, numbers: &mut Numbers) -> bool {
        match self {
            Self::Nothing => false,
            Self::Everything => true,
            Self::Some(of_hundred) => numbers.below(100) < *of_hundred,
            Self::First => numbers.below(2) == 0,
        }
    }

    fn mixed(&self, synced: &[u8], mut present: Vec<u8>, numbers: &mut Numbers) -> Vec<u8> {
        let first = numbers.below(present.len() as u64 + 1) as usize;
        if matches!(self, Self::Nothing) {
            return synced.to_vec();
        }
        for (n, block) in present.chunks_mut(BLOCK).enumerate() {
            let at = n * BLOCK;
            let old = synced.get(at..synced.len().min(at + block.len())).unwrap_or_default();
            if *block == *old {
                continue;
            }
            let lasts = if matches!(self, Self::First) { at < first } else { self.this(numbers) };
            if !lasts {
                block.fill(0);
                block[..old.len()].copy_from_slice(old);
            }
        }
        present
    }
}
