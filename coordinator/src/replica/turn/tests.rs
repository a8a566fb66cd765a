//! Tests the messages of a replica that writes its log in the background.

use raft::storage::MemStorage;

use super::*;
use crate::replica::Settings;

fn from_leader(kind: MessageType) -> Message {
    let mut message = Message { from: 1, to: 2, term: 1, ..Message::default() };
    message.set_msg_type(kind);
    message
}

/// Runs all pending turns. Returns the kinds of the messages, and the number of the last write left to the log's thread.
fn work(replica: &mut Replica<MemStorage>, log: &MemStorage) -> (Vec<MessageType>, Option<u64>) {
    let (mut sent, mut behind) = (Vec::new(), None);
    while let Some(mut turn) = replica.turn() {
        while let Some(effect) = turn.next().unwrap() {
            match effect {
                Effect::Send(messages) => sent.extend(messages.iter().map(Message::get_msg_type)),
                Effect::Persist { entries, hard_state, .. } => {
                    log.wl().append(&entries).unwrap();
                    hard_state.into_iter().for_each(|state| log.wl().set_hardstate(state));
                }
                Effect::Append { number, entries, .. } => {
                    log.wl().append(&entries).unwrap();
                    behind = Some(number);
                }
                Effect::PersistCommit(_) | Effect::Apply(_) => {}
                other => panic!("{other:?}"),
            }
        }
    }
    (sent, behind)
}

#[test]
fn a_follower_answers_heartbeats_while_its_log_is_written_and_acknowledges_entries_after_that() {
    let log = MemStorage::new_with_conf_state((vec![1, 2, 3], vec![]));
    let settings = Settings { writes_behind: true, ..Settings::new(2, 1, 0, 0) };
    let mut replica = Replica::new(&settings, log.clone()).unwrap();
    [1, 3].into_iter().for_each(|peer| replica.met_settled(peer));
    let mut hear = |message: Message, written: Option<u64>| {
        replica.step(message).unwrap();
        written.into_iter().for_each(|number| replica.written(number));
        work(&mut replica, &log)
    };

    let heartbeat = || from_leader(MessageType::MsgHeartbeat);
    // The new term is written first, and not behind.
    assert_eq!(hear(heartbeat(), None), (vec![MessageType::MsgHeartbeatResponse], None));
    let mut append = from_leader(MessageType::MsgAppend);
    append.set_entries(vec![Entry { index: 1, term: 1, ..Entry::default() }].into());
    let (sent, number) = hear(append, None);
    assert!(sent.is_empty() && number.is_some(), "{sent:?}, {number:?}");
    assert_eq!(hear(heartbeat(), None), (vec![MessageType::MsgHeartbeatResponse], None));
    assert_eq!(hear(from_leader(MessageType::MsgTimeoutNow), None), (vec![], None), "no election before the write");
    let (sent, _) = hear(heartbeat(), number);
    assert_eq!(sent, [MessageType::MsgAppendResponse, MessageType::MsgHeartbeatResponse]);
    let (sent, _) = hear(from_leader(MessageType::MsgTimeoutNow), None);
    assert_eq!(sent, [MessageType::MsgRequestVote; 2]);
}

/// A message to the leader of term 2.
fn from(peer: u64, kind: MessageType, index: u64) -> Message {
    let mut message = Message { from: peer, to: 2, term: 2, index, ..Message::default() };
    message.set_msg_type(kind);
    message
}

/// Replica 2, just elected in term 2.
fn elected(log: &MemStorage) -> Replica<MemStorage> {
    let settings = Settings { writes_behind: true, ..Settings::new(2, 1, 0, 0) };
    let mut replica = Replica::new(&settings, log.clone()).unwrap();
    [1, 3].into_iter().for_each(|peer| replica.met_settled(peer));
    replica.step(from_leader(MessageType::MsgHeartbeat)).unwrap();
    work(&mut replica, log);
    replica.step(from_leader(MessageType::MsgTimeoutNow)).unwrap();
    work(&mut replica, log);
    replica.step(from(1, MessageType::MsgRequestVoteResponse, 0)).unwrap();
    replica
}

/// The followers have all the leader's entries and answer its heartbeats. The leader can apply none of the entries.
#[test]
fn a_leader_whose_disk_hangs_hands_over() {
    let log = MemStorage::new_with_conf_state((vec![1, 2, 3], vec![]));
    let mut replica = elected(&log);
    let (_, behind) = work(&mut replica, &log);
    assert!(replica.leads() && behind.is_some());
    [1, 3].into_iter().for_each(|peer| replica.step(from(peer, MessageType::MsgAppendResponse, 1)).unwrap());
    let mut sent = Vec::new();
    for _ in 0..10 * replica.election_ticks {
        replica.tick();
        sent.extend(work(&mut replica, &log).0);
        [1, 3].into_iter().for_each(|peer| replica.step(from(peer, MessageType::MsgHeartbeatResponse, 0)).unwrap());
    }
    assert!(sent.contains(&MessageType::MsgTimeoutNow), "{sent:?}");
}

#[test]
fn a_leader_sends_its_commit_index_alone_only_when_all_entries_are_committed() {
    let log = MemStorage::new_with_conf_state((vec![1, 2, 3], vec![]));
    let mut replica = elected(&log);
    let acknowledge = |replica: &mut Replica<MemStorage>, index: u64| {
        let (_, behind) = work(replica, &log);
        behind.into_iter().for_each(|number| replica.written(number));
        [1, 3].into_iter().for_each(|peer| replica.step(from(peer, MessageType::MsgAppendResponse, index)).unwrap());
        (work(replica, &log).0, replica.status().commit_index)
    };
    acknowledge(&mut replica, 1);
    replica.propose(vec![1]).unwrap();
    replica.propose(vec![2]).unwrap();
    assert_eq!(acknowledge(&mut replica, 2), (vec![], 2));
    assert_eq!(acknowledge(&mut replica, 3), (vec![MessageType::MsgAppend; 2], 3));
    assert_eq!(acknowledge(&mut replica, 3), (vec![], 3), "only once");
    replica.propose(vec![3]).unwrap();
    replica.set_entry_follows(true);
    assert_eq!(acknowledge(&mut replica, 4), (vec![], 4), "the next entry carries it");
    replica.set_entry_follows(false);
    assert_eq!(work(&mut replica, &log).0, [MessageType::MsgAppend; 2], "that entry was refused");
}
