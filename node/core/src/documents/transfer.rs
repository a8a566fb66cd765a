//! Documents of received transfers.
//!
//! Must not know: the shipper's work.

use stockmesh_proto::common::v1 as common;
use stockmesh_types::Quantity;

/// Goods of a transfer that were booked here.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct TransferDocument {
    /// Node that the goods came from.
    #[prost(string, tag = "1")]
    pub source_node: String,
    /// Lines with something booked.
    #[prost(message, repeated, tag = "2")]
    pub lines: Vec<TransferLine>,
}

/// One line of a transfer, cumulative base units.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct TransferLine {
    /// Line of the transfer.
    #[prost(uint32, tag = "1")]
    pub line: u32,
    /// Stock key.
    #[prost(message, optional, tag = "2")]
    pub stock_key: Option<common::StockKey>,
    /// In order.
    #[prost(int64, tag = "3")]
    pub received: Quantity,
    /// Damaged.
    #[prost(int64, tag = "4")]
    pub damaged: Quantity,
    /// Declared missing.
    #[prost(int64, tag = "5")]
    pub short: Quantity,
}
