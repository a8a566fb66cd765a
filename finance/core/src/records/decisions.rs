//! Documents that need two people: their state, and the second person's decision.

use serde::{Deserialize, Serialize};

/// State of a document that needs two people.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Approval {
    /// It waits for a second person.
    Pending,
    /// Approved, and posted.
    Posted,
    /// Rejected or withdrawn.
    Rejected,
}

/// Decision of the second person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    /// The person who decided.
    pub by: String,
    /// Time, milliseconds since 1970-01-01T00:00:00Z.
    pub time_ms: i64,
    /// Note of that person.
    pub note: String,
}
