//! The account of an order: the amount to refund to the customer, and the open amount (what the customer owes or is owed). Coordinator, finance and
//! desk use the same rules.
//!
//! The units of a line are numbered. Shipments and returns count up from the first unit, and cancellations count down from the last. A returned unit
//! is refunded at its price, but never at more than remains unrefunded of the price of all shipped units. So an *allowance* (a refund for goods that
//! the customer keeps) lowers only the refund of the units that are returned last.
//!
//! All figures follow from totals of events. They do not depend on the order in which the events became known.
//!
//! A charge of an order (delivery, gift wrap) is treated as a line of one unit that ships with the first goods.
//!
//! Must not know: facts, records, who may give a refund.

use crate::split::{Charge, ChargedTax};

/// The accounting view of an order line, or of a charge of an order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SoldLine {
    /// Charge for all units.
    pub charge: Charge,
    /// Units ordered, 1 or more.
    pub ordered: i64,
    /// Units shipped.
    pub shipped: i64,
    /// Units that will not be supplied.
    pub cancelled: i64,
    /// Units returned.
    pub returned: i64,
    /// Returned units whose refund was committed.
    pub refunded: i64,
    /// Sum of these refunds: net amount and taxes, with taxes in the same order as the line's.
    pub given: Charge,
    /// Restocking fees withheld from the refunds of these units.
    pub fees: Charge,
    /// Refunds for goods that the customer keeps.
    pub allowed: Charge,
}

impl SoldLine {
    /// Shipped units that are known to be returned.
    fn back(&self) -> i64 {
        self.returned.min(self.shipped)
    }

    /// Returned units whose refund is not committed.
    fn pending(&self) -> i64 {
        (self.back() - self.refunded).max(0)
    }

    /// Credit for the units whose refund was committed.
    fn settled(&self) -> Charge {
        self.given.plus(&self.fees)
    }

    /// Price of the shipped units, less the amounts already credited.
    fn left(&self) -> Charge {
        let shipped = self.charge.part(0, self.shipped, self.ordered).net();
        shipped.less(&self.allowed).less(&self.settled())
    }

    /// Refund for the next `units` returned units: their price, capped at the amount still refundable.
    #[must_use]
    pub fn refund_of(&self, units: i64) -> Charge {
        let from = self.refunded.min(self.ordered);
        let own = self.charge.part(from, (from + units).min(self.ordered), self.ordered).net();
        let left = self.left();
        if own.owed_minor() <= left.owed_minor() {
            return own;
        }
        self.sound(left)
    }

    /// Keeps every part of an amount non-negative. In the last pennies of a line, taxes may be off by a minor unit.
    fn sound(&self, amount: Charge) -> Charge {
        let is_sound = amount.sales_minor >= 0 && amount.taxes.iter().all(|tax| tax.tax_minor >= 0);
        if is_sound { amount } else { self.charge.portion(amount.owed_minor().max(0)) }
    }

    /// Credit for all returned units, restocking fees included. An amount beyond the price of the shipped units has no tax.
    #[must_use]
    pub fn credited(&self) -> Charge {
        let own = self.charge.part(0, self.back(), self.ordered).net();
        let mut credit = self.settled();
        if self.refunded <= self.back() {
            credit = credit.plus(&self.refund_of(self.pending()));
        } else if own.owed_minor() < credit.owed_minor() {
            // The refund became known before the return.
            credit = own;
        }
        let most = self.charge.part(0, self.shipped, self.ordered).less(&self.allowed);
        let taxes = credit.taxes.iter().zip(&most.taxes).map(|(tax, most)| ChargedTax {
            taxable_minor: tax.taxable_minor.min(most.taxable_minor.max(0)),
            tax_minor: tax.tax_minor.min(most.tax_minor.max(0)),
        });
        let taxes: Vec<_> = taxes.collect();
        let tax_minor: i64 = taxes.iter().map(|tax| tax.tax_minor).sum();
        Charge { sales_minor: credit.owed_minor() - tax_minor, taxes, ..credit }
    }

    /// Maximum allowance for `units` that the customer keeps: their price, capped at the amount that remains after refunding the returned units.
    /// Taxes are in proportion to that remainder.
    #[must_use]
    pub fn allowable(&self, units: i64) -> Charge {
        let own_minor = self.charge.part(0, units, self.ordered).owed_minor();
        let left = self.sound(self.left().less(&self.refund_of(self.pending())));
        left.portion(own_minor.min(left.owed_minor()))
    }

    /// Amount that may still be refunded if all shipped units are returned, in minor units.
    #[must_use]
    pub fn refundable_minor(&self) -> i64 {
        self.refund_of((self.shipped - self.refunded).max(0)).owed_minor().max(0)
    }

    /// Price of cancelled units, minor units.
    #[must_use]
    pub fn cancelled_minor(&self) -> i64 {
        self.charge.part(self.ordered - self.cancelled, self.ordered, self.ordered).owed_minor()
    }
}

/// When an order is paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Terms {
    /// When the order is placed.
    Prepaid,
    /// When goods leave.
    OnShipment,
    /// By invoice.
    OnAccount,
}

/// Account of an order, minor units of its currency, taxes included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OrderAccount {
    /// Goods and charges, as ordered.
    pub charged_minor: i64,
    /// Part of the charged amount that will not be supplied.
    pub cancelled_minor: i64,
    /// Refunded for goods that the customer keeps, and for charges.
    pub allowed_minor: i64,
    /// Returned goods, valued at their refund.
    pub returned_minor: i64,
    /// Paid, according to the payment terms.
    pub received_minor: i64,
    /// Refunds that were committed.
    pub refunded_minor: i64,
}

impl OrderAccount {
    /// Adds up the lines and charges of an order. `refunded_minor` is the amount refunded for cancelled lines and charges.
    #[must_use]
    pub fn of<'a>(lines: impl IntoIterator<Item = &'a SoldLine>, terms: Terms, refunded_minor: i64) -> Self {
        let mut sum = Self { refunded_minor, ..Self::default() };
        for line in lines {
            let (given_minor, allowed_minor) = (line.given.owed_minor(), line.allowed.owed_minor());
            sum.charged_minor += line.charge.owed_minor();
            sum.cancelled_minor += line.cancelled_minor();
            sum.allowed_minor += allowed_minor;
            sum.returned_minor += given_minor + line.refund_of(line.pending()).owed_minor();
            sum.received_minor += match terms {
                Terms::Prepaid => line.charge.owed_minor(),
                Terms::OnShipment => line.charge.part(0, line.shipped, line.ordered).owed_minor(),
                Terms::OnAccount => 0,
            };
            sum.refunded_minor += given_minor + allowed_minor;
        }
        sum
    }

    /// Amount that the customer owes; negative when the customer is owed money.
    #[must_use]
    pub fn open_minor(&self) -> i64 {
        let credited = self.cancelled_minor + self.allowed_minor + self.returned_minor;
        self.charged_minor - credited - self.received_minor + self.refunded_minor
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A line of `ordered` units that cost `net_minor` in total, with 20 % VAT.
    fn line(ordered: i64, net_minor: i64) -> SoldLine {
        let taxes = vec![ChargedTax { taxable_minor: net_minor, tax_minor: net_minor / 5 }];
        let charge = Charge { sales_minor: net_minor, taxes, ..Charge::default() };
        SoldLine { charge, ordered, ..SoldLine::default() }
    }

    fn allow(line: &mut SoldLine, minor: i64) {
        line.allowed = line.allowed.plus(&line.allowable(1).portion(minor));
    }

    /// Refunds one returned unit, less a fee. Returns the amount.
    fn refund(line: &mut SoldLine, fee_minor: i64) -> i64 {
        let due = line.refund_of(1);
        let given = due.portion(due.owed_minor() - fee_minor);
        line.fees = line.fees.plus(&due.less(&given));
        line.given = line.given.plus(&given);
        line.refunded += 1;
        given.owed_minor()
    }

    /// A set of glasses for 72.00. 10.00 is refunded for a broken glass, and later the whole set is returned.
    #[test]
    fn what_was_given_back_before_is_not_refunded_again() {
        let mut set = SoldLine { shipped: 1, ..line(1, 6_000) };
        allow(&mut set, 1_000);
        assert_eq!((set.refundable_minor(), set.allowable(1).owed_minor()), (6_200, 6_200));
        let credit = set.refund_of(1);
        // 12.00 of VAT less 1.67.
        assert_eq!((credit.owed_minor(), credit.tax_minor()), (6_200, 1_033));
    }

    /// Six glasses at 12.00 each. 10.00 is refunded for a broken glass, which is returned last.
    #[test]
    fn the_units_that_the_customer_kept_come_back_last() {
        let mut glasses = SoldLine { shipped: 6, ..line(6, 6_000) };
        allow(&mut glasses, 1_000);
        glasses.returned = 6;
        let refunds: Vec<i64> = (0..6).map(|_| refund(&mut glasses, 0)).collect();
        assert_eq!(refunds, [1_200, 1_200, 1_200, 1_200, 1_200, 200]);
        // Three had left, and all of them came back. The three that left later are worth their price.
        let mut parted = SoldLine { shipped: 3, ..line(6, 6_000) };
        allow(&mut parted, 1_000);
        parted.returned = 3;
        let first: Vec<i64> = (0..3).map(|_| refund(&mut parted, 0)).collect();
        (parted.shipped, parted.returned) = (6, 6);
        let later: Vec<i64> = (0..3).map(|_| refund(&mut parted, 0)).collect();
        assert_eq!((first, later), (vec![1_200, 1_200, 200], vec![1_200; 3]));
    }

    /// The first of two glasses arrived broken: its 12.00 was refunded, and the customer keeps it. The second glass arrived later, and is returned
    /// alone.
    #[test]
    fn a_unit_that_comes_back_alone_is_worth_its_price() {
        let mut glasses = SoldLine { shipped: 1, ..line(2, 2_000) };
        allow(&mut glasses, 1_200);
        (glasses.shipped, glasses.returned) = (2, 1);
        assert_eq!((refund(&mut glasses, 0), glasses.refundable_minor()), (1_200, 0));
    }

    /// Two glasses at 12.00 each, with 10.00 refunded for the first. The second is returned with a fee of 5.00. That fee is not refunded with the
    /// first glass.
    #[test]
    fn a_fee_that_was_kept_stays_kept() {
        let mut glasses = SoldLine { shipped: 2, ..line(2, 2_000) };
        allow(&mut glasses, 1_000);
        glasses.returned = 2;
        assert_eq!((refund(&mut glasses, 500), refund(&mut glasses, 0)), (700, 200));
        assert_eq!((glasses.fees.owed_minor(), glasses.fees.tax_minor(), glasses.refundable_minor()), (500, 83, 0));
    }

    /// Three units for 10.00, less a discount and a coupon of 5.00 each. Rounding the parts makes one unit's price negative.
    #[test]
    fn nothing_goes_back_for_what_cost_nothing() {
        let taxes = vec![ChargedTax::default()];
        let charge = Charge { sales_minor: 1_000, discount_minor: 500, coupon_minor: 500, taxes, ..Charge::default() };
        for shipped in 1..=3 {
            let free = SoldLine { charge: charge.clone(), ordered: 3, shipped, ..SoldLine::default() };
            assert!(free.refund_of(1).owed_minor() <= 0 && free.allowable(1).owed_minor() <= 0, "{free:?}");
        }
    }

    /// Six glasses at 12.00 each: three shipped, 12.00 refunded for one of them, and the other three cancelled.
    #[test]
    fn no_more_is_refunded_than_was_charged_for_what_left() {
        let mut line = SoldLine { shipped: 3, returned: 3, cancelled: 3, ..line(6, 6_000) };
        line.allowed = line.charge.portion(1_200);
        assert_eq!((line.refund_of(3).owed_minor(), line.refundable_minor()), (2_400, 2_400));
    }

    /// Ten prepaid units for 12.00 each, of which three are cancelled: 36.00 are owed to the customer.
    #[test]
    fn what_was_paid_for_cancelled_units_is_owed() {
        let ten = SoldLine { shipped: 7, cancelled: 3, ..line(10, 10_000) };
        let open = |terms| OrderAccount::of([&ten], terms, 0).open_minor();
        assert_eq!((open(Terms::Prepaid), open(Terms::OnShipment), open(Terms::OnAccount)), (-3_600, 0, 8_400));
        assert_eq!(OrderAccount::of([&ten], Terms::Prepaid, 3_600).open_minor(), 0);
        assert_eq!(ten.cancelled_minor(), 3_600);
    }

    proptest! {
        /// Refunds never exceed the charge for shipped units, nothing is refunded twice, and the account of a finished line balances.
        #[test]
        fn the_account_holds_over_random_histories(
            (ordered, net_minor) in (1i64..8, 0i64..20_000),
            steps in prop::collection::vec((0u8..5, 1i64..4, 1i64..3_000), 0..20),
        ) {
            let mut line = line(ordered, net_minor);
            for (what, units, minor) in steps {
                let open = ordered - line.shipped - line.cancelled;
                match what {
                    0 => line.shipped += units.min(open),
                    1 => line.cancelled += units.min(open),
                    2 => line.returned += units.min(line.shipped - line.returned),
                    3 => {
                        let units = units.min(line.shipped - line.returned);
                        let most = line.allowable(units);
                        if units > 0 && most.owed_minor() > 0 {
                            let before = line.credited().owed_minor();
                            line.allowed = line.allowed.plus(&most.portion(minor.min(most.owed_minor())));
                            prop_assert_eq!(line.credited().owed_minor(), before, "what came back is worth what it was");
                        }
                    }
                    _ => {
                        let due = line.refund_of(1).owed_minor();
                        if line.refunded < line.returned && due > 0 {
                            let credited_minor = line.credited().owed_minor();
                            refund(&mut line, minor % due);
                            prop_assert_eq!(line.credited().owed_minor(), credited_minor, "a refund changes no credit");
                        }
                    }
                }
                let refunds: Vec<i64> =
                    (0..=ordered - line.refunded).map(|units| line.refund_of(units).owed_minor()).collect();
                prop_assert!(refunds.is_sorted(), "{refunds:?}");
                let charged = line.charge.part(0, line.shipped, ordered).owed_minor();
                for terms in [Terms::Prepaid, Terms::OnShipment] {
                    let account = OrderAccount::of([&line], terms, 0);
                    prop_assert!(account.refunded_minor <= charged && charged <= account.received_minor, "{account:?}");
                }
                let paid = OrderAccount::of([&line], Terms::OnShipment, 0);
                let owed = line.refund_of(line.returned - line.refunded).owed_minor();
                let to_come = line.charge.part(line.shipped, ordered - line.cancelled, ordered).owed_minor();
                prop_assert_eq!(paid.open_minor(), to_come - owed);
            }
        }
    }
}
