//! The first page of planning: proposals summed by supplier or sending site, the most urgent first.

use std::collections::{BTreeMap, BTreeSet};

use desk_base::sales::today;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::page::sentence;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Cell, Column, Field, Head, List, Reply, Table, Tone, badge, card, notice, post_form, row};
use maud::{Html, html};
use stockmesh_office_proto::v1::{
    GetPlanStatusRequest, ListProposalGroupsRequest, PlanStatus, ProposalGroup, ProposalKind, RunPlanRequest,
};
use stockmesh_types::Reject;

use super::{SITE, proposals, sections, texts as say, value};
use crate::planning::{self, CHANGE, READ};
use crate::suppliers;

pub const ADDRESS: &str = "/planning";

const LIST: List =
    List { views: &[], filters: &[(Field::search("q", say::FIND_SOURCE), ""), (SITE, "")], empty: say::NO_PROPOSALS };

/// Names of the suppliers and sites that goods come from.
pub struct Sources<'a> {
    locale: &'a Locale,
    suppliers: BTreeMap<String, String>,
}

impl<'a> Sources<'a> {
    pub async fn read(visitor: &'a Visitor, ids: BTreeSet<String>) -> Result<Self, Reject> {
        let suppliers = visitor.desk.readers.read(move |connection| Ok(suppliers::names(connection, ids)?)).await?;
        Ok(Self { locale: &visitor.locale, suppliers })
    }

    pub fn name(&self, kind: ProposalKind, id: &str) -> String {
        match kind {
            ProposalKind::Refill | ProposalKind::Surplus => self.locale.site(id),
            _ if id.is_empty() => say::NO_SUPPLIER.to_owned(),
            _ => self.suppliers.get(id).map_or(id, String::as_str).to_owned(),
        }
    }
}

pub fn order_by(visitor: &Visitor, date: &str) -> Html {
    let is_due = date <= today(&visitor.desk).to_string().as_str();
    html! { @if is_due { (badge(Tone::Care, say::TODAY)) } @else { time datetime=(date) { (visitor.locale.day(date)) } } }
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let (client, locale, site) = (visitor.client(), &visitor.locale, visitor.query.get(SITE.name).trim());
    let status = planning::get_plan_status(&client, GetPlanStatusRequest {}).await?.status.unwrap_or_default();
    let groups =
        planning::list_proposal_groups(&client, ListProposalGroupsRequest { node: site.to_owned() }).await?.groups;
    let sources = Sources::read(&visitor, groups.iter().map(|group| group.source.clone()).collect()).await?;
    let has_dismissed = visitor.desk.readers.read(|connection| Ok(planning::has_dismissed(connection)?)).await?;
    let table = Table::<ProposalGroup>::new()
        .column(Column::new(say::FROM, "source").sort("source"), |group| {
            Cell::text(sources.name(group.kind(), &group.source))
                .link(proposals::link(group))
                .note(say::kind(group.kind()))
        })
        .column(Column::new(say::TO, "site").sort("site"), |group| Cell::site(&group.node))
        .column(Column::new(say::ORDER_BY, "order_by").sort("order_by"), |group| {
            Cell::day(&group.order_by_date).shown(order_by(&visitor, &group.order_by_date))
        })
        .column(Column::new(say::ITEMS, "items").total(), |group| Cell::number(group.proposals))
        .column(Column::new(say::DUE_TODAY, "due").total(), |group| Cell::number(group.urgent))
        .column(Column::new(say::LOOK_FIRST, "review").total(), |group| Cell::number(group.to_review))
        .column(Column::new(say::COST, "cost").sort("cost").total(), |group| {
            Cell::money(group.value_minor, locale.currency()).shown(html! { (value(locale, group.value_minor)) })
        });
    let list = LIST.open(&visitor, table)?;
    let is_empty = groups.is_empty();
    let can_buy = groups.iter().any(|group| group.kind() == ProposalKind::Purchase && !group.source.is_empty());
    let actions = html! {
        @if has_dismissed && client.may(CHANGE) { (post_form(ADDRESS, &[("do", "restore")], html! { button { (say::RESTORE_ALL) } })) }
        @if client.may(CHANGE) { (post_form(ADDRESS, &[], html! { button { (say::PLAN_NOW) } })) }
        @if !is_empty { a.button.main href=(address(proposals::ADDRESS, &[("site", site)])) { (say::REVIEW_ALL) } }
    };
    let content = html! {
        (sections(&visitor))
        @if !status.trouble.is_empty() { (notice(Tone::Care, locale.with_site_names(&sentence(&status.trouble)))) }
        (list.card_of_rows(&list.matching(groups), html! {})?)
        @if !can_buy && site.is_empty() { (first_steps(&visitor)) }
    };
    Ok(visitor.page(Head::new(say::PLANNING).line(status_line(locale, &status)).actions(actions), content))
}

fn status_line(locale: &Locale, status: &PlanStatus) -> Html {
    html! {
        @if status.plan_date.is_empty() { (say::NOT_PLANNED) }
        @else { (say::planned(status.items)) (locale.time(status.planned_time_ms)) "." }
        @if status.is_running { " " (say::PLANNING_NOW) }
    }
}

fn first_steps(visitor: &Visitor) -> Html {
    let steps = say::FIRST_STEPS.iter().map(|(path, name, why)| {
        let page = visitor.destinations().find(|page| page.path == *path);
        row(*name, *why, html! { @if let Some(page) = page { a.button href=(path) { (page.title) } } })
    });
    card(say::WHAT_PLANNING_NEEDS, html! { ul.rows.roomy { @for step in steps { (step) } } })
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    if form.get("do") == "restore" {
        let outcome = planning::restore_proposals(&visitor.client(), String::new(), String::new()).await;
        return Ok(visitor.finish(ADDRESS, outcome.map(|()| Flash::done(say::RESTORED))));
    }
    let outcome = planning::run_plan(&visitor.client(), RunPlanRequest {}).await;
    Ok(visitor.finish(ADDRESS, outcome.map(|_| Flash::done(say::PLAN_STARTED))))
}
