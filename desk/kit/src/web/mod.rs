//! Pages for people and JSON for their systems: HTTP/1.1 on a port of its own, with a certificate that browsers trust.
//!
//! The capabilities' routers produce every response. Each page corresponds to a method of the contract, and is open to the same callers.
//! Must not know: the content of pages.

pub mod flash;
pub mod locale;
pub mod page;
pub mod problem;
pub mod request;
pub mod service_client;
pub mod stale_cache;
pub mod state;
pub mod texts;
pub mod upload;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use stockmesh_service::web::{Headers, PARTS, PageTls, PageTlsError};
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::Desk;
use crate::config::Pages;

/// Headers of every response. They forbid third-party content, framing and caching, and keep URLs from leaking to other sites.
const HEADERS: Headers = &[
    (
        "content-security-policy",
        "default-src 'none'; style-src 'self'; img-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "same-origin"),
    ("cache-control", "no-store"),
];

/// Everything that is served.
pub fn router(desk: &Arc<Desk>) -> Router {
    let style = || async {
        let day = [("content-type", "text/css; charset=utf-8"), ("cache-control", "max-age=86400")];
        (day, [PARTS, include_str!("style.css")].concat())
    };
    // Everyone begins on the first page that is theirs.
    let home = |visitor: request::Visitor| async move { page::redirect(page::home(&visitor)) };
    let own = Router::new()
        .route("/", get(home))
        .with_state(Arc::clone(desk))
        .route("/style.css", get(style))
        .fallback(problem::nothing_there);
    desk.config.capabilities.iter().fold(own, |router, capability| router.merge(capability.pages(desk)))
}

/// Binds the address of pages.
///
/// # Errors
/// Another process has the address.
pub async fn bind(pages: &Pages) -> std::io::Result<TcpListener> {
    TcpListener::bind(pages.listen).await
}

/// Opens the certificate of the settings; `None`: plain HTTP on loopback.
///
/// # Errors
/// [`PageTlsError`].
pub fn tls(pages: &Pages) -> Result<Option<PageTls>, PageTlsError> {
    let files = pages.cert.as_deref().zip(pages.key.as_deref());
    files.map(|(cert, key)| PageTls::open(cert, key)).transpose()
}

/// Serves until the desk shuts down.
pub async fn serve(router: Router, listener: TcpListener, tls: Option<PageTls>, stopping: watch::Receiver<bool>) {
    stockmesh_service::web::serve(router, HEADERS, listener, tls, stopping).await;
}
