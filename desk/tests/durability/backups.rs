//! Tests backing up a running desk, and restoring it. Facts are fetched again; erased customers stay erased, and closed accounts closed.

use std::sync::atomic::{AtomicBool, Ordering};

use kit::store::open_reader;

use crate::facts::stories;
use crate::network::Network;
use crate::process::{Desk, Machine};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_desk_has_its_customers_but_for_those_who_were_erased() {
    let dir = tempfile::tempdir().unwrap();
    let mut network = Network::start().await;
    network.order(30);
    let machine = Machine::new(&dir.path().join("desk"), &network.address, None);
    let backup = dir.path().join("desk.backup");
    let backup = backup.to_str().unwrap();
    let mut desk = machine.start();
    desk.set_customer("c-10", "Ann Example");
    desk.set_customer("c-11", "Ben Example");
    desk.set_customer("c-12", "Old name of Ben");
    // The backup may end before the thread below has said anything.
    desk.set_customer("c-13", "Version 0");

    // While people and the network go on.
    let done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for n in 1.. {
                desk.set_customer("c-13", &format!("Version {n}"));
                if done.load(Ordering::Relaxed) {
                    return;
                }
            }
        });
        network.order(100);
        let (code, text) = machine.offline(&["backup", backup]);
        done.store(true, Ordering::Relaxed);
        assert_eq!(code, Some(0), "{text}");
    });
    assert!(machine.offline(&["backup", backup]).1.contains("never overwritten"));
    assert!(machine.offline(&["rebuild"]).1.contains("in use"), "a desk that runs is not rebuilt");

    desk.json(&["call", "CustomerService/MergeCustomers", "--customer-id", "c-11", "--merged-id", "c-12"]);
    assert_eq!(desk.json(&["customer", "erase", "c-11"])["erased"].as_array().unwrap().len(), 1);
    desk.set_customer("c-14", "Since the backup");
    network.order(20);
    network.settled(&desk).await;
    let before = stories(&open_reader(&machine.data()).unwrap());
    desk.kill();

    assert!(machine.offline(&["restore", backup]).1.contains("is there already"));
    std::fs::rename(machine.data(), dir.path().join("lost")).unwrap();
    assert!(machine.refused().contains("the restore log has later work"));
    std::fs::remove_dir_all(machine.data()).unwrap();
    let (code, text) = machine.offline(&["restore", backup]);
    assert!(code == Some(0) && text.contains("its last change"), "{text}");
    assert_eq!(machine.start().name_of("c-14").as_deref(), Some("Since the backup"));
    assert!(stories(&open_reader(&machine.data()).unwrap()) == before);

    // Without the log's pages.
    std::fs::remove_dir_all(machine.data()).unwrap();
    std::fs::remove_dir_all(machine.pages()).unwrap();
    let broken = dir.path().join("broken.backup");
    let mut bytes = std::fs::read(backup).unwrap();
    let middle = bytes.len() / 2;
    bytes.truncate(middle);
    std::fs::write(&broken, bytes).unwrap();
    let (code, text) = machine.offline(&["restore", broken.to_str().unwrap()]);
    assert_eq!(code, Some(1), "{text}");
    let (code, text) = machine.offline(&["restore", backup]);
    assert_eq!(code, Some(0), "{text}");

    let desk = machine.start();
    assert_eq!(desk.name_of("c-10").as_deref(), Some("Ann Example"));
    assert!(desk.name_of("c-13").unwrap().starts_with("Version"));
    for gone in ["c-11", "c-12"] {
        assert_eq!(desk.name_of(gone), None, "{gone} was erased, with every other name of theirs");
    }
    assert_eq!(desk.name_of("c-14"), None, "people's entries since the backup are lost");
    network.settled(&desk).await;
    drop(desk);
    let after = stories(&open_reader(&machine.data()).unwrap());
    assert!(after == before && after.len() as u64 == network.orders(), "{} and {} stories", after.len(), before.len());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_is_taken_of_a_desk_that_is_stopped() {
    let dir = tempfile::tempdir().unwrap();
    let mut network = Network::start().await;
    network.order(3);
    let machine = Machine::new(&dir.path().join("desk"), &network.address, None);
    let desk = machine.start();
    network.settled(&desk).await;
    let mut desk = desk;
    let id = i32::try_from(desk.child.id()).unwrap().to_string();
    assert!(std::process::Command::new("kill").args(["-TERM", &id]).status().unwrap().success());
    desk.ended();
    for name in ["first", "second"] {
        let file = dir.path().join(name);
        let (code, text) = machine.offline(&["backup", file.to_str().unwrap()]);
        assert_eq!(code, Some(0), "{text}");
        assert_eq!(stories(&open_reader(&file).unwrap()).len() as u64, network.orders());
    }
}

/// Each account's state, roles and badge.
fn accounts(desk: &Desk) -> Vec<String> {
    let shown = |one: &serde_json::Value| {
        let state = if one["closed"] == true { "closed" } else { "open" };
        let badge = if one["has_badge"] == true { " badge" } else { "" };
        format!("{} {state} {}{badge}", one["name"], one["roles"]).replace('"', "")
    };
    desk.json(&["account", "list"]).as_array().unwrap().iter().map(shown).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn revoked_access_comes_back_neither_with_a_change_nor_with_a_restore() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start().await;
    let machine = Machine::new(&dir.path().join("desk"), &network.address, None);
    let account =
        |desk: &Desk, words: &str| desk.json(&[&["account"], &*words.split(' ').collect::<Vec<_>>()].concat());
    let mut desk = machine.start();
    account(&desk, "add shop --system --role order-router");
    for name in ["ann", "ben", "cy"] {
        account(&desk, &format!("add {name} --without-password --role buyer --role controller"));
        account(&desk, &format!("badge {name} --pin 4711"));
    }
    let backup = dir.path().join("desk.backup");
    let backup = backup.to_str().unwrap();
    assert_eq!(machine.offline(&["backup", backup]).0, Some(0));

    account(&desk, "change shop --close");
    assert_eq!(account(&desk, "change shop --role order-router --role buyer")[0]["closed"], true);
    account(&desk, "badge ann --take");
    account(&desk, "badge ben --pin 9035");
    account(&desk, "change cy --role buyer");
    account(&desk, "add dee --without-password --role buyer");
    account(&desk, "change dee --close");
    desk.kill();
    std::fs::rename(machine.data(), dir.path().join("lost")).unwrap();
    std::fs::remove_dir_all(machine.pages()).unwrap();
    assert_eq!(machine.offline(&["restore", backup]).0, Some(0));

    let mut desk = machine.start();
    let people =
        ["ann open [buyer,controller]", "ben open [buyer,controller]", "cy open [buyer] badge", "dee closed []"];
    assert_eq!(accounts(&desk), [&people[..], &["shop closed [order-router]"]].concat());
    account(&desk, "change shop --reopen");
    desk.kill();
    assert_eq!(accounts(&machine.start()), [&people[..], &["shop open [order-router]"]].concat());
}
