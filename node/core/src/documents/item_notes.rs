//! Notes by item, so that its uninspected returns and the differences of its counts are found without a search of all documents.
//!
//! Must not know: commands.

use stockmesh_proto::common::v1 as common;
use stockmesh_types::Quantity;

/// The notes of one item.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ItemNotes {
    /// Returns with units to inspect, oldest first. After a recovery, some may have none left.
    #[prost(string, repeated, tag = "1")]
    pub open_returns: Vec<String>,
    /// Latest differences, oldest first.
    #[prost(message, repeated, tag = "2")]
    pub differences: Vec<BookedDifference>,
}

/// Units that a count booked as lost or found, and that a movement from an offline device may still explain.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BookedDifference {
    /// Count.
    #[prost(string, tag = "1")]
    pub count_id: String,
    /// Stock key.
    #[prost(message, optional, tag = "2")]
    pub stock_key: Option<common::StockKey>,
    /// Lot; empty: none.
    #[prost(string, tag = "3")]
    pub lot: String,
    /// Time at which the shelf was counted, milliseconds since 1970-01-01T00:00:00Z.
    #[prost(int64, tag = "4")]
    pub time_ms: i64,
    /// Lost base units that are not explained yet; negative: found ones.
    #[prost(int64, tag = "5")]
    pub lost: Quantity,
    /// Bin; empty: none.
    #[prost(string, tag = "6")]
    pub bin: String,
    /// Until this time, found units may be a delivery that is still to be received; 0: they are none.
    #[prost(int64, tag = "7")]
    pub recent_until_ms: i64,
}
