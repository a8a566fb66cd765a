//! Tests that one table of another system goes into every importer, and that bad rows are skipped on request.

use serde_json::json;

use crate::desk::{Desk, rows};
use crate::world::{World, eventually};

/// Items with their prices and their stock at two sites. The jug's barcode has a wrong check digit, so the catalog refuses it.
const GOODS: &str = "SKU,Name,Colour,Barcode,Weight (g),Retail price,Leeds,York,Unit cost
MUG-1,A mug,blue,96385074,350,9.95,12,1,2.00
JUG-1,A jug,red,96385075,900,19.00,5,2,6.00
";

#[tokio::test(flavor = "multi_thread")]
async fn one_table_gives_items_prices_and_stock_without_its_bad_row() {
    let world = World::start_with_desk().await;
    let (desk, dir) = (Desk::of(&world), world.network.dir());
    let [goods, bad, till] = ["goods.csv", "bad.csv", "till.csv"].map(|name| dir.join(name).display().to_string());
    std::fs::write(&goods, GOODS).unwrap();
    let skip = ["--skip-bad-rows", bad.as_str()];
    let bad_rows = || std::fs::read_to_string(&bad).unwrap().lines().skip(1).map(str::to_owned).collect::<Vec<_>>();
    let only_the_jug =
        || matches!(bad_rows().as_slice(), [row] if row.starts_with("3,") && row.contains("JUG-1,A jug"));

    let items = ["item", "import", goods.as_str()];
    assert!(!desk.try_coordinator(&items).await.done);
    assert_eq!(desk.coordinator(&[&items[..], &skip].concat()).await["created"], 1);
    assert!(only_the_jug(), "{:?}", bad_rows());

    let prices = ["price", "import", goods.as_str(), "--currency", "GBP", "--book", "--reason", "first list"];
    assert!(!desk.try_office(&prices).await.done);
    desk.office(&[&prices[..], &skip].concat()).await;
    assert_eq!(rows(&desk.office(&["price", "list"]).await, "prices").len(), 1);
    assert!(only_the_jug(), "{:?}", bad_rows());

    world.register(&["MUG-1"]).await;
    let stock = ["import-stock", goods.as_str(), "--currency", "GBP", "--name", "opening", "--site", "Leeds"];
    let stock = [&stock[..], &skip].concat();
    let book = async || {
        let booked = eventually("the node knows the item", || async {
            let said = desk.try_node("store-1", &stock).await;
            if said.done && said.answer["created"] == 1 { Ok(said.answer) } else { Err(format!("{said:?}")) }
        });
        let booked = booked.await;
        json!([booked["unchanged"], booked["bad_rows"]])
    };
    assert_eq!(book().await, json!([0, 1]));
    assert!(only_the_jug(), "{:?}", bad_rows());

    assert!(bad_rows()[0].contains("node range"), "{:?}", bad_rows());

    // Once the catalog has the jug, the same file books its row, and no mug again.
    desk.coordinator(&["item", "create", "JUG-1"]).await;
    desk.coordinator(&["node", "range", "store-1", "JUG-1"]).await;
    assert_eq!(book().await, json!([1, 0]));
    assert_eq!((world.level("store-1", "MUG-1").await.on_hand, world.level("store-1", "JUG-1").await.on_hand), (12, 5));

    // Under another name the rows would be booked twice, which takes --add.
    let again =
        ["import-stock", goods.as_str(), "--currency", "GBP", "--name", "again", "--site", "Leeds", "--dry-run"];
    let refused = desk.try_node("store-1", &again).await;
    assert!(!refused.done && refused.answer["bad_rows"] == 2, "{refused:?}");
    assert!(refused.answer.to_string().contains("has opening stock of MUG-1 already"), "{refused:?}");
    assert_eq!(desk.node("store-1", &[&again[..], &["--add"]].concat()).await["created"], 2);

    // The second receipt has a bad row, so its good one is not booked either.
    let receipts = "Receipt No,Date,Time,SKU,Qty,Total\n\
                    t-1,2026-11-23,09:15,MUG-1,1,9.95\nt-2,2026-11-23,09:20,MUG-1,2,19.90\nt-2,2026-11-23,09:20,JUG-1,one,19.00\n";
    std::fs::write(&till, receipts).unwrap();
    let sold =
        desk.node("store-1", &[&["counter", "import", till.as_str(), "--currency", "GBP"][..], &skip].concat()).await;
    assert_eq!((&sold["created"], &sold["bad_rows"], bad_rows().len()), (&json!(1), &json!(2), 2), "{sold}");
    assert_eq!(world.level("store-1", "MUG-1").await.on_hand, 11);
}
