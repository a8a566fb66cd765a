//! Tests that nobody publishes their own governed items, by any way in, and that an import books its stock once across an approval and a crash.

use serde_json::{Value, json};
use stockmesh_service::request::new_request_id;
use stockmesh_sim::network::config::DESK_PROCESS;
use stockmesh_types::PrincipalKind;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use crate::access::json_of;
use crate::desk::Desk;
use crate::governed::govern;
use crate::import_page::{post, upload, wait_for};
use crate::signed_in::sign_in;
use crate::world::{World, eventually};

const JSON: &str = "content-type: application/json\r\n";
const ACCEPT: &str = "kind=products&currency=GBP&tax_included=yes&do=import";

/// Serves a picture at `/hoodie.gif`, and nothing else. Returns its port.
async fn picture_server() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = [0; 4_096];
            let length = stream.read(&mut request).await.unwrap_or(0);
            let status = if request[..length].starts_with(b"GET /hoodie.gif") { "200 OK" } else { "404 Not Found" };
            let answer = format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: 6\r\n\r\nGIF89a");
            let _ = stream.write_all(answer.as_bytes()).await;
        }
    });
    port
}

async fn call(world: &World, caller: &str, request: &str, body: Value) -> (u16, Value) {
    json_of(world, request, &format!("{caller}{JSON}"), &body).await
}

async fn exists(world: &World, caller: &str, item: &str) -> bool {
    json_of(world, &format!("GET /v1/items/{item}"), caller, &Value::Null).await.0 == 200
}

/// The change that made or will make a product is refused to its author, and is published by the second person.
async fn needs_second(world: &World, author: &str, second: &str, product: &str, item: &str) {
    let change_id = eventually(product, || async {
        let listing = "POST /v1/ProductService/ListProductChanges";
        let (_, answer) = call(world, second, listing, json!({ "product_id": product })).await;
        let change = &answer["changes"][0];
        let waits = change["state"].to_string().to_lowercase().contains("waiting");
        if waits { Ok(change["change_id"].clone()) } else { Err(answer.to_string()) }
    })
    .await;
    let (decide, approval) =
        ("POST /v1/ProductService/DecideProductChange", json!({ "change_id": change_id, "approve": true }));
    let (status, answer) = call(world, author, decide, approval.clone()).await;
    assert!(status >= 400 && answer.to_string().contains("SAME_PERSON"), "{product}: {status} {answer}");
    assert!(!exists(world, second, item).await, "{item} is published without approval");
    let (status, answer) = call(world, second, decide, approval).await;
    assert_eq!(status, 200, "{product}: {answer}");
    eventually(item, || async { if exists(world, second, item).await { Ok(()) } else { Err("missing".to_owned()) } })
        .await;
}

/// Accepts a sheet, and returns the address of its progress.
async fn accept(world: &World, cookie: &str, sheet: &str) -> String {
    let preview = upload(world, cookie, sheet).await;
    let page = wait_for(world, cookie, &preview, "Import 1 product").await;
    assert!(page.contains("£90.00") && page.contains("approval of merchandising"), "{page}");
    post(world, cookie, &preview, ACCEPT).await;
    let answer = wait_for(world, cookie, &preview, "location: /items/import").await;
    answer.lines().find_map(|line| line.strip_prefix("location: ")).unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn governed_items_need_a_second_person_by_every_way_in() {
    let mut world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    govern(&mut world, "items", "range_everywhere = true\n[imports]\nprivate_hosts = [\"127.0.0.1\"]\n").await;
    let (olive, mel) = (sign_in(&world, "olive", "owner").await, sign_in(&world, "mel", "merchandiser").await);
    wait_for(&world, &olive, "/settings/sites", "dc-1").await;

    // A spreadsheet. Mel can't book stock, so it is booked with Olive's roles.
    let port = picture_server().await;
    let sheet = format!(
        "Style,Product name,Category,Size,SKU,Price,Cost,dc-1,Image\n\
         HOOD,Hoodie,Clothing > Hoodies,S,HOOD-S,45.00,18.00,2,http://127.0.0.1:{port}/hoodie.gif\n\
         HOOD,Hoodie,Clothing > Hoodies,M,HOOD-M,45.00,18.00,3,http://127.0.0.1:{port}/gone.gif\n\
         HOOD,Hoodie,Clothing > Hoodies,L,HOOD-L,45.00,18.00,0,http://localhost:{port}/hoodie.gif\n"
    );
    let progress = accept(&world, &olive, &sheet).await;
    wait_for(&world, &olive, &progress, "Waits for a second person in merchandising").await;
    needs_second(&world, &olive, &mel, "HOOD", "HOOD-M").await;
    world.network.kill(DESK_PROCESS).await.unwrap();
    world.network.restart(DESK_PROCESS).await.unwrap();
    let page = wait_for(&world, &olive, &progress, "Import finished").await;
    for text in ["3 of 3", "2 of 2", "1 of 3", "status 404", "only public https addresses"] {
        assert!(page.contains(text), "{text}: {page}");
    }
    world.wait_until_available("HOOD-M", 3).await;
    wait_for(&world, &olive, "/prices", "£45.00").await;
    let again = upload(&world, &olive, &sheet).await;
    wait_for(&world, &olive, &again, "Import 1 product").await;
    post(&world, &olive, &again, ACCEPT).await;
    let answer = wait_for(&world, &olive, &again, "location: /items/import").await;
    let repeated = answer.lines().find_map(|line| line.strip_prefix("location: ")).unwrap();
    wait_for(&world, &olive, repeated, "Import finished").await;
    world.settle().await;
    assert_eq!((world.available("HOOD-S").await, world.available("HOOD-M").await), (2, 3));
    // The sheet has no stock of this one, so only publishing can have ranged it.
    world.receive("store-1", "HOOD-L", 1, 1_800).await;

    // The kind Items of the page Imports.
    let items = upload(&world, &olive, "SKU,Name,Weight (g)\nJUG-1,Jug,700\n").await;
    wait_for(&world, &olive, &items, "Import 1 row").await;
    post(&world, &olive, &items, "kind=items&do=import").await;
    wait_for(&world, &olive, &items, "once a second person has approved").await;
    needs_second(&world, &olive, &mel, "JUG-1", "JUG-1").await;

    // Moving in, with Olive's certificate.
    let terminal = Desk::of(&world).joined_by(PrincipalKind::User, "olive", "merchandiser operator");
    let folder = world.network.dir().join("old-system");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("items.csv"), "SKU,Description,Weight (g)\nPOT-1,Pot,900\n").unwrap();
    let moved = terminal.try_office(&["move-in", folder.to_str().unwrap(), "--currency", "GBP", "--book"]).await;
    assert!(format!("{}{}", moved.answer, moved.complaint).contains("wait for a second person"), "{moved:?}");
    needs_second(&world, &olive, &mel, "POT-1", "POT-1").await;

    // A key that Olive made herself.
    let made = terminal.office(&["account", "add", "erp", "--system", "--role", "merchandiser"]).await;
    let key = format!("authorization: Bearer {}\r\n", made["key"].as_str().unwrap());
    let edit = |item: &str, field: &str, value: &str| json!({ "item": item, "field": field, "value": value });
    let edits = [edit("", "name", "Cup"), edit("CUP-1", "weight_grams", "200"), edit("CUP-1", "status", "active")];
    let change = json!({ "request_id": new_request_id(), "products": [{ "product_id": "CUP", "edits": edits }] });
    let (status, answer) = call(&world, &key, "POST /v1/ProductService/SubmitProductChange", change).await;
    assert_eq!(status, 200, "{answer}");
    needs_second(&world, &olive, &mel, "CUP", "CUP-1").await;

    // The coordinator's own methods.
    let pan = json!({ "items": [{ "item": "PAN-1", "weight_grams": 1 }], "allow_missing": true });
    for (request, body) in [("PUT /v1/items/MUG-1", json!({ "weight_grams": 1 })), ("POST /v1/items", pan)] {
        let (status, answer) = call(&world, &olive, request, body).await;
        assert!(status == 403 && answer.to_string().contains("items are governed"), "{request}: {status} {answer}");
    }
    let said = terminal.try_coordinator(&["item", "create", "PAN-1"]).await;
    assert!(!said.done && said.complaint.contains("items are governed"), "{said:?}");
}
