//! Tests that a published product with its picture and price reaches a site's floor, a product feed and a webhook.

use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use stockmesh_service::request::new_request_id;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::access::json_of;
use crate::customers::ask;
use crate::desk::Desk;
use crate::signed_in::sign_in;
use crate::world::{STORE_RESERVE, World, eventually};

const SKU: &str = "HOOD-M";
/// A red PNG of two pixels a side, in base64.
const PNG: &str =
    "iVBORw0KGgoAAAANSUhEUgAAAAIAAAACCAIAAAD91JpzAAAAEElEQVR4nGP4z8AARAwQCgAf7gP9i18U1AAAAABJRU5ErkJggg==";

/// Sends the floor a request, and returns the whole answer.
pub async fn ask_floor(address: &str, request: &str, cookie: &str, form: &str) -> String {
    let mut stream = TcpStream::connect(address).await.expect("the floor is served");
    let text = format!(
        "{request} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\ncontent-length: {}\r\n\
         content-type: application/x-www-form-urlencoded\r\n{cookie}\r\n{form}",
        form.len()
    );
    stream.write_all(text.as_bytes()).await.unwrap();
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await.unwrap();
    String::from_utf8_lossy(&answer).into_owned()
}

/// Accepts events, and keeps their requests.
async fn receive(listener: TcpListener, heard: Arc<Mutex<String>>) {
    while let Ok((mut stream, _)) = listener.accept().await {
        let mut request = Vec::new();
        while !request.trim_ascii_end().ends_with(b"}")
            && stream.read_buf(&mut request).await.is_ok_and(|read| read > 0)
        {}
        heard.lock().unwrap().push_str(&String::from_utf8_lossy(&request));
        let _ = stream.write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n").await;
    }
}

/// Waits until a page has all these parts, and returns it.
pub async fn shows<F: Future<Output = String>>(what: &str, parts: &[&str], page: impl Fn() -> F) -> String {
    eventually(what, || async {
        let page = page().await;
        if parts.iter().all(|part| page.contains(part)) {
            Ok(page)
        } else {
            Err(format!("not all of {parts:?} in {page}"))
        }
    })
    .await
}

/// A network with a desk, and the address of the floor of `store-1`.
pub async fn start_with_floor() -> (World, String) {
    let floor = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let world =
        World::start_as(STORE_RESERVE, |options| (options.desk, options.floor) = (true, Some(floor.clone()))).await;
    (world, floor)
}

/// The cookie of an associate on the floor.
pub async fn associate(world: &World, floor: &str) -> String {
    let desk = Desk::of(world);
    desk.office(&["account", "add", "ash", "--role", "associate@store-1", "--without-password"]).await;
    let badge = desk.office(&["account", "badge", "ash", "--pin", "2718"]).await;
    let form = format!("node=store-1&badge={}&pin=2718", badge["code"].as_str().unwrap());
    let signed_in =
        shows("the floor knows the badge", &["set-cookie: "], || ask_floor(floor, "POST /sign-in", "", &form)).await;
    let cookie = signed_in.lines().find_map(|line| line.strip_prefix("set-cookie: ")).unwrap();
    format!("cookie: {}\r\n", cookie.split(';').next().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_published_product_reaches_the_floor_a_feed_and_a_webhook() {
    let (world, floor) = start_with_floor().await;
    world.master_data(&[SKU]).await;
    world.receive("store-1", SKU, 20, 1_000).await;
    let (mel, olga) = (sign_in(&world, "mel", "merchandiser").await, sign_in(&world, "olga", "operator").await);
    let call = async |cookie: &str, method: &str, body: Value| {
        let headers = format!("{cookie}content-type: application/json\r\n");
        let (status, answer) = json_of(&world, &format!("POST /v1/{method}"), &headers, &body).await;
        assert_eq!(status, 200, "{method}: {answer}");
        answer
    };
    let (listener, heard) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), Arc::new(Mutex::new(String::new())));
    let url = format!("http://{}/hook", listener.local_addr().unwrap());
    tokio::spawn(receive(listener, Arc::clone(&heard)));
    let hook = json!({ "webhook_id": "catalog", "url": url, "types": ["product.changed", "price.changed"] });
    call(&olga, "WebhookService/CreateWebhook", hook).await;

    // This has the desk adopt the item that the coordinator has just got.
    call(&mel, "ProductService/GetProduct", json!({ "item": SKU })).await;
    let picture = call(&mel, "ProductService/AddPicture", json!({ "content": PNG })).await;
    let picture = picture["picture_id"].as_str().unwrap();
    let get_picture = format!("GET /public/pictures/{picture}");
    assert!(ask(&world, &get_picture, "", "").await.starts_with("HTTP/1.1 404"), "no published product has it");
    let edits =
        [["", "name", "Hoodie & co"], ["", "pictures", picture], ["", "options", "Size"], [SKU, "option.Size", "M"]];
    let edits = edits.map(|[item, field, value]| json!({ "item": item, "field": field, "value": value }));
    let change =
        json!({ "request_id": new_request_id(), "reason": "new", "products": [{ "product_id": SKU, "edits": edits }] });
    call(&mel, "ProductService/SubmitProductChange", change).await;
    shows("the picture is public", &["HTTP/1.1 200", "image/png"], || ask(&world, &get_picture, "", "")).await;
    let price = json!({ "item": SKU, "currency_code": "GBP", "taxes_inside": true, "steps": [{ "from_quantity": 1, "each_minor": 4_500 }] });
    call(
        &mel,
        "PriceService/ChangePrices",
        json!({ "request_id": new_request_id(), "reason": "new", "prices": [price] }),
    )
    .await;
    shows("the webhook hears of both", &["product.changed", "price.changed", SKU], || async {
        heard.lock().unwrap().clone()
    })
    .await;

    let set_feed = async |renew: bool| {
        let link = "https://shop.example/{handle}";
        let request = json!({ "request_id": new_request_id(), "channel": "web", "currency_code": "GBP", "link": link, "renew": renew });
        let answer = call(&mel, "ChannelService/SetProductFeed", request).await;
        let url = answer["url"].as_str().unwrap();
        format!("GET {}", &url[url.find("/public/").expect(url)..])
    };
    let get_feed = set_feed(false).await;
    let parts = ["<g:title>Hoodie &amp; co, M<", "<g:price>45.00 GBP<", "<g:size>M<", ">in_stock<", picture, "</rss>"];
    shows("the feed has the item", &parts, || ask(&world, &get_feed, "", "")).await;
    let renewed = set_feed(true).await;
    assert!(ask(&world, &get_feed, "", "").await.starts_with("HTTP/1.1 404"), "the old address still works");
    shows("the new address works", &parts, || ask(&world, &renewed, "", "")).await;

    let cookie = associate(&world, &floor).await;
    let get_item = format!("GET /item?item={SKU}");
    let parts = ["Hoodie &amp; co", "Size", "src=\"/picture/"];
    let page = shows("the floor shows the item", &parts, || ask_floor(&floor, &get_item, &cookie, "")).await;
    let get_thumbnail = format!("GET /picture/{}", &page.split_once(parts[2]).unwrap().1[..64]);
    shows("the floor has the thumbnail", &["image/jpeg"], || ask_floor(&floor, &get_thumbnail, &cookie, "")).await;

    let parts = ["Product feed web GBP", "Webhook catalog", "4 of 4 up to date"];
    shows("the page says so", &parts, || ask(&world, "GET /items/channels", &mel, "")).await;
}
