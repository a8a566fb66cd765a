//! The list of orders.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::Response;
use axum::routing::{get, post};
use kit::Desk;
use kit::web::page::{page, redirect};
use kit::web::problem::refuse;
use kit::web::request::{Visitor, encoded, query};
use maud::{Markup, html};
use stockmesh_proto::desk::v1::{FindOrdersRequest, FindOrdersResponse};
use stockmesh_types::Reject;

use super::{FIND, amend, show, texts as say};
use crate::stories::Stories;

/// Orders of a page.
const PAGE: i32 = 50;

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route("/orders", get(list))
        .route("/orders/{id}", get(show::show))
        .route("/orders/{id}/amend", post(amend::take))
        .route("/orders/{id}/do", get(show::preview).post(show::carry_out))
        .with_state(Stories::new(desk))
}

async fn found(stories: &Stories, uri: &axum::http::Uri) -> Result<FindOrdersResponse, Reject> {
    let of = |name: &str| query(uri, name).unwrap_or_default();
    let page_size = query(uri, "page_size").and_then(|size| size.parse().ok()).unwrap_or(PAGE);
    stories.find(FindOrdersRequest { query: of("q"), page_size, page_token: of("page_token") }).await
}

async fn list(State(stories): State<Stories>, visitor: Visitor, request: Request) -> Result<Response, Response> {
    visitor.may(FIND)?;
    let wanted = query(request.uri(), "q").unwrap_or_default();
    let answer = found(&stories, request.uri()).await.map_err(|reject| refuse(visitor.wants, &reject))?;
    if let ([one], false) = (answer.orders.as_slice(), wanted.is_empty()) {
        // The caller wants the order, not a list of one.
        return Ok(redirect(&format!("/orders/{}", encoded(&one.order_id))));
    }
    let headline = say::found(answer.orders.len(), &wanted);
    let next = format!("/orders?q={}&page_token={}", encoded(&wanted), encoded(&answer.next_page_token));
    let main = html! {
        h1 { (headline) }
        @if !answer.orders.is_empty() {
            table {
                thead { tr { @for column in say::LIST { th { (column) } } } }
                @for order in &answer.orders {
                    tr {
                        td { a href=(format!("/orders/{}", encoded(&order.order_id))) { (order.order_id) } }
                        td { @if order.customer_name.is_empty() { (order.customer_id) } @else { (order.customer_name) } }
                        td { (stories.locale.time(order.placed_time_ms)) }
                        td { (state(&order.state)) }
                    }
                }
            }
        }
        @if answer.orders.is_empty() && !wanted.is_empty() {
            p {
                (say::HOW_TO_FIND) " " a href="/orders" { (say::LATEST) }
            }
        }
        @if !answer.next_page_token.is_empty() { p { a href=(next) { (say::EARLIER) } } }
    };
    Ok(page(&visitor, say::ORDERS, "/orders", &wanted, main))
}

fn state(state: &str) -> Markup {
    let text = say::state(state);
    match state {
        "left" | "delivered" => html! { span.fine { (text) } },
        "waiting" | "held" => html! { span.care { (text) } },
        "cancelled" => html! { (text) },
        _ => html! { b { (text) } },
    }
}
