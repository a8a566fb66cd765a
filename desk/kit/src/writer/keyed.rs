//! Each desk's second writer on PostgreSQL. It runs waiting work with disjoint keys as one transaction, under the locks of those keys only.
//!
//! The work is [rehearsed](crate::store::postgres::Session::rehearse), so a batch takes a few statements whatever its size. Work that can't run here
//! is handed back with nothing changed, and goes to the one writer. That also deals with faults and outages.

use std::collections::BTreeSet;
use std::sync::Arc;

use ring::digest::{SHA256, digest};
use stockmesh_types::Reject;
use tokio::sync::{mpsc, oneshot};

use crate::erased::Erased;
use crate::store::postgres::Session;
use crate::store::postgres::locks::SOME_KEYS;
use crate::store::{
    Connection, KeyedTables, Location, Purpose, Stop, Store, StoreError, count_migrations, params, to_json,
};

/// Pieces of work in one transaction. Each takes a few of the server's locks, of which it has 64 for each connection.
const MAX_BATCH: usize = 64;

pub(super) type Change = Arc<dyn Fn(&Connection) -> Result<Erased, Stop> + Send + Sync>;
/// `None`: the work is handed back.
type Outcome = Option<Result<Erased, Reject>>;

struct KeyedWork {
    locks: Vec<i64>,
    change: Change,
    reply: oneshot::Sender<Outcome>,
}

#[derive(Clone)]
pub(super) struct Queue(mpsc::Sender<KeyedWork>);

impl Queue {
    /// `None`: the store is SQLite. The thread ends with the last clone.
    pub fn start(
        store: &Store,
        mut committed: impl FnMut(bool, bool) + Send + 'static,
    ) -> std::io::Result<Option<Self>> {
        let Some(session) = store.connection().postgres() else { return Ok(None) };
        let (location, tables) = (store.location().clone(), session.keyed_tables.borrow().clone());
        let mut writer = KeyedWriter { location, tables, migrations: store.migrations, connection: None };
        let (queue, mut waiting) = mpsc::channel::<KeyedWork>(MAX_BATCH);
        std::thread::Builder::new().name("desk-keyed".to_owned()).spawn(move || {
            let mut batch = Vec::new();
            while waiting.blocking_recv_many(&mut batch, MAX_BATCH) > 0 {
                let mut locks = BTreeSet::new();
                // Dropping work hands it back. The one writer runs many changes of one customer in a single transaction.
                batch.retain(|work| {
                    let is_free = work.locks.iter().all(|lock| !locks.contains(lock));
                    locks.extend(work.locks.iter().copied().filter(|_| is_free));
                    is_free
                });
                let outcomes = writer.write(&batch, &locks, &mut committed);
                // An error means that nobody waits any more.
                batch.drain(..).zip(outcomes).for_each(|(work, outcome)| drop(work.reply.send(outcome)));
            }
        })?;
        Ok(Some(Self(queue)))
    }

    pub async fn submit(&self, keys: &[Vec<u8>], change: Change) -> Outcome {
        let lock =
            |key: &Vec<u8>| digest(&SHA256, key).as_ref().first_chunk().map_or(0, |bytes| i64::from_be_bytes(*bytes));
        let (reply, answer) = oneshot::channel();
        self.0.send(KeyedWork { locks: keys.iter().map(lock).collect(), change, reply }).await.ok()?;
        answer.await.ok()?
    }
}

struct KeyedWriter {
    location: Location,
    tables: KeyedTables,
    migrations: u64,
    /// Opened for the first work.
    connection: Option<Connection>,
}

impl KeyedWriter {
    /// Returns an outcome for each piece of work, or none at all.
    fn write(
        &mut self,
        batch: &[KeyedWork],
        locks: &BTreeSet<i64>,
        committed: &mut impl FnMut(bool, bool),
    ) -> Vec<Outcome> {
        self.connection = self.connection.take().or_else(|| self.location.reader_on(true).ok());
        let Some(connection) = &self.connection else { return Vec::new() };
        let (Some(session), Ok(transaction)) = (connection.postgres(), connection.begin(Purpose::Keyed)) else {
            return Vec::new();
        };
        let changes_before = connection.changes();
        let Ok(outcomes) = self.run(connection, session, batch, locks) else { return Vec::new() };
        match transaction.commit() {
            Ok(()) => {
                committed(connection.changes() != changes_before, false);
                outcomes
            }
            // The commit may have happened.
            Err(lost @ StoreError::Unavailable(_)) => {
                committed(true, false);
                let refusal = lost.into_refusal().ok();
                batch.iter().map(|_| refusal.clone().map(Err)).collect()
            }
            // The one writer finds out whose statement it was.
            Err(_) => Vec::new(),
        }
    }

    fn run(
        &self,
        connection: &Connection,
        session: &Session,
        batch: &[KeyedWork],
        locks: &BTreeSet<i64>,
    ) -> Result<Vec<Outcome>, StoreError> {
        session.keyed_tables.replace(self.tables.clone());
        connection.execute(SOME_KEYS, params![to_json(locks)?])?;
        let (mut results, mut migrations): (Vec<_>, _) = (batch.iter().map(|_| None).collect(), None);
        // Counting in the first round saves a round trip.
        let writes = session.rehearse(batch.len() + 1, true, &mut |index| match batch.get(index) {
            Some(work) => results[index] = Some((work.change)(connection)),
            None => migrations = count_migrations(connection).ok(),
        })?;
        if migrations != Some(self.migrations) {
            return Ok(Vec::new());
        }
        let finish = |finished| match finished {
            (Some(Ok(output)), Some(writes)) => session.perform(&writes).map(|()| Some(Ok(output))),
            (Some(Err(Stop::Reject(reject))), Some(_)) => Ok(Some(Err(reject))),
            _ => Ok(None),
        };
        results.into_iter().zip(writes).map(finish).collect()
    }
}
