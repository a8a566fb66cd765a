//! Calls the node's own API methods in process, as the signed-in person. The usual access table applies.
//!
//! Must not know: pages.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use prost::Message;
use stockmesh_proto::node::v1 as api;
use stockmesh_proto::rpc::Encoded;
use stockmesh_service::access::judge;
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::{reject_of, to_status};
use stockmesh_service::{Caller, MAX_MESSAGE_BYTES};
use stockmesh_types::{Reason, Reject};
use tonic::Status;
use tonic::body::Body;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::codegen::http::{Request, Response};
use tonic::service::Routes;
use tower_service::Service;

use crate::copies::prices::Agreed;
use crate::engine::handhelds::Step;

/// An in-process channel for a generated client. Each request gets its own channel.
#[derive(Clone, Debug)]
pub struct Inside {
    /// The node's methods.
    pub routes: Routes,
    /// The person.
    pub credentials: Arc<Credentials>,
    /// The handheld step that the request carries out.
    pub step: Option<Step>,
    /// Second person who approved the request's prices.
    pub agreed: Option<Agreed>,
    /// The limit that a sale exceeds by the floor's own check; `None`: the floor has made none.
    pub(crate) excess: Option<crate::grpc::controls::Excess>,
    /// The request's refund pays for an exchange.
    pub(crate) is_exchange: bool,
    /// The request's cash has not left the drawer yet.
    pub(crate) is_refusable: bool,
    /// Whether the request's customer has a high return risk; `None`: the floor has not asked.
    pub(crate) is_risky: Option<bool>,
}

impl Service<Request<Body>> for Inside {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Service::<Request<Body>>::poll_ready(&mut self.routes, context)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let path = request.uri().path().trim_start_matches('/').to_owned();
        let site = match judge(&path, &self.credentials) {
            Ok(site) => site,
            Err(reject) => return std::future::ready(Ok(to_status(&reject).into_http())).boxed(),
        };
        let extensions = request.extensions_mut();
        extensions.insert(site);
        extensions.insert::<Arc<Caller>>(Arc::clone(&self.credentials.caller));
        extensions.insert::<Arc<Credentials>>(Arc::clone(&self.credentials));
        if let Some(step) = self.step.clone() {
            extensions.insert::<Step>(step);
        }
        if let Some(agreed) = self.agreed.clone() {
            extensions.insert::<Agreed>(agreed);
        }
        if let Some(excess) = self.excess.clone() {
            extensions.insert(excess);
        }
        if self.is_exchange {
            extensions.insert(crate::grpc::controls::ForExchange);
        }
        if let Some(is_high) = self.is_risky {
            extensions.insert(crate::grpc::controls::HighRisk(is_high));
        }
        if self.is_refusable {
            extensions.insert(crate::grpc::controls::Refusable);
        }
        Service::call(&mut self.routes, request).boxed()
    }
}

impl Inside {
    /// Calls the method of a request.
    ///
    /// # Errors
    /// The node's refusal.
    pub async fn call<R: Asked>(self, request: R) -> Result<R::Answer, Reject> {
        let answer = self.forward(PathAndQuery::from_static(R::PATH), request.encode_to_vec()).await?;
        R::Answer::decode(answer)
            .map_err(|error| Reject::new(Reason::ShuttingDown, format!("an answer can't be read: {error}")))
    }

    /// Calls a method with an encoded request.
    ///
    /// # Errors
    /// The node's refusal.
    pub async fn forward(self, path: PathAndQuery, request: Vec<u8>) -> Result<Bytes, Reject> {
        let mut client = Grpc::new(self).max_decoding_message_size(MAX_MESSAGE_BYTES);
        let answer = client.unary(tonic::Request::new(Bytes::from(request)), path, Encoded).await;
        answer.map(tonic::Response::into_inner).map_err(|status| refusal(&status))
    }
}

/// A request of the node's API, with its method and its answer.
pub trait Asked: Message {
    /// Path of the method.
    const PATH: &'static str;
    /// Answer.
    type Answer: Message + Default;
}

macro_rules! asked {
    ($($request:ident => $method:literal, $answer:ident;)*) => {
        $(impl Asked for api::$request {
            const PATH: &'static str = concat!("/stockmesh.node.v1.", $method);
            type Answer = api::$answer;
        })*

        /// Every method that the floor calls.
        #[cfg(test)]
        const METHODS: &[&str] = &[$($method),*];
    };
}

asked! {
    CountDrawerRequest => "DrawerService/CountDrawer", CountDrawerResponse;
    MoveCashRequest => "DrawerService/MoveCash", MoveCashResponse;
    SignDrawerCountRequest => "DrawerService/SignDrawerCount", SignDrawerCountResponse;
    FinishCountRequest => "CountService/FinishCount", FinishCountResponse;
    RecordCountRequest => "CountService/RecordCount", RecordCountResponse;
    RequestCountRequest => "CountService/RequestCount", RequestCountResponse;
    ReviewCountRequest => "CountService/ReviewCount", ReviewCountResponse;
    ResolveExceptionRequest => "ExceptionService/ResolveException", ResolveExceptionResponse;
    ResolveReceiptDifferenceRequest => "InboundService/ResolveReceiptDifference", ResolveReceiptDifferenceResponse;
    SetBinsRequest => "StockService/SetBins", SetBinsResponse;
    StartCountRequest => "CountService/StartCount", StartCountResponse;
    RecordSaleRequest => "CounterService/RecordSale", RecordSaleResponse;
    ReturnAtCounterRequest => "CounterService/ReturnAtCounter", ReturnAtCounterResponse;
    SellRequest => "CounterService/Sell", SellResponse;
    GetGiftCardBalanceRequest => "CounterService/GetGiftCardBalance", GetGiftCardBalanceResponse;
    VoidSaleRequest => "CounterService/VoidSale", VoidSaleResponse;
    CreateLabelRequest => "FulfillmentService/CreateLabel", CreateLabelResponse;
    CreateWaveRequest => "FulfillmentService/CreateWave", CreateWaveResponse;
    PickFromBinRequest => "FulfillmentService/PickFromBin", PickFromBinResponse;
    UnpickItemsRequest => "FulfillmentService/UnpickItems", UnpickItemsResponse;
    ReportEmptyBinRequest => "FulfillmentService/ReportEmptyBin", ReportEmptyBinResponse;
    WithdrawEmptyBinRequest => "FulfillmentService/WithdrawEmptyBin", WithdrawEmptyBinResponse;
    SetEquipmentRequest => "FulfillmentService/SetEquipment", SetEquipmentResponse;
    PickWeighedRequest => "FulfillmentService/PickWeighed", PickWeighedResponse;
    PrintPackingSlipRequest => "FulfillmentService/PrintPackingSlip", PrintPackingSlipResponse;
    CloseInboundRequest => "InboundService/CloseInbound", CloseInboundResponse;
    ListInboundsRequest => "InboundService/ListInbounds", ListInboundsResponse;
    DeclineAllocationRequest => "NodeService/DeclineAllocation", DeclineAllocationResponse;
    InspectReturnRequest => "NodeService/InspectReturn", InspectReturnResponse;
    ReceiveReturnRequest => "NodeService/ReceiveReturn", ReceiveReturnResponse;
    ReceiveStockRequest => "NodeService/ReceiveStock", ReceiveStockResponse;
    ShipItemsRequest => "NodeService/ShipItems", ShipItemsResponse;
    HandOverPickupRequest => "PickupService/HandOverPickup", HandOverPickupResponse;
    ListPickupsRequest => "PickupService/ListPickups", ListPickupsResponse;
    ReplacePickupCodeRequest => "PickupService/ReplacePickupCode", ReplacePickupCodeResponse;
    StagePickupRequest => "PickupService/StagePickup", StagePickupResponse;
    ApproveRefundRequest => "ReturnService/ApproveRefund", ApproveRefundResponse;
    RejectRefundRequest => "ReturnService/RejectRefund", RejectRefundResponse;
    RequestRefundRequest => "ReturnService/RequestRefund", RequestRefundResponse;
    MoveStockRequest => "StockService/MoveStock", MoveStockResponse;
    PutAwayStockRequest => "StockService/PutAwayStock", PutAwayStockResponse;
    ReceiveTransferRequest => "TransferService/ReceiveTransfer", ReceiveTransferResponse;
}

/// Extracts the refusal from a status. A fault is not a refusal: its outcome is unknown, so the request is retried.
fn refusal(status: &Status) -> Reject {
    reject_of(status).unwrap_or_else(|| Reject::new(Reason::ShuttingDown, status.message()))
}

#[cfg(test)]
mod tests {
    use stockmesh_types::{Principal, PrincipalKind, RoleGrant};

    use super::*;

    #[test]
    fn a_store_manager_may_call_every_method() {
        let principal = Principal { kind: PrincipalKind::User, id: "dana".into() };
        let caller = Arc::new(Caller { principals: vec![principal] });
        let roles = RoleGrant::parse("store-manager@store-1").into_iter().collect();
        let credentials = Credentials { caller, roles };
        for method in METHODS {
            judge(&format!("stockmesh.node.v1.{method}"), &credentials).unwrap();
        }
    }
}
