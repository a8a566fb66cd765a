//! The API reference for integrators: the OpenAPI document, and pages generated from the same descriptors. Both are public.

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use desk_base::contract::CONTRACT;
use kit::web::locale::Locale;
use kit::web::page::bare;
use kit::web::{Cell, Column, Reply, Table, card, facts};
use maud::{Html, html};
use stockmesh_desk_core::api::shop::ties;
use stockmesh_desk_core::api::{ADDRESSES, Contract, Described, MessageDescriptor, Method, document as openapi};
use stockmesh_service::access::{Access, access_of};
use stockmesh_types::{Reason, Reject};

use super::ApiState;

/// The OpenAPI document.
pub async fn document(State(state): State<ApiState>) -> Response {
    let text = state.0.document.get_or_init(|| openapi(&CONTRACT, env!("CARGO_PKG_VERSION")).to_string());
    ([("content-type", "application/json")], text.clone()).into_response()
}

fn about(method: &Method) -> &'static str {
    CONTRACT.comment(method.parent_file().name(), method.path())
}

/// A card of methods, each with the text of its link, its name and its description.
fn methods(title: &str, rows: &[(String, &str, String)]) -> Html {
    let table = Table::<(String, &str, String)>::new()
        .column(Column::page_only("Method").class("third"), |(text, name, _)| {
            Cell::text(text).link(format!("/api/{name}"))
        })
        .column(Column::page_only("Description").class("full"), |(.., about)| Cell::text(about));
    card(title, table.render(&Locale::default(), rows))
}

/// The index of the reference.
pub async fn index() -> Response {
    let for_shops = ADDRESSES.iter().filter_map(|address| {
        let about = CONTRACT.about(address, CONTRACT.method(address.method)?);
        Some((format!("{} {}", address.verb, address.path), address.method, about.to_owned()))
    });
    let all: Vec<_> =
        CONTRACT.methods().map(|(name, method)| (method.name().to_owned(), name, about(method).to_owned())).collect();
    let service = |name: &str| name.split('/').next().unwrap_or_default().to_owned();
    let main = html! {
        h1 { "JSON over HTTP" }
        p {
            "Send " code { "Authorization: Bearer KEY" } " with the key of a system. The "
            a href="/v1/openapi.json" { "OpenAPI document" } " makes clients of everything here."
        }
        (methods("For shops", &for_shops.collect::<Vec<_>>()))
        h2 { "Everything else: POST /v1/Service/Method" }
        @for rows in all.chunk_by(|one, next| service(one.1) == service(next.1)) { (methods(&service(rows[0].1), rows)) }
    };
    bare("JSON over HTTP", main)
}

/// One method: its callers, its request and its response.
pub async fn method(Path((service, method)): Path<(String, String)>) -> Reply {
    let name = format!("{service}/{method}");
    let unknown = || Reject::new(Reason::UnknownMethod, format!("there is no method {name}"));
    let method = CONTRACT.method(&name).ok_or_else(unknown)?;
    let callers = match access_of(&Contract::path(method).0) {
        Some(Access::Roles(roles, _)) => {
            let shop = ties(method).is_ok().then_some("shop");
            roles.iter().map(|role| role.word()).chain(shop).collect::<Vec<_>>().join(", ")
        }
        _ => "everybody who signed in".to_owned(),
    };
    let addresses = html! {
        p.whole { "POST /v1/" (name) }
        @for address in ADDRESSES.iter().filter(|address| address.method == name) { p { (address.verb) " " (address.path) } }
    };
    let main = html! {
        h1 { (name) }
        p { (about(method)) }
        div.card { (facts(&[("Callers", &callers), ("Addresses", &addresses)])) }
        (card("Request", fields(&method.input(), true)))
        (card("Response", fields(&method.output(), false)))
    };
    Ok(bare(&name, main))
}

fn fields(message: &MessageDescriptor, is_request: bool) -> Html {
    let (mut rows, mut path) = (CONTRACT.describe(message), Vec::<String>::new());
    for row in &mut rows {
        path.truncate(row.depth);
        path.push(row.name.clone());
        if is_request && CONTRACT.is_required(message, &path.join(".")) {
            row.kind.push_str(", required");
        }
    }
    // A field of a field stands behind one dot more.
    let table = Table::<Described>::new()
        .column("Field", |row| Cell::text(format!("{}{}", "· ".repeat(row.depth), row.name)))
        .column(Column::page_only("Type").class("full"), |row| Cell::text(&row.kind))
        .column(Column::page_only("Meaning").class("full"), |row| Cell::text(&row.about));
    html! {
        p.body { (CONTRACT.comment(message.parent_file().name(), message.path())) @if rows.is_empty() { " It has no fields." } }
        @if !rows.is_empty() { (table.render(&Locale::default(), &rows)) }
    }
}
