//! Picking to totes: a site's trolleys and boxes, the batches on the trolleys, and refills of pick bins.
//!
//! A batch stores only which order has which tote, and who picks. Its progress is that of the orders' work, so the two can't disagree: a tote is
//! free once its order has left. The records lie in the node's store, and change in one write with the handheld's step. They are no facts, because
//! no other service needs them.
//!
//! ```text
//!   empty ── start ──> picking ── all picked ──> at packing ── last parcel ──> empty
//!                        └─ given back: orders that were begun stay on the trolley, for the next picker
//! ```
//!
//! Must not know: pages, handhelds.

pub mod batches;
mod choice;
pub mod equipment;
pub mod refills;

use prost::Message;
use stockmesh_node_core::{Archive, Key};

fn record<T: Message + Default>(archive: &dyn Archive, name: &str) -> Option<T> {
    T::decode(archive.get(&Key::Warehouse(name.to_owned()).encode())?.as_slice()).ok()
}
