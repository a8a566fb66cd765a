//! Texts of the pages of stock, incoming goods and transfers.

use kit::texts;
use kit::web::texts::count;

pub const ACTIONS: &str = "Actions";
pub const ALL: &str = "All";
pub const ALLOCATED: &str = "Allocated";
pub const ALL_MOVEMENTS: &str = "All movements";
pub const ALL_SITES: &str = "All sites";
pub const AND: &str = " and ";
pub const AVAILABLE: &str = "Available";
pub const AVAILABLE_BY_SITE: &str = "Available by site";
pub const BACK_TO_THE_ITEM: &str = "Back to the item";
pub const BY: &str = "By";
pub const CALLED_BACK: &str = "Called back";
pub const CALL_BACK: &str = "Call back";
pub const CANCELLATION_SENT: &str = "Cancellation sent";
pub const CANCELLED: &str = "Cancelled";
pub const CANCEL_TRANSFER: &str = "Cancel transfer";
pub const CANCEL_TRANSFERS: &str = "Cancel transfers";
pub const CANCEL_UNSHIPPED_UNITS: &str = "Cancel unshipped units";
pub const CHANGE_DATE: &str = "Change date";
pub const CHANGE_ON_HAND: &str = "Change on hand";
pub const CLOSED: &str = "Closed";
pub const COST: &str = "Cost excl. tax";
pub const COUNT: &str = "Count";
pub const COVER: &str = "Cover";
pub const COVER_UNDER: &str = "Days of cover under";
pub const CREATED: &str = "Created";
pub const CURRENT_MINIMUM: &str = "Current minimum";
pub const CUSTOMER_PICKUPS: &str = "Customer pickups";
pub const DAMAGED: &str = "Damaged";
pub const DATE_CHANGED: &str = "Date changed";
pub const DETAILS: &str = "Details";
pub const EDIT_MINIMUMS: &str = "Edit minimums";
pub const EXPECTED: &str = "Expected";
pub const EXPECTED_ON: &str = "Expected on";
pub const FILTER_TRANSFERS: &str = "Filter by number";
pub const FORECAST: &str = "Forecast";
pub const FROM: &str = "From";
pub const HELD_GOODS: &str = "Held goods";
pub const INCOMING: &str = "Incoming";
pub const INVENTORY: &str = "Inventory";
pub const IN_DISPOSITION: &str = "Returned, set aside";
pub const IN_RECEIVING: &str = "Held in receiving";
pub const IN_STOCK: &str = "In stock";
pub const IN_THE_CATALOGUE: &str = "In the catalogue";
pub const IN_TRANSIT: &str = "In transit";
pub const ITEM: &str = "Item";
pub const ITEMS: &str = "Items";
pub const LATE: &str = "Late";
pub const LATEST_MOVEMENTS: &str = "Latest movements";
pub const LOST_IN_TRANSIT: &str = "Lost in transit";
pub const LOW: &str = "Low";
pub const LOW_OR_OUT: &str = "Low or out";
pub const MINIMUM: &str = "Minimum";
pub const MORE: &str = "More";
pub const MOVEMENT: &str = "Movement";
pub const MOVEMENTS: &str = "Movements";
pub const NEWEST_FIRST: &str = ", newest first.";
pub const NEW_COUNT: &str = "New count";
pub const NEW_MINIMUM: &str = "New minimum";
pub const NEW_TRANSFER: &str = "New transfer";
pub const NOT_SELLABLE: &str = "Not sellable";
pub const NOT_STOCKED: &str = "Not stocked";
pub const NO_ACTION: &str = "Choose an action.";
pub const NO_DATE: &str = "No date";
pub const NO_LINES: &str = "Add at least one item.";
pub const NUMBER: &str = "Number";
pub const ON_HAND: &str = "On hand";
pub const OPEN_ITEM: &str = "Open the item";
pub const OTHER_STATES: &str = "Held and other stock";
pub const OUT_OF_STOCK: &str = "Out of stock";
pub const PARTIALLY_RECEIVED: &str = "Partially received";
pub const PRICES: &str = "Prices";
pub const PURCHASE_ORDER: &str = "Purchase order";
pub const PURCHASE_ORDERS: &str = "Purchase orders";
pub const PURPOSE: &str = "Purpose";
pub const QUANTITY: &str = "Quantity";
pub const QUARANTINED: &str = "Quarantined";
pub const READY_TO_SHIP: &str = "Ready to ship";
pub const RECEIVED: &str = "Received";
pub const RECEIVED_SHORT: &str = "Received short";
pub const REPORT_SHORTAGE: &str = "Report shortage";
pub const REFERENCE: &str = "Reference";
pub const REFURBISHED: &str = "Refurbished";
pub const RELEASE: &str = "Release";
pub const RELEASED: &str = "Transfer released";
pub const REQUESTED: &str = "Requested";
pub const REQUEST_TRANSFER: &str = "Request transfer";
pub const RESERVED: &str = "Reserved";
pub const RETURNED_TO_SOURCE: &str = "Returned to source";
pub const RETURN_PENDING: &str = "Returned, not inspected";
pub const SALES: &str = "Sales";
pub const SAVE_DATE: &str = "Save date";
pub const SAVE_MINIMUMS: &str = "Save minimums";
pub const SEE_INCOMING: &str = "See incoming goods";
pub const SEE_LOW: &str = "See what is low";
pub const SET_MINIMUM: &str = "Set minimum";
pub const SET_MINIMUMS: &str = "Set minimums";
pub const SHIPPED: &str = "Shipped";
pub const SHORT: &str = "Short";
pub const SHORT_AT: &str = "Short at";
pub const SHOW_ALL: &str = "Show all";
pub const SITE: &str = "Site";
pub const SITE_CLOSED: &str = "Site closed";
pub const SKU: &str = "SKU";
pub const SOLD_IN_28_DAYS: &str = "Sold in 28 days";
pub const STATE: &str = "State";
pub const STATUS: &str = "Status";
pub const STOCK: &str = "Stock";
pub const STOCK_BY_SITE: &str = "Stock by site";
pub const TIME: &str = "Time";
pub const TO: &str = "To";
pub const TOTAL: &str = "Total";
pub const TO_ARRIVE: &str = "To arrive";
pub const TO_RELEASE: &str = "to release";
pub const TRANSFER: &str = "Transfer";
pub const TRANSFERS: &str = "Transfers";
pub const TRANSFER_CALLED_BACK: &str = "Transfer called back";
pub const TRANSFER_CANCELLED: &str = "Transfer cancelled";
pub const UNSHIPPED_CANCELLED: &str = "Unshipped units cancelled";
pub const TRANSFER_REQUESTED: &str = "Transfer requested";
pub const UNITS: &str = "Units";
pub const WAITING_FOR_RELEASE: &str = "Waiting for release";
pub const WAITING_OUT: &str = "out of stock";

pub const AWAITS_PLANNER: &str = "A planner has yet to release this transfer. No stock is set aside until then.";
pub const BEHIND: &str = "The latest movements may be missing: the figures are still catching up with the sites.";
pub const CANCEL_DRAFT: &str = "The request ends, and nothing ships.";
pub const CHART_BASIS: &str = "Units at the end of each day";
pub const DATE_IS_OVER: &str = "this day is over: choose today or a later one";
pub const FILTER_INCOMING: &str = "Item, number or supplier";
pub const FILTER_ITEMS: &str = "Name, SKU or barcode";
pub const INCOMING_STALE: &str =
    "Recent changes may be missing: purchase orders and transfers have not been read in the last minutes.";
pub const LOW_MEANS: &str = ": under the minimum or, without one, under 7 days of sales.";
pub const MINIMUMS_EFFECT: &str = "Replaces these items' minimums at this site. Up to 200 items.";
pub const MINIMUMS_HINT: &str = "A site is low when less than its minimum is available. Empty: less than 7 days of sales. 0: never low or out of stock.";
pub const MINIMUM_HINT: &str = "Low when less is available. 0: never low or out of stock.";
pub const NEVER_STOCKED: &str = "No site has had this item yet, and none expects it.";
pub const NOT_REQUESTED: &str = "this transfer was released or cancelled already";
pub const NO_INCOMING: &str = "Nothing is on order or in transfer.";
pub const NO_MOVEMENTS: &str = "This item has not moved yet.";
pub const NO_STOCK: &str = "There is no stock yet. Items appear here once they are ordered or received.";
pub const NO_TRANSFERS: &str = "There are no transfers yet. A transfer moves stock from one site to another.";
pub const NUMBER_HINT: &str = "Letters, digits, dots, dashes and underscores.";
pub const NUMBER_TAKEN: &str = "another transfer has this number";
pub const OWN_MOVEMENTS: &str = "Latest movements at your sites";
pub const OWN_SITES_ONLY: &str = "You see your own sites only.";
pub const PICK: &str = "Add an item by name, SKU or barcode";
pub const RELEASE_EFFECT: &str = "Releasing sets the stock aside, and sends the work to the source. Units that the source keeps for its own counter, or that orders wait for, are not free.";
pub const RELEASE_FEWER: &str = "the transfer's page can release what is free, and cancel the rest";
pub const RELEASE_PARTLY: &str = "Release what is free, cancel the rest";
pub const REQUEST_EFFECT: &str =
    "No stock is set aside until a planner releases the transfer. Up to 200 items, which both sites must carry.";
pub const SHOW_AVAILABLE: &str = "Show stock at these sites";
pub const SHORT_AT_SITES: &str = "Low or out of stock at single sites: ";
pub const STATE_CHANGED: &str = "this transfer has changed meanwhile, and no longer allows this";
pub const TELL_CARRIER: &str = "Tell the carrier to turn round.";
pub const TRANSFER_STALE: &str = "This is the transfer as last known: it can't be read or changed just now.";

fn units(number: i64) -> String {
    count(number, "unit", "units")
}

fn counted(number: usize, one: &str, many: &str) -> String {
    count(i64::try_from(number).unwrap_or(i64::MAX), one, many)
}

/// Beyond a year, 28 days of sales say nothing about the exact number.
pub fn cover_days(number: i64) -> String {
    if number > 365 { "Over a year".to_owned() } else { count(number, "day", "days") }
}

texts! {
    stock_at(site: &str) = "Stock at {site}";
    items_out(number: i64) = "{} out of stock", count(number, "item is", "items are");
    items_low(number: i64) = "{} low", count(number, "is", "are");
    short_at(site: &str, number: i64) = "{} at {site}", count(number, "item", "items");
    more_sites(number: usize) = ", and more at {}", counted(number, "other site", "other sites");
    units_cancelled(number: i64) = "{number} cancelled";
    cover(number: i64) = "{} of cover", cover_days(number);
    loading(percent: u32) = "These figures are incomplete: earlier stock and sales are still being read ({percent}%).";
    partial(sites: &str) = "The earliest movements of {sites} are missing, so the figures may differ from the stock there.";
    no_item(item: &str) = "There is no item {item}.";
    item_line(item: &str, available: &str) = "SKU {item}. {available} available over all sites.";
    backordered(number: i64) = "Customers wait for {}.", units(number);
    not_sellable(number: i64) = "{number} not sellable";
    sellable(traits: &str) = "Sellable: {traits}";
    owned_by(owner: &str) = "Owned by {owner}";
    shelf_life(class: &str) = "Shelf life {class}";
    minimums_changed(number: u32) = "{} changed", count(number.into(), "minimum", "minimums");
    state_change(number: i64, from: &str, to: &str) = "{} from {from} to {to}", units(number);
    available_at(site: &str) = "Available at {site}";
    received_at(site: &str) = "Booked at {site}";
    of(whole: &str) = "of {whole}";
    part_of(part: &str, whole: &str) = "{part} of {whole}";
    received(progress: &str) = "Received {progress}.";
    expected(quantity: &str, number: i64) = "Units still to arrive: {quantity}, on {}.", count(number, "line", "lines");
    lines(number: usize) = "{}", counted(number, "item", "items");
    route(from: &str, to: &str) = "{from} to {to}";
    no_transfer(id: &str) = "There is no transfer {id}.";
    waiting_for_release(number: i64) = "{} for release", count(number, "transfer waits", "transfers wait");
    in_transit(number: i64) = "{} in transit", count(number, "is", "are");
    released(number: usize) = "{} released", counted(number, "transfer", "transfers");
    cancelled(number: usize) = "{} cancelled", counted(number, "transfer", "transfers");
    cancelled_partly(whole: usize, partly: usize) = "{}. For {} released meanwhile, only units that have not left are cancelled", cancelled(whole), counted(partly, "transfer", "transfers");
    left_out(number: i64) = "Cancelled, because not free at the source: {}.", units(number);
    asked_back(number: i64) = "The source was asked to keep {}. Units that have left meanwhile stay in transit.", units(number);
    cancel_effect(site: &str, number: i64) = "{site} is asked to keep {}. Units that have left stay in transit.", units(number);
    shortage_effect(site: &str, number: i64) = "{site} writes {} off as lost in transit. This can't be undone.", units(number);
    call_back_effect(site: &str, number: i64) = "{site} then expects {} back, and ships no more. This can't be undone.", units(number);
}

pub const ENTER_BY_SIZE: &str = "Enter by size";
pub const GRID_DONE: &str = "Done";

pub const ADJUST: &str = "Adjust";
pub const ADJUST_STOCK: &str = "Adjust stock";
pub const NEW_QUANTITY: &str = "New quantity";
pub const NEW_QUANTITY_HINT: &str =
    "Units that can be sold, including those picked for orders. Leave damaged units out.";
pub const ADJUST_REASON: &str = "Reason";
pub const ADJUST_REASONS: [(&str, &str); 4] =
    [("count", "Correction"), ("damage", "Damaged"), ("loss", "Lost or stolen"), ("found", "Found")];
pub const ADJUST_NOTE: &str = "Note";
pub const ADJUST_EFFECT: &str = "The difference is booked at this site's own cost, which can differ from the average. Damaged units move to Held goods.";
pub const AVERAGE_COST: &str = "Average cost, all sites";
pub const UNKNOWN_VALUE: &str = "an unknown amount";
pub const CONFIRM_ADJUSTMENT: &str = "Confirm adjustment";
pub const WAITS_FOR_SECOND: &str = "It waits for another manager.";
pub const ADJUSTMENT_REQUESTED: &str = "Adjustment requested";
pub const ADJUSTMENT_REJECTED: &str = "Adjustment rejected";
pub const ADJUSTMENT_OUTDATED: &str =
    "The quantity has changed since. Reject this, then adjust again or request a count.";
pub const NO_ADJUSTMENT: &str = "no such adjustment waits: somebody has decided it";
pub const APPROVE: &str = "Approve";
pub const REJECT: &str = "Reject";
pub const NEEDS_COUNT: &str = "This item has lots or serial numbers, so only a count can say which units are there.";
pub const SAME_QUANTITY: &str = "that is the quantity now: enter the new one";
pub const MUST_FALL: &str = "damage and loss lower the quantity: enter the units that are left";
pub const MUST_RISE: &str = "found units raise the quantity: enter the new total";

kit::texts! {
    variants(number: usize) = "{number} variants";
    sellable_at(site: &str) = "At {site} now";
    adjust_value(rises: bool, units: &str, value: &str) = "Stock {} by {units}, worth {value}.", if rises { "rises" } else { "falls" };
    about(amount: &str) = "about {amount}";
    takes_promised(units: &str) = "Orders and transfers hold {units} of these. Transfers lose their units; orders get them elsewhere, or wait.";
    adjustment(item: &str, site: &str, from: &str, to: &str) = "Adjust {item} at {site} from {from} to {to}";
    changed_meanwhile(units: i64) = "the quantity has changed to {units} meanwhile: check yours, and save again";
}
