//! Reads the files of the coordinator's own feeds for their consumers, on a few threads. Entries in memory need no such thread.
//!
//! One log entry can wake every consumer. The shared pool would start a thread for each, and each thread keeps some 6 MiB of memory. Reads wait in
//! order of arrival. A stream has one read at a time, and streams are limited: see [`super::sessions`].
//!
//! Limits: a replica reads for two nodes at once, and for two finance services or desks.

use stockmesh_service::link::LinkError;
use tokio::runtime::Builder;

use crate::outbox::reads_again;
use crate::threads::Threads;

/// Most reads at once for nodes.
const FOR_NODES: usize = 2;
/// Most reads at once for finance and desks. They may search old entries on a slow disk, and the work of nodes must not wait for that.
const FOR_OTHERS: usize = 2;

pub(super) struct FeedReads {
    nodes: Threads,
    others: Threads,
}

impl FeedReads {
    /// Starts no thread before the first read.
    pub(super) fn new() -> std::io::Result<Self> {
        let at_most =
            |count| Threads::of(Builder::new_current_thread().max_blocking_threads(count).thread_name("feed-reads"));
        Ok(Self { nodes: at_most(FOR_NODES)?, others: at_most(FOR_OTHERS)? })
    }

    /// Runs a read of the feed to a destination, and passes it that destination.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        destination: String,
        read: impl FnOnce(&str) -> T + Send + 'static,
    ) -> Result<T, LinkError> {
        let threads = if reads_again(&destination) { &self.others } else { &self.nodes };
        let read = threads.handle().spawn_blocking(move || read(&destination));
        read.await.map_err(|error| LinkError::Fault(error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::sync::Arc;

    use tokio::sync::{RwLock, mpsc};
    use tokio::task::JoinSet;

    use super::*;

    #[tokio::test]
    async fn many_consumers_share_few_threads_and_slow_reads_hold_up_only_their_own_kind() {
        for (slow, most, other) in
            [("node", FOR_NODES, "desk/main"), ("finance", FOR_OTHERS, "node/dc"), ("desk", FOR_OTHERS, "node/dc")]
        {
            let (reads, disk) = (Arc::new(FeedReads::new().unwrap()), Arc::new(RwLock::new(())));
            let (stall, (begun, mut begins), mut consumers) = (disk.write().await, mpsc::channel(50), JoinSet::new());
            for n in 0..50 {
                let (reads, disk, begun) = (reads.clone(), disk.clone(), begun.clone());
                let read = move |_: &str| {
                    begun.try_send(()).unwrap();
                    drop(disk.blocking_read());
                    std::thread::current().id()
                };
                consumers.spawn(async move { reads.run(format!("{slow}/{n}"), read).await.unwrap() });
            }
            for _ in 0..most {
                begins.recv().await.unwrap();
            }
            assert_eq!(reads.run(other.to_owned(), str::to_owned).await.unwrap(), other);
            drop(stall);
            let threads = consumers.join_all().await;
            assert_eq!((threads.len(), threads.iter().collect::<HashSet<_>>().len()), (50, most));
        }
    }
}
