//! Records that a node keeps in its store only: documents, remembered requests, closed allocations. A record is read
//! when a command refers to it.
//!
//! A lookup sees every write so far, durable or not: the shell (the I/O code around this core) overlays its open batch on the store.
//!
//! Must not know: the storage engine.

use stockmesh_types::{AllocationId, OrderId, RequestId};

use crate::allocation::Allocation;
use crate::change::{Change, CorruptValue, TaskValue};
use crate::documents::{Document, DocumentKind, DrawerDocument};
use crate::keys::Key;
use crate::request_stamp::BodyHash;
use crate::site::{CountId, SiteChange, SiteKey};

/// Reads key values of an intact store. An I/O fault ends the process. An unreadable value is reported to
/// [`Archive::damaged`], after which nothing more is written.
pub trait Archive {
    /// The value of a key.
    fn get(&self, key: &[u8]) -> Option<Vec<u8>>;

    /// Visits keys in `from..to`, in order, until `visit` returns false.
    fn scan(&self, from: &[u8], to: &[u8], visit: &mut dyn FnMut(&[u8], &[u8]) -> bool);

    /// Reports an unreadable value: a fault, whatever the outcome of the command.
    fn damaged(&self, what: &CorruptValue);
}

impl<'a> dyn Archive + 'a {
    fn change(&self, key: Key) -> Option<Change> {
        let value = self.get(&key.encode())?;
        Change::decode(key, &value).unwrap_or_else(|error| {
            self.damaged(&error);
            None
        })
    }

    /// A document.
    #[must_use]
    pub fn document(&self, kind: DocumentKind, id: &OrderId) -> Option<Document> {
        match self.change(Key::Document(kind, id.clone()))? {
            Change::Document(_, _, document) => Some(document),
            _ => None,
        }
    }

    /// Drawers of tills that were ever opened, by name.
    #[must_use]
    pub fn drawers(&self) -> Vec<(OrderId, DrawerDocument)> {
        let (mut found, number) = (Vec::new(), DocumentKind::Drawer.number());
        self.scan(&[b'd', number], &[b'd', number + 1], &mut |key, value| {
            match Key::decode(key).map(|key| Change::decode(key, value)) {
                Some(Ok(Some(Change::Document(_, id, Document::Drawer(drawer))))) => found.push((id, *drawer)),
                Some(Err(error)) => self.damaged(&error),
                _ => {}
            }
            true
        });
        found
    }

    /// An allocation, open or closed.
    #[must_use]
    pub fn allocation(&self, id: AllocationId) -> Option<Allocation> {
        match self.change(Key::Allocation(id))? {
            Change::Allocation(_, allocation) => Some(allocation),
            _ => None,
        }
    }

    /// The API view of a closed count.
    #[must_use]
    pub fn closed_count(&self, id: CountId) -> Option<stockmesh_proto::node::v1::Count> {
        match self.change(Key::Site(Box::new(SiteKey::ClosedCount(id))))? {
            Change::Site(SiteChange::ClosedCount(_, count)) => Some(count),
            _ => None,
        }
    }

    /// The body hash of a remembered request.
    pub fn request(&self, id: RequestId) -> Option<BodyHash> {
        match self.change(Key::Request(id))? {
            Change::Request(_, body, _) => Some(body),
            _ => None,
        }
    }

    /// The oldest remembered requests.
    pub(crate) fn oldest_requests(&self, count: usize) -> Vec<RequestId> {
        let mut found = Vec::new();
        self.scan(b"r", b"s", &mut |key, _| {
            if let Some(Key::Request(id)) = Key::decode(key) {
                found.push(id);
            }
            found.len() < count
        });
        found
    }

    /// Visits allocations in acceptance order, after number `after`: all allocations, or one order's.
    pub(crate) fn tasks(&self, after: u64, order: Option<&OrderId>, visit: &mut dyn FnMut(u64, AllocationId) -> bool) {
        let key = |number| match order {
            Some(order) => Key::TaskOfOrder(order.clone(), number).encode(),
            None => Key::TaskNumber(number).encode(),
        };
        let Some(first) = after.checked_add(1) else { return };
        self.scan(&key(first), &key(u64::MAX), &mut |key, value| match (Key::decode(key), TaskValue::read(value)) {
            (Some(Key::TaskNumber(number) | Key::TaskOfOrder(_, number)), Some(id)) => visit(number, id),
            (Some(key), None) => {
                self.damaged(&CorruptValue { key, why: "no allocation id".to_owned() });
                false
            }
            _ => false,
        });
    }
}
