//! Exports a range of the node's feed.
//!
//! Facts of picking and packing state only an allocation and its cumulative total. Their goods and earlier totals may stand before the range, so an
//! EPCIS export reads backwards until it finds the allocation's acceptance.

use prost::Message;
use stockmesh_node_core::movements;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_proto::node::v1::stock_service_client::StockServiceClient;
use stockmesh_proto::node::v1::{ReadFeedRequest, ReadFeedResponse};
use stockmesh_service::ask;
use stockmesh_service::output::print_json;
use stockmesh_service::program::CallFlags;

use super::args::{FeedFormat, FeedStep};
use super::epcis::Document;
use crate::cli::client::Client;
use crate::cli::{Failure, VERBS};

/// Entries of one step backwards.
const STEP_BACK: u64 = 1_000;

/// Reads a page of the entries after the first number, up to the second.
trait Read: AsyncFn(u64, u64) -> Result<ReadFeedResponse, Failure> {}

impl<T: AsyncFn(u64, u64) -> Result<ReadFeedResponse, Failure>> Read for T {}

impl FeedStep {
    pub(super) async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        let Self::Export { target, mut after, upto, format } = self;
        let client = Client::new(target, call)?;
        let node = client.node().await?;
        let read = async |after_seq, upto_seq| {
            let request = ReadFeedRequest { node: node.clone(), after_seq, upto_seq };
            Ok(ask!(client.cluster, StockServiceClient, read_feed, request)?)
        };
        let (mut document, mut earlier, mut has_tasks) = (Document::new(&node), Earlier::upto(after), false);
        loop {
            let page = read(after, upto).await?;
            let Some(last) = page.entries.last().map(|entry| entry.seq) else { break };
            for entry in &page.entries {
                let body = body_of(entry)?;
                match format {
                    FeedFormat::Epcis => {
                        earlier.recall(&mut document, &body, &read).await?;
                        // The feed no longer has the acceptance.
                        if document.lacks(&body) && !std::mem::replace(&mut has_tasks, true) {
                            for task in client.all_tasks(false, String::new(), false, usize::MAX).await? {
                                document.learn(&task.allocation, &task.stock_key);
                            }
                        }
                        document.add(page.epoch, entry, &body);
                    }
                    FeedFormat::Movements => {
                        for movement in movements::of_entry(entry.seq, &body) {
                            print_json(&VERBS.json("Movement", &movement)?.to_string());
                        }
                    }
                }
            }
            after = last;
        }
        if format == FeedFormat::Epcis {
            print_json(&format!("{:#}", document.finish()));
        }
        Ok(())
    }
}

pub(super) fn body_of(entry: &FeedEntry) -> Result<EntryBody, Failure> {
    let body = EntryBody::decode(entry.body.clone());
    body.map_err(|error| Failure::Other(anyhow::anyhow!("entry {}: {error}", entry.seq)))
}

/// The unread entries before an export's range.
struct Earlier {
    /// The last entry that is no longer kept; `None`: the node was not asked yet.
    trimmed: Option<u64>,
    last: u64,
}

impl Earlier {
    fn upto(last: u64) -> Self {
        Self { trimmed: None, last }
    }

    /// Reads backwards until the document knows the allocation of `body`, or no entry is left.
    async fn recall(&mut self, document: &mut Document, body: &EntryBody, read: &impl Read) -> Result<(), Failure> {
        while document.lacks(body) && self.last > self.trimmed.unwrap_or(0) {
            let Some(trimmed) = self.trimmed else {
                let oldest = read(0, self.last).await?.entries;
                self.trimmed = Some(oldest.first().map_or(self.last, |entry| entry.seq - 1));
                continue;
            };
            let begin = self.last.saturating_sub(STEP_BACK).max(trimmed);
            let (mut after, mut entries) = (begin, Vec::new());
            while after < self.last {
                let page = read(after, self.last).await?.entries;
                after = page.last().map_or(self.last, |entry| entry.seq);
                entries.extend(page);
            }
            for entry in entries.iter().rev() {
                document.recall(&body_of(entry)?);
            }
            self.last = begin;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use serde_json::Value;
    use stockmesh_proto::common::v1::{AllocationId, StockKey};
    use stockmesh_proto::feed::v1::entry_body::Fact;
    use stockmesh_proto::feed::v1::{AllocationAccepted, ItemPacked, ItemPicked};

    use super::*;

    /// Two allocations whose steps lie far apart.
    fn entry(seq: u64) -> FeedEntry {
        let work = |log_index| Some(AllocationId { incarnation: 1, log_index, n: 0 });
        let accepted = |n, item: &str| {
            let stock_key = Some(StockKey { item: item.into(), ..Default::default() });
            Fact::AllocationAccepted(AllocationAccepted { allocation: work(n), stock_key, ..Default::default() })
        };
        let picked = |n, picked_total| Fact::ItemPicked(ItemPicked { allocation: work(n), picked_total });
        let packed = |n, packed_total| Fact::ItemPacked(ItemPacked { allocation: work(n), packed_total });
        let fact = match seq {
            5_500 => Some(accepted(1, "A")),
            5_600 => Some(picked(1, 1)),
            6_900 => Some(picked(1, 3)),
            7_000 => Some(packed(1, 2)),
            7_900 => Some(accepted(2, "B")),
            8_000 => Some(picked(2, 4)),
            8_001 => Some(picked(2, 9)),
            8_002 => Some(picked(1, 10)),
            8_003 => Some(packed(1, 10)),
            8_004 => Some(picked(2, 10)),
            _ => None,
        };
        FeedEntry { seq, body: EntryBody { fact, ..Default::default() }.encode_to_vec().into(), hash: Vec::new() }
    }

    /// The events after an entry, and the number of earlier entries that were read.
    async fn exported(trimmed: u64, after: u64) -> (Vec<Value>, usize) {
        let count = Cell::new(0);
        let read = async |after: u64, upto: u64| {
            assert!(after == 0 || after >= trimmed, "entry {after} is no longer kept");
            let entries: Vec<_> = (after.max(trimmed) + 1..=upto).take(300).map(entry).collect();
            count.set(count.get() + entries.len());
            Ok(ReadFeedResponse { entries, epoch: 1, head_seq: 8_004 })
        };
        let (mut document, mut earlier) = (Document::new("dc-1"), Earlier::upto(after));
        for entry in (after + 1..=8_004).map(entry) {
            let body = EntryBody::decode(entry.body.clone()).unwrap();
            earlier.recall(&mut document, &body, &read).await.unwrap();
            document.add(1, &entry, &body);
        }
        (document.finish()["epcisBody"]["eventList"].as_array().unwrap().clone(), count.get())
    }

    #[tokio::test]
    async fn a_range_has_the_events_of_the_whole_export_and_reads_only_back_to_its_work() {
        let (whole, read) = exported(0, 0).await;
        let quantities: Vec<_> = whole.iter().map(|event| event["quantityList"][0]["quantity"].clone()).collect();
        assert_eq!((quantities, read), ([1, 2, 2, 4, 5, 7, 8, 1].map(Value::from).to_vec(), 0));
        for (trimmed, after, events, expected) in
            [(0, 8_000, 4, 3_300), (0, 8_003, 1, 1_300), (0, 6_000, 7, 1_300), (5_499, 8_000, 4, 2_801)]
        {
            let (range, read) = exported(trimmed, after).await;
            assert_eq!((&range[..], read), (&whole[whole.len() - events..], expected), "after {after}");
        }
    }

    #[tokio::test]
    async fn the_search_ends_at_the_oldest_kept_entry() {
        assert_eq!(exported(7_500, 8_000).await.1, 300 + 500);
        assert_eq!(exported(8_000, 8_000).await.1, 0);
    }
}
