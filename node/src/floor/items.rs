//! The item master on the pages: names, options and pictures of goods, and the page of a bundle.
//!
//! Must not know: how the master reaches the node.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use maud::{Html, html};
use serde::Serialize;
use stockmesh_pricing::bundle::availability;
use stockmesh_proto::desk::v1::SiteItem;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{ItemId, StockKey};

use super::Floor;
use super::frame::page::{Head, page, refused};
use super::frame::statics::FOR_GOOD;
use super::jobs::Job;
use super::lists::links;
use super::people::Person;
use crate::copies::items::{SiteItems, full_name, media_type, parts_of};
use crate::copies::prices::DayPrices;
use crate::writer::View;

/// Means to tell goods from similar ones. Scripts know its fields by these names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Appearance {
    /// Options with their values: size, colour.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub options: Vec<(String, String)>,
    /// Path of the picture; empty: none.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub picture: String,
    /// The current SKU of a renamed item; empty: its id is its SKU.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub sku: String,
}

impl Appearance {
    /// The SKU to show for the item with this id.
    #[must_use]
    pub fn sku_of<'a>(&'a self, item: &'a str) -> &'a str {
        if self.sku.is_empty() { item } else { &self.sku }
    }

    /// The picture beside the options, as `appearance` in `parts.js` draws them.
    #[must_use]
    pub fn markup(&self) -> Html {
        html! {
            @if !self.picture.is_empty() || !self.options.is_empty() {
                div.looks {
                    @if !self.picture.is_empty() { img src=(self.picture) alt=""; }
                    @for (name, value) in &self.options { p { small { (name) } " " b { (value) } } }
                }
            }
        }
    }
}

/// Goods on a page: their SKU, and the name and the appearance that the master may replace.
pub(super) type Shown<'a> = (&'a str, &'a mut String, &'a mut Appearance);

/// The goods of a job.
pub(super) fn shown(job: &mut Job) -> Vec<Shown<'_>> {
    job.lines.iter_mut().map(|line| (line.item.as_str(), &mut line.name, &mut line.appearance)).collect()
}

impl Floor {
    /// The item master of a site.
    #[must_use]
    pub fn items(&self, person: &Person) -> SiteItems {
        self.hosted(&person.node).map(|hosted| hosted.items.clone()).unwrap_or_default()
    }

    /// Describes goods by the master, and returns its entries. Goods that it lacks keep the coordinator's description.
    pub(super) async fn describe(&self, person: &Person, goods: Vec<Shown<'_>>) -> BTreeMap<String, SiteItem> {
        let skus = goods.iter().map(|(sku, ..)| (*sku).to_owned()).collect();
        let found = self.items(person).find(skus).await;
        for (sku, name, appearance) in goods {
            let Some(item) = found.get(sku) else { continue };
            if !item.name.is_empty() {
                *name = full_name(item);
            }
            appearance.sku = item.given_skus.last().cloned().unwrap_or_default();
            appearance.options = item.options.iter().map(|one| (one.name.clone(), one.value.clone())).collect();
            if !item.picture.is_empty() {
                appearance.picture = format!("/picture/{}", item.picture);
            }
        }
        found
    }
}

/// Serves a picture by its hash.
pub async fn picture(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let hash = uri.path().rsplit('/').next().unwrap_or_default().to_owned();
    let content = floor.items(&person).picture(hash).await.unwrap_or_default();
    match media_type(&content) {
        Some(kind) => ([("content-type", kind), ("cache-control", FOR_GOOD)], content).into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

/// Each part of a bundle with its units: `2 × Tea, 500 g`.
pub(super) fn part_names(view: &View<'_>, bundle: &SiteItem) -> Vec<String> {
    let name = |sku: &str| {
        let name = view.state.item(&ItemId::new(sku).ok()?)?.description.clone();
        (!name.is_empty()).then_some(name)
    };
    let parts = bundle.parts.iter();
    parts.map(|part| format!("{} × {}", part.units, name(&part.item).unwrap_or_else(|| part.item.clone()))).collect()
}

/// The page of a bundle: how many the units on hand make up, and its parts.
pub(super) async fn bundle_page(floor: &Floor, person: &Person, bundle: &SiteItem) -> Response {
    let of = bundle.clone();
    let look = move |view: &View<'_>| {
        let on_hand = |sku: &str| {
            let key = StockKey::of(ItemId::new(sku).ok()?);
            (!view.state.site().is_counted_blind(&key)).then(|| view.state.cell(&key).map_or(0, |cell| cell.on_hand))
        };
        let stock = of.parts.iter().map(|part| (part.item.clone(), on_hand(&part.item)));
        Ok((part_names(view, &of), stock.collect::<BTreeMap<_, _>>()))
    };
    let (names, stock) = match floor.look(person, "StockService/ListHoldings", look).await {
        Ok(found) => found,
        Err(reject) => return refused(floor, person, &reject),
    };
    let (mut name, mut appearance) = (full_name(bundle), Appearance::default());
    floor.describe(person, vec![(bundle.sku.as_str(), &mut name, &mut appearance)]).await;
    let on_hand = |sku: &str| stock.get(sku).copied().flatten();
    let mut rows = Vec::new();
    for (part, name) in bundle.parts.iter().zip(names) {
        rows.push((
            format!("/item?item={}", encoded(&part.item)),
            name,
            String::new(),
            on_hand(&part.item).map_or_else(|| "?".to_owned(), |units| units.to_string()),
        ));
    }
    let bundles = availability(&parts_of(bundle, &DayPrices::default(), true), |sku: &str| on_hand(sku).unwrap_or(0));
    let bundles = if stock.values().all(Option::is_some) { bundles.to_string() } else { "?".to_owned() };
    let main =
        html! { section.plate { h1 { (name) " " span.huge { (bundles) } } (appearance.markup()) } (links(&rows)) };
    let foot = html! { a.button href="/" { (person.texts.home) } };
    page(floor, person, Head { title: &name, ..Head::default() }, &main, &foot)
}
