//! The launcher's gRPC service, through which the desk and the command line read and change the business.
//!
//! Must not know: people and their roles. The desk checks those.

use std::sync::Arc;
use std::time::Duration;

use stockmesh_office_proto::v1::launcher_service_server::{LauncherService, LauncherServiceServer};
use stockmesh_office_proto::v1::{
    AddBusinessSiteRequest, AddBusinessSiteResponse, AddBusinessSitesRequest, AddBusinessSitesResponse,
    BeginBackupRequest, BeginBackupResponse, BusinessProfile, BusinessSiteRefusal, ConfirmRecoveryKeyRequest,
    ConfirmRecoveryKeyResponse, GetBusinessRequest, GetBusinessResponse, GetRecoveryKeyRequest, GetRecoveryKeyResponse,
    NewBusinessSite, StoreBackupsAtRequest, StoreBackupsAtResponse, UpdateBusinessRequest, UpdateBusinessResponse,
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

use crate::backup::key::{self, RecoveryKey};
use crate::backup::nightly;
use crate::join::{self, Hub};
use crate::launcher::{Launcher, fault};
use crate::sites::SiteAdder;
use crate::{network, tell, wire};

/// Longest wait of a call for its restarts. A call that timed out would look refused, while its change goes on.
const RESTARTS_WAIT: Duration = Duration::from_secs(10);

/// Serves until the program ends.
pub(crate) async fn serve(launcher: Arc<Launcher>, hub: Arc<Hub>, options: ServerOptions, listener: TcpListener) {
    add_descriptors(stockmesh_office_proto::FILE_DESCRIPTOR_SET);
    let handlers = Handlers { adder: SiteAdder::start(&launcher), launcher, security: options.security.clone() };
    let routes = Routes::new(LauncherServiceServer::new(handlers));
    let routes = routes.add_service(join::service(hub, options.security.clone()));
    let names = ["stockmesh.office.v1.LauncherService"];
    if let Err(error) = server::serve(options, listener, routes, &names, std::future::pending()).await {
        tell(format!("Settings can't be changed until the next start: {error}"));
    }
}

struct Handlers {
    launcher: Arc<Launcher>,
    adder: Arc<SiteAdder>,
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
        let site_problems = self.adder.problems();
        BusinessProfile { backups, site_problems, ..wire::profile(self.launcher.snapshot(), self.launcher.health()) }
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
        change.commit_within(RESTARTS_WAIT).await.map_err(refused)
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

    async fn get_recovery_key(
        &self,
        request: Request<GetRecoveryKeyRequest>,
    ) -> Result<Response<GetRecoveryKeyResponse>, Status> {
        self.admit(request).map_err(refused)?;
        let key = RecoveryKey::of(self.launcher.folder()).map_err(|error| refused(fault(&error)))?;
        Ok(Response::new(GetRecoveryKeyResponse { key: key.text }))
    }

    async fn confirm_recovery_key(
        &self,
        request: Request<ConfirmRecoveryKeyRequest>,
    ) -> Result<Response<ConfirmRecoveryKeyResponse>, Status> {
        let typed = self.admit(request).map_err(refused)?.key;
        key::confirm(self.launcher.folder(), &typed).map_err(refused)?;
        Ok(Response::new(ConfirmRecoveryKeyResponse {}))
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
        let refusals = self.adder.request(self.admit(request).map_err(refused)?).await.map_err(refused)?;
        let refusals = refusals.into_iter().map(|(index, reject)| BusinessSiteRefusal {
            index: u32::try_from(index).unwrap_or(u32::MAX),
            field: reject.field,
            message: reject.message,
        });
        Ok(Response::new(AddBusinessSitesResponse { business: Some(self.profile()), refusals: refusals.collect() }))
    }

    async fn add_business_site(
        &self,
        request: Request<AddBusinessSiteRequest>,
    ) -> Result<Response<AddBusinessSiteResponse>, Status> {
        let site = self.admit(request).map_err(refused)?.site.unwrap_or_default();
        let (node, sites) = (site.node.clone(), vec![NewBusinessSite { site: Some(site), update: None }]);
        let refusals = self.adder.request(AddBusinessSitesRequest { sites, validate_only: false }).await;
        if let Some((_, reject)) = refusals.map_err(refused)?.pop() {
            return Err(refused(reject.within("site")));
        }
        self.adder.added(&node).await.map_err(refused)?;
        Ok(Response::new(AddBusinessSiteResponse { business: Some(self.profile()) }))
    }
}
