//! The stock of a shop that can't ask at checkout, and has several locations.

use std::collections::BTreeMap;
use std::time::Duration;

use super::ShopError;

/// A tracked variant at a mapped location.
#[derive(Clone, Debug)]
pub struct LocatedLevel {
    pub variant_id: String,
    pub inventory_item_id: String,
    pub location: String,
    /// `None`: all sites without a location of their own.
    pub site: Option<String>,
    /// `None`: the variant is not stocked there.
    pub available: Option<i64>,
    /// Units of unfulfilled orders and drafts.
    pub committed: i64,
    /// The part of `committed` that the shop's own figure still includes, so a write adds it to the available units.
    pub held: i64,
    /// Another variant shows the item's stock.
    pub is_duplicate: bool,
    pub oversells: bool,
}

/// The outcome of writing an item's levels.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LevelOutcome {
    Set,
    /// A level has changed since it was read. A low level that had to fall is 0 for now.
    Stale,
    /// The shop may still sell by an earlier level, or report such a sale. The item is checked again after this pause.
    Pending(Duration),
    Refused(String),
}

#[tonic::async_trait]
pub trait Inventory: Send + Sync {
    /// The levels of those items whose stock the shop counts.
    async fn read_levels(&self, items: &[String]) -> Result<BTreeMap<String, Vec<LocatedLevel>>, ShopError>;

    /// The variant and the unfulfilled units of each order line that the shop still has.
    async fn open_lines(&self, ids: &[String]) -> Result<BTreeMap<String, (String, i64)>, ShopError>;

    /// Compares and sets levels. Each group has the levels of one item, which change together or not at all.
    async fn write_levels(&self, groups: &[Vec<(LocatedLevel, i64)>]) -> Result<Vec<LevelOutcome>, ShopError>;

    /// The outcome for an item whose levels need no write, at a shop that applies writes or reports sales late. `releases`: set-aside units would go.
    fn standing(&self, _levels: &[LocatedLevel], _releases: bool) -> LevelOutcome {
        LevelOutcome::Set
    }
}
