//! Tests leader failures with real processes: leaders are killed under load, and a paused leader resumes unaware of the pause.
//!
//! The long form: `STOCKMESH_KILLS=100 STOCKMESH_STOP_SECONDS=30 cargo test --release -p stockmesh-coordinator --test all
//! processes -- --nocapture --test-threads 1`. It prints how long it took until the next order was accepted.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use stockmesh_proto::coordinator::v1::PlaceOrderRequest;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_service::{Security, TlsFiles};

use super::group::*;
use super::ports;

/// Three replicas in processes of their own.
pub(crate) struct Processes {
    pub(crate) group: Group,
    children: Vec<Option<Child>>,
    /// The executable of each replica.
    programs: Vec<PathBuf>,
    site: Site,
    /// Further lines of their configuration.
    settings: String,
}

/// Where replicas run.
pub(crate) struct Site {
    /// `host:port` of each.
    pub(crate) addresses: Vec<String>,
    /// The network namespace of each replica; empty: the test's own namespace.
    pub(crate) namespaces: Vec<String>,
    /// Certificates of the replicas and of their clients. They are required beyond loopback.
    pub(crate) certificates: Option<(TlsFiles, Security)>,
}

impl Site {
    fn loopback() -> Self {
        let addresses = ports::free(3).unwrap().iter().map(|port| format!("127.0.0.1:{port}")).collect();
        Self { addresses, namespaces: vec![], certificates: None }
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        for child in self.children.iter_mut().flatten() {
            // It may have ended by itself.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

impl Processes {
    pub(crate) async fn start() -> Self {
        Self::start_of(Path::new(env!("CARGO_BIN_EXE_stockmesh-coordinator")), None).await
    }

    /// Starts the replicas with extra lines of configuration.
    pub(crate) async fn start_with(settings: &str) -> Self {
        let program = Path::new(env!("CARGO_BIN_EXE_stockmesh-coordinator"));
        Self::start_configured(program, None, Site::loopback(), settings).await
    }

    /// Starts the replicas from a given program, in folders that the caller prepared.
    pub(crate) async fn start_of(program: &Path, folder: Option<tempfile::TempDir>) -> Self {
        let site = Site::loopback();
        Self::start_at(program, folder, site).await
    }

    pub(crate) async fn start_at(program: &Path, folder: Option<tempfile::TempDir>, site: Site) -> Self {
        Self::start_configured(program, folder, site, "").await
    }

    async fn start_configured(program: &Path, folder: Option<tempfile::TempDir>, site: Site, settings: &str) -> Self {
        let asker = site.certificates.as_ref().map_or(Security::InsecureDev, |(_, asker)| asker.clone());
        let addresses = site.addresses.clone();
        let group = Group {
            folder: folder.unwrap_or_else(|| tempfile::tempdir().unwrap()),
            addresses,
            replicas: (0..3).map(|_| None).collect(),
            snapshot_every: 2_000,
            feed_retention_days: 30,
            desks: Vec::new(),
            approvals: stockmesh_service::access::approvals::ApprovalSettings::default(),
            ids: vec![1, 2, 3],
            joined: Vec::new(),
            security: asker.clone(),
            asker,
        };
        let (children, programs) = (vec![None, None, None], vec![program.to_owned(); 3]);
        let mut processes = Self { group, children, programs, site, settings: settings.to_owned() };
        (0..3).for_each(|at| processes.spawn(at));
        processes.leader().await;
        processes
    }

    pub(crate) fn spawn(&mut self, at: usize) {
        let Group { folder, addresses, snapshot_every, .. } = &self.group;
        let mut config = format!(
            "replica_id = {}\nlisten = \"{}\"\ndata_dir = \"{}\"\nfinance = [\"main\"]\nsnapshot_every_entries = {snapshot_every}\n{}",
            at + 1,
            addresses[at],
            self.group.data_dir(at).display(),
            self.settings
        );
        for (n, address) in addresses.iter().enumerate() {
            write!(config, "[[replicas]]\nid = {}\naddress = \"{address}\"\n", n + 1).unwrap();
        }
        let path = folder.path().join(format!("{at}.toml"));
        std::fs::write(&path, config).unwrap();
        let log = std::fs::File::options().create(true).append(true).open(folder.path().join(format!("{at}.log")));
        let program = &self.programs[at];
        let mut command = match self.site.namespaces.get(at) {
            None => Command::new(program),
            Some(namespace) => {
                let mut command = Command::new("ip");
                command.args(["netns", "exec", namespace]).arg(program);
                command
            }
        };
        match &self.site.certificates {
            None => command.arg("--insecure-dev"),
            Some((TlsFiles { ca, cert, key }, _)) => {
                for (name, file) in [("CA", ca), ("CERT", cert), ("KEY", key)] {
                    command.env(format!("STOCKMESH_TLS_{name}"), file.as_ref().unwrap());
                }
                &mut command
            }
        };
        let child = command.args(["serve", "--config"]).arg(path).stdout(Stdio::null()).stderr(log.unwrap()).spawn();
        self.children[at] = Some(child.unwrap());
    }

    pub(crate) fn kill(&mut self, at: usize) {
        let mut child = self.children[at].take().expect("it runs");
        child.kill().unwrap();
        child.wait().unwrap();
    }

    /// Stops a replica gracefully, and waits until it is gone.
    pub(crate) async fn stop(&mut self, at: usize) {
        self.signal(at, "-TERM");
        let status = self.ended(at).await;
        assert!(status.success(), "{status}: {}", self.log(at));
    }

    pub(crate) fn runs(&mut self, at: usize) -> bool {
        self.children[at].as_mut().is_some_and(|child| child.try_wait().unwrap().is_none())
    }

    /// Waits until a replica has ended by itself.
    pub(crate) async fn ended(&mut self, at: usize) -> ExitStatus {
        let end = Instant::now() + PATIENCE;
        loop {
            if let Some(status) = self.children[at].as_mut().expect("it runs").try_wait().unwrap() {
                self.children[at] = None;
                return status;
            }
            assert!(Instant::now() < end, "it does not end: {}", self.log(at));
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    pub(crate) fn log(&self, at: usize) -> String {
        std::fs::read_to_string(self.group.folder.path().join(format!("{at}.log"))).unwrap_or_default()
    }

    /// Sets the program for a replica's next start.
    pub(crate) fn set_program(&mut self, at: usize, program: &Path) {
        program.clone_into(&mut self.programs[at]);
    }

    /// A client of some of the replicas.
    pub(crate) fn client_of(&self, replicas: impl Iterator<Item = usize>) -> stockmesh_service::Cluster {
        let addresses = replicas.map(|at| self.group.addresses[at].clone()).collect();
        stockmesh_service::Cluster::new(stockmesh_service::Dialer::new(self.group.asker.clone()), addresses, PATIENCE)
    }

    pub(crate) fn signal(&self, at: usize, signal: &str) {
        let pid = self.children[at].as_ref().expect("it runs").id().to_string();
        assert!(Command::new("kill").args([signal, &pid]).status().unwrap().success());
    }

    /// A replica that both itself and a majority consider the leader.
    pub(crate) async fn leader(&self) -> usize {
        eventually("a leader", || async {
            let mut named = Vec::new();
            for at in 0..3 {
                if self.children[at].is_some() {
                    named.extend(self.group.status(at).await.map(|status| status.leader_id));
                }
            }
            let leader = *named.first()?;
            let agreed = named.iter().filter(|id| **id == leader).count() >= 2;
            let at = usize::try_from(leader).ok()?.checked_sub(1)?;
            (agreed && self.children[at].is_some()).then_some(at)
        })
        .await
    }

    pub(crate) async fn agree(&self) {
        eventually("all replicas to hold the same state", || async {
            let mut seen = Vec::new();
            for at in 0..3 {
                let status = self.group.status(at).await?;
                seen.push((status.applied_index, status.state_hash));
            }
            seen.windows(2).all(|two| two[0] == two[1]).then_some(())
        })
        .await;
    }
}

pub(crate) fn number(name: &str, default: u64) -> u64 {
    std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(default)
}

pub(crate) async fn place_by(client: &stockmesh_service::Cluster, id: &str, item: &str) -> Result<(), tonic::Status> {
    let order = order(id, item, 1);
    let placed = client.call(|channel| {
        let request = PlaceOrderRequest { order: Some(order.clone()), ..Default::default() };
        async move { OrderServiceClient::new(channel).place_order(request).await }
    });
    placed.await.map(|_| ())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn killed_leaders_are_replaced_and_nothing_acknowledged_is_lost() {
    const STOCK: i64 = 10_000_000;
    let mut processes = Processes::start().await;
    stock(&processes.group, &[("MUG-1", STOCK)]).await;
    let (acknowledged, stop) = (Arc::new(Mutex::new(Vec::new())), Arc::new(AtomicBool::new(false)));
    let load: Vec<_> = (0..4)
        .map(|task| {
            let (client, acknowledged, stop) = (processes.group.client(), acknowledged.clone(), stop.clone());
            tokio::spawn(async move {
                for n in 0.. {
                    if stop.load(Ordering::SeqCst) {
                        return;
                    }
                    let id = format!("K-{task}-{n}");
                    if place_by(&client, &id, "MUG-1").await.is_ok() {
                        acknowledged.lock().unwrap().push(id);
                    }
                }
            })
        })
        .collect();
    let mut until_next_ms = Vec::new();
    for round in 0..number("STOCKMESH_KILLS", 3) {
        let leader = processes.leader().await;
        let before = acknowledged.lock().unwrap().len();
        eventually("orders to flow", || async { (acknowledged.lock().unwrap().len() >= before + 20).then_some(()) })
            .await;
        processes.kill(leader);
        let killed = Instant::now();
        let id = format!("NEXT-{round}");
        let next = place_by(&processes.group.client(), &id, "MUG-1").await;
        next.unwrap_or_else(|status| panic!("no order was accepted after round {round}: {status}"));
        until_next_ms.push(killed.elapsed().as_millis());
        acknowledged.lock().unwrap().push(id);
        processes.spawn(leader);
    }
    stop.store(true, Ordering::SeqCst);
    for task in load {
        task.await.unwrap();
    }
    processes.leader().await;
    processes.agree().await;
    until_next_ms.sort_unstable();
    let at = |percent: usize| until_next_ms[(until_next_ms.len() - 1) * percent / 100];
    let acknowledged = acknowledged.lock().unwrap().clone();
    println!(
        "{} leaders killed, {} orders acknowledged; until the next was accepted: p50 {} ms, p99 {} ms, longest {} ms",
        until_next_ms.len(),
        acknowledged.len(),
        at(50),
        at(99),
        at(100)
    );
    for (n, id) in acknowledged.iter().enumerate().step_by(acknowledged.len() / 2_000 + 1) {
        assert_eq!(get(&processes.group, n % 3, id).await.lines[0].allocations.len(), 1, "{id}");
    }
    // Every unit that is not free is promised to exactly one order, and every order that was acknowledged is there.
    let status = processes.group.status(0).await.unwrap();
    assert!(
        status.orders >= acknowledged.len() as u64,
        "{} orders, {} acknowledged",
        status.orders,
        acknowledged.len()
    );
    let orders = i64::try_from(status.orders).unwrap();
    assert_eq!(available(&processes.group, 0, "MUG-1").await, STOCK - orders);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_was_stopped_serves_nothing_stale_when_it_goes_on() {
    let processes = Processes::start().await;
    stock(&processes.group, &[("MUG-1", 1_000)]).await;
    let leader = processes.leader().await;
    assert_eq!(available(&processes.group, leader, "MUG-1").await, 1_000);
    let reader = processes.group.channel(leader);
    processes.signal(leader, "-STOP");
    let stopped = Instant::now();
    let mut placed = 0;
    let others = processes.client_of((0..3).filter(|at| *at != leader));
    let long = Duration::from_secs(number("STOCKMESH_STOP_SECONDS", 2));
    while placed < 5 || stopped.elapsed() < long {
        place_by(&others, &format!("S{placed}"), "MUG-1").await.unwrap();
        placed += 1;
        tokio::time::sleep(long / 20).await;
    }
    // A read that waits at the stopped leader when it goes on, and others that come at once.
    let asking: Vec<_> = (0..20)
        .map(|_| {
            let (reader, key) = (reader.clone(), key("MUG-1"));
            tokio::spawn(async move { read(reader, key).await })
        })
        .collect();
    processes.signal(leader, "-CONT");
    let mut answered = 0;
    for asked in asking {
        // It may say that it can't tell; it must not say what was.
        if let Ok(free) = asked.await.unwrap() {
            assert_eq!(free, 1_000 - placed, "a stale read");
            answered += 1;
        }
    }
    println!("stopped for {:?}, {placed} orders placed meanwhile, {answered} reads answered", stopped.elapsed());
    assert_eq!(available(&processes.group, leader, "MUG-1").await, 1_000 - placed);
}

pub(crate) async fn read(
    channel: tonic::transport::Channel,
    key: stockmesh_proto::common::v1::StockKey,
) -> Result<i64, tonic::Status> {
    use stockmesh_proto::coordinator::v1::availability_service_client::AvailabilityServiceClient;
    use stockmesh_proto::coordinator::v1::{GetAvailabilityRequest, ReadConsistency};
    let request = GetAvailabilityRequest {
        stock_keys: vec![key],
        consistency: ReadConsistency::Linearizable.into(),
        channel: String::new(),
    };
    let answer = AvailabilityServiceClient::new(channel).get_availability(request).await?;
    Ok(answer.into_inner().availability[0].available_to_fulfill)
}
