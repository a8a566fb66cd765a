//! Pages of the sites: their list, one site, and the forms for its details and hours.

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::routing::get;
use kit::Desk;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::{
    Cell, Column, Editor, Field, Head, List, Reply, Table, badge, card, card_with, export_menu, facts, more, notice,
    row,
};
use maud::{Markup, html};
use stockmesh_office_proto::v1::{
    GetSiteResponse, SetSiteDetailsRequest, SetSiteHoursRequest, SiteDetails, SiteProfile, SiteStatus,
};
use stockmesh_proto::coordinator::v1::Collection;
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_service::access::judge;
use stockmesh_service::text::sentence;
use stockmesh_types::{NodeId, Reject};

use super::{ADDRESS, SET_DETAILS, SET_HOURS, SHOW, directory, rules, texts as say};
use crate::launcher;

const LIST: List = List { views: &[], filters: &[(Field::search("q", say::FILTER), "")], empty: say::NO_SITES };

const VERSION: Field = Field::hidden("version");
const NAME: Field =
    Field::text("name", say::NAME).optional().max_length(rules::MAX_NAME).hint(say::NAME_HINT).path("details.name");
const STREET: Field = Field::area("street", say::STREET, 2).optional().max_length(400).path("details.address.lines");
const CITY: Field = Field::text("city", say::CITY).optional().max_length(100).path("details.address.city");
const REGION: Field = Field::text("region", say::REGION).optional().max_length(100).path("details.address.region");
const POSTAL_CODE: Field =
    Field::text("postal_code", say::POSTAL_CODE).optional().max_length(100).path("details.address.postal_code");
const COUNTRY: Field = Field::country("country", say::COUNTRY).optional().path("details.address.country_code");
const TIME_ZONE: Field =
    Field::text("time_zone", say::TIME_ZONE).optional().hint(say::TIME_ZONE_HINT).path("details.time_zone");

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route(ADDRESS, get(list))
        .route("/settings/sites/{id}", get(show))
        .route("/settings/sites/{id}/edit", get(edit_details).post(save_details))
        .route("/settings/sites/{id}/hours", get(edit_hours).post(save_hours))
        .with_state(Arc::clone(desk))
}

fn site_address(node: &str) -> String {
    format!("{ADDRESS}/{}", encoded(node))
}

fn status_cell(site: &SiteProfile) -> Cell {
    let (tone, word, _) = say::status(site.status());
    if site.status() == SiteStatus::Online { Cell::text(word) } else { Cell::text(word).shown(badge(tone, word)) }
}

#[rustfmt::skip]
fn table() -> Table<'static, SiteProfile> {
    Table::<SiteProfile>::new()
        .column(Column::new(say::SITE, "site").sort("site"), |site| Cell::text(rules::name(site)).link(site_address(&site.node)))
        .column(Column::new(say::CODE, "code").sort("code"), |site| Cell::text(&site.node))
        .column(Column::new(say::KIND, "type").sort("type"), |site| Cell::text(say::kind(site.kind())))
        .column(Column::new(say::ADDRESS, "address").class("full"), |site| Cell::text(rules::written_address(site)))
        .column(Column::new(say::STATUS, "status").sort("status"), status_cell)
}

async fn list(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let list = LIST.open(&visitor, table())?.sorted_by("site")?;
    let sites = directory::list(&visitor.desk).await?;
    let count = |status: SiteStatus| sites.iter().filter(|site| site.status() == status).count();
    let line = say::online(count(SiteStatus::Online), sites.len() - count(SiteStatus::Retired));
    let sites = list.matching(sites);
    if list.is_export() {
        return list.export_rows("sites", &sites).await;
    }
    let may_add = launcher::service(&visitor.desk).is_some() && visitor.client().may(SET_DETAILS);
    let add = html! { @if may_add { a.button.main href="/setup/sites" { (say::ADD) } } };
    let head = Head::new(say::SITES).line(line).actions(html! { (export_menu(&visitor)) (add) });
    Ok(visitor.page(head, list.card_of_rows(&sites, add)?))
}

fn hours(site: &SiteProfile) -> Markup {
    html! {
        @if site.hours.is_empty() { p.empty { (say::HOURS_NOT_SET) } } @else {
            ul.rows {
                @for (weekday, label) in (1_u32..).zip(say::WEEKDAYS) {
                    @let spans = rules::written_day(weekday, &site.hours);
                    (row(label, "", if spans.is_empty() { say::CLOSED } else { spans.as_str() }))
                }
            }
        }
    }
}

async fn show(Path(node): Path<String>, visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (client, locale, address) = (visitor.client(), &visitor.locale, site_address(&node));
    let GetSiteResponse { site, collections, lacks_collections } = directory::get(&client, &node).await?;
    let site = site.unwrap_or_default();
    let business = launcher::business(&visitor.desk).await.ok().flatten().unwrap_or_default();
    let floor = business.sites.into_iter().find(|known| known.node == node && !known.floor_url.is_empty());
    let (tone, word, meaning) = say::status(site.status());
    let carriers = Table::<Collection>::new()
        .column(say::CARRIER, |one| Cell::text(sentence(&one.carrier)))
        .column(say::SERVICE, |one| Cell::text(sentence(&one.service)))
        .column(say::CUT_OFF, |one| Cell::text(rules::clock(one.cut_off_minute)))
        .column(say::DAYS, |one| Cell::text(say::collection_days(&one.weekdays)));
    let carriers = html! {
        @if lacks_collections { p.empty { (say::CARRIERS_NOT_KNOWN) } }
        @else if collections.is_empty() { p.empty { (say::NO_CARRIERS) } }
        @else { (carriers.render(locale, &collections)) }
    };
    let contact = html! { @if site.contact_time_ms > 0 { (locale.time(site.contact_time_ms)) } };
    let time_zone = site.details.as_ref().map_or("", |details| details.time_zone.as_str());
    let details = facts(&[
        (say::CODE, &site.node),
        (say::KIND, &say::kind(site.kind())),
        (say::ADDRESS, &rules::written_address(&site)),
        (say::TIME_ZONE, &time_zone),
        (say::ENTITY, &business.company.as_ref().map_or(&site.legal_entity, |company| &company.name)),
        (say::LAST_CONTACT, &contact),
    ]);
    let hours_link =
        html! { @if client.may_at(SET_HOURS, &node) { (more(&format!("{address}/hours"), say::EDIT_HOURS)) } };
    let edit = html! {
        @if let Some(floor) = &floor { a.button href={ (floor.floor_url) "/" } { (say::OPEN_FLOOR) } }
        @if client.may(SET_DETAILS) { a.button href={ (address) "/edit" } { (say::EDIT) } }
    };
    let main = html! {
        @if !meaning.is_empty() { (notice(tone, meaning)) }
        div.split {
            div.stack { (card_with(say::HOURS, hours_link, hours(&site))) (card_with(say::CARRIERS, html! { @if client.may(SET_DETAILS) { (more("/setup/dispatch", say::EDIT_DISPATCH)) } }, carriers)) }
            div.stack { (card(say::DETAILS, details)) }
        }
    };
    Ok(visitor.page(Head::new(rules::name(&site)).badges(badge(tone, word)).actions(edit), main))
}

/// The site of a form, if the visitor may change it by this method.
async fn editable(visitor: &Visitor, method: &str, node: &str) -> Result<SiteProfile, Reject> {
    judge(method, &visitor.credentials)?.check(&NodeId::new(node)?)?;
    directory::profile(&visitor.desk, node).await
}

fn details_page(visitor: &Visitor, site: &SiteProfile, editor: &Editor) -> Reply {
    let fields = html! {
        div.body {
            (editor.field(&VERSION)) (editor.field(&NAME)) (editor.field(&STREET))
            div.fields { @for field in [CITY, REGION, POSTAL_CODE, COUNTRY] { (editor.field(&field)) } }
            (editor.field(&TIME_ZONE))
        }
    };
    let content =
        html! { div.narrow { (card(say::DETAILS, fields)) } (editor.savebar(say::DETAILS_EFFECT, say::SAVE)) };
    Ok(visitor.page(Head::new(say::edit(rules::name(site))), editor.form(&visitor.path, content)))
}

async fn edit_details(Path(node): Path<String>, visitor: Visitor) -> Reply {
    let site = editable(&visitor, SET_DETAILS, &node).await?;
    let SiteDetails { name, address, time_zone } = site.details.clone().unwrap_or_default();
    let PostalAddress { lines, city, postal_code, region, country_code } = address.unwrap_or_default();
    let editor = Editor::new(&visitor.locale)
        .with(&VERSION, site.version.to_string())
        .with(&NAME, name)
        .with(&STREET, lines.join("\n"))
        .with(&CITY, city)
        .with(&REGION, region)
        .with(&POSTAL_CODE, postal_code)
        .with(&COUNTRY, country_code)
        .with(&TIME_ZONE, time_zone);
    details_page(&visitor, &site, &editor)
}

async fn set_details(visitor: &Visitor, editor: &Editor, node: &str) -> Result<SiteProfile, Reject> {
    let address = PostalAddress {
        lines: editor
            .text(&STREET)?
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
            .map(str::to_owned)
            .collect(),
        city: editor.text(&CITY)?,
        postal_code: editor.text(&POSTAL_CODE)?,
        region: editor.text(&REGION)?,
        country_code: editor.text(&COUNTRY)?,
    };
    let details =
        SiteDetails { name: editor.text(&NAME)?, address: Some(address), time_zone: editor.text(&TIME_ZONE)? };
    let expected_version = editor.get(&VERSION).parse().unwrap_or(0);
    let request = SetSiteDetailsRequest { node: node.to_owned(), details: Some(details), expected_version };
    directory::set_details(&visitor.client(), request).await
}

async fn save_details(Path(node): Path<String>, visitor: Visitor, form: Form) -> Reply {
    let site = editable(&visitor, SET_DETAILS, &node).await?;
    let editor = Editor::submitted(&visitor.locale, &form);
    match set_details(&visitor, &editor, &node).await {
        Ok(_) => return Ok(visitor.finish(&site_address(&node), Ok(Flash::done(say::SAVED)))),
        Err(reject) => editor.refuse(reject),
    }
    details_page(&visitor, &site, &editor)
}

/// Each weekday's number with its field.
fn day_fields() -> [(u32, Field<'static>); 7] {
    const NAMES: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
    std::array::from_fn(|at| (at as u32 + 1, Field::text(NAMES[at], say::WEEKDAYS[at]).optional()))
}

fn hours_page(visitor: &Visitor, site: &SiteProfile, editor: &Editor) -> Reply {
    let fields = html! {
        div.body { p.quiet { (say::HOURS_HINT) } (editor.field(&VERSION)) @for (_, field) in day_fields() { (editor.field(&field)) } }
    };
    let content =
        html! { div.narrow { (card(say::HOURS, fields)) } (editor.savebar(say::HOURS_EFFECT, say::SAVE_HOURS)) };
    Ok(visitor.page(Head::new(say::hours_of(rules::name(site))), editor.form(&visitor.path, content)))
}

async fn edit_hours(Path(node): Path<String>, visitor: Visitor) -> Reply {
    let site = editable(&visitor, SET_HOURS, &node).await?;
    let mut editor = Editor::new(&visitor.locale).with(&VERSION, site.version.to_string());
    for (weekday, field) in day_fields() {
        editor = editor.with(&field, rules::written_day(weekday, &site.hours));
    }
    hours_page(&visitor, &site, &editor)
}

async fn set_hours(visitor: &Visitor, editor: &Editor, node: &str) -> Result<SiteProfile, Reject> {
    let mut hours = Vec::new();
    for (weekday, field) in day_fields() {
        hours.extend(rules::read_day(weekday, &editor.text(&field)?).map_err(|reject| editor.blame(&field, reject))?);
    }
    let expected_version = editor.get(&VERSION).parse().unwrap_or(0);
    directory::set_hours(&visitor.client(), SetSiteHoursRequest { node: node.to_owned(), hours, expected_version })
        .await
}

async fn save_hours(Path(node): Path<String>, visitor: Visitor, form: Form) -> Reply {
    let site = editable(&visitor, SET_HOURS, &node).await?;
    let editor = Editor::submitted(&visitor.locale, &form);
    match set_hours(&visitor, &editor, &node).await {
        Ok(_) => return Ok(visitor.finish(&site_address(&node), Ok(Flash::done(say::HOURS_SAVED)))),
        Err(reject) => editor.refuse(reject),
    }
    hours_page(&visitor, &site, &editor)
}
