//! Tests till files that arrive late, overlapping and in any order. The books come out as if each file had arrived on time.

use serde_json::json;

use crate::desk::Desk;
use crate::world::{World, balance};

const STORE: &str = "store-1";

#[tokio::test(flavor = "multi_thread")]
async fn receipts_of_two_days_are_booked_once_though_tuesday_comes_first() {
    let world = World::start().await;
    let desk = Desk::of(&world);
    world.master_data(&["MUG-1", "POT-1"]).await;
    world.receive(STORE, "MUG-1", 10, 100).await;
    world.receive(STORE, "POT-1", 10, 200).await;
    let import = async |name: &str, text: &str| {
        let path = world.network.dir().join(name);
        std::fs::write(&path, text).expect("a file is written");
        let path = path.display().to_string();
        let words = ["counter", "import", &path, "--currency", "GBP", "--tax", "GB:20", "--tender", "cash", "--resale"];
        desk.try_node(STORE, &words).await
    };
    // A mug of Monday comes back, for which nobody has reported a sale yet.
    let tuesday = "Receipt;Time;SKU;Quantity;Total;Sale\n\
                   t-2;24.11.2026 09:30;POT-1;1;12,00;\n\
                   t-3;24.11.2026 17:05;MUG-1;-1;-6,00;t-1\n";
    let monday = "receipt,time,item,quantity,paid\n\
                  t-1,2026-11-23T10:00:00Z,MUG-1,3,18.00\n\
                  t-2,2026-11-24T09:30:00Z,POT-1,1,12.00\n";
    for (name, text, booked, before) in
        [("tuesday.csv", tuesday, 2, 0), ("tuesday.csv", tuesday, 0, 2), ("monday.csv", monday, 1, 1)]
    {
        let said = import(name, text).await;
        assert!(said.done, "{said:?}");
        assert_eq!((&said.answer["created"], &said.answer["unchanged"]), (&json!(booked), &json!(before)), "{name}");
    }
    assert_eq!((world.level(STORE, "MUG-1").await.on_hand, world.level(STORE, "POT-1").await.on_hand), (8, 9));

    // 12.00 + 18.00 - 6.00 in the drawer, of which a sixth is VAT; two of ten mugs and one of ten pots are gone.
    world.settle().await;
    let balances = world.trial_balance().await;
    let accounts = ["Assets:CashClearing", "Liabilities:TaxPayable", "Assets:Inventory"];
    let told = accounts.map(|account| balance(&balances, account));
    assert_eq!(told, [2_400, -400, 2_600], "{balances:?}");

    let wrong = "receipt,time,item,quantity,paid\nt-9,yesterday,MUG-1,1,6.00\nt-9,2026-11-24,MUG-1,0,6.00\n";
    let refused = import("wrong.csv", wrong).await;
    let is_told = ["line 2", "it is 0"].iter().all(|words| refused.complaint.contains(words));
    assert!(!refused.done && is_told, "{refused:?}");
    let other = "receipt,time,item,quantity,paid\nt-1,2026-11-23T10:00:00Z,MUG-1,2,18.00\n";
    let refused = import("other.csv", other).await;
    assert!(!refused.done && refused.complaint.contains("1 of 1 receipts"), "{refused:?}");

    let mixed = "receipt,time,item,quantity,paid,store\n\
                 t-5,2026-11-23,MUG-1,1,6.00,store-2\nt-6,2026-11-23,MUG-1,1,6.00,\nt-6,2026-11-24,MUG-1,1,6.00,store-1\n";
    let refused = import("mixed.csv", mixed).await;
    let is_told = ["its store is store-2", "t-6 has another day"].iter().all(|words| refused.complaint.contains(words));
    assert!(!refused.done && is_told, "{refused:?}");
    let doubtful = "receipt,time,item,quantity,paid\nt-7,2026-11-24,NOPE,1,6.00\nt-8,2060-01-01,MUG-1,1,6.00\n";
    let noted = import("doubtful.csv", doubtful).await;
    let is_told = ["know item NOPE", "t-8 is dated in the future"].iter().all(|words| noted.complaint.contains(words));
    assert!(noted.done && noted.answer["created"] == 2 && is_told, "{noted:?}");
}
