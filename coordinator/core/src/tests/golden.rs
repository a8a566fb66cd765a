//! Tests logs and snapshots of past formats: every later release reads them to the same state.
//!
//! `golden/format-N.log` holds log entries (index u64, length u32, bytes; big-endian) as a leader of that release wrote them.
//! `golden/format-N.snapshot` holds the chunks of the state half-way (name length u32, name, version u32, checksum, length u32, bytes).
//! `golden/format-N.digests` holds the state's digest half-way and at the end, in hexadecimal, and the half-way index. `golden/level-N.*` are the
//! same for commands whose outcome depends on the feature level, up to level N.
//!
//! The files are never written again. A change of `apply` that shows here must depend on logged input: the entry's feature level, or a
//! command of its own.

mod levels;

use std::path::PathBuf;

use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use prost::Message;
use stockmesh_proto::FEATURE_LEVEL;
use stockmesh_proto::raft::v1::LogEntry;

use super::audit::audit;
use super::network::{Network, step};
use crate::{SnapshotChunk, State};

fn path(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("src/tests/golden").join(name)
}

fn take<'a>(bytes: &mut &'a [u8], length: usize) -> &'a [u8] {
    let (head, tail) = bytes.split_at(length);
    *bytes = tail;
    head
}

fn number(bytes: &mut &[u8]) -> usize {
    u32::from_be_bytes(take(bytes, 4).try_into().unwrap()) as usize
}

fn read_log(name: &str) -> Vec<(u64, Vec<u8>)> {
    let file = std::fs::read(path(name)).unwrap();
    let mut bytes = file.as_slice();
    let mut log = Vec::new();
    while !bytes.is_empty() {
        let index = u64::from_be_bytes(take(&mut bytes, 8).try_into().unwrap());
        let length = number(&mut bytes);
        log.push((index, take(&mut bytes, length).to_vec()));
    }
    log
}

fn read_snapshot(name: &str) -> Vec<SnapshotChunk> {
    let file = std::fs::read(path(name)).unwrap();
    let mut bytes = file.as_slice();
    let mut chunks = Vec::new();
    while !bytes.is_empty() {
        let length = number(&mut bytes);
        let name = String::from_utf8(take(&mut bytes, length).to_vec()).unwrap();
        let version = u32::try_from(number(&mut bytes)).unwrap();
        let checksum = take(&mut bytes, 32).try_into().unwrap();
        let length = number(&mut bytes);
        chunks.push(SnapshotChunk { name, version, checksum, bytes: take(&mut bytes, length).to_vec().into() });
    }
    chunks
}

#[test]
fn what_format_1_wrote_is_read_to_the_same_state() {
    read_to_the_same_state("format-1");
}

/// With reservations.
#[test]
fn what_format_2_wrote_is_read_to_the_same_state() {
    let restored = read_to_the_same_state("format-2");
    assert!(restored.list_reservations(0, 1, 0, "").items.len() == 1);
}

fn read_to_the_same_state(format: &str) -> State {
    let log = read_log(&format!("{format}.log"));
    let digests = std::fs::read_to_string(path(&format!("{format}.digests"))).unwrap();
    let [half_digest, end_digest, half] = digests.split_whitespace().collect::<Vec<_>>()[..] else {
        panic!("three words")
    };
    let half: u64 = half.parse().unwrap();
    let mut state = State::new();
    for (index, entry) in &log {
        state.apply_logged(*index, entry).unwrap();
        if *index == half {
            assert_eq!(hex::encode(state.digest()), half_digest, "up to {half}");
            let requests = |chunk: &SnapshotChunk| chunk.name.starts_with("requests/");
            assert_eq!(
                state.snapshot().chunks().filter(requests).collect::<Vec<_>>(),
                read_snapshot(&format!("{format}.snapshot")).into_iter().filter(requests).collect::<Vec<_>>(),
                "a replica of that release reads the snapshots of this one"
            );
        }
    }
    audit(&state);
    assert_eq!(hex::encode(state.digest()), end_digest);

    let mut restored = State::restore(read_snapshot(&format!("{format}.snapshot"))).unwrap();
    assert_eq!((restored.applied_index(), hex::encode(restored.digest())), (half, half_digest.to_owned()));
    for (index, entry) in log.iter().filter(|(index, _)| *index > half) {
        restored.apply(*index, &LogEntry::decode(entry.as_slice()).unwrap()).unwrap();
    }
    audit(&restored);
    assert_eq!(restored.digest(), state.digest());
    let bytes = |state: &State| state.snapshot().chunks().collect::<Vec<_>>();
    assert_eq!(bytes(&restored), bytes(&state), "from the snapshot as from the log");
    restored
}

/// The log of each level shows its changes: the same commands under every level up to it.
#[test]
fn every_feature_level_has_a_log_that_is_read_to_the_same_state() {
    for level in 2..=FEATURE_LEVEL {
        assert!(
            path(&format!("level-{level}.log")).exists(),
            "nothing holds groups of feature level {level} to what it does. Put what it changes into `levels`, and write its log: \
             STOCKMESH_GOLDEN_LEVEL={level} cargo test -p stockmesh-coordinator-core --lib write_a_level -- --ignored"
        );
        assert_eq!(read_to_the_same_state(&format!("level-{level}")).feature_level(), level);
    }
}

/// Writes the log of a feature level. A released level is never rewritten. To rewrite an unreleased level, remove its files first.
#[test]
#[ignore = "writes the golden files of a feature level"]
fn write_a_level() {
    let level = std::env::var("STOCKMESH_GOLDEN_LEVEL").expect("the feature level").parse().unwrap();
    let (world, half) = levels::log_of(level);
    write(&format!("level-{level}"), &world.log, half);
}

/// Writes the files of a new format; run by hand, once, by the release that begins it.
#[test]
#[ignore = "writes the golden files of a new format"]
fn write_a_new_format() {
    let format = std::env::var("STOCKMESH_GOLDEN_FORMAT").expect("the number of the new format");
    let mut runner = TestRunner::deterministic();
    let steps = proptest::collection::vec(step(), 260..261).new_tree(&mut runner).unwrap().current();
    let mut network = Network::new();
    steps.iter().for_each(|step| network.act(step));
    network.heal();
    let log = &network.world.log;
    write(&format!("format-{format}"), log, log[log.len() / 2].0);
}

/// Writes a log, with a snapshot of the state at an index of it.
fn write(name: &str, entries: &[(u64, LogEntry)], half: u64) {
    let log_path = path(&format!("{name}.log"));
    assert!(!log_path.exists(), "what was written is never written again");
    let (mut log, mut snapshot) = (Vec::new(), Vec::new());
    let mut state = State::new();
    let mut half_digest = String::new();
    for (index, entry) in entries {
        let bytes = entry.encode_to_vec();
        log.extend_from_slice(&index.to_be_bytes());
        log.extend_from_slice(&u32::try_from(bytes.len()).unwrap().to_be_bytes());
        log.extend_from_slice(&bytes);
        state.apply(*index, entry).unwrap();
        if *index == half {
            half_digest = hex::encode(state.digest());
            for chunk in state.snapshot().chunks() {
                snapshot.extend_from_slice(&u32::try_from(chunk.name.len()).unwrap().to_be_bytes());
                snapshot.extend_from_slice(chunk.name.as_bytes());
                snapshot.extend_from_slice(&chunk.version.to_be_bytes());
                snapshot.extend_from_slice(&chunk.checksum);
                snapshot.extend_from_slice(&u32::try_from(chunk.bytes.len()).unwrap().to_be_bytes());
                snapshot.extend_from_slice(&chunk.bytes);
            }
        }
    }
    let digests = format!("{half_digest}\n{}\n{half}\n", hex::encode(state.digest()));
    std::fs::write(log_path, log).unwrap();
    std::fs::write(path(&format!("{name}.snapshot")), snapshot).unwrap();
    std::fs::write(path(&format!("{name}.digests")), digests).unwrap();
}
