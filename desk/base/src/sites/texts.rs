//! Words for sites, and the refusals of their changes.

use kit::web::Tone;
use stockmesh_office_proto::v1::SiteStatus;
use stockmesh_proto::common::v1::NodeKind;

pub const NAME: &str = "Name";
pub const ADDRESS: &str = "Address";
pub const TIME_ZONE: &str = "Time zone";
pub const CLOSED: &str = "Closed";

pub const OTHER_COUNTRY: &str = "a site can't move to another country, because its tax and currency are fixed: close it for good, and add a new one";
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
