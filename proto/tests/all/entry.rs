//! The hash chain of feed entries.

use bytes::Bytes;
use stockmesh_proto::entry::{ChainError, Head};
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_types::FeedId;

fn feed() -> FeedId {
    FeedId { participant: "node/dc-1".into(), destination: String::new(), epoch: 1 }
}

fn body(time_ms: i64) -> EntryBody {
    EntryBody { time_ms, ..EntryBody::default() }
}

#[test]
fn a_reader_follows_a_writer_and_passes_over_repeats() {
    let (mut writer, mut reader) = (Head::START, Head::START);
    let first = writer.append(&feed(), &body(1));
    let second = writer.append(&feed(), &body(2));
    assert_eq!(reader.accept(&feed(), &first).unwrap(), Some(body(1)));
    assert_eq!(reader.accept(&feed(), &first).unwrap(), None);
    assert_eq!(reader.accept(&feed(), &second).unwrap(), Some(body(2)));
    assert_eq!(reader.accept(&feed(), &first).unwrap(), None);
    assert_eq!(reader, writer);
    assert_eq!(Head::from_wire(&reader.to_wire()), Some(reader));
}

#[test]
fn gaps_forks_and_damage_are_told_apart_and_move_nothing() {
    let mut writer = Head::START;
    let first = writer.append(&feed(), &body(1));
    let second = writer.append(&feed(), &body(2));
    let mut reader = Head::START;
    assert!(matches!(reader.accept(&feed(), &second), Err(ChainError::Gap { expected: 1, got: 2, .. })));
    let other_feed = FeedId { epoch: 2, ..feed() };
    assert!(matches!(reader.accept(&other_feed, &first), Err(ChainError::Forked { seq: 1, .. })));
    reader.accept(&feed(), &first).unwrap();
    let mut start = Head::START;
    let fork = start.append(&feed(), &body(9));
    assert!(matches!(reader.accept(&feed(), &fork), Err(ChainError::Forked { seq: 1, .. })));
    let mut flipped = second.clone();
    flipped.body = Bytes::from_static(b"\xff\xff");
    assert!(matches!(reader.accept(&feed(), &flipped), Err(ChainError::Forked { seq: 2, .. })));
    assert_eq!(reader.seq, 1);
}
