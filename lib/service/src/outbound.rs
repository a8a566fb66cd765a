//! TCP connections to other companies' servers: direct, or through the company's HTTP proxy.
//!
//! Must not know: TLS, requests, which hosts may be dialled.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt as _};
use hyper::Uri;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::Tunnel;
use serde::Deserialize;
use tokio::net::{TcpStream, lookup_host};
use tower_service::Service as _;

/// Timeout for connecting, however long the request itself may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Time after which a host's next address is tried as well (RFC 8305).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// An HTTP proxy, as the settings name it: `http://proxy.example:3128`. It opens tunnels (`CONNECT`), so TLS ends at the server.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Proxy(Uri);

impl TryFrom<String> for Proxy {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        if text.contains('@') {
            return Err("a proxy with a user or a password is not supported");
        }
        let is_valid = |uri: &Uri| uri.scheme_str() == Some("http") && uri.port().is_some() && uri.path() == "/";
        text.parse().ok().filter(is_valid).map(Self).ok_or("write a proxy as http://HOST:PORT")
    }
}

impl Proxy {
    /// Opens a tunnel to `host:port`.
    async fn tunnel(&self, target: &str) -> io::Result<TcpStream> {
        let destination: Uri = target.parse().map_err(io::Error::other)?;
        let opening = Tunnel::new(self.0.clone(), HttpConnector::new()).call(destination);
        match opening.await {
            Ok(stream) => Ok(stream.into_inner()),
            Err(error) => Err(io::Error::other(format!("the proxy {} does not connect to {target}: {error}", self.0))),
        }
    }
}

/// Connects to a host by its name or IP address. With a proxy, the proxy resolves the name.
///
/// # Errors
/// The name is unknown, no address answers within 10 s, or the proxy refuses.
pub async fn connect(host: &str, port: u16, proxy: Option<&Proxy>) -> io::Result<TcpStream> {
    match proxy {
        Some(proxy) if host.contains(':') => in_time(proxy.tunnel(&format!("[{host}]:{port}"))).await,
        Some(proxy) => in_time(proxy.tunnel(&format!("{host}:{port}"))).await,
        None => {
            let addresses: Vec<_> = lookup_host((host, port)).await?.collect();
            connect_to(&addresses, None).await
        }
    }
}

/// Connects to the first of these addresses that answers. A proxy is given the address and no name, so it can't lead to another address.
///
/// # Errors
/// No address answers within 10 s, or the proxy refuses.
pub async fn connect_to(addresses: &[SocketAddr], proxy: Option<&Proxy>) -> io::Result<TcpStream> {
    let attempts: Vec<_> = addresses.iter().map(|address| attempt(*address, proxy)).collect();
    in_time(first_success(attempts)).await
}

async fn attempt(address: SocketAddr, proxy: Option<&Proxy>) -> io::Result<TcpStream> {
    match proxy {
        Some(proxy) => proxy.tunnel(&address.to_string()).await,
        None => TcpStream::connect(address).await,
    }
}

async fn in_time(connecting: impl Future<Output = io::Result<TcpStream>>) -> io::Result<TcpStream> {
    let late = |_| io::Error::new(io::ErrorKind::TimedOut, format!("no connection in {} s", CONNECT_TIMEOUT.as_secs()));
    tokio::time::timeout(CONNECT_TIMEOUT, connecting).await.map_err(late)?
}

/// Starts each attempt when an earlier one fails or is slow, so that a dead route doesn't use up the timeout.
async fn first_success<T, F: Future<Output = io::Result<T>>>(attempts: Vec<F>) -> io::Result<T> {
    let (mut waiting, mut running) = (attempts.into_iter(), FuturesUnordered::new());
    let mut failure = io::Error::other("the host has no address");
    loop {
        running.extend(waiting.next());
        match tokio::time::timeout(ATTEMPT_DELAY, running.next()).await {
            Ok(Some(Ok(connection))) => return Ok(connection),
            Ok(Some(Err(error))) => failure = error,
            Ok(None) => return Err(failure),
            Err(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use futures::future::{pending, ready};

    use super::*;

    #[test]
    fn a_proxy_is_a_host_and_a_port() {
        for (text, is_valid) in [
            ("http://proxy.example:3128", true),
            ("http://[::1]:3128/", true),
            ("proxy.example:3128", false),
            ("http://proxy.example", false),
            ("https://proxy.example:3128", false),
            ("http://proxy.example:3128/proxy.pac", false),
            ("http://dana:secret@proxy.example:3128", false),
        ] {
            assert_eq!(Proxy::try_from(text.to_owned()).is_ok(), is_valid, "{text}");
        }
    }

    #[tokio::test]
    async fn an_address_that_never_answers_does_not_hold_up_the_next() {
        let refused = || ready(Err::<u8, _>(io::Error::other("refused"))).boxed();
        let attempts = vec![pending().boxed(), refused(), ready(Ok(3)).boxed()];
        assert_eq!(first_success(attempts).await.unwrap(), 3);
        assert_eq!(first_success(vec![refused(), refused()]).await.unwrap_err().to_string(), "refused");
    }
}
