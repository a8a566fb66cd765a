//! The revocation list in a folder, beside the authority's certificate, where all services of the machine read it.
//!
//! Must not know: the holders of the certificates.

use std::path::PathBuf;

use stockmesh_service::certs::RevocationList;

use super::channel::authority;
use crate::folder::{self, Folder};

fn file(folder: &Folder) -> PathBuf {
    RevocationList::path_beside(&folder.certificates().join("ca.pem"))
}

/// The list as PEM; empty: there is none.
pub(super) fn text(folder: &Folder) -> String {
    folder::read(&file(folder)).ok().flatten().unwrap_or_default()
}

/// A list that is missing, damaged or foreign counts as empty, with the number 0.
pub(super) fn verified(folder: &Folder, pem: &str) -> RevocationList {
    let list = authority(folder).ok().and_then(|ca| RevocationList::from_pem(pem.as_bytes(), ca.as_bytes()).ok());
    list.unwrap_or_default()
}

/// Whether `offered` is signed by the authority, differs from the folder's list, and is not older.
pub(super) fn is_news(folder: &Folder, offered: &str) -> bool {
    let own = text(folder);
    offered != own && verified(folder, offered).number() >= verified(folder, &own).number().max(1)
}

/// Stores `offered` if it is news.
pub(super) fn install(folder: &Folder, offered: &str) -> anyhow::Result<()> {
    if is_news(folder, offered) { folder::write(&file(folder), offered) } else { Ok(()) }
}
