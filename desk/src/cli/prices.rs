//! `price`: the price list.

use std::path::PathBuf;

use desk_catalog::prices::MAX_CHANGE_BYTES;
use desk_catalog::prices::file::{self, HELP};
use serde_json::{Value, json};
use stockmesh_pricing::Scope;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::price_service_client::PriceServiceClient;
use stockmesh_proto::desk::v1::{
    ChangePricesRequest, ChangePricesResponse, DecidePriceChangeRequest, GetItemPricesRequest, GetPriceKeyRequest,
    ListPriceChangesRequest, ListPriceOverridesRequest, ListPricesRequest, ListedPrice, Price, PriceChange,
    PriceChangeState, PriceStep, QuoteLine, QuotePricesRequest, QuotePricesResponse,
};
use stockmesh_service::files::{self, FileError};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::request::Once;
use stockmesh_service::table_import::{self, TableFlags};
use stockmesh_service::{Cluster, moment, say};
use stockmesh_sheets::Options;
use stockmesh_sheets::prices::Defaults;
use stockmesh_tables::{Faults, typed};
use stockmesh_types::Currency;
use tonic::transport::Channel;

use super::client::Failure;

const IMPORT: &str = "EXAMPLE:
  stockmesh-desk price import list.xlsx --currency GBP                          # shows what would change
  stockmesh-desk price import list.xlsx --currency GBP --book --reason \"2027\"   # changes it";

/// Commands for prices
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum PriceCommand {
    /// Prices in force on a day, by item
    List {
        /// Part of an item's number
        #[arg(default_value = "", hide_default_value = true)]
        query: String,
        /// Sales channel [default: every channel with prices of its own]
        #[arg(long, default_value = "", hide_default_value = true)]
        channel: String,
        /// Day [default: today]
        #[arg(long, default_value = "", hide_default_value = true, value_name = "DATE")]
        date: String,
        /// At most so many items
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(i32).range(1..=1_000))]
        limit: i32,
        /// Continue after the page that returned this token
        #[arg(long, default_value = "", hide_default_value = true, value_name = "TOKEN")]
        page_token: String,
    },
    /// All prices of one item, and their history
    Show {
        /// Item
        item: String,
    },
    /// Set a price
    ///
    /// Example: price set MUG-1 9.00 --from-quantity 10=8.50 --reason "new season"
    Set {
        #[command(flatten)]
        terms: Terms,
        /// Price of a unit: 9.00
        price: String,
        /// Unit price from a minimum quantity (may be repeated)
        #[arg(long = "from-quantity", value_name = "UNITS=PRICE")]
        steps: Vec<String>,
        /// Taxes are added to the price [default: taxes are included]
        #[arg(long)]
        tax_added: bool,
        /// Tax rate charged at counters, percent
        #[arg(long, value_name = "PERCENT", value_parser = typed::percent)]
        tax_percent: Option<u32>,
        /// Reason, kept with the price
        #[arg(long)]
        reason: String,
        #[command(flatten)]
        once: Once,
    },
    /// Take a price out of the list
    Withdraw {
        #[command(flatten)]
        terms: Terms,
        /// Reason, kept with the price
        #[arg(long)]
        reason: String,
        #[command(flatten)]
        once: Once,
    },
    /// Show what a price list would change; --book applies all of it or nothing
    #[command(after_help = IMPORT)]
    Import(ImportArgs),
    /// Changes of the list, the latest first
    Changes {
        /// Only changes that wait for a second person
        #[arg(long)]
        waiting: bool,
    },
    /// Approve a pending change, as the second person
    Approve {
        /// Change
        change: String,
    },
    /// Reject a pending change, as the second person
    Reject {
        /// Change
        change: String,
    },
    /// Price a basket, with the signature for its order
    ///
    /// Example: price quote --channel web MUG-1=2 TEA-500=1
    Quote {
        /// Goods
        #[arg(required = true, value_name = "ITEM=QTY")]
        lines: Vec<String>,
        /// Sales channel
        #[arg(long, default_value = "web")]
        channel: String,
        /// Currency
        #[arg(long, default_value = "GBP")]
        currency: String,
    },
    /// Prices entered at counters instead of the list price, the latest first
    Overrides,
    /// The key that replicas use to verify price signatures
    Key,
}

/// Key of a price
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Terms {
    /// Item
    item: String,
    /// Sales channel [default: every channel without a price of its own]
    #[arg(long, default_value = "", hide_default_value = true)]
    channel: String,
    /// Currency
    #[arg(long, default_value = "GBP")]
    currency: String,
    /// First day [default: today]
    #[arg(long, default_value = "", hide_default_value = true, value_name = "DATE")]
    from: String,
    /// Last day [default: none]
    #[arg(long, default_value = "", hide_default_value = true, value_name = "DATE")]
    until: String,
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

fn amounts(price: Option<&Price>) -> String {
    let step = |step: &PriceStep, code: &str| match step.from_quantity {
        1 => money_text(step.each_minor, code),
        quantity => format!("{} from {quantity}", money_text(step.each_minor, code)),
    };
    price.map_or_else(String::new, |price| {
        price.steps.iter().map(|one| step(one, &price.currency_code)).collect::<Vec<_>>().join(", ")
    })
}

fn taxes(price: &Price) -> String {
    let inside = if price.taxes_inside { "included" } else { "added" };
    price.tax_ppm.map_or_else(|| inside.to_owned(), |ppm| format!("{inside}, {} %", f64::from(ppm) / 10_000.0))
}

fn row(price: &Price, why: &str) -> Vec<String> {
    vec![
        price.item.clone(),
        Scope::from(price).key(),
        amounts(Some(price)),
        taxes(price),
        price.from_date.clone(),
        price.until_date.clone(),
        why.to_owned(),
    ]
}

const PRICES: [&str; 7] = ["item", "channel", "price", "taxes", "from", "until", "why"];

fn show_prices(output: OutputFormat, prices: &[ListedPrice], json: &Value) {
    let mut table = Table::new(&PRICES);
    for listed in prices {
        table.push(row(&listed.price.clone().unwrap_or_default(), &listed.why));
    }
    print(output, &table, json);
}

fn state(change: &PriceChange) -> &'static str {
    match change.state() {
        PriceChangeState::Waiting => "waits for a second person",
        PriceChangeState::Done => "done",
        PriceChangeState::Rejected => "rejected",
        PriceChangeState::Draft | PriceChangeState::Unspecified => "looked at",
    }
}

fn change_json(change: &PriceChange) -> Value {
    json!({
        "change_id": change.change_id, "state": state(change), "by": change.by, "time_ms": change.time_ms,
        "reason": change.reason, "decided_by": change.decided_by, "differing": change.differing,
        "unchanged": change.unchanged, "differences": change.differences,
    })
}

fn show_change(output: OutputFormat, change: &PriceChange) {
    let mut table = Table::new(&["item", "channel", "before", "after", "from", "until", "taxes", "last approved"]);
    for one in &change.differences {
        let Some(price) = one.after.as_ref().or(one.before.as_ref()) else { continue };
        table.push(vec![
            price.item.clone(),
            Scope::from(price).key(),
            amounts(one.before.as_ref()),
            amounts(one.after.as_ref()),
            price.from_date.clone(),
            price.until_date.clone(),
            taxes(price),
            amounts(one.approved.as_ref()),
        ]);
    }
    print(output, &table, &change_json(change));
    if output == OutputFormat::Table {
        let id = if change.change_id.is_empty() { String::new() } else { format!(" ({})", change.change_id) };
        let differ = if change.differing == 1 { "price differs" } else { "prices differ" };
        say!("{} {differ}, {} in the list already: {}{id}", change.differing, change.unchanged, state(change));
    }
}

fn show_changes(output: OutputFormat, changes: &[PriceChange]) {
    let mut table = Table::new(&["change", "time", "by", "prices", "state", "second person", "reason"]);
    for change in changes {
        table.push(vec![
            change.change_id.clone(),
            moment::text(change.time_ms),
            change.by.clone(),
            change.differing.to_string(),
            state(change).to_owned(),
            change.decided_by.clone(),
            change.reason.clone(),
        ]);
    }
    print(output, &table, &changes.iter().map(change_json).collect());
}

fn show_quote(output: OutputFormat, quote: &QuotePricesResponse, currency: &str) {
    let mut table = Table::new(&["item", "units", "each", "price", "why"]);
    let mut lines = Vec::new();
    for line in &quote.lines {
        let price = line.price.clone().unwrap_or_default();
        table.push(vec![
            line.item.clone(),
            line.quantity.to_string(),
            money_text(line.each_minor, currency),
            money_text(price.sales_minor - price.discount_minor, currency),
            line.why.clone(),
        ]);
        lines.push(json!({
            "item": line.item, "quantity": line.quantity, "each_minor": line.each_minor, "why": line.why,
            "price": { "sales_minor": price.sales_minor, "discount_minor": price.discount_minor, "taxes_inside": price.taxes_inside },
        }));
    }
    let json = json!({
        "lines": lines, "total_minor": quote.total_minor, "price_signature": quote.price_signature,
        "until_time_ms": quote.until_time_ms,
    });
    print(output, &table, &json);
    if output == OutputFormat::Table {
        say!("total {}, until {}", money_text(quote.total_minor, currency), moment::text(quote.until_time_ms));
        say!("--price-signature {}", quote.price_signature);
    }
}

async fn change(cluster: &Cluster, request: ChangePricesRequest) -> Result<ChangePricesResponse, Failure> {
    let request = &request;
    let ask = |channel| async move { client(channel).change_prices(request.clone()).await };
    Ok(cluster.call(ask).await?)
}

async fn decide(cluster: &Cluster, change_id: String, approve: bool, output: OutputFormat) -> Result<(), Failure> {
    let request = &DecidePriceChangeRequest { change_id, approve };
    let ask = |channel| async move { client(channel).decide_price_change(request.clone()).await };
    show_change(output, &cluster.call(ask).await?.change.unwrap_or_default());
    Ok(())
}

impl Terms {
    fn price(self) -> Result<(Price, Currency), Failure> {
        let Self { item, channel, currency, from, until } = self;
        let currency = Currency::entered(&currency)?;
        let day = |text: &str| match text {
            "" => Ok(String::new()),
            text => typed::day(text).map(|day| day.to_string()).map_err(Failure::Usage),
        };
        let (from_date, until_date) = (day(&from)?, day(&until)?);
        let currency_code = currency.code().to_owned();
        Ok((Price { item, channel, currency_code, from_date, until_date, ..Price::default() }, currency))
    }
}

fn step(text: &str, currency: Currency) -> Result<PriceStep, Failure> {
    let parts = text.split_once('=').and_then(|(units, price)| Some((units.parse().ok()?, price)));
    let wrong = || Failure::usage(format!("--from-quantity {text:?} is not of the form 10=8.50"));
    let (from_quantity, price) = parts.ok_or_else(wrong)?;
    Ok(PriceStep { from_quantity, each_minor: typed::amount(price, currency).map_err(Failure::Usage)? })
}

async fn import(cluster: &Cluster, args: ImportArgs, output: OutputFormat) -> Result<(), Failure> {
    let ImportArgs { file, book, reason, currency, channel, tax_added, make_skus, table: flags, once } = args;
    let currency = currency.map(|code| Currency::entered(&code)).transpose()?;
    let defaults = Defaults { currency, channel, taxes_inside: !tax_added };
    let options = Options { choices: flags.choices(), make_skus, ..Options::default() };
    let sheet = file::read(files::opened(&file)?, &options, &defaults);
    let mut sheet = sheet.map_err(|faults| table_import::refused(&file, &faults))?;
    table_import::tell(&file, &sheet.matched);
    let request = ChangePricesRequest { reason, check_only: true, ..ChangePricesRequest::default() };
    let look = |prices| change(cluster, ChangePricesRequest { prices, ..request.clone() });
    let checked = file::checked(&mut sheet, flags.skips(), look).await?;
    flags.write_bad_rows(&file, &sheet.matched.table, &sheet.faults)?;
    let Some((prices, looked)) = checked else { return Err(FileError::wrong(&file, Faults(sheet.faults)).into()) };
    if !book || looked.differing == 0 {
        show_change(output, &looked);
        if output == OutputFormat::Table && looked.differing > 0 {
            say!("nothing was changed: --book changes the list");
        }
        return Ok(());
    }
    let request = ChangePricesRequest { request_id: once.id(), prices, check_only: false, ..request };
    show_change(output, &change(cluster, request).await?.change.unwrap_or_default());
    Ok(())
}

async fn quote(
    cluster: &Cluster,
    lines: &[String],
    (channel, currency_code): (String, String),
    output: OutputFormat,
) -> Result<(), Failure> {
    let line = |text: &String| {
        let parts = text.split_once('=').and_then(|(item, units)| Some((item.to_owned(), units.parse().ok()?)));
        let (item, quantity) = parts.ok_or_else(|| Failure::usage(format!("{text:?} is not of the form ITEM=QTY")))?;
        Ok::<_, Failure>(QuoteLine { item, quantity })
    };
    let lines = lines.iter().map(line).collect::<Result<_, _>>()?;
    let request = &QuotePricesRequest { channel, currency_code, lines, ..Default::default() };
    let ask = |channel| async move { client(channel).quote_prices(request.clone()).await };
    show_quote(output, &cluster.call(ask).await?, &request.currency_code);
    Ok(())
}

async fn show_item(cluster: &Cluster, item: String, output: OutputFormat) -> Result<(), Failure> {
    let request = &GetItemPricesRequest { item };
    let ask = |channel| async move { client(channel).get_item_prices(request.clone()).await };
    let found = cluster.call(ask).await?;
    let mut table = Table::new(&PRICES);
    found.prices.iter().for_each(|price| table.push(row(price, "")));
    print(output, &table, &json!({ "prices": found.prices, "history": found.history }));
    if output == OutputFormat::Table && !found.history.is_empty() {
        let mut table = Table::new(&["time", "before", "after", "by", "second person", "reason"]);
        for event in &found.history {
            let difference = event.difference.clone().unwrap_or_default();
            table.push(vec![
                moment::text(event.time_ms),
                amounts(difference.before.as_ref()),
                amounts(difference.after.as_ref()),
                event.by.clone(),
                event.decided_by.clone(),
                event.reason.clone(),
            ]);
        }
        say!("");
        print(output, &table, &Value::Null);
    }
    Ok(())
}

async fn overrides(cluster: &Cluster, output: OutputFormat) -> Result<(), Failure> {
    let request = &ListPriceOverridesRequest::default();
    let ask = |channel| async move { client(channel).list_price_overrides(request.clone()).await };
    let found = cluster.call(ask).await?.overrides;
    let mut table =
        Table::new(&["time", "site", "sale", "item", "units", "listed", "charged", "by", "agreed by", "reason"]);
    for one in &found {
        table.push(vec![
            moment::text(one.time_ms),
            one.site.clone(),
            one.sale_id.clone(),
            one.item.clone(),
            one.quantity.to_string(),
            money_text(one.listed_minor, &one.currency_code),
            money_text(one.charged_minor, &one.currency_code),
            one.by.clone(),
            one.agreed_by.clone(),
            one.reason.clone(),
        ]);
    }
    print(output, &table, &json!(found));
    Ok(())
}

pub(super) async fn call(cluster: &Cluster, command: PriceCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        PriceCommand::List { query, channel, date, limit, page_token } => {
            let date = if date.is_empty() { date } else { typed::day(&date).map_err(Failure::Usage)?.to_string() };
            let request = &ListPricesRequest {
                query,
                channel,
                date,
                page_size: limit,
                page_token,
                ..ListPricesRequest::default()
            };
            let ask = |channel| async move { client(channel).list_prices(request.clone()).await };
            let found = cluster.call(ask).await?;
            let json = json!({ "prices": found.prices, "next_page_token": found.next_page_token });
            show_prices(output, &found.prices, &json);
        }
        PriceCommand::Show { item } => show_item(cluster, item, output).await?,
        PriceCommand::Set { terms, price, steps, tax_added, tax_percent, reason, once } => {
            let (terms, currency) = terms.price()?;
            let first =
                PriceStep { from_quantity: 1, each_minor: typed::amount(&price, currency).map_err(Failure::Usage)? };
            let steps = steps.iter().map(|text| step(text, currency));
            let steps = std::iter::once(Ok(first)).chain(steps).collect::<Result<_, _>>()?;
            let price = Price { taxes_inside: !tax_added, steps, tax_ppm: tax_percent, ..terms };
            let request = ChangePricesRequest {
                request_id: once.id(),
                reason,
                prices: vec![price],
                ..ChangePricesRequest::default()
            };
            show_change(output, &change(cluster, request).await?.change.unwrap_or_default());
        }
        PriceCommand::Withdraw { terms, reason, once } => {
            let withdrawn = vec![terms.price()?.0];
            let request =
                ChangePricesRequest { request_id: once.id(), reason, withdrawn, ..ChangePricesRequest::default() };
            show_change(output, &change(cluster, request).await?.change.unwrap_or_default());
        }
        PriceCommand::Import(args) => import(cluster, args, output).await?,
        PriceCommand::Changes { waiting } => {
            let state = if waiting { PriceChangeState::Waiting } else { PriceChangeState::Unspecified };
            let request = &ListPriceChangesRequest { state: state.into(), ..ListPriceChangesRequest::default() };
            let ask = |channel| async move { client(channel).list_price_changes(request.clone()).await };
            show_changes(output, &cluster.call(ask).await?.changes);
        }
        PriceCommand::Approve { change } => decide(cluster, change, true, output).await?,
        PriceCommand::Reject { change } => decide(cluster, change, false, output).await?,
        PriceCommand::Quote { lines, channel, currency } => {
            quote(cluster, &lines, (channel, currency), output).await?;
        }
        PriceCommand::Overrides => overrides(cluster, output).await?,
        PriceCommand::Key => {
            let ask = |channel| async move { client(channel).get_price_key(GetPriceKeyRequest {}).await };
            let key = cluster.call(ask).await?.public_key;
            print(output, &Table::new(&["key"]).row(vec![key.clone()]), &json!({ "public_key": key }));
        }
    }
    Ok(())
}
