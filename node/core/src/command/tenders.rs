//! Rules of tenders: an exchange's credit is spent once, and a refund goes back the way that the money came, or onto a gift card.
//!
//! Must not know: balances of gift cards; the desk holds their amounts before a sale gets here.

use stockmesh_proto::convert::money_text;
use stockmesh_proto::feed::v1::{RefundDetails, SoldAtCounter, TenderKind, TenderPart};
use stockmesh_proto::till::{sum_minor, sum_of_kind, summary, whole};
use stockmesh_types::{Money, OrderId, Reason, Reject};

use crate::documents::tenders::{add, excess_minor, filled, is_same};
use crate::documents::{CounterRefund, Document, DocumentKind};
use crate::draft::Draft;

/// Checks that the returns which a sale names have that much credit left.
pub(super) fn check_credit(draft: &Draft<'_>, sale: &SoldAtCounter) -> Result<(), Reject> {
    let Some(details) = &sale.details else { return Ok(()) };
    for (n, part) in details.tenders.iter().enumerate().filter(|(_, part)| part.kind() == TenderKind::Exchange) {
        let left_minor = match draft.document(DocumentKind::ExchangeCredit, &OrderId::new(&part.return_id)?) {
            Some(Document::ExchangeCredit(credit)) if credit.currency_code == sale.currency_code => credit.minor.max(0),
            _ => 0,
        };
        let asked_minor = sum_minor(details.tenders.iter().filter(|other| other.return_id == part.return_id));
        if asked_minor > left_minor {
            let [left, asked] = [left_minor, asked_minor].map(|minor| money_text(minor, &sale.currency_code));
            let message =
                format!("return {} has {left} of exchange credit left, and the sale takes {asked}", part.return_id);
            return Err(
                Reject::new(Reason::ExchangeCreditShort, message).field(format!("details.tenders[{n}].amount_minor"))
            );
        }
    }
    Ok(())
}

/// Replaces the tenders that a refund asks for with those that pay `amount`.
pub(super) fn spread(draft: &Draft<'_>, refund: &mut CounterRefund, amount: Money) -> Result<(), Reject> {
    let sale_id = OrderId::new(&refund.sale_id).ok().filter(|_| refund.sale_node == draft.node().as_str());
    let received = match sale_id.and_then(|id| draft.document(DocumentKind::Sale, &id)) {
        Some(Document::Sale(sale)) if sale.details.is_some() => Some(sale.refundable),
        _ => None,
    };
    let Some(asked) = refund.details.take() else {
        // A request with one tender may swap cash and card, but must not turn a gift card into either.
        let is_money = |part: &TenderPart| matches!(part.kind(), TenderKind::Cash | TenderKind::Card);
        return match received.filter(|received| !received.iter().all(is_money)) {
            Some(received) => check_received(&whole(refund.tender(), amount.minor), &received, amount),
            None => Ok(()),
        };
    };
    let tenders = fill(&asked.tenders, received.as_deref().unwrap_or_default(), amount)?;
    if let Some(received) = received {
        if asked.override_by.is_empty() {
            check_received(&tenders, &received, amount)?;
        }
        // No manager can make a provider pay back more than it took.
        let at_readers: Vec<_> = tenders.iter().filter(|part| !part.reference.is_empty()).cloned().collect();
        if excess_minor(&at_readers, &received) > 0 {
            let message = "that card did not pay so much of this sale, or has got it back already";
            return Err(Reject::new(Reason::RefundTenderDiffers, message).field("details.tenders"));
        }
    }
    refund.set_tender(summary(&tenders));
    refund.details = Some(RefundDetails { tenders, ..asked });
    Ok(())
}

fn fill(asked: &[TenderPart], received: &[TenderPart], amount: Money) -> Result<Vec<TenderPart>, Reject> {
    let mut tenders = filled(asked, received, amount.minor);
    let mut left_minor = amount.minor - sum_minor(&tenders);
    for part in received.iter().filter(|part| part.kind() != TenderKind::Exchange) {
        let given_minor = sum_minor(tenders.iter().filter(|given| is_same(given, part)));
        let minor = (part.amount_minor - given_minor).min(left_minor).max(0);
        add(&mut tenders, part, minor);
        left_minor -= minor;
    }
    if left_minor > 0 {
        let left = money_text(left_minor, amount.currency.code());
        let message = format!("no tender of the sale is known for {left} of the refund: name one");
        return Err(Reject::new(Reason::TendersDiffer, message).field("details.tenders"));
    }
    Ok(tenders)
}

fn check_received(tenders: &[TenderPart], received: &[TenderPart], amount: Money) -> Result<(), Reject> {
    for (kind, how) in [(TenderKind::Cash, "in cash"), (TenderKind::Card, "by card")] {
        let left_minor = sum_of_kind(received, kind).max(0);
        if sum_of_kind(tenders, kind) > left_minor {
            let message = format!(
                "at most {} of this sale can go back {how}: refund the rest as it was paid or as store credit, or ask a manager",
                money_text(left_minor, amount.currency.code())
            );
            return Err(Reject::new(Reason::RefundTenderDiffers, message).field("details.tenders"));
        }
    }
    Ok(())
}
