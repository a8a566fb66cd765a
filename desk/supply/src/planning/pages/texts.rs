//! Texts of the planning pages.

use kit::texts;
use kit::web::texts::count;
use stockmesh_office_proto::v1::ProposalKind;
use stockmesh_replenishment::Segment;

pub const ACCEPT: &str = "Accept";
pub const ACCEPTED: &str = "Accepted proposals";
pub const ACCEPT_EFFECT: &str = "Purchases become draft orders. Transfers are released at once.";
pub const ACTIONS: &str = "Actions";
pub const ACTUAL: &str = "Actual";
pub const ADD_SUPPLIER: &str = "Add these items to a supplier to order them.";
pub const ALERT: &str = "Stockout alert";
pub const ALERT_HINT: &str = "A stockout appears on Today from this much in sales.";
pub const ALL: &str = "All";
pub const ALL_SITES: &str = "all sites";
pub const ARRIVES: &str = "Arrives";
pub const AT_STAKE: &str = "At stake";
pub const AUTOMATIC: &str = "Automatic refills";
pub const AUTOMATIC_HINT: &str = "Routine refills go out by themselves, up to this cost for a store and day.";
pub const AVAILABLE: &str = "Available";
pub const BACK_TO_PLANNING: &str = "Back to planning";
pub const BUDGET: &str = "Monthly budget";
pub const BUDGET_HINT: &str = "Purchases beyond it are marked To review.";
pub const BUYS_FOR_ITSELF: &str = "Orders from suppliers";
pub const BY_CHANNEL: &str = "Last 13 weeks by channel";
pub const BY_KIND: &str = "Automatic";
pub const CHANGE_EVERYWHERE: &str = "Edit for all sites";
pub const CHANGE_HERE: &str = "Edit here";
pub const COMPUTED: &str = "Computed";
pub const COST: &str = "Cost";
pub const COUNTED: &str = "Counts as demand";
pub const DATES_AND_NAMES: &str = "Dates and names";
pub const DAY: &str = "Day";
pub const DAYS: &str = "Days";
pub const DAYS_OUT: &str = "Days out of stock";
pub const DEMAND: &str = "Demand";
pub const DEMAND_BASIS: &str = "Per week, of this site's own customers. 8 weeks in 10 fall within the band";
pub const DISMISS: &str = "Dismiss for a week";
pub const DUE_TODAY: &str = "Due today";
pub const EDIT: &str = "Edit";
pub const ERROR_BASIS: &str = "Of demand, a week ahead";
pub const FIND_SOURCE: &str = "Filter by supplier or site";
pub const FIRST_DAY: &str = "First day";
pub const FROM: &str = "From";
pub const HOLDING: &str = "Holding cost, % a year";
pub const HOLDING_HINT: &str = "Capital, space and losses, as a share of the goods' cost.";
pub const HOLIDAYS: &str = "Holidays";
pub const HOLIDAYS_HINT: &str =
    "One a line, such as 2027-11-26 Black Friday. Add past dates too: the effect is learned from them.";
pub const INCOMING: &str = "Incoming";
pub const ITEM: &str = "Item";
pub const ITEMS: &str = "Items";
pub const ITEM_AND_WHY: &str = "Item and reason";
pub const LARGE_ORDERS: &str = "Large orders";
pub const LARGE_ORDERS_HINT: &str = "They count as demand unless you mark them as one-off.";
pub const LAST_DAY: &str = "Last day";
pub const LEAST_COST: &str = "Least cost";
pub const LEFT_OUT: &str = "Left out of the forecast";
pub const LIKE_HINT: &str = "The SKU of an item whose demand stands in while this one is new.";
pub const LOOK_FIRST: &str = "To review";
pub const MAXIMUM: &str = "Maximum";
pub const MAXIMUM_HINT: &str = "For min/max: fill up to this.";
pub const MAY_RECUR: &str = "May recur";
pub const METHOD: &str = "Method";
pub const MINIMUM: &str = "Minimum";
pub const MINIMUM_HINT: &str = "For min/max: order when stock and incoming goods fall below this.";
pub const MORE_FOLLOW: &str = "More follow on the next page.";
pub const NARROWER_RULES: &str = "Rules for single items and sites";
pub const NEXT_PAGE: &str = "Next page";
pub const NEXT_WEEK: &str = "Forecast, next 7 days";
pub const NONE: &str = "None";
pub const NONE_TICKED: &str = "tick at least one proposal with a quantity";
pub const NOT_ACCEPTED: &str = "Not accepted";
pub const NOT_A_QUANTITY: &str = "each ticked proposal needs a whole number as its quantity";
pub const NOT_A_TARGET: &str = "the service target must be from 50 to 99.9";
pub const NOT_MEASURED: &str = "Not measured";
pub const NOT_PLANNED: &str = "Nothing has been planned yet.";
pub const NOT_PLANNED_HERE: &str =
    "An item is planned at a site once it has sales, stock, an order, a minimum or a rule there.";
pub const NOT_STOCKED: &str = "Not stocked";
pub const NO_ACTION: &str = "the form names no action";
pub const NO_DIFFERENCE: &str = "No difference";
pub const NO_METHOD: &str = "choose the method that uses your figures, or clear them";
pub const NO_OUTCOME: &str = "no proposals were accepted under this link in the last 30 days";
pub const NO_PROPOSAL: &str = "Nothing is proposed today.";
pub const NO_PROPOSALS: &str = "Nothing to order or refill today.";
pub const NO_PROPOSALS_HERE: &str = "No open proposals here.";
pub const NO_RISKS: &str = "The plan shows no risks.";
pub const NO_RULES: &str =
    "None yet. Set an item's rule on its forecast page, which opens from a proposal or from Stock.";
pub const NO_SUBJECT: &str = "a rule needs an item or a segment";
pub const NO_SUPPLIER: &str = "No supplier";
pub const ONE_OFF: &str = "One-off";
pub const ORDERING: &str = "Ordering";
pub const ORDER_BY: &str = "Order by";
pub const OTHER: &str = "Other";
pub const OVERRIDDEN: &str = "Forecast overridden";
pub const OVERRIDE: &str = "Override";
pub const OVERRIDES: &str = "Overrides";
pub const OVERRIDE_EFFECT: &str = "Once the days are over, this page shows which figure came closer.";
pub const OVERRIDE_FORECAST: &str = "Override the forecast";
pub const OVERRIDE_REMOVED: &str = "Override removed";
pub const OVERSTOCK_DAYS: &str = "Overstock after, days";
pub const OVERSTOCK_HINT: &str = "Stock that lasts longer is listed as a risk.";
pub const PAST_ERROR: &str = "Past error";
pub const PATTERN: &str = "Pattern";
pub const PLANNER_ACCEPTS: &str = "A planner accepts transfers.";
pub const PLANNING: &str = "Planning";
pub const PLANNING_NOW: &str = "A new plan is under way.";
pub const PLAN_NOW: &str = "Plan now";
pub const PLAN_STARTED: &str = "Plan started";
pub const PROJECTED_STOCK: &str = "Projected stock";
pub const PROJECTION_BASIS: &str = "At the end of each day, if nothing more is ordered";
pub const PROJECTION_WITH_STORES: &str = "If nothing more is ordered, with any stores that this site refills";
pub const PROPOSAL: &str = "Proposal";
pub const PROPOSALS: &str = "Proposals";
pub const PURCHASE_ORDERS: &str = "Purchase orders";
pub const PURCHASING: &str = "Purchasing";
pub const QUANTITY: &str = "Quantity";
pub const READY_ONES: &str = "All but To review";
pub const REASON: &str = "Reason";
pub const REFILLED_FROM: &str = "Refilled from";
pub const REMOVE: &str = "Remove";
pub const RESELLABLE: &str = "Returned fit for sale";
pub const RESET: &str = "Reset to default";
pub const RESTORE: &str = "Restore";
pub const RESTORED: &str = "Restored. Proposals return within seconds";
pub const RESTORE_ALL: &str = "Restore dismissed";
pub const RESULT: &str = "Result";
pub const REVIEW: &str = "Review";
pub const REVIEW_ALL: &str = "Review all";
pub const REVIEW_DAYS: &str = "Days between orders";
pub const RISK: &str = "Risk";
pub const RISKS: &str = "Risks";
pub const RISKS_LINE: &str = "What will cost money unless somebody acts, the largest amount first.";
pub const RULE: &str = "Rule";
pub const RULES: &str = "Rules";
pub const RULES_LINE: &str = "An item's rule wins over its segment's, and a site's over the one for all sites.";
pub const RULE_EFFECT: &str = "Proposals follow the new rule. Orders and transfers stay as they are.";
pub const RULE_REMOVED: &str = "Rule reset";
pub const RULE_SAVED: &str = "Rule saved";
pub const SAVE: &str = "Save";
pub const SAVE_OVERRIDE: &str = "Save override";
pub const SEGMENT: &str = "Segment";
pub const SEGMENTS: &str = "Segments";
pub const SELECT: &str = "Select";
pub const SELECTED: &str = "selected";
pub const SELLS_LIKE: &str = "Sells like";
pub const SERVICE_HINT: &str = "The chance of not running out between two deliveries.";
pub const SERVICE_PERCENT: &str = "Service target, %";
pub const SETTINGS: &str = "Settings";
pub const SETTINGS_EFFECT: &str = "Saving plans all items again.";
pub const SETTINGS_LINE: &str = "Lead times, packs and minimum orders are set with each supplier.";
pub const SETTINGS_SAVED: &str = "Settings saved";
pub const SET_FOR: &str = "Set for";
pub const SET_RULE: &str = "Set a rule";
pub const SITE: &str = "Site";
pub const SITES: &str = "Sites";
pub const STATUS: &str = "Status";
pub const STOCK: &str = "Stock";
pub const STORAGE: &str = "Storage limit";
pub const STORAGE_HINT: &str = "The most units that fit at a site.";
pub const SUBMIT_DRAFTS: &str = "Open each draft to submit it.";
pub const TO: &str = "To";
pub const TODAY: &str = "Today";
pub const TOO_LITTLE_HISTORY: &str = "Too little history";
pub const TRANSFERS: &str = "Transfers";
pub const TRANSFERS_FOLLOW: &str = "They reach their sites within seconds.";
pub const TRANSFER_DAYS: &str = "Days for a transfer";
pub const UNDECIDED: &str = "Undecided";
pub const UNITS_IN_ALL: &str = "Units in these days";
pub const VIEWS: &str = "Views";
pub const WAREHOUSES_ONLY: &str = "Warehouses only";
pub const WAREHOUSE_HINT: &str = "With Any, a store takes the nearest warehouse that has the item. Choose the site itself if it buys from suppliers.";
pub const WEEKS: &str = "Sold and forecast";
pub const WHAT_PLANNING_NEEDS: &str = "What planning needs";
pub const TRANSFER: &str = "Transfer";
pub const TRANSFER_FIRST: &str = "Transfer the surplus first";
pub const WHAT_TO_DO: &str = "What to do";
pub const WITH_DRAFTS: &str = "Drafts included";
pub const ZERO_BUDGET: &str = "a budget must be above 0: leave it empty to have none";

/// Each with the page that does it, and its reason.
pub const FIRST_STEPS: [(&str, &str, &str); 3] = [
    ("/imports", "Sales", "Forecasts learn from your sales. Import your old system's sales history to start at once."),
    ("/suppliers", "Suppliers with their items", "Purchases need each item's price, pack and lead time."),
    ("/stock", "Stock or a minimum", "A new item is planned at each site where it has stock or a minimum."),
];
pub const METHODS: &[(&str, &str)] = &[
    ("STOCKING_METHOD_UNSPECIFIED", "Default"),
    ("STOCKING_METHOD_SERVICE", "Service target"),
    ("STOCKING_METHOD_COSTS", LEAST_COST),
    ("STOCKING_METHOD_MIN_MAX", "Min/max"),
    ("STOCKING_METHOD_NOT_STOCKED", NOT_STOCKED),
];
pub const RISK_VIEWS: &[(&str, &str, &str)] = &[
    ("all", ALL, ""),
    ("stockout", "Stockout", ""),
    ("overstock", "Overstock", ""),
    ("expiry", "Expiry", ""),
    ("markdown", "Markdown", ""),
    ("season", "Season", ""),
    ("silent-site", "No sales", ""),
    ("falling-margin", "Margin", ""),
];
pub const SEGMENT_NAMES: &[(&str, &str)] = &[
    ("computed", COMPUTED),
    ("fast", "Fast movers"),
    ("seasonal", "Seasonal"),
    ("long-tail", "Long tail"),
    ("often-returned", "Often returned"),
];

pub fn segment(code: &str) -> &str {
    SEGMENT_NAMES.iter().find(|(known, _)| *known == code).map_or(code, |(_, name)| name)
}

pub fn segment_meaning(code: &str) -> &'static str {
    Segment::parse(code).map_or("", |segment| match segment {
        Segment::Fast => "A site sells at least one a week",
        Segment::Seasonal => "The best weeks sell at least twice the average",
        Segment::LongTail => "A site sells less than one a week",
        Segment::OftenReturned => "At least a fifth comes back",
    })
}

pub fn kind(kind: ProposalKind) -> &'static str {
    match kind {
        ProposalKind::Unspecified | ProposalKind::Purchase => "Purchase",
        ProposalKind::Refill => "Store restock",
        ProposalKind::Surplus => "Transfer of surplus",
    }
}

texts! {
    accepted(number: u32) = "{} accepted", count(number.into(), "proposal", "proposals");
    arrives(kind: &str, day: &str) = "{kind}, arrives by {day}.";
    closer(units: i64) = "Helped: {units} closer";
    dismissed(number: u32) = "{} dismissed for a week", count(number.into(), "proposal", "proposals");
    dismissed_until(day: &str) = "Dismissed until {day}.";
    further(units: i64) = "{units} further off";
    item_at(item: &str, site: &str) = "{item} at {site}";
    item_for(item: &str, site: &str) = "{item} for {site}";
    likely(low: i64, high: i64) = "Likely {low} to {high}";
    likely_exactly(units: i64) = "Likely {units}";
    limits_in(currency: &str) = "Limits, in {currency}";
    min_max(min: i64, max: i64) = "Minimum {min}, maximum {max}";
    not_a_holiday(line: &str) = "“{line:.80}” is not a date and a name, such as 2027-11-26 Black Friday";
    packs(packs: i64, units: i64) = "{} of {units}", count(packs, "pack", "packs");
    percent(percent: u32) = "{percent}%";
    planned(items: u32) = "{} planned ", count(items.into(), "item", "items");
    quantity_of(item: &str) = "Quantity of {item}";
    ready(ready: usize, all: usize) = "{ready} of {all} ready to accept.";
    room_for(units: i64) = "Room for {units}";
    route(from: &str, to: &str) = "{from} to {to}";
    runs_out(day: &str) = "Runs out {day}";
    said_by(reason: &str, author: &str) = "{reason} ({author})";
    sells_like(item: &str) = "Sells like {item}";
    service(percent: f64) = "Service target {percent}%";
    sold_and_expected(sold: i64, expected: i64) = "Sold {sold} last week, {expected} expected next week";
}
