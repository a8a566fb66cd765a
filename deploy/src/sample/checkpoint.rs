//! The record of an unfinished sample, from which the next start goes on.
//!
//! Must not know: the steps, or services.

use std::path::PathBuf;

use kit::keys::hex;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use stockmesh_service::clock::now_ms;
use stockmesh_types::BusinessDate;

use super::TIME_ZONE;
use super::sign_in::SignIn;
use crate::folder::{self, Folder};

/// Its file marks a sample that nobody could sign in to yet. An empty file: there is nothing to go on from.
pub(super) fn file(folder: &Folder) -> PathBuf {
    folder.root().join("sample.partial")
}

#[derive(Serialize, Deserialize)]
pub(super) struct Checkpoint {
    began_ms: i64,
    pub steps_done: usize,
    pub sign_in: SignIn,
}

fn local_date(time_ms: i64) -> anyhow::Result<BusinessDate> {
    Ok(BusinessDate::parse(&jiff::Timestamp::from_millisecond(time_ms)?.in_tz(TIME_ZONE)?.date().to_string())?)
}

impl Checkpoint {
    pub fn new() -> Self {
        Self { began_ms: now_ms(), steps_done: 0, sign_in: SignIn::new() }
    }

    /// The folder's checkpoint, if it is of today: the sample's trade is that of one day, and request ids expire.
    pub fn load(folder: &Folder) -> anyhow::Result<Option<Self>> {
        let stored = folder::read(&file(folder))?.and_then(|text| serde_json::from_str::<Self>(&text).ok());
        let today = local_date(now_ms())?;
        Ok(stored.filter(|stored| stored.today().is_ok_and(|date| date == today)))
    }

    pub fn save(&self, folder: &Folder) -> anyhow::Result<()> {
        folder::write(&file(folder), &serde_json::to_string(self)?)
    }

    /// The day on which the set-up began.
    pub fn today(&self) -> anyhow::Result<BusinessDate> {
        local_date(self.began_ms)
    }

    /// A UUIDv7 that is the same for `name` at each start, so that a repeated step takes effect once.
    pub fn request_id(&self, name: &str) -> String {
        let (time, hash) = (format!("{:012x}", self.began_ms), hex(digest(&SHA256, name.as_bytes()).as_ref()));
        format!("{}-{}-7{}-8{}-{}", &time[..8], &time[8..], &hash[..3], &hash[3..6], &hash[6..18])
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_types::RequestId;

    use super::*;

    #[test]
    fn request_ids_survive_a_restart_on_the_same_day() {
        let dir = tempfile::tempdir().unwrap();
        let (folder, first) = (Folder::new(dir.path()).unwrap(), Checkpoint::new());
        first.save(&folder).unwrap();
        let id = Checkpoint::load(&folder).unwrap().unwrap().request_id("bill");
        assert!(RequestId::new(&id).is_ok() && id == first.request_id("bill") && id != first.request_id("order"));

        Checkpoint { began_ms: now_ms() - 25 * 3_600_000, ..first }.save(&folder).unwrap();
        assert!(Checkpoint::load(&folder).unwrap().is_none());
    }
}
