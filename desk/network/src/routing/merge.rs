//! The three-way merge of a draft with the changes that were published since it began.
//!
//! Must not know: words, pages, the store.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_office_proto::v1::SiteProfile;
use stockmesh_proto::coordinator::v1::{
    Calendar, Carrier, CarrierService, ChannelTerms, DistributionGroup, NetworkData,
};

use super::terms::{self, Setting, Subject, Term};
use crate::document::{OWN_CALENDAR, remove_terms};

/// The smallest piece of network data that is changed, merged and told as one. Parts are known by their names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    Rule(String),
    RuleOrder,
    Carrier(String),
    Service(String, String),
    Zone(String, String, String),
    Volume,
    Site(Subject, Term),
    Group(String),
    Channel(String),
    /// A channel and an item.
    Kept(String, String),
    Profile(String),
    Calendar(String),
    DateZone,
}

/// The common base, the draft, and the data in force.
type Three<T> = [T; 3];

struct Merge<'a> {
    conflicts: Vec<Part>,
    takes_theirs: &'a dyn Fn(usize) -> bool,
}

impl Merge<'_> {
    fn value<T: PartialEq>(&mut self, part: impl FnOnce() -> Part, [base, mine, theirs]: Three<T>) -> T {
        if mine == base || mine == theirs {
            return theirs;
        }
        if theirs == base {
            return mine;
        }
        self.conflicts.push(part());
        if (self.takes_theirs)(self.conflicts.len() - 1) { theirs } else { mine }
    }

    /// Merges lists by key. `within` merges an entry that both sides have, or else gives `None`. Without `order`, the order has no meaning.
    fn list<T: PartialEq + Clone>(
        &mut self,
        lists: Three<&Vec<T>>,
        key: fn(&T) -> &String,
        (part, order): (&dyn Fn(String) -> Part, Option<Part>),
        within: impl Fn(&mut Self, Option<&T>, &T, &T) -> Option<T>,
    ) -> Vec<T> {
        let by_key = lists.map(|list| list.iter().map(|one| (key(one), one)).collect::<BTreeMap<_, _>>());
        let is_common = |name: &&String| by_key.iter().all(|map| map.contains_key(*name));
        let orders = lists.map(|list| list.iter().map(key).filter(is_common).collect::<Vec<_>>());
        let is_theirs = order.is_none_or(|part| *self.value(|| part, orders.each_ref()) == orders[2]);
        let (leading, other) = if is_theirs { (lists[2], lists[1]) } else { (lists[1], lists[2]) };
        // An entry that only one side has stays behind its neighbour.
        let led = &by_key[if is_theirs { 2 } else { 1 }];
        let (mut behind, mut neighbour) = (BTreeMap::<Option<&String>, Vec<&String>>::new(), None);
        for name in other.iter().map(key) {
            if led.contains_key(name) {
                neighbour = Some(name);
            } else {
                behind.entry(neighbour).or_default().push(name);
            }
        }
        let mut names = behind.remove(&None).unwrap_or_default();
        for name in leading.iter().map(key) {
            names.push(name);
            names.extend(behind.remove(&Some(name)).unwrap_or_default());
        }
        let mut merged = Vec::new();
        for name in names {
            let three = by_key.each_ref().map(|map| map.get(name).copied());
            let inner =
                if let [base, Some(mine), Some(theirs)] = three { within(self, base, mine, theirs) } else { None };
            merged.extend(inner.or_else(|| self.value(|| part(name.clone()), three).cloned()));
        }
        merged
    }

    fn carrier(&mut self, three: Three<&Carrier>) -> Carrier {
        let name = &three[1].name;
        let (title, calendar) =
            self.value(|| Part::Carrier(name.clone()), three.map(|one| (&one.title, &one.calendar)));
        let services = self.list(
            three.map(|one| &one.services),
            |one| &one.name,
            (&|service| Part::Service(name.clone(), service), None),
            |merge, base, mine, theirs| Some(merge.service(name, [base?, mine, theirs])),
        );
        Carrier { name: name.clone(), calendar: calendar.clone(), services, title: title.clone() }
    }

    fn service(&mut self, carrier: &str, three: Three<&CarrierService>) -> CarrierService {
        let name = &three[1].name;
        let part = || Part::Service(carrier.to_owned(), name.clone());
        let (title, hazardous) = self.value(part, three.map(|one| (&one.title, one.hazardous)));
        let zone = |zone| Part::Zone(carrier.to_owned(), name.clone(), zone);
        let zones = self.list(three.map(|one| &one.zones), |one| &one.name, (&zone, Some(part())), |_, _, _, _| None);
        CarrierService { name: name.clone(), zones, hazardous, title: title.clone() }
    }

    fn group(&mut self, three: Three<&DistributionGroup>) -> DistributionGroup {
        let name = three[1].name.clone();
        let part = |_| Part::Group(name.clone());
        let title = self.value(|| part(String::new()), three.map(|one| &one.title)).clone();
        let nodes = self.list(three.map(|one| &one.nodes), |node| node, (&part, None), |_, _, _, _| None);
        DistributionGroup { name, nodes, title }
    }

    fn channel(&mut self, three: Three<&ChannelTerms>) -> ChannelTerms {
        let name = &three[1].channel;
        let rest = three.map(|one| ChannelTerms { protected: Vec::new(), ..one.clone() });
        let rest = self.value(|| Part::Channel(name.clone()), rest);
        let kept = |item| Part::Kept(name.clone(), item);
        let protected = self.list(three.map(|one| &one.protected), |one| &one.item, (&kept, None), |_, _, _, _| None);
        ChannelTerms { protected, ..rest }
    }

    /// Compares the terms that hold for each site, wherever they are written: one side may have changed its kind, and the other given it an entry.
    fn sites(&mut self, three: Three<&NetworkData>, sites: &[SiteProfile], time_zone: &str, merged: &mut NetworkData) {
        for subject in Subject::all(&three) {
            let [mut base, mine, theirs] = three.map(|data| subject.setting(data, sites));
            if base.is_empty() {
                // Both sides began with the usual terms, so those are nobody's choice.
                base = terms::usual(three[1], time_zone);
                base.retain(|term, _| mine.contains_key(term) && theirs.contains_key(term));
            }
            let mut setting = Setting::new();
            for term in mine.keys().chain(theirs.keys()).collect::<BTreeSet<_>>() {
                let part = || Part::Site(subject.clone(), term.clone());
                let value = self.value(part, [&base, &mine, &theirs].map(|side| side.get(term)));
                setting.extend(value.map(|value| (term.clone(), value.clone())));
            }
            let has_lost_entry = subject.entry(three[0]).is_some() && subject.entry(three[1]).is_none();
            if has_lost_entry || setting.is_empty() {
                let (nodes, kinds) = subject.lists();
                remove_terms(merged, &nodes, &kinds);
            }
            if !setting.is_empty() {
                subject.set(merged, sites, &setting);
            }
        }
    }
}

/// The draft with the others' changes, and the parts that both changed differently. `takes_theirs` decides each conflict, by its position.
pub fn merge(
    three: Three<&NetworkData>,
    sites: &[SiteProfile],
    time_zone: &str,
    takes_theirs: &dyn Fn(usize) -> bool,
) -> (NetworkData, Vec<Part>) {
    let [base, mine, theirs] = three;
    if theirs == base || theirs == mine {
        return (mine.clone(), Vec::new());
    }
    let mut merge = Merge { conflicts: Vec::new(), takes_theirs };
    // The sites' own calendars are merged with their terms.
    let is_own = |calendar: &&Calendar| calendar.name.starts_with(OWN_CALENDAR);
    let shared = three.map(|data| data.calendars.iter().filter(|one| !is_own(one)).cloned().collect::<Vec<_>>());
    let mut calendars = merge.list(shared.each_ref(), |one| &one.name, (&Part::Calendar, None), |_, _, _, _| None);
    calendars.extend(theirs.calendars.iter().filter(is_own).cloned());
    let rules = (&Part::Rule as &dyn Fn(String) -> Part, Some(Part::RuleOrder));
    let mut merged = NetworkData {
        rules: merge.list(three.map(|data| &data.rules), |one| &one.name, rules, |_, _, _, _| None),
        carriers: merge.list(
            three.map(|data| &data.carriers),
            |one| &one.name,
            (&Part::Carrier, None),
            |merge, base, mine, theirs| Some(merge.carrier([base?, mine, theirs])),
        ),
        groups: merge.list(
            three.map(|data| &data.groups),
            |one| &one.name,
            (&Part::Group, None),
            |merge, base, mine, theirs| {
                Some(merge.group([base.unwrap_or(&DistributionGroup::default()), mine, theirs]))
            },
        ),
        channels: merge.list(
            three.map(|data| &data.channels),
            |one| &one.channel,
            (&Part::Channel, None),
            |merge, base, mine, theirs| {
                let plain = ChannelTerms { channel: mine.channel.clone(), ..ChannelTerms::default() };
                Some(merge.channel([base.unwrap_or(&plain), mine, theirs]))
            },
        ),
        profiles: merge.list(
            three.map(|data| &data.profiles),
            |one| &one.name,
            (&Part::Profile, None),
            |_, _, _, _| None,
        ),
        dimensional_cm3_per_kg: merge.value(|| Part::Volume, three.map(|data| data.dimensional_cm3_per_kg)),
        calendar: merge.value(|| Part::DateZone, three.map(|data| &data.calendar)).clone(),
        calendars,
        sites: theirs.sites.clone(),
    };
    merge.sites(three, sites, time_zone, &mut merged);
    (merged, merge.conflicts)
}
