//! The table `[approvals]` of finance's and a node's settings: the say that owners have over approvals.

use serde::Deserialize;
use stockmesh_types::PrincipalKind;

use super::owner_grants;
use crate::principal::Credentials;

/// Settings of approvals. With neither, everybody needs a second person.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ApprovalSettings {
    /// An owner needs no second person.
    pub one_person: bool,
    /// The same, and in the books only owners approve.
    pub owner_decides: bool,
}

impl ApprovalSettings {
    /// Whether a caller decides on their own requests.
    #[must_use]
    pub fn decides_alone(self, credentials: &Credentials) -> bool {
        (self.one_person || self.owner_decides)
            && credentials.caller.principals.iter().any(|one| one.kind == PrincipalKind::User)
            && owner_grants().iter().all(|grant| credentials.roles.contains(grant))
    }
}
