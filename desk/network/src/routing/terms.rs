//! A site's terms as single values, which forms edit, the merge compares and the history tells one by one.
//!
//! Must not know: pages, the store, the clock.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_office_proto::v1::SiteProfile;
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::{
    Calendar, Collection, DateRange, DayCapacity, HandlingCosts, NetworkData, SiteTerms,
};

use crate::document::{Dispatch, calendar_named, own_terms, put_terms, terms_of, usual_terms};

/// Kinds of sites that ship by the business's own terms.
pub const KINDS: [NodeKind; 5] = [
    NodeKind::DistributionCenter,
    NodeKind::Store,
    NodeKind::DarkStore,
    NodeKind::ThirdPartyLogistics,
    NodeKind::DropShipSupplier,
];
/// The calendar of the business's time zone. `network import` knows by its name that pages have saved to the data.
pub const OFFICE_CALENDAR: &str = "office-dates";

/// The owner of terms. Kinds sort first, so they are set before the sites that follow them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    Kind(i32),
    Node(String),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Term {
    Weekdays,
    Holidays,
    ExtraDays,
    TimeZone,
    /// Of a carrier and its service.
    CutOff(String, String),
    CollectedOn(String, String),
    PerDay,
    OnWeekday(u32),
    /// Capacity from a first to a last date, on some weekdays.
    OnDates(String, String, Vec<u32>),
    PerHour,
    Opens,
    Preparation,
    Release,
    PerShipment,
    PerUnit,
    Shelf,
    Pickup,
    BringPickups,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Value {
    Number(i64),
    Days(Vec<u32>),
    Dates(Vec<String>),
    Text(String),
}

/// The terms that are set.
pub type Setting = BTreeMap<Term, Value>;

fn sorted<T: Ord + Clone>(list: &[T]) -> Vec<T> {
    list.iter().cloned().collect::<BTreeSet<_>>().into_iter().collect()
}

fn dated_term(capacity: &DayCapacity) -> Option<Term> {
    let DateRange { first_date, last_date } = capacity.dates.clone()?;
    Some(Term::OnDates(first_date, last_date, sorted(&capacity.weekdays)))
}

fn flatten(terms: &SiteTerms, calendar: &Calendar) -> Setting {
    let SiteTerms {
        nodes: _,
        kinds: _,
        calendar: _,
        collections,
        shipments_per_day,
        preparation_days,
        handling,
        pickup_cut_off_minute,
        release_minutes,
        bring_pickups,
        shipments_per_hour,
        opens_minute,
        capacities,
        shelf_units,
    } = terms;
    let numbers = [
        (Term::PerDay, i64::from(*shipments_per_day)),
        (Term::PerHour, i64::from(*shipments_per_hour)),
        (Term::Opens, i64::from(*opens_minute)),
        (Term::Preparation, i64::from(*preparation_days)),
        (Term::Release, i64::from(*release_minutes)),
        (Term::Shelf, *shelf_units),
        (Term::Pickup, i64::from(*pickup_cut_off_minute)),
        (Term::BringPickups, i64::from(*bring_pickups)),
    ];
    let set = numbers.into_iter().filter(|(_, number)| *number != 0);
    let mut setting: Setting = set.map(|(term, number)| (term, Value::Number(number))).collect();
    let weekdays = if calendar.weekdays.is_empty() { Dispatch::default().weekdays } else { sorted(&calendar.weekdays) };
    let zone = if calendar.time_zone.is_empty() { "UTC" } else { &calendar.time_zone };
    setting.extend([(Term::Weekdays, Value::Days(weekdays)), (Term::TimeZone, Value::Text(zone.to_owned()))]);
    for (term, dates) in [(Term::Holidays, &calendar.holidays), (Term::ExtraDays, &calendar.extra_days)] {
        setting.extend((!dates.is_empty()).then(|| (term, Value::Dates(sorted(dates)))));
    }
    if let Some(costs) = handling {
        setting.insert(Term::PerShipment, Value::Number(costs.per_shipment_minor));
        setting.insert(Term::PerUnit, Value::Number(costs.per_unit_minor));
    }
    for Collection { carrier, service, cut_off_minute, weekdays } in collections {
        setting.insert(Term::CutOff(carrier.clone(), service.clone()), Value::Number(i64::from(*cut_off_minute)));
        if !weekdays.is_empty() {
            setting.insert(Term::CollectedOn(carrier.clone(), service.clone()), Value::Days(sorted(weekdays)));
        }
    }
    for capacity in capacities {
        let days = (1..=7).filter(|day| capacity.weekdays.is_empty() || capacity.weekdays.contains(day));
        for term in dated_term(capacity).map_or_else(|| days.map(Term::OnWeekday).collect(), |term| vec![term]) {
            setting.entry(term).or_insert(Value::Number(i64::from(capacity.shipments)));
        }
    }
    setting
}

/// Dated capacities in the order of `before`, as the first that fits a day holds. A new one goes first, but behind those that lie within it.
fn dated_capacities(setting: &Setting, before: &[DayCapacity]) -> Vec<Term> {
    let mut order: Vec<Term> = before.iter().filter_map(dated_term).filter(|term| setting.contains_key(term)).collect();
    for term in setting.keys() {
        let Term::OnDates(first, last, _) = term else { continue };
        let is_within = |other: &Term| matches!(other, Term::OnDates(from, until, _) if from >= first && (last.is_empty() || (!until.is_empty() && until <= last)));
        if !order.contains(term) {
            order.insert(order.iter().rposition(is_within).map_or(0, |at| at + 1), term.clone());
        }
    }
    order
}

fn build(setting: &Setting, before: &[DayCapacity]) -> (SiteTerms, Calendar) {
    let number = |term: &Term| if let Some(Value::Number(number)) = setting.get(term) { *number } else { 0 };
    let small = |term: &Term| u32::try_from(number(term)).unwrap_or(u32::MAX);
    let days = |term: &Term| if let Some(Value::Days(days)) = setting.get(term) { days.clone() } else { Vec::new() };
    let dates = |term: &Term| if let Some(Value::Dates(all)) = setting.get(term) { all.clone() } else { Vec::new() };
    let collection = |term: &Term| {
        let Term::CutOff(carrier, service) = term.clone() else { return None };
        let weekdays = days(&Term::CollectedOn(carrier.clone(), service.clone()));
        Some(Collection { carrier, service, cut_off_minute: small(term), weekdays })
    };
    let capacity = |term: Term| {
        let shipments = small(&term);
        match term {
            Term::OnDates(first_date, last_date, weekdays) => {
                Some(DayCapacity { weekdays, dates: Some(DateRange { first_date, last_date }), shipments })
            }
            Term::OnWeekday(day) if setting.contains_key(&Term::OnWeekday(day)) => {
                Some(DayCapacity { weekdays: vec![day], dates: None, shipments })
            }
            _ => None,
        }
    };
    let capacities = dated_capacities(setting, before).into_iter().chain((1..=7).map(Term::OnWeekday));
    let has_handling = setting.contains_key(&Term::PerShipment) || setting.contains_key(&Term::PerUnit);
    let handling =
        HandlingCosts { per_shipment_minor: number(&Term::PerShipment), per_unit_minor: number(&Term::PerUnit) };
    let terms = SiteTerms {
        collections: setting.keys().filter_map(collection).collect(),
        shipments_per_day: small(&Term::PerDay),
        preparation_days: small(&Term::Preparation),
        handling: has_handling.then_some(handling),
        pickup_cut_off_minute: small(&Term::Pickup),
        release_minutes: small(&Term::Release),
        bring_pickups: number(&Term::BringPickups) != 0,
        shipments_per_hour: small(&Term::PerHour),
        opens_minute: small(&Term::Opens),
        capacities: capacities.filter_map(capacity).collect(),
        shelf_units: number(&Term::Shelf),
        ..SiteTerms::default()
    };
    let calendar = Calendar {
        time_zone: if let Some(Value::Text(zone)) = setting.get(&Term::TimeZone) {
            zone.clone()
        } else {
            String::new()
        },
        weekdays: days(&Term::Weekdays),
        holidays: dates(&Term::Holidays),
        extra_days: dates(&Term::ExtraDays),
        ..Calendar::default()
    };
    (terms, calendar)
}

impl Subject {
    /// Subjects of one entry.
    pub fn of(terms: &SiteTerms) -> impl Iterator<Item = Self> {
        terms.kinds.iter().copied().map(Self::Kind).chain(terms.nodes.iter().cloned().map(Self::Node))
    }

    /// All that have an entry in any of these documents.
    pub fn all(documents: &[&NetworkData]) -> BTreeSet<Self> {
        documents.iter().flat_map(|data| &data.sites).flat_map(Self::of).collect()
    }

    /// A site's kind.
    pub fn above(&self, sites: &[SiteProfile]) -> Option<Self> {
        let Self::Node(node) = self else { return None };
        sites.iter().find(|site| site.node == *node).map(|site| Self::Kind(site.kind))
    }

    /// The entry that names it.
    pub fn entry<'a>(&self, data: &'a NetworkData) -> Option<&'a SiteTerms> {
        data.sites.iter().find(|terms| match self {
            Self::Kind(kind) => terms.kinds.contains(kind),
            Self::Node(node) => terms.nodes.contains(node),
        })
    }

    fn terms<'a>(&self, data: &'a NetworkData, sites: &[SiteProfile]) -> Option<&'a SiteTerms> {
        self.entry(data).or_else(|| self.above(sites)?.entry(data))
    }

    /// Its own terms, or else those of its kind; empty without either.
    pub fn setting(&self, data: &NetworkData, sites: &[SiteProfile]) -> Setting {
        let terms = self.terms(data, sites);
        terms.map(|terms| flatten(terms, &calendar_named(data, &terms.calendar))).unwrap_or_default()
    }

    /// As the two lists of an entry.
    pub fn lists(&self) -> (Vec<String>, Vec<i32>) {
        match self {
            Self::Kind(kind) => (Vec::new(), vec![*kind]),
            Self::Node(node) => (vec![node.clone()], Vec::new()),
        }
    }

    /// Gives it these terms, in an entry of its own unless they hold already.
    pub fn set(&self, data: &mut NetworkData, sites: &[SiteProfile], setting: &Setting) {
        let before = self.terms(data, sites).map_or(&[][..], |terms| &terms.capacities);
        let (terms, calendar) = build(setting, before);
        if flatten(&terms, &calendar) != self.setting(data, sites) {
            let (nodes, kinds) = self.lists();
            put_terms(data, SiteTerms { nodes, kinds, ..terms }, calendar);
        }
    }
}

/// Sets or clears terms of sites and kinds. A kind includes its sites that have terms of their own.
pub fn edit(
    data: &mut NetworkData,
    sites: &[SiteProfile],
    subjects: &BTreeSet<Subject>,
    change: impl Fn(&mut Setting),
) {
    let of_kinds = sites.iter().filter(|site| subjects.contains(&Subject::Kind(site.kind)));
    let mut all = subjects.clone();
    all.extend(of_kinds.map(|site| Subject::Node(site.node.clone())).filter(|site| site.entry(data).is_some()));
    for subject in all {
        let mut setting = subject.setting(data, sites);
        if !setting.is_empty() {
            change(&mut setting);
            subject.set(data, sites, &setting);
        }
    }
}

/// The terms that a site begins with.
pub fn usual(data: &NetworkData, time_zone: &str) -> Setting {
    let (terms, calendar) = usual_terms(data, time_zone);
    flatten(&terms, &calendar)
}

/// Adds the parts that pages take care of. Once there are carriers, every kind gets terms: a site without any would look free, and win every order.
/// Dates of rules and of kept stock get the business's time zone.
pub fn complete(data: &mut NetworkData, sites: &[SiteProfile], time_zone: &str) {
    if !data.carriers.is_empty() {
        for site in sites.iter().filter(|site| KINDS.contains(&site.kind())) {
            let zone = site.details.as_ref().map_or("", |details| &details.time_zone);
            if !["", time_zone].contains(&zone) && terms_of(data, site).is_none() {
                own_terms(data, site, time_zone);
            }
        }
        for kind in KINDS.map(|kind| Subject::Kind(kind.into())) {
            if kind.entry(data).is_none() {
                let setting = usual(data, time_zone);
                kind.set(data, sites, &setting);
            }
        }
    }
    let office = Calendar { name: OFFICE_CALENDAR.into(), time_zone: time_zone.into(), ..Calendar::default() };
    match data.calendars.iter_mut().find(|calendar| calendar.name == OFFICE_CALENDAR) {
        Some(known) => known.time_zone = office.time_zone,
        None => data.calendars.push(office),
    }
    let mut kept = data.channels.iter().flat_map(|channel| &channel.protected);
    let mut conditions = data.rules.iter().filter_map(|rule| rule.conditions.as_ref());
    if data.calendar.is_empty() && (kept.any(|one| one.dates.is_some()) || conditions.any(|one| one.dates.is_some())) {
        data.calendar = OFFICE_CALENDAR.into();
    }
}
