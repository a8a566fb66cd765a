//! Verbs for a store's files. Backup runs while the node serves. Restore, compaction and verification need the node stopped.
//!
//! Must not know: how these operations work.

use std::io::{IsTerminal, Write};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde_json::json;
use stockmesh_node_core::Identity;
use stockmesh_proto::node::v1::node_store_service_client::NodeStoreServiceClient;
use stockmesh_proto::node::v1::{BackupStoreRequest, BackupStoreResponse};
use stockmesh_service::new_file::NewFile;
use stockmesh_service::output::{EXIT_REFUSED, OutputFormat, Table, print};
use stockmesh_service::program::{CallFlags, wait};
use stockmesh_service::{ask, hint};
use stockmesh_types::{Epoch, Group, LogTime, NodeId};

use super::Failure;
use super::args::Target;
use super::client::Client;
use crate::backup::{BackupError, compact, restore};
use crate::engine::{Verified, verify_stopped};
use crate::serve;

#[derive(Debug, Subcommand)]
pub(crate) enum StoreVerb {
    /// Write a point-in-time backup of the store to a file while the node keeps running
    ///
    /// The file carries checksums and a version. Restore it with `store restore`.
    Backup {
        #[command(flatten)]
        target: Target,
        /// File to write; it must not exist
        #[arg(long)]
        file: PathBuf,
    },
    #[command(flatten)]
    Stopped(StoppedVerb),
}

impl StoreVerb {
    pub(crate) fn run(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::Backup { target, file } => wait(Box::pin(backup(&Client::new(target, call)?, &file))),
            Self::Stopped(verb) => verb.run(),
        }
    }
}

/// Work on the files of a store that no process uses.
#[derive(Debug, Subcommand)]
pub(crate) enum StoppedVerb {
    /// Restore a store from a backup, while the node is stopped
    ///
    /// Never overwrites a store. The node opens RECOVERING. The recovery fetches its work since the backup from finance, and begins a new epoch
    /// (stockmesh-node recovery begin).
    Restore {
        /// Backup
        #[arg(long)]
        file: PathBuf,
        /// Folder for the stores, as in the config of the node
        #[arg(long, value_name = "DIR")]
        data_dir: PathBuf,
        /// Refuse a backup of any other node
        #[arg(long)]
        node: Option<NodeId>,
        /// Apply the changes since the backup: `restore_log` in the config of the node
        #[arg(long, value_name = "DIR")]
        restore_log: Option<PathBuf>,
        /// Form of output
        #[arg(long, value_enum, default_value_t = OutputFormat::Table)]
        output: OutputFormat,
    },
    /// Rewrite the store to reclaim the space of removed entries, while the node is stopped
    ///
    /// The copy is compared with the store before it replaces the store. Needs free disk space equal to the store's size.
    Compact(Stopped),
    /// Verify a store while the node is stopped: as `verify`, without time limits. Exit status 1: something differs
    VerifyFiles(Stopped),
}

/// A store.
#[derive(Clone, Debug, Args)]
pub(crate) struct Stopped {
    /// Folder for the stores, as in the config of the node
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// Node
    #[arg(long)]
    node: NodeId,
    /// Coordinator group
    #[arg(long, default_value_t = 1)]
    group: u32,
    /// Form of output
    #[arg(long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

impl Stopped {
    fn identity(&self) -> Identity {
        // The epoch that counts stands in the store.
        Identity { group: Group(self.group), node: self.node.clone(), epoch: Epoch(1) }
    }
}

fn failed(error: BackupError) -> Failure {
    Failure::Other(error.into())
}

fn pairs(output: OutputFormat, pairs: &[(&str, String)]) {
    let mut table = Table::new(&["what", "value"]);
    for (what, value) in pairs {
        table.push(vec![(*what).to_owned(), value.clone()]);
    }
    let fields = pairs.iter().map(|(what, value)| (what.replace(' ', "_"), json!(value)));
    print(output, &table, &serde_json::Value::Object(fields.collect()));
}

fn verified(of: &Verified) -> Vec<(&'static str, String)> {
    vec![
        ("verified from entry", of.from_seq.to_string()),
        ("entries", of.entries.to_string()),
        ("cells", of.cells.to_string()),
        ("allocations", of.allocations.to_string()),
        ("findings", of.findings.join("\n")),
    ]
}

/// Prints occasional progress on a terminal.
struct Meter {
    what: &'static str,
    shown: u64,
    every: u64,
}

impl Meter {
    fn new(what: &'static str, every: u64) -> Self {
        Self { what, shown: 0, every }
    }

    fn at(&mut self, done: u64, of: Option<u64>) {
        if done < self.shown + self.every || !std::io::stderr().is_terminal() {
            return;
        }
        self.shown = done;
        let of = of.map(|of| format!(" of {of}")).unwrap_or_default();
        eprint!("\r{done}{of} {}", self.what);
    }

    fn end(&self) {
        if self.shown > 0 {
            hint!("");
        }
    }
}

fn utc(time_ms: i64) -> String {
    let seconds = time_ms.div_euclid(1_000).rem_euclid(86_400);
    let (hours, minutes) = (seconds / 3_600, seconds / 60 % 60);
    format!("{} {hours:02}:{minutes:02}:{:02} UTC", LogTime(time_ms).date(), seconds % 60)
}

const MIB: u64 = 1024 * 1024;

impl StoppedVerb {
    pub(crate) fn run(self) -> Result<(), Failure> {
        match self {
            Self::Restore { file, data_dir, node, restore_log, output } => {
                let _lock = serve::lock(&data_dir).map_err(Failure::Other)?;
                let mut meter = Meter::new("bytes read", MIB);
                let restored = restore::restore(&file, &data_dir, node.as_ref(), restore_log.as_deref(), |read, of| {
                    meter.at(read, Some(of))
                });
                meter.end();
                let restored = restored.map_err(failed)?;
                let mut lines = vec![
                    ("node", restored.node),
                    ("folder", restored.dir.display().to_string()),
                    ("backup of", utc(restored.begun_time_ms)),
                    ("epoch", restored.epoch.to_string()),
                    ("last entry", restored.last_seq.to_string()),
                    ("records", restored.records.to_string()),
                    ("bytes", restored.bytes.to_string()),
                    ("writes from the log", restored.replayed.groups.to_string()),
                    ("log gap", restored.replayed.has_gap.to_string()),
                ];
                lines.extend(verified(&restored.verified));
                lines.push(("next", "start the node, then: stockmesh-node recovery begin".to_owned()));
                pairs(output, &lines);
                Ok(())
            }
            Self::Compact(stopped) => {
                let _lock = serve::lock(&stopped.data_dir).map_err(Failure::Other)?;
                let mut meter = Meter::new("keys copied", 10_000);
                let copied = |keys| meter.at(keys, None);
                let done = compact::compact(&stopped.data_dir, stopped.identity(), copied);
                meter.end();
                let done = done.map_err(failed)?;
                pairs(
                    stopped.output,
                    &[
                        ("keys", done.keys.to_string()),
                        ("bytes before", done.before_bytes.to_string()),
                        ("bytes after", done.after_bytes.to_string()),
                    ],
                );
                Ok(())
            }
            Self::VerifyFiles(stopped) => {
                let _lock = serve::lock(&stopped.data_dir).map_err(Failure::Other)?;
                let (_, engine) = compact::open_stopped(&stopped.data_dir, stopped.identity()).map_err(failed)?;
                let found = verify_stopped(&engine).map_err(|error| Failure::Other(error.into()))?;
                pairs(stopped.output, &verified(&found));
                if found.findings.is_empty() {
                    return Ok(());
                }
                // The findings are on the screen.
                std::process::exit(i32::from(EXIT_REFUSED));
            }
        }
    }
}

/// Writes a backup of a running node to a file.
pub(crate) async fn backup(client: &Client, file: &Path) -> Result<(), Failure> {
    let io = |error: std::io::Error| Failure::Other(anyhow::Error::new(error).context(file.display().to_string()));
    let mut into = NewFile::create(file)?;
    let request = BackupStoreRequest { node: client.node().await? };
    let mut stream = ask!(client.cluster, NodeStoreServiceClient, backup_store, request)?;
    let mut meter = Meter::new("bytes received", MIB);
    let mut bytes = 0;
    let last = loop {
        let Some(piece) = stream.message().await? else {
            return Err(Failure::Other(anyhow::anyhow!("the backup ended early: take it again")));
        };
        let BackupStoreResponse { data, last_seq: _, keys: _, complete } = &piece;
        into.write_all(data).map_err(io)?;
        bytes += data.len() as u64;
        meter.at(bytes, None);
        if *complete {
            break piece;
        }
    };
    meter.end();
    into.finish()?;
    pairs(
        client.output,
        &[
            ("file", file.display().to_string()),
            ("bytes", bytes.to_string()),
            ("last entry", last.last_seq.to_string()),
            ("records", last.keys.to_string()),
        ],
    );
    Ok(())
}
