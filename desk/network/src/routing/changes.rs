//! The differences between two versions of network data, in words.
//!
//! Must not know: pages, the store.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use stockmesh_proto::coordinator::v1::{Calendar, ChannelTerms, NetworkData};

use super::merge::Part;
use super::terms::Subject;
use super::words::{Names, days, joined, service_label};
use crate::document::{calendar_named, shown};

/// An empty `before` or `after`: the part is not there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    pub what: String,
    pub before: String,
    pub after: String,
}

#[derive(Default)]
struct Told {
    label: String,
    words: String,
    /// Content that only files set, and that has no words here.
    untold: Vec<u8>,
}

fn open_days(calendar: &Calendar) -> String {
    let weekdays = days(if calendar.weekdays.is_empty() { &[1, 2, 3, 4, 5] } else { &calendar.weekdays });
    let dates = |words: &str, dates: &[String]| {
        if dates.is_empty() { String::new() } else { format!(", {words} {}", dates.join(", ")) }
    };
    format!("{weekdays}{}{}", dates("not on", &calendar.holidays), dates("also on", &calendar.extra_days))
}

/// `Delivers Mon-Sat`.
pub fn delivery_days(data: &NetworkData, calendar: &str) -> String {
    let days = if calendar.is_empty() { "every day".to_owned() } else { open_days(&calendar_named(data, calendar)) };
    format!("Delivers {days}")
}

/// All parts but the sites' terms.
fn parts(names: &Names, data: &NetworkData) -> BTreeMap<Part, Told> {
    let NetworkData {
        calendars,
        carriers,
        sites: _,
        channels,
        profiles,
        dimensional_cm3_per_kg,
        groups,
        rules,
        calendar,
    } = data;
    let mut parts = BTreeMap::new();
    let mut tell = |part, label: String, words: String, untold| parts.insert(part, Told { label, words, untold });
    for rule in rules {
        tell(Part::Rule(rule.name.clone()), format!("Rule “{}”", rule.name), names.rule(data, rule), Vec::new());
    }
    let order: Vec<&str> = rules.iter().map(|rule| rule.name.as_str()).collect();
    tell(Part::RuleOrder, "Order of the rules".to_owned(), order.join("; "), Vec::new());
    for carrier in carriers {
        let title = shown(&carrier.title, &carrier.name);
        let zone = calendar_named(data, &carrier.calendar).time_zone.into_bytes();
        tell(
            Part::Carrier(carrier.name.clone()),
            format!("Carrier {title}"),
            delivery_days(data, &carrier.calendar),
            zone,
        );
        for service in &carrier.services {
            let label = format!("{title} {}", shown(&service.title, &service.name));
            let zones: Vec<String> = service.zones.iter().map(|zone| shown(&zone.title, &zone.name)).collect();
            let hazardous = if service.hazardous { "; takes hazardous goods" } else { "" };
            let words = format!("Zones: {}{hazardous}", zones.join(", "));
            tell(Part::Service(carrier.name.clone(), service.name.clone()), label.clone(), words, Vec::new());
            for (zone, title) in service.zones.iter().zip(&zones) {
                let part = Part::Zone(carrier.name.clone(), service.name.clone(), zone.name.clone());
                tell(
                    part,
                    format!("{label}, {title}"),
                    format!("{}: {}", names.reach(zone), names.rates(zone)),
                    Vec::new(),
                );
            }
        }
    }
    if *dimensional_cm3_per_kg != 0 {
        tell(Part::Volume, "Volumetric weight".to_owned(), format!("{dimensional_cm3_per_kg} cm³ a kg"), Vec::new());
    }
    for group in groups {
        let sites: BTreeSet<String> = group.nodes.iter().map(|node| names.site(node)).collect();
        let label = format!("Group {}", shown(&group.title, &group.name));
        tell(Part::Group(group.name.clone()), label, joined(&Vec::from_iter(sites), "and"), Vec::new());
    }
    let from_file = || "Set by a file".to_owned();
    for terms in channels {
        let channel = names.locale.channel(&terms.channel);
        let rest = ChannelTerms { channel: String::new(), protected: Vec::new(), ..terms.clone() }.encode_to_vec();
        if !rest.is_empty() {
            tell(Part::Channel(terms.channel.clone()), format!("Terms of the channel {channel}"), from_file(), rest);
        }
        for kept in &terms.protected {
            let label = format!("{} kept for {channel}", names.locale.sku(&kept.item));
            tell(Part::Kept(terms.channel.clone(), kept.item.clone()), label, names.kept(kept), Vec::new());
        }
    }
    for profile in profiles {
        let label = format!("Sourcing profile {}", shown("", &profile.name));
        tell(Part::Profile(profile.name.clone()), label, from_file(), profile.encode_to_vec());
    }
    for one in calendars {
        tell(
            Part::Calendar(one.name.clone()),
            format!("Calendar {}", shown("", &one.name)),
            open_days(one),
            Vec::new(),
        );
    }
    tell(Part::DateZone, "Time zone of dates".to_owned(), calendar_named(data, calendar).time_zone, Vec::new());
    parts
}

fn change(before: Option<&Told>, after: Option<&Told>) -> Change {
    let what = after.or(before).map(|told| told.label.clone()).unwrap_or_default();
    let words = |told: Option<&Told>| told.map(|told| told.words.clone()).unwrap_or_default();
    match (before, after) {
        (Some(old), Some(new)) if old.words == new.words && old.label != new.label => {
            Change { what, before: old.label.clone(), after: new.label.clone() }
        }
        (Some(old), Some(new)) if old.words == new.words && old.untold != new.untold => {
            Change { what, before: words(before), after: "Changed by a file".to_owned() }
        }
        _ => Change { what, before: words(before), after: words(after) },
    }
}

/// Sites with the same change share a line, and a site is not named beside its kind.
fn site_changes(names: &Names, before: &NetworkData, after: &NetworkData) -> Vec<Change> {
    let mut alike: BTreeMap<_, Vec<Subject>> = BTreeMap::new();
    for subject in Subject::all(&[before, after]) {
        let (old, new) = (subject.setting(before, &names.sites), subject.setting(after, &names.sites));
        let kind = subject.above(&names.sites);
        for term in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
            if old.get(term) != new.get(term) {
                let subjects = alike.entry((term.clone(), old.get(term).cloned(), new.get(term).cloned())).or_default();
                if kind.as_ref().is_none_or(|kind| !subjects.contains(kind)) {
                    subjects.push(subject.clone());
                }
            }
        }
    }
    let mut changes = Vec::new();
    for ((term, old, new), subjects) in alike {
        let what = format!("{}: {}", names.subjects(&subjects), names.term(&[after, before], &term));
        changes.push(Change {
            what,
            before: names.value(&term, old.as_ref()),
            after: names.value(&term, new.as_ref()),
        });
    }
    changes
}

pub fn changes(names: &Names, before: &NetworkData, after: &NetworkData) -> Vec<Change> {
    if before == after {
        return Vec::new();
    }
    let (old, new) = (parts(names, before), parts(names, after));
    let order = |one: &NetworkData, other: &NetworkData| -> Vec<String> {
        let common = one.rules.iter().filter(|rule| other.rules.iter().any(|known| known.name == rule.name));
        common.map(|rule| rule.name.clone()).collect()
    };
    let is_new_rule = |part: &Part| matches!(part, Part::Rule(_)) && !old.contains_key(part);
    let is_told = |part: &&Part| match part {
        // Calendars show in the sites and carriers that use them.
        Part::Calendar(_) => false,
        Part::RuleOrder => {
            order(before, after) != order(after, before) || (after.rules.len() > 1 && new.keys().any(is_new_rule))
        }
        _ => true,
    };
    let all: BTreeSet<&Part> = old.keys().chain(new.keys()).filter(is_told).collect();
    let told = all.into_iter().map(|part| change(old.get(part), new.get(part)));
    told.filter(|one| one.before != one.after).chain(site_changes(names, before, after)).collect()
}

/// Some parts as two documents have them.
pub fn compare(names: &Names, one: &NetworkData, other: &NetworkData, wanted: &[Part]) -> Vec<Change> {
    let (old, new) = (parts(names, one), parts(names, other));
    let told = |part: &Part| match part {
        Part::Site(subject, term) => {
            let value = |data| names.value(term, subject.setting(data, &names.sites).get(term));
            let what =
                format!("{}: {}", names.subjects(std::slice::from_ref(subject)), names.term(&[one, other], term));
            Change { what, before: value(one), after: value(other) }
        }
        // Both sides have added the service, so its rates tell the difference.
        Part::Service(carrier, service)
            if old.get(part).map(|told| &told.words) == new.get(part).map(|told| &told.words) =>
        {
            let zones = |parts: &BTreeMap<Part, Told>| {
                let own = parts
                    .iter()
                    .filter(|(part, _)| matches!(part, Part::Zone(of, name, _) if of == carrier && name == service));
                own.map(|(_, told)| format!("{}. {}", told.label, told.words)).collect::<Vec<_>>().join(". ")
            };
            Change { what: service_label(&[one, other], carrier, service), before: zones(&old), after: zones(&new) }
        }
        _ => change(old.get(part), new.get(part)),
    };
    wanted.iter().map(told).collect()
}
