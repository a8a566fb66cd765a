//! Approvals: changes that wait for a second person, in one form for every kind of change.
//!
//! A capability whose changes wait at the desk declares [`Rules`], and calls [`request`] and [`decide`] in its own transaction. The record alone says
//! whether a change can still be decided; the capability's tables hold the change and its effect. Other services keep their own approvals, which
//! their capabilities fetch. [`list`] joins both.
//!
//! Records hold no personal data of customers, because an erasure does not reach them.
//! Must not know: any kind of change.

mod list;
pub mod loosening;
mod record;
mod settings;
#[cfg(test)]
mod tests;

pub use list::{Listing, Query, Source, list, position};
pub use record::{Decision, Request, Rules, adopt, check, decide, request, revise};
pub use settings::{Settings, approves_alone, has_one_person, is_deciding_owner, needs_owner, owners_appoint};

/// A kind of approval, and the methods whose callers see it.
#[derive(Debug)]
pub struct Kind {
    /// Name in records and in the API: `price_change`. Never changes.
    pub name: &'static str,
    /// Method that reads the subject.
    pub read: &'static str,
    /// Method that approves.
    pub decide: &'static str,
}
