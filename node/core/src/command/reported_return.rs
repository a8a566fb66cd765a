//! A return that a till reports after paying the refund. The return is always booked, even if its sale is unknown. A
//! person reviews any mismatch.
//!
//! A return takes effect once: a repeat changes nothing, and different content under its number raises an exception. A return may arrive
//! before its sale, and counts against the sale once that is reported. A refund above its caller's limit raises an exception.

use prost::Message;
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CounterRefundPaid, ExceptionRaised, SaleUnits};
use stockmesh_proto::node::v1::{RecordOutcome, RefundState, ReturnAtCounterResponse};
use stockmesh_types::{ExceptionCode, Money, NodeId, OrderId, Quantity, Reject, StockKey};

use super::counter_goods::{CounterReturnLine, take_all_back};
use super::counter_refund::CounterTerms;
use super::no_receipt::taxed_parts;
use super::refund_limits::{count_for_day, raise_above_limit};
use super::returns::{BoughtOn, Origin, tell_unknown_sale};
use super::tally::Tally;
use crate::documents::{
    CounterRefund, Document, DocumentKind, EarlyReturn, EarlyReturns, RefundDocument, SaleDocument,
};
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::outbound::OutboundKey;
use crate::outbound::views::refund_view;
use crate::site::{ExceptionId, Topic};

/// Kind of a return in its exceptions.
const RETURN: &str = "return";
/// Longest record of the returns that precede one sale: it must fit into one value of the store.
const MAX_EARLY_BYTES: usize = 64 * 1024;

/// The return, as its till reports it.
pub(super) struct ReportedReturn {
    pub return_id: OrderId,
    /// Till document and its node; `None`: the customer had no receipt.
    pub sale: Option<(OrderId, NodeId)>,
    pub lines: Vec<CounterReturnLine>,
    pub refund: Option<(Money, common::Tender)>,
    pub terms: CounterTerms,
}

/// How a return compares with its sale.
enum Fit {
    /// The return matches a sale of this node; holds the updated sale. A text means that the refund exceeded the price.
    Fits(Box<SaleDocument>, Option<String>),
    /// Nobody has reported the sale yet.
    Early,
    /// The return can't belong to that sale; holds the reason.
    Wrong(String),
    /// This node has nothing to compare it with.
    Elsewhere,
}

impl ReportedReturn {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let keys: Vec<StockKey> = self.lines.iter().map(|line| line.stock_key.clone()).collect();
        let mut response = match self.was_booked(draft) {
            None => self.book(context, draft)?,
            Some(true) => {
                let return_ids = (1..=keys.len()).map(|n| format!("{}/{n}", self.return_id)).collect();
                let refund_id = self.refund.map(|_| self.return_id.to_string()).unwrap_or_default();
                let outcome = RecordOutcome::Repeated.into();
                ReturnAtCounterResponse { return_ids, refund_id, outcome, ..ReturnAtCounterResponse::default() }
            }
            Some(false) => {
                let (exception_id, outcome) = (conflict(draft, &self.return_id), RecordOutcome::Conflict.into());
                ReturnAtCounterResponse { exception_id, outcome, ..ReturnAtCounterResponse::default() }
            }
        };
        draft.settle();
        response.levels = draft.levels(keys.iter());
        Ok(Answer::ReturnedAtCounter(response))
    }

    /// Whether the return was booked with this content; `None`: its number is free.
    fn was_booked(&self, draft: &Draft<'_>) -> Option<bool> {
        let line = |n: usize| {
            let id = OrderId::new(&format!("{}/{n}", self.return_id)).ok()?;
            match draft.document(DocumentKind::Return, &id)? {
                Document::Return(known) => Some((known.stock_key, known.quantity)),
                _ => None,
            }
        };
        let booked: Vec<(StockKey, Quantity)> = (1..).map_while(line).collect();
        let paid = match draft.document(DocumentKind::Refund, &self.return_id) {
            Some(Document::Refund(known)) if !was_only_asked(&known) => Some((known.currency_code, known.amount_minor)),
            _ => None,
        };
        if booked.is_empty() && paid.is_none() {
            return None;
        }
        let given = self.lines.iter().map(|line| (line.stock_key.clone(), line.quantity));
        let refund = self.refund.map(|(amount, _)| (amount.currency.code().to_owned(), amount.minor));
        Some(booked.into_iter().eq(given) && paid == refund)
    }

    fn units(&self) -> Vec<SaleUnits> {
        self.lines.iter().map(CounterReturnLine::sale_units).collect()
    }

    /// Compares the return with its sale.
    fn fit(&self, draft: &Draft<'_>) -> Fit {
        let Some((sale_id, _)) = self.sale.as_ref().filter(|(_, node)| node == draft.node()) else {
            return Fit::Elsewhere;
        };
        let mut sale = match draft.document(DocumentKind::Sale, sale_id) {
            None => return Fit::Early,
            Some(Document::Sale(sale)) if sale.is_known() => sale,
            // Booked by a version that kept no lines.
            Some(_) => return Fit::Elsewhere,
        };
        if sale.voided {
            return Fit::Wrong(format!("sale {sale_id} is voided: its goods never left"));
        }
        for line in &self.lines {
            if let Err(reject) = sale.take_back(&line.stock_key, line.sale_line, line.quantity) {
                return Fit::Wrong(format!("sale {sale_id}: {}", reject.message));
            }
        }
        let Some((amount, _)) = self.refund else { return Fit::Fits(Box::new(sale), None) };
        if sale.currency_code != amount.currency.code() {
            let message =
                format!("sale {sale_id} was paid in {}, and paid back in {}", sale.currency_code, amount.currency);
            return Fit::Wrong(message);
        }
        let due_minor = sale.refundable_minor();
        let too_much = (amount.minor > due_minor).then(|| {
            let shown = |minor: i64| money_text(minor, amount.currency.code());
            format!(
                "{} were paid back for goods of sale {sale_id}, and {} were due",
                shown(amount.minor),
                shown(due_minor)
            )
        });
        sale.refunded_minor = sale.refunded_minor.saturating_add(amount.minor);
        Fit::Fits(Box::new(sale), too_much)
    }

    fn book(self, context: &Context, draft: &mut Draft<'_>) -> Result<ReturnAtCounterResponse, Reject> {
        let (fit, units) = (self.fit(draft), self.units());
        let Self { return_id, sale, lines, refund, terms } = self;
        let prices = match (&sale, refund) {
            (None, Some((amount, _))) => taxed_parts(draft, &lines, &terms, amount)?,
            _ => Vec::new(),
        };
        let bought_on = match &sale {
            None => BoughtOn::Unproven,
            Some((sale_id, node)) => {
                let (sale_id, node) = (sale_id.clone(), node.clone());
                match &fit {
                    Fit::Wrong(_) => BoughtOn::Said { sale_id, node },
                    _ => BoughtOn::Sale { sale_id, node },
                }
            }
        };
        let currency_code = match refund {
            Some((amount, _)) if sale.is_none() => amount.currency.code().to_owned(),
            _ => String::new(),
        };
        let origin = Origin { reason_code: terms.reason.clone(), currency_code, ..Origin::default() };
        let (return_ids, bought_here) = take_all_back(draft, &return_id, &bought_on, lines, &origin)?;
        let exception_id = match &sale {
            Some((sale_id, node)) => tell(draft, (sale_id, node), &fit),
            None => String::new(),
        };
        if let (Fit::Fits(changed, _), Some((sale_id, _))) = (&fit, &sale) {
            draft.put_document(DocumentKind::Sale, sale_id, Document::Sale(SaleDocument::clone(changed)));
        }
        if let (Fit::Early, Some((sale_id, _))) = (&fit, &sale) {
            let (refunded_minor, currency_code) =
                refund.map(|(amount, _)| (amount.minor, amount.currency.code().to_owned())).unwrap_or_default();
            let (units, exception_id, time_ms) = (units.clone(), exception_id.clone(), context.now.0);
            note_early(draft, sale_id, EarlyReturn { units, refunded_minor, currency_code, time_ms, exception_id });
        }
        let outcome = RecordOutcome::Recorded.into();
        let mut response = ReturnAtCounterResponse { return_ids, exception_id, outcome, ..Default::default() };
        let Some((amount, tender)) = refund else { return Ok(response) };
        let (sale_id, sale_node) =
            sale.map(|(sale_id, node)| (sale_id.to_string(), node.to_string())).unwrap_or_default();
        // The node of the sale says later whether it fits, and the exception closes.
        let counter = matches!(fit, Fit::Elsewhere).then(|| {
            Box::new(CounterRefund {
                sale_id: sale_id.clone(),
                sale_node: sale_node.clone(),
                tender: tender.into(),
                unasked: true,
                exception_id: response.exception_id.clone(),
                ..CounterRefund::default()
            })
        });
        let (limit, currency_code) = (terms.limit.as_ref(), amount.currency.code());
        let tally = if sale_id.is_empty() {
            Tally::of_day(context, draft, &terms.cashier, terms.time_ms, currency_code)
        } else {
            Tally::of_sale(draft, &sale_node, &sale_id)
        };
        let before_minor = match &fit {
            Fit::Fits(sale, _) => sale.refunded_minor - amount.minor,
            _ => tally.as_ref().map_or(0, |tally| tally.minor(draft)),
        };
        if let Some(tally) = tally {
            tally.add(draft, amount.minor);
        }
        // The coordinator raises the exception for a day above its limit.
        let is_above = limit.is_some_and(|limit| limit.is_exceeded(currency_code, before_minor, amount.minor));
        if is_above && !matches!(fit, Fit::Fits(_, Some(_)) | Fit::Wrong(_)) {
            let raised = if terms.is_risky {
                let name = &context.principal.id;
                let words = format!("{name} paid {amount} back without a second person: the return risk is high");
                draft.except(ExceptionCode::RefundExceeded, None, 0, "refund", return_id.as_str(), words)
            } else {
                raise_above_limit(context, draft, &return_id, amount)
            };
            if response.exception_id.is_empty() {
                response.exception_id = raised;
            }
        }
        let day_limit = count_for_day(context, draft, limit, (currency_code, amount.minor));
        let people = Some(terms.people(context));
        let document = RefundDocument { people: people.clone(), counter, ..RefundDocument::paid(amount) };
        response.refund_id = return_id.to_string();
        response.refund = Some(refund_view(&return_id, &document));
        draft.outbound.remove(OutboundKey::Refund(return_id.clone()));
        draft.put_document(DocumentKind::Refund, &return_id, Document::Refund(document));
        draft.say(Fact::CounterRefundPaid(CounterRefundPaid {
            refund_id: return_id.to_string(),
            sale_id,
            sale_node,
            return_ids: response.return_ids.clone(),
            amount_minor: amount.minor,
            currency_code: amount.currency.code().to_owned(),
            tender: tender.into(),
            bought_here: bought_here.into(),
            units,
            fee_minor: 0,
            reason_code: terms.reason,
            people,
            day_limit,
            details: terms.details,
            prices,
        }));
        Ok(response)
    }
}

/// Whether the till asked for a counter refund that is still pending or was refused.
fn was_only_asked(refund: &RefundDocument) -> bool {
    refund.counter.is_some() && !matches!(refund.state(), RefundState::Paid | RefundState::PaidOffline)
}

/// Raises an exception for a mismatch that a person must review; empty: no mismatch.
fn tell(draft: &mut Draft<'_>, (sale_id, node): (&OrderId, &NodeId), fit: &Fit) -> String {
    let code = ExceptionCode::ReturnFraudSuspected;
    match fit {
        Fit::Fits(_, None) => String::new(),
        Fit::Fits(_, Some(why)) => {
            draft.except(ExceptionCode::RefundExceeded, None, 0, "sale", sale_id.as_str(), why.clone())
        }
        Fit::Wrong(why) => draft.except(code, None, 0, "sale", sale_id.as_str(), why.clone()),
        Fit::Early | Fit::Elsewhere => tell_unknown_sale(draft, sale_id, node),
    }
}

/// Raises an exception for different content under a used number. One unreviewed exception is enough.
fn conflict(draft: &mut Draft<'_>, return_id: &OrderId) -> String {
    let known = draft.site.exceptions_about(&[Topic::Document(return_id.to_string())], |open| {
        let is_it = |raised: &ExceptionRaised| {
            raised.code() == common::ExceptionCode::DocumentConflict && raised.document_kind == RETURN
        };
        open.raised.as_ref().is_some_and(is_it)
    });
    if let Some(id) = known.keys().next() {
        return id.to_string();
    }
    let words = format!("return {return_id} came again with another content: the second one has no effect");
    draft.except(ExceptionCode::DocumentConflict, None, 0, RETURN, return_id.as_str(), words)
}

fn early(draft: &Draft<'_>, sale_id: &OrderId) -> EarlyReturns {
    match draft.document(DocumentKind::EarlyReturns, sale_id) {
        Some(Document::EarlyReturns(early)) => early,
        _ => EarlyReturns::default(),
    }
}

fn note_early(draft: &mut Draft<'_>, sale_id: &OrderId, back: EarlyReturn) {
    let mut early = early(draft, sale_id);
    early.returns.push(back);
    // A till may give one number to every sale that it does not know. A return without room is left to its exception.
    if early.encoded_len() <= MAX_EARLY_BYTES {
        draft.put_document(DocumentKind::EarlyReturns, sale_id, Document::EarlyReturns(early));
    }
}

/// Counts earlier returns against a newly reported sale. Returns that match the sale need no more review.
pub(super) fn settle_early(draft: &mut Draft<'_>, sale_id: &OrderId, mut sale: SaleDocument, sold_time_ms: i64) {
    let early = early(draft, sale_id);
    if early.returns.is_empty() {
        return;
    }
    for back in early.returns.iter().filter(|back| sold_time_ms <= back.time_ms) {
        let mut counted = sale.clone();
        let is_paid = !back.currency_code.is_empty();
        if counted.take_all_back(&back.units).is_err() || (is_paid && back.currency_code != sale.currency_code) {
            continue;
        }
        let fits = back.refunded_minor <= counted.refundable_minor();
        counted.refunded_minor = counted.refunded_minor.saturating_add(back.refunded_minor);
        sale = counted;
        let open = back.exception_id.parse::<ExceptionId>().ok();
        if let Some(open) = open.filter(|open| fits && draft.open_exception(*open).is_ok()) {
            draft.close_exception(open, &format!("sale {sale_id} was reported since"), Vec::new());
        }
    }
    draft.put_document(DocumentKind::Sale, sale_id, Document::Sale(sale));
    draft.put_document(DocumentKind::EarlyReturns, sale_id, Document::EarlyReturns(EarlyReturns::default()));
}
