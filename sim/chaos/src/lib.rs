//! Simulates whole networks from one seed, without processes, sockets or clocks.
//!
//! Three replicas run the real replica struct, nodes the real engine, and finance its real books. The desk's stories and payments follow the
//! desk's rules. Simulated disks lose unsynced writes. The simulated network loses, duplicates and reorders messages.
//!
//! ```text
//!   workload   callers and people: almost every command       nemesis   crashes, cuts, pauses, clocks, hours of silence
//!        \                                                  /
//!         world: one step is 10 ms ── replica ×3 (raft_disk), site ×3 (node_disk), ledger; wire between them
//!        /                                                  \
//!   invariants, one to a file                                 trace: hash, counts, words ── report
//! ```
//!
//! A run has three phases. First the network is set up. Then it works under all faults. Finally the faults end, all work is finished, and every
//! invariant must hold with nothing in flight. The same seed gives the same run, bit for bit.
//!
//! Must not know: processes, sockets, the real time. Nothing of the product imports it.

mod desk;
mod evidence;
mod invariants;
mod kinds;
mod ledger;
mod links;
mod loss;
mod members;
mod nemesis;
mod payments;
mod rebirth;
mod recovery;
mod replica;
mod report;
mod run;
mod site;
pub mod stage;
mod trace;
mod views;
mod watch;
mod wire;
mod workload;
mod world;

// The disks of the simulations of the coordinator's replicas and of a node's engine, which stand beside those.
#[path = "../../../node/tests/random_histories/disk.rs"]
mod node_disk;
#[path = "../../../coordinator/tests/simulation/disk.rs"]
mod raft_disk;

pub use report::{ChaosArgs, Report};
pub use run::{Outcome, Plan, STALLED, minimised, run, run_seed};
pub use stage::Stage;
pub use trace::{Counts, Fault, Tally};

/// A guarantee that a run broke.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broken {
    /// Name of the guarantee: its file in `invariants`, or a check that a process makes of itself.
    pub invariant: &'static str,
    /// The fault, in words.
    pub what: String,
}

/// `Ok`: no guarantee is broken so far.
type Checked = Result<(), Broken>;

/// Kinds of faults in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Faults {
    /// Processes stop, and disks lose unsynced writes.
    pub crashes: bool,
    /// Links are cut.
    pub cuts: bool,
    /// Processes stand still.
    pub pauses: bool,
    /// Clocks jump.
    pub clocks: bool,
    /// Hours go by.
    pub leaps: bool,
    /// Replicas join and leave, and machines are lost with their disks.
    pub members: bool,
    /// Stores of nodes are lost, or put back as they were before.
    pub stores: bool,
    /// The whole group is lost, and goes on from a backup.
    pub groups: bool,
}

impl Faults {
    /// Everything.
    pub const ALL: Self = Self {
        crashes: true,
        cuts: true,
        pauses: true,
        clocks: true,
        leaps: true,
        members: true,
        stores: true,
        groups: true,
    };
}

/// A bug on purpose, to see that it is found.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mutant {
    /// Nothing.
    #[default]
    None,
    /// A replica says that it has entries before its disk does.
    LogAnswersBeforeSync,
    /// A leader says yes to an order before the group has it.
    LeaderAnswersBeforeCommit,
    /// Wrong clocks stamp the log.
    AnyClockStamps,
    /// A node answers and shows writes that are not synced.
    NodeAnswersBeforeSync,
    /// A node acknowledges work before its effect is durable.
    NodeAcknowledgesBeforeSync,
    /// A node writes the effect of work without the cursor of its feed.
    NodeWritesNoCursor,
    /// Finance writes its books without the cursors of the feeds.
    BooksWithoutCursors,
    /// The marker of a node lies within its store, and is put back with it.
    NodeForgetsLoss,
    /// Nobody records the parcels that left before a store was lost.
    NoManifestAudit,
    /// One replica leaves a command out now and then.
    ReplicaSkipsCommand,
    /// Finance leaves a fact out now and then.
    BooksSkipFact,
    /// Finance reads a unit more than came in.
    BooksMisreadReceipts,
    /// A leader stamps the log ahead of its clock.
    LeaderStampsAhead,
    /// A leader leaves work undone that nobody asks for.
    LeaderWorksNothingOff,
    /// A node tells others of more rights than it granted.
    NodeTellsOfMoreRights,
    /// A node tells others that it lacks nothing.
    NodeHidesShortfalls,
    /// A node tells others of parcels with a unit less than left.
    NodeTellsOfFewerUnits,
    /// A disk of a node turns a bit of the feed over now and then.
    NodeFeedRots,
    /// Finance forgets which months are closed.
    BooksForgetCloses,
    /// A leader says that an order is on hold, and does nothing about it.
    LeaderForgetsHolds,
    /// A node that lacked a unit of an order is never asked for it again.
    GroupNeverAsksAgain,
    /// Finance takes a receipt that is taken back for a loss.
    BooksWriteReversalsOff,
    /// A leader says that a transfer is called back, and only changes its day.
    LeaderForgetsCallBacks,
    /// A leader signs beside the first person who accepts that an order may leave twice.
    OneAcceptsDoubles,
    /// The desk keeps facts without the cursors of their feeds.
    DeskWritesNoCursor,
    /// Finance reads a unit more than came back.
    BooksMisreadReturns,
    /// Finance reads a penny more than was refunded.
    BooksMisreadRefunds,
    /// Finance takes all refunds of tills for the same one.
    BooksMixRefundsUp,
    /// A node does not tell which goods of other nodes' tills it paid back.
    NodeHidesTillRefunds,
    /// The desk keeps a payment that changed without the movement for finance, now and then.
    DeskForgetsMoves,
}

impl Mutant {
    /// Each bug that shows within a few seeds, with the guarantees of which one then breaks. Wrong clocks, work that is
    /// acknowledged too early, and a marker that is put back with its store take more seeds.
    pub const ALL: [(Self, &[&str]); 28] = [
        (Self::LogAnswersBeforeSync, &["replicas_agree", "acknowledged_kept", "nothing_panics"]),
        (Self::LeaderAnswersBeforeCommit, &["acknowledged_kept"]),
        (Self::NodeAnswersBeforeSync, &["acknowledged_kept", "feeds_unbroken"]),
        (Self::NodeWritesNoCursor, &["work_is_taken", "acknowledged_kept", "applied_once"]),
        (Self::BooksWithoutCursors, &["movements_posted_once"]),
        (Self::NoManifestAudit, &["units_leave_once"]),
        (Self::ReplicaSkipsCommand, &["replicas_agree"]),
        (Self::BooksSkipFact, &["books_balance"]),
        (Self::BooksMisreadReceipts, &["units_in_books"]),
        (Self::LeaderStampsAhead, &["log_time_true"]),
        (Self::LeaderWorksNothingOff, &["liveness"]),
        (Self::NodeTellsOfMoreRights, &["rights_in_order"]),
        (Self::NodeHidesShortfalls, &["shortfalls_worked_off"]),
        (Self::NodeTellsOfFewerUnits, &["order_lines_add_up"]),
        (Self::NodeTellsOfMoreRights, &["units_promised_once"]),
        (Self::NodeFeedRots, &["nodes_sound"]),
        (Self::BooksForgetCloses, &["closed_periods_stand"]),
        (Self::LeaderForgetsHolds, &["holds_kept"]),
        (Self::GroupNeverAsksAgain, &["waiting_served"]),
        (Self::BooksWriteReversalsOff, &["reversals_no_loss"]),
        (Self::LeaderForgetsCallBacks, &["call_backs_kept"]),
        (Self::OneAcceptsDoubles, &["doubles_signed"]),
        (Self::DeskWritesNoCursor, &["stories_rebuilt"]),
        (Self::BooksMisreadReturns, &["units_back_once"]),
        (Self::BooksMisreadRefunds, &["accounts_agree"]),
        (Self::BooksMixRefundsUp, &["refunds_posted_once"]),
        (Self::NodeHidesTillRefunds, &["till_refunds_within_price"]),
        (Self::DeskForgetsMoves, &["accounts_agree"]),
    ];
}
