//! A test network whose data folders and programs the test chooses. It can run the saved data folders (*images*) and the programs of earlier releases
//! beside this build.
//!
//! All requests go through command lines, as people use them.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::process::{Output, Stdio};
use std::time::Duration;

use serde_json::Value;
use stockmesh_service::certs::DevCa;
use stockmesh_sim::network::ports;
use stockmesh_types::{Principal, PrincipalKind};
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::world::eventually;

/// Longest wait for a process to end after it was asked to.
const PATIENCE: Duration = Duration::from_secs(30);
/// Callers: the first for most things, the second where two people decide.
pub const PEOPLE: [&str; 2] = ["alice", "bob"];
/// Nodes, in processes of their own.
pub const NODES: [&str; 2] = ["dc-1", "store-1"];
pub const FINANCE: &str = "finance";

/// Where programs come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Programs {
    /// This build.
    OfToday,
    /// A folder with `stockmesh-coordinator`, `stockmesh-node` and `stockmesh-finance`.
    In(PathBuf),
}

impl Programs {
    fn command(&self, service: &str) -> Command {
        match self {
            Self::OfToday => {
                let mut command = Command::new(env!("CARGO_BIN_EXE_stockmesh-services"));
                command.args(["service", service]);
                command
            }
            Self::In(folder) => Command::new(folder.join(format!("stockmesh-{service}"))),
        }
    }
}

/// Name of a replica's process, config and folder.
pub fn replica(id: u64) -> String {
    format!("coordinator-{id}")
}

fn service_of(name: &str) -> &'static str {
    match name {
        FINANCE => "finance",
        _ if name.starts_with("coordinator") => "coordinator",
        _ => "node",
    }
}

/// Answer of a command line.
pub struct Said {
    /// Exit status.
    pub status: Option<i32>,
    /// Standard output.
    pub text: String,
    /// Standard error.
    pub complaint: String,
}

impl Said {
    fn of(output: &Output) -> Self {
        Self {
            status: output.status.code(),
            text: String::from_utf8_lossy(&output.stdout).into_owned(),
            complaint: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }

    pub fn done(&self) -> bool {
        self.status == Some(0)
    }

    /// Its output as JSON; null when it is none.
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_default()
    }
}

/// The network. Its processes end when it is dropped.
pub struct Site {
    folder: TempDir,
    /// Port of each process, by name.
    ports: BTreeMap<String, u16>,
    running: BTreeMap<String, Child>,
    /// Programs from which processes are started next.
    pub programs: Programs,
    /// Programs that run the client verbs.
    pub verbs: Programs,
}

impl Site {
    /// Writes configuration and certificates for `replicas` replicas, finance and [`NODES`]. Nothing runs yet.
    pub fn new(replicas: u64, programs: Programs) -> Self {
        let folder = tempfile::Builder::new().prefix("stockmesh-site-").tempdir().expect("a folder");
        let mut names: Vec<String> = (1..=replicas).map(replica).collect();
        names.extend([FINANCE, NODES[0], NODES[1]].map(str::to_owned));
        let ports = names.iter().cloned().zip(ports::free(names.len()).expect("free ports")).collect();
        let site = Self { folder, ports, running: BTreeMap::new(), verbs: programs.clone(), programs };
        site.issue_certificates();
        names.iter().for_each(|name| site.configure(name, ""));
        site
    }

    fn issue_certificates(&self) {
        let ca = DevCa::init(&self.path("certs")).expect("a CA");
        let issue = |name: &str, kind, id: &str| {
            ca.issue(name, &[Principal { kind, id: id.to_owned() }], &[]).expect("a certificate");
        };
        for name in self.ports.keys() {
            match service_of(name) {
                "coordinator" => issue(name, PrincipalKind::Coordinator, "1"),
                "finance" => issue(name, PrincipalKind::Finance, "main"),
                _ => issue(name, PrincipalKind::Node, name),
            }
        }
        PEOPLE.iter().for_each(|person| issue(person, PrincipalKind::User, person));
    }

    /// A file or folder of the network.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub fn address(&self, name: &str) -> String {
        format!("127.0.0.1:{}", self.ports[name])
    }

    fn replicas(&self) -> Vec<String> {
        self.ports.keys().filter(|name| service_of(name) == "coordinator").cloned().collect()
    }

    /// Writes the configuration of a process, with further settings before its tables.
    pub fn configure(&self, name: &str, settings: &str) {
        let quoted = |names: &[String]| {
            names.iter().map(|name| format!("\"{}\"", self.address(name))).collect::<Vec<_>>().join(", ")
        };
        let coordinator = quoted(&self.replicas());
        let data_dir = self.path(name);
        let mut text =
            format!("listen = \"{}\"\ndata_dir = \"{}\"\n{settings}\n", self.address(name), data_dir.display());
        let tables = match service_of(name) {
            "coordinator" => {
                let id = name.trim_start_matches("coordinator-");
                write!(text, "replica_id = {id}\nfinance = [\"main\"]\nreplicas = [").unwrap();
                for other in self.replicas() {
                    let id = other.trim_start_matches("coordinator-");
                    write!(text, "{{ id = {id}, address = \"{}\" }}, ", self.address(&other)).unwrap();
                }
                text.push_str("]\n");
                String::new()
            }
            "finance" => {
                writeln!(text, "coordinator = [{coordinator}]").unwrap();
                crate::images::file("accounting.toml")
            }
            _ => {
                writeln!(text, "coordinator = [{coordinator}]\nfinance = [\"{}\"]", self.address(FINANCE)).unwrap();
                let reserve = if name == NODES[1] { 5 } else { 0 };
                // All share this machine's clock: a node that lost its disk may open at once.
                format!(
                    "[[nodes]]\nid = \"{name}\"\nwalk_in_reserve = {reserve}\nrules = {{ devices_ahead_seconds = 1 }}\n"
                )
            }
        };
        text.push_str(&tables);
        text.push_str("[tls]\n");
        for (key, path) in
            [("ca", "ca.pem".to_owned()), ("cert", format!("{name}.pem")), ("key", format!("{name}-key.pem"))]
        {
            writeln!(text, "{key} = \"{}\"", self.path("certs").join(path).display()).unwrap();
        }
        std::fs::write(self.config(name), text).expect("a config file");
    }

    /// The configuration of a process.
    pub fn config(&self, name: &str) -> PathBuf {
        self.path(&format!("{name}.toml"))
    }

    /// Starts a process; it may not serve yet.
    pub fn spawn(&mut self, name: &str) {
        let log = self.path(&format!("{name}.log"));
        let log = std::fs::File::options().create(true).append(true).open(log).expect("a log");
        let mut command = self.programs.command(service_of(name));
        command.args(["serve", "--config"]).arg(self.config(name)).env("RUST_LOG", "info").env("NO_COLOR", "1");
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log).kill_on_drop(true);
        assert!(self.running.insert(name.to_owned(), command.spawn().expect("a process")).is_none(), "{name} runs");
    }

    /// Starts a process, and waits until it answers.
    pub async fn start(&mut self, name: &str) {
        self.spawn(name);
        let words: &[&str] = match service_of(name) {
            // Exits with 3 while nobody leads.
            "coordinator" => &["cluster", "status"],
            _ => &["status"],
        };
        eventually(&format!("{name} answers"), || async {
            let said = self.ask(name, words).await;
            if said.done() { Ok(()) } else { Err(format!("{}\n{}", said.complaint, self.log(name))) }
        })
        .await;
    }

    /// Ends a process as a supervisor does, and waits until it is gone.
    pub async fn stop(&mut self, name: &str) {
        let mut child = self.running.remove(name).expect("it runs");
        let id = i32::try_from(child.id().expect("it has not ended by itself")).expect("a process id");
        nix::sys::signal::kill(nix::unistd::Pid::from_raw(id), nix::sys::signal::Signal::SIGTERM).expect("a signal");
        let ended = tokio::time::timeout(PATIENCE, child.wait()).await.expect("it ends").expect("a status");
        assert!(ended.success(), "{name}: {ended}\n{}", self.log(name));
    }

    pub fn log(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(&format!("{name}.log"))).unwrap_or_default()
    }

    /// Lines at this level in the log of a process.
    pub fn lines(&self, name: &str, level: &str) -> Vec<String> {
        let log = self.log(name);
        let of_level = |line: &&str| line.split_whitespace().take(3).any(|word| word == level);
        log.lines().filter(of_level).map(str::to_owned).collect()
    }

    /// Runs a verb against a process as `person`. The verb may fail.
    pub async fn ask_as(&self, person: &str, name: &str, words: &[&str]) -> Said {
        let certs = self.path("certs");
        let mut command = self.verbs.command(service_of(name));
        let address = if name == "coordinator" {
            self.replicas().iter().map(|name| self.address(name)).collect::<Vec<_>>().join(",")
        } else {
            self.address(name)
        };
        command.args(words).args(["--output", "json", "--address", &address]);
        command.arg("--tls-ca").arg(certs.join("ca.pem"));
        command.arg("--tls-cert").arg(certs.join(format!("{person}.pem")));
        command.arg("--tls-key").arg(certs.join(format!("{person}-key.pem")));
        Said::of(&command.stdin(Stdio::null()).kill_on_drop(true).output().await.expect("a verb runs"))
    }

    pub async fn ask(&self, name: &str, words: &[&str]) -> Said {
        self.ask_as(PEOPLE[0], name, words).await
    }

    /// Runs a verb that must succeed.
    pub async fn tell_as(&self, person: &str, name: &str, words: &[&str]) -> Value {
        let said = self.ask_as(person, name, words).await;
        assert!(said.done(), "{name} {words:?} as {person}: {}", said.complaint);
        said.json()
    }

    pub async fn tell(&self, name: &str, words: &[&str]) -> Value {
        self.tell_as(PEOPLE[0], name, words).await
    }

    /// Runs a verb that works on files, and contacts no service.
    pub async fn offline(&self, service: &str, words: &[&str]) -> Said {
        let mut command = self.verbs.command(service);
        Said::of(&command.args(words).stdin(Stdio::null()).output().await.expect("a verb runs"))
    }

    /// Asks until the answer is as wanted.
    pub async fn until(&self, what: &str, name: &str, words: &[&str], wanted: impl Fn(&Value) -> bool) -> Value {
        eventually(what, || async {
            let said = self.ask(name, words).await;
            let answer = said.json();
            if said.done() && wanted(&answer) { Ok(answer) } else { Err(format!("{}{}", said.text, said.complaint)) }
        })
        .await
    }
}
