//! Records of open outbound work, in memory and in the store.
//!
//! The protobuf messages are private to the store. Fields may be added; field numbers are never reused.
//!
//! Must not know: the commands that change them.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1::{PickupLine, WaveLine};
use stockmesh_types::pickup_code_hash;

/// Wrong attempts after which a pickup needs a new code.
pub const MAX_WRONG_CODES: u32 = 5;

/// A hold of an order's work.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Hold {
    /// Reason, for people.
    #[prost(string, tag = "1")]
    pub reason: String,
}

/// Work that is picked in one walk.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Wave {
    /// Latest departure of its parcels, milliseconds since 1970-01-01T00:00:00Z.
    #[prost(int64, tag = "1")]
    pub cut_off_time_ms: i64,
    /// Allocations, with their units to pick.
    #[prost(message, repeated, tag = "2")]
    pub lines: Vec<WaveLine>,
}

/// Goods that wait for a customer.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Pickup {
    /// Order.
    #[prost(string, tag = "1")]
    pub order_id: String,
    /// Allocations, with their units set aside.
    #[prost(message, repeated, tag = "2")]
    pub lines: Vec<PickupLine>,
    /// Earliest pickup time.
    #[prost(int64, tag = "3")]
    pub ready_time_ms: i64,
    /// Expiry time of the pickup.
    #[prost(int64, tag = "4")]
    pub expires_time_ms: i64,
    /// Age that must be proved; 0: none.
    #[prost(uint32, tag = "5")]
    pub minimum_age_years: u32,
    /// Salt of the code's hash.
    #[prost(bytes = "vec", tag = "6")]
    pub salt: Vec<u8>,
    /// Hash of salt and code.
    #[prost(bytes = "vec", tag = "7")]
    pub code_hash: Vec<u8>,
    /// Wrong codes since the last right one.
    #[prost(uint32, tag = "8")]
    pub wrong_codes: u32,
}

impl Pickup {
    /// Sets the code, keeping only its hash.
    pub fn set_code(&mut self, salt: &[u8], code: &str) {
        self.set_hash(salt, pickup_code_hash(salt, code));
    }

    /// Sets the code's hash directly.
    pub fn set_hash(&mut self, salt: &[u8], hash: Vec<u8>) {
        self.salt = salt.to_vec();
        self.code_hash = hash;
        self.wrong_codes = 0;
    }

    /// Whether `code` matches.
    #[must_use]
    pub fn is_code(&self, code: &str) -> bool {
        let given = pickup_code_hash(&self.salt, code);
        // Every byte is looked at, so that the time taken says nothing.
        given
            .iter()
            .zip(&self.code_hash)
            .fold(given.len() ^ self.code_hash.len(), |differ, (a, b)| differ | usize::from(a ^ b))
            == 0
    }
}

/// Refunds paid without approval on one business date.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct RefundsPaid {
    /// The business date. The total restarts at 0 on a later date.
    #[prost(string, tag = "1")]
    pub date: String,
    /// Minor units of the currency of the node's limit.
    #[prost(int64, tag = "2")]
    pub paid_minor: i64,
    /// Money that each person with a limit gave here, with or without the coordinator.
    #[prost(message, repeated, tag = "3")]
    pub by: Vec<RefundedBy>,
}

/// What a person's total of a day adds up. The numbers are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub enum Given {
    /// All refunds.
    Refunds = 0,
    /// Cash taken out of drawers, other than refunds.
    PayOuts = 1,
}

/// Money that one person gave in one currency.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct RefundedBy {
    /// Person.
    #[prost(string, tag = "1")]
    pub person: String,
    /// ISO 4217 code.
    #[prost(string, tag = "2")]
    pub currency_code: String,
    /// Minor units.
    #[prost(int64, tag = "3")]
    pub minor: i64,
    /// Kind of the total.
    #[prost(enumeration = "Given", tag = "4")]
    pub kind: i32,
}

/// Units corrected on one business date without a manager.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Corrections {
    /// The business date. The list restarts empty on a later date.
    #[prost(string, tag = "1")]
    pub date: String,
    /// Units by person, each once.
    #[prost(message, repeated, tag = "2")]
    pub by: Vec<CorrectedBy>,
}

/// Units that one person corrected.
#[derive(Clone, PartialEq, prost::Message)]
pub struct CorrectedBy {
    /// Person.
    #[prost(message, optional, tag = "1")]
    pub who: Option<common::Principal>,
    /// Units, as limits count them.
    #[prost(int64, tag = "2")]
    pub units: i64,
}

/// Numbers given out.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Counters {
    /// Waves.
    #[prost(uint64, tag = "1")]
    pub waves: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_code_that_was_set_is_right() {
        let mut pickup = Pickup { wrong_codes: 4, ..Pickup::default() };
        assert!(!pickup.is_code(""), "no code was set");
        pickup.set_code(b"salt", "123456");
        assert_eq!(pickup.wrong_codes, 0);
        for (code, right) in [("123456", true), ("123457", false), ("12345", false), ("", false)] {
            assert_eq!(pickup.is_code(code), right, "{code}");
        }
        let mut other = Pickup::default();
        other.set_code(b"pepper", "123456");
        assert_ne!(pickup.code_hash, other.code_hash);
    }
}
