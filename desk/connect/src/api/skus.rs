//! Lets any JSON request name an item by its current or a former SKU. The services know only its id, and answers have that.

use desk_catalog::items::catalog;
use kit::Desk;
use prost_reflect::{DynamicMessage, Value};
use stockmesh_types::Reject;

/// The contract's names of fields that hold an item's id, or a list of them.
const ITEM_FIELDS: [&str; 4] = ["item", "items", "excluded_items", "like_item"];

fn collect<'a>(value: &'a mut Value, names_item: bool, found: &mut Vec<&'a mut String>) {
    match value {
        Value::String(sku) => found.extend(names_item.then_some(sku)),
        Value::List(values) => {
            for value in values {
                collect(value, names_item, found);
            }
        }
        Value::Message(message) => collect_fields(message, found),
        _ => {}
    }
}

fn collect_fields<'a>(message: &'a mut DynamicMessage, found: &mut Vec<&'a mut String>) {
    for (field, value) in message.fields_mut() {
        collect(value, ITEM_FIELDS.contains(&field.name()), found);
    }
}

pub async fn resolve(desk: &Desk, request: &mut DynamicMessage) -> Result<(), Reject> {
    let mut skus = Vec::new();
    collect_fields(request, &mut skus);
    catalog::resolve_skus(desk, skus).await
}
