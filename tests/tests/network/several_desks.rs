//! Tests two desks on one PostgreSQL database, which take requests in turn. Run them with `tests/support/postgres.py` and `--ignored`.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;
use stockmesh_service::Security;
use stockmesh_service::certs::DevCa;
use stockmesh_service::request::new_request_id;
use stockmesh_sim::network::config::DESK_PROCESS;
use stockmesh_sim::network::{Network, ProcessSpec, ServiceKind, ServiceProcess, ports};

use crate::customers::{ask, ask_at};
use crate::import_page::{post, upload, wait_for};
use crate::new_order;
use crate::signed_in::sign_in;
use crate::world::{World, eventually, web_order};

const FORM: &str = "content-type: application/x-www-form-urlencoded\r\n";
const JSON: &str = "content-type: application/json\r\n";
const TIMEOUT: Duration = Duration::from_secs(60);

/// Another desk with the settings of a network's desk. Sites and finance don't know it.
pub struct SecondDesk {
    process: ServiceProcess,
    pages: String,
    has_turn: AtomicBool,
}

impl SecondDesk {
    /// `key_of`: the desk whose folder has the customer key.
    fn spawn(network: &Network, name: &str, key_of: &str) -> Self {
        let (dir, ports) = (network.dir(), ports::free(2).unwrap());
        let [address, pages] = [0, 1].map(|at| format!("127.0.0.1:{}", ports[at]));
        let [first, config] = [DESK_PROCESS, name].map(|name| dir.join(format!("config/{name}.toml")));
        let mut settings: toml::Table = std::fs::read_to_string(first).unwrap().parse().unwrap();
        assert!(settings.contains_key("database"), "set STOCKMESH_TEST_DATABASE");
        settings["listen"] = address.clone().into();
        settings["pages"]["listen"] = pages.clone().into();
        settings["data_dir"] = format!("{}/data/{name}", dir.display()).into();
        settings.insert("customer_key".into(), format!("{}/data/{key_of}/customers.key", dir.display()).into());
        std::fs::write(&config, settings.to_string()).unwrap();
        let files = DevCa::open(&dir.join("certificates")).unwrap().files_of(DESK_PROCESS);
        let spec = ProcessSpec { name: name.to_owned(), kind: ServiceKind::Desk, address, nodes: Vec::new(), config };
        let (program, security) = (env!("CARGO_BIN_EXE_stockmesh-services"), Security::load(&files, false).unwrap());
        let mut process = ServiceProcess::new(spec, program.as_ref(), dir, "info", security).unwrap();
        process.spawn().unwrap();
        Self { process, pages, has_turn: AtomicBool::new(false) }
    }

    pub async fn start(network: &Network) -> Self {
        let mut desk = Self::spawn(network, "second-desk", DESK_PROCESS);
        desk.process.ready(TIMEOUT).await.unwrap();
        desk
    }

    /// Its pages' address, at every second call.
    pub fn take_turn(&self) -> Option<String> {
        self.has_turn.fetch_not(Ordering::Relaxed).then(|| self.pages.clone())
    }
}

async fn wait_at(pages: &str, request: &str, headers: &str, body: &str, text: &str) {
    eventually(text, || async {
        let answer = ask_at(pages, request, headers, body).await;
        if answer.contains(text) { Ok(()) } else { Err(answer) }
    })
    .await;
}

async fn wait_for_log(world: &World, desk: &str, text: &str) {
    eventually(text, || async {
        let lines = world.log_lines(&["INFO"]);
        lines.iter().find(|line| line.starts_with(desk) && line.contains(text)).map(drop).ok_or_else(String::new)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn each_request_may_reach_another_desk() {
    let mut world = World::start_with_desk().await;
    let second = world.second_desk.insert(SecondDesk::start(&world.network).await).pages.clone();
    world.master_data(&["MUG-1"]).await;
    let owner = sign_in(&world, "olive", "owner").await;
    let (form, json) = (format!("{owner}{FORM}"), format!("{owner}{JSON}"));

    let added = ask(&world, "POST /settings/people/new?kind=system", &form, "name=erp&buyer=yes").await;
    let next = format!("GET {}", added.lines().find_map(|line| line.strip_prefix("location: ")).expect(&added));
    let page = ask(&world, &next, &owner, "").await;
    assert!(page.contains("id=\"secret\"") && page.contains("<b>Account added"), "{page}");
    assert!(!ask(&world, &next, &owner, "").await.contains("id=\"secret\""), "a key is shown once");

    world.wait_until_reported("store-1").await;
    let stock = upload(&world, &owner, "Site,SKU,On hand,Unit cost\nstore-1,MUG-1,40,2.00\ndc-1,NOPE-1,5,1.00\n").await;
    wait_for(&world, &owner, &stock, "1 row will be skipped").await;
    let import = || post(&world, &owner, &stock, "kind=stock&currency=GBP&dates=auto&do=import");
    tokio::join!(import(), import());
    wait_for(&world, &owner, &stock, "1 row imported").await;
    assert_eq!(world.level("store-1", "MUG-1").await.on_hand, 40);

    // The store calls only the first desk, and pulls its feed there.
    wait_at(&second, "POST /v1/SiteDirectoryService/ListSites", &json, "{}", "\"online\"").await;
    let decision =
        json!({ "node": "store-1", "decision_id": new_request_id(), "decision": { "count_request": { "all": true } } });
    wait_at(&second, "POST /v1/DecisionService/Decide", &json, &decision.to_string(), "\"done\"").await;

    for attempt in 1..=6 {
        let answer = ask(&world, "POST /sign-in", FORM, "name=olive&password=wrong").await;
        assert_eq!(answer.contains("many wrong passwords"), attempt == 6, "{answer}");
    }

    let mut stranger = SecondDesk::spawn(&world.network, "stranger", "stranger").process;
    assert!(!tokio::time::timeout(TIMEOUT, stranger.ended()).await.unwrap().unwrap().success());
    assert!(stranger.tail().contains("is not the key of the other desks"), "{}", stranger.tail());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn orders_entered_at_both_desks_at_once_are_numbered_in_a_row() {
    let mut world = World::start_with_desk().await;
    world.second_desk = Some(SecondDesk::start(&world.network).await);
    world.master_data(&["MUG-1"]).await;
    world.receive("dc-1", "MUG-1", 50, 250).await;
    world.wait_until_available("MUG-1", 50).await;
    new_order::set_price(&world, 1_000).await;
    let (cookie, mut forms) = (&sign_in(&world, "sam", "customer-service").await, Vec::new());
    for n in 0..8 {
        let caller = format!(
            "new=yes&name=Caller{n}&email=c{n}%40example.com&street=Road+{n}&city=Leeds&country=GB&payment=prepaid&untaxed=yes"
        );
        let entries = new_order::mugs(&ask(&world, "GET /new-order?new=yes", cookie, "").await, &caller);
        let shown = eventually("the desk knows the price", || async {
            let shown = new_order::post(&world, cookie, "/new-order", &entries).await;
            if shown.contains("20.00") { Ok(shown) } else { Err(shown) }
        });
        let shown = shown.await;
        forms.push((entries, shown));
    }
    // Each form is sent twice, and so reaches both desks.
    let sent = forms
        .iter()
        .flat_map(|form| [form; 2])
        .map(|(entries, shown)| new_order::place(&world, cookie, entries, shown));
    let mut numbers = Vec::new();
    for answer in futures::future::join_all(sent).await {
        let number = answer.split_once("/new-order/placed?id=TEL-").and_then(|(_, rest)| rest[..4].parse::<u32>().ok());
        numbers.push(number.expect(&answer));
    }
    assert!(numbers.chunks(2).all(|twice| twice[0] == twice[1]), "{numbers:?}");
    numbers.dedup();
    numbers.sort_unstable();
    assert_eq!(numbers, Vec::from_iter(1001..1009));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL"]
async fn feeds_and_jobs_leave_a_desk_that_freezes_dies_or_stops() {
    let mut world = World::start_with_desk().await;
    wait_for_log(&world, DESK_PROCESS, "holds the lease").await;
    let (first, mut second) = (world.network.pages().unwrap(), SecondDesk::start(&world.network).await);
    world.master_data(&["MUG-1"]).await;
    world.receive("dc-1", "MUG-1", 10, 250).await;
    world.wait_until_available("MUG-1", 10).await;
    let owner = sign_in(&world, "olive", "owner").await;
    // The list of orders takes the coordinator's feed and a job.
    let is_listed = async |world: &World, pages: &str, order_id: &str| {
        world.place(&web_order(order_id, &[("MUG-1", 1)])).await.unwrap();
        wait_at(pages, "GET /orders", &owner, "", order_id).await;
    };

    world.network.process(DESK_PROCESS).unwrap().signal(Signal::SIGSTOP).unwrap();
    is_listed(&world, &second.pages, "FROZEN-1").await;
    world.network.process(DESK_PROCESS).unwrap().signal(Signal::SIGCONT).unwrap();
    wait_for_log(&world, DESK_PROCESS, "lost the lease").await;

    second.process.kill().await.unwrap();
    is_listed(&world, &first, "KILLED-1").await;

    second.process.spawn().unwrap();
    second.process.ready(TIMEOUT).await.unwrap();
    world.network.stop(DESK_PROCESS).await.unwrap();
    is_listed(&world, &second.pages, "STOPPED-1").await;
    wait_at(&second.pages, "GET /healthz", "", "", "HTTP/1.1 200").await;
    assert_eq!(world.log_lines(&["ERROR"]), [""; 0]);
}
