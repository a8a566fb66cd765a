//! RecordSale, VoidSale: sales that a till reports, and voids of sales.
//!
//! A reported sale has already happened, so it is booked whatever the stock is. If it exceeds the units that the node retains for its counter, it
//! takes promised units and causes a shortfall. If it also exceeds the units on hand, the excess is goods that have not been booked in yet. That
//! excess is deducted from the next units that arrive ([`crate::cell::Counters::sold_ahead`]), and a count of the item is requested.
//!
//! A till document takes effect once, and a repeat gets the same answer. An exception is raised for different content under the same number, and for
//! serialised units whose numbers the till omits.
//!
//! Must not know: the value of a sale or void; prices are only passed on.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    CounterSaleLine, LinePromotion, SaleDetails, SaleRecorded, SaleVoided, SoldAtCounter, SoldBeyond,
};
use stockmesh_proto::node::v1::{RecordOutcome, RecordSaleResponse, VoidSaleResponse};
use stockmesh_types::{Currency, ExceptionCode, MAX_QUANTITY, Money, OrderId, Quantity, Reason, Reject, StockKey};

use super::counter_refund::CounterTerms;
use super::counts::ask_for_count;
use super::refund_limits::{count_for_day, is_above, raise_above_limit};
use super::reported_return::settle_early;
use super::tenders::check_credit;
use crate::documents::{Document, DocumentKind, SaleDocument, sale_content};
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::site::{Condition, Label, UnitGroup, split_units};

/// A sale as a till reports it.
#[derive(Clone, Debug, PartialEq)]
pub struct CounterSale {
    /// Till document, unique at the node.
    pub sale_id: OrderId,
    /// Currency of every amount.
    pub currency: Currency,
    /// Lines; none if only gift cards are sold.
    pub lines: Vec<SaleLine>,
    /// Tender.
    pub tender: common::Tender,
    /// Time of the sale, milliseconds since 1970-01-01T00:00:00Z; `None`: now.
    pub sold_time_ms: Option<i64>,
    /// Tenders, gift cards and customer. The cards' numbers are sealed.
    pub details: Option<SaleDetails>,
}

/// One line of a sale.
#[derive(Clone, Debug, PartialEq)]
pub struct SaleLine {
    /// Goods that are sold.
    pub stock_key: StockKey,
    /// Base units, positive.
    pub quantity: Quantity,
    /// Price of the whole line.
    pub price: common::LinePrice,
    /// The units as the till names them: serial numbers where the item has them.
    pub units: Vec<UnitGroup>,
    /// Promotions within the price's discount.
    pub promotions: Vec<LinePromotion>,
    /// Name of the bundle that it is a part of; empty: none.
    pub bundle: String,
}

impl CounterSale {
    /// The sale as a feed fact.
    pub(super) fn fact(&self, sold_time_ms: i64) -> SoldAtCounter {
        let wire_line = |line: &SaleLine| CounterSaleLine {
            stock_key: Some((&line.stock_key).into()),
            quantity: line.quantity,
            price: Some(line.price.clone()),
            units: UnitGroup::to_wire(&line.units),
            promotions: line.promotions.clone(),
            bundle: line.bundle.clone(),
        };
        SoldAtCounter {
            sale_id: self.sale_id.to_string(),
            currency_code: self.currency.code().to_owned(),
            lines: self.lines.iter().map(wire_line).collect(),
            tender: self.tender.into(),
            sold_time_ms,
            details: self.details.clone(),
        }
    }

    /// Stock keys, line by line.
    pub(super) fn stock_keys(&self) -> Vec<StockKey> {
        self.lines.iter().map(|line| line.stock_key.clone()).collect()
    }

    /// Units by stock key, in the order of their first mention.
    pub(super) fn wanted(&self) -> Vec<(StockKey, Quantity)> {
        by_key(self.lines.iter().map(|line| (&line.stock_key, line.quantity)))
    }
}

/// Books a sale that has happened.
#[derive(Clone, Debug, PartialEq)]
pub struct RecordSale {
    /// The sale; its time is given.
    pub sale: CounterSale,
    /// Refuse the sale if it takes more exchange credit than is left.
    pub require_cover: bool,
}

impl RecordSale {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { sale, require_cover } = self;
        let (sale_id, keys) = (sale.sale_id.clone(), sale.stock_keys());
        let given = sale.sold_time_ms.unwrap_or(context.now.0);
        // A till with a wrong clock: a time that can't be is not believed.
        let sold_time_ms = given.min(context.now.0);
        let quantities = sale.wanted();
        let mut fact = sale.fact(sold_time_ms);
        let content = sale_content(&fact);
        let mut response = RecordSaleResponse { sale_id: sale_id.to_string(), ..RecordSaleResponse::default() };
        match draft.document(DocumentKind::Sale, &sale_id) {
            Some(Document::Sale(known)) if known.content == content => {
                response.outcome = RecordOutcome::Repeated.into();
            }
            Some(known) => {
                response.outcome = RecordOutcome::Conflict.into();
                response.exception_id = conflict(draft, &sale_id, known, content);
            }
            None => {
                let short = match check_credit(draft, &fact) {
                    Err(reject) if require_cover => return Err(reject),
                    checked => checked.err(),
                };
                for (stock_key, quantity) in &quantities {
                    response.beyond.extend(beyond(draft, stock_key, *quantity)?);
                }
                for (line, said) in sale.lines.iter().zip(&mut fact.lines) {
                    book(draft, line, said)?;
                }
                let document = SaleDocument::sold(&fact);
                draft.note_prices(&document, &sale_id, sold_time_ms);
                draft.put_document(DocumentKind::Sale, &sale_id, Document::Sale(document.clone()));
                let recorded = SaleRecorded { sale: Some(fact), beyond: response.beyond.clone() };
                draft.say(Fact::SaleRecorded(recorded));
                settle_early(draft, &sale_id, document, sold_time_ms);
                if given > context.now.0 + draft.state().rules().devices_ahead_ms {
                    let words =
                        format!("a till reported the sale for a time {} s ahead", (given - context.now.0) / 1_000);
                    draft.except(ExceptionCode::IntegrationFailed, None, 0, "sale", sale_id.as_str(), words);
                }
                if let Some(Reject { message, .. }) = short {
                    response.exception_id =
                        draft.except(ExceptionCode::RefundExceeded, None, 0, "sale", sale_id.as_str(), message);
                }
                for (stock_key, _) in &quantities {
                    if draft.cell(stock_key).sold_ahead > 0 {
                        ask_for_count(context, draft, stock_key);
                    }
                }
                for (stock_key, _) in &quantities {
                    let raised = draft.tell_unidentified(stock_key, ("sale", sale_id.as_str()));
                    if response.exception_id.is_empty() {
                        response.exception_id = raised;
                    }
                }
                response.outcome = RecordOutcome::Recorded.into();
            }
        }
        draft.settle();
        if response.outcome() == RecordOutcome::Recorded {
            quantities.iter().for_each(|(stock_key, quantity)| draft.top_up(stock_key, *quantity));
        }
        response.levels = draft.levels(keys.iter());
        Ok(Answer::SaleRecorded(response))
    }
}

/// Raises an exception for a till document whose number was used with different content, once per content.
fn conflict(draft: &mut Draft<'_>, sale_id: &OrderId, known: Document, content: Vec<u8>) -> String {
    let mut known = match known {
        Document::Sale(known) => known,
        // Booked by a version that kept no content.
        _ => SaleDocument::of(Vec::new()),
    };
    if known.conflict == content {
        return known.exception_id;
    }
    let words = format!("till document {sale_id} came again with another content: the second one has no effect");
    known.conflict = content;
    known.exception_id = draft.except(ExceptionCode::DocumentConflict, None, 0, "sale", sale_id.as_str(), words);
    let exception_id = known.exception_id.clone();
    draft.put_document(DocumentKind::Sale, sale_id, Document::Sale(known));
    exception_id
}

/// Units of a sale beyond the retained units and beyond the units on hand.
fn beyond(draft: &mut Draft<'_>, stock_key: &StockKey, quantity: Quantity) -> Result<Option<SoldBeyond>, Reject> {
    let cell = draft.cell(stock_key);
    let retained = cell.retained().min(cell.on_hand).max(0);
    let here = quantity.min(cell.on_hand);
    if cell.sold_ahead + quantity - here > MAX_QUANTITY {
        let message = format!("more than {MAX_QUANTITY} units of {stock_key} would be sold ahead of their receipt");
        return Err(Reject::new(Reason::QuantityTooLarge, message).field("lines"));
    }
    let beyond_retained = (quantity - retained).max(0);
    Ok((beyond_retained > 0).then(|| SoldBeyond {
        stock_key: Some(stock_key.into()),
        beyond_retained,
        beyond_on_hand: quantity - here,
    }))
}

/// Books out the units of a line as the till names them. They have already left.
fn book(draft: &mut Draft<'_>, line: &SaleLine, said: &mut CounterSaleLine) -> Result<(), Reject> {
    let SaleLine { stock_key, quantity, units, .. } = line;
    let here = draft.cell(stock_key).sell(*quantity);
    let taken = draft.take_as_said(stock_key, Condition::Sellable, here, units)?;
    // Units that the till named stand; for others, the fact names the units that the node took.
    if units.is_empty() && here == *quantity {
        said.units = UnitGroup::to_wire(&taken);
    }
    Ok(())
}

/// Voids a sale.
#[derive(Clone, Debug, PartialEq)]
pub struct VoidSale {
    /// Business id of the void.
    pub void_id: OrderId,
    /// The sale, as it was booked. For a sale with details, its lines may be left out.
    pub sale: CounterSale,
    /// Why, for people.
    pub reason: String,
    /// The caller's limit for returned goods, and whether a till reports a void that has happened.
    pub terms: CounterTerms,
}

impl VoidSale {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { void_id, sale, reason, terms } = self;
        let sale_id = sale.sale_id.clone();
        draft.new_document(DocumentKind::Void, &void_id, Document::Taken, "request_id")?;
        let refuse = |reason, message: String| Err(Reject::new(reason, message).field("sale_id"));
        let mut known = match draft.document(DocumentKind::Sale, &sale_id) {
            Some(Document::Sale(known)) => known,
            Some(_) | None => {
                let message = format!("node {} has no sale {sale_id} that can be voided", draft.node());
                return refuse(Reason::UnknownSale, message);
            }
        };
        if known.voided {
            return refuse(Reason::SaleIsVoided, format!("sale {sale_id} is voided"));
        }
        if known.returned {
            let message = format!("goods of sale {sale_id} came back: take the others back as a return too");
            return refuse(Reason::SaleHasReturns, message);
        }
        if known.allowed_minor() > 0 {
            let message = format!("a part of the price of sale {sale_id} went back: take its goods back as a return");
            return refuse(Reason::SaleHasReturns, message);
        }
        let Some(fact) = booked_as(&known, sale.fact(sale.sold_time_ms.unwrap_or(context.now.0))) else {
            return refuse(Reason::SaleDiffers, format!("sale {sale_id} was booked with another content"));
        };
        let keys = fact.lines.iter().map(|line| convert::stock_key(&line.stock_key, "stock_key"));
        let keys = keys.collect::<Result<Vec<_>, _>>()?;
        let quantities = by_key(keys.iter().zip(fact.lines.iter().map(|line| line.quantity)));
        let minor = fact.total_minor();
        let (amount, paid) = (Money { currency: sale.currency, minor }, (sale.currency.code(), minor));
        if is_above(context, draft, terms.limit.as_ref(), 0, paid) {
            if !terms.has_happened {
                let message = format!("{amount} are above your limit: somebody with a higher one voids sale {sale_id}");
                return refuse(Reason::RefundNeedsApproval, message);
            }
            raise_above_limit(context, draft, &void_id, amount);
        }
        count_for_day(context, draft, terms.limit.as_ref(), paid);
        for (stock_key, quantity) in &quantities {
            draft.fits(stock_key, *quantity).map_err(|reject| reject.field("lines"))?;
            let on_shelf = draft.cell(stock_key).unsell(*quantity);
            let back = units_back(draft, &known, stock_key, on_shelf);
            draft.put_units(stock_key, Condition::Sellable, &back).map_err(|reject| reject.field("lines"))?;
        }
        known.voided = true;
        draft.forget_prices(&known, &sale_id);
        draft.put_document(DocumentKind::Sale, &sale_id, Document::Sale(known));
        draft.say(Fact::SaleVoided(SaleVoided { void_id: void_id.to_string(), sale: Some(fact), reason }));
        draft.settle();
        let levels = draft.levels(keys.iter());
        Ok(Answer::SaleVoided(VoidSaleResponse { void_id: void_id.to_string(), levels }))
    }
}

/// Sums units by stock key, in the order of their first mention.
fn by_key<'a>(lines: impl Iterator<Item = (&'a StockKey, Quantity)>) -> Vec<(StockKey, Quantity)> {
    let mut sums: Vec<(StockKey, Quantity)> = Vec::new();
    for (stock_key, quantity) in lines {
        match sums.iter_mut().find(|(key, _)| key == stock_key) {
            Some((_, sum)) => *sum += quantity,
            None => sums.push((stock_key.clone(), quantity)),
        }
    }
    sums
}

/// The booked sale that a void repeats; `None`: the void differs from it.
fn booked_as(known: &SaleDocument, given: SoldAtCounter) -> Option<SoldAtCounter> {
    let Some(stored) = known.fact(&given.sale_id) else {
        return (sale_content(&given) == known.content).then_some(given);
    };
    let goods = |line: &CounterSaleLine| (line.stock_key.clone(), line.quantity, line.price.clone());
    let has_lines = given.lines.is_empty() || given.lines.iter().map(goods).eq(stored.lines.iter().map(goods));
    (has_lines && given.currency_code == stored.currency_code).then_some(stored)
}

/// The units that a void puts back, with their lots and serial numbers. The site chooses their bins anew.
fn units_back(draft: &Draft<'_>, sale: &SaleDocument, key: &StockKey, quantity: Quantity) -> Vec<UnitGroup> {
    let wire = Some(key.into());
    let of_key = sale.lines.iter().filter(|line| line.stock_key == wire);
    let sold = of_key.flat_map(|line| UnitGroup::of_wire(&line.units, "units").unwrap_or_default()).collect();
    let mut back = Vec::new();
    for group in split_units(sold, quantity).0 {
        let lot_is_known = draft.site.lots.get(&(key.clone(), group.lot.clone())).is_some();
        let expiry = group.expiry.filter(|_| !lot_is_known);
        // A number that was never struck off the record, as its unit was sold before it was booked in, stands there still.
        let here = |serial: &Label| draft.site.serials.get(&(key.item.clone(), serial.clone())).is_some();
        let (recorded, serials): (Vec<Label>, Vec<Label>) = group.serials.iter().cloned().partition(here);
        let unnamed = Quantity::try_from(recorded.len()).unwrap_or(0);
        for (quantity, serials) in [(group.quantity - unnamed, serials), (unnamed, Vec::new())] {
            if quantity > 0 {
                back.push(UnitGroup { quantity, lot: group.lot.clone(), expiry, bin: Label::none(), serials });
            }
        }
    }
    let unnamed = quantity - UnitGroup::total(&back);
    if unnamed > 0 {
        back.push(UnitGroup::plain(unnamed));
    }
    back
}
