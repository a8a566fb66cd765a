//! The arguments of client verbs about refunds and returned goods.
//!
//! Must not know: how a verb is carried out.

use clap::Subcommand;
use stockmesh_types::Currency;

use super::args::{Once, Target, TenderArg};

/// Refunds of orders' goods.
#[derive(Debug, Subcommand)]
pub(crate) enum RefundVerb {
    /// Ask the coordinator for a refund, or pay one within the node's limit
    ///
    /// Above the limit of your role the refund waits for a second person: see `refund pending` and `refund approve`.
    ///
    /// Examples: refund request --order o-1 --line 2 --units 1 --reason return --return-id r-1
    ///           refund request --order o-1 --line 2 --units 1 --reason goodwill --amount 5.00 --currency EUR --pay cash
    Request {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Order
        #[arg(long)]
        order: String,
        /// Line of that order
        #[arg(long)]
        line: u32,
        /// Units to refund
        #[arg(long)]
        units: i64,
        /// Reason: `return` for goods that came back, or a code of `refund reasons`
        #[arg(long, value_name = "CODE")]
        reason: String,
        /// Return of this node that brought the goods back
        #[arg(long, default_value = "")]
        return_id: String,
        /// Amount, tax included [default: the units' share of the price]
        #[arg(long, requires = "currency")]
        amount: Option<String>,
        /// Currency of the amount
        #[arg(long, value_name = "CODE", value_parser = Currency::new)]
        currency: Option<Currency>,
        /// Pay at once with this tender, without asking the coordinator
        #[arg(long, value_enum, requires = "amount")]
        pay: Option<TenderArg>,
        /// Refund, unique at the node [default: the request id]
        #[arg(long, default_value = "")]
        refund_id: String,
        /// Cashier, if several people share a till
        #[arg(long, value_name = "NAME", default_value = "")]
        cashier: String,
    },
    /// List reasons of returns and refunds
    Reasons {
        #[command(flatten)]
        target: Target,
    },
}
