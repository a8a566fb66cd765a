//! The command line: `stockmesh up`, `status` and the other verbs.

use std::ffi::OsString;
use std::net::IpAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use clap::{Args, CommandFactory as _, Parser, Subcommand};
use stockmesh_office_proto::v1::launcher_service_client::LauncherServiceClient;
use stockmesh_office_proto::v1::{GetBusinessRequest, ProcessState};
use stockmesh_service::clock::now_ms;
use stockmesh_service::server::shutdown_signal;
use stockmesh_service::status::explain;
use stockmesh_service::{Cluster, program};

use crate::backup::commands::{self, BackupArgs, RestoreArgs};
use crate::backup::{desk, key, nightly, require_restored, upgrade};
use crate::business::Business;
use crate::database::DatabaseArgs;
use crate::folder::{self, Folder};
use crate::launcher::{LAUNCHER, Launcher, UpOptions, security};
use crate::process::ServiceKind;
use crate::settings::{Overrides, local};
use crate::{join, sample, sites, tell};

/// Runs a retail business on this machine: stock, orders, tills and books
#[derive(Parser)]
#[command(name = "stockmesh", version)]
#[command(after_help = "Each service has a command line too: stockmesh service <coordinator|node|finance|desk> --help")]
struct Cli {
    /// Folder of the business; created at the first start [default: stockmesh-data, or stockmesh-sample with --sample]
    #[arg(long, global = true, value_name = "FOLDER", env = "STOCKMESH_DATA")]
    data: Option<PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Start the business, print its web address, and keep it running until Ctrl-C
    Up(UpArgs),
    /// Print completions for a shell
    Completions(program::Completions),
    /// Show whether the business runs; the exit code is 0 if every service does, and backups are in order
    Status {
        /// Also hold orders, stock and books against each other
        #[arg(long)]
        check: bool,
    },
    /// Write everything on this machine to one checked, encrypted file, whether or not the business runs
    Backup(BackupArgs),
    /// Bring a business back from a backup; the exit code is 0 if orders, stock and books then agree
    Restore(RestoreArgs),
    /// Back up, and move the business to this program's release
    Upgrade,
    /// Run a site, a replica or a further desk of a business on this machine, by a code from its page Settings, Machines
    Join(join::JoinArgs),
}

#[derive(Args)]
struct UpArgs {
    /// Serve pages on this address, by HTTPS; remembered. 0.0.0.0: all of this machine's. 127.0.0.1: for this machine only, as at first
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<IpAddr>,
    /// Host name or address by which browsers reach this machine; remembered
    #[arg(long, value_name = "HOST")]
    name: Option<String>,
    /// Serve the office on this port, and the sites' floors on the ports after it; remembered
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// Fill an empty folder with a sample clothing shop
    #[arg(long)]
    sample: bool,
    #[command(flatten)]
    database: DatabaseArgs,
}

/// Runs the command line.
pub fn main(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    let cli = match program::parse::<Cli>(args) {
        Ok(cli) => cli,
        Err(code) => return code,
    };
    run(cli).unwrap_or_else(|error| {
        eprintln!("error: {error:#}");
        ExitCode::FAILURE
    })
}

fn run(cli: Cli) -> anyhow::Result<ExitCode> {
    let is_sample = matches!(cli.command, Command::Up(UpArgs { sample: true, .. }));
    let usual = if is_sample { "stockmesh-sample" } else { "stockmesh-data" };
    let folder = Folder::new(&cli.data.unwrap_or_else(|| usual.into()))?;
    // The system ends a service with the thread that started it, so that must be the main thread.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    // Still this release after its file is replaced, so a restarted service matches the others.
    let program = PathBuf::from("/proc/self/exe");
    match cli.command {
        Command::Join(args) => runtime.block_on(join::join(folder, program, args)).map(|()| ExitCode::SUCCESS),
        Command::Up(UpArgs { database, .. }) if join::is_joined(&folder) => {
            database.require_none()?;
            runtime.block_on(join::up(folder, program)).map(|()| ExitCode::SUCCESS)
        }
        Command::Up(UpArgs { listen, name, port, database, .. }) => {
            sample::prepare(&folder, is_sample)?;
            runtime
                .block_on(up(UpOptions { folder, program, listen, name, port, database, amend: None }))
                .map(|()| ExitCode::SUCCESS)
        }
        Command::Completions(shell) => {
            shell.print(Cli::command());
            Ok(ExitCode::SUCCESS)
        }
        Command::Status { check } => {
            let code =
                if join::is_joined(&folder) { join::status(&folder) } else { runtime.block_on(status(&folder)) }?;
            Ok(if !check || runtime.block_on(commands::check(&folder))? { code } else { ExitCode::FAILURE })
        }
        Command::Backup(args) => runtime.block_on(commands::backup(&folder, args)).map(exit_code),
        Command::Restore(args) => runtime.block_on(commands::restore(&folder, args)).map(exit_code),
        Command::Upgrade => runtime.block_on(commands::upgrade(&folder)).map(exit_code),
    }
}

fn exit_code(is_well: bool) -> ExitCode {
    if is_well { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

async fn up(options: UpOptions) -> anyhow::Result<()> {
    tell(format!("Starting Stockmesh in {} ...", options.folder.root().display()));
    upgrade::before_up(&options.folder).await?;
    let launcher = Launcher::open(options).await?;
    upgrade::record(launcher.folder())?;
    if let Err(error) = key::prepare(launcher.folder()) {
        // Trade goes on. The next backup fails for the same cause, which Today then shows.
        tell(format!("{error:#}"));
    }
    let ended = tokio::select! {
        biased;
        () = shutdown_signal() => Ok(None),
        ended = serve(&launcher) => ended.map(Some),
    };
    tell("Stopping ...");
    launcher.stop().await;
    ended?.map_or(Ok(()), |program| Err(upgrade::become_program(&program, launcher.folder())))
}

/// Starts everything, prints the address, and takes backups. Returns only for an upgrade, with the new program.
async fn serve(launcher: &Arc<Launcher>) -> anyhow::Result<PathBuf> {
    if !launcher.start().await? {
        tell("Not every service has started. Stockmesh keeps trying.");
    }
    tokio::spawn(sites::relocate::run(Arc::clone(launcher)));
    let (folder, machine) = (launcher.folder(), launcher.snapshot().business.machine);
    let url = machine.url(machine.pages_port);
    let is_sample = sample::open(launcher).await?;
    match folder::read(&folder.owner_link())? {
        _ if is_sample => {}
        Some(token) => tell(format!("Open this link to create the owner's account: {url}/welcome?token={token}")),
        None => tell(format!("Stockmesh is open: {url}/")),
    }
    if machine.is_public() && !Overrides::read(folder)?.has_page_certificate {
        let authority = folder.page_certificates().join("ca.pem");
        tell(format!("Browsers and handhelds must trust {}", authority.display()));
    }
    tell("Ctrl-C stops it.");
    Ok(nightly::attend(folder).await)
}

async fn status(folder: &Folder) -> anyhow::Result<ExitCode> {
    let root = folder.root().display();
    require_restored(folder)?;
    let business = Business::load(folder)?.with_context(|| {
        format!("{root} holds no business: name its folder with --data, or begin with `stockmesh up`")
    })?;
    if folder.lock().is_ok() {
        tell(format!("Stockmesh is not running. Start it with: stockmesh up --data {root}"));
        nightly::report(&nightly::status(folder));
        return Ok(ExitCode::FAILURE);
    }
    let addresses = vec![local(business.machine.launcher_port)];
    // The launcher's certificate is a desk's.
    let launcher =
        Cluster::new(ServiceKind::Desk.dialer(&security(folder, LAUNCHER)?), addresses, Duration::from_secs(5));
    let get =
        |channel| async move { LauncherServiceClient::new(channel).get_business(GetBusinessRequest::default()).await };
    let answer = launcher.call(get).await;
    let answer = answer.map_err(|status| anyhow::anyhow!("Stockmesh does not answer: {}", explain(&status)))?;
    let profile = answer.business.unwrap_or_default();
    tell(format!("Stockmesh is open: {}/", profile.desk_url));
    for site in profile.sites.iter().filter(|site| !site.floor_url.is_empty()) {
        tell(format!("Floor of {}: {}/", site.name, site.floor_url));
    }
    for process in &profile.processes {
        let state = match process.state() {
            ProcessState::Running => "running",
            ProcessState::Starting => "starting",
            ProcessState::Down | ProcessState::Unspecified => "down",
        };
        let minutes = (now_ms() - process.failure_time_ms) / 60_000;
        let failures = match process.failures {
            0 => String::new(),
            count => format!("  failures: {count}, the last {minutes} min ago: {}", process.failure),
        };
        tell(format!("  {:<24} {state:<9} {}{failures}", process.name, process.address));
    }
    for setting in &profile.locked {
        tell(format!("{} sets {}", setting.file, setting.key));
    }
    if !profile.undone.is_empty() {
        tell(format!("The last change was undone, because {}", profile.undone));
    }
    let is_backed_up = profile.backups.as_ref().is_none_or(nightly::report);
    let is_well = is_backed_up && profile.processes.iter().all(|process| process.state() == ProcessState::Running);
    if profile.processes.iter().all(|process| process.state() == ProcessState::Running)
        && let Err(error) = desk::tell_trouble(folder).await
    {
        tell(format!("The desk does not answer: {error:#}"));
    }
    Ok(if is_well && !profile.processes.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
