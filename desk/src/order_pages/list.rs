//! The list of orders, and their hits in the top search.

use kit::web::page::redirect;
use kit::web::request::{Visitor, address};
use kit::web::{Batch, Cell, Column, Field, Head, Hit, List, MAX_HITS, Reply, Search, Selection, Table};
use kit::web::{Tone, badge, export_menu};
use maud::{Markup, html};
use stockmesh_proto::desk::v1::{FindOrdersRequest, FoundOrder};
use stockmesh_types::Reject;

use super::{FIND, texts as say};
use crate::orders::forms::order_address;
use crate::orders::texts::{ORDER, STATUS};
use crate::stories::Stories;

const QUERY: Field = Field::search("q", say::FILTER);
const LIST: List = List { views: &[], filters: &[(QUERY, "")], empty: say::NO_ORDERS };

pub fn status(state: &str) -> Markup {
    let tone = match state {
        "left" | "delivered" => Tone::Fine,
        "waiting" | "held" => Tone::Care,
        "cancelled" => Tone::Neutral,
        _ => Tone::Info,
    };
    badge(tone, say::state(state))
}

fn customer(order: &FoundOrder) -> &str {
    if order.customer_name.is_empty() { &order.customer_id } else { &order.customer_name }
}

fn table() -> Table<'static, FoundOrder> {
    Table::<FoundOrder>::new()
        .column(Column::new(ORDER, "order"), |order| Cell::text(&order.order_id).link(order_address(&order.order_id)))
        .column(Column::new(say::CUSTOMER, "customer"), |order| Cell::text(customer(order)))
        .column(Column::new(say::DATE, "placed"), |order| Cell::time(order.placed_time_ms))
        .column(Column::new(STATUS, "status"), |order| Cell::text(say::state(&order.state)).shown(status(&order.state)))
}

async fn find(visitor: &Visitor, query: &str, size: usize, page_token: &str) -> Result<Batch<FoundOrder>, Reject> {
    let page_size = visitor.query.number("page_size").unwrap_or(size as i32);
    let request = FindOrdersRequest { query: query.to_owned(), page_size, page_token: page_token.to_owned() };
    let found = Stories::new(&visitor.desk).find(request).await?;
    Ok(Batch { rows: found.orders, next_page_token: found.next_page_token })
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<FoundOrder>, Reject> {
    find(visitor, selection.get(&QUERY), selection.size, &selection.page_token).await
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(FIND)?;
    let list = LIST.open(&visitor, table())?;
    if list.is_export() {
        return list.export("orders", |selection| load(&visitor, selection)).await;
    }
    let is_search = !list.selection().get(&QUERY).is_empty() && list.selection().page_token.is_empty();
    let batch = load(&visitor, list.selection()).await?;
    let line = match (batch.rows.as_slice(), is_search) {
        ([only], true) if batch.next_page_token.is_empty() => return Ok(redirect(&order_address(&only.order_id))),
        ([first, ..], true) if first.order_id.eq_ignore_ascii_case(list.selection().get(&QUERY)) => {
            return Ok(redirect(&order_address(&first.order_id)));
        }
        ([], true) => say::HOW_TO_FIND,
        _ if !list.selection().get(&QUERY).is_empty() => say::BEST_FIRST,
        _ => say::LATEST_FIRST,
    };
    Ok(visitor.page(Head::new(say::ORDERS).line(line).actions(export_menu(&visitor)), list.card(&batch, html! {})))
}

/// Finds orders by their number, a tracking number, or their customer.
pub fn search<'a>(visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
    let hit = move |order: &FoundOrder| {
        let day = visitor.locale.day(&visitor.locale.date(order.placed_time_ms));
        let notes = [customer(order), &day, say::state(&order.state)];
        let note = notes.into_iter().filter(|note| !note.is_empty()).collect::<Vec<_>>().join(" · ");
        Hit { key: order.order_id.clone(), title: order.order_id.clone(), note, href: order_address(&order.order_id) }
    };
    let hits = Box::pin(async move { Ok(find(visitor, text, MAX_HITS + 1, "").await?.rows.iter().map(hit).collect()) });
    visitor.may(FIND).is_ok().then(|| Search { group: say::ORDERS, all: address("/orders", &[("q", text)]), hits })
}
