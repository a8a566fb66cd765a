//! Keeps a shop's matches current, makes the preview, and lists both. All work goes a page at a time, so catalogs may be large.

use std::sync::Arc;
use std::time::Duration;

use desk_catalog::items;
use kit::Desk;
use kit::jobs::{Cause, Job, Pace, Task};
use kit::store::{Connection, Row, Stop, StoreError, columns, params};
use kit::web::{Batch, Selection};
use stockmesh_office_proto::v1::{ShopifyProduct, ShopifyViewCount};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reject, invalid};

use super::actions::{self};
use super::maintenance::cause;
use crate::channels;
use crate::shops::matches::{self, Variant};
use crate::shops::port::Kind;
use crate::shops::port::setup::Setup;
use crate::shops::stored::Account;
use crate::shops::{ShopConnection, ShopSettings, stock, supervisor};

const PAGE: usize = 100;
const DUPLICATES: &str = "SELECT * FROM shop_variant WHERE shop = ?1 AND kind = 'duplicate'";
const NOT_BY_SKU: &str = "SELECT * FROM shop_variant WHERE shop = ?1 AND kind != 'sku'";

/// Each view with its rows, and their key.
const VIEWS: [(&str, &str, &[&str]); 4] = [
    (
        "changes",
        "(SELECT shop_change.*, name AS title, '' AS sku FROM shop_change \
         CROSS JOIN catalog_item ON catalog_item.item = shop_change.item WHERE shop = {shop}) AS one",
        &["item", "kind", "place"],
    ),
    ("matched", "(SELECT * FROM shop_variant WHERE shop = {shop} AND kind IN ('sku', 'barcode')) AS one", &["item"]),
    (
        "shop_only",
        "(SELECT * FROM shop_variant WHERE shop = {shop} AND kind IN ('unknown', 'duplicate', 'left_alone')) AS one",
        &["variant_id"],
    ),
    (
        "ours_only",
        "(SELECT item, name AS title, '' AS sku, 'missing' AS kind FROM catalog_item WHERE status != 'ended' \
         AND lifecycle NOT IN ('draft', 'ended') AND NOT EXISTS (SELECT 1 FROM shop_variant INDEXED BY shop_variant_match \
         WHERE kind IN ('sku', 'barcode') AND shop = {shop} AND shop_variant.item = catalog_item.item)) AS one",
        &["item"],
    ),
];

pub fn counts(connection: &Connection, shop: &str) -> Result<Vec<ShopifyViewCount>, StoreError> {
    let count =
        |rows: &str| connection.one(&format!("SELECT count(*) FROM {}", rows.replace("{shop}", "?1")), params![shop]);
    VIEWS
        .into_iter()
        .map(|(view, rows, _)| Ok(ShopifyViewCount { view: view.to_owned(), rows: count(rows)? }))
        .collect()
}

pub fn list(
    connection: &Connection,
    shop: &str,
    view: &str,
    selection: Selection,
) -> Result<Batch<ShopifyProduct>, Stop> {
    let unknown = || invalid("view", "the views are changes, matched, shop_only and ours_only");
    let (_, rows, key) = VIEWS.into_iter().find(|(name, ..)| *name == view).ok_or_else(unknown)?;
    selection.bind("shop", &shop).select(connection, rows, key, |row| {
        let change = |column| if view == "changes" { row.get(column) } else { Ok(String::new()) };
        let (item, title, sku, kind) = (row.get("item")?, row.get("title")?, row.get("sku")?, row.get("kind")?);
        let (location, before, after) = (change("location")?, change("old_value")?, change("new_value")?);
        let untracked = matches!(view, "matched" | "shop_only") && !row.get::<bool>("tracked")?;
        Ok([ShopifyProduct { item, title, sku, kind, location, before, after, untracked }])
    })
}

/// The shop's products that have a variant without an item, as a file for the import of spreadsheets. Before its first start it has all products,
/// because their stock is still the shop's own.
pub async fn export(desk: &Desk, name: &str) -> Result<Vec<u8>, Reject> {
    let name = name.to_owned();
    let read = move |connection: &Connection| {
        let account = actions::find(connection, &name)?;
        let sql = "SELECT DISTINCT product_id FROM shop_variant WHERE shop = ?1 AND (kind = 'unknown' OR ?2 = 0) ORDER BY product_id";
        let product_ids: Vec<String> = connection.all(sql, params![name, account.started_ms])?;
        Ok((account, product_ids))
    };
    let (account, product_ids) = desk.readers.read(read).await?;
    if product_ids.is_empty() {
        return Err(invalid("name", "the shop has no product to import"));
    }
    let csv = account.open(desk, &account.saved)?.0.export(&product_ids).await;
    Ok(csv.map_err(|error| invalid("name", cause(error).0))?.into_bytes())
}

/// Changes matches, and has the stock of the returned items set.
async fn write(
    desk: &Desk,
    shop: &str,
    change: impl FnOnce(&Connection, &str) -> Result<Vec<String>, StoreError> + Send + 'static,
) -> Result<bool, Cause> {
    let name = shop.to_owned();
    let items = desk.writer.run(move |connection| Ok(change(connection, &name)?)).await?;
    let has_changed = !items.is_empty();
    if let Some(running) = supervisor::get(desk, shop).await {
        running.link.touch(items);
    }
    Ok(has_changed)
}

/// Reads the variants of the whole shop or of one product, and forgets those that are gone.
pub async fn scan(desk: &Desk, client: &dyn Setup, shop: &str, product_id: Option<&str>) -> Result<(), Cause> {
    let (begun_ms, mut after, mut has_changed) = (now_ms(), None, false);
    loop {
        let (variants, next) = client.variant_page(product_id, after).await.map_err(cause)?;
        has_changed |=
            write(desk, shop, move |connection, shop| matches::put(connection, shop, variants, now_ms().max(begun_ms)))
                .await?;
        after = next;
        if after.is_none() {
            break;
        }
    }
    let product_id = product_id.map(str::to_owned);
    let prune = move |connection: &Connection, shop: &str| match product_id {
        None => connection
            .all("DELETE FROM shop_variant WHERE shop = ?1 AND seen_ms < ?2 RETURNING item", params![shop, begun_ms]),
        Some(id) => {
            let sql = "DELETE FROM shop_variant INDEXED BY shop_variant_by_product \
                       WHERE shop = ?1 AND product_id = ?2 AND seen_ms < ?3 RETURNING item";
            connection.all(sql, params![shop, id, begun_ms])
        }
    };
    // A duplicate may take the place of a variant that is gone or renamed.
    if write(desk, shop, prune).await? || has_changed { rematch(desk, shop, DUPLICATES).await } else { Ok(()) }
}

/// Matches the variants of a query again.
async fn rematch(desk: &Desk, shop: &str, sql: &'static str) -> Result<(), Cause> {
    let name = shop.to_owned();
    let read = move |connection: &Connection| {
        let read = |row: &Row<'_>| Ok((row.read::<Variant, _>()?, row.get::<String>("kind")?));
        let mut stale = Vec::new();
        for (variant, old) in connection.all_with(sql, params![name], read)? {
            let (item, kind) = matches::find(connection, &name, &variant)?;
            stale.extend((item != variant.item || kind != old).then_some(variant));
        }
        Ok(stale)
    };
    let stale = desk.readers.read(read).await?;
    for page in stale.chunks(PAGE) {
        let page = page.to_vec();
        write(desk, shop, move |connection, shop| matches::put(connection, shop, page, now_ms())).await?;
    }
    Ok(())
}

/// The task that matches a stored shop's leftovers when items change.
pub fn rematcher(desk: &Arc<Desk>, link: &Arc<ShopConnection>) -> Vec<Task> {
    async fn step((desk, shop, seen): &mut (Arc<Desk>, String, u64)) -> Result<Pace, Cause> {
        let last = desk.readers.read(|connection| Ok(items::last_changed(connection)?)).await?;
        if last != *seen {
            rematch(desk, shop, NOT_BY_SKU).await?;
            *seen = last;
        }
        Ok(Pace::Interval)
    }
    if desk.config.get::<ShopSettings>().contains_key(link.name()) {
        return Vec::new();
    }
    let (name, state) = (format!("matches of shop {}", link.name()), (Arc::clone(desk), link.name().to_owned(), 0));
    vec![Task::periodic(name, Duration::from_secs(5), state, |state| Box::pin(step(state)))]
}

/// Adds rows to the preview. Returns whether it is still wanted.
async fn add_changes(desk: &Desk, job: &Job, changes: Vec<ShopifyProduct>) -> Result<bool, Cause> {
    let job = job.clone();
    let write = move |connection: &Connection| {
        for (place, ShopifyProduct { item, kind, location, before, after, .. }) in changes.into_iter().enumerate() {
            let row = columns! { shop: job.key, item, place, kind, location, old_value: before, new_value: after };
            connection.upsert("shop_change", &["shop", "item", "kind", "place"], row)?;
        }
        Ok(job.is_current(connection)?)
    };
    Ok(desk.writer.run(write).await?)
}

/// Stores what the saved settings would change in the shop. `link` has those settings.
pub async fn preview(desk: &Arc<Desk>, job: &Job, account: &Account, link: &ShopConnection) -> Result<(), Cause> {
    let (Account { name, saved, .. }, shop) = (account, account.name.clone());
    desk.writer
        .run(move |connection| Ok(connection.execute("DELETE FROM shop_change WHERE shop = ?1", params![shop])?))
        .await?;
    if saved.locations.is_empty() || *saved == account.in_force {
        return Ok(());
    }
    rematch(desk, name, NOT_BY_SKU).await?;
    let shop = name.clone();
    let sql = "SELECT item FROM shop_variant WHERE shop = ?1 AND kind IN ('sku', 'barcode')";
    let matched: Vec<String> = desk.readers.read(move |connection| Ok(connection.all(sql, params![shop])?)).await?;
    for items in matched.chunks(PAGE) {
        let mut changes = Vec::new();
        for change in stock::preview(desk, link, items).await? {
            let location = saved.locations.iter().find(|one| change.location.as_ref().is_none_or(|id| one.id == *id));
            changes.push(ShopifyProduct {
                item: change.item,
                kind: if change.is_duplicate { "duplicate" } else { "stock" }.to_owned(),
                location: location.map(|one| one.name.clone()).unwrap_or_default(),
                before: change.before.map(|units| units.to_string()).unwrap_or_default(),
                after: change.after.to_string(),
                ..Default::default()
            });
        }
        if !add_changes(desk, job, changes).await? {
            return Ok(());
        }
    }
    let mut next = saved.send_products.then(String::new);
    while let Some(after) = next {
        let (found, last) = channels::preview(desk, link, &after).await?;
        let row = |channels::ProductChange { item, before, after }| {
            let kind = if before.is_some() { "price" } else { "new" }.to_owned();
            ShopifyProduct { item, kind, before: before.unwrap_or_default(), after, ..Default::default() }
        };
        // A marketplace gets no new offers.
        let is_sent = |change: &channels::ProductChange| change.before.is_some() || account.platform != Kind::Amazon;
        let changes = found.into_iter().filter(is_sent).map(row).collect();
        next = if add_changes(desk, job, changes).await? { last } else { None };
    }
    Ok(())
}
