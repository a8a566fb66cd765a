//! gRPC methods for order streams and for quotes. Each order on a stream is answered when it commits. A quote promises nothing.
//!
//! ```text
//!   client ──orders──> reader ──bundles──> driver ──outcomes──> writer ──> client
//!                        ^                                         │
//!                        └──────────── room for as many ───────────┘
//! ```
//!
//! A stream has at most [`STREAM_WINDOW`] orders in flight. If the client stops reading answers, the server stops reading orders. So a slow client
//! never ties up more than that window.

use std::sync::{Arc, Mutex, PoisonError};

use bytes::BytesMut;
use prost::Message;
use sha2::{Digest, Sha256};
use stockmesh_coordinator_core::decide::{self, Overlay};
use stockmesh_coordinator_core::{State, validate};
use stockmesh_proto::common::v1::Order;
use stockmesh_proto::convert::required;
use stockmesh_proto::coordinator::v1::order_outcome::Outcome;
use stockmesh_proto::coordinator::v1::order_stream_service_server::OrderStreamService;
use stockmesh_proto::coordinator::v1::{
    OrderOutcome, PlaceOrderRequest, PlaceOrdersRequest, PlaceOrdersResponse, PlacedOrder, QuoteOrderRequest,
    QuoteOrderResponse, RefusedOrder,
};
use stockmesh_service::clock;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{retry_delay, to_status};
use stockmesh_types::{Principal, Reason, Reject};
use tokio::sync::{Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use super::{Context, ORDERS};
use crate::driver::{Bundle, Bundled, OUTCOMES_AT_ONCE, Outcomes, STREAM_WINDOW, StreamOutcome};
use crate::taxes::AmendedTaxes;
use crate::taxes::Judged;

/// Most orders per message.
const MAX_ORDERS: usize = 500;
/// Bytes of a usual order. The encoded orders of a message share their memory.
const ORDER_BYTES: usize = 256;
/// Answers that wait for the transport.
const ANSWERS_WAITING: usize = 4;

pub(super) struct OrderStreams {
    context: Arc<Context>,
    /// Overlays that hold the caches of earlier quotes, one per concurrent quote.
    worked_out: Arc<Mutex<Vec<Overlay>>>,
}

impl OrderStreams {
    pub(super) fn new(context: Arc<Context>) -> Self {
        Self { context, worked_out: Arc::default() }
    }
}

#[tonic::async_trait]
impl OrderStreamService for OrderStreams {
    type PlaceOrdersStream = ReceiverStream<Result<PlaceOrdersResponse, Status>>;

    async fn place_orders(
        &self,
        request: Request<Streaming<PlaceOrdersRequest>>,
    ) -> Result<Response<Self::PlaceOrdersStream>, Status> {
        let asked = self.context.asked(&request, ORDERS)?;
        self.context.await_leader().await;
        if !self.context.leads() {
            return Err(self.context.refuse(&Reject::new(Reason::NotLeader, "another replica leads")));
        }
        let (answers, stream) = mpsc::channel(ANSWERS_WAITING);
        let (outcomes, came) = mpsc::channel(STREAM_WINDOW);
        let window = Arc::new(Semaphore::new(STREAM_WINDOW));
        let reader = Reader {
            context: self.context.clone(),
            principal: asked.principal,
            window: window.clone(),
            answers: answers.clone(),
            outcomes,
        };
        tokio::spawn(reader.run(request.into_inner()));
        tokio::spawn(write(self.context.clone(), came, answers, window));
        Ok(Response::new(ReceiverStream::new(stream)))
    }

    async fn quote_order(&self, request: Request<QuoteOrderRequest>) -> Result<Response<QuoteOrderResponse>, Status> {
        self.context.asked(&request, ORDERS)?;
        let QuoteOrderRequest { order, compute_taxes, amendment, check_placement } = request.into_inner();
        let mut order = required(&order, "order").map_err(|reject| to_status(&reject))?.clone();
        if !check_placement {
            name_basket(&mut order);
        }
        validate::order(&order).map_err(|reject| to_status(&reject))?;
        let mut is_new = check_placement;
        if check_placement {
            // The copy of the state that quotes read has no index of orders.
            let hash = Sha256::digest(order.encode_to_vec()).into();
            let placed = decide::is_placed(&self.context.handle.state().read(), &order, hash);
            is_new = !placed.map_err(|reject| to_status(&reject))?;
        }
        self.context.tax(&mut order, compute_taxes).map_err(|reject| to_status(&reject))?;
        let prices = order.lines.iter().map(|line| &line.price).chain(order.charges.iter().map(|charge| &charge.price));
        let tax_minor = prices.flatten().flat_map(|price| &price.taxes).map(|tax| tax.tax_minor).sum();
        let mut amended = AmendedTaxes::default();
        if let Some(amendment) = amendment {
            validate::amendment(&amendment).map_err(|reject| to_status(&reject.within("amendment")))?;
            amended = self.context.amended_taxes(&amendment).await?;
        }
        let worked_out = self.worked_out.clone();
        let quote = move |state: &State| {
            let known = || worked_out.lock().unwrap_or_else(PoisonError::into_inner);
            let overlay = known().pop().unwrap_or_default();
            // The log may have rested for hours: its time would be another day.
            let now_ms = clock::now_ms().max(state.log_time().0);
            let placeable = if is_new { decide::check_placement(state, &overlay, &order, now_ms) } else { Ok(()) };
            let quoted = placeable.and_then(|()| decide::quote_at(state, &overlay, &order, now_ms));
            known().push(overlay);
            quoted
        };
        let quoted = self.context.quotes.run(quote).await?.into_inner();
        Ok(Response::new(QuoteOrderResponse {
            added_lines: amended.add,
            tax_change_minor: amended.more_minor,
            tax_minor,
            ..quoted
        }))
    }
}

/// Gives a basket the id and the customer that it lacks, so that it has the shape of an order. A quote depends on neither.
fn name_basket(order: &mut Order) {
    for id in [&mut order.order_id, &mut order.customer.get_or_insert_default().id] {
        if id.is_empty() {
            // No placed order has this id: its taxes would go unchecked.
            *id = new_request_id();
        }
    }
}

/// Takes orders from the client.
struct Reader {
    context: Arc<Context>,
    principal: Principal,
    window: Arc<Semaphore>,
    answers: mpsc::Sender<Result<PlaceOrdersResponse, Status>>,
    outcomes: Outcomes,
}

impl Reader {
    async fn run(self, mut from: Streaming<PlaceOrdersRequest>) {
        loop {
            // The client has gone, or was told that this replica does not lead any more.
            let message = tokio::select! {
                () = self.answers.closed() => return,
                message = from.message() => message,
            };
            let ended = match message {
                Ok(Some(PlaceOrdersRequest { orders })) => self.take(orders).await,
                // The client has sent everything; it gets the answers that are under way.
                Ok(None) => return,
                Err(status) => Err(status),
            };
            if let Err(status) = ended {
                // A client that has gone away needs no status.
                let _ = self.answers.send(Err(status)).await;
                return;
            }
        }
    }

    async fn take(&self, orders: Vec<PlaceOrderRequest>) -> Result<(), Status> {
        if orders.is_empty() || orders.len() > MAX_ORDERS {
            let message = format!("{} orders in one message, and it holds 1 to {MAX_ORDERS}", orders.len());
            return Err(to_status(&Reject::new(Reason::TooManyLines, message).field("orders")));
        }
        let room = u32::try_from(orders.len()).unwrap_or(u32::MAX);
        let stopped = || to_status(&Reject::new(Reason::ShuttingDown, "the stream ends: repeat what was not answered"));
        // Given back as answers are taken.
        self.window.acquire_many(room).await.map_err(|_| stopped())?.forget();
        let (mut bundle, mut refused, mut sent) = (Vec::with_capacity(orders.len()), Vec::new(), Vec::new());
        let mut block = BytesMut::with_capacity(orders.len() * ORDER_BYTES);
        // Without rates, no order of the message needs the state's lock.
        let has_rates = self.context.in_force().taxes.has_rates();
        for request in orders {
            let PlaceOrderRequest { order, incarnation, reservation_id, holds, compute_taxes, price_signature } =
                request;
            let mut order = order.unwrap_or_default();
            let checked = validate::order(&order).and_then(|()| validate::order_reservation(&reservation_id));
            let checked = checked.and_then(|()| validate::order_holds(&holds));
            sent.clear();
            order.encode_raw(&mut sent);
            let hash = Sha256::digest(&sent).into();
            let order_id = order.order_id.as_str().into();
            let judged = checked.and_then(|()| {
                let holds = self.context.holds(&order, &price_signature, holds);
                let is_taxed = has_rates || compute_taxes;
                Ok((holds, if is_taxed { self.context.tax(&mut order, compute_taxes)? } else { Judged::default() }))
            });
            let (holds, Judged { is_changed, difference: tax_difference }) = match judged {
                Ok(judged) => judged,
                Err(reject) => {
                    refused.push(StreamOutcome { order_id, placed: Err(reject) });
                    continue;
                }
            };
            if is_changed {
                order.encode_raw(&mut block);
            } else {
                block.extend_from_slice(&sent);
            }
            let encoded = block.split().freeze();
            bundle.push(Bundled { order_id, encoded, hash, incarnation, reservation_id, holds, tax_difference });
        }
        if !refused.is_empty() {
            // There is room: these orders were given some above.
            let _ = self.outcomes.try_send(refused);
        }
        if bundle.is_empty() {
            return Ok(());
        }
        let bundle = Bundle { principal: self.principal.clone(), orders: bundle, outcomes: self.outcomes.clone() };
        self.context.handle.place_bundle(bundle).await.map_err(|reject| to_status(&reject))
    }
}

/// Sends the client the outcomes of its orders, batching all that are ready.
async fn write(
    context: Arc<Context>,
    mut came: mpsc::Receiver<Vec<StreamOutcome>>,
    answers: mpsc::Sender<Result<PlaceOrdersResponse, Status>>,
    window: Arc<Semaphore>,
) {
    let mut shutdown = context.shutdown.clone();
    loop {
        let taken = tokio::select! {
            biased;
            taken = came.recv() => taken,
            () = async { drop(shutdown.wait_for(|down| *down).await) }, if !came.is_closed() => {
                // The driver answered all orders in flight before this turned true: the remaining outcomes are told, no
                // more come.
                came.close();
                continue;
            }
        };
        let Some(mut outcomes) = taken else {
            // Every order is answered.
            if *context.shutdown.borrow() {
                let reject =
                    Reject::new(Reason::ShuttingDown, "this replica is going down: repeat what was not answered");
                let _ = answers.send(Err(to_status(&reject))).await;
                window.close();
            }
            return;
        };
        while outcomes.len() < OUTCOMES_AT_ONCE
            && let Ok(more) = came.try_recv()
        {
            outcomes.extend(more);
        }
        let mut deposed = false;
        let told = outcomes.into_iter().map(|StreamOutcome { order_id, placed }| {
            let outcome = match placed {
                Ok(totals) => {
                    let already_placed = totals.is_none();
                    let totals = totals.or_else(|| context.handle.state().read().order_totals(&order_id));
                    let totals = totals.unwrap_or_default();
                    Outcome::Placed(PlacedOrder {
                        already_placed,
                        promised_units: totals.promised,
                        backordered_units: totals.backordered,
                        cancelled_units: totals.cancelled,
                        committed_time_ms: totals.committed_ms,
                    })
                }
                Err(reject) => {
                    deposed |= matches!(reject.reason, Reason::NotLeader | Reason::OutcomeUnknown);
                    Outcome::Refused(refused(&reject))
                }
            };
            OrderOutcome { order_id: order_id.into(), outcome: Some(outcome) }
        });
        let response =
            PlaceOrdersResponse { outcomes: told.collect(), incarnation: context.handle.identity().incarnation };
        let told = response.outcomes.len();
        if answers.send(Ok(response)).await.is_err() {
            // The client has gone: its orders stand, and nobody waits for their outcomes.
            window.close();
            return;
        }
        window.add_permits(told);
        if deposed && came.is_empty() {
            // Orders in flight are answered; the next ones belong elsewhere.
            let status = context.refuse(&Reject::new(Reason::NotLeader, "another replica leads"));
            let _ = answers.send(Err(status)).await;
            window.close();
            return;
        }
    }
}

fn refused(reject: &Reject) -> RefusedOrder {
    let delay = retry_delay(reject.reason).map_or(0, |delay| u32::try_from(delay.as_millis()).unwrap_or(u32::MAX));
    RefusedOrder {
        reason: reject.reason.code().to_owned(),
        message: reject.message.clone(),
        field: reject.field.clone(),
        retry_after_ms: delay,
    }
}
