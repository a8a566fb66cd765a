//! The page Network itself.
//!
//! Must not know: tables, how a risk is found.

use desk_base::sites::{kind_words, status_words};
use desk_orders::orders::list::fulfilments;
use desk_orders::orders::pages::GET;
use futures::future::join_all;
use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::page::sentence;
use kit::web::request::{Visitor, address};
use kit::web::{Cell, Column, Field, Head, List, Reply, Table, Tone, badge, card_with, meter, notice};
use maud::{Html, html};
use stockmesh_desk_core::order_list::fulfilment::Fulfilment;
use stockmesh_desk_core::places::coordinates_e7;
use stockmesh_office_proto::v1::SiteStatus;
use stockmesh_service::clock::now_ms;

use super::figures::{Period, figures, mean};
use super::map::{self, Marker};
use super::sites::{self, Network, Site};
use super::{ORDERS, SHOW, relief, texts as say};
use crate::moves::MOVE;
use crate::moves::texts::DASH;
use crate::moves::way::cost_cell;
use crate::routing::RULES;

const ADD_SITES: &str = "stockmesh.office.v1.SiteDirectoryService/SetSiteDetails";
/// Warnings above the map. The list of sites has the others.
const MAX_WARNINGS: usize = 3;
/// Orders whose parcels the map shows.
const MAX_DRAWN: usize = 80;
/// Sites that are read at a glance, without a filter.
const FEW: usize = 12;
const LIST: List = List { views: &[], filters: &[(Field::search("q", say::FILTER), "")], empty: say::NO_SITES };

fn may_move(visitor: &Visitor) -> bool {
    visitor.client().may(MOVE) && visitor.client().may(GET)
}

/// All that is out of the ordinary at a site, the worst first. A flag says that a move would answer it.
fn states(locale: &Locale, site: &Site, now_ms: i64) -> Vec<(Tone, String, bool)> {
    let mut states = Vec::new();
    if let Some(risk) = site.risk {
        states.push((
            if risk.is_urgent { Tone::Stop } else { Tone::Care },
            say::at_risk(&locale.number(risk.orders)),
            true,
        ));
    }
    if site.late > 0 {
        states.push((Tone::Stop, say::late(&locale.number(site.late)), true));
    }
    match site.profile.status() {
        SiteStatus::Offline => {
            states.push((
                Tone::Care,
                say::offline_since(&locale.until_text(site.profile.contact_time_ms, now_ms)),
                false,
            ));
        }
        status if site.is_offline => states.push((Tone::Care, status_words(status).1.to_owned(), false)),
        _ => {}
    }
    if let Some(closure) = site.closure(now_ms) {
        states.push((Tone::Neutral, say::closure(locale, closure, now_ms), false));
    }
    states
}

fn status_cell(visitor: &Visitor, site: &Site, now_ms: i64) -> Cell {
    let states = states(&visitor.locale, site, now_ms);
    if states.is_empty() {
        return Cell::text(say::ONLINE).shown(html! { span.quiet { (say::ONLINE) } });
    }
    let text = states.iter().map(|(_, words, _)| words.as_str()).collect::<Vec<_>>().join(", ");
    Cell::text(text).shown(html! { @for (tone, words, is_movable) in &states {
        @if *is_movable && may_move(visitor) { a href=(relief::page_address(site.id())) { (badge(*tone, words)) } } @else { (badge(*tone, words)) }
        " "
    } })
}

fn capacity_cell(locale: &Locale, site: &Site) -> Cell {
    let planned = i64::from(site.load.planned);
    match site.load.capacity.map(i64::from) {
        _ if site.load.date.is_empty() || (site.load.closed && planned == 0) => Cell::markup(html! { (DASH) }),
        None => Cell::markup(html! { (locale.number(planned)) }).note(say::NO_LIMIT),
        // The text only sorts the sites by the share used.
        Some(capacity) => Cell::text(format!("{:09}", mean(100 * planned, capacity).unwrap_or(0))).shown(
            html! { (meter(planned, capacity)) small { (say::of(&locale.number(planned), &locale.number(capacity))) } },
        ),
    }
}

fn table(visitor: &Visitor, now_ms: i64) -> Table<'_, Site> {
    let locale = &visitor.locale;
    let orders = |site: &Site, view: &str| address("/orders", &[("view", view), ("site", site.id())]);
    Table::<Site>::new()
        .column(Column::new(say::SITE, "site").sort("site"), move |site| {
            Cell::text(site.short_name()).link(orders(site, "")).note(kind_words(site.profile.kind()))
        })
        .column(Column::new(say::TO_SHIP, "to_ship").sort("to_ship"), move |site| {
            Cell::number(site.to_ship).link(orders(site, "to-ship"))
        })
        .column(Column::new(say::CAPACITY, "capacity").sort("capacity"), |site| capacity_cell(locale, site))
        .column(Column::new(say::CUT_OFF, "cut_off").sort("cut_off"), move |site| {
            match site.load.next_cut_off_time_ms {
                time_ms if time_ms == 0 || (site.load.closed && site.load.due == 0) => Cell::markup(html! { (DASH) }),
                time_ms => Cell::time(time_ms)
                    .shown(html! { (sentence(&say::cut_off(locale, time_ms, now_ms))) })
                    .note(say::due(&locale.number(site.load.due.into()))),
            }
        })
        .column(Column::new(say::COST_A_PARCEL, "cost").sort("cost").class("number"), |site| {
            match mean(site.record.cost_minor, site.record.costed) {
                None => cost_cell(locale, None),
                minor => cost_cell(locale, minor)
                    .link(address(ORDERS, &[("period", "30d"), ("site", site.id()), ("sort", "-cost")])),
            }
        })
        .column(Column::new(say::STATUS, "status"), move |site| status_cell(visitor, site, now_ms))
}

async fn warnings(visitor: &Visitor, sites: &[Site], now_ms: i64) -> Html {
    let at_risk: Vec<_> = sites.iter().filter_map(|site| Some((site, site.risk?))).collect();
    let (shown, may_move) = (&at_risk[..at_risk.len().min(MAX_WARNINGS)], may_move(visitor));
    let calls: Vec<_> =
        shown.iter().filter(|_| may_move).map(|(site, _)| relief::proposal(visitor, sites, site)).collect();
    let proposals = join_all(calls).await;
    html! {
        @for (at, (site, risk)) in shown.iter().enumerate() {
            @let (headline, reason) = say::warning(&visitor.locale, &site.name, &site.load, *risk, now_ms);
            (notice(if risk.is_urgent { Tone::Stop } else { Tone::Care }, html! {
                b { (headline) } " " (reason) " "
                @if let Some(proposal) = proposals.get(at) { (proposal) " " a href=(relief::page_address(site.id())) { (say::REVIEW) } }
                @else { (say::WHO_MOVES) }
            }))
        }
        @if at_risk.len() > shown.len() { p.quiet { (say::more_at_risk(at_risk.len() - shown.len())) } }
    }
}

fn map_card(locale: &Locale, sites: &[Site], recent: &[Fulfilment], now_ms: i64) -> Html {
    let mut markers = Vec::new();
    for site in sites {
        let Some((latitude_e7, longitude_e7)) = site.profile.place.as_ref().and_then(coordinates_e7) else { continue };
        let class = match states(locale, site, now_ms).first() {
            None => "",
            Some((Tone::Stop, ..)) => "stop",
            Some((Tone::Care, ..)) => "care",
            Some(_) => "quiet",
        };
        let position = (f64::from(latitude_e7) / 1e7, f64::from(longitude_e7) / 1e7);
        let name = site.short_name();
        markers.push(Marker {
            id: site.id(),
            name,
            position,
            class,
            weight: site.to_ship.max(site.load.planned.into()),
        });
    }
    let mut parcels = Vec::new();
    for order in recent {
        let Some((latitude, longitude)) = order.destination else { continue };
        let to = (f64::from(latitude) / 10.0, f64::from(longitude) / 10.0);
        parcels.extend(order.parcels.iter().map(|parcel| (parcel.node.as_str(), to)));
    }
    let content = html! {
        @if markers.is_empty() { p.empty { (say::NO_PLACES) } } @else { div.body { (map::draw(say::MAP_LABEL, &markers, &parcels)) } }
        @if (1..sites.len()).contains(&markers.len()) { footer { small { (say::without_place(sites.len() - markers.len())) } } }
    };
    card_with(if parcels.is_empty() { say::MAP } else { say::LATEST_PARCELS }, html! {}, content)
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (locale, now_ms, period) = (&visitor.locale, now_ms(), Period::of(&visitor)?);
    let list = LIST.open(&visitor, table(&visitor, now_ms))?;
    let [time_ms, before_ms] = period.times(locale, now_ms);
    let read = move |connection: &Connection| {
        let recent = fulfilments::latest(connection, time_ms.start, MAX_DRAWN)?;
        Ok((fulfilments::sums(connection, &time_ms)?, fulfilments::sums(connection, &before_ms)?, recent))
    };
    let (Network { sites, is_current }, (sums, before, recent)) =
        tokio::try_join!(sites::load(&visitor, now_ms), visitor.desk.readers.read(read))?;
    let add =
        html! { @if visitor.client().may(ADD_SITES) { a.button.main href="/settings/sites" { (say::ADD_SITES) } } };
    if sites.is_empty() && is_current {
        return Ok(visitor.page(
            Head::new(say::NETWORK),
            html! { div.card data-refreshes { div.empty { p { (say::FIRST_STEP) } (add) } } },
        ));
    }
    let to_ship = sites.iter().map(|site| site.to_ship).sum();
    let at_risk = sites.iter().filter(|site| site.risk.is_some() || site.late > 0).count();
    let line = say::line(&locale.clock(now_ms), (&locale.number(to_ship), to_ship), sites.len(), at_risk);
    let warnings = warnings(&visitor, &sites, now_ms).await;
    let has_terms = sites.iter().any(|site| site.load.next_cut_off_time_ms > 0);
    let is_short = sites.len() <= FEW && visitor.query.get("q").is_empty();
    let map = map_card(locale, &sites, &recent, now_ms);
    let sites = list.matching(sites);
    let sites = if is_short {
        card_with(say::SITES, html! {}, table(&visitor, now_ms).render(locale, &sites))
    } else {
        list.card_of_rows(&sites, add)?
    };
    let content = html! {
        div.notice.care.offline role="status" data-refreshes { div { (say::out_of_date(&locale.clock(now_ms))) } }
        @if !is_current { (notice(Tone::Care, say::COORDINATOR_DOWN)) }
        section.card { h2.unseen { (say::FIGURES) } (kit::web::figures(figures(locale, period, &sums, &before))) }
        (warnings)
        @if is_current && !has_terms { (notice(Tone::Info, say::NO_COLLECTIONS)) }
        div.split.mapped { (map) (sites) }
    };
    let actions = html! { (period.picker(&visitor)) a.button href=(RULES) { (say::RULES) } };
    Ok(visitor.page(Head::new(say::NETWORK).line(line).actions(actions), content))
}
