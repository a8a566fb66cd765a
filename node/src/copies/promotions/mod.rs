//! Promotions at the counter: a copy of the desk's rules, and the site's loans of their budgets (`stockmesh_pricing::budgets`).
//!
//! ```text
//!   desk ══ catalog, grants ══▶ file ──▶ offer: run the engine, hold, remember ──▶ till
//!     ▲                          │                                                  │
//!     ╚══ accounts, closed sales ╝◀── sold, released, voided ◀── verify ◀── Sell, RecordSale
//! ```
//!
//! - An *offer* is one pricing of a basket. It is stored with its holds before the till sees it.
//! - A sale carries only the promotions of one of its stored offers. Any other discount is a price override.
//! - A hold ends with the sale, on the till's word, or after a week. A silent till may have sold, so no shorter timeout frees it.
//! - Limited codes and limits per customer are reserved at the desk. Without the link they are refused.
//!
//! Must not know: stock, taxes, the price list.

mod catalog;
mod fetch;
mod file;
mod offer;
mod sales;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rusqlite::Connection;
use stockmesh_pricing::budgets::Quota;
use stockmesh_service::Cluster;
use stockmesh_types::{Currency, NodeId, Reject};

use catalog::Catalog;
pub use catalog::{BasketOffers, Multibuy, UnitOffer};
use file::{File, Outcome};
pub use offer::Shopper;
pub use sales::{Ending, Offer, OfferedLine, claimed, has_promotions};

use super::side_file::FileError;

/// The place where a counter sells.
#[derive(Clone, Debug)]
pub struct Counter {
    pub node: NodeId,
    pub channel: String,
    pub currency: Currency,
    /// ISO 3166-1 alpha-2; may be empty.
    pub country: String,
    /// Offsets from UTC in seconds, each with the moment from which it holds.
    pub offsets: Vec<(i64, i32)>,
}

/// The promotions of a node's counter.
#[derive(Debug)]
pub struct SitePromotions {
    counter: Counter,
    desk: Cluster,
    file: File,
    catalog: Mutex<Arc<Catalog>>,
    /// Remainders in the whole network, as last heard. They spare the desk a request for each scan once a budget is spent.
    remaining: Mutex<BTreeMap<String, Quota>>,
    /// The last call was answered. Otherwise only the poll tries again, so that no customer waits for a timeout.
    is_linked: AtomicBool,
}

/// Every change under these locks is one assignment: a panic left none half done.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl SitePromotions {
    /// Opens or creates the file. A lost, unreadable or outdated file starts without loans.
    pub fn open(path: &Path, counter: Counter, desk: Cluster) -> Result<Self, FileError> {
        let (file, catalog) = File::open(path)?;
        let catalog = Mutex::new(Arc::new(catalog));
        Ok(Self { counter, desk, file, catalog, remaining: Mutex::default(), is_linked: AtomicBool::new(true) })
    }

    fn catalog(&self) -> Arc<Catalog> {
        Arc::clone(&lock(&self.catalog))
    }

    /// Runs one durable transaction. A fault is `SHUTTING_DOWN`, so that the request is sent again.
    async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Connection) -> Outcome<T> + Send + 'static,
    ) -> Result<T, Reject> {
        let file = self.file.clone();
        Ok(self.file.side.unblock(move || file.transact(work)).await?)
    }
}
