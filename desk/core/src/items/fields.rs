//! The fields of products and variants: their owners, and the form of their values. Limits of published fields are the coordinator's.

use std::collections::BTreeSet;

use stockmesh_types::check_digit::has_gs1_check_digit;
use stockmesh_types::gtin::{is_gtin, lookup_code};
use stockmesh_types::{Country, ItemId, Reason, Reject, Role};

/// The field that moves a single item into the edited product. Its value is that product's id.
pub const JOIN: &str = "product";
/// The field that renames a variant. Its id, which is its first SKU, never changes.
pub const SKU: &str = "sku";
/// The `status` that deletes a draft.
pub const REMOVED: &str = "removed";
/// Longest name of an option, attribute or pack in a field's name.
const MAX_SUFFIX: usize = 40;

/// The department that answers for a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Owner {
    /// Merchandisers.
    Merchandising,
    /// Planners and buyers.
    Logistics,
    /// Controllers.
    Finance,
}

impl Owner {
    /// All owners.
    pub const ALL: [Self; 3] = [Self::Merchandising, Self::Logistics, Self::Finance];

    /// Its name in the API.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Merchandising => "merchandising",
            Self::Logistics => "logistics",
            Self::Finance => "finance",
        }
    }

    /// Whether a role acts for this owner.
    #[must_use]
    pub fn includes(self, role: Role) -> bool {
        match self {
            Self::Merchandising => role == Role::Merchandiser,
            Self::Logistics => matches!(role, Role::Planner | Role::Buyer),
            Self::Finance => role == Role::Controller,
        }
    }
}

/// The record that holds a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    /// The product.
    Product,
    /// Each variant, at the desk only.
    Variant,
    /// Each variant, and its item at the coordinator.
    Item,
}

/// The form of a value. Lists have one entry a line, and each variant names their greatest length.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// One line of at most so many characters.
    Text(usize),
    /// Plain text of several lines.
    Paragraphs(usize),
    /// Lowercase letters, digits and dashes.
    Word(usize),
    /// One of these words.
    Choice(&'static [&'static str]),
    /// `true`, or empty.
    Flag,
    /// A whole number up to this one; 0 is stored as empty.
    Number(i64),
    /// A country's code of two letters.
    Country,
    /// 6 to 10 digits.
    CustomsCode,
    /// A list of short names.
    Names(usize),
    /// A list of SKUs or ids.
    Ids(usize),
    /// A list of barcodes.
    Barcodes,
    /// A list of `case=12`.
    Packs,
    /// A list of `SKU=2`.
    Quantities(usize),
}

/// A field.
#[derive(Debug)]
pub struct Field {
    /// Name. One that ends in a dot is a prefix: `option.Size`.
    pub name: &'static str,
    /// Name on pages.
    pub label: &'static str,
    /// Record that holds it.
    pub level: Level,
    /// `None`: its changes need no approval.
    pub owner: Option<Owner>,
    /// Form of its values.
    pub format: Format,
}

const fn row(name: &'static str, label: &'static str, level: Level, owner: Option<Owner>, format: Format) -> Field {
    Field { name, label, level, owner, format }
}

const MERCHANDISING: Option<Owner> = Some(Owner::Merchandising);
const LOGISTICS: Option<Owner> = Some(Owner::Logistics);
const FINANCE: Option<Owner> = Some(Owner::Finance);
const STATUSES: &[&str] = &["draft", "active", "phasing_out", "ended", REMOVED];

/// All fields.
pub const FIELDS: &[Field] = &[
    row("name", "Name", Level::Product, MERCHANDISING, Format::Text(200)),
    row("description", "Description", Level::Product, MERCHANDISING, Format::Paragraphs(10_000)),
    row("brand", "Brand", Level::Product, MERCHANDISING, Format::Text(100)),
    row("category", "Category", Level::Product, MERCHANDISING, Format::Ids(1)),
    row("attribute.", "Attribute", Level::Product, MERCHANDISING, Format::Text(200)),
    row("options", "Options", Level::Product, MERCHANDISING, Format::Names(3)),
    row("pictures", "Pictures", Level::Product, None, Format::Ids(20)),
    row(JOIN, "Product", Level::Variant, MERCHANDISING, Format::Text(200)),
    row(SKU, "SKU", Level::Variant, MERCHANDISING, Format::Ids(1)),
    row("status", "Status", Level::Variant, MERCHANDISING, Format::Choice(STATUSES)),
    row("option.", "Option", Level::Variant, MERCHANDISING, Format::Text(60)),
    row("variant_name", "Variant name", Level::Variant, MERCHANDISING, Format::Text(200)),
    row("picture", "Picture", Level::Variant, None, Format::Ids(1)),
    row("parts", "Bundle parts", Level::Variant, MERCHANDISING, Format::Quantities(20)),
    row("substitutes", "Substitutes", Level::Item, MERCHANDISING, Format::Ids(16)),
    row("minimum_age_years", "Minimum age", Level::Item, MERCHANDISING, Format::Number(99)),
    row("barcodes", "Barcodes", Level::Item, LOGISTICS, Format::Barcodes),
    row("packs", "Packs", Level::Item, LOGISTICS, Format::Packs),
    row("pack_barcodes.", "Barcodes of pack", Level::Item, LOGISTICS, Format::Barcodes),
    row("weight_grams", "Weight (g)", Level::Item, LOGISTICS, Format::Number(10_000_000)),
    row("weight_guessed", "Weight is a guess", Level::Variant, LOGISTICS, Format::Flag),
    row("volume_cm3", "Volume (cm³)", Level::Item, LOGISTICS, Format::Number(100_000_000)),
    row("weighed", "Sold by weight", Level::Item, LOGISTICS, Format::Flag),
    row("track_lots", "Track lots", Level::Item, LOGISTICS, Format::Flag),
    row("track_serials", "Track serial numbers", Level::Item, LOGISTICS, Format::Flag),
    row("shelf_life_days", "Shelf life (days)", Level::Item, LOGISTICS, Format::Number(36_500)),
    row("hazardous", "Hazardous", Level::Item, LOGISTICS, Format::Flag),
    row("abc_class", "ABC class", Level::Item, LOGISTICS, Format::Choice(&["A", "B", "C"])),
    row("kit_components", "Kit components", Level::Item, LOGISTICS, Format::Quantities(64)),
    row("tax_class", "Tax class", Level::Item, FINANCE, Format::Word(32)),
    row("customs_code", "Customs code", Level::Variant, FINANCE, Format::CustomsCode),
    row("origin", "Country of origin", Level::Variant, FINANCE, Format::Country),
    row("customs_description", "Customs description", Level::Variant, FINANCE, Format::Text(100)),
    row("maker_number", "Manufacturer's part number", Level::Variant, FINANCE, Format::Text(64)),
];

/// The field of a name, such as `brand` or `option.Size`.
#[must_use]
pub fn field(name: &str) -> Option<&'static Field> {
    FIELDS.iter().find(|field| match name.strip_prefix(field.name) {
        Some(suffix) if field.name.ends_with('.') => {
            !suffix.is_empty() && line(suffix.trim(), MAX_SUFFIX).is_ok_and(|plain| plain == suffix)
        }
        suffix => suffix == Some(""),
    })
}

fn invalid(message: impl Into<String>) -> Reject {
    Reject::new(Reason::InvalidValue, message)
}

fn line(text: &str, most: usize) -> Result<String, Reject> {
    if text.chars().count() > most {
        return Err(Reject::new(Reason::TextTooLong, format!("at most {most} characters are allowed")));
    }
    if text.chars().any(char::is_control) {
        return Err(invalid("line breaks and control characters are not allowed"));
    }
    Ok(text.to_owned())
}

fn word(text: &str, most: usize) -> Result<String, Reject> {
    let word = line(text, most)?.to_ascii_lowercase();
    let is_word = !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    if is_word { Ok(word) } else { Err(invalid(format!("{text:?} may have only letters, digits and dashes"))) }
}

fn number(text: &str, least: i64, most: i64) -> Result<i64, Reject> {
    let number = text.trim().parse().ok().filter(|number| (least..=most).contains(number));
    number.ok_or_else(|| invalid(format!("a whole number from {least} to {most} is needed")))
}

fn id(text: &str) -> Result<String, Reject> {
    ItemId::new(text).map(String::from)
}

fn barcode(code: &str) -> Result<String, Reject> {
    let refuse = |message: String| Err(Reject::new(Reason::InvalidScanCode, message));
    if line(code, 48).is_err() || code.contains(char::is_whitespace) {
        return refuse("a barcode has at most 48 characters, and no spaces".to_owned());
    }
    if is_gtin(code) && !has_gs1_check_digit(code) {
        return refuse(format!("the check digit of {code} is wrong"));
    }
    Ok(code.to_owned())
}

fn pack(entry: &str) -> Result<String, Reject> {
    let (name, units) = entry.rsplit_once('=').ok_or_else(|| invalid("write a pack as case=12"))?;
    match word(name.trim(), 16)? {
        name if name == "each" => Err(invalid("each is the single unit, and no pack")),
        name => Ok(format!("{name}={}", number(units, 2, 1_000_000)?)),
    }
}

fn quantity(entry: &str) -> Result<String, Reject> {
    let (item, units) = entry.rsplit_once('=').unwrap_or((entry, "1"));
    Ok(format!("{}={}", id(item.trim())?, number(units, 1, 10_000)?))
}

fn before_equals(entry: &str) -> String {
    entry.rsplit_once('=').map_or(entry, |(name, _)| name).to_owned()
}

/// Reads each line by `read`. No two may have the same `key`.
fn list(
    text: &str,
    most: usize,
    read: fn(&str) -> Result<String, Reject>,
    key: fn(&str) -> String,
) -> Result<String, Reject> {
    let (mut entries, mut keys) = (Vec::new(), BTreeSet::new());
    for entry in text.lines().map(str::trim).filter(|entry| !entry.is_empty()) {
        if entries.len() == most {
            return Err(Reject::new(Reason::TooManyLines, format!("at most {most} are allowed")));
        }
        let entry = read(entry)?;
        if !keys.insert(key(&entry)) {
            return Err(Reject::new(Reason::DuplicateLine, format!("{entry} is listed twice")));
        }
        entries.push(entry);
    }
    Ok(entries.join("\n"))
}

impl Format {
    /// The stored form of an entered value; empty: none.
    ///
    /// # Errors
    /// The value has another form.
    pub fn read(self, text: &str) -> Result<String, Reject> {
        let text = text.trim();
        if text.is_empty() {
            return Ok(String::new());
        }
        match self {
            Self::Text(most) => line(text, most),
            Self::Paragraphs(most) => {
                let text = text.replace("\r\n", "\n");
                line(&text.replace(['\n', '\t'], " "), most).map(|_| text)
            }
            Self::Word(most) => word(text, most),
            Self::Choice(words) => {
                let found = words.iter().find(|word| word.eq_ignore_ascii_case(text));
                found.map(|word| (*word).to_owned()).ok_or_else(|| invalid(format!("choose {}", words.join(", "))))
            }
            Self::Flag => match text.to_ascii_lowercase().as_str() {
                "true" | "yes" | "1" => Ok("true".to_owned()),
                "false" | "no" | "0" => Ok(String::new()),
                _ => Err(invalid("write yes or no")),
            },
            Self::Number(most) => number(text, 0, most).map(|n| if n == 0 { String::new() } else { n.to_string() }),
            Self::Country => Country::entered(text).map(|country| country.code().to_owned()),
            Self::CustomsCode => {
                let digits = text.replace(['.', ' '], "");
                let is_code = (6..=10).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit());
                if is_code { Ok(digits) } else { Err(invalid("a customs code has 6 to 10 digits")) }
            }
            Self::Names(most) => list(text, most, |name| line(name, MAX_SUFFIX), str::to_lowercase),
            Self::Ids(most) => list(text, most, id, str::to_owned),
            Self::Barcodes => list(text, 64, barcode, lookup_code),
            Self::Packs => list(text, 16, pack, before_equals),
            Self::Quantities(most) => list(text, most, quantity, before_equals),
        }
    }
}
