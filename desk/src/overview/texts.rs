//! The words of the overview.

use kit::web::locale::percent;
use stockmesh_office_proto::v1::OrderDelayReason;

pub const OVERVIEW: &str = "Overview";
pub const NOW: &str = "Orders and stock as they stand now.";
pub const NOT_AVAILABLE: &str = "This can't be shown just now.";
pub const TRY_AGAIN: &str = "Try again";
pub const INCOMPLETE: &str = "Incomplete";
pub const VIEW_ALL: &str = "View all";
pub const VIEW_REPORT: &str = "View report";

pub const SALES: &str = "Sales";
pub const MARGIN: &str = "Margin by channel";
pub const NO_CHANNEL: &str = "Stock losses and other entries";
pub const BEST_SELLERS: &str = "Best sellers";
pub const BY_NET_SALES: &str = "by net sales";
pub const SOLD_TODAY: &str = "Sold today";
pub const SOLD_YESTERDAY: &str = "Sold yesterday";
pub const NO_SALES: &str = "Nothing was sold in these days.";
pub const OTHER_CHANNELS: &str = "Other channels";
pub const WITH_HISTORY: &str = "Includes imported history";

pub const LATE_ORDERS: &str = "Late orders";
pub const NONE_LATE: &str = "No order is late.";
pub const UNDATED: &str = "Some orders have no promised day, so nobody can tell if they are late. Give each site its dispatch days under Sites.";
pub const LATE_BASIS: &str = "Past the promised date";
pub const TO_SHIP: &str = "Orders to ship";
pub const NONE_TO_SHIP: &str = "No order waits to be shipped.";
pub const TO_SHIP_BASIS: &str = "The earliest due first";
pub const LOW_STOCK: &str = "Low stock";
pub const NONE_LOW: &str = "Nothing is low or out of stock.";
pub const OUT_OF_STOCK: &str = "Out of stock";
pub const INCOMING: &str = "Incoming goods";
pub const NONE_INCOMING: &str = "Nothing is on order or in transfer.";
pub const NO_DATE: &str = "No date";
pub const APPROVALS: &str = "Awaiting your approval";
pub const APPROVALS_MISSING: &str = "Some approvals can't be shown just now.";

pub const OWED: &str = "Cash owed and owing";
pub const OF_ALL_SITES: &str = "of all sites";
pub const RECEIVABLES: &str = "Receivables: owed to you";
pub const PAYABLES: &str = "Payables: you owe";
pub const BY_CUSTOMER: &str = "Owed by customer";
pub const BY_SUPPLIER: &str = "Owing by supplier";
pub const DUE_SOON: &str = "Due within 7 days";
pub const DUE_LATER: &str = "Due later";
pub const STOCK_VALUE: &str = "Stock value";
pub const ON_HAND: &str = "On hand, at cost";
pub const NO_STOCK: &str = "The books have no stock on hand.";

pub fn headline(now: i64, before: i64) -> String {
    match now - before {
        0 => "Sales are level with last year".to_owned(),
        change => format!(
            "Sales are {} {} on last year",
            if change > 0 { "up" } else { "down" },
            percent(change.abs(), before)
        ),
    }
}

fn counted(count: i64, thing: &str) -> String {
    format!("{count} {thing}{}", if count == 1 { "" } else { "s" })
}

pub fn today_so_far(net: &str, orders: Option<i64>) -> String {
    let orders = orders.map(|orders| format!(" from {}", counted(orders, "order"))).unwrap_or_default();
    format!("Today so far: {net} net sales{orders}")
}

pub fn gross_profit(amount: &str) -> String {
    format!("{amount} gross profit")
}

pub fn without_cost(net: &str) -> String {
    format!("{net} net sales, cost not known")
}

pub fn margin_on(margin: &str, costed: &str, lacks_costs: bool) -> String {
    format!("{margin} on {costed} net sales{}", if lacks_costs { " whose cost is known" } else { "" })
}

pub fn sold(item: &str, units: &str) -> String {
    format!("{item} · {units} sold")
}

pub fn in_total(amounts: &[String]) -> String {
    format!("{} in total", amounts.join(" and "))
}

pub fn order(order_id: &str, total: &str) -> String {
    format!("Order {order_id} · {total}")
}

pub fn delay(reason: OrderDelayReason) -> &'static str {
    match reason {
        OrderDelayReason::Unspecified | OrderDelayReason::NotShipped => "Not shipped",
        OrderDelayReason::OnHold => "On hold",
        OrderDelayReason::OutOfStock => OUT_OF_STOCK,
        OrderDelayReason::Moved => "Moved from another site",
        OrderDelayReason::NotReady => "Not ready for pickup",
    }
}

pub fn units(count: i64) -> String {
    counted(count, "unit")
}

pub fn days_late(days: i64) -> String {
    format!("{} late", counted(days, "day"))
}

pub fn review(count: i64, is_late: bool) -> String {
    if is_late {
        format!("Review {}", counted(count, "late order"))
    } else {
        format!("View {}", counted(count, "order"))
    }
}

pub fn view_all(count: &str) -> String {
    if count == "1" { VIEW_ALL.to_owned() } else { format!("View all {count}") }
}

pub fn on_order(item: &str, incoming: i64) -> String {
    if incoming > 0 { format!("{item} · {incoming} incoming") } else { format!("{item} · none incoming") }
}

pub fn left(available: &str) -> String {
    format!("{available} left")
}

pub fn arriving(count: i64, origin: &str, site: &str) -> String {
    format!("{} from {origin} to {site}", units(count))
}

pub fn requested_by(name: &str) -> String {
    format!("Requested by {name}")
}

pub fn overdue(count: u64, document: &str) -> String {
    if count == 0 {
        "Overdue".to_owned()
    } else {
        format!("Overdue, {}", counted(count.try_into().unwrap_or(i64::MAX), document))
    }
}

pub fn was_due(day: &str) -> String {
    format!("Was due {day}")
}
