//! Tests that a copy on another machine follows the desk and takes over from it.

use std::time::{Duration, Instant};

use kit::store::open_reader;
use stockmesh_proto::desk::v1::HandOverRequest;
use stockmesh_proto::desk::v1::desk_copy_service_client::DeskCopyServiceClient;

use crate::facts::stories;
use crate::network::{Network, PATIENCE};
use crate::process::{Desk, Machine};

/// Waits until a copy has everything that the desk had a moment ago.
pub fn wait_for_copy(copy: &Desk, after_ms: i64) {
    let end = Instant::now() + PATIENCE;
    loop {
        let status = copy.json(&["status"]);
        if status["copied_time_ms"].as_i64().unwrap() > after_ms {
            return;
        }
        assert!(Instant::now() < end, "{status:#}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Waits until a copy says that it does not follow.
fn wait_for_trouble(copy: &Desk, words: &str) {
    let end = Instant::now() + PATIENCE;
    loop {
        let status = copy.json(&["status"]);
        if status["trouble"].as_str().unwrap().contains(words) {
            return;
        }
        assert!(Instant::now() < end, "{status:#}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Waits until a copy that takes over serves as the desk. It first still answers as the copy, and then briefly does not answer at all.
pub fn wait_until_desk(copy: &Desk) {
    let end = Instant::now() + PATIENCE;
    loop {
        let (code, text) = copy.run(&["status"]);
        let status: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
        if code == Some(0) && status["copy_of"].as_array().is_some_and(Vec::is_empty) {
            return;
        }
        assert!(Instant::now() < end, "{text}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Erases a customer, and repeats that until the copy has erased them too, as the manual advises: a busy copy is slow.
fn erase_at_both(desk: &Desk, id: &str) {
    let end = Instant::now() + PATIENCE;
    while desk.json(&["customer", "erase", id])["unconfirmed"] != false {
        assert!(Instant::now() < end, "the copy does not confirm it");
    }
}

fn now_ms() -> i64 {
    stockmesh_service::clock::now_ms()
}

struct Pair {
    dir: tempfile::TempDir,
    network: Network,
    machines: [Machine; 2],
}

async fn pair() -> Pair {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start().await;
    let first = Machine::new(&dir.path().join("first"), &network.address, None);
    let second = Machine::new(&dir.path().join("second"), &network.address, Some(&first.address));
    Pair { dir, network, machines: [first, second] }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_takes_over_from_a_lost_desk_with_nobody_erased() {
    let Pair { dir: _dir, mut network, machines: [first, second] } = pair().await;
    let mut desk = first.start();
    network.order(60);
    desk.set_customer("c-10", "Ann Example");
    desk.set_customer("c-11", "Ben Example");
    let copy = second.start();
    wait_for_copy(&copy, now_ms());
    let (code, text) = copy.run(&["take-over"]);
    assert!(code == Some(1) && text.contains("DESK_WORKS"), "{text}");
    let (code, text) = copy.run(&["call", "CustomerService/GetCustomer", "--customer-id", "c-10"]);
    assert!(code == Some(0) && text.contains("Ann"), "whoever asks the copy is sent to the desk: {text}");
    assert!(second.offline(&["backup", "x.backup"]).1.contains("folder of a copy"));

    // Changes of every kind follow, over a restart of the desk and of the copy.
    network.order(200);
    desk.set_customer("c-12", "Cem Example");
    desk.kill();
    desk = first.start();
    drop(copy);
    desk.set_customer("c-13", "Dee Example");
    let copy = second.start();
    wait_for_copy(&copy, now_ms());
    network.order(100);
    network.settled(&desk).await;
    desk.set_customer("c-13", "Dee New");
    wait_for_copy(&copy, now_ms());
    // The last word before the machine is lost: it was answered, so it holds.
    erase_at_both(&desk, "c-11");
    desk.kill();
    let lost = stories(&open_reader(&first.data()).unwrap());

    let taken = copy.json(&["take-over"]);
    assert_eq!(taken["handed_over"], false);
    assert!(now_ms() - taken["copied_time_ms"].as_i64().unwrap() < 60_000, "{taken}");
    wait_until_desk(&copy);
    for (id, name) in
        [("c-10", Some("Ann Example")), ("c-11", None), ("c-12", Some("Cem Example")), ("c-13", Some("Dee New"))]
    {
        assert_eq!(copy.name_of(id).as_deref(), name, "{id}");
    }
    let listed = std::fs::read_to_string(second.dir.join("erased.txt")).unwrap();
    assert!(listed.contains(" c-11\n"), "a backup from before would bring them back: {listed:?}");
    network.order(50);
    network.settled(&copy).await;
    assert_eq!(copy.json(&["status"])["take_over"]["time_ms"], taken["time_ms"]);

    // The lost machine comes back with its old file: it ends, and stays down.
    let mut back = first.start();
    back.ended();
    let said = first.refused();
    assert!(said.contains("took over"), "{said}");
    assert_eq!(copy.name_of("c-10").as_deref(), Some("Ann Example"));
    drop(copy);
    let told = stories(&open_reader(&second.data()).unwrap());
    assert_eq!(told.len() as u64, network.orders());
    assert!(lost.iter().all(|(order, story)| told.get(order) == Some(story)));

    // It becomes the copy of the machine that was its own.
    std::fs::rename(first.data(), first.dir.join("old")).unwrap();
    first.name(&second);
    let desk = second.start();
    let copy = first.start();
    wait_for_copy(&copy, now_ms());
    drop((desk, copy));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_keeps_all_of_it_when_its_desk_begins_on_an_empty_disk() {
    let Pair { dir: _dir, mut network, machines: [first, second] } = pair().await;
    let mut desk = first.start();
    network.order(10);
    desk.set_customer("c-10", "Ann Example");
    let copy = second.start();
    wait_for_copy(&copy, now_ms());
    desk.kill();
    std::fs::rename(first.data(), first.dir.join("lost")).unwrap();
    std::fs::remove_dir_all(first.pages()).unwrap();
    desk = first.start();
    assert_eq!(desk.name_of("c-10"), None);
    wait_for_trouble(&copy, "another file");
    desk.kill();
    copy.json(&["take-over"]);
    wait_until_desk(&copy);
    assert_eq!(copy.name_of("c-10").as_deref(), Some("Ann Example"));
    network.settled(&copy).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_machines_that_wait_for_each_other_say_so_and_one_begins_by_itself() {
    let Pair { dir: _dir, network: _network, machines: [first, second] } = pair().await;
    let alone = std::fs::read(first.dir.join("desk.toml")).unwrap();
    first.name(&second);
    let (mut waiting, copy) = (first.start(), second.start());
    wait_for_trouble(&copy, "start one of them without copy_of");
    waiting.kill();
    std::fs::write(first.dir.join("desk.toml"), alone).unwrap();
    let mut desk = first.start();
    desk.set_customer("c-10", "Ann Example");
    wait_for_copy(&copy, now_ms());
    // From then on both may name each other.
    desk.kill();
    first.name(&second);
    desk = first.start();
    assert_eq!(desk.name_of("c-10").as_deref(), Some("Ann Example"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_desk_goes_on_when_its_hand_over_is_broken_off() {
    let Pair { dir: _dir, network: _network, machines: [first, _] } = pair().await;
    let desk = first.start();
    let mut client = DeskCopyServiceClient::connect(format!("http://{}", first.address)).await.unwrap();
    // No copy follows, so that the desk waits for one.
    let asked = tokio::time::timeout(Duration::from_secs(1), client.hand_over(HandOverRequest {})).await;
    assert!(asked.is_err(), "{asked:?}");
    drop(client);
    desk.set_customer("c-10", "Ann Example");
    assert_eq!(desk.name_of("c-10").as_deref(), Some("Ann Example"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_desk_hands_over_with_nothing_missing() {
    let Pair { dir: _dir, mut network, machines: [first, second] } = pair().await;
    let mut desk = first.start();
    let copy = second.start();
    network.order(20);
    wait_for_copy(&copy, now_ms());
    desk.set_customer("c-10", "The last word");
    let taken = copy.json(&["take-over", "--hand-over"]);
    assert_eq!(taken["handed_over"], true);
    desk.ended();
    assert!(first.refused().contains("handed over"));
    wait_until_desk(&copy);
    assert_eq!(copy.name_of("c-10").as_deref(), Some("The last word"));
    network.order(5);
    network.settled(&copy).await;
    let (code, text) = copy.run(&["take-over"]);
    assert!(code == Some(1) && text.contains("NO_COPY"), "{text}");
}
