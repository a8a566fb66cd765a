//! The command line: runs the service, maintains its database file, and acts as its client.

mod data_migration;
mod decide;
mod import;
mod local;
mod messages;
mod people;
mod plan;
mod prices;
mod status;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::LazyLock;

use clap::{CommandFactory, Parser, Subcommand};
use kit::config::Config;
use kit::serve;
use stockmesh_service::Cluster;
use stockmesh_service::call::{CallArgs, Program};
use stockmesh_service::certs::CertsArgs;
use stockmesh_service::program::{CallFlags, Completions, Failure, Replaced, ServeFlags, exit, wait};
use stockmesh_types::PrincipalKind;
use stockmesh_verbs::{Parsed, Verbs};

use crate::CAPABILITIES;

/// The verbs that are one call each, and the views of all answers.
static VERBS: LazyLock<Verbs> =
    LazyLock::new(|| Verbs::new("stockmesh.desk.v1", concat!(include_str!("verbs.toml"), include_str!("views.toml"))));

/// Stockmesh desk: customers, stories of orders, pages for people in offices
#[derive(Parser, Debug)]
#[command(name = "stockmesh-desk", version, max_term_width = 120)]
struct Cli {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    common: Common,
}

/// Flags of every command
#[derive(clap::Args, Clone, Debug)]
struct Common {
    /// Address of the service, for client commands
    #[arg(
        long,
        env = "STOCKMESH_DESK_ADDRESS",
        default_value = "127.0.0.1:7401",
        global = true,
        value_name = "HOST:PORT"
    )]
    address: String,
    #[command(flatten)]
    call: CallFlags,
}

impl Common {
    fn cluster(&self) -> Result<Cluster, Failure> {
        self.call.cluster(PrincipalKind::Desk, vec![self.address.clone()])
    }
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Run the service
    ///
    /// It follows the coordinator and finance's archive, keeps its file in DATA_DIR/desk.sqlite, and serves pages.
    ///
    /// A config file:
    ///
    ///   id = "main"
    ///   listen = "127.0.0.1:7401"        # gRPC, for services and people with certificates
    ///   data_dir = "/var/lib/stockmesh/desk"
    ///   coordinator = ["127.0.0.1:7101", "127.0.0.1:7102", "127.0.0.1:7103"]   # theirs say desk = ["main"]
    ///   finance = ["127.0.0.1:7301"]     # its archive tells what nodes did
    ///   customer_key = "/var/lib/stockmesh/customers.key"   # encrypts personal data; made when missing; unset: in data_dir
    ///   erased = "/srv/kept/erased.txt"  # who was erased: applied again after a restore; unset: in data_dir
    ///   copy_of = ["desk-1.example:7401"]   # the other machine of this desk: an empty data_dir begins as its copy; unset: there is none
    ///   [pages]
    ///   listen = "0.0.0.0:7501"          # pages and JSON
    ///   cert = "desk.example.pem"        # that browsers trust; unset: HTTP, on loopback only
    ///   key = "desk.example-key.pem"
    ///   time_zone = "Europe/London"
    ///   [tls]
    ///   ca = "certs/ca.pem"
    ///   cert = "certs/desk-main.pem"
    ///   key = "certs/desk-main-key.pem"
    #[command(verbatim_doc_comment)]
    Serve(ServeFlags),
    /// How far the desk has followed the network
    Status,
    /// The price list: prices by item, channel, currency and days
    #[command(subcommand)]
    Price(prices::PriceCommand),
    /// Forecasts and orders from your own files
    #[command(subcommand)]
    Plan(plan::PlanCommand),
    /// People and systems that sign in, and the log of their actions
    #[command(subcommand)]
    Account(people::AccountCommand),
    /// Messages to customers: their texts and delivery status
    #[command(subcommand)]
    Messages(messages::MessagesCommand),
    /// Decide from the office about refunds, counts and losses that wait for a second person at a site
    ///
    /// The node pulls the decision, checks it against the person's roles, and reports the outcome.
    #[command(subcommand)]
    Decide(decide::DecideCommand),
    /// Show the orders in another shop's file, and place the open orders with their customers
    Import(import::ImportArgs),
    /// Check a folder of an old system's files as often as needed, and book it once it is right
    MoveIn(data_migration::MoveInArgs),
    /// Write a snapshot of the desk's file, whether or not the desk is running; the snapshot is verified before it gets its name
    ///
    /// The backup can't be read without the customer key, which it does not contain.
    Backup {
        /// File to write; must not exist yet
        file: PathBuf,
        #[command(flatten)]
        data: local::Data,
    },
    /// Restore a backup while the desk is stopped; never overwrites an existing file
    ///
    /// With --config, later changes come from the restore log. The network's facts since the backup are fetched again automatically. Customers erased since then are erased again, as listed in `erased`.
    Restore {
        /// Backup
        file: PathBuf,
        #[command(flatten)]
        data: local::Data,
    },
    /// Rebuild everything that is derived from facts, while the desk is stopped
    Rebuild {
        #[command(flatten)]
        data: local::Data,
    },
    /// Move a stopped desk between its SQLite file and the PostgreSQL database of its settings, and verify every table
    ///
    /// The target must be empty. The source can't be served afterwards. After an interruption, repeat the command.
    Move {
        /// Target
        #[arg(long)]
        to: local::StoreKind,
        /// Config file that names both `data_dir` and `database`
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
    },
    /// Repair a PostgreSQL database after a point-in-time recovery or an asynchronous failover, before any desk starts
    ///
    /// The feeds to sites and finance begin anew, and `status` lists the orders that lack their customer.
    Restored {
        /// Time up to which the database is complete, such as 2026-12-24T09:30:00Z; if in doubt, an earlier one
        #[arg(long, value_name = "TIME")]
        as_of: jiff::Timestamp,
        /// Config file that names the database
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
    },
    /// Promote a copy to be the desk; point --address at the copy
    ///
    /// Refused while the desk is still running. Data that people entered in the last seconds before the desk was lost may be missing. The answer
    /// gives the time, and `status` lists the orders that lack their customer.
    TakeOver {
        /// The desk is still running: it hands over without loss, and stops
        #[arg(long)]
        hand_over: bool,
    },
    /// Call any method by its name; without a name, list the methods
    Call(CallArgs),
    /// Read a bill's PDF from standard input, with limited memory and time; the service runs this for each upload
    #[command(hide = true)]
    ReadBill,
    /// Certificates for development
    Certs(CertsArgs),
    /// Print completions for a shell
    Completions(Completions),
}

/// Runs the command line; `args` begins with the program's name.
pub fn main(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    match VERBS.parse(args) {
        Ok(Parsed::Code(Cli { command, common })) => exit(run(command, &common), common.call.output),
        Ok(Parsed::Row(row)) => {
            let common: Common = row.flags();
            exit(common.cluster().and_then(|cluster| row.run(&cluster, common.call.output)), common.call.output)
        }
        Err(code) => code,
    }
}

fn run(command: Command, common: &Common) -> Result<(), Failure> {
    let Common { address, call } = common;
    let output = call.output;
    match command {
        Command::Serve(flags) => serve::main(flags, call.tls.clone(), call.insecure_dev, CAPABILITIES),
        Command::Backup { file, data } => local::backup(&file, &data, output),
        Command::Restore { file, data } => local::restore(&file, &data, output),
        Command::Rebuild { data } => local::rebuild(&data, output),
        Command::Move { to, config } => local::relocate(to, &config, output),
        Command::Restored { as_of, config } => local::restored(as_of, &config, output),
        Command::Call(args) => {
            desk_base::contract::add_office_methods();
            args.run(&Program::new(Cli::command(), &serve::PACKAGES), call, PrincipalKind::Desk, vec![address.clone()])
        }
        Command::ReadBill => desk_books::bill_inbox::reader_main().map_err(Failure::other),
        Command::Certs(certs) => certs.run(&mut std::io::stdout()).map_err(Failure::other),
        Command::Completions(shell) => {
            shell.print(VERBS.command::<Cli>());
            Ok(())
        }
        Command::Plan(command) => plan::run(command, output),
        Command::Status => wait(Box::pin(status::show(&common.cluster()?, output))),
        Command::TakeOver { hand_over } => status::take_over(common, hand_over),
        Command::Decide(command) => wait(Box::pin(decide::call(&common.cluster()?, command, output))),
        Command::Account(command) => wait(Box::pin(people::call(&common.cluster()?, command, output))),
        Command::Import(args) => wait(Box::pin(import::call(&common.cluster()?, args, output))),
        Command::MoveIn(args) => wait(Box::pin(data_migration::call(&common.cluster()?, args, output))),
        Command::Messages(command) => wait(Box::pin(messages::call(&common.cluster()?, command, output))),
        Command::Price(command) => wait(Box::pin(prices::call(&common.cluster()?, command, output))),
    }
}

/// The settings of a config file.
fn settings(file: &Path) -> Result<Config, Failure> {
    Config::load(file, Replaced::default(), CAPABILITIES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_sound() {
        VERBS.check::<Cli>();
    }

    /// An argument of the same name would shadow the global option, and send the command to another address.
    #[test]
    fn options_for_all_commands_are_there_for_all() {
        fn check(command: &clap::Command, for_all: &[&str]) {
            for below in command.get_subcommands() {
                for argument in below.get_arguments() {
                    let id = argument.get_id().as_str();
                    assert!(!for_all.contains(&id), "{}: {id} is an option for all commands", below.get_name());
                }
                check(below, for_all);
            }
        }
        let command = Cli::command();
        let for_all = command.get_arguments().filter(|argument| argument.is_global_set());
        let for_all: Vec<_> = for_all.map(|argument| argument.get_id().as_str()).collect();
        assert!(for_all.contains(&"address"), "{for_all:?}");
        check(&command, &for_all);
    }

    /// People copy it.
    #[test]
    fn the_example_of_a_config_file_is_taken() {
        let command = Cli::command();
        let help = command.find_subcommand("serve").and_then(clap::Command::get_long_about).unwrap().to_string();
        let (_, example) = help.split_once("A config file:").unwrap();
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("example.toml");
        std::fs::write(&file, example).unwrap();
        let config = settings(&file).unwrap();
        assert_eq!((config.id.as_str(), config.coordinator.len()), ("main", 3));
    }
}
