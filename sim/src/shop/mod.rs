//! `stockmesh-sim up`: the launcher runs its [small shop](small_shop), and this module adds printers, people, and sample items and orders.
//!
//! Must not know: how processes are started.

mod people;
mod printers;
mod sample;

use std::path::{Path, PathBuf};

use anyhow::{anyhow, ensure};
pub use people::{PERSON, open_desk};
use stockmesh::business::{Database, Guards, Placement};
use stockmesh::database::DatabaseArgs;
use stockmesh::folder::Folder;
use stockmesh::launcher::{Amend, Launcher, Snapshot, UpOptions};
use stockmesh::process::ServiceKind;
use stockmesh::settings::{MAILS, ProcessSettings, node_process_name};
use stockmesh::small_shop::{self, STORE, TAX_RATES, WAREHOUSE};
use stockmesh_service::server::shutdown_signal;
use stockmesh_service::status::explain;

use self::printers::{Printer, print_to_files};
use crate::network::config::test_database;
use crate::network::{Clients, certificates};

/// Marker file: the shop has its sample data.
const SET_UP: &str = "set-up";
/// Folder of the labels that the store prints.
const LABELS: &str = "labels";
/// Folder of its receipts.
const RECEIPTS: &str = "receipts";

#[allow(clippy::needless_pass_by_value, reason = "for map_err")]
fn refusal(status: tonic::Status) -> anyhow::Error {
    anyhow!(explain(&status))
}

/// Runs the shop in a folder until a signal. With `governed`, orders whose prices differ from the price list wait for a person. With
/// `governed_items`, items and purchase orders change only through the desk.
///
/// # Errors
/// A process that does not start, or a call that is refused.
pub fn up(dir: &Path, governed: bool, governed_items: bool) -> anyhow::Result<()> {
    println!("starting the shop in {} ...", dir.display());
    let folder = Folder::new(dir)?;
    let lock = folder.lock()?;
    let mut business = small_shop::open(&folder)?;
    business.guards = Guards { prices: governed, items: governed_items, purchases: governed_items, ..business.guards };
    business.database = test_database(&folder).map(|url| Database { url, ..Database::default() });
    business.save(&folder)?;
    drop(lock);
    // The system ends a service with the thread that started it, so that must be the main thread.
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(run(folder))
}

async fn run(folder: Folder) -> anyhow::Result<()> {
    let (amend, program) = (Some(amendments(&folder).await?), PathBuf::from("/proc/self/exe"));
    let database = DatabaseArgs::default();
    let options = UpOptions { folder, program, listen: None, name: None, port: None, database, amend };
    let launcher = Launcher::open(options).await?;
    let serve = async {
        let logs = launcher.folder().root().join("logs");
        ensure!(launcher.start().await?, "not every service has started: see the logs in {}", logs.display());
        Box::pin(open(launcher.folder(), &launcher.snapshot())).await?;
        std::future::pending().await
    };
    let ended = tokio::select! {
        biased;
        () = shutdown_signal() => Ok(()),
        failed = serve => failed,
    };
    launcher.stop().await;
    ended
}

/// Starts the printers. They end with this program, so `stockmesh up` must not find them in the folder's settings.
async fn amendments(folder: &Folder) -> anyhow::Result<Amend> {
    let labels = print_to_files(Printer::Labels, &folder.root().join(LABELS)).await?;
    let office = print_to_files(Printer::Office, &folder.root().join(RECEIPTS)).await?;
    let rates = folder.root().join(TAX_RATES);
    Ok(Box::new(move |process: &mut ProcessSettings| match process.kind {
        // This program takes no backups, so the desk must not offer them, or ask for the rest of the set-up.
        ServiceKind::Desk => _ = process.table.remove("launcher"),
        // The folder may have moved since the first start.
        ServiceKind::Coordinator => process.set_path("taxes.rates", &rates),
        ServiceKind::Node if process.name == node_process_name(STORE) => {
            process.set("floor.label_printer", labels.to_string());
            process.set("floor.office_printer", format!("ipp://{office}/ipp/print"));
        }
        ServiceKind::Node | ServiceKind::Finance => {}
    }))
}

/// Completes the sample, and prints how to reach it.
async fn open(folder: &Folder, Snapshot { business, processes, .. }: &Snapshot) -> anyhow::Result<()> {
    let dir = folder.root();
    certificates::issue(folder, &[])?;
    let clients = Clients::new(folder, processes)?;
    sample::until("the replicas elect no leader", async || Ok(clients.leader().await)).await?;
    if !dir.join(SET_UP).exists() {
        sample::enter(folder, business, &clients).await?;
        std::fs::write(dir.join(SET_UP), "")?;
    }
    let (password, badges) = (open_desk(&clients, dir).await?, people::give_badges(&clients, dir).await?);
    println!("\nThe shop is open: {}/", business.machine.url(business.machine.pages_port));
    println!("  name      {PERSON}\n  password  {password}");
    for site in business.sites.iter().filter(|site| site.id == STORE) {
        if let Placement::Here { floor_port, .. } = site.placement {
            println!("The floor of {STORE} is open: {}/", business.machine.url(floor_port));
        }
    }
    let (labels, mails) = (dir.join(LABELS), dir.join(MAILS));
    println!("Its people sign in by badge and PIN; its printers write to {} and {RECEIPTS}:", labels.display());
    println!("{badges}Mails to customers are written to {}; each leads to the page of its order.", mails.display());
    println!(
        "\nTry to find J. Example by phone: 01632 960145. A simulated carrier delivers what leaves within three minutes."
    );
    println!("Command lines reach the shop with");
    certificates::print_exports(dir);
    let address = |name: &str| processes.iter().find(|one| one.name == name).map_or("", |one| one.address.as_str());
    for (variable, process) in [
        ("COORDINATOR", "coordinator-1"),
        ("DESK_ADDRESS", "desk"),
        ("FINANCE_ADDRESS", "finance"),
        ("NODE_ADDRESS", "node-store-1"),
    ] {
        println!("  export STOCKMESH_{variable}={}", address(process));
    }
    println!("To reach another process, name it with --address:");
    for ProcessSettings { name, address, .. } in processes {
        println!("  {address:<18}{name}");
    }
    println!("To try a single role, add an account: stockmesh-desk account add books --role controller");
    for node in [WAREHOUSE, STORE] {
        let tasks = clients.all_tasks(node, true).await.unwrap_or_default();
        if let Some(order) = tasks.iter().map(|task| &task.order_id).find(|id| !id.starts_with("transfer/")) {
            let (program, address) = (std::env::current_exe()?, address(&node_process_name(node)));
            println!("Order {order} waits at {node}. Its packing slip, with name and address:");
            println!(
                "  {} service node work packing-slip {order} --file slip.pdf --address {address} --node {node}",
                program.display()
            );
            break;
        }
    }
    println!("Ctrl-C closes it; the next start goes on with what is there.");
    Ok(())
}
