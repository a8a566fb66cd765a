//! Typed key-value pairs: the changes of a command, and the content of a store.
//!
//! [`Change::encode`] and [`Change::decode`] are each other's inverse; a state is rebuilt from the decoded values alone. Values are
//! protobuf messages private to the store, separate from the API. Fields may be added; field numbers are never reused.
//!
//! Must not know: the purpose of a change.

use prost::Message;
use stockmesh_types::{AllocationId, Incarnation, ItemId, NodeId, OrderId, Quantity, RequestId, StockKey};

use crate::allocation::Allocation;
use crate::cell::{Cell, Counters};
use crate::documents::{Document, DocumentKind};
use crate::item::Item;
use crate::keys::Key;
use crate::meta::Meta;
use crate::outbound::{OutboundKey, OutboundValue};
use crate::policy::{PolicyScope, SetPolicy};
use crate::request_stamp::BodyHash;
use crate::site::SiteChange;

/// One change of one key.
#[derive(Clone, Debug, PartialEq)]
pub enum Change {
    /// Time, counters and marks of the state itself.
    Meta(Meta),
    /// An item was ranged.
    Item(ItemId, Item),
    /// A cell's counters.
    Cell(StockKey, Cell),
    /// An allocation.
    Allocation(AllocationId, Allocation),
    /// Index of allocations in acceptance order.
    TaskNumber(u64, AllocationId),
    /// Index of one order's allocations in acceptance order.
    TaskOfOrder(OrderId, u64, AllocationId),
    /// Index of allocations with units left to ship; `None` removes the key.
    OpenTask(u64, Option<AllocationId>),
    /// Cumulative units that a recovering node was asked to cancel. The node answers when it reopens; `None`: answered.
    OpenCancellation(AllocationId, Option<Quantity>),
    /// A document.
    Document(DocumentKind, OrderId, Document),
    /// An open outbound record; `None` removes the key of a finished record.
    Outbound(OutboundKey, Option<OutboundValue>),
    /// A request had an effect. `answer` is encoded; it stays in the store only.
    Request(RequestId, BodyHash, Vec<u8>),
    /// A request is forgotten: its key is removed.
    ForgetRequest(RequestId),
    /// The coordinator set a grant policy.
    Policy(PolicyScope, SetPolicy),
    /// A change of a site's record.
    Site(SiteChange),
}

/// An unreadable key-value pair: the store is damaged, or was written by a later version.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("value of {key:?} can't be read: {why}")]
pub struct CorruptValue {
    /// Key.
    pub key: Key,
    /// Reason, in words.
    pub why: String,
}

impl Change {
    /// The key.
    #[must_use]
    pub fn key(&self) -> Key {
        match self {
            Self::Meta(_) => Key::Meta,
            Self::Item(item, _) => Key::Item(item.clone()),
            Self::Cell(key, _) => Key::Cell(key.clone()),
            Self::Allocation(id, _) => Key::Allocation(*id),
            Self::TaskNumber(number, _) => Key::TaskNumber(*number),
            Self::TaskOfOrder(order, number, _) => Key::TaskOfOrder(order.clone(), *number),
            Self::OpenTask(number, _) => Key::OpenTask(*number),
            Self::OpenCancellation(id, _) => Key::OpenCancellation(*id),
            Self::Document(kind, id, _) => Key::Document(*kind, id.clone()),
            Self::Outbound(key, _) => Key::Outbound(key.clone()),
            Self::Request(id, ..) | Self::ForgetRequest(id) => Key::Request(*id),
            Self::Policy(scope, _) => Key::Policy(scope.clone()),
            Self::Site(change) => Key::Site(Box::new(change.key())),
        }
    }

    /// Encodes the key and the value for the store; a value of `None` removes the key.
    #[must_use]
    pub fn encode(&self) -> (Vec<u8>, Option<Vec<u8>>) {
        (self.key().encode(), self.encode_value())
    }

    fn encode_value(&self) -> Option<Vec<u8>> {
        Some(match self {
            Self::Meta(meta) => meta.encode(),
            Self::Item(_, item) => item.encode_to_vec(),
            Self::Cell(_, cell) => cell.encode_to_vec(),
            Self::Allocation(_, allocation) => allocation.encode(),
            Self::TaskNumber(_, id) | Self::TaskOfOrder(_, _, id) | Self::OpenTask(_, Some(id)) => {
                TaskValue::write(*id)
            }
            Self::OpenTask(_, None) | Self::OpenCancellation(_, None) => return None,
            Self::OpenCancellation(_, Some(total)) => total.to_be_bytes().to_vec(),
            Self::Document(_, _, document) => document.encode(),
            Self::Outbound(_, Some(value)) => value.encode(),
            Self::Outbound(_, None) => return None,
            Self::Request(_, BodyHash(hash), answer) => [hash.as_slice(), answer].concat(),
            Self::ForgetRequest(_) => return None,
            Self::Policy(_, policy) => policy.encode_to_vec(),
            Self::Site(change) => return change.encode_value(),
        })
    }

    /// Decodes a key-value pair. Returns `Ok(None)` for the shell's keys.
    ///
    /// # Errors
    /// [`CorruptValue`].
    pub fn decode(key: Key, value: &[u8]) -> Result<Option<Self>, CorruptValue> {
        Self::decode_value(&key, value).map_err(|why| CorruptValue { key, why })
    }

    fn decode_value(key: &Key, value: &[u8]) -> Result<Option<Self>, String> {
        Ok(Some(match key {
            Key::Format
            | Key::FeedHead
            | Key::FeedEntry { .. }
            | Key::Cursor(_)
            | Key::Consumer(_)
            | Key::Checkpoint
            | Key::CheckpointCell(_)
            | Key::CheckpointWork(_)
            | Key::Recovery
            | Key::Moving { .. }
            | Key::Handheld(_)
            | Key::Warehouse(_)
            | Key::WordsMoved
            | Key::RefusedStep(_) => return Ok(None),
            Key::Meta => Self::Meta(Meta::decode(value)?),
            Key::Item(item) => Self::Item(item.clone(), read(value)?),
            Key::Cell(key) => Self::Cell(key.clone(), read::<Counters>(value)?.into()),
            Key::Allocation(id) => Self::Allocation(*id, Allocation::decode(value)?),
            Key::TaskNumber(number) => Self::TaskNumber(*number, task(value)?),
            Key::TaskOfOrder(order, number) => Self::TaskOfOrder(order.clone(), *number, task(value)?),
            Key::OpenTask(number) => Self::OpenTask(*number, Some(task(value)?)),
            Key::OpenCancellation(id) => {
                let total = value.try_into().map_err(|_| "not 8 bytes".to_owned())?;
                Self::OpenCancellation(*id, Some(Quantity::from_be_bytes(total)))
            }
            Key::Document(kind, id) => Self::Document(*kind, id.clone(), Document::decode(value)?),
            Key::Policy(scope) => Self::Policy(scope.clone(), read(value)?),
            Key::Site(key) => Self::Site(SiteChange::decode(key, value)?),
            Key::Outbound(key) => Self::Outbound(key.clone(), Some(OutboundValue::decode(key, value)?)),
            Key::Request(id) => {
                let (hash, answer) = split_request(value).ok_or("shorter than its body hash")?;
                Self::Request(*id, hash, answer.to_vec())
            }
        }))
    }
}

/// Splits the value of a remembered request into body hash and encoded answer.
#[must_use]
pub fn split_request(value: &[u8]) -> Option<(BodyHash, &[u8])> {
    let (hash, answer) = value.split_first_chunk::<16>()?;
    Some((BodyHash(*hash), answer))
}

fn task(value: &[u8]) -> Result<AllocationId, String> {
    TaskValue::read(value).ok_or_else(|| "no allocation id".to_owned())
}

fn read<M: Message + Default>(value: &[u8]) -> Result<M, String> {
    M::decode(value).map_err(|error| error.to_string())
}

/// The node's name as feeds write it.
#[must_use]
pub fn participant(node: &NodeId) -> String {
    format!("node/{node}")
}

/// The value of an allocation's index keys.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct TaskValue {
    #[prost(uint32, tag = "1")]
    incarnation: u32,
    #[prost(uint64, tag = "2")]
    log_index: u64,
    #[prost(uint32, tag = "3")]
    n: u32,
}

impl TaskValue {
    pub(crate) fn write(id: AllocationId) -> Vec<u8> {
        let AllocationId { incarnation, log_index, n } = id;
        Self { incarnation: incarnation.0, log_index, n }.encode_to_vec()
    }

    pub(crate) fn read(value: &[u8]) -> Option<AllocationId> {
        let Self { incarnation, log_index, n } = Self::decode(value).ok()?;
        Some(AllocationId { incarnation: Incarnation(incarnation), log_index, n })
    }
}
