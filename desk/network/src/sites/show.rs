//! A site's page: its status and closures, hours, terms, carriers, place and history.
//!
//! Must not know: how a change is applied.

use axum::extract::Path;
use desk_base::launcher;
use desk_base::people::{audit_actor, audit_changes};
use desk_base::sites::texts::{kind as kind_words, status as status_words};
use desk_base::sites::{SET_DETAILS, SET_HOURS, closure_at, directory, place, rules};
use kit::ask;
use kit::store::audit::{self, Filter};
use kit::web::request::{Visitor, address};
use kit::web::service_client::soon;
use kit::web::{Cell, Head, Reply, Table, Tone, badge, card, card_with, facts, history, more, notice, post_form, row};
use maud::{Html, html};
use stockmesh_office_proto::v1::{SiteProfile, SiteStatus};
use stockmesh_places::LocatedBy;
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::{Collection, GetNetworkDataRequest, NetworkData};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;
use stockmesh_types::time::{WEEKDAYS, clock};

use super::forms::written_point;
use super::selected::SITES;
use super::update::written_terms;
use super::{CLOSE, SHOW, TERMS, UPDATE, UPDATE_NODES, closing, site_address, texts as say, week};
use crate::document::{carrier_name, service_name, terms_of};

const LIST_ORDERS: &str = "stockmesh.office.v1.OrderListService/ListOrders";
const LIST_STOCK: &str = "stockmesh.office.v1.StockLevelService/ListStockLevels";
/// Entries of the audit log that the page shows, and those that it looks through for them.
const HISTORY: (usize, usize) = (10, 200);

fn hours(site: &SiteProfile) -> Html {
    html! {
        @if site.hours.is_empty() { p.empty { (say::HOURS_NOT_SET) } } @else {
            ul.rows {
                @for (weekday, label) in (1_u32..).zip(WEEKDAYS) {
                    @let spans = rules::written_day(weekday, &site.hours);
                    (row(label, "", if spans.is_empty() { say::CLOSED } else { spans.as_str() }))
                }
            }
        }
    }
}

/// Terms and carriers. `None`: the coordinator does not answer.
fn operation(visitor: &Visitor, site: &SiteProfile, data: Option<&NetworkData>) -> Html {
    let Some(data) = data else { return html! { p.empty { (say::TERMS_NOT_KNOWN) } } };
    let collections = terms_of(data, site).map_or(&[][..], |terms| &terms.collections);
    let days = |one: &Collection| Some(week::written_days(&one.weekdays)).filter(|days| !days.is_empty());
    let carriers = Table::<Collection>::new()
        .column(say::CARRIER, |one| Cell::text(carrier_name(data, &one.carrier)))
        .column(say::SERVICE, |one| Cell::text(service_name(data, &one.carrier, &one.service)))
        .column(say::ORDER_BY, |one| Cell::text(clock(one.cut_off_minute)))
        .column(say::COLLECTS_ON, |one| Cell::text(days(one).unwrap_or_else(|| say::EVERY_DISPATCH_DAY.to_owned())));
    let [group, weekdays, _, capacity] = written_terms(data, site);
    html! {
        @if !(group.is_empty() && weekdays.is_empty()) {
            (facts(&[(say::TERMS[0], &group), (say::TERMS[1], &weekdays), (say::TERMS[3], &capacity)]))
        }
        @if collections.is_empty() { p.empty { (say::NO_CARRIERS) } } @else { (carriers.render(&visitor.locale, collections)) }
    }
}

/// The closure in force with its consequences, and those that lie ahead.
fn closures(visitor: &Visitor, site: &SiteProfile) -> Html {
    let (client, now_ms, node) = (visitor.client(), now_ms(), site.node.as_str());
    let button = |verb: &str, from_ms: i64, label: &str| {
        let fields = [(SITES.name, node), ("do", verb), ("from_ms", &from_ms.to_string())];
        html! { @if client.may(UPDATE_NODES) { (post_form(CLOSE, &fields, html! { button { (label) } })) } }
    };
    html! {
        @if let Some(closure) = closure_at(&site.closures, now_ms) {
            (notice(Tone::Care, html! {
                b { (closing::words(visitor, site, closure)) "." } " " (say::CLOSED_EFFECT)
                @if closure.until_time_ms == 0 { " " (say::FOR_GOOD_HELP) }
                @if client.may_at(LIST_ORDERS, node) { " " a href=(address("/orders", &[("site", node)])) { (say::ITS_ORDERS) } }
                @if client.may_at(LIST_STOCK, node) { " · " a href=(address("/stock", &[("site", node)])) { (say::ITS_STOCK) } }
                (button("reopen", 0, say::REOPEN))
            }))
        }
        @for closure in site.closures.iter().filter(|closure| closure.from_time_ms > now_ms) {
            (notice(Tone::Info, html! { (closing::words(visitor, site, closure)) ". " (button("cancel", closure.from_time_ms, say::CANCEL_CLOSURE)) }))
        }
    }
}

fn place_card(visitor: &Visitor, site: &SiteProfile) -> Html {
    let Some(here) = &site.place else { return html! {} };
    let found =
        place::located(&place::address_of(site)).filter(|(found, _)| written_point(found) == written_point(here));
    let source = match found {
        _ if site.is_place_due => say::PLACE_DUE,
        Some((_, LocatedBy::PostalCode)) => say::BY_POSTCODE,
        Some((_, LocatedBy::Town)) => say::BY_TOWN,
        _ if place::is_set_by_hand(site) => say::BY_HAND,
        _ => say::BY_COUNTRY,
    };
    let link = html! {
        @if visitor.client().may(UPDATE_NODES) { (more(&format!("{}/place", site_address(&site.node)), say::CORRECT_PLACE)) }
    };
    card_with(
        say::PLACE,
        link,
        html! { div.body { p { b { (written_point(here)) } } p.quiet { (source) " " (say::PLACE_HELP) } } },
    )
}

async fn history_card(visitor: &Visitor, node: &str) -> Result<Html, Reject> {
    let filter = Filter { subject: node.to_owned(), ..Filter::default() };
    let mut entries =
        visitor.desk.readers.read(move |connection| Ok(audit::find(connection, &filter, HISTORY.1)?)).await?;
    entries.retain(|entry| entry.action.starts_with("site."));
    let events = entries.iter().take(HISTORY.0).map(|entry| {
        let added = html! { @if entry.action == "site.added" { (say::ADDED) } @else { (audit_changes(&visitor.locale, entry)) } };
        (added, html! { (audit_actor(entry)) " · " (visitor.locale.time(entry.time_ms)) })
    });
    Ok(html! { @if !entries.is_empty() { (card(say::HISTORY, history(events))) } })
}

pub async fn show(Path(node): Path<String>, visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (client, locale, here) = (visitor.client(), &visitor.locale, site_address(&node));
    // A closure or a place may have changed a moment ago. While the coordinator is down, the desk's copy stands in.
    let (_, answer, business) = tokio::join!(
        soon(directory::refresh(&visitor.desk)),
        soon(ask!(client, coordinator, NetworkDataServiceClient::get_network_data, GetNetworkDataRequest {})),
        launcher::business(&visitor.desk),
    );
    let site = directory::profile(&visitor.desk, &node).await?;
    let (data, business) =
        (answer.ok().map(|answer| answer.data.unwrap_or_default()), business.ok().flatten().unwrap_or_default());
    let floor = business.sites.iter().find(|known| known.node == node && !known.floor_url.is_empty());
    let (tone, word, meaning) = status_words(site.status());
    let contact = html! { @if site.contact_time_ms > 0 { (locale.time(site.contact_time_ms)) } };
    let time_zone = site.details.as_ref().map_or("", |details| details.time_zone.as_str());
    let company =
        launcher::company_of(&business, &site.legal_entity).map_or(&site.legal_entity, |company| &company.name);
    let details = facts(&[
        (say::CODE, &site.node),
        (say::KIND, &kind_words(site.kind())),
        (say::ADDRESS, &rules::written_address(&site)),
        (say::TIME_ZONE, &time_zone),
        (say::ENTITY, &company),
        (say::LAST_CONTACT, &contact),
    ]);
    let chosen = [(SITES.name, node.as_str())];
    let hours_link =
        html! { @if client.may_at(SET_HOURS, &node) { (more(&format!("{here}/hours"), say::EDIT_HOURS)) } };
    let terms_link = html! { @if client.may(UPDATE) { (more(&address(TERMS, &chosen), say::EDIT_TERMS)) } };
    let actions = html! {
        @if let Some(floor) = floor { a.button href={ (floor.floor_url) "/" } { (say::OPEN_FLOOR) } }
        @if client.may(UPDATE_NODES) && site.status() != SiteStatus::Retired { a.button href=(address(CLOSE, &chosen)) { (say::PAUSE_OR_CLOSE) } }
        @if client.may(SET_DETAILS) { a.button href={ (here) "/edit" } { (say::EDIT) } }
    };
    let badges = html! {
        (badge(tone, word))
        @if let Some(closure) = closure_at(&site.closures, now_ms()) { " " (badge(closing::tone(closure), if closure.pause { say::PAUSED } else { say::CLOSED })) }
    };
    let main = html! {
        @if !meaning.is_empty() { (notice(tone, meaning)) }
        (closures(&visitor, &site))
        div.split {
            div.stack {
                (card_with(say::OPERATION, terms_link, operation(&visitor, &site, data.as_ref())))
                (card_with(say::HOURS, hours_link, hours(&site)))
            }
            div.stack { (card(say::DETAILS, details)) (place_card(&visitor, &site)) (history_card(&visitor, &node).await?) }
        }
    };
    Ok(visitor.page(Head::new(rules::name(&site)).badges(badges).actions(actions), main))
}
