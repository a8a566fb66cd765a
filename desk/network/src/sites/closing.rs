//! The forms that pause, close and reopen sites, and the words for a closure.
//!
//! Must not know: what the coordinator does with a closed site.

use std::collections::BTreeMap;

use desk_base::sites::directory;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use kit::ask;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, Tone, card, hidden};
use maud::html;
use stockmesh_office_proto::v1::SiteProfile;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{NodeChange, NodeClosure, NodeClosures, UpdateNodesRequest};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::closures::{self, Change, date_at};
use super::selected::{self, SITES};
use super::update::{office_time_zone, record};
use super::{CLOSE, UPDATE_NODES, texts as say};

const PAUSED_UNTIL: Field = Field::date("paused_until", say::PAUSED_UNTIL).hint(say::LAST_DAY_HINT).path("last");
const FIRST: Field = Field::date("first", say::FIRST_DAY);
const LAST: Field = Field::date("last", say::LAST_DAY).hint(say::LAST_DAY_HINT);
const FROM: Field = Field::date("from", say::CLOSED_FROM).optional().hint(say::FROM_HINT).path("first");

fn zone_of(visitor: &Visitor, site: &SiteProfile) -> TimeZone {
    let own = site.details.as_ref().map(|details| details.time_zone.as_str()).filter(|zone| !zone.is_empty());
    TimeZone::get(own.unwrap_or_else(|| office_time_zone(&visitor.desk))).unwrap_or(TimeZone::UTC)
}

/// A closure in the site's own days.
pub fn words(visitor: &Visitor, site: &SiteProfile, closure: &NodeClosure) -> String {
    let zone = zone_of(visitor, site);
    let day = |time_ms: i64| visitor.locale.day(&date_at(time_ms, &zone).to_string());
    let (first, last) = (day(closure.from_time_ms), day(closure.until_time_ms - 1));
    let state = if closure.pause { say::PAUSED } else { say::CLOSED };
    match (closure.from_time_ms <= now_ms(), closure.until_time_ms == 0) {
        (true, true) => say::CLOSED_FOR_GOOD.to_owned(),
        (false, true) => say::closes_for_good(&first),
        (true, false) => say::until(state, &last),
        (false, false) => say::between(state, &first, &last),
    }
}

pub fn tone(closure: &NodeClosure) -> Tone {
    if closure.until_time_ms == 0 { Tone::Neutral } else { Tone::Care }
}

/// Changes nodes in the visitor's name.
pub async fn update_nodes(visitor: &Visitor, changes: Vec<NodeChange>) -> Result<(), Reject> {
    let (client, request) = (visitor.client(), UpdateNodesRequest { request_id: new_request_id(), changes });
    match ask!(client, coordinator, NetworkServiceClient::update_nodes, request).await {
        Err(reject) if reject.reason == Reason::FeatureLevelTooLow => {
            Err(Reject::new(reject.reason, say::NEEDS_UPGRADE))
        }
        answer => answer.map(drop),
    }
}

/// Returns the number of sites that it changed.
async fn apply(visitor: &Visitor, sites: &[SiteProfile], change: Change) -> Result<usize, Reject> {
    // The desk's copy may be seconds old, and a change replaces all of a site's closures.
    let nodes = directory::nodes(&visitor.desk).await?;
    let present: BTreeMap<&str, &[NodeClosure]> =
        nodes.iter().map(|node| (node.node.as_str(), &node.closures[..])).collect();
    let (mut changes, mut logged) = (Vec::new(), Vec::new());
    for site in sites {
        let before = present.get(site.node.as_str()).copied().unwrap_or_default();
        let closures = closures::changed(before, change, &zone_of(visitor, site), now_ms())?;
        if closures != before {
            let written = |all: &[NodeClosure]| {
                let all = all.iter().map(|closure| words(visitor, site, closure)).collect::<Vec<_>>().join("; ");
                if all.is_empty() { say::OPEN.to_owned() } else { all }
            };
            logged.push((site.node.clone(), vec![(say::STATUS, written(before), written(&closures))]));
            changes.push(NodeChange {
                node: site.node.clone(),
                closures: Some(NodeClosures { closures }),
                ..Default::default()
            });
        }
    }
    let count = changes.len();
    if count > 0 {
        update_nodes(visitor, changes).await?;
        let action = match change {
            Change::Pause { .. } => "site.paused",
            Change::Close { .. } => "site.closed",
            Change::Reopen => "site.reopened",
            Change::Cancel { .. } => "site.closure_cancelled",
        };
        record(&visitor.client(), action, logged).await?;
    }
    Ok(count)
}

/// `refused` is the form that was sent, with its refusal.
pub fn page(visitor: &Visitor, sites: &[SiteProfile], refused: Option<(&Form, &Reject)>) -> Reply {
    let ids = selected::ids(sites);
    let form = |verb: &str, title: &str, help: &str, fields: &[Field<'_>]| {
        let editor = Editor::retry(&visitor.locale, refused.filter(|(form, _)| form.get("do") == verb));
        let content = html! {
            div.body { p { (help) } (hidden(&[(SITES.name, &ids)])) div.fields { @for field in fields { (editor.field(field)) } } }
            footer { button name="do" value=(verb) { (title) } }
        };
        editor.form(CLOSE, card(title, content))
    };
    let main = html! { div.narrow.stack {
        p { (say::CLOSED_EFFECT) }
        (form("pause", say::PAUSE, say::PAUSE_HELP, &[PAUSED_UNTIL]))
        (form("days", say::CLOSE_FOR_DAYS, say::CLOSE_HELP, &[FIRST, LAST]))
        (form("good", say::CLOSE_FOR_GOOD, say::FOR_GOOD_HELP, &[FROM]))
    } };
    Ok(visitor.page(Head::new(say::pause_or_close(&selected::subject(sites))).line(selected::names(sites)), main))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(UPDATE_NODES)?;
    let sites = selected::read(&visitor, &visitor.query).await?;
    page(&visitor, &sites, None)
}

fn entered(editor: &Editor, form: &Form) -> Result<Change, Reject> {
    let day = |field: &Field<'_>| -> Result<Date, Reject> {
        editor.text(field)?.parse().map_err(|_| editor.blame(field, Reject::new(Reason::InvalidValue, say::TOO_FAR)))
    };
    Ok(match form.get("do") {
        "pause" => Change::Pause { last: day(&PAUSED_UNTIL)? },
        "days" => Change::Close { first: Some(day(&FIRST)?), last: Some(day(&LAST)?) },
        "good" => Change::Close { first: (!editor.get(&FROM).is_empty()).then(|| day(&FROM)).transpose()?, last: None },
        "reopen" => Change::Reopen,
        _ => Change::Cancel { from_ms: form.number("from_ms").unwrap_or(-1) },
    })
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(UPDATE_NODES)?;
    let sites = selected::read(&visitor, &form).await?;
    let outcome = match entered(&Editor::submitted(&visitor.locale, &form), &form) {
        Ok(change) => apply(&visitor, &sites, change).await.map(|count| (change, count)),
        Err(reject) => Err(reject),
    };
    let subject = |count: usize| if sites.len() == 1 { selected::subject(&sites) } else { say::sites(count) };
    let outcome = match outcome {
        Ok((_, 0)) => Ok(Flash::done(say::NO_CHANGE)),
        Ok((Change::Pause { .. }, count)) => Ok(Flash::done(say::paused(&subject(count)))),
        Ok((Change::Close { .. }, count)) => Ok(Flash::done(say::closure_saved(&subject(count)))),
        Ok((Change::Reopen, count)) => Ok(Flash::done(say::reopened(&subject(count)))),
        Ok((Change::Cancel { .. }, _)) => Ok(Flash::done(say::CANCELLED)),
        Err(reject) if ["pause", "days", "good"].contains(&form.get("do")) => {
            return page(&visitor, &sites, Some((&form, &reject)));
        }
        Err(reject) => Err(reject),
    };
    Ok(visitor.finish(&selected::back(&sites), outcome))
}
