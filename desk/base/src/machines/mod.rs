//! The machines of a business that the launcher runs: their list, one-time codes for more, and revocation.
//!
//! The launcher keeps machines and codes; this capability checks roles and writes the audit log. Must not know: certificates and processes.

mod actions;
mod monitor;
mod pages;
mod texts;

use std::sync::Arc;

use axum::Router;
use kit::config::Config;
use kit::grpc::{Context, Reply, refused, reply};
use kit::jobs::Task;
use kit::problems::Source;
use kit::web::Icon;
use kit::web::page::Destination;
use kit::{Capability, Desk, StartError, TypeMap};
use stockmesh_office_proto::v1::machine_service_server::{MachineService, MachineServiceServer};
use stockmesh_office_proto::v1::{
    IssueJoinCodeRequest, IssueJoinCodeResponse, ListMachinesRequest, ListMachinesResponse, RevokeMachineRequest,
    RevokeMachineResponse, WithdrawJoinCodeRequest, WithdrawJoinCodeResponse,
};
use tonic::Request;
use tonic::service::RoutesBuilder;

pub struct Machines;

pub const ADDRESS: &str = "/settings/machines";
pub const SHOW: &str = "stockmesh.office.v1.MachineService/ListMachines";
const ISSUE: &str = "stockmesh.office.v1.MachineService/IssueJoinCode";
const WITHDRAW: &str = "stockmesh.office.v1.MachineService/WithdrawJoinCode";
const REVOKE: &str = "stockmesh.office.v1.MachineService/RevokeMachine";

impl Capability for Machines {
    fn name(&self) -> &'static str {
        "machines"
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(monitor::Findings::default());
        Ok(())
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        crate::launcher::service(desk).map(|_| monitor::task(desk)).into_iter().collect()
    }

    fn problems(&self, desk: &Desk) -> Vec<Source> {
        monitor::source(desk).into_iter().collect()
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(MachineServiceServer::new(Handlers(desk.into())));
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }

    fn purpose(&self, path: &str) -> Option<&'static str> {
        (path == ADDRESS).then_some("The computers that run Stockmesh")
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: ADDRESS,
            title: texts::MACHINES,
            icon: Icon::BOX,
            group: "Settings",
            method: SHOW,
            rank: 87,
        }]
    }
}

struct Handlers(Context);

impl MachineService for Handlers {
    async fn list_machines(&self, _: Request<ListMachinesRequest>) -> Reply<ListMachinesResponse> {
        reply(actions::list(&self.0).await.map_err(refused)?)
    }

    async fn issue_join_code(&self, request: Request<IssueJoinCodeRequest>) -> Reply<IssueJoinCodeResponse> {
        let client = self.0.client(&request)?;
        reply(actions::issue(&client, request.into_inner()).await.map_err(refused)?)
    }

    async fn withdraw_join_code(&self, request: Request<WithdrawJoinCodeRequest>) -> Reply<WithdrawJoinCodeResponse> {
        let client = self.0.client(&request)?;
        actions::withdraw(&client, request.into_inner().code_id).await.map_err(refused)?;
        reply(WithdrawJoinCodeResponse {})
    }

    async fn revoke_machine(&self, request: Request<RevokeMachineRequest>) -> Reply<RevokeMachineResponse> {
        let client = self.0.client(&request)?;
        actions::revoke(&client, request.into_inner().machine_id).await.map_err(refused)?;
        reply(RevokeMachineResponse {})
    }
}
