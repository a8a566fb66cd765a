//! One item: its stock by site and state, its minimums, incoming goods, history and latest movements.

use std::collections::BTreeSet;

use super::adjust;
use desk_base::decisions::held_goods;
use desk_base::decisions::kinds::REQUEST_COUNT;
use desk_base::decisions::kinds::Subject;
use desk_base::decisions::statuses;
use desk_base::sales::{report, today};
use desk_catalog::items::{self, catalog};
use desk_catalog::prices;
use kit::web::Column;
use kit::web::fill_slot;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{
    Cell, ChartUnit, DayChart, Editor, Field, Head, KeyFigure, Period, Reply, Table, action, badge, card, card_with,
    figures, menu, more, period_picker, site_menu,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::{
    GetStockHistoryRequest, GetStockHistoryResponse, ListIncomingStockRequest, ListStockLevelsRequest,
    SetStockMinimumsRequest, StockMinimum, StockPosition, StockQuantities,
};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, ItemId, MAX_QUANTITY, Reason, Reject};

use super::StockNoteSlot;
use super::components::{StockRow, active_sites, gaps_notice, held, status, stock_columns, units, variant};
use super::levels::{NEW_COUNT, stock_row};
use super::{incoming, movements, new_transfer, texts as say};
use crate::stock::{self, LIST_LEVELS, SET_MINIMUMS};

pub const ADDRESS: &str = "/stock/item";
const GET_PLAN: &str = "stockmesh.office.v1.PlanningService/GetItemPlan";
/// Incoming lines and movements on this page. Their lists have the rest.
const SHOWN: i32 = 10;
/// How long the outcome of an adjustment stays on the page.
const NOTICE_MS: i64 = 10 * 60_000;
/// Longest chart.
const MAX_DAYS: i64 = 3_660;

pub fn link(item: &str) -> String {
    address(ADDRESS, &[("item", item)])
}

/// The item of the address, with its stock at all sites, and the notice of incomplete figures.
pub async fn find(visitor: &Visitor) -> Result<(StockRow, Html), Reject> {
    stock_of(visitor, visitor.query.get("item").trim().to_owned()).await
}

pub async fn stock_of(visitor: &Visitor, item: String) -> Result<(StockRow, Html), Reject> {
    ItemId::check(&item).map_err(|reject| reject.field("item"))?;
    let request = ListStockLevelsRequest { item: item.clone(), by_site: true, ..Default::default() };
    desk_base::sites::check_not_counting(&visitor.client()).await?;
    let mut answer = stock::list_levels(&visitor.desk, request).await?;
    let gaps = gaps_notice(&visitor.locale, answer.gaps.as_ref());
    if let Some(found) = answer.items.pop() {
        return Ok((stock_row(found), gaps));
    }
    let mut names = catalog::fresh_names(&visitor.desk, BTreeSet::from([item.clone()])).await?;
    let name = names.remove(&item).ok_or_else(|| Reject::new(Reason::UnknownItem, say::no_item(&item)))?;
    Ok((StockRow { item, name, position: StockPosition::default(), sites: Vec::new() }, gaps))
}

pub fn title(stock: &StockRow) -> &str {
    if stock.name.is_empty() { &stock.item } else { &stock.name }
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST_LEVELS)?;
    render(&visitor, None).await
}

/// Names of a site's two fields: the minimum as typed, and as the form first showed it.
fn field_names(site: &str) -> (String, String) {
    (format!("minimum-{site}"), format!("was-{site}"))
}

fn minimum_field<'a>(name: &'a str, label: &'a str) -> Field<'a> {
    Field::number(name, label, 0, MAX_QUANTITY).optional()
}

/// Only the minimums that the visitor changed, so that a colleague's change at another site stays.
fn changed_minimums(visitor: &Visitor, form: &Form) -> Result<Vec<StockMinimum>, Reject> {
    let (editor, item) = (Editor::submitted(&visitor.locale, form), visitor.query.get("item").trim());
    let mut minimums = Vec::new();
    for site in visitor.desk.sites.all() {
        let (name, was) = field_names(&site.id);
        let typed = editor.text(&minimum_field(&name, &site.name))?;
        if typed != form.get(&was) {
            minimums.push(StockMinimum { item: item.to_owned(), node: site.id, quantity: typed.parse().ok() });
        }
    }
    Ok(minimums)
}

async fn save(visitor: &Visitor, form: &Form) -> Result<Flash, Reject> {
    let minimums = changed_minimums(visitor, form)?;
    if minimums.is_empty() {
        return Ok(Flash::done(say::minimums_changed(0)));
    }
    let answer = stock::set_minimums(&visitor.client(), SetStockMinimumsRequest { minimums }).await?;
    Ok(Flash::done(say::minimums_changed(answer.changed)))
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET_MINIMUMS)?;
    match save(&visitor, &form).await {
        Ok(flash) => Ok(visitor.finish(&visitor.query.address_with(ADDRESS, &[]), Ok(flash))),
        Err(reject) => render(&visitor, Some((&form, &reject))).await,
    }
}

fn minimums_form(visitor: &Visitor, stock: &StockRow, refused: Option<(&Form, &Reject)>) -> Html {
    let (locale, sites) = (&visitor.locale, visitor.open_sites(SET_MINIMUMS));
    if sites.is_empty() {
        return html! {};
    }
    let mut editor = Editor::retry(locale, refused);
    for position in stock.sites.iter().filter(|_| refused.is_none()) {
        let ((name, was), minimum) =
            (field_names(&position.node), position.minimum.map(|units| units.to_string()).unwrap_or_default());
        editor = editor.with(&Field::hidden(&name), minimum.as_str()).with(&Field::hidden(&was), minimum.as_str());
    }
    let content = html! {
        p.quiet { (say::MINIMUMS_HINT) }
        div.fields.three {
            @for site in &sites {
                @let names = field_names(site);
                (editor.field(&minimum_field(&names.0, &locale.site(site)))) (editor.field(&Field::hidden(&names.1)))
            }
        }
        div { button.main { (say::SAVE_MINIMUMS) } }
    };
    action(say::EDIT_MINIMUMS, refused.is_some(), editor.form(&visitor.query.address_with(ADDRESS, &[]), content))
}

fn sites_table(visitor: &Visitor, stock: &StockRow) -> Html {
    let locale = &visitor.locale;
    let row = |position: &StockPosition| {
        let name = if position.node.is_empty() { say::ALL_SITES.to_owned() } else { locale.site(&position.node) };
        StockRow { item: stock.item.clone(), name, position: position.clone(), sites: Vec::new() }
    };
    let mut rows: Vec<StockRow> = stock.sites.iter().map(row).collect();
    rows.sort_by(|one, other| one.name.cmp(&other.name));
    let table = Table::<StockRow>::new().column(say::SITE, |row| Cell::text(&row.name));
    let (mut table, adjustable) = (stock_columns(table, locale, "", true), adjust::sites(visitor));
    if !adjustable.is_empty() {
        table = table.column(Column::page_only("").class("thin"), move |row| {
            let link = html! { a.more href=(adjust::link(&row.item, &row.position.node)) { (say::ADJUST) span.unseen { " " (row.name) } } };
            if adjustable.contains(&row.position.node) { Cell::markup(link) } else { Cell::default() }
        });
    }
    html! {
        @if rows.is_empty() { div.empty { p { (say::NEVER_STOCKED) } } }
        @else { (table.render_with_totals(locale, &rows, &[row(&stock.position)])) }
    }
}

/// Units that are not ordinary sellable stock, by site and state.
fn states_card(visitor: &Visitor, stock: &StockRow) -> Html {
    let mut rows: Vec<(String, String, i64)> = Vec::new();
    for position in &stock.sites {
        let StockQuantities { damaged, quarantined, return_pending, in_receiving, in_disposition, .. } =
            units(position);
        let states = [
            (say::DAMAGED, damaged),
            (say::QUARANTINED, quarantined),
            (say::RETURN_PENDING, return_pending),
            (say::IN_RECEIVING, in_receiving),
            (say::IN_DISPOSITION, in_disposition),
        ];
        rows.extend(states.map(|(state, count)| (position.node.clone(), state.to_owned(), count)));
        for part in &position.parts {
            let traits = part.stock_key.as_ref().map(variant).unwrap_or_default();
            rows.push((position.node.clone(), say::sellable(&traits), part.quantities.unwrap_or_default().sellable));
        }
    }
    rows.retain(|(.., count)| *count != 0);
    let table = Table::<(String, String, i64)>::new()
        .column(say::SITE, |row| Cell::site(&row.0))
        .column(say::STATE, |row| Cell::text(&row.1))
        .column(say::UNITS, |row| Cell::number(row.2));
    let decide = html! {
        @if visitor.client().may(held_goods::LIST) { (more(&address("/held-goods", &[("item", stock.item.as_str())]), say::HELD_GOODS)) }
    };
    html! { @if !rows.is_empty() { (card_with(say::OTHER_STATES, decide, table.render(&visitor.locale, &rows))) } }
}

/// Units on hand at the end of each day of a period. Days to come are not known.
fn closing_figures(history: &GetStockHistoryResponse, period: Period, today: BusinessDate) -> Vec<Option<i64>> {
    let (mut on_hand, mut changes) = (history.opening.unwrap_or_default().on_hand, history.days.iter().peekable());
    let mut values = Vec::new();
    for day in period.first.days()..=period.last.days() {
        let date = BusinessDate::from_days(day).to_string();
        while let Some(change) = changes.next_if(|change| change.date <= date) {
            on_hand = change.quantities.unwrap_or_default().on_hand;
        }
        values.push((day <= today.days()).then_some(on_hand));
    }
    values
}

async fn history_card(visitor: &Visitor, stock: &StockRow, site: &str) -> Result<Html, Reject> {
    let (locale, mut period) = (&visitor.locale, Period::of(visitor, "30d")?);
    // A line needs several days.
    let days = period.days().clamp(7, MAX_DAYS);
    period.first = period.last.plus_days(1 - days);
    let request = GetStockHistoryRequest {
        item: stock.item.clone(),
        node: site.to_owned(),
        first_date: period.first.to_string(),
    };
    let values = closing_figures(&stock::get_history(&visitor.desk, request).await?, period, today(&visitor.desk));
    let position =
        stock.sites.iter().chain([&stock.position]).find(|position| position.node == site).cloned().unwrap_or_default();
    let figure = |label: &str, count: i64| KeyFigure::new(label, locale.number(count));
    let key_figures = [
        figure(say::AVAILABLE, units(&position).available),
        figure(say::ON_HAND, units(&position).on_hand).note(say::not_sellable(held(&position))),
        figure(say::INCOMING, position.incoming).note(locale.day(&position.next_due_date)),
        figure(say::SOLD_IN_28_DAYS, position.sold).note(position.cover_days.map(say::cover).unwrap_or_default()),
    ];
    let chart = DayChart {
        name: say::ON_HAND,
        basis: say::CHART_BASIS,
        href: "",
        unit: ChartUnit::Count,
        first: period.first,
        values: &values,
        last_year: &[],
    };
    let heading = if site.is_empty() { say::ALL_SITES.to_owned() } else { locale.site(site) };
    Ok(card(&heading, html! { (figures(key_figures)) (chart.render(locale)) }))
}

async fn incoming_card(visitor: &Visitor, item: &str, site: &str) -> Result<Html, Reject> {
    let request = ListIncomingStockRequest {
        item: item.to_owned(),
        node: site.to_owned(),
        page_size: SHOWN,
        ..Default::default()
    };
    let lines = incoming::named(visitor, stock::list_incoming(&visitor.client(), request).await?.lines).await?;
    let all = more(&address(incoming::ADDRESS, &[("item", item), ("site", site)]), say::SHOW_ALL);
    let table = incoming::table(visitor, false).render(&visitor.locale, &lines);
    Ok(html! { @if !lines.is_empty() { (card_with(say::INCOMING, all, table)) } })
}

/// The menu of the item's other pages and forms, as far as the visitor may open them.
fn related(visitor: &Visitor, item: &str, site: &str) -> Html {
    let client = visitor.client();
    let may = |method: &str| if site.is_empty() { client.may(method) } else { client.may_at(method, site) };
    let at = |path: &str, name: &str| address(path, &[(name, item), ("site", site)]);
    let links = [
        client.may(items::SHOW).then(|| (address("/items/item", &[("item", item)]), say::OPEN_ITEM)),
        client.may(prices::SHOW).then(|| (address("/prices/item", &[("item", item)]), say::PRICES)),
        may(report::LIST).then(|| (at("/sales", "item"), say::SALES)),
        client.may(GET_PLAN).then(|| (at("/planning/item", "item"), say::FORECAST)),
        may(held_goods::LIST).then(|| (at("/held-goods", "item"), say::HELD_GOODS)),
        client.may(new_transfer::CREATE).then(|| (at(new_transfer::ADDRESS, "key"), say::NEW_TRANSFER)),
        (!adjust::sites(visitor).is_empty()).then(|| (adjust::link(item, site), say::ADJUST_STOCK)),
        may(REQUEST_COUNT).then(|| (at(NEW_COUNT, "key"), say::NEW_COUNT)),
    ];
    menu(say::MORE, &links.into_iter().flatten().collect::<Vec<_>>())
}

async fn render(visitor: &Visitor, refused: Option<(&Form, &Reject)>) -> Reply {
    let (stock, gaps) = find(visitor).await?;
    let site = visitor.query.get("site").trim();
    let history = history_card(visitor, &stock, site).await?;
    let incoming = incoming_card(visitor, &stock.item, site).await?;
    let movements = movements::latest(visitor, &stock.item, site, SHOWN).await?;
    let note = fill_slot(visitor, &StockNoteSlot { item: stock.item.clone() }).await?;
    let mut sent = statuses::load(visitor, "", Subject::Item(&stock.item).to_string()).await?;
    sent.retain(|one| {
        statuses::is_pending(one) || one.decision.as_ref().is_some_and(|made| now_ms() - made.time_ms < NOTICE_MS)
    });
    let waits = sent.iter().any(|one| statuses::is_pending(one) || adjust::is_ahead_of(one, &stock));
    let gaps = html! { (gaps) (statuses::notices(visitor, &sent)) @if waits { template data-waits {} } };
    let (tone, text) = status(&stock.position);
    let head = Head::new(title(&stock))
        .badges(badge(tone, text))
        .line(html! {
            (say::item_line(&visitor.locale.sku(&stock.item), &visitor.locale.number(units(&stock.position).available)))
            @if stock.position.backordered > 0 { " " (say::backordered(stock.position.backordered)) }
            (note)
        })
        .actions(html! { (site_menu(visitor, &active_sites(visitor))) (period_picker(visitor, "30d")) (related(visitor, &stock.item, site)) });
    let by_site =
        card(say::STOCK_BY_SITE, html! { (sites_table(visitor, &stock)) (minimums_form(visitor, &stock, refused)) });
    Ok(visitor.page(head, html! { (gaps) (by_site) (states_card(visitor, &stock)) (incoming) (history) (movements) }))
}

#[cfg(test)]
mod tests {
    use stockmesh_office_proto::v1::StockDay;

    use super::*;

    #[test]
    fn a_closing_figure_holds_until_the_next_change_and_days_to_come_have_none() {
        let day = BusinessDate::from_days;
        let on_hand = |on_hand| Some(StockQuantities { on_hand, ..Default::default() });
        let days = vec![StockDay { date: day(11).to_string(), quantities: on_hand(2) }];
        let history = GetStockHistoryResponse { opening: on_hand(5), days, gaps: None };
        let values = closing_figures(&history, Period { first: day(10), last: day(13) }, day(12));
        assert_eq!(values, [Some(5), Some(2), Some(2), None]);
    }
}
