//! Open outbound work other than allocations: holds, waves, pickups and pending refunds. Also the daily limits of the
//! node's people and till.
//!
//! Memory holds one entry for each held order, each wave with units to pick, and each waiting pickup. It also holds one for each day with a labour
//! capacity (at most 33). The entry of finished work is removed from memory and from the store. Only the work's documents stay in the
//! store, as [`crate::documents::Document`].
//!
//! Must not know: commands. They change the entries, and facts record the changes.

pub mod records;
pub mod rules;
pub mod views;

use std::collections::BTreeMap;
use std::ops::Bound;

use prost::Message;
use stockmesh_proto::feed::v1::CapacityReported;
use stockmesh_types::OrderId;

pub use records::{CorrectedBy, Corrections, Counters, Given, Hold, Pickup, RefundedBy, RefundsPaid, Wave};
pub use rules::Rules;

/// The key of an open outbound record.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OutboundKey {
    /// An order whose work here is on hold.
    Hold(OrderId),
    /// A wave with units to pick.
    Wave(u64),
    /// A pickup that is not over.
    Pickup(OrderId),
    /// Labour of a day, ISO 8601.
    Capacity(String),
    /// Refunds paid without approval on the latest day.
    RefundsPaid,
    /// Numbers given out so far.
    Counters,
    /// Units corrected without a manager on the latest day.
    Corrections,
    /// A refund that waits for a second person.
    Refund(OrderId),
}

/// An open thing.
#[derive(Clone, Debug, PartialEq)]
pub enum OutboundValue {
    /// See [`Hold`].
    Hold(Hold),
    /// See [`Wave`].
    Wave(Wave),
    /// See [`Pickup`].
    Pickup(Pickup),
    /// As reported.
    Capacity(CapacityReported),
    /// See [`RefundsPaid`].
    RefundsPaid(RefundsPaid),
    /// See [`Counters`].
    Counters(Counters),
    /// See [`Corrections`].
    Corrections(Corrections),
    /// The details are in the refund's document.
    Refund,
}

impl OutboundKey {
    /// Encodes the key for the store, prefix letter first.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let (letter, rest): (u8, &[u8]) = match self {
            Self::Hold(order) => (b'g', order.as_str().as_bytes()),
            Self::Wave(number) => (b'w', &number.to_be_bytes()),
            Self::Pickup(id) => (b't', id.as_str().as_bytes()),
            Self::Capacity(date) => (b'q', date.as_bytes()),
            Self::RefundsPaid => (b'y', &[1]),
            Self::Counters => (b'y', &[2]),
            Self::Corrections => (b'y', &[3]),
            Self::Refund(id) => return [&[b'y', 4][..], id.as_str().as_bytes()].concat(),
        };
        [&[letter], rest].concat()
    }

    /// Reads [`Self::encode`]; `None` for other keys.
    #[must_use]
    pub fn decode(letter: u8, rest: &[u8]) -> Option<Self> {
        let text = || std::str::from_utf8(rest).ok();
        if let (b'y', [4, id @ ..]) = (letter, rest) {
            return Some(Self::Refund(OrderId::new(std::str::from_utf8(id).ok()?).ok()?));
        }
        Some(match letter {
            b'g' => Self::Hold(OrderId::new(text()?).ok()?),
            b'w' => Self::Wave(u64::from_be_bytes(rest.try_into().ok()?)),
            b't' => Self::Pickup(OrderId::new(text()?).ok()?),
            b'q' => Self::Capacity(stockmesh_types::BusinessDate::parse(text()?).ok()?.to_string()),
            b'y' if rest == [1] => Self::RefundsPaid,
            b'y' if rest == [2] => Self::Counters,
            b'y' if rest == [3] => Self::Corrections,
            _ => return None,
        })
    }
}

impl OutboundValue {
    /// Encodes the value for the store.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Hold(value) => value.encode_to_vec(),
            Self::Wave(value) => value.encode_to_vec(),
            Self::Pickup(value) => value.encode_to_vec(),
            Self::Capacity(value) => value.encode_to_vec(),
            Self::RefundsPaid(value) => value.encode_to_vec(),
            Self::Counters(value) => value.encode_to_vec(),
            Self::Corrections(value) => value.encode_to_vec(),
            Self::Refund => Vec::new(),
        }
    }

    /// Reads the value of a key.
    ///
    /// # Errors
    /// The reason, in words.
    pub fn decode(key: &OutboundKey, value: &[u8]) -> Result<Self, String> {
        let read = match key {
            OutboundKey::Hold(_) => Hold::decode(value).map(Self::Hold),
            OutboundKey::Wave(_) => Wave::decode(value).map(Self::Wave),
            OutboundKey::Pickup(_) => Pickup::decode(value).map(Self::Pickup),
            OutboundKey::Capacity(_) => CapacityReported::decode(value).map(Self::Capacity),
            OutboundKey::RefundsPaid => RefundsPaid::decode(value).map(Self::RefundsPaid),
            OutboundKey::Counters => Counters::decode(value).map(Self::Counters),
            OutboundKey::Corrections => Corrections::decode(value).map(Self::Corrections),
            OutboundKey::Refund(_) => Ok(Self::Refund),
        };
        read.map_err(|error| error.to_string())
    }
}

/// All open outbound records.
pub type Outbound = BTreeMap<OutboundKey, OutboundValue>;

/// Copies of the open work that a command touches, over the present state.
pub(crate) struct OutboundDraft<'a> {
    open: &'a Outbound,
    changed: BTreeMap<OutboundKey, Option<OutboundValue>>,
}

/// Reads one kind of outbound record.
macro_rules! read {
    ($($name:ident($($argument:ident: $type:ty)?) -> $kind:ident: $value:ty;)*) => {
        $(pub(crate) fn $name(&self $(, $argument: $type)?) -> Option<&$value> {
            match self.get(&OutboundKey::$kind $(($argument.clone()))?)? {
                OutboundValue::$kind(value) => Some(value),
                _ => None,
            }
        })*
    };
}

impl<'a> OutboundDraft<'a> {
    pub(crate) fn new(open: &'a Outbound) -> Self {
        Self { open, changed: BTreeMap::new() }
    }

    fn get(&self, key: &OutboundKey) -> Option<&OutboundValue> {
        match self.changed.get(key) {
            Some(changed) => changed.as_ref(),
            None => self.open.get(key),
        }
    }

    read! {
        hold(order: &OrderId) -> Hold: Hold;
        wave(number: &u64) -> Wave: Wave;
        pickup(id: &OrderId) -> Pickup: Pickup;
        refunds_paid() -> RefundsPaid: RefundsPaid;
        counters() -> Counters: Counters;
        corrections() -> Corrections: Corrections;
    }

    pub(crate) fn capacity(&self, date: &str) -> Option<&CapacityReported> {
        match self.get(&OutboundKey::Capacity(date.to_owned()))? {
            OutboundValue::Capacity(value) => Some(value),
            _ => None,
        }
    }

    /// Refunds that waited for a second person before this command.
    pub(crate) fn waiting_refunds(&self) -> usize {
        let counters = Bound::Excluded(OutboundKey::Counters);
        self.open.range((counters, Bound::Unbounded)).count()
    }

    /// Nothing was changed so far.
    pub(crate) fn is_untouched(&self) -> bool {
        self.changed.is_empty()
    }

    pub(crate) fn put(&mut self, key: OutboundKey, value: OutboundValue) {
        self.changed.insert(key, Some(value));
    }

    pub(crate) fn remove(&mut self, key: OutboundKey) {
        self.changed.insert(key, None);
    }

    /// Days with a capacity, as they were before this command.
    pub(crate) fn capacity_days(&self) -> Vec<String> {
        let from = Bound::Included(OutboundKey::Capacity(String::new()));
        let days = self.open.range((from, Bound::Excluded(OutboundKey::RefundsPaid)));
        days.filter_map(|(key, _)| match key {
            OutboundKey::Capacity(date) => Some(date.clone()),
            _ => None,
        })
        .collect()
    }

    /// Up to `limit` expired pickups, from the state before this command.
    pub(crate) fn overdue_pickups(&self, now_ms: i64, limit: usize) -> Vec<(OrderId, Pickup)> {
        let overdue = |(key, value): (&OutboundKey, &OutboundValue)| match (key, value) {
            (OutboundKey::Pickup(id), OutboundValue::Pickup(pickup)) if pickup.expires_time_ms <= now_ms => {
                Some((id.clone(), pickup.clone()))
            }
            _ => None,
        };
        self.open.iter().filter_map(overdue).take(limit).collect()
    }

    /// Entries that differ from the present state.
    pub(crate) fn finish(self) -> impl Iterator<Item = (OutboundKey, Option<OutboundValue>)> + use<'a> {
        let open = self.open;
        self.changed.into_iter().filter(move |(key, value)| open.get(key) != value.as_ref())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_key_and_value_survives_its_bytes() {
        let id = || OrderId::new("a/b-1").unwrap();
        let cases = [
            (OutboundKey::Hold(id()), OutboundValue::Hold(Hold { reason: "fraud".into() })),
            (OutboundKey::Wave(258), OutboundValue::Wave(Wave { cut_off_time_ms: 5, ..Wave::default() })),
            (OutboundKey::Pickup(id()), OutboundValue::Pickup(Pickup { wrong_codes: 2, ..Pickup::default() })),
            (
                OutboundKey::Capacity("2026-11-21".into()),
                OutboundValue::Capacity(CapacityReported { day_capacity_units: 7, ..CapacityReported::default() }),
            ),
            (
                OutboundKey::RefundsPaid,
                OutboundValue::RefundsPaid(RefundsPaid { date: "2026-11-21".into(), paid_minor: 9, by: Vec::new() }),
            ),
            (OutboundKey::Counters, OutboundValue::Counters(Counters { waves: 3 })),
            (
                OutboundKey::Corrections,
                OutboundValue::Corrections(Corrections {
                    date: "2026-11-21".into(),
                    by: vec![CorrectedBy { who: None, units: 4 }],
                }),
            ),
            (OutboundKey::Refund(id()), OutboundValue::Refund),
        ];
        for (key, value) in cases {
            let bytes = key.encode();
            assert_eq!(OutboundKey::decode(bytes[0], &bytes[1..]), Some(key.clone()));
            assert_eq!(OutboundValue::decode(&key, &value.encode()), Ok(value));
        }
        assert_eq!(OutboundKey::decode(b'w', &[1]), None);
        assert_eq!(OutboundKey::decode(b'q', b"tomorrow"), None);
        assert_eq!(OutboundKey::decode(b'y', &[4]), None);
    }
}
