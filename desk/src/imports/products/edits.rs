//! Turns a product of a sheet into edits and prices that change only what the sheet says.
//!
//! Must not know: tables, roles.

use std::collections::BTreeMap;

use stockmesh_desk_core::items::{JOIN, Product, Status, Variant};
use stockmesh_office_proto::v1::FieldEdit;
use stockmesh_proto::desk::v1::{Price, PriceStep};
use stockmesh_sheets::products as sheet;

/// The option that the reader makes up for variants that have none.
const MADE_OPTION: &str = "Variant";
/// Weight of a new item that its shop never weighed, unless the user names another.
pub const GUESSED_GRAMS: i64 = 500;

/// The part of the item master that a sheet's product concerns.
#[derive(Default)]
pub struct StoredProduct {
    /// The product to edit; without variants if it is new.
    pub product: Product,
    /// The sheet's SKUs that exist, also in other products.
    pub variants: BTreeMap<String, Variant>,
}

/// The status that a variant will have. A published one can't become a draft again.
pub fn status(given: Option<sheet::Status>, known: Option<&Variant>) -> Status {
    match (given, known) {
        (None, None) | (Some(sheet::Status::Active), _) => Status::Active,
        (Some(sheet::Status::PhasingOut), _) => Status::PhasingOut,
        (Some(sheet::Status::Ended), _) => Status::Ended,
        (Some(sheet::Status::Draft), None) => Status::Draft,
        (None | Some(sheet::Status::Draft), Some(known)) => known.status(),
    }
}

#[derive(Default)]
struct Edits(Vec<FieldEdit>);

impl Edits {
    fn set(&mut self, item: &str, field: &str, value: &str) {
        self.0.push(FieldEdit { item: item.to_owned(), field: field.to_owned(), value: value.to_owned() });
    }

    fn set_given(&mut self, item: &str, field: &str, value: Option<&str>) {
        if let Some(value) = value {
            self.set(item, field, value);
        }
    }

    /// A dash clears barcodes or packs. Otherwise packs that the sheet does not name stay, with their barcodes.
    fn set_codes(&mut self, variant: &sheet::Variant, known: Option<&Variant>) {
        let (sku, values) = (variant.sku.as_str(), known.map(|known| known.values.clone()).unwrap_or_default());
        if let Some(packs) = &variant.packs {
            let mut all = if packs.is_empty() { Vec::new() } else { values.quantities("packs") };
            for pack in packs {
                match all.iter_mut().find(|(name, _)| *name == pack.name) {
                    Some(old) => old.1 = pack.base_units,
                    None => all.push((pack.name.as_str(), pack.base_units)),
                }
            }
            let lines: Vec<String> = all.iter().map(|(name, units)| format!("{name}={units}")).collect();
            self.set(sku, "packs", &lines.join("\n"));
        }
        let mut codes: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        let clears_codes = variant.barcodes.as_ref().is_some_and(Vec::is_empty);
        if clears_codes {
            codes.insert("", Vec::new());
        }
        if clears_codes || variant.packs.as_ref().is_some_and(Vec::is_empty) {
            codes.extend(values.with_prefix("pack_barcodes.").into_iter().map(|(pack, _)| (pack, Vec::new())));
        }
        for scan in variant.barcodes.iter().flatten() {
            codes.entry(scan.pack.as_str()).or_default().push(scan.code.as_str());
        }
        for (pack, list) in codes {
            let field = if pack.is_empty() { "barcodes".to_owned() } else { format!("pack_barcodes.{pack}") };
            self.set(sku, &field, &list.join("\n"));
        }
    }
}

/// The edits of a product, without its category and pictures. `weight_grams` is for new variants that have none.
pub fn edits(
    product: &sheet::Product,
    known: &StoredProduct,
    weight_grams: i64,
    classes: &BTreeMap<String, String>,
) -> Vec<FieldEdit> {
    let (mut edits, mut options) = (Edits::default(), known.product.options());
    let has_options = !options.is_empty();
    let is_real = |(name, value): &&(String, String), sku: &str| !(has_options && name == MADE_OPTION && value == sku);
    let given: Vec<&str> = product.variants.first().map_or_else(Vec::new, |first| {
        first.options.iter().filter(|option| is_real(option, &first.sku)).map(|(name, _)| name.as_str()).collect()
    });
    for &name in &given {
        if !options.iter().any(|option| option.eq_ignore_ascii_case(name)) {
            options.push(name);
        }
    }
    // In a flat list of SKUs, a name is that of one variant.
    let is_flat = has_options && given.is_empty() && product.style.is_none();
    edits.set_given("", "name", product.name.as_deref().filter(|_| !is_flat));
    edits.set_given("", "brand", product.brand.as_deref());
    edits.set_given("", "description", product.description.as_deref());
    for (name, value) in &product.attributes {
        edits.set("", &format!("attribute.{name}"), value);
    }
    if !given.is_empty() {
        edits.set("", "options", &options.join("\n"));
    }
    let others: Vec<&Variant> =
        known.product.variants.iter().filter(|one| !known.variants.contains_key(&one.item)).collect();
    for variant in &product.variants {
        let (sku, old) = (variant.sku.as_str(), known.variants.get(&variant.sku));
        if old.is_some() && known.product.variant(sku).is_none() {
            edits.set(sku, JOIN, &known.product.id);
        }
        for (name, value) in variant.options.iter().filter(|option| is_real(option, sku)) {
            let name =
                options.iter().copied().find(|option| option.eq_ignore_ascii_case(name)).unwrap_or(name.as_str());
            let field = format!("option.{name}");
            // Variants that the sheet lacks keep their spelling, so the sheet's `red` must join their `Red`.
            let mut spellings = others.iter().map(|other| other.values.get(&field));
            let lower = value.to_lowercase();
            edits.set(sku, &field, spellings.find(|old| old.to_lowercase() == lower).unwrap_or(value.as_str()));
        }
        let weight = variant.weight_grams.or(old.is_none().then_some(weight_grams));
        edits.set_given(sku, "weight_grams", weight.map(|grams| grams.to_string()).as_deref());
        if old.is_none() && variant.weight_grams.is_none() {
            edits.set(sku, "weight_guessed", "yes");
        }
        edits.set_codes(variant, old);
    }
    let mut skus: Vec<(&str, Option<&Variant>)> =
        product.variants.iter().map(|variant| (variant.sku.as_str(), known.variants.get(&variant.sku))).collect();
    if skus.is_empty() {
        skus.extend(known.product.variants.iter().map(|variant| (variant.item.as_str(), Some(variant))));
    }
    for (sku, old) in skus {
        edits.set_given(sku, "tax_class", classes.get(sku).or(product.tax_class.as_ref()).map(String::as_str));
        edits.set_given(sku, "customs_code", product.customs_code.as_deref());
        edits.set_given(sku, "origin", product.origin.as_deref());
        let status = status(product.status, old);
        if old.is_none_or(|old| old.status() != status) {
            edits.set(sku, "status", status.word());
        }
    }
    edits.0
}

/// A variant's regular price, unless it is `old`. Quantity breaks stay. `blank` has the currency, and says whether tax is included.
pub fn price(variant: &sheet::Variant, old: Option<Price>, blank: &Price) -> Option<Price> {
    let (first, old) = (PriceStep { from_quantity: 1, each_minor: variant.price_minor? }, old.unwrap_or_default());
    let breaks = old.steps.iter().filter(|step| step.from_quantity > 1 && old.taxes_inside == blank.taxes_inside);
    let steps = std::iter::once(first).chain(breaks.copied()).collect();
    let new = Price { item: variant.sku.clone(), steps, tax_ppm: variant.tax_ppm.or(old.tax_ppm), ..blank.clone() };
    ((&new.steps, new.taxes_inside, new.tax_ppm) != (&old.steps, old.taxes_inside, old.tax_ppm)).then_some(new)
}
