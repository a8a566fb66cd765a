//! Planning: forecasts every item at every site, stores proposals and risks, and turns accepted proposals into orders.
//!
//! ```text
//!   demand ──────────────────────────┐                                 ┌─▶ lists, item_view
//!   stock, orders ── supply ─────────┼─▶ item ── runner ──▶ results ───┤
//!   settings, rules, suppliers ── context                              └─▶ accept ──▶ draft purchase orders; transfers
//! ```
//!
//! Nothing is ordered twice, because:
//! - one transaction deletes a proposal and writes its order, which counts as supply from then on;
//! - that transaction skips a proposal if the site has more supply than its plan saw;
//! - a plan is dropped if its item has changed since its snapshot;
//! - goods stay incoming until the stock level has them.
//!
//! Must not know: pages, how forecasts and quantities are computed.

mod accept;
mod baseline;
mod changes;
mod context;
pub mod demand;
mod grpc;
mod item;
mod item_view;
mod lists;
pub mod pages;
mod results;
mod rules;
mod runner;
mod supply;
mod tables;
mod transfers;

use std::sync::Arc;

use kit::config::Config;
use kit::jobs::Task;
use kit::problems::Source;
use kit::web::service_client::ServiceClient;
use kit::{Capability, Desk, StartError, TypeMap};
use stockmesh_office_proto::v1::planning_service_server::PlanningServiceServer;
use stockmesh_service::access::judge;
use stockmesh_types::{Principal, Reject};
use tonic::service::RoutesBuilder;

pub(crate) use accept::{accept_proposals, acceptance, dismiss_proposals, has_dismissed, restore_proposals};
pub(crate) use item_view::{decide_large_order, get_item_plan, override_forecast, remove_forecast_override};
pub(crate) use lists::{list_plan_risks, list_proposal_groups, list_proposals};
pub(crate) use rules::{get_plan_settings, list_plan_rules, set_plan_rules, set_plan_settings};
pub(crate) use runner::{get_plan_status, run_plan};

/// Its callers may read all of planning.
pub(crate) const READ: &str = "stockmesh.office.v1.PlanningService/ListProposals";
/// Its callers may change all but the settings.
pub(crate) const CHANGE: &str = "stockmesh.office.v1.PlanningService/AcceptProposals";
pub(crate) const SET_SETTINGS: &str = "stockmesh.office.v1.PlanningService/SetPlanSettings";
/// Only its callers may accept transfers, which the desk then releases in its own name.
pub(crate) const RELEASE_TRANSFER: &str = "stockmesh.coordinator.v1.TransferService/ReleaseTransfer";

/// The caller, if they may call a method.
fn authorise(client: &ServiceClient, method: &str) -> Result<Principal, Reject> {
    judge(method, client.credentials())?;
    Ok(client.credentials().caller.principal().clone())
}

pub struct Planning;

impl Capability for Planning {
    fn name(&self) -> &'static str {
        "planning"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[tables::MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(runner::SharedProgress::default());
        Ok(())
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(PlanningServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn report(&self, desk: &Desk) -> serde_json::Value {
        serde_json::json!(*runner::progress(desk))
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        [runner::task(desk), transfers::worker(desk), baseline::task(desk)]
            .into_iter()
            .chain(runner::model_task(desk))
            .collect()
    }

    fn problems(&self, desk: &Desk) -> Vec<Source> {
        let locale = desk.locale();
        vec![Source::new("planning", READ, move |connection, _| lists::stockouts(connection, &locale))]
    }
}
