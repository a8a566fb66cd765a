//! Texts of moves, and of the ways to ship an order.

use kit::web::locale::Locale;

pub const SHIP_FROM: &str = "Ship from";
pub const SERVICE: &str = "Service";
pub const ARRIVES: &str = "Arrives";
pub const POSTAGE: &str = "Postage";
pub const HANDLING: &str = "Handling";
pub const COST: &str = "Cost";
pub const NOT_KNOWN: &str = "Not known";
pub const DASH: &str = "–";

pub const PART: &str = "Part of the order";
pub const WHOLE_ORDER: &str = "Whole order";
pub const WAITING_UNITS: &str = "Backordered units";
pub const NO_SITE_YET: &str = "No site has it yet.";
pub const SITES_WITH_GOODS: &str = "Sites that have the goods";
pub const NEAREST_FIRST: &str = "Nearest first. Your choice overrides the routing rules.";
pub const OTHER_SITE: &str = "Another site";
pub const SHOW: &str = "Show";
pub const EACH_SITE: &str = "each site";
pub const NOW: &str = "Now";
pub const BACK: &str = "Back to the order";
pub const NOTHING_OPEN: &str = "Nothing of this order can move: it has shipped, or is being moved already.";
pub const PICKUP: &str = "The customer picks this order up. To change the site, change its delivery.";
pub const NO_OTHER_SITE: &str = "No other site can ship these goods.";
pub const NO_TARGET: &str = "choose the site that is to ship the order";
pub const PARTNER: &str = "The customer could get the goods twice";
pub const DO_NOT_MOVE: &str = "Don't move";
pub const ASKS_FIRST: &str =
    "A site that has the work is asked to give it back first. A parcel that has left by then is not sent twice.";

kit::texts! {
    title(order: &str) = "Ship order {order} from…";
    ships_now_from(sites: &str) = "It now ships from {sites}.";
    part_at(site: &str) = "Part at {site}";
    km(distance: &str) = "{distance} km";
    parcels(number: usize) = "{number} parcels";
    leaves(day: &str) = "leaves {day}";
    ship_from(sites: &str) = "Ship from {sites}";
    not_from(sites: &str) = "Not from {sites}";
    arrives_on(day: &str) = "It arrives on {day}.";
    only_part(sites: &str) = "Moves only the part at {sites}.";
    ask_first(partner: &str) = "Ask {partner} first";
    may_have_packed(partner: &str) = "{partner} works in its own system, and may have packed the goods already. A cancellation could reach it too late, so have it confirm that nothing leaves.";
    partner_has_stopped(partner: &str) = "{partner} has confirmed: move";
    of_waiting(units: i64, waiting: i64) = "{units} of {waiting} backordered";
    ships_from(sites: &str) = "The units ship from {sites}";
    moved(sites: &str) = "Moved to {sites}";
    moving(sites: &str) = "Moving to {sites}";
    once_given_back(old: &str) = "It ships from there as soon as {old} has given the work back.";
}

/// A difference in cost: `£1.20 more`.
pub fn extra(locale: &Locale, minor: i64) -> String {
    let amount = locale.money(minor.abs(), locale.currency());
    match minor {
        0 => "the same cost".to_owned(),
        1.. => format!("{amount} more"),
        _ => format!("{amount} less"),
    }
}
