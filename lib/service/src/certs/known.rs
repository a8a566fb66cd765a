//! Finds people who already have a certificate in a CA's folder under another spelling of their name.

use std::collections::BTreeSet;
use std::path::Path;

use stockmesh_types::{Principal, PrincipalKind, same_person};
use x509_parser::pem::parse_x509_pem;

use crate::principal::principals_of;

/// Finds people among `principals` whose names are spelled differently in certificates in `dir`, as `(given, known)`. Files that are not certificates
/// are skipped.
pub(super) fn other_spellings(dir: &Path, principals: &[Principal]) -> BTreeSet<(String, String)> {
    let files = std::fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    let certificates = files.filter(|path| {
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        name.ends_with(".pem") && !name.ends_with("-key.pem")
    });
    let known: BTreeSet<String> = certificates
        .filter_map(|path| std::fs::read(path).ok())
        .filter_map(|pem| parse_x509_pem(&pem).ok().map(|(_, pem)| principals_of(&pem.contents)))
        .flatten()
        .filter(|principal| principal.kind == PrincipalKind::User)
        .map(|principal| principal.id)
        .collect();
    let people = principals.iter().filter(|principal| principal.kind == PrincipalKind::User);
    let alike = people.flat_map(|person| {
        let others = known.iter().filter(move |known| **known != person.id && same_person(known, &person.id));
        others.map(move |known| (person.id.clone(), known.clone()))
    });
    alike.collect()
}
