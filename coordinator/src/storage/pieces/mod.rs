//! Content-addressed store for pieces of the state. Each piece is on disk once. Snapshots and evicted records consist of pieces.
//!
//! ```text
//!   <data_dir>/snapshots/pieces/<number>.pack             [`pack`]
//!   <data_dir>/snapshots/pieces/summary                   [`summary`]
//!
//!   put ──> the open pack, sealed with each snapshot ──> full ──no piece is needed──> removed, after the next seal
//!                                                         └──most are not needed──> the rest is put into the open pack
//! ```
//!
//! A snapshot seals its pieces before its manifest refers to them. A piece is kept while the in-memory state or a snapshot folder needs it. At
//! startup, the folders' pieces are looked up and the rest is swept away ([`Pieces::sweep`]). A crash leaves at worst unneeded packs, which that
//! sweep removes.
//!
//! Most pieces are members of lists that nobody reads. Memory and a start must not grow with them, so such lists are folded: see [`folding`].
//!
//! Reading a damaged piece ends the process, because no correct answer is possible without it. If no snapshot refers to the piece, a restart discards
//! it and rebuilds its records from the log. Snapshots share their pieces, so an older snapshot may have the same damage. If a restart does not help,
//! the replica must be replaced.
//! Must not know: the meaning of the bytes.

mod cached;
mod folding;
mod lists;
mod pack;
mod slots;
mod summary;
mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError, RwLock, TryLockError};

use sha2::{Digest, Sha256};
use stockmesh_coordinator_core::{ColdStore, PieceName, Reads, Stored};

use super::{StorageFault, cache, make_folder, steps, sync_folder};
use cached::Cached;
use pack::{Index, Pack};
use summary::Summary;
use table::{Kept, Table};

/// Size at which a new pack is started.
const PACK_BYTES: u64 = 256 << 20;
/// Approximate limit on the bytes of pieces that one snapshot moves.
const MOVED_AT_ONCE: u64 = 32 << 20;
/// Exit status when a piece can't be read; the same as for any other fault.
const EXIT_FAULT: i32 = 1;

/// The folder.
#[derive(Debug)]
pub struct Pieces {
    folder: PathBuf,
    pack_bytes: u64,
    /// The writer's side. Locked before the table.
    writing: Mutex<Writing>,
    /// Held for reading while unfolded lists must stay so. Locked before the table.
    unfolding: RwLock<()>,
    table: Mutex<Table>,
    /// Packs whose indexes the start has not read. Locked before the table.
    unread: Mutex<Vec<u32>>,
    cached: Mutex<Cached>,
    /// The last write failed. The failure is reported only once until a write succeeds.
    failing: AtomicBool,
    /// Held during each sync, until its failure is noted. Locked after `writing`.
    syncing: Mutex<()>,
    /// The first failed sync. A later sync need not report the loss, so none follows.
    sync_failure: OnceLock<String>,
    /// Bytes written since the start.
    written: AtomicU64,
}

/// Open packs, and full packs not yet sealed, oldest first. Each comes with its pieces since the last seal.
#[derive(Debug, Default)]
struct Writing {
    open: Vec<(u32, Pack, Index)>,
    next: u32,
    /// Packs before this number count as full.
    retired: u32,
    /// Bytes since the last sync.
    unsynced: u64,
}

/// Contents of the folder.
#[cfg(test)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PiecesStanding {
    /// Files.
    pub packs: usize,
    /// Pieces that are needed, without the locators of lists.
    pub pieces: usize,
    /// Bytes that are needed.
    pub live_bytes: u64,
    /// Bytes of all files, about.
    pub bytes: u64,
}

// A panic elsewhere ends the process: what it left half-done is of no use to anybody.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Pieces {
    /// Opens or makes the folder. Nothing is removed before [`Pieces::sweep`].
    ///
    /// # Errors
    /// I/O.
    pub fn open(folder: &Path) -> Result<Self, StorageFault> {
        Self::with_packs_of(folder, PACK_BYTES)
    }

    fn with_packs_of(folder: &Path, pack_bytes: u64) -> Result<Self, StorageFault> {
        make_folder(folder)?;
        let (numbers, summary) = (numbers(folder)?, Summary::read(folder));
        // The summary may name a removed pack, whose number must not return.
        let last = numbers.iter().chain(summary.ends.keys()).max();
        let mut writing = Writing { next: last.map_or(0, |last| last + 1), ..Writing::default() };
        let (mut table, mut unread) = (Table::default(), Vec::new());
        table.is_opening = !numbers.is_empty();
        for number in numbers {
            let pack = Pack::unchecked(folder, number)?;
            if pack.end >= pack_bytes && summary.ends.get(&number) == Some(&pack.end) {
                table.packs.insert(number, Kept::new(pack, false));
                unread.push(number);
            } else if let Some((pack, index)) = Pack::open(folder, number)? {
                // A killed process may have left its last seal unsynced. Older copies of these pieces may be removed now.
                pack.file.sync_data().map_err(StorageFault::io("could not sync", &pack.path))?;
                table.packs.insert(number, Kept::new(pack, false));
                table.add_all(number, &index);
            }
        }
        sync_folder(folder)?;
        table.add_folded(&summary);
        // Writes go on in the latest pack. A pack that lost bytes must not grow back to the length in the summary.
        if let Some((number, kept)) = table.packs.iter_mut().next_back()
            && (summary.ends.get(number).copied().unwrap_or(0)..pack_bytes).contains(&kept.pack.end)
        {
            kept.open = true;
            writing.open.push((*number, kept.pack.clone(), Vec::new()));
        }
        Ok(Self {
            folder: folder.to_owned(),
            pack_bytes,
            writing: Mutex::new(writing),
            unfolding: RwLock::default(),
            table: Mutex::new(table),
            unread: Mutex::new(unread),
            cached: Mutex::default(),
            failing: AtomicBool::new(false),
            syncing: Mutex::default(),
            sync_failure: OnceLock::new(),
            written: AtomicU64::new(0),
        })
    }

    /// Removes unneeded pieces. Call it at startup, after looking up the pieces of every snapshot on disk.
    ///
    /// # Errors
    /// I/O.
    pub fn sweep(&self) -> Result<(), StorageFault> {
        Summary::remove_unfinished(&self.folder)?;
        lock(&self.unread).clear();
        let mut table = lock(&self.table);
        table.forget_unused();
        let Table { packs, emptied, .. } = &mut *table;
        emptied.extend(packs.extract_if(.., |_, kept| !kept.open && kept.pieces == 0).map(|(_, kept)| kept.pack.path));
        // Nothing of these was ever sealed.
        let others = numbers(&self.folder)?.into_iter().filter(|number| !packs.contains_key(number));
        emptied.extend(others.map(|number| self.folder.join(pack::file_name(number))));
        emptied.sort();
        emptied.dedup();
        remove_all(std::mem::take(emptied))
    }

    /// Makes all stored pieces durable, folds idle lists, and removes packs that were already unneeded.
    ///
    /// # Errors
    /// I/O, also of an earlier sync.
    pub fn seal(&self) -> Result<(), StorageFault> {
        let emptied = std::mem::take(&mut lock(&self.table).emptied);
        let mut writing = lock(&self.writing);
        self.write_locators(&mut writing)?;
        for (_, pack, pieces) in writing.open.iter_mut().filter(|(_, _, pieces)| !pieces.is_empty()) {
            self.sync(|| pack.seal(pieces))?;
            pieces.clear();
        }
        writing.unsynced = 0;
        self.sync(|| sync_folder(&self.folder))?;
        steps::done("packs are sealed");
        let retired = writing.retired;
        let is_full = |number: u32, pack: &Pack| pack.end >= self.pack_bytes || number < retired;
        let full: Vec<_> = writing.open.extract_if(.., |(number, pack, _)| is_full(*number, pack)).collect();
        let mut table = lock(&self.table);
        for (number, pack, _) in full.iter().chain(&writing.open) {
            if let Some(kept) = table.packs.get_mut(number) {
                (kept.pack.end, kept.open) = (pack.end, !is_full(*number, pack));
            }
            table.drop_emptied(*number);
        }
        let summary = table.summary();
        drop(table);
        if let Err(fault) = summary.write(&self.folder) {
            tracing::warn!(%fault, "the summary of the pieces is not written: the next start takes longer");
        }
        self.fold_idle();
        drop(writing);
        remove_all(emptied)
    }

    /// Syncs if more than `bytes` are unsynced. Returns whether it synced.
    ///
    /// # Errors
    /// I/O.
    pub fn sync_beyond(&self, bytes: u64) -> Result<bool, StorageFault> {
        let pack = {
            let mut writing = lock(&self.writing);
            if writing.unsynced <= bytes {
                return Ok(false);
            }
            writing.unsynced = 0;
            writing.open.last().map(|(_, pack, _)| pack.clone())
        };
        if let Some(pack) = pack {
            self.sync(|| pack.file.sync_data().map_err(StorageFault::io("could not sync", &pack.path)))?;
        }
        Ok(true)
    }

    fn sync(&self, sync: impl FnOnce() -> Result<(), StorageFault>) -> Result<(), StorageFault> {
        let _syncing = lock(&self.syncing);
        self.check()?;
        sync().inspect_err(|fault| _ = self.sync_failure.set(fault.to_string()))
    }

    /// Checks that no sync has failed. Never waits.
    ///
    /// # Errors
    /// The first failure: the process must stop, because a start discards the pieces that were not sealed.
    pub fn check(&self) -> Result<(), StorageFault> {
        self.sync_failure.get().map_or(Ok(()), |why| Err(StorageFault::Corrupt(format!("pieces may be lost: {why}"))))
    }

    /// Moves live pieces out of full packs that are mostly garbage, a bounded amount per call. Returns the bytes moved. `pause` is called after each
    /// piece.
    ///
    /// # Errors
    /// I/O, and a piece that is damaged.
    pub fn tidy(&self, pause: &mut dyn FnMut()) -> Result<u64, StorageFault> {
        let wasteful = lock(&self.table).wasteful();
        self.move_out(wasteful, pause)
    }

    /// Ends all writes to the present packs, so that [`Pieces::empty_retired`] can remove their garbage.
    pub fn retire_packs(&self) {
        let mut writing = lock(&self.writing);
        writing.retired = writing.next;
    }

    /// As [`Pieces::tidy`] for the retired packs, and then seals. Returns whether all their files are gone.
    ///
    /// # Errors
    /// I/O, and a piece that is damaged.
    pub fn empty_retired(&self, pause: &mut dyn FnMut()) -> Result<bool, StorageFault> {
        let retired = lock(&self.writing).retired;
        let packs = lock(&self.table).packs.range(..retired).map(|(number, _)| *number).collect();
        self.move_out(packs, pause)?;
        self.seal()?;
        let table = lock(&self.table);
        Ok(table.packs.range(..retired).next().is_none() && table.emptied.is_empty())
    }

    fn move_out(&self, packs: Vec<u32>, pause: &mut dyn FnMut()) -> Result<u64, StorageFault> {
        let mut moved = 0;
        for number in packs {
            if moved >= MOVED_AT_ONCE {
                break;
            }
            self.unfold_users_of(number)?;
            let places = lock(&self.table).used_in(number);
            for place in places {
                if moved >= MOVED_AT_ONCE {
                    return Ok(moved);
                }
                moved += self.move_piece(place, number)?;
                pause();
            }
        }
        Ok(moved)
    }

    fn move_piece(&self, place: usize, from: u32) -> Result<u64, StorageFault> {
        let is_there = |table: &Table| table.slot(place).filter(|slot| slot.is_used_in(from)).copied();
        let (slot, pack) = {
            let table = lock(&self.table);
            // Freed meanwhile.
            let Some(slot) = is_there(&table) else { return Ok(0) };
            let Some(kept) = table.packs.get(&from) else { return Ok(0) };
            (slot, kept.pack.clone())
        };
        // The piece may be a locator.
        let bytes = pack.read(slot.span).inspect_err(|_| Summary::remove(&self.folder))?;
        let mut writing = lock(&self.writing);
        let (number, index) = self.append(&mut writing, &[(slot.name, &bytes)])?;
        let span = index[0].1;
        let mut table = lock(&self.table);
        if is_there(&table).is_some_and(|now| now.name == slot.name) {
            table.moved(place, number, span);
        }
        Ok(bytes.len() as u64)
    }

    /// Appends to the open pack, or to a new one.
    fn append(&self, writing: &mut Writing, new: &[(PieceName, &[u8])]) -> Result<(u32, Index), StorageFault> {
        if writing.open.last().is_none_or(|(number, pack, _)| pack.end >= self.pack_bytes || *number < writing.retired)
        {
            let number = writing.next;
            let pack = Pack::create(&self.folder, number)?;
            writing.next += 1;
            lock(&self.table).packs.insert(number, Kept::new(pack.clone(), true));
            writing.open.push((number, pack, Vec::new()));
        }
        let Some((number, pack, pieces)) = writing.open.last_mut() else {
            return Err(StorageFault::Corrupt("no pack is open".to_owned()));
        };
        let before = pack.end;
        let index = pack.append(new)?;
        pieces.extend(&index);
        writing.unsynced += pack.end - before;
        self.written.fetch_add(pack.end - before, Ordering::Relaxed);
        if let Some(kept) = lock(&self.table).packs.get_mut(number) {
            kept.pack.end = pack.end;
        }
        Ok((*number, index))
    }

    /// As [`Pieces::store`]. Releases the lock before it advises the page cache.
    fn write(
        &self,
        mut writing: MutexGuard<'_, Writing>,
        pieces: &[(PieceName, &[u8])],
        reads: Reads,
    ) -> Result<Vec<Stored>, StorageFault> {
        let (stored, (number, index)) = self.store(&mut writing, pieces)?;
        drop(writing);
        // A snapshot that stores a folded list again has just written its members again. The next snapshot must find them.
        self.unfold_intact(stored.iter().map(|stored| stored.place as usize));
        if reads == Reads::Seldom {
            self.release_older(number, &index);
        }
        Ok(stored)
    }

    /// Writes the pieces that are not in the table, and begins one use of each piece. A member of a folded list is written again, because a search
    /// would cost more. Also returns the pack and the index of the written pieces.
    fn store(
        &self,
        writing: &mut Writing,
        pieces: &[(PieceName, &[u8])],
    ) -> Result<(Vec<Stored>, (u32, Index)), StorageFault> {
        // Known pieces are used from here on, so that none is freed during the write.
        let known: Vec<Option<u64>> = pieces.iter().map(|(name, _)| lock(&self.table).find(name)).collect();
        let mut names = BTreeSet::new();
        let new = pieces.iter().zip(&known).filter(|((name, _), known)| known.is_none() && names.insert(name));
        let new: Vec<_> = new.map(|(piece, _)| *piece).collect();
        let appended = if new.is_empty() { Ok((0, Index::new())) } else { self.append(writing, &new) };
        let (number, index) = appended.inspect_err(|_| known.iter().flatten().for_each(|place| self.free(*place)))?;
        let mut table = lock(&self.table);
        table.add_all(number, &index);
        let stored = pieces
            .iter()
            .zip(known)
            .map(|((name, _), known)| known.or_else(|| table.find(name)).map(|place| Stored { place, name: *name }));
        let stored: Option<Vec<Stored>> = stored.collect();
        Ok((stored.ok_or_else(|| StorageFault::Corrupt("a written piece is gone".to_owned()))?, (number, index)))
    }

    /// Releases as many old pieces from the page cache as were just written.
    fn release_older(&self, number: u32, written: &Index) {
        let (Some((_, first)), Some((_, last))) = (written.first(), written.last()) else { return };
        let runs = lock(&self.cached).add(number, first.offset..last.end());
        for (number, run) in runs {
            // A removed pack has no pages left.
            let Some(file) = lock(&self.table).packs.get(&number).map(|kept| kept.pack.file.clone()) else { continue };
            cache::release(&file, run);
        }
    }

    fn told(&self, written: Result<Vec<Stored>, StorageFault>) -> Option<Vec<Stored>> {
        match written {
            Ok(stored) => {
                self.failing.store(false, Ordering::Relaxed);
                Some(stored)
            }
            Err(fault) => {
                if !self.failing.swap(true, Ordering::Relaxed) {
                    tracing::warn!(%fault, "records can't be put on disk: memory grows with every order until this is mended");
                }
                None
            }
        }
    }

    /// Reads a piece that is in use.
    ///
    /// # Errors
    /// I/O and damage.
    pub fn read(&self, place: u64) -> Result<Vec<u8>, StorageFault> {
        let located = lock(&self.table).locate(place as usize);
        let (pack, span) = located.ok_or_else(|| StorageFault::Corrupt(format!("piece {place} is gone")))?;
        pack.read(span)
    }

    /// Whether a piece is here. May read every list.
    #[must_use]
    pub fn has(&self, name: &PieceName) -> bool {
        self.search(|table| table.place_of(name)).unwrap_or_else(|fault| self.end(&fault)).is_some()
    }

    /// Bytes of pieces that were written since the start.
    #[must_use]
    pub fn written(&self) -> u64 {
        self.written.load(Ordering::Relaxed)
    }

    /// Contents of the folder. Unfolds all lists, which would otherwise count shared members twice.
    #[cfg(test)]
    #[must_use]
    pub fn standing(&self) -> PiecesStanding {
        self.search(|_| None::<()>).unwrap();
        let table = lock(&self.table);
        let packs = table.packs.values();
        let all = packs.fold(PiecesStanding::default(), |sum, kept| PiecesStanding {
            packs: sum.packs + 1,
            pieces: sum.pieces + kept.pieces,
            live_bytes: sum.live_bytes + kept.live,
            bytes: sum.bytes + kept.pack.end,
        });
        PiecesStanding { pieces: all.pieces - table.summary().lists.len(), ..all }
    }

    fn end(&self, fault: &StorageFault) -> ! {
        tracing::error!(
            %fault,
            folder = %self.folder.display(),
            "records that were out of memory can't be read: the replica stops. Check the disk. If a start does not help, remove this replica \
             from the group and add one on an empty folder under a new id: see `cluster member --help`"
        );
        std::process::exit(EXIT_FAULT)
    }
}

fn numbers(folder: &Path) -> Result<Vec<u32>, StorageFault> {
    let wrap = || StorageFault::io("could not list", folder);
    let mut numbers = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(wrap())? {
        numbers.extend(pack::number_of(&entry.map_err(wrap())?.file_name().to_string_lossy()));
    }
    numbers.sort_unstable();
    Ok(numbers)
}

fn remove_all(paths: Vec<PathBuf>) -> Result<(), StorageFault> {
    paths.iter().try_for_each(|path| {
        std::fs::remove_file(path).map_err(StorageFault::io("could not remove", path))?;
        steps::done("a pack is removed");
        Ok(())
    })
}

fn named(bytes: &[u8]) -> (PieceName, &[u8]) {
    (Sha256::digest(bytes).into(), bytes)
}

impl ColdStore for Pieces {
    fn put(&self, bytes: &[u8]) -> Option<Stored> {
        let piece = named(bytes);
        self.told(self.write(lock(&self.writing), &[piece], Reads::Often))?.pop()
    }

    fn put_all(&self, pieces: &[Vec<u8>], reads: Reads) -> Option<Vec<Stored>> {
        let pieces: Vec<_> = pieces.iter().map(|bytes| named(bytes)).collect();
        self.told(self.write(lock(&self.writing), &pieces, reads))
    }

    fn offer(&self, bytes: &[u8]) -> Option<Stored> {
        let writing = match self.writing.try_lock() {
            Ok(writing) => writing,
            Err(TryLockError::Poisoned(poisoned)) => poisoned.into_inner(),
            Err(TryLockError::WouldBlock) => return None,
        };
        self.told(self.write(writing, &[named(bytes)], Reads::Often))?.pop()
    }

    fn find(&self, name: &PieceName) -> Option<u64> {
        self.search(|table| table.find(name)).unwrap_or_else(|fault| self.end(&fault))
    }

    fn keep_members(&self, list: u64) -> Option<usize> {
        self.keep_list(list as usize).unwrap_or_else(|fault| self.end(&fault))
    }

    fn members(&self, list: u64) -> Vec<Stored> {
        self.members_of(list as usize).unwrap_or_else(|fault| self.end(&fault))
    }

    fn get(&self, place: u64) -> Vec<u8> {
        self.read(place).unwrap_or_else(|fault| self.end(&fault))
    }

    fn read_ahead(&self, place: u64) {
        let table = lock(&self.table);
        let place = place as usize;
        let located = [Some(place), table.lists.folded_locator(place)].map(|place| table.locate(place?));
        drop(table);
        for (pack, span) in located.into_iter().flatten() {
            cache::read_ahead(&pack.file, span.offset..span.end());
        }
    }

    fn free(&self, place: u64) {
        lock(&self.table).free(place as usize);
    }

    fn unreadable(&self, place: u64, why: &str) -> ! {
        self.end(&StorageFault::Corrupt(format!("the records of piece {place} can't be decoded: {why}")))
    }
}
