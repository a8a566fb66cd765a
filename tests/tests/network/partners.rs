//! Tests, with real processes, a warehouse that only exchanges files. The warehouse receives shipping orders. The files that it sends become commands
//! of the node that represents it. A partner's folder can deliver other documents as well.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use stockmesh_proto::coordinator::v1::OrderState;
use stockmesh_sim::network::config::DESK_PROCESS;
use stockmesh_types::PrincipalKind;

use crate::desk::{Desk, rows};
use crate::recipients::{customer, place};
use crate::sftp::Server;
use crate::world::{World, eventually, web_order};

const NODE: &str = "dc-1";
const MUG: &str = "MUG-1";
const TEA: &str = "TEA-1";

/// Folders of a partner.
struct Folders {
    from: PathBuf,
    to: PathBuf,
}

/// Files in a folder, by name. A folder that is not made yet has none.
fn files(folder: &Path) -> Vec<(String, String)> {
    let all = std::fs::read_dir(folder)
        .into_iter()
        .flatten()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.is_file());
    let text = |path: PathBuf| {
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        (name, std::fs::read_to_string(&path).unwrap_or_default())
    };
    let mut files: Vec<_> = all.map(text).filter(|(name, _)| !name.starts_with('.')).collect();
    files.sort();
    files
}

/// An X12 document in its envelopes; `stamp`: day and time of writing.
pub fn interchange(control: u32, (group, kind): (&str, &str), stamp: (&str, &str), body: &[&str]) -> String {
    let (date, time) = stamp;
    let (lines, count) = (body.join("~\n"), body.len() + 2);
    format!(
        "ISA*00*          *00*          *ZZ*NORTHPOINT     *ZZ*EXAMPLESHOP    *{}*{time}*U*00401*{control:09}*0*P*>~\n\
         GS*{group}*NORTHPOINT*EXAMPLESHOP*{date}*{time}*{control}*X*004010~\nST*{kind}*0001~\n{lines}~\n\
         SE*{count}*0001~\nGE*1*{control}~\nIEA*1*{control:09}~\n",
        &date[2..]
    )
}

/// A 945 with one line.
fn shipped(control: u32, order: &str, item: &str, tracking: &str) -> String {
    let begin = format!("W06*F*{order}*20260105*S{control}");
    let (mark, line) = (format!("MAN*CP*{tracking}"), format!("W12*CC*1*1*0*EA**VN*{item}"));
    interchange(control, ("SW", "945"), ("20260105", "1534"), &[&begin, "W27*U**EXAMPLE POST", "LX*1", &mark, &line])
}

/// Settings of the warehouse, without its folders.
fn warehouse(world: &World) -> String {
    let processes = world.network.addresses().into_iter();
    let of_node = processes.filter(|(.., nodes)| nodes.iter().any(|node| node == NODE));
    let address: Vec<String> = of_node.map(|(_, _, address, _)| address).collect();
    format!(
        "kinds = [\"shipments\", \"receipts\", \"stock\"]\nroles = [\"associate@{NODE}\"]\n[partners.np.warehouse]\n\
         node = \"{NODE}\"\naddress = {address:?}\nus = \"EXAMPLESHOP\"\nthem = \"NORTHPOINT\"\n"
    )
}

/// Adds to the desk's settings, and restarts the desk.
async fn add_settings(world: &mut World, settings: &str) {
    let path = world.network.dir().join("config").join("desk.toml");
    let before = std::fs::read_to_string(&path).unwrap();
    change_settings(world, &format!("{before}\n{settings}")).await;
}

async fn change_settings(world: &mut World, text: &str) {
    world.network.stop(DESK_PROCESS).await.unwrap();
    std::fs::write(world.network.dir().join("config").join("desk.toml"), text).unwrap();
    world.network.restart(DESK_PROCESS).await.unwrap();
}

impl Folders {
    /// Creates a partner's folders.
    fn make(world: &World, name: &str) -> Self {
        let folder = world.network.dir().join(name);
        let (from, to) = (folder.join("from"), folder.join("to"));
        for folder in [&from, &to] {
            std::fs::create_dir_all(folder).unwrap();
        }
        Self { from, to }
    }

    /// Adds a partner to the desk's settings, and restarts the desk.
    async fn describe(world: &mut World, name: &str, settings: &str) -> Self {
        let folders = Self::make(world, name);
        let Self { from, to } = &folders;
        let settings = format!("[partners.{name}]\nfolder = {from:?}\nout = {to:?}\nevery_seconds = 1\n{settings}");
        add_settings(world, &settings).await;
        folders
    }

    async fn of_warehouse(world: &mut World) -> Self {
        let settings = warehouse(world);
        Self::describe(world, "np", &settings).await
    }

    /// Delivers a file as careful partners do: under a temporary name until the file is complete.
    fn bring(&self, name: &str, text: &str) {
        let partial = self.from.join(format!("{name}.part"));
        std::fs::write(&partial, text).unwrap();
        std::fs::rename(partial, self.from.join(name)).unwrap();
    }

    /// Returns the first file for the partner that contains `text`.
    async fn gets(&self, text: &str) -> String {
        eventually(&format!("they get {text}"), || async {
            let all = files(&self.to);
            all.iter().find(|(_, of)| of.contains(text)).map(|(_, of)| of.clone()).ok_or_else(|| format!("{all:#?}"))
        })
        .await
    }
}

/// Returns the record of a partner's file, once the file is processed.
async fn outcome(desk: &Desk, name: &str) -> Value {
    eventually(&format!("{name} is dealt with"), || async {
        let listed = desk.try_office(&["partner", "files", "--limit", "100"]).await;
        let found = rows(&listed.answer, "files").iter().find(|file| file["name"] == json!(name)).cloned();
        let is_done = |file: &Value| !["new", "taken"].contains(&file["state"].as_str().unwrap_or_default());
        found.filter(is_done).ok_or_else(|| format!("{listed:?}"))
    })
    .await
}

async fn brings(folders: &Folders, desk: &Desk, name: &str, text: &str) -> (String, String) {
    folders.bring(name, text);
    let file = outcome(desk, name).await;
    // The desk stores a file's outcome before it moves the file.
    let place = folders.from.join(if file["state"] == json!("refused") { "refused" } else { "taken" });
    eventually(&format!("{name} is moved"), || async {
        let all = files(&place);
        if all.iter().any(|(moved, _)| moved.ends_with(&format!("-{name}"))) {
            Ok(())
        } else {
            Err(format!("{all:#?}"))
        }
    })
    .await;
    (file["state"].as_str().unwrap().to_owned(), file["why"].as_str().unwrap().to_owned())
}

async fn orders(world: &World, order_id: &str, lines: &[(&str, i64)]) {
    let email = format!("{order_id}@example.com").to_lowercase();
    place(world, web_order(order_id, lines), customer("Zoë Example", &email)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_warehouse_that_only_exchanges_files_ships_receives_and_reports() {
    let mut world = World::start_with_desk().await;
    world.master_data(&[MUG, TEA]).await;
    world.receive(NODE, MUG, 20, 250).await;
    world.receive(NODE, TEA, 5, 300).await;
    world.wait_until_available(MUG, 20).await;
    world.wait_until_available(TEA, 5).await;
    let folders = Folders::of_warehouse(&mut world).await;
    let desk = Desk::of(&world);
    goods_leave_and_one_is_missing(&world, &folders, &desk).await;
    each_file_counts_once(&world, &folders, &desk).await;
    goods_come(&world, &folders, &desk).await;
    stock_is_compared(&world, &folders, &desk).await;
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");
}

async fn goods_leave_and_one_is_missing(world: &World, folders: &Folders, desk: &Desk) {
    orders(world, "NP-1", &[(MUG, 3), (TEA, 1)]).await;
    let order = folders.gets("W05*N*NP-1*NP-1~").await;
    for part in [
        "N1*ST*Zoe Example~",
        "N3*2 Example Road~",
        "N4*Leeds**LS1 1AA*GB~",
        "W01*3*EA**VN*MUG-1~",
        "W01*1*EA**VN*TEA-1~",
    ] {
        assert!(order.contains(part), "{part}: {order}");
    }
    let control = order.lines().find_map(|line| line.strip_prefix("GE*1*")?.strip_suffix('~')).unwrap();
    let answer = [&format!("AK1*OW*{control}"), "AK2*940*0001", "AK5*A", "AK9*A*1*1*1"];
    let answer = interchange(1, ("FA", "997"), ("20260105", "1200"), &answer);
    assert_eq!(brings(folders, desk, "997.edi", &answer).await.0, "booked");
    let told = desk.office(&["partner", "orders", "np"]).await;
    assert_eq!(rows(&told, "orders")[0]["state"], json!("acknowledged"), "{told:#}");

    let body = [
        "W06*F*NP-1*20260105*S2",
        "W27*U**EXAMPLE POST",
        "LX*1",
        "MAN*CP*XP17",
        "W12*CP*3*2*1*EA**VN*MUG-1",
        "LX*2",
        "MAN*CP*XP25",
        "W12*CC*1*1*0*EA**VN*TEA-1",
    ];
    let file = interchange(2, ("SW", "945"), ("20260105", "1534"), &body);
    assert_eq!(brings(folders, desk, "945.edi", &file).await, ("booked".to_owned(), String::new()));
    let answered = folders.gets("AK1*SW*2~").await;
    assert!(answered.contains("AK5*A~") && answered.contains("AK9*A*1*1*1~"), "{answered}");
    eventually("the story has the parcels", || async {
        let story = desk.try_office(&["order", "show", "NP-1"]).await;
        let text = story.answer.to_string();
        let is_there = ["XP17", "XP25", "EXAMPLE POST"].iter().all(|part| text.contains(part));
        if is_there { Ok(()) } else { Err(text) }
    })
    .await;
    // The mug that was not there comes from the others on the shelf, by an order of its own.
    let rest = folders.gets("W05*N*NP-1-2*NP-1~").await;
    assert!(rest.contains("W01*1*EA**VN*MUG-1~") && !rest.contains(TEA), "{rest}");
    assert_eq!(brings(folders, desk, "rest.edi", &shipped(3, "NP-1-2", MUG, "XP33")).await.0, "booked");
    world.wait_until_order("NP-1", OrderState::Shipped).await;
    let changes: Vec<_> = files(&folders.to).into_iter().filter(|(_, text)| text.contains("W05*R")).collect();
    assert!(changes.is_empty(), "they know of what they missed themselves: {changes:#?}");
}

async fn each_file_counts_once(world: &World, folders: &Folders, desk: &Desk) {
    let before = world.level(NODE, MUG).await;
    let (state, why) = brings(folders, desk, "again.edi", &shipped(3, "NP-1-2", MUG, "XP33")).await;
    assert!(state == "repeated" && why.contains("taken as rest.edi"), "{state}: {why}");
    let (state, why) = brings(folders, desk, "other.edi", &shipped(3, "NP-1-2", MUG, "XP34")).await;
    assert!(state == "refused" && why.contains("rest.edi") && why.contains("other.edi has the same number"), "{why}");
    let (state, why) = brings(folders, desk, "more.edi", &shipped(4, "NP-1-2", MUG, "XP35")).await;
    assert!(state == "refused" && why.contains("line 8: 1 units of MUG-1 left, and 0"), "{why}");
    let (state, why) = brings(folders, desk, "unknown.edi", &shipped(5, "NP-9", MUG, "XP36")).await;
    assert!(state == "refused" && why.contains("they got no shipping order NP-9"), "{why}");
    let (state, why) = brings(folders, desk, "notes.txt", "Good morning!").await;
    assert!(state == "waiting" && !why.is_empty(), "{why}");
    assert_eq!(world.level(NODE, MUG).await, before);

    assert!(files(&folders.from).is_empty(), "each file is moved");
    let refused = files(&folders.from.join("refused"));
    let text = refused.iter().find(|(name, _)| name.ends_with("more.edi.txt")).map(|(_, text)| text.as_str());
    assert!(text.is_some_and(|text| text.contains("more.edi was refused") && text.contains("line 8")), "{refused:#?}");
    let open = desk.office(&["partner", "files", "--open"]).await;
    assert_eq!(rows(&open, "files").len(), 4, "{open:#}");
    for file in rows(&open, "files") {
        let number = file["number"].to_string();
        desk.office(&["partner", "settle", &number, "--note", "they know"]).await;
    }
    assert!(rows(&desk.office(&["partner", "files", "--open"]).await, "files").is_empty());
}

async fn goods_come(world: &World, folders: &Folders, desk: &Desk) {
    let orders = world.network.dir().join("orders.csv");
    let text = "purchase_order,supplier,node,expected_date,item,units,cost\nPO-17,S-1,dc-1,2030-01-15,MUG-1,24,60.00\n";
    std::fs::write(&orders, text).unwrap();
    desk.coordinator(&["purchase", "import", orders.to_str().unwrap()]).await;
    eventually("the node expects them", || async {
        let told = desk.try_node(NODE, &["inbound", "list"]).await;
        if told.answer.to_string().contains("PO-17") { Ok(()) } else { Err(format!("{told:?}")) }
    })
    .await;
    let before = world.level(NODE, MUG).await;
    let body = ["W17*F*20260106*R-1*PO-17", "N9*PO*PO-17", "W07*22*EA**VN*MUG-1", "W13*2*EA*01", "W13*2*EA*02"];
    let file = interchange(6, ("RE", "944"), ("20260106", "0900"), &body);
    assert_eq!(brings(folders, desk, "944.edi", &file).await, ("booked".to_owned(), String::new()));
    let after = world.level(NODE, MUG).await;
    let came = (after.on_hand - before.on_hand, after.in_receiving - before.in_receiving);
    assert_eq!(came, (20, 2), "damaged ones are held: {after:?}");
    eventually("the buyer hears that two are missing", || async {
        let order = desk.coordinator(&["call", "SupplyService/GetPurchaseOrder", "--purchase-order-id", "PO-17"]).await
            ["purchase_order"]
            .take();
        if order["state"] == json!("closed") { Ok(()) } else { Err(order.to_string()) }
    })
    .await;
}

async fn stock_is_compared(world: &World, folders: &Folders, desk: &Desk) {
    let level = world.level(NODE, MUG).await;
    let mugs = level.on_hand + level.quarantined + level.damaged + level.in_receiving;
    let lines = ["LIN*1*VN*MUG-1", &format!("QTY*17*{mugs}*EA"), "LIN*2*VN*TEA-1", "QTY*17*3*EA"];
    let body = [&["BIA*00*SI*R1*20260107*0445"][..], &lines[..]].concat();
    let file = interchange(7, ("IB", "846"), ("20260107", "0500"), &body);
    assert_eq!(brings(folders, desk, "846.edi", &file).await.0, "booked");
    let told = eventually("the difference is there", || async {
        let told = desk.office(&["partner", "stock"]).await;
        let all = rows(&told, "differences");
        if all.len() == 1 { Ok(all[0].clone()) } else { Err(told.to_string()) }
    })
    .await;
    assert_eq!((&told["item"], &told["ours"], &told["theirs"]), (&json!(TEA), &json!(4), &json!(3)), "{told:#}");
    assert_eq!(world.level(NODE, TEA).await.on_hand, 4, "none is applied by itself");
    // The warehouse counted, so anybody else may approve.
    let counted = desk.office(&["partner", "count", "np", TEA]).await;
    assert_eq!((&counted["state"], world.level(NODE, TEA).await.on_hand), (&json!("in review"), 4), "{counted:#}");
    let zoe = desk.joined_by(PrincipalKind::User, "zoe", "loss-prevention");
    zoe.office(&["decide", "count", counted["count_id"].as_str().unwrap(), "--node", NODE]).await;
    assert_eq!(world.level(NODE, TEA).await.on_hand, 3);
    assert_eq!(brings(folders, desk, "846-again.edi", &file).await.0, "repeated");
    eventually("it agrees", || async {
        let told = desk.try_office(&["partner", "stock"]).await;
        if rows(&told.answer, "differences").is_empty() { Ok(()) } else { Err(format!("{told:?}")) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_desk_that_is_killed_at_any_step_books_a_file_once() {
    let mut world = World::start_with_desk().await;
    world.master_data(&[MUG]).await;
    world.receive(NODE, MUG, 20, 250).await;
    world.wait_until_available(MUG, 20).await;
    let folders = Folders::of_warehouse(&mut world).await;
    let ids = ["K-1", "K-2", "K-3"];
    for order_id in ids {
        orders(&world, order_id, &[(MUG, 1)]).await;
    }
    for (order_id, control) in ids.into_iter().zip(1..) {
        folders.gets(&format!("W05*N*{order_id}*")).await;
        let name = format!("{control}.edi");
        folders.bring(&name, &shipped(control, order_id, MUG, &format!("XP{control}")));
        let (shipped, there) = (20 - i64::from(control), folders.from.join(&name));
        match control {
            // While it lies there; as soon as it is moved; as soon as the node has it.
            1 => {}
            2 => eventually("it is moved", || async { if there.exists() { Err(String::new()) } else { Ok(()) } }).await,
            _ => {
                eventually("it is booked", || async {
                    let on_hand = world.level(NODE, MUG).await.on_hand;
                    if on_hand == shipped { Ok(()) } else { Err(on_hand.to_string()) }
                })
                .await;
            }
        }
        world.network.kill(DESK_PROCESS).await.unwrap();
        world.network.restart(DESK_PROCESS).await.unwrap();
        let desk = Desk::of(&world);
        let file = outcome(&desk, &name).await;
        assert_eq!(file["state"], json!("booked"), "{file:#}");
        assert_eq!(world.level(NODE, MUG).await.on_hand, shipped, "{order_id} left once");
    }
    assert_eq!(files(&folders.from.join("taken")).len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a longer search"]
async fn files_count_once_whenever_the_desk_dies() {
    const FILES: u32 = 60;
    let mut world = World::start_with_desk().await;
    world.master_data(&[MUG]).await;
    world.receive(NODE, MUG, 100, 250).await;
    world.wait_until_available(MUG, 100).await;
    let folders = Folders::of_warehouse(&mut world).await;
    for control in 1..=FILES {
        orders(&world, &format!("K-{control}"), &[(MUG, 1)]).await;
    }
    let mut brought = 0;
    for kills in 1_u64.. {
        // They answer the orders that they have by now, and send every tenth file twice.
        for control in 1..=FILES {
            let (name, order) = (format!("{control}.edi"), format!("W05*N*K-{control}*"));
            let is_known = || files(&folders.to).iter().any(|(_, text)| text.contains(&order));
            if control == brought + 1 && is_known() {
                brought = control;
                let text = shipped(control, &format!("K-{control}"), MUG, &format!("XP{control}"));
                folders.bring(&name, &text);
                if control % 10 == 0 {
                    // Of files that lie there together, the first by its name is booked.
                    folders.bring(&format!("{control}again.edi"), &text);
                }
            }
        }
        // From soon after its start to a few looks later.
        tokio::time::sleep(std::time::Duration::from_millis(kills * 379 % 2_900)).await;
        world.network.kill(DESK_PROCESS).await.unwrap();
        world.network.restart(DESK_PROCESS).await.unwrap();
        let left = world.level(NODE, MUG).await.on_hand;
        eprintln!("killed {kills} times: {brought} files, {left} mugs");
        if brought == FILES && left == 100 - i64::from(FILES) {
            break;
        }
        assert!(kills < 400, "{brought} files, {left} mugs");
    }
    let desk = Desk::of(&world);
    for control in 1..=FILES {
        assert_eq!(outcome(&desk, &format!("{control}.edi")).await["state"], json!("booked"));
        world.wait_until_order(&format!("K-{control}"), OrderState::Shipped).await;
    }
    assert_eq!(world.level(NODE, MUG).await.on_hand, 100 - i64::from(FILES));
    let answers = files(&folders.to).into_iter().filter(|(_, text)| text.contains("AK1*SW*"));
    assert_eq!(answers.count(), FILES as usize + FILES as usize / 10, "each file is answered once");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_warehouse_behind_sftp_gets_files_once_its_key_is_known() {
    let mut world = World::start_with_desk().await;
    world.master_data(&[MUG]).await;
    world.receive(NODE, MUG, 20, 250).await;
    world.wait_until_available(MUG, 20).await;
    let folders = Folders::make(&world, "np");
    let server = Server::start(folders.from.parent().unwrap(), world.network.dir()).await;
    let folder = "[partners.np]\nfolder = \"/from\"\nout = \"/to\"\nevery_seconds = 1\n";
    let right = format!("{folder}{}{}", warehouse(&world), server.settings("np"));
    let stranger = "SHA256:nThbg6kXUpJWGl7E1IGOCspRomTxdCARLviKw6E5SY8";
    add_settings(&mut world, &right.replace(server.host_key(), stranger)).await;
    orders(&world, "SF-1", &[(MUG, 2)]).await;
    let desk = Desk::of(&world);
    let trouble = eventually("its key is not the one that the settings name", || async {
        let said = desk.try_office(&["partner", "list"]).await;
        let trouble = rows(&said.answer, "partners").first().and_then(|of| of["trouble"].as_str().map(str::to_owned));
        trouble.filter(|trouble| !trouble.is_empty()).ok_or_else(|| format!("{said:?}"))
    })
    .await;
    assert!(trouble.contains("127.0.0.1: its key is") && trouble.contains(server.host_key()), "{trouble}");
    assert_eq!((server.asked(), files(&folders.to).len()), (0, 0), "nobody signs in to a stranger");

    let path = world.network.dir().join("config").join("desk.toml");
    let mended = std::fs::read_to_string(path).unwrap().replace(stranger, server.host_key());
    change_settings(&mut world, &mended).await;
    let desk = Desk::of(&world);
    folders.gets("W05*N*SF-1*SF-1~").await;
    assert_eq!(brings(&folders, &desk, "945.edi", &shipped(1, "SF-1", MUG, "XP1")).await.0, "booked");
    folders.gets("AK1*SW*1~").await;
    let (state, why) = brings(&folders, &desk, "more.edi", &shipped(2, "SF-9", MUG, "XP2")).await;
    assert!(state == "refused" && why.contains("they got no shipping order SF-9"), "{state}: {why}");
    let (taken, refused) = (files(&folders.from.join("taken")), files(&folders.from.join("refused")));
    assert_eq!((files(&folders.from).len(), taken.len(), refused.len()), (0, 1, 2), "{taken:#?} {refused:#?}");
    assert_eq!(refused[1].1, "more.edi was refused.\n\nline 3: they got no shipping order SF-9\n");
    assert_eq!(world.level(NODE, MUG).await.on_hand, 19);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_brings_orders_and_payouts_and_unclear_ones_wait_for_a_person() {
    let mut world = World::start_with_desk().await;
    world.master_data(&[MUG]).await;
    let entity = world.network.layout().legal_entity.clone();
    let kept = world.network.dir().join("kept.toml");
    std::fs::write(&kept, format!("[providers.ShopifyPayments]\nentity = {entity:?}\nbank = \"Main\"\n")).unwrap();
    let settings =
        format!("kinds = [\"orders\", \"payouts\"]\nroles = [\"order-router\", \"controller\"]\nkept = {kept:?}\n");
    let folders = Folders::describe(&mut world, "shop", &settings).await;
    let desk = Desk::of(&world);
    let sample = |name: &str| {
        let path = format!("{}/../lib/formats/samples/{name}", env!("CARGO_MANIFEST_DIR"));
        std::fs::read_to_string(path).unwrap().replace("2026-12-", "2025-06-")
    };

    // Tea is not in the catalog: that order waits, and the other is placed.
    let (state, why) = brings(&folders, &desk, "orders.csv", &sample("own-shopify-orders-79-columns.csv")).await;
    assert!(state == "waiting" && why.contains("order 1001") && why.contains(TEA) && !why.contains("1002"), "{why}");
    world.clients.create_items(crate::world::create_items(&[TEA])).await.unwrap();
    let open = desk.office(&["partner", "files", "--open"]).await;
    let number = rows(&open, "files")[0]["number"].to_string();
    let booked = desk.office(&["partner", "book", &number]).await;
    assert_eq!(booked["state"], json!("booked"), "{booked:#}");

    // It has a refund of an order that nobody knows here, so a person looks at it first.
    let (state, why) = brings(&folders, &desk, "payouts.csv", &sample("own-shopify-payments-payouts.csv")).await;
    assert!(state == "waiting" && why.contains("1003"), "{why}");
    let open = desk.office(&["partner", "files", "--open"]).await;
    let number = rows(&open, "files")[0]["number"].to_string();
    let booked = desk.office(&["partner", "book", &number]).await;
    assert_eq!(booked["state"], json!("booked"), "{booked:#}");

    // This folder may bring no statements.
    let statement = sample("bank-camt053-v2-two-statements.xml");
    let (state, why) = brings(&folders, &desk, "statement.xml", &statement).await;
    assert!(state == "refused" && why.contains("may not bring statements"), "{why}");

    // Finance takes a payout of more than 2,000 lines in parts: a person looks at each of them.
    let short = sample("own-shopify-payments-payouts.csv");
    let (heading, refund) = (short.lines().next().unwrap(), short.lines().last().unwrap());
    let refund = refund.replace("91000000001", "91000000002");
    let long = format!("{heading}\n{}", format!("{refund}\n").repeat(2_001));
    let (state, why) = brings(&folders, &desk, "long.csv", &long).await;
    assert!(state == "waiting" && why.contains("1003"), "{state}: {why}");
}
