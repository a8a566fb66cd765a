//! Tests every reject of the core in one table: command, state, expected reason. If several reasons apply, the case shows which takes precedence.
//!
//! The table is complete: the test fails if a reason appears in the core's sources but not here.

mod goods;
mod money;
mod readings;
mod scene;
mod work;

use std::collections::BTreeSet;
use std::path::Path;

use stockmesh_node_core::command::{Command, Work};
use stockmesh_node_core::outbound::Rules;
use stockmesh_node_core::recovery::Audit;
use stockmesh_node_core::{Change, Meta, RequestStamp, Standing};
use stockmesh_types::{Principal, PrincipalKind, Reason, Reject};

use crate::common::*;

/// Step of a case.
enum Do {
    /// Somebody asks.
    Ask(Command),
    /// Sends the command this many minutes later.
    Later(i64, Command),
    /// Sends the command as the named person.
    By(&'static str, Command),
    /// Sends the command with this standing.
    With(Standing, Command),
    /// Sends the command under these rules.
    Ruled(Rules, Command),
    /// Sends the command after this setup.
    After(fn(&mut TestNode), Command),
    /// Sends the command during a recovery's audit.
    InAudit(Command),
    /// Sends the command with this request stamp.
    Request(RequestStamp, Command),
    /// The coordinator sends the fact, in this incarnation.
    Hear(u32, Work),
    /// Parses a value of a request or a fact, or reads a page.
    Read(fn(&TestNode) -> Result<(), Reject>),
}

type Case = (&'static str, Do, Reason);

fn ask(command: Command) -> Do {
    Do::Ask(command)
}

fn outcome(node: &mut TestNode, what: Do) -> Option<Reason> {
    let refused = match what {
        Do::Ask(command) => node.ask(command).err(),
        Do::Later(minutes, command) => {
            node.now += minutes * 60_000;
            node.ask(command).err()
        }
        Do::By(name, command) => {
            node.principal = Principal { kind: PrincipalKind::User, id: name.into() };
            node.ask(command).err()
        }
        Do::With(standing, command) => {
            node.standing = standing;
            node.ask(command).err()
        }
        Do::Ruled(rules, command) => {
            node.state.set_rules(rules);
            node.ask(command).err()
        }
        Do::After(prepare, command) => {
            prepare(node);
            node.ask(command).err()
        }
        Do::InAudit(command) => {
            let audit = Some(Audit { begun: true, ..Audit::default() });
            node.state.absorb(Change::Meta(Meta { audit, ..node.state.meta() }));
            node.ask(command).err()
        }
        Do::Request(stamp, command) => node.handle(Some(stamp), command).err(),
        Do::Hear(incarnation, work) => {
            let incarnation = stockmesh_types::Incarnation(incarnation);
            let fact = stockmesh_node_core::command::CoordinatorFact { incarnation, work };
            node.handle(None, Command::FollowCoordinator(fact)).err()
        }
        Do::Read(read) => read(node).err(),
    };
    refused.map(|reject| reject.reason)
}

fn table() -> Vec<Case> {
    [goods::cases(), work::cases(), money::cases(), readings::cases()].into_iter().flatten().collect()
}

#[test]
fn which_reject_wins() {
    let scene = scene::everything();
    let mut wrong = Vec::new();
    for (says, what, expected) in table() {
        let mut node = scene.copy();
        let got = outcome(&mut node, what);
        let flaw = node.state.flaw();
        if got != Some(expected) || flaw.is_some() {
            wrong.push(format!("{says}: {got:?} instead of {expected:?}, {flaw:?}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_reason_of_the_core_is_in_the_table() {
    let told: BTreeSet<Reason> = table().iter().map(|(_, _, reason)| *reason).collect();
    let mut used = BTreeSet::new();
    sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), &mut |text| used.extend(reasons(text)));
    assert!(used.len() > 60, "the sources were read: {used:?}");
    let missing: Vec<&Reason> = used.difference(&told).collect();
    assert!(missing.is_empty(), "reasons of the core that no case of the table shows: {missing:?}");
}

fn sources(folder: &Path, each: &mut dyn FnMut(&str)) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            sources(&path, each);
        } else {
            each(&std::fs::read_to_string(path).unwrap());
        }
    }
}

/// Reasons that a file's code names, excluding its tests and comments.
fn reasons(text: &str) -> BTreeSet<Reason> {
    let code = text.split("#[cfg(test)]").next().unwrap_or_default();
    let mut found = BTreeSet::new();
    for line in code.lines().filter(|line| !line.trim_start().starts_with("//")) {
        for (at, _) in line.match_indices("Reason::") {
            // MoveReason and its like are other things.
            let own = !line[..at].ends_with(|before: char| before.is_ascii_alphanumeric());
            let name = line[at + "Reason::".len()..].split(|c: char| !c.is_ascii_alphanumeric()).next();
            let named = Reason::ALL.iter().find(|reason| Some(format!("{reason:?}").as_str()) == name);
            found.extend(named.filter(|_| own));
        }
    }
    found
}
