//! Events of the item master and the price list. They only name an SKU, and the log keeps the latest of each type and SKU.
//!
//! They are recorded only while an endpoint names their type, so that an import of 100,000 items does not flood endpoints that take all types.

use kit::store::{Connection, StoreError};
use stockmesh_proto::desk::v1::ItemData;
use stockmesh_proto::desk::v1::event::Data;

use super::{endpoints, log};

pub const PRODUCT_CHANGED: &str = "product.changed";
pub const PRICE_CHANGED: &str = "price.changed";
pub(super) const TYPES: [&str; 2] = [PRODUCT_CHANGED, PRICE_CHANGED];

/// Records an event of one of these types for each SKU.
pub fn tell_items(connection: &Connection, kind: &str, items: Vec<ItemData>, now_ms: i64) -> Result<(), StoreError> {
    if endpoints::all(connection)?.iter().any(|endpoint| endpoint.types.iter().any(|name| name == kind)) {
        for item in items {
            log::replace_as(connection, kind, &format!("{kind} {}", item.item), now_ms, Data::ItemChanged(item))?;
        }
    }
    Ok(())
}
