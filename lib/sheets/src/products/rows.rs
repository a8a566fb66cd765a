//! Reads the cells of each row, without looking at its neighbours.

use std::collections::BTreeMap;

use rust_decimal::Decimal;
use stockmesh_proto::common::v1::Pack;
use stockmesh_tables::{Row, Table};

use super::buying::{self, BuyingTerms};
use super::columns::{Column, Role, bare, heading_of, is_among, known_option, site_of_minimum};
use super::shops::{self, WooRow};
use super::{Problems, Product, Settings, Site, Status, Variant, html};
use crate::sheet::plain;
use crate::{items, shopify};

pub(super) const STATUSES: [(&str, Status); 14] = [
    ("draft", Status::Draft),
    ("active", Status::Active),
    ("live", Status::Active),
    ("unlisted", Status::Active),
    ("yes", Status::Active),
    ("true", Status::Active),
    ("phasing out", Status::PhasingOut),
    ("clearance", Status::PhasingOut),
    ("discontinued", Status::PhasingOut),
    ("ended", Status::Ended),
    ("archived", Status::Ended),
    ("inactive", Status::Ended),
    ("no", Status::Ended),
    ("false", Status::Ended),
];

const NAMED_OPTIONS: [(&str, &str); 3] =
    [("option1_name", "option1_value"), ("option2_name", "option2_value"), ("option3_name", "option3_value")];

/// The name by which rows read a column, and the option, size, site or attribute that it holds.
type NamedColumn = (String, String);

/// The shape of a file, worked out once for all rows.
pub(super) struct Layout<'a> {
    pub settings: &'a Settings,
    pub has_skus: bool,
    /// A column says something about variants.
    pub has_variants: bool,
    /// Rows name their options, as Shopify's do. Their empty cells are never merged ones.
    pub is_export: bool,
    is_woocommerce: bool,
    is_square: bool,
    has_sites: bool,
    has_tracker: bool,
    weight_heading: String,
    options: Vec<NamedColumn>,
    sizes: Vec<NamedColumn>,
    stock: Vec<NamedColumn>,
    pictures: Vec<NamedColumn>,
    attributes: Vec<NamedColumn>,
    pub minimums: Vec<NamedColumn>,
    /// Columns that say whether a tax applies, each with its rate in parts per million.
    taxes: Vec<(String, u32)>,
}

impl<'a> Layout<'a> {
    pub fn new(columns: &[Column], settings: &'a Settings) -> Self {
        let named = |wanted: fn(&Role) -> bool| -> Vec<NamedColumn> {
            let name = |column: &Column| match &column.role {
                Role::Stock(site) => site.clone(),
                Role::Option => known_option(&column.heading).unwrap_or(&column.heading).to_owned(),
                Role::Size => column.heading.trim_start_matches("Size ").to_owned(),
                _ => bare(&column.heading).to_owned(),
            };
            let such = columns.iter().enumerate().filter(|(_, column)| wanted(&column.role));
            such.map(|(at, column)| (at.to_string(), name(column))).collect()
        };
        let mut options = named(|role| *role == Role::Option);
        // Made SKUs must not depend on the order of the columns.
        options.sort_by_key(|(_, name)| name.clone());
        let is_of_variant = |column: &Column| match column.role {
            Role::Field(name) => is_among("item|option1_value|barcode|price|unit_cost|units", name),
            Role::Option | Role::Size | Role::Stock(_) => true,
            Role::Ignored | Role::Picture | Role::Attribute => false,
        };
        let minimums = named(|role| *role == Role::Field("site_minimum")).into_iter();
        let taxes = named(|role| *role == Role::Field("tax_switch")).into_iter();
        let is_square =
            columns.iter().any(|column| column.role == Role::Option && plain(&column.heading) == "variationname");
        Self {
            settings,
            is_woocommerce: heading_of(columns, "row_type").is_some(),
            is_square,
            minimums: minimums
                .filter_map(|(at, heading)| Some((at, site_of_minimum(&heading, &settings.sites)?.id.clone())))
                .collect(),
            taxes: taxes.filter_map(|(at, heading)| Some((at, shops::tax_rate(&heading)?))).collect(),
            has_skus: columns.iter().any(|column| column.role == Role::Field("item") && !column.samples.is_empty()),
            has_variants: columns.iter().any(is_of_variant),
            is_export: is_square || heading_of(columns, "option1_value").is_some(),
            has_sites: heading_of(columns, "site").is_some(),
            has_tracker: heading_of(columns, "tracker").is_some(),
            weight_heading: plain(heading_of(columns, "weight_grams").unwrap_or_default()),
            options,
            sizes: named(|role| *role == Role::Size),
            stock: named(|role| matches!(role, Role::Stock(_))),
            pictures: named(|role| *role == Role::Picture),
            attributes: named(|role| *role == Role::Attribute),
        }
    }
}

/// The values of one row, good or bad.
pub(super) struct Entry {
    pub product: Product,
    /// Its SKU is as the file has it. Its options have a place for each option column, so names and values may be empty.
    pub variant: Variant,
    /// Sizes whose columns are filled, each with its stock.
    pub sizes: Vec<(String, BTreeMap<String, i64>)>,
    /// Id of the site that the row names; may be empty.
    pub site: String,
    pub is_gift_card: bool,
    pub buying: BuyingTerms,
    pub woo: Option<WooRow>,
    /// The row above could not be split into cells, so its product is unknown.
    pub follows_broken_row: bool,
}

/// Whether a cell is empty, or says so.
pub(super) fn is_blank(text: &str) -> bool {
    ["", "-", "–", "n/a", "not stocked"].into_iter().any(|blank| text.eq_ignore_ascii_case(blank))
}

pub(super) fn site_named<'a>(sites: &'a [Site], text: &str) -> Option<&'a Site> {
    let exact = sites.iter().find(|site| site.id == text || site.name == text);
    exact.or_else(|| {
        let name = plain(text);
        sites.iter().find(|site| plain(&site.id) == name || plain(&site.name) == name)
    })
}

/// The text of a cell, on one line.
pub(super) fn text(row: &Row<'_>, column: &str) -> Option<String> {
    let text = row.has(column).then(|| row.text(column)).filter(|text| !is_blank(text))?;
    Some(text.split_whitespace().collect::<Vec<_>>().join(" "))
}

fn code(row: &Row<'_>, column: &str) -> Option<String> {
    row.code(column).filter(|code| !is_blank(code)).map(|code| code.trim_start_matches('#').to_owned())
}

/// Reads a number that can't be below 0.
pub(super) fn unsigned<T: Default + PartialOrd>(
    row: &Row<'_>,
    column: &str,
    read: impl FnOnce(&str) -> Option<T>,
) -> Option<T> {
    let number = text(row, column).and_then(|_| read(column))?;
    if number < T::default() {
        row.wrong(column, "it is below 0");
    }
    Some(number)
}

fn addresses(row: &Row<'_>, column: &str, problems: &mut Problems<'_>) -> Vec<String> {
    let Some(text) = text(row, column) else { return Vec::new() };
    // An address may hold commas of its own.
    let text = text.replace(",http", " http").replace(";http", " http");
    let words = text.split([' ', '|']).filter(|word| word.starts_with("https://") || word.starts_with("http://"));
    let found: Vec<String> = words.map(|word| word.trim_end_matches([',', ';']).to_owned()).collect();
    if found.is_empty() {
        problems.warn(row.line(), "", "a picture is not a web address, and is left out");
    }
    found
}

fn category(row: &Row<'_>, layout: &Layout<'_>) -> Option<Vec<String>> {
    let path = |columns: &[&str]| {
        let one = |cell: String| {
            if layout.is_woocommerce || layout.is_square { shops::deepest_category(&cell) } else { cell }
        };
        let cells: Vec<String> = columns.iter().filter_map(|column| text(row, column)).map(one).collect();
        let names = cells.iter().flat_map(|cell| cell.split(['>', '»'])).map(str::trim);
        let path: Vec<String> = names.filter(|name| !["", "Uncategorized"].contains(name)).map(str::to_owned).collect();
        (!path.is_empty()).then_some(path)
    };
    path(&["department", "category", "subcategory"]).or_else(|| path(&["type"]))
}

/// Whether Shopify's or WooCommerce's switch says that no tax is charged.
fn is_untaxed(row: &Row<'_>) -> bool {
    text(row, "taxable").is_some_and(|text| is_among("false|no|n|0|none|shipping", &text.to_lowercase()))
}

fn tax_ppm(row: &Row<'_>, layout: &Layout<'_>) -> Option<u32> {
    let switched = layout.taxes.iter().filter_map(|(column, rate)| Some(if row.yes(column)? { *rate } else { 0 }));
    let stated = text(row, "tax_percent").and_then(|_| row.percent("tax_percent"));
    stated.or(switched.reduce(u32::saturating_add)).or(is_untaxed(row).then_some(0))
}

fn status(row: &Row<'_>) -> Option<Status> {
    let published = text(row, "published").and_then(|text| {
        let status = shops::published(&text);
        if status.is_none() {
            row.wrong("published", "it must be 1, 0 or -1");
        }
        status
    });
    let is = |column: &str| text(row, column).and_then(|_| row.yes(column)) == Some(true);
    let marked = is("archived").then_some(Status::Ended).or(is("discontinued").then_some(Status::PhasingOut));
    marked.or(text(row, "status").and_then(|_| row.word("status", &STATUSES))).or(published)
}

fn customs_code(row: &Row<'_>) -> Option<String> {
    let digits = code(row, "customs_code")?.replace([' ', '.'], "");
    if !(5..=12).contains(&digits.len()) || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        row.wrong("customs_code", "it is not a customs code of 6 to 12 digits, like 6110 20 91");
    }
    // Spreadsheets drop the zero of chapters 01 to 09.
    Some(if matches!(digits.len(), 5 | 7) { format!("0{digits}") } else { digits })
}

fn product(row: &Row<'_>, layout: &Layout<'_>, problems: &mut Problems<'_>) -> Product {
    // WooCommerce writes a line break as two characters.
    let details = if layout.is_woocommerce { row.text("details").replace("\\n", "\n") } else { row.text("details") };
    Product {
        line: row.line(),
        style: code(row, "style"),
        name: text(row, "description"),
        brand: text(row, "brand"),
        category: category(row, layout),
        description: Some(html::plain_text(&details)).filter(|text| !is_blank(text)),
        pictures: layout.pictures.iter().flat_map(|(column, _)| addresses(row, column, problems)).collect(),
        tax_class: text(row, "tax_class").map(|class| class.to_lowercase()),
        customs_code: customs_code(row),
        origin: text(row, "origin").and_then(|_| row.country("origin")).map(|country| country.code().to_owned()),
        status: status(row),
        ..Product::default()
    }
}

fn weight_grams(row: &Row<'_>, layout: &Layout<'_>, problems: &mut Problems<'_>) -> Option<i64> {
    let mut columns = ["weight_grams", "weight_kg", "weight_lb", "weight_oz"].into_iter();
    let column = columns.find(|column| row.has(column))?;
    let heading = &layout.weight_heading;
    let is_in_grams = column == "weight_grams" && (heading.contains("gram") || heading.ends_with('g'));
    let grams =
        unsigned(row, column, |_| if is_in_grams { shopify::grams(row) } else { items::weight_grams(row, true) })?;
    let has_unit = row.has("weight_unit") || row.text(column).ends_with(char::is_alphabetic);
    if column == "weight_grams" && !is_in_grams && !has_unit {
        problems.warn(row.line(), column, "the weight has no unit, and is read as grams");
    }
    (grams > 0).then_some(grams)
}

fn variant(row: &Row<'_>, layout: &Layout<'_>, problems: &mut Problems<'_>) -> Variant {
    let currency = layout.settings.currency;
    if let Some(other) = row.currency("currency").filter(|other| *other != currency) {
        row.wrong("currency", format!("it is {other}, and the import is in {currency}"));
    }
    let amount = |column: &str| unsigned(row, column, |column| row.amount(column, currency));
    let named = NAMED_OPTIONS.into_iter().map(|(name, value)| {
        let name = text(row, name).map(|name| known_option(&name).map_or(name, str::to_owned));
        (name.unwrap_or_default(), text(row, value).filter(|value| value != shopify::NO_OPTION).unwrap_or_default())
    });
    let headed = layout.options.iter().map(|(column, name)| (name.clone(), text(row, column).unwrap_or_default()));
    let case = unsigned(row, "case_units", |column| row.whole(column)).filter(|units| *units > 1);
    let case = case.map(|base_units| vec![Pack { name: "case".to_owned(), base_units }]);
    Variant {
        line: row.line(),
        sku: code(row, "item").unwrap_or_default(),
        options: named.chain(headed).collect(),
        barcodes: items::scan_codes(row, "barcode"),
        packs: items::pairs(row, "packs", |name, base_units| Pack { name, base_units }).or(case),
        weight_grams: weight_grams(row, layout, problems),
        // Square's till asks for a price that is "variable".
        price_minor: text(row, "price")
            .filter(|price| !price.eq_ignore_ascii_case("variable"))
            .and_then(|_| amount("price")),
        compare_at_minor: amount("compare_at").filter(|minor| *minor > 0),
        tax_ppm: tax_ppm(row, layout),
        cost: unsigned::<Decimal>(row, "unit_cost", |column| row.price(column, currency)),
        picture: addresses(row, "variant_picture", problems).into_iter().next(),
        attributes: layout
            .attributes
            .iter()
            .filter_map(|(column, name)| Some((name.clone(), text(row, column)?)))
            .collect(),
        ..Variant::default()
    }
}

fn quantity(row: &Row<'_>, column: &str, problems: &mut Problems<'_>) -> Option<i64> {
    let units = text(row, column).and_then(|_| row.whole(column))?;
    if units < 0 {
        problems.warn(row.line(), "", "a quantity is below 0, and is left out");
    }
    (units >= 0).then_some(units)
}

/// The site of quantities that name none.
fn default_site(Settings { sites, stock_site, .. }: &Settings) -> Option<String> {
    stock_site.clone().or_else(|| (sites.len() == 1).then(|| sites[0].id.clone()))
}

/// The quantity of a column that names no site, at the row's site.
fn stock_of_row(
    row: &Row<'_>,
    column: &str,
    layout: &Layout<'_>,
    problems: &mut Problems<'_>,
) -> BTreeMap<String, i64> {
    let Some(units) = quantity(row, column, problems) else { return BTreeMap::new() };
    let site = if layout.has_sites {
        let name = row.text("site");
        let site = site_named(&layout.settings.sites, &name);
        if site.is_none() {
            row.wrong("site", format!("no site is called {name:?}"));
        }
        site.map(|site| site.id.clone())
    } else {
        let site = default_site(layout.settings);
        if site.is_none() {
            problems.warn(row.line(), "", "a quantity names no site, and is left out until you choose one");
        }
        site
    };
    site.map(|site| (site, units)).into_iter().collect()
}

fn entry(row: &Row<'_>, layout: &Layout<'_>, problems: &mut Problems<'_>) -> Entry {
    let (mut product, mut variant) = (product(row, layout, problems), variant(row, layout, problems));
    product.pictures.extend(variant.picture.clone());
    let filled = layout.sizes.iter().filter(|(column, _)| text(row, column).is_some());
    let sizes: Vec<_> =
        filled.map(|(column, size)| (size.clone(), stock_of_row(row, column, layout, problems))).collect();
    // Beside columns of sites or sizes, the quantity is their total. A shop's quantity of goods that it does not track means nothing.
    if !layout.stock.is_empty() {
        let at_site = |(column, site): &NamedColumn| Some((site.clone(), quantity(row, column, problems)?));
        variant.stock = layout.stock.iter().filter_map(at_site).collect();
    } else if sizes.is_empty() && (!layout.has_tracker || row.has("tracker")) {
        variant.stock = stock_of_row(row, "units", layout, problems);
    }
    let site = text(row, "site").and_then(|name| site_named(&layout.settings.sites, &name));
    let site = site.map(|site| site.id.clone());
    // A minimum is for the row's site, or else for those at which the row has a quantity.
    let mut sites: Vec<String> =
        site.clone().map_or_else(|| variant.stock.keys().cloned().collect(), |site| vec![site]);
    if sites.is_empty() && !layout.has_sites {
        sites.extend(default_site(layout.settings));
    }
    Entry {
        product,
        variant,
        sizes,
        site: site.unwrap_or_default(),
        is_gift_card: row.yes("gift_card") == Some(true),
        buying: buying::read(row, layout, &sites, problems),
        woo: shops::woo_row(row),
        follows_broken_row: false,
    }
}

/// Reads all rows. Bad ones are kept, because the rows below them may need their product.
pub(super) fn read(table: &Table, layout: &Layout<'_>, problems: &mut Problems<'_>) -> Vec<Entry> {
    let mut entries = Vec::with_capacity(table.len());
    let (_, faults) = table.sorted(|row| entries.push(entry(row, layout, problems)));
    for fault in &faults {
        if let Err(next) = entries.binary_search_by_key(&fault.line, |entry| entry.product.line)
            && let Some(entry) = entries.get_mut(next)
        {
            entry.follows_broken_row = true;
        }
    }
    problems.faults.extend(faults);
    if layout.is_woocommerce {
        shops::reshape_woocommerce(&mut entries, problems);
    } else if layout.is_square {
        shops::reshape_square(&mut entries);
    }
    entries
}
