//! Checks the tenders, gift cards and promotions of a till's requests.
//!
//! Must not know: the node's state, the numbers of cards; they are sealed by now.

use stockmesh_pricing::price::check_channel;
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, money_text, required, short_text, specified};
use stockmesh_proto::feed::v1::{LinePromotion, RefundDetails, SoldAtCounter, TenderKind, TenderPart};
use stockmesh_proto::node::v1::ReturnAtCounterRequest;
use stockmesh_proto::till::{sum_minor, summary, whole};
use stockmesh_types::{OrderId, PartyId, Reason, Reject};

/// Most tenders of a request, and most cards that it sells.
const MAX_PARTS: usize = 16;
const MAX_TEXT: usize = 200;

fn invalid(field: String, message: &str) -> Reject {
    Reject::new(Reason::InvalidValue, message).field(field)
}

/// The one tender of a request.
pub(super) fn tender(wire: i32) -> Result<Tender, Reject> {
    match specified(wire, "tender")? {
        Tender::Split => {
            Err(Reject::new(Reason::UnspecifiedEnum, "tender is cash or card: name others in details").field("tender"))
        }
        tender => Ok(tender),
    }
}

pub(super) fn check_counts(tenders: usize, gift_cards: usize) -> Result<(), Reject> {
    match [(tenders, "details.tenders"), (gift_cards, "details.gift_cards")]
        .into_iter()
        .find(|(count, _)| *count > MAX_PARTS)
    {
        Some((count, field)) => {
            Err(Reject::new(Reason::TooManyLines, format!("{field} has {count}, at most {MAX_PARTS}")).field(field))
        }
        None => Ok(()),
    }
}

fn check_amount(minor: i64, least: i64, field: String) -> Result<(), Reject> {
    if (least..=MAX_AMOUNT_MINOR).contains(&minor) {
        return Ok(());
    }
    let reason = if minor < least { Reason::AmountNegative } else { Reason::AmountTooLarge };
    Err(Reject::new(reason, format!("{field} is {minor}: give {least} to {MAX_AMOUNT_MINOR}")).field(field))
}

fn check_parts(parts: &[TenderPart], least_minor: i64, is_sale: bool) -> Result<(), Reject> {
    for (n, part) in parts.iter().enumerate() {
        let at = |field: &str| format!("details.tenders[{n}].{field}");
        let kind: TenderKind = specified(part.kind, &at("kind"))?;
        check_amount(part.amount_minor, least_minor, at("amount_minor"))?;
        let gives_change = is_sale
            && kind == TenderKind::Cash
            && (part.amount_minor..=MAX_AMOUNT_MINOR).contains(&part.tendered_minor);
        if part.tendered_minor != 0 && !gives_change {
            return Err(invalid(at("tendered_minor"), "only a sale's cash is tendered, and it covers its amount"));
        }
        if matches!(kind, TenderKind::GiftCard | TenderKind::StoreCredit) {
            required(&part.card, &at("card"))?;
        } else if part.card.is_some() {
            return Err(invalid(at("card"), "only a gift card or store credit has a number"));
        }
        short_text(&part.card_text, MAX_TEXT, &at("card_text"))?;
        if !part.reference.is_empty() {
            OrderId::check(&part.reference).map_err(|reject| reject.field(at("reference")))?;
            if kind != TenderKind::Card {
                return Err(invalid(at("reference"), "only a card has a provider's reference"));
            }
        }
        if is_sale && kind == TenderKind::Exchange {
            OrderId::new(&part.return_id).map_err(|reject| reject.field(at("return_id")))?;
        } else if !part.return_id.is_empty() {
            return Err(invalid(at("return_id"), "only an exchange's credit in a sale names a return"));
        }
    }
    Ok(())
}

fn check_sum(parts: &[TenderPart], total_minor: i64, currency_code: &str) -> Result<(), Reject> {
    if sum_minor(parts) == total_minor {
        return Ok(());
    }
    let [sum, total] = [sum_minor(parts), total_minor].map(|minor| money_text(minor, currency_code));
    Err(Reject::new(Reason::TendersDiffer, format!("the tenders add up to {sum}, and {total} is to pay"))
        .field("details.tenders"))
}

/// Checks a sale's details, and completes its tenders.
pub(super) fn complete_sale(sale: &mut SoldAtCounter) -> Result<(), Reject> {
    let total_minor = sale.total_minor();
    let Some(details) = &mut sale.details else { return tender(sale.tender).map(drop) };
    if !details.customer_id.is_empty() {
        PartyId::check(&details.customer_id).map_err(|reject| reject.field("details.customer_id"))?;
    }
    if !details.channel.is_empty() {
        check_channel(&details.channel).map_err(|reject| reject.field("details.channel"))?;
    }
    for (n, load) in details.gift_cards.iter().enumerate() {
        required(&load.card, &format!("details.gift_cards[{n}].card"))?;
        check_amount(load.amount_minor, 1, format!("details.gift_cards[{n}].amount_minor"))?;
    }
    if details.tenders.is_empty() && total_minor > 0 {
        details.tenders = whole(tender(sale.tender)?, total_minor);
    }
    check_parts(&details.tenders, 1, true)?;
    check_sum(&details.tenders, total_minor, &sale.currency_code)?;
    sale.tender = if details.gift_cards.is_empty() { summary(&details.tenders) } else { Tender::Split }.into();
    Ok(())
}

/// Checks the tenders of a return that pays a refund, and returns the one that stands for them.
pub(super) fn of_refund(request: &ReturnAtCounterRequest) -> Result<Tender, Reject> {
    let Some(RefundDetails { tenders, override_reason, override_by: _ }) = &request.details else {
        return tender(request.tender);
    };
    if request.tender != 0 && tenders.is_empty() {
        return Err(invalid("tender".to_owned(), "with details, name the tender there, or none for those of the sale"));
    }
    short_text(override_reason, MAX_TEXT, "details.override_reason")?;
    check_parts(tenders, i64::from(request.has_happened), false)?;
    if let Some(refund) = request.refund.as_ref().filter(|_| request.has_happened) {
        check_sum(tenders, refund.minor, &refund.currency_code)?;
    }
    Ok(if tenders.is_empty() { Tender::Split } else { summary(tenders) })
}

/// The promotions of the line `at`.
pub(super) fn promotions(given: &[LinePromotion], at: &str) -> Result<Vec<LinePromotion>, Reject> {
    for (n, LinePromotion { promotion_id, name, code, discount_minor }) in given.iter().enumerate() {
        for (text, field) in [(promotion_id, "promotion_id"), (name, "name"), (code, "code")] {
            short_text(text, MAX_TEXT, &format!("{at}.promotions[{n}].{field}"))?;
        }
        check_amount(*discount_minor, 0, format!("{at}.promotions[{n}].discount_minor"))?;
    }
    Ok(given.to_vec())
}
