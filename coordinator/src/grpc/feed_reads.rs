//! Reads the coordinator's own feeds for their consumers, on a few threads.
//!
//! One log entry can wake every consumer. The shared pool would start a thread for each, and each thread keeps some 6 MiB of memory. Reads wait in
//! order of arrival. A stream has at most two of them, and streams are limited: see [`super::sessions`].

use stockmesh_service::link::LinkError;
use tokio::runtime::{Builder, Runtime};

/// Most reads at once. More than finance and a desk take, which may read old entries from a slow disk.
const THREADS: usize = 4;

/// The threads. They end when this is dropped.
pub(super) struct FeedReads(Option<Runtime>);

impl FeedReads {
    /// Starts no thread before the first read.
    pub(super) fn new() -> std::io::Result<Self> {
        let runtime = Builder::new_current_thread().max_blocking_threads(THREADS).thread_name("feed-reads").build()?;
        Ok(Self(Some(runtime)))
    }

    pub(super) async fn run<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, LinkError> {
        let runtime = self.0.as_ref().unwrap_or_else(|| unreachable!("only the drop takes the runtime"));
        runtime.spawn_blocking(read).await.map_err(|error| LinkError::Fault(error.to_string()))
    }
}

impl Drop for FeedReads {
    fn drop(&mut self) {
        // Without waiting: this is a task of another runtime.
        self.0.take().into_iter().for_each(Runtime::shutdown_background);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::sync::{Arc, RwLock};

    use tokio::sync::mpsc;
    use tokio::task::JoinSet;

    use super::*;

    #[tokio::test]
    #[allow(clippy::await_holding_lock, reason = "only other threads wait for the lock")]
    async fn many_consumers_share_few_threads_and_slow_reads_run_side_by_side() {
        let (reads, disk) = (Arc::new(FeedReads::new().unwrap()), Arc::new(RwLock::new(())));
        let (stall, (begun, mut begins), mut consumers) = (disk.write().unwrap(), mpsc::channel(50), JoinSet::new());
        for _ in 0..50 {
            let (reads, disk, begun) = (reads.clone(), disk.clone(), begun.clone());
            let read = move || {
                begun.try_send(()).unwrap();
                drop(disk.read());
                std::thread::current().id()
            };
            consumers.spawn(async move { reads.run(read).await.unwrap() });
        }
        for _ in 0..THREADS {
            begins.recv().await.unwrap();
        }
        drop(stall);
        let threads = consumers.join_all().await;
        assert_eq!((threads.len(), threads.iter().collect::<HashSet<_>>().len()), (50, THREADS));
    }
}
