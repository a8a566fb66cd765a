//! Bundles at the counter: found by their codes, priced, and expanded into lines of their parts.
//!
//! The amount that the customer pays for a bundle never changes. It is spread with its taxes included, and each part's own taxes are then extracted
//! from its share.
//!
//! Must not know: how bundles are fetched or stored.

use std::collections::BTreeMap;

use stockmesh_node_core::NodeState;
use stockmesh_pricing::bundle::{Part, PartLine, expand};
use stockmesh_pricing::seen_minor;
use stockmesh_proto::common::v1::{LinePrice, StockKey, TaxLine};
use stockmesh_proto::convert::{check_price, required};
use stockmesh_proto::desk::v1::SiteItem;
use stockmesh_proto::feed::v1::CounterSaleLine;
use stockmesh_proto::prices::set_taxes;
use stockmesh_types::gtin::lookup_code;
use stockmesh_types::{BusinessDate, ItemId, Reject, share};

use super::full_name;
use crate::copies::prices::{CounterPrice, DayPrices, SitePrices, tax_class};

/// A sale's lines as they are booked, and the bundles among them.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Expansion {
    /// Lines, without any of a bundle itself.
    #[prost(message, repeated, tag = "1")]
    pub lines: Vec<CounterSaleLine>,
    /// Bundles, in the order of their lines.
    #[prost(message, repeated, tag = "2")]
    pub bundles: Vec<SoldBundle>,
}

/// A bundle in a sale.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct SoldBundle {
    /// Name on the day of the sale.
    #[prost(string, tag = "1")]
    pub name: String,
    /// Bundles sold.
    #[prost(int64, tag = "2")]
    pub quantity: i64,
    /// Index of its first line.
    #[prost(uint32, tag = "3")]
    pub start: u32,
    /// Index after its last line.
    #[prost(uint32, tag = "4")]
    pub end: u32,
}

/// The bundles of the item master.
#[derive(Debug, Default)]
pub struct Bundles {
    by_sku: BTreeMap<String, SiteItem>,
    /// SKUs by lookup code; `None`: several bundles have the code.
    by_code: BTreeMap<String, Option<String>>,
}

/// Prices of bundles and their parts, each with the taxes of its class. The other functions here take these prices. A part that has a tax rate and no
/// price gets a price without steps.
#[must_use]
pub fn taxed_prices(
    bundles: &[&SiteItem],
    state: &NodeState,
    listed: &DayPrices,
    desk: &SitePrices,
    day: BusinessDate,
) -> DayPrices {
    let unpriced = CounterPrice { steps: Vec::new(), taxes: Vec::new(), taxes_inside: true };
    let mut prices = BTreeMap::new();
    for bundle in bundles {
        let parts = bundle.parts.iter().map(|part| (&part.item, listed.get(&part.item).unwrap_or(&unpriced)));
        for (sku, price) in parts.chain(listed.get_key_value(&bundle.sku)) {
            let class = ItemId::new(sku).map_or("", |item| tax_class(state, &item));
            prices.extend(desk.taxed(price.clone(), sku, class, day).ok().map(|price| (sku.clone(), price)));
        }
    }
    DayPrices::new(prices)
}

/// The parts of a bundle, with their own prices: with taxes, or without.
#[must_use]
pub fn parts_of<'a>(bundle: &'a SiteItem, prices: &DayPrices, with_taxes: bool) -> Vec<Part<'a>> {
    let own = |price: &CounterPrice| Some(seen_minor(&price.line(1, price.steps.first()?.1).ok()?, with_taxes));
    let parts = bundle.parts.iter();
    parts
        .map(|part| Part { item: &part.item, units: part.units, own_minor: prices.get(&part.item).and_then(own) })
        .collect()
}

/// Splits a line into at most two whose units cost the same, so that units that come back one by one lose nothing to rounding.
fn evened(line: PartLine<'_>) -> impl Iterator<Item = PartLine<'_>> {
    let (each, dearer) = (line.share_minor / line.quantity, line.share_minor % line.quantity);
    let groups = [(dearer, each + 1), (line.quantity - dearer, each)].into_iter().filter(|(units, _)| *units > 0);
    groups.map(move |(quantity, each)| PartLine { quantity, share_minor: quantity * each, ..line })
}

/// Rounds the taxes of a part's second line so that both lines have those of the part's whole share, as an order has.
fn round_with(own: &mut LinePrice, first_minor: i64, rates: &[TaxLine]) -> Result<(), Reject> {
    let taxed = |sales_minor| {
        let mut price = LinePrice { sales_minor, taxes_inside: true, ..LinePrice::default() };
        set_taxes(&mut price, rates).map(|()| price)
    };
    let (first, mut rest) = (taxed(first_minor)?, taxed(first_minor + seen_minor(own, true))?);
    rest.sales_minor -= first.sales_minor;
    for (tax, of_first) in rest.taxes.iter_mut().zip(first.taxes) {
        tax.taxable_minor -= of_first.taxable_minor;
        tax.tax_minor -= of_first.tax_minor;
    }
    if check_price(&Some(rest.clone()), "price").is_ok() {
        *own = rest;
    }
    Ok(())
}

fn part_lines(bundle: &SiteItem, line: &CounterSaleLine, prices: &DayPrices) -> Result<Vec<CounterSaleLine>, Reject> {
    check_price(&line.price, "price")?;
    let price = required(&line.price, "price")?;
    let total = seen_minor(price, true) + price.manufacturer_coupon_minor;
    let shares = expand(&parts_of(bundle, prices, true), line.quantity, total)?;
    let shares: Vec<PartLine<'_>> = shares.into_iter().flat_map(evened).collect();
    let weight = |part: &PartLine<'_>| if total > 0 { part.share_minor } else { part.quantity };
    let (mut from, whole) = (0, shares.iter().map(weight).sum::<i64>());
    let mut lines = Vec::with_capacity(shares.len());
    for (at, part) in shares.iter().enumerate() {
        let mut own = LinePrice { sales_minor: part.share_minor, taxes_inside: true, ..LinePrice::default() };
        // A sale without taxes stays so.
        let listed = prices.get(part.item).or_else(|| prices.get(&bundle.sku)).filter(|_| !price.taxes.is_empty());
        let rates = listed.map_or(&price.taxes, |listed| &listed.taxes);
        set_taxes(&mut own, rates)?;
        if let Some(first) = shares[..at].last().filter(|first| first.item == part.item) {
            round_with(&mut own, first.share_minor, rates)?;
        }
        let to = from + weight(part);
        own.discount_minor = share(price.discount_minor, from, to, whole);
        own.sales_minor += own.discount_minor;
        own.manufacturer_coupon_minor = share(price.manufacturer_coupon_minor, from, to, whole);
        let mut promotions = line.promotions.clone();
        promotions.iter_mut().for_each(|one| one.discount_minor = share(one.discount_minor, from, to, whole));
        promotions.retain(|one| one.discount_minor > 0);
        from = to;
        let stock_key = line.stock_key.clone().map(|key| StockKey { item: part.item.to_owned(), ..key });
        lines.push(CounterSaleLine {
            stock_key,
            quantity: part.quantity,
            price: Some(own),
            units: Vec::new(),
            promotions,
            bundle: full_name(bundle),
        });
    }
    Ok(lines)
}

/// The taxes of a bundle as a whole: those of its parts, or else one tax at the mean of their rates.
fn blended_taxes(bundle: &SiteItem, listed: &CounterPrice, prices: &DayPrices) -> Option<Vec<TaxLine>> {
    let shares = expand(&parts_of(bundle, prices, listed.taxes_inside), 1, listed.each_minor(1)).ok()?;
    let taxed: Vec<&CounterPrice> = shares.iter().map(|part| prices.get(part.item).unwrap_or(listed)).collect();
    let first = &taxed.first()?.taxes;
    if taxed.iter().all(|price| price.taxes == *first) {
        return Some(first.clone());
    }
    let (mut net, mut weighted) = (0_i128, 0_i128);
    for (part, price) in shares.iter().zip(&taxed) {
        let own = CounterPrice { taxes_inside: listed.taxes_inside, ..(*price).clone() };
        let own_net = i128::from(own.line(1, part.share_minor).ok()?.sales_minor);
        net += own_net;
        weighted += own_net * price.taxes.iter().map(|tax| i128::from(tax.rate_ppm)).sum::<i128>();
    }
    let rate_ppm = u32::try_from(weighted.checked_div(net)?).ok()?;
    Some(vec![TaxLine { rate_ppm, ..listed.taxes.first()?.clone() }])
}

impl Bundles {
    pub(super) fn new(bundles: Vec<SiteItem>) -> Self {
        let mut all = Self::default();
        for bundle in bundles {
            for code in bundle.barcodes.iter().chain([&bundle.sku]) {
                let holder = all.by_code.entry(lookup_code(code)).or_insert_with(|| Some(bundle.sku.clone()));
                holder.take_if(|sku| *sku != bundle.sku);
            }
            all.by_sku.insert(bundle.sku.clone(), bundle);
        }
        all
    }

    /// Every bundle, by SKU.
    pub fn iter(&self) -> impl Iterator<Item = &SiteItem> {
        self.by_sku.values()
    }

    /// The bundle with this SKU, or else the only one with this barcode.
    #[must_use]
    pub fn find(&self, code: &str) -> Option<&SiteItem> {
        self.by_sku.get(code).or_else(|| self.by_sku.get(self.by_code.get(&lookup_code(code))?.as_ref()?))
    }

    fn of_line(&self, line: &CounterSaleLine) -> Option<&SiteItem> {
        self.by_sku.get(&line.stock_key.as_ref()?.item)
    }

    /// Whether a line names a bundle.
    #[must_use]
    pub fn is_in(&self, lines: &[CounterSaleLine]) -> bool {
        lines.iter().any(|line| self.of_line(line).is_some())
    }

    /// The list price of a bundle, taxed like its parts; `None`: it is no bundle, or has no price.
    #[must_use]
    pub fn price(&self, sku: &str, prices: &DayPrices) -> Option<CounterPrice> {
        let (bundle, listed) = (self.by_sku.get(sku)?, prices.get(sku)?);
        let taxes = blended_taxes(bundle, listed, prices).unwrap_or_else(|| listed.taxes.clone());
        Some(CounterPrice { taxes, ..listed.clone() })
    }

    pub(super) fn expand(&self, lines: &[CounterSaleLine], prices: &DayPrices) -> Result<Expansion, Reject> {
        let mut sale = Expansion::default();
        let next = |sale: &Expansion| u32::try_from(sale.lines.len()).unwrap_or(u32::MAX);
        for (n, line) in lines.iter().enumerate() {
            let Some(bundle) = self.of_line(line) else {
                sale.lines.push(line.clone());
                continue;
            };
            let start = next(&sale);
            sale.lines
                .extend(part_lines(bundle, line, prices).map_err(|reject| reject.within(&format!("lines[{n}]")))?);
            let sold = SoldBundle { name: full_name(bundle), quantity: line.quantity, start, end: next(&sale) };
            sale.bundles.push(sold);
        }
        Ok(sale)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use stockmesh_proto::common::v1::TaxRegime;
    use stockmesh_proto::desk::v1::SiteItemPart;
    use stockmesh_proto::feed::v1::LinePromotion;

    use super::*;

    fn bundle(sku: &str, barcode: &str) -> SiteItem {
        let parts = [("MUG", 1), ("TEA", 2)].map(|(item, units)| SiteItemPart { item: item.into(), units });
        SiteItem { sku: sku.into(), parts: parts.into(), barcodes: vec![barcode.into()], ..SiteItem::default() }
    }

    /// Prices before sales tax. Tea is free of tax.
    fn prices() -> DayPrices {
        let price = |(item, each, rate_ppm): (&str, i64, u32)| {
            let (jurisdiction, regime) = ("US-OH".to_owned(), TaxRegime::SalesTax.into());
            let taxes = vec![TaxLine { jurisdiction, regime, rate_ppm, ..TaxLine::default() }];
            (item.to_owned(), CounterPrice { steps: vec![(1, each)], taxes, taxes_inside: false })
        };
        Arc::new([("MUG", 1_000, 100_000), ("TEA", 500, 0), ("SET", 1_600, 100_000)].map(price).into())
    }

    /// Sales value, discount, coupon and tax of each part.
    fn expanded(price: LinePrice) -> Vec<[i64; 4]> {
        let stock_key = Some(StockKey { item: "SET".into(), ..StockKey::default() });
        let line = CounterSaleLine {
            stock_key,
            quantity: 1,
            price: Some(price),
            units: Vec::new(),
            promotions: Vec::new(),
            bundle: String::new(),
        };
        let amounts = |line: CounterSaleLine| {
            check_price(&line.price, "price").unwrap();
            let price = line.price.unwrap();
            let tax = price.taxes.iter().map(|tax| tax.tax_minor).sum();
            [price.sales_minor, price.discount_minor, price.manufacturer_coupon_minor, tax]
        };
        part_lines(&bundle("SET", "1"), &line, &prices()).unwrap().into_iter().map(amounts).collect()
    }

    #[test]
    fn tax_is_added_at_each_parts_own_rate() {
        let listed = Bundles::new(vec![bundle("SET", "1")]).price("SET", &prices()).unwrap();
        let price = listed.line(1, 1_600).unwrap();
        assert_eq!(seen_minor(&price, true), 1_680);
        assert_eq!(expanded(price), [[800, 0, 0, 80], [800, 0, 0, 0]]);
    }

    #[test]
    fn a_part_in_two_lines_has_the_tax_of_its_whole_share() {
        let set = SiteItem { parts: vec![SiteItemPart { item: "MUG".into(), units: 2 }], ..bundle("SET", "1") };
        for total_minor in 1_000..1_050 {
            let price = prices()["MUG"].line(1, total_minor).unwrap();
            let line = CounterSaleLine { quantity: 1, price: Some(price.clone()), ..Default::default() };
            let parts = part_lines(&set, &line, &prices()).unwrap().into_iter().filter_map(|part| part.price);
            assert_eq!(
                parts.map(|part| part.taxes[0].tax_minor).sum::<i64>(),
                price.taxes[0].tax_minor,
                "{total_minor}"
            );
        }
    }

    #[test]
    fn a_promotion_is_spread_over_the_parts_to_the_minor_unit() {
        let price = Some(LinePrice { sales_minor: 2_201, discount_minor: 101, ..LinePrice::default() });
        let promotions = vec![LinePromotion { promotion_id: "p".into(), discount_minor: 101, ..Default::default() }];
        let line = CounterSaleLine { quantity: 1, price, promotions, ..Default::default() };
        let parts = part_lines(&bundle("SET", "1"), &line, &prices()).unwrap();
        assert_eq!(parts.iter().map(|part| part.promotions[0].discount_minor).collect::<Vec<_>>(), [53, 48]);
    }

    #[test]
    fn a_tills_discount_and_coupon_are_spread_too() {
        let price = LinePrice {
            sales_minor: 2_310,
            discount_minor: 210,
            manufacturer_coupon_minor: 21,
            ..LinePrice::default()
        };
        assert_eq!(expanded(price), [[1_210, 110, 11, 0], [1_100, 100, 10, 0]]);
    }

    #[test]
    fn a_barcode_of_two_bundles_finds_neither() {
        let all = [("ONE", "036000291452"), ("TWO", "0036000291452"), ("THREE", "96385074")];
        let bundles = Bundles::new(all.map(|(sku, barcode)| bundle(sku, barcode)).into());
        let found =
            ["036000291452", "00000096385074", "TWO"].map(|code| bundles.find(code).map(|one| one.sku.as_str()));
        assert_eq!(found, [None, Some("THREE"), Some("TWO")]);
    }
}
