//! Tests operator commands during a fault, and in an idle group.

use std::process::Output;
use std::time::Duration;

use stockmesh_coordinator::serve::Stop;
use stockmesh_proto::coordinator::v1::TransferLeadershipRequest;
use stockmesh_proto::coordinator::v1::member_service_client::MemberServiceClient;
use tokio::net::TcpListener;
use tokio::process::Command;

use super::group::*;

/// Runs the program as a client of these replicas. The program must end within `seconds`.
pub(super) async fn verb(addresses: &[String], seconds: u64, words: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_stockmesh-coordinator"));
    command.args(["--insecure-dev", "--address", &addresses.join(",")]).args(words).kill_on_drop(true);
    let ended = tokio::time::timeout(Duration::from_secs(seconds), command.output()).await;
    ended.unwrap_or_else(|_| panic!("{words:?} did not end within {seconds} s")).unwrap()
}

pub(super) fn said(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_in_which_nothing_happens_after_an_election_is_backed_up() {
    let group = Group::start(10_000).await;
    stock(&group, &[("MUG-1", 10)]).await;
    let leader = group.leader().await;
    let heir = group.ids[(leader + 1) % 3];
    let asked = TransferLeadershipRequest { replica_id: heir };
    let led = MemberServiceClient::new(group.channel(leader)).transfer_leadership(asked).await.unwrap();
    assert_eq!(led.into_inner().replica_id, heir);

    let file = group.folder.path().join("group.backup");
    let name = file.to_str().unwrap();
    let taken = verb(&group.addresses, 60, &["cluster", "backup", name]).await;
    assert!(taken.status.success(), "{}", said(&taken));
    let checked = verb(&group.addresses, 60, &["cluster", "verify-backup", name]).await;
    assert!(checked.status.success(), "{}", said(&checked));
    group.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_is_frozen_keeps_nobody_from_the_status_of_the_others() {
    let mut group = Group::start(10_000).await;
    let leader = group.leader().await;
    // It takes connections, and never says a word.
    let frozen = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut addresses = vec![frozen.local_addr().unwrap().to_string()];
    addresses.extend(group.addresses.iter().cloned());
    let shown = verb(&addresses, 30, &["cluster", "status"]).await;
    let text = said(&shown);
    assert!(shown.status.success() && text.contains("no answer") && text.contains("leader"), "{text}");

    // Two of three are down: the one that is left says so, and the exit code as well.
    for at in (0..3).filter(|at| *at != leader) {
        group.stop(at, Stop::AtOnce).await;
    }
    eventually("the last one to step down", || async { (group.status(leader).await?.leader_id == 0).then_some(()) })
        .await;
    let shown = verb(&group.addresses, 30, &["cluster", "status"]).await;
    let text = said(&shown);
    assert!(shown.status.code() == Some(3) && text.contains("no leader") && text.contains("majority"), "{text}");
    group.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_order_whose_outcome_is_unknown_is_repeated_with_the_id_that_was_drawn() {
    let frozen = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let nobody = [frozen.local_addr().unwrap().to_string()];
    let place = ["--deadline", "1", "order", "place", "--line", "MUG-1=1@4.95"];
    let lost = verb(&nobody, 30, &place).await;
    let text = said(&lost);
    let told = text.split_once("the same command with --id ").unwrap_or_else(|| panic!("it names no id: {text}")).1;
    let id = told.split_whitespace().next().unwrap();

    let group = Group::start(10_000).await;
    stock(&group, &[("MUG-1", 10)]).await;
    for _ in 0..2 {
        let again = ["order", "place", "--line", "MUG-1=1@4.95", "--id", id];
        let placed = verb(&group.addresses, 30, &again).await;
        assert!(placed.status.success() && said(&placed).contains(id), "{}", said(&placed));
    }
    let leader = group.leader().await;
    assert_eq!(group.status(leader).await.unwrap().orders, 1);
    // A request that was given its id draws none.
    let given = ["--deadline", "1", "order", "place", "--line", "MUG-1=1@4.95", "--id", "O-1"];
    let text = said(&verb(&nobody, 30, &given).await);
    assert!(!text.contains("the same command"), "{text}");
    group.end().await;
}
