//! An item at a site: demand, forecast and projected stock, with its proposal, risks and rule.

use desk_base::sales::today;
use desk_catalog::promotions;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor, address};
use kit::web::{
    Cell, ChartUnit, DayChart, Editor, Expected, Head, KeyFigure, Reply, Tone, badge, card, card_with, facts, figures,
    menu, more, post_form, row,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::{GetItemPlanRequest, GetItemPlanResponse};
use stockmesh_types::{BusinessDate, Reject};

use super::groups::{Sources, order_by};
use super::{forecast, proposals, risks, rule, rules, texts as say};
use crate::planning::{self, CHANGE, READ};

pub const ADDRESS: &str = "/planning/item";

pub fn link(item: &str, site: &str) -> String {
    address(ADDRESS, &[("item", item), ("site", site)])
}

pub fn title<'a>(item: &'a str, name: &'a str) -> &'a str {
    if name.is_empty() { item } else { name }
}

pub fn cell(item: &str, name: &str, site: &str) -> Cell {
    let cell = Cell::text(title(item, name)).note(if name.is_empty() { "" } else { item });
    if item.is_empty() { cell } else { cell.link(link(item, site)) }
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    render(&visitor, None).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    match forecast::act(&visitor, &form).await {
        Err(reject) if form.get("do") == forecast::OVERRIDE => render(&visitor, Some((&form, &reject))).await,
        outcome => Ok(visitor.finish(&visitor.query.address_with(ADDRESS, &[]), outcome)),
    }
}

async fn render(visitor: &Visitor, refused: Option<(&Form, &Reject)>) -> Reply {
    let (item, locale) = (visitor.query.get("item"), &visitor.locale);
    let request = GetItemPlanRequest { item: item.to_owned(), node: visitor.query.get("site").to_owned() };
    let plan = planning::get_item_plan(&visitor.client(), request).await?;
    let proposal = proposal_card(visitor, &plan).await?;
    let (here, today) = (link(item, &plan.node), today(&visitor.desk));
    let names: Vec<String> = plan.nodes.iter().map(|site| locale.site(site)).collect();
    let sites: Vec<_> = plan.nodes.iter().zip(&names).map(|(site, name)| (link(item, site), name.as_str())).collect();
    let head = Head::new(title(item, &plan.name))
        .badges(badge(Tone::Neutral, say::segment(&plan.segment)))
        .line(if plan.node.is_empty() { item.to_owned() } else { say::item_at(item, &locale.site(&plan.node)) })
        .actions(html! {
            (menu(&locale.site(&plan.node), &sites))
            a.button href=(address("/stock/item", &[("item", item), ("site", &plan.node)])) { (say::STOCK) }
        });
    if plan.forecast.is_empty() {
        let set_rule = address(rule::ADDRESS, &[("item", item), ("site", &plan.node)]);
        let button = html! { @if visitor.client().may(CHANGE) { a.button href=(set_rule) { (say::SET_RULE) } } };
        return Ok(
            visitor.page(head, card(say::DEMAND, html! { div.empty { p { (say::NOT_PLANNED_HERE) } (button) } }))
        );
    }
    let promoted = promotions::item_card(visitor, item).await?;
    let content = html! {
        div.split {
            div.stack {
                div.card { (key_figures(locale, &plan)) (demand_chart(locale, &plan, today)) }
                div.card { (stock_chart(locale, &plan, today)) }
                (forecast::large_orders(visitor, &here, &plan.large_orders))
                (forecast::overrides(visitor, &here, &plan.overrides))
                @if visitor.client().may(CHANGE) { (forecast::form(&Editor::retry(locale, refused), &here)) }
            }
            div.stack {
                (proposal)
                (promoted)
                @if !plan.risks.is_empty() {
                    (card(say::RISKS, html! { ul.rows {
                        @for risk in &plan.risks { (row(&risk.description, &risk.action, html! { (locale.money(risk.amount_minor, locale.currency())) (risks::transfer_button(visitor, risk)) })) }
                    } }))
                }
                (rule_card(visitor, item, &plan))
                (demand_card(locale, &plan))
            }
        }
    };
    Ok(visitor.page(head, content))
}

fn key_figures(locale: &Locale, plan: &GetItemPlanResponse) -> Html {
    let week = plan.forecast.first().cloned().unwrap_or_default();
    let mean = week.mean_thousandths as f64 / 1000.0;
    let error = match plan.error_percent {
        Some(percent) => KeyFigure::new(say::PAST_ERROR, say::percent(percent)).note(say::ERROR_BASIS),
        None => KeyFigure::new(say::PAST_ERROR, "–").note(say::TOO_LITTLE_HISTORY),
    };
    figures([
        KeyFigure::new(say::NEXT_WEEK, locale.decimal(&format!("{mean:.*}", usize::from(mean < 10.0))))
            .note(if week.low == week.high { say::likely_exactly(week.low) } else { say::likely(week.low, week.high) }),
        error,
        KeyFigure::new(say::AVAILABLE, locale.number(plan.available)),
        KeyFigure::new(say::INCOMING, locale.number(plan.incoming)).note(say::WITH_DRAFTS),
    ])
}

fn chart<'a>(name: &'a str, basis: &'a str, first: BusinessDate, values: &'a [Option<i64>]) -> DayChart<'a> {
    DayChart { name, basis, href: "", unit: ChartUnit::Count, first, values, last_year: &[] }
}

fn demand_chart(locale: &Locale, plan: &GetItemPlanResponse, today: BusinessDate) -> Html {
    // A week without stock says nothing about demand.
    let sold: Vec<_> = plan
        .history
        .iter()
        .map(|week| (week.quantity > 0 || week.days_out_of_stock < 7).then_some(week.quantity))
        .collect();
    let coming = plan.forecast.iter().map(|week| Expected {
        low: week.low,
        mean_thousandths: week.mean_thousandths,
        high: week.high,
    });
    let first = today.plus_days(-7 * sold.len() as i64);
    chart(say::DEMAND, say::DEMAND_BASIS, first, &sold).render_weeks(locale, &coming.collect::<Vec<_>>())
}

fn stock_chart(locale: &Locale, plan: &GetItemPlanResponse, today: BusinessDate) -> Html {
    let stock: Vec<_> = plan.projected_stock.iter().copied().map(Some).collect();
    let basis = if plan.warehouse.is_empty() { say::PROJECTION_WITH_STORES } else { say::PROJECTION_BASIS };
    chart(say::PROJECTED_STOCK, basis, today, &stock).render(locale)
}

async fn proposal_card(visitor: &Visitor, plan: &GetItemPlanResponse) -> Result<Html, Reject> {
    let locale = &visitor.locale;
    let Some(proposal) = &plan.proposal else {
        let until = &plan.dismissed_until_date;
        let text =
            if until.is_empty() { say::NO_PROPOSAL.to_owned() } else { say::dismissed_until(&locale.day(until)) };
        let here = link(visitor.query.get("item"), &plan.node);
        let content = html! {
            p.body.quiet { (text) }
            @if !until.is_empty() && visitor.client().may(CHANGE) {
                footer { (post_form(&here, &[("do", "restore")], html! { button { (say::RESTORE) } })) }
            }
        };
        return Ok(card(say::PROPOSAL, content));
    };
    let source =
        Sources::read(visitor, [proposal.source.clone()].into()).await?.name(proposal.kind(), &proposal.source);
    let review = more(&address(proposals::ADDRESS, &[("item", &proposal.item), ("site", &proposal.node)]), say::REVIEW);
    let details = facts(&[
        (say::QUANTITY, &locale.number(proposal.quantity)),
        (say::FROM, &source),
        (say::ORDER_BY, &order_by(visitor, &proposal.order_by_date)),
        (say::ARRIVES, &locale.day(&proposal.due_date)),
    ]);
    Ok(card_with(say::PROPOSAL, review, html! { (details) div.body { (proposals::reasons(visitor, proposal)) } }))
}

fn rule_card(visitor: &Visitor, item: &str, plan: &GetItemPlanResponse) -> Html {
    let (locale, in_force) = (&visitor.locale, plan.rule.clone().unwrap_or_default());
    let edit = |site: &str| address(rule::ADDRESS, &[("item", item), ("site", site)]);
    card(
        say::RULE,
        html! {
            (facts(&[
                (say::METHOD, &rules::summary(&in_force)),
                (say::SET_FOR, &rules::scope(locale, &in_force)),
                (say::REFILLED_FROM, &locale.site(&plan.warehouse)),
            ]))
            @if visitor.client().may(CHANGE) {
                footer { a.button href=(edit(&plan.node)) { (say::CHANGE_HERE) } a.button href=(edit("")) { (say::CHANGE_EVERYWHERE) } }
            }
        },
    )
}

fn demand_card(locale: &Locale, plan: &GetItemPlanResponse) -> Html {
    let days_out: u32 = plan.history.iter().map(|week| week.days_out_of_stock).sum();
    card(
        say::DEMAND,
        html! {
            (facts(&[(say::PATTERN, &plan.pattern), (say::DAYS_OUT, &days_out), (say::RESELLABLE, &say::percent(plan.resellable_percent))]))
            @if plan.channels.iter().any(|sales| !sales.channel.is_empty()) {
                h3 { (say::BY_CHANNEL) }
                ul.rows { @for sales in &plan.channels {
                    @let name = if sales.channel.is_empty() { say::OTHER.to_owned() } else { locale.channel(&sales.channel) };
                    (row(name, "", locale.number(sales.quantity)))
                } }
            }
        },
    )
}
