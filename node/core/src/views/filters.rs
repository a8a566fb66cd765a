//! Validates list filters: only values that the node knows are accepted. Otherwise a typo would give an empty page that reads like "there is
//! nothing".
//!
//! Must not know: pages, the API. Document numbers are lookups, not filters: an unknown number is simply not found.

use std::ops::Bound;

use stockmesh_types::{ItemId, Reason, Reject, StockKey};

use crate::site::Label;
use crate::state::NodeState;

impl NodeState {
    /// Accepts an item that is ranged here, or that has or had stock.
    ///
    /// # Errors
    /// [`Reason::UnknownItem`].
    pub fn check_item(&self, item: Option<&ItemId>) -> Result<(), Reject> {
        let Some(item) = item else { return Ok(()) };
        let stocked = || self.cells_from(Bound::Included(StockKey::of(item.clone()))).next();
        if self.item(item).is_some() || stocked().is_some_and(|(key, _)| key.item == *item) {
            return Ok(());
        }
        let message = format!("node {} knows no item {item}", self.identity().node);
        Err(Reject::new(Reason::UnknownItem, message).field("item"))
    }

    /// Accepts a bin of this site.
    ///
    /// # Errors
    /// [`Reason::UnknownBin`].
    pub fn check_bin(&self, bin: Option<&Label>) -> Result<(), Reject> {
        let known = |bin: &Label| self.site().bin(bin).is_some();
        if bin.is_none_or(known) {
            return Ok(());
        }
        let message = format!("node {} has no bin {}", self.identity().node, bin.map_or("", Label::as_str));
        Err(Reject::new(Reason::UnknownBin, message).field("bin"))
    }

    /// Accepts a zone in which this site has a bin.
    ///
    /// # Errors
    /// [`Reason::UnknownBin`].
    pub fn check_zone(&self, zone: Option<&Label>) -> Result<(), Reject> {
        let Some(zone) = zone else { return Ok(()) };
        if !self.site().list_bins(None, 1, Some(zone)).entries.is_empty() {
            return Ok(());
        }
        let message = format!("node {} has no bin in a zone {zone}", self.identity().node);
        Err(Reject::new(Reason::UnknownBin, message).field("zone"))
    }
}
