//! Snapshot section for the reports that a restore still awaits: tagged records, omitted if the group was never restored.

use stockmesh_types::{NodeId, Quantity};

use super::{Ledger, Report, RestoreState};
use crate::State;
use crate::codec::{Reader, Saved, Writer, Wrong};

/// One record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RestoreRecord {
    /// Of a node.
    Report(u32, Report),
    /// A finance report, by destination.
    Ledger(u32, Ledger),
    /// A cell `(node, key)`.
    Reported(u32, u32),
    /// Units of a line.
    Cancelled(u32, Quantity),
    /// A range of allocations.
    Unordered(u32, u32),
    /// Units of a line.
    Unexplained(u32, Quantity),
    /// An allocation.
    Part(u32),
    /// A node.
    Unregistered(NodeId),
    /// An allocation.
    Untold(u32),
}

impl State {
    pub(crate) fn restore_records(&self) -> impl Iterator<Item = RestoreRecord> {
        let RestoreState { reports, ledgers, unregistered, reported, cancelled, excess: _, unexplained, parts, untold } =
            &self.recovery.restore;
        let reports = reports.iter().map(|(node, report)| RestoreRecord::Report(*node, *report));
        let ledgers = ledgers.iter().map(|((index, _), ledger)| RestoreRecord::Ledger(*index, *ledger));
        let reported = reported.iter().map(|((node, key), ())| RestoreRecord::Reported(*node, *key));
        let cancelled = cancelled.iter().map(|(line, units)| RestoreRecord::Cancelled(*line, *units));
        let unordered = self.orders.unordered().iter().map(|(first, end)| RestoreRecord::Unordered(*first, *end));
        let unexplained = unexplained.iter().map(|(line, units)| RestoreRecord::Unexplained(*line, *units));
        let parts = parts.iter().map(|(index, ())| RestoreRecord::Part(*index));
        let unregistered = unregistered.iter().map(|(node, ())| RestoreRecord::Unregistered(node.clone()));
        let reports = reports.chain(unregistered);
        let untold = untold.iter().map(|(index, ())| RestoreRecord::Untold(*index));
        let parts = parts.chain(untold);
        reports.chain(ledgers).chain(reported).chain(cancelled).chain(unordered).chain(unexplained).chain(parts)
    }

    pub(crate) fn restore_restoring(&mut self, record: RestoreRecord) -> Option<()> {
        let restore = &mut self.recovery.restore;
        match record {
            RestoreRecord::Report(node, report) => {
                self.nodes.get(node)?;
                restore.reports.insert(node, report);
            }
            RestoreRecord::Ledger(index, ledger) => {
                self.feeds.get(index)?;
                restore.ledgers.insert((index, ledger.incarnation), ledger);
            }
            RestoreRecord::Reported(node, key) => {
                restore.reported.insert((node, key), ());
            }
            RestoreRecord::Cancelled(line, units) => {
                self.orders.lines().get(line)?;
                restore.cancelled.insert(line, units);
            }
            RestoreRecord::Unexplained(line, units) => {
                self.orders.lines().get(line)?;
                restore.unexplained.insert(line, units);
            }
            RestoreRecord::Unregistered(node) => {
                restore.unregistered.insert(node, ());
            }
            RestoreRecord::Part(index) => {
                self.orders.allocations().get(index)?;
                restore.parts.insert(index, ());
            }
            RestoreRecord::Untold(index) => {
                self.orders.allocations().get(index)?;
                restore.untold.insert(index, ());
            }
            RestoreRecord::Unordered(first, end) => {
                self.orders.restore_unordered(first, end);
            }
        }
        Some(())
    }
}

impl Saved for RestoreRecord {
    fn write(&self, to: &mut Writer) {
        match *self {
            Self::Unregistered(ref node) => {
                to.u8(8);
                to.slice(node.as_str().as_bytes());
            }
            Self::Report(node, Report { page, epoch, same_epoch, recovering, head, ended, complete, adopted }) => {
                to.u8(1);
                to.u32(node);
                to.u32(page);
                to.u64(epoch);
                to.u8(u8::from(same_epoch));
                to.u8(u8::from(recovering));
                to.head(head);
                to.u8(u8::from(ended));
                to.u8(u8::from(complete));
                to.u32(adopted);
            }
            Self::Ledger(index, Ledger { incarnation, cursor, acknowledged }) => {
                to.u8(2);
                to.u32(index);
                to.u32(incarnation);
                to.head(cursor);
                to.u64(acknowledged);
            }
            Self::Reported(node, key) => {
                to.u8(3);
                to.u32(node);
                to.u32(key);
            }
            Self::Cancelled(line, units) => {
                to.u8(4);
                to.u32(line);
                to.i64(units);
            }
            Self::Unordered(first, end) => {
                to.u8(5);
                to.u32(first);
                to.u32(end);
            }
            Self::Unexplained(line, units) => {
                to.u8(6);
                to.u32(line);
                to.i64(units);
            }
            Self::Part(index) => {
                to.u8(7);
                to.u32(index);
            }
            Self::Untold(index) => {
                to.u8(9);
                to.u32(index);
            }
        }
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        Ok(match from.u8()? {
            1 => {
                let node = from.u32()?;
                let report = Report {
                    page: from.u32()?,
                    epoch: from.u64()?,
                    same_epoch: from.flag()?,
                    recovering: from.flag()?,
                    head: from.head()?,
                    ended: from.flag()?,
                    complete: from.flag()?,
                    adopted: from.u32()?,
                };
                Self::Report(node, report)
            }
            2 => {
                let index = from.u32()?;
                let (incarnation, cursor, acknowledged) = (from.u32()?, from.head()?, from.u64()?);
                Self::Ledger(index, Ledger { incarnation, cursor, acknowledged })
            }
            3 => Self::Reported(from.u32()?, from.u32()?),
            4 => Self::Cancelled(from.u32()?, from.i64()?),
            5 => Self::Unordered(from.u32()?, from.u32()?),
            6 => Self::Unexplained(from.u32()?, from.i64()?),
            7 => Self::Part(from.u32()?),
            8 => Self::Unregistered(NodeId::new(&from.shared_text()?).map_err(|reject| reject.to_string())?),
            9 => Self::Untold(from.u32()?),
            other => return Err(format!("{other} is no record of a restore")),
        })
    }
}
