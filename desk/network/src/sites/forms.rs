//! The forms for one site's details, opening hours and place.
//!
//! Must not know: where these values are kept.

use axum::extract::Path;
use desk_base::sites::{SET_DETAILS, SET_HOURS, directory, place, rules};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, card};
use maud::html;
use stockmesh_office_proto::v1::{SetSiteDetailsRequest, SetSiteHoursRequest, SiteDetails, SiteProfile};
use stockmesh_places::LocatedBy;
use stockmesh_proto::common::v1::Place;
use stockmesh_proto::coordinator::v1::NodeChange;
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_service::access::judge;
use stockmesh_types::time::WEEKDAYS;
use stockmesh_types::{NodeId, Reason, Reject};

use super::{UPDATE_NODES, closing, site_address, texts as say, update};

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
const POINT: Field = Field::text("point", say::POINT).optional().hint(say::POINT_HINT);
/// Degrees of latitude or longitude by which a place may differ from its postcode's. More is a swapped pair or a lost sign.
const MAX_CORRECTION_E7: u32 = 50_000_000;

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

pub async fn edit_details(Path(node): Path<String>, visitor: Visitor) -> Reply {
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

pub async fn save_details(Path(node): Path<String>, visitor: Visitor, form: Form) -> Reply {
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
    std::array::from_fn(|at| (at as u32 + 1, Field::text(NAMES[at], WEEKDAYS[at]).optional()))
}

fn hours_page(visitor: &Visitor, site: &SiteProfile, editor: &Editor) -> Reply {
    let fields = html! {
        div.body { p.quiet { (say::HOURS_HINT) } (editor.field(&VERSION)) @for (_, field) in day_fields() { (editor.field(&field)) } }
    };
    let content =
        html! { div.narrow { (card(say::HOURS, fields)) } (editor.savebar(say::HOURS_EFFECT, say::SAVE_HOURS)) };
    Ok(visitor.page(Head::new(say::hours_of(rules::name(site))), editor.form(&visitor.path, content)))
}

pub async fn edit_hours(Path(node): Path<String>, visitor: Visitor) -> Reply {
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

pub async fn save_hours(Path(node): Path<String>, visitor: Visitor, form: Form) -> Reply {
    let site = editable(&visitor, SET_HOURS, &node).await?;
    let editor = Editor::submitted(&visitor.locale, &form);
    match set_hours(&visitor, &editor, &node).await {
        Ok(_) => return Ok(visitor.finish(&site_address(&node), Ok(Flash::done(say::HOURS_SAVED)))),
        Err(reject) => editor.refuse(reject),
    }
    hours_page(&visitor, &site, &editor)
}

/// Latitude and longitude as maps write them, to about ten metres.
pub fn written_point(place: &Place) -> String {
    format!("{:.4}, {:.4}", f64::from(place.latitude_e7) / 1e7, f64::from(place.longitude_e7) / 1e7)
}

/// The place that a person typed for a site; that of its address for an empty text.
pub fn read_point(site: &SiteProfile, text: &str) -> Result<Place, Reject> {
    let invalid = |message: &str| Reject::new(Reason::InvalidValue, message).field(POINT.name);
    let (found, by) = place::located(&place::address_of(site)).ok_or_else(|| invalid(say::NO_COUNTRY))?;
    if text.is_empty() {
        return Ok(found);
    }
    let text = text.replace('−', "-");
    let numbers = text.split([',', ' ', ';']).filter(|part| !part.is_empty()).map(|part| part.parse::<f64>().ok());
    let (latitude_e7, longitude_e7) = match numbers.collect::<Vec<_>>()[..] {
        [Some(north), Some(east)] if north.abs() <= 90.0 && east.abs() <= 180.0 && (north, east) != (0.0, 0.0) => {
            ((north * 1e7).round() as i32, (east * 1e7).round() as i32)
        }
        _ => return Err(invalid(say::NO_POINT)),
    };
    let off_e7 = latitude_e7.abs_diff(found.latitude_e7).max(longitude_e7.abs_diff(found.longitude_e7));
    if by == LocatedBy::PostalCode && off_e7 > MAX_CORRECTION_E7 {
        return Err(invalid(&say::far_from_address(&written_point(&found))));
    }
    Ok(Place { latitude_e7, longitude_e7, ..found })
}

fn place_page(visitor: &Visitor, site: &SiteProfile, editor: &Editor) -> Reply {
    let fields = html! { div.body { p.quiet { (rules::written_address(site)) } (editor.field(&POINT)) } };
    let content =
        html! { div.narrow { (card(say::PLACE, fields)) } (editor.savebar(say::PLACE_EFFECT, say::SAVE_PLACE)) };
    Ok(visitor.page(Head::new(say::place_of(rules::name(site))), editor.form(&visitor.path, content)))
}

pub async fn edit_place(Path(node): Path<String>, visitor: Visitor) -> Reply {
    let site = editable(&visitor, UPDATE_NODES, &node).await?;
    let point = site.place.as_ref().map(written_point).unwrap_or_default();
    place_page(&visitor, &site, &Editor::new(&visitor.locale).with(&POINT, point))
}

async fn set_place(visitor: &Visitor, editor: &Editor, site: SiteProfile) -> Result<(), Reject> {
    let (before, place) = (site.place.as_ref().map(written_point), read_point(&site, &editor.text(&POINT)?)?);
    let after = written_point(&place);
    if before.as_ref() == Some(&after) {
        return Ok(());
    }
    let change = NodeChange { node: site.node.clone(), place: Some(place), ..NodeChange::default() };
    closing::update_nodes(visitor, vec![change]).await?;
    let logged = (site.node.clone(), vec![(say::PLACE, before.unwrap_or_default(), after)]);
    visitor.desk.writer.run(move |connection| place::settle(connection, &site)).await?;
    update::record(&visitor.client(), "site.changed", vec![logged]).await
}

pub async fn save_place(Path(node): Path<String>, visitor: Visitor, form: Form) -> Reply {
    let site = editable(&visitor, UPDATE_NODES, &node).await?;
    let editor = Editor::submitted(&visitor.locale, &form);
    match set_place(&visitor, &editor, site.clone()).await {
        Ok(()) => return Ok(visitor.finish(&site_address(&node), Ok(Flash::done(say::PLACE_SAVED)))),
        Err(reject) => editor.refuse(reject),
    }
    place_page(&visitor, &site, &editor)
}
