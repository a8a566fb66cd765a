//! gRPC methods for exchanges.

use kit::grpc::{Context, Reply, refused, reply};
use stockmesh_proto::desk::v1::exchange_service_server::ExchangeService;
use stockmesh_proto::desk::v1::{
    ExchangeGoodsRequest, ExchangeGoodsResponse, ListExchangesRequest, ListExchangesResponse, PreviewExchangeResponse,
};
use stockmesh_types::OrderId;
use tonic::Request;

use super::steps;
use super::tables::of_order;
use crate::returns::reviews::refuse_if_waiting;

pub struct Handlers(pub Context);

impl ExchangeService for Handlers {
    async fn preview_exchange(&self, request: Request<ExchangeGoodsRequest>) -> Reply<PreviewExchangeResponse> {
        let client = self.0.client(&request)?;
        let exchange = steps::preview(&client, request.get_ref()).await.map_err(refused)?;
        reply(PreviewExchangeResponse { exchange: Some(exchange) })
    }

    async fn exchange_goods(&self, request: Request<ExchangeGoodsRequest>) -> Reply<ExchangeGoodsResponse> {
        let client = self.0.client(&request)?;
        Box::pin(steps::hold_back(&client, request.get_ref())).await.and_then(refuse_if_waiting).map_err(refused)?;
        let exchange = steps::exchange(&client, request.get_ref()).await.map_err(refused)?;
        reply(ExchangeGoodsResponse { exchange: Some(exchange) })
    }

    async fn list_exchanges(&self, request: Request<ListExchangesRequest>) -> Reply<ListExchangesResponse> {
        let order = OrderId::new(&request.get_ref().order_id).map_err(|reject| refused(reject.field("order_id")))?;
        let exchanges = self.0.read(move |connection, _| Ok(of_order(connection, order.as_str())?)).await?;
        reply(ListExchangesResponse { exchanges })
    }
}
