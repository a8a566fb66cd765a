//! Texts of the sites' pages and refusals.

use kit::web::Tone;
use stockmesh_office_proto::v1::SiteStatus;
use stockmesh_proto::common::v1::NodeKind;

pub const SITES: &str = "Sites";
pub const SITE: &str = "Site";
pub const FILTER: &str = "Filter by name or town";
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
pub const WEEKDAYS: [&str; 7] = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
pub const CARRIERS: &str = "Carriers";
pub const CARRIER: &str = "Carrier";
pub const SERVICE: &str = "Service";
pub const CUT_OFF: &str = "Order by";
pub const DAYS: &str = "Collects on";
pub const NO_CARRIERS: &str = "No carrier is set to collect here.";
pub const CARRIERS_NOT_KNOWN: &str = "The carriers can't be shown at the moment.";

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
pub const DETAILS_EFFECT: &str = "Shipping labels keep their own sender address.";
pub const HOURS_EFFECT: &str = "Carriers' cut-offs and delivery dates stay as they are.";

pub const NO_TIME_ZONE: &str = "this is no time zone: write it like Europe/London";
pub const NO_WEEKDAY: &str = "a weekday is 1 (Monday) to 7 (Sunday)";
pub const NO_HOURS: &str = "write the hours like 09:00-17:30";
pub const NO_SPAN: &str = "a site closes after it opens, and by 24:00: enter hours after midnight on the next day";
pub const OVERLAP: &str = "two spans of one day overlap";
pub const CHANGED_MEANWHILE: &str = "somebody has changed this site meanwhile: open it again";

kit::texts! {
    no_site(id: &str) = "there is no site “{id}”";
    name_taken(other: &str) = "this is the name or code of {other}";
    too_many_spans(limit: usize) = "a day has at most {limit} spans";
    edit(site: &str) = "Edit {site}";
    hours_of(site: &str) = "Opening hours of {site}";
    online(online: usize, open: usize) = "{online} of {open} online";
}

pub fn kind(kind: NodeKind) -> &'static str {
    match kind {
        NodeKind::Unspecified => "",
        NodeKind::DistributionCenter => "Warehouse",
        NodeKind::Store => "Store",
        NodeKind::DarkStore => "Dark store",
        NodeKind::ThirdPartyLogistics => "Logistics partner",
        NodeKind::DropShipSupplier => "Drop-ship supplier",
        NodeKind::MarketplaceWarehouse => "Amazon's warehouses (FBA)",
    }
}

/// A status with its colour, its word, and its meaning unless all is well.
pub fn status(status: SiteStatus) -> (Tone, &'static str, &'static str) {
    match status {
        SiteStatus::Online => (Tone::Fine, "Online", ""),
        SiteStatus::Unspecified => {
            (Tone::Care, "No contact", "This site has not contacted the office since the office's system last started.")
        }
        SiteStatus::Offline => (
            Tone::Stop,
            "Offline",
            "This site has lost contact with the office. If it is running, it goes on selling and catches up later.",
        ),
        SiteStatus::Recovering => {
            (Tone::Care, "Recovering", "This site gets no orders until it has reported its stock after a restore.")
        }
        SiteStatus::Retired => (Tone::Neutral, "Retired", "This site was declared lost, and gets no orders."),
    }
}

/// Days of a collection; none: every day on which the site works.
pub fn collection_days(weekdays: &[u32]) -> String {
    let days = (1..).zip(WEEKDAYS).filter(|(weekday, _)| weekdays.contains(weekday));
    let days: Vec<&str> = days.map(|(_, name)| &name[..3]).collect();
    if days.is_empty() { "Every working day".to_owned() } else { days.join(", ") }
}

pub const EDIT_DISPATCH: &str = "Edit dispatch days";
