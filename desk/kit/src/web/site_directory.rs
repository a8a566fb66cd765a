//! The network's sites in memory, so that pages name and check them without a query.
//!
//! One capability fills the directory at the start ([`Capability::sites`](crate::Capability::sites)), and replaces it after each change.
//! Must not know: the table behind it.

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};

use stockmesh_proto::common::v1::NodeKind;
use stockmesh_types::{Reason, Reject};

use super::texts;

/// A site that the coordinator has registered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownSite {
    /// Id of its node.
    pub id: String,
    /// Name for people; the id until the site is named.
    pub name: String,
    /// Store, warehouse and so on.
    pub kind: NodeKind,
    /// Declared lost. It keeps its history, and takes no new work.
    pub is_retired: bool,
}

/// All known sites. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct SiteDirectory(Arc<RwLock<BTreeMap<String, KnownSite>>>);

impl SiteDirectory {
    /// Replaces all sites.
    pub fn replace(&self, sites: Vec<KnownSite>) {
        let by_id = sites.into_iter().map(|site| (site.id.clone(), site)).collect();
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = by_id;
    }

    /// The site with this id. A newly registered site is missing for a moment.
    ///
    /// # Errors
    /// `UNKNOWN_NODE`.
    pub fn get(&self, id: &str) -> Result<KnownSite, Reject> {
        let found = self.0.read().unwrap_or_else(PoisonError::into_inner).get(id).cloned();
        found.ok_or_else(|| Reject::new(Reason::UnknownNode, texts::no_such("site", id)))
    }

    /// All sites by name, retired ones included.
    #[must_use]
    pub fn all(&self) -> Vec<KnownSite> {
        let mut all: Vec<_> = self.0.read().unwrap_or_else(PoisonError::into_inner).values().cloned().collect();
        all.sort_by_cached_key(|site| site.name.to_lowercase());
        all
    }
}
