//! Early exits from posting: a fact has to wait, a document is refused, or the books have a fault.
//!
//! Must not know: facts, records.

use stockmesh_types::Reject;

use crate::suspense::Stage;

/// A failure that stops posting; never a business outcome. The bookkeeping process exits, and restarts from the last write.
#[derive(Debug, thiserror::Error)]
pub enum Fault<E> {
    /// The store.
    #[error("the store of the books failed")]
    Records(#[source] E),
    /// Records contradict each other.
    #[error("the books contradict themselves: {0}")]
    Corrupt(String),
    /// An amount overflows 64 bits.
    #[error("an amount or number is beyond 64 bits: {0}")]
    Overflow(String),
}

/// Why a fact, or part of it, goes to suspense.
pub(crate) struct Wait {
    pub stage: Stage,
    pub reason: &'static str,
    pub waits_for: String,
    pub description: String,
}

impl Wait {
    /// For a partner.
    pub(crate) fn partner(stage: Stage, reason: &'static str, waits_for: String, description: String) -> Self {
        Self { stage, reason, waits_for, description }
    }

    /// For a person.
    pub(crate) fn person(stage: Stage, reason: &'static str, description: String) -> Self {
        Self { stage, reason, waits_for: String::new(), description }
    }
}

pub(crate) enum Stop<E> {
    Wait(Box<Wait>),
    /// The fact itself is invalid. A fact from a feed then needs a person's attention; a submitted document is refused.
    Refuse(Box<Reject>),
    Fault(Fault<E>),
}

impl<E> From<Fault<E>> for Stop<E> {
    fn from(fault: Fault<E>) -> Self {
        Self::Fault(fault)
    }
}

impl<E> From<Wait> for Stop<E> {
    fn from(wait: Wait) -> Self {
        Self::Wait(Box::new(wait))
    }
}

impl<E> From<Reject> for Stop<E> {
    fn from(reject: Reject) -> Self {
        Self::Refuse(Box::new(reject))
    }
}
