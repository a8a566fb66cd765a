//! The desk's order stories have the same bytes when they are rebuilt from the same facts in a different order.

use std::collections::BTreeMap;

use stockmesh_desk_core::memory::MemoryDesk;
use stockmesh_desk_core::story::Words;
use stockmesh_types::LogTime;

use super::super::desk::archive;
use super::super::world::World;
use super::super::{Broken, Checked};

const NAME: &str = "stories_rebuilt";

pub(super) fn at_rest(world: &mut World) -> Checked {
    world.desk.finish(&world.ledger)?;
    let mut rebuilt = MemoryDesk::default();
    // By writer, the coordinator first: the desk had them as they came.
    for (feed, _) in archive(&world.ledger) {
        let entries = world.ledger.archived(feed, 0, usize::MAX);
        rebuilt.take(feed, &entries).map_err(|error| Broken { invariant: NAME, what: error.to_string() })?;
    }
    let (items, day_of) = (BTreeMap::new(), |time_ms| LogTime(time_ms).date().to_string());
    let words = Words { items: &items, day_of: &day_of };
    let (ours, theirs) = (world.desk.kept.stories(&words), rebuilt.stories(&words));
    let apart = theirs.iter().find(|(order_id, story)| ours.get(*order_id) != Some(story));
    match apart {
        None if ours.len() == theirs.len() => Ok(()),
        None => Err(Broken { invariant: NAME, what: format!("{} stories, and {} rebuilt", ours.len(), theirs.len()) }),
        Some((order_id, story)) => {
            let what = format!("order {order_id} is told as {:?}, and rebuilt as {story:?}", ours.get(order_id));
            Err(Broken { invariant: NAME, what })
        }
    }
}
