//! `import`: orders from another shop's export file. The command shows each order's outcome, and places orders only with `--book`.

use std::collections::BTreeSet;
use std::path::PathBuf;

use futures::future::join_all;
use serde_json::{Value, json};
use stockmesh_formats::kept::Kept;
use stockmesh_formats::orders::{Handling, ShopOrder, State};
use stockmesh_formats::{Content, Options, read_with_handling};
use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::customer_service_client::CustomerServiceClient;
use stockmesh_proto::desk::v1::order_file_service_client::OrderFileServiceClient;
use stockmesh_proto::desk::v1::order_story_service_client::OrderStoryServiceClient;
use stockmesh_proto::desk::v1::{CheckOrdersRequest, GetOrderStoryRequest, PlaceOrderForCustomerRequest};
use stockmesh_service::clock::now_ms;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::status::{known_reason, retry_delay};
use stockmesh_service::{Cluster, ask, moment, say};
use stockmesh_tables::{DateOrder, Faults, typed};
use stockmesh_types::{Currency, LogTime, OrderId};
use tonic::Status;

use super::client::Failure;
use crate::files::placed::called_off;
use crate::files::{AT_ONCE, order};

const HELP: &str = "The file is known by its content: orders of Shopify (Orders, Export, CSV), as they are or saved again by a spreadsheet, and
purchase orders of retailers (X12 850).
Orders that were cancelled, refunded or shipped are history, and left out; unpaid ones are taken once a later file has them as paid.
An order that must not leave yet is placed on hold.
An order that was placed earlier is a problem if the file has it changed or called off.

EXAMPLE:
  stockmesh-desk import orders_export.csv            # shows what would be placed
  stockmesh-desk import orders_export.csv --book     # places it; a second time changes nothing";

/// Orders that are checked at the same time.
const TOGETHER: usize = 4;

// A file of orders, as the command line names it.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = HELP)]
pub(super) struct ImportArgs {
    /// File of the shop
    file: PathBuf,
    /// Place the new orders, each with its customer
    #[arg(long)]
    book: bool,
    /// Sales channel of the orders
    #[arg(long, default_value = "web")]
    channel: String,
    /// File of saved choices: items by name, a prefix for order numbers (TOML)
    #[arg(long, env = "STOCKMESH_IMPORTS", value_name = "FILE")]
    kept: Option<PathBuf>,
    /// Default currency of orders
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// Order of dates like 01/12/2026, if no date of the table reveals it: day-first or month-first
    #[arg(long, alias = "date-order", value_name = "ORDER", value_parser = typed::date_order)]
    dates: Option<DateOrder>,
    /// Item of goods that have no SKU in the shop: --item "Mug, blue=MUG-1"
    #[arg(long = "item", value_name = "NAME=ITEM")]
    items: Vec<String>,
    /// Site where orders with this shipping method are picked up: --pickup "High Street shop=store-1"
    #[arg(long = "pickup", value_name = "METHOD=SITE")]
    pickups: Vec<String>,
    /// Place unpaid orders with this payment method on account: --on-account "Cash on Delivery (COD)"
    #[arg(long, value_name = "METHOD")]
    on_account: Vec<String>,
    /// Place orders that are marked as tests, as if they were real
    #[arg(long)]
    accept_tests: bool,
}

/// Outcome of importing an order.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Fate {
    /// Would be placed.
    New,
    /// Placed by this run.
    Placed,
    /// Placed earlier.
    There,
    /// Already finished in the shop.
    History(&'static str),
    /// Not paid yet.
    Unpaid,
    /// Can't be imported, with the reason.
    Wrong(String),
}

impl Fate {
    fn word(&self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Placed => "placed",
            Self::There => "there already",
            Self::History(_) => "history",
            Self::Unpaid => "unpaid",
            Self::Wrong(_) => "problem",
        }
    }

    fn why(&self) -> &str {
        match self {
            Self::New | Self::Placed | Self::There | Self::Unpaid => "",
            Self::History(why) => why,
            Self::Wrong(why) => why,
        }
    }
}

struct Row {
    order: ShopOrder,
    fate: Fate,
    /// The request that places the order, if it can be placed.
    request: Option<PlaceOrderForCustomerRequest>,
    notes: Vec<String>,
}

fn bytes(path: &PathBuf) -> Result<Vec<u8>, Failure> {
    std::fs::read(path).map_err(|error| Failure::usage(format!("{}: {error}", path.display())))
}

/// Splits the value of an option like `--item NAME=ITEM`.
fn split(pair: &str, option: &str, example: &str) -> Result<(String, String), Failure> {
    let wrong = || Failure::usage(format!("{option} {pair:?} is not of the form {example:?}"));
    let (name, value) = pair.rsplit_once('=').ok_or_else(wrong)?;
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

fn kept_of(args: &ImportArgs) -> Result<Kept, Failure> {
    let mut kept = match &args.kept {
        Some(path) => {
            Kept::read(bytes(path)?).map_err(|fault| Failure::usage(format!("{}: {fault}", path.display())))?
        }
        None => Kept::default(),
    };
    for pair in &args.items {
        let (name, item) = split(pair, "--item", "Mug, blue=MUG-1")?;
        kept.items.insert(name, item);
    }
    Ok(kept)
}

fn row(shop: ShopOrder, handling: &Handling, channel: &str) -> Row {
    let (fate, request) = match &shop.state {
        State::History(why) => (Fate::History(why), None),
        State::Unpaid => (Fate::Unpaid, None),
        State::Wrong(fault) => (Fate::Wrong(fault.to_string()), None),
        State::Open => match order::handled(&shop, handling, channel, LogTime(now_ms()).date()) {
            Ok(request) => (Fate::New, Some(request)),
            Err(why) => (Fate::Wrong(format!("line {}: {why}", shop.line)), None),
        },
    };
    let notes = request.as_ref().map_or_else(|| handling.notes.clone(), |request| order::notes(handling, request));
    Row { order: shop, fate, request, notes }
}

/// Makes an order that the shop called off a problem while it is open here.
async fn check_called_off(cluster: &Cluster, row: &mut Row) -> Result<(), Failure> {
    let Some(why) = called_off(&row.order.state) else { return Ok(()) };
    let request = GetOrderStoryRequest { order_id: row.order.id.clone() };
    match ask!(cluster, OrderStoryServiceClient, get_order_story, request) {
        Ok(answer) => {
            let lines = answer.story.unwrap_or_default().lines;
            if lines.iter().any(|line| line.left + line.cancelled < line.ordered) {
                row.fate = Fate::Wrong(why);
            }
        }
        // The caller may not read orders, or the desk has not heard of this one yet.
        Err(status) => {
            refused(status)?;
            row.notes.push("the shop called it off after it was placed here: cancel it if it is still open".to_owned());
        }
    }
    Ok(())
}

/// Asks which orders were placed before, and which items are not known.
async fn check(cluster: &Cluster, rows: &mut [Row]) -> Result<(), Failure> {
    let is_new = |row: &&mut Row| row.fate == Fate::New;
    let items: BTreeSet<&str> = rows.iter().flat_map(|row| &row.order.lines).map(|line| line.item.as_str()).collect();
    let items: Vec<String> = items.into_iter().filter(|item| !item.is_empty()).map(str::to_owned).collect();
    let is_asked = |row: &&Row| {
        row.fate == Fate::New || (called_off(&row.order.state).is_some() && OrderId::check(&row.order.id).is_ok())
    };
    let ids: Vec<String> = rows.iter().filter(is_asked).map(|row| row.order.id.clone()).collect();
    let (mut placed, mut unknown) = (BTreeSet::new(), BTreeSet::new());
    let questions = ids.chunks(AT_ONCE).map(|ids| (ids.to_vec(), Vec::new()));
    for (order_ids, items) in questions.chain(items.chunks(AT_ONCE).map(|items| (Vec::new(), items.to_vec()))) {
        let request = CheckOrdersRequest { order_ids, items, order: None };
        let answer = ask!(cluster, OrderFileServiceClient, check_orders, request)?;
        placed.extend(answer.placed_order_ids);
        unknown.extend(answer.unknown_items);
    }
    for row in rows.iter_mut().filter(is_new) {
        let missing = row.order.lines.iter().find(|line| unknown.contains(&line.item));
        if placed.contains(&row.order.id) {
            row.fate = Fate::There;
            row.notes.clear();
        } else if let Some(line) = missing {
            let why = format!("line {}: item {} of {:?} is not in the catalog", line.line, line.item, line.name);
            row.fate = Fate::Wrong(why);
        }
    }
    for row in rows.iter_mut().filter(|row| placed.contains(&row.order.id)) {
        check_called_off(cluster, row).await?;
    }
    Ok(())
}

/// A refusal is the order's outcome; a service that does not answer ends the import.
fn refused(status: Status) -> Result<Fate, Failure> {
    if known_reason(&status).is_some_and(|reason| retry_delay(reason).is_none()) {
        return Ok(Fate::Wrong(status.message().to_owned()));
    }
    Err(status.into())
}

/// Has the desk make the checks of [`place`], or compare the order with the one that was placed.
async fn preview(cluster: &Cluster, row: &mut Row) -> Result<(), Failure> {
    let request = CheckOrdersRequest { order: row.request.clone(), ..CheckOrdersRequest::default() };
    if let Err(status) = ask!(cluster, OrderFileServiceClient, check_orders, request) {
        row.fate = refused(status)?;
    }
    Ok(())
}

async fn place(cluster: &Cluster, row: &mut Row) -> Result<(), Failure> {
    let Some(request) = &row.request else { return Ok(()) };
    row.fate = match ask!(cluster, CustomerServiceClient, place_order_for_customer, *request) {
        Ok(answer) if answer.already_placed => Fate::There,
        Ok(_) => Fate::Placed,
        Err(status) => refused(status)?,
    };
    Ok(())
}

fn value(row: &Row) -> Value {
    let ShopOrder { id, line, currency, total_minor, placed_ms, lines, sent, .. } = &row.order;
    let units: i64 = lines.iter().map(|line| line.quantity).sum();
    json!({
        "order_id": id, "line": line, "currency": currency.code(), "total_minor": total_minor,
        "placed_time_ms": placed_ms, "units": units, "lines_sent": sent, "state": row.fate.word(), "why": row.fate.why(),
        "notes": row.notes,
    })
}

fn show(output: OutputFormat, format: &str, notes: &[String], rows: &[Row]) {
    let mut table = Table::new(&["order", "placed", "total", "units", "state", "why"]);
    let is_told = |row: &&Row| output != OutputFormat::Table || !matches!(row.fate, Fate::History(_));
    for row in rows.iter().filter(is_told) {
        let units: i64 = row.order.lines.iter().map(|line| line.quantity).sum();
        table.push(vec![
            row.order.id.clone(),
            moment::text(row.order.placed_ms),
            money_text(row.order.total_minor, row.order.currency.code()),
            units.to_string(),
            row.fate.word().to_owned(),
            row.fate.why().to_owned(),
        ]);
    }
    let orders: Vec<Value> = rows.iter().map(value).collect();
    print(output, &table, &json!({ "format": format, "notes": notes, "orders": orders }));
    if output == OutputFormat::Table {
        let count = |word: &str| rows.iter().filter(|row| row.fate.word() == word).count();
        let counts = ["new", "placed", "there already", "unpaid", "problem", "history"].map(|word| (count(word), word));
        let told: Vec<String> =
            counts.iter().filter(|(count, _)| *count > 0).map(|(count, word)| format!("{count} {word}")).collect();
        say!("{format}: {}", told.join(", "));
        notes.iter().for_each(|note| say!("{note}"));
        for row in rows {
            row.notes.iter().for_each(|note| say!("{}: {note}", row.order.id));
        }
    }
}

pub(super) async fn call(cluster: &Cluster, args: ImportArgs, output: OutputFormat) -> Result<(), Failure> {
    let kept = kept_of(&args)?;
    let wrong = |why: &dyn std::fmt::Display| Failure::usage(format!("{}: {why}", args.file.display()));
    let currency = args.currency.as_deref().map(Currency::entered).transpose();
    let mut options = Options::default();
    options.currency = currency.map_err(|reject| Failure::usage(reject.message))?;
    options.dates = args.dates;
    let pickups = args.pickups.iter().map(|pair| split(pair, "--pickup", "High Street shop=store-1"));
    options.pickup_sites = pickups.collect::<Result<_, _>>()?;
    options.on_account.clone_from(&args.on_account);
    options.accept_tests = args.accept_tests;
    let (read, mut handlings) =
        read_with_handling(bytes(&args.file)?, &kept, &options).map_err(|unread| wrong(&Faults::from(unread)))?;
    let Content::Orders(orders) = read.content else {
        return Err(wrong(&format!("it is a {}: `stockmesh-finance import` takes it", read.format)));
    };
    let with_handling = |order: ShopOrder| {
        let handling = handlings.remove(&order.id).unwrap_or_default();
        row(order, &handling, &args.channel)
    };
    let mut rows: Vec<Row> = orders.into_iter().map(with_handling).collect();
    check(cluster, &mut rows).await?;
    for rows in rows.chunks_mut(TOGETHER) {
        // The file leaves out lines that were shipped, so such an order can't be compared.
        let is_compared = |row: &Row| row.fate == Fate::There && row.order.sent == 0;
        let asked = rows.iter_mut().filter(|row| is_compared(row) || (row.fate == Fate::New && !args.book));
        join_all(asked.map(|row| preview(cluster, row))).await.into_iter().collect::<Result<(), _>>()?;
    }
    if args.book {
        for row in rows.iter_mut().filter(|row| row.fate == Fate::New) {
            place(cluster, row).await?;
        }
    }
    show(output, &read.format, &read.notes, &rows);
    let problems = rows.iter().filter(|row| matches!(row.fate, Fate::Wrong(_))).count();
    if args.book && problems > 0 {
        return Err(Failure::other(format!("not placed: {problems} of {} orders", rows.len())));
    }
    if output == OutputFormat::Table && rows.iter().any(|row| row.fate == Fate::New) {
        say!("nothing was changed: --book places what is new");
    }
    Ok(())
}
