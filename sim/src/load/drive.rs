//! Sends requests at their scheduled times, without waiting for earlier requests. Only a cart's requests wait until it is filled.
//!
//! Must not know: the nodes' stock, limits, reports.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use stockmesh_proto::coordinator::v1::availability_service_client::AvailabilityServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::reservation_service_client::ReservationServiceClient;
use stockmesh_proto::coordinator::v1::{
    CancelOrderRequest, CreateReservationRequest, ExtendReservationRequest, GetAvailabilityRequest, GetOrderRequest,
    PlaceOrderRequest, ReadConsistency,
};
use stockmesh_service::Cluster;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{explain, reason_of};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, watch};
use tonic::{Code, Status};

use super::floor::Floor;
use super::measure::{End, Kind, Measured};
use super::orders::Orders;
use super::schedule::{Arrival, Ask, Schedule};

/// Connections, orders and bounds of a run.
pub struct Drive {
    /// Connections; requests take turns.
    pub clients: Vec<Cluster>,
    /// Orders by number.
    pub orders: Arc<Orders>,
    /// How long carts reserve their units, seconds.
    pub hold_seconds: u32,
    /// The nodes, if the load test started a whole network.
    pub floor: Option<Arc<Floor>>,
    /// Maximum requests in flight. Later requests wait, and the wait counts as latency.
    pub in_flight: usize,
}

/// Progress of a run, for others to read.
#[derive(Default)]
pub struct Progress {
    /// Requests sent.
    pub sent: AtomicU64,
    /// Requests that wait for their answers.
    pub under_way: AtomicU64,
    /// To end early.
    pub stop: AtomicBool,
}

impl Drive {
    /// Runs a schedule to its end, and waits for all answers.
    ///
    /// # Errors
    /// The sending thread panicked.
    pub async fn run(
        &self,
        schedule: Schedule,
        measured: Arc<Mutex<Measured>>,
        progress: Arc<Progress>,
    ) -> anyhow::Result<()> {
        let room = Arc::new(Semaphore::new(self.in_flight));
        let sender = Sender {
            clients: self.clients.clone(),
            orders: self.orders.clone(),
            hold_seconds: self.hold_seconds,
            floor: self.floor.clone(),
            room: room.clone(),
            measured,
            progress,
        };
        let runtime = Handle::current();
        // A thread of its own: timers of the runtime are too coarse for thousands of starts a second.
        tokio::task::spawn_blocking(move || sender.send_all(schedule, &runtime)).await?;
        let all = u32::try_from(self.in_flight).unwrap_or(u32::MAX);
        // Everything under way has given its room back; nobody closes the semaphore.
        let _ = room.acquire_many(all).await;
        Ok(())
    }
}

/// Carts whose fill has no answer yet. If an order overtook its fill, one try could be refused and another placed.
#[derive(Default)]
struct Fills(HashMap<u64, watch::Receiver<()>>);

impl Fills {
    /// The fill lasts until the result is dropped.
    fn begin(&mut self, ask: Ask) -> Option<watch::Sender<()>> {
        let Ask::FillCart(cart) = ask else { return None };
        if self.0.len() == self.0.capacity() {
            self.0.retain(|_, fill| fill.has_changed().is_ok());
        }
        let (sender, receiver) = watch::channel(());
        self.0.insert(cart, receiver);
        Some(sender)
    }

    fn wait(&self, ask: Ask) -> impl Future<Output = ()> + use<> {
        let fill = match ask {
            Ask::ExtendCart(cart) | Ask::OrderCart(cart) => self.0.get(&cart).cloned(),
            _ => None,
        };
        async move {
            if let Some(mut fill) = fill {
                // Nothing is ever sent: it ends with its sender.
                let _ = fill.changed().await;
            }
        }
    }
}

struct Sender {
    clients: Vec<Cluster>,
    orders: Arc<Orders>,
    hold_seconds: u32,
    floor: Option<Arc<Floor>>,
    room: Arc<Semaphore>,
    measured: Arc<Mutex<Measured>>,
    progress: Arc<Progress>,
}

impl Sender {
    fn send_all(&self, schedule: Schedule, runtime: &Handle) {
        let (began, mut fills) = (Instant::now(), Fills::default());
        for (n, Arrival { at_us, ask }) in schedule.enumerate() {
            if self.progress.stop.load(Ordering::Relaxed) {
                return;
            }
            let intended = began + Duration::from_micros(at_us);
            std::thread::sleep(intended.saturating_duration_since(Instant::now()));
            let Ok(room) = runtime.block_on(self.room.clone().acquire_owned()) else { return };
            let client = self.clients[n % self.clients.len()].clone();
            let (orders, measured, progress) = (self.orders.clone(), self.measured.clone(), self.progress.clone());
            let (hold_seconds, floor) = (self.hold_seconds, self.floor.clone());
            progress.sent.fetch_add(1, Ordering::Relaxed);
            progress.under_way.fetch_add(1, Ordering::Relaxed);
            let (filling, filled) = (fills.begin(ask), fills.wait(ask));
            runtime.spawn(async move {
                filled.await;
                let end = match (ask, &floor) {
                    (Ask::Sell(_) | Ask::Receive(_) | Ask::Correct(_) | Ask::Return(_), Some(floor)) => {
                        floor.ask(ask).await
                    }
                    _ => send(&client, &orders, hold_seconds, ask).await,
                };
                if let (Ask::Place(number) | Ask::OrderCart(number), Some(floor)) = (ask, &floor) {
                    floor.ordered(number, &end);
                }
                let ended_us = u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX);
                let mut measured = measured.lock().unwrap_or_else(PoisonError::into_inner);
                if let (Ask::Place(number) | Ask::OrderCart(number), End::Done) = (ask, &end) {
                    measured.keep(number);
                }
                measured.note(Kind::of(ask), at_us, ended_us, end);
                drop(measured);
                progress.under_way.fetch_sub(1, Ordering::Relaxed);
                drop((filling, room));
            });
        }
    }
}

async fn send(client: &Cluster, orders: &Orders, hold_seconds: u32, ask: Ask) -> End {
    match ask {
        Ask::Place(number) | Ask::Repeat(number) | Ask::OrderCart(number) => {
            let reservation_id = if matches!(ask, Ask::OrderCart(_)) { orders.cart_id(number) } else { String::new() };
            let request = PlaceOrderRequest { order: Some(orders.order(number)), reservation_id, ..Default::default() };
            let placed = client.call(|channel| {
                let request = request.clone();
                async move { OrderServiceClient::new(channel).place_order(request).await }
            });
            match placed.await {
                // A first try may have been placed and its answer lost: the client repeats it by itself.
                Ok(response) if matches!(ask, Ask::Repeat(_)) && !response.already_placed => {
                    // It was given up before it arrived: this is its first time.
                    End::Refused("repeated before its first try arrived".to_owned())
                }
                Ok(response) => {
                    let units = |lines: &[stockmesh_proto::common::v1::OrderLine]| {
                        lines.iter().map(|line| line.quantity).sum::<i64>()
                    };
                    let placed = response.status.and_then(|status| status.order);
                    let same = placed.as_ref().map(|order| units(&order.lines));
                    let asked = request.order.as_ref().map(|order| units(&order.lines));
                    if same == asked { End::Done } else { End::Wrong("an order came back with other units".to_owned()) }
                }
                Err(status) => ended(&status),
            }
        }
        Ask::Cancel(number) => {
            let request =
                CancelOrderRequest { request_id: new_request_id(), order_id: orders.id(number), lines: vec![] };
            let cancelled = client.call(|channel| {
                let request = request.clone();
                async move { OrderServiceClient::new(channel).cancel_order(request).await }
            });
            cancelled.await.map_or_else(|status| ended(&status), |_| End::Done)
        }
        Ask::LookUp(number) => {
            let request = GetOrderRequest { order_id: orders.id(number) };
            let found = client.call(|channel| {
                let request = request.clone();
                async move { OrderServiceClient::new(channel).get_order(request).await }
            });
            found.await.map_or_else(|status| ended(&status), |_| End::Done)
        }
        Ask::FillCart(number) => {
            let request = CreateReservationRequest {
                request_id: new_request_id(),
                reservation: Some(orders.cart(number)),
                hold_seconds,
                allow_partial: true,
            };
            let filled = client.call(|channel| {
                let request = request.clone();
                async move { ReservationServiceClient::new(channel).create_reservation(request).await }
            });
            filled.await.map_or_else(|status| ended(&status), |_| End::Done)
        }
        Ask::ExtendCart(number) => {
            let request = ExtendReservationRequest {
                request_id: new_request_id(),
                reservation_id: orders.cart_id(number),
                hold_seconds,
            };
            let extended = client.call(|channel| {
                let request = request.clone();
                async move { ReservationServiceClient::new(channel).extend_reservation(request).await }
            });
            extended.await.map_or_else(|status| ended(&status), |_| End::Done)
        }
        // A scenario that has them has a network of our own: see its check.
        Ask::Sell(_) | Ask::Receive(_) | Ask::Correct(_) | Ask::Return(_) => {
            End::Failed("there are no nodes".to_owned())
        }
        Ask::Read(number, items) => {
            let stock_keys = orders.looked_at(number, items);
            let request = GetAvailabilityRequest {
                stock_keys,
                consistency: ReadConsistency::Local.into(),
                channel: String::new(),
            };
            let read = client.call(|channel| {
                let request = request.clone();
                async move { AvailabilityServiceClient::new(channel).get_availability(request).await }
            });
            match read.await {
                Ok(response) if response.availability.iter().any(|one| one.available_to_fulfill < 0) => {
                    End::Wrong("fewer than no units can be promised".to_owned())
                }
                Ok(_) => End::Done,
                Err(status) => ended(&status),
            }
        }
    }
}

/// Maps a status to a request's outcome.
#[must_use]
pub fn ended(status: &Status) -> End {
    let reason = reason_of(status).unwrap_or_else(|| format!("{:?}", status.code()));
    match status.code() {
        Code::NotFound | Code::FailedPrecondition | Code::AlreadyExists | Code::OutOfRange | Code::InvalidArgument => {
            End::Refused(reason)
        }
        Code::PermissionDenied | Code::Unauthenticated => End::Failed(format!("{reason}: {}", explain(status))),
        _ => End::Failed(reason),
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn a_cart_is_ordered_only_once_its_fill_has_ended() {
        let mut fills = Fills::default();
        let filling = fills.begin(Ask::FillCart(1));
        (2..100).for_each(|cart| drop(fills.begin(Ask::FillCart(cart))));
        let is_free = |ask| fills.wait(ask).now_or_never().is_some();
        assert_eq!([Ask::OrderCart(1), Ask::ExtendCart(1), Ask::OrderCart(2)].map(is_free), [false, false, true]);
        drop(filling);
        assert!(is_free(Ask::OrderCart(1)));
    }
}
