//! The Today page: cases by cut-off, and beside them approvals, offline sites, backorders and orders to ship.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::routing::{get, post};
use kit::Desk;
use kit::web::locale::{Locale, length};
use kit::web::request::{Form, Visitor, address};
use kit::web::stale_cache::Cached;
use kit::web::{Cell, ExportFormat, Head, Reply, Table, Tone, badge, card, export_menu, notice, post_form, row};
use maud::{Html, html};
use stockmesh_desk_core::cases::{Cause, Subject, Topic};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{ExceptionCode, HOUR_MS, Reject};

use super::acts::{ADDRESS, MOST, way_fields, written};
use super::board::{Board, Open, look};
use super::exception_page::links;
use super::{SHOW, case_page, exception_page, refunds, site_approvals, texts as say, transfers};
use crate::alerts::subjects::{Names, Reference};

/// A cut-off this close is highlighted.
const SOON_MS: i64 = HOUR_MS;

pub type Pages = kit::web::state::Pages<Board>;

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route("/today", get(show))
        .route("/today/case", get(case_page::show))
        .route(ADDRESS, post(case_page::resolve))
        .route(exception_page::ADDRESS, get(exception_page::show).post(exception_page::submit))
        .route(refunds::ADDRESS, get(refunds::show).post(refunds::decide))
        .route(site_approvals::ADDRESS, get(site_approvals::show).post(site_approvals::decide))
        .route(transfers::ADDRESS, get(transfers::show).post(transfers::decide))
        .with_state(Pages::new(desk))
}

/// The address of Today with a filter; `whose` is `all` or empty.
fn filtered(site: &str, whose: &str) -> String {
    address("/today", &[("site", site), ("whose", whose)])
}

/// The address of Today with the filter of a query or form.
pub fn back(form: &Form) -> String {
    filtered(form.get("site"), form.get("whose"))
}

pub async fn load_board(pages: &Pages, visitor: &Visitor) -> Result<Cached<Board>, Reject> {
    let roles: Vec<_> = visitor.credentials.roles.iter().map(ToString::to_string).collect();
    let found = look(&visitor.client()).await;
    pages.cache.fresh_or_last(&format!("{} {}", visitor.name(), roles.join(" ")), found)
}

/// The file has a row for each subject of a case.
fn export_table<'a>(locale: &'a Locale, names: &'a Names) -> Table<'a, (&'a Open, &'a Subject)> {
    Table::<(&Open, &Subject)>::new()
        .column("until", |(open, _)| open.case.until_ms.map(Cell::time).unwrap_or_default())
        .column("site", |(open, _)| Cell::text(&open.case.node))
        .column("case", move |(open, _)| Cell::text(say::title(locale, &open.case)))
        .column("about", |(_, subject)| Cell::text(&subject.text))
        .column("order", |(_, subject)| Cell::text(&subject.topic.order_id))
        .column("units", |(_, subject)| Cell::number(subject.units))
        .column("proposal", move |(open, _)| Cell::text(say::proposal(locale, open).what))
        .column("since", |(_, subject)| Cell::time(subject.since_ms))
        .column("subject", move |(open, subject)| {
            let references = names.references(locale, &open.case.node, &subject.topic);
            Cell::text(references.into_iter().map(|reference| reference.text).collect::<Vec<_>>().join(", "))
        })
}

/// Whether each subject of a case has a page of its own. Held orders, and those of an offline site, have only their order's.
pub fn has_exception_pages(open: &Open) -> bool {
    matches!(open.case.cause, Cause::Raised(_)) && !open.case.is(ExceptionCode::NodeUnreachable)
}

fn case_row(visitor: &Visitor, names: &Names, open: &Open, is_main: bool, now: i64) -> Html {
    let (case, locale, query) = (&open.case, &visitor.locale, &visitor.query);
    let say::Proposal { what, why, button } = say::proposal(locale, open);
    let href =
        address("/today/case", &[("key", &case.key()), ("site", query.get("site")), ("whose", query.get("whose"))]);
    let first = case.subjects.first();
    let mut references = first.map(|first| names.references(locale, &case.node, &first.topic)).unwrap_or_default();
    references.extend((!case.node.is_empty()).then(|| Reference::site(locale, &case.node)));
    let only = first.filter(|_| case.subjects.len() == 1 && has_exception_pages(open));
    html! { li {
        p {
            @if let Some(until_ms) = case.until_ms {
                @let left = say::within(&length(until_ms - now));
                (locale.until(until_ms, now)) " " @if until_ms - now < SOON_MS { (badge(Tone::Care, &left)) } @else { small { (left) } }
            } @else { small { (say::SINCE) " " (locale.since(case.since_ms(), now)) } }
        }
        p {
            a.plain href=(href) { (say::title(locale, case)) } " "
            @if !references.is_empty() { small { (links(visitor, &references)) } " " }
            small { (say::about(locale, names, case)) }
        }
        p { (what) " " small { (why) } }
        @if open.is_allowed && !button.is_empty() {
            (post_form(ADDRESS, &[], html! {
                (way_fields(open, query))
                @for subject in case.subjects.iter().take(MOST) { input type="hidden" name="of" value=(written(subject)); }
                button.main[is_main] { (button) }
            }))
        } @else { a.button href=(only.map_or(href, exception_page::address_of)) { (say::OPEN) } }
    } }
}

/// The card of the cases in `open`, below a tab for each site that has one of `listed`.
fn cases(visitor: &Visitor, names: &Names, listed: &[&Open], open: &[&Open], now: i64) -> Html {
    let mut sites: BTreeMap<&str, usize> = BTreeMap::from([("", listed.len())]);
    for one in listed.iter().filter(|one| !one.case.node.is_empty()) {
        *sites.entry(&one.case.node).or_default() += 1;
    }
    let main = open.iter().find(|one| one.is_allowed).map(|one| one.case.key());
    let (by_cut_off, others): (Vec<&Open>, Vec<&Open>) =
        open.iter().copied().partition(|one| one.case.until_ms.is_some());
    html! { section.card {
        h2.unseen { (say::CASES) }
        nav.tabs aria-label=(say::SITES) { @for (site, number) in sites {
            a href=(filtered(site, visitor.query.get("whose"))) aria-current=[(site == visitor.query.get("site")).then_some("true")] {
                @if site.is_empty() { (say::ALL_SITES) } @else { (visitor.locale.site(site)) } " " span.count { (number) }
            }
        } }
        @for (title, group) in [(say::BY_CUT_OFF, by_cut_off), (say::NO_CUT_OFF, others)] { @if !group.is_empty() {
            h3 { (title) }
            ol.cases { @for one in group { (case_row(visitor, names, one, main == Some(one.case.key()), now)) } }
        } }
        @if open.is_empty() { p.empty { (say::NO_CASES) } }
    } }
}

fn sidebar(visitor: &Visitor, board: &Board, now: i64) -> Html {
    let Board { nodes, silent, approvals, short, more_wait, to_ship, to_ship_by_site, names, .. } = board;
    let (locale, client) = (&visitor.locale, visitor.client());
    html! {
        (card(&say::approvals(board.to_approve()), html! { ul.rows { @for one in approvals {
            (row(
                html! { @if one.link.is_empty() { (one.summary) } @else { a href=(one.link) { (one.summary) } } },
                html! { (one.requester.trim_start_matches("system/")) @if one.requested_time_ms > 0 { ", " (locale.since(one.requested_time_ms, now)) } @if one.is_own { ". " (say::YOU_ASKED) " " (client.waits_for(&say::decider_roles(locale, one))) } },
                html! { @if one.amount.is_some() || one.quantity != 0 { b.number { (say::amount(locale, one)) } } },
            ))
        } } @if board.lacks_approvals { footer { (badge(Tone::Care, say::INCOMPLETE)) small { (say::LACKS_APPROVALS) } } } }))
        @if *nodes > 0 { (card(&say::offline(silent.len(), *nodes), html! { ul.rows { @for site in silent {
            @let age = html! { @if site.since_ms > 0 { (badge(Tone::Care, &length(now - site.since_ms))) } };
            (row(links(visitor, &[Reference::site(locale, &site.node)]), html! { (names.description(locale, &Topic::default(), &site.text)) " " (say::standing(site.standing)) }, age))
        } } })) }
        @if !short.is_empty() { (card(say::BACKORDERS, html! {
            ul.rows { @for item in short { (row(links(visitor, &[names.item(&item.item)]), "", say::waiting(item.units, item.orders))) } }
            @if *more_wait { footer { small { (say::MORE_WAIT) } } }
        })) }
        @if *to_ship > 0 {
            (card(&say::to_ship(*to_ship), html! { ul.rows { @for (site, orders) in to_ship_by_site { (row(locale.site(site), "", locale.number(*orders))) } } }))
        }
    }
}

async fn show(State(pages): State<Pages>, visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let shown = load_board(&pages, &visitor).await?;
    let (board, locale, now) = (&*shown.content, &visitor.locale, now_ms());
    let (site, shows_all) = (visitor.query.get("site"), visitor.query.get("whose") == "all");
    let listed: Vec<&Open> = board.open.iter().filter(|open| shows_all || open.is_theirs).collect();
    let open: Vec<&Open> = listed.iter().copied().filter(|open| site.is_empty() || site == open.case.node).collect();
    if let Some(format) = ExportFormat::of(&visitor.query)? {
        let rows: Vec<_> = open.iter().flat_map(|&one| one.case.subjects.iter().map(move |of| (one, of))).collect();
        return export_table(locale, &board.names).export(locale, format, "today", &rows).await;
    }
    let first = open.iter().filter_map(|one| one.case.until_ms).min();
    let due = open.iter().filter(|one| one.case.until_ms == first);
    let at_risk = due.flat_map(|one| one.case.orders()).collect::<BTreeSet<_>>().len();
    let until = first.map(|first| locale.until_text(first, now));
    let actions = html! {
        nav.segments aria-label=(say::OWNER) { @for (whose, label) in [("", say::MINE), ("all", say::EVERYONE)] {
            a href=(filtered(site, whose)) aria-current=[(shows_all != whose.is_empty()).then_some("true")] { (label) }
        } }
        @if !open.is_empty() { (export_menu(&visitor)) }
    };
    let reminders = desk_base::backups::reminders(&visitor).await;
    let main = html! {
        (shown.strip(locale, say::COORDINATOR))
        @if board.has_more { (notice(Tone::Care, say::MORE)) }
        (reminders)
        fieldset disabled[shown.as_of_ms.is_some()] {
            div.split { (cases(&visitor, &board.names, &listed, &open, now)) div.stack { (sidebar(&visitor, board, now)) } }
        }
    };
    let headline = say::headline(open.len(), board.to_approve(), at_risk, until.as_deref());
    Ok(visitor.page(Head::new(headline).actions(actions), main))
}
