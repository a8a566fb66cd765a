//! Advises the kernel's page cache: which bytes will be read soon, and which hardly ever.
//!
//! Every order adds a kilobyte to files that are written once and seldom read. The kernel would keep all of it until memory is full, and then reclaim
//! a page for each new one. In a virtual machine, the host must also provide each page at its first use. A page that was just released is cheaper.
//! Must not know: the content of the files.

use std::fs::File;
use std::ops::Range;
use std::path::Path;

#[derive(Clone, Copy)]
enum Advice {
    ReadAhead,
    Release,
}

/// Begins to read a range, and does not wait for it.
pub(crate) fn read_ahead(file: &File, range: Range<u64>) {
    advise(file, range, Advice::ReadAhead);
}

/// Releases the synced pages within a range.
pub(crate) fn release(file: &File, range: Range<u64>) {
    advise(file, range, Advice::Release);
}

/// Releases a whole file, unless it was removed meanwhile.
pub(crate) fn release_file(path: &Path) {
    if let Ok(file) = File::open(path)
        && let Ok(metadata) = file.metadata()
    {
        release(&file, 0..metadata.len());
    }
}

#[cfg(target_os = "linux")]
fn advise(file: &File, range: Range<u64>, advice: Advice) {
    use nix::fcntl::{PosixFadviseAdvice, posix_fadvise};
    let advice = match advice {
        Advice::ReadAhead => PosixFadviseAdvice::POSIX_FADV_WILLNEED,
        Advice::Release => PosixFadviseAdvice::POSIX_FADV_DONTNEED,
    };
    // A length of 0 would mean the rest of the file.
    if let (Ok(offset), Ok(length @ 1..)) = (range.start.try_into(), range.end.saturating_sub(range.start).try_into()) {
        // Refused advice costs only time.
        let _ = posix_fadvise(file, offset, length, advice);
    }
}

/// Other kernels get no advice.
#[cfg(not(target_os = "linux"))]
fn advise(_: &File, _: Range<u64>, _: Advice) {}
