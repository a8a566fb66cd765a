//! Tests the conversion of a shop's orders to network requests, and the orders' rows.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::CAPABILITIES;
use desk_orders::customers;
use desk_orders::orders::import::conversion::details;
use desk_orders::orders::shop_sync::tables::{self, Changed, ShopOrderRow, State};
use kit::keys::Keys;
use kit::store::{Store, take_entries};
use kit::testing::config_of;
use serde_json::{Value, json};
use stockmesh_desk_core::customers::check;
use stockmesh_desk_core::shops::{InShop, News, Next};
use stockmesh_proto::common::v1::{ChargeKind, LinePrice, Money, Order, PartyRef, PaymentTerms};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, OrderPlaced, RefundCommitted};
use stockmesh_proto::prices::order_total_minor;
use stockmesh_service::Security;
use stockmesh_types::{Backoff, Charge, FeedId};

use super::orders::{AFTER_REFUSAL, AFTER_SILENCE, NEVER, plan, recheck_ms, store_checked};
use super::poll::onward;
use super::port::fake::{FakeMedusa, Shared, order, router};
use super::port::tests::{read, settings};
use super::{conversion, problems};

const SHOP: &str = "web";

fn owed(price: Option<&LinePrice>) -> i64 {
    price.map_or(0, |price| Charge::from(price).owed_minor())
}

#[test]
fn an_order_costs_what_the_customer_paid_though_the_shop_does_not_round() {
    let mut shop = order(3, "authorized", &[("LAMP", 2), ("MUG", 1)]);
    // Medusa's own figures for 10 % off 2 x 9.99 and 7.50, with 20 % of tax in them.
    for (line, total, original, tax) in [(0, 17.982, 19.98, 2.997), (1, 6.75, 7.5, 1.125)] {
        let item = &mut shop["items"][line];
        (item["total"], item["original_total"], item["tax_total"]) = (json!(total), json!(original), json!(tax));
    }
    shop["total"] = json!(28.682);
    shop["metadata"] = json!({ "stockmesh_reservation": "cart_1.a" });
    let mut settings = settings("https://shop.example");
    settings.services.insert("Standard".to_owned(), "two-days".to_owned());
    let request = conversion::request(&read(&shop), SHOP, &settings).unwrap();
    let order = request.order.unwrap();
    assert_eq!((order.order_id.as_str(), order.channel.as_str(), order_total_minor(&order)), ("WEB-3", "web", 2_868));
    let lines: Vec<_> = order.lines.iter().map(|line| (line.quantity, owed(line.price.as_ref()))).collect();
    assert_eq!(lines, [(2, 1_798), (1, 675)]);
    let charge = &order.charges[0];
    assert_eq!((charge.kind(), owed(charge.price.as_ref())), (ChargeKind::Delivery, 395));
    let taxes = order.lines.iter().flat_map(|line| &line.price).flat_map(|price| &price.taxes);
    assert_eq!(taxes.map(|tax| (tax.rate_ppm, tax.tax_minor)).collect::<Vec<_>>(), [(200_000, 300), (200_000, 113)]);
    assert_eq!(
        (order.payment_terms(), order.delivery.unwrap().service.as_str()),
        (PaymentTerms::OnShipment, "two-days")
    );
    let customer = request.customer.unwrap();
    assert_eq!((customer.name.as_str(), customer.email.as_str()), ("E. Example", "e@example.com"));
    assert_eq!((request.recipient, request.reservation_id.as_str()), (None, "cart_1.a"));

    shop["items"][0]["variant_sku"] = json!(null);
    let why = conversion::request(&read(&shop), SHOP, &settings).unwrap_err();
    assert!(why.contains("LAMP") && why.contains("no SKU"), "{why}");
    // Gift cards stay with the shop.
    shop["items"][0]["requires_shipping"] = json!(false);
    let order = conversion::request(&read(&shop), SHOP, &settings).unwrap().order.unwrap();
    assert_eq!((order.lines.len(), order_total_minor(&order)), (1, 675 + 395));
}

#[test]
fn an_order_of_a_slow_shop_is_looked_at_again_within_a_minute() {
    let seconds = |backoff: Backoff| [0, 1, 2, 3, u32::MAX].map(|tries| backoff.delay_ms(tries) / 1_000);
    assert_eq!(seconds(AFTER_SILENCE), [5, 10, 15, 20, 60]);
    assert_eq!(seconds(AFTER_REFUSAL), [5, 60, 600, 3_600, 21_600]);
}

#[test]
fn an_order_is_checked_once_more_after_a_failure() {
    let ten_minutes_ms = 600_000;
    assert_eq!([recheck_ms(0, NEVER, 0), recheck_ms(1, NEVER, 0), recheck_ms(1, 5, 0)], [NEVER, ten_minutes_ms, 5]);
}

#[test]
fn what_customers_write_stays_text_on_one_line() {
    let mut shop = order(3, "captured", &[("LAMP", 1)]);
    let address = &mut shop["shipping_address"];
    address["first_name"] = json!("<script>alert(1)</script>");
    address["address_1"] = json!("2 Example\tRoad\r\n\u{7}Back door ");
    address["phone"] = json!("none");
    let customer =
        conversion::request(&read(&shop), SHOP, &settings("https://shop.example")).unwrap().customer.unwrap();
    check(&customer).unwrap();
    assert_eq!((customer.name.as_str(), customer.phone.as_str()), ("<script>alert(1)</script> Example", ""));
    assert_eq!(customer.address.unwrap().lines, ["2 Example Road Back door", "Flat 3"]);
}

#[test]
fn an_address_that_the_shop_changed_is_told_until_it_is_changed_here() {
    let dir = tempfile::tempdir().unwrap();
    let (store, keys) =
        (Store::open(dir.path(), "main", CAPABILITIES).unwrap(), Keys::open(&dir.path().join("key")).unwrap());
    let connection = store.connection();
    let mut shop = order(3, "captured", &[("LAMP", 1)]);
    let request = conversion::request(&read(&shop), SHOP, &settings("https://shop.example")).unwrap();
    customers::put(connection, &keys, "c-1", &request.customer.unwrap(), 1_000).unwrap();
    let mut placed = Order { customer: Some(PartyRef { id: "c-1".to_owned() }), ..request.order.unwrap() };
    placed.delivery.get_or_insert_default().pickup_node = "leeds".to_owned();
    let feed = FeedId { participant: "coordinator/1".into(), destination: "desk/main".into(), epoch: 1 };
    let fact = Some(Fact::OrderPlaced(OrderPlaced { order: Some(placed), adds: false }));
    let mut head = Head::START;
    let entry = head.append(&feed, &EntryBody { time_ms: 2_000, fact, ..EntryBody::default() });
    take_entries(connection, CAPABILITIES, &feed, &[entry]).unwrap();

    tables::follow(connection, &[SHOP.to_owned()], 1_000).unwrap();
    tables::note_changes(connection, SHOP, &changed("o-1", "a"), 5_000).unwrap();
    let recipient = conversion::checksum(&read(&shop).recipient, &keys);
    let known = tables::get(connection, SHOP, "o-1").unwrap().unwrap();
    let known = ShopOrderRow { order_id: "WEB-3".to_owned(), recipient, ..known };
    let goes_elsewhere =
        |shop: &Value| conversion::goes_elsewhere(connection, &keys, &known, &read(shop).recipient, true).unwrap();
    assert!(!goes_elsewhere(&shop));
    shop["shipping_address"]["city"] = json!("York");
    assert!(goes_elsewhere(&shop));
    let address = details(&read(&shop).recipient).address.unwrap();
    customers::readdress(connection, &keys, "WEB-3", "c-1", address).unwrap();
    assert!(!goes_elsewhere(&shop));
    shop["shipping_address"]["first_name"] = json!("Robin");
    assert!(goes_elsewhere(&shop));
    customers::rename_recipient(connection, &keys, ("WEB-3", "c-1"), read(&shop).recipient.name).unwrap();
    assert!(!goes_elsewhere(&shop));
    let elsewhere = |site| conversion::is_picked_up_elsewhere(connection, "WEB-3", site).unwrap();
    assert_eq!(["leeds", "york"].map(elsewhere), [false, true]);
}

/// A lamp for 9.00 is exchanged: its refund pays for the new one, and the shop must not pay it back as well.
#[test]
fn the_shop_hears_of_no_refund_that_pays_for_another_order() {
    let dir = tempfile::tempdir().unwrap();
    let (store, keys) =
        (Store::open(dir.path(), "main", CAPABILITIES).unwrap(), Keys::open(&dir.path().join("key")).unwrap());
    let connection = store.connection();
    let feed = FeedId { participant: "coordinator/1".into(), destination: "desk/main".into(), epoch: 1 };
    let mut head = Head::START;
    let mut tell = |fact: Fact| {
        let entry = head.append(&feed, &EntryBody { time_ms: 2_000, fact: Some(fact), ..EntryBody::default() });
        take_entries(connection, CAPABILITIES, &feed, &[entry]).unwrap();
    };
    let shop = read(&order(3, "captured", &[("LAMP", 1)]));
    let first = conversion::request(&shop, SHOP, &settings("https://shop.example")).unwrap().order.unwrap();
    let second = Order { order_id: "WEB-3-x1".to_owned(), ..first.clone() };
    for order in [first, second] {
        tell(Fact::OrderPlaced(OrderPlaced { order: Some(order), adds: false }));
    }
    let refund = |refund_id: &str, minor, pays: &str| {
        Fact::RefundCommitted(RefundCommitted {
            refund_id: refund_id.to_owned(),
            order_id: "WEB-3".to_owned(),
            line: 1,
            quantity: 1,
            amount: Some(Money { currency_code: "GBP".to_owned(), minor }),
            pays_order_id: pays.to_owned(),
            ..RefundCommitted::default()
        })
    };
    tables::follow(connection, &[SHOP.to_owned()], 1_000).unwrap();
    tables::note_changes(connection, SHOP, &changed("o-1", "a"), 5_000).unwrap();
    let known = ShopOrderRow {
        order_id: "WEB-3".to_owned(),
        lines: vec!["line LAMP".to_owned()],
        recipient: conversion::checksum(&shop.recipient, &keys),
        ..tables::get(connection, SHOP, "o-1").unwrap().unwrap()
    };
    let in_shop = InShop { lines: BTreeMap::from([("line LAMP".to_owned(), 1)]), ..InShop::default() };
    let next = || plan(connection, &keys, &known, &in_shop, &shop.recipient).unwrap().next;
    tell(refund("r-1", 900, "WEB-3-x1"));
    assert_eq!(next(), Next::Nothing);
    tell(refund("r-2", 100, ""));
    assert_eq!(
        next(),
        Next::Tell(News::Refunded { name: "refund r-2".to_owned(), minor: 100, line: "line LAMP".to_owned() })
    );
}

#[test]
fn pages_of_changes_go_on_by_time() {
    let page = |times: &[i64]| -> Vec<Changed> {
        times.iter().map(|time_ms| Changed { changed_ms: *time_ms, ..changed("o", "a").remove(0) }).collect()
    };
    assert_eq!(onward((5, 0), &page(&[6, 7])), (7, 0));
    // All of a page changed in the same moment, as after an import into the shop.
    assert_eq!(onward((7, 0), &page(&[7, 7])), (7, 2));
    assert_eq!(onward((7, 2), &page(&[7, 8])), (8, 0));
    assert_eq!(onward((8, 0), &[]), (8, 0));
}

fn changed(id: &str, mark: &str) -> Vec<Changed> {
    vec![Changed { id: id.to_owned(), mark: mark.to_owned(), changed_ms: 5_000, reservation_id: String::new() }]
}

#[test]
fn news_during_a_look_bring_about_another_one() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
    let connection = store.connection();
    tables::follow(connection, &[SHOP.to_owned()], 1_000).unwrap();
    tables::note_changes(connection, SHOP, &changed("o-1", "a"), 5_000).unwrap();
    assert!(tables::unknown(connection, SHOP, changed("o-1", "a")).unwrap().is_empty());
    let checks = tables::checks(SHOP);
    let due = || checks.first(connection, "o-1").unwrap();
    let order = tables::get(connection, SHOP, "o-1").unwrap().unwrap();
    let taken = ShopOrderRow {
        order_id: "WEB-1".to_owned(),
        state: State::Taken,
        lines: vec!["l-1".to_owned()],
        asked: BTreeMap::from([(1, 2)]),
        ..order
    };
    let finish = |job: kit::jobs::Job| {
        store_checked(connection, &job, &taken).unwrap();
        job.finish(connection, &Ok(kit::jobs::Next::Done), AFTER_REFUSAL, 9_000).unwrap();
    };
    finish(due().unwrap());
    tables::note_changes(connection, SHOP, &changed("o-1", "a"), 5_000).unwrap();
    assert_eq!(due(), None);
    assert_eq!(tables::find(connection, SHOP, "WEB-1").unwrap().as_ref(), Some(&taken));
    let meanwhile: [&dyn Fn() -> Result<(), kit::store::StoreError>; 3] = [
        &|| tables::note_news(connection, "WEB-1"),
        &|| tables::note_changes(connection, SHOP, &changed("o-1", "b"), 6_000),
        // A person closes its problem.
        &|| checks.cancel(connection, "o-1"),
    ];
    for event in meanwhile {
        tables::note_news(connection, "WEB-1").unwrap();
        let running = due().unwrap();
        event().unwrap();
        finish(running);
        finish(due().expect("another check"));
        assert_eq!(due(), None);
    }
    assert_eq!(tables::standing(connection, SHOP).unwrap().unwrap().cursor_ms, 6_000);
}

#[test]
fn an_order_that_fails_twice_and_a_silent_shop_are_exceptions() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
    let connection = store.connection();
    tables::follow(connection, &[SHOP.to_owned()], 1_000).unwrap();
    tables::note_changes(connection, SHOP, &changed("o-1", "a"), 5_000).unwrap();
    let names = |now_ms| -> Vec<String> {
        problems(connection, now_ms).unwrap().into_iter().map(|problem| problem.id).collect()
    };
    let order = tables::get(connection, SHOP, "o-1").unwrap().unwrap();
    for (tries, expected) in [(1, 0), (2, 1)] {
        let failed = ShopOrderRow { tries, failed_ms: 7_000, trouble: "no SKU".to_owned(), ..order.clone() };
        tables::update(connection, &failed).unwrap();
        assert_eq!(names(9_000).len(), expected);
    }
    let closed = ShopOrderRow { closed: true, tries: 3, trouble: "no SKU".to_owned(), ..order };
    tables::update(connection, &closed).unwrap();
    assert!(names(9_000).is_empty());
    tables::hear(connection, SHOP, "no answer", 9_000).unwrap();
    assert!(names(600_000).is_empty());
    assert_eq!(names(1_000_000), ["shop web"]);
    // The settings name it no more.
    tables::follow(connection, &[], 1_000_000).unwrap();
    assert!(names(2_000_000).is_empty());
}

#[tokio::test]
async fn a_running_desk_checks_the_orders_of_a_shop_that_comes_back() {
    let (dir, fake) = (tempfile::tempdir().unwrap(), Shared::default());
    let mut orders = vec![order(1, "captured", &[("LAMP", 1)]), order(2, "refunded", &[("MUG", 1)])];
    orders[0]["items"][0]["variant_sku"] = json!(null);
    // Changes from before the desk's first start are not read.
    orders.iter_mut().for_each(|order| order["updated_at"] = json!("2200-01-01T00:00:00.000Z"));
    *fake.lock().unwrap() = FakeMedusa { orders, down: true, ..FakeMedusa::default() };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, key, data) = (listener.local_addr().unwrap(), dir.path().join("key"), dir.path().join("data"));
    let (_stop, stopping) = tokio::sync::watch::channel(false);
    tokio::spawn(kit::web::serve(router(&fake), listener, None, stopping));
    std::fs::write(&key, "sk_1").unwrap();
    drop(Store::open(&data, "main", CAPABILITIES).unwrap());
    let settings = format!(
        "id = \"main\"\nlisten = \"127.0.0.1:0\"\ndata_dir = {data:?}\n[shops.web]\nkind = \"medusa\"\nkey = {key:?}\nurl = \"http://{address}\"\n"
    );
    let settings = kit::testing::database_setting(&data) + &settings;
    let file = kit::testing::location_of(&data).reader().unwrap();
    let until = async |is_met: &dyn Fn() -> bool| {
        while !is_met() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let row = |id| tables::get(&file, SHOP, id).unwrap();
    let job = |id| tables::checks(SHOP).first(&file, id).unwrap();
    let scenario = async {
        until(&|| tables::standing(&file, SHOP).unwrap().is_some_and(|shop| !shop.trouble.is_empty())).await;
        fake.lock().unwrap().down = false;
        until(&|| row("order_2").is_some_and(|order| order.state == State::Over) && job("order_2").is_none()).await;
        until(&|| job("order_1").is_some_and(|job| job.due_ms > Some(0))).await;
    };
    tokio::select! {
        ended = kit::serve::run(config_of(&settings, CAPABILITIES), Security::InsecureDev) => panic!("{ended:?}"),
        done = tokio::time::timeout(Duration::from_secs(120), scenario) => done.expect("both orders are checked"),
    }
    assert!(row("order_1").unwrap().trouble.contains("no SKU"));
    assert_eq!(kit::jobs::failing(&file, 9).unwrap(), [], "the shop's own exception is the only one");
}
