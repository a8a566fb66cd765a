//! Taxes of prices and charges.

use proptest::prelude::*;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::convert::check_price;
use stockmesh_proto::prices::{set_taxes, tax_like_goods};
use stockmesh_types::{Charge, Reason};

fn rate(jurisdiction: &str, rate_ppm: u32) -> wire::TaxLine {
    let regime = wire::TaxRegime::Vat.into();
    wire::TaxLine { jurisdiction: jurisdiction.into(), regime, rate_ppm, ..wire::TaxLine::default() }
}

fn seen(sales_minor: i64, discount_minor: i64) -> wire::LinePrice {
    wire::LinePrice { sales_minor, discount_minor, taxes_inside: true, ..wire::LinePrice::default() }
}

#[test]
fn a_price_with_tax_in_it_is_what_the_customer_saw() {
    let mut price = seen(999, 0);
    set_taxes(&mut price, &[rate("GB", 200_000)]).unwrap();
    // 9.99 x 20 / 120 = 1.665, to the even penny.
    assert_eq!((price.sales_minor, price.taxes[0].tax_minor), (833, 166));
    check_price(&Some(price.clone()), "p").unwrap();
    // The shop rounds half up: a minor unit apart is its right, two are not.
    let told = |sales_minor, tax_minor| {
        let taxes = vec![wire::TaxLine { taxable_minor: sales_minor, tax_minor, ..rate("GB", 200_000) }];
        check_price(&Some(wire::LinePrice { sales_minor, taxes, ..price.clone() }), "p").map_err(|wrong| wrong.reason)
    };
    assert_eq!((told(832, 167), told(831, 168)), (Ok(()), Err(Reason::TaxMismatch)));
    // Without the word that taxes are inside, 9.99 can't be said.
    let plain = wire::LinePrice { taxes_inside: false, ..price };
    assert_eq!(check_price(&Some(plain), "p").unwrap_err().reason, Reason::TaxMismatch);
}

#[test]
fn a_discount_is_seen_with_its_tax_too() {
    let mut price = seen(999, 100);
    set_taxes(&mut price, &[rate("GB", 200_000)]).unwrap();
    // 8.99 has 1.50 in it, 1.00 has 0.17.
    assert_eq!((price.sales_minor, price.discount_minor, price.taxes[0].tax_minor), (832, 83, 150));
    assert_eq!(Charge::from(&price).owed_minor(), 899);
    // Taxed anew, it is still what was seen.
    set_taxes(&mut price, &[rate("GB", 50_000)]).unwrap();
    assert_eq!((price.taxes[0].tax_minor, Charge::from(&price).owed_minor()), (43, 899));
}

fn goods(sales_minor: i64, rates: &[wire::TaxLine]) -> wire::OrderLine {
    let mut price = wire::LinePrice { sales_minor, ..wire::LinePrice::default() };
    set_taxes(&mut price, rates).unwrap();
    wire::OrderLine { price: Some(price), ..wire::OrderLine::default() }
}

#[test]
fn a_charge_is_taxed_like_its_goods() {
    let (full, food, county) = (rate("GB", 200_000), rate("GB", 0), rate("GB-X", 10_000));
    let mut delivery = wire::LinePrice { sales_minor: 399, ..wire::LinePrice::default() };
    tax_like_goods(&mut delivery, &[goods(1_000, std::slice::from_ref(&full))]).unwrap();
    assert_eq!((delivery.taxes.len(), delivery.taxes[0].tax_minor), (1, 80));
    // Three quarters of the goods are food: 3.99 are 2.99 and 1.00.
    let mixed = [goods(3_000, std::slice::from_ref(&food)), goods(1_000, std::slice::from_ref(&full))];
    tax_like_goods(&mut delivery, &mixed).unwrap();
    let told: Vec<_> = delivery.taxes.iter().map(|tax| (tax.rate_ppm, tax.taxable_minor, tax.tax_minor)).collect();
    assert_eq!(told, [(0, 299, 0), (200_000, 100, 20)]);
    check_price(&Some(delivery.clone()), "p").unwrap();
    // The same tax on goods with other taxes beside it is one tax of the charge.
    let sets = [goods(500, &[full.clone(), county]), goods(500, &[full])];
    tax_like_goods(&mut delivery, &sets).unwrap();
    let told: Vec<_> = delivery.taxes.iter().map(|tax| (tax.taxable_minor, tax.tax_minor)).collect();
    assert_eq!((told.len(), told.contains(&(399, 80))), (2, true), "{told:?}");
    check_price(&Some(delivery), "p").unwrap();
}

proptest! {
    /// Without `taxes_inside`, 34 of the 100 prices ending in .99 up to 99.99 could not be expressed.
    #[test]
    fn every_price_can_be_seen(sales in 0i64..1_000_000, discount in 0i64..1_000, rate_ppm in 0u32..300_000) {
        let mut price = seen(sales, discount.min(sales));
        set_taxes(&mut price, &[rate("GB", rate_ppm)]).unwrap();
        prop_assert_eq!(Charge::from(&price).owed_minor(), sales - discount.min(sales));
        check_price(&Some(price), "p").unwrap();
    }
}
