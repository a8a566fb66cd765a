//! Copies the restore log to the places where backups go, within seconds, and fetches such a copy for a restore.
//!
//! The log's files only grow, so each is kept as blocks. New bytes go as *tails*, which the last block takes in every 64 KiB:
//!
//! | name | content |
//! |---|---|
//! | `PREFIXlog/GENERATION/PATH/BLOCK` | up to 256 KiB of a file: a nonce, and the block sealed under its name. Earlier releases also wrote it plain |
//! | `PREFIXlog/GENERATION/PATH/tail-N` | sealed alike: an offset of 8 bytes, highest first, and the bytes from there. N counts from the last write of a block |
//! | `PREFIXlog/GENERATION/complete` | written once every file was sent |
//!
//! A restore begins a new generation, because it may rewrite files. Generations sort by age.
//!
//! A pass sends a few blocks of each file, so a large one holds up only the readers of its feeds. A file that has left the log is deleted once all
//! others are complete. A file counts up to its first missing block, so a deletion begins with its first.
//! Must not know: the content of the files.

use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File};
use std::io::Write as _;
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Component, Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context as _, ensure};
use futures::future::try_join_all;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use kit::keys::hex;
use kit::restore_log::{BASE, COPIED, FIRST, PAGES, WHOLE};
use ring::digest::{SHA256, digest};
use stockmesh_service::clock::now_ms;

use super::bucket::Bucket;
use super::cipher::BlockKey;
use super::key::RecoveryKey;
use super::policy::{self, Outcome, Policy};
use super::service_logs::{REPLICAS, SITES};
use super::storage::Storage;
use super::{SET_ASIDE, archive, names, remove, stamp, survivors};
use crate::folder::{self, Folder, RESTORE_LOG};

const BLOCK: u64 = 256 << 10;
/// A block is written again when its file passes a multiple of this. That sends each byte about 3.5 times, and keeps the tails few.
const STEP: u64 = BLOCK / 4;
const TAIL: &str = "tail-";
/// Requests at a time, and blocks of one file in a pass.
const AT_ONCE: usize = 8;
const POLL: Duration = Duration::from_secs(1);
/// A longer round is begun anew, with what it has sent.
const ROUND: Duration = Duration::from_secs(60);
const COMPLETE: &str = "complete";
/// Folder in the log for the generation's name, and for what each place has.
pub(super) const PROGRESS: &str = "copies";

/// State of the copies.
#[derive(Clone, Default)]
pub(super) struct CopyStatus {
    pub copied_ms: i64,
    pub failure: String,
    pub failure_ms: i64,
}

static STATUS: Mutex<Option<CopyStatus>> = Mutex::new(None);

pub(super) fn status() -> CopyStatus {
    STATUS.lock().unwrap_or_else(PoisonError::into_inner).clone().unwrap_or_default()
}

/// A place that keeps backups.
pub(super) enum Place {
    Folder(PathBuf),
    Bucket(Box<Bucket>),
}

impl Place {
    async fn put(&self, name: &str, content: Vec<u8>) -> anyhow::Result<()> {
        match self {
            Self::Bucket(bucket) => bucket.put(name, content).await,
            Self::Folder(dir) => {
                ensure!(dir.is_dir(), "the folder {} is missing: mount its disk", dir.display());
                folder::write_bytes(&dir.join(name), &content)
            }
        }
    }

    async fn get(&self, name: &str) -> anyhow::Result<Vec<u8>> {
        match self {
            Self::Bucket(bucket) => bucket.get(name).await,
            Self::Folder(dir) => Ok(fs::read(dir.join(name))?),
        }
    }

    async fn delete(&self, name: &str) -> anyhow::Result<()> {
        match self {
            Self::Bucket(bucket) => bucket.delete(name).await,
            Self::Folder(dir) => {
                let file = dir.join(name);
                remove(&file)?;
                // Fails at the first folder that is not empty.
                let _ = file.ancestors().skip(1).take_while(|parent| parent != dir).try_for_each(fs::remove_dir);
                Ok(())
            }
        }
    }

    /// The sorted names below a folder, which ends with a slash.
    async fn list(&self, below: &str) -> anyhow::Result<Vec<String>> {
        let mut all = Vec::new();
        match self {
            Self::Bucket(bucket) => all = bucket.list(below, true).await?,
            Self::Folder(dir) => archive::list(dir, below, &mut all)?,
        }
        all.retain(|name| !name.ends_with(".partial"));
        Ok(all)
    }
}

/// The identities and lengths of files, by their paths in the business's folder.
type Files = BTreeMap<String, (String, u64)>;

struct Copy {
    place: Place,
    /// `PREFIXlog/GENERATION/`.
    base: String,
    key: BlockKey,
    progress: PathBuf,
    /// Contents of the place.
    sent: Files,
    /// The next tail of each file. One that is not listed gets its block first.
    tails: BTreeMap<String, u32>,
    is_complete: bool,
    /// Whether `obsolete` lacks nothing.
    is_tidy: bool,
    /// Names that wait for their deletion.
    obsolete: VecDeque<String>,
}

/// The files to copy, of those that are listed.
fn measure(folder: &Folder, listed: Vec<String>) -> Files {
    let is_own =
        |part: &str| [PROGRESS, WHOLE].contains(&part) || part.starts_with(SET_ASIDE) || part.ends_with(".partial");
    let measured = |path: String| {
        let about = fs::metadata(folder.root().join(&path)).ok()?;
        let born = about.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok()).unwrap_or_default();
        Some((path, (format!("{} {}", about.ino(), born.as_nanos()), about.len())))
    };
    listed.into_iter().filter(|path| !path.split('/').any(is_own)).filter_map(measured).collect()
}

/// The files in the order of sending: those of the sites, the books and all others, then the replicas', then the desk's pages.
///
/// A pass may break off anywhere, and only the books can give a feed back to its source: a coordinator that knows of a shipment that the site
/// lacks books a loss. So readers are sent after their sources, and measured before them.
fn files(folder: &Folder) -> anyhow::Result<[Files; 3]> {
    let (pages, replicas) = (format!("{RESTORE_LOG}/{PAGES}/"), format!("{RESTORE_LOG}/{REPLICAS}"));
    let measured = |is_wanted: &dyn Fn(&str) -> bool| -> anyhow::Result<Files> {
        // Revoked certificates belong to the log too.
        let mut listed = vec!["certificates/ca.crl".to_owned()];
        archive::list(folder.root(), &format!("{RESTORE_LOG}/"), &mut listed)?;
        listed.retain(|path| is_wanted(path.as_str()));
        Ok(measure(folder, listed))
    };
    let last = measured(&|path: &str| path.starts_with(&pages))?;
    let second = measured(&|path: &str| path.starts_with(&replicas))?;
    let first = measured(&|path: &str| !path.starts_with(&pages) && !path.starts_with(&replicas))?;
    Ok([first, second, last])
}

/// Whether a file holds feeds that a later stage of [`files`] may have read.
fn has_feeds(folder: &Folder, path: &str) -> bool {
    folder.root().join(path).starts_with(folder.arrivals())
        || [SITES, REPLICAS].iter().any(|prefix| path.starts_with(&format!("{RESTORE_LOG}/{prefix}")))
}

impl Copy {
    async fn open(folder: &Folder, (address, place): (&str, Place), passphrase: &str) -> anyhow::Result<Self> {
        let dir = folder.restore_log().join(PROGRESS);
        let generation = match folder::read(&dir.join("generation"))? {
            Some(generation) => generation,
            None => format!("{}-{}", stamp(now_ms()), hex(&rand::random::<[u8; 8]>())),
        };
        folder::write(&dir.join("generation"), &generation)?;
        // Another passphrase must not be mixed into a copy that exists.
        let key = BlockKey::new(passphrase, &generation)?;
        let base = format!("{}log/{generation}-{}/", policy::main_prefix(folder)?, key.id());
        let progress = dir.join(hex(&digest(&SHA256, format!("{address} {base}").as_bytes()).as_ref()[..8]));
        let there = place.list(&base).await?;
        let sent =
            folder::read(&progress)?.filter(|_| !there.is_empty()).and_then(|text| serde_json::from_str(&text).ok());
        let is_complete = there.contains(&format!("{base}{COMPLETE}"));
        Ok(Self {
            place,
            base,
            key,
            progress,
            sent: sent.unwrap_or_default(),
            tails: BTreeMap::new(),
            is_complete,
            is_tidy: false,
            obsolete: VecDeque::new(),
        })
    }

    fn sent_bytes(&self, path: &str) -> u64 {
        self.sent.get(path).map_or(0, |(_, length)| *length)
    }

    /// Sends bytes of a file, as a block or as this tail. Returns whether the file is still there.
    async fn send_part(
        &self,
        folder: &Folder,
        path: &str,
        range: Range<u64>,
        tail: Option<u32>,
    ) -> anyhow::Result<bool> {
        let file = match File::open(folder.root().join(path)) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(false),
            file => file?,
        };
        let mut block = vec![0; usize::try_from(range.end - range.start)?];
        file.read_exact_at(&mut block, range.start).with_context(|| format!("{path} can't be read"))?;
        let (name, block) = match tail {
            Some(tail) => (format!("{TAIL}{tail:05}"), [&range.start.to_be_bytes()[..], &block].concat()),
            None => (format!("{:08}", range.start / BLOCK), block),
        };
        let name = format!("{}{path}/{name}", self.base);
        self.place.put(&name, self.key.seal(&name, block)?).await.map(|()| true)
    }

    /// Sends the next blocks of these files, and returns those that are still behind.
    async fn send(&mut self, folder: &Folder, files: &Files) -> anyhow::Result<Vec<String>> {
        let (mut blocks, mut sent) = (Vec::new(), Files::new());
        for (path, (identity, length)) in files {
            if self.sent.get(path).is_some_and(|(known, sent)| known != identity || sent > length) {
                for name in self.place.list(&format!("{}{path}/", self.base)).await? {
                    self.place.delete(&name).await?;
                }
                self.sent.remove(path);
            }
            let start = self.sent_bytes(path);
            if start < *length {
                let end = (*length).min((start / BLOCK + AT_ONCE as u64) * BLOCK);
                if let Some(tail) = self.tails.get(path).filter(|_| start > 0 && start / STEP == end / STEP) {
                    blocks.push((path, start..end, Some(*tail)));
                } else {
                    let numbers = start / BLOCK..end.div_ceil(BLOCK);
                    blocks.extend(numbers.map(|number| (path, number * BLOCK..end.min((number + 1) * BLOCK), None)));
                }
                sent.insert(path.clone(), (identity.clone(), end));
            }
        }
        let requests: Vec<_> =
            blocks.iter().map(|(path, range, tail)| self.send_part(folder, path, range.clone(), *tail)).collect();
        let found: Vec<bool> = stream::iter(requests).buffered(AT_ONCE).try_collect().await?;
        for ((path, _, tail), is_found) in blocks.into_iter().zip(found) {
            if is_found {
                self.tails.insert(path.clone(), tail.map_or(0, |tail| tail + 1));
            } else {
                sent.remove(path);
            }
        }
        self.sent.append(&mut sent);
        Ok(files
            .iter()
            .filter(|(path, (_, length))| self.sent_bytes(path) < *length)
            .map(|(path, _)| path.clone())
            .collect())
    }

    /// Whether a name belongs to an older generation, or to a file that has left the log.
    fn is_obsolete(&self, name: &str) -> bool {
        let log = self.base.split_inclusive('/').next().unwrap_or_default().len();
        match name.strip_prefix(&self.base) {
            Some(rest) => rest.rsplit_once('/').is_some_and(|(path, _)| !self.sent.contains_key(path)),
            None => name[log..].get(..15) <= self.base[log..].get(..15),
        }
    }

    /// Deletes a few obsolete names. The place is listed only after a file has left the log.
    async fn tidy(&mut self) -> anyhow::Result<()> {
        if !self.is_tidy {
            let mut all = self.place.list(self.base.split_inclusive('/').next().unwrap_or_default()).await?;
            all.retain(|name| self.is_obsolete(name));
            // The mark of an old generation goes first.
            for mark in all.extract_if(.., |name| name.ends_with(COMPLETE)).collect::<Vec<_>>() {
                self.place.delete(&mark).await?;
            }
            (self.obsolete, self.is_tidy) = (all.into(), true);
        }
        let count = self.obsolete.len().min(AT_ONCE);
        // A file of that name may have come back.
        let due: Vec<_> = self.obsolete.range(..count).filter(|name| self.is_obsolete(name)).collect();
        try_join_all(due.into_iter().map(|name| self.place.delete(name))).await?;
        self.obsolete.drain(..count);
        Ok(())
    }

    /// One pass. `has_newest_backup`: the place no longer needs what the log has dropped.
    async fn follow(&mut self, folder: &Folder, has_newest_backup: bool) -> anyhow::Result<Pass> {
        let (before, stages, mut behind) = (self.sent.clone(), files(folder)?, Vec::<String>::new());
        for stage in &stages {
            if !behind.iter().any(|path| has_feeds(folder, path)) {
                behind.extend(self.send(folder, stage).await?);
            }
        }
        if behind.is_empty() && !self.is_complete {
            self.place.put(&format!("{}{COMPLETE}", self.base), Vec::new()).await?;
            self.is_complete = true;
        }
        let may_delete = behind.is_empty() && has_newest_backup;
        if may_delete {
            let count = self.sent.len();
            self.sent.retain(|path, _| stages.iter().any(|stage| stage.contains_key(path)));
            self.tails.retain(|path, _| self.sent.contains_key(path));
            self.is_tidy &= self.sent.len() == count;
        }
        if self.sent != before {
            folder::write(&self.progress, &serde_json::to_string(&self.sent)?)?;
        }
        if may_delete {
            self.tidy().await?;
        }
        // The desk's rounds count once the place has a base of their run. A later base adds nothing to them.
        let [.., pages] = &stages;
        let first = pages.keys().filter_map(|path| path.strip_suffix(FIRST)).next_back();
        let has_base = first.is_none_or(|first| {
            pages.keys().any(|path| path.ends_with(BASE) && path.as_str() > first && !behind.contains(path))
        });
        Ok(if !has_base || !self.is_complete || behind.iter().any(|path| !path.ends_with(BASE)) {
            Pass::Behind
        } else if !behind.is_empty() || (may_delete && !self.obsolete.is_empty()) {
            Pass::Busy
        } else {
            Pass::Done
        })
    }
}

/// Until then, the copy from before the restore is the only one that fits a backup.
fn is_backed_up_since_restore(folder: &Folder) -> bool {
    Outcome::read(folder).good_ms >= survivors::restored_ms(folder.root())
}

/// The outcome of a pass, the best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Pass {
    NoPlace,
    Done,
    /// It has all that a restore needs, and more to send or delete.
    Busy,
    Behind,
}

/// The open copies, by the settings that they were opened with.
#[derive(Default)]
struct Copies {
    of_folder: Option<((PathBuf, String), Copy)>,
    of_storage: Option<((Storage, String), Copy)>,
}

impl Copies {
    async fn follow_folder(&mut self, folder: &Folder) -> anyhow::Result<Pass> {
        let policy = Policy::read(folder)?;
        if !policy.has_own_folder() {
            return Ok(Pass::NoPlace);
        }
        let wanted = (policy.dir(folder), policy.secret(folder)?);
        if self.of_folder.as_ref().is_none_or(|(known, _)| *known != wanted) {
            let place = (&*wanted.0.to_string_lossy(), Place::Folder(wanted.0.clone()));
            self.of_folder = Some((wanted.clone(), Copy::open(folder, place, &wanted.1).await?));
        }
        let Some((_, copy)) = &mut self.of_folder else { return Ok(Pass::NoPlace) };
        copy.follow(folder, is_backed_up_since_restore(folder)).await
    }

    async fn follow_storage(&mut self, folder: &Folder) -> anyhow::Result<Pass> {
        let Some(storage) = Storage::read(folder)? else { return Ok(Pass::NoPlace) };
        let secret = storage.secret(&RecoveryKey::of(folder)?).to_owned();
        if self.of_storage.as_ref().is_none_or(|(known, _)| known.0 != storage || known.1 != secret) {
            let place = (storage.url.as_str(), Place::Bucket(Box::new(storage.bucket()?)));
            let copy = Copy::open(folder, place, &secret).await?;
            self.of_storage = Some(((storage, secret), copy));
        }
        let (Some((_, copy)), outcome) = (&mut self.of_storage, Outcome::read(folder)) else {
            return Ok(Pass::NoPlace);
        };
        let is_stored = outcome.stored_ms > 0 && outcome.stored_ms >= outcome.good_ms;
        copy.follow(folder, is_stored && is_backed_up_since_restore(folder)).await
    }
}

/// Keeps the copies up to date for as long as the launcher runs.
pub(super) async fn follow(folder: &Folder) -> std::convert::Infallible {
    let mut copies = Copies::default();
    loop {
        let begun_ms = now_ms();
        let here = copies.follow_folder(folder).await;
        let away =
            tokio::time::timeout(ROUND, copies.follow_storage(folder)).await.context("the storage is slow").flatten();
        let before = status();
        let pass = here.and_then(|here| Ok(here.max(away?)));
        let after = match &pass {
            Ok(Pass::NoPlace) => CopyStatus::default(),
            Ok(Pass::Behind) => CopyStatus { copied_ms: before.copied_ms, ..CopyStatus::default() },
            Ok(Pass::Done | Pass::Busy) => {
                // Without the note, the desk stops waiting for the copies.
                let _ = kit::standby::note_time(&folder.restore_log().join(COPIED), begun_ms);
                CopyStatus { copied_ms: begun_ms, ..CopyStatus::default() }
            }
            Err(error) => {
                let failure_ms = if before.failure.is_empty() { begun_ms } else { before.failure_ms };
                CopyStatus { failure: format!("{error:#}"), failure_ms, ..before }
            }
        };
        *STATUS.lock().unwrap_or_else(PoisonError::into_inner) = Some(after);
        // A copy to a folder never waits by itself, and the launcher has other work.
        tokio::time::sleep(if pass.is_ok_and(|pass| pass > Pass::Done) { POLL / 50 } else { POLL }).await;
    }
}

/// What a place has for a restore.
#[derive(PartialEq, Eq)]
#[cfg_attr(test, derive(Debug))]
pub(super) enum Fetched {
    Nothing,
    /// A complete copy that none of the secrets opens, and that may be the newest. Nothing was written.
    Sealed,
    /// With the secret that opened it; `None`: it is plain.
    Copy(Option<String>),
}

/// Writes the newest copy in a place into `dir`, laid out like the business's folder. `skips_sealed`: copies that no secret opens don't count.
pub(super) async fn fetch(
    place: &Place,
    prefix: &str,
    secrets: &[String],
    skips_sealed: bool,
    dir: &Path,
) -> anyhow::Result<Fetched> {
    let log = format!("{prefix}log/");
    let all = place.list(&log).await?;
    let mut copies = Vec::new();
    for base in all.iter().filter_map(|name| name.strip_suffix(COMPLETE)) {
        let parts = base[log.len()..].trim_end_matches('/').rsplit_once('-');
        copies.extend(parts.map(|(generation, id)| (generation, id != "plain", id, base)));
    }
    // A generation has several copies after a change of the secret. A plain one is its oldest, and the others' order is unknown.
    copies.sort_unstable();
    let (mut opened, mut newest) = (None, "");
    for (generation, is_sealed, id, base) in copies.into_iter().rev() {
        if generation < newest {
            break;
        }
        let mut keys = secrets.iter().filter_map(|secret| Some((BlockKey::new(secret, generation).ok()?, secret)));
        let key = if is_sealed { keys.find(|(key, _)| key.id() == id) } else { None };
        if key.is_some() || !is_sealed {
            (opened, newest) = (opened.or(Some((base, key))), generation);
        } else if !skips_sealed {
            return Ok(Fetched::Sealed);
        }
    }
    let Some((base, key)) = opened else { return Ok(Fetched::Nothing) };
    let requests: Vec<_> = all
        .iter()
        .filter(|name| name.starts_with(base))
        .map(|name| async move { (name, place.get(name).await) })
        .collect();
    let mut blocks = stream::iter(requests).buffered(AT_ONCE);
    while let Some((name, block)) = blocks.next().await {
        let Some((path, number)) = name[base.len()..].rsplit_once('/') else { continue };
        ensure!(
            Path::new(path).components().all(|part| matches!(part, Component::Normal(_))),
            "{name} is no part of a log"
        );
        let (file, block) = (dir.join(path), block?);
        let length = file.metadata().map_or(0, |file| file.len());
        let is_tail = number.starts_with(TAIL);
        if !is_tail && number.parse::<u64>().ok().map(|number| number * BLOCK) != Some(length) {
            continue;
        }
        let block = if let Some((key, _)) = &key { key.open(name, block)? } else { block };
        // Tails sort after the blocks, which may have taken them in.
        let new = match block.split_first_chunk().filter(|_| is_tail) {
            Some((offset, bytes)) => {
                length.checked_sub(u64::from_be_bytes(*offset)).and_then(|had| bytes.get(usize::try_from(had).ok()?..))
            }
            None => Some(&block[..]),
        };
        if let Some(new) = new {
            folder::make_private(file.parent().unwrap_or(dir))?;
            fs::OpenOptions::new().create(true).append(true).open(file)?.write_all(new)?;
        }
    }
    Ok(if names(dir)?.is_empty() { Fetched::Nothing } else { Fetched::Copy(key.map(|(_, secret)| secret.clone())) })
}

#[cfg(test)]
mod tests;
