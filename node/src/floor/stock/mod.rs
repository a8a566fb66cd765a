//! Pages about the site's goods: look-ups, bins, deliveries, counts, and goods that are held.
//!
//! Must not know: rules of stock. Pages only read; their forms are steps.

mod bins;
mod counts;
pub(super) mod deliveries;
pub(super) mod held;
mod item;
pub(super) mod office;
mod search;

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, Uri};
use axum::response::Response;
use axum::routing::{MethodRouter, get};
use maud::{Html, html};
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::convert;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{Reason, Reject};

use super::jobs::{Line, line_of};
use super::page::{Head, page, refused, step};
use super::people::Person;
use super::texts::Texts;
use super::{Floor, query};
use crate::writer::View;

/// A row of [`super::lists::links`]: address, name, remark and figure.
pub(super) type Link = (String, String, String, String);

/// A person's request for a page.
pub(super) struct Visit {
    pub floor: Arc<Floor>,
    pub person: Person,
    pub headers: HeaderMap,
    pub uri: Uri,
    pub t: &'static Texts,
}

impl Visit {
    pub fn query(&self, name: &str) -> String {
        query(&self.uri, name)
    }

    pub fn may(&self, method: &str) -> bool {
        self.floor.may(&self.person, method)
    }

    pub async fn look<T: Send + 'static>(
        &self,
        method: &str,
        look: impl FnOnce(&View<'_>) -> Result<T, Reject> + Send + 'static,
    ) -> Result<T, Reject> {
        self.floor.look(&self.person, method, look).await
    }

    /// Gives goods the item master's names and pictures.
    pub async fn describe(&self, goods: Vec<&mut Line>) {
        let shown = goods.into_iter().map(|line| (line.item.as_str(), &mut line.name, &mut line.appearance)).collect();
        self.floor.describe(&self.person, shown).await;
    }

    pub fn page(&self, title: &str, main: &Html, foot: &Html) -> Response {
        page(&self.floor, &self.person, Head { title, ..Head::default() }, main, foot)
    }
}

/// The route of a page that may be refused.
pub(super) fn shows<Drawn: Future<Output = Result<Response, Reject>> + Send + 'static>(
    draw: fn(Visit) -> Drawn,
) -> MethodRouter<Arc<Floor>> {
    get(move |State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, uri: Uri| async move {
        let visit = Visit { floor: Arc::clone(&floor), person: person.clone(), headers, uri, t: person.texts };
        draw(visit).await.unwrap_or_else(|mut reject| {
            // The access table speaks of methods.
            if reject.reason == Reason::NotAllowed {
                reject.reason = Reason::NeedsManager;
            }
            refused(&floor, &person, &reject)
        })
    })
}

pub(super) fn routes() -> Router<Arc<Floor>> {
    Router::new()
        .route("/item", shows(item::show))
        .route("/breakage", shows(item::breakage))
        .route("/find", shows(search::find))
        .route("/barcode", shows(search::barcode))
        .route("/put-away", shows(bins::loose))
        .route("/bin", shows(bins::show))
        .route("/bins", shows(bins::list))
        .route("/receive", shows(deliveries::show))
        .route("/receive/close", shows(deliveries::close))
        .route("/receive/unordered", shows(deliveries::unordered))
        .route("/count", shows(counts::show))
        .route("/count/review", shows(counts::review))
        .route("/held", shows(held::show))
}

/// The goods of a stock key that the node itself has named.
fn goods(view: &View<'_>, key: &Option<StockKey>) -> Line {
    convert::stock_key(key, "stock_key").map(|key| line_of(view, &key, String::new())).unwrap_or_default()
}

fn item_address(item: &str) -> String {
    format!("/item?item={}", encoded(item))
}

/// The hidden fields of a step's form.
pub(super) fn fields(what: &str, then: &str, values: &[(&str, &str)]) -> Html {
    html! { (step(what, then)) @for (name, value) in values { input type="hidden" name=(name) value=(value); } }
}

/// The button that starts a count of some items, or of a bin.
fn count_button(visit: &Visit, label: &str, scope: (&str, &str)) -> Html {
    html! {
        @if visit.may("CountService/RequestCount") {
            form method="post" action="/do" { (fields("count-new", "/count", &[scope])) button { (label) } }
        }
    }
}
