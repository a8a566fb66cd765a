//! Polls the desk or the coordinator every few seconds for data that a node keeps outside its feed: badges, prices, tax rates.
//!
//! Must not know: the content of the requests, or how the answers are kept.

use std::fmt::Display;
use std::time::Duration;

use stockmesh_types::NodeId;
use tokio::sync::watch;

/// Polling interval. While the link is up, a revoked badge or an old price stays valid for at most this long.
const PERIOD: Duration = Duration::from_secs(5);

/// Polls until shutdown. The inner error of `ask` comes from the peer; the node then keeps using its current `data`.
pub async fn poll<E: Display, Asked: Future<Output = Result<Result<(), String>, E>>>(
    node: &NodeId,
    data: &str,
    ask: impl Fn() -> Asked,
    stopping: watch::Receiver<bool>,
) {
    poll_every(PERIOD, node, data, ask, stopping).await;
}

async fn poll_every<E: Display, Asked: Future<Output = Result<Result<(), String>, E>>>(
    period: Duration,
    node: &NodeId,
    data: &str,
    ask: impl Fn() -> Asked,
    mut stopping: watch::Receiver<bool>,
) {
    let polling = async {
        let mut answers = true;
        loop {
            match ask().await {
                Ok(Ok(())) => answers = true,
                Ok(Err(error)) => {
                    // Once for each silence.
                    if answers {
                        tracing::info!(%node, data, error, "the source of the data does not answer: the node goes on with what it has");
                    }
                    answers = false;
                }
                Err(error) => tracing::warn!(%node, data, %error, "fetched data are not stored"),
            }
            tokio::time::sleep(period).await;
        }
    };
    tokio::select! {
        () = polling => {}
        _ = stopping.wait_for(|stop| *stop) => {}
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
        let answers = [Ok(Err("down".to_owned())), Err("the disk is full"), Ok(Ok(()))];
        let ask = || {
            let answer = answers.get(asked.fetch_add(1, Ordering::Relaxed)).cloned();
            if answer.is_none() {
                stop.send_replace(true);
            }
            async move { answer.unwrap_or(Ok(Ok(()))) }
        };
        poll_every(Duration::from_millis(1), &NodeId::new("dc-1").unwrap(), "prices", ask, stopping).await;
        assert!(asked.load(Ordering::Relaxed) > answers.len());
    }
}
