//! Tax rates by place, class and day.

use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::prices::order_total_minor;
use stockmesh_proto::tax_rates::{EXEMPT, TaxRate, TaxRates};
use stockmesh_types::{BusinessDate, Reason};

fn day(text: &str) -> BusinessDate {
    BusinessDate::parse(text).unwrap()
}

fn rate(country: &str, postal_code: &str, class: &str, from: &str, (jurisdiction, rate_ppm): (&str, u32)) -> TaxRate {
    let regime = if country == "US" { wire::TaxRegime::SalesTax } else { wire::TaxRegime::Vat };
    let tax = wire::TaxLine {
        jurisdiction: jurisdiction.into(),
        regime: regime.into(),
        rate_ppm,
        ..wire::TaxLine::default()
    };
    let (country_code, postal_code, class) = (country.into(), postal_code.into(), class.into());
    TaxRate { country_code, postal_code, class, from: day(from), tax }
}

fn rates() -> TaxRates {
    [
        rate("GB", "", "", "2010-01-01", ("GB", 175_000)),
        rate("GB", "", "", "2011-01-04", ("GB", 200_000)),
        rate("GB", "", "books", "2010-01-01", ("GB", 0)),
        // The Canary Islands have a tax of their own, and none of Spain's.
        rate("ES", "", "", "2012-09-01", ("ES", 210_000)),
        rate("ES", "35", "", "2012-09-01", ("ES", 0)),
        rate("ES", "35", "", "2012-09-01", ("ES-CN", 70_000)),
        // A state and a county.
        rate("US", "4", "", "2020-01-01", ("US-OH", 57_500)),
        rate("US", "441", "", "2020-01-01", ("US-OH-CUY", 22_500)),
    ]
    .into_iter()
    .collect()
}

fn found(place: (&str, &str), class: &str, on: &str) -> Result<Vec<(String, u32)>, Reason> {
    let place = wire::Place { country_code: place.0.into(), postal_code: place.1.into(), ..wire::Place::default() };
    let taxes = rates().taxes(&place, class, day(on)).map_err(|reject| reject.reason)?;
    Ok(taxes.into_iter().map(|tax| (tax.jurisdiction, tax.rate_ppm)).collect())
}

#[test]
fn a_rate_is_found_by_place_class_and_day() {
    let of = |all: &[(&str, u32)]| Ok(all.iter().map(|(name, ppm)| ((*name).to_owned(), *ppm)).collect::<Vec<_>>());
    for (place, class, on, taxes) in [
        (("GB", "SW1A 1AA"), "", "2011-01-03", of(&[("GB", 175_000)])),
        (("GB", "SW1A 1AA"), "", "2011-01-04", of(&[("GB", 200_000)])),
        (("GB", ""), "books", "2026-12-24", of(&[("GB", 0)])),
        (("UK", "N1 1AA"), "", "2026-12-24", of(&[("GB", 200_000)])),
        (("GB", "je2 3ab"), "", "2026-12-24", of(&[("GB", 0)])),
        (("GB", "BT1 1AA"), "", "2026-12-24", of(&[("GB", 200_000)])),
        (("ES", "38001"), "", "2026-12-24", of(&[("ES", 0)])),
        (("ES", "28001"), "", "2026-12-24", of(&[("ES", 210_000)])),
        (("ES", "35 001"), "", "2026-12-24", of(&[("ES", 0), ("ES-CN", 70_000)])),
        (("US", "43004"), "", "2026-12-24", of(&[("US-OH", 57_500)])),
        (("US", "44114"), "", "2026-12-24", of(&[("US-OH", 57_500), ("US-OH-CUY", 22_500)])),
        (("GB", ""), "", "2009-12-31", Err(Reason::InvalidValue)),
        (("GB", ""), "boks", "2026-12-24", Err(Reason::InvalidValue)),
        (("AU", ""), "", "2026-12-24", Err(Reason::InvalidValue)),
    ] {
        assert_eq!(found(place, class, on), taxes, "{place:?} {class:?} {on}");
    }
}

fn line(item: &str, sales_minor: i64, taxes_inside: bool) -> wire::OrderLine {
    let price = Some(wire::LinePrice { sales_minor, taxes_inside, ..wire::LinePrice::default() });
    let stock_key = Some(wire::StockKey { item: item.into(), ..wire::StockKey::default() });
    wire::OrderLine { line: 1, quantity: 1, stock_key, price, ..wire::OrderLine::default() }
}

fn order(country_code: &str, postal_code: &str, lines: Vec<wire::OrderLine>) -> wire::Order {
    let (country_code, postal_code) = (country_code.into(), postal_code.into());
    let ship_to = Some(wire::Place { country_code, postal_code, ..wire::Place::default() });
    wire::Order { ship_to, lines, ..wire::Order::default() }
}

fn class_of(item: &str) -> &'static str {
    if item == "ATLAS" { "books" } else { "" }
}

#[test]
fn an_order_gets_its_taxes() {
    let taxes = |price: &Option<wire::LinePrice>| {
        price.iter().flat_map(|price| &price.taxes).map(|tax| (tax.taxable_minor, tax.tax_minor)).collect::<Vec<_>>()
    };
    let mut seen = order("GB", "", vec![line("MUG", 999, true), line("ATLAS", 999, true)]);
    let price = Some(wire::LinePrice { sales_minor: 399, taxes_inside: true, ..wire::LinePrice::default() });
    seen.charges.push(wire::OrderCharge { charge: 1, kind: wire::ChargeKind::Delivery.into(), price });
    rates().tax(&mut seen, class_of, day("2026-12-24")).unwrap();
    assert_eq!([taxes(&seen.lines[0].price), taxes(&seen.lines[1].price)], [[(833, 166)], [(999, 0)]]);
    // Of the net value 999 are free of tax and 833 are not: 3.99 are 2.18 and 1.81, of which 0.30 are tax.
    assert_eq!(taxes(&seen.charges[0].price), [(218, 0), (151, 30)]);
    assert_eq!(order_total_minor(&seen), 999 + 999 + 399);

    // 10.00 in Cleveland: 0.575 for the state and 0.225 for the county, to the even cent.
    let mut added = order("US", "44114", vec![line("MUG", 1_000, false)]);
    rates().tax(&mut added, class_of, day("2026-12-24")).unwrap();
    assert_eq!(taxes(&added.lines[0].price), [(1_000, 58), (1_000, 22)]);
    // A tax that the shop names stays.
    let named = added.clone();
    rates().tax(&mut added, class_of, day("2010-01-01")).unwrap();
    assert_eq!(added, named);
}

#[test]
fn exempt_goods_are_outside_the_base_and_zero_rated_goods_in_it() {
    let mut seen = order("GB", "", vec![line("STAMP", 850, true), line("STAMP", 850, false), line("ATLAS", 999, true)]);
    rates().tax(&mut seen, |item| if item == "STAMP" { EXEMPT } else { "books" }, day("2026-12-24")).unwrap();
    let prices = seen.lines.iter().filter_map(|line| line.price.as_ref());
    let taxed = prices.map(|price| (price.sales_minor, price.taxes[0].taxable_minor, price.taxes[0].tax_minor));
    assert_eq!(taxed.collect::<Vec<_>>(), [(850, 0, 0), (850, 0, 0), (999, 999, 0)]);
}

#[test]
fn taxes_of_shops_are_compared_to_the_minor_unit() {
    let on = day("2026-12-24");
    let taxed = |rate_ppm, tax_minor| {
        let mut order = order("GB", "", vec![line("MUG", 1_000, false)]);
        let tax = rate("GB", "", "", "2026-01-01", ("GB", rate_ppm)).tax;
        let tax = wire::TaxLine { taxable_minor: 1_000, tax_minor, ..tax };
        order.lines[0].price.as_mut().unwrap().taxes.push(tax);
        rates().difference(&order, class_of, on)
    };
    assert_eq!(taxed(200_000, 200), None);
    assert_eq!(taxed(199_000, 199), None);
    let message = "line 1 has 30 minor units of tax, and the rates of GB on 2026-12-24 give 200";
    assert_eq!(taxed(30_000, 30).as_deref(), Some(message));
    // An exempt customer, and a country without rates.
    assert_eq!(rates().difference(&order("GB", "", vec![line("MUG", 1_000, false)]), class_of, on), None);
}
