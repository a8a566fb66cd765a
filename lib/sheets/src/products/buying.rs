//! Reads how each item is bought and kept in stock: its supplier, the supplier's terms, and its minimum at each site.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_tables::{Row, typed};

use super::Problems;
use super::group::Group;
use super::rows::{Layout, text, unsigned};

const WORKING_DAYS_A_WEEK: i64 = 5;

/// The buying terms of one variant. Its cost is [`super::Variant::cost`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct BuyingTerms {
    /// Name of the supplier.
    pub supplier: Option<String>,
    /// The supplier's item number.
    pub supplier_sku: Option<String>,
    /// Units in the pack that the supplier sells.
    pub pack_units: Option<i64>,
    /// Least units of an order.
    pub minimum_order_units: Option<i64>,
    /// Lead time, in working days.
    pub lead_time_days: Option<u32>,
    /// Minimum stock, by site id.
    pub minimum_stock: BTreeMap<String, i64>,
}

impl BuyingTerms {
    /// Takes the terms that several variants can share, where it has none of its own.
    fn inherit(&mut self, other: &Self) {
        if self.supplier.is_none() || self.supplier == other.supplier {
            self.supplier.clone_from(&other.supplier);
            self.pack_units = self.pack_units.or(other.pack_units);
            self.minimum_order_units = self.minimum_order_units.or(other.minimum_order_units);
            self.lead_time_days = self.lead_time_days.or(other.lead_time_days);
        }
    }
}

/// Working days of `7`, `7 days` or `2 weeks`.
fn working_days(text: &str) -> Option<u32> {
    let number = text.trim_end_matches(|letter: char| !letter.is_ascii_digit());
    let each = match text[number.len()..].trim().to_lowercase().as_str() {
        "" | "d" | "day" | "days" | "working days" => 1,
        "w" | "wk" | "wks" | "week" | "weeks" => WORKING_DAYS_A_WEEK,
        _ => return None,
    };
    typed::whole(number).ok()?.checked_mul(each)?.try_into().ok()
}

/// The terms of a row. `sites` are those of a minimum that names none.
pub(super) fn read(row: &Row<'_>, layout: &Layout<'_>, sites: &[String], problems: &mut Problems<'_>) -> BuyingTerms {
    let units = |column: &str| unsigned(row, column, |column| row.whole(column));
    let lead_time = text(row, "lead_time");
    let lead_time_days = lead_time.as_deref().and_then(working_days);
    if lead_time.is_some() && lead_time_days.is_none() {
        row.wrong("lead_time", "write it like 7, 7 days or 2 weeks");
    }
    let mut minimum_stock = BTreeMap::new();
    if let Some(minimum) = units("minimum_stock") {
        minimum_stock.extend(sites.iter().map(|site| (site.clone(), minimum)));
        if sites.is_empty() {
            problems.warn(row.line(), "minimum_stock", "a minimum names no site, and is left out until you choose one");
        }
    }
    for (column, site) in &layout.minimums {
        minimum_stock.extend(units(column).map(|minimum| (site.clone(), minimum)));
    }
    BuyingTerms {
        supplier: text(row, "supplier"),
        supplier_sku: text(row, "supplier_sku").and_then(|_| row.code("supplier_sku")),
        pack_units: units("order_pack").or_else(|| units("case_units")).filter(|units| *units > 0),
        minimum_order_units: units("minimum_order"),
        lead_time_days,
        minimum_stock,
    }
}

/// The terms of each variant's rows, with the line and the SKU. A product whose rows lean on its first row has that row's supplier.
pub(super) fn of_variants(groups: &[Group], rows: &BTreeMap<u64, BuyingTerms>) -> Vec<(u64, String, BuyingTerms)> {
    let mut all = Vec::new();
    for group in groups {
        let first = rows.get(&group.product.line).filter(|_| !group.dependent_lines.is_empty());
        for (variant, _) in &group.variants {
            let mut terms = rows.get(&variant.line).cloned().unwrap_or_default();
            if let Some(first) = first {
                terms.inherit(first);
            }
            all.push((variant.line, variant.sku.clone(), terms));
        }
    }
    all
}

/// Joins the good rows of each SKU, which may have one for each site.
pub(super) fn by_sku(
    rows: Vec<(u64, String, BuyingTerms)>,
    problems: &mut Problems<'_>,
) -> BTreeMap<String, BuyingTerms> {
    let bad: BTreeSet<u64> = problems.faults.iter().map(|fault| fault.line).collect();
    let mut all: BTreeMap<String, BuyingTerms> = BTreeMap::new();
    for (line, sku, terms) in rows {
        if bad.contains(&line) || terms == BuyingTerms::default() {
            continue;
        }
        let joined = all.entry(sku).or_default();
        joined.inherit(&terms);
        if terms.supplier.is_some() && terms.supplier != joined.supplier {
            problems.warn(line, "supplier", "an earlier row of the item has another supplier, which counts");
        } else if joined.supplier_sku.is_none() {
            joined.supplier_sku = terms.supplier_sku;
        }
        joined.minimum_stock.extend(terms.minimum_stock);
    }
    all
}
