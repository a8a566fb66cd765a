//! Fetches the names and addresses of recipients from the desk. For new work, the node asks within a second. It also asks every few seconds which
//! customers were changed or erased.
//!
//! Must not know: how the answers are kept.

use std::time::Duration;

use stockmesh_proto::desk::v1::FetchRecipientsRequest;
use stockmesh_proto::desk::v1::site_service_client::SiteServiceClient;
use stockmesh_service::clock::now_ms;
use stockmesh_service::status::explain;
use stockmesh_service::{Cluster, MAX_MESSAGE_BYTES};
use stockmesh_types::{NodeId, OrderId};
use tokio::sync::watch;
use tokio::time::Instant;

use super::{File, Recipients};
use crate::actor::NodeHandle;
use crate::copies::polling::until_stopped;
use crate::copies::side_file::FileError;

/// Polling interval for the node's work.
const PERIOD: Duration = Duration::from_secs(1);
/// Polling interval at the desk while no order waits for an answer.
const POLL: Duration = Duration::from_secs(5);
/// Interval between two checks for orders that are done.
const TIDYING: Duration = Duration::from_secs(3_600);
/// Most orders in one request, and most pieces of work in one read.
const AT_ONCE: usize = 500;
/// Retention of recipients after nothing is left to ship, milliseconds: for reprints and returns.
const KEPT_MS: i64 = 30 * 24 * 3_600_000;

/// Fetches the recipients of one node's orders.
pub struct Fetching {
    /// The node.
    pub node: NodeHandle,
    /// Its name.
    pub id: NodeId,
    /// The desk and its standby copy.
    pub desk: Cluster,
    /// Store of the recipients.
    pub recipients: Recipients,
}

/// Position in the node's work, and times of the last steps.
struct Progress {
    /// Number of the last piece of work that was looked at.
    work: u64,
    /// Number of the last piece of work that is not new, also when all work is read again; `None`: none was read yet.
    known: Option<u64>,
    /// When the desk was last asked; `None`: not yet.
    asked: Option<Instant>,
    /// When done orders were last looked for; `None`: not yet.
    tidied: Option<Instant>,
}

fn is_over(since: Option<Instant>, period: Duration) -> bool {
    since.is_none_or(|since| since.elapsed() >= period)
}

/// Fetches until shutdown.
pub async fn follow(fetching: Fetching, stopping: watch::Receiver<bool>) {
    let following = async {
        let mut progress = Progress { work: 0, known: None, asked: None, tidied: None };
        loop {
            let more = fetching.round(&mut progress).await.unwrap_or_else(|error| {
                tracing::warn!(node = %fetching.id, %error, "names and addresses of orders are not fetched");
                false
            });
            fetching.recipients.rounds.send_modify(|rounds| *rounds += 1);
            if !more {
                // The next round begins after the period, or at once when somebody waits.
                let _ = tokio::time::timeout(PERIOD, fetching.recipients.wanted.notified()).await;
            }
        }
    };
    until_stopped(following, stopping).await;
}

impl Fetching {
    /// Reads new work, and asks the desk if something is due. Returns whether there is more to ask at once.
    async fn round(&self, progress: &mut Progress) -> Result<bool, FileError> {
        if is_over(progress.tidied, TIDYING) {
            self.tidy().await?;
            // All work is read again: a recovered node numbers its work anew.
            *progress = Progress { work: 0, tidied: Some(Instant::now()), ..*progress };
        }
        self.take_on(progress).await?;
        let (due, position) = self.recipients.with(|file| file.due(now_ms(), AT_ONCE)).await?;
        let notes = self.recipients.with(File::due_notes).await?;
        if due.is_empty() && notes.is_empty() && !is_over(progress.asked, POLL) {
            return Ok(false);
        }
        progress.asked = Some(Instant::now());
        let (node, full) = (self.id.to_string(), due.len() == AT_ONCE);
        let request = &FetchRecipientsRequest {
            node,
            order_ids: due.clone(),
            position: position.clone(),
            stretches_codes: true,
            notes: notes.clone(),
        };
        let fetch = |channel| async move {
            let mut client = SiteServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
            client.fetch_recipients(request.clone()).await
        };
        let link = &self.recipients.link;
        let answer = match self.desk.call(fetch).await {
            Ok(answer) => answer,
            Err(status) => {
                let error = explain(&status);
                if link.snapshot().last_error.is_empty() {
                    tracing::info!(node = %self.id, error, "the desk does not answer: orders keep the names that are here");
                }
                link.down(&error);
                return Ok(false);
            }
        };
        link.up(&self.desk.addresses().join(", "));
        let more = full || answer.position != position || answer.notes.len() == AT_ONCE;
        let take =
            move |file: &File| file.take_notes(&notes, &answer).and_then(|()| file.take(&due, &answer, now_ms()));
        self.recipients.with(take).await?;
        Ok(more)
    }

    /// Notes the orders of new work.
    async fn take_on(&self, progress: &mut Progress) -> Result<(), FileError> {
        loop {
            let (after, known) = (progress.work, progress.known);
            let look = self.node.read(move |view| {
                let (orders, last) = view.state.orders_taken_on(after, AT_ONCE);
                let known = known.unwrap_or(view.state.meta().accepted);
                Ok((orders, last, known, view.state.orders_given_again(after.max(known), last, view.archive)))
            });
            // A busy node is read again in the next round.
            let Ok((orders, last, known, again)) = look.await else { return Ok(()) };
            progress.known = Some(known.max(last));
            if last == after {
                return Ok(());
            }
            // Work that was given back and comes again may be for another address: an old one must not reach its label.
            self.recipients.with(move |file| file.want(&orders).and_then(|()| file.doubt(&again))).await?;
            progress.work = last;
        }
    }

    /// Notes orders that are done, and deletes recipients whose retention is over.
    async fn tidy(&self) -> Result<(), FileError> {
        let mut after = String::new();
        loop {
            let from = after.clone();
            let orders = self.recipients.with(move |file| file.open_after(&from, AT_ONCE)).await?;
            let Some(last) = orders.last() else { break };
            after.clone_from(last);
            let look = self.node.read(move |view| {
                let is_done = |order: &String| {
                    OrderId::new(order).is_ok_and(|order| !view.state.is_order_open(&order, view.archive))
                };
                Ok(orders.into_iter().filter(is_done).collect::<Vec<_>>())
            });
            let Ok(done) = look.await else { return Ok(()) };
            self.recipients.with(move |file| file.set_done(&done, now_ms())).await?;
        }
        self.recipients.with(|file| file.forget_digests(now_ms() - KEPT_MS)).await?;
        let deleted = self.recipients.with(|file| file.forget(now_ms() - KEPT_MS)).await?;
        if deleted > 0 {
            tracing::info!(node = %self.id, deleted, "names and addresses of orders that were done long ago are deleted");
        }
        Ok(())
    }
}
