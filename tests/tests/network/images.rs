//! Tests this build on the folders and backups of released builds (`tests/images/`). They must open complete, answer as before, and accept new work.

use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use serde_json::Value;

use crate::site::{FINANCE, NODES, Programs, Site, replica};
use crate::world::eventually;

/// Releases that have images.
const RELEASES: [&str; 4] = ["a2b3cba", "ee931c7d", "818bb4f1", "e82e0154"];
/// Settings for a replica that never stands for election. It reports its folder's contents, and adds nothing to them.
const QUIET: &str = "tick_ms = 10000\nelection_ticks = 1000";
/// Figures that vary with the address or the day: dates of uncollected shipments, and end-of-day entries.
const CHANGING: [&str; 9] = [
    "address",
    "archived_bytes",
    "as_of_index",
    "as_of_time_ms",
    "feed_seq",
    "overdue_days",
    "seq",
    "shipments",
    "signed_head",
];

/// The folder of all images.
pub fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("images")
}

/// A file of the network from which the images were taken.
pub fn file(name: &str) -> String {
    std::fs::read_to_string(folder().join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// Copies a folder of an image, and unpacks its files.
pub fn unpack(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap().path();
        if entry.is_dir() {
            unpack(&entry, &to.join(entry.file_name().unwrap()));
        } else {
            let mut unpacked = std::fs::File::create(to.join(entry.file_stem().unwrap())).unwrap();
            let mut packed = GzDecoder::new(std::fs::File::open(&entry).unwrap());
            std::io::copy(&mut packed, &mut unpacked).unwrap();
        }
    }
}

/// A network of this build on the image's folders. Nothing runs yet.
fn unpacked(release: &str) -> Site {
    let site = Site::new(1, Programs::OfToday);
    unpack(&folder().join(release).join("data"), &site.path(""));
    site
}

async fn opened(release: &str) -> Site {
    let mut site = unpacked(release);
    for name in [&replica(1), FINANCE, NODES[0], NODES[1]] {
        site.start(name).await;
    }
    site
}

fn answer(release: &str, name: &str) -> Value {
    serde_json::from_str(&file(&format!("{release}/answers/{name}.json"))).unwrap()
}

/// Finds values of an earlier answer that are now missing or different. Additions are allowed.
pub fn differences(before: &Value, now: &Value, at: &str, found: &mut Vec<String>) {
    match (before, now) {
        (Value::Object(before), Value::Object(now)) => {
            for (key, value) in before.iter().filter(|(key, _)| !CHANGING.contains(&key.as_str())) {
                differences(value, now.get(key).unwrap_or(&Value::Null), &format!("{at}.{key}"), found);
            }
        }
        (Value::Array(before), Value::Array(now)) if before.len() == now.len() => {
            for (n, (before, now)) in before.iter().zip(now).enumerate() {
                differences(before, now, &format!("{at}[{n}]"), found);
            }
        }
        _ if before == now => {}
        _ => found.push(format!("{at}: {before} became {now}")),
    }
}

fn text<'a>(of: &'a Value, key: &str) -> &'a str {
    of[key].as_str().unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_log_and_each_snapshot_of_a_released_replica_make_the_state_that_it_had() {
    for release in RELEASES {
        each_start_makes_the_state(release).await;
    }
}

async fn each_start_makes_the_state(release: &str) {
    let expected = &answer(release, "state")[0];
    let snapshots = || {
        let mut paths: Vec<_> = std::fs::read_dir(folder().join(release).join("data/coordinator-1/snapshots"))
            .unwrap()
            .map(|entry| entry.unwrap().file_name())
            .filter(|name| name != "pieces")
            .collect();
        paths.sort();
        paths
    };
    let count = snapshots().len();
    assert!(count >= 2, "{count}");
    // All of them, fewer, none: the log is there from its beginning.
    for kept in (0..=count).rev() {
        let mut site = unpacked(release);
        for snapshot in &snapshots()[kept..] {
            std::fs::remove_dir_all(site.path("coordinator-1/snapshots").join(snapshot)).unwrap();
        }
        site.configure(&replica(1), QUIET);
        site.spawn(&replica(1));
        // It answers while it replays its log.
        eventually(&format!("the state of the release, with {kept} snapshots"), || async {
            // Exits with 3: nobody leads.
            let said = site.ask(&replica(1), &["cluster", "status"]).await;
            let mut found = Vec::new();
            differences(expected, &said.json()[0], "state", &mut found);
            if found.is_empty() { Ok(()) } else { Err(format!("{found:?} {}", said.complaint)) }
        })
        .await;
        assert_eq!(site.lines(&replica(1), "ERROR"), [""; 0]);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_that_a_release_wrote_are_whole() {
    for release in RELEASES {
        files_are_whole(&unpacked(release)).await;
    }
}

async fn files_are_whole(site: &Site) {
    let path = |name: &str| site.path(name).display().to_string();
    let (dc, store, finance) = (path("dc-1"), path("store-1"), path("finance"));
    for (service, words) in [
        ("node", &["store", "verify-files", "--data-dir", &dc, "--node", "dc-1"][..]),
        ("node", &["store", "verify-files", "--data-dir", &store, "--node", "store-1"]),
        // The books are posted anew from the raw feeds, by the rules of their time.
        ("finance", &["verify", "--data-dir", &finance]),
        ("coordinator", &["cluster", "verify-backup", &path("group.backup")]),
    ] {
        let said = site.offline(service, words).await;
        assert!(said.done(), "{words:?}: {}{}", said.text, said.complaint);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_network_answers_as_the_release_did_and_goes_on() {
    for release in RELEASES {
        let site = opened(release).await;
        it_answers_as_before(&site, release).await;
        a_cart_is_kept_until_its_time_is_over(&site).await;
        repeats_are_known(&site).await;
        goods_leave_and_come_back(&site).await;
        the_office_goes_on(&site).await;
        for name in [&replica(1), FINANCE, NODES[0], NODES[1]] {
            assert_eq!(site.lines(name, "ERROR"), [""; 0]);
        }
    }
}

async fn it_answers_as_before(site: &Site, release: &str) {
    let mut found = Vec::new();
    for line in file("questions.txt").lines().filter(|line| !line.starts_with('#')) {
        let words: Vec<&str> = line.split(' ').collect();
        let [name, asked, words @ ..] = &words[..] else { panic!("{line}") };
        let asked = if *asked == "coordinator" { &replica(1) } else { *asked };
        differences(&answer(release, name), &site.tell(asked, words).await, name, &mut found);
    }
    assert_eq!(found, [""; 0]);
}

async fn a_cart_is_kept_until_its_time_is_over(site: &Site) {
    let free = || async { site.tell("coordinator", &["cells", "list", "--item", "CART-1", "--node", "dc-1"]).await };
    // Its time may end at any moment: a cart that is open after a look at its units was open then.
    let before = free().await;
    let cart = site.tell("coordinator", &["reservation", "get", "CART-OPEN"]).await;
    if text(&cart, "state") == "open" {
        let cell = &before[0];
        assert_eq!((&cell["held"], &cell["free"]), (&Value::from(3), &Value::from(5)), "{cell}");
        site.ask("coordinator", &["reservation", "release", "CART-OPEN"]).await;
    }
    let cell = &free().await[0];
    assert_eq!((&cell["held"], &cell["free"]), (&Value::from(0), &Value::from(8)), "{cell}");
}

async fn repeats_are_known(site: &Site) {
    let place = |units: &'static str| {
        let line = format!("MUG-1={units}@10.00");
        async move {
            let words = "order place --country GB --postal-code B1 --latitude 52.48 --longitude -1.89 --vat-percent 20 --id OPEN --line";
            site.ask("coordinator", &words.split(' ').chain([line.as_str()]).collect::<Vec<_>>()).await
        }
    };
    assert_eq!(place("4").await.json()["already_placed"], Value::Bool(true));
    let other = place("5").await;
    assert!(!other.done() && other.complaint.contains("ORDER_ID_REUSED"), "{}", other.complaint);

    let receipt = "receive --line LAMP-1=40@400.00 --line CART-1=10@20.00 --line MUG-2=50@100.00 --currency GBP --reference PO-OLD";
    let receipt: Vec<&str> = receipt.split(' ').chain(["--receipt-id", "R-4"]).collect();
    let before = site.tell("dc-1", &["stock"]).await;
    site.tell("dc-1", &receipt).await;
    assert_eq!(site.tell("dc-1", &["stock"]).await, before, "goods are booked in once");
}

async fn shipped(site: &Site, order: &str) {
    site.until(&format!("{order} is shipped"), "coordinator", &["order", "get", order], |order| {
        text(order, "state") == "shipped"
    })
    .await;
}

async fn goods_leave_and_come_back(site: &Site) {
    site.tell("dc-1", &["ship", "--order", "OPEN"]).await;
    shipped(site, "OPEN").await;
    // The rest of an order of which a part had left.
    site.tell("store-1", &["ship", "--order", "SPLIT"]).await;
    shipped(site, "SPLIT").await;
    site.tell("coordinator", &["order", "lift-hold", "HELD", "--reason", "fraud"]).await;
    site.until("the work of HELD arrives", "dc-1", &["tasks", "--open", "--order", "HELD"], |tasks| {
        tasks["tasks"].as_array().is_some_and(|tasks| !tasks.is_empty())
    })
    .await;
    site.tell("dc-1", &["ship", "--order", "HELD"]).await;
    shipped(site, "HELD").await;

    // Purchase orders, and the customers that wait for them.
    let serials = (1..=10).flat_map(|n| ["--serial".to_owned(), format!("N{n}")]).collect::<Vec<_>>();
    let receive = "inbound receive PO-2 1 10 --receipt-id R-5".split(' ');
    site.tell("dc-1", &receive.chain(serials.iter().map(String::as_str)).collect::<Vec<_>>()).await;
    site.until("WAITING is promised", "coordinator", &["order", "get", "WAITING"], |order| {
        text(order, "state") == "promised"
    })
    .await;
    site.tell("store-1", &"transfer receive T-2 --from dc-1 --line 1:MUG-1=5".split(' ').collect::<Vec<_>>()).await;
    site.until("the transfer is over", "coordinator", &["transfer", "get", "T-2"], |transfer| {
        text(transfer, "state") == "received"
    })
    .await;

    // A return of what the release had shipped.
    let back = "return receive TEA-1 1 --order SHIPPED --line 2 --lot L-7 --return-id RET-2";
    site.tell("dc-1", &back.split(' ').collect::<Vec<_>>()).await;
    site.tell("dc-1", &"return inspect RET-2 1 --disposition resale --lot L-7".split(' ').collect::<Vec<_>>()).await;
    site.until("the order knows of it", "coordinator", &["order", "get", "SHIPPED"], |order| {
        order["lines"][1]["returned"] == 1
    })
    .await;
    for node in NODES {
        let verified = site.ask(node, &["store", "verify"]).await;
        assert!(verified.done(), "{node}: {}{}", verified.text, verified.complaint);
    }
}

async fn the_office_goes_on(site: &Site) {
    site.tell("dc-1", &["ship", "--order", "ACCOUNT-2"]).await;
    let bills = site.until("an invoice is written", FINANCE, &["billing", "list"], |bills| {
        bills["bills"].as_array().is_some_and(|bills| bills.len() > 1)
    });
    let bills = bills.await;
    let numbers: Vec<_> =
        bills["bills"].as_array().unwrap().iter().map(|bill| (&bill["number"], &bill["order_id"])).collect();
    assert_eq!(format!("{numbers:?}"), r#"[(Number(1), String("ACCOUNT-1")), (Number(2), String("ACCOUNT-2"))]"#);

    // The second person comes after the upgrade, and the month stays closed.
    site.tell_as("bob", FINANCE, &["journals", "approve", "J-2"]).await;
    let journals = site.tell(FINANCE, &["journals", "list"]).await;
    let closed = text(&journals["journals"][0], "date").to_owned();
    let journal = "journals prepare --id J-3 --entity MAIN --currency GBP --reason late --line Expenses:Rent=1.00 --line Liabilities:Accruals=-1.00 --date";
    let late = site.ask_as("bob", FINANCE, &journal.split(' ').chain([closed.as_str()]).collect::<Vec<_>>()).await;
    assert!(!late.done() && late.complaint.contains("PERIOD"), "{}", late.complaint);

    site.until("nothing waits", FINANCE, &["status"], |status| status["suspense"] == 0).await;
    let said = site.offline("finance", &["verify", "--data-dir", &site.path(FINANCE).display().to_string()]).await;
    assert!(said.done(), "{}{}", said.text, said.complaint);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backups_that_a_release_wrote_are_restored() {
    for release in RELEASES {
        let mut site = unpacked(release);
        let path = |name: &str| site.path(name).display().to_string();
        let (group, node, data_dir) = (path("group.backup"), path("dc-1.backup"), path("dc-1"));
        let config = site.config(&replica(1)).display().to_string();

        // The group lost its disks. Finance and nodes tell the restored one what they know.
        std::fs::remove_dir_all(site.path(&replica(1))).unwrap();
        let restored =
            site.offline("coordinator", &["cluster", "restore", "--file", &group, "--config", &config]).await;
        assert!(restored.done(), "{}", restored.complaint);
        for name in [&replica(1), FINANCE, NODES[0], NODES[1]] {
            site.start(name).await;
        }
        site.until("everybody has reported", "coordinator", &["cluster", "restore-status"], |status| {
            status["restoring"] == false && status["working"] == false
        })
        .await;
        site.tell("dc-1", &["ship", "--order", "OPEN"]).await;
        shipped(&site, "OPEN").await;

        // A node lost its disk. Its work since the backup is in finance's archive.
        site.stop("dc-1").await;
        std::fs::remove_dir_all(site.path("dc-1")).unwrap();
        let restored = site.offline("node", &["store", "restore", "--file", &node, "--data-dir", &data_dir]).await;
        assert!(restored.done(), "{}", restored.complaint);
        site.start("dc-1").await;
        site.tell("dc-1", &["recovery", "begin"]).await;
        site.until("people may audit", "dc-1", &["recovery", "status"], |status| status["stage"] == "auditing").await;
        eventually("the node opens", || async {
            let opened = site.ask("dc-1", &["recovery", "open"]).await;
            if opened.done() { Ok(()) } else { Err(opened.complaint) }
        })
        .await;
        site.tell("dc-1", &["ship", "--order", "SERIAL"]).await;
        shipped(&site, "SERIAL").await;
    }
}
