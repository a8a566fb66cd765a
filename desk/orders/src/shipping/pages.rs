//! The HTTP endpoint for the carrier's events.

use std::sync::Arc;

use axum::Router;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use kit::Desk;
use kit::store::Connection;
use kit::web::problem::{Wants, refuse};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use super::carrier::Gateway;
use super::{tables, tracking};

/// Maximum size of an event, bytes.
const MAX_EVENT: usize = 1024 * 1024;

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new().route("/shipping/events", post(take)).with_state(Arc::clone(desk))
}

/// Receives an event, authenticated by its signature. Any status other than 200 makes the carrier resend it.
async fn take(State(desk): State<Arc<Desk>>, request: Request) -> Response {
    let taken = take_event(&desk, request).await;
    taken.map_or_else(|reject| refuse(Wants::Json, &reject), |()| StatusCode::OK.into_response())
}

async fn take_event(desk: &Desk, request: Request) -> Result<(), Reject> {
    let carrier = desk.get::<Gateway>().required()?;
    let signature = request.headers().get("x-hmac-signature").and_then(|value| value.to_str().ok());
    let signature = signature.unwrap_or_default().to_owned();
    let body = to_bytes(request.into_body(), MAX_EVENT).await;
    let body = body.map_err(|_| Reject::new(Reason::TextTooLong, "the event has more than 1 MiB, or broke off"))?;
    let Some((reference, told)) = carrier.news(&signature, &body).await? else { return Ok(()) };
    let (name, look_ms) = (carrier.name(), now_ms() + carrier.interval_ms(told.delivery));
    let work = move |connection: &Connection| {
        // A parcel that another system sent by the same account.
        let Some(parcel) = tables::by_reference(connection, name, &reference)? else { return Ok(()) };
        Ok(tracking::hear(connection, &parcel, &told, look_ms)?)
    };
    desk.writer.run(work).await
}
