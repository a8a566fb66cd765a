//! The products of the fake Medusa. Like Medusa, it refuses a second SKU, and a value that its option lacks.

use serde_json::{Value, json};

type Answer = Result<Value, (u16, String)>;

#[derive(Debug, Default)]
pub struct FakeCatalog {
    pub products: Vec<Value>,
}

fn list(of: &Value) -> &[Value] {
    of.as_array().map(Vec::as_slice).unwrap_or_default()
}

fn merge(stored: &mut Value, fields: &Value) {
    stored.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
}

fn add_options(product: &mut Value, options: &Value) {
    for option in list(options) {
        let values: Vec<Value> = list(&option["values"]).iter().map(|value| json!({ "value": value })).collect();
        let stored = json!({ "id": option["title"], "title": option["title"], "values": values });
        product["options"].as_array_mut().unwrap().push(stored);
    }
}

/// Creates or updates variants. The id of each is its SKU.
fn put_variants(product: &mut Value, variants: &Value) -> Answer {
    for mut variant in list(variants).iter().cloned() {
        if let Some(chosen) = variant["options"].as_object().cloned() {
            let mut values = Vec::new();
            for option in list(&product["options"]) {
                let value = &chosen[option["title"].as_str().unwrap()];
                if list(&option["values"]).iter().all(|known| known["value"] != *value) {
                    return Err((400, format!("Option value {value} does not exist")));
                }
                values.push(json!({ "option_id": option["id"], "value": value }));
            }
            variant["options"] = json!(values);
        }
        let stored = product["variants"].as_array_mut().unwrap();
        if let Some(known) = stored.iter_mut().find(|known| known["id"] == variant["id"]) {
            merge(known, &variant);
        } else {
            variant["id"] = variant["sku"].clone();
            stored.push(variant);
        }
    }
    Ok(json!({}))
}

impl FakeCatalog {
    fn find(&mut self, id: &str) -> &mut Value {
        self.products.iter_mut().find(|product| product["id"] == id).unwrap()
    }

    pub fn answer(&mut self, method: &str, path: &[&str], query: &[(String, String)], body: &Value) -> Answer {
        let has = |product: &Value, sku: &Value| list(&product["variants"]).iter().any(|known| known["sku"] == *sku);
        let mut created = list(&body["variants"]).iter().chain(list(&body["create"]));
        if created.any(|new| self.products.iter().any(|product| has(product, &new["sku"]))) {
            return Err((400, "Product variant with this sku already exists".to_owned()));
        }
        match (method, path) {
            ("GET", ["price-preferences"]) => Ok(json!({ "price_preferences": [{ "is_tax_inclusive": true }] })),
            ("GET", ["sales-channels"]) => Ok(json!({ "sales_channels": [{ "id": "sc_1" }] })),
            ("GET", ["shipping-profiles"]) => Ok(json!({ "shipping_profiles": [{ "id": "sp_1" }] })),
            ("GET", ["products"]) => {
                let is_named = |product: &&Value| {
                    query.iter().any(|(name, sku)| name == "variants[sku][]" && has(product, &json!(sku)))
                };
                Ok(json!({ "products": self.products.iter().filter(is_named).collect::<Vec<_>>() }))
            }
            ("GET", ["products", id]) => Ok(json!({ "product": self.find(id).clone() })),
            ("POST", ["products"]) => {
                let mut product = body.clone();
                merge(&mut product, &json!({ "id": body["handle"], "options": [], "variants": [] }));
                add_options(&mut product, &body["options"]);
                put_variants(&mut product, &body["variants"])?;
                self.products.push(product);
                Ok(json!({}))
            }
            ("POST", ["products", id]) => {
                merge(self.find(id), body);
                Ok(json!({}))
            }
            ("POST", ["products", id, "options", "batch"]) => {
                let product = self.find(id);
                add_options(product, &body["add"]);
                for update in list(&body["update"]) {
                    let mut options = product["options"].as_array_mut().unwrap().iter_mut();
                    let option = options.find(|option| option["id"] == update["product_option_id"]).unwrap();
                    option["values"].as_array_mut().unwrap().extend_from_slice(list(&update["add"]));
                }
                Ok(json!({}))
            }
            ("POST", ["products", id, "variants", "batch"]) => {
                put_variants(self.find(id), &body["update"])?;
                put_variants(self.find(id), &body["create"])
            }
            _ => panic!("{method} {path:?} {body}"),
        }
    }
}
