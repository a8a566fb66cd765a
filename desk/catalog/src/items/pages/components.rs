//! Parts that several item pages share: names, statuses, pictures, the values of fields, and their inputs.

use std::collections::BTreeSet;

use kit::store::{Connection, Stop};
use kit::web::locale::Locale;
use kit::web::request::{Visitor, address};
use kit::web::texts::count;
use kit::web::{Entries, Field, Tone, badge, tabs};
use maud::{Html, html};
use stockmesh_desk_core::items::{Format, Owner, Product, Status, Variant, field};
use stockmesh_office_proto::v1::Category;
use stockmesh_types::{Principal, Reason, Reject};

use super::{PICTURE, categories, changes, list};
use crate::items;

pub fn counted(number: impl TryInto<i64>, one: &str, many: &str) -> String {
    count(number.try_into().unwrap_or(i64::MAX), one, many)
}

pub fn products(number: impl TryInto<i64>) -> String {
    counted(number, "product", "products")
}

pub fn title(product: &Product) -> &str {
    if product.name().is_empty() { &product.id } else { product.name() }
}

/// Such as `Navy / M`; empty for a product without options.
pub fn options_of(product: &Product, variant: &Variant) -> String {
    let values = product.options().into_iter().map(|option| variant.option(option));
    values.filter(|value| !value.is_empty()).collect::<Vec<_>>().join(" / ")
}

pub fn status(status: Status) -> (Tone, &'static str) {
    match status {
        Status::Active => (Tone::Fine, "Active"),
        Status::PhasingOut => (Tone::Care, "Phasing out"),
        Status::Draft => (Tone::Info, "Draft"),
        Status::Ended => (Tone::Neutral, "Archived"),
    }
}

/// The heading of the fields that one owner approves.
pub fn heading(owner: Owner) -> &'static str {
    match owner {
        Owner::Merchandising => "Product details",
        Owner::Logistics => "Stock and shipping",
        Owner::Finance => "Tax and customs",
    }
}

pub fn status_badge(of: Status) -> Html {
    let (tone, text) = status(of);
    badge(tone, text)
}

pub fn person(text: &str) -> String {
    let known = Principal::parse(text);
    known.map_or_else(String::new, |known| known.id)
}

pub fn picture_address(id: &str, size: &str) -> String {
    address(PICTURE, &[("id", id), ("size", size)])
}

/// The thumbnail of the first of these pictures, or a blank in its place.
pub fn thumb(pictures: &str) -> Html {
    html! {
        @if let Some(id) = pictures.lines().next() { img.thumb src=(picture_address(id, "small")) alt="" loading="lazy"; }
        @else { span.thumb {} }
    }
}

/// The product with this id, or else the one that has this item. Its variants are in size order.
pub fn find(connection: &Connection, product_id: &str, item: &str) -> Result<Product, Stop> {
    let id = if item.is_empty() { Some(product_id.to_owned()) } else { items::product_id_of(connection, item)? };
    let found = items::product(connection, &id.unwrap_or_default())?;
    let wanted = if item.is_empty() { product_id } else { item };
    Ok(found
        .map(Product::in_size_order)
        .ok_or_else(|| Reject::new(Reason::UnknownItem, format!("there is no item {wanted:?}")))?)
}

pub async fn all_categories(visitor: &Visitor) -> Result<Vec<Category>, Reject> {
    visitor.desk.readers.read(|connection| Ok(items::categories(connection)?)).await
}

/// The categories as the options of a choice, after `first`.
pub fn category_options<'a>(first: &[(&'a str, &'a str)], categories: &'a [Category]) -> Vec<(&'a str, &'a str)> {
    let known = categories.iter().map(|category| (category.category_id.as_str(), category.path.as_str()));
    first.iter().copied().chain(known).collect()
}

pub fn category_path<'a>(categories: &'a [Category], id: &'a str) -> &'a str {
    categories.iter().find(|category| category.category_id == id).map_or(id, |category| category.path.as_str())
}

pub fn label(name: &str) -> String {
    match (field(name), name.split_once('.')) {
        (Some(_), Some(("attribute" | "option", own))) => own.to_owned(),
        (Some(known), Some((_, own))) => format!("{} {own}", known.label),
        (Some(known), None) => known.label.to_owned(),
        (None, _) => name.to_owned(),
    }
}

/// A field's value as people read it.
pub fn value(locale: &Locale, categories: &[Category], name: &str, stored: &str) -> Html {
    let known_status = Status::ALL.into_iter().find(|one| name == "status" && one.word() == stored);
    html! {
        @if stored.is_empty() {}
        @else if let Some(one) = known_status { (status(one).1) }
        @else if name == "category" { (category_path(categories, stored)) }
        @else if name == "origin" { (locale.country(stored)) }
        @else if name.starts_with("picture") {
            span.row { @for id in stored.lines() { img.thumb src=(picture_address(id, "small")) alt="Picture" loading="lazy"; } }
        }
        @else if field(name).is_some_and(|known| known.format == Format::Flag) { "Yes" }
        @else if ["parts", "kit_components", "substitutes"].contains(&name) {
            @for (at, entry) in stored.lines().enumerate() {
                @if at > 0 { ", " }
                @if let Some((item, units)) = entry.split_once('=') { (locale.sku(item)) " × " (units) } @else { (locale.sku(entry)) }
            }
        }
        @else if name == "description" { (stored) }
        @else { (stored.replace('\n', ", ").replace('=', " × ")) }
    }
}

/// The input for a field of the item master, which also checks the value. `blank` names the empty choice.
pub fn input(entries: &Entries, name: &str, blank: &str, hint: &str) -> Html {
    let (label, format) = (label(name), field(name).map_or(Format::Text(200), |known| known.format));
    let words: &[&str] = if let Format::Choice(words) = format { words } else { &[] };
    let options: Vec<(&str, &str)> = [("", blank)].into_iter().chain(words.iter().map(|word| (*word, *word))).collect();
    let declared = match format {
        Format::Text(most) | Format::Word(most) => Field::text(name, &label).max_length(most).optional(),
        Format::CustomsCode => Field::text(name, &label).optional(),
        Format::Paragraphs(most) => Field::area(name, &label, 5).max_length(most).optional(),
        Format::Choice(_) => Field::choice(name, &label, &options),
        Format::Flag => Field::checkbox(name, &label),
        Format::Number(most) => Field::number(name, &label, 0, most).optional(),
        Format::Country => Field::country(name, &label).optional(),
        Format::Names(_) | Format::Ids(_) | Format::Barcodes | Format::Packs | Format::Quantities(_) => {
            Field::area(name, &label, 2).max_length(5_000).optional()
        }
    };
    entries.field(&declared.hint(hint))
}

/// A choice of the tax classes that have a rate, after `first`. Without known rates, the class is typed.
pub fn tax_input(entries: &Entries, first: &[(&str, &str)], classes: &BTreeSet<String>, hint: &str) -> Html {
    const NAME: &str = "tax_class";
    if classes.is_empty() {
        return input(entries, NAME, "", hint);
    }
    // A class whose rate is gone must not vanish unseen.
    let mut named: BTreeSet<&str> = classes.iter().map(String::as_str).collect();
    named.insert(entries.get(&Field::hidden(NAME)));
    named.retain(|class| first.iter().all(|(value, _)| value != class));
    let (mut options, labels) =
        (first.to_vec(), named.iter().map(|class| kit::web::page::sentence(class)).collect::<Vec<_>>());
    options.extend(named.into_iter().zip(labels.iter().map(String::as_str)));
    entries.field(&Field::choice(NAME, &label(NAME), &options).hint(hint))
}

/// The tabs between the lists of products, changes and categories.
pub fn sections(visitor: &Visitor) -> Html {
    let mut links = vec![(list::ADDRESS.to_owned(), "Products"), (categories::LIST_ADDRESS.to_owned(), "Categories")];
    if visitor.client().may(items::SHOW_CHANGES) {
        links.push((changes::LIST_ADDRESS.to_owned(), "Changes"));
    }
    tabs("Parts of the catalogue", &links, links.iter().position(|(href, _)| *href == visitor.path).unwrap_or(0))
}
