//! Opens a process's copies, and starts the tasks that follow the desk and the coordinator. A node without a desk has none of the desk's copies.
//!
//! Must not know: the content of the copies.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use stockmesh_service::access::ConfiguredRefundLimits;
use stockmesh_service::access::provider::TokenCheck;
use stockmesh_service::clock::now_ms;
use stockmesh_service::{Cluster, Dialer, Security};
use stockmesh_types::{Currency, NodeId, PrincipalKind};
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::actor::NodeHandle;
use crate::backup::folder::Folder;
use crate::config::{Config, NodeSettings};
use crate::copies::badges::Badges;
use crate::copies::business_settings::GroupSettings;
use crate::copies::items::SiteItems;
use crate::copies::polling::poll;
use crate::copies::prices::{CounterTerms, SitePrices};
use crate::copies::promotions::{Counter, SitePromotions};
use crate::copies::recipients::{self, Recipients};
use crate::copies::side_file;
use crate::copies::sites::Sites;
use crate::decisions::{self, Decisions};
use crate::gift_cards::GiftCards;
use crate::grpc::NodeApi;

/// Deadline of a call. A customer may be waiting for it.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The tasks that run until shutdown.
pub(super) struct Tasks<'a> {
    pub config: &'a Config,
    pub security: &'a Security,
    pub stopping: &'a watch::Receiver<bool>,
    pub running: JoinSet<()>,
}

impl Tasks<'_> {
    fn peer(&self, kind: PrincipalKind, addresses: &[String]) -> Option<Cluster> {
        (!addresses.is_empty()).then(|| Cluster::new(Dialer::of(kind, self.security), addresses.to_vec(), TIMEOUT))
    }

    pub fn desk(&self) -> Option<Cluster> {
        self.peer(PrincipalKind::Desk, &self.config.desk)
    }

    pub fn coordinator(&self) -> Option<Cluster> {
        self.peer(PrincipalKind::Coordinator, &self.config.coordinator)
    }

    fn folder(&self, node: &NodeId) -> Folder {
        Folder::new(&self.config.data_dir, node)
    }

    /// The node in whose name the process fetches what its nodes share.
    fn first_node(&self) -> Option<NodeId> {
        self.config.nodes.first().map(|first| first.id.clone())
    }

    pub fn group_settings(&mut self) -> anyhow::Result<GroupSettings> {
        let Config { refund_limits, daily_refund_limits, data_dir, .. } = self.config;
        let limits = ConfiguredRefundLimits::new(refund_limits, daily_refund_limits)?;
        let group = GroupSettings::open(data_dir, limits).context("the file of tax rates and refund limits")?;
        if let (Some(node), Some(coordinator)) = (self.first_node(), self.coordinator()) {
            let (copy, stopping) = (group.clone(), self.stopping.clone());
            let data = "tax rates and refund limits";
            self.running.spawn(async move { poll(&node, data, || copy.refresh(&coordinator), stopping).await });
        }
        Ok(group)
    }

    pub fn sites(&mut self) -> Sites {
        let (Some(node), Some(desk)) = (self.first_node(), self.desk()) else { return Sites::default() };
        let sites = Sites::open(&self.config.data_dir, desk.clone());
        let (copy, stopping) = (sites.clone(), self.stopping.clone());
        self.running.spawn(async move { poll(&node, "sites", || copy.refresh(&node, &desk), stopping).await });
        sites
    }

    /// Only opens them, because the store needs them before the node runs.
    pub fn recipients(&self, node: &NodeId) -> anyhow::Result<Option<Recipients>> {
        let file = self.folder(node).recipients;
        let Some(desk) = self.desk() else {
            side_file::remove(&file)?;
            return Ok(None);
        };
        Ok(Some(Recipients::open(&file)?.with_desk(&desk)))
    }

    pub fn follow_recipients(&mut self, id: &NodeId, node: &NodeHandle, recipients: &Recipients) {
        let Some(desk) = self.desk() else { return };
        self.running.spawn(recipients::follow_labels(recipients.clone(), id.clone(), self.stopping.clone()));
        let fetching =
            recipients::Fetching { node: node.clone(), id: id.clone(), desk, recipients: recipients.clone() };
        self.running.spawn(recipients::follow(fetching, self.stopping.clone()));
    }

    pub fn badges(&mut self, node: &NodeId) -> anyhow::Result<Badges> {
        let file = self.folder(node).badges;
        let Some(desk) = self.desk() else {
            side_file::remove(&file)?;
            return Ok(Badges::default());
        };
        let badges = Badges::open(&file)?;
        let (copy, node, stopping) = (badges.clone(), node.clone(), self.stopping.clone());
        self.running.spawn(async move { poll(&node, "badges", || copy.refresh(&node, &desk), stopping).await });
        Ok(badges)
    }

    pub fn items(&mut self, node: &NodeId) -> anyhow::Result<SiteItems> {
        let Some(desk) = self.desk() else { return Ok(SiteItems::default()) };
        let (items, has_pages) = (SiteItems::open(&self.folder(node).items)?, self.config.floor.is_some());
        let (copy, node, stopping) = (items.clone(), node.clone(), self.stopping.clone());
        self.running
            .spawn(async move { poll(&node, "items", || copy.refresh(&node, &desk, has_pages), stopping).await });
        Ok(items)
    }

    /// A counter's prices, with its promotions. A counter with its own price table has neither.
    pub fn prices(&mut self, settings: &NodeSettings, group: &GroupSettings) -> anyhow::Result<SitePrices> {
        let counter = self.config.floor.as_ref().and_then(|floor| floor.counter.as_ref());
        let (Some(counter), Some(desk)) = (counter.filter(|counter| counter.prices.is_none()), self.desk()) else {
            return Ok(SitePrices::default());
        };
        let terms = CounterTerms {
            channel: counter.channel.clone(),
            currency: Currency::entered(&counter.currency)?,
            tax_jurisdiction: counter.tax_jurisdiction.clone(),
            tax_ppm: counter.tax_ppm,
            postal_code: counter.postal_code.clone(),
            group: group.clone(),
        };
        let place = Counter {
            node: settings.id.clone(),
            channel: terms.channel.clone(),
            currency: terms.currency,
            country: terms.country(),
            offsets: settings.days(now_ms())?.offsets,
        };
        let folder = self.folder(&settings.id);
        let promotions = Arc::new(SitePromotions::open(&folder.promotions, place, desk.clone())?);
        let (copy, node, stopping) = (Arc::clone(&promotions), settings.id.clone(), self.stopping.clone());
        self.running.spawn(async move { poll(&node, "promotions", || copy.refresh(), stopping).await });
        let prices = SitePrices::open(&folder.prices, terms)?.with_promotions(promotions);
        let (copy, node, stopping) = (prices.clone(), settings.id.clone(), self.stopping.clone());
        self.running.spawn(async move { poll(&node, "prices", || copy.refresh(&node, &desk), stopping).await });
        Ok(prices)
    }

    /// Connects the desk's gift cards, and starts releasing each node's unused holds.
    pub fn with_gift_cards(&mut self, api: NodeApi) -> NodeApi {
        let Some(cards) = self.desk().map(GiftCards::at) else { return api };
        for (id, hosted) in api.nodes() {
            self.running.spawn(cards.clone().follow(id.clone(), hosted.node.clone(), self.stopping.clone()));
        }
        api.with_gift_cards(cards)
    }

    /// Stored decisions wait until the node has a desk to report to.
    pub fn follow_decisions(
        &mut self,
        node: &NodeId,
        api: &NodeApi,
        tokens: Option<Arc<TokenCheck>>,
    ) -> anyhow::Result<()> {
        let Some(desk) = self.desk() else { return Ok(()) };
        let (decisions, security) = (Decisions::open(&self.folder(node).decisions)?, self.security.clone());
        let following =
            decisions::Following { node: node.clone(), api: api.clone(), desk, security, tokens, decisions };
        self.running.spawn(decisions::follow(following, self.stopping.clone()));
        Ok(())
    }
}
