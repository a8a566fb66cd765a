//! Stores suppliers, and finds them by id, reference, name or VAT number.

use std::collections::BTreeMap;

use kit::store::search::{Index, Words};
use kit::store::{Connection, Params, Stop, StoreError, columns, params};
use prost::Message as _;
use stockmesh_desk_core::suppliers::{are_similar, id_from, name_key, vat_number};
use stockmesh_office_proto::v1::{Supplier, SupplierState};
use stockmesh_types::{PartyId, Reason, Reject};

pub const INDEX: Index = Index::new("supplier");
const MERGED: i32 = SupplierState::Merged as i32;
const MAX_SIMILAR: usize = 5;

fn select(connection: &Connection, sql: &str, params: Params<'_>) -> Result<Vec<Supplier>, StoreError> {
    connection.all_with(sql, params, |row| row.message("record"))
}

/// The supplier with this id, also a merged one.
pub fn get(connection: &Connection, id: &str) -> Result<Option<Supplier>, StoreError> {
    Ok(select(connection, "SELECT record FROM supplier WHERE id = ?1", params![id])?.pop())
}

pub(super) fn unknown(text: &str) -> Reject {
    match text.chars().take(100).collect::<String>() {
        shown if shown.is_empty() => Reject::new(Reason::MissingField, "the supplier is missing"),
        shown => Reject::new(Reason::UnknownSupplier, format!("there is no supplier {shown:?}")),
    }
}

/// Like [`get`], and refuses an unknown id.
pub fn existing(connection: &Connection, id: &str) -> Result<Supplier, Stop> {
    Ok(get(connection, id)?.ok_or_else(|| unknown(id).field("supplier_id"))?)
}

/// Like [`existing`], and refuses a merged supplier.
pub(super) fn changeable(connection: &Connection, id: &str) -> Result<Supplier, Stop> {
    let supplier = existing(connection, id)?;
    if supplier.state == MERGED { Err(wrong_state(&supplier).field("supplier_id").into()) } else { Ok(supplier) }
}

pub(super) fn wrong_state(supplier: &Supplier) -> Reject {
    let state = match supplier.state() {
        SupplierState::Blocked => "is blocked",
        SupplierState::Merged => "was merged into another supplier",
        SupplierState::Pending => "still waits for approval",
        SupplierState::Active => "is active",
        SupplierState::Unapproved | SupplierState::Unspecified => "is not an approved supplier",
    };
    Reject::new(Reason::SupplierNotActive, format!("{} {state}", supplier.name))
}

pub(super) fn id_of(connection: &Connection, reference: &str) -> Result<Option<String>, StoreError> {
    connection.optional("SELECT supplier_id FROM supplier_reference WHERE reference = ?1", params![reference])
}

/// The one supplier that these records mean. Approved suppliers go before others.
fn only(connection: &Connection, ids: Vec<String>) -> Result<Option<Supplier>, StoreError> {
    let mut found = Vec::new();
    for id in ids {
        found.extend(get(connection, &id_of(connection, &id)?.unwrap_or(id))?);
    }
    let has_approved = found.iter().any(|supplier| supplier.was_approved);
    found.retain(|supplier| supplier.was_approved == has_approved);
    found.dedup();
    Ok(found.pop().filter(|_| found.is_empty()))
}

/// The supplier that a reference or an unambiguous name means.
pub fn resolve(connection: &Connection, text: &str) -> Result<Option<Supplier>, StoreError> {
    if let Some(id) = id_of(connection, text)? {
        return get(connection, &id);
    }
    by_name(connection, text)
}

fn by_name(connection: &Connection, text: &str) -> Result<Option<Supplier>, StoreError> {
    let sql = "SELECT id FROM supplier WHERE name_key = ?1 AND name_key <> ''";
    only(connection, connection.all(sql, params![name_key(text)])?)
}

/// Whether any supplier's name has this key.
pub(super) fn has_name(connection: &Connection, key: &str) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM supplier WHERE name_key = ?1 AND name_key <> ''", params![key])
}

/// Like [`resolve`], for a text that a person enters: an approved supplier's name means it, even if an order or bill has made that text an
/// unapproved record. Stored references go through [`resolve`], because only a merge moves them.
pub fn resolve_entered(connection: &Connection, text: &str) -> Result<Option<Supplier>, StoreError> {
    let found = resolve(connection, text)?;
    let Some(unapproved) = found.as_ref().filter(|one| one.state() == SupplierState::Unapproved) else {
        return Ok(found);
    };
    let is_its_id = unapproved.supplier_id == text;
    let namesake = by_name(connection, text)?.filter(|one| one.was_approved && (!is_its_id || one.name == text));
    Ok(namesake.or(found))
}

/// Like [`resolve_entered`], and refuses a supplier that takes no orders.
pub fn active(connection: &Connection, text: &str) -> Result<Supplier, Stop> {
    match resolve_entered(connection, text)? {
        Some(supplier) if supplier.state() == SupplierState::Active => Ok(supplier),
        Some(supplier) => Err(wrong_state(&supplier).field("supplier").into()),
        None => Err(unknown(text).field("supplier").into()),
    }
}

/// The one supplier with this VAT number, in any spelling that has the country's prefix.
pub fn by_vat_number(connection: &Connection, text: &str) -> Result<Option<Supplier>, StoreError> {
    let Some(number) = vat_number(text, "").ok().filter(|number| !number.is_empty()) else { return Ok(None) };
    only(connection, connection.all("SELECT id FROM supplier WHERE vat_number = ?1", params![number])?)
}

/// Other suppliers with a similar name or the same VAT number.
pub(super) fn similar(connection: &Connection, supplier: &Supplier) -> Result<Vec<Supplier>, StoreError> {
    let (key, mut found) = (name_key(&supplier.name), Vec::new());
    let sql = "SELECT name_key, vat_number, record FROM supplier WHERE id <> ?1 AND state <> ?2";
    connection.each_while(sql, params![supplier.supplier_id, MERGED], &mut |row| {
        let has_number = !supplier.vat_number.is_empty() && row.get::<String>("vat_number")? == supplier.vat_number;
        if has_number || are_similar(&key, &row.get::<String>("name_key")?) {
            found.push(row.message("record")?);
        }
        Ok(found.len() < MAX_SIMILAR)
    })?;
    Ok(found)
}

/// All but merged suppliers, by name.
pub fn all(connection: &Connection) -> Result<Vec<Supplier>, StoreError> {
    select(connection, "SELECT record FROM supplier WHERE state <> ?1 ORDER BY name_key, id", params![MERGED])
}

/// Ids and names of the active suppliers, by name.
pub fn choices(connection: &Connection) -> Result<Vec<(String, String)>, StoreError> {
    let sql = "SELECT id, name FROM supplier WHERE state = ?1 ORDER BY name_key, id";
    connection.all_with(sql, params![i32::from(SupplierState::Active)], |row| Ok((row.get("id")?, row.get("name")?)))
}

/// Names by reference. Unknown references are left out.
pub fn names(
    connection: &Connection,
    references: impl IntoIterator<Item = impl AsRef<str>>,
) -> Result<BTreeMap<String, String>, StoreError> {
    let sql = "SELECT name FROM supplier_reference JOIN supplier ON id = supplier_id WHERE reference = ?1";
    let mut names = BTreeMap::new();
    for reference in references {
        let name: Option<String> = connection.optional(sql, params![reference.as_ref()])?;
        names.extend(name.map(|name| (reference.as_ref().to_owned(), name)));
    }
    Ok(names)
}

/// The name for a reference, or the reference itself if it is unknown.
pub fn name(connection: &Connection, reference: &str) -> Result<String, StoreError> {
    Ok(names(connection, [reference])?.remove(reference).unwrap_or_else(|| reference.to_owned()))
}

/// All references that mean a supplier, its id included.
pub fn references(connection: &Connection, id: &str) -> Result<Vec<String>, StoreError> {
    connection.all("SELECT reference FROM supplier_reference WHERE supplier_id = ?1 ORDER BY reference", params![id])
}

/// Suppliers that changed after a revision, each with the revision of its last change, oldest first.
pub fn changed_since(connection: &Connection, after: u64, limit: usize) -> Result<Vec<(u64, Supplier)>, StoreError> {
    let sql = "SELECT changed, record FROM supplier WHERE changed > ?1 ORDER BY changed LIMIT ?2";
    connection.all_with(sql, params![after, limit], |row| Ok((row.get("changed")?, row.message("record")?)))
}

/// A number that grows with each change of a supplier, an item or a price.
pub fn revision(connection: &Connection) -> Result<u64, StoreError> {
    connection.one("SELECT revision FROM supplier_progress", params![])
}

pub(super) fn next_revision(connection: &Connection) -> Result<u64, StoreError> {
    connection.one("UPDATE supplier_progress SET revision = revision + 1 RETURNING revision", params![])
}

/// An id for a name that no reference has taken.
pub(super) fn free_id(connection: &Connection, name: &str) -> Result<String, StoreError> {
    let stem = id_from(name);
    let (mut id, mut number) = (stem.clone(), 1);
    while id_of(connection, &id)?.is_some() {
        number += 1;
        id = format!("{stem}-{number}");
    }
    Ok(id)
}

/// The id for a reference in an existing order or bill. A new reference becomes an unapproved supplier, even if it resembles another: only two
/// people can join them.
pub fn adopt(connection: &Connection, reference: &str) -> Result<String, StoreError> {
    if let Some(id) = id_of(connection, reference)? {
        return Ok(id);
    }
    let is_id = PartyId::check(reference).is_ok();
    let supplier_id = if is_id { reference.to_owned() } else { free_id(connection, reference)? };
    connection.insert("supplier_reference", columns! { reference, supplier_id })?;
    let (name, state) = (reference.trim().to_owned(), SupplierState::Unapproved.into());
    let supplier = Supplier { supplier_id, name, state, working_days: (1..=5).collect(), ..Supplier::default() };
    Ok(put(connection, supplier)?.supplier_id)
}

/// Stores a supplier as its next version.
pub(super) fn put(connection: &Connection, mut supplier: Supplier) -> Result<Supplier, StoreError> {
    supplier.version += 1;
    let Supplier { supplier_id: id, name, state, vat_number, currency_code, lead_time_days, .. } = &supplier;
    let (name_key, changed, record) = (name_key(name), next_revision(connection)?, supplier.encode_to_vec());
    let row = columns! { id, name, name_key, state, vat_number, currency_code, lead_time_days, changed, record };
    connection.upsert("supplier", &["id"], row)?;
    let sql = "INSERT INTO supplier_reference (reference, supplier_id) VALUES (?1, ?1) ON CONFLICT DO NOTHING";
    connection.execute(sql, params![id])?;
    if *state == MERGED {
        INDEX.remove(connection, id)?;
    } else {
        let words = Words::default().with(name).with(vat_number);
        INDEX.put(connection, id, &references(connection, id)?.iter().fold(words, |words, text| words.with(text)))?;
    }
    Ok(supplier)
}
