//! Products as other capabilities show them: a grid of sizes and colours, and a row of a report.

use std::collections::BTreeMap;

use kit::store::{Connection, StoreError, from_row, params};
use stockmesh_desk_core::items::{Product, Variant};

/// The variants of a product that can be bought and moved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProductVariants {
    pub product_name: String,
    pub option_names: Vec<String>,
    /// Each item's id with its values, in the order of `option_names`. A value has one spelling in all of them.
    pub variants: Vec<(String, Vec<String>)>,
}

/// The stocked variants of an item's product that have not ended, in size order; `None`: there are fewer than two.
pub fn variants_of(connection: &Connection, item: &str) -> Result<Option<ProductVariants>, StoreError> {
    let sql = "SELECT product_id, item_product.fields AS fields FROM catalog_item JOIN item_product USING (product_id) \
               WHERE item = ?1";
    let found = connection.optional_with(sql, params![item], |row| {
        Ok(Product { id: row.get("product_id")?, values: row.json("fields")?, ..Product::default() })
    })?;
    let Some(product) = found else { return Ok(None) };
    let sql = "SELECT item, fields FROM catalog_item INDEXED BY catalog_item_by_product \
               WHERE product_id = ?1 AND status = 'active' AND lifecycle <> 'ended' ORDER BY place";
    let variants = connection.all_with(sql, params![product.id], |row| {
        Ok(Variant { item: row.get("item")?, values: row.json("fields")? })
    })?;
    let product = Product { variants, ..product }.in_size_order();
    let (options, mut variants) = (product.options(), Vec::new());
    let mut spellings: BTreeMap<(&str, String), String> = BTreeMap::new();
    for variant in &product.variants {
        let mut values = Vec::new();
        for option in options.iter().copied() {
            let value = variant.option(option);
            values.push(spellings.entry((option, value.to_lowercase())).or_insert_with(|| value.to_owned()).clone());
        }
        variants.push((variant.item.clone(), values));
    }
    let (product_name, option_names) = (product.name().to_owned(), options.into_iter().map(str::to_owned).collect());
    Ok((variants.len() > 1).then_some(ProductVariants { product_name, option_names, variants }))
}

/// A product in a list.
pub struct ProductLabel {
    /// May be empty.
    pub name: String,
    pub variants: i64,
    /// The id of one of its variants.
    pub item: String,
}

from_row! { ProductLabel { name, variants, item } }

/// Labels by product id. Unknown products are left out.
pub fn product_labels(connection: &Connection, ids: Vec<String>) -> Result<BTreeMap<String, ProductLabel>, StoreError> {
    let sql = "SELECT item_product.name AS name, variants, item FROM item_product JOIN catalog_item USING (product_id) \
               WHERE product_id = ?1 ORDER BY place LIMIT 1";
    let mut labels = BTreeMap::new();
    for id in ids {
        let label: Option<ProductLabel> = connection.optional(sql, params![id])?;
        labels.extend(label.map(|label| (id, label)));
    }
    Ok(labels)
}
