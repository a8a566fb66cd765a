//! Tests the taxes of amended orders, with amounts worked out by hand.

use stockmesh_proto::common::v1::{ChargeKind, StockKey, TaxRegime};
use stockmesh_proto::coordinator::v1::{CancelLine, OrderLineStatus};
use stockmesh_proto::tax_rates::TaxRate;

use super::*;

fn vat(country: &str, percent: u32) -> TaxLine {
    TaxLine {
        jurisdiction: country.into(),
        regime: TaxRegime::Vat.into(),
        rate_ppm: percent * 10_000,
        ..Default::default()
    }
}

fn taxes(differences: Differences) -> Taxes {
    let rate = |(country, class, percent): (&str, &str, u32)| TaxRate {
        country_code: country.into(),
        postal_code: String::new(),
        class: class.into(),
        from: BusinessDate::from_days(0),
        tax: vat(country, percent),
    };
    let rates = [("GB", "", 20), ("GB", "books", 0), ("DE", "", 19), ("DE", "books", 7)].map(rate);
    Taxes { rates: rates.into_iter().collect(), differences, ..Taxes::default() }
}

fn class_of<'a>(item: &str) -> &'a str {
    if item == "ATLAS" { "books" } else { "" }
}

fn place(country: &str) -> Option<Place> {
    Some(Place { country_code: country.into(), ..Place::default() })
}

fn line(line: u32, item: &str, sales_minor: i64) -> OrderLine {
    let stock_key = Some(StockKey { item: item.into(), ..StockKey::default() });
    let price = Some(LinePrice { sales_minor, ..LinePrice::default() });
    OrderLine { line, stock_key, quantity: 1, price, ..OrderLine::default() }
}

fn stated(mut line: OrderLine, tax: TaxLine) -> OrderLine {
    set_taxes(line.price.as_mut().unwrap(), &[tax]).unwrap();
    line
}

/// A British order with delivery for 8.00. Lines without taxes get computed ones.
fn placed(mut lines: Vec<OrderLine>, taxes_inside: bool) -> OrderStatus {
    lines.iter_mut().flat_map(|line| &mut line.price).for_each(|price| price.taxes_inside = taxes_inside);
    let price = Some(LinePrice { sales_minor: 800, taxes_inside, ..LinePrice::default() });
    let charges = vec![OrderCharge { charge: 1, kind: ChargeKind::Delivery.into(), price }];
    let mut order = Order { ship_to: place("GB"), lines, charges, ..Order::default() };
    taxes(Differences::Accept).rates.tax(&mut order, class_of, BusinessDate::from_days(0)).unwrap();
    let status = |line: &OrderLine| OrderLineStatus { line: line.line, ordered: line.quantity, ..Default::default() };
    OrderStatus { lines: order.lines.iter().map(status).collect(), order: Some(order), ..OrderStatus::default() }
}

fn amend_at(
    feature_level: u32,
    differences: Differences,
    status: &OrderStatus,
    request: &AmendOrderRequest,
) -> Result<AmendedTaxes, Reason> {
    let group =
        Group { store: None, class_of: &|item| class_of(item), feature_level, today: BusinessDate::from_days(9) };
    taxes(differences).amend_order(&group, status, request).map_err(|reject| reject.reason)
}

fn amend(status: &OrderStatus, request: &AmendOrderRequest) -> AmendedTaxes {
    amend_at(TAX_CHANGE_LEVEL, Differences::Accept, status, request).unwrap()
}

fn adding(line: OrderLine) -> AmendOrderRequest {
    AmendOrderRequest { add: vec![line], ..AmendOrderRequest::default() }
}

fn sending(country: &str) -> AmendOrderRequest {
    AmendOrderRequest { ship_to: place(country), ..AmendOrderRequest::default() }
}

/// Percent, taxable amount and tax of each tax.
fn shown(price: &Option<LinePrice>) -> Vec<(u32, i64, i64)> {
    let taxes = price.iter().flat_map(|price| &price.taxes);
    taxes.map(|tax| (tax.rate_ppm / 10_000, tax.taxable_minor, tax.tax_minor)).collect()
}

#[test]
fn an_added_line_gets_the_rate_of_its_class_and_the_delivery_follows() {
    let mut status = placed(vec![line(1, "ATLAS", 2_500)], false);
    let request = adding(line(2, "LAMP", 7_500));
    let AmendedTaxes { add, change, more_minor } = amend(&status, &request);
    assert_eq!(shown(&add[0].price), [(20, 7_500, 1_500)]);
    assert_eq!((shown(&change.unwrap().charges[0].price), more_minor), (vec![(0, 200, 0), (20, 600, 120)], 120));
    // A group at level 4 taxes the line, and can't change the charge.
    let earlier = amend_at(4, Differences::Accept, &status, &request).unwrap();
    assert_eq!(earlier, AmendedTaxes { add, change: None, more_minor: 0 });
    // The first shipment has earned the charge.
    status.lines[0].shipped = 1;
    assert_eq!(amend(&status, &request).change.unwrap().charges, []);
}

#[test]
fn the_delivery_follows_the_goods_that_are_left() {
    let status = placed(vec![line(1, "ATLAS", 2_500), line(2, "LAMP", 7_500)], false);
    let lowering = |lines: &[u32]| {
        let lower = lines.iter().map(|line| CancelLine { line: *line, quantity: 1 }).collect();
        amend(&status, &AmendOrderRequest { lower, ..AmendOrderRequest::default() })
    };
    let AmendedTaxes { change, more_minor, .. } = lowering(&[2]);
    assert_eq!((shown(&change.unwrap().charges[0].price), more_minor), (vec![(0, 800, 0)], -120));
    assert_eq!(lowering(&[1, 2]).change, None, "the charge is cancelled as it was paid");
}

#[test]
fn another_destination_has_its_own_rates() {
    let status = placed(vec![line(1, "ATLAS", 2_500), line(2, "LAMP", 7_500)], false);
    let AmendedTaxes { change, more_minor, .. } = amend(&status, &sending("DE"));
    let TaxChange { lines, charges, .. } = change.unwrap();
    assert_eq!([shown(&lines[0].price), shown(&lines[1].price)], [[(7, 2_500, 175)], [(19, 7_500, 1_425)]]);
    assert_eq!(shown(&charges[0].price), [(7, 200, 14), (19, 600, 114)]);
    assert_eq!(more_minor, (175 + 1_425 + 128) - (1_500 + 120));
    let unchanged = amend(&status, &sending("GB")).change.unwrap();
    assert_eq!((unchanged.lines, unchanged.charges), (Vec::new(), Vec::new()));
    assert_eq!(amend_at(5, Differences::Accept, &status, &sending("AU")), Err(Reason::InvalidValue));
    assert_eq!(amend_at(4, Differences::Accept, &status, &sending("DE")), Err(Reason::FeatureLevelTooLow));
    assert_eq!(amend_at(4, Differences::Accept, &status, &sending("GB")), Ok(AmendedTaxes::default()));
}

#[test]
fn prices_with_tax_inside_stay_what_the_customer_saw() {
    let AmendedTaxes { change, more_minor, .. } = amend(&placed(vec![line(1, "LAMP", 11_900)], true), &sending("DE"));
    let TaxChange { lines, charges, .. } = change.unwrap();
    assert_eq!([shown(&lines[0].price), shown(&charges[0].price)], [[(19, 10_000, 1_900)], [(19, 672, 128)]]);
    assert_eq!(more_minor, 0);
}

#[test]
fn taxes_that_the_table_does_not_give_stay_and_raise_a_doubt() {
    let reverse_charge = placed(vec![stated(line(1, "LAMP", 7_500), vat("GB", 0))], false);
    for (request, word) in
        [(adding(line(2, "LAMP", 100)), "line 2 was added without tax"), (sending("DE"), "goes to DE")]
    {
        let AmendedTaxes { add, change, more_minor } = amend(&reverse_charge, &request);
        let TaxChange { lines, charges, difference, .. } = change.unwrap();
        assert_eq!((add, lines.len() + charges.len(), more_minor), (request.add, 0, 0));
        assert!(difference.contains(word), "{difference}");
    }
    let mut untaxed = reverse_charge;
    untaxed.order.as_mut().unwrap().lines = vec![line(1, "LAMP", 7_500)];
    let request = adding(line(2, "LAMP", 100));
    assert_eq!(amend(&untaxed, &request), AmendedTaxes { add: request.add, change: None, more_minor: 0 });
}

#[test]
fn stated_taxes_of_an_added_line_are_compared_as_the_settings_say() {
    let status = placed(vec![line(1, "LAMP", 7_500)], false);
    let request = adding(stated(line(2, "LAMP", 1_000), vat("GB", 5)));
    let is_flagged = |differences| {
        amend_at(5, differences, &status, &request).map(|amended| !amended.change.unwrap().difference.is_empty())
    };
    let outcomes = [Differences::Accept, Differences::Flag, Differences::Refuse].map(is_flagged);
    assert_eq!(outcomes, [Ok(false), Ok(true), Err(Reason::TaxMismatch)]);
    let wrong = adding(stated(line(9, "LAMP", 4_000), vat("GB", 5)));
    let AmendedTaxes { add, change, .. } = amend_at(7, Differences::Correct, &status, &wrong).unwrap();
    assert_eq!(shown(&add[0].price), [(20, 3_500, 700)]);
    assert!(change.unwrap().difference.starts_with("item\tLAMP\t"));
}
