//! Credit checks of orders on hold. The coordinator does not send such an order's work to nodes. Finance knows the customer's debt. It either lifts
//! the hold, or adds to the hold its reason for refusing credit. Later payments, cancellations and approvals are taken into account at the next
//! check.
//!
//! [`judge`] decides from the books alone. [`judge_held_orders`] fetches held orders from the coordinator, and sends it the decisions.
//!
//! Limits: a check looks up each of the customer's orders on account, but reads only unshipped lines. Each pass over the held orders also reads all
//! customers' unpaid orders.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::Discriminant;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use futures::StreamExt;
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::coordinator::v1::order_hold_service_client::OrderHoldServiceClient;
use stockmesh_proto::coordinator::v1::{ApproveCreditRequest, HoldOrderRequest, ListHeldOrdersRequest, OrderStatus};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{explain, known_reason};
use stockmesh_service::{Cluster, Dialer, MAX_MESSAGE_BYTES, Security, all_pages};
use stockmesh_types::{BusinessDate, LogTime, PrincipalKind, Reason};
use tokio::sync::watch;
use tonic::Status;

use crate::config::Config;
use crate::customers::read;
use crate::receivables::{Balance, Refusal};
use crate::store::{OnOrder, Reader, StoreError, open_reader};

/// Polling interval for held orders.
const LOOK_AGAIN: Duration = Duration::from_secs(2);
/// Polling interval while the group does not support holds yet, or does not answer.
const LOOK_LATER: Duration = Duration::from_secs(30);
/// Timeout of a request.
const ASK: Duration = Duration::from_secs(10);
/// A refused order is checked again after this long, because the customer may have paid.
const JUDGE_AGAIN: Duration = Duration::from_secs(10);
/// After a pass that releases nothing, rest this many times as long as the pass took, up to `LONGEST_REST`. Such passes thus take about a tenth of
/// the time.
const REST: u32 = 10;
const LONGEST_REST: Duration = Duration::from_secs(10);
/// Most answers in flight. The coordinator logs them together.
const AT_ONCE: usize = 64;
/// Orders per page. A single order may have 2,000 lines.
const PAGE: i32 = 50;

/// An order that waits.
#[derive(Clone, Debug, PartialEq, Eq)]
struct OrderOnHold {
    order_id: String,
    customer: String,
    /// A node that the order will ship from; empty if no node has its units yet.
    node: String,
    /// Number of lines.
    lines: usize,
    /// Note on the hold.
    note: String,
}

impl OrderOnHold {
    /// `None` if a person placed the credit hold by hand. A person then lifts it too.
    fn of(status: OrderStatus) -> Option<Self> {
        let order = status.order.unwrap_or_default();
        let credit = status.holds.into_iter().find(|hold| hold.reason() == HoldReason::Credit);
        let credit = credit.filter(|hold| hold.placed_by.is_empty())?;
        let lines = status.lines.len();
        let mut allocations = status.lines.into_iter().flat_map(|line| line.allocations);
        Some(Self {
            order_id: order.order_id,
            customer: order.customer.unwrap_or_default().id,
            node: allocations.find(|one| one.cancelled < one.quantity).map(|one| one.node).unwrap_or_default(),
            lines,
            note: credit.note,
        })
    }
}

/// Decides each order of these customers, giving a refusal or none. Orders that the books do not know yet are skipped. Approved orders count against
/// the limit for later orders.
fn judge(
    reader: &Reader,
    held: &[OrderOnHold],
    customers: &BTreeSet<String>,
    today: BusinessDate,
) -> Result<Vec<(usize, Option<Refusal>)>, StoreError> {
    let settings = reader.present_settings()?;
    let mut waiting: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (n, one) in held.iter().enumerate() {
        waiting.entry(&one.customer).or_default().push(n);
    }
    let (balances, terms) = read(reader, "", "", today)?;
    let mut verdicts = Vec::new();
    for customer in customers {
        let waiting = waiting.get(customer.as_str()).map(Vec::as_slice).unwrap_or_default();
        let mut on_order: BTreeMap<String, OnOrder> =
            reader.on_order(customer)?.into_iter().map(|one| (one.order_id.clone(), one)).collect();
        let orders: Vec<_> = waiting.iter().filter_map(|n| Some((*n, on_order.remove(&held[*n].order_id)?))).collect();
        let mut approved: BTreeMap<String, i64> = BTreeMap::new();
        for one in on_order.into_values() {
            *approved.entry(one.currency).or_default() += one.amount_minor;
        }
        // Balance of a customer who is not in the books yet.
        let nobody = Balance::default();
        // Orders with lines that the books do not have yet are judged later.
        for (n, order) in orders.into_iter().filter(|(n, order)| order.lines == held[*n].lines) {
            let entity = match settings.sellers.get(&order.channel) {
                Some(seller) => seller.to_string(),
                None => reader.entity_of(&held[n].node)?.unwrap_or_else(|| order.entity.to_string()),
            };
            let balance = balances.get(&(entity, order.currency.clone(), customer.clone())).unwrap_or(&nobody);
            let approved = approved.entry(order.currency).or_default();
            let refusal = balance.refusal(*approved, order.amount_minor, &terms);
            if refusal.is_none() {
                *approved += order.amount_minor;
            }
            verdicts.push((n, refusal));
        }
    }
    Ok(verdicts)
}

/// How long to rest after a pass. The rest is short if the pass released orders, because more may have arrived meanwhile.
fn rest_after(let_go: bool, took: Duration) -> Duration {
    if let_go { LOOK_AGAIN } else { LOOK_AGAIN.max((took * REST).min(LONGEST_REST)) }
}

/// Judges orders until the service goes down.
pub(crate) async fn judge_held_orders(config: Config, security: Security, mut stopping: watch::Receiver<bool>) {
    if config.coordinator.is_empty() {
        return;
    }
    let coordinator = Cluster::new(Dialer::of(PrincipalKind::Coordinator, &security), config.coordinator, ASK);
    let mut judging = Judging { coordinator, data_dir: config.data_dir, refused: BTreeMap::new() };
    let mut complained = String::new();
    loop {
        let began = Instant::now();
        let rest = tokio::select! {
            looked = judging.look() => match looked {
                Ok(let_go) => rest_after(let_go, began.elapsed()),
                Err(why) => {
                    if why != complained {
                        tracing::warn!(error = %why, "orders that wait for credit can't be judged now: they go on waiting");
                        complained = why;
                    }
                    LOOK_LATER
                }
            },
            // An error means that nobody can stop it any more, which is a stop as well.
            _ = stopping.wait_for(|stop| *stop) => return,
        };
        tokio::select! {
            () = tokio::time::sleep(rest) => {}
            _ = stopping.wait_for(|stop| *stop) => return,
        }
    }
}

struct Judging {
    coordinator: Cluster,
    data_dir: PathBuf,
    /// Kind and time of each order's last refusal. Amounts are left out: they change with each payment, and are not reported again.
    refused: BTreeMap<String, (Discriminant<Refusal>, Instant)>,
}

impl Judging {
    /// Runs one pass. Returns whether it released orders, in which case more may have arrived meanwhile.
    async fn look(&mut self) -> Result<bool, String> {
        let held = self.held().await.map_err(|status| explain(&status))?;
        let waiting: BTreeSet<&str> = held.iter().map(|one| one.order_id.as_str()).collect();
        self.refused.retain(|order_id, _| waiting.contains(order_id.as_str()));
        let is_due =
            |one: &&OrderOnHold| self.refused.get(&one.order_id).is_none_or(|(_, at)| at.elapsed() >= JUDGE_AGAIN);
        let customers: BTreeSet<String> = held.iter().filter(is_due).map(|one| one.customer.clone()).collect();
        if customers.is_empty() {
            return Ok(false);
        }
        let data_dir = self.data_dir.clone();
        let judged = tokio::task::spawn_blocking(move || {
            let today = LogTime(now_ms()).date();
            let verdicts = open_reader(&data_dir)?.snapshot(|reader| judge(reader, &held, &customers, today))?;
            Ok::<_, StoreError>((held, verdicts))
        });
        let (held, verdicts) = judged.await.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?;
        let let_go = verdicts.iter().any(|(_, refusal)| refusal.is_none());
        let answers: Vec<_> = verdicts.into_iter().filter_map(|(n, refusal)| self.answer(&held[n], refusal)).collect();
        let coordinator = &self.coordinator;
        let calls: Vec<_> = answers.into_iter().map(|answer| answer.give(coordinator)).collect();
        let mut told = futures::stream::iter(calls).buffer_unordered(AT_ONCE);
        while let Some(told) = told.next().await {
            match told {
                Ok(()) => {}
                // It was cancelled, or somebody let it go, since it was listed.
                Err(status) if matches!(known_reason(&status), Some(Reason::NotOnHold | Reason::OrderClosed)) => {}
                Err(status) => {
                    // Untold verdicts are told the next time.
                    self.refused.clear();
                    return Err(explain(&status));
                }
            }
        }
        Ok(let_go)
    }

    async fn held(&self) -> Result<Vec<OrderOnHold>, Status> {
        let orders = all_pages!(orders, |page_token| {
            let request = &ListHeldOrdersRequest { page_size: PAGE, page_token, reason: HoldReason::Credit.into() };
            let list = |channel| async move {
                let client = OrderHoldServiceClient::new(channel);
                client.max_decoding_message_size(MAX_MESSAGE_BYTES).list_held_orders(request.clone()).await
            };
            self.coordinator.call(list).await?
        });
        Ok(orders.into_iter().filter_map(OrderOnHold::of).collect())
    }

    /// The message to the coordinator about a verdict; `None` if the coordinator already knows the verdict.
    fn answer(&mut self, held: &OrderOnHold, refusal: Option<Refusal>) -> Option<Answer> {
        let (request_id, order_id) = (new_request_id(), held.order_id.clone());
        let Some(refusal) = refusal else {
            let judged_lines = u32::try_from(held.lines).unwrap_or(u32::MAX);
            return Some(Answer::Approve(ApproveCreditRequest { request_id, order_id, judged_lines }));
        };
        let (kind, note) = (std::mem::discriminant(&refusal), refusal.to_string());
        let before = self.refused.insert(held.order_id.clone(), (kind, Instant::now()));
        if held.note == note || before.is_some_and(|(before, _)| before == kind) {
            return None;
        }
        let reason = HoldReason::Credit.into();
        Some(Answer::Refuse(HoldOrderRequest { request_id, order_id, reason, note, only_note: true }))
    }
}

/// Message to the coordinator about an order.
enum Answer {
    Approve(ApproveCreditRequest),
    Refuse(HoldOrderRequest),
}

impl Answer {
    async fn give(self, coordinator: &Cluster) -> Result<(), Status> {
        match self {
            Self::Approve(request) => {
                let approved = coordinator.call(|channel| {
                    let request = request.clone();
                    async move {
                        let client = OrderHoldServiceClient::new(channel);
                        client.max_decoding_message_size(MAX_MESSAGE_BYTES).approve_credit(request).await
                    }
                });
                let approved = approved.await.map(drop);
                // Customers and their debts do not belong in a log.
                tracing::debug!(order = request.order_id, ok = approved.is_ok(), "credit is approved");
                approved
            }
            Self::Refuse(request) => {
                let told = coordinator.call(|channel| {
                    let request = request.clone();
                    async move {
                        let client = OrderHoldServiceClient::new(channel);
                        client.max_decoding_message_size(MAX_MESSAGE_BYTES).hold_order(request).await
                    }
                });
                let told = told.await.map(drop);
                tracing::debug!(order = request.order_id, ok = told.is_ok(), "credit is refused");
                told
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A pass over 10,000 orders once took 39 seconds, and the next customer waited ten times as long.
    #[test]
    fn nobody_waits_long_behind_a_large_batch() {
        let seconds = Duration::from_secs;
        assert_eq!(rest_after(true, seconds(39)), LOOK_AGAIN);
        assert_eq!(rest_after(false, seconds(39)), seconds(10));
        assert_eq!(rest_after(false, Duration::from_millis(500)), seconds(5));
        assert_eq!(rest_after(false, Duration::ZERO), LOOK_AGAIN);
    }
}
