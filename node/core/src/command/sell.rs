//! Sell: a walk-in customer buys units that the node retains for its counter. A sale never takes units that the coordinator has the right to promise,
//! however many are on the shelf. The coordinator may be asked to return rights that no order holds.
//!
//! Must not know: prices; they are only passed on.

use stockmesh_proto::common::v1::LinePrice;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::CounterSaleLine;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::node::v1::{SellOutcome, SellResponse};
use stockmesh_types::{LogTime, Reason, Reject};

use super::recall::recall_lacking;
use super::sale::{CounterSale, SaleLine};
use super::tenders::check_credit;
use crate::archive::Archive;
use crate::documents::{Document, DocumentKind, SaleDocument};
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::site::{Condition, TakeRule, UnitGroup};
use crate::state::NodeState;

/// Sells at the counter, or asks for rights back.
#[derive(Clone, Debug, PartialEq)]
pub struct Sell {
    /// The sale.
    pub sale: CounterSale,
    /// When too few units are retained, ask the coordinator for free ones.
    pub recall: bool,
}

impl Sell {
    /// A sale that is refused when too few units are retained.
    #[must_use]
    pub fn plain(sale: CounterSale) -> Self {
        Self { sale, recall: false }
    }

    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { sale, recall } = self;
        let (sale_id, keys) = (sale.sale_id.clone(), sale.stock_keys());
        let sold_time_ms = sold_time(context, draft, &sale)?;
        draft.check_new_document(DocumentKind::Sale, &sale_id, "sale_id")?;
        let outcome = if recall && recall_missing(draft, &sale)? {
            SellOutcome::RecallRequested
        } else {
            sell(draft, sale, sold_time_ms)?;
            SellOutcome::Sold
        };
        let levels = draft.levels(keys.iter());
        Ok(Answer::Sell(SellResponse { sale_id: sale_id.to_string(), outcome: outcome.into(), levels }))
    }
}

impl NodeState {
    /// Checks the goods of a sale as [`Sell`] does, and books nothing.
    ///
    /// # Errors
    /// The reject of that sale.
    pub fn check_goods(&self, now: LogTime, lines: &[CounterSaleLine], archive: &dyn Archive) -> Result<(), Reject> {
        let mut draft = Draft::new(self, archive, self.meta().time.max(now));
        for line in lines {
            let line = SaleLine {
                stock_key: convert::stock_key(&line.stock_key, "stock_key")?,
                quantity: line.quantity,
                price: LinePrice::default(),
                units: UnitGroup::of_wire(&line.units, "units")?,
                promotions: Vec::new(),
                bundle: String::new(),
            };
            take(&mut draft, &line)?;
        }
        Ok(())
    }
}

fn recall_missing(draft: &mut Draft<'_>, sale: &CounterSale) -> Result<bool, Reject> {
    let wanted = sale.wanted();
    for (n, (stock_key, _)) in wanted.iter().enumerate() {
        draft.ranged(&stock_key.item).map_err(|reject| reject.field(format!("lines[{n}].stock_key.item")))?;
    }
    Ok(recall_lacking(draft, &sale.sale_id, &wanted))
}

/// Time of the sale, by the clock of its till.
fn sold_time(context: &Context, draft: &Draft<'_>, sale: &CounterSale) -> Result<i64, Reject> {
    let sold_time_ms = sale.sold_time_ms.unwrap_or(context.now.0);
    if sold_time_ms <= context.now.0 + draft.state().rules().devices_ahead_ms {
        return Ok(sold_time_ms);
    }
    let message = "sold_time_ms lies in the future, by more than clocks may differ";
    Err(Reject::new(Reason::InvalidDate, message).field("sold_time_ms"))
}

fn sell(draft: &mut Draft<'_>, sale: CounterSale, sold_time_ms: i64) -> Result<(), Reject> {
    let mut fact = sale.fact(sold_time_ms);
    check_credit(draft, &fact)?;
    let CounterSale { sale_id, lines, .. } = sale;
    for (n, (line, said)) in lines.iter().zip(&mut fact.lines).enumerate() {
        let taken = take(draft, line).map_err(|reject| reject.within(&format!("lines[{n}]")))?;
        said.units = UnitGroup::to_wire(&taken);
    }
    let document = SaleDocument::sold(&fact);
    draft.note_prices(&document, &sale_id, sold_time_ms);
    draft.put_document(DocumentKind::Sale, &sale_id, Document::Sale(document));
    draft.say(Fact::SoldAtCounter(fact));
    draft.settle();
    lines.iter().for_each(|line| draft.top_up(&line.stock_key, line.quantity));
    Ok(())
}

/// Takes the units that the customer has in hand. The node does not choose them, but serialised units must be named.
fn take(draft: &mut Draft<'_>, line: &SaleLine) -> Result<Vec<UnitGroup>, Reject> {
    let SaleLine { stock_key, quantity, units, .. } = line;
    draft.ranged(&stock_key.item).map_err(|reject| reject.field("stock_key.item"))?;
    let cell = draft.cell(stock_key);
    let retained = cell.retained().min(cell.on_hand);
    if retained < *quantity {
        let message = format!(
            "{} units of {stock_key} may be sold at the counter, {quantity} asked; {} are on hand, {} of them promised away",
            retained.max(0),
            cell.on_hand,
            cell.outstanding()
        );
        return Err(Reject::new(Reason::InsufficientRetained, message).field("quantity"));
    }
    let here = cell.sell(*quantity);
    draft.take_units(stock_key, Condition::Sellable, here, units, TakeRule::WITHIN)
}
