//! The log's files: raft-engine's own, written so that a sync needs few requests to the disk. Every order waits for each of these requests.
//!
//! - The pages of a reused file may have left the cache. The kernel reads such a page before it changes a part of it. So a write that enters a page
//!   fills it with zeros.
//! - A new file's blocks are only reserved. The first write to each block also changes the file's block map. So a small write fills the next blocks
//!   with zeros.
//! - Written pages leave the cache soon, because only a start or a follower far behind reads them.
//!
//! In the newest file, the engine takes zeros for the end of the log. In any other file, zeros count as damage.

use std::fs::File;
use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_engine::env::{DefaultFileSystem, FileSystem, Handle, Permission, WriteExt};

use crate::storage::cache;

/// A multiple of the usual file systems' blocks.
const PAGE: u64 = 4 << 10;
static ZEROS: [u8; PAGE as usize] = [0; PAGE as usize];
/// New blocks are filled up to a multiple of this.
const FILLED_AT_ONCE: u64 = 128 << 10;
/// Larger writes fill no blocks ahead: the zeros would cost more than the block map.
const SMALL: usize = 32 << 10;
/// Bytes that leave the cache together. At least as many stay, because only synced pages can leave.
const RELEASED_AT_ONCE: u64 = 1 << 20;

pub(super) struct Files;

/// An open file.
pub(super) struct Opened {
    handle: Arc<<DefaultFileSystem as FileSystem>::Handle>,
    path: PathBuf,
}

/// Appends to one file.
pub(super) struct Appender {
    writer: <DefaultFileSystem as FileSystem>::Writer,
    /// The same file, because the engine hides its descriptor.
    advised: File,
    /// The engine knows of at least this length. Zeros beyond it would not be cut off when the file is finished.
    length: u64,
    /// The blocks up to here were written before.
    filled: u64,
    /// Bytes up to here have left the cache.
    released: u64,
}

impl FileSystem for Files {
    type Handle = Opened;
    type Reader = <DefaultFileSystem as FileSystem>::Reader;
    type Writer = Appender;

    fn create<P: AsRef<Path>>(&self, path: P) -> io::Result<Opened> {
        Ok(Opened { handle: DefaultFileSystem.create(&path)?.into(), path: path.as_ref().to_owned() })
    }

    fn open<P: AsRef<Path>>(&self, path: P, permission: Permission) -> io::Result<Opened> {
        Ok(Opened { handle: DefaultFileSystem.open(&path, permission)?.into(), path: path.as_ref().to_owned() })
    }

    fn delete<P: AsRef<Path>>(&self, path: P) -> io::Result<()> {
        DefaultFileSystem.delete(path)
    }

    fn rename<P: AsRef<Path>>(&self, from: P, to: P) -> io::Result<()> {
        DefaultFileSystem.rename(from, to)
    }

    /// A scrub deletes spare files without the engine's knowledge.
    fn reuse<P: AsRef<Path>>(&self, from: P, to: P) -> io::Result<()> {
        match std::fs::rename(from, &to) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => self.create(to).map(drop),
            renamed => renamed,
        }
    }

    fn new_reader(&self, opened: Arc<Opened>) -> io::Result<Self::Reader> {
        DefaultFileSystem.new_reader(opened.handle.clone())
    }

    fn new_writer(&self, opened: Arc<Opened>) -> io::Result<Appender> {
        let length = opened.file_size()? as u64;
        Ok(Appender {
            writer: DefaultFileSystem.new_writer(opened.handle.clone())?,
            advised: File::open(&opened.path)?,
            length,
            filled: length,
            released: 0,
        })
    }
}

impl Handle for Opened {
    fn truncate(&self, length: usize) -> io::Result<()> {
        Handle::truncate(&*self.handle, length)
    }

    fn file_size(&self) -> io::Result<usize> {
        self.handle.file_size()
    }

    fn sync(&self) -> io::Result<()> {
        self.handle.sync()
    }
}

impl Appender {
    /// The end of the zeros that follow a write.
    fn padded_end(&self, start: u64, bytes: usize) -> u64 {
        let end = start + bytes as u64;
        let unit = if start == 0 {
            // The header is synced before a reused file's new name is. After a power cut, the file must still be valid under its old name.
            1
        } else if end > self.filled && bytes <= SMALL {
            FILLED_AT_ONCE
        } else if end > start.next_multiple_of(PAGE) {
            PAGE
        } else {
            // The last write left this page in the cache.
            1
        };
        end.next_multiple_of(unit).min(self.length).max(end)
    }

    fn release_before(&mut self, end: u64) {
        let old = (end / RELEASED_AT_ONCE).saturating_sub(1) * RELEASED_AT_ONCE;
        if old > self.released {
            cache::release(&self.advised, std::mem::replace(&mut self.released, old)..old);
        }
    }
}

impl Write for Appender {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let start = self.writer.stream_position()?;
        let (end, padded_end) = (start + bytes.len() as u64, self.padded_end(start, bytes.len()));
        if padded_end > end {
            let page_end = end.next_multiple_of(PAGE).min(padded_end);
            // Of a large write, only the last page is copied to add its zeros.
            let (pages, rest) =
                bytes.split_at(if bytes.len() > SMALL { bytes.len() - (end % PAGE) as usize } else { 0 });
            self.writer.write_all(pages)?;
            self.writer.write_all(&[rest, &ZEROS[..(page_end - end) as usize]].concat())?;
            // Page by page: the kernel caches a larger write as one unit, and handles that whole unit at each later sync.
            for page in (page_end..padded_end).step_by(ZEROS.len()) {
                self.writer.write_all(&ZEROS[..PAGE.min(padded_end - page) as usize])?;
            }
            self.writer.seek(SeekFrom::Start(end))?;
        } else {
            self.writer.write_all(bytes)?;
        }
        self.filled = self.filled.max(padded_end);
        self.release_before(start);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer.flush()
    }
}

impl Seek for Appender {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.writer.seek(to)
    }
}

impl WriteExt for Appender {
    fn truncate(&mut self, length: usize) -> io::Result<()> {
        self.length = length as u64;
        self.filled = self.filled.min(self.length);
        self.writer.truncate(length)
    }

    fn allocate(&mut self, offset: usize, size: usize) -> io::Result<()> {
        self.writer.allocate(offset, size)?;
        self.length = self.length.max((offset + size) as u64);
        Ok(())
    }
}

impl Drop for Appender {
    fn drop(&mut self) {
        if let Ok(end) = self.writer.stream_position() {
            cache::release(&self.advised, 0..end);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt;

    use raft::eraftpb::Entry;
    use raft_engine::{Command, Config, Engine, LogBatch, ReadableSize};

    use super::super::Entries;
    use super::*;

    /// Bytes of a file's header.
    const HEADER: usize = 69;

    fn appender(path: &Path) -> Appender {
        Files.new_writer(Arc::new(Files.create(path).unwrap())).unwrap()
    }

    /// Each run of equal bytes, with its end.
    fn runs(path: &Path) -> Vec<(u8, usize)> {
        let mut end = 0;
        let ended = |run: &[u8]| {
            end += run.len();
            (run[0], end)
        };
        std::fs::read(path).unwrap().chunk_by(u8::eq).map(ended).collect()
    }

    #[test]
    fn a_reused_file_gets_whole_pages_after_its_header_and_keeps_its_length() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, [9; 10_000]).unwrap();
        let mut appender = appender(file.path());
        appender.write_all(&[1; 100]).unwrap();
        assert_eq!(runs(file.path()), [(1, 100), (9, 10_000)]);
        appender.write_all(&[2; 3_996]).unwrap();
        assert_eq!(runs(file.path()), [(1, 100), (2, 4_096), (9, 10_000)]);
        appender.write_all(&[3; 4]).unwrap();
        assert_eq!(runs(file.path())[2..], [(3, 4_100), (0, 8_192), (9, 10_000)]);
        appender.write_all(&[4; 4_900]).unwrap();
        assert_eq!(runs(file.path())[3..], [(4, 9_000), (0, 10_000)]);
    }

    #[test]
    fn only_small_writes_fill_new_blocks_and_only_reserved_ones() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut appender = appender(file.path());
        appender.allocate(0, 300 << 10).unwrap();
        let filled = [1, 100, 130 << 10, 4 << 10, 125 << 10, 4 << 10].map(|bytes| {
            appender.write_all(&vec![1; bytes]).unwrap();
            appender.filled >> 10
        });
        assert_eq!(filled, [0, 128, 132, 256, 260, 300]);
        assert_eq!(runs(file.path()), [(1, (263 << 10) + 101), (0, 300 << 10)]);
        // As after a failed write.
        appender.truncate(10).unwrap();
        appender.write_all(&[2; 5_000]).unwrap();
        assert_eq!(runs(file.path()), [(1, 10), (2, 5_010)]);
    }

    #[test]
    fn a_large_write_keeps_its_bytes_wherever_it_ends_in_a_page() {
        for length in [SMALL + 1, 9 * PAGE as usize - 101, 9 * PAGE as usize - 100, 9 * PAGE as usize - 99] {
            let file = tempfile::NamedTempFile::new().unwrap();
            let mut expected = vec![9; 50_000];
            std::fs::write(&file, &expected).unwrap();
            let (mut appender, end) = (appender(file.path()), 100 + length);
            expected[..end].iter_mut().enumerate().for_each(|(at, byte)| *byte = (at % 251) as u8);
            expected[end..end.next_multiple_of(PAGE as usize)].fill(0);
            appender.write_all(&expected[..100]).unwrap();
            appender.write_all(&expected[100..end]).unwrap();
            assert!(std::fs::read(&file).unwrap() == expected, "{length} bytes");
            assert_eq!(appender.stream_position().unwrap(), end as u64);
        }
    }

    #[test]
    fn a_crash_before_the_last_page_of_a_large_write_loses_only_that_write() {
        let folder = tempfile::tempdir().unwrap();
        let config = Config { target_file_size: ReadableSize(150_000), ..config(folder.path()) };
        let engine = Engine::open_with_file_system(config.clone(), Arc::new(Files)).unwrap();
        for key in 1..=2 {
            let mut batch = LogBatch::default();
            batch.put(1, vec![key], vec![key; 2 * SMALL]).unwrap();
            engine.write(&mut batch, true).unwrap();
        }
        drop(engine);
        let file = folder.path().join("0000000000000001.raftlog");
        let mut bytes = std::fs::read(&file).unwrap();
        bytes.truncate(bytes.len() / PAGE as usize * PAGE as usize);
        // The rest of a reused file.
        bytes.resize(150_000, 9);
        std::fs::write(&file, bytes).unwrap();
        let reopened = Engine::open(config).unwrap();
        assert_eq!([1, 2].map(|key| reopened.get(1, &[key]).is_some()), [true, false]);
    }

    fn config(folder: &Path) -> Config {
        Config {
            dir: folder.to_string_lossy().into_owned(),
            target_file_size: ReadableSize(20_000),
            purge_threshold: ReadableSize(200_000),
            batch_compression_threshold: ReadableSize(0),
            ..Config::default()
        }
    }

    #[test]
    fn a_reused_file_with_its_new_header_opens_under_its_old_name() {
        let folder = tempfile::tempdir().unwrap();
        let engine = Engine::open(config(folder.path())).unwrap();
        for key in 0..2 {
            let mut batch = LogBatch::default();
            batch.put(1, vec![key], vec![7; 30_000]).unwrap();
            engine.write(&mut batch, true).unwrap();
        }
        drop(engine);
        let older = folder.path().join("0000000000000001.raftlog");
        appender(&older).write_all(&std::fs::read(&older).unwrap()[..HEADER]).unwrap();
        assert!(Engine::open(config(folder.path())).unwrap().get(1, &[0]).is_some());
    }

    /// The copies are opened with the engine's own files, as release 0.1.0 opens them.
    #[test]
    fn a_crash_after_any_write_to_new_and_reused_files_loses_no_entry() {
        const KEPT: u64 = 5;
        let entry = |index: u64| Entry {
            index,
            data: vec![index as u8; (index * 1_237 % 9_000) as usize].into(),
            ..Entry::default()
        };
        let folder = tempfile::tempdir().unwrap();
        let engine = Engine::open_with_file_system(config(folder.path()), Arc::new(Files)).unwrap();
        let first_file = File::open(folder.path().join("0000000000000001.raftlog")).unwrap();
        for index in 1..=80u64 {
            let first = index.saturating_sub(KEPT) + 1;
            let mut batch = LogBatch::default();
            batch.add_entries::<Entries>(1, &[entry(index)]).unwrap();
            batch.add_command(1, Command::Compact { index: first });
            engine.write(&mut batch, false).unwrap();
            let crashed = tempfile::tempdir().unwrap();
            for file in std::fs::read_dir(folder.path()).unwrap().map(Result::unwrap) {
                std::fs::copy(file.path(), crashed.path().join(file.file_name())).unwrap();
            }
            let (reopened, mut found) = (Engine::open(config(crashed.path())).unwrap(), Vec::new());
            reopened.fetch_entries_to::<Entries>(1, first, index + 1, None, &mut found).unwrap();
            assert!(found.into_iter().eq((first..=index).map(entry)), "after entry {index}");
            assert_eq!(reopened.last_index(1), Some(index));
            engine.purge_expired_files().unwrap();
        }
        let is_renamed = !folder.path().join("0000000000000001.raftlog").exists();
        assert!(is_renamed && first_file.metadata().unwrap().nlink() == 1, "the first file was not reused");
    }
}
