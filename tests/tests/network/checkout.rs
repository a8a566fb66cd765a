//! Tests promotions from the quote to the books, in a network whose price list is binding.

use std::time::Duration;

use serde_json::{Value, json};
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::prices::order_total_minor;
use stockmesh_service::request::new_request_id;
use stockmesh_sim::network::config::DESK_PROCESS;
use stockmesh_types::PrincipalKind;

use crate::access::system_key;
use crate::bundles::{call, edit};
use crate::customers::ask;
use crate::desk::{Desk, rows};
use crate::import_page::wait_for;
use crate::new_order::{mugs, place, post};
use crate::prices::governed;
use crate::signed_in::sign_in;
use crate::world::{World, balance, eventually, eventually_within, price, shipment, web_order};

pub const MUG: &str = "MUG-1";
/// Prices with 20 % of tax inside.
const PRICES: [(&str, i64); 5] = [(MUG, 1_200), ("COAT", 15_000), ("HAT", 6_000), ("BELT", 4_000), ("SOCK", 1_000)];
const COST_MINOR: i64 = 200;

pub struct Shop {
    pub world: World,
    /// Headers of a web shop, a merchandiser, and customer service.
    pub key: String,
    pub mia: String,
    pub sam: String,
}

pub fn with(mut base: Value, more: Value) -> Value {
    base.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    base
}

pub fn listed(item: &str, each_minor: i64) -> Value {
    let steps = json!([{ "from_quantity": 1, "each_minor": each_minor }]);
    json!({ "item": item, "currency_code": "GBP", "taxes_inside": true, "tax_ppm": 200_000, "steps": steps })
}

fn basket(lines: &[(&str, i64)], more: Value) -> Value {
    let lines: Vec<_> = lines.iter().map(|(item, quantity)| json!({ "item": item, "quantity": quantity })).collect();
    with(json!({ "channel": "web", "currency_code": "GBP", "lines": lines }), more)
}

/// The request that places a quote as an order of the customer c-1.
pub fn order_of(id: &str, quote: &Value) -> Value {
    let line = |(line, of): (u32, &Value)| json!({ "line": line, "stock_key": { "item": of["item"] }, "quantity": of["quantity"], "price": of["price"] });
    let charge = quote["delivery"].as_object().map(|price| json!({ "charge": 1, "kind": "delivery", "price": price }));
    let order = json!({
        "order_id": id, "channel": "web", "currency_code": "GBP", "payment_terms": "prepaid", "customer": { "id": "c-1" },
        "ship_to": { "country_code": "GB", "postal_code": "N1" }, "shortage_policy": "all_or_nothing",
        "lines": (1..).zip(rows(quote, "lines")).map(line).collect::<Vec<_>>(), "charges": Vec::from_iter(charge),
    });
    json!({ "order": order, "price_signature": quote["price_signature"] })
}

impl Shop {
    /// `settings`: more lines of the desk's `[prices]`.
    pub async fn open(settings: &str) -> Self {
        let mut world = governed().await;
        if !settings.is_empty() {
            world.network.stop(DESK_PROCESS).await.unwrap();
            let path = world.network.dir().join("config").join("desk.toml");
            let text = std::fs::read_to_string(&path).unwrap();
            std::fs::write(path, text.replace("[prices]\n", &format!("[prices]\n{settings}\n"))).unwrap();
            world.network.restart(DESK_PROCESS).await.unwrap();
        }
        Self::stock(world).await
    }

    pub async fn stock(world: World) -> Self {
        world.master_data(&PRICES.map(|(item, _)| item)).await;
        for (item, _) in PRICES {
            world.receive("dc-1", item, 50, COST_MINOR).await;
            world.wait_until_available(item, 50).await;
        }
        world.settle().await;
        let key = system_key(&world, "web", &["shop"]).await;
        let (mia, sam) =
            (sign_in(&world, "mia", "merchandiser").await, sign_in(&world, "sam", "customer-service").await);
        let shop = Self { world, key, mia, sam };
        shop.set_prices(&PRICES.map(|(item, minor)| with(listed(item, minor), json!({ "from_date": "2020-01-01" }))))
            .await;
        shop.ok(&shop.sam, "CustomerService/SetCustomer", json!({ "customer_id": "c-1", "details": { "name": "Jo" } }))
            .await;
        shop.sees(&shop.mia, "/prices?q=sock", "SOCK").await;
        shop
    }

    pub async fn ok(&self, caller: &str, method: &str, body: Value) -> Value {
        let (status, answer) = call(&self.world, caller, method, &body).await;
        assert!(status < 300, "{method} {body}: {answer}");
        answer
    }

    pub async fn refusal(&self, caller: &str, method: &str, body: &Value) -> Value {
        call(&self.world, caller, method, body).await.1["reason"].clone()
    }

    pub async fn sees(&self, cookie: &str, path: &str, text: &str) -> String {
        wait_for(&self.world, cookie, path, text).await
    }

    pub async fn set_prices(&self, prices: &[Value]) {
        self.ok(&self.mia, "PriceService/ChangePrices", json!({ "prices": prices })).await;
    }

    pub async fn promote(&self, id: &str, rule: Value, limits: Value) {
        let rule = with(json!({ "promotion_id": id, "name": format!("Offer {id}"), "currency_code": "GBP" }), rule);
        let (code, is_delivery) = (if rule["needs_code"] == true { id } else { "" }, rule["kind"] == "delivery");
        let request = json!({ "plan": with(json!({ "rule": rule }), limits), "start": true, "code": code });
        let saved = self.ok(&self.mia, "PromotionService/SavePromotion", request).await;
        assert_eq!(saved["promotion"]["state"], if is_delivery { "waiting" } else { "running" }, "{saved}");
        if is_delivery {
            let (dora, version) = (sign_in(&self.world, "dora", "controller").await, &saved["promotion"]["version"]);
            let approval = json!({ "promotion_id": id, "expected_version": version, "approve": true });
            self.ok(&dora, "PromotionService/DecidePromotion", approval).await;
        }
    }

    /// Makes codes for a quarter off, each for a single use.
    async fn single_use(&self, codes: &[&str]) {
        self.promote("QUARTER", json!({ "kind": "percent", "percent_ppm": 250_000, "needs_code": true }), json!({}))
            .await;
        for code in codes {
            let request = json!({ "promotion_id": "QUARTER", "code": code, "max_uses": 1 });
            self.ok(&self.mia, "PromotionService/AddDiscountCodes", request).await;
        }
    }

    pub async fn quote(&self, lines: &[(&str, i64)], more: Value) -> Value {
        self.ok(&self.key, QUOTE, basket(lines, more)).await
    }

    async fn two_mugs(&self, order_id: &str, code: &str) -> Value {
        self.quote(&[(MUG, 2)], json!({ "order_id": order_id, "codes": [code] })).await
    }

    async fn until_free(&self, code: &str) {
        eventually_within(Duration::from_secs(180), "the code is free", || async {
            let quote = self.two_mugs("", code).await;
            if quote["discount_minor"] == 600 { Ok(()) } else { Err(quote.to_string()) }
        })
        .await;
    }

    async fn buy(&self, id: &str, lines: &[(&str, i64)], code: &str) {
        let quote = self.quote(lines, json!({ "order_id": id, "codes": [code] })).await;
        self.ok(&self.key, PLACE, order_of(id, &quote)).await;
        assert!(!self.is_held(id).await, "{id}");
    }

    async fn is_held(&self, id: &str) -> bool {
        self.world.order(id).await.holds.iter().any(|hold| hold.reason() == HoldReason::Price)
    }

    pub async fn hold_note(&self, id: &str) -> String {
        eventually("the desk says why the order waits", || async {
            let hold = self.world.order(id).await.holds.pop().unwrap_or_default();
            if hold.note.is_empty() { Err(format!("{hold:?}")) } else { Ok(hold.note) }
        })
        .await
    }

    /// Takes units back, and returns their refund.
    pub async fn refund(&self, order_id: &str, line: &str, item: &str, units: &str) -> Value {
        let (desk, id) = (Desk::of(&self.world), format!("{order_id}-{line}-{units}"));
        desk.node("dc-1", &["return", "receive", item, units, "--order", order_id, "--line", line, "--return-id", &id])
            .await;
        desk.node("dc-1", &["return", "inspect", &id, units, "--disposition", "resale"]).await;
        self.world.settle().await;
        let agent = desk.joined_by(PrincipalKind::User, &id.to_lowercase(), "customer-service");
        agent.coordinator(&["refund", "request", &id, order_id, line, units, "--returned"]).await;
        let all = self.ok(&self.sam, "RefundService/GetRefunds", json!({ "order_id": order_id })).await;
        rows(&all, "refunds").iter().find(|refund| refund["refund_id"] == id).unwrap()["amount"]["minor"].clone()
    }
}

const QUOTE: &str = "PriceService/QuotePrices";
pub const PLACE: &str = "CustomerService/PlaceOrderForCustomer";

#[tokio::test(flavor = "multi_thread")]
async fn a_single_use_code_works_for_one_of_several_checkouts_and_a_repeat_gets_the_first_answer() {
    let shop = Shop::open("").await;
    shop.single_use(&["ONCE", "OTHER"]).await;
    let preview = shop.two_mugs("", "once").await;
    assert_eq!((&preview["total_minor"], &preview["price_signature"]), (&json!(1_800), &json!("")));
    let race = |id| shop.two_mugs(id, "ONCE");
    let quotes = <[Value; 4]>::from(tokio::join!(race("A"), race("B"), race("C"), race("D")));
    let (won, lost): (Vec<_>, Vec<_>) =
        ["A", "B", "C", "D"].into_iter().zip(&quotes).partition(|(_, of)| of["discount_minor"] == 600);
    let [(id, quote)] = won[..] else { panic!("{quotes:?}") };
    assert!(lost.iter().all(|(_, quote)| quote["offers"][0]["outcome"] == "used_up"), "{lost:?}");

    let mut more = order_of(id, quote);
    more["order"]["lines"][0]["quantity"] = json!(3);
    for method in [PLACE, "OrderService/PlaceOrder"] {
        assert_eq!(shop.refusal(&shop.key, method, &order_of(lost[0].0, quote)).await, "QUOTE_EXPIRED");
        assert_eq!(shop.refusal(&shop.key, method, &more).await, "QUOTE_DIFFERS");
        // A refused order may be quoted anew, which frees its code.
        let big = shop.quote(&[(MUG, 999)], json!({ "order_id": "BIG", "codes": ["OTHER"] })).await;
        assert_eq!(shop.refusal(&shop.key, method, &order_of("BIG", &big)).await, "INSUFFICIENT_RIGHTS");
        assert_eq!(shop.two_mugs("BIG", "TYPO").await["offers"][0]["outcome"], "unknown_code");
        assert_eq!(shop.two_mugs("", "OTHER").await["discount_minor"], 600);
    }
    for is_repeat in [false, true] {
        assert_eq!(shop.ok(&shop.key, PLACE, order_of(id, quote)).await["already_placed"], is_repeat);
        let other = basket(&[(MUG, 1)], json!({ "order_id": id }));
        assert_eq!(shop.refusal(&shop.key, QUOTE, &other).await, "ORDER_ID_REUSED");
        assert_eq!(shop.refusal(&shop.mia, QUOTE, &other).await, "NOT_ALLOWED");
        shop.sees(&shop.sam, &format!("/orders/{id}"), "ONCE").await;
        assert_eq!((&race(id).await, shop.is_held(id).await), (quote, false));
    }
    assert_eq!(race("E").await["discount_minor"], 0);
    shop.ok(&shop.key, "OrderService/CancelOrder", json!({ "order_id": id })).await;
    shop.until_free("ONCE").await;

    // The office takes the code like any checkout.
    let blank = ask(&shop.world, "GET /new-order?customer=c-1", &shop.sam, "").await;
    let entries = mugs(&blank, "payment=prepaid&untaxed=yes&codes=once&site=store-1").replace("=home", "=pickup");
    let shown = post(&shop.world, &shop.sam, "/new-order", &entries).await;
    assert!(shown.contains("Offer QUARTER") && shown.contains("18.00"), "{shown}");
    let placed = place(&shop.world, &shop.sam, &entries, &shown).await;
    assert!(placed.contains("id=TEL-1001&"), "{placed}");
    let total_minor = order_total_minor(&shop.world.order("TEL-1001").await.order.unwrap());
    assert_eq!((total_minor, shop.is_held("TEL-1001").await), (1_800, false));
    assert_eq!(race("F").await["discount_minor"], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expired_quote_frees_its_code_unless_its_order_came_while_the_desk_was_down() {
    let mut shop = Shop::open("quote_minutes = 1").await;
    shop.single_use(&["USED", "LEFT"]).await;
    shop.two_mugs("DIRECT", "USED").await;
    let left = shop.two_mugs("LEFT", "LEFT").await;
    shop.world.network.kill(DESK_PROCESS).await.unwrap();
    for id in ["DIRECT", "COPY"] {
        let mut order = web_order(id, &[(MUG, 2)]);
        order.lines[0].price = Some(price(2, 750));
        assert_eq!(shop.world.place(&order).await.unwrap().holds.len(), 1);
    }
    shop.world.network.restart(DESK_PROCESS).await.unwrap();
    shop.world.work_of("DIRECT", 2).await;
    assert_eq!(shop.hold_note("COPY").await, "MUG-1 costs 18.00 GBP, listed 24.00 GBP");
    shop.until_free("LEFT").await;
    assert_eq!(shop.refusal(&shop.key, PLACE, &order_of("LEFT", &left)).await, "QUOTE_EXPIRED");
    assert_eq!(shop.two_mugs("", "USED").await["offers"][0]["outcome"], "used_up");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unbound_quote_has_only_open_offers_and_its_order_is_recorded_with_them() {
    let shop = Shop::open("").await;
    let set = [("", "name", "Set"), ("SET-1", "parts", "MUG-1=1\nSOCK=2"), ("SET-1", "status", "active")];
    edit(&shop.world, &shop.mia, &set).await;
    shop.set_prices(&[listed("SET-1", 3_000)]).await;
    let percent = |ppm: u32| json!({ "kind": "percent", "percent_ppm": ppm, "combines_with_delivery": true });
    shop.promote("open", percent(100_000), json!({})).await;
    shop.promote("capped", percent(200_000), json!({ "budget_minor": 1_000 })).await;
    shop.promote(
        "post",
        json!({ "kind": "delivery", "percent_ppm": 1_000_000, "combines_with_items": true }),
        json!({}),
    )
    .await;
    let quote = shop.quote(&[("SET-1", 1)], json!({ "delivery_minor": 495 })).await;
    assert_eq!([&quote["total_minor"], &quote["discount_minor"]], [2_700, 795], "{quote}");
    eventually("the store has borrowed a part of the budget", || async {
        let status = shop.ok(&shop.mia, "PromotionService/GetPromotion", json!({ "promotion_id": "capped" })).await;
        if status["lent_minor"].as_i64() > Some(0) { Ok(()) } else { Err(status.to_string()) }
    })
    .await;
    // A quote recalls the loan. Each try needs a new order id, because a repeat gets its first answer.
    let bind = || shop.quote(&[("SET-1", 1)], json!({ "order_id": new_request_id() }));
    eventually("a quote has the limited offer", || async {
        let quote = bind().await;
        if quote["total_minor"] == 2_400 { Ok(()) } else { Err(quote.to_string()) }
    })
    .await;
    assert_eq!(bind().await["total_minor"], 2_700, "the first quote has reserved the budget");
    // The customer pays a moment after the offer has ended.
    shop.ok(&shop.mia, "PromotionService/ChangePromotionState", json!({ "promotion_id": "open", "action": "end" }))
        .await;
    let line = json!({ "item": "SET-1", "quantity": 1, "price": { "sales_minor": 3_000, "discount_minor": 300, "taxes_inside": true } });
    let quote = with(quote, json!({ "lines": [line] }));
    let unsigned = |id| with(order_of(id, &quote), json!({ "price_signature": "" }));
    for (id, request) in [("SIGNED", order_of("SIGNED", &quote)), ("UNSIGNED", unsigned("UNSIGNED"))] {
        shop.ok(&shop.key, PLACE, request).await;
        shop.world.work_of(id, 3).await;
        let page = shop.sees(&shop.sam, &format!("/orders/{id}"), "Offer post").await;
        assert_eq!(page.matches("Offer open").count(), 2, "{page}");
    }
    shop.ok(&shop.key, PLACE, with(unsigned("OWN"), json!({ "discount_codes": ["SHOP10"] }))).await;
    let page = shop.sees(&shop.sam, "/orders/OWN", "SHOP10").await;
    assert!(!page.contains("Offer "), "{page}");
    assert_eq!(shop.hold_note("OWN").await, "SET-1 costs 27.00 GBP, listed 30.00 GBP");
}

#[tokio::test(flavor = "multi_thread")]
async fn returns_cancellations_and_exchanges_give_back_what_was_paid() {
    let shop = Shop::open("").await;
    for (code, rule) in [
        ("FIFTH", json!({ "kind": "percent", "percent_ppm": 200_000, "order_discount": true })),
        (
            "TENNER",
            json!({ "kind": "amount", "amount_minor": 1_000, "order_discount": true, "min_spend_minor": 10_000 }),
        ),
        ("THREE", json!({ "kind": "buy_get", "buy_quantity": 2, "get_quantity": 1, "percent_ppm": 1_000_000 })),
    ] {
        shop.promote(code, with(rule, json!({ "needs_code": true })), json!({})).await;
    }
    shop.buy("A", &[("COAT", 1), ("HAT", 1)], "FIFTH").await;
    shop.buy("B", &[("HAT", 1), ("BELT", 1)], "TENNER").await;
    shop.world.work_of("B", 2).await;
    shop.buy("C", &[("SOCK", 3)], "THREE").await;
    shop.ok(
        &shop.key,
        "AmendmentService/AmendOrder",
        json!({ "order_id": "B", "lower": [{ "line": 2, "quantity": 1 }] }),
    )
    .await;
    shop.world.settle().await;
    for (id, units) in [("A", 2), ("B", 2), ("C", 3)] {
        for (node, task) in shop.world.work_of(id, units).await.iter().filter(|(_, task)| task.cancelled == 0) {
            shop.world.clients.ship_items(shipment(node, task, task.quantity)).await.unwrap();
        }
    }
    shop.world.settle().await;
    let money = shop.ok(&shop.key, "RefundService/GetRefunds", json!({ "order_id": "B" })).await;
    assert_eq!(money["account"]["cancelled_minor"], 3_600, "{money}");
    assert_eq!(balance(&shop.world.trial_balance().await, "Income:Discounts"), 4_200 + 600 + 1_000);
    assert_eq!([shop.refund("A", "1", "COAT", "1").await, shop.refund("A", "2", "HAT", "1").await], [12_000, 4_800]);
    assert_eq!([shop.refund("C", "1", "SOCK", "2").await, shop.refund("C", "1", "SOCK", "1").await], [1_333, 667]);
    shop.world.settle().await;
    let books = shop.world.trial_balance().await;
    let income = ["Income:Sales", "Income:Discounts", "Income:SalesReturns"].map(|account| balance(&books, account));
    assert_eq!(income.iter().sum::<i64>(), -5_400, "only the hat of B stays sold: {books:?}");

    let exchange =
        shop.ok(&shop.key, "ExchangeService/ExchangeGoods", json!({ "order_id": "B", "line": 1, "quantity": 1 })).await;
    let exchange = &exchange["exchange"];
    assert_eq!([&exchange["credit_minor"], &exchange["due_minor"]], [5_400, 0], "{exchange}");
    assert!(!shop.is_held(exchange["new_order_id"].as_str().unwrap()).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn goods_that_are_added_to_an_order_get_its_promotions() {
    let shop = Shop::open("").await;
    let three_for_two = json!({
        "kind": "buy_get", "buy_quantity": 2, "get_quantity": 1, "percent_ppm": 1_000_000, "targets": { "items": [MUG] },
    });
    shop.promote("MUGS", three_for_two, json!({})).await;
    let hats = json!({ "kind": "percent", "percent_ppm": 250_000, "targets": { "items": ["HAT"] } });
    shop.promote("HATS", hats, json!({})).await;
    let quote = shop.quote(&[(MUG, 2)], json!({ "order_id": "MORE" })).await;
    shop.ok(&shop.key, PLACE, order_of("MORE", &quote)).await;
    for (item, total_minor) in [(MUG, 2_400), (MUG, 3_600), ("HAT", 8_100)] {
        let form = format!("change=add&item={item}&units=1&price=&sure=1&request={}", new_request_id());
        let page = post(&shop.world, &shop.sam, "/orders/MORE/amend", &form).await;
        assert!(page.starts_with("HTTP/1.1 303"), "{page}");
        assert!(!shop.is_held("MORE").await, "{item}");
        assert_eq!(order_total_minor(&shop.world.order("MORE").await.order.unwrap()), total_minor, "{item}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn list_prices_that_come_through_the_desk_are_never_held() {
    let shop = Shop::open("").await;
    let price = |sales_minor: i64| json!({ "sales_minor": sales_minor, "taxes_inside": true });
    let order = |id, minor| {
        order_of(
            id,
            &json!({ "lines": [{ "item": MUG, "quantity": 1, "price": price(minor) }], "price_signature": "" }),
        )
    };
    let holds = |answer: Value| answer["status"]["holds"].as_array().map_or(0, Vec::len);
    let once = |key| format!("{}idempotency-key: {key}\r\n", shop.key);
    for _ in 0..2 {
        assert_eq!(holds(shop.ok(&once(1), "OrderService/PlaceOrder", order("API", 1_200)).await), 0);
    }
    shop.ok(&shop.key, PLACE, order("DESK", 1_200)).await;
    assert!(!shop.is_held("DESK").await);
    for (line, minor, held) in [(2, 6_000, 0), (3, 1, 1)] {
        let add = json!([{ "line": line, "stock_key": { "item": "HAT" }, "quantity": 1, "price": price(minor) }]);
        let request = json!({ "order_id": "API", "add": add });
        for _ in 0..2 {
            assert_eq!(holds(shop.ok(&once(line), "AmendmentService/AmendOrder", request.clone()).await), held);
        }
    }
    assert_eq!(holds(shop.ok(&shop.key, "OrderService/PlaceOrder", order("CHEAP", 1)).await), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn added_goods_get_an_offer_with_limits_while_its_budget_lasts() {
    let shop = Shop::open("").await;
    let quarter = json!({
        "kind": "percent", "percent_ppm": 250_000, "needs_code": true, "first_order_only": true, "channels": ["web"],
    });
    shop.promote("WELCOME", quarter, json!({ "budget_minor": 1_000, "max_uses": 1, "max_uses_per_customer": 1 })).await;
    let quote =
        shop.quote(&[(MUG, 2)], json!({ "order_id": "MORE", "codes": ["WELCOME"], "customer_id": "c-1" })).await;
    shop.ok(&shop.key, PLACE, order_of("MORE", &quote)).await;
    shop.sees(&shop.sam, "/orders/MORE", "Offer WELCOME").await;
    // The third mug saves 3.00 too. The budget has no room for the fourth, which costs its list price.
    for total_minor in [2_700, 3_900] {
        let form = format!("change=add&item={MUG}&units=1&price=&sure=1&request={}", new_request_id());
        let page = post(&shop.world, &shop.sam, "/orders/MORE/amend", &form).await;
        assert!(page.starts_with("HTTP/1.1 303"), "{page}");
        assert_eq!(order_total_minor(&shop.world.order("MORE").await.order.unwrap()), total_minor);
        let status = shop.ok(&shop.mia, "PromotionService/GetPromotion", json!({ "promotion_id": "WELCOME" })).await;
        assert_eq!([&status["spent_minor"], &status["uses"]], [900, 1], "{status}");
    }
}
