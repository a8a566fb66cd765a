//! Prices of orders and till sales. Adds taxes to a price, extracts the taxes that a price includes, and handles charges for things other than goods.
//!
//! The system that prices an order computes its taxes; services check them ([`crate::convert::check_price`]) and never change them. Shops that are
//! written in other languages follow the same rules.
//!
//! Must not know: where prices and rates come from.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_types::money::tax_of;
use stockmesh_types::{Charge, ChargedTax, OrderAccount, Reason, Reject, Terms, share};

use crate::common::v1 as wire;
use crate::convert::{check_price, specified};

/// Maximum charges of an order.
pub const MAX_CHARGES: usize = 16;

/// The `taxable_minor` of a rate of 0 for exempt goods. [`set_taxes`] gives them a taxable amount of 0, which is how the books know them.
pub const OUTSIDE_BASE: i64 = -1;

/// 100 % in parts per million.
const WHOLE_PPM: i64 = 1_000_000;

impl From<&wire::LinePrice> for Charge {
    fn from(price: &wire::LinePrice) -> Self {
        let wire::LinePrice { sales_minor, discount_minor, manufacturer_coupon_minor, taxes, taxes_inside } = price;
        let tax = |tax: &wire::TaxLine| ChargedTax { taxable_minor: tax.taxable_minor, tax_minor: tax.tax_minor };
        Self {
            sales_minor: *sales_minor,
            discount_minor: *discount_minor,
            coupon_minor: *manufacturer_coupon_minor,
            taxes: taxes.iter().map(tax).collect(),
            taxes_inside: *taxes_inside,
        }
    }
}

/// Sets the taxes of a price. Only the jurisdiction, regime and rate of each of `rates` are used, and [`OUTSIDE_BASE`].
///
/// Taxes are added to the price, or extracted from it if `taxes_inside` is set. In that case, sales value and discount include tax until taxes are
/// first set. The total that the customer saw never changes.
///
/// # Errors
/// [`Reason::AmountTooLarge`].
pub fn set_taxes(price: &mut wire::LinePrice, rates: &[wire::TaxLine]) -> Result<(), Reject> {
    let net_minor = price.sales_minor.saturating_sub(price.discount_minor);
    let of = |rate: &wire::TaxLine, taxable_minor, tax_minor| {
        let taxable_minor = if rate.taxable_minor == OUTSIDE_BASE { 0 } else { taxable_minor };
        wire::TaxLine { taxable_minor, tax_minor, ..rate.clone() }
    };
    if !price.taxes_inside {
        let taxes =
            rates.iter().map(|rate| tax_of(net_minor, rate.rate_ppm).map(|tax_minor| of(rate, net_minor, tax_minor)));
        price.taxes = taxes.collect::<Result<_, Reject>>()?;
        return Ok(());
    }
    let before: i64 = price.taxes.iter().map(|tax| tax.tax_minor).sum();
    let seen_minor = net_minor.saturating_add(before);
    let whole = WHOLE_PPM + rates.iter().map(|rate| i64::from(rate.rate_ppm)).sum::<i64>();
    let taxes: Vec<i64> = rates.iter().map(|rate| share(seen_minor, 0, i64::from(rate.rate_ppm), whole)).collect();
    let taxable_minor = seen_minor - taxes.iter().sum::<i64>();
    if price.taxes.is_empty() {
        price.discount_minor = share(price.discount_minor, 0, WHOLE_PPM, whole);
    }
    price.sales_minor = taxable_minor.saturating_add(price.discount_minor);
    price.taxes = rates.iter().zip(taxes).map(|(rate, tax_minor)| of(rate, taxable_minor, tax_minor)).collect();
    Ok(())
}

/// A price as it was before it was taxed. One with taxes inside is what the customer saw.
#[must_use]
pub fn untaxed_as_seen(price: &wire::LinePrice) -> wire::LinePrice {
    let mut new = wire::LinePrice { taxes: Vec::new(), ..price.clone() };
    let (net_minor, tax_minor) = (price.sales_minor - price.discount_minor, Charge::from(price).tax_minor());
    if price.taxes_inside && net_minor > 0 {
        let in_discount = i128::from(price.discount_minor) * i128::from(tax_minor) / i128::from(net_minor);
        new.discount_minor += i64::try_from(in_discount).unwrap_or(0);
        new.sales_minor = net_minor + tax_minor + new.discount_minor;
    }
    new
}

/// A tax apart from its amounts.
type Rate = (String, i32, u32);

/// Taxes a charge like the goods that it comes with. If the goods have several rates, the charge is split between the rates in proportion to the
/// goods' net value.
///
/// # Errors
/// [`Reason::AmountTooLarge`].
pub fn tax_like_goods(price: &mut wire::LinePrice, lines: &[wire::OrderLine]) -> Result<(), Reject> {
    let mut weights: BTreeMap<Vec<Rate>, i64> = BTreeMap::new();
    let goods: Vec<&wire::LinePrice> = lines.iter().filter_map(|line| line.price.as_ref()).collect();
    let net = |price: &wire::LinePrice| price.sales_minor.saturating_sub(price.discount_minor).max(0);
    // Goods that cost nothing count alike.
    let free = goods.iter().all(|price| net(price) == 0);
    for price in goods {
        let rates = price.taxes.iter().map(|tax| (tax.jurisdiction.clone(), tax.regime, tax.rate_ppm)).collect();
        let weight = weights.entry(rates).or_default();
        *weight = weight.saturating_add(if free { 1 } else { net(price) });
    }
    let (whole, mut from) = (weights.values().fold(0_i64, |sum, weight| sum.saturating_add(*weight)), 0);
    let mut taxes: BTreeMap<Rate, (i64, i64)> = BTreeMap::new();
    let (mut sales_minor, mut discount_minor) = (0, 0);
    for (rates, weight) in weights.into_iter().filter(|(_, weight)| *weight > 0) {
        let to = from + weight;
        let mut part = wire::LinePrice {
            sales_minor: share(price.sales_minor, from, to, whole),
            discount_minor: share(price.discount_minor, from, to, whole),
            taxes_inside: price.taxes_inside,
            ..wire::LinePrice::default()
        };
        let line = |(jurisdiction, regime, rate_ppm): Rate| wire::TaxLine {
            jurisdiction,
            regime,
            rate_ppm,
            ..wire::TaxLine::default()
        };
        set_taxes(&mut part, &rates.into_iter().map(line).collect::<Vec<_>>())?;
        sales_minor += part.sales_minor;
        discount_minor += part.discount_minor;
        for tax in part.taxes {
            let sums = taxes.entry((tax.jurisdiction, tax.regime, tax.rate_ppm)).or_default();
            *sums = (sums.0 + tax.taxable_minor, sums.1 + tax.tax_minor);
        }
        from = to;
    }
    if whole == 0 {
        return Ok(());
    }
    let inside = price.taxes_inside;
    let tax = |((jurisdiction, regime, rate_ppm), (taxable_minor, tax_minor)): (Rate, (i64, i64))| {
        // One tax of goods with different sets of taxes is rounded once.
        let due = if inside { Ok(tax_minor) } else { tax_of(taxable_minor, rate_ppm) };
        due.map(|tax_minor| wire::TaxLine { jurisdiction, regime, rate_ppm, taxable_minor, tax_minor })
    };
    price.taxes = taxes.into_iter().map(tax).collect::<Result<_, Reject>>()?;
    (price.sales_minor, price.discount_minor) = (sales_minor, discount_minor);
    Ok(())
}

/// Price of an order for the customer, minor units of its currency: goods, charges and taxes.
#[must_use]
pub fn order_total_minor(order: &wire::Order) -> i64 {
    let lines = order.lines.iter().filter_map(|line| line.price.as_ref());
    let prices = lines.chain(order.charges.iter().filter_map(|charge| charge.price.as_ref()));
    prices.map(|price| Charge::from(price).owed_minor()).fold(0, i64::saturating_add)
}

/// Converts the payment terms. An order that states none is prepaid.
#[must_use]
pub fn terms(terms: wire::PaymentTerms) -> Terms {
    match terms {
        wire::PaymentTerms::Unspecified | wire::PaymentTerms::Prepaid => Terms::Prepaid,
        wire::PaymentTerms::OnShipment => Terms::OnShipment,
        wire::PaymentTerms::OnAccount => Terms::OnAccount,
    }
}

impl From<&OrderAccount> for wire::OrderAccount {
    fn from(account: &OrderAccount) -> Self {
        let OrderAccount {
            charged_minor,
            cancelled_minor,
            allowed_minor,
            returned_minor,
            received_minor,
            refunded_minor,
        } = *account;
        Self {
            charged_minor,
            cancelled_minor,
            allowed_minor,
            returned_minor,
            received_minor,
            refunded_minor,
            open_minor: account.open_minor(),
        }
    }
}

/// Kind of a charge, as files, options and invoices name it: `gift-wrap`.
#[must_use]
pub fn charge_word(kind: wire::ChargeKind) -> &'static str {
    match kind {
        wire::ChargeKind::Unspecified => "",
        wire::ChargeKind::Delivery => "delivery",
        wire::ChargeKind::GiftWrap => "gift-wrap",
        wire::ChargeKind::Service => "service",
    }
}

/// Parses the result of [`charge_word`].
#[must_use]
pub fn charge_kind(word: &str) -> Option<wire::ChargeKind> {
    let kinds = [wire::ChargeKind::Delivery, wire::ChargeKind::GiftWrap, wire::ChargeKind::Service];
    kinds.into_iter().find(|kind| charge_word(*kind) == word)
}

/// Checks the charges of an order: numbers, kinds, prices.
///
/// # Errors
/// [`Reason::TooManyLines`], [`Reason::MissingField`], [`Reason::DuplicateLine`], [`Reason::UnspecifiedEnum`], those of [`check_price`].
pub fn check_charges(charges: &[wire::OrderCharge], field: &str) -> Result<(), Reject> {
    if charges.len() > MAX_CHARGES {
        let message = format!("{} charges, and an order has at most {MAX_CHARGES}", charges.len());
        return Err(Reject::new(Reason::TooManyLines, message).field(field));
    }
    let mut numbers = BTreeSet::new();
    for (n, wire::OrderCharge { charge, kind, price }) in charges.iter().enumerate() {
        let at = |reject: Reject| reject.within(&format!("{field}[{n}]"));
        if *charge == 0 {
            return Err(at(Reject::new(Reason::MissingField, "numbers of charges start at 1").field("charge")));
        }
        if !numbers.insert(*charge) {
            let message = format!("charge number {charge} stands twice");
            return Err(at(Reject::new(Reason::DuplicateLine, message).field("charge")));
        }
        specified::<wire::ChargeKind>(*kind, "kind").map_err(at)?;
        check_price(price, "price").map_err(at)?;
    }
    Ok(())
}
