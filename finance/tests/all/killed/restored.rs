//! Tests restores. The books' disk is lost repeatedly while facts and documents arrive. A backup plus the later arrivals gives the same books. If the
//! arrivals are lost too, no invoice number is issued twice.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use stockmesh_finance::store::open_reader;
use stockmesh_finance_core::records::{Bill, OfficeRecord};
use stockmesh_proto::bills::CREDIT_NOTES_AFTER;

use super::stream::{Network, Step, history, insist};
use super::{assert_undisturbed, configure, rounds};
use crate::common::process::{Finance, kept_address, offline};

/// Facts and documents of a round.
const ROUND: usize = 24;

/// A moment within a round, different in every run.
fn some_time() -> Duration {
    Duration::from_micros(rand::random_range(0..150_000))
}

fn restore(dir: &Path, backup: Option<&Path>, more: &[&str]) -> serde_json::Value {
    let config = dir.join("finance.toml");
    let mut args = vec!["restore", "--output", "json", "--config", config.to_str().unwrap()];
    if let Some(backup) = backup {
        args.extend(["--file", backup.to_str().unwrap()]);
    }
    args.extend(more);
    let (code, text) = offline(&args);
    assert_eq!(code, Some(0), "{text}");
    // Behind it stands what was told meanwhile.
    serde_json::from_str(&text[..=text.rfind('}').unwrap()]).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_that_finance_answered_for_is_missing_after_its_disk_was_lost() {
    let steps = history(rounds() * ROUND);
    let dir = tempfile::tempdir().unwrap();
    let second = dir.path().join("second");
    std::fs::create_dir(&second).unwrap();
    let network = Network::of(&steps).await;
    configure(dir.path(), &network.coordinator, &format!("arrivals_dir = {second:?}"));
    let mut finance = Finance::start(dir.path(), &kept_address());
    let address = finance.address.clone();
    network.push_to(&address);
    let mut newest: Option<PathBuf> = None;
    let mut brought_back = 0;
    for (round, chunk) in steps.chunks(steps.len().div_ceil(rounds())).enumerate() {
        let path = dir.path().to_owned();
        let (before, after) = (some_time(), some_time());
        println!("round {round}: a backup after {before:?}, lost {after:?} later");
        let last = newest.clone();
        let disaster = tokio::task::spawn_blocking(move || {
            std::thread::sleep(before);
            // Two rounds of three have a backup of their own; the first may have none at all.
            let mut backup = last;
            if round % 3 != 2 {
                let file = path.join(format!("{round}.backup"));
                let (code, text) = finance.run(&["backup", file.to_str().unwrap()]);
                assert_eq!(code, Some(0), "{text}");
                backup = Some(file);
            }
            std::thread::sleep(after);
            finance.kill();
            std::fs::remove_dir_all(path.join("books")).unwrap();
            let restored = restore(&path, backup.as_deref(), &[]);
            assert_eq!(restored["complete"], true, "{restored}");
            let address = finance.address.clone();
            (Finance::start(&path, &address), backup, restored["brought_back"].as_u64().unwrap())
        });
        for step in chunk {
            network.take(&address, step).await;
        }
        let count;
        (finance, newest, count) = disaster.await.unwrap();
        brought_back += count;
    }
    let files = std::fs::read_dir(&second).unwrap().count();
    drop(finance);
    network.end();
    assert!(brought_back > 0, "something arrived between a backup and the loss");
    assert!(files < 3 * rounds(), "{files} files: arrivals that backups hold are removed");
    assert_undisturbed(dir.path(), &steps).await;
}

/// Invoices and credit notes by number, without the fields that depend on arrival order.
fn bills(dir: &Path) -> BTreeMap<u64, Bill> {
    let page = open_reader(&dir.join("books")).unwrap().office_all("bill:uk:", 100_000).unwrap();
    let bills = page.rows.into_iter().filter_map(|row| match row.record {
        OfficeRecord::Bill(bill) => Some((bill.number, bill)),
        _ => None,
    });
    bills.collect()
}

/// Balances of all accounts. Unlike the chain's hash, they don't depend on arrival order. Turnover is left out, because a cost that arrives after its
/// goods is corrected by an extra entry.
fn balances(finance: &Finance) -> serde_json::Value {
    let mut balances = finance.json(&["trial-balance"])["balances"].take();
    for account in balances.as_array_mut().unwrap() {
        for turnover in ["debit_minor", "credit_minor"] {
            account.as_object_mut().unwrap().remove(turnover);
        }
    }
    balances
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_the_second_place_feeds_fill_in_and_no_number_comes_twice() {
    let steps = history(8 * ROUND);
    let dir = tempfile::tempdir().unwrap();
    let network = Network::of(&steps).await;
    configure(dir.path(), &network.coordinator, "");
    let mut finance = Finance::start(dir.path(), &kept_address());
    let address = finance.address.clone();
    network.push_to(&address);
    // The backup has some invoices, and lacks others.
    let mut rest = steps.iter();
    while bills(dir.path()).is_empty() {
        let step = rest.next().expect("invoices are written");
        network.take(&address, step).await;
    }
    let backup = dir.path().join("old.backup");
    let (code, text) = finance.run(&["backup", backup.to_str().unwrap()]);
    assert_eq!(code, Some(0), "{text}");
    for step in rest {
        network.take(&address, step).await;
    }
    let before = balances(&finance);
    finance.kill();
    let given_out = bills(dir.path());
    let in_series = |number: &u64| number % CREDIT_NOTES_AFTER;
    let last = given_out.keys().map(in_series).max().unwrap();
    std::fs::remove_dir_all(dir.path().join("books")).unwrap();

    let config = dir.path().join("finance.toml");
    let asked = ["restore", "--config", config.to_str().unwrap(), "--file", backup.to_str().unwrap()];
    let (code, text) = offline(&asked);
    assert_eq!(code, Some(1), "{text}");
    assert!(text.contains("--last-invoice uk=NUMBER"), "{text}");
    let restored = restore(dir.path(), Some(&backup), &["--last-invoice", &format!("uk={last}")]);
    assert_eq!((&restored["complete"], &restored["last_invoices"]["uk"]), (&false.into(), &last.into()), "{restored}");

    let finance = Finance::start(dir.path(), &address);
    // People hand in again what they had handed in.
    for step in steps.iter().filter(|step| !matches!(step, Step::Fact(_))) {
        insist(&address, step).await;
    }
    network.settled(&finance).await;
    let after = balances(&finance);
    drop(finance);
    network.end();
    assert_eq!(after, before);
    let written = bills(dir.path());
    let (kept, new): (Vec<_>, Vec<_>) = written.iter().partition(|(number, _)| in_series(number) <= last);
    assert!(!kept.is_empty() && !new.is_empty(), "{} and {} invoices", kept.len(), new.len());
    for (number, bill) in kept {
        assert_eq!(given_out.get(number), Some(bill));
    }
    assert_eq!(written.len(), given_out.len(), "every parcel has its invoice");
}
