//! Arguments of a counter return. The receipt number, the goods and the refund method are enough.
//!
//! Must not know: how a return is carried out.

use clap::Args;
use stockmesh_types::{Currency, NodeId, Reject};

use super::args::{DispositionArg, Once, Target, TenderArg};
use super::lines::{TypedLine, counted_line};
use super::named::NamedUnits;

/// A counter return.
#[derive(Clone, Debug, Args)]
pub(crate) struct CounterReturnArgs {
    #[command(flatten)]
    pub(crate) target: Target,
    #[command(flatten)]
    pub(crate) once: Once,
    /// Till document: the number on the receipt
    #[arg(required_unless_present = "no_receipt")]
    pub(crate) sale_id: Option<String>,
    /// Store that sold the goods, as the receipt names it [default: this one]
    #[arg(long, visible_alias = "store", value_name = "NODE", conflicts_with = "no_receipt")]
    pub(crate) sale_node: Option<NodeId>,
    /// The customer has no receipt: refund this store's lowest recent price
    #[arg(long, conflicts_with = "sale_id")]
    pub(crate) no_receipt: bool,
    /// Goods: ITEM, or ITEM=QTY (may be repeated)
    #[arg(long = "line", value_name = "ITEM[=QTY]", required = true, value_parser = returned_line)]
    pub(crate) lines: Vec<TypedLine>,
    /// Pay the refund that is due, with this tender
    #[arg(long, value_enum, conflicts_with = "refund")]
    pub(crate) pay: Option<TenderArg>,
    /// Reason: `refund reasons` lists them
    #[arg(long, value_name = "CODE", default_value = "", hide_default_value = true)]
    pub(crate) reason: String,
    /// The customer keeps the goods, and gets --refund back for them
    #[arg(long, requires = "refund", conflicts_with_all = ["no_receipt", "disposition"])]
    pub(crate) kept: bool,
    /// Disposition of all units [default: they wait for inspection]
    #[arg(long, value_enum)]
    pub(crate) disposition: Option<DispositionArg>,
    /// Amount to refund, tax included, instead of the amount due
    #[arg(long, requires = "currency")]
    pub(crate) refund: Option<String>,
    /// Currency of the refund
    #[arg(long, value_name = "CODE", value_parser = Currency::new)]
    pub(crate) currency: Option<Currency>,
    /// How the refund is paid
    #[arg(long, value_enum, default_value_t = TenderArg::Card)]
    pub(crate) tender: TenderArg,
    /// Cashier, if several people share a till
    #[arg(long, value_name = "NAME", default_value = "", hide_default_value = true)]
    pub(crate) cashier: String,
    /// Return number, unique at the node [default: the request id]
    #[arg(long, default_value = "")]
    pub(crate) return_id: String,
    #[command(flatten)]
    pub(crate) units: NamedUnits,
}

/// Parses a returned line. The quantity defaults to one unit.
fn returned_line(text: &str) -> Result<TypedLine, Reject> {
    if text.contains('=') { counted_line(text) } else { counted_line(&format!("{text}=1")) }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: CounterReturnArgs,
    }

    #[test]
    fn few_words_are_enough_and_wrong_ones_are_told_at_once() {
        let parsed = |words: &str| Line::try_parse_from(format!("return {words}").split(' ')).map(|line| line.args);
        let plain = parsed("t-77 --line MUG --pay cash").unwrap();
        assert_eq!((plain.sale_id.as_deref(), plain.lines[0].quantity, plain.no_receipt), (Some("t-77"), 1, false));
        let other = parsed("t-77 --store store-2 --line MUG=2 --pay card").unwrap();
        assert_eq!((other.sale_node.unwrap().as_str(), other.lines[0].quantity), ("store-2", 2));
        assert!(parsed("--no-receipt --line MUG --pay cash").unwrap().no_receipt);
        // As the first release took it.
        let amount = "t-77 --line MUG=1 --disposition resale --refund 6.12 --currency GBP --tender cash";
        assert_eq!(parsed(amount).unwrap().refund.as_deref(), Some("6.12"));
        for wrong in [
            "--line MUG --pay cash",
            "t-77 --no-receipt --line MUG",
            "t-77 --pay cash",
            "t-77 --line MUG --kept",
            "t-77 --line MUG=1@5.00 --pay cash",
            "t-77 --line MUG --pay cash --refund 6.12 --currency GBP",
        ] {
            assert!(parsed(wrong).is_err(), "{wrong}");
        }
    }
}
