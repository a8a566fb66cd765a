//! Tests the Medusa adapter against an in-memory fake of Medusa.

use std::collections::BTreeMap;
use std::sync::PoisonError;

use crate::CAPABILITIES;
use kit::testing::config_of;
use kit::web;
use serde_json::{Value, json};
use stockmesh_desk_core::shops::{InShop, News, ShopParcel};
use stockmesh_formats::orders::Paid;
use stockmesh_proto::coordinator::v1::Reservation;
use tokio::net::TcpListener;
use tokio::sync::watch;

use super::super::stock::Ordered;
use super::fake::{FakeMedusa, Shared, order, router};
use super::medusa::{Medusa, placed};
use super::{Placed, Settings, Shop, ShopError, State};

/// Settings of a shop.
pub fn settings(url: &str) -> Settings {
    let text = format!(
        "listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n[shops.web]\nkind = \"medusa\"\nkey = \"x\"\nurl = \"{url}\"\n"
    );
    config_of(&text, CAPABILITIES).get::<crate::shops::ShopSettings>()["web"].clone()
}

/// Serves a fake Medusa, and opens the adapter for it. The server stops with the returned sender.
pub(super) async fn open() -> (Shared, Medusa, watch::Sender<bool>) {
    let (stop, stopping) = watch::channel(false);
    let (fake, listener) = (Shared::default(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(web::serve(router(&fake), listener, None, stopping));
    (fake, Medusa::open(&settings(&url), "sk_1").unwrap(), stop)
}

/// Reads an order.
pub fn read(order: &Value) -> Placed {
    placed(order).unwrap()
}

pub(super) fn with<T>(fake: &Shared, change: impl FnOnce(&mut FakeMedusa) -> T) -> T {
    change(&mut fake.lock().unwrap_or_else(PoisonError::into_inner))
}

fn units(of: &[(&str, i64)]) -> BTreeMap<String, i64> {
    of.iter().map(|(id, units)| ((*id).to_owned(), *units)).collect()
}

async fn in_shop(shop: &Medusa) -> InShop {
    shop.order("order_1").await.unwrap().unwrap().1
}

#[tokio::test]
async fn orders_are_read_from_a_change_on_and_wait_for_their_payment() {
    let (fake, shop, _stop) = open().await;
    let states = ["captured", "authorized", "not_paid", "refunded"];
    let orders = (1..).zip(states).map(|(number, status)| order(number, status, &[("MUG", 2)]));
    with(&fake, |fake| fake.orders.extend(orders));
    let since_ms = stockmesh_service::moment::parse_ms("2026-12-24T17:16:01.500Z").unwrap();
    let (changed, has_more) = shop.changed(since_ms, 1).await.unwrap();
    let ids: Vec<&str> = changed.iter().map(|one| one.id.as_str()).collect();
    assert_eq!((ids.as_slice(), has_more), (&["order_3", "order_4"][..], false));
    let mut read = Vec::new();
    for number in 1..=4 {
        let (placed, _) = shop.order(&format!("order_{number}")).await.unwrap().unwrap();
        read.push((placed.state, placed.paid));
    }
    let expected = [
        (State::Open, Paid::Before),
        (State::Open, Paid::OnShipment),
        (State::Unpaid, Paid::Before),
        (State::Over, Paid::Before),
    ];
    assert_eq!(read, expected);
    assert_eq!(shop.order("order_9").await, Ok(None));
    // Goods were added in the shop, and nobody has paid for them.
    let added = |payment_status: &str, status: &str| {
        let mut order = order(1, payment_status, &[("MUG", 2)]);
        order["payment_collections"][0]["status"] = json!("completed");
        order["payment_collections"].as_array_mut().unwrap().push(json!({ "status": status, "payments": [] }));
        placed(&order).unwrap().state
    };
    assert_eq!(added("partially_captured", "not_paid"), State::Unpaid);
    assert_eq!(added("partially_captured", "authorized"), State::Open);
    // The shop sent one by itself.
    with(&fake, |fake| {
        fake.orders[0]["fulfillments"] = json!([{ "id": "ful_1", "metadata": null, "canceled_at": null }])
    });
    assert_eq!(shop.order("order_1").await.unwrap().unwrap().0.state, State::Over);
}

#[tokio::test]
async fn an_order_that_lacks_a_field_names_it_and_stops_no_other() {
    let (fake, shop, _stop) = open().await;
    for (pointer, why) in [
        ("/items/0/quantity", "items[0]: missing field `quantity`"),
        ("/items/0/total", "items[0]: missing field `total`"),
        ("/fulfillments", "missing field `fulfillments`"),
        ("/payment_collections/0/payments/0/refunds", "payment_collections[0].payments[0]: missing field `refunds`"),
    ] {
        let mut orders = [1, 2, 3].map(|number| order(number, "captured", &[("MUG", 2)]));
        *orders[0].pointer_mut(pointer).unwrap() = Value::Null;
        (orders[0]["updated_at"], orders[1]["id"]) = (json!("soon"), Value::Null);
        orders[2]["metadata"] = json!({ "stockmesh_reservation": 7 });
        with(&fake, |fake| fake.orders = orders.to_vec());
        let (changed, _) = shop.changed(0, 0).await.unwrap();
        assert_eq!(changed.iter().map(|one| one.id.as_str()).collect::<Vec<_>>(), ["order_1", "order_3"]);
        let refused = ShopError::Refused(format!("the shop's order can't be read: {why}"));
        assert_eq!(shop.order("order_1").await, Err(refused.clone()));
        assert_eq!(
            shop.tell(
                "order_1",
                &InShop::default(),
                &News::Refunded { name: "refund r-1".to_owned(), minor: 900, line: String::new() }
            )
            .await,
            Err(refused)
        );
        assert_eq!(with(&fake, |fake| fake.orders.clone()), orders, "nothing is refunded");
        assert_eq!(shop.order("order_3").await.unwrap().unwrap().0.state, State::Open);
    }
}

/// The shop subtracts the units of its orders itself.
#[tokio::test]
async fn a_reservation_that_an_order_names_is_not_counted_twice() {
    let (fake, shop, _stop) = open().await;
    let created_time_ms = stockmesh_service::moment::parse_ms("2026-12-24T17:16:00.000Z").unwrap();
    let made = |name: &str| Reservation { reservation_id: name.to_owned(), created_time_ms, ..Reservation::default() };
    let mut ordered = Ordered::default();
    let mut paying = async |names: &[&str]| -> Vec<String> {
        let left = ordered.paying(&shop, names.iter().copied().map(made).collect()).await.unwrap();
        left.into_iter().map(|one| one.reservation_id).collect()
    };
    with(&fake, |fake| fake.orders.push(order(1, "not_paid", &[("MUG", 1)])));
    assert_eq!(paying(&["cart_1.a", "cart_2.a"]).await, ["cart_1.a", "cart_2.a"]);
    with(&fake, |fake| fake.orders[0]["metadata"] = json!({ "stockmesh_reservation": "cart_1.a" }));
    assert_eq!(paying(&["cart_1.a", "cart_2.a"]).await, ["cart_2.a"]);
    // An order may wait a day for its payment: it is remembered, and not read again.
    with(&fake, |fake| fake.orders.clear());
    assert_eq!(paying(&["cart_1.a", "cart_2.a"]).await, ["cart_2.a"]);
}

#[tokio::test]
async fn an_order_is_not_taken_before_its_checkout_has_named_its_reservation() {
    let (fake, shop, _stop) = open().await;
    let named = json!({ "stockmesh_reservation": "cart_1.a" });
    let seen = async || {
        let (placed, _) = shop.order("order_1").await.unwrap().unwrap();
        (placed.state, placed.reservation_id)
    };
    // The answer has the order of before the name, and the payment of after it.
    with(&fake, |fake| fake.orders.push(order(1, "authorized", &[("MUG", 2)])));
    with(&fake, |fake| fake.late_metadata = Some(named.clone()));
    assert_eq!(seen().await, (State::Open, "cart_1.a".to_owned()));

    let mut free = order(1, "not_paid", &[("MUG", 2)]);
    for amount in ["/total", "/items/0/total", "/shipping_methods/0/total"] {
        *free.pointer_mut(amount).unwrap() = json!(0);
    }
    let now = stockmesh_service::clock::now_ms();
    for (placed_ms, metadata, state) in
        [(now, Value::Null, State::Unpaid), (now, named, State::Open), (now - 3_600_000, Value::Null, State::Open)]
    {
        (free["created_at"], free["metadata"]) = (json!(stockmesh_service::moment::text(placed_ms)), metadata);
        with(&fake, |fake| fake.orders = vec![free.clone()]);
        assert_eq!(seen().await.0, state, "{}", free["metadata"]);
    }
}

#[tokio::test]
async fn a_parcel_is_one_fulfillment_though_answers_get_lost() {
    let (fake, shop, _stop) = open().await;
    with(&fake, |fake| fake.orders.push(order(1, "captured", &[("LAMP", 1), ("MUG", 2)])));
    let parcel = ShopParcel {
        name: "dc-1 s-1".to_owned(),
        tracking: "EP1".to_owned(),
        url: "https://track.example/EP1".to_owned(),
        units: units(&[("line MUG", 2)]),
        ..ShopParcel::default()
    };
    let news = News::Shipped(parcel);
    for (lost, known) in [("fulfillments", Some(false)), ("shipments", Some(true)), ("", Some(true))] {
        with(&fake, |fake| fake.loses = lost);
        assert_eq!(shop.tell("order_1", &InShop::default(), &news).await.is_err(), !lost.is_empty(), "{lost}");
        assert_eq!(in_shop(&shop).await.parcels.get("dc-1 s-1").copied(), known, "{lost}");
    }
    let made = with(&fake, |fake| fake.orders[0]["fulfillments"].clone());
    assert_eq!(made.as_array().unwrap().len(), 1);
    assert_eq!(made[0]["labels"][0]["tracking_number"], "EP1");
    assert_eq!(made[0]["items"], json!([{ "line_item_id": "line MUG", "quantity": 2 }]));
}

#[tokio::test]
async fn a_shipment_gets_a_tracking_number_that_is_added_later() {
    let (fake, shop, _stop) = open().await;
    with(&fake, |fake| fake.orders.push(order(1, "captured", &[("MUG", 2)])));
    let bare = ShopParcel { name: "dc-1 s-1".to_owned(), units: units(&[("line MUG", 2)]), ..ShopParcel::default() };
    let tracked = ShopParcel { tracking: "EP1".to_owned(), units: units(&[]), ..bare.clone() };
    for (parcel, is_untracked) in [(bare, true), (tracked, false)] {
        shop.tell("order_1", &InShop::default(), &News::Shipped(parcel)).await.unwrap();
        assert_eq!(in_shop(&shop).await.untracked.contains("dc-1 s-1"), is_untracked);
    }
    let made = with(&fake, |fake| fake.orders[0]["fulfillments"].clone());
    assert_eq!((made.as_array().unwrap().len(), &made[0]["labels"][0]["tracking_number"]), (1, &json!("EP1")));
}

#[tokio::test]
async fn a_parcel_has_a_fulfillment_for_each_shipping_profile() {
    let (fake, shop, _stop) = open().await;
    let mut order = order(1, "captured", &[("LAMP", 1), ("MUG", 2)]);
    order["items"][0]["variant"]["product"]["shipping_profile"]["id"] = json!("bulky");
    let free =
        json!({ "shipping_option_id": "so_bulky", "total": 0, "original_total": 0, "tax_total": 0, "tax_lines": [] });
    order["shipping_methods"].as_array_mut().unwrap().push(free);
    with(&fake, |fake| fake.orders.push(order));
    let (name, tracking) = ("dc-1 s-1".to_owned(), "EP1".to_owned());
    let units = units(&[("line LAMP", 1), ("line MUG", 2)]);
    let news = News::Shipped(ShopParcel { name, tracking, units, ..ShopParcel::default() });
    for (lost, is_complete) in [("fulfillments", false), ("shipments", false), ("", true)] {
        with(&fake, |fake| fake.loses = lost);
        assert_eq!(shop.tell("order_1", &InShop::default(), &news).await.is_ok(), is_complete, "{lost}");
        assert_eq!(in_shop(&shop).await.parcels["dc-1 s-1"], is_complete, "{lost}");
    }
    let made = with(&fake, |fake| fake.orders[0]["fulfillments"].as_array().unwrap().clone());
    let made = made.iter().map(|of| json!([of["items"], of["labels"][0]["tracking_number"], of["no_notification"]]));
    let expected = [
        json!([[{ "line_item_id": "line LAMP", "quantity": 1 }], "EP1", true]),
        json!([[{ "line_item_id": "line MUG", "quantity": 2 }], "EP1", false]),
    ];
    assert_eq!(made.collect::<Vec<_>>(), expected);
}

#[tokio::test]
async fn an_edit_releases_an_authorisation_unless_it_is_manual() {
    let (fake, shop, _stop) = open().await;
    for (provider, authorised_minor, is_lost) in [("pp_card", 2_195, true), ("pp_system_default", 0, false)] {
        let mut order = order(1, "authorized", &[("MUG", 2)]);
        order["payment_collections"][0]["payments"][0]["provider_id"] = json!(provider);
        with(&fake, |fake| fake.orders = vec![order]);
        let before = in_shop(&shop).await;
        assert_eq!((before.authorised_minor, before.lost_authorisation), (authorised_minor, false), "{provider}");
        shop.tell("order_1", &InShop::default(), &News::Reduced(units(&[("line MUG", 1)]))).await.unwrap();
        let after = in_shop(&shop).await;
        assert_eq!((after.authorised_minor, after.lost_authorisation), (0, is_lost), "{provider}");
    }
}

#[tokio::test]
async fn a_cancellation_whose_refund_or_release_failed_shows_the_money() {
    let (fake, shop, _stop) = open().await;
    let cases = [
        ("authorized", false, (0, 0)),
        ("authorized", true, (2_195, 0)),
        ("captured", false, (0, 0)),
        ("captured", true, (0, 2_195)),
    ];
    for (status, is_down, expected) in cases {
        with(&fake, |fake| (fake.orders, fake.provider_down) = (vec![order(1, status, &[("MUG", 2)])], is_down));
        shop.tell("order_1", &InShop::default(), &News::Cancelled).await.unwrap();
        let InShop { authorised_minor, held_minor, .. } = in_shop(&shop).await;
        assert_eq!((authorised_minor, held_minor), expected, "{status} {is_down}");
    }
    let refund = News::Refunded { name: "cancelled order".to_owned(), minor: 2_195, line: String::new() };
    let failed = shop.tell("order_1", &InShop::default(), &refund).await.unwrap_err();
    assert!(matches!(&failed, ShopError::Refused(why) if why.contains("could not refund 21.95 GBP")), "{failed:?}");
    with(&fake, |fake| fake.provider_down = false);
    shop.tell("order_1", &InShop::default(), &refund).await.unwrap();
    assert_eq!(in_shop(&shop).await.held_minor, 0);
}

#[tokio::test]
async fn a_gift_card_is_the_shops_own_even_when_it_is_fulfilled() {
    let (fake, shop, _stop) = open().await;
    let mut order = order(1, "captured", &[("CARD", 1), ("MUG", 2)]);
    order["items"][0]["requires_shipping"] = json!(false);
    order["fulfillments"] =
        json!([{ "id": "ful_1", "metadata": null, "canceled_at": null, "requires_shipping": false }]);
    with(&fake, |fake| fake.orders.push(order));
    let (placed, before) = shop.order("order_1").await.unwrap().unwrap();
    assert_eq!((placed.state, before.has_own_lines, before.price_minor), (State::Open, true, 3_095));
    shop.tell("order_1", &InShop::default(), &News::Reduced(units(&[("line MUG", 0)]))).await.unwrap();
    let card_minor = 900;
    assert_eq!(in_shop(&shop).await.price_minor, card_minor);
}

#[tokio::test]
async fn cancelled_units_take_their_share_of_a_discount_with_them() {
    let (fake, shop, _stop) = open().await;
    // Four mugs at half price.
    let mut order = order(1, "captured", &[("MUG", 4)]);
    (order["items"][0]["total"], order["total"]) = (json!(18), json!(21.95));
    order["payment_collections"][0]["payments"][0]["captures"] = json!([{ "amount": 21.95 }]);
    with(&fake, |fake| fake.orders.push(order));
    for (left, overpaid_minor) in [(3, 450), (1, 1_350), (0, 1_800)] {
        shop.tell("order_1", &InShop::default(), &News::Reduced(units(&[("line MUG", left)]))).await.unwrap();
        assert_eq!(in_shop(&shop).await.overpaid_minor, overpaid_minor, "{left}");
    }
}

#[tokio::test]
async fn cancelled_units_and_refunds_arrive_once_though_answers_get_lost() {
    let (fake, shop, _stop) = open().await;
    with(&fake, |fake| fake.orders.push(order(1, "captured", &[("LAMP", 1), ("MUG", 2)])));
    let news = News::Reduced(units(&[("line MUG", 1)]));
    // An edit that broke off is in the way of the next one.
    with(&fake, |fake| fake.loses = "line%20MUG");
    assert!(matches!(shop.tell("order_1", &InShop::default(), &news).await, Err(ShopError::Silent(_))));
    shop.tell("order_1", &InShop::default(), &news).await.unwrap();
    let InShop { lines, overpaid_minor, .. } = in_shop(&shop).await;
    assert_eq!((lines, overpaid_minor), (units(&[("line LAMP", 1), ("line MUG", 1)]), 900));

    with(&fake, |fake| fake.loses = "refund");
    let refund = |minor| News::Refunded { name: "refund r-1".to_owned(), minor, line: String::new() };
    assert!(matches!(shop.tell("order_1", &InShop::default(), &refund(900)).await, Err(ShopError::Silent(_))));
    let InShop { refunds, overpaid_minor, .. } = in_shop(&shop).await;
    assert_eq!((refunds, overpaid_minor), (units(&[("refund r-1", 900)]), 0));
    let more = shop.tell("order_1", &InShop::default(), &refund(10_000)).await.unwrap_err();
    assert!(matches!(&more, ShopError::Refused(why) if why.contains("refund the rest")), "{more:?}");

    // People of the shop change the order: their edit stays.
    with(&fake, |fake| fake.edit = Some(("by hand".to_owned(), BTreeMap::new())));
    assert!(matches!(shop.tell("order_1", &InShop::default(), &news).await, Err(ShopError::Refused(_))));
    shop.tell("order_1", &InShop::default(), &News::Cancelled).await.unwrap();
    assert!(in_shop(&shop).await.cancelled);
}

#[tokio::test]
async fn stock_is_set_for_items_that_the_shop_has() {
    let (fake, shop, _stop) = open().await;
    let stock = [("LAMP", (None, 0)), ("MUG", (Some(7), 2))].map(|(sku, of)| (sku.to_owned(), of));
    with(&fake, |fake| fake.stock.extend(stock));
    let (all, has_more) = shop.all_levels(0).await.unwrap();
    assert_eq!((all.len(), has_more), (2, false));
    let levels = shop.levels(&["MUG", "LAMP", "TEAPOT"].map(str::to_owned)).await.unwrap();
    assert_eq!(levels, all);
    shop.put_levels(&levels.into_iter().zip([4, 9]).collect::<Vec<_>>()).await.unwrap();
    let counted = with(&fake, |fake| fake.stock.values().map(|(stocked, _)| *stocked).collect::<Vec<_>>());
    assert_eq!(counted, [Some(4), Some(9)]);
    with(&fake, |fake| fake.down = true);
    assert!(matches!(shop.all_levels(0).await, Err(ShopError::Silent(_))));
}

#[test]
fn an_order_has_the_codes_of_the_shops_discounts() {
    let mut order = order(1, "captured", &[("MUG", 2)]);
    order["items"][0]["adjustments"] = json!([{ "code": "TEN" }, { "code": null }]);
    order["shipping_methods"][0]["adjustments"] = json!([{ "code": "POST" }, { "code": "TEN" }]);
    assert_eq!(Vec::from_iter(read(&order).codes), ["POST", "TEN"]);
}
