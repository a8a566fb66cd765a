//! `import`: reads files from banks, payment providers and suppliers, recognising each format by its content. The command compares a file with the
//! books, and enters new documents only with `--book`. A second run changes nothing.
//!
//! Must not know: the rules of formats (`stockmesh-formats`), posting rules.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::PathBuf;

use serde_json::{Value, json};
use stockmesh_formats::kept::{BankTable, Kept};
use stockmesh_formats::{Content, Options, read_with};
use stockmesh_imports::{Books, Choices, Fate, Found, hold_back, look, take};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, files};
use stockmesh_tables::{DateOrder, Faults, typed};
use stockmesh_types::Currency;

use super::client::Failure;
use super::show::note;
use crate::money::decimal_of;

const HELP: &str = "FILES, known by their content:
  statements   CAMT.053, MT940, OFX, tables of some banks; any other with --column
  payouts      Shopify Payments, Stripe (payout reconciliation, itemised), PayPal (activity), Adyen (settlement details),
               Amazon (settlement, flat file V2)
  invoices     UBL, CII, and PDF with an invoice in it (Factur-X, ZUGFeRD)

A statement may overlap those that are in the books: only later entries are taken.

EXAMPLES:
  stockmesh-finance import december.xml                       # shows what it says, and what is new
  stockmesh-finance import december.xml --entity shop --book  # takes it in
  stockmesh-finance import ours.csv --column date=Day --column amount=Sum --column text=Words --keep ours";

// A file to be taken in, as the command line names it.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = HELP)]
pub(super) struct ImportArgs {
    /// File of a bank, a payment provider or a supplier
    file: PathBuf,
    /// Enter the new documents in the books
    #[arg(long)]
    book: bool,
    /// Legal entity [default: that of the account, provider or supplier in --kept]
    #[arg(long, default_value = "", hide_default_value = true)]
    entity: String,
    /// Last part of the bank's account: Main stands for Assets:Bank:Main [default: that of --kept, else Main]
    #[arg(long, default_value = "", hide_default_value = true)]
    bank: String,
    /// Saved choices: accounts, providers, suppliers, items, tables (TOML)
    #[arg(long, env = "STOCKMESH_IMPORTS", value_name = "FILE")]
    kept: Option<PathBuf>,
    /// Currency of a table that names none
    #[arg(long, value_name = "ISO 4217")]
    currency: Option<String>,
    /// Order of dates like 01/12/2026, if no date of the table reveals it: day-first or month-first
    #[arg(long, value_name = "ORDER", value_parser = typed::date_order)]
    dates: Option<DateOrder>,
    /// Balance before an account's first statement, if the file does not give it
    #[arg(long, allow_hyphen_values = true, value_name = "AMOUNT")]
    opening: Option<String>,
    /// Column of a bank's table: date, amount (or debit and credit), sign (D or C), fee, text, reference, balance, currency, account, state
    #[arg(long = "column", value_name = "FIELD=COLUMN")]
    columns: Vec<String>,
    /// Save these columns under this name in the --kept file
    #[arg(long, value_name = "NAME", requires = "columns", requires = "kept")]
    keep: Option<String>,
    /// Supplier of an invoice [default: that of its tax number or name in --kept]
    #[arg(long, default_value = "", hide_default_value = true)]
    supplier: String,
    /// Account for invoice lines that are on no purchase order
    #[arg(long, default_value = "", hide_default_value = true)]
    account: String,
    /// A credit note is for goods that were sent back
    #[arg(long, conflicts_with = "account")]
    claim: bool,
    /// Day on which invoices and payouts are posted [default: today, and the day of the payout]
    #[arg(long, default_value = "", hide_default_value = true, value_name = "DATE")]
    posting_date: String,
    /// Book this payout or statement although it is held back: you have checked the reason that is shown
    #[arg(long = "confirm", value_name = "ID")]
    confirmed: Vec<String>,
    /// Person; only under --insecure-dev, where no certificate names one
    #[arg(long, default_value = "", value_name = "NAME")]
    person: String,
}

/// The table that the command line describes.
fn described(args: &ImportArgs) -> Result<Option<BankTable>, Failure> {
    let pair = |text: &String| {
        let (field, column) = text.split_once('=')?;
        Some((field.trim().to_owned(), column.trim().to_owned()))
    };
    let pairs: Option<Vec<(String, String)>> = args.columns.iter().map(pair).collect();
    let pairs = pairs.ok_or_else(|| Failure::usage("--column is of the form date=Day"))?;
    if pairs.is_empty() {
        return Ok(None);
    }
    let table = BankTable::of(pairs.iter().map(|(field, column)| (field.as_str(), column.as_str())));
    table.map(Some).map_err(|why| Failure::usage(format!("--column: {why}")))
}

fn kept_of(args: &ImportArgs) -> Result<Kept, Failure> {
    // The first table that is kept makes the file.
    let path = args.kept.as_deref().filter(|path| args.keep.is_none() || path.exists());
    let kept: Kept = path.map(files::document).transpose()?.unwrap_or_default();
    if let Some(name) = args.keep.as_ref().filter(|name| kept.tables.contains_key(*name)) {
        return Err(Failure::usage(format!("a table {name:?} is kept already: take it out, or choose another name")));
    }
    Ok(kept)
}

/// Adds the described table to the file of saved choices, leaving the rest of the file as written.
fn keep(args: &ImportArgs, options: &Options) -> Result<(), Failure> {
    let (Some(name), Some(path), Some((_, table))) = (&args.keep, &args.kept, &options.table) else { return Ok(()) };
    let tables = BTreeMap::from([("tables", BTreeMap::from([(name.as_str(), table)]))]);
    let text = toml::to_string(&tables).map_err(Failure::other)?;
    let failed = |error: std::io::Error| Failure::other(format!("{}: {error}", path.display()));
    let mut file = std::fs::OpenOptions::new().create(true).append(true).open(path).map_err(failed)?;
    file.write_all(format!("\n{text}").as_bytes()).map_err(failed)
}

fn choices(args: &ImportArgs) -> Choices {
    Choices {
        entity: args.entity.clone(),
        bank: args.bank.clone(),
        opening: args.opening.clone(),
        supplier: args.supplier.clone(),
        account: args.account.clone(),
        claim: args.claim,
        posting_date: args.posting_date.clone(),
    }
}

fn value(found: &Found) -> Value {
    let Found { id, of, date, amount_minor, currency, lines, fate, notes, .. } = found;
    let (state, why) = told(fate);
    json!({
        "document_id": id, "of": of, "date": date, "amount_minor": amount_minor, "currency": currency.code(),
        "lines": lines, "state": state, "why": why, "notes": notes,
    })
}

fn told(fate: &Fate) -> (&'static str, &str) {
    match fate {
        Fate::New => ("new", ""),
        Fate::There => ("there already", ""),
        Fate::Taken => ("taken", ""),
        Fate::Wrong(why) => ("problem", why),
    }
}

fn show(output: OutputFormat, format: &str, notes: &[String], all: &[Found]) {
    let mut table = Table::new(&["document", "of", "date", "amount", "currency", "lines", "state", "why"]);
    for found in all {
        let (state, why) = told(&found.fate);
        table.push(vec![
            found.id.clone(),
            found.of.clone(),
            found.date.clone(),
            decimal_of(found.amount_minor, found.currency.code()),
            found.currency.to_string(),
            found.lines.to_string(),
            state.to_owned(),
            why.to_owned(),
        ]);
    }
    let documents: Vec<Value> = all.iter().map(value).collect();
    print(output, &table, &json!({ "format": format, "notes": notes, "documents": documents }));
    note(output, &format!("{format}, documents: {}", all.len()));
    for text in notes {
        note(output, text);
    }
    for found in all {
        for text in &found.notes {
            note(output, &format!("{}: {text}", found.id));
        }
    }
}

pub(super) async fn call(cluster: &Cluster, args: ImportArgs, output: OutputFormat) -> Result<(), Failure> {
    let kept = kept_of(&args)?;
    let mut options = Options::default();
    options.currency = args.currency.as_deref().map(Currency::entered).transpose()?;
    options.dates = args.dates;
    options.table = described(&args)?.map(|table| (args.keep.clone().unwrap_or_else(|| "this bank".to_owned()), table));
    let wrong = |why: &dyn std::fmt::Display| Failure::usage(format!("{}: {why}", args.file.display()));
    let mut read =
        read_with(files::bytes(&args.file)?, &kept, &options).map_err(|unread| wrong(&Faults::from(unread)))?;
    keep(&args, &options)?;
    if matches!(read.content, Content::Orders(_)) {
        return Err(wrong(&format!("it has {}: `stockmesh-desk import` takes them", read.format)));
    }
    let books = Books::new(cluster.clone(), args.person.clone());
    let mut all = look(&books, &choices(&args), &kept, read.content).await?;
    hold_back(&mut all, &mut read.notes, |id| args.confirmed.iter().any(|confirmed| confirmed == id));
    if args.book {
        for found in &mut all {
            take(&books, found).await?;
        }
    }
    show(output, &read.format, &read.notes, &all);
    let count = |is: fn(&Fate) -> bool| all.iter().filter(|found| is(&found.fate)).count();
    let problems = count(|fate| matches!(fate, Fate::Wrong(_)));
    if args.book && problems > 0 {
        return Err(Failure::other(format!("not taken: {problems} of {} documents", all.len())));
    }
    if count(|fate| *fate == Fate::New) > 0 {
        note(output, "nothing was changed: --book takes in what is new");
    }
    Ok(())
}
