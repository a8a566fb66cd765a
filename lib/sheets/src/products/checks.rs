//! Checks variants against each other, and leaves out the bad rows.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use stockmesh_tables::Spellings;
use stockmesh_types::gtin::{is_gtin, lookup_code};

use super::group::Group;
use super::{Problems, Product, Variant};

fn option_names(variant: &Variant) -> Vec<&str> {
    variant.options.iter().map(|(name, _)| name.as_str()).collect()
}

fn contradicts<T: PartialEq>(one: Option<T>, other: Option<T>) -> bool {
    one.is_some() && other.is_some() && one != other
}

/// Refuses both rows of a SKU or a combination of options that stands twice. The file does not say which one is right.
fn refuse_doubles(groups: &[Group], problems: &mut Problems<'_>) {
    let mut skus: BTreeMap<&str, (usize, &Variant)> = BTreeMap::new();
    let mut at_sites: BTreeMap<(&str, &str), u64> = BTreeMap::new();
    let mut told = BTreeSet::new();
    for (at, group) in groups.iter().enumerate() {
        let mut combinations: BTreeMap<Vec<String>, &Variant> = BTreeMap::new();
        for (variant, site) in group.variants.iter().filter(|(variant, _)| !variant.sku.is_empty()) {
            let (line, sku, model) = (variant.line, variant.sku.as_str(), &group.variants[0].0);
            let values: Vec<String> = variant.options.iter().map(|(_, value)| value.to_lowercase()).collect();
            let twin = *combinations.entry(values).or_insert(variant);
            let (product, first) = *skus.entry(sku).or_insert((at, variant));
            let is_same = product == at && first.options == variant.options;
            let (field, what, other) = if let Some(other) = at_sites.insert((sku, site.as_str()), line) {
                ("item", format!("the same SKU, {sku},"), other)
            } else if !is_same {
                ("item", format!("the same SKU, {sku},"), first.line)
            } else if contradicts(first.price_minor, variant.price_minor) || contradicts(first.cost, variant.cost) {
                ("item", format!("another price or cost of {sku}"), first.line)
            } else if option_names(variant) != option_names(model) {
                let (own, usual) = (option_names(variant).join(", "), option_names(model).join(", "));
                problems.refuse(
                    line,
                    "",
                    format!("its options ({own}) are not those of line {} ({usual})", model.line),
                );
                continue;
            } else if twin.sku != sku {
                ("", "the same product with the same options".to_owned(), twin.line)
            } else {
                continue;
            };
            for (line, other) in [(line, other), (other, line)].into_iter().filter(|(line, _)| told.insert(*line)) {
                problems.refuse(line, field, format!("{what} stands in line {other}"));
            }
        }
    }
}

/// The product of a group's good rows, with one variant for the rows of all sites.
fn good_rows(group: Group, bad: &BTreeSet<u64>, problems: &mut Problems<'_>) -> Option<Product> {
    let Group { mut product, variants, dependent_lines } = group;
    if let Some(other) = dependent_lines.iter().find(|line| bad.contains(*line)) {
        for line in dependent_lines.iter().filter(|line| !bad.contains(*line)) {
            problems.refuse(*line, "", format!("its product has a bad row in line {other}"));
        }
        return None;
    }
    let is_whole = variants.is_empty() && !bad.contains(&product.line);
    let mut places = BTreeMap::new();
    for (variant, _) in variants.into_iter().filter(|(variant, _)| !bad.contains(&variant.line)) {
        match places.entry(variant.sku.clone()) {
            Entry::Vacant(place) => {
                place.insert(product.variants.len());
                product.variants.push(variant);
            }
            Entry::Occupied(place) => {
                let first = &mut product.variants[*place.get()];
                first.stock.extend(variant.stock);
                first.price_minor = first.price_minor.or(variant.price_minor);
                first.cost = first.cost.or(variant.cost);
            }
        }
    }
    (is_whole || !product.variants.is_empty()).then_some(product)
}

fn has_check_digit(digits: &str) -> bool {
    let weighted = digits.bytes().rev().zip([1_u32, 3].into_iter().cycle());
    weighted.map(|(digit, weight)| u32::from(digit - b'0') * weight).sum::<u32>().is_multiple_of(10)
}

/// Restores the zeros that a spreadsheet took from UPCs, and leaves out barcodes that a scan could not tell apart.
fn mend_barcodes(variants: &mut [&mut Variant], problems: &mut Problems<'_>) {
    let is_short = |code: &str| (9..12).contains(&code.len()) && code.bytes().all(|byte| byte.is_ascii_digit());
    let codes = variants.iter().flat_map(|variant| variant.barcodes.iter().flatten());
    let short: Vec<bool> = codes.filter(|one| is_short(&one.code)).map(|one| has_check_digit(&one.code)).collect();
    // One in ten of a shop's own numbers passes the check by chance.
    let are_upcs = short.iter().filter(|passes| **passes).count() * 2 > short.len();
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for variant in variants.iter_mut() {
        let (line, mut own) = (variant.line, BTreeSet::new());
        let Some(barcodes) = &mut variant.barcodes else { continue };
        for one in barcodes.iter_mut() {
            if are_upcs && is_short(&one.code) && has_check_digit(&one.code) {
                one.code = format!("{:0>12}", one.code);
                problems.warn(line, "barcode", "the barcode lost its leading zeros, which are put back");
            } else if is_gtin(&one.code) && !has_check_digit(&one.code) {
                problems.warn(line, "barcode", "the barcode's check digit is wrong: it may be mistyped");
            }
        }
        barcodes.retain(|one| own.insert(lookup_code(&one.code)));
        for code in own {
            *counts.entry(code).or_default() += 1;
        }
    }
    for variant in variants {
        let Some(barcodes) = &mut variant.barcodes else { continue };
        let given = barcodes.len();
        barcodes.retain(|one| counts.get(&lookup_code(&one.code)) == Some(&1));
        if barcodes.len() < given {
            variant.barcodes.take_if(|barcodes| barcodes.is_empty());
            problems.warn(variant.line, "barcode", "several variants share the barcode, so it is left out");
        }
    }
}

pub(super) fn accept(groups: Vec<Group>, problems: &mut Problems<'_>) -> Vec<Product> {
    refuse_doubles(&groups, problems);
    let bad: BTreeSet<u64> = problems.faults.iter().map(|fault| fault.line).collect();
    let mut products: Vec<Product> = groups.into_iter().filter_map(|group| good_rows(group, &bad, problems)).collect();
    let mut variants: Vec<&mut Variant> = products.iter_mut().flat_map(|product| &mut product.variants).collect();
    mend_barcodes(&mut variants, problems);
    // After SKUs are made, so that a variant's SKU does not depend on the other rows.
    let mut spellings: BTreeMap<String, Spellings> = BTreeMap::new();
    for variant in variants {
        for (name, value) in &mut variant.options {
            *value = spellings.entry(name.to_lowercase()).or_default().first(value);
        }
        if variant.weight_grams.is_none() {
            problems.warn(variant.line, "", "the variant has no weight: if it is new, it gets the default weight");
        }
        if variant.cost.is_none() && variant.stock.values().any(|units| *units > 0) {
            problems.warn(variant.line, "unit_cost", "the variant has stock, but no cost");
        }
    }
    products
}
