//! The desk's copy of the coordinator's items, and the search for them.
//!
//! Other capabilities join the table `catalog_item`. It follows the coordinator within seconds, so an item may be missing: use `LEFT JOIN`.
//! The item master keeps its variants in the same rows. Its drafts and bundles have the status `local`, and only `variant_names` and `pick_among` return them.
//! Must not know: other capabilities.

mod skus;
mod sync;
mod tables;
#[cfg(test)]
mod tests;
mod typed;
mod variants;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::config::Config;
use kit::grpc::{Context, Reply, refused, reply};
use kit::jobs::Task;
use kit::web::request::{Visitor, address};
use kit::web::{Hit, MAX_HITS, Search};
use kit::{Capability, Desk, StartError, TypeMap};
use stockmesh_office_proto::v1::item_search_service_server::{ItemSearchService, ItemSearchServiceServer};
use stockmesh_office_proto::v1::{FindItemsRequest, FindItemsResponse, FoundItem};
use stockmesh_types::Reject;
use tonic::Request;
use tonic::service::RoutesBuilder;

pub use skus::{given_skus, item_of_sku, resolve_skus};
pub(crate) use skus::{refresh_skus, set_sku};
pub use sync::{fetch_new, pause};
#[cfg(test)]
pub(crate) use tables::put_page;
pub use tables::{Among, INDEX, index_local, names, phasing_out, put_published, record, tax_class, variant_names};
pub use typed::{item_field, typed_item};
pub use variants::{ProductLabel, ProductVariants, product_labels, variants_of};

const FIND: &str = "stockmesh.office.v1.ItemSearchService/FindItems";
const GROUP: &str = "Items";
/// Items that the method returns.
const MAX_FOUND: usize = 100;

pub struct Catalog;

impl Capability for Catalog {
    fn name(&self) -> &'static str {
        "catalog"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[tables::MIGRATION, tables::VARIANTS, skus::MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(sync::Follower::default());
        Ok(())
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(ItemSearchServiceServer::new(Handlers(desk.into())));
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new().route(typed::SUGGESTIONS, get(typed::suggestions)).with_state(Arc::clone(desk))
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        vec![sync::task(desk), skus::task(desk)]
    }

    fn search<'a>(&self, visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
        // Asks no other service: the search at the top must stay quick while the coordinator is down.
        let hits = Box::pin(hits(&visitor.desk, text, Among::Items));
        visitor.client().may(FIND).then(|| Search { group: GROUP, all: address("/items", &[("q", text)]), hits })
    }

    fn audit_name(
        &self,
        connection: &kit::store::Connection,
        _: &kit::web::service_client::ServiceClient,
        entry: &stockmesh_office_proto::v1::AuditEntry,
    ) -> Result<Option<String>, kit::store::StoreError> {
        if !["price.", "item.", "proposal."].iter().any(|kind| entry.action.starts_with(kind)) {
            return Ok(None);
        }
        let name = names(connection, [entry.subject.clone()])?.remove(&entry.subject);
        let sku = given_skus(connection, &entry.subject)?.pop().unwrap_or_else(|| entry.subject.clone());
        Ok(name.map(|name| format!("{name} ({sku})")))
    }

    fn audit_subjects(
        &self,
        connection: &kit::store::Connection,
        text: &str,
    ) -> Result<Vec<String>, kit::store::StoreError> {
        Ok(INDEX.find(connection, text, 50)?.into_iter().map(|(item, _)| item).collect())
    }
}

/// Like [`names`], and fetches new items first if one is missing. For texts that are written once, such as mails.
pub async fn fresh_names(desk: &Desk, items: BTreeSet<String>) -> Result<BTreeMap<String, String>, Reject> {
    let wanted = items.clone();
    let known = desk.readers.read(move |connection| Ok(names(connection, wanted)?)).await?;
    if known.len() == items.len() {
        return Ok(known);
    }
    sync::fetch_new(desk).await;
    desk.readers.read(move |connection| Ok(names(connection, items)?)).await
}

/// Hits for `Editor::picker`, by words of the name or SKU, or by barcode. An item that was created a moment ago is among them.
pub async fn pick(desk: &Desk, text: &str) -> Result<Vec<Hit>, Reject> {
    pick_among(desk, text, Among::Stocked).await
}

/// Like [`pick`], for a picker that offers more than items with stock.
pub async fn pick_among(desk: &Desk, text: &str, among: Among) -> Result<Vec<Hit>, Reject> {
    if text.is_empty() {
        return Ok(Vec::new());
    }
    sync::fetch_new(desk).await;
    hits(desk, text, among).await
}

async fn find(desk: &Desk, text: &str, among: Among, limit: usize) -> Result<Vec<FoundItem>, Reject> {
    let text = text.trim().to_owned();
    desk.readers.read(move |connection| Ok(tables::find(connection, &text, among, limit)?)).await
}

async fn hits(desk: &Desk, text: &str, among: Among) -> Result<Vec<Hit>, Reject> {
    let locale = desk.locale();
    let hit = |FoundItem { item, description, .. }| {
        let sku = locale.sku(&item);
        let (title, note) = if description.is_empty() { (sku, description) } else { (description, sku) };
        Hit { title, note, href: address("/items/item", &[("item", item.as_str())]), key: item }
    };
    Ok(find(desk, text, among, MAX_HITS + 1).await?.into_iter().map(hit).collect())
}

struct Handlers(Context);

impl ItemSearchService for Handlers {
    async fn find_items(&self, request: Request<FindItemsRequest>) -> Reply<FindItemsResponse> {
        let query = request.into_inner().query;
        sync::fetch_new(&self.0).await;
        reply(FindItemsResponse { items: find(&self.0, &query, Among::Items, MAX_FOUND).await.map_err(refused)? })
    }
}
