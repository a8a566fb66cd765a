//! The methods of `PurchaseService`.

use desk_base::sales::today;
use kit::grpc::{Context, Reply, refused, reply};
use stockmesh_office_proto::v1 as api;
use stockmesh_office_proto::v1::purchase_service_server::PurchaseService;
use tonic::{Request, Status};

use super::{Actor, commands, limits, list};

pub struct Handlers(pub Context);

impl Handlers {
    fn actor<T>(&self, request: &Request<T>) -> Result<Actor, Status> {
        Ok(Actor::new(&self.0, &self.0.by(request)?))
    }
}

/// Methods that run a command, and answer with the order.
macro_rules! commands {
    ($($method:ident($request:ident) -> $response:ident = $command:ident;)+) => {$(
        async fn $method(&self, request: Request<api::$request>) -> Reply<api::$response> {
            let order = commands::$command(&self.0, self.actor(&request)?, request.into_inner()).await;
            reply(api::$response { purchase: Some(order.map_err(refused)?) })
        }
    )+};
}

impl PurchaseService for Handlers {
    commands! {
        save_purchase(SavePurchaseRequest) -> SavePurchaseResponse = save;
        submit_purchase(SubmitPurchaseRequest) -> SubmitPurchaseResponse = submit;
        decide_purchase(DecidePurchaseRequest) -> DecidePurchaseResponse = decide;
        amend_purchase(AmendPurchaseRequest) -> AmendPurchaseResponse = amend;
        confirm_purchase(ConfirmPurchaseRequest) -> ConfirmPurchaseResponse = confirm;
        close_purchase(ClosePurchaseRequest) -> ClosePurchaseResponse = close;
        duplicate_purchase(DuplicatePurchaseRequest) -> DuplicatePurchaseResponse = duplicate;
        dismiss_purchase_refusal(DismissPurchaseRefusalRequest) -> DismissPurchaseRefusalResponse = dismiss_refusal;
    }

    async fn get_purchase(&self, request: Request<api::GetPurchaseRequest>) -> Reply<api::GetPurchaseResponse> {
        reply(commands::show(&self.0, request.into_inner().purchase_order_id).await.map_err(refused)?)
    }

    async fn list_purchases(&self, request: Request<api::ListPurchasesRequest>) -> Reply<api::ListPurchasesResponse> {
        reply(self.0.read(move |connection, desk| list::page(connection, request.into_inner(), today(desk))).await?)
    }

    async fn get_purchase_limits(
        &self,
        request: Request<api::GetPurchaseLimitsRequest>,
    ) -> Reply<api::GetPurchaseLimitsResponse> {
        let actor = self.actor(&request)?;
        reply(self.0.read(move |connection, _| Ok(limits::read(connection, &actor)?)).await?)
    }

    async fn change_purchase_limits(
        &self,
        request: Request<api::ChangePurchaseLimitsRequest>,
    ) -> Reply<api::ChangePurchaseLimitsResponse> {
        let (actor, may_decide) = (self.actor(&request)?, self.0.client(&request)?.may(limits::DECIDE));
        let change =
            self.0.write(move |connection, _| limits::change(connection, &actor, request.get_ref(), may_decide));
        reply(api::ChangePurchaseLimitsResponse { is_waiting: change.await? })
    }

    async fn decide_purchase_limits(
        &self,
        request: Request<api::DecidePurchaseLimitsRequest>,
    ) -> Reply<api::DecidePurchaseLimitsResponse> {
        let actor = self.actor(&request)?;
        self.0.write(move |connection, _| limits::decide(connection, &actor, request.get_ref())).await?;
        reply(api::DecidePurchaseLimitsResponse {})
    }
}
