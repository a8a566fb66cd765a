//! `network …`, `sourcing-profile …` and `bid-price …`: the data on sites and carriers, and the rules for sourcing orders.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::json;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::{
    BidPrice, GetNetworkDataRequest, GetNetworkDataResponse, ListBidPricesRequest, ListBidPricesResponse, NetworkData,
    SetBidPricesRequest, SetNetworkDataRequest, SourcingTotals, TrySourcingRequest,
};
use stockmesh_service::files::{self, FileError};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::request::{drawn_for, new_request_id};
use stockmesh_service::say;

use super::network_changes::{Change, changes_json, say_changes};
use super::network_export::export;
use super::network_file::{FORMAT, File};
use super::network_import::Import;
use super::{Asking, CliError, bid_file, call, json};

#[derive(clap::Subcommand, Debug)]
pub(super) enum NetworkCommand {
    /// Replace calendars, carriers, sites, channels, profiles and rules from a file, and list the changes
    ///
    /// Once the office's pages have saved network data, whatever the file lacks is kept and listed. To remove parts then, edit the file of
    /// `network export`, which is refused if the data has changed since.
    #[command(after_help = FORMAT)]
    Import {
        /// The file
        file: PathBuf,
        /// List all problems in the file, and change nothing
        #[arg(long)]
        dry_run: bool,
        /// Accept an empty file, which removes all network data
        #[arg(long)]
        allow_empty: bool,
        /// Replace all data with the file, also what pages have saved and what has changed since its export
        #[arg(long)]
        replace: bool,
        /// Refuse if the data changed since this version; 0: any version
        #[arg(long, default_value_t = 0)]
        expected_version: u64,
        /// Id of this request, a UUIDv7: give it again to repeat the request
        #[arg(long, value_name = "UUID")]
        request_id: Option<String>,
    },
    /// Print the data in force as a file for `network import`
    Export,
}

#[derive(clap::Subcommand, Debug)]
pub(super) enum ProfileCommand {
    /// Source past orders with another profile or other network data, and compare with today's; changes nothing
    Try {
        /// Profile to use for every order; if omitted, the profile of the order's channel
        profile: Option<String>,
        /// Network data to try, in the format of `network import`; if omitted, the data in force
        #[arg(long)]
        file: Option<PathBuf>,
        /// Number of latest orders to try
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(i32).range(1..=1_000))]
        orders: i32,
        /// Only orders of this channel
        #[arg(long, default_value = "", hide_default_value = true)]
        channel: String,
    },
}

#[derive(clap::Subcommand, Debug)]
pub(super) enum BidCommand {
    /// Set the value of units to later orders, from a table (item, node, price_minor). 0 removes a price. A negative price is the value that a unit
    /// loses to markdowns by staying
    Import(bid_file::ImportArgs),
    /// Estimate the value of scarce units, from free units and a sample of the orders expected until the next delivery
    Propose {
        /// Sample orders, one JSON order per line, as for `order place-many`
        orders: PathBuf,
        /// Number of orders expected; if omitted, the number in the file
        #[arg(long)]
        expected: Option<u32>,
        /// Cost of a unit that can't be shipped, minor units
        #[arg(long, default_value_t = 2_000, value_parser = clap::value_parser!(i64).range(0..=10_000_000))]
        short: i64,
        /// Set the proposed prices, replacing all prices in force except negative prices; otherwise nothing changes
        #[arg(long)]
        set: bool,
    },
}

/// Reads a file, and plans its import. An empty file is refused unless `allow_empty` is set.
async fn plan(asking: &Asking, path: &Path, allow_empty: bool, replace: bool) -> Result<Import, CliError> {
    let file = files::document::<File>(path)?;
    let (based_on, data) = (file.based_on, file.wire());
    let is_empty = data == NetworkData::default();
    if is_empty && !allow_empty {
        let why = "it holds no network data, and would take all away: --allow-empty does that";
        return Err(FileError::wrong(path, why).into());
    }
    let import = Import::plan(data, based_on, get(asking).await?, replace || is_empty);
    import.map_err(|why| FileError::wrong(path, why).into())
}

async fn get(asking: &Asking) -> Result<GetNetworkDataResponse, CliError> {
    Ok(call!(asking, NetworkDataServiceClient, get_network_data, GetNetworkDataRequest {})?)
}

pub(super) async fn run(asking: &Asking, command: NetworkCommand) -> Result<(), CliError> {
    match command {
        NetworkCommand::Import { file, dry_run: true, allow_empty, replace, .. } => {
            check(asking, plan(asking, &file, allow_empty, replace).await?).await
        }
        NetworkCommand::Import { file, dry_run: false, allow_empty, replace, expected_version, request_id } => {
            let Import { data, changes, kept, needs_version } = plan(asking, &file, allow_empty, replace).await?;
            // A repeat of an import that took effect would be another request under the same id.
            let version = if needs_version > 0 && expected_version == 0 && changes.is_empty() {
                needs_version
            } else {
                let request = SetNetworkDataRequest {
                    request_id: request_id.unwrap_or_else(|| drawn_for("--request-id")),
                    data: Some(data),
                    expected_version: if expected_version == 0 { needs_version } else { expected_version },
                    validate_only: false,
                };
                call!(asking, NetworkDataServiceClient, set_network_data, request)?.version
            };
            let table = Table::new(&["version"]).row(vec![version.to_string()]);
            let value = json!({ "version": version, "changes": changes_json(&changes), "kept": changes_json(&kept) });
            print(asking.output, &table, &value);
            say_changes(asking, &changes, ": ");
            say_kept(asking, &kept, ": ");
            Ok(())
        }
        NetworkCommand::Export => {
            let GetNetworkDataResponse { data, version, .. } = get(asking).await?;
            for line in export(&data.unwrap_or_default(), version) {
                say!("{line}");
            }
            Ok(())
        }
    }
}

fn say_kept(asking: &Asking, kept: &[Change], verb: &str) {
    say_changes(asking, kept, verb);
    if !kept.is_empty() && asking.output == OutputFormat::Table {
        say!(
            "pages have saved network data, so what the file lacks stays; to remove it, edit the file of `network export`, or use --replace"
        );
    }
}

/// Lists all problems, and exits with status 1 if there are any.
async fn check(asking: &Asking, import: Import) -> Result<(), CliError> {
    let Import { data, changes, kept, needs_version: _ } = import;
    let request = SetNetworkDataRequest { data: Some(data), validate_only: true, ..Default::default() };
    let response = call!(asking, NetworkDataServiceClient, set_network_data, request)?;
    let mut table = Table::new(&["field", "reason", "what"]);
    for problem in &response.problems {
        table.push(vec![problem.field.clone(), problem.reason.clone(), problem.message.clone()]);
    }
    let problems = response
        .problems
        .iter()
        .map(|problem| json!({ "field": problem.field, "reason": problem.reason, "message": problem.message }));
    let count = response.problems.len();
    let value = json!({
        "problems": problems.collect::<Vec<_>>(), "version": response.version, "changes": changes_json(&changes),
        "kept": changes_json(&kept),
    });
    print(asking.output, &table, &value);
    if count > 0 {
        return Err(CliError::Usage(format!("{count} problems: nothing was changed")));
    }
    say_changes(asking, &changes, " would be ");
    say_kept(asking, &kept, " would be ");
    if asking.output == OutputFormat::Table {
        say!("\nnothing is wrong with it; nothing was changed");
    }
    Ok(())
}

pub(super) async fn run_profile(asking: &Asking, command: ProfileCommand) -> Result<(), CliError> {
    let ProfileCommand::Try { profile, file, orders, channel } = command;
    let data = file.as_deref().map(files::document::<File>).transpose()?.map(File::wire);
    let request = TrySourcingRequest { data, profile: profile.unwrap_or_default(), orders, channel };
    let response = call!(asking, NetworkDataServiceClient, try_sourcing, request)?;
    let (today, tried) = (response.today.unwrap_or_default(), response.tried.unwrap_or_default());
    let mut table = Table::new(&["", "today", "tried"]);
    let rows: [TotalsRow; 9] = [
        ("orders sourced", |of| of.orders.to_string()),
        ("orders refused", |of| of.refused.to_string()),
        ("shipments", |of| of.shipments.to_string()),
        ("orders split", |of| of.split_orders.to_string()),
        ("shipment and handling, minor units", |of| of.cost_minor.to_string()),
        ("units short", |of| of.short_units.to_string()),
        ("orders late", |of| of.late_orders.to_string()),
        ("days late, added up", |of| of.late_days.to_string()),
        ("days until delivery, mean", |of| mean(of.transit_days, of.dated_shipments)),
    ];
    for (what, of) in rows {
        table.push(vec![what.to_owned(), of(&today), of(&tried)]);
    }
    let value = json!({
        "today": totals_json(&today), "tried": totals_json(&tried), "changed_orders": response.changed_orders,
    });
    print(asking.output, &table, &value);
    if asking.output == OutputFormat::Table {
        say!("\n{} orders would ship from elsewhere; nothing was changed", response.changed_orders);
    }
    Ok(())
}

/// Name of a figure, and the function that reads it.
type TotalsRow = (&'static str, fn(&SourcingTotals) -> String);

/// The mean with one decimal, rounded half up.
fn mean(sum: u32, count: u32) -> String {
    if count == 0 {
        return "not known".to_owned();
    }
    let tenths = (u64::from(sum) * 20 + u64::from(count)) / (2 * u64::from(count));
    format!("{}.{}", tenths / 10, tenths % 10)
}

fn totals_json(of: &SourcingTotals) -> serde_json::Value {
    json!({
        "orders": of.orders, "refused": of.refused, "shipments": of.shipments, "split_orders": of.split_orders,
        "cost_minor": of.cost_minor, "short_units": of.short_units, "late_orders": of.late_orders,
        "late_days": of.late_days, "transit_days": of.transit_days, "dated_shipments": of.dated_shipments,
    })
}

pub(super) async fn run_bid(asking: &Asking, command: BidCommand) -> Result<(), CliError> {
    match command {
        BidCommand::Import(args) => bid_file::import(asking, &args).await?,
        BidCommand::Propose { orders, expected, short, set } => {
            let mut prices = super::bids::propose(asking, &orders, expected, short).await?;
            if set {
                // Prices below 0, for units that will be marked down, are people's word: the model knows nothing of
                // them.
                let cell = |of: &BidPrice| (of.stock_key.as_ref().map(json::stock_key_text), of.node.clone());
                let proposed: BTreeSet<_> = prices.iter().map(cell).collect();
                let kept = in_force(asking).await?.into_iter().filter(|price| price.price_minor < 0);
                prices.extend(kept.filter(|price| !proposed.contains(&cell(price))));
                replace_prices(asking, &prices).await?;
            } else {
                asking.show("bid prices", &ListBidPricesResponse { prices, ..Default::default() })?;
            }
        }
    }
    Ok(())
}

async fn in_force(asking: &Asking) -> Result<Vec<BidPrice>, CliError> {
    let (mut prices, mut page_token) = (Vec::new(), String::new());
    loop {
        let request = ListBidPricesRequest { page_size: 1_000, page_token };
        let response = call!(asking, NetworkDataServiceClient, list_bid_prices, request)?;
        prices.extend(response.prices);
        page_token = response.next_page_token;
        if page_token.is_empty() {
            return Ok(prices);
        }
    }
}

async fn replace_prices(asking: &Asking, prices: &[BidPrice]) -> Result<(), CliError> {
    let mut in_force = 0;
    for request in bid_file::requests(prices, true) {
        let request = SetBidPricesRequest { request_id: new_request_id(), ..request };
        in_force = call!(asking, NetworkDataServiceClient, set_bid_prices, request)?.prices;
    }
    let table = Table::new(&["prices in force"]).row(vec![in_force.to_string()]);
    print(asking.output, &table, &json!({ "prices": in_force }));
    Ok(())
}
