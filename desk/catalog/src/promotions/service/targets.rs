//! The items that a rule names and reduces.

use std::collections::{BTreeMap, BTreeSet};

use kit::store::{Connection, Stop, StoreError, from_row, params};
use stockmesh_pricing::promotions::Rule;
use stockmesh_proto::desk::v1::Promotion;
use stockmesh_types::{Reason, Reject, invalid};

use crate::promotions::categories_of;

#[derive(Default)]
pub struct Target {
    pub item: String,
    pub name: String,
    pub tax_class: String,
    pub categories: Vec<String>,
}

from_row! { |row| Target { item, name: row.get("name")?, tax_class, categories: Vec::new() } }

pub(crate) fn target(connection: &Connection, item: &str) -> Result<Target, StoreError> {
    let known = connection
        .optional::<Target, _>("SELECT item, name, tax_class FROM catalog_item WHERE item = ?1", params![item])?;
    Ok(Target { item: item.to_owned(), categories: categories_of(connection, item)?, ..known.unwrap_or_default() })
}

/// Drafts are among them, because they may be published while the promotion runs.
pub fn targets(connection: &Connection, rule: &Rule) -> Result<Vec<Target>, StoreError> {
    let goods = rule.terms().targets.clone().unwrap_or_default();
    let (mut items, mut categories) = (BTreeSet::from_iter(goods.items), goods.categories);
    if items.is_empty() && categories.is_empty() {
        items.extend(
            connection.all::<String, _>("SELECT item FROM catalog_item WHERE lifecycle <> 'ended'", params![])?,
        );
    }
    let mut children = BTreeMap::<String, Vec<String>>::new();
    connection.each("SELECT category_id, parent_id FROM item_category", params![], |row| {
        children.entry(row.get("parent_id")?).or_default().push(row.get("category_id")?);
        Ok(())
    })?;
    while let Some(category) = categories.pop() {
        let sql = "SELECT item FROM item_product AS product CROSS JOIN catalog_item AS variant \
                   ON variant.product_id = product.product_id WHERE category_id = ?1 AND lifecycle <> 'ended'";
        items.extend(connection.all::<String, _>(sql, params![category])?);
        categories.extend(children.remove(&category).unwrap_or_default());
    }
    let mut found = items.iter().map(|item| target(connection, item)).collect::<Result<Vec<_>, _>>()?;
    found.retain(|one| rule.targets(&one.item, &one.categories));
    Ok(found)
}

/// Refuses unknown items and categories: a misspelt exclusion would reduce the goods that it was meant to protect.
pub(crate) fn check_names(connection: &Connection, rule: &Promotion) -> Result<(), Stop> {
    let check_item = |field: &str, item: &str| -> Result<(), Stop> {
        let unknown = || Reject::new(Reason::UnknownItem, format!("there is no item {item}")).field(field).into();
        connection
            .exists("SELECT 1 FROM catalog_item WHERE item = ?1", params![item])?
            .then_some(())
            .ok_or_else(unknown)
    };
    for (field, goods) in [("targets", &rule.targets), ("qualifiers", &rule.qualifiers)] {
        let Some(goods) = goods else { continue };
        goods.items.iter().chain(&goods.excluded_items).try_for_each(|item| check_item(field, item))?;
        for category in goods.categories.iter().chain(&goods.excluded_categories) {
            if !connection.exists("SELECT 1 FROM item_category WHERE category_id = ?1", params![category])? {
                return Err(invalid(field, format!("there is no category {category}")).into());
            }
        }
    }
    rule.floors.iter().try_for_each(|floor| check_item("floors", &floor.item))
}
