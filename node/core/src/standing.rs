//! The caller's standing: the stock decisions that their role allows at a site, and whether they count as a second person.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;
use stockmesh_types::{Principal, PrincipalKind, Reason, Reject, Role, is_person, is_second_person};

use crate::Context;

/// Authority of a caller over stock at this site.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// The node's routine tasks and the coordinator's facts, which are not judged.
    Routine,
    /// A person responsible for the site's stock.
    Manager,
    /// An owner who needs no second person.
    Owner,
    /// A person or system that works with the stock.
    Associate,
    /// A person who deals with suppliers, and decides only about receipts that differ from their order.
    Buyer,
    /// Anybody else: operators, a service's certificate.
    Outsider,
}

impl Standing {
    /// The standing of a caller with these roles at the site. A system is never a manager, because nobody could be held to account for its decision.
    #[must_use]
    pub fn of(principal: &Principal, roles: &[Role]) -> Self {
        let manages = roles.iter().any(|role| matches!(role, Role::StoreManager | Role::LossPrevention));
        let works = manages || roles.iter().any(|role| matches!(role, Role::Associate | Role::PointOfSale));
        match principal.kind {
            // Development on loopback: everybody is everything.
            PrincipalKind::Insecure => Self::Manager,
            PrincipalKind::User if manages => Self::Manager,
            PrincipalKind::User | PrincipalKind::System if works => Self::Associate,
            PrincipalKind::User if roles.contains(&Role::Buyer) => Self::Buyer,
            PrincipalKind::User
            | PrincipalKind::System
            | PrincipalKind::Node
            | PrincipalKind::Coordinator
            | PrincipalKind::Finance
            | PrincipalKind::Desk => Self::Outsider,
        }
    }
}

/// Whether the caller is among the people who took the first step, and needs somebody else for the second.
pub(crate) fn gave_first_word(first: &[common::Principal], context: &Context) -> bool {
    let caller = &context.principal;
    let same = |first: &Principal| first == caller || (is_person(caller) && !is_second_person(first, caller));
    context.standing != Standing::Owner
        && *caller != Principal::insecure()
        && first.iter().filter_map(convert::principal).any(|first| same(&first))
}

/// Refuses a decision about `what` by the person who took the first step, and by callers that are not persons.
///
/// # Errors
/// [`Reason::ReviewerCounted`].
pub(crate) fn require_second_person(first: &[common::Principal], context: &Context, what: &str) -> Result<(), Reject> {
    let caller = &context.principal;
    let why = if !is_person(caller) {
        format!("{caller} is no person")
    } else if gave_first_word(first, context) {
        format!("{caller} {what}")
    } else {
        return Ok(());
    };
    Err(Reject::new(Reason::ReviewerCounted, format!("{why}: another person must decide")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_role_gives_standing_to_people_and_less_of_it_to_systems() {
        use Role::{Associate, Controller, LossPrevention, Operator, PointOfSale, StoreManager};
        for (kind, roles, standing) in [
            (PrincipalKind::User, &[StoreManager][..], Standing::Manager),
            (PrincipalKind::User, &[Operator, LossPrevention], Standing::Manager),
            (PrincipalKind::User, &[Associate], Standing::Associate),
            (PrincipalKind::User, &[Operator, Controller], Standing::Outsider),
            (PrincipalKind::User, &[], Standing::Outsider),
            (PrincipalKind::User, &[Role::Buyer], Standing::Buyer),
            (PrincipalKind::System, &[Role::Buyer], Standing::Outsider),
            (PrincipalKind::System, &Role::ALL, Standing::Associate),
            (PrincipalKind::System, &[PointOfSale], Standing::Associate),
            (PrincipalKind::System, &[Operator], Standing::Outsider),
            (PrincipalKind::Node, &Role::ALL, Standing::Outsider),
            (PrincipalKind::Insecure, &[], Standing::Manager),
        ] {
            let principal = Principal { kind, id: "x".to_owned() };
            assert_eq!(Standing::of(&principal, roles), standing, "{kind:?} {roles:?}");
        }
    }
}
