//! Pagination of lists. A page starts at a position in the records' dense index, so its cost depends only on its length.
//!
//! Must not know: the API's page tokens, the type of the records.

/// One page of a list.
#[derive(Clone, Debug, PartialEq)]
pub struct Page<T> {
    /// Its items.
    pub items: Vec<T>,
    /// Pass this as `after` for the next page; `None` at the end.
    pub next: Option<u64>,
}

/// Maximum records that one filtered page examines, so that a filter with few matches can't stall a replica. The page may then be short.
pub(crate) const LOOKED_AT: usize = 20_000;

/// Collects a page. For each record, `all` yields the position to continue from, and the record's message if it matches.
pub(crate) fn page<T>(limit: usize, all: impl Iterator<Item = (u64, Option<T>)>) -> Page<T> {
    let mut items = Vec::new();
    let mut next = None;
    for (looked, (position, item)) in all.enumerate() {
        // There is more: stop before it, and go on from the one before.
        if items.len() >= limit || looked >= LOOKED_AT {
            return Page { items, next };
        }
        items.extend(item);
        next = Some(position);
    }
    Page { items, next: None }
}
