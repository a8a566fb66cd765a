//! The state of each channel, for the pages and for JSON.

use std::cmp::Reverse;
use std::sync::Arc;

use desk_base::webhooks::{self, PRICE_CHANGED, PRODUCT_CHANGED};
use desk_catalog::prices;
use kit::Desk;
use kit::store::{Connection, Row, Stop, StoreError, params};
use stockmesh_office_proto::v1::{ChannelKind, ChannelProblem, ChannelStatus};
use stockmesh_pricing::Market;
use stockmesh_types::{Currency, Reject};

use super::listing::Lister;
use super::{feed, shops};

/// The products of shops with their names.
pub const PRODUCTS: &str = "(SELECT shop, product_id, state, problem, time_ms, name FROM channel_product \
                            JOIN item_product USING (product_id)) AS sent";

pub fn read_problem(row: &Row<'_>) -> Result<ChannelProblem, StoreError> {
    Ok(ChannelProblem {
        shop: row.get("shop")?,
        product_id: row.get("product_id")?,
        name: row.get("name")?,
        refused: row.get::<String>("state")? == "refused",
        problem: row.get("problem")?,
        time_ms: row.get("time_ms")?,
    })
}

fn blank(kind: ChannelKind, id: &str) -> ChannelStatus {
    ChannelStatus { kind: kind.into(), id: id.to_owned(), ..ChannelStatus::default() }
}

pub fn of_shop(connection: &Connection, shop: &str, product_id: &str) -> Result<ChannelStatus, StoreError> {
    let mut status = blank(ChannelKind::Shop, shop);
    if let Some(row) = shops::get(connection, shop)? {
        (status.sending_all, status.problem, status.time_ms) = (row.sweep_after.is_some(), row.trouble, row.sent_ms);
    }
    let count = |state: &str| -> Result<u64, StoreError> {
        if product_id.is_empty() {
            return connection
                .one("SELECT count(*) FROM channel_product WHERE state = ?1 AND shop = ?2", params![state, shop]);
        }
        let sql = "SELECT count(*) FROM channel_product WHERE state = ?1 AND shop = ?2 AND product_id = ?3";
        connection.one(sql, params![state, shop, product_id])
    };
    (status.current, status.pending) = (count("current")?, count("pending")?);
    (status.unpriced, status.refused) = (count("unpriced")?, count("refused")?);
    let sql = "SELECT problem FROM channel_product WHERE shop = ?1 AND product_id = ?2 AND problem <> ''";
    if let Some(problem) = connection.optional::<String, _>(sql, params![shop, product_id])? {
        status.problem = problem;
    }
    Ok(status)
}

fn of_feed(connection: &Connection, desk: &Desk, feed: &feed::Feed, product_id: &str) -> Result<ChannelStatus, Stop> {
    let mut status = blank(ChannelKind::ProductFeed, &format!("{} {}", feed.channel, feed.currency));
    (status.current, status.time_ms) = (feed.items, feed.fetched_ms);
    if !product_id.is_empty() {
        let market =
            Market { channel: &feed.channel, currency: Currency::entered(&feed.currency)?, day: prices::today(desk) };
        let variants = Lister::new(connection, market, None)?.listing(product_id)?.variants;
        status.current = variants.iter().filter(|one| one.price.is_some()).count() as u64;
        status.unpriced = variants.iter().filter(|one| one.price.is_none() && !one.is_ended).count() as u64;
    }
    Ok(status)
}

/// The SKUs whose last change lies after one number, up to another.
fn skus_between(connection: &Connection, after: u64, last: u64, product_id: &str) -> Result<u64, StoreError> {
    if product_id.is_empty() {
        let sql = "SELECT count(*) FROM channel_item WHERE number > ?1 AND number <= ?2 AND is_removed = 0";
        return connection.one(sql, params![after, last]);
    }
    let sql = "SELECT count(*) FROM channel_item INDEXED BY channel_item_by_product \
               WHERE product_id = ?3 AND number > ?1 AND number <= ?2 AND is_removed = 0";
    connection.one(sql, params![after, last, product_id])
}

fn of_sites(connection: &Connection, desk: &Desk, product_id: &str) -> Result<Vec<ChannelStatus>, StoreError> {
    let mut sites = Vec::new();
    for (place, site) in desk.sites.all().into_iter().filter(|site| !site.is_retired).enumerate() {
        let sql = "SELECT * FROM channel_site WHERE node = ?1";
        let read = |row: &Row<'_>| Ok((row.get("number")?, row.get("pictures_missing")?, row.get("time_ms")?));
        let (number, pictures_missing, time_ms): (u64, u32, i64) =
            connection.optional_with(sql, params![site.id], read)?.unwrap_or_default();
        sites.push((place, number, ChannelStatus { pictures_missing, time_ms, ..blank(ChannelKind::Site, &site.id) }));
    }
    // From the foremost site backwards, each SKU is counted once for all sites.
    sites.sort_by_key(|(_, number, _)| Reverse(*number));
    let (mut last, mut pending) = (u64::MAX, 0);
    for (_, number, status) in &mut sites {
        pending += skus_between(connection, *number, last, product_id)?;
        (last, status.pending) = (*number, pending);
    }
    let total = pending + skus_between(connection, 0, last, product_id)?;
    sites.sort_by_key(|(place, _, _)| *place);
    Ok(sites.into_iter().map(|(_, _, status)| ChannelStatus { current: total - status.pending, ..status }).collect())
}

/// All channels, for one product or for all (empty). `with_secrets`: feeds have their addresses.
pub async fn list(desk: &Arc<Desk>, product_id: &str, with_secrets: bool) -> Result<Vec<ChannelStatus>, Reject> {
    let (shared, product_id) = (Arc::clone(desk), product_id.to_owned());
    let read = move |connection: &Connection| {
        let (desk, mut channels) = (&*shared, Vec::new());
        for (name, shop) in &crate::shops::all(connection, &desk.config)? {
            channels.push(ChannelStatus { off: shop.catalog.is_none(), ..of_shop(connection, name, &product_id)? });
        }
        for feed in feed::all(connection)? {
            let url = if with_secrets { feed.url(desk) } else { String::new() };
            channels.push(ChannelStatus { url, ..of_feed(connection, desk, &feed, &product_id)? });
        }
        let hooks = if product_id.is_empty() { webhooks::list(connection)? } else { Vec::new() };
        for hook in hooks {
            if hook.types.iter().any(|name| name == PRODUCT_CHANGED || name == PRICE_CHANGED) {
                let (pending, time_ms) = (hook.waiting.into(), hook.delivered_time_ms);
                let status = blank(ChannelKind::Webhook, &hook.webhook_id);
                channels.push(ChannelStatus { pending, time_ms, problem: hook.trouble, ..status });
            }
        }
        channels.extend(of_sites(connection, desk, &product_id)?);
        Ok(channels)
    };
    desk.readers.read(read).await
}
