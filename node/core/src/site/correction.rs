//! A change of the record after a shelf was counted may book what the count has found. The count then has that much less to book.
//!
//! Must not know: commands.

use stockmesh_types::Quantity;

use super::records::Figure;

/// What a change of the record says about the shelf.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum Correction {
    /// Units are missing, or were found. They are those of the count, as far as it differs in that direction.
    Difference = 0,
    /// The quantity is another. As a difference; but if the count says the opposite, only one of both can be right.
    Quantity = 1,
    /// Goods are booked in, set aside or restocked. They may have moved since the count, so only an exact match is taken for its difference, and
    /// another count decides.
    Goods = 2,
}

/// A correction that a count's line has seen.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Corrected {
    /// Kind.
    #[prost(enumeration = "Correction", tag = "1")]
    pub kind: i32,
    /// Change of the line's recorded quantity.
    #[prost(sint64, tag = "2")]
    pub delta: Quantity,
    /// When it was made, milliseconds since 1970-01-01T00:00:00Z.
    #[prost(int64, tag = "3")]
    pub time_ms: i64,
    /// Entry of the feed.
    #[prost(uint64, tag = "4")]
    pub seq: u64,
}

impl Correction {
    /// Leaves out of a figure's difference the part of a change that was true already when it was counted.
    pub(crate) fn restate(self, figure: &mut Figure, delta: Quantity) {
        let variance = figure.counted - figure.expected;
        figure.is_in_doubt |= self == Self::Goods && delta.signum() * variance.signum() > 0;
        figure.expected += match self {
            Self::Goods if delta != variance => 0,
            Self::Quantity if delta.signum() == -variance.signum() => delta,
            Self::Difference | Self::Quantity | Self::Goods => delta.clamp(variance.min(0), variance.max(0)),
        };
    }
}
