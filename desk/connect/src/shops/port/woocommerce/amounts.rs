//! Rounds the lines of an order so that they add up to its total and to its tax, as the shop's reports have them.
//!
//! WooCommerce keeps fractions of a minor unit on each line, and rounds only some sums.

use std::collections::BTreeMap;

use stockmesh_formats::orders::ShopTax;
use stockmesh_types::Currency;

use super::super::Amount;
use super::objects::{Line, Order};

/// Goods, a delivery charge or a fee, minor units with tax.
#[derive(Clone, Debug, Default)]
pub struct Rounded {
    pub paid_minor: i64,
    discount_minor: i64,
    /// By the shop's id of the rate.
    pub taxes: BTreeMap<u64, i64>,
}

/// By the id of the line.
pub type Amounts = BTreeMap<String, Rounded>;

struct Exact {
    paid: f64,
    full: f64,
    taxes: BTreeMap<u64, f64>,
}

impl Exact {
    fn of(line: &Line, currency: Currency) -> Self {
        let taxes: BTreeMap<_, _> = line.taxes.iter().map(|tax| (tax.id, tax.total.exact(currency))).collect();
        let full =
            line.subtotal.exact(currency) + line.taxes.iter().map(|tax| tax.subtotal.exact(currency)).sum::<f64>();
        Self { paid: line.total.exact(currency) + taxes.values().sum::<f64>(), full, taxes }
    }
}

/// Rounds values so that they have this sum, moving those that rounding moved most. `None`: rounding can't explain the difference.
fn fit(values: &[f64], sum: i64) -> Option<Vec<i64>> {
    let mut rounded: Vec<i64> = values.iter().map(|value| value.round() as i64).collect();
    let missing = sum - rounded.iter().sum::<i64>();
    let mut places: Vec<usize> = (0..values.len()).filter(|at| values[*at] >= 0.5).collect();
    let error = |at: &usize| (rounded[*at] as f64 - values[*at]) * missing.signum() as f64;
    places.sort_by(|one, other| error(one).total_cmp(&error(other)));
    for at in places.get(..missing.unsigned_abs() as usize)? {
        rounded[*at] += missing.signum();
    }
    Some(rounded)
}

/// Lowers values in proportion by a negative amount.
fn lower(values: Vec<&mut f64>, by: f64) {
    let whole: f64 = values.iter().map(|value| **value).sum();
    for value in values.into_iter().filter(|_| whole > 0.0) {
        *value += by * *value / whole;
    }
}

/// `None`: the lines don't add up to the order.
pub fn round(order: &Order, currency: Currency) -> Option<Amounts> {
    let all = order.line_items.iter().chain(&order.shipping_lines).chain(&order.fee_lines);
    let (mut lines, discounts): (Vec<_>, Vec<_>) =
        all.map(|line| (line.id, Exact::of(line, currency))).partition(|(_, line)| line.paid >= 0.0);
    // Plugins give discounts as negative fees, whose tax WooCommerce spreads over all rates.
    for (_, discount) in discounts {
        lower(lines.iter_mut().map(|(_, line)| &mut line.paid).collect(), discount.paid);
        for (rate, tax) in discount.taxes {
            lower(lines.iter_mut().filter_map(|(_, line)| line.taxes.get_mut(&rate)).collect(), tax);
        }
    }
    let paid = fit(&Vec::from_iter(lines.iter().map(|(_, line)| line.paid)), order.total.minor(currency))?;
    let taxes = Vec::from_iter(lines.iter().flat_map(|(_, line)| line.taxes.values().copied()));
    let mut taxes = fit(&taxes, order.total_tax.minor(currency))?.into_iter();
    let rounded = lines.iter().zip(paid).map(|((id, line), paid_minor)| {
        let taxes = line.taxes.keys().copied().zip(taxes.by_ref()).filter(|(_, minor)| *minor > 0).collect();
        let discount_minor = ((line.full - line.paid).round() as i64).max(0);
        (id.to_string(), Rounded { paid_minor, discount_minor, taxes })
    });
    Some(rounded.collect())
}

impl Rounded {
    /// The share of `from..to` of `whole`. Consecutive shares add up to all of it.
    pub fn share(&self, from: i64, to: i64, whole: i64) -> Self {
        let whole = whole.max(1);
        let from = from.clamp(0, whole);
        let part = |minor| stockmesh_types::share(minor, from, to.clamp(from, whole), whole);
        let taxes = self.taxes.iter().map(|(rate, minor)| (*rate, part(*minor))).collect();
        Self { paid_minor: part(self.paid_minor), discount_minor: part(self.discount_minor), taxes }
    }

    pub fn plus(mut self, other: &Self) -> Self {
        self.paid_minor += other.paid_minor;
        self.discount_minor += other.discount_minor;
        for (rate, minor) in &other.taxes {
            *self.taxes.entry(*rate).or_default() += minor;
        }
        self
    }

    pub fn amount(&self, order: &Order) -> Amount {
        let tax = |(id, minor): (&u64, &i64)| {
            let rate = order.tax_lines.iter().find(|rate| rate.rate_id == *id && *minor > 0)?;
            let rate_ppm = (rate.rate_percent.0 * 1e4).round() as u32;
            Some(ShopTax { name: rate.label.clone(), rate_ppm, tax_minor: *minor })
        };
        let Self { paid_minor, discount_minor, .. } = *self;
        Amount {
            full_minor: paid_minor + discount_minor,
            paid_minor,
            taxes: self.taxes.iter().filter_map(tax).collect(),
        }
    }
}
