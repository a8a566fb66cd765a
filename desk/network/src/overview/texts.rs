//! Texts of the page Network, of its orders, and of the move of a site's orders.

use kit::web::locale::Locale;
use kit::web::texts::count;
use stockmesh_proto::coordinator::v1::{NodeClosure, NodeWorkload};

use super::risk::{Cause, Risk};

pub const NETWORK: &str = "Network";
pub const NEED_ATTENTION: &str = "at risk";
pub const RULES: &str = "Routing rules";
pub const FIGURES: &str = "Figures";
pub const PERIOD: &str = "Period";
pub const NO_PERIOD: &str = "the period is today, 7d or 30d";
pub const ON_TIME: &str = "Shipped on time";
pub const SPLIT: &str = "Split orders";
pub const COST_AN_ORDER: &str = "Cost an order";
pub const MEAN_DISTANCE: &str = "Mean distance";
pub const POINTS: &str = " pts";
pub const NO_COSTS: &str = "no rates or handling costs were set";
pub const POSTAGE_AND_HANDLING: &str = "postage and handling";
pub const TO_CUSTOMER: &str = "from site to customer";

pub const MAP: &str = "Map";
pub const LATEST_PARCELS: &str = "The latest parcels";
pub const MAP_LABEL: &str = "Map of the sites and their latest parcels. The table of sites has the same states.";
pub const NO_PLACES: &str = "Sites appear here once they have an address.";
pub const SITES: &str = "Sites";
pub const SITE: &str = "Site";
pub const FILTER: &str = "Filter by name, type or status";
pub const NO_SITES: &str = "No site is known yet";
pub const TO_SHIP: &str = "To ship";
pub const CAPACITY: &str = "Today's capacity";
pub const NO_LIMIT: &str = "no limit";
pub const CUT_OFF: &str = "Cut-off";
pub const COST_A_PARCEL: &str = "Cost a parcel";
pub const STATUS: &str = "Status";
pub const ONLINE: &str = "Online";
pub const ADD_SITES: &str = "Set up sites";
pub const FIRST_STEP: &str =
    "Your warehouses and stores appear here with their work, cut-offs and costs. No site is set up yet.";
pub const NO_COLLECTIONS: &str =
    "No carrier is set to collect at any site, so orders have no shipping day, and no cut-off can be watched.";
pub const COORDINATOR_DOWN: &str =
    "Capacities, cut-offs and warnings can't be shown at the moment: the order service does not answer.";
pub const REVIEW: &str = "Review the move";
pub const WHO_MOVES: &str = "Customer service or a store manager can move the orders.";

pub const DELIVERIES: &str = "Orders and their parcels";
pub const DELIVERIES_LINE: &str = "Pickups and orders that no site has yet are left out.";
pub const NO_ORDERS: &str = "No order was placed in this period";
pub const ORDER: &str = "Order";
pub const PLACED: &str = "Placed";
pub const SHIPPED: &str = "Shipped";
pub const ON_TIME_COLUMN: &str = "On time";
pub const LATE: &str = "Late";
pub const KILOMETRES: &str = "Distance, km";

pub const LATE_OR_AT_RISK: &str = "Orders that are late or at risk";
pub const AT_RISK: &str = "At risk";
pub const BEST_SITE: &str = "The best other site";
pub const LEAVES: &str = "Leaves";
pub const STAYS: &str = "Can't move";
pub const NO_HELP: &str = "Not in time, or that site has trouble too";
pub const FULL: &str = "With the orders above, that site is full";
pub const MOVING: &str = "Moving there already";
pub const MOVE_TICKED: &str = "Move the ticked orders";
pub const TICK_ORDERS: &str = "tick the orders to move";
pub const NO_WORKLOADS: &str = "the sites' work is not known at the moment";
pub const RESULT: &str = "Result";
pub const NOT_MOVED: &str = "Not moved";
pub const NO_ANSWER: &str = "No answer";
pub const SEE_ORDER: &str = "The order's page shows whether it has moved.";
pub const BACK: &str = "Back to the network";

kit::texts! {
    of(part: &str, whole: &str) = "{part} of {whole}";
    of_orders(part: &str, whole: &str, number: i64) = "{part} of {whole} {}", if number == 1 { "order" } else { "orders" };
    known_for(orders: &str) = "known for {orders}";
    versus(before: &str) = "vs {before}";
    as_before(before: &str) = "same as {before}";
    instead_of(day: &str) = "instead of {day}";
    due(parcels: &str) = "{parcels} due";
    at_risk(orders: &str) = "{orders} at risk";
    late(orders: &str) = "{orders} late";
    offline_since(time: &str) = "Offline since {time}";
    out_of_date(time: &str) = "This page shows the network as of {time}: it can't be renewed at the moment.";
    more_at_risk(sites: usize) = "The list of sites begins with these and {sites} more whose orders are at risk.";
    without_place(sites: usize) = "Not on the map for lack of an address: {sites}";
    move_from(site: &str) = "Move orders from {site}";
    nothing_to_move(site: &str) = "{site} has no order that is late or at risk and could ship from elsewhere.";
    only_first(orders: usize) = "These are the first {orders}: the others follow once these have moved.";
    offline_move(site: &str) = "{site} is offline, and may be shipping all the same. Orders that it has already move only when it is back, or when two people accept on Today that they may ship twice.";
    moving(orders: usize, site: &str) = "{orders} will move once {site} has given the work back.";
    needs_link(site: &str) = "{site} must give the work back first.";
    moved(moved: usize, all: usize) = "{moved} of {all} moved.";
}

/// The line below the title.
pub fn line(time: &str, (shown, parcels): (&str, i64), sites: usize, in_trouble: usize) -> String {
    let parcels = if parcels == 1 { "1 parcel is".to_owned() } else { format!("{shown} parcels are") };
    let sites = count(i64::try_from(sites).unwrap_or(i64::MAX), "site", "sites");
    let trouble = match in_trouble {
        0 => String::new(),
        1 => ", and one site needs you".to_owned(),
        several => format!(", and {several} sites need you"),
    };
    format!("Today at {time}. Across {sites}, {parcels} to ship{trouble}.")
}

pub fn closure(locale: &Locale, closure: &NodeClosure, now_ms: i64) -> String {
    let (word, until_ms) = (if closure.pause { "Paused" } else { "Closed" }, closure.until_time_ms);
    match until_ms {
        0 => "Closed for good".to_owned(),
        _ if locale.date(until_ms) == locale.date(now_ms) => format!("{word} until {}", locale.clock(until_ms)),
        _ => format!("{word}, back {}", locale.day(&locale.date(until_ms))),
    }
}

pub fn cut_off(locale: &Locale, time_ms: i64, now_ms: i64) -> String {
    let is_tonight = locale.clock_24(time_ms) == "00:00" && locale.date(time_ms - 1) == locale.date(now_ms);
    if is_tonight { "midnight".to_owned() } else { locale.until_text(time_ms, now_ms) }
}

/// A risk's headline and its reason.
pub fn warning(locale: &Locale, site: &str, load: &NodeWorkload, risk: Risk, now_ms: i64) -> (String, String) {
    let (orders, cut_off) = (count(risk.orders, "order", "orders"), cut_off(locale, load.next_cut_off_time_ms, now_ms));
    let misses = |verb: &str| format!("{site} {verb} miss its {cut_off} collection for {orders}.");
    match risk.cause {
        Cause::Closed => (format!("{site} takes no orders, but still has {} to ship.", risk.orders), String::new()),
        Cause::Closing => (format!("{site} will be closed when {orders} should leave."), String::new()),
        Cause::Offline if load.next_cut_off_time_ms == 0 => {
            (format!("{site} is offline with {orders} to ship."), String::new())
        }
        Cause::Offline => (misses("may"), "It is offline.".to_owned()),
        Cause::Slow { per_hour, is_stated: true } => (misses("will"), format!("It packs {per_hour} an hour.")),
        Cause::Slow { per_hour, is_stated: false } => {
            (misses("may"), format!("It shipped {per_hour} in its busiest hour."))
        }
        Cause::Idle => (misses("may"), "It has shipped nothing in the last hour.".to_owned()),
    }
}

/// Says that `sites` can take `helped` of the orders that were `tried`, which are the first of `total`. `extra` is their difference in cost.
pub fn proposal(
    sites: &str,
    (helped, tried, total): (usize, usize, usize),
    is_dated: bool,
    extra: Option<String>,
) -> String {
    let when = if is_dated { "in time" } else { "without further delay" };
    let them = match total {
        _ if tried < total => format!("the first {tried}"),
        1 => "it".to_owned(),
        _ => "them".to_owned(),
    };
    let share = if helped == total { them.clone() } else { format!("{helped} of {them}") };
    match (helped, extra) {
        (0, _) => format!("The rules offer no other site that ships {them} {when}."),
        (_, None) => format!("{sites} can ship {share} {when}."),
        (1, Some(extra)) => format!("{sites} can ship {share} {when}, for {extra}."),
        (_, Some(extra)) => format!("{sites} can ship {share} {when}, for {extra} in all."),
    }
}
