//! The nodes of a whole network under load: counters, docks, stock corrections, returns desks and shipping. A run ends in a state that can
//! be checked.
//!
//! Unanswered requests are repeated at the end, with the same ids, until they are answered. Only then is it known what the stock and the books should
//! be.
//!
//! Must not know: when requests are scheduled, the scenario's pass/fail limits, reports.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use stockmesh_proto::common::v1::{Condition, Money, StockKey, Tender};
use stockmesh_proto::coordinator::v1::{GetOrderRequest, PlaceOrderRequest, ReleaseReservationRequest};
use stockmesh_proto::feed::v1::{AdjustReason, CounterSaleLine, Disposition, ReceiptKind, ReceiptLine};
use stockmesh_proto::node::v1::{
    AdjustStockRequest, InspectReturnRequest, ReceiveReturnRequest, ReceiveStockRequest, SellAtCounterRequest,
};
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;
use tokio::sync::watch;
use tonic::Status;

use super::drive::ended;
use super::measure::End;
use super::orders::{Orders, price};
use super::schedule::Ask;
use crate::checks::evidence::Evidence;
use crate::demo::acks::{AcknowledgedOrder, AcknowledgedReturn, AcknowledgedSale};
use crate::demo::context::{CallError, Context, Tried};
use crate::demo::work::Worker;
use crate::demo::{DemoResult, Durations, aftermath, faults::FaultReport, quiet};
use crate::network::Clients;
use crate::network::patiently;
use crate::streams::model::StreamLine;
use crate::streams::{Counter, Event, StreamOrder, StreamReturn};

/// Cost of a unit, minor units.
pub const UNIT_COST_MINOR: i64 = 600;
/// Units of a delivery.
const DELIVERED: i64 = 20;
/// Units of a correction, at most.
const CORRECTED: u64 = 5;
/// Returned goods that are written off, percent.
const WRITTEN_OFF_PERCENT: u64 = 15;
/// Requests that are settled at once at the end.
const AT_ONCE: usize = 16;

/// A request with an effect on stock or books, and the ids under which it is repeated.
#[derive(Clone, Debug)]
enum Deed {
    Order(u64),
    Sale(SellAtCounterRequest),
    Receipt(ReceiveStockRequest),
    Correction(AdjustStockRequest),
    Return(Box<ReceiveReturnRequest>, InspectReturnRequest),
}

/// Requests that took effect, and those without an answer.
#[derive(Debug, Default)]
struct Log {
    orders: Vec<u64>,
    sales: Vec<SellAtCounterRequest>,
    returns: Vec<StreamReturn>,
    unanswered: Vec<Deed>,
}

/// The nodes under load.
pub struct Floor {
    /// Context that the people at the nodes share.
    pub context: Context,
    orders: Arc<Orders>,
    /// Clients with the same deadline as the load's other requests.
    hasty: Clients,
    log: Mutex<Log>,
}

impl Floor {
    /// Wraps a network that already has its stock.
    #[must_use]
    pub fn new(context: Context, orders: Arc<Orders>, deadline: Duration) -> Self {
        let hasty = context.clients.with_deadline(deadline);
        Self { context, orders, hasty, log: Mutex::default() }
    }

    fn log(&self) -> MutexGuard<'_, Log> {
        self.log.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records an order's outcome.
    pub fn ordered(&self, number: u64, end: &End) {
        match end {
            End::Done => self.log().orders.push(number),
            End::Failed(_) => self.log().unanswered.push(Deed::Order(number)),
            // Refused: it is not there. Wrong: it is told as such, and the checks will find it.
            End::Refused(_) | End::Wrong(_) => {}
        }
    }

    /// Carries a request out at a node.
    pub async fn ask(&self, ask: Ask) -> End {
        let deed = match ask {
            Ask::Sell(number) => self.sale(number),
            Ask::Receive(number) => self.receipt(number),
            Ask::Correct(number) => self.correction(number),
            Ask::Return(order) => match self.brought_back(order).await {
                Ok(Some(deed)) => deed,
                Ok(None) => return End::Refused("nothing of the order has shipped yet".to_owned()),
                Err(status) => return ended(&status),
            },
            other => return End::Wrong(format!("{other:?} is not asked at nodes")),
        };
        match self.attempt(&self.hasty, &deed).await {
            Ok(()) => {
                self.took_effect(deed);
                End::Done
            }
            Err(status) => {
                let end = ended(&status);
                if matches!(end, End::Failed(_)) {
                    self.log().unanswered.push(deed);
                }
                end
            }
        }
    }

    /// A random node that has the item.
    fn node_with(&self, key: &StockKey, draw: u64) -> String {
        let Context { layout, stock, .. } = &self.context;
        let item = self.place_of(&key.item);
        let has = |ranged: &Vec<usize>| ranged.binary_search(&item).is_ok();
        let nodes: Vec<_> = layout.nodes.iter().zip(&stock.ranged).filter(|(_, ranged)| has(ranged)).collect();
        // Stores have every item.
        nodes[usize::try_from(draw % nodes.len() as u64).unwrap_or(0)].0.node.clone()
    }

    fn sale(&self, number: u64) -> Deed {
        let (stock_key, draw) = self.orders.item(number);
        let stores = self.context.layout.stores();
        let store = stores[usize::try_from(draw % stores.len() as u64).unwrap_or(0)];
        let line = CounterSaleLine {
            stock_key: Some(stock_key),
            quantity: 1,
            price: Some(price(1)),
            ..CounterSaleLine::default()
        };
        Deed::Sale(SellAtCounterRequest {
            node: store.node.clone(),
            request_id: new_request_id(),
            sale_id: format!("{}/sale", self.orders.id(number)),
            currency_code: self.context.stream.currency_code.clone(),
            lines: vec![line],
            tender: Tender::Card.into(),
            sold_time_ms: 0,
        })
    }

    fn receipt(&self, number: u64) -> Deed {
        let (stock_key, draw) = self.orders.item(number);
        let node = self.node_with(&stock_key, draw);
        let line = ReceiptLine {
            stock_key: Some(stock_key),
            quantity: DELIVERED,
            condition: Condition::Sellable.into(),
            cost: Some(Money {
                currency_code: self.context.stream.currency_code.clone(),
                minor: DELIVERED * UNIT_COST_MINOR,
            }),
            ..ReceiptLine::default()
        };
        let receipt_id = format!("{}/in", self.orders.id(number));
        Deed::Receipt(ReceiveStockRequest {
            node,
            request_id: new_request_id(),
            reference: receipt_id.clone(),
            receipt_id,
            kind: ReceiptKind::PurchaseOrder.into(),
            lines: vec![line],
            ..ReceiveStockRequest::default()
        })
    }

    fn correction(&self, number: u64) -> Deed {
        let (stock_key, draw) = self.orders.item(number);
        let units = i64::try_from((draw >> 32) % CORRECTED).unwrap_or(0) + 1;
        let is_found = (draw >> 16).is_multiple_of(2);
        let node = self.node_with(&stock_key, draw);
        Deed::Correction(AdjustStockRequest {
            node,
            request_id: new_request_id(),
            stock_key: Some(stock_key),
            delta: if is_found { units } else { -units },
            reason: if is_found { AdjustReason::Found } else { AdjustReason::Loss }.into(),
            reference: "sync".to_owned(),
            ..AdjustStockRequest::default()
        })
    }

    /// Returns one unit of an order to the node that shipped it; `None`: nothing has shipped yet.
    async fn brought_back(&self, number: u64) -> Result<Option<Deed>, Status> {
        let order_id = self.orders.id(number);
        let found = self.hasty.get_order(GetOrderRequest { order_id: order_id.clone() }).await?;
        let lines = found.status.unwrap_or_default().lines;
        let left = lines.into_iter().find_map(|line| {
            let from = line.allocations.iter().find(|allocation| allocation.shipped > 0)?.node.clone();
            Some((from, line))
        });
        Ok(left.map(|(node, line)| {
            let return_id = format!("{order_id}/back");
            let resale = self.context.draw(&return_id) % 100 >= WRITTEN_OFF_PERCENT;
            let inspected = InspectReturnRequest {
                node: node.clone(),
                request_id: new_request_id(),
                return_id: return_id.clone(),
                quantity: 1,
                disposition: if resale { Disposition::Resale } else { Disposition::WriteOff }.into(),
                ..InspectReturnRequest::default()
            };
            let received = ReceiveReturnRequest {
                node,
                request_id: new_request_id(),
                return_id,
                order_id,
                line: line.line,
                stock_key: line.stock_key,
                quantity: 1,
                ..ReceiveReturnRequest::default()
            };
            Deed::Return(Box::new(received), inspected)
        }))
    }

    async fn attempt(&self, clients: &Clients, deed: &Deed) -> Result<(), Status> {
        match deed.clone() {
            Deed::Order(number) => {
                // A cart's time may be over by now; a repeat is one without it too.
                let request = PlaceOrderRequest { order: Some(self.orders.order(number)), ..Default::default() };
                clients.place_order(request).await.map(drop)
            }
            Deed::Sale(request) => clients.sell_at_counter(request).await.map(drop),
            Deed::Receipt(request) => clients.receive_stock(request).await.map(drop),
            Deed::Correction(request) => clients.adjust_stock(request).await.map(drop),
            Deed::Return(received, inspected) => {
                clients.receive_return(*received).await?;
                clients.inspect_return(inspected).await.map(drop)
            }
        }
    }

    fn took_effect(&self, deed: Deed) {
        let item = |key: &Option<StockKey>| key.as_ref().map(|key| key.item.clone()).unwrap_or_default();
        let mut log = self.log();
        let mut acks = self.context.book.lock();
        match deed {
            Deed::Order(number) => log.orders.push(number),
            Deed::Sale(request) => log.sales.push(request),
            Deed::Receipt(ReceiveStockRequest { node, lines, .. }) => {
                acks.receipts += 1;
                for line in lines {
                    acks.received_cost_minor += line.cost.map_or(0, |cost| cost.minor);
                    *acks.received.entry((node.clone(), item(&line.stock_key))).or_default() += line.quantity;
                }
            }
            Deed::Correction(AdjustStockRequest { node, stock_key, delta, .. }) => {
                let (found, lost) = acks.corrected.entry((node, item(&stock_key))).or_default();
                *found += delta.max(0);
                *lost += (-delta).max(0);
            }
            Deed::Return(received, inspected) => {
                let (planned, received) = (log.returns.len(), *received);
                let (node, quantity) = (received.node, received.quantity);
                let resale = inspected.disposition == i32::from(Disposition::Resale);
                acks.returns.push(AcknowledgedReturn { planned, node, quantity, resale });
                log.returns.push(StreamReturn {
                    return_id: received.return_id,
                    bought_on: received.order_id,
                    line: received.line,
                    item: self.place_of(&item(&received.stock_key)),
                    quantity,
                });
            }
        }
    }

    /// Index of an item in the catalog, which is sorted by name.
    fn place_of(&self, item: &str) -> usize {
        self.context.stream.items.binary_search_by(|known| known.item.as_str().cmp(item)).unwrap_or(usize::MAX)
    }

    /// Runs the staff of all nodes until told to stop.
    ///
    /// # Errors
    /// The first call that failed for a reason other than a business refusal.
    pub async fn people(&self, stopped: watch::Receiver<bool>) -> Result<(), CallError> {
        let nodes = &self.context.layout.nodes;
        let workers: Vec<Worker<'_>> = nodes.iter().map(|node| Worker::new(&self.context, &node.node)).collect();
        futures::future::try_join_all(workers.iter().map(|worker| worker.run(stopped.clone()))).await?;
        Ok(())
    }

    /// Repeats unanswered requests, releases carts, cancels waiting units, and lets staff and books catch up. Then reads the state of the network.
    ///
    /// # Errors
    /// A call that fails, a network that does not come to rest.
    pub async fn finish(&self) -> anyhow::Result<DemoResult> {
        let clients = &self.context.clients;
        let unanswered = std::mem::take(&mut self.log().unanswered);
        let settled = unanswered.into_iter().map(|deed| async move {
            match patiently(|| self.attempt(clients, &deed)).await {
                Ok(()) => self.took_effect(deed),
                Err(status) if matches!(ended(&status), End::Refused(_)) => {}
                Err(status) => return Err(status).tried(format!("no answer at the end either: {deed:?}")),
            }
            Ok::<_, CallError>(())
        });
        stream::iter(settled).buffer_unordered(AT_ONCE).try_collect::<()>().await?;
        for cart in clients.open_reservations().await.tried("carts can't be listed")? {
            let reservation_id = cart.reservation_id;
            let request =
                ReleaseReservationRequest { request_id: new_request_id(), reservation_id: reservation_id.clone() };
            match patiently(|| clients.release_reservation(request.clone())).await {
                Ok(_) => {}
                // Its time was over in between.
                Err(status)
                    if matches!(known_reason(&status), Some(Reason::ReservationEnded | Reason::UnknownReservation)) => {
                }
                Err(status) => return Err(status).tried(format!("cart {reservation_id} can't be given up"))?,
            }
        }
        quiet::work_done(clients).await?;
        while aftermath::give_up_waiting(&self.context).await? > 0 {
            quiet::work_done(clients).await?;
        }
        let evidence = Evidence::gather(clients).await?;
        Ok(self.result(evidence))
    }

    /// The result for the demo's checks, with the acknowledged requests presented as a played stream.
    fn result(&self, evidence: Evidence) -> DemoResult {
        let Log { orders, sales, returns, unanswered: _ } = std::mem::take(&mut *self.log());
        let mut acks = self.context.book.take();
        let mut stream = (*self.context.stream).clone();
        let places: HashMap<&str, usize> =
            self.context.stream.items.iter().enumerate().map(|(at, item)| (item.item.as_str(), at)).collect();
        let line = |key: Option<StockKey>, quantity, price: Option<_>| StreamLine {
            item: key.and_then(|key| places.get(key.item.as_str()).copied()).unwrap_or(usize::MAX),
            quantity,
            price: price.unwrap_or_default(),
        };
        for number in orders {
            let order = self.orders.order(number);
            let order = StreamOrder {
                payment_terms: order.payment_terms(),
                order_id: order.order_id,
                channel: "load",
                placed_time_ms: order.placed_time_ms,
                customer: order.customer.unwrap_or_default().id,
                ship_to: order.ship_to.unwrap_or_default(),
                lines: order.lines.into_iter().map(|one| line(one.stock_key, one.quantity, one.price)).collect(),
            };
            stream.events.push(Event::Order(order.clone()));
            let (at_us, latency_us, nodes, split_lines, short_lines, short_units) = (0, 0, 0, 0, 0, 0);
            acks.orders.push(AcknowledgedOrder {
                order,
                at_us,
                latency_us,
                nodes,
                split_lines,
                short_lines,
                short_units,
            });
        }
        for SellAtCounterRequest { node, sale_id, lines, .. } in sales {
            let event = stream.events.len();
            let lines = lines.into_iter().map(|one| line(one.stock_key, one.quantity, one.price)).collect();
            let (store, sold_time_ms, customer) = (0, 0, String::new());
            stream.events.push(Event::Counter(Counter {
                sale_id: sale_id.clone(),
                store,
                sold_time_ms,
                customer,
                lines,
            }));
            acks.sales.insert(sale_id, AcknowledgedSale { node, event });
        }
        stream.returns = returns;
        DemoResult {
            stream: Arc::new(stream),
            layout: self.context.layout.clone(),
            acks,
            evidence,
            faults: FaultReport::default(),
            samples: Vec::new(),
            durations: Durations::default(),
            assumptions: Vec::new(),
        }
    }
}
