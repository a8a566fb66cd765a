//! The launcher's gRPC service, through which the desk and the command line read and change the business.
//!
//! Must not know: people and their roles. The desk checks those.

use std::sync::Arc;

use stockmesh_office_proto::v1::launcher_service_server::{LauncherService, LauncherServiceServer};
use stockmesh_office_proto::v1::{
    AddBusinessSiteRequest, AddBusinessSiteResponse, AddBusinessSitesRequest, AddBusinessSitesResponse,
    BeginBackupRequest, BeginBackupResponse, BusinessProfile, BusinessSite, GetBusinessRequest, GetBusinessResponse,
    StoreBackupsAtRequest, StoreBackupsAtResponse, UpdateBusinessRequest, UpdateBusinessResponse,
};
use stockmesh_service::access::add_descriptors;
use stockmesh_service::clock::now_ms;
use stockmesh_service::server::{self, ServerOptions};
use stockmesh_service::status::to_status;
use stockmesh_service::{Caller, Security};
use stockmesh_types::{PrincipalKind, Reason, Reject};
use tokio::net::TcpListener;
use tonic::service::Routes;
use tonic::{Request, Response, Status};

use crate::backup::nightly;
use crate::join::{self, Hub};
use crate::launcher::{Launcher, fault};
use crate::{network, page_ports, tell, wire};

/// Serves until the program ends.
pub(crate) async fn serve(launcher: Arc<Launcher>, hub: Arc<Hub>, options: ServerOptions, listener: TcpListener) {
    add_descriptors(stockmesh_office_proto::FILE_DESCRIPTOR_SET);
    let routes = Routes::new(LauncherServiceServer::new(Handlers { launcher, security: options.security.clone() }));
    let routes = routes.add_service(join::service(hub, options.security.clone()));
    let names = ["stockmesh.office.v1.LauncherService"];
    if let Err(error) = server::serve(options, listener, routes, &names, std::future::pending()).await {
        tell(format!("Settings can't be changed until the next start: {error}"));
    }
}

struct Handlers {
    launcher: Arc<Launcher>,
    security: Security,
}

#[allow(clippy::needless_pass_by_value, reason = "for map_err")]
fn refused(reject: Reject) -> Status {
    to_status(&reject)
}

impl Handlers {
    /// The access table admits every service, and a site's certificate must not change the business.
    fn admit<T>(&self, request: Request<T>) -> Result<T, Reject> {
        Caller::of(&request, &self.security)?.require(&[PrincipalKind::Desk])?;
        Ok(request.into_inner())
    }

    fn profile(&self) -> BusinessProfile {
        let backups = Some(nightly::status(self.launcher.folder()));
        BusinessProfile { backups, ..wire::profile(self.launcher.snapshot(), self.launcher.health()) }
    }

    async fn update(&self, request: UpdateBusinessRequest) -> Result<(), Status> {
        let mut change = self.launcher.change().await;
        let stored = &change.business;
        let next = wire::updated(stored, request, now_ms()).map_err(refused)?;
        let replaces = |old: &str, new: &str| !old.is_empty() && old != new;
        let fixed = if replaces(&stored.currency, &next.currency) {
            Some(("currency_code", "currency"))
        } else {
            replaces(&stored.time_zone, &next.time_zone).then_some(("time_zone", "time zone"))
        };
        if let Some((field, words)) = fixed
            && network::has_traded(&self.launcher, stored).await?
        {
            let message = format!("the {words} can't change any more: prices, orders or the books already use it");
            return Err(refused(Reject::new(Reason::InvalidValue, message).field(field)));
        }
        if next == *stored {
            return Ok(());
        }
        change.business = next;
        change.commit().await.map_err(refused)
    }

    async fn add_site(&self, entered: BusinessSite) -> Result<(), Status> {
        let is_remote = entered.remote;
        let (mut site, place) = wire::site(entered).map_err(|reject| refused(reject.within("site")))?;
        let mut change = self.launcher.change().await;
        let business = &mut change.business;
        if business.currency.is_empty() || business.time_zone.is_empty() {
            let message = "choose the business's currency and time zone before you add a site";
            return Err(refused(Reject::new(Reason::MissingField, message)));
        }
        if let Some(known) = business.sites.iter().find(|known| known.id == site.id) {
            if (&known.name, known.kind, &known.address) == (&site.name, site.kind, &site.address) {
                return Ok(());
            }
            if known.name != site.name {
                let message = format!("{} already has this id", known.name);
                return Err(refused(Reject::new(Reason::NodeExists, message).field("site.node")));
            }
        }
        let name = site.name.to_lowercase();
        if business.sites.iter().any(|known| known.name.to_lowercase() == name || known.id == name) {
            return Err(refused(Reject::new(Reason::NodeExists, "another site has this name").field("site.name")));
        }
        if !is_remote {
            site.placement = page_ports::place_site(business).map_err(|error| refused(fault(&error)))?;
        }
        business.sites.push(site.clone());
        // A registration can't be undone, so the check comes first. The site is stored last: after a failure the same request completes it.
        change.check().await.map_err(refused)?;
        network::register(&self.launcher, &change.business, &site, place).await?;
        change.commit().await.map_err(refused)
    }
}

impl LauncherService for Handlers {
    async fn get_business(
        &self,
        request: Request<GetBusinessRequest>,
    ) -> Result<Response<GetBusinessResponse>, Status> {
        let request = self.admit(request).map_err(refused)?;
        let business = self.launcher.snapshot().business;
        let has_traded = request.check_trading && network::has_traded(&self.launcher, &business).await?;
        Ok(Response::new(GetBusinessResponse { business: Some(self.profile()), has_traded }))
    }

    async fn begin_backup(
        &self,
        request: Request<BeginBackupRequest>,
    ) -> Result<Response<BeginBackupResponse>, Status> {
        self.admit(request).map_err(refused)?;
        nightly::request(self.launcher.folder()).map_err(|error| refused(fault(&error)))?;
        Ok(Response::new(BeginBackupResponse {}))
    }

    async fn store_backups_at(
        &self,
        request: Request<StoreBackupsAtRequest>,
    ) -> Result<Response<StoreBackupsAtResponse>, Status> {
        let storage = self.admit(request).map_err(refused)?.storage;
        crate::backup::storage::set(self.launcher.folder(), storage).await.map_err(refused)?;
        Ok(Response::new(StoreBackupsAtResponse {}))
    }

    async fn update_business(
        &self,
        request: Request<UpdateBusinessRequest>,
    ) -> Result<Response<UpdateBusinessResponse>, Status> {
        self.update(self.admit(request).map_err(refused)?).await?;
        Ok(Response::new(UpdateBusinessResponse { business: Some(self.profile()) }))
    }

    async fn add_business_sites(
        &self,
        request: Request<AddBusinessSitesRequest>,
    ) -> Result<Response<AddBusinessSitesResponse>, Status> {
        for new in self.admit(request).map_err(refused).and_then(|request| match request.validate_only {
            true => Err(Status::unimplemented("validate_only")),
            false => Ok(request.sites),
        })? {
            self.add_site(new.site.unwrap_or_default()).await?;
        }
        Ok(Response::new(AddBusinessSitesResponse { business: Some(self.profile()), refusals: Vec::new() }))
    }

    async fn add_business_site(
        &self,
        request: Request<AddBusinessSiteRequest>,
    ) -> Result<Response<AddBusinessSiteResponse>, Status> {
        let request = self.admit(request).map_err(refused)?;
        self.add_site(request.site.unwrap_or_default()).await?;
        Ok(Response::new(AddBusinessSiteResponse { business: Some(self.profile()) }))
    }
}
