//! Tests bulk changes of prices, the prices of groups and countries, and prior prices.

use serde_json::{Value, json};
use stockmesh_service::request::new_request_id;
use stockmesh_sim::network::config::TAX_RATES;
use stockmesh_types::BusinessDate;

use crate::checkout::{MUG, PLACE, Shop, listed, order_of, with};
use crate::desk::rows;
use crate::new_order::post;
use crate::world::{STORE_RESERVE, World};

const RULE: &str = "PriceRuleService/ChangePricesByRule";

async fn mug_minor(shop: &Shop, more: Value) -> Value {
    shop.quote(&[(MUG, 1)], more).await["total_minor"].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rule_shows_its_margins_applies_once_and_waits_like_any_change() {
    let shop = Shop::open("second_person_percent = 30").await;
    let rule = |more| json!({ "rule": with(json!({ "currency_code": "GBP" }), more), "request_id": new_request_id() });
    let deep = rule(json!({ "percent_ppm": -800_000 }));
    let preview = shop.ok(&shop.mia, RULE, with(deep.clone(), json!({ "check_only": true }))).await;
    assert_eq!([&preview["differing"], &preview["below_cost"], &preview["without_margin"]], [5, 1, 0], "{preview}");
    // 2.40 with tax is exactly the mug's cost.
    assert_eq!((&preview["lines"][0]["item"], &preview["lines"][1]["margin_ppm"]), (&json!("SOCK"), &json!(0)));

    let up = rule(json!({ "query": "mug", "percent_ppm": 50_000, "ending_minor": 99 }));
    for _ in 0..2 {
        assert_eq!(shop.ok(&shop.mia, RULE, up.clone()).await["change"]["differing"], 1);
        assert_eq!(mug_minor(&shop, json!({})).await, 1_299);
    }
    for (request, reason) in [
        (with(deep.clone(), json!({ "expected_digest": preview["digest"] })), "REVISION_CHANGED"),
        (with(deep.clone(), json!({ "request_id": up["request_id"] })), "REQUEST_ID_REUSED"),
        (rule(json!({ "amount_minor": -1_000 })), "INVALID_VALUE"),
        (rule(json!({ "amount_minor": 1, "category_id": "none" })), "INVALID_VALUE"),
        (rule(json!({})), "MISSING_FIELD"),
    ] {
        assert_eq!(shop.refusal(&shop.mia, RULE, &request).await, reason, "{request}");
    }
    for request in [deep, rule(json!({ "percent_ppm": -500_000, "customer_group": "staff" }))] {
        assert_eq!(shop.ok(&shop.mia, RULE, request).await["change"]["state"], "waiting");
    }
    assert_eq!(mug_minor(&shop, json!({})).await, 1_299);
}

/// Everything costs 2.00, and a mug sells for 12.00 with tax.
#[tokio::test(flavor = "multi_thread")]
async fn a_price_below_cost_or_far_from_that_in_another_currency_waits() {
    let shop = Shop::open("second_person_percent = 80").await;
    let cora = crate::signed_in::sign_in(&shop.world, "cora", "controller").await;
    let state = async |item: &str, minor: i64, currency: &str| {
        let prices = [with(listed(item, minor), json!({ "currency_code": currency }))];
        shop.ok(&shop.mia, "PriceService/ChangePrices", json!({ "prices": prices })).await["change"]["state"].clone()
    };
    assert_eq!(state("SOCK", 239, "GBP").await, "waiting");
    assert_eq!(state("SOCK", 240, "GBP").await, "done");
    assert_eq!(state(MUG, 2_400, "EUR").await, "waiting");
    let rates = json!({ "source": "bank", "date": "2020-01-02", "base_currency_code": "GBP", "rates": [{ "currency_code": "EUR", "rate": "2" }] });
    shop.ok(&cora, "CurrencyService/ReceiveExchangeRates", json!({ "rates": rates })).await;
    assert_eq!(state("HAT", 1_200, "EUR").await, "waiting");
    assert_eq!(state("SOCK", 470, "EUR").await, "waiting");
    assert_eq!(state(MUG, 2_400, "EUR").await, "done");
    let waiting =
        shop.ok(&shop.mia, "ApprovalService/ListApprovals", json!({ "kind": "price_change" })).await.to_string();
    for doubt in ["SOCK would sell below cost", "no exchange rate", "first EUR price of HAT is far"] {
        assert!(waiting.contains(doubt), "{doubt}: {waiting}");
    }
    let page = crate::customers::ask(&shop.world, "GET /prices", &cora, "").await;
    assert!(page.contains("This waits because SOCK would sell below cost."), "{page}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_price_of_a_group_or_country_is_only_for_its_customers() {
    let shop = Shop::open("").await;
    let trade = with(listed(MUG, 900), json!({ "customer_group": "trade" }));
    shop.set_prices(&[trade, with(listed(MUG, 1_100), json!({ "country_code": "IE" }))]).await;
    post(&shop.world, &shop.sam, "/customers/c-1/group", "group=Trade").await;
    for (more, minor) in [
        (json!({ "customer_id": "c-2" }), 1_200),
        (json!({ "country_code": "IE" }), 1_100),
        (json!({ "customer_id": "c-1" }), 900),
    ] {
        let quote = shop.quote(&[(MUG, 1)], more).await;
        assert_eq!((&quote["total_minor"], quote["price_signature"] != ""), (&json!(minor), minor == 1_200));
    }
    for (group, minor) in [("", 1_200), ("trade", 900)] {
        let list =
            shop.ok(&shop.mia, "PriceService/ListPrices", json!({ "query": MUG, "customer_group": group })).await;
        let amounts: Vec<_> =
            rows(&list, "prices").iter().map(|one| one["price"]["steps"][0]["each_minor"].clone()).collect();
        assert_eq!(amounts, [minor]);
    }
    let quote = shop.quote(&[(MUG, 1)], json!({ "customer_id": "c-1", "order_id": "A" })).await;
    let mut stranger = order_of("A", &quote);
    stranger["order"]["customer"]["id"] = json!("c-2");
    assert_eq!(shop.refusal(&shop.key, PLACE, &stranger).await, "QUOTE_DIFFERS");
    for request in [stranger, order_of("B", &quote)] {
        shop.ok(&shop.key, PLACE, with(request, json!({ "price_signature": "" }))).await;
    }
    assert_eq!(shop.hold_note("A").await, "MUG-1 costs 9.00 GBP, listed 12.00 GBP");
    shop.world.work_of("B", 1).await;

    // The hat cost 60.00, then 48.00 for five days, and now has 30 % off.
    let all = shop.ok(&shop.mia, "PriceService/GetItemPrices", json!({ "item": MUG })).await;
    let today = BusinessDate::parse(all["prices"][0]["from_date"].as_str().unwrap()).unwrap();
    let [from, until] = [19, 15].map(|days| today.plus_days(-days).to_string());
    shop.set_prices(&[with(listed("HAT", 4_800), json!({ "from_date": from, "until_date": until }))]).await;
    shop.promote(
        "hats",
        json!({ "kind": "percent", "percent_ppm": 300_000, "targets": { "items": ["HAT"] } }),
        json!({}),
    )
    .await;
    let quote = shop.quote(&[("HAT", 1), (MUG, 1)], json!({})).await;
    let prior = json!({
        "item": "HAT", "currency_code": "GBP", "each_minor": 4_800, "reduced_minor": 4_200, "reduction_ppm": 125_000,
        "since_date": today.to_string(),
    });
    assert_eq!(quote["prior_prices"], json!([prior]));
    shop.sees(&shop.mia, "/prices/item?item=HAT", "12.5%").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_amount_before_tax_takes_the_destinations_rate_and_a_first_order_is_reserved_once() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join(TAX_RATES), "country,percent\nGB,20\nIE,23\n").unwrap();
    let world =
        World::start_as(STORE_RESERVE, |options| (options.desk, options.dir) = (true, Some(dir.path().to_owned())))
            .await;
    let shop = Shop::stock(world).await;
    let mut euros = with(listed(MUG, 1_200), json!({ "currency_code": "EUR" }));
    euros.as_object_mut().unwrap().remove("tax_ppm");
    shop.set_prices(&[euros]).await;
    let rule = json!({ "kind": "amount", "amount_minor": 100, "amount_before_tax": true, "currency_code": "EUR", "first_order_only": true });
    shop.promote("welcome", rule, json!({})).await;
    for (id, country, minor) in [("A", "GB", 1_080), ("A", "IE", 1_077), ("B", "GB", 1_200)] {
        let more = json!({ "currency_code": "EUR", "customer_id": "c-1", "order_id": id, "country_code": country });
        assert_eq!(mug_minor(&shop, more).await, minor, "{id} to {country}");
    }
}
