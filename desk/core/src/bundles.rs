//! Bundles in orders: a line that names a bundle becomes lines of its parts, and is put together again for the price check.
//!
//! The first part takes the bundle's place and line number, and the others follow the order's last line. So every other line keeps both.
//! Must not know: the source of parts, prices and tax rates.

use std::collections::BTreeMap;

use stockmesh_pricing::bundle::{Part, availability, expand};
use stockmesh_pricing::{Market, PriceList, seen_minor};
use stockmesh_proto::common::v1::{LinePrice, OrderLine, StockKey};
use stockmesh_proto::convert::check_price;
use stockmesh_proto::desk::v1::StoryLine;
use stockmesh_proto::prices::set_taxes;
use stockmesh_types::{Reason, Reject, share};

/// Parts with their units, by bundle.
pub type Parts = BTreeMap<String, Vec<(String, i64)>>;

/// A line that names a bundle, with the lines that replace it. It is stored in this encoding.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Bundle {
    /// The line as it was ordered.
    #[prost(message, required, tag = "1")]
    pub ordered: OrderLine,
    /// One line for each part.
    #[prost(message, repeated, tag = "2")]
    pub parts: Vec<OrderLine>,
}

/// The bundles of one request.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Expansion {
    /// In the order of the request's lines.
    #[prost(message, repeated, tag = "1")]
    pub bundles: Vec<Bundle>,
}

/// The SKU that a line names.
#[must_use]
pub fn item_of(line: &OrderLine) -> &str {
    line.stock_key.as_ref().map_or("", |key| key.item.as_str())
}

/// The amount that a line stated, whichever taxes were computed for it later.
fn stated_minor(line: &OrderLine) -> Option<i64> {
    line.price.as_ref().map(|price| seen_minor(price, price.taxes_inside))
}

/// The parts' lines, all with the bundle's number. Stated taxes are extracted from each share at the stated rates, so the customer's total stays.
fn part_lines(line: &OrderLine, parts: &[Part<'_>]) -> Result<Vec<OrderLine>, Reject> {
    if line.price.is_some() {
        check_price(&line.price, "price")?;
    }
    let price = line.price.clone().unwrap_or_default();
    let total = seen_minor(&price, true) + price.manufacturer_coupon_minor;
    let shares = expand(parts, line.quantity, total)?;
    let whole: i64 = if total > 0 { total } else { shares.iter().map(|part| part.quantity).sum() };
    let (mut from, mut lines) = (0, Vec::new());
    for part in shares {
        let to = from + if total > 0 { part.share_minor } else { part.quantity };
        let taxes_inside = price.taxes_inside || !price.taxes.is_empty();
        let mut own = LinePrice { sales_minor: part.share_minor, taxes_inside, ..LinePrice::default() };
        set_taxes(&mut own, &price.taxes)?;
        own.discount_minor = share(price.discount_minor, from, to, whole);
        own.sales_minor += own.discount_minor;
        own.manufacturer_coupon_minor = share(price.manufacturer_coupon_minor, from, to, whole);
        from = to;
        lines.push(OrderLine {
            stock_key: Some(StockKey { item: part.item.to_owned(), ..line.stock_key.clone().unwrap_or_default() }),
            quantity: part.quantity,
            price: line.price.is_some().then_some(own),
            ..line.clone()
        });
    }
    Ok(lines)
}

impl Expansion {
    /// Expands the lines that name a bundle. `own_minor` gives a part's own price for one unit.
    ///
    /// # Errors
    /// A fault of a bundle's quantity, price or line number, at `lines[N]`.
    pub fn of(lines: &[OrderLine], parts: &Parts, own_minor: impl Fn(&str) -> Option<i64>) -> Result<Self, Reject> {
        let mut last = lines.iter().map(|line| line.line).max().unwrap_or(0);
        let mut bundles = Vec::new();
        for (at, line) in lines.iter().enumerate() {
            let Some(listed) = parts.get(item_of(line)) else { continue };
            let within = |reject: Reject| reject.within(&format!("lines[{at}]"));
            let priced: Vec<Part<'_>> =
                listed.iter().map(|(item, units)| Part { item, units: *units, own_minor: own_minor(item) }).collect();
            let mut expanded = part_lines(line, &priced).map_err(within)?;
            for part in expanded.iter_mut().skip(1) {
                last = last.checked_add(1).ok_or_else(|| {
                    within(Reject::new(Reason::InvalidValue, "no line numbers are left for the bundle's parts"))
                })?;
                part.line = last;
            }
            bundles.push(Bundle { ordered: line.clone(), parts: expanded });
        }
        Ok(Self { bundles })
    }

    /// Replaces the bundles among the lines that this expansion was made of.
    pub fn apply(&self, lines: &mut Vec<OrderLine>) {
        for Bundle { ordered, parts } in &self.bundles {
            if let (Some(line), Some((first, others))) =
                (lines.iter_mut().find(|line| **line == *ordered), parts.split_first())
            {
                line.clone_from(first);
                lines.extend_from_slice(others);
            }
        }
    }
}

/// An item's list price for one unit, by which a bundle's price is spread.
#[must_use]
pub fn own_minor(list: &PriceList, market: &Market<'_>, item: &str) -> Option<i64> {
    list.charged(item, market).map(|price| price.each_minor(1))
}

/// Whole bundles that the available units of each part make up.
#[must_use]
pub fn available(parts: &[(String, i64)], units_of: impl Fn(&str) -> i64) -> i64 {
    let parts: Vec<Part<'_>> =
        parts.iter().map(|(item, units)| Part { item, units: *units, own_minor: None }).collect();
    availability(&parts, units_of)
}

impl Bundle {
    /// Whether an order has these parts. An attempt that was refused may have had others.
    #[must_use]
    pub fn is_in(&self, lines: &[StoryLine]) -> bool {
        self.parts.iter().all(|part| {
            lines.iter().any(|of| of.line == part.line && of.item == item_of(part) && of.ordered == part.quantity)
        })
    }

    /// Replaces the parts with the bundle, provided that all are there at their shares.
    pub fn fold(&self, lines: &mut Vec<OrderLine>) {
        let is_part = |line: &OrderLine| {
            self.parts.iter().any(|part| {
                (part.line, item_of(part), part.quantity, stated_minor(part))
                    == (line.line, item_of(line), line.quantity, stated_minor(line))
            })
        };
        let found: Vec<&OrderLine> = lines.iter().filter(|line| is_part(line)).collect();
        if found.len() != self.parts.len() {
            return;
        }
        let mut bundle = self.ordered.clone();
        // Taxes that the coordinator computed are only on the parts.
        if let Some(sum) = bundle.price.as_mut().filter(|price| price.taxes.is_empty()) {
            (sum.sales_minor, sum.discount_minor) = (0, 0);
            for price in found.iter().filter_map(|line| line.price.as_ref()) {
                sum.sales_minor += price.sales_minor;
                sum.discount_minor += price.discount_minor;
                sum.taxes.extend_from_slice(&price.taxes);
            }
        }
        lines.retain(|line| !is_part(line));
        lines.push(bundle);
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use stockmesh_proto::common::v1::{TaxLine, TaxRegime};

    use super::*;

    pub(crate) fn line(line: u32, item: &str, quantity: i64, sales_minor: i64) -> OrderLine {
        let stock_key = Some(StockKey { item: item.into(), ..StockKey::default() });
        let price = Some(LinePrice { sales_minor, taxes_inside: true, ..LinePrice::default() });
        OrderLine { line, stock_key, quantity, price, ..OrderLine::default() }
    }

    /// A set is a mug of 10.00 and two teas of 2.50.
    pub(crate) fn expansion(lines: &[OrderLine]) -> Result<Expansion, Reject> {
        let parts = Parts::from([("SET".to_owned(), vec![("TEA".to_owned(), 2), ("MUG".to_owned(), 1)])]);
        Expansion::of(lines, &parts, |item| Some(if item == "MUG" { 1_000 } else { 250 }))
    }

    fn tax(line: &mut OrderLine, rate_ppm: u32) {
        let rate = TaxLine { jurisdiction: "GB".into(), regime: TaxRegime::Vat.into(), rate_ppm, ..TaxLine::default() };
        set_taxes(line.price.as_mut().unwrap(), &[rate]).unwrap();
    }

    #[test]
    fn other_lines_keep_their_place_and_number() {
        let mut lines = vec![line(1, "SET", 2, 2_400), line(7, "MUG", 1, 1_000)];
        expansion(&lines).unwrap().apply(&mut lines);
        assert_eq!(lines, [line(1, "MUG", 2, 1_600), line(7, "MUG", 1, 1_000), line(8, "TEA", 4, 800)]);
        assert_eq!(expansion(&[line(1, "MUG", 1, 1), line(2, "SET", 0, 1)]).unwrap_err().field, "lines[1].quantity");
        assert_eq!(expansion(&[line(u32::MAX, "SET", 1, 1)]).unwrap_err().reason, Reason::InvalidValue);
    }

    #[test]
    fn stated_taxes_discounts_and_coupons_leave_the_customers_total_as_it_is() {
        for (taxes_inside, discount_minor, coupon) in [(true, 0, 0), (false, 101, 0), (true, 77, 50), (false, 1_999, 0)]
        {
            let mut set = line(1, "SET", 3, 1_999);
            let price = set.price.as_mut().unwrap();
            (price.taxes_inside, price.discount_minor) = (taxes_inside, discount_minor);
            price.manufacturer_coupon_minor = coupon;
            tax(&mut set, 200_000);
            let parts = expansion(std::slice::from_ref(&set)).unwrap().bundles.remove(0).parts;
            parts.iter().for_each(|part| check_price(&part.price, "price").unwrap());
            let sums = |lines: &[OrderLine]| {
                let prices = lines.iter().filter_map(|line| line.price.as_ref());
                prices.fold((0, 0), |sum, price| (sum.0 + seen_minor(price, true), sum.1 + price.discount_minor))
            };
            assert_eq!(sums(&parts), sums(&[set]), "{parts:?}");
        }
    }

    #[test]
    fn only_all_parts_at_their_shares_count_as_the_bundle() {
        let bundle = expansion(&[line(1, "SET", 1, 1_200)]).unwrap().bundles.remove(0);
        let folded = |mut lines: Vec<OrderLine>| {
            bundle.fold(&mut lines);
            lines.iter().map(|line| format!("{} {:?}", item_of(line), stated_minor(line))).collect::<Vec<_>>()
        };
        let mut taxed = bundle.parts.clone();
        tax(&mut taxed[0], 200_000);
        tax(&mut taxed[1], 0);
        assert_eq!(folded(taxed), ["SET Some(1200)"]);
        assert_eq!(folded(vec![line(1, "MUG", 1, 800)]), ["MUG Some(800)"]);
        assert_eq!(folded(vec![line(1, "MUG", 1, 1), line(2, "TEA", 2, 400)]), ["MUG Some(1)", "TEA Some(400)"]);
    }
}
