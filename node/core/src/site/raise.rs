//! Input for raising an exception.
//!
//! Must not know: owner roles; they are in [`stockmesh_types::exception`].

use stockmesh_types::{ExceptionCode, Quantity, StockKey};

/// An exception to raise.
#[derive(Clone, Debug)]
pub(crate) struct Raise<'a> {
    /// Code.
    pub code: ExceptionCode,
    /// Stock key, where there is one.
    pub stock_key: Option<&'a StockKey>,
    /// Base units; 0: none.
    pub quantity: Quantity,
    /// Kind of the document concerned, from the list in the feed's contract; may be empty.
    pub document_kind: &'static str,
    /// Its id.
    pub document_id: &'a str,
    /// Line of that document; 0: none.
    pub line: u32,
    /// Description, for people; no personal data.
    pub description: String,
}
