//! Measures a supplier by its deliveries and bills.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use stockmesh_office_proto::v1::{PurchaseState, SupplierPerformance};
use stockmesh_proto::finance::v1::{InvoiceState, SupplierInvoice};
use stockmesh_types::BusinessDate;

use crate::purchases::Delivery;

/// Numbers of bills for purchase orders.
#[derive(Clone, Copy, Debug, Default)]
pub struct BillCounts {
    all: i64,
    right_price: i64,
    clean: i64,
}

impl BillCounts {
    /// Counts a bill, if it is for a purchase order and can be judged yet.
    pub fn count(&mut self, bill: &SupplierInvoice) {
        let Some(document) = bill.invoice.as_ref().filter(|document| !document.credit_note) else { return };
        let is_blocked = bill.state() == InvoiceState::Blocked;
        let may_clear = |reason: &str| matches!(reason, "NOT_RECEIVED" | "UNKNOWN_EXCHANGE_RATE");
        if document.lines.iter().all(|line| line.purchase_order.is_empty())
            || (is_blocked && bill.blocks.iter().all(|block| may_clear(&block.reason)))
        {
            return;
        }
        let differs = bill.difference_minor != 0 || bill.blocks.iter().any(|block| block.reason == "PRICE_DIFFERENCE");
        self.all += 1;
        self.right_price += i64::from(!differs);
        self.clean += i64::from(!is_blocked && bill.decided_by.is_empty());
    }
}

/// Measures the lines that fall into a period, by their ordered date or an earlier first receipt. Each line counts by itself, so a surplus on
/// one hides no shortage on another. An order that the buyer cancelled doesn't count.
#[must_use]
pub fn measure(
    lines: &[Delivery],
    bills: &[BillCounts],
    period: RangeInclusive<BusinessDate>,
    today: BusinessDate,
) -> SupplierPerformance {
    let mut result = SupplierPerformance {
        bills: bills.iter().map(|counts| counts.all).sum(),
        right_price_bills: bills.iter().map(|counts| counts.right_price).sum(),
        clean_bills: bills.iter().map(|counts| counts.clean).sum(),
        ..SupplierPerformance::default()
    };
    let day = |line: &Delivery| line.first_receipt.map_or(line.first_promised, |day| day.min(line.first_promised));
    let is_owed =
        |line: &Delivery| line.before_cut.is_some() || (line.state != PurchaseState::Cancelled && line.ordered > 0);
    let counts = |line: &&Delivery| is_owed(line) && period.contains(&day(line));
    let mut lead_times: BTreeMap<&str, i64> = BTreeMap::new();
    for line in lines.iter().filter(counts) {
        let received = line.good + line.damaged;
        let is_finished =
            received >= line.ordered || matches!(line.state, PurchaseState::Closed | PurchaseState::Cancelled);
        if is_finished || line.first_promised < today {
            let is_on_time = is_finished && line.last_receipt.is_some_and(|day| day <= line.first_promised);
            result.due_lines += 1;
            result.on_time_lines += i64::from(is_on_time);
            result.in_full_lines += i64::from(received >= line.ordered.max(line.before_cut.unwrap_or(0)));
        }
        result.received_units += received;
        result.damaged_units += line.damaged;
        // The time before sending is our own.
        if let Some(days) = line.first_receipt.map(|day| day.days() - line.sent.days()).filter(|days| *days >= 0) {
            lead_times.entry(&line.purchase_order_id).and_modify(|least| *least = days.min(*least)).or_insert(days);
        }
    }
    let orders = i64::try_from(lead_times.len()).unwrap_or(i64::MAX);
    let mean = (lead_times.values().sum::<i64>() * 10 + orders / 2) / orders.max(1);
    let squares: i64 = lead_times.values().map(|days| (days * 10 - mean).pow(2)).sum();
    let spread = (squares / (orders - 1).max(1)).isqrt();
    SupplierPerformance { timed_orders: orders, lead_time_tenths: mean, lead_time_spread_tenths: spread, ..result }
}
