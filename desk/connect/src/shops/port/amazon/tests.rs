//! Tests of the adapter's pure parts, on orders and offers in Amazon's form.

use serde_json::{Value, json};
use stockmesh_desk_core::shops::ShopParcel;
use stockmesh_proto::common::v1::{LinePrice, Order as WireOrder};
use stockmesh_types::{Charge, HOUR_MS};

use super::super::{Settings, State};
use super::book::{Book, Search};
use super::objects::{Offer, Order};
use super::*;
use crate::shops::conversion;

/// 2027-03-01T09:00:00Z.
const PLACED_MS: i64 = 1_803_891_600_000;
const UK: &str = "UK";

fn money(amount: &str) -> Value {
    json!({ "amount": amount, "currencyCode": "GBP" })
}

/// `parts`: such as `ITEM 10.00, TAX 2.00 ITEM=1.50 SHIPPING=0.50`.
fn line(id: &str, units: i64, parts: &str, total: &str) -> Value {
    let part = |part: &str| {
        let words = Vec::from_iter(part.split(' '));
        let details = words[2..].iter().filter_map(|word| word.split_once('='));
        let details =
            Vec::from_iter(details.map(|(subtype, value)| json!({ "subtype": subtype, "value": money(value) })));
        json!({ "type": words[0], "subtotal": money(words[1]), "detailedBreakdowns": details })
    };
    json!({
        "orderItemId": id, "quantityOrdered": units, "product": { "sellerSku": "MUG", "title": "Mug" },
        "proceeds": { "proceedsTotal": money(total), "breakdowns": Vec::from_iter(parts.split(", ").map(part)) },
    })
}

fn remitted(mut line: Value) -> Value {
    line["tax"] = json!({ "taxCollections": [{ "model": "MARKETPLACE_FACILITATOR" }] });
    line
}

fn order(lines: &[Value]) -> Value {
    json!({
        "orderId": "026-1-1", "createdTime": "2027-03-01T09:00:00Z", "lastUpdatedTime": "2027-03-01T09:30:00Z",
        "salesChannel": { "marketplaceId": UK, "marketplaceName": "Amazon.co.uk" },
        "buyer": { "buyerEmail": "relay@example.com" },
        "recipient": { "deliveryAddress": {
            "name": "Ada Example", "addressLine1": "1 Fern Way", "city": "Leeds", "postalCode": "LS11AA", "countryCode": "GB",
        } },
        "fulfillment": {
            "fulfillmentStatus": "UNSHIPPED", "fulfilledBy": "MERCHANT",
            "shipByWindow": { "latestDateTime": "2027-03-02T23:59:59Z" },
            "deliverByWindow": { "latestDateTime": "2027-03-06T07:59:59Z" },
        },
        "orderItems": lines,
    })
}

fn two_mugs() -> Value {
    order(&[line("1", 2, "ITEM 24.00", "24.00")])
}

fn with(mut value: Value, pointer: &str, field: &str, content: Value) -> Value {
    value.pointer_mut(pointer).unwrap()[field] = content;
    value
}

fn read(value: Value) -> Order {
    kit::http::json::from_value(value).unwrap()
}

fn convert_at(value: Value, now_ms: i64) -> (Placed, InShop) {
    order::convert(&read(value), &[UK.to_owned()], now_ms).unwrap()
}

fn booked(value: Value) -> WireOrder {
    let (placed, _) = convert_at(value, PLACED_MS);
    assert_eq!(placed.state, State::Open);
    let request = conversion::request(&placed, "amazon", &Settings::shopify("")).unwrap();
    assert_eq!(request.customer.unwrap().email, "");
    request.order.unwrap()
}

/// Each line and then each charge: what is owed, and the rate and amount of its stated tax.
fn prices(order: &WireOrder) -> Vec<(i64, Option<(u32, i64)>)> {
    let all = order.lines.iter().map(|line| &line.price).chain(order.charges.iter().map(|charge| &charge.price));
    let figures = |price: &LinePrice| {
        (Charge::from(price).owed_minor(), price.taxes.first().map(|tax| (tax.rate_ppm, tax.tax_minor)))
    };
    all.flatten().map(figures).collect()
}

fn parcel(name: &str, tracking: &str, units: i64) -> ShopParcel {
    let (name, tracking, units) = (name.into(), tracking.into(), [("026-1-1/1".to_owned(), units)].into());
    ShopParcel {
        name,
        tracking,
        units,
        carrier: "RoyalMail".into(),
        left_ms: PLACED_MS + HOUR_MS + 7,
        ..Default::default()
    }
}

#[test]
fn an_order_costs_its_total_whether_or_not_its_parts_include_tax() {
    let (vat, by_table) = (|minor| Some((200_000, minor)), None);
    for (parts, total, expected) in [
        (
            "ITEM 20.00, SHIPPING 5.00, TAX 5.00 ITEM=4.00 SHIPPING=1.00",
            "30.00",
            vec![(2_400, vat(400)), (600, vat(100))],
        ),
        (
            "ITEM 24.00, SHIPPING 6.00, TAX 5.00 ITEM=4.00 SHIPPING=1.00",
            "30.00",
            vec![(2_400, vat(400)), (600, vat(100))],
        ),
        ("ITEM 24.00, SHIPPING 6.00, TAX 5.00", "30.00", vec![(2_400, vat(400)), (600, vat(100))]),
        ("ITEM 24.00, SHIPPING 6.00, TAX 0.00", "30.00", vec![(2_400, by_table), (600, by_table)]),
        ("ITEM 30.00, DISCOUNT -6.00, TAX 4.00", "24.00", vec![(2_400, vat(400))]),
        ("ITEM 30.00, DISCOUNT 6.00, GIFT_WRAP 3.00", "27.00", vec![(2_400, by_table), (300, by_table)]),
        (
            "ITEM 24.00, SHIPPING 6.00, DISCOUNT 6.00 SHIPPING=6.00, TAX 4.00 ITEM=4.00 SHIPPING=1.00 DISCOUNT=-1.00",
            "24.00",
            vec![(2_400, vat(400))],
        ),
        (
            "ITEM 20.00, SHIPPING 1.00, TAX 4.20 ITEM=4.00 SHIPPING=0.20",
            "25.20",
            vec![(2_400, vat(400)), (120, vat(20))],
        ),
        // Both 20 % and 21 % would explain it.
        ("ITEM 0.99, TAX 0.17", "0.99", vec![(99, by_table)]),
        ("ITEM 0.00", "0.00", vec![(0, by_table)]),
    ] {
        assert_eq!(prices(&booked(order(&[line("1", 1, parts, total)]))), expected, "{parts}");
    }
}

#[test]
fn tax_that_amazon_remits_is_left_out_line_by_line() {
    let (theirs, at_zero) = (remitted(line("1", 1, "ITEM 24.00, SHIPPING 6.00, TAX 5.00", "30.00")), Some((0, 0)));
    assert_eq!(prices(&booked(order(std::slice::from_ref(&theirs)))), [(2_000, at_zero), (500, at_zero)]);
    let ours = line("2", 1, "ITEM 12.00, SHIPPING 3.00", "15.00");
    assert_eq!(prices(&booked(order(&[theirs, ours]))), [(2_500, at_zero), (1_200, None), (300, None)]);
    let in_us = |line| with(order(&[line]), "/recipient/deliveryAddress", "countryCode", json!("US"));
    for total in ["21.45", "20.00"] {
        assert_eq!(prices(&booked(in_us(remitted(line("1", 1, "ITEM 20.00, TAX 1.45", total))))), [(2_000, at_zero)]);
    }
    assert_eq!(prices(&booked(in_us(line("1", 1, "ITEM 20.00, TAX 1.45", "21.45")))), [(2_145, Some((72_500, 145)))]);
}

#[test]
fn an_order_that_the_network_would_get_wrong_waits_for_a_person() {
    let priced = |parts, total| order(&[line("1", 1, parts, total)]);
    for (value, why) in [
        (priced("ITEM 20.00, TAX 4.00", "25.00"), "but its total is"),
        (priced("ITEM 20.00, DISCOUNT 25.00", "-5.00"), "exceeds its price"),
        (priced("ITEM many", "1.00"), "is not an amount"),
        (with(two_mugs(), "", "proceeds", json!({ "grandTotal": money("25.00") })), "its lines come to"),
        (with(two_mugs(), "/orderItems/0", "proceeds", json!({})), "states no price"),
        (with(two_mugs(), "/salesChannel", "marketplaceId", json!("DE")), "is not chosen"),
        (with(two_mugs(), "", "programs", json!(["PRIME", "IN_STORE_PICK_UP"])), "a pickup"),
        (with(two_mugs(), "/orderItems/0/product", "condition", json!({ "conditionType": "USED" })), "not new"),
        (with(two_mugs(), "/orderItems/0", "fulfillment", json!({ "quantityFulfilled": 1 })), "partly shipped"),
    ] {
        let state = convert_at(value, PLACED_MS).0.state;
        assert!(matches!(&state, State::Wrong(text) if text.contains(why)), "{why}: {state:?}");
    }
    let hidden = read(with(two_mugs(), "", "recipient", json!({})));
    assert!(order::convert(&hidden, &[UK.to_owned()], PLACED_MS).unwrap_err().contains("Direct-to-Consumer"));
}

#[test]
fn only_an_unshipped_order_of_the_seller_is_taken_and_a_pending_one_keeps_its_units() {
    let bare = with(with(two_mugs(), "/orderItems/0", "proceeds", json!({})), "", "recipient", json!({}));
    for (field, word, state, unshipped) in [
        ("fulfillmentStatus", "PENDING", State::Unpaid, 2),
        ("fulfillmentStatus", "CANCELLED", State::Over, 0),
        ("fulfillmentStatus", "SHIPPED", State::Over, 0),
        ("fulfilledBy", "AMAZON", State::Over, 0),
    ] {
        let value = with(bare.clone(), "/fulfillment", field, json!(word));
        assert_eq!(read(value.clone()).unshipped().iter().map(|(_, units)| units).sum::<i64>(), unshipped, "{word}");
        assert_eq!(convert_at(value, PLACED_MS).0.state, state, "{word}");
    }
}

#[test]
fn the_network_gets_the_day_of_delivery_and_only_the_district_of_the_buyer() {
    assert_eq!(booked(two_mugs()).delivery.unwrap().deliver_by, "2027-03-05");
    for (country, code, district) in [
        ("GB", "LS11AA", "LS1"),
        ("GB", "SW1A 1AA", "SW1A"),
        ("US", "98101-1234", "98101"),
        ("CA", "K1A0B1", "K1A"),
        ("NL", "1012AB", "1012"),
    ] {
        let address = "/recipient/deliveryAddress";
        let value = with(with(two_mugs(), address, "countryCode", json!(country)), address, "postalCode", json!(code));
        assert_eq!(booked(value).ship_to.unwrap().postal_code, district);
    }
}

#[test]
fn a_request_to_cancel_and_a_near_deadline_call_a_person() {
    let stop =
        |value, hours| convert_at(value, PLACED_MS + hours * HOUR_MS).1.details.unwrap().stop.unwrap_or_default();
    assert_eq!(stop(two_mugs(), 30), "");
    assert!(stop(two_mugs(), 31).contains("latest shipping day"));
    let asked =
        with(two_mugs(), "/orderItems/0", "cancellation", json!({ "cancellationRequest": { "requester": "BUYER" } }));
    assert!(stop(asked.clone(), 0).contains("asks to cancel"));
    assert_eq!(stop(with(asked, "/fulfillment", "fulfillmentStatus", json!("SHIPPED")), 99), "");
}

#[test]
fn a_confirmation_repeats_its_reference_and_needs_carrier_and_tracking() {
    let order = read(two_mugs());
    let detail = |parcel| confirmation::request(&order, &parcel).map(|body| body["packageDetail"].clone());
    let first = detail(parcel("dc-1 s-1", "T1", 1)).unwrap();
    assert_eq!((&first["carrierCode"], &first["shipDate"]), (&json!("Royal Mail"), &json!("2027-03-01T10:00:00Z")));
    assert_eq!(first["orderItems"], json!([{ "orderItemId": "1", "quantity": 1 }]));
    let reference = &first["packageReferenceId"];
    assert!(reference.as_str().unwrap().parse::<i32>().unwrap() > 0);
    assert_eq!(&detail(parcel("dc-1 s-1", "T2", 1)).unwrap()["packageReferenceId"], reference);
    assert_ne!(&detail(parcel("dc-1 s-2", "T1", 1)).unwrap()["packageReferenceId"], reference);
    let by_bike = detail(ShopParcel { carrier: "Bikes".into(), ..parcel("a", "T1", 1) }).unwrap();
    assert_eq!((&by_bike["carrierCode"], &by_bike["carrierName"]), (&json!("Other"), &json!("Bikes")));
    assert!(detail(parcel("a", "", 1)).is_err());
}

#[test]
fn a_confirmed_parcel_counts_once_before_and_after_amazon_shows_it() {
    let fulfilled = with(two_mugs(), "/orderItems/0", "fulfillment", json!({ "quantityFulfilled": 1 }));
    let package = json!([{ "trackingNumber": "T1", "packageItems": [{ "orderItemId": "1", "quantity": 1 }] }]);
    let mut book = Book::default();
    book.put(read(two_mugs()), false, 0);
    book.note_confirmed("026-1-1", &parcel("a", "T1", 1));
    for value in [two_mugs(), fulfilled.clone(), with(fulfilled, "", "packages", package)] {
        let order = book.put(read(value), false, 0);
        assert_eq!((order.parcels().len(), order.unshipped()[0].1), (1, 1));
    }
    book.doubt("026-1-1");
    book.put(read(two_mugs()), false, 0);
    assert!(book.get("026-1-1").is_none(), "a search may be older than a confirmation without an answer");
}

#[test]
fn searches_overlap_and_the_stored_place_waits_for_their_last_page() {
    let (mut book, now, pause, delay) = (Book::default(), PLACED_MS + HOUR_MS, 240_000, 300_000);
    let first = book.due(PLACED_MS, now, pause, delay).unwrap();
    assert_eq!((first.is_sweep, first.from_ms), (false, PLACED_MS - delay));
    book.put(read(two_mugs()), false, now);
    assert_eq!(Vec::from_iter(book.take_changes().iter().map(|one| one.changed_ms)), [0]);
    book.finish(&first, now);
    assert!(book.due(0, now, pause, delay).unwrap().is_sweep);
    book.put(read(two_mugs()), false, now);
    book.finish(&Search::sweep(now), now);
    assert!(book.take_changes().is_empty() && book.due(0, now + pause - 1, pause, delay).is_none());
    assert_eq!(book.due(0, now + pause, pause, delay).unwrap().from_ms, now - delay);
    book.finish(&Search::sweep(now + 1), now + 1);
    assert!(book.take_changes().len() == 1 && book.get("026-1-1").is_none(), "a sweep has not found the open order");
}

#[test]
fn only_a_new_offer_that_the_seller_ships_has_a_quantity() {
    let quantity = |channels: &[&str], submitted: &str, condition: &str| {
        let channels =
            Vec::from_iter(channels.iter().map(|code| json!({ "fulfillmentChannelCode": code, "quantity": 4 })));
        let offer = json!({
            "sku": "MUG", "summaries": [{ "conditionType": condition }], "fulfillmentAvailability": channels,
            "attributes": { "fulfillment_availability": [{ "fulfillment_channel_code": submitted }] },
        });
        kit::http::json::from_value::<Offer>(offer).unwrap().quantity()
    };
    assert_eq!(quantity(&["DEFAULT"], "DEFAULT", "new_new"), Some(4));
    assert_eq!(quantity(&["DEFAULT"], "DEFAULT", "used_good"), None);
    assert_eq!(quantity(&["DEFAULT"], "AMAZON_EU", "new_new"), None);
    assert_eq!(quantity(&["DEFAULT", "AMAZON_EU"], "DEFAULT", "new_new"), None);
    assert_eq!(quantity(&[], "DEFAULT", "new_new"), None);
}

#[test]
fn a_new_price_keeps_the_other_terms_of_an_offer() {
    let price = |value: f64| json!([{ "schedule": [{ "value_with_tax": value }] }]);
    let terms = |consumers: f64| {
        vec![
            json!({ "marketplace_id": UK, "currency": "GBP", "audience": "B2B", "our_price": price(8.0) }),
            json!({ "marketplace_id": UK, "currency": "GBP", "our_price": price(consumers), "discounted_price": price(7.0) }),
        ]
    };
    let offer = Offer { attributes: json!({ "purchasable_offer": terms(9.99) }), ..Offer::default() };
    assert_eq!(offer.repriced(UK, "GBP", 12.5), Some(terms(12.5)));
    assert_eq!([offer.repriced(UK, "GBP", 9.99), offer.repriced(UK, "EUR", 12.5)], [None, None]);
}

#[test]
fn a_secret_is_announced_thirty_days_before_it_expires() {
    let warning = |date| expiry_warning(date, PLACED_MS).unwrap_or_default();
    assert_eq!([warning("2027-04-01"), warning("")], ["", ""]);
    assert!(warning("2027-03-31").contains("expires in 30 days") && warning("2027-02-28").contains("has expired"));
}
