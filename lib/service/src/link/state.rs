//! State of one link, for status pages and tests: acknowledged and applied entries, and the last fault.

use std::sync::atomic::{AtomicBool, Ordering};

use stockmesh_proto::entry::Head;
use stockmesh_types::Reject;
use tokio::sync::watch;

/// A link at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LinkSnapshot {
    /// Both sides have said hello, and the connection is up.
    pub connected: bool,
    /// The other side's address, while connected.
    pub address: String,
    /// Push: the last entry of our feed that the other side has durably.
    pub acknowledged_seq: u64,
    /// Pull: the last entry of the other side's feed that took effect here.
    pub applied_seq: u64,
    /// Last error; empty: none since the link came up.
    pub last_error: String,
    /// The link has stopped for good: a person must look.
    pub halted: bool,
    /// The consumer needs entries that are no longer kept: a person must act. The link is tried again every minute.
    pub lacks_entries: bool,
}

impl LinkSnapshot {
    /// Whether the link is stuck until a person acts.
    #[must_use]
    pub fn needs_person(&self) -> bool {
        self.halted || self.lacks_entries
    }
}

/// The state that a running link keeps up to date.
#[derive(Debug)]
pub struct LinkState {
    snapshot: watch::Sender<LinkSnapshot>,
    /// Whether an entry was transferred since the last [`Self::take_moved`].
    moved: AtomicBool,
    /// Whether connections come up but transfer nothing. Logging further connections is then of no use.
    fruitless: AtomicBool,
    /// This machine's clock differs from the other side's.
    clock_differs: AtomicBool,
}

impl Default for LinkState {
    fn default() -> Self {
        let snapshot = watch::Sender::new(LinkSnapshot::default());
        let (moved, fruitless, clock_differs) = Default::default();
        Self { snapshot, moved, fruitless, clock_differs }
    }
}

impl LinkState {
    /// Not connected yet.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Now.
    #[must_use]
    pub fn snapshot(&self) -> LinkSnapshot {
        self.snapshot.borrow().clone()
    }

    /// Follows every change.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<LinkSnapshot> {
        self.snapshot.subscribe()
    }

    /// Records whether the clocks differ, and returns the previous value.
    pub(super) fn clock_differs(&self, differs: bool) -> bool {
        self.clock_differs.swap(differs, Ordering::Relaxed)
    }

    /// Both sides have said hello, and the connection is up.
    #[must_use]
    pub fn connected(&self) -> bool {
        self.snapshot.borrow().connected
    }

    /// See [`LinkSnapshot::acknowledged_seq`].
    #[must_use]
    pub fn acknowledged_seq(&self) -> u64 {
        self.snapshot.borrow().acknowledged_seq
    }

    /// See [`LinkSnapshot::applied_seq`].
    #[must_use]
    pub fn applied_seq(&self) -> u64 {
        self.snapshot.borrow().applied_seq
    }

    /// See [`LinkSnapshot::last_error`].
    #[must_use]
    pub fn last_error(&self) -> String {
        self.snapshot.borrow().last_error.clone()
    }

    /// Records that the connection to `address` is up.
    pub fn up(&self, address: &str) {
        self.snapshot.send_modify(|now| {
            now.connected = true;
            address.clone_into(&mut now.address);
            now.last_error.clear();
            now.lacks_entries = false;
        });
    }

    /// Records that the link is down, with the error.
    pub fn down(&self, error: &str) {
        self.snapshot.send_modify(|now| {
            now.connected = false;
            now.address.clear();
            error.clone_into(&mut now.last_error);
        });
    }

    pub(super) fn halted(&self, reject: &Reject) {
        self.down(&reject.to_string());
        self.snapshot.send_modify(|now| now.halted = true);
    }

    /// Records that no address has the next entries.
    pub(super) fn lacks_entries(&self) {
        self.snapshot.send_modify(|now| now.lacks_entries = true);
    }

    /// Records the acknowledged cursor. Returns whether entries were transferred.
    pub(super) fn acknowledged(&self, cursor: Head) -> bool {
        self.note(cursor, |now| &mut now.acknowledged_seq)
    }

    /// Records the applied cursor. Returns whether entries were transferred.
    pub(super) fn applied(&self, cursor: Head) -> bool {
        self.note(cursor, |now| &mut now.applied_seq)
    }

    fn note(&self, cursor: Head, seq: impl Fn(&mut LinkSnapshot) -> &mut u64) -> bool {
        let mut moved = false;
        self.snapshot.send_modify(|now| {
            let connected = now.connected;
            let before = std::mem::replace(seq(now), cursor.seq);
            // Before the connection is up, it is the cursor that the consumer begins with.
            moved = connected && cursor.seq > before;
        });
        if moved {
            self.moved.store(true, Ordering::Relaxed);
        }
        moved
    }

    /// Whether an entry was transferred since the last call.
    pub(super) fn take_moved(&self) -> bool {
        self.moved.swap(false, Ordering::Relaxed)
    }

    pub(super) fn is_fruitless(&self) -> bool {
        self.fruitless.load(Ordering::Relaxed)
    }

    /// Sets the flag, and returns its previous value.
    pub(super) fn set_fruitless(&self, fruitless: bool) -> bool {
        self.fruitless.swap(fruitless, Ordering::Relaxed)
    }
}
