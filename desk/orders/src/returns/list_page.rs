//! The list of returns, their card on an order's page, their count in the navigation, and their hits in the top search.

use kit::web::request::{Visitor, address};
use kit::web::{
    Batch, Cell, Column, Field, Head, Hit, List, MAX_HITS, Reply, Search, Selection, Table, Tone, Waiting, badge,
    card_with, export_menu, link_row, more, notice,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::{
    GetReturnCountsResponse, ListReturnsRequest, ListedReturn, ListedReturnState, ReturnSource,
};
use stockmesh_types::Reject;

use super::{GET_ORDER, LIST, methods, return_address, texts as say};
use crate::orders::forms::order_address;
use crate::orders::texts::{STATUS, units};

const QUERY: Field = Field::search("q", say::FILTER);
const SITE: Field = Field::site("site", say::SITE);
const SOURCE: Field = Field::choice("source", say::PURCHASE, &say::SOURCES);
const CUSTOMER: Field = Field::hidden("customer");
const ORDER: Field = Field::hidden("order");
const PAGE: List = List {
    views: &[
        ("all", "All", ""),
        ("expected", "Expected", ""),
        ("to-inspect", "To inspect", ""),
        ("to-refund", "To refund", ""),
        ("done", "Done", ""),
        ("expired", "Expired", ""),
        ("cancelled", "Cancelled", ""),
    ],
    filters: &[(QUERY, ""), (SITE, ""), (SOURCE, ""), (CUSTOMER, ""), (ORDER, "")],
    empty: say::NO_RETURNS,
};
const STATES: [(&str, ListedReturnState); 6] = [
    ("expected", ListedReturnState::Expected),
    ("to-inspect", ListedReturnState::ToInspect),
    ("to-refund", ListedReturnState::ToRefund),
    ("done", ListedReturnState::Done),
    ("expired", ListedReturnState::Expired),
    ("cancelled", ListedReturnState::Cancelled),
];

pub(super) fn status(one: &ListedReturn) -> Html {
    let (tone, text) = say::state(one.state());
    badge(tone, text)
}

pub(super) fn purchase(one: &ListedReturn) -> String {
    match one.source() {
        ReturnSource::TillSale => say::till_sale(&one.sale_id),
        ReturnSource::NoReceipt => say::NO_RECEIPT.to_owned(),
        ReturnSource::Order | ReturnSource::Unspecified => one.order_id.clone(),
    }
}

fn table(sees_orders: bool) -> Table<'static, ListedReturn> {
    Table::<ListedReturn>::new()
        .column(Column::new(say::RETURN, "return"), |one| {
            Cell::text(super::shown_number(one)).link(return_address(&one.return_id))
        })
        .column(Column::new(say::PURCHASE, "purchase"), move |one| {
            let cell = Cell::text(purchase(one)).note(&one.customer_name);
            if sees_orders && !one.order_id.is_empty() { cell.link(order_address(&one.order_id)) } else { cell }
        })
        .column(Column::export_only("customer"), |one| Cell::text(&one.customer_name))
        .column(Column::new(say::OPENED, "opened").sort("opened"), |one| Cell::time(one.opened_time_ms))
        .column(Column::new(say::SITE, "site"), |one| Cell::site(&one.node))
        .column(Column::new(STATUS, "status"), |one| Cell::text(say::state(one.state()).1).shown(status(one)))
        .column(Column::new(say::UNITS, "units"), |one| Cell::number(one.units))
        .column(Column::new(say::REFUNDED, "refunded"), |one| {
            one.refunded.as_ref().map(|money| Cell::money(money.minor, &money.currency_code)).unwrap_or_default()
        })
        .column(Column::export_only("currency"), |one| {
            Cell::text(one.refunded.as_ref().map_or("", |money| money.currency_code.as_str()))
        })
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<ListedReturn>, Reject> {
    let state = STATES.iter().find(|(view, _)| *view == selection.view).map(|(_, state)| *state);
    let source = match selection.get(&SOURCE) {
        "order" => ReturnSource::Order,
        "till" => ReturnSource::TillSale,
        "no-receipt" => ReturnSource::NoReceipt,
        _ => ReturnSource::Unspecified,
    };
    let request = ListReturnsRequest {
        state: state.unwrap_or_default().into(),
        node: selection.get(&SITE).to_owned(),
        source: source.into(),
        order_id: selection.get(&ORDER).to_owned(),
        customer_id: selection.get(&CUSTOMER).to_owned(),
        query: selection.get(&QUERY).to_owned(),
        oldest_first: selection.sort().is_some_and(|(_, is_descending)| !is_descending),
        page_size: selection.size as i32,
        page_token: selection.page_token.clone(),
    };
    let found = methods::list(&visitor.client(), request).await?;
    Ok(Batch { rows: found.returns, next_page_token: found.next_page_token })
}

fn count(counts: &GetReturnCountsResponse, state: ListedReturnState) -> i64 {
    counts.states.iter().find(|one| one.state() == state).map_or(0, |one| one.returns)
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST)?;
    let sees_orders = visitor.client().may(GET_ORDER);
    let mut list = PAGE.open(&visitor, table(sees_orders))?.sorted_by("-opened")?;
    if list.is_export() {
        return list.export("returns", |selection| load(&visitor, selection)).await;
    }
    let selection = list.selection();
    let batch = load(&visitor, list.selection()).await?;
    let counts = methods::counts(&visitor.desk, selection.get(&SITE).to_owned()).await?;
    // Counts are kept by site only.
    if [QUERY, SOURCE, CUSTOMER, ORDER].iter().all(|filter| selection.get(filter).is_empty()) {
        list = list.counts(&STATES.map(|(view, state)| (view, count(&counts, state))));
    }
    let number = |at: usize| visitor.locale.number(count(&counts, STATES[at].1));
    let name = batch.rows.first().map(|one| one.customer_name.as_str()).filter(|name| !name.is_empty());
    let all = visitor.query.address_with("/returns", &[("customer", ""), ("order", "")]);
    let line = match (selection.get(&CUSTOMER), selection.get(&ORDER)) {
        ("", "") => html! { (say::standing(&number(0), &number(1), &number(2))) },
        ("", order) => html! { (say::of_customer(order)) " " a href=(all) { (say::SHOW_ALL) } },
        (id, _) => html! { (say::of_customer(name.unwrap_or(id))) " " a href=(all) { (say::ALL_CUSTOMERS) } },
    };
    let content = html! {
        @if counts.incomplete { (notice(Tone::Care, say::INCOMPLETE)) }
        (list.card(&batch, html! { @if sees_orders { a.button href="/orders" { (say::FIND_ORDER) } } }))
    };
    Ok(visitor.page(Head::new(say::RETURNS).line(line).actions(export_menu(&visitor)), content))
}

/// The latest returns of an order; empty if it has none.
pub async fn order_card(visitor: &Visitor, order_id: &str) -> Result<Html, Reject> {
    let client = visitor.client();
    if !client.may(LIST) {
        return Ok(html! {});
    }
    let request = ListReturnsRequest { order_id: order_id.to_owned(), page_size: 20, ..Default::default() };
    let found = methods::list(&client, request).await?;
    let entry = |one: &ListedReturn| {
        let note = html! {
            (units(one.units)) " · " (visitor.locale.time(one.opened_time_ms))
            @if !one.node.is_empty() { " · " (visitor.locale.site(&one.node)) }
        };
        link_row(&return_address(&one.return_id), say::title(super::shown_number(one)), note, status(one))
    };
    let all = html! { @if !found.next_page_token.is_empty() { (more(&address("/returns", &[("order", order_id)]), say::SHOW_ALL)) } };
    let rows = html! { ul.rows { @for one in &found.returns { (entry(one)) } } };
    Ok(html! { @if !found.returns.is_empty() { (card_with(say::RETURNS, all, rows)) } })
}

pub(super) async fn waiting(visitor: &Visitor) -> Result<Waiting, Reject> {
    let counts = methods::counts(&visitor.desk, String::new()).await?;
    Ok(Waiting { count: count(&counts, ListedReturnState::ToRefund), late: 0, label: "to refund" })
}

async fn hits(visitor: &Visitor, text: &str) -> Result<Vec<Hit>, Reject> {
    let request = ListReturnsRequest { query: text.to_owned(), page_size: MAX_HITS as i32 + 1, ..Default::default() };
    let found = methods::list(&visitor.client(), request).await?.returns;
    let hit = |one: &ListedReturn| Hit {
        key: one.number.clone(),
        title: say::title(super::shown_number(one)),
        note: format!("{} · {}", purchase(one), say::state(one.state()).1),
        href: return_address(&one.return_id),
    };
    Ok(found.iter().map(hit).collect())
}

pub(super) fn search<'a>(visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
    let all = address("/returns", &[("q", text)]);
    visitor.client().may(LIST).then(|| Search { group: say::RETURNS, all, hits: Box::pin(hits(visitor, text)) })
}
