//! Tests the settings pages over HTTP: connections, retention, and the API's check of countries and sites.

use serde_json::{Value, json};
use stockmesh_sim::network::config::DESK_PROCESS;

use crate::access::json_of;
use crate::customers::ask;
use crate::signed_in::sign_in;
use crate::world::{World, eventually};

const RETENTION: &str = "/settings/retention";
const WEBHOOK: &str = "/settings/connections/connection?kind=webhook&name=erp";

async fn page(world: &World, cookie: &str, path: &str) -> String {
    ask(world, &format!("GET {path}"), cookie, "").await
}

async fn post(world: &World, cookie: &str, path: &str, form: &str) -> String {
    let headers = format!("{cookie}content-type: application/x-www-form-urlencoded\r\n");
    ask(world, &format!("POST {path}"), &headers, form).await
}

async fn call(world: &World, cookie: &str, method: &str, request: Value) -> (u16, Value) {
    json_of(world, &format!("POST /v1/{method}"), &format!("{cookie}content-type: application/json\r\n"), &request)
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operator_keeps_the_settings_and_an_auditor_only_reads_them() {
    let mut world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    let (operator, auditor) = (sign_in(&world, "otto", "operator").await, sign_in(&world, "aud", "auditor").await);
    erasing_is_counted_first_and_can_be_called_off(&world, &operator, &auditor).await;

    let orders = json!({ "node": "store-99" });
    assert_eq!(call(&world, &auditor, "OrderListService/ListOrders", orders.clone()).await.0, 200);
    let nowhere = json!({ "country_code": "ZZ" });
    assert_eq!(call(&world, &auditor, "PriceService/ListPrices", nowhere).await.1["reason"], "INVALID_PLACE");
    let config = world.network.dir().join("config").join(format!("{DESK_PROCESS}.toml"));
    let added = "\n[api]\nrefuse_unknown_places = true\n";
    std::fs::write(&config, std::fs::read_to_string(&config).unwrap() + added).unwrap();
    world.network.stop(DESK_PROCESS).await.unwrap();
    world.network.restart(DESK_PROCESS).await.unwrap();
    let (_, refusal) = call(&world, &auditor, "OrderListService/ListOrders", orders).await;
    assert_eq!((&refusal["reason"], &refusal["field"]), (&json!("UNKNOWN_NODE"), &json!("node")));
    assert_eq!(call(&world, &auditor, "OrderListService/ListOrders", json!({ "node": "dc-1" })).await.0, 200);

    let endpoint = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let hook = json!({ "webhook_id": "erp", "url": format!("http://{}/s3cret", endpoint.local_addr().unwrap()) });
    assert_eq!(call(&world, &operator, "WebhookService/CreateWebhook", hook).await.0, 200);
    let (list, own, read_only) = (
        page(&world, &operator, "/settings/connections").await,
        page(&world, &operator, WEBHOOK).await,
        page(&world, &auditor, WEBHOOK).await,
    );
    assert!(["Order service", "Finance", "dc-1", "erp"].iter().all(|name| list.contains(name)), "{list}");
    assert!(
        own.contains("Delete webhook") && read_only.contains("127.0.0.1") && !read_only.contains("Delete webhook"),
        "{own}"
    );
    assert!(![list, own].iter().any(|shown| shown.contains("s3cret")));
    assert!(post(&world, &auditor, WEBHOOK, "do=delete-webhook").await.starts_with("HTTP/1.1 403"));
    assert!(post(&world, &operator, WEBHOOK, "do=delete-webhook").await.starts_with("HTTP/1.1 303"));
    assert_eq!(call(&world, &operator, "WebhookService/ListWebhooks", json!({})).await.1["webhooks"], json!([]));
}

async fn erasing_is_counted_first_and_can_be_called_off(world: &World, operator: &str, auditor: &str) {
    let policy =
        || async { call(world, auditor, "RetentionService/GetRetention", json!({})).await.1["policy"].clone() };
    assert!(page(world, auditor, RETENTION).await.starts_with("HTTP/1.1 200"));
    assert!(post(world, auditor, RETENTION, "customer_months=24").await.starts_with("HTTP/1.1 403"));
    assert!(post(world, operator, RETENTION, "invoice_years=10").await.contains("nly a controller may"));
    eventually("the count is shown", || async {
        let review = post(world, operator, RETENTION, "customer_months=24").await;
        if review.contains("The first run would erase") { Ok(()) } else { Err(review) }
    })
    .await;
    assert!(policy().await["pending"].is_null(), "a review saves nothing");
    post(world, operator, RETENTION, "customer_months=24&reviewed=24%2F%2F").await;
    let saved = policy().await;
    assert_eq!((&saved["pending"]["customer_months"], &saved["periods"]["customer_months"]), (&json!(24), &json!(0)));
    assert!(page(world, operator, RETENTION).await.contains("Call off"));
    post(world, operator, RETENTION, "do=call-off&version=2").await;
    assert!(policy().await["pending"].is_null());
}
