//! The storage off the machine: its stored settings, sending a backup there, and fetching one.
//!
//! All that goes there is encrypted by the recovery key, or by the storage's own passphrase if it has one.
//! Must not know: the content of a backup.

use std::fs::File;
use std::io::{self, BufWriter, Seek as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use serde::{Deserialize, Serialize};
use stockmesh_office_proto::v1::BackupStorage;
use stockmesh_types::{Reason, Reject};

use super::bucket::{Access, Bucket};
use super::cipher::{Decryptor, Encryptor};
use super::commands::MIN_PASSPHRASE;
use super::key::RecoveryKey;
use super::policy::{self, ENDING, Outcome};
use super::{nightly, remove};
use crate::folder::{self, Folder};
use crate::launcher::fault;
use crate::tell;

pub(super) const FILE: &str = "storage.json";
/// Less than the desk waits for the launcher.
const TRIED_WITHIN: Duration = Duration::from_secs(8);

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Storage {
    pub url: String,
    region: String,
    access_key: String,
    secret_key: String,
    /// `None`: the recovery key takes its place. After a rollback, an earlier release refuses that, whereas it would encrypt by an empty one.
    pub passphrase: Option<String>,
}

impl Storage {
    pub(super) fn read(folder: &Folder) -> anyhow::Result<Option<Self>> {
        let text = folder::read(&folder.root().join(FILE))?;
        text.map(|text| serde_json::from_str(&text)).transpose().with_context(|| format!("{FILE} is damaged"))
    }

    pub(super) fn bucket(&self) -> anyhow::Result<Bucket> {
        Bucket::new(
            &self.url,
            Access { id: self.access_key.clone(), secret: self.secret_key.clone(), region: self.region.clone() },
        )
    }

    /// The passphrase of all that is sent.
    pub(super) fn secret<'a>(&'a self, key: &'a RecoveryKey) -> &'a str {
        self.passphrase.as_deref().unwrap_or(&key.text)
    }

    pub(super) fn without_secrets(self) -> BackupStorage {
        BackupStorage { url: self.url, region: self.region, access_key: self.access_key, ..BackupStorage::default() }
    }

    fn entered(entered: BackupStorage, stored: Self) -> Result<Self, Reject> {
        let [url, region, access_key] =
            [entered.url, entered.region, entered.access_key].map(|text| text.trim().to_owned());
        let is_same = (&url, &access_key) == (&stored.url, &stored.access_key);
        let secret_key = if entered.secret_key.is_empty() && is_same { stored.secret_key } else { entered.secret_key };
        let passphrase = if entered.passphrase.is_empty() { stored.passphrase } else { Some(entered.passphrase) };
        let refuse = |field: &str, message: String| Err(Reject::new(Reason::InvalidValue, message).field(field));
        if secret_key.is_empty() {
            return refuse("secret_key", "enter the secret of this access key".to_owned());
        }
        if passphrase.as_ref().is_some_and(|own| own.chars().count() < MIN_PASSPHRASE || own.contains(char::is_control))
        {
            return refuse("passphrase", format!("a passphrase is one line of at least {MIN_PASSPHRASE} characters"));
        }
        if passphrase.as_deref().is_some_and(stockmesh_desk_core::common_passwords::is_common) {
            return refuse("passphrase", "anybody would try this one first: take four unrelated words".to_owned());
        }
        Ok(Self { url, region, access_key, secret_key, passphrase })
    }

    async fn try_out(&self, folder: &Folder) -> anyhow::Result<()> {
        let (bucket, content) = (self.bucket()?, rand::random::<[u8; 16]>());
        // Under the backups' prefix, so that a locked version of it is purged with theirs.
        let name = format!("{}test-{}", policy::main_prefix(folder)?, kit::keys::hex(&content));
        // Some servers make a missing bucket when a file is written.
        bucket.list(&name, false).await?;
        bucket.put(&name, content.to_vec()).await?;
        ensure!(bucket.get(&name).await? == content, "the storage does not give back what it was sent");
        bucket.delete(&name).await
    }

    /// Sends a backup, and deletes the expired ones there. `sealed_by`: the passphrase that the file has.
    pub(super) async fn send(
        &self,
        file: &Path,
        sealed_by: &str,
        key: &RecoveryKey,
        prefix: &str,
        keep_days: u16,
    ) -> anyhow::Result<()> {
        let (bucket, (dir, name)) =
            (self.bucket()?.patient(), file.parent().zip(file.file_name()).context("the backup has no name")?);
        let mut sealed = File::open(file)?;
        if sealed_by != self.secret(key) {
            let mut plain = Decryptor::new(sealed, sealed_by)?;
            sealed = tempfile::tempfile_in(dir)?;
            let mut output = Encryptor::new(BufWriter::new(&sealed), self.secret(key))?;
            io::copy(&mut plain, &mut output)?;
            output.finish()?;
            sealed.rewind()?;
        }
        bucket.upload(&name.to_string_lossy(), &sealed).await?;
        for name in policy::expired(&bucket.list(prefix, false).await?, prefix, keep_days, key) {
            bucket.delete(name).await?;
        }
        // The backup is safe there, and a lock or a key's rights may be meant to keep the old ones. The next backup tries again.
        match bucket.purge(prefix).await {
            Ok(0) => {}
            Ok(count) => tell(format!(
                "The storage keeps {count} old versions: they are locked, or its key may not delete them."
            )),
            Err(error) => tell(format!("The storage's old versions, if it keeps any, were not deleted: {error:#}")),
        }
        Ok(())
    }
}

/// Tries a storage, keeps it, and asks for a first backup. `None` ends the sending.
pub(crate) async fn set(folder: &Folder, entered: Option<BackupStorage>) -> Result<(), Reject> {
    let (file, stored) = (folder.root().join(FILE), Storage::read(folder).ok().flatten().unwrap_or_default());
    let storage = entered.map(|entered| Storage::entered(entered, stored.clone())).transpose()?;
    if let Some(storage) = &storage {
        let tried =
            tokio::time::timeout(TRIED_WITHIN, storage.try_out(folder)).await.context("the storage does not answer");
        tried.flatten().map_err(|error| Reject::new(Reason::InvalidValue, error.to_string()))?;
    }
    let keep = || {
        if storage.as_ref() != Some(&stored) {
            Outcome { stored_ms: 0, ..Outcome::read(folder) }.save(folder)?;
        }
        let Some(storage) = &storage else { return remove(&file) };
        folder::write(&file, &serde_json::to_string_pretty(storage)?)?;
        nightly::request(folder)
    };
    keep().map_err(|error| fault(&error))
}

/// Fetches the backup that `url` names, or else the newest one in that folder, into `dir`. Returns the file, and the bucket's folder.
pub(super) async fn fetch(url: &str, access: Access, dir: &Path) -> anyhow::Result<(PathBuf, Bucket)> {
    let (place, named) = url.rsplit_once('/').filter(|_| url.ends_with(ENDING)).unwrap_or((url, ""));
    let bucket = Bucket::new(place, access)?;
    let mut names = bucket.list(if named.is_empty() { "stockmesh-" } else { named }, false).await?;
    names.retain(|name| name.ends_with(ENDING));
    let newest = names.last().with_context(|| format!("there is no backup at {url}"))?;
    ensure!(
        names.iter().all(|name| name.split('-').nth(1) == newest.split('-').nth(1)),
        "several businesses have backups there: add the name of one to the address. They are {}",
        names.join(", ")
    );
    tell(format!("Fetching {newest} ..."));
    let (file, bucket) = (dir.join(newest), bucket.patient());
    bucket.download(newest, &File::create(&file)?).await?;
    Ok((file, bucket))
}
