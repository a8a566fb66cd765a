//! Lets any JSON request name an item by its current or a former SKU. The services know only its id, and answers have that.

use desk_catalog::items::catalog;
use kit::Desk;
use prost_reflect::DynamicMessage;
use stockmesh_service::notes::texts_of;
use stockmesh_types::Reject;

/// The contract's names of fields that hold an item's id, or a list of them.
const ITEM_FIELDS: [&str; 4] = ["item", "items", "excluded_items", "like_item"];

pub async fn resolve(desk: &Desk, request: &mut DynamicMessage) -> Result<(), Reject> {
    let texts = texts_of(request, &|name| ITEM_FIELDS.contains(&name));
    catalog::resolve_skus(desk, texts).await
}
