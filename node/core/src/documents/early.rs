//! Returns that arrive before their sale is reported. A till that was offline sends its documents late and in any order.
//!
//! These returns are stored under the sale's number, and count against the sale once it arrives. A store rebuilt from
//! its feed does not contain them.

use stockmesh_proto::feed::v1::SaleUnits;

/// Returns that came before their sale.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct EarlyReturns {
    /// The returns.
    #[prost(message, repeated, tag = "1")]
    pub returns: Vec<EarlyReturn>,
}

/// One of them.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct EarlyReturn {
    /// Goods.
    #[prost(message, repeated, tag = "1")]
    pub units: Vec<SaleUnits>,
    /// Paid back for them, minor units.
    #[prost(int64, tag = "2")]
    pub refunded_minor: i64,
    /// ISO 4217 code of the amount; empty: nothing was paid.
    #[prost(string, tag = "3")]
    pub currency_code: String,
    /// Time of the return, milliseconds since 1970-01-01T00:00:00Z. A sale after this time is a different sale under the same number.
    #[prost(int64, tag = "4")]
    pub time_ms: i64,
    /// Exception that asks about the sale.
    #[prost(string, tag = "5")]
    pub exception_id: String,
}
