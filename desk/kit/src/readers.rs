//! Read connections. Each read runs on its own snapshot.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use stockmesh_types::{Reason, Reject};
use tokio::sync::{Semaphore, oneshot};
use tokio::task::JoinSet;

use crate::erased::{Erased, PendingResult, erase};
use crate::store::{Connection, Location, Purpose, Stop, StoreError, outlast_outage};

/// Reads at a time; more wait.
const READERS: usize = 8;
/// Longest wait for the previous batch of lookups, whose connection may hang.
const TURN_TIMEOUT: Duration = Duration::from_secs(1);

type Read = Box<dyn FnOnce(&Connection) -> Result<Erased, Stop> + Send>;
type RepeatableRead = Arc<dyn Fn(&Connection) -> Result<Erased, Stop> + Send + Sync>;

struct Lookup {
    read: RepeatableRead,
    reply: oneshot::Sender<Result<Erased, Reject>>,
}

#[derive(Default)]
struct Lookups {
    waiting: Mutex<Vec<Lookup>>,
    /// Held while a batch runs, so that the next one grows.
    turn: tokio::sync::Mutex<()>,
}

fn failed(error: &dyn std::fmt::Display) -> Reject {
    tracing::error!(%error, "the desk's file can't be read");
    Reject::new(Reason::ShuttingDown, "the desk can't read its file: its log says why")
}

/// Readers of the desk's store. Cheap to clone.
#[derive(Clone)]
pub struct Readers {
    location: Location,
    idle: Arc<Mutex<Vec<Connection>>>,
    reads: Arc<Semaphore>,
    lookups: Arc<Lookups>,
}

impl Readers {
    /// Over a store.
    #[must_use]
    pub fn at(location: Location) -> Self {
        Self { location, idle: Arc::default(), reads: Arc::new(Semaphore::new(READERS)), lookups: Arc::default() }
    }

    /// Runs a read on a thread of its own.
    ///
    /// # Errors
    /// The refusal of `read`; `NO_ANSWER` while the database is away; `SHUTTING_DOWN` after a fault, which is in the log.
    pub fn read<T, F>(&self, read: F) -> PendingResult<'_, T>
    where
        T: Send + 'static,
        F: FnOnce(&Connection) -> Result<T, Stop> + Send + 'static,
    {
        PendingResult::new(self.run(Box::new(move |connection| erase(read(connection)))))
    }

    /// Like [`Self::read`], for a few rows that many requests look up at once. They share a snapshot, and on PostgreSQL their statements.
    /// `read` may run several times, and must pass the same parameters each time: read the clock outside it.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn lookup<T, F>(&self, read: F) -> PendingResult<'_, T>
    where
        T: Send + 'static,
        F: Fn(&Connection) -> Result<T, Stop> + Send + Sync + 'static,
    {
        PendingResult::new(self.run_in_batch(Arc::new(move |connection| erase(read(connection)))))
    }

    async fn run_in_batch(&self, read: RepeatableRead) -> Result<Erased, Reject> {
        let (reply, answer) = oneshot::channel();
        self.join_batch(Lookup { read, reply });
        answer.await.map_err(|error| failed(&error))?
    }

    fn join_batch(&self, lookup: Lookup) {
        let mut waiting = self.lookups.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        waiting.push(lookup);
        if waiting.len() == 1 {
            tokio::spawn(self.clone().run_batch());
        }
    }

    async fn run_batch(self) {
        let turn = tokio::time::timeout(TURN_TIMEOUT, self.lookups.turn.lock()).await;
        let batch = std::mem::take(&mut *self.lookups.waiting.lock().unwrap_or_else(PoisonError::into_inner));
        let reads: Vec<_> = batch.iter().map(|lookup| Arc::clone(&lookup.read)).collect();
        let is_refused = Arc::new(AtomicBool::new(false));
        let refused = Arc::clone(&is_refused);
        let read_all = move |connection: &Connection| -> Result<Erased, Stop> {
            let found = connection.read_each(&reads, |read| match read(connection) {
                Ok(found) => Ok(Ok(found)),
                Err(Stop::Reject(reject)) => Ok(Err(reject)),
                Err(Stop::Fault(fault)) => Err(fault),
            });
            refused.store(matches!(found, Err(StoreError::Statement(_))), Ordering::Relaxed);
            Ok(Box::new(found?))
        };
        let found = self.clone().in_turn(Box::new(read_all)).await;
        drop(turn);
        match found.map(Erased::downcast::<Vec<Result<Erased, Reject>>>) {
            // An error means that nobody waits any more.
            Ok(Ok(found)) => batch.into_iter().zip(*found).for_each(|(lookup, found)| drop(lookup.reply.send(found))),
            Err(reject)
                if batch.len() == 1 || (reject.reason == Reason::NoAnswer && !is_refused.load(Ordering::Relaxed)) =>
            {
                batch.into_iter().for_each(|lookup| drop(lookup.reply.send(Err(reject.clone()))));
            }
            // One lookup's value or row must not fail the others.
            _ => {
                for Lookup { read, reply } in batch {
                    drop(reply.send(self.run(Box::new(move |connection| read(connection))).await));
                }
            }
        }
    }

    /// Queues a read in its own task. Otherwise a caller that stopped polling would hold the turn, blocking all other reads and its own next read.
    async fn run(&self, read: Read) -> Result<Erased, Reject> {
        // A read that still waits ends with its caller.
        let mut task = JoinSet::new();
        task.spawn(self.clone().in_turn(read));
        let ended = task.join_next().await.ok_or_else(|| failed(&"a read is gone"))?;
        ended.map_err(|error| failed(&error))?
    }

    async fn in_turn(self, read: Read) -> Result<Erased, Reject> {
        let Self { location, idle, reads, lookups: _ } = self;
        let submitted = Instant::now();
        let permit = reads.acquire_owned().await.map_err(|error| failed(&error))?;
        let work = tokio::task::spawn_blocking(move || {
            let kept = idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
            let connection = kept.map_or_else(|| outlast_outage(submitted, || location.reader_on(true)), Ok)?;
            let snapshot = outlast_outage(submitted, || connection.begin(Purpose::Read))?;
            let result = read(&connection);
            snapshot.commit()?;
            idle.lock().unwrap_or_else(PoisonError::into_inner).push(connection);
            drop(permit);
            result
        });
        match work.await.map_err(|error| failed(&error))? {
            Ok(value) => Ok(value),
            Err(Stop::Reject(reject)) => Err(reject),
            Err(Stop::Fault(fault)) => Err(fault.into_refusal().unwrap_or_else(|fault| failed(&fault))),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::RwLock;
    use std::time::Duration;

    use futures::stream::FuturesUnordered;
    use futures::{FutureExt, StreamExt};

    use super::*;
    use crate::store::Store;

    #[tokio::test]
    async fn reads_that_nobody_polls_keep_no_other_read_waiting() {
        let dir = tempfile::tempdir().unwrap();
        let _store = Store::open(dir.path(), "main", &[]).unwrap();
        let (readers, gate) = (Readers::new(dir.path().to_owned()), Arc::new(RwLock::new(())));
        let behind_gate = |gate: Arc<RwLock<()>>| readers.read(move |_: &Connection| Ok(gate.read().is_ok()));
        let mut parked: FuturesUnordered<_> = (0..2 * READERS).map(|_| behind_gate(Arc::clone(&gate))).collect();
        {
            let _closed = gate.write().unwrap();
            assert!(parked.next().now_or_never().is_none());
        }
        let next = tokio::time::timeout(Duration::from_secs(60), readers.read(|_| Ok(7))).await;
        assert_eq!(next.expect("the read never gets its turn").unwrap(), 7);
        assert_eq!(parked.count().await, 2 * READERS);
    }
}
