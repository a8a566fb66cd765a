//! One product, or one of its variants: open changes first, then its figures, fields, channels and history.

use std::collections::{BTreeMap, BTreeSet};

use desk_base::sales::report;
use kit::store::Connection;
use kit::web::fill_slot;
use kit::web::locale::Locale;
use kit::web::page::redirect;
use kit::web::request::{Visitor, address};
use kit::web::{Head, Reply, Tone, card, history, menu, notice, period_picker};
use maud::{Html, html};
use stockmesh_desk_core::items::{Owner, Product, Status, Variant, field};
use stockmesh_office_proto::v1::{Category, FieldDifference, ProductHistoryEntry};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::components::{self, counted, label, person, picture_address, status_badge, title, value};
use super::{ItemChannelsSlot, ItemSupplySlot, bulk, changes, figures, form, group, labels, rename};
use crate::items::{self, catalog};
use crate::prices;

pub const ADDRESS: &str = "/items/item";
/// Entries of the history that are read, and the changes among them that are shown.
const HISTORY: usize = 1_000;
const EVENTS: usize = 12;
/// Waiting price changes among which the product's are looked for.
const PRICE_CHANGES: usize = 20;

pub fn link(product_id: &str) -> String {
    address(ADDRESS, &[("product", product_id)])
}

pub fn variant_link(item: &str) -> String {
    address(ADDRESS, &[("item", item)])
}

/// The product of the address. An item that was created at the coordinator a moment ago is adopted first.
pub async fn find(visitor: &Visitor) -> Result<Product, Reject> {
    let [id, item] = ["product", "item"].map(|name| visitor.query.get(name).trim().to_owned());
    let read = move |connection: &Connection| components::find(connection, &id, &item);
    if let Ok(product) = visitor.desk.readers.read(read.clone()).await {
        return Ok(product);
    }
    items::catch_up(&visitor.desk).await;
    visitor.desk.readers.read(read).await
}

async fn waiting_prices(visitor: &Visitor, product: &Product) -> Result<Html, Reject> {
    if !visitor.client().may(prices::SHOW) {
        return Ok(html! {});
    }
    let changes = prices::waiting(&visitor.desk, PRICE_CHANGES).await?;
    let differences = changes.iter().flat_map(|change| &change.differences);
    let mut named = differences.flat_map(|one| one.before.iter().chain(&one.after));
    let Some(price) = named.find(|price| product.variant(&price.item).is_some()) else { return Ok(html! {}) };
    let href = address("/prices/item", &[("item", price.item.as_str())]);
    Ok(notice(Tone::Care, html! { a href=(href) { "A price change" } " awaits approval." }))
}

/// The fields of one owner. A variant's field is shown if all variants agree on it.
fn fields_card(locale: &Locale, categories: &[Category], product: &Product, all: &[Variant], owner: Owner) -> Html {
    const SHOWN_ELSEWHERE: [&str; 6] = ["name", "description", "sku", "status", "parts", "barcodes"];
    let mut values: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    values.extend(product.values.iter().map(|(name, stored)| (name, BTreeSet::from([stored]))));
    for (name, _) in all.iter().flat_map(|variant| variant.values.iter()) {
        values.entry(name).or_insert_with(|| all.iter().map(|variant| variant.values.get(name)).collect());
    }
    values.retain(|name, _| {
        let is_owned = field(name).is_some_and(|known| known.owner == Some(owner));
        is_owned && !SHOWN_ELSEWHERE.contains(name) && !name.starts_with("option.")
    });
    let content = html! {
        div.body { dl.facts { @for (name, stored) in &values {
            div { dt { (label(name)) } dd {
                @if stored.len() > 1 { "Differs by variant" }
                @else { (value(locale, categories, name, stored.first().copied().unwrap_or_default())) }
            } }
        } } }
    };
    html! { @if !values.is_empty() { (card(components::heading(owner), content)) } }
}

/// The differences of one field in one change.
fn changed(locale: &Locale, categories: &[Category], same: &[&FieldDifference]) -> Html {
    let first = same[0];
    let shown = |stored: &str| value(locale, categories, &first.field, &stored.chars().take(2_000).collect::<String>());
    html! {
        (label(&first.field))
        @if same.len() > 1 { " of several variants" } @else if !first.item.is_empty() { " of " (locale.sku(&first.item)) }
        @if first.field == "description" || same.iter().any(|one| one.after != first.after) { " changed" } @else {
            ": "
            @if !first.before.is_empty() && same.iter().all(|one| one.before == first.before) { (shown(&first.before)) " → " }
            b { @if first.after.is_empty() { "none" } @else { (shown(&first.after)) } }
        }
    }
}

/// One change, from its entries. The values of drafts and publications are on the change's page.
fn event(visitor: &Visitor, categories: &[Category], entries: &[ProductHistoryEntry]) -> (Html, Html) {
    let (locale, entry) = (&visitor.locale, &entries[0]);
    let mut steps = BTreeSet::new();
    let mut fields: BTreeMap<&str, Vec<&FieldDifference>> = BTreeMap::new();
    for one in entries.iter().filter_map(|entry| entry.difference.as_ref()) {
        if one.is_publication || one.is_draft {
            steps.insert(if one.is_publication { "Published" } else { "Draft saved" });
        } else {
            fields.entry(&one.field).or_default().push(one);
        }
    }
    let mut lines: Vec<Html> = steps.into_iter().map(|step| html! { (step) }).collect();
    lines.extend(fields.values().map(|same| changed(locale, categories, same)));
    let what = html! { @for (at, line) in lines.iter().enumerate() { @if at > 0 { br; } (line) } };
    let who = html! {
        @if entry.change_id.is_empty() { "By an import or another system" }
        @else if visitor.client().may(items::SHOW_CHANGES) {
            a href=(items::change_address(&entry.change_id)) { (person(&entry.requester)) }
        }
        @else { (person(&entry.requester)) }
        ", " (locale.since(entry.time_ms, now_ms()))
    };
    (what, who)
}

fn actions(visitor: &Visitor, product: &Product, variants: &[Variant]) -> Html {
    let (client, id, is_published) = (visitor.client(), product.id.as_str(), product.is_published());
    let may_edit = client.may(items::SUBMIT);
    let only = if let [only] = variants { only.item.as_str() } else { "" };
    // One variant of several has a form of its own.
    let scope = if variants.len() < product.variants.len() { only } else { "" };
    let is_stocked = matches!(variants, [only] if only.is_published() && !only.is_bundle());
    let with_status = |status: &str| address(bulk::ADDRESS, &[("key", id), ("status", status)]);
    let may_end = may_edit && scope.is_empty() && is_published && product.status() != Some(Status::Ended);
    let may_rename = may_edit && matches!(variants, [only] if only.is_published());
    let links = [
        is_published.then(|| (address(labels::ADDRESS, &[("key", id), ("item", scope)]), "Print labels")),
        (is_stocked && client.may(report::LIST)).then(|| (address("/sales", &[("item", only)]), "Sales")),
        may_rename.then(|| (address(rename::ADDRESS, &[("item", only)]), "Rename SKU")),
        may_edit.then(|| (address(group::ADDRESS, &[("key", id)]), "Group with other items")),
        may_end.then(|| (with_status("ended"), "Archive this item")),
        (may_edit && !is_published).then(|| (with_status("removed"), "Delete this draft")),
    ];
    let edit = if scope.is_empty() { ("product", id) } else { ("item", scope) };
    html! {
        @if is_published && client.may(report::LIST) { (period_picker(visitor, "30d")) }
        @if is_stocked { a.button href=(address("/stock/item", &[("item", only)])) { "Stock and movements" } }
        (menu("More actions", &links.into_iter().flatten().collect::<Vec<_>>()))
        @if may_edit {
            a.button.main href=(address(form::EDIT, &[edit])) { @if is_published { "Edit" } @else { "Edit and publish" } }
        }
    }
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(items::SHOW)?;
    let (locale, item) = (&visitor.locale, visitor.query.get("item").trim());
    let mut id = item.to_owned();
    catalog::resolve_skus(&visitor.desk, vec![&mut id]).await?;
    if id != item {
        return Ok(redirect(&variant_link(&id)));
    }
    let product = match find(&visitor).await {
        Ok(product) => product,
        // Adopting a large import takes a while, and its items have stock meanwhile.
        Err(reject) => {
            let names = catalog::fresh_names(&visitor.desk, BTreeSet::from([item.to_owned()])).await?;
            let stock = redirect(&address("/stock/item", &[("item", item)]));
            return if names.is_empty() { Err(reject.into()) } else { Ok(stock) };
        }
    };
    let variants = product.variant(item).map_or_else(|| product.variants.clone(), |one| vec![one.clone()]);
    let (stored, first) = (product.clone(), variants.first().cloned().unwrap_or_default());
    let read = move |connection: &Connection| {
        let mut former = BTreeSet::from_iter(catalog::given_skus(connection, &first.item)?);
        former.insert(first.item.clone());
        former.remove(first.sku());
        let former = Vec::from_iter(former).join(", ");
        Ok((items::categories(connection)?, items::history(connection, &stored, HISTORY)?, former))
    };
    let (categories, events, former) = visitor.desk.readers.read(read).await?;
    let past = events.chunk_by(|one, next| one.change_id == next.change_id && one.time_ms == next.time_ms);
    let past = history(past.take(EVENTS).map(|entries| event(&visitor, &categories, entries)));
    let open_changes = changes::of_product(&visitor, &product.id, &categories).await?;
    let waiting_prices = waiting_prices(&visitor, &product).await?;
    let figures = figures::cards(&visitor, &product, &variants).await?;
    let channels = fill_slot(&visitor, &ItemChannelsSlot { product_id: product.id.clone() }).await?;
    let skus = variants.iter().map(|variant| variant.item.clone()).collect();
    let suppliers = fill_slot(&visitor, &ItemSupplySlot { skus }).await?;
    let (pictures, description) = (product.values.get("pictures"), product.values.get("description"));
    let about = html! {
        div.body {
            @if !pictures.is_empty() { ul.pictures { @for (at, id) in pictures.lines().enumerate() {
                li { a href=(picture_address(id, "")) { img src=(picture_address(id, "small")) alt={ "Picture " (at + 1) }; } }
            } } }
            @for paragraph in description.lines().filter(|line| !line.is_empty()) { p.whole { (paragraph) } }
        }
    };
    let main = html! {
        (open_changes) (waiting_prices)
        div.split {
            div.stack { (figures) (suppliers) (channels) }
            div.stack {
                @if !pictures.is_empty() || !description.is_empty() { (card("Pictures and description", about)) }
                @for owner in Owner::ALL { (fields_card(locale, &categories, &product, &variants, owner)) }
                @if !events.is_empty() { (card("History", past)) }
            }
        }
    };
    let count = counted(product.variants.len(), "variant", "variants");
    let former = if former.is_empty() { former } else { format!(" (formerly {former})") };
    let (name, line) = match variants.as_slice() {
        [only] if product.variants.len() > 1 => {
            (product.name_of(only), html! { (only.sku()) (former) " · one of " a href=(link(&product.id)) { (count) } })
        }
        [only] => (title(&product).to_owned(), html! { (only.sku()) (former) @if only.is_bundle() { " · Bundle" } }),
        _ => (title(&product).to_owned(), html! { (product.id) " · " (count) }),
    };
    let status = variants.iter().map(Variant::status).min().unwrap_or(Status::Draft);
    let head = Head::new(name).badges(status_badge(status)).line(line).actions(actions(&visitor, &product, &variants));
    Ok(visitor.page(head, main))
}
