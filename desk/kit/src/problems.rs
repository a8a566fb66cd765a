//! Problems: exceptions that follow from a capability's state, and close when their cause is gone.
//!
//! Capabilities offer them as [`Source`]s. A source's name and a problem's id are stored with the open exception, so changing either would resolve
//! the exception and raise it again.
//! Must not know: any capability; who shows or mails problems.

use stockmesh_service::clock::now_ms;
use stockmesh_types::ExceptionCode;

use crate::desk::Desk;
use crate::jobs::{self, FailingJob};
use crate::store::{Connection, StoreError};

/// How long a delivery must keep failing to be a problem, milliseconds.
pub const GRACE_MS: i64 = 15 * 60_000;
/// Maximum failing jobs listed. One outage can fail thousands.
const MAX_JOBS: usize = 100;

/// Something that needs a person.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Problem {
    /// Id within its source, stable while the problem lasts.
    pub id: String,
    /// Number of its [`ExceptionCode`]. Another service may know more codes than this build.
    pub code: u32,
    /// Site; empty: none.
    pub node: String,
    /// Order; empty: none.
    pub order_id: String,
    /// Details for people.
    pub text: String,
    /// Milliseconds since 1970-01-01T00:00:00Z.
    pub since_ms: i64,
}

impl Problem {
    /// A failing delivery to another system, for [`Source::deliveries`]. `id` names the system: `webhook erp`, `mail`.
    #[must_use]
    pub fn delivery(id: String, text: String, since_ms: i64) -> Self {
        Self { id, code: ExceptionCode::IntegrationFailed.number(), text, since_ms, ..Self::default() }
    }

    /// Whether it has outlasted [`GRACE_MS`].
    #[must_use]
    pub fn is_lasting(&self, now_ms: i64) -> bool {
        now_ms - self.since_ms >= GRACE_MS
    }
}

type Read = dyn Fn(&Connection, usize) -> Result<Vec<Problem>, StoreError> + Send;

/// A list of problems. Several capabilities may add to one name.
pub struct Source {
    /// Stored name, such as `payments`. Never changes.
    pub name: &'static str,
    /// Method whose callers may see the problems; `None`: anybody who may see exceptions.
    pub method: Option<&'static str>,
    /// Whether the source has limits of its own, so that a problem missing from a long list may still be open.
    pub is_capped: bool,
    read: Box<Read>,
}

impl Source {
    /// A source that reads up to a given number of problems.
    pub fn new(
        name: &'static str,
        method: &'static str,
        read: impl Fn(&Connection, usize) -> Result<Vec<Problem>, StoreError> + Send + 'static,
    ) -> Self {
        Self { name, method: Some(method), is_capped: false, read: Box::new(read) }
    }

    /// A source that has limits of its own.
    pub fn capped(
        name: &'static str,
        method: &'static str,
        read: impl Fn(&Connection) -> Result<Vec<Problem>, StoreError> + Send + 'static,
    ) -> Self {
        Self { is_capped: true, ..Self::new(name, method, move |connection, _| read(connection)) }
    }

    /// A capability's part of the failing deliveries.
    pub fn deliveries(read: impl Fn(&Connection) -> Result<Vec<Problem>, StoreError> + Send + 'static) -> Self {
        Self { method: None, ..Self::capped("deliveries", "", read) }
    }

    /// A failing delivery that no table records. It counts once it is lasting.
    #[must_use]
    pub fn outage(problem: Option<Problem>) -> Self {
        Self::deliveries(move |_| Ok(problem.iter().filter(|one| one.is_lasting(now_ms())).cloned().collect()))
    }

    /// Reads the open problems. A capped source ignores `limit`.
    pub fn read(&self, connection: &Connection, limit: usize) -> Result<Vec<Problem>, StoreError> {
        (self.read)(connection, limit)
    }

    /// Whether a caller sees the problems, given a test of the methods that they may call.
    pub fn is_visible(&self, may: impl FnOnce(&str) -> bool) -> bool {
        self.method.is_none_or(may)
    }
}

/// Jobs that keep failing.
fn failing_jobs(connection: &Connection) -> Result<Vec<Problem>, StoreError> {
    let problem = |FailingJob { name, key, cause, since_ms }| {
        Problem::delivery(format!("{name} {key}"), format!("{name} fails for {key}: {cause}"), since_ms)
    };
    let all = jobs::failing(connection, MAX_JOBS)?.into_iter().map(problem);
    Ok(all.filter(|problem| problem.is_lasting(now_ms())).collect())
}

/// The sources of all capabilities, and failing jobs.
#[must_use]
pub fn sources(desk: &Desk) -> Vec<Source> {
    let registered = desk.config.capabilities.iter().flat_map(|capability| capability.problems(desk));
    registered.chain([Source::deliveries(failing_jobs)]).collect()
}
