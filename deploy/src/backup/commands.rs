//! The commands `backup`, `restore`, `upgrade` and `status --check`: their arguments and questions.
//!
//! Must not know: the steps of each.

use std::io::{IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use clap::Args;
use stockmesh_service::clock::now_ms;

use super::archive::Archive;
use super::policy::{self, ENDING, Outcome, Policy};
use super::services::{Services, found, require_owner};
use super::{check, stamp, take};
use crate::folder::{self, Folder};
use crate::process::ServiceKind;
use crate::tell;

const PASSPHRASE: &str = "STOCKMESH_PASSPHRASE";
const MIN_PASSPHRASE: usize = 12;

#[derive(Args)]
pub(crate) struct BackupArgs {
    /// New file to write; default: one in the folder of the nightly backups
    file: Option<PathBuf>,
    /// Encrypt it by a passphrase of at least 12 characters, from STOCKMESH_PASSPHRASE or the terminal
    #[arg(long)]
    encrypt: bool,
    /// Encrypt it by the first line of this file
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

#[derive(Args, Default)]
pub(crate) struct RestoreArgs {
    /// The backup
    pub(super) file: PathBuf,
    /// File whose first line is the passphrase; default: STOCKMESH_PASSPHRASE, or the terminal
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
    /// Accept the loss of work and erasures since the backup, without being asked
    #[arg(long)]
    pub(super) yes: bool,
    /// Last invoice or credit note number that a customer got, without its prefix; 0: none. Needed unless the arrivals log survived
    #[arg(long, value_name = "[ENTITY=]NUMBER")]
    pub(super) last_invoice: Vec<String>,
    /// Set finance's arrivals log aside, because it is damaged or begins after this backup
    #[arg(long)]
    pub(super) without_arrivals: bool,
    /// Remains of the business in another folder, whose erasures and revocations are applied again
    #[arg(long, value_name = "FOLDER")]
    pub(super) survivor: Option<PathBuf>,
    /// Keep each site closed until people have recorded its later shipments and counts, and opened it
    #[arg(long)]
    pub(super) audit: bool,
}

/// Reads a line from the terminal. Without one, the error names `instead`.
pub(super) fn prompt(question: &str, instead: &str) -> anyhow::Result<String> {
    ensure!(std::io::stdin().is_terminal(), "there is no terminal to ask at: give {instead}. Nothing was changed");
    write!(std::io::stderr(), "{question}: ")?;
    let mut line = String::new();
    std::io::stdin().read_line(&mut line)?;
    Ok(line.trim_end_matches(['\r', '\n']).to_owned())
}

fn prompt_unseen(question: &str) -> anyhow::Result<String> {
    let stty = |mode: &str| std::process::Command::new("stty").arg(mode).status().is_ok_and(|ended| ended.success());
    let instead = format!("--passphrase-file or {PASSPHRASE}");
    ensure!(std::io::stdin().is_terminal() && stty("-echo"), "a passphrase is needed: give {instead}");
    let answer = prompt(question, &instead);
    stty("echo");
    eprintln!();
    answer
}

fn passphrase(file: Option<&Path>, is_new: bool) -> anyhow::Result<String> {
    let passphrase = if let Some(file) = file {
        let text = folder::read(file)?.with_context(|| format!("the passphrase file {} is missing", file.display()))?;
        text.lines().next().unwrap_or_default().to_owned()
    } else if let Ok(passphrase) = std::env::var(PASSPHRASE) {
        passphrase
    } else {
        let typed = prompt_unseen("Passphrase")?;
        ensure!(!is_new || typed == prompt_unseen("Passphrase again")?, "the two passphrases differ");
        typed
    };
    ensure!(
        !is_new || passphrase.chars().count() >= MIN_PASSPHRASE,
        "a passphrase needs at least {MIN_PASSPHRASE} characters"
    );
    Ok(passphrase)
}

pub(crate) async fn backup(folder: &Folder, args: BackupArgs) -> anyhow::Result<bool> {
    require_owner(folder)?;
    let (services, policy) = (Services::new(folder, found(folder)?)?, Policy::read(folder)?);
    if services.processes.iter().all(|process| process.kind == ServiceKind::Coordinator)
        && crate::join::is_joined(folder)
    {
        tell("This machine runs only a replica, whose data is in the main machine's backup.");
        return Outcome { since_ms: now_ms(), ..Outcome::default() }.save(folder).map(|()| true);
    }
    let source = args.passphrase_file.or_else(|| policy.passphrase_file.clone().filter(|_| !args.encrypt));
    let secret = (args.encrypt || source.is_some()).then(|| passphrase(source.as_deref(), true)).transpose()?;
    let (_alone, prefix) = (take::lock(folder)?, policy::prefix(&services)?);
    let file = match &args.file {
        Some(file) => std::path::absolute(file)?,
        None => policy.ready_dir(folder)?.join(format!("{prefix}{}{ENDING}", stamp(now_ms()))),
    };
    let good_ms = take::take(&services, &file, secret.as_deref()).await?;
    let (bytes, file) = (file.metadata()?.len(), file.display().to_string());
    tell(format!("The backup is written and checked: {file} ({} MB)", bytes.div_ceil(1_000_000)));
    tell(if secret.is_some() {
        "Nobody can restore it without the passphrase: keep that away from this machine."
    } else {
        "It holds the business's keys and customers, unencrypted: keep it safe."
    });
    if args.file.is_none() {
        Outcome { good_ms, file, bytes, ..Outcome::default() }.save(folder)?;
        policy.prune(folder, &prefix)?;
        if policy.is_on_same_disk(folder) {
            tell("It is on the business's own disk, so it is no protection against the loss of that disk.");
        }
    }
    Ok(true)
}

pub(crate) async fn restore(folder: &Folder, args: RestoreArgs) -> anyhow::Result<bool> {
    require_owner(folder)?;
    let archive = Archive::open(&args.file, || passphrase(args.passphrase_file.as_deref(), false));
    let archive = archive.with_context(|| format!("nothing was restored from {}", args.file.display()))?;
    super::restore::restore(folder, archive, &args).await
}

pub(crate) async fn upgrade(folder: &Folder) -> anyhow::Result<bool> {
    require_owner(folder)?;
    crate::join::require_not_revoked(folder)?;
    super::upgrade::upgrade(folder).await.map(|()| true)
}

pub(crate) async fn check(folder: &Folder) -> anyhow::Result<bool> {
    let services = Services::new(folder, found(folder)?)?;
    if !services.is_main() && services.of(ServiceKind::Node).next().is_none() {
        tell("This machine runs only a replica: run `stockmesh status --check` on the main machine.");
        return Ok(true);
    }
    ensure!(folder.lock().is_err(), "orders, stock and books can be compared only while Stockmesh runs");
    check::agree(&services).await
}
