//! Voucher lines that take something back on a customer's account: returned payments, write-offs, their reversals, and claims of VAT relief.
//!
//! Must not know: the other lines of a voucher.

use std::collections::BTreeMap;

use stockmesh_proto::finance::v1::AccountLineKind::{Applied, Payment};
use stockmesh_types::{Money, Reason, Reject};

use crate::accounts::{Role, UNAPPLIED_CASH, chart_line};
use crate::journal::Stamp;
use crate::open_items::OfOrder;
use crate::post::bad_debts::{RELIEF_COUNTRY, bad_debt, relieved, reversed, sum_of, written_off};
use crate::records::{Voucher, VoucherItem};
use crate::settings::practice::CUSTOMER_ACCOUNTS;
use crate::tables::{Customers, Ledger, Posted, Read, Sales};
use crate::vouchers::VoucherKind as Kind;

fn order_of<'a>(voucher: &'a Voucher, item: &'a VoucherItem) -> OfOrder<'a> {
    OfOrder { entity: &voucher.entity, currency: voucher.currency, order_id: &item.order_id }
}

/// Refuses to take back more than there is.
pub(super) fn check_customer_lines<B: Customers + Ledger>(books: &mut B, voucher: &Voucher) -> Posted<(), B> {
    let mut taken: BTreeMap<(&str, Kind), i64> = BTreeMap::new();
    for (n, item) in voucher.lines.iter().enumerate() {
        let (of, order) = (order_of(voucher, item), item.order_id.as_str());
        let before = |kind| taken.get(&(order, kind)).copied().unwrap_or(0);
        let (most_minor, what) = match item.kind {
            Kind::PaymentReturned => {
                let receivables = chart_line(Role::AccountsReceivable).name;
                // A payment may bounce after a part of it was refunded. The order then owes that part too.
                let mut movements = books.movements(of, receivables)?;
                if !item.customer.is_empty() {
                    movements.extend(books.movements(OfOrder { order_id: &item.customer, ..of }, UNAPPLIED_CASH)?);
                }
                let refunded_minor: i64 =
                    movements.iter().filter(|one| one.is_refund()).map(|one| one.amount_minor).sum();
                (refunded_minor - sum_of(books, of, receivables, &[Payment, Applied])?, "was paid".to_owned())
            }
            Kind::WriteOffReversed => (bad_debt(books, of)?.amount_minor, "is written off".to_owned()),
            Kind::BadDebtRelieved => {
                let debt = bad_debt(books, of)?;
                let is_own = item.tax.as_ref().is_some_and(|tax| tax.jurisdiction == RELIEF_COUNTRY);
                // Either of these in the same voucher changes the claim.
                let stands = is_own && before(Kind::WriteOffReversed) == 0 && before(Kind::ReceivableWrittenOff) == 0;
                let early = debt.relief_from.filter(|from| *from > voucher.date);
                let until = early.map(|from| format!(" before {from}")).unwrap_or_default();
                (if stands { debt.claimable_minor(voucher.date) } else { 0 }, format!("of VAT can be reclaimed{until}"))
            }
            Kind::ReceivableWrittenOff => (i64::MAX, String::new()),
            _ => continue,
        };
        let left_minor = (most_minor - before(item.kind)).max(0);
        if item.amount_minor > left_minor {
            let left = Money { currency: voucher.currency, minor: left_minor };
            let reject = Reject::new(Reason::MoreThanOpen, format!("on order {order}, only {left} {what}"));
            return Err(reject.field(format!("voucher.lines[{n}].amount_minor")).into());
        }
        *taken.entry((order, item.kind)).or_default() += item.amount_minor;
    }
    Ok(())
}

/// Posts and records what follows from a line that was just posted.
pub(super) fn follow_customer_line<B: Customers + Ledger + Sales>(
    books: &mut B,
    voucher: &Voucher,
    item: &VoucherItem,
    stamp: &Stamp,
) -> Read<(), B> {
    let (of, minor) = (order_of(voucher, item), item.amount_minor);
    match item.kind {
        Kind::ReceivableWrittenOff if books.settings().practice >= CUSTOMER_ACCOUNTS => {
            return written_off(books, of, (minor, item.tax.as_ref()), stamp);
        }
        Kind::BadDebtRelieved => return relieved(books, of, minor),
        Kind::WriteOffReversed => reversed(books, of, minor, stamp)?,
        Kind::PaymentReturned => {}
        _ => return Ok(()),
    }
    // A refund that waits to be paid out is set off against the debt that is back.
    if books.order_bills(of.entity, of.currency, of.order_id)?.refunded {
        books.mark_refunded(of.entity, of.currency, of.order_id, stamp.posting);
    }
    Ok(())
}
