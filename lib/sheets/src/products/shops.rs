//! Brings the rows of WooCommerce's and Square's product exports into the shape of any other table.
//!
//! WooCommerce has a row for a variable product, which its variations name by SKU or as `id:17`. Square repeats the item's name in each variation,
//! and calls the only variation of an item `Regular`.

use std::collections::BTreeMap;

use stockmesh_tables::{Row, typed};

use super::rows::{Entry, text};
use super::{Problems, Status, Variant};

/// A row's `Type` in WooCommerce.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WooType {
    Simple,
    Variable,
    Variation,
    /// A group of other products, or a link to another shop.
    Unstocked,
}

impl WooType {
    /// Reads a cell such as `simple, virtual`.
    pub fn of(text: &str) -> Option<Self> {
        let words = [
            ("simple", Self::Simple),
            ("variable", Self::Variable),
            ("variation", Self::Variation),
            ("grouped", Self::Unstocked),
            ("external", Self::Unstocked),
        ];
        typed::word(text.split(',').next()?, &words).ok()
    }
}

/// The cells that only WooCommerce's rows have.
pub(super) struct WooRow {
    kind: WooType,
    id: String,
}

pub(super) fn woo_row(row: &Row<'_>) -> Option<WooRow> {
    let kind = WooType::of(&text(row, "row_type")?);
    if kind.is_none() {
        row.wrong("row_type", "only simple and variable products, and their variations, can be imported");
    }
    Some(WooRow { kind: kind?, id: row.text("shop_id") })
}

/// The status of WooCommerce's `Published`: 0 is private, -1 a draft, and 2 awaits review.
pub(super) fn published(text: &str) -> Option<Status> {
    match text.trim_start_matches('\'') {
        "1" => Some(Status::Active),
        "0" | "-1" | "2" => Some(Status::Draft),
        _ => None,
    }
}

/// The rate in Square's heading `Tax - VAT (20%)`, in parts per million.
pub(super) fn tax_rate(heading: &str) -> Option<u32> {
    let (_, rate) = heading.strip_prefix("Tax - ")?.strip_suffix("%)")?.rsplit_once('(')?;
    typed::percent(rate).ok()
}

/// The deepest of a shop's categories, such as `Home > Lamps` of `Home, Home > Lamps`. A comma in a name is written `\,`.
pub(super) fn deepest_category(list: &str) -> String {
    let list = list.replace("\\,", "\0");
    let deepest = list.rsplit(',').max_by_key(|path| path.matches('>').count());
    deepest.unwrap_or_default().replace('\0', ",")
}

/// The values that a variable product hands down to its variations.
#[derive(Clone)]
struct Parent {
    style: String,
    status: Option<Status>,
    tax_class: Option<String>,
    weight_grams: Option<i64>,
    tax_ppm: Option<u32>,
}

/// Turns a variable product's row into one without a variant.
fn parent(entry: &mut Entry, id: &str, problems: &mut Problems<'_>) -> Parent {
    let Variant { line, sku, weight_grams, tax_ppm, stock, attributes, .. } = std::mem::take(&mut entry.variant);
    if stock.values().any(|units| *units > 0) {
        problems.warn(line, "units", "the stock is that of all variations together, and is left out: count each one");
    }
    let style = if sku.is_empty() { format!("id-{id}") } else { sku };
    (entry.variant, entry.product.style) = (Variant { line, attributes, ..Variant::default() }, Some(style.clone()));
    Parent { style, status: entry.product.status, tax_class: entry.product.tax_class.clone(), weight_grams, tax_ppm }
}

/// Joins a variation with its parent. Returns whether it is imported.
fn adopt(entry: &mut Entry, parents: &BTreeMap<String, Parent>, problems: &mut Problems<'_>) -> bool {
    let Entry { product, variant, .. } = entry;
    product.tax_class.take_if(|class| *class == "parent");
    let Some(parent) = product.style.as_ref().and_then(|style| parents.get(style)) else { return true };
    if product.status.take() == Some(Status::Draft) && parent.status == Some(Status::Active) {
        problems.warn(product.line, "published", "the variation is switched off in the shop, and is left out");
        return false;
    }
    if product.tax_class.take().is_some_and(|class| class != parent.tax_class.as_deref().unwrap_or("standard")) {
        problems.refuse(product.line, "tax_class", "its product has another tax class".to_owned());
    }
    (product.style, product.name, product.description) = (Some(parent.style.clone()), None, None);
    variant.weight_grams = variant.weight_grams.or(parent.weight_grams);
    variant.tax_ppm = variant.tax_ppm.or(parent.tax_ppm);
    true
}

pub(super) fn reshape_woocommerce(entries: &mut Vec<Entry>, problems: &mut Problems<'_>) {
    let mut parents = BTreeMap::new();
    for entry in entries.iter_mut() {
        if let Some(id) = entry.woo.as_ref().filter(|woo| woo.kind == WooType::Variable).map(|woo| woo.id.clone()) {
            let parent = parent(entry, &id, problems);
            parents.insert(parent.style.clone(), parent.clone());
            parents.insert(format!("id:{id}"), parent);
        }
    }
    entries.retain_mut(|entry| match entry.woo.as_ref().map(|woo| woo.kind) {
        None | Some(WooType::Variable) => true,
        Some(WooType::Simple) => {
            // Its attributes describe it, and tell no variants apart.
            entry.variant.options.clear();
            true
        }
        Some(WooType::Variation) => adopt(entry, &parents, problems),
        Some(WooType::Unstocked) => {
            problems.warn(
                entry.product.line,
                "row_type",
                "a grouped or external product has no stock, and is left out",
            );
            false
        }
    });
}

/// Drops Square's name of a variation where it says nothing: an item's only one is `Regular`, or it repeats the options.
pub(super) fn reshape_square(entries: &mut [Entry]) {
    let mut rows: BTreeMap<Option<String>, usize> = BTreeMap::new();
    for entry in entries.iter() {
        *rows.entry(entry.product.name.clone()).or_default() += 1;
    }
    for Entry { product, variant, .. } in entries {
        let has_others = variant.options.iter().filter(|(_, value)| !value.is_empty()).count() > 1;
        if let Some((_, value)) = variant.options.iter_mut().rfind(|(name, _)| name == "Variant")
            && (has_others || (*value == "Regular" && rows[&product.name] == 1))
        {
            value.clear();
        }
    }
}
