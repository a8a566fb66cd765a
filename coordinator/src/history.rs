//! Asks other replicas for the acknowledged entries of finance's feed that this replica lacks. Snapshots do not contain these entries.
//!
//! Without this, replacing each replica once would lose all such entries. A finance service restored from a backup could then not catch up. The
//! entries are fetched in the background, one piece at a time.

use std::time::Duration;

use stockmesh_proto::entry::Head;
use stockmesh_proto::raft::v1::replica_service_client::ReplicaServiceClient;
use stockmesh_proto::raft::v1::{GetFeedPieceRequest, GetFeedPieceResponse};
use stockmesh_service::Dialer;
use stockmesh_types::{FeedId, HOUR_MS, LogTime};
use tokio::sync::watch;
use tonic::Request;

use crate::driver::{Control, Handle};
use crate::outbox::{Missing, OutboxFault, Piece, Retention, reads_again};
use crate::storage::StorageFault;
use crate::transport::MAX_RAFT_BYTES;

/// Delay before the first check for missing entries. A replica that has just started must first learn its feeds' positions from the log.
const FIRST: Duration = Duration::from_secs(2);
/// Longest delay between checks. The delay doubles each time, because entries that expired or that no replica has stay missing.
const LONGEST: Duration = Duration::from_secs(60);
const PATIENCE: Duration = Duration::from_secs(10);
/// Entries that would expire within this time are not fetched.
const MARGIN_MS: i64 = HOUR_MS;

/// Runs until the process goes down.
pub async fn run(handle: Handle, dialer: Dialer, retention: Retention, mut shutdown: watch::Receiver<bool>) {
    let mut pause = FIRST;
    loop {
        let round = async {
            tokio::time::sleep(pause).await;
            let feeds: Vec<FeedId> = handle
                .state()
                .read()
                .feed_heads()
                .map(|standing| standing.feed)
                .filter(|feed| reads_again(&feed.destination))
                .collect();
            for feed in &feeds {
                if let Err(fault) = refill(&handle, &dialer, feed, retention).await {
                    tracing::warn!(%feed, %fault, "entries that finance has confirmed can't be fetched; tried again");
                }
            }
            // A fresh replica has no feeds before its snapshot has come.
            if feeds.is_empty() { FIRST } else { (2 * pause).min(LONGEST) }
        };
        pause = tokio::select! {
            next = round => next,
            _ = shutdown.wait_for(|down| *down) => return,
        };
    }
}

/// Fetches all missing entries that other replicas have.
async fn refill(handle: &Handle, dialer: &Dialer, feed: &FeedId, retention: Retention) -> Result<(), OutboxFault> {
    let mut fetched = 0;
    loop {
        let (outbox, destination) = (handle.outbox().clone(), feed.destination.clone());
        let Some(missing) = blocking(move || outbox.missing(&destination)).await? else { break };
        let now = handle.state().read().log_time();
        let since = LogTime(now.0.saturating_sub(retention.keep_ms).saturating_add(MARGIN_MS));
        let Some(piece) = ask_all(handle, dialer, feed, missing, since).await else { break };
        let count = piece.entries.len();
        let (outbox, feed) = (handle.outbox().clone(), feed.clone());
        if !blocking(move || outbox.fill(&feed, missing, piece, now)).await? {
            tracing::warn!(upto = missing.upto.seq, "another replica sent entries that do not fit");
            break;
        }
        fetched += count;
        handle.tell(Control::WantScrub).await;
    }
    if fetched > 0 {
        tracing::info!(%feed, fetched, "fetched entries that finance has confirmed from other replicas");
    }
    Ok(())
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, OutboxFault> + Send + 'static,
) -> Result<T, OutboxFault> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| StorageFault::Corrupt(format!("the work broke off: {error}")))?
}

/// Returns the first non-empty answer from the other replicas.
async fn ask_all(handle: &Handle, dialer: &Dialer, feed: &FeedId, missing: Missing, since: LogTime) -> Option<Piece> {
    let identity = handle.identity();
    let board = handle.board();
    let members: Vec<(u64, &str)> = board.members.addresses().collect();
    for (peer, address) in members.into_iter().filter(|(peer, _)| *peer != identity.replica_id) {
        let Ok(channel) = dialer.channel(address) else { continue };
        let mut request = Request::new(GetFeedPieceRequest {
            group: identity.group,
            incarnation: identity.incarnation,
            from_replica: identity.replica_id,
            destination: feed.destination.clone(),
            upto_seq: missing.upto.seq,
            after_seq: missing.after,
            confirmed_after_ms: since.0,
        });
        request.set_timeout(PATIENCE);
        let mut client = ReplicaServiceClient::new(channel).max_decoding_message_size(MAX_RAFT_BYTES);
        match tokio::time::timeout(PATIENCE, client.get_feed_piece(request)).await {
            Ok(Ok(answer)) => {
                if let Some(piece) = piece_of(answer.into_inner()) {
                    return Some(piece);
                }
            }
            Ok(Err(status)) => tracing::debug!(peer, error = status.message(), "a replica gives no confirmed entries"),
            Err(_) => {}
        }
    }
    None
}

fn piece_of(answer: GetFeedPieceResponse) -> Option<Piece> {
    let GetFeedPieceResponse { entries, base, confirmed_time_ms } = answer;
    let base = Head::from_wire(base.as_ref()?)?;
    let acknowledged = (confirmed_time_ms > 0).then_some(LogTime(confirmed_time_ms));
    (!entries.is_empty()).then_some(Piece { base, entries, acknowledged })
}
