//! The API reference for integrators: the OpenAPI document, and pages generated from the same descriptors. Both are public.

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use kit::web::page::bare;
use kit::web::problem::{Wants, refuse};
use maud::{Markup, html};
use stockmesh_desk_core::api::{ADDRESSES, Contract, MessageDescriptor, Method, document as openapi};
use stockmesh_service::access::{Access, access_of};
use stockmesh_types::{Reason, Reject};

use super::{ApiState, CONTRACT};

/// The OpenAPI document.
pub async fn document(State(state): State<ApiState>) -> Response {
    let text = state.0.document.get_or_init(|| openapi(&CONTRACT, env!("CARGO_PKG_VERSION")).to_string());
    ([("content-type", "application/json")], text.clone()).into_response()
}

fn about(method: &Method) -> &'static str {
    CONTRACT.comment(method.parent_file().name(), method.path())
}

/// The index of the reference.
pub async fn index() -> Response {
    let mut services: Vec<(&str, Vec<(&str, &Method)>)> = Vec::new();
    for (name, method) in CONTRACT.methods() {
        let service = name.split('/').next().unwrap_or_default();
        match services.last_mut().filter(|(known, _)| *known == service) {
            Some((_, methods)) => methods.push((name, method)),
            None => services.push((service, vec![(name, method)])),
        }
    }
    let link = |name: &str, text: &str| html! { a href=(format!("/api/{name}")) { (text) } };
    let main = html! {
        h1 { "JSON over HTTP" }
        p {
            "Send " code { "Authorization: Bearer KEY" } " with the key of a system. The "
            a href="/v1/openapi.json" { "OpenAPI document" } " makes clients of everything here."
        }
        section {
            h2 { "For shops" }
            table {
                thead { tr { th { "Address" } th { "Action" } } }
                @for address in ADDRESSES {
                    @if let Some(method) = CONTRACT.method(address.method) {
                        tr {
                            td { (address.verb) " " (link(address.method, address.path)) }
                            td { (CONTRACT.about(address, method)) }
                        }
                    }
                }
            }
        }
        section {
            h2 { "Everything else: POST /v1/Service/Method" }
            @for (service, methods) in &services {
                h3 { (service) }
                table {
                    @for (name, method) in methods {
                        tr { td { (link(name, method.name())) } td { (about(method)) } }
                    }
                }
            }
        }
    };
    bare("JSON over HTTP", main)
}

/// One method: its callers, its request and its answer.
pub async fn method(Path((service, method)): Path<(String, String)>) -> Response {
    let name = format!("{service}/{method}");
    let Some(method) = CONTRACT.method(&name) else {
        return refuse(Wants::Page, &Reject::new(Reason::UnknownMethod, format!("there is no method {name}")));
    };
    let callers = match access_of(&Contract::path(method).0) {
        Some(Access::Roles(roles, _)) => roles.iter().map(|role| role.word()).collect::<Vec<_>>().join(", "),
        _ => "everybody who signed in".to_owned(),
    };
    let main = html! {
        h1 { (name) }
        p { (about(method)) }
        p { "Callers: " (callers) "." }
        p { "POST /v1/" (name) }
        @for address in ADDRESSES.iter().filter(|address| address.method == name) {
            p { (address.verb) " " (address.path) }
        }
        section { h2 { "Request" } (fields(&method.input())) }
        section { h2 { "Answer" } (fields(&method.output())) }
    };
    bare(&name, main)
}

fn fields(message: &MessageDescriptor) -> Markup {
    let rows = CONTRACT.describe(message);
    html! {
        p { (CONTRACT.comment(message.parent_file().name(), message.path())) }
        @if rows.is_empty() { p { "It has no fields." } }
        @else {
            table {
                thead { tr { th { "Field" } th { "Type" } th { "Meaning" } } }
                @for row in &rows {
                    tr {
                        // A field of a field stands behind one dot more.
                        td { @for _ in 0..row.depth { "· " } (row.name) }
                        td { (row.kind) }
                        td { (row.about) }
                    }
                }
            }
        }
    }
}
