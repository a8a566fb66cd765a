//! The segments with their rules, and the rules for single items and sites.

use kit::web::locale::Locale;
use kit::web::request::{Visitor, address};
use kit::web::{Batch, Cell, Column, Head, List, Reply, Table, card};
use maud::html;
use stockmesh_office_proto::v1::{ListPlanRulesRequest, PlanRule, StockingMethod};

use super::{edit_button, rule, sections, texts as say};
use crate::planning::{self, CHANGE, READ};

pub const ADDRESS: &str = "/planning/rules";

const LIST: List = List { views: &[], filters: &[], empty: say::NO_RULES };

/// The scope of a rule.
pub fn scope(locale: &Locale, rule: &PlanRule) -> String {
    let subject = if rule.item.is_empty() { say::segment(&rule.segment) } else { &rule.item };
    say::item_at(subject, &if rule.node.is_empty() { say::ALL_SITES.to_owned() } else { locale.site(&rule.node) })
}

/// The values of a rule.
pub fn summary(rule: &PlanRule) -> String {
    let method = match rule.method() {
        StockingMethod::Unspecified => None,
        StockingMethod::Service => Some(say::service(f64::from(rule.service_permille) / 10.0)),
        StockingMethod::Costs => Some(say::LEAST_COST.to_owned()),
        StockingMethod::MinMax => Some(say::min_max(rule.minimum, rule.maximum)),
        StockingMethod::NotStocked => Some(say::NOT_STOCKED.to_owned()),
    };
    let parts = [
        method,
        rule.warehouses_only.then(|| say::WAREHOUSES_ONLY.to_owned()),
        (rule.storage_units > 0).then(|| say::room_for(rule.storage_units)),
        (!rule.item.is_empty() && !rule.segment.is_empty()).then(|| say::segment(&rule.segment).to_owned()),
        (!rule.like_item.is_empty()).then(|| say::sells_like(&rule.like_item)),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" · ")
}

fn edit_cell(visitor: &Visitor, rule: &PlanRule) -> Cell {
    let segment = if rule.item.is_empty() { rule.segment.as_str() } else { "" };
    let href = address(rule::ADDRESS, &[("item", &rule.item), ("segment", segment), ("site", &rule.node)]);
    edit_button(visitor.client().may(CHANGE).then_some(href), &scope(&visitor.locale, rule))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let (locale, buttons) = (&visitor.locale, Column::page_only("").class("thin"));
    let table = Table::<PlanRule>::new()
        .column(say::SET_FOR, |rule| Cell::text(scope(locale, rule)))
        .column(say::RULE, |rule| Cell::text(summary(rule)))
        .column(buttons, |rule| edit_cell(&visitor, rule));
    let list = LIST.open(&visitor, table)?;
    let request = ListPlanRulesRequest { page_token: list.selection().page_token, ..Default::default() };
    let mut answer = planning::list_plan_rules(&visitor.client(), request).await?;
    answer.rules.retain(|rule| !rule.item.is_empty() || !rule.node.is_empty());
    let segments: Vec<_> =
        answer.segments.into_iter().filter_map(|segment| Some((segment.rule?, segment.items))).collect();
    let segments = Table::<(PlanRule, u32)>::new()
        .column(say::SEGMENT, |(rule, _)| {
            Cell::text(say::segment(&rule.segment)).note(say::segment_meaning(&rule.segment))
        })
        .column(say::ITEMS, |(_, items)| Cell::number(items))
        .column(say::RULE, |(rule, _)| Cell::text(summary(rule)))
        .column(buttons, |(rule, _)| edit_cell(&visitor, rule))
        .render(locale, &segments);
    let content = html! {
        (sections(&visitor))
        (card(say::SEGMENTS, segments))
        h2 { (say::NARROWER_RULES) }
        (list.card(&Batch { rows: answer.rules, next_page_token: answer.next_page_token }, html! {}))
    };
    Ok(visitor.page(Head::new(say::RULES).line(say::RULES_LINE), content))
}
