//! Picking: goods move from their bins to the packing table. The same scripts show a pick and a parcel.

pub mod job;
pub(super) mod steps;
pub(super) mod texts;
