//! A product with its variants, and a variant as the coordinator's item.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use stockmesh_office_proto::v1 as wire;
use stockmesh_proto::common::v1::{ItemAttributes, KitComponent, Pack, ScanCode};
use stockmesh_proto::coordinator::v1::Item;

use super::fields::{Level, SKU, field};
use super::sizes::compare_option_values;

/// Stage of a variant's life. The order is that in which a product takes its variants' status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    /// On sale.
    Active,
    /// On sale while stock lasts.
    PhasingOut,
    /// Known only to the desk.
    Draft,
    /// No longer offered.
    Ended,
}

impl Status {
    /// All statuses.
    pub const ALL: [Self; 4] = [Self::Active, Self::PhasingOut, Self::Draft, Self::Ended];

    /// Its value in the field `status`.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::PhasingOut => "phasing_out",
            Self::Draft => "draft",
            Self::Ended => "ended",
        }
    }
}

/// Values by the names of their fields. None is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Values(BTreeMap<String, String>);

impl Values {
    /// A value; empty: none.
    #[must_use]
    pub fn get(&self, field: &str) -> &str {
        self.0.get(field).map_or("", String::as_str)
    }

    /// Whether a field has a value, or a flag is set.
    #[must_use]
    pub fn has(&self, field: &str) -> bool {
        self.0.contains_key(field)
    }

    /// A number; 0: none.
    #[must_use]
    pub fn number<T: std::str::FromStr + Default>(&self, field: &str) -> T {
        self.get(field).parse().unwrap_or_default()
    }

    /// The entries of `packs`, `parts` or `kit_components`.
    #[must_use]
    pub fn quantities(&self, field: &str) -> Vec<(&str, i64)> {
        let pairs = self.get(field).lines().filter_map(|entry| entry.rsplit_once('='));
        pairs.map(|(name, units)| (name, units.parse().unwrap_or(0))).collect()
    }

    /// All fields with their values.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(field, value)| (field.as_str(), value.as_str()))
    }

    /// The fields with a prefix such as `attribute.`, without it.
    #[must_use]
    pub fn with_prefix(&self, prefix: &str) -> Vec<(&str, &str)> {
        self.iter().filter_map(|(field, value)| Some((field.strip_prefix(prefix)?, value))).collect()
    }

    pub(super) fn set(&mut self, field: &str, value: &str) {
        if value.is_empty() {
            self.0.remove(field);
        } else {
            self.0.insert(field.to_owned(), value.to_owned());
        }
    }

    pub(super) fn retain(&mut self, keep: impl Fn(&str) -> bool) {
        self.0.retain(|field, _| keep(field));
    }

    fn to_wire(&self) -> Vec<wire::FieldValue> {
        self.iter().map(|(field, value)| wire::FieldValue { field: field.into(), value: value.into() }).collect()
    }
}

/// One SKU.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Variant {
    /// Id: its first SKU.
    pub item: String,
    /// Its fields.
    pub values: Values,
}

impl Variant {
    /// Its current SKU.
    #[must_use]
    pub fn sku(&self) -> &str {
        if self.values.has(SKU) { self.values.get(SKU) } else { &self.item }
    }

    /// Its status.
    #[must_use]
    pub fn status(&self) -> Status {
        Status::ALL.into_iter().find(|status| status.word() == self.values.get("status")).unwrap_or(Status::Draft)
    }

    /// Whether it is no draft.
    #[must_use]
    pub fn is_published(&self) -> bool {
        self.status() != Status::Draft
    }

    /// Whether it sells from parts. The coordinator knows no bundle.
    #[must_use]
    pub fn is_bundle(&self) -> bool {
        self.values.has("parts")
    }

    /// Its value of an option; empty: none.
    #[must_use]
    pub fn option(&self, name: &str) -> &str {
        self.values.get(&format!("option.{name}"))
    }

    /// The barcodes of the single unit, then those of its packs.
    #[must_use]
    pub fn scan_codes(&self) -> Vec<ScanCode> {
        let mut codes = Vec::new();
        for (pack, list) in
            [("", self.values.get("barcodes"))].into_iter().chain(self.values.with_prefix("pack_barcodes."))
        {
            codes.extend(list.lines().map(|code| ScanCode { code: code.to_owned(), pack: pack.to_owned() }));
        }
        codes
    }
}

/// A product. One without variants does not exist, or no longer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Product {
    /// Id.
    pub id: String,
    /// Stored version; 0: never stored.
    pub version: u64,
    /// Its fields.
    pub values: Values,
    /// Variants, the oldest first.
    pub variants: Vec<Variant>,
}

impl Product {
    /// Its name; may be empty.
    #[must_use]
    pub fn name(&self) -> &str {
        self.values.get("name")
    }

    /// The names of its options, in order.
    #[must_use]
    pub fn options(&self) -> Vec<&str> {
        self.values.get("options").lines().collect()
    }

    /// The variant with an SKU.
    #[must_use]
    pub fn variant(&self, item: &str) -> Option<&Variant> {
        self.variants.iter().find(|variant| variant.item == item)
    }

    /// The product with its variants in the order of their option values, for showing. It is stored with the oldest first.
    #[must_use]
    pub fn in_size_order(mut self) -> Self {
        let options: Vec<&str> = self.values.get("options").lines().collect();
        self.variants.sort_by(|one, other| {
            let mut orders = options.iter().map(|name| compare_option_values(one.option(name), other.option(name)));
            orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
        });
        self
    }

    /// The foremost status of its variants; `None`: it has none.
    #[must_use]
    pub fn status(&self) -> Option<Status> {
        self.variants.iter().map(Variant::status).min()
    }

    /// Whether any variant is published.
    #[must_use]
    pub fn is_published(&self) -> bool {
        self.variants.iter().any(Variant::is_published)
    }

    /// The product as channels may see it: without drafts.
    #[must_use]
    pub fn published(&self) -> Self {
        let variants: Vec<_> = self.variants.iter().filter(|variant| variant.is_published()).cloned().collect();
        let values = if variants.is_empty() { Values::default() } else { self.values.clone() };
        Self { id: self.id.clone(), version: self.version, values, variants }
    }

    /// The full name of a variant: `Hoodie, Navy, M`, unless it has a name of its own.
    #[must_use]
    pub fn name_of(&self, variant: &Variant) -> String {
        match variant.values.get("variant_name") {
            "" => self.composed_name(variant),
            own => own.to_owned(),
        }
    }

    pub(super) fn composed_name(&self, variant: &Variant) -> String {
        let mut parts = vec![self.name()];
        parts.extend(self.options().into_iter().map(|option| variant.option(option)));
        parts.retain(|part| !part.is_empty());
        parts.join(", ")
    }

    /// A variant as the coordinator's item, without a version.
    #[must_use]
    pub fn item_of(&self, variant: &Variant) -> Item {
        let values = &variant.values;
        let pack = |(name, base_units): (&str, i64)| Pack { name: name.to_owned(), base_units };
        let component = |(item, units_per_kit): (&str, i64)| KitComponent { item: item.to_owned(), units_per_kit };
        let attributes = ItemAttributes {
            packs: values.quantities("packs").into_iter().map(pack).collect(),
            scan_codes: variant.scan_codes(),
            track_lots: values.has("track_lots"),
            track_serials: values.has("track_serials"),
            shelf_life_days: values.number("shelf_life_days"),
            weighed: values.has("weighed"),
            minimum_age_years: values.number("minimum_age_years"),
            kit_components: values.quantities("kit_components").into_iter().map(component).collect(),
            abc_class: values.get("abc_class").to_owned(),
            substitutes: values.get("substitutes").lines().map(str::to_owned).collect(),
            volume_cm3: values.number("volume_cm3"),
            hazardous: values.has("hazardous"),
            tax_class: values.get("tax_class").to_owned(),
            category: String::new(),
        };
        Item {
            item: variant.item.clone(),
            description: self.name_of(variant),
            weight_grams: values.number("weight_grams"),
            attributes: (attributes != ItemAttributes::default()).then_some(attributes),
            version: 0,
        }
    }

    /// Takes over an item as the coordinator has it. A draft or bundle with its SKU becomes that item; other fields of the desk stay.
    pub fn merge(&mut self, item: &Item) {
        let position = self.variants.iter().position(|variant| variant.item == item.item);
        let mut variant = position.map(|at| self.variants.remove(at)).unwrap_or_default();
        variant.item.clone_from(&item.item);
        variant.values.retain(|name| name != "parts" && field(name).is_some_and(|field| field.level != Level::Item));
        variant.values.0.extend(values_of(item).0);
        if !variant.is_published() {
            variant.values.set("status", Status::Active.word());
        }
        if self.name_of(&variant) != item.description {
            let is_single = self.variants.is_empty() && self.options().is_empty();
            if is_single {
                self.values.set("name", &item.description);
            }
            let is_composed = self.composed_name(&variant) == item.description;
            variant.values.set("variant_name", if is_composed { "" } else { item.description.as_str() });
        }
        self.variants.insert(position.unwrap_or(self.variants.len()), variant);
    }

    /// Makes a draft of an item that the coordinator has lost in a restore, so that it can be published again.
    pub fn lose(&mut self, item: &str) {
        for variant in self.variants.iter_mut().filter(|variant| variant.item == item) {
            variant.values.set("status", Status::Draft.word());
        }
    }
}

impl From<&Product> for wire::Product {
    fn from(product: &Product) -> Self {
        let variant = |variant: &Variant| wire::ProductVariant {
            item: variant.item.clone(),
            name: product.name_of(variant),
            values: variant.values.to_wire(),
        };
        Self {
            product_id: product.id.clone(),
            version: product.version,
            status: product.status().map_or("", Status::word).to_owned(),
            values: product.values.to_wire(),
            variants: product.variants.iter().map(variant).collect(),
        }
    }
}

/// The fields of [`Level::Item`].
fn values_of(item: &Item) -> Values {
    let ItemAttributes {
        packs,
        scan_codes,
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
        category: _,
    } = item.attributes.clone().unwrap_or_default();
    let mut values = Values::default();
    let mut add = |field: &str, entry: String| {
        let list = values.0.entry(field.to_owned()).or_default();
        list.extend((!list.is_empty()).then_some('\n'));
        list.push_str(&entry);
    };
    for Pack { name, base_units } in packs {
        add("packs", format!("{name}={base_units}"));
    }
    for ScanCode { code, pack } in scan_codes {
        add(&if pack.is_empty() { "barcodes".to_owned() } else { format!("pack_barcodes.{pack}") }, code);
    }
    for KitComponent { item, units_per_kit } in kit_components {
        add("kit_components", format!("{item}={units_per_kit}"));
    }
    let flags =
        [("track_lots", track_lots), ("track_serials", track_serials), ("weighed", weighed), ("hazardous", hazardous)];
    for (field, _) in flags.into_iter().filter(|(_, is_set)| *is_set) {
        add(field, "true".to_owned());
    }
    let numbers = [
        ("weight_grams", item.weight_grams),
        ("volume_cm3", volume_cm3),
        ("shelf_life_days", i64::from(shelf_life_days)),
        ("minimum_age_years", i64::from(minimum_age_years)),
    ];
    for (field, number) in numbers.into_iter().filter(|(_, number)| *number != 0) {
        add(field, number.to_string());
    }
    values.set("substitutes", &substitutes.join("\n"));
    values.set("abc_class", &abc_class);
    values.set("tax_class", &tax_class);
    values
}

/// Whether two items differ at most in their versions, and in the order of their packs' barcodes.
#[must_use]
pub fn is_same_item(one: &Item, other: &Item) -> bool {
    one.description == other.description && values_of(one) == values_of(other)
}

/// The key that near-duplicates share: the words of a name, whatever their case, order, punctuation and plural `s`.
#[must_use]
pub fn name_key(name: &str) -> String {
    let name = name.to_lowercase();
    let words = name.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    let words: BTreeSet<_> =
        words.map(|word| word.strip_suffix('s').filter(|stem| stem.len() > 2).unwrap_or(word)).collect();
    Vec::from_iter(words).join(" ")
}
