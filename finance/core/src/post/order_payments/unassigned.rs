//! Refunds that somebody made at the payment provider, which names no goods. The price has fallen once the money is paid back (HMRC,
//! VATSC06635), so each lowers the sales and tax of all that the customer keeps, in proportion.
//! A later return or refund of goods reverses that, and posts its own amounts.
//!
//! Goods that have not shipped take such a refund first, as unpaid (`post/unpaid`).
//! Must not know: the kind of fact that changed the order.

use stockmesh_types::{Charge, LegalEntity, share};

use crate::accounts::Role;
use crate::journal::Stamp;
use crate::post::unpaid::unpaid_shipped_minor;
use crate::records::{ChargeState, Price, Sale, order_key};
use crate::rules::{Amount, Line, Rule, cr, dr, rules};
use crate::tables::{Ledger, Read, Sales, Stock};

rules! {
    UNASSIGNED_RULES;
    /// Money went back at the provider, and nobody has said for which goods.
    REFUND_UNASSIGNED "refund.unassigned/1" "Refunded at the payment provider:" [
        dr(Role::SalesAllowances, Amount::NetSales), dr(Role::TaxPayable, Amount::Taxes),
        cr(Role::PspClearing, Amount::Gross),
    ];
    /// Its goods are known now, or the amount has changed.
    UNASSIGNED_REVERSED "refund.unassigned-reversed/1" "Reversed refund at the payment provider:" [
        dr(Role::PspClearing, Amount::Gross),
        cr(Role::SalesAllowances, Amount::NetSales), cr(Role::TaxPayable, Amount::Taxes),
    ];
}

/// The shares of the amount that no grant, return or cancellation explains.
fn shares<B: Sales + Stock>(books: &mut B, order_id: &str, sale: &Sale) -> Read<Vec<(LegalEntity, Price)>, B> {
    let lines = books.sale_lines(&order_key(order_id), sale)?;
    let mut kept: Vec<(LegalEntity, &Price, Charge)> = Vec::new();
    for line in &lines {
        if let Some(first) = line.supplies.first() {
            let left = line.account().allowable((line.shipped - line.returned).max(0));
            kept.push((books.issue(&first.issue)?.seller().clone(), &line.price, left));
        }
    }
    for charge in &sale.charges {
        if let ChargeState::Earned(seller) = &charge.state {
            kept.push((seller.clone(), &charge.price, charge.account().allowable(1)));
        }
    }
    kept.retain(|(.., left)| left.owed_minor() > 0);
    let whole: i64 = kept.iter().map(|(.., left)| left.owed_minor()).sum();
    let ungranted_minor = sale.account(&lines).refunded_minor - sale.account_by_terms(&lines).refunded_minor;
    let minor = sale.money.at_provider_minor.min(ungranted_minor).min(unpaid_shipped_minor(sale, &lines));
    let (minor, mut from, mut all) = (minor.clamp(0, whole), 0, Vec::new());
    for (seller, price, left) in kept {
        let to = from + left.owed_minor();
        if let part @ 1.. = share(minor, from, to, whole) {
            all.push((seller, price.with(&left.portion(part))));
        }
        from = to;
    }
    Ok(all)
}

/// Replaces an order's shares, if they have changed.
pub(in crate::post) fn follow_unassigned<B: Ledger + Sales + Stock>(
    books: &mut B,
    order_id: &str,
    sale: &mut Sale,
    stamp: &Stamp,
) -> Read<(), B> {
    let now = if sale.money.at_provider_minor > 0 { shares(books, order_id, sale)? } else { Vec::new() };
    if now == sale.money.unassigned {
        return Ok(());
    }
    // A return may be dated before the shares that it reverses.
    let posting = sale.money.changed_on.map_or(stamp.posting, |day| day.max(stamp.posting));
    let (stamp, about) = (Stamp { posting, ..stamp.clone() }, format!("order {order_id}"));
    let changes: [(&Rule, _); 2] = [(&UNASSIGNED_REVERSED, &sale.money.unassigned), (&REFUND_UNASSIGNED, &now)];
    for (rule, parts) in changes {
        for of_seller in parts.chunk_by(|one, next| one.0 == next.0) {
            let line = |price: &Price| Line { channel: &sale.channel, order_id, price: price.clone(), ..Line::new() };
            let lines: Vec<Line<'_>> = of_seller.iter().map(|(_, price)| line(price)).collect();
            books.enter(rule, &of_seller[0].0, sale.currency, &stamp, &about, &lines)?;
        }
    }
    (sale.money.unassigned, sale.money.changed_on) = (now, Some(posting));
    books.put_sale(order_key(order_id), sale.clone());
    Ok(())
}
