//! Pages that show where stock is: an item's locations, a bin's content, and goods that are in no bin.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Uri;
use axum::response::Response;
use maud::html;
use stockmesh_node_core::site::views::HoldingFilter;
use stockmesh_node_core::site::{Condition, Label};
use stockmesh_proto::convert;
use stockmesh_proto::node::v1::Holding;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::ItemId;

use super::items::{Appearance, bundle_page};
use super::jobs::{goods, key_text};
use super::lists::{links, nothing};
use super::page::{Head, huge, page, refused, step};
use super::people::Person;
use super::texts::filled;
use super::{Floor, query};
use crate::writer::View;

/// Sellable goods by item, with their names.
fn named(view: &View<'_>, holdings: Vec<Holding>) -> Vec<(Holding, String, String)> {
    let named = holdings.into_iter().filter_map(|holding| {
        let key = convert::stock_key(&holding.stock_key, "stock_key").ok()?;
        let name = view.state.item(&key.item).map(|item| item.description.clone()).unwrap_or_default();
        let name = if name.is_empty() { key.item.to_string() } else { name };
        Some((holding, name, goods::home_bin(view, &key)))
    });
    named.collect()
}

/// Goods that are in no bin.
pub async fn put_away(State(floor): State<Arc<Floor>>, person: Person) -> Response {
    let t = person.texts;
    let look = |view: &View<'_>| Ok(named(view, super::waiting::loose(view).into_iter().take(100).collect()));
    let loose = match floor.look(&person, "StockService/PutAwayStock", look).await {
        Ok(loose) => loose,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    let row = |(holding, name, bin): &(Holding, String, String)| {
        let item = holding.stock_key.as_ref().map(|key| key.item.as_str()).unwrap_or_default();
        let small = if bin.is_empty() { String::new() } else { filled(t.belongs_in, &[("bin", bin)]) };
        (format!("/item?item={}", encoded(item)), name.clone(), small, holding.quantity.to_string())
    };
    let rows: Vec<_> = loose.iter().map(row).collect();
    if rows.is_empty() {
        return nothing(&floor, &person, t.all_in_bins, 0);
    }
    let main = html! { section.plate { h1 { (t.scan_to_put) } p { (t.then_bin) } } (links(&rows)) };
    page(
        &floor,
        &person,
        Head { title: t.put_away, ..Head::default() },
        &main,
        &html! { a.button href="/" { (t.home) } },
    )
}

/// The page of an item: its locations, and a form to move it.
pub async fn item(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let t = person.texts;
    let (wanted, from) = (query(&uri, "item"), query(&uri, "from"));
    let (sku, bundles) = (wanted.clone(), floor.items(&person).bundles());
    if let Some(bundle) = bundles.find(&sku).filter(|bundle| bundle.sku == sku) {
        return bundle_page(&floor, &person, bundle).await;
    }
    let look = move |view: &View<'_>| {
        let filter = HoldingFilter { item: Some(ItemId::new(&wanted)?), bin: None };
        let sellable = i32::from(Condition::Sellable.wire());
        let mut held = view.state.holdings(None, 50, &filter).entries;
        held.retain(|holding| holding.condition == sellable);
        Ok(named(view, held))
    };
    let held = match floor.look(&person, "StockService/ListHoldings", look).await {
        Ok(held) => held,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    let chosen = held.iter().find(|(holding, ..)| holding.bin == from).or_else(|| held.first());
    let Some((holding, name, bin)) = chosen else { return nothing(&floor, &person, t.none_here, 0) };
    let key = convert::stock_key(&holding.stock_key, "stock_key").map(|key| key_text(&key)).unwrap_or_default();
    let (mut name, mut appearance) = (name.clone(), Appearance::default());
    floor.describe(&person, vec![(sku.as_str(), &mut name, &mut appearance)]).await;
    let main = html! {
        section.plate {
            h1 { (name) " " span.huge { (holding.quantity) } }
            p { @if holding.bin.is_empty() { (t.in_no_bin) } @else { (filled(t.lies_in, &[("bin", &holding.bin)])) } }
            (appearance.markup())
        }
        @if floor.may(&person, "StockService/PutAwayStock") {
            form #put method="post" action="/do" data-scan="bin" {
                (step("put", "/put-away"))
                input type="hidden" name="item" value=(key);
                input type="hidden" name="from" value=(holding.bin);
                label for="quantity" { (t.quantity) }
                input id="quantity" name="quantity" inputmode="numeric" value=(holding.quantity) required;
                label for="bin" { (t.scan_bin) }
                input id="bin" name="bin" autocomplete="off" placeholder=(bin) data-takes="codes" required;
            }
        }
        @if held.len() > 1 {
            section { h2 { (t.where_it_is) }
                ol.lines { @for (holding, ..) in &held {
                    li { @if holding.bin.is_empty() { span { (t.in_no_bin) } } @else { span { b.bin { (holding.bin) } } } " " b { (holding.quantity) } }
                } }
            }
        }
    };
    let foot =
        html! { @if floor.may(&person, "StockService/PutAwayStock") { button.main form="put" { (t.put_there) } } };
    page(&floor, &person, Head { title: &name, ..Head::default() }, &main, &foot)
}

/// Content of a bin.
pub async fn bin(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let (t, name) = (person.texts, query(&uri, "bin"));
    let wanted = name.clone();
    let look = move |view: &View<'_>| {
        let bin = Label::new(&wanted, "bin")?;
        view.state.check_bin(Some(&bin))?;
        Ok(named(view, view.state.holdings(None, 200, &HoldingFilter { item: None, bin: Some(bin) }).entries))
    };
    let held = match floor.look(&person, "StockService/ListHoldings", look).await {
        Ok(held) => held,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    let row = |(holding, of, _): &(Holding, String, String)| {
        let item = holding.stock_key.as_ref().map(|key| key.item.as_str()).unwrap_or_default();
        (
            format!("/item?item={}&from={}", encoded(item), encoded(&name)),
            of.clone(),
            String::new(),
            holding.quantity.to_string(),
        )
    };
    let rows: Vec<_> = held.iter().map(row).collect();
    let main = html! {
        section.plate { h1 { (t.holds(rows.len())) " " (huge(&name)) } }
        (links(&rows))
    };
    page(&floor, &person, Head { title: &name, ..Head::default() }, &main, &html! { a.button href="/" { (t.home) } })
}
