//! Texts of the list of orders, and of an order's page.

pub(crate) mod amendments;
pub(crate) mod list;
pub(crate) mod returns;

use std::collections::BTreeMap;

use kit::web::texts::names;
use stockmesh_desk_core::effects::Cancelling;
use stockmesh_proto::common::v1::{ChargeKind, HoldReason};
use stockmesh_types::Terms;

use crate::orders::texts::units;
pub(crate) use crate::orders::texts::{HOLDS, hold};

pub(crate) const ORDERS: &str = "Orders";
pub(crate) const FILTER: &str = "Find orders";
pub(crate) const NO_ORDERS: &str = "No orders yet.";
pub(crate) const HOW_TO_FIND: &str = "Try the beginning of a name or an order number, the last four digits of a phone number, or a whole tracking number.";
pub(crate) const CUSTOMER: &str = "Customer";
pub(crate) const NAME: &str = "Name";
pub(crate) const RECIPIENT: &str = "Recipient";
pub(crate) const ADDRESS: &str = "Address";
pub(crate) const LOCATED_BY_TOWN: &str = "Postcode unknown: located by the town.";
pub(crate) const LOCATED_BY_COUNTRY: &str = "Postcode unknown: located by the country only.";
pub(crate) const LOCATED_ROUGHLY: &str = "Located only roughly: this country's postcodes are unknown.";
pub(crate) const EMAIL: &str = "E-mail";
pub(crate) const PHONE: &str = "Phone";
pub(crate) const DATE: &str = "Date";
pub(crate) const ITEMS: &str = "Items";
pub(crate) const SITE: &str = "Site";
pub(crate) const HISTORY: &str = "History";
pub(crate) const MARKETPLACE: &str = "Marketplace";
pub(crate) const SHIP_BY: &str = "Ship by";
pub(crate) const IOSS_NUMBER: &str = "IOSS number";
pub(crate) const SAY: &str = "Tell the customer";
pub(crate) const AWAITS_PAYMENT: &str =
    "We have your order, and are waiting for your payment. We prepare it once it is paid.";
pub(crate) const AWAITS_FURTHER_PAYMENT: &str =
    "We are preparing your order. The added goods follow once they are paid.";
pub(crate) const AWAITS_CHECK: &str = "We have your order, and are checking it. We prepare it as soon as that is done.";
pub(crate) const PAYMENT_LINK: &str = "Payment link";
pub(crate) const AWAITING_PAYMENT: &str = "Awaiting payment";
pub(crate) const COORDINATOR: &str = "The order service";
pub(crate) const NO_AMOUNTS: &str = "Amounts can't be shown just now. Try again in a moment.";

pub(crate) fn state(state: &str) -> &'static str {
    match state {
        "left" => "Shipped",
        "delivered" => "Delivered",
        "picked_up" => PICKED_UP,
        "ready" => READY,
        "partly_left" => "Partially shipped",
        "waiting" => BACKORDERED,
        "held" => "On hold",
        "cancelled" => "Cancelled",
        _ => "To ship",
    }
}

pub fn item_name<'a>(description: &'a str, item: &'a str) -> &'a str {
    if description.is_empty() { item } else { description }
}

pub(crate) fn goods(quantity: i64, name: &str) -> String {
    if quantity == 1 { name.to_owned() } else { format!("{quantity} × {name}") }
}

pub(crate) const PARCELS: &str = "Parcels";
pub(crate) const TRACKING: &str = "Tracking";
pub(crate) const ADD_TRACKING: &str = "Add tracking";
pub(crate) const EDIT_TRACKING: &str = "Edit";
pub(crate) const NO_TRACKING: &str = "No tracking number yet";
pub(crate) const BACKORDERED: &str = "Backordered";
pub(crate) const PREPARING: &str = "Preparing";
pub(crate) const READY: &str = "Ready for pickup";
pub(crate) const PICKED_UP: &str = "Picked up";
pub(crate) const LATE: &str = "Late";
pub const EACH: &str = "Each, with tax";
pub(crate) const TAX: &str = "Tax included";
pub(crate) const TOTAL: &str = "Total";
pub(crate) const DISCOUNTS: &str = "Discounts included in the prices";
pub(crate) const PROMOTION: &str = "Promotion";
pub(crate) const DISCOUNT: &str = "Discount";
pub(crate) const SHOP_DISCOUNT: &str = "The shop's own discount";
pub(crate) const AS_ORDERED: &str = "Total as ordered";
pub(crate) const NOTES: &str = "Notes";
pub(crate) const NEW_NOTE: &str = "New note";
pub(crate) const NEW_NOTE_HINT: &str = "For staff only, up to 2,000 characters. It can't be changed later.";
pub(crate) const ADD_NOTE: &str = "Add note";
pub(crate) const NOTE_ADDED: &str = "Note added";
pub(crate) const MARK_COLLECTED: &str = "Mark as collected";
pub(crate) const MARK_RESOLVED: &str = "Mark as resolved";
pub(crate) const SAME_ITEMS: &str = "Same items: don't pay twice";
pub(crate) const OTHER_ITEMS: &str = "Other items: pay the refund";
pub(crate) const RECORDED: &str = "Recorded";

/// Units of a line that were cancelled or returned; empty: none.
pub(crate) fn changes(cancelled: i64, returned: i64) -> String {
    let parts = [(cancelled, "cancelled"), (returned, "returned")].into_iter().filter(|(units, _)| *units > 0);
    parts.map(|(units, what)| format!("{units} {what}")).collect::<Vec<_>>().join(", ")
}

kit::texts! {
    short_at(site: &str) = "{site} had too few at the time";
    expected(day: &str) = "Stock expected {day}";
    ready_on(day: &str) = "Ready {day}";
    ships_on(day: &str) = "Ships {day}";
}

/// A parcel's state according to its carrier.
pub(crate) fn delivery(word: &str) -> &'static str {
    match word {
        "on_the_way" => "In transit",
        "out_for_delivery" => "Out for delivery",
        "attempted" => "Delivery attempted",
        "to_collect" => "Awaiting collection",
        "delivered" => "Delivered",
        "returning" => "Returning to sender",
        "lost" => "Lost by the carrier",
        _ => "Shipped",
    }
}

/// `first` is the day that was promised before, or empty.
pub(crate) fn arrives(day: &str, first: &str) -> String {
    let before = if first.is_empty() { String::new() } else { format!(", first promised for {first}") };
    format!("Should arrive {day}{before}")
}

pub(crate) const DESCRIPTION: &str = "Description";
pub(crate) const AMOUNT: &str = "Amount";
pub(crate) const ORDERED: &str = "Order total";
pub(crate) const CANCELLED: &str = "Cancelled items";
pub(crate) const OF_CANCELLED: &str = "Refund for cancelled items";
pub(crate) const GRANTED: &str = "Refund granted";
pub(crate) const WAIVED: &str = "Price lowered by the waiver";
pub(crate) const APPROVED: &str = "Approved";
pub(crate) const KEEPS: &str = "without return";

kit::texts! {
    goods_of(order: &str) = "Goods of order {order}";
    by_invoice(due: &str) = "{due}, by invoice";
    is_unpaid(open: &str) = "{open} is unpaid";
    above_price(amount: &str, most: &str) = "{amount} is more than the {most} that can be refunded for this";
    units_left(most: i64) = "no more than {} can be refunded this way", units(most);
    approved_by(who: &str) = "Approved by {who}";
}

/// Headline of the money card: how much of the amount due is paid, or how much is owed.
pub(crate) fn money(open_minor: i64, due: &str, paid: &str, open: &str) -> String {
    match open_minor {
        0 => format!("{due}, all settled"),
        1.. => format!("{paid} of {due} paid"),
        _ => format!("{open} is owed to the customer"),
    }
}

pub(crate) fn charge(kind: ChargeKind) -> &'static str {
    match kind {
        ChargeKind::Delivery => "Delivery",
        ChargeKind::GiftWrap => "Gift wrap",
        ChargeKind::Service | ChargeKind::Unspecified => "Service",
    }
}

pub(crate) fn terms(terms: Terms) -> &'static str {
    match terms {
        Terms::Prepaid => "Prepaid",
        Terms::OnShipment => "Due on shipment",
        Terms::OnAccount => "By invoice",
    }
}

pub(crate) fn payment(kind: &str) -> &str {
    match kind {
        "card" => "Card",
        "gift-card" => "Gift card",
        "account" => "By invoice",
        "cash" => "Cash",
        "terminal" => "Card machine",
        "transfer" => "Bank transfer",
        "waived" => "Waived",
        other => other,
    }
}

pub(crate) const TAKEN_BACK: &str = "Taken back";

pub(crate) fn payment_state(state: &str) -> &str {
    match state {
        "waiting" => "Pending",
        "authorised" => "Authorised",
        "captured" => "Paid",
        "voided" => "Voided",
        "refunded" => "Refunded",
        "refused" => "Declined",
        other => other,
    }
}

/// `amount`: the part of the refund that was used, where it is known.
pub(crate) fn pays_other(amount: Option<&str>, order: &str) -> String {
    amount.map_or_else(|| format!("Used for order {order}"), |amount| format!("{amount} used for order {order}"))
}

/// Money on its way back to the customer.
pub(crate) mod back {
    pub const TITLE: &str = "Refunds";
    pub const TO: &str = "Refund to";
    pub const PAID: &str = "Refunded";
    pub const ON_ITS_WAY: &str = "Pending";
    pub const WAITS: &str = "To refund";
    pub const REFUSED: &str = "Declined";
    pub const DISPUTED: &str = "Held by a dispute";
    pub const BY_DISPUTE: &str = "Settled by a lost dispute";
    pub const SET_OFF: &str = "Set off, nothing paid";
    pub const OUTSIDE: &str = "Original payment method";

    kit::texts! {
        outside(amount: &str) = "Pay {amount} back first, the way the customer paid. No payment of this order is recorded here.";
        order(order: &str) = "Payment of order {order}";
        granted_for(order: &str) = "for order {order}";
        waits(amount: &str) = "To refund: {amount}. The customer has not had it yet";
        pay(amount: &str) = "Pay back {amount}";
        will_wait(order: &str) = "{} The part that they paid waits for them.", not_back(order);
        not_back(order: &str) = "The goods of order {order} have not come back.";
        pay_now(amount: &str) = "Refund {amount} anyway";
        in_shop(amount: &str, order: &str) = "Pay {amount} back first, in the shop that took order {order}.";
        refused(why: &str) = "The provider declined it: {why}.";
        by_hand(amount: &str, place: &str) = "Give the customer {amount} first. They paid by: {place}.";
        was_paid(amount: &str) = "Mark {amount} as refunded";
    }

    pub fn payment(kind: &str, site: &str, order: &str) -> String {
        let at = if site.is_empty() { String::new() } else { format!(" ({site})") };
        format!("{}{at}, order {order}", super::payment(kind))
    }
}

pub(crate) const NO_ACTIONS: &str = "There is nothing for you to do here.";
pub(crate) const NOT_YOURS: &str = "your role does not do this";
pub(crate) const REASON: &str = "Reason";
pub(crate) const CANCEL: &str = "Cancel items";
pub(crate) const NOTHING_TO_CANCEL: &str = "Nothing of this is left to cancel.";
pub(crate) const GETS_NOTHING: &str = "Nothing is refunded.";
pub(crate) const LIMIT: &str = "Above your limit it needs approval.";
pub(crate) const STOCK_STAYS: &str = "Stock does not change.";
pub(crate) const LOWER_DEBT: &str = "Lower the unpaid amount";
pub(crate) const FOR_CANCELLED: &str = "Refund cancelled items";
pub(crate) const OVERPAID: &str = "The customer overpaid";
pub(crate) const PAY_BACK: &str = "Refund overpayment";
pub(crate) const BEYOND_PRICE: &str = "The overpayment goes back to the original payment method.";
pub(crate) const ALLOW: &str = "Refund without return";
pub(crate) const REFUND_FOR: &str = "Item or charge";
pub(crate) const METHOD: &str = "Payment method";
pub(crate) const TILL: &str = "Till number";
pub(crate) const TILL_HINT: &str = "For cash. Without one it belongs to the only open drawer, or else in the safe.";
pub(crate) const TILL_METHODS: [(&str, &str); 2] = [("cash", "Cash"), ("terminal", "Card")];
pub(crate) const BOOK_IT: &str = "Record payment";
pub(crate) const GOES_ON: &str = "The order is released once nothing is due.";
pub(crate) const WAIVE: &str = "Waive amount due";
pub(crate) const SECOND_DECIDES: &str = "It needs approval by a second person.";
pub(crate) const AMOUNT_DUE: &str = "Amount due";
pub(crate) const CHANGED_MEANWHILE: &str = "the amount to refund has changed meanwhile: check it again";
pub(crate) const REFUNDED_MEANWHILE: &str = "this order got another refund meanwhile: check whether yours is still due";
pub(crate) const NOTHING_TO_REFUND: &str = "Nothing is left to refund";
pub(crate) const NOT_WAIVED: &str = "Nothing is waived";
pub(crate) const HOLD: &str = "Hold order";
pub(crate) const RELEASE: &str = "Release hold";
pub(crate) const APPROVE_PRICES: &str = "Approve prices";
pub(crate) const NOTE: &str = "Note";
pub(crate) const NOTE_HINT: &str = "Leave out people's names.";
const MONEY_STAYS: &str = "Payments do not change.";

kit::texts! {
    ends(goods: &str) = "The customer no longer gets {goods}.";
    refund(amount: &str) = "Refund {amount}";
    gets(customer: &str, amount: &str) =
        "{} gets {amount}, by the original payment method.", if customer.is_empty() { "The customer" } else { customer };
    is_credited(amount: &str) = "{amount} is credited: it is set off against what the customer owes for this order, and only a rest is paid back.";
    settles_debt(amount: &str) = "Another {amount} settles what is unpaid, and is not paid out.";
    lowers_debt(amount: &str) = "The unpaid amount falls by {amount}. Nothing is paid out.";
    not_paid_out(amount: &str) = "Another {amount} was waived, and is not paid out.";
    for_returned(goods: &str) = "Refund returned {goods}";
    keeps(goods: &str) = "They keep {goods}. If they return all of this item later, the last refund is that much lower.";
    waits(amount: &str) = "A refund of {amount} awaits approval";
    asked_by(who: &str) = "Requested by {who}.";
    approve(amount: &str) = "Approve {amount}";
    reject(amount: &str) = "Reject refund of {amount}";
    at_till(due: &str) = "Record cash or card: {due} due";
    by_transfer(due: &str) = "Record bank transfer: {due} due";
    transferred(amount: &str) = "{amount} counts as paid. Record it only if you have seen it arrive: matching its line under Bank does this by itself.";
    took(amount: &str, site: &str) = "{amount} counts as paid at {site}.";
    overpays(amount: &str) = "This is {amount} more than the customer owes, and has to be refunded.";
    need_not_pay(amount: &str) = "The customer need not pay {amount}. It lowers the price of the goods.";
    waive(amount: &str) = "Waive {amount}";
    waiver_of(order: &str) = "Waiver for order {order}";
    reject_waiver(amount: &str) = "Reject waiver of {amount}";
    wants_waived(amount: &str, who: &str) = "{who} asks to waive {amount}";
    ships_unpaid(amount: &str) = "{amount} is not paid yet. Once released, the goods go out without that payment.";
    ordered_through(channel: &str) = "Ordered: {channel}";
    on_hold(reason: &str) = "On hold: {reason}";
    release(reason: HoldReason) = "{RELEASE}: {}", hold(reason).to_lowercase();
}

/// Effects of a cancellation on stock.
pub(crate) fn cancel_stock(effect: &Cancelling) -> impl Iterator<Item = String> {
    let Cancelling { waiting, freed, asked, .. } = effect;
    let total = |sites: &BTreeMap<String, i64>| units(sites.values().sum());
    let at = |sites: &BTreeMap<String, i64>| names(sites.keys().map(String::as_str));
    let effects = [
        (*waiting > 0, format!("The backorder of {} ends at once.", units(*waiting))),
        (!freed.is_empty(), format!("{} can be sold again from {} at once.", total(freed), at(freed))),
        (!asked.is_empty(), format!("Asked to stop: {} at {}. Shipped items stay shipped.", total(asked), at(asked))),
    ];
    effects.into_iter().filter_map(|(applies, text)| applies.then_some(text))
}

pub(crate) fn cancel_money(terms: Terms, amount: &str) -> String {
    match terms {
        Terms::Prepaid => format!("{amount} is owed to the customer then. Refund it afterwards, on the order's page."),
        Terms::OnShipment => format!("{amount} will not be charged."),
        Terms::OnAccount => format!("{amount} will not be invoiced."),
    }
}

pub(crate) fn cancel(effect: &Cancelling) -> String {
    if effect.is_whole { "Cancel order".to_owned() } else { format!("Cancel {}", units(effect.units())) }
}

pub(crate) fn hold_effects(at_sites: i64) -> Vec<String> {
    let held = "Its items stay allocated. No site gets further work for it until the hold is released.".to_owned();
    let released = (at_sites > 0).then(|| {
        let late = "A site that is offline stops when it is back. A logistics partner is not told.";
        format!("Picking and packing stop for {}. {late}", units(at_sites))
    });
    [Some(held), released, Some(MONEY_STAYS.to_owned())].into_iter().flatten().collect()
}

pub(crate) fn release_effects(last: bool, sites: &str, unpaid: Option<String>) -> Vec<String> {
    let stock = match (last, sites.is_empty()) {
        (false, _) => "It stays on hold for another reason.".to_owned(),
        (true, true) => "It is released as soon as there is stock.".to_owned(),
        (true, false) => format!("The work goes to {sites} at once."),
    };
    vec![stock, unpaid.unwrap_or_else(|| MONEY_STAYS.to_owned())]
}

/// Confirmations, in the past tense.
pub(crate) mod done {
    pub const GOES_BACK: &str = "“Refunds” shows when it is paid.";
    pub const CONFIRMED: &str = "Marked as refunded";
    pub const WAITS: &str = "It awaits approval by a second person";
    pub const WAIVED: &str = "Waived";
    pub const DEBT_LOWERED: &str = "Set off against the unpaid amount. Nothing is paid out.";
    pub const SET_OFF: &str = "Set off against the waived amount. Nothing is paid out.";
    pub const HELD: &str = "On hold";
    pub const RELEASED: &str = "Hold released";
    pub const PRICES_APPROVED: &str = "Prices approved";
    pub const REJECTED: &str = "Refund rejected";

    kit::texts! {
        granted(amount: &str) = "Refund of {amount} granted.";
        booked(amount: &str) = "Payment of {amount} recorded";
    }

    pub fn cancelled(at_once: i64, asked: i64) -> (String, String) {
        let done = format!("{} cancelled", super::units(at_once));
        match (at_once, asked) {
            (0, asked) => (format!("Sites are asked to stop {}", super::units(asked)), String::new()),
            (_, 0) => (done, String::new()),
            (_, asked) => (done, format!("Sites are asked to stop {} more.", super::units(asked))),
        }
    }
}
