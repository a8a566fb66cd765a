//! `count request` and `count record`, whose items may be scanned codes.
//!
//! Must not know: how arguments are read.

use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::feed::v1::CountScope;
use stockmesh_proto::node::v1::count_service_client::CountServiceClient;
use stockmesh_proto::node::v1::*;
use stockmesh_service::program::CallFlags;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_service::{ask, hint};
use stockmesh_types::Reason;

use super::args::{AbcClass, CountStep, CountTarget};
use crate::cli::client::{Client, pages};
use crate::cli::lines::wire;
use crate::cli::{Failure, VERBS};

/// Stock keys that one request for a count may name.
const KEYS_AT_ONCE: usize = 200;

fn show(client: &Client, count: Option<Count>) -> Result<(), Failure> {
    VERBS.show("count", &count.unwrap_or_default(), client.output)
}

async fn request_count(client: &Client, request: RequestCountRequest) -> Result<Option<Count>, Failure> {
    Ok(ask!(client.cluster, CountServiceClient, request_count, request)?.count)
}

/// Requests a count of the due items that are in no count yet. Requests several counts if one would have too many lines.
async fn request_due(
    client: &Client,
    request: &RequestCountRequest,
    class: Option<AbcClass>,
    max: usize,
) -> Result<Vec<Count>, Failure> {
    let list = ListDueCountsRequest { node: request.node.clone(), ..Default::default() };
    let mut due = pages!(client, CountServiceClient, list_due_counts, list, due);
    let class_of = |due: &DueCount| match due.abc_class.as_str() {
        "A" => AbcClass::A,
        "B" => AbcClass::B,
        _ => AbcClass::C,
    };
    due.retain(|due| !due.in_count && class.is_none_or(|class| class == class_of(due)));
    due.sort_by_key(|due| (class_of(due) as u8, due.due_time_ms));
    let keys: Vec<StockKey> = due.into_iter().filter_map(|due| due.stock_key).take(max).collect();
    if keys.is_empty() {
        hint!("nothing is due that is not being counted");
    }
    let mut parts: Vec<Vec<StockKey>> = keys.chunks(KEYS_AT_ONCE).rev().map(<[StockKey]>::to_vec).collect();
    let (mut asked, mut request_id) = (Vec::new(), request.request_id.clone());
    while let Some(part) = parts.pop() {
        let scope = Some(CountScope { stock_keys: part.clone(), ..CountScope::default() });
        match request_count(client, RequestCountRequest { request_id, scope, ..request.clone() }).await {
            Ok(count) => asked.extend(count),
            Err(Failure::Status(status)) if part.len() > 1 && known_reason(&status) == Some(Reason::TooManyLines) => {
                let (first, rest) = part.split_at(part.len() / 2);
                parts.extend([rest.to_vec(), first.to_vec()]);
            }
            Err(failure) => return Err(failure),
        }
        request_id = new_request_id();
    }
    Ok(asked)
}

impl CountStep {
    pub(super) async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::Request { target, once, items, bins, zone, due, class, max, open, reference } => {
                let client = Client::new(target, call)?;
                let mut stock_keys = Vec::with_capacity(items.len());
                for item in items {
                    stock_keys.extend(wire(&client.find(item).await?.0));
                }
                let scope = Some(CountScope { stock_keys, bins, zone });
                let (node, request_id) = (client.node().await?, once.id());
                let request = RequestCountRequest { node, request_id, scope, open, reference };
                if due {
                    let counts = request_due(&client, &request, class, max).await?;
                    VERBS.show("counts", &ListCountsResponse { counts, ..Default::default() }, client.output)?;
                } else {
                    show(&client, request_count(&client, request).await?)?;
                }
            }
            Self::Record { count, line, quantity, item, position, mut units } => {
                let CountTarget { target, once, count: count_id } = count;
                let client = Client::new(target, call)?;
                let item = match item {
                    None => None,
                    Some(item) => {
                        let (item, scan) = client.find(item).await?;
                        scan.fill(&mut units);
                        Some(item)
                    }
                };
                let (counted, entered) = if quantity == 0 { (0, None) } else { units.quantity(quantity) };
                let figure = CountFigure {
                    line,
                    stock_key: item.as_ref().and_then(wire),
                    bin: units.named.bin.clone(),
                    lot: units.named.lot.clone(),
                    counted,
                    entered,
                    position_seq: position,
                    counted_time_ms: 0,
                    serials: units.named.serials.clone(),
                };
                let (node, request_id) = (client.node().await?, once.id());
                let request = RecordCountRequest { node, request_id, count_id, figures: vec![figure] };
                show(&client, ask!(client.cluster, CountServiceClient, record_count, request)?.count)?;
            }
        }
        Ok(())
    }
}
