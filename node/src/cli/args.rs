//! The arguments of client verbs, as clap reads them and as `--help` shows them.
//!
//! Must not know: how a verb is carried out.

use clap::{Args, Subcommand};
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1 as feed;
pub(crate) use stockmesh_service::request::Once;
use stockmesh_types::{AllocationId, Currency, NodeId, StockKey};

use super::items::{Named, item};
use super::lines::{AllocationLine, TypedLine, allocation_line, goods_line, stock_key};
use super::named::UnitNames;
use super::outbound_args::{CounterVerb, KitVerb, PickupVerb, SaleArgs, TransferVerb, WorkVerb};
use super::parcel::LeavingUnits;
use super::refund_args::RefundVerb;
use super::site::args::UnitArgs;

/// A node and its address.
#[derive(Clone, Debug, Args)]
pub(crate) struct Target {
    /// Address of the node's process
    #[arg(long, value_name = "ADDRESS:PORT", env = "STOCKMESH_NODE_ADDRESS", default_value = "127.0.0.1:7201")]
    pub(crate) address: String,
    /// Node; may be left out when the process hosts only one
    #[arg(long, value_name = "ID", env = "STOCKMESH_NODE")]
    pub(crate) node: Option<NodeId>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ClientVerb {
    /// Book goods in
    ///
    /// Example: receive --line 85123A=100@2.55/each --line 71053=6@20.34/total:damaged --currency GBP --reference po-7
    Receive {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Goods: ITEM=QTY@COST/each or ITEM=QTY@COST/total; a bare COST is the total. Append :damaged or :quarantined for goods in that
        /// condition. An item may be ITEM+refurbished+owner:NAME+life:CLASS, or a scanned code
        #[arg(long = "line", value_name = "ITEM=QTY@COST/each", required = true, value_parser = goods_line)]
        lines: Vec<TypedLine>,
        /// Currency of the costs
        #[arg(long, value_name = "CODE", value_parser = Currency::new)]
        currency: Currency,
        /// Reason of the receipt
        #[arg(long, value_enum, default_value_t = Kind::PurchaseOrder)]
        kind: Kind,
        /// Purchase order or other reference
        #[arg(long, default_value = "")]
        reference: String,
        /// Receipt number, unique at the node [default: the request id]
        #[arg(long, default_value = "")]
        receipt_id: String,
        #[command(flatten)]
        units: UnitArgs,
    },
    /// Sell retained units at the counter
    ///
    /// If too few units are retained for the counter, the node first asks for units that no order holds.
    ///
    /// Examples: sell --item 85123A=2@2.55/each --currency GBP --tax GB:20 --tender card
    ///           sell --line 85123A=2@5.10/total --currency GBP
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
    },
    /// Ship one parcel of one order
    ///
    /// Examples: ship --order o-1 --serial 4711    ship --line k1-153-0=2 --line k1-153-1=1 --carrier DHL --tracking 42
    #[command(group = clap::ArgGroup::new("what").required(true))]
    Ship {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Units of an allocation
        #[arg(long = "line", value_name = "ALLOCATION=QTY", value_parser = allocation_line, group = "what")]
        lines: Vec<AllocationLine>,
        /// Substitute for an allocation's own goods, where the order allows it (may be repeated)
        #[arg(long, value_name = "ALLOCATION=ITEM", value_parser = substitute)]
        substitute: Vec<(AllocationId, StockKey)>,
        /// Ship all remaining units of this order at this node
        #[arg(long, group = "what")]
        order: Option<String>,
        #[command(flatten)]
        units: LeavingUnits,
        /// Carrier
        #[arg(long, default_value = "")]
        carrier: String,
        /// Tracking number
        #[arg(long, default_value = "")]
        tracking: String,
        /// Shipment number, unique at the node [default: the request id]
        #[arg(long, default_value = "")]
        shipment_id: String,
    },
    /// Correct recorded stock
    ///
    /// Example: adjust 85123A -3 --reason loss
    Adjust {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Item, or ITEM+refurbished+owner:NAME+life:CLASS, or a scanned code
        #[arg(value_parser = item)]
        item: Named,
        /// Change of sellable units
        #[arg(allow_negative_numbers = true)]
        delta: i64,
        /// Reason; found needs a positive change, loss and damage a negative one
        #[arg(long, value_enum)]
        reason: AdjustArg,
        /// Document or note
        #[arg(long, default_value = "")]
        reference: String,
        #[command(flatten)]
        units: UnitArgs,
    },
    /// Customers' returns
    Return {
        #[command(subcommand)]
        step: ReturnStep,
    },
    /// The counter: sell with a recall, record a sale, take a return
    Counter {
        #[command(subcommand)]
        step: CounterVerb,
    },
    /// Transfers at their destination
    Transfer {
        #[command(subcommand)]
        step: TransferVerb,
    },
    /// Work for orders: pick lists, short picks, packing slips, labels
    Work {
        #[command(subcommand)]
        step: Box<WorkVerb>,
    },
    /// Pickups: goods that wait for customers
    Pickup {
        #[command(subcommand)]
        step: PickupVerb,
    },
    /// Kits
    Kit {
        #[command(subcommand)]
        step: KitVerb,
    },
    /// Refunds of orders' goods, and the outcome of returned goods
    Refund {
        #[command(subcommand)]
        step: RefundVerb,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ReturnStep {
    /// Take a customer's goods back
    ///
    /// Examples: return receive 85123A 1 --order o-1 --line 2    return receive 85123A 1 --sale t-9 --sale-node store-1
    #[command(group = clap::ArgGroup::new("bought").required(true))]
    Receive {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Item, or ITEM+refurbished+owner:NAME+life:CLASS, or a scanned code
        #[arg(value_parser = item)]
        item: Named,
        /// Units
        quantity: i64,
        /// Order that the goods were bought on
        #[arg(long, group = "bought", requires = "line")]
        order: Option<String>,
        /// Line of that order
        #[arg(long, requires = "order")]
        line: Option<u32>,
        /// Counter sale that the goods were bought in
        #[arg(long, group = "bought")]
        sale: Option<String>,
        /// Node of that counter sale [default: this one]
        #[arg(long, requires = "sale")]
        sale_node: Option<NodeId>,
        /// Shipment that delivered the goods; required if another node shipped more of the line than this node
        #[arg(long, requires = "shipment_node")]
        shipment: Option<String>,
        /// Node of that shipment
        #[arg(long, requires = "shipment")]
        shipment_node: Option<NodeId>,
        /// Return number, unique at the node [default: the request id]
        #[arg(long, default_value = "")]
        return_id: String,
        /// The customer's return authorisation number, like R-3J4FT8R7
        #[arg(long, default_value = "", hide_default_value = true, requires = "order")]
        authorisation: String,
        #[command(flatten)]
        units: Box<UnitNames>,
    },
}

fn substitute(text: &str) -> Result<(AllocationId, StockKey), stockmesh_types::Reject> {
    use stockmesh_types::{Reason, Reject};
    let form = || Reject::new(Reason::InvalidValue, format!("{text:?} is not of the form ALLOCATION=ITEM"));
    let (allocation, item) = text.split_once('=').ok_or_else(form)?;
    Ok((allocation.parse()?, stock_key(item)?))
}

/// Defines an argument's values and the wire values that they stand for.
macro_rules! values {
    ($name:ident => $wire:ty { $($(#[$doc:meta])* $value:ident,)* }) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
        pub(crate) enum $name { $($(#[$doc])* $value,)* }
        impl $name {
            pub(crate) fn wire(self) -> i32 {
                match self { $(Self::$value => <$wire>::$value.into(),)* }
            }
        }
    };
}

pub(crate) use values;

values!(Kind => feed::ReceiptKind {
    /// Against a purchase order
    PurchaseOrder,
    /// At migration
    OpeningStock,
});
values!(TenderArg => common::Tender {
    /// Cash
    Cash,
    /// Card
    Card,
});
values!(AdjustArg => feed::AdjustReason {
    /// A count differed
    Count,
    /// Damaged: moved from sellable to damaged
    Damage,
    /// Stolen or lost
    Loss,
    /// Found
    Found,
});
values!(DispositionArg => feed::Disposition {
    /// Back to sellable stock
    Resale,
    /// Refurbish
    Refurbish,
    /// Liquidate
    Liquidate,
    /// Back to the supplier
    ReturnToVendor,
    /// Written off
    WriteOff,
});
