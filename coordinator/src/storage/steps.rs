//! Marks the durable steps of storage, for crash tests. Tests copy the folder after each step, as a crash would leave it. Outside tests a step costs
//! nothing.

#[cfg(test)]
pub(crate) use watched::{Crash, copy, crashes, done};

/// Marks the end of a step.
#[cfg(not(test))]
pub(crate) fn done(_step: &str) {}

#[cfg(test)]
mod watched {
    use std::cell::RefCell;
    use std::path::{Path, PathBuf};

    use tempfile::TempDir;

    /// A copy of a folder, as a crash after a step would leave it.
    pub(crate) struct Crash {
        pub(crate) step: String,
        pub(crate) folder: TempDir,
    }

    thread_local!(static WATCHED: RefCell<Option<(PathBuf, Vec<Crash>)>> = const { RefCell::new(None) });

    /// Marks the end of a step.
    pub(crate) fn done(step: &str) {
        WATCHED.with_borrow_mut(|watched| {
            if let Some((folder, crashes)) = watched {
                crashes.push(Crash { step: step.to_owned(), folder: copy(folder) });
            }
        });
    }

    /// Runs `act`, and copies a folder after each durable step that this thread takes.
    pub(crate) fn crashes<T>(folder: &Path, act: impl FnOnce() -> T) -> (T, Vec<Crash>) {
        WATCHED.set(Some((folder.to_owned(), Vec::new())));
        let done = act();
        (done, WATCHED.take().map(|(_, crashes)| crashes).unwrap_or_default())
    }

    /// Copies a folder with all that is in it.
    pub(crate) fn copy(folder: &Path) -> TempDir {
        let to = tempfile::tempdir().unwrap();
        copy_to(folder, to.path());
        to
    }

    fn copy_to(from: &Path, to: &Path) {
        for entry in std::fs::read_dir(from).unwrap() {
            let entry = entry.unwrap();
            let to = to.join(entry.file_name());
            if entry.file_type().unwrap().is_dir() {
                std::fs::create_dir(&to).unwrap();
                copy_to(&entry.path(), &to);
            } else {
                std::fs::copy(entry.path(), to).unwrap();
            }
        }
    }
}
