//! The command line: `stockmesh up`, `join` and `status`.

use std::ffi::OsString;
use std::net::IpAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use clap::{Args, Parser, Subcommand};
use stockmesh_office_proto::v1::launcher_service_client::LauncherServiceClient;
use stockmesh_office_proto::v1::{GetBusinessRequest, ProcessState};
use stockmesh_service::clock::now_ms;
use stockmesh_service::server::shutdown_signal;
use stockmesh_service::status::explain;
use stockmesh_service::{Cluster, Dialer, program};

use crate::business::Business;
use crate::folder::{self, Folder};
use crate::launcher::{LAUNCHER, Launcher, UpOptions, security};
use crate::settings::{Overrides, local};
use crate::{join, tell};

/// Runs a retail business on this machine: stock, orders, tills and books
#[derive(Parser)]
#[command(name = "stockmesh", version)]
#[command(after_help = "Each service has a command line too: stockmesh service <coordinator|node|finance|desk> --help")]
struct Cli {
    /// Folder of the business; created at the first start
    #[arg(long, global = true, value_name = "FOLDER", env = "STOCKMESH_DATA", default_value = "stockmesh-data")]
    data: PathBuf,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Start the business, print its web address, and keep it running until Ctrl-C
    Up(UpArgs),
    /// Run a site or a replica of a business on this machine, by a code from its page Settings, Machines
    Join(join::JoinArgs),
    /// Show whether the business runs; the exit code is 0 if every service does
    Status,
}

#[derive(Args)]
struct UpArgs {
    /// Serve pages on this address, by HTTPS; remembered. 0.0.0.0: all of this machine's. 127.0.0.1: for this machine only, as at first
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<IpAddr>,
    /// Host name or address by which browsers reach this machine; remembered
    #[arg(long, value_name = "HOST")]
    name: Option<String>,
}

/// Runs the command line.
#[must_use]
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
    let folder = Folder::new(&cli.data)?;
    // The system ends a service with the thread that started it, so that must be the main thread.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    // Still this release after its file is replaced, so a restarted service matches the others.
    let program = PathBuf::from("/proc/self/exe");
    match cli.command {
        Command::Join(args) => runtime.block_on(join::join(folder, program, args)).map(|()| ExitCode::SUCCESS),
        Command::Up(_) if join::is_joined(&folder) => {
            runtime.block_on(join::up(folder, program)).map(|()| ExitCode::SUCCESS)
        }
        Command::Status if join::is_joined(&folder) => join::status(&folder),
        Command::Up(UpArgs { listen, name }) => {
            runtime.block_on(up(UpOptions { folder, program, listen, name })).map(|()| ExitCode::SUCCESS)
        }
        Command::Status => runtime.block_on(status(&folder)),
    }
}

async fn up(options: UpOptions) -> anyhow::Result<()> {
    tell(format!("Starting Stockmesh in {} ...", options.folder.root().display()));
    let launcher = Launcher::open(options).await?;
    let ended = tokio::select! {
        biased;
        () = shutdown_signal() => Ok(()),
        failed = serve(&launcher) => failed,
    };
    tell("Stopping ...");
    launcher.stop().await;
    ended
}

/// Starts everything, prints the address, and returns only if that fails.
async fn serve(launcher: &Arc<Launcher>) -> anyhow::Result<()> {
    if !launcher.start().await? {
        tell("Not every service has started. Stockmesh keeps trying.");
    }
    let (folder, machine) = (launcher.folder(), launcher.snapshot().business.machine);
    let url = machine.url(machine.pages_port);
    match folder::read(&folder.owner_link())? {
        Some(token) => tell(format!("Open this link to create the owner's account: {url}/welcome?token={token}")),
        None => tell(format!("Stockmesh is open: {url}/")),
    }
    if machine.is_public() && !Overrides::read(folder)?.has_page_certificate {
        let authority = folder.page_certificates().join("ca.pem");
        tell(format!("Browsers and handhelds must trust {}", authority.display()));
    }
    tell("Ctrl-C stops it.");
    std::future::pending().await
}

async fn status(folder: &Folder) -> anyhow::Result<ExitCode> {
    let root = folder.root().display();
    let business = Business::load(folder)?.with_context(|| {
        format!("{root} holds no business: name its folder with --data, or begin with `stockmesh up`")
    })?;
    if folder.lock().is_ok() {
        tell(format!("Stockmesh is not running. Start it with: stockmesh up --data {root}"));
        return Ok(ExitCode::FAILURE);
    }
    let addresses = vec![local(business.machine.launcher_port)];
    let launcher = Cluster::new(Dialer::new(security(folder, LAUNCHER)?), addresses, Duration::from_secs(5));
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
    let is_well = profile.processes.iter().all(|process| process.state() == ProcessState::Running);
    Ok(if is_well && !profile.processes.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
