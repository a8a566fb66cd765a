//! The arguments of outbound client verbs: counter, transfers, work, pickups, kits.
//!
//! Must not know: how a verb is carried out.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use stockmesh_service::moment::{FORMS, parse_ms};
use stockmesh_types::{Currency, NodeId};

use super::args::{Once, Target, TenderArg};
use super::items::{Named, item};
use super::lines::{AllocationLine, TypedLine, allocation_line, counted_line, sold_line};
use super::named::NamedUnits;
use super::parcel::LeavingUnits;
use super::site::args::UnitArgs;

/// A counter sale as people type it.
#[derive(Clone, Debug, Args)]
pub(crate) struct SaleArgs {
    /// Goods: ITEM=QTY@PRICE/each, tax excluded; a bare PRICE is the unit price (may be repeated)
    #[arg(long = "item", value_name = "ITEM=QTY@PRICE/each", required_unless_present = "lines", value_parser = sold_line)]
    pub(crate) items: Vec<TypedLine>,
    /// Goods: ITEM=QTY@PRICE/total, tax excluded; a bare PRICE is the total (may be repeated)
    #[arg(long = "line", value_name = "ITEM=QTY@PRICE/total", value_parser = sold_line)]
    pub(crate) lines: Vec<TypedLine>,
    /// Currency of the prices
    #[arg(long, value_name = "CODE", value_parser = Currency::new)]
    pub(crate) currency: Currency,
    /// Tax on every line: jurisdiction and rate in per cent, like GB:20; VAT unless --sales-tax is given
    #[arg(long, value_name = "JURISDICTION:RATE")]
    pub(crate) tax: Option<String>,
    /// The tax is a sales tax
    #[arg(long, requires = "tax")]
    pub(crate) sales_tax: bool,
    /// Prices include tax, as the customer sees them
    #[arg(long, requires = "tax")]
    pub(crate) tax_included: bool,
    /// How the customer pays
    #[arg(long, value_enum, default_value_t = TenderArg::Card)]
    pub(crate) tender: TenderArg,
    #[command(flatten)]
    pub(crate) units: NamedUnits,
    /// Why the prices differ from the price list
    #[arg(long, value_name = "TEXT", default_value = "")]
    pub(crate) price_reason: String,
}

/// Counter operations.
#[derive(Debug, Subcommand)]
pub(crate) enum CounterVerb {
    /// Sell, and ask the coordinator for free units when too few are retained here
    ///
    /// Goods without @PRICE get the list price: counter sell --item 85123A=2 --currency GBP
    ///
    /// Example: counter sell --item 85123A=2@2.55/each --currency GBP --recall
    Sell {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        #[command(flatten)]
        sale: SaleArgs,
        /// Till document, unique at the node [default: the request id]
        #[arg(long, default_value = "")]
        sale_id: String,
        /// If the units don't arrive in time, leave the recall open; sell again in a moment
        #[arg(long)]
        recall: bool,
    },
    /// Record a sale that has happened: always booked, whatever the stock says
    ///
    /// Example: counter record t-77 --time 2026-11-21T12:00:00Z --line 85123A=2@5.10/total --currency GBP
    Record {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Till document: it takes effect once, however often it is sent
        sale_id: String,
        /// Time of the sale, with its offset from UTC (2026-11-22T17:30:00Z)
        #[arg(long, value_name = FORMS, value_parser = parse_ms)]
        time: i64,
        #[command(flatten)]
        sale: SaleArgs,
    },
    /// Take goods back, and pay the refund that is due
    ///
    /// If another store sold the goods, the receipt names it, and that store is asked while the customer waits. A refund above your role's limit
    /// needs a second person, and nothing is booked until they decide.
    ///
    /// Examples:
    ///
    /// counter return t-77 --line 85123A --pay cash
    ///
    /// counter return t-77 --store store-2 --line 85123A=2 --pay card --reason changed-mind
    ///
    /// counter return --no-receipt --line 85123A --pay cash
    ///
    /// counter return t-77 --line 85123A --kept --refund 3.00 --currency GBP --reason damaged
    Return(Box<super::return_args::CounterReturnArgs>),
    /// Import sales and returns from a till's file; each receipt is booked once, however often it is imported
    ///
    /// The file is a CSV or workbook with one row for each receipt line: receipt, time (or date and time), item (or barcode), quantity (negative for a
    /// return), paid (for the whole line, tax included). Optional columns are tax_percent, tender, serials, cashier, and for returns the sale
    /// and its store. Other columns are passed over and named.
    ///
    /// Example: counter import monday.csv --currency GBP --tax GB:20 --time-zone Europe/London
    Import(Box<TillFileArgs>),
}

/// The file of a till.
#[derive(Clone, Debug, Args)]
pub(crate) struct TillFileArgs {
    #[command(flatten)]
    pub(crate) target: Target,
    /// File
    pub(crate) file: PathBuf,
    /// Currency of its amounts
    #[arg(long, value_name = "CODE", value_parser = Currency::new)]
    pub(crate) currency: Currency,
    /// Tax authority, and the rate in per cent for rows without a rate, like GB:20
    #[arg(long, value_name = "JURISDICTION[:RATE]")]
    pub(crate) tax: Option<String>,
    /// The tax is a sales tax
    #[arg(long, requires = "tax")]
    pub(crate) sales_tax: bool,
    /// Tender for rows that name none
    #[arg(long, value_enum, default_value_t = TenderArg::Card)]
    pub(crate) tender: TenderArg,
    /// Time zone of the till's clock, like Europe/London [default: the site's]
    #[arg(long, value_name = "NAME")]
    pub(crate) time_zone: Option<String>,
    /// Name of this store in the file's column `store` [default: its id]
    #[arg(long, value_name = "NAME")]
    pub(crate) site: Option<String>,
    /// Prefix for receipt numbers, when several tills use the same numbers: till-1.
    #[arg(long, value_name = "TEXT", default_value = "")]
    pub(crate) prefix: String,
    /// Put returned goods back on the shelf; without this flag they wait for inspection
    #[arg(long)]
    pub(crate) resale: bool,
    #[command(flatten)]
    pub(crate) table: stockmesh_imports::pipeline::TableFlags,
}

/// Transfers at their destination.
#[derive(Debug, Subcommand)]
pub(crate) enum TransferVerb {
    /// Book goods of a transfer in
    ///
    /// Examples: transfer receive tr-7 --from dc-1 --line 1:85123A=10 --damaged 1:85123A=1 --short 2:71053=3
    ///           transfer receive tr-7 --from dc-1 --line 3:MILK=4 --pack case --lot L-7 --expiry 2027-01-31
    Receive {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Transfer
        transfer_id: String,
        /// Node that the goods came from
        #[arg(long)]
        from: NodeId,
        /// Good units: LINE:ITEM=QTY
        #[arg(long = "line", value_name = "LINE:ITEM=QTY", value_parser = transfer_line)]
        lines: Vec<TransferGoods>,
        /// Damaged units
        #[arg(long, value_name = "LINE:ITEM=QTY", value_parser = transfer_line)]
        damaged: Vec<TransferGoods>,
        /// Missing units, which will not come
        #[arg(long, value_name = "LINE:ITEM=QTY", value_parser = transfer_line)]
        short: Vec<TransferGoods>,
        #[command(flatten)]
        units: Box<UnitArgs>,
        /// Receipt number, unique at the node [default: the request id]
        #[arg(long, default_value = "")]
        receipt_id: String,
    },
}

/// Goods of a line of a transfer.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TransferGoods {
    pub(crate) line: u32,
    pub(crate) goods: TypedLine,
}

fn transfer_line(text: &str) -> Result<TransferGoods, stockmesh_types::Reject> {
    use stockmesh_types::{Reason, Reject};
    let wrong = || Reject::new(Reason::InvalidValue, format!("{text:?} is not of the form LINE:ITEM=QTY"));
    let (line, goods) = text.split_once(':').ok_or_else(wrong)?;
    Ok(TransferGoods { line: line.parse().map_err(|_| wrong())?, goods: counted_line(goods)? })
}

/// A node's work for orders.
#[derive(Debug, Subcommand)]
pub(crate) enum WorkVerb {
    /// Show or print a pick list
    ///
    /// Examples: work pick-list --wave 3    work pick-list --order o-1 --file pick.pdf
    #[command(group = clap::ArgGroup::new("of").required(true))]
    PickList {
        #[command(flatten)]
        target: Target,
        /// Wave
        #[arg(long, group = "of", default_value_t = 0, hide_default_value = true)]
        wave: u64,
        /// Order
        #[arg(long, group = "of", default_value = "", hide_default_value = true)]
        order: String,
        /// Write the list to this file, as PDF or text according to the extension
        #[arg(long)]
        file: Option<std::path::PathBuf>,
    },
    /// Print the packing slip for the packed goods, or else for the last shipment; PDF or text according to the file's extension
    PackingSlip {
        #[command(flatten)]
        target: Target,
        /// Order
        order: String,
        /// Shipment that has left
        #[arg(long, default_value = "")]
        shipment: String,
        /// File
        #[arg(long)]
        file: std::path::PathBuf,
    },
    /// Book a parcel with a carrier and print its label; PDF, ZPL or text according to the file's extension
    ///
    /// Example: work label s-1 --order o-1 --file s-1.zpl
    Label {
        #[command(flatten)]
        target: Target,
        /// Shipment number that `ship` will use
        shipment_id: String,
        /// Order
        #[arg(long)]
        order: String,
        /// Carrier: `test` is built in [default: the desk's carrier, if any]
        #[arg(long, default_value = "")]
        carrier: String,
        /// Weight, grams [default: weight of the packed goods]
        #[arg(long, default_value_t = 0, hide_default_value = true)]
        grams: i64,
        /// Print the label although the desk has not named the recipient; name and address come from elsewhere
        #[arg(long)]
        without_recipient: bool,
        /// File
        #[arg(long)]
        file: std::path::PathBuf,
    },
}

/// Goods that wait for customers.
#[derive(Debug, Subcommand)]
pub(crate) enum PickupVerb {
    /// Hand goods over
    ///
    /// Example: pickup hand-over p-1 --code 493027 --age-checked
    HandOver {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Pickup
        pickup_id: String,
        /// Code that the customer brought
        #[arg(long)]
        code: String,
        /// Units of an allocation [default: everything]
        #[arg(long = "line", value_name = "ALLOCATION=QTY", value_parser = allocation_line)]
        lines: Vec<AllocationLine>,
        #[command(flatten)]
        units: LeavingUnits,
        /// Someone else collects the goods for the customer
        #[arg(long)]
        proxy: bool,
        /// The age of the person who collects the goods was checked
        #[arg(long)]
        age_checked: bool,
        /// Shipment number, unique at the node [default: the request id]
        #[arg(long, default_value = "")]
        shipment_id: String,
    },
}

/// Kits.
#[derive(Debug, Subcommand)]
pub(crate) enum KitVerb {
    /// Assemble kits from components that no order holds
    ///
    /// Missing components are recalled from the coordinator. Kits are promised to orders only once they are assembled. Example: kit assemble GIFT-1
    /// 10 --scan 4006381333931 --scan 4006381333948
    Assemble {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// The kit
        #[arg(value_parser = item)]
        kit: Named,
        /// Kits
        kits: i64,
        /// A scanned code; repeat it for each scan [default: not confirmed by scans]
        #[arg(long = "scan")]
        scans: Vec<String>,
    },
}
