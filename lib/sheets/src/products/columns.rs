//! Gives each column a role: the user's choice, or a guess from its heading and its first values.

use std::collections::BTreeSet;
use std::fmt;

use stockmesh_tables::{Columns, Fault, Faults, Field, Opened, Qualifier, Table, Unmapped, typed};

use super::rows::{STATUSES, is_blank, site_named};
use super::shops::{self, WooType};
use super::{Settings, Site};
use crate::fields::{ITEMS, PRICES, STOCK, UNITS};
use crate::sheet::plain;

const SAMPLES: usize = 3;
const SAMPLE_CHARACTERS: usize = 80;

/// Name, label and headings of each field, in the order in which they take columns. The headings of the field of that name in the tables of items,
/// prices and stock count too, after these.
const FIELDS: &[(&str, &str, &str)] = &[
    ("item", "SKU", "sku|variant sku"),
    (
        "style",
        "Style number",
        "handle|url handle|style number|style no|style code|style ref|style id|parent sku|parent|style|model number|model",
    ),
    (
        "details",
        "Description",
        "long description|body html|description|product description|item description|sales description|beschreibung",
    ),
    ("description", "Product name", "product name|name|item name|title|style name"),
    ("brand", "Brand", "brand|brands|brand name|vendor|manufacturer|marke|marque"),
    ("department", "Department", "department|dept"),
    ("category", "Category", "category|product category|categories|product group|kategorie|warengruppe|catégorie"),
    ("subcategory", "Subcategory", "subcategory"),
    ("row_type", "Type in WooCommerce", "type"),
    ("shop_id", "ID in WooCommerce", "id"),
    ("type", "Category, if there is no other", "product type|type"),
    ("status", "Status", "status|lifecycle|active"),
    ("published", "Published (1, 0 or -1)", "published"),
    ("archived", "Archived (yes or no)", "archived"),
    ("discontinued", "Discontinued (yes or no)", "discontinued"),
    ("tax_class", "Tax class", "vat class|tax category|vat code|tax code|sales tax rate|vat|tax"),
    ("taxable", "Is taxed (yes or no)", "variant taxable|taxable|charge tax|tax status"),
    ("customs_code", "Customs code", "customs code|hs code|variant hs code|commodity code|tariff code|zolltarifnummer"),
    ("origin", "Country of origin", "country of origin|variant country of origin|origin|made in|coo"),
    ("barcode", "Barcode", "variant barcode|variant barcodes"),
    ("packs", "Packs, like case:12", ""),
    ("variant_picture", "Picture of the variant", "variant image|variant image url"),
    ("weight_unit", "Weight unit", ""),
    ("currency", "Currency", ""),
    ("site", "Site of the quantity", ""),
    ("option1_name", "Option 1 name", "option1 name|option name 1|attribute 1 name"),
    ("option1_value", "Option 1 value", "option1 value|option value 1|attribute 1 values"),
    ("option2_name", "Option 2 name", "option2 name|option name 2|attribute 2 name"),
    ("option2_value", "Option 2 value", "option2 value|option value 2|attribute 2 values"),
    ("option3_name", "Option 3 name", "option3 name|option name 3|attribute 3 name"),
    ("option3_value", "Option 3 value", "option3 value|option value 3|attribute 3 values"),
    ("gift_card", "Gift card (left out)", "gift card"),
    ("tracker", "Stock is tracked", "variant inventory tracker|inventory tracker"),
    ("price", "Price", "price|selling price|sell price|retail|sell|sales unit price"),
    ("compare_at", "Compare-at price", "compare at price|variant compare at price|was price"),
    ("unit_cost", "Unit cost", "buy price|buy|default unit cost|cost of goods|supplier price|purchases unit price"),
    ("tax_percent", "Tax rate", "tax percent|vat|vat rate|vat percent|tax rate|tax"),
    ("units", "Quantity in stock", "opening stock|soh"),
    ("case_units", "Units per case", "units per case|case size|case qty|case quantity"),
    ("weight_grams", "Weight in g", "variant grams|weight value grams"),
    ("weight_kg", "Weight in kg", ""),
    ("weight_lb", "Weight in lb", ""),
    ("weight_oz", "Weight in oz", ""),
    ("supplier", "Supplier", "supplier|supplier name|main supplier|default vendor name|lieferant|fournisseur"),
    (
        "supplier_sku",
        "Supplier’s SKU",
        "supplier sku|supplier item number|supplier part number|supplier ref|supplier code|vendor sku|default vendor code",
    ),
    (
        "order_pack",
        "Units in the supplier’s pack",
        "pack size|pack qty|pack quantity|units per pack|order multiple|vpe",
    ),
    ("minimum_order", "Minimum order, in units", "moq|minimum order|min order|minimum order quantity|min order qty"),
    ("lead_time", "Lead time", "lead time|lead time days|lead days|lieferzeit"),
    ("minimum_stock", "Minimum stock", MINIMUM_HEADINGS),
    ("site_minimum", "Minimum stock at the site in the heading", ""),
    ("tax_switch", "Has the tax in the heading (yes or no)", ""),
];

const MINIMUM_HEADINGS: &str =
    "minimum stock|min stock|reorder point|reorder level|low stock amount|stock alert count|mindestbestand|minimum|min";
const MINIMUM: Field = Field::number("minimum_stock", MINIMUM_HEADINGS);
/// Fields that several columns may hold. Rows read them by position.
const REPEATED: &str = "site_minimum|tax_switch";

const NUMBERS: &str = "price|compare_at|unit_cost|tax_percent|units|case_units|weight_grams|weight_kg|weight_lb|weight_oz|\
                       order_pack|minimum_order|minimum_stock|site_minimum";
const PICTURES: &str =
    "image|images|imagesrc|imageurl|imagelink|productimageurl|picture|pictures|pictureurl|photo|photourl|bild";
const SIZES: &str = "xxs|xs|s|m|l|xl|xxl|xxxl|2xl|3xl|4xl|5xl|small|medium|large|xss|sm|ml|lxl|os|onesize";
/// Usual VAT rates, which a column of amounts would write with decimals.
const WHOLE_RATES: &str = "0|5|7|9|10|19|20|21|22|23|25";
/// Endings of a heading of amounts.
const WITH_TAX: &str = "incvat|inclvat|includingvat|inctax|incltax|taxincl|taxincluded";
const WITHOUT_TAX: &str = "exvat|excvat|exclvat|excludingvat|extax|excltax|taxexcl|taxexcluded";

/// Options that are recognised, each with its headings.
const OPTIONS: [(&str, &str); 3] = [
    ("Colour", "colour|color|colourname|colorname|colourway|farbe|couleur"),
    ("Size", "size|größe|grösse|taille"),
    ("Variant", "variant|variation|variantname|variationname|option"),
];

/// The meaning of a column. It displays as a key for forms.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// Not imported.
    Ignored,
    /// A field. Most can be held by one column only. [`Role::all`] lists them.
    Field(&'static str),
    /// Values of the option that the heading names.
    Option,
    /// Quantities of the size that the heading names.
    Size,
    /// Quantities at the site with this id.
    Stock(String),
    /// Addresses of pictures.
    Picture,
    /// Values of the attribute that the heading names.
    Attribute,
}

impl Role {
    /// Every role that a user can choose, with its label.
    #[must_use]
    pub fn all(sites: &[Site]) -> Vec<(Self, String)> {
        let others = [
            (Self::Ignored, "Don’t import"),
            (Self::Option, "Option, such as size or colour"),
            (Self::Size, "Quantity of this size"),
            (Self::Picture, "Picture address"),
            (Self::Attribute, "Attribute"),
        ];
        let fields = FIELDS.iter().map(|&(name, label, _)| (Self::Field(name), label));
        let stock = sites.iter().map(|site| (Self::Stock(site.id.clone()), format!("Stock at {}", site.name)));
        others.into_iter().chain(fields).map(|(role, label)| (role, label.to_owned())).chain(stock).collect()
    }

    fn is_unique(&self) -> bool {
        matches!(self, Self::Stock(_)) || matches!(self, Self::Field(name) if !is_among(REPEATED, name))
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ignored => f.write_str("ignored"),
            Self::Field(name) => f.write_str(name),
            Self::Option => f.write_str("option"),
            Self::Size => f.write_str("size"),
            Self::Stock(site) => write!(f, "stock:{site}"),
            Self::Picture => f.write_str("picture"),
            Self::Attribute => f.write_str("attribute"),
        }
    }
}

/// A column of the file, and how it was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    /// As the file writes it; `Column 3` if it has none.
    pub heading: String,
    /// Guessed or chosen.
    pub role: Role,
    /// Its first three values, shortened. Empty if the whole column is.
    pub samples: Vec<String>,
}

pub(super) fn is_among(list: &str, word: &str) -> bool {
    list.split('|').any(|one| one == word)
}

pub(super) fn heading_of<'a>(columns: &'a [Column], field: &str) -> Option<&'a str> {
    let column = columns.iter().find(|column| matches!(column.role, Role::Field(name) if name == field));
    column.map(|column| column.heading.as_str())
}

/// Our name for a known option, so that `Color` and `COLOUR` are one.
pub(super) fn known_option(heading: &str) -> Option<&'static str> {
    let heading = plain(heading);
    OPTIONS.into_iter().find(|(_, headings)| is_among(headings, &heading)).map(|(name, _)| name)
}

pub(super) fn includes_tax(heading: &str) -> Option<bool> {
    let heading = plain(heading);
    let says = |endings: &str| endings.split('|').any(|ending| heading.contains(ending));
    // Xero's prices are before tax.
    (says(WITH_TAX) || says(WITHOUT_TAX) || heading == "salesunitprice").then(|| says(WITH_TAX))
}

/// A heading without the name that Shopify gives a field of the shop's own.
pub(super) fn bare(heading: &str) -> &str {
    heading.split_once(" (product.metafields.").map_or(heading, |(name, _)| name)
}

/// Normalised headings of a field, the best first.
fn headings(field: &str, own: &str, settings: &Settings) -> Vec<String> {
    let shared = ITEMS.iter().chain(PRICES).chain(STOCK).find(|shared| shared.name() == field);
    let own = own.split('|').map(plain).filter(|heading| !heading.is_empty());
    let mut names: Vec<String> = own.chain(shared.into_iter().flat_map(Field::headings)).collect();
    // PrestaShop numbers its products, and calls the SKU a reference.
    if let Some(at) = names.iter().position(|name| name == "productid") {
        names.insert(at, "reference".to_owned());
    }
    if !is_among("price|compare_at|unit_cost", field) {
        return names;
    }
    let code = plain(settings.currency.code());
    let endings = format!("|{code}|{WITH_TAX}|{WITHOUT_TAX}");
    names.iter().flat_map(|name| endings.split('|').map(move |ending| format!("{name}{ending}"))).collect()
}

/// Whether a column's values bear out a heading that has other meanings too.
fn is_plausible(field: &str, Column { heading, samples, .. }: &Column, settings: &Settings) -> bool {
    let name = plain(heading);
    match field {
        // A shop's own field "Quantity" is the content of a bottle, and not its stock.
        _ if bare(heading) != heading.as_str() => is_among("customs_code|origin", field),
        "item" => !is_among("item|article|artikel", &name) || !samples.iter().any(|text| text.contains(' ')),
        // "Style" may be "Modern", which is no reason to make two products one.
        "style" => {
            !is_among("style|model", &name)
                || samples.iter().all(|text| text.contains(char::is_numeric) || !text.contains(char::is_lowercase))
        }
        "status" => samples.iter().all(|text| typed::word(text, &STATUSES).is_ok()),
        "row_type" => samples.iter().any(|text| WooType::of(text).is_some_and(|kind| kind != WooType::Unstocked)),
        "published" => !samples.is_empty() && samples.iter().all(|text| shops::published(text).is_some()),
        "archived" | "discontinued" => samples.iter().all(|text| typed::yes(text).is_ok()),
        // A pack size may be "250 g", and a minimum order "£150".
        "order_pack" | "minimum_order" | "minimum_stock" => {
            samples.iter().all(|text| is_blank(text) || typed::whole(text).is_ok())
        }
        "site" => name != "location" || samples.iter().any(|text| site_named(&settings.sites, text).is_some()),
        "units" => name != "instock" || samples.iter().any(|text| typed::whole(text).is_ok()),
        // "VAT" is an amount as often as a rate.
        "tax_percent" => {
            let are_rates = !samples.is_empty() && samples.iter().all(|text| is_among(WHOLE_RATES, text));
            !is_among("vat|tax|mwst", &name)
                || are_rates
                || samples.iter().chain([heading]).any(|text| text.contains('%'))
        }
        "tax_class" if is_among("vat|tax", &name) => {
            samples.iter().any(|text| text.contains(char::is_alphabetic) && !text.contains(['.', ',']))
        }
        "price" | "compare_at" | "unit_cost" => heading
            .matches(['£', '€', '$', '¥'])
            .all(|sign| typed::amount(&format!("{sign}1"), settings.currency).is_ok()),
        _ => true,
    }
}

fn holds_quantities(column: &Column) -> bool {
    column.samples.is_empty() || column.samples.iter().any(|text| is_blank(text) || typed::whole(text).is_ok())
}

fn is_size(column: &Column) -> bool {
    let heading = column.heading.to_lowercase();
    let size = ["size", "uk", "eu", "us"]
        .into_iter()
        .fold(heading.as_str(), |rest, word| rest.trim_start_matches(word).trim());
    let is_number = size.trim_end_matches(".5").trim_end_matches(",5").parse::<u8>().is_ok();
    (is_number || is_among(SIZES, &plain(size))) && holds_quantities(column)
}

/// The site of a heading such as `Minimum Leeds`.
pub(super) fn site_of_minimum<'a>(heading: &str, sites: &'a [Site]) -> Option<&'a Site> {
    let names = |name: &String| plain(heading) != plain(name) && MINIMUM.is_qualified_by(heading, name);
    sites.iter().find(|site| names(&site.name) || names(&site.id))
}

/// The role that a heading has whatever the other columns are.
fn evident_role(column: &Column, sites: &[Site]) -> Option<Role> {
    let heading = column.heading.as_str();
    let is_site = |site: &&Site| UNITS.is_qualified_by(heading, &site.name) || UNITS.is_qualified_by(heading, &site.id);
    if heading.starts_with('#') {
        Some(Role::Ignored)
    } else if let Some(site) = sites.iter().find(is_site).filter(|_| holds_quantities(column)) {
        Some(Role::Stock(site.id.clone()))
    } else if site_of_minimum(heading, sites).is_some() {
        Some(Role::Field("site_minimum"))
    } else if shops::tax_rate(heading).is_some() {
        Some(Role::Field("tax_switch"))
    } else if known_option(heading).is_some() {
        Some(Role::Option)
    } else {
        is_among(PICTURES, plain(heading).trim_end_matches(char::is_numeric)).then_some(Role::Picture)
    }
}

fn guess(columns: &[Column], fields: &[(&'static str, Vec<String>)], settings: &Settings) -> Vec<Option<Role>> {
    let names: Vec<String> = columns.iter().map(|column| plain(bare(&column.heading))).collect();
    let first = |(at, column): (usize, &Column)| {
        settings.roles.get(&at).cloned().or_else(|| evident_role(column, &settings.sites))
    };
    let mut roles: Vec<Option<Role>> = columns.iter().enumerate().map(first).collect();
    for &(field, ref headings) in fields {
        if field == "shop_id" && !roles.contains(&Some(Role::Field("row_type"))) {
            continue;
        }
        let fits = |at: &usize| roles[*at].is_none() && is_plausible(field, &columns[*at], settings);
        let found = headings.iter().find_map(|heading| (0..names.len()).filter(|at| names[*at] == *heading).find(fits));
        if let Some(at) = found.filter(|_| !roles.contains(&Some(Role::Field(field)))) {
            roles[at] = Some(Role::Field(field));
        }
    }
    // Without a column of names, "Item", "Description" or "Style" holds them.
    if !roles.contains(&Some(Role::Field("description"))) {
        let free = |headings: &str| (0..names.len()).find(|at| roles[*at].is_none() && is_among(headings, &names[*at]));
        let details = roles.iter().position(|role| *role == Some(Role::Field("details")));
        let details =
            details.filter(|at| !settings.roles.contains_key(at) && !is_among("bodyhtml|longdescription", &names[*at]));
        let found = free("item|article|artikel").or(details).or(free("style|model"));
        if let Some(at) = found {
            roles[at] = Some(Role::Field("description"));
        }
    }
    let sizes: Vec<usize> = (0..names.len()).filter(|at| is_size(&columns[*at])).collect();
    if sizes.len() > 1 && !names.iter().any(|name| name == "size") {
        for at in sizes {
            roles[at] = roles[at].take().or(Some(Role::Size));
        }
    }
    roles
}

/// Finds the table and maps its columns. Rows read a field by its name, and any other column by its position. The faults are questions
/// about unread columns that change the meaning of rows.
pub(super) fn map(opened: Opened, settings: &Settings) -> Result<(Vec<Column>, Table, Vec<Fault>), Faults> {
    let fields: Vec<(&'static str, Vec<String>)> =
        FIELDS.iter().map(|&(name, _, own)| (name, headings(name, own, settings))).collect();
    let known: Vec<String> = fields.iter().map(|(_, headings)| headings.join("|")).collect();
    let optional: Vec<&str> = known.iter().map(String::as_str).filter(|headings| !headings.is_empty()).collect();
    // The first four fields identify a product, and any of them will do.
    let identity = optional[..4].join("|");
    let unmapped = Unmapped::find(
        opened,
        &Columns { needed: &[identity.as_str()], optional: &optional, numbers: &[], dates: &[] },
    )?;
    let column = |(at, heading): (usize, &str)| Column {
        heading: if heading.is_empty() { format!("Column {}", at + 1) } else { heading.to_owned() },
        role: Role::Ignored,
        samples: unmapped.values(at).take(SAMPLES).map(|text| text.chars().take(SAMPLE_CHARACTERS).collect()).collect(),
    };
    let mut columns: Vec<Column> = unmapped.headings().into_iter().enumerate().map(column).collect();
    let roles = guess(&columns, &fields, settings);
    let has = |field: &'static str| roles.contains(&Some(Role::Field(field)));
    let mut qualifiers = Qualifier::OF_ROWS.to_vec();
    qualifiers.extend(Qualifier::OF_PRICES.iter().filter(|_| has("price") || has("unit_cost")));
    let is_filled = |fields: &str| {
        let mut read = roles.iter().zip(&columns).filter(|(_, column)| !column.samples.is_empty());
        read.any(|(role, _)| matches!(role, Some(Role::Field(name)) if is_among(fields, name)))
    };
    qualifiers.extend((!is_filled("tax_class|tax_percent|tax_switch|taxable")).then_some(Qualifier::Rate));
    qualifiers.extend((!is_filled("price")).then_some(Qualifier::Price));
    // Beside its status, Shopify's "Published" only says whether the online store shows a product.
    let is_unread =
        |at: &usize| roles[*at].is_none() && !(has("status") && plain(&columns[*at].heading) == "published");
    let questions = (0..roles.len()).filter(is_unread).filter_map(|at| unmapped.question(at, &qualifiers)).collect();
    let mut mapped = Vec::new();
    for (at, (column, role)) in columns.iter_mut().zip(roles).enumerate() {
        let is_kept = settings.keep_other_columns && !column.samples.is_empty();
        column.role = role.unwrap_or(if is_kept { Role::Attribute } else { Role::Ignored });
        match column.role {
            Role::Ignored => {}
            Role::Field(name) if is_among(REPEATED, name) => {
                mapped.push((at.to_string(), Some(at), is_among(NUMBERS, name)))
            }
            Role::Field(name) => mapped.push((name.to_owned(), Some(at), is_among(NUMBERS, name))),
            _ => mapped.push((at.to_string(), Some(at), matches!(column.role, Role::Size | Role::Stock(_)))),
        }
    }
    let absent = FIELDS.iter().filter(|(name, ..)| heading_of(&columns, name).is_none());
    mapped.extend(absent.map(|&(name, ..)| (name.to_owned(), None, false)));
    Ok((columns, unmapped.map(mapped), questions))
}

/// Roles with which no row can be read.
pub(super) fn mistakes(columns: &[Column], sites: &[Site]) -> Vec<Fault> {
    let mut mistakes = Vec::new();
    if ["item", "style", "description"].into_iter().all(|field| heading_of(columns, field).is_none()) {
        mistakes.push(Fault::file("no column holds the SKU, style number or product name: choose one"));
    }
    let (mut roles, mut options) = (BTreeSet::new(), BTreeSet::new());
    for Column { heading, role, .. } in columns {
        if *role == Role::Field("site_minimum") && site_of_minimum(heading, sites).is_none() {
            mistakes.push(Fault::file(format!("column {heading} names no site: head it like “Minimum Leeds”")));
        }
        if *role == Role::Field("tax_switch") && shops::tax_rate(heading).is_none() {
            mistakes.push(Fault::file(format!("column {heading} names no rate: head it like “Tax - VAT (20%)”")));
        }
        let is_second = !roles.insert(role) && role.is_unique();
        if is_second || (*role == Role::Option && !options.insert(known_option(heading).unwrap_or(heading))) {
            mistakes.push(Fault::file(format!(
                "column {heading} is imported as the same as an earlier one: choose one of them"
            )));
        }
    }
    if roles.contains(&Role::Size) && roles.iter().any(|role| matches!(role, Role::Stock(_))) {
        mistakes.push(Fault::file("quantities stand both by size and by site: import only one kind of these columns"));
    }
    mistakes
}
