//! gRPC methods for shops, used by programs and people.

use desk_orders::orders::shop_sync::tables::{self, ShopOrderRow};
use kit::Desk;
use kit::grpc::{Context, Reply, paging, refused, reply};
use kit::store::{Connection, Stop, StoreError, audit};
use stockmesh_proto::desk::v1::shop_service_server::ShopService;
use stockmesh_proto::desk::v1::{
    CloseShopProblemRequest, CloseShopProblemResponse, ListShopOrdersRequest, ListShopOrdersResponse, ListShopsRequest,
    ListShopsResponse, RetryShopOrderRequest, RetryShopOrderResponse, Shop, ShopOrder,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::page::encode_token;
use stockmesh_types::{Principal, Reason, Reject};
use tonic::{Request, Status};

use super::port::Settings;

/// Kind of the list's page tokens.
const ORDERS: &str = "shop-orders";

pub struct Handlers(pub Context);

fn view(connection: &Connection, order: &ShopOrderRow) -> Result<ShopOrder, StoreError> {
    let check = tables::checks(&order.shop).first(connection, &order.id)?;
    Ok(ShopOrder {
        shop: order.shop.clone(),
        id: order.id.clone(),
        order_id: order.order_id.clone(),
        state: order.state.word().to_owned(),
        trouble: order.trouble.clone(),
        failed_time_ms: order.failed_ms,
        next_time_ms: check.and_then(|job| job.due_ms).unwrap_or(0),
    })
}

fn find(connection: &Connection, shop: &str, id: &str) -> Result<ShopOrderRow, Stop> {
    let unknown = || {
        let message = format!("shop {shop:?} has no order {id:?} that the desk knows");
        Reject::new(Reason::UnknownOrder, message).field("order_id")
    };
    Ok(tables::find(connection, shop, id)?.ok_or_else(unknown)?)
}

fn shop(connection: &Connection, name: String, settings: &Settings, now_ms: i64) -> Result<Shop, Stop> {
    let standing = tables::standing(connection, &name)?;
    let [orders, waiting, problems] = tables::counts(connection, &name, now_ms)?;
    let (trouble, heard_time_ms) = standing.map(|of| (of.trouble, of.heard_ms)).unwrap_or_default();
    let channel = settings.channel(&name).to_owned();
    Ok(Shop { name, channel, trouble, heard_time_ms, orders, waiting, problems })
}

/// All shops, by name.
pub fn list(connection: &Connection, desk: &Desk) -> Result<Vec<Shop>, Stop> {
    super::all(connection, &desk.config)?
        .into_iter()
        .map(|(name, settings)| shop(connection, name, &settings, now_ms()))
        .collect()
}

impl Handlers {
    /// Changes an order, notes the action, and gives the order.
    async fn change(
        &self,
        by: Principal,
        action: &'static str,
        (name, id): (String, String),
        change: impl FnOnce(&Connection, &mut ShopOrderRow) -> Result<(), StoreError> + Send + 'static,
    ) -> Result<ShopOrder, Status> {
        let work = self.0.write(move |connection, _| {
            let mut order = find(connection, &name, &id)?;
            change(connection, &mut order)?;
            tables::update(connection, &order)?;
            audit::record(connection, &by, action, &format!("{name} {id}"))?;
            Ok(view(connection, &order)?)
        });
        work.await
    }
}

impl ShopService for Handlers {
    async fn list_shops(&self, _: Request<ListShopsRequest>) -> Reply<ListShopsResponse> {
        reply(ListShopsResponse { shops: self.0.read(list).await? })
    }

    async fn list_shop_orders(&self, request: Request<ListShopOrdersRequest>) -> Reply<ListShopOrdersResponse> {
        let ListShopOrdersRequest { shop, problems, page_size: size, page_token } = request.into_inner();
        let (size, after) = paging::<String>(ORDERS, size, &page_token)?;
        let after = after.unwrap_or_default();
        let name = shop.clone();
        let read = self.0.read(move |connection, _| {
            let rows = tables::list(connection, &shop, &after, problems, size)?;
            Ok(rows.iter().map(|order| view(connection, order)).collect::<Result<Vec<_>, _>>()?)
        });
        let found = read.await?;
        let shops = self.0.read(|connection, desk| Ok(super::all(connection, &desk.config)?)).await?;
        // One that left the settings still has its orders.
        if found.is_empty() && !name.is_empty() && !shops.contains_key(&name) {
            let message = format!("the settings name no shop {name:?}");
            return Err(refused(Reject::new(Reason::InvalidValue, message).field("shop")));
        }
        let next = found.last().filter(|_| found.len() == size).map(|last| encode_token(ORDERS, &last.id));
        reply(ListShopOrdersResponse { orders: found, next_page_token: next.unwrap_or_default() })
    }

    async fn retry_shop_order(&self, request: Request<RetryShopOrderRequest>) -> Reply<RetryShopOrderResponse> {
        let by = self.0.by(&request)?;
        let RetryShopOrderRequest { shop, order_id } = request.into_inner();
        let retry = |connection: &Connection, order: &mut ShopOrderRow| {
            tables::checks(&order.shop).enqueue(connection, &order.id, &())
        };
        let order = self.change(by, "shop_order.retried", (shop, order_id), retry).await?;
        reply(RetryShopOrderResponse { order: Some(order) })
    }

    async fn close_shop_problem(&self, request: Request<CloseShopProblemRequest>) -> Reply<CloseShopProblemResponse> {
        let by = self.0.by(&request)?;
        let CloseShopProblemRequest { shop, order_id } = request.into_inner();
        // It opens again when something else goes wrong.
        let close = |connection: &Connection, order: &mut ShopOrderRow| {
            if order.trouble.is_empty() {
                return Ok(());
            }
            order.closed = true;
            tables::checks(&order.shop).cancel(connection, &order.id)
        };
        let order = self.change(by, "shop_order.problem_closed", (shop, order_id), close).await?;
        reply(CloseShopProblemResponse { order: Some(order) })
    }
}
