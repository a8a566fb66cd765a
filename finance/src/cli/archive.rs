//! `archive read`: entries of an archived feed, decoded.

use prost::Message as _;
use serde_json::json;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry, FeedPosition, FeedRef};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::feed_archive_service_client::FeedArchiveServiceClient;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask};

use super::client::{Failure, page_of};
use super::show::{note, time};

#[derive(clap::Subcommand, Debug)]
pub(super) enum ArchiveCommand {
    /// Entries of one feed, decoded; JSON has the body as received, in hexadecimal
    Read {
        /// Writer of the feed: node/dc-1, coordinator/1
        #[arg(long)]
        participant: String,
        /// Destination; a node's feed has none
        #[arg(long, default_value = "")]
        destination: String,
        /// Epoch of the writer's feed
        #[arg(long, default_value_t = 1)]
        epoch: u64,
        /// Entries after this one
        #[arg(long, default_value_t = 0, value_name = "SEQ")]
        after: u64,
        /// At most this many
        #[arg(long, default_value_t = 50)]
        limit: usize,
    },
}

pub(super) async fn call(cluster: &Cluster, command: ArchiveCommand, output: OutputFormat) -> Result<(), Failure> {
    let ArchiveCommand::Read { participant, destination, epoch, after, limit } = command;
    let feed = Some(FeedRef { participant, destination, epoch });
    let mut request = wire::ReadFeedRequest { feed, after_seq: after, page_size: 0 };
    let (mut entries, mut head) = (Vec::new(), None);
    while let Some(size) = page_of(limit, entries.len()) {
        request.page_size = size;
        let page = ask!(cluster, FeedArchiveServiceClient, read_feed, request)?;
        head = page.head;
        let Some(last) = page.entries.last() else { break };
        request.after_seq = last.seq;
        entries.extend(page.entries);
    }
    show(output, &entries, head.as_ref());
    Ok(())
}

fn show(output: OutputFormat, entries: &[FeedEntry], head: Option<&FeedPosition>) {
    let mut table = Table::new(&["seq", "time (UTC)", "business date", "fact"]);
    let mut rows = Vec::new();
    for entry in entries {
        let FeedEntry { seq, body, hash } = entry;
        let decoded = EntryBody::decode(body.clone()).unwrap_or_default();
        let fact = decoded.fact.as_ref().map(|fact| format!("{fact:?}")).unwrap_or_default();
        let at = time(decoded.time_ms);
        table.push(vec![seq.to_string(), at, decoded.business_date.clone(), shortened(&fact)]);
        rows.push(json!({
            "seq": seq, "time_ms": decoded.time_ms, "business_date": decoded.business_date, "fact": fact,
            "body": hex::encode(body), "hash": hex::encode(hash),
        }));
    }
    let head_seq = head.map_or(0, |head| head.seq);
    print(output, &table, &json!({ "entries": rows, "head_seq": head_seq }));
    if let Some(last) = entries.last().filter(|last| last.seq < head_seq) {
        note(output, &format!("the feed goes on to entry {head_seq}: --after {}", last.seq));
    }
}

/// Shortens a fact to fit a table row.
fn shortened(fact: &str) -> String {
    const WIDTH: usize = 160;
    if fact.chars().count() <= WIDTH {
        return fact.to_owned();
    }
    fact.chars().take(WIDTH).chain("...".chars()).collect()
}
