//! Metadata of the state, and the progress of a recovery's audit.
//!
//! Must not know: commands.

use prost::Message;
use stockmesh_types::{BusinessDate, Incarnation, LogTime, Reason, Reject};

/// Metadata of the state. Written with every batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Meta {
    /// Latest time that an entry was stamped with: time in a feed never runs backwards.
    pub time: LogTime,
    /// Highest incarnation of the coordinator group seen so far; 0: none. Lower incarnations are refused.
    pub incarnation: Incarnation,
    /// Allocations accepted so far.
    pub accepted: u64,
    /// Requests stamped at or before this time are never treated as new; see [`crate::requests`].
    pub forgotten_upto_ms: i64,
    /// Requests that are remembered in the store.
    pub requests: u64,
    /// Numbers given so far to exceptions and counts.
    pub issued: u64,
    /// Progress of a recovery's audit; `None`: the node is not recovering.
    pub audit: Option<Audit>,
    /// The last business day that the feed marks as over; `None`: none yet. No later entry belongs to that day.
    pub marked_day: Option<BusinessDate>,
}

/// Progress of an audit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Audit {
    /// Shipments that it added.
    pub shipments: u64,
    /// Stock keys counted, repeats included.
    pub counted: u64,
    /// The new epoch has begun. Until then the node adopts the old history.
    pub begun: bool,
}

#[derive(Clone, PartialEq, prost::Message)]
struct MetaValue {
    #[prost(int64, tag = "1")]
    time_ms: i64,
    #[prost(uint32, tag = "2")]
    incarnation: u32,
    #[prost(uint64, tag = "3")]
    accepted: u64,
    #[prost(int64, tag = "4")]
    forgotten_upto_ms: i64,
    #[prost(uint64, tag = "5")]
    requests: u64,
    #[prost(uint64, tag = "30")]
    issued: u64,
    #[prost(message, optional, tag = "7")]
    audit: Option<AuditValue>,
    #[prost(sint64, optional, tag = "31")]
    marked_day: Option<i64>,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct AuditValue {
    #[prost(uint64, tag = "1")]
    shipments: u64,
    #[prost(uint64, tag = "2")]
    counted: u64,
    #[prost(bool, tag = "3")]
    begun: bool,
}

impl Meta {
    /// Encodes the metadata for the store.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let Self { time, incarnation, accepted, forgotten_upto_ms, requests, issued, audit, marked_day } = *self;
        let value = MetaValue {
            time_ms: time.0,
            incarnation: incarnation.0,
            accepted,
            forgotten_upto_ms,
            requests,
            issued,
            audit: audit.map(|Audit { shipments, counted, begun }| AuditValue { shipments, counted, begun }),
            marked_day: marked_day.map(BusinessDate::days),
        };
        value.encode_to_vec()
    }

    /// Reads [`Self::encode`].
    pub(crate) fn decode(value: &[u8]) -> Result<Self, String> {
        let value = MetaValue::decode(value).map_err(|error| error.to_string())?;
        let MetaValue { time_ms, incarnation, accepted, forgotten_upto_ms, requests, issued, audit, marked_day } =
            value;
        Ok(Self {
            time: LogTime(time_ms),
            incarnation: Incarnation(incarnation),
            accepted,
            forgotten_upto_ms,
            requests,
            issued,
            audit: audit.map(|AuditValue { shipments, counted, begun }| Audit { shipments, counted, begun }),
            marked_day: marked_day.map(BusinessDate::from_days),
        })
    }

    /// Checks that a command may run now.
    pub(crate) fn allows(&self, audits: bool) -> Result<(), Reject> {
        if self.audit.is_none() || audits {
            return Ok(());
        }
        let message = "the node is at the audit of a recovery: record shipments and counts, then open it";
        Err(Reject::new(Reason::Recovering, message))
    }
}
