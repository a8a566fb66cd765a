//! Tests that one spreadsheet sets up buying, and that the page Imports asks before it ignores a column that changes the rows.

use stockmesh_service::request::new_request_id;

use crate::customers::ask;
use crate::import_page::{post, upload, wait_for};
use crate::signed_in::sign_in;
use crate::world::World;

const SHEET: &str = "SKU,Name,Price,Cost,Supplier,Supplier SKU,Pack size,MOQ,Lead time,Minimum stock,dc-1\n\
                     JUG-1,Jug,19.00,7.50,Northern Pots Ltd,NP-7,6,12,2 weeks,4,0\n\
                     CUP-1,Cup,6.00,2.00,northern pots,NP-2,,,,,0\n\
                     RUG-1,Rug,60.00,25.00,Fell Weavers,,,,,,0\n";

#[tokio::test(flavor = "multi_thread")]
async fn a_sheet_of_items_makes_suppliers_prices_and_minimums_once() {
    let world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    let olive = sign_in(&world, "olive", "owner").await;
    wait_for(&world, &olive, "/settings/sites", "dc-1").await;

    let preview = upload(&world, &olive, SHEET).await;
    let page = wait_for(&world, &olive, &preview, "Import 3 products").await;
    assert!(page.contains("Fell Weavers, Northern Pots Ltd"), "two spellings are one supplier: {page}");
    post(&world, &olive, &preview, "kind=products&currency=GBP&tax_included=yes&do=import").await;
    let answer = wait_for(&world, &olive, &preview, "location: /items/import").await;
    let progress = answer.lines().find_map(|line| line.strip_prefix("location: ")).unwrap();
    let page = wait_for(&world, &olive, progress, "Import finished").await;
    assert!(page.contains("1 of 1") && !page.contains("Incomplete"), "{page}");
    let again = upload(&world, &olive, SHEET).await;
    wait_for(&world, &olive, &again, "3 already there").await;

    let list = "Supplier,Our SKU,Unit price\nNorthern Pots,JUG-1,8.00\nFell Weavers,RUG-1,26.00\nNobody,CUP-1,1.00\n";
    let preview = upload(&world, &olive, list).await;
    let page = wait_for(&world, &olive, &preview, "Import 2 rows").await;
    for text in [
        "NP-7, pack of 6, minimum 12, 10 days, preferred, 45.00 GBP",
        "RUG-1 from Fell Weavers",
        "no supplier is called Nobody",
    ] {
        assert!(page.contains(text), "{text}: {page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_discount_is_ignored_only_on_request_and_a_double_tap_is_one_upload() {
    let world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    let olive = sign_in(&world, "olive", "owner").await;
    let body = format!(
        "--x\r\ncontent-disposition: form-data; name=\"request\"\r\n\r\n{}\r\n\
         --x\r\ncontent-disposition: form-data; name=\"file\"; filename=\"a.csv\"\r\n\r\nSKU,Price,Discount\nMUG-1,9.95,10%\n\r\n--x--\r\n",
        new_request_id()
    );
    let headers = format!("{olive}content-type: multipart/form-data; boundary=x\r\n");
    let mut addresses = Vec::new();
    for _ in 0..2 {
        let answer = ask(&world, "POST /imports", &headers, &body).await;
        addresses.push(answer.lines().find_map(|line| line.strip_prefix("location: ")).expect(&answer).to_owned());
    }
    assert_eq!(addresses[0], addresses[1]);

    let (preview, form) = (&addresses[0], "kind=prices&currency=GBP&dates=auto&tax_included=yes&do=preview");
    wait_for(&world, &olive, preview, "Discount is not read").await;
    post(&world, &olive, preview, form).await;
    assert!(!wait_for(&world, &olive, preview, "Discount is not read").await.contains("Import 1 price"));
    post(&world, &olive, preview, &format!("{form}&ignore_columns=yes")).await;
    wait_for(&world, &olive, preview, "Import 1 price").await;
}
