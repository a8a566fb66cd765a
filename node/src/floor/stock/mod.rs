//! Pages about the site's goods: look-ups and bins.
//!
//! Must not know: rules of stock. Pages only read; their forms are steps.

pub(super) mod bins;
mod item;
mod search;
pub(super) mod steps;
pub(super) mod texts;

use std::sync::Arc;

use axum::Router;
use maud::{Html, html};
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::convert;
use stockmesh_service::web::forms::encoded;

use super::Floor;
use super::frame::visit::{Visit, fields, shows};
use super::jobs::{Line, line_of};
use crate::writer::View;

pub(super) fn routes() -> Router<Arc<Floor>> {
    Router::new()
        .route("/item", shows(item::show))
        .route("/breakage", shows(item::breakage))
        .route("/find", shows(search::find))
        .route("/barcode", shows(search::barcode))
        .route("/put-away", shows(bins::loose))
        .route("/bin", shows(bins::show))
        .route("/bins", shows(bins::list))
}

/// The goods of a stock key that the node itself has named.
pub(super) fn goods(view: &View<'_>, key: &Option<StockKey>) -> Line {
    convert::stock_key(key, "stock_key").map(|key| line_of(view, &key, String::new())).unwrap_or_default()
}

fn item_address(item: &str) -> String {
    format!("/item?item={}", encoded(item))
}

/// The button that starts a count of some items, or of a bin.
fn count_button(visit: &Visit, label: &str, scope: (&str, &str)) -> Html {
    html! {
        @if visit.may("CountService/RequestCount") {
            form method="post" action="/do" { (fields("count-new", "/count", &[scope])) button { (label) } }
        }
    }
}
