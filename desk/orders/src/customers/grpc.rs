//! gRPC methods for customers. One of them places an order, so they are a capability of their own, after `orders`.

use std::sync::Arc;

use kit::config::Config;
use kit::grpc::{Context, Reply, refused, reply};
use kit::{Capability, Desk, StartError, TypeMap};
use stockmesh_proto::desk::v1::customer_service_server::{CustomerService, CustomerServiceServer};
use stockmesh_proto::desk::v1::{
    EraseCustomerRequest, EraseCustomerResponse, FindCustomersRequest, FindCustomersResponse, GetCustomerRequest,
    GetCustomerResponse, MergeCustomersRequest, MergeCustomersResponse, PlaceOrderForCustomerRequest,
    PlaceOrderForCustomerResponse, SetCustomerGroupRequest, SetCustomerGroupResponse, SetCustomerRequest,
    SetCustomerResponse,
};
use stockmesh_service::MAX_MESSAGE_BYTES;
use tonic::Request;
use tonic::service::RoutesBuilder;

use super::records;
use crate::orders;
use crate::orders::backlog::Backlog;

pub struct CustomerMethods;

impl Capability for CustomerMethods {
    fn name(&self) -> &'static str {
        "customer_service"
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(Backlog::default());
        Ok(())
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        let service = CustomerServiceServer::new(Handlers(desk.into()));
        routes.add_service(service.max_decoding_message_size(MAX_MESSAGE_BYTES));
    }
}

struct Handlers(Context);

impl CustomerService for Handlers {
    async fn place_order_for_customer(
        &self,
        request: Request<PlaceOrderForCustomerRequest>,
    ) -> Reply<PlaceOrderForCustomerResponse> {
        let credentials = self.0.credentials(&request)?;
        let order_id = request.get_ref().order.as_ref().map(|order| order.order_id.clone()).unwrap_or_default();
        let backlog = self.0.get::<Backlog>();
        backlog.admit(&self.0).await.map_err(refused)?;
        let placed = orders::place(&self.0, &credentials, request.into_inner()).await?;
        backlog.accepted(&order_id);
        reply(placed)
    }

    async fn get_customer(&self, request: Request<GetCustomerRequest>) -> Reply<GetCustomerResponse> {
        let customer = records::get(&self.0, request.into_inner().customer_id).await.map_err(refused)?;
        reply(GetCustomerResponse { customer: Some(customer) })
    }

    async fn find_customers(&self, request: Request<FindCustomersRequest>) -> Reply<FindCustomersResponse> {
        let query = request.into_inner().query;
        let read = self.0.read(move |connection, desk| Ok(records::find(connection, &desk.keys, &query)?));
        reply(FindCustomersResponse { customers: read.await? })
    }

    async fn set_customer(&self, request: Request<SetCustomerRequest>) -> Reply<SetCustomerResponse> {
        let client = self.0.client(&request)?;
        let customer = records::set(&client, request.into_inner()).await.map_err(refused)?;
        reply(SetCustomerResponse { customer: Some(customer) })
    }

    async fn set_customer_group(&self, request: Request<SetCustomerGroupRequest>) -> Reply<SetCustomerGroupResponse> {
        let client = self.0.client(&request)?;
        let SetCustomerGroupRequest { customer_id, group } = request.into_inner();
        let customer = records::set_group(&client, customer_id, group).await.map_err(refused)?;
        reply(SetCustomerGroupResponse { customer: Some(customer) })
    }

    async fn merge_customers(&self, request: Request<MergeCustomersRequest>) -> Reply<MergeCustomersResponse> {
        let client = self.0.client(&request)?;
        let customer = records::merge(&client, request.into_inner()).await.map_err(refused)?;
        reply(MergeCustomersResponse { customer: Some(customer) })
    }

    async fn erase_customer(&self, request: Request<EraseCustomerRequest>) -> Reply<EraseCustomerResponse> {
        let client = self.0.client(&request)?;
        reply(records::erase(&client, &request.into_inner().customer_id).await.map_err(refused)?)
    }
}
