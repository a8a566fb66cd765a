//! Serves `GET /metrics` on a separate port, in the OpenMetrics text format that Prometheus reads.
//!
//! The endpoint is plain, read-only HTTP, and names no customers or goods. Bind it to an address that only your monitoring can reach. Must not know:
//! its service, which supplies its own metrics through [`Observed`].

use std::fmt;
use std::future::Future;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use hyper::body::Incoming;
use hyper::header::CONTENT_TYPE;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::Registry;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;

use crate::tls::Security;
use crate::traffic::Traffic;

/// Maximum concurrent readers; further readers wait.
const READERS: usize = 4;
/// Time that a reader has to send its request and read the response.
const PATIENCE: Duration = Duration::from_secs(10);
/// The format as `Content-Type` names it.
const FORMAT: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The current value of one metric.
#[derive(Clone, Debug, PartialEq)]
pub struct Figure {
    /// `stockmesh_<service>_<what>`, with the unit at its end.
    pub name: &'static str,
    /// Description.
    pub help: &'static str,
    /// Names and values.
    pub labels: Vec<(&'static str, String)>,
    /// Value.
    pub value: f64,
}

impl Figure {
    /// A figure of the whole service. Whole numbers are exact up to 2^53.
    #[must_use]
    pub fn new(name: &'static str, help: &'static str, value: u64) -> Self {
        Self { name, help, labels: Vec::new(), value: value as f64 }
    }

    /// Of one of many.
    #[must_use]
    pub fn of(mut self, label: &'static str, value: &str) -> Self {
        self.labels.push((label, value.to_owned()));
        self
    }
}

/// A future that yields the metrics.
pub type Reading<'a> = Pin<Box<dyn Future<Output = Vec<Figure>> + Send + 'a>>;

/// A service that reports metrics.
pub trait Observed: Send + Sync + 'static {
    /// Returns the current metrics.
    fn figures(&self) -> Reading<'_>;
}

/// Address and service of monitoring.
#[derive(Clone)]
pub struct Monitoring {
    /// Address to listen on.
    pub listen: SocketAddr,
    /// The service that gives the figures.
    pub observed: Arc<dyn Observed>,
}

impl fmt::Debug for Monitoring {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Monitoring").field("listen", &self.listen).finish_non_exhaustive()
    }
}

/// Metrics grouped by name, as the format requires.
#[derive(Debug)]
struct Read(Vec<Figure>);

impl Collector for Read {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        for figures in self.0.chunk_by(|one, next| one.name == next.name) {
            let Some(first) = figures.first() else { continue };
            let mut metric = encoder.encode_descriptor(first.name, first.help, None, MetricType::Gauge)?;
            for Figure { labels, value, .. } in figures {
                if labels.is_empty() {
                    metric.encode_gauge(value)?;
                } else {
                    metric.encode_family(labels)?.encode_gauge(value)?;
                }
            }
        }
        Ok(())
    }
}

/// Serves requests until the future is dropped.
pub(crate) async fn serve(listener: TcpListener, observed: Arc<dyn Observed>, traffic: Traffic, security: Security) {
    let readers = Arc::new(Semaphore::new(READERS));
    loop {
        // It is never closed.
        let Ok(reader) = Arc::clone(&readers).acquire_owned().await else { return };
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => {
                tracing::warn!(%error, "monitoring can't connect");
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            }
        };
        let (observed, traffic, security) = (Arc::clone(&observed), traffic.clone(), security.clone());
        tokio::spawn(async move {
            let _reader = reader;
            // One that is slow or breaks off asks again: nothing depends on it.
            let _ = tokio::time::timeout(PATIENCE, answer(stream, &*observed, &traffic, &security)).await;
        });
    }
}

async fn answer(
    stream: TcpStream,
    observed: &dyn Observed,
    traffic: &Traffic,
    security: &Security,
) -> Result<(), hyper::Error> {
    let page = service_fn(async |request: Request<Incoming>| -> Result<Response<String>, fmt::Error> {
        let mut response = Response::new(String::new());
        match (request.method(), request.uri().path()) {
            (&Method::GET, "/metrics") => {
                let mut figures = observed.figures().await;
                figures.extend(security.figures());
                *response.body_mut() = text(figures, traffic)?;
                response.headers_mut().insert(CONTENT_TYPE, hyper::header::HeaderValue::from_static(FORMAT));
            }
            _ => {
                *response.status_mut() = StatusCode::NOT_FOUND;
                *response.body_mut() = "only GET /metrics is answered here\n".to_owned();
            }
        }
        Ok(response)
    });
    http1::Builder::new().keep_alive(false).serve_connection(TokioIo::new(stream), page).await
}

fn text(mut figures: Vec<Figure>, traffic: &Traffic) -> Result<String, fmt::Error> {
    figures.sort_by_key(|figure| figure.name);
    let mut registry = Registry::default();
    traffic.register(&mut registry);
    registry.register_collector(Box::new(Read(figures)));
    let mut text = String::new();
    encode(&mut text, &registry)?;
    Ok(text)
}
