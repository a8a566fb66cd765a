//! Tests editing the catalog by JSON over HTTP: no change is lost, and other systems are notified of each change.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::customers::ask;
use crate::desk::Desk;
use crate::world::{World, eventually};

const MUG: &str = "MUG-1";

/// An answer of the desk.
struct Answer {
    status: u16,
    tag: String,
    body: Value,
}

async fn answer(world: &World, request: &str, headers: &str, body: &Value) -> Answer {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let text = ask(world, request, headers, &body).await;
    let (head, body) = text.split_once("\r\n\r\n").expect(&text);
    let status = head.split(' ').nth(1).and_then(|status| status.parse().ok()).expect(head);
    let tag = head.lines().find_map(|line| line.strip_prefix("etag: ")).unwrap_or_default().to_owned();
    Answer { status, tag, body: serde_json::from_str(body).unwrap_or_default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_item_is_changed_by_those_who_saw_its_latest_version() {
    let world = World::start_with_desk().await;
    world.master_data(&[MUG]).await;
    let roles = ["--role", "merchandiser", "--role", "order-router", "--role", "customer-service"];
    let words: Vec<&str> = ["account", "add", "catalog", "--system"].into_iter().chain(roles).collect();
    let made = Desk::of(&world).office(&words).await;
    let key = format!("authorization: Bearer {}\r\n", made["key"].as_str().expect("a system has a key"));

    let (get, put) = (format!("GET /v1/items/{MUG}"), format!("PUT /v1/items/{MUG}"));
    let first = answer(&world, &get, &key, &Value::Null).await;
    assert!(first.status == 200 && first.tag.starts_with("\"1-"), "{} {}", first.tag, first.body);
    let known = format!("{key}if-none-match: {}\r\n", first.tag);
    let same = answer(&world, &get, &known, &Value::Null).await;
    assert_eq!((same.status, &same.tag, &same.body), (304, &first.tag, &Value::Null));

    let seen = format!("{key}if-match: {}\r\n", first.tag);
    let weighs = |grams: u32| json!({ "description": "A mug", "weight_grams": grams });
    let changed = answer(&world, &put, &seen, &weighs(400)).await;
    assert_eq!((changed.status, &changed.body["updated"]), (200, &json!(1)), "{}", changed.body);
    let late = answer(&world, &put, &seen, &weighs(500)).await;
    assert_eq!((late.status, &late.body["reason"]), (412, &json!("ITEM_CHANGED")), "{}", late.body);
    let now = answer(&world, &get, &known, &Value::Null).await;
    assert_eq!((now.status, &now.body["weight_grams"]), (200, &json!(400)), "{}", now.body);
    let other = answer(&world, "POST /v1/ItemService/GetItem", &seen, &json!({ "item": MUG })).await;
    assert_eq!((other.status, &other.body["field"]), (400, &json!("If-Match")), "{}", other.body);

    // It answers nothing; its events stand in the log all the same.
    let receiver = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/hook", receiver.local_addr().unwrap());
    let hook = json!({ "webhook_id": "catalog", "url": url, "types": ["item.changed"] });
    assert_eq!(answer(&world, "POST /v1/webhooks", &key, &hook).await.status, 200);
    let grams = AtomicU32::new(600);
    eventually("a change is an event", || async {
        // Versions that the first look at the catalog finds are no change.
        let heavier = weighs(grams.fetch_add(1, Ordering::Relaxed));
        assert_eq!(answer(&world, &put, &key, &heavier).await.status, 200);
        tokio::time::sleep(Duration::from_secs(1)).await;
        let told = answer(&world, "GET /v1/events?types=item.changed", &key, &Value::Null).await.body;
        if told["events"][0]["data"]["item"] == MUG { Ok(()) } else { Err(told.to_string()) }
    })
    .await;
}
