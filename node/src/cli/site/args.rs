//! Arguments of verbs about stock, expected receipts and counts.
//!
//! Must not know: how a verb is carried out.

use clap::{Args, Subcommand, ValueEnum};
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1 as feed;

use crate::cli::args::{Once, Target, values};
use crate::cli::items::{Named, item};
use crate::cli::site::reverse::ReverseArgs;

/// Units.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct PlacedUnits {
    /// Lot of the units
    #[arg(long, default_value = "")]
    pub(crate) lot: String,
    /// Last day of use of the lot, like 2027-01-31
    #[arg(long, value_name = "DATE", default_value = "", requires = "lot")]
    pub(crate) expiry: String,
    /// Bin that the units are in, or go to on receipt
    #[arg(long, default_value = "")]
    pub(crate) bin: String,
    /// Serial number of a unit (may be repeated)
    #[arg(long = "serial", value_name = "NUMBER")]
    pub(crate) serials: Vec<String>,
}

impl PlacedUnits {
    /// The named units, as a single group. No group means any units.
    pub(crate) fn groups(&self) -> Vec<common::UnitGroup> {
        let Self { lot, expiry, bin, serials } = self;
        if lot.is_empty() && bin.is_empty() && serials.is_empty() {
            return Vec::new();
        }
        vec![common::UnitGroup {
            quantity: 0,
            lot: lot.clone(),
            expiry_date: expiry.clone(),
            bin: bin.clone(),
            serials: serials.clone(),
        }]
    }
}

/// The quantity and identity of units.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct UnitArgs {
    /// The quantity counts packs of this name (case, pallet), not base units
    #[arg(long, value_name = "NAME")]
    pub(crate) pack: Option<String>,
    #[command(flatten)]
    pub(crate) named: PlacedUnits,
}

impl UnitArgs {
    /// Converts a quantity to a request's base units and packs.
    pub(crate) fn quantity(&self, given: i64) -> (i64, Option<common::EnteredQuantity>) {
        match &self.pack {
            None => (given, None),
            Some(pack) => (0, Some(common::EnteredQuantity { quantity: given, pack: pack.clone() })),
        }
    }

    /// See [`PlacedUnits::groups`].
    pub(crate) fn groups(&self) -> Vec<common::UnitGroup> {
        self.named.groups()
    }
}

#[derive(Debug, Subcommand)]
pub(crate) enum SiteVerb {
    /// Change the condition of units, or write them off
    ///
    /// Examples: move 85123A 2 --from sellable --to damaged --reason damage    move 85123A 2 --from damaged --reason write-off
    Move {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Item, or ITEM+refurbished+owner:NAME+life:CLASS, or a scanned code
        #[arg(value_parser = item)]
        item: Named,
        /// Units, or packs with --pack
        quantity: i64,
        /// Condition before
        #[arg(long, value_enum)]
        from: ConditionArg,
        /// Condition after; left out: the units leave
        #[arg(long, value_enum)]
        to: Option<ConditionArg>,
        /// Reason
        #[arg(long, value_enum)]
        reason: MoveArg,
        /// Document or note
        #[arg(long, default_value = "")]
        reference: String,
        #[command(flatten)]
        units: UnitArgs,
    },
    /// Reverse a receipt that was booked wrongly, or whose goods go back to their supplier
    ///
    /// Examples: reverse r-17 85123A 216 --reason mistake    reverse r-17 --reason to-supplier --reference RMA-9
    Reverse(Box<ReverseArgs>),
    /// Put units into a bin, or move them between bins
    ///
    /// Example: put-away 85123A 24 --to A-01-3    put-away 85123A 6 --bin A-01-3 --to B-02
    PutAway {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Item, or ITEM+refurbished+owner:NAME+life:CLASS, or a scanned code
        #[arg(value_parser = item)]
        item: Named,
        /// Units, or packs with --pack
        quantity: i64,
        /// Destination bin; left out: the units are in no bin afterwards
        #[arg(long, default_value = "")]
        to: String,
        /// Condition of the units
        #[arg(long, value_enum, default_value_t = ConditionArg::Sellable)]
        condition: ConditionArg,
        #[command(flatten)]
        units: UnitArgs,
    },
    /// Ask the coordinator for units that no order holds, to use them here: at the counter, as substitutes, in kits
    ///
    /// The node retains the units as soon as the coordinator returns them: in a moment, or once a cut link is up again. Example: recall 85123A 5
    /// --reference kits
    Recall {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Item, or ITEM+refurbished+owner:NAME+life:CLASS, or a scanned code
        #[arg(value_parser = item)]
        item: Named,
        /// Units
        quantity: i64,
        /// Purpose
        #[arg(long, default_value = "")]
        reference: String,
    },
    /// Expected receipts
    Inbound {
        #[command(subcommand)]
        step: InboundStep,
    },
    /// Counts
    Count {
        #[command(subcommand)]
        step: CountStep,
    },
    /// The node's own feed
    Feed {
        #[command(subcommand)]
        step: FeedStep,
    },
    /// Book opening stock in from a table (CSV or .xlsx)
    ///
    /// Required columns: item, units, and value (of the whole row) or unit_cost, tax excluded. Optional: site, currency, pack, condition (sellable,
    /// quarantined, damaged), grade (new, refurbished), owner, life, lot, expiry, bin and serials (separated by spaces). Usual headings such as SKU
    /// and Qty are recognised; other columns are passed over and named. Of a table with several sites, in rows or with a column for each, this
    /// site's stock is booked. Try --dry-run first: it lists every row that would be refused, and why.
    ImportStock(Box<super::import::ImportArgs>),
}

#[derive(Debug, Subcommand)]
pub(crate) enum InboundStep {
    /// List expected receipts
    List {
        #[command(flatten)]
        target: Target,
        /// Only this expected receipt, even if closed
        #[arg(long, default_value = "")]
        id: String,
    },
    /// Book goods in against an expected receipt: excess and damaged units are held until `inbound resolve`
    ///
    /// Example: inbound receive po/7 1 24    inbound receive po/7 1 2 --pack case --lot L-7 --expiry 2027-01-31
    Receive {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Expected receipt, or the purchase order's number
        id: String,
        /// Line of it
        line: u32,
        /// Units, or packs with --pack
        quantity: i64,
        /// Condition in which they arrived
        #[arg(long, value_enum, default_value_t = ConditionArg::Sellable)]
        condition: ConditionArg,
        /// Receipt number, unique at the node [default: the request id]
        #[arg(long, default_value = "")]
        receipt_id: String,
        #[command(flatten)]
        units: UnitArgs,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum CountStep {
    /// Ask for a count
    ///
    /// Examples: count request --item 85123A --item 71053    count request --zone Z1    count request --due --class A --max 50
    Request {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Item, or ITEM+refurbished+owner:NAME+life:CLASS, or a scanned code (may be repeated)
        #[arg(long = "item", value_parser = item)]
        items: Vec<Named>,
        /// Bin (may be repeated)
        #[arg(long = "bin")]
        bins: Vec<String>,
        /// Zone
        #[arg(long, default_value = "")]
        zone: String,
        /// All items that are due, by highest class and then longest overdue, in as many counts as needed
        #[arg(long, conflicts_with_all = ["items", "bins", "zone"])]
        due: bool,
        /// With --due: only this class
        #[arg(long, value_enum, requires = "due")]
        class: Option<AbcClass>,
        /// With --due: at most this many stock keys
        #[arg(long, default_value_t = 100, requires = "due")]
        max: usize,
        /// Counters see the expected quantity
        #[arg(long)]
        open: bool,
        /// Note
        #[arg(long, default_value = "")]
        reference: String,
    },
    /// Enter the counted units of a line
    ///
    /// Example: count record c1-7 1 23    count record c1-7 2 0
    Record {
        #[command(flatten)]
        count: CountTarget,
        /// Line; 0 with --item for an unexpected item
        line: u32,
        /// Units seen, or packs with --pack
        quantity: i64,
        /// Unexpected item
        #[arg(long, value_parser = item)]
        item: Option<Named>,
        /// Latest known entry of the node's feed when the shelf was counted [default: as of now]
        #[arg(long, value_name = "SEQ", default_value_t = 0)]
        position: u64,
        #[command(flatten)]
        units: UnitArgs,
    },
}

/// Classes of items, by their value to the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[value(rename_all = "UPPER")]
pub(crate) enum AbcClass {
    /// Counted most often
    A,
    /// Counted less often
    B,
    /// Counted least; items without a class too
    C,
}

/// One count at a node.
#[derive(Clone, Debug, Args)]
pub(crate) struct CountTarget {
    #[command(flatten)]
    pub(crate) target: Target,
    #[command(flatten)]
    pub(crate) once: Once,
    /// Count, like c1-7
    pub(crate) count: String,
}

#[derive(Debug, Subcommand)]
pub(crate) enum FeedStep {
    /// Write a range of the feed to standard output
    Export {
        #[command(flatten)]
        target: Target,
        /// Begin after this entry; 0: with the oldest retained entry
        #[arg(long, default_value_t = 0)]
        after: u64,
        /// End with this entry; 0: with the last
        #[arg(long, default_value_t = 0)]
        upto: u64,
        /// Form
        #[arg(long, value_enum)]
        format: FeedFormat,
    },
}

/// Forms of an export.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum FeedFormat {
    /// One EPCIS 2.0 document in JSON-LD
    Epcis,
    /// A line of JSON for each movement of units
    Movements,
}

values!(ConditionArg => common::Condition {
    /// May be sold
    Sellable,
    /// Held for a decision
    Quarantined,
    /// Damaged
    Damaged,
    /// Held in receiving
    InReceiving,
});
values!(MoveArg => feed::MoveReason {
    /// Found damaged
    Damage,
    /// Held for a decision
    Quarantine,
    /// The decision was to sell
    Release,
    /// Repaired, cleaned or packed anew
    Rework,
    /// Past its expiry date
    Expired,
    /// Recalled by the maker or an authority
    ProductRecall,
    /// Destroyed or given away
    WriteOff,
    /// Used by the site
    InternalUse,
    /// Corrects a movement made by mistake
    Correction,
});
