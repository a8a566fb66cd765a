//! Polls the desk or the coordinator every few seconds for data that a node keeps outside its feed: badges, prices, tax rates.
//!
//! Must not know: the content of the requests, or how the answers are kept.

use std::time::Duration;

use stockmesh_service::status::explain;
use stockmesh_types::{NodeId, Reject};
use tokio::sync::watch;
use tonic::Status;

use super::side_file::FileError;

/// Polling interval. While the link is up, a revoked badge or an old price stays valid for at most this long.
const PERIOD: Duration = Duration::from_secs(5);

/// Why a round ended early. The node keeps using its current data, and the next round tries again.
#[derive(Clone, Debug)]
pub enum RoundError {
    /// The peer refused, or gave no answer.
    Peer(String),
    /// The node could not store the answer.
    Local(String),
}

impl From<Status> for RoundError {
    fn from(status: Status) -> Self {
        Self::Peer(explain(&status))
    }
}

impl From<FileError> for RoundError {
    fn from(error: FileError) -> Self {
        Self::Local(error.to_string())
    }
}

impl From<std::io::Error> for RoundError {
    fn from(error: std::io::Error) -> Self {
        Self::Local(error.to_string())
    }
}

impl From<Reject> for RoundError {
    fn from(reject: Reject) -> Self {
        Self::Local(reject.to_string())
    }
}

/// Outcome of one poll.
pub type Round = Result<(), RoundError>;

/// Polls until shutdown. `data` names the subject in the log.
pub async fn poll<Asked: Future<Output = Round>>(
    node: &NodeId,
    data: &str,
    ask: impl Fn() -> Asked,
    stopping: watch::Receiver<bool>,
) {
    until_stopped(poll_every(PERIOD, node, data, ask), stopping).await;
}

pub(crate) async fn until_stopped(work: impl Future<Output = ()>, mut stopping: watch::Receiver<bool>) {
    tokio::select! {
        () = work => {}
        _ = stopping.wait_for(|stop| *stop) => {}
    }
}

async fn poll_every<Asked: Future<Output = Round>>(
    period: Duration,
    node: &NodeId,
    data: &str,
    ask: impl Fn() -> Asked,
) {
    let mut answers = true;
    loop {
        match ask().await {
            Ok(()) => answers = true,
            Err(RoundError::Peer(error)) => {
                // Once for each silence.
                if answers {
                    tracing::info!(%node, data, error, "the source of the data does not answer: the node goes on with what it has");
                }
                answers = false;
            }
            Err(RoundError::Local(error)) => tracing::warn!(%node, data, %error, "fetched data are not stored"),
        }
        tokio::time::sleep(period).await;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test]
    async fn neither_a_silent_desk_nor_a_fault_ends_the_polling() {
        let (stop, stopping) = watch::channel(false);
        let asked = AtomicUsize::new(0);
        let answers = [Err(RoundError::Peer("down".into())), Err(RoundError::Local("the disk is full".into())), Ok(())];
        let ask = || {
            let answer = answers.get(asked.fetch_add(1, Ordering::Relaxed)).cloned();
            if answer.is_none() {
                stop.send_replace(true);
            }
            async move { answer.unwrap_or(Ok(())) }
        };
        let node = NodeId::new("dc-1").unwrap();
        until_stopped(poll_every(Duration::from_millis(1), &node, "prices", ask), stopping).await;
        assert!(asked.load(Ordering::Relaxed) > answers.len());
    }
}
