//! Refusals over HTTP: their status, and problem details (RFC 9457) for programs.

use hyper::StatusCode;
use serde_json::json;
use stockmesh_types::text::abridged;
use stockmesh_types::{Reason, RejectKind};

/// Media type of problem details.
pub const PROBLEM: &str = "application/problem+json";

/// Status of a refusal.
#[must_use]
pub fn status_of(reason: Reason) -> StatusCode {
    match reason.kind() {
        _ if reason == Reason::Unauthenticated || reason == Reason::WrongPassword => StatusCode::UNAUTHORIZED,
        _ if reason == Reason::WrongVerb => StatusCode::METHOD_NOT_ALLOWED,
        _ if reason == Reason::BodyTooLarge => StatusCode::PAYLOAD_TOO_LARGE,
        _ if reason == Reason::IdempotencyKeyReused => StatusCode::UNPROCESSABLE_ENTITY,
        _ if reason == Reason::IdempotencyKeyInUse => StatusCode::CONFLICT,
        RejectKind::InvalidArgument => StatusCode::BAD_REQUEST,
        RejectKind::NotFound => StatusCode::NOT_FOUND,
        RejectKind::AlreadyExists | RejectKind::FailedPrecondition => StatusCode::CONFLICT,
        RejectKind::PermissionDenied => StatusCode::FORBIDDEN,
        RejectKind::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        RejectKind::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        RejectKind::Unimplemented => StatusCode::NOT_IMPLEMENTED,
    }
}

/// Problem details, as JSON.
#[must_use]
pub fn details(status: StatusCode, reason: &str, detail: &str, field: &str) -> String {
    let problem = json!({
        "type": "about:blank",
        "title": status.canonical_reason().unwrap_or_default(),
        "status": status.as_u16(),
        "detail": abridged(detail),
        "reason": reason,
        "field": abridged(field),
    });
    problem.to_string()
}

/// Whether a status is a temporary problem, whose response says when to retry.
#[must_use]
pub fn passes(status: StatusCode) -> bool {
    matches!(status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT)
}
