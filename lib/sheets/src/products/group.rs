//! Gathers rows into products, fills in what merged cells left empty, and gives each variant a SKU.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_types::ItemId;

use super::columns::is_among;
use super::rows::{Entry, Layout};
use super::{Problems, Product, Variant};
use crate::shopify::made_sku;

/// A product before its variants are checked against the others.
pub(super) struct Group {
    pub product: Product,
    /// Each with the site that its row names. A variant may have a row for each site.
    pub variants: Vec<(Variant, String)>,
    /// Lines of its rows, if some make no sense without the first. Such a product is imported whole or not at all.
    pub dependent_lines: Vec<u64>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum ProductKey {
    Style(String),
    NameAndBrand(String, Option<String>),
    Sku(String),
}

impl Entry {
    fn has_options(&self) -> bool {
        self.variant.options.iter().any(|(_, value)| !value.is_empty())
    }

    fn is_variant(&self) -> bool {
        let Variant { sku, barcodes, price_minor, cost, stock, .. } = &self.variant;
        let has_values = barcodes.is_some() || price_minor.is_some() || cost.is_some() || !stock.is_empty();
        has_values || !sku.is_empty() || self.has_options() || !self.sizes.is_empty()
    }

    /// Whether the row is a sum such as "Total knitwear", or has numbers and no label at all.
    fn is_total(&self, is_last: bool) -> bool {
        let labels = [self.product.style.as_deref(), self.product.name.as_deref(), Some(self.variant.sku.as_str())];
        let labels: Vec<&str> = labels.into_iter().flatten().filter(|label| !label.is_empty()).collect();
        let is_sum = |word: &str| is_among("total|totals|subtotal", word.trim_end_matches(':').to_lowercase().as_str());
        let is_bare = !self.has_options() && self.variant.barcodes.is_none() && self.is_variant();
        match labels.as_slice() {
            [] => is_bare && is_last,
            [label] => is_bare && self.variant.price_minor.is_none() && label.split(' ').any(is_sum),
            _ => false,
        }
    }

    /// Whether the row belongs to the product that `first` begins, just above it.
    fn continues(&self, first: &Entry) -> bool {
        let (own, above) = (&self.product, &first.product);
        let agrees = |own: &Option<String>, above: &Option<String>| own.is_none() || own == above;
        let is_named = above.style.is_some() || above.name.is_some();
        let has_options = self.has_options() || (own.name.is_some() && !self.sizes.is_empty());
        let is_picture = own.name.is_none() && !self.is_variant();
        let is_same = own.style.is_none() && agrees(&own.name, &above.name) && agrees(&own.brand, &above.brand);
        is_named && is_same && (has_options || is_picture)
    }

    /// Rows that share only a name are one product if options tell them apart.
    fn key(&self) -> Option<ProductKey> {
        let (Product { style, name, brand, .. }, sku) = (&self.product, &self.variant.sku);
        match (style, name) {
            (Some(style), _) => Some(ProductKey::Style(style.to_lowercase())),
            (None, Some(name)) if sku.is_empty() || self.has_options() || !self.sizes.is_empty() => {
                Some(ProductKey::NameAndBrand(name.to_lowercase(), brand.as_deref().map(str::to_lowercase)))
            }
            _ => (!sku.is_empty()).then(|| ProductKey::Sku(sku.clone())),
        }
    }
}

/// The rows of each product.
fn gather(entries: Vec<Entry>, problems: &mut Problems<'_>) -> Vec<Vec<Entry>> {
    let styles: BTreeSet<String> = entries.iter().filter_map(|entry| entry.product.style.clone()).collect();
    let last = entries.last().map(|entry| entry.product.line);
    let (mut groups, mut places) = (Vec::<Vec<Entry>>::new(), BTreeMap::new());
    let (mut above, mut is_lost) = (None::<usize>, false);
    for mut entry in entries {
        let line = entry.product.line;
        if entry.is_total(last == Some(line)) {
            problems.warn(line, "", "the row looks like a total, and is passed over");
            continue;
        }
        // A parent row: other rows name its SKU as their style, and it is no variant itself.
        if entry.product.style.is_none()
            && styles.contains(&entry.variant.sku)
            && !entry.has_options()
            && entry.variant.stock.values().all(|units| *units == 0)
        {
            entry.product.style = Some(entry.variant.sku);
            entry.variant = Variant { line, attributes: entry.variant.attributes, ..Variant::default() };
        }
        let is_unnamed = entry.product.style.is_none() && entry.product.name.is_none();
        is_lost = is_unnamed && (is_lost || entry.follows_broken_row);
        if is_lost && (entry.has_options() || entry.variant.sku.is_empty()) {
            problems.refuse(line, "", "it names no product, and the row above it can't be read".to_owned());
            continue;
        }
        above = above.filter(|at| entry.continues(&groups[*at][0]));
        above = above.or_else(|| entry.key().map(|key| *places.entry(key).or_insert(groups.len())));
        match above {
            Some(at) if at < groups.len() => groups[at].push(entry),
            Some(_) => groups.push(vec![entry]),
            None => problems.refuse(line, "", "it has no SKU, style number or product name".to_owned()),
        }
    }
    groups
}

/// The words with which two names begin: "Hoodie" of "Hoodie - Navy" and "Hoodie - Grey".
fn common_start(one: &str, other: &str) -> Option<String> {
    let words = one.split(' ').zip(other.split(' ')).take_while(|(one, other)| one == other);
    let start = words.map(|(word, _)| word).collect::<Vec<_>>().join(" ");
    Some(start.trim_end_matches([' ', '-', '–', ',', '/']).to_owned()).filter(|start| !start.is_empty())
}

/// Keeps the first value, and tells whether a later one differs.
fn differs<T: PartialEq>(first: &mut Option<T>, later: Option<T>) -> bool {
    if first.is_none() {
        *first = later;
        return false;
    }
    later.is_some() && *first != later
}

/// Takes the product's values out of its rows.
fn merge(rows: &mut [Entry], problems: &mut Problems<'_>) -> Product {
    let mut product = Product { line: rows[0].product.line, ..Product::default() };
    let (mut pictures, mut varying) = (BTreeSet::new(), BTreeSet::new());
    for row in rows.iter_mut() {
        let mut own = std::mem::take(&mut row.product);
        if let (Some(first), Some(name)) = (&product.name, &own.name)
            && first != name
            && let Some(start) = common_start(first, name)
        {
            (product.name, own.name) = (Some(start), None);
            problems.warn(
                own.line,
                "description",
                "the product's rows have different names, whose common beginning counts",
            );
        }
        product.style = product.style.or(own.style);
        let conflicts = [
            ("description", differs(&mut product.name, own.name)),
            ("brand", differs(&mut product.brand, own.brand)),
            ("category", differs(&mut product.category, own.category)),
            ("details", differs(&mut product.description, own.description)),
            ("tax_class", differs(&mut product.tax_class, own.tax_class)),
            ("customs_code", differs(&mut product.customs_code, own.customs_code)),
            ("origin", differs(&mut product.origin, own.origin)),
            ("status", differs(&mut product.status, own.status)),
        ];
        for (field, _) in conflicts.into_iter().filter(|(_, differs)| *differs) {
            if field == "tax_class" {
                problems.refuse(own.line, field, "an earlier row of the product has another tax class".to_owned());
            } else {
                problems.warn(own.line, field, "an earlier row of the product has another value, which counts");
            }
        }
        product.pictures.extend(own.pictures.into_iter().filter(|address| pictures.insert(address.clone())));
        for (name, value) in &row.variant.attributes {
            if *product.attributes.entry(name.clone()).or_insert_with(|| value.clone()) != *value {
                varying.insert(name.clone());
            }
        }
    }
    product.attributes.retain(|name, _| !varying.contains(name));
    for row in rows {
        row.variant.attributes.retain(|name, _| varying.contains(name));
    }
    product
}

/// Copies a value that only the first row has to the others, as a cell that is merged over all of them means.
fn fill_down<T: Copy>(rows: &mut [Entry], cell: fn(&mut Variant) -> &mut Option<T>) -> bool {
    let [first, others @ ..] = rows else { return false };
    let value = *cell(&mut first.variant);
    let is_merged =
        value.is_some() && !others.is_empty() && others.iter_mut().all(|row| cell(&mut row.variant).is_none());
    if is_merged {
        for row in others {
            *cell(&mut row.variant) = value;
        }
    }
    is_merged
}

/// Fills in the options' names, and with `is_merged` all else that rows leave to the row above.
fn fill(rows: &mut [Entry], is_merged: bool, problems: &mut Problems<'_>) {
    for at in 1..rows.len() {
        let (above, below) = rows.split_at_mut(at);
        let is_merged = is_merged && below[0].has_options();
        for (own, above) in below[0].variant.options.iter_mut().zip(&above[at - 1].variant.options) {
            if own.0.is_empty() {
                own.0.clone_from(&above.0);
            }
            if own.1.is_empty() && is_merged {
                own.1.clone_from(&above.1);
            }
        }
    }
    if is_merged {
        let filled = [
            ("price", fill_down(rows, |variant| &mut variant.price_minor)),
            ("compare_at", fill_down(rows, |variant| &mut variant.compare_at_minor)),
            ("tax_percent", fill_down(rows, |variant| &mut variant.tax_ppm)),
            ("unit_cost", fill_down(rows, |variant| &mut variant.cost)),
            ("weight_grams", fill_down(rows, |variant| &mut variant.weight_grams)),
        ];
        for (field, _) in filled.into_iter().filter(|(_, is_filled)| *is_filled) {
            problems.warn(
                rows[0].variant.line,
                field,
                "a value in only the product's first row counts for all its variants",
            );
        }
    }
}

/// The variants of a row: one, or one for each size. `is_shared`: another row has its SKU.
fn variants(
    row: Entry,
    product: &Product,
    is_shared: bool,
    layout: &Layout<'_>,
    problems: &mut Problems<'_>,
) -> Vec<Variant> {
    let Entry { mut variant, sizes, .. } = row;
    for (at, (name, _)) in variant.options.iter_mut().enumerate().filter(|(_, (name, _))| name.is_empty()) {
        *name = format!("Option {}", at + 1);
    }
    variant.options.retain(|(_, value)| !value.is_empty());
    let (line, given) = (variant.line, variant.sku.clone());
    let check = ItemId::check(&given);
    let is_made = !layout.has_skus || !sizes.is_empty() || (layout.settings.make_skus && (is_shared || check.is_err()));
    if !is_made && let Err(reject) = check {
        let why = if given.is_empty() { "it is empty" } else { reject.message.as_str() };
        problems.refuse(line, "item", format!("{why}: correct it, or have SKUs made"));
    }
    let stem = [product.style.as_deref(), Some(given.as_str()), product.name.as_deref()];
    let stem = stem.into_iter().flatten().find(|stem| !stem.is_empty()).unwrap_or_default();
    if sizes.is_empty() {
        if is_made {
            let values: Vec<&str> = variant.options.iter().map(|(_, value)| value.as_str()).collect();
            (variant.sku, variant.is_sku_made) = (made_sku(stem, &values), true);
        }
        return vec![variant];
    }
    if sizes.len() > 1 && variant.barcodes.take().is_some() {
        problems.warn(line, "barcode", "one barcode stands for several sizes, and is left out");
    }
    // The row's code may stand for the style or for its colour, so the options that it does not spell out are added.
    let stem = if given.is_empty() { stem } else { given.as_str() };
    let values = variant.options.iter().map(|(_, value)| value.as_str());
    let values: Vec<&str> =
        values.filter(|value| !given.split('-').any(|word| word.eq_ignore_ascii_case(value))).collect();
    let of_size = |(size, stock): (String, BTreeMap<String, i64>)| {
        let sku = made_sku(stem, &[values.as_slice(), &[size.as_str()][..]].concat());
        let mut one = Variant { sku, stock, is_sku_made: true, ..variant.clone() };
        one.options.push(("Size".to_owned(), size));
        one
    };
    sizes.into_iter().map(of_size).collect()
}

pub(super) fn group(entries: Vec<Entry>, layout: &Layout<'_>, problems: &mut Problems<'_>) -> Vec<Group> {
    let (mut seen, mut shared) = (BTreeSet::new(), BTreeSet::new());
    for Entry { variant: Variant { sku, .. }, site, .. } in &entries {
        if !sku.is_empty() && !seen.insert((sku.clone(), site.clone())) {
            shared.insert(sku.clone());
        }
    }
    let mut groups = Vec::new();
    for mut rows in gather(entries, problems) {
        let line = rows[0].product.line;
        if rows.iter().any(|row| row.is_gift_card) {
            problems.warn(line, "", "a gift card has no stock, and is left out");
            continue;
        }
        let first = &rows[0].product;
        let leans = |row: &Entry| {
            (first.name.is_some() && row.product.name.is_none())
                || (first.style.is_some() && row.product.style.is_none())
        };
        let is_dependent = rows.iter().any(leans);
        let dependent_lines = rows.iter().filter(|_| is_dependent).map(|row| row.product.line).collect();
        let product = merge(&mut rows, problems);
        rows.retain(Entry::is_variant);
        if rows.is_empty() && layout.has_variants {
            problems.warn(line, "", "the row has no SKU, option, price or stock, and is passed over");
            continue;
        }
        fill(&mut rows, is_dependent && !layout.is_export, problems);
        let mut all: Vec<(Variant, String)> = Vec::new();
        for row in rows {
            let (site, is_shared) = (row.site.clone(), shared.contains(&row.variant.sku));
            all.extend(variants(row, &product, is_shared, layout, problems).into_iter().map(|one| (one, site.clone())));
        }
        // Only their SKUs tell these variants of a style apart.
        if all.iter().all(|(one, _)| one.options.is_empty()) && all.iter().any(|(one, _)| one.sku != all[0].0.sku) {
            for (one, _) in &mut all {
                one.options.push(("Variant".to_owned(), one.sku.clone()));
            }
        }
        groups.push(Group { product, variants: all, dependent_lines });
    }
    groups
}
