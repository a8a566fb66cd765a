//! The HTTP endpoint for the payment provider's events.

use std::sync::Arc;

use axum::Router;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use kit::Desk;
use kit::web::problem::{Wants, refuse};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use super::events::hear;
use super::provider::Gateway;

/// Maximum size of an event, bytes.
const MAX_EVENT: usize = 1024 * 1024;

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new().route("/payments/events", post(take)).with_state(Arc::clone(desk))
}

/// Receives an event, authenticated by its signature. Any status other than 200 makes the provider resend it.
async fn take(State(desk): State<Arc<Desk>>, request: Request) -> Response {
    let taken = take_event(&desk, request).await;
    taken.map_or_else(|reject| refuse(Wants::Json, &reject), |()| StatusCode::OK.into_response())
}

async fn take_event(desk: &Desk, request: Request) -> Result<(), Reject> {
    let provider = desk
        .get::<Gateway>()
        .provider()
        .ok_or_else(|| Reject::new(Reason::NoPaymentProvider, "the settings of the desk name no payment provider"))?;
    let signature = request.headers().get("stripe-signature").and_then(|value| value.to_str().ok());
    let signature = signature.unwrap_or_default().to_owned();
    let body = to_bytes(request.into_body(), MAX_EVENT).await;
    let body = body.map_err(|_| Reject::new(Reason::TextTooLong, "the event has more than 1 MiB, or broke off"))?;
    let now = now_ms();
    let Some(news) = provider.news(&signature, &body, now / 1_000).await? else { return Ok(()) };
    let name = provider.name();
    desk.writer.run(move |connection| Ok(hear(connection, name, &news, now)?)).await
}
