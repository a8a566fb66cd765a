//! The desk has the story of every order, with its outcome.

use std::collections::BTreeMap;

use stockmesh_proto::coordinator::v1::{OrderLineStatus, OrderStatus};

use super::{Check, Findings};
use crate::demo::DemoResult;

/// The check.
pub const CHECK: Check = Check {
    name: "stories told",
    guarantee: "the desk knows every order, and says of each that it left, waits or is cancelled, as the coordinator does",
    source: "docs/develop/desk.md",
    run,
};

/// The expected story of an order.
#[must_use]
pub fn state_of(status: &OrderStatus) -> &'static str {
    let sum = |of: fn(&OrderLineStatus) -> i64| status.lines.iter().map(of).sum::<i64>();
    let (ordered, cancelled, left) = (sum(|line| line.ordered), sum(|line| line.cancelled), sum(|line| line.shipped));
    match () {
        () if cancelled >= ordered => "cancelled",
        () if left + cancelled >= ordered => "left",
        () if !status.holds.is_empty() => "held",
        () if left > 0 => "partly_left",
        () if sum(|line| line.backordered) > 0 => "waiting",
        () => "promised",
    }
}

/// Orders whose story at the desk is different or missing.
#[must_use]
pub fn differences(orders: &[OrderStatus], stories: &BTreeMap<String, String>) -> Vec<String> {
    let differs = |status: &OrderStatus| {
        let order_id = &status.order.as_ref()?.order_id;
        let (told, expected) = (stories.get(order_id).map_or("nothing", String::as_str), state_of(status));
        (told != expected).then(|| format!("the desk says {told} of order {order_id}, and it is {expected}"))
    };
    orders.iter().filter_map(differs).collect()
}

fn run(result: &DemoResult) -> Findings {
    let mut findings = Findings::new();
    let evidence = &result.evidence;
    for difference in differences(&evidence.orders, &evidence.stories) {
        findings.expect(false, || difference);
    }
    findings.equal(|| "orders at the desk".into(), &evidence.stories.len(), &evidence.orders.len());
    findings.over(evidence.orders.len(), "orders")
}
