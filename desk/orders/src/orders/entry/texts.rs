//! Texts of order entry.

pub const WHO: &str = "Who is ordering?";
pub const NOBODY: &str = "No customer matches.";
pub const CHANGE_CUSTOMER: &str = "Other customer";

pub const DELIVERY: &str = "Delivery";
pub const TO_HOME: &str = "Ship to the customer's address";
pub const TO_OTHER: &str = "Ship to another address";
pub const PICKUP: &str = "Pickup at a site";
pub const APPLY: &str = "Apply";
pub const RECIPIENT: &str = "Recipient";
pub const RECIPIENT_HINT: &str = "Empty: the customer.";
pub const SITE: &str = "Pickup site";
pub const CHARGE: &str = "Delivery charge";
pub const NO_ADDRESS: &str = "The customer has no address. Enter one, or choose pickup.";
pub const ENTER_ADDRESS: &str = "Enter the delivery address.";

pub const ITEMS: &str = "Items";
pub const ITEM: &str = "Item";
pub const AVAILABLE: &str = "Available online";
pub const QUANTITY: &str = "Quantity";
pub const LIST_PRICE: &str = "List price";
pub const OTHER_PRICE: &str = "Other price";
pub const AMOUNT: &str = "Amount";
pub const NO_PRICE: &str = "None";
pub const PLUS_TAX: &str = "plus tax";
pub const ADD_ITEM: &str = "Add an item by name, SKU or barcode";
pub const NO_LINES: &str = "Add at least one item.";
pub const ENTER_PRICE: &str = "This item has no list price. Enter its price here, or add one under Prices.";
pub const NO_SUCH_CURRENCY: &str = "The price list has no prices in this currency.";
pub const TOO_DEAR: &str = "This amount is too large.";
pub const NO_PRICES: &str = "There is no price list yet. Enter each item's price by hand, or add prices under Prices.";

pub const CODES: &str = "Discount code";
pub const CODES_HINT: &str = "Separate several with commas. Items with another price get no promotion.";
pub const TOTALS: &str = "Totals";
pub const UPDATE: &str = "Recalculate";
pub const GOODS: &str = "Items";
pub const TAX: &str = "Tax added";
pub const TAX_WITHIN: &str = "Tax included";
pub const TOTAL: &str = "Total, tax included";
pub const TOTAL_UNTAXED: &str = "Total, without tax";
pub const NO_RATES: &str = "No tax rates are set up, so tax can't be worked out. A controller adds them under Set-up.";
pub const UNTAXED: &str = "Place this order without tax";
pub const CONFIRM_UNTAXED: &str = "Tax can't be worked out. Tick the box to place the order without tax.";
pub const NO_DAY: &str = "No day can be promised yet.";
pub const WAITS: &str = "These wait for stock, and follow when it arrives:";
pub const MAY_WAIT: &str =
    "Some prices are not from the price list. If your business enforces the list, the order waits for a second person.";

pub const PAYMENT: &str = "Payment";
pub const TERMS: &str = "Payment and reference";
pub const BY_LINK: &str = "By payment link or bank transfer";
pub const IN_ADVANCE: &str = "In advance";
pub const ON_ACCOUNT: &str = "On account";
pub const PRICE_LIST: &str = "Price list";
pub const CURRENCY: &str = "Currency";
pub const REFERENCE: &str = "Customer's reference";
pub const REFERENCE_HINT: &str = "Such as their purchase order number. It is kept as a note on the order.";
pub const NO_PROVIDER: &str = "No payment provider is connected, so there is no payment link. Record the payment on the order's page when it arrives.";
pub const NO_LINKS: &str = "Pages for customers are not set up, so there is no payment link. Record the payment on the order's page when it arrives.";
pub const MAILED: &str = "The customer gets the payment link in the order confirmation, by e-mail.";
pub const NOT_MAILED: &str = "This customer gets no e-mail about the order: pass the payment link on yourself.";
pub const PAY_FIRST: &str = "Nothing ships until the order is paid. A bank transfer that quotes the order number releases it when its line is matched.";
pub const CREDIT_FITS: &str = "The order is within the customer's credit, and is released after a short check.";
pub const CREDIT_HOLD: &str =
    "The order goes on credit hold until a controller approves it, or the customer has enough credit.";
pub const CREDIT_UNKNOWN: &str = "Credit is checked once the order is placed. Without enough credit it stays on hold.";

pub const PLACE: &str = "Place order";
pub const NOT_READY: &str = "Nothing is reserved until the order is placed.";
pub const CHANGED: &str =
    "The order differs from what was last shown. Check the total and the day, and place it again.";
pub const NUMBER_TAKEN: &str = "Another order has taken this order's number. Place it again to get a new one.";
pub const SEND_AGAIN: &str =
    "There was no answer, so the order may have been placed. Place it again: it is made only once.";
pub const PLACED: &str = "Order placed";
pub const PLACED_BEFORE: &str = "This form had placed its order already. Nothing was added or changed.";
pub const OPEN_ORDER: &str = "Open order";
pub const PRICES_WAIT: &str = "The order is on hold for price approval, until a second person approves its prices.";
pub const SOME_WAIT: &str = "Some items wait for stock, and follow when it arrives.";
pub const PROMISED: &str = "Promised for";
pub const NOT_ENTERED: &str = "No order of this number was entered here.";

kit::texts! {
    available(units: &str) = "{units} available online";
    charge_hint(price: &str) = "Leave it empty to charge {price}. A lower charge counts as a price below the list.";
    free_from(price: &str, goods: &str) = "{price}, free from {goods}";
    promised(day: &str) = "{PROMISED} {day}";
    partly_promised(day: &str) = "Items in stock are promised for {day}";
    waiting(units: &str, name: &str) = "{units} × {name}";
    reference(text: &str) = "{REFERENCE}: {text}";
    order(order_id: &str) = "Order {order_id}";
}

/// The rule for prices below the list. `percent`: the discount that needs no approval.
pub fn price_rule(percent: u32, is_delivery: bool) -> String {
    let price = if is_delivery { "delivery charge" } else { "price" };
    let below = if percent == 0 { "below".to_owned() } else { format!("more than {percent}% below") };
    format!("A {price} {below} the list holds the order until a second person approves it.")
}
