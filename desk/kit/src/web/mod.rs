//! Pages for people and JSON for their systems: HTTP/1.1 on a port of its own, with a certificate that browsers trust.
//!
//! The capabilities' routers produce every response. Each page corresponds to a method of the contract, and is open to the same callers.
//! Must not know: the content of pages.

mod balancer;
mod chart;
mod components;
mod day_chart;
mod editor;
mod export;
mod field;
mod figures;
pub mod flash;
mod icon;
mod list;
pub mod locale;
pub mod mapping;
mod names;
mod navigation;
pub mod page;
mod period;
pub mod problem;
pub mod request;
mod search;
pub mod service_client;
mod site_directory;
mod sku_directory;
mod slot;
pub mod stale_cache;
pub mod state;
mod table;
#[cfg(test)]
mod tests;
pub mod texts;
pub mod upload;
mod upload_counter;
mod waiting;
mod wording;

use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::middleware::{Next, from_fn, from_fn_with_state, map_request_with_state};
use axum::response::Response;
use axum::routing::get;
use stockmesh_service::web::{Headers, PageTls, PageTlsError};
use stockmesh_types::{Reason, Reject};
use tokio::net::TcpListener;
use tokio::sync::watch;

pub use self::chart::trend;
pub use self::components::{
    Change, Tone, action, amounts, badge, card, card_with, facts, hidden, history, is_blank, link_row, menu, more,
    notice, post_form, row, site_menu, steps, tabs,
};
pub use self::day_chart::{ChartUnit, DayChart, Expected};
pub use self::editor::{Editor, Entries};
pub use self::export::{ExportFormat, attachment, download, export_menu};
pub use self::field::Field;
pub use self::figures::{KeyFigure, due_meter, figures, meter};
pub use self::icon::Icon;
pub use self::list::{Batch, List, ListPage, Selection};
pub use self::names::country_name;
pub use self::page::Head;
pub use self::period::{Period, period_picker};
pub use self::problem::{Refusal, Reply};
pub use self::search::{Hit, MAX_HITS, Search};
pub use self::site_directory::{KnownSite, SiteDirectory};
pub use self::sku_directory::SkuDirectory;
pub use self::slot::{Filling, Slot, fill_slot};
pub use self::table::{Cell, Column, Table};
pub(crate) use self::waiting::WaitingCache;
pub use self::waiting::{Counting, MAX_WAITING, Waiting};
use crate::Desk;
use crate::config::Pages;
use crate::notes::{self, Notes};

/// Headers of every response. They forbid third-party content, framing and caching, and keep URLs from leaking to other sites.
const HEADERS: Headers = &[
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; connect-src 'self'; style-src 'self'; img-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "same-origin"),
    ("cache-control", "no-store"),
];

const SCRIPT_HEADERS: [(&str, &str); 2] =
    [("content-type", "text/javascript; charset=utf-8"), ("cache-control", "max-age=31536000, immutable")];

/// Everything that is served.
pub fn router(desk: &Arc<Desk>) -> Router {
    let style = |cache| {
        get(
            move || async move { ([("content-type", "text/css; charset=utf-8"), ("cache-control", cache)], page::STYLE) },
        )
    };
    let own = Router::new()
        .route("/", get(home))
        .route("/healthz", get(balancer::health))
        .route(search::SEARCH_PATH, get(search::show))
        .route("/search/suggestions", get(search::suggest))
        .route(navigation::SETTINGS_PATH, get(navigation::settings))
        .with_state(Arc::clone(desk))
        .route(&page::STYLE_PATH, style("max-age=31536000, immutable"))
        .route("/style.css", style("no-cache"))
        .route(&page::SCRIPT_PATH, get(|| async { (SCRIPT_HEADERS, page::SCRIPT) }))
        .fallback(problem::nothing_there);
    let all = desk.config.capabilities.iter().fold(own, |router, capability| router.merge(capability.pages(desk)));
    let all =
        all.layer(from_fn(crate::intake::meter_http)).layer(from_fn(back_from_form)).layer(from_fn(problem::in_shell));
    let all = all.layer(from_fn_with_state(Notes(desk.readers.clone()), notes::show));
    let balancers: Arc<[_]> = desk.config.pages.iter().flat_map(|pages| pages.balancers.clone()).collect();
    if balancers.is_empty() { all } else { all.layer(map_request_with_state(balancers, balancer::name_client)) }
}

/// Back and reload may ask for an address that only takes a form. They get the page above it.
async fn back_from_form(request: Request, next: Next) -> Response {
    let is_visit = request.method() == Method::GET
        && request.headers().get("accept").is_some_and(|accept| accept.as_bytes().starts_with(b"text/html"));
    let above = request.uri().path().rsplit_once('/').map(|(above, _)| format!("/{}", above.trim_start_matches('/')));
    let response = next.run(request).await;
    match above.filter(|_| is_visit && response.status() == StatusCode::METHOD_NOT_ALLOWED) {
        Some(above) => page::redirect(&above),
        None => response,
    }
}

/// Everyone begins on the first page that is theirs.
async fn home(visitor: request::Visitor) -> Reply {
    let first = visitor.destinations().next().ok_or_else(|| Reject::new(Reason::NotAllowed, texts::NO_PAGES))?;
    Ok(page::redirect(first.path))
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
