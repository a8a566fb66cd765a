//! Returns as people see them, each from its authorisation to its receipt, inspection and refund; and the return risk of a customer.
//!
//! Sites book each returned line by itself, the coordinator keeps the authorisations, and a refund need not name its goods. [`of_order`] joins these
//! for an order, and [`till`] for goods of no order.
//! Must not know: tables, the customer's details.

mod of_order;
pub mod risk;
pub mod till;

use stockmesh_office_proto::v1::{ListedReturn, ListedReturnInspection, ListedReturnLine};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::feed::v1::{ReturnInspected, ReturnReceived};

pub use of_order::of_order;

/// Id of a return without an authorisation. It can't be an authorisation's, which has no slash.
fn return_id(node: &str, receipt_id: &str) -> String {
    format!("{node}/{receipt_id}")
}

fn received_line(node: &str, time_ms: i64, back: &ReturnReceived) -> ListedReturnLine {
    ListedReturnLine {
        line: back.line,
        item: back.stock_key.as_ref().map(|key| key.item.clone()).unwrap_or_default(),
        quantity: back.quantity,
        reason_code: back.reason_code.clone(),
        node: node.to_owned(),
        receipt_id: back.return_id.clone(),
        received_time_ms: time_ms,
        ..ListedReturnLine::default()
    }
}

fn inspect(line: &mut ListedReturnLine, time_ms: i64, inspected: &ReturnInspected) {
    let (disposition, quantity) = (inspected.disposition, inspected.quantity);
    line.inspections.push(ListedReturnInspection { disposition, quantity, time_ms });
}

fn is_received(line: &ListedReturnLine) -> bool {
    !line.receipt_id.is_empty()
}

fn awaits_inspection(line: &ListedReturnLine) -> bool {
    is_received(line) && line.inspections.iter().map(|inspection| inspection.quantity).sum::<i64>() < line.quantity
}

/// Adds to a return's refunds. An offline site can pay in another currency, which is left out.
fn add_refund(row: &mut ListedReturn, time_ms: i64, currency_code: &str, minor: i64) {
    let sum = row.refunded.get_or_insert_with(|| Money { currency_code: currency_code.to_owned(), minor: 0 });
    if sum.currency_code == currency_code {
        sum.minor += minor;
    }
    row.refunded_time_ms = row.refunded_time_ms.max(time_ms);
}
