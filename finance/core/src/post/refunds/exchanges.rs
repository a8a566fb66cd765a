//! Refunds that pay for another order, because goods were exchanged or a replacement was sent.

use stockmesh_proto::feed::v1::RefundCommitted;
use stockmesh_types::LegalEntity;

use crate::accounts::{Role, chart_line};
use crate::journal::Stamp;
use crate::post::unpaid::clearable;
use crate::records::{Price, Sale, order_key};
use crate::rules::{Line, REFUND_OWED_TO_PAYER, REFUND_PAID_FOR};
use crate::tables::{Ledger, Read, Sales};
use crate::voucher_rules::{ORDER_EXCHANGED, REFUND_EXCHANGED};

/// Applies a refund to another order, up to that order's price as the desk counts it. The rest stays payable. Returns the amount applied.
///
/// A card may have paid that order too: the customer is then owed the surplus on that order. So the books are the same whether the payout, the refund
/// or the desk's report arrives first.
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
    let open_minor = if other.money.placed_minor > 0 {
        other.money.placed_minor - other.money.credit_minor
    } else {
        // Earlier releases did not keep the price.
        clearable(books, &other.entity, chart_line(Role::PspClearing).name, sale.currency, paid)?
    };
    let credit_minor = open_minor.min(fact.amount.as_ref().map_or(0, |amount| amount.minor)).max(0);
    let price = Price { sales_minor: credit_minor, ..Price::default() };
    let line = |channel, order_id, counterparty| {
        let (settlement, price) = (Role::PspClearing, price.clone());
        Line { channel, order_id, counterparty: Some(counterparty), settlement, price, ..Line::new() }
    };
    let owed = line(sale.channel.as_str(), fact.order_id.as_str(), &other.entity);
    let paid_for = line(other.channel.as_str(), paid, seller);
    let about = format!("{}, order {} for order {paid}", fact.refund_id, fact.order_id);
    let (from, to) = if other.entity == *seller {
        (&REFUND_EXCHANGED, &ORDER_EXCHANGED)
    } else {
        (&REFUND_OWED_TO_PAYER, &REFUND_PAID_FOR)
    };
    books.enter(from, seller, other.currency, stamp, &about, &[owed])?;
    books.enter(to, &other.entity, other.currency, stamp, &about, &[paid_for])?;
    other.money.credit_minor += credit_minor;
    books.put_sale(order_key(paid), other);
    Ok(credit_minor)
}
