//! Follows the item master, the price list and the calendar, and passes each change on to all channels in one transaction.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use desk_base::webhooks::{PRICE_CHANGED, PRODUCT_CHANGED, tell_items};
use desk_catalog::prices::changed_items::{changed_after, turning_between};
use desk_catalog::{items, prices};
use kit::Desk;
use kit::jobs::{Cause, Pace, Task};
use kit::store::{Connection, StoreError, columns, from_row, params};
use stockmesh_desk_core::items::Product;
use stockmesh_proto::desk::v1::ItemData;
use stockmesh_service::clock::now_ms;

use super::listing::{picture_of, pictures};
use super::{shops, sites};

const INTERVAL: Duration = Duration::from_secs(1);
// Limits of one step, which keep its transaction and its snapshot short.
const PRODUCTS: usize = 100;
const ITEMS: usize = 500;
const THUMBNAILS: usize = 8;

#[derive(Clone, PartialEq, Eq)]
struct Cursor {
    product: u64,
    price: u64,
    day: i64,
    next_day: i64,
    after_item: String,
}

from_row! { Cursor { product, price, day, next_day, after_item } }

/// The changes of one step, and the cursor after them.
pub struct Changes {
    cursor: Cursor,
    products: Vec<Product>,
    thumbnails: BTreeMap<String, Option<Vec<u8>>>,
    repriced: BTreeSet<String>,
}

pub fn task(desk: &Arc<Desk>) -> Task {
    Task::periodic("changes for channels", INTERVAL, Arc::clone(desk), |desk| Box::pin(step(desk)))
}

async fn step(desk: &Desk) -> Result<Pace, Cause> {
    let today = prices::today(desk).days();
    let Some(changes) = desk.readers.read(move |connection| Ok(read(connection, today)?)).await? else {
        return Ok(Pace::Idle);
    };
    desk.writer.run(move |connection| Ok(apply(connection, &changes, now_ms())?)).await?;
    Ok(Pace::Now)
}

/// The next changes; `None`: there are none.
pub fn read(connection: &Connection, today: i64) -> Result<Option<Changes>, StoreError> {
    let before: Cursor = connection.one("SELECT * FROM channel_cursor", params![])?;
    let mut cursor = before.clone();
    let (mut products, mut thumbnails, mut variants) = (Vec::new(), BTreeMap::new(), 0);
    for (number, product) in items::changed_since(connection, cursor.product, PRODUCTS)? {
        for picture_id in product.variants.iter().filter_map(|variant| picture_of(&product, variant)) {
            if !thumbnails.contains_key(picture_id) && items::thumbnail_hash(connection, picture_id)?.is_none() {
                thumbnails.insert(picture_id.to_owned(), items::thumbnail(connection, picture_id)?);
            }
        }
        variants += product.variants.len();
        cursor.product = number;
        products.push(product);
        if variants >= ITEMS || thumbnails.len() >= THUMBNAILS {
            break;
        }
    }
    let mut repriced = BTreeSet::new();
    for (version, item) in changed_after(connection, cursor.price, ITEMS)? {
        cursor.price = version;
        repriced.insert(item);
    }
    if cursor.day == 0 {
        (cursor.day, cursor.next_day) = (today, today);
    } else if cursor.day == cursor.next_day {
        cursor.next_day = today;
    }
    if cursor.day != cursor.next_day {
        let turning = turning_between(connection, [cursor.day, cursor.next_day], &cursor.after_item, ITEMS)?;
        match turning.get(ITEMS - 1) {
            Some(last) => cursor.after_item.clone_from(last),
            None => (cursor.day, cursor.after_item) = (cursor.next_day, String::new()),
        }
        repriced.extend(turning);
    }
    Ok((cursor != before).then_some(Changes { cursor, products, thumbnails, repriced }))
}

pub fn apply(connection: &Connection, changes: &Changes, now_ms: i64) -> Result<(), StoreError> {
    for (picture_id, jpeg) in &changes.thumbnails {
        items::store_thumbnail(connection, picture_id, jpeg.as_deref())?;
    }
    let (mut product_ids, mut changed) = (BTreeSet::new(), Vec::new());
    for product in &changes.products {
        let removed = sites::put(connection, product)?;
        let skus = product.variants.iter().map(|variant| variant.item.clone()).chain(removed);
        changed.extend(skus.map(|item| ItemData { item, version: product.version }));
        connection.execute("DELETE FROM channel_picture WHERE product_id = ?1", params![product.id])?;
        for picture_id in pictures(product) {
            connection.insert("channel_picture", columns! { picture_id, product_id: product.id })?;
        }
        product_ids.insert(product.id.clone());
        // A bundle is on sale only while its parts are.
        let sql = "SELECT bundled.product_id FROM catalog_item AS own JOIN item_part ON part = own.item \
                   JOIN catalog_item AS bundled ON bundled.item = bundle WHERE own.product_id = ?1";
        product_ids.extend(connection.all::<String, _>(sql, params![product.id])?);
    }
    tell_items(connection, PRODUCT_CHANGED, changed, now_ms)?;
    let Cursor { product, price, day, next_day, after_item } = &changes.cursor;
    let mut repriced = Vec::new();
    for item in &changes.repriced {
        // The price of a draft is nobody's business yet.
        let sql = "SELECT product_id FROM channel_item WHERE item = ?1 AND is_removed = 0";
        if let Some(product_id) = connection.optional::<String, _>(sql, params![item])? {
            product_ids.insert(product_id);
            repriced.push(ItemData { item: item.clone(), version: *price });
        }
    }
    tell_items(connection, PRICE_CHANGED, repriced, now_ms)?;
    for shop in shops::all(connection)? {
        for product_id in &product_ids {
            shops::enqueue(connection, &shop.shop, product_id, now_ms)?;
        }
    }
    connection.update("channel_cursor", &["id"], columns! { id: 1, product, price, day, next_day, after_item })
}
