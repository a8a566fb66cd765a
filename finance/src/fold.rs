//! Recomputes the books from the archived raw feeds alone, into a separate file, and compares them with the stored books. The comparison covers the
//! chain's head, cursors, accounts, stock records and facts in suspense.
//!
//! The archive records the order of arrival and the posting settings. The same order gives the same bytes, so even the chain's hash must agree. The
//! check only reads the books, and may run beside the service.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use stockmesh_proto::entry::Head;
use stockmesh_types::FeedId;

pub use crate::anew::FoldError;
use crate::anew::{archived_facts, post_all};
use crate::store::{
    Account, FILE_NAME, Finding, OfficeRow, Page, Reader, StockRow, StoreError, SuspenseRow, lock, open_reader,
};

/// Name of the check in findings.
const CHECK: &str = "raw feeds";
/// Name prefix of the folders for recomputed books.
const PREFIX: &str = "stockmesh-verify-";
/// Subfolder with the recomputed books.
const BOOKS: &str = "books";
/// Rows that are compared at a time.
const PAGE: usize = 1_000;
/// The comparison of a list stops after this many findings.
const MAX_FINDINGS: usize = 100;

/// Result of the comparison.
#[derive(Clone, Debug, Default)]
pub struct Fold {
    /// Facts reposted.
    pub facts: u64,
    /// Why the books were not recomputed: the archive lacks facts. Empty if they were recomputed.
    pub impossible: String,
    /// Differences; empty: none.
    pub findings: Vec<Finding>,
    /// The keys that countersigned entries which arrived sealed.
    pub seal_keys: BTreeSet<Vec<u8>>,
}

impl Fold {
    fn wrong(&mut self, detail: String) {
        self.findings.push(Finding { check: CHECK, detail });
    }
}

/// Reposts every archived fact in a new folder below `scratch`, and compares the books. `progress` receives the number of facts done and the total.
///
/// # Errors
/// See [`FoldError`]; differences are in the result.
pub fn fold(reader: &Reader, scratch: &Path, mut progress: impl FnMut(u64, u64)) -> Result<Fold, FoldError> {
    remove_left_behind(scratch)?;
    let folder = tempfile::Builder::new().prefix(PREFIX).tempdir_in(scratch)?;
    // The books' own lock ends before they are compared.
    let _in_use = lock(folder.path())?;
    let books = folder.path().join(BOOKS);
    reader.snapshot(|reader| {
        let mut result = Fold::default();
        let facts = match archived_facts(reader)? {
            Ok(facts) => facts,
            Err(missing) => {
                result.impossible = missing;
                return Ok(result);
            }
        };
        let made = post_all(
            reader,
            &books,
            |settings| settings,
            |done| {
                result.facts = done;
                progress(done, facts);
            },
        )?;
        match made {
            Ok(made) => result.seal_keys = made.seal_keys,
            Err(detail) => {
                result.wrong(detail);
                return Ok(result);
            }
        }
        compare(reader, &open_reader(&books)?, &mut result)?;
        Ok(result)
    })
}

/// Removes copies of the books left by killed recomputations. A running recomputation keeps its copy locked.
fn remove_left_behind(scratch: &Path) -> std::io::Result<()> {
    for entry in std::fs::read_dir(scratch)? {
        let entry = entry?;
        // A folder without books may be new, and not locked yet. Earlier releases had no subfolder.
        let has_books = || [BOOKS, FILE_NAME].iter().any(|name| entry.path().join(name).exists());
        if !entry.file_name().to_string_lossy().starts_with(PREFIX) || !has_books() {
            continue;
        }
        if let Ok(_unused) = lock(&entry.path()) {
            // A folder that can't be removed only takes room.
            let _ = std::fs::remove_dir_all(entry.path());
        }
    }
    Ok(())
}

fn compare(kept: &Reader, again: &Reader, result: &mut Fold) -> Result<(), StoreError> {
    let (place, other) = (kept.place()?, again.place()?);
    if place.meta.head != other.meta.head {
        let (ours, theirs) = (place.meta.head.number, other.meta.head.number);
        let first = first_difference(kept, again, ours.min(theirs))?;
        result.wrong(format!(
            "the journal has {ours} entries, the raw feeds give {theirs}; entry {first} is the first that differs"
        ));
    }
    if place.cursors != other.cursors {
        for feed in place.cursors.keys().chain(other.cursors.keys()).collect::<BTreeSet<_>>() {
            let seq = |of: &BTreeMap<FeedId, Head>| of.get(feed).map_or(0, |head| head.seq);
            if place.cursors.get(feed) != other.cursors.get(feed) {
                let (ours, theirs) = (seq(&place.cursors), seq(&other.cursors));
                result
                    .wrong(format!("{feed} is posted up to {ours}, and archived up to {theirs}, or with another hash"));
            }
        }
    }
    compare_accounts(&kept.balances("")?, &again.balances("")?, result);
    compare_lists(
        "documents",
        |after: Option<&OfficeRow>| kept.office_all(after.map_or("", |row| &row.id), PAGE),
        |after: Option<&OfficeRow>| again.office_all(after.map_or("", |row| &row.id), PAGE),
        |row| format!("{} as {:?}", row.id, row.record),
        result,
    )?;
    compare_lists(
        "stock",
        |after: Option<&StockRow>| kept.stock(after.unwrap_or(&StockRow::default()), PAGE, ""),
        |after: Option<&StockRow>| again.stock(after.unwrap_or(&StockRow::default()), PAGE, ""),
        |row| format!("{} at {}: {} units at {}", row.item, row.node, row.quantity, row.value_minor),
        result,
    )?;
    compare_lists(
        "suspense",
        |after: Option<&SuspenseRow>| kept.suspense(after.map_or(0, |row| row.id), PAGE),
        |after: Option<&SuspenseRow>| again.suspense(after.map_or(0, |row| row.id), PAGE),
        |row| format!("{} of entry {} of {}", row.reason, row.source.seq, row.source.feed),
        result,
    )
}

/// The first entry whose chain hash differs. All earlier entries are equal, because each hash depends on the previous hashes.
fn first_difference(kept: &Reader, again: &Reader, common: u64) -> Result<u64, StoreError> {
    let (mut same, mut differs) = (0, common + 1);
    while same + 1 < differs {
        let middle = u64::midpoint(same, differs);
        let equal = kept.entry_hash(middle)? == again.entry_hash(middle)?;
        *(if equal { &mut same } else { &mut differs }) = middle;
    }
    Ok(differs)
}

fn compare_accounts(kept: &[Account], again: &[Account], result: &mut Fold) {
    let by_key = |accounts: &[Account]| -> BTreeMap<_, _> {
        let key = |one: &Account| (one.entity.clone(), one.name.clone(), one.currency);
        accounts.iter().map(|one| (key(one), (one.debit_minor, one.credit_minor))).collect()
    };
    let (ours, theirs) = (by_key(kept), by_key(again));
    let keys: BTreeSet<_> = ours.keys().chain(theirs.keys()).collect();
    for key in keys.into_iter().filter(|key| ours.get(*key) != theirs.get(*key)).take(MAX_FINDINGS) {
        let of = |sums: &BTreeMap<_, (i64, i64)>| sums.get(key).copied().unwrap_or_default();
        let ((debit, credit), (other_debit, other_credit)) = (of(&ours), of(&theirs));
        let (entity, name, currency) = key;
        result.wrong(format!(
            "{name} of {entity} in {currency}: the books say {debit} debit, {credit} credit, the raw feeds give \
             {other_debit}, {other_credit} (minor units)"
        ));
    }
}

/// Compares two ordered lists row by row, a page at a time.
fn compare_lists<T: PartialEq + Clone>(
    list: &str,
    kept: impl Fn(Option<&T>) -> Result<Page<T>, StoreError>,
    again: impl Fn(Option<&T>) -> Result<Page<T>, StoreError>,
    show: impl Fn(&T) -> String,
    result: &mut Fold,
) -> Result<(), StoreError> {
    let mut after: Option<T> = None;
    loop {
        let (ours, theirs) = (kept(after.as_ref())?, again(after.as_ref())?);
        if let Some(at) =
            (0..ours.rows.len().max(theirs.rows.len())).find(|at| ours.rows.get(*at) != theirs.rows.get(*at))
        {
            let shown = |row: Option<&T>| row.map_or("nothing".to_owned(), &show);
            let (ours, theirs) = (shown(ours.rows.get(at)), shown(theirs.rows.get(at)));
            // Rows behind it may have moved: the first difference says where to look.
            result.wrong(format!("{list}: the books have {ours}, the raw feeds give {theirs}"));
            return Ok(());
        }
        if !ours.more {
            return Ok(());
        }
        after = ours.rows.last().cloned();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_of_killed_recomputations_are_removed() {
        let scratch = tempfile::tempdir().unwrap();
        let [left, running, other] = ["stockmesh-verify-a", "stockmesh-verify-b", "other"].map(|name| {
            let folder = scratch.path().join(name);
            std::fs::create_dir(&folder).unwrap();
            std::fs::write(folder.join("books.sqlite"), "books").unwrap();
            folder
        });
        let _locked = lock(&running).unwrap();
        let starting = scratch.path().join("stockmesh-verify-c");
        std::fs::create_dir(&starting).unwrap();
        remove_left_behind(scratch.path()).unwrap();
        assert_eq!([left, running, starting, other].map(|folder| folder.exists()), [false, true, true, true]);
    }
}
