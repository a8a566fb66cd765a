//! A client's order stream that survives a change of leader: unanswered orders are resent under the same ids.
//!
//! A resent order is regenerated from its number, as a shop would read it from its own records. So no order has to be copied as a precaution
//! against a broken stream.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use stockmesh_proto::coordinator::v1::order_outcome::Outcome;
use stockmesh_proto::coordinator::v1::{OrderOutcome, PlaceOrdersResponse};
use stockmesh_service::status::{explain, is_retryable};
use stockmesh_types::Reason;
use tokio::sync::mpsc;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::ReceiverStream;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic::{Request, Status, Streaming};
use tonic_prost::ProstCodec;

use super::group::Group;
use super::load::Series;

/// Maximum consecutive stream breaks without an answer.
const MOST_BREAKS: u32 = 100;

const PLACE_ORDERS: &str = "/stockmesh.coordinator.v1.OrderStreamService/PlaceOrders";

/// A `PlaceOrdersRequest` whose orders are encoded already.
#[derive(prost::Message)]
struct EncodedOrders {
    #[prost(bytes = "vec", repeated, tag = "1")]
    orders: Vec<Vec<u8>>,
}

/// Limits of a stream.
#[derive(Clone, Copy, Debug)]
pub(super) struct Width {
    /// Orders in flight.
    pub in_flight: usize,
    /// Orders per message.
    pub message: usize,
}

/// Orders that were sent and not answered, by number.
struct UnderWay {
    width: Width,
    /// When each was sent first.
    orders: BTreeMap<u64, Instant>,
    /// To be sent again.
    again: VecDeque<u64>,
    /// Number of the next new order.
    next: u64,
}

impl UnderWay {
    fn new(width: Width) -> Self {
        Self { width, orders: BTreeMap::new(), again: VecDeque::new(), next: 1 }
    }

    /// The numbers of the next message; `None`: there is no room, or nothing to send. `more` tells whether a new order is to be sent.
    fn message(&mut self, more: &mut impl FnMut(u64) -> bool) -> Option<Vec<u64>> {
        let now = Instant::now();
        let again = self.again.len().min(self.width.message);
        let mut numbers: Vec<u64> = self.again.drain(..again).collect();
        while numbers.len() < self.width.message && self.orders.len() < self.width.in_flight && more(self.next) {
            self.orders.insert(self.next, now);
            numbers.push(self.next);
            self.next += 1;
        }
        (!numbers.is_empty()).then_some(numbers)
    }

    /// Returns when the order was first sent, and whether it was placed; `None`: it must be resent.
    fn answered(
        &mut self,
        series: &Series,
        OrderOutcome { order_id, outcome }: OrderOutcome,
    ) -> Option<(Instant, bool)> {
        let elsewhere = [Reason::NotLeader, Reason::OutcomeUnknown, Reason::ShuttingDown];
        if let Some(Outcome::Refused(refused)) = &outcome
            && elsewhere.iter().any(|reason| reason.code() == refused.reason)
        {
            return None;
        }
        let sent = self.orders.remove(&series.number(&order_id)?)?;
        Some((sent, matches!(outcome, Some(Outcome::Placed(_)))))
    }
}

/// Places orders of a series while `more` says so, until all are answered. `answered` gets each order's first send time, and whether it was placed.
/// Returns how often the stream moved to another replica.
pub(super) async fn place(
    group: &Group,
    width: Width,
    series: &Series,
    mut more: impl FnMut(u64) -> bool,
    mut answered: impl FnMut(Instant, bool),
) -> anyhow::Result<u32> {
    let mut under_way = UnderWay::new(width);
    let (mut moves, mut breaks) = (0, 0);
    loop {
        let channel = group.channel(&group.leader().await?)?;
        let broke = stream(channel, &mut under_way, series, &mut more, |sent, placed| {
            breaks = 0;
            answered(sent, placed);
        });
        let Some(status) = broke.await else { return Ok(moves) };
        if !is_retryable(&status) {
            return Err(status).context("the stream");
        }
        (moves, breaks) = (moves + 1, breaks + 1);
        if breaks > MOST_BREAKS {
            bail!("the stream breaks again and again: {}", explain(&status));
        }
        eprintln!("the stream broke ({}); {} orders are sent again", explain(&status), under_way.orders.len());
        under_way.again = under_way.orders.keys().copied().collect();
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

async fn open(
    channel: Channel,
    series: Series,
    numbers: mpsc::Receiver<Vec<u64>>,
) -> Result<Streaming<PlaceOrdersResponse>, Status> {
    let mut client = tonic::client::Grpc::new(channel);
    client.ready().await.map_err(|error| Status::unavailable(error.to_string()))?;
    let orders = ReceiverStream::new(numbers).map(move |numbers| EncodedOrders { orders: series.encoded(&numbers) });
    let opened = client.streaming(Request::new(orders), PathAndQuery::from_static(PLACE_ORDERS), ProstCodec::default());
    Ok(opened.await?.into_inner())
}

/// Runs one stream; `None`: every order is answered.
async fn stream(
    channel: Channel,
    under_way: &mut UnderWay,
    series: &Series,
    more: &mut impl FnMut(u64) -> bool,
    mut answered: impl FnMut(Instant, bool),
) -> Option<Status> {
    let (requests, outgoing) = mpsc::channel(4);
    let mut answers = match open(channel, series.clone(), outgoing).await {
        Ok(answers) => answers,
        Err(status) => return Some(status),
    };
    let mut message = None;
    loop {
        message = message.or_else(|| under_way.message(more));
        if message.is_none() && under_way.orders.is_empty() {
            return None;
        }
        let answer = tokio::select! {
            room = requests.reserve(), if message.is_some() => {
                match (room, message.take()) {
                    (Ok(room), Some(message)) => room.send(message),
                    _ => return Some(Status::unavailable("the stream ended")),
                }
                continue;
            }
            answer = answers.message() => answer,
        };
        match answer {
            Ok(Some(answer)) => {
                for outcome in answer.outcomes {
                    if let Some((sent, placed)) = under_way.answered(series, outcome) {
                        answered(sent, placed);
                    }
                }
            }
            Ok(None) => return Some(Status::unavailable("the stream ended")),
            Err(status) => return Some(status),
        }
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use stockmesh_proto::coordinator::v1::{PlaceOrdersRequest, PlacedOrder, RefusedOrder};

    use super::super::load::Orders;
    use super::*;

    fn outcome(id: &str, outcome: Outcome) -> OrderOutcome {
        OrderOutcome { order_id: id.to_owned(), outcome: Some(outcome) }
    }

    #[test]
    fn encoded_orders_are_the_request_of_the_contract() {
        let (series, numbers) = (Series::new(Orders::new(1_000, 3, false), "o", 1), [1_000_000, 7, 8]);
        let request = PlaceOrdersRequest { orders: numbers.map(|number| series.request(number)).to_vec() };
        assert_eq!(EncodedOrders { orders: series.encoded(&numbers) }.encode_to_vec(), request.encode_to_vec());
    }

    #[test]
    fn an_order_is_under_way_until_it_is_answered_for_good() {
        let series = Series::new(Orders::new(10, 1, false), "o", 1);
        let mut under_way = UnderWay::new(Width { in_flight: 5, message: 2 });
        let mut more = |number| number <= 7;
        let sent: Vec<Vec<u64>> = std::iter::from_fn(|| under_way.message(&mut more)).collect();
        assert_eq!(sent, [&[1, 2][..], &[3, 4], &[5]], "no more than five under way");
        let first = series.request(1);
        let refused = |reason: Reason| {
            Outcome::Refused(RefusedOrder { reason: reason.code().to_owned(), ..RefusedOrder::default() })
        };
        let mut answered =
            |id: &str, is: Outcome| under_way.answered(&series, outcome(id, is)).map(|(_, placed)| placed);
        let placed = Outcome::Placed(PlacedOrder::default());
        assert_eq!(answered("o-1", refused(Reason::NotLeader)), None);
        assert_eq!(answered("o-2", refused(Reason::Overloaded)), Some(false));
        assert_eq!(answered("o-3", placed.clone()), Some(true));
        assert_eq!(answered("o-3", placed.clone()), None, "it counts once");
        assert_eq!(answered("other-4", placed), None, "of another series");
        assert_eq!(under_way.orders.keys().collect::<Vec<_>>(), [&1, &4, &5], "the first is to be sent again");
        under_way.again = under_way.orders.keys().copied().collect();
        assert_eq!(under_way.message(&mut more), Some(vec![1, 4]));
        assert_eq!(series.request(1), first, "a resent order is the same");
    }
}
