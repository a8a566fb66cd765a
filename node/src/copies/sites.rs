//! Names and addresses of all sites, for pages and labels. The process fetches them from the desk, and keeps them in a file for a cut link.
//!
//! Must not know: pages, labels.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};
use std::time::Duration;

use prost::Message;
use stockmesh_proto::address;
use stockmesh_proto::desk::v1::site_network_service_client::SiteNetworkServiceClient;
use stockmesh_proto::desk::v1::{FetchSitesRequest, FetchSitesResponse, RequestTransferRequest, SiteAddress};
use stockmesh_service::Cluster;
use stockmesh_service::status::{explain, reject_of};
use stockmesh_types::{NodeId, Reason, Reject};

use super::polling::Round;
use super::side_file;

/// File in the data folder, shared by the nodes of the process.
const FILE: &str = "sites.directory";
/// Pause for each known site between two polls, so that the desk gets at most ten a second from a network of any size.
const PAUSE_PER_SITE: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
struct Directory {
    version: String,
    by_node: BTreeMap<String, SiteAddress>,
}

impl From<FetchSitesResponse> for Directory {
    fn from(FetchSitesResponse { version, sites }: FetchSitesResponse) -> Self {
        Self { version, by_node: sites.into_iter().map(|site| (site.node.clone(), site)).collect() }
    }
}

/// The directory of sites; empty without a desk. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Sites {
    path: PathBuf,
    desk: Option<Cluster>,
    directory: Arc<RwLock<Directory>>,
}

impl Sites {
    /// Reads the last answer. A missing or damaged file counts as empty, because the desk has the same data.
    #[must_use]
    pub fn open(data_dir: &Path, desk: Cluster) -> Self {
        let path = data_dir.join(FILE);
        let stored = FetchSitesResponse::decode(std::fs::read(&path).unwrap_or_default().as_slice());
        Self { path, desk: Some(desk), directory: Arc::new(RwLock::new(stored.unwrap_or_default().into())) }
    }

    fn read(&self) -> RwLockReadGuard<'_, Directory> {
        self.directory.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// The name of a site, or else its id.
    #[must_use]
    pub fn name(&self, node: &str) -> String {
        let name = self.read().by_node.get(node).map(|site| site.name.clone());
        name.filter(|name| !name.is_empty()).unwrap_or_else(|| node.to_owned())
    }

    /// The name of a site, and then the known lines of its address.
    #[must_use]
    pub fn address(&self, node: &str) -> Vec<String> {
        let lines = self.read().by_node.get(node).and_then(|site| site.address.as_ref()).map(address::lines);
        std::iter::once(self.name(node)).chain(lines.unwrap_or_default()).collect()
    }

    /// The sender of a parcel: the company, and then the site's address.
    #[must_use]
    pub fn sender(&self, node: &str) -> Vec<String> {
        let company = self.read().by_node.get(node).map(|site| site.company.clone());
        company
            .filter(|name| !name.is_empty() && *name != self.name(node))
            .into_iter()
            .chain(self.address(node))
            .collect()
    }

    /// The desk, if the process has one.
    #[must_use]
    pub fn desk(&self) -> Option<&Cluster> {
        self.desk.as_ref()
    }

    /// Ids of all sites.
    #[must_use]
    pub fn all(&self) -> Vec<String> {
        self.read().by_node.keys().cloned().collect()
    }

    /// Asks for goods from another site.
    ///
    /// # Errors
    /// The coordinator's refusal; [`Reason::NoAnswer`].
    pub async fn request_transfer(&self, request: &RequestTransferRequest) -> Result<(), Reject> {
        let desk = self.desk.as_ref().ok_or_else(|| Reject::new(Reason::NoAnswer, "this site has no desk"))?;
        let ask =
            |channel| async move { SiteNetworkServiceClient::new(channel).request_transfer(request.clone()).await };
        let refusal = |status| reject_of(&status).unwrap_or_else(|| Reject::new(Reason::NoAnswer, explain(&status)));
        desk.call(ask).await.map(|_| ()).map_err(refusal)
    }

    pub(crate) async fn refresh(&self, node: &NodeId, desk: &Cluster) -> Round {
        let known = u32::try_from(self.read().by_node.len()).unwrap_or(u32::MAX);
        tokio::time::sleep(PAUSE_PER_SITE * known).await;
        let version = self.read().version.clone();
        let request = &FetchSitesRequest { node: node.to_string(), version };
        let ask = |channel| async move { SiteNetworkServiceClient::new(channel).fetch_sites(request.clone()).await };
        let answer = desk.call(ask).await?;
        if answer.version != request.version {
            side_file::replace(&self.path, answer.encode_to_vec()).await?;
            *self.directory.write().unwrap_or_else(PoisonError::into_inner) = answer.into();
        }
        Ok(())
    }
}
