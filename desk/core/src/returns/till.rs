//! Returns of till sales, and returns without a receipt, built fact by fact. All facts of such a return are in one site's feed, in order.
//!
//! A till books the lines of return `T` as `T/1`, `T/2` and so on, all at one time.
//! Must not know: orders, the sale itself.

use stockmesh_office_proto::v1::{ListedReturn, ListedReturnState, ReturnSource};
use stockmesh_proto::feed::v1::ReturnReceived;
use stockmesh_proto::feed::v1::entry_body::Fact;

use super::{add_refund, awaits_inspection, inspect, received_line, return_id};

/// The site's return number in a fact that may be about a return of no order.
#[must_use]
pub fn receipt_of(fact: &Fact) -> Option<&str> {
    match fact {
        Fact::ReturnReceived(back) if back.order_id.is_empty() => Some(back.return_id.as_str()),
        Fact::ReturnInspected(inspected) => Some(inspected.return_id.as_str()),
        Fact::CounterRefundPaid(paid) => paid.return_ids.first().map(String::as_str),
        _ => None,
    }
}

/// Ids of the returns that a site's return number may be a line of.
#[must_use]
pub fn candidate_ids(node: &str, receipt_id: &str) -> Vec<String> {
    let later_line = receipt_id.rsplit_once('/').filter(|(_, line)| line.parse::<u32>().is_ok_and(|line| line > 1));
    let first_line = later_line.map(|(number, _)| return_id(node, &format!("{number}/1")));
    std::iter::once(return_id(node, receipt_id)).chain(first_line).collect()
}

/// Applies a fact to the stored returns with its [`candidate_ids`]. Returns the new or changed return; `None`: the fact is about none of them.
#[must_use]
pub fn apply(candidates: Vec<ListedReturn>, node: &str, time_ms: i64, fact: &Fact) -> Option<ListedReturn> {
    let receipt_id = receipt_of(fact)?;
    let mut row = if let Fact::ReturnReceived(back) = fact {
        let same_visit =
            candidates.into_iter().find(|row| row.opened_time_ms == time_ms && row.sale_id == back.sale_id);
        same_visit.unwrap_or_else(|| opened(node, time_ms, back))
    } else {
        candidates.into_iter().find(|row| row.lines.iter().any(|line| line.receipt_id == receipt_id))?
    };
    match fact {
        Fact::ReturnReceived(back) => {
            row.lines.push(received_line(node, time_ms, back));
            row.units += back.quantity;
        }
        Fact::ReturnInspected(inspected) => {
            inspect(row.lines.iter_mut().find(|line| line.receipt_id == receipt_id)?, time_ms, inspected);
        }
        Fact::CounterRefundPaid(paid) => {
            add_refund(&mut row, time_ms, &paid.currency_code, paid.amount_minor);
            for line in row.lines.iter_mut().filter(|line| paid.return_ids.contains(&line.receipt_id)) {
                line.refunded_quantity = line.quantity;
            }
        }
        _ => {}
    }
    let is_inspected = !row.lines.iter().any(awaits_inspection);
    row.set_state(if is_inspected { ListedReturnState::Done } else { ListedReturnState::ToInspect });
    Some(row)
}

fn opened(node: &str, time_ms: i64, back: &ReturnReceived) -> ListedReturn {
    let source = if back.sale_id.is_empty() { ReturnSource::NoReceipt } else { ReturnSource::TillSale };
    ListedReturn {
        return_id: return_id(node, &back.return_id),
        number: back.return_id.strip_suffix("/1").unwrap_or(&back.return_id).to_owned(),
        source: source.into(),
        node: node.to_owned(),
        sale_id: back.sale_id.clone(),
        sale_node: back.sale_node.clone(),
        opened_time_ms: time_ms,
        ..ListedReturn::default()
    }
}
