//! Committed refunds. They are kept as long as their orders, and leave memory like them.

use std::sync::Arc;

use prost::Message;
use stockmesh_proto::coordinator::v1::Refund;
use stockmesh_types::Quantity;

use crate::codec::{Reader, Saved, Writer, Wrong};
use crate::cold_map::ColdMap;
use crate::piece::{ColdStore, List, Saver};

/// Refunds of one order line.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct LineRefunds {
    /// Base units refunded after they came back.
    pub with_return: Quantity,
    /// Base units refunded that the customer keeps.
    pub without_return: Quantity,
    /// Refunded in all.
    pub minor: i64,
    /// At most [`super::MAX_REFUNDS`].
    pub refunds: Vec<Refund>,
}

impl LineRefunds {
    /// Adds a refund without spare room, because most lines have only one, and a vector would reserve four.
    pub fn push(&mut self, refund: Refund) {
        self.refunds.reserve_exact(1);
        self.refunds.push(refund);
    }
}

impl Saved for Arc<LineRefunds> {
    fn write(&self, to: &mut Writer) {
        let LineRefunds { with_return, without_return, minor, refunds } = &**self;
        to.i64(*with_return);
        to.i64(*without_return);
        to.i64(*minor);
        to.len(refunds.len());
        refunds.iter().for_each(|refund| to.slice(&refund.encode_to_vec()));
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let (with_return, without_return, minor) = (from.i64()?, from.i64()?, from.i64()?);
        let mut of_line = LineRefunds { with_return, without_return, minor, refunds: Vec::new() };
        for _ in 0..from.u64()? {
            of_line.push(Refund::decode(from.slice()?).map_err(|error| error.to_string())?);
        }
        Ok(Self::new(of_line))
    }
}

/// All committed refunds.
#[derive(Clone, Debug, Default)]
pub(crate) struct Refunds {
    /// By dense index of the order line.
    by_line: ColdMap<u32, Arc<LineRefunds>, 128>,
    /// Refunds that customer service named, by their name: the dense index of their line.
    by_name: ColdMap<Arc<str>, u32, 256>,
}

impl Refunds {
    /// Kinds of pieces in a snapshot, in the order of [`Refunds::save`].
    pub const KINDS: [&str; 4] = ["refunds", "refund bounds", "refund names", "refund name bounds"];

    /// Refunds of a line so far.
    pub fn of_line(&self, line: u32) -> Option<&LineRefunds> {
        self.by_line.get(&line).map(|refunds| &**refunds)
    }

    pub fn set(&mut self, line: u32, refunds: Arc<LineRefunds>) {
        self.by_line.insert(line, refunds);
    }

    /// The line of a refund that customer service named.
    pub fn named(&self, name: &str) -> Option<u32> {
        self.by_name.get(&Arc::from(name)).copied()
    }

    pub fn name(&mut self, name: Arc<str>, line: u32) {
        self.by_name.insert(name, line);
    }

    pub fn lines(&self) -> impl Iterator<Item = (u32, Arc<LineRefunds>)> {
        self.by_line.stream()
    }

    pub fn names(&self) -> impl Iterator<Item = (Arc<str>, u32)> {
        self.by_name.stream()
    }

    /// Sets the minute that later changes are stamped with.
    pub fn at_minute(&mut self, minute: u32) {
        self.by_line.at_minute(minute);
        self.by_name.at_minute(minute);
    }

    /// Evicts refunds unchanged since the minute `before`; examines `looks` leaves of each map.
    pub fn cool(&mut self, store: &Arc<dyn ColdStore>, before: u32, looks: usize) {
        self.by_line.cool(store, before, looks);
        self.by_name.cool(store, before, looks);
    }

    pub fn save(&self, saver: &mut Saver<'_>) -> Option<[Vec<Arc<List>>; 4]> {
        let ([lines, line_bounds], [names, name_bounds]) = (self.by_line.save(saver)?, self.by_name.save(saver)?);
        Some([lines, line_bounds, names, name_bounds])
    }

    /// Opens the lists of [`Refunds::save`]. `None`: they don't match each other.
    pub fn saved([lines, line_bounds, names, name_bounds]: [&[Arc<List>]; 4]) -> Option<Self> {
        Some(Self { by_line: ColdMap::saved([lines, line_bounds])?, by_name: ColdMap::saved([names, name_bounds])? })
    }
}
