//! Settings → Backups.

use std::sync::Arc;

use axum::Router;
use axum::http::HeaderValue;
use axum::routing::get;
use kit::Desk;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Head, Reply, Tone, card, facts, notice, post_form};
use maud::html;

use super::{ADDRESS, BACK_UP, SHOW, back_up, problem, status};

pub const BACKUPS: &str = "Backups";
pub const BY_OPERATOR: &str = "The operator of this installation backs up each service separately.";
const SAME_DISK: &str = "Backups are on the same disk as the business, so they are no protection against a lost disk. \
    Copy them elsewhere, or name a folder on another disk in the file settings/backup.toml.";

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new().route(ADDRESS, get(show).post(start)).with_state(Arc::clone(desk))
}

async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let Some(status) = status(&visitor.desk).await? else {
        return Ok(visitor.page(Head::new(BACKUPS).line(BY_OPERATOR), html! {}));
    };
    let has_one = status.good_time_ms > 0;
    let taken = if has_one {
        visitor.locale.time(status.good_time_ms)
    } else {
        html! { "None yet" }
    };
    let size = if has_one { format!("{} MB", status.good_bytes.div_ceil(1_000_000)) } else { String::new() };
    let kept = format!("One a day, for {} days", status.keep_days);
    let details = facts(&[
        ("Last good backup", &taken),
        ("File", &status.good_file),
        ("Size", &size),
        ("New backups go to", &status.folder),
        ("Kept", &kept),
        ("Encrypted", &if status.encrypted { "Yes" } else { "No" }),
    ]);
    let main = html! {
        @if status.running { (notice(Tone::Info, html! { "A backup is being taken. " a href=(ADDRESS) { "Refresh" } })) }
        @else if let Some(problem) = problem(&status) { (notice(Tone::Stop, problem.text)) }
        @if status.same_disk { (notice(Tone::Care, SAME_DISK)) }
        (card("Orders, stock, books, customers and keys", details))
    };
    let line = if status.nightly {
        format!("A backup is taken and checked every day at {:02}:00.", status.hour)
    } else {
        "Nightly backups are off.".to_owned()
    };
    let button = html! {
        @if visitor.client().may(BACK_UP) && !status.running { (post_form(ADDRESS, &[], html! { button.main { "Back up now" } })) }
    };
    let mut page = visitor.page(Head::new(BACKUPS).line(line).actions(button), main);
    if status.running {
        page.headers_mut().insert("refresh", HeaderValue::from_static("3"));
    }
    Ok(page)
}

async fn start(visitor: Visitor, _: Form) -> Reply {
    visitor.may(BACK_UP)?;
    let outcome = back_up(&visitor.client()).await;
    Ok(visitor.finish(ADDRESS, outcome.map(|()| Flash::done("Backup started. Trading goes on meanwhile."))))
}
