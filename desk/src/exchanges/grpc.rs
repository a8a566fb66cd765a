//! gRPC methods for exchanges.

use std::sync::Arc;

use kit::Desk;
use kit::store::Connection;
use kit::web::service_client::ServiceClient;
use stockmesh_proto::desk::v1::exchange_service_server::ExchangeService;
use stockmesh_proto::desk::v1::{
    ExchangeGoodsRequest, ExchangeGoodsResponse, ListExchangesRequest, ListExchangesResponse, PreviewExchangeResponse,
};
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::to_status;
use stockmesh_types::OrderId;
use tonic::{Request, Response, Status};

use super::steps;
use super::tables::of_order;

/// The service.
pub struct Handlers(pub Arc<Desk>);

impl Handlers {
    fn client<T>(&self, request: &Request<T>) -> Result<ServiceClient, Status> {
        let credentials = Credentials::of(request, &self.0.security).map_err(|reject| to_status(&reject))?;
        Ok(ServiceClient::of(&self.0, (*credentials).clone()))
    }
}

impl ExchangeService for Handlers {
    async fn preview_exchange(
        &self,
        request: Request<ExchangeGoodsRequest>,
    ) -> Result<Response<PreviewExchangeResponse>, Status> {
        let client = self.client(&request)?;
        let exchange = steps::preview(&client, request.get_ref()).await.map_err(|reject| to_status(&reject))?;
        Ok(Response::new(PreviewExchangeResponse { exchange: Some(exchange) }))
    }

    async fn exchange_goods(
        &self,
        request: Request<ExchangeGoodsRequest>,
    ) -> Result<Response<ExchangeGoodsResponse>, Status> {
        let client = self.client(&request)?;
        let exchange = steps::exchange(&client, request.get_ref()).await.map_err(|reject| to_status(&reject))?;
        Ok(Response::new(ExchangeGoodsResponse { exchange: Some(exchange) }))
    }

    async fn list_exchanges(
        &self,
        request: Request<ListExchangesRequest>,
    ) -> Result<Response<ListExchangesResponse>, Status> {
        let order = OrderId::new(&request.get_ref().order_id).map_err(|reject| to_status(&reject.field("order_id")))?;
        let read = move |connection: &Connection| Ok(of_order(connection, order.as_str())?);
        let exchanges = self.0.readers.read(read).await.map_err(|reject| to_status(&reject))?;
        Ok(Response::new(ListExchangesResponse { exchanges }))
    }
}
