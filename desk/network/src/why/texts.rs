//! Texts of the card "Why <site>".

use stockmesh_proto::coordinator::v1::Fence;

pub const CHOICE: &str = "Choice of site";
pub const DECIDED: &str = "Decided";
pub const CHOSEN: &str = "Chosen";
pub const SHIP_FROM: &str = "Ship from…";
pub const NO_OTHERS: &str = "No other site is on record for this decision.";
pub const NO_SITE_THEN: &str = "No site could ship the goods when the order came.";
pub const NOT_RECORDED: &str = "The reasons for this order's site were not recorded.";

pub const TOO_LATE: &str = "Too late";
pub const LATER_IN_RULE: &str = "Later in the rule";
pub const DEARER: &str = "Costs more";
pub const MORE_PARCELS: &str = "More parcels";
pub const SLOWER: &str = "Arrives later";
pub const FARTHER: &str = "Farther away";
pub const NEXT_BEST: &str = "Next best";

kit::texts! {
    why(sites: &str, has_moved: bool) = "Why {sites}{}", if has_moved { " at first" } else { "" };
    asked_back(sites: &str) = "A move, change or cancellation waits for {sites} to give the work back.";
    goes_by(services: &str) = "It now goes by {services}.";
    passed_over(reasons: &str) = "Passed over then: {reasons}.";
    since_then(sites: &str, had_site: bool) = "{} ships from {sites}.", if had_site { "The order has moved since: it" } else { "It" };
    ship_from(parcels: usize) = "Ship from {}", if parcels == 1 { "there" } else { "these" };
}

pub fn by_rule(rule: &str, version: u64) -> String {
    match (rule, version) {
        ("", _) => String::new(),
        (rule, 0) => format!(" by the rule “{rule}”"),
        (rule, version) => format!(" by the rule “{rule}”, version {version}"),
    }
}

/// A reason that reads well after one site's name, and after several.
pub fn fence(fence: Fence, units: i64) -> String {
    let words = match fence {
        Fence::Shelf => return format!("kept {units} for the shelf"),
        Fence::SafetyStock => return format!("kept the last {units} as safety stock"),
        Fence::Partial => return format!("had only {units} of the units"),
        Fence::Unspecified => "could not be used",
        Fence::Unusable => "had not reported stock after a failure",
        Fence::NoRights => "had none",
        Fence::NothingFree => "had none left to promise",
        Fence::Dearer => "had the goods, but offered no better way",
        Fence::Channel => "did not serve this sales channel",
        Fence::Profile => "did not count among this channel's sites",
        Fence::Country => "lay in another country",
        Fence::Distance => "lay too far away",
        Fence::LinkAge => "had been offline for too long",
        Fence::Hazardous => "had no carrier for hazardous goods",
        Fence::Service => "had no carrier for this address and service",
        Fence::Capacity => "had no capacity left",
        Fence::Late => "could not deliver in time",
        Fence::Pickup => "did not match the pickup site",
        Fence::Declined => "had declined the order",
        Fence::Paused => "had paused orders",
        Fence::Closed => "had closed, or would close before shipping",
        Fence::Rule => "had no place in the rule",
        Fence::LaterTier => "came later in the rule",
    };
    words.to_owned()
}
