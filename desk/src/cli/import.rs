//! `import`: orders from another shop's export file. The command shows each order's outcome, and places orders only with `--book`.

use std::path::PathBuf;

use desk_orders::orders::import::run::{self, Fate, Row};
use kit::rpc::Link;
use serde_json::{Value, json};
use stockmesh_formats::kept::Kept;
use stockmesh_formats::orders::ShopOrder;
use stockmesh_formats::{Content, Options, read_with_handling};
use stockmesh_proto::convert::money_text;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, files, moment, say};
use stockmesh_tables::{DateOrder, Faults, typed};
use stockmesh_types::Currency;

use super::Failure;

const HELP: &str = "The file is known by its content: orders of Shopify (Orders, Export, CSV), as they are or saved again by a spreadsheet, and
purchase orders of retailers (X12 850).
Orders that were cancelled, refunded or shipped are history, and left out; unpaid ones are taken once a later file has them as paid.
An order that must not leave yet is placed on hold.
An order that was placed earlier is a problem if the file has it changed or called off.

EXAMPLE:
  stockmesh-desk import orders_export.csv            # shows what would be placed
  stockmesh-desk import orders_export.csv --book     # places it; a second time changes nothing";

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
    #[arg(long, value_name = "ORDER", value_parser = typed::date_order)]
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

/// Splits the value of an option like `--item NAME=ITEM`.
fn split(pair: &str, option: &str, example: &str) -> Result<(String, String), Failure> {
    let wrong = || Failure::usage(format!("{option} {pair:?} is not of the form {example:?}"));
    let (name, value) = pair.rsplit_once('=').ok_or_else(wrong)?;
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

fn kept_of(args: &ImportArgs) -> Result<Kept, Failure> {
    let mut kept: Kept = args.kept.as_deref().map(files::document).transpose()?.unwrap_or_default();
    for pair in &args.items {
        let (name, item) = split(pair, "--item", "Mug, blue=MUG-1")?;
        kept.items.insert(name, item);
    }
    Ok(kept)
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
    let (read, handlings) = read_with_handling(files::bytes(&args.file)?, &kept, &options)
        .map_err(|unread| wrong(&Faults::from(unread)))?;
    let Content::Orders(orders) = read.content else {
        return Err(wrong(&format!("it is a {}: `stockmesh-finance import` takes it", read.format)));
    };
    let mut rows = run::rows(orders, handlings, &args.channel);
    run::run(&Link::Remote(cluster.clone()), &mut rows, args.book).await?;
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
