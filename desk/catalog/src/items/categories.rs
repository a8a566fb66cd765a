//! The tree of categories, and the attributes that each asks for.

use std::collections::{BTreeMap, BTreeSet};

use kit::store::{Connection, Stop, StoreError, audit, columns, params};
use prost::Message as _;
use stockmesh_desk_core::items::{Format, field};
use stockmesh_office_proto::v1::{Category, CategoryAttribute, SetCategoryRequest};
use stockmesh_types::{ItemId, Principal, Reason, Reject};

const MAX_CATEGORIES: usize = 10_000;
const MAX_ATTRIBUTES: usize = 50;
const MAX_CHOICES: usize = 200;

/// A category and those above it, upwards; empty: it does not exist.
pub(super) fn ancestry(connection: &Connection, category_id: &str) -> Result<Vec<Category>, StoreError> {
    let (mut found, mut next) = (Vec::new(), category_id.to_owned());
    let sql = "SELECT body FROM item_category WHERE category_id = ?1";
    while let Some(category) = connection.optional_with(sql, params![next], |row| row.message::<Category>("body"))? {
        next.clone_from(&category.parent_id);
        found.push(category);
    }
    Ok(found)
}

/// The attributes that a category and those above it ask for, from the top down; `None`: there is no such category.
pub fn attributes_of(connection: &Connection, category_id: &str) -> Result<Option<Vec<CategoryAttribute>>, StoreError> {
    let found = ancestry(connection, category_id)?;
    Ok((!found.is_empty()).then(|| found.into_iter().rev().flat_map(|category| category.attributes).collect()))
}

/// All categories, by path.
pub fn categories(connection: &Connection) -> Result<Vec<Category>, StoreError> {
    let all: Vec<Category> =
        connection.all_with("SELECT body FROM item_category", params![], |row| row.message("body"))?;
    let by_id: BTreeMap<&str, &Category> =
        all.iter().map(|category| (category.category_id.as_str(), category)).collect();
    let with_path = |category: &Category| {
        let upwards = std::iter::successors(Some(category), |below| by_id.get(below.parent_id.as_str()).copied());
        let mut names: Vec<&str> = upwards.map(|one| one.name.as_str()).collect();
        names.reverse();
        Category { path: names.join(" > "), ..category.clone() }
    };
    let mut listed: Vec<Category> = all.iter().map(with_path).collect();
    listed.sort_by(|one, other| one.path.cmp(&other.path));
    Ok(listed)
}

fn invalid(field: &str, message: impl Into<String>) -> Reject {
    Reject::new(Reason::InvalidValue, message).field(format!("category.{field}"))
}

fn check(category: &Category) -> Result<(), Reject> {
    ItemId::new(&category.category_id).map_err(|reject| reject.field("category.category_id"))?;
    let is_plain =
        |text: &str, most: usize| Format::Text(most).read(text).is_ok_and(|read| !read.is_empty() && read == text);
    if !is_plain(&category.name, 100) {
        return Err(invalid("name", "a name has 1 to 100 characters on one line"));
    }
    if category.attributes.len() > MAX_ATTRIBUTES {
        return Err(invalid("attributes", format!("a category has at most {MAX_ATTRIBUTES} attributes")));
    }
    let mut names = BTreeSet::new();
    for (n, CategoryAttribute { name, choices, .. }) in category.attributes.iter().enumerate() {
        if field(&format!("attribute.{name}")).is_none() || !names.insert(name) {
            return Err(invalid(
                &format!("attributes[{n}].name"),
                "each attribute needs its own name of 1 to 40 characters",
            ));
        }
        if choices.len() > MAX_CHOICES || !choices.iter().all(|choice| is_plain(choice, 200)) {
            let message = format!("an attribute has at most {MAX_CHOICES} choices of 1 to 200 characters");
            return Err(invalid(&format!("attributes[{n}].choices"), message));
        }
    }
    Ok(())
}

/// Creates, changes or removes a category. Its products are not checked again.
pub fn set_category(connection: &Connection, request: SetCategoryRequest, by: &Principal) -> Result<(), Stop> {
    let category = Category { path: String::new(), ..request.category.unwrap_or_default() };
    let (category_id, parent_id) = (&category.category_id, &category.parent_id);
    if request.remove {
        if connection.exists("SELECT 1 FROM item_category WHERE parent_id = ?1", params![category_id])?
            || connection.exists("SELECT 1 FROM item_product WHERE category_id = ?1", params![category_id])?
        {
            return Err(invalid("category_id", "the category still holds products or categories").into());
        }
        if connection.execute_count("DELETE FROM item_category WHERE category_id = ?1", params![category_id])? > 0 {
            audit::record(connection, by, "category.removed", category_id)?;
        }
        return Ok(());
    }
    check(&category)?;
    let above = ancestry(connection, parent_id)?;
    if above.is_empty() && !parent_id.is_empty() {
        return Err(invalid("parent_id", "there is no such category").into());
    }
    if above.iter().any(|one| one.category_id == *category_id) {
        return Err(invalid("parent_id", "a category can't be inside itself").into());
    }
    let others: usize =
        connection.one("SELECT count(*) FROM item_category WHERE category_id <> ?1", params![category_id])?;
    if others >= MAX_CATEGORIES {
        return Err(invalid("category_id", format!("there are {MAX_CATEGORIES} categories already")).into());
    }
    if ancestry(connection, category_id)?.first().is_some_and(|before| before.parent_id != *parent_id) {
        super::category_sync::queue_all(connection)?;
    }
    connection.upsert(
        "item_category",
        &["category_id"],
        columns! { category_id, parent_id, body: category.encode_to_vec() },
    )?;
    Ok(audit::record(connection, by, "category.set", category_id)?)
}
