//! Plans the edits of one product against the tables, with the rules that span products. The preview and the job use the same plan.

use kit::store::{Connection, Stop, params};
use serde::{Deserialize, Serialize};
use stockmesh_desk_core::items::{JOIN, Product, SKU, Values, Variant, check, differences, edit, field_path};
use stockmesh_office_proto::v1::{FieldDifference, ProductEdit};
use stockmesh_types::{ItemId, Reason, Reject};

use super::{categories, products};

/// The result of valid edits.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Plan {
    pub after: Product,
    /// Products whose single variant moves into this one.
    pub joined: Vec<Product>,
}

fn refuse<T>(reason: Reason, item: &str, field: &str, message: String) -> Result<T, Stop> {
    Err(Reject::new(reason, message).field(field_path(item, field)).into())
}

fn joined(connection: &Connection, request: &ProductEdit) -> Result<Vec<Product>, Stop> {
    let mut sources: Vec<Product> = Vec::new();
    for one in request.edits.iter().filter(|one| one.field == JOIN) {
        let item = &one.item;
        if one.value != request.product_id {
            return refuse(Reason::InvalidValue, item, JOIN, "an item can only move into the edited product".into());
        }
        let Some(product_id) = products::product_id_of(connection, item)? else {
            return refuse(Reason::UnknownItem, item, JOIN, format!("there is no item {item:?}"));
        };
        if product_id == request.product_id || sources.iter().any(|source| source.id == product_id) {
            continue;
        }
        let source = products::load(connection, &product_id)?;
        if source.variants.len() > 1 {
            return refuse(Reason::ItemInUse, item, JOIN, format!("{item} is one of several variants of {product_id}"));
        }
        sources.push(source);
    }
    Ok(sources)
}

fn check_pictures(connection: &Connection, item: &str, field: &str, old: &Values, new: &Values) -> Result<(), Stop> {
    for id in new.get(field).lines().filter(|_| old.get(field) != new.get(field)) {
        if !connection.exists("SELECT 1 FROM item_picture WHERE picture_id = ?1", params![id])? {
            return refuse(Reason::InvalidValue, item, field, format!("there is no picture {id}"));
        }
    }
    Ok(())
}

/// Whether a bundle can count its units: weights differ from order to order, and kits are assembled.
fn is_countable(variant: &Variant) -> bool {
    !variant.values.has("weighed") && !variant.values.has("kit_components")
}

/// Checks the items that a published variant names. They must be published already, since a change's products are applied one by one.
fn check_references(connection: &Connection, old: Option<&Variant>, new: &Variant) -> Result<(), Stop> {
    let (item, old) = (new.item.as_str(), old.filter(|old| old.is_published()));
    for field in ["parts", "kit_components", "substitutes"] {
        if old.is_some_and(|old| old.values.get(field) == new.values.get(field)) {
            continue;
        }
        for named in new.values.get(field).lines().filter_map(|entry| entry.split('=').next()) {
            let other = products::variant(connection, named)?;
            let Some(other) = other.filter(|other| other.is_published() && !other.is_bundle() && other.item != item)
            else {
                let message = format!("{item} names {named}, which must be another published item, not a bundle");
                return refuse(Reason::UnknownItem, item, field, message);
            };
            if field == "parts" && !is_countable(&other) {
                return refuse(Reason::InvalidValue, item, field, format!("{named} is a kit or is sold by weight"));
            }
        }
    }
    if !is_countable(new)
        && old.is_some_and(is_countable)
        && let Some(bundle) = products::bundles_with(connection, item)?.first()
    {
        let field = if new.values.has("weighed") { "weighed" } else { "kit_components" };
        return refuse(Reason::ItemInUse, item, field, format!("{item} is a part of the bundle {bundle}"));
    }
    Ok(())
}

/// Units on the shelves were booked with or without lots and serial numbers, and sites would refuse to move them under the other rule.
fn check_tracking(connection: &Connection, old: &Variant, new: &Variant) -> Result<(), Stop> {
    let is_switched = |field: &&str| old.values.has(field) != new.values.has(field);
    let sql = "SELECT 1 FROM stock_level WHERE item = ?1 AND node <> '' AND on_hand <> 0";
    match ["track_lots", "track_serials"].into_iter().find(is_switched) {
        Some(field) if connection.exists(sql, params![new.item])? => {
            let message = format!("{} has stock, so its tracking by lot or serial number can't change", new.item);
            refuse(Reason::ItemInUse, &new.item, field, message)
        }
        _ => Ok(()),
    }
}

/// Refuses a new SKU that another item has or had, or that a scanner would take for another item.
fn check_sku(connection: &Connection, new: &Variant, field: &str) -> Result<(), Stop> {
    let (item, sku) = (new.item.as_str(), new.sku());
    let sql = "SELECT item FROM item_sku WHERE sku = ?1 AND item <> ?2 \
               UNION SELECT item FROM catalog_item WHERE item = ?1 AND item <> ?2";
    if connection.exists(sql, params![sku, item])? {
        return refuse(Reason::ItemExists, item, field, format!("another item has or had the SKU {sku}"));
    }
    // Renames are rare, so they may read all SKUs.
    let sql = "SELECT sku FROM item_sku WHERE lower(sku) = lower(?1) AND item <> ?2 \
               UNION SELECT item FROM catalog_item WHERE lower(item) = lower(?1) AND item <> ?2";
    if sku != item
        && let Some(other) = connection.optional::<String, _>(sql, params![sku, item])?
    {
        return refuse(Reason::ItemExists, item, field, format!("another item has or had the SKU {other}"));
    }
    if sku != item && products::item_of_barcode(connection, sku)?.is_some_and(|holder| holder != item) {
        return refuse(Reason::CodeInUse, item, field, format!("{sku} is the barcode of another item"));
    }
    Ok(())
}

fn check_variant(connection: &Connection, old: Option<&Variant>, new: &Variant) -> Result<(), Stop> {
    let item = new.item.as_str();
    let sql = "SELECT 1 FROM catalog_item WHERE item = ?1 AND (product_id <> '' OR status = 'active')";
    if old.is_none() && connection.exists(sql, params![item])? {
        return refuse(Reason::ItemExists, item, "item", format!("the SKU {item} belongs to another product"));
    }
    if old.is_none_or(|old| old.sku() != new.sku()) {
        check_sku(connection, new, if old.is_some() { SKU } else { "item" })?;
    }
    if let Some(old) = old.filter(|old| old.is_published()) {
        check_tracking(connection, old, new)?;
    }
    let known = old.map(products::barcodes).unwrap_or_default();
    for code in products::barcodes(new).difference(&known) {
        let sql = "SELECT item FROM item_barcode WHERE code = ?1 AND item <> ?2";
        let holder: Option<String> = connection.optional(sql, params![code, item])?;
        if let Some(holder) = holder {
            return refuse(Reason::CodeInUse, item, "barcodes", format!("the barcode {code} belongs to {holder}"));
        }
    }
    let none = Values::default();
    check_pictures(connection, item, "picture", old.map_or(&none, |old| &old.values), &new.values)?;
    if new.is_published() { check_references(connection, old, new) } else { Ok(()) }
}

/// Plans edits, whatever their base version.
pub(super) fn plan(connection: &Connection, request: &ProductEdit) -> Result<(Plan, Vec<FieldDifference>), Stop> {
    let (before, joined) = (products::load(connection, &request.product_id)?, joined(connection, request)?);
    if before.version == 0 {
        ItemId::new(&before.id).map_err(|reject| reject.field("product_id"))?;
    }
    let mut base = before.clone();
    if base.variants.is_empty() {
        base.values = Values::default();
    }
    base.variants.extend(joined.iter().flat_map(|source| source.variants.iter().cloned()));
    let after = edit(&base, &request.edits)?;
    let category = after.values.get("category");
    let asked = categories::attributes_of(connection, category)?;
    if asked.is_none() && !category.is_empty() && category != base.values.get("category") {
        return refuse(Reason::InvalidValue, "", "category", format!("there is no category {category}"));
    }
    check(&before, &after, &asked.unwrap_or_default())?;
    check_pictures(connection, "", "pictures", &base.values, &after.values)?;
    for variant in &after.variants {
        let old = base.variant(&variant.item);
        if old != Some(variant) {
            check_variant(connection, old, variant)?;
        }
    }
    let found = differences(&before, &joined, &after);
    Ok((Plan { after, joined }, found))
}
