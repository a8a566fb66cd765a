//! The page layout: one stylesheet, one navigation bar, and the capability's content. User text is escaped by maud.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use maud::{DOCTYPE, Markup, PreEscaped, html};
use stockmesh_service::access::judge;
use stockmesh_service::output::Table;
pub use stockmesh_service::text::sentence;

use super::request::Visitor;

/// Pages of the bar: address and name. A capability with pages of its own adds one.
#[rustfmt::skip]
const PAGES: &[(&str, &str)] = &[
    ("/today", "Today"),
    ("/orders", "Orders"),
    ("/sites", "Sites"),
    ("/books", "Books"),
    ("/messages", "Messages"),
    ("/prices", "Prices"),
];

/// The method behind each page. The bar shows a page only to people who may call its method. Pages without a method are shown to everyone.
const METHODS: &[(&str, &str)] = &[
    ("/today", crate::today::SHOW),
    ("/orders", crate::orders::FIND),
    ("/sites", crate::figures::SHOW),
    ("/books", crate::close::SHOW),
    ("/messages", crate::messages::SHOW),
    ("/prices", crate::prices::SHOW),
];

fn is_theirs(visitor: &Visitor, path: &str) -> bool {
    let method = METHODS.iter().find(|(known, _)| *known == path);
    method.is_none_or(|(_, method)| judge(method, &visitor.credentials).is_ok())
}

/// The page that a person begins with.
#[must_use]
pub fn home(visitor: &Visitor) -> &'static str {
    PAGES.iter().find(|(path, _)| is_theirs(visitor, path)).map_or("/orders", |(path, _)| path)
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
    let body = html! {
        header.bar {
            b.bin { "Stockmesh" }
            nav aria-label="Pages" {
                @for (path, name) in PAGES.iter().filter(|(path, _)| is_theirs(visitor, path)) {
                    a href=(path) aria-current=[(*path == current).then_some("page")] { (name) }
                }
            }
            @if is_theirs(visitor, "/orders") {
                form role="search" action="/orders" {
                    input type="search" name="q" value=(query) aria-label="Find an order"
                        placeholder="Order, customer, e-mail, phone, tracking number";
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

/// A page for a shop's customers. Its URL is a secret, which the usual referrer policy, `same-origin`, keeps from other sites. A stricter policy
/// would strip the origin from its forms, and they would be refused.
#[must_use]
pub fn for_customer(shop: &str, title: &str, main: Markup) -> Response {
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
