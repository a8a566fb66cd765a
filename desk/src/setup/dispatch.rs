//! Dispatch days and cut-offs of the sites, which give each order its day. They are a part of the coordinator's network data; the form leaves
//! all other parts as they are.

use desk_base::sites::{self, terms_of};
use desk_network::document::{Dispatch, dispatch_of, ensure_carrier, set_dispatch};
use kit::ask;
use kit::store::audit;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ServiceClient;
use kit::web::{Editor, Field, Head, Reply, Tone, card, notice};
use maud::{Html, html};
use stockmesh_office_proto::v1::{SiteProfile, SiteStatus};
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::{GetNetworkDataRequest, NetworkData, SetNetworkDataRequest, Zone};
use stockmesh_types::time::SHORT_WEEKDAYS;
use stockmesh_types::{Reason, Reject};

use super::pages::{self, VERSION};
use super::{ADDRESS, DISPATCH, SHOW, texts as say};

const SET: &str = "stockmesh.coordinator.v1.NetworkDataService/SetNetworkData";
const TRANSIT: Field = Field::number("transit_days", say::TRANSIT_DAYS, 0, 60);

pub struct Network {
    data: NetworkData,
    version: u64,
    sites: Vec<SiteProfile>,
}

/// The one zone of a network with one carrier and one service. Only its transit time is the form's to set.
fn only_zone(data: &mut NetworkData) -> Option<&mut Zone> {
    let [carrier] = data.carriers.as_mut_slice() else { return None };
    let [service] = carrier.services.as_mut_slice() else { return None };
    let [zone] = service.zones.as_mut_slice() else { return None };
    Some(zone)
}

fn with_carrier(mut data: NetworkData, time_zone: &str) -> NetworkData {
    ensure_carrier(&mut data, time_zone);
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
        format!(
            "{}.{}",
            site.node,
            ["ship", "pickup"].iter().chain(&SHORT_WEEKDAYS).nth(at).unwrap_or(&"").to_lowercase()
        )
    })
}

fn cut_offs(names: &[String; 9]) -> [Field<'_>; 2] {
    [
        Field::time(&names[0], say::SHIP_CUT_OFF).optional().hint(say::SHIP_HINT),
        Field::time(&names[1], say::PICKUP_CUT_OFF).optional().hint(say::PICKUP_HINT),
    ]
}

fn days(names: &[String; 9]) -> impl Iterator<Item = (u32, Field<'_>)> {
    (1..).zip(names[2..].iter().zip(SHORT_WEEKDAYS).map(|(name, label)| Field::checkbox(name, label)))
}

fn site_card(visitor: &Visitor, editor: &Editor, site: &SiteProfile) -> Html {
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
    if minute == 0 { String::new() } else { stockmesh_types::time::clock(minute.min(1_439)) }
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let network = Network::load(&visitor.client()).await?;
    let transit_days = only_zone(&mut with_carrier(network.data.clone(), "")).map_or(0, |zone| zone.transit_days);
    let mut editor = Editor::new(&visitor.locale)
        .with(&VERSION, network.version.to_string())
        .with(&TRANSIT, transit_days.to_string());
    for site in &network.sites {
        let (names, now) = (names(site), dispatch_of(&network.data, site).unwrap_or_default());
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
        let chosen = Dispatch { weekdays, ship_minute: editor.minute(&ship)?, pickup_minute: editor.minute(&pickup)? };
        let words = |one: &Dispatch| {
            let days: Vec<&str> =
                (1..).zip(SHORT_WEEKDAYS).filter(|(day, _)| one.weekdays.contains(day)).map(|(_, name)| name).collect();
            format!("{}; ships {}; pickup {}", days.join(" "), clock(one.ship_minute), clock(one.pickup_minute))
        };
        changes.push((
            site.node.clone(),
            dispatch_of(&data, site).as_ref().map(words).unwrap_or_default(),
            words(&chosen),
        ));
        set_dispatch(&mut data, site, time_zone(visitor), &chosen);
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
