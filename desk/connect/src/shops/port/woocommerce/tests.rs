//! Tests of the WooCommerce adapter's conversions. The amounts are those of a shop of version 11.0.

use kit::http::json::from_value;
use kit::web::KnownSite;
use serde_json::{Value, json};
use stockmesh_desk_core::shops::InShop;
use stockmesh_formats::orders::Paid;
use stockmesh_service::moment;
use stockmesh_types::HOUR_MS;

use super::super::{Amount, Placed, State};
use super::objects::Order;
use super::{order, since, updates};
use crate::shops::orders::unpaid_due_ms;
use crate::shops::port::Settings;

const PLACED: &str = "2027-01-03T10:00:00";

fn line(id: u64, quantity: i64, [subtotal, total, tax]: [&str; 3], rate: u64) -> Value {
    let taxes = json!([{ "id": rate, "total": tax, "subtotal": tax }]);
    json!({ "id": id, "name": "Cup", "sku": "CUP", "quantity": quantity, "subtotal": subtotal, "total": total, "taxes": taxes })
}

/// Three cups at 9.99 with VAT, paid by card.
fn cups() -> Value {
    json!({
        "id": 20, "number": "20", "status": "processing", "currency": "GBP", "total": "29.970000", "total_tax": "4.990000",
        "date_created_gmt": PLACED, "date_modified_gmt": PLACED, "date_paid_gmt": PLACED,
        "shipping": { "first_name": "Zoë", "address_1": "2 Example Road", "country": "GB" },
        "line_items": [line(3, 3, ["24.975000", "24.975000", "4.995000"], 1)],
        "tax_lines": [{ "rate_id": 1, "label": "VAT", "rate_percent": 20 }, { "rate_id": 2, "label": "VAT", "rate_percent": 5 }],
    })
}

fn with(mut order: Value, changes: Value) -> Value {
    order.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    order
}

fn read(order: Value, refunds: &[Value]) -> Order {
    Order { refunds: from_value(refunds.into()).unwrap(), ..from_value(order).unwrap() }
}

fn convert_at(order: &Order, age_ms: i64) -> (Placed, InShop) {
    let site = |id: &str, name: &str| KnownSite {
        id: id.into(),
        name: name.into(),
        kind: Default::default(),
        is_retired: false,
    };
    let sites = [site("york", "York"), site("new-york", "New York")];
    order::convert(order, &sites, moment::parse_ms(&format!("{PLACED}Z")).unwrap() + age_ms).unwrap()
}

fn convert(order: Value) -> (Placed, InShop) {
    convert_at(&read(order, &[]), 0)
}

fn refund(id: u64, units: i64) -> Value {
    let meta = json!([{ "key": "_refunded_item_id", "value": "3" }]);
    let line = json!({ "quantity": -units, "total": "-8.33", "total_tax": "-1.66", "meta_data": meta });
    json!({ "id": id, "amount": "9.99", "date_created_gmt": PLACED, "line_items": [line] })
}

/// The price and the tax of a whole order.
fn sums(placed: &Placed) -> (i64, i64) {
    let all: Vec<&Amount> =
        placed.goods.iter().map(|goods| &goods.amount).chain([&placed.delivery, &placed.fees]).collect();
    (all.iter().map(|one| one.paid_minor).sum(), all.iter().flat_map(|one| &one.taxes).map(|tax| tax.tax_minor).sum())
}

#[test]
fn lines_add_up_to_the_orders_total_and_tax() {
    let mixed = json!({
        "total": "63.610000", "total_tax": "9.000000",
        "line_items": [
            line(3, 3, ["24.975000", "22.483333", "4.496667"], 1), line(4, 1, ["15.000000", "13.491667", "2.698333"], 1),
            line(5, 1, ["14.276190", "12.847619", "0.642381"], 2),
        ],
        "shipping_lines": [line(6, 0, ["", "3.290000", "0.658000"], 1)], "fee_lines": [line(8, 0, ["", "2.500000", "0.500000"], 1)],
    });
    let discount = json!({ "total": "26.970000", "total_tax": "4.490000", "fee_lines": [line(8, 0, ["", "-2.500000", "-0.500000"], 1)] });
    for (changes, price_and_tax) in [(json!({}), (2_997, 499)), (mixed, (6_361, 900)), (discount, (2_697, 449))] {
        let (placed, shop) = convert(with(cups(), changes));
        assert_eq!((&placed.state, sums(&placed), shop.price_minor), (&State::Open, price_and_tax, price_and_tax.0));
        crate::shops::conversion::request(&placed, "web", &Settings::shopify("")).unwrap();
    }
    assert!(matches!(convert(with(cups(), json!({ "total": "20.00" }))).0.state, State::Wrong(_)));
}

#[test]
fn a_status_tells_whether_to_ship_and_only_a_date_whether_it_is_paid() {
    for (status, paid, state, terms) in [
        ("processing", Some(PLACED), State::Open, Paid::Before),
        ("processing", None, State::Open, Paid::OnShipment),
        ("on-hold", None, State::Unpaid, Paid::OnShipment),
        ("failed", None, State::Over, Paid::OnShipment),
        ("trash", Some(PLACED), State::Over, Paid::Before),
    ] {
        let (placed, shop) = convert(with(cups(), json!({ "status": status, "date_paid_gmt": paid })));
        assert_eq!((placed.state, placed.paid, shop.held_minor > 0), (state, terms, paid.is_some()), "{status}");
    }
}

#[test]
fn refunded_units_are_cancelled_until_they_have_shipped() {
    let mut order = with(
        cups(),
        json!({ "meta_data": [{ "key": order::PARCELS, "value": r#"[{"name":"a","tracking":"","units":{"3":2}}]"# }] }),
    );
    order["line_items"][0]["meta_data"] = json!([{ "key": "_restock_refunded_items", "value": "2" }]);
    let (_, shop) = convert_at(&read(order, &[refund(21, 1), refund(22, 1)]), 0);
    let returned: Vec<i64> = shop.details.unwrap().refunds.iter().map(|one| one.lines[0].returned).collect();
    assert_eq!((shop.lines["3"], returned, shop.held_minor), (2, vec![0, 1], 999));
}

#[test]
fn a_refund_names_removed_units_once_and_the_last_one_takes_the_rest_of_the_tax() {
    let lines = |refunds: &[Value], minor, removed| {
        let lines =
            updates::refund_lines(&read(cups(), refunds), minor, "", &[("3".to_owned(), removed)].into()).unwrap();
        json!([lines[0]["quantity"], lines[0]["refund_total"], lines[0]["refund_tax"][0]["refund_total"]])
    };
    assert_eq!(lines(&[], 999, 1), json!([1, "8.33", "1.66"]));
    assert_eq!(lines(&[refund(21, 1)], 999, 1), json!([0, "8.32", "1.67"]));
    assert_eq!(lines(&[refund(21, 1)], 1_998, 3), json!([2, "16.65", "3.33"]));
}

#[test]
fn a_pickup_goes_to_the_site_that_it_names() {
    let pickup = |title| {
        convert(with(
            cups(),
            json!({ "shipping_lines": [{ "id": 9, "method_id": "local_pickup", "method_title": title }] }),
        ))
        .0
    };
    assert_eq!(pickup("Collect in new york").pickup_site, "new-york");
    let unpaid =
        json!({ "date_paid_gmt": null, "shipping_lines": [{ "method_id": "local_pickup", "method_title": "York" }] });
    assert!(matches!(convert(with(cups(), unpaid)).0.state, State::Wrong(why) if why.contains("paid at its pickup")));
    assert!(matches!(pickup("Local pickup").state, State::Wrong(why) if why.contains("none of your sites")));
}

#[test]
fn a_bank_transfer_keeps_its_units_for_days_and_an_abandoned_payment_does_not() {
    let at = |status, age_ms| {
        let changes = json!({ "status": status, "meta_data": [{ "key": order::RESERVATION, "value": "woo.20.a" }] });
        let (placed, _) = convert_at(&read(with(cups(), changes), &[]), age_ms);
        let due_ms = unpaid_due_ms(&Settings::shopify(""), &placed, placed.placed_ms + age_ms).unwrap();
        (placed.reservation_id, due_ms - placed.placed_ms - age_ms < HOUR_MS)
    };
    assert_eq!(at("on-hold", HOUR_MS), ("woo.20.a".to_owned(), true));
    assert_eq!(at("on-hold", 72 * HOUR_MS), ("woo.20.a/3".to_owned(), true));
    assert_eq!(at("pending", 72 * HOUR_MS), ("woo.20.a".to_owned(), false));
}

#[test]
fn polls_name_no_zone_and_reach_over_the_hour_that_clocks_skip() {
    let filter = |time| since("modified_after", moment::parse_ms(time).unwrap());
    assert_eq!(filter("2026-07-01T12:00:00.5Z"), "dates_are_gmt=true&modified_after=2026-07-01T11:59:59");
    assert_eq!(filter("2026-03-29T01:10:00Z"), "dates_are_gmt=true&modified_after=2026-03-29T00:09:59");
}

#[test]
fn a_taxed_download_asks_for_a_journal_and_again_after_its_refund() {
    let state = |refunds: &[Value]| {
        let mut order = read(cups(), refunds);
        order.line_items[0].is_virtual = true;
        let State::Wrong(why) = convert_at(&order, HOUR_MS).0.state else { panic!("nobody is told") };
        why
    };
    assert!(state(&[]).contains("for 29.97 GBP with 4.99 GBP of VAT. They"), "{}", state(&[]));
    assert!(state(&[refund(30, 1)]).contains("and has refunded"));
}
