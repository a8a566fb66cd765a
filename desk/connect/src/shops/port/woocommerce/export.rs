//! Writes products as WooCommerce's own export does, so that the import of spreadsheets takes them with its preview.

use std::collections::BTreeMap;

use stockmesh_tables::csv_field;

use super::super::ShopError;
use super::WooCommerce;
use super::client::PAGE;
use super::objects::{Product, plain, sku_or_id};

const HEADINGS: &str = "ID,Type,SKU,GTIN,Name,Published,Description,Tax status,Tax class,Stock,Weight in grams,Categories,Images,Parent,\
                        Attribute 1 name,Attribute 1 value(s),Attribute 2 name,Attribute 2 value(s),Attribute 3 name,Attribute 3 value(s),\
                        Cost of goods";
const OPTIONS: usize = 3;

fn row(one: &Product, kind: &str, grams: f64, waiting: &BTreeMap<String, i64>) -> String {
    let on_hand = one.stock_quantity.0 as i64 + waiting.get(&one.id.to_string()).copied().unwrap_or(0);
    let if_any = |is_there: bool, number: f64| if is_there { format!("{number:.0}") } else { String::new() };
    let categories =
        one.categories.iter().filter(|of| of.slug != "uncategorized").map(|of| plain(&of.name).replace(',', "\\,"));
    let pictures = one.images.iter().chain([&one.image]).map(|of| of.src.as_str()).filter(|src| !src.is_empty());
    let paragraphs = one.description.lines().map(plain).filter(|line| !line.is_empty());
    let mut cells = vec![
        one.id.to_string(),
        kind.to_owned(),
        if kind == "variable" { one.sku.clone() } else { sku_or_id(&one.sku, one.id) },
        one.global_unique_id.clone(),
        plain(&one.name),
        if one.status == "publish" { "1" } else { "0" }.to_owned(),
        paragraphs.collect::<Vec<_>>().join("\\n"),
        one.tax_status.clone(),
        one.tax_class.clone(),
        if_any(one.manage_stock, on_hand.max(0) as f64),
        if_any(one.weight.0 > 0.0, (one.weight.0 * grams).max(1.0)),
        categories.collect::<Vec<_>>().join(", "),
        pictures.collect::<Vec<_>>().join(", "),
        if one.parent_id > 0 { format!("id:{}", one.parent_id) } else { String::new() },
    ];
    let mut options = one.attributes.iter().filter(|_| kind == "variation");
    for _ in 0..OPTIONS {
        cells.extend(options.next().map(|of| [plain(&of.name), plain(&of.option)]).unwrap_or_default());
    }
    // A product without a cost has 0.
    let cost = one.cost_of_goods_sold.total_value.0;
    cells.push(if cost > 0.0 && kind != "variable" { format!("{cost:.4}") } else { String::new() });
    cells.push(one.regular_price.clone());
    cells.iter().map(|cell| csv_field(cell)).collect::<Vec<_>>().join(",") + "\r\n"
}

impl WooCommerce {
    pub(super) async fn export_products(&self, ids: &[String]) -> Result<String, ShopError> {
        let (pricing, waiting) = (self.pricing().await?, self.waiting_units().await?);
        let price = if pricing.includes_tax == Some(false) { "Price excl. VAT" } else { "Regular price" };
        let mut csv = format!("{HEADINGS},{price}\r\n");
        for ids in ids.chunks(PAGE) {
            let path = format!("products?include={}&orderby=id&order=asc&per_page={PAGE}", ids.join(","));
            for product in self.client.get::<Vec<Product>>(&path).await? {
                let variations = self.variations(&product).await?;
                csv +=
                    &row(&product, if variations.is_some() { "variable" } else { "simple" }, pricing.grams, &waiting);
                for one in variations.into_iter().flatten() {
                    csv += &row(&Product { parent_id: product.id, ..one }, "variation", pricing.grams, &waiting);
                }
            }
        }
        Ok(csv)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_product_brings_its_cost_if_the_shop_knows_one() {
        let at = HEADINGS.split(',').position(|heading| heading == "Cost of goods").unwrap();
        let cost = |product| {
            let row = row(&serde_json::from_value(product).unwrap(), "simple", 1.0, &BTreeMap::new());
            row.split(',').nth(at).unwrap().to_owned()
        };
        let with = |total_value: f64| json!({ "cost_of_goods_sold": { "total_value": total_value } });
        assert_eq!([with(4.25), with(0.0), json!({})].map(cost), ["4.2500", "", ""]);
    }
}
