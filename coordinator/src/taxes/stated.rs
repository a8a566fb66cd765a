//! Gives orders that state other VAT than the rates the VAT of their items' classes. It comes out of the price paid, so the total stays.
//!
//! A rate of 0 is meant: a marketplace remits the tax, or the customer is a business abroad. A sales tax depends on nexus and exemptions, which only
//! the shop knows. Both stay as they are.
//!
//! Must not know: the settings, the state.

use stockmesh_coordinator_core::TaxCase;
use stockmesh_proto::common::v1::{LinePrice, Order, TaxLine};
use stockmesh_proto::convert::{check_price, money_text};
use stockmesh_proto::prices::{set_taxes, tax_like_goods, untaxed_as_seen};
use stockmesh_proto::tax_rates::{TaxRates, states_vat};
use stockmesh_types::{BusinessDate, Charge, Reject};

use super::amendments::{are_taxed_alike, rates_of};
use super::untaxed::{prices, tax_minor};

fn percent(taxes: &[TaxLine]) -> String {
    let each = taxes.iter().map(|tax| format!("{}%", f64::from(tax.rate_ppm) / 10_000.0));
    each.collect::<Vec<_>>().join(" and ")
}

/// The price with other taxes and the same total; `None`: it has those taxes, or can't have them.
fn retaxed(price: &LinePrice, tax: impl Fn(&mut LinePrice) -> Result<(), Reject>) -> Option<LinePrice> {
    let mut new = untaxed_as_seen(&LinePrice { taxes_inside: true, ..price.clone() });
    tax(&mut new).ok()?;
    let new = Some(new).filter(|new| !new.taxes.is_empty() && !are_taxed_alike(price, new));
    check_price(&new, "price").ok().and(new)
}

/// Corrects an order. Returns the cases for the controller; `None`: the order is unchanged.
pub(super) fn correct<'a>(
    rates: &TaxRates,
    order: &mut Order,
    class_of: impl Fn(&str) -> &'a str,
    day: BusinessDate,
) -> Option<Vec<TaxCase>> {
    let (ship_to, stated_minor) = (order.ship_to.clone().unwrap_or_default(), tax_minor(order));
    let (mut cases, mut is_changed, mut is_spread) = (Vec::<TaxCase>::new(), false, false);
    for line in &mut order.lines {
        let item = line.stock_key.as_ref().map_or("", |key| key.item.as_str());
        let Some(price) = line.price.as_mut() else { continue };
        let Some(due) = rates.vat_due(price, &ship_to, class_of(item), day) else { continue };
        let Some(new) = retaxed(price, |price| set_taxes(price, &due)) else { continue };
        let net_minor = price.sales_minor - price.discount_minor;
        is_spread |= price.taxes.iter().any(|tax| tax.taxable_minor != net_minor);
        let is_other = rates_of(&price.taxes) != rates_of(&due) && Charge::from(&*price).tax_minor() > 0;
        if is_other && cases.iter().all(|case| case.id != item) {
            let (id, stated, due) = (&order.order_id, percent(&price.taxes), percent(&due));
            let text = format!("order {id} stated {stated} VAT for this item, and is booked at {due} by its tax class");
            cases.push(TaxCase { kind: "item", id: item.to_owned(), text });
        }
        (*price, is_changed) = (new, true);
    }
    if !is_changed {
        return None;
    }
    // Goods without tax get theirs later, and so do their charges.
    let Order { lines, charges, .. } = order;
    let mut goods = Order { lines: lines.clone(), ship_to: Some(ship_to), ..Order::default() };
    if rates.tax(&mut goods, &class_of, day).is_ok() {
        for price in charges.iter_mut().filter_map(|charge| charge.price.as_mut()).filter(|price| states_vat(price)) {
            if let Some(new) = retaxed(price, |price| tax_like_goods(price, &goods.lines)) {
                *price = new;
            }
        }
    }
    // A file states a tax once, and its import spreads that over all lines. So only the sum says whether the shop was wrong.
    let due_minor = tax_minor(order);
    if is_spread || cases.is_empty() {
        let [stated, due] = [stated_minor, due_minor].map(|minor| money_text(minor, &order.currency_code));
        let text = format!(
            "order {} stated {stated} of VAT, and is booked with {due} by its items' tax classes",
            order.order_id
        );
        let differs = stated_minor.abs_diff(due_minor) > prices(order).count() as u64;
        cases = Vec::from_iter(differs.then(|| TaxCase { kind: "channel", id: order.channel.clone(), text }));
    }
    Some(cases)
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{ChargeKind, OrderCharge, OrderLine, Place, StockKey, TaxRegime};
    use stockmesh_proto::prices::order_total_minor;

    use super::super::tests::packaged;
    use super::*;

    /// A price of `net_minor`, of which `taxable_minor` bear VAT.
    fn price(net_minor: i64, taxable_minor: i64, (country, percent): (&str, u32)) -> Option<LinePrice> {
        let (jurisdiction, regime, rate_ppm) = (country.to_owned(), TaxRegime::Vat.into(), percent * 10_000);
        let tax_minor = taxable_minor * i64::from(percent) / 100;
        let taxes = vec![TaxLine { jurisdiction, regime, rate_ppm, taxable_minor, tax_minor }];
        Some(LinePrice { sales_minor: net_minor, taxes, ..LinePrice::default() })
    }

    fn order(to: (&str, &str), prices: [Option<LinePrice>; 2]) -> Order {
        let line = |(item, price): (&str, _)| {
            let stock_key = Some(StockKey { item: item.into(), ..StockKey::default() });
            OrderLine { stock_key, quantity: 1, price, ..OrderLine::default() }
        };
        let ship_to = Some(Place { country_code: to.0.into(), postal_code: to.1.into(), ..Place::default() });
        let lines = ["MUG", "ATLAS"].into_iter().zip(prices).map(line).collect();
        Order { channel: "web".into(), currency_code: "GBP".into(), ship_to, lines, ..Order::default() }
    }

    /// The tax of each price, and the ids of the cases.
    fn corrected(mut order: Order) -> (Vec<i64>, String) {
        let (total_minor, day) = (order_total_minor(&order), BusinessDate::parse("2026-12-24").unwrap());
        let cases = correct(&packaged(), &mut order, |item| if item == "ATLAS" { "books" } else { "" }, day);
        assert_eq!(order_total_minor(&order), total_minor);
        let ids: Vec<String> = cases.into_iter().flatten().map(|case| case.id).collect();
        (prices(&order).map(|price| Charge::from(price).tax_minor()).collect(), ids.join(" "))
    }

    #[test]
    fn stated_vat_follows_the_class_and_the_total_stays() {
        let (leeds, full, none) = (("GB", "LS1 1AA"), ("GB", 20), ("GB", 0));
        for (case, to, [mug, atlas], taxes, ids) in [
            ("right", leeds, [full, none], [800, 0], ""),
            ("both wrong", leeds, [("GB", 5), full], [700, 0], "MUG ATLAS"),
            ("a marketplace remits it", leeds, [none, none], [0, 0], ""),
            ("a business abroad", ("DE", "10115"), [("DE", 0); 2], [0, 0], ""),
            ("an export", ("GB", "JE2 3AB"), [full, none], [0, 0], "MUG"),
            ("the seller's own VAT", ("FR", "75001"), [("DE", 19); 2], [760, 311], "ATLAS"),
            ("a country without rates", ("AU", "2000"), [("AU", 10); 2], [400, 400], ""),
        ] {
            let order = order(to, [mug, atlas].map(|rate| price(4_000, 4_000, rate)));
            assert_eq!(corrected(order), (taxes.to_vec(), ids.to_owned()), "{case}");
        }
    }

    #[test]
    fn the_delivery_follows_corrected_goods() {
        let mut order = order(("GB", ""), [price(4_000, 4_000, ("GB", 20)), price(10_000, 10_000, ("GB", 20))]);
        let price = price(2_000, 2_000, ("GB", 20));
        order.charges.push(OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price });
        // A quarter of the goods, and so 6.00 of the delivery, bears VAT.
        assert_eq!(corrected(order), (vec![800, 0, 100], "ATLAS".to_owned()));
    }

    #[test]
    fn vat_that_an_import_spread_goes_to_its_goods_and_is_a_case_only_if_its_sum_is_wrong() {
        // Each line cost 48.00.
        let spread =
            |tax_minor: i64| order(("GB", ""), [(); 2].map(|()| price(4_800 - tax_minor, tax_minor * 5, ("GB", 20))));
        assert_eq!(corrected(spread(400)), (vec![800, 0], String::new()));
        assert_eq!(corrected(spread(300)), (vec![800, 0], "web".to_owned()));
    }
}
