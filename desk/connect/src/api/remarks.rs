//! Keeps the free text of JSON requests out of the coordinator's log ([`remarks`]).

use desk_base::order_facts::remarks;
use kit::Desk;
use kit::store::params;
use prost_reflect::{DynamicMessage, ReflectMessage, Value};
use stockmesh_desk_core::api::{set_text, text_of};
use stockmesh_types::Reject;

/// Requests with free text, and its field.
const FIELDS: [(&str, &str); 4] = [
    ("stockmesh.coordinator.v1.HoldOrderRequest", "note"),
    ("stockmesh.coordinator.v1.RejectRefundRequest", "note"),
    ("stockmesh.coordinator.v1.ResolveExceptionRequest", "resolution"),
    ("stockmesh.coordinator.v1.ReopenExceptionRequest", "reason"),
];

/// Replaces a request's free text by a reference.
pub async fn hide(desk: &Desk, request: &mut DynamicMessage) -> Result<(), Reject> {
    let descriptor = request.descriptor();
    let Some(&(_, field)) = FIELDS.iter().find(|(name, _)| *name == descriptor.full_name()) else { return Ok(()) };
    let [request_id, order_id, text] =
        ["request_id", "order_id", field].map(|name| text_of(request, name).unwrap_or_default());
    let reference = remarks::keep(desk, &request_id, &order_id, field, &text).await?;
    set_text(request, field, &reference);
    Ok(())
}

/// Files the note of a rejected refund under its order, with which it is to be erased. Only the answer names the order.
pub async fn file(desk: &Desk, request: &DynamicMessage, answer: &DynamicMessage) -> Result<(), Reject> {
    if request.descriptor().full_name() != FIELDS[1].0 {
        return Ok(());
    }
    let refund = answer.get_field_by_name("refund").as_deref().and_then(Value::as_message).cloned();
    let (reference, order_id) = (text_of(request, "note"), refund.and_then(|refund| text_of(&refund, "order_id")));
    let (reference, order_id) = (reference.unwrap_or_default(), order_id.unwrap_or_default());
    let sql = "UPDATE remark SET order_id = ?2 WHERE reference = ?1";
    desk.writer.run(move |connection| Ok(connection.execute(sql, params![reference, order_id])?)).await
}
