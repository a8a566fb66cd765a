//! Splits the amounts of an order line over its units, alike for charges, refunds and postings.
//!
//! Each amount (sales, discount, coupon, each tax) is spread separately with [`share`]. The parts of any split therefore add up to the line's own
//! amounts, to the minor unit. To charge some of the units, their parts of all amounts are summed. Spreading the line's total instead could round
//! differently. Tax-inclusive prices are the exception: the total is spread, and the units' net amount is their part of the total minus their parts
//! of the taxes.

use crate::money::share;

/// A tax of a charge: minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ChargedTax {
    /// Amount that the tax is computed from.
    pub taxable_minor: i64,
    /// Tax.
    pub tax_minor: i64,
}

/// Charge for a line, or for units of it: minor units.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Charge {
    /// Before discounts, tax excluded.
    pub sales_minor: i64,
    /// Granted by the retailer.
    pub discount_minor: i64,
    /// Paid by a manufacturer.
    pub coupon_minor: i64,
    /// Each tax.
    pub taxes: Vec<ChargedTax>,
    /// Whether the customer saw prices with these taxes included.
    pub taxes_inside: bool,
}

impl Charge {
    /// The part of units `from..to` of `whole`.
    #[must_use]
    pub fn part(&self, from: i64, to: i64, whole: i64) -> Self {
        let of = |total| share(total, from, to, whole);
        let tax = |tax: &ChargedTax| ChargedTax { taxable_minor: of(tax.taxable_minor), tax_minor: of(tax.tax_minor) };
        let mut part = Self {
            sales_minor: of(self.sales_minor),
            discount_minor: of(self.discount_minor),
            coupon_minor: of(self.coupon_minor),
            taxes: self.taxes.iter().map(tax).collect(),
            taxes_inside: self.taxes_inside,
        };
        if self.taxes_inside {
            part.sales_minor += of(self.owed_minor()) - part.owed_minor();
        }
        part
    }

    /// Amount that the customer owes: sales - discount - coupon + taxes.
    #[must_use]
    pub fn owed_minor(&self) -> i64 {
        self.sales_minor - self.discount_minor - self.coupon_minor + self.tax_minor()
    }

    /// All taxes.
    #[must_use]
    pub fn tax_minor(&self) -> i64 {
        self.taxes.iter().map(|tax| tax.tax_minor).sum()
    }

    /// Folds discount and coupon into the sales value, leaving only net and taxes. The customer owes the same amount.
    #[must_use]
    pub fn net(&self) -> Self {
        let sales_minor = self.owed_minor() - self.tax_minor();
        Self { sales_minor, discount_minor: 0, coupon_minor: 0, ..self.clone() }
    }

    /// A part of this charge worth `minor`, with net and each tax in proportion. An amount beyond the charge has no tax.
    #[must_use]
    pub fn portion(&self, minor: i64) -> Self {
        let whole = self.owed_minor();
        let of = |total: i64| if 0 < whole && minor < whole { share(total, 0, minor.max(0), whole) } else { total };
        let tax = |tax: &ChargedTax| ChargedTax {
            taxable_minor: of(tax.taxable_minor),
            tax_minor: of(tax.tax_minor).min(minor),
        };
        let taxes: Vec<_> = self.taxes.iter().map(tax).collect();
        let tax_minor: i64 = taxes.iter().map(|tax| tax.tax_minor).sum();
        let taxes_inside = self.taxes_inside;
        Self { sales_minor: minor - tax_minor, discount_minor: 0, coupon_minor: 0, taxes, taxes_inside }
    }

    /// Adds two charges. Both must have the taxes of the same line, in the same order.
    #[must_use]
    pub fn plus(&self, other: &Self) -> Self {
        self.with(other, 1)
    }

    /// Subtracts another charge.
    #[must_use]
    pub fn less(&self, other: &Self) -> Self {
        self.with(other, -1)
    }

    fn with(&self, other: &Self, sign: i64) -> Self {
        let tax = |n: usize| {
            let of = |charge: &Self| charge.taxes.get(n).copied().unwrap_or_default();
            let (one, other) = (of(self), of(other));
            ChargedTax {
                taxable_minor: one.taxable_minor + sign * other.taxable_minor,
                tax_minor: one.tax_minor + sign * other.tax_minor,
            }
        };
        Self {
            sales_minor: self.sales_minor + sign * other.sales_minor,
            discount_minor: self.discount_minor + sign * other.discount_minor,
            coupon_minor: self.coupon_minor + sign * other.coupon_minor,
            taxes: (0..self.taxes.len().max(other.taxes.len())).map(tax).collect(),
            taxes_inside: self.taxes_inside,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn taxed(sales_minor: i64, tax_minor: i64, taxes_inside: bool) -> Charge {
        let taxes = vec![ChargedTax { taxable_minor: sales_minor, tax_minor }];
        Charge { sales_minor, taxes, taxes_inside, ..Charge::default() }
    }

    fn units(line: &Charge, whole: i64) -> Vec<i64> {
        (0..whole).map(|unit| line.part(unit, unit + 1, whole).owed_minor()).collect()
    }

    /// Three units for 9.50 and 21 % of tax: 2.00.
    #[test]
    fn units_cost_the_sum_of_their_parts() {
        let line = taxed(950, 200, false);
        assert_eq!(units(&line, 3), [384, 382, 384]);
        assert_eq!(units(&line, 3).iter().sum::<i64>(), line.owed_minor());
    }

    /// Two units for 19.98 including 20 % tax: 16.65 + 3.33. Halving both amounts would give 8.32 + 1.66 = 9.98 for the first unit.
    #[test]
    fn units_cost_what_the_customer_saw_when_taxes_are_inside() {
        let line = taxed(1_665, 333, true);
        assert_eq!(units(&line, 2), [999, 999]);
        let first = line.part(0, 1, 2);
        assert_eq!((first.sales_minor, first.tax_minor()), (833, 166));
        assert_eq!(units(&taxed(1_665, 333, false), 2), [998, 1_000]);
    }

    #[test]
    fn money_of_a_charge_has_its_taxes_in_proportion() {
        // 10.00 of 72.00 with VAT of 12.00: 1,000 x 1,200 / 7,200 = 166.67.
        let ten = taxed(6_000, 1_200, false).portion(1_000);
        assert_eq!((ten.sales_minor, ten.tax_minor(), ten.owed_minor()), (833, 167, 1_000));
        let beyond = taxed(6_000, 1_200, false).portion(8_000);
        assert_eq!((beyond.sales_minor, beyond.tax_minor()), (6_800, 1_200));
    }

    proptest! {
        #[test]
        fn parts_are_the_whole_and_exact_to_what_was_seen(
            each in 1i64..100_000, whole in 1i64..50, rate_ppm in 0i64..300_000, cut in 0i64..50,
        ) {
            let seen = each * whole;
            let tax_minor = share(seen, 0, rate_ppm, 1_000_000 + rate_ppm);
            let line = taxed(seen - tax_minor, tax_minor, true);
            let cut = cut % (whole + 1);
            let (one, other) = (line.part(0, cut, whole), line.part(cut, whole, whole));
            prop_assert_eq!(one.owed_minor(), each * cut);
            prop_assert_eq!(one.plus(&other), line.clone());
            prop_assert_eq!(line.less(&one), other);
        }
    }
}
