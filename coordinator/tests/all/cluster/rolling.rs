//! Tests rolling restarts under load, with the same program and with the program of another release. Every call that is retried with its id succeeds.
//!
//! The upgrade test needs the previous release's programs. `tests/support/released_programs.sh` builds them, and its header explains their use.
//! `STOCKMESH_ROUNDS`: how often all replicas are restarted.

use std::path::{Path, PathBuf};
use std::time::Instant;

use stockmesh_coordinator::serve::Stop;
use stockmesh_proto::FEATURE_LEVEL;
use stockmesh_proto::coordinator::v1::member_service_client::MemberServiceClient;
use stockmesh_proto::coordinator::v1::{RaiseFeatureLevelRequest, TransferLeadershipRequest};
use stockmesh_proto::raft::v1::raft_service_client::RaftServiceClient;
use stockmesh_proto::raft::v1::replica_service_client::ReplicaServiceClient;
use stockmesh_proto::raft::v1::{ExchangeRequest, SendRequest};
use stockmesh_service::status::reject_of;

use super::group::*;
use super::load::{Load, Placed, is_kept};
use super::processes::{Processes, number};

const STOCK: i64 = 10_000_000;
const ITEM: &str = "MUG-1";
const CLIENTS: usize = 4;

/// Stops each replica and starts it again, the leader last, with orders between.
async fn restart_all(processes: &mut Processes, load: &Load) {
    let leader = processes.leader().await;
    for at in (0..3).filter(|at| *at != leader).chain([leader]) {
        load.more(20).await;
        processes.stop(at).await;
        load.more(20).await;
        processes.spawn(at);
        // As an operator does: the next is stopped when this one is back.
        eventually("the replica to serve again", || processes.group.status(at)).await;
        processes.leader().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rolling_restart_under_load_fails_no_call() {
    let mut processes = Processes::start().await;
    stock(&processes.group, &[(ITEM, STOCK)]).await;
    let clients = (0..CLIENTS).map(|_| processes.group.client()).collect();
    let (load, began) = (Load::begin("ROLL", clients, ITEM), Instant::now());
    for _ in 0..number("STOCKMESH_ROUNDS", 1) {
        restart_all(&mut processes, &load).await;
    }
    let placed = load.end().await;
    println!(
        "rolling restart: {} orders acknowledged in {:?}, {} calls failed, the longest took {:?} with its repeats",
        placed.ids.len(),
        began.elapsed(),
        placed.failed.len(),
        placed.longest
    );
    assert_eq!(placed.failed, Vec::<String>::new());
    is_kept(&processes, STOCK, ITEM, &placed).await;
}

/// A group in which some replicas run the released program, and some the current program.
struct Mixed {
    processes: Processes,
    released: PathBuf,
    /// Orders acknowledged over all steps.
    placed: Placed,
    steps: usize,
}

impl Mixed {
    async fn start() -> Self {
        let folder = std::env::var_os("STOCKMESH_RELEASED").map(PathBuf::from);
        let folder =
            folder.expect("STOCKMESH_RELEASED names the folder that tests/support/released_programs.sh printed");
        let released = folder.join("stockmesh-coordinator");
        let mut processes = Processes::start_of(&released, None).await;
        // Each program opens snapshots of the other.
        processes.group.snapshot_every = 100;
        stock(&processes.group, &[(ITEM, STOCK)]).await;
        Self { processes, released, placed: Placed::default(), steps: 0 }
    }

    /// Restarts a replica with a program while orders flow, then checks that all replicas agree.
    async fn restart(&mut self, at: usize, program: &Path) {
        let load = self.load();
        load.more(50).await;
        self.processes.stop(at).await;
        self.processes.set_program(at, program);
        self.processes.spawn(at);
        eventually("the replica to serve again", || self.processes.group.status(at)).await;
        self.processes.leader().await;
        self.end(load).await;
    }

    async fn upgrade(&mut self, at: usize) {
        self.restart(at, Path::new(env!("CARGO_BIN_EXE_stockmesh-coordinator"))).await;
    }

    async fn downgrade(&mut self, at: usize) {
        let released = self.released.clone();
        self.restart(at, &released).await;
    }

    /// Makes a replica the leader while orders flow, then checks that all replicas agree.
    async fn lead(&mut self, at: usize) {
        let replica_id = at as u64 + 1;
        loop {
            let client = self.processes.group.client();
            eventually("the replica to lead", || async {
                let asked = client.call(|channel| async move {
                    let request = TransferLeadershipRequest { replica_id };
                    MemberServiceClient::new(channel).transfer_leadership(request).await
                });
                asked.await.ok()?;
                (self.processes.leader().await == at).then_some(())
            })
            .await;
            let began = self.processes.group.status(at).await.unwrap();
            let load = self.load();
            self.end(load).await;
            let ended = self.processes.group.status(at).await.unwrap();
            // A busy machine may have had an election between: then once more.
            if (ended.leader_id, ended.term) == (replica_id, began.term) {
                return;
            }
        }
    }

    fn load(&mut self) -> Load {
        self.steps += 1;
        let clients = (0..CLIENTS).map(|_| self.processes.group.client()).collect();
        Load::begin(&format!("UP{}", self.steps), clients, ITEM)
    }

    async fn end(&mut self, load: Load) {
        load.more(150).await;
        self.placed.add(load.end().await);
        self.processes.agree().await;
    }

    async fn level(&self) -> u32 {
        self.processes.group.status(0).await.unwrap().feature_level
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the programs of an earlier release: STOCKMESH_RELEASED"]
async fn a_rolling_upgrade_under_load_fails_no_call_and_keeps_states_alike() {
    let mut group = Mixed::start().await;
    let level = group.level().await;
    let leader = group.processes.leader().await;
    let (first, second) = ((leader + 1) % 3, (leader + 2) % 3);
    // An old leader with one new follower; a new leader with old followers; an old leader with new followers; all new.
    group.upgrade(first).await;
    group.lead(first).await;
    group.lead(leader).await;
    group.upgrade(second).await;
    group.upgrade(leader).await;
    // The way back, from each place, and forward again.
    group.lead(first).await;
    group.downgrade(second).await;
    group.downgrade(leader).await;
    group.downgrade(first).await;
    for at in [first, second, leader] {
        group.upgrade(at).await;
    }
    assert_eq!(group.level().await, level, "nobody raised it");

    let client = group.processes.group.client();
    let raised = client.call(|channel| async move {
        let request = RaiseFeatureLevelRequest { level: FEATURE_LEVEL };
        MemberServiceClient::new(channel).raise_feature_level(request).await
    });
    assert_eq!(raised.await.unwrap().level, FEATURE_LEVEL);
    let load = group.load();
    group.end(load).await;
    println!(
        "rolling upgrade from level {level} to {FEATURE_LEVEL} and back: {} orders acknowledged, {} calls failed, the longest took {:?}",
        group.placed.ids.len(),
        group.placed.failed.len(),
        group.placed.longest
    );
    assert_eq!(group.placed.failed, Vec::<String>::new());
    is_kept(&group.processes, STOCK, ITEM, &group.placed).await;
    if FEATURE_LEVEL > level {
        // A program that does not know the level must not go on with the log.
        let Mixed { mut processes, released, .. } = group;
        processes.stop(0).await;
        processes.set_program(0, &released);
        processes.spawn(0);
        let status = processes.ended(0).await;
        assert!(!status.success(), "an old program took over what it can't read: {}", processes.log(0));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_older_than_0_3_0_is_refused_until_its_upgrade() {
    let mut group = Group::start(10_000).await;
    group.leader().await;
    let identity = std::fs::read(group.data_dir(2).join("identity.json")).unwrap();
    let store = serde_json::from_slice::<serde_json::Value>(&identity).unwrap()["store"].as_str().unwrap().to_owned();
    let store_id = hex::decode(store).unwrap();
    group.stop(2, Stop::Gracefully).await;

    let refusal = "replica 3 runs a release older than 0.3.0: upgrade it";
    for (feature_level, expected) in [(5, Some(refusal)), (6, None)] {
        let (from_replica, store_id) = (3, store_id.clone());
        let batch =
            SendRequest { group: 1, incarnation: 1, from_replica, store_id: store_id.clone(), messages: Vec::new() };
        let exchange = ExchangeRequest {
            group: 1,
            incarnation: 1,
            from_replica,
            to_replica: 1,
            store_id,
            feature_level,
            hashes: Vec::new(),
        };
        eventually("the first replica to judge the third by its level", || async {
            ReplicaServiceClient::new(group.channel(0)).exchange(exchange.clone()).await.ok()?;
            let answers =
                RaftServiceClient::new(group.channel(0)).send(tokio_stream::once(batch.clone())).await.ok()?;
            let refused = answers.into_inner().message().await.err().and_then(|status| reject_of(&status));
            (refused.map(|reject| reject.message).as_deref() == expected).then_some(())
        })
        .await;
    }
    group.restart(2).await;
    group.agree().await;
    group.end().await;
}
