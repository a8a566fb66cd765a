//! Refunds that pay for another order: goods were exchanged, or sent again.

use stockmesh_proto::feed::v1::RefundCommitted;
use stockmesh_types::LegalEntity;

use super::paid::note_elsewhere;
use crate::accounts::{Role, chart_line};
use crate::journal::Stamp;
use crate::records::{OfferedCredit, Price, Sale, order_key};
use crate::rules::{Line, REFUND_OWED_TO_PAYER, REFUND_PAID_FOR};
use crate::tables::{Ledger, Read, Sales};
use crate::voucher_rules::{ORDER_EXCHANGED, REFUND_EXCHANGED};

/// A refund pays another order, as far as that one is open. The rest stays payable. Gives the amount.
pub(super) fn pay_other_order<B: Ledger + Sales>(
    books: &mut B,
    fact: &RefundCommitted,
    sale: &Sale,
    seller: &LegalEntity,
    stamp: &Stamp,
) -> Read<i64, B> {
    let paid = fact.pays_order_id.as_str();
    if paid.is_empty() {
        return Ok(0);
    }
    let Some(mut other) = books.sale(&order_key(paid))?.filter(|other| other.currency == sale.currency) else {
        return Ok(0);
    };
    let mut offer = OfferedCredit {
        refund_id: fact.refund_id.clone(),
        order_id: fact.order_id.clone(),
        channel: sale.channel.clone(),
        seller: seller.clone(),
        amount_minor: fact.amount.as_ref().map_or(0, |amount| amount.minor),
    };
    // Earlier releases did not keep the price.
    let has_price = other.money.placed_minor > 0;
    let by_price = has_price && other.money.at_desk.is_some();
    let open_minor = if by_price {
        // A card may have paid it before: the desk gives back the amount beyond its price.
        other.money.placed_minor - other.money.credit_minor
    } else {
        books.open_on(&other.entity, chart_line(Role::PspClearing).name, sale.currency, paid)?
    };
    let credit_minor = credit(books, &offer, (paid, &mut other), open_minor, stamp)?;
    offer.amount_minor -= credit_minor;
    if has_price && !by_price && offer.amount_minor > 0 && other.money.credit_minor < other.money.placed_minor {
        other.money.offered.push(offer);
    }
    books.put_sale(order_key(paid), other);
    Ok(credit_minor)
}

/// A desk tells of an order after a payout had cleared it. The desk has counted refunds up to the price all the same: so do the books now.
pub(in crate::post) fn take_offered<B: Ledger + Sales>(
    books: &mut B,
    order_id: &str,
    sale: &mut Sale,
    stamp: &Stamp,
) -> Read<(), B> {
    for offer in std::mem::take(&mut sale.money.offered) {
        let open_minor = sale.money.placed_minor - sale.money.credit_minor;
        let credit_minor = credit(books, &offer, (order_id, sale), open_minor, stamp)?;
        note_elsewhere(books, &order_key(&offer.order_id), credit_minor)?;
    }
    Ok(())
}

/// Posts the part of an offer that is open on the paid order. Gives that part.
fn credit<B: Ledger>(
    books: &mut B,
    offer: &OfferedCredit,
    (paid, other): (&str, &mut Sale),
    open_minor: i64,
    stamp: &Stamp,
) -> Read<i64, B> {
    let OfferedCredit { refund_id, order_id: refunded, channel, seller, amount_minor } = offer;
    let credit_minor = open_minor.min(*amount_minor).max(0);
    let price = Price { sales_minor: credit_minor, ..Price::default() };
    let line = |channel, order_id, counterparty| {
        let (settlement, price) = (Role::PspClearing, price.clone());
        Line { channel, order_id, counterparty: Some(counterparty), settlement, price, ..Line::new() }
    };
    let owed = line(channel.as_str(), refunded.as_str(), &other.entity);
    let paid_for = line(other.channel.as_str(), paid, seller);
    let about = format!("{refund_id}, order {refunded} for order {paid}");
    let (from, to) = if other.entity == *seller {
        (&REFUND_EXCHANGED, &ORDER_EXCHANGED)
    } else {
        (&REFUND_OWED_TO_PAYER, &REFUND_PAID_FOR)
    };
    books.enter(from, seller, other.currency, stamp, &about, &[owed])?;
    books.enter(to, &other.entity, other.currency, stamp, &about, &[paid_for])?;
    other.money.credit_minor += credit_minor;
    Ok(credit_minor)
}
