//! Tests an item's later life, and the offers around it: a new SKU, the end of its stock, its sales by product, and a cancelled first order.

use serde_json::{Value, json};
use stockmesh_service::request::new_request_id;

use crate::bundles::{call, edit, ship};
use crate::checkout::{MUG, PLACE, Shop, listed, order_of};
use crate::new_order::post;
use crate::world::{eventually, web_order};

async fn rename(shop: &Shop, item: &str, sku: &str) -> String {
    let body = format!("request={}&sku={sku}", new_request_id());
    post(&shop.world, &shop.mia, &format!("/items/rename?item={item}"), &body).await
}

/// Edits a product, each time an item, a field and a value, as soon as the desk has made products of the items.
async fn change(shop: &Shop, product_id: &str, edits: &[[&str; 3]]) {
    for item in edits.iter().map(|one| one[0]).filter(|item| !item.is_empty()) {
        shop.sees(&shop.mia, &format!("/items/item?item={item}"), "Variants").await;
    }
    let edits: Vec<Value> =
        edits.iter().map(|[item, field, value]| json!({ "item": item, "field": field, "value": value })).collect();
    let request = json!({ "products": [{ "product_id": product_id, "edits": edits }] });
    let answer = shop.ok(&shop.mia, "ProductService/SubmitProductChange", request).await;
    assert_eq!(answer["change"]["applied"], 1, "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_renamed_item_is_shown_by_its_new_sku_and_ordered_by_any() {
    let shop = Shop::open("").await;
    for sku in ["CUP-1", "BEAKER-1"] {
        let answer = rename(&shop, MUG, sku).await;
        assert!(answer.starts_with("HTTP/1.1 303"), "{answer}");
    }
    let refused = rename(&shop, "HAT", "CUP-1").await;
    assert!(refused.contains("has or had the SKU CUP-1"), "{refused}");
    shop.sees(&shop.mia, "/items/item?item=MUG-1", "BEAKER-1 (formerly CUP-1, MUG-1)").await;
    for list in ["/items?q=CUP-1", "/items?q=MUG-1&export=csv", "/prices?q=CUP-1"] {
        shop.sees(&shop.mia, list, "BEAKER-1").await;
    }
    for sku in [MUG, "CUP-1", "BEAKER-1"] {
        let mut request = order_of(sku, &shop.quote(&[(sku, 1)], json!({})).await);
        request["order"]["lines"][0]["stock_key"]["item"] = json!(sku);
        shop.ok(&shop.key, PLACE, request).await;
    }
    shop.world.wait_until_available(MUG, 47).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_item_that_is_phasing_out_sells_only_what_there_is() {
    let shop = Shop::open("").await;
    change(&shop, MUG, &[[MUG, "status", "phasing_out"]]).await;
    // The second order of all mugs is a repeat.
    for (id, item, units, is_taken) in [
        ("A", MUG, 51, false),
        ("B", MUG, 50, true),
        ("B", MUG, 50, true),
        ("C", MUG, 1, false),
        ("D", "HAT", 51, true),
    ] {
        let mut request = order_of(id, &shop.quote(&[(item, units)], json!({})).await);
        request["order"]["shortage_policy"] = json!("backorder");
        let (status, answer) = call(&shop.world, &shop.key, PLACE, &request).await;
        assert_eq!(status == 200, is_taken, "{id}: {answer}");
        assert_eq!(answer.to_string().contains("only while stock lasts"), !is_taken, "{id}: {answer}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sold_goods_that_will_never_come_are_on_today_and_nobody_adds_more() {
    let shop = Shop::open("").await;
    change(&shop, MUG, &[[MUG, "status", "phasing_out"]]).await;
    change(&shop, "HAT", &[["HAT", "status", "ended"]]).await;
    // As a connected shop's order does, it passes no check of the desk.
    shop.world.place(&web_order("PAID", &[(MUG, 53), ("BELT", 51)])).await.unwrap();
    let today = shop.sees(&shop.sam, "/today", "the item is phasing out, and no more is coming").await;
    assert!(today.contains("3 × ") && !today.contains("1 × "), "{today}");
    for (item, reason) in [(MUG, "INSUFFICIENT_RIGHTS"), ("HAT", "NOT_RANGED")] {
        let line = json!({ "line": 3, "stock_key": { "item": item }, "quantity": 1, "price": { "sales_minor": 100 } });
        let request = json!({ "order_id": "PAID", "add": [line] });
        assert_eq!(shop.refusal(&shop.sam, "AmendmentService/AmendOrder", &request).await, reason);
    }
    let page = post(&shop.world, &shop.sam, "/orders/PAID/amend", "change=add&item=HAT&units=1&price=1.00").await;
    assert!(page.contains("is archived"), "{page}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancelled_order_gives_back_the_offers_of_its_customer() {
    let shop = Shop::open("").await;
    let rule = json!({ "kind": "amount", "amount_minor": 100, "first_order_only": true });
    shop.promote("welcome", rule, json!({ "max_uses_per_customer": 1 })).await;
    let of = |order_id: &str| json!({ "customer_id": "c-1", "order_id": order_id });
    let first = shop.quote(&[(MUG, 1)], of("A")).await;
    assert_eq!(first["total_minor"], 1_100);
    shop.ok(&shop.key, PLACE, order_of("A", &first)).await;
    assert_eq!(shop.quote(&[(MUG, 1)], of("")).await["total_minor"], 1_200);
    shop.ok(&shop.key, "OrderService/CancelOrder", json!({ "order_id": "A" })).await;
    eventually("the offer is back", || async {
        let quote = shop.quote(&[(MUG, 1)], of("")).await;
        if quote["total_minor"] == 1_100 { Ok(()) } else { Err(quote.to_string()) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_excluded_part_keeps_its_bundle_out_of_an_offer() {
    let shop = Shop::open("").await;
    shop.sees(&shop.mia, "/items/item?item=HAT", "Variants").await;
    edit(&shop.world, &shop.mia, &[("", "name", "Set"), ("SET-1", "parts", "HAT=2"), ("SET-1", "status", "active")])
        .await;
    shop.set_prices(&[listed("SET-1", 10_000)]).await;
    let rule = json!({
        "kind": "percent", "percent_ppm": 100_000, "targets": { "excluded_items": ["HAT"] }, "bundles": "unless_part_excluded",
    });
    shop.promote("tenth", rule, json!({})).await;
    assert_eq!(shop.quote(&[("SET-1", 1), (MUG, 1)], json!({})).await["discount_minor"], 120);
    shop.sees(&shop.mia, "/promotions/promotion?id=tenth", "unless one of its parts is excluded").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn best_sellers_add_up_the_variants_of_a_product() {
    let shop = Shop::open("").await;
    let edits = [
        ["", "name", "Outfit"],
        ["", "options", "Size"],
        ["HAT", "option.Size", "S"],
        ["BELT", "product", "HAT"],
        ["BELT", "option.Size", "M"],
    ];
    change(&shop, "HAT", &edits).await;
    shop.ok(&shop.key, PLACE, order_of("A", &shop.quote(&[("HAT", 2), ("BELT", 3), ("COAT", 1)], json!({})).await))
        .await;
    ship(&shop.world, "A", 6).await;
    // This shop's orders bear no tax. The hats and the belts are 120.00 each, and the coat is 150.00.
    shop.sees(&shop.mia, "/sales?by=product", "150.00").await;
    let page = shop.sees(&shop.mia, "/sales?by=product", "£240.00").await;
    assert!(page.find("2 variants").expect(&page) < page.find("product=COAT").expect(&page), "{page}");
}
