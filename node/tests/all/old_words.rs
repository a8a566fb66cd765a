//! Tests a store with plain words, as release 0.3.0 wrote them.

use std::path::Path;

use prost::Message as _;
use stockmesh_node::backup::folder::Folder;
use stockmesh_node::copies::recipients::Recipients;
use stockmesh_node::engine::handhelds::{RefusedStep, refused_steps};
use stockmesh_node::engine::verify_stopped;
use stockmesh_node::store::{Batch, Mark, SledStore, Store};
use stockmesh_node_core::command::*;
use stockmesh_node_core::site::Label;
use stockmesh_node_core::{Identity, Key};
use stockmesh_proto::feed::v1::{AdjustReason, FeedEntry};
use stockmesh_types::{LogTime, OrderId, Reason};

use crate::common::*;

const NAME: &str = "Zabriskie";

fn hold() -> Command {
    let (order_id, reason) = (OrderId::new("o-1").unwrap(), format!("Ms {NAME} moves house"));
    Command::HoldFulfillmentOrder(HoldFulfillmentOrder { order_id, reason })
}

/// Leaves words in the feed, a hold, a count, their answers and a refused step.
fn old_store(data: &Path) -> (Folder, SledStore, Mark) {
    let folder = Folder::new(data, &identity().node);
    let store = SledStore::open(&folder.store).unwrap();
    let (mut engine, mut coordinator) = (ready(&store, None), Coordinator::default());
    coordinator.range("A");
    engine.follow(LogTime(NOON), LogTime(NOON).date(), &coordinator.feed, &coordinator.entries).unwrap();
    engine.handle(&context(None), receipt("r-1", "A", 40)).unwrap();
    coordinator.open(1, "A", 3);
    engine.follow(LogTime(NOON), LogTime(NOON).date(), &coordinator.feed, &coordinator.entries[1..]).unwrap();
    let found = AdjustStock::plain(OrderId::new("a-1").unwrap(), key("A"), 1, AdjustReason::Found);
    let found = AdjustStock { reference: format!("left by Erin {NAME}"), ..found };
    let (stock_keys, reference) = (vec![key("A")], format!("{NAME} says one is missing"));
    let count = RequestCount { stock_keys, bins: Vec::new(), zone: Label::none(), blind: false, reference };
    for (n, command) in (1..).zip([hold(), Command::AdjustStock(found), Command::RequestCount(count)]) {
        engine.handle(&context(Some(stamp(n))), command).unwrap();
    }
    let form = format!("do=void&why={NAME}&of=S-1");
    let refused = RefusedStep { handheld: "h".into(), number: 1, form, ..RefusedStep::default() };
    engine.keep_refused(LogTime(NOON), &refused).unwrap();
    let written = group(&mut engine).unwrap();
    store.write(&written.batch).unwrap();
    store.sync().unwrap();
    (folder, store, written.mark)
}

fn has_name(path: &Path) -> bool {
    match std::fs::read_dir(path) {
        Ok(mut entries) => entries.any(|entry| has_name(&entry.unwrap().path())),
        Err(_) => String::from_utf8_lossy(&std::fs::read(path).unwrap()).contains(NAME),
    }
}

fn feed_of(store: &SledStore) -> Vec<FeedEntry> {
    let entries = contents(store).unwrap().into_iter().filter(|(key, _)| key.starts_with(b"f"));
    entries.map(|(_, value)| FeedEntry::decode(value.as_slice()).unwrap()).collect()
}

#[tokio::test]
async fn old_words_leave_every_file_and_the_feed_keeps_its_hashes() {
    let (dir, node) = (tempfile::tempdir().unwrap(), identity().node);
    let (folder, store, mark) = old_store(dir.path());
    let typed = feed_of(&store);
    assert!(has_name(dir.path()));
    let recipients = Recipients::open(&folder.recipients).unwrap();
    let store = recipients.move_old_words(&identity(), &folder, store).unwrap();
    assert!(!has_name(dir.path()));

    let mut engine = ready(&store, Some(mark));
    assert_eq!(verify_stopped(&engine).unwrap().findings, Vec::<String>::new());
    assert_eq!(refused_steps(&engine.archive())[0].1.form, "do=void&of=S-1");
    let repeat = engine.handle(&context(Some(stamp(1))), hold()).unwrap_err();
    assert_eq!((repeat.reason, engine.head()), (Reason::RequestExpired, mark.head), "a repeat has no effect");

    let sealed = feed_of(&store);
    assert_eq!(recipients.as_typed(node.clone(), sealed.clone()).await.unwrap(), typed, "for a reader that lacks them");
    let without_words = Recipients::open(&dir.path().join("other")).unwrap();
    assert_ne!(sealed, typed);
    assert_eq!(without_words.as_typed(node, sealed.clone()).await.unwrap(), sealed);
}

#[test]
fn a_restored_store_gets_the_references_that_the_desk_knows() {
    let moved = |dir: tempfile::TempDir| {
        let (folder, store, _) = old_store(dir.path());
        let recipients = Recipients::open(&folder.recipients).unwrap();
        contents(&recipients.move_old_words(&identity(), &folder, store).unwrap()).unwrap()
    };
    assert_eq!(moved(tempfile::tempdir().unwrap()), moved(tempfile::tempdir().unwrap()));
}

#[test]
fn another_nodes_store_stays_as_it_is() {
    let dir = tempfile::tempdir().unwrap();
    let (folder, store, _) = old_store(dir.path());
    let (before, other) = (contents(&store).unwrap(), Identity { node: "dc-2".parse().unwrap(), ..identity() });
    let moved = Recipients::open(&folder.recipients).unwrap().move_old_words(&other, &folder, store.clone());
    assert!(moved.err().unwrap().to_string().contains("belongs to node/dc-1"));
    assert_eq!(contents(&store).unwrap(), before);
}

#[test]
fn words_that_a_recovery_replays_are_moved_at_the_next_start() {
    let (dir, done) = (tempfile::tempdir().unwrap(), Key::WordsMoved.encode());
    let (kept, store) = (feed_of(&old_store(dir.path()).1), LossyStore::default());
    let mut engine = ready(&store, None);
    store.write(&Batch::from([(done.clone(), Some(Vec::new()))])).unwrap();
    engine.replay(1, &kept).unwrap();
    store.write(&group(&mut engine).unwrap().batch).unwrap();
    assert!(store.get(&done).unwrap().is_none());
}
