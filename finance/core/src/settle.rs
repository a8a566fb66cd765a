//! Matches the lines of a payout against the open amounts of orders, and finds the differences. Pure, so a dry run gives the same result as the
//! import.
//!
//! Must not know: entries, records, the source of balances.

use std::collections::BTreeMap;

use crate::accounts::Role;
use crate::post::readers::AT_TILL;
use crate::records::{
    Exception, Mismatch, OfficeRecord, Payout, PayoutItem, PayoutKind, order_payments_key, payment_reference_key,
};
use crate::settings::FeeTerms;

/// Settlement of a payout line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settled {
    /// Amount cleared, minor units with the line's sign.
    pub cleared_minor: i64,
    /// Amount not cleared, likewise.
    pub difference_minor: i64,
    /// Fee as agreed, minor units.
    pub fee_minor: i64,
    /// Fee above the agreed fee; negative: below it.
    pub fee_difference_minor: i64,
}

/// Open-item account that a kind of line clears; none: it clears no order.
#[must_use]
pub fn clears(kind: PayoutKind) -> Option<Role> {
    match kind {
        PayoutKind::Sale => Some(Role::PspClearing),
        PayoutKind::Refund => Some(Role::RefundsPayable),
        PayoutKind::Fee
        | PayoutKind::Chargeback
        | PayoutKind::ChargebackReversed
        | PayoutKind::ReserveHeld
        | PayoutKind::ReserveReleased
        | PayoutKind::Other => None,
    }
}

/// The fee that was agreed on an amount.
fn agreed_fee(terms: &FeeTerms, amount_minor: i64) -> i64 {
    // Rounded half up, as providers do; the terms bound it far below 64 bits.
    let part = (i128::from(amount_minor) * i128::from(terms.fee_ppm) + 500_000).div_euclid(1_000_000);
    i64::try_from(part).unwrap_or(i64::MAX).saturating_add(terms.fee_fixed_minor)
}

/// Finds the payout lines whose orders' payments a desk tracks. The provider's reference takes precedence over the order that a line names.
///
/// # Errors
/// Errors of `record`, which reads a record of the office.
pub fn find_payments<E>(
    payout: &mut Payout,
    mut record: impl FnMut(&str) -> Result<Option<OfficeRecord>, E>,
) -> Result<(), E> {
    let Payout { provider, entity, currency, lines, .. } = payout;
    for line in lines.iter_mut().filter(|line| !line.order_id.is_empty()) {
        for holder in [provider.as_str(), AT_TILL].into_iter().filter(|_| !line.reference.is_empty()) {
            if let Some(OfficeRecord::PaymentReference(known)) =
                record(&payment_reference_key(holder, &line.reference))?
            {
                line.order_id = known.order_id;
                break;
            }
        }
        let payments = record(&order_payments_key(&line.order_id))?;
        line.at_desk = matches!(payments, Some(OfficeRecord::OrderPayments(of)) if of.are_paid_to(entity, *currency));
    }
    Ok(())
}

/// Matches lines. `open` returns the open amount of an order on an account: debits less credits, minor units.
///
/// # Errors
/// Errors of `open`.
pub fn settle<E>(
    lines: &[PayoutItem],
    terms: Option<&FeeTerms>,
    mut open: impl FnMut(Role, &str) -> Result<i64, E>,
) -> Result<(Vec<Settled>, Vec<Exception>), E> {
    let mut left: BTreeMap<(Role, &str), i64> = BTreeMap::new();
    let (mut settled, mut exceptions) = (Vec::with_capacity(lines.len()), Vec::new());
    for (line, number) in lines.iter().zip(1_u32..) {
        let mut exception = |reason, amount_minor, detail| {
            exceptions.push(Exception { line: number, reason, amount_minor, detail, resolution: None });
        };
        let PayoutItem { kind, order_id, amount_minor, fee_minor, reference, at_desk } = line;
        let cleared_minor = match clears(*kind).filter(|_| !at_desk) {
            None if *kind == PayoutKind::Other => {
                exception(
                    Mismatch::NotClassified,
                    *amount_minor,
                    format!("{reference} is for no order: choose its account"),
                );
                0
            }
            None => *amount_minor,
            Some(role) => {
                let key = (role, order_id.as_str());
                if let std::collections::btree_map::Entry::Vacant(vacant) = left.entry(key) {
                    vacant.insert(open(role, order_id)?);
                }
                let open_minor = left.get(&key).copied().unwrap_or(0);
                // A sale clears what is owed to us, a refund what we owe.
                let cleared = if *amount_minor > 0 {
                    (*amount_minor).min(open_minor.max(0))
                } else {
                    (*amount_minor).max(open_minor.min(0))
                };
                left.insert(key, open_minor - cleared);
                if cleared != *amount_minor {
                    let reason = if open_minor == 0 { Mismatch::NothingOpen } else { Mismatch::MoreThanOpen };
                    let detail =
                        format!("{amount_minor} minor units for order {order_id}, of which {open_minor} are open");
                    exception(reason, amount_minor - cleared, detail);
                }
                cleared
            }
        };
        let agreed = match terms.filter(|_| *kind == PayoutKind::Sale) {
            Some(terms) => agreed_fee(terms, *amount_minor),
            None => *fee_minor,
        };
        if agreed != *fee_minor {
            let detail = format!("a fee of {fee_minor} minor units for order {order_id}, and {agreed} are agreed");
            exception(Mismatch::FeeDiffers, fee_minor - agreed, detail);
        }
        settled.push(Settled {
            cleared_minor,
            difference_minor: amount_minor - cleared_minor,
            fee_minor: agreed,
            fee_difference_minor: fee_minor - agreed,
        });
    }
    Ok((settled, exceptions))
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::*;

    fn item(kind: PayoutKind, order: &str, amount_minor: i64, fee_minor: i64) -> PayoutItem {
        PayoutItem { kind, order_id: order.into(), amount_minor, fee_minor, reference: String::new(), at_desk: false }
    }

    #[test]
    fn each_order_is_cleared_once() {
        let open = |role, order: &str| -> Result<i64, Infallible> {
            Ok(match (role, order) {
                (Role::PspClearing, "A") => 1_000,
                (Role::RefundsPayable, "A") => -300,
                _ => 0,
            })
        };
        // 1.4 % and 20: of 600 it is 8.4 + 20 = 28, of 400 5.6 + 20 = 26.
        let terms = FeeTerms { fee_ppm: 14_000, fee_fixed_minor: 20 };
        let lines = [
            item(PayoutKind::Sale, "A", 600, 28),
            item(PayoutKind::Sale, "A", 400, 27),
            item(PayoutKind::Sale, "A", 400, 26),
            item(PayoutKind::Refund, "A", -310, 0),
            item(PayoutKind::Sale, "B", 5, 20),
            item(PayoutKind::Fee, "", -99, 0),
        ];
        let (settled, exceptions) = settle(&lines, Some(&terms), open).unwrap();
        let cleared: Vec<_> = settled.iter().map(|one| (one.cleared_minor, one.difference_minor)).collect();
        assert_eq!(cleared, [(600, 0), (400, 0), (0, 400), (-300, -10), (0, 5), (-99, 0)]);
        let found: Vec<_> = exceptions.iter().map(|one| (one.line, one.reason, one.amount_minor)).collect();
        let expected = [
            (2, Mismatch::FeeDiffers, 1),
            (3, Mismatch::NothingOpen, 400),
            (4, Mismatch::MoreThanOpen, -10),
            (5, Mismatch::NothingOpen, 5),
        ];
        assert_eq!(found, expected);
    }
}
