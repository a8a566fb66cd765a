//! Trace of a run: a hash of all events, counts for the report, and readable text for replaying a seed.

use std::collections::BTreeMap;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// A message was lost.
    Lost,
    /// A message came twice.
    Doubled,
    /// A link was cut, both ways.
    Cut,
    /// A link was cut in one direction.
    OneWayCut,
    /// A process stopped, between any two of its durable writes; its disk lost unsynced writes.
    Crash,
    /// Unsynced writes were lost.
    UnsyncedLost,
    /// A process paused for a while.
    Pause,
    /// A clock jumped.
    ClockJump,
    /// Hours passed without activity.
    Leap,
    /// A snapshot was on its way to a replica, and did not arrive.
    TransferBroken,
    /// An answer did not reach its caller.
    AnswerLost,
    /// A replica's machine was lost with its disk.
    MachineLost,
    /// The whole group was lost, and resumed from a backup.
    GroupLost,
    /// The disk of a node was lost.
    StoreLost,
    /// A node's store was rolled back.
    StorePutBack,
    /// The desk's machine was lost, and another resumed from its copy.
    DeskLost,
}

impl Fault {
    /// Every one.
    pub const ALL: [Self; 16] = [
        Self::Lost,
        Self::Doubled,
        Self::Cut,
        Self::OneWayCut,
        Self::Crash,
        Self::UnsyncedLost,
        Self::Pause,
        Self::ClockJump,
        Self::Leap,
        Self::TransferBroken,
        Self::AnswerLost,
        Self::MachineLost,
        Self::GroupLost,
        Self::StoreLost,
        Self::StorePutBack,
        Self::DeskLost,
    ];

    /// In words, for the report.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Lost => "messages lost",
            Self::Doubled => "messages doubled",
            Self::Cut => "links cut",
            Self::OneWayCut => "links cut in one way",
            Self::Crash => "crashes",
            Self::UnsyncedLost => "unsynced writes lost",
            Self::Pause => "pauses",
            Self::ClockJump => "clock jumps",
            Self::Leap => "hours of silence",
            Self::TransferBroken => "snapshots broken off",
            Self::AnswerLost => "answers lost",
            Self::MachineLost => "replicas lost with their disks",
            Self::GroupLost => "groups lost, and restored",
            Self::StoreLost => "disks of nodes lost",
            Self::StorePutBack => "stores of nodes put back",
            Self::DeskLost => "desks lost, and gone on from a copy",
        }
    }
}

/// Outcomes of one kind of command.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Executed at least once.
    pub tried: u64,
    /// Done.
    pub done: u64,
    /// Refused, by reason.
    pub refused: BTreeMap<&'static str, u64>,
}

/// Counts of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Faults by kind.
    pub faults: BTreeMap<Fault, u64>,
    /// Commands of the coordinator by kind.
    pub coordinator: BTreeMap<&'static str, Tally>,
    /// Commands of nodes by kind.
    pub node: BTreeMap<&'static str, Tally>,
    /// Documents of finance's office by kind.
    pub finance: BTreeMap<&'static str, Tally>,
    /// Operations acknowledged to a caller.
    pub acknowledged: u64,
    /// Orders that were shipped as a whole or in part.
    pub shipments: u64,
    /// Entries that replicas applied.
    pub log_entries: u64,
    /// Snapshots that replicas installed.
    pub snapshots_installed: u64,
    /// Facts that finance posted.
    pub facts_posted: u64,
    /// Journal entries.
    pub journal_entries: u64,
    /// Simulated milliseconds.
    pub simulated_ms: i64,
}

impl Counts {
    /// Adds the counts of another run.
    pub fn add(&mut self, other: &Self) {
        for (fault, count) in &other.faults {
            *self.faults.entry(*fault).or_default() += count;
        }
        for (all, one) in [
            (&mut self.coordinator, &other.coordinator),
            (&mut self.node, &other.node),
            (&mut self.finance, &other.finance),
        ] {
            for (kind, Tally { tried, done, refused }) in one {
                let sum = all.entry(kind).or_default();
                sum.tried += tried;
                sum.done += done;
                for (reason, count) in refused {
                    *sum.refused.entry(reason).or_default() += count;
                }
            }
        }
        self.acknowledged += other.acknowledged;
        self.shipments += other.shipments;
        self.log_entries += other.log_entries;
        self.snapshots_installed += other.snapshots_installed;
        self.facts_posted += other.facts_posted;
        self.journal_entries += other.journal_entries;
        self.simulated_ms += other.simulated_ms;
    }

    /// Counts a fault.
    pub(super) fn fault(&mut self, fault: Fault) {
        *self.faults.entry(fault).or_default() += 1;
    }
}

/// Notes the outcome of a command.
pub(super) fn note(
    of: &mut BTreeMap<&'static str, Tally>,
    kind: &'static str,
    refused: Option<stockmesh_types::Reason>,
) {
    let tally = of.entry(kind).or_default();
    tally.tried += 1;
    match refused {
        None => tally.done += 1,
        Some(reason) => *tally.refused.entry(reason.code()).or_default() += 1,
    }
}

/// A hash of all events, and their text if it was requested.
pub(super) struct Trace {
    /// FNV-1a over all events.
    pub(super) hash: u64,
    lines: Option<Vec<String>>,
}

impl Trace {
    pub(super) fn new(readable: bool) -> Self {
        Self { hash: 0xcbf2_9ce4_8422_2325, lines: readable.then(Vec::new) }
    }

    /// Mixes numbers into the hash.
    pub(super) fn mix(&mut self, numbers: &[u64]) {
        for byte in numbers.iter().flat_map(|number| number.to_be_bytes()) {
            self.hash = (self.hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }

    /// Adds a line for people who replay the seed.
    pub(super) fn say(&mut self, step: i64, words: impl FnOnce() -> String) {
        if let Some(lines) = &mut self.lines {
            lines.push(format!("{step:>6}  {}", words()));
        }
    }

    /// Lines for people who replay the seed.
    pub(super) fn take_lines(&mut self) -> Vec<String> {
        self.lines.take().unwrap_or_default()
    }
}
