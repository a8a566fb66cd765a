//! Serves web pages over HTTP/1.1 on a separate port. Handles connections, the certificate and forms.
//!
//! A service supplies the request handler, usually an `axum` router, and the headers of its responses.
//!
//! Must not know: the content of pages, sessions.

pub mod forms;
pub mod problem;
mod tls;

use std::convert::Infallible;
use std::error::Error;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use hyper::body::{Body, Incoming};
use hyper::header::{HeaderName, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::error::Elapsed;
use tower_service::Service;

pub use tls::{PageTls, PageTlsError};

/// Style sheet shared by all pages. A service's own sheet follows it.
pub const PARTS: &str = include_str!("parts.css");

/// Connections at a time; more wait to be accepted.
const CONNECTIONS: usize = 1_024;
/// How long a browser may take for a handshake, or to send the head of a request.
const PATIENCE: Duration = Duration::from_secs(15);
/// Time limit from a request's headers to its response. A handheld that left the Wi-Fi never finishes its request body.
const REQUEST: Duration = Duration::from_secs(120);
/// Tells browsers to come by HTTPS only.
const ONLY_HTTPS: (&str, &str) = ("strict-transport-security", "max-age=31536000");

/// Address of the other side, in the extensions of each request.
#[derive(Clone, Copy, Debug)]
pub struct Peer(pub IpAddr);

/// Default headers of every response.
pub type Headers = &'static [(&'static str, &'static str)];

/// Serves until `stopping` says so.
pub async fn serve<S, B>(
    service: S,
    headers: Headers,
    listener: TcpListener,
    tls: Option<PageTls>,
    mut stopping: watch::Receiver<bool>,
) where
    S: Service<Request<Incoming>, Response = Response<B>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send + 'static,
    B: Body + Send + 'static,
    B::Data: Send,
    B::Error: Into<Box<dyn Error + Send + Sync>>,
{
    let places = Arc::new(Semaphore::new(CONNECTIONS));
    let mut connections = JoinSet::new();
    loop {
        let accept = async {
            // It is never closed.
            let place = Arc::clone(&places).acquire_owned().await.ok();
            (place, listener.accept().await)
        };
        let (place, accepted) = tokio::select! {
            accepted = accept => accepted,
            _ = stopping.wait_for(|down| *down) => break,
        };
        let (stream, peer) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!(%error, "a browser can't connect");
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            }
        };
        let (service, tls) = (service.clone(), tls.clone());
        connections.spawn(async move {
            let _place = place;
            connect(service, headers, stream, peer, tls).await;
        });
        while connections.try_join_next().is_some() {}
    }
    // A page that is half written is asked for again.
    connections.shutdown().await;
}

async fn connect<S, B>(service: S, headers: Headers, stream: TcpStream, peer: SocketAddr, tls: Option<PageTls>)
where
    S: Service<Request<Incoming>, Response = Response<B>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send + 'static,
    B: Body + Send + 'static,
    B::Data: Send,
    B::Error: Into<Box<dyn Error + Send + Sync>>,
{
    // It makes answers faster, and nothing depends on it.
    let _ = stream.set_nodelay(true);
    let Some(tls) = tls else {
        answer(service, headers, stream, peer.ip(), false, REQUEST).await;
        return;
    };
    match tokio::time::timeout(PATIENCE, tls.accept(stream)).await {
        Ok(Ok(stream)) => answer(service, headers, stream, peer.ip(), true, REQUEST).await,
        Ok(Err(error)) => tracing::debug!(%peer, %error, "a browser did not finish its handshake"),
        Err(_) => tracing::debug!(%peer, "a browser did not finish its handshake in time"),
    }
}

async fn answer<S, B>(
    service: S,
    headers: Headers,
    stream: impl AsyncRead + AsyncWrite + Unpin + Send,
    peer: IpAddr,
    secure: bool,
    limit: Duration,
) where
    S: Service<Request<Incoming>, Response = Response<B>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send + 'static,
    B: Body + Send + 'static,
    B::Data: Send,
    B::Error: Into<Box<dyn Error + Send + Sync>>,
{
    let service = service_fn(move |mut request: Request<Incoming>| {
        let mut service = service.clone();
        async move {
            request.extensions_mut().insert(Peer(peer));
            // The error ends the connection, and makes room for another one.
            let Ok(answer) = tokio::time::timeout(limit, service.call(request)).await?;
            Ok::<_, Elapsed>(with_headers(answer, headers, secure))
        }
    });
    let served: Result<(), hyper::Error> = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(PATIENCE)
        .serve_connection(TokioIo::new(stream), service)
        .await;
    if let Err(error) = served {
        tracing::debug!(%peer, %error, "a connection of a browser broke off");
    }
}

fn with_headers<B>(mut answer: Response<B>, headers: Headers, secure: bool) -> Response<B> {
    for (name, value) in headers.iter().copied().chain(secure.then_some(ONLY_HTTPS)) {
        let of_answer = answer.headers_mut();
        of_answer.entry(HeaderName::from_static(name)).or_insert(HeaderValue::from_static(value));
    }
    answer
}

#[cfg(test)]
mod tests {
    use std::future::{Pending, pending};
    use std::task::{Context, Poll};

    use tokio::io::AsyncWriteExt as _;

    use super::*;

    /// Waits for a body that does not end.
    #[derive(Clone)]
    struct Waits;

    impl Service<Request<Incoming>> for Waits {
        type Response = Response<String>;
        type Error = Infallible;
        type Future = Pending<Result<Response<String>, Infallible>>;

        fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
            Poll::Ready(Ok(()))
        }

        fn call(&mut self, _: Request<Incoming>) -> Self::Future {
            pending()
        }
    }

    #[tokio::test]
    async fn a_request_that_does_not_end_makes_room_for_others() {
        let (mut browser, stream) = tokio::io::duplex(1_024);
        browser.write_all(b"POST / HTTP/1.1\r\nhost: here\r\ncontent-length: 9\r\n\r\n").await.unwrap();
        let served = answer(Waits, &[], stream, [127, 0, 0, 1].into(), false, Duration::from_millis(20));
        tokio::time::timeout(Duration::from_secs(10), served).await.expect("the connection ends");
    }

    #[test]
    fn an_answer_keeps_the_headers_that_it_has() {
        let headers: Headers = &[("cache-control", "no-store"), ("x-content-type-options", "nosniff")];
        let answer = Response::builder().header("cache-control", "max-age=60").body(()).unwrap();
        let answer = with_headers(answer, headers, true);
        assert_eq!(answer.headers()["cache-control"], "max-age=60");
        assert_eq!(answer.headers()["x-content-type-options"], "nosniff");
        assert!(answer.headers().contains_key(ONLY_HTTPS.0));
        assert!(!with_headers(Response::new(()), headers, false).headers().contains_key(ONLY_HTTPS.0));
    }
}
