//! Tests truncated or altered backups, incomplete copies, and a failure of the second disk, which holds a copy of arrivals. Each fault is
//! reported, and only safely stored data is acknowledged.

use crate::common;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use common::process::{Finance, kept_address, offline};
use common::{Chains, Feeds, received, start_beside};
use stockmesh_finance::arrivals::Log;
use stockmesh_finance::store::{FILE_NAME, Store, StoreError, doubt_of, open_reader};
use stockmesh_finance::writer::{self, WriterFault, WriterHandle};
use stockmesh_finance_core::Settings;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_types::{FeedId, Reason, Reject};

const PATIENCE: Duration = Duration::from_secs(60);

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap()
}

/// A node that receives goods, entry by entry.
#[derive(Default)]
struct Node {
    feeds: Feeds,
    chains: Chains,
    count: usize,
}

impl Node {
    fn next(&mut self) -> (FeedId, FeedEntry) {
        self.count += 1;
        self.chains.append(&self.feeds.send("node/dc-1", received(&format!("R{}", self.count), "A", 3, 100)))
    }

    fn send(&mut self, handle: &WriterHandle, entries: usize) {
        for _ in 0..entries {
            let (feed, entry) = self.next();
            runtime().block_on(handle.apply(feed, vec![entry])).unwrap();
        }
    }
}

fn copy_books(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    std::fs::copy(from.join(FILE_NAME), to.join(FILE_NAME)).unwrap();
}

fn start_again(dir: &Path, arrivals: Option<&Path>) -> Result<(), WriterFault> {
    let store = Store::open(dir, "main")?;
    let signer = stockmesh_finance::signing::Signer::open(&dir.join("key"), "main").unwrap();
    let (handle, writer) = writer::start(store, "main", Settings::default(), signer, arrivals)?;
    drop(handle);
    writer.join()
}

#[test]
fn a_plain_copy_without_its_last_batches_is_not_called_whole() {
    let (dir, second, copies) =
        (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut node = Node::default();
    let (handle, writer) = start_beside(dir.path(), Settings::default(), Some(second.path()));
    node.send(&handle, 20);
    let early = copies.path().join("early");
    copy_books(dir.path(), &early);
    node.send(&handle, 20);
    drop(handle);
    writer.join().unwrap();
    let whole = open_reader(dir.path()).unwrap().archive_end().unwrap();
    assert_eq!(doubt_of(dir.path()).unwrap(), None);

    // Elsewhere: the file says itself that it was in use.
    let doubt = doubt_of(&early).unwrap().unwrap();
    assert!(doubt.contains("without the file books.sqlite-wal"), "{doubt}");
    for _ in 0..2 {
        // A start that was refused changes nothing about it.
        let refused = start_again(&early, None).unwrap_err();
        assert!(matches!(refused, WriterFault::Store(StoreError::Behind(_))), "{refused}");
    }
    // In its old place: something beside it knows more.
    copy_books(&early, dir.path());
    let doubt = doubt_of(dir.path()).unwrap().unwrap();
    assert!(doubt.contains(&format!("had come to row {}", whole.row)), "{doubt}");
    assert!(matches!(start_again(dir.path(), None), Err(WriterFault::Store(StoreError::Behind(_)))));
    // The second place has what is missing.
    for place in [dir.path(), &early] {
        start_again(place, Some(second.path())).unwrap();
        assert_eq!(open_reader(place).unwrap().archive_end().unwrap(), whole);
        assert_eq!(doubt_of(place).unwrap(), None);
    }
    // One that was closed in order is complete by itself.
    copy_books(dir.path(), &copies.path().join("closed"));
    assert_eq!(doubt_of(&copies.path().join("closed")).unwrap(), None);
}

#[test]
fn nothing_is_answered_for_while_the_second_place_fails() {
    let (dir, disk) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let second = disk.path().join("finance");
    let refused = start_again(dir.path(), Some(&second)).unwrap_err().to_string();
    assert!(refused.contains("Is its disk mounted?"), "{refused}");
    std::fs::create_dir(&second).unwrap();
    let mut node = Node::default();
    let (handle, writer) = start_beside(dir.path(), Settings::default(), Some(&second));
    node.send(&handle, 10);
    let known = handle.cursor(node.chains.heads().keys().next().unwrap());
    // The disk is gone: the next segment can't begin.
    std::fs::remove_dir_all(&second).unwrap();
    handle.cover(0);
    let (feed, entry) = node.next();
    let send = || -> Result<Head, Reject> { runtime().block_on(handle.apply(feed.clone(), vec![entry.clone()])) };
    let end = Instant::now() + PATIENCE;
    while handle.second_place().unwrap().failing.is_empty() {
        assert!(Instant::now() < end);
        std::thread::sleep(Duration::from_millis(5));
    }
    assert_eq!(send().unwrap_err().reason, Reason::ArrivalsNotWritten);
    assert_eq!(handle.cursor(&feed), known);
    // Another disk is there: it gets everything, and finance goes on.
    std::fs::create_dir(&second).unwrap();
    while let Err(reject) = send() {
        assert_eq!(reject.reason, Reason::ArrivalsNotWritten);
        assert!(Instant::now() < end, "{reject}");
        std::thread::sleep(Duration::from_millis(50));
    }
    node.send(&handle, 3);
    drop(handle);
    writer.join().unwrap();
    let end = open_reader(dir.path()).unwrap().archive_end().unwrap();
    assert_eq!(Log::read_end(&second, "main").unwrap().unwrap().next.end(), end);
    // Books that are gone come back from it alone.
    let empty = tempfile::tempdir().unwrap();
    start_again(empty.path(), Some(&second)).unwrap();
    assert_eq!(open_reader(empty.path()).unwrap().archive_end().unwrap(), end);
    assert!(Log::read_end(&second, "other").unwrap_err().to_string().contains("arrivals of finance/main"));
}

#[test]
fn another_history_is_neither_continued_nor_written_over() {
    let (one, other, second) =
        (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (mut node, mut twin) = (Node::default(), Node { count: 100, ..Node::default() });
    let (handle, writer) = start_beside(one.path(), Settings::default(), Some(second.path()));
    node.send(&handle, 5);
    drop(handle);
    writer.join().unwrap();
    for entries in [5, 9] {
        let (handle, writer) = start_beside(other.path(), Settings::default(), None);
        twin.send(&handle, entries);
        drop(handle);
        writer.join().unwrap();
        let refused = start_again(other.path(), Some(second.path())).unwrap_err().to_string();
        assert!(refused.contains("another history"), "{refused}");
    }
}

struct Service {
    dir: tempfile::TempDir,
    config: String,
}

impl Service {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let books = dir.path().join("books");
        std::fs::write(dir.path().join("finance.toml"), format!("listen = \"127.0.0.1:0\"\ndata_dir = {books:?}\n"))
            .unwrap();
        let config = dir.path().join("finance.toml").display().to_string();
        Self { dir, config }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }
}

#[test]
fn a_backup_that_was_cut_or_changed_is_refused_with_its_cause() {
    let service = Service::new();
    let (handle, writer) = common::start(&service.path("books"));
    Node::default().send(&handle, 50);
    drop(handle);
    writer.join().unwrap();
    let mut finance = Finance::start(service.dir.path(), &kept_address());
    let backup = service.path("one.backup");
    let (code, text) = finance.run(&["backup", backup.to_str().unwrap()]);
    assert_eq!(code, Some(0), "{text}");
    let (code, text) = finance.run(&["backup", backup.to_str().unwrap()]);
    assert!(code == Some(2) && text.contains("exists"), "{text}");
    assert!(finance.json(&["status"])["last_backup_time_ms"].as_i64().unwrap() > 0);
    finance.kill();

    let restore = |file: &Path, into: &str| {
        let into = service.path(into);
        offline(&[
            "restore",
            "--config",
            &service.config,
            "--data-dir",
            into.to_str().unwrap(),
            "--file",
            file.to_str().unwrap(),
        ])
    };
    let (code, text) = restore(&backup, "books");
    assert!(code == Some(1) && text.contains("never written over"), "{text}");
    let whole = std::fs::read(&backup).unwrap();
    let broken = service.path("broken.backup");
    let mut flipped = whole.clone();
    flipped[whole.len() / 2] ^= 1;
    for (bytes, cause) in [
        (&whole[..whole.len() - 1], "does not end as a backup"),
        (&whole[..whole.len() / 2], "does not end as a backup"),
        (&whole[whole.len() / 2..], "bytes of books"),
        (&flipped, "SHA-256"),
        (b"nothing".as_slice(), "does not end as a backup"),
    ] {
        std::fs::write(&broken, bytes).unwrap();
        let (code, text) = restore(&broken, "new");
        assert!(code == Some(1) && text.contains(cause), "{cause}: {text}");
        assert!(!service.path("new").join(FILE_NAME).exists());
    }
    // A backup is a file of books, which tools read; a change shows there too.
    let verify = |file: &Path| offline(&["verify", "--quick", "--data-dir", file.to_str().unwrap()]);
    assert_eq!(verify(&backup).0, Some(0), "{}", verify(&backup).1);
    std::fs::write(&broken, &flipped).unwrap();
    assert_eq!(verify(&broken).0, Some(1), "{}", verify(&broken).1);

    let (code, text) = restore(&backup, "new");
    assert_eq!(code, Some(0), "{text}");
    let places = ["books", "new"].map(|name| open_reader(&service.path(name)).unwrap().place().unwrap());
    assert_eq!((places[0].meta.head, &places[0].cursors), (places[1].meta.head, &places[1].cursors));
    // A plain copy with the file beside it is taken as well.
    let copy = service.path("copy.sqlite");
    std::fs::copy(service.path("new").join(FILE_NAME), &copy).unwrap();
    let (code, text) = restore(&copy, "third");
    assert_eq!(code, Some(0), "{text}");
}
