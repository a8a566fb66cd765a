//! The money that is left in each tender of a sale, and the credit of exchanges.
//!
//! Both are derived from facts alone, like drawers, so a recovered node has the same amounts.
//! Must not know: limits, balances of gift cards.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{BoughtHere, CounterRefundPaid, SoldAtCounter, TenderKind, TenderPart};
use stockmesh_proto::till::{money_parts, sum_minor, sum_of_kind};
use stockmesh_types::OrderId;

use super::{Document, DocumentKind};

/// The part of a refund that stays at the node to pay for a sale.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct ExchangeCredit {
    /// Unspent amount, minor units; negative: a till reported the sale before its return.
    #[prost(sint64, tag = "1")]
    pub minor: i64,
    /// ISO 4217 code.
    #[prost(string, tag = "2")]
    pub currency_code: String,
    /// The only tender of the returned goods, as earlier releases stored it.
    #[prost(message, optional, tag = "3")]
    pub origin: Option<TenderPart>,
    /// The money of the returned goods' tenders that the credit stands for, from its first minor unit on. A refund of the new goods goes there.
    #[prost(message, repeated, tag = "4")]
    pub origins: Vec<TenderPart>,
}

/// Whether two parts are the same gift card, or else the same kind and the same payment at a reader.
pub(crate) fn is_same(one: &TenderPart, other: &TenderPart) -> bool {
    match (&one.card, &other.card) {
        (Some(one), Some(other)) => one.sealed == other.sealed,
        _ => (one.kind, &one.reference) == (other.kind, &other.reference),
    }
}

/// Adds an amount to the part of its tender.
pub(crate) fn add(parts: &mut Vec<TenderPart>, tender: &TenderPart, minor: i64) {
    match parts.iter_mut().find(|part| is_same(part, tender)) {
        Some(part) => part.amount_minor = part.amount_minor.saturating_add(minor),
        None if minor > 0 => parts.push(TenderPart {
            amount_minor: minor,
            tendered_minor: 0,
            return_id: String::new(),
            ..tender.clone()
        }),
        None => {}
    }
}

/// Takes a refund's part off the money that its tender has left. A card without a reference may be any card.
pub(crate) fn deduct(left: &mut [TenderPart], paid: &TenderPart) {
    let any_card = || left.iter().position(|part| part.kind() == TenderKind::Card && paid.kind == part.kind);
    if let Some(at) = left.iter().position(|part| is_same(part, paid)).or_else(any_card) {
        left[at].amount_minor = left[at].amount_minor.saturating_sub(paid.amount_minor);
    }
}

/// Moves up to `minor` out of some parts, in their order.
fn draw(from: &mut [TenderPart], mut minor: i64) -> Vec<TenderPart> {
    let mut drawn = Vec::new();
    for part in from {
        let here = part.amount_minor.min(minor).max(0);
        add(&mut drawn, part, here);
        (part.amount_minor, minor) = (part.amount_minor - here, minor - here);
    }
    drawn
}

/// The asked parts, in order, each with its share of `minor`. A card without a reference means the cards in `received`, as far as they reach.
pub(crate) fn filled(asked: &[TenderPart], received: &[TenderPart], mut minor: i64) -> Vec<TenderPart> {
    let mut cards: Vec<_> = received.iter().filter(|part| part.kind() == TenderKind::Card).cloned().collect();
    let mut tenders = Vec::new();
    for part in asked {
        let mut here = if part.amount_minor == 0 { minor } else { part.amount_minor.min(minor) };
        minor -= here;
        if part.kind() == TenderKind::Card && part.reference.is_empty() {
            for card in draw(&mut cards, here) {
                add(&mut tenders, &card, card.amount_minor);
                here -= card.amount_minor;
            }
        }
        add(&mut tenders, part, here);
    }
    tenders
}

/// The amount by which cash and card parts exceed the money that their tenders have left.
pub(crate) fn excess_minor(parts: &[TenderPart], left: &[TenderPart]) -> i64 {
    let room = |part: &TenderPart| sum_minor(left.iter().filter(|one| is_same(one, part))).max(0);
    money_parts(parts).iter().map(|part| (part.amount_minor - room(part)).max(0)).fold(0, i64::saturating_add)
}

/// One part for each tender: cards first, then gift cards, then cash, as for orders.
pub(crate) fn in_refund_order(parts: &[TenderPart]) -> Vec<TenderPart> {
    let mut merged = Vec::new();
    parts.iter().for_each(|part| add(&mut merged, part, part.amount_minor));
    merged.sort_by_key(|part| (part.kind() == TenderKind::Cash, part.kind));
    merged
}

type Changed = BTreeMap<(DocumentKind, OrderId), Document>;

/// The documents that facts change. `known` must already have the facts' sales.
pub(crate) fn moved<'f>(
    facts: impl Iterator<Item = &'f Fact>,
    known: impl Fn(DocumentKind, &OrderId) -> Option<Document>,
) -> Changed {
    let mut documents = Documents { known, changed: Changed::new() };
    for fact in facts {
        match fact {
            Fact::SoldAtCounter(sale) => documents.sold(sale, 1),
            Fact::SaleRecorded(recorded) => recorded.sale.iter().for_each(|sale| documents.sold(sale, 1)),
            Fact::SaleVoided(voided) => voided.sale.iter().for_each(|sale| documents.sold(sale, -1)),
            Fact::CounterRefundPaid(paid) => documents.refunded(paid),
            Fact::RefundPaidOffline(paid) if paid.tender() == Tender::Split => {
                documents.credit(&paid.refund_id, (&paid.currency_code, paid.amount_minor), Vec::new());
            }
            _ => {}
        }
    }
    documents.changed
}

struct Documents<F> {
    known: F,
    changed: Changed,
}

impl<F: Fn(DocumentKind, &OrderId) -> Option<Document>> Documents<F> {
    fn get(&self, kind: DocumentKind, id: &str) -> Option<Document> {
        let id = OrderId::new(id).ok()?;
        self.changed.get(&(kind, id.clone())).cloned().or_else(|| (self.known)(kind, &id))
    }

    fn put(&mut self, kind: DocumentKind, id: &str, document: Document) {
        self.changed.extend(OrderId::new(id).ok().map(|id| ((kind, id), document)));
    }

    /// Changes a return's credit. Returns the origins of an amount that is spent.
    fn credit(
        &mut self,
        return_id: &str,
        (currency_code, minor): (&str, i64),
        origins: Vec<TenderPart>,
    ) -> Vec<TenderPart> {
        let mut credit = match self.get(DocumentKind::ExchangeCredit, return_id) {
            Some(Document::ExchangeCredit(credit)) if credit.currency_code != currency_code => return Vec::new(),
            Some(Document::ExchangeCredit(credit)) => credit,
            _ => ExchangeCredit { minor: 0, currency_code: currency_code.to_owned(), origin: None, origins },
        };
        credit.minor = credit.minor.saturating_add(minor);
        // The credit is spent from its end, so a void gives the same origins back.
        let mut origins = credit.origins.clone();
        origins.extend(credit.origin.clone().map(|only| TenderPart { amount_minor: i64::MAX, ..only }));
        draw(&mut origins, credit.minor);
        let spent = draw(&mut origins, minor.saturating_neg());
        self.put(DocumentKind::ExchangeCredit, return_id, Document::ExchangeCredit(credit));
        spent
    }

    /// `sign` is -1 for a void.
    fn sold(&mut self, fact: &SoldAtCounter, sign: i64) {
        if fact.details.is_none() {
            return;
        }
        let mut received = Vec::new();
        for mut part in fact.tenders() {
            part.amount_minor *= sign;
            if part.kind() == TenderKind::Exchange {
                let origins = self.credit(&part.return_id, (&fact.currency_code, -part.amount_minor), Vec::new());
                part.amount_minor -= sum_minor(&origins);
                received.extend(origins);
            }
            received.push(part);
        }
        if let Some(Document::Sale(mut sale)) = self.get(DocumentKind::Sale, &fact.sale_id) {
            sale.refundable = in_refund_order(&received);
            self.put(DocumentKind::Sale, &fact.sale_id, Document::Sale(sale));
        }
    }

    fn refunded(&mut self, fact: &CounterRefundPaid) {
        let (tenders, mut origins) = (fact.tenders(), Vec::new());
        let minor = sum_of_kind(&tenders, TenderKind::Exchange);
        if fact.bought_here() == BoughtHere::Compared
            && let Some(Document::Sale(mut sale)) = self.get(DocumentKind::Sale, &fact.sale_id)
            && sale.details.is_some()
        {
            let paid_out = tenders.iter().filter(|part| part.kind() != TenderKind::Exchange);
            paid_out.for_each(|part| deduct(&mut sale.refundable, part));
            // The right to this money goes over to the new goods.
            origins = draw(&mut sale.refundable, minor);
            self.put(DocumentKind::Sale, &fact.sale_id, Document::Sale(sale));
        }
        if minor > 0 {
            self.credit(&fact.refund_id, (&fact.currency_code, minor), origins);
        }
    }
}
