//! Slots: places on a page that later capabilities fill, so that a page can stay with its subject and still show others.
//!
//! A slot is a type of the page's package. Its value says which record the page shows. Must not know: any slot.

use std::any::Any;

use futures::future::BoxFuture;
use maud::{Html, html};
use stockmesh_types::Reject;

use super::request::Visitor;

/// Any slot. [`Capability::fill`](crate::Capability::fill) recognises one with `downcast_ref`.
pub type Slot = dyn Any + Send + Sync;

/// One capability's content for a slot.
pub type Filling<'a> = BoxFuture<'a, Result<Html, Reject>>;

/// The content of all capabilities for a slot, in their order.
pub async fn fill_slot(visitor: &Visitor, slot: &Slot) -> Result<Html, Reject> {
    let mut parts = Vec::new();
    for capability in visitor.desk.config.capabilities {
        if let Some(filling) = capability.fill(visitor, slot) {
            parts.push(filling.await?);
        }
    }
    Ok(html! { @for part in parts { (part) } })
}
