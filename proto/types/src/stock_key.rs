//! Stock keys: units with the same key are interchangeable for promising.

use std::cmp::Ordering;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::ids::ItemId;
use crate::reject::{Reason, Reject};

/// Grade of a unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Grade {
    /// As made.
    New,
    /// Used, and brought back to a sellable state.
    Refurbished,
}

/// Item, grade, owner and shelf-life class.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StockKey {
    /// Item.
    pub item: ItemId,
    /// Grade.
    pub grade: Grade,
    /// Owner, when it is not the retailer; empty otherwise.
    pub owner: String,
    /// Shelf-life class; empty: none.
    pub shelf_life_class: String,
}

/// Compares texts that are often empty. `memcmp` is slow on the dangling pointer of an empty text.
#[inline]
pub(crate) fn compare_texts(a: &str, b: &str) -> Ordering {
    if a.is_empty() || b.is_empty() { a.len().cmp(&b.len()) } else { a.cmp(b) }
}

/// Field by field. Owner and class are nearly always empty.
impl Ord for StockKey {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        let Self { item, grade, owner, shelf_life_class } = self;
        (item, grade)
            .cmp(&(&other.item, &other.grade))
            .then_with(|| compare_texts(owner, &other.owner))
            .then_with(|| compare_texts(shelf_life_class, &other.shelf_life_class))
    }
}

impl PartialOrd for StockKey {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl StockKey {
    /// The retailer's own new units of an item.
    #[must_use]
    pub fn of(item: ItemId) -> Self {
        Self { item, grade: Grade::New, owner: String::new(), shelf_life_class: String::new() }
    }

    /// Checks the optional parts.
    ///
    /// # Errors
    /// [`Reason::InvalidId`] when owner or shelf-life class is longer than 32 characters or has characters other than A-Z a-z 0-9 -.
    pub fn new(item: ItemId, grade: Grade, owner: String, shelf_life_class: String) -> Result<Self, Reject> {
        Self::check_parts(&owner, &shelf_life_class)?;
        Ok(Self { item, grade, owner, shelf_life_class })
    }

    /// Checks the optional parts without creating a key.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn check_parts(owner: &str, shelf_life_class: &str) -> Result<(), Reject> {
        for (name, text) in [("owner", owner), ("shelf_life_class", shelf_life_class)] {
            if text.len() > 32 || !text.chars().all(|c| c.is_ascii_alphanumeric() || c == '-') {
                let shown: String = text.chars().take(80).collect();
                return Err(Reject::new(
                    Reason::InvalidId,
                    format!("{name} {shown:?} is not at most 32 characters of A-Z a-z 0-9 -"),
                ));
            }
        }
        Ok(())
    }
}

impl fmt::Display for StockKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.item)?;
        if self.grade == Grade::Refurbished {
            write!(f, "+refurbished")?;
        }
        if !self.owner.is_empty() {
            write!(f, "+owner:{}", self.owner)?;
        }
        if !self.shelf_life_class.is_empty() {
            write!(f, "+life:{}", self.shelf_life_class)?;
        }
        Ok(())
    }
}

impl fmt::Debug for StockKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Stores and snapshots list stock keys in this order.
    #[test]
    fn keys_sort_by_item_then_grade_then_owner_then_class() {
        let mut sorted = Vec::new();
        for item in ["A", "AB", "B"] {
            for grade in [Grade::New, Grade::Refurbished] {
                for owner in ["", "acme", "bolt"] {
                    for class in ["", "fresh"] {
                        let item = ItemId::new(item).unwrap();
                        sorted.push(StockKey::new(item, grade, owner.into(), class.into()).unwrap());
                    }
                }
            }
        }
        for (m, one) in sorted.iter().enumerate() {
            for (n, other) in sorted.iter().enumerate() {
                assert_eq!(one.cmp(other), m.cmp(&n), "{one} and {other}");
            }
        }
    }
}
