//! Adding a site, and the links to the sites' floors.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ServiceClient, refusal};
use kit::web::{Editor, Field, Head, Reply, Tone, card, notice, row};
use maud::{Markup, html};
use stockmesh_office_proto::v1::launcher_service_client::LauncherServiceClient;
use stockmesh_office_proto::v1::{AddBusinessSiteRequest, BusinessProfile, BusinessSite};
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_types::Reject;

use super::forms::{address_fields, read_address};
use super::{ADD_SITE, ADDRESS, SHOW, SITES, change, pages, texts as say};

const NAME: Field = Field::text("site.name", say::SITE_NAME).max_length(60).path("site.node");
const KIND: Field = Field::choice("site.kind", say::KIND, say::KINDS);
const PLACE: [Field; 5] = address_fields([
    "site.address.country_code",
    "site.address.lines",
    "site.address.city",
    "site.address.region",
    "site.address.postal_code",
]);

pub async fn add(client: &ServiceClient, mut site: BusinessSite) -> Result<BusinessProfile, Reject> {
    change::check_person(client)?;
    let before = change::business(&client.desk).await?;
    if site.node.is_empty() {
        site.node = desk_base::launcher::site_id(&client.desk, &before, &site.name);
    }
    change::detached(register(client.clone(), site, before)).await
}

async fn register(
    client: ServiceClient,
    site: BusinessSite,
    before: BusinessProfile,
) -> Result<BusinessProfile, Reject> {
    let (launcher, id) = (change::service(&client.desk)?, site.node.clone());
    let request = &AddBusinessSiteRequest { site: Some(site) };
    let add = |channel| async move { LauncherServiceClient::new(channel).add_business_site(request.clone()).await };
    let after = launcher.call(add).await.map_err(|status| refusal(&status))?.business.unwrap_or_default();
    let is_new = before.sites.iter().all(|known| known.node != id);
    if let Some(site) = after.sites.iter().find(|site| is_new && site.node == id) {
        let values = [("name", site.name.clone()), ("address", written_address(site))];
        let differences = values.map(|(field, value)| (field.to_owned(), String::new(), value));
        change::record(&client, "site.added", site.node.clone(), differences.into()).await?;
    }
    Ok(after)
}

fn written_address(site: &BusinessSite) -> String {
    let address = site.address.clone().unwrap_or_default();
    let parts = address.lines.into_iter().chain([address.city, address.postal_code, address.country_code]);
    parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

/// The sites with links to their floors, if there are any.
pub fn floors(visitor: &Visitor, business: &BusinessProfile) -> Markup {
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
    let form = html! {
        div.narrow { (card(say::NEW_SITE, html! { div.body {
            @for field in [NAME, KIND].iter().chain(&PLACE) { (editor.field(field)) }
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
    let back = html! { a.button href=(ADDRESS) { (say::CONTINUE) } };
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
        "marketplace" => NodeKind::MarketplaceWarehouse,
        _ => NodeKind::DistributionCenter,
    };
    let address = Some(read_address(editor, &PLACE)?);
    add(&visitor.client(), BusinessSite { name, kind: kind.into(), address, ..BusinessSite::default() }).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(ADD_SITE)?;
    let editor = Editor::submitted(&visitor.locale, &form);
    match save(&visitor, &editor).await {
        Ok(business) => return Ok(pages::finish(&visitor, &business, true, Flash::done(say::SITE_ADDED))),
        Err(reject) => editor.refuse(reject),
    }
    let business = change::business(&visitor.desk).await?;
    page(&visitor, &business, &editor)
}
