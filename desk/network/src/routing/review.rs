//! Problems and warnings of network data, each with the name and the address of its part.
//!
//! Must not know: the store, other services.

use kit::web::problem::for_people;
use kit::web::request::address;
use stockmesh_office_proto::v1::SiteStatus;
use stockmesh_proto::coordinator::v1::{
    CarrierService, NetworkData, NetworkDataProblem, RoutingRule, RuleConditions, Zone,
};
use stockmesh_types::Reject;

use super::terms::{KINDS, Subject};
use super::words::{Names, service_label};
use super::{CARRIERS, GROUP, KEPT, RULE, SERVICE, TERMS, ZONE};
use crate::document::{service_name, shown, terms_of};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub what: String,
    /// Empty for a part that no page edits.
    pub href: String,
    pub message: String,
}

/// Checks that each prefix can begin a postcode of one of the countries.
pub fn check_prefixes(countries: &[String], prefixes: &[String]) -> Result<(), Reject> {
    for prefix in prefixes {
        let checks = || countries.iter().map(|country| stockmesh_places::check_postal_prefix(country, prefix));
        if !checks().any(|check| check.is_ok()) {
            checks().next().transpose()?;
        }
    }
    Ok(())
}

/// Whether a list of choices takes all that another takes. An empty list takes everything.
fn takes_all(wide: &[String], narrow: &[String], takes: impl Fn(&str, &str) -> bool) -> bool {
    wide.is_empty() || (!narrow.is_empty() && narrow.iter().all(|one| wide.iter().any(|other| takes(other, one))))
}

fn covers_area(wide: (&[String], &[String]), narrow: (&[String], &[String])) -> bool {
    // Without a country, Britain's prefixes are the strictest reading.
    let country = if let [only] = narrow.0 { only.as_str() } else { "GB" };
    takes_all(wide.0, narrow.0, str::eq)
        && takes_all(wide.1, narrow.1, |wide, narrow| {
            wide == narrow || stockmesh_places::has_prefix(country, narrow, wide)
        })
}

/// Whether every order that fits `later` fits `earlier`.
pub fn hides(earlier: &RoutingRule, later: &RoutingRule) -> bool {
    let [wide, narrow] = [earlier, later].map(|rule| rule.conditions.clone().unwrap_or_default());
    let has_value = |of: &RuleConditions| of.min_value_minor != 0 || of.max_value_minor != 0;
    let takes_value = has_value(&narrow)
        && wide.currency_code == narrow.currency_code
        && wide.min_value_minor <= narrow.min_value_minor
        && (wide.max_value_minor == 0 || (1..=wide.max_value_minor).contains(&narrow.max_value_minor));
    let [outer, inner] = [&wide, &narrow].map(|of| of.dates.clone().unwrap_or_default());
    takes_all(&wide.channels, &narrow.channels, str::eq)
        && covers_area((&wide.countries, &wide.postal_prefixes), (&narrow.countries, &narrow.postal_prefixes))
        && takes_all(&wide.services, &narrow.services, str::eq)
        && takes_all(&wide.categories, &narrow.categories, str::eq)
        && (!has_value(&wide) || takes_value)
        && outer.first_date <= inner.first_date
        && (outer.last_date.is_empty() || (!inner.last_date.is_empty() && inner.last_date <= outer.last_date))
}

/// The reason that the rule at a position never applies.
pub fn hidden_rule(rules: &[RoutingRule], at: usize) -> Option<String> {
    let earlier = rules[..at].iter().find(|earlier| hides(earlier, &rules[at]))?;
    Some(format!("Never applies: “{}” comes earlier, and fits all its orders.", earlier.name))
}

/// Whether every address of `later` lies in `earlier`.
pub fn covers(earlier: &Zone, later: &Zone) -> bool {
    covers_area((&earlier.countries, &earlier.postal_prefixes), (&later.countries, &later.postal_prefixes))
        && (earlier.max_distance_km == 0 || (1..=earlier.max_distance_km).contains(&later.max_distance_km))
}

pub fn hidden_zone(zones: &[Zone], at: usize) -> Option<String> {
    let earlier = zones[..at].iter().find(|earlier| covers(earlier, &zones[at]))?;
    let name = shown(&earlier.title, &earlier.name);
    Some(format!(
        "Never used: {name} comes earlier, and covers all its addresses. Give each zone its countries or postcodes."
    ))
}

pub fn is_free(service: &CarrierService) -> bool {
    service.zones.iter().all(|zone| zone.further_kg_minor == 0 && zone.steps.iter().all(|step| step.price_minor == 0))
}

pub fn subject_key(subject: &Subject) -> String {
    match subject {
        Subject::Kind(kind) => format!("kind:{kind}"),
        Subject::Node(node) => node.clone(),
    }
}

fn of_sites(names: &Names, subjects: &[Subject]) -> (String, String) {
    let keys: Vec<String> = subjects.iter().take(50).map(subject_key).collect();
    (names.subjects(subjects), address(TERMS, &keys.iter().map(|key| ("key", key.as_str())).collect::<Vec<_>>()))
}

/// Name and address of the part at a path like `carriers[0].services[1].zones[2].steps`.
fn locate(names: &Names, data: &NetworkData, path: &str) -> Option<(String, String)> {
    let step = |step: &str| step.strip_suffix(']')?.split_once('[')?.1.parse::<usize>().ok();
    let at: Vec<usize> = path.split('.').map_while(step).collect();
    let first = *at.first()?;
    Some(match path.split('[').next()? {
        "rules" => {
            let name = &data.rules.get(first)?.name;
            (format!("Rule “{name}”"), address(RULE, &[("rule", name)]))
        }
        "carriers" => {
            let carrier = data.carriers.get(first)?;
            let Some(service) = at.get(1).and_then(|at| carrier.services.get(*at)) else {
                return Some((shown(&carrier.title, &carrier.name), CARRIERS.to_owned()));
            };
            let label = service_label(&[data], &carrier.name, &service.name);
            let of = [("carrier", carrier.name.as_str()), ("service", service.name.as_str())];
            match at.get(2).and_then(|at| service.zones.get(*at)) {
                Some(zone) => (
                    format!("{label}, {}", shown(&zone.title, &zone.name)),
                    address(ZONE, &[of[0], of[1], ("zone", &zone.name)]),
                ),
                None => (label, address(SERVICE, &of)),
            }
        }
        "sites" => of_sites(names, &Subject::of(data.sites.get(first)?).collect::<Vec<_>>()),
        "calendars" => {
            let name = &data.calendars.get(first)?.name;
            let users: Vec<Subject> =
                data.sites.iter().filter(|one| one.calendar == *name).flat_map(Subject::of).collect();
            if users.is_empty() {
                (format!("Calendar {}", shown("", name)), String::new())
            } else {
                of_sites(names, &users)
            }
        }
        "groups" => {
            let group = data.groups.get(first)?;
            (format!("Group {}", shown(&group.title, &group.name)), address(GROUP, &[("group", &group.name)]))
        }
        "channels" => {
            let terms = data.channels.get(first)?;
            let channel = names.locale.channel(&terms.channel);
            match at.get(1).filter(|_| path.contains(".protected[")).and_then(|at| terms.protected.get(*at)) {
                Some(kept) => (format!("{} kept for {channel}", names.locale.sku(&kept.item)), KEPT.to_owned()),
                None => (format!("Channel {channel}"), String::new()),
            }
        }
        _ => (format!("Sourcing profile {}", shown("", &data.profiles.get(first)?.name)), String::new()),
    })
}

fn at_path(names: &Names, data: &NetworkData, path: &str, message: String) -> Finding {
    let (what, href) = locate(names, data, path).unwrap_or_else(|| ("The whole draft".to_owned(), String::new()));
    Finding { what, href, message }
}

/// The coordinator's reason that no site can meet a rule, with names in place of codes.
fn unmet(names: &Names, data: &NetworkData, message: &str) -> Option<String> {
    let (_, reason) = message.strip_prefix("no site can meet the rule ")?.rsplit_once(": ")?;
    let (mut words, mut before) = (Vec::new(), "");
    for word in reason.split(' ') {
        words.push(match before {
            "channel" => names.locale.channel(word),
            "service" => service_name(data, "", word),
            "to" => names.locale.country(word),
            _ => word.to_owned(),
        });
        before = word;
    }
    Some(format!("No site can meet it: {}.", words.join(" ")))
}

/// A problem that the coordinator has found.
pub fn named(names: &Names, data: &NetworkData, problem: &NetworkDataProblem) -> Finding {
    let missing = problem.message.strip_prefix("there is no ").and_then(|rest| rest.split_once(" \""));
    let message = match missing.and_then(|(kind, rest)| Some((kind, rest.split_once("\"; ")?.0))) {
        Some((kind, name)) => {
            format!("It uses the {kind} {}, which the draft has removed. Open it, and take that out.", shown("", name))
        }
        None => unmet(names, data, &problem.message)
            .unwrap_or_else(|| names.locale.with_site_names(&for_people(&problem.message))),
    };
    at_path(names, data, &problem.field, message)
}

/// Problems that the coordinator would accept: postcodes of another country, and zones that no parcel reaches.
pub fn problems(names: &Names, data: &NetworkData) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut add =
        |path: &str, message: Option<String>| found.extend(message.map(|text| at_path(names, data, path, text)));
    let postcodes = |countries, prefixes| check_prefixes(countries, prefixes).err().map(|one| for_people(&one.message));
    for (at, rule) in data.rules.iter().enumerate() {
        let wrong = rule.conditions.as_ref().and_then(|of| postcodes(&of.countries, &of.postal_prefixes));
        add(&format!("rules[{at}]"), wrong);
    }
    for (first, carrier) in data.carriers.iter().enumerate() {
        for (second, service) in carrier.services.iter().enumerate() {
            for (at, zone) in service.zones.iter().enumerate() {
                let path = format!("carriers[{first}].services[{second}].zones[{at}]");
                add(&path, postcodes(&zone.countries, &zone.postal_prefixes));
                add(&path, hidden_zone(&service.zones, at));
            }
        }
    }
    found
}

/// Things that may be meant, and rarely are.
pub fn warnings(names: &Names, data: &NetworkData) -> Vec<Finding> {
    let hidden = |at| Some(at_path(names, data, &format!("rules[{at}]"), hidden_rule(&data.rules, at)?));
    let mut found: Vec<Finding> = (0..data.rules.len()).filter_map(hidden).collect();
    let has_prices = !data.carriers.iter().flat_map(|carrier| &carrier.services).all(is_free);
    for (first, carrier) in data.carriers.iter().enumerate() {
        for (second, service) in carrier.services.iter().enumerate() {
            let mut collections = data.sites.iter().flat_map(|terms| &terms.collections);
            let message = if !collections.any(|one| one.carrier == carrier.name && one.service == service.name) {
                "It collects at no site, so no order ships with it."
            } else if has_prices && is_free(service) {
                "It has no prices, so it wins against every service that has."
            } else {
                continue;
            };
            found.push(at_path(names, data, &format!("carriers[{first}].services[{second}]"), message.to_owned()));
        }
    }
    let open = names.sites.iter().filter(|site| site.status() != SiteStatus::Retired && KINDS.contains(&site.kind()));
    let idle = open.filter(|site| terms_of(data, site).is_some_and(|terms| terms.collections.is_empty()));
    let idle: Vec<Subject> = idle.map(|site| Subject::Node(site.node.clone())).collect();
    if !idle.is_empty() {
        let (what, href) = of_sites(names, &idle);
        found.push(Finding {
            what,
            href,
            message: "No carrier collects there, so no parcel ships from there.".to_owned(),
        });
    }
    found
}
