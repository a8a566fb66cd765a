//! The cards of work that waits: late orders, orders to ship, low stock, incoming goods and approvals. They show the present, whatever the period.

use desk_base::sales;
use desk_books::bookkeeping::SupplierNames;
use desk_books::reports::{GET_ORDER, item_name};
use desk_orders::orders;
use desk_supply::stock;
use kit::approvals::Listing;
use kit::web::request::{Visitor, address, encoded};
use kit::web::service_client::ServiceClient;
use kit::web::{Tone, badge, card_with, link_row, more, row};
use maud::{Html, html};
use stockmesh_office_proto::v1::{
    IncomingStock, ItemStock, ListIncomingStockRequest, ListOrdersRequest, ListStockLevelsRequest, ListedOrder,
    OrderListView, StockSort, StockStatus, StockView,
};
use stockmesh_types::Reject;

use super::{ROWS, in_time, texts as say};
use crate::today;

pub const LIST_ORDERS: &str = "stockmesh.office.v1.OrderListService/ListOrders";
pub const LIST_INCOMING: &str = "stockmesh.office.v1.StockLevelService/ListIncomingStock";
const PAGE_SIZE: i32 = ROWS as i32;

fn rows(rows: &[Html], empty: &str) -> Html {
    html! { @if rows.is_empty() { p.empty { (empty) } } @else { ul.rows.fill { @for row in rows { (row) } } } }
}

fn incomplete(is_incomplete: bool) -> Html {
    html! { @if is_incomplete { " " (badge(Tone::Care, say::INCOMPLETE)) } }
}

/// `list` is the link for a visitor who may not open orders.
fn order_row(visitor: &Visitor, order: &ListedOrder, is_late: bool, list: &str) -> Html {
    let (locale, due) = (&visitor.locale, order.due.clone().unwrap_or_default());
    let href =
        if visitor.client().may(GET_ORDER) { format!("/orders/{}", encoded(&order.order_id)) } else { list.to_owned() };
    let note = html! {
        @if is_late { (say::delay(due.reason())) } @else { (say::units(order.units)) }
        @if !due.node.is_empty() { " · " (locale.site(&due.node)) }
    };
    let end = html! {
        @if order.days_late > 0 { (badge(Tone::Stop, &say::days_late(order.days_late))) } @else { small { (locale.day(&due.date)) } }
    };
    link_row(&href, say::order(&order.order_id, &locale.money(order.total_minor, &order.currency_code)), note, end)
}

/// Whether an order to ship has no promised day, and so can never be late.
async fn has_undated(client: &ServiceClient, site: &str) -> Result<bool, Reject> {
    // Orders without a day sort after all others.
    let (view, node, sort) = (OrderListView::ToShip.into(), site.to_owned(), "-due".to_owned());
    let request = ListOrdersRequest { view, node, sort, page_size: 1, ..Default::default() };
    let found = orders::list::methods::list(client, request).await?;
    Ok(found.orders.iter().any(|order| order.due.as_ref().is_none_or(|due| due.date.is_empty())))
}

/// The late orders, or those to ship.
pub async fn orders(visitor: &Visitor, site: &str, view: OrderListView, title: &str) -> Result<Html, Reject> {
    let (client, is_late) = (visitor.client(), view == OrderListView::Late);
    let (node, sort) = (site.to_owned(), "due".to_owned());
    let request = ListOrdersRequest { view: view.into(), node, sort, page_size: PAGE_SIZE, ..Default::default() };
    let found = orders::list::methods::list(&client, request).await?;
    let totals = orders::list::methods::view_totals(&visitor.desk, site.to_owned()).await?;
    let total = totals.views.into_iter().find(|total| total.view() == view).unwrap_or_default();
    let (name, empty, basis) = if is_late {
        ("late", if has_undated(&client, site).await? { say::UNDATED } else { say::NONE_LATE }, say::LATE_BASIS)
    } else {
        ("to-ship", say::NONE_TO_SHIP, say::TO_SHIP_BASIS)
    };
    let list = address("/orders", &[("view", name), ("site", site)]);
    let amounts: Vec<String> =
        total.totals.iter().map(|sum| visitor.locale.money(sum.minor, &sum.currency_code)).collect();
    let shown: Vec<Html> = found.orders.iter().map(|order| order_row(visitor, order, is_late, &list)).collect();
    let link = if total.orders > 0 { say::in_total(&amounts) } else { say::VIEW_ALL.to_owned() };
    let content = html! {
        (rows(&shown, empty))
        @if total.orders > 0 {
            footer { small { (basis) } " " a.button.main[is_late] href=(list) { (say::review(total.orders, is_late)) } }
        }
    };
    Ok(card_with(title, html! { (incomplete(found.incomplete)) (more(&list, &link)) }, content))
}

pub async fn low_stock(visitor: &Visitor, site: &str) -> Result<Html, Reject> {
    let (node, view, sort) = (site.to_owned(), StockView::LowOrOut.into(), StockSort::Cover.into());
    let request = ListStockLevelsRequest { node, view, sort, page_size: PAGE_SIZE, ..Default::default() };
    let found = stock::list_levels(&visitor.desk, request).await?;
    let item_row = |ItemStock { item, name, position, .. }: ItemStock| {
        let position = position.unwrap_or_default();
        let end = if position.status() == StockStatus::OutOfStock {
            badge(Tone::Stop, say::OUT_OF_STOCK)
        } else {
            badge(Tone::Care, &say::left(&visitor.locale.number(position.quantities.unwrap_or_default().available)))
        };
        let href = address("/stock/item", &[("item", item.as_str())]);
        link_row(
            &href,
            item_name(Some(&name), &item),
            say::on_order(&visitor.locale.sku(&item), position.incoming),
            end,
        )
    };
    let shown: Vec<Html> = found.items.into_iter().map(item_row).collect();
    let (counts, gaps) = (found.counts.unwrap_or_default(), found.gaps.unwrap_or_default());
    let link = match counts.low + counts.out_of_stock {
        0 => say::VIEW_ALL.to_owned(),
        count => say::view_all(&visitor.locale.number(count)),
    };
    let list = address("/stock", &[("view", if shown.is_empty() { "" } else { "short" }), ("site", site)]);
    let header = html! { (incomplete(gaps.is_loading || gaps.is_behind)) (more(&list, &link)) };
    Ok(card_with(say::LOW_STOCK, header, rows(&shown, say::NONE_LOW)))
}

pub async fn incoming(visitor: &Visitor, site: &str) -> Result<Html, Reject> {
    let (client, locale) = (visitor.client(), &visitor.locale);
    let request = ListIncomingStockRequest { node: site.to_owned(), page_size: PAGE_SIZE, ..Default::default() };
    let found = stock::list_incoming(&client, request).await?;
    let ids = found.lines.iter().map(|line| line.origin.clone()).collect();
    let suppliers = SupplierNames::load(&visitor.desk, ids).await?;
    let today = sales::today(&visitor.desk).to_string();
    let line_row = |line: &IncomingStock| {
        let origin =
            if line.kind == "transfer" { locale.site(&line.origin) } else { suppliers.of(&line.origin).to_owned() };
        let end = html! {
            @if line.due_date.is_empty() { small { (say::NO_DATE) } }
            @else if line.due_date < today { (badge(Tone::Stop, &say::was_due(&locale.day(&line.due_date)))) }
            @else { small { (locale.day(&line.due_date)) } }
        };
        let href = address("/incoming", &[("site", line.node.as_str()), ("item", &line.item)]);
        let note = say::arriving(line.quantity, &origin, &locale.site(&line.node));
        link_row(&href, item_name(Some(&line.name), &line.item), note, end)
    };
    let shown: Vec<Html> = found.lines.iter().map(line_row).collect();
    let header = html! { (incomplete(found.as_of_time_ms == 0)) (more(&address("/incoming", &[("site", site)]), say::VIEW_ALL)) };
    Ok(card_with(say::INCOMING, header, rows(&shown, say::NONE_INCOMING)))
}

/// The approvals that the visitor can give, the oldest first. There is no card while none waits.
pub async fn approvals(visitor: &Visitor, site: &str) -> Result<Html, Reject> {
    let client = visitor.client();
    let Listing { mut approvals, missing_kinds } = in_time(today::pending_approvals(&client)).await?;
    approvals.retain(|one| one.has_role && !one.is_own && (site.is_empty() || one.node.is_empty() || one.node == site));
    if approvals.is_empty() && missing_kinds.is_empty() {
        return Ok(html! {});
    }
    let mut shown = Vec::new();
    for one in approvals.iter().take(ROWS) {
        let (summary, note) = (
            visitor.locale.with_site_names(&one.summary),
            say::requested_by(one.requester.trim_start_matches("system/")),
        );
        let amount =
            one.amount.as_ref().map(|sum| visitor.locale.money(sum.minor, &sum.currency_code)).unwrap_or_default();
        shown.push(if one.link.is_empty() {
            row(summary, note, amount)
        } else {
            link_row(&one.link, summary, note, amount)
        });
    }
    let link =
        if approvals.is_empty() { say::VIEW_ALL.to_owned() } else { say::view_all(&approvals.len().to_string()) };
    let header = html! {
        (incomplete(!missing_kinds.is_empty())) (more("/today", &link))
    };
    Ok(card_with(say::APPROVALS, header, rows(&shown, say::APPROVALS_MISSING)))
}
