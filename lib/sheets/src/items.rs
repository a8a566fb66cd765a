//! Reads items, one row per item. An empty cell or a missing column leaves an item's value unchanged.

use rust_decimal::Decimal;
use stockmesh_proto::common::v1::{ItemAttributes, KitComponent, Pack, ScanCode};
use stockmesh_proto::coordinator::v1::Item;
use stockmesh_tables::typed::Measure;
use stockmesh_tables::{Faults, Opened, Row, Schema};
use stockmesh_types::gtin::lookup_code;

use crate::fields::ITEMS;
use crate::sheet::plain;
use crate::{Options, Sheet, shopify};

/// Longest description that the catalog takes, in characters.
pub const MAX_DESCRIPTION: usize = 200;

/// Cell content that clears a value.
const NOTHING: &str = "-";

/// A number with at least this many digits and a trailing `.0` is a barcode that a program wrote.
const BARCODE_DIGITS: usize = 8;

/// Placeholders that programs write for a missing barcode.
const NO_BARCODE: [&str; 5] = ["n/a", "na", "nan", "null", "none"];

#[derive(Clone, Copy)]
enum WeightUnit {
    Gram,
    Kilogram,
    Pound,
    Ounce,
}

const WEIGHT_COLUMNS: [(&str, WeightUnit); 4] = [
    ("weight_grams", WeightUnit::Gram),
    ("weight_kg", WeightUnit::Kilogram),
    ("weight_lb", WeightUnit::Pound),
    ("weight_oz", WeightUnit::Ounce),
];

const WEIGHT_UNITS: [(&str, WeightUnit); 9] = [
    ("g", WeightUnit::Gram),
    ("grams", WeightUnit::Gram),
    ("kg", WeightUnit::Kilogram),
    ("kilograms", WeightUnit::Kilogram),
    ("lb", WeightUnit::Pound),
    ("lbs", WeightUnit::Pound),
    ("pounds", WeightUnit::Pound),
    ("oz", WeightUnit::Ounce),
    ("ounces", WeightUnit::Ounce),
];

/// Values of a row. `None` keeps the item's current value.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ItemRow {
    /// The item's number.
    pub item: String,
    /// The version that the row replaces.
    pub version: Option<u64>,
    pub(crate) description: Option<String>,
    /// Shops write 0 where nobody weighed the item, which keeps the current weight too.
    pub(crate) weight_grams: Option<i64>,
    /// Codes of a single unit. The codes of packs are kept.
    pub(crate) barcodes: Vec<ScanCode>,
    pub(crate) packs: Option<Vec<Pack>>,
    pub(crate) scan_codes: Option<Vec<ScanCode>>,
    pub(crate) track_lots: Option<bool>,
    pub(crate) track_serials: Option<bool>,
    pub(crate) shelf_life_days: Option<u32>,
    pub(crate) weighed: Option<bool>,
    pub(crate) minimum_age_years: Option<u32>,
    pub(crate) kit_components: Option<Vec<KitComponent>>,
    pub(crate) abc_class: Option<String>,
    pub(crate) substitutes: Option<Vec<String>>,
    pub(crate) volume_cm3: Option<i64>,
    pub(crate) hazardous: Option<bool>,
    pub(crate) tax_class: Option<String>,
}

/// Reads a table of items, or a shop's product export.
///
/// # Errors
/// The file holds no such table.
pub fn read(opened: Opened, options: &Options) -> Result<Sheet<ItemRow>, Faults> {
    if shopify::fits(&opened) {
        return shopify::items(opened, options);
    }
    let matched = Schema::new(ITEMS, &options.choices)?.ignoring(options.ignored).read(opened)?;
    // "Weight (g)" says its own unit, whichever unit the shop shows.
    let heading = plain(matched.heading_of("weight_grams").unwrap_or_default());
    let has_unit_column = !heading.contains("gram") && !heading.ends_with('g');
    Ok(Sheet::read(matched, |row| {
        let values = item_row(row, options, has_unit_column);
        (values.item.clone(), Some(values))
    }))
}

/// Words of a cell; none for a dash.
fn words(row: &Row<'_>, column: &str) -> Option<Vec<String>> {
    row.codes(column).map(|words| if words == [NOTHING] { Vec::new() } else { words })
}

/// `NAME:NUMBER` words.
pub(crate) fn pairs<T>(row: &Row<'_>, column: &str, pair: fn(String, i64) -> T) -> Option<Vec<T>> {
    let read = |word: String| {
        let parts = word.rsplit_once(':').and_then(|(name, number)| Some((name.to_owned(), number.parse().ok()?)));
        if parts.is_none() {
            row.wrong(column, format!("{word:?} is not of the form NAME:NUMBER"));
        }
        parts.map(|(name, number)| pair(name, number))
    };
    words(row, column).map(|words| words.into_iter().filter_map(read).collect())
}

/// The digits of one barcode that is written in groups: `5 012345 670010` as it is printed, or `96,385,074` as a spreadsheet formats a number.
fn ungrouped(text: &str, is_list: bool) -> Option<String> {
    let groups: Vec<&str> = text.split([' ', ',', '.', '\'']).collect();
    let digits = groups.concat();
    let is_part =
        |group: &&str| (1..BARCODE_DIGITS).contains(&group.len()) && group.bytes().all(|byte| byte.is_ascii_digit());
    // In a list, `101 102 103` are three short codes.
    let is_one = groups.iter().all(is_part) && (!is_list || groups[0].len() < 3);
    (is_one && (BARCODE_DIGITS..=14).contains(&digits.len())).then_some(digits)
}

pub(crate) fn scan_codes(row: &Row<'_>, column: &str) -> Option<Vec<ScanCode>> {
    let codes = words(row, column)?;
    let text = row.text(column);
    if NO_BARCODE.contains(&text.to_lowercase().as_str()) {
        return None;
    }
    if text.contains(|digit: char| digit.is_numeric() && !digit.is_ascii()) {
        row.wrong(column, format!("{text:?} has digits that no scanner sends: type it again"));
    }
    let scan_code = |word: String| {
        let (code, pack) = word.split_once(':').unwrap_or((&word, ""));
        // A program that took the column for numbers wrote 96385074.0.
        let digits = code.strip_suffix(".0").filter(|digits| digits.len() >= BARCODE_DIGITS);
        let digits = digits.filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()));
        ScanCode { code: digits.unwrap_or(code).to_owned(), pack: pack.to_owned() }
    };
    let codes = ungrouped(&text, column == "scan_codes").map_or(codes, |code| vec![code]);
    Some(codes.into_iter().map(scan_code).collect())
}

/// Rounds a weight to grams. Whatever weighs anything weighs at least one.
pub(crate) fn rounded(grams: Decimal) -> i64 {
    i64::try_from(grams.round()).unwrap_or(i64::MAX).max(if grams > Decimal::ZERO { 1 } else { i64::MIN })
}

pub(crate) fn weight_grams(row: &Row<'_>, has_unit_column: bool) -> Option<i64> {
    let (column, mut unit) = WEIGHT_COLUMNS.into_iter().find(|(column, _)| row.has(column))?;
    if has_unit_column && column == "weight_grams" {
        unit = row.word("weight_unit", &WEIGHT_UNITS).unwrap_or(unit);
    }
    let converted = |each: Decimal| row.exact(column).map(|weight| rounded(weight.saturating_mul(each)));
    match unit {
        WeightUnit::Gram => row.measure(column, Measure::Mass, 1),
        WeightUnit::Kilogram => row.measure(column, Measure::Mass, 1_000),
        WeightUnit::Pound => converted(Decimal::new(45_359_237, 5)),
        WeightUnit::Ounce => converted(Decimal::new(28_349_523_125, 9)),
    }
}

fn item_row(row: &Row<'_>, options: &Options, has_unit_column: bool) -> ItemRow {
    let text = |column: &str| Some(row.text(column)).filter(|text| !text.is_empty());
    let class = |column: &str| text(column).map(|class| if class == NOTHING { String::new() } else { class });
    ItemRow {
        item: options.item(row),
        description: text("description"),
        weight_grams: weight_grams(row, has_unit_column),
        version: row.count("version"),
        packs: pairs(row, "packs", |name, base_units| Pack { name, base_units }),
        scan_codes: scan_codes(row, "scan_codes"),
        barcodes: scan_codes(row, "barcode").unwrap_or_default(),
        track_lots: row.yes("track_lots"),
        track_serials: row.yes("track_serials"),
        shelf_life_days: row.count("shelf_life_days"),
        weighed: row.yes("weighed"),
        minimum_age_years: row.count("minimum_age_years"),
        kit_components: pairs(row, "kit_components", |item, units_per_kit| KitComponent { item, units_per_kit }),
        abc_class: class("abc_class").map(|class| class.to_uppercase()),
        substitutes: words(row, "substitutes"),
        volume_cm3: row.measure("volume_cm3", Measure::Volume, 1),
        hazardous: row.yes("hazardous"),
        tax_class: class("tax_class").map(|class| class.to_lowercase()),
    }
}

impl Sheet<ItemRow> {
    /// Gives new items without a weight the weight `usual`. Without that they are refused: these rows can't mark a weight as a guess, so it would be
    /// declared to customs. `option` is how the user sets `usual`.
    pub fn weigh(&mut self, is_new: impl Fn(&str) -> bool, usual: Option<i64>, option: &str) {
        let mut empty = Vec::new();
        for (line, row) in self.rows.iter_mut().filter(|(_, row)| is_new(&row.item)) {
            row.weight_grams = row.weight_grams.filter(|grams| *grams != 0).or(usual);
            empty.extend(row.weight_grams.is_none().then_some(*line));
        }
        let mut fields = WEIGHT_COLUMNS.into_iter().map(|(field, _)| field);
        let field = fields.find(|field| self.matched.heading_of(field).is_some()).unwrap_or("weight_grams");
        let message = format!("it has no weight, and the item is new: {option} gives one to all such items");
        let faults: Vec<_> = empty.into_iter().map(|line| self.fault(line, field, message.as_str())).collect();
        self.refuse(faults);
    }
}

impl ItemRow {
    /// Applies the row's values to the item, or to a new one.
    #[must_use]
    pub fn onto(self, known: Option<&Item>) -> Item {
        let mut item = known.cloned().unwrap_or_default();
        let mut all = item.attributes.take().unwrap_or_default();
        let Self {
            item: name,
            description,
            weight_grams,
            version,
            packs,
            scan_codes,
            barcodes,
            track_lots,
            track_serials,
            shelf_life_days,
            weighed,
            minimum_age_years,
            kit_components,
            abc_class,
            substitutes,
            volume_cm3,
            hazardous,
            tax_class,
        } = self;
        item.item = name;
        // A change since the item was looked up is refused, and not undone.
        item.version = version.unwrap_or(item.version);
        set(&mut item.description, description);
        set(&mut item.weight_grams, weight_grams.filter(|grams| *grams != 0));
        set(&mut all.packs, packs);
        let is_listed = scan_codes.is_some();
        set(&mut all.scan_codes, scan_codes);
        let is_among = |codes: &[ScanCode], one: &ScanCode| {
            codes.iter().any(|other| lookup_code(&other.code) == lookup_code(&one.code))
        };
        if !barcodes.iter().all(|given| is_among(&all.scan_codes, given)) {
            all.scan_codes.retain(|known| (is_listed || !known.pack.is_empty()) && !is_among(&barcodes, known));
            all.scan_codes = [barcodes, all.scan_codes].concat();
        }
        set(&mut all.track_lots, track_lots);
        set(&mut all.track_serials, track_serials);
        set(&mut all.shelf_life_days, shelf_life_days);
        set(&mut all.weighed, weighed);
        set(&mut all.minimum_age_years, minimum_age_years);
        set(&mut all.kit_components, kit_components);
        set(&mut all.abc_class, abc_class);
        set(&mut all.substitutes, substitutes);
        set(&mut all.volume_cm3, volume_cm3);
        set(&mut all.hazardous, hazardous);
        set(&mut all.tax_class, tax_class);
        item.attributes = (all != ItemAttributes::default()).then_some(all);
        item
    }
}

fn set<T>(field: &mut T, given: Option<T>) {
    if let Some(given) = given {
        *field = given;
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_tables::again::hold_fields;

    use super::*;

    fn sheet(file: &[u8]) -> Result<Sheet<ItemRow>, String> {
        let opened = Opened::read(file.to_vec()).map_err(|fault| fault.to_string())?;
        read(opened, &Options::default()).map_err(|faults| faults.to_string())
    }

    fn items(file: &[u8]) -> Result<Vec<Item>, String> {
        let mut sheet = sheet(file)?;
        sheet.refuse_doubled();
        sheet.weigh(|_| true, None, "--weight");
        if !sheet.faults.is_empty() {
            return Err(Faults(sheet.faults).to_string());
        }
        Ok(sheet.rows.into_iter().map(|(_, row)| row.onto(None)).collect())
    }

    macro_rules! sample {
        ($name:literal) => {
            include_bytes!(concat!("../../tables/samples/", $name))
        };
    }

    #[test]
    fn rows_become_items() {
        let text = "item,description,weight_grams,packs,scan_codes,track_lots,kit_components,abc_class\n\
                    MUG,A mug,350,case:12 pallet:480,96385074 10614141543219:case,true,,A\n\
                    SET,Two mugs,700,,,,MUG:2,\n\
                    CUP,A cup,1200,,,,,\n";
        let read = items(text.as_bytes()).unwrap();
        let mug = read[0].attributes.clone().unwrap();
        assert_eq!((mug.packs[1].base_units, mug.scan_codes[1].pack.as_str(), mug.track_lots), (480, "case", true));
        assert_eq!(read[1].attributes.clone().unwrap().kit_components[0].units_per_kit, 2);
        assert_eq!((read[2].attributes.clone(), read.len()), (None, 3));
        assert!(hold_fields(text, ITEMS, |file| items(&file)) > 100);
        assert_eq!(items(sample!("items.xlsx")).unwrap().len(), 3);
        assert_eq!(items(sample!("items-350.0.csv")).unwrap()[0].weight_grams, 350);
        let hazardous = |item: &Item| item.attributes.as_ref().map(|all| (all.track_lots, all.hazardous));
        assert_eq!(hazardous(&items(sample!("items-excel-TRUE.csv")).unwrap()[0]), Some((true, false)));
    }

    #[test]
    fn the_headings_of_other_systems_give_the_same_items() {
        let ours = items(b"item,description,weight_grams,scan_codes\nMUG,A mug,350,96385074\n").unwrap();
        assert_eq!(items(b"SKU,Name,Colour,Barcode,Weight (g)\nMUG,A mug,blue,96385074,350\n"), Ok(ours));
    }

    #[test]
    fn weights_are_converted_from_the_unit_of_their_column() {
        for (columns, cells, grams) in [
            ("Weight (lbs)", "2", 907),
            ("Weight (oz)", "0.01", 1),
            ("Weight (oz)", "12.5", 354),
            ("Weight (kg)", "0.35", 350),
            ("Weight,Weight unit", "2,kg", 2_000),
            ("Weight,Weight unit", "2,LB", 907),
            ("Weight (g),Weight unit", "350,kg", 350),
        ] {
            let read = items(format!("SKU,{columns}\nA,{cells}\n").as_bytes());
            assert_eq!(read.map(|items| items[0].weight_grams), Ok(grams), "{columns}");
        }
        for heading in ["Weight (st)", "Net weight (kg)", "Wieght"] {
            let told = items(format!("SKU,{heading}\nA,2\n").as_bytes()).unwrap_err();
            assert!(told.contains("looks like weight_grams"), "{told}");
        }
    }

    #[test]
    fn a_row_changes_what_it_says_and_nothing_else() {
        let scan_codes = vec![ScanCode { code: "96385074".into(), pack: String::new() }];
        let attributes = ItemAttributes { scan_codes, track_lots: true, abc_class: "A".into(), ..Default::default() };
        let known = Item {
            item: "MUG-1".into(),
            weight_grams: 350,
            attributes: Some(attributes),
            version: 4,
            ..Default::default()
        };
        let onto = |text: &[u8]| sheet(text).unwrap().rows.remove(0).1.onto(Some(&known));
        let changed = onto(sample!("items-three-columns-wipe-barcodes.csv"));
        assert_eq!((changed.weight_grams, changed.description.as_str(), changed.version), (360, "Mug, blue", 4));
        assert_eq!(changed.attributes, known.attributes);
        let taken = onto(b"item,scan_codes,track_lots,abc_class,weight\nMUG-1,-,no,-,0\n");
        assert_eq!((taken.attributes, taken.weight_grams), (None, 350));
    }

    #[test]
    fn a_barcode_leaves_the_codes_of_packs() {
        let code = |code: &str, pack: &str| ScanCode { code: code.to_owned(), pack: pack.to_owned() };
        let scan_codes = vec![code("96385074", ""), code("10614141543219", "case")];
        let attributes = Some(ItemAttributes { scan_codes: scan_codes.clone(), ..ItemAttributes::default() });
        let known = Item { item: "MUG-1".to_owned(), attributes, ..Item::default() };
        let codes = |barcode: &str| {
            let mut sheet = sheet(format!("SKU,EAN\nMUG-1,{barcode}\n").as_bytes()).unwrap();
            sheet.rows.remove(0).1.onto(Some(&known)).attributes.unwrap_or_default().scan_codes
        };
        assert_eq!(codes(""), scan_codes);
        assert_eq!(codes("0000096385074"), scan_codes, "the same barcode in 13 digits");
        assert_eq!(codes("96385074.0"), scan_codes, "as a spreadsheet writes it");
        for same in ["\"96,385,074\"", "96.385.074", "9638 5074", "n/a"] {
            assert_eq!(codes(same), scan_codes, "{same}");
        }
        assert_eq!(codes("4006381333931"), [code("4006381333931", ""), code("10614141543219", "case")]);
    }

    #[test]
    fn every_bad_row_is_named_with_its_columns() {
        for (file, lines) in [
            (
                &sample!("items-three-bad-rows-one-named.csv")[..],
                &[
                    "line 2, weight_grams: \"heavy\" is not a number",
                    "line 4, weight_grams: \"1.5\" is not a whole number of grams",
                ][..],
            ),
            (
                sample!("items-barcode-shortened-by-excel.csv"),
                &["line 2, scan_codes: \"4.00638E+12\" is not a code any more"],
            ),
            (sample!("items-open-quote-swallows-rows.csv"), &["line 2: a quote opens here"]),
            (
                b"item,packs\nX,case\nX,\n",
                &["line 2, packs: \"case\" is not of the form", "line 3, item: X stands in line 2"],
            ),
            (b"SKU,Weight (kg)\nX,\n", &["line 2, Weight (kg): it has no weight, and the item is new: --weight"]),
        ] {
            let told = items(file).unwrap_err();
            assert!(lines.iter().all(|line| told.contains(line)), "{told}");
        }
    }
}
