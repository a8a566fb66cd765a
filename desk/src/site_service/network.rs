//! Tells a node about the other sites, and passes its requests for transfers on to the coordinator.

use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;

use desk_base::people::badges;
use desk_base::{launcher, sites};
use desk_supply::purchases::documents::letterhead_of;
use kit::grpc::{Reply, refused, reply};
use kit::store::{Connection, StoreError};
use kit::web::service_client::refusal;
use prost::Message;
use stockmesh_office_proto::v1::{BusinessProfile, SiteProfile, SiteStatus};
use stockmesh_proto::coordinator::v1::CreateTransferRequest;
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::desk::v1::site_network_service_server::SiteNetworkService;
use stockmesh_proto::desk::v1::{
    FetchSitesRequest, FetchSitesResponse, RequestTransferRequest, RequestTransferResponse, SiteAddress,
};
use stockmesh_service::Caller;
use stockmesh_service::principal::Credentials;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Principal, PrincipalKind, Reason, Reject, RoleGrant};
use tonic::Request;

use super::grpc::Handlers;

/// A letterhead's name goes before the company's in Set-up.
fn address(connection: &Connection, site: SiteProfile, business: &BusinessProfile) -> Result<SiteAddress, StoreError> {
    let named = letterhead_of(connection, &site.legal_entity)?.map(|letterhead| letterhead.name);
    let own = launcher::company_of(business, &site.legal_entity).map(|company| company.name.clone());
    let company = named.filter(|name| !name.is_empty()).or(own).unwrap_or_default();
    let details = site.details.unwrap_or_default();
    Ok(SiteAddress { node: site.node, name: details.name, address: details.address, company })
}

impl SiteNetworkService for Handlers {
    async fn fetch_sites(&self, request: Request<FetchSitesRequest>) -> Reply<FetchSitesResponse> {
        self.node(&request, &request.get_ref().node).map_err(refused)?;
        let business = launcher::business(&self.0).await.map_err(refused)?.unwrap_or_default();
        let read = self.0.read(move |connection, _| {
            let open = sites::profiles(connection)?.into_iter().filter(|site| site.status() != SiteStatus::Retired);
            Ok(open.map(|site| address(connection, site, &business)).collect::<Result<_, _>>()?)
        });
        let sites = read.await?;
        let mut answer = FetchSitesResponse { version: String::new(), sites };
        let mut hasher = DefaultHasher::new();
        hasher.write(&answer.encode_to_vec());
        answer.version = format!("{:x}", hasher.finish());
        if answer.version == request.get_ref().version {
            answer.sites.clear();
        }
        reply(answer)
    }

    async fn request_transfer(&self, request: Request<RequestTransferRequest>) -> Reply<RequestTransferResponse> {
        let node = self.node(&request, &request.get_ref().node).map_err(refused)?;
        let RequestTransferRequest { person, transfer, .. } = request.into_inner();
        let staff =
            self.0.read(move |connection, desk| Ok(badges::of_node(connection, &desk.keys, &node, "-")?)).await?;
        let Some(badge) = staff.badges.into_iter().find(|badge| badge.name == person) else {
            return Err(refused(
                Reject::new(Reason::NotAllowed, "the person has no badge for this site").field("person"),
            ));
        };
        // A badge's roles hold at its site alone, so the coordinator refuses any other destination.
        let roles = badge.roles.iter().filter_map(|role| RoleGrant::parse(role)).collect();
        let caller = Arc::new(Caller { principals: vec![Principal { kind: PrincipalKind::User, id: person }] });
        let credentials = Credentials { caller, roles };
        let message = CreateTransferRequest { request_id: new_request_id(), transfer };
        let create =
            |channel, request| async move { TransferServiceClient::new(channel).create_transfer(request).await };
        let created = self.0.call_as(&credentials, &self.0.coordinator, message, create).await;
        match created.map_err(|status| refusal(&status)) {
            Err(reject) if reject.reason != Reason::DocumentIdReused => Err(refused(reject)),
            _ => reply(RequestTransferResponse {}),
        }
    }
}
