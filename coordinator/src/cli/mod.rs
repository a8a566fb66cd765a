//! The command line. `serve` runs a replica; all other commands are clients of a replica.
//!
//! The command line must not know how a replica works. Programs may parse its output (`--output json`).

mod amend;
mod backup;
mod backup_changes;
mod bid_file;
mod bids;
mod bulk;
mod charges;
mod documents;
mod entity;
mod item_import;
mod item_order;
mod json;
mod lookup;
mod master;
mod network;
mod network_changes;
mod network_export;
mod network_file;
mod network_import;
mod network_rules;
mod order_file;
mod orders;
mod plan;
mod plan_file;
mod plan_seen;
mod purchase_file;
mod refunds;
mod reservations;
mod restore;
mod retire;
mod serve;
mod status;
mod supply;
mod transfers;

use std::ffi::OsString;
use std::pin::Pin;
use std::process::ExitCode;
use std::sync::LazyLock;

use clap::{CommandFactory, Parser, Subcommand};
use stockmesh_service::call::{CallArgs, Program};
use stockmesh_service::certs::CertsArgs;
use stockmesh_service::output::OutputFormat;
// Every verb of this command line names it so.
use stockmesh_service::program::Failure as CliError;
use stockmesh_service::program::{CallFlags, Completions, ServeFlags, exit, wait};
use stockmesh_service::{Cluster, Dialer};
use stockmesh_types::PrincipalKind;
use stockmesh_verbs::{Parsed, Verbs};

const PACKAGE: &str = "stockmesh.coordinator.v1";

/// The verbs that are one call each, and the views of all answers.
static VERBS: LazyLock<Verbs> =
    LazyLock::new(|| Verbs::new(PACKAGE, concat!(include_str!("verbs.toml"), include_str!("views.toml"))));

/// Promises stock to orders: runs a coordinator replica, and asks a running group.
#[derive(Parser, Debug)]
#[command(name = "stockmesh-coordinator", version, max_term_width = 110)]
#[command(after_long_help = "EXAMPLES:
  stockmesh-coordinator serve --config coordinator-1.toml --insecure-dev
  stockmesh-coordinator --insecure-dev --address 127.0.0.1:7101 --address 127.0.0.1:7102 cluster status
  stockmesh-coordinator --insecure-dev item create MUG-1 --description 'Mug, blue' --weight-grams 350
  stockmesh-coordinator --insecure-dev node register dc-1 --kind distribution-center --country GB --entity UK
  stockmesh-coordinator --insecure-dev node range dc-1 MUG-1
  stockmesh-coordinator --insecure-dev order place --line MUG-1=2@4.95/each --country GB --vat-percent 20
  stockmesh-coordinator --insecure-dev --output json order get ORDER-1

EXIT STATUS: 0 done, 1 refused, 2 wrong usage, 3 nobody answered")]
struct Args {
    #[command(flatten)]
    client: ClientArgs,
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Args, Debug)]
struct ClientArgs {
    /// Address of a replica, host:port; repeat for the group's other replicas
    #[arg(
        long,
        global = true,
        env = "STOCKMESH_COORDINATOR",
        value_delimiter = ',',
        default_value = "127.0.0.1:7101",
        value_name = "HOST:PORT"
    )]
    address: Vec<String>,
    #[command(flatten)]
    call: CallFlags,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Run one replica of a coordinator group
    #[command(after_long_help = serve::CONFIG_HELP)]
    Serve(ServeFlags),
    /// Place, look up and cancel orders
    #[command(subcommand)]
    Order(orders::OrderCommand),
    /// Reservations: units kept for carts
    #[command(subcommand)]
    Reservation(reservations::ReservationCommand),
    /// Items of the catalog
    #[command(subcommand)]
    Item(master::ItemCommand),
    /// Purchase orders with suppliers
    #[command(subcommand)]
    Purchase(supply::PurchaseCommand),
    /// Transfers of stock between nodes
    #[command(subcommand)]
    Transfer(transfers::TransferCommand),
    /// Plans: transfers that are worth making, with their reasons
    #[command(subcommand)]
    Plan(plan::PlanCommand),
    /// Refunds of order lines
    #[command(subcommand)]
    Refund(refunds::RefundCommand),
    /// Nodes of the network
    #[command(subcommand)]
    Node(master::NodeCommand),
    /// Network data: calendars, carriers with their rates, cut-offs, channels, sourcing profiles
    #[command(subcommand)]
    Network(network::NetworkCommand),
    /// Sourcing profiles: the rules by which orders are sourced
    #[command(subcommand)]
    SourcingProfile(network::ProfileCommand),
    /// Bid prices: the value of scarce units to later orders
    #[command(subcommand)]
    BidPrice(network::BidCommand),
    /// The coordinator group itself
    #[command(subcommand)]
    Cluster(status::ClusterCommand),
    /// Call any method by its name; without a name, list the methods
    Call(CallArgs),
    /// Certificates for development
    Certs(CertsArgs),
    /// Print completions for a shell
    Completions(Completions),
}

/// Runs a command line, the program's name first.
pub fn main(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    let Args { client, command } = match VERBS.parse(args) {
        Ok(Parsed::Code(args)) => args,
        Ok(Parsed::Row(row)) => {
            let ClientArgs { address, call } = row.flags();
            let cluster = call.cluster(PrincipalKind::Coordinator, address);
            return exit(cluster.and_then(|cluster| row.run(&cluster, call.output)), call.output);
        }
        Err(code) => return code,
    };
    let output = client.call.output;
    exit(run(client, command), output)
}

fn run(client: ClientArgs, command: Command) -> Result<(), CliError> {
    let ClientArgs { address: addresses, call } = client;
    let output = call.output;
    match command {
        Command::Serve(flags) => return serve::run(flags, call.tls, call.insecure_dev),
        // A file of this machine: nobody is asked, and no certificate is needed.
        Command::Cluster(status::ClusterCommand::VerifyBackup { file }) => return backup::check(output, &file),
        Command::Cluster(status::ClusterCommand::Restore(args)) => return restore::run(output, args),
        Command::Call(args) => {
            return args.run(&Program::new(Args::command(), &[PACKAGE]), &call, PrincipalKind::Coordinator, addresses);
        }
        Command::Certs(args) => return args.run(&mut std::io::stdout()).map_err(CliError::usage),
        Command::Completions(shell) => {
            shell.print(VERBS.command::<Args>());
            return Ok(());
        }
        _ => {}
    }
    let asking = Asking {
        cluster: call.cluster(PrincipalKind::Coordinator, addresses.clone())?,
        dialer: call.dialer(PrincipalKind::Coordinator)?,
        addresses,
        output,
    };
    let work: Pin<Box<dyn Future<Output = Result<(), CliError>> + '_>> = match command {
        Command::Order(command) => Box::pin(orders::run(&asking, command)),
        Command::Reservation(command) => Box::pin(reservations::run(&asking, command)),
        Command::Item(command) => Box::pin(master::run_item(&asking, command)),
        Command::Purchase(command) => Box::pin(supply::run_purchase(&asking, command)),
        Command::Transfer(command) => Box::pin(transfers::run(&asking, command)),
        Command::Plan(command) => Box::pin(plan::run(&asking, command)),
        Command::Refund(command) => Box::pin(refunds::run_refund(&asking, command)),
        Command::Node(command) => Box::pin(master::run_node(&asking, command)),
        Command::Network(command) => Box::pin(network::run(&asking, command)),
        Command::SourcingProfile(command) => Box::pin(network::run_profile(&asking, command)),
        Command::BidPrice(command) => Box::pin(network::run_bid(&asking, command)),
        Command::Cluster(command) => Box::pin(status::run_cluster(&asking, command)),
        // Done above.
        Command::Serve(_) | Command::Call(_) | Command::Certs(_) | Command::Completions(_) => return Ok(()),
    };
    wait(work)
}

/// A client of a running group.
struct Asking {
    cluster: Cluster,
    dialer: Dialer,
    addresses: Vec<String>,
    output: OutputFormat,
}

impl Asking {
    fn show(&self, view: &str, message: &impl prost::Message) -> Result<(), CliError> {
        VERBS.show(view, message, self.output)
    }
}

/// Calls a method of a service on whichever replica answers.
macro_rules! call {
    ($asking:expr, $client:ident, $method:ident, $request:expr) => {
        stockmesh_service::ask!($asking.cluster, $client, $method, $request)
    };
}
pub(crate) use call;

#[cfg(test)]
mod tests {
    use stockmesh_service::output::EXIT_USAGE;

    use super::*;

    #[test]
    fn the_command_line_is_sound() {
        VERBS.check::<Args>();
    }

    #[test]
    fn wrong_usage_exits_with_2() {
        for args in [vec!["x"], vec!["x", "order", "place"], vec!["x", "--output", "xml", "cluster", "status"]] {
            let code = main(args.into_iter().map(OsString::from));
            assert_eq!(format!("{code:?}"), format!("{:?}", ExitCode::from(EXIT_USAGE)));
        }
    }
}
