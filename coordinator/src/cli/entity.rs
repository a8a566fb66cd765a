//! Checks the legal entity when a node is registered. A mistyped name would open separate books, and a node can't change its entity.
//!
//! Must not know: how finance uses entities.

use std::collections::BTreeSet;

use stockmesh_proto::coordinator::v1::Node;
use tonic::Code;

use super::master::list_nodes;
use super::{Asking, CliError};

/// Returns the known legal entities if `entity` is new, and none if it is known. Refuses a new name that looks like a typo of a known name, unless
/// `meant` is set.
pub(super) async fn check_entity(asking: &Asking, entity: &str, meant: bool) -> Result<BTreeSet<String>, CliError> {
    let Some(known) = known_entities(list_nodes(asking).await)? else { return Ok(BTreeSet::new()) };
    if known.contains(entity) {
        return Ok(BTreeSet::new());
    }
    match known.iter().find(|known| !meant && looks_like(entity, known)) {
        None => Ok(known),
        Some(similar) => Err(CliError::Usage(format!(
            "no node belongs to {entity}, and finance would open books for it beside those of {similar}: write `--entity {similar}`, or add \
             `--new-entity` when it is another legal entity"
        ))),
    }
}

/// Legal entities of the listed nodes. `None`: the caller may register nodes but not list them, so the entity is accepted unchecked.
fn known_entities(listed: Result<Vec<Node>, CliError>) -> Result<Option<BTreeSet<String>>, CliError> {
    match listed {
        Ok(nodes) => Ok(Some(nodes.into_iter().map(|node| node.legal_entity).collect())),
        Err(CliError::Status(status)) if status.code() == Code::PermissionDenied => Ok(None),
        Err(error) => Err(error),
    }
}

/// Whether `typed` may be a typo of `known`: a different case, or two adjacent letters swapped. Swapped digits do not count, nor do swaps in
/// two-letter names.
fn looks_like(typed: &str, known: &str) -> bool {
    let letters = |name: &str| name.to_lowercase().chars().collect::<Vec<char>>();
    let (typed, known) = (letters(typed), letters(known));
    if typed.len() != known.len() {
        return false;
    }
    let differ: Vec<usize> = (0..typed.len()).filter(|at| typed[*at] != known[*at]).collect();
    match differ.as_slice() {
        [] => true,
        [one, two] => {
            let exchanged = one + 1 == *two && (typed[*one], typed[*two]) == (known[*two], known[*one]);
            exchanged && typed.len() > 2 && typed[*one].is_alphabetic() && typed[*two].is_alphabetic()
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use tonic::Status;

    use super::*;

    #[test]
    fn only_a_caller_who_may_not_list_nodes_skips_the_check() {
        let listed = |status: Status| known_entities(Err(status.into()));
        assert_eq!(listed(Status::permission_denied("")).unwrap(), None);
        for status in [Status::unavailable(""), Status::deadline_exceeded(""), Status::unauthenticated("")] {
            let code = status.code();
            assert!(matches!(listed(status), Err(CliError::Status(status)) if status.code() == code));
        }
        let node = Node { legal_entity: "uk".into(), ..Node::default() };
        assert_eq!(known_entities(Ok(vec![node])).unwrap(), Some(["uk".to_owned()].into()));
    }

    #[test]
    fn a_mistyped_name_looks_like_the_right_one() {
        for (typed, known, alike) in [
            ("main", "MAIN", true),
            ("MIAN", "MAIN", true),
            ("Mian", "MAIN", true),
            ("uk", "UK", true),
            ("ku", "uk", false),
            ("ie", "uk", false),
            ("SHOP-12", "SHOP-21", false),
            ("MAIN-2", "MAIN", false),
            ("NIAM", "MAIN", false),
        ] {
            assert_eq!(looks_like(typed, known), alike, "{typed} {known}");
        }
    }
}
