//! The one search: asks each capability for its hits, and shows them by group.
//!
//! Must not know: any capability.

use axum::response::IntoResponse;
use futures::future::{BoxFuture, join_all};
use maud::html;
use stockmesh_types::Reject;

use super::page::redirect;
use super::problem::for_people;
use super::request::Visitor;
use super::service_client::soon;
use super::{Field, Head, Reply, Tone, link_row, notice, row, texts};

pub(super) const SEARCH_PATH: &str = "/search";
/// Hits that a group shows. A search returns one more if it can, to tell that there are more.
pub const MAX_HITS: usize = 10;

/// A record that a search found.
#[derive(Clone, Debug)]
pub struct Hit {
    /// Its id, which a picker puts into the new line. Typing it into the search opens the record.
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

/// The searches that are open to a visitor, in the order of their lists in the navigation.
pub(super) fn searches<'a>(visitor: &'a Visitor, text: &'a str) -> Vec<Search<'a>> {
    let capabilities = visitor.desk.config.capabilities.iter();
    let mut searches: Vec<_> = capabilities.filter_map(|capability| capability.search(visitor, text)).collect();
    searches.sort_by_key(|search| {
        let list = visitor.desk.destinations.iter().find(|list| search.all.split('?').next() == Some(list.path));
        list.map_or(u16::MAX, |list| list.rank)
    });
    searches
}

/// The hit whose whole id is the text, unless another group's hit is as likely meant: `1002` may be an SKU, or order SHOP-1002.
fn identified<'a>(text: &str, groups: &[&'a [Hit]]) -> Option<&'a Hit> {
    let is_number = text.bytes().all(|byte| byte.is_ascii_digit());
    let may_be_meant = |hit: &Hit| hit.key.eq_ignore_ascii_case(text) || (is_number && hit.key.ends_with(text));
    let mut rivals = groups.iter().copied().filter(|hits| hits.iter().any(may_be_meant));
    let (Some(hits), None) = (rivals.next(), rivals.next()) else { return None };
    // `hoodie` asks for all hoodies, even if one has the SKU `HOODIE`.
    let is_word = text.chars().all(char::is_alphabetic);
    let in_any_case = hits.iter().find(|hit| !is_word && hit.key.eq_ignore_ascii_case(text));
    hits.iter().find(|hit| hit.key == text).or(in_any_case)
}

/// The first hits of each group, for the list below the search box.
pub(super) async fn suggest(visitor: Visitor) -> Reply {
    const IN_GROUP: usize = 4;
    let text = visitor.query.get("q").trim();
    Field::search("q", texts::SEARCH).check(text)?;
    let running = searches(&visitor, text).into_iter().filter(|_| text.chars().count() > 1);
    let found =
        join_all(running.map(|search| async move { (search.group, soon(search.hits).await.unwrap_or_default()) }))
            .await;
    let list = html! { div.suggestions { @for (group, hits) in found.iter().filter(|(_, hits)| !hits.is_empty()) {
        p { (group) }
        ul.rows { @for hit in hits.iter().take(IN_GROUP) { (link_row(&hit.href, &hit.title, &hit.note, "")) } }
    } } };
    Ok(axum::response::Html(list.into_string()).into_response())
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
    let by_group: Vec<&[Hit]> = results.iter().flatten().map(Vec::as_slice).collect();
    if let Some(hit) = identified(text, &by_group) {
        return Ok(redirect(&hit.href));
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_whole_id_opens_its_record_unless_another_kind_may_be_meant() {
        let hit =
            |key: &str| Hit { key: key.to_owned(), title: String::new(), note: String::new(), href: String::new() };
        let orders = ["SHOP-10021", "SHOP-1002", "a-1", "A-1", "77", "BOTH-1"].map(hit);
        let items = ["1002", "HOODIE", "HOODIE-RED", "BOTH-1"].map(hit);
        for (text, expected) in [
            ("SHOP-1002", Some("SHOP-1002")),
            ("shop-1002", Some("SHOP-1002")),
            ("A-1", Some("A-1")),
            ("77", Some("77")),
            ("HOODIE", Some("HOODIE")),
            ("hoodie", None),
            ("1002", None),
            ("10021", None),
            ("BOTH-1", None),
        ] {
            assert_eq!(identified(text, &[&orders[..], &items[..]]).map(|hit| hit.key.as_str()), expected, "{text}");
        }
    }
}
