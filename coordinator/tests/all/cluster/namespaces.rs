//! Tests a network partition that leaves the leader in the minority. The majority keeps working, the old leader gives no stale answer, and the group
//! reunites afterwards.
//!
//! Each replica has its own network namespace on one bridge, so that the kernel cuts their links, open connections included. The test's own link to
//! each replica stays up. Needs root; without root the test reports that it did nothing.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use stockmesh_service::Security;
use stockmesh_service::certs::DevCa;
use stockmesh_types::{Principal, PrincipalKind};

use super::group::*;
use super::load::{Load, is_kept};
use super::processes::{Processes, Site, number, read};

const STOCK: i64 = 10_000_000;
const ITEM: &str = "MUG-1";

fn ip(args: &str) -> Result<(), String> {
    let output = Command::new("ip").args(args.split(' ')).output().map_err(|error| error.to_string())?;
    let told = || format!("ip {args}: {}", String::from_utf8_lossy(&output.stderr));
    if output.status.success() { Ok(()) } else { Err(told()) }
}

/// Three namespaces on a bridge, removed on drop.
struct Namespaces {
    bridge: String,
    names: Vec<String>,
}

impl Namespaces {
    fn new() -> Result<Self, String> {
        // Names and addresses of this process: several tests may run at a time.
        let process = std::process::id();
        let names = (1..=3).map(|n| format!("sm{process}-{n}")).collect();
        let namespaces = Self { bridge: format!("smb{process}"), names };
        namespaces.set_up()?;
        Ok(namespaces)
    }

    fn address(n: usize) -> String {
        let process = std::process::id();
        format!("10.{}.{}.{n}", 100 + process % 100, process / 100 % 250)
    }

    fn set_up(&self) -> Result<(), String> {
        let bridge = &self.bridge;
        ip(&format!("link add {bridge} type bridge"))?;
        ip(&format!("addr add {}/24 dev {bridge}", Self::address(254)))?;
        ip(&format!("link set {bridge} up"))?;
        for (n, name) in (1..).zip(&self.names) {
            let (outside, inside) = (format!("{bridge}-{n}"), format!("sv{n}"));
            ip(&format!("netns add {name}"))?;
            ip(&format!("link add {outside} type veth peer name {inside} netns {name}"))?;
            ip(&format!("link set {outside} master {bridge} up"))?;
            ip(&format!("-n {name} addr add {}/24 dev {inside}", Self::address(n)))?;
            ip(&format!("-n {name} link set {inside} up"))?;
            ip(&format!("-n {name} link set lo up"))?;
        }
        Ok(())
    }

    /// Places replicas in the namespaces, with certificates, which are required beyond loopback.
    fn site(&self, folder: &Path) -> Site {
        let hosts: Vec<String> = (1..=3).map(Self::address).collect();
        let ca = DevCa::init(&folder.join("ca")).unwrap();
        let issue = |name: &str, principals: &[(PrincipalKind, &str)]| {
            let principal = |(kind, id): &(PrincipalKind, &str)| Principal { kind: *kind, id: (*id).to_owned() };
            ca.issue(name, &principals.iter().map(principal).collect::<Vec<_>>(), &hosts).unwrap();
            ca.files_of(name)
        };
        let replicas = issue("replicas", &[(PrincipalKind::Coordinator, "1")]);
        let asker = issue("asker", &[(PrincipalKind::User, "alice"), (PrincipalKind::Node, "dc-1")]);
        let asker = Security::load(&asker, false).unwrap();
        let addresses = hosts.iter().map(|host| format!("{host}:7101")).collect();
        Site { addresses, namespaces: self.names.clone(), certificates: Some((replicas, asker)) }
    }

    /// Cuts or restores the link between two replicas.
    fn set_cut(&self, one: usize, other: usize, cut: bool) {
        let verb = if cut { "add" } else { "del" };
        for (from, to) in [(one, other), (other, one)] {
            ip(&format!("-n {} route {verb} blackhole {}/32", self.names[from], Self::address(to + 1))).unwrap();
        }
    }
}

impl Drop for Namespaces {
    fn drop(&mut self) {
        // Names that were not made can't be removed; the rest goes with its namespace.
        for name in &self.names {
            let _ = ip(&format!("netns del {name}"));
        }
        let _ = ip(&format!("link del {}", self.bridge));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_cut_off_in_the_minority_tells_nothing_stale_and_the_majority_goes_on() {
    let namespaces = match Namespaces::new() {
        Ok(namespaces) => namespaces,
        Err(why) => {
            println!("left out: network namespaces need root and iproute2 ({why})");
            return;
        }
    };
    let folder = tempfile::tempdir().unwrap();
    let program = Path::new(env!("CARGO_BIN_EXE_stockmesh-coordinator"));
    let processes = Processes::start_at(program, None, namespaces.site(folder.path())).await;
    stock(&processes.group, &[(ITEM, STOCK)]).await;
    let mut until_next_ms = Vec::new();
    for round in 0..number("STOCKMESH_CUTS", 1) {
        let leader = processes.leader().await;
        let others = || (0..3).filter(move |at| *at != leader);
        assert_eq!(read(processes.group.channel(leader), key(ITEM)).await.ok(), free(&processes).await);
        for other in others() {
            namespaces.set_cut(leader, other, true);
        }
        let cut = Instant::now();
        // A reader at the cut-off leader gets an error, or a number that was true while it asked.
        let reader = processes.group.channel(leader);
        let load = Load::begin(&format!("CUT{round}"), vec![processes.client_of(others())], ITEM);
        load.more(1).await;
        until_next_ms.push(cut.elapsed().as_millis());
        load.more(50).await;
        let before = free(&processes).await;
        let mut told = 0;
        for _ in 0..10 {
            let asked = tokio::time::timeout(Duration::from_secs(3), read(reader.clone(), key(ITEM)));
            if let Ok(Ok(units)) = asked.await {
                assert!(
                    Some(units) <= before,
                    "a stale read: {units} at the minority, {before:?} before at the majority"
                );
                told += 1;
            }
        }
        let own = place_at(processes.group.channel(leader), order(&format!("MINORITY-{round}"), ITEM, 1));
        if let Ok(Ok(_)) = tokio::time::timeout(Duration::from_secs(5), own).await {
            panic!("the minority accepted an order");
        }
        for other in others() {
            namespaces.set_cut(leader, other, false);
        }
        let healed = Instant::now();
        load.more(20).await;
        let placed = load.end().await;
        assert_eq!(placed.failed, Vec::<String>::new());
        processes.agree().await;
        let healed = healed.elapsed();
        is_kept(&processes, STOCK, ITEM, &placed).await;
        println!(
            "leader cut off: {} ms until the next order, {} placed, {told} reads answered by the minority, {:?} to heal",
            until_next_ms.last().unwrap_or(&0),
            placed.ids.len(),
            healed
        );
    }
}

/// Units that can be promised, according to any replica that can answer.
async fn free(processes: &Processes) -> Option<i64> {
    for at in 0..3 {
        let asked = tokio::time::timeout(Duration::from_secs(3), read(processes.group.channel(at), key(ITEM)));
        if let Ok(Ok(units)) = asked.await {
            return Some(units);
        }
    }
    None
}
