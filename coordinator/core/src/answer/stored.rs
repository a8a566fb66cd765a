//! Byte encoding of the fields of an [`Answer`](super::Answer). If a field shows a record, only the record's key is stored, and the record is looked
//! up when the answer is given.
//!
//! Snapshots and the digest hold answers in this encoding. Must not know: which kinds of answer exist.

use stockmesh_proto::coordinator::v1 as api;
use stockmesh_proto::entry::Head;
use stockmesh_types::{Group, Incarnation, NodeId, OrderId, Reason, Reject};

use crate::State;
use crate::codec::{Reader, Writer, Wrong};
use crate::records::Cell;

/// A field of an answer.
pub(crate) trait Part: Sized {
    fn write(&self, to: &mut Writer);
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong>;

    /// Looks up the record that this field shows.
    fn show(&mut self, _state: &State) -> Result<(), Reject> {
        Ok(())
    }
}

/// A record that an answer shows in its current state, even on a repeat. Only the record's key is stored.
#[derive(Clone, Debug, PartialEq)]
pub struct Shown<K, T> {
    key: K,
    record: Option<Box<T>>,
}

impl<K, T> Shown<K, T> {
    /// By its key.
    pub(crate) fn at(key: K) -> Self {
        Self { key, record: None }
    }

    pub(crate) fn get(&self) -> Option<&T> {
        self.record.as_deref()
    }

    /// The record as it stood when the command was answered.
    #[must_use]
    pub fn record(self) -> Option<T> {
        self.record.map(|record| *record)
    }
}

/// A record that answers show.
pub(crate) trait Record<K>: Sized {
    fn find(state: &State, key: &K) -> Result<Self, Reject>;
}

impl<K: Part, T: Record<K>> Part for Shown<K, T> {
    fn write(&self, to: &mut Writer) {
        self.key.write(to);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        K::read(from).map(Self::at)
    }
    fn show(&mut self, state: &State) -> Result<(), Reject> {
        self.record = Some(Box::new(T::find(state, &self.key)?));
        Ok(())
    }
}

macro_rules! records {
    ($($record:ident: $key:ty, |$state:ident, $at:pat_param| $find:expr;)*) => {
        $(impl Record<$key> for api::$record {
            fn find($state: &State, $at: &$key) -> Result<Self, Reject> {
                $find
            }
        })*
    };
}

records! {
    Node: u32, |state, node| Ok(state.node_message(&state.nodes[*node]));
    PurchaseOrder: u64, |state, number| state.purchase_order_numbered(*number);
    Transfer: u64, |state, number| state.transfer_numbered(*number);
    PendingRefund: u64, |state, number| state.pending_refund_numbered(*number);
    ReturnAuthorisation: u64, |state, number| state.authorisation_numbered(*number);
    Reservation: u64, |state, number| state.reservations.numbered(*number).cloned();
    // By line, and its place among the refunds of the line.
    Refund: (u32, u32), |state, (line, number)| {
        let refunds = state.supply.refunds.of_line(*line).map(|known| known.refunds.as_slice()).unwrap_or_default();
        Ok(refunds.get(*number as usize).cloned().unwrap_or_default())
    };
    // By stock key and node.
    Cell: (u32, u32), |state, (key, node)| {
        let cell = state.keys.cell(*key, *node).copied().unwrap_or(Cell::EMPTY);
        Ok(state.cell_message(&state.keys[*key].key, *node, &cell))
    };
}

macro_rules! parts {
    ($($type:ty: |$value:ident, $to:ident| $write:expr, |$from:ident| $read:expr;)*) => {
        $(impl Part for $type {
            fn write(&self, $to: &mut Writer) {
                let $value = self;
                $write;
            }
            fn read($from: &mut Reader<'_>) -> Result<Self, Wrong> {
                $read
            }
        })*
    };
}

parts! {
    u32: |value, to| to.u32(*value), |from| from.u32();
    u64: |value, to| to.u64(*value), |from| from.u64();
    i64: |value, to| to.i64(*value), |from| from.i64();
    bool: |value, to| to.u8(u8::from(*value)), |from| from.flag();
    String: |value, to| to.slice(value.as_bytes()), |from| from.text().map(str::to_owned);
    Head: |value, to| to.head(*value), |from| from.head();
    Group: |value, to| to.u32(value.0), |from| from.u32().map(Group);
    Incarnation: |value, to| to.u32(value.0), |from| from.u32().map(Incarnation);
    OrderId: |id, to| to.slice(id.as_str().as_bytes()), |from| OrderId::new(from.text()?).map_err(|wrong| wrong.to_string());
    NodeId: |id, to| to.slice(id.as_str().as_bytes()), |from| NodeId::new(from.text()?).map_err(|wrong| wrong.to_string());
    (u32, u32): |pair, to| { to.u32(pair.0); to.u32(pair.1) }, |from| Ok((from.u32()?, from.u32()?));
}

impl Part for Reject {
    fn write(&self, to: &mut Writer) {
        let Self { reason, message, field } = self;
        to.u32(reason.number());
        to.slice(message.as_bytes());
        to.slice(field.as_bytes());
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        // A number that was written is never taken off the list; should it be, the refusal stays one.
        let reason = Reason::from_number(from.u32()?).unwrap_or(Reason::NotAllowed);
        Ok(Self { reason, message: from.text()?.to_owned(), field: from.text()?.to_owned() })
    }
}

impl Part for Option<Reject> {
    fn write(&self, to: &mut Writer) {
        to.u8(u8::from(self.is_some()));
        self.iter().for_each(|reject| reject.write(to));
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        from.flag()?.then(|| Reject::read(from)).transpose()
    }
}
