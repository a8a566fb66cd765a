//! Receivables and payables by due date. A negative amount, such as a credit note, is never due.
//!
//! Must not know: gRPC, where the books are stored.

use std::collections::BTreeMap;

use stockmesh_proto::finance::v1::{DueAmount, DueTotals, SupplierBalance};
use stockmesh_types::BusinessDate;

use crate::receivables::Balance;
use crate::store::{BooksOf, UnpaidInvoice};

/// An amount is due soon up to this many days ahead.
const SOON_DAYS: i64 = 7;

/// A range of due dates; none: open at that end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct DueRange {
    pub from: Option<BusinessDate>,
    pub to: Option<BusinessDate>,
}

impl DueRange {
    pub(crate) fn contains(self, due: BusinessDate, amount_minor: i64) -> bool {
        if amount_minor < 0 {
            return self.to.is_none();
        }
        self.from.is_none_or(|from| from <= due) && self.to.is_none_or(|to| due <= to)
    }
}

/// Adds up open amounts by entity and currency: overdue, due soon and due later.
pub(crate) fn totals(
    amounts: impl IntoIterator<Item = (BooksOf, BusinessDate, i64)>,
    as_of: BusinessDate,
) -> Vec<DueTotals> {
    let mut all: BTreeMap<BooksOf, [DueAmount; 3]> = BTreeMap::new();
    for (books, due, amount_minor) in amounts {
        let [overdue, soon, later] = all.entry(books).or_default();
        let sum = match due.days() - as_of.days() {
            _ if amount_minor < 0 => later,
            ..0 => overdue,
            0..=SOON_DAYS => soon,
            _ => later,
        };
        sum.count += 1;
        sum.amount_minor += amount_minor;
    }
    let row = |((entity, currency_code), sums): (BooksOf, [DueAmount; 3])| {
        let open_minor = sums.iter().map(|sum| sum.amount_minor).sum();
        let [overdue, due_soon, due_later] = sums.map(Some);
        DueTotals { entity, currency_code, overdue, due_soon, due_later, open_minor }
    };
    all.into_iter().map(row).collect()
}

/// Debts to each supplier by age, in the buckets of receivables.
pub(crate) fn supplier_balances(invoices: Vec<UnpaidInvoice>, as_of: BusinessDate) -> Vec<SupplierBalance> {
    let mut all: BTreeMap<(String, String, String), (Balance, i64)> = BTreeMap::new();
    for UnpaidInvoice { entity, currency, supplier, due, is_blocked, amount_minor } in invoices {
        let (balance, blocked_minor) = all.entry((entity, currency, supplier)).or_default();
        if is_blocked {
            *blocked_minor += amount_minor;
        } else {
            balance.add(as_of.days() - due.days(), amount_minor);
        }
    }
    let mut rows = Vec::with_capacity(all.len());
    for ((entity, currency_code, supplier), (balance, blocked_minor)) in all {
        let [days_1_30_minor, days_31_60_minor, days_61_90_minor, days_over_90_minor] = balance.overdue_minor;
        rows.push(SupplierBalance {
            entity,
            supplier,
            currency_code,
            open_minor: balance.open_minor,
            current_minor: balance.current_minor,
            days_1_30_minor,
            days_31_60_minor,
            days_61_90_minor,
            days_over_90_minor,
            blocked_minor,
        });
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_total_is_the_sum_of_its_range_and_currencies_stay_apart() {
        let day = |ahead: i64| BusinessDate::from_days(20_000 + ahead);
        let amounts = [(-1, 1), (0, 2), (7, 4), (8, 8), (-40, -16)].map(|(ahead, minor)| (day(ahead), minor));
        let of = |currency: &str, (due, minor): (BusinessDate, i64)| -> (BooksOf, BusinessDate, i64) {
            (("uk".to_owned(), currency.to_owned()), due, minor)
        };
        let all = amounts.into_iter().map(|amount| of("GBP", amount)).chain([of("USD", (day(-1), 99))]);
        let found = totals(all, day(0));
        assert_eq!(found.iter().map(|one| one.open_minor).collect::<Vec<_>>(), [-1, 99]);
        for (total, from, to, count, amount_minor) in [
            (&found[0].overdue, None, Some(day(-1)), 1, 1),
            (&found[0].due_soon, Some(day(0)), Some(day(7)), 2, 6),
            (&found[0].due_later, Some(day(8)), None, 2, -8),
        ] {
            assert_eq!(*total, Some(DueAmount { count, amount_minor }));
            let range = DueRange { from, to };
            let listed = amounts.iter().filter(|(due, minor)| range.contains(*due, *minor));
            assert_eq!(listed.map(|(_, minor)| minor).sum::<i64>(), amount_minor);
        }
    }
}
