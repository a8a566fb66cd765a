//! The port through which a supplier's invoice reaches the books.

use std::sync::Arc;

use futures::future::BoxFuture;
use kit::Desk;
use kit::store::{Connection, StoreError};
use stockmesh_types::Reject;

type Receiving<'a> = BoxFuture<'a, Result<String, Reject>>;

/// A resource that the bill inbox provides.
pub struct InvoiceInbox {
    pub max_bytes: usize,
    /// Stores a file once, and returns its id.
    pub receive: fn(&Arc<Desk>, NewDocument) -> Receiving<'_>,
    /// The supplier's own uploads for a purchase order.
    pub uploads: fn(&Connection, &str) -> Result<Vec<Upload>, StoreError>,
}

#[derive(Default)]
pub struct NewDocument {
    pub file_name: String,
    pub content: Vec<u8>,
    /// These two are known if the file comes from a supplier's page.
    pub supplier: String,
    pub purchase_order: String,
    /// Empty: the supplier.
    pub uploaded_by: String,
}

/// A supplier's view of a file that they uploaded.
pub struct Upload {
    pub file_name: String,
    pub received_ms: i64,
}
