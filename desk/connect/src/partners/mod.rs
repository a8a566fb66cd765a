//! Partners who exchange files through folders: banks, shops, suppliers, and warehouses that have no other interface.
//!
//! ```text
//!   folder ── poll ───▶ documents ── orders, payouts, statements, invoices ──▶ coordinator, finance
//!                  └──▶ warehouse ── 945, 944 ──▶ commands of the warehouse's node
//!                                 └─ 846 ──▶ compare ──▶ differences
//!   open work of that node ── send ──▶ 940, and 997 for received files ──▶ folder
//! ```
//!
//! A warehouse is represented by an ordinary node, whose process runs alongside the other nodes. The desk calls that node on behalf of the partner's
//! system. Each file is ingested once ([`poll`]). A problem that needs a person stays open as an exception until it is settled.
//!
//! Must not know: format rules, posting rules, a node's handling of commands.

mod compare;
mod documents;
mod folder;
mod grpc;
mod outcome;
mod poll;
mod problems;
mod send;
mod settings;
pub mod setup;
pub(crate) mod stored;
mod supervisor;
mod suppliers;
mod tables;
mod warehouse;

use std::sync::Arc;

use desk_base::people::present;
use desk_supply::purchases::documents::SupplierFolders;
use kit::StartError;
use kit::TypeMap;
use kit::config::Config;
use kit::config::Section;
use kit::jobs::Task;
use kit::problems::Source;
use kit::restore_log::{Entry, Replay};
use kit::store::Stop;
use kit::web::locale::Locale;
use kit::web::service_client::ServiceClient;
use kit::{Capability, Desk};
use stockmesh_proto::desk::v1::partner_service_server::PartnerServiceServer;
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_service::{Cluster, MAX_MESSAGE_BYTES};
use stockmesh_types::{Principal, Reason, Reject};
use tonic::service::RoutesBuilder;

use folder::FolderError;
use settings::{Settings, Warehouse};
use stored::Phase;
use tables::files::File;

pub(crate) use grpc::list;
pub(crate) use settings::{OrderFormat, PartnerSettings};

/// Partners' exceptions are shown to anyone who may call this method.
const LIST: &str = "stockmesh.desk.v1.PartnerService/ListPartnerFiles";
/// Refusal reason for an unusable folder.
const SILENT: Reason = Reason::PartnerSilent;

pub struct Partners;

/// A partner, with all that its work needs.
struct Partner {
    name: String,
    settings: Settings,
    desk: Arc<Desk>,
    locale: Locale,
    /// Connection to the node that represents the partner's warehouse.
    node: Option<Cluster>,
}

fn silent(trouble: FolderError) -> Reject {
    Reject::new(SILENT, trouble.0)
}

impl Partner {
    /// Looks up a partner of the settings file, or a stored one that runs.
    async fn of(desk: &Arc<Desk>, name: &str) -> Result<Option<Self>, Reject> {
        if let Some(settings) = desk.config.get::<PartnerSettings>().get(name) {
            return Ok(Some(Self::new(desk, name, settings.clone())));
        }
        let with = Arc::clone(desk);
        let stored = desk.readers.read(move |connection| Ok(stored::in_force(connection, with.config.get())?)).await?;
        let Some(account) = stored.into_iter().find(|account| account.name == name) else { return Ok(None) };
        if account.status.phase != Phase::Active {
            return Err(Reject::new(SILENT, format!("the partner {name} is paused")));
        }
        Ok(Some(Self::new(desk, name, account.open(desk).await?)))
    }

    fn new(desk: &Arc<Desk>, name: &str, settings: Settings) -> Self {
        let dial = |warehouse: &Warehouse| crate::shops::site_client::dial(desk, warehouse.address.clone());
        Self {
            name: name.to_owned(),
            node: settings.warehouse.as_ref().map(dial),
            settings,
            desk: Arc::clone(desk),
            locale: Locale::new(&desk.config),
        }
    }

    fn warehouse(&self) -> Option<(&Warehouse, &Cluster)> {
        self.settings.warehouse.as_ref().zip(self.node.as_ref())
    }

    /// Caller in whose name a file is booked: the person who asked for it, or the partner's system.
    async fn credentials(&self, file: &File) -> Result<Credentials, Reject> {
        match Principal::parse(&file.asked_by) {
            Some(_) => present(&self.desk, &file.asked_by, &file.roles).await,
            None => Ok(self.settings.credentials(&self.name)),
        }
    }

    fn own_client(&self) -> ServiceClient {
        ServiceClient::of(&self.desk, self.settings.credentials(&self.name))
    }
}

impl Capability for Partners {
    fn name(&self) -> &'static str {
        "partners"
    }

    fn migrations(&self) -> &'static [&'static str] {
        tables::MIGRATIONS
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::new("partners", settings::check))
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(Box::new(suppliers::Folders) as Box<dyn SupplierFolders>);
        Ok(())
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        let service = PartnerServiceServer::new(grpc::Handlers(desk.into()));
        routes.add_service(service.max_encoding_message_size(MAX_MESSAGE_BYTES));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        let in_file = desk.config.get::<PartnerSettings>().iter();
        let polls = in_file.map(|(name, settings)| poll::task(Partner::new(desk, name, settings.clone())));
        polls.chain([supervisor::task(desk)]).collect()
    }

    fn replay(&self, with: &Replay<'_>, entry: &Entry) -> Result<(), Stop> {
        Ok(entry.of::<String>(stored::REMOVED).map_or(Ok(()), |name| stored::delete(with.connection, &name))?)
    }

    fn problems(&self, desk: &Desk) -> Vec<Source> {
        let in_file = desk.config.get::<PartnerSettings>().clone();
        vec![Source::capped("partners", LIST, move |connection| {
            problems::problems(connection, &stored::with_file(connection, &in_file, &[Phase::Active])?, now_ms())
        })]
    }
}
