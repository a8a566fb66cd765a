//! A client's order stream that survives a change of leader: unanswered orders are resent under the same ids.
//!
//! A resent order is regenerated from its number, as a shop would read it from its own records. So no order has to be copied as a precaution
//! against a broken stream.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use stockmesh_service::status::{explain, is_retryable};
use stockmesh_types::Reason;
use tokio::sync::mpsc;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::ReceiverStream;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic::{Request, Status, Streaming};

use super::group::Group;
use super::load::Series;
use super::wire::{Outcome, Outcomes, StreamCodec};

/// Maximum consecutive stream breaks without an answer.
const MOST_BREAKS: u32 = 100;

const PLACE_ORDERS: &str = "/stockmesh.coordinator.v1.OrderStreamService/PlaceOrders";

/// The final answer to an order.
pub(super) struct Answered {
    /// When the order was sent first.
    pub sent: Instant,
    /// When its answer arrived.
    pub at: Instant,
    pub is_placed: bool,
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
    /// When each order from the oldest unanswered one on was sent first; `None`: it is answered.
    sent: VecDeque<Option<Instant>>,
    unanswered: usize,
    /// To be sent again.
    again: VecDeque<u64>,
    /// Number of the next new order.
    next: u64,
}

impl UnderWay {
    fn new(width: Width) -> Self {
        Self { width, sent: VecDeque::new(), unanswered: 0, again: VecDeque::new(), next: 1 }
    }

    /// The numbers of the next message; `None`: there is no room, or nothing to send. See [`place`] for `more`.
    fn message(&mut self, more: &mut impl FnMut(u64, Instant) -> bool) -> Option<Vec<u64>> {
        let now = Instant::now();
        let again = self.again.len().min(self.width.message);
        let mut numbers: Vec<u64> = self.again.drain(..again).collect();
        while numbers.len() < self.width.message && self.unanswered < self.width.in_flight && more(self.next, now) {
            self.sent.push_back(Some(now));
            self.unanswered += 1;
            numbers.push(self.next);
            self.next += 1;
        }
        (!numbers.is_empty()).then_some(numbers)
    }

    /// Returns when the order was first sent, and whether it was placed; `None`: it must be resent.
    fn answered(&mut self, series: &Series, Outcome { order_id, placed, refused }: Outcome) -> Option<(Instant, bool)> {
        let elsewhere = [Reason::NotLeader, Reason::OutcomeUnknown, Reason::ShuttingDown];
        if refused.is_some_and(|refused| elsewhere.iter().any(|reason| reason.code() == refused.reason)) {
            return None;
        }
        let at = series.number(str::from_utf8(&order_id).ok()?)?.checked_sub(self.oldest())?;
        let sent = self.sent.get_mut(usize::try_from(at).ok()?)?.take()?;
        self.unanswered -= 1;
        while self.sent.front() == Some(&None) {
            self.sent.pop_front();
        }
        Some((sent, placed.is_some()))
    }

    fn oldest(&self) -> u64 {
        self.next - self.sent.len() as u64
    }

    /// Queues all unanswered orders to be sent again.
    fn repeat_all(&mut self) {
        self.again = (self.oldest()..).zip(&self.sent).filter_map(|(number, sent)| sent.map(|_| number)).collect();
    }
}

/// Places orders of a series until all are answered. `more` gets the next number and the time, and tells whether that order is to be sent.
/// Returns how often the stream moved to another replica.
pub(super) async fn place(
    group: &Group,
    width: Width,
    series: &Series,
    mut more: impl FnMut(u64, Instant) -> bool,
    mut answered: impl FnMut(Answered),
) -> anyhow::Result<u32> {
    let mut under_way = UnderWay::new(width);
    let (mut moves, mut breaks) = (0, 0);
    loop {
        let channel = group.channel(&group.leader().await?)?;
        let broke = stream(channel, &mut under_way, series, &mut more, |answer| {
            breaks = 0;
            answered(answer);
        });
        let Some(status) = broke.await else { return Ok(moves) };
        if !is_retryable(&status) {
            return Err(status).context("the stream");
        }
        (moves, breaks) = (moves + 1, breaks + 1);
        if breaks > MOST_BREAKS {
            bail!("the stream breaks again and again: {}", explain(&status));
        }
        eprintln!("the stream broke ({}); {} orders are sent again", explain(&status), under_way.unanswered);
        under_way.repeat_all();
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

async fn open(
    channel: Channel,
    series: Series,
    numbers: mpsc::Receiver<Vec<u64>>,
) -> Result<Streaming<Outcomes>, Status> {
    let mut client = tonic::client::Grpc::new(channel);
    client.ready().await.map_err(|error| Status::unavailable(error.to_string()))?;
    let orders = ReceiverStream::new(numbers).map(move |numbers| series.encoded(&numbers));
    let opened = client.streaming(Request::new(orders), PathAndQuery::from_static(PLACE_ORDERS), StreamCodec);
    Ok(opened.await?.into_inner())
}

/// Runs one stream; `None`: every order is answered.
async fn stream(
    channel: Channel,
    under_way: &mut UnderWay,
    series: &Series,
    more: &mut impl FnMut(u64, Instant) -> bool,
    mut answered: impl FnMut(Answered),
) -> Option<Status> {
    let (requests, outgoing) = mpsc::channel(4);
    let mut answers = match open(channel, series.clone(), outgoing).await {
        Ok(answers) => answers,
        Err(status) => return Some(status),
    };
    let mut message = None;
    loop {
        message = message.or_else(|| under_way.message(more));
        if message.is_none() && under_way.unanswered == 0 {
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
                let at = Instant::now();
                for outcome in answer.outcomes {
                    if let Some((sent, is_placed)) = under_way.answered(series, outcome) {
                        answered(Answered { sent, at, is_placed });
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
    use stockmesh_proto::coordinator::v1::order_outcome::Outcome as Told;
    use stockmesh_proto::coordinator::v1::{
        OrderOutcome, PlaceOrdersRequest, PlaceOrdersResponse, PlacedOrder, RefusedOrder,
    };

    use super::super::load::Orders;
    use super::*;

    /// An outcome of the contract, as the stream reads it.
    fn outcome(id: &str, told: Told) -> Outcome {
        let outcomes = vec![OrderOutcome { order_id: id.to_owned(), outcome: Some(told) }];
        let sent = PlaceOrdersResponse { outcomes, incarnation: 1 }.encode_to_vec();
        Outcomes::decode(&sent[..]).unwrap().outcomes.remove(0)
    }

    #[test]
    fn encoded_orders_are_the_request_of_the_contract() {
        // The lengths of these orders take one byte, and two.
        for lines in [1, 2, 3, 100] {
            let (series, numbers) = (Series::new(Orders::new(1_000, lines, false), "o", 1), [1_000_000, 7, 8]);
            let request = PlaceOrdersRequest { orders: numbers.map(|number| series.request(number)).to_vec() };
            assert_eq!(series.encoded(&numbers), request.encode_to_vec());
        }
    }

    #[test]
    fn an_order_is_under_way_until_it_is_answered_for_good() {
        let series = Series::new(Orders::new(10, 1, false), "o", 1);
        let mut under_way = UnderWay::new(Width { in_flight: 5, message: 2 });
        let mut more = |number, _| number <= 7;
        let sent: Vec<Vec<u64>> = std::iter::from_fn(|| under_way.message(&mut more)).collect();
        assert_eq!(sent, [&[1, 2][..], &[3, 4], &[5]], "no more than five under way");
        let first = series.request(1);
        let refused = |reason: Reason| {
            Told::Refused(RefusedOrder { reason: reason.code().to_owned(), ..RefusedOrder::default() })
        };
        let mut answered = |id: &str, is: Told| under_way.answered(&series, outcome(id, is)).map(|(_, placed)| placed);
        let placed = Told::Placed(PlacedOrder::default());
        assert_eq!(answered("o-1", refused(Reason::NotLeader)), None);
        assert_eq!(answered("o-2", refused(Reason::Overloaded)), Some(false));
        assert_eq!(answered("o-3", placed.clone()), Some(true));
        assert_eq!(answered("o-3", placed.clone()), None, "it counts once");
        assert_eq!(answered("other-4", placed), None, "of another series");
        under_way.repeat_all();
        assert_eq!(under_way.again, [1, 4, 5], "the first is to be sent again");
        assert_eq!(under_way.message(&mut more), Some(vec![1, 4]));
        assert_eq!(series.request(1), first, "a resent order is the same");
        let placed = || outcome("o-1", Told::Placed(PlacedOrder::default()));
        assert!(under_way.answered(&series, placed()).is_some() && under_way.answered(&series, placed()).is_none());
        assert_eq!((under_way.oldest(), under_way.sent.len(), under_way.unanswered), (4, 2, 2));
    }
}
