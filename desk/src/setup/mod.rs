//! Set-up: the checklist of a new business, and the forms for its company, sites, mail, payments, carrier, tax rates and refund limits.
//!
//! The launcher keeps the business, and the coordinator keeps rates and limits. This capability checks roles and writes the audit log.
//! Must not know: settings files, or how services restart.

mod approvals_page;
mod change;
mod checklist;
mod companies;
mod dispatch;
mod forms;
mod grpc;
mod limits_page;
mod pages;
mod rates;
mod sites;
mod tax_pages;
mod texts;
mod trials;
mod watch;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::config::Config;
use kit::jobs::Task;
use kit::problems::Source;
use kit::web::Icon;
use kit::web::page::Destination;
use kit::{Capability, Desk, StartError, TypeMap};
use stockmesh_office_proto::v1::setup_service_server::SetupServiceServer;
use tonic::service::RoutesBuilder;

pub use pages::pointer;
pub use sites::{add_many as add_sites, check as check_sites, progress_page};

pub struct Setup;

const ADDRESS: &str = "/setup";
const APPROVALS: &str = "/setup/approvals";
const COMPANIES: &str = "/setup/companies";
const SITES: &str = "/setup/sites";
const DISPATCH: &str = "/setup/dispatch";
const TAX: &str = "/setup/tax";
const RATE: &str = "/setup/tax/rate";
const LIMITS: &str = "/setup/limits";
const WAIT: &str = "/setup/wait";

const SHOW: &str = "stockmesh.office.v1.SetupService/GetSetup";
const CHANGE: &str = "stockmesh.office.v1.SetupService/ChangeSetup";
/// Its callers are the operators.
const ADD_SITE: &str = "stockmesh.office.v1.SetupService/AddSetupSite";
/// Its callers are the controllers.
const SET_RATES: &str = "stockmesh.coordinator.v1.BusinessSettingsService/SetBusinessSettings";

impl Capability for Setup {
    fn name(&self) -> &'static str {
        "setup"
    }

    fn screen<'a>(
        &self,
        client: &'a kit::web::service_client::ServiceClient,
        method: &str,
        request: &[u8],
    ) -> Option<kit::Screening<'a>> {
        let is_set =
            method == "stockmesh.coordinator.v1.BusinessSettingsService/SetBusinessSettings" && client.may(method);
        let request: stockmesh_proto::coordinator::v1::SetBusinessSettingsRequest =
            prost::Message::decode(is_set.then_some(request)?).ok()?;
        let set = request.settings.filter(|set| set.refund_limits.is_some() || set.daily_refund_limits.is_some())?;
        Some(Box::pin(rates::check_limits(client, set)))
    }

    fn approvals<'a>(&self, _: &'a kit::web::service_client::ServiceClient) -> Vec<kit::approvals::Source<'a>> {
        vec![kit::approvals::Source::stored(&rates::HIGHER_LIMITS)]
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(watch::Findings::default());
        Ok(())
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(SetupServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        watch::tasks(desk)
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        let router = Router::new()
            .route(ADDRESS, get(pages::show).post(pages::dismiss))
            .route(WAIT, get(pages::wait))
            .route(APPROVALS, get(approvals_page::show).post(approvals_page::save))
            .route(COMPANIES, get(companies::show).post(companies::save))
            .route(SITES, get(sites::show).post(sites::submit))
            .route(DISPATCH, get(dispatch::show).post(dispatch::save))
            .route(TAX, get(tax_pages::list).post(tax_pages::add_usual))
            .route(RATE, get(tax_pages::edit).post(tax_pages::save))
            .route(LIMITS, get(limits_page::show).post(limits_page::save));
        forms::routes(router).with_state(Arc::clone(desk))
    }

    fn purpose(&self, path: &str) -> Option<&'static str> {
        (path == ADDRESS).then_some("Company, approvals, tax, dispatch days, mail, payments and carrier")
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: ADDRESS,
            title: texts::SETUP,
            icon: Icon::SETUP,
            group: "Settings",
            method: SHOW,
            rank: 79,
        }]
    }

    fn problems(&self, desk: &Desk) -> Vec<Source> {
        let findings = desk.get::<watch::Findings>();
        let (lasting, notices) = (findings.lasting(), findings.notices());
        vec![Source::capped("setup", SHOW, move |connection| Ok([lasting.clone(), notices.open(connection)?].concat()))]
    }
}
