//! Lets the form's picker add all variants of a product at once.

use kit::store::{Connection, params};
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Hit};
use stockmesh_types::Reject;

/// Precedes a product's id in a hit's key.
const PRODUCT: &str = "product ";

/// The products of the found items, if they have several variants.
pub async fn hits(visitor: &Visitor, items: &[Hit]) -> Result<Vec<Hit>, Reject> {
    let skus = Vec::from_iter(items.iter().map(|hit| hit.key.clone()));
    let read = move |connection: &Connection| {
        let sql = "SELECT product_id, name FROM item_product \
                   WHERE variants > 1 AND product_id = (SELECT product_id FROM catalog_item WHERE item = ?1)";
        let mut hits: Vec<Hit> = Vec::new();
        for sku in skus {
            let hit = connection.optional_with(sql, params![sku], |row| {
                let id: String = row.get("product_id")?;
                Ok(Hit {
                    key: format!("{PRODUCT}{id}"),
                    title: row.get("name")?,
                    note: "All variants".into(),
                    href: String::new(),
                })
            })?;
            let new = hit.filter(|hit| hits.iter().all(|known| known.key != hit.key));
            hits.extend(new);
        }
        Ok(hits)
    };
    visitor.desk.readers.read(read).await
}

/// The submitted form, with a line for each variant of an added product.
pub async fn expanded(visitor: &Visitor, form: &Form) -> Result<Editor, Reject> {
    let mut editor = Editor::submitted(&visitor.locale, form);
    let Some(id) = form.get("add").strip_prefix(PRODUCT).map(str::to_owned) else { return Ok(editor) };
    let sql = "SELECT item FROM catalog_item WHERE product_id = ?1 AND lifecycle <> 'ended' ORDER BY place";
    let skus: Vec<String> = visitor.desk.readers.read(move |connection| Ok(connection.all(sql, params![id])?)).await?;
    let keys = Vec::from_iter(form.fields().filter(|(name, _)| name.ends_with("].key")).map(|(_, key)| key));
    for (at, sku) in (keys.len()..).zip(skus.iter().filter(|sku| !keys.contains(&sku.as_str()))) {
        editor = editor.with(&Field::hidden(&format!("goods[{at}].key")), sku);
    }
    Ok(editor.with_first_line("").with(&Field::hidden("find"), ""))
}
