//! Reads orders into the book.

use desk_orders::orders::shop_sync::tables::Changed;
use kit::http::json;
use kit::web::request::encoded;
use serde::Deserialize;
use stockmesh_service::clock::now_ms;
use stockmesh_service::moment;

use super::super::{NEWEST, ShopError};
use super::book::{OPEN_MS, Search};
use super::client::path;
use super::limiter::Operation;
use super::objects::{Order, OrderPage};
use super::order::OPEN;
use super::{Amazon, lock};

const ORDERS: &str = "/orders/2026-01-01/orders";
const PARTS: (&str, &str) = ("includedData", "RECIPIENT,PROCEEDS,CANCELLATION,FULFILLMENT,PACKAGES,TAX");
const OWN: (&str, &str) = ("fulfilledBy", "MERCHANT");
/// Requests of the rate limit that pass between two searches. The spare third is for further pages and for sweeps.
const PAUSE_REQUESTS: f64 = 4.0 / 3.0;

#[derive(Deserialize)]
struct GetOrderResponse {
    order: Order,
}

fn time(ms: i64) -> String {
    moment::text(ms.max(0) / 1_000 * 1_000)
}

/// Orders for the connection's check, the most telling first: an unshipped order must have its address.
fn latest<'a>(orders: impl Iterator<Item = &'a Order>) -> Vec<Changed> {
    let mut orders =
        Vec::from_iter(orders.filter(|order| {
            !order.is_fba() && matches!(order.status(), "UNSHIPPED" | "PARTIALLY_SHIPPED" | "SHIPPED")
        }));
    orders.sort_by_key(|order| (!order.is_open(), -order.created_time.0));
    let listed = |order: &Order| Changed {
        id: order.order_id.clone(),
        mark: order.mark(),
        changed_ms: order.created_time.0,
        reservation_id: String::new(),
    };
    orders.into_iter().take(NEWEST).map(listed).collect()
}

impl Amazon {
    async fn search_orders(&self, filters: &[(&str, &str)]) -> Result<OrderPage, ShopError> {
        let query = [filters, &[PARTS]].concat();
        self.client.get(Operation::SearchOrders, &path(ORDERS, &query)).await
    }

    /// Reads the next page of a search, and empties `running` after the last.
    async fn read_page(&self, running: &mut Option<Search>) -> Result<(), ShopError> {
        let Some(mut search) = running.clone() else { return Ok(()) };
        let (from, statuses) = (time(search.from_ms), OPEN.join(","));
        let mut filters = vec![("lastUpdatedAfter", from.as_str())];
        filters.extend((search.is_sweep || self.settings.warehouse_site.is_empty()).then_some(OWN));
        filters.extend(search.is_sweep.then_some(("fulfillmentStatuses", statuses.as_str())));
        filters.extend((!search.token.is_empty()).then_some(("paginationToken", search.token.as_str())));
        let answer = self.search_orders(&filters).await;
        if matches!(answer, Err(ShopError::Refused(_))) {
            // Its token may have expired.
            *running = None;
        }
        let (page, mut book, now) = (answer?, self.book(), now_ms());
        for listed in page.orders {
            let [id, mark] =
                ["orderId", "lastUpdatedTime"].map(|field| listed[field].as_str().unwrap_or_default().to_owned());
            match json::from_value(listed) {
                Ok(order) => _ = book.put(order, false, now),
                Err(_) if id.is_empty() => {}
                Err(_) => book.note_unreadable(&id, mark),
            }
        }
        if page.last_updated_before.0 > 0 {
            search.until_ms = search.until_ms.min(page.last_updated_before.0);
        }
        let ends_gap = book.hear(&search, now);
        search.token = page.pagination.next_token;
        if search.token.is_empty() {
            book.finish(&search, now);
        }
        drop(book);
        if ends_gap {
            lock(&self.session.levels).clear();
        }
        *running = Some(search).filter(|search| !search.token.is_empty());
        Ok(())
    }

    /// Reads a page if one is due. Returns the changes that the book has, and whether more pages follow.
    pub(super) async fn changes(&self, since_ms: i64) -> Result<(Vec<Changed>, bool), ShopError> {
        let mut running = self.session.search.lock().await;
        if running.is_none() {
            let pause_ms = self.session.limits.time_for(Operation::SearchOrders, PAUSE_REQUESTS).as_millis() as i64;
            *running = self.book().due(since_ms, now_ms(), pause_ms, self.delay_ms);
        }
        self.read_page(&mut running).await?;
        Ok((self.book().take_changes(), running.is_some()))
    }

    /// Fills the book with the open orders, unless a sweep has begun after `since_ms`.
    pub(super) async fn sweep_since(&self, since_ms: i64) -> Result<(), ShopError> {
        let is_swept = || self.book().swept_ms > since_ms;
        if is_swept() {
            return Ok(());
        }
        let mut running = self.session.search.lock().await;
        while !is_swept() {
            running.get_or_insert_with(|| Search::sweep(now_ms()));
            self.read_page(&mut running).await?;
        }
        Ok(())
    }

    /// An account that is followed costs no search. Each order is then read by its id, which shows whether the app may still see addresses.
    pub(super) async fn latest_orders(&self) -> Result<Vec<Changed>, ShopError> {
        let outdated_ms = Some(self.book()).filter(|book| !book.is_current(now_ms())).map(|book| book.swept_ms);
        self.sweep_since(outdated_ms.unwrap_or(0)).await?;
        let mut found = latest(self.book().orders());
        if found.is_empty() && !self.book().is_followed(now_ms()) {
            let page = self.search_orders(&[("createdAfter", &time(now_ms() - OPEN_MS)), OWN]).await?;
            let orders: Vec<Order> = page.orders.into_iter().filter_map(|order| json::from_value(order).ok()).collect();
            found = latest(orders.iter());
        }
        found.iter().for_each(|one| self.book().doubt(&one.id));
        Ok(found)
    }

    pub(super) async fn read_order(&self, id: &str) -> Result<Option<Order>, ShopError> {
        let known = self.book().get(id).cloned();
        if known.is_some() {
            return Ok(known);
        }
        let path = path(&format!("{ORDERS}/{}", encoded(id)), &[PARTS]);
        let found: Option<GetOrderResponse> = self.client.find(Operation::GetOrder, &path).await?;
        Ok(found.map(|found| self.book().put(found.order, true, now_ms()).clone()))
    }
}
