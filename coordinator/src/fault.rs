//! Faults, after which a replica can't go on. The process logs the fault and stops; it never skips an entry.

use stockmesh_coordinator_core::SnapshotError;

use crate::outbox::OutboxFault;
use crate::replica::ReplicaFault;
use crate::storage::StorageFault;

/// Why the replica stopped.
#[derive(Debug, thiserror::Error)]
pub enum Fault {
    /// Disk.
    #[error(transparent)]
    Storage(#[from] StorageFault),
    /// One of the coordinator's own feeds failed.
    #[error(transparent)]
    Outbox(#[from] OutboxFault),
    /// The state machine refused a log entry.
    #[error("applying the log: {0}")]
    Apply(#[from] stockmesh_coordinator_core::Fault),
    /// A snapshot on disk has correct checksums but holds no valid state.
    #[error("loading a snapshot: {0}")]
    Snapshot(#[from] SnapshotError),
    /// The replica: its log, its members, its disk.
    #[error(transparent)]
    Replica(#[from] ReplicaFault),
    /// A peer has proof in the log that this replica must not go on.
    #[error("replica {peer} refused this one: {why}")]
    Refused {
        /// Raft id of the peer.
        peer: u64,
        /// Why.
        why: String,
    },
    /// This replica's state differs from the state that other replicas derive from the log.
    #[error(
        "the state at log index {index} differs from that of replicas {others:?}, a majority: memory, disk or build of this \
         machine is wrong"
    )]
    Diverged {
        /// Log index.
        index: u64,
        /// Replicas that agree with each other.
        others: Vec<u64>,
    },
    /// A backup can't be restored.
    #[error("{0}")]
    NotRestorable(String),
    /// A thread could not be started.
    #[error("could not start a thread: {0}")]
    Thread(std::io::Error),
    /// A thread that the replica needs has panicked.
    #[error("the thread `{0}` panicked: see the message above")]
    Panicked(&'static str),
}
