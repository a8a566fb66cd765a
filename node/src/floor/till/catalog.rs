//! Goods that the till offers without a scan: search results and quick keys. Also every priced item, for the time without Wi-Fi.
//!
//! Must not know: baskets.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::extract::State;
use axum::http::Uri;
use axum::response::Response;
use serde_json::json;
use stockmesh_types::{ItemId, NodeId, Reason, Reject, StockKey};
use tokio::sync::Mutex;

use super::counter::APPROVES;
use super::{SELLS, reply};
use crate::copies::items::full_name;
use crate::floor::frame::bundle::{CodeEntry, complete, known, known_bundle};
use crate::floor::people::Person;
use crate::floor::steps::Form;
use crate::floor::{Floor, query};
use crate::writer::View;

/// Most search results, and most quick keys.
const MOST: usize = 24;
/// Number of quick keys that default ones fill up to.
const DEFAULT_KEYS: usize = 12;
/// Stock keys among which default quick keys are chosen.
const CANDIDATES: usize = 3_000;
/// Items on a page of the catalog. The node reads a page between two commands.
const PAGE: usize = 500;

/// The quick keys that managers have pinned: a file for each site, with one SKU a line.
pub(in crate::floor) struct PinnedKeys(Mutex<PathBuf>);

impl PinnedKeys {
    pub(in crate::floor) fn new(data_dir: &Path) -> Self {
        Self(Mutex::new(data_dir.to_owned()))
    }

    /// The pinned SKUs, after an edit.
    async fn update(&self, node: &NodeId, edit: impl FnOnce(&mut Vec<String>)) -> Result<Vec<String>, Reject> {
        let folder = self.0.lock().await;
        let (path, draft) = (folder.join(format!("{node}.quick-keys")), folder.join("quick-keys.new"));
        let before = tokio::fs::read_to_string(&path).await.unwrap_or_default();
        let mut skus: Vec<String> = before.lines().take(MOST).map(str::to_owned).collect();
        edit(&mut skus);
        if skus.len() > MOST {
            return Err(Reject::new(Reason::InvalidValue, format!("at most {MOST} quick keys: unpin one first")));
        }
        if !skus.iter().eq(before.lines().take(MOST)) {
            let failed = |error| Reject::new(Reason::InvalidValue, format!("the quick keys can't be stored: {error}"));
            tokio::fs::write(&draft, skus.join("\n")).await.map_err(failed)?;
            tokio::fs::rename(&draft, &path).await.map_err(failed)?;
        }
        Ok(skus)
    }
}

/// Describes the items and bundles among `skus` that the site has.
pub(super) async fn goods(floor: &Floor, person: &Person, skus: Vec<String>) -> Result<Vec<CodeEntry>, Reject> {
    let prices = floor.prices(&person.node).list(floor.today(&person.node).await?).await;
    let bundles = floor.items(person).bundles();
    let look = move |view: &View<'_>| {
        let one = |sku: &String| match ItemId::new(sku).ok().filter(|item| view.state.item(item).is_some()) {
            Some(item) => Some(known(view, &StockKey::of(item), &prices)),
            None => Some(known_bundle(view, &bundles, bundles.find(sku)?, &prices)),
        };
        Ok(skus.iter().filter_map(one).collect::<Vec<_>>())
    };
    let mut found = floor.look(person, SELLS, look).await?;
    complete(floor, person, found.iter_mut().collect()).await;
    Ok(found)
}

/// Goods whose name or SKU has every word of the query.
pub(super) async fn search(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let (text, bundles) = (query(&uri, "q").to_lowercase(), floor.items(&person).bundles());
    let given = floor.items(&person).given_skus().await;
    let look = move |view: &View<'_>| {
        let fits = |sku: &str, name: &str| {
            let known = format!("{sku} {} {name}", given.get(sku).map_or("", String::as_str)).to_lowercase();
            text.split_whitespace().take(8).all(|word| known.contains(word)).then(|| sku.to_owned())
        };
        let items = view.state.items().filter_map(|(sku, item)| fits(sku.as_str(), &item.description));
        Ok(items.chain(bundles.iter().filter_map(|one| fits(&one.sku, &full_name(one)))).take(MOST).collect())
    };
    let found = async { goods(&floor, &person, floor.look(&person, SELLS, look).await?).await };
    reply(&person, found.await.map(|goods| json!({ "goods": goods })))
}

/// A page of the goods that have a price, after a SKU. `next` is empty on the last one.
pub(super) async fn priced(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let found = async {
        let list = floor.prices(&person.node).list(floor.today(&person.node).await?).await;
        let later = list.untaxed().range((Bound::Excluded(query(&uri, "after")), Bound::Unbounded));
        let skus: Vec<String> = later.map(|(sku, _)| sku.clone()).take(PAGE).collect();
        let next = skus.get(PAGE - 1).cloned().unwrap_or_default();
        Ok(json!({ "goods": goods(&floor, &person, skus).await?, "next": next }))
    };
    reply(&person, found.await)
}

/// Pinned goods, then priced goods in stock. Goods without a barcode come first among these, because nobody can scan them.
pub(super) async fn quick_keys(floor: &Floor, person: &Person) -> Result<Vec<CodeEntry>, Reject> {
    let pinned = floor.pinned_keys.update(&person.node, |_| {}).await?;
    let prices = floor.prices(&person.node).list(floor.today(&person.node).await?).await;
    let mut skus = pinned.clone();
    let look = move |view: &View<'_>| {
        let stocked =
            view.state.cells().take(CANDIDATES).filter(|(_, cell)| cell.on_hand > 0).map(|(key, _)| &key.item);
        let mut items: Vec<_> = stocked.filter(|item| prices.untaxed().contains_key(item.as_str())).collect();
        let attributes = |item: &ItemId| view.state.item(item)?.attributes.as_ref();
        // Products take turns, or the sizes of one would fill all keys.
        let mut variants: BTreeMap<String, usize> = BTreeMap::new();
        items.sort_by_cached_key(|item| {
            let product = view.state.item(item).and_then(|one| one.description.split(',').next());
            let turn = variants.entry(product.unwrap_or_default().to_owned()).or_default();
            *turn += 1;
            (attributes(item).is_some_and(|one| !one.scan_codes.is_empty()), *turn)
        });
        for item in items {
            if skus.len() < MOST && !skus.iter().any(|sku| sku == item.as_str()) {
                skus.push(item.to_string());
            }
        }
        Ok(skus)
    };
    let mut keys = goods(floor, person, floor.look(person, SELLS, look).await?).await?;
    keys.retain_mut(|key| {
        key.pinned = pinned.contains(&key.item);
        key.pinned || !key.ended
    });
    keys.truncate(pinned.len().max(DEFAULT_KEYS));
    Ok(keys)
}

/// Pins or unpins a quick key for all tills of the site.
pub(super) async fn pin(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let keys = async {
        floor.judged(&person, APPROVES)?;
        let added = goods(&floor, &person, vec![form.get("pin").to_owned()]).await?.pop().map(|goods| goods.item);
        if added.is_none() && form.get("unpin").is_empty() {
            return Err(Reject::new(Reason::UnknownItem, "the site has no such item").field("pin"));
        }
        let edit = |skus: &mut Vec<String>| {
            skus.retain(|sku| sku != form.get("unpin") && Some(sku) != added.as_ref());
            skus.extend(added);
        };
        floor.pinned_keys.update(&person.node, edit).await?;
        quick_keys(&floor, &person).await
    };
    reply(&person, keys.await.map(|goods| json!({ "goods": goods })))
}
