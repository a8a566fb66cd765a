//! Faults: errors that force the replica to stop. A refusal is an answer, not a fault.

/// The replica must stop: continuing would make it diverge from the other replicas or from the log.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// The entry does not follow the last applied one.
    #[error("log entry {got} came where {expected} is next: state and log do not belong together")]
    OutOfOrder {
        /// Lowest acceptable index.
        expected: u64,
        /// Index that came.
        got: u64,
    },
    /// The entry was written under a feature level that this build does not speak.
    #[error("log entry {index} needs feature level {needed}, and this build speaks {spoken}: upgrade this replica")]
    FeatureLevel {
        /// Log index.
        index: u64,
        /// Level of the entry.
        needed: u32,
        /// Highest level of this build.
        spoken: u32,
    },
    /// The bytes of a log entry can't be decoded.
    #[error("log entry {index} can't be decoded: {what}")]
    Undecodable {
        /// Log index.
        index: u64,
        /// The fault, in words.
        what: String,
    },
    /// A command without a kind that this build knows.
    #[error("command {position} of log entry {index} is not known to this build: upgrade this replica")]
    UnknownCommand {
        /// Log index.
        index: u64,
        /// Number within the entry, from 0.
        position: usize,
    },
    /// A part of a command is missing or malformed, although the proposer had checked it.
    #[error("command {position} of log entry {index} is malformed: {what}")]
    Malformed {
        /// Log index.
        index: u64,
        /// Number within the entry, from 0.
        position: usize,
        /// The fault, in words.
        what: String,
    },
    /// A fact of a node's feed that this build does not know or can't decode.
    #[error("entry {seq} of {feed} in log entry {index} holds a fact that this build does not know: {what}")]
    UnknownFact {
        /// Log index.
        index: u64,
        /// Feed.
        feed: String,
        /// Sequence number.
        seq: u64,
        /// The fault, in words.
        what: String,
    },
    /// A count has outgrown its index: more than 4,294,967,294 of one kind.
    #[error("too many {what} for one coordinator group")]
    Full {
        /// Kind of record.
        what: &'static str,
    },
}

/// A count that outgrew its index.
pub(crate) fn full(what: &'static str) -> Fault {
    Fault::Full { what }
}
