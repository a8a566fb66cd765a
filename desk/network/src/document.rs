//! Edits of the coordinator's network data, and the names that pages show for its parts.
//!
//! Must not know: pages, the store, the clock.

pub use desk_base::sites::terms_of;
use stockmesh_office_proto::v1::SiteProfile;
use stockmesh_proto::coordinator::v1::{
    Calendar, Carrier, CarrierService, Collection, DistributionGroup, NetworkData, SiteTerms, WeightStep, Zone,
};

/// Start of the names of the calendars that each serve one entry of `sites`.
pub(crate) const OWN_CALENDAR: &str = "dispatch-";
const MAX_NAME: usize = 32;

/// A site's working days and last cut-offs. A cut-off is a minute of the day; 0: the site does not do this.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dispatch {
    /// 1 (Monday) to 7 (Sunday).
    pub weekdays: Vec<u32>,
    pub ship_minute: u32,
    pub pickup_minute: u32,
}

impl Default for Dispatch {
    fn default() -> Self {
        Self { weekdays: (1..=5).collect(), ship_minute: 14 * 60, pickup_minute: 16 * 60 }
    }
}

/// The title, or else the name made readable: `next-day` is "Next day".
pub fn shown(title: &str, name: &str) -> String {
    if !title.is_empty() {
        return title.to_owned();
    }
    let mut letters = name.chars().map(|letter| if letter == '-' { ' ' } else { letter });
    letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect()
}

pub fn carrier_name(data: &NetworkData, carrier: &str) -> String {
    shown(data.carriers.iter().find(|one| one.name == carrier).map_or("", |one| &one.title), carrier)
}

/// With an empty `carrier`, the name that the first carrier with this service gives it.
pub fn service_name(data: &NetworkData, carrier: &str, service: &str) -> String {
    let carriers = data.carriers.iter().filter(|one| carrier.is_empty() || one.name == carrier);
    let found = carriers.flat_map(|one| &one.services).find(|one| one.name == service);
    shown(found.map_or("", |one| &one.title), service)
}

pub fn group_name(data: &NetworkData, group: &str) -> String {
    shown(data.groups.iter().find(|one| one.name == group).map_or("", |one| &one.title), group)
}

/// Shown names of a site's groups.
pub fn groups_of(data: &NetworkData, node: &str) -> Vec<String> {
    let groups = data.groups.iter().filter(|group| group.nodes.iter().any(|one| one == node));
    groups.map(|group| shown(&group.title, &group.name)).collect()
}

pub(crate) fn is_same_title(one: &str, other: &str) -> bool {
    one.trim().to_lowercase() == other.trim().to_lowercase()
}

/// A name of `a-z 0-9 -` for a title, which is not taken yet.
pub(crate) fn new_name(title: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let lower = title.to_lowercase();
    let words: Vec<&str> =
        lower.split(|one: char| !one.is_ascii_alphanumeric()).filter(|one| !one.is_empty()).collect();
    let whole = if words.is_empty() { "name".to_owned() } else { words.join("-") };
    let numbered = |number: usize| {
        let suffix = if number == 1 { String::new() } else { format!("-{number}") };
        format!("{}{suffix}", whole[..whole.len().min(MAX_NAME - suffix.len())].trim_end_matches('-'))
    };
    (1..usize::MAX).map(numbered).find(|name| !is_taken(name)).unwrap_or_default()
}

/// Moves a site to the group with this title, which is added if it is new; with an empty title, out of all groups. A site that is in the group
/// already also stays in its others. An emptied group is removed, unless something refers to it: the coordinator then refuses the data.
pub fn set_group(data: &mut NetworkData, node: &str, title: &str) {
    let title = title.trim();
    if groups_of(data, node).iter().any(|known| is_same_title(known, title)) {
        return;
    }
    data.groups.iter_mut().for_each(|group| group.nodes.retain(|one| one != node));
    match data.groups.iter().position(|group| is_same_title(&shown(&group.title, &group.name), title)) {
        Some(at) => data.groups[at].nodes.push(node.to_owned()),
        None if title.is_empty() => {}
        None => {
            let name = new_name(title, |name| data.groups.iter().any(|group| group.name == name));
            data.groups.push(DistributionGroup { name, nodes: vec![node.to_owned()], title: title.to_owned() });
        }
    }
    let mut groups = std::mem::take(&mut data.groups);
    groups.retain(|group| !group.nodes.is_empty() || is_group_used(data, &group.name));
    data.groups = groups;
}

pub(crate) fn is_group_used(data: &NetworkData, name: &str) -> bool {
    let of_rules = data.rules.iter().flat_map(|rule| &rule.tiers).flat_map(|tier| &tier.groups);
    let of_channels = data.channels.iter().flat_map(|channel| &channel.groups);
    of_rules.chain(of_channels).chain(data.profiles.iter().flat_map(|profile| &profile.groups)).any(|one| one == name)
}

pub(crate) fn calendar_named(data: &NetworkData, name: &str) -> Calendar {
    data.calendars.iter().find(|calendar| calendar.name == name).cloned().unwrap_or_default()
}

/// Adds a carrier that delivers everywhere from Monday to Saturday, if there is none.
pub fn ensure_carrier(data: &mut NetworkData, time_zone: &str) {
    if !data.carriers.is_empty() {
        return;
    }
    let steps = vec![WeightStep { up_to_grams: 30_000, price_minor: 0 }];
    let zones = vec![Zone { name: "all".into(), transit_days: 2, steps, ..Zone::default() }];
    let calendar = Calendar {
        name: "deliveries".into(),
        time_zone: time_zone.into(),
        weekdays: (1..=6).collect(),
        ..Calendar::default()
    };
    let services = vec![CarrierService { name: "standard".into(), zones, hazardous: true, title: String::new() }];
    data.carriers.push(Carrier {
        name: "post".into(),
        calendar: calendar.name.clone(),
        services,
        title: String::new(),
    });
    if data.calendars.iter().all(|known| known.name != calendar.name) {
        data.calendars.push(calendar);
    }
}

/// A collection of every service.
pub(crate) fn all_collections(data: &NetworkData, cut_off_minute: u32) -> Vec<Collection> {
    let of_carrier = |carrier: &Carrier| {
        let collection = |service: &CarrierService| Collection {
            carrier: carrier.name.clone(),
            service: service.name.clone(),
            cut_off_minute,
            weekdays: Vec::new(),
        };
        carrier.services.iter().map(collection).collect::<Vec<_>>()
    };
    data.carriers.iter().flat_map(of_carrier).collect()
}

/// Terms and calendar for a site that had none: the default dispatch, with every service.
pub(crate) fn usual_terms(data: &NetworkData, time_zone: &str) -> (SiteTerms, Calendar) {
    let Dispatch { weekdays, ship_minute, pickup_minute } = Dispatch::default();
    let collections = all_collections(data, ship_minute);
    let terms = SiteTerms { collections, pickup_cut_off_minute: pickup_minute, ..SiteTerms::default() };
    (terms, Calendar { time_zone: time_zone.into(), weekdays, ..Calendar::default() })
}

/// Adds an entry with a calendar of its own, and takes its nodes and kinds out of all other entries.
pub(crate) fn put_terms(data: &mut NetworkData, mut terms: SiteTerms, calendar: Calendar) -> &mut SiteTerms {
    remove_terms(data, &terms.nodes, &terms.kinds);
    let taken: std::collections::BTreeSet<&str> = data.calendars.iter().map(|known| known.name.as_str()).collect();
    let mut names = (1..=taken.len() + 1).map(|number| format!("{OWN_CALENDAR}{number}"));
    terms.calendar = names.find(|name| !taken.contains(name.as_str())).unwrap_or_default();
    data.calendars.push(Calendar { name: terms.calendar.clone(), offsets: Vec::new(), ..calendar });
    let at = data.sites.len();
    data.sites.push(terms);
    &mut data.sites[at]
}

/// Takes nodes and kinds out of their entries. An entry that is left empty goes, with its own calendar.
pub(crate) fn remove_terms(data: &mut NetworkData, nodes: &[String], kinds: &[i32]) {
    for terms in &mut data.sites {
        terms.nodes.retain(|node| !nodes.contains(node));
        terms.kinds.retain(|kind| !kinds.contains(kind));
    }
    let NetworkData { calendars, sites, carriers, calendar: of_dates, .. } = data;
    let (kept, emptied): (Vec<_>, Vec<_>) =
        sites.drain(..).partition(|terms| !terms.nodes.is_empty() || !terms.kinds.is_empty());
    *sites = kept;
    for name in emptied.iter().map(|terms| &terms.calendar).filter(|name| name.starts_with(OWN_CALENDAR)) {
        let mut users = sites.iter().map(|terms| &terms.calendar).chain(carriers.iter().map(|one| &one.calendar));
        if name != of_dates && !users.any(|used| used == name) {
            calendars.retain(|calendar| calendar.name != *name);
        }
    }
}

/// Gives a site an entry and a calendar of its own, so that sites which shared them stay as they are. A site without terms gets the usual ones, in
/// its own time zone or else in `time_zone`.
pub fn own_terms<'a>(data: &'a mut NetworkData, site: &SiteProfile, time_zone: &str) -> &'a mut SiteTerms {
    ensure_carrier(data, time_zone);
    let own_zone = site.details.as_ref().map(|details| details.time_zone.as_str()).filter(|zone| !zone.is_empty());
    let (terms, mut calendar) = match terms_of(data, site) {
        Some(terms) => (terms.clone(), calendar_named(data, &terms.calendar)),
        None => usual_terms(data, time_zone),
    };
    if let Some(zone) = own_zone.filter(|_| !terms.nodes.contains(&site.node)) {
        zone.clone_into(&mut calendar.time_zone);
    }
    put_terms(data, SiteTerms { nodes: vec![site.node.clone()], kinds: Vec::new(), ..terms }, calendar)
}

/// `None` for a site without terms.
pub fn dispatch_of(data: &NetworkData, site: &SiteProfile) -> Option<Dispatch> {
    let terms = terms_of(data, site)?;
    let weekdays = calendar_named(data, &terms.calendar).weekdays;
    let weekdays = if weekdays.is_empty() { Dispatch::default().weekdays } else { weekdays };
    let ship_minute = terms.collections.iter().map(|collection| collection.cut_off_minute).max().unwrap_or(0);
    Some(Dispatch { weekdays, ship_minute, pickup_minute: terms.pickup_cut_off_minute })
}

pub fn set_dispatch(data: &mut NetworkData, site: &SiteProfile, time_zone: &str, chosen: &Dispatch) {
    if dispatch_of(data, site).as_ref() == Some(chosen) {
        return;
    }
    ensure_carrier(data, time_zone);
    let all = all_collections(data, 0);
    let terms = own_terms(data, site, time_zone);
    terms.pickup_cut_off_minute = chosen.pickup_minute;
    if terms.collections.is_empty() {
        terms.collections = all;
    }
    // The choice is the last cut-off. Earlier ones of other carriers stay, unless they would now be later.
    let last = terms.collections.iter().map(|collection| collection.cut_off_minute).max().unwrap_or(0);
    for Collection { cut_off_minute: minute, .. } in &mut terms.collections {
        *minute = if *minute == last { chosen.ship_minute } else { chosen.ship_minute.min(*minute) };
    }
    terms.collections.retain(|collection| collection.cut_off_minute > 0);
    let name = terms.calendar.clone();
    if let Some(calendar) = data.calendars.iter_mut().find(|calendar| calendar.name == name) {
        calendar.weekdays.clone_from(&chosen.weekdays);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_site_gets_its_own_days_and_its_neighbours_keep_theirs() {
        let [york, leeds] = ["york", "leeds"].map(|node| SiteProfile { node: node.into(), ..SiteProfile::default() });
        let collection = |cut_off_minute| Collection { cut_off_minute, ..Collection::default() };
        let shared = SiteTerms {
            nodes: vec!["york".into(), "leeds".into()],
            calendar: "uk".into(),
            collections: vec![collection(600), collection(1_020)],
            shipments_per_day: 80,
            ..SiteTerms::default()
        };
        let uk = Calendar { name: "uk".into(), holidays: vec!["2027-12-25".into()], ..Calendar::default() };
        let (calendars, carriers) = (vec![uk], vec![Carrier::default()]);
        let mut data = NetworkData { calendars, carriers, sites: vec![shared], ..NetworkData::default() };
        let before = dispatch_of(&data, &leeds);
        for ship_minute in [900, 960] {
            let chosen = Dispatch { weekdays: vec![1, 6], ship_minute, pickup_minute: 0 };
            set_dispatch(&mut data, &york, "UTC", &chosen);
            assert_eq!((dispatch_of(&data, &york), dispatch_of(&data, &leeds)), (Some(chosen), before.clone()));
        }
        let terms = terms_of(&data, &york).unwrap();
        assert_eq!((terms.shipments_per_day, terms.collections[0].cut_off_minute), (80, 600));
        assert_eq!((calendar_named(&data, &terms.calendar).holidays.len(), data.calendars.len()), (1, 2));
    }

    #[test]
    fn a_group_is_found_by_its_title_and_goes_with_its_last_site() {
        let mut data = NetworkData::default();
        for (node, title) in [("york", "North & East"), ("leeds", "north & east "), ("bath", "North, East")] {
            set_group(&mut data, node, title);
        }
        let groups: Vec<_> = data.groups.iter().map(|group| (group.name.as_str(), group.nodes.len())).collect();
        assert_eq!(groups, [("north-east", 2), ("north-east-2", 1)]);
        set_group(&mut data, "bath", "");
        assert_eq!((data.groups.len(), groups_of(&data, "leeds")), (1, vec!["North & East".to_owned()]));
    }
}
