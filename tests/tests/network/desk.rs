//! Runs the services' command lines as people type them. Each verb is a separate process, whose answer is read as JSON.

use std::path::PathBuf;
use std::process::Stdio;

use serde_json::Value;
use stockmesh_service::certs::DevCa;
use stockmesh_sim::network::ServiceKind;
use stockmesh_types::{Principal, PrincipalKind, RoleGrant};
use tokio::process::Command;

use crate::world::World;

/// Result of a verb.
#[derive(Debug)]
pub struct Said {
    /// It exited with 0.
    pub done: bool,
    /// Its standard output, as JSON; null when there was none.
    pub answer: Value,
    /// Its standard error.
    pub complaint: String,
}

/// Command lines that reach the processes of a network.
#[derive(Clone)]
pub struct Desk {
    certificates: PathBuf,
    /// Name of the files of the caller's certificate.
    caller: String,
    coordinator: String,
    finance: String,
    office: String,
    nodes: Vec<(String, String)>,
}

impl Desk {
    pub fn of(world: &World) -> Self {
        let addresses = world.network.addresses();
        let of = |kind: ServiceKind| -> Vec<String> {
            let some = addresses.iter().filter(|(_, of, _, _)| *of == kind);
            some.map(|(_, _, address, _)| address.clone()).collect()
        };
        let nodes = addresses
            .iter()
            .flat_map(|(_, _, address, nodes)| nodes.iter().map(|node| (node.clone(), address.clone())))
            .collect();
        Self {
            certificates: world.network.dir().join("certificates"),
            caller: "simulator".to_owned(),
            coordinator: of(ServiceKind::Coordinator).join(","),
            finance: of(ServiceKind::Finance).join(","),
            office: of(ServiceKind::Desk).join(","),
            nodes,
        }
    }

    /// The same desk with another caller, who gets a certificate with these blank-separated roles.
    pub fn joined_by(&self, kind: PrincipalKind, id: &str, roles: &str) -> Self {
        let ca = DevCa::open(&self.certificates).expect("the network has a CA");
        let roles: Vec<_> = roles.split_whitespace().map(|role| RoleGrant::parse(role).expect(role)).collect();
        ca.issue_with_roles(id, &[Principal { kind, id: id.to_owned() }], &roles, &[], 1).expect("it is issued");
        Self { caller: id.to_owned(), ..self.clone() }
    }

    async fn run(&self, service: &str, address: &str, words: &[&str], node: Option<&str>) -> Said {
        let file = |name: &str| self.certificates.join(name);
        let mut command = Command::new(env!("CARGO_BIN_EXE_stockmesh-services"));
        command.args(["service", service]).args(words).args(["--output", "json", "--address", address]);
        if let Some(node) = node {
            command.args(["--node", node]);
        }
        command.arg("--tls-ca").arg(file("ca.pem"));
        command.arg("--tls-cert").arg(file(&format!("{}.pem", self.caller)));
        command.arg("--tls-key").arg(file(&format!("{}-key.pem", self.caller)));
        let output = command.stdin(Stdio::null()).kill_on_drop(true).output().await.expect("a verb runs");
        Said {
            done: output.status.success(),
            answer: serde_json::from_slice(&output.stdout).unwrap_or_default(),
            complaint: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }

    /// Runs a verb of `stockmesh-coordinator` that may fail.
    pub async fn try_coordinator(&self, words: &[&str]) -> Said {
        self.run("coordinator", &self.coordinator, words, None).await
    }

    /// Runs a verb of `stockmesh-coordinator` that must succeed.
    pub async fn coordinator(&self, words: &[&str]) -> Value {
        self.try_coordinator(words).await.expect(words)
    }

    /// Runs a verb of `stockmesh-node` that may fail.
    pub async fn try_node(&self, node: &str, words: &[&str]) -> Said {
        let address = self.nodes.iter().find(|(name, _)| name == node).expect("the network has the node");
        self.run("node", &address.1, words, Some(node)).await
    }

    /// Runs a verb of `stockmesh-node` that must succeed.
    pub async fn node(&self, node: &str, words: &[&str]) -> Value {
        self.try_node(node, words).await.expect(words)
    }

    /// Runs a verb of `stockmesh-desk` that may fail.
    pub async fn try_office(&self, words: &[&str]) -> Said {
        self.run("desk", &self.office, words, None).await
    }

    /// Runs a verb of `stockmesh-desk` that must succeed.
    pub async fn office(&self, words: &[&str]) -> Value {
        self.try_office(words).await.expect(words)
    }

    /// Runs a verb of `stockmesh-finance` that may fail.
    pub async fn try_finance(&self, words: &[&str]) -> Said {
        self.run("finance", &self.finance, words, None).await
    }

    /// Runs a verb of `stockmesh-finance` that must succeed.
    pub async fn finance(&self, words: &[&str]) -> Value {
        self.try_finance(words).await.expect(words)
    }
}

impl Said {
    fn expect(self, words: &[&str]) -> Value {
        assert!(self.done, "{words:?} failed: {}", self.complaint);
        self.answer
    }
}

/// The rows of a list, which some verbs put under a name.
pub fn rows<'a>(answer: &'a Value, name: &str) -> &'a [Value] {
    let list = if answer.is_array() { answer } else { &answer[name] };
    list.as_array().map_or(&[], Vec::as_slice)
}
