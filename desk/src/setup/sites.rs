//! Adding sites, their progress, and the links to their floors.

use axum::response::Response;
use desk_base::launcher;
use desk_network::document::{Dispatch, terms_of};
use desk_network::sites::update::Sites;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::{ServiceClient, is_down, refusal};
use kit::web::{Editor, Field, Head, Reply, Tone, card, meter, notice, row};
use maud::{Html, html};
use stockmesh_office_proto::v1::launcher_service_client::LauncherServiceClient;
use stockmesh_office_proto::v1::{
    AddBusinessSiteRequest, AddBusinessSitesRequest, AddBusinessSitesResponse, BusinessProfile, BusinessSite,
    BusinessSiteRefusal, NewBusinessSite, ProcessState, SiteProfile, SiteUpdate,
};
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_types::{Reason, Reject};

use super::forms::{address_fields, read_address};
use super::{ADD_SITE, ADDRESS, COMPANIES, SHOW, SITES, WAIT, change, pages, texts as say};

const ENTITY: &str = "site.legal_entity";
const NAME: Field = Field::text("site.name", say::SITE_NAME).max_length(60).path("site.node");
const KIND: Field = Field::choice("site.kind", say::KIND, say::KINDS);
const PLACE: [Field; 5] = address_fields([
    "site.address.country_code",
    "site.address.lines",
    "site.address.city",
    "site.address.region",
    "site.address.postal_code",
]);

/// Adds one site, and waits for it.
pub async fn add(client: &ServiceClient, mut site: BusinessSite) -> Result<BusinessProfile, Reject> {
    change::check_person(client)?;
    let (before, client) = (change::business(&client.desk).await?, client.clone());
    if site.node.is_empty() {
        site.node = launcher::site_id(&client.desk, &before, &site.name);
    }
    change::detached(async move {
        let (service, request) = (change::service(&client.desk)?, &AddBusinessSiteRequest { site: Some(site.clone()) });
        let add = |channel| async move { LauncherServiceClient::new(channel).add_business_site(request.clone()).await };
        let answer = service.call(add).await.map(|answer| answer.business.unwrap_or_default());
        let answer = answer.map_err(|status| refusal(&status));
        // The launcher goes on after a timeout.
        let after =
            if answer.as_ref().is_err_and(is_down) { change::business(&client.desk).await } else { answer.clone() };
        record(&client, &before, &after?, [site]).await?;
        answer
    })
    .await
}

async fn request(
    client: &ServiceClient,
    sites: Vec<NewBusinessSite>,
    validate_only: bool,
) -> Result<AddBusinessSitesResponse, Reject> {
    change::check_person(client)?;
    let request = &AddBusinessSitesRequest { sites, validate_only };
    let add = |channel| async move { LauncherServiceClient::new(channel).add_business_sites(request.clone()).await };
    change::service(&client.desk)?.call(add).await.map_err(|status| refusal(&status))
}

/// The launcher's refusals of some sites. Nothing is added.
pub async fn check(client: &ServiceClient, sites: Vec<NewBusinessSite>) -> Result<Vec<BusinessSiteRefusal>, Reject> {
    Ok(request(client, sites, true).await?.refusals)
}

/// Gives sites the usual dispatch days where others have terms. A site without terms pays no postage, and would win every order.
async fn complete(client: &ServiceClient, sites: &mut [NewBusinessSite]) -> Result<(), Reject> {
    let data = Sites::load(client).await?.data;
    let has_terms = |update: &SiteUpdate| {
        !update.dispatch_weekdays.is_empty()
            || update.cut_off_minute.is_some()
            || update.shipments_per_day.is_some_and(|limit| limit > 0)
    };
    if data.sites.is_empty() && !sites.iter().flat_map(|new| &new.update).any(has_terms) {
        return Ok(());
    }
    for NewBusinessSite { site, update } in sites {
        let BusinessSite { node, kind, .. } = site.clone().unwrap_or_default();
        let (profile, update) = (SiteProfile { node, kind, ..SiteProfile::default() }, update.get_or_insert_default());
        if !has_terms(update) && terms_of(&data, &profile).is_none() && profile.kind() != NodeKind::MarketplaceWarehouse
        {
            update.dispatch_weekdays = Dispatch::default().weekdays;
        }
    }
    Ok(())
}

/// Hands sites to the launcher, which adds them in the background.
pub async fn add_many(client: &ServiceClient, mut sites: Vec<NewBusinessSite>) -> Result<BusinessProfile, Reject> {
    complete(client, &mut sites).await?;
    let (before, client) = (change::business(&client.desk).await?, client.clone());
    change::detached(async move {
        let AddBusinessSitesResponse { business, refusals } = request(&client, sites.clone(), false).await?;
        if let Some(BusinessSiteRefusal { field, message, .. }) = refusals.into_iter().next() {
            return Err(Reject::new(Reason::InvalidValue, message).field(field).within("site"));
        }
        let after = business.unwrap_or_default();
        record(&client, &before, &after, sites.into_iter().filter_map(|new| new.site)).await?;
        Ok(after)
    })
    .await
}

/// Logs the sites that the business has gained.
async fn record(
    client: &ServiceClient,
    before: &BusinessProfile,
    after: &BusinessProfile,
    sites: impl IntoIterator<Item = BusinessSite>,
) -> Result<(), Reject> {
    let has = |business: &BusinessProfile, node: &str| {
        business.sites.iter().any(|site| site.node == node) || business.new_sites.iter().any(|new| new.node == node)
    };
    let gained: Vec<BusinessSite> =
        sites.into_iter().filter(|site| has(after, &site.node) && !has(before, &site.node)).collect();
    let entries = gained.iter().map(|site| {
        let values = [("name", site.name.clone()), ("address", written_address(site))];
        let differences = values.map(|(field, value)| (field.to_owned(), String::new(), value));
        change::record(client, "site.added", site.node.clone(), differences.into())
    });
    futures::future::try_join_all(entries.collect::<Vec<_>>()).await.map(drop)
}

/// The waiting page for the last `count` sites; `None`: they are open.
pub fn progress_page(business: &BusinessProfile, count: usize, next: &str) -> Option<Response> {
    let is_running = |site: &&BusinessSite| {
        let name = format!("node-{}", site.node);
        site.remote || business.processes.iter().any(|one| one.name == name && one.state() == ProcessState::Running)
    };
    let registered = count.saturating_sub(business.new_sites.iter().filter(|new| !new.is_registered).count());
    let opened = business.sites.iter().rev().take(count.saturating_sub(business.new_sites.len()));
    let started = opened.filter(is_running).count();
    let progress = html! {
        p { b { @if registered < count { (say::registered(registered, count)) } @else { (say::started(started, count)) } } }
        (meter((registered + started) as i64, 2 * count as i64))
        @for problem in &business.site_problems { (notice(Tone::Care, kit::web::problem::for_people(problem))) }
        p.quiet { (say::GOES_ON) " " a href=(desk_network::sites::ADDRESS) { (say::TO_SITES) } }
    };
    (business.changing || !business.new_sites.is_empty()).then(|| pages::waiting_page(next, progress))
}

/// Ends the form for one site.
pub fn finish(visitor: &Visitor, business: &BusinessProfile) -> Response {
    progress_page(business, 1, &address(WAIT, &[("site", "yes")])).unwrap_or_else(|| {
        let outcome = match business.site_problems.first() {
            Some(problem) => Err(Reject::new(Reason::InvalidValue, problem.as_str())),
            None => Ok(Flash::done(say::SITE_ADDED)),
        };
        visitor.finish(SITES, outcome)
    })
}

fn written_address(site: &BusinessSite) -> String {
    let address = site.address.clone().unwrap_or_default();
    let parts = address.lines.into_iter().chain([address.city, address.postal_code, address.country_code]);
    parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

/// The sites with links to their floors, if there are any.
pub fn floors(visitor: &Visitor, business: &BusinessProfile) -> Html {
    let floor = |site: &BusinessSite| {
        let name = visitor.desk.sites.get(&site.node).map_or_else(|_| site.name.clone(), |known| known.name);
        let link = html! {
            @if site.floor_url.is_empty() { (say::NOT_JOINED) }
            @else { a.button href={ (site.floor_url) "/" } { (say::OPEN_FLOOR) span.unseen { " " (name) } } }
        };
        let work = match site.kind() {
            NodeKind::Store => say::WITH_TILL,
            NodeKind::MarketplaceWarehouse => say::OF_MARKETPLACE,
            _ => say::WITHOUT_TILL,
        };
        row(&name, work, link)
    };
    html! { @if !business.sites.is_empty() { (card(say::FLOORS, html! { ul.rows { @for site in &business.sites { (floor(site)) } } })) } }
}

fn page(visitor: &Visitor, business: &BusinessProfile, editor: &Editor) -> Reply {
    let companies = launcher::companies(business);
    let form = html! {
        div.narrow { (card(say::NEW_SITE, html! { div.body {
            @for field in [NAME, KIND].iter().chain(&PLACE) { (editor.field(field)) }
            @if companies.len() > 1 { (editor.field(&Field::choice(ENTITY, say::OWNER, &companies))) }
            p.quiet { (say::OTHER_COMPANY) " " a href=(COMPANIES) { (say::ADD_COMPANY) } }
            p.quiet { (say::RUNS_HERE) " " a href="/settings/machines" { (say::OWN_MACHINE) } }
        } })) }
        (editor.savebar(say::SITE_EFFECT, say::ADD_SITE))
    };
    let main = html! {
        @if !business.sites.is_empty() { div.narrow { (floors(visitor, business)) } }
        @if business.currency_code.is_empty() || business.time_zone.is_empty() {
            (notice(Tone::Info, html! { (say::COMPANY_FIRST) " " a href={ (ADDRESS) "/company" } { (say::step("company").2) } }))
        } @else if visitor.client().may(ADD_SITE) { (editor.form(SITES, form)) }
        @else { (notice(Tone::Neutral, say::NEEDS_OPERATOR)) }
    };
    let (title, help, _) = say::step("sites");
    let back = html! { @if visitor.client().may(ADD_SITE) { a.button href="/imports?kind=sites" { (say::IMPORT_SITES) } } a.button href=(ADDRESS) { (say::CONTINUE) } };
    Ok(visitor.page(Head::new(title).line(help).actions(back), main))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let business = change::business(&visitor.desk).await?;
    let mut editor = Editor::new(&visitor.locale);
    // The first site is often at the company's address. Later ones only share its country.
    for (name, value) in change::values(&business) {
        if let Some(part) = name.strip_prefix("company.address.")
            && (business.sites.is_empty() || part == "country_code")
        {
            editor = editor.with(&Field::hidden(&format!("site.address.{part}")), value);
        }
    }
    page(&visitor, &business, &editor)
}

async fn save(visitor: &Visitor, editor: &Editor) -> Result<BusinessProfile, Reject> {
    let name = editor.text(&NAME)?;
    let kind = match editor.text(&KIND)?.as_str() {
        "store" => NodeKind::Store,
        "dark-store" => NodeKind::DarkStore,
        "3pl" => NodeKind::ThirdPartyLogistics,
        "marketplace" => NodeKind::MarketplaceWarehouse,
        _ => NodeKind::DistributionCenter,
    };
    let address = Some(read_address(editor, &PLACE)?);
    let node = launcher::site_id(&visitor.desk, &change::business(&visitor.desk).await?, &name);
    let legal_entity = editor.get(&Field::hidden(ENTITY)).to_owned();
    let site = BusinessSite { node, name, kind: kind.into(), address, legal_entity, ..BusinessSite::default() };
    add_many(&visitor.client(), vec![NewBusinessSite { site: Some(site), update: None }]).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(ADD_SITE)?;
    let editor = Editor::submitted(&visitor.locale, &form);
    match save(&visitor, &editor).await {
        Ok(business) => return Ok(finish(&visitor, &business)),
        Err(reject) => editor.refuse(reject),
    }
    let business = change::business(&visitor.desk).await?;
    page(&visitor, &business, &editor)
}
