//! A fact in suspense, which can't be posted yet. The record has the fact's body as received, the part that is not posted, and the missing *partner*:
//! the fact that it waits for.
//!
//! Suspense is unbounded: a fact waits on disk until it posts. All facts that wait for the same partner post in one batch. So if a node is registered
//! after it has worked for a long time, all of its facts must fit in memory for that one batch.

use crate::journal::Source;

/// Part of a fact that waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// All of it.
    Whole,
    /// A shipment's revenue; its cost is posted.
    Revenue,
    /// Origin of returned goods: their refund and cost. Their quantity is in the books.
    ReturnOrigin,
    /// The cost of returned goods. Their refund is posted.
    ReturnCost,
    /// Value of goods from elsewhere (a transfer, a conversion, a voided sale). Their quantity is in the books.
    Passage,
    /// Nothing is posted: the note names missing entries.
    Note,
}

impl Stage {
    /// Every stage, with its stored name.
    pub const ALL: [(Self, &str); 6] = [
        (Self::Whole, "whole"),
        (Self::Revenue, "revenue"),
        (Self::ReturnOrigin, "return-origin"),
        (Self::ReturnCost, "return-cost"),
        (Self::Passage, "passage"),
        (Self::Note, "note"),
    ];

    /// Name of the stage, as stored.
    #[must_use]
    pub fn word(self) -> &'static str {
        Self::ALL[self as usize].1
    }

    /// Reads it back.
    #[must_use]
    pub fn from_word(word: &str) -> Option<Self> {
        Self::ALL.iter().find(|(_, known)| *known == word).map(|(stage, _)| *stage)
    }
}

/// A fact, or a part of one, that can't be posted yet, or at all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suspended {
    /// Number, from 1, in order of arrival. Facts that wait for the same key are retried in this order.
    pub id: u64,
    /// Place of the fact in its feed.
    pub source: Source,
    /// The encoded EntryBody, as received.
    pub body: Vec<u8>,
    /// Part that waits.
    pub stage: Stage,
    /// Machine-readable: `ORDER_NOT_KNOWN`.
    pub reason: String,
    /// Key of the partner that it waits for: `order:O1`. Empty: none; a person must look.
    pub waits_for: String,
    /// For people.
    pub description: String,
    /// Time of its arrival, milliseconds since 1970-01-01T00:00:00Z.
    pub arrived_time_ms: i64,
}
