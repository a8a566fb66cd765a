//! Reads the audit log: by filters or by a search for a name, with each subject's present name.
//!
//! Names are looked up when an entry is shown, so an erased customer has none.
//! Must not know: any kind of subject. Their capabilities name them.

use std::collections::BTreeSet;

use kit::store::{Connection, StoreError, audit, params};
use kit::web::service_client::ServiceClient;
use stockmesh_office_proto::v1::AuditEntry;

/// Subjects that one search covers.
const MAX_SUBJECTS: usize = 200;

/// One filter for each subject and each person that the text names.
fn searched(
    connection: &Connection,
    viewer: &ServiceClient,
    filter: &audit::Filter,
    text: &str,
) -> Result<Vec<audit::Filter>, StoreError> {
    let lower = text.to_lowercase();
    let mut people: Vec<String> = connection.all("SELECT name FROM account", params![])?;
    people.retain(|name| name.to_lowercase().contains(&lower));
    let mut subjects = vec![text.to_owned(), text.to_uppercase()];
    subjects.extend(people.iter().cloned());
    // The steps of a document add words to its number.
    let (sql, number) =
        ("SELECT DISTINCT subject FROM action WHERE subject > ?1 AND subject < ?2 LIMIT 20", text.to_uppercase());
    subjects.extend(connection.all::<String, _>(sql, params![number, format!("{number}0")])?);
    for capability in viewer.desk.config.capabilities {
        subjects.extend(capability.audit_subjects(connection, text)?);
    }
    let subjects: BTreeSet<String> = subjects.into_iter().take(MAX_SUBJECTS).collect();
    let fits = |chosen: &str, found: &String| chosen.is_empty() || chosen == found;
    let about = subjects.into_iter().filter(|subject| fits(&filter.subject, subject));
    let by = people.iter().map(|name| format!("user/{name}")).filter(|by| fits(&filter.by, by));
    let about = about.map(|subject| audit::Filter { subject, ..filter.clone() });
    Ok(about.chain(by.map(|by| audit::Filter { by, ..filter.clone() })).collect())
}

fn name(connection: &Connection, viewer: &ServiceClient, entry: &mut AuditEntry) -> Result<(), StoreError> {
    for capability in viewer.desk.config.capabilities {
        if let Some(name) = capability.audit_name(connection, viewer, entry)? {
            entry.subject_name = name;
            break;
        }
    }
    if let Some(at) = entry.changes.iter().position(|change| change.field == audit::SUMMARY) {
        let summary = entry.changes.remove(at).after;
        if entry.subject_name.is_empty() {
            entry.subject_name = summary;
        }
    }
    Ok(())
}

/// Matching entries, the latest first.
pub fn find(
    connection: &Connection,
    viewer: &ServiceClient,
    filter: audit::Filter,
    search: &str,
    size: usize,
) -> Result<Vec<AuditEntry>, StoreError> {
    let filters = if search.is_empty() { vec![filter] } else { searched(connection, viewer, &filter, search)? };
    let mut entries = Vec::new();
    for filter in filters {
        entries.extend(audit::find(connection, &filter, size)?);
    }
    entries.sort_by_key(|entry| std::cmp::Reverse((entry.time_ms, entry.number)));
    entries.dedup_by_key(|entry| entry.number);
    entries.truncate(size);
    entries.iter_mut().try_for_each(|entry| name(connection, viewer, entry))?;
    Ok(entries)
}
