//! The list of orders, their count in the navigation, and their hits in the top search.

use std::collections::BTreeMap;

use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::page::redirect;
use kit::web::request::{Visitor, address};
use kit::web::{
    Batch, Cell, Column, Field, Head, Hit, List, MAX_HITS, Period, Reply, Search, Selection, Table, Tone, Waiting,
    badge, export_menu, notice, period_picker,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::{
    GetOrderViewTotalsResponse, ListOrdersRequest, ListedOrder, OrderListState, OrderListView, OrderViewTotal,
};
use stockmesh_proto::desk::v1::{FindOrdersRequest, FoundOrder};
use stockmesh_types::Reject;

use super::texts::list as words;
use super::{FIND, GET, bulk, texts as say};
use crate::orders::forms::order_address;
use crate::orders::history::Stories;
use crate::orders::list::{channels, methods};
use crate::orders::texts::{ORDER, STATUS};

const LIST_ORDERS: &str = "stockmesh.office.v1.OrderListService/ListOrders";
const PLACE: &str = "stockmesh.coordinator.v1.OrderService/PlaceOrder";

const QUERY: Field = Field::search("q", say::FILTER);
const SITE: Field = Field::site("site", say::SITE);
const CUSTOMER: Field = Field::hidden("customer");
/// Its choices are known only at run time.
const CHANNEL: Field = Field::hidden("channel");
const LIST: List = List {
    views: &[
        ("all", "All", ""),
        ("late", say::LATE, ""),
        ("held", "On hold", ""),
        ("waiting", "Waiting for stock", ""),
        ("to-ship", "To ship", ""),
    ],
    filters: &[(QUERY, ""), (SITE, ""), (CUSTOMER, "")],
    empty: say::NO_ORDERS,
};
const VIEWS: [(&str, OrderListView); 4] = [
    ("late", OrderListView::Late),
    ("held", OrderListView::Held),
    ("waiting", OrderListView::Waiting),
    ("to-ship", OrderListView::ToShip),
];

pub fn status(state: &str) -> Html {
    let tone = match state {
        "left" | "delivered" | "picked_up" => Tone::Fine,
        "waiting" | "held" => Tone::Care,
        "cancelled" => Tone::Neutral,
        _ => Tone::Info,
    };
    badge(tone, say::state(state))
}

pub fn status_cell(order: &ListedOrder) -> Cell {
    Cell::text(say::state(state(order))).shown(status(state(order)))
}

/// The state of a listed order, in the words of a story.
fn state(order: &ListedOrder) -> &'static str {
    match order.state() {
        OrderListState::Shipped if order.delivered => "delivered",
        OrderListState::Shipped => "left",
        OrderListState::PickedUp => "picked_up",
        OrderListState::PartlyShipped => "partly_left",
        OrderListState::ReadyForPickup => "ready",
        OrderListState::WaitingForStock => "waiting",
        OrderListState::OnHold => "held",
        OrderListState::Cancelled => "cancelled",
        OrderListState::ToShip | OrderListState::Unspecified => "",
    }
}

fn is_open(order: &ListedOrder) -> bool {
    !matches!(order.state(), OrderListState::Shipped | OrderListState::PickedUp | OrderListState::Cancelled)
}

fn customer<'a>(name: &'a str, id: &'a str) -> &'a str {
    match name {
        "" if crate::customers::records::is_drawn(id) => "Name not available",
        "" => id,
        name => name,
    }
}

fn due(order: &ListedOrder) -> Cell {
    let Some(due) = &order.due else { return Cell::default() };
    let cell = Cell::day(&due.date);
    if order.days_late == 0 {
        return cell;
    }
    cell.shown(badge(Tone::Stop, &words::late(order.days_late))).note(words::delay(due.reason()))
}

/// The first four columns are those of earlier releases' files.
fn table(locale: &Locale, sees_orders: bool) -> Table<'_, ListedOrder> {
    Table::<ListedOrder>::new()
        .column(Column::new(ORDER, "order"), move |order| {
            let cell = Cell::text(&order.order_id);
            if sees_orders { cell.link(order_address(&order.order_id)) } else { cell }
        })
        .column(Column::new(say::CUSTOMER, "customer"), |order| {
            Cell::text(customer(&order.customer_name, &order.customer_id))
        })
        .column(Column::new(say::DATE, "placed").sort("placed"), |order| Cell::time(order.placed_time_ms))
        .column(Column::new(STATUS, "status"), |order| {
            let holds: Vec<&str> = order.holds().map(say::hold).collect();
            status_cell(order).note(holds.join(", "))
        })
        .column(Column::new(words::DUE, "due").sort("due"), due)
        .column(Column::new(words::CHANNEL, "channel").class("wide-only"), move |order| {
            Cell::text(locale.channel(&order.channel))
        })
        .column(Column::new(say::SITE, "site"), move |order| {
            Cell::text(order.sites.iter().map(|site| locale.site(&site.node)).collect::<Vec<_>>().join(", "))
        })
        .column(Column::new(say::AMOUNT, "total").sort("total").total(), |order| {
            Cell::money(order.total_minor, &order.currency_code)
        })
        .column(Column::export_only("currency"), |order| Cell::text(&order.currency_code))
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<ListedOrder>, Reject> {
    let view = VIEWS.iter().find(|(name, _)| *name == selection.view).map(|(_, view)| *view);
    let days = Period::chosen(visitor)?.map(|period| (period.first.to_string(), period.last.to_string()));
    let (from_date, to_date) = days.unwrap_or_default();
    let sort = selection.sort().map(|(name, is_descending)| format!("{}{name}", if is_descending { "-" } else { "" }));
    let request = ListOrdersRequest {
        view: view.unwrap_or_default().into(),
        node: selection.get(&SITE).to_owned(),
        channel: selection.get(&CHANNEL).to_owned(),
        customer_id: selection.get(&CUSTOMER).to_owned(),
        query: selection.get(&QUERY).to_owned(),
        from_date,
        to_date,
        sort: sort.unwrap_or_default(),
        page_size: visitor.query.number("page_size").unwrap_or(selection.size as i32),
        page_token: selection.page_token.clone(),
        ..ListOrdersRequest::default()
    };
    let found = methods::list(&visitor.client(), request).await?;
    Ok(Batch { rows: found.orders, next_page_token: found.next_page_token })
}

async fn find(visitor: &Visitor, query: &str, page_size: i32) -> Result<Vec<FoundOrder>, Reject> {
    let request = FindOrdersRequest { query: query.to_owned(), page_size, page_token: String::new() };
    Ok(Stories::new(&visitor.desk).find(request).await?.orders)
}

/// The order that a plain search identifies, by its whole number or as the only match.
async fn identified(visitor: &Visitor, query: &str) -> Result<Option<String>, Reject> {
    let is_plain = visitor.query.fields().all(|(name, value)| ["q", "page_size"].contains(&name) || value.is_empty());
    if query.is_empty() || !is_plain || !visitor.client().may(FIND) {
        return Ok(None);
    }
    let found = find(visitor, query, 2).await?;
    let first = found.first().filter(|first| found.len() == 1 || first.order_id.eq_ignore_ascii_case(query));
    Ok(first.map(|order| order.order_id.clone()))
}

fn of_view(totals: &GetOrderViewTotalsResponse, view: OrderListView) -> OrderViewTotal {
    totals.views.iter().find(|total| total.view() == view).cloned().unwrap_or_default()
}

/// Rows of totals, one for each currency.
fn sums(amounts: impl Iterator<Item = (String, i64)>) -> Vec<ListedOrder> {
    let mut sums = BTreeMap::<String, i64>::new();
    for (currency_code, minor) in amounts {
        let sum = sums.entry(currency_code).or_default();
        *sum = sum.saturating_add(minor);
    }
    let row = |(currency_code, total_minor)| ListedOrder { currency_code, total_minor, ..ListedOrder::default() };
    sums.into_iter().map(row).collect()
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST_ORDERS)?;
    let (client, locale) = (visitor.client(), &visitor.locale);
    let mut codes = visitor.desk.readers.read(|connection: &Connection| Ok(channels(connection)?)).await?;
    // Other pages link here with channels that have sales but no orders.
    let chosen = visitor.query.get(CHANNEL.name).trim().to_owned();
    if !chosen.is_empty() && !codes.contains(&chosen) {
        codes.push(chosen);
    }
    let channel = [(Field::channel(CHANNEL.name, words::CHANNEL, &codes), "")];
    let list = LIST.open_with(&visitor, table(locale, client.may(GET)), &channel)?;
    let default_sort = if list.selection().view == "late" { "due" } else { "-placed" };
    let mut list = list.sorted_by(default_sort)?;
    if list.is_export() {
        return list.export("orders", |selection| load(&visitor, selection)).await;
    }
    let selection = list.selection();
    if let Some(order_id) = identified(&visitor, selection.get(&QUERY)).await? {
        return Ok(redirect(&order_address(&order_id)));
    }
    let batch = load(&visitor, list.selection()).await?;
    let totals = methods::view_totals(&visitor.desk, selection.get(&SITE).to_owned()).await?;
    let count = |view| of_view(&totals, view).orders;

    // Counts and sums are kept by view and site. Under other filters, only a list of one page has a total.
    let has_period = Period::chosen(&visitor)?.is_some();
    let is_counted = !has_period && [QUERY, CHANNEL, CUSTOMER].iter().all(|filter| selection.get(filter).is_empty());
    if is_counted {
        list = list.counts(&VIEWS.map(|(name, view)| (name, count(view))));
    }
    if selection.page_token.is_empty() && batch.next_page_token.is_empty() {
        list = list.totals(&sums(batch.rows.iter().map(|order| (order.currency_code.clone(), order.total_minor))));
    } else if let Some((_, view)) = VIEWS.iter().find(|(name, _)| is_counted && *name == selection.view) {
        let amounts = of_view(&totals, *view).totals.into_iter().map(|money| (money.currency_code, money.minor));
        list = list.totals(&sums(amounts));
    }
    let buttons = bulk::buttons(&client);
    if !kit::web::is_blank(&buttons) {
        let key = |order: &ListedOrder| if is_open(order) { order.order_id.clone() } else { String::new() };
        list = list.bulk(bulk::PATH, key, buttons);
    }

    let customer_id = selection.get(&CUSTOMER);
    let line = if !customer_id.is_empty() {
        let name = customer(batch.rows.first().map_or("", |order| order.customer_name.as_str()), customer_id);
        let all = visitor.query.address_with("/orders", &[(CUSTOMER.name, "")]);
        html! { (words::of_customer(name)) " " a href=(all) { (words::ALL_CUSTOMERS) } }
    } else if batch.rows.is_empty() && !selection.get(&QUERY).is_empty() {
        html! { (say::HOW_TO_FIND) }
    } else {
        html! { (words::standing(&VIEWS.map(|(_, view)| locale.number(count(view))))) }
    };
    let new_order = html! {
        @if client.may(PLACE) { a.button.main href=(address("/new-order", &[("customer", customer_id)])) { (words::NEW_ORDER) } }
    };
    let actions = html! { (period_picker(&visitor, "")) (export_menu(&visitor)) (new_order) };
    let content = html! {
        @if totals.incomplete { (notice(Tone::Care, words::INCOMPLETE)) }
        (list.card(&batch, new_order))
    };
    Ok(visitor.page(Head::new(say::ORDERS).line(line).actions(actions), content))
}

/// The one site at which all the visitor's roles count; empty: there is none.
fn own_site(visitor: &Visitor) -> String {
    let mut nodes = visitor.credentials.roles.iter().map(|grant| grant.node.as_ref().map(ToString::to_string));
    let first = nodes.next().flatten();
    if nodes.all(|node| node == first) { first.unwrap_or_default() } else { String::new() }
}

pub async fn waiting(visitor: &Visitor) -> Result<Waiting, Reject> {
    let totals = methods::view_totals(&visitor.desk, own_site(visitor)).await?;
    let [count, late] = [OrderListView::ToShip, OrderListView::Late].map(|view| of_view(&totals, view).orders);
    Ok(Waiting { count, late, label: "to ship" })
}

/// Finds orders by their number, a tracking number, or their customer.
pub fn search<'a>(visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
    let hit = move |order: &FoundOrder| {
        let day = visitor.locale.day(&visitor.locale.date(order.placed_time_ms));
        let notes = [customer(&order.customer_name, &order.customer_id), &day, say::state(&order.state)];
        let note = notes.into_iter().filter(|note| !note.is_empty()).collect::<Vec<_>>().join(" · ");
        Hit { key: order.order_id.clone(), title: order.order_id.clone(), note, href: order_address(&order.order_id) }
    };
    let hits = Box::pin(async move { Ok(find(visitor, text, MAX_HITS as i32 + 1).await?.iter().map(hit).collect()) });
    visitor.may(FIND).is_ok().then(|| Search { group: say::ORDERS, all: address("/orders", &[("q", text)]), hits })
}
