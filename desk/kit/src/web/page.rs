//! The page layout: one stylesheet, one navigation bar, and the capability's content. User text is escaped by maud.

use std::sync::Arc;

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use maud::{DOCTYPE, Markup, PreEscaped, html};
use stockmesh_service::access::judge;
use stockmesh_service::output::Table;
pub use stockmesh_service::text::sentence;

use super::request::Visitor;
use crate::Capabilities;

/// An entry of the navigation bar.
#[derive(Debug)]
pub struct Destination {
    /// Address of the page.
    pub path: &'static str,
    /// Text in the bar.
    pub title: &'static str,
    /// The bar shows the entry only to visitors who may call this method: `package.Service/Method`.
    pub method: &'static str,
    /// Position in the bar, lowest first. Visitors begin on their first entry.
    pub rank: u16,
    /// Makes the page the target of the bar's search field, whose text it gets as `q`.
    pub search: Option<Search>,
}

/// Texts of the bar's search field.
#[derive(Debug)]
pub struct Search {
    /// Name for screen readers.
    pub label: &'static str,
    /// Hint in the empty field.
    pub placeholder: &'static str,
}

/// The destinations of all capabilities, by rank.
pub(crate) fn navigation(capabilities: Capabilities) -> Arc<[&'static Destination]> {
    let mut all: Vec<_> = capabilities.iter().flat_map(|capability| capability.destinations()).collect();
    all.sort_by_key(|destination| destination.rank);
    all.into()
}

fn allowed(visitor: &Visitor) -> impl Iterator<Item = &'static Destination> {
    visitor.destinations.iter().copied().filter(|destination| judge(destination.method, &visitor.credentials).is_ok())
}

/// The page that a person begins with. A person without any page goes to the search page, which gives the reason.
pub(crate) fn home(visitor: &Visitor) -> &'static str {
    let search = || visitor.destinations.iter().copied().find(|destination| destination.search.is_some());
    allowed(visitor).next().or_else(search).map_or("/sign-in", |destination| destination.path)
}

fn document(title: &str, body: &Markup) -> Markup {
    document_of("Stockmesh", title, body)
}

fn document_of(place: &str, title: &str, body: &Markup) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en-GB" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · " (place) }
                link rel="stylesheet" href="/style.css";
            }
            body.desk { (body) }
        }
    }
}

fn answer(markup: Markup) -> Response {
    let PreEscaped(text) = markup;
    ([("content-type", "text/html; charset=utf-8")], text).into_response()
}

/// A page for a signed-in visitor. `current`: its address in the bar. `query`: the visitor's search text.
#[must_use]
pub fn page(visitor: &Visitor, title: &str, current: &str, query: &str, main: Markup) -> Response {
    let search = allowed(visitor).find_map(|destination| Some((destination.path, destination.search.as_ref()?)));
    let body = html! {
        header.bar {
            b.bin { "Stockmesh" }
            nav aria-label="Pages" {
                @for Destination { path, title, .. } in allowed(visitor) {
                    a href=(path) aria-current=[(*path == current).then_some("page")] { (title) }
                }
            }
            @if let Some((path, Search { label, placeholder })) = search {
                form role="search" action=(path) {
                    input type="search" name="q" value=(query) aria-label=(label) placeholder=(placeholder);
                }
            } @else { span.last {} }
            form.person method="post" action="/sign-out" { span { (visitor.name()) } button { "Sign out" } }
        }
        main { (main) }
    };
    answer(document(title, &body))
}

/// A page for a visitor who is not signed in.
#[must_use]
pub fn bare(title: &str, main: Markup) -> Response {
    let body = html! {
        header.bar { a href="/" { b.bin { "Stockmesh" } } }
        main { (main) }
    };
    answer(document(title, &body))
}

/// A page for the public, under a shop's name. Its URL is a secret, which the usual referrer policy, `same-origin`, keeps from other sites. A stricter policy
/// would strip the origin from its forms, and they would be refused.
#[must_use]
pub fn public(shop: &str, title: &str, main: Markup) -> Response {
    let body = html! {
        header.bar { p { b { (shop) } } }
        main { div.sheet { (main) } }
    };
    ([("x-robots-tag", "noindex, nofollow")], answer(document_of(shop, title, &body))).into_response()
}

/// Sends a browser elsewhere.
#[must_use]
pub fn redirect(path: &str) -> Response {
    (StatusCode::SEE_OTHER, [("location", path.to_owned())]).into_response()
}

/// Exports a table for spreadsheets. Text that looks like a formula stays text.
#[must_use]
pub fn export(name: &str, table: &Table) -> Response {
    // Spreadsheets take it for another encoding without the mark.
    download(name, format!("\u{feff}{}", table.csv()))
}

/// A CSV text as a file to save.
pub fn download(name: &str, csv: String) -> Response {
    let headers = [
        ("content-type", "text/csv; charset=utf-8".to_owned()),
        ("content-disposition", format!("attachment; filename=\"{name}.csv\"")),
    ];
    (headers, csv).into_response()
}
