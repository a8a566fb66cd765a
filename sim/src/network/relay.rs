//! Links that can be cut: relays between processes and their peers.
//!
//! A cut link passes no data and reports no error, like a pulled cable: open connections stall, and new connections get no answer. When the
//! link is healed, old connections are gone.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// Dialling process and dialled process, by name. Replicas dial each other as [`PEERS`].
pub type Link = (String, String);
/// Name for processes without a relay of their own.
pub const PEERS: &str = "peers";

#[derive(Debug)]
struct Relay {
    address: String,
    open: watch::Sender<bool>,
    task: JoinHandle<()>,
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Relays by link. Without relays, processes dial each other directly.
#[derive(Debug, Default)]
pub struct Relays(BTreeMap<Link, Relay>);

impl Relays {
    /// Starts a relay for each link. `links` gives each relay's target address.
    ///
    /// # Errors
    /// No port is free.
    pub async fn start(links: impl IntoIterator<Item = (Link, String)>) -> std::io::Result<Self> {
        let mut relays = BTreeMap::new();
        for (link, to) in links {
            let listener = TcpListener::bind("127.0.0.1:0").await?;
            let address = listener.local_addr()?.to_string();
            let (open, opened) = watch::channel(true);
            relays.insert(link, Relay { address, open, task: tokio::spawn(accept(listener, to, opened)) });
        }
        Ok(Self(relays))
    }

    /// The address at which `from` reaches `to`.
    #[must_use]
    pub fn address(&self, from: &str, to: &str) -> Option<String> {
        let link = |from: &str| (from.to_owned(), to.to_owned());
        let relay = self.0.get(&link(from)).or_else(|| self.0.get(&link(PEERS)));
        relay.map(|relay| relay.address.clone())
    }

    /// The links.
    pub fn links(&self) -> impl Iterator<Item = &Link> {
        self.0.keys()
    }

    /// Cuts a link, or heals it.
    pub fn set_open(&self, link: &Link, open: bool) {
        if let Some(relay) = self.0.get(link) {
            relay.open.send_replace(open);
        }
    }
}

async fn accept(listener: TcpListener, to: String, opened: watch::Receiver<bool>) {
    loop {
        match listener.accept().await {
            Ok((from, _)) => drop(tokio::spawn(carry(from, to.clone(), opened.clone()))),
            // Too many open files, perhaps: later, then.
            Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}

async fn carry(mut from: TcpStream, to: String, mut opened: watch::Receiver<bool>) {
    // An error means that the relay is gone, and the process with it.
    if opened.wait_for(|open| *open).await.is_err() {
        return;
    }
    // The process is down: so is the connection.
    let Ok(mut other) = TcpStream::connect(&to).await else { return };
    let _ = (from.set_nodelay(true), other.set_nodelay(true));
    let mut cut = opened.clone();
    tokio::select! {
        _ = tokio::io::copy_bidirectional(&mut from, &mut other) => return,
        _ = cut.wait_for(|open| !*open) => {}
    }
    let _ = opened.wait_for(|open| *open).await;
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn a_cut_link_is_silent_and_a_healed_one_takes_new_connections() {
        let echo = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = echo.local_addr().unwrap().to_string();
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = echo.accept().await {
                tokio::spawn(async move {
                    let (mut reader, mut writer) = stream.split();
                    let _ = tokio::io::copy(&mut reader, &mut writer).await;
                });
            }
        });
        let link = ("node-a".to_owned(), "finance".to_owned());
        let relays = Relays::start([(link.clone(), address)]).await.unwrap();
        let at = relays.address("node-a", "finance").unwrap();
        assert_eq!(relays.address("node-b", "finance"), None);
        let mut before = TcpStream::connect(&at).await.unwrap();
        let mut byte = [0];
        before.write_all(b"a").await.unwrap();
        before.read_exact(&mut byte).await.unwrap();
        assert_eq!(&byte, b"a");
        relays.set_open(&link, false);
        let mut during = TcpStream::connect(&at).await.unwrap();
        during.write_all(b"b").await.unwrap();
        relays.set_open(&link, true);
        // Bytes that were sent to a cut link wait for it; connections that stood on it before are over.
        during.read_exact(&mut byte).await.unwrap();
        assert_eq!(&byte, b"b");
        assert!(before.read_exact(&mut byte).await.is_err());
    }
}
