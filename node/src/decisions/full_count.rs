//! A count of all stock, requested as several counts because one has a limited number of lines.
//!
//! A repeat after a crash requests only the rest: it skips stock keys that are in an open count, or were counted since the decision arrived.
//! Must not know: how a count is made.

use std::sync::Arc;

use prost::Message;
use sha2::{Digest, Sha256};
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::feed::v1::CountScope;
use stockmesh_proto::node::v1::RequestCountRequest;
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::known_reason;
use stockmesh_types::{LogTime, Reason, Reject, RequestId};
use tonic::Status;

use super::{Executed, LocalNode};
use crate::writer::View;

/// Most stock keys of a full count. Open counts are kept in memory, and a mistaken request is cancelled count by count.
const MAX_STOCK_KEYS: usize = 10_000;
/// Most stock keys that one request may name.
const KEYS_AT_ONCE: usize = 200;
/// Hexadecimal digits at the end of a request id that differ between the parts.
const PART_DIGITS: usize = 12;

fn uncounted(view: &View<'_>, since_ms: i64) -> Result<Vec<StockKey>, Reject> {
    // At the end of time, everything in stock is due.
    let page = view.state.due_counts(None, MAX_STOCK_KEYS, LogTime(i64::MAX));
    if page.next_after.is_some() {
        let message = format!("the site has more than {MAX_STOCK_KEYS} items in stock: count by zone, bin or item");
        return Err(Reject::new(Reason::TooManyLines, message));
    }
    let free = page.entries.into_iter().filter(|due| !due.in_count && due.last_counted_time_ms < since_ms);
    Ok(free.filter_map(|due| due.stock_key).collect())
}

/// A request id that is the same whenever the same decision asks for the same part.
fn part_id(decision: &str, scope: &CountScope) -> String {
    let digest = Sha256::new().chain_update(decision).chain_update(scope.encode_to_vec()).finalize();
    let part = digest.iter().take(PART_DIGITS / 2).fold(0_u64, |part, byte| (part << 8) | u64::from(*byte));
    format!("{}{part:0PART_DIGITS$x}", &decision[..decision.len() - PART_DIGITS])
}

/// Whether a refusal is caused by some of the stock keys, so that the others can be counted.
fn is_about_part(status: &Status) -> bool {
    matches!(known_reason(status), Some(Reason::TooManyLines | Reason::AlreadyInCount | Reason::UnknownItem))
}

impl LocalNode {
    /// Requests counts like `template` for everything in stock. `id` is the decision's request id.
    pub(super) async fn request_full_count(
        &self,
        credentials: &Arc<Credentials>,
        id: RequestId,
        template: RequestCountRequest,
    ) -> Result<Executed, Status> {
        let keys = self.read(move |view| uncounted(view, id.time_ms())).await?;
        let mut parts: Vec<Vec<StockKey>> = keys.chunks(KEYS_AT_ONCE).rev().map(<[StockKey]>::to_vec).collect();
        let (mut count_ids, mut left_out) = (Vec::new(), Vec::new());
        while let Some(mut part) = parts.pop() {
            let scope = CountScope { stock_keys: part.clone(), ..CountScope::default() };
            let request_id = part_id(&id.to_string(), &scope);
            let message = RequestCountRequest { request_id, scope: Some(scope), ..template.clone() };
            match self.request_count(credentials, message).await {
                Ok(count_id) => count_ids.push(count_id),
                Err(status) if !is_about_part(&status) => return Err(status),
                Err(_) if part.len() == 1 => left_out.push(part.remove(0).item),
                Err(_) => {
                    let rest = part.split_off(part.len() / 2);
                    parts.extend([rest, part]);
                }
            }
        }
        let remark = match left_out.as_slice() {
            [] if count_ids.is_empty() => "no item is in stock that is not being counted already".to_owned(),
            [] => String::new(),
            [item] => format!("item {item} was left out: request its count separately"),
            [item, others @ ..] => {
                format!("item {item} and {} more were left out: request them separately", others.len())
            }
        };
        Ok(Executed { count_ids, remark })
    }
}
