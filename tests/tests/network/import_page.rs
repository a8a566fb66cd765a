//! Tests that the page Imports books stock, prices and statements only after a preview, with the uploader's roles, and only once.

use crate::customers::ask;
use crate::signed_in::sign_in;
use crate::world::{World, eventually};

const FORM: &str = "content-type: application/x-www-form-urlencoded\r\n";
const STOCK: &str = "Site,SKU,On hand,Unit cost\ndc-1,MUG-1,40,2.00\ndc-1,NOPE-1,5,1.00\n";
const STATEMENT: &str = "Date,Amount,Balance,Description\n2020-03-14,-25.00,975.00,Account fee\n";

/// Uploads a file, and returns the address of its page.
pub async fn upload(world: &World, cookie: &str, file: &str) -> String {
    let body =
        format!("--x\r\ncontent-disposition: form-data; name=\"file\"; filename=\"a.csv\"\r\n\r\n{file}\r\n--x--\r\n");
    let answer =
        ask(world, "POST /imports", &format!("{cookie}content-type: multipart/form-data; boundary=x\r\n"), &body).await;
    answer.lines().find_map(|line| line.strip_prefix("location: ")).expect(&answer).to_owned()
}

pub async fn wait_for(world: &World, cookie: &str, address: &str, text: &str) -> String {
    eventually(text, || async {
        let page = ask(world, &format!("GET {address}"), cookie, "").await;
        if page.contains(text) { Ok(page) } else { Err(page) }
    })
    .await
}

pub async fn post(world: &World, cookie: &str, address: &str, form: &str) {
    let answer = ask(world, &format!("POST {address}"), &format!("{cookie}{FORM}"), form).await;
    assert!(answer.starts_with("HTTP/1.1 303"), "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn files_are_booked_after_their_preview_with_the_uploaders_roles_and_only_once() {
    let world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    let owner = sign_in(&world, "olive", "owner").await;
    let planner = sign_in(&world, "paul", "planner").await;
    let import_stock = "kind=stock&currency=GBP&dates=auto&do=import";

    world.wait_until_reported("dc-1").await;
    let refused = upload(&world, &planner, STOCK).await;
    wait_for(&world, &planner, &refused, "import opening stock").await;
    post(&world, &planner, &refused, import_stock).await;

    let stock = upload(&world, &owner, STOCK).await;
    wait_for(&world, &owner, &stock, "1 row will be skipped").await;
    let skipped = format!("GET {}", stock.replace("/file", "/skipped"));
    let rows = ask(&world, &skipped, &owner, "").await;
    assert!(rows.contains("dc-1,NOPE-1,5") && !rows.contains("dc-1,MUG-1"), "{rows}");
    assert!(!ask(&world, &skipped, &planner, "").await.contains("NOPE-1"), "a file is its uploader's alone");
    assert_eq!(world.available("MUG-1").await, 0);
    post(&world, &owner, &stock, import_stock).await;
    post(&world, &owner, &stock, import_stock).await;
    wait_for(&world, &owner, &stock, "1 row imported").await;
    world.wait_until_available("MUG-1", 40).await;
    let again = upload(&world, &owner, STOCK).await;
    wait_for(&world, &owner, &again, "1 already there").await;
    post(&world, &owner, &again, import_stock).await;
    wait_for(&world, &owner, &again, "0 rows imported").await;
    world.settle().await;
    assert_eq!(world.available("MUG-1").await, 40);

    // A changed mapping is previewed, even if the person presses Import.
    let prices = upload(&world, &owner, "SKU,Price,Shelf\nMUG-1,2.00,9.95\n").await;
    wait_for(&world, &owner, &prices, "Import 1 price").await;
    let remapped =
        "kind=prices&currency=GBP&dates=auto&tax_included=yes&column-0=item&column-1=&column-2=price&do=import";
    post(&world, &owner, &prices, remapped).await;
    assert!(wait_for(&world, &owner, &prices, "MUG-1: £9.95").await.contains("Nothing is imported yet"));
    post(&world, &owner, &prices, remapped).await;
    wait_for(&world, &owner, &prices, "1 price imported").await;
    wait_for(&world, &owner, "/prices", "£9.95").await;

    let clerk = sign_in(&world, "carl", "ar-clerk").await;
    let statement = upload(&world, &clerk, STATEMENT).await;
    wait_for(&world, &clerk, &statement, "Import 1 statement").await;
    post(&world, &clerk, &statement, "kind=statements&currency=GBP&dates=auto&do=import").await;
    wait_for(&world, &clerk, &statement, "1 statement imported").await;
    let again = upload(&world, &clerk, STATEMENT).await;
    wait_for(&world, &clerk, &again, "1 already there").await;

    let history = wait_for(&world, &planner, "/imports", "Bank statements").await;
    assert!(history.contains("olive") && history.contains("Opening stock"), "{history}");
}
