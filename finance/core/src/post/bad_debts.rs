//! Debts that are written off, and the relief of their VAT.
//!
//! The UK gives the VAT back once the debt is written off and six months overdue (VAT Act 1994, section 36). Whatever settles the debt later, a
//! payment or a credit note, reverses the write-off and repays that part's relief. Neither changes the value of sales, so both are adjustments
//! in the tax ledger.
//!
//! Must not know: vouchers, how a return sorts its lines.

use stockmesh_proto::finance::v1::AccountLineKind;
use stockmesh_types::{BusinessDate, Currency, LegalEntity, share};

use crate::accounts::{CREDIT_LOSS_ALLOWANCE, Role, chart_line};
use crate::journal::Stamp;
use crate::open_items::{OfOrder, line_kind};
use crate::period::{Period, months_after};
use crate::records::{BadDebt, Price, Tax, order_key};
use crate::rules::{Line, Rule};
use crate::tables::{Customers, Ledger, Read, Sales};
use crate::taxes::{TaxKind, tax_account};
use crate::voucher_rules::{BAD_DEBT_RELIEVED, RELIEF_REPAID, WRITE_OFF_REVERSED};

/// The one country whose relief is known here.
pub(super) const RELIEF_COUNTRY: &str = "GB";
const MONTHS_OVERDUE: i64 = 6;

/// The allowance for credit losses that write-offs can use up to a day, minor units.
pub(super) fn allowance_minor<B: Ledger>(
    books: &B,
    (entity, currency): (&LegalEntity, Currency),
    day: BusinessDate,
) -> Read<i64, B> {
    let at = |month| -> Read<i64, B> {
        let balances = books.balances_until(entity, month)?.into_iter();
        Ok(balances.filter(|one| one.0 == CREDIT_LOSS_ALLOWANCE && one.1 == currency).map(|one| -one.2).sum())
    };
    // A later month may have used it already.
    Ok(at(Period::of(day))?.min(at(Period::of(day).plus(1_200))?))
}

/// Sum of an order's postings of some kinds on an account, debits less credits.
pub(super) fn sum_of<B: Ledger>(books: &B, of: OfOrder<'_>, account: &str, kinds: &[AccountLineKind]) -> Read<i64, B> {
    let movements = books.movements(of, account)?.into_iter();
    Ok(movements.filter(|one| kinds.contains(&line_kind(&one.rule))).map(|one| one.amount_minor).sum())
}

pub(super) fn bad_debt<B: Customers>(books: &mut B, of: OfOrder<'_>) -> Read<BadDebt, B> {
    Ok(books.order_bills(of.entity, of.currency, of.order_id)?.bad_debt.unwrap_or_default())
}

fn keep<B: Customers>(books: &mut B, of: OfOrder<'_>, debt: BadDebt) -> Read<(), B> {
    let mut bills = books.order_bills(of.entity, of.currency, of.order_id)?;
    bills.bad_debt = (debt.amount_minor > 0).then_some(debt);
    books.put_order_bills(of.entity, of.currency, of.order_id, bills);
    Ok(())
}

/// The VAT in a part of an order's price, after all credits; `None`: the books have no sale of it.
fn vat_in<B: Ledger>(books: &B, of: OfOrder<'_>, minor: i64) -> Read<Option<i64>, B> {
    let (sales, mut price_minor) = ([AccountLineKind::Sale], 0);
    for role in [Role::AccountsReceivable, Role::RefundsPayable, Role::CouponReceivable] {
        price_minor += sum_of(books, of, chart_line(role).name, &sales)?;
    }
    let vat_minor = -sum_of(books, of, &tax_account(TaxKind::Supplies, RELIEF_COUNTRY), &sales)?;
    Ok((price_minor > 0).then(|| share(vat_minor.max(0), 0, minor.min(price_minor), price_minor)))
}

/// The day on which the last part of an order fell due. Payments settle the earlier parts first.
fn last_due<B: Customers + Ledger + Sales>(books: &mut B, of: OfOrder<'_>) -> Read<Option<BusinessDate>, B> {
    let invoices = books.order_bills(of.entity, of.currency, of.order_id)?.invoices;
    if let Some(due) = invoices.iter().map(|invoice| invoice.due).max() {
        return Ok(Some(due));
    }
    let customer = books.sale(&order_key(of.order_id))?.map(|sale| sale.customer).unwrap_or_default();
    let terms = books.customer(of.entity, &customer, of.currency)?.and_then(|known| known.terms);
    let days = terms.map_or(books.settings().receivables.payment_days, |terms| terms.payment_days);
    let movements = books.movements(of, chart_line(Role::AccountsReceivable).name)?.into_iter();
    let debts =
        movements.filter(|one| matches!(line_kind(&one.rule), AccountLineKind::Sale | AccountLineKind::Opening));
    let last = debts.filter(|one| one.amount_minor > 0).map(|one| one.date).max();
    Ok(last.map(|day| day.plus_days(i64::from(days))))
}

fn adjust_vat<B: Ledger>(books: &mut B, rule: &Rule, of: OfOrder<'_>, tax_minor: i64, stamp: &Stamp) -> Read<(), B> {
    let taxes = vec![Tax { jurisdiction: RELIEF_COUNTRY.to_owned(), tax_minor, ..Tax::default() }];
    let mut postings = Vec::new();
    Line { order_id: of.order_id, price: Price { taxes, ..Price::default() }, ..Line::new() }.post(rule, &mut postings);
    // It is the tax of no supply or purchase.
    postings.iter_mut().for_each(|posting| posting.jurisdiction.clear());
    let about = format!("{} order {}", rule.title, of.order_id);
    books.enter_postings(rule.name, of.entity, of.currency, stamp, about, postings)
}

/// Follows a posted write-off, and claims its relief if that is due. `stated` is the tax in a debt from before these books.
pub(super) fn written_off<B: Customers + Ledger + Sales>(
    books: &mut B,
    of: OfOrder<'_>,
    (minor, stated): (i64, Option<&Tax>),
    stamp: &Stamp,
) -> Read<(), B> {
    let mut debt = bad_debt(books, of)?;
    debt.amount_minor += minor;
    if books.settings().country_of(of.entity.as_str()) == Some(RELIEF_COUNTRY) {
        let stated_minor = stated.filter(|tax| tax.jurisdiction == RELIEF_COUNTRY).map_or(0, |tax| tax.tax_minor);
        let vat_minor = vat_in(books, of, debt.amount_minor)?.unwrap_or(debt.vat_minor + stated_minor);
        debt.vat_minor = vat_minor.max(debt.relieved_minor);
        debt.relief_from = last_due(books, of)?.filter(|_| vat_minor > 0).map(|due| months_after(due, MONTHS_OVERDUE));
    }
    let claimed_minor = debt.claimable_minor(stamp.posting);
    adjust_vat(books, &BAD_DEBT_RELIEVED, of, claimed_minor, stamp)?;
    keep(books, of, BadDebt { relieved_minor: debt.relieved_minor + claimed_minor, ..debt })
}

/// Follows a posted claim.
pub(super) fn relieved<B: Customers>(books: &mut B, of: OfOrder<'_>, minor: i64) -> Read<(), B> {
    let debt = bad_debt(books, of)?;
    keep(books, of, BadDebt { relieved_minor: debt.relieved_minor + minor, ..debt })
}

/// Follows the posted reversal of a part of a write-off, and repays that part's relief.
pub(super) fn reversed<B: Customers + Ledger>(
    books: &mut B,
    of: OfOrder<'_>,
    minor: i64,
    stamp: &Stamp,
) -> Read<(), B> {
    let BadDebt { amount_minor, vat_minor, relieved_minor, relief_from } = bad_debt(books, of)?;
    let part = |total| share(total, 0, minor.min(amount_minor), amount_minor.max(1));
    adjust_vat(books, &RELIEF_REPAID, of, part(relieved_minor), stamp)?;
    let [amount_minor, vat_minor, relieved_minor] =
        [amount_minor, vat_minor, relieved_minor].map(|all| all - part(all));
    keep(books, of, BadDebt { amount_minor, vat_minor, relieved_minor, relief_from })
}

/// Reverses a write-off as far as the order's credits exceed its open debt: nothing is refunded that was never paid.
pub(super) fn reverse_for_credits<B: Customers + Ledger>(books: &mut B, of: OfOrder<'_>, stamp: &Stamp) -> Read<(), B> {
    let written_off_minor = bad_debt(books, of)?.amount_minor;
    if written_off_minor == 0 {
        return Ok(());
    }
    let mut open = |role| books.open_on(of.entity, chart_line(role).name, of.currency, of.order_id);
    let minor = (-open(Role::AccountsReceivable)? - open(Role::RefundsPayable)?).clamp(0, written_off_minor);
    let line = Line { order_id: of.order_id, price: Price { sales_minor: minor, ..Price::default() }, ..Line::new() };
    books.enter(&WRITE_OFF_REVERSED, of.entity, of.currency, stamp, &format!("order {}", of.order_id), &[line])?;
    let debt = bad_debt(books, of)?;
    let amount_minor = debt.amount_minor - minor;
    // A credit has its own rate, so the relief is the VAT that is left, not a share of the earlier one.
    let Some(vat_minor) = vat_in(books, of, amount_minor)?.filter(|_| debt.relief_from.is_some()) else {
        return reversed(books, of, minor, stamp);
    };
    let relieved_minor = debt.relieved_minor.min(vat_minor);
    adjust_vat(books, &RELIEF_REPAID, of, debt.relieved_minor - relieved_minor, stamp)?;
    keep(books, of, BadDebt { amount_minor, vat_minor, relieved_minor, ..debt })
}
