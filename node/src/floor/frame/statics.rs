//! Static files of the pages: the style sheet, scripts, the icon.
//!
//! Their paths contain their version. So browsers fetch each file once, and no page runs stale scripts after an upgrade.

use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use stockmesh_pdf::barcode::PATTERNS;
use stockmesh_service::web::PARTS;

use crate::floor::{Floor, texts};

const SCRIPT: &str = "text/javascript; charset=utf-8";
/// Cache header for a versioned path, whose file never changes.
pub(in crate::floor) const FOR_GOOD: &str = "private, max-age=31536000, immutable";

/// Name, type, content.
pub(in crate::floor) static FILES: LazyLock<Vec<(&str, &str, String)>> = LazyLock::new(|| {
    vec![
        (
            "floor.css",
            "text/css; charset=utf-8",
            [PARTS, include_str!("floor.css"), include_str!("../receipts/receipt.css")].concat(),
        ),
        ("barcode.js", SCRIPT, include_str!("../till/barcode.js").replace("{{patterns}}", PATTERNS)),
        ("floor.js", SCRIPT, include_str!("floor.js").to_owned()),
        ("lookup.js", SCRIPT, include_str!("../stock/lookup.js").to_owned()),
        ("tally.js", SCRIPT, include_str!("../receiving/tally.js").to_owned()),
        ("outbound.js", SCRIPT, include_str!("../picking/outbound.js").to_owned()),
        ("outbound_marks.js", SCRIPT, include_str!("../picking/outbound_marks.js").to_owned()),
        ("outbound_parcel.js", SCRIPT, include_str!("../packing/outbound_parcel.js").to_owned()),
        ("taps.js", SCRIPT, include_str!("taps.js").to_owned()),
        ("team.js", SCRIPT, include_str!("team.js").to_owned()),
        ("parts.js", SCRIPT, include_str!("parts.js").to_owned()),
        ("receipt.js", SCRIPT, include_str!("../receipts/receipt.js").to_owned()),
        ("scan.js", SCRIPT, include_str!("scan.js").to_owned()),
        ("send.js", SCRIPT, include_str!("send.js").to_owned()),
        ("store.js", SCRIPT, include_str!("store.js").to_owned()),
        ("texts.js", SCRIPT, texts::script::module()),
        ("till.css", "text/css; charset=utf-8", include_str!("../till/till.css").to_owned()),
        ("till-basket.js", SCRIPT, include_str!("../till/till-basket.js").to_owned()),
        ("till-card.js", SCRIPT, include_str!("../till/till-card.js").to_owned()),
        ("till-cashier.js", SCRIPT, include_str!("../till/till-cashier.js").to_owned()),
        ("till-catalog.js", SCRIPT, include_str!("../till/till-catalog.js").to_owned()),
        ("till-edit.js", SCRIPT, include_str!("../till/till-edit.js").to_owned()),
        ("till-offers.js", SCRIPT, include_str!("../till/till-offers.js").to_owned()),
        ("till-pay.js", SCRIPT, include_str!("../till/till-pay.js").to_owned()),
        ("till-refund.js", SCRIPT, include_str!("../returns/till-refund.js").to_owned()),
        ("till-return.js", SCRIPT, include_str!("../returns/till-return.js").to_owned()),
        ("till-screen.js", SCRIPT, include_str!("../till/till-screen.js").to_owned()),
        ("till-state.js", SCRIPT, include_str!("../till/till-state.js").to_owned()),
        ("till.js", SCRIPT, include_str!("../till/till.js").to_owned()),
        ("manifest.json", "application/manifest+json", include_str!("manifest.json").to_owned()),
        ("icon.svg", "image/svg+xml", include_str!("icon.svg").to_owned()),
    ]
});

static VERSION: LazyLock<String> = LazyLock::new(|| {
    let all: String = FILES.iter().map(|(.., content)| content.as_str()).collect();
    let digest = ring::digest::digest(&ring::digest::SHA256, all.as_bytes());
    hex::encode(&digest.as_ref()[..8])
});

/// The service worker lists all files, so browsers reinstall it when any file changes.
static WORKER: LazyLock<String> = LazyLock::new(|| {
    let paths: Vec<String> = FILES.iter().map(|(name, ..)| path(name)).collect();
    include_str!("sw.js").replace("{{version}}", &VERSION).replace("{{files}}", &paths.join(" "))
});

/// Path of a file.
#[must_use]
pub fn path(name: &str) -> String {
    format!("/static/{}/{name}", *VERSION)
}

/// Serves a file by name. A page of another version also gets the file, but does not cache it.
async fn file(request: Request) -> Response {
    let asked = request.uri().path();
    let name = asked.rsplit('/').next().unwrap_or_default();
    let Some((_, kind, content)) = FILES.iter().find(|(known, ..)| *known == name) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let kept = if asked == path(name) { FOR_GOOD } else { "no-cache" };
    ([("content-type", *kind), ("cache-control", kept)], content.as_str()).into_response()
}

/// Routes of all static files.
pub fn routes() -> Router<Arc<Floor>> {
    let worker = || async { ([("content-type", SCRIPT), ("cache-control", "no-cache")], WORKER.as_str()) };
    Router::new()
        .route("/static/{file}", get(file))
        .route("/static/{version}/{file}", get(file))
        .route("/sw.js", get(worker))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_worker_knows_every_file_that_scripts_import() {
        assert!(!WORKER.contains("{{"));
        for (name, _, content) in FILES.iter().filter(|(name, ..)| name.ends_with(".js")) {
            let code = content.lines().filter(|line| !line.contains("@import"));
            for import in code.filter_map(|line| line.split_once(" from './")?.1.split('\'').next()) {
                assert!(WORKER.contains(&path(import)), "{name} imports {import}");
            }
        }
        let is_on_demand =
            |name: &str| ["till", "outbound", "tally", "barcode", "receipt"].iter().any(|page| name.starts_with(page));
        let bytes: usize =
            FILES.iter().filter(|(name, ..)| !is_on_demand(name)).map(|(.., content)| content.len()).sum();
        assert!(bytes < 100_000, "{bytes} bytes before the first page");
    }
}
