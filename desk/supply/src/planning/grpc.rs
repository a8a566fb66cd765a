//! The methods of `PlanningService`. Each passes on to the function of its name, which pages call too.

use kit::grpc::{Context, Reply, refused, reply};
use stockmesh_office_proto::v1 as wire;
use stockmesh_office_proto::v1::planning_service_server::PlanningService;
use tonic::Request;

pub struct Handlers(pub Context);

macro_rules! methods {
    ($($method:ident($request:ident) -> $response:ident;)+) => {
        impl PlanningService for Handlers {$(
            async fn $method(&self, request: Request<wire::$request>) -> Reply<wire::$response> {
                let client = self.0.client(&request)?;
                reply(super::$method(&client, request.into_inner()).await.map_err(refused)?)
            }
        )+}
    };
}

methods! {
    get_plan_status(GetPlanStatusRequest) -> GetPlanStatusResponse;
    run_plan(RunPlanRequest) -> RunPlanResponse;
    list_proposal_groups(ListProposalGroupsRequest) -> ListProposalGroupsResponse;
    list_proposals(ListProposalsRequest) -> ListProposalsResponse;
    accept_proposals(AcceptProposalsRequest) -> AcceptProposalsResponse;
    dismiss_proposals(DismissProposalsRequest) -> DismissProposalsResponse;
    list_plan_risks(ListPlanRisksRequest) -> ListPlanRisksResponse;
    get_item_plan(GetItemPlanRequest) -> GetItemPlanResponse;
    list_plan_rules(ListPlanRulesRequest) -> ListPlanRulesResponse;
    set_plan_rules(SetPlanRulesRequest) -> SetPlanRulesResponse;
    override_forecast(OverrideForecastRequest) -> OverrideForecastResponse;
    remove_forecast_override(RemoveForecastOverrideRequest) -> RemoveForecastOverrideResponse;
    decide_large_order(DecideLargeOrderRequest) -> DecideLargeOrderResponse;
    get_plan_settings(GetPlanSettingsRequest) -> GetPlanSettingsResponse;
    set_plan_settings(SetPlanSettingsRequest) -> SetPlanSettingsResponse;
}
