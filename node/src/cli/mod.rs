//! The command line: `serve`, and a client verb (subcommand) for each task at a site.
//!
//! Exit codes: 0 done, 1 refused, 2 the command line or config is wrong, 3 no node answered.
//!
//! Must not know: how a node works; verbs talk to it over its API.

mod args;
mod call;
mod client;
mod items;
mod lines;
mod listed;
mod named;
mod outbound;
mod outbound_args;
mod parcel;
mod refund_args;
mod return_args;
pub(crate) mod site;
mod store_files;
mod till_file;
mod verbs;

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::LazyLock;

use clap::{Parser, Subcommand};
use stockmesh_service::TlsFiles;
use stockmesh_service::call::CallArgs;
use stockmesh_service::certs::CertsArgs;
use stockmesh_service::config::load_toml;
use stockmesh_service::hint;
use stockmesh_service::logging::{self, LogFormat};
use stockmesh_service::output::OutputFormat;
pub(crate) use stockmesh_service::program::Failure;
use stockmesh_service::program::{CallFlags, Completions, Places, Replaced, RunFlags, Settings, exit, wait};
use stockmesh_service::status::known_reason;
use stockmesh_types::{Group, NodeId, Principal, PrincipalKind, Reason};
use stockmesh_verbs::{Parsed, Verbs};

use crate::config::{Config, NodeSettings, month};
use crate::grpc::PACKAGE;
use crate::serve;

/// The verbs that are one call each, and the views of all answers.
static VERBS: LazyLock<Verbs> = LazyLock::new(|| {
    Verbs::new(PACKAGE, concat!(include_str!("verbs.toml"), include_str!("views.toml"))).with_flags::<args::Target>()
});

/// A node of Stockmesh: the service that owns a site's stock, and its client.
#[derive(Debug, Parser)]
#[command(name = "stockmesh-node", version, propagate_version = true, after_help = EXAMPLES)]
struct Cli {
    #[command(flatten)]
    call: CallFlags,
    #[command(subcommand)]
    verb: Verb,
}

const EXAMPLES: &str = "\
Examples:
  stockmesh-node serve --config node.toml
  stockmesh-node serve --insecure-dev --listen 127.0.0.1:7201 --data-dir data --node dc-1 --coordinator 127.0.0.1:7101
  stockmesh-node --insecure-dev receive --line 85123A=100@2.55/each --currency GBP
  stockmesh-node --insecure-dev tasks --open
  stockmesh-node --insecure-dev ship --order o-1 --carrier DHL
  stockmesh-node --insecure-dev stock --output json

Exit status: 0 done, 1 refused, 2 command line or config wrong, 3 nobody answered.";

#[derive(Debug, Subcommand)]
enum Verb {
    /// Run one or more nodes in this process
    #[command(after_help = CONFIG_HELP)]
    Serve(ServeArgs),
    #[command(flatten)]
    Client(args::ClientVerb),
    #[command(flatten)]
    Site(site::args::SiteVerb),
    /// The store of a node: status, backup, restore, verification, compaction
    #[command(subcommand)]
    Store(store_files::StoreVerb),
    /// Call any method by its name; without a name, list the methods
    Call {
        #[command(flatten)]
        target: args::Target,
        #[command(flatten)]
        args: CallArgs,
    },
    /// Certificates for development: make a CA, issue certificates
    Certs(CertsArgs),
    /// Print completions for a shell
    Completions(Completions),
}

const CONFIG_HELP: &str = "\
The file, with what may be left out after #:
  listen = \"127.0.0.1:7201\"
  data_dir = \"data/node\"
  group = 1                                # coordinator group
  coordinator = [\"127.0.0.1:7101\"]         # its replicas; none: the node works alone
  finance_id = \"main\"
  finance = [\"127.0.0.1:7301\"]             # none: no link to finance
  start_fenced = false                     # true: every start waits for the coordinator; for disks that may be rolled back
  feed_retention_days = 30                 # entries of feeds are kept so long after every registered consumer has them
  [tls]                                    # or --insecure-dev on loopback
  ca = \"certs/ca.pem\"
  cert = \"certs/dc-1.pem\"
  key = \"certs/dc-1-key.pem\"
  [floor]                                  # pages for people with handhelds; none without it
  listen = \"127.0.0.1:7601\"
  cert = \"certs/floor.pem\"                # one that browsers trust; none on loopback
  key = \"certs/floor-key.pem\"
  [[refund_limits]]                        # refunds of one order that a role gives alone; left out: see docs/roles.md
  role = \"store-manager\"
  kept_minor = 50000                       # for goods that the customer keeps, minor units of every currency
  returned_minor = 500000                  # for goods that came back
  [[return_reasons]]                       # reasons beyond those of `refund reasons`, or other terms of them
  code = \"changed-mind\"
  restocking_fee_percent = 10              # kept of the price of goods that come back
  [[nodes]]                                # one table for each node that the process hosts
  id = \"dc-1\"
  floor = 0                                # units of every stock key that stay on display
  walk_in_reserve = 0                      # and that are kept for walk-in sales; the rest is granted to the coordinator
  time_zone = \"Europe/Berlin\"              # of the site's business days; left out: UTC
  day_ends_minutes_after_midnight = 180    # left out: they end at midnight
  count_threshold = 0                      # counts that differ by more units must be approved by somebody else
  count_days = [30, 90, 180]               # days between counts of items of class A, B, C
  [nodes.rules]                            # what its people may do by themselves; all may be left out
  reject_within_minutes = 1440             # after work came, to reject it because of the site (no capacity, closed)
  refund_offline = { currency = \"EUR\", minor_per_day = 20000 }  # refunds paid without asking; left out: none
  pickup_wait_hours = 168                  # how long goods wait for a customer
  devices_ahead_seconds = 300              # how far clocks of devices may be ahead of the node's
  weight_tolerance_ppm = 50000             # of weighed items, parts per million";

#[derive(Debug, clap::Args)]
struct ServeArgs {
    /// TOML file; flags override it
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    replaced: Replaced,
    /// Coordinator group
    #[arg(long)]
    group: Option<u32>,
    /// Address of a coordinator replica (may be repeated)
    #[arg(long, value_name = "ADDRESS:PORT")]
    coordinator: Vec<String>,
    /// Name of finance
    #[arg(long, value_name = "NAME")]
    finance_id: Option<String>,
    /// Address of finance
    #[arg(long, value_name = "ADDRESS:PORT")]
    finance: Vec<String>,
    /// Address of the desk (may be repeated): names and addresses of orders come from there
    #[arg(long, value_name = "ADDRESS:PORT")]
    desk: Vec<String>,
    /// A node to host (may be repeated); replaces the nodes in the config file
    #[arg(long = "node", value_name = "ID")]
    nodes: Vec<NodeId>,
    /// Units of every stock key that stay on display, for the nodes given by --node
    #[arg(long, requires = "nodes")]
    floor: Option<i64>,
    /// Units of every stock key that are kept for walk-in sales, for the nodes given by --node
    #[arg(long, requires = "nodes")]
    walk_in_reserve: Option<i64>,
    /// At start-up, wait for the coordinator's record of the nodes; for machines whose whole disk may be rolled back
    #[arg(long)]
    start_fenced: bool,
    #[command(flatten)]
    run: RunFlags,
}

impl ServeArgs {
    fn config(self) -> Result<Config, Failure> {
        let missing = |flag: &str| Failure::Usage(format!("give --config FILE, or {flag}"));
        let Self {
            config,
            replaced,
            group,
            coordinator,
            finance_id,
            finance,
            desk,
            nodes,
            floor,
            walk_in_reserve,
            start_fenced,
            run: _,
        } = self;
        let mut settings = match config {
            Some(path) => load_toml::<Config>(&path).map_err(Failure::usage)?,
            None => Config {
                listen: replaced.listen.ok_or_else(|| missing("--listen"))?,
                metrics_listen: None,
                approvals: stockmesh_service::access::approvals::ApprovalSettings::default(),
                surplus_by_office: false,
                data_dir: replaced.data_dir.clone().ok_or_else(|| missing("--data-dir"))?,
                restore_log: None,
                group: Group(1),
                coordinator: Vec::new(),
                finance_id: "main".to_owned(),
                finance: Vec::new(),
                desk: Vec::new(),
                feed_retention_days: month(),
                start_fenced: false,
                floor: None,
                identity_provider: None,
                tls: TlsFiles::default(),
                refund_limits: Vec::new(),
                daily_refund_limits: Vec::new(),
                return_reasons: Vec::new(),
                nodes: Vec::new(),
            },
        };
        replaced.replace(&mut settings);
        settings.group = group.map_or(settings.group, Group);
        settings.finance_id = finance_id.unwrap_or(settings.finance_id);
        settings.start_fenced |= start_fenced;
        if !coordinator.is_empty() {
            settings.coordinator = coordinator;
        }
        if !finance.is_empty() {
            settings.finance = finance;
        }
        if !desk.is_empty() {
            settings.desk = desk;
        }
        if !nodes.is_empty() {
            settings.nodes = nodes.into_iter().map(|id| NodeSettings::new(id, floor, walk_in_reserve)).collect();
        }
        settings.check().map_err(Failure::usage)?;
        Ok(settings)
    }
}

impl Settings for Config {
    fn places(&mut self) -> Places<'_> {
        Places { listen: &mut self.listen, metrics_listen: &mut self.metrics_listen, data_dir: &mut self.data_dir }
    }

    fn problem(&self) -> Option<String> {
        self.check().err().map(|error| error.to_string())
    }

    fn tls(&self) -> &TlsFiles {
        &self.tls
    }

    fn principals(&self) -> Vec<Principal> {
        self.nodes.iter().map(|node| Principal { kind: PrincipalKind::Node, id: node.id.to_string() }).collect()
    }
}

/// Runs the command line `args`, the program's name first.
pub fn main(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    let (output, done) = match VERBS.parse::<Cli>(args) {
        Ok(Parsed::Code(cli)) => (cli.call.output, run(cli)),
        Ok(Parsed::Row(row)) => {
            let call: CallFlags = row.flags();
            (call.output, client::Client::new(row.flags(), &call).and_then(|client| wait(Box::pin(client.send(&row)))))
        }
        Err(code) => return code,
    };
    let is_unknown_item =
        matches!(&done, Err(Failure::Status(status)) if known_reason(status) == Some(Reason::UnknownItem));
    let code = exit(done, output);
    if is_unknown_item && output != OutputFormat::Json {
        hint!("to handle it here, {}", items::HOW_TO_RANGE);
    }
    code
}

fn run(cli: Cli) -> Result<(), Failure> {
    let Cli { call, verb } = cli;
    match verb {
        Verb::Serve(args) => {
            let run = args.run.clone();
            logging::init(run.log_format == LogFormat::Json);
            let config = args.config()?;
            match run.secure(&config, call.tls, call.insecure_dev)? {
                Some(security) => serve::run(config, security).map_err(Failure::Other),
                None => Ok(()),
            }
        }
        Verb::Client(verb) => verb.run(&call),
        Verb::Site(verb) => verb.run(&call),
        Verb::Store(verb) => verb.run(&call),
        Verb::Call { target, args } => call::run(target, &args, &call),
        Verb::Certs(args) => args.run(&mut std::io::stdout()).map_err(Failure::other),
        Verb::Completions(shell) => {
            shell.print(VERBS.command::<Cli>());
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_sound() {
        VERBS.check::<Cli>();
    }

    #[test]
    fn errors_take_the_form_that_the_verb_was_given() {
        let form = |args: &[&str]| {
            let given = ["stockmesh-node"].iter().chain(args);
            let call = match VERBS.parse::<Cli>(given.map(OsString::from)) {
                Ok(Parsed::Row(row)) => row.flags::<CallFlags>(),
                _ => panic!("{args:?} is a row"),
            };
            (call.output, call.deadline)
        };
        assert_eq!(form(&["count", "list", "--output", "json"]), (OutputFormat::Json, 15));
        assert_eq!(form(&["--output", "csv", "stock", "--deadline", "3"]), (OutputFormat::Csv, 3));
    }

    fn serve_config(args: &[&str]) -> Result<Config, Failure> {
        let all = ["stockmesh-node", "serve"].iter().chain(args);
        match Cli::try_parse_from(all).expect("arguments that parse").verb {
            Verb::Serve(args) => args.config(),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn flags_override_the_file() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("node.toml");
        std::fs::write(&file, "listen = \"127.0.0.1:1\"\ndata_dir = \"a\"\n[[nodes]]\nid = \"dc-1\"\n").unwrap();
        let file = file.to_str().unwrap();
        let config = serve_config(&["--config", file, "--listen", "127.0.0.1:2", "--group", "3"]).unwrap();
        assert_eq!((config.listen.port(), config.group, config.nodes[0].id.as_str()), (2, Group(3), "dc-1"));
        let config = serve_config(&["--config", file, "--node", "s-1", "--floor", "2"]).unwrap();
        assert_eq!((config.nodes.len(), config.nodes[0].id.as_str(), config.nodes[0].floor), (1, "s-1", Some(2)));
        let Err(Failure::Usage(message)) = serve_config(&["--listen", "127.0.0.1:2"]) else { panic!("no data folder") };
        assert!(message.contains("--data-dir"), "{message}");
        let none = serve_config(&["--listen", "127.0.0.1:2", "--data-dir", "d"]);
        assert!(matches!(none, Err(Failure::Usage(message)) if message.contains("--node")));
    }
}
