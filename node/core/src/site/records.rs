//! Records of a site that commands open and close: exceptions, expected receipts, counts. They are stored directly, as protobuf messages
//! private to the store. Fields may be added; field numbers are never reused.
//!
//! Must not know: the commands that change them.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_types::{Quantity, StockKey};

use super::correction::Corrected;
use super::timeline::Timeline;

/// A record's stock key. Records are written only from validated keys.
pub(crate) fn key_of(key: &Option<stockmesh_proto::common::v1::StockKey>) -> Option<StockKey> {
    stockmesh_proto::convert::stock_key(key, "stock_key").ok()
}

/// An open exception. It is forgotten when closed; the feed records both the raising and the closing.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Exception {
    /// The fact that raised the exception.
    #[prost(message, optional, tag = "1")]
    pub raised: Option<feed::ExceptionRaised>,
    /// Time raised, milliseconds since 1970-01-01T00:00:00Z.
    #[prost(int64, tag = "2")]
    pub raised_time_ms: i64,
    /// Units that it holds in receiving.
    #[prost(message, optional, tag = "3")]
    pub held: Option<HeldUnits>,
    /// Units that were reported lost, and are quarantined until a manager decides.
    #[prost(message, optional, tag = "4")]
    pub loss: Option<ReportedLoss>,
}

impl Exception {
    /// The stock key and quantity whose serial numbers the exception asks for; `None`: another kind of exception.
    #[must_use]
    pub fn unidentified(&self) -> Option<(StockKey, Quantity)> {
        let raised = self.raised.as_ref()?;
        let asks = raised.code() == common::ExceptionCode::UnitsUnidentified;
        asks.then_some((key_of(&raised.stock_key)?, raised.quantity))
    }
}

/// Units that somebody reported lost without the right to book the loss.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ReportedLoss {
    /// Base units.
    #[prost(int64, tag = "1")]
    pub quantity: Quantity,
    /// The reporter, who may not decide about the loss.
    #[prost(message, optional, tag = "2")]
    pub reported_by: Option<common::Principal>,
    /// Reason of the adjustment that the loss becomes; unset for a write-off.
    #[prost(enumeration = "feed::AdjustReason", tag = "3")]
    pub adjusted: i32,
    /// Reason of the write-off that it becomes; unset for an adjustment.
    #[prost(enumeration = "feed::MoveReason", tag = "4")]
    pub written_off: i32,
    /// Document or note that the reporter gave.
    #[prost(string, tag = "5")]
    pub reference: String,
    /// Units by lot, bin and serial number.
    #[prost(message, repeated, tag = "6")]
    pub units: Vec<common::UnitGroup>,
}

/// Units that an exception holds in receiving.
#[derive(Clone, PartialEq, prost::Message)]
pub struct HeldUnits {
    /// Base units that are still held.
    #[prost(int64, tag = "1")]
    pub quantity: Quantity,
    /// The units arrived damaged; otherwise they are excess units.
    #[prost(bool, tag = "2")]
    pub damaged: bool,
    /// Receipt that they were booked in with.
    #[prost(string, tag = "3")]
    pub receipt_id: String,
    /// Expected receipt.
    #[prost(string, tag = "4")]
    pub inbound_id: String,
    /// Line of it.
    #[prost(uint32, tag = "5")]
    pub inbound_line: u32,
    /// Decisions so far.
    #[prost(uint32, tag = "6")]
    pub parts: u32,
    /// Held units by lot and serial number; empty: not known.
    #[prost(message, repeated, tag = "7")]
    pub units: Vec<common::UnitGroup>,
}

/// An expected receipt: the announcement and the arrivals. Forgotten some time after it is closed.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Inbound {
    /// `stockmesh.feed.v1.InboundKind`.
    #[prost(enumeration = "feed::InboundKind", tag = "1")]
    pub kind: i32,
    /// Purchase order or transfer.
    #[prost(string, tag = "2")]
    pub reference: String,
    /// Supplier or sending node.
    #[prost(string, tag = "3")]
    pub source: String,
    /// ISO 8601; empty: not stated.
    #[prost(string, tag = "4")]
    pub expected_date: String,
    /// Revision.
    #[prost(uint64, tag = "5")]
    pub revision: u64,
    /// Lines.
    #[prost(message, repeated, tag = "6")]
    pub lines: Vec<InboundLine>,
    /// The node receives no more against it.
    #[prost(bool, tag = "7")]
    pub closed: bool,
    /// When it was closed, milliseconds since 1970-01-01T00:00:00Z.
    #[prost(int64, tag = "8")]
    pub closed_time_ms: i64,
    /// Advance ship notices.
    #[prost(message, repeated, tag = "9")]
    pub notices: Vec<feed::ShipNotice>,
}

/// A line of an expected receipt.
#[derive(Clone, PartialEq, prost::Message)]
pub struct InboundLine {
    /// Line, from 1.
    #[prost(uint32, tag = "1")]
    pub line: u32,
    /// Stock key.
    #[prost(message, optional, tag = "2")]
    pub stock_key: Option<common::StockKey>,
    /// Base units expected in all.
    #[prost(int64, tag = "3")]
    pub expected: Quantity,
    /// Base units received in all, held ones included.
    #[prost(int64, tag = "4")]
    pub received: Quantity,
    /// Base units still to arrive that orders wait for.
    #[prost(int64, tag = "5")]
    pub claimed: Quantity,
    /// Cost of all expected units, tax excluded.
    #[prost(message, optional, tag = "6")]
    pub cost: Option<common::Money>,
}

/// A count that is open.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Count {
    /// `stockmesh.feed.v1.CountState`.
    #[prost(enumeration = "feed::CountState", tag = "1")]
    pub state: i32,
    /// Stock keys, bins and zone to count.
    #[prost(message, optional, tag = "2")]
    pub scope: Option<feed::CountScope>,
    /// Counters don't see the expected quantity.
    #[prost(bool, tag = "3")]
    pub blind: bool,
    /// Note.
    #[prost(string, tag = "4")]
    pub reference: String,
    /// Lines.
    #[prost(uint32, tag = "5")]
    pub lines: u32,
    /// When it was asked for, milliseconds since 1970-01-01T00:00:00Z.
    #[prost(int64, tag = "6")]
    pub requested_time_ms: i64,
    /// Requester.
    #[prost(message, optional, tag = "7")]
    pub requested_by: Option<common::Principal>,
    /// The exception that requests the review; empty: none.
    #[prost(string, tag = "8")]
    pub exception_id: String,
}

/// A line of a count that is open.
#[derive(Clone, PartialEq, prost::Message)]
pub struct CountLine {
    /// Stock key.
    #[prost(message, optional, tag = "1")]
    pub stock_key: Option<common::StockKey>,
    /// Bin; empty: all sellable units.
    #[prost(string, tag = "2")]
    pub bin: String,
    /// Lot; empty: all lots together.
    #[prost(string, tag = "3")]
    pub lot: String,
    /// Latest figure.
    #[prost(message, optional, tag = "4")]
    pub figure: Option<Figure>,
    /// How often it was counted.
    #[prost(uint32, tag = "5")]
    pub attempts: u32,
    /// Everybody who counted it.
    #[prost(message, repeated, tag = "6")]
    pub counters: Vec<common::Principal>,
    /// To be counted again.
    #[prost(bool, tag = "7")]
    pub recount: bool,
    /// Changes of the recorded quantity since counting began, oldest first, at most [`MAX_TRACE`].
    #[prost(message, repeated, tag = "8")]
    pub trace: Vec<Recorded>,
    /// The same changes by the time at which they happened, since the count was requested. `None`: an earlier release made the line.
    #[prost(message, optional, tag = "9")]
    pub timeline: Option<Timeline>,
    /// The difference is booked, while other lines are counted again.
    #[prost(bool, tag = "10")]
    pub booked: bool,
    /// The corrections among those changes, oldest first, at most [`MAX_TRACE`]. A figure that arrives late is older than some of them.
    #[prost(message, repeated, tag = "11")]
    pub corrections: Vec<Corrected>,
}

impl CountLine {
    /// Units seen less units on record; 0 without a figure, and once the difference is booked.
    pub(crate) fn variance(&self) -> Quantity {
        self.figure.as_ref().filter(|_| !self.booked).map_or(0, |figure| figure.counted - figure.expected)
    }
}

/// Movements that a line remembers while it is counted.
pub const MAX_TRACE: usize = 64;

/// A counted quantity, and the recorded quantity that it is compared with.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Figure {
    /// Base units seen.
    #[prost(int64, tag = "1")]
    pub counted: Quantity,
    /// Base units on record as of `position_seq`.
    #[prost(int64, tag = "2")]
    pub expected: Quantity,
    /// Entry of the feed.
    #[prost(uint64, tag = "3")]
    pub position_seq: u64,
    /// As entered.
    #[prost(message, optional, tag = "4")]
    pub entered: Option<common::EnteredQuantity>,
    /// Serial numbers on record that were not seen.
    #[prost(string, repeated, tag = "5")]
    pub missing: Vec<String>,
    /// Serial numbers seen that were not on record.
    #[prost(string, repeated, tag = "6")]
    pub extra: Vec<String>,
    /// Time at which the shelf was counted, milliseconds since 1970-01-01T00:00:00Z; 0: not known.
    #[prost(int64, tag = "7")]
    pub time_ms: i64,
    /// Goods were booked since that may or may not be those of its difference.
    #[prost(bool, tag = "8")]
    pub is_in_doubt: bool,
}

/// The recorded quantity as of a feed entry.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Recorded {
    /// Entry of the feed.
    #[prost(uint64, tag = "1")]
    pub seq: u64,
    /// Base units on record since then.
    #[prost(int64, tag = "2")]
    pub expected: Quantity,
}
