//! An item's movements, with links to their documents.

use kit::store::Connection;
use kit::store::{StoreError, params};
use kit::web::problem::is_generated;
use kit::web::request::{Visitor, address, encoded};
use kit::web::{Batch, Cell, Column, Head, List, Reply, Selection, Table, card_with, export_menu, more};
use maud::{Html, html};
use stockmesh_desk_core::stock::{PURCHASE_ORDER, TRANSFER};
use stockmesh_office_proto::v1::{ListStockMovementsRequest, StockMovement};
use stockmesh_proto::till::receipt_number;
use stockmesh_types::Reject;

use super::components::{SITE, page_size, variant};
use super::{item, texts as say, transfer};
use crate::stock::{self, LIST_MOVEMENTS};
use crate::{counts, purchases};

pub const ADDRESS: &str = "/stock/movements";
const GET_ORDER: &str = "stockmesh.desk.v1.OrderStoryService/GetOrderStory";
const LIST_RECEIPTS: &str = "stockmesh.office.v1.TillReceiptService/ListTillReceipts";
const SALE: &str = "sale";
const GET_RETURN: &str = "stockmesh.office.v1.ReturnListService/GetListedReturn";
const LIST: List = List { views: &[], filters: &[], empty: say::NO_MOVEMENTS };

struct MovementRow {
    movement: StockMovement,
    /// Address of its document, if that has a page for the visitor.
    href: Option<String>,
}

/// Change of the units on hand; 0 for a change of state.
fn change(movement: &StockMovement) -> i64 {
    movement.quantity * (i64::from(movement.from_state.is_empty()) - i64::from(movement.to_state.is_empty()))
}

/// The states that a movement concerns, unless it only adds or takes sellable units.
fn states(movement: &StockMovement) -> String {
    let words = |state: &str| match state {
        "in_receiving" => say::IN_RECEIVING.to_lowercase(),
        "in_disposition" => say::IN_DISPOSITION.to_lowercase(),
        other => other.replace('_', " "),
    };
    match (movement.from_state.as_str(), movement.to_state.as_str()) {
        ("", "sellable") | ("sellable", "") => String::new(),
        ("", state) | (state, "") => words(state),
        (from, to) => say::state_change(movement.quantity, &words(from), &words(to)),
    }
}

/// The page of the return that a site's number begins, or is a line of. Other lines of an order's return have none.
fn return_link(connection: &Connection, site: &str, number: &str) -> Result<Option<String>, StoreError> {
    let first_line = number.rsplit_once('/').map_or_else(|| number.to_owned(), |(document, _)| format!("{document}/1"));
    let id = format!("{site}/{first_line}");
    let is_known = connection.exists("SELECT 1 FROM return_row WHERE return_id = ?1", params![id])?;
    Ok(is_known.then(|| address("/returns/return", &[("id", &id)])))
}

#[rustfmt::skip]
fn table(visitor: &Visitor) -> Table<'_, MovementRow> {
    let locale = &visitor.locale;
    Table::<MovementRow>::new()
        .column(Column::new(say::TIME, "time"), |row| Cell::time(row.movement.time_ms))
        .column(Column::new(say::SITE, "site"), |row| Cell::site(&row.movement.node))
        .column(Column::new(say::MOVEMENT, "movement"), |row| Cell::text(&row.movement.label).note(states(&row.movement)))
        .column(Column::new(say::REFERENCE, "reference"), |row| {
            let cell = Cell::text(&row.movement.reference).note(row.movement.stock_key.as_ref().map(variant).unwrap_or_default());
            if let Some(href) = &row.href { cell.link(href) } else if is_generated(&row.movement.reference) { cell.shown(html! {}) } else { cell }
        })
        .column(Column::new(say::BY, "by").class("quiet wide-only"), move |row| {
            let person = row.movement.person.as_str();
            person.strip_prefix("node/").map_or_else(|| Cell::text(person.trim_start_matches("system/")), |site| Cell::text(locale.site(site)))
        })
        .column(Column::new(say::CHANGE_ON_HAND, "change"), move |row| {
            let change = change(&row.movement);
            Cell::number(change).shown(html! { @if change > 0 { "+" } (locale.number(change)) })
        })
        .column(Column::export_only("quantity"), |row| Cell::number(row.movement.quantity))
        .column(Column::export_only("from_state"), |row| Cell::text(&row.movement.from_state))
        .column(Column::export_only("to_state"), |row| Cell::text(&row.movement.to_state))
        .column(Column::export_only("document"), |row| Cell::text(&row.movement.document))
}

async fn load(
    visitor: &Visitor,
    request: ListStockMovementsRequest,
    has_links: bool,
) -> Result<Batch<MovementRow>, Reject> {
    let client = visitor.client();
    let answer = stock::list_movements(&client, request).await?;
    let movements = answer.movements;
    let read = move |connection: &Connection| {
        let mut rows = Vec::new();
        for mut movement in movements {
            if movement.kind == "sold" && movement.reference.is_empty() {
                (movement.reference_kind, movement.reference) = (SALE.to_owned(), movement.document.clone());
            }
            let (id, site) = (movement.reference.as_str(), movement.node.as_str());
            let href = match movement.reference_kind.as_str() {
                _ if !has_links => None,
                "order" if client.may(GET_ORDER) => Some(format!("/orders/{}", encoded(id))),
                SALE if client.may_at(LIST_RECEIPTS, site) => {
                    Some(address("/receipts/receipt", &[("site", site), ("id", id)]))
                }
                "return" if client.may(GET_RETURN) => return_link(connection, site, id)?,
                "count" if client.may_at(counts::views::GET, site) => {
                    Some(address("/counts/count", &[("site", site), ("id", id)]))
                }
                // A site may book goods in under a reference that is no document of ours.
                TRANSFER => stock::stored_transfer(connection, id)?.map(|_| transfer::link(id)),
                PURCHASE_ORDER => purchases::find(connection, id)?.map(|_| purchases::link(id)),
                _ => None,
            };
            let number = receipt_number(&movement.reference);
            match movement.reference_kind.as_str() {
                SALE => movement.reference = format!("Receipt {number}"),
                "return" if has_links && is_generated(number) => movement.reference = "Return".to_owned(),
                "return" if number != movement.reference => movement.reference = format!("Return {number}"),
                _ if has_links && number == "import-stock" => movement.reference = "Import".to_owned(),
                _ => {}
            }
            rows.push(MovementRow { movement, href });
        }
        Ok(rows)
    };
    Ok(Batch { rows: visitor.desk.readers.read(read).await?, next_page_token: answer.next_page_token })
}

/// The card with an item's latest movements. Another site's are not the visitor's to see.
pub async fn latest(visitor: &Visitor, item: &str, site: &str, page_size: i32) -> Result<Html, Reject> {
    if !site.is_empty() && !visitor.client().may_at(LIST_MOVEMENTS, site) {
        return Ok(html! {});
    }
    let request = ListStockMovementsRequest {
        item: item.to_owned(),
        node: site.to_owned(),
        page_size,
        page_token: String::new(),
    };
    let rows = load(visitor, request, true).await?.rows;
    let all = more(&address(ADDRESS, &[("item", item), ("site", site)]), say::ALL_MOVEMENTS);
    let is_limited = site.is_empty() && visitor.client().sites(LIST_MOVEMENTS).is_some();
    let title = if is_limited { say::OWN_MOVEMENTS } else { say::LATEST_MOVEMENTS };
    Ok(html! { @if !rows.is_empty() { (card_with(title, all, table(visitor).render(&visitor.locale, &rows))) } })
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST_MOVEMENTS)?;
    let (stock, gaps) = item::find(&visitor).await?;
    let own = visitor.client().sites(LIST_MOVEMENTS);
    let site = own.as_deref().map_or(SITE, |ids| SITE.among(ids));
    let list = LIST.open_with(&visitor, table(&visitor), &[(site, "")])?;
    let request = |selection: Selection| ListStockMovementsRequest {
        item: stock.item.clone(),
        node: selection.get(&SITE).to_owned(),
        page_size: page_size(&selection),
        page_token: selection.page_token,
    };
    if list.is_export() {
        return list
            .export(&format!("movements-{}", stock.item), |selection| load(&visitor, request(selection), false))
            .await;
    }
    let batch = load(&visitor, request(list.selection()), true).await?;
    let back = item::link(&stock.item);
    let head = Head::new(say::MOVEMENTS)
        .line(html! { a href=(back) { (item::title(&stock)) } (say::NEWEST_FIRST) @if own.is_some() { " " (say::OWN_SITES_ONLY) } })
        .actions(export_menu(&visitor));
    Ok(visitor
        .page(head, html! { (gaps) (list.card(&batch, html! { a.button href=(back) { (say::BACK_TO_THE_ITEM) } })) }))
}
