//! The form of a carrier's service. A new one gets its first rates and its collections in the same step.
//!
//! Must not know: the shapes of rate cards.

use std::collections::BTreeSet;

use kit::web::request::{Form, Visitor};
use kit::web::upload::{self, Upload};
use kit::web::{Editor, Field, Head, Reply, Tone, card, notice};
use maud::html;
use stockmesh_office_proto::v1::SiteProfile;
use stockmesh_proto::coordinator::v1::{Calendar, Carrier, CarrierService, NetworkData, Zone};
use stockmesh_tables::Fault;
use stockmesh_types::{Currency, Reject};

use super::zone::{self, COUNTRIES, TRANSIT};
use super::{CARRIER_KEY, SERVICE_KEY, find, rate_card};
use crate::document::{calendar_named, ensure_carrier, is_same_title, new_name, shown};
use crate::routing::draft::{Draft, fingerprint};
use crate::routing::entries::{self, invalid};
use crate::routing::pages::{SAVE, SAVE_EFFECT, SEEN, check_seen, form_of, open_sites, refused, saved, small, yes};
use crate::routing::review::{is_free, subject_key};
use crate::routing::terms::{self, KINDS, Subject, Term, Value};
use crate::routing::words::{self, Names, service_label};
use crate::routing::{CARRIERS, SERVICE, SET};

const CARRIER: Field = Field::text("carrier_title", "Carrier").max_length(60).datalist("carriers").hint("Such as DPD");
const TITLE: Field = Field::text("title", "Service").max_length(60).hint("Such as Next day");
const DAYS: Field = Field::text("days", "The carrier delivers on").optional().hint("Such as Mon-Sat; at first Mon-Fri");
const HOLIDAYS: Field =
    Field::text("holidays", "But not on").optional().max_length(12_000).hint("Such as 2027-12-25, 2027-12-27");
const HAZARDOUS: Field = Field::checkbox("hazardous", "Takes hazardous goods");
const CUT_OFF: Field = Field::time("cut_off", "Cut-off").hint("Orders up to this time leave on the same day.");
const COLLECTS: &str = "collects";
const DROP_STAND_IN: Field =
    Field::checkbox("drop_stand_in", "Remove Post Standard, which stood in for a carrier and has no prices");
const FILE: Field = Field::upload("file", "Rate card", ".csv,.tsv,.txt,.xlsx,.xls,.ods")
    .optional()
    .hint("A table of weights and prices, with zones as rows or as columns. It replaces all zones of the service.");
/// Faults of a file that the page lists.
const LISTED: usize = 50;

/// Removes a service with its collections, and a carrier with its last service.
pub fn remove(data: &mut NetworkData, sites: &[SiteProfile], carrier: &str, service: &str) {
    let cut_off = Term::CutOff(carrier.to_owned(), service.to_owned());
    let all = Subject::all(&[data]);
    terms::edit(data, sites, &all, |setting| drop(setting.remove(&cut_off)));
    for one in data.carriers.iter_mut().filter(|one| one.name == carrier) {
        one.services.retain(|one| one.name != service);
    }
    data.carriers.retain(|one| !one.services.is_empty());
}

/// The carrier that the desk adds where there is none, if nobody has given it prices.
fn stand_in(data: &NetworkData) -> Option<(String, String)> {
    let mut plain = NetworkData::default();
    ensure_carrier(&mut plain, "");
    let key = |carrier: &Carrier| (carrier.name.clone(), carrier.services.first().map(|service| service.name.clone()));
    let found = data.carriers.iter().find(|one| key(one) == key(&plain.carriers[0]))?;
    let service = found.services.first().filter(|service| is_free(service))?;
    Some((found.name.clone(), service.name.clone()))
}

/// Values and labels of the sites at which a new service can collect.
fn collection_choices(names: &Names) -> Vec<(String, String)> {
    let kinds = KINDS.iter().filter(|kind| open_sites(names).any(|site| site.kind() == **kind));
    let kinds =
        kinds.map(|kind| Subject::Kind((*kind).into())).map(|kind| (subject_key(&kind), names.subjects(&[kind])));
    let ends = [("all", "All sites that ship"), ("none", "No site yet")]
        .map(|(key, label)| (key.to_owned(), label.to_owned()));
    ends[..1].iter().cloned().chain(kinds).chain(ends[1..].iter().cloned()).collect()
}

fn page(visitor: &Visitor, draft: &Draft, editor: &Editor, faults: &[Fault]) -> Reply {
    let is_new = editor.get(&SERVICE_KEY).is_empty();
    let choices = collection_choices(&draft.names);
    let choices: Vec<(&str, &str)> = choices.iter().map(|(key, label)| (key.as_str(), label.as_str())).collect();
    let service = html! { div.body {
        div.fields { @for field in [CARRIER, TITLE, DAYS, HOLIDAYS] { (editor.field(&field)) } }
        (editor.field(&HAZARDOUS))
        @if is_new && stand_in(&draft.data).is_some() { (editor.field(&DROP_STAND_IN)) }
    } };
    let collects = Field::choice(COLLECTS, "Collects at", &choices).hint("Change single sites under Routing, Sites.");
    let collections = html! { div.body { div.fields { (editor.field(&collects)) (editor.field(&CUT_OFF)) } } };
    let rates = html! {
        @let transit = if is_new { TRANSIT } else { TRANSIT.hint("For new zones whose days the file does not state.") };
        div.body { div.fields { @if is_new { (editor.field(&COUNTRIES)) } (editor.field(&transit)) } }
        @if is_new { (zone::rate_fields(editor, visitor.locale.currency())) }
        div.body { (editor.field(&FILE)) }
    };
    let content = html! {
        @if !faults.is_empty() { (notice(Tone::Stop, html! { ul { @for fault in faults.iter().take(LISTED) {
            li { @if fault.line > 0 { b { "Row " (fault.line) } ", " } (fault.told()) }
        } } })) }
        @for field in [CARRIER_KEY, SERVICE_KEY, SEEN] { (editor.field(&field)) }
        datalist id="carriers" { @for one in &draft.data.carriers { option value=(shown(&one.title, &one.name)) {} } }
        div.split.even {
            div.stack { (card("Service", service)) @if is_new { (card("Collections", collections)) } }
            (card(if is_new { "Rates, typed or from a file" } else { "New rates from a file" }, rates))
        }
        (editor.savebar(SAVE_EFFECT, SAVE))
    };
    let label = || service_label(&[&draft.data], editor.get(&CARRIER_KEY), editor.get(&SERVICE_KEY));
    Ok(visitor.page(Head::new(if is_new { "New service".to_owned() } else { label() }), editor.form(SERVICE, content)))
}

/// Covers all that saving a service's form replaces.
fn seen(data: &NetworkData, form: &Form) -> String {
    let Ok((carrier, service)) = find(data, form) else { return String::new() };
    let carrier = &data.carriers[carrier];
    let own = Carrier { services: vec![carrier.services[service].clone()], ..carrier.clone() };
    fingerprint(&own) + &fingerprint(&calendar_named(data, &carrier.calendar))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SET)?;
    let draft = Draft::load(&visitor).await?;
    let data = &draft.data;
    let fields = if visitor.query.get(SERVICE_KEY.name).is_empty() {
        vec![(CUT_OFF, "16:00".to_owned()), (TRANSIT, "2".to_owned()), (DROP_STAND_IN, yes(true))]
    } else {
        let (carrier, service) = find(data, &visitor.query)?;
        let (service, carrier) = (&data.carriers[carrier].services[service], &data.carriers[carrier]);
        let calendar = deliveries(data, carrier);
        vec![
            (CARRIER_KEY, carrier.name.clone()),
            (SERVICE_KEY, service.name.clone()),
            (SEEN, seen(data, &visitor.query)),
            (CARRIER, shown(&carrier.title, &carrier.name)),
            (TITLE, shown(&service.title, &service.name)),
            (DAYS, words::days(&calendar.weekdays)),
            (HOLIDAYS, calendar.holidays.join(", ")),
            (HAZARDOUS, yes(service.hazardous)),
            (TRANSIT, service.zones.last().map_or(1, |zone| zone.transit_days).to_string()),
        ]
    };
    let form = form_of(fields.into_iter().map(|(field, value)| (field.name, value)));
    page(&visitor, &draft, &Editor::submitted(&visitor.locale, &form), &[])
}

/// A carrier's calendar, with its weekdays spelt out.
fn deliveries(data: &NetworkData, carrier: &Carrier) -> Calendar {
    let calendar = calendar_named(data, &carrier.calendar);
    let usual = if carrier.calendar.is_empty() { 1..=7 } else { 1..=5 };
    if calendar.weekdays.is_empty() { Calendar { weekdays: usual.collect(), ..calendar } } else { calendar }
}

/// Sets the days of a carrier. A calendar that others use too is copied.
fn set_deliveries(data: &mut NetworkData, at: usize, time_zone: &str, weekdays: Vec<u32>, holidays: Vec<String>) {
    let before = deliveries(data, &data.carriers[at]);
    if (&before.weekdays, &before.holidays) == (&weekdays, &holidays) {
        return;
    }
    let users = data.sites.iter().map(|terms| &terms.calendar).chain(data.carriers.iter().map(|one| &one.calendar));
    if users.chain([&data.calendar]).filter(|name| **name == before.name).count() == 1 {
        data.calendars.retain(|calendar| calendar.name != before.name);
    }
    let is_taken = |name: &str| data.calendars.iter().any(|calendar| calendar.name == name);
    let name = new_name(&format!("deliveries {}", data.carriers[at].name), is_taken);
    let time_zone = if before.time_zone.is_empty() { time_zone.to_owned() } else { before.time_zone.clone() };
    data.carriers[at].calendar.clone_from(&name);
    data.calendars.push(Calendar { name, time_zone, weekdays, holidays, ..before });
}

/// Keeps an empty title where the name reads the same.
fn retitle(title: &mut String, name: &str, typed: String) {
    if shown(title, name) != typed {
        *title = typed;
    }
}

/// Adds an empty service, and its carrier if that is new. Returns their positions.
fn add(data: &mut NetworkData, carrier: &str, title: &str) -> (usize, usize) {
    let is_it = |one: &Carrier| is_same_title(&shown(&one.title, &one.name), carrier);
    let at = data.carriers.iter().position(is_it).unwrap_or(data.carriers.len());
    if at == data.carriers.len() {
        let name = new_name(carrier, |name| data.carriers.iter().any(|one| one.name == name));
        data.carriers.push(Carrier { name, title: carrier.to_owned(), ..Carrier::default() });
    }
    let services = &mut data.carriers[at].services;
    // The coordinator keeps `pickup` for orders that customers collect.
    let name = new_name(title, |name| name == "pickup" || services.iter().any(|one| one.name == name));
    services.push(CarrierService { name, ..CarrierService::default() });
    (at, services.len() - 1)
}

/// Lets a new service collect at the chosen sites. `idle` sites shipped nothing before, and "all sites" leaves them so.
fn collect(
    data: &mut NetworkData,
    names: &Names,
    editor: &Editor,
    term: &Term,
    idle: &BTreeSet<Subject>,
) -> Result<(), Reject> {
    let (minute, choice) = (Value::Number(editor.minute(&CUT_OFF)?.into()), editor.get(&Field::hidden(COLLECTS)));
    terms::complete(data, &names.sites, &names.time_zone);
    let all = Subject::all(&[data]);
    let before: Vec<_> = all.iter().map(|subject| subject.setting(data, &names.sites)).collect();
    for (subject, mut setting) in all.iter().zip(before) {
        let kind = subject.above(&names.sites).unwrap_or_else(|| subject.clone());
        setting.remove(term);
        if (choice == "all" && !idle.contains(subject)) || choice == subject_key(&kind) {
            setting.insert(term.clone(), minute.clone());
        }
        subject.set(data, &names.sites, &setting);
    }
    Ok(())
}

/// The draft after the form. `card`: the zones of its file.
fn edit(
    draft: &Draft,
    editor: &Editor,
    form: &Form,
    card: Option<Vec<rate_card::CardZone>>,
) -> Result<NetworkData, Reject> {
    let (names, mut data) = (&draft.names, draft.data.clone());
    let (carrier_title, title, is_new) =
        (editor.text(&CARRIER)?, editor.text(&TITLE)?, editor.get(&SERVICE_KEY).is_empty());
    let (at, place) = if is_new { add(&mut data, &carrier_title, &title) } else { find(&data, form)? };
    let has_title = |known: &str, name: &str, title: &str| is_same_title(&shown(known, name), title);
    if data
        .carriers
        .iter()
        .enumerate()
        .any(|(other, one)| other != at && has_title(&one.title, &one.name, &carrier_title))
    {
        return Err(editor.blame(&CARRIER, invalid("another carrier has this name")));
    }
    let carrier = &mut data.carriers[at];
    if carrier
        .services
        .iter()
        .enumerate()
        .any(|(other, one)| other != place && has_title(&one.title, &one.name, &title))
    {
        return Err(editor.blame(&TITLE, invalid("the carrier has a service of this name already")));
    }
    if !is_new {
        retitle(&mut carrier.title, &carrier.name, carrier_title);
    }
    let is_known = !is_new || carrier.services.len() > 1;
    let service = &mut carrier.services[place];
    retitle(&mut service.title, &service.name, title);
    service.hazardous = editor.is_ticked(&HAZARDOUS);
    match card {
        Some(_) if zone::typed_rows(editor) > 0 => {
            return Err(editor.blame(&FILE, invalid("type the rates or choose a file, not both")));
        }
        Some(card) => {
            let countries = entries::read(editor, &COUNTRIES, entries::countries)?;
            let usual = Zone { countries, transit_days: small(editor, &TRANSIT)?, ..Zone::default() };
            service.zones = rate_card::zones(card, &service.zones, &usual);
        }
        None if is_new => {
            let zone = zone::read(editor, names.locale.currency())?;
            service.zones = vec![Zone { name: "main".into(), ..zone }];
        }
        None => {}
    }
    let cut_off = Term::CutOff(carrier.name.clone(), carrier.services[place].name.clone());
    let before = deliveries(&data, &data.carriers[at]);
    let typed = entries::read(editor, &DAYS, entries::weekdays)?;
    let weekdays = if !typed.is_empty() {
        typed
    } else if is_known {
        before.weekdays
    } else {
        (1..=5).collect()
    };
    let holidays = entries::read(editor, &HOLIDAYS, entries::dates)?;
    let holidays = if is_new && holidays.is_empty() { before.holidays } else { holidays };
    set_deliveries(&mut data, at, &names.time_zone, weekdays, holidays);
    if is_new {
        let idle = draft.data.sites.iter().filter(|terms| terms.collections.is_empty()).flat_map(Subject::of).collect();
        collect(&mut data, names, editor, &cut_off, &idle)?;
        if let Some((carrier, service)) = stand_in(&draft.data).filter(|_| editor.is_ticked(&DROP_STAND_IN)) {
            remove(&mut data, &names.sites, &carrier, &service);
        }
    }
    Ok(data)
}

pub async fn save(visitor: Visitor, upload: Upload) -> Reply {
    visitor.may(SET)?;
    let Upload { file, name, form } = upload;
    let (draft, editor) = (Draft::load(&visitor).await?, Editor::submitted(&visitor.locale, &form));
    let (currency, service) = (Currency::new(visitor.locale.currency())?, editor.get(&TITLE).to_owned());
    let mut card = None;
    if !name.is_empty() {
        match upload::parse(file, move |opened| rate_card::read(opened, currency, &service)).await {
            Ok(zones) => card = Some(zones),
            Err(faults) => {
                let message = format!(
                    "the rate card has {}: mend it, and choose it again",
                    words::counted(faults.0.len(), "problem")
                );
                editor.refuse(editor.blame(&FILE, invalid(message)));
                return page(&visitor, &draft, &editor, &faults.0);
            }
        }
    }
    let now = seen(&draft.data, &form);
    let outcome = async {
        let data = edit(&draft, &editor, &form, card)?;
        check_seen(&editor, &now)?;
        draft.save(&visitor, data).await
    };
    match outcome.await {
        Ok(()) => Ok(visitor.finish(CARRIERS, Ok(saved()))),
        Err(reject) => page(&visitor, &draft, &refused(editor, reject, now), &[]),
    }
}
