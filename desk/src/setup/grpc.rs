//! The methods of `SetupService`. They call the same functions as the pages.

use kit::grpc::{Context, Reply, refused, reply};
use stockmesh_office_proto::v1::setup_service_server::SetupService;
use stockmesh_office_proto::v1::{
    AddSetupSiteRequest, AddSetupSiteResponse, ChangeSetupRequest, ChangeSetupResponse, GetSetupRequest,
    GetSetupResponse, TestSetupRequest, TestSetupResponse,
};
use tonic::Request;

use super::{change, checklist, sites, trials};

pub struct Handlers(pub Context);

impl SetupService for Handlers {
    async fn get_setup(&self, request: Request<GetSetupRequest>) -> Reply<GetSetupResponse> {
        let client = self.0.client(&request)?;
        reply(checklist::get(&client).await.map_err(refused)?)
    }

    async fn change_setup(&self, request: Request<ChangeSetupRequest>) -> Reply<ChangeSetupResponse> {
        let client = self.0.client(&request)?;
        let business = change::change(&client, request.into_inner().change.unwrap_or_default()).await;
        reply(ChangeSetupResponse { business: Some(business.map_err(refused)?) })
    }

    async fn test_setup(&self, request: Request<TestSetupRequest>) -> Reply<TestSetupResponse> {
        let client = self.0.client(&request)?;
        let TestSetupRequest { change, recipient } = request.into_inner();
        trials::test(&client, &change.unwrap_or_default(), &recipient).await.map_err(refused)?;
        reply(TestSetupResponse {})
    }

    async fn add_setup_site(&self, request: Request<AddSetupSiteRequest>) -> Reply<AddSetupSiteResponse> {
        let client = self.0.client(&request)?;
        let business = sites::add(&client, request.into_inner().site.unwrap_or_default()).await;
        reply(AddSetupSiteResponse { business: Some(business.map_err(refused)?) })
    }
}
