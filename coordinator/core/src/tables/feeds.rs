//! The table that holds the identity of the Raft group, and its outgoing feeds to nodes, finance and desks.

use std::ops::Deref;
use std::sync::Arc;

use prost::bytes::Bytes;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_types::{Group, Incarnation, chain_hash};

use crate::cow::CowVec;
use crate::index::IdIndex;
use crate::records::{DestinationRecord, GroupRecord};

/// Name prefix of the feeds to desks: `desk/<id>`.
pub(crate) const DESK: &str = "desk/";

#[derive(Clone, Debug, Default)]
pub(crate) struct Feeds {
    /// `None` before the group's first command.
    group: Option<GroupRecord>,
    rows: CowVec<DestinationRecord, 64>,
    by_name: IdIndex,
    /// Dense indices of the desks' destinations.
    desks: Vec<u32>,
}

impl Deref for Feeds {
    type Target = CowVec<DestinationRecord, 64>;

    fn deref(&self) -> &Self::Target {
        &self.rows
    }
}

impl Feeds {
    /// No feed yet, for a group whose feeds are in a snapshot.
    pub fn of(group: Option<GroupRecord>) -> Self {
        Self { group, ..Self::default() }
    }

    pub fn group(&self) -> Option<&GroupRecord> {
        self.group.as_ref()
    }

    /// Dense indices of the finance services.
    pub fn finance(&self) -> &[u32] {
        self.group.as_ref().map(|group| group.finance.as_slice()).unwrap_or_default()
    }

    pub fn desks(&self) -> &[u32] {
        &self.desks
    }

    /// The dense index of a destination.
    pub fn find(&self, name: &str) -> Option<u32> {
        self.by_name.get(name)
    }

    /// Starts the group, with a feed to each finance service. `None` if the index would overflow.
    pub fn begin(&mut self, group: Group, incarnation: Incarnation, finance: &[String]) -> Option<()> {
        self.group = Some(GroupRecord { group, incarnation, finance: Vec::new() });
        let finance = finance.iter().map(|name| self.add(name)).collect::<Option<_>>()?;
        self.group = Some(GroupRecord { group, incarnation, finance });
        Some(())
    }

    /// Adds an empty feed. `None` if the index would overflow, or there is no group.
    pub fn add(&mut self, name: &str) -> Option<u32> {
        let feed = self.group.as_ref()?.feed(name);
        self.put(DestinationRecord { name: Arc::from(name), feed, head: Head::START, acknowledged: Head::START })
    }

    /// Restores a feed from a snapshot. `None`: there is no group.
    pub fn restore(&mut self, record: DestinationRecord) -> Option<u32> {
        let feed = self.group.as_ref()?.feed(&record.name);
        self.put(DestinationRecord { feed, ..record })
    }

    fn put(&mut self, record: DestinationRecord) -> Option<u32> {
        let name = record.name.clone();
        let index = self.rows.push(record)?;
        if name.starts_with(DESK) {
            self.desks.push(index);
        }
        self.by_name.insert(&name, index);
        Some(index)
    }

    /// Appends an encoded entry to a feed, and returns it with the name of its destination.
    pub fn append(&mut self, destination: u32, body: Bytes) -> (Arc<str>, FeedEntry) {
        let row = &mut self.rows[destination];
        let entry = row.head.append_encoded(&row.feed, body);
        (row.name.clone(), entry)
    }

    /// Advances a feed by an encoded entry. Returns the name of its destination, and its new head.
    pub fn advance(&mut self, destination: u32, body: &[u8]) -> (&Arc<str>, Head) {
        let row = &mut self.rows[destination];
        let seq = row.head.seq + 1;
        row.head = Head { seq, hash: chain_hash(&row.head.hash, &row.feed, seq, body) };
        (&row.name, row.head)
    }

    /// Records that a feed's consumer has everything up to `cursor`.
    pub fn acknowledge(&mut self, destination: u32, cursor: Head) {
        self.rows[destination].acknowledged = cursor;
    }

    /// Restarts all feeds for the group's next incarnation.
    pub fn begin_anew(&mut self, incarnation: Incarnation) {
        let Some(group) = &mut self.group else { return };
        group.incarnation = incarnation;
        for index in 0..u32::try_from(self.rows.len()).unwrap_or(u32::MAX) {
            let row = &mut self.rows[index];
            row.feed = group.feed(&row.name);
            (row.head, row.acknowledged) = (Head::START, Head::START);
        }
    }
}
