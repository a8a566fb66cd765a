//! Texts of the sites' pages and refusals.

pub const SITES: &str = "Sites";
pub const SITE: &str = "Site";
pub const NO_SITES: &str = "No site is set up yet";
pub const NAME: &str = "Name";
pub const CODE: &str = "Code";
pub const KIND: &str = "Type";
pub const ADDRESS: &str = "Address";
pub const STREET: &str = "Street";
pub const CITY: &str = "Town or city";
pub const REGION: &str = "Region";
pub const POSTAL_CODE: &str = "Postcode";
pub const COUNTRY: &str = "Country";
pub const TIME_ZONE: &str = "Time zone";
pub const ENTITY: &str = "Company";
pub const STATUS: &str = "Status";
pub const LAST_CONTACT: &str = "Last contact";
pub const DETAILS: &str = "Details";
pub const HOURS: &str = "Opening hours";
pub const CLOSED: &str = "Closed";
pub const HOURS_NOT_SET: &str = "No opening hours are set.";
pub const CARRIER: &str = "Carrier";
pub const SERVICE: &str = "Service";
pub const NO_CARRIERS: &str = "No carrier is set to collect here.";

pub const ADD: &str = "Add site";
pub const OPEN_FLOOR: &str = "Open floor";
pub const EDIT: &str = "Edit site";
pub const EDIT_HOURS: &str = "Edit hours";
pub const SAVE: &str = "Save site";
pub const SAVE_HOURS: &str = "Save hours";
pub const SAVED: &str = "Site saved";
pub const HOURS_SAVED: &str = "Opening hours saved";
pub const NAME_HINT: &str = "Shown on all pages in place of the site's code.";
pub const TIME_ZONE_HINT: &str = "Like Europe/Dublin, if it differs from the office's.";
pub const HOURS_HINT: &str = "Write 09:00-17:30, or 9-13, 14-18 with a break. Leave a day empty if the site is closed.";
pub const HOURS_EFFECT: &str = "Carriers' cut-offs and delivery dates stay as they are.";

pub const DETAILS_EFFECT: &str =
    "A new postcode or town moves the site's place. Shipping labels keep their own sender address.";
pub const FILTER: &str = "Filter by name, town or status";
pub const IMPORT: &str = "Import sites";
pub const HISTORY: &str = "History";
pub const ADDED: &str = "Site added";

pub const OPERATION: &str = "Dispatch";
/// Labels of a site's terms.
pub const TERMS: [&str; 4] = ["Group", "Dispatch days", "Cut-off", "Orders a day"];
pub const ORDER_BY: &str = "Order by";
pub const COLLECTS_ON: &str = "Collects on";
pub const EVERY_DISPATCH_DAY: &str = "Every dispatch day";
pub const TERMS_NOT_KNOWN: &str = "Groups, capacities and carriers can't be shown at the moment.";
pub const EDIT_TERMS: &str = "Edit dispatch";
pub const EDIT_SELECTED: &str = "Edit";
pub const SAVE_CHANGES: &str = "Save changes";
pub const TERMS_EFFECT: &str = "An empty field changes nothing. New orders follow the change at once.";
pub const NONE: &str = "none";
pub const NO_LIMIT: &str = "no limit";
pub const GROUP_HINT: &str = "Routing rules can name a group. A new name makes one; “none” takes a site out.";
pub const DAYS_HINT: &str = "Like Mon-Fri, or Mon, Wed, Fri.";
pub const CUT_OFF_HINT: &str = "Of the last collection, like 14:00, or “none”.";
pub const CAPACITY_HINT: &str = "A number, or “no limit”. Further orders go to another site or day.";
pub const WEEK_HINT: &str = "Like Mon-Fri 9-17:30; Sat 9-13. Days that are left out are closed.";
pub const NO_DAYS: &str = "write the days like Mon-Fri, or Mon, Wed, Fri";
pub const NO_WEEK: &str = "write days and hours like Mon-Fri 9-17:30; Sat 9-13";
pub const NO_CUT_OFF: &str = "write the cut-off like 14:00, or none";
pub const NO_CAPACITY: &str = "write a number from 1 to 1000000, or no limit; pause a site that is to ship nothing";
pub const NO_KIND: &str = "write Warehouse, Store, Dark store, 3PL, Drop-ship supplier or FBA";
pub const HOURS_TWICE: &str = "the row also has hours for single days: keep only one of the two";

pub const PLACE: &str = "Place";
pub const PLACE_HELP: &str = "Distances to customers are measured from here.";
pub const BY_POSTCODE: &str = "Located by its postcode.";
pub const BY_TOWN: &str = "Located by its town: its postcode is missing or unknown.";
pub const BY_COUNTRY: &str = "Taken to lie in its country's main city: correct its address or its place.";
pub const BY_HAND: &str = "Set by hand.";
pub const PLACE_DUE: &str = "About to move to its new address.";
pub const CORRECT_PLACE: &str = "Correct place";
pub const POINT: &str = "Latitude and longitude";
pub const POINT_HINT: &str = "As a map shows them, like 50.2632, -5.0510. Empty: the place of its address.";
pub const PLACE_EFFECT: &str = "The place stays until the site's postcode or town changes.";
pub const SAVE_PLACE: &str = "Save place";
pub const PLACE_SAVED: &str = "Place saved";
pub const NO_POINT: &str = "write the latitude and then the longitude, like 50.2632, -5.0510";
pub const NO_COUNTRY: &str = "enter the site's country first";

pub const OPEN: &str = "Open";
pub const PAUSED: &str = "Paused";
pub const CLOSED_FOR_GOOD: &str = "Closed for good";
pub const PAUSE_OR_CLOSE: &str = "Pause or close";
pub const PAUSE: &str = "Pause";
pub const CLOSE_FOR_DAYS: &str = "Close for some days";
pub const CLOSE_FOR_GOOD: &str = "Close for good";
pub const REOPEN: &str = "Reopen";
pub const CANCEL_CLOSURE: &str = "Cancel closure";
pub const CANCELLED: &str = "Closure cancelled";
pub const NO_CHANGE: &str = "Nothing needed to change";
pub const PAUSED_UNTIL: &str = "Paused until";
pub const FIRST_DAY: &str = "First closed day";
pub const LAST_DAY: &str = "Last closed day";
pub const CLOSED_FROM: &str = "Closed from";
pub const LAST_DAY_HINT: &str = "Orders come again the day after.";
pub const FROM_HINT: &str = "Empty: today.";
pub const CLOSED_EFFECT: &str = "A paused or closed site gets no new orders, and its stock is not offered online. \
    Its till and its transfers go on, and it keeps the orders that it has: ship them, or move them to another site.";
pub const PAUSE_HELP: &str = "From now on, for a site that has too much to do.";
pub const CLOSE_HELP: &str = "For a refit or a holiday. Orders that could not leave before it go to other sites.";
pub const FOR_GOOD_HELP: &str =
    "Planning sends it no more stock. Its stock stays in the books until you transfer it or write it off.";
pub const ITS_ORDERS: &str = "Show its orders";
pub const ITS_STOCK: &str = "Show its stock";
pub const DAY_IS_OVER: &str = "this day is over";
pub const ENDS_BEFORE: &str = "the last day is before the first";
pub const TOO_FAR: &str = "this day is too far ahead";
pub const NEEDS_UPGRADE: &str = "this needs the last step of the upgrade: ask your operator to raise the feature level";

kit::texts! {
    edit(site: &str) = "Edit {site}";
    no_site(id: &str) = "there is no site “{id}”";
    hours_of(site: &str) = "Opening hours of {site}";
    place_of(site: &str) = "Place of {site}";
    online(online: usize, open: usize) = "{online} of {open} online";
    sites(count: usize) = "{count} {}", if count == 1 { "site" } else { "sites" };
    and_more(count: usize) = " and {count} more";
    edit_all(count: usize) = "Edit all {count}";
    being_added(count: usize) = "Being added: {}.", sites(count);
    choose_sites(limit: usize) = "choose 1 to {limit} sites";
    saved(sites: &str) = "{sites} saved";
    far_from_address(point: &str) = "this is far from the site's postcode, which lies at {point}: check the order and the minus signs";
    pause_or_close(sites: &str) = "Pause or close {sites}";
    paused(sites: &str) = "{sites} paused";
    closure_saved(sites: &str) = "Closure of {sites} saved";
    reopened(sites: &str) = "{sites} reopened";
    closes_for_good(first: &str) = "Closes for good on {first}";
    until(state: &str, last: &str) = "{state} until {last}";
    between(state: &str, first: &str, last: &str) = "{state} from {first} until {last}";
}
