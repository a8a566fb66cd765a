//! Decides whether two names refer to the same person, and whether a caller counts as the second person under a two-person rule.
//!
//! Records keep names as they were given. Only comparisons go through here.

use crate::principal::{Principal, PrincipalKind};

/// Whether two names mean one person. Letter case and blanks around a name make no difference, in any script that has
/// letter case.
#[must_use]
pub fn same_person(one: &str, other: &str) -> bool {
    // Upper case first: it joins letters that have several lower cases, such as `ß` and `ss`, or `σ` and `ς`.
    let folded = |name: &str| name.trim().to_uppercase().to_lowercase();
    one == other || folded(one) == folded(other)
}

/// Whether `second` may decide as the second person about what `first` did: a person, and another one than `first`.
///
/// A system or service may be the first party, but never the second person. [`Principal::insecure`] counts as anybody, because people can't be told
/// apart when nobody is authenticated or named.
#[must_use]
pub fn is_second_person(first: &Principal, second: &Principal) -> bool {
    if *second == Principal::insecure() {
        return true;
    }
    is_person(second) && !(is_person(first) && same_person(&first.id, &second.id))
}

/// Whether a principal is a person. A name that a request gives on an unauthenticated connection counts as a person.
#[must_use]
pub fn is_person(principal: &Principal) -> bool {
    match principal.kind {
        PrincipalKind::User | PrincipalKind::Insecure => true,
        PrincipalKind::Node
        | PrincipalKind::Coordinator
        | PrincipalKind::Finance
        | PrincipalKind::System
        | PrincipalKind::Desk => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_means_one_person_however_it_is_written() {
        for (one, other, same) in [
            ("dana", "dana", true),
            ("dana", "Dana", true),
            ("dana", " DANA\t", true),
            ("Zoë", "ZOË", true),
            ("Weiß", "WEISS", true),
            ("Νίκος", "ΝΊΚΟΣ", true),
            ("Дана", "дана", true),
            ("dana", "dan", false),
            ("dana", "da na", false),
            ("dana", "dana@example.com", false),
            ("Zoë", "Zoe", false),
        ] {
            assert_eq!(same_person(one, other), same, "{one:?} and {other:?}");
            assert_eq!(same_person(other, one), same, "{other:?} and {one:?}");
        }
    }

    #[test]
    fn the_second_person_is_a_person_and_another_one() {
        use PrincipalKind::{Coordinator, Finance, Insecure, Node, System, User};
        let principal = |(kind, id): (PrincipalKind, &str)| Principal { kind, id: id.to_owned() };
        for (first, second, counts) in [
            ((User, "dana"), (User, "ben"), true),
            ((User, "dana"), (User, "dana"), false),
            ((User, "dana"), (User, "Dana"), false),
            ((User, "dana"), (System, "erp"), false),
            ((User, "dana"), (Node, "dc-1"), false),
            ((User, "dana"), (Coordinator, "1"), false),
            ((User, "dana"), (Finance, "main"), false),
            // A system's name is not a person's.
            ((System, "dana"), (User, "dana"), true),
            ((System, "erp"), (System, "robot"), false),
            // Named by a request on loopback.
            ((Insecure, "ann"), (Insecure, "Ann"), false),
            ((Insecure, "ann"), (Insecure, "ben"), true),
            ((User, "ann"), (Insecure, "ann"), false),
            // Named by nobody.
            ((Insecure, "loopback"), (Insecure, "loopback"), true),
        ] {
            let (first, second) = (principal(first), principal(second));
            assert_eq!(is_second_person(&first, &second), counts, "{first}, then {second}");
        }
    }
}
