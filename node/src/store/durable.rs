//! Makes files and folders durable. Every sync of a node goes through here, so that a test can observe each sync and simulate a power cut,
//! which loses unsynced data.
//!
//! A file's bytes are durable after [`sync_file`]. Its name is durable after [`sync_dir`] on its folder.
//!
//! Must not know: the content of files.

use std::fs::File;
use std::path::Path;
use std::sync::OnceLock;

use super::StoreError;

static LISTENER: OnceLock<fn(&Path)> = OnceLock::new();

/// Calls `listener` after each sync of a file or folder in this process. For tests; the first listener stays.
pub fn listen(listener: fn(&Path)) {
    LISTENER.get_or_init(|| listener);
}

fn tell(path: &Path) {
    if let Some(listener) = LISTENER.get() {
        listener(path);
    }
}

/// Makes the bytes of a file durable.
pub(crate) fn sync_file(file: &File, path: &Path) -> Result<(), StoreError> {
    file.sync_data().map_err(StoreError::file(path))?;
    tell(path);
    Ok(())
}

/// Makes the names in a folder durable.
pub(crate) fn sync_dir(dir: &Path) -> Result<(), StoreError> {
    // A relative path of one part has an empty parent, which is the working folder.
    let dir = if dir.as_os_str().is_empty() { Path::new(".") } else { dir };
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(StoreError::file(dir))?;
    tell(dir);
    Ok(())
}

/// Makes a folder and its contents durable. The folder's own name needs a sync of its parent.
pub(crate) fn sync_tree(dir: &Path) -> Result<(), StoreError> {
    for entry in std::fs::read_dir(dir).map_err(StoreError::file(dir))? {
        let path = entry.map_err(StoreError::file(dir))?.path();
        if path.is_dir() {
            sync_tree(&path)?;
        } else {
            let file = File::open(&path).map_err(StoreError::file(&path))?;
            sync_file(&file, &path)?;
        }
    }
    sync_dir(dir)
}
