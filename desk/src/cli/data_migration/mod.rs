//! `move-in`: checks a folder of an old system's files as often as needed, and books it once it is right.
//!
//! ```text
//!   folder ── rehearse: files, network, rows that are booked ──▶ Rehearsed ── show ──▶ report
//!                                                                    └── book ──▶ documents, step by step
//! ```

mod page;
mod show;

use std::path::{Path, PathBuf};

use kit::rpc::Link;
use stockmesh_desk_core::data_migration::{FILE_NAME, Settings, Source, Step};
use stockmesh_imports::pipeline;
use stockmesh_proto::desk::v1::ApproveMoveDocumentsRequest;
use stockmesh_proto::desk::v1::move_in_service_client::MoveInServiceClient;
use stockmesh_service::clock::now_ms;
use stockmesh_service::output::OutputFormat;
use stockmesh_service::{Cluster, ask, files, hint, say};
use stockmesh_types::{Currency, LogTime};

use super::Failure;
use crate::data_migration::book;
use crate::data_migration::rehearse::{self, Rehearsed};

const HELP: &str = "FOLDER has tables as the old system or a spreadsheet saved them (CSV, .xlsx), and perhaps move-in.toml with what they don't say.
A file is known by its name: items, prices, customers, stock, purchase-orders, orders, balances, invoices, gift-cards; and totals,
which you read off the old system. Several files may hold one table, and any may be missing.

Without --book nothing is changed: mend files, and repeat. Rows that are booked are never booked again.

EXAMPLE:
  stockmesh-desk move-in old-system                    # one page: how files were understood, what is wrong, totals
  stockmesh-desk move-in old-system --report page.html # the same to print; .csv has every row
  stockmesh-desk move-in old-system --book             # as ana
  stockmesh-desk move-in old-system --approve          # as ben: journals and open invoices take a second person";

/// A folder to move in
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = HELP)]
pub(super) struct MoveInArgs {
    /// Folder with the files of the old system
    folder: PathBuf,
    /// Book everything that is not booked yet
    #[arg(long, conflicts_with = "approve")]
    book: bool,
    /// With --book: leave out rows that are wrong, and accept totals that differ
    #[arg(long, requires = "book")]
    as_it_is: bool,
    /// Approve documents that wait for a second person; you must not be the person who booked them
    #[arg(long)]
    approve: bool,
    /// Check only the files, without contacting the network
    #[arg(long, conflicts_with_all = ["book", "approve"])]
    files_only: bool,
    /// Default currency of amounts, unless move-in.toml sets it
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// Write the whole report to a file: .html to print, .csv for a spreadsheet
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Write each file's wrong rows with their causes into this folder; --book --as-it-is skips them
    #[arg(long, value_name = "FOLDER")]
    bad_rows: Option<PathBuf>,
}

fn wrong(path: &Path, why: &dyn std::fmt::Display) -> Failure {
    Failure::usage(format!("{}: {why}", path.display()))
}

fn settings(args: &MoveInArgs) -> Result<Settings, Failure> {
    let currency = args.currency.as_deref().map(|code| Currency::entered(&code.to_uppercase())).transpose()?;
    let (path, today) = (args.folder.join(FILE_NAME), LogTime(now_ms()).date());
    if !path.exists() {
        let missing = || wrong(&path, &"it is not there: name the currency of the files with --currency, like GBP");
        return Ok(Settings::new(today, currency.ok_or_else(missing)?));
    }
    Settings::read(files::bytes(&path)?, today, currency).map_err(|fault| wrong(&path, &fault))
}

fn sources(folder: &Path) -> Result<Vec<Source>, Failure> {
    let mut sources = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(|error| wrong(folder, &error))? {
        let path = entry.map_err(|error| wrong(folder, &error))?.path();
        if path.is_file() {
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            sources.push(Source { name, bytes: files::bytes(&path)? });
        }
    }
    Ok(sources)
}

/// Writes the whole report, with every total.
fn write_report(path: &Path, rehearsed: &Rehearsed) -> Result<(), Failure> {
    let ending = path.extension().unwrap_or_default().to_string_lossy().to_lowercase();
    let text = match ending.as_str() {
        "html" | "htm" => page::html(rehearsed),
        "csv" => show::csv(rehearsed),
        _ => return Err(wrong(path, &"a report is written as .html or .csv")),
    };
    std::fs::write(path, text).map_err(|error| wrong(path, &error))
}

/// Writes a table of wrong rows for each file that has any, or had any in an earlier run.
fn write_bad_rows(folder: &Path, sources: &Path, rehearsed: &Rehearsed) -> Result<(), Failure> {
    std::fs::create_dir_all(folder).map_err(|error| wrong(folder, &error))?;
    if folder.canonicalize().ok() == sources.canonicalize().ok() {
        return Err(wrong(folder, &"the next run would read the wrong rows as tables: name another folder"));
    }
    for (name, text) in rehearsed.report.bad_rows() {
        let path = folder.join(if name.ends_with(".csv") { name.to_owned() } else { format!("{name}.csv") });
        if text.lines().nth(1).is_some() || path.exists() {
            pipeline::write_bad_rows(&path, &text)?;
        }
    }
    Ok(())
}

async fn approve(cluster: &Cluster, move_id: &str, output: OutputFormat) -> Result<(), Failure> {
    let mut all = Vec::new();
    loop {
        let request = ApproveMoveDocumentsRequest { move_id: move_id.to_owned() };
        let answer = ask!(cluster, MoveInServiceClient, approve_move_documents, request)?;
        all.extend(answer.outcomes);
        if !answer.more {
            break;
        }
    }
    if all.is_empty() && output == OutputFormat::Table {
        say!("nothing of {move_id} waits for a second person");
    }
    show::outcomes(output, &all)
}

pub(super) async fn call(cluster: &Cluster, args: MoveInArgs, output: OutputFormat) -> Result<(), Failure> {
    let settings = settings(&args)?;
    if args.approve {
        return approve(cluster, &settings.name, output).await;
    }
    let link = Link::Remote(cluster.clone());
    let network = (!args.files_only).then_some(&link);
    let rehearsed = rehearse::rehearse(network, settings, sources(&args.folder)?).await?;
    if let Some(path) = &args.report {
        write_report(path, &rehearsed)?;
    }
    if let Some(folder) = &args.bad_rows {
        write_bad_rows(folder, &args.folder, &rehearsed)?;
    }
    if !args.book {
        return show::rehearsed(output, &rehearsed);
    }
    if !args.as_it_is && !rehearsed.is_right() {
        show::rehearsed(output, &rehearsed)?;
        return Err(Failure::other("nothing was booked: mend the files, or book what is right with --as-it-is"));
    }
    let announce = |step: &Step| {
        if output == OutputFormat::Table {
            hint!("{}: {}", step.name, step.documents.len());
        }
    };
    let outcomes = book::book(&link, &rehearsed.settings.name, rehearsed.steps, announce).await?;
    show::outcomes(output, &outcomes)
}
