//! Parts of an order that will arrive after the date that the customer asked for.

use stockmesh_proto::coordinator::v1::OrderStatus;

/// Describes each late shipment and each late awaited delivery. One more entry covers open units that were due by `today` (`YYYY-MM-DD`). Empty if
/// nothing is late or the order has no latest date.
pub(super) fn told(status: &OrderStatus, today: &str) -> Vec<String> {
    let terms = status.order.as_ref().and_then(|order| order.delivery.as_ref());
    let Some(by) = terms.map(|terms| terms.deliver_by.as_str()).filter(|by| !by.is_empty()) else {
        return Vec::new();
    };
    let mut told = Vec::new();
    for of in status.shipments.iter().filter(|of| of.delivery_date.as_str() > by) {
        told.push(format!("what {} ships is delivered on {}, and was wanted by {by}", of.node, of.delivery_date));
    }
    for line in &status.lines {
        for of in line.expectations.iter().filter(|of| of.expected_date.as_str() > by) {
            let (units, day) = (of.quantity, &of.expected_date);
            told.push(format!("line {}: {units} are expected on {day}, and were wanted by {by}", line.line));
        }
    }
    let open: i64 = status.lines.iter().map(|line| line.ordered - line.cancelled - line.shipped).sum();
    if today > by && open > 0 {
        told.push(format!("{open} units have not left, and were wanted by {by}"));
    }
    told
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{DeliveryTerms, Order};
    use stockmesh_proto::coordinator::v1::{OrderLineStatus, PlannedShipment};

    use super::*;

    #[test]
    fn an_order_says_what_is_late() {
        let delivery = |deliver_by: &str| Some(DeliveryTerms { deliver_by: deliver_by.into(), ..Default::default() });
        let shipment =
            PlannedShipment { node: "dc-1".into(), delivery_date: "2026-12-23".into(), ..Default::default() };
        let line = OrderLineStatus { line: 1, ordered: 3, shipped: 1, ..Default::default() };
        let mut status = OrderStatus { shipments: vec![shipment], lines: vec![line], ..Default::default() };
        for (by, today, late) in [
            ("", "2027-01-01", 0),
            ("2026-12-23", "2026-12-23", 0),
            ("2026-12-22", "2026-12-21", 1),
            ("2026-12-23", "2026-12-24", 1),
            ("2026-12-22", "2026-12-24", 2),
        ] {
            status.order = Some(Order { delivery: delivery(by), ..Default::default() });
            assert_eq!(told(&status, today).len(), late, "wanted by {by:?}, today {today}");
        }
        status.lines[0].shipped = 3;
        assert_eq!(told(&status, "2026-12-24").len(), 1, "nothing is open any more");
    }
}
