//! Keeps simulated people out of a node while it is down, or while its store is rolled back.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::{RwLock, RwLockReadGuard, RwLockWriteGuard};

use crate::network::Layout;

/// One door for each node.
#[derive(Debug)]
pub struct Doors(BTreeMap<String, Door>);

#[derive(Debug, Default)]
struct Door {
    people: RwLock<()>,
    is_down: AtomicBool,
}

/// A person at work in a node. The node does not close until this is dropped.
pub type Inside<'a> = RwLockReadGuard<'a, ()>;

impl Doors {
    /// All nodes are open.
    #[must_use]
    pub fn of(layout: &Layout) -> Self {
        Self(layout.nodes.iter().map(|node| (node.node.clone(), Door::default())).collect())
    }

    /// Marks a node as down, or as back. An outage does not wait for people to leave. Other names than a node's are ignored.
    pub fn set_down(&self, node: &str, is_down: bool) {
        if let Some(door) = self.0.get(node) {
            door.is_down.store(is_down, Ordering::Relaxed);
        }
    }

    /// Waits while the node is closed.
    pub async fn enter(&self, node: &str) -> Inside<'_> {
        self.0[node].people.read().await
    }

    /// `None`: the node is down, closed, or about to close.
    #[must_use]
    pub fn try_enter(&self, node: &str) -> Option<Inside<'_>> {
        let Door { people, is_down } = &self.0[node];
        people.try_read().ok().filter(|_| !is_down.load(Ordering::Relaxed))
    }

    /// Waits until everybody has left these nodes. They stay closed until the result is dropped.
    pub async fn close(&self, nodes: &[String]) -> Vec<RwLockWriteGuard<'_, ()>> {
        futures::future::join_all(nodes.iter().map(|node| self.0[node].people.write())).await
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_node_closes_when_its_last_person_has_left() {
        let (doors, nodes) = (Doors::of(&Layout::european()), ["dc-1".to_owned()]);
        let inside = doors.enter("dc-1").await;
        let mut closing = Box::pin(doors.close(&nodes));
        assert!((&mut closing).now_or_never().is_none());
        assert!(doors.try_enter("dc-1").is_none() && doors.try_enter("store-1").is_some());
        drop(inside);
        let closed = closing.await;
        assert!(doors.try_enter("dc-1").is_none());
        drop(closed);
        assert!(doors.try_enter("dc-1").is_some());
        doors.set_down("dc-1", true);
        assert!(doors.try_enter("dc-1").is_none());
    }
}
