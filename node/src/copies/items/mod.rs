//! The site's copy of the desk's item master: names, options, pictures and bundles, available even with the link cut.
//!
//! ```text
//!   desk ══ FetchItems, FetchItemPicture ══▶ file ──▶ pages of the floor
//!                                              └────▶ bundles ──▶ sales, as lines of their parts
//! ```
//!
//! Must not know: stock, who may sell.

mod bundles;
mod fetch;
mod file;
mod findings;
mod skus;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, PoisonError, RwLock};

use prost::Message;
use rusqlite::Connection;
use sha2::{Digest, Sha256};
use stockmesh_proto::desk::v1::SiteItem;
use stockmesh_proto::feed::v1::{CounterSaleLine, SoldAtCounter};
use stockmesh_service::clock::now_ms;
use stockmesh_service::restore_log::RestoreLog;
use stockmesh_types::{OrderId, Reject};

pub use bundles::{Bundles, Expansion, SoldBundle, parts_of, taxed_prices};
pub(crate) use findings::Finding;
pub use skus::current_sku;

use super::prices::DayPrices;
use super::side_file::{self, FileError, SideFile};
use crate::actor::MAX_LINES;

#[derive(Debug)]
struct Shared {
    side: SideFile,
    /// Every sale looks its lines up here. Other items are too many for memory.
    bundles: RwLock<Arc<Bundles>>,
}

/// The item master of a node. Cheap to clone; by default it is empty.
#[derive(Clone, Debug, Default)]
pub struct SiteItems(Option<Arc<Shared>>);

/// The product's name with the variant's options: `Hoodie, Navy, M`.
#[must_use]
pub fn full_name(item: &SiteItem) -> String {
    let name = if item.name.is_empty() { current_sku(item) } else { item.name.as_str() };
    let options = item.options.iter().map(|option| option.value.as_str());
    std::iter::once(name).chain(options).collect::<Vec<_>>().join(", ")
}

/// Media type of a picture, by its first bytes. Formats that can carry scripts have none.
#[must_use]
pub fn media_type(content: &[u8]) -> Option<&'static str> {
    match content {
        [0xff, 0xd8, 0xff, ..] => Some("image/jpeg"),
        [0x89, b'P', b'N', b'G', ..] => Some("image/png"),
        [b'G', b'I', b'F', b'8', ..] => Some("image/gif"),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Some("image/webp"),
        _ => None,
    }
}

/// SHA-256, in the form in which items name their pictures.
#[must_use]
pub fn hash_of(content: &[u8]) -> String {
    hex::encode(Sha256::digest(content))
}

/// Copies an item file, which may be in use, for a backup. The restored site fetches the items again, with their pictures.
///
/// # Errors
/// SQLite's. The copy must then be removed.
pub fn copy_items(from: &Path, to: &Path) -> rusqlite::Result<()> {
    side_file::copy(from, to, "DELETE FROM picture; UPDATE desk SET position = ''; VACUUM")
}

/// Pages do without the master when its file fails.
fn or_nothing<T: Default>(read: Result<T, FileError>) -> T {
    read.inspect_err(|error| tracing::warn!(%error, "the item master can't be read")).unwrap_or_default()
}

impl SiteItems {
    /// Opens or creates the file. An unreadable file is replaced, because the desk has the items.
    ///
    /// # Errors
    /// SQLite or the disk failed.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        let (side, bundles) = SideFile::open(path, &file::KIND, |connection| {
            connection.execute_batch(findings::TABLES)?;
            connection.execute_batch(skus::TABLES)?;
            Ok(file::bundles(connection)?)
        })?;
        Ok(Self(Some(Arc::new(Shared { side, bundles: RwLock::new(Arc::new(Bundles::new(bundles))) }))))
    }

    /// Sends the rows that the desk does not have to the restore log.
    ///
    /// # Errors
    /// SQLite's.
    pub fn log_to(&self, log: &RestoreLog) -> rusqlite::Result<()> {
        self.0.as_ref().map_or(Ok(()), |shared| shared.side.log_to(log, &["finding", "sale"]))
    }

    async fn with<T: Default + Send + 'static>(
        &self,
        work: impl FnOnce(&mut Connection) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, FileError> {
        let Some(shared) = &self.0 else { return Ok(T::default()) };
        shared.side.with(work).await
    }

    /// All bundles.
    #[must_use]
    pub fn bundles(&self) -> Arc<Bundles> {
        let Some(shared) = &self.0 else { return Arc::default() };
        Arc::clone(&shared.bundles.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// The items among `skus` that the master has. Pictures that have not arrived are left out.
    pub async fn find(&self, skus: BTreeSet<String>) -> BTreeMap<String, SiteItem> {
        or_nothing(self.with(move |connection| file::items(connection, skus)).await)
    }

    /// Content of a picture.
    pub async fn picture(&self, hash: String) -> Option<Vec<u8>> {
        or_nothing(self.with(move |connection| file::picture(connection, &hash)).await)
    }

    /// The lines of a sale with each bundle replaced by its parts; `None`: it has no bundle.
    ///
    /// The first expansion of a sale is stored. So a repeat or a void has the same lines, even after prices or parts have changed.
    ///
    /// # Errors
    /// A reject for an invalid bundle line; `SHUTTING_DOWN` if the file fails, so that the sale is sent again.
    pub async fn expand(
        &self,
        sale_id: &str,
        lines: &[CounterSaleLine],
        prices: &DayPrices,
    ) -> Result<Option<Vec<CounterSaleLine>>, Reject> {
        let bundles = self.bundles();
        // The node refuses an invalid number and too many lines, and names the field.
        if !bundles.is_in(lines) || lines.len() > MAX_LINES || OrderId::new(sale_id).is_err() {
            return Ok(None);
        }
        let entered = hash_of(&SoldAtCounter { lines: lines.to_vec(), ..SoldAtCounter::default() }.encode_to_vec());
        let (sale_id, fresh) = (sale_id.to_owned(), bundles.expand(lines, prices)?);
        let first =
            self.with(move |connection| file::keep_sale(connection, &sale_id, &entered, fresh, now_ms())).await?;
        Ok(Some(first.lines))
    }

    /// Expansions under a sale's number: one for each basket that was tried, booked or not.
    pub async fn expansions(&self, sale_id: String) -> Vec<Expansion> {
        or_nothing(self.with(move |connection| file::sales(connection, &sale_id)).await)
    }
}
