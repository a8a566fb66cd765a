//! The one writer of the desk's file: a thread that runs all waiting work as one transaction, and answers after the commit.
//!
//! Each piece of work is independent: its refusal does not affect the others. A fault ends the thread, and with it the process.
//!
//! Must not know: the content of the work.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;

use stockmesh_types::{Reason, Reject};
use tokio::sync::{mpsc, oneshot, watch};

use crate::jobs::take_enqueued;
use crate::store::{Connection, Stop, Store, StoreError, params};

/// Queue length. When the queue is full, callers wait before submitting more work.
const QUEUE: usize = 64;
/// Pieces of work in one transaction.
const MAX_BATCH: usize = 256;

/// Answers a caller, once the transaction is durable.
type Answer = Box<dyn FnOnce() + Send>;
type Work = Box<dyn FnOnce(&Connection) -> Result<Answer, StoreError> + Send>;

/// Hands work to the writer. Cheap to clone.
#[derive(Clone)]
pub struct Writer {
    queue: mpsc::Sender<Work>,
    closed: Arc<AtomicBool>,
    enqueued: watch::Receiver<()>,
    activity: watch::Sender<()>,
}

fn gone() -> Reject {
    Reject::new(Reason::ShuttingDown, "the desk is going down: repeat it in a moment")
}

impl Writer {
    /// Runs `work` in a transaction, and answers when it is durable. Its changes are undone when it refuses.
    ///
    /// # Errors
    /// The refusal of `work`; `SHUTTING_DOWN`.
    pub async fn run<T, F>(&self, work: F) -> Result<T, Reject>
    where
        T: Send + 'static,
        F: FnOnce(&Connection) -> Result<T, Stop> + Send + 'static,
    {
        let (reply, answer) = oneshot::channel();
        let closed = Arc::clone(&self.closed);
        let work: Work = Box::new(move |connection| {
            if closed.load(Ordering::Relaxed) {
                return Ok(Box::new(move || drop(reply.send(Err(gone())))));
            }
            connection.execute("SAVEPOINT work", params![])?;
            let outcome = match work(connection) {
                Ok(value) => Ok(value),
                Err(Stop::Reject(reject)) => {
                    connection.execute("ROLLBACK TO work", params![])?;
                    Err(reject)
                }
                Err(Stop::Fault(fault)) => return Err(fault),
            };
            connection.execute("RELEASE work", params![])?;
            // An error means that nobody waits any more.
            Ok(Box::new(move || drop(reply.send(outcome))))
        });
        self.queue.send(work).await.map_err(|_| gone())?;
        answer.await.map_err(|_| gone())?
    }

    /// Refuses all further work, once everything before it is durable.
    ///
    /// # Errors
    /// `SHUTTING_DOWN`: it was closed before.
    pub async fn close(&self) -> Result<(), Reject> {
        let closed = Arc::clone(&self.closed);
        self.run(move |_| {
            closed.store(true, Ordering::Relaxed);
            Ok(())
        })
        .await
    }

    /// Changes with each commit that enqueued a job.
    pub(crate) fn enqueued(&self) -> watch::Receiver<()> {
        self.enqueued.clone()
    }

    /// Changes with each commit that changed a row, and with [`Self::wake_idle_tasks`].
    pub(crate) fn activity(&self) -> watch::Receiver<()> {
        self.activity.subscribe()
    }

    /// Signals a change outside the file.
    pub(crate) fn wake_idle_tasks(&self) {
        self.activity.send_replace(());
    }

    /// Accepts work again.
    pub fn reopen(&self) {
        self.closed.store(false, Ordering::Relaxed);
    }
}

/// The writer's thread.
pub struct Thread {
    thread: JoinHandle<Result<(), StoreError>>,
    /// Resolves when the thread has ended, for whatever reason.
    pub ended: oneshot::Receiver<()>,
}

impl Thread {
    /// Waits for the thread to end, which happens when every [`Writer`] is dropped, or on a fault.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn join(self) -> Result<(), StoreError> {
        self.thread.join().unwrap_or_else(|_| Err(StoreError::Damaged("the writer panicked".to_owned())))
    }
}

/// Starts the writer of a file. `committed` is called after each commit, before anybody is answered.
///
/// # Errors
/// The system can't start a thread.
pub fn start(store: Store, mut committed: impl FnMut() + Send + 'static) -> std::io::Result<(Writer, Thread)> {
    let (queue, waiting) = mpsc::channel(QUEUE);
    let (alive, ended) = oneshot::channel();
    let (wake, enqueued) = watch::channel(());
    let activity = watch::Sender::new(());
    let changed = activity.clone();
    let mut committed = move |has_changed: bool| {
        committed();
        if has_changed {
            changed.send_replace(());
        }
        if take_enqueued() {
            wake.send_replace(());
        }
    };
    let thread = std::thread::Builder::new().name("desk-writer".to_owned()).spawn(move || {
        let result = write(&store, waiting, &mut committed);
        if let Err(fault) = &result {
            tracing::error!(error = %fault, "the desk's file can't be written: the desk stops");
        }
        drop(alive);
        result
    })?;
    Ok((Writer { queue, closed: Arc::default(), enqueued, activity }, Thread { thread, ended }))
}

fn write(store: &Store, mut waiting: mpsc::Receiver<Work>, committed: &mut impl FnMut(bool)) -> Result<(), StoreError> {
    let connection = store.connection();
    while let Some(first) = waiting.blocking_recv() {
        let changes_before = connection.0.total_changes();
        connection.execute("BEGIN IMMEDIATE", params![])?;
        let mut answers = Vec::new();
        let mut next = Some(first);
        while let Some(work) = next {
            answers.push(work(connection)?);
            next = if answers.len() < MAX_BATCH { waiting.try_recv().ok() } else { None };
        }
        connection.execute("COMMIT", params![])?;
        committed(connection.0.total_changes() != changes_before);
        answers.into_iter().for_each(|answer| answer());
    }
    Ok(())
}
