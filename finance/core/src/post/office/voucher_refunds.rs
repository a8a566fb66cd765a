//! Vouchers that change the refund of an order. The coordinator commits a corresponding refund for each, so that every
//! service counts the voucher once.
//!
//! A price reduction becomes a refund without a return. If the voucher names a charge, the refund applies to that charge. Otherwise it applies first
//! to the order's goods, then to its charges. A refund for returned goods can be paid by an exchange or a gift card instead of money, for whole units
//! only.
//!
//! Must not know: postings.

use std::collections::BTreeMap;

use stockmesh_types::SoldLine;

use crate::records::{Voucher, VoucherItem, VoucherRefund, VoucherTender, order_key};
use crate::settings::practice;
use crate::tables::{Read, Sales};
use crate::vouchers::VoucherKind;

/// A line of an order, or a charge.
type Place = (u32, u32);

/// A part of a voucher, on a line of its order, or on a charge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Part {
    place: Place,
    /// 0 with a charge.
    units: i64,
    /// 0: the whole refund of the units.
    amount_minor: i64,
}

/// Whether a voucher line pays refunds that are due; `None`: the line changes no refund.
fn pays_refunds(item: &VoucherItem) -> Option<bool> {
    match item.kind {
        VoucherKind::PriceAdjusted => Some(false),
        VoucherKind::RefundExchanged => Some(true),
        VoucherKind::GiftCardSold if item.tender == Some(VoucherTender::Refund) => Some(true),
        _ => None,
    }
}

/// Spreads a price reduction over goods that the customer has, up to their remaining price.
fn lowered(lines: &mut [(Place, SoldLine)], charge: u32, mut left_minor: i64) -> Vec<Part> {
    let mut parts = Vec::new();
    for (place, sold) in lines.iter_mut().filter(|(place, _)| charge == 0 || place.1 == charge) {
        let units = sold.shipped - sold.returned.min(sold.shipped);
        let most = sold.allowable(units);
        let amount_minor = left_minor.min(most.owed_minor());
        if units > 0 && amount_minor > 0 {
            sold.allowed = sold.allowed.plus(&most.portion(amount_minor));
            left_minor -= amount_minor;
            parts.push(Part { place: *place, units: if place.1 > 0 { 0 } else { units }, amount_minor });
        }
    }
    parts
}

/// Returned units whose refund an amount pays in full.
fn paid(lines: &mut [(Place, SoldLine)], mut left_minor: i64) -> Vec<Part> {
    let mut parts = Vec::new();
    for (place, sold) in lines {
        let before = sold.refunded;
        while sold.refunded < sold.returned.min(sold.shipped) {
            let due = sold.refund_of(1);
            if due.owed_minor() <= 0 || due.owed_minor() > left_minor {
                break;
            }
            left_minor -= due.owed_minor();
            (sold.given, sold.refunded) = (sold.given.plus(&due), sold.refunded + 1);
        }
        if sold.refunded > before {
            parts.push(Part { place: *place, units: sold.refunded - before, amount_minor: 0 });
        }
    }
    parts
}

/// Takes a voucher's refund off its charge at once, so that no second voucher gives the same money before the coordinator has counted the first.
pub(super) fn note_uncounted<B: Sales>(books: &mut B, refund: &VoucherRefund) -> Read<(), B> {
    let key = order_key(&refund.order_id);
    if refund.charge > 0
        && books.settings().practice >= practice::REFUNDS_COUNT_ONCE
        && let Some(mut sale) = books.sale(&key)?
        && let Some(charge) = sale.charges.iter_mut().find(|charge| charge.charge == refund.charge)
    {
        charge.uncounted_minor += refund.amount_minor;
        books.put_sale(key, sale);
    }
    Ok(())
}

/// Refunds that mirror a voucher, computed from the current lines of its orders.
pub(super) fn refunds_of<B: Sales>(books: &mut B, voucher: &Voucher) -> Read<Vec<VoucherRefund>, B> {
    let mut refunds = Vec::new();
    if books.settings().practice < practice::REFUNDS_BY_ACCOUNT {
        return Ok(refunds);
    }
    let mut orders: BTreeMap<&str, Vec<(Place, SoldLine)>> = BTreeMap::new();
    for (item, number) in voucher.lines.iter().zip(1..) {
        let Some(settled) = pays_refunds(item) else { continue };
        let order_id = item.order_id.as_str();
        if !orders.contains_key(order_id) {
            let key = order_key(order_id);
            let mut lines = Vec::new();
            if let Some(sale) = books.sale(&key)? {
                for line in sale.lines {
                    lines.extend(books.sale_line(&key, line)?.map(|known| ((line, 0), known.account())));
                }
                // Goods come first where the voucher names no charge.
                lines.extend(sale.charges.iter().map(|charge| ((0, charge.charge), charge.account_with_vouchers())));
            }
            orders.insert(order_id, lines);
        }
        let Some(lines) = orders.get_mut(order_id) else { continue };
        let parts =
            if settled { paid(lines, item.amount_minor) } else { lowered(lines, item.charge, item.amount_minor) };
        refunds.extend(parts.into_iter().map(|Part { place: (line, charge), units, amount_minor }| VoucherRefund {
            // Ids of vouchers are as long as those of refunds: their place in the office's feed is short.
            refund_id: if charge > 0 {
                format!("voucher-{}-{number}-charge-{charge}", voucher.seq)
            } else {
                format!("voucher-{}-{number}-{line}", voucher.seq)
            },
            voucher_id: voucher.voucher_id.clone(),
            seq: voucher.seq,
            order_id: order_id.to_owned(),
            line,
            charge,
            units,
            amount_minor,
            settled,
            counted: false,
        }));
    }
    Ok(refunds)
}

#[cfg(test)]
mod tests {
    use stockmesh_types::Charge;

    use super::*;

    /// Units for 12.00 each.
    fn line(shipped: i64, returned: i64) -> SoldLine {
        let charge = Charge { sales_minor: 1_200 * shipped, ..Charge::default() };
        SoldLine { charge, ordered: shipped, shipped, returned, ..SoldLine::default() }
    }

    #[test]
    fn a_lowered_price_goes_as_far_as_prices_go() {
        let part = |line, units, amount_minor| Part { place: (line, 0), units, amount_minor };
        let delivery = |amount_minor| Part { place: (0, 1), units: 0, amount_minor };
        let mut lines = [((1, 0), line(1, 0)), ((2, 0), line(2, 2)), ((3, 0), line(2, 1)), ((0, 1), line(1, 0))];
        assert_eq!(lowered(&mut lines, 0, 1_500), [part(1, 1, 1_200), part(3, 1, 300)], "line 2 is back");
        // The voucher names delivery.
        assert_eq!(lowered(&mut lines, 1, 200), [delivery(200)]);
        assert_eq!(lowered(&mut lines, 0, 5_000), [part(3, 1, 900), delivery(1_000)]);
    }

    #[test]
    fn refunds_are_paid_unit_by_unit() {
        let mut lines = [((1, 0), line(3, 2)), ((2, 0), line(1, 1)), ((0, 1), line(1, 0))];
        // 30.00 pay two units of 12.00, and nothing of the third.
        let parts = paid(&mut lines, 3_000);
        assert_eq!(parts, [Part { place: (1, 0), units: 2, amount_minor: 0 }]);
        assert_eq!(paid(&mut lines, 1_200), [Part { place: (2, 0), units: 1, amount_minor: 0 }]);
        assert!(paid(&mut lines, 9_999).is_empty());
    }
}
