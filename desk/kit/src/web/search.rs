//! The one search: asks each capability for its hits, and shows them by group.
//!
//! Must not know: any capability.

use futures::future::{BoxFuture, join_all};
use maud::html;
use stockmesh_types::Reject;

use super::page::redirect;
use super::problem::for_people;
use super::request::Visitor;
use super::service_client::soon;
use super::{Field, Head, Reply, Tone, notice, row, texts};

pub(super) const SEARCH_PATH: &str = "/search";
/// Hits that a group shows. A search returns one more if it can, to tell that there are more.
pub const MAX_HITS: usize = 10;

/// A record that a search found.
#[derive(Clone, Debug)]
pub struct Hit {
    /// Its id, which a picker puts into the new line.
    pub key: String,
    /// Its name for people.
    pub title: String,
    /// Details that tell it from others; may be empty.
    pub note: String,
    /// Address of its page.
    pub href: String,
}

/// A capability's search. It runs only when `hits` is awaited.
pub struct Search<'a> {
    /// Kind of the records, in the plural.
    pub group: &'static str,
    /// Address of the list of all hits.
    pub all: String,
    /// The best hits.
    pub hits: BoxFuture<'a, Result<Vec<Hit>, Reject>>,
}

/// The searches that are open to a visitor.
pub(super) fn searches<'a>(visitor: &'a Visitor, text: &'a str) -> Vec<Search<'a>> {
    visitor.desk.config.capabilities.iter().filter_map(|capability| capability.search(visitor, text)).collect()
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    let text = visitor.query.get("q").trim();
    Field::search("q", texts::SEARCH).check(text)?;
    if text.is_empty() {
        return Ok(redirect("/"));
    }
    let (groups, running): (Vec<_>, Vec<_>) =
        searches(&visitor, text).into_iter().map(|search| ((search.group, search.all), soon(search.hits))).unzip();
    let results = join_all(running).await;
    let is_complete = results.iter().all(Result::is_ok);
    let hits: Vec<&Hit> = results.iter().flatten().flatten().collect();
    if let ([only], true) = (hits.as_slice(), is_complete) {
        return Ok(redirect(&only.href));
    }
    let title = if hits.is_empty() && is_complete { texts::nothing_found(text) } else { texts::results(text) };
    let main = html! {
        @if hits.is_empty() && is_complete { p { (texts::SEARCH_HINT) } }
        @for ((group, all), result) in groups.iter().zip(&results) {
            @match result {
                Err(reject) => (notice(Tone::Care, html! { b { (texts::not_searched(group)) } " " (for_people(&reject.message)) })),
                Ok(hits) if hits.is_empty() => {},
                Ok(hits) => section.card {
                    header { h2 { (group) } @if hits.len() > MAX_HITS { a.more.last href=(all) { (texts::SHOW_ALL) } } }
                    ul.rows { @for hit in hits.iter().take(MAX_HITS) { (row(html! { a href=(hit.href) { (hit.title) } }, &hit.note, "")) } }
                },
            }
        }
    };
    Ok(visitor.page(Head::new(title), main))
}
