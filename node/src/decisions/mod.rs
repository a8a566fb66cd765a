//! Decisions that office staff make at the desk about this node's refunds, counts, held goods and exceptions. They arrive over the desk's feed for
//! this node. Each is executed once, and the node's own access rules apply.
//!
//! ```text
//!   desk ══ feed ══▶ file: cursor and decision in one write ──▶ carry_out ──▶ the API's own method, for the person ──▶ file: outcome
//!     ▲                                                                                                                 │
//!     └───────────────── report: outcomes, waiting matters and held goods ◀────── matters ◀─────────────────────────────┘
//! ```
//!
//! This node assigns each decision a request id, which never changes. After a crash the decision is resubmitted, and gets its original answer.
//! Backups do not include the decisions file. A node that lost its disk resumes after the last decision that it had received. The desk then shows the
//! decisions that lack an outcome.
//! Must not know: stock, the business rules that a decision must meet.

mod carry_out;
pub(crate) mod execute;
mod full_count;
pub(crate) mod guards;
pub(crate) mod held_goods;
mod local;
mod matters;
mod order_holds;

use std::sync::Arc;
use std::time::Duration;

use rusqlite::Connection;
use stockmesh_proto::desk::v1::site_service_client::SiteServiceClient;
use stockmesh_proto::desk::v1::{ReportMattersRequest, ReportMattersResponse};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_service::access::provider::TokenCheck;
use stockmesh_service::clock::now_ms;
use stockmesh_service::link::{FeedSink, HelloInfo, LinkState, run_pull};
use stockmesh_service::status::explain;
use stockmesh_service::{Cluster, Dialer, MAX_MESSAGE_BYTES, Security};
use stockmesh_types::{FeedId, NodeId, PrincipalKind, Reject};
use tokio::sync::{Notify, watch};

use crate::copies::decisions;
use crate::copies::side_file::{FileError, SideFile};
use crate::grpc::NodeApi;
pub use execute::Executed;
pub use local::LocalNode;
pub(crate) use local::own_credentials;
pub use matters::Report;

/// Longest time between two reports.
const POLL: Duration = Duration::from_secs(5);
/// Retry delay after a decision that can't be executed yet, or after a file error.
const LATER: Duration = Duration::from_secs(1);
/// Outcomes in one report.
const AT_ONCE: usize = 500;
/// Tells the desk which kinds of decisions this build knows. Raise it with each new kind.
const DECISION_LEVEL: u32 = 4;

/// The decisions of one node. Cheap to clone.
#[derive(Clone)]
pub struct Decisions {
    file: SideFile,
    /// Wakes the task that executes decisions.
    taken: Arc<Notify>,
    /// Wakes the reporting task.
    carried_out: Arc<Notify>,
}

impl Decisions {
    /// Opens or creates the file. An unreadable file is replaced.
    ///
    /// # Errors
    /// SQLite or the disk failed.
    pub fn open(path: &std::path::Path) -> Result<Self, FileError> {
        Ok(Self { file: decisions::open(path)?, taken: Arc::default(), carried_out: Arc::default() })
    }
}

fn failed(error: FileError) -> Reject {
    tracing::error!(%error, "decisions of the office can't be kept: the link waits");
    error.into()
}

impl FeedSink for Decisions {
    async fn cursor(&self, feed: &FeedId) -> Result<Head, Reject> {
        let feed = feed.clone();
        self.file.with(move |connection| decisions::cursor(connection, &feed)).await.map_err(failed)?
    }

    async fn apply(&self, feed: &FeedId, entries: Vec<FeedEntry>) -> Result<Head, Reject> {
        let feed = feed.clone();
        let cursor = self.file.with(move |connection| decisions::take(connection, &feed, &entries, now_ms())).await;
        let cursor = cursor.map_err(failed)??;
        self.taken.notify_one();
        Ok(cursor)
    }
}

/// Parts that are needed to follow the desk.
pub struct Following {
    /// The node.
    pub node: NodeId,
    /// Its API.
    pub api: NodeApi,
    /// The desk and its standby copy.
    pub desk: Cluster,
    /// How connections are secured.
    pub security: Security,
    /// Checks people's tokens; `None`: the desk is trusted.
    pub tokens: Option<Arc<TokenCheck>>,
    /// Store of the decisions.
    pub decisions: Decisions,
}

/// Pulls decisions, executes them and reports their outcomes, until shutdown.
pub async fn follow(following: Following, stopping: watch::Receiver<bool>) {
    let (feed, known) = watch::channel(None);
    let mut stop = stopping.clone();
    tokio::select! {
        () = following.report(&feed) => {}
        () = following.pull(known, stopping) => {}
        () = following.carry_out() => {}
        _ = stop.wait_for(|stop| *stop) => {}
    }
}

impl Following {
    fn local(&self) -> LocalNode {
        LocalNode { node: self.node.clone(), api: self.api.clone() }
    }

    /// Follows the desk's feed until shutdown. Switches when the desk begins a new feed.
    async fn pull(&self, mut known: watch::Receiver<Option<FeedId>>, stopping: watch::Receiver<bool>) {
        loop {
            let feed = known.borrow_and_update().clone();
            if let Some(feed) = feed {
                let link = run_pull(
                    Arc::new(self.decisions.clone()),
                    feed.clone(),
                    feed.participant.clone(),
                    Dialer::of(PrincipalKind::Desk, &self.security),
                    self.desk.addresses().to_vec(),
                    HelloInfo::default(),
                    Arc::new(LinkState::new()),
                    stopping.clone(),
                );
                tokio::select! {
                    // The next report names the feed that follows it.
                    _ = link => {}
                    _ = known.changed() => continue,
                }
            }
            if known.changed().await.is_err() {
                return;
            }
        }
    }

    /// Executes the received decisions in order.
    async fn carry_out(&self) {
        loop {
            match self.carry_out_next().await {
                Ok(true) => {}
                Ok(false) => self.decisions.taken.notified().await,
                Err(later) => {
                    tracing::debug!(node = %self.node, later, "a decision waits");
                    tokio::time::sleep(LATER).await;
                }
            }
        }
    }

    /// Returns false when no decision waits, and an error when the decision must be retried later.
    async fn carry_out_next(&self) -> Result<bool, String> {
        let told = |error: FileError| error.to_string();
        let Some(waiting) = self.decisions.file.with(|connection| decisions::next(connection)).await.map_err(told)?
        else {
            return Ok(false);
        };
        let outcome = self.outcome(&waiting).await?;
        tracing::info!(node = %self.node, decision = outcome.decision_id, done = outcome.done, reason = outcome.reason,
            "a decision of the office is answered");
        self.decisions.file.with(move |connection| decisions::set_outcome(connection, &outcome)).await.map_err(told)?;
        self.decisions.carried_out.notify_one();
        Ok(true)
    }

    /// Reports waiting matters and decision outcomes to the desk, and learns which feed to follow.
    async fn report(&self, feed: &watch::Sender<Option<FeedId>>) {
        let (mut told, mut answers) = (None, true);
        loop {
            match self.report_once(&mut told, feed).await {
                Ok(()) => answers = true,
                Err(error) => {
                    if answers {
                        tracing::info!(node = %self.node, error, "the desk takes no reports: decisions wait there");
                    }
                    answers = false;
                }
            }
            // After a timeout it is time as well.
            let _ = tokio::time::timeout(POLL, self.decisions.carried_out.notified()).await;
        }
    }

    async fn report_once(
        &self,
        told: &mut Option<Report>,
        follow: &watch::Sender<Option<FeedId>>,
    ) -> Result<(), String> {
        let failed = |error: FileError| error.to_string();
        let outcomes =
            self.decisions.file.with(|connection| decisions::outcomes(connection, AT_ONCE)).await.map_err(failed)?;
        // A node that recovers shows nothing: the desk keeps what it has.
        let report = self.local().report().await.ok();
        let news = report.filter(|report| told.as_ref() != Some(report));
        let Report { matters, held_goods, has_more_held_goods } = news.clone().unwrap_or_default();
        let ids: Vec<String> = outcomes.iter().map(|outcome| outcome.decision_id.clone()).collect();
        let request = &ReportMattersRequest {
            node: self.node.to_string(),
            outcomes,
            changed: news.is_some(),
            matters,
            decision_level: DECISION_LEVEL,
            held_goods,
            has_more_held_goods,
        };
        let report = |channel| async move {
            let mut client = SiteServiceClient::new(channel).max_encoding_message_size(MAX_MESSAGE_BYTES);
            client.report_matters(request.clone()).await
        };
        let answer = self.desk.call(report).await.map_err(|status| explain(&status))?;
        let ReportMattersResponse { feed, begin, wants_matters } = answer;
        if news.is_some() {
            *told = news;
        }
        if wants_matters {
            *told = None;
        }
        let feed = feed.as_ref().map(FeedId::from).ok_or("the desk names no feed")?;
        let begin = begin.as_ref().and_then(Head::from_wire).unwrap_or(Head::START);
        let (named, now_ms) = (feed.clone(), now_ms());
        let settle = move |connection: &mut Connection| {
            decisions::reported(connection, &ids, now_ms)?;
            decisions::follow(connection, &named, begin)
        };
        self.decisions.file.with(settle).await.map_err(failed)?;
        follow.send_if_modified(|known| {
            let changes = known.as_ref() != Some(&feed);
            *known = Some(feed);
            changes
        });
        Ok(())
    }
}
