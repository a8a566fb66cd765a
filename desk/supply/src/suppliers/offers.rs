//! Offers: items as a supplier sells them, with their prices.
//!
//! One person may change a price, because each order is approved at its own amount. The audit log has every change.

use std::collections::BTreeSet;

use desk_catalog::items::catalog;
use kit::store::{Connection, Params, Stop, StoreError, audit, columns, params};
use kit::web::locale::Locale;
use prost::Message as _;
use stockmesh_desk_core::suppliers::checked_item;
use stockmesh_office_proto::v1::{SetSupplierItemsRequest, Supplier, SupplierItem, SupplierPrice, SupplierState};
use stockmesh_types::{Principal, Reason, Reject};

use super::records::{changeable, next_revision, wrong_state};

pub const SET_ITEMS: &str = "stockmesh.office.v1.SupplierService/SetSupplierItems";
/// Items of one request.
pub const MAX_ITEMS: usize = 1_000;

fn select(connection: &Connection, sql: &str, params: Params<'_>) -> Result<Vec<SupplierItem>, StoreError> {
    connection.all_with(sql, params, |row| row.message("offer"))
}

pub fn offer(connection: &Connection, supplier_id: &str, item: &str) -> Result<Option<SupplierItem>, StoreError> {
    let sql = "SELECT offer FROM supplier_item WHERE supplier_id = ?1 AND item = ?2";
    Ok(select(connection, sql, params![supplier_id, item])?.pop())
}

/// The offers of active suppliers for an item, the preferred one first.
pub fn offers(connection: &Connection, item: &str) -> Result<Vec<SupplierItem>, StoreError> {
    let sql = "SELECT offer FROM supplier_item INDEXED BY supplier_item_by_item CROSS JOIN supplier ON id = supplier_id \
               WHERE item = ?1 AND state = ?2 ORDER BY is_preferred DESC, supplier_id";
    select(connection, sql, params![item, i32::from(SupplierState::Active)])
}

/// All offers of a supplier, by SKU.
fn offers_of(connection: &Connection, supplier_id: &str) -> Result<Vec<SupplierItem>, StoreError> {
    select(connection, "SELECT offer FROM supplier_item WHERE supplier_id = ?1 ORDER BY item", params![supplier_id])
}

/// Our SKU for a supplier's item number, unless several items share that number.
pub fn item_by_number(connection: &Connection, supplier_id: &str, number: &str) -> Result<Option<String>, StoreError> {
    let sql = "SELECT item FROM supplier_item INDEXED BY supplier_item_by_number \
               WHERE supplier_id = ?1 AND supplier_sku = ?2 LIMIT 2";
    let mut items: Vec<String> = connection.all(sql, params![supplier_id, number])?;
    Ok(items.pop().filter(|_| items.is_empty() && !number.is_empty()))
}

pub(super) fn put(connection: &Connection, offer: &SupplierItem) -> Result<(), StoreError> {
    let SupplierItem { supplier_id, item, supplier_sku, is_preferred, .. } = offer;
    let row = columns! { supplier_id, item, supplier_sku, is_preferred, offer: offer.encode_to_vec() };
    connection.upsert("supplier_item", &["supplier_id", "item"], row)
}

/// Adds, replaces and removes offers. Returns the number of those that changed.
pub fn set(connection: &Connection, by: &Principal, request: SetSupplierItemsRequest) -> Result<u32, Stop> {
    let SetSupplierItemsRequest { supplier_id, items, remove } = request;
    if items.len().max(remove.len()) > MAX_ITEMS {
        let message = format!("a request has at most {MAX_ITEMS} items");
        return Err(Reject::new(Reason::TooManyLines, message).field("items").into());
    }
    let supplier = changeable(connection, &supplier_id)?;
    if supplier.currency_code.is_empty() {
        return Err(wrong_state(&supplier).field("supplier_id").into());
    }
    let known = catalog::names(connection, items.iter().map(|offer| &offer.item))?;
    let (mut seen, mut changed) = (BTreeSet::from_iter(remove), 0);
    for item in &seen {
        changed += u32::from(replace(connection, by, &supplier_id, item, None)?);
    }
    for (at, given) in items.into_iter().enumerate() {
        let within = |reject: Reject| reject.within(&format!("items[{at}]"));
        let (id, currency_code) = (supplier_id.clone(), supplier.currency_code.clone());
        let offer = checked_item(SupplierItem { supplier_id: id, currency_code, ..given }).map_err(within)?;
        let refuse = |reason, why| within(Reject::new(reason, format!("item {} {why}", offer.item)).field("item"));
        if !known.contains_key(&offer.item) {
            return Err(refuse(Reason::UnknownItem, "is not in the catalogue").into());
        }
        if !seen.insert(offer.item.clone()) {
            return Err(refuse(Reason::DuplicateLine, "is named twice").into());
        }
        changed += u32::from(replace(connection, by, &supplier_id, &offer.item, Some(&offer))?);
    }
    Ok(changed)
}

/// Returns whether the offer changed. `None` removes it.
fn replace(
    connection: &Connection,
    by: &Principal,
    supplier_id: &str,
    item: &str,
    new: Option<&SupplierItem>,
) -> Result<bool, StoreError> {
    let old = offer(connection, supplier_id, item)?;
    if old.as_ref() == new {
        return Ok(false);
    }
    connection.execute("DELETE FROM supplier_item WHERE supplier_id = ?1 AND item = ?2", params![supplier_id, item])?;
    if new.is_some_and(|new| new.is_preferred) {
        let sql = "SELECT offer FROM supplier_item WHERE item = ?1 AND is_preferred = 1";
        for other in select(connection, sql, params![item])? {
            put(connection, &SupplierItem { is_preferred: false, ..other })?;
        }
    }
    new.map(|new| put(connection, new)).transpose()?;
    next_revision(connection)?;
    let [before, after] = [old.as_ref(), new].map(|offer| offer.map(summary).unwrap_or_default());
    let subject = format!("{supplier_id} {item}");
    audit::record_changes(connection, by, "supplier.item", &subject, &[("Terms", &before, &after)])?;
    Ok(true)
}

/// An offer in one line.
pub fn summary(offer: &SupplierItem) -> String {
    let part = |has_value: bool, text: String| if has_value { text } else { String::new() };
    let price = |SupplierPrice { from_units, pack_price_minor, first_date, last_date }: &SupplierPrice| {
        format!("{} {}", Locale::plain(*pack_price_minor, &offer.currency_code), offer.currency_code)
            + &part(*from_units > 1, format!(" for {from_units}+ units"))
            + &part(!first_date.is_empty(), format!(" from {first_date}"))
            + &part(!last_date.is_empty(), format!(" until {last_date}"))
    };
    let mut parts = vec![
        offer.supplier_sku.clone(),
        format!("pack of {}", offer.pack_units),
        part(offer.minimum_units > 0, format!("minimum {}", offer.minimum_units)),
        part(offer.lead_time_days > 0, format!("{} days", offer.lead_time_days)),
        part(offer.is_preferred, "preferred".to_owned()),
    ];
    parts.retain(|part| !part.is_empty());
    parts.extend(offer.prices.iter().map(price));
    parts.join(", ")
}

/// Gives a supplier's offers to its successor: the survivor of a merge, or itself with another currency. The successor's own offers stay.
/// Prices in another currency are dropped, never converted.
pub(super) fn hand_over(connection: &Connection, from: &str, to: &Supplier) -> Result<(), StoreError> {
    let moved = offers_of(connection, from)?;
    connection.execute("DELETE FROM supplier_item WHERE supplier_id = ?1", params![from])?;
    for old in moved {
        let was_preferred = old.is_preferred;
        let mut new = offer(connection, &to.supplier_id, &old.item)?.unwrap_or(old);
        if new.currency_code != to.currency_code {
            new.prices.clear();
        }
        new.is_preferred |= was_preferred;
        let (supplier_id, currency_code) = (to.supplier_id.clone(), to.currency_code.clone());
        put(connection, &SupplierItem { supplier_id, currency_code, ..new })?;
    }
    Ok(())
}
