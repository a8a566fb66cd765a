//! Tests documents from end to end, through the command lines. Items and purchase orders are imported from files. An announced delivery arrives short
//! and damaged. A transfer and refunds follow. The books are checked afterwards.

use std::path::PathBuf;

use serde_json::{Value, json};
use stockmesh_proto::coordinator::v1::{OrderState, RangeItemsRequest, RegisterNodeRequest};
use stockmesh_service::request::new_request_id;
use stockmesh_types::BusinessDate;

use crate::desk::{Desk, rows};
use crate::world::{World, balance, eventually, web_order};

const MUG: &str = "MUG-1";
const TEA: &str = "TEA-1";

const ITEMS: &str = "item,description,weight_grams,packs,scan_codes,track_lots,abc_class
MUG-1,A mug,350,case:6 pallet:480,96385074,,A
TEA-1,Green tea,120,case:12,10614141543219:case,true,B
";
/// A code whose check digit is wrong, and a part of a kit that nobody sells.
const BAD_ITEMS: &str = "item,description,weight_grams,scan_codes,kit_components
MUG-1,A mug,350,96385075,
SET-1,A set,700,,NOBODY:2
";
const ORDERS: &str = "purchase_order,supplier,node,expected_date,item,units,cost
PO-17,S-1,store-1,2030-01-15,MUG-1,24,60.00
PO-17,S-1,store-1,2030-01-15,TEA-1,24,72.00
";
/// An item that is not in the catalog, an invalid number, and a supplier that changes within the order.
const BAD_ORDERS: &str = "purchase_order,supplier,node,expected_date,item,units,cost
PO-17,S-1,store-1,2030-01-15,NOBODY,24,60.00
PO-17,S-1,store-1,2030-01-15,MUG-1,many,1.00
PO-17,S-2,store-1,2030-01-15,MUG-1,5,1.00
";

fn file(world: &World, name: &str, text: &str) -> String {
    let path: PathBuf = world.network.dir().join(name);
    std::fs::write(&path, text).expect("a file is written");
    path.display().to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn documents_go_from_files_to_shelves_and_into_the_books() {
    let mut world = World::start().await;
    refunds_may_be_paid_offline(&mut world).await;
    let desk = Desk::of(&world);
    items_come_from_a_file(&world, &desk).await;
    a_purchase_order_comes_from_a_file_and_is_received(&world, &desk).await;
    a_transfer_comes_short_and_damaged(&world, &desk).await;
    refunds_are_decided_once(&world, &desk).await;
    world.settle().await;
    the_books_say_so(&world, &desk).await;
    a_backup_holds_all_of_it(&world, &desk).await;
    prices_are_checked_before_the_first_is_set(&world, &desk).await;
    long_files_become_documents_of_finance(&world, &desk).await;
    let complaints = world.log_lines(&["ERROR"]);
    assert!(complaints.is_empty(), "nothing went wrong, and logs complain: {complaints:#?}");
}

/// The center's till may refund up to 10.00 a day without asking.
async fn refunds_may_be_paid_offline(world: &mut World) {
    let name = world.network.process_of_node("dc-1").expect("dc-1 is hosted").to_owned();
    let config = world.network.dir().join("config").join(format!("{name}.toml"));
    let text = std::fs::read_to_string(&config).expect("there is a config");
    let rules = "[nodes.rules]\n";
    assert!(text.contains(rules), "the node has rules: {text}");
    let refunds = format!("{rules}refund_offline = {{ currency = \"GBP\", minor_per_day = 1000 }}\n");
    std::fs::write(&config, text.replacen(rules, &refunds, 1)).expect("the config is written");
    world.network.stop(&name).await.expect("the node stops");
    world.network.restart(&name).await.expect("the node starts again");
}

async fn items_come_from_a_file(world: &World, desk: &Desk) {
    let bad = file(world, "bad-items.csv", BAD_ITEMS);
    let said = desk.try_coordinator(&["item", "import", &bad, "--dry-run"]).await;
    assert!(!said.done, "a dry run with problems fails");
    let problems: Vec<&str> = rows(&said.answer, "problems").iter().filter_map(|row| row["reason"].as_str()).collect();
    assert_eq!(problems, ["INVALID_SCAN_CODE", "UNKNOWN_ITEM"], "{}", said.answer);

    let good = file(world, "items.csv", ITEMS);
    assert_eq!(desk.coordinator(&["item", "import", &good, "--dry-run"]).await["created"], 2);
    let missing = desk.try_coordinator(&["item", "get", MUG]).await;
    assert!(missing.complaint.contains("UNKNOWN_ITEM"), "a dry run creates nothing: {missing:?}");
    // It takes two requests, and the kit of the second one has parts in both.
    let parts: String = (0..=1_000).map(|n| format!("PART-{n},a part,10,\n")).collect();
    let kit = "item,description,weight_grams,kit_components\nKIT,a kit,20,PART-0:1 PART-1000:1\n";
    let many = file(world, "many-items.csv", &format!("{kit}{parts}"));
    assert_eq!(desk.coordinator(&["item", "import", &many, "--dry-run"]).await["created"], 1_002);
    assert_eq!(desk.coordinator(&["item", "import", &good]).await["created"], 2);
    let again = desk.coordinator(&["item", "import", &good]).await;
    assert_eq!((&again["created"], &again["unchanged"]), (&json!(0), &json!(2)));

    for node in &world.network.layout().nodes {
        let registration = node.registration(&world.network.layout().legal_entity);
        let request = RegisterNodeRequest { request_id: new_request_id(), node: Some(registration) };
        world.clients.register_node(request).await.expect("a node is registered");
        let items = vec![MUG.to_owned(), TEA.to_owned()];
        let request = RangeItemsRequest { request_id: new_request_id(), node: node.node.clone(), items };
        world.clients.range_items(request).await.expect("items are ranged");
    }
    // The node knows packs and codes.
    let scanned = eventually("store-1 knows the case's code", || async {
        let said = desk.try_node("store-1", &["call", "StockService/ResolveScan", "--code", "10614141543219"]).await;
        if said.done { Ok(said.answer) } else { Err(said.complaint) }
    })
    .await;
    assert_eq!((&scanned["item"], &scanned["pack"], &scanned["base_units"]), (&json!(TEA), &json!("case"), &json!(12)));
}

/// The node's expected receipt with an id.
async fn inbound(desk: &Desk, node: &str, id: &str) -> Value {
    let listed = desk.node(node, &["inbound", "list", "--id", id]).await;
    rows(&listed, "inbounds").first().cloned().unwrap_or_default()
}

async fn wait_for_inbound(desk: &Desk, node: &str, id: &str, wanted: impl Fn(&Value) -> bool) -> Value {
    eventually(&format!("{node} is told of {id}"), || async {
        let found = inbound(desk, node, id).await;
        if wanted(&found) { Ok(found) } else { Err(found.to_string()) }
    })
    .await
}

async fn a_purchase_order_comes_from_a_file_and_is_received(world: &World, desk: &Desk) {
    // A customer waits for ten mugs that nobody has.
    let waits = world.place(&web_order("WAITS", &[(MUG, 10)])).await.unwrap();
    assert_eq!(waits.lines[0].backordered, 10);

    let bad = file(world, "bad-orders.csv", BAD_ORDERS);
    let said = desk.try_coordinator(&["purchase", "import", &bad, "--dry-run"]).await;
    let problems: Vec<(i64, &str)> = rows(&said.answer, "problems")
        .iter()
        .map(|row| (row["line"].as_i64().unwrap_or(0), row["reason"].as_str().unwrap_or_default()))
        .collect();
    assert_eq!(problems, [(2, "UNKNOWN_ITEM"), (3, "INVALID_ROW"), (4, "INVALID_ROW")], "{}", said.answer);
    let good = file(world, "orders.csv", ORDERS);
    assert_eq!(desk.coordinator(&["purchase", "import", &good, "--dry-run"]).await["created"], 1);
    let none = desk.try_coordinator(&["call", "SupplyService/GetPurchaseOrder", "--purchase-order-id", "PO-17"]).await;
    assert!(none.complaint.contains("UNKNOWN_PURCHASE_ORDER"), "{none:?}");
    assert_eq!(desk.coordinator(&["purchase", "import", &good]).await["created"], 1);
    let again = desk.try_coordinator(&["purchase", "import", &good]).await;
    assert!(!again.done && again.answer["problems"][0]["reason"] == "DOCUMENT_ID_REUSED", "{again:?}");
    assert_eq!(desk.coordinator(&["purchase", "import", &good, "--skip-existing"]).await["unchanged"], 1);

    // The order that waits lays claim to it, before and after a change.
    assert_eq!(
        desk.coordinator(&["call", "SupplyService/GetSupply", "--stock-key.item", MUG]).await["supplies"][0]["claimed"],
        10
    );
    desk.coordinator(&["purchase", "amend", "PO-17", "--line", "1:MUG-1=30@75.00"]).await;
    desk.coordinator(&["purchase", "notice", "PO-17", "ASN-9", "--expected", "2030-01-14", "--part", "1=30"]).await;
    let told = wait_for_inbound(desk, "store-1", "po/PO-17", |told| told["notices"] == json!(["ASN-9"])).await;
    let line = &told["lines"][0];
    assert_eq!((&line["expected"], &line["claimed"]), (&json!(30), &json!(10)));

    // Eight arrive. The counter would keep six of them: all are granted with the receipt, because somebody waits.
    desk.node("store-1", &["inbound", "receive", "po/PO-17", "1", "8"]).await;
    let level = world.level("store-1", MUG).await;
    assert_eq!((level.on_hand, level.granted, level.retained), (8, 8, 0), "granted with the receipt: {level:?}");
    eventually("eight of the ten are promised", || async {
        let line = world.order("WAITS").await.lines.remove(0);
        if line.backordered == 2 { Ok(()) } else { Err(format!("{line:?}")) }
    })
    .await;
    // Two cases more, and two mugs are broken: these are held until somebody decides.
    desk.node("store-1", &["inbound", "receive", "po/PO-17", "1", "2", "--pack", "case"]).await;
    world.wait_until_order("WAITS", OrderState::Promised).await;
    desk.node("store-1", &["inbound", "receive", "po/PO-17", "1", "2", "--condition", "damaged"]).await;
    let level = world.level("store-1", MUG).await;
    assert_eq!((level.on_hand, level.in_receiving), (20, 2));
    let raised = desk.node("store-1", &["exceptions", "list"]).await;
    let raised = rows(&raised, "exceptions").first().cloned().unwrap_or_default();
    assert_eq!((&raised["code"], &raised["held"]), (&json!("DAMAGED_IN_TRANSIT"), &json!(2)), "{raised}");
    let exception = raised["exception_id"].as_str().expect("it has an id").to_owned();
    eventually("the coordinator hears of the damage", || async {
        let listed = desk.coordinator(&["exception", "list", "--node", "store-1"]).await;
        let known = rows(&listed, "").iter().any(|row| row["node_exception_id"] == json!(exception));
        if known { Ok(()) } else { Err(listed.to_string()) }
    })
    .await;
    desk.node("store-1", &["inbound", "resolve", &exception, "--decision", "refuse", "--reference", "RMA-12"]).await;
    assert_eq!(world.level("store-1", MUG).await.in_receiving, 0);

    // Tea has lots, and goes to a shelf.
    let lot = ["--lot", "L-7", "--expiry", "2031-01-31"];
    let receive = ["inbound", "receive", "po/PO-17", "2", "2", "--pack", "case"];
    desk.node("store-1", &[&receive[..], &lot[..]].concat()).await;
    desk.node("store-1", &["bins", "set", "A-01"]).await;
    desk.node("store-1", &["put-away", TEA, "24", "--to", "A-01", "--lot", "L-7"]).await;
    let holdings = desk.node("store-1", &["holdings", "--item", TEA]).await;
    let shelf = rows(&holdings, "holdings").first().cloned().unwrap_or_default();
    assert_eq!((&shelf["bin"], &shelf["lot"], &shelf["quantity"]), (&json!("A-01"), &json!("L-7"), &json!(24)));

    // Ten mugs will not come: the node says so, and the order ends here and there.
    let closed = desk.node("store-1", &["call", "InboundService/CloseInbound", "--inbound-id", "po/PO-17"]).await;
    assert_eq!(rows(&closed["exception_ids"], "").len(), 1, "what is missing is an exception: {closed}");
    let ended = eventually("the purchase order is closed", || async {
        let order = desk.coordinator(&["call", "SupplyService/GetPurchaseOrder", "--purchase-order-id", "PO-17"]).await
            ["purchase_order"]
            .take();
        if order["state"] == json!("closed") { Ok(order) } else { Err(order.to_string()) }
    })
    .await;
    // The two that were refused don't count.
    assert_eq!((&ended["lines"][0]["received"], &ended["lines"][1]["received"]), (&json!(20), &json!(24)));
    assert_eq!(inbound(desk, "store-1", "po/PO-17").await["closed"], json!(true));
    assert_eq!(
        desk.coordinator(&["call", "SupplyService/GetSupply", "--stock-key.item", MUG]).await["supplies"],
        json!([])
    );

    // The customer gets the ten, once the node has the work for all of them.
    world.work_of("WAITS", 10).await;
    desk.node("store-1", &["ship", "--order", "WAITS"]).await;
    world.wait_until_order("WAITS", OrderState::Shipped).await;
}

async fn a_transfer_comes_short_and_damaged(world: &World, desk: &Desk) {
    world.receive("dc-1", MUG, 40, 300).await;
    let lines = ["--line", "MUG-1=12", "--expected", "2030-02-01"];
    let create = ["transfer", "create", "T-1", "--from", "dc-1", "--to", "store-1"];
    let planned = desk.coordinator(&[&create[..], &lines[..]].concat()).await;
    assert_eq!(planned["state"], json!("draft"));
    // Rights come with the receipt's feed.
    eventually("the transfer can be released", || async {
        let said = desk.try_coordinator(&["transfer", "release", "T-1"]).await;
        if said.done { Ok(()) } else { Err(said.complaint) }
    })
    .await;
    let work = eventually("dc-1 has the transfer's work", || async {
        let tasks = world.clients.all_tasks("dc-1", true).await.expect("tasks are listed");
        let found = tasks.into_iter().find(|task| task.quantity == 12);
        found.ok_or_else(|| "nothing yet".to_owned())
    })
    .await;
    desk.node("dc-1", &["ship", "--order", &work.order_id]).await;
    let told =
        wait_for_inbound(desk, "store-1", "transfer/T-1", |told| told["lines"][0]["expected"] == json!(12)).await;
    assert_eq!((&told["source"], &told["kind"]), (&json!("dc-1"), &json!("transfer")));
    eventually("the transfer is in transit", || async {
        let transfer = desk.coordinator(&["transfer", "get", "T-1"]).await;
        if transfer["state"] == json!("in-transit") { Ok(()) } else { Err(transfer.to_string()) }
    })
    .await;
    let booked = ["--line", "1:MUG-1=10", "--damaged", "1:MUG-1=1", "--short", "1:MUG-1=1"];
    desk.node("store-1", &[&["transfer", "receive", "T-1", "--from", "dc-1"][..], &booked[..]].concat()).await;
    let done = eventually("the transfer is received", || async {
        let transfer = desk.coordinator(&["transfer", "get", "T-1"]).await;
        if transfer["state"] == json!("received") { Ok(transfer) } else { Err(transfer.to_string()) }
    })
    .await;
    let line = &done["lines"][0];
    assert_eq!(
        [&line["shipped"], &line["received"], &line["damaged"], &line["short"]].map(|units| units.as_i64()),
        [Some(12), Some(10), Some(1), Some(1)]
    );
    let level = world.level("store-1", MUG).await;
    assert_eq!((level.on_hand, level.damaged), (10 + 10, 1));
    assert_eq!(inbound(desk, "store-1", "transfer/T-1").await["closed"], json!(true));
}

async fn refund_of(desk: &Desk, node: &str, refund: &str, state: &str) -> Value {
    eventually(&format!("refund {refund} is {state}"), || async {
        let found = desk.node(node, &["refund", "show", refund]).await;
        if found["state"] == json!(state) { Ok(found) } else { Err(found.to_string()) }
    })
    .await
}

async fn refunds_are_decided_once(world: &World, desk: &Desk) {
    world.place(&web_order("BACK", &[(MUG, 4)])).await.unwrap();
    for (node, _) in world.work_of("BACK", 4).await {
        desk.node(&node, &["ship", "--order", "BACK"]).await;
    }
    world.wait_until_order("BACK", OrderState::Shipped).await;

    // One mug comes back to the center; the coordinator commits what was paid for it.
    desk.node("dc-1", &["return", "receive", MUG, "1", "--order", "BACK", "--line", "1", "--return-id", "RET-1"]).await;
    desk.node("dc-1", &["return", "inspect", "RET-1", "1", "--disposition", "resale"]).await;
    let ask = ["refund", "request", "--order", "BACK", "--line", "1", "--units", "1"];
    let with_return = ["--reason", "return", "--return-id", "RET-1", "--refund-id", "RF-1"];
    desk.node("dc-1", &[&ask[..], &with_return[..]].concat()).await;
    assert_eq!(refund_of(desk, "dc-1", "RF-1", "committed").await["amount_minor"], json!("1200"));
    // The same mug again is refused: it came back once.
    let again = ["--reason", "return", "--return-id", "RET-1", "--refund-id", "RF-2"];
    let said = desk.try_node("dc-1", &[&ask[..], &again[..]].concat()).await;
    if said.done {
        let refused = refund_of(desk, "dc-1", "RF-2", "refused").await;
        assert!(refused["refused_because"].as_str().is_some_and(|why| !why.is_empty()), "{refused}");
    }
    // For another one the customer gets 5.00 at the till, and keeps it; nobody is asked.
    let offline = ["--reason", "goodwill", "--amount", "5.00", "--currency", "GBP", "--pay", "cash"];
    let paid = desk.node("dc-1", &[&ask[..], &offline[..], &["--refund-id", "RF-3"]].concat()).await;
    assert_eq!(paid["state"], json!("paid_offline"));
    let beyond = ["--reason", "goodwill", "--amount", "6.00", "--currency", "GBP", "--pay", "cash"];
    let said = desk.try_node("dc-1", &[&ask[..], &beyond[..], &["--refund-id", "RF-4"]].concat()).await;
    assert!(!said.done, "10.00 a day, 5.00 are spent: {said:?}");
    let known = eventually("the coordinator knows of both", || async {
        let known = desk.coordinator(&["refund", "get", "BACK"]).await;
        if rows(&known["refunds"], "").len() == 2 { Ok(known) } else { Err(known.to_string()) }
    })
    .await;
    let line = &known["lines"][0];
    assert_eq!(
        [&line["returned"], &line["refunded_with_return"], &line["refunded_without_return"], &line["refunded_minor"]]
            .map(|figure| figure.as_i64()),
        [Some(1), Some(1), Some(1), Some(1_700)]
    );
}

/// Runs `bean-check` on the books, if it is installed.
async fn a_tool_that_is_not_ours_accepts_them(world: &World, desk: &Desk) {
    let path = world.network.dir().join("books.beancount").display().to_string();
    desk.finance(&["export", "--format", "beancount", "--out", &path]).await;
    match std::process::Command::new("bean-check").arg(&path).output() {
        Ok(output) => assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout)),
        Err(error) => eprintln!("skipped: bean-check can't be run ({error}); the books are in {path}"),
    }
}

/// A backup taken while the group runs holds all committed work. It is refused if a single byte is changed.
async fn a_backup_holds_all_of_it(world: &World, desk: &Desk) {
    let path = world.network.dir().join("group.backup");
    let name = path.display().to_string();
    let taken = desk.coordinator(&["cluster", "backup", &name]).await;
    assert_eq!([&taken["orders"], &taken["items"], &taken["nodes"]].map(Value::as_u64), [Some(2), Some(2), Some(2)]);
    let again = desk.try_coordinator(&["cluster", "backup", &name]).await;
    assert!(again.complaint.contains("exists"), "a backup is never written over another: {again:?}");
    let checked = desk.coordinator(&["cluster", "verify-backup", &name]).await;
    assert_eq!(checked["state_digest"], taken["state_digest"]);
    let mut bytes = std::fs::read(&path).expect("the backup is there");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(&path, bytes).expect("it is damaged");
    let damaged = desk.try_coordinator(&["cluster", "verify-backup", &name]).await;
    assert!(!damaged.done && damaged.complaint.contains("damaged"), "{damaged:?}");
}

/// Minor units. Mugs: 30 for 75.00 were ordered, so 2.50 each; 20 stay, 2 are refused. Tea: 24 for 72.00. The center's 40
/// mugs cost 3.00 each; of the 12 that left for the store 10 arrive, 1 is damaged, 1 is missing. 10 and 4 mugs are sold at
/// 10.00 with 20 % VAT; one comes back.
async fn the_books_say_so(world: &World, desk: &Desk) {
    let balances = world.trial_balance().await;
    let shown = || {
        let rows = balances.iter().map(|one| format!("{} {}", one.account, one.debit_minor - one.credit_minor));
        rows.collect::<Vec<_>>()
    };
    let sum = |name: &str| balance(&balances, name);
    assert_eq!(balances.iter().map(|one| one.debit_minor - one.credit_minor).sum::<i64>(), 0);
    assert_eq!(sum("Liabilities:Grni"), -(20 * 250 + 24 * 300 + 40 * 300), "{:#?}", shown());
    assert_eq!(sum("Assets:GoodsHeld"), 0, "{:#?}", shown());
    assert_eq!(sum("Assets:InTransit"), 0, "{:#?}", shown());
    assert_eq!(sum("Expenses:TransitLoss"), 300, "{:#?}", shown());
    assert_eq!(sum("Income:Sales"), -14 * 1000, "{:#?}", shown());
    assert_eq!(sum("Income:SalesReturns"), 1000, "{:#?}", shown());
    let values = world.clients.all_stock_values().await.unwrap();
    assert_eq!(values.iter().map(|value| value.value_minor).sum::<i64>(), sum("Assets:Inventory"), "{values:#?}");
    for value in values {
        let level = world.level(&value.node, &value.item).await;
        assert_eq!(value.quantity, level.on_hand + level.quarantined + level.damaged, "{} {}", value.node, value.item);
    }
    // The mug that came back is owed to its customer; the other customer has 5.00 in cash, of which a sixth was VAT.
    assert_eq!(sum("Liabilities:RefundsPayable"), -1200, "{:#?}", shown());
    assert_eq!(sum("Assets:CashClearing"), -500, "{:#?}", shown());
    let (allowed, tax) = (sum("Income:SalesAllowances"), sum("Liabilities:TaxPayable"));
    assert_eq!((allowed, tax), (417, -(14 * 200 - 200 - 83)), "{:#?}", shown());
    // Every penny that goods cost is in stock, sold or lost.
    let cost = sum("Assets:Inventory") + sum("Expenses:CostOfGoodsSold") + sum("Expenses:TransitLoss");
    assert_eq!(cost, -sum("Liabilities:Grni"), "{:#?}", shown());
    a_tool_that_is_not_ours_accepts_them(world, desk).await;
}

async fn prices_are_checked_before_the_first_is_set(world: &World, desk: &Desk) {
    let path =
        file(world, "prices.csv", "item,node,price_minor\nMUG-1,store-1,10\nMUG-1,nowhere,10\nNOBODY,store-1,1\n");
    for more in [&["--dry-run"][..], &[]] {
        let said = desk.try_coordinator(&[&["bid-price", "import", &path], more].concat()).await;
        assert!(!said.done && said.complaint.contains("line 3, node: "), "{said:?}");
        assert!(said.complaint.contains("line 4, item: "), "all at once: {said:?}");
    }
    assert_eq!(desk.coordinator(&["bid-price", "list"]).await, json!([]));
    let path = file(world, "prices.csv", "item,node,price_minor\nMUG-1,store-1,10\n");
    assert_eq!(desk.coordinator(&["bid-price", "import", &path, "--dry-run"]).await["created"], 1);
    assert_eq!(desk.coordinator(&["bid-price", "list"]).await, json!([]));
    assert_eq!(desk.coordinator(&["bid-price", "import", &path]).await["created"], 1);
}

/// A payout with more lines than a document allows still gives one amount at the bank. Journal rows that say the same are summed.
async fn long_files_become_documents_of_finance(world: &World, desk: &Desk) {
    let today = BusinessDate::from_days(stockmesh_service::clock::now_ms() / 86_400_000).to_string();
    let entity = world.network.layout().legal_entity.to_string();
    let sales: String = (0..2_500).map(|n| format!("sale,web-{n},1.00,0.10\n")).collect();
    let payout = file(world, "payout.csv", &format!("kind,order,amount,fee\n{sales}"));
    let office = ["--entity", &entity, "--currency", "GBP"];
    let words = ["payouts", "receive", "--id", "P", "--provider", "Stripe", "--date", &today, "--total", "2250.00"];
    // Again: documents that are in the books are not taken twice.
    for _ in 0..2 {
        let taken = desk.finance(&[&words[..], &office, &["--file", &payout]].concat()).await;
        let parts: Vec<_> = rows(&taken, "payouts").iter().map(|of| (&of["payout_id"], &of["total_minor"])).collect();
        assert_eq!(parts, [(&json!("P-1"), &json!(0)), (&json!("P"), &json!(225_000))]);
    }
    let bank = file(world, "bank.csv", &format!("date,amount,reference\n{today},2250.00,P\n"));
    let words =
        ["bank", "receive", "--id", "B", "--from", &today, "--to", &today, "--opening", "0", "--closing", "2250"];
    let statement = desk.finance(&[&words[..], &office, &["--file", &bank]].concat()).await;
    assert_eq!((&statement["matched"], &statement["exceptions"]), (&json!(1), &json!([])), "{statement}");

    let rent = "Expenses:Rent,1.20,\nLiabilities:Accruals,,1.20\n".repeat(1_000);
    let journal = file(world, "journal.csv", &format!("account,debit,credit\n{rent}"));
    let words = ["journals", "prepare", "--id", "J", "--date", &today, "--reason", "rent"];
    let prepared = desk.finance(&[&words[..], &office, &["--file", &journal]].concat()).await;
    let amounts: Vec<_> = rows(&prepared["lines"], "").iter().map(|line| &line["amount_minor"]).collect();
    assert_eq!(amounts, [&json!(120_000), &json!(-120_000)]);
}
