//! `price import`: changes the price list from a table.

use std::path::PathBuf;

use desk_catalog::prices::MAX_CHANGE_BYTES;
use desk_catalog::prices::file::{self, HELP};
use stockmesh_imports::pipeline::{Import, TableFlags};
use stockmesh_proto::desk::v1::price_service_client::PriceServiceClient;
use stockmesh_proto::desk::v1::{ChangePricesRequest, ChangePricesResponse};
use stockmesh_service::output::OutputFormat;
use stockmesh_service::request::Once;
use stockmesh_service::{Cluster, say};
use stockmesh_sheets::Options;
use stockmesh_sheets::prices::Defaults;
use stockmesh_types::Currency;
use tonic::transport::Channel;

use super::{Failure, VERBS};

const IMPORT: &str = "EXAMPLE:
  stockmesh-desk price import list.xlsx --currency GBP                          # shows what would change
  stockmesh-desk price import list.xlsx --currency GBP --book --reason \"2027\"   # changes it";

/// Commands for prices
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum PriceCommand {
    /// Show what a price list would change; --book applies all of it or nothing
    #[command(after_help = IMPORT)]
    Import(ImportArgs),
}

/// A price list in a file
#[derive(clap::Args, Clone, Debug)]
pub(super) struct ImportArgs {
    #[arg(help = "CSV or a workbook", long_help = HELP)]
    file: PathBuf,
    /// Change the list
    #[arg(long, requires = "reason")]
    book: bool,
    /// Reason, kept with each price
    #[arg(long, default_value = "", hide_default_value = true)]
    reason: String,
    /// Default currency of prices
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// Default sales channel of prices [default: every channel]
    #[arg(long, default_value = "", hide_default_value = true)]
    channel: String,
    /// Taxes are added to the prices, unless a row says otherwise
    #[arg(long)]
    tax_added: bool,
    /// In a Shopify export: use the SKUs that `item import --make-skus` makes
    #[arg(long)]
    make_skus: bool,
    #[command(flatten)]
    table: TableFlags,
    #[command(flatten)]
    once: Once,
}

fn client(channel: Channel) -> PriceServiceClient<Channel> {
    let client = PriceServiceClient::new(channel);
    client.max_decoding_message_size(MAX_CHANGE_BYTES).max_encoding_message_size(MAX_CHANGE_BYTES)
}

async fn change(cluster: &Cluster, request: ChangePricesRequest) -> Result<ChangePricesResponse, Failure> {
    let request = &request;
    let ask = |channel| async move { client(channel).change_prices(request.clone()).await };
    Ok(cluster.call(ask).await?)
}

pub(super) async fn call(cluster: &Cluster, command: PriceCommand, output: OutputFormat) -> Result<(), Failure> {
    let PriceCommand::Import(args) = command;
    let ImportArgs { file, book, reason, currency, channel, tax_added, make_skus, table: flags, once } = args;
    let currency = currency.map(|code| Currency::entered(&code)).transpose()?;
    let defaults = Defaults { currency, channel, taxes_inside: !tax_added };
    let import = Import { path: &file, flags: &flags, dry_run: !book, output };
    let mut sheet = import.read(|opened, options| file::read(opened, &Options { make_skus, ..options }, &defaults))?;
    let request = ChangePricesRequest { reason, check_only: true, ..ChangePricesRequest::default() };
    let look = |prices| change(cluster, ChangePricesRequest { prices, ..request.clone() });
    let checked = file::checked(&mut sheet, import.skips(), look).await?;
    import.write_bad_rows(&sheet)?;
    let Some((prices, looked)) = checked else { return Err(import.refusal(sheet)) };
    if import.dry_run || looked.differing == 0 {
        VERBS.show("price change", &looked, output)?;
        if output == OutputFormat::Table && looked.differing > 0 {
            say!("nothing was changed: --book changes the list");
        }
        return Ok(());
    }
    let request = ChangePricesRequest { request_id: once.id(), prices, check_only: false, ..request };
    VERBS.show("price change", &change(cluster, request).await?.change.unwrap_or_default(), output)
}
