//! After the last order: returns are received and inspected, and lines whose stock will never arrive are cancelled.

use futures::{StreamExt, TryStreamExt, stream};
use stockmesh_proto::coordinator::v1::{CancelLine, CancelOrderRequest, GetOrderRequest};
use stockmesh_proto::feed::v1::Disposition;
use stockmesh_proto::node::v1::{InspectReturnRequest, ReceiveReturnRequest};
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;

use super::acks::AcknowledgedReturn;
use super::context::{CallError, Context, Tried};
use crate::network::{Clients, patiently};
use crate::streams::StreamReturn;

/// Returns in flight at once.
const AT_ONCE: usize = 16;
/// Returned goods that are written off, percent.
const WRITTEN_OFF_PERCENT: u64 = 15;

/// The assumption, for the report.
#[must_use]
pub fn assumption() -> String {
    format!(
        "returns come back to the node that shipped or sold the goods; {WRITTEN_OFF_PERCENT} % of them, drawn by seed, are written off at inspection, the others go back to stock"
    )
}

/// Takes the stream's returns, as far as their goods have left.
///
/// # Errors
/// The first call that failed.
pub async fn take_returns(context: &Context) -> Result<(), CallError> {
    // Returns of one line follow each other, so that they never bring back more than was shipped.
    let mut by_line: std::collections::BTreeMap<(&str, u32), Vec<usize>> = std::collections::BTreeMap::new();
    for (n, back) in context.stream.returns.iter().enumerate() {
        by_line.entry((&back.bought_on, back.line)).or_default().push(n);
    }
    let work = by_line.into_values().map(|several| async move {
        let mut taken = 0;
        for planned in several {
            taken += take(context, planned, taken).await?;
        }
        Ok(())
    });
    stream::iter(work).buffer_unordered(AT_ONCE).try_collect::<()>().await
}

/// Origin of bought goods: the node, the units that left and are not back yet, and whether they were sold at a counter.
struct Bought {
    node: String,
    left: i64,
    at_counter: bool,
}

async fn bought(context: &Context, back: &StreamReturn) -> Result<Option<Bought>, CallError> {
    let sold = context.book.lock().sales.get(&back.bought_on).map(|sale| sale.node.clone());
    if let Some(node) = sold {
        return Ok(Some(Bought { node, left: back.quantity, at_counter: true }));
    }
    let request = GetOrderRequest { order_id: back.bought_on.clone() };
    let order = match context.clients.get_order(request).await {
        Ok(order) => order.status.unwrap_or_default(),
        Err(status) if known_reason(&status) == Some(Reason::UnknownOrder) => return Ok(None),
        Err(status) => return Err(status).tried(format!("order {} can't be read", back.bought_on)),
    };
    let line = order.lines.into_iter().find(|line| line.line == back.line);
    Ok(line.and_then(|line| {
        let from = line.allocations.iter().find(|allocation| allocation.shipped > 0)?;
        // A line may have left from several nodes: its goods come back to the first, as many as it had shipped.
        let there = line.allocations.iter().filter(|allocation| allocation.node == from.node);
        let left = there.map(|allocation| allocation.shipped).sum();
        Some(Bought { node: from.node.clone(), left, at_counter: false })
    }))
}

/// Takes a return for a line of which `taken` units are already back. Returns the units brought back.
async fn take(context: &Context, planned: usize, taken: i64) -> Result<i64, CallError> {
    let back = &context.stream.returns[planned];
    let bought = bought(context, back).await?.filter(|bought| bought.at_counter || bought.left > taken);
    let Some(bought) = bought else {
        context.book.lock().returns_not_shipped += 1;
        return Ok(0);
    };
    let quantity = if bought.at_counter { back.quantity } else { back.quantity.min(bought.left - taken) };
    let (order_id, line, sale_id, sale_node) = if bought.at_counter {
        (String::new(), 0, back.bought_on.clone(), bought.node.clone())
    } else {
        (back.bought_on.clone(), back.line, String::new(), String::new())
    };
    let request = ReceiveReturnRequest {
        node: bought.node.clone(),
        request_id: new_request_id(),
        return_id: back.return_id.clone(),
        order_id,
        line,
        stock_key: Some(context.stock_key(back.item)),
        quantity,
        sale_id,
        sale_node,
        ..Default::default()
    };
    let answer = context.clients.receive_return(request).await;
    answer.tried(format!("return {} can't be taken at {}", back.return_id, bought.node))?;
    let resale = context.draw(&format!("inspect/{}", back.return_id)) % 100 >= WRITTEN_OFF_PERCENT;
    let request = InspectReturnRequest {
        node: bought.node.clone(),
        request_id: new_request_id(),
        return_id: back.return_id.clone(),
        quantity,
        disposition: if resale { Disposition::Resale } else { Disposition::WriteOff }.into(),
        ..Default::default()
    };
    let answer = context.clients.inspect_return(request).await;
    answer.tried(format!("return {} can't be inspected at {}", back.return_id, bought.node))?;
    context.book.lock().returns.push(AcknowledgedReturn { planned, node: bought.node, quantity, resale });
    Ok(quantity)
}

/// Whether every replica reports no waiting units. This saves reading the many orders of a long stream.
async fn nothing_waits(clients: &Clients) -> bool {
    let statuses = clients.replica_statuses().await;
    statuses.iter().all(|(_, status)| status.as_ref().is_some_and(|status| status.backordered_units == 0))
}

/// Cancels the lines that still wait for stock. Returns the number of orders that waited; 0: none.
///
/// # Errors
/// The first call that failed.
pub async fn give_up_waiting(context: &Context) -> Result<u64, CallError> {
    if nothing_waits(&context.clients).await {
        return Ok(0);
    }
    let orders = patiently(|| context.clients.all_orders()).await.tried("orders can't be listed")?;
    let waiting = orders.into_iter().filter_map(|status| {
        let lines: Vec<CancelLine> = status
            .lines
            .iter()
            .filter(|line| line.backordered > 0)
            .map(|line| CancelLine { line: line.line, quantity: line.backordered })
            .collect();
        let order = status.order.filter(|_| !lines.is_empty())?;
        Some(CancelOrderRequest { request_id: new_request_id(), order_id: order.order_id, lines })
    });
    let work = waiting.map(|request| async move {
        match patiently(|| context.clients.cancel_order(request.clone())).await {
            Ok(_) => Ok(1),
            // Units that were kept for an order before it came to this one, and may have left: what still waits is seen next time.
            Err(status) if matches!(known_reason(&status), Some(Reason::NothingToCancel | Reason::ExceedsLine)) => {
                Ok(0)
            }
            Err(status) => Err(status).tried(format!("what waits of order {} can't be cancelled", request.order_id)),
        }
    });
    let given_up: Vec<u64> = stream::iter(work).buffer_unordered(AT_ONCE).try_collect().await?;
    context.book.lock().given_up_orders += given_up.iter().sum::<u64>();
    Ok(given_up.len() as u64)
}
