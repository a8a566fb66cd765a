//! Resolutions of a case: the proposed action, and the people who may take it.

use std::collections::BTreeSet;

use futures::StreamExt as _;
use kit::web::service_client::{ServiceClient, ask};
use stockmesh_desk_core::cases::{Case, Cause, OtherWay, Subject, cut_off, without};
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::coordinator::v1::explain_order_request::Subject as Explained;
use stockmesh_proto::coordinator::v1::explanation_service_client::ExplanationServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{ExplainOrderRequest, GetOrderRequest, OrderStatus};
use stockmesh_types::ExceptionCode;

use super::acts::may_close;

const LIFT: &str = "stockmesh.coordinator.v1.OrderHoldService/LiftHold";
const CREDIT: &str = "stockmesh.coordinator.v1.OrderHoldService/ApproveCredit";
const PRICES: &str = "stockmesh.coordinator.v1.OrderHoldService/ApprovePrices";
const MOVE: &str = "stockmesh.coordinator.v1.AmendmentService/MoveOrder";
const CANCEL: &str = "stockmesh.coordinator.v1.OrderService/CancelOrder";

/// Maximum orders that one view asks the coordinator about. Cases with more are shown without the coordinator's data.
const ASKED: usize = 40;
/// Concurrent requests.
const AT_ONCE: usize = 8;

/// A resolution of a case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Way {
    /// Release the orders' hold with this reason.
    Release(HoldReason),
    /// The orders ship from elsewhere.
    Move(OtherWay),
    /// The goods are expected on a day: the orders wait.
    Wait(String),
    /// Nobody has the goods: they are cancelled.
    Cancel,
    /// Refund an overpayment.
    PayBack,
    /// The person declares the case settled.
    Settle,
    /// Each subject is dealt with on its own page.
    Look,
}

impl Way {
    /// The resolution's name in forms.
    pub fn word(&self) -> &'static str {
        match self {
            Self::Release(_) => "release",
            Self::Move(_) => "move",
            Self::Wait(_) => "wait",
            Self::Cancel => "cancel",
            Self::PayBack => "pay-back",
            Self::Settle => "settle",
            Self::Look => "",
        }
    }

    /// Whether the access table lets the person apply the resolution.
    pub fn is_allowed(&self, client: &ServiceClient, case: &Case) -> bool {
        match self {
            Self::Release(HoldReason::Credit) => client.may(CREDIT),
            Self::Release(HoldReason::Price) => client.may(PRICES),
            // Whether an order is paid or honest is not known at any site.
            Self::Release(HoldReason::Payment | HoldReason::Fraud) => client.may_at(LIFT, ""),
            Self::Release(_) => client.may(LIFT),
            Self::Move(_) => client.may(MOVE),
            Self::Cancel => client.may(CANCEL),
            Self::PayBack => client.may(desk_orders::payments::PAY_BACK),
            Self::Settle | Self::Wait(_) => may_close(client, &case.node, &case.owner),
            Self::Look => false,
        }
    }
}

/// The orders' current state, as far as the coordinator answers in time.
pub async fn orders(client: &ServiceClient, ids: BTreeSet<String>) -> Vec<OrderStatus> {
    let ask_one = |order_id: String| async move {
        let answer = ask!(client, coordinator, OrderServiceClient::get_order, GetOrderRequest { order_id }).await;
        answer.ok().and_then(|answer| answer.status)
    };
    let asked: Vec<_> = ids.into_iter().map(ask_one).collect();
    let found: Vec<Option<OrderStatus>> = futures::stream::iter(asked).buffered(AT_ONCE).collect().await;
    found.into_iter().flatten().collect()
}

/// For each order, a way to ship that avoids a site. Orders without such a way are left out.
async fn other_ways(client: &ServiceClient, ids: &[String], node: &str) -> Vec<(String, OtherWay)> {
    let ask_one = |order_id: String| async move {
        let message = ExplainOrderRequest { subject: Some(Explained::OrderId(order_id.clone())) };
        let answer = ask!(client, coordinator, ExplanationServiceClient::explain_order, message).await.ok()?;
        without(&answer, node).map(|way| (order_id, way))
    };
    let asked: Vec<_> = ids.iter().cloned().map(ask_one).collect();
    let found: Vec<Option<(String, OtherWay)>> = futures::stream::iter(asked).buffered(AT_ONCE).collect().await;
    found.into_iter().flatten().collect()
}

fn together(ways: &[(String, OtherWay)]) -> OtherWay {
    let sites: BTreeSet<_> = ways.iter().flat_map(|(_, way)| way.sites.iter().cloned()).collect();
    OtherWay {
        sites: sites.into_iter().collect(),
        more_minor: ways.iter().map(|(_, way)| way.more_minor).sum(),
        delivery_date: ways.iter().map(|(_, way)| way.delivery_date.clone()).max().unwrap_or_default(),
        is_later: ways.iter().any(|(_, way)| way.is_later),
    }
}

/// Fate of units whose promise was broken.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Fate {
    /// Other units were found.
    Replaced,
    /// All waiting units are expected by this day.
    Expected(String),
    /// This many units wait, and not all are expected.
    Missing(i64),
}

/// The fate of a line; `None`: the coordinator did not say.
fn fate(subject: &Subject, orders: &[OrderStatus]) -> Option<Fate> {
    let named = |order: &&OrderStatus| order.order.as_ref().is_some_and(|order| order.order_id == subject.order_id);
    let line = orders.iter().find(named)?.lines.iter().find(|line| line.line == subject.line)?;
    if line.backordered <= 0 {
        return Some(Fate::Replaced);
    }
    let covered: i64 = line.expectations.iter().map(|expected| expected.quantity).sum();
    let last = line.expectations.iter().map(|expected| &expected.expected_date).max();
    Some(match last.filter(|day| covered >= line.backordered && !day.is_empty()) {
        Some(day) => Fate::Expected(day.clone()),
        None => Fate::Missing(line.backordered),
    })
}

/// The resolution for broken promises. Subjects that it does not fit are left out, and come next.
fn repair(case: &mut Case, orders: &[OrderStatus]) -> Way {
    let fates: Vec<(Subject, Fate)> =
        case.subjects.iter().filter_map(|subject| Some((subject.clone(), fate(subject, orders)?))).collect();
    let replaced = fates.iter().filter(|(_, fate)| *fate == Fate::Replaced);
    let replaced: Vec<Subject> = replaced.map(|(subject, _)| subject.clone()).collect();
    if !replaced.is_empty() {
        case.subjects = replaced;
        return Way::Settle;
    }
    let day_of = |fate: &Fate| if let Fate::Expected(day) = fate { Some(day.clone()) } else { None };
    if let Some(last) = fates.iter().filter_map(|(_, fate)| day_of(fate)).max() {
        case.subjects =
            fates.into_iter().filter(|(_, fate)| day_of(fate).is_some()).map(|(subject, _)| subject).collect();
        return Way::Wait(last);
    }
    let missing = fates.into_iter().filter_map(|(subject, fate)| match fate {
        Fate::Missing(waiting) if subject.units > 0 => Some(Subject { units: subject.units.min(waiting), ..subject }),
        Fate::Missing(units) => Some(Subject { units, ..subject }),
        _ => None,
    });
    let missing: Vec<Subject> = missing.collect();
    if missing.is_empty() {
        return Way::Look;
    }
    case.subjects = missing;
    Way::Cancel
}

/// Proposes a resolution of a case. The case takes its cut-off from its orders. Orders that the resolution does not help are left out.
pub async fn propose(client: &ServiceClient, case: &mut Case) -> Way {
    let reason = match case.cause {
        Cause::Held(reason) => return Way::Release(HoldReason::try_from(reason).unwrap_or_default()),
        Cause::Raised(code) => ExceptionCode::from_number(code),
    };
    if case.is(ExceptionCode::LateReceipt) || case.subjects.iter().any(|subject| !subject.node_exception.is_empty()) {
        return Way::Look;
    }
    let ids: BTreeSet<String> = case.orders().into_iter().take(ASKED).map(str::to_owned).collect();
    let known = orders(client, ids).await;
    case.until_ms = known.iter().filter_map(cut_off).min();
    match reason {
        Some(ExceptionCode::CutoffMissed | ExceptionCode::NodeUnreachable) => {
            let open: Vec<String> =
                known.iter().filter_map(|status| Some(status.order.as_ref()?.order_id.clone())).collect();
            let ways = other_ways(client, &open, &case.node).await;
            // Goods that come later than the next collection of its own site are no help.
            let helps = |way: &OtherWay| case.is(ExceptionCode::NodeUnreachable) || !way.is_later;
            let ways: Vec<_> = ways.into_iter().filter(|(_, way)| helps(way)).collect();
            if ways.is_empty() {
                return if case.is(ExceptionCode::CutoffMissed) { Way::Settle } else { Way::Look };
            }
            case.subjects.retain(|subject| ways.iter().any(|(id, _)| *id == subject.order_id));
            Way::Move(together(&ways))
        }
        Some(ExceptionCode::PromiseBroken) => repair(case, &known),
        Some(ExceptionCode::Overpaid) => Way::PayBack,
        // One without a number closes by itself.
        _ if case.subjects.iter().any(|subject| subject.exception == 0) => Way::Look,
        _ => Way::Settle,
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::Order;
    use stockmesh_proto::coordinator::v1::{Expectation, OrderLineStatus};

    use super::*;

    fn order(id: &str, backordered: i64, expected: &[(i64, &str)]) -> OrderStatus {
        let expectation = |(quantity, day): &(i64, &str)| Expectation {
            quantity: *quantity,
            expected_date: (*day).into(),
            ..Expectation::default()
        };
        let expectations = expected.iter().map(expectation).collect();
        OrderStatus {
            order: Some(Order { order_id: id.into(), ..Order::default() }),
            lines: vec![OrderLineStatus { line: 1, backordered, expectations, ..OrderLineStatus::default() }],
            ..OrderStatus::default()
        }
    }

    /// The resolution proposed for these orders, with the affected units of each.
    fn repaired(ids: &[&str]) -> (Way, Vec<(String, i64)>) {
        let orders = [
            order("early", 2, &[(1, "2026-12-11"), (1, "2026-12-14")]),
            order("late", 1, &[(1, "2026-12-20")]),
            order("half", 2, &[(1, "2026-12-12")]),
            order("undated", 1, &[(1, "")]),
            order("found", 0, &[]),
        ];
        let subject = |id: &&str| Subject { order_id: (*id).into(), line: 1, units: 3, ..Subject::default() };
        let mut case = Case {
            cause: Cause::Raised(ExceptionCode::PromiseBroken.number()),
            node: String::new(),
            owner: String::new(),
            until_ms: None,
            subjects: ids.iter().map(subject).collect(),
        };
        let way = repair(&mut case, &orders);
        (way, case.subjects.into_iter().map(|subject| (subject.order_id, subject.units)).collect())
    }

    #[test]
    fn only_units_that_nobody_has_or_expects_are_cancelled() {
        let of = |ids: &[(&str, i64)]| ids.iter().map(|(id, units)| ((*id).to_owned(), *units)).collect::<Vec<_>>();
        let all = ["half", "found", "late", "unknown", "early", "undated"];
        assert_eq!(repaired(&all), (Way::Settle, of(&[("found", 3)])), "what is settled goes first");
        let wait = Way::Wait("2026-12-20".into());
        assert_eq!(repaired(&["half", "late", "early"]), (wait, of(&[("late", 3), ("early", 3)])));
        assert_eq!(repaired(&["half", "undated", "unknown"]), (Way::Cancel, of(&[("half", 2), ("undated", 1)])));
        assert_eq!(repaired(&["unknown"]), (Way::Look, of(&[("unknown", 3)])));
    }
}
