//! The current SKUs of renamed items in memory, so that pages show them without a query. Every other item's SKU is its id.
//!
//! One capability keeps the directory up to date.
//! Must not know: the table behind it.

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};

#[derive(Debug, Default)]
struct Renames {
    last_number: u64,
    by_item: BTreeMap<String, String>,
}

/// Current SKUs by item id. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct SkuDirectory(Arc<RwLock<Renames>>);

impl SkuDirectory {
    /// The number of the latest rename that it has.
    #[must_use]
    pub fn last_number(&self) -> u64 {
        self.0.read().unwrap_or_else(PoisonError::into_inner).last_number
    }

    /// Takes renames in their order, each as number, item id and SKU. It skips those that it has, so concurrent readers can't undo one.
    pub fn add(&self, renames: Vec<(u64, String, String)>) {
        let mut known = self.0.write().unwrap_or_else(PoisonError::into_inner);
        for (number, item, sku) in renames {
            if number > known.last_number {
                known.last_number = number;
                known.by_item.insert(item, sku);
            }
        }
    }

    pub(super) fn get(&self, item: &str) -> Option<String> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).by_item.get(item).cloned()
    }
}
