//! Edits of one product: their result, its validity, the values that differ, and the approvals that those need.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_office_proto::v1::{CategoryAttribute, FieldDifference, FieldEdit};
use stockmesh_types::gtin::lookup_code;
use stockmesh_types::{ItemId, Reason, Reject};

use super::fields::{JOIN, Level, Owner, REMOVED, SKU, field};
use super::product::{Product, Status, Values, Variant};

/// Variants of one product. They must fit into one call to the coordinator, together with other products.
pub const MAX_VARIANTS: usize = 500;
const MAX_VALUES: usize = 100;
const MAX_NAME: usize = 200;
const MAX_BARCODES: usize = 64;

/// The path by which refusals name a field. `item` is empty for a field of the product.
#[must_use]
pub fn field_path(item: &str, field: &str) -> String {
    if item.is_empty() { field.to_owned() } else { format!("variants[{item}].{field}") }
}

fn problem(reason: Reason, item: &str, name: &str, message: &str) -> Reject {
    let label = field(name).map_or("Field", |field| field.label);
    let message = if item.is_empty() { format!("{label}: {message}") } else { format!("{label} of {item}: {message}") };
    Reject::new(reason, message).field(field_path(item, name))
}

fn set(product: &mut Product, FieldEdit { item, field: name, value }: &FieldEdit) -> Result<(), Reject> {
    let shown: String = name.chars().take(60).collect();
    let unknown = || Reject::new(Reason::UnknownField, format!("there is no field {shown:?}")).field("field");
    let field = field(name).ok_or_else(unknown)?;
    if !item.is_empty() {
        ItemId::new(item).map_err(|reject| reject.field("item"))?;
    }
    let value = field.format.read(value).map_err(|reject| problem(reject.reason, item, name, &reject.message))?;
    if field.level == Level::Product {
        if !item.is_empty() {
            return Err(problem(Reason::InvalidValue, item, name, "it belongs to the product, not to one variant"));
        }
        product.values.set(name, &value);
        return Ok(());
    }
    if name == "status" && value.is_empty() {
        return Err(problem(Reason::MissingField, item, name, "choose one"));
    }
    if !item.is_empty() && product.variant(item).is_none() {
        if product.variants.len() >= MAX_VARIANTS {
            return Err(Reject::new(Reason::TooManyLines, format!("a product has at most {MAX_VARIANTS} variants")));
        }
        let mut values = Values::default();
        values.set("status", Status::Draft.word());
        product.variants.push(Variant { item: item.clone(), values });
    }
    if name != JOIN {
        for variant in product.variants.iter_mut().filter(|variant| item.is_empty() || variant.item == *item) {
            variant.values.set(name, &value);
        }
    }
    Ok(())
}

/// Gives each newly set option value the capitals that the product's other variants have for it, so that `red` and `Red` are one colour.
fn unify_spellings(before: &Product, after: &mut Product) {
    for name in after.options().into_iter().map(|option| format!("option.{option}")).collect::<Vec<_>>() {
        let is_kept = |variant: &Variant| {
            before.variant(&variant.item).is_some_and(|old| old.values.get(&name) == variant.values.get(&name))
        };
        let kept = after.variants.iter().filter(|variant| is_kept(variant));
        let mut known: BTreeSet<String> = kept.map(|variant| variant.values.get(&name).to_owned()).collect();
        for variant in after.variants.iter_mut().filter(|variant| !is_kept(variant)) {
            let typed = variant.values.get(&name).to_owned();
            let lowercase = typed.to_lowercase();
            let same = known.get(&typed).or_else(|| known.iter().find(|value| value.to_lowercase() == lowercase));
            let value = same.cloned().unwrap_or(typed);
            variant.values.set(&name, &value);
            known.insert(value);
        }
    }
}

/// Refuses a new SKU for a draft, or one that another variant of the product has.
fn check_rename(before: &Product, after: &Product, variant: &Variant) -> Result<(), Reject> {
    let (item, sku, old) = (variant.item.as_str(), variant.sku(), before.variant(&variant.item));
    if old.map_or(item, Variant::sku) == sku {
        return Ok(());
    }
    if !old.is_some_and(Variant::is_published) {
        let message = "a draft can't be renamed: delete it, and add it with the right SKU";
        return Err(problem(Reason::InvalidValue, item, SKU, message));
    }
    if after.variants.iter().any(|other| other.item != item && (other.item == sku || other.sku() == sku)) {
        return Err(problem(Reason::ItemExists, item, SKU, &format!("{sku} belongs to another variant")));
    }
    Ok(())
}

/// Applies edits. Variants never follow from options: each keeps its SKU, and with it its stock, codes and prices.
///
/// # Errors
/// An unknown field, a value of the wrong form, or a step that a published variant can't take.
pub fn edit(before: &Product, edits: &[FieldEdit]) -> Result<Product, Reject> {
    let mut after = before.clone();
    if after.variants.is_empty() {
        after.values = Values::default();
    }
    edits.iter().try_for_each(|one| set(&mut after, one))?;
    unify_spellings(before, &mut after);
    let is_option = |name: &str| name.strip_prefix("option.").is_none_or(|option| after.options().contains(&option));
    if let Some(one) = edits.iter().find(|one| !one.value.trim().is_empty() && !is_option(&one.field)) {
        return Err(problem(Reason::InvalidValue, &one.item, &one.field, "the product has no such option"));
    }
    let mut variants = Vec::new();
    for mut variant in after.variants.iter().cloned() {
        variant.values.retain(is_option);
        check_rename(before, &after, &variant)?;
        if let Some(old) = before.variant(&variant.item) {
            if old.is_published() && !variant.is_published() {
                return Err(problem(Reason::ItemInUse, &old.item, "status", "it is published, so archive it instead"));
            }
            if old.is_published() && old.is_bundle() != variant.is_bundle() {
                let message = "a published item can't become a bundle, nor a bundle an item";
                return Err(problem(Reason::ItemInUse, &old.item, "parts", message));
            }
            if old.values.has("weight_guessed") && old.values.get("weight_grams") != variant.values.get("weight_grams")
            {
                variant.values.set("weight_guessed", "");
            }
            // A name of its own would hide the new name or options.
            let keeps_name = old.values.get("variant_name") == variant.values.get("variant_name");
            if keeps_name && before.composed_name(old) != after.composed_name(&variant) {
                variant.values.set("variant_name", "");
            }
        }
        if variant.values.get("status") != REMOVED {
            variants.push(variant);
        }
    }
    if variants.is_empty() && before.variants.is_empty() {
        return Err(Reject::new(Reason::MissingField, "a new product needs a variant with an SKU").field("item"));
    }
    Ok(Product { variants, ..after })
}

fn variant_problems(product: &Product, variant: &Variant, found: &mut Vec<Reject>) {
    let (item, values) = (variant.item.as_str(), &variant.values);
    let mut add = |reason, name: &str, message: &str| found.push(problem(reason, item, name, message));
    let (codes, mut seen) = (variant.scan_codes(), BTreeSet::new());
    for scan in &codes {
        if !seen.insert(lookup_code(&scan.code)) {
            add(Reason::CodeInUse, "barcodes", &format!("{} is listed twice", scan.code));
        }
    }
    if codes.len() > MAX_BARCODES || values.iter().count() > MAX_VALUES {
        add(Reason::TooManyLines, "barcodes", &format!("at most {MAX_BARCODES} are allowed"));
    }
    if !variant.is_published() {
        return;
    }
    for option in product.options().into_iter().filter(|option| variant.option(option).is_empty()) {
        add(Reason::MissingField, &format!("option.{option}"), &format!("{option} is missing"));
    }
    if product.name_of(variant).chars().count() > MAX_NAME {
        add(Reason::TextTooLong, "variant_name", &format!("with its options, it has over {MAX_NAME} characters"));
    }
    for (pack, _) in values.with_prefix("pack_barcodes.") {
        if values.quantities("packs").iter().all(|(name, _)| *name != pack) {
            add(Reason::UnknownPack, "packs", &format!("{pack} has barcodes, but is not listed"));
        }
    }
    if variant.is_bundle() {
        let of_stock = ["packs", "weighed", "track_lots", "track_serials", "kit_components", "substitutes"];
        for name in of_stock.into_iter().filter(|name| values.has(name)) {
            add(Reason::InvalidValue, name, "a bundle has no stock of its own");
        }
    } else if !values.has("weight_grams") {
        add(Reason::MissingField, "weight_grams", "it is needed for publishing");
    } else if values.has("weighed") && (values.has("track_serials") || values.get("weight_grams") != "1") {
        add(Reason::InvalidValue, "weighed", "its unit is the gram, so it weighs 1 g and has no serial numbers");
    }
}

fn problems(product: &Product, asked: &[CategoryAttribute]) -> Vec<Reject> {
    let (mut found, mut seen, options) = (Vec::new(), BTreeMap::new(), product.options());
    for variant in &product.variants {
        variant_problems(product, variant, &mut found);
        let values: Vec<_> = options.iter().map(|option| variant.option(option).to_lowercase()).collect();
        if values.iter().all(|value| !value.is_empty())
            && let Some(other) = seen.insert(values, &variant.item)
        {
            let message = format!("variants {other} and {} would be alike", variant.item);
            found.push(problem(Reason::DuplicateLine, "", "options", &message));
        }
    }
    if product.values.iter().count() > MAX_VALUES || product.variants.len() > MAX_VARIANTS {
        found.push(Reject::new(Reason::TooManyLines, "the product has too many attributes or variants"));
    }
    if !product.is_published() {
        return found;
    }
    if product.name().is_empty() {
        found.push(problem(Reason::MissingField, "", "name", "it is needed for publishing"));
    }
    for CategoryAttribute { name, required, choices } in asked {
        let key = format!("attribute.{name}");
        let value = product.values.get(&key);
        if value.is_empty() && *required {
            found.push(problem(Reason::MissingField, "", &key, &format!("the category asks for {name}")));
        } else if !value.is_empty() && !choices.is_empty() && choices.iter().all(|choice| choice != value) {
            let message = format!("{name} is {value:?}, and must be one of {}", choices.join(", "));
            found.push(problem(Reason::InvalidValue, "", &key, &message));
        }
    }
    found
}

/// Checks an edited product; drafts need not be complete. `asked`: the attributes of its category.
///
/// # Errors
/// The first problem that is new. Older ones pass, so that an incomplete item from the coordinator can still be edited.
pub fn check(before: &Product, after: &Product, asked: &[CategoryAttribute]) -> Result<(), Reject> {
    let is_same_category = before.values.get("category") == after.values.get("category");
    let known = problems(before, if is_same_category { asked } else { &[] });
    problems(after, asked).into_iter().find(|problem| !known.contains(problem)).map_or(Ok(()), Err)
}

/// Compares one record. Each side has its values, and whether they are published.
fn compare(item: &str, before: (&Values, bool), after: (&Values, bool), found: &mut Vec<FieldDifference>) {
    let (is_draft, is_publication, none) = (!before.1 && !after.1, !before.1 && after.1, Values::default());
    let (old, new) = (if is_publication { &none } else { before.0 }, after.0);
    let names: BTreeSet<&str> = old.iter().chain(new.iter()).map(|(name, _)| name).collect();
    for name in names.into_iter().filter(|name| old.get(name) != new.get(name)) {
        let (before, after) = (old.get(name).to_owned(), new.get(name).to_owned());
        found.push(FieldDifference { item: item.into(), field: name.into(), before, after, is_draft, is_publication });
    }
}

/// The values that differ. A publication lists all values of its draft, so that its approval covers them.
///
/// `joined`: the products whose single variant moves into this one.
#[must_use]
pub fn differences(before: &Product, joined: &[Product], after: &Product) -> Vec<FieldDifference> {
    let (mut found, none) = (Vec::new(), Values::default());
    let own = |product: &Product| if product.variants.is_empty() { Values::default() } else { product.values.clone() };
    compare("", (&own(before), before.is_published()), (&own(after), after.is_published()), &mut found);
    let mut old: BTreeMap<&str, &Variant> = before.variants.iter().map(|one| (one.item.as_str(), one)).collect();
    for source in joined {
        for variant in &source.variants {
            old.insert(&variant.item, variant);
            found.push(FieldDifference {
                item: variant.item.clone(),
                field: JOIN.to_owned(),
                before: source.id.clone(),
                after: after.id.clone(),
                is_draft: !variant.is_published(),
                is_publication: false,
            });
        }
    }
    for new in &after.variants {
        let was = old.remove(new.item.as_str()).map_or((&none, false), |old| (&old.values, old.is_published()));
        compare(&new.item, was, (&new.values, new.is_published()), &mut found);
    }
    for (item, removed) in old {
        compare(item, (&removed.values, removed.is_published()), (&none, false), &mut found);
    }
    found
}

/// The owners whose approval these differences need. `own`: the owners for whom the requester acts.
///
/// Drafts and pictures need none. Merchandising approves the logistics fields of a publication too, since every item has some. Without governance,
/// people change their own fields alone, and merchandisers all, as they can at the coordinator.
#[must_use]
pub fn awaited_owners(differences: &[FieldDifference], is_governed: bool, own: &[Owner]) -> BTreeSet<Owner> {
    let owner_of = |difference: &FieldDifference| match field(&difference.field)?.owner? {
        Owner::Logistics if difference.is_publication => Some(Owner::Merchandising),
        owner => Some(owner),
    };
    let needs_other = |owner: &Owner| is_governed || !(own.contains(owner) || own.contains(&Owner::Merchandising));
    differences.iter().filter(|difference| !difference.is_draft).filter_map(owner_of).filter(needs_other).collect()
}
