//! gRPC methods for sites.

use kit::grpc::{Context, Reply, cut_page, paging, refused, reply};
use stockmesh_office_proto::v1::site_directory_service_server::SiteDirectoryService;
use stockmesh_office_proto::v1::{
    GetSiteRequest, GetSiteResponse, ListSitesRequest, ListSitesResponse, SetSiteDetailsRequest,
    SetSiteDetailsResponse, SetSiteHoursRequest, SetSiteHoursResponse,
};
use tonic::Request;

use super::directory;

/// Kind of the page tokens.
const PAGES: &str = "sites";

pub struct Handlers(pub Context);

impl SiteDirectoryService for Handlers {
    async fn list_sites(&self, request: Request<ListSitesRequest>) -> Reply<ListSitesResponse> {
        let ListSitesRequest { page_size: size, page_token } = request.into_inner();
        let (size, after) = paging::<String>(PAGES, size, &page_token)?;
        let mut sites = directory::list(&self.0).await.map_err(refused)?;
        sites.retain(|site| after.as_ref().is_none_or(|after| site.node > *after));
        let next_page_token = cut_page(PAGES, &mut sites, size, |last| last.node.clone());
        reply(ListSitesResponse { sites, next_page_token })
    }

    async fn get_site(&self, request: Request<GetSiteRequest>) -> Reply<GetSiteResponse> {
        let client = self.0.client(&request)?;
        reply(directory::get(&client, &request.into_inner().node).await.map_err(refused)?)
    }

    async fn set_site_details(&self, request: Request<SetSiteDetailsRequest>) -> Reply<SetSiteDetailsResponse> {
        let client = self.0.client(&request)?;
        let site = directory::set_details(&client, request.into_inner()).await.map_err(refused)?;
        reply(SetSiteDetailsResponse { site: Some(site) })
    }

    async fn set_site_hours(&self, request: Request<SetSiteHoursRequest>) -> Reply<SetSiteHoursResponse> {
        let client = self.0.client(&request)?;
        let site = directory::set_hours(&client, request.into_inner()).await.map_err(refused)?;
        reply(SetSiteHoursResponse { site: Some(site) })
    }
}
