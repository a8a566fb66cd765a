//! The entries of the product form: its grid of variants, and the edits that follow from them.
//!
//! The browser holds all state, including each value as the form first showed it. Only changed values become edits, and the same entries always
//! give the same edits, so a form that is sent twice takes effect once. Must not know: the store, or pages.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_desk_core::items::{
    FIELDS, Format, JOIN, Level, Product, REMOVED, SKU, Variant, compare_option_values, field,
};
use stockmesh_office_proto::v1::FieldEdit;
use stockmesh_types::{ItemId, Reason, Reject};
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

use crate::items::pages::review::edit;

/// Rows of the grid: the kit's limit on a form's lines.
pub const MAX_ROWS: usize = 200;
/// Inputs of each option: its name, its list of values, and its value in a row.
pub const SLOTS: [[&str; 3]; 3] =
    [["option0", "values0", "value0"], ["option1", "values1", "value1"], ["option2", "values2", "value2"]];
/// Fields of variants that are not entered once for all rows.
pub const NOT_SHARED: [&str; 5] = [JOIN, SKU, "option.", "barcodes", "weight_grams"];

pub fn was(name: &str) -> String {
    format!("was-{name}")
}

/// Entries by the names of their inputs.
#[derive(Clone, Debug, Default)]
pub struct Typed(pub BTreeMap<String, String>);

impl Typed {
    pub fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", |value| value.trim())
    }

    pub fn has(&self, name: &str) -> bool {
        !self.get(name).is_empty()
    }

    pub fn set(&mut self, name: &str, value: &str) {
        self.0.insert(name.to_owned(), value.to_owned());
    }

    /// Sets a stored value, which counts as unchanged.
    pub fn start(&mut self, name: &str, value: &str) {
        let is_ticked = !value.is_empty() && field(name).is_some_and(|known| known.format == Format::Flag);
        let value = if is_ticked { "yes" } else { value };
        self.set(name, value);
        self.set(&was(name), value);
    }

    pub fn is_changed(&self, name: &str) -> bool {
        self.get(name) != self.get(&was(name))
    }

    /// Names of the item master's fields among the entries, including boxes that are no longer ticked.
    pub fn fields(&self) -> BTreeSet<&str> {
        self.0.keys().map(|name| name.trim_start_matches("was-")).filter(|name| field(name).is_some()).collect()
    }

    /// The row is no variant yet. Those of variants have the `state` of `draft` or `published`.
    pub fn is_new(&self) -> bool {
        !self.has("state")
    }

    pub fn is_published(&self) -> bool {
        self.get("state") == "published"
    }

    pub fn is_made(&self) -> bool {
        self.is_published() || self.has("made")
    }
}

/// The edits of a form.
#[derive(Debug, Default)]
pub struct Edits {
    /// Everything but publishing.
    pub all: Vec<FieldEdit>,
    /// The part of `all` that creates the new variants as drafts, without a change of the product.
    pub new_drafts: Vec<FieldEdit>,
    pub publication: Vec<FieldEdit>,
}

#[derive(Debug, Default)]
pub struct Sheet {
    pub typed: Typed,
    pub rows: Vec<Typed>,
}

/// Up to `most` capitals and digits, with a dash between words.
fn code(text: &str, most: usize) -> String {
    let text: String = text.nfd().filter(|letter| !is_combining_mark(*letter)).collect();
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let short: String = words.collect::<Vec<_>>().join("-").to_ascii_uppercase().chars().take(most).collect();
    short.trim_end_matches('-').to_owned()
}

fn distinct<'a>(values: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut seen = BTreeSet::new();
    values.map(str::trim).filter(|value| !value.is_empty() && seen.insert(value.to_lowercase())).collect()
}

impl Sheet {
    /// The form of a product, with rows for these of its variants. A product without variants is new.
    pub fn of(product: &Product, variants: &[Variant]) -> Self {
        let (mut typed, mut rows, options) = (Typed::default(), Vec::new(), product.options());
        typed.set("style", &product.id);
        typed.set("version", &product.version.to_string());
        typed.set("state", if product.is_published() { "published" } else { "" });
        // A part of the variants is edited without the product's own fields.
        typed.set("partial", if variants.len() < product.variants.len() { "yes" } else { "" });
        product.values.iter().for_each(|(name, value)| typed.start(name, value));
        let mut spare = ["Colour", "Size"].into_iter().filter(|name| !options.contains(name));
        for (at, [name, values, _]) in SLOTS.into_iter().enumerate() {
            let option = options.get(at).copied().or_else(|| spare.next()).unwrap_or_default();
            typed.set(name, option);
            let mut listed = distinct(variants.iter().map(|variant| variant.option(option)));
            listed.sort_by(|one, other| compare_option_values(one, other));
            typed.set(values, &listed.join(", "));
        }
        for variant in variants {
            let mut row = Typed::default();
            row.set("item", &variant.item);
            row.set("state", if variant.is_published() { "published" } else { "draft" });
            row.set("made", "yes");
            row.start("barcodes", &variant.values.get("barcodes").replace('\n', " "));
            row.start("weight_grams", variant.values.get("weight_grams"));
            for ([.., value], option) in SLOTS.into_iter().zip(&options) {
                row.start(value, variant.option(option));
            }
            rows.push(row);
        }
        let names: BTreeSet<&str> = variants.iter().flat_map(|one| one.values.iter().map(|(name, _)| name)).collect();
        for name in names.into_iter().filter(|name| field(name).is_some_and(|known| !NOT_SHARED.contains(&known.name)))
        {
            let values: BTreeSet<&str> = variants.iter().map(|variant| variant.values.get(name)).collect();
            let shared = values.first().filter(|_| values.len() == 1);
            typed.start(name, shared.copied().unwrap_or_default());
            typed.set(&format!("mixed-{name}"), if shared.is_some() { "" } else { "yes" });
        }
        let mut sheet = Self { typed, rows };
        // Combinations that are not made may be too many to offer. The form works without them.
        let _ = sheet.make_rows(variants.is_empty());
        sheet.typed.set("listed", &sheet.listed());
        sheet
    }

    pub fn submitted<'a>(fields: impl Iterator<Item = (&'a str, &'a str)>) -> Self {
        let (mut typed, mut rows) = (Typed::default(), BTreeMap::<usize, Typed>::new());
        for (name, value) in fields {
            let in_row = name.strip_prefix("variants[").and_then(|rest| rest.split_once("]."));
            match in_row.and_then(|(at, name)| Some((at.parse().ok()?, name))) {
                Some((at, name)) => rows.entry(at).or_default().set(name, value),
                // Browsers escape quotes in the names of a form with a file.
                None => typed.set(&name.replace("%22", "\""), &value.replace("\r\n", "\n")),
            }
        }
        Self { typed, rows: rows.into_values().take(MAX_ROWS).collect() }
    }

    pub fn is_new(&self) -> bool {
        self.typed.get("version") == "0"
    }

    pub fn has_drafts(&self) -> bool {
        self.rows.iter().any(|row| row.is_made() && !row.is_published())
    }

    /// The options that have values, each with its name and its input in a row.
    pub fn options(&self) -> Vec<(&str, &'static str)> {
        let used = SLOTS.into_iter().filter(|[name, values, _]| self.typed.has(name) && self.typed.has(values));
        used.map(|[name, _, value]| (self.typed.get(name), value)).collect()
    }

    fn listed(&self) -> String {
        SLOTS.map(|[_, values, _]| self.typed.get(values)).join("|")
    }

    /// Gives each combination of the options' values a row. Variants keep theirs, and rows keep what was typed.
    fn make_rows(&mut self, ticks_new: bool) -> Result<(), Reject> {
        if self.typed.has("partial") {
            return Ok(());
        }
        let (mut combinations, mut inputs) = (vec![Typed::default()], Vec::new());
        let (mut rows, earlier): (Vec<Typed>, Vec<Typed>) = self.rows.iter().cloned().partition(|row| !row.is_new());
        let too_many =
            |list: &str| Reject::new(Reason::TooManyLines, format!("the grid has at most {MAX_ROWS} rows")).field(list);
        for [name, list, input] in SLOTS {
            let values = distinct(self.typed.get(list).split([',', ';']));
            let Some(first) = values.first() else { continue };
            if !self.typed.has(name) {
                return Err(Reject::new(Reason::MissingField, "name the option, such as Material").field(name));
            } else if combinations.len() * values.len() > MAX_ROWS {
                return Err(too_many(list));
            }
            // A variant needs a value of a new option.
            rows.iter_mut().filter(|row| ticks_new && !row.has(input)).for_each(|row| row.set(input, first));
            let mut longer = Vec::new();
            for combination in &combinations {
                for value in &values {
                    let mut row = combination.clone();
                    row.set(input, value);
                    longer.push(row);
                }
            }
            combinations = longer;
            inputs.push(input);
        }
        let key = |row: &Typed| {
            SLOTS.map(|[.., input]| if inputs.contains(&input) { row.get(input).to_lowercase() } else { String::new() })
        };
        let taken: Vec<_> = rows.iter().map(key).collect();
        for mut row in combinations.into_iter().filter(|row| !taken.contains(&key(row))) {
            let is_same = |old: &&Typed| SLOTS.iter().all(|[.., input]| old.get(input) == row.get(input));
            let old = earlier.iter().find(is_same).cloned();
            row.set("made", if ticks_new { "yes" } else { "" });
            rows.push(old.unwrap_or(row));
        }
        if rows.len() > MAX_ROWS {
            return Err(too_many(SLOTS[0][1]));
        }
        self.rows = rows;
        Ok(())
    }

    /// Brings the rows up to date with the entries above them. Returns whether the grid was made anew, which the person must see before saving.
    pub fn refresh(&mut self) -> Result<bool, Reject> {
        let mut is_remade = self.listed() != self.typed.get("listed");
        if is_remade {
            self.make_rows(true)?;
            self.typed.set("listed", &self.listed());
        }
        if !self.typed.has("style") {
            // A longer one would give SKUs that fit on no label.
            self.typed.set("style", &code(self.typed.get("name"), 12));
        }
        let (style, former) = (self.typed.get("style").to_owned(), self.typed.get("style_of_skus"));
        for row in self.rows.iter_mut().filter(|row| row.is_new() && !former.is_empty() && former != style) {
            let rest = row.get("item").strip_prefix(former).filter(|rest| rest.is_empty() || rest.starts_with('-'));
            if let Some(sku) = rest.map(|rest| format!("{style}{rest}")) {
                row.set("item", &sku);
                is_remade = true;
            }
        }
        self.typed.set("style_of_skus", &style);
        let (options, typed) = (self.options().into_iter().map(|(_, input)| input).collect::<Vec<_>>(), &self.typed);
        let mut barcodes = typed.get("all_barcodes").split([' ', ',', '\t', '\n']).filter(|one| !one.is_empty());
        for row in self.rows.iter_mut().filter(|row| row.is_made()) {
            if !row.has("item") && typed.has("style") {
                let values = options.iter().map(|input| code(row.get(input), 20));
                let sku = [typed.get("style").to_owned()].into_iter().chain(values).collect::<Vec<_>>().join("-");
                row.set("item", &sku);
            }
            if !row.has("barcodes") {
                row.set("barcodes", barcodes.next().unwrap_or_default());
            }
            for (all, name) in [("all_weights", "weight_grams"), ("all_prices", "price")] {
                if typed.has(all) {
                    row.set(name, typed.get(all));
                }
            }
        }
        let left = barcodes.collect::<Vec<_>>().join("\n");
        for (name, value) in [("all_barcodes", left.as_str()), ("all_weights", ""), ("all_prices", "")] {
            self.typed.set(name, value);
        }
        if !left.is_empty() {
            let message = "these barcodes are left over: each ticked row has one";
            return Err(Reject::new(Reason::TooManyLines, message).field("all_barcodes"));
        }
        Ok(is_remade)
    }

    pub fn edits(&self) -> Result<Edits, Reject> {
        let (typed, options, mut edits) = (&self.typed, self.options(), Edits::default());
        let is_of_product = |name: &str| field(name).is_some_and(|known| known.level == Level::Product);
        let (own, shared): (Vec<&str>, Vec<&str>) = typed.fields().into_iter().partition(|name| is_of_product(name));
        let own = own.into_iter().filter(|name| *name != "options" && typed.is_changed(name));
        edits.all.extend(own.map(|name| edit("", name, typed.get(name))));
        let names = options.iter().map(|(name, _)| *name).collect::<Vec<_>>().join("\n");
        let has_other_options = !typed.has("partial") && names != typed.get("was-options");
        edits.all.extend(has_other_options.then(|| edit("", "options", &names)));
        let mut skus = BTreeSet::new();
        for (at, row) in self.rows.iter().enumerate().filter(|(_, row)| row.is_made() || !row.is_new()) {
            let (item, path) = (row.get("item"), format!("variants[{at}].item"));
            ItemId::check(item).map_err(|reject| reject.field(path.as_str()))?;
            if !skus.insert(item) {
                return Err(Reject::new(Reason::DuplicateLine, format!("two rows have the SKU {item}")).field(path));
            } else if !row.is_made() {
                edits.all.push(edit(item, "status", REMOVED));
                continue;
            }
            let mut of_row = Vec::from_iter(row.is_new().then(|| edit(item, "status", "draft")));
            for (name, input) in options.iter().filter(|(_, input)| has_other_options || row.is_changed(input)) {
                of_row.push(edit(item, &format!("option.{name}"), row.get(input)));
            }
            for name in ["barcodes", "weight_grams"].into_iter().filter(|name| row.is_changed(name)) {
                let entries: Vec<&str> =
                    row.get(name).split_whitespace().map(|one| one.trim_end_matches(',')).collect();
                of_row.push(edit(item, name, &entries.join("\n")));
            }
            let applies = |name: &str| match name {
                "status" => row.is_published() && typed.has(name) && typed.is_changed(name),
                _ if row.is_new() => typed.has(name),
                _ => typed.is_changed(name),
            };
            of_row.extend(shared.iter().filter(|name| applies(name)).map(|name| edit(item, name, typed.get(name))));
            if row.is_new() {
                let is_possible = |one: &&FieldEdit| !(has_other_options && one.field.starts_with("option."));
                edits.new_drafts.extend(of_row.iter().filter(is_possible).cloned());
            }
            edits.all.extend(of_row);
            edits.publication.extend((!row.is_published()).then(|| edit(item, "status", "active")));
        }
        Ok(edits)
    }
}

/// The plain fields of variants that are entered once for all rows.
pub fn shared_fields() -> impl Iterator<Item = &'static stockmesh_desk_core::items::Field> {
    const SPECIAL: [&str; 5] = ["status", "variant_name", "picture", "parts", "pack_barcodes."];
    let is_plain = |name: &str| !NOT_SHARED.contains(&name) && !SPECIAL.contains(&name);
    FIELDS.iter().filter(move |known| known.level != Level::Product && is_plain(known.name))
}

#[cfg(test)]
mod tests {
    use stockmesh_desk_core::items::edit as apply;

    use super::*;

    fn hoodie() -> Sheet {
        let mut sheet = Sheet::of(&Product::default(), &[]);
        for (name, value) in
            [("name", "Hoodie"), ("values0", "Navy, Red"), ("values1", "S, M, s"), ("all_weights", "450")]
        {
            sheet.typed.set(name, value);
        }
        assert!(sheet.refresh().unwrap());
        sheet
    }

    #[test]
    fn a_further_size_keeps_what_was_typed_and_unticked() {
        let mut sheet = hoodie();
        sheet.rows[0].set("item", "OWN-1");
        sheet.rows[1].set("made", "");
        sheet.typed.set("values1", "S, M, L");
        sheet.refresh().unwrap();
        let made: Vec<String> = sheet.edits().unwrap().publication.into_iter().map(|one| one.item).collect();
        assert_eq!(made, ["OWN-1", "HOODIE-NAVY-L", "HOODIE-RED-S", "HOODIE-RED-M", "HOODIE-RED-L"]);
    }

    #[test]
    fn made_skus_follow_the_style_number_and_typed_ones_stay() {
        let mut sheet = hoodie();
        sheet.rows[0].set("item", "OWN-1");
        sheet.typed.set("style", "H7");
        assert!(sheet.refresh().unwrap(), "the person sees them before saving");
        assert_eq!([sheet.rows[0].get("item"), sheet.rows[1].get("item")], ["OWN-1", "H7-NAVY-M"]);
        assert_eq!(code("Écru cotton hoodie", 12), "ECRU-COTTON");
    }

    #[test]
    fn a_form_that_nobody_touched_edits_nothing_and_keeps_values_that_differ_by_variant() {
        let mut sheet = hoodie();
        sheet.rows[3].set("made", "");
        let mut edits = sheet.edits().unwrap().all;
        edits.extend([edit("HOODIE-RED-S", "tax_class", "zero"), edit("", "hazardous", "yes")]);
        let product = apply(&Product::default(), &edits).unwrap();
        let mut sheet = Sheet::of(&product, &product.variants);
        assert!(!sheet.refresh().unwrap());
        assert_eq!((sheet.rows.len(), sheet.edits().unwrap().all), (4, Vec::new()));
    }
}
