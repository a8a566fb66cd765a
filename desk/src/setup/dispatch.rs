//! Dispatch days and cut-offs of the sites, which give each order its day. They are a part of the coordinator's network data; the form leaves
//! all other parts as they are.

use desk_base::sites::{self, terms_of};
use kit::ask;
use kit::store::audit;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ServiceClient;
use kit::web::{Editor, Field, Head, Reply, Tone, card, notice};
use maud::{Markup, html};
use stockmesh_office_proto::v1::{SiteProfile, SiteStatus};
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::{
    Calendar, Carrier, CarrierService, Collection, GetNetworkDataRequest, NetworkData, SetNetworkDataRequest,
    SiteTerms, WeightStep, Zone,
};
use stockmesh_types::{Reason, Reject};

use super::pages::{self, VERSION};
use super::{ADDRESS, DISPATCH, SHOW, texts as say};

const SET: &str = "stockmesh.coordinator.v1.NetworkDataService/SetNetworkData";
/// The carrier that stands for any, where the network data names none, and its service.
const POST: (&str, &str) = ("post", "standard");
/// Start of the names of the calendars that this form makes.
const OWN_CALENDAR: &str = "dispatch-";
const TRANSIT: Field = Field::number("transit_days", say::TRANSIT_DAYS, 0, 60);
const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

/// One site's choices. A cut-off is a minute of the day; 0: the site does not do this.
#[derive(Clone, Debug, PartialEq, Eq)]
struct SiteDispatch {
    weekdays: Vec<u32>,
    ship_minute: u32,
    pickup_minute: u32,
}

pub struct Network {
    data: NetworkData,
    version: u64,
    sites: Vec<SiteProfile>,
}

fn calendar_of(data: &NetworkData, terms: &SiteTerms) -> Calendar {
    data.calendars.iter().find(|calendar| calendar.name == terms.calendar).cloned().unwrap_or_default()
}

fn dispatch_of(data: &NetworkData, site: &SiteProfile) -> Option<SiteDispatch> {
    let terms = terms_of(data, site)?;
    let weekdays =
        Some(calendar_of(data, terms).weekdays).filter(|days| !days.is_empty()).unwrap_or_else(|| (1..=5).collect());
    let ship_minute = terms.collections.iter().map(|collection| collection.cut_off_minute).max().unwrap_or(0);
    Some(SiteDispatch { weekdays, ship_minute, pickup_minute: terms.pickup_cut_off_minute })
}

/// Gives a site terms and a calendar of its own, so that sites which shared them stay as they are.
fn set_site(data: &mut NetworkData, site: &SiteProfile, time_zone: &str, chosen: SiteDispatch) {
    let before = dispatch_of(data, site);
    if before.as_ref() == Some(&chosen) {
        return;
    }
    let mut terms = SiteTerms {
        nodes: vec![site.node.clone()],
        kinds: Vec::new(),
        ..terms_of(data, site).cloned().unwrap_or_default()
    };
    let mut calendar = Calendar { weekdays: chosen.weekdays, offsets: Vec::new(), ..calendar_of(data, &terms) };
    if terms.calendar.is_empty() {
        let own = site.details.as_ref().map(|details| details.time_zone.as_str()).filter(|zone| !zone.is_empty());
        own.unwrap_or(time_zone).clone_into(&mut calendar.time_zone);
    }
    let mut names = (1..=data.calendars.len() + 1).map(|number| format!("{OWN_CALENDAR}{number}"));
    calendar.name = names.find(|name| data.calendars.iter().all(|known| known.name != *name)).unwrap_or_default();
    (terms.calendar, terms.pickup_cut_off_minute) = (calendar.name.clone(), chosen.pickup_minute);
    if terms.collections.is_empty() {
        let services =
            data.carriers.iter().flat_map(|carrier| carrier.services.iter().map(move |service| (carrier, service)));
        let collection = |(carrier, service): (&Carrier, &CarrierService)| Collection {
            carrier: carrier.name.clone(),
            service: service.name.clone(),
            ..Collection::default()
        };
        terms.collections = services.map(collection).collect();
    }
    // The field shows the last cut-off. Earlier ones of other carriers stay, unless they would now be later.
    let last = before.map_or(0, |before| before.ship_minute);
    for collection in &mut terms.collections {
        let minute = &mut collection.cut_off_minute;
        *minute = if *minute == last { chosen.ship_minute } else { chosen.ship_minute.min(*minute) };
    }
    terms.collections.retain(|collection| collection.cut_off_minute > 0);
    data.sites.iter_mut().for_each(|other| other.nodes.retain(|node| *node != site.node));
    data.sites.retain(|other| !other.nodes.is_empty() || !other.kinds.is_empty());
    data.sites.push(terms);
    data.calendars.push(calendar);
    let NetworkData { calendars, sites, carriers, .. } = data;
    let is_used = |name: &str| {
        sites.iter().any(|terms| terms.calendar == name) || carriers.iter().any(|carrier| carrier.calendar == name)
    };
    calendars.retain(|calendar| !calendar.name.starts_with(OWN_CALENDAR) || is_used(&calendar.name));
}

/// The one zone of a network with one carrier and one service. Only its transit time is the form's to set.
fn only_zone(data: &mut NetworkData) -> Option<&mut Zone> {
    let [carrier] = data.carriers.as_mut_slice() else { return None };
    let [service] = carrier.services.as_mut_slice() else { return None };
    let [zone] = service.zones.as_mut_slice() else { return None };
    Some(zone)
}

/// Adds a carrier that delivers everywhere from Monday to Saturday, if there is none.
fn with_carrier(mut data: NetworkData, time_zone: &str) -> NetworkData {
    if data.carriers.is_empty() {
        let steps = vec![WeightStep { up_to_grams: 30_000, price_minor: 0 }];
        let zones = vec![Zone { name: "all".into(), transit_days: 2, steps, ..Zone::default() }];
        let calendar = Calendar {
            name: "deliveries".into(),
            time_zone: time_zone.into(),
            weekdays: (1..=6).collect(),
            ..Calendar::default()
        };
        let services = vec![CarrierService { name: POST.1.into(), zones, hazardous: true }];
        data.carriers.push(Carrier { name: POST.0.into(), calendar: calendar.name.clone(), services });
        if data.calendars.iter().all(|known| known.name != calendar.name) {
            data.calendars.push(calendar);
        }
    }
    data
}

impl Network {
    pub async fn load(client: &ServiceClient) -> Result<Self, Reject> {
        let answer =
            ask!(client, coordinator, NetworkDataServiceClient::get_network_data, GetNetworkDataRequest {}).await?;
        let mut sites = sites::list(&client.desk).await?;
        sites.retain(|site| site.status() != SiteStatus::Retired && site.kind() != NodeKind::MarketplaceWarehouse);
        Ok(Self { data: answer.data.unwrap_or_default(), version: answer.version, sites })
    }

    /// The first site whose orders get no day.
    pub fn undated(&self) -> Option<&str> {
        self.sites.iter().find(|site| terms_of(&self.data, site).is_none()).map(|site| site.node.as_str())
    }
}

fn time_zone(visitor: &Visitor) -> &str {
    visitor.desk.config.pages.as_ref().map_or("UTC", |pages| &pages.time_zone)
}

/// Names of a site's two cut-offs, and then of its weekdays.
fn names(site: &SiteProfile) -> [String; 9] {
    std::array::from_fn(|at| {
        format!("{}.{}", site.node, ["ship", "pickup"].iter().chain(&WEEKDAYS).nth(at).unwrap_or(&"").to_lowercase())
    })
}

fn cut_offs(names: &[String; 9]) -> [Field<'_>; 2] {
    [
        Field::time(&names[0], say::SHIP_CUT_OFF).optional().hint(say::SHIP_HINT),
        Field::time(&names[1], say::PICKUP_CUT_OFF).optional().hint(say::PICKUP_HINT),
    ]
}

fn days(names: &[String; 9]) -> impl Iterator<Item = (u32, Field<'_>)> {
    (1..).zip(names[2..].iter().zip(WEEKDAYS).map(|(name, label)| Field::checkbox(name, label)))
}

fn site_card(visitor: &Visitor, editor: &Editor, site: &SiteProfile) -> Markup {
    let (names, name) = (names(site), visitor.locale.site(&site.node));
    card(
        &name,
        html! { div.body role="group" aria-label=(name) {
            fieldset { legend { (say::DISPATCH_DAYS) } div.row { @for (_, field) in days(&names) { (editor.field(&field)) } } }
            div.fields { @for field in cut_offs(&names) { (editor.field(&field)) } }
        } },
    )
}

fn page(visitor: &Visitor, network: &Network, editor: &Editor) -> Reply {
    let (title, help, _) = say::step("dispatch");
    let has_transit = only_zone(&mut with_carrier(network.data.clone(), "")).is_some();
    let may = visitor.client().may(SET);
    let cards = html! { fieldset.narrow.stack disabled[!may] {
        @for site in &network.sites { (site_card(visitor, editor, site)) }
        @if has_transit { (card(say::DELIVERY, html! { div.body { (editor.field(&TRANSIT)) } })) }
    } };
    let content = html! {
        @if network.sites.is_empty() { (notice(Tone::Info, say::SITES_FIRST)) }
        @else if may { (editor.form(DISPATCH, html! { (editor.field(&VERSION)) (cards) (editor.savebar(say::DISPATCH_EFFECT, say::SAVE)) })) }
        @else { (cards) }
    };
    Ok(visitor.page(Head::new(title).line(help), content))
}

fn clock(minute: u32) -> String {
    // A time field ends at 23:59.
    if minute == 0 { String::new() } else { format!("{:02}:{:02}", minute.min(1_439) / 60, minute.min(1_439) % 60) }
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let network = Network::load(&visitor.client()).await?;
    let transit_days = only_zone(&mut with_carrier(network.data.clone(), "")).map_or(0, |zone| zone.transit_days);
    let mut editor = Editor::new(&visitor.locale)
        .with(&VERSION, network.version.to_string())
        .with(&TRANSIT, transit_days.to_string());
    for site in &network.sites {
        let usual = || SiteDispatch { weekdays: (1..=5).collect(), ship_minute: 14 * 60, pickup_minute: 16 * 60 };
        let (names, now) = (names(site), dispatch_of(&network.data, site).unwrap_or_else(usual));
        let [ship, pickup] = cut_offs(&names);
        editor = editor.with(&ship, clock(now.ship_minute)).with(&pickup, clock(now.pickup_minute));
        editor = days(&names)
            .filter(|(day, _)| now.weekdays.contains(day))
            .fold(editor, |editor, (_, field)| editor.with(&field, "yes"));
    }
    page(&visitor, &network, &editor)
}

async fn change(visitor: &Visitor, network: &Network, editor: &Editor, request_id: String) -> Result<(), Reject> {
    let (mut data, mut changes) = (with_carrier(network.data.clone(), time_zone(visitor)), Vec::new());
    if let Some(zone) = only_zone(&mut data) {
        zone.transit_days = u32::try_from(editor.number(&TRANSIT)?).unwrap_or(0);
    }
    for site in &network.sites {
        let names = names(site);
        let [ship, pickup] = cut_offs(&names);
        let weekdays: Vec<u32> =
            days(&names).filter(|(_, field)| editor.is_ticked(field)).map(|(day, _)| day).collect();
        if weekdays.is_empty() {
            return Err(Reject::new(Reason::MissingField, say::no_days(&visitor.locale.site(&site.node))));
        }
        let chosen =
            SiteDispatch { weekdays, ship_minute: editor.minute(&ship)?, pickup_minute: editor.minute(&pickup)? };
        let words = |one: &SiteDispatch| {
            let days: Vec<&str> =
                (1..).zip(WEEKDAYS).filter(|(day, _)| one.weekdays.contains(day)).map(|(_, name)| name).collect();
            format!("{}; ships {}; pickup {}", days.join(" "), clock(one.ship_minute), clock(one.pickup_minute))
        };
        changes.push((
            site.node.clone(),
            dispatch_of(&data, site).as_ref().map(words).unwrap_or_default(),
            words(&chosen),
        ));
        set_site(&mut data, site, time_zone(visitor), chosen);
    }
    if data.sites.iter().all(|terms| terms.collections.is_empty() && terms.pickup_cut_off_minute == 0) {
        return Err(Reject::new(Reason::MissingField, say::NO_CUT_OFF));
    }
    let request = SetNetworkDataRequest {
        request_id,
        data: Some(data),
        expected_version: pages::seen_version(editor),
        validate_only: false,
    };
    let client = visitor.client();
    if let Some(problem) =
        ask!(client, coordinator, NetworkDataServiceClient::set_network_data, request).await?.problems.first()
    {
        return Err(Reject::new(Reason::InvalidValue, &problem.message));
    }
    let by = visitor.credentials.caller.principal().clone();
    let record = move |connection: &kit::store::Connection| {
        for (site, before, after) in changes.iter().filter(|(_, before, after)| before != after) {
            audit::record_changes(connection, &by, "site.dispatch_set", site, &[("dispatch", before, after)])?;
        }
        Ok(())
    };
    visitor.desk.writer.run(record).await
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let (network, editor) = (Network::load(&visitor.client()).await?, Editor::submitted(&visitor.locale, &form));
    match change(&visitor, &network, &editor, form.request()?).await {
        Ok(()) => Ok(visitor.finish(ADDRESS, Ok(Flash::done(say::SAVED)))),
        Err(reject) => page(&visitor, &network, &pages::refused(editor, reject, network.version)),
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
        let mut data = NetworkData { calendars: vec![uk], sites: vec![shared], ..NetworkData::default() };
        let before = dispatch_of(&data, &leeds);
        for ship_minute in [900, 960] {
            let chosen = SiteDispatch { weekdays: vec![1, 6], ship_minute, pickup_minute: 0 };
            set_site(&mut data, &york, "UTC", chosen.clone());
            assert_eq!((dispatch_of(&data, &york), dispatch_of(&data, &leeds)), (Some(chosen), before.clone()));
        }
        let terms = terms_of(&data, &york).unwrap();
        assert_eq!((terms.shipments_per_day, terms.collections[0].cut_off_minute), (80, 600));
        assert_eq!((calendar_of(&data, terms).holidays.len(), data.calendars.len()), (1, 2));
    }
}
