//! `order place-many`: orders in bulk, on one stream.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use serde_json::{Value, json};
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::order_outcome::Outcome;
use stockmesh_proto::coordinator::v1::order_stream_service_client::OrderStreamServiceClient;
use stockmesh_proto::coordinator::v1::{OrderOutcome, PlaceOrderRequest, PlaceOrdersRequest};
use stockmesh_service::files::{self, FileError};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::status::{explain, is_retryable};
use stockmesh_service::{hint, say};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

use super::order_file::{read_all, read_one};
use super::{Asking, CliError};

/// Most orders in flight: sent and not yet answered.
const WINDOW: usize = 2_048;
/// Orders per message.
const AT_ONCE: usize = 100;
/// Most attempts for an order that is answered with "try again".
const MAX_SENDS: u32 = 20;
/// Most refusals listed; the rest are only counted.
const LISTED: usize = 1_000;

/// Orders in flight, and the results of answered orders.
#[derive(Default)]
struct Progress {
    /// By id: the order, and how often it was sent.
    under_way: BTreeMap<String, (wire::Order, u32)>,
    /// To be sent, or sent again.
    waiting: Vec<String>,
    placed: u64,
    placed_before: u64,
    refused: u64,
    refusals: Vec<(String, String, String)>,
}

impl Progress {
    fn add(&mut self, order: wire::Order) {
        let id = order.order_id.clone();
        self.under_way.insert(id.clone(), (order, 0));
        self.waiting.push(id);
    }

    fn next_message(&mut self) -> Option<PlaceOrdersRequest> {
        let taken = self.waiting.len().min(AT_ONCE);
        let ids: Vec<String> = self.waiting.drain(..taken).collect();
        let mut orders = Vec::with_capacity(taken);
        for id in ids {
            let Some((order, sends)) = self.under_way.get_mut(&id) else { continue };
            *sends += 1;
            orders.push(PlaceOrderRequest { order: Some(order.clone()), ..PlaceOrderRequest::default() });
        }
        (!orders.is_empty()).then_some(PlaceOrdersRequest { orders })
    }

    /// Queues all unanswered orders again after the connection broke. This is safe because an order id is placed only once.
    fn begin_again(&mut self) {
        self.waiting = self.under_way.keys().cloned().collect();
    }

    /// Returns true if the order must be sent again after a pause.
    fn take(&mut self, answer: OrderOutcome) -> bool {
        let OrderOutcome { order_id, outcome } = answer;
        let Some((_, sends)) = self.under_way.get(&order_id) else { return false };
        match outcome {
            Some(Outcome::Refused(refused)) if refused.retry_after_ms > 0 && *sends < MAX_SENDS => {
                self.waiting.push(order_id);
                return true;
            }
            Some(Outcome::Refused(refused)) => {
                self.refused += 1;
                if self.refusals.len() < LISTED {
                    self.refusals.push((order_id.clone(), refused.reason, refused.message));
                }
            }
            Some(Outcome::Placed(placed)) if placed.already_placed => self.placed_before += 1,
            Some(Outcome::Placed(_)) => self.placed += 1,
            // A newer server's word: it says no more than that it is done with the order.
            None => {}
        }
        self.under_way.remove(&order_id);
        false
    }
}

/// Places a file's orders on a stream, reconnecting if the stream breaks. The whole file is read before the first order is sent.
pub(super) async fn place_many(asking: &Asking, path: &Path) -> Result<(), CliError> {
    let documents = files::documents(path)?;
    let mut lines = BTreeMap::new();
    let checked = read_all(&documents, |line, order| match lines.insert(order.order_id.clone(), line) {
        Some(before) => Err(format!("order {} stands in line {before} as well", order.order_id)),
        None => Ok(()),
    });
    drop(lines);
    checked.map_err(|faults| FileError::wrong(path, faults))?;
    // Each is read again when it is sent, so that a large file takes its own size in memory.
    let orders = (0..documents.len()).filter_map(|at| read_one(&documents, at).ok());
    let mut progress = Progress::default();
    let sent = send(asking, orders, &mut progress).await;
    report(asking, &progress);
    sent?;
    match progress.refused {
        0 => Ok(()),
        refused => Err(CliError::other(format!("{refused} of {} orders were refused", documents.len()))),
    }
}

async fn send(
    asking: &Asking,
    mut orders: impl Iterator<Item = wire::Order>,
    progress: &mut Progress,
) -> Result<(), CliError> {
    let (mut ended, mut breaks) = (false, 0);
    while !ended || !progress.under_way.is_empty() {
        let (requests, mut answers) = open(asking).await?;
        progress.begin_again();
        let broke = loop {
            while !ended && progress.under_way.len() < WINDOW {
                match orders.next() {
                    None => ended = true,
                    Some(order) => progress.add(order),
                }
            }
            if progress.under_way.is_empty() {
                break None;
            }
            let answered = tokio::select! {
                biased;
                answered = answers.message() => answered,
                room = requests.reserve(), if !progress.waiting.is_empty() => {
                    // Closed: the stream's end comes as an answer.
                    if let (Ok(room), Some(message)) = (room, progress.next_message()) {
                        room.send(message);
                    }
                    continue;
                }
            };
            match answered {
                Ok(Some(response)) => {
                    let mut again = false;
                    for outcome in response.outcomes {
                        again |= progress.take(outcome);
                    }
                    if again {
                        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
                    }
                }
                Ok(None) => break Some(tonic::Status::unavailable("the stream ended")),
                Err(status) if is_retryable(&status) => break Some(status),
                Err(status) => return Err(status.into()),
            }
        };
        if let Some(status) = broke {
            breaks += 1;
            if breaks > 100 {
                return Err(status.into());
            }
            hint!("the stream broke ({}); {} orders are sent again", explain(&status), progress.under_way.len());
            tokio::time::sleep(std::time::Duration::from_millis(200)).await;
        }
    }
    Ok(())
}

type Answers = tonic::Streaming<stockmesh_proto::coordinator::v1::PlaceOrdersResponse>;

/// Opens a stream to the leader.
async fn open(asking: &Asking) -> Result<(mpsc::Sender<PlaceOrdersRequest>, Answers), CliError> {
    let opened = Mutex::new(None);
    let answers = asking
        .cluster
        .call(|channel| {
            let (orders, stream) = mpsc::channel(2);
            *opened.lock().unwrap_or_else(PoisonError::into_inner) = Some(orders);
            let mut client = OrderStreamServiceClient::new(channel);
            async move { client.place_orders(ReceiverStream::new(stream)).await }
        })
        .await?;
    let orders = opened.into_inner().unwrap_or_else(PoisonError::into_inner);
    let orders = orders.ok_or_else(|| CliError::Usage("no address was given to connect to".to_owned()))?;
    Ok((orders, answers))
}

fn report(asking: &Asking, progress: &Progress) {
    let Progress { placed, placed_before, refused, refusals, .. } = progress;
    let mut table = Table::new(&["order", "refused", "why"]);
    for (order, reason, message) in refusals {
        table.push(vec![order.clone(), reason.clone(), message.clone()]);
    }
    let listed: Vec<Value> = refusals
        .iter()
        .map(|(order_id, reason, message)| json!({ "order_id": order_id, "reason": reason, "message": message }))
        .collect();
    let value = json!({ "placed": placed, "placed_before": placed_before, "refused": refused, "refusals": listed });
    if asking.output != OutputFormat::Table || !refusals.is_empty() {
        print(asking.output, &table, &value);
    }
    if asking.output == OutputFormat::Table {
        say!("{placed} orders placed, {placed_before} had been placed before, {refused} refused");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn placed(file: &[u8]) -> Result<Vec<String>, String> {
        let documents = stockmesh_tables::documents(file.to_vec()).map_err(|faults| faults.to_string())?;
        let mut ids = Vec::new();
        let read = read_all(&documents, |_, order| {
            ids.push(order.order_id);
            Ok(())
        });
        read.map(|()| ids).map_err(|faults| faults.to_string())
    }

    #[test]
    fn many_orders_are_read_before_the_first_is_sent() {
        let array = include_bytes!("../../../lib/tables/samples/place-many-array.json");
        assert_eq!(placed(array), Ok(vec!["A1".to_owned()]));
        let lines = include_bytes!("../../../lib/tables/samples/place-many-all-refused.jsonl");
        assert_eq!(placed(lines), Ok(vec!["p-1".to_owned()]));
        let good = String::from_utf8_lossy(lines).into_owned();
        let told = placed(format!("{good}{{}}\n{good}{{\"order_id\":3}}\n").as_bytes()).unwrap_err();
        assert!(told.contains("line 2: missing field") && told.contains("line 4: invalid type"), "{told}");
    }
}
