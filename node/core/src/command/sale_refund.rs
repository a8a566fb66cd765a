//! Returns of goods that another node sold. AskSaleRefund asks the selling node through the coordinator, which also relays the answer.
//!
//! The selling node decides, because it knows the price and can refund its own sales even while its link is cut. It sets the amount aside, so that
//! the goods are refunded only once. A node that gets no answer pays within its daily limit, and the selling node checks that refund later.
//!
//! Must not know: people's refund limits, how messages are relayed.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    RefundDecided, RefundDetails, RefundRequested, SaleRefund, SaleRefundJudged, SaleRefundStep, SaleUnits, TenderPart,
};
use stockmesh_proto::node::v1::{CounterReturnLine, RefundState};
use stockmesh_types::{Currency, ExceptionCode, Money, NodeId, OrderId, Reason, Reject};

use crate::documents::{CounterRefund, Document, DocumentKind, RefundDocument};
use crate::draft::Draft;
use crate::effects::Answer;
use crate::outbound::OutboundKey;
use crate::site::ExceptionId;

/// Refusals that come from the selling node, or mean that no such node exists. After any other refusal the refund is still unjudged.
const JUDGED: [Reason; 7] = [
    Reason::RefundTenderDiffers,
    Reason::UnknownNode,
    Reason::UnknownSale,
    Reason::SaleIsVoided,
    Reason::ExceedsReturnable,
    Reason::RefundExceedsCharge,
    Reason::TooManyDocuments,
];

/// Asks the selling node whether its goods may be refunded here.
#[derive(Clone, Debug, PartialEq)]
pub struct AskSaleRefund {
    /// Number of the return and of its refund.
    pub refund_id: OrderId,
    /// Till document.
    pub sale_id: OrderId,
    /// Node of the till.
    pub sale_node: NodeId,
    /// Goods.
    pub units: Vec<SaleUnits>,
    /// Tenders that are to pay; `None`: not stated.
    pub details: Option<RefundDetails>,
}

impl AskSaleRefund {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { refund_id, sale_id, sale_node, units, details } = self;
        if let Some(Document::Refund(known)) = draft.document(DocumentKind::Refund, &refund_id)
            && known.counter.as_ref().is_some_and(|counter| counter.is_of(sale_id.as_str(), sale_node.as_str()))
        {
            // One that was refused may be asked for again: it may be due by now.
            if known.state() != RefundState::Refused {
                return Ok(Answer::Done);
            }
        } else {
            draft.check_new_document(DocumentKind::Refund, &refund_id, "return_id")?;
        }
        let line = |SaleUnits { stock_key, quantity, sale_line }| CounterReturnLine {
            stock_key,
            quantity,
            sale_line,
            ..CounterReturnLine::default()
        };
        let counter = CounterRefund {
            sale_id: sale_id.into(),
            sale_node: sale_node.into(),
            lines: units.into_iter().map(line).collect(),
            details,
            ..CounterRefund::default()
        };
        tell(draft, &refund_id, &counter, SaleRefundStep::Asked);
        let state = RefundState::Requested.into();
        let refund = RefundDocument { state, counter: Some(Box::new(counter)), ..RefundDocument::default() };
        draft.put_document(DocumentKind::Refund, &refund_id, Document::Refund(refund));
        Ok(Answer::Done)
    }
}

/// Reports a refund's progress to the selling node.
fn tell(draft: &mut Draft<'_>, refund_id: &OrderId, counter: &CounterRefund, step: SaleRefundStep) {
    let details = counter.details.clone().filter(|_| step == SaleRefundStep::Asked).unwrap_or_default();
    // Other kinds only take their share of the amount.
    let plain = |part: TenderPart| TenderPart { card: None, card_text: String::new(), ..part };
    let sale = SaleRefund {
        tenders: details.tenders.into_iter().map(plain).collect(),
        tenders_may_differ: !details.override_by.is_empty(),
        refund_id: refund_id.to_string(),
        sale_id: counter.sale_id.clone(),
        sale_node: counter.sale_node.clone(),
        units: counter.units(),
        step: step.into(),
        ..SaleRefund::default()
    };
    let (refund_id, sale) = (refund_id.to_string(), Some(sale));
    draft.say(Fact::RefundRequested(RefundRequested { refund_id, sale, ..RefundRequested::default() }));
}

/// Abandons a requested but unpaid refund of another node's sale.
pub(super) fn give_up(draft: &mut Draft<'_>, refund_id: &OrderId, refund: &RefundDocument) {
    if let Some(counter) = &refund.counter
        && !counter.sale_id.is_empty()
        && counter.sale_node != draft.node().as_str()
    {
        tell(draft, refund_id, counter, SaleRefundStep::GivenUp);
    }
}

/// The selling node's answer about a refund; `None`: it was not asked, or no answer arrived.
pub(super) fn heard(draft: &Draft<'_>, refund_id: &OrderId, asked: &CounterRefund) -> Result<Option<Money>, Reject> {
    let Some(Document::Refund(known)) = draft.document(DocumentKind::Refund, refund_id) else { return Ok(None) };
    let of_sale = known.counter.as_ref().filter(|counter| counter.is_of(&asked.sale_id, &asked.sale_node));
    let Some(counter) = of_sale else {
        return draft.check_new_document(DocumentKind::Refund, refund_id, "return_id").map(|()| None);
    };
    match known.state() {
        RefundState::Requested => Ok(None),
        RefundState::Committed if counter.units() == asked.units() => {
            Ok(Some(Money { currency: Currency::new(&known.currency_code)?, minor: known.amount_minor }))
        }
        RefundState::Committed => {
            let message = format!("node {} was asked about other goods: begin a new return", counter.sale_node);
            Err(Reject::new(Reason::InvalidValue, message).field("lines"))
        }
        RefundState::Refused => match Reason::from_number(counter.refused) {
            Some(reason) => Err(Reject::new(reason, known.refused_because).field("sale_id")),
            None => Ok(None),
        },
        RefundState::WaitingForApproval => {
            let message = format!("refund {refund_id} waits for a second person: `refund approve {refund_id}`");
            Err(Reject::new(Reason::RefundNeedsApproval, message).field("return_id"))
        }
        RefundState::Unspecified | RefundState::PaidOffline | RefundState::Paid => {
            draft.check_new_document(DocumentKind::Refund, refund_id, "return_id").map(|()| None)
        }
    }
}

/// The selling node's reason for refusing; `None`: it agreed, or no answer arrived.
fn judged_by(fact: &RefundDecided) -> Option<Reason> {
    JUDGED.into_iter().find(|reason| reason.code() == fact.reason)
}

/// Applies the selling node's answer.
pub(super) fn decided(draft: &mut Draft<'_>, id: &OrderId, mut refund: RefundDocument, fact: &RefundDecided) {
    let state = refund.state();
    let Some(counter) = &mut refund.counter else { return };
    match state {
        RefundState::Requested if fact.approved => {
            let amount = fact.amount.clone().unwrap_or_default();
            (refund.amount_minor, refund.currency_code) = (amount.minor, amount.currency_code);
            refund.state = RefundState::Committed.into();
        }
        RefundState::Requested => {
            counter.refused = judged_by(fact).map_or(0, Reason::number);
            refund.refused_because.clone_from(&fact.message);
            refund.state = RefundState::Refused.into();
        }
        // It waits for a second person, and nobody had judged it.
        RefundState::WaitingForApproval if counter.unasked => {
            let due = fact.amount.clone().unwrap_or_default();
            let refused = match judged_by(fact) {
                Some(reason) => Some((reason, fact.message.clone())),
                None if !fact.approved => return,
                None if due.currency_code == refund.currency_code && due.minor >= refund.amount_minor => None,
                None => {
                    tell(draft, id, counter, SaleRefundStep::GivenUp);
                    let due = money_text(due.minor, &due.currency_code);
                    let why = format!("{due} is due for the goods, says node {}", counter.sale_node);
                    Some((Reason::RefundExceedsCharge, why))
                }
            };
            counter.unasked = false;
            if let Some((reason, why)) = refused {
                (counter.refused, refund.refused_because) = (reason.number(), why);
                refund.state = RefundState::Refused.into();
                draft.outbound.remove(OutboundKey::Refund(id.clone()));
            }
        }
        // Paid before the node of the sale was heard. It finds nothing wrong: nobody needs to look.
        RefundState::PaidOffline if fact.approved && fact.amount.is_none() => {
            let exception = counter.exception_id.parse::<ExceptionId>().ok();
            if let Some(open) = exception.filter(|open| draft.open_exception(*open).is_ok()) {
                let words = format!("node {} has sold the goods, and paid nothing back for them", counter.sale_node);
                draft.close_exception(open, &words, Vec::new());
            }
            return;
        }
        _ => return,
    }
    draft.put_document(DocumentKind::Refund, id, Document::Refund(refund));
}

/// Judges another node's refund of a sale of this node. Every step is answered.
pub(super) fn judge(draft: &mut Draft<'_>, refund: SaleRefund) {
    let outcome = judged(draft, &refund);
    let step = refund.step();
    if step == SaleRefundStep::Paid {
        let why = match &outcome {
            Ok((_, 0)) => None,
            Ok((_, beyond)) => {
                let beyond = money_text(*beyond, &refund.currency_code);
                Some(format!("{beyond} were more than was paid for the goods, or in that tender"))
            }
            Err(reject) => Some(reject.message.clone()),
        };
        if let Some(why) = why {
            let SaleRefund { refund_id, node, sale_id, amount_minor, currency_code, .. } = &refund;
            let paid = money_text(*amount_minor, currency_code);
            let words =
                format!("{paid} were paid back at {node} for till document {sale_id}, refund {refund_id}: {why}");
            draft.except(ExceptionCode::RefundExceeded, None, 0, "sale", sale_id, words);
        }
    }
    let fact = match outcome {
        Ok((minor, beyond)) => SaleRefundJudged {
            approved: beyond == 0 && step != SaleRefundStep::GivenUp,
            amount: (step == SaleRefundStep::Asked)
                .then(|| common::Money { currency_code: currency_of(draft, &refund), minor }),
            refund: Some(refund),
            ..SaleRefundJudged::default()
        },
        Err(Reject { reason, message, .. }) => {
            let (reason, refund) = (reason.code().to_owned(), Some(refund));
            SaleRefundJudged { refund, reason, message, ..SaleRefundJudged::default() }
        }
    };
    draft.say(Fact::SaleRefundJudged(fact));
}

fn currency_of(draft: &Draft<'_>, refund: &SaleRefund) -> String {
    let sale_id = OrderId::new(&refund.sale_id).ok();
    match sale_id.and_then(|id| draft.document(DocumentKind::Sale, &id)) {
        Some(Document::Sale(sale)) => sale.currency_code,
        _ => String::new(),
    }
}

fn judged(draft: &mut Draft<'_>, refund: &SaleRefund) -> Result<(i64, i64), Reject> {
    let sale_id = OrderId::new(&refund.sale_id)?;
    let known = match draft.document(DocumentKind::Sale, &sale_id) {
        Some(Document::Sale(sale)) if sale.is_known() => Some(sale),
        _ => None,
    };
    let Some(mut sale) = known else {
        let message = format!(
            "node {} has no sale {sale_id}, or knows too little of it: check the number and the store on the receipt",
            draft.node()
        );
        return Err(Reject::new(Reason::UnknownSale, message));
    };
    if sale.voided {
        return Err(Reject::new(Reason::SaleIsVoided, format!("sale {sale_id} is voided: its goods never left")));
    }
    if sale.is_of_marketplace() && refund.step() == SaleRefundStep::Asked {
        let message = format!("{sale_id} was bought from a marketplace: the customer returns it there");
        return Err(Reject::new(Reason::UnknownSale, message));
    }
    let outcome = sale.take_step(refund)?;
    draft.put_document(DocumentKind::Sale, &sale_id, Document::Sale(sale));
    Ok(outcome)
}
