//! Texts of the pages of counts.

use kit::web::Tone;
use kit::web::texts::count;
use stockmesh_office_proto::v1::StockCount;
use stockmesh_proto::feed::v1::CountState;

pub const COUNTS: &str = "Counts";
pub const COUNT: &str = "Count";
pub const SITE: &str = "Site";
pub const SCOPE: &str = "Stock to count";
pub const STATUS: &str = "Status";
pub const PROGRESS: &str = "Counted lines";
pub const OVER: &str = "Units over";
pub const SHORT: &str = "Units short";
pub const REQUESTED: &str = "Requested";
pub const NO_COUNTS: &str = "No counts here. A count checks the shelves against the records.";
pub const INCOMPLETE: &str = "The sites' history is still being read, so counts may be missing or out of date.";

pub const REQUEST: &str = "Request count";
pub const ITEMS: &str = "Items";
pub const ITEM: &str = "Item";
pub const PICK: &str = "Add an item by name, SKU or barcode";
pub const BINS: &str = "Bins";
pub const BINS_HINT: &str = "Up to 200, separated by commas or spaces.";
pub const ZONE: &str = "Zone";
pub const ALL: &str = "Count all stock at the site";
pub const ALL_HINT: &str = "Makes counts of 200 items each, for a site with up to 10,000 items in stock.";
pub const SHOW_EXPECTED: &str = "Show counters the expected units";
pub const SHOW_EXPECTED_HINT: &str = "Otherwise the count is blind.";
pub const NOTE: &str = "Note";
pub const REQUEST_EFFECT: &str =
    "Choose up to 200 items, bins or a zone, or all stock. The site's staff then count them.";
pub const NO_SITE: &str = "your role requests counts at no site";

pub const DETAILS: &str = "Details";
pub const HISTORY: &str = "History";
pub const LINES: &str = "Lines";
pub const EXPECTED: &str = "Expected";
pub const COUNTED: &str = "Counted";
pub const DIFFERENCE: &str = "Difference";
pub const COUNTER: &str = "Counted by";
pub const RECOUNT: &str = "Recount";
pub const KIND: &str = "Type";
pub const HIDDEN: &str = "–";
pub const NO_LINES: &str = "Nothing is counted yet. Lines appear here as the site counts them.";
pub const BLIND: &str =
    "This count is blind. Expected units show once it is closed, and in review to those who did not count.";
pub const OWN: &str = "You counted, so somebody else reviews this count.";
pub const FOR_REVIEWER: &str = "A store manager or loss prevention reviews this count.";
pub const INTERRUPTED: &str = "The site was recovered while this count was open, and may have lost figures. If it still waits for a review, it is on Today.";
pub const REVIEW: &str = "Review";
pub const REVIEW_EFFECT: &str = "Ticked lines are counted again, and approving books all others. A recount books nothing; without ticks it takes all lines that differ.";
pub const APPROVE: &str = "Approve count";
pub const REQUEST_RECOUNT: &str = "Request recount";
pub const BOOKED: &str = "Booked";
pub const NO_ACTION: &str = "choose to approve, recount or cancel";
pub const ACTIONS: &str = "Actions";
pub const CANCEL: &str = "Cancel count";
pub const CANCEL_EFFECT: &str = "Nothing is booked, and the figures so far are not used.";

kit::texts! {
    title(count_id: &str, site: &str) = "Count {count_id} at {site}";
    progress(counted: u32, lines: u32) = "{counted} of {lines}";
    line(number: u32) = "Line {number}";
    before(counted: i64) = "Before: {counted}";
}

/// Documents with their units; empty: there are none.
pub fn not_received(owed: &[(String, i64)]) -> String {
    let parts = Vec::from_iter(owed.iter().map(|(document, units)| format!("{units} of {document}")));
    if parts.is_empty() { String::new() } else { format!("Not received yet: {}", parts.join(", ")) }
}

pub fn standing(open: usize, in_review: usize) -> String {
    match (open, in_review) {
        (0, _) => "No count is open".to_owned(),
        (_, 0) => format!("{open} open"),
        _ => format!("{open} open, {in_review} in review"),
    }
}

pub fn state(state: CountState) -> (Tone, &'static str) {
    match state {
        CountState::Unspecified | CountState::Requested => (Tone::Neutral, "Requested"),
        CountState::Counting => (Tone::Info, "Counting"),
        CountState::Counted => (Tone::Info, "Counted"),
        CountState::Recount => (Tone::Info, "Recount"),
        CountState::InReview => (Tone::Care, "In review"),
        CountState::Approved => (Tone::Fine, "Approved"),
        CountState::Cancelled => (Tone::Neutral, "Cancelled"),
    }
}

pub fn status(of: &StockCount) -> (Tone, &'static str) {
    if of.is_interrupted { (Tone::Care, "Interrupted") } else { state(of.state()) }
}

pub fn kind(is_blind: bool) -> &'static str {
    if is_blind { "Blind" } else { "Counters see the expected units" }
}

pub fn result(of: &StockCount) -> String {
    let counted = format!("{} of {} counted", of.counted_lines, count(of.lines.into(), "line", "lines"));
    if of.differing_lines == 0 {
        return counted;
    }
    let differing = count(of.differing_lines.into(), "differs", "differ");
    format!("{counted}. {differing}: {} over, {} short", count(of.units_over, "unit", "units"), of.units_short)
}

/// `MUG-1, bin A-1, lot 7`.
pub fn place(item: &str, bin: &str, lot: &str) -> String {
    let parts = [("", item), ("bin ", bin), ("lot ", lot)].into_iter().filter(|(_, value)| !value.is_empty());
    parts.map(|(label, value)| format!("{label}{value}")).collect::<Vec<_>>().join(", ")
}
