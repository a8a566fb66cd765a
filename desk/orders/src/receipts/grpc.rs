//! gRPC methods for receipts and drawer counts.

use kit::grpc::{Context, Reply, refused, reply};
use stockmesh_office_proto::v1::till_receipt_service_server::TillReceiptService;
use stockmesh_office_proto::v1::{
    ListDrawerCountsRequest, ListDrawerCountsResponse, ListTillReceiptsRequest, ListTillReceiptsResponse,
};
use stockmesh_service::page::page_size;
use tonic::Request;

use super::tables::{self, ReceiptFilter, latest};

pub struct Handlers(pub Context);

impl TillReceiptService for Handlers {
    async fn list_till_receipts(&self, request: Request<ListTillReceiptsRequest>) -> Reply<ListTillReceiptsResponse> {
        let client = self.0.client(&request)?;
        let ListTillReceiptsRequest { node, number, customer_id, page_size: size, page_token } = request.into_inner();
        let filter = ReceiptFilter { node: &node, number: &number, customer: &customer_id, sale: "" };
        let found = tables::receipts(&client, filter, latest(page_size(size).map_err(refused)?, page_token))
            .await
            .map_err(refused)?;
        let receipts = found.rows.into_iter().map(|row| row.receipt).collect();
        reply(ListTillReceiptsResponse { receipts, next_page_token: found.next_page_token })
    }

    async fn list_drawer_counts(&self, request: Request<ListDrawerCountsRequest>) -> Reply<ListDrawerCountsResponse> {
        let client = self.0.client(&request)?;
        let ListDrawerCountsRequest { node, page_size: size, page_token } = request.into_inner();
        let found = tables::counts(&client, &node, latest(page_size(size).map_err(refused)?, page_token))
            .await
            .map_err(refused)?;
        reply(ListDrawerCountsResponse { counts: found.rows, next_page_token: found.next_page_token })
    }
}
