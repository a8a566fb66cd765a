//! Tests that erased words leave the state and its snapshots, and that all else stays.

use stockmesh_proto::common::v1::RefundLimit;
use stockmesh_proto::raft::v1 as log;
use stockmesh_proto::raft::v1::command::Kind;

use super::audit::audit;
use super::refunds::sold;
use crate::{Answer, State, required_feature_level};

fn has_erin(state: &State) -> bool {
    let chunks: Vec<_> = state.snapshot().chunks().collect();
    chunks.iter().any(|chunk| String::from_utf8_lossy(&chunk.bytes).contains("Erin"))
}

#[test]
fn erased_notes_are_in_no_snapshot() {
    let mut world = sold(2);
    for (id, note) in [("gone", "Erin has it"), ("kept", "too late")] {
        let refund = log::RequestRefund {
            refund_id: id.into(),
            order_id: "o".into(),
            line: 1,
            quantity: 1,
            limit: Some(RefundLimit { minor: 100, ..Default::default() }),
            ..Default::default()
        };
        world.write(Kind::RequestRefund(refund)).unwrap();
        let reject = log::DecideRefund { refund_id: id.into(), reject: true, note: note.into(), limit: None };
        world.write(Kind::DecideRefund(reject)).unwrap();
    }
    let silent = vec![log::SilentNode { node: "n0".into(), units: 5 }];
    world.run(Kind::NoteSilence(log::NoteSilence { silent, back: Vec::new(), minutes: 10 })).unwrap();
    let raised = world.state.exception(1).unwrap();
    let resolve = log::ResolveException { exception_number: 1, resolution: "rang Erin".into() };
    world.write(Kind::ResolveException(resolve)).unwrap();
    let reopen = log::ReopenException { exception_number: 1, reason: "Erin rang".into() };
    world.write(Kind::ReopenException(reopen)).unwrap();
    assert!(has_erin(&world.state));

    let refund_ids = vec!["gone".to_owned(), "unknown".to_owned()];
    let erase = Kind::EraseNotes(log::EraseNotes { exception_numbers: vec![1, 2, 99], refund_ids, holds: Vec::new() });
    assert_eq!(required_feature_level(&erase), 7);
    assert_eq!(world.write(erase.clone()), Ok(Answer::NotesErased { erased: 3 }));
    assert_eq!(world.write(erase), Ok(Answer::NotesErased { erased: 0 }));
    assert!(!has_erin(&world.state));
    assert_eq!(world.state.pending_refund("kept").unwrap().note, "too late");
    assert_ne!(world.state.exception(1).unwrap().resolved_time_ms, 0);
    let open = world.state.exception(2).unwrap();
    assert_eq!((open.description, open.resolved_time_ms), (raised.description, 0));
    audit(&world.state);
}
