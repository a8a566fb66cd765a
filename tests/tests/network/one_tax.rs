//! Tests that an item's class alone decides its tax: random baskets cost the same tax at the till and as orders.

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use stockmesh_proto::common::v1::{LinePrice, Order};
use stockmesh_service::request::new_request_id;
use stockmesh_types::PrincipalKind;

use crate::bundles::{edit, ship};
use crate::checkout::{Shop, listed, order_of, with};
use crate::desk::{Desk, rows};
use crate::new_order::post;
use crate::world::{balance, eventually, now_ms};

const STORE: &str = "store-1";
const SET: &str = "SET-1";
const BASKETS: usize = 60;
const CLASSES: [&str; 3] = ["", "reduced", "zero"];
const RATES: [(&str, [u32; 3]); 2] = [("GB", [200_000, 50_000, 0]), ("DE", [190_000, 70_000, 70_000])];

/// Rate, tax and amount due of each item.
type Taxed = BTreeMap<String, (i64, i64, i64)>;

fn note(taxed: &mut Taxed, item: &str, price: &Value) {
    let number = |value: &Value| value.as_i64().unwrap_or(0);
    let (tax, sums) = (&price["taxes"][0], taxed.entry(item.to_owned()).or_default());
    assert_eq!(rows(price, "taxes").len(), 1, "{item}: {price}");
    let due = number(&price["sales_minor"]) - number(&price["discount_minor"]) + number(&tax["tax_minor"]);
    *sums = (number(&tax["rate_ppm"]), sums.1 + number(&tax["tax_minor"]), sums.2 + due);
}

fn of_order(order: &Order) -> Taxed {
    let mut taxed = Taxed::new();
    for line in &order.lines {
        let LinePrice { sales_minor, discount_minor, taxes, .. } = line.price.clone().unwrap();
        let taxes: Vec<_> =
            taxes.iter().map(|tax| json!({ "rate_ppm": tax.rate_ppm, "tax_minor": tax.tax_minor })).collect();
        let price = json!({ "sales_minor": sales_minor, "discount_minor": discount_minor, "taxes": taxes });
        note(&mut taxed, &line.stock_key.as_ref().unwrap().item, &price);
    }
    taxed
}

/// Whether each item has the same tax and amount due. A till has a bundle as one line, so its parts are added up with it, and may round otherwise.
fn agree(at_till: &Taxed, ordered: &Taxed, has_set: bool) -> bool {
    let mut differences = BTreeMap::<&str, (i64, i64)>::new();
    for (taxed, sign) in [(at_till, 1), (ordered, -1)] {
        for (item, (_, tax, due)) in taxed {
            let sum = differences
                .entry(if has_set && ["I0", "I2"].contains(&item.as_str()) { SET } else { item })
                .or_default();
            *sum = (sum.0 + sign * tax, sum.1 + sign * due);
        }
    }
    differences.into_iter().all(|(item, (tax, due))| due == 0 && tax.abs() <= i64::from(item == SET))
}

async fn till(desk: &Desk, method: &str, request: Value) -> Result<Value, String> {
    let said =
        desk.try_node(STORE, &["call", &format!("CounterService/{method}"), "--json", &request.to_string()]).await;
    if said.done { Ok(said.answer) } else { Err(said.complaint) }
}

/// Nine items with the index of their class, a bundle of two classes, and three promotions. No price has a rate.
async fn open(rng: &mut StdRng) -> (Shop, BTreeMap<String, usize>) {
    let shop = Shop::open("").await;
    let carla = Desk::of(&shop.world).joined_by(PrincipalKind::User, "carla", "controller");
    let row = |country, class, rate| json!({ "country_code": country, "tax_class": class, "rate_ppm": rate });
    let table = RATES.iter().flat_map(|(country, rates)| (0..3).map(move |at| row(*country, CLASSES[at], rates[at])));
    let settings = json!({ "settings": { "tax_rates": { "rows": Value::from_iter(table) } } }).to_string();
    carla.coordinator(&["call", "BusinessSettingsService/SetBusinessSettings", "--json", &settings]).await;

    let classes: BTreeMap<String, usize> =
        (0..9).map(|n| (format!("I{n}"), if n < 3 { n } else { rng.random_range(0..3) })).collect();
    let item = |(item, class): (&String, &usize)| json!({ "item": item, "description": item, "weight_grams": 100, "attributes": { "tax_class": CLASSES[*class] } });
    let items = json!({ "items": Value::from_iter(classes.iter().map(item)) }).to_string();
    Desk::of(&shop.world).coordinator(&["call", "CatalogService/CreateItems", "--json", &items]).await;
    let names: Vec<&str> = classes.keys().map(String::as_str).collect();
    shop.world.register(&names).await;
    for (node, item) in ["dc-1", STORE].iter().flat_map(|node| names.iter().map(move |item| (node, item))) {
        shop.world.receive(node, item, 1_000, 50).await;
    }
    shop.world.settle().await;
    edit(&shop.world, &shop.mia, &[("", "name", "Set"), (SET, "parts", "I0=1\nI2=2"), (SET, "status", "active")]).await;
    let unrated = json!({ "tax_ppm": null, "from_date": "2020-01-01" });
    let prices =
        names.iter().chain([&SET]).map(|item| with(listed(item, rng.random_range(199..5_000)), unrated.clone()));
    shop.set_prices(&prices.collect::<Vec<_>>()).await;
    let stacks = json!({ "combines_with_items": true, "combines_with_order": true, "combines_with_delivery": true });
    for (id, rule) in [
        ("TENTH", json!({ "kind": "percent", "percent_ppm": 100_000, "targets": { "items": ["I1", "I4", "I5"] } })),
        (
            "THIRD",
            json!({ "kind": "buy_get", "buy_quantity": 2, "get_quantity": 1, "percent_ppm": 250_000, "targets": { "items": ["I6", "I7"] } }),
        ),
        ("POUND", json!({ "kind": "amount", "amount_minor": 137, "order_discount": true, "needs_code": true })),
    ] {
        shop.promote(id, with(rule, stacks.clone()), json!({})).await;
    }
    (shop, classes)
}

#[tokio::test(flavor = "multi_thread")]
async fn random_baskets_have_the_same_tax_at_the_till_and_as_orders() {
    let mut rng = StdRng::seed_from_u64(79);
    let (shop, classes) = open(&mut rng).await;
    let desk = Desk::of(&shop.world);
    let (mut ordered_tax_minor, mut sets, mut to_return) = (0, 0, Vec::new());
    for n in 0..BASKETS {
        let (id, mut lines) = (format!("B{n}"), BTreeMap::new());
        for _ in 0..rng.random_range(1..5) {
            lines.insert(
                classes.keys().nth(rng.random_range(0..10)).map_or(SET, String::as_str),
                rng.random_range(1..5_i64),
            );
        }
        let (lines, codes) = (Vec::from_iter(lines), Value::from_iter(rng.random_bool(0.5).then_some("POUND")));
        // Shipped at home or abroad, or picked up by somebody from abroad.
        let (country, is_pickup) = [("GB", false), ("DE", false), ("DE", true)][n % 3];
        let channel = ["web", "phone", "marketplace"][rng.random_range(0..3)];
        let delivery_minor = if is_pickup { 0 } else { rng.random_range(0..2) * 495 };
        let more = json!({ "order_id": id, "codes": codes, "channel": channel, "delivery_minor": delivery_minor });
        let quote = shop.quote(&lines, more).await;
        let mut request = with(order_of(&id, &quote), json!({ "compute_taxes": true }));
        request["order"]["channel"] = json!(channel);
        request["order"]["ship_to"] = json!({ "country_code": country, "postal_code": "10115" });
        if is_pickup {
            request["order"]["delivery"] = json!({ "pickup_node": STORE });
        }
        shop.ok(&shop.key, "OrderService/PlaceOrder", request).await;
        let order = shop.world.order(&id).await.order.unwrap();
        let (ordered, rates) = (of_order(&order), RATES[usize::from(country == "DE" && !is_pickup)].1);
        for (item, (rate, tax, due)) in &ordered {
            assert_eq!(*rate, i64::from(rates[classes[item]]), "{id}, {item}: {order:?}");
            assert!((tax * (1_000_000 + rate) - due * rate).abs() <= 1_000_000 + rate, "{id}, {item}: {order:?}");
        }
        for price in order.charges.iter().filter_map(|charge| charge.price.as_ref()) {
            assert!(!price.taxes.is_empty(), "{id}: {price:?}");
        }
        if rates != RATES[0].1 {
            continue;
        }
        let has_set = lines.iter().any(|(item, _)| *item == SET);
        let scanned = lines.iter().map(|(item, units)| json!({ "stock_key": { "item": item }, "quantity": units }));
        let request = json!({ "sale_id": id, "lines": Value::from_iter(scanned), "codes": codes });
        let priced = eventually(&format!("the till taxes {id} as its order: {ordered:?}"), || async {
            let (priced, mut taxed) = (till(&desk, "PriceSale", request.clone()).await?, Taxed::new());
            for line in rows(&priced, "lines") {
                note(&mut taxed, line["stock_key"]["item"].as_str().unwrap(), &line["price"]);
            }
            if agree(&taxed, &ordered, has_set) { Ok(priced) } else { Err(format!("{taxed:?}")) }
        })
        .await;
        let sale = json!({ "sale_id": id, "currency_code": "GBP", "lines": priced["lines"], "tender": "card", "sold_time_ms": now_ms() });
        till(&desk, "RecordSale", sale).await.unwrap();
        ordered_tax_minor += ordered.values().map(|(_, tax, _)| tax).sum::<i64>();
        sets += i64::from(has_set);
        if n % 6 == 0 && !has_set {
            to_return.push((id, lines));
        }
    }
    // No order has shipped, so this account has only the till's tax.
    shop.world.settle().await;
    let till_tax_minor = -balance(&shop.world.trial_balance().await, "Liabilities:TaxPayable");
    assert_eq!(till_tax_minor, ordered_tax_minor);
    assert!(sets > 3 && to_return.len() > 3);
    // Each refund settles the network, which takes one of the few streams that finance may have.
    for (id, lines) in to_return.into_iter().take(3) {
        let back = [json!({ "stock_key": { "item": lines[0].0 }, "quantity": 1 })];
        let back = json!({ "sale_id": id, "lines": back, "refund_due": true, "tender": "card" });
        let at_till = till(&desk, "ReturnAtCounter", back).await.unwrap()["refund"]["amount_minor"].clone();
        ship(&shop.world, &id, lines.iter().map(|(_, units)| units).sum()).await;
        assert_eq!(shop.refund(&id, "1", lines[0].0, "1").await, at_till, "{id}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn tills_follow_the_class_and_a_price_s_rate_proposes_one() {
    let (shop, _) = open(&mut StdRng::seed_from_u64(79)).await;
    // I0 has no class, and I2 is zero-rated.
    let rated = |item, tax_ppm: u32| with(listed(item, 5_000), json!({ "tax_ppm": tax_ppm }));
    shop.set_prices(&[rated("I0", 0), rated("I2", 200_000)]).await;
    eventually("the till has the new prices, at their classes' rates", || async {
        let lines = ["I0", "I2"].map(|item| json!({ "stock_key": { "item": item }, "quantity": 1 }));
        let priced = till(&Desk::of(&shop.world), "PriceSale", json!({ "lines": lines })).await?;
        let is_untaxed = rows(&priced, "lines").iter().all(|line| line["price"]["sales_minor"] == 5_000);
        if is_untaxed { Ok(()) } else { Err(priced.to_string()) }
    })
    .await;
    let page = shop.sees(&shop.mia, "/prices/tax", "I2").await;
    assert!(!page.contains(">I0<"), "{page}");
    shop.sees(&shop.mia, "/prices", "1 item has a price whose tax rate differs").await;
    post(&shop.world, &shop.mia, "/prices/tax", &format!("request={}&all=yes&right=class", new_request_id())).await;
    shop.sees(&shop.mia, "/prices/tax", "Every price agrees").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_with_prices_without_tax_pays_no_more_than_the_public() {
    let (shop, _) = open(&mut StdRng::seed_from_u64(79)).await;
    // I0 bears 20 %, and I1 bears 5 %.
    let public = |item| with(listed(item, 900), json!({ "tax_ppm": null }));
    let trade =
        |item| with(listed(item, 800), json!({ "tax_ppm": null, "taxes_inside": false, "customer_group": "trade" }));
    shop.set_prices(&[public("I0"), public("I1"), trade("I0"), trade("I1")]).await;
    post(&shop.world, &shop.sam, "/customers/c-1/group", "group=trade").await;
    let nets = |priced: &Value| {
        Value::from_iter(rows(priced, "lines").iter().map(|line| line["price"]["sales_minor"].clone()))
    };
    let quote = shop.quote(&[("I0", 1), ("I1", 1)], json!({ "customer_id": "c-1", "country_code": "GB" })).await;
    assert_eq!(nets(&quote), json!([750, 800]), "{quote}");
    eventually("the till charges the same", || async {
        let lines = ["I0", "I1"].map(|item| json!({ "stock_key": { "item": item }, "quantity": 1 }));
        let request = json!({ "sale_id": new_request_id(), "customer_id": "c-1", "lines": lines });
        let priced = till(&Desk::of(&shop.world), "PriceSale", request).await?;
        if nets(&priced) == json!([750, 800]) { Ok(()) } else { Err(priced.to_string()) }
    })
    .await;
}
