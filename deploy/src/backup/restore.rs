//! Restores a machine from a backup. Nothing changes before the file is checked and all questions are answered, and old data is only moved.
//!
//! Until the services first start, a repeated restore begins anew. After that it continues: other machines may know the new incarnation and epochs.
//! Must not know: the format of the file.

use std::fs::{self, File};
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use stockmesh_service::certs::RevocationList;
use stockmesh_service::clock::now_ms;
use toml::{Table, Value};

use super::archive::Archive;
use super::commands::{RestoreArgs, prompt};
use super::policy::Outcome;
use super::services::{self, Services, node_id, text};
use super::{
    KEPT_FOLDERS, RESTORING, SCRATCH, check, names, nightly, recover, remove, shown_time, stamp, take, upgrade,
};
use crate::business::Business;
use crate::folder::{self, Folder, OVERRIDES, OWNER_LINK, make_private};
use crate::join::{is_joined, site_process};
use crate::process::ServiceKind;
use crate::settings::{DESK, ProcessSettings, lookup};
use crate::{launcher, tell};

const SET_ASIDE: &str = "set-aside-";
/// The desk's lists of erased customers and revoked access, which it applies at each start.
const LISTS: [&str; 2] = ["erased.txt", "erased.access.txt"];

/// Restores, and returns whether orders, stock and books agree.
pub(super) async fn restore(folder: &Folder, mut archive: Archive, args: &RestoreArgs) -> anyhow::Result<bool> {
    let _alone = folder.lock().context("stop Stockmesh first")?;
    let (marker, time_ms) = (folder.root().join(RESTORING), archive.manifest.time_ms);
    let placed = format!("The stores are those of the backup of {time_ms}.\n");
    if folder::read(&marker)?.as_ref() == Some(&placed) {
        tell("Continuing the interrupted restore, with the answers that it was given.");
    } else {
        let authority = archive.text("files/certificates/ca.pem")?;
        let processes = for_this_machine(backed_up(&mut archive, folder)?, folder, &authority)?;
        services::require_free_ports(&processes)?;
        ensure!(
            args.survivor.as_ref().is_none_or(|path| is_survivor(path, &authority)),
            "--survivor names no folder of this business"
        );
        confirm(folder, time_ms, &survivors(folder, args, &authority)?, args.yes)?;
        let finance = processes.iter().find(|process| process.kind == ServiceKind::Finance);
        let numbers = finance.map(|finance| invoice_numbers(finance, args)).transpose()?.unwrap_or_default();
        let (file, bytes) = (std::path::absolute(&args.file)?.display().to_string(), fs::metadata(&args.file)?.len());

        let scratch = folder.root().join(SCRATCH);
        remove(&scratch)?;
        archive.unpack(&scratch).with_context(|| format!("{} can't be written", scratch.display()))?;
        folder::write(&marker, "The stores are not in place yet.\n")?;
        install(folder, &scratch.join("files"))?;
        salvage(folder, &survivors(folder, args, &authority)?, &authority)?;
        let services = configure(folder, processes)?;
        restore_stores(&services, &scratch.join("snapshots"), &numbers, args.without_arrivals).await?;
        upgrade::record(folder)?;
        Outcome { good_ms: time_ms, file, bytes, ..Outcome::default() }.save(folder)?;
        folder::write(&marker, &placed)?;
        remove(&scratch)?;
    }
    let services = Services::new(folder, services::found(folder)?)?;
    let finish = async {
        recover::recover(&services, args.audit).await?;
        check::agree(&services).await
    };
    let is_agreed = services.while_running(&services.processes, finish).await?;
    // A second restore of the same file would reuse this one's incarnation, so the next start takes a new backup.
    nightly::request(folder)?;
    remove(&marker)?;
    tell(format!(
        "Restored as of {}. Start it with: stockmesh up --data {}",
        shown_time(time_ms),
        folder.root().display()
    ));
    Ok(is_agreed)
}

/// The processes that the backup has a snapshot of, with their paths moved to this folder.
fn backed_up(archive: &mut Archive, folder: &Folder) -> anyhow::Result<Vec<ProcessSettings>> {
    let (entries, mut processes) = (archive.manifest.entries.clone(), Vec::new());
    for entry in &entries {
        let Some(file) = entry.strip_prefix("files/config/") else { continue };
        let Some(mut process) = services::parse(file, &archive.text(entry)?)? else { continue };
        if entries.contains(&format!("snapshots/{}", snapshot_name(&process))) {
            process.table.iter_mut().for_each(|(_, value)| move_paths(value, &archive.manifest.root, folder.root()));
            processes.push(process);
        }
    }
    Ok(processes)
}

/// A site's backup goes only into a folder that has joined for that site, and keeps its certificates: those in the backup may be revoked.
fn for_this_machine(
    processes: Vec<ProcessSettings>,
    folder: &Folder,
    authority: &str,
) -> anyhow::Result<Vec<ProcessSettings>> {
    let [site] = processes.as_slice() else {
        ensure!(!is_joined(folder), "this is the main machine's backup: give it a folder of its own with --data");
        return Ok(processes);
    };
    let own = site_process(folder)?.filter(|own| own.name == site.name && is_survivor(folder.root(), authority));
    own.map(|own| vec![own]).with_context(|| {
        format!(
            "this is a backup of the site {}, and {} does not run that site. In Settings, Machines, revoke its lost machine and give it a new one. \
             Join, press Ctrl-C when the floor is open, and restore into that folder",
            node_id(site),
            folder.root().display()
        )
    })
}

fn snapshot_name(process: &ProcessSettings) -> &str {
    if process.kind == ServiceKind::Coordinator { take::GROUP } else { &process.name }
}

fn move_paths(value: &mut Value, from: &str, to: &Path) {
    match value {
        Value::String(text) => {
            if let Ok(rest) = Path::new(text.as_str()).strip_prefix(from) {
                *text = to.join(rest).display().to_string();
            }
        }
        Value::Table(table) => table.iter_mut().for_each(|(_, value)| move_paths(value, from, to)),
        Value::Array(values) => values.iter_mut().for_each(|value| move_paths(value, from, to)),
        _ => {}
    }
}

/// Whether a folder may be this business's. One that has lost its certificates may.
fn is_survivor(path: &Path, authority: &str) -> bool {
    let own = fs::read_to_string(path.join("certificates/ca.pem")).unwrap_or_default();
    path.is_dir() && (own == authority || !own.contains("END CERTIFICATE"))
}

/// Folders that may hold erasures and revocations from after the backup.
fn survivors(folder: &Folder, args: &RestoreArgs, authority: &str) -> anyhow::Result<Vec<PathBuf>> {
    let root = folder.root();
    let set_aside = names(root)?.into_iter().filter(|name| name.starts_with(SET_ASIDE)).map(|name| root.join(name));
    let all = set_aside.chain([root.to_owned()]).chain(args.survivor.clone());
    Ok(all.filter(|path| is_survivor(path, authority)).collect())
}

fn confirm(folder: &Folder, time_ms: i64, survivors: &[PathBuf], is_confirmed: bool) -> anyhow::Result<()> {
    tell(format!("The backup is whole, and holds everything up to {}.", shown_time(time_ms)));
    if folder.root().join("data").exists() {
        tell(format!("- The business in {} is moved to a folder {SET_ASIDE}TIME there.", folder.root().display()));
    }
    tell(
        "- Later work is lost, unless the arrivals log or another machine has it. Goods that were sold since may be offered again, and orders that have shipped may ship again: count the stock and check open orders, or give --audit.",
    );
    // A desk that never erased or revoked anything has no list.
    let has_survived = |desk: &PathBuf| LISTS.iter().chain(&["desk.sqlite"]).any(|file| desk.join(file).exists());
    let desks: Vec<PathBuf> = survivors.iter().map(|path| path.join("data").join(DESK)).filter(has_survived).collect();
    for desk in &desks {
        tell(format!("- Erasures and revoked access that are listed in {} are applied again.", desk.display()));
    }
    if desks.is_empty() && !is_joined(folder) {
        tell(
            "- Customers who were erased since come back, and so do closed accounts and old passwords, unless the desk keeps its list `erased` on another disk. Erase and close them again, or name what is left of the old folder with --survivor.",
        );
    }
    ensure!(is_confirmed || prompt("Restore? Type yes", "--yes")? == "yes", "nothing was changed");
    Ok(())
}

/// The folder of finance's arrivals log, if it has one.
fn arrivals(finance: &ProcessSettings) -> Option<PathBuf> {
    // Relative paths in settings begin at the file, which is in `config/` beside `data/`.
    let root = Path::new(text(finance, "data_dir")?).parent()?.parent()?;
    Some(root.join("config").join(text(finance, "arrivals_dir")?))
}

/// The files of an arrivals log.
fn segments(dir: &Path) -> anyhow::Result<Vec<String>> {
    Ok(names(dir)?.into_iter().filter(|name| dir.join(name).is_file()).collect())
}

/// `ENTITY=NUMBER` for each issuer of invoices. Only the arrivals log or a person knows the numbers that were issued after the backup.
fn invoice_numbers(finance: &ProcessSettings, args: &RestoreArgs) -> anyhow::Result<Vec<String>> {
    let has_log =
        !args.without_arrivals && arrivals(finance).is_some_and(|dir| segments(&dir).is_ok_and(|all| !all.is_empty()));
    let issuers = lookup(&finance.table, "accounting.invoicing").and_then(Value::as_table);
    let issuers: Vec<&String> = issuers.into_iter().flat_map(Table::keys).collect();
    let answers: Vec<_> = args.last_invoice.iter().map(|given| given.split_once('=').unwrap_or(("", given))).collect();
    for (entity, _) in &answers {
        ensure!(
            entity.is_empty() || issuers.iter().any(|issuer| issuer == entity),
            "--last-invoice names {entity}, but invoices are issued by {issuers:?}"
        );
    }
    let mut numbers = Vec::new();
    for entity in issuers {
        let answer_for = |name: &str| answers.iter().rfind(|answer| answer.0 == name);
        let given = match answer_for(entity).or(answer_for("")) {
            Some((_, given)) => (*given).to_owned(),
            None if has_log => continue,
            None => {
                tell(
                    "No invoice number may be issued twice. If you are not sure of the last one, give a higher number: a gap can be explained.",
                );
                prompt(&format!("Last invoice or credit note number of {entity}, or 0"), "--last-invoice NUMBER")?
            }
        };
        let number: u64 =
            given.parse().ok().with_context(|| format!("{given:?} is no number: give it without its prefix"))?;
        // Finance takes 0 for no answer.
        numbers.push(format!("{entity}={}", number.max(1)));
    }
    Ok(numbers)
}

/// Moves these entries of a folder into a new folder inside it.
fn set_aside(dir: &Path, entries: &[String]) -> anyhow::Result<()> {
    if entries.is_empty() {
        return Ok(());
    }
    let prefix = format!("{SET_ASIDE}{}-", stamp(now_ms()));
    let aside = tempfile::Builder::new().prefix(&prefix).tempdir_in(dir)?.keep();
    fs::set_permissions(&aside, std::os::unix::fs::PermissionsExt::from_mode(0o700))?;
    for name in entries {
        fs::rename(dir.join(name), aside.join(name))
            .with_context(|| format!("{name} can't be moved to {}", aside.display()))?;
    }
    tell(format!("The earlier files are in {}", aside.display()));
    Ok(File::open(&aside)?.sync_all()?)
}

/// Replaces the launcher's files in the folder by the backup's. Backups, logs and mails stay.
fn install(folder: &Folder, files: &Path) -> anyhow::Result<()> {
    let (root, mut new) = (folder.root(), names(files)?);
    let mut old = names(root)?;
    if is_joined(folder) {
        new.retain(|name| name == "data" || (name == OVERRIDES && !folder.overrides().exists()));
        old.retain(|name| name == "data");
    } else {
        // State that the backup lacks goes too: it would mark the folder as a sample that may be deleted.
        old.retain(|name| {
            new.contains(name)
                || KEPT_FOLDERS.contains(&name.as_str())
                || ["data", "ports", OWNER_LINK].contains(&name.as_str())
                || Path::new(name).extension().is_some_and(|ending| ending == "json" || ending == "partial")
        });
    }
    set_aside(root, &old)?;
    for name in new {
        fs::rename(files.join(&name), root.join(&name))?;
    }
    Ok(File::open(root)?.sync_all()?)
}

/// Adds the erasures and revocations that survived, and takes the newest list of revoked certificates.
fn salvage(folder: &Folder, survivors: &[PathBuf], authority: &str) -> anyhow::Result<()> {
    let read = |path: &Path| fs::read(path).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    for list in LISTS {
        let mut lines = std::collections::BTreeSet::new();
        for path in survivors.iter().map(|root| root.join("data").join(DESK).join(list)).filter(|path| path.exists()) {
            let content =
                read(&path).with_context(|| format!("{} can't be read: repair or remove it", path.display()))?;
            // A line that was cut short was never answered, and a garbled one would keep the desk from starting.
            let is_whole = |line: &&str| {
                line.ends_with('\n') && line.split_once(' ').is_some_and(|(time, _)| time.parse::<i64>().is_ok())
            };
            let garbled = content.split_inclusive('\n').filter(|line| !is_whole(line)).count();
            if garbled > 0 {
                tell(format!("{garbled} damaged lines of {} are not applied.", path.display()));
            }
            lines.extend(content.split_inclusive('\n').filter(is_whole).map(str::to_owned));
        }
        if !lines.is_empty() {
            folder::write(&folder.data(DESK).join(list), &lines.into_iter().collect::<String>())?;
        }
    }
    let lists = survivors.iter().filter_map(|root| read(&root.join("certificates/ca.crl")).ok());
    let number =
        |list: &String| RevocationList::from_pem(list.as_bytes(), authority.as_bytes()).ok().map(|list| list.number());
    match lists.filter_map(|list| Some((number(&list)?, list))).max() {
        Some((_, newest)) => folder::write(&folder.certificates().join("ca.crl"), &newest),
        None => Ok(()),
    }
}

/// Writes the settings of the processes that the restored machine runs.
fn configure(folder: &Folder, mut processes: Vec<ProcessSettings>) -> anyhow::Result<Services> {
    if !is_joined(folder) {
        let mut business = Business::load(folder)?.context("the backup holds no business")?;
        business.after_restore();
        if TcpListener::bind((business.machine.listen, 0)).is_err() {
            tell(format!(
                "This machine lacks the address {}. Give `stockmesh up` a new --listen.",
                business.machine.listen
            ));
            business.machine.listen = Ipv4Addr::LOCALHOST.into();
        }
        business.save(folder)?;
        processes = launcher::processes(folder, business)?;
    }
    for process in &processes {
        folder::write(&folder.config(&process.name), &toml::to_string(&process.table)?)?;
        process.secrets.iter().try_for_each(|(file, secret)| folder::write(file, secret))?;
    }
    let services = Services::new(folder, processes)?;
    ensure!(services.of(ServiceKind::Coordinator).count() <= 1, "a restored group must begin with one replica");
    Ok(services)
}

async fn restore_stores(
    services: &Services,
    snapshots: &Path,
    numbers: &[String],
    without_arrivals: bool,
) -> anyhow::Result<()> {
    // Finance comes first: only it may ask for more.
    for kind in [ServiceKind::Finance, ServiceKind::Coordinator, ServiceKind::Desk, ServiceKind::Node] {
        for process in services.of(kind) {
            tell(format!("Restoring {} ...", process.name));
            let (folder, name) = (&services.folder, &process.name);
            let paths = [snapshots.join(snapshot_name(process)), folder.config(name), folder.data(name)];
            let paths = paths.map(|path| path.display().to_string());
            let [file, config, data] = paths.each_ref().map(String::as_str);
            let mut verb = match kind {
                ServiceKind::Finance => vec!["restore", "--file", file, "--config", config],
                ServiceKind::Coordinator => vec!["cluster", "restore", "--file", file, "--config", config],
                ServiceKind::Desk => vec!["restore", file, "--config", config],
                ServiceKind::Node => {
                    vec!["store", "restore", "--file", file, "--data-dir", data, "--node", node_id(process)]
                }
            };
            if kind == ServiceKind::Finance {
                if let Some(dir) = arrivals(process) {
                    make_private(&dir).with_context(|| format!("{} can't be made: mount its disk", dir.display()))?;
                    if without_arrivals {
                        set_aside(&dir, &segments(&dir)?)?;
                    }
                }
                verb.extend(numbers.iter().flat_map(|number| ["--last-invoice", number.as_str()]));
            }
            services.verb(process, &verb).await?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn erasures_survive_a_restore_over_the_folder_and_its_state_does_not() {
        let dir = tempfile::tempdir().unwrap();
        let (folder, files) = (Folder::new(&dir.path().join("shop")).unwrap(), dir.path().join("files"));
        let list = folder.data(DESK).join(LISTS[0]);
        folder::write(&list, "1 ann\n2 ben\n3 cu").unwrap();
        folder::write(&files.join("data/desk/erased.txt"), "1 ann\n").unwrap();
        let stale = ["sample.partial", "sample.json"].map(|name| folder.root().join(name));
        stale.iter().try_for_each(|file| folder::write(file, "")).unwrap();
        install(&folder, &files).unwrap();
        assert!(!stale.iter().any(|file| file.exists()));
        let all = survivors(&folder, &RestoreArgs::default(), "").unwrap();
        salvage(&folder, &all, "").unwrap();
        assert_eq!(fs::read_to_string(list).unwrap(), "1 ann\n2 ben\n");
        assert_eq!(fs::read_to_string(all[0].join("data/desk/erased.txt")).unwrap(), "1 ann\n2 ben\n3 cu");
    }
}
