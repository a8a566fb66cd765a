//! The feed entries that one log entry emitted, grouped by feed.
//!
//! Every replica emits three entries for a usual order, only to copy them into its outbox. So all bodies share one buffer, and an entry has no
//! allocation of its own. Must not know: the content of entries, where feeds are stored.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use prost::bytes::Bytes;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;

/// An entry of the coordinator's feed to one destination.
#[derive(Clone, Debug, PartialEq)]
pub struct Emitted {
    /// `node/<id>`, `finance/<id>` or `desk/<id>`.
    pub destination: Arc<str>,
    /// The entry, chained.
    pub entry: FeedEntry,
}

/// New entries of the coordinator's feeds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Emissions {
    bodies: Vec<u8>,
    /// By dense index of the destination.
    feeds: BTreeMap<u32, Chain>,
}

/// Consecutive entries of one feed; never empty.
#[derive(Clone, Debug, PartialEq)]
struct Chain {
    destination: Arc<str>,
    /// The position of each entry, and the place of its body.
    entries: Vec<(Head, Range<usize>)>,
}

impl Emissions {
    pub(crate) fn with_capacity(body_bytes: usize) -> Self {
        Self { bodies: Vec::with_capacity(body_bytes), feeds: BTreeMap::new() }
    }

    /// Adds an entry whose body consists of `parts`. `chain` advances the feed by that body, and returns the feed's name and new head.
    pub(crate) fn push<'a>(
        &mut self,
        destination: u32,
        parts: [&[u8]; 2],
        chain: impl FnOnce(&[u8]) -> (&'a Arc<str>, Head),
    ) -> Head {
        let start = self.bodies.len();
        parts.into_iter().for_each(|part| self.bodies.extend_from_slice(part));
        let (name, head) = chain(&self.bodies[start..]);
        let new = || Chain { destination: name.clone(), entries: Vec::with_capacity(16) };
        self.feeds.entry(destination).or_insert_with(new).entries.push((head, start..self.bodies.len()));
        head
    }

    /// The position of each feed's last entry.
    pub(crate) fn heads(&self) -> impl Iterator<Item = &Head> {
        self.feeds.values().filter_map(|chain| chain.entries.last()).map(|(head, _)| head)
    }

    /// Whether no entry was emitted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.feeds.is_empty()
    }

    /// Each destination, with the positions and bodies of its entries in order.
    pub fn by_feed(&self) -> impl Iterator<Item = (&str, impl Iterator<Item = (Head, &[u8])>)> {
        self.feeds.values().map(|Chain { destination, entries }| {
            (&**destination, entries.iter().map(|(head, body)| (*head, &self.bodies[body.clone()])))
        })
    }

    /// All entries as messages, feed after feed.
    pub fn into_entries(self) -> impl Iterator<Item = Emitted> {
        let bodies = Bytes::from(self.bodies);
        self.feeds.into_values().flat_map(move |Chain { destination, entries }| {
            let bodies = bodies.clone();
            entries.into_iter().map(move |(Head { seq, hash }, body)| Emitted {
                destination: destination.clone(),
                entry: FeedEntry { seq, body: bodies.slice(body), hash: hash.0.to_vec() },
            })
        })
    }
}
