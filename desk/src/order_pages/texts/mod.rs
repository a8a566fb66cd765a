//! Texts of the order's page: its money, and the available actions.

pub mod amendments;

use std::collections::BTreeMap;

use kit::web::texts::{count, names};
use stockmesh_desk_core::effects::Cancelling;
use stockmesh_proto::common::v1::{ChargeKind, HoldReason};
use stockmesh_types::Terms;

use crate::orders::texts::units;

pub const ORDERS: &str = "Orders";
pub const LATEST: &str = "Latest orders";
pub const EARLIER: &str = "Earlier orders";
pub const HOW_TO_FIND: &str = "Names are found by whole words, phone numbers by their last eight digits, orders and tracking numbers as they are.";
/// Headings of the list.
pub const LIST: [&str; 4] = ["Order", "Customer", "Placed", "Where it stands"];

pub fn found(number: usize, wanted: &str) -> String {
    match (number, wanted) {
        (0, "") => "No orders yet".to_owned(),
        (0, wanted) => format!("Nothing found for {wanted}"),
        (_, "") => LATEST.to_owned(),
        (number, wanted) => format!("{number} orders for {wanted}"),
    }
}

pub fn state(state: &str) -> &'static str {
    match state {
        "left" => "All left",
        "delivered" => "Delivered",
        "partly_left" => "Some left",
        "waiting" => WAITS,
        "held" => "On hold",
        "cancelled" => "Cancelled",
        _ => "To be shipped",
    }
}

pub const PLACED: &str = "Ordered";

/// Headings of the table of parcels.
pub const PARCELS: [&str; 4] = ["Where it is", "Contents", "From", "Tracking"];
/// Headings of the table of returns.
pub const RETURNS: [&str; 4] = ["When", "Goods", "Where", "Next step"];
pub const NO_TRACKING: &str = "No tracking number yet";
pub const WAITS: &str = "Waits for stock";
pub const NOT_INSPECTED: &str = "Not looked at yet";
pub const FETCHED: &str = "Fetched";
pub const LEFT: &str = "Left";
pub const READY: &str = "Ready for the customer";

/// A parcel's delivery state, according to its carrier. The page appends since when.
pub fn delivery(word: &str) -> &'static str {
    match word {
        "on_the_way" => "With the carrier",
        "out_for_delivery" => "Out for delivery",
        "attempted" => "Nobody took it",
        "to_collect" => "At the carrier, to be collected",
        "delivered" => "Delivered",
        "returning" => "Comes back",
        "lost" => "Lost by the carrier",
        _ => LEFT,
    }
}

pub const LATE: &str = "late";
pub const MADE_READY: &str = "Being made ready";

pub fn parcels(number: usize, more: bool) -> String {
    let parcels = count(i64::try_from(number).unwrap_or(i64::MAX), "parcel", "parcels");
    if more { parcels + ", and some to come" } else { parcels }
}

pub fn returns(number: usize) -> String {
    count(i64::try_from(number).unwrap_or(i64::MAX), "return", "returns")
}

pub fn short_at(node: &str) -> String {
    format!("Not in stock at {node}")
}

pub fn expected(day: &str) -> String {
    format!("Expected at a site on {day}")
}

/// When a parcel should be there; `first` is the day that was promised before, or empty.
pub fn arrives(day: &str, first: &str) -> String {
    let before = if first.is_empty() { String::new() } else { format!(", first promised for {first}") };
    format!("Should arrive {day}{before}")
}

pub fn ready_on(day: &str) -> String {
    format!("Ready {day}")
}

pub fn leaves(day: &str) -> String {
    format!("Leaves {day}")
}

pub const ANNOUNCED: &str = "To come back";

pub fn expected_by(day: &str) -> String {
    format!("by {day}")
}

pub const WANTS: &str = "Possible requests";
pub const NO_WANTS: &str = "Nothing is left to do for you here.";
pub const HAPPENED: &str = "History";
pub const SAY: &str = "Say to the customer";
pub const AWAITS_PAYMENT: &str = "We have your order, and are waiting for your payment. It leaves once it is paid.";
pub const COORDINATOR: &str = "The coordinator";
pub const NO_AMOUNTS: &str = "Amounts are not known now: the coordinator does not answer.";
pub const SEND_AGAIN: &str = "Send it again: it takes effect once.";
pub const NOTE: &str = "Note, without names";
pub const REASON: &str = "Reason";
pub const AMOUNT: &str = "Amount";
/// Headings of the table of money.
pub const MONEY: [&str; 4] = ["When", "Purpose", "How", "Amount"];

/// Reasons for which people put orders on hold.
pub const HOLDS: [(HoldReason, &str); 4] = [
    (HoldReason::Review, "Somebody looks at it"),
    (HoldReason::Address, "Address in doubt"),
    (HoldReason::Payment, "Payment in doubt"),
    (HoldReason::Fraud, "Fraud suspected"),
];

pub fn hold(reason: HoldReason) -> &'static str {
    match reason {
        HoldReason::Credit => "Credit in doubt",
        HoldReason::Price => "Other prices than the list",
        other => HOLDS.iter().find(|(known, _)| *known == other).map_or("On hold", |(_, text)| text),
    }
}

pub fn charge(kind: ChargeKind) -> &'static str {
    match kind {
        ChargeKind::Delivery => "Delivery",
        ChargeKind::GiftWrap => "Gift wrap",
        ChargeKind::Service | ChargeKind::Unspecified => "Service",
    }
}

/// Headline of the money section: how much of the amount due is paid, or how much is owed.
pub fn money(open_minor: i64, due: &str, paid: &str, open: &str) -> String {
    match open_minor {
        0 => format!("{due}, all settled"),
        1.. => format!("{paid} of {due} paid"),
        _ => format!("{open} is owed to the customer"),
    }
}

pub fn terms(terms: Terms) -> &'static str {
    match terms {
        Terms::Prepaid => "Paid when ordered",
        Terms::OnShipment => "Paid when goods leave",
        Terms::OnAccount => "By invoice",
    }
}

pub fn payment(kind: &str) -> &str {
    match kind {
        "card" => "Card",
        "gift-card" => "Gift card",
        "account" => "By invoice",
        "cash" => "Cash",
        "terminal" => "Card, at a till",
        "waived" => "Waived",
        other => other,
    }
}

pub fn payment_state(state: &str) -> &str {
    match state {
        "waiting" => "Waits for an answer",
        "authorised" => "Reserved, not paid yet",
        "captured" => "Paid",
        "voided" => "Released",
        "refunded" => "Paid back",
        "refused" => "Refused",
        other => other,
    }
}

pub const ORDERED: &str = "Goods and charges, as ordered";
pub const WILL_NOT_COME: &str = "Cancelled: not supplied";
pub const OF_CANCELLED: &str = "For what was cancelled";
pub const GRANTED: &str = "Refund granted";
pub const KEEPS: &str = "goods kept";

/// `amount`: the part of the refund that was used, where it is known.
pub fn pays_other(amount: Option<&str>, order: &str) -> String {
    amount.map_or_else(|| format!("Used for order {order}"), |amount| format!("{amount} used for order {order}"))
}

pub fn goods_of(order: &str) -> String {
    format!("Goods of order {order}")
}

/// Money on its way back to the customer.
pub mod back {
    pub const TITLE: &str = "Money back";
    pub const COLUMNS: [&str; 4] = ["When", "To", "State", "Amount"];
    pub const PAID: &str = "Paid back";
    pub const ON_ITS_WAY: &str = "On its way";
    pub const WAITS: &str = "Not paid yet";
    pub const REFUSED: &str = "Refused";
    pub const DISPUTED: &str = "Waits for a dispute";
    pub const BY_DISPUTE: &str = "Settled by a lost dispute";
    pub const OUTSIDE: &str = "The way the customer paid";

    pub fn outside(amount: &str) -> String {
        format!("Pay {amount} back first, the way the customer paid. No payment of this order is recorded here.")
    }

    pub fn payment(kind: &str, site: &str, order: &str) -> String {
        let at = if site.is_empty() { String::new() } else { format!(" ({site})") };
        format!("{}{at}, order {order}", super::payment(kind))
    }

    pub fn order(order: &str) -> String {
        format!("The payment of order {order}")
    }

    pub fn granted_for(order: &str) -> String {
        format!("for order {order}")
    }

    pub fn waits(amount: &str) -> String {
        format!("{amount} has not reached the customer")
    }

    pub fn will_wait(order: &str) -> String {
        format!("The goods of order {order} have not come back. The part that they paid waits for them.")
    }

    pub fn not_back(order: &str) -> String {
        format!("The goods of order {order} have not come back.")
    }

    pub fn pay_now(amount: &str) -> String {
        format!("Pay {amount} back all the same")
    }

    pub fn in_shop(amount: &str, order: &str) -> String {
        format!("Pay {amount} back first, in the shop that took order {order}.")
    }

    pub fn refused(why: &str) -> String {
        format!("The provider refused it: {why}.")
    }

    pub fn by_hand(amount: &str, place: &str) -> String {
        format!("Give the customer {amount} first. They paid by: {place}.")
    }

    pub fn was_paid(amount: &str) -> String {
        format!("{amount} was paid back")
    }
}

pub fn approved_by(who: &str) -> String {
    format!("approved by {who}")
}

pub fn ends(goods: &str) -> String {
    format!("They no longer get {goods}.")
}

/// Effects of a cancellation on stock.
pub fn cancel_stock(effect: &Cancelling) -> Vec<String> {
    let Cancelling { waiting, freed, asked, .. } = effect;
    let by_site =
        |sites: &BTreeMap<String, i64>| (sites.values().sum::<i64>(), names(sites.keys().map(String::as_str)));
    let mut said = Vec::new();
    if *waiting > 0 {
        said.push(format!("{} that wait for stock end at once.", units(*waiting)));
    }
    if !freed.is_empty() {
        let (number, sites) = by_site(freed);
        said.push(format!("{} can be sold again from {sites} at once.", units(number)));
    }
    if !asked.is_empty() {
        let (number, sites) = by_site(asked);
        said.push(format!("Asked to stop: {} at {sites}. What has left stays with the customer.", units(number)));
    }
    said
}

pub fn cancel_money(terms: Terms, amount: &str) -> String {
    match terms {
        Terms::Prepaid => format!("{amount} is owed to the customer then. Refund it in the next step."),
        Terms::OnShipment => format!("{amount} will not be charged."),
        Terms::OnAccount => format!("{amount} will not be invoiced."),
    }
}

pub fn cancel(effect: &Cancelling) -> String {
    if effect.is_whole { "Cancel the order".to_owned() } else { format!("Cancel {}", units(effect.units())) }
}

pub const CANCEL: &str = "Cancel something";
pub const NOTHING_TO_CANCEL: &str = "Nothing of this is left to cancel.";

pub fn refund(amount: &str) -> String {
    format!("Refund {amount}")
}

pub fn gets(customer: &str, amount: &str) -> String {
    let customer = if customer.is_empty() { "The customer" } else { customer };
    format!("{customer} gets {amount}, the way it was paid.")
}

pub const GETS_NOTHING: &str = "No money goes back.";
pub const LIMIT: &str = "Above your limit a second person decides.";
pub const STOCK_STAYS: &str = "Stock stays as it is.";
pub const FOR_CANCELLED: &str = "Refund what was cancelled";

pub fn for_returned(goods: &str) -> String {
    format!("Refund {goods}, which came back")
}

pub fn keeps(goods: &str) -> String {
    format!("They keep {goods}. Should it come back later, that much less is refunded.")
}

pub const PAID_TOO_MUCH: &str = "They paid too much";
pub const PAY_BACK: &str = "Pay it back";
pub const BEYOND_PRICE: &str = "Money paid beyond the price goes back, the way it was paid.";
pub const ALLOW: &str = "Give money back, goods stay there";

pub fn owes(amount: &str) -> String {
    format!("They still owe {amount}")
}

pub const AT_TILL: &str = "They paid at a till";
pub const SITE: &str = "Site";
pub const WAY: &str = "How";
/// Ways to pay at a till.
pub const WAYS: [(&str, &str); 2] = [("cash", "Cash"), ("terminal", "Card")];
pub const BOOK_IT: &str = "Book it";
pub const GOES_ON: &str = "The order goes on once nothing is owed.";

pub fn took(amount: &str, site: &str) -> String {
    format!("{amount} count as paid, and are in the till of {site}.")
}

pub const WAIVE: &str = "They need not pay it";
pub const WHY: &str = "Why";
pub const SECOND_DECIDES: &str = "A second person decides.";

pub fn need_not_pay(amount: &str) -> String {
    format!("The customer need not pay {amount}. It lowers the price of the goods.")
}

pub fn waive(amount: &str) -> String {
    format!("Waive {amount}")
}

pub const NOT_WAIVED: &str = "Nothing is waived";

pub fn reject_waiver(amount: &str) -> String {
    format!("Reject waiver of {amount}")
}

pub fn overpays(amount: &str) -> String {
    format!("This is {amount} more than the customer owes, and has to be paid back.")
}

pub fn wants_waived(amount: &str, who: &str) -> String {
    format!("{who} asks to waive {amount}")
}

pub fn hold_effects(at_sites: i64) -> Vec<String> {
    let mut said = vec!["Its units stay promised. No site gets further work of it until the hold ends.".to_owned()];
    if at_sites > 0 {
        said.push(format!("{} are at sites already, and go on.", units(at_sites)));
    }
    said.push("Money stays as it is.".to_owned());
    said
}

pub const HOLD: &str = "Hold it back";

pub fn release(reason: HoldReason) -> String {
    format!("Let it go: {}", hold(reason).to_lowercase())
}

pub const RELEASE: &str = "Let it go";

pub fn release_effects(last: bool, sites: &str) -> Vec<String> {
    let stock = match (last, sites.is_empty()) {
        (false, _) => "It stays on hold for another reason.".to_owned(),
        (true, true) => "It goes on as soon as there is stock.".to_owned(),
        (true, false) => format!("{sites} gets the work at once."),
    };
    vec![stock, "Money stays as it is.".to_owned()]
}

pub fn waits(amount: &str) -> String {
    format!("A refund of {amount} waits for a second person")
}

pub fn asked_by(who: &str) -> String {
    format!("{who} asked for it.")
}

pub fn approve(amount: &str) -> String {
    format!("Approve {amount}")
}

pub fn reject(amount: &str) -> String {
    format!("Don't refund {amount}")
}

pub const NOT_YOURS: &str = "your role does not do this";

/// Confirmations, in the past tense.
pub mod done {
    pub fn cancelled(at_once: i64, asked: i64) -> (String, String) {
        let done = format!("{} cancelled", super::units(at_once));
        match (at_once, asked) {
            (0, asked) => (format!("Sites are asked to stop {}", super::units(asked)), String::new()),
            (_, 0) => (done, String::new()),
            (_, asked) => (done, format!("Sites are asked to stop {} more.", super::units(asked))),
        }
    }

    pub fn granted(amount: &str) -> String {
        format!("Refund of {amount} granted.")
    }

    pub const GOES_BACK: &str = "“Money back” shows when it is paid.";
    pub const CONFIRMED: &str = "Confirmed";
    pub const WAITS: &str = "It waits for a second person";
    pub const WAIVED: &str = "Waived";

    pub fn booked(amount: &str) -> String {
        format!("{amount} booked")
    }

    pub const HELD: &str = "On hold";
    pub const RELEASED: &str = "No longer on hold for this";
    pub const REJECTED: &str = "Not refunded";
}
