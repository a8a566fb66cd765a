//! Prices known baskets by `POST /v1/prices/quote` and at a till: our own cases, and those of other shop systems in
//! `$STOCKMESH_DATA/promotions` or `../shared/data/promotions`. Each case has its own items, so all promotions run at once.

use std::io::Write as _;
use std::path::PathBuf;

use serde_json::{Value, json};

use crate::bundles::call;
use crate::checkout::{Shop, listed, with};
use crate::desk::{Desk, rows};
use crate::new_order::post;
use crate::signed_in::sign_in;
use crate::world::{eventually, now_ms};

struct Case(Value);

fn cases() -> Vec<Case> {
    let shared = || PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../shared/data");
    let path = std::env::var_os("STOCKMESH_DATA").map_or_else(shared, PathBuf::from).join("promotions/cases.json");
    // The test runner would swallow `eprintln!`.
    let skip = |_: &_| _ = writeln!(std::io::stderr(), "skipped: {} is not there", path.display());
    let peers = std::fs::read_to_string(&path).inspect_err(skip);
    let files = [include_str!("promotion_cases.json").to_owned()].into_iter().chain(peers);
    files.flat_map(|text| rows(&serde_json::from_str(&text).unwrap(), "cases").to_vec()).map(Case).collect()
}

fn number(value: &Value) -> i64 {
    value.as_i64().unwrap_or(0)
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn tax(price: &Value) -> i64 {
    list(&price["taxes"]).iter().map(|tax| number(&tax["tax_minor"])).sum()
}

fn due(price: &Value) -> i64 {
    number(&price["sales_minor"]) - number(&price["discount_minor"]) + tax(price)
}

impl Case {
    fn id(&self) -> &str {
        self.0["id"].as_str().unwrap()
    }

    /// An item's or a code's name, made unique.
    fn own(&self, name: &Value) -> String {
        format!("{}-{}", self.id(), name.as_str().unwrap())
    }

    fn lines(&self) -> &[Value] {
        list(&self.0["basket"]["lines"])
    }

    fn items(&self) -> Vec<String> {
        self.lines().iter().map(|line| self.own(&line["item"])).collect()
    }

    fn goods(&self, names: &Value) -> Value {
        let named = names.as_array().map(|names| names.iter().map(|name| self.own(name)).collect());
        json!({ "items": named.unwrap_or_else(|| self.items()) })
    }

    fn rule(&self, at: usize, offer: &Value) -> Value {
        let (ppm, needs) = (number(&offer["value"]) * 10_000, &offer["needs"]);
        let follows_order_discount = list(&self.0["offers"])[..at].iter().any(|one| one["kind"] == "amount_shared");
        let tier = |tier: &Value| json!({ "threshold": tier[0], "percent_ppm": number(&tier[1]) * 10_000 });
        let kind = match offer["kind"].as_str().unwrap() {
            "percent" => json!({ "kind": "percent", "percent_ppm": ppm, "order_discount": follows_order_discount }),
            "amount_each" => json!({ "kind": "amount", "amount_minor": offer["value"] }),
            "amount_shared" => json!({ "kind": "amount", "amount_minor": offer["value"], "order_discount": true }),
            "percent_tiers" => {
                json!({ "kind": "tiers", "tiers": Value::from_iter(list(&offer["tiers"]).iter().map(tier)) })
            }
            "buy_get" => {
                json!({ "kind": "buy_get", "buy_quantity": offer["buy"], "get_quantity": offer["get"], "percent_ppm": 1_000_000 })
            }
            "delivery_percent" => json!({ "kind": "delivery", "percent_ppm": ppm }),
            other => panic!("{other}"),
        };
        let floors = self.lines().iter().filter(|line| !line["floor"].is_null());
        let floors = floors.map(|line| json!({ "item": self.own(&line["item"]), "each_minor": line["floor"] }));
        let (id, stacks) = (format!("{}-{at}", self.id()).to_lowercase(), self.0["combine"] != "best_for_each_line");
        let conditions = json!({
            "qualifiers": self.goods(&offer["buy_of"]), "min_quantity": number(&needs["units"]), "needs_code": needs["code"].is_string(),
            "min_spend_minor": number(&needs["spend"]) + number(&needs["spend_after_offers"]),
            "spend_after_discounts": needs["spend_after_offers"].is_number(),
            "customer_groups": Value::from_iter(needs["group"].as_str().map(str::to_lowercase)),
        });
        let reach = json!({
            "promotion_id": id, "name": id, "currency_code": "GBP", "priority": 9 - at, "targets": self.goods(&offer["on"]),
            "floors": Value::from_iter(floors), "amount_before_tax": offer["before_tax"] == true,
            "set_quantity": number(&offer["in_groups_of"]), "max_units_per_item": number(&offer["most_units_a_line"]),
            "max_applications": number(&offer["times"]) + i64::from(offer["cheapest_unit"] == true),
            "max_discount_minor": number(&offer["at_most"]),
            "combines_with_items": stacks, "combines_with_order": stacks, "combines_with_delivery": true,
        });
        with(with(kind, conditions), reach)
    }

    fn customer(&self) -> Value {
        let codes = list(&self.0["basket"]["codes"]).iter().map(|code| self.own(code));
        json!({ "codes": Value::from_iter(codes), "customer_id": self.0["basket"]["group"].as_str().unwrap_or("") })
    }

    async fn start(&self, shop: &Shop, controller: &str) {
        if let Some(group) = self.0["basket"]["group"].as_str() {
            let customer = json!({ "customer_id": group, "details": { "name": "Jo" } });
            shop.ok(&shop.sam, "CustomerService/SetCustomer", customer).await;
            post(&shop.world, &shop.sam, &format!("/customers/{group}/group"), &format!("group={group}")).await;
        }
        // The last offer is made first: only priorities order them.
        for (at, offer) in list(&self.0["offers"]).iter().enumerate().rev() {
            let (rule, code, is_used_up) = (self.rule(at, offer), &offer["needs"]["code"], offer["uses_left"] == 0);
            let code = if code.is_null() { String::new() } else { self.own(code) };
            let request =
                json!({ "plan": { "rule": rule, "max_uses": i64::from(is_used_up) }, "start": true, "code": code });
            let saved = &shop.ok(&shop.mia, "PromotionService/SavePromotion", request).await["promotion"];
            if saved["state"] == "waiting" {
                let approval = json!({ "promotion_id": rule["promotion_id"], "expected_version": saved["version"], "approve": true });
                shop.ok(controller, "PromotionService/DecidePromotion", approval).await;
            }
            if is_used_up {
                eventually("another order takes the last use", || async {
                    let quote = self.quote(shop, &format!("EARLIER-{}", now_ms())).await;
                    if number(&quote["discount_minor"]) > 0 { Ok(()) } else { Err(quote.to_string()) }
                })
                .await;
            }
        }
    }

    async fn quote(&self, shop: &Shop, order_id: &str) -> Value {
        let lines =
            self.lines().iter().map(|line| json!({ "item": self.own(&line["item"]), "quantity": line["units"] }));
        let request = json!({
            "order_id": order_id, "channel": "web", "currency_code": "GBP", "lines": Value::from_iter(lines),
            "delivery_minor": self.0["basket"]["delivery"],
        });
        call(&shop.world, &shop.key, "prices/quote", &with(request, self.customer())).await.1
    }

    /// Checks a quote, and returns the amount due for each line.
    fn check(&self, quote: &Value) -> Vec<i64> {
        let (id, expect) = (self.id(), &self.0["expect"]);
        let dues: Vec<i64> = rows(quote, "lines").iter().map(|line| due(&line["price"])).collect();
        assert_eq!(dues.iter().sum::<i64>() + due(&quote["delivery"]), expect["to_pay"], "{id}: {quote}");
        assert_eq!(number(&quote["delivery"]["discount_minor"]), number(&expect["delivery_discount"]), "{id}: {quote}");
        // We spread a free unit's discount over its whole set, which these cases allow.
        if expect["split"].is_string() && expect["split"] != "on_free_units" {
            let discounts = rows(quote, "lines").iter().map(|line| number(&line["price"]["discount_minor"]));
            assert_eq!(Value::from_iter(discounts), expect["line_discounts"], "{id}: {quote}");
        }
        dues
    }

    async fn sell(&self, desk: &Desk, quoted: &[i64]) {
        let (id, expect) = (self.id(), &self.0["expect"]);
        let till = async |method: &str, request: Value| {
            let said = desk
                .try_node("store-1", &["call", &format!("CounterService/{method}"), "--json", &request.to_string()])
                .await;
            if said.done { Ok(said.answer) } else { Err(said.complaint) }
        };
        let line = |item: &Value, units: &Value| json!({ "stock_key": { "item": self.own(item) }, "quantity": units });
        let lines = Value::from_iter(self.lines().iter().rev().map(|one| line(&one["item"], &one["units"])));
        let priced = eventually(&format!("the till charges {quoted:?} for {id}"), || async {
            let priced = till("PriceSale", with(json!({ "sale_id": id, "lines": lines }), self.customer())).await?;
            let dues: Vec<i64> = rows(&priced, "lines").iter().rev().map(|line| due(&line["price"])).collect();
            if dues == quoted { Ok(priced) } else { Err(priced.to_string()) }
        })
        .await;
        if let Some(tax_minor) = expect["tax"].as_i64() {
            assert_eq!(tax(&priced["lines"][0]["price"]), tax_minor, "{id}");
        }
        let sale = json!({ "sale_id": id, "currency_code": "GBP", "lines": priced["lines"], "tender": "card", "sold_time_ms": now_ms() });
        assert_eq!(till("RecordSale", sale).await.unwrap()["outcome"], "recorded", "{id}");
        for back in list(&expect["refunds"]) {
            let request =
                json!({ "sale_id": id, "lines": [line(&back[0], &back[1])], "refund_due": true, "tender": "card" });
            assert_eq!(till("ReturnAtCounter", request).await.unwrap()["refund"]["amount_minor"], back[2], "{id}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_case_costs_the_same_in_a_quote_and_at_a_till() {
    let (shop, cases) = (Shop::open("").await, cases());
    let items: Vec<String> = cases.iter().flat_map(Case::items).collect();
    shop.world.master_data(&items.iter().map(String::as_str).collect::<Vec<_>>()).await;
    let mut prices = Vec::new();
    for case in &cases {
        let tax = json!({ "tax_ppm": number(&case.0["basket"]["tax_ppm"]), "from_date": "2020-01-01" });
        prices.extend(
            case.lines().iter().map(|line| with(listed(&case.own(&line["item"]), number(&line["each"])), tax.clone())),
        );
    }
    shop.world.settle().await;
    shop.set_prices(&prices).await;
    let controller = sign_in(&shop.world, "cora", "controller").await;
    for case in &cases {
        case.start(&shop, &controller).await;
    }
    // Once the till has the last case's offers, it has all of them.
    let desk = Desk::of(&shop.world);
    for case in cases.iter().rev() {
        case.sell(&desk, &case.check(&case.quote(&shop, case.id()).await)).await;
    }
    println!("{} cases", cases.len());
}
