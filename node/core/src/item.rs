//! Items in the node's range: those that may be handled at this site.
//!
//! Must not know: stock.

use stockmesh_proto::common::v1 as common;

/// A ranged item.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Item {
    /// Description.
    #[prost(string, tag = "1")]
    pub description: String,
    /// Weight of a base unit, grams.
    #[prost(int64, tag = "2")]
    pub weight_grams: i64,
    /// Packs, codes, tracking and the like.
    #[prost(message, optional, tag = "3")]
    pub attributes: Option<common::ItemAttributes>,
    /// Version of the item; 0: not numbered.
    #[prost(uint64, tag = "4")]
    pub version: u64,
    /// The node is a store, and sells the item at its counter.
    #[prost(bool, tag = "5")]
    pub sold_at_counter: bool,
    /// Barcodes that staff attached here, with 14 digits, until the item master has decided about them.
    #[prost(string, repeated, tag = "6")]
    pub local_codes: Vec<String>,
    /// The node is a marketplace's warehouse, whose units only that marketplace sells.
    #[prost(bool, tag = "7")]
    pub never_promised: bool,
}
