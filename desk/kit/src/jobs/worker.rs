//! Runs the jobs of one queue. It sleeps until a commit enqueues a job, a run ends, or a job falls due.
//!
//! Must not know: the work of any job.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use serde::de::DeserializeOwned;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Backoff;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::queue::upcoming;
use super::task::{catch_panic, duration};
use super::{Cause, Job, Next, Pace, Queue, Task};
use crate::readers::Readers;
use crate::store::Connection;
use crate::writer::Writer;

/// Pause while the store can't be used.
const STORE_RETRY: Duration = Duration::from_secs(1);
/// Longest sleep. Due times are by the wall clock, which may jump.
const LONGEST_SLEEP: Duration = Duration::from_secs(60);

type Run = Arc<dyn Fn(Job) -> BoxFuture<'static, Result<Next, Cause>> + Send + Sync>;

impl<P: DeserializeOwned> Queue<P> {
    /// The task that runs this queue's jobs, up to `limit` keys at a time. A shutdown cancels running jobs, and the next start repeats them.
    pub fn worker<F>(
        self,
        readers: &Readers,
        writer: &Writer,
        limit: usize,
        backoff: Backoff,
        run: impl Fn(Job, P) -> F + Send + Sync + 'static,
    ) -> Task
    where
        F: Future<Output = Result<Next, Cause>> + Send + 'static,
    {
        let run: Run = Arc::new(move |job: Job| {
            let running = serde_json::from_str(&job.payload).map(|payload| run(job, payload));
            Box::pin(
                async move { running.map_err(|error| Cause(format!("its payload is unreadable: {error}")))?.await },
            )
        });
        let worker = Worker {
            name: self.name.clone(),
            readers: readers.clone(),
            writer: writer.clone(),
            enqueued: writer.enqueued(),
            limit,
            backoff,
            run,
            keys: BTreeSet::new(),
            running: JoinSet::new(),
        };
        Task::periodic(self.name, STORE_RETRY, worker, |worker| Box::pin(worker.step()))
    }
}

struct Worker {
    name: String,
    readers: Readers,
    writer: Writer,
    enqueued: watch::Receiver<()>,
    limit: usize,
    backoff: Backoff,
    run: Run,
    /// Keys of running jobs. A key leaves only between reads, after its outcome is committed, so no stale row is started.
    keys: BTreeSet<String>,
    running: JoinSet<String>,
}

impl Worker {
    async fn step(&mut self) -> Result<Pace, Cause> {
        // Before the read, so that no commit is missed.
        self.enqueued.mark_unchanged();
        while let Some(Ok(key)) = self.running.try_join_next() {
            self.keys.remove(&key);
        }
        let sleep = self.start_due().await?;
        tokio::select! {
            Some(Ok(key)) = self.running.join_next() => {
                self.keys.remove(&key);
            }
            Ok(()) = self.enqueued.changed(), if self.keys.len() < self.limit => {}
            () = tokio::time::sleep(sleep.min(LONGEST_SLEEP)) => {}
        }
        Ok(Pace::Now)
    }

    /// Fills the free slots, and returns the time until the next job is due.
    async fn start_due(&mut self) -> Result<Duration, Cause> {
        let (name, limit) = (self.name.clone(), self.limit);
        for job in self.readers.read(move |connection| Ok(upcoming(connection, &name, limit)?)).await? {
            if self.keys.len() == limit || self.keys.contains(&job.key) {
                continue;
            }
            let wait = duration(job.due_ms.unwrap_or(0).saturating_sub(now_ms()));
            if !wait.is_zero() {
                return Ok(wait);
            }
            self.keys.insert(job.key.clone());
            self.running.spawn(run_job(Arc::clone(&self.run), self.writer.clone(), self.backoff, job));
        }
        Ok(LONGEST_SLEEP)
    }
}

/// Runs a job and records its outcome. Returns its key.
async fn run_job(run: Run, writer: Writer, backoff: Backoff, job: Job) -> String {
    let outcome = catch_panic(&job.name, async { run(job.clone()).await }).await;
    let outcome = outcome.unwrap_or_else(|| Err(Cause("the desk has a bug: its log says where".to_owned())));
    if let (Err(Cause(cause)), 0) = (&outcome, job.failures) {
        tracing::info!(job = job.name, key = job.key, cause, "a job failed: it is tried again");
    }
    loop {
        let (finished, outcome) = (job.clone(), outcome.clone());
        let finish = move |connection: &Connection| Ok(finished.finish(connection, &outcome, backoff, now_ms())?);
        if writer.run(finish).await.is_ok() {
            return job.key;
        }
        // The writer is closed during a hand-over, which may fail. Keeping the slot until then avoids a repeat.
        tokio::time::sleep(STORE_RETRY).await;
    }
}
