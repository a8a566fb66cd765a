//! The item master for sites. Each node fetches the SKUs that changed after its position: a number, and the mark of the start that gave it out.

use desk_catalog::items;
use kit::grpc::{Context, Reply, refused, reply};
use kit::store::{Connection, StoreError, columns, params};
use prost::Message;
use stockmesh_desk_core::items::{Product, Status, Variant};
use stockmesh_proto::desk::v1::site_item_service_server::SiteItemService;
use stockmesh_proto::desk::v1::{
    FetchItemPictureRequest, FetchItemPictureResponse, FetchItemsRequest, FetchItemsResponse, SiteItem, SiteItemOption,
    SiteItemPart,
};
use stockmesh_service::Caller;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{NodeId, PrincipalKind, Reason, Reject};
use tonic::Request;

use super::listing::{options, picture_of};

const PAGE_ITEMS: usize = 1_000;
/// Size from which a page takes no more items, well below the contract's 1 MiB.
const PAGE_BYTES: usize = 768 << 10;

fn last_number(connection: &Connection) -> Result<u64, StoreError> {
    connection.one("SELECT coalesce(max(number), 0) FROM channel_item", params![])
}

pub fn begin_epoch(connection: &Connection, mark: &str) -> Result<(), StoreError> {
    let first_number = last_number(connection)? + 1;
    connection.upsert("channel_epoch", &["first_number"], columns! { first_number, mark })
}

fn position_of(connection: &Connection, number: u64) -> Result<String, StoreError> {
    let sql = "SELECT mark FROM channel_epoch WHERE first_number <= ?1 ORDER BY first_number DESC LIMIT 1";
    Ok(format!("{number}-{}", connection.optional::<String, _>(sql, params![number])?.unwrap_or_default()))
}

/// The number of a position; `None`: it is not of this file's history.
fn number_of(connection: &Connection, position: &str) -> Result<Option<u64>, StoreError> {
    let Some(number) = position.split_once('-').and_then(|(number, _)| number.parse::<u64>().ok()) else {
        return Ok(None);
    };
    Ok((number <= last_number(connection)? && position_of(connection, number)? == position).then_some(number))
}

fn site_item(connection: &Connection, product: &Product, variant: &Variant) -> Result<SiteItem, StoreError> {
    let picture = picture_of(product, variant).map(|picture_id| items::thumbnail_hash(connection, picture_id));
    let part = |(item, units): (&str, i64)| SiteItemPart { item: item.to_owned(), units };
    let barcodes = if variant.is_bundle() { variant.values.get("barcodes") } else { "" };
    Ok(SiteItem {
        sku: variant.item.clone(),
        name: product.name().to_owned(),
        options: options(product, variant).into_iter().map(|(name, value)| SiteItemOption { name, value }).collect(),
        picture: picture.transpose()?.flatten().unwrap_or_default(),
        parts: variant.values.quantities("parts").into_iter().map(part).collect(),
        barcodes: barcodes.lines().map(str::to_owned).collect(),
        ended: variant.status() == Status::Ended,
        given_skus: items::catalog::given_skus(connection, &variant.item)?,
    })
}

/// Stores a published product as sites get it, and returns the SKUs that are gone.
pub fn put(connection: &Connection, product: &Product) -> Result<Vec<String>, StoreError> {
    let (mut number, mut removed) = (last_number(connection)?, Vec::new());
    for variant in &product.variants {
        number += 1;
        let body = site_item(connection, product, variant)?.encode_to_vec();
        let sql = "INSERT INTO channel_item (item, product_id, number, is_removed, body) VALUES (?1, ?2, ?3, 0, ?4) \
                   ON CONFLICT (item) DO UPDATE SET product_id = ?2, number = ?3, is_removed = 0, body = ?4 \
                   WHERE channel_item.body <> ?4 OR channel_item.product_id <> ?2 OR channel_item.is_removed = 1";
        connection.execute(sql, params![variant.item, product.id, number, body])?;
    }
    let sql = "SELECT item FROM channel_item WHERE product_id = ?1 AND is_removed = 0";
    for item in connection.all::<String, _>(sql, params![product.id])? {
        // An SKU that has moved to another product comes again with that one.
        if product.variant(&item).is_none() && items::variant(connection, &item)?.is_none_or(|one| !one.is_published())
        {
            number += 1;
            connection.update("channel_item", &["item"], columns! { item, number, is_removed: true })?;
            removed.push(item);
        }
    }
    Ok(removed)
}

/// The page after a position.
pub fn changed(connection: &Connection, position: &str) -> Result<FetchItemsResponse, StoreError> {
    let from = number_of(connection, position)?;
    let mut page = FetchItemsResponse { start_over: from.is_none(), ..FetchItemsResponse::default() };
    let (mut last, mut bytes) = (from.unwrap_or(0), 0);
    let sql = "SELECT item, number, is_removed, body FROM channel_item WHERE number > ?1 ORDER BY number LIMIT ?2";
    connection.each_while(sql, params![from.unwrap_or(0), PAGE_ITEMS], &mut |row| {
        let item: SiteItem = row.message("body")?;
        bytes += item.encoded_len();
        last = row.get("number")?;
        if row.get("is_removed")? {
            page.removed.push(item.sku)
        } else {
            page.items.push(item)
        }
        Ok(bytes < PAGE_BYTES)
    })?;
    page.more = last < last_number(connection)?;
    page.position = position_of(connection, last)?;
    Ok(page)
}

pub struct SiteItems(pub Context);

impl SiteItems {
    fn check<T>(&self, request: &Request<T>, node: &str) -> Result<(), Reject> {
        let caller = Caller::of(request, &self.0.security)?;
        NodeId::new(node).map_err(|reject| reject.field("node"))?;
        if caller.is(PrincipalKind::Node, node) {
            return Ok(());
        }
        let message = format!("{} is not node {node}: each node gets what is its own", caller.principal());
        Err(Reject::new(Reason::NotAllowed, message).field("node"))
    }
}

impl SiteItemService for SiteItems {
    async fn fetch_items(&self, request: Request<FetchItemsRequest>) -> Reply<FetchItemsResponse> {
        self.check(&request, &request.get_ref().node).map_err(refused)?;
        let FetchItemsRequest { node, position, pictures_missing } = request.into_inner();
        let site = node.clone();
        let read = self.0.read(move |connection, _| {
            let number = number_of(connection, &position)?.unwrap_or(0);
            let sql = "SELECT 1 FROM channel_site WHERE node = ?1 AND number = ?2 AND pictures_missing = ?3";
            let is_recorded = connection.exists(sql, params![site, number, pictures_missing])?;
            Ok((changed(connection, &position)?, number, is_recorded))
        });
        let (page, number, is_recorded) = read.await?;
        if !is_recorded {
            let write = self.0.write(move |connection, _| {
                Ok(connection.upsert(
                    "channel_site",
                    &["node"],
                    columns! { node, number, pictures_missing, time_ms: now_ms() },
                )?)
            });
            write.await?;
        }
        reply(page)
    }

    async fn fetch_item_picture(&self, request: Request<FetchItemPictureRequest>) -> Reply<FetchItemPictureResponse> {
        self.check(&request, &request.get_ref().node).map_err(refused)?;
        let hash = request.into_inner().picture;
        let content = self.0.read(move |connection, _| Ok(items::thumbnail_by_hash(connection, &hash)?)).await?;
        reply(FetchItemPictureResponse { content: content.unwrap_or_default() })
    }
}
