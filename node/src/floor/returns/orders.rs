//! Looks up orders whose goods are returned here. The coordinator is asked while the customer waits.
//!
//! While the link is down, the node looks the order up in its own shipments. Refund amounts are known only once the link is back, because only the
//! coordinator knows an order's prices and all its refunds.
//!
//! Must not know: pages.

use std::collections::BTreeMap;
use std::time::Duration;

use stockmesh_proto::common::v1::Money;
use stockmesh_proto::convert;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    GetOrderRequest, GetRefundsRequest, GetRefundsResponse, GetReturnAuthorisationRequest, LineRefunds, OrderStatus,
    ReturnAuthorisation, ReturnAuthorisationState,
};
use stockmesh_service::Cluster;
use stockmesh_service::status::{explain, reject_of};
use stockmesh_types::{OrderId, Quantity, Reason, Reject, StockKey};
use tonic::Status;
use tonic::transport::Channel;

use crate::floor::Floor;
use crate::floor::people::Person;
use crate::writer::View;

/// How long to wait for the coordinator while a customer stands at the counter.
const PATIENCE: Duration = Duration::from_secs(2);

/// A line whose units are with the customer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackLine {
    /// Line of the order.
    pub line: u32,
    /// Goods.
    pub stock_key: StockKey,
    /// Units that may come back.
    pub quantity: Quantity,
    /// Refund that is due for all of them, minor units; `None`: not known here.
    pub due_minor: Option<i64>,
    /// Refund for the first of them. After an allowance it is above the mean.
    pub unit_minor: Option<i64>,
    /// Units among them that an exchange has refunded already. They come back first, and the amounts are for the others.
    pub exchanged: Quantity,
}

/// An order whose goods may come back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackOrder {
    /// Order.
    pub order_id: OrderId,
    /// Return that its customer announced; empty: none.
    pub authorisation_id: String,
    /// ISO 4217 code of the amounts; empty: not known here.
    pub currency_code: String,
    /// Lines.
    pub lines: Vec<BackLine>,
}

/// The coordinator's answer; `None`: not found, or no answer.
async fn asked<T>(answer: impl Future<Output = Result<T, Status>>) -> Option<T> {
    match tokio::time::timeout(PATIENCE, answer).await {
        Ok(Ok(answer)) => Some(answer),
        Ok(Err(status)) => {
            if reject_of(&status).is_none() {
                tracing::info!(error = explain(&status), "the coordinator does not tell of an order");
            }
            None
        }
        Err(_) => None,
    }
}

async fn authorised(network: &Cluster, code: &str) -> Result<Option<ReturnAuthorisation>, Reject> {
    let request = &GetReturnAuthorisationRequest { authorisation_id: code.to_owned() };
    let ask = |channel: Channel| async move {
        RefundServiceClient::new(channel).get_return_authorisation(request.clone()).await
    };
    let found = asked(network.call(ask)).await.and_then(|answer| answer.authorisation);
    if found.as_ref().is_some_and(|found| found.state() != ReturnAuthorisationState::Open) {
        let message = format!("return {code} is over: its goods came back, or it was cancelled");
        return Err(Reject::new(Reason::AuthorisationEnded, message));
    }
    Ok(found)
}

/// The number and the goods of a form's line: `2@MUG`.
///
/// # Errors
/// [`Reason::InvalidValue`].
pub fn line_of(id: &str) -> Result<(u32, StockKey), Reject> {
    let wrong = || Reject::new(Reason::InvalidValue, format!("{id:?} is no line of an order")).field("line");
    let (line, key) = id.split_once('@').ok_or_else(wrong)?;
    Ok((line.parse().map_err(|_| wrong())?, crate::grpc::parse::stock_key_of_token(key)?))
}

/// The refund for some of a line's units that are with the customer, rounded down. An allowance lowers only that of the last units.
fn due_minor(refunds: &LineRefunds, quantity: Quantity) -> i64 {
    let part = |minor: i64, whole: Quantity| i128::from(minor) * i128::from(quantity) / i128::from(whole.max(1));
    let mean = part(refunds.refundable_minor, refunds.shipped - refunds.refunded_with_return);
    let has_allowance = refunds.refunded_without_return > 0 && refunds.ordered > 0;
    let price = if has_allowance { part(refunds.charged_minor, refunds.ordered) } else { mean };
    i64::try_from(price).unwrap_or(0).min(refunds.refundable_minor)
}

/// The amounts that an order's lines can still be refunded, as the coordinator says now.
pub struct Prices(GetRefundsResponse);

impl Prices {
    /// Asks the coordinator.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`] while it is out of reach.
    pub async fn of(floor: &Floor, order_id: &str) -> Result<Self, Reject> {
        let silent = || {
            Reject::new(
                Reason::InvalidValue,
                "an order's goods can't be exchanged while the store is offline: refund them",
            )
        };
        let (network, request) =
            (floor.network.as_ref().ok_or_else(silent)?, &GetRefundsRequest { order_id: order_id.to_owned() });
        let ask =
            |channel: Channel| async move { RefundServiceClient::new(channel).get_refunds(request.clone()).await };
        asked(network.call(ask)).await.map(Self).ok_or_else(silent)
    }

    /// The refund for units of a line.
    ///
    /// # Errors
    /// [`Reason::ExceedsReturnable`].
    pub fn refund(&self, line: u32, quantity: Quantity) -> Result<Money, Reject> {
        let left = self
            .0
            .lines
            .iter()
            .find(|one| one.line == line && (1..=one.shipped - one.refunded_with_return).contains(&quantity));
        let left = left.ok_or_else(|| {
            Reject::new(Reason::ExceedsReturnable, "these goods were refunded meanwhile: begin the return again")
        })?;
        Ok(Money { currency_code: self.0.currency_code.clone(), minor: due_minor(left, quantity) })
    }
}

/// An order's returnable units, according to the coordinator.
fn left(
    order: &OrderStatus,
    refunds: &GetRefundsResponse,
    authorised: Option<&ReturnAuthorisation>,
) -> Result<Vec<BackLine>, Reject> {
    let refunds: BTreeMap<u32, &LineRefunds> = refunds.lines.iter().map(|line| (line.line, line)).collect();
    let mut lines = Vec::new();
    for line in &order.lines {
        let mut quantity = line.shipped - line.returned;
        if let Some(authorised) = authorised {
            let told = authorised.lines.iter().find(|told| told.line == line.line);
            quantity = quantity.min(told.map_or(0, |told| told.quantity - told.received));
        }
        if quantity <= 0 {
            continue;
        }
        let refunds = refunds.get(&line.line);
        let exchanged = refunds.map_or(0, |refunds| refunds.refunded_with_return - line.returned).clamp(0, quantity);
        let due = |units| refunds.map(|refunds| due_minor(refunds, units));
        let stock_key = convert::stock_key(&line.stock_key, "stock_key")?;
        lines.push(BackLine {
            line: line.line,
            stock_key,
            quantity,
            due_minor: due(quantity - exchanged),
            unit_minor: due(1),
            exchanged,
        });
    }
    Ok(lines)
}

/// An order's returnable units, according to this node's shipments.
fn shipped_here(view: &View<'_>, order: &OrderId) -> Vec<BackLine> {
    let mut lines: BTreeMap<(u32, StockKey), Quantity> = BTreeMap::new();
    for (_, work) in view.state.work_of_order(order, view.archive).unwrap_or_default() {
        if work.handling.transfer_id.is_empty() {
            *lines.entry((work.line, work.stock_key.clone())).or_default() += work.shipped - work.returned;
        }
    }
    let lines = lines.into_iter().filter(|(_, quantity)| *quantity > 0);
    lines
        .map(|((line, stock_key), quantity)| BackLine {
            line,
            stock_key,
            quantity,
            due_minor: None,
            unit_minor: None,
            exchanged: 0,
        })
        .collect()
}

/// Finds an order by its number or by the number of an announced return; `None`: the order is unknown, or has no returnable units.
///
/// # Errors
/// [`Reason::AuthorisationEnded`]; [`Reason::NotAllowed`] for people who may not accept returns of orders.
pub async fn find(floor: &Floor, person: &Person, code: &str) -> Result<Option<BackOrder>, Reject> {
    let Ok(order_id) = OrderId::new(code) else { return Ok(None) };
    let wanted = order_id.clone();
    let look = move |view: &View<'_>| Ok(shipped_here(view, &wanted));
    let here = floor.look(person, "NodeService/ReceiveReturn", look).await?;
    let known_here = || BackOrder {
        order_id: order_id.clone(),
        authorisation_id: String::new(),
        currency_code: String::new(),
        lines: here,
    };
    if let Some(network) = floor.network.as_ref().filter(|_| floor.is_linked(&person.node)) {
        let authorised = authorised(network, code).await?;
        let order_id = authorised.as_ref().map_or(code, |found| &found.order_id).to_owned();
        let (order, refunds) =
            (&GetOrderRequest { order_id: order_id.clone() }, &GetRefundsRequest { order_id: order_id.clone() });
        let order = |channel: Channel| async move { OrderServiceClient::new(channel).get_order(order.clone()).await };
        let refunds =
            |channel: Channel| async move { RefundServiceClient::new(channel).get_refunds(refunds.clone()).await };
        let (order, refunds) = tokio::join!(asked(network.call(order)), asked(network.call(refunds)));
        if let (Some(order), Some(refunds)) = (order.and_then(|answer| answer.status), refunds) {
            let found = BackOrder {
                order_id: OrderId::new(&order_id)?,
                authorisation_id: authorised.as_ref().map(|found| found.authorisation_id.clone()).unwrap_or_default(),
                currency_code: refunds.currency_code.clone(),
                lines: left(&order, &refunds, authorised.as_ref())?,
            };
            return Ok(Some(found).filter(|found| !found.lines.is_empty()));
        }
    }
    Ok(Some(known_here()).filter(|found| !found.lines.is_empty()))
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::StockKey as WireKey;
    use stockmesh_proto::coordinator::v1::{OrderLineStatus, ReturnAuthorisationLine};

    use super::*;

    #[test]
    fn an_allowance_lowers_the_refund_of_the_last_unit() {
        let allowed = LineRefunds { refunded_without_return: 1, refundable_minor: 2_380, ..LineRefunds::default() };
        let refunds = LineRefunds { ordered: 2, shipped: 2, charged_minor: 2_880, ..allowed };
        assert_eq!([1, 2].map(|units| due_minor(&refunds, units)), [1_440, 2_380]);
    }

    /// Three units of line 1 were shipped for 30.00, and one was returned and refunded. Line 2 is still on its way.
    #[test]
    fn what_is_with_the_customer_may_come_back() {
        let line = |line, shipped, returned| OrderLineStatus {
            line,
            stock_key: Some(WireKey { item: "A".into(), grade: 1, ..WireKey::default() }),
            shipped,
            returned,
            ..OrderLineStatus::default()
        };
        let order = OrderStatus { lines: vec![line(1, 3, 1), line(2, 0, 0)], ..OrderStatus::default() };
        let refunds = LineRefunds {
            line: 1,
            shipped: 3,
            returned: 1,
            refunded_with_return: 1,
            refundable_minor: 2_000,
            ..LineRefunds::default()
        };
        let refunds = GetRefundsResponse { lines: vec![refunds], ..GetRefundsResponse::default() };
        let units = |authorised: Option<&ReturnAuthorisation>| -> Vec<(u32, i64, Option<i64>)> {
            let lines = left(&order, &refunds, authorised).unwrap();
            lines.iter().map(|line| (line.line, line.quantity, line.due_minor)).collect()
        };
        assert_eq!(units(None), [(1, 2, Some(2_000))]);
        // An exchange has refunded one more.
        let lines = vec![LineRefunds { refunded_with_return: 2, refundable_minor: 1_000, ..refunds.lines[0] }];
        let after = left(&order, &GetRefundsResponse { lines, ..GetRefundsResponse::default() }, None).unwrap();
        assert_eq!((after[0].quantity, after[0].exchanged, after[0].due_minor), (2, 1, Some(1_000)));
        let told = |line, quantity, received| ReturnAuthorisation {
            lines: vec![ReturnAuthorisationLine { line, quantity, received }],
            ..ReturnAuthorisation::default()
        };
        assert_eq!(units(Some(&told(1, 1, 0))), [(1, 1, Some(1_000))]);
        assert!(units(Some(&told(1, 1, 1))).is_empty() && units(Some(&told(2, 1, 0))).is_empty());
    }
}
