//! Texts of the customer's own order page.

use kit::web::texts::count;

pub const GONE: &str = "This link does not work any more";
pub const ASK: &str = "It was replaced, or its time is over. The last mail about your order has the link that works. The shop can send you a new one.";
pub const WAIT: &str = "Too many links did not work. Try again in a while.";
pub const PARCELS: &str = "Your parcels";
pub const MONEY: &str = "Payment";
pub const CHARGED: &str = "Goods and delivery";
pub const PAID: &str = "Paid";
pub const PAID_BACK: &str = "Paid back to you";
pub const MOVED: &str = "Used for another order";
pub const GOES_BACK: &str = "On its way back to you";
pub const OWED: &str = "Still to pay";
pub const TO_PROVIDER: &str = "You pay on the page of our payment provider";
pub const GO_TO_PROVIDER: &str = "Go there";
pub const RETURNS: &str = "Returns";
pub const START: &str = "Send something back";
pub const BACK: &str = "Back to your order";
pub const UNITS: &str = "How many?";
pub const WHY: &str = "Why?";
pub const ANNOUNCE: &str = "Start the return";
pub const NOTHING: &str = "Choose what you send back, and how many.";
pub const NO_RETURNS: &str = "Nothing of this order can be sent back here now.";
pub const NO_RETURNS_YET: &str = "You can start a return here once the goods have left us.";
pub const LATER: &str = "This can't be done at the moment. Try again in a few minutes.";
pub const NUMBER: &str = "Return number";
pub const NEXT: &str = "Next steps";
pub const PRINT: &str = "Print this page, or write the number on a piece of paper, and put it into the parcel.";
pub const BRING: &str = "Bring the goods to one of our stores, with this number.";
pub const MONEY_BACK: &str = "You get your money back the way you paid, once the goods are here and were looked at.";
pub const CAME_BACK: &str = "They came back";
pub const EXPECTED: &str = "We expect them";
pub const OUT_OF_STOCK: &str = "Out of stock: it follows";
pub const CANCELLED: &str = "Cancelled";
pub const TRACKING: &str = "Tracking number";
pub const CODE: &str = "Your code";

pub fn pay(amount: &str) -> String {
    format!("Pay {amount} by card")
}

pub fn title(order: &str) -> String {
    format!("Your order {order}")
}

/// State of a parcel.
pub fn parcel(state: &str, is_fetched: bool) -> &'static str {
    match (state, is_fetched) {
        ("left", _) => "On its way",
        ("delivered", _) => "Delivered",
        ("fetched", _) => "Fetched",
        ("ready", _) => "Ready for you",
        (_, true) => "Being made ready for you",
        _ => "Being packed",
    }
}

pub fn arrives(day: &str) -> String {
    format!("Should arrive {day}")
}

pub fn ready_on(day: &str) -> String {
    format!("Ready {day}")
}

pub fn expected(day: &str) -> String {
    format!("Expected {day}")
}

pub fn at(site: &str) -> String {
    format!("At {site}")
}

pub fn up_to(units: i64) -> String {
    format!("up to {units}")
}

pub fn items(units: i64) -> String {
    count(units, "item", "items")
}

/// A return reason, with the fee deducted from the price.
pub fn reason(text: &str, fee_ppm: u32) -> String {
    if fee_ppm == 0 { text.to_owned() } else { format!("{text} ({} % of the price is kept)", fee_ppm / 10_000) }
}

pub fn send_to(address: &str) -> String {
    format!("Send the parcel to {address}.")
}

pub fn until(day: &str) -> String {
    format!("It should be here by {day}.")
}
