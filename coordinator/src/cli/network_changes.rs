//! Lists an import's changes to the network data, by name.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use serde_json::json;
use stockmesh_proto::coordinator::v1::{NetworkData, SplitFallback};
use stockmesh_service::output::OutputFormat;
use stockmesh_service::say;

use super::{Asking, json as told};

/// A named part of network data: kind, name and content.
fn named(data: NetworkData) -> BTreeMap<(&'static str, String), Vec<u8>> {
    let NetworkData { calendars, carriers, sites, channels, profiles, dimensional_cm3_per_kg, groups, rules, calendar } =
        data;
    let mut named = BTreeMap::new();
    for mut calendar in calendars {
        // The service works them out from the time zone.
        calendar.offsets.clear();
        named.insert(("calendar", calendar.name.clone()), calendar.encode_to_vec());
    }
    named.extend(carriers.iter().map(|of| (("carrier", of.name.clone()), of.encode_to_vec())));
    for site in &sites {
        let kinds = site.kinds.iter().map(|kind| format!("every {}", told::node_kind(*kind)));
        let names: Vec<String> = site.nodes.iter().cloned().chain(kinds).collect();
        named.insert(("site", names.join(", ")), site.encode_to_vec());
    }
    named.extend(groups.iter().map(|of| (("group", of.name.clone()), of.encode_to_vec())));
    named.extend(channels.iter().map(|of| (("channel", of.channel.clone()), of.encode_to_vec())));
    for mut profile in profiles {
        if profile.fallback() == SplitFallback::Unspecified {
            profile.set_fallback(SplitFallback::Split);
        }
        named.insert(("profile", profile.name.clone()), profile.encode_to_vec());
    }
    named.extend(rules.iter().map(|of| (("rule", of.name.clone()), of.encode_to_vec())));
    if rules.len() > 1 {
        let order: Vec<&str> = rules.iter().map(|rule| rule.name.as_str()).collect();
        named.insert(("order of", "rules".to_owned()), order.join("\n").into_bytes());
    }
    if !calendar.is_empty() {
        named.insert(("dates_calendar", String::new()), calendar.into_bytes());
    }
    if dimensional_cm3_per_kg != 0 {
        let said = dimensional_cm3_per_kg.to_be_bytes().to_vec();
        named.insert(("dimensional_cm3_per_kg", String::new()), said);
    }
    named
}

/// A change of network data: kind, name and result.
pub(super) type Change = (&'static str, String, &'static str);

/// The changes from `before` to `after`: kind, name, and effect.
pub(super) fn changes(before: NetworkData, after: NetworkData) -> Vec<Change> {
    let (before, after) = (named(before), named(after));
    let all: BTreeSet<&(&str, String)> = before.keys().chain(after.keys()).collect();
    let change = |of: &(&'static str, String)| {
        let what = match (before.get(of), after.get(of)) {
            (None, _) => "added",
            (_, None) => "taken away",
            (Some(before), Some(after)) if before != after => "changed",
            _ => return None,
        };
        Some((of.0, of.1.clone(), what))
    };
    all.into_iter().filter_map(change).collect()
}

pub(super) fn changes_json(changes: &[Change]) -> serde_json::Value {
    changes.iter().map(|(kind, name, what)| json!({ "kind": kind, "name": name, "change": what })).collect()
}

pub(super) fn say_changes(asking: &Asking, changes: &[Change], verb: &str) {
    if asking.output == OutputFormat::Table {
        for (kind, name, what) in changes {
            say!("{kind} {name}{verb}{what}");
        }
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::coordinator::v1::{Calendar, SourcingProfile};

    use super::*;

    #[test]
    fn changes_of_network_data_are_told_by_name() {
        let calendar = |name: &str, time_zone: &str| Calendar {
            name: name.to_owned(),
            time_zone: time_zone.to_owned(),
            ..Calendar::default()
        };
        let profile = SourcingProfile { name: "standard".to_owned(), ..SourcingProfile::default() };
        let before = NetworkData {
            calendars: vec![calendar("uk", "Europe/London"), calendar("de", "Europe/Berlin")],
            profiles: vec![profile.clone()],
            ..NetworkData::default()
        };
        let after = NetworkData {
            calendars: vec![calendar("uk", "Europe/Paris"), calendar("fr", "")],
            profiles: vec![profile],
            ..NetworkData::default()
        };
        let told = changes(before, after);
        let told: Vec<String> = told.iter().map(|(kind, name, what)| format!("{kind} {name} {what}")).collect();
        assert_eq!(told, ["calendar de taken away", "calendar fr added", "calendar uk changed"]);
    }
}
