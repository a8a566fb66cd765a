//! Purchase orders, dated supply, and the labour that nodes reported.

use stockmesh_coordinator_core::{Answer, PurchaseOrderFilter, validate};
use stockmesh_proto::convert;
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::supply_service_server::SupplyService;
use stockmesh_proto::coordinator::v1::{
    AmendPurchaseOrderRequest, AmendPurchaseOrderResponse, ClosePurchaseOrderRequest, ClosePurchaseOrderResponse,
    CreatePurchaseOrderRequest, CreatePurchaseOrderResponse, GetPurchaseOrderRequest, GetPurchaseOrderResponse,
    GetSupplyRequest, GetSupplyResponse, ListCapacitiesRequest, ListCapacitiesResponse, ListPurchaseOrdersRequest,
    ListPurchaseOrdersResponse, PurchaseOrderProblem, PurchaseOrderState, RecordShipNoticeRequest,
    RecordShipNoticeResponse,
};
use stockmesh_proto::raft::v1::{
    AmendPurchaseOrder, ClosePurchaseOrder, CreatePurchaseOrder, RecordShipNotice, command,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::governed::unsigned;
use stockmesh_service::status::to_status;
use tonic::{Request, Response, Status};

use super::logged::{filter, logged, next, page_of};
use super::{READERS, SUPPLY_WRITERS, service};

const LIST: &str = "purchase-orders";
const CAPACITIES: &str = "capacities";

service!(Supply);

impl SupplyService for Supply {
    async fn create_purchase_order(
        &self,
        request: Request<CreatePurchaseOrderRequest>,
    ) -> Result<Response<CreatePurchaseOrderResponse>, Status> {
        if request.get_ref().validate_only {
            self.asked(&request, SUPPLY_WRITERS)?;
            let message = request.into_inner();
            let order = convert::required(&message.purchase_order, "purchase_order");
            let order = order.map_err(|reject| to_status(&reject))?;
            self.linearize().await?;
            let problems = self.handle.state().read().purchase_order_problems(order);
            let problems = problems.into_iter().map(|reject| reject.within("purchase_order")).map(|reject| {
                let reason = reject.reason.code().to_owned();
                PurchaseOrderProblem { reason, field: reject.field, message: reject.message }
            });
            let problems = problems.collect();
            return Ok(Response::new(CreatePurchaseOrderResponse { purchase_order: message.purchase_order, problems }));
        }
        logged!(
            self, request, SUPPLY_WRITERS,
            |message: &CreatePurchaseOrderRequest| {
                validate::create_purchase_order(message)?;
                self.purchase_signatures.check(message, now_ms())
            },
            SupplyServiceClient::create_purchase_order,
            |message| command::Kind::CreatePurchaseOrder(CreatePurchaseOrder {
                purchase_order: message.purchase_order.clone(),
            }),
            Answer::PurchaseOrder { order } =>
                CreatePurchaseOrderResponse { purchase_order: order.record(), problems: Vec::new() },
            hashed by unsigned
        )
    }

    async fn amend_purchase_order(
        &self,
        request: Request<AmendPurchaseOrderRequest>,
    ) -> Result<Response<AmendPurchaseOrderResponse>, Status> {
        logged!(
            self, request, SUPPLY_WRITERS,
            |message: &AmendPurchaseOrderRequest| {
                validate::amend_purchase_order(message)?;
                self.purchase_signatures.check(message, now_ms())
            },
            SupplyServiceClient::amend_purchase_order,
            |message| command::Kind::AmendPurchaseOrder(AmendPurchaseOrder {
                purchase_order_id: message.purchase_order_id.clone(),
                revision: message.revision,
                expected_date: message.expected_date.clone(),
                lines: message.lines.clone(),
            }),
            Answer::PurchaseOrder { order } => AmendPurchaseOrderResponse { purchase_order: order.record() },
            hashed by unsigned
        )
    }

    async fn close_purchase_order(
        &self,
        request: Request<ClosePurchaseOrderRequest>,
    ) -> Result<Response<ClosePurchaseOrderResponse>, Status> {
        logged!(
            self, request, SUPPLY_WRITERS,
            |message: &ClosePurchaseOrderRequest| validate::document_request(&message.request_id),
            SupplyServiceClient::close_purchase_order,
            |message| command::Kind::ClosePurchaseOrder(ClosePurchaseOrder {
                purchase_order_id: message.purchase_order_id.clone(),
                cancel: message.cancel,
            }),
            Answer::PurchaseOrder { order } => ClosePurchaseOrderResponse { purchase_order: order.record() }
        )
    }

    async fn record_ship_notice(
        &self,
        request: Request<RecordShipNoticeRequest>,
    ) -> Result<Response<RecordShipNoticeResponse>, Status> {
        logged!(
            self, request, SUPPLY_WRITERS, validate::record_ship_notice, SupplyServiceClient::record_ship_notice,
            |message| command::Kind::RecordShipNotice(RecordShipNotice {
                purchase_order_id: message.purchase_order_id.clone(),
                notice: message.notice.clone(),
            }),
            Answer::PurchaseOrder { order } => RecordShipNoticeResponse { purchase_order: order.record() }
        )
    }

    async fn get_purchase_order(
        &self,
        request: Request<GetPurchaseOrderRequest>,
    ) -> Result<Response<GetPurchaseOrderResponse>, Status> {
        self.asked(&request, READERS)?;
        self.linearize().await?;
        let found = self.handle.state().read().purchase_order(&request.into_inner().purchase_order_id);
        let order = found.map_err(|reject| to_status(&reject))?;
        Ok(Response::new(GetPurchaseOrderResponse { purchase_order: Some(order) }))
    }

    async fn list_purchase_orders(
        &self,
        request: Request<ListPurchaseOrdersRequest>,
    ) -> Result<Response<ListPurchaseOrdersResponse>, Status> {
        self.asked(&request, READERS)?;
        let request = request.into_inner();
        let (limit, after) = page_of!(LIST, request);
        let ListPurchaseOrdersRequest { page_size: _, page_token: _, state, node, late } = request;
        let wanted = PurchaseOrderFilter { state: filter::<PurchaseOrderState>(state, "state")?, node, late };
        self.linearize().await?;
        self.handle.state().read().check_node(&wanted.node, "node").map_err(|reject| to_status(&reject))?;
        let page = self.handle.state().read().list_purchase_orders(after, limit, &wanted);
        let next_page_token = next(LIST, page.next);
        Ok(Response::new(ListPurchaseOrdersResponse { purchase_orders: page.items, next_page_token }))
    }

    async fn get_supply(&self, request: Request<GetSupplyRequest>) -> Result<Response<GetSupplyResponse>, Status> {
        self.asked(&request, READERS)?;
        let key = convert::stock_key(&request.get_ref().stock_key, "stock_key");
        let key = key.map_err(|reject| to_status(&reject))?;
        self.linearize().await?;
        Ok(Response::new(self.handle.state().read().supply_of(&key)))
    }

    async fn list_capacities(
        &self,
        request: Request<ListCapacitiesRequest>,
    ) -> Result<Response<ListCapacitiesResponse>, Status> {
        self.asked(&request, READERS)?;
        let request = request.into_inner();
        let (limit, after) = page_of!(CAPACITIES, request);
        self.linearize().await?;
        self.handle.state().read().check_node(&request.node, "node").map_err(|reject| to_status(&reject))?;
        let page = self.handle.state().read().list_capacities(after, limit, &request.node);
        let next_page_token = next(CAPACITIES, page.next);
        Ok(Response::new(ListCapacitiesResponse { capacities: page.items, next_page_token }))
    }
}
