//! gRPC methods for counts.

use kit::grpc::{Context, Reply, reply};
use stockmesh_office_proto::v1::stock_count_service_server::StockCountService;
use stockmesh_office_proto::v1::{
    GetStockCountRequest, GetStockCountResponse, ListStockCountsRequest, ListStockCountsResponse,
};
use tonic::Request;

use super::views;

pub struct Handlers(pub Context);

impl StockCountService for Handlers {
    async fn list_stock_counts(&self, request: Request<ListStockCountsRequest>) -> Reply<ListStockCountsResponse> {
        let (viewer, request) = (self.0.credentials(&request)?, request.into_inner());
        reply(self.0.read(move |connection, _| views::list(connection, &viewer, &request)).await?)
    }

    async fn get_stock_count(&self, request: Request<GetStockCountRequest>) -> Reply<GetStockCountResponse> {
        let (viewer, request) = (self.0.credentials(&request)?, request.into_inner());
        reply(self.0.read(move |connection, _| views::get(connection, &viewer, &request)).await?)
    }
}
