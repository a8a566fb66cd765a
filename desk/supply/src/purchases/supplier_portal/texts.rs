//! Texts of the supplier's page, and of the buyer's decision.

use kit::texts;
use kit::web::locale::Locale;
use stockmesh_desk_core::purchase_documents::DocumentLine;
use stockmesh_desk_core::supplier_changes::{Impact, LineChange, drops_all};
use stockmesh_office_proto::v1::Purchase;

use crate::purchases::documents::texts::{CANCELLED, day, named};

pub const GONE: &str = "This link does not work";
pub const ASK_FOR_LINK: &str = "It has ended, has been replaced, or is incomplete. Ask your customer for a new one.";
pub const UNAVAILABLE: &str = "Not available now";
pub const TRY_LATER: &str = "Please try again in a few minutes, or contact the buyer.";
pub const ITEMS: &str = "Items";
pub const DETAILS: &str = "Details";
pub const SUPPLIER: &str = "Supplier";
pub const QUESTIONS: &str = "Questions";
pub const RESPONSES: &str = "Your answers and shipments";
pub const CONFIRM: &str = "Confirm as ordered";
pub const CONFIRMED: &str = "Order accepted without changes";
pub const IS_CONFIRMED: &str = "This order is confirmed. Thank you.";
pub const WAITS: &str = "The buyer has your request. Until they accept it, the order below stands.";
pub const REPLACED: &str = "A later answer replaces this request.";
pub const CHANGE: &str = "Change dates or quantities";
pub const WHOLE_ORDER: &str = "Whole order";
pub const UNITS_IN_ALL: &str = "Total units";
pub const DELIVERY_DATE: &str = "Delivery date";
pub const ANSWER_EFFECT: &str =
    "The buyer accepts or declines changes. Without a change or message, this confirms the order.";
pub const SEND_ANSWER: &str = "Send to the buyer";
pub const ANNOUNCE: &str = "Announce a shipment";
pub const SHIPMENT: &str = "Shipment";
pub const UNITS_SHIPPED: &str = "Units in this shipment";
pub const SEND_NOTICE: &str = "Announce shipment";
pub const INVOICES: &str = "Invoices";
pub const INVOICE: &str = "Invoice file";
pub const INVOICE_HINT: &str = "A PDF of up to 10 MiB.";
pub const UPLOAD: &str = "Upload invoice";
pub const RECEIVED: &str = "Received";

pub const ENDED: &str = "this order is cancelled";
pub const TOO_LARGE: &str = "the file is larger than 10 MiB, or the upload broke off";
pub const NO_FILE: &str = "choose a PDF file on this page";
pub const DATE_OUT_OF_RANGE: &str = "enter a date from today to two years ahead";
pub const PLAIN_REFERENCE: &str = "write your order number with the letters A to Z, digits and punctuation";
pub const NOTHING_SHIPPED: &str = "enter the units of at least one item";
pub const NOTICE_REFUSED: &str = "this order takes no further shipment: please contact the buyer";
pub const DECIDED: &str = "this request has already been decided, or the supplier has replaced it";

pub const REQUEST_TITLE: &str = "The supplier asks for changes";
pub const MESSAGE_TITLE: &str = "The supplier confirms with a message";
pub const CUSTOMER_ORDER: &str = "Customer order";
pub const EFFECT: &str = "Effect";
pub const NOBODY_AFFECTED: &str = "No customer order is delayed by this.";
pub const ACCEPT: &str = "Accept changes";
pub const CANCEL_ORDER: &str = "Cancel the order";
pub const NOTHING_COMES: &str = "The supplier can deliver nothing";
pub const DECLINE: &str = "Decline";
pub const BUYER_DECIDES: &str = "A buyer decides.";
pub const AMENDMENT_REASON: &str = "Requested through the supplier's link, which buyers can open too";
pub const TOLD_BY_MAIL: &str = "The supplier gets an e-mail.";
pub const TOLD_ON_PAGE: &str = "The supplier's page shows it. No e-mail is sent.";

pub struct Decision {
    pub for_buyer: &'static str,
    pub for_supplier: &'static str,
}

// A supplier's message may name another price, and a buyer alone can't agree to that.
pub const ACCEPTED: Decision = Decision {
    for_buyer: "Supplier's changes accepted",
    for_supplier: "We accept your dates and quantities, at the prices of our order.",
};
pub const DECLINED: Decision = Decision {
    for_buyer: "Supplier's changes declined",
    for_supplier: "We can't accept your changes. Our order stands.",
};
pub const CALLED_OFF: Decision = Decision { for_buyer: "Order cancelled", for_supplier: "We cancel our order." };
pub const FORWARDED: Decision = Decision {
    for_buyer: "Supplier's dates accepted; the quantities wait for approval",
    for_supplier: "We accept your dates. The quantities stay as ordered unless you get a revised order.",
};

texts! {
    back(number: &str) = "Back to {number}";
    too_many(most: usize) = "this order has {most} answers and shipments already: please contact the buyer";
    only_left(most: i64, name: &str) = "only {most} of {name} are not yet delivered or announced: correct the earlier shipment first";
    units(count: i64) = "{count} {}", if count == 1 { "unit" } else { "units" };
    ordered(line: &DocumentLine) = "Ordered: {} for {}{}", units(line.quantity), day(&line.date), received(line);
    shipped(number: &str, count: i64, arrival: &str, carrier: &str) = "Shipment {number} announced: {}, arriving {}{}", units(count), day(arrival), named(" by", carrier);
    affects(count: usize) = "This affects {count} customer {}", if count == 1 { "order" } else { "orders" };
    effect_unknown(why: &str) = "The effect on customer orders is not available: {why}. Reload to try again.";
    more_wait(count: i64) = "Customer orders that are not listed wait for {}.", units(count);
}

fn received(line: &DocumentLine) -> String {
    if line.received > 0 { format!(", {} received", line.received) } else { String::new() }
}

pub fn line_terms(line: &DocumentLine, price: &str, locale: &Locale) -> String {
    match line.quantity {
        0 => CANCELLED.to_owned(),
        quantity => format!("{} × {price}, due {}{}", locale.number(quantity), day(&line.date), received(line)),
    }
}

/// A request in one sentence. Quantities come first, because a cut harms most, and all dates are one part.
pub fn request(order: &Purchase, changes: &[LineChange]) -> String {
    const NAMED: usize = 3;
    if drops_all(order, changes) {
        return NOTHING_COMES.to_owned();
    }
    let quantity = |change: &LineChange| {
        let line = change.line_in(order)?;
        Some(match change.quantity? {
            0 => format!("no {}", line.item),
            quantity => format!("{quantity} {} instead of {}", line.item, line.quantity),
        })
    };
    let mut parts: Vec<String> = changes.iter().filter_map(quantity).collect();
    let more = parts.split_off(parts.len().min(NAMED)).len();
    parts.extend((more > 0).then(|| format!("other quantities of {more} more")));
    let dates: Vec<&String> = changes.iter().filter_map(|change| change.date.as_ref()).collect();
    parts.extend(dates.iter().max().map(|last| {
        let lines = kit::web::texts::count(dates.len() as i64, "line", "lines");
        format!("delivery of {lines} {} {}", if dates.iter().all(|date| date == last) { "on" } else { "by" }, day(last))
    }));
    if parts.is_empty() { "Message to the buyer".to_owned() } else { format!("Change requested: {}", parts.join("; ")) }
}

pub fn impact(impact: &Impact, locale: &Locale) -> String {
    match impact {
        Impact::Later(date) => format!("Waits until {}", locale.day(date)),
        Impact::Short(count) => format!("At risk: {} too few for these orders", units(*count)),
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_office_proto::v1::PurchaseLine;

    use super::*;

    #[test]
    fn a_request_names_its_cuts_before_its_date() {
        let line = |line| PurchaseLine { line, item: format!("MUG-{line}"), quantity: 120, ..Default::default() };
        let order = Purchase { lines: (1..=5).map(line).collect(), ..Default::default() };
        let moved = |line, quantity| LineChange { line, quantity, date: Some("2027-03-01".into()) };
        let dropped = |line| LineChange { line, quantity: Some(0), date: None };
        let changes = [moved(1, None), moved(2, None), moved(3, None), moved(4, Some(60)), dropped(5)];
        let expected = format!(
            "Change requested: 60 MUG-4 instead of 120; no MUG-5; delivery of 4 lines on {}",
            day("2027-03-01")
        );
        assert_eq!(request(&order, &changes), expected);
        assert_eq!(request(&order, &Vec::from_iter((1..=5).map(dropped))), NOTHING_COMES);
    }
}
